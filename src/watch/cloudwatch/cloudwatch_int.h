/* Private to src/watch/cloudwatch. */
#ifndef MOLDAU_CLOUDWATCH_INT_H
#define MOLDAU_CLOUDWATCH_INT_H

#include "base/logline.h"
#include "cloudwatch/cloudwatch.h"
#include "cloudwatch/wire.h"
#include "scale/post.h"
#include "scale/rule.h"

#define ACCOUNT "123456789012" /* whose alarms these are; moldau up --msk has the same */

/* One request until its answer. Each operation ends with cloudwatch_done or one of the refusals, which free
 * it. */
struct call {
    struct cloudwatch *cloudwatch;
    struct web_request *web;
    struct wire_call wire;
    char region[32];
    bool has_result; /* the answer has one, be it empty */
};
void cloudwatch_done(struct call *k, json_t *body_take); /* NULL: the operation has no answer */
void cloudwatch_refuse(struct call *k, int status, const char *code, const char *fmt, ...) PRINTF_LIKE(4, 5);
#define INVALID 400, "ValidationError"

/* A metric of a group in a topic. The texts are those of the object that it was read from. */
struct metric {
    int cluster; /* -1: there is none of this name */
    const char *cluster_name, *group, *topic;
    enum rule_metric which;
};
/* Namespace, MetricName and Dimensions of an object. False: it is none of ours, and why says so. */
bool metric_read(const struct cloudwatch *c, const json_t *o, struct metric *out, struct strbuf *why);
const char *metric_unit(enum rule_metric which);
/* [{"Name", "Value"}, ...] */
json_t *metric_dimensions(const char *cluster, struct slice group, struct slice topic);

struct notice { /* the newest word of an alarm to a URL, until it has got there; then ready for the next */
    char *alarm, *url;
    struct post *post;
};
struct cloud_alarm {
    struct cloudwatch *cloudwatch;
    json_t *told; /* as DescribeAlarms has it */
    struct rule_conf conf;
    struct metric metric;
    struct rule *rule; /* NULL: not yet, or there is no such cluster */
};
struct cloudwatch {
    struct monitor *monitor;
    struct shard *shard;
    struct history *history;
    int64_t minute_ms;           /* of the newest values; 0: nothing is known yet */
    struct cloud_alarm **alarms; /* sorted by name */
    int alarms_n, alarms_cap;
    struct notice *notices;
    int notices_n, notices_cap;
    bool posts;                /* post_setup was there */
    struct log_pace keys_told; /* that the file of keys cannot be read */
    /* ---- the file ---- */
    char *file; /* NULL: none */
    struct os_job write;
    bool writing, again; /* again: something has changed since */
    struct strbuf text;
    int write_rc;
    struct strbuf write_why;
    struct call **waiting; /* for the next write; the first `served` of them for the one under way */
    int waiting_n, waiting_cap, served;
};

/* alarms.c */
int alarms_load(struct cloudwatch *c, struct strbuf *why) MUST_USE;
void alarms_begin(struct cloudwatch *c);
void alarms_free(struct cloudwatch *c);
void put_metric_alarm(struct call *k);
void describe_alarms(struct call *k);
void describe_alarms_for_metric(struct call *k);
void describe_alarm_history(struct call *k);
void delete_alarms(struct call *k);
void set_alarm_state(struct call *k);
void enable_alarm_actions(struct call *k);
void disable_alarm_actions(struct call *k);
/* tags.c */
/* To an alarm's members; false, and why: they are none. */
bool tags_add(json_t *told, const json_t *more, struct strbuf *why);
void tag_resource(struct call *k);
void untag_resource(struct call *k);
void list_tags_for_resource(struct call *k);

/* keep.c: writes all alarms; k (NULL: nobody) is answered when they are on the disk. */
void alarms_save(struct cloudwatch *c, struct call *k);

/* metrics.c */
void list_metrics(struct call *k);
void get_metric_statistics(struct call *k);
void get_metric_data(struct call *k);

#endif
