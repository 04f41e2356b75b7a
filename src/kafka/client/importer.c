#include "client/importer.h"
#include "client/client_int.h"
#include "kp/batch_head.h"
#include "kp/import.h"
#include "kp/import_records.h"

#include <stdlib.h>

#define TIMEOUT_MS 60000
#define ATTEMPT_MS 30000 /* for the replicas to copy one request */
#define BACKOFF_MS 50
#define SETTLE_MS 5000
#define PER_REQUEST_MAX 10000 /* topics or partitions */

static struct shard *shard_of(const struct importer *im)
{
    return im->caller->client->shard;
}

static int64_t deadline_ns_of(const struct importer *im)
{
    return os_exact_ns(shard_of(im)->os) + (im->timeout_ms > 0 ? im->timeout_ms : TIMEOUT_MS) * 1000000;
}

/* Returns whether another attempt may help with rc, after a pause. */
static bool retries(const struct importer *im, int rc, int64_t deadline_ns, struct strbuf *why)
{
    struct shard *s = shard_of(im);
    int64_t until_ns = os_exact_ns(s->os) + (int64_t)BACKOFF_MS * 1000000;
    bool passes = rc == ERR_IO || rc == ERR_EOF || kafka_error_retriable(err_kafka(rc));
    if (!passes || until_ns >= deadline_ns) return false;
    while (os_exact_ns(s->os) < until_ns) shard_turn(s, until_ns);
    strbuf_reset(why);
    return true;
}

static int call_error(const struct client_call *call, struct strbuf *why)
{
    int rc = caller_result(call);
    if (rc == ERR_UNSUPPORTED_VERSION)
        strbuf_add_cstr(why, "A broker runs Apache Kafka, which cannot keep another "
                             "cluster's offsets.");
    else if (rc) strbuf_add_slice(why, strbuf_slice(&call->why));
    return rc;
}

static int response_error(int16_t code, struct slice message, struct strbuf *why)
{
    strbuf_add_slice(why, message.n ? message : slice_cstr(kafka_error_text(code)));
    return err_of_kafka(code);
}

static int malformed(struct strbuf *why)
{
    strbuf_add_cstr(why, "The broker's response does not match the request.");
    return ERR_FORMAT;
}

/* ---- topics ---- */
struct change {
    struct importer_topic *topic;
    int32_t leader_epoch;
    int64_t producers_end;
};

/* Sends one request, and leaves in changes those that have not been made. */
static int alter_once(struct importer *im, enum import_action action, struct change *changes, int *n,
                      struct strbuf *why)
{
    struct kp_alter_imports_response resp;
    struct kp_alter_imports_request req = {.owner = slice_cstr(im->owner),
                                           .source_cluster_id = slice_cstr(im->source_cluster_id),
                                           .topics_n = (int32_t)min_i64(*n, PER_REQUEST_MAX)};
    req.topics = xcalloc((size_t)req.topics_n, sizeof *req.topics);
    for (int i = 0; i < req.topics_n; i++) {
        const struct importer_topic *t = changes[i].topic;
        req.producers_end = max_i64(req.producers_end, changes[i].producers_end);
        req.topics[i] = (struct kp_alter_imports_request_import_change){
            .action = (int8_t)action,
            .name = t->name,
            .topic_id = t->id,
            .source_topic_id = t->source_id,
            .keep_id = t->keep_id,
            .hidden = t->hidden,
            .num_partitions = t->partitions_n,
            .replication_factor = t->replication_factor,
            .leader_epoch = changes[i].leader_epoch,
            .take_over_below = -1,
            .configs = t->configs,
            .configs_n = action == IMPORT_BEGIN ? t->configs_n : -1,
        };
    }
    struct client_call *call = caller_prepare(im->caller, CALLER_ANY_NODE, KP_API_ALTER_IMPORTS, &req, &resp);
    caller_wait(im->caller);
    int rc = call_error(call, why), left = 0;
    if (rc == 0 && resp.error_code) rc = response_error(resp.error_code, resp.error_message, why);
    else if (rc == 0 && resp.topics_n != req.topics_n) rc = malformed(why);
    for (int i = 0, answered = rc ? 0 : req.topics_n; i < *n; i++) {
        const struct kp_alter_imports_response_import_result *o = i < answered ? &resp.topics[i] : NULL;
        struct importer_topic *t = changes[i].topic;
        if (!o || o->error_code) changes[left++] = changes[i];
        if (o && o->error_code && rc == 0) {
            strbuf_printf(why, "%.*s: ", (int)t->name.n, (const char *)t->name.p);
            rc = response_error(o->error_code, o->error_message, why);
        }
        if (!o || o->error_code) continue;
        t->id = o->topic_id;
        t->finished = o->state == IMPORT_FINISHED;
        t->leader_epoch = o->leader_epoch;
    }
    *n = left;
    free(req.topics);
    caller_forget(im->caller);
    return rc;
}

