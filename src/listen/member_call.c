/* A member and its listener: calls, acknowledgements, and what becomes of a record that is given up. */
#include "listen/member_int.h"
#include "base/backoff.h"
#include "listen/call.h"
#include "listen/own_letters.h"
#include "listen/runtime.h"
#include "base/err.h"
#include "os/blocking.h"

#include <stdlib.h>

struct moldau_ack {
    struct member *m;
    struct order order;
};

/* ---- giving up ---- */
static struct moldau_template *letters_template_new(struct member *m, bool compresses, struct strbuf *why)
{
    struct moldau_template_options o;
    struct moldau_property *v = xcalloc(m->o->producer_properties_n + 1, sizeof *v);
    moldau_template_options_init(&o);
    for (; o.properties_n < m->o->producer_properties_n; o.properties_n++)
        v[o.properties_n] = m->o->producer_properties[o.properties_n];
    if (compresses) v[o.properties_n++] = (struct moldau_property){"compression.type", RUNTIME_LETTER_CODEC};
    o.bootstrap_servers = m->o->bootstrap_servers;
    o.properties = v;
    o.client_id = "moldau-listen-dlt";
    struct moldau_template *t = template_new(&o, why);
    free(v);
    return t;
}

static struct moldau_template *dead_letters(struct member *m, struct strbuf *why)
{
    if (!m->dead_letters) m->dead_letters = letters_template_new(m, false, why);
    return m->dead_letters;
}

/* A producer has one codec, so this letter is no part of a transaction, and repeats if that is aborted. */
static int send_compressed(struct member *m, const struct moldau_record *out, rd_kafka_resp_err_t *err,
                           struct strbuf *why)
{
    if (!m->compressor) m->compressor = letters_template_new(m, true, why);
    return m->compressor ? template_send_sync(m->compressor, out, NULL, NULL, err, why) : ERR_INVALID_CONFIG;
}

static void be(uint8_t out[8], uint64_t v, size_t n)
{
    for (size_t i = 0; i < n; i++) out[i] = (uint8_t)(v >> (8 * (n - 1 - i)));
}

struct extra {
    struct moldau_header *v;
    size_t n;
};
static void add_header(struct extra *e, const char *name, const void *p, size_t n)
{
    e->v[e->n++] = (struct moldau_header){name, p, n};
}

/* To the dead-letter topic, or to the next of the retry topics: the headers that the record has, Spring's,
 * and its partition where there is such a one. */
#define EXTRA_HEADERS 14
static const char *const of_dead[] = {"kafka_dlt-original-topic", "kafka_dlt-original-partition",
                                      "kafka_dlt-original-offset", "kafka_dlt-original-timestamp",
                                      "kafka_dlt-original-timestamp-type"};
/* Where there are retry topics, of dead letters, too. */
static const char *const of_retries[] = {"kafka_original-topic", "kafka_original-partition",
                                         "kafka_original-offset", "kafka_original-timestamp",
                                         "kafka_original-timestamp-type"};

/* A broker's refusal ends a transaction, so the next one must know that the record does not fit. */
static int send_unless_refused(struct member *m, const struct moldau_record *out,
                               struct refused_letter letter, rd_kafka_resp_err_t *err, struct strbuf *why)
{
    for (const struct refused_letter *x = m->refused; x && x < m->refused + m->refused_n; x++) {
        if (x->place != letter.place || x->offset != letter.offset || x->retry != letter.retry) continue;
        *err = RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE;
        strbuf_printf(why, "it is too large for %s", out->topic);
        return ERR_IO;
    }
    int rc = template_send_sync(m->dead_letters, out, NULL, NULL, err, why);
    if (m->o->transactional_id && *err == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE &&
        template_is_refused(m->dead_letters, NULL)) {
        m->refused = grown(m->refused, m->refused_n, &m->refused_cap, sizeof letter);
        m->refused[m->refused_n++] = letter;
        *err = 0;
    }
    return rc;
}

