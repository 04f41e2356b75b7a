/* Seeded properties of streams groups, and groups that change their kind before their log is compacted. */
#include "grp/streams_int.h"
#include "conf/conf.h"
#include "grp/grp_test_rig.h"

TEST_MAIN

#define CLIENTS 7
#define PARTITIONS_MAX 16
#define SESSION_MS 10000

/* Sets of tasks are masks. Subtopology 0 is stateless, and 1 has a changelog. */
#define TASK(sub, partition) (1u << ((sub)*PARTITIONS_MAX + (partition)))

struct client {
    char id[16], instance[4], process[4];
    int32_t epoch;
    uint32_t owned[2]; /* by role */
};
struct world {
    struct rig r;
    struct grp_world says;
    struct conf conf;
    int32_t partitions, standbys, delay_ms; /* partitions: of every topic; 0: they are missing */
    struct client c[CLIENTS];
    int ids;
    struct slice source;
    struct kp_streams_group_heartbeat_request_topic_info changelog;
    struct kp_streams_group_heartbeat_request_subtopology subs[2];
    struct kp_streams_group_heartbeat_request_topology topology;
};

static int below(struct world *w, int n)
{
    return (int)prng_below(&w->r.prng, (uint64_t)n);
}
static bool by_name(void *arg, struct slice name, struct grp_topic *out)
{
    *out = (struct grp_topic){{{1}}, name, ((struct world *)arg)->partitions};
    return out->partitions > 0;
}
static bool by_id(void *arg, struct uuid id, struct grp_topic *out)
{
    (void)id;
    return by_name(arg, slice_cstr("t"), out);
}
static int64_t hash(void *arg, struct slice name)
{
    (void)name;
    return ((struct world *)arg)->partitions;
}
static void settings(void *arg, struct slice group, struct grp_settings *out)
{
    (void)arg, (void)group;
    *out = (struct grp_settings){SESSION_MS, 1000, 0};
}
static void group_conf(void *arg, struct slice group, struct conf_group *out)
{
    const struct world *w = arg;
    (void)group;
    *out = (struct conf_group){.streams_session_timeout_ms = SESSION_MS,
                               .streams_num_standby_replicas = w->standbys,
                               .streams_initial_rebalance_delay_ms = w->delay_ms,
                               .streams_assignment_interval_ms = w->delay_ms};
}

static void world_init(struct world *w, uint64_t seed)
{
    *w = (struct world){
        .source = slice_cstr("t"), .changelog.name = slice_cstr("log"), .topology = {0, w->subs, 2}};
    w->says = (struct grp_world){.arg = w,
                                 .by_name = by_name,
                                 .by_id = by_id,
                                 .hash = hash,
                                 .settings = settings,
                                 .group_conf = group_conf,
                                 .conf = &w->conf};
    conf_init(&w->conf);
    rig_init(&w->r);
    prng_init(&w->r.prng, test_seed(seed));
    w->r.world = &w->says;
    w->partitions = 1 + below(w, PARTITIONS_MAX);
    w->standbys = below(w, 3);
    for (int i = 0; i < 2; i++)
        w->subs[i] = (struct kp_streams_group_heartbeat_request_subtopology){
            .subtopology_id = slice_cstr(i ? "1" : "0"),
            .source_topics = &w->source,
            .source_topics_n = 1,
            .state_changelog_topics = &w->changelog,
            .state_changelog_topics_n = i};
    for (int i = 0; i < CLIENTS; i++) {
        snprintf(w->c[i].id, sizeof w->c[i].id, "m%d", w->ids++);
        w->c[i].process[0] = (char)('a' + below(w, 4));
        if (below(w, 3) == 0) w->c[i].instance[0] = (char)('a' + i);
    }
}
static void world_fini(struct world *w)
{
    rig_fini(&w->r);
    conf_fini(&w->conf);
}

/* error: the outcome of its write. */
static const void *ask(struct rig *r, const struct grp_api *api, const void *in, int error)
{
    struct req *q = xcalloc(1, sizeof *q);
    struct grp_event ev = {.type = GRP_REQUEST, .waiter = &q->w};
    arena_init(&q->arena);
    q->w = (struct grp_waiter){.arena = &q->arena, .version = 1, .api = api, .in = in};
    q->next = r->reqs;
    r->reqs = q;
    r->hold = true;
    rig_step(r, &ev);
    ASSERT(!r->held_n || !q->answers);
    while (r->held_n) rig_commit_one(r, error);
    r->hold = false;
    return q->response;
}

