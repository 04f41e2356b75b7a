/* See tutorial.h.
 *
 *   poll -> batch of up to max.poll.records -> each: START, wait, END -> commit -> poll
 *                                                                          |-> refused: they come again
 *   Nobody polls meanwhile. That is the point: librdkafka leaves the group once max.poll.interval.ms is over,
 *   as Java's client does. */
#include "app/tutorial.h"
#include "app/work.h"
#include "base/backoff.h"
#include "base/hash.h"
#include "connections/rk_tool.h"
#include "listen/runtime.h"
#include "listen/subscription.h"
#include "os/blocking.h"
#include "rk/close.h"
#include "rk/commit.h"
#include "rk/lost.h"
#include "rk/trouble.h"

#include <stdio.h>
#include <stdlib.h>

#define POLL_MS 200
#define LOOK_MS 100 /* how late a signal may be seen */
#define DEAD_MS 30000

struct tutorial {
    const struct tutorial_options *o;
    rd_kafka_t *rk, *producer;
    rd_kafka_message_t **batch;
    int batch_n, batch_done;
    int64_t polled_ms;
    bool ending;
    const char *fatal;
};

/* The first signal lets the record that runs come to its end, the second does not. */
static void tutorial_signals(struct tutorial *t)
{
    if (!rk_signal) return;
    if (t->ending) {
        fprintf(stderr, "stopped immediately; records in progress will be redelivered\n");
        exit(128 + rk_signal);
    }
    t->ending = true;
    rk_signal = 0;
    look_state(t->o->look, "Shutting down: finishing the current record.");
}

static void tutorial_sleep(struct tutorial *t, int64_t until_ms)
{
    for (int64_t now; (now = os_now_mono_ms()) < until_ms;) {
        os_sleep_ms(min_i64(until_ms - now, LOOK_MS));
        tutorial_signals(t);
    }
}

static void tutorial_state(struct tutorial *t)
{
    if (t->ending) return;
    if (!t->batch_n) look_state(t->o->look, "%s", "");
    else
        look_state(
            t->o->look,
            "Record %d of a poll of %d, %lld s after that poll; the next poll follows the last record.",
            t->batch_done + 1, t->batch_n, (long long)(os_now_mono_ms() - t->polled_ms) / 1000);
}

/* ---- dead letters ---- */
struct letter {
    bool ended;
    rd_kafka_resp_err_t err;
};

static void delivered(rd_kafka_t *rk, const rd_kafka_message_t *m, void *opaque)
{
    struct letter *l = m->_private;
    (void)rk;
    (void)opaque;
    l->ended = true;
    l->err = m->err;
}

static bool tutorial_send(struct tutorial *t, const rd_kafka_message_t *m, const char *topic)
{
    struct letter l = {false, 0};
    rd_kafka_headers_t *h = runtime_dead_headers(m, t->o->group, WORK_NO_VALUE);
    l.err = rd_kafka_producev(t->producer, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                              RD_KAFKA_V_KEY(m->key, m->key_len), RD_KAFKA_V_VALUE(m->payload, m->len),
                              RD_KAFKA_V_HEADERS(h), RD_KAFKA_V_OPAQUE(&l), RD_KAFKA_V_END);
    if (l.err) rd_kafka_headers_destroy(h);
    for (l.ended = l.err != 0; !l.ended; tutorial_signals(t)) {
        rk_purge_if_fatal(t->producer);
        rd_kafka_poll(t->producer, LOOK_MS);
    }
    if (l.err) rk_say("ERROR", "the dead letter for %s was not accepted: %s", topic, rd_kafka_err2str(l.err));
    return l.err == 0;
}

