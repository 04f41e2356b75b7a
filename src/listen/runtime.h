/* A listener on a group's partitions: the core (listen.h) with librdkafka around it. Single-threaded: the
 * caller waits on runtime_fd for at most runtime_wait_ms and then calls runtime_step; handlers run wherever
 * the caller likes and tell their end by task_done. */
#ifndef MOLDAU_RUNTIME_H
#define MOLDAU_RUNTIME_H

#include "listen/counts.h"
#include "listen/listen.h"
#include "listen/message.h"
#include "listen/tracker.h"

#include <librdkafka/rdkafka.h>

/* A dead letter that is too large for its topic is sent again with this codec. */
#define RUNTIME_LETTER_CODEC "zstd"
/* Adds a sentence that names the limit which the dead letter of this record needs. */
void runtime_letter_limit_explain(const struct moldau_record *r, const char *why_failed, struct strbuf *out);

/* Brokers that cannot be reached are told once in this time. */
#define RUNTIME_AWAY_MS 60000
/* An error of librdkafka's callback that says so. */
bool runtime_away(int err);

enum task_fate { TASK_OPEN, TASK_HANDLED, TASK_GIVEN_UP /* and its dead letter, if any, is safe */ };

struct runtime;
/* One attempt to handle a record; the runtime's until task_done. */
struct task {
    const rd_kafka_message_t *message; /* NULL: it was fed */
    struct moldau_record view;         /* of a message, only after task_view */
    struct message_headers headers;
    void *origin;  /* the feeder's */
    int32_t place; /* of one that was fed */
    enum task_fate fate;
    int attempt;   /* 1 for the first */
    int64_t began_ms; /* its last attempt */
    void *handler; /* the caller's */
    struct runtime *runtime;
    struct listen_record *record;
    struct strbuf why; /* of the last failure */
    int status;        /* likewise; the caller's */
    int64_t pause_ms;  /* the caller's, before task_done: with RETRY, not before so much time has passed */
    int batch_max;     /* the caller's */
    bool is_repeat;    /* the caller's: no handler has had it in this attempt */
    bool own_fault;    /* the caller's: its failures are no outage, so each one is logged */
    bool compressed;   /* its dead letter, which was too large otherwise */

    /* Filled by the caller, and freed with the task. stderr_line goes into a dead letter's header. */
    struct strbuf key_json, value_json, stderr_line;
};

enum runtime_event {
    RUNTIME_ASSIGNED,
    RUNTIME_REVOKED_BEFORE_COMMIT, /* nothing of them runs any more */
    RUNTIME_REVOKED_AFTER_COMMIT,
    RUNTIME_LOST,
    RUNTIME_COMMITTED,
    RUNTIME_COMMIT_FAILED, /* why */
};
struct runtime_options {
    rd_kafka_conf_t *consumer, *producer; /* taken; producer NULL: no dead letters */
    struct tracker *tracker;              /* the consumer's; taken */
    const char *const *topics;            /* names, or regular expressions that begin with ^ */
    int topics_n;
    const char *group;
    const char *dead_suffix; /* of the name of a dead letter's topic */
    const char *dead_topic;  /* NULL; or one topic for all */
    struct listen_config listen;
    struct counts *counts;  /* may be NULL */
    int64_t commit_ms;      /* between commits */
    int64_t commit_records; /* a commit comes earlier after so many are done; 0: their number says nothing */
    /* Handle it; task_done may be called in here. */
    void (*begin)(void *arg, struct task *t);
    /* May be NULL. Called by task_done. If it returns false, the task stays the caller's, who calls task_done
     * again later. */
    bool (*ended)(void *arg, struct task *t, enum listen_result result);
    /* It is given up: sent away, or skipped where there are no dead letters. */
    void (*given_up)(void *arg, const struct task *t);
    /* Waits for handlers that run, at most so long; their ends are told in here. For a rebalance, which waits
     * for what runs. */
    void (*wait)(void *arg, int64_t ms);
    /* May be NULL. Gets NULL before the consumer is closed, and then its successor, if there is one. Another
     * thread must not ask a consumer while it closes: librdkafka may never answer. */
    void (*replaced)(void *arg, rd_kafka_t *consumer);
    /* The end of a task that was fed; it is freed afterwards. */
    void (*returned)(void *arg, struct task *t);
    void (*say)(void *arg, const char *level, const char *text);
    /* May be NULL. In a rebalance, on the runtime's thread. offsets: of commits; else only partitions. */
    void (*event)(void *arg, enum runtime_event event, const rd_kafka_topic_partition_list_t *parts,
                  const char *why);
    void *arg;
};

