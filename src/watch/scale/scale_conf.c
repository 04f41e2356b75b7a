#include "scale/scale_conf.h"
#include "base/toml.h"

#include <errno.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

struct reading {
    struct scale_conf *c;
    const char *path;
    struct strbuf *why;
};
static void refuse(struct reading *r, const struct toml *at, const char *fmt, ...) PRINTF_LIKE(3, 4);
static void refuse(struct reading *r, const struct toml *at, const char *fmt, ...)
{
    va_list ap;
    if (r->why->n) return;
    strbuf_printf(r->why, "%s:%d: ", r->path, at->line);
    va_start(ap, fmt);
    strbuf_vprintf(r->why, fmt, ap);
    va_end(ap);
}

/* ---- values ---- */
#define CONSUMERS_MAX 10000
#define LAG_MAX ((int64_t)1 << 40)

enum kind { TEXT, NAME, FLAG, COUNT, WHOLE64, REAL, TIME, CHOICE };
struct setting {
    const char *key;
    enum kind kind;
    size_t at;
    const char *const *choices; /* of CHOICE, into an enum; ends with NULL */
    int64_t least, most;        /* of COUNT and WHOLE64; least also of TIME, in seconds */
};
/* KEDA's metadata are texts, numbers and flags, too: lagThreshold = "5" is 5. */
static struct toml plain(const struct toml *t)
{
    struct toml out = *t;
    const char *s = t->type == TOML_TEXT ? (const char *)t->u.text.p : "";
    char *end;
    errno = 0;
    long long n = strtoll(s, &end, 10);
    if (*s && !*end && !errno) {
        out.type = TOML_WHOLE;
        out.u.whole = n;
    } else if (strcasecmp(s, "true") == 0 || strcasecmp(s, "false") == 0) {
        out.type = TOML_FLAG;
        out.u.flag = (*s | 0x20) == 't';
    }
    return out;
}
static void put_choice(struct reading *r, const struct toml *t, const struct setting *s, unsigned *to)
{
    struct strbuf all;
    strbuf_init(&all);
    for (unsigned i = 0; s->choices[i]; i++) {
        if (t->type == TOML_TEXT && strcasecmp(s->choices[i], (const char *)t->u.text.p) == 0) {
            *to = i;
            strbuf_fini(&all);
            return;
        }
        strbuf_printf(&all, "%s%s", i ? ", " : "", s->choices[i]);
    }
    refuse(r, t, "%s must be one of %s", t->key, strbuf_cstr(&all));
    strbuf_fini(&all);
}
/* 90s, 5m, 6h, 14d, or a number of seconds. */
static int64_t milliseconds(struct reading *r, const struct toml *t)
{
    static const struct {
        char unit;
        int64_t ms;
    } units[] = {{'s', 1000}, {'m', 60000}, {'h', 3600000}, {'d', 86400000}};
    if (t->type == TOML_WHOLE && t->u.whole >= 0 && t->u.whole < 100000000) return t->u.whole * 1000;
    char *end = NULL;
    const char *s = t->type == TOML_TEXT ? (const char *)t->u.text.p : "";
    long n = strtol(s, &end, 10);
    for (size_t i = 0; i < NELEMS(units); i++)
        if (end != s && *end == units[i].unit && !end[1] && n >= 0 && n < 100000) return n * units[i].ms;
    refuse(r, t, "%s must be a duration: 30s, 5m, 2h, 1d, or a number of seconds", t->key);
    return 1000;
}
static int64_t whole(struct reading *r, const struct toml *t, const struct setting *s)
{
    struct toml v = plain(t);
    if (v.type == TOML_WHOLE && v.u.whole >= s->least && v.u.whole <= s->most) return v.u.whole;
    refuse(r, t, "%s must be a whole number from %lld to %lld", t->key, (long long)s->least,
           (long long)s->most);
    return s->least;
}
static double real(struct reading *r, const struct toml *t)
{
    struct toml v = plain(t);
    double x = v.type == TOML_REAL ? v.u.real : v.type == TOML_WHOLE ? (double)v.u.whole : NAN;
    if (!isfinite(x)) refuse(r, t, "%s must be a number", t->key);
    return x;
}
static int64_t span(struct reading *r, const struct toml *t, const struct setting *s)
{
    struct toml v = plain(t);
    int64_t ms = milliseconds(r, v.type == TOML_WHOLE ? &v : t);
    if (ms < s->least * 1000) refuse(r, t, "%s must be at least %lld s", t->key, (long long)s->least);
    return ms;
}
static void check_name(struct reading *r, const struct toml *t, const char *name)
{
    if (!name[strspn(name, " \t")]) refuse(r, t, "%s must not have an empty name", t->key);
}
static void put(struct reading *r, const struct toml *t, const struct setting *s, void *into)
{
    void *to = (char *)into + s->at;
    struct toml v;
    switch (s->kind) {
    case TEXT:
    case NAME:
        if (t->type != TOML_TEXT) refuse(r, t, "%s must be a quoted string", t->key);
        else *(const char **)to = (const char *)t->u.text.p;
        if (s->kind == NAME && t->type == TOML_TEXT) check_name(r, t, (const char *)t->u.text.p);
        break;
    case FLAG:
        v = plain(t);
        if (v.type != TOML_FLAG) refuse(r, t, "%s must be true or false", t->key);
        else *(bool *)to = v.u.flag;
        break;
    case COUNT:
        *(int32_t *)to = (int32_t)whole(r, t, s);
        break;
    case WHOLE64:
        *(int64_t *)to = whole(r, t, s);
        break;
    case REAL:
        *(double *)to = real(r, t);
        break;
    case TIME:
        *(int64_t *)to = span(r, t, s);
        break;
    case CHOICE:
        put_choice(r, t, s, to);
        break;
    }
}
/* lag-threshold may be written as KEDA has it: lagThreshold. The reader makes small letters of all. */
static bool same_key(const char *key, const char *given)
{
    for (;; key++, given++) {
        if (*key == '-' && *given != '-') key++;
        if (*key != *given) return false;
        if (!*key) return true;
    }
}
static const struct setting *find(const struct setting *s, size_t n, const char *key)
{
    for (size_t i = 0; i < n; i++)
        if (same_key(s[i].key, key)) return &s[i];
    return NULL;
}
/* A setting that stands there by both of its names. */
static void check_twice(struct reading *r, const struct toml *table, const struct toml *t)
{
    for (const struct toml *x = table->u.in.first; x != t; x = x->next)
        if (same_key(x->key, t->key) || same_key(t->key, x->key))
            refuse(r, t, "%s and %s are the same setting", x->key, t->key);
}
static void unknown(struct reading *r, const struct toml *t, const struct setting *s, size_t n,
                    const char *more)
{
    struct strbuf all;
    strbuf_init(&all);
    for (size_t i = 0; i < n; i++) strbuf_printf(&all, "%s%s", i ? ", " : "", s[i].key);
    refuse(r, t, "unknown setting %s; valid settings are %s%s", t->key, strbuf_cstr(&all), more);
    strbuf_fini(&all);
}

