/* The coordinator's rounds for one mirror, on shard 0. A round is the list `steps`. Each step sends requests,
 * and the next one runs when all of them have ended.
 *
 * Invariants
 * 1. The groups' offsets are read before the copies' progress, and that before they are committed here. So
 *    none lies beyond what the copy has.
 * 2. A request for sync is answered by a round that started after it.
 * 3. The image may change between steps, so a round keeps no pointers into it. */
#include "mirror/mirror_int.h"
#include "client/reader.h"
#include "coord/groups.h"
#include "kp/list_offsets.h"
#include "membership/create.h"
#include "mirror/plan.h"
#include "replica/nodes.h"

#include <stdlib.h>

#define USERS_NAMED_MAX 20 /* more would crowd out other notes */
/* The pause after a round that deferred an ACL, or changed topics, whose epochs rise in the next. */
#define AGAIN_MS 50
#define SHARES_MS 60000 /* each position of a share group costs a record in the metadata log */
#define STATUS_MS 5000

/* A request to the source. */
struct ask {
    struct client_call call;
    struct round *round;
    struct ask *next;
    int rc;
    struct census_request *of_census; /* or NULL */
};

/* A MirrorStatus for one broker. */
struct status {
    struct round *round;
    int32_t node;
    struct kp_mirror_status_request req;
    struct kp_mirror_status_response resp;
    int rc;
    struct mirror_query query; /* if it is this broker */
    struct arena arena;        /* of resp */
};

struct round {
    struct link *link;
    struct arena arena;
    struct plan plan;
    size_t step;
    int waiting;
    bool ended; /* the remaining steps are skipped */
    bool reached, changed;
    struct list syncs;
    struct ask *asks;
    const struct kp_metadata_response *source;
    struct census census;
    struct change topics, acls, stops, memos;
    struct auto_create groups_topic;
    struct slice groups_topic_name;
    struct status *reports, *commits;
    int statuses_n;
};

static void round_release(struct round *r);

static void *room(struct round *r, size_t n, size_t size)
{
    return arena_zalloc(&r->arena, n, size);
}

/* ---- requests to the source ---- */
static void ask_done(struct client_call *call, int rc)
{
    struct ask *a = CONTAINER_OF(call, struct ask, call);
    a->rc = rc;
    if (a->of_census) {
        a->of_census->rc = rc;
        a->of_census->why = strbuf_cstr(&call->why);
        a->of_census->version = call->version;
    }
    round_release(a->round);
}

static struct ask *ask_send(struct round *r, const struct census_request *q)
{
    ASSERT(!r->reports); /* 1: the source is read before the progress */
    struct ask *a = room(r, 1, sizeof *a);
    client_call_init(&a->call);
    a->call.to = q->node < 0 ? CLIENT_ANY : CLIENT_NODE;
    a->call.node = q->node;
    a->call.key = q->key;
    a->call.version_max = q->version_max;
    a->call.req = q->req;
    a->call.resp = q->resp;
    a->call.done = ask_done;
    a->round = r;
    a->next = r->asks;
    r->asks = a;
    r->waiting++;
    client_send(r->link->asks, &a->call);
    return a;
}

/* node: -1 for any. */
static void ask_new(struct round *r, int32_t node, int16_t key, const void *req)
{
    void *resp = room(r, 1, kp_api_find(key)->response->shape->size);
    ask_send(r,
             &(struct census_request){.node = node, .key = key, .version_max = -1, .req = req, .resp = resp});
}

#define ASKS_FOREACH(a, r, api)                                                                              \
    for (struct ask *a = (r)->asks; a; a = a->next)                                                          \
        if (a->call.key == (api))

/* Returns whether the request has succeeded, and otherwise notes the problem. */
static bool ask_succeeded(struct ask *a, int16_t error, const char *what)
{
    if (a->rc || error)
        plan_say(&a->round->plan.problems, "The source does not give %s: %s", what,
                 a->rc ? strbuf_cstr(&a->call.why) : kafka_error_text(error));
    return !a->rc && !error;
}

/* ---- changes of this cluster's metadata ---- */
static void change_done(struct change *c)
{
    round_release(c->arg);
}

static void change_send(struct round *r, struct change *c)
{
    if (!plan_findings(&r->plan, &c->findings) && !c->imports.topics_n) return;
    c->done = change_done;
    c->arg = r;
    r->waiting++;
    change_submit(r->link->b, c);
}

