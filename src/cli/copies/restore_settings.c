/* A restored topic gets its own settings, and the inherited ones where this cluster's defaults differ. The
 * cluster validates them first. One that it refuses is left out and named, unless --set asks for it or it
 * decides which records are kept. */
#include "copies/restore.h"
#include "base/grow.h"
#include "base/text.h"
#include "conf/conf.h"

#include <stdlib.h>

#define TIME_TYPE "message.timestamp.type"
#define TOPICS_AT_ONCE 100
#define RECORDS_AT_ONCE 5000 /* a controller writes at most 10,000 for a request */

/* Kafka's defaults, but a retention that deletes nothing. A point lacks what its login could not read, and
 * those of earlier releases omit these values. Tiered storage has no settings. */
static const char *const assumed[][2] = {
    {"cleanup.policy", "delete"},     {"retention.ms", "-1"},
    {"retention.bytes", "-1"},        {"delete.retention.ms", "86400000"},
    {"max.message.bytes", "1048588"}, {"message.timestamp.type", "CreateTime"}};

struct refusal {
    struct kp_backup_point_setting setting;
    const char *why;
};
struct choosing {
    struct restore *restore;
    struct kp_backup_point_topic defaults; /* of the cluster; none if it does not tell */
    struct refusal *refusals;              /* of settings on their own */
    int refusals_n, refusals_cap;
};

static struct kp_backup_point_setting *setting_find(const struct kp_backup_point_topic *t, struct slice name)
{
    for (int32_t i = 0; i < t->settings_n; i++)
        if (slice_eq(t->settings[i].name, name)) return &t->settings[i];
    return NULL;
}

/* A null value removes it. The topic has room for it. */
static void setting_put(struct kp_backup_point_topic *t, struct kp_backup_point_setting s)
{
    struct kp_backup_point_setting *old = setting_find(t, s.name);
    if (old) *old = t->settings[--t->settings_n];
    if (s.value.p) t->settings[t->settings_n++] = s;
}

static struct kp_backup_point_topic topic_copy(struct restore *r, const struct restore_topic *t,
                                               const struct kp_backup_point_topic *from)
{
    size_t room = (size_t)from->settings_n + (size_t)r->set->n + NELEMS(assumed);
    struct kp_backup_point_topic x = {.name = t->name,
                                      .settings = arena_zalloc(&r->arena, room, sizeof *x.settings)};
    for (int32_t i = 0; i < from->settings_n; i++)
        if (state_setting_kind(from->settings[i].name) != STATE_SETTING_LOCAL)
            x.settings[x.settings_n++] = from->settings[i];
    return x;
}

static struct kp_backup_point_setting option_setting(const struct restore *r, int i)
{
    struct slice text = slice_cstr(r->set->values[i]), name = text_take_until(&text, '=');
    const char *value = restore_pair_value(r->set, name);
    return (struct kp_backup_point_setting){name, *value ? slice_cstr(value) : (struct slice){0}, false};
}

/* ---- asking the cluster ---- */
int32_t restore_topics_at_once(const struct restore *r, int32_t at)
{
    int64_t records = 0;
    int32_t n = 0;
    for (; n < TOPICS_AT_ONCE && at + n < r->topics_n; n++) {
        records += 1 + r->topics[at + n].from->parts_n + r->topics[at + n].settings_n;
        if (n && records > RECORDS_AT_ONCE) break;
    }
    return n;
}

int restore_topics_create(struct restore *r, const struct restore_topic *first, int32_t n,
                          struct kp_create_topics_response *validated)
{
    struct arena *a = &r->admin->c.arena;
    struct kp_create_topics_response resp = {0};
    cluster_forget(r->admin);
    struct kp_create_topics_request req = {.topics = arena_zalloc(a, (size_t)n, sizeof *req.topics),
                                           .timeout_ms = r->admin->timeout_ms,
                                           .validate_only = validated != NULL};
    for (const struct restore_topic *t = first; t < first + n; t++) {
        if (t->existing_partitions) continue;
        struct kp_create_topics_request_creatable_topic *x = &req.topics[req.topics_n++];
        *x = (struct kp_create_topics_request_creatable_topic){
            .name = t->name,
            .num_partitions = t->from->parts_n,
            .replication_factor = t->replicas,
            .configs = arena_zalloc(a, (size_t)t->settings_n, sizeof *x->configs),
            .configs_n = t->settings_n};
        for (int32_t i = 0; i < t->settings_n; i++)
            x->configs[i] = (struct kp_create_topics_request_creatable_topic_config){t->settings[i].name,
                                                                                     t->settings[i].value};
    }
    int rc =
        req.topics_n ? cluster_call(r->admin, CALLER_ANY_NODE, KP_API_CREATE_TOPICS, -1, &req, &resp) : 0;
    for (int32_t i = 0; rc == 0 && i < resp.topics_n; i++)
        if (resp.topics[i].error_code)
            rc = cluster_refused(r->admin, resp.topics[i].error_code, resp.topics[i].error_message,
                                 "topic %.*s cannot be created", SLICE_ARGS(resp.topics[i].name));
    if (validated) *validated = resp;
    return rc;
}

