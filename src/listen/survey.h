/* Asks a cluster for what librdkafka 2.0 cannot tell: topic IDs, leader epochs, and the ends of many
 * partitions of which some may be offline. It has connections of its own and a loop that runs only inside
 * these calls, on one thread at a time. */
#ifndef MOLDAU_LISTEN_SURVEY_H
#define MOLDAU_LISTEN_SURVEY_H

#include "client/client.h"
#include "state/mark.h"
#include "state/stamp.h"
#include "rk/properties.h"

#include <librdkafka/rdkafka.h>

#define SURVEY_CALL_MS 5000

struct kp_describe_groups_response;
struct survey;
struct survey_partition {
    const char *topic; /* the partitions of a topic are adjacent, and share this pointer */
    int32_t index, leader, replicas_n, in_sync_n;
    bool answered; /* the rest is valid */
    struct stamp stamp;
    /* Only in a full survey: the log start offset, and the end at the consumer's isolation level. */
    int64_t low, end;
    int64_t connection; /* to the leader; it is another after the leader has restarted */
};
struct survey_result {
    const char *failure; /* NULL: the cluster has responded */
    struct survey_partition *v;
    int n;
};

typedef int survey_security_cb(const struct properties *p, struct client_security **out, struct strbuf *why);
/* Takes the servers and the login from a consumer's properties. security_new may be NULL. If the settings
 * are of use only to librdkafka, every survey fails with the reason. */
struct survey *survey_new(const struct properties *p, survey_security_cb *security_new);
void survey_free(struct survey *s);
/* Returns false if the settings are of use only to librdkafka. */
bool survey_is_usable(const struct survey *s);

struct survey_query {
    /* Names, which may repeat. If one begins with ^, all topics are considered. */
    const rd_kafka_topic_partition_list_t *topics;
    bool full, read_committed;
    bool (*wanted)(void *arg, const char *topic, int32_t index);
    void *arg;
};
/* Replaces the survey that is under way. */
void survey_begin(struct survey *s, const struct survey_query *q);
/* Returns NULL if the survey has not ended within wait_ms. The result lasts until the next one begins. */
const struct survey_result *survey_wait(struct survey *s, int64_t wait_ms);

/* ---- Single requests, which block for at most SURVEY_CALL_MS. ---- */
/* The caller initializes the call, sets its route and its request, and ends it. */
int survey_call(struct survey *s, struct client_call *call) MUST_USE;
/* On success, the response has one group. The caller ends the call, also on an error. */
int survey_describe_group(struct survey *s, const char *group, struct client_call *call,
                          struct kp_describe_groups_response *resp) MUST_USE;
/* Finds the offset at which an epoch ends in the leader's log; -1 if the leader does not know. */
int survey_epoch_end(struct survey *s, const struct survey_partition *p, int32_t epoch,
                     int64_t *out) MUST_USE;
/* Finds the first offset from `offset` on that is not in the same corrupt batch: `offset` itself, if the
 * batch is intact. */
int survey_corrupt_end(struct survey *s, const struct survey_partition *p, int64_t offset,
                       int64_t *out) MUST_USE;

/* Finds the error code that a fetch at this offset gets. */
int survey_fetch_error(struct survey *s, const struct survey_partition *p, int64_t offset,
                       int16_t *out) MUST_USE;
/* Finds the mark of the first batch from this offset on. Its offset is -1 if there is none. */
int survey_mark_take(struct survey *s, const struct survey_partition *p, int64_t offset,
                     struct mark *out) MUST_USE;
/* Fetches a mark again, and sets its result. That is MARK_DUE if the leader cannot tell yet. `compare` is
 * NULL for the mark of a batch. */
int survey_mark_check(struct survey *s, const struct survey_partition *p, mark_compare_cb *compare,
                      struct mark *m) MUST_USE;
/* Finds the first offset with a later timestamp, or -1. */
int survey_offset_after(struct survey *s, const struct survey_partition *p, int64_t time_ms,
                        int64_t *out) MUST_USE;

#endif
