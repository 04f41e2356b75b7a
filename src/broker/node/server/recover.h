/* The files of a quorum's recovery (ctl/recovery.h), for `moldau storage recover-quorum` and the simulator.
 * All calls block. `dir` is a __cluster_metadata-0 whose node is stopped. */
#ifndef MOLDAU_SERVER_RECOVER_H
#define MOLDAU_SERVER_RECOVER_H

#include "ctl/quorum.h"
#include "ctl/recovery.h"
#include "os/os.h"

/* One node's metadata, with the records that it does not know to be committed. */
struct recover_copy {
    struct image image;
    int64_t end_offset, last_ms;
    int32_t epoch; /* of the last record */
};
/* Call image_fini on the result in any case. */
int recover_read(struct os *os, const char *dir, struct recover_copy *out, struct strbuf *why) MUST_USE;
static inline bool recover_is_newer(const struct recover_copy *a, const struct recover_copy *b)
{
    return a->epoch != b->epoch ? a->epoch > b->epoch : a->end_offset > b->end_offset;
}
/* How far the voter whose log directory this is knew the log to be committed; 0 if that is not known. */
int64_t recover_committed_offset(struct os *os, const char *log_dir, const char *cluster_id);
/* Copies dir, which need not exist, to a new directory beside it. The caller frees *saved in any case. */
int recover_save(struct os *os, const char *dir, char **saved) MUST_USE;
/* Replaces the log in dir with a snapshot of the recovered copy, in which `voters` are the quorum. A crash
 * leaves either the old state or the new one. Changes the copy's image. */
int recover_write(struct os *os, const char *dir, struct recover_copy *copy, const struct quorum *voters,
                  struct ids lost, struct strbuf *why) MUST_USE;

#endif
