/* Private to the client's files. */
#ifndef MOLDAU_CLIENT_INT_H
#define MOLDAU_CLIENT_INT_H

#include "base/map.h"
#include "client/client.h"
#include "client/security.h"
#include "kp/find_coordinator.h"
#include "kp/metadata.h"
#include "kp/sasl_authenticate.h"
#include "kp/sasl_handshake.h"

#define ADDRESSES_MAX 8
#define BOOTSTRAP_NODE (-1)

enum peer_state {
    PEER_CLOSED,
    PEER_PAUSED,
    PEER_LOADING, /* the TLS context, on the pool */
    PEER_RESOLVING,
    PEER_CONNECTING,
    PEER_SHAKING,  /* hands, by TLS */
    PEER_GREETING, /* ApiVersions is under way, then the login */
    PEER_READY,
};

/* A request on its way; the answers of a connection come in this order. */
struct flight {
    int64_t sent_ns;
    struct client_call *call; /* NULL: cancelled, the answer is passed over */
    const struct kp_api *api;
    int16_t version;
    int32_t correlation;
};

struct resolving;
struct client_peer {
    struct list link; /* client.peers */
    struct client *client;
    int32_t id; /* BOOTSTRAP_NODE: an address of the configuration */
    char *host;
    uint16_t port;
    enum peer_state state;
    int64_t connection_id;
    struct os_sock sock;
    char addresses[ADDRESSES_MAX][OS_ADDRESS_BYTES];
    int addresses_n, address;
    int dialed_n, refusals;              /* in this attempt to connect */
    unsigned redials;                    /* by which the addresses are rotated */
    bool hangs_up;                       /* before the next call, if none is in flight */
    struct resolving *resolving;         /* a job on the pool, which may outlive the peer */
    struct credentials_job *credentials; /* likewise */
    struct tls_context *context;         /* for the connection that is being made */
    struct client_call hello;            /* ApiVersions; its arena holds versions */
    struct kp_api_versions_response versions;
    struct tls *tls; /* NULL: the socket's bytes are plain */
    struct login_run *login;
    int64_t renew_ms; /* when to log in again; 0: never */
    struct client_call login_call;
    union {
        struct kp_sasl_handshake_response handshake;
        struct kp_sasl_authenticate_response authenticate;
    } login_resp;
    struct list queue; /* calls until it is ready */
    struct kp_writer out;
    size_t out_at;
    bool out_has_envelope; /* with a client's request, which may have a password or a token */
    struct flight *flights;
    int flights_at, flights_n, flights_cap; /* a ring */
    /* the answer that is coming */
    uint8_t head[8]; /* length, correlation id */
    size_t head_n;
    uint8_t *body; /* in the call's arena */
    size_t body_n, body_got;
    size_t body_seen;   /* body_got when the call's deadline was last extended */
    struct timer timer; /* while it connects and greets */
    int64_t step_ns;    /* when the current step of connecting began */
    bool near;          /* some response on this connection has begun within NEAR_NS */
    int stalls;         /* handshakes that have timed out in a row */
    int64_t again_ns;   /* it failed a moment ago: no new attempt before */
    int failures;
    bool told_metadata;    /* that was the last answer on this connection */
    struct strbuf trouble; /* why the last attempt to connect failed; empty once a connection stands */
};

struct topic_leaders {
    struct slice name;
    int32_t *leaders, n;
};
struct coordinator {
    struct client *client;
    enum client_to type;
    struct slice name;
    int32_t node; /* -1: being looked for */
    struct client_call find;
    struct kp_find_coordinator_request req;
    struct kp_find_coordinator_response resp;
};

struct client {
    struct shard *shard;
    struct client_conf conf;
    int64_t connections_n; /* so far */
    bool served;           /* a server has answered more than a greeting or a login */
    bool zookeeper;        /* the last server that was greeted runs with ZooKeeper */
    bool taught;           /* nobody is asked who the nodes are */
    struct list peers;
    struct list waiting; /* calls without a peer: for a route, or for their next attempt */
    int32_t correlation;
    int peers_n, turn; /* turn: the place of the peer that is tried next */
    struct client_call metadata;
    struct kp_metadata_request metadata_req; /* its topics are owned */
    struct kp_metadata_response metadata_resp;
    int64_t metadata_n;      /* answers so far */
    int32_t controller;      /* -1: not known */
    struct timer succession; /* armed for a while after it changed */
    struct timer hedge;      /* armed while a call that any node could answer waits for a connection */
    struct map topics, coordinators;
};

/* ---- client.c ---- */
/* Looks for a peer and hands the call over, or leaves it among the waiting. */
void call_place(struct client_call *call);
/* An attempt ended without an answer, as call->why tells. sent: the request may have reached the server. */
void call_failed(struct client_call *call, int rc, bool sent);
/* Ends a call that has no peer in the next turn, because client_send never calls back. */
void call_refuse(struct client_call *call, int rc);
int64_t call_timeout_ns(const struct client_call *call);
void call_answered(struct client_call *call);
/* A silent one is on its way. */
void call_taken(struct client_call *call);
void call_done(struct client_call *call, int rc);
/* Among the waiting, until retry_ms have passed. */
void call_rest(struct client_call *call);
/* Each of the waiting that does not rest looks again for who may answer it. */
void client_replace(struct client *c);

/* ---- peer.c ---- */
struct client_peer *peer_new(struct client *c, int32_t id, struct slice host, uint16_t port);
void peer_free(struct client_peer *p);
struct client_peer *peer_of(const struct client *c, int32_t id);
/* Takes a call: sends it, or connects first. */
void peer_take(struct client_peer *p, struct client_call *call);
void peer_forget(struct client_peer *p, struct client_call *call);
/* The deadline of one of its calls has passed. */
void peer_time_out(struct client_peer *p, struct client_call *call);
/* Starts the timeout of a call that a peer has anew. */
void call_renew_deadline(struct client_call *call);
/* While it pauses after a failure, its calls may find somebody better. */
void peer_give_back(struct client_peer *p, struct list *to);
/* Drops its connection; calls on their way fail. */
void peer_break(struct client_peer *p, int rc, const char *why);

/* The results of credentials_begin. The peer holds the context, and takes over the login's members. */
void peer_has_tls(struct client_peer *p, struct tls_context *context);
void peer_has_login(struct client_peer *p, struct login_conf *login);

/* ---- credentials.c ---- */
/* Ends in one of those two, or in peer_break, unless it is cancelled. */
void credentials_begin(struct client_peer *p, bool for_login);
void credentials_cancel(struct client_peer *p);

/* ---- route.c ---- */
/* Who shall answer a call. NULL: it waits until that is known; or *rc and call->why say that it cannot be. */
struct client_peer *route_of(struct client_call *call, int *rc);
/* Whether a call to any node must go to the controller, because brokers with ZooKeeper do not pass it on. */
bool route_needs_controller(const struct client_call *call);
/* The partition's leader according to the last metadata, or -1 if it is not known. */
int32_t route_leader(const struct client *c, struct slice topic, int32_t partition);
/* An answer said that the route was wrong, or there was none. */
void route_forget(struct client *c, const struct client_call *call);
void route_free(struct client *c);

#endif
