/* Scheduled actions, which set a scalable target's limits. A service's state has them in "scheduled", by
 * name:
 *
 *   {"action": as the API describes it, "putS": when it was put, "nextS": when it is next due}
 *
 * nextS advances only after a run, so a restart forgets none. */
#include "services/services_int.h"
#include "services/schedule.h"

#include <stdlib.h>

#define ACTIONS_MAX 200
#define PAGE_MAX 50
#define NAME_CHARS_MAX 256
#define TEXT_BYTES_MAX 1600
#define ZONE_BYTES_MAX (1 << 20)
#define TIME_S_MAX 253402300799 /* the end of the year 9999 */
#define RETRY_S 60
#define LIMITS "ScalableTargetAction"

static json_t *scheduled_of(const struct service *v)
{
    return json_object_get(v->state, "scheduled");
}

/* ---- reading an action ---- */
static void zone_load(const char *name, struct zone *z, struct strbuf *file, struct strbuf *why)
{
    struct strbuf path = {0};
    const char *folder = getenv("TZDIR");
    if (!name || strcmp(name, "UTC") == 0 || strcmp(name, "Etc/UTC") == 0) return;
    if (!folder) folder = "/usr/share/zoneinfo";
    strbuf_printf(&path, "%s/%s", folder, name);
    if (*name < 'A' || *name > 'Z' || strchr(name, '.') || os_read_file(NULL, path.s, ZONE_BYTES_MAX, file) ||
        !zone_read(z, strbuf_slice(file)))
        strbuf_printf(
            why, "Timezone must be an IANA name, such as Europe/Prague, that tzdata has installed in %s.",
            folder);
    strbuf_fini(&path);
}
static int64_t time_read_s(const json_t *o, const char *name, int64_t otherwise, struct strbuf *why)
{
    const json_t *given = json_object_get(o, name);
    double x = json_number_value(given);
    if (x >= 0 && x <= TIME_S_MAX) return given ? (int64_t)x : otherwise;
    if (!why->n) strbuf_printf(why, "%s is out of range.", name);
    return otherwise;
}
/* The schedule borrows zone_file. */
static bool entry_schedule(const json_t *entry, struct schedule *s, struct strbuf *zone_file,
                           struct strbuf *why)
{
    const json_t *o = json_object_get(entry, "action");
    const char *text = wire_text(o, "Schedule");
    if (!schedule_read(s, slice_cstr(text && strlen(text) <= TEXT_BYTES_MAX ? text : ""), why)) return false;
    zone_load(wire_text(o, "Timezone"), &s->zone, zone_file, why);
    s->start_s =
        time_read_s(o, "StartTime", s->kind == SCHEDULE_RATE ? time_read_s(entry, "putS", 0, why) : 0, why);
    s->end_s = time_read_s(o, "EndTime", SCHEDULE_NEVER, why);
    if (!why->n && json_object_get(o, "StartTime") && s->end_s < s->start_s)
        strbuf_add_cstr(why, "EndTime must not be before StartTime.");
    return !why->n;
}
bool scheduled_is_over(json_t *action, int64_t now_s)
{
    struct schedule s;
    struct strbuf zone_file = {0}, why = {0};
    json_t *entry = json_pack("{s:O, s:I}", "action", action, "putS", (json_int_t)now_s);
    bool over =
        entry_schedule(entry, &s, &zone_file, &why) && schedule_next_s(&s, now_s - 1) == SCHEDULE_NEVER;
    json_decref(entry);
    strbuf_fini(&zone_file);
    strbuf_fini(&why);
    return over;
}
static bool limits_check(const struct service *v, const json_t *limits, struct strbuf *why)
{
    const struct scaler_conf *c = &v->conf->scaler;
    if (!json_object_size(limits))
        strbuf_add_cstr(why, LIMITS " must have MinCapacity, MaxCapacity or both.");
    else if (request_check(limits, "MinCapacity:i MaxCapacity:i", why))
        scalable_check_limits(v, member_int(limits, "MinCapacity", c->least),
                              member_int(limits, "MaxCapacity", c->most), why);
    return !why->n;
}
static bool name_is_valid(const char *name)
{
    size_t n = strlen(name);
    return n && wire_chars(name) <= NAME_CHARS_MAX && *name != ' ' && name[n - 1] != ' ' &&
           !strpbrk(name, ":/|") && !wire_has_control(name);
}

