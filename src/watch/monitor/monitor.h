/* The lag monitor: the clusters of a configuration (lag/config.h), watched on one loop, one lag store for all
 * of them, and answers about it (lag/answer.h). It reaches the world through the shard's os alone, so it runs
 * in the simulator as it is; serve.h lets people ask over HTTP. */
#ifndef MOLDAU_MONITOR_H
#define MOLDAU_MONITOR_H

#include "base/logline.h"
#include "lag/notify.h"
#include "monitor/watch.h"

/* What the monitor does not do itself. Members may be NULL. */
struct monitor_world {
    /* A notice is to be sent (send.h); it is the receiver's from then on. */
    void (*notice)(void *arg, struct lag_message *m);
    void *notice_arg;
    /* Each minute, when the groups' values of that minute are in the store (lag_minute). */
    void (*minute)(void *arg, int64_t now_ms);
    /* Something that people will want to look up: who says it, about whom, and what. */
    void (*decided)(void *arg, int64_t now_ms, const char *source, const char *subject, const char *text);
    void *arg; /* of these two */
    /* How to speak to each cluster of the configuration; NULL: PLAINTEXT to all. */
    struct client_security *const *security;
};

struct monitor {
    struct shard *shard;
    const struct lag_config *config;
    struct lag_store store;
    struct lag_api api;
    struct steady clock;
    struct watch **watches; /* one a cluster, in the configuration's order */
    int watches_n;
    int64_t settled_ms; /* monotonic: from then on, no cluster is waited for */
    struct timer upkeep, notices;
    struct lag_notify notify;
    bool restoring; /* incidents, so no notice is made yet */
    struct monitor_world world;
    char host[256];
};

/* config must outlive it; world (NULL: nothing) is copied. An error leaves one sentence in why: a cluster's
 * servers cannot be read. */
int monitor_init(struct monitor *m, struct shard *s, const struct lag_config *config,
                 const struct monitor_world *world, struct strbuf *why) MUST_USE;
void monitor_fini(struct monitor *m);
/* What time it is for commits and all that is said of them: steady.h. */
int64_t monitor_now_ms(struct monitor *m);
/* Every cluster has been heard of whole. */
bool monitor_ready(const struct monitor *m);
/* By its name in Burrow's configuration: "warn"; LOG_INFO if there is none of that name, as there. */
enum log_level monitor_level_of(const char *name);
/* The configured log level, or the one that a request has asked for since. */
enum log_level monitor_log_level(const struct monitor *m);
/* As lag_answer. */
void monitor_answer(struct monitor *m, const char *method, const char *path, struct slice body,
                    struct lag_answer *out);

#endif
