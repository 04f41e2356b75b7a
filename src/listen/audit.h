/* librdkafka assigns partitions from one Metadata response of the coordinator, but rejoins only when other
 * responses change. If that one lacks partitions, because the broker lags or the topic is being replaced,
 * nobody ever reads them. So each member checks the group's assignment after a rebalance. */
#ifndef MOLDAU_LISTEN_AUDIT_H
#define MOLDAU_LISTEN_AUDIT_H

#include "listen/survey.h"

#define AUDIT_WARNING                                                                                        \
    "some partitions are assigned to no member of group %s; rejoining. If this repeats, allow every member " \
    "to describe all topics of the group"

struct audit {
    int64_t due_ms; /* 0: there is nothing to check */
    bool suspects;  /* the last run found partitions without an owner */
    int setbacks_n; /* rejoins and runs without a verdict; each doubles the interval */
};

/* Call it at each assignment, even an empty one. */
void audit_schedule(struct audit *a);
bool audit_is_due(const struct audit *a);
/* Makes two blocking requests. Returns true if it has unsubscribed the consumer, which must subscribe again.
 */
bool audit_run(struct audit *a, rd_kafka_t *rk, struct survey *survey, const char *group) MUST_USE;

#endif
