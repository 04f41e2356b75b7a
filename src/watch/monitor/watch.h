/* One cluster that is watched: what its topics hold and what its groups have committed is told to a lag store
 * (lag/store.h).
 *
 *   metadata, each topics_ms ----> topics: ids, leaders; deleted ones are told
 *   a round, each ends_ms -------> committed offsets (groups.c), then log ends (ends.c): the lags
 *   __consumer_offsets ----------> windows of commits, owners (commits.c)
 *   first unread records (looks.c) -> how old they are, and whether there are any
 *
 * Everything lives on one shard and waits for nobody. A cluster that cannot be reached is told once a minute
 * and asked again and again. */
#ifndef MOLDAU_WATCH_H
#define MOLDAU_WATCH_H

#include "client/client.h"
#include "lag/observe.h"
#include "monitor/steady.h"

struct watch_conf {
    const char *name;
    struct client_conf client;
    int64_t topics_ms, ends_ms; /* 0: 60 s, 10 s */
    const char *offsets_topic;  /* NULL: __consumer_offsets */
    bool latest;                /* commits from now on only */
    bool by_api;                /* never read the offsets topic */
    bool on_demand;             /* somebody calls watch_refresh and waits for it */
    bool no_looks;              /* never look at records: lag is a difference of offsets, as Burrow has it */
    struct steady *clock;       /* what time it is; NULL: as the machine's clock says */
    lag_wants_cb *wants;        /* which groups of this cluster are told; NULL: all */
    const void *wants_arg;
};

struct watched_topic {
    struct slice name;
    struct uuid id;
    bool seen;        /* in the metadata that is being read */
    bool listed;      /* in the last metadata */
    bool gone;        /* it is about to be removed */
    enum lag_gap gap; /* of the partitions whose log end this round has not brought */
    int32_t partitions_n;
    int32_t replicas_n;       /* of its first partition */
    int32_t under_replicated; /* partitions with a replica that is out of sync */
    int64_t retention_due_ns; /* when to ask for its retention */
    struct watched_partition {
        int32_t leader;
        uint32_t round;     /* that last brought its log end */
        int64_t start, end; /* log start and log end offset; -1: not known */
    } * partitions;
};

struct watch;
struct kp_list_groups_response;
struct watch_events {
    /* A round has ended, perhaps without reaching a broker. */
    void (*refreshed)(void *arg, struct watch *w, int64_t now_ms);
    /* After that: what could be looked at of unread records has been. */
    void (*looked)(void *arg, struct watch *w, int64_t now_ms);
    /* Something new is wrong: watch_trouble. */
    void (*troubled)(void *arg, struct watch *w);
    /* New metadata has been taken. */
    void (*listed)(void *arg, const struct kp_metadata_response *m);
    /* A broker has named all the groups that it coordinates. */
    void (*groups_listed)(void *arg, const struct kp_list_groups_response *m);
    /* Ends each refresh. complete: every broker has named its groups. */
    void (*groups_looked)(void *arg, bool complete);
    void *arg;
};

/* conf is copied, its texts too. ERR_INVALID_CONFIG with why: the address list cannot be read. */
int watch_new(struct shard *s, struct lag_store *store, const struct watch_conf *conf,
              const struct watch_events *events, struct watch **out, struct strbuf *why) MUST_USE;
void watch_free(struct watch *w);

int watch_cluster(const struct watch *w); /* its index in the store */
/* The commits that were there at the start have been read, and a round has followed, as far as the brokers
 * respond. It stays true. */
bool watch_ready(const struct watch *w);
/* Nothing was ever heard of it, and somebody has tried: there is no use in waiting. */
bool watch_away(const struct watch *w);
/* Why nothing is known of late; "" while all is well. */
const char *watch_trouble(const struct watch *w);
/* NULL: no such topic. */
const struct watched_topic *watch_topic(const struct watch *w, struct slice name);
const struct watched_topic *watch_topic_by_id(const struct watch *w, struct uuid id);
/* Asks for metadata at once: a leader was not where it should be, or somebody waits for a topic. */
void watch_look(struct watch *w);
/* Asks for metadata now, and then for log starts, log ends and groups. */
void watch_refresh(struct watch *w);
/* it starts at 0; NULL at the end. */
const struct watched_topic *watch_next_topic(const struct watch *w, size_t *it);
#endif
