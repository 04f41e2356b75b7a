/* The records of consumer groups in __consumer_offsets, as Kafka 4.4 has them: the epoch, then for each
 * member what it said, what it shall have and what it has. */
#include "grp/grp_consumer.h"
#include "kp/consumer_group_current_member_assignment_record.h"
#include "kp/consumer_group_member_metadata_record.h"
#include "kp/consumer_group_metadata_record.h"
#include "kp/consumer_group_partition_metadata_record.h"
#include "kp/consumer_group_regular_expression_record.h"
#include "kp/consumer_group_target_assignment_member_record.h"
#include "kp/consumer_group_target_assignment_metadata_record.h"

#include <stdlib.h>

/* ---- writing ---- */
static void log_epoch(struct grp_ctx *c, struct grp_group *g)
{
    const struct kp_consumer_group_metadata_key key = {g->id};
    const struct kp_consumer_group_metadata_value v = {g->consumer->epoch, g->consumer->hash};
    RECORD(c, g, consumer_group_metadata, CONSUMER_GROUP_METADATA, &key, &v);
    g->recorded = true;
}
static void log_assignment_epoch(struct grp_ctx *c, struct grp_group *g)
{
    const struct kp_consumer_group_target_assignment_metadata_key key = {g->id};
    const struct kp_consumer_group_target_assignment_metadata_value v = {g->consumer->assignment_epoch,
                                                                         g->consumer->assigned_ms};
    RECORD(c, g, consumer_group_target_assignment_metadata, CONSUMER_GROUP_TARGET_ASSIGNMENT_METADATA, &key,
           &v);
}
static void log_member(struct grp_ctx *c, struct grp_group *g, const struct grp_reader *m)
{
    const struct kp_consumer_group_member_metadata_key key = {g->id, m->id};
    struct kp_consumer_group_member_metadata_value v;
    struct kp_consumer_group_member_metadata_value_classic_member_metadata classic;
    kp_consumer_group_member_metadata_value_init(&v);
    v.instance_id = m->instance_id;
    v.rack_id = m->rack_id;
    v.client_id = m->client_id;
    v.client_host = m->client_host;
    v.subscribed_topic_names = m->topics;
    v.subscribed_topic_names_n = (int32_t)m->topics_n;
    v.subscribed_topic_regex = m->regex;
    v.rebalance_timeout_ms = m->rebalance_timeout_ms;
    v.server_assignor = m->assignor;
    if (m->classic) {
        kp_consumer_group_member_metadata_value_classic_member_metadata_init(&classic);
        classic.session_timeout_ms = m->session_timeout_ms;
        classic.supported_protocols = xcalloc(m->protocols_n + 1, sizeof *classic.supported_protocols);
        for (size_t i = 0; i < m->protocols_n; i++)
            classic.supported_protocols[classic.supported_protocols_n++] =
                (struct kp_consumer_group_member_metadata_value_classic_protocol){m->protocols[i].name,
                                                                                  m->protocols[i].metadata};
        v.classic_member_metadata = &classic;
    }
    RECORD(c, g, consumer_group_member_metadata, CONSUMER_GROUP_MEMBER_METADATA, &key, &v);
    if (m->classic) free(classic.supported_protocols);
}
static void log_target(struct grp_ctx *c, struct grp_group *g, const struct grp_reader *m)
{
    const struct kp_consumer_group_target_assignment_member_key key = {g->id, m->id};
    struct kp_consumer_group_target_assignment_member_value v = {0};
    v.topic_partitions = arena_zalloc(&c->e->arena, m->target.n, sizeof *v.topic_partitions);
    int32_t *numbers = arena_zalloc(&c->e->arena, m->target.n, sizeof *numbers);
    for (size_t i = 0; i < m->target.n; i++) {
        const struct grp_tp *tp = &m->target.v[i];
        if (!i || !uuid_eq(tp->topic, tp[-1].topic)) {
            v.topic_partitions[v.topic_partitions_n].topic_id = tp->topic;
            v.topic_partitions[v.topic_partitions_n++].partitions = numbers + i;
        }
        numbers[i] = tp->partition;
        v.topic_partitions[v.topic_partitions_n - 1].partitions_n++;
    }
    RECORD(c, g, consumer_group_target_assignment_member, CONSUMER_GROUP_TARGET_ASSIGNMENT_MEMBER, &key, &v);
}
typedef struct kp_consumer_group_current_member_assignment_value_topic_partitions current_topic;
static current_topic *current_topics(struct arena *a, const struct grp_tps *s, int32_t *n)
{
    current_topic *v = arena_zalloc(a, s->n, sizeof *v);
    int32_t *numbers = arena_zalloc(a, s->n, sizeof *numbers),
            *epochs = arena_zalloc(a, s->n, sizeof *epochs);
    *n = 0;
    for (size_t i = 0; i < s->n; i++) {
        const struct grp_tp *tp = &s->v[i];
        if (!i || !uuid_eq(tp->topic, tp[-1].topic)) {
            v[*n].topic_id = tp->topic;
            v[*n].partitions = numbers + i;
            v[(*n)++].assignment_epochs = epochs + i;
        }
        numbers[i] = tp->partition;
        epochs[i] = tp->epoch;
        v[*n - 1].partitions_n++;
        v[*n - 1].assignment_epochs_n++;
    }
    return v;
}
static void log_current(struct grp_ctx *c, struct grp_group *g, const struct grp_reader *m)
{
    const struct kp_consumer_group_current_member_assignment_key key = {g->id, m->id};
    struct kp_consumer_group_current_member_assignment_value v;
    kp_consumer_group_current_member_assignment_value_init(&v);
    v.member_epoch = m->epoch;
    v.previous_member_epoch = m->previous_epoch;
    v.state = (int8_t)m->place;
    v.assigned_partitions = current_topics(&c->e->arena, &m->assigned, &v.assigned_partitions_n);
    v.partitions_pending_revocation =
        current_topics(&c->e->arena, &m->revoking, &v.partitions_pending_revocation_n);
    RECORD(c, g, consumer_group_current_member_assignment, CONSUMER_GROUP_CURRENT_MEMBER_ASSIGNMENT, &key,
           &v);
}
static void log_regex(struct grp_ctx *c, struct grp_group *g, struct grp_regex *x)
{
    const struct kp_consumer_group_regular_expression_key key = {g->id, x->text};
    const struct kp_consumer_group_regular_expression_value v = {x->topics, (int32_t)x->topics_n,
                                                                 (int64_t)x->version, x->at_ms};
    RECORD(c, g, consumer_group_regular_expression, CONSUMER_GROUP_REGULAR_EXPRESSION, &key, &v);
}
static void log_gone(struct grp_ctx *c, struct grp_group *g, struct slice id)
{
    const struct kp_consumer_group_current_member_assignment_key current = {g->id, id};
    const struct kp_consumer_group_target_assignment_member_key target = {g->id, id};
    const struct kp_consumer_group_member_metadata_key member = {g->id, id};
    RECORD(c, g, consumer_group_current_member_assignment, CONSUMER_GROUP_CURRENT_MEMBER_ASSIGNMENT, &current,
           NULL);
    RECORD(c, g, consumer_group_target_assignment_member, CONSUMER_GROUP_TARGET_ASSIGNMENT_MEMBER, &target,
           NULL);
    RECORD(c, g, consumer_group_member_metadata, CONSUMER_GROUP_MEMBER_METADATA, &member, NULL);
}
static void log_gone_members(struct grp_ctx *c, struct grp_group *g, bool again)
{
    for (size_t i = 0; i < g->gone_n; i++) {
        if (g->gone[i].token && !again) continue; /* under way */
        if (!grp_reader_find(g, g->gone[i].id)) log_gone(c, g, g->gone[i].id);
        g->gone[i].token = c->s->token_next;
    }
}

