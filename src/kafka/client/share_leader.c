/* A share consumer's session with one broker.
 *
 * Invariants
 * 1. At most one request is under way, and none is sent twice: after a failure the session starts again.
 * 2. A record that is not lost is in exactly one of held, settled and sent. Without a session they are empty.
 * 3. Every acquired offset gets a verdict, whether or not it holds a record. */
#include "client/share_consumer_int.h"

#include <stdlib.h>

#define EPOCH_CLOSE (-1)
#define BUSY_WAIT_MS 100 /* verdicts and renewals queue behind a waiting fetch */
#define TURN_WAIT_MS 25  /* so do other leaders, when the limit is near */
#define RENEWALS_PER_LOCK 3
#define RENEW_VERSION 2
#define BODY_BYTES_MAX (256 << 20)

typedef struct kp_share_fetch_response_acquired_records acquired_range;

/* ---- records ---- */
static int source_cmp(const struct share_source *a, const struct share_source *b)
{
    int by_topic = memcmp(&a->id, &b->id, sizeof a->id);
    return by_topic ? by_topic : (a->index > b->index) - (a->index < b->index);
}

static int source_qsort_cmp(const void *a, const void *b)
{
    return source_cmp(*(struct share_source *const *)a, *(struct share_source *const *)b);
}

static int record_qsort_cmp(const void *pa, const void *pb)
{
    const struct share_record *a = *(struct share_record *const *)pa, *b = *(struct share_record *const *)pb;
    if (a->source != b->source) return source_cmp(a->source, b->source);
    return (a->data.offset > b->data.offset) - (a->data.offset < b->data.offset);
}

static void record_hold(struct share_leader *l, struct share_record *r)
{
    struct share_consumer *c = l->consumer;
    if (list_empty(&l->held) && l->call.version >= RENEW_VERSION)
        timer_set_ms(c->shard, &l->renewal, l->lock_ms / RENEWALS_PER_LOCK);
    list_push_back(&l->held, &r->link);
    list_push_back(&c->ready, &r->in_ready);
    if (c->wanted > 0) c->wanted--;
    c->limit--;
}

/* Reports the outcome for records of one partition, and frees them unless they were renewed. */
static void records_finish(struct share_consumer *c, struct share_record **v, size_t n, int16_t code)
{
    size_t shown = 0;
    for (size_t i = 0; i < n; i++)
        if (v[i]->topic) v[shown++] = v[i];
        else free(v[i]);
    if (shown && c->conf.settled_cb) c->conf.settled_cb(c->conf.arg, v, shown, code);
    for (size_t i = 0; i < shown; i++)
        if (!code && v[i]->verdict == VERDICT_RENEW) {
            v[i]->renewals++;
            record_hold(v[i]->leader, v[i]);
        } else free(v[i]);
}

void share_consumer_settle(struct share_consumer *c, struct share_record *r, enum share_verdict verdict)
{
    r->verdict = verdict;
    list_remove(&r->link);
    if (r->leader) list_push_back(&r->leader->settled, &r->link);
    else records_finish(c, &r, 1, KERR_SHARE_SESSION_NOT_FOUND);
    share_consumer_wake(c);
}

static void record_lose(struct share_record *r)
{
    list_remove(&r->link);
    r->leader = NULL;
    if (!list_linked(&r->in_ready)) return;
    list_remove(&r->in_ready);
    free(r);
}

/* The records for one request, sorted. An offset that is here twice, because its first lock expired, is
 * listed once. */
static struct share_record **records_pick(struct share_leader *l, struct list *from, size_t *picked)
{
    size_t n = 0, kept = 0;
    LIST_FOREACH(it, from) n++;
    struct share_record **v = arena_zalloc(&l->arena, n + 1, sizeof(struct share_record *));
    n = 0;
    LIST_FOREACH(it, from)
    {
        v[n] = LIST_ENTRY(it, struct share_record, link);
        n += from != &l->held || !v[n]->unrenewable;
    }
    qsort(v, n, sizeof(struct share_record *), record_qsort_cmp);
    for (size_t i = 0; i < n; i++)
        if (!kept || v[kept - 1]->source != v[i]->source || v[kept - 1]->last_offset < v[i]->data.offset)
            v[kept++] = v[i];
    *picked = kept;
    return v;
}

