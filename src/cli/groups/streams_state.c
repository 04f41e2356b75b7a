#include "groups/streams_state.h"
#include "client/streams_inputs.h"

#include <stdlib.h>

static void state_members(struct admin *a, struct streams_state *s)
{
    size_t n, at = 0;
    struct streams_owned *owned = streams_inputs(&s->described, &n);
    struct topic_part *parts = arena_zalloc(&a->c.arena, n + 1, sizeof *parts);
    s->group.members_n = s->described.members_n;
    s->group.members = arena_zalloc(&a->c.arena, (size_t)s->group.members_n, sizeof *s->group.members);
    for (int32_t i = 0; i < s->group.members_n; i++) {
        const struct kp_streams_group_describe_response_member *in = &s->described.members[i];
        struct group_member *m = &s->group.members[i];
        *m = (struct group_member){.id = in->member_id,
                                   .instance_id = in->instance_id,
                                   .host = in->client_host,
                                   .client_id = in->client_id,
                                   .epoch = in->member_epoch,
                                   .parts = parts + at};
        for (; at < n && owned[at].member == i; at++)
            m->parts[m->parts_n++] = (struct topic_part){owned[at].topic, owned[at].partition};
        qsort(m->parts, (size_t)m->parts_n, sizeof *m->parts, topic_part_cmp);
    }
    free(owned);
}

int streams_state_get(struct admin *a, struct slice id, bool with_description, struct streams_state *out)
{
    const struct kp_streams_group_describe_request req = {
        .group_ids = &id, .group_ids_n = 1, .include_topology_description = with_description};
    struct kp_streams_group_describe_response resp;
    *out = (struct streams_state){.group.id = id};
    strbuf_reset(&a->why);
    int rc = caller_group_coordinator(&a->c, id, &out->group.coordinator, &a->why);
    if (rc) admin_note_failure(a, rc);
    else rc = group_call(a, out->group.coordinator, KP_API_STREAMS_GROUP_DESCRIBE, -1, &req, &resp);
    if (rc) return rc;
    if (resp.groups_n != 1) return admin_fail_code(a, KERR_UNKNOWN_SERVER_ERROR, KP_EMPTY);
    if (resp.groups[0].error_code)
        return admin_fail_code(a, resp.groups[0].error_code, resp.groups[0].error_message);
    out->group.coordinator = a->node;
    out->described = resp.groups[0];
    if (!out->described.topology)
        out->described.topology = arena_zalloc(&a->c.arena, 1, sizeof *out->described.topology);
    out->group.state = out->described.group_state;
    out->group.assignor = out->described.assignor_name.p ? out->described.assignor_name : KP_EMPTY;
    out->group.epoch = out->described.group_epoch;
    out->group.target_epoch = out->described.assignment_epoch;
    out->group.modern = true;
    state_members(a, out);
    return 0;
}

int streams_or_group_describe(struct admin *a, struct slice id, struct group_state *out)
{
    struct streams_state s;
    int rc = group_describe(a, id, out);
    if (rc != ERR_GROUP_ID_NOT_FOUND) return rc;
    struct slice why = arena_slice_dup(&a->c.arena, strbuf_slice(&a->why));
    rc = streams_state_get(a, id, false, &s);
    if (rc == 0) *out = s.group;
    return rc == ERR_UNSUPPORTED_VERSION ? admin_fail_code(a, KERR_GROUP_ID_NOT_FOUND, why) : rc;
}
