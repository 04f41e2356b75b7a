/* What each section of the file means: its settings, their defaults and limits, and what they need of each
 * other. */
#include "lag/config.h"

#include "base/topic_name.h"
#include "base/url.h"
#include "lag/config_int.h"

#include <stdlib.h>

#define READ(r, section, settings, into) conf_read(r, section, settings, NELEMS(settings), into)

/* ---- general, logging, zookeeper ---- */

static const struct form_field general_settings[] = {
    {"pidfile", FORM_TEXT, FORM_AT(lag_config, pidfile), .otherwise = "burrow.pid"},
    {"stdout-logfile", FORM_TEXT, FORM_AT(lag_config, stdout_logfile)},
    {"access-control-allow-origin", FORM_TEXT, FORM_AT(lag_config, allow_origin)},
    {"env-var-prefix", FORM_TEXT, FORM_AT(lag_config, env_prefix), .otherwise = "burrow"},
};
static const struct form_field logging_settings[] = {
    {"filename", FORM_TEXT, FORM_AT(lag_config, log_filename)},
    {"level", FORM_TEXT, FORM_AT(lag_config, log_level), .otherwise = "info"},
    {"maxsize", FORM_INT64, FORM_AT(lag_config, log_mb_max), .otherwise = "100"},
    {"maxbackups", FORM_INT64, FORM_AT(lag_config, log_backups_max), .otherwise = "10"},
    {"maxage", FORM_INT64, FORM_AT(lag_config, log_days_max), .otherwise = "30"},
    {"use-localtime", FORM_FLAG, FORM_AT(lag_config, log_localtime)},
    {"use-compression", FORM_FLAG, FORM_AT(lag_config, log_compression)},
};
static const struct form_field zookeeper_settings[] = {
    {"servers", FORM_TEXTS, FORM_AT(lag_config, zookeeper_servers)},
    {"timeout", FORM_INT64, FORM_AT(lag_config, zookeeper_timeout_s), .otherwise = "6"},
    {"root-path", FORM_TEXT, FORM_AT(lag_config, zookeeper_root), .otherwise = "/burrow"},
    {"tls", FORM_TEXT, FORM_AT(lag_config, zookeeper_tls)},
};

static struct conf_section section_named(const struct conf_reader *r, const char *of, const char *name)
{
    const struct toml *t = toml_get(r->file, of);
    if (*name) t = toml_get(t, name);
    return (struct conf_section){of, name, t && t->type == TOML_TABLE ? t : NULL};
}

static void read_logging(struct conf_reader *r)
{
    static const char *const levels[] = {"", "trace", "debug", "info", "warn", "error", "panic", "fatal"};
    static const char *const turning[] = {"maxsize", "maxbackups", "maxage", "use-localtime",
                                          "use-compression"};
    struct conf_section s = section_named(r, "logging", "");
    size_t i = 0, k = 0;
    READ(r, &s, logging_settings, r->c);
    while (i < NELEMS(levels) && strcasecmp(r->c->log_level, levels[i]) != 0) i++;
    if (i == NELEMS(levels))
        conf_note(r, &s, "level", "\"%s\" is not one of debug, info, warn, error, fatal; using info",
                  r->c->log_level);
    while (k < NELEMS(turning) && !conf_given(r, &s, turning[k])) k++;
    if (k < NELEMS(turning))
        conf_note(r, &s, turning[k],
                  "log files are only appended to, so this has no effect; rotate them with logrotate and "
                  "copytruncate");
}

/* The first guard that is set in this table or in the tables up to `depth` levels below, or NULL. */
static const char *guard_find(const struct toml *table, int depth)
{
    const char *found = NULL;
    for (const struct toml *t = table->type == TOML_TABLE ? table->u.in.first : NULL; t && !found;
         t = t->next) {
        const char *guard = conf_guard_resembled(t->key);
        if (t->type == TOML_TABLE) found = depth ? guard_find(t, depth - 1) : NULL;
        else if (guard && strcmp(guard, t->key) == 0) found = guard;
    }
    return found;
}

