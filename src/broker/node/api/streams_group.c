/* StreamsGroupHeartbeat, StreamsGroupDescribe (KIP-1071) and StreamsGroupTopologyDescriptionUpdate
 * (KIP-1331). Rights and topic names are checked here, everything else by the coordinator. */
#include "api/group_many.h"
#include "api/seen.h"
#include "api/streams_group_topics.h"
#include "base/topic_name.h"
#include "kp/streams_group_topology_description_update.h"

#define NAMES_SHOWN_BYTES 2000
#define DESCRIPTION_NOT_STORED 1

typedef struct kp_streams_group_describe_response_described_group described_group;

static bool streams_served(const struct broker *b)
{
    size_t n;
    const struct slice *names = conf_list(&b->conf, CONF_GROUP_COORDINATOR_REBALANCE_PROTOCOLS, &n);
    bool served = false;
    for (size_t i = 0; i < n; i++) served |= slice_eq_cstr(names[i], "streams");
    return served && image_feature(&b->image, "streams.version") > 0;
}

static int16_t member_refusal(struct req *r, struct slice group)
{
    if (!streams_served(req_broker(r))) return KERR_UNSUPPORTED_VERSION;
    return api_authorize(r, ACL_READ, ACL_GROUP, group) ? KERR_NONE : KERR_GROUP_AUTHORIZATION_FAILED;
}

/* ---- StreamsGroupHeartbeat ---- */

struct topic_check {
    struct req *r;
    struct seen seen;
    struct strbuf internal, invalid, why;
    bool denied;
};

static void topic_check(struct topic_check *c, struct slice name)
{
    /* The coordinator refuses a topology with more names. */
    if (c->seen.n > STREAMS_NAMES_MAX || seen_note(&c->seen, name, 0, 0) >= 0) return;
    strbuf_reset(&c->why);
    struct strbuf *list = topic_is_internal(name)           ? &c->internal
                          : topic_name_check(name, &c->why) ? &c->invalid
                                                            : NULL;
    if (!list) c->denied = c->denied || !api_authorize(c->r, ACL_DESCRIBE, ACL_TOPIC, name);
    else if (list->n < NAMES_SHOWN_BYTES)
        strbuf_printf(list, ",%.*s", (int)min_size(name.n, NAMES_SHOWN_BYTES), (const char *)name.p);
}

static int16_t topology_refusal(struct req *r, const struct kp_streams_group_heartbeat_request_topology *t,
                                struct slice *why)
{
    struct topic_check c = {.r = r};
    seen_init(&c.seen, &r->arena, 16, prng_next(&req_broker(r)->prng));
    for (int32_t i = 0; i < t->subtopologies_n; i++) {
        const struct kp_streams_group_heartbeat_request_subtopology *s = &t->subtopologies[i];
        for (int32_t k = 0; k < s->source_topics_n; k++) topic_check(&c, s->source_topics[k]);
        for (int32_t k = 0; k < s->repartition_sink_topics_n; k++)
            topic_check(&c, s->repartition_sink_topics[k]);
        for (int32_t k = 0; k < s->repartition_source_topics_n; k++)
            topic_check(&c, s->repartition_source_topics[k].name);
        for (int32_t k = 0; k < s->state_changelog_topics_n; k++)
            topic_check(&c, s->state_changelog_topics[k].name);
    }
    if (c.internal.n)
        *why = slice_cstr(arena_printf(
            &r->arena, "Use of Kafka internal topics %s in a Kafka Streams topology is prohibited.",
            c.internal.s + 1));
    else if (c.invalid.n)
        *why =
            slice_cstr(arena_printf(&r->arena, "Topic names %s are not valid topic names.", c.invalid.s + 1));
    strbuf_fini(&c.internal);
    strbuf_fini(&c.invalid);
    strbuf_fini(&c.why);
    if (why->p) return KERR_STREAMS_INVALID_TOPOLOGY;
    return c.denied ? KERR_TOPIC_AUTHORIZATION_FAILED : KERR_NONE;
}

static void heartbeat_answer(struct group_request *g)
{
    const struct streams_reply *reply = g->calls[0].c.response;
    if (reply->missing_n) streams_topics_create(g->r, reply);
    else API_REPLY(g->r, streams_group_heartbeat, &reply->out);
}

