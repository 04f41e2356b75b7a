/* The services' file, their stored state, and their desired counts.
 *
 * 1. A desired count lies within the file's min and max, whoever asks for it.
 * 2. Every change of it goes through service_scale. Stopping is no change, so a restart resumes the count. */
#include "services/services_int.h"
#include "base/hash.h"
#include "os/exec.h"
#include "scale/post.h"

#include <stdio.h>
#include <stdlib.h>

#define CONF_BYTES_MAX (1 << 20)
#define STATE_BYTES_MAX (256 << 20)
#define SERVICES_MAX 100
#define NAME_BYTES_MAX 64
#define EVENTS_MAX 100
#define ACTIVITIES_MAX 200

/* ---- the file ---- */
static void service_check(const struct scale_one *x, const char *path, struct strbuf *why)
{
    const char *name = x->scaler.name;
    size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_");
    if (!n || name[n] || n > NAME_BYTES_MAX)
        strbuf_printf(why, "%s:%d: a service's name must be 1 to %d letters, digits, hyphens or underscores",
                      path, x->line, NAME_BYTES_MAX);
    else if (!x->target.argv || !x->target.argv[0] || x->target.dry)
        strbuf_printf(
            why, "%s:%d: the service %s needs a command; unit, on-change, url and dry-run are not supported",
            path, x->line, name);
    else if (x->tuning && !x->policy_given)
        strbuf_printf(why, "%s:%d: %s has no effect unless the service %s also has a policy", path, x->line,
                      x->tuning, name);
    else (void)!target_check(&x->target, name, why);
}
int services_conf_read(struct scale_conf *c, const char *path, struct strbuf *why)
{
    struct strbuf text = {0};
    *c = (struct scale_conf){0};
    if (os_read_file(NULL, path, CONF_BYTES_MAX, &text))
        strbuf_printf(why, "%s cannot be read: %s", path, os_why());
    else if (scale_conf_read(c, path, strbuf_slice(&text), why) == 0) {
        if (c->servers || c->history)
            strbuf_printf(why, "%s: %s is not supported in a services file; the command line sets it", path,
                          c->servers ? "bootstrap-servers" : "history");
        else if (c->scalers_n > SERVICES_MAX)
            strbuf_printf(why, "%s: there can be at most %d services", path, SERVICES_MAX);
        for (int i = 0; i < c->scalers_n && !why->n; i++) service_check(&c->scalers[i], path, why);
    }
    strbuf_fini(&text);
    return why->n ? ERR_INVALID_CONFIG : 0;
}
void services_conf_fini(struct scale_conf *c)
{
    for (int i = 0; i < c->scalers_n; i++)
        if (c->scalers[i].scaler.pattern) pattern_free((struct pattern *)c->scalers[i].scaler.pattern);
    arena_fini(&c->arena);
}

/* The program `moldau` is this installation's. */
static char **command_resolve(struct arena *a, char *const *argv)
{
    struct strbuf why = {0};
    size_t n = 0;
    while (argv[n]) n++;
    char **out = arena_zalloc(a, n + 1, sizeof *out),
         *self = n && strcmp(argv[0], "moldau") == 0 ? os_find_beside("moldau", &why) : NULL;
    for (size_t i = 0; i < n; i++) out[i] = !i && self ? arena_printf(a, "%s", self) : argv[i];
    free(self);
    strbuf_fini(&why);
    return out;
}

/* ---- counts, events and activities ---- */
int64_t services_now_ms(const struct services *s)
{
    return os_wall_ms(s->shard->os);
}
void services_new_id(const struct services *s, char out[ID_BYTES])
{
    uint64_t bits[2];
    os_entropy(s->shard->os, bits, sizeof bits);
    snprintf(out, ID_BYTES, "%016llx%016llx", (unsigned long long)bits[0], (unsigned long long)bits[1]);
}
struct service *service_named(const struct services *s, const char *name)
{
    for (int i = 0; name && i < s->n; i++)
        if (strcmp(s->v[i].name, name) == 0) return &s->v[i];
    return NULL;
}
int32_t service_desired(const struct service *v)
{
    int64_t stored = member_int(v->state, "desiredCount", 0);
    return (int32_t)min_i64(max_i64(stored, v->conf->scaler.least), v->conf->scaler.most);
}
static void list_prepend(json_t *list, json_t *item_take, size_t most)
{
    json_array_insert_new(list, 0, item_take);
    while (json_array_size(list) > most) json_array_remove(list, most);
}
void service_event(struct service *v, enum log_level level, const char *fmt, ...)
{
    struct strbuf text = {0};
    char id[ID_BYTES];
    va_list ap;
    va_start(ap, fmt);
    strbuf_vprintf(&text, fmt, ap);
    va_end(ap);
    logline(level, v->name, "%s", strbuf_cstr(&text));
    services_new_id(v->all, id);
    list_prepend(json_object_get(v->state, "events"),
                 json_pack("{s:s, s:o, s:o}", "id", id, "createdAt", seconds_json(services_now_ms(v->all)),
                           "message", text_json(strbuf_slice(&text))),
                 EVENTS_MAX);
    cloud_file_save(&v->all->file, NULL);
    strbuf_fini(&text);
}

