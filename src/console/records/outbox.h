/* Collects records for one topic and writes them with acks=all, in order within each partition and never
 * twice. After the loss of a leader it waits for the next one. Where the cluster grants no producer ID, a
 * batch that may have arrived is not repeated. Calls wait. */
#ifndef MOLDAU_OUTBOX_H
#define MOLDAU_OUTBOX_H

#include "client/caller.h"
#include "client/producer.h"

struct outbox {
    const char *topic;
    int32_t partitions_n;
    int64_t written;
    int32_t last_partition; /* where the last record was written */
    int64_t last_offset;
    /* Asked while a leader is awaited; may be NULL. */
    bool (*interrupted)(void *arg, int64_t written);
    void *arg;
    struct arena arena; /* the bytes of the records for outbox_add must lie here */
    struct producer producer;
    /* ---- private ---- */
    struct outbox_entry *first, *last; /* not yet given to the producer */
    struct arena sending;              /* the bytes of the records that it has */
    size_t bytes, polled_bytes;        /* of the entries; the same at the last turn of the loop */
    size_t keyless_bytes;              /* for the sticky partition */
    bool spreads;                      /* an entry has a key or a partition */
    int64_t timeout_ms;
};
/* Does not create the topic. outbox_close follows in any case. */
int outbox_open(struct outbox *o, struct caller *c, const char *topic, struct strbuf *why) MUST_USE;
void outbox_close(struct outbox *o);
void outbox_add(struct outbox *o, const struct producer_record *record);
/* Whether records were added whose writing has not begun. */
bool outbox_has_unsent(const struct outbox *o);
/* Call it between records to write in the background. It may replace o->arena, and waits only if much is
 * unwritten. After an error, nothing is being written. */
int outbox_advance(struct outbox *o, struct strbuf *why) MUST_USE;
/* Waits only for what outbox_advance has begun to write, so that `written` is final. */
int outbox_settle(struct outbox *o, struct strbuf *why) MUST_USE;
/* Writes all records. */
int outbox_flush(struct outbox *o, struct strbuf *why) MUST_USE;

#endif