/* In their own order, which a load restores from the order of the records. */
static void list_all_as_changed(struct grp_consumer *k)
{
    LIST_FOREACH(l, &k->members)
    {
        struct grp_reader *m = LIST_ENTRY(l, struct grp_reader, in_group);
        list_remove(&m->in_changed);
        list_push_back(&k->changed, &m->in_changed);
    }
}

void grp_consumer_log(struct grp_ctx *c, struct grp_group *g)
{
    struct grp_consumer *k = g->consumer;
    bool all = k->all_dirty;
    if (all) list_all_as_changed(k);
    unsigned what = all ? ~0u : k->dirty;
    if (all || k->classic_goes) grp_record_classic_tombstone(c, g);
    log_gone_members(c, g, all);
    LIST_FOREACH(l, &k->changed)
    {
        struct grp_reader *m = LIST_ENTRY(l, struct grp_reader, in_changed);
        if (all || m->dirty & DIRTY_MEMBER) log_member(c, g, m);
    }
    LIST_FOREACH(l, &k->regexes)
    {
        struct grp_regex *x = LIST_ENTRY(l, struct grp_regex, in_group);
        if (all || x->dirty) log_regex(c, g, x);
        x->dirty = false;
    }
    if (what & DIRTY_EPOCH) log_epoch(c, g);
    LIST_FOREACH(l, &k->changed)
    {
        struct grp_reader *m = LIST_ENTRY(l, struct grp_reader, in_changed);
        if (all || m->dirty & DIRTY_TARGET) log_target(c, g, m);
    }
    if (what & DIRTY_ASSIGNMENT && k->assignment_epoch >= 0) log_assignment_epoch(c, g);
    LIST_FOREACH(l, &k->changed)
    {
        struct grp_reader *m = LIST_ENTRY(l, struct grp_reader, in_changed);
        if (all || m->dirty & DIRTY_CURRENT) log_current(c, g, m);
        m->dirty = 0;
        list_remove(l);
    }
    k->dirty = 0;
    k->all_dirty = k->classic_goes = false;
    if (c->op) g->members_token = c->s->token_next;
    if (what & DIRTY_EPOCH) g->state_ms = c->now_ms; /* the last member's leaving raises the epoch */
}

