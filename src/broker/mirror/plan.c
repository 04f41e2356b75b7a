#include "mirror/plan.h"
#include "auth/cidr.h"
#include "base/hash.h"
#include "base/text.h"
#include "ctl/feature.h"
#include "tiered/event.h"

#include <stdarg.h>
#include <stdlib.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p
#define SAID_BYTES_MAX 16000
#define EPOCH_MARGIN 500 /* leader epochs rise before the source's come this close */
#define CHANGES_MAX 1000
#define ACL_CHANGES_MAX 10000
#define RESOURCE_TOPIC 2

void plan_say(struct strbuf *to, const char *fmt, ...)
{
    static const char more[] = "There is more of the kind.\n";
    struct strbuf line = {0};
    va_list ap;
    if (to->n >= SAID_BYTES_MAX) {
        if (strcmp(to->s + to->n - strlen(more), more) != 0) strbuf_add_cstr(to, more);
        return;
    }
    va_start(ap, fmt);
    strbuf_vprintf(&line, fmt, ap);
    va_end(ap);
    text_add_printable(to, slice_of(line.s, min_size(line.n, 1000))); /* it quotes the source */
    strbuf_add_char(to, '\n');
    strbuf_fini(&line);
}

/* ---- topics ---- */
static int by_name(const void *a, const void *b)
{
    return slice_cmp(((const struct plan_topic *)a)->name, ((const struct plan_topic *)b)->name);
}

struct plan_topic *plan_find(const struct plan *p, struct slice name)
{
    const struct plan_topic key = {.name = name};
    return p->topics_n ? bsearch(&key, p->topics, (size_t)p->topics_n, sizeof key, by_name) : NULL;
}

static bool owns(const struct plan *p, const struct image_topic *t, struct import *x)
{
    *x = t ? import_of(p->im, t->id) : (struct import){0};
    return slice_eq(mirror_of(x), p->mirror.name);
}

static bool is_wanted(const struct kp_metadata_response_topic *m, const struct pattern *wanted)
{
    /* With a copy of the source's remote segments, this cluster would delete their objects. */
    if (m->is_internal || slice_eq_cstr(m->name, TIERED_TOPIC)) return false;
    return wanted ? pattern_fits(wanted, m->name) : m->name.n < 2 || memcmp(m->name.p, "__", 2) != 0;
}

static bool is_this_cluster(const struct plan *p, const struct kp_metadata_response *m)
{
    for (int32_t i = 0; slice_eq(m->cluster_id, p->cluster_id) && i < m->brokers_n; i++) {
        const struct image_broker *b = image_broker(p->im, m->brokers[i].node_id);
        for (int k = 0; b && k < b->endpoints_n; k++)
            if (b->endpoints[k].port == m->brokers[i].port &&
                slice_eq(b->endpoints[k].host, m->brokers[i].host))
                return true;
    }
    return false;
}

bool plan_select(struct plan *p, const struct kp_metadata_response *m, const struct pattern *wanted)
{
    struct import x;
    if (is_this_cluster(p, m)) {
        plan_say(&p->problems, "The source's address leads to this cluster itself.");
        return false;
    }
    p->source_cluster_id = m->cluster_id;
    p->topics = arena_zalloc(p->arena, (size_t)m->topics_n + p->im->by_id.n, sizeof *p->topics);
    for (int32_t i = 0; i < m->topics_n; i++) {
        const struct kp_metadata_response_topic *t = &m->topics[i];
        if (t->name.n && (is_wanted(t, wanted) || owns(p, image_topic(p->im, t->name), &x)))
            p->topics[p->topics_n++] = (struct plan_topic){.name = t->name, .source = t};
    }
    qsort(p->topics, (size_t)p->topics_n, sizeof *p->topics, by_name);
    int n = p->topics_n;
    MAP_FOREACH(it, struct image_topic, t, &p->im->by_id)
    {
        if (!owns(p, t, &x)) continue;
        if (!slice_eq(x.source_cluster_id, m->cluster_id)) {
            plan_say(&p->problems,
                     "The source's address leads to cluster %.*s, but the topics came from %.*s.",
                     TEXT(m->cluster_id.p ? m->cluster_id : KP_EMPTY), TEXT(x.source_cluster_id));
            p->topics_n = 0;
            return false;
        }
        if (!plan_find(p, slice_cstr(t->name)))
            p->topics[n++].name = arena_slice_dup(p->arena, slice_cstr(t->name));
    }
    p->topics_n = n;
    qsort(p->topics, (size_t)n, sizeof *p->topics, by_name);
    return true;
}

