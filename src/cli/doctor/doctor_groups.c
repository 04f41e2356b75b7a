/* Problems of share groups and streams groups. */
#include "doctor/doctor_int.h"
#include "groups/streams_state.h"
#include "base/text.h"
#include "base/topic_name.h"
#include "kp/share_group_describe.h"

#include <stdio.h>
#include <strings.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p
#define STATE_TOPIC "__share_group_state"
#define STATE_REPLICAS "share.coordinator.state.topic.replication.factor"
#define DEAD "errors.deadletterqueue."
#define NO_LETTERS "skips the records that it gives up and writes no dead letters, "
enum { RESOURCE_TOPIC = 2, RESOURCE_BROKER = 4, RESOURCE_GROUP = 32 };

struct visit {
    struct admin *a;
    const struct exam *x;
    struct findings *out;
    const char *type; /* as it begins a sentence */
    struct slice group, broker;
};

/* Continues a sentence about the group. Clients choose the names in it, so control characters are replaced.
 */
static void visit_say(const struct visit *v, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void visit_say(const struct visit *v, const char *fmt, ...)
{
    struct strbuf line = {0};
    va_list ap;
    strbuf_printf(&line, "%s group %.*s ", v->type, TEXT(v->group));
    va_start(ap, fmt);
    strbuf_vprintf(&line, fmt, ap);
    va_end(ap);
    text_add_printable(&v->out->text, strbuf_slice(&line));
    strbuf_add_char(&v->out->text, '\n');
    v->out->counts[PROBLEM_GROUP]++;
    strbuf_fini(&line);
}

/* Returns "" if the setting is unset or cannot be read. */
static const char *visit_setting(const struct visit *v, int8_t type, struct slice owner, const char *name)
{
    struct slice key = slice_cstr(name);
    struct kp_describe_configs_request_resource resource = {type, owner, &key, 1};
    const struct kp_describe_configs_request q = {.resources = &resource, .resources_n = 1};
    struct kp_describe_configs_response r;
    int rc = group_call(v->a, v->x->brokers[0].id, KP_API_DESCRIBE_CONFIGS, -1, &q, &r);
    if (rc == 0) rc = r.results_n == 1 ? err_of_kafka(r.results[0].error_code) : ERR_FORMAT;
    if (findings_described_configs(v->out, EXAM_GROUPS, rc) || r.results[0].configs_n != 1) return "";
    struct slice value = r.results[0].configs[0].value;
    return value.n ? arena_strndup(&v->a->c.arena, (const char *)value.p, value.n) : "";
}

/* Asks by name, because the list of all topics omits those that we may not describe. */
static bool topic_missing(const struct visit *v, struct slice name)
{
    struct kp_metadata_response m;
    if (topic_name_check(name, &v->a->why)) return false; /* it would go into a command to paste */
    int rc = caller_metadata(&v->a->c, &name, 1, &m, &v->a->why);
    if (rc == 0) rc = m.topics_n == 1 ? err_of_kafka(m.topics[0].error_code) : ERR_FORMAT;
    return findings_described(v->out, EXAM_GROUPS, rc) == ERR_UNKNOWN_TOPIC_OR_PARTITION;
}

/* ---- share groups ---- */
static void judge_unassigned(const struct visit *v, struct slice topic)
{
    int64_t replicas;
    int32_t brokers = v->x->brokers_n;
    if (topic_missing(v, topic))
        visit_say(v,
                  "has members without partitions, because topic %.*s does not exist: correct their "
                  "subscription, or run `moldau topics --bootstrap-server %s --create --topic %.*s`.",
                  TEXT(topic), v->x->bootstrap, TEXT(topic));
    else if (topic_missing(v, slice_cstr(STATE_TOPIC)) &&
             parse_i64(visit_setting(v, RESOURCE_BROKER, v->broker, STATE_REPLICAS), &replicas) &&
             replicas > brokers)
        visit_say(v,
                  "gets no partitions, because " STATE_TOPIC
                  " cannot be created with %lld replicas on %d broker%s: start more brokers, or restart "
                  "with " STATE_REPLICAS "=%d and share.coordinator.state.topic.min.isr=1.",
                  (long long)replicas, brokers, brokers == 1 ? "" : "s", brokers);
}

static void judge_share_members(struct visit *v)
{
    const struct kp_share_group_describe_request q = {.group_ids = &v->group, .group_ids_n = 1};
    struct kp_share_group_describe_response r;
    int32_t node;
    int rc = caller_group_coordinator(&v->a->c, v->group, &node, &v->a->why);
    if (rc == 0) rc = group_call(v->a, node, KP_API_SHARE_GROUP_DESCRIBE, -1, &q, &r);
    if (rc == 0) rc = r.groups_n == 1 ? err_of_kafka(r.groups[0].error_code) : ERR_FORMAT;
    findings_described(v->out, EXAM_GROUPS, rc);
    if (rc) return;
    for (int32_t i = 0; i < r.groups[0].members_n; i++) {
        const struct kp_share_group_describe_response_member *m = &r.groups[0].members[i];
        if (m->assignment.topic_partitions_n || !m->subscribed_topic_names_n) continue;
        judge_unassigned(v, m->subscribed_topic_names[0]);
        return;
    }
}

static bool lacks_dead_letters(const struct kp_api_versions_response *r)
{
    for (int32_t i = 0; i < r->finalized_features_n; i++)
        if (slice_eq_cstr(r->finalized_features[i].name, "share.version"))
            return r->finalized_features[i].max_version_level < 2;
    return false;
}

static void judge_dead_letters(const struct visit *v)
{
    const char *name = visit_setting(v, RESOURCE_GROUP, v->group, DEAD "topic.name"), *at = v->x->bootstrap;
    if (!*name) return;
    const char *prefix = visit_setting(v, RESOURCE_BROKER, v->broker, DEAD "topic.name.prefix");
    if (lacks_dead_letters(v->x->brokers[0].versions))
        visit_say(v,
                  NO_LETTERS "because share.version is below 2: run `moldau features "
                             "--bootstrap-server %s upgrade --feature share.version=2`.",
                  at);
    else if (strncmp(name, prefix, strlen(prefix)) != 0) {
        struct strbuf change = {0};
        text_add_shell_word(&change, v->group);
        strbuf_add_cstr(&change, " --add-config");
        text_add_shell_word(&change,
                            slice_cstr(arena_printf(&v->a->c.arena, DEAD "topic.name=%s%s", prefix, name)));
        visit_say(v,
                  NO_LETTERS "because the name of topic %s does not start with \"%s\": run "
                             "`moldau configs --bootstrap-server %s --alter --group%s`.",
                  name, prefix, at, change.s);
        strbuf_fini(&change);
    } else if (topic_missing(v, slice_cstr(name))) {
        if (strcasecmp(visit_setting(v, RESOURCE_BROKER, v->broker, DEAD "auto.create.topics.enable"),
                       "false") == 0)
            visit_say(v,
                      NO_LETTERS "because topic %s does not exist: run `moldau topics "
                                 "--bootstrap-server %s --create --topic %s --config " DEAD
                                 "group.enable=true`.",
                      name, at, name);
    } else if (strcasecmp(visit_setting(v, RESOURCE_TOPIC, slice_cstr(name), DEAD "group.enable"), "false") ==
               0)
        visit_say(v,
                  NO_LETTERS "because topic %s does not accept them: run `moldau configs "
                             "--bootstrap-server %s --alter --topic %s --add-config " DEAD
                             "group.enable=true`.",
                  name, at, name);
}

/* ---- streams groups ---- */
static void judge_not_ready(const struct visit *v)
{
    struct streams_state s;
    if (findings_described(v->out, EXAM_GROUPS, streams_state_get(v->a, v->group, false, &s))) return;
    for (int32_t i = 0; i < s.described.topology->subtopologies_n; i++)
        for (int32_t k = 0; k < s.described.topology->subtopologies[i].source_topics_n; k++) {
            struct slice name = s.described.topology->subtopologies[i].source_topics[k];
            if (!topic_missing(v, name)) continue;
            visit_say(v,
                      "is NotReady and gets no tasks, because its source topic %.*s does not exist: run "
                      "`moldau topics --bootstrap-server %s --create --topic %.*s`.",
                      TEXT(name), v->x->bootstrap, TEXT(name));
            return;
        }
    visit_say(v, "is NotReady and gets no tasks: if this persists, read the status in the application's log, "
                 "and check that joined topics have equal partition counts and that its internal topics can "
                 "be created and match their sources.");
}

static int32_t visit_list(struct visit *v, const char *type, const char *title, struct group_listed **out)
{
    const struct slice wanted = slice_cstr(type);
    int32_t n;
    v->type = title;
    int rc = findings_described(v->out, EXAM_GROUPS, group_list(v->a, NULL, 0, &wanted, 1, out, &n));
    /* An old broker lists its groups without types. */
    return rc == 0 && n && (*out)->type.n ? n : 0;
}

int doctor_groups_reachable(const struct exam *x)
{
    for (int32_t i = 0; i < x->brokers_n; i++)
        if (x->brokers[i].silent) return ERR_BROKER_NOT_AVAILABLE;
    /* Each request for a group without a coordinator would be repeated until its time is up. */
    for (int32_t i = 0; x->meta && i < x->meta->topics_n; i++) {
        const struct kp_metadata_response_topic *t = &x->meta->topics[i];
        for (int32_t k = 0; slice_eq_cstr(t->name, "__consumer_offsets") && k < t->partitions_n; k++)
            if (t->partitions[k].leader_id < 0) return ERR_COORDINATOR_NOT_AVAILABLE;
    }
    return x->brokers_n ? 0 : ERR_BROKER_NOT_AVAILABLE;
}

void doctor_groups(struct admin *a, const struct exam *x, struct findings *out)
{
    struct group_listed *groups = NULL;
    char broker[16];
    if (findings_described(out, EXAM_GROUPS, doctor_groups_reachable(x))) return;
    snprintf(broker, sizeof broker, "%d", x->brokers[0].id);
    struct visit v = {.a = a, .x = x, .out = out, .broker = slice_cstr(broker)};
    for (int32_t i = 0, n = visit_list(&v, "share", "Share", &groups); i < n; i++) {
        v.group = groups[i].id;
        judge_share_members(&v);
        judge_dead_letters(&v);
    }
    for (int32_t i = 0, n = visit_list(&v, "streams", "Streams", &groups); i < n; i++) {
        v.group = groups[i].id;
        if (slice_eq_cstr(groups[i].state, "NotReady")) judge_not_ready(&v);
    }
}
