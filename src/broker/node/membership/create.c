/* Topics that are created because somebody mentioned them. */
#include "membership/create.h"
#include "controller/controller.h"
#include "base/hash.h"
#include "membership/ask.h"
#include "conf/conf_tiers.h"
#include "kp/create_topics.h"
#include "tiered/event.h"
#include "base/text.h"

#include <stdio.h>
#include <stdlib.h>

#define AUTO_CREATE_MS 10000
#define PATIENCE_MS 1000

/* The settings of an internal topic, as Kafka gives them to it. */
struct internal {
    struct kp_create_topics_request_creatable_topic_config v[6];
    int n;
    char segment[24], min_isr[24], retention[24];
};
static void set(struct internal *x, const char *name, const char *value)
{
    x->v[x->n++] =
        (struct kp_create_topics_request_creatable_topic_config){slice_cstr(name), slice_cstr(value)};
}

/* x outlives t. */
static void internal_settings(const struct conf *c, struct slice name,
                              struct kp_create_topics_request_creatable_topic *t, struct internal *x)
{
    enum conf_id parts = CONF_OFFSETS_TOPIC_NUM_PARTITIONS, rf = CONF_OFFSETS_TOPIC_REPLICATION_FACTOR,
                 seg = CONF_OFFSETS_TOPIC_SEGMENT_BYTES;
    bool txns = slice_eq_cstr(name, "__transaction_state"),
         shares = slice_eq_cstr(name, "__share_group_state");
    if (txns) {
        parts = CONF_TRANSACTION_STATE_LOG_NUM_PARTITIONS;
        rf = CONF_TRANSACTION_STATE_LOG_REPLICATION_FACTOR;
        seg = CONF_TRANSACTION_STATE_LOG_SEGMENT_BYTES;
    } else if (shares) {
        parts = CONF_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS;
        rf = CONF_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR;
        seg = CONF_SHARE_COORDINATOR_STATE_TOPIC_SEGMENT_BYTES;
    }
    t->num_partitions = (int32_t)conf_i64(c, parts);
    t->replication_factor = (int16_t)conf_i64(c, rf);
    snprintf(x->segment, sizeof x->segment, "%lld", (long long)conf_i64(c, seg));
    snprintf(x->min_isr, sizeof x->min_isr, "%lld",
             (long long)conf_i64(c, shares ? CONF_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR
                                           : CONF_TRANSACTION_STATE_LOG_MIN_ISR));
    /* A small cluster's settings rarely mention share groups, which then would never get their topic. */
    if (shares && !c->settings[rf].text[CONF_LAYER_STATIC].p)
        t->replication_factor =
            (int16_t)min_i64(t->replication_factor, conf_i64(c, CONF_OFFSETS_TOPIC_REPLICATION_FACTOR));
    if (shares && t->replication_factor < 3 &&
        !c->settings[CONF_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR].text[CONF_LAYER_STATIC].p)
        snprintf(x->min_isr, sizeof x->min_isr, "1");
    x->n = 0;
    set(x, "cleanup.policy", shares ? "delete" : "compact");
    if (shares) set(x, "retention.ms", "-1");
    set(x, "compression.type", txns ? "uncompressed" : "producer");
    set(x, "segment.bytes", x->segment);
    if (txns || shares) set(x, "min.insync.replicas", x->min_isr);
    if (txns) set(x, "unclean.leader.election.enable", "false");
    t->configs = x->v;
    t->configs_n = x->n;
}

static void tiers_settings(const struct broker *b, struct kp_create_topics_request_creatable_topic *t,
                           struct internal *x)
{
    struct conf_tiers_topic c = conf_tiers_topic(&b->conf, b->image.brokers_n);
    t->num_partitions = c.partitions_n;
    t->replication_factor = c.replication_factor;
    snprintf(x->min_isr, sizeof x->min_isr, "%d", c.min_isr);
    snprintf(x->retention, sizeof x->retention, "%lld", (long long)c.retention_ms);
    x->n = 0;
    set(x, "cleanup.policy", "delete");
    set(x, "retention.ms", x->retention);
    set(x, "retention.bytes", "-1"); /* or log.retention.bytes would make brokers forget segments */
    set(x, "min.insync.replicas", x->min_isr);
    set(x, "remote.storage.enable", "false");
    set(x, "unclean.leader.election.enable", "false");
    t->configs = x->v;
    t->configs_n = x->n;
}

