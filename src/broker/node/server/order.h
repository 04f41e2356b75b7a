/* A request to a control address of ephemeral brokers (docs/FIXTURES.md), on its way between processes:
 *
 *   HTTP process (control_http.c) <-> supervisor (supervisor.c) <-> broker (control.c)
 *
 * The addresses have a process of their own because they must outlive their brokers, and because the
 * supervisor, which forks, cannot have threads. */
#ifndef MOLDAU_ORDER_H
#define MOLDAU_ORDER_H

#include "base/arena.h"

#define ORDER_TEXT_BYTES 16384

enum order_kind {
    /* A broker carries these out. */
    ORDER_REFUSE,
    ORDER_DELAY,
    ORDER_DROP,
    ORDER_PENDING,
    ORDER_CLEAR,
    ORDER_EXPIRE_GROUP,
    ORDER_MOVE_LEADER,
    /* The supervisor carries these out. */
    ORDER_STOP,
    ORDER_KILL,
    ORDER_PAUSE,
    ORDER_START,
    ORDER_ADVANCE_CLOCK,
    /* These pass only between the supervisor and its children. */
    ORDER_READY,     /* text: the child's addresses */
    ORDER_SET_CLOCK, /* number: the sum of all advances */
    /* number: a bit for each running broker. It becomes the offset of the metadata if that shows them all
     * serving and in sync, and otherwise -1. */
    ORDER_CHECK,
};

/* The response is the same struct, with status and text filled in. */
struct order {
    enum order_kind kind;
    int broker;    /* counted from 0 */
    void *request; /* valid only in the HTTP process */
    int64_t number;
    int status; /* HTTP's; 0 unless it failed */
    char query[ORDER_TEXT_BYTES], text[ORDER_TEXT_BYTES];
};

static inline bool order_ok(const struct order *o)
{
    return o->status == 0;
}
/* Adds to the text. */
void order_print(struct order *o, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Replaces the text, unless the order has already failed. */
void order_fail(struct order *o, int status, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Whether the query has this parameter. */
bool order_has(const struct order *o, const char *name);
/* These return a parameter, and fail the order if it is invalid. fallback NULL: it is required. */
const char *order_text(struct order *o, struct arena *a, const char *name, const char *fallback);
int64_t order_number(struct order *o, const char *name, const char *fallback, int64_t min, int64_t max);

#endif