static void check_section_name(struct conf_reader *r, const struct toml *t)
{
    static const char *const known[] = {"general", "logging",   "zookeeper", "client-profile", "tls",
                                        "sasl",    "iam",       "cluster",   "consumer",       "httpserver",
                                        "storage", "evaluator", "notifier",  "metrics",        "history"};
    const struct conf_section s = {t->key, "", t};
    const char *meant = NULL, *guard = guard_find(t, 2);
    for (size_t i = 0; i < NELEMS(known); i++) {
        if (strcmp(t->key, known[i]) != 0) {
            /* Two edits turn almost any short word into another. */
            if (!meant && (guard || strlen(known[i]) > 3) && conf_resembles(t->key, known[i]))
                meant = known[i];
        } else if (strcmp(t->key, "tls") == 0 && guard_find(t, 0)) {
            conf_refuse(r, &s, guard_find(t, 0), "this setting belongs in a section [tls.NAME]");
            return;
        } else if (t->type == TOML_TABLE || !conf_guard_resembled(t->key)) return;
    }
    if (t->type != TOML_TABLE && conf_guard_resembled(t->key))
        conf_refuse(r, &s, NULL, "this setting belongs in a section");
    else if (meant) conf_refuse(r, &s, NULL, "there is no such section; did you mean %s?", meant);
    else if (guard)
        conf_refuse(r, &s, NULL, "there is no such section, so its %s would have no effect", guard);
    else conf_note(r, &s, NULL, "there is no such section; it has no effect");
}

static void read_general(struct conf_reader *r)
{
    for (const struct toml *t = r->file->u.in.first; t; t = t->next) check_section_name(r, t);
    struct conf_section general = section_named(r, "general", "");
    struct conf_section zookeeper = section_named(r, "zookeeper", "");
    /* The prefix itself is the file's: with it begins what the environment may say. */
    const struct toml *prefix = toml_get(general.table, "env-var-prefix");
    r->c->env_prefix = prefix && prefix->type == TOML_TEXT ? (const char *)prefix->u.text.p : "burrow";
    READ(r, &general, general_settings, r->c);
    r->c->pidfile_wanted = *r->c->pidfile && conf_given(r, &general, "pidfile");
    read_logging(r);
    r->c->zookeeper_root = "";
    if (!zookeeper.table) return;
    READ(r, &zookeeper, zookeeper_settings, r->c);
    conf_note(r, &zookeeper, NULL, "ZooKeeper is not used; this has no effect");
}

/* ---- how to speak to a cluster ---- */

static const struct form_field profile_settings[] = {
    {"client-id", FORM_TEXT, FORM_AT(lag_client_profile, client_id), .otherwise = "burrow-lagchecker"},
    {"kafka-version", FORM_TEXT, FORM_AT(lag_client_profile, kafka_version), .otherwise = "2.8.0"},
    {"tls", FORM_TEXT, FORM_AT(lag_client_profile, tls_name)},
    {"sasl", FORM_TEXT, FORM_AT(lag_client_profile, sasl_name)},
    {"iam", FORM_TEXT, FORM_AT(lag_client_profile, iam_name)},
    {"command-config", FORM_TEXT, FORM_AT(lag_client_profile, command_config)},
    {"dial-timeout", FORM_INT64, FORM_AT(lag_client_profile, dial_timeout_s), .most = INT32_MAX},
    {"read-timeout", FORM_INT64, FORM_AT(lag_client_profile, read_timeout_s), .most = INT32_MAX},
};
static const struct form_field tls_settings[] = {
    {"cafile", FORM_TEXT, FORM_AT(lag_tls, cafile)},
    {"certfile", FORM_TEXT, FORM_AT(lag_tls, certfile)},
    {"keyfile", FORM_TEXT, FORM_AT(lag_tls, keyfile)},
    {"noverify", FORM_FLAG, FORM_AT(lag_tls, noverify)},
};
static const struct form_field sasl_settings[] = {
    {"mechanism", FORM_TEXT, FORM_AT(lag_sasl, mechanism), .otherwise = "PLAIN"},
    {"username", FORM_TEXT, FORM_AT(lag_sasl, username)},
    {"password", FORM_TEXT, FORM_AT(lag_sasl, password)},
    {"handshake-first", FORM_FLAG, FORM_AT(lag_sasl, handshake_first)},
};
static const struct form_field iam_settings[] = {
    {"region", FORM_TEXT, FORM_AT(lag_iam, region)},
    {"role-arn", FORM_TEXT, FORM_AT(lag_iam, role_arn)},
    {"profile", FORM_TEXT, FORM_AT(lag_iam, profile)},
};

static void file_needed(struct conf_reader *r, const struct conf_section *s, const char *setting,
                        const char *path)
{
    struct strbuf text = {0}, why = {0};
    if (!r->from->read(r->from->arg, path, &text, &why))
        conf_refuse(r, s, setting, "%s cannot be read: %s", path, strbuf_cstr(&why));
    strbuf_fini(&text);
    strbuf_fini(&why);
}

static bool either_abbreviates(const char *a, const char *b)
{
    return strncasecmp(a, b, min_size(strlen(a), strlen(b))) == 0;
}