/* ---- alarms ---- */
#define AT(member) offsetof(struct rule_conf, member)
static const struct setting alarm_settings[] = {
    {"group", NAME, AT(group), NULL, 0, 0},
    {"topic", NAME, AT(topic), NULL, 0, 0},
    {"metric", CHOICE, AT(metric), rule_metric_names, 0, 0},
    {"statistic", CHOICE, AT(alarm.statistic), alarm_statistic_names, 0, 0},
    {"comparison-operator", CHOICE, AT(alarm.comparison), alarm_comparison_names, 0, 0},
    {"threshold", REAL, AT(alarm.threshold), NULL, 0, 0},
    {"period", TIME, AT(alarm.period_ms), NULL, 1, 0},
    {"evaluation-periods", COUNT, AT(alarm.periods), NULL, 1, ALARM_PERIODS_MAX},
    {"datapoints-to-alarm", COUNT, AT(alarm.datapoints), NULL, 0, ALARM_PERIODS_MAX},
    {"treat-missing-data", CHOICE, AT(alarm.missing), alarm_missing_names, 0, 0},
    {"alarm-command", TEXT, AT(on[ALARM_ALARM]), NULL, 0, 0},
    {"ok-command", TEXT, AT(on[ALARM_OK]), NULL, 0, 0},
    {"insufficient-data-command", TEXT, AT(on[ALARM_INSUFFICIENT_DATA]), NULL, 0, 0},
    {"url", TEXT, AT(url), NULL, 0, 0},
};
#undef AT
static void read_alarm(struct reading *r, const struct toml *t, struct rule_conf *out)
{
    *out = (struct rule_conf){.name = t->key,
                              .alarm = {.statistic = ALARM_MAXIMUM, .period_ms = 60000, .periods = 1}};
    for (const struct toml *x = t->type == TOML_TABLE ? t->u.in.first : NULL; x; x = x->next) {
        const struct setting *s = find(alarm_settings, NELEMS(alarm_settings), x->key);
        if (s) put(r, x, s, out);
        else unknown(r, x, alarm_settings, NELEMS(alarm_settings), "");
        check_twice(r, t, x);
    }
    struct alarm_conf *a = &out->alarm;
    if (!a->datapoints) a->datapoints = a->periods;
    if (!out->group || !out->topic) refuse(r, t, "alarm %s needs a group and a topic", t->key);
    if (a->datapoints > a->periods)
        refuse(r, t, "alarm %s: datapoints-to-alarm must not exceed evaluation-periods", t->key);
}

