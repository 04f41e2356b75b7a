/* A record is sent once, whatever comes of it:
 *
 *   acks_topic_write -> send_next --answer or none--> told -> send_next, with the next beat
 *   acks_topic_end -> send_last, acks=all, until it is there -> fetched, up to that one -> over
 *
 * Each topic has a client of its own: a broker answers the requests of a connection one after the other. */
#include "experiment/acks_topic.h"
#include "base/text.h"
#include "client/producer.h"
#include "client/reader.h"
#include "kp/metadata.h"

#include <stdio.h>
#include <stdlib.h>

#define BEAT_MS 20
#define ANSWER_MS 2000 /* so long a broker waits for its followers */

struct sent {
    int32_t at_ms, told_ms;
    int16_t code; /* 0: acknowledged */
    bool there;
};
struct acks_topic {
    struct shard *shard;
    char name[64];
    struct client *client;
    int32_t leader; /* -1: there is none */
    int64_t began_ns, ended_ms;
    struct timer beat;
    struct sent *sent;
    int32_t sent_n, sent_cap;
    struct producer producer;
    char value[16]; /* of the record that is being sent */
    struct reader reader;
    int64_t last; /* offset of the last record */
    bool ending, over;
};

static int32_t now_ms(const struct acks_topic *t)
{
    return (int32_t)((os_mono_ns(t->shard->os) - t->began_ns) / 1000000);
}

/* ---- writing ---- */
static void send_record(struct acks_topic *t, const char *value)
{
    producer_add(&t->producer, &(struct producer_record){.time_ms = -1, .value = slice_cstr(value)});
    producer_flush(&t->producer);
}
static void send_next(struct acks_topic *t)
{
    if ((size_t)t->sent_n == (size_t)t->sent_cap)
        t->sent = xrealloc(t->sent, (size_t)(t->sent_cap = t->sent_cap * 2 + 256) * sizeof *t->sent);
    snprintf(t->value, sizeof t->value, "%d", t->sent_n);
    t->sent[t->sent_n++] = (struct sent){.at_ms = now_ms(t)};
    send_record(t, t->value);
}
static void beat(struct timer *timer, struct shard *s)
{
    struct acks_topic *t = CONTAINER_OF(timer, struct acks_topic, beat);
    if (t->ending) return;
    timer_set_ms(s, timer, BEAT_MS);
    if (!producer_busy(&t->producer)) send_next(t);
}
static int16_t told_code(const struct acks_topic *t, int rc)
{
    if (rc == 0 || t->producer.error) return t->producer.error;
    if (t->leader < 0) return KERR_LEADER_NOT_AVAILABLE;
    return rc == ERR_REQUEST_TIMED_OUT ? KERR_REQUEST_TIMED_OUT : KERR_NETWORK_EXCEPTION;
}
static void send_last(struct acks_topic *t);
static void told(struct producer *p)
{
    struct acks_topic *t = CONTAINER_OF(p, struct acks_topic, producer);
    struct sent *s = &t->sent[t->sent_n - 1];
    s->told_ms = now_ms(t);
    s->code = told_code(t, p->rc);
    producer_discard(p);
    if (t->ending) send_last(t);
}

/* ---- reading ---- */
static void fetched(struct reader *reader)
{
    struct acks_topic *t = CONTAINER_OF(reader, struct acks_topic, reader);
    for (struct reader_batch b; reader_next_batch(reader->partitions, &b);)
        for (struct record r; reader_next_record(&b, &r);) {
            char value[16];
            snprintf(value, sizeof value, "%.*s", (int)r.value.n, (const char *)r.value.p);
            long n = text_leading_i64(value, -1);
            if (r.offset < t->last && n >= 0 && n < t->sent_n) t->sent[n].there = true;
        }
    t->over = reader->partitions->offset > t->last;
    if (!t->over) reader_fetch(reader, fetched);
}

