#include "api/node_report.h"
#include "controller/incidents.h"
#include "host/unopened.h"
#include "membership/standing.h"
#include "metrics/activity.h"
#include "metrics/traffic.h"
#include "metrics/warnings.h"
#include "tier/status.h"
#include "tls/tls.h"
#include "base/version.h"

#include <stdlib.h>

#define SHARD_BITS 10
#define RESTARTING_MAX 16
#define WHY_BYTES_MAX 1000

/* A shard's copy of its counters. */
struct shard_report {
    struct arena arena;
    struct topic_traffic *topics;
    size_t topics_n;
    struct kp_describe_log_dirs_response_client_traffic *clients;
    size_t clients_n;
};
struct shard_tiers {
    struct arena arena;
    struct kp_describe_log_dirs_response_tiered_partition *v;
    size_t n;
};
struct shard_faults {
    struct arena arena;
    struct kp_describe_log_dirs_response_replica_fault *v;
    size_t n;
    bool audit_fails;
};
struct node_report {
    struct shard_faults *faults; /* of each shard; NULL: no warnings are wanted */
    struct shard_tiers *tiers;   /* of each shard; NULL: they are not wanted, or there is no store */
    struct shard_report *shards; /* NULL: no traffic is wanted */
    /* From shard 0: */
    const char *unready;
    char reload_failures[WARNINGS_RELOAD_BYTES];
    int64_t *full_in_ms; /* of each log directory; NULL: no warnings are wanted */
    struct kp_describe_log_dirs_response_certificate certificates[2 * NET_LISTENERS_MAX];
    struct kp_describe_log_dirs_response_full_listener full[NET_LISTENERS_MAX];
    struct kp_describe_log_dirs_response_restart restarts[RESTARTING_MAX];
    int32_t certificates_n, full_n, restarts_n, orphans_n, strays_n;
};

static void warnings_visit(struct spread_part *part, struct broker *zero)
{
    struct node_report *x = part->out;
    const struct warnings *w = zero->warnings;
    x->unready = standing_why_idle(zero);
    warnings_reload_failures(w, x->reload_failures);
    x->orphans_n = zero->orphans_n;
    x->strays_n = zero->strays_n;
    for (int i = 0; i < zero->node->dirs_n; i++) x->full_in_ms[i] = warnings_full_in_ms(w, i);
    for (int i = 0; w && i < w->listeners_n; i++)
        for (int issuer = 0; w->listeners[i].tls && issuer < 2; issuer++) {
            int64_t ms = tls_context_expiry_ms(w->listeners[i].tls, issuer);
            if (ms >= 0)
                x->certificates[x->certificates_n++] = (struct kp_describe_log_dirs_response_certificate){
                    slice_cstr(w->listeners[i].name), issuer, ms};
        }
    for (int i = 0; w && i < w->listeners_n; i++) {
        const char *limit = net_listener_limit(&w->listeners[i]);
        if (limit)
            x->full[x->full_n++] = (struct kp_describe_log_dirs_response_full_listener){
                slice_cstr(w->listeners[i].name), slice_cstr(limit)};
    }
    for (int i = 0; i < zero->image.brokers_n && x->restarts_n < RESTARTING_MAX; i++) {
        int32_t id = zero->image.brokers[i].id, n = incidents_restarts(zero->incidents, id);
        if (n) x->restarts[x->restarts_n++] = (struct kp_describe_log_dirs_response_restart){id, n};
    }
}

static void fault_add(struct shard_faults *to, const char *topic, const char *reason,
                      struct kp_describe_log_dirs_response_replica_fault x)
{
    x.name = arena_slice_dup(&to->arena, slice_cstr(topic));
    x.reason = slice_cstr(reason);
    if (!(to->n & (to->n - 1))) { /* the capacity is the next power of two */
        void *more = arena_zalloc(&to->arena, to->n ? 2 * to->n : 1, sizeof x);
        to->v = to->n ? memcpy(more, to->v, to->n * sizeof x) : more;
    }
    to->v[to->n++] = x;
}

