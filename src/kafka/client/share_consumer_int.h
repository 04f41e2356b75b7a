/* Private to share_consumer.c (the group and its partitions) and share_leader.c (sessions and records). */
#ifndef MOLDAU_SHARE_CONSUMER_INT_H
#define MOLDAU_SHARE_CONSUMER_INT_H

#include "base/map.h"
#include "client/share_consumer.h"
#include "kp/metadata.h"
#include "kp/share_acknowledge.h"
#include "kp/share_fetch.h"
#include "kp/share_group_heartbeat.h"

/* A partition. It lives as long as the consumer. */
struct share_source {
    struct uuid id;
    int32_t index;
    const char *topic;
    struct share_leader *leader; /* NULL until metadata names it and the topic */
    bool assigned;
    int16_t ack_code; /* in the response being read */
};

struct share_leader {
    struct list link;
    struct share_consumer *consumer;
    int32_t epoch;               /* of the next request; 0: there is no session */
    struct share_source **named; /* the session's partitions, sorted */
    size_t named_n;
    struct list held, settled;
    int32_t lock_ms;
    struct timer renewal;
    bool renewal_due;
    int64_t round_trip_ms; /* of the quickest request, since a fetch may wait for records; 0: none yet */
    /* The one request under way. */
    int64_t sent_ms;
    struct client_call call;
    struct arena arena;
    struct share_record **sent;
    size_t sent_n;
    bool renewing;
    struct kp_share_fetch_request fetch;
    struct kp_share_fetch_response fetched;
    struct kp_share_acknowledge_request acknowledge;
    struct kp_share_acknowledge_response acknowledged;
};

struct share_consumer {
    struct share_consumer_conf conf;
    struct shard *shard;
    struct client *control, *data; /* apart, so that a waiting fetch delays no heartbeat */
    struct arena arena;
    char member[UUID_TEXT_BYTES];
    struct map sources;
    struct list leaders; /* in the order in which their last fetches ended */
    struct list ready;
    int32_t wanted;
    int64_t limit;
    struct kp_writer scratch;
    struct timer pump, beat_timer, metadata_timer;
    struct client_call beat, metadata;
    struct kp_share_group_heartbeat_request beat_req;
    struct kp_share_group_heartbeat_response beat_resp;
    struct kp_metadata_request metadata_req;
    struct kp_metadata_response metadata_resp;
    struct slice cluster_id; /* of the first response */
    int64_t eager_ms; /* the next heartbeat's delay while nothing is assigned */
    int64_t member_until_ms; /* a default session after the last accepted heartbeat */
    bool assigned, closing, closed;
    int leaves_n; /* attempts to leave the group */
    int failure;
    struct strbuf why;
    int64_t quiet_until_ms;
    int64_t hang_ups_until_ms; /* see share_hang_ups_persist */
};

/* Makes the consumer look for requests to send at the end of this turn. */
void share_consumer_wake(struct share_consumer *c);
/* Fails the consumer if the error is permanent, and otherwise warns now and then. */
void share_consumer_trouble(struct share_consumer *c, int err, struct slice why);
/* The same for an error of one topic. The broker's message may be empty. */
void share_topic_trouble(struct share_consumer *c, struct slice topic, int16_t code, struct slice message);
struct share_source *share_source_find(const struct share_consumer *c, struct uuid id, int32_t index);

struct share_leader *share_leader_of(struct share_consumer *c, int32_t node);
void share_leader_free(struct share_leader *l);
/* How many records the request under way asks for. */
int32_t share_leader_asked(const struct share_leader *l);
/* Sends the next request, if one is due and none is under way. */
void share_leader_pump(struct share_leader *l);

#endif