/* In Burrow, any name switches TLS on. A misspelled one would trust other authorities than were meant. */
static void tls_absence_report(struct conf_reader *r, const struct conf_section *s)
{
    const struct toml *all = section_named(r, "tls", "").table, *t = all ? all->u.in.first : NULL;
    while (t && !conf_resembles(s->name, t->key) && !either_abbreviates(s->name, t->key)) t = t->next;
    if (t) conf_refuse(r, s, NULL, "there is no such section; did you mean %s?", t->key);
    else if (all && all->u.in.first)
        conf_refuse(r, s, NULL,
                    "there is no such section; name one that exists, or add it, empty for the system's "
                    "certificate authorities");
    else
        conf_note(r, s, NULL,
                  "there is no such section; TLS is on, with the system's certificate authorities");
}

static struct lag_tls *read_tls(struct conf_reader *r, const char *name, bool server)
{
    struct conf_section s = section_named(r, "tls", name);
    struct lag_tls *t = arena_zalloc(&r->c->arena, 1, sizeof *t);
    READ(r, &s, tls_settings, t);
    t->name = name;
    t->configured = s.table != NULL;
    bool both = *t->certfile && *t->keyfile;
    t->certificate = both && (server || *t->cafile);
    if (server && !both) return conf_refuse(r, &s, NULL, "a listener needs both certfile and keyfile");
    if (*t->cafile) file_needed(r, &s, "cafile", t->cafile);
    if (t->certificate) {
        file_needed(r, &s, "certfile", t->certfile);
        file_needed(r, &s, "keyfile", t->keyfile);
    } else if (*t->certfile || *t->keyfile) {
        conf_note(r, &s, NULL, "a client certificate requires cafile, certfile and keyfile");
    }
    if (!s.table && !*t->cafile) tls_absence_report(r, &s);
    return t;
}

/* Letter case aside; the word is then written as it is here. */
static bool word_known(const char **word, const char *const *known)
{
    for (; *known; known++) {
        if (strcasecmp(*word, *known) != 0) continue;
        *word = *known;
        return true;
    }
    return false;
}
#define is_one_of(word, ...) word_known(word, (const char *const[]){__VA_ARGS__, NULL})

static struct lag_sasl *read_sasl(struct conf_reader *r, const char *name)
{
    struct conf_section s = section_named(r, "sasl", name);
    struct lag_sasl *a = arena_zalloc(&r->c->arena, 1, sizeof *a);
    READ(r, &s, sasl_settings, a);
    a->name = name;
    /* Burrow sends the password in plain text then. */
    if (!is_one_of(&a->mechanism, "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"))
        return conf_refuse(r, &s, "mechanism", "it must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512");
    if (!*a->username) return conf_refuse(r, &s, "username", "it is missing");
    return a;
}

static struct lag_iam *read_iam(struct conf_reader *r, const char *name, bool tls)
{
    struct conf_section s = section_named(r, "iam", name);
    struct lag_iam *a = arena_zalloc(&r->c->arena, 1, sizeof *a);
    READ(r, &s, iam_settings, a);
    a->name = name;
    if (!*a->region) return conf_refuse(r, &s, "region", "it is missing");
    if (!tls) return conf_refuse(r, &s, NULL, "it needs a client-profile with tls");
    return a;
}

/* Three numbers, or what releases before 1.0 were called. It has no effect: the client asks the broker. */
static bool kafka_version(const char *v)
{
    int parts = 0;
    bool old = strncmp(v, "0.", 2) == 0;
    for (const char *s = v;; s++) {
        size_t digits = strspn(s, "0123456789");
        if (!digits) return !*v;
        parts++;
        s += digits;
        if (!*s) break;
        if (*s != '.') return false;
    }
    return old ? parts >= 2 && parts <= 4 : parts == 3;
}

static void read_profile(struct conf_reader *r, const struct conf_section *user, const char *name,
                         struct lag_client_profile *p)
{
    struct conf_section s = section_named(r, "client-profile", name);
    if (*name && !s.table) {
        conf_refuse(r, user, "client-profile", "there is no section [client-profile.%s]", name);
        return;
    }
    if (!*name) s.table = NULL;
    READ(r, &s, profile_settings, p);
    p->name = name;
    if (!kafka_version(p->kafka_version))
        conf_refuse(r, &s, "kafka-version", "\"%s\" is not a Kafka version, such as 2.8.0", p->kafka_version);
    if (*p->command_config && (*p->tls_name || *p->sasl_name || *p->iam_name)) {
        conf_refuse(r, &s, "command-config", "it replaces tls, sasl and iam; remove those settings");
        return;
    }
    if (*p->command_config) file_needed(r, &s, "command-config", p->command_config);
    if (*p->tls_name) p->tls = read_tls(r, p->tls_name, false);
    if (*p->sasl_name) p->sasl = read_sasl(r, p->sasl_name);
    if (*p->iam_name) p->iam = read_iam(r, p->iam_name, p->tls != NULL);
}

