/* The client of the performance and verification tools: librdkafka with the Java client's guarantees.
 * Failures that make a run pointless end the process with exit code 1. */
#ifndef MOLDAU_PERF_H
#define MOLDAU_PERF_H

#include "cli/commands.h"
#include "connections/rk_tool.h"
#include "listen/stranded.h"
#include "options/usage.h"

#define PERF_POLL_MS 100 /* the longest wait between two checks for a signal */
#define PERF_MB (1024.0 * 1024.0)
#define PERF_BOOTSTRAP_OPTIONS                                                                               \
    USAGE_VALUE("bootstrap-server", "comma-separated broker addresses, as host:port"),                       \
        USAGE_VALUE("broker-list", "the older name of --bootstrap-server", .yields_to = "bootstrap-server"), \
        USAGE_VALUE("command-config", "client properties file")

/* The callbacks' opaque pointer is the client. */
struct perf_client {
    /* Set before perf_open. */
    struct properties props;
    void (*delivered_cb)(rd_kafka_t *rk, const rd_kafka_message_t *m, void *client);
    void (*rebalanced_cb)(struct perf_client *c, bool assigned,
                          const rd_kafka_topic_partition_list_t *partitions);
    rd_kafka_interceptor_f_on_consume_t *consumed_cb;
    bool keeps_metrics;
    int64_t close_timeout_ms; /* how long a consumer may take to leave its group; 0: RK_CLOSE_MS */

    rd_kafka_t *rk;
    bool failed; /* the error is printed, and the run must end */
    int64_t queue_bytes;
    struct stranded stranded;
    struct json_t *stats; /* librdkafka's latest statistics */
};

const char *perf_bootstrap(const struct cli_option *o);
/* Adds properties from the file that an option names, from each value of an option, or from one name=value
 * text. */
void perf_load_file(struct perf_client *c, const struct cli_option *o, const char *name);
void perf_load_values(struct perf_client *c, const struct cli_option *o, const char *name);
void perf_load_text(struct perf_client *c, const char *text);
void perf_default(struct perf_client *c, const char *name, const char *value);

void perf_open(struct perf_client *c, rd_kafka_type_t type);
/* Returns the exit code. */
int perf_close(struct perf_client *c);
static inline bool perf_running(const struct perf_client *c)
{
    return !c->failed && !rk_signal;
}
/* Prints the first failure only. */
void perf_fail(struct perf_client *c, const char *why);
/* Fails with the error, if there is one, and frees it. */
void perf_check(struct perf_client *c, rd_kafka_error_t *error);

/* Waits up to max.block.ms for a topic's metadata. The caller destroys the result. */
rd_kafka_topic_t *perf_topic(struct perf_client *c, const char *name, int *partitions_n);
/* Waits until record number `sent` is due. A negative rate means no limit. */
void perf_throttle(struct perf_client *c, int64_t start_ms, int64_t sent, double per_second);
/* Whether to repeat a send of so many bytes; if so, it has waited for room in the queue. */
bool perf_send_again(struct perf_client *c, rd_kafka_resp_err_t err, size_t bytes);

/* Takes the arguments of subscription_set_one. */
void perf_subscribe(struct perf_client *c, const char *name, const char *pattern);
/* Call it after each poll. If a partition is stranded, it either fails, or leaves the group and returns
 * true. Then c has a new client, which must subscribe. */
bool perf_replace_stranded(struct perf_client *c);
/* Handles a message that is an error. */
void perf_consumer_error(struct perf_client *c, const rd_kafka_message_t *m);
/* The next record, or NULL. Handles errors and rebalances. */
rd_kafka_message_t *perf_poll(struct perf_client *c, int wait_ms);

static inline double perf_rate(double amount, int64_t ms)
{
    return amount * 1000 / (double)max_i64(ms, 1);
}
void perf_print_metrics(struct perf_client *c, int64_t elapsed_ms);

#endif
