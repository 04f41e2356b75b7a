/*   MAKING --all topics have three replicas in sync--> WRITING --the script is at its end--> READING --> OVER
 *
 * A step of the script comes when so many replicas are in sync, and some time after the step before. */
#include "experiment/acks_run.h"
#include "experiment/acks_topic.h"
#include "kp/create_topics.h"
#include "kp/metadata.h"

#include <stdio.h>
#include <stdlib.h>

#define TICK_MS 20
#define LOOK_MS 100
#define STEP_MS_MAX 180000 /* so long a step may wait for replicas */

/* ---- what happens ---- */
struct step {
    int in_sync; /* replicas of each topic; 0: any number */
    int32_t after_ms;
    enum acks_act act;
    enum acks_role role;
};
static const struct step behind[] = {
    {3, 2000, ACKS_PAUSE, ACKS_FOLLOWER}, {0, 0, ACKS_PAUSE, ACKS_OTHER}, {0, 1000, ACKS_KILL, ACKS_LEADER},
    {0, 0, ACKS_GO_ON, ACKS_FOLLOWER},    {0, 0, ACKS_GO_ON, ACKS_OTHER}, {0, 8000, ACKS_START, ACKS_LEADER},
};
static const struct step alone[] = {
    {3, 2000, ACKS_STOP, ACKS_FOLLOWER}, {2, 1000, ACKS_STOP, ACKS_OTHER},
    {1, 4000, ACKS_KILL, ACKS_LEADER},   {0, 1000, ACKS_START, ACKS_FOLLOWER},
    {0, 3000, ACKS_START, ACKS_OTHER},   {0, 6000, ACKS_START, ACKS_LEADER},
};
static const struct step power[] = {{3, 4000, ACKS_CUT_POWER, ACKS_ALL}, {0, 3000, ACKS_START, ACKS_ALL}};
static const struct {
    const struct step *steps;
    int n;
} scripts[ACKS_FAULTS_N] = {
    {behind, NELEMS(behind)}, {alone, NELEMS(alone)}, {power, NELEMS(power)}, {power, NELEMS(power)}};
#define END_MS 2000 /* after the last step, with a whole cluster */

enum state { MAKING, WRITING, READING, OVER };
struct acks_run {
    struct shard *shard;
    struct acks_run_conf conf;
    struct acks_outcome *out;
    struct client *client;
    struct acks_topic *topics[ACKS_CASES];
    enum state state;
    bool made;
    int step;
    int nodes[ACKS_BROKERS + 1]; /* by role */
    int64_t began_ms, step_ms;   /* step_ms: when the step before came */
    int topics_n;
    int in_sync, leader; /* -1: not the same for all topics */
    struct timer tick, look;
    struct client_call make, metadata;
    struct kp_create_topics_request make_req;
    struct kp_create_topics_response make_resp;
    struct kp_metadata_request metadata_req;
    struct kp_metadata_response metadata_resp;
    struct arena arena; /* of the requests */
};