static void check_servers(struct conf_reader *r, const struct conf_section *s,
                          const struct lag_texts *servers)
{
    if (!servers->n) conf_refuse(r, s, "servers", "write servers = [\"host:9092\"]");
    for (int i = 0; i < servers->n; i++)
        if (!conf_host_port(servers->v[i], false))
            conf_refuse(r, s, "servers", "\"%s\" is not host:port", servers->v[i]);
}

/* ---- what is watched ---- */

static const struct form_field cluster_settings[] = {
    {"class-name", FORM_TEXT, FORM_AT(lag_conf_cluster, class_name)},
    {"servers", FORM_TEXTS, FORM_AT(lag_conf_cluster, servers)},
    {"client-profile", FORM_TEXT, FORM_AT(lag_conf_cluster, profile_name)},
    {"topic-refresh", FORM_INT64, FORM_AT(lag_conf_cluster, topic_refresh_s), .otherwise = "60", .least = 1,
     .most = INT32_MAX},
    {"offset-refresh", FORM_INT64, FORM_AT(lag_conf_cluster, offset_refresh_s), .otherwise = "10", .least = 1,
     .most = INT32_MAX},
    {"groups-reaper-refresh", FORM_INT64, FORM_AT(lag_conf_cluster, groups_reaper_refresh_s),
     .most = INT32_MAX},
};
static const struct form_field consumer_settings[] = {
    {"class-name", FORM_TEXT, FORM_AT(lag_conf_consumer, class_name)},
    {"cluster", FORM_TEXT, FORM_AT(lag_conf_consumer, cluster_name)},
    {"servers", FORM_TEXTS, FORM_AT(lag_conf_consumer, servers)},
    {"client-profile", FORM_TEXT, FORM_AT(lag_conf_consumer, profile_name)},
    {"offsets-topic", FORM_TEXT, FORM_AT(lag_conf_consumer, offsets_topic),
     .otherwise = "__consumer_offsets"},
    {"start-latest", FORM_FLAG, FORM_AT(lag_conf_consumer, start_latest)},
    {"backfill-earliest", FORM_FLAG, FORM_AT(lag_conf_consumer, backfill_earliest)},
    {"group-allowlist", FORM_TEXT, FORM_AT(lag_conf_consumer, allow)},
    {"group-denylist", FORM_TEXT, FORM_AT(lag_conf_consumer, deny)},
    {"zookeeper-path", FORM_TEXT, FORM_AT(lag_conf_consumer, zookeeper_path)},
    {"zookeeper-timeout", FORM_INT64, FORM_AT(lag_conf_consumer, zookeeper_timeout_s)},
};

static struct pattern *read_pattern(struct conf_reader *r, const struct conf_section *s, const char *setting,
                                    const char *text)
{
    struct strbuf why = {0};
    struct pattern *p = *text ? lag_pattern_new(text, &why) : NULL;
    if (why.n) conf_refuse(r, s, setting, "%s", why.s);
    strbuf_fini(&why);
    return p;
}

static void read_lists(struct conf_reader *r, const struct conf_section *s, const char *allow,
                       const char *deny, struct lag_lists *out)
{
    out->allow = read_pattern(r, s, "group-allowlist", allow);
    out->deny = read_pattern(r, s, "group-denylist", deny);
}

static void read_clusters(struct conf_reader *r)
{
    struct conf_section *s;
    r->c->clusters = conf_sections(r, "cluster", sizeof *r->c->clusters, &r->c->clusters_n, &s);
    if (!r->failed && !r->c->clusters_n)
        conf_note(r, &(struct conf_section){"cluster", "", NULL}, NULL,
                  "no cluster is configured, so nothing is monitored; add [cluster.NAME] with its servers");
    for (int i = 0; !r->failed && i < r->c->clusters_n; i++, s++) {
        struct lag_conf_cluster *c = &r->c->clusters[i];
        READ(r, s, cluster_settings, c);
        c->name = s->name;
        if (!is_one_of(&c->class_name, "kafka"))
            conf_refuse(r, s, "class-name", "write class-name = \"kafka\"");
        read_profile(r, s, c->profile_name, &c->profile);
        check_servers(r, s, &c->servers);
    }
}

static int cluster_named(const struct lag_config *c, const char *name)
{
    for (int i = 0; i < c->clusters_n; i++)
        if (strcasecmp(c->clusters[i].name, name) == 0) return i;
    return -1;
}

