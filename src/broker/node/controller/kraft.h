/* This node in a metadata quorum with other nodes (KIP-595): src/broker/core/raft between this node's
 * metadata log and its connections. A node that is alone has none of it (controller.c).
 *
 * Everything here is on shard 0, and so are the connections of controller listeners. */
#ifndef MOLDAU_KRAFT_H
#define MOLDAU_KRAFT_H

#include "broker/broker.h"
#include "client/client.h"
#include "raft/raft.h"

struct kraft;

#define METADATA_TOPIC "__cluster_metadata"
#define METADATA_TOPIC_ID ((struct uuid){{[15] = 1}})

/* A request that came; the caller's until done. It waits no longer than it asks for, so none is cancelled. */
struct kraft_asked {
    struct raft_asked asked;
    int64_t bytes_max;    /* FETCH, FETCH_SNAPSHOT: of what it gets at most */
    struct slice records; /* those bytes, on the heap: the caller frees them */
    void (*done)(struct kraft_asked *a, struct shard *zero);
};
void kraft_ask(struct broker *zero, struct kraft_asked *a);

/* Before the shards run. */
int kraft_new(struct controller *c, struct strbuf *why) MUST_USE;
/* Speaks to nobody any more; in the loop, while work on the pool may still go on. */
void kraft_hang_up(struct kraft *k);
void kraft_free(struct kraft *k);
/* In shard 0's loop: it votes and follows from here on. */
void kraft_start(struct broker *zero);
/* At a stop: another one shall lead. */
void kraft_resign(struct broker *zero);

void kraft_status(const struct broker *zero, struct raft_status *out);
/* Returns the leader's endpoint on a listener, borrowed until the next step, or NULL if it is unknown. */
const struct raft_endpoint *kraft_leader_at(const struct broker *zero, int32_t leader_id,
                                            struct slice listener);
/* Whether a full or stalled disk, or a lack of descriptors, keeps this node from doing its work. */
bool kraft_is_stuck(const struct broker *zero);
/* A test has advanced the clock, which must not make a running sync look stalled. */
void kraft_skip_time(struct broker *zero, int64_t ms);
/* When the quorum's leader last answered a fetch of this node, or this node last led; monotonic. */
int64_t kraft_heard_ms(const struct broker *zero);
/* Knocks at the other voters (client/knock.h). */
void kraft_knock_at_voters(struct broker *zero);
/* Whether so many of them refused the last knock that the rest cannot decide anything. */
bool kraft_majority_is_gone(const struct broker *zero);
/* As raft_replicas. */
int32_t kraft_replicas(const struct broker *zero, struct arena *a, struct raft_replica **out);
/* Clients cannot reach a standby controller, so its fetches tell the leader whether its reloads fail. */
void kraft_note_reload(struct broker *zero, int32_t node, bool fails);
bool kraft_reload_fails(const struct broker *zero, int32_t node);
/* Likewise, each node's fetches tell the leader whether it has an authorizer. */
void kraft_note_authorizer(struct broker *zero, int32_t node, bool lacks);
bool kraft_lacks_authorizer(const struct broker *zero, int32_t node);
/* Returns why no ACL may be added now, in a's memory, or NULL (access/access.h). Also for a solo node. */
const char *kraft_acl_obstacle(const struct broker *zero, struct arena *a);
int64_t kraft_log_start(const struct broker *zero);
/* For calls to the active controller (to = CLIENT_CONTROLLER): they wait until there is one. */
struct client *kraft_client(const struct broker *zero);
/* The same for Envelopes. */
struct client *kraft_forwards(const struct broker *zero);
/* The same for what may not wait behind others. */
struct client *kraft_heartbeats(const struct broker *zero);
/* Every record below has been applied on all shards. */
int64_t kraft_applied(const struct broker *zero);

#endif
