/* The console's state, and the path of a request:
 *
 *   HTTP thread --> loop: session, cluster, call->begin --> ask_reply
 *                     '--> worker: call->work --> loop: call->end --> ask_reply
 *
 * Invariants:
 * 1. The loop never waits. It owns the sessions, the lag store and the lists of topics and groups.
 * 2. A worker touches only its ask, the link and the file that were lent to it, and what never changes.
 * 3. A change is in the audit log before it is attempted. */
#ifndef MOLDAU_CONSOLE_INT_H
#define MOLDAU_CONSOLE_INT_H

#include "client/caller.h"
#include "client/security.h"
#include "console/console.h"
#include "console/person.h"
#include "monitor/watch.h"
#include "http/http.h"
#include "rk/properties.h"
#include "web/web.h"

#include <jansson.h>
#include <stdatomic.h>

#define CLUSTER_WORKERS 6    /* a cluster that hangs cannot take those of another */
#define CLUSTER_BACKGROUND 2 /* threads: its traffic and its sizes */
#define OPENED_MAX 16
#define LOGIN_WORKERS 2
#define THROTTLES 1024

/* A worker's connections to a cluster and its registry. */
struct link {
    struct link *next;
    struct caller caller; /* opened on first use */
    struct remote *registry;
    int64_t used_ms;
};
struct crew {
    int free; /* workers */
    struct list queue;
};
struct listed_group {
    const char *name, *type, *state;
};
struct group_list {
    struct arena arena;
    struct listed_group *v; /* by name */
    size_t n, cap;
};
struct cluster {
    struct console *console;
    const struct setup_cluster *setup;
    const char *msk_name; /* NULL unless it was opened from the Clusters page */
    bool is_deleted;      /* it was, and no longer exists */
    struct properties properties;
    const char *registry; /* its URL, from the setup or the properties; may be NULL */
    struct client_security *security;
    struct client_conf client;
    struct watch *watch;
    struct crew crew;
    struct link *links; /* idle ones */
    struct traffic *traffic;
    struct sizes *sizes;
    struct group_survey *survey;
    struct moving *moving;
    struct brokers *brokers;
    json_t *id;
    struct group_list groups, arriving;
    int64_t heard_ms;     /* wall clock; 0: never */
    int64_t wanted_ms;    /* since when metadata has been awaited; 0: it is not */
    int64_t refreshed_ms; /* when the last refresh began */
    bool refreshing;
    bool changed;        /* the lists are known to be out of date */
    struct list waiting; /* asks that wait for the refresh after a change */
    struct timer patience;
};
struct console {
    const struct setup *setup;
    struct shard shard;
    char program[4096];
    char cookie[40]; /* its name: browsers do not keep ports apart */
    struct cluster *clusters; /* those of the setup, and then those of MSK that were opened */
    size_t clusters_n;
    struct arena opened; /* the setups of the latter */
    struct lag_store store;
    struct history *history;
    struct timer upkeep;
    int64_t minute;
    struct crew crew;
    struct list sessions;
    struct list staged; /* the files of staging.h */
    struct throttle {
        int failures;
        int64_t until_ms;
    } throttles[THROTTLES];
    int background; /* jobs and commands that belong to no request; the console waits for them */
    atomic_bool stopping;
};

struct ask;
enum {
    CALL_PUBLIC = 1,  /* needs no session */
    CALL_CLUSTER = 2, /* names a cluster */
    CALL_LISTS = 4,   /* reads the cluster's lists */
    CALL_LINK = 8,    /* its work needs a link */
    CALL_GET = 16,    /* the browser navigates to it */
    CALL_LATER = 32,  /* begin replies by itself */
};
struct call {
    const char *path;
    unsigned flags;
    void (*begin)(struct ask *a), (*work)(struct ask *a), (*end)(struct ask *a); /* may be NULL */
};
struct ask {
    struct os_job job;
    struct list queued;
    struct console *console;
    const struct call *call;
    struct web_request *request;
    json_t *body;
    struct person person;
    struct cluster *cluster;
    struct link *link;
    struct staged_file *staged;
    struct arena arena;
    bool changes;   /* the cluster may have been changed */
    bool is_locked_out; /* the sign-in is refused, which a worker has to audit */
    int moving_pid; /* of the command that was moving replicas when the ask arrived; 0: none */
    /* ---- the response ---- */
    json_t *result;
    struct strbuf data; /* JSON that becomes result's member "data" without being parsed */
    int status;         /* 0 until something fails; the first failure stays */
    struct strbuf why;
};

