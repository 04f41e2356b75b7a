/* The shell around the group coordinator's core. It appends the records that the core asks for and feeds
 * the outcome back, so a response leaves only after its record is committed. The core is rebuilt by
 * replaying its partition of __consumer_offsets. */
#include "coord/groups.h"
#include "metrics/tally.h"
#include "base/xxh3.h"
#include "coord/admission.h"
#include "coord/share_state_ops.h"
#include "ctl/imports.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define CONFIG_GROUP 32 /* Kafka's ConfigResource type */
#define PAUSED_CHECK_MS 100

struct group_coord {
    struct coord c;
    struct grp_shard core;
    struct log_pace resets_pace;
    bool paused;                   /* see group_clock_ms */
    int64_t paused_ms, counted_ms; /* in all, up to that time */
};

/* The core's monotonic clock. It stands still while requests are refused, or members would be expelled for
 * heartbeats that they did send. */
static int64_t group_clock_ms(struct coord *c)
{
    struct group_coord *g = CONTAINER_OF(c, struct group_coord, c);
    int64_t now_ms = os_mono_ms(c->b->shard->os);
    if (g->paused) {
        g->paused_ms += now_ms - g->counted_ms;
        g->paused = !c->gone && !part_confirmed(c->part);
    }
    g->counted_ms = now_ms;
    return now_ms - g->paused_ms;
}

static void group_deadline(struct coord *c, int64_t clock_ms)
{
    const struct group_coord *g = CONTAINER_OF(c, struct group_coord, c);
    if (g->paused) coord_deadline(c, g->counted_ms + PAUSED_CHECK_MS);
    else coord_deadline(c, clock_ms == INT64_MAX ? clock_ms : clock_ms + g->paused_ms);
}

static void group_refused(struct coord *c)
{
    group_clock_ms(c);
    CONTAINER_OF(c, struct group_coord, c)->paused = true;
    group_deadline(c, INT64_MAX);
}

/* The setting may name Apache Kafka's class instead: ...assignor.RangeAssignor for "range". */
static bool names_assignor(struct slice item, const char *name)
{
    char class[96];
    snprintf(class, sizeof class, "org.apache.kafka.coordinator.group.assignor.%sAssignor", name);
    return slice_eq_cstr(item, name) ||
           (item.n == strlen(class) && strncasecmp((const char *)item.p, class, item.n) == 0);
}

static void config_of(const struct broker *b, struct grp_config *c)
{
    const struct conf *f = &b->conf;
    *c = (struct grp_config){
        .hash_seed = b->hash_seed,
        .session_timeout_ms_min = (int32_t)conf_i64(f, CONF_GROUP_MIN_SESSION_TIMEOUT_MS),
        .session_timeout_ms_max = (int32_t)conf_i64(f, CONF_GROUP_MAX_SESSION_TIMEOUT_MS),
        .initial_rebalance_delay_ms = (int32_t)conf_i64(f, CONF_GROUP_INITIAL_REBALANCE_DELAY_MS),
        .size_max = (int32_t)conf_i64(f, CONF_GROUP_MAX_SIZE),
        .offset_metadata_max = (int32_t)conf_i64(f, CONF_OFFSET_METADATA_MAX_BYTES),
        .offsets_retention_ms = conf_i64(f, CONF_OFFSETS_RETENTION_MINUTES) * 60000,
        .offsets_retention_check_ms = conf_ms(f, CONF_OFFSETS_RETENTION_CHECK_INTERVAL_MS),
        .consumer_size_max = (int32_t)conf_i64(f, CONF_GROUP_CONSUMER_MAX_SIZE),
        .regex_refresh_ms = conf_i64(f, CONF_GROUP_CONSUMER_REGEX_REFRESH_INTERVAL_MS),
    };
    const char *policy = conf_str(f, CONF_GROUP_CONSUMER_MIGRATION_POLICY);
    bool both = strcasecmp(policy, "bidirectional") == 0;
    c->may_upgrade = both || strcasecmp(policy, "upgrade") == 0;
    c->may_downgrade = both || strcasecmp(policy, "downgrade") == 0;
    size_t n;
    const struct slice *names = conf_list(f, CONF_GROUP_CONSUMER_ASSIGNORS, &n);
    for (size_t i = 0; i < n; i++)
        for (int a = 0; a < GRP_ASSIGNORS_N; a++)
            if (names_assignor(names[i], grp_assignor_name((enum grp_assignor)a)) &&
                c->assignors_n < GRP_ASSIGNORS_N)
                c->assignors[c->assignors_n++] = (enum grp_assignor)a;
}
bool groups_serve_consumers(const struct broker *b)
{
    size_t n;
    const struct slice *names = conf_list(&b->conf, CONF_GROUP_COORDINATOR_REBALANCE_PROTOCOLS, &n);
    bool served = false;
    for (size_t i = 0; i < n; i++) served |= slice_eq_cstr(names[i], "consumer");
    return served && image_feature(&b->image, "group.version") > 0;
}

