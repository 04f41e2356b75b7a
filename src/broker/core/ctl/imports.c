/* Finishing sets own.epoch 100,000 above the highest leader epoch so far. A replica remembers an imported
 * producer only while its transaction is open, and the leader aborts those transactions before it appends
 * anything else. So a new producer with the same id is never fenced or deduplicated.
 *
 * Before a batch is appended, a ProducerIdsRecord moves the next producer id at least a billion above the
 * batch's, unless it is above it already. Apache Kafka obeys that record too. Ids from 2^52 on are not
 * reserved. A transactional id that exists already keeps its producer id. */
#include "ctl/imports.h"
#include "ctl/brokers.h"
#include "base/hash.h"
#include "base/text.h"
#include "conf/protect.h"
#include "ctl/feature.h"
#include "ctl/mirrors.h"
#include "kp/partition_record.h"
#include "kp/producer_ids_record.h"
#include "state/state.h"

#include <stdio.h>
#include <stdlib.h>

#define EPOCH_SLACK 1000  /* so many elections at the source pass without a change here */
#define EPOCH_LEAP 100000 /* invariant 3 */
#define TEXT_BYTES_MAX 1000
#define RECORDS_MAX 50000 /* no further topic of a request is changed once it has so many */
#define RESOURCE_TOPIC 2
#define PRODUCERS_RESOURCE "producers"
#define MARK_PREFIX "mark."
#define MISSED_PREFIX "missed."

typedef const struct kp_alter_imports_request_import_change change;

static const char *const state_names[] = {"deleted", "hidden", "readable", "finished"};

/* ---- the stored state ---- */
struct resource {
    char text[sizeof "import/" + UUID_TEXT_BYTES];
};
static struct resource resource_of(struct uuid topic_id)
{
    struct resource r = {"import/"};
    uuid_format(topic_id, r.text + strlen(r.text));
    return r;
}

static const struct image_configs *stored(const struct image *im, struct uuid topic_id)
{
    struct resource r = resource_of(topic_id);
    return image_configs(im, CTL_RESOURCE_OWN, slice_cstr(r.text));
}

static int64_t stored_i64(const struct image_configs *c, const char *key)
{
    int64_t n;
    return text_i64(image_config(c, slice_cstr(key)), &n) && n >= 0 ? n : 0;
}

static int32_t stored_number(const struct image_configs *c, const char *key)
{
    int64_t n = stored_i64(c, key);
    return n < INT32_MAX ? (int32_t)n : 0;
}

static void store(struct uuid topic_id, const char *key, struct slice value, struct ctl_records *rs)
{
    struct resource r = resource_of(topic_id);
    ctl_set_config(CTL_RESOURCE_OWN, slice_cstr(r.text), slice_cstr(key), value, rs);
}

static void store_number(struct uuid topic_id, const char *key, int64_t n, struct ctl_records *rs)
{
    char text[24];
    snprintf(text, sizeof text, "%lld", (long long)n);
    store(topic_id, key, slice_cstr(text), rs);
}

struct import import_of(const struct image *im, struct uuid topic_id)
{
    const struct image_configs *c = stored(im, topic_id);
    struct import x = {0};
    if (!c) return x;
    for (size_t i = 0; i < NELEMS(state_names); i++)
        if (slice_eq_cstr(image_config(c, slice_cstr("state")), state_names[i]))
            x.state = (enum import_state)i;
    x.owner = image_config(c, slice_cstr("owner"));
    x.source_cluster_id = image_config(c, slice_cstr("source.cluster.id"));
    x.stopped = image_config(c, slice_cstr("stopped"));
    if (uuid_parse(image_config(c, slice_cstr("source.topic.id")), &x.source_id))
        x.source_id = (struct uuid){{0}};
    x.own_epoch = stored_number(c, "own.epoch");
    x.partitions_n = stored_number(c, "partitions");
    x.began_ms = stored_i64(c, "began.ms");
    x.shared_below = stored_number(c, "shared.below");
    x.has_holes = stored_number(c, "holes");
    return x;
}