/* ---- settings ---- */
static bool is_among(struct slice name, const char *const *prefixes)
{
    for (; *prefixes; prefixes++)
        if (name.n >= strlen(*prefixes) && memcmp(name.p, *prefixes, strlen(*prefixes)) == 0) return true;
    return false;
}

/* These concern a cluster's own replicas and storage. */
static bool stays_local(struct slice name)
{
    static const char *const names[] = {"min.insync.replicas",
                                        "unclean.leader.election.enable",
                                        "leader.replication.throttled.",
                                        "follower.replication.throttled.",
                                        "remote.",
                                        "local.retention.",
                                        NULL};
    return is_among(name, names);
}

/* These decide which records are kept or accepted, so they are copied even from the source's defaults. */
static bool shapes_records(struct slice name)
{
    static const char *const names[] = {
        "cleanup.policy",        "retention.",        "delete.retention.ms",    "min.compaction.lag.ms",
        "max.compaction.lag.ms", "max.message.bytes", "message.timestamp.type", NULL};
    return is_among(name, names);
}

struct defaults {
    struct arena *arena;
    struct conf_override v[16];
    int n;
};

static void note_default(void *arg, const struct conf_entry *e)
{
    struct defaults *d = arg;
    if (shapes_records(slice_cstr(e->name)) && d->n < (int)NELEMS(d->v))
        d->v[d->n++] = (struct conf_override){arena_slice_dup(d->arena, slice_cstr(e->name)),
                                              arena_slice_dup(d->arena, e->value)};
}

/* The override that the copy should have; null means none. */
static struct slice wanted_value(const struct kp_describe_configs_response_resource_result *e,
                                 const struct defaults *d)
{
    if (e->config_source == CONF_SOURCE_TOPIC) return e->value;
    for (int i = 0; i < d->n; i++)
        if (slice_eq(d->v[i].name, e->name) && !slice_eq(d->v[i].value, e->value)) return e->value;
    return (struct slice){0};
}

static void plan_settings(struct plan *p, const struct plan_topic *t, const struct defaults *d,
                          struct kp_alter_imports_request_import_change *c)
{
    const struct image_configs *local = image_configs(p->im, RESOURCE_TOPIC, t->name);
    struct strbuf why = {0};
    c->configs_n = 0;
    for (int32_t i = 0; t->configs && i < t->configs->configs_n && c->configs_n < CONF_COUNT; i++) {
        const struct kp_describe_configs_response_resource_result *e = &t->configs->configs[i];
        struct slice value = wanted_value(e, d), had = image_config(local, e->name);
        if (stays_local(e->name) || (value.p ? had.p && slice_eq(had, value) : !had.p)) continue;
        strbuf_reset(&why);
        if (value.p && conf_topic_validate(e->name, value, &why)) {
            plan_say(&p->notes, "Topic %.*s: the setting %.*s is not copied: %s", TEXT(t->name),
                     TEXT(e->name), strbuf_cstr(&why));
            continue;
        }
        if (!c->configs)
            c->configs = arena_zalloc(p->arena, (size_t)t->configs->configs_n, sizeof *c->configs);
        c->configs[c->configs_n++] = (struct kp_alter_imports_request_import_config){e->name, value};
    }
    strbuf_fini(&why);
}

/* ---- changes of topics ---- */
static bool came_from_here(const struct plan *p, const struct plan_topic *t)
{
    return t->origin && slice_eq(t->origin->source_cluster_id, p->cluster_id);
}

/* A local topic of the same name that the mirror does not own. */
static bool plan_take_over(struct plan *p, const struct plan_topic *t, const struct image_topic *local,
                           struct kp_alter_imports_request_import_change *c)
{
    bool related =
        came_from_here(p, t) && t->origin->own_epoch >= 0 && uuid_eq(t->origin->source_topic_id, local->id);
    if (related && p->mirror.failback) {
        c->topic_id = local->id;
        c->take_over_below = t->origin->own_epoch;
        return true;
    }
    plan_say(&p->problems, "Topic %.*s exists here already, and is not mirrored. %s", TEXT(t->name),
             related ? "The source has a later version of it, which --failback follows."
                     : "Delete it here, or leave it out with --topic.");
    return false;
}

static int16_t replicas_for(const struct plan *p, const struct kp_metadata_response_topic *m)
{
    if (p->mirror.replication_factor) return p->mirror.replication_factor;
    return (int16_t)min_i64(max_i64(min_i64(m->partitions[0].replica_nodes_n, p->im->brokers_n),
                                    conf_i64(p->conf, CONF_DEFAULT_REPLICATION_FACTOR)),
                            INT16_MAX);
}

