#include "schema/compat.h"
#include "base/text.h"

#include <stdio.h>

#define REASONS_MAX 100
#define PAIR_STEPS 10 /* a remembered pair costs memory, too */

struct compat_pair {
    enum { PAIR_UNKNOWN, PAIR_ACCEPTED, PAIR_REFUSED, PAIR_REPORTED } state;
    struct compat_pair *next;
};

void compat_fault(struct compat *c, const char *name, const char *type, const char *fmt, ...)
{
    c->faults++;
    if (c->trail.trials || c->reasons_n == REASONS_MAX || !trail_enter(&c->trail, name)) return;
    char text[400];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    c->reasons_n++;
    strbuf_printf(c->reasons, "{errorType:'%s', description:'At #", type);
    trail_add_path(&c->trail, c->reasons);
    strbuf_add_cstr(c->reasons, ", ");
    text_add_printable(c->reasons, slice_cstr(text));
    strbuf_add_cstr(c->reasons, "'}\n");
    trail_leave(&c->trail, false);
}

static struct compat_pair *pair_of(struct compat *c, const void *reader, const void *writer)
{
    struct slice key = slice_of(&writer, sizeof writer);
    struct compat_pair *pair = lookup_get(&c->memo, reader, key);
    if (pair) return pair;
    pair = arena_zalloc(&c->memo.arena, 1, sizeof *pair);
    lookup_put(&c->memo, reader, key, pair);
    trail_spend(&c->trail, PAIR_STEPS);
    return pair;
}

bool compat_check(struct compat *c, const char *name, const void *reader, const void *writer, compat_cb *cb)
{
    if (!trail_enter(&c->trail, name)) return false;
    struct compat_pair *pair = pair_of(c, reader, writer), *before = c->accepted;
    size_t faults = c->faults;
    if (pair->state == PAIR_REPORTED || (pair->state == PAIR_REFUSED && c->trail.trials)) c->faults++;
    else if (pair->state != PAIR_ACCEPTED) {
        *pair = (struct compat_pair){PAIR_ACCEPTED, before};
        c->accepted = pair;
        cb(c, reader, writer);
        if (c->faults > faults) {
            /* The pairs accepted meanwhile may have relied on this one. */
            for (; c->accepted != before; c->accepted = c->accepted->next) c->accepted->state = PAIR_UNKNOWN;
            pair->state = c->trail.trials ? PAIR_REFUSED : PAIR_REPORTED;
        }
    }
    return trail_leave(&c->trail, c->faults == faults);
}

bool compat_try(struct compat *c, const void *reader, const void *writer, compat_cb *cb)
{
    size_t faults = c->faults;
    c->trail.trials++;
    bool ok = compat_check(c, "", reader, writer, cb);
    c->trail.trials--;
    c->faults = faults;
    return ok;
}
