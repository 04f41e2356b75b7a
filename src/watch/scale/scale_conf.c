#include "scale/scale_conf.h"
#include "base/form.h"

#include <strings.h>

#define CONSUMERS_MAX 10000
#define LAG_MAX ((int64_t)1 << 40)

/* ---- alarms ---- */
static const struct form_field alarm_fields[] = {
    {"group", FORM_NAME, FORM_AT(rule_conf, group)},
    {"topic", FORM_NAME, FORM_AT(rule_conf, topic)},
    {"metric", FORM_CHOICE, FORM_AT(rule_conf, metric), .choices = rule_metric_names},
    {"statistic", FORM_CHOICE, FORM_AT(rule_conf, alarm.statistic), .choices = alarm_statistic_names},
    {"comparison-operator", FORM_CHOICE, FORM_AT(rule_conf, alarm.comparison),
     .choices = alarm_comparison_names},
    {"threshold", FORM_REAL, FORM_AT(rule_conf, alarm.threshold)},
    {"period", FORM_DURATION, FORM_AT(rule_conf, alarm.period_ms), .least = 1},
    {"evaluation-periods", FORM_INT32, FORM_AT(rule_conf, alarm.periods), .least = 1,
     .most = ALARM_PERIODS_MAX},
    {"datapoints-to-alarm", FORM_INT32, FORM_AT(rule_conf, alarm.datapoints), .most = ALARM_PERIODS_MAX},
    {"treat-missing-data", FORM_CHOICE, FORM_AT(rule_conf, alarm.missing), .choices = alarm_missing_names},
    {"alarm-command", FORM_TEXT, FORM_AT(rule_conf, on[ALARM_ALARM])},
    {"ok-command", FORM_TEXT, FORM_AT(rule_conf, on[ALARM_OK])},
    {"insufficient-data-command", FORM_TEXT, FORM_AT(rule_conf, on[ALARM_INSUFFICIENT_DATA])},
    {"url", FORM_TEXT, FORM_AT(rule_conf, url)},
    {0},
};
static void read_alarm(struct form *x, const struct toml *t, struct rule_conf *out)
{
    *out = (struct rule_conf){.name = t->key,
                              .alarm = {.statistic = ALARM_MAXIMUM, .period_ms = 60000, .periods = 1}};
    form_read_table(x, t, alarm_fields, out);
    struct alarm_conf *a = &out->alarm;
    if (!a->datapoints) a->datapoints = a->periods;
    if (!out->group || !out->topic) form_refuse(x, t, "alarm %s needs a group and a topic", t->key);
    if (a->datapoints > a->periods)
        form_refuse(x, t, "alarm %s: datapoints-to-alarm must not exceed evaluation-periods", t->key);
}

/* ---- scalers ---- */
const char *const scale_policy_names[] = {"keda", "steps", "target-tracking", NULL};