static bool epochs_are_close(const struct image_topic *local, int32_t epoch)
{
    for (int32_t i = 0; i < local->parts_n; i++)
        if (local->parts[i].leader_epoch <= epoch) return true;
    return false;
}

/* Returns whether the topic needs the change. */
static bool plan_change(struct plan *p, const struct plan_topic *t, const struct defaults *d,
                        struct kp_alter_imports_request_import_change *c)
{
    const struct kp_metadata_response_topic *m = t->source;
    const struct image_topic *local = image_topic(p->im, t->name);
    struct import x;
    bool owned = owns(p, local, &x);
    if (!m) {
        plan_say(&p->notes, "Topic %.*s is no longer listed by the source. The copy stays.", TEXT(t->name));
        return false;
    }
    if (m->error_code || m->partitions_n < 1) {
        plan_say(&p->problems, "Topic %.*s: the source answers: %s", TEXT(t->name),
                 kafka_error_text(m->error_code ? m->error_code : KERR_INVALID_PARTITIONS));
        return false;
    }
    if (owned && !uuid_is_zero(x.source_id) && !uuid_eq(x.source_id, m->topic_id)) {
        plan_say(&p->problems,
                 "Topic %.*s was deleted at the source and created again. The old copy stays; delete it here "
                 "to copy "
                 "the new topic.",
                 TEXT(t->name));
        return false;
    }
    if (owned && x.stopped.p) {
        plan_say(&p->problems, "Topic %.*s is stopped: %.*s.", TEXT(t->name), TEXT(x.stopped));
        return false;
    }
    int64_t epoch = 0;
    for (int32_t i = 0; i < m->partitions_n; i++) epoch = max_i64(epoch, m->partitions[i].leader_epoch);
    *c = (struct kp_alter_imports_request_import_change){
        .action = IMPORT_BEGIN,
        .name = t->name,
        .source_topic_id = owned ? x.source_id : m->topic_id,
        .keep_id = p->origins_known && !came_from_here(p, t),
        .num_partitions = m->partitions_n,
        .replication_factor = replicas_for(p, m),
        .leader_epoch = (int32_t)min_i64(epoch + EPOCH_MARGIN, INT32_MAX),
        .take_over_below = -1,
    };
    if (local && !owned && !plan_take_over(p, t, local, c)) return false;
    if (!owned && !t->configs) return false; /* a copy with the wrong cleanup.policy could lose records */
    plan_settings(p, t, d, c);
    return !owned || c->configs_n || m->partitions_n > local->parts_n ||
           epochs_are_close(local, c->leader_epoch);
}

static void request_init(const struct plan *p, struct kp_alter_imports_request *out)
{
    *out = (struct kp_alter_imports_request){
        .owner = slice_cstr(arena_printf(p->arena, MIRROR_OWNER_PREFIX "%.*s", TEXT(p->mirror.name))),
        .source_cluster_id = p->source_cluster_id,
        .topics = arena_zalloc(p->arena, min_size((size_t)p->topics_n, CHANGES_MAX), sizeof *out->topics)};
}

void plan_changes(struct plan *p, struct kp_alter_imports_request *out)
{
    struct defaults d = {.arena = p->arena};
    struct kp_alter_imports_request_import_change c;
    conf_describe_topic(p->conf, NULL, 0, &d, note_default);
    request_init(p, out);
    for (int i = 0; i < p->topics_n; i++)
        if (plan_change(p, &p->topics[i], &d, &c) && out->topics_n < CHANGES_MAX)
            out->topics[out->topics_n++] = c;
}

/* ---- progress ---- */
static int by_id(const void *a, const void *b)
{
    return memcmp((*(struct plan_topic *const *)a)->id.b, (*(struct plan_topic *const *)b)->id.b,
                  sizeof(struct uuid));
}