static void check_topic(struct conf_reader *r, const struct conf_section *s, const char *setting,
                        const char *name)
{
    struct strbuf wrong = {0};
    if (topic_name_check(slice_cstr(name), &wrong)) conf_refuse(r, s, setting, "%s", strbuf_cstr(&wrong));
    strbuf_fini(&wrong);
}

static void read_consumers(struct conf_reader *r)
{
    struct conf_section *s;
    r->c->consumers = conf_sections(r, "consumer", sizeof *r->c->consumers, &r->c->consumers_n, &s);
    for (int i = 0; !r->failed && i < r->c->consumers_n; i++, s++) {
        struct lag_conf_consumer *c = &r->c->consumers[i];
        READ(r, s, consumer_settings, c);
        c->name = s->name;
        c->cluster = cluster_named(r->c, c->cluster_name);
        bool zookeeper = is_one_of(&c->class_name, "kafka_zk");
        if (!zookeeper && !is_one_of(&c->class_name, "kafka"))
            conf_refuse(r, s, "class-name", "write class-name = \"kafka\"");
        if (c->cluster < 0) conf_refuse(r, s, "cluster", "there is no section [cluster.%s]", c->cluster_name);
        read_profile(r, s, c->profile_name, &c->profile);
        check_servers(r, s, &c->servers);
        check_topic(r, s, "offsets-topic", c->offsets_topic);
        read_lists(r, s, c->allow, c->deny, &c->lists);
        if (!zookeeper) continue;
        c->cluster = -1;
        if (*c->zookeeper_path && *c->zookeeper_path != '/')
            conf_refuse(r, s, "zookeeper-path", "a ZooKeeper path must start with /");
        conf_note(r, s, NULL, "offsets are no longer stored in ZooKeeper; this has no effect");
    }
}

/* ---- storage and evaluator: one each ---- */

static const struct form_field storage_settings[] = {
    {"class-name", FORM_TEXT, FORM_AT(lag_conf_storage, class_name)},
    {"intervals", FORM_INT64, FORM_AT(lag_conf_storage, intervals), .otherwise = "10", .least = 1,
     .most = 10000},
    {"min-distance", FORM_INT64, FORM_AT(lag_conf_storage, min_distance_s), .least = INT32_MIN,
     .most = INT32_MAX},
    {"expire-group", FORM_INT64, FORM_AT(lag_conf_storage, expire_group_s), .otherwise = "604800", .least = 1,
     .most = INT32_MAX},
    {"workers", FORM_INT64, FORM_AT(lag_conf_storage, workers), .otherwise = "20", .least = 1,
     .most = INT32_MAX},
    {"queue-depth", FORM_INT64, FORM_AT(lag_conf_storage, queue_depth), .otherwise = "1", .most = INT32_MAX},
    {"group-allowlist", FORM_TEXT, FORM_AT(lag_conf_storage, allow)},
    {"group-denylist", FORM_TEXT, FORM_AT(lag_conf_storage, deny)},
};
static const struct form_field evaluator_settings[] = {
    {"class-name", FORM_TEXT, FORM_AT(lag_conf_evaluator, class_name)},
    {"expire-cache", FORM_INT64, FORM_AT(lag_conf_evaluator, expire_cache_s), .otherwise = "10",
     .most = INT32_MAX},
    {"minimum-complete", FORM_REAL, FORM_AT(lag_conf_evaluator, minimum_complete)},
    {"allowed-lag", FORM_INT64, FORM_AT(lag_conf_evaluator, allowed_lag)},
    {"judge", FORM_TEXT, FORM_AT(lag_conf_evaluator, judge), .otherwise = "moldau"},
    {"patience", FORM_INT64, FORM_AT(lag_conf_evaluator, patience_s), .otherwise = "60", .least = 1,
     .most = INT32_MAX},
};

/* The only section of its kind, or [of.default] if there is none. */
static struct conf_section only_section(struct conf_reader *r, const char *of)
{
    int n;
    struct conf_section *s = NULL;
    conf_sections(r, of, 1, &n, &s);
    if (n > 1) conf_refuse(r, &s[1], NULL, "only one [%s.NAME] section is allowed", of);
    return n && s ? *s : (struct conf_section){of, "default", NULL};
}

static void class_expected(struct conf_reader *r, const struct conf_section *s, const char **name,
                           const char *expected)
{
    if (!s->table && !**name) *name = expected;
    if (!is_one_of(name, expected)) conf_refuse(r, s, "class-name", "write class-name = \"%s\"", expected);
}

