/* A tool's blocking connection to a cluster, which reports failures as Kafka's tools do. */
#ifndef MOLDAU_CONNECTIONS_ADMIN_H
#define MOLDAU_CONNECTIONS_ADMIN_H

#include "client/caller.h"
#include "client/security.h"
#include "options/cli.h"

/* A connection and the last failure, told as Kafka's tools tell it. */
struct admin {
    struct caller c;
    struct properties props; /* of --command-config */
    struct client_security *security;
    bool controllers; /* the bootstrap servers are controllers */
    int32_t timeout_ms;
    int32_t node;        /* that group_call asked last */
    bool out_of_reach;   /* a leader or coordinator stayed unreachable, so no call waits for another */
    char exception[128]; /* Java's class of the failure, for the line in the log */
    struct strbuf why;   /* its sentence */
    struct group_batch *batch; /* of groups/group_state.h; NULL: none has begun */
};
/* Connects with the client properties in a file, which may be NULL. A file that cannot be read, or asks for
 * security that cannot be had, ends the process with exit code 1. If the broker does not answer, returns
 * ERR_* with why. */
int admin_connect(struct admin *a, const char *bootstrap, const char *file) MUST_USE;
/* The same with the file of --command-config, or of its older name config_option, which may be NULL.
 * --bootstrap-controller replaces the address. */
int admin_open(struct admin *a, const struct cli_option *options, const char *bootstrap,
               const char *config_option) MUST_USE;
void admin_close(struct admin *a);
/* Likewise with options of args.h: bootstrap-server or bootstrap-controller, command-config. */
struct arg_command;
int admin_open_args(struct admin *a, const struct arg_command *globals) MUST_USE;
/* Returns the security settings in such a file, or NULL for PLAINTEXT. Unusable ones end the process. */
struct client_security *tool_security(const char *file);
/* client_security_new for properties. New connections use what their file holds then. */
int tool_security_new(const struct properties *p, struct client_security **out, struct strbuf *why) MUST_USE;
/* One request to any node. */
int admin_call(struct admin *a, int16_t key, int16_t version_max, const void *req, void *resp) MUST_USE;
/* One request to the active controller, again as long as another one has become it: to any broker, which
 * passes it on, or where the bootstrap servers are controllers to that one itself. code: the error in resp
 * that tells. */
int admin_decide(struct admin *a, int16_t key, const void *req, void *resp,
                 int16_t (*code)(const void *resp)) MUST_USE;
/* Judges the result of a request to a partition's leader, first tried at start_ms. If the leader has died or
 * moved, and time is left, it pauses and returns true: the caller then looks the leader up again. */
bool admin_wait_for_leader(struct admin *a, int rc, int64_t start_ms);
/* The nodes of the kind that was asked, and the cluster's id. */
struct kp_describe_cluster_response;
int admin_cluster(struct admin *a, bool fenced, struct kp_describe_cluster_response *out) MUST_USE;
/* The metadata quorum, as its leader tells it: one topic of one partition. */
struct kp_describe_quorum_response;
int admin_quorum(struct admin *a, struct kp_describe_quorum_response *out) MUST_USE;
/* Notes a failure of our own or of the broker; they return a negative ERR_*. */
int admin_fail(struct admin *a, const char *exception, const char *fmt, ...) PRINTF_LIKE(3, 4);
int admin_fail_code(struct admin *a, int16_t code, struct slice message);
/* The error code for a call that has failed with rc. As in Java's admin client, a refusal keeps its code, and
 * whatever could be retried ends as a timeout. */
int16_t admin_failure_code(int rc);
/* Sets the exception for such a call, which has left its reason in a->why. */
void admin_note_failure(struct admin *a, int rc);
/* The Java class of an error code. */
void exception_of(int16_t code, char out[128]);
/* "[time] ERROR exception: why\n (logger)" to stderr. */
void admin_log_error(const struct admin *a, const char *logger);

/* The failure as an exception that nobody caught, to stderr; returns exit code 1. */
int admin_uncaught(const struct admin *a);

const char *config_source_name(int8_t source);

#endif
