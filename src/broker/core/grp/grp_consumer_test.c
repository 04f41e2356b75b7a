/* Random members of a consumer group, as clients are: they give up what they must, take what they get, lose
 * answers, go silent, and meet appends that wait or fail. Nobody takes a partition that another still has; in
 * the end every partition has one reader, and the log alone gives the same group. GRP_SEEDS=n runs n seeds.
 */
#include "grp/grp_consumer.h"
#include "grp/grp_test_rig.h"
#include "base/hash.h"
#include "kp/consumer_protocol_assignment.h"
#include "kp/consumer_protocol_subscription.h"

TEST_MAIN

#define TOPICS 3
#define PARTITIONS_MAX 8
#define CLIENTS 7
#define GROUP "g"

/* A set of partitions: bit topic * PARTITIONS_MAX + partition. */
typedef uint32_t parts;
#define PART(t, p) (1u << ((t)*PARTITIONS_MAX + (p)))

struct client {
    bool classic, syncs; /* it speaks the classic protocol, eagerly; it has joined and is to sync */
    struct kp_join_group_response *joined; /* of a leader: whom to assign to */
    char id[32], instance[8];              /* instance "": dynamic */
    int lives;                             /* ids that it had */
    int32_t epoch;                         /* 0: it has to join */
    parts owned;
    unsigned reads; /* topics */
    unsigned says;  /* what its last request said of that; 0: nothing */
    bool told_all;  /* the coordinator knows what it reads */
    const char *assignor;
    struct req *asked;
    parts gone; /* of topics that were deleted since: its answer may name them as if they were the new ones */
    bool lost;  /* nobody will look at the answer */
};
struct world {
    uint64_t seed;
    struct rig r;
    struct grp_world says;
    struct uuid ids[TOPICS];
    int32_t counts[TOPICS]; /* 0: the topic is not there */
    struct client c[CLIENTS];
};
static const char *const names[TOPICS] = {"t0", "t1", "t2"};

static uint64_t below(struct world *w, uint64_t n)
{
    return prng_below(&w->r.prng, n);
}

/* ---- topics ---- */
static bool by_name(void *arg, struct slice name, struct grp_topic *out)
{
    const struct world *w = arg;
    for (int t = 0; t < TOPICS; t++) {
        if (!w->counts[t] || !slice_eq_cstr(name, names[t])) continue;
        *out = (struct grp_topic){w->ids[t], slice_cstr(names[t]), w->counts[t]};
        return true;
    }
    return false;
}
static int topic_of(const struct world *w, struct uuid id)
{
    for (int t = 0; t < TOPICS; t++)
        if (w->counts[t] && uuid_eq(w->ids[t], id)) return t;
    return -1;
}
static bool by_id(void *arg, struct uuid id, struct grp_topic *out)
{
    const struct world *w = arg;
    int t = topic_of(w, id);
    if (t >= 0) *out = (struct grp_topic){id, slice_cstr(names[t]), w->counts[t]};
    return t >= 0;
}
static int64_t hash(void *arg, struct slice name)
{
    struct grp_topic t;
    if (!by_name(arg, name, &t)) return 0;
    return (int64_t)(hash_bytes((uint64_t)t.partitions, t.id.b, sizeof t.id.b) | 1);
}
static void settings(void *arg, struct slice group, struct grp_settings *out)
{
    (void)arg, (void)group;
    *out = (struct grp_settings){10000, 1000, 0};
}
static void change_topic(struct world *w)
{
    int t = (int)below(w, TOPICS);
    if (!w->counts[t] || below(w, 3) == 0) { /* deleted, or made anew under another id */
        w->counts[t] = w->counts[t] ? 0 : 1 + (int32_t)below(w, PARTITIONS_MAX);
        w->ids[t] = prng_uuid(&w->r.prng);
        for (int i = 0; i < CLIENTS; i++) {
            w->c[i].owned &= ~(0xffu << t * PARTITIONS_MAX);
            if (w->c[i].asked) w->c[i].gone |= 0xffu << t * PARTITIONS_MAX;
        }
    } else if (w->counts[t] < PARTITIONS_MAX) w->counts[t]++;
    w->says.version++;
}

