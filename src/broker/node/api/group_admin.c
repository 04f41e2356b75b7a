/* DescribeGroups, DeleteGroups, ListGroups. */
#include "api/group_many.h"
#include "api/seen.h"

#include <strings.h>

static void describe_fill(struct many *m, struct group_call *c, const struct slice *group)
{
    struct kp_describe_groups_request *one = arena_zalloc(&m->g.r->arena, 1, sizeof *one);
    *one = *(const struct kp_describe_groups_request *)m->in;
    one->groups = (struct slice *)group;
    one->groups_n = 1;
    c->ev.type = GRP_DESCRIBE;
    c->ev.describe = one;
}

static void describe_write(struct many *m, const struct slice *group, const void *response)
{
    const struct kp_describe_groups_request *in = m->in;
    const struct kp_describe_groups_response *got = response;
    struct kp_describe_groups_response one;
    struct kp_describe_groups_response_described_group described;
    kp_describe_groups_response_init(&one);
    kp_describe_groups_response_described_group_init(&described);
    if (!got) {
        described.group_id = *group;
        described.error_code = many_refusal(m);
    } else described = got->groups[0];
    if (in->include_authorized_operations && !described.error_code)
        described.authorized_operations = api_operations(m->g.r, ACL_GROUP, *group);
    one.groups = &described;
    one.groups_n = 1;
    pieces_add(&m->pieces, &one);
}

void api_describe_groups(struct req *r)
{
    struct many *m = arena_zalloc(&r->arena, 1, sizeof *m);
    struct kp_describe_groups_response empty;
    struct kp_describe_groups_request *in = arena_zalloc(&r->arena, 1, sizeof *in);
    if (!API_READ(r, describe_groups, in)) return;
    m->in = in;
    m->right = ACL_DESCRIBE;
    m->fill = describe_fill;
    m->write = describe_write;
    kp_describe_groups_response_init(&empty);
    many_begin(m, r, in->groups, in->groups_n, &kp_describe_groups_response_message, &empty);
}

/* ---- ConsumerGroupDescribe ---- */
static void consumer_fill(struct many *m, struct group_call *c, const struct slice *group)
{
    struct kp_consumer_group_describe_request *one = arena_zalloc(&m->g.r->arena, 1, sizeof *one);
    one->group_ids = (struct slice *)group;
    one->group_ids_n = 1;
    c->ev.type = GRP_CONSUMER_DESCRIBE;
    c->ev.consumer_describe = one;
}

/* Descriptions name the topics that members have or shall have. */
static bool topics_seen(struct req *r, const struct kp_consumer_group_describe_response_described_group *g)
{
    for (int32_t i = 0; i < g->members_n; i++) {
        const struct kp_consumer_group_describe_response_assignment *of[] = {
            &g->members[i].assignment, &g->members[i].target_assignment};
        for (size_t k = 0; k < NELEMS(of); k++)
            for (int32_t t = 0; t < of[k]->topic_partitions_n; t++)
                if (!api_may(r, ACL_DESCRIBE, ACL_TOPIC, of[k]->topic_partitions[t].topic_name)) return false;
    }
    return true;
}

static void consumer_write(struct many *m, const struct slice *group, const void *response)
{
    const struct kp_consumer_group_describe_request *in = m->in;
    const struct kp_consumer_group_describe_response *got = response;
    struct kp_consumer_group_describe_response one;
    struct kp_consumer_group_describe_response_described_group described;
    kp_consumer_group_describe_response_init(&one);
    kp_consumer_group_describe_response_described_group_init(&described);
    described.group_id = *group;
    if (!got) described.error_code = many_refusal(m);
    else if (topics_seen(m->g.r, &got->groups[0])) described = got->groups[0];
    else {
        described.error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
        described.error_message =
            slice_cstr("The described group uses topics that the client is not authorized to describe.");
    }
    /* A group without members has nothing left to assign. */
    if (!described.members_n) described.assignment_epoch = described.group_epoch;
    if (in->include_authorized_operations && !described.error_code)
        described.authorized_operations = api_operations(m->g.r, ACL_GROUP, *group);
    one.groups = &described;
    one.groups_n = 1;
    pieces_add(&m->pieces, &one);
}

void api_consumer_group_describe(struct req *r)
{
    struct many *m = arena_zalloc(&r->arena, 1, sizeof *m);
    struct kp_consumer_group_describe_response empty;
    struct kp_consumer_group_describe_request *in = arena_zalloc(&r->arena, 1, sizeof *in);
    if (!API_READ(r, consumer_group_describe, in)) return;
    m->in = in;
    kp_consumer_group_describe_response_init(&empty);
    if (!groups_serve_consumers(req_broker(r))) {
        empty.groups = arena_zalloc(&r->arena, (size_t)in->group_ids_n, sizeof *empty.groups);
        for (int32_t i = 0; i < in->group_ids_n; i++) {
            struct kp_consumer_group_describe_response_described_group *g = &empty.groups[empty.groups_n++];
            kp_consumer_group_describe_response_described_group_init(g);
            g->group_id = in->group_ids[i];
            g->error_code = KERR_UNSUPPORTED_VERSION;
        }
        API_REPLY(r, consumer_group_describe, &empty);
        return;
    }
    m->right = ACL_DESCRIBE;
    m->fill = consumer_fill;
    m->write = consumer_write;
    many_begin(m, r, in->group_ids, in->group_ids_n, &kp_consumer_group_describe_response_message, &empty);
}

