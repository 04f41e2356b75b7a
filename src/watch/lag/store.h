/* What is known of consumer groups and the topics they read: the newest log end offsets of each partition and
 * the last commits of each group in it, its window. A pure core: events go in, structures are looked at; no
 * clock, no I/O. Times are Unix milliseconds, offsets and lags messages.
 *
 *   log end of a partition ---> topic: `intervals` log ends a partition, newest last
 *   commit (its order is its offset in __consumer_offsets) ---> group: topic: partition: window, newest last
 *   owner, clear owners, deletions, expiry
 *   a round of measurements (measure.h) ---> each partition's lag, which is read through observe.h
 *
 * A commit counts only once a log end of its partition is known, so log ends are told first; LAG_NO_LOG_END
 * asks the shell to look at the topic and to tell the commit again. A topic that was made anew under its old
 * name (another topic id) is told as deleted first, or its new log ends stand beside old commits.
 *
 * Invariants (lag_store_check):
 *  1. A window's commits have rising orders, and there are at most `intervals`.
 *  2. Names are held once; a name lives as long as somebody refers to it.
 *  3. groups_n and partitions_n count the groups and the entries in their lists of partitions. */
#ifndef MOLDAU_LAG_STORE_H
#define MOLDAU_LAG_STORE_H

#include "base/map.h"
#include "lag/gap.h"
#include "lag/pace.h"
#include "lag/unread.h"

#define LAG_UNKNOWN UINT64_MAX /* lag of a commit that came late: what the log end was is not known */

#define LAG_RETENTION_REFUSED INT64_MIN

struct lag_name { /* of a group, topic, host or client; equal texts are one object */
    uint64_t hash;
    uint32_t refs, n;
    char s[]; /* zero-terminated */
};
/* There are `intervals` of them for each partition of each group, so each byte counts. */
struct __attribute__((packed, aligned(4))) lag_commit {
    int64_t offset;
    int64_t order;       /* offset in its partition of __consumer_offsets; any rising number will do */
    int64_t time_ms;     /* the commit's own */
    uint64_t lag;        /* at that moment; LAG_UNKNOWN */
    uint32_t observed_s; /* when it was told here */
};
struct lag_partition {          /* of a group */
    struct lag_commit *commits; /* oldest first, room for `intervals`; NULL: no commit, no owner so far */
    int commits_n;
    uint16_t polled_n;    /* the newest commits, if they only stand in for those of the offsets topic */
    uint8_t share_idle_n; /* rounds since a share group last advanced, up to a limit */
    /* ---- the round that is under way ---- */
    bool fetched : 1;   /* `next` is the coordinator's offset, rather than the window's */
    bool committed : 1; /* the offsets topic has delivered a commit */
    int64_t next;       /* the next position */
    int32_t share_lag;  /* as the coordinator reported it; -1: it did not */
    /* ---- the last round ---- */
    uint8_t gap;          /* enum lag_gap */
    bool measured;        /* position and lag are set; with a gap, they are from an earlier round */
    uint16_t share_start; /* the low bits of a share group's start offset, enough to see it move */
    int64_t position, lag;
    struct lag_name *owner, *client; /* host and client id of the member that has it; NULL: nobody */
    struct unread *unread; /* NULL: what is unread came within the last minute, if there is anything */
};
/* A group in a whole topic, made anew each minute (outlook.h). Seconds to read what is unread, at the speed
 * of the last minute, where it takes longest; the rolling ones are the same over some minutes. */