/* ---- what the core asks of the cluster ---- */
static bool topic_of(const struct image_topic *t, struct grp_topic *out)
{
    if (t) *out = (struct grp_topic){t->id, slice_cstr(t->name), t->parts_n};
    return t != NULL;
}
static bool topic_by_name(void *arg, struct slice name, struct grp_topic *out)
{
    return topic_of(image_topic(&((struct broker *)arg)->image, name), out);
}
static bool topic_by_id(void *arg, struct uuid id, struct grp_topic *out)
{
    return topic_of(image_topic_by_id(&((struct broker *)arg)->image, id), out);
}
static int32_t topic_own_epoch(void *arg, struct slice name)
{
    const struct image *im = &((struct broker *)arg)->image;
    const struct image_topic *t = image_topic(im, name);
    const struct import x = t ? import_of(im, t->id) : (struct import){0};
    return import_runs(&x) ? INT32_MAX : x.own_epoch;
}
/* Numbers and UTF-16 go into it with their low bytes first. */
static void hash_i32(struct kp_writer *w, int32_t v)
{
    kp_write_u32(w, __builtin_bswap32((uint32_t)v));
}
static void hash_text(struct kp_writer *w, struct slice s)
{
    for (size_t i = 0; i < s.n; i++) kp_write_u16(w, (uint16_t)(s.p[i] << 8)); /* of ASCII, as names are */
    hash_i32(w, (int32_t)s.n);
}
static int by_rack(const void *a, const void *b)
{
    return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}
/* What Kafka's coordinator takes for a topic: its id, its name, and the racks of each partition. */
static int64_t topic_hash(void *arg, struct slice name)
{
    const struct image *im = &((struct broker *)arg)->image;
    const struct image_topic *t = image_topic(im, name);
    struct kp_writer w;
    if (!t) return 0;
    kp_writer_init(&w, 64 + 4 * (size_t)t->parts_n);
    kp_write_i8(&w, 0); /* the version of all this */
    for (int half = 0; half < 16; half += 8)
        for (int i = 7; i >= 0; i--) kp_write_i8(&w, (int8_t)t->id.b[half + i]);
    hash_text(&w, name);
    hash_i32(&w, t->parts_n);
    for (int32_t p = 0; p < t->parts_n; p++) {
        struct slice racks[16];
        size_t n = 0;
        for (int32_t r = 0; r < t->parts[p].replicas_n && n < NELEMS(racks); r++) {
            const struct image_broker *b = image_broker(im, t->parts[p].replicas[r]);
            if (b && b->rack.p) racks[n++] = b->rack;
        }
        if (n > 1) qsort(racks, n, sizeof *racks, by_rack);
        hash_i32(&w, p);
        for (size_t i = 0; i < n; i++) {
            if (i && slice_eq(racks[i], racks[i - 1])) continue;
            hash_i32(&w, (int32_t)racks[i].n);
            hash_text(&w, racks[i]);
        }
    }
    struct slice all = kp_writer_slice(&w);
    int64_t hash = (int64_t)xxh3_64(all.p, all.n);
    kp_writer_fini(&w);
    return hash;
}
/* The caller frees the result. */
static struct conf_override *overrides_of(const struct broker *b, struct slice group, size_t *n)
{
    const struct image_configs *c = image_configs(&b->image, CONFIG_GROUP, group);
    *n = c ? (size_t)c->n : 0;
    struct conf_override *o = xcalloc(*n, sizeof *o);
    for (size_t i = 0; i < *n; i++) o[i] = (struct conf_override){c->v[i].name, c->v[i].value};
    return o;
}
void groups_conf(const struct broker *b, struct slice group, struct conf_group *out)
{
    size_t n;
    struct conf_override *o = overrides_of(b, group, &n);
    conf_group_init(out, &b->conf, o, n);
    free(o);
}
static void group_conf_of(void *arg, struct slice group, struct conf_group *out)
{
    groups_conf(arg, group, out);
}
static void settings_of(void *arg, struct slice group, struct grp_settings *out)
{
    const struct broker *b = arg;
    size_t n;
    struct conf_override *o = overrides_of(b, group, &n);
    *out = (struct grp_settings){
        conf_group_bounded(&b->conf, o, n, CONF_PERGROUP_CONSUMER_SESSION_TIMEOUT_MS),
        conf_group_bounded(&b->conf, o, n, CONF_PERGROUP_CONSUMER_HEARTBEAT_INTERVAL_MS),
        conf_group_if_set(&b->conf, o, n, CONF_PERGROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS)};
    free(o);
}

