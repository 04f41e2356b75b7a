/* StreamsGroupHeartbeat.
 *
 *   beat_check -> beat_enter -> beat_update -> beat_epoch -> beat_target -> streams_reconcile -> beat_respond
 *             \-> beat_leave
 *
 * Only beat_check can refuse, and it changes nothing. Errors and their texts are Apache Kafka's. */
#include "grp/streams_int.h"
#include "base/text.h"
#include "conf/conf.h"

#include <stdlib.h>

typedef struct kp_streams_group_heartbeat_request heartbeat_request;
typedef struct kp_streams_group_heartbeat_response_topic_partition served_topic;
typedef struct kp_streams_group_member_metadata_value member_meta;

struct beat {
    struct grp_ctx *c;
    const heartbeat_request *q;
    struct arena *arena;
    struct streams_reply *reply;
    struct conf_group conf;
    struct grp_group *g;               /* before beat_enter: NULL, or of any kind */
    struct streams_member *m;          /* before beat_enter: NULL if it is new */
    struct streams_topology *brought;  /* owned */
    struct streams_topology *topology; /* the group's, or else the one brought */
    struct streams_tasks owned, offsets, end_offsets;
    bool founds, endpoint_changed;
};

static bool beat_refuse(struct beat *b, int16_t error, const char *why)
{
    b->reply->out.error_code = error;
    b->reply->out.error_message = slice_cstr(why);
    return false;
}
#define REFUSE(b, error, ...) beat_refuse((b), (error), arena_printf((b)->arena, __VA_ARGS__))

static void beat_status(struct beat *b, enum streams_status code, const char *detail)
{
    struct kp_streams_group_heartbeat_response *out = &b->reply->out;
    if (!out->status_n) out->status = arena_zalloc(b->arena, STREAMS_STATUSES_N, sizeof *out->status);
    out->status[out->status_n].status_code = (int8_t)code;
    out->status[out->status_n++].status_detail = slice_cstr(detail);
}
#define STATUS(b, code, ...) beat_status((b), (code), arena_printf((b)->arena, __VA_ARGS__))

/* ---- checks ---- */

static const char *request_flaw(const heartbeat_request *q)
{
    size_t tag_bytes = 0;
    for (int32_t i = 0; q->topology && i < q->topology->subtopologies_n; i++)
        if (q->topology->subtopologies[i].source_topic_regex_n)
            return "Regular expressions for source topics are not supported yet.";
    if (grp_is_blank(q->member_id)) return "MemberId can't be empty.";
    if (grp_is_blank(q->group_id)) return "GroupId can't be empty.";
    if (grp_is_blank(q->instance_id)) return "InstanceId can't be empty.";
    if (grp_is_blank(q->rack_id)) return "RackId can't be empty.";
    for (int32_t i = 0; i < q->client_tags_n; i++)
        tag_bytes += q->client_tags[i].key.n + q->client_tags[i].value.n + 3;
    if (tag_bytes > STREAMS_TAGS_BYTES_MAX) return "ClientTags are too large.";
    if (q->member_epoch == 0) {
        if (q->rebalance_timeout_ms == -1) return "RebalanceTimeoutMs must be provided in first request.";
        if (q->active_tasks_n) return "ActiveTasks must be empty when (re-)joining.";
        if (q->standby_tasks_n) return "StandbyTasks must be empty when (re-)joining.";
        if (q->warmup_tasks_n) return "WarmupTasks must be empty when (re-)joining.";
        return q->topology ? NULL : "Topology must be non-null when (re-)joining.";
    }
    if (q->member_epoch == STREAMS_LEFT_STATIC && !q->instance_id.p) return "InstanceId can't be null.";
    int lists = (q->active_tasks_n >= 0) + (q->standby_tasks_n >= 0) + (q->warmup_tasks_n >= 0);
    if (lists % 3) return "If one task-type is non-null, all must be non-null.";
    return q->topology ? "Topology can only be provided when (re-)joining." : NULL;
}