/* Everything in o that is not taken is borrowed for the life of the runtime. ERR_INVALID_CONFIG with a
 * sentence in why. */
int runtime_new(const struct runtime_options *o, struct runtime **out, struct strbuf *why) MUST_USE;
void runtime_free(struct runtime *r);
/* Readable when there may be something to do. Who saw that clears it (os_event_clear) before the next
 * runtime_step. */
int runtime_fd(const struct runtime *r);
/* Until something is due; -1: nothing is. */
int64_t runtime_wait_ms(const struct runtime *r);
/* Tries once to start up, which runtime_step would do otherwise. No handler is called. */
void runtime_start(struct runtime *r);
void runtime_step(struct runtime *r);
void task_view(struct task *t);
/* How a task ended. why: for the log and the dead letter, may be NULL. The task is the runtime's again. */
void task_done(struct task *t, enum listen_result result, const char *why);
/* Instead of task_done, during an outage: the task begins again after a pause, and uses no attempt. */
void task_wait(struct task *t, const char *why);
bool task_is_last_attempt(const struct task *t);
/* Whether the runtime stops, or gives up its partition. A task that has only been queued should then end with
 * LISTEN_AGAIN. */
bool task_is_leaving(const struct task *t);
/* Nothing is fetched while it is paused; what is here is worked on. */
void runtime_set_paused(struct runtime *r, bool paused);
/* The same for one partition, until it is resumed, whoever has it meanwhile. */
void runtime_pause(struct runtime *r, const char *topic, int32_t partition, bool paused);
bool runtime_holds(struct runtime *r, const char *topic, int32_t partition);
/* Goes on there, once what runs of the partition has ended. Nothing if it is not held. */
void runtime_seek(struct runtime *r, const char *topic, int32_t partition, int64_t offset);
/* The consumer: to be asked, not to be polled. runtime_step may replace it; see `replaced`. */
rd_kafka_t *runtime_consumer(const struct runtime *r);
/* Begins nothing any more. */
void runtime_stop(struct runtime *r);
/* It was stopped and nothing runs: everything that is done is committed and the group is left. */
bool runtime_stopped(struct runtime *r);
/* It cannot go on: authentication, no offset and no reset policy, a fenced instance. A sentence, or NULL. */
const char *runtime_fatal(const struct runtime *r);
int64_t runtime_done_n(const struct runtime *r);
/* A dead letter's headers: the record's own, and Spring's. The caller's, or librdkafka's once it is sent. */
rd_kafka_headers_t *runtime_dead_headers(const rd_kafka_message_t *m, const char *group, const char *why);

/* ---- Without a consumer configuration, the caller feeds the records, which have no order and no commits.
 * ---- */
/* How many more records could begin now, or are worth asking for ahead. */
int64_t runtime_room(const struct runtime *r, int64_t round_trip_ms);
/* Whether the last handlers have succeeded so quickly that runtime_room may have asked ahead. */
bool runtime_has_pace(const struct runtime *r);
/* Asks for nothing ahead until further handlers have succeeded. */
void runtime_forget_pace(struct runtime *r);
/* How many more tasks records_max allows; INT64_MAX if that is not set. */
int64_t runtime_records_left(const struct runtime *r);
/* Takes a task from the heap that has only view and origin set. It may be returned before this call ends. */
void runtime_feed(struct runtime *r, struct task *t);
/* Returns the task now, or when its handler ends. All tasks must be returned before runtime_free. */
void runtime_withdraw(struct task *t);
/* After runtime_stopped: gives a waiting task up. Call runtime_flush before withdrawing it. */
void runtime_abandon(struct task *t, const char *why);
/* Waits a few seconds at most for dead letters. */
void runtime_flush(struct runtime *r);

#endif
