/* A partition on its shard: the log, its producers, its high watermark, and those who wait for it.
 *
 * Everything here runs on the partition's own shard. Appends of one turn are written together by part_flush
 * (called from parts_end_of_turn); replies that need a sync wait for the group's fdatasync on the pool. */
#ifndef MOLDAU_PART_H
#define MOLDAU_PART_H

#include "base/i64s.h"
#include "conf/conf.h"
#include "kp/batch.h"
#include "log/log.h"
#include "part/gather.h"
#include "part/health.h"
#include "part/producers.h"
#include "part/trash.h"
#include "repl/isr.h"
#include "shard/shard.h"

struct parts; /* of a shard */
struct journal;

/* The values of moldau.ack.sync: which acknowledgements wait for disks. */
enum part_sync {
    PART_SYNC_NEVER,
    PART_SYNC_AUTO,     /* those with acks=all, if no follower is in sync */
    PART_SYNC_REPLICAS, /* those with acks=all, on every replica */
    PART_SYNC_ALWAYS
};

/* The purpose of a sync of a partition's files. Each lane has its own queue and limit (sync.c). */
enum sync_lane { SYNC_FOR_ACK, SYNC_FOR_JOURNAL, SYNC_FOR_PILE, SYNC_FOR_UPKEEP, SYNC_LANES_N };

#define PART_MAGIC 0x50415254u

/* Of replicas whose copying is slowed (replica/throttle.h): where the records leave, where they come in. */
enum throttle_side { THROTTLE_LEADER, THROTTLE_FOLLOWER, THROTTLE_SIDES_N };

/* What this node does for a partition. A partition opens as a leader; part_take_duty changes that. */
enum part_role {
    PART_LEADER,     /* it accepts appends and decides the high watermark */
    PART_FOLLOWER,   /* it copies from the node part.leader */
    PART_LEADERLESS, /* no node leads, so it neither appends nor copies */
};

/* The state of the present leader's log, as last reported to this follower. */
enum leader_health { LEADER_UNHEARD, LEADER_WHOLE, LEADER_DAMAGED };

struct part {
    /* ---- what it is ---- */
    uint32_t magic; /* long-lived things that travel in messages have one: who leads to one that is gone is
                       stopped */
    struct uuid topic_id;
    char *topic; /* name */
    int32_t index;
    int dir;          /* of log.dirs */
    const char *root; /* that directory's path, borrowed for good */
    struct parts *home;
    struct conf_topic cfg;
    bool doomed; /* on its way out */
    int pins;    /* work under way elsewhere that needs it */

    /* ---- the records ---- */
    struct log *log;
    struct producers producers;
    int64_t high_watermark; /* only part_advance moves it */

    /* ---- who leads it (replicas.c) ---- */
    enum part_role role;
    int32_t leader; /* node; -1: none */
    int32_t leader_epoch;
    struct isr *isr;       /* of a leader with followers; NULL: it has none */
    struct list in_insync; /* linked while another ISR is about to be asked for (replica/insync.c) */
    struct follow *follow; /* of a follower, the broker's: how it copies */
    bool throttled[THROTTLE_SIDES_N];
    bool replicated; /* it has other replicas */

    /* ---- who waits (part.c): struct part_append, in offset order but for held ---- */
    struct list wait_flush, wait_sync, wait_replicas;
    struct list watches;
    struct list subscriptions; /* subscription.h */
    struct list held;          /* while `holding`: a move to another directory is about to end */
    bool holding;
    struct list in_dirty; /* linked while appends wait for part_flush */