/* Returns ERR_MESSAGE_TOO_LARGE if the record does not fit. Only a dead letter is compressed to fit. */
static int send_on(struct member *m, const struct moldau_record *r, int32_t place, bool retry,
                   const char *why_failed, struct strbuf *why)
{
    int next = m->c.retry_level + 1;
    struct moldau_template *t = dead_letters(m, why);
    if (!t) return ERR_INVALID_CONFIG;
    /* A retry topic's records keep what they were first. Elsewhere, such headers are another record's. */
    bool retried = m->c.retry_level >= 0;
    const struct moldau_header *first = retried ? moldau_header(r, "kafka_original-topic") : NULL,
                               *began = retried ? moldau_header(r, "retry_topic-original-timestamp") : NULL;
    struct strbuf base = {0}, to = {0};
    if (first) strbuf_add(&base, first->value, first->value_n);
    else strbuf_add_cstr(&base, r->topic);
    strbuf_add(&to, base.s, base.n);
    if (retry) strbuf_printf(&to, "%s-%d", m->o->retry_suffix, next);
    else strbuf_add_cstr(&to, m->o->dead_letter_suffix);

    uint8_t partition[8], offset[8], time[8], attempts[8], due[8], since[8];
    int64_t pause =
        backoff_pause_ms(m->o->backoff_ms, m->o->backoff_factor, m->o->backoff_max_ms, 0, next + 1, 0);
    be(partition, (uint32_t)r->partition, 4);
    be(offset, (uint64_t)r->offset, 8);
    be(time, (uint64_t)r->timestamp_ms, 8);
    be(attempts, (uint32_t)r->attempt + 1, 4);
    be(due, (uint64_t)(os_now_wall_ms() + pause), 8);
    be(since, (uint64_t)r->timestamp_ms, 8);
    struct moldau_header *v = xcalloc(r->headers_n + EXTRA_HEADERS, sizeof *v);
    struct extra e = {v, 0};
    for (size_t i = 0; i < r->headers_n; i++) {
        const char *n = r->headers[i].name;
        /* Those of the last attempt; Spring lets the numbers of retries pile up in the dead letter. */
        if (m->o->retry_topics &&
            (strncmp(n, "kafka_exception-", 16) == 0 || (retry && strncmp(n, "retry_topic-", 12) == 0)))
            continue;
        v[e.n++] = r->headers[i];
    }
    const char *type = r->timestamp_type == MOLDAU_TIMESTAMP_LOG_APPEND ? "LogAppendTime" : "CreateTime";
    const char *fqcn = "moldau.listen.HandlerFailed";
    if (!m->o->retry_topics || !first) {
        const char *const *name = m->o->retry_topics ? of_retries : of_dead;
        add_header(&e, name[0], r->topic, strlen(r->topic));
        add_header(&e, name[1], partition, 4);
        add_header(&e, name[2], offset, 8);
        add_header(&e, name[3], time, 8);
        add_header(&e, name[4], type, strlen(type));
        add_header(&e, OWN_LETTERS_GROUP_HEADER, m->o->group, strlen(m->o->group));
    }
    if (retry) {
        add_header(&e, "retry_topic-original-timestamp", began ? began->value : since,
                   began ? began->value_n : 8);
        add_header(&e, "retry_topic-attempts", attempts, 4);
        add_header(&e, "retry_topic-backoff-timestamp", due, 8);
    }
    add_header(&e, m->o->retry_topics ? "kafka_exception-fqcn" : "kafka_dlt-exception-fqcn", fqcn,
               strlen(fqcn));
    add_header(&e, m->o->retry_topics ? "kafka_exception-message" : "kafka_dlt-exception-message", why_failed,
               strlen(why_failed));
    if (!retry && own_letters_need_topic_header(to.s)) add_header(&e, OWN_LETTERS_TOPIC_HEADER, to.s, to.n);
    struct moldau_record out = *r;
    out.topic = to.s;
    out.headers = v;
    out.headers_n = e.n;
    out.timestamp_ms = 0; /* with the original's, retention could delete it at once */
    int rc = m->o->transactional_id && !template_in_transaction(t) ? template_begin(t, why) : 0;
    for (bool again = rc == 0, compressed = false; again;) {
        rd_kafka_resp_err_t err = 0;
        strbuf_reset(why);
        rc = compressed
                 ? send_compressed(m, &out, &err, why)
                 : send_unless_refused(m, &out, (struct refused_letter){r->offset, place, retry}, &err, why);
        if (rc && err == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE) rc = ERR_MESSAGE_TOO_LARGE;
        bool fewer = rc && err == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION && out.partition >= 0;
        again = fewer || (rc == ERR_MESSAGE_TOO_LARGE && !retry && !compressed);
        if (fewer) out.partition = MOLDAU_PARTITION_ANY;
        else if (again) compressed = true;
    }
    if (rc == ERR_MESSAGE_TOO_LARGE && !retry) {
        strbuf_reset(why);
        runtime_letter_limit_explain(r, why_failed, why);
    }
    free(v);
    strbuf_fini(&base);
    strbuf_fini(&to);
    return rc;
}

