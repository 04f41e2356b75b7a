/* The state of a recursive pass over a schema or a record: where it is, what it may still spend, and what
 * went wrong. All recursion over outside input goes through trail_enter, which bounds depth and time. */
#ifndef MOLDAU_SCHEMA_TRAIL_H
#define MOLDAU_SCHEMA_TRAIL_H

#include "schema/schema.h"

#define TRAIL_STEPS_MAX 5000000
#define TRAIL_BYTES_PER_STEP 32
#define TRAIL_LINKED_DEPTH_MAX 4096 /* needs a thread with the usual size of stack */

struct trail {
    struct strbuf *why; /* gets the first failure; may be NULL */
    bool failed;        /* a failure has been reported */
    bool exhausted;     /* a limit was reached, so no result of the pass counts */
    int trials;         /* above 0, alternatives are being tried and failures are not reported */
    int depth;
    bool follows_references; /* each reference adds levels, so TRAIL_LINKED_DEPTH_MAX applies */
    size_t steps;
    const struct strbuf *out; /* may be NULL */
    size_t out_bytes_max;
    struct {
        const char *name; /* NULL: the index applies; empty: not shown */
        size_t index;
    } path[SCHEMA_DEPTH_MAX];
};

void trail_init(struct trail *t, struct strbuf *why);
/* Bounds the JSON that a record of this size may expand to. */
void trail_limit_output(struct trail *t, const struct strbuf *out, size_t record_bytes);

/* These return false once a limit is reached. The name must live until trail_leave. */
bool trail_spend(struct trail *t, size_t steps);
bool trail_spend_bytes(struct trail *t, size_t bytes);
bool trail_enter(struct trail *t, const char *name);
bool trail_enter_index(struct trail *t, size_t index);
/* Returns ok, for `trail_enter(t, name) && trail_leave(t, visit(...))`. */
static inline bool trail_leave(struct trail *t, bool ok)
{
    t->depth--;
    return ok;
}

void trail_add_path(const struct trail *t, struct strbuf *out);
/* Both return false. trail_abort also ends all trials. */
bool trail_fail(struct trail *t, const char *fmt, ...) PRINTF_LIKE(2, 3);
bool trail_abort(struct trail *t, const char *reason);

#endif
