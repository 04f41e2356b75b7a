/* The records of streams groups in __consumer_offsets, in Kafka's format. Compaction leaves them in any
 * order, so each of them creates its group and its member when it is loaded. */
#include "grp/streams_int.h"
#include "base/grow.h"
#include "base/text.h"
#include "kp/streams_group_current_member_assignment_record.h"
#include "kp/streams_group_metadata_record.h"
#include "kp/streams_group_target_assignment_member_record.h"
#include "kp/streams_group_target_assignment_metadata_record.h"

#define STANDBYS_KEY "num.standby.replicas"
#define RACK_TAGS_KEY "rack.aware.assignment.tags"

typedef struct kp_streams_group_current_member_assignment_value_task_ids current_ids;

/* ---- writing ---- */

void streams_log_topology(struct grp_ctx *c, struct grp_group *g)
{
    const struct streams_group *k = g->of_kind;
    const struct kp_streams_group_topology_key key = {g->id};
    RECORD(c, g, streams_group_topology, STREAMS_GROUP_TOPOLOGY, &key, &k->topology->spec);
}

void streams_log_epoch(struct grp_ctx *c, struct grp_group *g)
{
    const struct streams_group *k = g->of_kind;
    const struct kp_streams_group_metadata_key key = {g->id};
    struct kp_streams_group_metadata_value v;
    struct kp_streams_group_metadata_value_last_assignment_config configs[] = {
        {slice_cstr(STANDBYS_KEY), slice_cstr(arena_printf(&c->e->arena, "%d", k->standbys))},
        {slice_cstr(RACK_TAGS_KEY), k->rack_tags}};
    kp_streams_group_metadata_value_init(&v);
    v.epoch = k->epoch;
    v.metadata_hash = k->hash;
    v.validated_topology_epoch = k->validated_epoch;
    v.last_assignment_configs = configs;
    v.last_assignment_configs_n = k->rack_tags.n ? 2 : 1;
    RECORD(c, g, streams_group_metadata, STREAMS_GROUP_METADATA, &key, &v);
}

void streams_log_assignment_epoch(struct grp_ctx *c, struct grp_group *g)
{
    const struct streams_group *k = g->of_kind;
    const struct kp_streams_group_target_assignment_metadata_key key = {g->id};
    const struct kp_streams_group_target_assignment_metadata_value v = {k->assignment_epoch, k->assigned_ms};
    RECORD(c, g, streams_group_target_assignment_metadata, STREAMS_GROUP_TARGET_ASSIGNMENT_METADATA, &key,
           &v);
}

void streams_log_member(struct grp_ctx *c, struct grp_group *g, const struct streams_member *m)
{
    const struct kp_streams_group_member_metadata_key key = {g->id, m->id};
    RECORD(c, g, streams_group_member_metadata, STREAMS_GROUP_MEMBER_METADATA, &key, &m->meta);
}

void streams_log_target(struct grp_ctx *c, struct grp_group *g, const struct streams_member *m)
{
    const struct streams_group *k = g->of_kind;
    const struct kp_streams_group_target_assignment_member_key key = {g->id, m->id};
    struct kp_streams_group_target_assignment_member_value v = {0};
    STREAMS_LIST_FILL(v.active_tasks, &c->e->arena, k->topology, &m->target, STREAMS_ACTIVE);
    STREAMS_LIST_FILL(v.standby_tasks, &c->e->arena, k->topology, &m->target, STREAMS_STANDBY);
    RECORD(c, g, streams_group_target_assignment_member, STREAMS_GROUP_TARGET_ASSIGNMENT_MEMBER, &key, &v);
}

static current_ids *current_list(struct arena *a, const struct streams_topology *t,
                                 const struct streams_tasks *s, enum streams_role role, int32_t *n)
{
    const struct streams_run *runs = streams_runs(a, t, s, role, n);
    current_ids *v = arena_zalloc(a, (size_t)*n, sizeof *v);
    for (int32_t i = 0; i < *n; i++)
        v[i] = (current_ids){runs[i].id, runs[i].partitions, runs[i].n, runs[i].epochs,
                             role == STREAMS_ACTIVE ? runs[i].n : 0};
    return v;
}