int64_t import_current_ms(const struct image *im, struct uuid topic_id, int32_t index, int64_t end_offset)
{
    const struct image_configs *c = stored(im, topic_id);
    char key[24];
    int64_t offset, time_ms;
    snprintf(key, sizeof key, MARK_PREFIX "%d", index);
    struct slice mark = image_config(c, slice_cstr(key));
    bool reached = mark.p && text_i64(text_take_until(&mark, ' '), &offset) && text_i64(mark, &time_ms) &&
                   offset <= end_offset;
    return reached ? max_i64(time_ms, 0) : stored_i64(c, "current.ms");
}

int64_t import_missed(const struct image *im, struct uuid topic_id, int32_t index)
{
    char key[24];
    snprintf(key, sizeof key, MISSED_PREFIX "%d", index);
    return stored_i64(stored(im, topic_id), key);
}

struct image_topic *import_topic(const struct image *im, struct slice resource)
{
    struct uuid id;
    bool named = slice_eq_cstr(text_take_until(&resource, '/'), "import") && uuid_parse(resource, &id) == 0;
    return named ? image_topic_by_id(im, id) : NULL;
}

void import_configure(const struct image *im, struct uuid topic_id, struct conf_topic *cfg)
{
    const struct import x = import_of(im, topic_id);
    cfg->importing = import_runs(&x);
    cfg->hidden = x.state == IMPORT_HIDDEN;
    cfg->own_epoch = cfg->importing ? INT32_MAX : x.own_epoch;
    cfg->imported_partitions = cfg->importing ? INT32_MAX : x.partitions_n;
    if (!cfg->importing) return;
    /* The source decides where the log starts, and may still truncate the newest records. */
    cfg->retention_ms = cfg->retention_bytes = -1;
    cfg->min_compaction_lag_ms =
        cfg->hidden ? INT64_MAX / 2 : max_i64(cfg->min_compaction_lag_ms, cfg->delete_retention_ms);
}

const struct image_topic *imports_running(const struct image *im)
{
    MAP_FOREACH(it, struct image_topic, t, &im->by_id)
    {
        const struct import x = import_of(im, t->id);
        if (import_runs(&x)) return t;
    }
    return NULL;
}

int imports_check_brokers(const struct image *im, int32_t self, struct strbuf *why)
{
    for (int i = 0; i < im->brokers_n; i++) {
        const struct image_broker *b = &im->brokers[i];
        bool able = b->id == self;
        for (int k = 0; k < b->features_n; k++)
            able |= slice_eq_cstr(b->features[k].name, CTL_IMPORT_FEATURE);
        if (able) continue;
        strbuf_printf(why,
                      "Broker %d runs Apache Kafka, which cannot keep another cluster's offsets. Switch it "
                      "to moldau, or unregister it if it is gone.",
                      b->id);
        return ERR_UNSUPPORTED_VERSION;
    }
    return 0;
}

static bool is_level(struct slice feature, int16_t max)
{
    return slice_eq_cstr(feature, CTL_IMPORT_FEATURE) && max >= CTL_IMPORT_LEVEL;
}

static bool controller_offers(const struct image_fact *f, const char *feature, int16_t level)
{
    return image_controller_range(f, slice_cstr(feature)).max >= level;
}

static bool controller_has_level(const struct image_fact *f)
{
    return controller_offers(f, CTL_IMPORT_FEATURE, CTL_IMPORT_LEVEL);
}

bool imports_controllers_are_outdated(const struct image *im)
{
    bool any = false;
    MAP_FOREACH(it, struct image_fact, f, &im->facts)
    {
        if (f->kind != IMAGE_CONTROLLER) continue;
        if (controller_has_level(f)) return false;
        any = true;
    }
    return any;
}

bool imports_some_controller_lacks(const struct image *im, const char *feature)
{
    MAP_FOREACH(it, struct image_fact, f, &im->facts)
    if (f->kind == IMAGE_CONTROLLER && !controller_offers(f, feature, 1)) return true;
    return false;
}

int32_t imports_outdated_node(const struct image *im)
{
    for (int i = 0; i < im->brokers_n; i++) {
        const struct image_broker *b = &im->brokers[i];
        bool able = false;
        for (int k = 0; k < b->features_n; k++) able |= is_level(b->features[k].name, b->features[k].max);
        if (!able) return b->id;
    }
    MAP_FOREACH(it, struct image_fact, f, &im->facts)
    {
        if (f->kind != IMAGE_CONTROLLER) continue;
        /* A node that is a broker too has shown its release above. */
        int32_t id = (int32_t)load_be32(f->bytes);
        if (!image_broker(im, id) && !controller_has_level(f)) return id;
    }
    return -1;
}

