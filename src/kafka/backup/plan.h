/* Chooses and reads the records for a restore:
 *
 *     backup_plan_open(&plan, store, moment, why);    then set `wanted` in the topics
 *     backup_plan_make(&plan, why);                   reads the indexes
 *     backup_plan_replay(&plan, &visitor, why);       reads the batches
 *
 * Each partition is cut at one offset. Transactions that the cuts split are aborted in all of their
 * partitions; settle.c explains how they are found. */
#ifndef MOLDAU_BACKUP_PLAN_H
#define MOLDAU_BACKUP_PLAN_H

#include "backup/format.h"
#include "kp/batch_head.h"

/* At most one is set. With neither, it is the newest point. */
struct backup_moment {
    int64_t step;    /* of a point; 0: none */
    int64_t time_ms; /* 0: none */
};

struct backup_part {
    struct backup_topic *topic;
    int32_t index;
    int64_t start, end;  /* the offsets to restore; backup_plan_make may lower the end */
    int64_t next;        /* where a replay goes on. It begins at `start`, and the caller may change it */
    int64_t bytes;       /* of the chunks that hold those offsets */
    int64_t oldest_ms;   /* the newest timestamp in the first of them; -1: there is none */
    int64_t newest_ms;   /* in any of them */
    int32_t batch_bytes; /* none of their batches is larger */
    void *arg;           /* the caller's */
    const char *loss; /* with lists_packs: names the first pack that lacks one of those chunks, or is NULL */
    /* ---- why it may differ from the source at the moment ---- */
    int64_t read_ms;     /* not 0: the point could not read it; see kp_backup_point_partition */
    bool ends_early;     /* the moment lies before a point that does not continue it */
    bool has_holes;      /* records that the moment may have had were removed before they were copied */
    bool hides_older;    /* the batch at which it is cut has older ones behind it */
    int64_t undone_from; /* the first record that the source has committed, and a restore does not */
    bool transactional;
    /* ---- private ---- */
    int64_t stream;
    int64_t certain_end; /* the records below existed at the moment, whatever their timestamps say */
    int64_t copied_end;  /* the chunks must reach this far, for the markers beyond the end */
    int64_t indexed_end; /* how far they do */
    bool is_new;         /* only the point after the moment has it */
    bool was_cut;        /* in the last chunk that was surveyed */
    int64_t uncut_end;
    struct slice origin; /* of the batches below own_offset */
    int64_t own_offset;
    struct backup_dropped *dropped;
    int dropped_n, dropped_cap;
};
struct backup_topic {
    const struct kp_backup_point_topic *stored;
    struct backup_part *parts;
    int32_t parts_n;
    bool compacted, mirrored; /* in either point around the moment */
    bool wanted;              /* set by the caller */
    void *arg;                /* the caller's */
};

struct backup_plan {
    struct store *store;
    struct backup_catalog catalog;
    struct kp_backup_point point; /* gives the groups, ACLs and quotas */
    int64_t step;                 /* of that point */
    struct kp_backup_point later; /* with by_time, the first one after the moment */
    int64_t time_ms;              /* of the moment */
    bool by_time;                 /* the moment lies before a point, so timestamps decide */
    struct backup_topic *topics;  /* sorted by name */
    int32_t topics_n;
    bool tells_committed; /* set by the caller before backup_plan_make, to use backup_batch_is_committed */
    bool lists_packs;     /* likewise, to find each partition's `loss` */
    bool damaged;         /* making or replaying the plan has failed because of the backup itself */
    /* ---- results of backup_plan_make ---- */
    int64_t aborted;      /* commit markers that become abort markers */
    int64_t estimated;    /* producers whose transactions only a pause between their markers tells apart */
    struct i64s doubtful; /* the ids of all producers whose transactions only clocks tell apart */
    bool transactional;
    bool held_back; /* the transactions are those of the point, because a wanted partition ends there */
    /* ---- private ---- */
    struct arena arena;
    struct map streams;
    int64_t last_step;
};

/* Zero the plan first, and close it in any case. */
int backup_plan_open(struct backup_plan *p, struct store *s, struct backup_moment moment,
                     struct strbuf *why) MUST_USE;
/* Fails if the indexes do not cover a wanted partition. Moves the point's groups to the positions that the
 * restored transactions have committed. */
int backup_plan_make(struct backup_plan *p, struct strbuf *why) MUST_USE;
void backup_plan_close(struct backup_plan *p);
/* Returns NULL if the plan has no such topic. */
struct backup_topic *backup_plan_topic(const struct backup_plan *p, struct slice name);
/* Returns the partition that a position is in, or NULL if that is not wanted. */
struct backup_part *backup_plan_part(const struct backup_plan *p, const struct kp_backup_point_position *x);

struct backup_visitor {
    /* Gets whole, verified batches, in the order of their offsets. The first may begin below part->start. */
    int (*batches)(void *arg, struct backup_part *part, struct slice batches, struct strbuf *why);
    /* The batches stay valid until this is called, every few megabytes and at the end. May be NULL. */
    int (*release)(void *arg, struct strbuf *why);
    void *arg;
};
/* Visits the wanted partitions from `next` to `end`, until a call fails. */
int backup_plan_replay(struct backup_plan *p, const struct backup_visitor *v, struct strbuf *why) MUST_USE;
/* Whether a read_committed consumer of the restored partition would get this batch's records. */
bool backup_batch_is_committed(const struct backup_part *part, const struct batch_head *h);

#endif
