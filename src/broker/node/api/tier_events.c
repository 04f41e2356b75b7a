/* ExchangeTierEvents: another broker reads or appends to __remote_log_metadata. */
#include "api/handlers.h"
#include "tier/exchange.h"

#include <stdlib.h>

struct exchanging {
    struct tier_exchange exchange;
    struct req *r;
    struct kp_exchange_tier_events_request in;
    struct kp_exchange_tier_events_response out;
};

static void exchanged(struct tier_exchange *e)
{
    struct exchanging *x = CONTAINER_OF(e, struct exchanging, exchange);
    uint8_t *records = e->records;
    API_REPLY(x->r, exchange_tier_events, &x->out);
    free(records);
}

void api_exchange_tier_events(struct req *r)
{
    struct exchanging *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    if (!API_READ(r, exchange_tier_events, &x->in)) return;
    x->exchange = (struct tier_exchange){.in = &x->in, .out = &x->out, .done = exchanged};
    if (api_authorize_cluster(r, ACL_CLUSTER_ACTION)) tier_exchange(req_broker(r), &x->exchange);
    else {
        x->out.error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
        exchanged(&x->exchange);
    }
}