static uint32_t mask_of(const struct kp_streams_group_heartbeat_response_task_ids *v, int32_t n)
{
    uint32_t mask = 0;
    for (int32_t i = 0; i < n; i++)
        for (int32_t p = 0; p < v[i].partitions_n; p++)
            mask |= TASK(v[i].subtopology_id.p[0] - '0', v[i].partitions[p]);
    return mask;
}

enum fate { HEARD, LOST, FAILED };
static void beat(struct world *w, struct client *c, enum fate fate)
{
    struct kp_streams_group_heartbeat_request q;
    struct kp_streams_group_heartbeat_request_task_ids ids[4];
    int32_t numbers[4][PARTITIONS_MAX];
    for (int i = 0; i < 4; i++) {
        ids[i] = (struct kp_streams_group_heartbeat_request_task_ids){w->subs[i % 2].subtopology_id,
                                                                      numbers[i], 0};
        for (int p = 0; p < PARTITIONS_MAX; p++)
            if (c->owned[i / 2] & TASK(i % 2, p)) numbers[i][ids[i].partitions_n++] = p;
    }
    kp_streams_group_heartbeat_request_init(&q);
    q.group_id = slice_cstr("g");
    q.member_id = slice_cstr(c->id);
    q.instance_id = slice_cstr(c->instance[0] ? c->instance : NULL);
    q.process_id = slice_cstr(c->process);
    q.member_epoch = c->epoch;
    q.rebalance_timeout_ms = 5000;
    q.topology = c->epoch ? NULL : &w->topology;
    q.active_tasks = ids;
    q.standby_tasks = ids + 2;
    q.active_tasks_n = q.standby_tasks_n = c->epoch ? 2 : 0;
    q.warmup_tasks_n = 0;
    const struct streams_reply *r =
        ask(&w->r, &streams_heartbeat_api, &q, fate == FAILED ? ERR_KAFKA_STORAGE_ERROR : 0);
    ASSERT(r->out.error_code != KERR_INVALID_REQUEST);
    if (fate != HEARD) return;
    c->epoch = r->out.member_epoch; /* 0 after an error */
    if (c->epoch && r->out.active_tasks_n < 0) return;
    c->owned[STREAMS_ACTIVE] = mask_of(r->out.active_tasks, r->out.active_tasks_n);
    c->owned[STREAMS_STANDBY] = mask_of(r->out.standby_tasks, r->out.standby_tasks_n);
}

static void restart(struct world *w, struct client *c, int32_t farewell)
{
    c->epoch = farewell;
    if (farewell) beat(w, c, LOST);
    c->epoch = 0;
    c->owned[0] = c->owned[1] = 0;
    snprintf(c->id, sizeof c->id, "m%d", w->ids++);
}

static bool clash(const struct client *a, const struct client *b)
{
    return a->owned[0] & b->owned[0] ||
           (a->process[0] == b->process[0] && (a->owned[0] | a->owned[1]) & (b->owned[0] | b->owned[1]));
}

/* The invariants of streams_assign.c for the first n clients. */
static void check_complete(const struct world *w, int n)
{
    unsigned processes = 0;
    for (int i = 0; i < n; i++) {
        processes |= 1u << (w->c[i].process[0] - 'a');
        CHECK(!(w->c[i].owned[0] & w->c[i].owned[1]));
        for (int k = 0; k < i; k++) {
            CHECK(!clash(&w->c[i], &w->c[k]));
            CHECK(abs(__builtin_popcount(w->c[i].owned[0]) - __builtin_popcount(w->c[k].owned[0])) <= 1);
        }
    }
    for (int task = 0; task < 2 * PARTITIONS_MAX; task++) {
        unsigned copies[2] = {0}, exists = task % PARTITIONS_MAX < w->partitions;
        for (int i = 0; i < 2 * n; i++) copies[i % 2] += w->c[i / 2].owned[i % 2] >> task & 1;
        CHECK_INT(copies[0], exists);
        CHECK_INT(copies[1], exists && task >= PARTITIONS_MAX
                                 ? min_i64(w->standbys, __builtin_popcount(processes) - 1)
                                 : 0);
    }
}

static void settle(struct world *w, int n)
{
    for (int i = 0; i < 5 * n; i++) beat(w, &w->c[i % n], HEARD);
}

/* Keeps the last record of each key. */
static void compact(struct rig *r, bool with_tombstones)
{
    size_t kept = 0;
    for (size_t i = 0; i < r->log_n; i++) {
        bool stays = with_tombstones || r->log[i].value.p;
        for (size_t k = i + 1; stays && k < r->log_n; k++) stays = !slice_eq(r->log[i].key, r->log[k].key);
        if (stays) r->log[kept++] = r->log[i];
        else {
            grp_disown(&r->log[i].key);
            grp_disown(&r->log[i].value);
        }
    }
    r->log_n = kept;
}

