#include "api/passed.h"

#include <stdlib.h>

#define KEPT 64
#define KEPT_MS 120000 /* longer than any broker tries */
#define KEPT_BYTES (4 << 20)

struct passed {
    struct list link;
    struct uuid id;
    int64_t since_ms;
    bool done;
    struct strbuf answer;
    struct list waiting; /* struct passed_waiter */
};

static void forget(struct broker *zero, struct passed *o)
{
    list_remove(&o->link);
    zero->passed_n--;
    strbuf_fini(&o->answer);
    free(o);
}
/* The oldest first; what is still under way stays. */
static void make_room(struct broker *zero, int64_t now_ms)
{
    LIST_FOREACH(l, &zero->passed)
    {
        struct passed *o = LIST_ENTRY(l, struct passed, link);
        if (o->done && (zero->passed_n >= KEPT || now_ms - o->since_ms > KEPT_MS)) forget(zero, o);
    }
}

struct passed *passed_begin(struct broker *zero, struct uuid id, struct passed_waiter *w)
{
    int64_t now_ms = os_mono_ms(zero->shard->os);
    make_room(zero, now_ms);
    LIST_FOREACH(l, &zero->passed)
    {
        struct passed *o = LIST_ENTRY(l, struct passed, link);
        if (!uuid_eq(o->id, id)) continue;
        if (o->done) w->answer(w->r, strbuf_slice(&o->answer));
        else list_push_back(&o->waiting, &w->link);
        return NULL;
    }
    struct passed *o = xcalloc(1, sizeof *o);
    o->id = id;
    o->since_ms = now_ms;
    strbuf_init(&o->answer);
    list_init(&o->waiting);
    list_push_back(&zero->passed, &o->link);
    zero->passed_n++;
    return o;
}

void passed_done(struct broker *zero, struct passed *o, struct slice bytes)
{
    struct list *l;
    o->done = true;
    while ((l = list_pop_front(&o->waiting)) != NULL) {
        struct passed_waiter *w = LIST_ENTRY(l, struct passed_waiter, link);
        w->answer(w->r, bytes);
    }
    if (bytes.p && bytes.n <= KEPT_BYTES) strbuf_add_slice(&o->answer, bytes);
    else forget(zero, o);
}
