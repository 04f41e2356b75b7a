/* What the sources of tiered storage share. Everything runs on one shard, except for a job's `run`. */
#ifndef MOLDAU_TIER_INT_H
#define MOLDAU_TIER_INT_H

#include "part/remote.h"
#include "tier/checkpoint.h"
#include "tier/plan.h"
#include "tier/status.h"
#include "tier/tier.h"
#include "tier/worker.h"

#define TIER_TRAILS 4

/* A partition of this shard that has remote segments, or is tiered and hosted here. */
struct tier_part {
    struct tiers *tiers;
    struct tier_catalog catalog;
    bool known; /* the catalog has been current at some time since the start */

    /* ---- its next step (feed.c) ---- */
    struct list in_due; /* tiers.poked, or the list of its lane */
    uint64_t due_sync;  /* the first sync of the lane that began after it was poked */
    bool stepped_stale; /* it has had a step since, although the lane failed */
    struct timer again;

    /* ---- step.c ---- */
    struct tier_block copy, local_delete, remote_delete;
    int64_t opened_end;     /* of a lone broker's log, until it has been compared with the catalog; then -1 */
    int32_t opened_epoch;   /* earlier segments may be foreign */
    bool was_off;           /* its topic was seen with remote segments but without tiering */
    int64_t rolled_ns;      /* when local retention last rolled the log, or 0 */
    int64_t hold_until_ns;  /* local segments stay until then */
    int64_t await_until_ns; /* the same while a follower is out of sync; 0: none has skipped records */
    int64_t below_start_ns; /* since when local segments lie below the start offset; 0: none do */
    struct tier_anchor *anchor;
    struct tier_sighting *sighting;

    struct tier_upload *upload;
    int64_t unreadable_offset; /* after the local segment that could not be prepared, as the log says */
    struct list in_uploaders;  /* linked while it waits for its turn */
    struct tier_removal *removal;
    struct tier_total unremoved; /* segments that are being deleted, and whose objects are still there */
    struct tier_purge *purge;
    int64_t tiered_offset; /* the image's offset when its topic's tiering was last seen; 0: it never was */
    struct tier_seeding *seeding;
    struct tier_seed_wish { /* what the leader named when the catalog did not have it yet */
        int64_t offset, until_ns;
        int32_t epoch, leader_epoch;
    } seed_wish;

    /* ---- loss.c ---- */
    bool has_gap;
    struct strbuf gap_why;
    int64_t missed_below; /* a catalog that was forgotten began just below this offset; 0: that is settled */

    /* ---- reader.c ---- */
    struct tier_trail {
        int64_t next_offset; /* where a read has ended */
        int reads;           /* each of which began where the one before ended */
    } trails[TIER_TRAILS];
    int64_t missed_ns; /* when a read last found no segment, and asked for a step */
    int64_t tell_missed_ns;
    bool missing; /* that step has not come yet */
};

struct tiers {
    struct broker *b;
    struct map parts;
    struct tier_loss {
        size_t gaps_n; /* parts with has_gap */
        struct tier_notice {
            struct uuid id, topic_id;
            int32_t partition;
        } * notices; /* of the partitions of all shards */
        size_t notices_n, notices_cap;
        bool in_doubt;          /* events may be lost, and the topic has not been read since */
        int64_t doubt_until_ns; /* by then, the others have written their notices */
        char why[400];
    } loss;
    struct tier_counts counts;
    struct timer round;
    struct tier_workers workers;
    struct tier_feed *feed;
    struct tier_cache *cache;
    struct tier_checkpoint *checkpoint;
    struct list uploaders;
    int uploads_n;
    struct tiered_epoch *epochs; /* of the last tier_view */
    int epochs_cap;
};

/* ---- tiering.c ---- */
struct tier_part *tier_part_find(const struct tiers *t, struct uuid topic_id, int32_t index);
/* The same, but it is made if it is missing. */
struct tier_part *tier_part_of(struct tiers *t, struct uuid topic_id, int32_t index);
/* Frees it if it has no segments, no work, and nothing to remember. */
void tier_part_release(struct tier_part *tp);
/* Returns its partition if that is open, tiered and not faulted. */
struct part *tier_hosted(const struct tier_part *tp);
/* Valid until the next call, or a change of the log. */
struct tier_view tier_view(struct tier_part *tp, const struct part *p);
/* Returns the key of the segment's objects, on the heap. */
char *tier_key(const struct tier_part *tp, const struct tier_segment *s);
/* Asks for a step after a delay, unless one comes earlier. */
void tier_poke_in(struct tier_part *tp, int64_t ms);
/* Returns the time of the next attempt after so many failures, on the monotonic clock, and asks for a step
 * then. */
int64_t tier_back_off(struct tier_part *tp, int failures);
static inline int64_t tier_now_ns(const struct tiers *t)
{
    return os_mono_ns(t->b->shard->os);
}

