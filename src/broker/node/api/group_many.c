#include "api/group_many.h"
#include "api/seen.h"

#define GROUPS_TURN_BYTES (1u << 20) /* of the response, written in one turn */

static void many_answered(struct group_request *g)
{
    turns_go_on(&CONTAINER_OF(g, struct many, g)->turns);
}

/* Calls for the entries at hand. */
static void many_send(struct many *m)
{
    struct arena a;
    struct seen seen;
    int32_t calls = 0, first[GROUPS_TURN];
    arena_init(&a);
    seen_init(&seen, &a, (size_t)m->n, prng_next(&req_broker(m->g.r)->prng));
    for (int32_t i = 0; i < m->n; i++) {
        m->call_of[i] = 0;
        m->denied[i] = !api_authorize(m->g.r, m->right, ACL_GROUP, m->groups[m->from + i]);
        if (m->denied[i]) continue;
        m->call_of[i] = seen_note(&seen, m->groups[m->from + i], 0, calls);
        if (m->call_of[i] >= 0) continue;
        first[calls] = m->from + i;
        m->call_of[i] = calls++;
    }
    arena_fini(&a);
    group_request_again(&m->g, calls);
    for (int32_t i = 0; i < calls; i++) {
        m->fill(m, &m->g.calls[i], &m->groups[first[i]]);
        group_request_send(&m->g, i, m->groups[first[i]]);
    }
    group_request_sent(&m->g);
}

static bool many_step(struct turns *t)
{
    struct many *m = CONTAINER_OF(t, struct many, turns);
    size_t from = t->r->out.n;
    for (; m->written < m->n && t->r->out.n - from < GROUPS_TURN_BYTES; m->written++)
        m->write(m, &m->groups[m->from + m->written],
                 pieces_full(&m->pieces) || m->denied[m->written]
                     ? NULL
                     : m->g.calls[m->call_of[m->written]].c.response);
    if (m->written < m->n) return true;
    m->from += m->n;
    m->written = 0;
    m->n = m->groups_n - m->from < GROUPS_TURN ? m->groups_n - m->from : GROUPS_TURN;
    if (m->n == 0) {
        pieces_end(&m->pieces);
        return false;
    }
    if (pieces_full(&m->pieces)) return true;
    many_send(m);
    return false;
}

int16_t many_refusal(const struct many *m)
{
    return m->denied[m->written] ? KERR_GROUP_AUTHORIZATION_FAILED : KERR_POLICY_VIOLATION;
}

void many_begin(struct many *m, struct req *r, const struct slice *groups, int32_t n,
                const struct kp_message *message, const void *empty)
{
    m->groups = groups;
    m->groups_n = n;
    group_request_begin(r, &m->g, n < GROUPS_TURN ? n : GROUPS_TURN, many_answered);
    pieces_begin(&m->pieces, r, message, empty, n);
    turns_begin(&m->turns, r, many_step);
}