void plan_match(struct plan *p)
{
    p->by_id = arena_zalloc(p->arena, (size_t)p->topics_n, sizeof(struct plan_topic *));
    for (int i = 0; i < p->topics_n; i++) {
        struct plan_topic *t = &p->topics[i];
        const struct image_topic *local = image_topic(p->im, t->name);
        struct import x;
        if (!(t->owned = owns(p, local, &x))) continue;
        t->follows = t->source && !t->source->error_code && !x.stopped.p &&
                     (uuid_is_zero(x.source_id) || uuid_eq(x.source_id, t->source->topic_id));
        t->id = local->id;
        t->partitions_n = local->parts_n;
        t->partitions = arena_zalloc(p->arena, (size_t)t->partitions_n, sizeof *t->partitions);
        for (int32_t k = 0; k < t->partitions_n; k++) t->partitions[k].source_end = -1;
        p->by_id[p->owned_n++] = t;
    }
    qsort(p->by_id, (size_t)p->owned_n, sizeof(struct plan_topic *), by_id);
}

void plan_progress(struct plan *p, const struct kp_mirror_status_response *r)
{
    for (int32_t i = 0; i < r->partitions_n; i++) {
        const struct kp_mirror_status_response_progress *x = &r->partitions[i];
        const struct plan_topic wanted = {.id = x->topic_id}, *key = &wanted;
        struct plan_topic **t =
            bsearch(&key, p->by_id, (size_t)p->owned_n, sizeof(struct plan_topic *), by_id);
        if (!t || x->index < 0 || x->index >= (*t)->partitions_n) continue;
        const struct kp_mirror_status_response_progress **known = &(*t)->partitions[x->index].progress;
        if (!*known || (*known)->leader_epoch < x->leader_epoch) *known = x;
    }
}

void plan_stops(struct plan *p, struct kp_alter_imports_request *out)
{
    request_init(p, out);
    for (int i = 0; i < p->owned_n && out->topics_n < CHANGES_MAX; i++) {
        const struct plan_topic *t = p->by_id[i];
        const struct import x = import_of(p->im, t->id);
        for (int32_t k = 0; k < t->partitions_n && !x.stopped.p; k++) {
            const struct kp_mirror_status_response_progress *at = t->partitions[k].progress;
            /* Without an id, a new topic of the same name could not be told from the deleted one. */
            if (!at || !(at->fatal || (at->gone && !t->source && uuid_is_zero(x.source_id)))) continue;
            out->topics[out->topics_n++] =
                (struct kp_alter_imports_request_import_change){.action = IMPORT_STOP,
                                                                .topic_id = t->id,
                                                                .leader_epoch = -1,
                                                                .reason = at->problem,
                                                                .configs_n = -1};
            break;
        }
    }
}

static void judge_partition(const struct plan_topic *t, int32_t index, struct strbuf *why)
{
    const struct plan_partition *x = &t->partitions[index];
    const struct kp_mirror_status_response_progress *at = x->progress;
    if (!at) strbuf_add_cstr(why, "no leader here reports on it");
    else if (!t->source && at->gone) return;
    else if (x->source_end < 0 || at->end_offset != x->source_end) {
        if (at->problem.p) text_add_printable(why, at->problem);
        else if (x->source_end < 0) strbuf_add_cstr(why, "the source does not tell where it ends");
        else
            strbuf_printf(why, "the copy ends at offset %lld, and the source at %lld",
                          (long long)at->end_offset, (long long)x->source_end);
    } else if (at->stable_offset < at->high_watermark)
        strbuf_printf(why, "a transaction is open since offset %lld", (long long)at->stable_offset);
    else if (!at->safe || at->high_watermark < at->end_offset)
        strbuf_add_cstr(why, "its last records are not replicated or synced yet");
    else if (at->problem.p) text_add_printable(why, at->problem);
}

int64_t plan_verdict(const struct plan *p, struct strbuf *why)
{
    struct strbuf reason = {0};
    struct slice problems = strbuf_slice(&p->problems);
    uint64_t sum = 0;
    strbuf_add_slice(why, text_take_until(&problems, '\n'));
    for (int i = 0; i < p->topics_n && !why->n; i++) {
        const struct plan_topic *t = &p->topics[i];
        if (t->source && (!t->follows || t->partitions_n < t->source->partitions_n))
            strbuf_printf(why, "Topic %.*s has not been created in full yet.", TEXT(t->name));
        for (int32_t k = 0; k < t->partitions_n && !why->n; k++) {
            judge_partition(t, k, &reason);
            if (reason.n) strbuf_printf(why, "%.*s-%d: %s.", TEXT(t->name), k, reason.s);
            sum = hash_u64(sum + (uint64_t)t->partitions[k].source_end + 1);
        }
    }
    strbuf_fini(&reason);
    return (int64_t)sum;
}