struct lag_minute {
    int64_t time_ms;
    uint64_t sum, max;
    float max_s, rolling_max_s;
    int64_t behind_ms;                  /* of the worst partition; -1: not known of one */
    int64_t ends, offsets;              /* log ends and committed offsets, added up */
    int64_t produced, consumed;         /* since the minute before */
    int32_t partitions_n;               /* with a commit */
    enum unread_fate fate, fate_before; /* of the worst partition, and a minute ago */
    int64_t lost_ms;
    bool known;   /* all of its lag was measured */
    bool failed;  /* a failure prevented that */
    bool untimed; /* neither the speed nor the age is known in some partition, so the seconds are too few */
};
struct lag_group_topic {
    struct lag_name *name;
    struct lag_minute minute;
    struct lag_partition *partitions;
    int32_t partitions_n; /* as many as the topic had when the group was last heard of */
    enum lag_gap gap;     /* of all its partitions */
    int64_t confirmed_ms; /* when its offsets were last known */
    bool has_new_partition; /* the coordinator has named one that the metadata lacks */
};
struct lag_group {
    struct lag_name *name;
    struct lag_group_topic *topics; /* sorted by name */
    int topics_n, topics_cap;
    int64_t last_commit_ms; /* for expiry */
    int32_t source;         /* its partition of the offsets topic; -1: not known */
    bool share;
    /* ---- the round that is under way ---- */
    bool listed;
    enum lag_gap reply;
    /* ---- the last round ---- */
    enum lag_gap gap, gap_worst;   /* of its offsets; also of its partitions */
    bool denied;                   /* the login may not describe it */
    bool loading;                  /* its windows are incomplete */
    bool polled; /* the offsets topic is behind, so its commits do not replace polled ones */
    bool unlisted, unlisted_twice; /* its coordinator replied, but did not list it */
};
/* A group or topic that an alarm or scaler names. Brokers leave out of their lists what a login may not see,
 * so these are requested by name. */
enum lag_kind { LAG_GROUP, LAG_TOPIC };
struct lag_expected {
    struct lag_name *name;
    int refs;
    enum lag_gap gap; /* why it may exist although the store lacks it */
    /* ---- of a group ---- */
    bool listed;
    enum lag_gap reply;
    int32_t members_n; /* when it was last described */
};
struct lag_log_ends { /* of one partition */
    const int64_t *v; /* oldest first */
    int n;            /* 0: none is known yet */
};
struct lag_topic {
    struct lag_name *name;
    int64_t *ends; /* `intervals` places a partition */
    uint16_t *ends_n;
    uint8_t *gaps; /* enum lag_gap: why a partition's newest log end is not from the last round */
    int cluster;
    int64_t *starts; /* log start offsets; -1: not known. NULL: none is */
    int32_t partitions_n;
    int64_t retention_ms; /* -1: unlimited, or not known yet; or LAG_RETENTION_REFUSED */
    bool unlimited;       /* retention is known to delete nothing, by age or by size */
    bool sized;           /* retention.bytes is known to apply */
    struct pace pace;     /* how the log ends moved */
};
struct lag_cluster {
    char *name;
    struct map topics; /* struct lag_topic by name */
    struct map groups; /* struct lag_group by name */
    struct lag_topic *refreshing; /* got the last log end, and will probably get the next; may be NULL */
    struct map expected[2];       /* struct lag_expected by name, for each enum lag_kind */
    struct map forgotten;         /* by lag_store_forget */
    /* Rounds measure its lags. Otherwise commits and log ends count as simultaneous, as in a replay. */
    bool watched;
    bool starting;                   /* the first lags may still count the markers of transactions */
    bool awaits_coordinator;         /* one is missing, but it is too early for a warning */
    bool full;                       /* this round has found more than the store takes */
    bool at_risk;                    /* the last refresh found unread records at risk */
    enum lag_gap gap;                /* why groups may be missing */
    int64_t measured_ms, expires_ms; /* of the last round that reached a broker, and of the last; or 0 */
};