static void defaults_take(struct choosing *x,
                          const struct kp_create_topics_response_creatable_topic_result *t)
{
    struct arena *a = &x->restore->arena;
    x->defaults.settings = arena_zalloc(a, (size_t)max_i64(t->configs_n, 0), sizeof *x->defaults.settings);
    for (int32_t i = 0; i < t->configs_n; i++)
        if (t->configs[i].value.p)
            x->defaults.settings[x->defaults.settings_n++] = (struct kp_backup_point_setting){
                arena_slice_dup(a, t->configs[i].name), arena_slice_dup(a, t->configs[i].value), true};
}

static int topics_validate(struct restore *r, const struct restore_topic *first, int32_t n,
                           struct kp_create_topics_response *resp)
{
    int64_t since_ms = 0;
    int rc;
    do rc = r->connected ? restore_topics_create(r, first, n, resp) : ERR_TOPIC_AUTHORIZATION_FAILED;
    while (cluster_retries(r->admin, rc, &since_ms));
    if (rc != ERR_TOPIC_AUTHORIZATION_FAILED || r->produces) return rc;
    /* An import needs no right to create topics, and its cluster has the rules of this program. */
    strbuf_reset(&r->admin->why);
    for (const struct restore_topic *t = first; t < first + n; t++)
        for (int32_t i = 0; !t->existing_partitions && i < t->settings_n; i++)
            if (conf_topic_validate(t->settings[i].name, t->settings[i].value, &r->admin->why))
                return ERR_INVALID_CONFIG;
    return 0;
}

static int settings_validate(struct restore *r, struct restore_topic t, struct kp_backup_point_setting *v,
                             int32_t n)
{
    t.settings = v;
    t.settings_n = n;
    return topics_validate(r, &t, 1, &(struct kp_create_topics_response){0});
}

/* ---- refused settings ---- */
static void setting_leave_out(struct choosing *x, struct restore_topic *t, int32_t i, const char *why)
{
    const struct kp_backup_point_setting s = t->settings[i], *otherwise = setting_find(&x->defaults, s.name);
    const char *reason = strstr(why, "created: ");
    restore_warn(x->restore, "%.*s=%.*s of topic %.*s is left out: %s", SLICE_ARGS(s.name),
                 SLICE_ARGS(s.value), SLICE_ARGS(t->name), reason ? reason + strlen("created: ") : why);
    setting_put(&t->result, otherwise ? *otherwise : (struct kp_backup_point_setting){.name = s.name});
    memmove(&t->settings[i], &t->settings[i + 1], (size_t)(--t->settings_n - i) * sizeof s);
}

/* Moves the settings that the cluster accepts together to the front, and counts them. One may need another.
 */
static int settings_sift(struct restore *r, struct restore_topic *t, int32_t *accepted)
{
    for (int32_t before = -1; before < *accepted;) {
        before = *accepted;
        for (int32_t i = *accepted; i < t->settings_n; i++) {
            const struct kp_backup_point_setting tried = t->settings[i];
            t->settings[i] = t->settings[*accepted];
            t->settings[*accepted] = tried;
            int rc = settings_validate(r, *t, t->settings, *accepted + 1);
            if (rc && rc != ERR_INVALID_CONFIG) return rc;
            *accepted += rc == 0;
        }
    }
    return 0;
}

