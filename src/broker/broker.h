/* What lives on one shard of a broker. */
#ifndef MOLDAU_BROKER_H
#define MOLDAU_BROKER_H

#include "broker/traffic.h"
#include "base/logline.h"
#include "broker/access.h"
#include "broker/audit.h"
#include "broker/tally.h"
#include "broker/tokens.h"
#include "conf/conf.h"
#include "ctl/ctl.h"
#include "ctl/image.h"
#include "net/net.h"
#include "part/cleaner.h"
#include "part/mover.h"
#include "part/scrub.h"
#include "quota/rate.h"

/* Facts fixed at start; shared by all shards, never written again. */
struct node {
    int32_t id;
    char cluster_id[64];
    struct log_dir {
        char *path;
        struct uuid id;
        bool clean;
        bool online; /* false: it could not be used at the start; its partitions stay offline */
    } * dirs;
    int dirs_n;
    int *locks, locks_n; /* the open .lock files of the directories */
    char *meta_dir;      /* of the metadata log: one of dirs, or a directory of its own */
    struct uuid meta_dir_id;
    bool formatted; /* by this start, and not by `storage format` */
    int64_t broker_epoch;
    struct uuid incarnation;
    struct client_security *peers_security;       /* towards other brokers; NULL: PLAINTEXT */
    struct client_security *controllers_security; /* towards controllers; the same */
};

struct checkpoints;
struct controller;
struct coords;
struct fetch_sessions;
struct followers;
struct insync;
struct nodes;
struct quotas;

/* A partition that was moved away, while a checkpoint on the disk may still say how far it was synced: if it
 * comes back, its new log must not be taken for the old one. */
struct bygone {
    struct list link;
    struct uuid topic_id;
    int32_t index;
    int64_t claimed;
    bool left_out; /* of the round under way */
};

struct broker {
    struct shard *shard;
    const struct node *node;
    struct conf conf; /* this shard's copy, dynamic layers included */
    struct image image;
    struct access access;
    struct audit audit;
    struct tokens tokens;
    struct parts parts;
    struct cleaner cleaner;
    struct mover mover;
    struct scrub scrub;
    struct net net;
    struct controller *ctl; /* shard 0 only */
    struct coords *coords;
    struct nodes *nodes;         /* NULL: no other broker was needed yet */
    struct followers *followers; /* NULL: nothing was followed yet */
    struct insync *insync;       /* NULL: no other node can follow */
    struct throttle {
        int64_t until_ns;       /* the rate is used up */
        struct quota_rate rate; /* shard 0: of all shards */
    } throttles[THROTTLE_SIDES_N];
    struct tally tally; /* what went wrong in groups of this shard */
    struct fetch_sessions *sessions;
    struct map queues;                     /* of share groups */
    struct share_sessions *share_sessions; /* NULL: there was none yet */
    struct share_asks *share_asks;         /* likewise */
    struct quotas *quotas;
    struct injections *injections; /* faults that a test asked for; NULL: not enabled */
    struct telemetry *telemetry;   /* shard 0; NULL until a client pushes its metrics */
    struct prng prng;
    uint64_t hash_seed; /* of tables whose keys clients choose */
    uint64_t next_member;
    uint64_t topics_version;   /* another one: a topic came, grew or went */
    int64_t pid_next, pid_end; /* block of producer ids to hand out */
    struct list pid_waiters;
    struct list passed; /* requests of other nodes for the controller, and their answers; shard 0 */
    int passed_n;
    struct list admissions; /* of records to transactions, on their way */
    bool pid_asked;
    struct timer tick;
    int64_t bytes_out; /* of records, in answers to fetches */
    struct traffic traffic;
    int64_t isr_shrinks, isr_expands, unclean_elections; /* since the start; shard 0 */
    int64_t retain_ns;                                   /* when retention is due next */
    bool retaining; /* the round of upkeep under way looks at retention too */
    size_t tick_at; /* where the round under way goes on in the map of partitions; 0: none is */
    const struct journal *journal; /* what an earlier run left; empty once every partition is open */
    struct list unopened;
    struct list bygones;
    struct list changes; /* of partitions, that the image has and this shard is about to have */
    struct os_msg changes_msg, *after_changes;
    struct timer reopen; /* armed while one of them waits for room */
    struct timer checkpoint_soon;
    bool checkpoint_failed; /* shard 0: the last one could not be written */
    bool checkpointing;     /* shard 0: one is under way; two would write over each other's files */
    bool checkpoint_again;  /* it was asked for meanwhile */
    struct os_msg checkpoint_msg;
    bool checkpoint_asked; /* that message is on its way to shard 0, or back */
    bool serving;
    bool isolated; /* part_isolated holds on some shard, so other brokers may have newer metadata */
    /* shard 0: a setting of this broker was written at run time, maybe with the value it had; may be NULL */
    void (*on_settings)(void *arg);
    /* the same, or one of all brokers */
    void (*on_limits)(void *arg);
    void *on_settings_arg;
    /* shard 0, in a cluster: metadata was applied, or another controller is active; may be NULL */
    void (*on_metadata)(void *arg);
    void *on_metadata_arg;
    /* shard 0: a token at this listener is signed by a key that is not known; may be NULL */
    void (*on_key_unknown)(void *arg, int listener);
    void *on_key_unknown_arg;
};

