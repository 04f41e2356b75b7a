/* Shared by cursor.c and cursor_lookup.c. */
#ifndef MOLDAU_CLIENT_CURSOR_INT_H
#define MOLDAU_CLIENT_CURSOR_INT_H

#include "client/cursor.h"

/* ---- cursor.c ---- */
int64_t cursors_now_ms(const struct cursors *set);
/* Makes a busy cursor wait for a lookup. */
void cursor_unroute(struct cursor *c);
/* Decides whether the cursor tries again, and returns the result of the event. The attempt began at since_ms.
 */
int cursor_fail(struct cursor *c, struct cursor_event e, int64_t since_ms) MUST_USE;
/* Frees the leaders that have no cursors. */
void cursors_trim(struct cursors *set);

/* ---- cursor_lookup.c ---- */
void cursors_lookup_init(struct cursors *set);
void cursors_lookup_fini(struct cursors *set);
void cursors_lookup_after(struct cursors *set, int64_t ms);
static inline bool cursors_lookup_is_busy(const struct cursors *set)
{
    return set->lookup.call.client != NULL;
}
void cursors_lookup_send(struct cursors *set);
/* Routes the cursors by the response, and returns the first error of their events. It may send the request to
 * another broker. */
int cursors_lookup_receive(struct cursors *set) MUST_USE;

#endif
