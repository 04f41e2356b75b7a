/* The records of share groups in __consumer_offsets, in Kafka's format. Target assignments are written for
 * Kafka's sake and not read back: they follow from the members. */
#include "base/grow.h"
#include "grp/share_int.h"
#include "kp/share_group_current_member_assignment_record.h"
#include "kp/share_group_member_metadata_record.h"
#include "kp/share_group_metadata_record.h"
#include "kp/share_group_state_partition_metadata_record.h"
#include "kp/share_group_target_assignment_member_record.h"
#include "kp/share_group_target_assignment_metadata_record.h"

/* A record whose key has the group and, if there is one, the member. */
#define SHARE_RECORD(name, NAME, value, ...)                                                                 \
    RECORD(c, g, share_group_##name, SHARE_GROUP_##NAME,                                                     \
           (&(struct kp_share_group_##name##_key){__VA_ARGS__}), value)

/* ---- writing ---- */
static void log_gone(struct grp_ctx *c, struct grp_group *g, bool again)
{
    for (size_t i = 0; i < g->gone_n; i++) {
        struct slice id = g->gone[i].id;
        if (g->gone[i].token && !again) continue; /* under way */
        g->gone[i].token = c->s->token_next;
        if (share_member_find(g, id)) continue;
        SHARE_RECORD(current_member_assignment, CURRENT_MEMBER_ASSIGNMENT, NULL, g->id, id);
        SHARE_RECORD(target_assignment_member, TARGET_ASSIGNMENT_MEMBER, NULL, g->id, id);
        SHARE_RECORD(member_metadata, MEMBER_METADATA, NULL, g->id, id);
    }
}

static void log_member(struct grp_ctx *c, struct grp_group *g, struct share_member *m)
{
    const struct kp_share_group_member_metadata_value said = {m->rack_id, m->client_id, m->client_host,
                                                              m->topics, (int32_t)m->topics_n};
    struct kp_share_group_target_assignment_member_value target = {0};
    struct kp_share_group_current_member_assignment_value current = {
        .member_epoch = m->epoch, .previous_member_epoch = m->previous_epoch};
    SHARE_BY_TOPIC(&c->e->arena, &m->assigned, target.topic_partitions);
    SHARE_BY_TOPIC(&c->e->arena, &m->assigned, current.assigned_partitions);
    SHARE_RECORD(member_metadata, MEMBER_METADATA, &said, g->id, m->id);
    SHARE_RECORD(target_assignment_member, TARGET_ASSIGNMENT_MEMBER, &target, g->id, m->id);
    SHARE_RECORD(current_member_assignment, CURRENT_MEMBER_ASSIGNMENT, &current, g->id, m->id);
    m->dirty = false;
}

static struct kp_share_group_state_partition_metadata_value_topic_partitions_info *
topics_of(struct grp_ctx *c, const struct grp_tps *all, int32_t state, int32_t *n)
{
    struct grp_tps some = {arena_zalloc(&c->e->arena, all->n, sizeof *all->v), 0};
    struct kp_share_group_state_partition_metadata_value_topic_partitions_info *topics;
    int32_t topics_n = 0;
    for (size_t i = 0; i < all->n; i++)
        if ((all->v[i].epoch == SHARE_READY) == (state == SHARE_READY)) some.v[some.n++] = all->v[i];
    SHARE_BY_TOPIC(&c->e->arena, &some, topics);
    for (int32_t i = 0; i < topics_n; i++) {
        struct grp_topic t;
        topics[i].topic_name = grp_topic_by_id(c->ev->world, topics[i].topic_id, &t) ? t.name : KP_EMPTY;
    }
    *n = topics_n;
    return topics;
}

void share_log(struct grp_ctx *c, struct grp_group *g, struct share_member *m)
{
    struct share_group *k = g->of_kind;
    log_gone(c, g, false);
    if (k->epoch_dirty) {
        const struct kp_share_group_metadata_value epoch = {k->epoch, k->hash};
        /* One behind: the other members' targets are not written yet, so Kafka has to compute them. */
        const struct kp_share_group_target_assignment_metadata_value target = {
            k->epoch > 0 ? k->epoch - 1 : 0, 0};
        SHARE_RECORD(metadata, METADATA, &epoch, g->id);
        SHARE_RECORD(target_assignment_metadata, TARGET_ASSIGNMENT_METADATA, &target, g->id);
        g->recorded = true;
    }
    if (k->partitions_dirty) {
        struct kp_share_group_state_partition_metadata_value v = {0};
        v.initializing_topics = topics_of(c, &k->partitions, SHARE_PENDING, &v.initializing_topics_n);
        v.initialized_topics = topics_of(c, &k->partitions, SHARE_READY, &v.initialized_topics_n);
        SHARE_RECORD(state_partition_metadata, STATE_PARTITION_METADATA, &v, g->id);
    }
    if (m && m->dirty) log_member(c, g, m);
    k->epoch_dirty = k->partitions_dirty = false;
    if (c->op) g->members_token = c->s->token_next;
}

void share_log_tombstones(struct grp_ctx *c, struct grp_group *g)
{
    log_gone(c, g, true);
    SHARE_RECORD(target_assignment_metadata, TARGET_ASSIGNMENT_METADATA, NULL, g->id);
    SHARE_RECORD(state_partition_metadata, STATE_PARTITION_METADATA, NULL, g->id);
    SHARE_RECORD(metadata, METADATA, NULL, g->id);
}

/* ---- reading them back; r is NULL for a tombstone ---- */
struct gathered {
    struct grp_tp *v;
    size_t n, cap;
};

/* numbers: NULL for all partitions below n. */
static void gather(struct gathered *to, struct uuid topic, const int32_t *numbers, int32_t n, int32_t state)
{
    for (int32_t i = 0; i < n; i++) {
        to->v = grown_z(to->v, to->n, &to->cap, sizeof *to->v);
        to->v[to->n++] = (struct grp_tp){topic, numbers ? numbers[i] : i, state};
    }
}

static void gathered_replace(struct grp_tps *at, struct gathered *from)
{
    grp_tps_free(at);
    if (from->v) *at = grp_tps_of(from->v, from->n);
}

static int load_epoch(struct grp_ctx *c, struct grp_group *g, struct kp_reader *r, struct arena *a)
{
    struct kp_share_group_metadata_value v;
    struct share_group *k = g->of_kind;
    if (!r) {
        g->deleted = true;
        grp_become_classic(c->s, g);
        grp_maybe_free(c->s, g);
        return 0;
    }
    if (kp_share_group_metadata_value_read(r, a, 0, &v)) return ERR_FORMAT;
    k->epoch = v.epoch;
    k->hash = v.metadata_hash;
    return 0;
}

static int load_partitions(struct grp_ctx *c, struct share_group *k, struct kp_reader *r, struct arena *a)
{
    struct kp_share_group_state_partition_metadata_value v = {0};
    struct gathered all = {0};
    struct grp_topic t;
    if (r && kp_share_group_state_partition_metadata_value_read(r, a, 0, &v)) return ERR_FORMAT;
    for (int32_t i = 0; i < v.initializing_topics_n; i++)
        gather(&all, v.initializing_topics[i].topic_id, v.initializing_topics[i].partitions,
               v.initializing_topics[i].partitions_n, SHARE_PENDING);
    for (int32_t i = 0; i < v.initialized_topics_n; i++)
        gather(&all, v.initialized_topics[i].topic_id, v.initialized_topics[i].partitions,
               v.initialized_topics[i].partitions_n, SHARE_READY);
    for (int32_t i = 0; i < v.deleting_topics_n; i++)
        if (grp_topic_by_id(c->ev->world, v.deleting_topics[i].topic_id, &t))
            gather(&all, t.id, NULL, t.partitions, SHARE_PENDING);
    gathered_replace(&k->partitions, &all);
    /* The record does not say why a partition is pending. Behind a ready one it may have been added, and
     * starting at 0 skips nothing. If a reset or deletion failed instead, it keeps its progress. */
    for (size_t i = 1; i < k->partitions.n; i++) {
        struct grp_tp *tp = &k->partitions.v[i];
        if (tp->epoch == SHARE_PENDING && tp[-1].epoch != SHARE_PENDING && uuid_eq(tp[-1].topic, tp->topic))
            tp->epoch = SHARE_ADDED;
    }
    return 0;
}

static int load_member(struct grp_ctx *c, struct grp_group *g, struct slice id, struct kp_reader *r,
                       struct arena *a)
{
    struct kp_share_group_member_metadata_value v;
    struct share_member *m = share_member_get(g, id);
    if (!r) {
        share_member_remove(c->s, g, m);
        return 0;
    }
    if (kp_share_group_member_metadata_value_read(r, a, 0, &v)) return ERR_FORMAT;
    grp_replace(&m->rack_id, v.rack_id);
    grp_replace(&m->client_id, v.client_id);
    grp_replace(&m->client_host, v.client_host);
    grp_names_set(&m->topics, &m->topics_n, v.subscribed_topic_names, v.subscribed_topic_names_n);
    return 0;
}

static int load_current(struct grp_group *g, struct slice id, struct kp_reader *r, struct arena *a)
{
    struct kp_share_group_current_member_assignment_value v;
    struct gathered all = {0};
    if (!r) return 0; /* the member's own tombstone follows */
    if (kp_share_group_current_member_assignment_value_read(r, a, 0, &v)) return ERR_FORMAT;
    struct share_member *m = share_member_get(g, id);
    m->epoch = v.member_epoch;
    m->previous_epoch = v.previous_member_epoch;
    for (int32_t i = 0; i < v.assigned_partitions_n; i++)
        gather(&all, v.assigned_partitions[i].topic_id, v.assigned_partitions[i].partitions,
               v.assigned_partitions[i].partitions_n, SHARE_READY);
    gathered_replace(&m->assigned, &all);
    return 0;
}

int share_load(struct grp_ctx *c, int16_t type, struct kp_reader *key, struct slice value, struct arena *a)
{
    struct kp_share_group_metadata_key of_group;
    struct kp_share_group_member_metadata_key names = {0};
    if (type == KP_SHARE_GROUP_METADATA_KEY_TYPE ||
        type == KP_SHARE_GROUP_STATE_PARTITION_METADATA_KEY_TYPE) {
        if (kp_share_group_metadata_key_read(key, a, 0, &of_group)) return ERR_FORMAT;
        names.group_id = of_group.group_id;
    } else if (type == KP_SHARE_GROUP_MEMBER_METADATA_KEY_TYPE ||
               type == KP_SHARE_GROUP_CURRENT_MEMBER_ASSIGNMENT_KEY_TYPE) {
        if (kp_share_group_member_metadata_key_read(key, a, 0, &names)) return ERR_FORMAT;
    } else return 0;
    struct kp_reader reader = kp_reader_of(value), *r = value.p ? &reader : NULL;
    if (r && (kp_read_i16(r) != 0 || r->err)) return ERR_FORMAT;
    struct grp_group *g = grp_find(c->s, names.group_id);
    if (!r && (!g || g->kind != &share_kind)) return 0;
    g = share_group_make(c, g, names.group_id);
    g->recorded = true;
    if (type == KP_SHARE_GROUP_METADATA_KEY_TYPE) return load_epoch(c, g, r, a);
    if (type == KP_SHARE_GROUP_STATE_PARTITION_METADATA_KEY_TYPE) return load_partitions(c, g->of_kind, r, a);
    if (type == KP_SHARE_GROUP_MEMBER_METADATA_KEY_TYPE) return load_member(c, g, names.member_id, r, a);
    return load_current(g, names.member_id, r, a);
}