static int group_step(struct coord *c, struct grp_event *ev);

#define POSITIONS_LINE_BYTES 500

static void reset_log(struct coord *c, const char *who, bool deleted, struct slice group,
                      struct slice positions)
{
    char more[LOG_PACE_BYTES];
    if (!log_may(&CONTAINER_OF(c, struct group_coord, c)->resets_pace, os_mono_ns(c->b->shard->os), more))
        return;
    while (positions.n) {
        size_t n = min_size(positions.n, POSITIONS_LINE_BYTES);
        while (n > 1 && positions.p[n - 1] != ' ') n--;
        logline(LOG_INFO, "change", "%.150s %s group %.*s%s, whose positions were: %.*s", who,
                deleted ? "deleted offsets of" : "moved", (int)min_size(group.n, 200), (const char *)group.p,
                more, (int)n - 1, (const char *)positions.p);
        positions = slice_of(positions.p + n, positions.n - n);
    }
}

static void share_reset_log(struct coord *c, const char *who, const struct grp_state_ops *ops)
{
    struct strbuf positions = {0};
    for (size_t i = 0; i < ops->n; i++) {
        const struct grp_state_op *op = &ops->v[i];
        const struct image_topic *t = image_topic_by_id(&c->b->image, op->tp.topic);
        if (t && !op->error && op->old_offset >= 0)
            strbuf_printf(&positions, "%s,%d,%lld ", t->name, op->tp.partition, (long long)op->old_offset);
    }
    if (positions.n) reset_log(c, who, ops->deletes, ops->group, strbuf_slice(&positions));
    strbuf_fini(&positions);
}

static void state_ops_done(struct broker *b, void *arg)
{
    struct group_call *call = arg;
    struct coord *c = coord_of(b->coords, &groups_kind, call->c.partition);
    if (call->ev.who) share_reset_log(c, call->ev.who, call->waiter.state_ops);
    (void)!group_step(c, &call->ev);
}
static void group_reply(struct broker *b, const struct grp_reply *reply)
{
    struct group_call *call = CONTAINER_OF(reply->waiter, struct group_call, waiter);
    struct grp_state_ops *state_ops = call->waiter.state_ops;
    if (state_ops && !state_ops->done)
        share_state_ops_run(b, state_ops, call->ev.who != NULL, &call->c.arena, call, state_ops_done);
    else coord_call_answer(&call->c, b->shard, reply->response);
}