static void faults_visit(struct spread_part *part, struct broker *there)
{
    struct shard_faults *to = part->out;
    to->audit_fails = there->audit.fails;
    MAP_FOREACH(it, const struct part, p, &there->parts.map)
    {
        struct kp_describe_log_dirs_response_replica_fault x = {.partition_index = p->index};
        if (p->obstacle.reason && (p->damaged_below || p->health == REPLICA_OUTDATED))
            fault_add(to, p->topic, p->obstacle.reason, x);
        if (p->damaged_below && !p->fenced) {
            x.missing_from = max_i64(p->damaged_from, part_decided_start(p));
            x.missing_to = p->damaged_below;
        }
        if (part_fenced(p)) fault_add(to, p->topic, part_fenced(p), x);
        x.missing_from = p->missing_from;
        x.missing_to = p->missing_to;
        if (x.missing_from < x.missing_to)
            fault_add(to, p->topic, p->missing_are_lost ? "records_lost" : "records_missing", x);
        x.missing_from = p->dropped_from;
        x.missing_to = p->dropped_to;
        if (x.missing_from < x.missing_to)
            fault_add(to, p->topic, p->dropped_are_saved ? "records_set_aside" : "records_discarded", x);
    }
    LIST_FOREACH(l, &there->unopened)
    {
        const struct unopened *u = LIST_ENTRY(l, struct unopened, link);
        struct kp_describe_log_dirs_response_replica_fault x = {.partition_index = u->index};
        if (u->obstacle.reason) fault_add(to, u->topic, u->obstacle.reason, x);
        fault_add(to, u->topic, u->reason, x);
    }
}

static void client_copy(struct shard_report *to, int64_t serial, struct slice user, struct slice client_id,
                        const struct activity_counts *c)
{
    to->clients[to->clients_n++] = (struct kp_describe_log_dirs_response_client_traffic){
        serial, user, client_id, c->requests, c->records_in, c->bytes_in, c->bytes_out};
}

static void traffic_visit(struct spread_part *part, struct broker *there)
{
    struct shard_report *to = part->out;
    const struct activity *a = there->activity;
    to->topics = arena_zalloc(&to->arena, there->traffic->topics.n, sizeof *to->topics);
    MAP_FOREACH(it, const struct topic_traffic, t, &there->traffic->topics)
    {
        if (!t->partitions_n) continue;
        struct topic_traffic *copy = &to->topics[to->topics_n++];
        *copy = *t;
        copy->partitions = arena_alloc(&to->arena, (size_t)t->partitions_n * sizeof *t->partitions);
        memcpy(copy->partitions, t->partitions, (size_t)t->partitions_n * sizeof *t->partitions);
    }
    to->clients = arena_zalloc(&to->arena, a->n + 1, sizeof *to->clients);
    client_copy(to, there->shard->id, (struct slice){0}, KP_EMPTY, &a->total);
    for (uint32_t i = 0; i < a->n; i++) {
        const struct activity_client *c = a->slots[i];
        client_copy(to, c->serial << SHARD_BITS | there->shard->id, arena_slice_dup(&to->arena, c->user),
                    arena_slice_dup(&to->arena, c->client_id), &c->counts);
    }
}

static void block_copy(struct arena *a, struct kp_describe_log_dirs_response_tiered_partition *to,
                       const char *work, struct tier_block b)
{
    if (!b.code) return;
    struct slice why = slice_of(b.why, min_size(strlen(b.why), WHY_BYTES_MAX));
    to->blocks[to->blocks_n++] = (struct kp_describe_log_dirs_response_tier_block){
        slice_cstr(work), arena_slice_dup(a, slice_cstr(b.code)), arena_slice_dup(a, why), b.fault};
}