/* ---- running ---- */
struct due_action {
    const char *name;
    json_t *entry, *limits;
    int64_t time_s, next_s;
};
static void action_run(struct service *v, const struct due_action *a)
{
    json_t *target = json_object_get(v->state, "target");
    long long least = member_int(a->limits, "MinCapacity", member_int(target, "MinCapacity", 0)),
              most = member_int(a->limits, "MaxCapacity", member_int(target, "MaxCapacity", 0));
    struct strbuf cause = {0};
    strbuf_printf(&cause, "scheduled action name %s was triggered", a->name);
    if (wire_flag(json_object_get(target, "SuspendedState"), "ScheduledScalingSuspended", false))
        service_event(v, LOG_INFO, "the scheduled action %s was skipped: scheduled scaling is suspended",
                      a->name);
    else if (least > most)
        service_event(v, LOG_ERROR,
                      "the scheduled action %s failed: MinCapacity %lld would be above MaxCapacity %lld",
                      a->name, least, most);
    else {
        json_object_update(target, a->limits);
        service_event(v, LOG_INFO, "the scheduled action %s set the limits to %lld and %lld", a->name, least,
                      most);
        scalable_report_limits(v);
        service_scale(v, scalable_clamp(v, service_desired(v)), true, cause.s);
    }
    strbuf_fini(&cause);
}
/* Returns the last time at which the entry was due, and its next one in *next_s; -1 if it cannot run. */
static int64_t entry_due_s(struct service *v, const char *name, json_t *entry, int64_t now_s, int64_t *next_s)
{
    struct strbuf zone_file = {0}, why = {0};
    struct schedule s;
    int64_t due_s = -1;
    if (entry_schedule(entry, &s, &zone_file, &why)) {
        due_s = schedule_last_s(&s, max_i64(member_int(entry, "nextS", 0), 0), now_s);
        *next_s = schedule_next_s(&s, now_s);
    } else {
        json_object_set_new(entry, "retryS", json_integer(now_s + RETRY_S));
        service_event(v, LOG_ERROR, "the scheduled action %s cannot run; retrying in %d s: %s", name, RETRY_S,
                      why.s);
    }
    strbuf_fini(&zone_file);
    strbuf_fini(&why);
    return due_s;
}
void scheduled_run(struct service *v)
{
    struct due_action due[ACTIONS_MAX];
    int64_t now_s = services_now_ms(v->all) / 1000, next_s = SCHEDULE_NEVER;
    const char *name;
    json_t *entry;
    int n = 0;
    if (!json_object_get(v->state, "target")) return;
    json_object_foreach(scheduled_of(v), name, entry)
    {
        if (n == ACTIONS_MAX ||
            now_s < max_i64(member_int(entry, "nextS", SCHEDULE_NEVER), member_int(entry, "retryS", 0)))
            continue;
        int64_t time_s = entry_due_s(v, name, entry, now_s, &next_s);
        if (time_s < 0) continue;
        int at = n++;
        for (; at && due[at - 1].time_s > time_s; at--) due[at] = due[at - 1];
        due[at] = (struct due_action){name, entry, json_object_get(json_object_get(entry, "action"), LIMITS),
                                      time_s, next_s};
    }
    for (int i = 0; i < n; i++) {
        action_run(v, &due[i]);
        json_object_set_new(due[i].entry, "nextS", json_integer(due[i].next_s));
    }
    if (n) cloud_file_save(&v->all->file, NULL);
}
/* Checks each second, since the wall clock can be set. */
static void scheduled_poll(struct timer *t, struct shard *shard)
{
    struct services *s = CONTAINER_OF(t, struct services, schedule);
    for (struct service *v = s->v; v < s->v + s->n; v++) scheduled_run(v);
    timer_set_ms(shard, t, 1000 - services_now_ms(s) % 1000);
}
void scheduled_start(struct services *s)
{
    s->schedule.fire = scheduled_poll;
    scheduled_poll(&s->schedule, s->shard);
}