static int topic_fit(struct choosing *x, struct restore_topic *t)
{
    struct restore *r = x->restore;
    int32_t accepted = 0;
    for (int k = 0; k < x->refusals_n; k++)
        for (int32_t i = 0; i < t->settings_n; i++)
            if (slice_eq(t->settings[i].name, x->refusals[k].setting.name) &&
                slice_eq(t->settings[i].value, x->refusals[k].setting.value))
                setting_leave_out(x, t, i, x->refusals[k].why);
    int rc = settings_validate(r, *t, t->settings, t->settings_n);
    if (rc != ERR_INVALID_CONFIG) return rc;
    rc = settings_sift(r, t, &accepted);
    while (rc == 0 && accepted < t->settings_n) {
        struct refusal refusal = {.setting = t->settings[accepted]};
        rc = settings_validate(r, *t, t->settings, accepted + 1);
        if (rc != ERR_INVALID_CONFIG || restore_pair_value(r->set, refusal.setting.name)) break;
        if (state_setting_keeps_records(refusal.setting.name) ||
            slice_eq_cstr(refusal.setting.name, STATE_MINIMUM)) {
            strbuf_printf(&r->admin->why,
                          " (%.*s decides which records are kept; give another value with --set, or take the "
                          "cluster's with --set %.*s=)",
                          SLICE_ARGS(refusal.setting.name), SLICE_ARGS(refusal.setting.name));
            break;
        }
        refusal.why = arena_printf(&r->arena, "%s", strbuf_cstr(&r->admin->why));
        setting_leave_out(x, t, accepted, refusal.why);
        rc = 0;
        if (state_setting_kind(refusal.setting.name) != STATE_SETTING_PLAIN)
            continue; /* it may depend on others */
        x->refusals = grown(x->refusals, x->refusals_n, &x->refusals_cap, sizeof refusal);
        x->refusals[x->refusals_n++] = refusal;
    }
    return rc;
}

/* ---- choosing ---- */
static void unknown_assume(struct choosing *x, struct restore_topic *t)
{
    const struct slice retention = slice_cstr("retention.ms");
    struct kp_backup_point_topic *result = &t->result;
    bool known = setting_find(result, retention) || restore_pair_value(x->restore->set, retention);
    for (size_t i = 0; i < NELEMS(assumed); i++)
        if (!setting_find(result, slice_cstr(assumed[i][0])))
            setting_put(result, (struct kp_backup_point_setting){slice_cstr(assumed[i][0]),
                                                                 slice_cstr(assumed[i][1]), true});
    if (!known && state_has_policy(result->settings, result->settings_n, "delete"))
        restore_warn(x->restore,
                     "the point does not say how long the source kept %.*s, which gets retention.ms=%.*s. "
                     "For another, use --set",
                     SLICE_ARGS(t->name), SLICE_ARGS(setting_find(result, retention)->value));
}

/* Changes the result, and returns the new setting. Its value is null if the retention stays. */
static struct kp_backup_point_setting retention_extend(struct restore *r, struct restore_topic *t)
{
    struct kp_backup_point_setting s = {.name = slice_cstr("retention.ms")};
    int64_t needed_ms = restore_retention_needed(r, t);
    if (needed_ms < 0) return s;
    const struct kp_backup_point_setting *had = setting_find(t->from->stored, s.name);
    s.value = slice_cstr(arena_printf(&r->arena, "%lld", (long long)needed_ms));
    restore_note(r,
                 "%.*s gets retention.ms=%.*s, which includes the point's age, so its records keep the time "
                 "that they had left. Set it back later with `moldau configs --bootstrap-server HOST:PORT "
                 "--alter --topic %.*s --add-config retention.ms=%.*s`",
                 SLICE_ARGS(t->name), SLICE_ARGS(s.value), SLICE_ARGS(t->name),
                 SLICE_ARGS((had ? had : setting_find(&t->result, s.name))->value));
    setting_put(&t->result, s);
    return s;
}

/* The source's min.insync.replicas is limited to the topic's replicas, and never lowers this cluster's. */
static void minimum_choose(struct choosing *x, struct restore_topic *t)
{
    struct kp_backup_point_setting s = {.name = slice_cstr(STATE_MINIMUM)};
    const struct kp_backup_point_setting *source = setting_find(&t->result, s.name);
    if (!source) return;
    int64_t had = state_setting_number(source, 1, STATE_MINIMUM, 1), wanted = min_i64(had, t->replicas),
            otherwise = state_setting_number(x->defaults.settings, x->defaults.settings_n, STATE_MINIMUM, 0);
    if (wanted > max_i64(otherwise, 1) || (wanted == otherwise && !source->inherited))
        s.value = slice_cstr(arena_printf(&x->restore->arena, "%lld", (long long)wanted));
    if (had > t->replicas && !restore_pair_value(x->restore->set, s.name))
        restore_note(x->restore, "%.*s had " STATE_MINIMUM "=%lld, but gets only %s", SLICE_ARGS(t->name),
                     (long long)had, text_of_count(t->replicas, "replica").text);
    setting_put(&t->result, s);
}