static inline struct broker *req_broker(struct req *r)
{
    return r->net->shard->broker;
}
/* The shard a partition lives on. */
int broker_part_shard(const struct broker *b, struct uuid topic_id, int32_t index);
/* The node that leads a partition, as this shard knows; -1: none, or there is no such partition. */
int32_t broker_leader(const struct broker *b, struct uuid topic_id, int32_t index);
/* dispatch: what is done with a request of a connection that lives here. */
void broker_init(struct broker *b, struct shard *s, const struct node *node, const struct conf *conf,
                 int files_max, void (*dispatch)(struct req *r));
void broker_fini(struct broker *b);
/* From here on image changes open and remove partitions. Opens those the image has; blocking. */
int broker_open_partitions(struct broker *b, const struct checkpoints *cp) MUST_USE;
/* home goes to shard 0 when this shard has what its image says: partitions are opened and removed, a few a
 * turn. One at a time. */
void broker_after_changes(struct broker *b, struct os_msg *home);
/* Writes everything on this shard. Blocking, at a stop; brokers_sync makes it durable. */
int broker_close_partitions(struct broker *b);
/* Takes the image's overrides of a broker (resource: its id, or "" for all) into conf's dynamic layer. */
void broker_apply_dynamic(struct broker *b, struct slice resource);
/* Gathers offsets from all shards and writes the checkpoint files on the pool; only shard 0 acts. */
void broker_write_checkpoints(struct broker *b);
/* The same from any shard: soon. */
void broker_ask_checkpoints(struct broker *b);
/* At a stop, when no loop runs any more: syncs the log directories, then nothing of any partition is ahead of
 * the disk; the number of those that failed. */
int brokers_sync(struct broker **all, int n) MUST_USE;
/* The same as broker_write_checkpoints at a stop, after the sync. */
int brokers_write_checkpoints_now(struct broker **all, int n) MUST_USE;
void broker_topic_conf(struct broker *b, const struct image_topic *t, struct conf_topic *out);

/* ---- partitions.c, for broker.c ---- */
void broker_init_partitions(struct broker *b);
/* Opens what the image has; the number of those that could not be. Blocking. */
int broker_open_all(struct broker *b, const struct checkpoints *cp);

/* ---- moves between log directories (moves.c) ---- */
/* The mover's commit: the metadata log says where p lies. */
void moves_commit(struct mover *m, struct part *p, int dir);
/* Among other nodes: the controller is told where a partition lies; m: whose move that ends, or NULL. */
void moves_tell(struct broker *b, struct uuid topic_id, int32_t index, int dir, struct mover *m);
/* ... or that this node cannot use its replica any more: another one leads. */
void moves_tell_lost(struct broker *b, struct uuid topic_id, int32_t index);
/* Begins moves anew that were under way when the broker ended. */
void moves_resume(struct broker *b);