static void delete_fill(struct many *m, struct group_call *c, const struct slice *group)
{
    struct kp_delete_groups_request *one = arena_zalloc(&m->g.r->arena, 1, sizeof *one);
    one->groups_names = (struct slice *)group;
    one->groups_names_n = 1;
    c->ev.type = GRP_DELETE;
    c->ev.delete = one;
    c->ev.who = api_who(m->g.r);
}

static void delete_write(struct many *m, const struct slice *group, const void *response)
{
    const struct kp_delete_groups_response *got = response;
    struct kp_delete_groups_response one;
    struct kp_delete_groups_response_deletable_group_result result = {
        .group_id = *group, .error_code = got ? got->results[0].error_code : many_refusal(m)};
    kp_delete_groups_response_init(&one);
    one.results = &result;
    one.results_n = 1;
    pieces_add(&m->pieces, &one);
}

/* A group that is named twice is deleted, and answered, once. */
void api_delete_groups(struct req *r)
{
    struct many *m = arena_zalloc(&r->arena, 1, sizeof *m);
    struct kp_delete_groups_response empty;
    struct kp_delete_groups_request *in = arena_zalloc(&r->arena, 1, sizeof *in);
    struct seen seen;
    int32_t n = 0;
    if (!API_READ(r, delete_groups, in)) return;
    seen_init(&seen, &r->arena, (size_t)in->groups_names_n, prng_next(&req_broker(r)->prng));
    for (int32_t i = 0; i < in->groups_names_n; i++)
        if (seen_note(&seen, in->groups_names[i], 0, i) < 0) in->groups_names[n++] = in->groups_names[i];
    m->right = ACL_DELETE;
    m->fill = delete_fill;
    m->write = delete_write;
    kp_delete_groups_response_init(&empty);
    many_begin(m, r, in->groups_names, n, &kp_delete_groups_response_message, &empty);
}

/* ---- ListGroups: every coordinator ---- */
static void answer_list(struct group_request *g)
{
    struct req *r = g->r;
    struct kp_list_groups_response out;
    int32_t n = 0;
    kp_list_groups_response_init(&out);
    bool all = api_may(r, ACL_DESCRIBE, ACL_CLUSTER, slice_cstr(ACL_CLUSTER_NAME));
    for (int32_t i = 0; i < g->n; i++)
        n += ((const struct kp_list_groups_response *)g->calls[i].c.response)->groups_n;
    out.groups = arena_zalloc(&r->arena, (size_t)n, sizeof *out.groups);
    for (int32_t i = 0; i < g->n; i++) {
        const struct kp_list_groups_response *got = g->calls[i].c.response;
        /* Java retries a listing only after these two errors. */
        if (got->error_code)
            out.error_code = got->error_code == KERR_COORDINATOR_LOAD_IN_PROGRESS
                                 ? got->error_code
                                 : KERR_COORDINATOR_NOT_AVAILABLE;
        for (int32_t k = 0; k < got->groups_n; k++)
            if (all || api_may(r, ACL_DESCRIBE, ACL_GROUP, got->groups[k].group_id))
                out.groups[out.groups_n++] = got->groups[k];
    }
    API_REPLY(r, list_groups, &out);
}

/* Every coordinator and group is held against the filters: each is kept once, and of those that no group can
 * pass one, so that there is a filter. */
static int32_t filter_keep(struct slice *v, int32_t n, const char *const *known, int known_n)
{
    uint32_t kept = 0;
    int32_t out = 0;
    for (int32_t i = 0; i < n; i++) {
        int k = 0;
        while (k < known_n &&
               (v[i].n != strlen(known[k]) || strncasecmp((const char *)v[i].p, known[k], v[i].n) != 0))
            k++;
        if (kept & 1u << k) continue;
        kept |= 1u << k;
        v[out++] = v[i];
    }
    return n < 0 ? n : out;
}

void api_list_groups(struct req *r)
{
    struct broker *b = req_broker(r);
    struct kp_list_groups_request *in = arena_zalloc(&r->arena, 1, sizeof *in);
    if (!API_READ(r, list_groups, in)) return;
    static const char *const states[] =
        {"PreparingRebalance", "CompletingRebalance", "Stable",  "Dead", "Empty",
         "Assigning",          "Reconciling",         "NotReady"},
                             *const types[] = {"classic", "consumer", "share", "streams"};
    in->states_filter_n = filter_keep(in->states_filter, in->states_filter_n, states, NELEMS(states));
    in->types_filter_n = filter_keep(in->types_filter, in->types_filter_n, types, NELEMS(types));
    int32_t *here, n = coords_here(b, GROUPS_TOPIC, &r->arena, &here);
    struct group_request *g = group_request_begin(r, arena_zalloc(&r->arena, 1, sizeof *g), n, answer_list);
    for (int32_t i = 0; i < g->n; i++) {
        g->calls[i].ev.type = GRP_LIST;
        g->calls[i].ev.list = in;
        group_request_send_to(g, i, here[i]);
    }
    group_request_sent(g);
}