/* ---- operations ---- */
/* An update keeps what it omits, except for the start and the end. */
static json_t *action_json(const struct service *v, const struct call *k, const char *name)
{
    json_t *o = json_copy(json_object_get(json_object_get(scheduled_of(v), name), "action"));
    char id[ID_BYTES];
    services_new_id(v->all, id);
    if (!o)
        o = json_pack(
            "{s:o, s:o}", "CreationTime", seconds_json(services_now_ms(v->all)), "ScheduledActionARN",
            json_sprintf("arn:aws:autoscaling:%s:" ACCOUNT ":scheduledAction:%s:resource/ecs/service/" CLUSTER
                         "/%s:scheduledActionName/%s",
                         k->region, id, v->name, name));
    json_object_del(o, "StartTime");
    json_object_del(o, "EndTime");
    json_object_update(o, k->wire.in);
    return o;
}
void scheduled_put(struct services *s, struct call *k)
{
    struct service *v = scalable_found(s, k, true);
    if (!v) return;
    const char *name = wire_text(k->wire.in, "ScheduledActionName");
    int64_t now_s = services_now_ms(s) / 1000;
    json_t *o = action_json(v, k, name),
           *entry = json_pack("{s:o, s:I}", "action", o, "putS", (json_int_t)now_s);
    struct strbuf zone_file = {0}, why = {0};
    struct schedule schedule;
    if (!name_is_valid(name))
        request_invalid(k,
                        "ScheduledActionName must be 1 to %d characters, without control characters, any of "
                        ":/| or a space at either end.",
                        NAME_CHARS_MAX);
    else if (!json_object_get(scheduled_of(v), name) && json_object_size(scheduled_of(v)) >= ACTIONS_MAX)
        cloudwatch_refuse(k, 400, "LimitExceededException",
                          "A service can have at most %d scheduled actions.", ACTIONS_MAX);
    else if (!entry_schedule(entry, &schedule, &zone_file, &why) ||
             !limits_check(v, json_object_get(o, LIMITS), &why))
        request_invalid(k, "%s", strbuf_cstr(&why));
    else {
        int64_t next_s = schedule_next_s(&schedule, now_s - 1);
        json_object_set_new(entry, "nextS", json_integer(next_s));
        if (!json_is_object(scheduled_of(v))) json_object_set_new(v->state, "scheduled", json_object());
        json_object_set(scheduled_of(v), name, entry);
        if (next_s == SCHEDULE_NEVER)
            service_event(v, LOG_WARN, "the scheduled action %s will never run: it has no time in the future",
                          name);
        scheduled_run(v);
        cloud_file_save(&s->file, k);
    }
    json_decref(entry);
    strbuf_fini(&zone_file);
    strbuf_fini(&why);
}
void scheduled_delete(struct services *s, struct call *k)
{
    struct service *v = scalable_found(s, k, true);
    if (!v) return;
    const char *name = wire_text(k->wire.in, "ScheduledActionName");
    if (json_object_del(scheduled_of(v), name) == 0) cloud_file_save(&s->file, k);
    else
        cloudwatch_refuse(k, 400, "ObjectNotFoundException", "The service %s has no scheduled action %s.",
                          v->name, name);
}
void scheduled_describe(struct services *s, struct call *k)
{
    if (!scalable_namespace_found(k)) return;
    const char *name;
    json_t *all = json_array(), *entry;
    for (const struct service *v = s->v; v < s->v + s->n; v++) {
        if (!scalable_is_selected(v, k->wire.in)) continue;
        json_object_foreach(scheduled_of(v), name, entry)
        {
            if (member_lists(k->wire.in, "ScheduledActionNames", name))
                json_array_append(all, json_object_get(entry, "action"));
        }
    }
    request_page(k, "ScheduledActions", all, PAGE_MAX);
}
