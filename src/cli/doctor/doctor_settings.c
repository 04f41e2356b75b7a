/* Finds stored settings that cannot be honoured, replication throttles that outlived their reassignment, and
 * settings that keep too few copies. */
#include "doctor/doctor_int.h"
#include "cli/tools.h"
#include "base/text.h"
#include "conf/conf.h"

#include <stdio.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p

typedef struct kp_describe_configs_response_result resource;
typedef struct kp_describe_configs_response_resource_result entry;

static const entry *entry_named(const resource *r, const char *name)
{
    for (int32_t i = 0; r && i < r->configs_n; i++)
        if (slice_eq_cstr(r->configs[i].name, name)) return &r->configs[i];
    return NULL;
}

bool doctor_is_moldau(const struct exam_broker *b)
{
    /* Apache Kafka lists names from its file that it does not know, but hides their values. */
    const entry *mark = entry_named(b->settings, "moldau.shards");
    return mark && mark->value.p;
}

/* Ends a sentence with the command that removes settings from a topic, a broker or all brokers. */
static void add_removal(const struct exam *x, struct strbuf *line, const resource *r, int8_t source,
                        struct slice names)
{
    strbuf_printf(line, "run `moldau configs --bootstrap-server %s --alter ", x->bootstrap);
    if (source == CONF_SOURCE_DYNAMIC_DEFAULT) strbuf_add_cstr(line, "--broker-defaults");
    else {
        strbuf_add_cstr(line, source == CONF_SOURCE_TOPIC ? "--topic" : "--broker");
        text_add_shell_word(line, r->resource_name);
    }
    strbuf_add_cstr(line, " --delete-config");
    text_add_shell_word(line, names);
    strbuf_add_cstr(line, "`.");
}

static void add_owner(struct strbuf *line, const resource *r, int8_t source)
{
    if (source == CONF_SOURCE_DYNAMIC_DEFAULT) strbuf_add_cstr(line, "all brokers");
    else
        strbuf_printf(line, "%s %.*s", source == CONF_SOURCE_TOPIC ? "topic" : "broker",
                      TEXT(r->resource_name));
}

static void line_end(struct strbuf *line, struct strbuf *to)
{
    text_add_printable(to, strbuf_slice(line));
    strbuf_add_char(to, '\n');
    strbuf_fini(line);
}

static void judge_support(const struct exam *x, const resource *r, int8_t source, struct findings *f)
{
    for (int32_t i = 0; i < r->configs_n; i++) {
        const entry *e = &r->configs[i];
        struct strbuf line = {0};
        if (e->config_source != source) continue;
        strbuf_add_cstr(&line, "On ");
        add_owner(&line, r, source);
        strbuf_add_cstr(&line, ", ");
        const struct conf_def *d = conf_def_of_resource(r->resource_type, e->name);
        if (conf_value_support(d, e->name, e->value, &line) != CONF_UNSUPPORTED) {
            strbuf_fini(&line);
            continue;
        }
        strbuf_add_cstr(&line, "; if you can do without it, ");
        add_removal(x, &line, r, source, e->name);
        line_end(&line, &f->text);
        f->counts[PROBLEM_SETTING]++;
    }
}

/* Without a rate, the replicas that a topic lists are not slowed down, and the other way round. Each half
 * would take effect again with the next throttled reassignment. */
static void note_throttle(const struct exam *x, const resource *r, int8_t source, struct findings *f)
{
    static const char *const throttles[] = {
        "leader.replication.throttled.rate", "follower.replication.throttled.rate",
        "leader.replication.throttled.replicas", "follower.replication.throttled.replicas"};
    struct strbuf names = {0}, line = {0};
    for (size_t i = 0; i < NELEMS(throttles); i++) {
        const entry *e = entry_named(r, throttles[i]);
        if (e && e->config_source == source && (e->value.n || e->is_sensitive))
            strbuf_printf(&names, "%s%s", names.n ? "," : "", throttles[i]);
    }
    if (names.n) {
        strbuf_add_cstr(&line, "No reassignment is in progress, but a replication throttle is set on ");
        add_owner(&line, r, source);
        strbuf_add_cstr(&line, ", which can slow down a replica that has to catch up: unless you want that, "
                               "let moldau balance --execute remove it, or ");
        add_removal(x, &line, r, source, strbuf_slice(&names));
        line_end(&line, &f->notes);
    }
    strbuf_fini(&names);
}