/* ---- groups ---- */
static bool plan_offset(const struct plan_topic *t, const struct kp_offset_fetch_response_partition *from,
                        struct kp_mirror_status_request_offset *to)
{
    bool known = from->partition_index >= 0 && from->partition_index < t->partitions_n;
    const struct kp_mirror_status_response_progress *at =
        known ? t->partitions[from->partition_index].progress : NULL;
    if (!at || from->error_code || from->committed_offset < 0) return false;
    int64_t offset = max_i64(at->start_offset, min_i64(from->committed_offset, at->high_watermark));
    ASSERT(offset <= at->high_watermark || offset == at->start_offset); /* invariant 1 of round.c */
    /* A Java consumer waits for a leader whose epoch has reached the committed one. */
    bool exact = offset == from->committed_offset && from->committed_leader_epoch < at->leader_epoch;
    *to = (struct kp_mirror_status_request_offset){t->id, from->partition_index, offset,
                                                   exact ? from->committed_leader_epoch : -1, from->metadata};
    return true;
}

uint64_t plan_offsets(const struct plan *p, const struct kp_offset_fetch_response *source,
                      struct kp_mirror_status_request_group *out)
{
    size_t n = 0;
    uint64_t sum = 0;
    for (int32_t i = 0; i < source->topics_n; i++) n += (size_t)source->topics[i].partitions_n;
    out->offsets = arena_zalloc(p->arena, n, sizeof *out->offsets);
    for (int32_t i = 0; i < source->topics_n; i++) {
        const struct plan_topic *t = plan_find(p, source->topics[i].name);
        for (int32_t k = 0; t && t->follows && k < source->topics[i].partitions_n; k++) {
            struct kp_mirror_status_request_offset *o = &out->offsets[out->offsets_n];
            if (!plan_offset(t, &source->topics[i].partitions[k], o)) continue;
            out->offsets_n++;
            uint64_t place = hash_bytes((uint64_t)o->index, t->id.b, sizeof t->id.b);
            sum += hash_u64(hash_bytes(place, o->metadata.p ? o->metadata.p : KP_EMPTY.p, o->metadata.n) ^
                            hash_u64((uint64_t)o->offset));
        }
    }
    return sum;
}

/* ---- ACLs ---- */
bool plan_acl_is_sound(const struct kp_alter_mirror_request_acl *e)
{
    bool resource = e->resource_type == ACL_TOPIC || e->resource_type == ACL_GROUP ||
                    e->resource_type == ACL_TRANSACTIONAL_ID;
    return resource && e->resource_name.n &&
           (e->pattern_type == ACL_LITERAL || e->pattern_type == ACL_PREFIXED) && e->operation >= ACL_ALL &&
           e->operation < ACL_OPERATIONS_END &&
           (e->permission_type == ACL_DENY || e->permission_type == ACL_ALLOW) && e->principal.n > 1 &&
           memchr(e->principal.p + 1, ':', e->principal.n - 1) && e->host.n &&
           (!memchr(e->host.p, '/', e->host.n) || cidr_valid(e->host));
}

/* With a choice of topics, only the ACLs that cover one of them are copied. */
static bool acl_is_wanted(const struct plan *p, const struct kp_describe_acls_response_resource *r)
{
    if (r->resource_type != ACL_TOPIC || !p->mirror.topics.p) return true;
    if (r->pattern_type == ACL_LITERAL)
        return slice_eq_cstr(r->resource_name, "*") || plan_find(p, r->resource_name);
    int low = 0, high = p->topics_n; /* the first name that is not below the prefix */
    while (low < high) {
        int middle = low + (high - low) / 2;
        if (slice_cmp(p->topics[middle].name, r->resource_name) < 0) low = middle + 1;
        else high = middle;
    }
    return low < p->topics_n && p->topics[low].name.n >= r->resource_name.n &&
           slice_eq(slice_of(p->topics[low].name.p, r->resource_name.n), r->resource_name);
}

/* Every broker gives the same entry the same id. */
static struct uuid acl_id_of(const struct plan *p, const struct kp_alter_mirror_request_acl *e)
{
    const int8_t numbers[] = {e->resource_type, e->pattern_type, e->operation, e->permission_type};
    uint64_t hash = hash_bytes(0, numbers, sizeof numbers);
    struct uuid id;
    hash = hash_bytes(hash, e->resource_name.p, e->resource_name.n);
    hash = hash_bytes(hash, e->principal.p, e->principal.n);
    store_be64(id.b, mirror_acl_prefix(p->mirror.name));
    store_be64(id.b + 8, hash_bytes(hash, e->host.p, e->host.n));
    return id;
}