    /* ---- syncing its files (sync.c) ---- */
    struct list in_syncs;       /* linked while it waits for its turn */
    enum sync_lane lane;        /* in which it waits */
    int64_t synced_seg;         /* the segment in which the last sync ended */
    int64_t synced_pos;         /* and the position in it */
    struct part_syncer *syncer; /* NULL: no sync runs */
    /* Writes with acks=all may wait for the records below. A leader tells its followers, which sync no
     * others. */
    int64_t awaited_below;
    int64_t urgent_below; /* the end of the last append that waits for a sync, and is not patient */
    bool in_wide_request; /* an append with siblings has come since the journal was last asked */
    struct gather gather; /* for the syncs that appends wait for */
    struct timer gather_timer;
    int64_t sync_began_ns;    /* of the latest one */
    struct timer flush_timer; /* flush.ms: armed while records wait for it */
    int64_t flush_target;     /* it has fired, and everything below this is being synced; otherwise 0 */
    int64_t root_name;        /* the number of the directory's own name in its root: see parts.roots */
    int64_t names_synced;     /* log_names_made when the directory was last synced */
    int64_t aborts_synced;    /* log_aborts_made, likewise */
    bool upkeep;             /* the next sync also keeps what a start after a crash would have to read anew */
    int64_t snapshot_offset; /* of the newest .snapshot; 0: none */
    int64_t older_snapshot;  /* the one before, kept in case a crash spoils the newest; 0: none */
    int64_t snapshot_pos;    /* up to where in the active segment the newest one knows its batches */

    /* ---- what the recovery-point checkpoint says of it ---- */
    int64_t claimed;  /* at most: a start after a crash believes that everything below is on the disk */
    int64_t claiming; /* the same of the round that is being written */
    /* The log start that a DeleteRecords waits for, that a checkpoint under way has, and that the last had.
     */
    int64_t start_wanted, start_keeping, start_kept;
    uint32_t start_failures; /* of those checkpoints */
    int64_t start_listed;    /* the start that its inventory had when a checkpoint last synced it */
    int64_t cut_offset;      /* the log is cut here as soon as nothing above is claimed; -1: it is not */
    int64_t reopen_offset;   /* it was cut here, and waits for space to be opened again; otherwise -1 */
    bool reopen_wipes;       /* the files that are still there have to be removed first */

    /* ---- the journal (commit.c) ---- */
    struct list in_commit;  /* linked while it waits for the next round */
    struct list in_half[2]; /* linked while that half of the journal has what its files may not */
    int64_t half_end[2];    /* up to which offset */
    int64_t sync_due;       /* the journal waits for a sync of the files up to this offset */
    uint64_t journal_cut;   /* its entries up to this frame are void; 0: none are */
    int large_rounds;       /* how many of its latest rounds in a row took a large write */
    int64_t durable_offset; /* everything below is on the disk, in the files or in the journal, if it is not
                             * below log_synced_offset */
    int64_t durable_seg, durable_pos; /* where that is; segment -1: not known */
    int64_t owed;    /* a journal of an earlier run has what its files may not, up to here; 0: none has */
    bool committing; /* a round has it */
    int64_t gap_end; /* offsets were skipped below this one; the journal cannot restore across a gap */

    /* ---- tiered storage (remote.h) ---- */
    uint32_t arrivals;           /* counts the downloads that have ended */
    int64_t leader_start_offset; /* of a follower: as of the last fetch in this epoch, or -1 */

    /* ---- compaction, moves, scrub (cleaner.h, mover.h, scrub.h) ---- */
    int64_t clean_offset; /* compacted below; -1: not known */
    bool cleaning;        /* the cleaner works on it */
    /* The timer of the cleaner or mover that is reading the segments, or NULL. Retention waits for it. */
    struct timer *reader;
    bool files_wanted;   /* that reader must let go, and no other may begin (part_claim_files) */
    bool retention_owed; /* a check of retention has met that reader */
    int idle_pins;       /* those of `pins` that need no file */
    bool uncleanable;    /* damage was found; until the next start */
    bool no_room_to_clean;
    struct move *move;   /* NULL: it stays where it is */
    int64_t admitted_ns; /* when purge_admit last agreed in this leader epoch; 0: never */
    int64_t purge_point; /* purge.h; 0: nothing was purged */

    /* ---- what stands in its way (fault.c) ---- */
    const char *fenced;                 /* what is for good, in snake_case; NULL: nothing. See part_fenced */
    int64_t awaited_ns, awaited_offset; /* appends have waited since then for a sync beyond it; 0: none has */
    int64_t dropped_from, dropped_to;   /* span the committed offsets that it discarded for a leader */
    bool dropped_are_saved;             /* they were a mirror's, which has set them aside */
    const char *full;                   /* what the last write lacked, likewise; the next one may find it */
    bool full_told;                     /* and the log says so */
    bool read_found;                    /* the read under way has found batches (part/read.h) */
    bool read_failed;                   /* the last read */
    bool read_told;                     /* and the log says so */
    int64_t full_told_ns, read_told_ns; /* when it last did; 0: never */
    int64_t lost_told_ns;               /* when the controller was last told that it cannot be written */
    int64_t dispensable_ns;             /* it is damaged, and enough others are in sync since then; or 0 */

