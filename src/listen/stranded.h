/* Finds a stranded partition: one whose leader has records that librdkafka no longer asks it for.
 *
 * librdkafka 2.0 keeps fetching from a follower that is dead or has lost its replica, and reports nothing.
 * That lasts five minutes if client.rack sent it there. It lasts for ever if it got there because the leader
 * changed and at once changed back. No call sends it back to the leader; only a new client goes there.
 *
 * The search makes requests only after a sign of trouble, and only while no polled message waits. */
#ifndef MOLDAU_LISTEN_STRANDED_H
#define MOLDAU_LISTEN_STRANDED_H

#include "listen/survey.h"

struct stranded {
    /* ---- set by the owner; the rest begins as zeros ---- */
    const struct properties *properties; /* the consumer's; borrowed */
    survey_security_cb *security_new;    /* may be NULL */
    /* Returns false for a partition that is paused. NULL: none ever is. */
    bool (*is_read)(void *arg, const char *topic, int32_t index);
    void *arg;
    bool alerted; /* set it at any sign of trouble, such as a connection that has failed */

    int64_t due_ms, began_ms;           /* of the next step; of the search */
    struct survey *survey;              /* NULL until the first sign of trouble */
    const struct survey_result *result; /* NULL: there are no suspects */
    int64_t *known; /* for each of its partitions, the end that librdkafka knew; INT64_MAX: no suspect */
    int suspect, probes_n; /* the index of the one that is being probed, and how often it was */
    char why[400];
};

/* Call it when a poll has just emptied the queue. It blocks for some seconds at most. Returns a sentence that
 * names a stranded partition, or NULL. The sentence lasts until the next call, which may have another client.
 */
const char *stranded_find(struct stranded *s, rd_kafka_t *rk) MUST_USE;
/* Forgets the suspects, as a new client requires. */
void stranded_clear(struct stranded *s);
void stranded_fini(struct stranded *s);

#endif