void api_streams_group_heartbeat(struct req *r)
{
    struct kp_streams_group_heartbeat_request *in = arena_zalloc(&r->arena, 1, sizeof *in);
    struct kp_streams_group_heartbeat_response out;
    if (!API_READ(r, streams_group_heartbeat, in)) return;
    kp_streams_group_heartbeat_response_init(&out);
    out.error_code = member_refusal(r, in->group_id);
    if (!out.error_code && in->topology)
        out.error_code = topology_refusal(r, in->topology, &out.error_message);
    if (out.error_code) {
        API_REPLY(r, streams_group_heartbeat, &out);
        return;
    }
    struct group_request *g =
        group_request_begin(r, arena_zalloc(&r->arena, 1, sizeof *g), 1, heartbeat_answer);
    group_request_client(r, &g->calls[0].ev);
    g->calls[0].ev.type = GRP_REQUEST;
    g->calls[0].waiter.api = &streams_heartbeat_api;
    g->calls[0].waiter.in = in;
    group_request_send(g, 0, in->group_id);
    group_request_sent(g);
}

/* ---- StreamsGroupDescribe ---- */

static void describe_fill(struct many *m, struct group_call *c, const struct slice *group)
{
    (void)m;
    c->ev.type = GRP_REQUEST;
    c->waiter.api = &streams_describe_api;
    c->waiter.in = group;
}

static bool topology_visible(struct req *r, const struct kp_streams_group_describe_response_topology *t)
{
    bool all = true;
    for (int32_t i = 0; t && all && i < t->subtopologies_n; i++) {
        const struct kp_streams_group_describe_response_subtopology *s = &t->subtopologies[i];
        for (int32_t k = 0; all && k < s->source_topics_n; k++)
            all = api_may(r, ACL_DESCRIBE, ACL_TOPIC, s->source_topics[k]);
        for (int32_t k = 0; all && k < s->repartition_sink_topics_n; k++)
            all = api_may(r, ACL_DESCRIBE, ACL_TOPIC, s->repartition_sink_topics[k]);
        for (int32_t k = 0; all && k < s->repartition_source_topics_n; k++)
            all = api_may(r, ACL_DESCRIBE, ACL_TOPIC, s->repartition_source_topics[k].name);
        for (int32_t k = 0; all && k < s->state_changelog_topics_n; k++)
            all = api_may(r, ACL_DESCRIBE, ACL_TOPIC, s->state_changelog_topics[k].name);
    }
    return all;
}

static void describe_write(struct many *m, const struct slice *group, const void *response)
{
    const struct kp_streams_group_describe_request *in = m->in;
    const described_group *got = response;
    described_group described;
    kp_streams_group_describe_response_described_group_init(&described);
    described.group_id = *group;
    if (!streams_served(req_broker(m->g.r))) described.error_code = KERR_UNSUPPORTED_VERSION;
    else if (!got) described.error_code = many_refusal(m);
    else if (!group->n) described.error_code = KERR_INVALID_GROUP_ID;
    else if (topology_visible(m->g.r, got->topology)) described = *got;
    else {
        described.error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
        described.error_message =
            slice_cstr("The described group uses topics that the client is not authorized to describe.");
    }
    if (in->include_authorized_operations && !described.error_code)
        described.authorized_operations = api_operations(m->g.r, ACL_GROUP, *group);
    if (in->include_topology_description && !described.error_code)
        described.topology_description_status = DESCRIPTION_NOT_STORED;
    const struct kp_streams_group_describe_response one = {.groups = &described, .groups_n = 1};
    pieces_add(&m->pieces, &one);
}

void api_streams_group_describe(struct req *r)
{
    struct many *m = arena_zalloc(&r->arena, 1, sizeof *m);
    struct kp_streams_group_describe_request *in = arena_zalloc(&r->arena, 1, sizeof *in);
    const struct kp_streams_group_describe_response empty = {0};
    if (!API_READ(r, streams_group_describe, in)) return;
    m->in = in;
    m->right = ACL_DESCRIBE;
    m->fill = describe_fill;
    m->write = describe_write;
    many_begin(m, r, in->group_ids, in->group_ids_n, &kp_streams_group_describe_response_message, &empty);
}

/* Kafka stores descriptions only through a Java plug-in, and answers like this without one. Clients send the
 * request only if a heartbeat response asks for it. */
void api_streams_group_topology_description_update(struct req *r)
{
    struct kp_streams_group_topology_description_update_request in;
    struct kp_streams_group_topology_description_update_response out = {0};
    if (!API_READ(r, streams_group_topology_description_update, &in)) return;
    out.error_code = member_refusal(r, in.group_id);
    if (!out.error_code) {
        out.error_code = KERR_UNSUPPORTED_VERSION;
        out.error_message =
            slice_cstr("The broker has no streams group topology description plugin configured.");
    }
    API_REPLY(r, streams_group_topology_description_update, &out);
}
