/* The directory of a partition, TOPIC-PARTITION, and whose it is: partition.metadata in it tells the topic's
 * id. */
#ifndef MOLDAU_PART_DIR_H
#define MOLDAU_PART_DIR_H

#include "base/base.h"
#include "os/os.h"

/* Bytes that a name has behind TOPIC-PARTITION while the directory is a copy on its way: ".", 32 hex digits,
 * "-future". */
#define PART_DIR_TAIL_BYTES 40
/* The first n bytes of path, which end in TOPIC-PARTITION, then ".ID-SUFFIX" with a new ID. The topic is cut
 * so that it remains a file's name. Heap. */
char *part_dir_other_name(struct os *os, const char *path, size_t n, const char *suffix);
/* The same with a given ID. */
char *part_dir_name_with(const char *path, size_t n, struct uuid id, const char *suffix);
/* Logs an error and returns ERR_EXISTS if the path leads to a directory whose name differs in case. */
int part_dir_check_case(struct os *os, const char *path) MUST_USE;
/* Returns true if the path is a link that leads to the same directory as `other`. */
bool part_dir_links_to(const char *path, const char *other);
/* Renames a directory that is no longer used. overlayfs cannot rename one of a lower layer, which is removed
 * instead: with `keep_files`, after it was copied to the new name. A link is removed too. */
int part_dir_retire(struct os *os, const char *path, const char *name, bool keep_files) MUST_USE;
/* Gives a directory a name that nothing looks for (TOPIC-PARTITION.ID-stray, as Kafka does), and says why;
 * its files are for a person to look at. Nothing to do if it is not there. */
int part_dir_set_aside(struct os *os, const char *path, const char *why) MUST_USE;
#define PART_DIR_IN_THE_WAY "another log with this name already existed"
/* Whether the directory may be opened as this topic's. A loss of power can bring back that of a deleted
 * topic, whose name a new one has: it is set aside. *marked says that partition.metadata is in order. */
int part_dir_claim(struct os *os, const char *path, struct uuid topic_id, bool *marked) MUST_USE;
/* Writes partition.metadata unless it is there. */
int part_dir_mark(struct os *os, const char *path, struct uuid topic_id) MUST_USE;
/* Syncs that file, if it exists. Blocks. */
int part_dir_sync_mark(struct os *os, const char *path) MUST_USE;

#endif