static int64_t now_ms(const struct acks_run *r)
{
    return os_mono_ns(r->shard->os) / 1000000;
}
static void run_fail(struct acks_run *r, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void run_fail(struct acks_run *r, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(r->out->failure, sizeof r->out->failure, fmt, ap);
    va_end(ap);
    r->out->failed = true;
    r->state = OVER;
}

/* ---- topics ---- */
static void make_requests(struct acks_run *r)
{
    static int32_t replicas[ACKS_BROKERS] = {1, 2, 3}; /* the first one leads */
    struct kp_create_topics_request_creatable_topic *t = arena_zalloc(&r->arena, ACKS_CASES, sizeof *t);
    struct kp_metadata_request_topic *m = arena_zalloc(&r->arena, ACKS_CASES, sizeof *m);
    struct kp_create_topics_request_creatable_replica_assignment *a = arena_zalloc(&r->arena, 1, sizeof *a);
    r->topics_n = acks_cases_n(r->out->fault);
    *a = (struct kp_create_topics_request_creatable_replica_assignment){0, replicas, ACKS_BROKERS};
    kp_create_topics_request_init(&r->make_req);
    kp_metadata_request_init(&r->metadata_req);
    for (int i = 0; i < r->topics_n; i++) {
        struct acks_case c = acks_case(r->out->fault, i);
        struct kp_create_topics_request_creatable_topic_config *v = arena_zalloc(&r->arena, 2, sizeof *v);
        char name[64], number[16];
        snprintf(name, sizeof name, "%s-acks-%s-min-%d-%s", acks_fault_name(r->out->fault),
                 acks_case_acks(&c), c.min_insync, c.unclean ? "unclean" : "clean");
        r->topics[i] = acks_topic_new(r->shard, r->conf.bootstrap, name, c.acks);
        snprintf(number, sizeof number, "%d", c.min_insync);
        v[0].name = slice_cstr("min.insync.replicas");
        v[0].value = arena_slice_dup(&r->arena, slice_cstr(number));
        v[1].name = slice_cstr("unclean.leader.election.enable");
        v[1].value = slice_cstr(c.unclean ? "true" : "false");
        kp_create_topics_request_creatable_topic_init(&t[i]);
        kp_metadata_request_topic_init(&m[i]);
        t[i].name = m[i].name = slice_cstr(acks_topic_name(r->topics[i]));
        t[i].num_partitions = t[i].replication_factor = -1;
        t[i].assignments = a;
        t[i].assignments_n = 1;
        t[i].configs = v;
        t[i].configs_n = 2;
    }
    r->make_req.topics = t;
    r->make_req.topics_n = r->topics_n;
    r->make_req.timeout_ms = 10000;
    r->metadata_req.topics = m;
    r->metadata_req.topics_n = r->topics_n;
    r->metadata_req.allow_auto_topic_creation = false;
}
/* Until all brokers are there, none can be a replica. */
static void made(struct client_call *call, int rc)
{
    struct acks_run *r = call->arg;
    int16_t code = 0;
    for (int32_t i = 0; rc == 0 && i < r->make_resp.topics_n; i++)
        if (r->make_resp.topics[i].error_code != KERR_TOPIC_ALREADY_EXISTS && !code)
            code = r->make_resp.topics[i].error_code;
    r->made = rc == 0 && !code;
    if (r->made) client_send(r->client, &r->metadata);
    else if (now_ms(r) - r->began_ms > STEP_MS_MAX)
        run_fail(r, "the topics cannot be created: %s",
                 rc ? strbuf_cstr(&call->why) : kafka_error_text(code));
    else timer_set_ms(r->shard, &r->look, LOOK_MS);
}

/* ---- who leads, and who is in sync ---- */
static void looked(struct client_call *call, int rc)
{
    struct acks_run *r = call->arg;
    const struct kp_metadata_response *m = &r->metadata_resp;
    timer_set_ms(r->shard, &r->look, LOOK_MS);
    if (rc || m->topics_n != r->topics_n) return;
    for (int i = 0; i < m->topics_n; i++) {
        bool any = m->topics[i].partitions_n > 0;
        int in_sync = any ? m->topics[i].partitions[0].isr_nodes_n : 0,
            leader = any ? m->topics[i].partitions[0].leader_id : -1;
        for (int k = 0; k < r->topics_n; k++)
            if (slice_eq(m->topics[i].name, slice_cstr(acks_topic_name(r->topics[k]))))
                acks_topic_learn(r->topics[k], m, i);
        r->in_sync = i && in_sync != r->in_sync ? -1 : in_sync;
        r->leader = i && leader != r->leader ? -1 : leader;
    }
}
static void look(struct timer *t, struct shard *s)
{
    struct acks_run *r = CONTAINER_OF(t, struct acks_run, look);
    (void)s;
    client_send(r->client, r->made ? &r->metadata : &r->make);
}

/* ---- the course ---- */
static void take_step(struct acks_run *r, const struct step *s)
{
    ASSERT(r->out->events_n < ACKS_EVENTS);
    r->out->events[r->out->events_n++] =
        (struct acks_event){.at_ms = now_ms(r) - r->began_ms, .act = s->act, .role = s->role};
    r->conf.act(r->conf.arg, s->act, r->nodes[s->role]);
    r->step++;
    r->step_ms = now_ms(r);
}
static void write_on(struct acks_run *r)
{
    static const struct step end = {.in_sync = ACKS_BROKERS, .after_ms = END_MS};
    int n = scripts[r->out->fault].n;
    for (;;) {
        const struct step *s = r->step < n ? &scripts[r->out->fault].steps[r->step] : &end;
        int64_t waited = now_ms(r) - r->step_ms;
        if (waited < s->after_ms) return;
        if (s->in_sync && s->in_sync != r->in_sync) {
            if (waited > STEP_MS_MAX)
                run_fail(r, "not all topics have %d replicas in sync after %d s", s->in_sync,
                         STEP_MS_MAX / 1000);
            return;
        }
        if (s == &end) break;
        take_step(r, s);
    }
    r->out->ms = now_ms(r) - r->began_ms;
    r->state = READING;
    r->step_ms = now_ms(r);
    for (int i = 0; i < r->topics_n; i++) acks_topic_end(r->topics[i]);
}
static void begin(struct acks_run *r)
{
    if (r->in_sync != ACKS_BROKERS || r->leader < 1 || r->leader > ACKS_BROKERS) {
        if (now_ms(r) - r->began_ms > STEP_MS_MAX) run_fail(r, "the brokers are not in sync");
        return;
    }
    for (int i = 0; i < ACKS_BROKERS; i++) r->nodes[ACKS_LEADER + i] = (r->leader - 1 + i) % ACKS_BROKERS + 1;
    r->state = WRITING;
    r->began_ms = r->step_ms = now_ms(r);
    for (int i = 0; i < r->topics_n; i++) acks_topic_write(r->topics[i]);
}
static void read_on(struct acks_run *r)
{
    for (int i = 0; i < r->topics_n; i++) {
        if (acks_topic_over(r->topics[i])) continue;
        if (now_ms(r) - r->step_ms > STEP_MS_MAX)
            run_fail(r, "%s cannot be read to its end", acks_topic_name(r->topics[i]));
        return;
    }
    for (int i = 0; i < r->topics_n; i++) acks_topic_count(r->topics[i], &r->out->cases[i]);
    r->state = OVER;
}
static void tick(struct timer *t, struct shard *s)
{
    struct acks_run *r = CONTAINER_OF(t, struct acks_run, tick);
    if (r->state == MAKING) begin(r);
    else if (r->state == WRITING) write_on(r);
    else if (r->state == READING) read_on(r);
    if (r->state != OVER) timer_set_ms(s, t, TICK_MS);
}

/* ---- */
static void call_init(struct acks_run *r, struct client_call *call, int16_t key, const void *req, void *resp,
                      void (*done)(struct client_call *call, int rc))
{
    client_call_init(call);
    call->key = key;
    call->req = req;
    call->resp = resp;
    call->done = done;
    call->arg = r;
}
struct acks_run *acks_run_new(struct shard *s, const struct acks_run_conf *conf, struct acks_outcome *out)
{
    struct acks_run *r = xcalloc(1, sizeof *r);
    struct client_conf client = {.bootstrap = conf->bootstrap, .client_id = "acks"};
    struct strbuf why;
    *r = (struct acks_run){.shard = s, .conf = *conf, .out = out, .tick.fire = tick, .look.fire = look};
    strbuf_init(&why);
    int rc = client_new(s, &client, &r->client, &why);
    ASSERT(rc == 0);
    strbuf_fini(&why);
    arena_init(&r->arena);
    make_requests(r);
    call_init(r, &r->make, KP_API_CREATE_TOPICS, &r->make_req, &r->make_resp, made);
    call_init(r, &r->metadata, KP_API_METADATA, &r->metadata_req, &r->metadata_resp, looked);
    r->began_ms = now_ms(r);
    timer_set_ms(s, &r->look, 0);
    timer_set_ms(s, &r->tick, TICK_MS);
    return r;
}
bool acks_run_over(const struct acks_run *r)
{
    return r->state == OVER;
}
void acks_run_free(struct acks_run *r)
{
    timer_cancel(r->shard, &r->tick);
    timer_cancel(r->shard, &r->look);
    client_call_fini(&r->make);
    client_call_fini(&r->metadata);
    for (int i = 0; i < r->topics_n; i++) acks_topic_free(r->topics[i]);
    client_free(r->client);
    arena_fini(&r->arena);
    free(r);
}
