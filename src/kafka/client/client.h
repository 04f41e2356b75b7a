/* A client of a Kafka cluster on a loop: connections, versions, routes, retries, deadlines. Nothing waits;
 * what a program asks for is a `struct client_call` of its own memory, whose done is called once.
 *
 *   client_send -> route (metadata, coordinator) -> peer (connect, versions, send) -> answer -> done
 *                    ^------------- again, while it can help and time is left --------'
 *
 * A client belongs to one shard. It knows nothing of what it is used for: tools, the lag monitor and brokers
 * among themselves. Versions are the newest that both sides know (KIP-35). */
#ifndef MOLDAU_CLIENT_H
#define MOLDAU_CLIENT_H

#include "base/arena.h"
#include "base/strbuf.h"
#include "kp/api_versions.h"
#include "kp/kp_api.h"
#include "shard/shard.h"

struct client;
struct client_peer;
struct client_security;

struct client_conf {
    const char *bootstrap; /* host:port,host:port; NULL: calls go to nodes that client_teach has told of */
    const char *client_id; /* NULL: moldau */
    int64_t timeout_ms;    /* of a call, retries included; 0: 30000 */
    int64_t retry_ms;      /* before it is tried again; 0: 100 */
    /* Calls end as soon as no server can be reached, instead of when their time is over: for tools, where a
     * person waits. */
    bool impatient;
    bool reports_refusals; /* a call ends when its node refuses the connection, instead of waiting for it */
    bool only_connects;    /* a call succeeds, unsent, when its node accepts a connection (knock.h) */
    /* A call does not time out while its response keeps arriving: for copying, where a retry would only
     * request the same bytes again. */
    bool awaits_slow_responses;
    size_t response_bytes_max;        /* 0: 1 GiB */
    int64_t connect_ms, connect_ms_max; /* socket.connection.setup.timeout.ms and .max.ms; 0: 10 and 30 s */
    struct client_security *security; /* security.h; outlives the client. NULL: PLAINTEXT */
};

/* Who shall answer. */
enum client_to {
    CLIENT_ANY,
    CLIENT_NODE,       /* `node` */
    CLIENT_CONTROLLER, /* what metadata calls it: a broker that passes requests on */
    CLIENT_LEADER,     /* of `partition` of topic `name` */
    CLIENT_GROUP,      /* the coordinator of group `name` */
    CLIENT_TXN,        /* the coordinator of transactional id `name` */
};

struct client_call {
    /* ---- the caller's: set after client_call_init, left alone until done ---- */
    enum client_to to;
    int32_t node;
    struct slice name;
    int32_t partition;
    int16_t key, version_max; /* version_max: -1 for the newest */
    const void *req;          /* a struct of this key's request */
    void *resp;               /* a struct of its response */
    int64_t timeout_ms;       /* 0: the client's */
    bool once;                /* never sent twice: when its connection breaks, nobody knows what it did */
    bool silent;              /* nobody answers it (acks=0): done as soon as its connection has taken it */
    /* The error code in the answer that decides whether the call is made again (KERR_NOT_COORDINATOR looks
     * for the coordinator first, and so on). NULL: every answer is the caller's to look at. */
    int16_t (*code)(const struct client_call *c);
    /* Optional: completes req just before it is written, when its node is known and connected. */
    void (*complete)(struct client_call *c);
    /* rc: 0, or ERR_* with a sentence in why. May send the same call again, and end any call; not the client.
     */
    void (*done)(struct client_call *c, int rc);
    void *arg;
    /* ---- the answer: valid until the call is sent again or ended ---- */
    struct arena arena; /* what resp leads to */
    struct strbuf why;
    int32_t answered_by; /* the node's id; -1: a bootstrap server whose id is not known */
    int16_t version;
    bool connection_refused; /* why the last attempt failed, at each of the node's addresses */
    /* ---- the client's ---- */
    struct client *client; /* NULL: not under way */
    struct client_peer *peer;
    struct list link;
    struct timer timer;
    int64_t deadline_ns;
    int refused;      /* ERR_* to be told: nobody can answer it */
    int failures;     /* attempts that found nobody */
    bool resting;     /* until its timer */
    bool taken;       /* a silent one, by its connection */
    bool answered;    /* by an error that may pass: if time runs out, that is the answer */
    int64_t asked_at; /* the metadata that it waits for; 0: none */
};

/* An address list that cannot be read is ERR_INVALID_CONFIG with why. Connects when it is first needed. */
int client_new(struct shard *s, const struct client_conf *conf, struct client **out,
               struct strbuf *why) MUST_USE;
/* Calls under way end without their done. */
void client_free(struct client *c);

void client_call_init(struct client_call *call);
/* Cancels it if it is under way, and frees the answer. */
void client_call_fini(struct client_call *call);
/* Frees the answer, which else stays until the call is sent again. */
static inline void client_call_forget(struct client_call *call)
{
    arena_fini(&call->arena);
    arena_init(&call->arena);
}
void client_send(struct client *c, struct client_call *call);
/* done will not be called any more. What was sent may have its effect. */
void client_cancel(struct client_call *call);
/* A call that is under way times out in the next turn. */
void client_expire(struct client_call *call);

/* Whether a request that failed with rc may succeed later. */
static inline bool client_error_passes(int rc)
{
    return rc == ERR_IO || rc == ERR_EOF || rc == ERR_BROKER_NOT_AVAILABLE ||
           (rc && kafka_error_retriable(err_kafka(rc)));
}

/* Takes over what a metadata response of this cluster says of nodes, controller and leaders. */
struct kp_metadata_response;
void client_learn(struct client *c, const struct kp_metadata_response *m);
/* Where a node is now. Calls to one that is not known yet wait for this. */
void client_teach(struct client *c, int32_t node, struct slice host, uint16_t port);
/* Makes the next call to a node use a new connection, to the next of its name's addresses. */
void client_redial(struct client *c, int32_t node);
/* The node is known to be up. If an attempt to connect to it is under way, that fails after a second of
 * silence at most, so that the next call can make another: its first packets may have gone to a machine that
 * was down, and the system repeats them ever more rarely. */
void client_note_up(struct client *c, int32_t node);
/* Which of the nodes is the controller now; -1: none, and calls to it wait. */
void client_teach_controller(struct client *c, int32_t node);
/* Why no server can be reached, as one sentence, long before a patient call gives up; "": some connection
 * stands, or none has failed yet. Valid until the next turn. */
const char *client_trouble(const struct client *c);
/* What the cluster's last metadata said of a node; NULL: nothing. */
const char *client_node_host(const struct client *c, int32_t node, int *port);

#endif