static void change_judge(struct round *r, const struct change *c)
{
    struct strbuf *problems = &r->plan.problems;
    if (c->rc) {
        plan_say(problems, "This cluster's controller refuses a change: %.*s", TEXT(c->why));
        return;
    }
    for (int32_t i = 0; i < min_i64(c->imported.topics_n, c->imports.topics_n); i++) {
        const struct kp_alter_imports_response_import_result *o = &c->imported.topics[i];
        r->changed |= !o->error_code && c->imports.topics[i].action != IMPORT_NOTE;
        if (o->error_code)
            plan_say(problems, "Topic %.*s cannot be copied: %.*s", TEXT(c->imports.topics[i].name),
                     TEXT(o->error_message.p ? o->error_message : KP_EMPTY));
    }
}

/* ---- requests to this cluster's brokers ---- */
struct status_call {
    struct node_call node;
    struct status *status;
};

static void status_answered(struct node_call *n, int rc)
{
    struct status *s = CONTAINER_OF(n, struct status_call, node)->status;
    s->rc = rc ? rc : err_of_kafka(s->resp.error_code);
    s->arena = n->call.arena;
    arena_init(&n->call.arena);
    node_call_free(n);
    round_release(s->round);
}

static void status_answered_here(struct mirror_query *q)
{
    struct status *s = CONTAINER_OF(q, struct status, query);
    s->resp = q->out;
    round_release(s->round);
}

static void status_send(struct round *r, struct status *s)
{
    struct broker *b = r->link->b;
    s->round = r;
    s->req.name = slice_cstr(r->link->name);
    r->waiting++;
    if (s->node == b->node->id) {
        s->query = (struct mirror_query){.in = &s->req, .arena = &s->arena, .done = status_answered_here};
        mirror_query(b, &s->query);
        return;
    }
    struct status_call *x = xcalloc(1, sizeof *x);
    x->status = s;
    x->node.call = (struct client_call){
        .key = KP_API_MIRROR_STATUS, .req = &s->req, .resp = &s->resp, .timeout_ms = STATUS_MS};
    x->node.done = status_answered;
    node_call(b, s->node, &x->node);
}

/* ---- the steps ---- */
static void ask_topics(struct round *r)
{
    struct kp_metadata_request *q = room(r, 1, sizeof *q);
    q->topics_n = -1;
    if (r->link->asks) ask_new(r, -1, KP_API_METADATA, q);
    else plan_say(&r->plan.problems, "The login cannot be used: %s", strbuf_cstr(&r->link->trouble));
    r->ended = !r->link->asks;
}

static void select_topics(struct round *r)
{
    struct plan *p = &r->plan;
    struct pattern *wanted = NULL;
    r->source = r->asks->call.resp;
    r->ended = true;
    if (!ask_succeeded(r->asks, r->asks->rc ? 0 : r->source->error_code, "its topics")) return;
    if (p->mirror.topics.p && pattern_new(p->mirror.topics, &wanted)) {
        plan_say(&p->problems, "This broker cannot use the regular expression of the topics.");
        return;
    }
    r->reached = plan_select(p, r->source, wanted);
    r->ended = !r->reached;
    if (wanted) pattern_free(wanted);
    const struct kp_metadata_response nodes = {
        .brokers = r->source->brokers, .brokers_n = r->source->brokers_n, .controller_id = -1};
    client_learn(r->link->asks, &nodes);
}

static enum state_access local_access(const struct round *r)
{
    const struct access *local = &r->link->b->access;
    return !local->on                   ? STATE_ACCESS_NO_AUTHORIZER
           : local->acls.allow_unlisted ? STATE_ACCESS_OPEN
                                        : STATE_ACCESS_CLOSED;
}

