/* Streams groups: the first member brings a topology, the coordinator derives tasks from it and assigns them,
 * and each member moves to its target by itself. Private to src/broker/core/grp.
 *
 *   group:   Empty -> NotReady (topics are missing) -> Assigning -> Reconciling -> Stable
 *
 *   member (streams_reconcile):
 *            STABLE --new target--> REVOKING --released its tasks--> WAITING --others released--> STABLE
 *
 * Invariants
 * 1. k->held points to exactly the tasks that members are assigned or revoking. A member gets a task only if
 *    no other member of its process holds it, and as an active task only if it is active nowhere else.
 * 2. A request is checked completely before it changes anything. Each change is logged in the same step.
 * After a failed append, the next write has the whole group.
 * 3. Once loaded, a group with members has a topology, which does not change. */
#ifndef MOLDAU_STREAMS_INT_H
#define MOLDAU_STREAMS_INT_H

#include "grp/grp_kind.h"
#include "grp/streams.h"
#include "kp/streams_group_member_metadata_record.h"
#include "kp/streams_group_topology_record.h"

/* For %.*s. A message must fit into a string of the protocol, however long a client's names are. */
#define STREAMS_TEXT(s) (int)min_size((s).n, 1000), (const char *)(s).p

/* ---- streams_topology.c ---- */
struct streams_topic {
    struct slice name;
    const struct kp_streams_group_topology_value_topic_info *internal; /* NULL: not ours to create */
    bool source, repartition;
    int32_t fixed;                /* the partition count that the application chose; 0: none */
    struct streams_input *inputs; /* where it is read */
    int32_t found, wanted;        /* partitions that it has and should have; 0: none */
};
struct streams_input {
    struct streams_topic *topic;
    struct streams_sub *sub;
    struct streams_input *next; /* of the topic */
};
struct streams_sub {
    const struct kp_streams_group_topology_value_subtopology *spec;
    struct streams_input *inputs; /* source topics, then repartition topics */
    int32_t inputs_n, tasks;
    struct heap_node turn; /* while partition counts are derived */
};
struct streams_topology {
    struct arena arena;
    struct slice bytes;                          /* equal topologies have equal bytes */
    struct kp_streams_group_topology_value spec; /* sorted by subtopology id */
    struct streams_sub *subs;                    /* in the same order */
    struct streams_topic *topics;                /* sorted by name */
    size_t topics_n;
    /* Results of streams_topology_plan. */
    bool planned, ready;
    uint64_t version; /* of the world */
    int64_t hash;
    enum streams_status status; /* unless ready */
    struct strbuf detail;
};
/* Both return NULL, with a sentence in why, if the topology is too large or contradicts itself. */
struct streams_topology *streams_topology_new(struct kp_streams_group_topology_value *spec,
                                              struct strbuf *why);
struct streams_topology *streams_topology_from(const struct kp_streams_group_heartbeat_request_topology *q,
                                               struct strbuf *why);
void streams_topology_free(struct streams_topology *t);
/* Derives tasks and internal topics from the cluster's topics, if those have changed. */
void streams_topology_plan(struct streams_topology *t, const struct grp_world *w);
void streams_topology_missing(const struct streams_topology *t, struct arena *a, struct streams_reply *r);
/* The index of a subtopology, or -1. */
int32_t streams_sub_find(const struct streams_topology *t, struct slice id);
struct streams_topic *streams_topic_find(const struct streams_topology *t, struct slice name);

/* ---- streams_tasks.c ---- */
/* As in Kafka 4.4, warm-up tasks can be reported but are never assigned. */
enum streams_role { STREAMS_ACTIVE, STREAMS_STANDBY, STREAMS_WARMUP };
struct streams_task {
    enum streams_role role;
    int32_t sub, partition;
    int32_t epoch; /* of an assigned active task: since when */
    union {
        const struct streams_member *holder; /* of a task in k->held */
        int64_t offset;                      /* of a member's report */
    };
};
/* A set, once it is sorted by role, subtopology and partition. */
struct streams_tasks {
    struct streams_task *v;
    size_t n, cap;
};
void streams_tasks_add(struct streams_tasks *s, struct streams_task task);
void streams_tasks_add_all(struct streams_tasks *s, enum streams_role role, int32_t sub,
                           const int32_t *partitions, int32_t n);
/* Removes duplicates, and returns a task that had one or NULL. */
const struct streams_task *streams_tasks_sort(struct streams_tasks *s);
void streams_tasks_clear(struct streams_tasks *s);
const struct streams_task *streams_tasks_find(const struct streams_tasks *s, enum streams_role role,
                                              const struct streams_task *task);
size_t streams_tasks_common(const struct streams_tasks *a, const struct streams_tasks *b);
bool streams_tasks_equal(const struct streams_tasks *a, const struct streams_tasks *b);
/* The tasks of one role by subtopology, as messages list them. Everything is copied to the arena. */
struct streams_run {
    struct slice id;
    int32_t sub, n, *partitions, *epochs;
};
struct streams_run *streams_runs(struct arena *a, const struct streams_topology *t,
                                 const struct streams_tasks *s, enum streams_role role, int32_t *n);
