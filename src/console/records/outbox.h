/* Collects records for one topic and writes them with acks=all, in order within each partition. A request
 * whose outcome is unknown is never repeated. Calls wait. */
#ifndef MOLDAU_OUTBOX_H
#define MOLDAU_OUTBOX_H

#include "client/caller.h"
#include "kp/batch.h"

struct outgoing {
    int32_t partition; /* -1: by the key, as Java's producer chooses */
    int64_t time_ms;   /* -1: now */
    struct slice key, value;
    struct record_header *headers;
    int32_t headers_n;
};

struct outbox {
    struct caller *caller;
    const char *topic;
    int32_t partitions_n;
    int64_t written;
    int32_t last_partition; /* where the last record was written */
    int64_t last_offset;
    struct arena arena; /* the records' bytes must lie here; a flush frees it */
    struct outbox_lane *lanes;
    uint64_t turn;
};
/* Does not create the topic. outbox_close follows in any case. */
int outbox_open(struct outbox *o, struct caller *c, const char *topic, struct strbuf *why) MUST_USE;
void outbox_close(struct outbox *o);
/* r->partition is below partitions_n. */
void outbox_add(struct outbox *o, const struct outgoing *r);
int outbox_flush(struct outbox *o, struct strbuf *why) MUST_USE;

#endif
