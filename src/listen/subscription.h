/* Subscriptions through librdkafka. A name that begins with ^ is a regular expression in Java's syntax, which
 * need not reach the end of a topic's name. */
#ifndef MOLDAU_LISTEN_SUBSCRIPTION_H
#define MOLDAU_LISTEN_SUBSCRIPTION_H

#include "libs/pattern.h"

#include <librdkafka/rdkafka.h>

/* A member with more topics than this is left out by librdkafka when it gives out a group's partitions. */
#define SUBSCRIPTION_TOPICS_MAX 10000

/* Replaces the consumer's subscription. Returns ERR_INVALID_CONFIG, with a sentence in why. */
int subscription_set(rd_kafka_t *rk, const rd_kafka_topic_partition_list_t *names,
                     struct strbuf *why) MUST_USE;
/* The same for one name or, if that is NULL, for a pattern that must match whole names. */
int subscription_set_one(rd_kafka_t *rk, const char *name, const char *pattern, struct strbuf *why) MUST_USE;
/* Returns the error that subscription_set would find in the patterns. */
int subscription_check(const rd_kafka_topic_partition_list_t *names, struct strbuf *why) MUST_USE;

/* One name of a subscription that has passed the check. */
struct subscription_entry {
    const char *name;
    struct pattern *pattern; /* NULL: the name is that of a topic */
};
void subscription_entry_init(struct subscription_entry *e, const char *name);
void subscription_entry_fini(struct subscription_entry *e);
enum pattern_result subscription_entry_match(const struct subscription_entry *e, const char *topic) MUST_USE;

/* For a consumer that was given no partition: whether its subscription matches too many topics, with a
 * sentence in why. Asks the cluster, and waits timeout_ms at most unless a broker is connected. */
bool subscription_is_too_wide(rd_kafka_t *rk, int timeout_ms, struct strbuf *why);

/* Adds the internal topics to a consumer's topic.blacklist, so that a pattern among the names does not match
 * them. A topic that is named itself stays visible. */
struct properties;
void subscription_hide_internal(struct properties *p, const char *const *names, size_t n);

#endif
