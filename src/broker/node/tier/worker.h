/* Calls to the store, each on a thread of its own, within the broker's limits and quotas (KIP-956). */
#ifndef MOLDAU_TIER_WORKER_H
#define MOLDAU_TIER_WORKER_H

#include "broker/broker.h"
#include "tiered/objects.h"

#include <stdatomic.h>

enum tier_work {
    TIER_WORK_READ,
    TIER_WORK_COPY,
    TIER_WORK_DELETE,
    TIER_WORK_LOCAL, /* on this node's files only */
    TIER_WORKS_N
};

/* Caller-owned. Zero it, set the first four fields, and submit it; again after done, if need be. */
struct tier_job {
    enum tier_work kind;
    bool ahead;     /* nobody waits for it, so others go before it */
    int64_t charge; /* bytes that count towards the quota of its kind */
    /* On a thread. Returns 0, or ERR_* with a sentence in why. */
    int (*run)(struct tier_job *j);
    void (*done)(struct tier_job *j);
    /* For run: */
    struct os *os;
    const struct tiered_place *place;
    struct store *store;   /* NULL for TIER_WORK_LOCAL */
    struct strbuf *buffer; /* scratch memory that outlives the job */
    atomic_bool cancelled;
    /* For done: */
    int rc;
    struct strbuf why;
    bool busy; /* from tier_job_submit until done is called */
    /* Private. */
    struct os_job job;
    struct list link;
    struct tier_workers *workers;
    struct tier_tools *tools;
};

struct tier_workers {
    struct broker *b;
    struct tier_line {
        struct tier_workers *workers;
        struct list queued, running;
        int queued_n, running_n;
        /* Shard 0 keeps the quotas. It is asked for the job that is first in line. */
        struct os_msg ask;
        struct timer again;
        int home;
        int64_t bytes, wait_ms;
        bool asking, granted;
    } lines[TIER_WORKS_N];
    struct list idle; /* struct tier_tools */
    bool store_away;  /* the last call failed */
    bool told;        /* the log says that it is away */
    int64_t tell_ns;  /* and does not say so again before */
};

void tier_workers_init(struct tier_workers *w, struct broker *b);
/* Frees the connections and buffers that were not used since the last call. */
void tier_workers_trim(struct tier_workers *w);
void tier_workers_stop(struct tier_workers *w);
/* After all jobs have been finalized. */
void tier_workers_fini(struct tier_workers *w);
/* Returns how many jobs of a kind may run at a time on one shard. */
int tier_workers_max(const struct tier_workers *w, enum tier_work kind);
/* Whether a job of this kind would start as soon as those that run have ended. */
bool tier_workers_have_room(const struct tier_workers *w, enum tier_work kind);

void tier_job_submit(struct tier_workers *w, struct tier_job *j);
/* Ends it soon. One that has not started is no longer busy, and its done is not called. */
void tier_job_cancel(struct tier_job *j);
/* Whether it waits for the quota. */
bool tier_job_throttled(const struct tier_job *j);
/* It must not be running: it is not busy, or the pool has stopped. */
void tier_job_fini(struct tier_job *j);
/* Whether an error of tiered/objects.h is about one object, and not about the store. */
static inline bool tier_is_damage(int rc)
{
    return rc == ERR_NOENT || rc == ERR_FORMAT;
}

#endif