static void tiers_visit(struct spread_part *part, struct broker *there)
{
    struct shard_tiers *to = part->out;
    struct tier_status s;
    to->v = arena_zalloc(&to->arena, there->parts.map.n, sizeof *to->v);
    MAP_FOREACH(it, const struct part, p, &there->parts.map)
    {
        if (!tier_status(p, &s)) continue;
        struct kp_describe_log_dirs_response_tiered_partition *row = &to->v[to->n++];
        *row = (struct kp_describe_log_dirs_response_tiered_partition){
            .name = arena_slice_dup(&to->arena, slice_cstr(p->topic)),
            .partition_index = p->index,
            .is_leader = part_leads(p),
            .remote_bytes = s.known ? s.remote_bytes : -1,
            .copy_lag_bytes = s.known ? s.copy_lag_bytes : -1,
            .delete_lag_bytes = s.known ? s.delete_lag_bytes : -1,
            .blocks = arena_zalloc(&to->arena, 3, sizeof *row->blocks)};
        block_copy(&to->arena, row, "copy", s.copy);
        block_copy(&to->arena, row, "local_delete", s.local_delete);
        block_copy(&to->arena, row, "remote_delete", s.remote_delete);
    }
}

struct node_report *node_report_begin(struct spread *s, const struct kp_describe_log_dirs_request *in)
{
    const struct broker *b = req_broker(s->r);
    struct arena *a = &s->r->arena;
    bool with_tiers = in->with_tiers && b->node->tiers;
    if (!in->with_traffic && !in->with_warnings && !with_tiers) return NULL;
    struct node_report *x = arena_zalloc(a, 1, sizeof *x);
    if (in->with_warnings) {
        x->full_in_ms = arena_zalloc(a, (size_t)b->node->dirs_n, sizeof *x->full_in_ms);
        spread_to_shard(s, 0, warnings_visit, x);
        x->faults = arena_zalloc(a, (size_t)b->shard->n, sizeof *x->faults);
        for (int i = 0; i < b->shard->n; i++) spread_to_shard(s, i, faults_visit, &x->faults[i]);
    }
    if (with_tiers) x->tiers = arena_zalloc(a, (size_t)b->shard->n, sizeof *x->tiers);
    for (int i = 0; x->tiers && i < b->shard->n; i++) spread_to_shard(s, i, tiers_visit, &x->tiers[i]);
    if (in->with_traffic) x->shards = arena_zalloc(a, (size_t)b->shard->n, sizeof *x->shards);
    for (int i = 0; x->shards && i < b->shard->n; i++) {
        arena_init(&x->shards[i].arena);
        spread_to_shard(s, i, traffic_visit, &x->shards[i]);
    }
    return x;
}

static int topic_cmp(const void *a, const void *b)
{
    return memcmp(((const struct topic_traffic *)a)->id.b, ((const struct topic_traffic *)b)->id.b,
                  sizeof(struct uuid));
}

/* Adds up what n shards have counted for one topic. Partitions that never had traffic are left out. */
static void topic_put(struct req *r, const struct topic_traffic *v, size_t n,
                      struct kp_describe_log_dirs_response *out)
{
    const struct image_topic *t = image_topic_by_id(&req_broker(r)->image, v->id);
    if (!t) return;
    struct kp_describe_log_dirs_response_topic_traffic *to = &out->topic_traffic[out->topic_traffic_n++];
    to->name = slice_cstr(t->name);
    to->topic_id = t->id;
    to->partitions = arena_zalloc(&r->arena, (size_t)t->parts_n, sizeof *to->partitions);
    for (int32_t p = 0; p < t->parts_n; p++) {
        struct kp_describe_log_dirs_response_partition_traffic sum = {.partition_index = p};
        for (size_t i = 0; i < n; i++) {
            if (p >= v[i].partitions_n) continue;
            sum.records_in += v[i].partitions[p].records_in;
            sum.bytes_in += v[i].partitions[p].bytes_in;
            sum.bytes_out += v[i].partitions[p].bytes_out;
        }
        if (sum.bytes_in || sum.bytes_out) to->partitions[to->partitions_n++] = sum;
    }
}