void streams_log_current(struct grp_ctx *c, struct grp_group *g, const struct streams_member *m)
{
    const struct streams_topology *t = ((const struct streams_group *)g->of_kind)->topology;
    const struct kp_streams_group_current_member_assignment_key key = {g->id, m->id};
    struct kp_streams_group_current_member_assignment_value v = {
        .member_epoch = m->epoch, .previous_member_epoch = m->previous_epoch, .state = (int8_t)m->place};
    struct arena *a = &c->e->arena;
    v.active_tasks = current_list(a, t, &m->assigned, STREAMS_ACTIVE, &v.active_tasks_n);
    v.standby_tasks = current_list(a, t, &m->assigned, STREAMS_STANDBY, &v.standby_tasks_n);
    v.active_tasks_pending_revocation =
        current_list(a, t, &m->revoking, STREAMS_ACTIVE, &v.active_tasks_pending_revocation_n);
    v.standby_tasks_pending_revocation =
        current_list(a, t, &m->revoking, STREAMS_STANDBY, &v.standby_tasks_pending_revocation_n);
    RECORD(c, g, streams_group_current_member_assignment, STREAMS_GROUP_CURRENT_MEMBER_ASSIGNMENT, &key, &v);
}

static void log_member_tombstones(struct grp_ctx *c, struct grp_group *g, struct grp_gone *gone)
{
    const struct kp_streams_group_current_member_assignment_key current = {g->id, gone->id};
    const struct kp_streams_group_target_assignment_member_key target = {g->id, gone->id};
    const struct kp_streams_group_member_metadata_key member = {g->id, gone->id};
    RECORD(c, g, streams_group_current_member_assignment, STREAMS_GROUP_CURRENT_MEMBER_ASSIGNMENT, &current,
           NULL);
    RECORD(c, g, streams_group_target_assignment_member, STREAMS_GROUP_TARGET_ASSIGNMENT_MEMBER, &target,
           NULL);
    RECORD(c, g, streams_group_member_metadata, STREAMS_GROUP_MEMBER_METADATA, &member, NULL);
    gone->token = c->s->token_next;
}

void streams_log_gone(struct grp_ctx *c, struct grp_group *g, struct slice member_id)
{
    g->gone = grown_z(g->gone, g->gone_n, &g->gone_cap, sizeof *g->gone);
    g->gone[g->gone_n].id = grp_own(member_id);
    log_member_tombstones(c, g, &g->gone[g->gone_n++]);
}

static void log_everything(struct grp_ctx *c, struct grp_group *g)
{
    const struct streams_group *k = g->of_kind;
    grp_record_classic_tombstone(c, g);
    for (size_t i = 0; i < g->gone_n; i++) log_member_tombstones(c, g, &g->gone[i]);
    streams_log_topology(c, g);
    streams_log_epoch(c, g);
    streams_log_assignment_epoch(c, g);
    LIST_FOREACH(l, &k->members)
    {
        const struct streams_member *m = LIST_ENTRY(l, struct streams_member, in_group);
        streams_log_member(c, g, m);
        streams_log_target(c, g, m);
        streams_log_current(c, g, m);
    }
}

void streams_log_end(struct grp_ctx *c, struct grp_group *g)
{
    struct streams_group *k = g->of_kind;
    if (k->rewrite) log_everything(c, g);
    k->rewrite = false;
    if (g->op_token != c->s->token_next) return;
    g->members_token = g->op_token;
    g->state_ms = c->now_ms;
}

void streams_log_tombstones(struct grp_ctx *c, struct grp_group *g)
{
    const struct kp_streams_group_target_assignment_metadata_key assignment = {g->id};
    const struct kp_streams_group_metadata_key epoch = {g->id};
    const struct kp_streams_group_topology_key topology = {g->id};
    for (size_t i = 0; i < g->gone_n; i++) log_member_tombstones(c, g, &g->gone[i]);
    RECORD(c, g, streams_group_target_assignment_metadata, STREAMS_GROUP_TARGET_ASSIGNMENT_METADATA,
           &assignment, NULL);
    RECORD(c, g, streams_group_metadata, STREAMS_GROUP_METADATA, &epoch, NULL);
    RECORD(c, g, streams_group_topology, STREAMS_GROUP_TOPOLOGY, &topology, NULL);
}

/* ---- loading ---- */

struct loading {
    struct grp_ctx *c;
    struct arena *arena;
    struct slice group_id, member_id;
    struct slice value; /* after its version */
    struct kp_reader reader;
};