static void sent_fill(struct share_leader *l)
{
    l->sent = records_pick(l, &l->settled, &l->sent_n);
    for (size_t i = 0; i < l->sent_n; i++) list_remove(&l->sent[i]->link);
}

/* code: the whole request's error, if any. */
static void sent_finish(struct share_leader *l, int16_t code)
{
    for (size_t at = 0, end = 0; at < l->sent_n; at = end) {
        const struct share_source *p = l->sent[at]->source;
        while (end < l->sent_n && l->sent[end]->source == p) end++;
        records_finish(l->consumer, l->sent + at, end - at, (int16_t)(code ? code : p->ack_code));
    }
    l->sent_n = 0;
}

static void session_end(struct share_leader *l, int16_t code)
{
    sent_finish(l, code);
    while (!list_empty(&l->settled)) {
        sent_fill(l);
        sent_finish(l, code);
    }
    LIST_FOREACH(it, &l->held) record_lose(LIST_ENTRY(it, struct share_record, link));
    MAP_FOREACH(at, struct share_source, p, &l->consumer->sources)
    {
        if (p->leader == l) p->leader = NULL;
    }
    l->epoch = 0;
    l->named_n = 0;
}

/* ---- a partition's part of a response: whole batches, of which only the acquired ranges are ours ---- */
struct intake {
    struct share_leader *leader;
    struct share_source *source;
    const acquired_range *range, *end;
    int64_t next; /* the offsets below it are dealt with */
};

static struct share_record *intake_record_new(const struct intake *in, int64_t first, int64_t last,
                                              size_t bytes)
{
    struct share_record *r = xmalloc(sizeof *r + bytes);
    *r = (struct share_record){.partition = in->source->index,
                               .data.offset = first,
                               .last_offset = last,
                               .deliveries = in->range->delivery_count,
                               .leader = in->leader,
                               .source = in->source};
    list_init(&r->link);
    list_init(&r->in_ready);
    return r;
}

/* Settles the acquired offsets before `offset` that have yielded no record. */
static void intake_skip(struct intake *in, int64_t offset, enum share_verdict verdict)
{
    if (offset < in->next) return;
    for (; in->range < in->end; in->range++) {
        int64_t first = max_i64(in->next, in->range->first_offset),
                last = min_i64(offset - 1, in->range->last_offset);
        if (first <= last) {
            share_consumer_settle(in->leader->consumer, intake_record_new(in, first, last, 0), verdict);
            in->next = last + 1;
        }
        if (in->range->last_offset >= offset) break;
    }
    in->next = offset;
}

static void intake_record(struct intake *in, const struct record *data, bool append_time)
{
    intake_skip(in, data->offset, VERDICT_GAP);
    if (in->range == in->end || data->offset < max_i64(in->next, in->range->first_offset)) return;
    struct share_record *r =
        intake_record_new(in, data->offset, data->offset, data->key.n + data->value.n + data->headers.n);
    struct slice *fields[] = {&r->data.key, &r->data.value, &r->data.headers};
    r->topic = in->source->topic;
    r->data = *data;
    r->append_time = append_time;
    for (size_t i = 0, at = 0; i < NELEMS(fields); at += fields[i++]->n)
        if (fields[i]->p) fields[i]->p = memcpy(r->bytes + at, fields[i]->p, fields[i]->n);
    in->next = data->offset + 1;
    record_hold(in->leader, r);
}

static int intake_batch(struct intake *in, const uint8_t *batch, const struct batch_head *h)
{
    struct share_consumer *c = in->leader->consumer;
    struct record_iter it;
    struct record data;
    struct slice body;
    if (h->last_offset < in->range->first_offset) return 0;
    if (c->conf.checks_crcs && !batch_crc_ok(batch, h->bytes)) return ERR_CORRUPT_MESSAGE;
    if (h->attributes & BATCH_CONTROL || !h->count) return 0;
    kp_writer_reset(&c->scratch);
    int rc = batch_body(batch, h, BODY_BYTES_MAX, &c->scratch, &body);
    if (rc) return rc;
    record_iter_init(&it, h, body);
    while (in->range < in->end && record_next(&it, &data)) intake_record(in, &data, it.append_time);
    return it.err;
}

