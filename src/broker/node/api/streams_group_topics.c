/* A single node submits the topics to its own controller. In a cluster they travel as a CreateTopics request
 * in an Envelope, so that the controller sees the client. Either way the heartbeat waits for the outcome, and
 * the next one tries again. */
#include "api/streams_group_topics.h"
#include "controller/controller.h"
#include "api/handlers.h"
#include "membership/ask.h"
#include "limits/quotas.h"
#include "kp/envelope.h"

#define CREATE_TOPICS_VERSION 7
#define CREATE_TIMEOUT_MS 5000
#define FAILURES_NAMED 3
#define DENIALS_NAMED 50
#define REASON_BYTES_MAX 1000

struct creation {
    struct req *r;
    struct kp_streams_group_heartbeat_response out;
    struct kp_create_topics_request in;
    struct strbuf failures;
    int failures_n;
    struct ctl_op op;
    struct quota_changes quota;
    struct controller_ask ask;
    struct kp_envelope_response answer;
};

static void creation_note(struct creation *c, struct slice topic, int16_t error, struct slice why)
{
    if (!error || error == KERR_TOPIC_ALREADY_EXISTS || ++c->failures_n > FAILURES_NAMED) return;
    if (!why.n) why = slice_cstr(kafka_error_text(error));
    strbuf_printf(&c->failures, "%s%.*s (%.*s)", c->failures.n ? ", " : "Creation failed: ", (int)topic.n,
                  (const char *)topic.p, (int)min_size(why.n, REASON_BYTES_MAX), (const char *)why.p);
}

static void creation_note_all(struct creation *c, int16_t error, struct slice why)
{
    for (int32_t i = 0; i < c->in.topics_n; i++) creation_note(c, c->in.topics[i].name, error, why);
}

static void creation_finish(struct creation *c)
{
    if (c->failures_n > FAILURES_NAMED)
        strbuf_printf(&c->failures, " and %d more", c->failures_n - FAILURES_NAMED);
    for (int32_t i = 0; c->failures.n && i < c->out.status_n; i++) {
        struct slice *detail = &c->out.status[i].status_detail;
        if (c->out.status[i].status_code == STREAMS_MISSING_INTERNAL_TOPICS)
            *detail = slice_cstr(arena_printf(&c->r->arena, "%.*s; %s.", (int)detail->n,
                                              (const char *)detail->p, c->failures.s));
    }
    if (!c->failures.n && c->out.heartbeat_interval_ms > STREAMS_SOON_MS)
        c->out.heartbeat_interval_ms = STREAMS_SOON_MS;
    strbuf_fini(&c->failures);
    API_REPLY(c->r, streams_group_heartbeat, &c->out);
}

/* ---- on a single node ---- */

static void creation_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now,
                           struct ctl_records *rs)
{
    struct creation *c = CONTAINER_OF(op, struct creation, op);
    struct strbuf why;
    strbuf_init(&why);
    for (int32_t i = 0; i < c->in.topics_n; i++) {
        const struct kp_create_topics_request_creatable_topic *t = &c->in.topics[i];
        struct conf_override *settings = arena_zalloc(&c->r->arena, (size_t)t->configs_n, sizeof *settings);
        struct uuid id;
        int32_t n = 0;
        int before = rs->n, rc = ctl_create_topic(&zero->image, now, t, rs, &id, &n, &why);
        for (int32_t k = 0; k < t->configs_n; k++)
            settings[k] = (struct conf_override){t->configs[k].name, t->configs[k].value};
        if (rc == 0) rc = conf_topic_check(&zero->conf, settings, (size_t)t->configs_n, &why);
        if (rc == 0 && !quota_changes_allow(&c->quota, zero, n)) rc = ERR_THROTTLING_QUOTA_EXCEEDED;
        if (rc == 0) continue;
        ctl_records_cut(rs, before);
        creation_note(c, t->name, err_kafka(rc), strbuf_slice(&why));
        strbuf_reset(&why);
    }
    strbuf_fini(&why);
}