int imports_check_nodes(const struct image *im, struct strbuf *why)
{
    int32_t id = imports_outdated_node(im);
    if (id < 0) return 0;
    strbuf_printf(why,
                  "Node %d is registered as Apache Kafka or a moldau before " FEATURE_OLDEST_RELEASE
                  ", beside which no mirror runs. Upgrade it, or unregister it if it is gone.",
                  id);
    return ERR_UNSUPPORTED_VERSION;
}

bool imports_controller_is_too_old(const struct image *im, int32_t id)
{
    uint8_t key[4];
    store_be32(key, (uint32_t)id);
    const struct image_fact *f = image_fact(im, IMAGE_CONTROLLER, slice_of(key, sizeof key));
    if (f && controller_has_level(f)) return !controller_offers(f, CTL_LOG_ENDS_FEATURE, 1);

    /* The controllers of the first releases announced nothing, but their brokers did. */
    const struct image_broker *b = image_broker(im, id);
    struct feature_marks marks = {0};
    for (int k = 0; b && k < b->features_n; k++)
        feature_mark(&marks, b->features[k].name, b->features[k].max);
    return feature_marks_are_too_old(marks);
}

void ctl_forget_import(const struct image *im, struct uuid topic_id, struct ctl_records *rs)
{
    const struct image_configs *c = stored(im, topic_id);
    if (!c) return;
    bool kept_id = uuid_eq(import_of(im, topic_id).source_id, topic_id);
    for (int i = 0; i < c->n; i++) store(topic_id, (const char *)c->v[i].name.p, (struct slice){0}, rs);
    if (kept_id) store(topic_id, "state", slice_cstr(state_names[IMPORT_NONE]), rs); /* 4 */
}

/* ---- producer ids ---- */
int64_t imports_producer_floor(const struct image *im)
{
    return stored_i64(image_configs(im, CTL_RESOURCE_OWN, slice_cstr(PRODUCERS_RESOURCE)), "floor");
}

void ctl_reserve_producers(const struct image *im, int64_t producers_end, struct ctl_records *rs)
{
    if (producers_end <= 0 || producers_end > IMPORT_PRODUCERS_END_MAX) return;
    const struct kp_producer_ids_record r = {
        .broker_id = -1, .broker_epoch = -1, .next_producer_id = import_producer_floor(producers_end)};
    char text[24];
    /* Apache Kafka obeys the record, but cannot replay one that does not raise the id. */
    if (r.next_producer_id > im->next_producer_id) ctl_put(rs, &kp_producer_ids_record_message, 0, &r);
    if (r.next_producer_id <= imports_producer_floor(im) || imports_outdated_node(im) >= 0) return;
    snprintf(text, sizeof text, "%lld", (long long)r.next_producer_id);
    ctl_set_config(CTL_RESOURCE_OWN, slice_cstr(PRODUCERS_RESOURCE), slice_cstr("floor"), slice_cstr(text),
                   rs);
}

/* ---- leader epochs ---- */
/* A PartitionChangeRecord can add only 1 to the epoch, but a PartitionRecord may replace a partition. */
static void put_epoch(const struct image *im, const struct image_topic *t, int32_t index, int32_t epoch,
                      struct ctl_records *rs)
{
    const struct image_part *p = &t->parts[index];
    struct uuid *untold = p->dirs ? NULL : xcalloc((size_t)p->replicas_n, sizeof *untold);
    const struct kp_partition_record r = {
        .partition_id = index,
        .topic_id = t->id,
        .replicas = p->replicas,
        .replicas_n = p->replicas_n,
        .isr = p->isr,
        .isr_n = p->isr_n,
        .removing_replicas = p->removing,
        .removing_replicas_n = p->removing_n,
        .adding_replicas = p->adding,
        .adding_replicas_n = p->adding_n,
        .leader = p->leader,
        .leader_recovery_state = p->recovering,
        .leader_epoch = epoch,
        .partition_epoch = (int32_t)((uint32_t)p->partition_epoch + 1),
        .directories = p->dirs ? p->dirs : untold,
        .directories_n = p->replicas_n,
        .eligible_leader_replicas = p->elr,
        .eligible_leader_replicas_n = p->elr_n ? p->elr_n : -1,
        .last_known_elr = p->last_elr,
        .last_known_elr_n = p->last_elr_n ? p->last_elr_n : -1,
    };
    ctl_put(rs, &kp_partition_record_message, ctl_partition_version(image_metadata_version(im)), &r);
    free(untold);
}

