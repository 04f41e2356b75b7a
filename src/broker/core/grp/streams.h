/* Streams groups (KIP-1071), as the APIs see them: the handlers of their GRP_REQUEST events. */
#ifndef MOLDAU_STREAMS_H
#define MOLDAU_STREAMS_H

#include "grp/grp.h"
#include "kp/create_topics.h"
#include "kp/streams_group_describe.h"
#include "kp/streams_group_heartbeat.h"

/* Limits that keep a step short and its records within one batch. */
#define STREAMS_NAMES_MAX 10000 /* of a topology: subtopologies, and each mention of a topic */
#define STREAMS_TOPOLOGY_BYTES_MAX (512 << 10)
#define STREAMS_TASKS_MAX 50000 /* input partitions of a topology, and tasks in one list of a request */
#define STREAMS_TAGS_BYTES_MAX (16 << 10)

#define STREAMS_SOON_MS 100 /* a heartbeat interval for a member whose tasks are about to be ready */

enum streams_status { /* as on the wire */
                      STREAMS_STALE_TOPOLOGY,
                      STREAMS_MISSING_SOURCE_TOPICS,
                      STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                      STREAMS_MISSING_INTERNAL_TOPICS,
                      STREAMS_SHUTDOWN_APPLICATION,
                      STREAMS_ASSIGNMENT_DELAYED,
                      STREAMS_MISSING_CLIENT_TAGS,
                      STREAMS_STATUSES_N
};

struct streams_reply {
    struct kp_streams_group_heartbeat_response out;
    /* Internal topics that the caller should create with the client's rights. */
    struct kp_create_topics_request_creatable_topic *missing;
    int32_t missing_n;
};
/* Takes a kp_streams_group_heartbeat_request and returns a streams_reply. */
extern const struct grp_api streams_heartbeat_api;
/* Takes a group id (struct slice) and returns a kp_streams_group_describe_response_described_group. */
extern const struct grp_api streams_describe_api;

#endif
