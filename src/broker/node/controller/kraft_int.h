/* Private to the shell of the quorum: kraft.c carries out what the core decides, kraft_log.c is its log and
 * brings what is committed to the images, kraft_wire.c puts its requests on the wire. */
#ifndef MOLDAU_KRAFT_INT_H
#define MOLDAU_KRAFT_INT_H

#include "controller/controller_int.h"
#include "controller/kraft.h"
#include "client/client.h"

#define KRAFT_DAMAGE_AGAIN_MS 10000

/* A request to another node. */
struct kraft_call {
    struct list link;
    struct kraft *k;
    uint64_t id;
    enum raft_api api;
    struct client_call call;
    struct arena arena; /* of the request */
    void *response;
};
struct kraft_event {
    struct list link;
    struct raft_event ev;
    struct arena arena;      /* what it leads to */
    struct kraft_call *call; /* whose answer it is; NULL */
};

struct kraft_sync {
    struct os_job job;
    int64_t began_ms;
    struct log_seg **segs; /* referenced */
    int segs_n;
    int64_t target, names;
    bool sync_names;
    int rc;
    char why[96];
};

/* A sentence about another node: not told again for a minute, however often that goes wrong. */
struct kraft_told {
    const char *what;
    int64_t again_ms;
};

struct kraft {
    struct controller *c;
    struct raft *raft;
    struct client *client;
    /* For what this node's broker asks of the active controller. Not the same connections: a change waits
     * until followers have fetched it, and the requests of a connection run one after the other. */
    struct client *asks;
    struct client *forwards; /* clients' requests, which must not delay a change of the in-sync replicas */
    struct client *beats;    /* who is silent for long is given up, however long a change takes */
    struct list events, calls;
    struct kraft_event *at;      /* its effects are being carried out */
    struct raft_effects effects; /* of it */
    bool started;
    bool running;
    struct timer tick, announce;
    int64_t step_due_ms; /* a step that comes later than this shows a pause */
    int64_t paused_ms;   /* for the next step */
    struct kraft_ended {
        int32_t id;
        int64_t until_ms;
    } ended;               /* the last leader that refused a connection */
    struct os_job persist; /* of the quorum-state file */
    struct timer persist_again;
    struct strbuf state;
    int persist_rc;
    char persist_why[96];
    struct kraft_sync sync;
    struct kraft_told told[16];
    int32_t failing_reloads[32]; /* node ids; when it is full, a new one replaces the last */
    int failing_reloads_n;
    struct kraft_open_node {
        int32_t id;
        int64_t until_ms;
    } open_nodes[32];    /* have lately fetched without an authorizer; a new one replaces the oldest */
    int fetch_halvings;  /* of the configured size of fetches, for a slow network */
    int64_t heard_ms;    /* when the leader last answered what it should */
    int64_t redial_ms;   /* no bootstrap server is dialed anew before */
    bool syncing, rests; /* rests: the effects wait for the sync that runs, or for the shards */
    int64_t synced;      /* everything below is on the disk */
    int64_t full_ms;     /* since then, fetched records have found no room; 0: they do */
    int64_t starved_ms;  /* since then, no descriptor has been left; 0: there are some */
    int64_t damage_due_ms, snapshot_check_due_ms; /* neither a resignation nor a check is repeated before */
    int64_t applied, applying_to;
    bool applying;
    struct raft_point mark; /* commit_mark.h */
    int mark_fd;
    struct kp_writer batches; /* that the shards apply */
    struct strbuf snapshot;   /* that is being fetched */
};

/* ---- kraft.c ---- */
/* An event that is stepped soon; its fields are the caller's to fill in, before the loop's next turn. */
struct kraft_event *kraft_post(struct kraft *k, enum raft_event_type type);
void kraft_run(struct kraft *k);
/* One line: what a node does that is wrong, and the detail if there is one. `what` is a literal. */
void kraft_blame(struct kraft *k, int32_t node, const char *what, const char *detail);
/* The leader cannot write, and resigns soon. Returns false if no other voter could lead. */
bool kraft_give_way(struct kraft *k, const char *why);
/* The leader cannot serve its "log" or "snapshot". It resigns, so that a whole voter can. */
void kraft_note_damage(struct kraft *k, const char *file, int64_t offset);
int32_t kraft_leader(const struct kraft *k);
/* Which of a node's endpoints this node connects to; n > 0. */
const struct raft_endpoint *kraft_dialed(const struct kraft *k, const struct raft_endpoint *v, int32_t n);
void kraft_send(struct kraft *k, const struct raft_send *s);

/* ---- kraft_former.c ---- */
/* Call it when this node becomes the active controller. */
void kraft_announce(struct kraft *k);
/* Ignores the answers to other calls. */
void kraft_announce_answered(struct kraft *k, const struct kraft_call *x, const struct raft_answer *a);

/* ---- kraft_log.c ---- */
void kraft_log_init(struct kraft *k, struct raft_log *out);
void kraft_log_fini(struct kraft *k);
/* What the log and the newest snapshot say of voters and version, before RAFT_START. */
void kraft_tell_records(struct kraft *k);
/* Cuts, then appends what the effects ask for. False: they have to wait; kraft_resume comes. */
bool kraft_log_effects(struct kraft *k);
void kraft_resume(struct kraft *k);
/* Something was appended: it is synced, and told. */
void kraft_log_grew(struct kraft *k);
/* Whatever is committed comes to the images. */
void kraft_apply(struct kraft *k);
void kraft_read_records(struct kraft *k, struct kraft_asked *a);
void kraft_read_snapshot(struct kraft *k, struct kraft_asked *a);

/* ---- kraft_wire.c ---- */
struct kraft_call *kraft_call_new(struct kraft *k, const struct raft_send *s);
void kraft_call_free(struct kraft_call *x);
/* What came, or rc. Slices are the call's. */
void kraft_answer_read(struct kraft_call *x, int rc, struct arena *a, struct raft_answer *out);
/* The records of a FETCH answer, the bytes of a FETCH_SNAPSHOT answer. */
struct slice kraft_answer_bytes(const struct kraft_call *x);

#endif