/* An empty classic group may become a streams group. */
static bool beat_check_group(struct beat *b)
{
    const heartbeat_request *q = b->q;
    const struct grp_group *g = b->g = grp_find(b->c->s, q->group_id);
    if (!g && q->member_epoch)
        return REFUSE(b, KERR_GROUP_ID_NOT_FOUND, "%s %.*s not found.",
                      q->member_epoch < 0 ? "Group" : "Streams group", STREAMS_TEXT(q->group_id));
    if (g && !streams_of(g) && (q->member_epoch || g->consumer || g->kind || !grp_is_empty(g)))
        return REFUSE(b, KERR_GROUP_ID_NOT_FOUND, "Group %.*s is not a streams group.",
                      STREAMS_TEXT(q->group_id));
    return true;
}

static bool beat_check_joiner(struct beat *b)
{
    const heartbeat_request *q = b->q;
    const struct streams_group *k = streams_of(b->g);
    struct streams_member *named = streams_member_find(b->g, q->member_id);
    int64_t size_max = conf_i64(b->c->ev->world->conf, CONF_GROUP_STREAMS_MAX_SIZE);
    b->m = streams_member_static(b->g, q->instance_id);
    if (b->m && b->m->epoch != STREAMS_LEFT_STATIC && b->m != named)
        return REFUSE(
            b, KERR_UNRELEASED_INSTANCE_ID,
            "Static member %.*s with instance id %.*s cannot join the group because the instance id is "
            "owned by %.*s member.",
            STREAMS_TEXT(q->member_id), STREAMS_TEXT(q->instance_id), STREAMS_TEXT(b->m->id));
    if (b->m && named && b->m != named)
        return REFUSE(b, KERR_INVALID_REQUEST, "Member id %.*s belongs to another member.",
                      STREAMS_TEXT(q->member_id));
    if (!b->m) b->m = named;
    if (!b->m && k && (int64_t)k->by_id.n >= size_max)
        return REFUSE(b, KERR_GROUP_MAX_SIZE_REACHED,
                      "The streams group has reached its maximum capacity of %lld members.",
                      (long long)size_max);
    return true;
}

static bool beat_check_member(struct beat *b)
{
    const heartbeat_request *q = b->q;
    b->m = q->instance_id.p ? streams_member_static(b->g, q->instance_id)
                            : streams_member_find(b->g, q->member_id);
    if (!b->m && q->instance_id.p)
        return REFUSE(b, KERR_UNKNOWN_MEMBER_ID, "Instance id %.*s is unknown.",
                      STREAMS_TEXT(q->instance_id));
    if (!b->m)
        return REFUSE(b, KERR_UNKNOWN_MEMBER_ID, "Member %.*s is not a member of group %.*s.",
                      STREAMS_TEXT(q->member_id), STREAMS_TEXT(q->group_id));
    if (!slice_eq(b->m->id, q->member_id))
        return REFUSE(b, KERR_FENCED_INSTANCE_ID,
                      "Static member %.*s with instance id %.*s was fenced by member %.*s.",
                      STREAMS_TEXT(q->member_id), STREAMS_TEXT(q->instance_id), STREAMS_TEXT(b->m->id));
    return true;
}

static bool beat_check_topology(struct beat *b)
{
    const struct streams_group *k = streams_of(b->g);
    if (b->q->topology) {
        struct strbuf why;
        strbuf_init(&why);
        b->brought = streams_topology_from(b->q->topology, &why);
        if (!b->brought) REFUSE(b, KERR_STREAMS_INVALID_TOPOLOGY, "%s", strbuf_cstr(&why));
        strbuf_fini(&why);
        if (!b->brought) return false;
    }
    b->topology = k && k->topology ? k->topology : b->brought;
    if (b->brought && b->brought->spec.epoch >= b->topology->spec.epoch &&
        !slice_eq(b->brought->bytes, b->topology->bytes))
        return beat_refuse(b, KERR_INVALID_REQUEST, "Topology updates are not supported yet.");
    streams_topology_plan(b->topology, b->c->ev->world);
    return true;
}