/* Of a group without members. */
void grp_consumer_log_tombstones(struct grp_ctx *c, struct grp_group *g)
{
    struct grp_consumer *k = g->consumer;
    const struct kp_consumer_group_target_assignment_metadata_key assignment = {g->id};
    const struct kp_consumer_group_partition_metadata_key topics = {g->id};
    const struct kp_consumer_group_metadata_key epoch = {g->id};
    log_gone_members(c, g, true);
    LIST_FOREACH(l, &k->regexes)
    {
        const struct kp_consumer_group_regular_expression_key regex = {
            g->id, LIST_ENTRY(l, struct grp_regex, in_group)->text};
        RECORD(c, g, consumer_group_regular_expression, CONSUMER_GROUP_REGULAR_EXPRESSION, &regex, NULL);
    }
    RECORD(c, g, consumer_group_target_assignment_metadata, CONSUMER_GROUP_TARGET_ASSIGNMENT_METADATA,
           &assignment, NULL);
    if (k->partition_metadata)
        RECORD(c, g, consumer_group_partition_metadata, CONSUMER_GROUP_PARTITION_METADATA, &topics, NULL);
    RECORD(c, g, consumer_group_metadata, CONSUMER_GROUP_METADATA, &epoch, NULL);
}

/* ---- reading them back ---- */
static struct grp_group *group_of(struct grp_ctx *c, struct slice id, bool make)
{
    struct grp_group *g = grp_find(c->s, id);
    if (!make) return g && g->consumer ? g : NULL;
    if (!g) g = grp_create(c, id);
    if (!g->consumer) {
        grp_clear_members(c->s, g); /* it was a classic group until here */
        grp_become_classic(c->s, g);
        g->state = GRP_EMPTY;
        grp_consumer_new(g);
    }
    g->recorded = true;
    return g;
}
static struct grp_reader *member_of(struct grp_group *g, struct slice id)
{
    struct grp_reader *m = grp_reader_find(g, id);
    return m ? m : grp_reader_new(g, id, (struct slice){0});
}
static struct grp_tps target_from(const struct kp_consumer_group_target_assignment_member_value *v)
{
    size_t n = 0;
    for (int32_t i = 0; i < v->topic_partitions_n; i++) n += (size_t)v->topic_partitions[i].partitions_n;
    struct grp_tp *to = xcalloc(n + 1, sizeof *to);
    n = 0;
    for (int32_t i = 0; i < v->topic_partitions_n; i++)
        for (int32_t p = 0; p < v->topic_partitions[i].partitions_n; p++)
            to[n++] =
                (struct grp_tp){v->topic_partitions[i].topic_id, v->topic_partitions[i].partitions[p], 0};
    return grp_tps_of(to, n);
}
static struct grp_tps current_from(const current_topic *v, int32_t topics, int32_t epoch)
{
    size_t n = 0;
    for (int32_t i = 0; i < topics; i++) n += (size_t)v[i].partitions_n;
    struct grp_tp *to = xcalloc(n + 1, sizeof *to);
    n = 0;
    for (int32_t i = 0; i < topics; i++)
        for (int32_t p = 0; p < v[i].partitions_n; p++)
            to[n++] = (struct grp_tp){v[i].topic_id, v[i].partitions[p],
                                      p < v[i].assignment_epochs_n ? v[i].assignment_epochs[p] : epoch};
    return grp_tps_of(to, n);
}
static void member_load(struct grp_group *g, struct slice id,
                        const struct kp_consumer_group_member_metadata_value *v)
{
    struct grp_reader *m = member_of(g, id);
    grp_reader_instance(g, m, v->instance_id);
    grp_replace(&m->rack_id, v->rack_id);
    grp_replace(&m->client_id, v->client_id);
    grp_replace(&m->client_host, v->client_host);
    grp_replace(&m->regex, v->subscribed_topic_regex);
    grp_replace(&m->assignor, v->server_assignor);
    grp_names_set(&m->topics, &m->topics_n, v->subscribed_topic_names, v->subscribed_topic_names_n);
    /* A damaged record must not make a timer that is always due. */
    m->rebalance_timeout_ms = v->rebalance_timeout_ms > 0 ? v->rebalance_timeout_ms : 1;
    m->described = true;
    const struct kp_consumer_group_member_metadata_value_classic_member_metadata *classic =
        v->classic_member_metadata;
    grp_protocols_free(m->protocols, m->protocols_n);
    m->protocols = NULL;
    m->protocols_n = 0;
    m->classic = classic && classic->supported_protocols_n > 0;
    if (!m->classic) return;
    m->session_timeout_ms = classic->session_timeout_ms > 0 ? classic->session_timeout_ms : 1;
    m->protocols_n = (size_t)classic->supported_protocols_n;
    m->protocols = xcalloc(m->protocols_n, sizeof *m->protocols);
    for (size_t i = 0; i < m->protocols_n; i++)
        m->protocols[i] = (struct grp_protocol){grp_own(classic->supported_protocols[i].name),
                                                grp_own(classic->supported_protocols[i].metadata)};
}

