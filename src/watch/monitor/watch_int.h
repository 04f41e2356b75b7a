/* Private to the files around watch.c. */
#ifndef MOLDAU_WATCH_INT_H
#define MOLDAU_WATCH_INT_H

#include "kp/metadata.h"
#include "lag/measure.h"
#include "monitor/watch.h"

#define WATCH_OFFSETS_TOPIC "__consumer_offsets"
#define DENIED_ROUNDS 30 /* between two attempts; each refusal is a line in the broker's log */

enum round_phase { ROUND_LIST, ROUND_OFFSETS, ROUND_ENDS, ROUND_MEMBERS, ROUND_PHASES };
struct round {
    struct timer timer;
    uint32_t number; /* from 1 */
    uint32_t measured; /* the number of the last round whose log ends are complete */
    bool busy, again;
    enum round_phase phase;
    struct round_node *nodes;
    int nodes_n, under_way;
    struct strbuf failure; /* of the first broker that failed */
    bool refused;          /* a login failed */
    bool groups_missed;    /* a coordinator may have groups that the round has not seen */
    bool loading;          /* the offsets topic's old commits were still being read */
    bool has_starts, needs_metadata;
    enum lag_gap gap, gap_logged; /* the worst of the last round */
};

struct commits;
struct groups;
struct looks;
struct watch {
    struct shard *shard;
    struct lag_store *store;
    struct watch_conf conf;
    struct watch_events events;
    int cluster;
    struct client *client;
    /* These clients fetch the offsets topic and unread records, so that a round never queues behind them. */
    struct client *reader, *looker;
    struct map topics, ids; /* struct watched_topic by name, by id */
    bool topics_new;        /* in the metadata that is being read */
    bool routes_new;        /* the same for partitions, leaders and brokers */
    bool hurried;           /* by watch_refresh */
    int hidden;             /* signs in a row that groups exist but the offsets topic is not listed */
    int32_t *nodes, nodes_n;
    struct client_call metadata;
    struct kp_metadata_request metadata_req;
    struct kp_metadata_response metadata_resp;
    int metadata_rc; /* of the last request */
    struct timer topics_timer;
    struct timer silence;  /* while metadata is under way */
    struct round round;
    int64_t starts_due_ns; /* log starts; 0: there are partitions whose start was never asked for */
    bool ends_known;       /* at least once, of every leader that answered */
    bool ends_new;         /* there are partitions whose log end was not known before */
    struct commits *commits;
    struct groups *groups;
    struct looks *looks;
    struct strbuf trouble;
    bool ready;
    bool fell_back;  /* conf.by_api is set only while the offsets topic may not be read */
    int64_t told_ns; /* of the trouble, in the log */
};

int64_t watch_now_ms(const struct watch *w);
static inline bool watch_wants(const struct watch *w, struct slice group)
{
    const struct lag_store_config *c = &w->store->config;
    return (!w->conf.wants || w->conf.wants(w->conf.wants_arg, group)) &&
           (!c->wants || c->wants(c->wants_arg, group));
}
/* With start-latest or expire-group, the offsets topic decides which groups are watched. */
static inline bool watch_log_selects(const struct watch *w)
{
    return !w->conf.by_api && (w->conf.latest || w->store->config.expire_group_ms);
}
/* Says in the log what is wrong, once a minute; why "" is that all is well again. */
void watch_tell(struct watch *w, const char *why);
/* The offsets topic is created for the first group. */
void watch_await_offsets_topic(struct watch *w);
bool watch_lacks_offsets_topic(const struct watch *w);
/* Within a second: there is a topic that is not known. */
void watch_look_soon(struct watch *w);
/* Unlike watch_topic, these also return a topic that the metadata does not list. The second adds one. */
struct watched_topic *watch_topic_find(const struct watch *w, struct slice name);
struct watched_topic *watch_topic_need(struct watch *w, struct slice name);
void watch_topics_drop_gone(struct watch *w);

/* ---- round.c: runs the refreshes ---- */
struct round_request;
typedef void round_take_cb(struct watch *w, struct round_request *q);
struct round_request {
    struct list link;
    struct client_call call;
    struct arena arena;
    void *body; /* the request's struct, for the caller to fill */
    int node, kind;
    round_take_cb *take; /* called only with a response */
};
/* Queues a request for a phase that has not begun. node is an index of round.nodes. */
struct round_request *round_request(struct watch *w, enum round_phase phase, int node, int16_t key,
                                    round_take_cb *take);
/* Returns -1 if the broker has failed in this round. */
int32_t round_node_id(const struct watch *w, int node);
/* Starts a round now, or after the one that is under way. */
void watch_round_hurry(struct watch *w);
void watch_round_fini(struct watch *w);

/* ---- ends.c: asks the leaders ---- */
void watch_ends_request(struct watch *w);
/* Records a gap for each partition whose log end has not arrived. */
void watch_ends_finish(struct watch *w);

/* ---- commits.c: reads the offsets topic ---- */
struct commits *watch_commits_new(struct watch *w);
void watch_commits_free(struct commits *c);
/* All topics are asked for; the answer has come, and had topics that were not known. */
void watch_commits_asked(struct commits *c);
void watch_commits_listed(struct commits *c, bool more);
/* The leaders are known, perhaps new ones. */
void watch_commits_go(struct commits *c);
/* A round has fetched the log ends. */
void watch_commits_measured(struct commits *c);
/* Returns true if groups or topics may be missing from the store until more of the topic has been read. */
bool watch_commits_overdue(const struct commits *c);
/* source is a partition of the offsets topic, or -1 for all. */
enum lag_source watch_commits_state(const struct commits *c, int32_t source);

/* ---- groups.c: asks the coordinators ---- */
struct groups *watch_groups_new(struct watch *w);
void watch_groups_free(struct groups *g);
void watch_groups_request_list(struct groups *g, int node);
void watch_groups_request_unlisted(struct groups *g);
/* A new cluster has no coordinator until a client looks for one. This does so for an expected group. */
void watch_groups_locate(struct groups *g);
/* Whether the round's gap may only mean that the coordinators are starting: for some seconds after that
 * search, unless the expected groups have been measured before. The next round then comes early. */
bool watch_groups_await(struct groups *g, enum lag_gap gap);

/* ---- looks.c: looks at the first unread records ---- */
struct looks *watch_looks_new(struct watch *w);
void watch_looks_free(struct looks *l);
/* After a refresh: some of those that lag. */
void watch_looks_go(struct looks *l);

#endif
