#include "groups/share_state.h"
#include "kp/describe_share_group_offsets.h"
#include "kp/share_group_describe.h"

#include <stdlib.h>

struct slice share_error_text(int16_t code, struct slice message)
{
    return message.n && !slice_eq_cstr(message, kafka_error_text(code)) ? message
                                                                        : slice_cstr(group_error_text(code));
}

int share_check(struct admin *a, int16_t code, struct slice message)
{
    return code ? admin_fail_code(a, code, share_error_text(code, message)) : 0;
}

int share_coordinator(struct admin *a, struct slice id, int32_t *node)
{
    strbuf_reset(&a->why);
    int rc = caller_group_coordinator(&a->c, id, node, &a->why);
    if (rc) admin_note_failure(a, rc);
    return rc;
}

static struct group_member member_of(struct admin *a,
                                     const struct kp_share_group_describe_response_member *in)
{
    const struct kp_share_group_describe_response_topic_partitions *v = in->assignment.topic_partitions;
    struct group_member m = {
        .id = in->member_id, .host = in->client_host, .client_id = in->client_id, .epoch = in->member_epoch};
    for (int32_t i = 0; i < in->assignment.topic_partitions_n; i++) m.parts_n += v[i].partitions_n;
    m.parts = arena_zalloc(&a->c.arena, (size_t)m.parts_n + 1, sizeof *m.parts);
    for (int32_t i = 0, at = 0; i < in->assignment.topic_partitions_n; i++)
        for (int32_t k = 0; k < v[i].partitions_n; k++)
            m.parts[at++] = (struct topic_part){v[i].topic_name, v[i].partitions[k]};
    qsort(m.parts, (size_t)m.parts_n, sizeof *m.parts, topic_part_cmp);
    return m;
}

int share_state_get(struct admin *a, struct slice id, struct group_state *g)
{
    const struct kp_share_group_describe_request req = {.group_ids = &id, .group_ids_n = 1};
    struct kp_share_group_describe_response resp;
    *g = (struct group_state){.id = id};
    int rc = share_coordinator(a, id, &g->coordinator);
    if (rc == 0) rc = group_call(a, g->coordinator, KP_API_SHARE_GROUP_DESCRIBE, -1, &req, &resp);
    if (rc) return rc;
    if (resp.groups_n != 1) return share_check(a, KERR_UNKNOWN_SERVER_ERROR, KP_EMPTY);
    g->coordinator = a->node;
    g->state = resp.groups->group_state;
    g->assignor = resp.groups->assignor_name;
    g->epoch = resp.groups->group_epoch;
    g->target_epoch = resp.groups->assignment_epoch;
    g->members_n = resp.groups->members_n;
    g->members = arena_zalloc(&a->c.arena, (size_t)g->members_n + 1, sizeof *g->members);
    for (int32_t i = 0; i < g->members_n; i++) g->members[i] = member_of(a, &resp.groups->members[i]);
    qsort(g->members, (size_t)g->members_n, sizeof *g->members, slice_qsort_cmp);
    return share_check(a, resp.groups->error_code, resp.groups->error_message);
}

int share_starts_get(struct admin *a, const struct group_state *g, struct group_offsets *out)
{
    struct kp_describe_share_group_offsets_request_group all = {.group_id = g->id, .topics_n = -1};
    const struct kp_describe_share_group_offsets_request req = {&all, 1};
    struct kp_describe_share_group_offsets_response resp;
    *out = (struct group_offsets){0};
    int rc = group_call(a, g->coordinator, KP_API_DESCRIBE_SHARE_GROUP_OFFSETS, -1, &req, &resp);
    if (rc) return rc;
    if (resp.groups_n != 1) return share_check(a, KERR_UNKNOWN_SERVER_ERROR, KP_EMPTY);
    for (int32_t i = 0; i < resp.groups->topics_n; i++)
        for (int32_t k = 0; k < resp.groups->topics[i].partitions_n; k++) {
            const struct kp_describe_share_group_offsets_response_partition *p =
                &resp.groups->topics[i].partitions[k];
            struct group_offset *x = group_offset_add(
                a, out, (struct topic_part){resp.groups->topics[i].topic_name, p->partition_index});
            bool known = !p->error_code && p->start_offset >= 0;
            x->error = p->error_code;
            x->committed = known ? p->start_offset : -1;
            x->leader_epoch = known ? p->leader_epoch : -1;
            x->answer = known ? p->lag : -1;
        }
    if (out->n) qsort(out->v, (size_t)out->n, sizeof *out->v, topic_part_cmp);
    return share_check(a, resp.groups->error_code, resp.groups->error_message);
}