static struct grp_group *loading_group(const struct loading *l)
{
    struct grp_group *g = grp_find(l->c->s, l->group_id);
    if (!g) g = grp_create(l->c, l->group_id);
    if (!streams_of(g)) streams_group_new(l->c->s, g);
    return g;
}

static struct streams_member *loading_member(const struct loading *l)
{
    struct grp_group *g = loading_group(l);
    struct streams_member *m = streams_member_find(g, l->member_id);
    return m ? m : streams_member_new(g, l->member_id);
}

static int load_epoch(struct loading *l)
{
    struct kp_streams_group_metadata_value v;
    if (kp_streams_group_metadata_value_read(&l->reader, l->arena, 0, &v)) return ERR_FORMAT;
    struct streams_group *k = loading_group(l)->of_kind;
    k->epoch = v.epoch;
    k->hash = v.metadata_hash;
    k->validated_epoch = v.validated_topology_epoch;
    k->standbys = -1;
    grp_disown(&k->rack_tags);
    for (int32_t i = 0; i < v.last_assignment_configs_n; i++) {
        struct slice key = v.last_assignment_configs[i].key, value = v.last_assignment_configs[i].value;
        int64_t n;
        if (slice_eq_cstr(key, RACK_TAGS_KEY)) grp_replace(&k->rack_tags, value);
        if (slice_eq_cstr(key, STANDBYS_KEY) && text_i64(value, &n)) k->standbys = (int32_t)n;
    }
    return 0;
}

static int load_assignment_epoch(struct loading *l)
{
    struct kp_streams_group_target_assignment_metadata_value v;
    if (kp_streams_group_target_assignment_metadata_value_read(&l->reader, l->arena, 0, &v))
        return ERR_FORMAT;
    struct streams_group *k = loading_group(l)->of_kind;
    k->assignment_epoch = v.assignment_epoch;
    k->assigned_ms = v.assignment_timestamp;
    return 0;
}

static int load_topology(struct loading *l)
{
    struct kp_streams_group_topology_value v;
    struct strbuf why;
    if (kp_streams_group_topology_value_read(&l->reader, l->arena, 0, &v)) return ERR_FORMAT;
    struct streams_group *k = loading_group(l)->of_kind;
    strbuf_init(&why);
    streams_topology_free(k->topology);
    k->topology = streams_topology_new(&v, &why);
    strbuf_fini(&why);
    return k->topology ? 0 : ERR_FORMAT;
}

static int load_member(struct loading *l)
{
    struct kp_streams_group_member_metadata_value v;
    if (kp_streams_group_member_metadata_value_read(&l->reader, l->arena, 0, &v)) return ERR_FORMAT;
    streams_member_describe(loading_group(l), loading_member(l), &v);
    return 0;
}

static int load_target(struct loading *l)
{
    grp_replace(&loading_member(l)->target_record, l->value);
    return 0;
}

static int load_current(struct loading *l)
{
    grp_replace(&loading_member(l)->current_record, l->value);
    return 0;
}

static void load_tombstone(const struct loading *l, int16_t type)
{
    struct grp_shard *s = l->c->s;
    struct grp_group *g = grp_find(s, l->group_id);
    struct streams_member *m = l->member_id.p ? streams_member_find(g, l->member_id) : NULL;
    if (m && type == KP_STREAMS_GROUP_TARGET_ASSIGNMENT_MEMBER_KEY_TYPE) grp_disown(&m->target_record);
    else if (m && type == KP_STREAMS_GROUP_CURRENT_MEMBER_ASSIGNMENT_KEY_TYPE) grp_disown(&m->current_record);
    else if (m) streams_member_free(s, g, m);
    else if (streams_of(g) && type == KP_STREAMS_GROUP_METADATA_KEY_TYPE) { /* the other two come with it */
        grp_become_classic(s, g);
        g->deleted = true;
        grp_maybe_free(s, g);
    }
}

