/* AlterShareGroupOffsets and DeleteShareGroupOffsets. The response is prepared first; the outcome at the
 * coordinators fills in the errors that are still open. */
#include "api/group_request.h"
#include "coord/shares.h"
#include "grp/share_group.h"
#include "kp/alter_share_group_offsets.h"
#include "kp/delete_share_group_offsets.h"

#define NAMED_MAX 20000 /* topics and partitions in one request */

struct change {
    struct group_request g;
    struct grp_state_ops asked;
    struct kp_alter_share_group_offsets_response altered;
    struct kp_delete_share_group_offsets_response deleted;
};

#define SET_ERROR(o, code)                                                                                   \
    do {                                                                                                     \
        (o)->error_code = (code);                                                                            \
        if ((o)->error_code) (o)->error_message = slice_cstr(kafka_error_text((o)->error_code));             \
    } while (0)

static int state_op_cmp(const void *a, const void *b)
{
    return grp_tp_cmp(&((const struct grp_state_op *)a)->tp, &((const struct grp_state_op *)b)->tp);
}

static int state_op_topic_cmp(const void *id, const void *state_op)
{
    return memcmp(id, &((const struct grp_state_op *)state_op)->tp.topic, sizeof(struct uuid));
}

static int16_t change_denied(struct req *r, enum acl_operation right, struct slice group, size_t named)
{
    if (!shares_served(req_broker(r))) return KERR_UNSUPPORTED_VERSION;
    if (!api_authorize(r, right, ACL_GROUP, group)) return KERR_GROUP_AUTHORIZATION_FAILED;
    if (!group.n) return KERR_INVALID_GROUP_ID;
    return named > NAMED_MAX ? KERR_POLICY_VIOLATION : KERR_NONE;
}

static void change_send(struct req *r, struct change *x, void (*answer)(struct group_request *g))
{
    struct grp_state_ops *a = &x->asked;
    size_t kept = 0;
    qsort(a->v, a->n, sizeof *a->v, state_op_cmp);
    for (size_t i = 0; i < a->n; i++)
        if (!kept || state_op_cmp(&a->v[kept - 1], &a->v[i]) != 0) a->v[kept++] = a->v[i];
    a->n = kept;
    group_request_begin(r, &x->g, 1, answer);
    group_call_request(&x->g.calls[0], &grp_share_offsets, a);
    x->g.calls[0].ev.who = api_who(r);
    group_request_send(&x->g, 0, a->group);
    group_request_sent(&x->g);
}

/* ---- AlterShareGroupOffsets ---- */
static void alter_answer(struct group_request *g)
{
    struct kp_alter_share_group_offsets_response *out = &CONTAINER_OF(g, struct change, g)->altered;
    const struct grp_share_outcome *got = g->calls[0].c.response;
    const struct grp_state_ops *done = g->calls[0].waiter.state_ops;
    SET_ERROR(out, got->error);
    if (got->why.p) out->error_message = got->why;
    if (got->error) out->responses_n = 0;
    for (int32_t t = 0; t < out->responses_n; t++)
        for (int32_t i = 0; i < out->responses[t].partitions_n; i++) {
            struct kp_alter_share_group_offsets_response_partition *o = &out->responses[t].partitions[i];
            const struct grp_state_op key = {.tp = {out->responses[t].topic_id, o->partition_index, 0}};
            const struct grp_state_op *state_op = bsearch(&key, done->v, done->n, sizeof key, state_op_cmp);
            if (state_op && !o->error_code) SET_ERROR(o, state_op->error);
        }
    API_REPLY(g->r, alter_share_group_offsets, out);
}

static void alter_topic(struct req *r, struct change *x,
                        const struct kp_alter_share_group_offsets_request_topic *in)
{
    struct kp_alter_share_group_offsets_response_topic *out = &x->altered.responses[x->altered.responses_n++];
    const struct image_topic *t = image_topic(&req_broker(r)->image, in->topic_name);
    bool may = api_authorize(r, ACL_READ, ACL_TOPIC, in->topic_name);
    out->topic_name = in->topic_name;
    if (t && may) out->topic_id = t->id;
    out->partitions = arena_zalloc(&r->arena, (size_t)in->partitions_n, sizeof *out->partitions);
    for (int32_t i = 0; i < in->partitions_n; i++) {
        struct kp_alter_share_group_offsets_response_partition *o = &out->partitions[out->partitions_n++];
        int32_t index = o->partition_index = in->partitions[i].partition_index;
        int64_t offset = in->partitions[i].start_offset;
        if (!may) SET_ERROR(o, KERR_TOPIC_AUTHORIZATION_FAILED);
        else if (!t || index < 0 || index >= t->parts_n) SET_ERROR(o, KERR_UNKNOWN_TOPIC_OR_PARTITION);
        else if (offset < 0) SET_ERROR(o, KERR_OFFSET_OUT_OF_RANGE);
        else
            x->asked.v[x->asked.n++] = (struct grp_state_op){.tp = {t->id, index, 0}, .start_offset = offset};
    }
}