/* ---- a client ---- */
static const struct grp_group *group(const struct world *w)
{
    const struct grp_group *g = grp_find(&w->r.shard, slice_cstr(GROUP));
    return g && g->consumer ? g : NULL;
}
/* The coordinator knows it under this id: it has not been put out. */
static bool known(const struct world *w, const struct client *c)
{
    const struct grp_group *g = group(w);
    return g && c->epoch && grp_reader_find(g, slice_cstr(c->id));
}
static void begin_anew(struct client *c, bool as_another)
{
    c->epoch = 0;
    c->owned = 0;
    if (!as_another) return;
    char instance[sizeof c->instance];
    memcpy(instance, c->instance, sizeof instance);
    snprintf(c->id, sizeof c->id, "%c%s-%d", 'a' + (instance[0] ? instance[1] - '0' : 0), instance,
             ++c->lives);
}
static void no_other_has(const struct world *w, const struct client *c, parts more)
{
    /* It may have been put out while the answer lay in its mailbox: it will hear of that next. */
    if (!group(w) || !grp_reader_find(group(w), slice_cstr(c->id))) more = 0;
    for (int i = 0; i < CLIENTS; i++)
        if (&w->c[i] != c && known(w, &w->c[i]) && w->c[i].owned & more) {
            printf("  seed %llu: %s takes %x while %s has it\n", (unsigned long long)w->seed, c->id,
                   (unsigned)(w->c[i].owned & more), w->c[i].id);
            ASSERT(false);
        }
}
static void take(struct world *w, struct client *c,
                 const struct kp_consumer_group_heartbeat_response_assignment *as)
{
    parts now = 0;
    for (int32_t i = 0; i < as->topic_partitions_n; i++) {
        int t = topic_of(w, as->topic_partitions[i].topic_id);
        for (int32_t p = 0; t >= 0 && p < as->topic_partitions[i].partitions_n; p++)
            now |= PART(t, as->topic_partitions[i].partitions[p]);
    }
    no_other_has(w, c, now & ~c->owned);
    c->owned = now;
}
static void hear(struct world *w, struct client *c)
{
    if (!c->asked || !c->asked->answers) return;
    const struct kp_consumer_group_heartbeat_response *r = c->asked->response;
    c->asked = NULL;
    if (c->lost) {
        c->told_all = false; /* after a timeout clients say all again, and are told all */
        return;
    }
    switch (r->error_code) {
    case KERR_NONE:
        if (c->says) c->told_all = c->says == c->reads;
        if (r->member_epoch > 0) c->epoch = r->member_epoch;
        if (r->assignment) take(w, c, r->assignment);
        break;
    case KERR_FENCED_MEMBER_EPOCH:
    case KERR_UNKNOWN_MEMBER_ID:
    case KERR_GROUP_ID_NOT_FOUND:
        begin_anew(c, false);
        break;
    case KERR_UNRELEASED_INSTANCE_ID:
    case KERR_COORDINATOR_NOT_AVAILABLE:
    case KERR_NOT_COORDINATOR:
        break; /* it asks again */
    default:
        printf("  %s: error %d\n", c->id, r->error_code);
        ASSERT(false);
    }
}
static struct req *send(struct world *w, struct client *c, int32_t epoch, bool all)
{
    struct kp_consumer_group_heartbeat_request q;
    struct kp_consumer_group_heartbeat_request_topic_partitions owned[TOPICS];
    int32_t numbers[TOPICS][PARTITIONS_MAX];
    struct slice reads[TOPICS];
    kp_consumer_group_heartbeat_request_init(&q);
    q.group_id = slice_cstr(GROUP);
    q.member_id = slice_cstr(c->id);
    if (c->instance[0]) q.instance_id = slice_cstr(c->instance);
    q.member_epoch = epoch;
    if (all) {
        q.rebalance_timeout_ms = 8000;
        if (c->assignor) q.server_assignor = slice_cstr(c->assignor);
        q.subscribed_topic_names = reads;
        q.subscribed_topic_names_n = 0;
        for (int t = 0; t < TOPICS; t++)
            if (c->reads >> t & 1) reads[q.subscribed_topic_names_n++] = slice_cstr(names[t]);
    }
    q.topic_partitions = owned;
    q.topic_partitions_n = 0;
    for (int t = 0; t < TOPICS; t++) {
        struct kp_consumer_group_heartbeat_request_topic_partitions *o = &owned[q.topic_partitions_n];
        *o = (struct kp_consumer_group_heartbeat_request_topic_partitions){w->ids[t], numbers[t], 0};
        for (int p = 0; epoch > 0 && p < PARTITIONS_MAX; p++)
            if (c->owned & PART(t, p)) numbers[t][o->partitions_n++] = p;
        if (o->partitions_n) q.topic_partitions_n++;
    }
    struct grp_event ev = {.type = GRP_CONSUMER_HEARTBEAT,
                           .consumer = &q,
                           .random = prng_uuid(&w->r.prng),
                           .client_id = slice_cstr("c"),
                           .client_host = slice_cstr("/127.0.0.1")};
    return rig_req(&w->r, &ev, 1);
}
/* ---- one that speaks the classic protocol: it gives up all, joins, and takes what it gets ---- */
static struct slice subscription(struct world *w, const struct client *c, struct kp_writer *out)
{
    struct slice reads[TOPICS];
    struct kp_consumer_protocol_subscription s;
    (void)w;
    kp_consumer_protocol_subscription_init(&s);
    s.topics = reads;
    for (int t = 0; t < TOPICS; t++)
        if (c->reads >> t & 1) reads[s.topics_n++] = slice_cstr(names[t]);
    kp_writer_init(out, 64);
    kp_write_i16(out, 1);
    kp_consumer_protocol_subscription_write(out, 1, &s);
    return kp_writer_slice(out);
}
static void classic_take(struct world *w, struct client *c, struct slice bytes)
{
    struct kp_consumer_protocol_assignment as;
    struct arena a;
    struct kp_reader r = kp_reader_of(bytes);
    arena_init(&a);
    c->owned = 0;
    if (bytes.n) {
        int16_t version = kp_read_i16(&r);
        int rc = kp_consumer_protocol_assignment_read(&r, &a, version, &as);
        ASSERT(rc == 0);
        for (int32_t i = 0; i < as.assigned_partitions_n; i++)
            for (int t = 0; t < TOPICS; t++)
                for (int32_t p = 0;
                     w->counts[t] && slice_eq_cstr(as.assigned_partitions[i].topic, names[t]) &&
                     p < as.assigned_partitions[i].partitions_n;
                     p++)
                    c->owned |= PART(t, as.assigned_partitions[i].partitions[p]);
    }
    arena_fini(&a);
    c->owned &= ~c->gone;
    no_other_has(w, c, c->owned);
}
/* A leader's work: partitions go round among those that read them. */
static void assign_all(struct world *w, const struct kp_join_group_response *j, struct grp_assigned *out,
                       struct kp_writer *bytes)
{
    int next = 0;
    struct kp_consumer_protocol_assignment_topic_partition tp[16][TOPICS];
    int32_t numbers[16][TOPICS][PARTITIONS_MAX];
    struct kp_consumer_protocol_assignment as[16];
    unsigned reads[16];
    struct arena a;
    arena_init(&a);
    for (int i = 0; i < j->members_n; i++) {
        struct kp_consumer_protocol_subscription s;
        struct kp_reader r = kp_reader_of(j->members[i].metadata);
        int16_t version = kp_read_i16(&r);
        int rc = kp_consumer_protocol_subscription_read(&r, &a, version, &s);
        ASSERT(rc == 0);
        reads[i] = 0;
        for (int32_t k = 0; k < s.topics_n; k++)
            for (int t = 0; t < TOPICS; t++) reads[i] |= (unsigned)slice_eq_cstr(s.topics[k], names[t]) << t;
        kp_consumer_protocol_assignment_init(&as[i]);
        as[i].assigned_partitions = tp[i];
        as[i].assigned_partitions_n = TOPICS;
        for (int t = 0; t < TOPICS; t++)
            tp[i][t] = (struct kp_consumer_protocol_assignment_topic_partition){slice_cstr(names[t]),
                                                                                numbers[i][t], 0};
    }
    for (int t = 0; t < TOPICS; t++)
        for (int p = 0; p < w->counts[t]; p++)
            for (int k = 0; k < j->members_n; k++) {
                int i = next++ % j->members_n;
                if (!(reads[i] >> t & 1)) continue;
                numbers[i][t][tp[i][t].partitions_n++] = p;
                break;
            }
    for (int i = 0; i < j->members_n; i++) {
        kp_writer_init(&bytes[i], 64);
        kp_write_i16(&bytes[i], 1);
        kp_consumer_protocol_assignment_write(&bytes[i], 1, &as[i]);
        out[i] = (struct grp_assigned){j->members[i].member_id, kp_writer_slice(&bytes[i])};
    }
    arena_fini(&a);
}
static void classic_anew(struct client *c, bool forget)
{
    c->owned = 0;
    c->syncs = false;
    c->epoch = 0;
    if (forget) c->id[0] = 0;
}
static void classic_hear(struct world *w, struct client *c)
{
    if (!c->asked || !c->asked->answers) return;
    const struct req *q = c->asked;
    c->asked = NULL;
    if (q->type == GRP_JOIN) {
        const struct kp_join_group_response *r = q->response;
        if (r->error_code == KERR_UNKNOWN_MEMBER_ID || r->error_code == KERR_FENCED_INSTANCE_ID)
            classic_anew(c, true);
        if (r->error_code) return;
        snprintf(c->id, sizeof c->id, "%.*s", (int)r->member_id.n, (const char *)r->member_id.p);
        c->epoch = r->generation_id;
        c->joined = slice_eq(r->leader, r->member_id) ? (struct kp_join_group_response *)(uintptr_t)r : NULL;
        c->syncs = true;
    } else if (q->type == GRP_SYNC) {
        const struct kp_sync_group_response *r = q->response;
        if (r->error_code)
            classic_anew(c,
                         r->error_code == KERR_UNKNOWN_MEMBER_ID || r->error_code == KERR_FENCED_INSTANCE_ID);
        else classic_take(w, c, r->assignment);
        c->syncs = false;
    }
}
static void classic_beat(struct world *w, struct client *c)
{
    classic_hear(w, c);
    if (c->asked) return;
    c->gone = 0;
    if (!c->epoch) {
        struct kp_writer out;
        struct slice s = subscription(w, c, &out);
        c->asked = rig_join_bytes(&w->r, GROUP, slice_cstr(c->id), s);
        kp_writer_fini(&out);
    } else if (c->syncs) {
        struct grp_assigned all[16];
        struct kp_writer bytes[16];
        int n = c->joined ? c->joined->members_n : 0;
        ASSERT(n <= 16);
        if (n) assign_all(w, c->joined, all, bytes);
        c->asked = rig_sync(&w->r, GROUP, c->epoch, slice_cstr(c->id), NULL, all, n);
        for (int i = 0; i < n; i++) kp_writer_fini(&bytes[i]);
        c->joined = NULL;
    } else {
        int error = rig_heartbeat(&w->r, GROUP, c->epoch, slice_cstr(c->id), NULL);
        if (error) classic_anew(c, error == KERR_UNKNOWN_MEMBER_ID || error == KERR_FENCED_INSTANCE_ID);
    }
    classic_hear(w, c);
}