static void begin_census(struct round *r)
{
    static const struct kp_describe_mirrors_request origins = {.with_origins = true};
    struct plan *p = &r->plan;
    struct slice *topics = room(r, (size_t)p->topics_n, sizeof *topics), *groups = NULL;
    int32_t groups_n = 0;
    for (int i = 0; i < p->topics_n; i++) topics[i] = p->topics[i].name;
    MAP_FOREACH(it, struct image_configs, c, &p->im->configs)
    {
        if (c->type != STATE_RESOURCE_GROUP) continue;
        groups = plan_grow(p, groups, groups_n, sizeof *groups);
        groups[groups_n++] = arena_slice_dup(&r->arena, c->resource);
    }
    r->census = (struct census){.arena = &r->arena,
                                .parts = CENSUS_TOPIC_SETTINGS | CENSUS_GROUPS | CENSUS_POSITIONS |
                                         CENSUS_GROUP_SETTINGS | CENSUS_QUOTAS | CENSUS_USERS |
                                         (p->mirror.copy_acls ? CENSUS_ACLS : 0),
                                .cluster = r->source,
                                .topics = topics,
                                .topics_n = p->topics_n,
                                .more_groups = groups,
                                .more_groups_n = groups_n,
                                .require_stable = p->sync,
                                .checks_coordinators = p->sync};
    ask_new(r, -1, KP_API_DESCRIBE_MIRRORS, &origins);
    if (!p->mirror.copy_acls || local_access(r) == STATE_ACCESS_CLOSED || !r->source->brokers_n) return;
    int32_t node = r->source->brokers->node_id;
    ask_new(r, node, KP_API_DESCRIBE_CONFIGS, state_access_request(node, &r->arena));
}

/* This step repeats until the census has ended. */
static void ask_census(struct round *r)
{
    if (!census_step(&r->census)) return;
    r->step--;
    for (struct census_request *q = r->census.requests; q; q = q->next) ask_send(r, q)->of_census = q;
}

/* Returns whether a list is complete, and otherwise notes the problem. */
static bool is_given(struct round *r, struct census_result result, const char *what)
{
    if (result.rc) plan_say(&r->plan.problems, "The source does not give %s: %s", what, result.why);
    return !result.rc;
}

/* Like is_given, for something that a source may lack or withhold without preventing the promotion. */
static bool is_granted(struct round *r, struct census_result result, const char *what)
{
    if (result.status == CENSUS_UNSUPPORTED || result.status == CENSUS_DENIED)
        plan_say(&r->plan.details, "Not copied, because the source does not give them: %s. %s", what,
                 err_text(result.rc));
    return result.status == CENSUS_FAILED ? is_given(r, result, what) : !result.rc;
}

static void take_settings(struct round *r)
{
    const struct census *c = &r->census;
    for (int i = 0; i < r->plan.topics_n; i++) {
        struct plan_topic *t = &r->plan.topics[i];
        if (t->source && !(t->configs = c->topic_settings[i].configs))
            plan_say(&r->plan.problems, "Topic %.*s: the source does not give its settings: %s",
                     TEXT(t->name), c->topic_settings[i].result.why);
    }
    if (c->unused_groups_result.status != CENSUS_UNSUPPORTED)
        (void)is_granted(r, c->unused_groups_result, "the settings of groups that have never run");
    for (const struct census_settings *x = c->group_settings; x < c->group_settings + c->group_settings_n;
         x++)
        /* Kafka 3 reports the types of groups, but has no settings for them. */
        if (x->result.status != CENSUS_UNSUPPORTED &&
            is_granted(r, x->result, arena_printf(&r->arena, "the settings of group %.*s", TEXT(x->name))))
            plan_group_settings(&r->plan, x->configs, &r->acls.findings);
}

static void take_origins(struct round *r, struct ask *a)
{
    const struct kp_describe_mirrors_response *resp = a->call.resp;
    r->plan.origins_known = a->rc == ERR_UNSUPPORTED_VERSION || (!a->rc && !resp->error_code);
    for (int32_t i = 0; !a->rc && i < resp->origins_n; i++) {
        struct plan_topic *t = plan_find(&r->plan, resp->origins[i].name);
        if (t) t->origin = &resp->origins[i];
    }
    r->plan.revoked = resp->revoked;
    r->plan.revoked_n = a->rc ? 0 : resp->revoked_n;
    r->plan.copied = resp->copied;
    r->plan.copied_n = a->rc ? 0 : resp->copied_n;
    if (!r->plan.origins_known && r->plan.mirror.failback)
        (void)ask_succeeded(a, a->rc ? 0 : resp->error_code, "the origins of its topics");
}