typedef bool lag_wants_cb(const void *arg, struct slice group);
struct lag_store_config {
    int intervals;           /* commits in a window; 0: 10 */
    int64_t min_distance_ms; /* a commit that follows the last one sooner takes its place */
    int64_t expire_group_ms; /* without a commit for so long a group is forgotten; 0: never */
    int64_t patience_ms;     /* the evaluator's; 0: a minute */
    int64_t notice_ms;       /* how often notifiers evaluate a group; 0: there are none */
    int64_t groups_max;      /* in all clusters; 0: 100,000. One more is refused, and told in the log once */
    int64_t partitions_max;  /* of all groups together; 0: 1,000,000 */
    lag_wants_cb *wants;     /* which groups are watched; NULL: all */
    const void *wants_arg;
    uint64_t seed; /* random, so that nobody can choose names whose hashes meet */
    bool burrow;   /* merge, forget and expire exactly as Burrow does, oddities included (docs/BURROW.md) */
};
struct lag_store {
    struct lag_store_config config;
    struct lag_cluster *clusters; /* in the order they were added; an index stays */
    int clusters_n;
    struct map names;
    int64_t groups_n, partitions_n;
    int64_t unread_n; /* partitions whose unread records are followed */
    bool full_told;
};

void lag_store_init(struct lag_store *s, const struct lag_store_config *config);
void lag_store_fini(struct lag_store *s);
/* Returns the cluster's index; that of the one of this name if there is one. */
int lag_store_add_cluster(struct lag_store *s, const char *name);
/* -1: no such cluster. */
int lag_store_cluster(const struct lag_store *s, struct slice name);
/* The same, or else the only one whose name differs in case alone. */
int lag_store_cluster_like(const struct lag_store *s, struct slice name);

/* What became of an event. */
enum lag_taken {
    LAG_TAKEN,
    LAG_OLD,        /* older than the window reaches, known already, or past the group's expiry */
    LAG_UNWANTED,   /* the group is not watched */
    LAG_NO_LOG_END, /* nothing is known of that partition: look at the topic, then tell it again */
    LAG_FULL,       /* groups_max or partitions_max */
};

/* The log end offset of one partition; partitions_n is how many the topic has. Told again at each refresh. */
enum lag_taken lag_store_log_end(struct lag_store *s, int cluster, struct slice topic, int32_t partition,
                                 int32_t partitions_n, int64_t offset);
/* The log end could not be fetched. */
void lag_store_log_gap(struct lag_store *s, int cluster, struct slice topic, int32_t partition,
                       int32_t partitions_n, enum lag_gap gap);
/* Its log start offset, and for how long the topic keeps its records (-1: for ever). They are told after log
 * ends, and have no effect on topics without any. */
void lag_store_log_start(struct lag_store *s, int cluster, struct slice topic, int32_t partition,
                         int64_t offset);
void lag_store_retention(struct lag_store *s, int cluster, struct slice topic, int64_t retention_ms,
                         bool unlimited, bool sized);
/* All log ends of a refresh have been told: what is unread is followed from here (outlook.h). */
void lag_store_refreshed(struct lag_store *s, int cluster, int64_t now_ms);
/* A look at the log from a committed offset on has shown when the first record there is from (-1: not known),
 * and up to where there is nothing but markers of transactions (0: there are records). Where the group has
 * gone on meanwhile it says nothing. */
void lag_store_looked(struct lag_store *s, int cluster, struct slice group, struct slice topic,
                      int32_t partition, int64_t offset, int64_t time_ms, int64_t markers_end,
                      int64_t now_ms);
/* Commits that were known before a restart, oldest first, of a partition whose last one has been heard of
 * again: they go where their orders say. Those of a log that ends before them are not taken. */
void lag_store_restore(struct lag_store *s, int cluster, struct slice group, struct slice topic,
                       int32_t partition, const struct lag_commit *commits, int n);
struct lag_commit_event {
    struct slice group, topic;
    int32_t partition;
    int64_t offset, order;
    int64_t time_ms;
    int32_t source; /* the partition of the offsets topic */
};
enum lag_taken lag_store_commit(struct lag_store *s, int cluster, const struct lag_commit_event *e,
                                int64_t now_ms);
