/* Burrow's own configuration file (TOML), read, checked and made plain. docs/BURROW.md lists the settings,
 * and where a file that Burrow takes is refused here, or the other way round.
 *
 * No file is touched: the caller reads, and gives the texts of the files that the settings name through a
 * callback, as certificates and templates are looked at before anything starts. Any setting can be given by
 * the environment: SECTION_NAME_SETTING behind general.env-var-prefix ("burrow"), as in
 * BURROW_CLUSTER_LOCAL_SERVERS="a:9092 b:9092". */
#ifndef MOLDAU_LAG_CONFIG_H
#define MOLDAU_LAG_CONFIG_H

#include "base/arena.h"
#include "base/strbuf.h"
#include "lag/lists.h"
#include "lag/template.h"

struct lag_texts {
    const char **v;
    int n;
};
struct lag_pairs { /* name, value, name, value, … */
    const char **v;
    int n; /* texts in there */
};

struct lag_tls {
    const char *name, *cafile, *certfile, *keyfile;
    bool noverify;
    bool certificate; /* certfile and keyfile are to be shown; Burrow does so beside a cafile only */
    bool configured;  /* there is such a section; without one TLS is on with nothing set */
};
struct lag_sasl {
    const char *name, *mechanism, *username, *password; /* PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 */
    bool handshake_first;
};
struct lag_iam {
    const char *name, *region, *role_arn, *profile;
};
struct lag_client_profile {
    const char *name, *client_id, *kafka_version;
    const char *tls_name, *sasl_name, *iam_name;
    const char *command_config;  /* a file of Java's client properties, instead of the three; "": none */
    const struct lag_tls *tls;   /* NULL: plain text */
    const struct lag_sasl *sasl; /* NULL: none */
    const struct lag_iam *iam;
    int64_t dial_timeout_s, read_timeout_s; /* 0: the client's own */
};

struct lag_conf_cluster {
    const char *name, *class_name, *profile_name;
    struct lag_texts servers; /* host:port */
    struct lag_client_profile profile;
    int64_t topic_refresh_s, offset_refresh_s;
    int64_t groups_reaper_refresh_s; /* not needed: every round removes deleted groups */
};
struct lag_conf_consumer { /* where a cluster's commits are read */
    const char *name, *class_name, *profile_name, *cluster_name;
    int cluster; /* in clusters; -1: commits in ZooKeeper, which has no effect */
    struct lag_texts servers;
    struct lag_client_profile profile;
    const char *offsets_topic;
    bool start_latest, backfill_earliest;
    const char *allow, *deny;
    struct lag_lists lists;
    const char *zookeeper_path;
    int64_t zookeeper_timeout_s;
};
struct lag_conf_storage {
    const char *name, *class_name;
    int64_t intervals, min_distance_s, expire_group_s, workers, queue_depth;
    bool expire_group_given;
    const char *allow, *deny;
    struct lag_lists lists;
};
struct lag_conf_evaluator {
    const char *name, *class_name;
    int64_t expire_cache_s;
    double minimum_complete;
    int64_t allowed_lag; /* not below 0 */
    const char *judge;   /* "moldau" or "burrow" */
    int64_t patience_s;
};
struct lag_conf_http {
    const char *name, *address, *tls_name;
    const struct lag_tls *tls; /* NULL: plain text */
    int64_t timeout_s;
    const char *username, *password, *token; /* who may ask; "": everybody */
    const char *credentials; /* a file of access keys, with which CloudWatch's calls are signed; "": any */
    bool no_login;           /* other machines may ask although it has neither username nor token */
    struct lag_texts names;  /* by which it is known; "*": by any */
};
struct lag_conf_notifier {
    const char *name, *class_name; /* http, email, null */
    int64_t interval_s, send_interval_s, threshold;
    bool send_close, send_once;
    const char *allow, *deny;
    struct lag_lists lists;
    const char *template_open_path, *template_close_path;
    struct lag_template *template_open, *template_close; /* close: NULL without send-close */
    struct lag_pairs extras;
    /* http */
    const char *url_open, *url_close, *method_open, *method_close;
    struct lag_template *url_open_template, *url_close_template;
    struct lag_pairs headers;
    int64_t timeout_s, keepalive_s;
    bool disable_http_keepalive;
    /* email */
    const char *server, *auth_type, *from, *to;
    int64_t port;
    /* both */
    const char *username, *password, *extra_ca, *noverify_text;
    bool noverify;
};

struct lag_conf_history {
    const char *file;                                         /* "": none is kept */
    int64_t keep_minutes_s, keep_ten_minutes_s, keep_hours_s; /* how long values of each step are kept */
};

struct lag_config {
    struct arena arena;
    const char *env_prefix;
    const char *pidfile, *stdout_logfile, *allow_origin;
    bool pidfile_wanted; /* it is named, and not only Burrow's default */
    const char *log_filename, *log_level;
    int64_t log_mb_max, log_backups_max, log_days_max;
    bool log_localtime, log_compression;
    struct lag_texts zookeeper_servers; /* told by the HTTP API, and of no other effect */
    int64_t zookeeper_timeout_s;
    const char *zookeeper_root, *zookeeper_tls;

    struct lag_texts
        metric_names; /* sets of names on /metrics: burrow, moldau, msk, kafka_exporter, kminion */

    struct lag_conf_cluster *clusters;
    struct lag_conf_consumer *consumers;
    struct lag_conf_http *https;
    struct lag_conf_notifier *notifiers;
    int clusters_n, consumers_n, https_n, notifiers_n;
    struct lag_conf_storage storage;
    struct lag_conf_evaluator evaluator;
    struct lag_conf_history history;
};

struct lag_config_from {
    const char *path; /* for sentences */
    struct slice text;
    const char *const *environment; /* NAME=value, then NULL; NULL: none */
    /* The text of a file that a setting names, as it stands there. False: it cannot be read, why says it. */
    bool (*read)(void *arg, const char *path, struct strbuf *out, struct strbuf *why);
    void *arg;
    bool firm; /* what the text says holds against the environment: it was typed just now */
};
/* 0, with what has no effect in notes, a line each; or -1 with "PATH:LINE: sentence" in why. Either way
 * lag_config_fini frees it. */
int lag_config_read(struct lag_config *c, const struct lag_config_from *from, struct strbuf *notes,
                    struct strbuf *why) MUST_USE;
void lag_config_fini(struct lag_config *c);

#endif