static void read_storage(struct conf_reader *r)
{
    struct conf_section s = only_section(r, "storage");
    struct lag_conf_storage *c = &r->c->storage;
    READ(r, &s, storage_settings, c);
    c->name = s.name;
    c->expire_group_given = conf_given(r, &s, "expire-group");
    class_expected(r, &s, &c->class_name, "inmemory");
    read_lists(r, &s, c->allow, c->deny, &c->lists);
}

static void read_evaluator(struct conf_reader *r)
{
    struct conf_section s = only_section(r, "evaluator");
    struct lag_conf_evaluator *c = &r->c->evaluator;
    READ(r, &s, evaluator_settings, c);
    c->name = s.name;
    class_expected(r, &s, &c->class_name, "caching");
    if (!is_one_of(&c->judge, "moldau", "burrow"))
        conf_refuse(r, &s, "judge", "it must be \"moldau\" or \"burrow\"");
    if (c->minimum_complete > 1)
        conf_note(r, &s, "minimum-complete", "completeness never exceeds 1, so every group will be OK");
    if (c->allowed_lag < 0) c->allowed_lag = 0;
}

/* ---- names on /metrics ---- */

static const struct form_field metrics_settings[] = {
    {"names", FORM_TEXTS, FORM_AT(lag_config, metric_names)},
};

static void read_metrics(struct conf_reader *r)
{
    static const char *usual[] = {"burrow", "moldau"};
    struct conf_section s = section_named(r, "metrics", "");
    struct lag_texts *names = &r->c->metric_names;
    READ(r, &s, metrics_settings, r->c);
    if (!conf_given(r, &s, "names")) *names = (struct lag_texts){usual, NELEMS(usual)};
    for (int i = 0; i < names->n; i++)
        if (!is_one_of(&names->v[i], "burrow", "moldau", "msk", "kafka_exporter", "kminion"))
            conf_refuse(r, &s, "names", "\"%s\" is not one of burrow, moldau, msk, kafka_exporter, kminion",
                        names->v[i]);
}

/* ---- history ---- */

static const struct form_field history_settings[] = {
    {"file", FORM_TEXT, FORM_AT(lag_conf_history, file)},
    {"keep-minutes", FORM_INT64, FORM_AT(lag_conf_history, keep_minutes_s), .otherwise = "86400",
     .least = 3600, .most = INT32_MAX},
    {"keep-ten-minutes", FORM_INT64, FORM_AT(lag_conf_history, keep_ten_minutes_s), .otherwise = "1209600",
     .least = 3600, .most = INT32_MAX},
    {"keep-hours", FORM_INT64, FORM_AT(lag_conf_history, keep_hours_s), .otherwise = "31536000",
     .least = 3600, .most = INT32_MAX},
};

static void read_history(struct conf_reader *r)
{
    struct conf_section s = section_named(r, "history", "");
    struct lag_conf_history *h = &r->c->history;
    READ(r, &s, history_settings, h);
    h->keep_ten_minutes_s = max_i64(h->keep_ten_minutes_s, h->keep_minutes_s);
    h->keep_hours_s = max_i64(h->keep_hours_s, h->keep_ten_minutes_s);
}

/* ---- HTTP listeners ---- */

static const struct form_field http_settings[] = {
    {"address", FORM_TEXT, FORM_AT(lag_conf_http, address)},
    {"timeout", FORM_INT64, FORM_AT(lag_conf_http, timeout_s), .otherwise = "300", .most = INT32_MAX},
    {"tls", FORM_TEXT, FORM_AT(lag_conf_http, tls_name)},
    {"username", FORM_TEXT, FORM_AT(lag_conf_http, username)},
    {"password", FORM_TEXT, FORM_AT(lag_conf_http, password)},
    {"token", FORM_TEXT, FORM_AT(lag_conf_http, token)},
    {"credentials", FORM_TEXT, FORM_AT(lag_conf_http, credentials)},
    {"no-login", FORM_FLAG, FORM_AT(lag_conf_http, no_login)},
    {"allowed-hosts", FORM_TEXTS, FORM_AT(lag_conf_http, names)},
};

static void read_https(struct conf_reader *r)
{
    struct conf_section *s;
    r->c->https = conf_sections(r, "httpserver", sizeof *r->c->https, &r->c->https_n, &s);
    bool none = !r->failed && !r->c->https_n;
    if (none) { /* there is room for it */
        *s = (struct conf_section){"httpserver", "default", NULL};
        r->c->https_n = 1;
    }
    for (int i = 0; !r->failed && i < r->c->https_n; i++, s++) {
        struct lag_conf_http *h = &r->c->https[i];
        READ(r, s, http_settings, h);
        h->name = s->name;
        if (none && !*h->address) h->address = "127.0.0.1:8000";
        if (!conf_host_port(h->address, true))
            conf_refuse(r, s, "address", "\"%s\" is not host:port or :port", h->address);
        if (*h->tls_name) h->tls = read_tls(r, h->tls_name, true);
        if (!*h->username != !*h->password)
            conf_refuse(r, s, *h->username ? "password" : "username",
                        "username and password must be set together");
    }
}