/* ---- calls of the listener ---- */
static const rd_kafka_message_t *message_at(struct member *m, int i)
{
    return container_record_at(&m->core, i)->cookie;
}

/* What a retry topic's record was tried already. */
static int tried_before(const struct moldau_record *r)
{
    const struct moldau_header *h = moldau_header(r, "retry_topic-attempts");
    if (!h || h->value_n != 4) return 0;
    const uint8_t *b = h->value;
    uint32_t n = (uint32_t)b[0] << 24 | (uint32_t)b[1] << 16 | (uint32_t)b[2] << 8 | b[3];
    return n > 1 && n < 1000000 ? (int)n - 1 : 0;
}

static void records_of(struct member *m, int from, int n, int attempt)
{
    while ((size_t)n > m->records_cap) {
        m->records_cap = m->records_cap ? m->records_cap * 2 : 16;
        m->records = xrealloc(m->records, m->records_cap * sizeof *m->records);
    }
    for (int i = 0; i < n; i++) {
        const struct container_record *r = container_record_at(&m->core, from + i);
        message_record(r->cookie, m->places[r->place].topic, &m->headers, &m->records[i]);
    }
    message_point(&m->headers, m->records, (size_t)n);
    for (int i = 0; i < n; i++) m->records[i].attempt = attempt + tried_before(&m->records[i]);
}

/* When a retry topic's record may be worked on, 0: at once. */
static int64_t not_due_ms(const struct member *m, const struct moldau_record *r)
{
    const struct moldau_header *h = moldau_header(r, "retry_topic-backoff-timestamp");
    if (m->c.retry_level < 0 || !h || h->value_n != 8) return 0;
    int64_t left = (int64_t)load_be64(h->value) - os_now_wall_ms();
    return left > 0 && left <= m->o->backoff_max_ms ? left : 0;
}

static void set_why(struct member *m, const char *why)
{
    free(m->why);
    m->why = why ? xstrdup(why) : NULL;
}

static const char *why_of(const struct member *m)
{
    return m->why ? m->why : "the listener failed";
}

static bool may_read_own_letters(const struct moldau_container_options *o)
{
    for (size_t i = 0; o->given_up == MOLDAU_DEAD_LETTER && i < o->topics_n; i++)
        if (o->topics[i][0] == '^') return true;
    return false;
}

static bool has_filter(const struct moldau_container_options *o)
{
    return o->filter || may_read_own_letters(o);
}

static bool is_filtered(struct member *m, const struct moldau_record *r)
{
    const struct moldau_container_options *o = m->o;
    const struct own_letters own = {o->topics, o->topics_n, o->group, NULL, o->dead_letter_suffix};
    if (!may_read_own_letters(o) || !own_letters_include(&own, r)) return o->filter && o->filter(o->arg, r);
    if (!m->logged_own_letters) member_log(m, "WARN", OWN_LETTERS_NOTICE, r->topic);
    m->logged_own_letters = true;
    return true;
}

/* Nobody else can acknowledge them. In order, that would also commit what the listener still owes. */
static void acknowledge_filtered(struct moldau_call *call)
{
    const struct member *m = call->m;
    for (int i = 0; !m->o->async_acks && i < call->n; i++)
        if (m->places[container_record_at(&m->core, call->from + i)->place].owed_below) return;
    moldau_call_acknowledge(call);
}