static void new_topic_choose(struct choosing *x, struct restore_topic *t)
{
    struct restore *r = x->restore;
    t->result = topic_copy(r, t, t->from->stored);
    unknown_assume(x, t);
    minimum_choose(x, t);
    for (int i = 0; i < r->set->n; i++) {
        const struct kp_backup_point_setting s = option_setting(r, i),
                                             *otherwise = setting_find(&x->defaults, s.name);
        setting_put(&t->result, s.value.p || !otherwise ? s : *otherwise);
    }
    retention_extend(r, t);
    t->settings = arena_zalloc(&r->arena, (size_t)t->result.settings_n, sizeof *t->settings);
    /* Of two that conflict, the earlier one stays. */
    for (int shaping = 1; shaping >= 0; shaping--)
        for (const struct kp_backup_point_setting *s = t->result.settings;
             s < t->result.settings + t->result.settings_n; s++) {
            const struct kp_backup_point_setting *otherwise = setting_find(&x->defaults, s->name);
            if ((state_setting_kind(s->name) == STATE_SETTING_SHAPING) != shaping) continue;
            if (!s->inherited || (shaping && !(otherwise && slice_eq(otherwise->value, s->value))))
                t->settings[t->settings_n++] = *s;
        }
}

static bool has_append_time(const struct kp_backup_point_setting *v, int32_t n)
{
    return slice_eq_cstr(state_setting(v, n, TIME_TYPE), "LogAppendTime");
}

static void kept_warn(void *arg, const struct state_difference *d)
{
    struct restore *r = arg;
    const struct kp_backup_point_setting *s = d->source.any ? d->source.setting : d->copy.setting;
    if (state_copy_is_stricter(d)) return;
    if (r->produces && d->source.any && has_append_time(s, 1) && !restore_pair_value(r->set, s->name))
        restore_warn_of(r, "", d, ", and gets that type after its records. To keep its own, use --set");
    else if (!restore_pair_value(r->set, s->name) && (d->copy.any || !s->inherited))
        restore_warn_of(r, "", d, ". To change it, use --set");
}

static int change_send(struct restore *r, const struct restore_topic *t, bool validate_only)
{
    const struct kp_backup_point_topic change = {
        .name = t->name, .settings = t->settings, .settings_n = t->settings_n};
    bool needed = t->settings_n && t->existing_partitions && (t->finished || r->produces);
    return needed ? state_write_topic_settings(r->admin, &change, validate_only) : 0;
}

static int existing_topic_choose(struct restore *r, struct restore_topic *t,
                                 const struct kp_backup_point_topic *present)
{
    struct kp_backup_point_topic stored = topic_copy(r, t, t->from->stored);
    t->result = topic_copy(r, t, present->settings_n ? present : t->from->stored);
    state_compare(&(struct kp_backup_point){.topics = &stored, .topics_n = 1},
                  &(struct kp_backup_point){.topics = &t->result, .topics_n = 1}, kept_warn, r);
    /* The first run may have left it to this cluster's default. */
    if (!present->settings_n)
        setting_put(&t->result, (struct kp_backup_point_setting){.name = slice_cstr(STATE_MINIMUM)});
    t->settings = arena_zalloc(&r->arena, (size_t)r->set->n + 1, sizeof *t->settings);
    for (int i = 0; i < r->set->n; i++) {
        const struct kp_backup_point_setting s = option_setting(r, i),
                                             *had = setting_find(&t->result, s.name);
        if (s.value.p ? had && slice_eq(had->value, s.value) : !had || had->inherited) continue;
        t->settings[t->settings_n++] = s;
        setting_put(&t->result, s);
    }
    const struct kp_backup_point_setting longer = retention_extend(r, t);
    if (longer.value.p) t->settings[t->settings_n++] = longer;
    return change_send(r, t, true);
}

