/* What the files of this room share. A function that returns int gives 0 or a negative ERR_*, with a sentence
 * in the admin's why. */
#ifndef MOLDAU_REBALANCE_INT_H
#define MOLDAU_REBALANCE_INT_H

#include "rebalance/rebalance.h"
#include "balance/balance.h"
#include "connections/admin_calls.h"

#define TEXT(s) (int)(s).n, (const char *)(s).p

/* ---- survey.c: the cluster at one moment. Its arrays are parallel to those of `cluster` ---- */
struct survey_broker {
    bool live;
    bool registered; /* true if that is unknown */
    bool knows_cordons;
    struct slice *paths; /* of its directories */
    int32_t hidden_n;    /* its replicas of topics that the user may not describe */
    int32_t *hidden;     /* the same for each directory */
};
#define MIN_ISR_UNKNOWN INT32_MAX /* so that no move may reduce the replicas that are in sync */
struct survey_partition {
    int32_t leader; /* a broker's index, or -1 */
    int32_t min_isr;
    /* If it is being moved, the cluster shows it pinned, and as it will be. */
    struct balance_replica *arriving; /* the copies under way */
    int32_t arriving_n;
    struct balance_replica *departing; /* the replicas that it will lose */
    int32_t departing_n;
};
struct survey {
    struct arena arena;
    struct balance_cluster cluster; /* brokers by id, partitions by topic and index */
    struct survey_broker *brokers;
    struct survey_partition *partitions;
    int32_t moving_n;        /* partitions that are being moved */
    int32_t hidden_moves_n;  /* moves of topics that the user may not describe */
    struct slice *throttled; /* topics that list throttled replicas, other than by "*" */
    int32_t throttled_n;
    bool own_throttle; /* one of the lists was written by these commands */
};
/* Replaces what s holds, which is zero at first. Frees the admin's earlier responses. */
int survey_take(struct admin *a, struct survey *s) MUST_USE;
void survey_fini(struct survey *s);
/* Each returns an index, or -1. */
int32_t survey_broker(const struct survey *s, int32_t id);
int32_t survey_partition(const struct survey *s, struct slice topic, int32_t index);
int32_t survey_dir(const struct survey *s, int32_t broker, struct slice path);
/* Describes all log directories of a live broker. */
struct kp_describe_log_dirs_response;
int survey_log_dirs(struct admin *a, int32_t id, struct kp_describe_log_dirs_response *out) MUST_USE;

/* ---- job.c: one run of a command ---- */
struct job {
    bool plans_again; /* after job_run, until nothing is left to move */
    struct admin *admin;
    const char *name; /* of the command, for messages */
    int64_t throttle; /* bytes a second; 0: none */
    int64_t patience_ms;
    bool json, execute;
    const char *how_to_execute; /* begins the hint after a plan */
    struct balance_goals goals;
    /* Optional. Marks in the survey what must change, before each plan. */
    int (*prepare)(struct job *j);
    struct survey survey;
    struct balance_plan plan; /* lives in the survey's arena */
    int32_t elections_n;      /* partitions that get their preferred leader back without any move */
    bool throttling;          /* this run has set the rates of all brokers */
    bool rates_written;       /* or perhaps of some */
    struct json_t *report;    /* with --output json */
};
#define JOB_OPTIONS                                                                                          \
    USAGE_VALUE("bootstrap-server", "comma-separated broker addresses, as host:port"),                       \
        USAGE_VALUE("command-config", "client properties file"),                                             \
        USAGE_FLAG("execute", "carry out the plan instead of only printing it"),                             \
        REBALANCE_THROTTLE_OPTION(),                                                                         \
        USAGE_VALUE("timeout", "seconds to wait for a broker or controller that has gone (default: 60)"),    \
        USAGE_VALUE("output", "text (the default) or json")

/* Reads "throttle" and "output", and exits with 2 if one is invalid. */
void job_init(struct job *j, struct admin *a, const char *name, const struct cli_option *options);
/* The same for all of JOB_OPTIONS, and connects. */
int job_open(struct job *j, struct admin *a, const char *name, const struct cli_option *options) MUST_USE;
/* Surveys the cluster and plans. Fails if goal 1 of the planner cannot be met. */
int job_plan(struct job *j) MUST_USE;
/* Waits for the moves that are under way, and then plans. Shows that plan, and with `execute` carries it out.
 * Call job_plan first. */
int job_run(struct job *j) MUST_USE;
/* Prints the report or the failure, and returns the exit code. */
int job_end(struct job *j, int rc);
int job_fail(struct job *j, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Puts what was being done before the admin's sentence, and returns rc. */
int admin_context(struct admin *a, int rc, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* A line on standard output; with --output json, on standard error. */
void job_say(const struct job *j, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Returns whether SIGINT or SIGTERM has come since job_run began to execute. */
bool job_interrupted(void);

/* ---- show.c ---- */
/* Prints the plan, or adds it to the report. */
void show_plan(struct job *j);
/* As "1.5 GB", with factors of 1000. */
const char *show_bytes(char text[static 24], int64_t bytes);

/* ---- execute.c ---- */
/* Waits for the survey's moves that are under way. */
int execute_wait(struct job *j) MUST_USE;
/* Carries out the plan. A failure or an interruption cancels the moves that it has started and that are not
 * done. *skipped counts the partitions that somebody else changed first. */
int execute_plan(struct job *j, int32_t *skipped) MUST_USE;
/* Cancels the survey's moves onto a broker, or all of them if broker is -1. */
int execute_cancel(struct job *j, int32_t broker, int32_t *cancelled) MUST_USE;

/* ---- requests.c ---- */
/* Starts reassignments, or cancels those whose replicas are NULL. v is in the order of the partitions. */
int request_moves(struct job *j, const struct balance_move *v, int32_t n) MUST_USE;
/* Moves a replica to another directory of its broker. It is no failure if the replica is not there yet. */
int request_dir(struct job *j, int32_t partition, const struct balance_replica *to) MUST_USE;
/* Lets the preferred replicas lead where they are in sync: of all partitions, or of those in the plan. */
int request_elections(struct job *j, bool all) MUST_USE;

/* ---- throttles.c ---- */
/* An entry for a broker that cannot exist marks the lists of throttled replicas that these commands write. */
#define THROTTLE_MARK "0:2147483647"
#define LEADER_THROTTLED_REPLICAS "leader.replication.throttled.replicas"
#define FOLLOWER_THROTTLED_REPLICAS "follower.replication.throttled.replicas"
/* Applies the job's throttle, if it has one, to exactly these moves of one topic. */
int throttles_set(struct job *j, const struct balance_move *v, int32_t n) MUST_USE;
/* Returns whether another run has removed this one's throttle, going by one live broker. */
bool throttles_lost(struct job *j, int32_t broker);
/* Removes the brokers' own rates, and the lists of the survey's and the job's topics. */
int throttles_remove(struct job *j) MUST_USE;

#endif
