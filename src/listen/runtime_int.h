/* The state of a runtime, which runtime.c shares with runtime_letters.c and runtime_commit.c. */
#ifndef MOLDAU_LISTEN_RUNTIME_INT_H
#define MOLDAU_LISTEN_RUNTIME_INT_H

#include "listen/runtime.h"
#include "listen/ahead.h"
#include "listen/outage.h"
#include "listen/parked.h"

struct place {
    char *topic;
    int32_t partition;
    bool held, leaving, drained;
    bool full;       /* the core wants no more of it just now */
    bool stuck;      /* it was full for some time, and is paused until nothing of it is parked */
    int64_t full_ms; /* since when it is full */
    struct parked parked;
    bool paused;     /* by the caller */
    bool seeking;    /* once it is drained, to seek_to */
    int64_t seek_to;
    bool progressed; /* a record was finished while the commit was under way */
};
struct runtime {
    struct listen_effect *due; /* of the outermost step and those within it */
    int due_n, due_cap;
    struct runtime_options o;
    rd_kafka_t *consumer, *producer;
    rd_kafka_t *compressor; /* a second producer; NULL until a dead letter is too large */
    rd_kafka_conf_t *consumer_conf, *compressor_conf;
    rd_kafka_queue_t *queue, *reports, *commits;
    struct listen core;
    struct ahead ahead;
    struct outages outages, failures; /* of the cluster, and of handlers */
    struct place *places;             /* by the core's number of a partition */
    int places_n, places_cap;
    struct map numbers; /* of the places, plus 1, by topic and partition */
    int full_n;    /* places that are full and not stuck: nothing is polled meanwhile */
    int64_t parked_bytes;
    bool may_unpark; /* a stuck place may be able to go on */
    int leaving_n; /* partitions that leave and have something running */
    int seeking_n;
    int fed_n;
    struct {
        int64_t successes_n, last_ms; /* since the last failure */
        double handler_ms;            /* a moving average */
    } pace;
    uint32_t fed_serial;
    int event;
    int64_t commit_due_ms;  /* -1: not armed */
    int64_t letters_due_ms; /* see LETTERS_STOP_MS */
    int64_t deadline_ms;
    int64_t done_n, since_commit;
    int64_t away_ms; /* no other word of brokers that are away before */
    uint64_t seed;
    bool stopping, closed, more, paused, logged_own_letters;
    bool unanswered; /* the last commit: librdkafka may wait for it for ever */
    bool left;       /* the consumer would not close, and stays until the process ends */
    char *fatal;
};

#define COMMIT_WAIT_MS 10000
#define COMMIT_STOP_MS 3000 /* at the end; what is not committed comes again */
/* A partition's end is committed within this time, even if otherwise only a count of records is. */
#define END_COMMIT_MS_MAX 5000

/* ---- runtime.c ---- */
void runtime_say(struct runtime *r, const char *level, const char *fmt, ...) PRINTF_LIKE(3, 4);
bool runtime_is_news(struct runtime *r, const char *reason);
void runtime_tell(struct runtime *r, enum runtime_event event, const rd_kafka_topic_partition_list_t *parts,
                  const char *why);
int32_t runtime_place_of(struct runtime *r, const char *topic, int32_t partition);
void runtime_core_step(struct runtime *r, struct listen_event *ev);

/* ---- runtime_letters.c ---- */
void runtime_send_dead_letter(struct runtime *r, struct task *t);
/* Serves the producers' delivery reports. */
void runtime_letters_poll(struct runtime *r);
void runtime_delivered_cb(rd_kafka_t *rk, const rd_kafka_message_t *m, void *opaque);

/* ---- runtime_commit.c ---- */
void runtime_commit(struct runtime *r, bool leaving);

#endif