/* Raises the epochs that are not above source_epoch. Returns the topic's lowest epoch after that. */
static int32_t raise_epochs(const struct image *im, const struct image_topic *t, int32_t source_epoch,
                            struct ctl_records *rs)
{
    int64_t lowest = INT32_MAX;
    for (int32_t i = 0; i < t->parts_n; i++) {
        int32_t epoch = t->parts[i].leader_epoch;
        if (epoch <= source_epoch) {
            epoch = source_epoch + EPOCH_SLACK;
            put_epoch(im, t, i, epoch, rs);
        }
        lowest = min_i64(lowest, epoch);
    }
    return (int32_t)lowest;
}

static int32_t highest_epoch(const struct image_topic *t)
{
    int64_t epoch = 0;
    for (int32_t i = 0; i < t->parts_n; i++) epoch = max_i64(epoch, t->parts[i].leader_epoch);
    return (int32_t)epoch;
}

int32_t ctl_finish_import(const struct image *im, const struct image_topic *t, int32_t source_epoch,
                          struct ctl_records *rs)
{
    int32_t epoch = (int32_t)min_i64(max_i64(highest_epoch(t), source_epoch) + EPOCH_LEAP, INT32_MAX - 1);
    store_number(t->id, "own.epoch", epoch, rs);
    store_number(t->id, "partitions", t->parts_n, rs);
    store(t->id, "state", slice_cstr(state_names[IMPORT_FINISHED]), rs);
    for (int32_t i = 0; i < t->parts_n; i++) put_epoch(im, t, i, epoch, rs);
    return epoch;
}

/* ---- one topic of a request ---- */
struct deciding {
    const struct image *im;
    struct ctl_now *now;
    const struct kp_alter_imports_request *q;
    struct arena *arena;
    struct ctl_records *rs;
    struct strbuf why;
    int64_t created_n; /* partitions */
    struct map named;  /* struct slice: the names and ids that the request has changed */
};

static int refuse(struct deciding *d, int rc, const char *text)
{
    strbuf_add_cstr(&d->why, text);
    return rc;
}

static bool eq_named(const void *value, const void *key)
{
    return slice_eq(*(const struct slice *)value, *(const struct slice *)key);
}

/* The image does not show what this request has changed, so each topic may come only once. */
static int claim(struct deciding *d, struct slice key)
{
    uint64_t hash = hash_bytes((uint64_t)d->now->offset, key.p, key.n);
    if (map_get(&d->named, hash, &key, eq_named))
        return refuse(d, ERR_INVALID_REQUEST, "The request names a topic or a topic id twice.");
    struct slice *kept = arena_alloc(d->arena, sizeof *kept);
    *kept = arena_slice_dup(d->arena, key);
    map_put(&d->named, hash, kept);
    return 0;
}

static int count_partitions(struct deciding *d, int64_t more)
{
    if (more > 0 && d->created_n > 0 && d->created_n + more > CTL_PARTITIONS_MAX)
        return refuse(d, ERR_THROTTLING_QUOTA_EXCEEDED, "The request is too large; send this topic again.");
    d->created_n += max_i64(more, 0);
    return 0;
}

