/* Writes the records that a share group gives up to its dead-letter topic (KIP-1191), one batch at a time.
 *
 *   dead_letters_send -> letters_write --no topic--> auto_create_topics --+
 *                          |   ^--log_warm                                v
 *                          +--> the leader, here or elsewhere ------> letters_end
 *
 * A failed write is retried, so a dead letter is written at least once. Only if the settings rule the topic
 * out are the records archived without letters, as in Kafka. */
#include "membership/create.h"
#include "host/hosted.h"
#include "replica/nodes.h"
#include "kp/produce.h"
#include "part/lookup.h"
#include "queue/queue_int.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define CONFIG_TOPIC 2 /* Kafka's ConfigResource types */
#define CONFIG_GROUP 32
#define TOPIC_ENABLE "errors.deadletterqueue.group.enable"
#define LETTERS_MAX 1000
#define LETTER_BYTES 512 /* at most, besides key, value and the group's name */
#define RETRY_MS 1000
#define DOWNLOAD_MS 50
#define WRITE_MS 10000

struct dead_letters {
    struct queue *q;
    uint64_t generation, saved;
    int64_t end; /* of the offsets that it covers */
    bool several;
    struct slice topic;
    struct uuid topic_id;
    int32_t partition;
    int home;
    struct kp_writer batch;
    struct log_warm warm;
    struct auto_create create;
    struct os_msg msg;
    struct part_append append;
};

static struct slice setting(const struct broker *b, int8_t type, struct slice of, const char *name)
{
    struct slice s = image_config(image_configs(&b->image, type, of), slice_cstr(name));
    while (s.n && s.p[0] <= ' ') s.p++, s.n--;
    while (s.n && s.p[s.n - 1] <= ' ') s.n--;
    return s;
}

static bool is_true(struct slice s)
{
    return s.n == 4 && strncasecmp((const char *)s.p, "true", 4) == 0;
}

struct slice dead_letters_topic(const struct broker *b, struct slice group)
{
    struct slice name = setting(b, CONFIG_GROUP, group, "errors.deadletterqueue.topic.name");
    return name.n && image_feature(&b->image, "share.version") >= 2 ? name : KP_EMPTY;
}

void dead_letters_free(struct dead_letters *d)
{
    kp_writer_fini(&d->batch);
    slice_drop(&d->topic);
    free(d->append.bad_records);
    free(d);
}

static void letters_close(struct dead_letters *d, int64_t pause_ms)
{
    d->q->letters = NULL;
    d->q->letters_ms = os_mono_ms(d->q->b->shard->os) + pause_ms;
    queue_poke(d->q);
    dead_letters_free(d);
}

static void letters_end(struct dead_letters *d, int err)
{
    struct queue *q = d->q;
    /* The topic will never take this batch: it is compacted and a letter has no key, for example. */
    bool refused =
        err == ERR_INVALID_RECORD || err == ERR_MESSAGE_TOO_LARGE || err == ERR_RECORD_LIST_TOO_LARGE;
    if (refused && d->several) {
        q->letters_singly_end = d->end;
        letters_close(d, 0);
        return;
    }
    if (err)
        queue_warn(q, refused ? "records are archived without dead letters" : "cannot write dead letters yet",
                   err_text(err));
    if ((!err || refused) && d->generation == q->generation) window_archive(&q->window, d->end, d->saved);
    letters_close(d, err && !refused ? RETRY_MS : 0);
}

/* ---- the batch ---- */
static void letter_add(const struct queue *q, const struct part *p, struct batch_builder *to,
                       const struct record *r, int deliveries)
{
    char partition[12], offset[24], count[12];
    snprintf(partition, sizeof partition, "%d", p->index);
    snprintf(offset, sizeof offset, "%lld", (long long)r->offset);
    snprintf(count, sizeof count, "%d", deliveries);
    const char *why = deliveries >= q->window.rules.deliveries_max
                          ? "Offset delivery count exceeded the threshold."
                          : "Offset rejected by client.";
    const struct record_header headers[] = {
        {slice_cstr("__dlq.errors.topic"), slice_cstr(p->topic)},
        {slice_cstr("__dlq.errors.partition"), slice_cstr(partition)},
        {slice_cstr("__dlq.errors.offset"), slice_cstr(offset)},
        {slice_cstr("__dlq.errors.group"), q->key.group},
        {slice_cstr("__dlq.errors.delivery.count"), slice_cstr(count)},
        {slice_cstr("__dlq.errors.message"), slice_cstr(why)},
    };
    batch_add(to, os_wall_ms(q->b->shard->os), r->key, r->value, headers, NELEMS(headers));
}