void api_alter_share_group_offsets(struct req *r)
{
    struct kp_alter_share_group_offsets_request in;
    if (!API_READ(r, alter_share_group_offsets, &in)) return;
    struct change *x = arena_zalloc(&r->arena, 1, sizeof *x);
    size_t named = (size_t)in.topics_n;
    for (int32_t t = 0; t < in.topics_n; t++) named += (size_t)in.topics[t].partitions_n;
    SET_ERROR(&x->altered, change_denied(r, ACL_READ, in.group_id, named));
    if (x->altered.error_code) {
        API_REPLY(r, alter_share_group_offsets, &x->altered);
        return;
    }
    x->asked =
        (struct grp_state_ops){.group = in.group_id, .v = arena_zalloc(&r->arena, named, sizeof *x->asked.v)};
    x->altered.responses = arena_zalloc(&r->arena, (size_t)in.topics_n, sizeof *x->altered.responses);
    for (int32_t t = 0; t < in.topics_n; t++) alter_topic(r, x, &in.topics[t]);
    change_send(r, x, alter_answer);
}

/* ---- DeleteShareGroupOffsets ---- */
static void delete_answer(struct group_request *g)
{
    struct kp_delete_share_group_offsets_response *out = &CONTAINER_OF(g, struct change, g)->deleted;
    const struct grp_share_outcome *got = g->calls[0].c.response;
    struct grp_state_ops *done = g->calls[0].waiter.state_ops;
    size_t topics = 0;
    SET_ERROR(out, got->error);
    if (got->why.p) out->error_message = got->why;
    if (got->error) out->responses_n = 0;
    for (size_t i = 0; !got->error && i < done->n;
         i++) { /* one state operation for each topic, with any error */
        if (!topics || !uuid_eq(done->v[topics - 1].tp.topic, done->v[i].tp.topic))
            done->v[topics++] = done->v[i];
        else if (done->v[i].error) done->v[topics - 1].error = done->v[i].error;
    }
    for (int32_t t = 0; t < out->responses_n; t++) {
        struct kp_delete_share_group_offsets_response_topic *o = &out->responses[t];
        if (o->error_code) continue;
        const struct grp_state_op *state_op =
            bsearch(&o->topic_id, done->v, topics, sizeof *state_op, state_op_topic_cmp);
        if (state_op) SET_ERROR(o, state_op->error);
        else
            *o = (struct kp_delete_share_group_offsets_response_topic){
                .topic_name = o->topic_name,
                .error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION,
                .error_message = slice_cstr("There is no offset information to delete.")};
    }
    API_REPLY(g->r, delete_share_group_offsets, out);
}

void api_delete_share_group_offsets(struct req *r)
{
    struct kp_delete_share_group_offsets_request in;
    if (!API_READ(r, delete_share_group_offsets, &in)) return;
    struct change *x = arena_zalloc(&r->arena, 1, sizeof *x);
    size_t n = (size_t)in.topics_n;
    SET_ERROR(&x->deleted, change_denied(r, ACL_DELETE, in.group_id, n));
    if (x->deleted.error_code) {
        API_REPLY(r, delete_share_group_offsets, &x->deleted);
        return;
    }
    x->asked = (struct grp_state_ops){
        .group = in.group_id, .deletes = true, .v = arena_zalloc(&r->arena, n, sizeof *x->asked.v)};
    x->deleted.responses = arena_zalloc(&r->arena, n, sizeof *x->deleted.responses);
    for (size_t i = 0; i < n; i++) {
        struct kp_delete_share_group_offsets_response_topic *o =
            &x->deleted.responses[x->deleted.responses_n++];
        o->topic_name = in.topics[i].topic_name;
        const struct image_topic *t = image_topic(&req_broker(r)->image, o->topic_name);
        if (!api_authorize(r, ACL_READ, ACL_TOPIC, o->topic_name))
            SET_ERROR(o, KERR_TOPIC_AUTHORIZATION_FAILED);
        else if (!t) SET_ERROR(o, KERR_UNKNOWN_TOPIC_OR_PARTITION);
        else x->asked.v[x->asked.n++].tp.topic = o->topic_id = t->id;
    }
    change_send(r, x, delete_answer);
}