static int range_cmp(const void *pa, const void *pb)
{
    const acquired_range *a = pa, *b = pb;
    return (a->first_offset > b->first_offset) - (a->first_offset < b->first_offset);
}

/* Unreadable records are released: another member or replica may do better. */
static void intake_partition(struct share_leader *l, struct share_source *p,
                             struct kp_share_fetch_response_partition_data *d)
{
    struct intake in = {l, p, d->acquired_records, d->acquired_records + d->acquired_records_n, 0};
    struct slice rest = d->records.s;
    struct batch_head h;
    qsort(d->acquired_records, (size_t)d->acquired_records_n, sizeof(acquired_range), range_cmp);
    while (in.range < in.end && batch_head_parse(rest, &h) == 0) {
        int rc = intake_batch(&in, rest.p, &h);
        intake_skip(&in, h.last_offset + 1, rc ? VERDICT_RELEASE : VERDICT_GAP);
        if (rc)
            l->consumer->conf.warn_cb(
                l->consumer->conf.arg,
                arena_printf(&l->arena, "%s-%d: the batch at offset %lld cannot be read: %s", p->topic,
                             p->index, (long long)h.base_offset, err_text(rc)));
        rest = slice_of(rest.p + h.bytes, rest.n - (size_t)h.bytes);
    }
    intake_skip(&in, INT64_MAX, rest.n ? VERDICT_RELEASE : VERDICT_GAP);
}

/* ---- responses ---- */
static void fetched_read(struct share_leader *l)
{
    for (int32_t t = 0; t < l->fetched.responses_n; t++)
        for (int32_t i = 0; i < l->fetched.responses[t].partitions_n; i++) {
            struct kp_share_fetch_response_partition_data *d = &l->fetched.responses[t].partitions[i];
            struct share_source *p =
                share_source_find(l->consumer, l->fetched.responses[t].topic_id, d->partition_index);
            if (!p || !p->topic) continue;
            p->ack_code = d->acknowledge_error_code;
            if (!d->error_code && d->acquired_records_n > 0) intake_partition(l, p, d);
            if (d->error_code && p->leader == l) p->leader = NULL;
            if (d->error_code && !kafka_error_retriable(d->error_code))
                share_topic_trouble(l->consumer, slice_cstr(p->topic), d->error_code, d->error_message);
        }
}

static void acknowledged_read(struct share_leader *l)
{
    for (int32_t t = 0; t < l->acknowledged.responses_n; t++) {
        const struct kp_share_acknowledge_response_topic *topic = &l->acknowledged.responses[t];
        for (int32_t i = 0; i < topic->partitions_n; i++) {
            struct share_source *p =
                share_source_find(l->consumer, topic->topic_id, topic->partitions[i].partition_index);
            if (!p || !p->topic) continue;
            p->ack_code = topic->partitions[i].error_code;
            if (p->ack_code && l->renewing)
                share_consumer_trouble(
                    l->consumer, err_of_kafka(p->ack_code),
                    slice_cstr(arena_printf(
                        &l->arena, "%s-%d: locks were not renewed, so records may be delivered twice: %s",
                        p->topic, p->index, kafka_error_text(p->ack_code))));
        }
    }
    if (!l->renewing) return;
    LIST_FOREACH(it, &l->held)
    {
        struct share_record *r = LIST_ENTRY(it, struct share_record, link);
        if (r->source->ack_code == KERR_NOT_LEADER_OR_FOLLOWER) record_lose(r);
        else if (r->source->ack_code == KERR_INVALID_RECORD_STATE) r->unrenewable = true;
    }
}

static void quota_report(struct share_leader *l)
{
    int32_t delay_ms = l->fetched.throttle_time_ms;
    const char *effect = NULL;
    if (delay_ms >= l->lock_ms)
        effect = "locks expire meanwhile, so records are delivered again; raise the quota";
    else if (delay_ms > 0 && l->consumer->conf.record_limit)
        effect = "each fetch carries whole batches, so consider share.acquire.mode=batch_optimized";
    if (!effect) return;
    share_consumer_trouble(
        l->consumer, ERR_THROTTLING_QUOTA_EXCEEDED,
        slice_cstr(arena_printf(&l->arena, "a quota on broker %d delays this consumer by %d ms: %s",
                                l->call.node, delay_ms, effect)));
}