static int by_acl_id(const void *a, const void *b)
{
    const struct kp_alter_mirror_request_acl *x = a, *y = b;
    return memcmp(x->id.b, y->id.b, sizeof x->id.b);
}

struct acl_diff {
    uint64_t prefix;
    struct kp_alter_mirror_request_acl *wanted, *changes;
    size_t wanted_n, changes_n;
};

static bool diff_local(void *arg, const struct acl_id *id, const struct acl *e)
{
    struct acl_diff *d = arg;
    struct kp_alter_mirror_request_acl removal = {.remove = true};
    (void)e;
    memcpy(removal.id.b, id->b, sizeof id->b);
    if (load_be64(id->b) == d->prefix &&
        !bsearch(&removal, d->wanted, d->wanted_n, sizeof removal, by_acl_id))
        d->changes[d->changes_n++] = removal;
    return true;
}

static bool note_found(void *arg, const struct acl_id *id, const struct acl *e)
{
    (void)id, (void)e;
    *(bool *)arg = true;
    return false;
}

static void acls_wanted(struct plan *p, const struct kp_describe_acls_response *source, struct acl_diff *d)
{
    int others = 0;
    for (int32_t i = 0; i < source->resources_n; i++) {
        const struct kp_describe_acls_response_resource *r = &source->resources[i];
        bool copied = r->resource_type == ACL_TOPIC || r->resource_type == ACL_GROUP ||
                      r->resource_type == ACL_TRANSACTIONAL_ID;
        others += copied ? 0 : r->acls_n;
        for (int32_t k = 0; copied && k < r->acls_n && acl_is_wanted(p, r); k++) {
            struct kp_alter_mirror_request_acl e = {.resource_type = r->resource_type,
                                                    .resource_name = r->resource_name,
                                                    .pattern_type = r->pattern_type,
                                                    .principal = r->acls[k].principal,
                                                    .host = r->acls[k].host,
                                                    .operation = r->acls[k].operation,
                                                    .permission_type = r->acls[k].permission_type};
            if (!plan_acl_is_sound(&e) ||
                (memchr(e.host.p, '/', e.host.n) && image_metadata_version(p->im) < MV_CIDR)) {
                plan_say(&p->problems, "An ACL of %.*s on %.*s is not valid here.", TEXT(e.principal),
                         TEXT(e.resource_name));
                continue;
            }
            e.id = acl_id_of(p, &e);
            d->wanted[d->wanted_n++] = e;
        }
    }
    if (others)
        plan_say(&p->notes, "ACLs on the cluster, on tokens and on users are not copied: %d.", others);
    qsort(d->wanted, d->wanted_n, sizeof *d->wanted, by_acl_id);
}

void plan_acls(struct plan *p, const struct kp_describe_acls_response *source, const struct acls *local,
               struct kp_alter_mirror_request *out)
{
    static const struct acl any = {
        ACL_RESOURCE_ANY, ACL_PATTERN_ANY, ACL_OPERATION_ANY, ACL_PERMISSION_ANY, {0}, {0}, {0}};
    struct acl_diff d = {.prefix = mirror_acl_prefix(p->mirror.name)};
    size_t n = 0;
    for (int32_t i = 0; i < source->resources_n; i++) n += (size_t)source->resources[i].acls_n;
    d.wanted = arena_zalloc(p->arena, n, sizeof *d.wanted);
    d.changes = arena_zalloc(p->arena, n + local->by_id.n, sizeof *d.changes);
    acls_wanted(p, source, &d);
    acls_each(local, &any, diff_local, &d);
    for (size_t i = 0; i < d.wanted_n; i++) {
        const struct kp_alter_mirror_request_acl *e = &d.wanted[i];
        const struct acl entry = {e->resource_type, e->pattern_type, e->operation, e->permission_type,
                                  e->resource_name, e->principal,    e->host};
        bool there = i && by_acl_id(e - 1, e) == 0;
        acls_each(local, &entry, note_found, &there);
        if (!there) d.changes[d.changes_n++] = *e;
    }
    qsort(d.changes, d.changes_n, sizeof *d.changes, by_acl_id);
    if (d.changes_n > ACL_CHANGES_MAX) plan_say(&p->problems, "Not all ACLs have been copied yet.");
    kp_alter_mirror_request_init(out);
    out->action = MIRROR_CHANGE_ACLS;
    out->name = arena_slice_dup(p->arena, p->mirror.name);
    out->acls = d.changes;
    out->acls_n = (int32_t)min_size(d.changes_n, ACL_CHANGES_MAX);
}