static int cluster_read(struct choosing *x)
{
    struct restore *r = x->restore;
    struct kp_create_topics_response probe = {0};
    const struct restore_topic *new_topic = NULL;
    bool some_exist = false;
    r->present.topics = arena_zalloc(&r->arena, (size_t)r->topics_n, sizeof *r->present.topics);
    for (const struct restore_topic *t = r->topics; t < r->topics + r->topics_n; t++) {
        r->present.topics[r->present.topics_n++].name = t->name;
        if (t->existing_partitions) some_exist = true;
        else new_topic = t;
    }
    /* Without the defaults, every setting is given. A refusal comes again when those are validated. */
    if (new_topic && topics_validate(r, new_topic, 1, &probe) == 0 && probe.topics_n)
        defaults_take(x, probe.topics);
    int rc = some_exist ? state_read_settings(r->admin, &r->present, &r->arena) : 0;
    if (rc == ERR_TOPIC_AUTHORIZATION_FAILED) restore_warn(r, "%s", strbuf_cstr(&r->admin->why));
    return rc == ERR_TOPIC_AUTHORIZATION_FAILED ? 0 : rc;
}

/* A topic that exists with CreateTime may be that of an interrupted run, which had yet to change it. */
static void append_time_defer(struct restore *r, struct restore_topic *t)
{
    const struct slice name = slice_cstr(TIME_TYPE);
    const struct kp_backup_point_setting append_time = {name, slice_cstr("LogAppendTime"), false};
    const struct kp_backup_point_topic *source = t->from->stored;
    bool in_result = has_append_time(t->result.settings, t->result.settings_n);
    if (t->existing_partitions) {
        bool is_given = has_append_time(t->settings, t->settings_n);
        bool is_lacking = !in_result && !restore_pair_value(r->set, name) &&
                          has_append_time(source->settings, source->settings_n);
        if (!is_given && !is_lacking) return;
    } else if (!in_result) return;

    struct kp_backup_point_topic first = {
        .settings = arena_zalloc(&r->arena, (size_t)t->settings_n + 1, sizeof *t->settings)};
    for (int32_t i = 0; i < t->settings_n; i++)
        if (!slice_eq(t->settings[i].name, name)) first.settings[first.settings_n++] = t->settings[i];
    bool inherits = !t->existing_partitions && first.settings_n == t->settings_n;
    if (!t->existing_partitions)
        setting_put(&first, (struct kp_backup_point_setting){name, slice_cstr("CreateTime"), false});
    t->settings = first.settings;
    t->settings_n = first.settings_n;
    t->last_setting = inherits ? (struct kp_backup_point_setting){.name = name} : append_time;
    setting_put(&t->result, append_time);
}

int restore_settings_plan(struct restore *r)
{
    struct choosing x = {.restore = r};
    restore_retention_measure(r);
    int rc = cluster_read(&x);
    for (int32_t i = 0; rc == 0 && i < r->topics_n; i++)
        if (r->topics[i].existing_partitions)
            rc = existing_topic_choose(r, &r->topics[i], &r->present.topics[i]);
        else new_topic_choose(&x, &r->topics[i]);
    for (int32_t at = 0, n; rc == 0 && at < r->topics_n; at += n) {
        n = restore_topics_at_once(r, at);
        if (topics_validate(r, &r->topics[at], n, &(struct kp_create_topics_response){0}) == 0) continue;
        for (int32_t i = at; rc == 0 && i < at + n; i++)
            if (!r->topics[i].existing_partitions)
                rc = restore_unless_granted(r, topic_fit(&x, &r->topics[i]));
    }
    for (int32_t i = 0; rc == 0 && r->produces && i < r->topics_n; i++) append_time_defer(r, &r->topics[i]);
    free(x.refusals);
    if (rc == 0) strbuf_reset(&r->admin->why);
    return rc;
}

int restore_settings_change(struct restore *r)
{
    int rc = 0;
    for (int32_t i = 0; rc == 0 && i < r->topics_n; i++) rc = change_send(r, &r->topics[i], false);
    return rc;
}

int restore_settings_finish(struct restore *r)
{
    int rc = 0;
    for (struct restore_topic *t = r->topics; rc == 0 && t < r->topics + r->topics_n; t++) {
        const struct kp_backup_point_topic change = {
            .name = t->name, .settings = &t->last_setting, .settings_n = 1};
        if (t->last_setting.name.p) rc = state_write_topic_settings(r->admin, &change, false);
    }
    return rc;
}
