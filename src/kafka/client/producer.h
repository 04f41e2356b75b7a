/* Writes records to one topic, in order within each partition.
 *
 * producer_add queues records, and producer_flush sends them in batches. A flush ends when the queues are
 * empty, or at the first batch that fails. The unacknowledged records then stay queued: flush again to retry
 * them, or call producer_discard.
 *
 * A request carries one batch for each partition of one leader, and a leader has one request at a time. A
 * producer belongs to its client's shard, and must not move after producer_init. */
#ifndef MOLDAU_PRODUCER_H
#define MOLDAU_PRODUCER_H

#include "client/client.h"
#include "kp/batch.h"
#include "kp/init_producer_id.h"
#include "kp/produce.h"

#define PRODUCER_LEADER (-1)

enum producer_delivery {
    PRODUCER_AT_LEAST_ONCE, /* retries, so a lost response can duplicate a batch */
    PRODUCER_AT_MOST_ONCE,  /* never repeats a batch that may have arrived */
    PRODUCER_IDEMPOTENT,    /* retries with sequence numbers, so the broker drops duplicates; needs acks -1 */
};

struct producer;
struct producer_record;
/* The caller may change these settings, except partitions_n and requests_max, while no records are queued. */
struct producer_conf {
    struct slice topic;   /* borrowed */
    struct uuid topic_id; /* if set, a topic that was deleted and recreated is an error */
    int32_t partitions_n;
    /* PRODUCER_LEADER follows each partition's leader, and retries after retriable errors. With a broker's
     * ID instead, all requests go to that broker, and any error code in a response ends the flush. */
    int32_t node;
    enum producer_delivery delivery;
    bool caller_retries;       /* a batch is sent once in a flush, whatever its error */
    int32_t requests_max;      /* how many leaders are written to at once; 0 means 1 */
    int16_t acks;              /* 0, 1, or -1 for all in-sync replicas */
    int32_t broker_timeout_ms; /* how long the leader waits for its followers */
    int64_t timeout_ms;        /* for one request with its retries; 0 means the client's timeout */
    /* A batch takes no further record whose contents would bring it to this size. It is halved if the broker
     * rejects it as too large. With 0, a partition's records form a single batch, so that all or none of them
     * are written. */
    size_t batch_bytes;
    int codec;          /* KP_CODEC_*; it may be changed at any time */
    int oversize_codec; /* if set, a single record that is rejected as too large is sent again with it */
    /* Optional; called for each written batch. It must not call the producer. base_offset is -1 if the
     * broker does not report it: with acks 0, and for some duplicates. */
    void (*acknowledged)(struct producer *p, int32_t partition, int64_t base_offset, int32_t count);
    /* Optional; needs batch_bytes. A record that the broker would refuse again is passed to it and dropped,
     * and the flush goes on. It must not call the producer. */
    void (*refused)(struct producer *p, const struct producer_record *record, int16_t error);
    /* Optional; called once when a flush ends, never from inside producer_flush. It may flush again. */
    void (*done)(struct producer *p);
};

struct producer_record {
    int32_t partition; /* -1 chooses by the key, as Java's producer does, or else the sticky partition */
    int64_t time_ms;   /* -1 means the time when its batch is built */
    struct slice key, value;
    struct record_header *headers;
    int32_t headers_n;
};

struct producer {
    struct producer_conf conf;
    uint64_t sticky; /* records without a key go to this partition, modulo partitions_n; the caller sets it */
    /* ---- the result of the last flush; all but rc describe the first batch that failed ---- */
    int rc;          /* 0 or an ERR_* */
    int16_t error;   /* Kafka's code, or 0 if no response said what happened to the batch */
    const char *why; /* the broker's or the client's explanation, valid until the next flush */
    int32_t failed_partition;
    /* ---- the queued batches that may or may not have been written ---- */
    int32_t doubtful_partitions, doubtful_first;
    int64_t doubtful_records;
    /* ---- private ---- */
    struct producer_queue *queues; /* by partition */
    struct arena arena;            /* holds the queues' entries */
    int64_t id;                    /* the producer ID, or -1 */
    int16_t epoch;
    bool flushing;
    struct producer_request *requests;
    int32_t requests_n;
    struct kp_init_producer_id_request id_request;
    struct kp_init_producer_id_response id_response;
    struct client *client;
};

void producer_init(struct producer *p, struct client *client, const struct producer_conf *conf);
/* Cancels a flush without calling `done`; batches that were sent may still be written. Accepts a zeroed p. */
void producer_fini(struct producer *p);
/* Queues a record, also during a flush. Its bytes are borrowed until it is acknowledged or discarded. */
void producer_add(struct producer *p, const struct producer_record *record);
/* Starts a flush. Returns false, and will not call `done`, if no records are queued. */
bool producer_flush(struct producer *p);
/* For a program that blocks, on the client of caller.h: flushes, waits for the end, and returns p->rc. */
int producer_flush_wait(struct producer *p) MUST_USE;
/* The same in parts, for a program that works meanwhile: producer_poll, producer_flush, producer_poll now and
 * then, and producer_wait. */
void producer_poll(struct producer *p);
int producer_wait(struct producer *p) MUST_USE;
static inline bool producer_busy(const struct producer *p)
{
    return p->flushing;
}
/* While this holds, no queued record has been sent, and conf.delivery may be changed between flushes. */
static inline bool producer_lacks_id(const struct producer *p)
{
    return p->conf.delivery == PRODUCER_IDEMPOTENT && p->id < 0;
}
/* Drops all queued records, between flushes. An idempotent producer requests a new ID for its next flush,
 * since a dropped batch may have used its sequence numbers. */
void producer_discard(struct producer *p);
/* Makes an idempotent producer act as this producer ID, in epoch 0, instead of requesting one. The
 * partition's next batch starts at this sequence number. No records may be queued. */
void producer_resume(struct producer *p, int64_t id, int32_t partition, int32_t sequence);

#endif