static void beat(struct world *w, struct client *c, bool lossy)
{
    if (c->classic) {
        classic_beat(w, c);
        return;
    }
    hear(w, c);
    if (c->asked) return;
    c->lost = lossy && below(w, 8) == 0;
    bool all = !c->epoch || !c->told_all || below(w, 10) == 0;
    c->says = all ? c->reads : 0;
    c->asked = send(w, c, c->epoch, all);
    hear(w, c);
}
/* Who has a partition may commit for it, however far the group has gone since it heard of that. */
static void commit_one(struct world *w, const struct client *c)
{
    parts of = 0;
    for (int i = 0, from = (int)below(w, 32); i < 32 && !of; i++) of = c->owned & 1u << (from + i) % 32;
    if (!of || c->asked || !known(w, c)) return;
    int at = __builtin_ctz(of);
    const struct req *q = rig_offset_commit(&w->r, (struct commit_args){.group = GROUP,
                                                                        .topic = names[at / PARTITIONS_MAX],
                                                                        .member = slice_cstr(c->id),
                                                                        .generation = c->epoch,
                                                                        .partition = at % PARTITIONS_MAX});
    int error = q->answers ? committed_of(q) : 0;
    if (error == KERR_STALE_MEMBER_EPOCH || error == KERR_UNKNOWN_MEMBER_ID) {
        printf("  %s may not commit %x with epoch %d: error %d\n", c->id, of, c->epoch, error);
        ASSERT(false);
    }
}
static void act(struct world *w, struct client *c)
{
    if (c->classic) {
        uint64_t what = c->asked ? 9 : below(w, 40);
        if (what == 0 && c->id[0]) {
            struct req *q = rig_leave(&w->r, GROUP, slice_cstr(c->id), NULL, 3);
            (void)q;
        }
        if (what <= 1) classic_anew(c, true);
        if (what == 2) c->reads = 1 + (unsigned)below(w, (1u << TOPICS) - 1), classic_anew(c, false);
        classic_beat(w, c);
        return;
    }
    switch (below(w, 24)) {
    case 0: { /* goes for good, or for a while */
        if (!c->epoch || c->asked) break;
        struct req *q = send(w, c, c->instance[0] && below(w, 2) ? GRP_LEFT_STATIC : GRP_LEFT, false);
        (void)q;
        begin_anew(c, true);
        break;
    }
    case 1: /* dies, and comes as another */
        if (c->asked) break;
        begin_anew(c, true);
        break;
    case 2:
        c->reads = 1 + (unsigned)below(w, (1u << TOPICS) - 1);
        c->told_all = false;
        break;
    case 3:
    case 4:
        commit_one(w, c);
        break;
    default:
        beat(w, c, true);
    }
}

