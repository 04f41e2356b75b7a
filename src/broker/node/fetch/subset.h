/* A shard's subset of a fetch set. It stays subscribed to its partitions, so that a fetch reads only those
 * that have changed. A wait takes two messages for the shard that ends it, and three for each other one.
 *
 *   AT HOME --fetch_subset_send--> READING (on its shard) --fetch.read_done--> AT HOME
 *           --fetch_subset_arm---> ARMED --its partitions gain enough, or fetch_subset_recall--> READING
 *                                       --fetch_subset_disarm--> AT HOME
 *
 * Home is the shard that has the set. The fields of a subset and its parts belong to home, or while it is
 * away to the subset's shard, unless they are noted as that shard's alone. */
#ifndef MOLDAU_FETCH_SUBSET_H
#define MOLDAU_FETCH_SUBSET_H

#include "fetch/set.h"
#include "log/txn_index.h"
#include "log/verify.h"
#include "part/subscription.h"

/* A partition that exists, with the results of its last read. */
struct fetch_part {
    /* The response's fields come first and together, since another core reads them. */
    int err;
    int32_t nearer; /* a replica in the consumer's rack, from which it shall read; -1: it reads here */
    int64_t high_watermark, last_stable, log_start;
    struct kp_fetch_response_epoch_end_offset diverging; /* epoch -1: it does not */
    struct log_range range;      /* bytes > 0: it has records. They are in `copy`, or else in seg */
    struct aborted_txns aborted; /* of the range, for readers of committed records */
    const uint8_t *copy;
    /* Until the partition changes, a read at this offset finds the same results and no records; -1: there is
     * no such offset. */
    int64_t settled_offset;
    struct fetch_want *want; /* NULL: the part is dropped */
    struct fetch_subset *subset;
    struct fetch_part *next_dropped;
    int64_t purge_point; /* for a follower that is below it; otherwise 0 */
    int64_t
        awaited_below; /* for a follower that gets later records: part.awaited_below; otherwise INT64_MAX */
    bool damaged;      /* for a follower: this log is */
    bool listed;
    bool express; /* its range counts against fetch.express_bytes */
    bool remote;  /* its offset is in tiered storage */
    bool pending; /* and is being downloaded */
    bool trimmed; /* the follower has records that were deleted here */
    bool undated; /* the follower's request may be too old to confirm a coordinator, unlike its next one */

    /* ---- its shard's alone ---- */
    struct part_subscription subscription;
    bool unverified; /* the pool has to check its range */
    int check_rc;    /* and its result */
    struct log_check check;
    struct list in_changed;
    struct log_place place; /* where the last read ended */
    int64_t gained_bytes;   /* since then */
    int64_t end_offset;     /* of the log at that read, or at the one before it was passed over */
    struct log_place end_place;
    int64_t backlog_bytes; /* when this READ began */
};

struct fetch_subset {
    int shard_id;
    int members_n;
    /* The listed parts: all that are not settled, and all that this request has read. */
    struct fetch_part **parts;
    int parts_n, parts_cap;
    struct fetch_part *dropped; /* their shard has to free them */
    struct fetch *fetch;
    bool away;     /* home's alone: it is ARMED or READING */
    bool current;  /* this request has seen the changes that were made before it */
    bool recalled; /* a recall has ended its wait */
    int64_t wanted_bytes;
    struct os_msg read, recall;
    bool recall_reads; /* travels with `recall` */
    struct log_warm lookup;
    struct os_job warm; /* brings cold ranges into the page cache, so that sendfile does not wait in a loop */
    char why[96];       /* the last read of warm that failed */
    uint8_t *copies;    /* of small ranges; made on that shard, freed at home */
    /* READ under way: the next partition, what may still be taken, and whether nobody has taken yet. */
    int at;
    int64_t budget, express_budget;
    bool first;
    int64_t unread_bytes;
    struct fetch_found {
        int64_t bytes;
        int64_t unread_bytes; /* they count toward min_bytes, but the response cannot have them */
        int files_n;          /* ranges that hold a segment */
        bool urgent;          /* something is to be told at once */
        bool pending;         /* something is being downloaded */
    } found;                  /* by the last READ */

    /* ---- its shard's alone ---- */
    struct shard *shard; /* NULL before the first READ */
    struct list changed; /* struct fetch_part, since the last READ began */
    int32_t min_bytes;   /* of that READ */
    int64_t gained_bytes, awaited_bytes;
    struct part_presence presence;
};

static inline bool fetch_part_settled(const struct fetch_part *x)
{
    return x->settled_offset >= 0 && x->settled_offset == x->want->offset;
}
/* Adds it to subset.parts, unless it is there. */
void fetch_part_list(struct fetch_part *x);
/* Makes the next READ read it. */
void fetch_part_invalidate(struct fetch_part *x);

/* ---- at home ---- */
struct fetch_subset *fetch_subset_new(int shard_id);
/* All its parts must have been dropped. */
void fetch_subset_free(struct fetch_subset *fs, struct shard *home);
struct fetch_part *fetch_part_new(struct fetch_subset *fs, struct fetch_want *w);
void fetch_part_drop(struct fetch_part *x);
/* Empties subset.parts. The caller must list the unsettled ones again. */
void fetch_subset_unlist(struct fetch_subset *fs);
/* Begins a request, after the set has taken its changes. */
void fetch_subset_begin(struct fetch_subset *fs, struct fetch *f);
/* Returns whether home knows of anything for a READ to do. It does not see the changes on other shards. */
bool fetch_subset_outdated(const struct fetch_subset *fs, const struct shard *home);
/* Sends a READ. fetch.read_done may run before this returns. */
void fetch_subset_send(struct fetch_subset *fs, struct shard *home);
/* Lets its shard begin a READ once its partitions have gained so many bytes, or changed in another way.
 * fetch.read_done does not run before this returns. */
void fetch_subset_arm(struct fetch_subset *fs, struct shard *home, int64_t bytes);
/* For the home shard's own subset. Returns true if it was ARMED, and is now at home. */
bool fetch_subset_disarm(struct fetch_subset *fs) MUST_USE;
/* For that of another shard: brings it home, with or without a READ. If one has begun already,
 * fetch.recall_missed runs as well. */
void fetch_subset_recall(struct fetch_subset *fs, struct shard *home, bool reads);

/* ---- on its shard ---- */
/* Begins a READ: invalidates the parts that have changed, and sorts subset.parts as the response has them. */
void fetch_subset_collect(struct fetch_subset *fs, struct shard *s);
/* Lets a follower's request count for all settled parts. Those that it has changed must have been read. */
void fetch_subset_confirm(struct fetch_subset *fs, const struct shard *s);
/* Called at the end of a part's read. */
void fetch_part_subscribe(struct fetch_part *x, struct part *p);

#endif