static int alter(struct importer *im, enum import_action action, struct change *changes, int n,
                 struct strbuf *why)
{
    int64_t deadline_ns = deadline_ns_of(im);
    while (n) {
        int rc = alter_once(im, action, changes, &n, why);
        if (rc == ERR_UNKNOWN_TOPIC_ID || (rc && !retries(im, rc, deadline_ns, why))) return rc;
    }
    return 0;
}

static int alter_all(struct importer *im, enum import_action action, struct importer_topic *topics, int n,
                     struct strbuf *why)
{
    struct change *changes = xcalloc((size_t)n, sizeof *changes);
    for (int i = 0; i < n; i++) changes[i] = (struct change){&topics[i], -1, 0};
    int rc = alter(im, action, changes, n, why);
    free(changes);
    return rc;
}

int importer_begin(struct importer *im, struct importer_topic *topics, int n, struct strbuf *why)
{
    return alter_all(im, IMPORT_BEGIN, topics, n, why);
}

/* ---- batches ---- */
static struct change change_needed(const struct importer_append *a)
{
    struct change c = {a->topic, a->batches.n ? 0 : -1, 0};
    struct batch_head h;
    for (struct slice in = a->batches; batch_head_parse(in, &h) == 0;
         in = slice_of(in.p + h.bytes, in.n - (size_t)h.bytes)) {
        c.leader_epoch = (int32_t)max_i64(c.leader_epoch, h.leader_epoch);
        c.producers_end = import_producers_end(c.producers_end, h.producer_id);
    }
    return c;
}

static int by_topic_and_highest_epoch(const void *a, const void *b)
{
    const struct change *x = a, *y = b;
    int order = slice_cmp(x->topic->name, y->topic->name);
    return order ? order : (x->leader_epoch < y->leader_epoch) - (x->leader_epoch > y->leader_epoch);
}

/* A leader takes only batches whose epochs are below its own. Their producer ids are reserved beforehand too,
 * because a later run will not see these batches. */
static int room_make(struct importer *im, const struct importer_append *appends, int n, struct strbuf *why)
{
    struct change *v = xcalloc((size_t)n + 1, sizeof *v);
    int64_t producers_end = 0;
    int needed = 0, topics_n = 0;
    for (int i = 0; i < n; i++) {
        struct change c = change_needed(&appends[i]);
        if (c.producers_end > im->producer_floor || c.leader_epoch >= c.topic->leader_epoch) v[needed++] = c;
        producers_end = max_i64(producers_end, c.producers_end);
    }

    /* A request may name each topic only once. */
    qsort(v, (size_t)needed, sizeof *v, by_topic_and_highest_epoch);
    for (int i = 0; i < needed; i++)
        if (!topics_n || v[topics_n - 1].topic != v[i].topic)
            v[topics_n++] = (struct change){v[i].topic, v[i].leader_epoch, producers_end};
    int rc = alter(im, IMPORT_RAISE, v, topics_n, why);
    if (rc == 0 && producers_end > im->producer_floor)
        im->producer_floor = import_producer_floor(producers_end);
    free(v);
    return rc;
}

struct pending {
    struct importer_append *append;
    int32_t leader;
    struct client_call *call; /* of the request that has it, at `place` */
    int32_t place;
    bool probes; /* it succeeds when the leader says that the import has finished */
};

static int by_leader(const void *a, const void *b)
{
    const struct pending *x = a, *y = b;
    if (x->leader != y->leader) return x->leader < y->leader ? -1 : 1;
    return (x->append > y->append) - (x->append < y->append);
}

static int find_leaders(struct importer *im, struct pending *v, int n, bool refresh, struct arena *arena,
                        struct strbuf *why)
{
    struct client *c = im->caller->client;
    struct kp_metadata_response resp;
    struct kp_metadata_request req = {.topics = arena_zalloc(arena, (size_t)n, sizeof *req.topics)};
    for (int i = 0; i < n; i++) {
        const struct importer_append *a = v[i].append;
        bool listed = req.topics_n && req.topics[req.topics_n - 1].name.p == a->topic->name.p;
        if (!listed && (refresh || route_leader(c, a->topic->name, a->index) < 0))
            req.topics[req.topics_n++].name = a->topic->name;
    }
    int rc =
        req.topics_n ? caller_call(im->caller, CALLER_ANY_NODE, KP_API_METADATA, -1, &req, &resp, why) : 0;
    if (rc) return rc;
    for (int32_t i = 0; req.topics_n && i < resp.topics_n; i++) {
        const struct kp_metadata_response_topic *t = &resp.topics[i];
        if (t->error_code != KERR_TOPIC_AUTHORIZATION_FAILED) continue;
        strbuf_printf(why, "%.*s: ", (int)t->name.n, (const char *)t->name.p);
        return response_error(t->error_code, slice_cstr("An import needs DESCRIBE on the topic."), why);
    }
    if (req.topics_n) client_learn(c, &resp);
    for (int i = 0; i < n; i++) v[i].leader = route_leader(c, v[i].append->topic->name, v[i].append->index);
    qsort(v, (size_t)n, sizeof *v, by_leader);
    return 0;
}