/* ---- the whole ---- */
static void check(const struct world *w)
{
    const struct grp_group *g = group(w);
    size_t held = 0;
    if (!g) return;
    LIST_FOREACH(l, &g->consumer->members)
    {
        const struct grp_reader *m = LIST_ENTRY(l, struct grp_reader, in_group);
        const struct grp_tps *of[] = {&m->assigned, &m->revoking};
        for (int k = 0; k < 2; k++) {
            held += of[k]->n;
            for (size_t i = 0; i < of[k]->n; i++) ASSERT(grp_owner_of(g, &of[k]->v[i]) == m);
        }
        ASSERT(m->epoch <= g->consumer->epoch);
    }
    ASSERT(held == g->consumer->owners.n);
}
static int by_text(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}
static void see(const struct rig *r, struct strbuf *out)
{
    const struct grp_group *g = grp_find(&r->shard, slice_cstr(GROUP));
    char *lines[CLIENTS * 8];
    int n = 0;
    if (!g || !g->consumer) return;
    strbuf_printf(out, "epoch %d, assignment %d, hash %lld\n", g->consumer->epoch,
                  g->consumer->assignment_epoch, (long long)g->consumer->hash);
    LIST_FOREACH(l, &g->consumer->members)
    {
        const struct grp_reader *m = LIST_ENTRY(l, struct grp_reader, in_group);
        struct strbuf b;
        strbuf_init(&b);
        strbuf_printf(&b, "%.*s epoch %d %d place %d topics", (int)m->id.n, (const char *)m->id.p, m->epoch,
                      m->previous_epoch, m->place);
        for (size_t i = 0; i < m->topics_n; i++)
            strbuf_printf(&b, " %.*s", (int)m->topics[i].n, (const char *)m->topics[i].p);
        const struct grp_tps *of[] = {&m->assigned, &m->revoking, &m->target};
        for (int k = 0; k < 3; k++) {
            strbuf_printf(&b, " |");
            for (size_t i = 0; i < of[k]->n; i++)
                strbuf_printf(&b, " %02x%02x-%d@%d", of[k]->v[i].topic.b[0], of[k]->v[i].topic.b[1],
                              of[k]->v[i].partition, k == 0 ? of[k]->v[i].epoch : 0);
        }
        ASSERT(n < (int)NELEMS(lines));
        lines[n++] = strdup(strbuf_cstr(&b));
        strbuf_fini(&b);
    }
    qsort(lines, (size_t)n, sizeof *lines, by_text);
    for (int i = 0; i < n; i++) {
        strbuf_printf(out, "%s\n", lines[i]);
        free(lines[i]);
    }
}
static void same_from_log(struct world *w, uint64_t seed)
{
    struct rig to;
    struct strbuf a, b;
    strbuf_init(&a);
    strbuf_init(&b);
    rig_replay(&w->r, &to);
    see(&w->r, &a);
    see(&to, &b);
    if (strcmp(strbuf_cstr(&a), strbuf_cstr(&b)) != 0)
        printf("  seed %llu, live:\n%s  replayed:\n%s", (unsigned long long)seed, strbuf_cstr(&a),
               strbuf_cstr(&b));
    ASSERT(strcmp(strbuf_cstr(&a), strbuf_cstr(&b)) == 0);
    strbuf_fini(&a);
    strbuf_fini(&b);
    rig_fini(&to);
}
/* Everybody beats, nothing is lost: the group comes to rest, and each partition that is read has one reader.
 */