/* Letters for the due offsets below end. originals: their records, or NULL. */
static int letters_build(struct dead_letters *d, const struct part *p, struct record_iter *originals,
                         int64_t end, size_t bytes_max)
{
    const struct window_run *run;
    struct batch_builder b;
    struct record original = {.offset = -1};
    batch_builder_init(&b);
    while (b.count < LETTERS_MAX && (run = window_dead(&d->q->window, d->end)) != NULL) {
        struct record r = {.offset = max_i64(run->first, d->end)};
        if (r.offset >= end) break;
        while (originals && original.offset < r.offset)
            if (!record_next(originals, &original)) originals = NULL;
        if (originals && original.offset == r.offset) r = original;
        if (batch_builder_bytes(&b) + LETTER_BYTES + d->q->key.group.n + r.key.n + r.value.n > bytes_max) {
            if (b.count) break;
            r.key = r.value = (struct slice){0}; /* a key alone would pass for a tombstone */
        }
        letter_add(d->q, p, &b, &r, run->deliveries);
        d->end = r.offset + 1;
        if (r.offset < d->q->letters_singly_end) break;
    }
    d->several = b.count > 1;
    int rc = batch_finish(&b, &d->batch);
    batch_builder_fini(&b);
    return rc;
}

static int letters_read(struct dead_letters *d, struct part *p, int64_t first, size_t bytes_max)
{
    struct log_range range = {0};
    struct lookup_batch from;
    const struct part_read read = {.offset = first, .isolation = PART_READ_REPLICA, .at_least_one = true};
    int rc = 0;
    if (is_true(setting(d->q->b, CONFIG_GROUP, d->q->key.group, "errors.deadletterqueue.copy.record.enable")))
        rc = part_read(p, &read, &range);
    if (rc == ERR_CORRUPT_MESSAGE) part_note_read(p, rc, NULL);
    if (rc == ERR_OFFSET_OUT_OF_RANGE || rc == ERR_CORRUPT_MESSAGE)
        return letters_build(d, p, NULL, first + 1, bytes_max);
    if (rc) return rc;
    if (!range.seg) return letters_build(d, p, NULL, INT64_MAX, bytes_max);
    rc = lookup_batch_init(&from, p, &range);
    /* Consumers reject a batch that cannot be decoded; its letters have headers only. */
    if (rc != ERR_BUSY && rc != ERR_IO)
        rc = letters_build(d, p, rc ? NULL : &from.records, max_i64(from.head.last_offset, first) + 1,
                           bytes_max);
    lookup_batch_fini(&from);
    log_seg_put(range.seg);
    return rc;
}

/* ---- to a leader on this node ---- */
static void append_home(struct os_msg *m, void *owner)
{
    struct dead_letters *d = CONTAINER_OF(m, struct dead_letters, msg);
    (void)owner;
    letters_end(d, d->append.err);
}

static void append_done(struct part_append *a, struct shard *s)
{
    struct dead_letters *d = CONTAINER_OF(a, struct dead_letters, append);
    d->msg.run = append_home;
    shard_send(s, d->home, &d->msg);
}

static void append_there(struct os_msg *m, void *owner)
{
    struct dead_letters *d = CONTAINER_OF(m, struct dead_letters, msg);
    struct shard *s = owner;
    struct part *p;
    d->append.records = kp_writer_slice(&d->batch);
    d->append.err = hosted_part(s->broker, d->topic_id, d->partition, -1, true, &p);
    if (d->append.err) append_done(&d->append, s);
    else part_append(p, &d->append);
}

/* ---- to another node ---- */
struct letters_call {
    struct node_call node;
    struct dead_letters *d;
    struct kp_produce_request request;
    struct kp_produce_request_topic_produce_data topic;
    struct kp_produce_request_partition_produce_data partition;
    struct kp_produce_response response;
};

static void letters_answered(struct node_call *n, int rc)
{
    struct letters_call *x = CONTAINER_OF(n, struct letters_call, node);
    const struct kp_produce_response *r = &x->response;
    if (rc == 0 && (r->responses_n != 1 || r->responses[0].partition_responses_n != 1)) rc = ERR_FORMAT;
    letters_end(x->d, rc ? rc : err_of_kafka(r->responses[0].partition_responses[0].error_code));
    node_call_free(n);
}

