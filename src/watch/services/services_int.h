/* Private to src/watch/services. */
#ifndef MOLDAU_SERVICES_INT_H
#define MOLDAU_SERVICES_INT_H

#include "base/logline.h"
#include "cloudwatch/partner.h"
#include "services/services.h"

#define CLUSTER "default" /* the only ECS cluster */
#define ID_BYTES 33       /* 32 hexadecimal digits */
#define TASKS_FILE "tasks.events"
#define TASKS_FILE_BYTES_MAX (4 << 20) /* a service has two such files */

struct task {
    struct service *service;
    char id[ID_BYTES];
    int32_t number;
    int pid, code;
    uint16_t port;                               /* 0: none */
    bool exited;                                 /* by itself */
    int64_t started_ms, stopping_ms, stopped_ms; /* 0: not yet */
    const char *stop_code;
    char stop_reason[256];
    /* ---- output ---- */
    struct os_sock pipe;
    struct strbuf line;  /* read, but without an end yet */
    struct timer resume; /* armed while reading is paused */
    int64_t second_ms;   /* mono: when the second of second_bytes began */
    size_t second_bytes;
    bool flood_told;
};
struct service {
    struct services *all;
    const char *name;
    struct scale_one *conf;
    /* Its part of the stored document: desiredCount, createdAt, events, policies by name, activities and, if
     * it is registered, target, cooldown and scheduled. */
    json_t *state;
    struct target_owner owner;
    struct target *target;
    struct scaler *scaler; /* NULL unless the file gives it a policy */
    struct task **tasks;   /* the oldest first */
    int tasks_n, tasks_cap;
    /* ---- the file of its tasks' output ---- */
    int log_fd; /* -1: closed */
    int64_t log_bytes, log_key;
    bool log_failed;
};
struct services {
    struct shard *shard;
    struct monitor *monitor;
    struct cloudwatch *cloudwatch;
    struct history *history;
    struct cloudwatch_partner partner;
    struct service *v;
    int n;
    json_t *root;
    struct cloud_file file;
    char *logs;
    int queries; /* of logs, on the pool */
    struct timer schedule;
    bool begun, stopping;
};

/* An operation. members lists what a request may contain, as request_check reads it. */
struct operation {
    const char *name;
    void (*run)(struct services *s, struct call *k);
    bool changes;
    const char *members;
};
/* Each ends with a NULL name. */
extern const struct operation ecs_operations[], autoscaling_operations[], logs_operations[];

/* ---- request.c ---- */
/* members is a list such as "name:s! limit:i". The types are string, integer, number, boolean, object, array
 * and list of strings; ! marks a required member. Returns false, with a sentence, for anything else in o. */
bool request_check(const json_t *o, const char *members, struct strbuf *why);
void request_answer(void *arg, struct call *k);
/* Refuses with the API's error for an invalid parameter. */
void request_invalid(struct call *k, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Responds with one page of a list, under this name. */
void request_page(struct call *k, const char *name, json_t *all_take, int page_max);
int64_t member_int(const json_t *o, const char *name, int64_t otherwise);
/* Returns true if the member is absent or has this text. */
bool member_allows(const json_t *o, const char *name, const char *text);
/* The same for a list of strings, which may also be empty. */
bool member_lists(const json_t *o, const char *name, const char *text);
/* A string that has U+FFFD for bytes that are not UTF-8. */
json_t *text_json(struct slice text);

/* ---- services.c ---- */
struct service *service_named(const struct services *s, const char *name);
int32_t service_desired(const struct service *v);
/* Changes the desired count and saves it. As an activity, the change is listed by DescribeScalingActivities.
 */
void service_scale(struct service *v, int32_t to, bool activity, const char *cause);
/* Ends the latest activity if the tasks match it. */
void service_settle(struct service *v);
/* Logs a sentence, and adds it to the service's events. */
void service_event(struct service *v, enum log_level level, const char *fmt, ...) PRINTF_LIKE(3, 4);
int64_t services_now_ms(const struct services *s);
void services_new_id(const struct services *s, char out[ID_BYTES]);
static inline json_t *seconds_json(int64_t ms)
{
    return json_real((double)ms / 1000);
}

/* ---- launch.c ---- */
struct launch {
    struct arena arena;
    char **argv, **env;
    size_t env_cap;
};
/* The texts of env, the inherited environment, must outlive l. */
void launch_init(struct launch *l, const struct service *v, char *const env[], uint16_t port);
void launch_fini(struct launch *l);

/* ---- tasks.c ---- */
void tasks_init(struct service *v);
void tasks_fini(struct service *v);
/* Without those that are stopping. */
int32_t tasks_running(const struct service *v);

/* ---- autoscaling.c ---- */
/* Checks the stored policies of a service. */
bool policies_check(const struct service *v, struct strbuf *why);
/* Creates the alarms of target-tracking policies that lack them, and logs the policies that are no longer
 * valid. */
void policies_restore(struct service *v);
/* Adds an event if the services file is narrower than the scalable target. */
void scalable_report_limits(struct service *v);
bool policy_exists(void *arg, const char *arn);
void policies_run(void *arg, const struct cloud_action *actions, int n);
/* Moves a count within the target's limits and the file's. */
int32_t scalable_clamp(const struct service *v, int64_t count);
/* Returns false, with a sentence, if a target cannot have these limits. */
bool scalable_check_limits(const struct service *v, int64_t least, int64_t most, struct strbuf *why);
/* These two refuse the request when they return false or NULL. */
bool scalable_namespace_found(struct call *k);
struct service *scalable_found(struct services *s, struct call *k, bool registered);
bool scalable_is_selected(const struct service *v, const json_t *in);

/* ---- scheduled.c ---- */
void scheduled_start(struct services *s);
/* Runs the actions that are due, each once, in the order of their latest times. */
void scheduled_run(struct service *v);
void scheduled_put(struct services *s, struct call *k);
void scheduled_delete(struct services *s, struct call *k);
void scheduled_describe(struct services *s, struct call *k);

#endif
