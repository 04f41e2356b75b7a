/* Kafka's offset checkpoint files: "0", count, then "topic partition offset" a line, one file for a log
 * directory; and one of our own in that shape, "topic partition offset entries", which tells the segments
 * that have a transaction index: nothing else would tell that one is missing. */
#ifndef MOLDAU_CHECKPOINT_H
#define MOLDAU_CHECKPOINT_H

#include "base/i64s.h"
#include "base/map.h"
#include "base/strbuf.h"
#include "os/os.h"

struct checkpoints {
    struct map recovery, start, clean, high; /* struct checkpoint_entry */
    struct map txns;                         /* likewise */
    struct map ids;                          /* likewise, with the two parts of the topic ID */
};
void checkpoints_init(struct checkpoints *c);
void checkpoints_fini(struct checkpoints *c);
/* Missing files are fine; an unreadable line ends the reading with ERR_FORMAT. */
int checkpoint_read(struct os *os, const char *path, struct map *into) MUST_USE;
/* The same of a file's text, which is cut up. */
int checkpoint_parse(char *text, struct map *into) MUST_USE;
/* The same of the file with transaction indexes. Kafka leaves it as it is when it has the directory, so it
 * may tell segments that are gone, and too many entries, but never too few. */
int checkpoint_read_txns(struct os *os, const char *path, struct map *into) MUST_USE;
int checkpoint_parse_txns(char *text, struct map *into) MUST_USE;
/* Pairs of a base offset and a number of entries; NULL: none. */
const struct i64s *checkpoint_txns(const struct map *m, const char *topic, int32_t index);
/* Returns the first or the last seven bytes of a topic ID as a number, as topic-id-checkpoint stores them. */
int64_t checkpoint_id_part(struct uuid id, int which);
/* Whether the entries under this name may be those of a deleted topic. */
bool checkpoints_are_stale(const struct checkpoints *c, const char *topic, int32_t index, struct uuid id,
                           bool clean);
/* Calls cb for each partition until it returns false, and returns whether it never did. */
bool checkpoint_all(const struct map *m,
                    bool (*cb)(void *arg, const char *topic, int32_t index, int64_t offset), void *arg);
/* -1: not there. */
int64_t checkpoint_get(const struct map *m, const char *topic, int32_t index);

#endif
