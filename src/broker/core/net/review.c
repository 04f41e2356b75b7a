/* Closes the connections whose credentials have been removed, and has the waiting fetches of the
 * others check their rights again.
 *
 *   conn_review --> unreviewed --net_review_due--> reviewed --net_review--> unreviewed
 *                                      \--> closed
 *
 * A new login is reviewed too, because its credential may have been removed while it was under way. */
#include "net/net_int.h"

#define TURN_CONNS 32 /* each may need a certificate's verification */

static void review_soon(struct net *n)
{
    if (!list_empty(&n->unreviewed) && !timer_armed(&n->review)) timer_set_ms(n->shard, &n->review, 1);
}

void conn_review(struct conn *c)
{
    if (c->closing) return;
    list_remove(&c->in_review);
    list_push_back(&c->net->unreviewed, &c->in_review);
    review_soon(c->net);
}

void net_review(struct net *n)
{
    n->rights_version++;
    list_splice(&n->unreviewed, &n->reviewed);
    review_soon(n);
}

bool req_rights_outdated(struct req *r)
{
    bool outdated = r->rights_version != r->net->rights_version;
    r->rights_version = r->net->rights_version;
    return outdated;
}

static void requests_review(struct conn *c)
{
    c->pins++;
    LIST_FOREACH(l, &c->reqs)
    {
        struct req *r = LIST_ENTRY(l, struct req, in_conn);
        if (r->reviews && r->cancel && r->rights_version != c->net->rights_version) r->cancel(r);
    }
    c->pins--;
}

static void review_again(struct timer *t, struct shard *s)
{
    (void)s;
    net_review(CONTAINER_OF(t, struct net, review_again));
}

void net_review_within(struct net *n, int64_t ms)
{
    int64_t at_ms = os_mono_ms(n->shard->os) + ms;
    if (timer_armed(&n->review_again) && n->review_again_ms <= at_ms) return;
    n->review_again_ms = at_ms;
    n->review_again.fire = review_again;
    timer_set_ms(n->shard, &n->review_again, ms);
}

void net_review_due(struct timer *t, struct shard *s)
{
    struct net *n = CONTAINER_OF(t, struct net, review);
    (void)s;
    for (int i = 0; i < TURN_CONNS && !list_empty(&n->unreviewed); i++) {
        struct conn *c = LIST_ENTRY(list_pop_front(&n->unreviewed), struct conn, in_review);
        const struct tls_context *trust = n->trust[c->listener->index];
        list_push_back(&n->reviewed, &c->in_review);
        const char *why =
            trust && !tls_peer_trusted(c->tls, trust) ? "it has no trusted certificate" : n->revoked(c);
        if (!why) {
            requests_review(c);
            continue;
        }
        conn_tell(c, "%.200s has lost its access: %s", conn_principal(c), why);
        c->of_node = false; /* the node has not hung up, and may return with a new credential */
        conn_close(c);
    }
    review_soon(n);
}

void net_set_trust(struct net *n, int listener, struct tls_context *context)
{
    tls_context_put(n->trust[listener]);
    n->trust[listener] = context;
    net_review(n);
}