static void letters_call(struct dead_letters *d, int32_t leader)
{
    struct letters_call *x = xcalloc(1, sizeof *x);
    x->d = d;
    x->partition.index = d->partition;
    x->partition.records.s = kp_writer_slice(&d->batch);
    x->topic = (struct kp_produce_request_topic_produce_data){d->topic, d->topic_id, &x->partition, 1};
    x->request = (struct kp_produce_request){
        .acks = -1, .timeout_ms = WRITE_MS, .topic_data = &x->topic, .topic_data_n = 1};
    x->node.call.key = KP_API_PRODUCE;
    x->node.call.req = &x->request;
    x->node.call.resp = &x->response;
    x->node.done = letters_answered;
    node_call(d->q->b, leader, &x->node);
}

/* ---- the topic ---- */
/* The right to change a group's settings must not give write access to arbitrary topics. */
static const char *topic_refusal(const struct broker *b, struct slice name, bool exists)
{
    struct slice prefix = slice_cstr(conf_str(&b->conf, CONF_ERRORS_DEADLETTERQUEUE_TOPIC_NAME_PREFIX));
    if (!name.n) return "the group no longer has a dead-letter topic";
    if (topic_is_internal(name)) return "the dead-letter topic is internal";
    if (prefix.n && !slice_eq(slice_of(name.p, min_size(name.n, prefix.n)), prefix))
        return "the topic's name does not start with errors.deadletterqueue.topic.name.prefix";
    if (exists)
        return is_true(setting(b, CONFIG_TOPIC, name, TOPIC_ENABLE))
                   ? NULL
                   : "the dead-letter topic needs " TOPIC_ENABLE "=true";
    return conf_bool(&b->conf, CONF_ERRORS_DEADLETTERQUEUE_AUTO_CREATE_TOPICS_ENABLE)
               ? NULL
               : "the dead-letter topic does not exist";
}

static void topic_created(struct auto_create *c, struct shard *home)
{
    struct dead_letters *d = CONTAINER_OF(c, struct dead_letters, create);
    letters_close(d, image_topic(&home->broker->image, d->topic) ? 0 : RETRY_MS);
}

static void letters_write(struct log_warm *warm, void *owner)
{
    struct dead_letters *d = CONTAINER_OF(warm, struct dead_letters, warm);
    struct broker *b = d->q->b;
    const struct image_topic *t = image_topic(&b->image, d->topic);
    const struct window_run *run = window_dead(&d->q->window, 0);
    struct part *p = queue_part(d->q);
    struct conf_topic conf;
    if (!t || !t->parts_n || !run || !p || d->generation != d->q->generation) {
        letters_close(d, RETRY_MS);
        return;
    }
    broker_topic_conf(b, t, &conf);
    d->saved = d->q->window.saved;
    d->topic_id = t->id;
    d->partition = p->index % t->parts_n;
    d->msg.run = append_there;
    part_read_begin(p, warm->tries >= LOG_WARM_TRIES);
    int rc = letters_read(d, p, run->first, (size_t)conf.max_message_bytes);
    part_read_end(p, rc);
    int32_t leader = t->parts[d->partition].leader;
    if (rc == ERR_BUSY) log_warm(p->log, warm);
    else if (rc == PART_PENDING) letters_close(d, DOWNLOAD_MS);
    else if (rc || leader < 0) letters_end(d, rc ? rc : ERR_LEADER_NOT_AVAILABLE);
    else if (leader == b->node->id) shard_send(owner, broker_part_shard(b, t->id, d->partition), &d->msg);
    else letters_call(d, leader);
}

void dead_letters_send(struct queue *q)
{
    VERIFY(q->settling); /* invariant 4 */
    struct slice topic = dead_letters_topic(q->b, q->key.group);
    bool exists = image_topic(&q->b->image, topic) != NULL;
    const char *refusal = topic_refusal(q->b, topic, exists);
    if (refusal) {
        queue_warn(q, "records are archived without dead letters", refusal);
        window_archive(&q->window, INT64_MAX, q->window.saved);
        queue_poke(q);
        return;
    }
    struct dead_letters *d = q->letters = xcalloc(1, sizeof *d);
    d->q = q;
    d->generation = q->generation;
    d->topic = slice_own(topic);
    d->home = q->b->shard->id;
    d->append = (struct part_append){.acks_all = true, .timeout_ms = WRITE_MS, .done = append_done};
    d->warm.again = letters_write;
    d->create =
        (struct auto_create){.names = &d->topic, .names_n = 1, .dead_letters = true, .done = topic_created};
    kp_writer_init(&d->batch, 0);
    if (exists) letters_write(&d->warm, q->b->shard);
    else auto_create_topics(q->b, &d->create);
}