/* ---- notifiers ---- */

static const struct form_field notifier_settings[] = {
    {"class-name", FORM_TEXT, FORM_AT(lag_conf_notifier, class_name)},
    {"interval", FORM_INT64, FORM_AT(lag_conf_notifier, interval_s), .otherwise = "60", .most = INT32_MAX},
    {"send-interval", FORM_INT64, FORM_AT(lag_conf_notifier, send_interval_s), .otherwise = "-1", .least = -1,
     .most = INT32_MAX},
    {"threshold", FORM_INT64, FORM_AT(lag_conf_notifier, threshold), .otherwise = "2"},
    {"send-close", FORM_FLAG, FORM_AT(lag_conf_notifier, send_close)},
    {"send-once", FORM_FLAG, FORM_AT(lag_conf_notifier, send_once)},
    {"group-allowlist", FORM_TEXT, FORM_AT(lag_conf_notifier, allow)},
    {"group-denylist", FORM_TEXT, FORM_AT(lag_conf_notifier, deny)},
    {"template-open", FORM_TEXT, FORM_AT(lag_conf_notifier, template_open_path)},
    {"template-close", FORM_TEXT, FORM_AT(lag_conf_notifier, template_close_path)},
    {"extras", FORM_PAIRS, FORM_AT(lag_conf_notifier, extras)},
    {"url-open", FORM_TEXT, FORM_AT(lag_conf_notifier, url_open)},
    {"url-close", FORM_TEXT, FORM_AT(lag_conf_notifier, url_close)},
    {"method-open", FORM_TEXT, FORM_AT(lag_conf_notifier, method_open)},
    {"method-close", FORM_TEXT, FORM_AT(lag_conf_notifier, method_close)},
    {"headers", FORM_PAIRS, FORM_AT(lag_conf_notifier, headers)},
    {"timeout", FORM_INT64, FORM_AT(lag_conf_notifier, timeout_s), .otherwise = "5", .most = INT32_MAX},
    {"keepalive", FORM_INT64, FORM_AT(lag_conf_notifier, keepalive_s), .otherwise = "300", .most = INT32_MAX},
    {"disable-http-keepalive", FORM_FLAG, FORM_AT(lag_conf_notifier, disable_http_keepalive)},
    {"server", FORM_TEXT, FORM_AT(lag_conf_notifier, server)},
    {"port", FORM_INT64, FORM_AT(lag_conf_notifier, port), .most = 65535},
    {"auth-type", FORM_TEXT, FORM_AT(lag_conf_notifier, auth_type)},
    {"from", FORM_TEXT, FORM_AT(lag_conf_notifier, from)},
    {"to", FORM_TEXT, FORM_AT(lag_conf_notifier, to)},
    {"username", FORM_TEXT, FORM_AT(lag_conf_notifier, username)},
    {"password", FORM_TEXT, FORM_AT(lag_conf_notifier, password)},
    {"extra-ca", FORM_TEXT, FORM_AT(lag_conf_notifier, extra_ca)},
    {"noverify", FORM_TEXT, FORM_AT(lag_conf_notifier, noverify_text)},
};

static struct lag_template *read_template(struct conf_reader *r, const struct conf_section *s,
                                          const char *setting, const char *path)
{
    struct strbuf text = {0}, why = {0};
    struct lag_template *t = NULL;
    if (!*path) conf_refuse(r, s, setting, "the path of a template is missing");
    else if (!r->from->read(r->from->arg, path, &text, &why))
        conf_refuse(r, s, setting, "%s cannot be read: %s", path, strbuf_cstr(&why));
    else if (!(t = lag_template_new(strbuf_slice(&text), &why)))
        conf_refuse(r, s, setting, "%s:%s", path, strbuf_cstr(&why));
    strbuf_fini(&text);
    strbuf_fini(&why);
    return t;
}

/* A template's own parts may be anything, even the whole of it. */
static bool is_web_address(const char *url)
{
    if (strncmp(url, "{{", 2) != 0 && (!url_is_web(url) || !url_split(slice_cstr(url)).host.n)) return false;
    for (const char *p = url; *p; p++) {
        const char *end = strncmp(p, "{{", 2) == 0 ? strstr(p, "}}") : NULL;
        if (end) p = end + 1;
        else if ((unsigned char)*p <= ' ') return false;
    }
    return true;
}