static enum moldau_result call_listener(struct member *m, struct moldau_call *call)
{
    const struct moldau_container_options *o = m->o;
    bool filters = has_filter(o);
    int kept = filters ? 0 : call->n;
    for (int i = 0; filters && i < call->n; i++) {
        const struct container_record *r = container_record_at(&m->core, call->from + i);
        if (!is_filtered(m, &m->records[i])) {
            m->records[kept++] = m->records[i];
            struct place *p = &m->places[r->place];
            if (p->owed_below != r->offset + 1) p->owed_before = p->owed_below;
            p->owed_below = r->offset + 1;
        } else if (o->async_acks) /* the commit would wait for it */
            acknowledge_filtered(&(struct moldau_call){.m = m, .from = call->from + i, .n = 1});
    }
    if (kept)
        return o->on_record ? o->on_record(o->arg, m->records, call)
                            : o->on_batch(o->arg, m->records, (size_t)kept, call);
    acknowledge_filtered(call);
    return MOLDAU_OK;
}

/* Where in the poll a record of a filtered batch is. */
static int index_in_poll(struct member *m, const struct moldau_call *call, int index)
{
    for (int i = 0; has_filter(m->o) && i < call->n; i++) {
        const rd_kafka_message_t *x = message_at(m, call->from + i);
        const struct moldau_record *r = &m->records[index];
        if (x->offset == r->offset && x->partition == r->partition &&
            strcmp(rd_kafka_topic_name(x->rkt), r->topic) == 0)
            return i;
    }
    return index;
}

static void commit_failure_tell(struct member *m, const struct moldau_call *call)
{
    rd_kafka_topic_partition_list_t *l = rd_kafka_topic_partition_list_new(1);
    for (int i = call->n - 1; i >= 0; i--) {
        const rd_kafka_message_t *x = message_at(m, call->from + i);
        const char *topic = rd_kafka_topic_name(x->rkt);
        if (!rd_kafka_topic_partition_list_find(l, topic, x->partition))
            rd_kafka_topic_partition_list_add(l, topic, x->partition)->offset = x->offset + 1;
    }
    member_tell(m, MOLDAU_COMMIT_FAILED, l, NULL, why_of(m));
    rd_kafka_topic_partition_list_destroy(l);
}

/* Turns the failure into a nack, which uses no attempt. */
static void outage_wait(struct member *m, struct container_event *ev)
{
    const char *why = m->why ? m->why : "the listener reports an outage";
    ev->type = CONTAINER_NACKED;
    if (ev->failed < 0 || ev->undone) ev->failed = 0;
    ev->pause_ms = LISTEN_WAIT_MS;
    if (outage_note(&m->outages, why, 0, os_now_mono_ms()))
        member_log(m, "ERROR", "%s; retrying every second while records wait", why);
}

/* Only the core knows whether a failure is the last, so a retry is counted when it has run. */
static void call_count(struct member *m, const struct container_effect *x, const struct container_event *ev,
                       int64_t began_ms)
{
    bool succeeded = ev->type == CONTAINER_RETURNED && ev->result == CONTAINER_OK;
    int handled_n = succeeded ? x->n : ev->undone ? 0 : (int)max_i64(ev->failed, 0);
    if (handled_n) counts_add(m->c.counts, COUNT_HANDLED, handled_n);
    if (ev->type == CONTAINER_NACKED) return;
    if (m->records[0].attempt > 1) counts_add(m->c.counts, COUNT_RETRIED, 1);
    counts_time(m->c.counts, os_now_mono_rough_ms() - began_ms);
}