static void activity_end(struct service *v, const char *status)
{
    json_t *latest = json_array_get(json_object_get(v->state, "activities"), 0);
    if (!latest || json_object_get(latest, "EndTime")) return;
    json_object_set_new(latest, "StatusCode", json_string(status));
    json_object_set_new(latest, "EndTime", seconds_json(services_now_ms(v->all)));
    cloud_file_save(&v->all->file, NULL);
}
void service_settle(struct service *v)
{
    if (!v->all->stopping && tasks_running(v) == service_desired(v)) activity_end(v, "Successful");
}
void service_scale(struct service *v, int32_t to, bool activity, const char *cause)
{
    struct services *s = v->all;
    int32_t from = service_desired(v);
    char id[ID_BYTES], more[64];
    ASSERT(to >= v->conf->scaler.least && to <= v->conf->scaler.most && !s->stopping);
    if (to == from) return;
    activity_end(v, "Overridden");
    json_object_set_new(v->state, "desiredCount", json_integer(to));
    services_new_id(s, id);
    if (activity)
        list_prepend(
            json_object_get(v->state, "activities"),
            json_pack("{s:s, s:s, s:o, s:s, s:o, s:o, s:o, s:s}", "ActivityId", id, "ServiceNamespace", "ecs",
                      "ResourceId", json_sprintf("service/" CLUSTER "/%s", v->name), "ScalableDimension",
                      "ecs:service:DesiredCount", "Description",
                      json_sprintf("Setting desired count to %d.", to), "Cause", text_json(slice_cstr(cause)),
                      "StartTime", seconds_json(services_now_ms(s)), "StatusCode", "InProgress"),
            ACTIVITIES_MAX);
    struct strbuf text = {0};
    strbuf_printf(&text, "%d -> %d consumers: %s", from, to, cause);
    snprintf(more, sizeof more, "{\"from\":%d,\"to\":%d}", from, to);
    service_event(v, LOG_INFO, "%s", text.s);
    history_decide(s->history, &(struct history_decision){.time_ms = services_now_ms(s),
                                                          .source = "scale",
                                                          .subject = v->name,
                                                          .text = text.s,
                                                          .json = more});
    strbuf_fini(&text);
    target_set(v->target, to);
    service_settle(v);
}

/* ---- the file's own policies ---- */
static void scaler_decided(void *arg, const char *name, int32_t from, int32_t to, const char *why)
{
    (void)name, (void)from;
    service_scale(arg, to, true, why);
}
static void alarm_changed(void *arg, const char *name)
{
    struct services *s = arg;
    for (int i = 0; i < s->n; i++) {
        const struct scaler_conf *c = &s->v[i].conf->scaler;
        if (s->v[i].scaler && c->policy == SCALER_STEPS &&
            (strcmp(c->up->name, name) == 0 || strcmp(c->down->name, name) == 0))
            scaler_at(s->v[i].scaler, services_now_ms(s));
    }
}
void services_minute(struct services *s)
{
    if (s->begun || s->stopping) return;
    s->begun = true;
    for (struct service *v = s->v; v < s->v + s->n; v++) {
        const struct scaler_conf *c = &v->conf->scaler;
        if (v->conf->policy_given)
            v->scaler = scaler_new(s->shard, c, &s->monitor->store, 0, v->target,
                                   c->up ? cloudwatch_rule(s->cloudwatch, c->up->name) : NULL,
                                   c->down ? cloudwatch_rule(s->cloudwatch, c->down->name) : NULL,
                                   services_now_ms(s), scaler_decided, v);
    }
}