static void reload(struct rig *r)
{
    rig_event(r, GRP_UNLOAD);
    for (size_t i = 0; i < r->log_n; i++) {
        struct grp_event ev = {.type = GRP_LOAD_RECORD, .record = {r->log[i].key, r->log[i].value, -1}};
        rig_step(r, &ev);
    }
    rig_event(r, GRP_LOADED);
}

static int member_cmp(const void *a, const void *b)
{
    return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}
static void describe(struct rig *r, struct strbuf *out)
{
    const struct slice id = slice_cstr("g");
    struct kp_streams_group_describe_response_described_group g;
    memcpy(&g, ask(r, &streams_describe_api, &id, 0), sizeof g);
    if (g.members_n) qsort(g.members, (size_t)g.members_n, sizeof *g.members, member_cmp);
    g.topology = NULL; /* its partition counts follow the topics, not the log */
    kp_streams_group_describe_response_print(
        out, 1, &(struct kp_streams_group_describe_response){.groups = &g, .groups_n = 1});
}

static void check_reload(struct world *w)
{
    struct strbuf before = {0}, after = {0};
    describe(&w->r, &before);
    if (below(w, 2)) compact(&w->r, below(w, 2));
    reload(&w->r);
    describe(&w->r, &after);
    CHECK_STR(strbuf_cstr(&after), strbuf_cstr(&before));
    strbuf_fini(&before);
    strbuf_fini(&after);
}

static void random_step(struct world *w)
{
    struct client *c = &w->c[below(w, CLIENTS)];
    const struct streams_group *k = streams_of(grp_find(&w->r.shard, slice_cstr("g")));
    int dice = below(w, 100);
    if (dice < 6) restart(w, c, -below(w, c->instance[0] ? 3 : 2));
    else if (dice < 14) rig_pass(&w->r, below(w, 4000));
    else if (dice < 16) {
        w->partitions = below(w, PARTITIONS_MAX + 1);
        w->standbys = below(w, 3);
        w->says.version++;
    } else if (dice < 18 && k && !k->rewrite) check_reload(w);
    else beat(w, c, dice < 24 ? LOST : dice < 28 ? FAILED : HEARD);
    const struct grp_group *g = grp_find(&w->r.shard, slice_cstr("g"));
    for (int i = 0; i < CLIENTS; i++)
        if (c != &w->c[i] && streams_member_find(g, slice_cstr(c->id)) &&
            streams_member_find(g, slice_cstr(w->c[i].id)))
            CHECK(!clash(c, &w->c[i]));
}

TEST(random_members_never_share_a_task_and_the_log_restores_them)
{
    for (uint64_t seed = 0; seed < 150 && !test_failures; seed++) {
        struct world w;
        world_init(&w, seed);
        w.delay_ms = below(&w, 2) * 1000;
        for (int i = 0; i < 300; i++) random_step(&w);
        w.partitions += !w.partitions;
        w.says.version++;
        for (int i = 0; i < 6; i++) {
            rig_pass(&w.r, SESSION_MS / 3);
            settle(&w, CLIENTS);
        }
        check_complete(&w, CLIENTS);
        if (test_failures) printf("  seed %d\n", (int)seed);
        world_fini(&w);
    }
}

TEST(only_the_tasks_of_members_that_come_or_go_move)
{
    for (uint64_t seed = 0; seed < 100; seed++) {
        struct world w;
        struct client before[CLIENTS];
        world_init(&w, seed);
        for (int step = 1; step < 2 * CLIENTS; step++) {
            int n = CLIENTS - abs(step - CLIENTS);
            memcpy(before, w.c, sizeof before);
            if (step > CLIENTS) restart(&w, &w.c[n], -1);
            settle(&w, n);
            check_complete(&w, n);
            for (int i = 0; i < n - (step <= CLIENTS); i++)
                CHECK_INT(before[i].owned[0] & w.c[i].owned[0],
                          step > CLIENTS ? before[i].owned[0] : w.c[i].owned[0]);
        }
        world_fini(&w);
    }
}

TEST(expiring_the_sessions_removes_every_member)
{
    struct world w;
    world_init(&w, 1);
    settle(&w, 3);
    CHECK_INT(grp_expire_sessions(&w.r.shard, slice_cstr("g"), w.r.now_ms), 3);
    rig_event(&w.r, GRP_TICK);
    CHECK_INT(grp_expire_sessions(&w.r.shard, slice_cstr("g"), w.r.now_ms), 0);
    world_fini(&w);
}