/* One more record that all replicas have, so that who reads knows where the end is. */
static void last_acknowledged(struct producer *p, int32_t partition, int64_t offset, int32_t count)
{
    (void)partition, (void)count;
    CONTAINER_OF(p, struct acks_topic, producer)->last = offset;
}
static void last_told(struct producer *p)
{
    struct acks_topic *t = CONTAINER_OF(p, struct acks_topic, producer);
    if (!producer_flush(p)) reader_fetch(&t->reader, fetched);
}
static void send_last(struct acks_topic *t)
{
    t->producer.conf.acks = -1;
    t->producer.conf.delivery = PRODUCER_AT_LEAST_ONCE;
    t->producer.conf.acknowledged = last_acknowledged;
    t->producer.conf.done = last_told;
    send_record(t, "end");
}

/* ---- */
void acks_topic_learn(struct acks_topic *t, const struct kp_metadata_response *m, int topic)
{
    struct kp_metadata_response own = *m;
    own.topics = &m->topics[topic];
    own.topics_n = 1;
    client_learn(t->client, &own);
    t->leader = own.topics[0].partitions_n ? own.topics[0].partitions[0].leader_id : -1;
}
void acks_topic_write(struct acks_topic *t)
{
    t->began_ns = os_mono_ns(t->shard->os);
    timer_set_ms(t->shard, &t->beat, 0);
}
void acks_topic_end(struct acks_topic *t)
{
    t->ending = true;
    t->ended_ms = now_ms(t);
    if (!producer_busy(&t->producer)) send_last(t);
}
bool acks_topic_over(const struct acks_topic *t)
{
    return t->over;
}
const char *acks_topic_name(const struct acks_topic *t)
{
    return t->name;
}

static void count_error(struct acks_count *out, int16_t code)
{
    int i = 0;
    while (i < ACKS_ERRORS - 1 && out->errors[i].code && out->errors[i].code != code) i++;
    out->errors[i].code = code;
    out->errors[i].n++;
}
void acks_topic_count(const struct acks_topic *t, struct acks_count *out)
{
    int64_t last_ms = 0;
    *out = (struct acks_count){.sent = t->sent_n};
    for (int32_t i = 0; i < t->sent_n; i++) {
        const struct sent *s = &t->sent[i];
        int slot = (int)min_i64(s->at_ms / ACKS_SLOT_MS, ACKS_SLOTS - 1);
        if (s->code) {
            out->refused++;
            out->there += s->there;
            out->slots[slot].refused++;
            count_error(out, s->code);
            continue;
        }
        out->acknowledged++;
        out->lost += !s->there;
        if (s->there) out->slots[slot].kept++;
        else out->slots[slot].lost++;
        out->still_ms = max_i64(out->still_ms, s->told_ms - last_ms);
        last_ms = s->told_ms;
    }
    out->still_ms = max_i64(out->still_ms, t->ended_ms - last_ms);
}

struct acks_topic *acks_topic_new(struct shard *s, const char *bootstrap, const char *name, int16_t acks)
{
    struct acks_topic *t = xcalloc(1, sizeof *t);
    struct client_conf conf = {.bootstrap = bootstrap, .client_id = "acks"};
    struct strbuf why;
    strbuf_init(&why);
    int rc = client_new(s, &conf, &t->client, &why);
    ASSERT(rc == 0);
    strbuf_fini(&why);
    t->shard = s;
    t->leader = -1;
    t->beat.fire = beat;
    snprintf(t->name, sizeof t->name, "%s", name);
    struct producer_conf producer = {.topic = slice_cstr(t->name),
                                     .partitions_n = 1,
                                     .node = PRODUCER_LEADER,
                                     .delivery = PRODUCER_AT_MOST_ONCE,
                                     .acks = acks,
                                     .broker_timeout_ms = ANSWER_MS,
                                     .timeout_ms = ANSWER_MS + 500,
                                     .done = told};
    producer_init(&t->producer, t->client, &producer);
    reader_init(&t->reader, t->client,
                (struct reader_conf){.node = READER_LEADER, .wait_ms = 100, .bytes_min = 1});
    reader_add(&t->reader, slice_cstr(t->name), 0, 0);
    return t;
}
void acks_topic_free(struct acks_topic *t)
{
    timer_cancel(t->shard, &t->beat);
    producer_fini(&t->producer);
    reader_fini(&t->reader);
    client_free(t->client);
    free(t->sent);
    free(t);
}