/* An internal topic is created on first use, and only if all its replicas have a broker. */
static bool lacks_brokers(const struct exam *x, const char *topic, const char *setting, const char *users,
                          struct strbuf *to)
{
    int64_t least = INT64_MAX;
    for (int32_t i = 0; i < x->meta->topics_n; i++)
        if (slice_eq_cstr(x->meta->topics[i].name, topic)) return false;
    for (int32_t i = 0; i < x->brokers_n; i++) {
        const entry *e = entry_named(x->brokers[i].settings, setting);
        char value[24];
        int64_t replicas;
        if (!e || !e->value.n) continue;
        snprintf(value, sizeof value, "%.*s", TEXT(e->value));
        if (parse_i64(value, &replicas)) least = min_i64(least, replicas);
    }
    if (least == INT64_MAX || least <= x->cluster->brokers_n) return false;
    strbuf_printf(to,
                  "%s cannot work, because %s needs %lld brokers to be created and the cluster has %d: add "
                  "brokers, or lower %s in each node's file and restart.\n",
                  users, topic, (long long)least, x->cluster->brokers_n, setting);
    return true;
}

/* A cluster keeps the minimum with which it was founded. A file that names a minimum has chosen it. */
static void note_minimum(const struct exam *x, const resource *r, struct findings *f)
{
    const entry *e = entry_named(r, "min.insync.replicas");
    if (!e || !slice_eq_cstr(e->value, "1") || x->cluster->brokers_n < 3) return;
    for (int32_t i = 0; i < e->synonyms_n; i++)
        if (e->synonyms[i].source == CONF_SOURCE_STATIC && slice_eq_cstr(e->synonyms[i].value, "1")) return;
    strbuf_printf(&f->notes,
                  "The cluster has %d brokers, but min.insync.replicas=1 lets a single copy acknowledge a "
                  "write with acks=all: run "
                  "`moldau configs --bootstrap-server %s --alter --broker-defaults --add-config "
                  "min.insync.replicas=2`.\n",
                  x->cluster->brokers_n, x->bootstrap);
}

int32_t doctor_default_replicas(const struct exam *x)
{
    int64_t least = 0, n;
    for (int32_t i = 0; i < x->brokers_n; i++) {
        const entry *e = entry_named(x->brokers[i].settings, "default.replication.factor");
        if (e && text_i64(e->value, &n) && n > 0 && n <= INT16_MAX && (!least || n < least)) least = n;
    }
    return (int32_t)least;
}

void doctor_settings(const struct exam *x, struct findings *out)
{
    bool idle = x->moves && !x->moves->topics_n, moldau = false, defaults_seen = false;
    out->counts[PROBLEM_SETTING] +=
        lacks_brokers(x, "__consumer_offsets", "offsets.topic.replication.factor", "Groups", &out->text);
    lacks_brokers(x, "__transaction_state", "transaction.state.log.replication.factor", "Transactions",
                  &out->notes);
    for (int32_t i = 0; i < x->brokers_n; i++) {
        const resource *r = x->brokers[i].settings;
        if (r && idle && !defaults_seen) note_throttle(x, r, CONF_SOURCE_DYNAMIC_DEFAULT, out);
        if (r && !defaults_seen) note_minimum(x, r, out);
        defaults_seen |= r != NULL;
        if (r && idle) note_throttle(x, r, CONF_SOURCE_DYNAMIC_BROKER, out);
        if (!r || !doctor_is_moldau(&x->brokers[i])) continue;
        if (!moldau) judge_support(x, r, CONF_SOURCE_DYNAMIC_DEFAULT, out);
        judge_support(x, r, CONF_SOURCE_DYNAMIC_BROKER, out);
        moldau = true;
    }
    for (int32_t i = 0; i < x->topic_settings_n; i++)
        if (idle) note_throttle(x, &x->topic_settings[i], CONF_SOURCE_TOPIC, out);
}
