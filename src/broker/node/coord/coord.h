/* One shell for every coordinator. Each partition of an internal topic is the log of a pure core
 * (src/broker/core/grp for groups, src/broker/core/txn for transactions), which lives on the partition's
 * shard: the shell loads it from the log, appends what it decides, tells it what became of that, wakes it at
 * its deadlines, and carries requests to it and answers home.
 *
 *   partition opened --> load, some bytes a turn --> active --partition closing, or damage--> unloaded
 *
 * Invariants
 * 1. A core is never stepped from within its own step: appends that end at once are told after it.
 * 2. Appends of one core complete in the order in which they were made (the partition's log is one line). */
#ifndef MOLDAU_COORD_H
#define MOLDAU_COORD_H

#include "broker/broker.h"
#include "kp/batch.h"

struct coord;
struct coord_kind {
    const char *topic;
    /* It acts on what it has loaded, so a later leader must not lack any of that. */
    bool loads_only_committed;
    /* Its own struct, which begins with struct coord; the core loads from now on. */
    struct coord *(*open)(struct broker *b);
    void (*close)(struct coord *c); /* frees it */
    /* A record of the log. producer_id: of a transactional batch, else -1. ERR_* for one that stops the load.
     */
    int (*load)(struct coord *c, struct slice key, struct slice value, int64_t producer_id);
    /* A transaction's marker came into the log, or is read there; NULL: of no interest. */
    void (*marker)(struct coord *c, int64_t producer_id, bool commit);
    void (*loaded)(struct coord *c);
    void (*unload)(struct coord *c); /* whoever waits is answered; also after a load that failed */
    void (*appended)(struct coord *c, uint64_t token, int err);
    void (*tick)(struct coord *c); /* the deadline has come */
    /* A request was turned away because the followers are silent; may be NULL. */
    void (*refused)(struct coord *c);
};
struct coord {
    const struct coord_kind *kind;
    struct broker *b;
    struct part *part; /* NULL: nobody's, which answers what is asked of partitions that are not here */
    struct list link;
    struct timer timer;
    int appends; /* under way */
    bool gone;
    /* Batches that wait for coord_flush, and those that ended during it. */
    struct list out, ended;
    bool flushing;
    int64_t load_at; /* the next offset to read; -1: it is loaded */
    int load_waits;  /* how often the load has waited for the high watermark */
    struct os_msg load_more;
    struct log_warm load_warm;
};

/* The coordinators of a shard. */
struct coords;
struct coords *coords_new(struct broker *b);
void coords_free(struct coords *cs);
/* Partitions of any topic: those that no coordinator lives by are passed over. */
void coords_partition_opened(struct coords *cs, struct part *p);
void coords_partition_closing(struct coords *cs, struct part *p);
/* A transaction's marker is in the log of this partition. */
void coords_transaction_ended(struct coords *cs, struct uuid topic_id, int32_t partition, int64_t producer_id,
                              bool commit);
/* That of a partition; nobody's, if it is not here. */
struct coord *coord_of(struct coords *cs, const struct coord_kind *kind, int32_t partition);
/* For each of a kind; nobody's is not among them. */
void coords_each(struct coords *cs, const struct coord_kind *kind, void (*cb)(struct coord *c, void *arg),
                 void *arg);

/* ---- for the kinds ---- */
/* One batch of these records; appended is called with the token when it is durable or has failed.
 * producer_id: of a transaction, else -1. Nothing is appended before coord_flush, which ends every step. */
struct coord_batch {
    uint64_t token;
    int64_t producer_id;
    int16_t producer_epoch;
};
void coord_append(struct coord *c, const struct coord_batch *as, int64_t now_ms, const struct batch_pair *v,
                  size_t n);
void coord_flush(struct coord *c);
/* Frees one that is gone and has nothing under way. */
void coord_close(struct coord *c);
/* By the loop's clock, in milliseconds; INT64_MAX: never. */
void coord_deadline(struct coord *c, int64_t mono_ms);

/* ---- requests ---- */
#define COORD_CALL_MAGIC 0x43434c31u
/* One question to the coordinator of one partition, from any shard; the caller's until done. */
struct coord_call {
    uint32_t magic;
    struct os_msg msg;
    struct arena arena; /* of this call: several may run on several shards at once */
    const struct coord_kind *kind;
    int32_t partition;
    /* On the partition's shard: asks the core, which answers by coord_call_answer, now or later. */
    void (*step)(struct coord_call *c, struct coord *at);
    /* There, too: nobody waits any more. NULL: it cannot be hurried. */
    void (*cancel)(struct coord_call *c, struct coord *at);
    const void *response;
    void (*done)(struct coord_call *c); /* at home, exactly once */
    /* At home, at most once and before done: the coordinator has what it needs of the request and keeps it
     * waiting. NULL: nobody wants to know. */
    void (*taken)(struct coord_call *c);
    void *arg;
    int home, shard; /* where it was sent from, and where to */
    struct os_msg taken_msg, cancel_msg;
    bool answered;   /* the response is at home */
    bool cancelling; /* cancel_msg is under way */
};
/* kind, step and done are set. */
void coord_call_send(struct broker *b, struct coord_call *c, int32_t partition);
void coord_call_answer(struct coord_call *c, struct shard *there, const void *response);
/* At home: done shall run soon. */
void coord_call_cancel(struct broker *b, struct coord_call *c);
/* The partition of a coordinator's topic that keeps a name; -1 while the topic does not exist. */
int32_t coord_partition(const struct broker *b, const char *topic, struct slice name);
/* The partitions of a coordinator's topic that no other node coordinates, in a; their number. */
int32_t coords_here(const struct broker *b, const char *topic, struct arena *a, int32_t **partitions);
/* The node that coordinates it; -1: none does now. */
int32_t coord_node(const struct broker *b, const char *topic, struct slice name);

#endif
