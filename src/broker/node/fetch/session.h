/* Incremental fetch sessions (KIP-227): the broker remembers what a consumer wants, so that an idle poll
 * names nothing.
 *
 * A session is the broker's, whichever connection its client comes over. It lives on the shard where it was
 * made, which its id names, and is lent to the shard of a connection that fetches with it.
 *
 * A client that asks for no session gets an implicit one, which is found by its connection. It saves the
 * broker's work, and the client cannot tell. */
#ifndef MOLDAU_FETCH_SESSION_H
#define MOLDAU_FETCH_SESSION_H

#include "fetch/set.h"

struct fetch_session;
struct fetch_sessions;

/* Caller-owned until done, which runs on the shard of r, perhaps before fetch_session_borrow returns. */
struct fetch_loan {
    struct os_msg msg;
    struct list in_session; /* while another fetch has the session */
    struct req *r;
    int32_t id;
    struct fetch_session *session; /* NULL: there is none */
    void (*done)(struct fetch_loan *l);
};
void fetch_session_borrow(struct broker *b, struct fetch_loan *l);
/* Gives the session whose set is what this request wants. lent: the session that it continues, NULL if it is
 * none; on an error it is given back. */
int fetch_session_open(struct broker *b, struct req *r, const struct kp_fetch_request *in,
                       struct fetch_session *lent, struct fetch_session **session) MUST_USE;
/* Whether `in` continues a session that has this partition of t (-1: any), and does not remove it. Only for a
 * broker with one shard. */
bool fetch_session_keeps(struct broker *b, const struct kp_fetch_request *in, const struct image_topic *t,
                         int32_t partition);
/* Returns 0 for an implicit one. */
int32_t fetch_session_id(const struct fetch_session *s);
struct fetch_set *fetch_session_set(struct fetch_session *s);
/* The answer is built. The session goes back to its shard, and may be evicted from now on. */
void fetch_session_done(struct broker *b, struct fetch_session *s);
/* Instead, for the fetch that made it: its answer does not tell of the session. */
void fetch_session_unmake(struct broker *b, struct fetch_session *s);
void fetch_sessions_free(struct fetch_sessions *s);

#endif
