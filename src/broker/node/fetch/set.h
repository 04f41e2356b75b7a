/* The partitions that a client fetches, kept from one request to the next. A set belongs to one shard at a
 * time. It reaches the partitions through its subsets (subset.h). */
#ifndef MOLDAU_FETCH_SET_H
#define MOLDAU_FETCH_SET_H

#include "broker/broker.h"
#include "kp/fetch.h"

struct fetch_topic {
    struct list link;
    struct slice name; /* null if the set goes by IDs */
    struct uuid id;
    uint64_t hash;
    int wants_n;
    int parts_n;     /* of those that have a part */
    int64_t counted; /* fetch_set.responses_n when its metrics were last updated */
    /* As of the last fetch_set_resolve: */
    const struct image_topic *image; /* valid during that call only */
    int err;
    int32_t partitions_n;
};

/* A partition that the client has named. Other shards may read it while they hold its part's subset. */
struct fetch_want {
    struct list in_order;
    uint64_t rank; /* grows along that order */
    struct fetch_topic *topic;
    struct fetch_part *part; /* NULL: see err */
    int32_t index, leader_epoch, last_epoch, max_bytes;
    int64_t offset, follower_start;
    int64_t told_high_watermark, told_log_start;
    int err;
};

/* Who reads. The results for one reader do not hold for another. */
struct fetch_reader {
    int32_t replica;       /* a follower's node; negative: a consumer */
    int64_t replica_epoch; /* its broker epoch; -1: not given */
    int16_t version;
    bool committed; /* it reads committed records only */
    bool may_skip;  /* the follower is a moldau; Kafka's would ask for the same offset again */
};

struct fetch_set {
    bool by_id;
    uint64_t seed; /* of the maps */
    struct map topic_map, want_map;
    struct list topics;
    struct list order; /* struct fetch_want, as responses serve them */
    uint64_t next_rank;
    int parts_n;
    struct fetch_subset **subsets; /* by shard; NULL where there is none */
    int subsets_n;
    int64_t name_bytes; /* of the topics' names, once for each want */
    /* All topics were resolved without a check of rights, in this shard's image; NULL: they were not. */
    const struct broker *resolved_by;
    uint64_t topics_version;
    /* For api/fetch.c: */
    int64_t responses_n;
    struct fetch_reader reader;
    int64_t sweep_ns; /* a request from then on reads every partition */
};

/* The decisions that the request's handler makes. */
struct fetch_access {
    bool (*may_read)(struct req *r, struct slice topic); /* NULL: it may read every topic */
    int16_t (*injected_error)(const struct req *r, struct slice topic, int32_t partition);
};

static inline int fetch_set_size(const struct fetch_set *s)
{
    return (int)s->want_map.n;
}

void fetch_set_init(struct fetch_set *s, struct broker *b, bool by_id);
void fetch_set_fini(struct fetch_set *s, struct shard *here);
/* Ends all subscriptions and frees the subsets. The next fetch_set_resolve makes new ones. */
void fetch_set_suspend(struct fetch_set *s, struct shard *here);
/* Makes it the partitions of a full request, in their order. Of a repeated one, the last values count. */
void fetch_set_replace(struct fetch_set *s, const struct kp_fetch_request *in);
/* Applies an incremental request. Returns false, partway, if the set grows beyond size_max. */
bool fetch_set_amend(struct fetch_set *s, const struct kp_fetch_request *in, int size_max) MUST_USE;
bool fetch_set_has(const struct fetch_set *s, const struct image_topic *t, int32_t index);
void fetch_set_move_last(struct fetch_set *s, struct fetch_want *w);
/* Looks up and authorizes the topics for r, and gives each want a part or an error. */
void fetch_set_resolve(struct fetch_set *s, struct req *r, const struct fetch_access *access);
/* Has every partition read again, changed or not. */
void fetch_set_sweep(struct fetch_set *s);

#endif