/* Checks the settings that the topic would have, and stores those that change. `name` need not exist yet. */
static int put_configs(struct deciding *d, change *c)
{
    const struct image_configs *had = image_configs(d->im, RESOURCE_TOPIC, c->name);
    struct conf_override *after =
        arena_zalloc(d->arena, (size_t)max_i64(c->configs_n, 0) + (had ? (size_t)had->n : 0), sizeof *after);
    size_t n = 0;
    if (c->configs_n > CONF_COUNT) return refuse(d, ERR_INVALID_CONFIG, "There are too many settings.");
    for (int i = 0; had && i < had->n; i++) {
        int32_t k = 0;
        while (k < c->configs_n && !slice_eq(c->configs[k].name, had->v[i].name)) k++;
        if (k >= c->configs_n) after[n++] = (struct conf_override){had->v[i].name, had->v[i].value};
    }
    for (int32_t k = 0; k < c->configs_n; k++) {
        struct slice name = c->configs[k].name, value = c->configs[k].value, old = image_config(had, name);
        if (value.p) after[n++] = (struct conf_override){name, value};
        if (value.p ? !old.p || !slice_eq(old, value) : old.p != NULL)
            ctl_alter_config(d->im, RESOURCE_TOPIC, c->name, name, value, d->rs);
    }
    return c->configs_n > 0 ? conf_topic_check(d->now->conf, after, n, &d->why) : 0;
}

static void store_begin(struct deciding *d, struct uuid id, change *c)
{
    char source_id[UUID_TEXT_BYTES];
    uuid_format(c->source_topic_id, source_id);
    const struct image_configs *earlier = stored(d->im, id);
    for (int i = 0; earlier && i < earlier->n; i++) {
        struct slice key = earlier->v[i].name;
        if (!slice_eq_cstr(key, "own.epoch") && !slice_eq_cstr(key, "partitions"))
            store(id, (const char *)key.p, (struct slice){0}, d->rs);
    }
    store(id, "owner", d->q->owner, d->rs);
    store(id, "source.cluster.id", d->q->source_cluster_id, d->rs);
    store(id, "source.topic.id", slice_cstr(source_id), d->rs);
    if (c->began_ms > 0) {
        store_number(id, "began.ms", c->began_ms, d->rs);
        store_number(id, "current.ms", c->current_ms, d->rs);
        if (c->take_over_below > 0) store_number(id, "shared.below", c->take_over_below, d->rs);
    }
    store(id, "state", slice_cstr(state_names[c->hidden ? IMPORT_HIDDEN : IMPORT_READABLE]), d->rs);
}

/* Kafka reserves the ids whose first half is zero. */
static bool id_is_free(const struct image *im, struct uuid id)
{
    return load_be64(id.b) != 0 && !image_topic_by_id(im, id) && !stored(im, id);
}

static int begin_new(struct deciding *d, change *c, struct kp_alter_imports_response_import_result *o)
{
    struct kp_create_topics_request_creatable_topic t = {
        .name = c->name, .num_partitions = c->num_partitions, .replication_factor = c->replication_factor};
    struct kp_create_topics_request_creatable_topic_config *configs =
        arena_zalloc(d->arena, (size_t)max_i64(c->configs_n, 0), sizeof *configs);
    struct conf_override *overrides =
        arena_zalloc(d->arena, (size_t)max_i64(c->configs_n, 0), sizeof *overrides);
    for (int32_t i = 0; i < c->configs_n; i++) {
        if (!c->configs[i].value.p) continue;
        overrides[t.configs_n] = (struct conf_override){c->configs[i].name, c->configs[i].value};
        configs[t.configs_n++] =
            (struct kp_create_topics_request_creatable_topic_config){c->configs[i].name, c->configs[i].value};
    }
    t.configs = configs;
    bool keeps = c->keep_id && id_is_free(d->im, c->source_topic_id);
    o->topic_id = keeps ? c->source_topic_id : prng_id(d->now->prng);
    o->leader_epoch = 0;
    int rc = claim(d, slice_of(o->topic_id.b, sizeof o->topic_id.b));
    if (rc == 0) rc = conf_topic_check(d->now->conf, overrides, (size_t)t.configs_n, &d->why);
    if (rc == 0) rc = count_partitions(d, c->num_partitions);
    if (rc) return rc;
    store_begin(d, o->topic_id, c); /* first, so that the topic is never writable */
    return ctl_create_topic_with_id(d->im, d->now, &t, o->topic_id, d->rs, &d->why);
}

static int check_take_over(struct deciding *d, const struct image_topic *t, change *c)
{
    if (!uuid_eq(c->topic_id, t->id))
        return refuse(d, ERR_INCONSISTENT_TOPIC_ID, "The source's topic is not a copy of this one.");
    if (protect_has(d->now->conf, c->name))
        return refuse(d, ERR_POLICY_VIOLATION,
                      "It is in " PROTECTED_TOPICS ", and a failback can drop records.");
    if (highest_epoch(t) >= c->take_over_below || t->parts_n > c->num_partitions)
        return refuse(
            d, ERR_POLICY_VIOLATION,
            "The topic has changed too much since the source copied it. Delete it to copy it anew.");
    return 0;
}

