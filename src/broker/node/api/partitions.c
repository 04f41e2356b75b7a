/* OffsetForLeaderEpoch and DescribeProducers: questions to partitions where they live. */
#include "api/handlers.h"
#include "base/topic_name.h"
#include "api/seen.h"
#include "api/spread.h"
#include "base/grow.h"
#include "host/hosted.h"
#include "kp/describe_producers.h"
#include "kp/offset_for_leader_epoch.h"

#include <stdlib.h>

static struct image_topic *topic_of(struct req *r, struct slice name, int32_t index)
{
    struct image_topic *t = image_topic(&req_broker(r)->image, name);
    return t && index >= 0 && index < t->parts_n ? t : NULL;
}

/* ---- OffsetForLeaderEpoch ---- */
struct epochs {
    struct spread spread;
    struct kp_offset_for_leader_epoch_request in;
    struct kp_offset_for_leader_epoch_response out;
};

static void epochs_done(struct spread *s)
{
    API_REPLY(s->r, offset_for_leader_epoch, &CONTAINER_OF(s, struct epochs, spread)->out);
}

static void epochs_visit(struct spread_part *x, struct broker *there)
{
    struct part *p;
    const struct kp_offset_for_leader_epoch_request_partition *q = x->in;
    struct kp_offset_for_leader_epoch_response_epoch_end_offset *o = x->out;
    int rc = hosted_part(there, x->topic_id, x->index, q->current_leader_epoch, true, &p);
    o->error_code = err_kafka(rc);
    if (rc == 0) part_end_of_epoch(p, q->leader_epoch, &o->leader_epoch, &o->end_offset);
}

void api_offset_for_leader_epoch(struct req *r)
{
    struct epochs *e = arena_zalloc(&r->arena, 1, sizeof *e);
    if (!API_READ(r, offset_for_leader_epoch, &e->in)) return;
    kp_offset_for_leader_epoch_response_init(&e->out);
    e->out.topics_n = e->in.topics_n;
    e->out.topics = arena_zalloc(&r->arena, (size_t)e->in.topics_n, sizeof *e->out.topics);
    bool all = api_may(r, ACL_CLUSTER_ACTION, ACL_CLUSTER, slice_cstr(ACL_CLUSTER_NAME));
    spread_begin(&e->spread, r, epochs_done);
    for (int32_t i = 0; i < e->in.topics_n; i++) {
        const struct kp_offset_for_leader_epoch_request_topic *t = &e->in.topics[i];
        struct kp_offset_for_leader_epoch_response_topic_result *to = &e->out.topics[i];
        bool may = all || api_authorize(r, ACL_DESCRIBE, ACL_TOPIC, t->topic);
        to->topic = t->topic;
        to->partitions_n = t->partitions_n;
        to->partitions = arena_zalloc(&r->arena, (size_t)t->partitions_n, sizeof *to->partitions);
        for (int32_t k = 0; k < t->partitions_n; k++) {
            struct image_topic *topic = topic_of(r, t->topic, t->partitions[k].partition);
            kp_offset_for_leader_epoch_response_epoch_end_offset_init(&to->partitions[k]);
            to->partitions[k].partition = t->partitions[k].partition;
            to->partitions[k].leader_epoch = -1;
            to->partitions[k].end_offset = -1;
            if (!may) to->partitions[k].error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
            else if (!topic) to->partitions[k].error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
            else
                spread_to(&e->spread, topic, t->partitions[k].partition, epochs_visit, &t->partitions[k],
                          &to->partitions[k]);
        }
    }
    spread_end(&e->spread);
}

/* ---- DescribeProducers ---- */
struct producers_of {
    struct spread spread;
    struct kp_describe_producers_request in;
    struct kp_describe_producers_response out;
    struct seen seen; /* a partition is visited once, however often it is named */
    struct {
        struct kp_describe_producers_response_partition *answer;
    } * visited;
    size_t visited_n, visited_cap;
};