    /* ---- its health (health.h) and repair (host/repair.h) ---- */
    enum replica_health health;
    int64_t missing_from, missing_to; /* synced offsets that the log lacked when it was opened */
    bool missing_end_unknown;         /* after a crash: the log may have gone beyond missing_to */
    bool missing_are_lost;            /* this replica became the leader without them */
    int64_t skip_to;                  /* of such a leader: new records begin here (part_skip_lost) */
    int64_t damaged_below; /* the end of the last range that is damaged or missing; 0: none is known */
    int64_t damaged_from;  /* while there is one, the start of the first such range */
    bool damage_unfenced;  /* some of it lies behind no fence, so a truncation does not end it */
    int64_t lost_start;    /* its start offset before it lost its first segments; otherwise -1 */
    int64_t suspected_ns;  /* when scrub_suspect last checked it; 0: never */
    struct {
        int64_t first_ns, last_ns;
    } failed_reads;     /* the latest series without a long pause */
    int64_t repair_end; /* the leader's high watermark when the new copy began; 0: not known */
    enum leader_health leader_health;
    char *old_files;       /* the directory to which a repair has moved its old log; NULL: there is none */
    bool caught_up;        /* this log has reached a leader's high watermark since it was opened */
    int64_t found_told_ns; /* when the controller was last told that it is usable again; 0: never */
    int64_t blocking_ns;   /* since then, its damage may have kept an eligible replica out; 0: it has not */
    struct repair_obstacle obstacle;
};

struct parts {
    struct shard *shard;
    struct log_files files;
    struct timer cache_trim;           /* armed while files.cache holds memory */
    struct trash trash, segment_trash; /* directories do not wait for the pauses of segments */
    struct map map;
    struct list dirty;
    enum part_sync sync;
    int64_t producer_expire_ms;
    int64_t lag_max_ns; /* replica.lag.time.max.ms */
    int64_t
        silent_ns; /* a follower that is silent for so long the controller has fenced, or it cannot tell */
    int64_t
        lapsed_silent_ns;    /* in its place once this broker's session has ended, which may be a short one */
    int64_t confirm_ns;      /* followers fetch at least twice in this time */
    int64_t session_ends_ns; /* the controller may fence this broker from then on */
    /* The in-sync replicas of p should be others: called as often as that is seen. NULL: nobody can ask. */
    void (*isr_wanted)(struct part *p);
    /* p cannot be written, for good or until there is room, or it can be again: other replicas may go on
     * meanwhile. Called as often as that is seen. NULL: there are none. */
    void (*writable_changed)(struct part *p);
    /* More of a follower's log has become durable. NULL: nobody waits for that. */
    void (*copy_synced)(struct part *p);
    const struct part_remote *remote; /* NULL: the broker has no remote store */
    struct sync_queue {
        int running_n, running_max;
        struct list waiting; /* struct part */
    } syncs[SYNC_LANES_N];
    struct timer syncs_again; /* armed while no file is left for them */
    /* Of each log directory: names that this shard knows of, and how many of them are surely on the disk. One
     * sync of the directory does for all that were there before it. */
    struct part_root {
        int64_t names, synced;
        struct commit *commit; /* NULL: nobody has asked for one */
    } * roots;
    int64_t journal_bytes; /* of this shard's region in each, 0: none; set after parts_init */
    struct parts *(*parts_of)(struct shard *s); /* likewise; to be called on that shard */
    struct list writers;                        /* of the journal files that this shard owns (writer.h) */
    uint64_t journal_sequence; /* of the last frame in any of them, or in those of earlier runs */
    uint64_t journal_cut;      /* of the partition that was removed last, for any that may be its successor */
    int roots_n;
    int owing_n;             /* so many partitions need a journal of an earlier run */
    void (*paid)(void *arg); /* called once, when none does */
    void *paid_arg;
    int64_t messages_in, bytes_in; /* appended since the start */
    int64_t uncut_bytes;           /* of them, since a turn was cut for their sake */
    int64_t copied_bytes;          /* the part of bytes_in that came from leaders */
    struct kp_unpack *unpack;      /* these look into compressed batches; made when first needed */
    struct record_scan *scan;
    size_t check_at; /* where parts_check goes on in map */
};