static bool tasks_have(const struct streams_tasks *s, const struct streams_task *task)
{
    return streams_tasks_find(s, STREAMS_ACTIVE, task) || streams_tasks_find(s, STREAMS_STANDBY, task);
}

/* A member may still report a task that it got before its topic was replaced by a smaller one. */
static bool beat_check_tasks(struct beat *b, enum streams_role role,
                             const struct kp_streams_group_heartbeat_request_task_ids *v, int32_t n)
{
    const struct streams_topology *t = b->topology;
    size_t all = 0;
    for (int32_t i = 0; i < n; i++) {
        struct streams_task task = {.sub = streams_sub_find(t, v[i].subtopology_id)};
        all += (size_t)v[i].partitions_n;
        if (all > STREAMS_TASKS_MAX) return beat_refuse(b, KERR_INVALID_REQUEST, "There are too many tasks.");
        if (t->ready && task.sub < 0)
            return REFUSE(b, KERR_INVALID_REQUEST, "Subtopology %.*s does not exist in the topology.",
                          STREAMS_TEXT(v[i].subtopology_id));
        for (int32_t p = 0; t->ready && p < v[i].partitions_n; p++) {
            task.partition = v[i].partitions[p];
            if ((task.partition >= 0 && task.partition < t->subs[task.sub].tasks) ||
                tasks_have(&b->m->assigned, &task) || tasks_have(&b->m->revoking, &task))
                continue;
            return REFUSE(b, KERR_INVALID_REQUEST,
                          "Task %d for subtopology %.*s is invalid. Number of tasks for this subtopology: %d",
                          task.partition, STREAMS_TEXT(v[i].subtopology_id), t->subs[task.sub].tasks);
        }
        streams_tasks_add_all(&b->owned, role, task.sub, v[i].partitions, v[i].partitions_n);
    }
    return true;
}

/* A response may have been lost, so the previous epoch is accepted if the member owns nothing it should not.
 */
static bool beat_check_epoch(struct beat *b)
{
    const heartbeat_request *q = b->q;
    if (!beat_check_tasks(b, STREAMS_ACTIVE, q->active_tasks, q->active_tasks_n) ||
        !beat_check_tasks(b, STREAMS_STANDBY, q->standby_tasks, q->standby_tasks_n) ||
        !beat_check_tasks(b, STREAMS_WARMUP, q->warmup_tasks, q->warmup_tasks_n))
        return false;
    streams_tasks_sort(&b->owned);
    if (q->member_epoch == b->m->epoch) return true;
    if (q->member_epoch < b->m->epoch && q->member_epoch == b->m->previous_epoch && q->active_tasks_n >= 0 &&
        streams_tasks_common(&b->owned, &b->m->assigned) == b->owned.n)
        return true;
    return REFUSE(
        b, KERR_FENCED_MEMBER_EPOCH,
        "The streams group member has a %s member epoch (%d) than the one known by the group coordinator "
        "(%d). The member must abandon all its partitions and rejoin.",
        q->member_epoch > b->m->epoch ? "greater" : "smaller", q->member_epoch, b->m->epoch);
}

static bool beat_check_offsets(struct beat *b, const struct kp_streams_group_heartbeat_request_task_offset *v,
                               int32_t n, struct streams_tasks *out)
{
    if (n > STREAMS_TASKS_MAX)
        return beat_refuse(b, KERR_INVALID_REQUEST, "There are too many task offsets.");
    for (int32_t i = 0; i < n; i++) {
        const struct streams_task task = {.sub = streams_sub_find(b->topology, v[i].subtopology_id),
                                          .partition = v[i].partition,
                                          .offset = v[i].offset};
        if (task.sub >= 0) streams_tasks_add(out, task);
    }
    const struct streams_task *twice = streams_tasks_sort(out);
    if (!twice) return true;
    return REFUSE(b, KERR_INVALID_REQUEST,
                  "Task offsets contain a duplicate entry for subtopology %.*s and partition %d.",
                  STREAMS_TEXT(b->topology->subs[twice->sub].spec->subtopology_id), twice->partition);
}

