/* What went wrong in consumer groups, counted by group and told in the log: a line for the first time, then
 * at most one a minute for each group and kind. */
#ifndef MOLDAU_TALLY_H
#define MOLDAU_TALLY_H

#include "base/map.h"
#include "base/strbuf.h"
#include "grp/grp.h"

struct tally {
    struct map groups; /* struct tally_group; bounded, beyond that one without a name has them */
    uint64_t seed;
};
void tally_init(struct tally *t, uint64_t seed);
void tally_fini(struct tally *t);
void tally_note(struct tally *t, const struct grp_note *n, int64_t mono_ns);
/* Drops the groups that have been gone, and without a note, for delay_ms. Until then, their counters explain
 * why a group has lost its positions. */
void tally_prune(struct tally *t, int64_t mono_ms, int64_t delay_ms, void *arg,
                 bool (*exists_cb)(void *arg, struct slice group));
/* Prometheus' text: one family's samples. */
void tally_write(const struct tally *t, enum grp_note_kind kind, struct strbuf *out);
const char *tally_name(enum grp_note_kind kind);
const char *tally_help(enum grp_note_kind kind);

#endif