static void take_users(struct round *r)
{
    const struct kp_describe_user_scram_credentials_response *resp = &r->census.users;
    const struct census_result result = r->census.users_result;
    struct strbuf key = {0};
    int missing_n = 0;
    for (int32_t i = 0; i < resp->results_n; i++) {
        const struct kp_describe_user_scram_credentials_response_result *u = &resp->results[i];
        bool missing = false;
        for (int32_t k = 0; k < u->credential_infos_n; k++) {
            strbuf_reset(&key);
            strbuf_add_char(&key, (char)u->credential_infos[k].mechanism);
            strbuf_add_slice(&key, u->user);
            missing |= !image_fact(r->plan.im, IMAGE_SCRAM, strbuf_slice(&key));
        }
        if (missing && ++missing_n <= USERS_NAMED_MAX)
            plan_say(&r->plan.notes, "Create the SCRAM user %.*s here: the source does not reveal passwords.",
                     TEXT(u->user));
    }
    if (missing_n > USERS_NAMED_MAX)
        plan_say(&r->plan.notes,
                 "Create %d more SCRAM users here; `moldau configs --describe --entity-type users` lists "
                 "those of the source.",
                 missing_n - USERS_NAMED_MAX);
    if (result.rc && result.status != CENSUS_UNSUPPORTED)
        plan_say(&r->plan.notes, "The source does not list its SCRAM users: %s", result.why);
    /* ListGroups needs the same right, but without it silently lists fewer groups. */
    if (result.status == CENSUS_DENIED)
        plan_say(&r->plan.notes,
                 "The login lacks Describe on the source cluster. Groups and topics that it may "
                 "not describe are not copied, and cannot be named.");
    strbuf_fini(&key);
}

/* No ACL can stand for a source's default of denying, so this cluster must have it too. */
static void take_default_access(struct round *r, const struct kp_describe_acls_response *acls)
{
    const enum state_access here = local_access(r);
    const char *reason = here == STATE_ACCESS_OPEN ? "allow.everyone.if.no.acl.found=true" : "no authorizer";
    enum state_access there = STATE_ACCESS_UNKNOWN;
    if (here == STATE_ACCESS_CLOSED) return;
    ASKS_FOREACH(a, r, KP_API_DESCRIBE_CONFIGS)
    {
        if (a->of_census) continue;
        if (ask_succeeded(a, 0, "its brokers' settings")) there = state_access_of(a->call.resp);
        else r->plan.acls_uncopied = true;
    }

    if (state_access_exposes(there, here, true)) {
        r->plan.acls_uncopied = true;
        plan_say(&r->plan.problems,
                 "The source denies what no ACL allows, but this cluster has %s, so no new topic is "
                 "copied. Change that, or give --no-acls.",
                 reason);
        return;
    }
    if (state_access_exposes(there, here, false)) plan_unlisted(&r->plan, acls, &r->link->b->access.acls);
    plan_say(&r->plan.notes,
             "Anyone may use the topics and groups without ACLs, because this cluster has %s.", reason);
}

static void take_acls(struct round *r)
{
    const struct kp_describe_acls_response *resp = &r->census.acls;
    const struct census_result result = r->census.acls_result;
    const struct access *local = &r->link->b->access;
    bool disabled = result.status == CENSUS_ABSENT;
    if (result.status == CENSUS_UNASKED || result.rc == ERR_UNSUPPORTED_VERSION) {
        plan_say(&r->plan.notes, "ACLs are not copied, because %s.",
                 result.rc ? "the source has no API for them" : "of --no-acls");
        return;
    }
    if (!disabled && !is_given(r, result, "its ACLs, which --no-acls leaves out")) {
        r->plan.acls_uncopied = true;
        return;
    }
    plan_acls(&r->plan, resp, &local->acls, local->on && !disabled ? &r->acls.findings : NULL);
    bool unenforced = !local->on && resp->resources_n;
    r->plan.acls_uncopied |= unenforced;
    if (unenforced)
        plan_say(&r->plan.problems,
                 "The source has ACLs, but this cluster has no authorizer, so no new topic is copied. Switch "
                 "authorization on here, or give --no-acls.");
    else if (!disabled) take_default_access(r, resp);
}

static bool is_backup(const struct census_group *g)
{
    return slice_eq_cstr(slice_of(g->name.p, min_size(g->name.n, strlen(BACKUP_GROUP_PREFIX))),
                         BACKUP_GROUP_PREFIX);
}