/* Until it is safe, or the application ends; then the record comes again. */
static bool tutorial_bury(struct tutorial *t, const rd_kafka_message_t *m)
{
    struct strbuf topic;
    rk_say("ERROR", "%s-%d at offset %lld failed permanently: %s", t->o->topic, m->partition,
           (long long)m->offset, WORK_NO_VALUE);
    look_dead(t->o->look);
    if (!t->producer) return true;
    strbuf_init(&topic);
    strbuf_printf(&topic, "%s%s", t->o->topic, t->o->dead_suffix);
    bool sent = tutorial_send(t, m, strbuf_cstr(&topic));
    while (!sent && !t->ending) {
        tutorial_sleep(t, os_now_mono_ms() + 1000);
        sent = tutorial_send(t, m, strbuf_cstr(&topic));
    }
    strbuf_fini(&topic);
    return sent;
}

/* ---- records ---- */
/* false: it is not done with, because the application ends. */
static bool tutorial_record(struct tutorial *t, const rd_kafka_message_t *m)
{
    const struct listen_config *c = t->o->retry;
    struct work w;
    for (int attempt = 1; !work_begin(&w, m, false, t->o->look); attempt++) {
        rk_say("WARN", "%s-%d at offset %lld, attempt %d: %s", t->o->topic, m->partition,
               (long long)m->offset, attempt, WORK_NO_VALUE);
        if (attempt >= c->attempts_max) return tutorial_bury(t, m);
        int64_t now = os_now_mono_ms();
        double random = (double)(hash_u64((uint64_t)now) >> 11) / (double)(1ull << 53);
        tutorial_sleep(t, now + backoff_pause_ms(c->backoff_ms, c->backoff_factor, c->backoff_ms_max,
                                                 c->jitter, attempt, random));
        if (t->ending) return false;
    }
    while (os_now_mono_ms() < w.due_ms) {
        tutorial_state(t);
        tutorial_sleep(t, min_i64(w.due_ms, os_now_mono_ms() + 1000));
    }
    work_end(&w, t->o->look);
    return true;
}

static void tutorial_take(struct tutorial *t, rd_kafka_message_t *m)
{
    if (!m->err) {
        t->batch[t->batch_n++] = m;
        return;
    }
    if (m->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET) t->fatal = TRACKER_NO_OFFSET;
    else if (rk_is_corrupt(m) || rk_ends_consumer(m->err) || rk_lookup_is_abandoned(m)) {
        rk_say("ERROR", "%s", rd_kafka_message_errstr(m));
        t->fatal = "the consumer cannot go on";
    } else if (m->err == RD_KAFKA_RESP_ERR__MAX_POLL_EXCEEDED)
        rk_say("WARN",
               "max.poll.interval.ms passed before the next poll: the group reassigned the partitions");
    else rk_say("WARN", "%s", rd_kafka_message_errstr(m));
    rd_kafka_message_destroy(m);
}

static void tutorial_poll(struct tutorial *t)
{
    int64_t wait_ms = POLL_MS;
    rd_kafka_message_t *m;
    t->batch_n = t->batch_done = 0;
    while (!t->fatal && t->batch_n < t->o->poll_records_max &&
           (m = rd_kafka_consumer_poll(t->rk, (int)wait_ms)) != NULL) {
        tutorial_take(t, m);
        wait_ms = 0;
    }
    t->polled_ms = os_now_mono_ms();
}

static void tutorial_commit(struct tutorial *t)
{
    if (!t->batch_done) return;
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(8);
    for (int i = 0; i < t->batch_done; i++) {
        const rd_kafka_message_t *m = t->batch[i];
        rd_kafka_topic_partition_t *p = rd_kafka_topic_partition_list_find(list, t->o->topic, m->partition);
        if (!p) p = rd_kafka_topic_partition_list_add(list, t->o->topic, m->partition);
        p->offset = m->offset + 1;
    }
    /* One that has left may commit like somebody without a group, as long as nobody else is in it. */
    rd_kafka_resp_err_t err = rk_assignment_lost(t->rk) ? RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID
                                                        : rk_commit(t->rk, list, RK_COMMIT_MS);
    if (err)
        rk_say("ERROR",
               "CommitFailedException: the group gave the partitions to another member (%s); %d processed "
               "records will be redelivered",
               rd_kafka_err2name(err), t->batch_done);
    rd_kafka_topic_partition_list_destroy(list);
}