static int begin_again(struct deciding *d, const struct image_topic *t, change *c,
                       struct kp_alter_imports_response_import_result *o)
{
    const struct import x = import_of(d->im, t->id);
    bool ours = x.state != IMPORT_NONE && slice_eq(x.owner, d->q->owner) &&
                slice_eq(x.source_cluster_id, d->q->source_cluster_id) &&
                uuid_eq(x.source_id, c->source_topic_id);
    bool takes_over = c->take_over_below >= 0 && !import_runs(&x);
    if (!ours && !takes_over) {
        strbuf_printf(&d->why, "Topic '%s' already exists%s%s.", t->name,
                      import_runs(&x) ? ", and is being imported by " : "",
                      import_runs(&x) && x.owner.p ? (const char *)x.owner.p : "");
        return ERR_TOPIC_ALREADY_EXISTS;
    }
    o->topic_id = t->id;
    if (!takes_over) o->state = (int8_t)x.state;
    if (!takes_over && x.state == IMPORT_FINISHED) return 0;
    int rc = takes_over ? check_take_over(d, t, c) : 0;
    if (rc == 0) rc = count_partitions(d, (int64_t)c->num_partitions - t->parts_n);
    if (rc) return rc;
    if (takes_over) store_begin(d, t->id, c);
    if ((rc = put_configs(d, c)) != 0) return rc;
    o->leader_epoch = raise_epochs(d->im, t, c->leader_epoch, d->rs);
    if (c->num_partitions <= t->parts_n) return 0;
    o->leader_epoch = 0;
    const struct kp_create_partitions_request_topic more = {
        .name = c->name, .count = c->num_partitions, .assignments_n = -1};
    return ctl_grow_topic(d->im, d->now, &more, d->rs, &d->why);
}

/* A mirror's late request must not leave a read-only topic behind. */
static bool owner_has_ended(const struct deciding *d)
{
    struct slice name = mirror_of(&(struct import){.state = IMPORT_READABLE, .owner = d->q->owner});
    struct mirror m;
    return name.p && !(mirror_find(d->im, name, &m) && mirror_runs(&m) && m.id == d->q->mirror_id);
}

static int begin(struct deciding *d, change *c, struct kp_alter_imports_response_import_result *o)
{
    const struct image_topic *t = image_topic(d->im, c->name);
    if (!state_topic_is_copied(c->name, false, true))
        return refuse(d, ERR_INVALID_TOPIC_EXCEPTION,
                      "The topics of coordinators and of tiered storage cannot be imported.");
    if (c->num_partitions < 1) return refuse(d, ERR_INVALID_PARTITIONS, "A topic needs a partition.");
    if (owner_has_ended(d))
        return refuse(d, ERR_POLICY_VIOLATION, "There is no such mirror, or it has ended.");
    int rc = claim(d, c->name);
    if (rc == 0) rc = imports_check_brokers(d->im, ctl_own_broker(d->now), &d->why);
    if (rc) return rc;
    o->state = c->hidden ? IMPORT_HIDDEN : IMPORT_READABLE;
    return t ? begin_again(d, t, c, o) : begin_new(d, c, o);
}

static int store_marks(struct deciding *d, const struct image_topic *t, change *c)
{
    for (int32_t i = 0; i < c->marks_n; i++) {
        const struct kp_alter_imports_request_mark *m = &c->marks[i];
        if (i >= t->parts_n || m->index < 0 || m->index >= t->parts_n)
            return refuse(d, ERR_INVALID_REQUEST, "The topic has no such partition.");
        store(t->id, arena_printf(d->arena, MARK_PREFIX "%d", m->index),
              slice_cstr(arena_printf(d->arena, "%lld %lld", (long long)m->offset, (long long)m->time_ms)),
              d->rs);
    }
    for (int32_t i = 0; i < c->losses_n; i++) {
        const struct kp_alter_imports_request_loss *l = &c->losses[i];
        if (i >= t->parts_n || l->index < 0 || l->index >= t->parts_n)
            return refuse(d, ERR_INVALID_REQUEST, "The topic has no such partition.");
        if (l->offsets > import_missed(d->im, t->id, l->index))
            store_number(t->id, arena_printf(d->arena, MISSED_PREFIX "%d", l->index), l->offsets, d->rs);
    }
    if (c->has_holes) store_number(t->id, "holes", 1, d->rs);
    return 0;
}