static inline int64_t lag_commit_observed_ms(const struct lag_commit *c)
{
    return (int64_t)c->observed_s * 1000;
}
static inline int64_t lag_topic_start(const struct lag_topic *t, int32_t partition)
{
    return t && t->starts && partition >= 0 && partition < t->partitions_n ? t->starts[partition] : -1;
}
/* The member that has a partition: its host and client id. */
enum lag_taken lag_store_owner(struct lag_store *s, int cluster, struct slice group, struct slice topic,
                               int32_t partition, struct slice host, struct slice client_id, int64_t now_ms);
/* The group has a new generation: owners are told anew. */
void lag_store_clear_owners(struct lag_store *s, int cluster, struct slice group);
void lag_store_delete_topic(struct lag_store *s, int cluster, struct slice topic);
/* What one member had, by the names that lag_store_owner was told. */
void lag_store_clear_member(struct lag_store *s, int cluster, struct slice group, struct slice host,
                            struct slice client_id);
/* The group's offset there has expired or was deleted. An old deletion, which later commits may follow, does
 * not override a measurement. */
void lag_store_delete_partition(struct lag_store *s, int cluster, struct slice group, struct slice topic,
                                int32_t partition, bool old);
/* topic.p == NULL: the whole group. A group that has no topic left goes, too. */
void lag_store_delete_group(struct lag_store *s, int cluster, struct slice group, struct slice topic);
/* The same, and rounds do not bring it back before its next commit. */
void lag_store_forget(struct lag_store *s, int cluster, struct slice group, struct slice topic);
/* Forgets groups that have expired; cheap enough for once a minute. */
void lag_store_expire(struct lag_store *s, int64_t now_ms);

/* Each call of lag_store_expect takes a reference, which lag_store_unexpect or lag_store_fini drops. */
void lag_store_expect(struct lag_store *s, int cluster, enum lag_kind kind, struct slice name);
void lag_store_unexpect(struct lag_store *s, int cluster, enum lag_kind kind, struct slice name);
struct lag_expected *lag_store_expected(const struct lag_store *s, int cluster, enum lag_kind kind,
                                        struct slice name);

/* Lists sorted by name, on the heap: free them, not what they point to. They hold until the next event. */
struct lag_topic **lag_store_topics(const struct lag_store *s, int cluster, int *n);
struct lag_group **lag_store_groups(const struct lag_store *s, int cluster, int *n);
/* The groups that read a topic. */
struct lag_group **lag_store_readers(const struct lag_store *s, int cluster, struct slice topic, int *n);

/* NULL: there is none. */
const struct lag_topic *lag_store_topic(const struct lag_store *s, int cluster, struct slice name);
/* Also NULL, and forgotten, if it has expired. */
const struct lag_group *lag_store_group(struct lag_store *s, int cluster, struct slice name, int64_t now_ms);
const struct lag_group_topic *lag_group_topic(const struct lag_group *g, struct slice topic);
struct lag_log_ends lag_topic_ends(const struct lag_store *s, const struct lag_topic *t, int32_t partition);
/* When the first record that the group has not read, at `offset`, was appended. *at_least: it is older than
 * that, and nobody has looked at one before it. */
int64_t lag_unread_time(const struct lag_topic *t, const struct lag_partition *p, int32_t partition,
                        int64_t offset, int64_t end, int64_t now_ms, bool *at_least);
/* Call this before a pass over all partitions. Their newest commits lie far apart and have left the CPU's
 * cache since the last pass, so loading them together is faster than waiting for each in turn. */
void lag_prefetch_commits(const struct lag_group_topic *t);

/* The name that stands for a text, kept until it is dropped as often as it was taken. NULL may be held
 * and dropped. */
struct lag_name *lag_name_get(struct lag_store *s, struct slice text);
void lag_name_drop(struct lag_store *s, struct lag_name *n);
static inline void lag_name_hold(struct lag_name *n)
{
    if (n) n->refs++;
}
static inline struct slice lag_name_slice(const struct lag_name *n)
{
    return n ? slice_of(n->s, n->n) : slice_of("", 0);
}

/* The heap that all of it takes. */
size_t lag_store_bytes(const struct lag_store *s);
/* Asserts the invariants. */
void lag_store_check(const struct lag_store *s);

#endif