static struct lag_template *read_url(struct conf_reader *r, const struct conf_section *s, const char *setting,
                                     const char *url)
{
    struct strbuf why = {0};
    if (!*url) return conf_refuse(r, s, setting, "it is missing");
    if (!is_web_address(url))
        return conf_refuse(r, s, setting, "expected a URL such as http://localhost:9000/hook"); /* tokens */
    struct lag_template *t = lag_template_new(slice_cstr(url), &why);
    if (!t) conf_refuse(r, s, setting, "line %s", strbuf_cstr(&why));
    strbuf_fini(&why);
    return t;
}

static void read_notifier_http(struct conf_reader *r, const struct conf_section *s,
                               struct lag_conf_notifier *n)
{
    n->url_open_template = read_url(r, s, "url-open", n->url_open);
    if (!*n->method_open) n->method_open = "POST";
    if (!n->send_close) return;
    n->url_close_template = read_url(r, s, "url-close", n->url_close);
    if (!*n->method_close) n->method_close = "POST";
}

static void read_notifier_email(struct conf_reader *r, const struct conf_section *s,
                                struct lag_conf_notifier *n)
{
    if (!conf_host_port(arena_printf(&r->c->arena, "%s:%lld", n->server, (long long)n->port), false))
        conf_refuse(r, s, "server", "\"%s\" is not a host name", n->server);
    if (!*n->from) conf_refuse(r, s, "from", "it is missing");
    if (!*n->to) conf_refuse(r, s, "to", "it is missing");
    if (*n->auth_type && strcasecmp(n->auth_type, "plain") != 0 && strcasecmp(n->auth_type, "crammd5") != 0)
        conf_refuse(r, s, "auth-type", "it must be plain, crammd5, or not set");
}

static void read_notifiers(struct conf_reader *r)
{
    struct conf_section *s;
    r->c->notifiers = conf_sections(r, "notifier", sizeof *r->c->notifiers, &r->c->notifiers_n, &s);
    for (int i = 0; !r->failed && i < r->c->notifiers_n; i++, s++) {
        struct lag_conf_notifier *n = &r->c->notifiers[i];
        READ(r, s, notifier_settings, n);
        n->name = s->name;
        if (n->send_interval_s < 0) n->send_interval_s = n->interval_s;
        n->noverify = strcasecmp(n->noverify_text, "true") == 0 || strcmp(n->noverify_text, "1") == 0;
        read_lists(r, s, n->allow, n->deny, &n->lists);
        n->template_open = read_template(r, s, "template-open", n->template_open_path);
        if (n->send_close) n->template_close = read_template(r, s, "template-close", n->template_close_path);
        if (is_one_of(&n->class_name, "http")) read_notifier_http(r, s, n);
        else if (is_one_of(&n->class_name, "email")) read_notifier_email(r, s, n);
        else if (!is_one_of(&n->class_name, "null"))
            conf_refuse(r, s, "class-name", "it must be \"http\", \"email\" or \"null\"");
        if (*n->extra_ca && !n->noverify) file_needed(r, s, "extra-ca", n->extra_ca);
    }
}

/* ---- all of it ---- */

int lag_config_read(struct lag_config *c, const struct lag_config_from *from, struct strbuf *notes,
                    struct strbuf *why)
{
    *c = (struct lag_config){0};
    arena_init(&c->arena);
    struct conf_reader r = {.c = c, .from = from, .notes = notes, .why = why};
    r.file = form_parse(&(struct form){.arena = &c->arena, .path = from->path, .why = why}, from->text);
    if (!r.file) return -1;
    static void (*const parts[])(struct conf_reader *) = {read_general, read_clusters,  read_consumers,
                                                          read_storage, read_evaluator, read_metrics,
                                                          read_history, read_https,     read_notifiers};
    for (size_t i = 0; i < NELEMS(parts) && !r.failed; i++) parts[i](&r);
    return r.failed ? -1 : 0;
}

void lag_config_fini(struct lag_config *c)
{
    for (int i = 0; i < c->consumers_n && c->consumers; i++) lag_lists_fini(&c->consumers[i].lists);
    for (int i = 0; i < c->notifiers_n && c->notifiers; i++) {
        struct lag_conf_notifier *n = &c->notifiers[i];
        lag_lists_fini(&n->lists);
        lag_template_free(n->template_open);
        lag_template_free(n->template_close);
        lag_template_free(n->url_open_template);
        lag_template_free(n->url_close_template);
    }
    lag_lists_fini(&c->storage.lists);
    arena_fini(&c->arena);
    *c = (struct lag_config){0};
}