void member_deliver(struct member *m, const struct container_effect *x)
{
    struct moldau_call call = {
        .m = m, .why = &m->why, .from = x->from, .n = x->n, .failed_at = -1, .nack_at = -1};
    struct container_event ev = {.type = CONTAINER_RETURNED, .failed = -1};
    struct strbuf why = {0};
    records_of(m, x->from, x->n, x->attempt);
    set_why(m, NULL);
    int64_t wait_ms = m->rewind ? 1 : not_due_ms(m, m->records);
    if (wait_ms) { /* it was not tried at all */
        ev = (struct container_event){.type = CONTAINER_NACKED, .pause_ms = wait_ms};
        member_step(m, &ev);
        return;
    }
    enum moldau_result result = MOLDAU_RETRY;
    int64_t began_ms = os_now_mono_rough_ms();
    if (m->o->transactional_id && template_begin(m->dead_letters, &why)) set_why(m, strbuf_cstr(&why));
    else result = call_listener(m, &call);
    /* At the commit, this failure would count as no attempt. */
    if (m->o->transactional_id && result == MOLDAU_OK && template_is_refused(m->dead_letters, &why)) {
        set_why(m, strbuf_cstr(&why));
        commit_failure_tell(m, &call);
        result = MOLDAU_RETRY;
    }
    strbuf_fini(&why);
    if (m->o->transactional_id && template_fatal(m->dead_letters))
        member_fatal(m, template_fatal(m->dead_letters));
    ev.undone = m->o->transactional_id && (result != MOLDAU_OK || call.nack_at >= 0);
    if (ev.undone && template_in_transaction(m->dead_letters)) template_abort(m->dead_letters);
    ev.result = result == MOLDAU_OK      ? CONTAINER_OK
                : result == MOLDAU_RETRY ? CONTAINER_RETRY
                                         : CONTAINER_DEAD;
    if (result == MOLDAU_OK && call.nack_at >= 0) {
        ev.type = CONTAINER_NACKED;
        ev.failed = m->o->on_batch && !ev.undone ? index_in_poll(m, &call, call.nack_at) : 0;
        ev.pause_ms = call.nack_pause_ms;
    } else if (m->o->on_batch && call.failed_at >= 0) ev.failed = index_in_poll(m, &call, call.failed_at);
    if (result == MOLDAU_WAIT) outage_wait(m, &ev);
    else if (result != MOLDAU_OK)
        member_log(m, "WARN", "%s-%d at offset %lld, attempt %d: %s", m->records[0].topic,
                   m->records[0].partition, (long long)m->records[0].offset, x->attempt, why_of(m));
    call_count(m, x, &ev, began_ms);
    member_step(m, &ev);
}

/* A record that is given up needs no acknowledgement. Earlier ones still do, unless it is committed. */
static void debt_cancel(const struct member *m, struct place *p, int64_t offset)
{
    bool commits = container_commits_recovered(&m->core);
    if (commits ? p->owed_below <= offset + 1 : p->owed_below == offset + 1)
        p->owed_below = commits ? 0 : p->owed_before;
}

void member_give_up(struct member *m, const struct container_effect *x)
{
    struct container_event ev = {.type = CONTAINER_RECOVERED, .ok = true};
    struct strbuf why = {0};
    records_of(m, x->from, 1, x->attempt);
    const struct moldau_record *r = m->records;
    int32_t place = container_record_at(&m->core, x->from)->place;
    bool retry = m->c.retry_level + 1 < m->o->retry_topics, letters = m->o->given_up == MOLDAU_DEAD_LETTER;
    int rc = retry ? send_on(m, r, place, true, why_of(m), &why) : 0;
    if (rc == ERR_MESSAGE_TOO_LARGE && letters) {
        member_log(m, "WARN", "%s-%d at offset %lld is too large for its retry topic", r->topic, r->partition,
                   (long long)r->offset);
        retry = false;
    }
    if (!retry && letters) rc = send_on(m, r, place, false, why_of(m), &why);
    if (rc) {
        member_log(m, "ERROR",
                   "%s-%d at offset %lld cannot be sent to its retry or dead-letter topic: %s; retrying",
                   r->topic, r->partition, (long long)r->offset, strbuf_cstr(&why));
        if (m->o->transactional_id && template_in_transaction(m->dead_letters))
            template_abort(m->dead_letters);
        /* That has also taken back the dead letters of the batch's earlier records. */
        m->rewind |= m->o->transactional_id && m->o->on_batch;
        if (m->o->transactional_id && template_fatal(m->dead_letters)) member_fatal(m, strbuf_cstr(&why));
        ev.ok = false;
    } else if (!retry) {
        member_log(m, "ERROR", "%s-%d at offset %lld failed permanently after %d attempt%s: %s", r->topic,
                   r->partition, (long long)r->offset, r->attempt, r->attempt == 1 ? "" : "s", why_of(m));
        counts_add(m->c.counts, COUNT_DEAD, 1);
        member_tell(m, MOLDAU_GIVEN_UP, NULL, r, why_of(m));
    }
    if (rc == 0) debt_cancel(m, &m->places[place], r->offset);
    strbuf_fini(&why);
    member_step(m, &ev);
}