static struct form_texts texts(struct form *x, const struct toml *t)
{
    struct form_texts all;
    form_read_value(x, t, &(struct form_field){.kind = FORM_TEXTS}, &all);
    return all;
}
static void check_name(struct form *x, const struct toml *t, const char *name)
{
    if (!name[strspn(name, " \t")]) form_fail(x, t, t->key, "must not have an empty name");
}
static void read_topics(struct form *x, const struct toml *t, void *element)
{
    struct scale_one *out = element;
    const struct form_texts all = texts(x, t);
    out->scaler.topics = all.v;
    out->scaler.topics_n = (int)all.n;
    for (size_t i = 0; i < all.n; i++) check_name(x, t, all.v[i]);
}
static void read_command(struct form *x, const struct toml *t, void *element)
{
    const struct form_texts all = texts(x, t);
    ((struct scale_one *)element)->target.argv = all.n ? (char **)(uintptr_t)all.v : NULL;
    if (all.n) check_name(x, t, all.v[0]);
}
static void read_pattern(struct form *x, const struct toml *t, void *element)
{
    struct strbuf wrong = {0};
    struct pattern *p = t->type == TOML_TEXT ? lag_pattern_new((const char *)t->u.text.p, &wrong) : NULL;
    if (!p) form_refuse(x, t, "%s", wrong.n ? strbuf_cstr(&wrong) : "topic-pattern must be text in quotes");
    strbuf_fini(&wrong);
    ((struct scale_one *)element)->scaler.pattern = p;
}
static void read_alarm_name(struct form *x, const struct toml *t, void *element)
{
    const struct scale_conf *c = x->owner;
    struct scale_one *out = element;
    const struct rule_conf **to = form_key_is(x, t, "out-alarm") ? &out->scaler.up : &out->scaler.down;
    for (int i = 0; i < c->rules_n && t->type == TOML_TEXT; i++)
        if (strcasecmp(c->rules[i].name, (const char *)t->u.text.p) == 0) *to = &c->rules[i];
    if (!*to) form_fail(x, t, t->key, "must name an alarm defined in an [alarm.NAME] section");
}
static void read_reset_policy(struct form *x, const struct toml *t, void *element)
{
    static const char *const policies[] = {"latest", "earliest", NULL};
    unsigned which;
    form_read_value(x, t, &(struct form_field){.kind = FORM_CHOICE, .choices = policies}, &which);
    ((struct scale_one *)element)->scaler.keda.earliest = which;
}
static void read_identity(struct form *x, const struct toml *t, void *element)
{
    struct task_conf *out = &((struct scale_one *)element)->task;
    out->no_identity = t->type == TOML_FLAG && !t->u.flag;
    if (t->type == TOML_TEXT && t->u.text.n) out->identity = (const char *)t->u.text.p;
    else if (!out->no_identity)
        form_refuse(x, t, "identity must be the quoted name of a section of the credentials file, or false");
}
static void read_port_variable(struct form *x, const struct toml *t, void *element)
{
    struct task_conf *out = &((struct scale_one *)element)->task;
    const char *name = out->port_variable = t->type == TOML_TEXT ? (const char *)t->u.text.p : "";
    if (!*name || strchr("0123456789", *name) ||
        name[strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_")])
        form_refuse(
            x, t,
            "port-variable must be the quoted name of an environment variable, such as \"SERVER_PORT\"");
}
static const struct form_field scale_fields[] = {
    {"group", FORM_NAME, FORM_AT(scale_one, scaler.group)},
    {"policy", FORM_CHOICE, FORM_AT(scale_one, scaler.policy), .choices = scale_policy_names},
    {"min", FORM_INT32, FORM_AT(scale_one, scaler.least), .most = CONSUMERS_MAX},
    {"max", FORM_INT32, FORM_AT(scale_one, scaler.most), .least = 1, .most = CONSUMERS_MAX},
    {"polling-interval", FORM_DURATION, FORM_AT(scale_one, scaler.poll_ms), .least = 1},
    {"cooldown-period", FORM_DURATION, FORM_AT(scale_one, scaler.cooldown_ms)},
    {"average", FORM_DURATION, FORM_AT(scale_one, scaler.average_ms)},
    {"lag-threshold", FORM_INT64, FORM_AT(scale_one, scaler.keda.lag_threshold), .least = 1, .most = LAG_MAX},
    {"activation-lag-threshold", FORM_INT64, FORM_AT(scale_one, scaler.keda.activation_lag_threshold),
     .most = LAG_MAX},
    {"allow-idle-consumers", FORM_FLAG, FORM_AT(scale_one, scaler.keda.allow_idle_consumers)},
    {"limit-to-partitions-with-lag", FORM_FLAG, FORM_AT(scale_one, scaler.keda.limit_to_partitions_with_lag)},
    {"exclude-persistent-lag", FORM_FLAG, FORM_AT(scale_one, scaler.keda.exclude_persistent_lag)},
    {"ensure-even-distribution-of-partitions", FORM_FLAG, FORM_AT(scale_one, scaler.keda.even_distribution)},
    {"scale-to-zero-on-invalid-offset", FORM_FLAG, FORM_AT(scale_one, scaler.keda.zero_on_invalid_offset)},
    {"stabilization", FORM_DURATION, FORM_AT(scale_one, scaler.hpa.down_window_ms)},
    {"out-to", FORM_INT32, FORM_AT(scale_one, scaler.up_to), .most = CONSUMERS_MAX},
    {"in-to", FORM_INT32, FORM_AT(scale_one, scaler.down_to), .most = CONSUMERS_MAX},
    {"target-lag", FORM_REAL, FORM_AT(scale_one, scaler.target_lag)},
    {"signal", FORM_CHOICE, FORM_AT(scale_one, target.signal), .choices = target_signal_names},
    {"unit", FORM_NAME, FORM_AT(scale_one, target.unit)},
    {"on-change", FORM_TEXT, FORM_AT(scale_one, target.command)},
    {"url", FORM_TEXT, FORM_AT(scale_one, target.url)},
    {"dry-run", FORM_FLAG, FORM_AT(scale_one, target.dry)},
    {"topics", FORM_OTHER, .read = read_topics},
    {"topic-pattern", FORM_OTHER, .read = read_pattern},
    {"command", FORM_OTHER, .read = read_command},
    {"out-alarm", FORM_OTHER, .read = read_alarm_name},
    {"in-alarm", FORM_OTHER, .read = read_alarm_name},
    {"offset-reset-policy", FORM_OTHER, .read = read_reset_policy},
    {"identity", FORM_OTHER, .read = read_identity},
    {"port-variable", FORM_OTHER, .read = read_port_variable},
    {0},
};

void scale_conf_defaults(struct scale_one *s, const char *name)
{
    *s = (struct scale_one){.scaler = {.name = name,
                                       .most = 100,
                                       .poll_ms = 30000,
                                       .cooldown_ms = 300000,
                                       .keda = {.lag_threshold = 10},
                                       .hpa = hpa_defaults,
                                       .up_to = 8,
                                       .down_to = 1,
                                       .target_lag = 10}};
}
/* One way to bring the number about, and one only: two would disagree sooner or later. */
static void check_target(struct form *x, const struct toml *t, const struct target_conf *c)
{
    const struct {
        const char *name;
        bool given;
    } ways[] = {
        {"command", c->argv && c->argv[0]}, {"unit", c->unit}, {"on-change", c->command}, {"url", c->url}};
    struct strbuf given;
    int n = 0;
    strbuf_init(&given);
    for (size_t i = 0; i < NELEMS(ways); i++)
        if (ways[i].given) strbuf_printf(&given, "%s%s", n++ ? " and " : "", ways[i].name);
    if (!n)
        form_refuse(
            x, t,
            "scale.%s needs one of command = [\"program\", \"argument\"], unit, on-change, url; or dry-run = "
            "true",
            t->key);
    if (n > 1) form_refuse(x, t, "scale.%s has %s; keep exactly one of them", t->key, strbuf_cstr(&given));
    strbuf_fini(&given);
}
static bool is_tuning(const struct form *x, const struct toml *t)
{
    static const char *const others[] = {"group", "topics",   "command",       "min",
                                         "max",   "identity", "port-variable", "signal"};
    for (size_t i = 0; i < NELEMS(others); i++)
        if (form_key_is(x, t, others[i])) return false;
    return true;
}
static void read_scaler(struct form *x, const struct toml *t, struct scale_one *out)
{
    scale_conf_defaults(out, t->key);
    out->line = t->line;
    form_read_table(x, t, scale_fields, out);
    for (const struct toml *given = t->u.in.first; given; given = given->next) {
        out->scaler.idle_given |= form_key_is(x, given, "allow-idle-consumers");
        out->policy_given |= form_key_is(x, given, "policy");
        if (is_tuning(x, given)) out->tuning = given->key;
    }
    if (!out->scaler.group) form_refuse(x, t, "scale.%s needs a group", t->key);
    if (!out->target.dry) check_target(x, t, &out->target);
    if (out->scaler.policy == SCALER_STEPS && (!out->scaler.up || !out->scaler.down))
        form_refuse(x, t, "scale.%s: steps need an out-alarm and an in-alarm", t->key);
    if (out->scaler.most < out->scaler.least) form_refuse(x, t, "scale.%s: max must be at least min", t->key);
    if (out->scaler.target_lag <= 0) form_refuse(x, t, "scale.%s: target-lag must be above 0", t->key);
}

/* Its addresses, with commas between them. */
static void read_servers(struct form *x, const struct toml *t, void *element)
{
    struct strbuf joined = {0};
    const struct form_texts all = texts(x, t);
    for (size_t i = 0; i < all.n; i++) strbuf_printf(&joined, "%s%s", i ? "," : "", all.v[i]);
    ((struct scale_conf *)element)->servers = arena_strndup(x->arena, strbuf_cstr(&joined), joined.n);
    strbuf_fini(&joined);
}
static const struct form_field top_fields[] = {
    {"bootstrap-servers", FORM_OTHER, .read = read_servers},
    {"history", FORM_TEXT, FORM_AT(scale_conf, history)},
    {"alarm", .kind = FORM_SECTION},
    {"scale", .kind = FORM_SECTION},
    {0},
};
int scale_conf_read(struct scale_conf *c, const char *path, struct slice text, struct strbuf *why)
{
    *c = (struct scale_conf){0};
    struct form x = {.arena = &c->arena, .path = path, .why = why, .style = FORM_KEDA, .owner = c};
    const struct toml *root = form_parse(&x, text), *alarms = toml_get(root, "alarm"),
                      *scalers = toml_get(root, "scale");
    if (root) form_read_table(&x, root, top_fields, c);
    size_t alarms_n = form_count_sections(&x, alarms), scalers_n = form_count_sections(&x, scalers);

    c->rules = arena_zalloc(&c->arena, alarms_n, sizeof *c->rules);
    c->scalers = arena_zalloc(&c->arena, scalers_n, sizeof *c->scalers);
    for (const struct toml *t = alarms_n ? alarms->u.in.first : NULL; t; t = t->next)
        read_alarm(&x, t, &c->rules[c->rules_n++]);
    for (const struct toml *t = scalers_n ? scalers->u.in.first : NULL; t; t = t->next)
        read_scaler(&x, t, &c->scalers[c->scalers_n++]);
    if (x.rc || alarms_n || scalers_n) return x.rc;
    strbuf_printf(why, "%s: there is no alarm and nothing to scale; write [alarm.NAME] or [scale.NAME]",
                  path);
    return ERR_INVALID_CONFIG;
}