static void settle(struct world *w, uint64_t seed)
{
    w->r.hold = false;
    rig_commit(&w->r);
    for (int round = 0; round < 60; round++) {
        for (int i = 0; i < CLIENTS; i++) beat(w, &w->c[i], false);
        rig_pass(&w->r, 1000);
        check(w);
    }
    const struct grp_group *g = group(w);
    ASSERT(g);
    parts wanted = 0, owned = 0;
    for (int i = 0; i < CLIENTS; i++) {
        ASSERT(!(owned & w->c[i].owned));
        owned |= w->c[i].owned;
        for (int t = 0; t < TOPICS; t++)
            for (int p = 0; p < w->counts[t] && w->c[i].reads >> t & 1; p++) wanted |= PART(t, p);
    }
    if (strcmp(grp_consumer_state(g), "Stable") != 0 || owned != wanted)
        printf("  seed %llu: %s, %x is read and %x had\n", (unsigned long long)seed, grp_consumer_state(g),
               wanted, owned);
    ASSERT(strcmp(grp_consumer_state(g), "Stable") == 0 && owned == wanted);
}
/* classic: so many of the clients speak the classic protocol. alike: all begin with one subscription, and
 * name no assignor. */
static struct world *world_new(uint64_t seed, int classic, bool alike)
{
    struct world *w = xcalloc(1, sizeof *w);
    w->seed = seed;
    rig_init(&w->r);
    prng_init(&w->r.prng, test_seed(seed));
    w->says = (struct grp_world){w, 1, by_name, by_id, hash, settings, NULL, NULL, NULL};
    w->r.world = &w->says;
    for (int t = 0; t < TOPICS; t++) {
        w->ids[t] = prng_uuid(&w->r.prng);
        w->counts[t] = (int32_t)below(w, PARTITIONS_MAX);
    }
    for (int i = 0; i < CLIENTS; i++) {
        if (i % 3 == 0) snprintf(w->c[i].instance, sizeof w->c[i].instance, "i%d", i % 10);
        else w->c[i].lives = i * 1000;
        w->c[i].reads = 1 + (unsigned)below(w, (1u << TOPICS) - 1);
        w->c[i].assignor = below(w, 2) ? "range" : "uniform";
        if (alike) {
            w->c[i].reads = (1u << TOPICS) - 1;
            w->c[i].assignor = NULL;
        }
        begin_anew(&w->c[i], true);
        if (CLIENTS - i > classic) continue;
        w->c[i].classic = true;
        w->c[i].id[0] = w->c[i].instance[0] = 0;
    }
    return w;
}
static void run(uint64_t seed, int classic, bool alike)
{
    struct world *w = world_new(seed, classic, alike);
    for (int step = 0; step < 600; step++) {
        uint64_t what = below(w, 60);
        if (what == 0) change_topic(w);
        else if (what == 1) w->r.hold = !w->r.hold;
        else if (what < 6 && w->r.held_n) rig_commit_one(&w->r, below(w, 4) ? 0 : ERR_KAFKA_STORAGE_ERROR);
        else if (what < 12) rig_pass(&w->r, (int64_t)below(w, 3000));
        else act(w, &w->c[below(w, CLIENTS)]);
        check(w);
    }
    settle(w, seed);
    same_from_log(w, seed);
    rig_fini(&w->r);
    free(w);
}