static bool beat_check(struct beat *b)
{
    const heartbeat_request *q = b->q;
    const char *flaw = request_flaw(q);
    if (q->member_epoch < STREAMS_LEFT_STATIC)
        return REFUSE(b, KERR_INVALID_REQUEST, "MemberEpoch is %d, but must be greater than or equal to -2.",
                      q->member_epoch);
    if (flaw) return beat_refuse(b, KERR_INVALID_REQUEST, flaw);
    if (!beat_check_group(b) || !(q->member_epoch ? beat_check_member(b) : beat_check_joiner(b)))
        return false;
    if (q->member_epoch < 0) return true;
    return beat_check_topology(b) && (!q->member_epoch || beat_check_epoch(b)) &&
           beat_check_offsets(b, q->task_offsets, q->task_offsets_n, &b->offsets) &&
           beat_check_offsets(b, q->task_end_offsets, q->task_end_offsets_n, &b->end_offsets);
}

/* ---- changes ---- */

static void beat_enter(struct beat *b)
{
    struct grp_ctx *c = b->c;
    b->founds = !b->g;
    if (b->founds) b->g = grp_create(c, b->q->group_id);
    if (!streams_of(b->g)) {
        if (!b->founds) grp_record_classic_tombstone(c, b->g);
        streams_group_new(c->s, b->g);
    }
    struct streams_group *k = b->g->of_kind;
    if (!k->topology) {
        k->topology = b->brought;
        b->brought = NULL;
        streams_log_topology(c, b->g);
    }
    if (b->m) {
        if (b->m->epoch == STREAMS_LEFT_STATIC) streams_member_rename(c, b->g, b->m, b->q->member_id);
        return;
    }
    b->m = streams_member_new(b->g, b->q->member_id);
    if (k->by_id.n > 1) return;
    streams_subscribe(b->g);
    if (b->conf.streams_initial_rebalance_delay_ms > 0)
        grp_timer_set(c->s, &k->delay, c->mono_ms + b->conf.streams_initial_rebalance_delay_ms);
}

/* Whether an assignor could treat the two differently. */
static bool meta_matters(const member_meta *a, const member_meta *b)
{
    bool same = a->topology_epoch == b->topology_epoch && slice_eq(a->rack_id, b->rack_id) &&
                slice_eq(a->process_id, b->process_id) && a->client_tags_n == b->client_tags_n;
    for (int32_t i = 0; same && i < a->client_tags_n; i++)
        same = slice_eq(a->client_tags[i].key, b->client_tags[i].key) &&
               slice_eq(a->client_tags[i].value, b->client_tags[i].value);
    return !same;
}

static void tasks_take(struct streams_tasks *to, struct streams_tasks *from)
{
    streams_tasks_clear(to);
    *to = *from;
    *from = (struct streams_tasks){0};
}