static int decide(struct deciding *d, change *c, struct kp_alter_imports_response_import_result *o)
{
    if (c->action < IMPORT_BEGIN || c->action > IMPORT_NOTE || c->reason.n > TEXT_BYTES_MAX)
        return refuse(d, ERR_INVALID_REQUEST, "The action is unknown, or its reason is too long.");
    if (c->leader_epoch > IMPORT_EPOCH_MAX)
        return refuse(d, ERR_INVALID_REQUEST, "The source's leader epoch leaves no room for a higher one.");
    if (d->rs->n >= RECORDS_MAX)
        return refuse(d, ERR_THROTTLING_QUOTA_EXCEEDED, "The request is too large; send this topic again.");
    if (c->action == IMPORT_BEGIN) return begin(d, c, o);
    const struct image_topic *t = image_topic_by_id(d->im, c->topic_id);
    const struct import x = import_of(d->im, c->topic_id);
    if (!t) return refuse(d, ERR_UNKNOWN_TOPIC_ID, "The topic has been deleted.");
    if (x.state == IMPORT_NONE || !slice_eq(x.owner, d->q->owner))
        return refuse(d, ERR_POLICY_VIOLATION, "The topic is not part of this import.");
    int rc = claim(d, slice_cstr(t->name));
    if (rc) return rc;
    o->topic_id = t->id;
    o->state = (int8_t)(c->action == IMPORT_FINISH ? IMPORT_FINISHED : x.state);
    if (x.state == IMPORT_FINISHED) {
        o->leader_epoch = x.own_epoch;
        return c->action == IMPORT_FINISH ? 0 : refuse(d, ERR_POLICY_VIOLATION, "The import has finished.");
    }
    if (c->action == IMPORT_NOTE) return store_marks(d, t, c);
    if (c->action == IMPORT_RAISE) o->leader_epoch = raise_epochs(d->im, t, c->leader_epoch, d->rs);
    else if (c->action == IMPORT_FINISH)
        o->leader_epoch = ctl_finish_import(d->im, t, c->leader_epoch, d->rs);
    else if (!x.stopped.p) store(t->id, "stopped", c->reason, d->rs);
    return 0;
}

void ctl_alter_imports(const struct image *im, struct ctl_now *now, const struct kp_alter_imports_request *q,
                       struct arena *a, struct ctl_records *rs, struct kp_alter_imports_response *out)
{
    struct deciding d = {.im = im, .now = now, .q = q, .arena = a, .rs = rs};
    kp_alter_imports_response_init(out);
    if (!q->owner.n || q->owner.n > TEXT_BYTES_MAX || q->source_cluster_id.n > TEXT_BYTES_MAX ||
        q->topics_n > CTL_PARTITIONS_MAX) {
        out->error_code = KERR_INVALID_REQUEST;
        out->error_message =
            slice_cstr("An import needs a short owner, and at most 10,000 topics a request.");
        return;
    }
    ctl_reserve_producers(im, q->producers_end, rs);
    map_init(&d.named);
    out->topics = arena_zalloc(a, (size_t)q->topics_n, sizeof *out->topics);
    for (; out->topics_n < q->topics_n; out->topics_n++) {
        struct kp_alter_imports_response_import_result *o = &out->topics[out->topics_n];
        int before = rs->n;
        kp_alter_imports_response_import_result_init(o);
        strbuf_reset(&d.why);
        int rc = decide(&d, &q->topics[out->topics_n], o);
        if (rc == 0) continue;
        ctl_records_cut(rs, before);
        kp_alter_imports_response_import_result_init(o);
        o->error_code = err_kafka(rc);
        o->error_message = d.why.n ? arena_slice_dup(a, strbuf_slice(&d.why)) : slice_cstr(err_text(rc));
    }
    map_fini(&d.named);
    strbuf_fini(&d.why);
}