/* Reads key and value of one type; what stands behind it uses key, v (value.p == NULL: a tombstone) and g. */
#define READ(name)                                                                                           \
    struct kp_##name##_key key;                                                                              \
    struct kp_##name##_value v;                                                                              \
    struct kp_reader r = kp_reader_of(value);                                                                \
    if (kp_##name##_key_read(from, a, 0, &key)) return ERR_FORMAT;                                           \
    if (value.p && (kp_read_i16(&r) != 0 || r.err || kp_##name##_value_read(&r, a, 0, &v)))                  \
        return ERR_FORMAT;                                                                                   \
    struct grp_group *g = group_of(c, key.group_id, value.p != NULL);                                        \
    if (!g) return 0

static int load_epoch(struct grp_ctx *c, struct kp_reader *from, struct slice value, struct arena *a)
{
    READ(consumer_group_metadata);
    if (!value.p) {
        g->deleted = true;
        grp_consumer_free(c->s, g);
        grp_maybe_free(c->s, g);
        return 0;
    }
    g->consumer->epoch = v.epoch;
    g->consumer->hash = v.metadata_hash;
    return 0;
}
static int load_partition_metadata(struct grp_ctx *c, struct kp_reader *from, struct slice value,
                                   struct arena *a)
{
    READ(consumer_group_partition_metadata);
    g->consumer->partition_metadata = value.p != NULL;
    return 0;
}
static int load_member(struct grp_ctx *c, struct kp_reader *from, struct slice value, struct arena *a)
{
    READ(consumer_group_member_metadata);
    struct grp_reader *m = grp_reader_find(g, key.member_id);
    if (value.p) member_load(g, key.member_id, &v);
    else if (m) grp_reader_forget(c->s, g, m);
    return 0;
}
static int load_assignment_epoch(struct grp_ctx *c, struct kp_reader *from, struct slice value,
                                 struct arena *a)
{
    READ(consumer_group_target_assignment_metadata);
    g->consumer->assignment_epoch = value.p ? v.assignment_epoch : -1;
    g->consumer->assigned_ms = value.p ? v.assignment_timestamp : 0;
    return 0;
}
static int load_target(struct grp_ctx *c, struct kp_reader *from, struct slice value, struct arena *a)
{
    READ(consumer_group_target_assignment_member);
    struct grp_reader *m = value.p ? member_of(g, key.member_id) : grp_reader_find(g, key.member_id);
    if (!m) return 0;
    grp_tps_free(&m->target);
    if (value.p) m->target = target_from(&v);
    return 0;
}
static int load_current(struct grp_ctx *c, struct kp_reader *from, struct slice value, struct arena *a)
{
    READ(consumer_group_current_member_assignment);
    struct grp_reader *m = value.p ? member_of(g, key.member_id) : grp_reader_find(g, key.member_id);
    if (!m) return 0;
    grp_tps_free(&m->assigned);
    grp_tps_free(&m->revoking);
    m->epoch = m->previous_epoch = GRP_LEFT;
    if (!value.p) return 0;
    m->epoch = v.member_epoch;
    m->previous_epoch = v.previous_member_epoch;
    m->place = v.state == GRP_PLACE_REVOKING || v.state == GRP_PLACE_WAITING ? (enum grp_place)v.state
                                                                             : GRP_PLACE_STABLE;
    m->assigned = current_from(v.assigned_partitions, v.assigned_partitions_n, v.member_epoch);
    m->revoking =
        current_from(v.partitions_pending_revocation, v.partitions_pending_revocation_n, v.member_epoch);
    return 0;
}
static int load_regex(struct grp_ctx *c, struct kp_reader *from, struct slice value, struct arena *a)
{
    READ(consumer_group_regular_expression);
    if (!value.p) {
        struct grp_regex *x = grp_regex_find(g, key.regular_expression);
        if (x) grp_regex_free(x);
        return 0;
    }
    grp_regex_set(g, key.regular_expression, v.topics, v.topics_n);
    struct grp_regex *x = grp_regex_find(g, key.regular_expression);
    x->at_ms = v.timestamp;
    return 0;
}

int grp_consumer_load(struct grp_ctx *c, int16_t type, struct kp_reader *key, struct slice value,
                      struct arena *a)
{
    switch (type) {
    case KP_CONSUMER_GROUP_METADATA_KEY_TYPE:
        return load_epoch(c, key, value, a);
    case KP_CONSUMER_GROUP_PARTITION_METADATA_KEY_TYPE:
        return load_partition_metadata(c, key, value, a);
    case KP_CONSUMER_GROUP_MEMBER_METADATA_KEY_TYPE:
        return load_member(c, key, value, a);
    case KP_CONSUMER_GROUP_TARGET_ASSIGNMENT_METADATA_KEY_TYPE:
        return load_assignment_epoch(c, key, value, a);
    case KP_CONSUMER_GROUP_TARGET_ASSIGNMENT_MEMBER_KEY_TYPE:
        return load_target(c, key, value, a);
    case KP_CONSUMER_GROUP_CURRENT_MEMBER_ASSIGNMENT_KEY_TYPE:
        return load_current(c, key, value, a);
    case KP_CONSUMER_GROUP_REGULAR_EXPRESSION_KEY_TYPE:
        return load_regex(c, key, value, a);
    default:
        return 0; /* other kinds of groups */
    }
}