/* Returns whether the change calls for a new assignment. A static member may change its address without. */
static bool beat_update(struct beat *b)
{
    const heartbeat_request *q = b->q;
    struct streams_member *m = b->m;
    struct kp_streams_group_member_metadata_value_endpoint endpoint = {0}, *before = m->meta.user_endpoint;
    member_meta meta = m->meta;
    meta.client_id = b->c->ev->client_id;
    meta.client_host = b->c->ev->client_host;
    if (q->instance_id.p) meta.instance_id = q->instance_id;
    if (q->rack_id.p) meta.rack_id = q->rack_id;
    if (q->process_id.p) meta.process_id = q->process_id;
    if (q->rebalance_timeout_ms != -1) meta.rebalance_timeout_ms = q->rebalance_timeout_ms;
    if (q->topology) meta.topology_epoch = q->topology->epoch;
    if (q->user_endpoint) {
        endpoint.host = q->user_endpoint->host;
        endpoint.port = q->user_endpoint->port;
        meta.user_endpoint = &endpoint;
        b->endpoint_changed =
            !before || before->port != endpoint.port || !slice_eq(before->host, endpoint.host);
    } else if (!q->member_epoch) {
        meta.user_endpoint = NULL;
        b->endpoint_changed = before != NULL;
    }
    if (q->client_tags_n >= 0) {
        meta.client_tags_n = q->client_tags_n;
        meta.client_tags = arena_zalloc(b->arena, (size_t)q->client_tags_n, sizeof *meta.client_tags);
        for (int32_t i = 0; i < q->client_tags_n; i++) {
            meta.client_tags[i].key = q->client_tags[i].key;
            meta.client_tags[i].value = q->client_tags[i].value;
        }
    }
    if (q->task_offsets_n >= 0) tasks_take(&m->offsets, &b->offsets);
    if (q->task_end_offsets_n >= 0) tasks_take(&m->end_offsets, &b->end_offsets);
    bool matters = !q->instance_id.p || meta_matters(&m->meta, &meta);
    if (!streams_member_describe(b->g, m, &meta)) return false;
    streams_log_member(b->c, b->g, m);
    return matters;
}

static void beat_epoch(struct beat *b, bool member_changed)
{
    struct streams_group *k = b->g->of_kind;
    const struct streams_topology *t = k->topology;
    struct slice rack_tags = b->conf.streams_rack_aware_assignment_tags;
    int32_t validated = t->ready ? t->spec.epoch : -1;
    if (!member_changed && k->hash == t->hash && k->validated_epoch == validated &&
        k->standbys == b->conf.streams_num_standby_replicas && slice_eq(k->rack_tags, rack_tags))
        return;
    k->epoch = streams_next_epoch(k->epoch);
    k->hash = t->hash;
    k->validated_epoch = validated;
    k->standbys = b->conf.streams_num_standby_replicas;
    grp_replace(&k->rack_tags, rack_tags);
    streams_log_epoch(b->c, b->g);
}

/* A member whose assignment is delayed is asked to come back when the delay is over. */
static void beat_target(struct beat *b)
{
    const struct streams_group *k = b->g->of_kind;
    int32_t *interval_ms = &b->reply->out.heartbeat_interval_ms;
    bool initial = heap_has(&k->delay.node);
    int64_t wait_ms = 0;
    if (initial) wait_ms = max_i64(k->delay.node.key - b->c->mono_ms, 1);
    else if (k->assignment_epoch >= k->epoch) return;
    else if (k->assigned_ms > 0 && k->assigned_ms <= b->c->now_ms)
        wait_ms = k->assigned_ms + b->conf.streams_assignment_interval_ms - b->c->now_ms;
    if (wait_ms <= 0) {
        streams_retarget(b->c, b->g);
        return;
    }
    STATUS(b, STREAMS_ASSIGNMENT_DELAYED, "Assignment delayed due to the configured %s.",
           initial ? "initial rebalance delay" : "assignment interval");
    if (k->topology->ready) *interval_ms = (int32_t)min_i64(*interval_ms, wait_ms + STREAMS_SOON_MS);
}

/* ---- the response ---- */

/* The input partitions of a member's tasks. */
static served_topic *beat_served(struct beat *b, const struct streams_member *m, enum streams_role role,
                                 int32_t *n)
{
    int32_t runs_n;
    size_t inputs = 0;
    const struct streams_run *runs = streams_runs(b->arena, b->topology, &m->assigned, role, &runs_n);
    for (int32_t i = 0; i < runs_n; i++) inputs += (size_t)b->topology->subs[runs[i].sub].inputs_n;
    served_topic *v = arena_zalloc(b->arena, inputs, sizeof *v);
    for (int32_t i = 0; i < runs_n; i++) {
        const struct streams_sub *s = &b->topology->subs[runs[i].sub];
        for (int32_t k = 0; k < s->inputs_n; k++) {
            const struct streams_topic *topic = s->inputs[k].topic;
            int32_t count = 0;
            while (count < runs[i].n && runs[i].partitions[count] < topic->found) count++;
            if (count)
                v[(*n)++] = (served_topic){arena_slice_dup(b->arena, topic->name), runs[i].partitions, count};
        }
    }
    return v;
}

