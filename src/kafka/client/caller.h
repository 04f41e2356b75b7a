/* The client of programs that do one thing after the other: each call waits for its answer. Errors are told
 * in one sentence in `why`. */
#ifndef MOLDAU_CALLER_H
#define MOLDAU_CALLER_H

#include "client/client.h"
#include "kp/metadata.h"

#define CALLER_ANY_NODE (-1)

struct caller_loop;
struct caller {
    struct caller_loop *loop;
    struct client *client;
    struct arena arena; /* for what shall live until caller_close, as responses do */
    int64_t timeout_ms; /* of the next calls; 0: as conf says */
    int16_t version;    /* of the last call */
    bool was_prefetched; /* likewise */
};

/* Connects to the first bootstrap server that answers. conf: impatient is set here. */
int caller_open(struct caller *c, const struct client_conf *conf, struct strbuf *why) MUST_USE;
void caller_close(struct caller *c);
/* The time that a call may take. */
int64_t caller_timeout_ms(const struct caller *c);
/* Frees all responses so far, but not the arena. */
void caller_forget(struct caller *c);
/* Frees the responses and the arena. The next call may come from another thread. */
void caller_hand_over(struct caller *c);
/* Several calls at once: prepare each, adjust it if necessary, wait for all, and look at their results. */
struct client_call *caller_prepare(struct caller *c, int32_t node, int16_t key, const void *req, void *resp);
void caller_wait(struct caller *c);
int caller_result(const struct client_call *call);
/* Sends a request to a node (CALLER_ANY_NODE: any) and reads its response into resp, a struct of this key.
 * version_max bounds the version, -1 does not. ERR_UNSUPPORTED_VERSION if the node does not offer the API.
 * Error codes inside the response are the caller's to look at. */
int caller_call(struct caller *c, int32_t node, int16_t key, int16_t version_max, const void *req, void *resp,
                struct strbuf *why) MUST_USE;
/* Learns the nodes' addresses; topics_n < 0 asks for all topics, 0 for none. Does not create topics. */
int caller_metadata(struct caller *c, const struct slice *topics, int32_t topics_n,
                    struct kp_metadata_response *out, struct strbuf *why) MUST_USE;
/* Finds a topic that has partitions and no error. */
int caller_topic_in(const struct kp_metadata_response *m, struct slice name,
                    const struct kp_metadata_response_topic **out, struct strbuf *why) MUST_USE;
/* The node that coordinates a group; retried while the coordinator is not available and time is left. */
int caller_group_coordinator(struct caller *c, struct slice group, int32_t *node,
                             struct strbuf *why) MUST_USE;
/* The same of a transactional id. */
int caller_txn_coordinator(struct caller *c, struct slice id, int32_t *node, struct strbuf *why) MUST_USE;
/* What a node said it supports, without moldau's own APIs. */
int caller_api_versions(struct caller *c, int32_t node, const struct kp_api_versions_response **out,
                        struct strbuf *why) MUST_USE;
/* Address of a known node, NULL if unknown. */
const char *caller_node_host(const struct caller *c, int32_t node, int *port);

/* ---- prefetching ----
 * A loop of blocking calls takes a round trip for each. To overlap them, prefetch their requests before the
 * loop. The first blocking call with the same arguments and an equal request then gets that result, also a
 * failure, and its retry goes to the cluster. So the loop alone still handles errors, in its own order. */

/* req must last until caller_prefetch_wait. The call may be adjusted until then. */
struct client_call *caller_prefetch(struct caller *c, int32_t node, int16_t key, int16_t version_max,
                                    const void *req);
/* Sends the requests in batches. After a batch in which a node failed to respond, the rest are not sent, and
 * their caller_result is ERR_BUSY. */
void caller_prefetch_wait(struct caller *c);
/* Returns NULL if the call is NULL or has failed. */
const void *caller_response(const struct client_call *call);
/* Prefetches caller_group_coordinator, and waits. Returns the nodes in the arena, with -1 for a failure. */
int32_t *caller_prefetch_coordinators(struct caller *c, const struct slice *groups, int n);
/* Call it after the loop, so that no later call gets an old result. caller_forget spares unused results until
 * then. */
void caller_prefetch_end(struct caller *c);

#endif