/* ---- ask.c ---- */
void ask_fail(struct ask *a, int status, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* For an ERR_* whose sentence is in a->why. Returns whether rc is 0. */
bool ask_ok(struct ask *a, int rc);
/* A member of the request; `otherwise` if it is missing or empty. A wrong type fails the ask. */
const char *ask_text(struct ask *a, const char *name, const char *otherwise);
/* Fails the ask, and returns "", if it is missing or empty. */
const char *ask_required(struct ask *a, const char *name);
/* Returns the name. If the request is flagged "new", fails it for a name that a list would not show as it is.
 */
const char *ask_new_name(struct ask *a, const char *name);
int64_t ask_number(struct ask *a, const char *name, int64_t otherwise, int64_t min, int64_t max);
bool ask_flag(const struct ask *a, const char *name);
/* Fails the ask unless the name is a valid topic's for which the person has the role. */
const char *ask_topic(struct ask *a, const char *topic, enum role role);
enum role ask_role(const struct ask *a, const char *name);
/* False if the ask has failed, now or before. */
bool ask_needs(struct ask *a, enum role role, const char *name);
struct ask_action {
    const char *name; /* NULL ends a table */
    enum role role;
    void (*run)(struct ask *a);
};
/* Runs the request's "action" if the person has its role for the name. */
void ask_dispatch(struct ask *a, const struct ask_action *actions, const char *name);
/* Adds members, given as for json_pack, to the response. */
void ask_put(struct ask *a, const char *format, ...);
/* Nobody waits for the response any more. */
bool ask_abandoned(const struct ask *a);
/* Frees the ask. */
void ask_reply(struct ask *a);
/* A string whatever the bytes are, and a number that is null if negative. */
json_t *json_of_text(struct slice s);
json_t *json_of_count(int64_t n);

/* ---- routes.c ---- */
struct web_route *console_routes(struct console *c, struct arena *a, size_t *n);
/* Runs the ask's call. */
void ask_proceed(struct ask *a);

/* ---- cluster.c ---- */
int cluster_init(struct cluster *c, struct strbuf *why) MUST_USE;
void cluster_fini(struct cluster *c);
/* Names match in either case. NULL: there is none. */
struct cluster *cluster_find(const struct console *c, const char *name);
void cluster_upkeep(struct cluster *c);
/* Starts a refresh if the lists are old, and lets the ask proceed. After a change it waits for that refresh.
 */
void cluster_consult(struct cluster *c, struct ask *a);
void cluster_changed(struct cluster *c);
/* NULL while the cluster answers. */
const char *cluster_trouble(const struct cluster *c);
const struct listed_group *cluster_group(const struct cluster *c, const char *name);
/* The group is known, but the login may not describe it, so the brokers do not list it. */
bool cluster_hides_group(struct cluster *c, const char *name);
/* On a worker. They return NULL, and fail the ask, if they cannot connect; a registry may also be unset. */
struct caller *link_caller(struct ask *a);
struct remote *link_registry(struct ask *a);

/* ---- audit.c: on a worker ---- */
int audit_check(const struct setup *s, struct strbuf *why) MUST_USE;
/* Fails the ask if the entry cannot be stored. */
bool audit_begin(struct ask *a, const char *action, const char *detail);
/* Records the outcome. An empty detail stands for the reason of the failure. */
void audit_end(struct ask *a, const char *action, const char *detail);
/* For the request's "action": adds its command to the response, and returns whether to carry it out, which
 * is not so for a preview or after a failure. audit_changed must follow then. */
bool audit_change(struct ask *a, const char *command) MUST_USE;
void audit_changed(struct ask *a, const char *name);
void audit_read(struct ask *a);

/* ---- logins.c and oidc.c ---- */
bool session_find(struct ask *a);
void session_begin(struct ask *a);
void session_describe(struct ask *a);
void session_end(struct ask *a);
void sessions_free(struct console *c);
struct slice cookie_get(struct ask *a, const char *ending);
void cookie_set(struct ask *a, const char *ending, const char *value, int64_t seconds);
void signin_admit(struct ask *a);
void signin_check(struct ask *a);
void signin_end(struct ask *a);
void oidc_start(struct ask *a);
void oidc_finish(struct ask *a);

/* ---- lists.c and lags.c: on the loop ---- */
/* Adds the age of the lists to the response. */
void lists_freshness(struct ask *a);
void lists_summary(struct ask *a);
void lists_topics(struct ask *a);
void lists_groups(struct ask *a);
struct lag_total {
    struct lag_observation observed;
    int64_t behind_ms; /* -1: unknown */
    bool reads;        /* it has an offset or a member there */
    const struct lag_group *group;
    int uncommitted; /* partitions that have records but no offset, which the total leaves out */
};
/* In all topics, or in one. */
struct lag_total lags_total(struct cluster *c, const char *group, const char *topic);
/* Adds the lag to an object, with its state and the reason for that. */
void lags_describe(const struct lag_total *sum, json_t *to);
void lags_group(struct ask *a);
void lags_history(struct ask *a);
void lags_record(struct console *c);

void settings_describe(struct ask *a); /* editing.c */

/* ---- traffic.c, sizes.c and moving.c: on the loop. They are freed when nothing is in the background ---- */
struct traffic *traffic_new(struct cluster *c);
void traffic_free(struct traffic *t);
void traffic_upkeep(struct traffic *t);
void traffic_read(struct ask *a);
struct sizes *sizes_new(struct cluster *c);
void sizes_free(struct sizes *s);
/* Asks for new sizes if they are old. Returns whether some are on their way. */
bool sizes_refresh(struct sizes *s);
/* -1: unknown. */
int64_t sizes_of(const struct sizes *s, const char *topic);
/* The same for its bytes in tiered storage, and -1 if it is not tiered. */
int64_t sizes_remote_of(const struct sizes *s, const char *topic);
struct moving *moving_new(struct cluster *c);
void moving_free(struct moving *m);
void moving_upkeep(struct moving *m);
void moving_read(struct ask *a);
void moving_admit(struct ask *a);
void moving_audit(struct ask *a); /* on a worker */
void moving_start(struct ask *a);

/* ---- on a worker: actions.c, reading.c, writing.c, subjects.c, scaling.c, msk.c, connectors.c ---- */
void scaling_run(struct ask *a);
void msk_clusters_run(struct ask *a);
void msk_login_read(struct ask *a);
void msk_open(struct ask *a);            /* on the loop */
void msk_clusters_forget(struct ask *a); /* likewise */
void members_count(struct ask *a);
void connectors_run(struct ask *a);
void subjects_change(struct ask *a);
void actions_run(struct ask *a);
void reading_page(struct ask *a);
void reading_count(struct ask *a);
void reading_download(struct ask *a);
void writing_upload(struct ask *a);
void writing_send_back(struct ask *a);
void subjects_read(struct ask *a);
void subjects_add_topics(struct ask *a);
/* Whether the person may see a subject that has this schema. */
bool subjects_show_id(struct ask *a, int32_t id);

/* Whether the topic holds the state of the brokers or the registry, which the console leaves alone. */
bool writing_is_barred(const char *topic);

#endif
