/* Consumer groups (KIP-848): members say what they read, the coordinator says who has which partition, and
 * each member moves to its new share by itself. Private to src/broker/core/grp.
 *
 *   group:   Empty, Assigning (its epoch is ahead of the assignment's), Reconciling (a member is behind),
 * Stable
 *
 *   member:            target has it all, or the rest is free
 *          +-------------------------------------------------------------+
 *          |                                                             v
 *     REVOKING --gave up what it was to--> next assignment is worked out --> STABLE --newer target--+
 *          ^                                    |        ^                                          |
 *          |  it must give something up first   |        |  some of it is still another's           |
 *          +------------------------------------+---> WAITING <-------------------------------------+
 *
 * Invariants
 * 1. k->owners has exactly the partitions that members are assigned or have to give up: each has one owner.
 * 2. A change of state is marked dirty and logged in the same step (grp_consumer_log); its answer, and every
 * later one of the group, waits for that append. If it fails the whole state is logged again with the next
 * change.
 */
#ifndef MOLDAU_GRP_CONSUMER_H
#define MOLDAU_GRP_CONSUMER_H

#include "grp/assign.h"
#include "grp/grp_int.h"

enum grp_place { GRP_PLACE_STABLE, GRP_PLACE_REVOKING, GRP_PLACE_WAITING }; /* as the records have them */
enum { GRP_LEFT = -1, GRP_LEFT_STATIC = -2 };                               /* member epochs */

enum { DIRTY_MEMBER = 1, DIRTY_TARGET = 2, DIRTY_CURRENT = 4, DIRTY_EPOCH = 8, DIRTY_ASSIGNMENT = 16 };

struct grp_reader {
    struct list in_group;
    struct slice id, client_id, client_host;
    struct slice instance_id, rack_id, regex, assignor; /* p == NULL: none */
    struct slice *topics;                               /* by name, in their order, each once */
    size_t topics_n;
    int32_t rebalance_timeout_ms, epoch, previous_epoch;
    enum grp_place place;
    struct grp_tps assigned, revoking, target;
    /* One that speaks the classic protocol. */
    bool classic;
    int32_t session_timeout_ms;
    struct grp_protocol *protocols;
    size_t protocols_n;
    struct grp_timer session, rebalance;
    unsigned dirty;
    struct list in_changed;
    bool described; /* its metadata record was there: while loading */
};
struct grp_owner {
    struct grp_tp tp;
    struct grp_reader *member;
};
/* A regular expression that members subscribe by, and the topics that it fitted. */
struct grp_regex {
    struct list in_group;
    struct slice text;
    struct slice *topics;
    size_t topics_n;
    uint64_t version; /* of the topics it was held against */
    int64_t at_ms, at_mono_ms;
    bool dirty;
};
struct grp_consumer {
    int32_t epoch, assignment_epoch; /* assignment_epoch -1: there was none */
    int64_t assigned_ms, hash;       /* hash: of what the subscribed topics were when the epoch began */
    uint64_t version;                /* of the topics when that was last looked at */
    struct list members;             /* struct grp_reader, oldest first */
    size_t members_n;
    /* The last target, if the uniform assignor made it for members that all read alike; otherwise zero. */
    struct grp_even {
        int32_t epoch;
        size_t members_n, partitions_n;
    } even;
    struct map by_id, by_instance, owners;
    struct list regexes;
    struct list changed;     /* the members that are dirty */
    unsigned dirty;          /* DIRTY_EPOCH, DIRTY_ASSIGNMENT */
    bool all_dirty;          /* an append failed */
    bool classic_goes;       /* the record of the classic group that it was must go */
    bool partition_metadata; /* an older broker's record is there, and goes with the group */
};

/* The next write has these records of m. */
static inline void grp_dirty(struct grp_group *g, struct grp_reader *m, unsigned what)
{
    if (!m->dirty) list_push_back(&g->consumer->changed, &m->in_changed);
    m->dirty |= what;
}

/* grp_consumer.c: the group as data */
struct grp_consumer *grp_consumer_new(struct grp_group *g);
void grp_consumer_free(struct grp_shard *s, struct grp_group *g);
struct grp_reader *grp_reader_find(const struct grp_group *g, struct slice id);
struct grp_reader *grp_reader_static(const struct grp_group *g, struct slice instance_id);
/* Whether the group has no room for this member. A known instance takes the place of its old member. */
bool grp_consumer_is_full(const struct grp_shard *s, const struct grp_group *g, struct slice id,
                          struct slice instance_id);