static inline bool part_leads(const struct part *p)
{
    return p->role == PART_LEADER;
}

/* Batches with a lower leader epoch were imported (part/import.h). */
static inline int32_t part_own_epoch(const struct part *p)
{
    return p->index < p->cfg.imported_partitions ? p->cfg.own_epoch : 0;
}

/* Everything below is on the disk. */
static inline int64_t part_durable(const struct part *p)
{
    return max_i64(log_synced_offset(p->log), p->durable_offset);
}

/* Whether everything below offset is. If not, a sync is asked for: ask again later. */
bool part_durable_to(struct part *p, int64_t offset);

/* One batch to append; caller-owned until done is called, exactly once. */
struct part_append {
    struct list link;
    struct slice records;    /* writable memory; header fields are patched in place */
    int32_t timeout_ms;      /* for acks_all: how long the replicas may take; 0: as long as they like */
    bool acks_all, internal; /* internal: from the broker itself; control batches and no client checks */
    bool patient;            /* its sender goes on without the response, so its sync may wait for company */
    bool has_siblings;       /* its request has batches for other partitions too */
    bool unsynced;           /* with acks_all: wait for the replicas, but not for the disk */
    int8_t
        transaction_version; /* of a marker: from 2 on each transaction has an epoch of its own (KIP-890) */
    /* out */
    int err;
    const char *why;      /* static text or NULL */
    int32_t *bad_records; /* heap, the records to blame; whoever is done with the append frees them */
    int bad_records_n;
    bool unordered; /* the offset deltas of an uncompressed batch's records do not count up */
    /* The batch, compressed anew; freed by the partition. If the caller sets it, it has validated the batch.
     */
    uint8_t *owned;
    int too_large; /* set by a caller that has compressed it anew in vain: the error, which needs no repeat */
    int64_t producer_id; /* of a batch that waits to be written, -1: none; with what was known before it */
    struct producer_was producer_was;
    int64_t base_offset, last_offset, append_time_ms, log_start_offset;
    struct part *part;  /* while it waits for replicas */
    struct timer timer; /* then, too */
    int64_t until_ns;
    void (*done)(struct part_append *a, struct shard *s);
    /* Optional, and called at most once: the replicas take long, and `records` is no longer needed. */
    void (*stalled)(struct part_append *a, struct shard *s);
};

/* Fires once when the high watermark passes offset, or the partition goes away or changes its leader; unlink
 * with part_unwatch. */
struct part_watch {
    struct list link;
    int64_t offset;
    int32_t leader_epoch;
    bool remote; /* it also fires when part.arrivals is no longer this: */
    uint32_t arrivals;
    void (*fire)(struct part_watch *w, struct shard *s);
};

void parts_init(struct parts *ps, struct shard *s, enum part_sync sync, int64_t producer_expire_ms,
                int files_max);
/* Frees all partitions; their files stay. No request or job may be under way. */
void parts_fini(struct parts *ps);
struct part *parts_find(const struct parts *ps, struct uuid topic_id, int32_t index);
/* Writes this turn's appends, moves high watermarks, releases those who wait. */
void parts_end_of_turn(struct parts *ps);
bool parts_idle(const struct parts *ps);
/* Asserts what must be true between turns of some partitions, others each time. For checked builds. */
void parts_check(struct parts *ps);
/* To be called after part_open: puts back what the journal of an earlier run has and the log does not.
 * Neither that nor what the log had is synced: the journal has to stay until parts.paid. Blocking. */
int part_restore(struct part *p, const struct journal *j, int64_t start_offset) MUST_USE;
/* Asks for the syncs after which no partition needs those journals. */
void parts_pay(struct parts *ps);

/* Opens or creates the partition's directory under root. Blocking (files); cut gets a sentence if recovery
 * cut. */