static void traffic_put(struct node_report *x, struct req *r, struct kp_describe_log_dirs_response *out)
{
    const struct broker *b = req_broker(r);
    size_t topics_n = 0, clients_n = 0, at = 0;
    for (int i = 0; i < b->shard->n; i++) {
        topics_n += x->shards[i].topics_n;
        clients_n += x->shards[i].clients_n;
    }
    struct topic_traffic *topics = arena_zalloc(&r->arena, topics_n, sizeof *topics);
    out->incarnation_id = b->node->incarnation;
    out->topic_traffic = arena_zalloc(&r->arena, topics_n, sizeof *out->topic_traffic);
    out->client_traffic = arena_zalloc(&r->arena, clients_n, sizeof *out->client_traffic);
    for (int i = 0; i < b->shard->n; i++) {
        const struct shard_report *s = &x->shards[i];
        for (size_t k = 0; k < s->topics_n; k++) topics[at++] = s->topics[k];
        for (size_t k = 0; k < s->clients_n; k++) {
            struct kp_describe_log_dirs_response_client_traffic c = s->clients[k];
            if (c.user.p) c.user = arena_slice_dup(&r->arena, c.user);
            c.client_id = arena_slice_dup(&r->arena, c.client_id);
            out->client_traffic[out->client_traffic_n++] = c;
        }
    }
    qsort(topics, topics_n, sizeof *topics, topic_cmp);
    for (size_t from = 0, to = 0; from < topics_n; from = to) {
        while (to < topics_n && uuid_eq(topics[to].id, topics[from].id)) to++;
        topic_put(r, topics + from, to - from, out);
    }
    for (int i = 0; i < b->shard->n; i++) arena_fini(&x->shards[i].arena);
}

static void tiers_put(struct node_report *x, struct req *r, struct kp_describe_log_dirs_response *out)
{
    struct arena *a = &r->arena;
    const struct shard_tiers *end = x->tiers + req_broker(r)->shard->n;
    size_t n = 0;
    for (const struct shard_tiers *s = x->tiers; s < end; s++) n += s->n;
    out->tiered_partitions = arena_zalloc(a, n, sizeof *out->tiered_partitions);
    for (struct shard_tiers *s = x->tiers; s < end; s++) {
        for (size_t i = 0; i < s->n; i++) {
            struct kp_describe_log_dirs_response_tiered_partition *to =
                &out->tiered_partitions[out->tiered_partitions_n++];
            *to = s->v[i];
            to->name = arena_slice_dup(a, to->name);
            to->blocks = arena_zalloc(a, (size_t)to->blocks_n, sizeof *to->blocks);
            for (int32_t k = 0; k < to->blocks_n; k++) {
                to->blocks[k] = s->v[i].blocks[k];
                to->blocks[k].code = arena_slice_dup(a, to->blocks[k].code);
                to->blocks[k].why = arena_slice_dup(a, to->blocks[k].why);
            }
        }
        arena_fini(&s->arena);
    }
}

static void faults_put(struct node_report *x, struct req *r, struct kp_describe_log_dirs_response *out)
{
    const struct shard_faults *end = x->faults + req_broker(r)->shard->n;
    size_t n = 0;
    for (const struct shard_faults *s = x->faults; s < end; s++) n += s->n;
    out->replica_faults = arena_zalloc(&r->arena, n, sizeof *out->replica_faults);
    for (struct shard_faults *s = x->faults; s < end; s++) {
        out->audit_fails |= s->audit_fails;
        for (size_t i = 0; i < s->n; i++) {
            s->v[i].name = arena_slice_dup(&r->arena, s->v[i].name);
            out->replica_faults[out->replica_faults_n++] = s->v[i];
        }
        arena_fini(&s->arena);
    }
}

void node_report_end(struct node_report *x, struct req *r, struct kp_describe_log_dirs_response *out)
{
    if (x && x->shards) traffic_put(x, r, out);
    if (x && x->tiers) tiers_put(x, r, out);
    if (!x || !x->full_in_ms) return;
    faults_put(x, r, out);
    if (*x->reload_failures) out->reload_failures = slice_cstr(x->reload_failures);
    out->orphans = x->orphans_n;
    out->strays = x->strays_n;
    out->build = slice_cstr(version_text);
    out->unready = slice_cstr(x->unready);
    out->full_listeners = x->full, out->full_listeners_n = x->full_n;
    out->restarts = x->restarts, out->restarts_n = x->restarts_n;
    out->certificates = x->certificates;
    out->certificates_n = x->certificates_n;
    for (int32_t i = 0; i < out->results_n; i++) out->results[i].full_in_ms = x->full_in_ms[i];
}