/* For interactive queries: which address serves which partitions. */
static void beat_endpoints(struct beat *b)
{
    const struct streams_group *k = b->g->of_kind;
    struct kp_streams_group_heartbeat_response_endpoint_to_partitions *v = arena_zalloc(b->arena, k->by_id.n,
                                                                                        sizeof *v),
                                                                      *to = v;
    LIST_FOREACH(l, &k->members)
    {
        const struct streams_member *m = LIST_ENTRY(l, struct streams_member, in_group);
        if (!m->meta.user_endpoint) continue;
        to->user_endpoint.host = arena_slice_dup(b->arena, m->meta.user_endpoint->host);
        to->user_endpoint.port = m->meta.user_endpoint->port;
        to->active_partitions = beat_served(b, m, STREAMS_ACTIVE, &to->active_partitions_n);
        to->standby_partitions = beat_served(b, m, STREAMS_STANDBY, &to->standby_partitions_n);
        to++;
    }
    b->reply->out.partitions_by_user_endpoint = v;
    b->reply->out.partitions_by_user_endpoint_n = (int32_t)(to - v);
}

static void beat_missing_tags(struct beat *b, struct slice wanted)
{
    const member_meta *meta = &b->m->meta;
    struct grp_names has = {.seed = b->g->seed};
    struct strbuf missing;
    map_init(&has.map);
    strbuf_init(&missing);
    for (int32_t i = 0; i < meta->client_tags_n; i++) grp_names_count(&has, meta->client_tags[i].key);
    for (struct slice tag; text_take_name(&wanted, &tag);) {
        size_t known = has.map.n;
        grp_names_count(&has, tag);
        if (has.map.n > known) strbuf_printf(&missing, "%s%.*s", missing.n ? ", " : "", STREAMS_TEXT(tag));
    }
    if (missing.n)
        STATUS(b, STREAMS_MISSING_CLIENT_TAGS,
               "Missing required client tags for rack-aware standby assignment: [%.*s]. Configure them via "
               "'client.tag.<tagKey>' in your Streams config.",
               STREAMS_TEXT(strbuf_slice(&missing)));
    strbuf_fini(&missing);
    grp_names_clear(&has);
}

static void beat_respond(struct beat *b, bool with_tasks)
{
    struct streams_group *k = b->g->of_kind;
    const struct streams_topology *t = k->topology;
    struct kp_streams_group_heartbeat_response *out = &b->reply->out;
    out->member_epoch = b->m->epoch;
    out->task_offset_interval_ms = b->conf.streams_task_offset_interval_ms;
    out->acceptable_recovery_lag = b->conf.streams_acceptable_recovery_lag;
    if (with_tasks) {
        STREAMS_LIST_FILL(out->active_tasks, b->arena, t, &b->m->assigned, STREAMS_ACTIVE);
        STREAMS_LIST_FILL(out->standby_tasks, b->arena, t, &b->m->assigned, STREAMS_STANDBY);
        out->warmup_tasks_n = 0;
    }
    if (k->endpoints_epoch != b->q->endpoint_information_epoch) beat_endpoints(b);
    if (b->founds) k->endpoints_epoch = 0; /* as Kafka counts */
    out->endpoint_information_epoch = k->endpoints_epoch;
    if (!t->ready) STATUS(b, t->status, "%s", strbuf_cstr(&t->detail));
    if (!t->ready && t->status == STREAMS_MISSING_INTERNAL_TOPICS)
        streams_topology_missing(t, b->arena, b->reply);
    if (k->shutdown_by.p)
        STATUS(b, STREAMS_SHUTDOWN_APPLICATION,
               "Streams group member %.*s encountered a fatal error and requested a shutdown for the entire "
               "application.",
               STREAMS_TEXT(k->shutdown_by));
    if (k->rack_tags.n && b->c->ev->waiter->version >= 1) beat_missing_tags(b, k->rack_tags);
}