static void dead_letter_settings(struct kp_create_topics_request_creatable_topic *t, struct internal *x)
{
    x->n = 0;
    set(x, "errors.deadletterqueue.group.enable", "true");
    set(x, "message.timestamp.type", "CreateTime");
    t->configs = x->v;
    t->configs_n = x->n;
}

/* False: it needs no creation. */
static bool auto_one(struct broker *zero, struct ctl_now *now, struct slice name, bool dead_letters,
                     struct ctl_records *rs, int64_t *parts, struct strbuf *why)
{
    struct kp_create_topics_request_creatable_topic t;
    struct internal settings;
    struct uuid id;
    int32_t n = 0;
    kp_create_topics_request_creatable_topic_init(&t);
    t.name = name;
    t.num_partitions = -1;
    t.replication_factor = -1;
    if (slice_eq_cstr(name, TIERED_TOPIC)) tiers_settings(zero, &t, &settings);
    else if (topic_is_internal(t.name)) internal_settings(&zero->conf, t.name, &t, &settings);
    else if (dead_letters) dead_letter_settings(&t, &settings);
    int before = rs->n;
    int rc = ctl_create_topic(&zero->image, now, &t, rs, &id, &n, why);
    if (rc) ctl_records_cut(rs, before);
    *parts += n;
    return rc == 0 || rc == ERR_TOPIC_ALREADY_EXISTS;
}

static bool name_eq(const void *a, const void *b)
{
    return slice_eq(*(const struct slice *)a, *(const struct slice *)b);
}

static bool is_repeated(const struct broker *b, struct map *seen, const struct slice *name)
{
    uint64_t hash = hash_bytes(b->hash_seed, name->p, name->n);
    if (map_get(seen, hash, name, name_eq)) return true;
    map_put(seen, hash, (void *)(uintptr_t)name);
    return false;
}

/* All of them or, beyond what one request may create, none, as in Kafka. One line tells of any number that
 * could not be created. */
static void auto_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    struct auto_create *c = CONTAINER_OF(op, struct auto_create, op);
    struct map seen;
    struct strbuf why, first;
    int64_t parts = 0;
    int refused = 0;
    strbuf_init(&why);
    strbuf_init(&first);
    map_init(&seen);
    for (int i = 0; i < c->names_n && parts <= CTL_PARTITIONS_MAX; i++) {
        if (is_repeated(zero, &seen, &c->names[i])) continue;
        if (!auto_one(zero, now, c->names[i], c->dead_letters, rs, &parts, &why) && refused++ == 0) {
            text_add_printable(&first, slice_of(c->names[i].p, min_size(c->names[i].n, 249)));
            strbuf_printf(&first, ": %s", strbuf_cstr(&why));
        }
        strbuf_reset(&why);
    }
    if (refused)
        logline(LOG_WARN, "controller", "cannot auto-create %d topics; the first error was: %s", refused,
                strbuf_cstr(&first));
    if (parts > CTL_PARTITIONS_MAX) {
        ctl_records_cut(rs, 0);
        logline(
            LOG_WARN, "controller",
            "cannot auto-create topics: the missing topics in one request would need more than %d partitions",
            CTL_PARTITIONS_MAX);
    }
    strbuf_fini(&why);
    strbuf_fini(&first);
    map_fini(&seen);
}

static void auto_done(struct ctl_op *op, struct shard *home)
{
    struct auto_create *c = CONTAINER_OF(op, struct auto_create, op);
    c->done(c, home);
}

/* ---- at another node's controller ---- */
struct auto_ask {
    struct controller_ask ask;
    struct auto_create *c; /* NULL: it has stopped waiting */
    struct timer patience;
    struct arena arena;
    struct kp_create_topics_request req;
    struct kp_create_topics_response resp;
};

static int16_t auto_code(const struct client_call *c)
{
    const struct kp_create_topics_response *r = c->resp;
    return r->topics_n && r->topics[0].error_code == KERR_NOT_CONTROLLER ? KERR_NOT_CONTROLLER : 0;
}