TEST(tasks_go_to_their_standbys_and_then_to_the_newest_state)
{
    struct world w;
    struct strbuf why = {0};
    world_init(&w, 1);
    w.partitions = 1;
    struct streams_topology *t = streams_topology_from(&w.topology, &why);
    streams_topology_plan(t, &w.says);
    struct streams_task v[] = {
        {.sub = 1, .offset = 5}, {.sub = 1, .offset = 9}, {.sub = 1, .role = STREAMS_STANDBY}};
    const struct streams_tasks none = {0}, older = {v, 1, 1}, newer = {v + 1, 1, 1}, standby = {v + 2, 1, 1};
    struct streams_seat seats[] = {{slice_cstr("a"), &none, &none, {0}},
                                   {slice_cstr("b"), &none, &older, {0}},
                                   {slice_cstr("c"), &none, &newer, {0}},
                                   {slice_cstr("d"), &standby, &none, {0}}};
    streams_assign(t, 1, seats, NELEMS(seats));
    CHECK(streams_tasks_find(&seats[3].after, STREAMS_ACTIVE, v));
    CHECK(streams_tasks_find(&seats[2].after, STREAMS_STANDBY, v));
    for (size_t i = 0; i < NELEMS(seats); i++) streams_tasks_clear(&seats[i].after);
    streams_topology_free(t);
    world_fini(&w);
}

/* ---- changes of kind ---- */

static int consumer_beat(struct world *w, int32_t epoch)
{
    const struct kp_consumer_group_heartbeat_request q = {.group_id = slice_cstr("g"),
                                                          .member_id = slice_cstr("c"),
                                                          .member_epoch = epoch,
                                                          .rebalance_timeout_ms = 5000,
                                                          .subscribed_topic_names = &w->source,
                                                          .subscribed_topic_names_n = 1};
    struct grp_event ev = {.type = GRP_CONSUMER_HEARTBEAT, .consumer = &q};
    return ((const struct kp_consumer_group_heartbeat_response *)rig_req(&w->r, &ev, 1)->response)
        ->error_code;
}

static struct req *classic_join(struct world *w)
{
    static const char subscription[] = "\0\0\0\0\0\1\0\1t\xff\xff\xff\xff";
    return rig_join_bytes(&w->r, "g", KP_EMPTY, slice_of(subscription, sizeof subscription - 1));
}

static void check_survives(struct world *w, const char *type, bool empty)
{
    if (below(w, 2)) compact(&w->r, below(w, 2));
    reload(&w->r);
    CHECK_INT(rig_offset(&w->r, "g", "t", 0, false), 7);
    CHECK(slice_eq_cstr(rig_list(&w->r)->groups[0].group_type, type));
    CHECK_INT(grp_is_empty(grp_find(&w->r.shard, slice_cstr("g"))), empty);
}

static void change_and_back(struct world *w)
{
    struct req *join = classic_join(w);
    rig_pass(&w->r, 1000);
    const struct kp_join_group_response *joined = joined_of(join);
    CHECK(joined);
    rig_sync(&w->r, "g", joined->generation_id, joined->member_id, NULL, NULL, 0);
    check_survives(w, "classic", false);
    if (below(w, 2)) { /* online */
        CHECK_INT(consumer_beat(w, 0), 0);
        check_survives(w, "consumer", false);
        CHECK_INT(consumer_beat(w, -1), 0);
        check_survives(w, "classic", false);
    }
    CHECK_INT(left_of(rig_leave(&w->r, "g", joined->member_id, NULL, 3)), 0);
    bool streams = below(w, 2);
    if (streams) settle(w, 1);
    else CHECK_INT(consumer_beat(w, 0), 0);
    check_survives(w, streams ? "streams" : "consumer", false);
    if (streams) restart(w, w->c, -1);
    else CHECK_INT(consumer_beat(w, -1), 0);
    check_survives(w, streams ? "streams" : "consumer", true);
    if (below(w, 2)) return;
    classic_join(w); /* the broker stops before the classic group has a record */
    check_survives(w, "classic", true);
}

TEST(a_group_keeps_its_kind_and_offsets_through_changes_compaction_and_restarts)
{
    for (uint64_t seed = 0; seed < 50 && !test_failures; seed++) {
        struct world w;
        world_init(&w, seed);
        rig_offset_commit(&w.r, (struct commit_args){.generation = -1, .offset = 7});
        for (int i = 0; i < 6 && !test_failures; i++) change_and_back(&w);
        CHECK_INT(rig_delete(&w.r, "g"), 0);
        if (seed % 2) compact(&w.r, false);
        reload(&w.r);
        CHECK_INT(rig_list(&w.r)->groups_n, 0);
        world_fini(&w);
    }
}
