/* A member of a share group (KIP-932) on a loop. The owner says how many records it wants, turns the loop,
 * takes records and settles them. Until then their locks are renewed (KIP-1222).
 *
 *   acquired --share_consumer_next--> taken --share_consumer_settle--> settled --response--> settled_cb,
 * freed
 *
 * When a session is lost, the broker delivers its records again. Those that were not taken yet disappear. */
#ifndef MOLDAU_SHARE_CONSUMER_H
#define MOLDAU_SHARE_CONSUMER_H

#include "client/client.h"
#include "kp/batch.h"

/* Kafka's acknowledge types. After VERDICT_RENEW, share_consumer_next returns the record again. */
enum share_verdict { VERDICT_GAP, VERDICT_ACCEPT, VERDICT_RELEASE, VERDICT_REJECT, VERDICT_RENEW };

struct share_record {
    const char *topic;
    int32_t partition;
    struct record data;
    bool append_time;
    int deliveries; /* this one included */
    int renewals;   /* by VERDICT_RENEW */
    enum share_verdict verdict;
    /* ---- the consumer's ---- */
    struct share_leader *leader;
    struct share_source *source;
    struct list link, in_ready;
    int64_t last_offset; /* a range without records has no topic, and may span many offsets */
    bool unrenewable;
    uint8_t bytes[];
};

/* Strings and arrays must outlive the consumer. The callbacks must not call it. */
struct share_consumer_conf {
    struct client_conf client;
    const char *group, *rack;
    const char *const *topics;
    int topics_n;
    bool record_limit; /* otherwise the broker rounds up to whole batches */
    bool creates_topics, checks_crcs;
    int32_t wait_ms, bytes_min, bytes_max;
    /* May be NULL. The outcome for records of one partition, in the order of their offsets. */
    void (*settled_cb)(void *arg, struct share_record *const *v, size_t n, int16_t code);
    void (*warn_cb)(void *arg, const char *text);
    void *arg;
};

struct share_consumer;
int share_consumer_new(struct shard *s, const struct share_consumer_conf *conf, struct share_consumer **out,
                       struct strbuf *why) MUST_USE;
/* Every record that was taken must have been settled. */
void share_consumer_free(struct share_consumer *c);
/* Asks each leader for n records. The number goes down as records arrive, and fetching stops at 0. */
void share_consumer_want(struct share_consumer *c, int32_t n);
/* With record_limit, acquires at most n more records from all leaders together. An owner that stops after n
 * records must say so: the surplus would use up deliveries unseen, and be given up in the end. */
void share_consumer_limit(struct share_consumer *c, int64_t n);
/* Whether a request that may still acquire records is under way. */
bool share_consumer_fetching(const struct share_consumer *c);
/* To the nearest leader; 0 before its first response. */
int64_t share_consumer_round_trip_ms(const struct share_consumer *c);
/* Whether the coordinator has admitted it, and has accepted a heartbeat within a default session. */
bool share_consumer_is_member(const struct share_consumer *c);
/* NULL if no record is waiting. */
struct share_record *share_consumer_next(struct share_consumer *c);
/* Gives the record back. If it is lost, settled_cb runs before this returns. */
void share_consumer_settle(struct share_consumer *c, struct share_record *r, enum share_verdict verdict);
static inline bool share_record_lost(const struct share_record *r)
{
    return !r->leader;
}
/* Sends the remaining verdicts, releases the records that were not taken, and leaves the group. */
void share_consumer_close(struct share_consumer *c);
bool share_consumer_closed(const struct share_consumer *c);
/* An error that retries cannot cure, or 0. The consumer fetches no more and should be closed. */
int share_consumer_failure(const struct share_consumer *c, const char **why);
/* Whether to give up on servers that have never answered, because they have been closing connections for
 * timeout_ms. That points to a wrong security protocol; a proxy does it only until its broker has started.
 * Call it with each error. *until_ms starts at 0. */
bool share_hang_ups_persist(int64_t *until_ms, int err, int64_t now_ms, int64_t timeout_ms);

#endif