static void leader_answered(struct client_call *call, int rc)
{
    struct share_leader *l = call->arg;
    bool fetched = call->key == KP_API_SHARE_FETCH;
    int16_t code = (int16_t)(rc        ? KERR_NETWORK_EXCEPTION
                             : fetched ? l->fetched.error_code
                                       : l->acknowledged.error_code);
    int32_t lock_ms =
        fetched ? l->fetched.acquisition_lock_timeout_ms : l->acknowledged.acquisition_lock_timeout_ms;
    share_consumer_wake(l->consumer);
    if (fetched) {
        list_remove(&l->link);
        list_push_back(&l->consumer->leaders, &l->link);
    }
    if (code) {
        share_consumer_trouble(l->consumer, rc ? rc : err_of_kafka(code), strbuf_slice(&call->why));
        session_end(l, code);
        return;
    }
    l->round_trip_ms = min_i64(l->round_trip_ms ? l->round_trip_ms : INT64_MAX,
                               max_i64(os_mono_ms(l->consumer->shard->os) - l->sent_ms, 1));
    if (lock_ms >= BUSY_WAIT_MS) l->lock_ms = lock_ms;
    if (fetched) quota_report(l);
    MAP_FOREACH(it, struct share_source, p, &l->consumer->sources) p->ack_code = 0;
    if (fetched) fetched_read(l);
    else acknowledged_read(l);
    sent_finish(l, 0);
    if (l->epoch == EPOCH_CLOSE) session_end(l, KERR_SHARE_SESSION_NOT_FOUND);
    else l->epoch = l->epoch == INT32_MAX ? 1 : l->epoch + 1;
}

/* ---- requests ---- */
/* Adjacent offsets of a partition that have the same verdict. */
struct verdict_run {
    const struct share_source *source;
    int64_t first, last;
    int8_t type;
};

/* The array ends with a run that has no source. */
static struct verdict_run *runs_of(struct share_leader *l, struct share_record *const *v, size_t n,
                                   size_t *runs_n)
{
    struct verdict_run *runs = arena_zalloc(&l->arena, n + 1, sizeof *runs), *run = NULL;
    *runs_n = 0;
    for (size_t i = 0; i < n; i++) {
        int8_t type = (int8_t)(l->renewing ? VERDICT_RENEW : v[i]->verdict);
        if (!run || run->source != v[i]->source || run->type != type || run->last + 1 != v[i]->data.offset) {
            run = &runs[(*runs_n)++];
            *run = (struct verdict_run){.source = v[i]->source, .first = v[i]->data.offset, .type = type};
        }
        run->last = v[i]->last_offset;
    }
    return runs;
}

static void leader_send(struct share_leader *l, int16_t key, const void *req, void *resp)
{
    l->call.key = key;
    l->call.req = req;
    l->call.resp = resp;
    l->sent_ms = os_mono_ms(l->consumer->shard->os);
    client_send(l->consumer->data, &l->call);
}

static void acknowledge_send(struct share_leader *l, struct share_record *const *v, size_t records_n)
{
    size_t n;
    struct verdict_run *run = runs_of(l, v, records_n, &n);
    struct kp_share_acknowledge_request *q = &l->acknowledge;
    struct kp_share_acknowledge_request_acknowledge_partition *part =
        arena_zalloc(&l->arena, n + 1, sizeof *part);
    struct kp_share_acknowledge_request_acknowledgement_batch *batch =
        arena_zalloc(&l->arena, n + 1, sizeof *batch);
    *q = (struct kp_share_acknowledge_request){.group_id = l->consumer->beat_req.group_id,
                                               .member_id = l->consumer->beat_req.member_id,
                                               .share_session_epoch = l->epoch,
                                               .topics = arena_zalloc(&l->arena, n + 1, sizeof *q->topics)};
    for (const struct share_source *p; (p = run->source) != NULL; part++) {
        if (!q->topics_n || !uuid_eq(q->topics[q->topics_n - 1].topic_id, p->id))
            q->topics[q->topics_n++] =
                (struct kp_share_acknowledge_request_acknowledge_topic){p->id, part, 0};
        q->topics[q->topics_n - 1].partitions_n++;
        part->partition_index = p->index;
        part->acknowledgement_batches = batch;
        for (; run->source == p; run++, part->acknowledgement_batches_n++) {
            *batch++ = (struct kp_share_acknowledge_request_acknowledgement_batch){run->first, run->last,
                                                                                   &run->type, 1};
            q->is_renew_ack |= run->type == VERDICT_RENEW;
        }
    }
    leader_send(l, KP_API_SHARE_ACKNOWLEDGE, q, &l->acknowledged);
}

