/* The files of a member share these. Everything belongs to the member's thread but the inbox and the atomics.
 */
#ifndef MOLDAU_MEMBER_INT_H
#define MOLDAU_MEMBER_INT_H

#include "base/list.h"
#include "base/grow.h"
#include "listen/ahead.h"
#include "listen/audit.h"
#include "listen/member.h"
#include "listen/message.h"
#include "listen/outage.h"
#include "listen/stranded.h"
#include "listen/template.h"
#include "listen/tracker.h"

#include <pthread.h>
#include <stdatomic.h>

#define MEMBER_CALL_MS 10000 /* of a question to the brokers */

struct place {
    char *topic;
    int32_t partition;
    bool held, paused; /* paused: by its owner */
    bool stopped;      /* librdkafka has it paused */
    int epoch;         /* of the assignment; acknowledgements of others are void */
    int64_t owed_below;   /* the listener has had the record before it, without acknowledging it; 0: none */
    int64_t owed_before;  /* what owed_below was until the listener first had that record */
    int64_t first_offset; /* polled since the assignment or the last seek; -1: none */
    int64_t open_from;    /* the first offset that is not committed; -1: unknown */
    bool start_unsaved;   /* it may have begun at its end, and has had no commit since */
    int64_t start;        /* where it began, while that is unsaved; -1: unknown */
};
struct order {
    struct list in_inbox;
    enum { ORDER_ACK, ORDER_PAUSE, ORDER_RESUME, ORDER_SEEK } what;
    int32_t place; /* of ACK */
    int epoch;
    char *topic; /* of the others */
    int32_t partition;
    enum moldau_start_at start;
    int64_t value; /* of ACK: its offset */
};
/* A record that a broker has found too large for its retry or dead-letter topic. */
struct refused_letter {
    int64_t offset;
    int32_t place;
    bool retry;
};
struct member {
    struct member_config c;
    const struct moldau_container_options *o;
    rd_kafka_t *rk;
    rd_kafka_conf_t *conf; /* for the next client */
    rd_kafka_queue_t *queue;
    struct tracker *tracker;              /* NULL: see member_config.skips */
    struct moldau_template *dead_letters; /* NULL until one is sent; the transactional one if there is one */
    struct moldau_template *compressor;   /* NULL until a dead letter is too large; never transactional */
    struct container core;
    struct container_effects effects;
    int effect_at;
    bool want_poll;
    int room;
    struct place *places; /* by the core's number */
    int places_n, places_cap;
    int32_t last_place;
    /* Of the last record that was polled: rkt is NULL where librdkafka may have let it go since. */
    const rd_kafka_topic_t *polled_rkt;
    int32_t polled_place;
    struct container_record *polled;
    int polled_n, polled_cap;
    int64_t polled_bytes;
    struct ahead ahead;
    struct audit audit;
    struct stranded stranded; /* a tracker has its own */
    bool stuck;               /* that has found a partition, and the client is not replaced yet */
    struct outages outages; /* that the listener reports */
    struct properties properties;
    int given_n; /* records of the last poll, which the core has had since given_ms */
    int64_t given_ms;
    int64_t worked_n, worked_ms; /* those of the polls before it */
    int64_t poll_interval_ms;    /* max.poll.interval.ms; 0: there is nothing to say of it, or it was said */
    struct moldau_record *records; /* of the call that runs */
    size_t records_cap;
    struct message_headers headers;
    int64_t told_idle_ms;
    int64_t away_ms;                                   /* no other word of brokers that are away before */
    bool idle, core_paused, waiting_paused, is_paused; /* is_paused: librdkafka was told so */
    struct refused_letter *refused;                    /* until their records are committed */
    int refused_n, refused_cap;
    bool reset_latest, rewind, logged_own_letters;
    uint64_t random;
    char *why; /* of the last failure */
    char *fatal;

    struct os_thread *thread;
    pthread_mutex_t lock; /* inbox, and other threads' use of queue */
    struct list inbox;
    atomic_bool stop, paused, full; /* full: there is something in the inbox */
};

/* ---- member.c ---- */
void member_log(struct member *m, const char *level, const char *fmt, ...) PRINTF_LIKE(3, 4);
void member_fatal(struct member *m, const char *why);
/* The same, with advice for a partition whose start is unsaved. */
void member_fatal_unsaved(struct member *m, const struct place *p, const char *why);
/* Has the client replaced, or fails if a new one could skip or repeat records. */
void member_strand(struct member *m, const char *why);
void member_tell(struct member *m, enum moldau_event event, const rd_kafka_topic_partition_list_t *parts,
                 const struct moldau_record *r, const char *why);
/* Ends a poll early. Any thread may call it. */
void member_interrupt(struct member *m);
void member_step(struct member *m, struct container_event *ev);
int32_t member_place(struct member *m, const char *topic, int32_t partition);
/* Effects, until none is left. Within a call of the listener, and a rebalance: what an acknowledgement has
 * led to. wait: for commits. */
void member_carry_out(struct member *m, bool wait);

/* ---- member_call.c: the listener, acknowledgements, what is given up ---- */
void member_deliver(struct member *m, const struct container_effect *x);
void member_give_up(struct member *m, const struct container_effect *x);
void member_post(struct member *m, struct order *o);
void member_apply_ack(struct member *m, const struct order *o);
void member_free_ack(struct order *o);
extern _Thread_local struct member *member_self; /* whose thread this is */

/* ---- member_group.c: partitions come and go, commits, pauses, seeks ---- */
void member_commit(struct member *m, const struct container_commit *c, int n, bool wait);
void member_rebalanced(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *parts,
                       void *opaque);
/* Connects m->tracker to the member's client. */
void member_track(struct member *m);
/* Commits the starts of given partitions that have no commit, if the cluster responds at once. */
void member_store_starts(struct member *m);
void member_assign_given(struct member *m);
/* For an error that rk_lookup_is_abandoned knows: pauses, and makes librdkafka look the commits up again. */
void member_lookup_repeat(struct member *m, const rd_kafka_message_t *error);
void member_pauses_changed(struct member *m);
/* For a partition that has delivered the record at this offset although it was paused. librdkafka silently
 * drops a pause that one of its own operations overtakes, as they can right after an assignment. */
void member_pause_again(struct member *m, struct place *p, int64_t offset);
void member_apply_order(struct member *m, const struct order *o);
void member_rewind(struct member *m);
/* Librdkafka is to fetch again. */
void member_wake(struct member *m);

#endif