int part_open(struct parts *ps, const char *root, int dir, struct uuid topic_id, const char *topic,
              int32_t index, const struct conf_topic *cfg, int32_t leader_epoch, bool leaderless,
              struct log_open_opts *o, struct part **out) MUST_USE;
void part_configure(struct part *p, const struct conf_topic *cfg);
void part_append(struct part *p, struct part_append *a);

/* ---- replicas (replicas.c) ---- */
/* What the controller says of a partition: ids of nodes, borrowed for the call. */
struct part_duty {
    int32_t self, leader, leader_epoch, partition_epoch;
    const int32_t *replicas, *in_sync;
    int32_t replicas_n, in_sync_n;
};
/* Leads or follows from here on. Appends that wait are refused when it leads no more. */
void part_take_duty(struct part *p, const struct part_duty *d);
/* A follower asks the leader for what comes at offset: it has all below. It composed the request no earlier
 * than made_after_ns. ERR_UNKNOWN_LEADER_EPOCH if it is not a replica. */
int part_followed(struct part *p, int32_t id, int64_t broker_epoch, int64_t offset,
                  int64_t made_after_ns) MUST_USE;
/* Whether a leader has recent evidence that it has not been replaced: every in-sync follower fetched within
 * parts.confirm_ns. Below min.insync.replicas, replicas outside the set can be elected too (KIP-966), so the
 * broker's session with the controller must also be running. */
bool part_confirmed(const struct part *p);
/* For a caller that has just found it unconfirmed, and writes nothing meanwhile. Only a write would make a
 * silent follower lag, so this asks to remove those that have been silent for replica.lag.time.max.ms. */
void part_shed_silent(struct part *p);
/* The log was compacted below this offset; -1 means unknown. If it has since become shorter, the records that
 * will take those offsets do not count as compacted. */
void part_note_compacted(struct part *p, int64_t offset);
/* Fewer replicas are in sync than min.insync.replicas. */
bool part_under_min(const struct part *p);
/* KIP-207: until a new leader's followers have fetched, its high watermark may be below the old leader's. */
bool part_end_is_unknown(const struct part *p);
/* It leads, but has gone unconfirmed for so long that there may be another leader by now. */
bool part_cut_off(const struct part *p);
/* It is cut off, and the broker's session has ended too. No controller will drop the silent follower, so
 * whatever waits for replicas waits in vain. */
bool part_isolated(const struct part *p);
bool parts_some_isolated(const struct parts *ps);
/* Returns whether the log lacks synced records, and the partition has had no leader since it was opened. */
bool part_lacks_synced(const struct part *p);
/* The leader has other records from offset on. Below the high watermark, that shows a loss which the leader
 * may not know of. */
void part_note_divergence(struct part *p, int64_t offset);
/* Records for reports that these committed offsets were cut. */
void part_note_dropped(struct part *p, int64_t from, int64_t to);
/* Asks for another set of in-sync replicas if there should be one: parts.isr_wanted. */
void part_look_at_replicas(struct part *p);
/* Where the leader's high watermark may be by now; releases those who wait for it. */
void part_advance(struct part *p);
/* Batches as the leader has them, at the end of a follower's log. ERR_FORMAT: they are not what comes there.
 */
int part_copy(struct part *p, struct slice records, int64_t leader_high_watermark) MUST_USE;
/* Whether what was copied is as safe as moldau.ack.sync and flush.messages require of an acknowledgement. If
 * not, it soon will be. Other copies are synced in the background once enough have piled up. */
bool part_copied(struct part *p);
/* So many more senders wait for the sync that was just asked for, and will then send again (gather.h).
 * Returns false, and counts none, unless that is a sync of the journal. */
bool part_count_waiters(struct part *p, int n);
/* Cuts a follower's log so that it ends at or before offset. ERR_BUSY: work on its files is under way, or
 * cut_offset was set, and checkpoints have to be written first; try again soon. Blocking, but it reads
 * little. */