/* ---- scalers ---- */
const char *const scale_policy_names[] = {"keda", "steps", "target-tracking", NULL},
                  *const reset_policies[] = {"latest", "earliest", NULL}; /* as a flag: earliest */
#define AT(member) offsetof(struct scale_one, member)
static const struct setting scale_settings[] = {
    {"group", NAME, AT(scaler.group), NULL, 0, 0},
    {"policy", CHOICE, AT(scaler.policy), scale_policy_names, 0, 0},
    {"min", COUNT, AT(scaler.least), NULL, 0, CONSUMERS_MAX},
    {"max", COUNT, AT(scaler.most), NULL, 1, CONSUMERS_MAX},
    {"polling-interval", TIME, AT(scaler.poll_ms), NULL, 1, 0},
    {"cooldown-period", TIME, AT(scaler.cooldown_ms), NULL, 0, 0},
    {"average", TIME, AT(scaler.average_ms), NULL, 0, 0},
    {"lag-threshold", WHOLE64, AT(scaler.keda.lag_threshold), NULL, 1, LAG_MAX},
    {"activation-lag-threshold", WHOLE64, AT(scaler.keda.activation_lag_threshold), NULL, 0, LAG_MAX},
    {"allow-idle-consumers", FLAG, AT(scaler.keda.allow_idle_consumers), NULL, 0, 0},
    {"limit-to-partitions-with-lag", FLAG, AT(scaler.keda.limit_to_partitions_with_lag), NULL, 0, 0},
    {"exclude-persistent-lag", FLAG, AT(scaler.keda.exclude_persistent_lag), NULL, 0, 0},
    {"ensure-even-distribution-of-partitions", FLAG, AT(scaler.keda.even_distribution), NULL, 0, 0},
    {"scale-to-zero-on-invalid-offset", FLAG, AT(scaler.keda.zero_on_invalid_offset), NULL, 0, 0},
    {"stabilization", TIME, AT(scaler.hpa.down_window_ms), NULL, 0, 0},
    {"out-to", COUNT, AT(scaler.up_to), NULL, 0, CONSUMERS_MAX},
    {"in-to", COUNT, AT(scaler.down_to), NULL, 0, CONSUMERS_MAX},
    {"target-lag", REAL, AT(scaler.target_lag), NULL, 0, 0},
    {"unit", NAME, AT(target.unit), NULL, 0, 0},
    {"on-change", TEXT, AT(target.command), NULL, 0, 0},
    {"url", TEXT, AT(target.url), NULL, 0, 0},
    {"dry-run", FLAG, AT(target.dry), NULL, 0, 0},
};
#undef AT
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
/* A text, or an array of them: how many; the array ends with NULL. */
static char **texts(struct reading *r, const struct toml *t, int *n)
{
    const struct toml *x = t->type == TOML_ARRAY ? t->u.in.first : t;
    int max = 0;
    for (const struct toml *y = x; y; y = t->type == TOML_ARRAY ? y->next : NULL) max++;
    char **v = arena_zalloc(&r->c->arena, (size_t)max + 1, sizeof *v);
    for (*n = 0; x; x = t->type == TOML_ARRAY ? x->next : NULL) {
        if (x->type != TOML_TEXT)
            refuse(r, x, "%s must be a quoted string or a list of them: [\"a\", \"b\"]", t->key);
        else v[(*n)++] = (char *)(uintptr_t)x->u.text.p;
    }
    return v;
}
static const struct pattern *pattern(struct reading *r, const struct toml *t)
{
    struct strbuf wrong = {0};
    struct pattern *p = t->type == TOML_TEXT ? lag_pattern_new((const char *)t->u.text.p, &wrong) : NULL;
    if (!p) refuse(r, t, "%s", wrong.n ? strbuf_cstr(&wrong) : "topic-pattern must be a quoted string");
    strbuf_fini(&wrong);
    return p;
}
static const struct rule_conf *alarm_named(struct reading *r, const struct toml *t)
{
    for (int i = 0; i < r->c->rules_n && t->type == TOML_TEXT; i++)
        if (strcasecmp(r->c->rules[i].name, (const char *)t->u.text.p) == 0) return &r->c->rules[i];
    refuse(r, t, "%s must name an alarm defined in an [alarm.NAME] section", t->key);
    return NULL;
}
/* One way to bring the number about, and one only: two would disagree sooner or later. */
static void check_target(struct reading *r, const struct toml *t, const struct target_conf *c)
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
        refuse(
            r, t,
            "scale.%s needs one of command = [\"program\", \"argument\"], unit, on-change, url; or dry-run = "
            "true",
            t->key);
    if (n > 1) refuse(r, t, "scale.%s has %s; keep exactly one of them", t->key, strbuf_cstr(&given));
    strbuf_fini(&given);
}
static bool is_tuning(const char *key)
{
    static const char *const others[] = {"group", "topics",   "command",      "min",
                                         "max",   "identity", "port-variable"};
    for (size_t i = 0; i < NELEMS(others); i++)
        if (same_key(others[i], key)) return false;
    return true;
}
static void read_identity(struct reading *r, const struct toml *x, struct task_conf *out)
{
    out->no_identity = x->type == TOML_FLAG && !x->u.flag;
    if (x->type == TOML_TEXT && x->u.text.n) out->identity = (const char *)x->u.text.p;
    else if (!out->no_identity)
        refuse(r, x, "identity must be the quoted name of a section of the credentials file, or false");
}
static void read_port_variable(struct reading *r, const struct toml *x, struct task_conf *out)
{
    const char *name = out->port_variable = x->type == TOML_TEXT ? (const char *)x->u.text.p : "";
    if (!*name || strchr("0123456789", *name) ||
        name[strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_")])
        refuse(r, x,
               "port-variable must be the quoted name of an environment variable, such as \"SERVER_PORT\"");
}
static void read_scaler(struct reading *r, const struct toml *t, struct scale_one *out)
{
    int n;
    scale_conf_defaults(out, t->key);
    out->line = t->line;
    for (const struct toml *x = t->type == TOML_TABLE ? t->u.in.first : NULL; x; x = x->next) {
        const struct setting *s = find(scale_settings, NELEMS(scale_settings), x->key);
        out->scaler.idle_given |= same_key("allow-idle-consumers", x->key);
        out->policy_given |= same_key("policy", x->key);
        if (is_tuning(x->key)) out->tuning = x->key;
        if (s) put(r, x, s, out);
        else if (same_key("topics", x->key)) {
            out->scaler.topics = (const char *const *)texts(r, x, &out->scaler.topics_n);
            for (int i = 0; i < out->scaler.topics_n; i++) check_name(r, x, out->scaler.topics[i]);
        } else if (same_key("command", x->key)) {
            char **argv = texts(r, x, &n);
            out->target.argv = n ? argv : NULL;
            if (n) check_name(r, x, argv[0]);
        } else if (same_key("out-alarm", x->key)) out->scaler.up = alarm_named(r, x);
        else if (same_key("in-alarm", x->key)) out->scaler.down = alarm_named(r, x);
        else if (same_key("offset-reset-policy", x->key)) {
            unsigned which = 0;
            put_choice(r, x, &(struct setting){.choices = reset_policies}, &which);
            out->scaler.keda.earliest = which;
        } else if (same_key("topic-pattern", x->key)) out->scaler.pattern = pattern(r, x);
        else if (same_key("identity", x->key)) read_identity(r, x, &out->task);
        else if (same_key("port-variable", x->key)) read_port_variable(r, x, &out->task);
        else
            unknown(r, x, scale_settings, NELEMS(scale_settings),
                    ", topics, topic-pattern, command, out-alarm, in-alarm, offset-reset-policy, identity, "
                    "port-variable");
        check_twice(r, t, x);
    }
    if (!out->scaler.group) refuse(r, t, "scale.%s needs a group", t->key);
    if (!out->target.dry) check_target(r, t, &out->target);
    if (out->scaler.policy == SCALER_STEPS && (!out->scaler.up || !out->scaler.down))
        refuse(r, t, "scale.%s: steps need an out-alarm and an in-alarm", t->key);
    if (out->scaler.most < out->scaler.least) refuse(r, t, "scale.%s: max must be at least min", t->key);
    if (out->scaler.target_lag <= 0) refuse(r, t, "scale.%s: target-lag must be above 0", t->key);
}

/* Its addresses, with commas between them. */
static const char *servers(struct reading *r, const struct toml *t)
{
    struct strbuf all = {0};
    int n;
    char **v = texts(r, t, &n);
    for (int i = 0; i < n; i++) strbuf_printf(&all, "%s%s", i ? "," : "", v[i]);
    const char *out = arena_strndup(&r->c->arena, strbuf_cstr(&all), all.n);
    strbuf_fini(&all);
    return out;
}
int scale_conf_read(struct scale_conf *c, const char *path, struct slice text, struct strbuf *why)
{
    struct reading r = {c, path, why};
    struct strbuf wrong;
    *c = (struct scale_conf){0};
    arena_init(&c->arena);
    strbuf_init(&wrong);
    const struct toml *t = toml_parse(&c->arena, text, &wrong), *alarms = toml_get(t, "alarm"),
                      *scalers = toml_get(t, "scale");
    if (!t) strbuf_printf(why, "%s:%s", path, strbuf_cstr(&wrong));
    strbuf_fini(&wrong);
    for (const struct toml *x = t ? t->u.in.first : NULL; x; x = x->next) {
        if (same_key("bootstrap-servers", x->key)) c->servers = servers(&r, x);
        else if (strcmp(x->key, "history") == 0 && x->type == TOML_TEXT)
            c->history = (const char *)x->u.text.p;
        else if (x != alarms && x != scalers)
            refuse(&r, x,
                   "unknown setting %s; valid settings are bootstrap-servers = \"host:port\", history = "
                   "\"FILE\", [alarm.NAME], [scale.NAME]",
                   x->key);
    }
    int n = 0, m = 0;
    for (const struct toml *x = alarms && alarms->type == TOML_TABLE ? alarms->u.in.first : NULL; x;
         x = x->next)
        n++;
    for (const struct toml *x = scalers && scalers->type == TOML_TABLE ? scalers->u.in.first : NULL; x;
         x = x->next)
        m++;
    c->rules = arena_zalloc(&c->arena, (size_t)n, sizeof *c->rules);
    c->scalers = arena_zalloc(&c->arena, (size_t)m, sizeof *c->scalers);
    for (const struct toml *x = n ? alarms->u.in.first : NULL; x; x = x->next)
        read_alarm(&r, x, &c->rules[c->rules_n++]);
    for (const struct toml *x = m ? scalers->u.in.first : NULL; x; x = x->next)
        read_scaler(&r, x, &c->scalers[c->scalers_n++]);
    if (t && !why->n && !n && !m)
        strbuf_printf(why, "%s: there is no alarm and nothing to scale; write [alarm.NAME] or [scale.NAME]",
                      path);
    return why->n ? ERR_INVALID_CONFIG : 0;
}
