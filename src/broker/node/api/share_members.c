/* ShareGroupHeartbeat and ShareGroupDescribe (KIP-932). */
#include "api/group_many.h"
#include "coord/shares.h"
#include "grp/share_group.h"
#include "kp/share_group_describe.h"
#include "kp/share_group_heartbeat.h"

#define MEMBER_ID_MAX 36

static int16_t heartbeat_denied(struct req *r, const struct kp_share_group_heartbeat_request *in)
{
    if (!shares_served(req_broker(r))) return KERR_UNSUPPORTED_VERSION;
    if (!api_authorize(r, ACL_READ, ACL_GROUP, in->group_id)) return KERR_GROUP_AUTHORIZATION_FAILED;
    if (!in->member_id.n || in->member_id.n > MEMBER_ID_MAX) return KERR_INVALID_REQUEST;
    for (int32_t i = 0; i < in->subscribed_topic_names_n; i++)
        if (!api_authorize(r, ACL_DESCRIBE, ACL_TOPIC, in->subscribed_topic_names[i]))
            return KERR_TOPIC_AUTHORIZATION_FAILED;
    return KERR_NONE;
}

static void heartbeat_answer(struct group_request *g)
{
    API_REPLY(g->r, share_group_heartbeat, g->calls[0].c.response);
}

void api_share_group_heartbeat(struct req *r)
{
    struct kp_share_group_heartbeat_request *in = arena_zalloc(&r->arena, 1, sizeof *in);
    if (!API_READ(r, share_group_heartbeat, in)) return;
    const struct kp_share_group_heartbeat_response refusal = {.error_code = heartbeat_denied(r, in)};
    if (refusal.error_code) {
        API_REPLY(r, share_group_heartbeat, &refusal);
        return;
    }
    struct group_request *g =
        group_request_begin(r, arena_zalloc(&r->arena, 1, sizeof *g), 1, heartbeat_answer);
    group_request_client(r, &g->calls[0].ev);
    group_call_request(&g->calls[0], &grp_share_heartbeat, in);
    group_request_send(g, 0, in->group_id);
    group_request_sent(g);
}

static void describe_fill(struct many *m, struct group_call *c, const struct slice *group)
{
    (void)m;
    group_call_request(c, &grp_share_describe, group);
}

static bool topics_seen(struct req *r, const struct kp_share_group_describe_response_described_group *g)
{
    for (int32_t i = 0; i < g->members_n; i++) {
        const struct kp_share_group_describe_response_assignment *as = &g->members[i].assignment;
        for (int32_t t = 0; t < as->topic_partitions_n; t++)
            if (!api_may(r, ACL_DESCRIBE, ACL_TOPIC, as->topic_partitions[t].topic_name)) return false;
    }
    return true;
}

static void describe_write(struct many *m, const struct slice *group, const void *response)
{
    const struct kp_share_group_describe_request *in = m->in;
    const struct kp_share_group_describe_response_described_group *got = response;
    struct kp_share_group_describe_response_described_group described;
    kp_share_group_describe_response_described_group_init(&described);
    described.group_id = *group;
    if (!shares_served(req_broker(m->g.r))) described.error_code = KERR_UNSUPPORTED_VERSION;
    else if (!got) described.error_code = many_refusal(m);
    else if (topics_seen(m->g.r, got)) described = *got;
    else {
        described.error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
        described.error_message =
            slice_cstr("The group has described topic(s) that the client is not authorized to describe.");
    }
    if (in->include_authorized_operations && !described.error_code)
        described.authorized_operations = api_operations(m->g.r, ACL_GROUP, *group);
    pieces_add(&m->pieces, &(struct kp_share_group_describe_response){.groups = &described, .groups_n = 1});
}

void api_share_group_describe(struct req *r)
{
    struct kp_share_group_describe_request *in = arena_zalloc(&r->arena, 1, sizeof *in);
    if (!API_READ(r, share_group_describe, in)) return;
    struct many *m = arena_zalloc(&r->arena, 1, sizeof *m);
    m->in = in;
    m->right = ACL_DESCRIBE;
    m->fill = describe_fill;
    m->write = describe_write;
    many_begin(m, r, in->group_ids, in->group_ids_n, &kp_share_group_describe_response_message,
               &(struct kp_share_group_describe_response){0});
}