struct grp_reader *grp_reader_new(struct grp_group *g, struct slice id, struct slice instance_id);
void grp_reader_instance(struct grp_group *g, struct grp_reader *m, struct slice instance_id);
/* Its partitions are free, its timers off. */
void grp_reader_forget(struct grp_shard *s, struct grp_group *g, struct grp_reader *m);
/* Likewise, and the log is told of it with the next write. */
void grp_reader_remove(struct grp_shard *s, struct grp_group *g, struct grp_reader *m);
/* Another id for the same member: the log forgets the old one with the next write. */
void grp_reader_rename(struct grp_group *g, struct grp_reader *m, struct slice id);
void grp_names_free(struct slice **at, size_t *n);
void grp_names_set(struct slice **at, size_t *n, const struct slice *from, int32_t from_n);
bool grp_names_equal(const struct slice *a, size_t n, const struct slice *b, size_t b_n);
struct grp_regex *grp_regex_find(const struct grp_group *g, struct slice text);
void grp_regex_set(struct grp_group *g, struct slice text, const struct slice *topics, int32_t n);
void grp_regex_free(struct grp_regex *x);
void grp_regex_drop_unused(struct grp_group *g);
/* Makes a set of what stands in v, which it takes. */
struct grp_tps grp_tps_of(struct grp_tp *v, size_t n);
bool grp_tps_equal(const struct grp_tps *a, const struct grp_tps *b);
const struct grp_reader *grp_owner_of(const struct grp_group *g, const struct grp_tp *tp);
/* What a member holds from now on; takes both. */
void grp_reader_hold(struct grp_group *g, struct grp_reader *m, struct grp_tps assigned,
                     struct grp_tps revoking);
void grp_consumer_own_all(struct grp_group *g); /* after loading */
/* Whether two members have the same subscription, as most members of a group do. a may be NULL. */
bool grp_reads_alike(const struct grp_reader *a, const struct grp_reader *b);
/* The topics of all members, in g->topics. */
void grp_consumer_subscriptions(struct grp_group *g);

/* grp_reconcile.c: towards the target */
/* What a member says that it has. */
struct grp_owned {
    bool told;
    struct grp_tps tps;
};
enum { GRP_MOVED = 1, GRP_REASSIGNED = 2 }; /* something about m changed; also what it is assigned */
int grp_reconcile(struct grp_group *g, struct grp_reader *m, const struct grp_owned *owned);
void grp_assign_target(struct grp_ctx *c, struct grp_group *g);
/* Returns true if the assignment interval has passed, or the clock was set back. */
bool grp_assignment_is_due(const struct grp_ctx *c, int64_t assigned_ms, int32_t interval_ms);
/* A shortcut for the most common change: m has joined members that all read what it reads, and the topics are
 * as they were. Begins the next epoch with the target that grp_assign_target would make. Returns false, and
 * does nothing, in any other case. */
bool grp_assign_newcomer(struct grp_ctx *c, struct grp_group *g, struct grp_reader *m);

/* grp_heartbeat.c: a member's way on after it said something. reads: its subscription or the group's assignor
 * has changed. GRP_MOVED... */
int grp_advance(struct grp_ctx *c, struct grp_group *g, struct grp_reader *m, const struct grp_owned *owned,
                bool reads);
void grp_session_restart(struct grp_ctx *c, struct grp_group *g, struct grp_reader *m);
/* Members were removed: the others are to share what they had, at the next heartbeat of any; and if only
 * classic members are left, the group is theirs. Logged. */
void grp_members_left(struct grp_ctx *c, struct grp_group *g, bool consumers);

/* grp_migrate.c: classic members of a consumer group, and groups that change their kind */
void grp_classic_join(struct grp_ctx *c, struct grp_group *g);
void grp_classic_sync(struct grp_ctx *c, struct grp_group *g);
int grp_classic_heartbeat(struct grp_ctx *c, struct grp_group *g);
/* *consumer: it did not speak the classic protocol. */
int grp_classic_leave(struct grp_ctx *c, struct grp_group *g, struct slice id, struct slice instance_id,
                      bool *consumer);
bool grp_may_upgrade(const struct grp_ctx *c, const struct grp_group *g);
/* False: a member's subscription cannot be read, and the group is as it was. */
bool grp_upgrade(struct grp_ctx *c, struct grp_group *g);
/* There are members, and all of them are classic. */
bool grp_may_downgrade(const struct grp_ctx *c, const struct grp_group *g);
void grp_downgrade(struct grp_ctx *c, struct grp_group *g);

/* grp_consumer_record.c */
void grp_consumer_log(struct grp_ctx *c, struct grp_group *g);
void grp_consumer_log_tombstones(struct grp_ctx *c, struct grp_group *g);
int grp_consumer_load(struct grp_ctx *c, int16_t type, struct kp_reader *key, struct slice value,
                      struct arena *a);

#endif