int part_truncate(struct part *p, int64_t offset) MUST_USE;
/* Drops all records: the follower begins anew at this offset, where its leader's log begins. */
int part_restart_at(struct part *p, int64_t offset) MUST_USE;
/* Finishes one of these two if it ran out of space or descriptors. True: the partition is back online. */
bool part_reopen(struct part *p);
/* False: it would fire at once, and is not linked. */
bool part_watch(struct part *p, struct part_watch *w) MUST_USE;
void part_unwatch(struct part_watch *w);
/* Below it every transaction is decided: how far readers of committed records may go (KIP-98). */
static inline int64_t part_last_stable_offset(const struct part *p)
{
    return max_i64(min_i64(p->high_watermark, producers_first_unstable(&p->producers)),
                   log_start_offset(p->log));
}
/* Where an epoch ends in this log, as OffsetForLeaderEpoch tells it: the newest epoch up to the asked one,
 * and the offset after its last record; -1 and -1 if this leader does not know it. */
void part_end_of_epoch(const struct part *p, int32_t epoch, int32_t *epoch_out, int64_t *end_offset);
/* Forgets idle producers and moves the recovery point; with retain also drops segments by retention. */
void part_tick(struct part *p, int64_t now_ms, bool retain);
int part_delete_records(struct part *p, int64_t before_offset) MUST_USE;
/* Writes everything, with a producer snapshot; to be synced by the caller, with the whole log directory. Of a
 * partition whose last sync failed it gives ERR_IO. Blocking: at a stop. */
int part_close(struct part *p) MUST_USE;
/* Takes it offline: what failed and why goes to the log; waiters get a storage error. */
void part_fault(struct part *p, const char *reason, const char *what, const char *why);
/* rc is the result of work that includes a sync. If that may have failed, the page cache passes for written,
 * so this leaves the mark that makes the next start distrust it. Returns rc. */
int part_mark_unsettled(const struct part *p, int rc);
/* To be told of what a call on p->log returned: 0 stays 0; ERR_NOSPACE refuses the appends that were taken
 * back, others take the partition offline. Gives ERR_KAFKA_STORAGE_ERROR. */
int part_failed(struct part *p, int rc, const char *what);
/* To be told when a partition that was full may have room: the next write shows. */
void part_room_again(struct part *p);
/* Why it answers KAFKA_STORAGE_ERROR, in snake_case; NULL: it does not. */
const char *part_fenced(const struct part *p);
/* Records the result of a read of p->log. Damage is fenced and logged once. The first failure of a series is
 * logged with why, and so is the first success after it. */
void part_note_read(struct part *p, int rc, const char *why);
/* Damage at a position of a segment: no read passes it any more. */
void part_fence(struct part *p, int64_t base_offset, int64_t pos, int64_t offset, const char *what);
/* Damage somewhere below this offset, which calls for a repair but stops no read. */
void part_note_damage(struct part *p, int64_t below, const char *what);
/* Reports the damage that was found when the log was opened. */
void part_note_findings(struct part *p);
/* Returns the start offset that requests and retention have decided, which is what followers must get. */
static inline int64_t part_decided_start(const struct part *p)
{
    return p->lost_start >= 0 ? p->lost_start : log_start_offset(p->log);
}
/* A request, retention or the leader has deleted the records below offset, so damage there is over. */
void part_note_deleted(struct part *p, int64_t offset);
/* Returns whether no work on its files is under way. Otherwise a cleaning or a move is asked to yield, and
 * the caller should try again soon. */
bool part_claim_files(struct part *p);
/* The cleaner or the mover no longer reads the segments. */
void part_reader_left(struct part *p);
/* Writes what is pending now, before a look at the log that must see it. */
int part_settle(struct part *p) MUST_USE;
/* Keeps the structure while work on it is under way elsewhere, also when it is removed meanwhile. */
void part_pin(struct part *p);
void part_unpin(struct part *p);
/* The same records in another directory: l, whole and synced, becomes its log; the old directory goes. */
void part_take_log(struct part *p, struct log *l, int dir, const char *root);
/* Takes the partition out of its shard; its directory gets Kafka's name for one on its way out and is removed
 * after a delay (below 0: it stays). Waiters get err. */
void part_remove(struct part *p, int err, int64_t delete_delay_ms);
/* The same for the directory of one that is not open. */
void part_discard(struct parts *ps, const char *root, const char *topic, int32_t index,
                  int64_t delete_delay_ms);

#endif
