/* Interprets the errors and log lines of a librdkafka consumer. */
#ifndef MOLDAU_RK_TROUBLE_H
#define MOLDAU_RK_TROUBLE_H

#include <librdkafka/rdkafka.h>
#include <stdbool.h>

/* librdkafka's log has the levels of syslog. */
enum { RK_LOG_CRITICAL = 2, RK_LOG_WARNING = 4, RK_LOG_DEBUG = 7 };

/* Returns true for errors on which Java's consumer throws, and which waiting does not mend. librdkafka
 * returns them from the poll, and then idles or retries for ever. */
bool rk_ends_consumer(rd_kafka_resp_err_t err);
/* Returns true if this polled error stands for a batch that could not be read. librdkafka goes on behind it,
 * so a consumer that only logs the error skips records. */
bool rk_is_corrupt(const rd_kafka_message_t *m);

#define RK_OTHER_CLUSTER                                                                                     \
    "another cluster has taken over the address, and this consumer's offsets do not apply there"
/* Returns true if the client has reached another cluster than before. *first_id begins as NULL, and the
 * caller frees it. */
bool rk_cluster_has_changed(rd_kafka_t *rk, char **first_id);

/* Makes a consumer's polls note the responses that a broker has throttled. */
void rk_throttles_watch(rd_kafka_conf_t *conf);
/* Returns when the last such throttle ends, by os_now_mono_ms, among the consumers that this thread polls. */
int64_t rk_throttle_end_ms(void);

/* Returns true if librdkafka takes this value of auto.offset.reset for the end of the log. */
bool rk_reset_is_latest(const char *name);

struct rk_reset {
    char topic[256];
    int32_t partition;
    int64_t offset; /* that was out of range */
};
/* Returns true if a log line says that librdkafka has applied auto.offset.reset to a position. */
bool rk_reset_read(const char *facility, const char *text, struct rk_reset *out);
/* Whether a line of the log says that a session has timed out although the coordinator answered, and did not
 * know the member. If the topics change while a cooperative member gives up partitions, librdkafka takes that
 * rebalance to last for ever, and never rejoins. */
bool rk_removal_was_ignored(const char *facility, const char *text);

/* Whether a polled error says that librdkafka has given up looking up the commits of new partitions, as it
 * does when the coordinator has moved. It never fetches them until they are assigned again. */
bool rk_lookup_is_abandoned(const rd_kafka_message_t *m);

#endif