/* ---- start and end ---- */
static json_t *state_document(struct cloud_file *f)
{
    return json_incref(CONTAINER_OF(f, struct services, file)->root);
}
static int state_load(struct services *s, struct strbuf *why)
{
    struct strbuf text = {0};
    int rc = os_read_file(NULL, s->file.path, STATE_BYTES_MAX, &text);
    if (rc == ERR_NOENT) s->root = json_pack("{s:{}}", "services");
    else if (rc) strbuf_printf(why, "%s cannot be read: %s", s->file.path, os_why());
    else s->root = json_loadb(strbuf_cstr(&text), text.n, 0, NULL);
    if (!why->n && !json_is_object(json_object_get(s->root, "services")))
        strbuf_printf(why, "%s is damaged; move it aside to start without counts and policies", s->file.path);
    strbuf_fini(&text);
    return why->n ? ERR_INVALID_CONFIG : 0;
}
static int service_load(struct services *s, struct scale_one *conf, struct arena *a, struct strbuf *why)
{
    struct service *v = &s->v[s->n++];
    struct strbuf what = {0};
    json_t *all = json_object_get(s->root, "services");
    *v = (struct service){.all = s, .name = conf->scaler.name, .conf = conf};
    if (!json_object_get(all, v->name))
        json_object_set_new(all, v->name,
                            json_pack("{s:i, s:o, s:[], s:{}, s:[]}", "desiredCount", conf->scaler.least,
                                      "createdAt", seconds_json(services_now_ms(s)), "events", "policies",
                                      "activities"));
    v->state = json_object_get(all, v->name);
    tasks_init(v);
    conf->target.argv = command_resolve(a, conf->target.argv);
    conf->target.owner = &v->owner;
    v->target = target_new(s->shard, &conf->target);
    if (!json_is_array(json_object_get(v->state, "events")) ||
        !json_is_array(json_object_get(v->state, "activities")) ||
        !json_is_object(json_object_get(v->state, "policies")) || !policies_check(v, &what))
        strbuf_printf(
            why, "%s is damaged at the service %s; move it aside to start without counts and policies. %s",
            s->file.path, v->name, strbuf_cstr(&what));
    else if (conf->policy_given && json_object_get(v->state, "target"))
        strbuf_printf(
            why, "the service %s is a scalable target; deregister it before you give it a policy in the file",
            v->name);
    else if (conf->task.identity && !getenv(SERVICES_LOGIN_URL))
        strbuf_printf(why, "the identity of the service %s requires moldau up --msk", v->name);
    strbuf_fini(&what);
    return why->n ? ERR_INVALID_CONFIG : 0;
}
int services_new(const struct services_setup *setup, struct services **out, struct strbuf *why)
{
    struct scale_conf *c = setup->conf;
    struct services *s = xcalloc(1, sizeof *s);
    *s = (struct services){
        .shard = setup->monitor->shard,
        .monitor = setup->monitor,
        .cloudwatch = setup->cloudwatch,
        .history = setup->history,
        .partner = {request_answer, policy_exists, policies_run, alarm_changed, s},
        .v = xcalloc((size_t)c->scalers_n + 1, sizeof *s->v),
        .file = {.shard = setup->monitor->shard, .path = xstrdup(setup->state), .document = state_document},
        .logs = xstrdup(setup->logs)};
    int rc = cloud_file_lock(&s->file, why);
    if (rc == 0) rc = state_load(s, why);
    for (int i = 0; i < c->scalers_n && rc == 0; i++) rc = service_load(s, &c->scalers[i], &c->arena, why);
    for (int i = 0; i < c->rules_n && rc == 0; i++) {
        if (c->rules[i].url) rc = post_setup(why);
        if (rc == 0) rc = cloudwatch_add_file_alarm(s->cloudwatch, &c->rules[i], why);
    }
    if (rc) {
        services_free(s);
        return rc;
    }
    cloudwatch_set_partner(s->cloudwatch, &s->partner);
    *out = s;
    return 0;
}
/* Identifies a service across restarts. The lock file exists even before the state does. */
static uint64_t service_job(const struct service *v)
{
    struct strbuf lock = {0};
    strbuf_printf(&lock, "%s.lock", v->all->file.path);
    char *real = os_real_path(lock.s);
    const char *path = real ? real : strbuf_cstr(&lock);
    uint64_t job = hash_bytes(hash_bytes(0, path, strlen(path)), v->name, strlen(v->name));
    free(real);
    strbuf_fini(&lock);
    return job;
}
void services_start(struct services *s)
{
    const char *name;
    json_t *state;
    json_object_foreach(json_object_get(s->root, "services"), name, state)
    {
        if (!service_named(s, name))
            logline(LOG_WARN, name,
                    "the service is no longer in the file; its policies are kept but do not run");
    }
    for (struct service *v = s->v; v < s->v + s->n; v++) {
        target_drain_orphans(v->target, service_job(v));
        policies_restore(v);
        target_set(v->target, service_desired(v));
    }
    scheduled_start(s);
}
bool services_stop(struct services *s)
{
    bool done = true;
    s->stopping = true;
    timer_cancel(s->shard, &s->schedule);
    for (struct service *v = s->v; v < s->v + s->n; v++) {
        if (v->scaler) scaler_free(v->scaler);
        v->scaler = NULL;
        done &= target_stop(v->target);
    }
    return done;
}
void services_free(struct services *s)
{
    if (!s) return;
    bool stopped = services_stop(s);
    ASSERT(stopped && !s->queries);
    cloudwatch_set_partner(s->cloudwatch, NULL);
    cloud_file_flush(&s->file);
    for (struct service *v = s->v; v < s->v + s->n; v++) {
        target_free(v->target);
        tasks_fini(v);
    }
    cloud_file_fini(&s->file);
    json_decref(s->root);
    free(s->logs);
    free(s->v);
    free(s);
}
