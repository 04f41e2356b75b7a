/* Reads partitions at offsets that the caller chooses, without joining a group.
 *
 *     reader_add(r, topic, index, offset);      once for each partition
 *     reader_fetch(r, done);                    and when that is done, for each partition p:
 *     for (struct reader_batch b; reader_next_batch(p, &b);)
 *         for (struct record record; reader_next_record(&b, &record);) ...
 *
 * Taking a batch advances the partition's offset, so the next fetch continues behind it. A reader has one
 * request under way, to one broker. It belongs to its client's shard, and must not move after reader_init.
 * To follow many leaders, or to notice a log that has changed, use cursor.h. */
#ifndef MOLDAU_READER_H
#define MOLDAU_READER_H

#include "client/client.h"
#include "client/session.h"
#include "kp/batch.h"

#define READER_LEADER (-1)
#define READER_VERSION_WITH_NAMES 12               /* later versions of Fetch identify topics by ID */
enum { READER_LATEST = -1, READER_EARLIEST = -2 }; /* the special times of reader_seek */

/* The caller may change these settings between requests. */
struct reader_conf {
    /* The broker to read from. READER_LEADER means the leader of the first partition: if that partition has
     * a retriable error, the reader looks up its leader again and retries until the timeout. */
    int32_t node;
    bool any_replica; /* asks as a tool that compares replicas; followers also serve other fetches */
    bool read_committed;         /* stops at the last stable offset, and hides aborted records */
    /* Uses a fetch session with a fixed node that knows topic IDs. Results then lack last_stable_offset, and
     * the caller just fetches again after an error for which session_is_lost holds. */
    bool incremental;
    int32_t wait_ms;             /* how long the broker may wait for bytes_min, or for remote storage */
    int32_t bytes_min;           /* fetch.min.bytes; if both are 0, a fetch waits only for remote storage */
    int32_t bytes_max;           /* fetch.max.bytes; 0 means 50 MiB */
    int32_t partition_bytes_max; /* max.partition.fetch.bytes; 0 means 1 MiB */
    size_t unpacked_bytes_max;   /* the limit for one decompressed batch; 0 means 64 MiB */
    int64_t timeout_ms;          /* for one request with its retries; 0 means the client's timeout */
};

struct reader_partition {
    struct slice topic;
    struct uuid topic_id; /* optional; if all partitions have one, fetching from a recreated topic fails */
    int32_t index;
    int64_t offset; /* the next offset to read; the caller may set it */
    void *arg;      /* for the caller's use */
    /* Optional, and -1 at first: the leader epoch that the broker must be in, and that of the record before
     * `offset`, with which a fetch detects a truncation (KIP-595). */
    int32_t leader_epoch, last_epoch;
    int32_t bytes_max; /* optional, and for the next fetch only: it replaces partition_bytes_max */
    /* ---- the result of the last request ---- */
    bool received; /* false if the request failed, or the response omits the partition as a throttled one may
                    */
    int16_t error; /* Kafka's code; after KERR_OFFSET_OUT_OF_RANGE, the caller must choose a new offset */
    int64_t log_start_offset, last_stable_offset, high_watermark; /* only after a fetch */
    int32_t diverging_epoch; /* -1, or the broker's log differs after this epoch, which ends at: */
    int64_t diverging_offset;
    bool malformed; /* reader_next_batch stopped at bytes that are no batch, and cannot be converted to one */
    /* ---- private ---- */
    struct reader *reader;
    struct slice rest;
    bool opened, inconvertible; /* rest has been checked for old messages; it ends before a bad one */
    struct kp_fetch_response_aborted_transaction *aborts; /* ended ones, then open ones, then those to come */
    int32_t aborts_ended, aborts_begun, aborts_n;
};

/* A whole batch, exactly as the broker sent it, or converted from an older format (kp/legacy.h). It is valid
 * until the reader's next request. The fetched batches of a partition are contiguous in memory. */