static int group_step(struct coord *c, struct grp_event *ev)
{
    struct shard *s = c->b->shard;
    const struct grp_world world = {c->b,           c->b->topics_version + 1,
                                    topic_by_name,  topic_by_id,
                                    topic_hash,     settings_of,
                                    group_conf_of,  &c->b->conf,
                                    topic_own_epoch};
    struct grp_effects fx;
    ev->now_ms = os_wall_ms(s->os);
    ev->mono_ms = group_clock_ms(c);
    ev->world = &world;
    grp_effects_init(&fx);
    struct grp_shard *core = &CONTAINER_OF(c, struct group_coord, c)->core;
    struct strbuf positions = {0};
    struct slice group = ev->who ? grp_reset_describe(core, ev, &positions) : KP_EMPTY;
    int rc = grp_step(core, ev, &fx);
    if (positions.n && fx.appends_n)
        reset_log(c, ev->who, ev->type != GRP_OFFSET_COMMIT, group, strbuf_slice(&positions));
    strbuf_fini(&positions);
    ev->world = NULL;
    for (size_t i = 0; i < fx.notes_n; i++) tally_note(c->b->tally, &fx.notes[i], os_mono_ns(s->os));
    for (size_t i = 0; i < fx.appends_n; i++) {
        const struct grp_append *a = &fx.appends[i];
        const struct coord_batch as = {a->token, a->producer_id, a->producer_epoch};
        coord_append(c, &as, ev->now_ms, fx.records + a->first, a->n);
    }
    for (size_t i = 0; i < fx.replies_n; i++) group_reply(c->b, &fx.replies[i]);
    group_deadline(c, fx.deadline_ms);
    grp_effects_fini(&fx);
    coord_flush(c);
    return rc;
}

/* ---- the kind ---- */
static struct coord *group_open(struct broker *b)
{
    struct group_coord *g = xcalloc(1, sizeof *g);
    struct grp_config cfg;
    config_of(b, &cfg);
    grp_init(&g->core, &cfg);
    return &g->c;
}
static void group_close(struct coord *c)
{
    struct group_coord *g = CONTAINER_OF(c, struct group_coord, c);
    grp_fini(&g->core);
    free(g);
}
static int group_load(struct coord *c, struct slice key, struct slice value, int64_t producer_id)
{
    struct grp_event ev = {.type = GRP_LOAD_RECORD, .record = {key, value, producer_id}};
    if (group_step(c, &ev))
        logline(LOG_ERROR, GROUPS_TOPIC, "partition %d: a group record cannot be read", c->part->index);
    return 0;
}
/* Offsets of a transaction count, or are forgotten, from its marker on. */
static void group_marker(struct coord *c, int64_t producer_id, bool commit)
{
    struct grp_event ev = {.type = GRP_TXN_END, .txn_end = {producer_id, commit}};
    (void)!group_step(c, &ev);
}
static void group_loaded(struct coord *c)
{
    struct grp_event ev = {.type = GRP_LOADED};
    (void)!group_step(c, &ev);
}
static void group_unload(struct coord *c)
{
    struct grp_event ev = {.type = GRP_UNLOAD};
    (void)!group_step(c, &ev);
}
static void group_appended(struct coord *c, uint64_t token, int err)
{
    struct grp_event ev = {.type = GRP_APPENDED, .appended = {token, err}};
    (void)!group_step(c, &ev);
}
static void group_tick(struct coord *c)
{
    struct grp_event ev = {.type = GRP_TICK};
    (void)!group_step(c, &ev);
}
const struct coord_kind groups_kind = {
    .topic = GROUPS_TOPIC,
    .open = group_open,
    .close = group_close,
    .load = group_load,
    .marker = group_marker,
    .loaded = group_loaded,
    .unload = group_unload,
    .appended = group_appended,
    .tick = group_tick,
    .refused = group_refused,
};