/* Returns whether the source has a group to copy. */
static bool take_listing(struct round *r)
{
    const struct census *c = &r->census;
    bool any = false;
    if (c->groups_result.status == CENSUS_FAILED)
        plan_say(&r->plan.problems, "The source does not give all of its groups: %s.", c->groups_result.why);
    if (c->coordinators_hidden)
        plan_say(&r->plan.notes, "The login does not see " GROUPS_TOPIC
                                 ". If a broker of the source is down, groups may be missing here.");
    if (r->plan.sync && (c->coordinators_hidden || c->groups_result.status == CENSUS_DOUBTFUL))
        plan_say(&r->plan.problems,
                 "The source's list of groups may be incomplete. Give the login Describe on " GROUPS_TOPIC
                 " there, and start all of its brokers; or use --failover.");
    if (c->coordinator_is_down ||
        c->groups_result.status == CENSUS_DOUBTFUL) /* unlike the problem, this outlasts the source */
        plan_say(&r->plan.notes, "Groups may be missing here or have old offsets. At the source, %s.",
                 c->groups_result.why);
    for (const struct census_group *g = c->groups; g < c->groups + c->groups_n; g++) {
        any |= !is_backup(g);
        if (g->share)
            plan_say(&r->plan.notes,
                     "Share group %.*s " MIRROR_SHARE_NOTE " A failover sets the last one known.",
                     TEXT(g->name));
    }
    return any;
}

static void groups_topic_created(struct auto_create *c, struct shard *home)
{
    (void)home;
    round_release(CONTAINER_OF(c, struct round, groups_topic));
}

static void change_topics(struct round *r)
{
    take_settings(r);
    if (is_granted(r, r->census.quotas_result, "its quotas")) plan_quotas(&r->plan, &r->census.quotas);
    ASKS_FOREACH(a, r, KP_API_DESCRIBE_MIRRORS) take_origins(r, a);
    take_users(r);
    take_acls(r);
    bool has_groups = take_listing(r);
    plan_changes(&r->plan, &r->topics.imports);
    change_send(r, &r->acls); /* before the topics, which they may protect */
    change_send(r, &r->topics);
    r->groups_topic_name = slice_cstr(GROUPS_TOPIC);
    if (!has_groups || image_topic(r->plan.im, r->groups_topic_name)) return;
    r->groups_topic =
        (struct auto_create){.names = &r->groups_topic_name, .names_n = 1, .done = groups_topic_created};
    r->waiting++;
    auto_create_topics(r->link->b, &r->groups_topic);
}

static void ask_ends_at(struct round *r, int32_t node, int64_t which)
{
    const struct plan *p = &r->plan;
    struct kp_list_offsets_request *q = room(r, 1, sizeof *q);
    *q = (struct kp_list_offsets_request){
        .replica_id = -1, .timeout_ms = STATUS_MS, .topics = room(r, (size_t)p->owned_n, sizeof *q->topics)};
    for (int i = 0; i < p->owned_n; i++) {
        const struct kp_metadata_response_topic *m = p->by_id[i]->follows ? p->by_id[i]->source : NULL;
        struct kp_list_offsets_request_topic *t = &q->topics[q->topics_n];
        for (int32_t k = 0; m && k < m->partitions_n; k++) {
            if (m->partitions[k].leader_id != node) continue;
            if (!t->partitions) t->partitions = room(r, (size_t)m->partitions_n, sizeof *t->partitions);
            t->name = m->name;
            t->partitions[t->partitions_n++] = (struct kp_list_offsets_request_partition){
                m->partitions[k].partition_index, m->partitions[k].leader_epoch, which};
        }
        q->topics_n += t->partitions_n > 0;
    }
    if (q->topics_n) ask_new(r, node, KP_API_LIST_OFFSETS, q);
}

static void ask_ends(struct round *r)
{
    r->changed |= r->plan.defers && !r->acls.rc;
    change_judge(r, &r->acls);
    change_judge(r, &r->topics);
    plan_match(&r->plan);
    for (int32_t i = 0; r->plan.sync && i < r->source->brokers_n; i++) {
        if (r->source->brokers[i].node_id < 0) continue;
        ask_ends_at(r, r->source->brokers[i].node_id, READER_EARLIEST);
        ask_ends_at(r, r->source->brokers[i].node_id, READER_LATEST);
    }
}

