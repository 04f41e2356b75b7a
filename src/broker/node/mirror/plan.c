#include "mirror/plan.h"
#include "ctl/copies.h"
#include "base/hash.h"
#include "base/text.h"
#include "conf/protect.h"

#include <stdarg.h>
#include <stdlib.h>

#define SAID_BYTES_MAX 16000
#define EPOCH_MARGIN 500 /* leader epochs rise before the source's come this close */
#define CHANGES_MAX 1000
#define MARKS_PER_RETENTION 8 /* how often within delete.retention.ms the time of a copy is stored */

void plan_say(struct strbuf *to, const char *fmt, ...)
{
    static const char more[] = "There is more of the kind; --verify lists all differences.\n";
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

void plan_say_difference(struct strbuf *to, const char *before, const struct state_difference *d,
                         const char *after)
{
    struct strbuf text = {0};
    state_difference_print(d, &text);
    plan_say(to, "%s%s%s.", before, text.s, after);
    strbuf_fini(&text);
}

void *plan_grow(const struct plan *p, void *v, int32_t n, size_t size)
{
    if (n & (n - 1)) return v; /* the capacity is the next power of two */
    void *more = arena_zalloc(p->arena, n ? 2 * (size_t)n : 1, size);
    return n ? memcpy(more, v, (size_t)n * size) : more;
}

void plan_memo(struct plan *p, struct slice name, struct slice value, struct kp_alter_mirror_request *out)
{
    struct slice had = image_config(p->mirror.stored, name);
    if (value.p ? had.p && slice_eq(had, value) : !had.p) return;
    if (name.n > KP_STRING_BYTES_MAX) {
        plan_say(&p->problems, "A group's name is too long to be copied.");
        return;
    }
    out->memos = plan_grow(p, out->memos, out->memos_n, sizeof *out->memos);
    out->memos[out->memos_n++] = (struct kp_alter_mirror_request_memo){arena_slice_dup(p->arena, name),
                                                                       arena_slice_dup(p->arena, value)};
}

bool plan_findings(struct plan *p, struct kp_alter_mirror_request *out)
{
    if (max_i64(max_i64(out->acls_n, out->revoked_n), out->memos_n) >= MIRROR_CHANGES_MAX)
        plan_say(&p->problems, "Not all ACLs and groups have been copied yet.");
    out->acls_n = (int32_t)min_i64(out->acls_n, MIRROR_CHANGES_MAX);
    out->memos_n = (int32_t)min_i64(out->memos_n, MIRROR_CHANGES_MAX);
    out->revoked_n = (int32_t)min_i64(out->revoked_n, MIRROR_CHANGES_MAX);
    if (!out->acls_n && !out->group_settings_n && !out->memos_n && !out->revoked_n) return false;
    out->action = MIRROR_STORE;
    out->name = arena_slice_dup(p->arena, p->mirror.name);
    out->mirror_id = p->mirror.id;
    return true;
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

static bool is_wanted(struct plan *p, struct slice name, bool is_internal, const struct pattern *wanted)
{
    if (!state_topic_is_mirrored(name, is_internal, wanted != NULL)) return false;
    enum pattern_result found = wanted ? pattern_match(wanted, name) : PATTERN_YES;
    if (found == PATTERN_TOO_COMPLEX)
        plan_say(&p->problems, "--topic is too complex to match against %.*s.", TEXT(name));
    return found == PATTERN_YES;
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
        bool selected = t->name.n && is_wanted(p, t->name, t->is_internal, wanted);
        bool kept = t->name.n && !selected && owns(p, image_topic(p->im, t->name), &x);
        if (kept && wanted)
            plan_say(&p->notes, "Topic %.*s is still copied, although --topic does not select it.",
                     TEXT(t->name));
        if (selected || kept) p->topics[p->topics_n++] = (struct plan_topic){.name = t->name, .source = t};
        else if (!wanted && t->name.n && state_topic_is_copied(t->name, t->is_internal, false))
            plan_say(&p->notes, "Topic %.*s is not copied unless --topic selects it.", TEXT(t->name));
    }
    qsort(p->topics, (size_t)p->topics_n, sizeof *p->topics, by_name);
    int n = p->topics_n;
    if (wanted && !n) plan_say(&p->notes, "The source lists no topic that matches --topic.");
    else if (!n) plan_say(&p->notes, "The source lists no topic to copy. It may hide them from this login.");
    MAP_FOREACH(it, struct image_topic, t, &p->im->by_id)
    {
        if (!owns(p, t, &x)) {
            if (p->mirror.failback && is_wanted(p, slice_cstr(t->name), false, wanted) &&
                !plan_find(p, slice_cstr(t->name)))
                plan_say(&p->notes, "Topic %s exists only here. Delete it if it was deleted at the source.",
                         t->name);
            continue;
        }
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
/* This cluster's values of the settings whose effective value is copied. */
struct defaults {
    const struct plan *plan;
    struct kp_backup_point_setting *v;
    int32_t n;
};

static void note_default(void *arg, const struct conf_entry *e)
{
    struct defaults *d = arg;
    struct arena *a = d->plan->arena;
    enum state_setting_kind kind = state_setting_kind(slice_cstr(e->name));
    if (kind != STATE_SETTING_SHAPING && kind != STATE_SETTING_MINIMUM) return;
    d->v = plan_grow(d->plan, d->v, d->n, sizeof *d->v);
    d->v[d->n++] = (struct kp_backup_point_setting){arena_slice_dup(a, slice_cstr(e->name)),
                                                    arena_slice_dup(a, e->value), true};
}

static bool is_default(const struct defaults *d, const struct kp_backup_point_setting *s)
{
    for (int32_t i = 0; s->inherited && i < d->n; i++)
        if (slice_eq(d->v[i].name, s->name)) return slice_eq(d->v[i].value, s->value);
    return false;
}

struct topic_settings {
    struct plan *plan;
    const struct plan_topic *topic;
    struct kp_alter_imports_request_import_change *change;
    bool may_lose_records;
};

static bool source_reveals(const struct plan_topic *t, struct slice setting)
{
    for (int32_t i = 0; i < t->configs->configs_n; i++) {
        const struct kp_describe_configs_response_resource_result *e = &t->configs->configs[i];
        if (slice_eq(e->name, setting)) return e->value.p || e->config_source != CONF_SOURCE_TOPIC;
    }
    return false;
}

static void setting_change(struct plan *p, struct kp_alter_imports_request_import_change *c,
                           struct slice name, struct slice value)
{
    c->configs = plan_grow(p, c->configs, c->configs_n, sizeof *c->configs);
    c->configs[c->configs_n++] =
        (struct kp_alter_imports_request_import_config){arena_slice_dup(p->arena, name), value};
}

static bool forbids_unclean_elections(const struct kp_backup_point_setting *s)
{
    return s && slice_eq_cstr(s->name, "unclean.leader.election.enable") && slice_eq_cstr(s->value, "false");
}

static void plan_settings_cb(void *arg, const struct state_difference *d)
{
    struct topic_settings *x = arg;
    struct plan *p = x->plan;
    struct kp_alter_imports_request_import_change *c = x->change;
    const struct kp_backup_point_setting *wanted = d->source.setting;
    struct slice name = wanted ? wanted->name : d->copy.setting->name;
    struct strbuf why = {0};
    enum state_setting_kind kind = state_setting_kind(name);
    if (kind == STATE_SETTING_MINIMUM) return;
    if ((kind == STATE_SETTING_STORAGE && !forbids_unclean_elections(wanted)) ||
        !source_reveals(x->topic, name))
        plan_say_difference(
            &p->details, arena_printf(p->arena, "Topic %.*s keeps this cluster's setting: ", TEXT(d->name)),
            d, "");
    else if (!wanted || !conf_topic_validate(name, wanted->value, &why))
        setting_change(p, c, name, wanted ? wanted->value : (struct slice){0});
    else if (state_setting_keeps_records(name)) {
        x->may_lose_records = true;
        plan_say(&p->problems,
                 "Topic %.*s: the setting %.*s decides which records are kept, and cannot be copied; change "
                 "it at the source: %s",
                 TEXT(d->name), TEXT(name), strbuf_cstr(&why));
    } else
        plan_say(&p->notes, "Topic %.*s: the setting %.*s is not copied: %s", TEXT(d->name), TEXT(name),
                 strbuf_cstr(&why));
    strbuf_fini(&why);
}

/* Raises the copy's min.insync.replicas to the source's, as far as its replicas allow. It is never lowered.
 */
static void plan_minimum(struct plan *p, const struct kp_backup_point_topic *copy, int64_t source_minimum,
                         const struct defaults *d, struct kp_alter_imports_request_import_change *c)
{
    const struct image_topic *local = image_topic(p->im, copy->name);
    int64_t wanted = min_i64(source_minimum, local ? INT16_MAX : c->replication_factor);
    for (int32_t i = 0; local && i < local->parts_n; i++)
        wanted = min_i64(wanted, local->parts[i].replicas_n);
    int64_t inherited = state_setting_number(d->v, d->n, STATE_MINIMUM, 1);
    if (wanted > state_setting_number(copy->settings, copy->settings_n, STATE_MINIMUM, inherited))
        setting_change(p, c, slice_cstr(STATE_MINIMUM),
                       slice_cstr(arena_printf(p->arena, "%lld", (long long)wanted)));
}

/* The copy needs an override for each of the source's settings, except those that both clusters inherit.
 * Returns false if it cannot have one that decides which records are kept. */
static bool plan_settings(struct plan *p, const struct plan_topic *t, const struct defaults *d,
                          struct kp_alter_imports_request_import_change *c)
{
    const struct image_configs *local = image_configs(p->im, STATE_RESOURCE_TOPIC, t->name);
    struct kp_backup_point_topic source = {.name = t->name}, copy = source;
    bool hidden = false;
    struct topic_settings x = {.plan = p, .topic = t, .change = c};
    if (!t->configs) return true;
    int32_t n = state_settings_of(t->configs, p->arena, &source.settings, &hidden);
    if (hidden) plan_say(&p->notes, "Topic %.*s has a setting whose value the source hides.", TEXT(t->name));
    int64_t minimum = state_setting_number(source.settings, n, STATE_MINIMUM, 1);
    for (int32_t i = 0; i < n; i++)
        if (!is_default(d, &source.settings[i])) source.settings[source.settings_n++] = source.settings[i];
    copy.settings = arena_zalloc(p->arena, local ? (size_t)local->n : 0, sizeof *copy.settings);
    for (int i = 0; local && i < local->n; i++)
        copy.settings[copy.settings_n++] =
            (struct kp_backup_point_setting){local->v[i].name, local->v[i].value, false};
    state_compare(&(struct kp_backup_point){.topics = &source, .topics_n = 1},
                  &(struct kp_backup_point){.topics = &copy, .topics_n = 1}, plan_settings_cb, &x);
    plan_minimum(p, &copy, minimum, d, c);
    return !x.may_lose_records;
}

/* ---- changes of topics ---- */
static bool came_from_here(const struct plan *p, const struct plan_topic *t)
{
    return t->origin && slice_eq(t->origin->source_cluster_id, p->cluster_id);
}

bool plan_is_related(const struct plan *p, const struct plan_topic *t)
{
    const struct image_topic *local = image_topic(p->im, t->name);
    return local && came_from_here(p, t) && t->origin->own_epoch >= 0 &&
           uuid_eq(t->origin->source_topic_id, local->id);
}

/* A local topic of the same name that the mirror does not own. */
static bool plan_take_over(struct plan *p, const struct plan_topic *t, const struct image_topic *local,
                           struct kp_alter_imports_request_import_change *c)
{
    bool related = plan_is_related(p, t);
    if (related && p->mirror.failback) {
        c->topic_id = local->id;
        c->take_over_below = t->origin->own_epoch;
        c->current_ms = min_i64(t->origin->current_ms, p->wall_ms); /* the source was read-only until then */
        return true;
    }
    plan_say(&p->problems, "Topic %.*s exists here already, and is not mirrored. %s", TEXT(t->name),
             related
                 ? "The source has a copy of it, which --failback follows. That sets aside the records here "
                   "that the copy lacks."
                 : "Delete it here, or leave it out with --topic.");
    return false;
}

static int16_t replicas_for(const struct plan *p, const struct kp_metadata_response_topic *m)
{
    if (p->mirror.replication_factor) return p->mirror.replication_factor;
    return (int16_t)min_i64(
        max_i64(min_i64(m->partitions[0].replica_nodes_n, p->im->brokers_n), copies_default(p->im, p->conf)),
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
        .began_ms = p->wall_ms,
        .current_ms = p->wall_ms,
    };
    if (local && !owned && !plan_take_over(p, t, local, c)) return false;
    if (!owned && p->acls_uncopied) return false;
    if (!owned && t->exposed) {
        plan_say(
            &p->problems,
            "Topic %.*s is not copied: it has no ACL, so anyone could use it here, and the source does not "
            "tell whether it has allow.everyone.if.no.acl.found=true too. Give the topic an ACL, or give "
            "--no-acls.",
            TEXT(t->name));
        return false;
    }
    if (!owned && !t->configs) return false; /* a copy with the wrong cleanup.policy could lose records */
    if (!plan_settings(p, t, d, c) && !owned) return false;
    return !owned || c->configs_n || m->partitions_n > local->parts_n ||
           epochs_are_close(local, c->leader_epoch);
}

static void request_init(const struct plan *p, struct kp_alter_imports_request *out)
{
    *out = (struct kp_alter_imports_request){
        .owner = slice_cstr(arena_printf(p->arena, MIRROR_OWNER_PREFIX "%.*s", TEXT(p->mirror.name))),
        .source_cluster_id = p->source_cluster_id,
        .mirror_id = p->mirror.id,
        .topics = arena_zalloc(p->arena, min_size((size_t)p->topics_n, CHANGES_MAX), sizeof *out->topics)};
}

void plan_changes(struct plan *p, struct kp_alter_imports_request *out)
{
    struct defaults d = {.plan = p};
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
        for (int32_t k = 0; k < t->partitions_n; k++)
            t->partitions[k].source_start = t->partitions[k].source_end = -1;
        for (int32_t k = 0; t->follows && k < t->source->partitions_n; k++) {
            const struct kp_metadata_response_partition *m = &t->source->partitions[k];
            if (m->partition_index >= 0 && m->partition_index < t->partitions_n)
                t->partitions[m->partition_index].source_epoch = m->leader_epoch;
        }
        p->by_id[p->owned_n++] = t;
    }
    qsort(p->by_id, (size_t)p->owned_n, sizeof(struct plan_topic *), by_id);
}

struct plan_topic *plan_find_id(const struct plan *p, struct uuid id)
{
    const struct plan_topic wanted = {.id = id}, *key = &wanted;
    struct plan_topic **t = bsearch(&key, p->by_id, (size_t)p->owned_n, sizeof(struct plan_topic *), by_id);
    return t ? *t : NULL;
}

bool plan_is_confirmed(const struct plan_partition *x)
{
    const struct kp_mirror_status_response_progress *at = x->progress;
    return at && !at->fatal && !at->unconfirmed && (!at->agreed_below || at->agreed_below > x->source_epoch);
}

void plan_progress(struct plan *p, const struct kp_mirror_status_response *r)
{
    for (int32_t i = 0; i < r->partitions_n; i++) {
        const struct kp_mirror_status_response_progress *x = &r->partitions[i];
        struct plan_topic *t = plan_find_id(p, x->topic_id);
        if (!t || x->index < 0 || x->index >= t->partitions_n) continue;
        const struct kp_mirror_status_response_progress **known = &t->partitions[x->index].progress;
        if (!*known || (*known)->leader_epoch < x->leader_epoch) *known = x;
    }
}

/* Returns INT64_MAX if the topic has no tombstones, or they would expire before the next mark anyway. */
static int64_t mark_interval_ms(const struct plan *p, const struct plan_topic *t)
{
    struct kp_backup_point_setting *v = NULL;
    bool hidden = false;
    int32_t n = t->configs ? state_settings_of(t->configs, p->arena, &v, &hidden) : 0;
    int64_t retention_ms = state_setting_number(v, n, "delete.retention.ms", 0);
    return state_has_policy(v, n, "compact") && retention_ms > p->mirror.refresh_ms
               ? retention_ms / MARKS_PER_RETENTION
               : INT64_MAX;
}

void plan_stops(struct plan *p, struct kp_alter_imports_request *out)
{
    request_init(p, out);
    for (int i = 0; i < p->owned_n && out->topics_n < CHANGES_MAX; i++) {
        const struct plan_topic *t = p->by_id[i];
        const struct import x = import_of(p->im, t->id);
        int64_t interval_ms = mark_interval_ms(p, t);
        struct kp_alter_imports_request_import_change c = {
            .action = IMPORT_NOTE, .name = t->name, .topic_id = t->id, .leader_epoch = -1, .configs_n = -1};
        for (int32_t k = 0; k < t->partitions_n && !x.stopped.p && c.action != IMPORT_STOP; k++) {
            const struct kp_mirror_status_response_progress *at = t->partitions[k].progress;
            if (!at) continue;
            /* Without an id, a new topic of the same name could not be told from the deleted one. */
            if (at->fatal || (at->gone && !t->source && uuid_is_zero(x.source_id))) {
                c.action = IMPORT_STOP;
                c.reason = at->problem;
            }
            c.has_holes |= at->has_holes && !x.has_holes;
            if (at->missed > import_missed(p->im, t->id, k)) {
                c.losses = plan_grow(p, c.losses, c.losses_n, sizeof *c.losses);
                c.losses[c.losses_n++] = (struct kp_alter_imports_request_loss){k, at->missed};
            }
            int64_t stored_ms = import_current_ms(p->im, t->id, k, at->end_offset);
            /* A failback's first mark tells later leaders that its records are the source's. */
            bool aligned = x.shared_below && stored_ms <= x.began_ms && at->current_ms > x.began_ms;
            if (!aligned && at->current_ms - stored_ms <= interval_ms) continue;
            c.marks = plan_grow(p, c.marks, c.marks_n, sizeof *c.marks);
            c.marks[c.marks_n++] =
                (struct kp_alter_imports_request_mark){k, at->current_offset, at->current_ms};
        }
        if (c.action == IMPORT_STOP || c.marks_n || c.losses_n || c.has_holes)
            out->topics[out->topics_n++] = c;
    }
}

static void topic_notes(struct plan *p, const struct plan_topic *t)
{
    bool has_holes = import_of(p->im, t->id).has_holes, lacks_first = false;
    for (int32_t k = 0; k < t->partitions_n; k++) {
        const struct kp_mirror_status_response_progress *at = t->partitions[k].progress;
        has_holes |= at && at->has_holes;
        lacks_first |= at && at->lacks_first > 0;
    }
    if (has_holes)
        plan_say(&p->notes,
                 "Topic %.*s: the source compacted records before they were copied. --verify shows whether a "
                 "deletion is missing.",
                 TEXT(t->name));
    if (protect_has(p->conf, t->name))
        plan_say(&p->notes, "Topic %.*s is in " PROTECTED_TOPICS ", but a copy drops what its source drops.",
                 TEXT(t->name));
    if (lacks_first)
        plan_say(&p->notes,
                 "Topic %.*s lacks the source's first records, which were deleted here. Deleting the "
                 "topic here copies it anew, but only until the mirror ends.",
                 TEXT(t->name));
    if (came_from_here(p, t) && !uuid_eq(t->origin->source_topic_id, t->id))
        plan_say(&p->notes,
                 "Topic %.*s is copied anew, without the settings for tiered storage and replicas that it "
                 "once had here.",
                 TEXT(t->name));
}

static void topic_damage(struct plan *p, const struct plan_topic *t)
{
    for (int32_t k = 0; k < t->partitions_n; k++)
        if (t->partitions[k].progress && t->partitions[k].progress->damaged)
            plan_say(&p->problems,
                     "Topic %.*s has damaged or missing records in partition %d here. Repair it as moldau "
                     "doctor advises, or delete the topic here to copy it anew.",
                     TEXT(t->name), k);
}

void plan_notes(struct plan *p)
{
    struct slice details = strbuf_slice(&p->details);
    for (int i = 0; i < p->owned_n; i++) topic_damage(p, p->by_id[i]);
    for (const struct plan_topic *t = p->topics; t < p->topics + p->topics_n; t++)
        if (t->follows) topic_notes(p, t);
        else if (t->source && (p->problems.n || t->owned)) /* unlike the problem, this outlasts the source */
            plan_say(&p->notes, "Topic %.*s does not follow the source.", TEXT(t->name));
    for (struct slice line; (line = text_take_until(&details, '\n')).n;)
        plan_say(&p->notes, "%.*s", TEXT(line));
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
    else if (at->start_offset < x->source_start)
        strbuf_add_cstr(why, "it still has records that the source has deleted");
    else if (!at->safe || at->high_watermark < at->end_offset)
        strbuf_add_cstr(why, "its last records are not replicated or synced yet");
    else if (at->problem.p) text_add_printable(why, at->problem);
    else if (!plan_is_confirmed(x))
        strbuf_add_cstr(why, "the source's leader has not confirmed its last records yet");
}

static bool topic_is_lacking(const struct plan_topic *t)
{
    return t->source && (!t->follows || t->partitions_n < t->source->partitions_n);
}

bool plan_lacks_copies(const struct plan *p)
{
    bool sees_any = false;
    for (int i = 0; i < p->topics_n; i++) {
        if (topic_is_lacking(&p->topics[i])) return true;
        sees_any |= p->topics[i].source != NULL;
    }
    return !sees_any;
}

int64_t plan_verdict(const struct plan *p, struct strbuf *why)
{
    struct strbuf reason = {0};
    struct slice problems = strbuf_slice(&p->problems);
    uint64_t sum = 0;
    strbuf_add_slice(why, text_take_until(&problems, '\n'));
    for (int i = 0; i < p->topics_n && !why->n; i++) {
        const struct plan_topic *t = &p->topics[i];
        if (topic_is_lacking(t))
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