TEST(random_members_share_and_never_collide)
{
    const char *seeds = getenv("GRP_SEEDS"), *one = getenv("GRP_SEED");
    uint64_t n = seeds ? strtoull(seeds, NULL, 10) : 200;
    if (one) run(strtoull(one, NULL, 10), 0, false);
    for (uint64_t seed = 1; !one && seed <= n; seed++) run(seed, 0, false);
}
/* Checked builds compare each such target with the assignor's. */
TEST(newcomers_take_their_share_from_members_that_read_alike)
{
    for (uint64_t seed = 1; seed <= 200; seed++) run(seed, (int)(seed % 3), true);
}
TEST(classic_members_come_along)
{
    const char *seeds = getenv("GRP_SEEDS"), *one = getenv("GRP_SEED");
    uint64_t n = seeds ? strtoull(seeds, NULL, 10) : 200;
    for (uint64_t seed = one ? strtoull(one, NULL, 10) : 1; seed <= n || one; seed++) {
        run(seed, 1 + (int)(seed % (CLIENTS - 1)), false);
        if (one) break;
    }
}
TEST(a_member_that_is_an_epoch_behind_survives_the_downgrade)
{
    struct world *w = world_new(1, 2, true);
    struct client *last = &w->c[1], *behind = &w->c[CLIENTS - 1], *newcomer = &w->c[CLIENTS - 2];
    w->counts[0] = PARTITIONS_MAX;
    for (int i = 0; i < 10; i++) {
        beat(w, last, false);
        beat(w, behind, false);
    }
    beat(w, newcomer, false);
    CHECK(behind->owned && behind->epoch < group(w)->consumer->epoch);
    send(w, last, -1, false);
    CHECK(!group(w));

    int at = __builtin_ctz(behind->owned);
    struct commit_args commit = {.group = GROUP,
                                 .topic = names[at / PARTITIONS_MAX],
                                 .member = slice_cstr(behind->id),
                                 .generation = behind->epoch,
                                 .partition = at % PARTITIONS_MAX};
    CHECK_INT(rig_heartbeat(&w->r, GROUP, behind->epoch - 1, commit.member, NULL), KERR_ILLEGAL_GENERATION);
    CHECK_INT(rig_heartbeat(&w->r, GROUP, behind->epoch, commit.member, NULL), KERR_REBALANCE_IN_PROGRESS);
    CHECK_INT(committed_of(rig_offset_commit(&w->r, commit)), KERR_NONE);

    for (int i = 0; i < 10; i++) {
        beat(w, behind, false);
        beat(w, newcomer, false);
    }
    CHECK(rig_state_is(&w->r, GROUP, "Stable"));
    rig_leave(&w->r, GROUP, slice_cstr(newcomer->id), NULL, 3);
    for (; commit.generation < behind->epoch; commit.generation++)
        CHECK_INT(committed_of(rig_offset_commit(&w->r, commit)), KERR_ILLEGAL_GENERATION);
    rig_fini(&w->r);
    free(w);
}

TEST(offsets_expire_from_when_the_last_member_left)
{
    struct world *w = world_new(1, 0, false);
    struct client *c = &w->c[1];
    w->counts[0] = 1;
    c->reads = 1;
    for (int i = 0; i < 3; i++) beat(w, c, false);
    const struct commit_args commit = {.group = GROUP,
                                       .topic = names[0],
                                       .member = slice_cstr(c->id),
                                       .generation = c->epoch,
                                       .offset = 4,
                                       .version = 9};
    CHECK_INT(committed_of(rig_offset_commit(&w->r, commit)), KERR_NONE);
    for (int i = 0; i < 200; i++) {
        rig_pass(&w->r, 9000);
        beat(w, c, false);
    }
    send(w, c, -1, false);
    rig_pass(&w->r, 990000);
    CHECK_INT(rig_offset(&w->r, GROUP, names[0], 0, false), 4);
    rig_pass(&w->r, 80000);
    CHECK_INT(rig_offset(&w->r, GROUP, names[0], 0, false), -1);
    rig_fini(&w->r);
    free(w);
}