static void take_ends(struct round *r, struct ask *a)
{
    const struct kp_list_offsets_response *resp = a->call.resp;
    const struct kp_list_offsets_request *q = a->call.req;
    bool starts = q->topics->partitions->timestamp == READER_EARLIEST;
    if (!ask_succeeded(a, 0, starts ? "its start offsets" : "its end offsets")) return;
    for (int32_t i = 0; i < resp->topics_n; i++) {
        struct plan_topic *t = plan_find(&r->plan, resp->topics[i].name);
        for (int32_t k = 0; t && k < resp->topics[i].partitions_n; k++) {
            const struct kp_list_offsets_response_partition *x = &resp->topics[i].partitions[k];
            if (x->error_code || x->partition_index < 0 || x->partition_index >= t->partitions_n) continue;
            if (starts) t->partitions[x->partition_index].source_start = x->offset;
            else t->partitions[x->partition_index].source_end = x->offset;
        }
    }
}

static void ask_progress(struct round *r)
{
    const struct image *im = r->plan.im;
    ASSERT(!r->census.requests); /* 1: it has ended */
    ASKS_FOREACH(a, r, KP_API_LIST_OFFSETS) take_ends(r, a);
    r->reports = room(r, (size_t)im->brokers_n, sizeof *r->reports);
    r->commits = room(r, (size_t)im->brokers_n, sizeof *r->commits);
    for (int i = 0; i < im->brokers_n; i++) {
        if (im->brokers[i].fenced) continue;
        struct status *s = &r->reports[r->statuses_n];
        s->node = r->commits[r->statuses_n++].node = im->brokers[i].id;
        s->req = (struct kp_mirror_status_request){
            .with_partitions = true, .with_positions = true, .flush = r->plan.sync, .lagging = -1};
        status_send(r, s);
    }
}

static void add_commit(struct round *r, struct kp_mirror_status_request_group g)
{
    if (!g.offsets_n) return;
    int32_t node = coord_node(r->link->b, GROUPS_TOPIC, g.group_id);
    struct status *s = r->commits;
    while (s < r->commits + r->statuses_n && s->node != node) s++;
    if (s == r->commits + r->statuses_n) {
        plan_say(&r->plan.problems, "Group %.*s has no coordinator here.", TEXT(g.group_id));
        return;
    }
    s->req.conditional = true;
    s->req.groups = plan_grow(&r->plan, s->req.groups, s->req.groups_n, sizeof g);
    s->req.groups[s->req.groups_n++] = g;
}

static const char *offsets_name(struct round *r, const struct census_group *g)
{
    return arena_printf(&r->arena, "the offsets of group %.*s", TEXT(g->name));
}

static void add_group(struct round *r, const struct census_group *source)
{
    struct kp_mirror_status_request_group g = {.group_id = source->name};
    if (source->share || is_backup(source) || source->result.status == CENSUS_ABSENT) return;
    if (source->result.rc) (void)is_given(r, source->result, offsets_name(r, source));
    if (!plan_offsets(&r->plan, source, &g)) return;
    if (r->plan.sync && slice_eq_cstr(source->state, "Stable"))
        plan_say(&r->plan.notes, "Group %.*s still has members at the source.", TEXT(g.group_id));
    add_commit(r, g);
}

static void take_positions(struct round *r, const struct status *s)
{
    if (s->resp.groups_loading && r->plan.sync)
        plan_say(&r->plan.problems, "Broker %d is still loading its groups.", s->node);
    for (int32_t i = 0; i < s->resp.positions_n; i++)
        if (coord_node(r->link->b, GROUPS_TOPIC, s->resp.positions[i].group_id) == s->node)
            plan_position_add(&r->plan, &s->resp.positions[i]);
}

static void commit_groups(struct round *r)
{
    struct kp_mirror_status_request_group g;
    int32_t lagging = 0;
    ASSERT(r->reports); /* 1 */
    for (int i = 0; i < r->statuses_n; i++) {
        const struct status *s = &r->reports[i];
        if (s->rc)
            plan_say(&r->plan.problems, "Broker %d does not report its progress: %s", s->node,
                     err_text(s->rc));
        else plan_progress(&r->plan, &s->resp);
        if (!s->rc) take_positions(r, s);
        for (int32_t k = 0; !s->rc && k < s->resp.partitions_n; k++) {
            const struct kp_mirror_status_response_progress *x = &s->resp.partitions[k];
            lagging += !x->problem.p && x->end_offset != x->source_end_offset;
        }
    }
    plan_positions_sort(&r->plan);
    for (int32_t i = 0; i < r->census.groups_n; i++) add_group(r, &r->census.groups[i]);
    for (int32_t it = 0; plan_leftovers(&r->plan, &it, &g);) add_commit(r, g);
    for (int i = 0; i < r->statuses_n; i++) {
        r->commits[i].req.lagging = r->changed ? -1 : lagging;
        if (!r->reports[i].rc) status_send(r, &r->commits[i]);
    }
    plan_stops(&r->plan, &r->stops.imports);
    change_send(r, &r->stops);
}