void moldau_call_why(struct moldau_call *call, const char *sentence)
{
    free(*call->why);
    *call->why = sentence ? xstrdup(sentence) : NULL;
}

void moldau_call_failed_at(struct moldau_call *call, size_t index)
{
    if (index < (size_t)call->n) call->failed_at = (int)index;
}

void moldau_call_nack(struct moldau_call *call, size_t index, int64_t pause_ms)
{
    call->nack_at = index < (size_t)call->n ? (int)index : call->n - 1;
    call->nack_pause_ms = pause_ms;
}

struct rd_kafka_s *moldau_call_consumer(struct moldau_call *call)
{
    return call->m ? call->m->rk : NULL;
}

struct moldau_template *moldau_call_template(struct moldau_call *call)
{
    return call->m && call->m->o->transactional_id ? call->m->dead_letters : NULL;
}

static void acknowledged(struct member *m, int32_t place, int64_t offset)
{
    if (offset + 1 >= m->places[place].owed_below) m->places[place].owed_below = 0;
    if (offset + 1 >= m->places[place].owed_before) m->places[place].owed_before = 0;
    struct container_event ev = {.type = CONTAINER_ACKED, .place = place, .offset = offset};
    member_step(m, &ev);
}

/* Acknowledging the last of each partition acknowledges the batch, but where order is free. */
void moldau_call_acknowledge(struct moldau_call *call)
{
    struct member *m = call->m;
    if (!m || m->o->ack_mode < MOLDAU_ACK_MANUAL || m->o->transactional_id) return;
    for (int i = 0; i < call->n; i++) {
        const struct container_record *r = container_record_at(&m->core, call->from + i);
        bool last = true;
        for (int j = i + 1; j < call->n && last; j++)
            last = container_record_at(&m->core, call->from + j)->place != r->place;
        if (last || m->o->async_acks) acknowledged(m, r->place, r->offset);
    }
    member_carry_out(m, !m->o->async_commits);
}

struct moldau_ack *moldau_call_keep_ack(struct moldau_call *call, size_t index)
{
    struct member *m = call->m;
    if (!m || index >= (size_t)call->n) return NULL;
    const struct container_record *r =
        container_record_at(&m->core, call->from + index_in_poll(m, call, (int)index));
    struct moldau_ack *a = xcalloc(1, sizeof *a);
    a->m = m;
    list_init(&a->order.in_inbox);
    a->order.what = ORDER_ACK;
    a->order.place = r->place;
    a->order.epoch = m->places[r->place].epoch;
    a->order.value = r->offset;
    return a;
}

/* ---- acknowledgements from anywhere ---- */
void member_post(struct member *m, struct order *o)
{
    pthread_mutex_lock(&m->lock);
    bool first = list_empty(&m->inbox);
    list_push_back(&m->inbox, &o->in_inbox);
    m->full = true;
    pthread_mutex_unlock(&m->lock);
    if (first) member_interrupt(m);
}

_Thread_local struct member *member_self;

void member_apply_ack(struct member *m, const struct order *o)
{
    if (m->places[o->place].held && m->places[o->place].epoch == o->epoch)
        acknowledged(m, o->place, o->value);
}

void moldau_ack_acknowledge(struct moldau_ack *a)
{
    if (member_self == a->m) { /* within a call: at once, as Spring does it */
        member_apply_ack(a->m, &a->order);
        member_carry_out(a->m, !a->m->o->async_commits);
        free(a);
    } else member_post(a->m, &a->order);
}

void moldau_ack_drop(struct moldau_ack *a)
{
    free(a);
}

void member_free_ack(struct order *o)
{
    free(CONTAINER_OF(o, struct moldau_ack, order));
}