static bool leader_serves(const struct share_leader *l, const struct share_source *p)
{
    return p->assigned && p->leader == l;
}

/* Brings the session's partitions up to date, and lists those that it no longer has. Returns whether they
 * have changed. */
static bool fetch_rename(struct share_leader *l)
{
    struct kp_share_fetch_request *q = &l->fetch;
    size_t served_n = 0, kept_n = 0;
    MAP_FOREACH(it, struct share_source, p, &l->consumer->sources) served_n += leader_serves(l, p);
    for (size_t i = 0; i < l->named_n; i++) kept_n += leader_serves(l, l->named[i]);
    if (kept_n == l->named_n && kept_n == served_n) return false;

    q->forgotten_topics_data = arena_zalloc(&l->arena, l->named_n + 1, sizeof *q->forgotten_topics_data);
    for (size_t i = 0; i < l->named_n; i++)
        if (!leader_serves(l, l->named[i]))
            q->forgotten_topics_data[q->forgotten_topics_data_n++] =
                (struct kp_share_fetch_request_forgotten_topic){l->named[i]->id, &l->named[i]->index, 1};
    l->named = xrealloc(l->named, l->consumer->sources.n * sizeof(struct share_source *));
    l->named_n = 0;
    MAP_FOREACH(it, struct share_source, p, &l->consumer->sources)
    {
        if (leader_serves(l, p)) l->named[l->named_n++] = p;
    }
    qsort(l->named, l->named_n, sizeof(struct share_source *), source_qsort_cmp);
    return true;
}

int32_t share_leader_asked(const struct share_leader *l)
{
    return l->call.client && l->call.key == KP_API_SHARE_FETCH ? l->fetch.max_records : 0;
}

static int32_t fetch_records_max(const struct share_consumer *c)
{
    int64_t left = c->limit;
    LIST_FOREACH(it, &c->leaders) left -= share_leader_asked(LIST_ENTRY(it, struct share_leader, link));
    return (int32_t)max_i64(min_i64(left, c->wanted), 0);
}

static int32_t fetch_wait_ms(const struct share_leader *l)
{
    const struct share_consumer *c = l->consumer;
    int64_t others = -1, wait_ms = list_empty(&l->held) ? INT32_MAX : BUSY_WAIT_MS;
    LIST_FOREACH(it, &c->leaders) others++;
    if (c->limit <= others * c->wanted) wait_ms = TURN_WAIT_MS;
    return (int32_t)min_i64(c->conf.wait_ms, wait_ms);
}