static void tutorial_batch(struct tutorial *t)
{
    while (t->batch_done < t->batch_n && !t->ending) {
        tutorial_state(t);
        if (tutorial_record(t, t->batch[t->batch_done])) t->batch_done++;
        tutorial_signals(t);
    }
    tutorial_commit(t);
    for (int i = 0; i < t->batch_n; i++) rd_kafka_message_destroy(t->batch[i]);
    t->batch_n = t->batch_done = 0;
    tutorial_state(t);
}

/* ---- life ---- */
static void rebalanced(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *parts,
                       void *opaque)
{
    bool assigned = err == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS, lost = rk_assignment_lost(rk);
    if (!rk_rebalance_begin(rk, err, parts, rebalanced, opaque)) return;
    for (int i = 0; i < parts->cnt; i++)
        rk_say(lost ? "WARN" : "INFO", "%s %s-%d",
               assigned ? "assigned"
               : lost   ? "lost"
                        : "revoked",
               parts->elems[i].topic, parts->elems[i].partition);
    rd_kafka_error_destroy(rk_rebalance(rk, assigned, parts));
}

static void on_error(rd_kafka_t *rk, int err, const char *reason, void *opaque)
{
    struct tutorial *t = opaque;
    (void)rk;
    err = rk_error_code(err, reason);
    if (err == RD_KAFKA_RESP_ERR__AUTHENTICATION || err == RD_KAFKA_RESP_ERR__FATAL)
        t->fatal = "the cluster refuses this client";
    if (err != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) rk_say("WARN", "%s", reason);
}

static rd_kafka_t *rk_new(struct tutorial *t, rd_kafka_type_t type, rd_kafka_conf_t *conf)
{
    char error[512];
    rd_kafka_conf_set_opaque(conf, t);
    rd_kafka_conf_set_error_cb(conf, on_error);
    if (type == RD_KAFKA_CONSUMER) rd_kafka_conf_set_rebalance_cb(conf, rebalanced);
    else rd_kafka_conf_set_dr_msg_cb(conf, delivered);
    rd_kafka_t *rk = rk_client_new(type, conf, error, sizeof error);
    if (!rk) {
        rk_say("ERROR", "%s", error);
        exit(1);
    }
    return rk;
}

static void tutorial_subscribe(struct tutorial *t)
{
    struct strbuf why = {0};
    rd_kafka_poll_set_consumer(t->rk);
    if (subscription_set_one(t->rk, t->o->topic, NULL, &why)) {
        rk_say("ERROR", "%s", why.s);
        t->fatal = "the consumer cannot subscribe";
    }
    strbuf_fini(&why);
}

int tutorial_run(const struct tutorial_options *o)
{
    struct tutorial t = {.o = o, .batch = xcalloc((size_t)o->poll_records_max, sizeof *t.batch)};
    t.rk = rk_new(&t, RD_KAFKA_CONSUMER, o->consumer);
    if (o->producer) t.producer = rk_new(&t, RD_KAFKA_PRODUCER, o->producer);
    tutorial_subscribe(&t);
    look_consumer(o->look, t.rk);
    while (!t.ending && !t.fatal) {
        tutorial_poll(&t);
        if (t.batch_n) tutorial_batch(&t);
        tutorial_signals(&t);
    }
    look_end(o->look);
    if (!rk_consumer_close(t.rk, RK_CLOSE_MS))
        rk_say("WARN", "The consumer did not leave its group in time.");
    rk_client_free(t.rk);
    if (t.producer) rd_kafka_flush(t.producer, DEAD_MS);
    if (t.producer) rk_client_free(t.producer);
    free(t.batch);
    if (!t.fatal) return 0;
    rk_say("ERROR", "%s", t.fatal);
    return 1;
}