struct reader_batch {
    struct batch_head head;
    struct slice bytes; /* includes the head; the checksum has not been verified */
    bool hidden;        /* a control batch or an aborted one: reader_next_record returns nothing from it */
    /* ---- set by reader_next_record ---- */
    struct slice body; /* the decompressed records */
    int err;           /* ERR_MESSAGE_TOO_LARGE beyond unpacked_bytes_max; any other ERR_* means corruption */
    /* ---- private ---- */
    struct reader *reader;
    int64_t first_offset;
    bool opened;
    struct record_iter records;
};

/* Called once when a request ends, never from inside the call that starts it. It may start the next request
 * or end the reader. A program that blocks, on the client of caller.h, passes NULL and calls reader_wait. */
typedef void reader_done_cb(struct reader *r);

struct reader {
    struct reader_conf conf;
    struct reader_partition *partitions; /* in the order of reader_add; lower partitions_n to drop some */
    int partitions_n;
    /* ---- the result of the last request ---- */
    int rc; /* 0 if a response arrived, otherwise an ERR_* that `why` explains */
    const char *why;
    int16_t error;           /* Kafka's code for a fetch as a whole */
    bool throttled;          /* a quota delayed the fetch, or left its response empty */
    struct client_call call; /* the caller may read its version, cancel it, or free its response */
    /* ---- private ---- */
    struct client *client;
    reader_done_cb *done;
    struct client_session session;
    bool node_knows_ids, in_session;
    int partitions_cap;
    struct arena arena; /* holds the request and the response's struct */
    struct kp_writer scratch;
};

void reader_init(struct reader *r, struct client *client, struct reader_conf conf);
/* Cancels a request that is under way, without calling its callback. */
void reader_fini(struct reader *r);
/* Frees the last response and its decompressed records. */
void reader_forget(struct reader *r);
/* Adds a partition while no request is under way. Add those of one topic together. The name is borrowed, and
 * the result is valid until the next reader_add. */
struct reader_partition *reader_add(struct reader *r, struct slice topic, int32_t index, int64_t offset);
/* Starts to fetch from all partitions, of which there must be at least one. */
void reader_fetch(struct reader *r, reader_done_cb *done);
/* Starts to move all partitions to their first record at or after time_ms, which may also be a special time
 * of ListOffsets. A partition's offset becomes -1 if it has no such record, and stays as it is on an error.
 */
void reader_seek(struct reader *r, int64_t time_ms, reader_done_cb *done);
/* Starts to ask where each partition's last_epoch ends. The results are diverging_epoch and diverging_offset,
 * which are -1 if the leader does not know that epoch. */
void reader_ask_epochs(struct reader *r, reader_done_cb *done);
/* Runs the client's loop until the request has ended, and returns r->rc. Other readers progress meanwhile. */
int reader_wait(struct reader *r);
static inline bool reader_busy(const struct reader *r)
{
    return r->call.client != NULL;
}

/* Takes the next fetched batch and moves p->offset past its offset range. Returns false if no whole batch is
 * left. A truncated last batch is not an error: the next fetch starts with it. */
bool reader_next_batch(struct reader_partition *p, struct reader_batch *b);
/* The two steps of reader_next_batch. Only the first, which converts old messages, needs the codecs. Without
 * it, such messages count as malformed. */
void reader_convert(struct reader_partition *p);
bool reader_take_batch(struct reader_partition *p, struct reader_batch *b);
/* Returns the head and the bytes of the batch that reader_take_batch would take. */
bool reader_peek_batch(struct reader_partition *p, struct reader_batch *b);
/* Takes the batch's next record, skipping those below the offset that was being read. The first call verifies
 * the checksum and decompresses. Returns false at the end, or with b->err set. The record's bytes are valid
 * as long as the batch, but only until a record is taken from another batch of this reader. */
bool reader_next_record(struct reader_batch *b, struct record *out);

#endif
