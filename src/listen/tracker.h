/* Decides where a group's consumer reads each partition, so that it skips no record that it can still get,
 * and reports those that it cannot. It stands between librdkafka and the consumer's loop: assignments,
 * polled messages, pauses, seeks and commits all pass through it. docs/LISTEN.md has the rules.
 *
 * One thread at a time may use a tracker. Hooks are called only from tracker_poll, _assign, _admit,
 * _polled and _client_replace. */
#ifndef MOLDAU_LISTEN_TRACKER_H
#define MOLDAU_LISTEN_TRACKER_H

#include "listen/skips.h"
#include "state/mark.h"
#include "state/stamp.h"
#include "rk/lost.h"
#include "rk/properties.h"

#include <librdkafka/rdkafka.h>

#define TRACKER_NO_OFFSET                                                                                    \
    "a partition has no committed offset and auto.offset.reset is none: commit one "                         \
    "(consumer-groups --reset-offsets) or choose earliest or latest"

struct tracker;
struct client_security;

struct tracker_position {
    const char *topic;
    int32_t partition;
    int64_t offset;
    struct slice metadata; /* the consumer's own part, if the offset is the committed one */
    bool uncommitted;      /* the consumer should commit it without waiting for a record */
};
struct tracker_hooks {
    void (*log)(void *arg, const char *level, const char *text);
    /* The partition is read from here on. Records and positions that the consumer holds of it are void. */
    void (*positioned)(void *arg, const struct tracker_position *p);
    /* Returns the offset of the first admitted record that is not finished, or -1. May be NULL. */
    int64_t (*unfinished)(void *arg, const char *topic, int32_t partition);
    void *arg;
};

/* Reads the consumer's complete properties, and adds what it needs from librdkafka; make the client's
 * configuration from them afterwards. skips is borrowed. security_new may be NULL. */
struct tracker *tracker_new(struct properties *p, struct skips *skips,
                            int (*security_new)(const struct properties *p, struct client_security **out,
                                                struct strbuf *why));
/* Replaces mark_compare_times, in a program that has the codecs. */
void tracker_compare_with(struct tracker *t, mark_compare_cb *compare);
void tracker_attach(struct tracker *t, rd_kafka_t *consumer, const struct tracker_hooks *hooks);
/* Call it before the client is destroyed. t may be NULL. */
void tracker_free(struct tracker *t);
/* Lets the group begin at the end of a topic that is new to it. Without this or auto.offset.reset, the
 * tracker fails if such a topic has records. */
void tracker_allow_end(struct tracker *t);

/* Names or ^patterns. A later tracker_poll joins the group. */
void tracker_subscribe(struct tracker *t, const rd_kafka_topic_partition_list_t *topics);
/* Call it a few times a second. It blocks for some seconds at most, and only while brokers do not respond. */
void tracker_poll(struct tracker *t);
/* For the rebalance callback, in place of librdkafka's functions. */
void tracker_assign(struct tracker *t, const rd_kafka_topic_partition_list_t *parts);
void tracker_unassign(struct tracker *t, const rd_kafka_topic_partition_list_t *parts);
/* Call it with everything that is polled. Returns false if the consumer must discard the message. */
bool tracker_admit(struct tracker *t, const rd_kafka_message_t *m);
/* Lasts until the partition is unassigned. */
void tracker_pause(struct tracker *t, const char *topic, int32_t partition, bool paused);
/* Moves a partition at the user's request. The offset may be a logical one. */
void tracker_seek(struct tracker *t, const char *topic, int32_t partition, int64_t offset);
/* Puts at most STAMP_BYTES_MAX in front of the metadata of offsets that are about to be committed. */
void tracker_stamp(struct tracker *t, rd_kafka_topic_partition_list_t *offsets);
void tracker_commit_failed(struct tracker *t, rd_kafka_resp_err_t err);
/* Call it after each round of polls, before their records are handled. It blocks for some seconds at most,
 * and only while a partition does not advance. */
void tracker_polled(struct tracker *t);
/* Returns true if librdkafka cannot fetch a partition, and only another client can. */
bool tracker_client_is_stuck(const struct tracker *t);
/* Closes the client, and returns a new one with a copy of conf. The callback is conf's, and gives up every
 * partition. A later tracker_poll joins the group again. The caller frees the old client. If it returns NULL,
 * the tracker has failed and keeps the old one. */
rd_kafka_t *tracker_client_replace(struct tracker *t, const rd_kafka_conf_t *conf,
                                   rk_rebalance_cb *callback) MUST_USE;
/* Returns why the consumer cannot go on, or NULL. */
const char *tracker_failure(const struct tracker *t);

#endif