int streams_load(struct grp_ctx *c, int16_t type, struct kp_reader *key, struct slice value, struct arena *a)
{
    static const struct {
        int16_t type;
        bool of_member;
        int (*load)(struct loading *l);
    } types[] = {
        {KP_STREAMS_GROUP_METADATA_KEY_TYPE, false, load_epoch},
        {KP_STREAMS_GROUP_TARGET_ASSIGNMENT_METADATA_KEY_TYPE, false, load_assignment_epoch},
        {KP_STREAMS_GROUP_TOPOLOGY_KEY_TYPE, false, load_topology},
        {KP_STREAMS_GROUP_MEMBER_METADATA_KEY_TYPE, true, load_member},
        {KP_STREAMS_GROUP_TARGET_ASSIGNMENT_MEMBER_KEY_TYPE, true, load_target},
        {KP_STREAMS_GROUP_CURRENT_MEMBER_ASSIGNMENT_KEY_TYPE, true, load_current},
    };
    size_t i = 0;
    while (i < NELEMS(types) && types[i].type != type) i++;
    if (i == NELEMS(types)) return 0;
    struct loading l = {.c = c, .arena = a, .group_id = kp_read_string(key, 0)};
    if (types[i].of_member) l.member_id = kp_read_string(key, 0);
    if (key->err) return ERR_FORMAT;
    if (!value.p) {
        load_tombstone(&l, type);
        return 0;
    }
    if (value.n < 2 || load_be16(value.p) != 0) return ERR_FORMAT;
    l.value = slice_of(value.p + 2, value.n - 2);
    l.reader = kp_reader_of(l.value);
    return types[i].load(&l);
}

static bool restore_target(const struct streams_topology *t, struct streams_member *m, struct arena *a)
{
    struct kp_streams_group_target_assignment_member_value v;
    struct kp_reader r = kp_reader_of(m->target_record);
    if (kp_streams_group_target_assignment_member_value_read(&r, a, 0, &v)) return false;
    STREAMS_LIST_READ(v.active_tasks, t, &m->target, STREAMS_ACTIVE);
    STREAMS_LIST_READ(v.standby_tasks, t, &m->target, STREAMS_STANDBY);
    streams_tasks_sort(&m->target);
    return true;
}

/* Records of Kafka 4.1 have no epoch for each task. */
static struct streams_tasks restore_active(const struct streams_topology *t, const current_ids *v, int32_t n,
                                           int32_t epoch)
{
    struct streams_tasks s = {0};
    for (int32_t i = 0; i < n; i++) {
        struct streams_task task = {.role = STREAMS_ACTIVE, .sub = streams_sub_find(t, v[i].subtopology_id)};
        for (int32_t p = 0; task.sub >= 0 && p < v[i].partitions_n; p++) {
            task.partition = v[i].partitions[p];
            task.epoch = p < v[i].assignment_epochs_n ? v[i].assignment_epochs[p] : epoch;
            streams_tasks_add(&s, task);
        }
    }
    return s;
}

static bool restore_current(struct grp_group *g, const struct streams_topology *t, struct streams_member *m,
                            struct arena *a)
{
    struct kp_streams_group_current_member_assignment_value v;
    struct kp_reader r = kp_reader_of(m->current_record);
    if (kp_streams_group_current_member_assignment_value_read(&r, a, 0, &v)) return false;
    if (v.state < STREAMS_STABLE || v.state > STREAMS_WAITING) return false;
    m->epoch = v.member_epoch;
    m->previous_epoch = v.previous_member_epoch;
    m->place = (enum streams_place)v.state;
    struct streams_tasks assigned = restore_active(t, v.active_tasks, v.active_tasks_n, m->epoch);
    struct streams_tasks revoking =
        restore_active(t, v.active_tasks_pending_revocation, v.active_tasks_pending_revocation_n, m->epoch);
    STREAMS_LIST_READ(v.standby_tasks, t, &assigned, STREAMS_STANDBY);
    STREAMS_LIST_READ(v.standby_tasks_pending_revocation, t, &revoking, STREAMS_STANDBY);
    streams_tasks_sort(&assigned);
    streams_tasks_sort(&revoking);
    streams_member_hold(g, m, assigned, revoking);
    return true;
}

bool streams_member_restore(struct grp_group *g, struct streams_member *m)
{
    const struct streams_topology *t = ((const struct streams_group *)g->of_kind)->topology;
    struct arena a;
    arena_init(&a);
    bool whole = t && m->meta_bytes.p && m->current_record.p && restore_current(g, t, m, &a) &&
                 (!m->target_record.p || restore_target(t, m, &a));
    arena_fini(&a);
    grp_disown(&m->target_record);
    grp_disown(&m->current_record);
    return whole;
}