/* Prepares a request for the first of v and those that have the same leader. Returns their number. */
static int send_to_leader(struct importer *im, struct pending *v, int n, struct arena *arena)
{
    struct kp_import_records_request *req = arena_zalloc(arena, 1, sizeof *req);
    struct kp_import_records_response *resp = arena_zalloc(arena, 1, sizeof *resp);
    while (req->partitions_n < min_i64(n, PER_REQUEST_MAX) && v[req->partitions_n].leader == v->leader)
        req->partitions_n++;
    req->owner = slice_cstr(im->owner);
    req->timeout_ms = ATTEMPT_MS;
    req->unsynced = im->unsynced;
    req->partitions = arena_zalloc(arena, (size_t)req->partitions_n, sizeof *req->partitions);
    struct client_call *call =
        v->leader < 0 ? NULL : caller_prepare(im->caller, v->leader, KP_API_IMPORT_RECORDS, req, resp);
    if (call) call->timeout_ms = ATTEMPT_MS + 5000;
    for (int32_t i = 0; i < req->partitions_n; i++) {
        const struct importer_append *a = v[i].append;
        req->partitions[i] = (struct kp_import_records_request_partition){
            a->topic->id, a->index, a->start_offset, a->from_offset, {.s = a->batches}};
        v[i].call = call;
        v[i].place = i;
    }
    return req->partitions_n;
}

static int result_of(const struct pending *x, struct strbuf *why)
{
    struct importer_append *a = x->append;
    strbuf_printf(why, "%.*s-%d: ", (int)a->topic->name.n, (const char *)a->topic->name.p, a->index);
    if (!x->call) return response_error(KERR_LEADER_NOT_AVAILABLE, (struct slice){0}, why);
    const struct kp_import_records_response *resp = x->call->resp;
    int rc = call_error(x->call, why);
    if (rc) return rc;
    if (x->place >= resp->partitions_n) return malformed(why);
    const struct kp_import_records_response_partition_result *o = &resp->partitions[x->place];
    a->end_offset = o->end_offset;
    if (x->probes) return o->error_code == KERR_POLICY_VIOLATION ? 0 : ERR_REPLICA_NOT_AVAILABLE;
    return o->error_code ? response_error(o->error_code, o->error_message, why) : 0;
}

/* Sends each leader a request, and leaves in v what has failed. Returns the first error. */
static int append_once(struct importer *im, struct pending *v, int *n, bool refresh, struct strbuf *why)
{
    struct arena arena;
    struct strbuf text = {0};
    arena_init(&arena);
    int rc = find_leaders(im, v, *n, refresh, &arena, why), left = 0, sent = 0;
    while (rc == 0 && sent < *n) sent += send_to_leader(im, v + sent, *n - sent, &arena);
    if (sent) caller_wait(im->caller);
    for (int i = 0; i < sent; i++) {
        strbuf_reset(&text);
        int err = result_of(&v[i], &text);
        if (err) v[left++] = v[i];
        if (!err || rc) continue;
        rc = err;
        strbuf_add_slice(why, strbuf_slice(&text));
    }
    if (sent) *n = left;
    caller_forget(im->caller);
    strbuf_fini(&text);
    arena_fini(&arena);
    return rc;
}

int importer_append(struct importer *im, struct importer_append *appends, int n, struct strbuf *why)
{
    struct pending *v = xcalloc((size_t)n, sizeof *v);
    int64_t deadline_ns = deadline_ns_of(im);
    int rc = room_make(im, appends, n, why);
    for (int i = 0; i < n; i++) v[i].append = &appends[i];
    for (bool again = false; rc == 0 && n; again = true) {
        rc = append_once(im, v, &n, again, why);
        if (rc && retries(im, rc, deadline_ns, why)) rc = 0;
    }
    free(v);
    return rc;
}

/* A leader that has not heard of the end yet would refuse producers with an error that they do not retry. */
static void await_leaders(struct importer *im, struct importer_topic *topics, int topics_n)
{
    int64_t deadline_ns = os_exact_ns(shard_of(im)->os) + (int64_t)SETTLE_MS * 1000000;
    struct strbuf why = {0};
    size_t total = 0;
    int n = 0;
    for (int i = 0; i < topics_n; i++) total += (size_t)topics[i].partitions_n;
    struct importer_append *probes = xcalloc(total, sizeof *probes);
    struct pending *v = xcalloc(total, sizeof *v);
    for (int i = 0; i < topics_n; i++)
        for (int32_t k = 0; k < topics[i].partitions_n; k++, n++) {
            probes[n] = (struct importer_append){.topic = &topics[i], .index = k};
            v[n] = (struct pending){.append = &probes[n], .probes = true};
        }
    for (bool again = false; n; again = true) {
        int rc = append_once(im, v, &n, again, &why);
        if (rc && !retries(im, rc, deadline_ns, &why)) break;
    }
    free(v);
    free(probes);
    strbuf_fini(&why);
}

int importer_finish(struct importer *im, struct importer_topic *topics, int n, struct strbuf *why)
{
    int rc = alter_all(im, IMPORT_FINISH, topics, n, why);
    if (rc == 0) await_leaders(im, topics, n);
    return rc;
}