/* Who mentioned the topics asks again until they are there: the image has them soon. */
static void auto_answered(struct controller_ask *a, struct shard *home)
{
    struct auto_ask *x = CONTAINER_OF(a, struct auto_ask, ask);
    struct auto_create *c = x->c;
    for (int32_t i = 0; a->rc == 0 && i < x->resp.topics_n; i++) {
        const struct kp_create_topics_response_creatable_topic_result *t = &x->resp.topics[i];
        if (t->error_code && t->error_code != KERR_TOPIC_ALREADY_EXISTS)
            logline(LOG_WARN, "broker", "cannot auto-create topic %.*s: %.*s", (int)t->name.n,
                    (const char *)t->name.p, (int)t->error_message.n, (const char *)t->error_message.p);
    }
    if (a->rc) logline(LOG_WARN, "broker", "cannot auto-create topics: %s", strbuf_cstr(&a->call.why));
    arena_fini(&x->arena);
    controller_ask_fini(a);
    timer_cancel(home, &x->patience);
    free(x);
    if (c) c->done(c, home);
    else home->broker->creations_overdue--;
}

static void auto_overdue(struct timer *t, struct shard *home)
{
    struct auto_ask *x = CONTAINER_OF(t, struct auto_ask, patience);
    struct auto_create *c = x->c;
    x->c = NULL;
    home->broker->creations_overdue++;
    c->done(c, home);
}

static void auto_skipped(struct os_msg *m, void *owner)
{
    struct auto_create *c = CONTAINER_OF(m, struct auto_create, op.msg);
    c->done(c, owner);
}

/* Returns -1, which leaves the choice to the controller, unless this broker sets it (KAFKA-19655). */
static int64_t own_default(const struct broker *b, enum conf_id id)
{
    return conf_source(&b->conf, id) == CONF_SOURCE_DEFAULT ? -1 : conf_i64(&b->conf, id);
}

static void auto_ask_others(struct broker *b, struct auto_create *c)
{
    if (c->holds_connection && b->creations_overdue) {
        c->op.msg = (struct os_msg){.run = auto_skipped};
        os_post(b->shard->os, b->shard->os, &c->op.msg);
        return;
    }

    struct auto_ask *x = xcalloc(1, sizeof *x);
    struct kp_create_topics_request *q = &x->req;
    struct map seen;
    map_init(&seen);
    x->c = c;
    arena_init(&x->arena);
    kp_create_topics_request_init(q);
    q->topics = arena_zalloc(&x->arena, (size_t)c->names_n, sizeof *q->topics);
    q->timeout_ms = AUTO_CREATE_MS;
    for (int i = 0; i < c->names_n; i++) {
        struct kp_create_topics_request_creatable_topic *t = &q->topics[q->topics_n];
        if (image_topic(&b->image, c->names[i]) || is_repeated(b, &seen, &c->names[i])) continue;
        kp_create_topics_request_creatable_topic_init(t);
        t->name = arena_slice_dup(&x->arena, c->names[i]);
        t->num_partitions = (int32_t)own_default(b, CONF_NUM_PARTITIONS);
        t->replication_factor = (int16_t)own_default(b, CONF_DEFAULT_REPLICATION_FACTOR);
        if (slice_eq_cstr(t->name, TIERED_TOPIC))
            tiers_settings(b, t, arena_alloc(&x->arena, sizeof(struct internal)));
        else if (topic_is_internal(t->name))
            internal_settings(&b->conf, t->name, t, arena_alloc(&x->arena, sizeof(struct internal)));
        else if (c->dead_letters) dead_letter_settings(t, arena_alloc(&x->arena, sizeof(struct internal)));
        q->topics_n++;
    }
    map_fini(&seen);
    controller_ask_init(&x->ask);
    x->ask.call.key = KP_API_CREATE_TOPICS;
    x->ask.call.req = q;
    x->ask.call.resp = &x->resp;
    x->ask.call.code = auto_code;
    x->ask.call.timeout_ms = AUTO_CREATE_MS;
    x->ask.done = auto_answered;
    x->patience.fire = auto_overdue;
    if (c->holds_connection) timer_set_ms(b->shard, &x->patience, PATIENCE_MS);
    controller_ask(b, &x->ask);
}

void auto_create_topics(struct broker *b, struct auto_create *c)
{
    if (!conf_alone(&b->conf)) {
        auto_ask_others(b, c);
        return;
    }
    c->op.build = auto_build;
    c->op.done = auto_done;
    ctl_submit(b, &c->op);
}