static void fetch_send(struct share_leader *l)
{
    const struct share_consumer *c = l->consumer;
    size_t n;
    struct verdict_run *run = runs_of(l, l->sent, l->sent_n, &n);
    struct kp_share_fetch_request *q = &l->fetch;
    *q = (struct kp_share_fetch_request){.group_id = c->beat_req.group_id,
                                         .member_id = c->beat_req.member_id,
                                         .share_session_epoch = l->epoch,
                                         .max_wait_ms = fetch_wait_ms(l),
                                         .min_bytes = c->conf.bytes_min,
                                         .max_bytes = c->conf.bytes_max,
                                         .max_records = fetch_records_max(c),
                                         .batch_size = c->wanted,
                                         .share_acquire_mode = (int8_t)c->conf.record_limit};
    /* The broker remembers the session's partitions. */
    bool names_all = fetch_rename(l);
    size_t parts_max = names_all ? l->named_n : n;
    struct kp_share_fetch_request_fetch_partition *part = arena_zalloc(&l->arena, parts_max, sizeof *part);
    struct kp_share_fetch_request_acknowledgement_batch *batch =
        arena_zalloc(&l->arena, n + 1, sizeof *batch);
    q->topics = arena_zalloc(&l->arena, parts_max, sizeof *q->topics);
    for (size_t i = 0; names_all ? i < l->named_n : run->source != NULL; i++, part++) {
        const struct share_source *p = names_all ? l->named[i] : run->source;
        if (!q->topics_n || !uuid_eq(q->topics[q->topics_n - 1].topic_id, p->id))
            q->topics[q->topics_n++] = (struct kp_share_fetch_request_fetch_topic){p->id, part, 0};
        q->topics[q->topics_n - 1].partitions_n++;
        part->partition_index = p->index;
        part->acknowledgement_batches = batch;
        for (; run->source == p; run++, part->acknowledgement_batches_n++)
            *batch++ =
                (struct kp_share_fetch_request_acknowledgement_batch){run->first, run->last, &run->type, 1};
    }
    leader_send(l, KP_API_SHARE_FETCH, q, &l->fetched);
}

/* A fetch cannot carry renewals, and would acquire from every partition that its verdicts name. */
static bool fetch_is_next(const struct share_leader *l)
{
    const struct share_consumer *c = l->consumer;
    if (!fetch_records_max(c) || c->closing || c->failure) return false;
    for (size_t i = 0; i < l->sent_n; i++)
        if (l->sent[i]->verdict == VERDICT_RENEW || !leader_serves(l, l->sent[i]->source)) return false;
    MAP_FOREACH(it, struct share_source, p, &c->sources)
    {
        if (leader_serves(l, p)) return true;
    }
    return false;
}

void share_leader_pump(struct share_leader *l)
{
    size_t n = 0;
    if (l->call.client) return;
    arena_reset(&l->arena);
    /* Renewals travel alone, since one refused offset fails all of its partition's verdicts. They take turns
     * with other requests, however slow the broker is. */
    struct share_record **held = NULL;
    if (l->renewal_due && (!l->renewing || list_empty(&l->settled))) {
        held = records_pick(l, &l->held, &n);
        l->renewal_due = false;
    }
    l->renewing = n > 0;
    if (l->renewing) {
        acknowledge_send(l, held, n);
        return;
    }
    sent_fill(l);
    if (l->consumer->closing && l->epoch && !l->sent_n) l->epoch = EPOCH_CLOSE;
    if (fetch_is_next(l)) fetch_send(l);
    else if (l->sent_n || l->epoch == EPOCH_CLOSE) acknowledge_send(l, l->sent, l->sent_n);
}

static void renewal_fire(struct timer *t, struct shard *s)
{
    struct share_leader *l = CONTAINER_OF(t, struct share_leader, renewal);
    if (list_empty(&l->held)) return;
    l->renewal_due = true;
    timer_set_ms(s, t, l->lock_ms / RENEWALS_PER_LOCK);
    share_consumer_wake(l->consumer);
}

struct share_leader *share_leader_of(struct share_consumer *c, int32_t node)
{
    struct share_leader *l;
    LIST_FOREACH(it, &c->leaders)
    {
        l = LIST_ENTRY(it, struct share_leader, link);
        if (l->call.node == node) return l;
    }
    l = xmalloc(sizeof *l);
    *l = (struct share_leader){.consumer = c,
                               .lock_ms = 1000 /* the shortest, until a response tells */,
                               .renewal.fire = renewal_fire};
    list_init(&l->held);
    list_init(&l->settled);
    arena_init(&l->arena);
    client_call_init(&l->call);
    l->call.to = CLIENT_NODE;
    l->call.node = node;
    l->call.once = true;
    l->call.done = leader_answered;
    l->call.arg = l;
    list_push_back(&c->leaders, &l->link);
    return l;
}

void share_leader_free(struct share_leader *l)
{
    client_call_fini(&l->call);
    session_end(l, KERR_REQUEST_TIMED_OUT);
    timer_cancel(l->consumer->shard, &l->renewal);
    arena_fini(&l->arena);
    free(l->named);
    free(l);
}