/* ---- feed.c ---- */
struct tier_feed *tier_feed_new(struct tiers *t, struct tier_positions take);
void tier_feed_free(struct tier_feed *f);
/* Asks for a step of tp, once its catalog has everything that was committed before this call. */
void tier_poke(struct tier_part *tp);
/* Reads all partitions of the metadata topic to their ends. */
void tier_feed_sync_all(struct tier_feed *f);
/* During a current step: proposes an event. Another step follows, and sees in the catalog whether it counted.
 */
void tier_emit(struct tier_part *tp, const struct tiered_event *e);
void tier_emit_state(struct tier_part *tp, struct uuid segment, enum tiered_state state);
/* Whether this node leads the partition of the metadata topic that has the events of tp. */
bool tier_feed_leads(const struct tier_part *tp);
/* Returns why the events of tp cannot be read or written, if that has been so for a while; otherwise NULL. */
const char *tier_feed_why(const struct tier_part *tp);
/* Returns whether every partition of the metadata topic has been read to its end at some time. If not,
 * *failing says whether one of the others has been failing for a while; it may be NULL. */
bool tier_feed_has_read_all(const struct tier_feed *f, bool *failing);
/* Returns whether more than events_max events were applied since the last pause, or the first of a lane. */
bool tier_feed_has_news(const struct tier_feed *f, size_t events_max);
/* Keeps all catalogs as they are until tier_feed_resume, and returns a copy of the positions. */
struct tier_positions tier_feed_pause(struct tier_feed *f);
void tier_feed_resume(struct tier_feed *f);

/* ---- loss.c ---- */
/* Called with every event that is read, whichever shard it belongs to. */
void tier_loss_apply(struct tiers *t, const struct tiered_event *e);
/* The metadata topic may have lost events. */
void tier_loss_suspect(struct tiers *t);
/* The same, and the catalogs are about to be cleared and read again. */
void tier_loss_reset(struct tiers *t);
/* Part of each current step. p is NULL unless the partition is hosted. */
void tier_loss_step(struct tier_part *tp, struct part *p);
/* Returns whether events of any partition may be lost, and not given up. */
bool tier_loss_is_open(struct tiers *t);
/* Returns whether uploaded local segments must stay, and if so sets tp->local_delete. */
bool tier_loss_holds(struct tier_part *tp);

/* ---- checkpoint_file.c ---- */
/* Fills the catalogs, and returns the positions that they stand for; none if there is no usable file. */
struct tier_positions tier_checkpoint_load(struct tiers *t);
/* Begins to write one, if enough has changed. */
void tier_checkpoint_consider(struct tiers *t);
void tier_checkpoint_free(struct tier_checkpoint *c);

/* ---- step.c, and the kinds of work that a step advances ----
 *
 * A step derives everything from the catalog, the log and the outcome of jobs, so it may run at any time. It
 * is *current* if the catalog was read to its end after the poke. Only a current step emits or deletes. */
void tier_step(struct tier_part *tp, bool current);
/* Takes a lone broker's partition offline if its log has lost records that the catalog has. */
void tier_check_end(struct tier_part *tp, struct part *p);
/* Keeps the local segments for a while, so that a follower that skips the uploaded ones finds the rest. */
void tier_await_follower(struct part *p);
void tier_anchor_free(struct tier_anchor *a);
/* Returns whether the local copy of this remote segment may go. Otherwise another step follows. */
bool tier_sighting_step(struct tier_part *tp, const struct tier_segment *s);
void tier_sighting_rest(struct tier_part *tp);
void tier_sighting_free(struct tier_sighting *x);
/* p is NULL unless this node may upload for it. */
void tier_upload_step(struct tier_part *tp, struct part *p);
/* It cannot go on for now, so other partitions get its turn. */
void tier_upload_rest(struct tier_part *tp);
/* Returns the id of the upload under way, or NULL. */
const struct uuid *tier_upload_id(const struct tier_part *tp);
void tier_upload_free(struct tier_upload *u);
/* Deletes what a leader no longer needs. */
void tier_removal_step(struct tier_part *tp, const struct tier_view *v);
/* Deletes all segments of a topic that is gone, or no longer tiered. */
void tier_purge_step(struct tier_part *tp);
/* Forgets finished work that this node may not go on with. */
void tier_removal_rest(struct tier_part *tp);
void tier_removal_free(struct tier_removal *r);
void tier_purge_free(struct tier_purge *x);

/* ---- reader.c, seed.c ---- */
extern const struct part_remote tier_remote;
int tier_seed(struct part *p, int64_t offset, int32_t epoch);
/* Forgets a download that nobody has asked for lately. */
void tier_seeding_rest(struct tier_part *tp);
void tier_seeding_free(struct tier_seeding *x);

#endif