static void producers_done(struct spread *s)
{
    struct producers_of *d = CONTAINER_OF(s, struct producers_of, spread);
    struct req *r = s->r;
    for (int32_t i = 0; i < d->out.topics_n; i++)
        for (int32_t k = 0; k < d->out.topics[i].partitions_n; k++) {
            struct kp_describe_producers_response_partition *o = &d->out.topics[i].partitions[k];
            if (!o->error_code)
                *o = *d->visited[seen_find(&d->seen, d->out.topics[i].name, o->partition_index)].answer;
        }
    req_begin(r);
    kp_describe_producers_response_write(&r->out, r->version, &d->out);
    for (size_t i = 0; i < d->visited_n; i++) free(d->visited[i].answer->active_producers);
    free(d->visited);
    req_reply(r);
}

static void producers_visit(struct spread_part *x, struct broker *there)
{
    struct part *p;
    struct kp_describe_producers_response_partition *o = x->out;
    int rc = hosted_part(there, x->topic_id, x->index, -1, false, &p);
    o->error_code = err_kafka(rc);
    if (rc) return;
    o->active_producers = xcalloc(p->producers.map.n, sizeof *o->active_producers);
    MAP_FOREACH(it, struct producer, e, &p->producers.map)
    o->active_producers[o->active_producers_n++] = (struct kp_describe_producers_response_producer_state){
        .producer_id = e->id,
        .producer_epoch = e->epoch,
        .last_sequence = producer_last_sequence(e),
        .last_timestamp = e->last_time_ms,
        .coordinator_epoch = e->coordinator_epoch,
        .current_txn_start_offset = e->txn_first_offset,
    };
}

static void producers_ask(struct producers_of *d, const struct kp_describe_producers_request_topic *t,
                          struct kp_describe_producers_response_topic *to)
{
    struct req *r = d->spread.r;
    struct strbuf why = {0};
    const struct image_topic *topic = image_topic(&req_broker(r)->image, t->name);
    bool may = api_authorize(r, ACL_READ, ACL_TOPIC, t->name);
    int16_t refusal = KERR_NONE;
    if (topic_name_check(t->name, &why)) refusal = KERR_INVALID_TOPIC_EXCEPTION;
    else if (!may) refusal = KERR_TOPIC_AUTHORIZATION_FAILED;
    else if (!topic) refusal = KERR_UNKNOWN_TOPIC_OR_PARTITION;
    strbuf_fini(&why);
    struct slice message = slice_cstr(refusal ? kafka_error_text(refusal) : NULL);
    to->name = t->name;
    to->partitions_n = t->partition_indexes_n;
    to->partitions = arena_zalloc(&r->arena, (size_t)t->partition_indexes_n, sizeof *to->partitions);
    for (int32_t k = 0; k < t->partition_indexes_n; k++) {
        struct kp_describe_producers_response_partition *o = &to->partitions[k];
        int32_t index = t->partition_indexes[k];
        kp_describe_producers_response_partition_init(o);
        o->partition_index = index;
        o->error_code = refusal;
        if (refusal) o->error_message = message;
        else if (index < 0 || index >= topic->parts_n) o->error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
        else if (seen_note(&d->seen, t->name, index, (int32_t)d->visited_n) < 0) {
            d->visited = grown_z(d->visited, d->visited_n, &d->visited_cap, sizeof *d->visited);
            d->visited[d->visited_n++].answer = o;
            spread_to(&d->spread, topic, index, producers_visit, NULL, o);
        }
    }
}

void api_describe_producers(struct req *r)
{
    struct producers_of *d = arena_zalloc(&r->arena, 1, sizeof *d);
    if (!API_READ(r, describe_producers, &d->in)) return;
    kp_describe_producers_response_init(&d->out);
    d->out.topics_n = d->in.topics_n;
    d->out.topics = arena_zalloc(&r->arena, (size_t)d->in.topics_n, sizeof *d->out.topics);
    seen_init(&d->seen, &r->arena, 0, prng_next(&req_broker(r)->prng));
    spread_begin(&d->spread, r, producers_done);
    for (int32_t i = 0; i < d->in.topics_n; i++) producers_ask(d, &d->in.topics[i], &d->out.topics[i]);
    spread_end(&d->spread);
}