static void creation_done(struct ctl_op *op, struct shard *home)
{
    struct creation *c = CONTAINER_OF(op, struct creation, op);
    (void)home;
    if (op->err && !c->failures_n) creation_note_all(c, err_kafka(op->err), ctl_op_why(op));
    creation_finish(c);
}

/* ---- in a cluster ---- */

static int16_t creation_read_answer(struct creation *c)
{
    struct kp_create_topics_response created;
    if (c->ask.rc) return KERR_REQUEST_TIMED_OUT;
    if (c->answer.error_code) return c->answer.error_code;
    if (!c->answer.response_data.n) return KERR_UNKNOWN_SERVER_ERROR;
    struct kp_reader in = kp_reader_of(c->answer.response_data);
    kp_read_i32(&in); /* the correlation id */
    kp_skip_tags(&in);
    if (in.err || kp_create_topics_response_read(&in, &c->r->arena, CREATE_TOPICS_VERSION, &created))
        return KERR_UNKNOWN_SERVER_ERROR;
    for (int32_t i = 0; i < created.topics_n; i++)
        creation_note(c, created.topics[i].name, created.topics[i].error_code,
                      created.topics[i].error_message);
    return KERR_NONE;
}

static void creation_answered(struct controller_ask *ask, struct shard *home)
{
    struct creation *c = CONTAINER_OF(ask, struct creation, ask);
    (void)home;
    creation_note_all(c, creation_read_answer(c), KP_EMPTY);
    controller_ask_fini(ask);
    creation_finish(c);
}

static void creation_forward(struct creation *c)
{
    struct kp_writer body;
    kp_writer_init(&body, 512);
    kp_create_topics_request_write(&body, CREATE_TOPICS_VERSION, &c->in);
    api_envelope_ask(c->r, KP_API_CREATE_TOPICS, CREATE_TOPICS_VERSION, kp_writer_slice(&body), &c->ask);
    kp_writer_fini(&body);
    c->ask.call.resp = &c->answer;
    c->ask.call.timeout_ms = CREATE_TIMEOUT_MS;
    c->ask.done = creation_answered;
    controller_ask(req_broker(c->r), &c->ask);
}

static void creation_authorize(struct creation *c, const struct streams_reply *reply)
{
    if (api_may(c->r, ACL_CREATE, ACL_CLUSTER, slice_cstr(ACL_CLUSTER_NAME))) return;
    for (int32_t i = 0, denied = 0; i < reply->missing_n && denied < DENIALS_NAMED; i++) {
        struct slice name = reply->missing[i].name;
        if (api_authorize(c->r, ACL_CREATE, ACL_TOPIC, name)) continue;
        strbuf_add_cstr(&c->failures, denied++ ? ", " : "Unauthorized to CREATE on topics ");
        strbuf_add_slice(&c->failures, name);
    }
}

void streams_topics_create(struct req *r, const struct streams_reply *reply)
{
    struct creation *c = arena_zalloc(&r->arena, 1, sizeof *c);
    c->r = r;
    c->out = reply->out;
    c->in = (struct kp_create_topics_request){.topics = reply->missing, .timeout_ms = CREATE_TIMEOUT_MS};
    strbuf_init(&c->failures);
    creation_authorize(c, reply);
    /* Topics beyond the limit of one request are left to the next heartbeat. */
    for (int64_t n = 0; c->in.topics_n < reply->missing_n; c->in.topics_n++) {
        n += reply->missing[c->in.topics_n].num_partitions;
        if (n > CTL_PARTITIONS_MAX) break;
    }
    if (!c->failures.n && !c->in.topics_n)
        creation_note(c, reply->missing[0].name, KERR_POLICY_VIOLATION,
                      slice_cstr("Excessively large number of partitions per request."));
    if (c->failures.n) creation_finish(c);
    else if (!conf_alone(&req_broker(r)->conf)) creation_forward(c);
    else {
        quota_changes_init(&c->quota, r, 0);
        c->op.build = creation_build;
        c->op.done = creation_done;
        c->op.who = api_who(r);
        ctl_submit(req_broker(r), &c->op);
    }
}