static void take_commit(struct round *r, const struct status *s, int32_t i)
{
    struct slice group = s->req.groups[i].group_id;
    int error =
        s->rc || i >= s->resp.group_errors_n ? KERR_COORDINATOR_NOT_AVAILABLE : s->resp.group_errors[i];
    bool has_members = error == KERR_UNKNOWN_MEMBER_ID || error == KERR_REBALANCE_IN_PROGRESS ||
                       error == KERR_STALE_MEMBER_EPOCH;
    if (has_members && plan_group_would_skip(&r->plan, &s->req.groups[i]))
        plan_say(&r->plan.problems,
                 "Group %.*s would skip records, and cannot go back until its members here have stopped or "
                 "timed out.",
                 TEXT(group));
    else if (has_members)
        plan_say(&r->plan.notes, "Group %.*s has members here, so its offsets are not copied.", TEXT(group));
    else if (error)
        plan_say(&r->plan.problems, "The offsets of group %.*s cannot be committed here: %s", TEXT(group),
                 kafka_error_text(error));
}

static void take_shares(struct round *r)
{
    struct plan *p = &r->plan;
    const struct census *c = &r->census;
    int64_t now_ms = os_mono_ms(r->link->b->shard->os);
    for (const struct census_group *g = c->groups; g < c->groups + c->groups_n; g++)
        if (g->share) (void)is_granted(r, g->result, offsets_name(r, g));
    bool moves = p->sync || now_ms >= r->link->shares_due_ms;
    if (moves) r->link->shares_due_ms = now_ms + SHARES_MS;
    /* A source that is losing its brokers lists fewer groups, and a failover will need them. */
    plan_shares(p, c->groups, c->groups_n, p->sync && !p->problems.n, moves, &r->memos.findings);
}

static void take_commits(struct round *r)
{
    bool answered = true;
    for (int i = 0; i < r->statuses_n; i++)
        for (int32_t k = 0; k < r->commits[i].req.groups_n; k++) take_commit(r, &r->commits[i], k);
    change_judge(r, &r->stops);
    take_shares(r);
    plan_notes(&r->plan);
    for (const struct ask *a = r->asks; a; a = a->next)
        answered &= !a->rc || a->rc == ERR_UNSUPPORTED_VERSION;
    if (answered)
        plan_memo(&r->plan, slice_cstr(MIRROR_MEMO_NOTES), slice_cstr(r->plan.notes.s), &r->memos.findings);
    change_send(r, &r->memos);
}

static void take_memos(struct round *r)
{
    change_judge(r, &r->memos);
}

static void (*const steps[])(struct round *r) = {ask_topics,    select_topics, begin_census, ask_census,
                                                 change_topics, ask_ends,      ask_progress, commit_groups,
                                                 take_commits,  take_memos};

/* ---- a round ---- */
static void text_swap(struct strbuf *a, struct strbuf *b)
{
    const struct strbuf kept = *a;
    *a = *b;
    *b = kept;
}

static void summarize(struct round *r)
{
    struct summary *s = &r->link->summary;
    struct plan *p = &r->plan;
    /* A problem that lasts for two rounds is logged once. */
    bool lasts = p->problems.n && slice_eq(strbuf_slice(&s->problems), strbuf_slice(&p->problems));
    if (lasts && !s->told)
        logline(LOG_WARN, "mirror", "%s: %.*s", r->link->name, (int)strcspn(p->problems.s, "\n"),
                p->problems.s);
    s->told = lasts;
    s->ended_ms = max_i64(os_mono_ms(r->link->b->shard->os), 1);
    s->reached = r->reached;
    if (r->reached) s->incomplete = plan_lacks_copies(p);
    strbuf_reset(&s->behind);
    if (r->plan.sync) s->source_ends = plan_verdict(p, &s->behind);
    text_swap(&s->problems, &p->problems);
    text_swap(&s->notes, &p->notes);
}