/* ---- the controller's shell (controller.c) ---- */
/* A change of metadata, from any shard. Caller-owned until done, which runs on the shard that submitted.
 * build runs on shard 0 and may only look at c and what the op carries. */
#define CTL_OP_MAGIC 0x43544c31u
struct ctl_op {
    uint32_t magic;
    struct os_msg msg;
    int home;
    bool patient; /* when this node ceases to be the controller, it waits until it is known whether it came
                     about */
    struct list link;
    int err; /* when done: nothing of it came about. 0, ERR_KAFKA_STORAGE_ERROR: no room on the disk, or
              * ERR_UNKNOWN_SERVER_ERROR: the image would not take the records */
    void (*build)(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs);
    /* For what often changes nothing; NULL: it waits for its turn. While another change is under way, true
     * says that it is done. */
    bool (*aside)(struct ctl_op *op, struct broker *zero, struct ctl_now *now);
    void (*done)(struct ctl_op *op, struct shard *home);
};
void ctl_submit(struct broker *b, struct ctl_op *op);
/* The sentence that goes with op->err. */
struct slice ctl_op_why(const struct ctl_op *op);
/* Reads the metadata log and its snapshots in dir and applies them to all n images. Changes no file: a
 * directory that this code does not understand is refused with a sentence as it was. Before the shards run.
 */
int controller_open(struct broker *zero, struct image **images, int n, const char *dir,
                    struct strbuf *why) MUST_USE;
/* The first writes: records of a new cluster, this broker's registration, partitions taken over. */
int controller_start(struct broker *zero, struct image **images, int n, struct node *node,
                     struct strbuf *why) MUST_USE;
/* Instead of it where other nodes belong to the cluster: the metadata log is opened, and kraft_start goes on
 * in the loop. */
int controller_join(struct broker *zero, struct node *node, struct strbuf *why) MUST_USE;
bool controller_joins(const struct broker *zero);
/* A node of this cluster asks something over its own connection: it lives as long as that stands. Shard 0. */
void controller_node_seen(struct broker *zero, struct conn *c, int32_t node_id);
/* Whether this node is the active controller. Shard 0. */
bool controller_decides(const struct broker *zero);
/* Whether it is, and is making a change rather than replaying the log. */
bool controller_changing(const struct broker *zero);
/* This node's place in the quorum, even if it is the only node. Returns the end of its metadata log. Shard 0.
 */
struct raft_status;
int64_t controller_status(const struct broker *zero, struct raft_status *out);
/* Whether the quorum counts this node's vote. Shard 0. */
bool controller_has_voter(const struct broker *zero, int32_t node_id);
/* Whether the log shall say again what a broker does wrong: once a minute. Shard 0. */
bool controller_tells(struct broker *zero, int32_t broker_id);
/* In shard 0's loop, at its end: other nodes are not spoken to any more. */
void controller_leave(struct controller *c);
int controller_close(struct controller *c);
/* How far the metadata log has come: all of it is on the disk while no change is under way. Shard 0. */
struct controller_progress {
    int64_t end_offset;
    int32_t epoch;
    struct slice voters; /* a VotersRecord, borrowed; null: the quorum is static */
};
void controller_progress(const struct broker *zero, struct controller_progress *out);

/* ---- what clients are told ---- */
/* host and port that a broker advertises for this connection's listener. NULL: none, and those of another
 * listener are no help: they may be out of reach for who came by this one. */
const struct image_endpoint *broker_endpoint(const struct broker *b, const struct conn *c, int32_t node_id);
/* Creates topics that are missing and may be created by mention (Metadata, internal topics); then on home
 * shard. */
bool topic_is_internal(struct slice name);

#endif