/* Each message has its own type for a list of task ids. These fill and read such a list and its count. */
#define STREAMS_LIST_FILL(list, a, t, s, role)                                                               \
    do {                                                                                                     \
        const struct streams_run *runs_ = streams_runs(a, t, s, role, &list##_n);                            \
        (list) = arena_zalloc(a, (size_t)list##_n, sizeof *(list));                                          \
        for (int32_t i_ = 0; i_ < list##_n; i_++) {                                                          \
            (list)[i_].subtopology_id = runs_[i_].id;                                                        \
            (list)[i_].partitions = runs_[i_].partitions;                                                    \
            (list)[i_].partitions_n = runs_[i_].n;                                                           \
        }                                                                                                    \
    } while (0)
#define STREAMS_LIST_READ(list, t, s, role)                                                                  \
    for (int32_t i_ = 0; i_ < list##_n; i_++)                                                                \
    streams_tasks_add_all(s, role, streams_sub_find(t, (list)[i_].subtopology_id), (list)[i_].partitions,    \
                          (list)[i_].partitions_n)

/* ---- streams_assign.c ---- */
struct streams_seat { /* a member, as the assignor sees it */
    struct slice process;
    const struct streams_tasks *before, *offsets;
    struct streams_tasks after; /* the result, which the caller frees */
};
/* t is ready, and n is not 0. */
void streams_assign(const struct streams_topology *t, int32_t standbys, struct streams_seat *seats, size_t n);

/* ---- streams_group.c ---- */
enum streams_place { STREAMS_STABLE = 1, STREAMS_REVOKING, STREAMS_WAITING }; /* as in the records */
enum { STREAMS_LEFT_STATIC = -2 };                                            /* a member epoch */
struct streams_member {
    struct list in_group;
    struct slice id;
    struct kp_streams_group_member_metadata_value meta; /* points into meta_bytes and meta_arena */
    struct slice meta_bytes;
    struct arena meta_arena;
    int32_t epoch, previous_epoch;
    enum streams_place place;
    struct streams_tasks assigned, revoking, target;
    struct streams_tasks offsets, end_offsets;  /* of its local state, as it reported them; not logged */
    struct slice target_record, current_record; /* while loading, since the topology may come later */
    struct grp_timer session, rebalance;
};
struct streams_group {
    struct streams_topology *topology;
    int32_t epoch, assignment_epoch;
    int64_t assigned_ms; /* 0: the next assignment need not wait */
    /* A change in any of these starts a new group epoch. */
    int64_t hash;
    int32_t validated_epoch, standbys; /* validated_epoch: of the topology; -1: it was not ready */
    struct slice rack_tags;
    struct list members;
    struct map by_id, by_instance, held;
    struct grp_timer delay; /* of the first assignment */
    int32_t endpoints_epoch;
    struct slice shutdown_by; /* p == NULL: no member has asked for it */
    bool rewrite;             /* an append failed */
};
extern const struct grp_kind streams_kind;
/* NULL if g is NULL or of another kind. */
static inline struct streams_group *streams_of(const struct grp_group *g)
{
    return g && g->kind == &streams_kind ? g->of_kind : NULL;
}
static inline int32_t streams_next_epoch(int32_t epoch)
{
    return epoch < INT32_MAX ? epoch + 1 : epoch;
}
void streams_group_new(struct grp_shard *s, struct grp_group *g);
void streams_conf(const struct grp_ctx *c, struct slice group, struct conf_group *out);
/* Updates g->topics after the first member came or the last one left. */
void streams_subscribe(struct grp_group *g);
struct streams_member *streams_member_find(const struct grp_group *g, struct slice id);
struct streams_member *streams_member_static(const struct grp_group *g, struct slice instance_id);
struct streams_member *streams_member_new(struct grp_group *g, struct slice id);
/* Copies meta, which may point into m->meta. Returns whether it differs. */
bool streams_member_describe(struct grp_group *g, struct streams_member *m,
                             const struct kp_streams_group_member_metadata_value *meta);
void streams_member_rename(struct grp_ctx *c, struct grp_group *g, struct streams_member *m, struct slice id);
/* Takes both sets. */
void streams_member_hold(struct grp_group *g, struct streams_member *m, struct streams_tasks assigned,
                         struct streams_tasks revoking);
void streams_member_free(struct grp_shard *s, struct grp_group *g, struct streams_member *m);
/* Removes a member and begins a new epoch. */
void streams_member_fence(struct grp_ctx *c, struct grp_group *g, struct streams_member *m);
/* Computes the target assignment of the group's epoch. */
void streams_retarget(struct grp_ctx *c, struct grp_group *g);
/* Moves m towards its target. owned: NULL if it did not say. Returns whether its assignment changed. */
bool streams_reconcile(struct grp_ctx *c, struct grp_group *g, struct streams_member *m,
                       const struct streams_tasks *owned);

/* ---- streams_record.c ---- */
void streams_log_topology(struct grp_ctx *c, struct grp_group *g);
void streams_log_epoch(struct grp_ctx *c, struct grp_group *g);
void streams_log_assignment_epoch(struct grp_ctx *c, struct grp_group *g);
void streams_log_member(struct grp_ctx *c, struct grp_group *g, const struct streams_member *m);
void streams_log_target(struct grp_ctx *c, struct grp_group *g, const struct streams_member *m);
void streams_log_current(struct grp_ctx *c, struct grp_group *g, const struct streams_member *m);
void streams_log_gone(struct grp_ctx *c, struct grp_group *g, struct slice member_id);
/* Ends every step that may have changed the group. */
void streams_log_end(struct grp_ctx *c, struct grp_group *g);
void streams_log_tombstones(struct grp_ctx *c, struct grp_group *g);
/* Ignores the records of other kinds of groups. */
int streams_load(struct grp_ctx *c, int16_t type, struct kp_reader *key, struct slice value, struct arena *a);
/* Decodes a member's assignment records. Returns false if the member is incomplete. */
bool streams_member_restore(struct grp_group *g, struct streams_member *m);

#endif