static bool may_run(struct link *l, struct mirror *m)
{
    struct broker *b = l->b;
    return !l->dead && mirror_find(&b->image, slice_cstr(l->name), m) && mirror_copies(&b->image, m) &&
           m->version == l->version && mirrors_coordinator(&b->image) == b->node->id;
}

static void round_end(struct round *r)
{
    struct link *l = r->link;
    struct mirror m;
    bool whole = may_run(l, &m), changed = r->changed;
    LIST_FOREACH(it, &r->syncs)
    {
        ASSERT(LIST_ENTRY(it, struct mirror_description, link)->rounds_before < l->rounds_n); /* 2 */
    }
    if (whole) summarize(r);
    descriptions_answer(l->b, &r->syncs, whole ? l : NULL);
    round_free(l);
    if (l->dead) mirrors_changed(l->b);
    else if (!list_empty(&l->syncs)) timer_set_ms(l->b->shard, &l->round_timer, 0);
    else if (whole) timer_set_ms(l->b->shard, &l->round_timer, changed ? AGAIN_MS : m.refresh_ms);
}

/* Enforces invariant 3 after a step. may_run finds the mirror again for the next one. */
static void round_leave_image(struct round *r)
{
    r->plan.mirror = (struct mirror){0};
#ifdef MOLDAU_VERIFY
    for (int i = 0; i < r->plan.topics_n; i++) {
        const struct image_topic *t = image_topic(r->plan.im, r->plan.topics[i].name);
        ASSERT(!t || (const void *)t->name != r->plan.topics[i].name.p);
    }
#endif
}

static void round_release(struct round *r)
{
    ASSERT(r->waiting > 0);
    while (--r->waiting == 0) {
        if (r->ended || r->step == NELEMS(steps) || !may_run(r->link, &r->plan.mirror)) {
            round_end(r);
            return;
        }
        r->waiting = 1;
        r->plan.wall_ms = os_wall_ms(r->link->b->shard->os);
        steps[r->step++](r);
        round_leave_image(r);
    }
}

void round_start(struct link *l)
{
    struct broker *b = l->b;
    struct mirror m;
    if (b->shard->id != 0 || l->round || l->loading) return;
    timer_cancel(b->shard, &l->round_timer);
    if (!may_run(l, &m)) {
        l->summary.ended_ms = 0;
        strbuf_reset(&l->summary.problems);
        descriptions_answer(b, &l->syncs, NULL);
        return;
    }
    struct round *r = l->round = xcalloc(1, sizeof *r);
    *r = (struct round){.link = l, .waiting = 1};
    l->rounds_n++;
    arena_init(&r->arena);
    r->plan = (struct plan){.im = &b->image,
                            .conf = &b->conf,
                            .arena = &r->arena,
                            .cluster_id = slice_cstr(b->node->cluster_id),
                            .sync = !list_empty(&l->syncs)};
    list_init(&r->syncs);
    list_splice(&r->syncs, &l->syncs); /* 2 */
    round_release(r);
}

void round_cancel(struct link *l)
{
    struct round *r = l->round;
    if (!r) return;
    r->waiting++;
    for (struct ask *a = r->asks; a; a = a->next) {
        r->waiting -= a->call.client != NULL;
        client_cancel(&a->call);
    }
    if (l->b->mirrors->stopped) list_init(&r->syncs);
    round_release(r);
}

void round_free(struct link *l)
{
    struct round *r = l->round;
    if (!r) return;
    for (struct ask *a = r->asks; a; a = a->next) client_call_fini(&a->call);
    for (int i = 0; i < r->statuses_n; i++) {
        mirror_query_fini(&r->commits[i].query);
        arena_fini(&r->reports[i].arena);
        arena_fini(&r->commits[i].arena);
    }
    change_fini(&r->topics);
    change_fini(&r->acls);
    change_fini(&r->stops);
    change_fini(&r->memos);
    strbuf_fini(&r->plan.details);
    strbuf_fini(&r->plan.problems);
    strbuf_fini(&r->plan.notes);
    arena_fini(&r->arena);
    free(r);
    l->round = NULL;
}