static void tell_topic(struct coord *c, void *name)
{
    struct grp_event ev = {.type = GRP_TOPIC_DELETED, .topic = slice_cstr(name)};
    (void)!group_step(c, &ev);
}
void groups_topic_removed(struct broker *b, struct image_topic *t)
{
    coords_each(b->coords, &groups_kind, tell_topic, t->name);
}
size_t groups_expire(struct broker *b, struct slice group)
{
    struct coord *c = coord_of(b->coords, &groups_kind, coord_partition(b, GROUPS_TOPIC, group));
    size_t n = grp_expire_sessions(&CONTAINER_OF(c, struct group_coord, c)->core, group, group_clock_ms(c));
    if (n) group_tick(c);
    return n;
}
static bool group_is_here(void *arg, struct slice group)
{
    struct broker *b = arg;
    struct coord *c = coord_of(b->coords, &groups_kind, coord_partition(b, GROUPS_TOPIC, group));
    return c->part && grp_may_exist(&CONTAINER_OF(c, struct group_coord, c)->core, group);
}
void groups_prune_counters(struct broker *b)
{
    tally_prune(b->tally, os_mono_ms(b->shard->os),
                conf_i64(&b->conf, CONF_OFFSETS_RETENTION_MINUTES) * 60000, b, group_is_here);
}
static void configure(struct coord *c, void *cfg)
{
    grp_configure(&CONTAINER_OF(c, struct group_coord, c)->core, cfg);
}
void groups_configure(struct broker *b)
{
    struct grp_config cfg;
    config_of(b, &cfg);
    coords_each(b->coords, &groups_kind, configure, &cfg);
}

struct position_walk {
    struct slice topic;
    grp_position_cb *cb;
    void *arg;
    bool loading;
};
static void positions_walk(struct coord *c, void *arg)
{
    struct position_walk *w = arg;
    const struct grp_shard *core = &CONTAINER_OF(c, struct group_coord, c)->core;
    if (core->state == GRP_ACTIVE) grp_positions(core, w->topic, w->cb, w->arg);
    w->loading |= c->part && core->state == GRP_LOADING;
}
bool groups_positions(struct broker *b, struct slice topic, grp_position_cb *cb, void *arg)
{
    struct position_walk w = {topic, cb, arg, false};
    coords_each(b->coords, &groups_kind, positions_walk, &w);
    return !w.loading;
}

/* ---- calls ---- */
/* Offsets of a transaction are records of it like others. */
static void call_admitted(void *arg, struct broker *b, int16_t error)
{
    struct group_call *call = arg;
    call->refused = error;
    if (error) coord_call_answer(&call->c, b->shard, NULL);
    else (void)!group_step(coord_of(b->coords, &groups_kind, call->c.partition), &call->ev);
}
static void call_step(struct coord_call *x, struct coord *at)
{
    struct group_call *call = CONTAINER_OF(x, struct group_call, c);
    if (call->ev.type == GRP_TXN_OFFSET_COMMIT && at->part) {
        const struct kp_txn_offset_commit_request *q = call->ev.txn_offset_commit;
        const struct admission_ask ask = {
            .topic_id = at->part->topic_id,
            .index = at->part->index,
            .topic = slice_cstr(GROUPS_TOPIC),
            .transactional_id = q->transactional_id,
            .producer_id = q->producer_id,
            .producer_epoch = q->producer_epoch,
            .adds = call->adds,
            .done = call_admitted,
            .arg = call,
        };
        admission_begin(at->b, &ask);
        return;
    }
    if (call->ev.type == GRP_JOIN || call->ev.type == GRP_CONSUMER_HEARTBEAT)
        call->ev.random = prng_uuid(&at->b->prng);
    (void)!group_step(at, &call->ev);
}
static void call_cancel(struct coord_call *x, struct coord *at)
{
    struct grp_event ev = {.type = GRP_CANCEL, .waiter = &CONTAINER_OF(x, struct group_call, c)->waiter};
    (void)!group_step(at, &ev);
}

void group_call_send_as(struct broker *b, int16_t version, struct group_call *c, int32_t partition)
{
    c->c.kind = &groups_kind;
    c->c.step = call_step;
    c->c.cancel = call_cancel;
    c->waiter.arena = &c->c.arena;
    c->waiter.version = version;
    c->ev.waiter = &c->waiter;
    coord_call_send(b, &c->c, partition);
}
void group_call_send_to(struct req *r, struct group_call *c, int32_t partition)
{
    group_call_send_as(req_broker(r), r->version, c, partition);
}
void group_call_send(struct req *r, struct group_call *c, struct slice group)
{
    group_call_send_to(r, c, coord_partition(req_broker(r), GROUPS_TOPIC, group));
}