/* ---- the request ---- */

static void beat_stay(struct beat *b)
{
    struct streams_group *k = b->g->of_kind;
    struct streams_member *m = b->m;
    const struct streams_tasks *owned = b->q->active_tasks_n >= 0 ? &b->owned : NULL;
    b->reply->out.heartbeat_interval_ms = b->conf.streams_heartbeat_interval_ms;
    beat_epoch(b, beat_update(b));
    if (m->meta.topology_epoch < k->topology->spec.epoch)
        STATUS(b, STREAMS_STALE_TOPOLOGY,
               "The member's topology epoch %d is behind the group's topology epoch %d.",
               m->meta.topology_epoch, k->topology->spec.epoch);
    beat_target(b);
    bool changed = streams_reconcile(b->c, b->g, m, owned);
    if (b->endpoint_changed || (changed && m->meta.user_endpoint))
        k->endpoints_epoch = streams_next_epoch(k->endpoints_epoch);
    grp_timer_set(b->c->s, &m->session, b->c->mono_ms + b->conf.streams_session_timeout_ms);
    /* A member that reports other tasks than it was assigned may have missed a response. */
    beat_respond(b, changed || !b->q->member_epoch || (owned && !streams_tasks_equal(owned, &m->assigned)));
}

/* A static member keeps its tasks until its session ends. Its successor may commit them with any epoch. */
static void beat_leave(struct beat *b)
{
    struct streams_member *m = b->m;
    struct streams_tasks kept = {0};
    b->reply->out.member_epoch = b->q->member_epoch;
    if (b->q->member_epoch != STREAMS_LEFT_STATIC) {
        streams_member_fence(b->c, b->g, m);
        return;
    }
    for (size_t i = 0; i < m->assigned.n; i++) {
        m->assigned.v[i].epoch = 0;
        streams_tasks_add(&kept, m->assigned.v[i]);
    }
    streams_member_hold(b->g, m, kept, (struct streams_tasks){0});
    m->epoch = STREAMS_LEFT_STATIC;
    grp_timer_cancel(b->c->s, &m->rebalance);
    streams_log_current(b->c, b->g, m);
}

static void *heartbeat_refusal(struct arena *a, const void *in, int16_t error)
{
    struct streams_reply *r = arena_zalloc(a, 1, sizeof *r);
    (void)in;
    kp_streams_group_heartbeat_response_init(&r->out);
    r->out.error_code = error;
    return r;
}

static void heartbeat_handle(struct grp_ctx *c)
{
    struct grp_waiter *w = c->ev->waiter;
    struct beat b = {
        .c = c, .q = w->in, .arena = w->arena, .reply = heartbeat_refusal(w->arena, w->in, KERR_NONE)};
    if (beat_check(&b)) {
        streams_conf(c, b.q->group_id, &b.conf);
        if (!b.q->member_epoch) beat_enter(&b);
        struct streams_group *k = b.g->of_kind;
        if (b.q->shutdown_application && !k->shutdown_by.p) k->shutdown_by = grp_own(b.q->member_id);
        b.reply->out.member_id = arena_slice_dup(b.arena, b.q->member_id);
        if (b.q->member_epoch < 0) beat_leave(&b);
        else beat_stay(&b);
        streams_log_end(c, b.g);
        grp_answer(c, b.g, b.reply);
    } else grp_reply(c, w, b.reply);
    streams_topology_free(b.brought);
    streams_tasks_clear(&b.owned);
    streams_tasks_clear(&b.offsets);
    streams_tasks_clear(&b.end_offsets);
}

const struct grp_api streams_heartbeat_api = {heartbeat_handle, heartbeat_refusal};
