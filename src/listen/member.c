/* See member.h.
 *
 *   inbox (any thread) -> orders, acknowledgements, stop
 *   loop: inbox -> effects of the core, in their order -> poll, or a pause -> loop
 *
 * Invariants
 * 1. Everything but the inbox and the atomics belongs to the member's thread.
 * 2. A rebalance is answered in librdkafka's callback, which comes only out of a poll: then no effect is
 * open.
 * 3. m->polled holds what was polled and not yet told to the core. A message of a partition that leaves is
 * dropped from it. */
#include "listen/member_int.h"
#include "listen/advice.h"
#include "listen/options.h"
#include "listen/runtime.h"
#include "listen/subscription.h"
#include "listen/tell.h"
#include "base/err.h"
#include "base/grow.h"
#include "base/hash.h"
#include "os/blocking.h"
#include "rk/close.h"
#include "rk/conf.h"
#include "rk/trouble.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define AWAKE_PAUSE_MS 250 /* a longer pause polls meanwhile, with everything paused */
#define PAUSED_POLL_MS 100
#define TRACKED_POLL_MS 100
#define WORK_RECORDS 10 /* a first record often takes longer */

/* ---- telling ---- */
void member_log(struct member *m, const char *level, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    tell_log(m->o, level, fmt, ap);
    va_end(ap);
}

void member_fatal(struct member *m, const char *why)
{
    if (!m->fatal) m->fatal = xstrdup(why);
}

void member_fatal_unsaved(struct member *m, const struct place *p, const char *why)
{
    char text[800];
    snprintf(text, sizeof text,
             "%s. The start of %s-%d may not be committed; before a restart, set an offset for each "
             "partition that has none",
             why, p->topic, p->partition);
    member_fatal(m, text);
}

void member_tell(struct member *m, enum moldau_event event, const rd_kafka_topic_partition_list_t *parts,
                 const struct moldau_record *r, const char *why)
{
    struct moldau_event_info info = {
        .event = event, .consumer = m->c.index, .record = r, .why = why, .client = m->rk};
    tell_event(m->o, &info, parts);
}

/* ---- the core ---- */
void member_step(struct member *m, struct container_event *ev)
{
    enum container_ack ack = m->core.config.ack;
    bool times = ack == CONTAINER_TIME || ack == CONTAINER_COUNT_TIME;
    /* Reading the time is much beside a small record's way. Of what went well only these look at it, for
     * commits that are due. */
    if (ev->type == CONTAINER_RETURNED && ev->result == CONTAINER_OK) {
        if (times) ev->now_ms = os_now_mono_rough_ms();
    } else {
        m->random = hash_u64(m->random + 1);
        ev->now_ms = os_now_mono_ms();
        ev->random = (double)(m->random >> 11) / (double)(1ull << 53);
    }
    container_step(&m->core, ev, &m->effects);
}

int32_t member_place(struct member *m, const char *topic, int32_t partition)
{
    if (m->last_place < m->places_n && m->places[m->last_place].partition == partition &&
        strcmp(m->places[m->last_place].topic, topic) == 0)
        return m->last_place;
    for (int32_t i = 0; i < m->places_n; i++)
        if (m->places[i].partition == partition && strcmp(m->places[i].topic, topic) == 0)
            return m->last_place = i;
    m->places = grown(m->places, m->places_n, &m->places_cap, sizeof *m->places);
    m->places[m->places_n] = (struct place){.topic = xstrdup(topic), .partition = partition, .start = -1};
    return m->places_n++;
}

/* ---- the inbox ---- */
void member_order(struct member *m, enum member_order what, const char *topic, int32_t partition,
                  enum moldau_start_at start, int64_t value)
{
    struct order *o = xcalloc(1, sizeof *o);
    list_init(&o->in_inbox);
    o->what = what == MEMBER_PAUSE ? ORDER_PAUSE : what == MEMBER_RESUME ? ORDER_RESUME : ORDER_SEEK;
    o->topic = xstrdup(topic);
    o->partition = partition;
    o->start = start;
    o->value = value;
    member_post(m, o);
}

static void read_inbox(struct member *m)
{
    struct list orders;
    if (!m->full) return;
    list_init(&orders);
    pthread_mutex_lock(&m->lock);
    list_splice(&orders, &m->inbox);
    m->full = false;
    pthread_mutex_unlock(&m->lock);
    LIST_FOREACH(n, &orders)
    {
        struct order *o = LIST_ENTRY(n, struct order, in_inbox);
        list_remove(n);
        member_apply_order(m, o);
        if (o->what == ORDER_ACK) member_free_ack(o);
        else {
            free(o->topic);
            free(o);
        }
    }
}

/* ---- effects ---- */
static void carry_out_one(struct member *m, const struct container_effect *x, bool wait)
{
    switch (x->type) {
    case CONTAINER_DELIVER:
        member_deliver(m, x);
        break;
    case CONTAINER_COMMIT:
        member_commit(m, m->effects.commits + x->from, x->n, wait);
        break;
    case CONTAINER_RECOVER:
        member_give_up(m, x);
        break;
    case CONTAINER_DROPPED:
        rd_kafka_message_destroy(x->cookie);
        break;
    case CONTAINER_PAUSE:
    case CONTAINER_RESUME:
        m->core_paused = x->type == CONTAINER_PAUSE;
        break;
    case CONTAINER_POLL:
        m->want_poll = true;
        m->room = x->room;
        break;
    }
}

/* Until none is left. Within a call of the listener, and a rebalance: what an acknowledgement has led to. */
void member_carry_out(struct member *m, bool wait)
{
    while (m->effect_at < m->effects.n) {
        struct container_effect x = m->effects.v[m->effect_at++];
        carry_out_one(m, &x, wait);
        if (m->effect_at == m->effects.n) m->effect_at = m->effects.n = m->effects.commits_n = 0;
    }
}

/* ---- polling ---- */
/* A new client would begin given partitions at their given starts again, and others at a later end. */
void member_strand(struct member *m, const char *why)
{
    m->stuck = true;
    for (int i = 0; i < m->places_n; i++) {
        const struct place *p = &m->places[i];
        if (!p->held || !p->start_unsaved) continue;
        member_fatal_unsaved(m, p, why);
        return;
    }
    if (m->o->partitions_n && !m->c.topics) member_fatal(m, why);
    else member_log(m, "WARN", "%s; rejoining the group with a new client", why);
}

static void take(struct member *m, rd_kafka_message_t *x)
{
    if (m->tracker && !tracker_admit(m->tracker, x)) {
        rd_kafka_message_destroy(x);
        return;
    }
    if (!x->err) {
        m->polled = grown(m->polled, m->polled_n, &m->polled_cap, sizeof *m->polled);
        if (x->rkt != m->polled_rkt || x->partition != m->places[m->polled_place].partition) {
            m->polled_place = member_place(m, rd_kafka_topic_name(x->rkt), x->partition);
            m->polled_rkt = x->rkt;
        }
        struct place *p = &m->places[m->polled_place];
        if (p->start_unsaved && p->start < 0) p->start = x->offset;
        if (p->held && p->stopped) member_pause_again(m, p, x->offset);
        else if (p->held) {
            if (p->first_offset < 0) p->first_offset = x->offset;
            if (p->open_from < 0) p->open_from = x->offset;
            m->polled[m->polled_n++] = (struct container_record){m->polled_place, x->offset, x};
            m->polled_bytes += (int64_t)x->len;
            return;
        }
    } else if (x->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET) member_fatal(m, TRACKER_NO_OFFSET);
    else if (rk_is_corrupt(x)) {
        char why[600];
        snprintf(why, sizeof why, "%s-%d is corrupt: %s", rd_kafka_topic_name(x->rkt), x->partition,
                 rd_kafka_message_errstr(x));
        member_fatal(m, why);
    } else if (rk_ends_consumer(x->err)) member_fatal(m, rd_kafka_message_errstr(x));
    else if (rk_lookup_is_abandoned(x)) member_lookup_repeat(m, x);
    else if (x->err != RD_KAFKA_RESP_ERR__PARTITION_EOF)
        member_log(m, "WARN", "%s", rd_kafka_message_errstr(x));
    rd_kafka_message_destroy(x);
}

/* A tracker needs a turn several times a second, and brings messages that are no records. Neither may end the
 * poll early, because an empty one commits in some modes. */
static void tracked_wait(struct member *m, int64_t timeout_ms)
{
    int64_t until_ms = os_now_mono_ms() + timeout_ms, left_ms = timeout_ms;
    bool paused = m->paused;
    do {
        tracker_poll(m->tracker);
        rd_kafka_message_t *x = rd_kafka_consumer_poll(m->rk, (int)min_i64(left_ms, TRACKED_POLL_MS));
        if (x) take(m, x);
        if (tracker_failure(m->tracker)) member_fatal(m, tracker_failure(m->tracker));
        left_ms = until_ms - os_now_mono_ms();
    } while (left_ms > 0 && !m->polled_n && !m->stop && !m->fatal && !m->full && m->paused == paused);
}

static void check_stranded(struct member *m)
{
    const char *why = m->stuck || m->fatal ? NULL : stranded_find(&m->stranded, m->rk);
    if (why) member_strand(m, why);
}

/* Waits for the first only. */
static void collect(struct member *m, int room, int64_t timeout_ms)
{
    int before = m->polled_n;
    m->polled_bytes = 0;
    rd_kafka_message_t *x;
    if (m->tracker) tracked_wait(m, timeout_ms);
    else if ((x = rd_kafka_consumer_poll(m->rk, (int)timeout_ms)) != NULL) take(m, x);
    while (m->polled_n < room && (x = rd_kafka_consumer_poll(m->rk, 0)) != NULL) take(m, x);
    if (ahead_is_low(&m->ahead, (int64_t)rd_kafka_queue_length(m->queue),
                     (int)max_i64(m->polled_n - before, 0), m->polled_bytes, os_now_mono_ms()))
        member_wake(m);
    if (m->tracker) tracker_polled(m->tracker);
    else check_stranded(m);
}

static int by_place(const void *a, const void *b)
{
    const struct container_record *x = a, *y = b;
    if (x->place != y->place) return x->place < y->place ? -1 : 1;
    return x->offset < y->offset ? -1 : x->offset > y->offset;
}

static void check_idle(struct member *m, bool came)
{
    int64_t now = os_now_mono_ms();
    if (came) {
        if (m->idle) member_tell(m, MOLDAU_NO_LONGER_IDLE, NULL, NULL, NULL);
        m->idle = false;
        m->told_idle_ms = now;
    } else if (m->o->idle_event_ms > 0 && now - m->told_idle_ms >= m->o->idle_event_ms) {
        m->idle = true;
        m->told_idle_ms = now;
        member_tell(m, MOLDAU_IDLE, NULL, NULL, NULL);
    }
}

static int64_t poll_timeout_ms(const struct member *m)
{
    int64_t ms = m->o->poll_timeout_ms, now = os_now_mono_ms();
    if (m->room < m->core.poll_max || m->polled_n) return 0; /* something waits here already */
    if (m->core_paused || m->paused) ms = min_i64(ms, PAUSED_POLL_MS);
    if (m->o->idle_event_ms > 0) ms = min_i64(ms, max_i64(m->told_idle_ms + m->o->idle_event_ms - now, 0));
    if (m->o->ack_mode == MOLDAU_ACK_TIME || m->o->ack_mode == MOLDAU_ACK_COUNT_TIME)
        ms = min_i64(ms, max_i64(m->core.committed_ms + m->o->ack_time_ms + 1 - now, 1));
    return ms;
}

/* The last poll's records are worked on. What records take on the average is held, once, against what the
 * group waits for. */
static void check_work(struct member *m)
{
    struct advice a = {.poll_records = m->o->max_poll_records};
    struct advice_facts f = {.poll_interval_ms = m->poll_interval_ms};
    struct strbuf text = {0};
    m->worked_ms += os_now_mono_ms() - m->given_ms;
    m->worked_n += m->given_n;
    m->given_n = 0;
    a.work_ms = m->worked_ms / m->worked_n;
    if (m->worked_n >= WORK_RECORDS && a.work_ms > 0) advice_write(&a, &f, &text);
    if (text.n) {
        text.s[--text.n] = 0;
        m->poll_interval_ms = 0;
        member_log(m, "WARN", "%s", text.s);
    }
    strbuf_fini(&text);
}

static void poll_round(struct member *m)
{
    if (m->given_n && m->poll_interval_ms) check_work(m);
    if (m->rewind) member_rewind(m);
    member_pauses_changed(m);
    collect(m, m->room > 0 ? m->room : 1, poll_timeout_ms(m));
    check_idle(m, m->polled_n > 0);
    read_inbox(m);
    /* What comes again waits here while the container is paused. */
    if (m->stop || m->fatal || (m->paused && m->room < m->core.poll_max && !m->polled_n)) {
        if (!m->stop && !m->fatal) os_sleep_ms(PAUSED_POLL_MS);
        return;
    }
    bool sorted = true; /* librdkafka gives each partition's in order, mostly one after the other */
    for (int i = 1; i < m->polled_n && sorted; i++) sorted = by_place(&m->polled[i - 1], &m->polled[i]) < 0;
    if (!sorted) qsort(m->polled, (size_t)m->polled_n, sizeof *m->polled, by_place);
    struct container_event ev = {.type = CONTAINER_POLLED, .records = m->polled, .n = m->polled_n};
    m->given_n = m->polled_n;
    if (m->given_n) m->given_ms = os_now_mono_ms();
    m->want_poll = false;
    m->polled_n = 0;
    member_step(m, &ev);
}

/* A pause of the core's. A long one polls meanwhile, or the group would take the partitions away. */
static void wait_round(struct member *m)
{
    int64_t left = m->core.deadline_ms - os_now_mono_ms();
    struct container_event ev = {.type = CONTAINER_TICK};
    m->given_n = 0; /* a pause is no work */
    if (left <= 0) {
        m->waiting_paused = false;
        member_step(m, &ev);
    } else if (left <= AWAKE_PAUSE_MS && !m->waiting_paused) os_sleep_ms(min_i64(left, 20));
    else {
        m->waiting_paused = true;
        member_pauses_changed(m);
        collect(m, 0, min_i64(left, PAUSED_POLL_MS));
    }
}

static void stop_core(struct member *m)
{
    struct container_event ev = {.type = CONTAINER_STOP};
    if (m->core.stopping) return;
    for (int i = 0; i < m->polled_n; i++) rd_kafka_message_destroy(m->polled[i].cookie);
    m->polled_n = 0;
    member_step(m, &ev);
}

static void on_error(rd_kafka_t *rk, int err, const char *reason, void *opaque)
{
    struct member *m = opaque;
    (void)rk;
    err = rk_error_code(err, reason);
    m->stranded.alerted = true;
    if (err == RD_KAFKA_RESP_ERR__AUTHENTICATION || err == RD_KAFKA_RESP_ERR__FATAL ||
        err == RD_KAFKA_RESP_ERR_FENCED_INSTANCE_ID)
        member_fatal(m, reason);
    else if (runtime_away(err)) { /* librdkafka tells each attempt */
        if (os_now_mono_ms() < m->away_ms) return;
        m->away_ms = os_now_mono_ms() + RUNTIME_AWAY_MS;
        member_log(m, "WARN", "%s; retrying", reason);
    } else if (err != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) member_log(m, "WARN", "%s", reason);
}

static void member_log_cb(const rd_kafka_t *rk, int level, const char *facility, const char *text)
{
    struct member *m = rd_kafka_opaque(rk);
    struct rk_reset reset;
    (void)level;
    if (rk_reset_read(facility, text, &reset))
        member_log(m, "WARN", "%s-%d: offset %lld is out of range; continuing at the %s", reset.topic,
                   reset.partition, (long long)reset.offset, m->reset_latest ? "end" : "beginning");
}

/* ---- the thread ---- */
static bool subscribe(struct member *m)
{
    int n = m->c.topics ? m->c.topics_n : (int)m->o->topics_n;
    const char *const *topics = m->c.topics ? m->c.topics : m->o->topics;
    rd_kafka_topic_partition_list_t *l = rd_kafka_topic_partition_list_new(n);
    for (int i = 0; i < n; i++) rd_kafka_topic_partition_list_add(l, topics[i], RD_KAFKA_PARTITION_UA);
    struct strbuf why = {0};
    int rc = 0;
    if (m->tracker) tracker_subscribe(m->tracker, l);
    else rc = subscription_set(m->rk, l, &why);
    rd_kafka_topic_partition_list_destroy(l);
    if (rc) member_fatal(m, why.s);
    strbuf_fini(&why);
    return rc == 0;
}

static void check_assignment(struct member *m)
{
    const char *group = properties_get(&m->properties, "group.id");
    int64_t began_ms = os_now_mono_ms();
    struct survey *survey = survey_new(&m->properties, NULL);
    if (audit_run(&m->audit, m->rk, survey, group)) {
        member_log(m, "WARN", AUDIT_WARNING, group);
        subscribe(m);
    }
    survey_free(survey);
    m->given_ms += os_now_mono_ms() - began_ms; /* this is not the listener's work */
}

static bool partition_is_read(void *arg, const char *topic, int32_t partition)
{
    struct member *m = arg;
    int32_t place = member_place(m, topic, partition); /* which may move the places */
    return m->places[place].held && !m->places[place].stopped;
}

static bool client_is_stuck(const struct member *m)
{
    return m->tracker ? tracker_client_is_stuck(m->tracker) : m->stuck && !m->fatal;
}

static void client_replace(struct member *m)
{
    char error[512];
    rd_kafka_t *old = m->rk,
               *fresh = m->tracker
                            ? tracker_client_replace(m->tracker, m->conf, member_rebalanced)
                            : rk_consumer_replace(old, m->conf, member_rebalanced, error, sizeof error);
    m->given_n = 0; /* this is not the listener's work */
    if (!fresh) {
        member_fatal(m, m->tracker ? tracker_failure(m->tracker) : error);
        return;
    }
    pthread_mutex_lock(&m->lock);
    rd_kafka_queue_destroy(m->queue);
    m->queue = rd_kafka_queue_get_consumer(fresh);
    pthread_mutex_unlock(&m->lock);
    m->rk = fresh;
    rk_client_free(old);
    if (m->tracker) return;
    m->stuck = false;
    rd_kafka_set_log_queue(m->rk, NULL);
    subscribe(m);
}

/* Brokers that are away may come back; such as answer, and know no coordinator, never will have one. */
static void begin_transactions(struct member *m)
{
    struct strbuf why = {0};
    const struct rd_kafka_metadata *md;
    while (!m->stop && !m->fatal && template_ready(m->dead_letters, &why)) {
        rd_kafka_resp_err_t err = rd_kafka_metadata(m->rk, 0, NULL, &md, MEMBER_CALL_MS);
        if (!err) rd_kafka_metadata_destroy(md);
        if (!err || template_fatal(m->dead_letters)) {
            strbuf_add_cstr(&why, "; does this cluster have a transaction coordinator?");
            member_fatal(m, strbuf_cstr(&why));
        } else member_log(m, "WARN", "%s; retrying", strbuf_cstr(&why));
        strbuf_reset(&why);
    }
    strbuf_fini(&why);
}

static void close_member(struct member *m)
{
    if (m->o->transactional_id && template_in_transaction(m->dead_letters)) template_abort(m->dead_letters);
    if (m->o->partitions_n && !m->c.topics) rd_kafka_unsubscribe(m->rk);
    if (!rk_consumer_close(m->rk, RK_CLOSE_MS)) member_log(m, "WARN", "could not leave the group in time");
    if (m->fatal) {
        m->c.failed(m->c.arg, m->fatal);
        member_log(m, "ERROR", "%s", m->fatal);
        member_tell(m, MOLDAU_FAILED, NULL, NULL, m->fatal);
    }
    m->c.ended(m->c.arg);
}

static void run(void *arg)
{
    struct member *m = arg;
    char *cluster_id = NULL;
    member_self = m;
    m->told_idle_ms = os_now_mono_ms();
    m->want_poll = true;
    m->room = m->core.poll_max;
    if (m->o->transactional_id) begin_transactions(m);
    if (m->fatal) m->stop = true;
    else if (m->o->partitions_n && !m->c.topics) member_assign_given(m);
    else if (!m->tracker) subscribe(m);
    for (;;) {
        member_carry_out(m, !m->o->async_commits); /* a seek must not meet a call that is due */
        read_inbox(m);
        member_carry_out(m, !m->o->async_commits);
        if ((m->stop || m->fatal) && !m->core.stopping) {
            stop_core(m);
            member_carry_out(m, true);
        }
        if (container_stopped(&m->core)) break;
        if (m->core.state == CONTAINER_BACKOFF) wait_round(m);
        else if (!m->core.stopping && audit_is_due(&m->audit)) check_assignment(m);
        else if (!m->core.stopping && client_is_stuck(m)) client_replace(m);
        else if (m->want_poll && !m->tracker && !m->fatal && rk_cluster_has_changed(m->rk, &cluster_id))
            member_fatal(m, RK_OTHER_CLUSTER);
        else if (m->want_poll) poll_round(m);
    }
    free(cluster_id);
    close_member(m);
}

/* ---- life ---- */
static bool open_transactions(struct member *m, struct strbuf *why)
{
    struct moldau_template_options o;
    struct strbuf id = {0};
    if (!m->o->transactional_id) return true;
    moldau_template_options_init(&o);
    strbuf_printf(&id, "%s%d", m->o->transactional_id, m->c.index);
    o.bootstrap_servers = m->o->bootstrap_servers;
    o.properties = m->o->producer_properties;
    o.properties_n = m->o->producer_properties_n;
    o.transactional_id = id.s;
    m->dead_letters = template_new(&o, why);
    strbuf_fini(&id);
    return m->dead_letters != NULL;
}

struct member *member_new(const struct member_config *c, struct strbuf *why)
{
    const struct moldau_container_options *o = c->o;
    char error[512];
    struct member *m = xcalloc(1, sizeof *m);
    bool tx = o->transactional_id != NULL, retries = o->retry_topics > 0;
    struct container_config core = {.ack = (enum container_ack)o->ack_mode,
                                    .batch = o->on_batch != NULL,
                                    .ack_count = o->ack_count,
                                    .ack_time_ms = o->ack_time_ms,
                                    .async_acks = o->async_acks,
                                    .commit_recovered = o->commit_recovered || retries,
                                    .attempts_max = retries ? 1 : o->attempts,
                                    .backoff_ms = o->backoff_ms,
                                    .backoff_factor = o->backoff_factor,
                                    .backoff_ms_max = o->backoff_max_ms,
                                    .jitter = o->backoff_jitter};
    if (tx) core.ack = o->on_batch ? CONTAINER_BATCH : CONTAINER_RECORD;
    m->c = *c;
    m->o = o;
    m->properties = options_consumer_properties(o, c->index, c->retry_level);
    m->stranded = (struct stranded){.properties = &m->properties, .is_read = partition_is_read, .arg = m};
    m->random = hash_u64((uint64_t)os_now_wall_ms() ^ (uint64_t)(uintptr_t)m);
    pthread_mutex_init(&m->lock, NULL);
    list_init(&m->inbox);
    container_effects_init(&m->effects);
    container_init(&m->core, &core, o->max_poll_records, os_now_mono_ms());
    rd_kafka_conf_t *conf = c->skips
                                ? options_tracked_conf(o, c->index, c->skips, &m->tracker, why)
                                : options_consumer_conf(o, c->index, c->retry_level, &m->reset_latest, why);
    if (conf) {
        rd_kafka_conf_set_opaque(conf, m);
        rd_kafka_conf_set_error_cb(conf, on_error);
        rd_kafka_conf_set_rebalance_cb(conf, member_rebalanced);
        if (!m->tracker) rd_kafka_conf_set_log_cb(conf, member_log_cb);
        (void)rd_kafka_conf_set(conf, "log.queue", "true", NULL, 0); /* so it runs on the member's thread */
        m->conf = rd_kafka_conf_dup(conf);
        m->rk = rk_client_new(RD_KAFKA_CONSUMER, conf, error, sizeof error);
        if (!m->rk) {
            rd_kafka_conf_destroy(conf);
            strbuf_add_cstr(why, error);
        }
    }
    if (!m->rk || !open_transactions(m, why)) {
        member_free(m);
        return NULL;
    }
    rd_kafka_poll_set_consumer(m->rk);
    if (m->tracker) member_track(m);
    else rd_kafka_set_log_queue(m->rk, NULL);
    m->queue = rd_kafka_queue_get_consumer(m->rk);
    ahead_init(&m->ahead, rd_kafka_conf(m->rk));
    if (!o->no_advice && !o->partitions_n)
        m->poll_interval_ms = advice_poll_interval_ms(rd_kafka_conf(m->rk));
    return m;
}

void member_start(struct member *m)
{
    if (m->tracker) subscribe(m);
    if (m->tracker && m->c.index == 0) tracker_poll(m->tracker); /* before the program sends records */
    if (m->o->partitions_n && !m->c.topics) member_store_starts(m); /* likewise */
    m->thread = os_thread_start_roomy(run, m);
}

void member_interrupt(struct member *m)
{
    pthread_mutex_lock(&m->lock);
    if (m->queue) rd_kafka_queue_yield(m->queue);
    pthread_mutex_unlock(&m->lock);
}

void member_stop(struct member *m)
{
    m->stop = true;
    member_interrupt(m);
}

void member_set_paused(struct member *m, bool paused)
{
    m->paused = paused;
    member_interrupt(m);
}

void member_free(struct member *m)
{
    if (m->thread) os_thread_join(m->thread);
    read_inbox(m);
    member_carry_out(m, true);
    for (int i = 0; i < m->polled_n; i++) rd_kafka_message_destroy(m->polled[i].cookie);
    moldau_template_free(m->dead_letters);
    moldau_template_free(m->compressor);
    if (m->queue) rd_kafka_queue_destroy(m->queue);
    tracker_free(m->tracker);
    stranded_fini(&m->stranded);
    if (m->rk) rk_client_free(m->rk);
    if (m->conf) rd_kafka_conf_destroy(m->conf);
    container_fini(&m->core);
    container_effects_fini(&m->effects);
    for (int i = 0; i < m->places_n; i++) free(m->places[i].topic);
    free(m->places);
    free(m->polled);
    free(m->records);
    message_headers_fini(&m->headers);
    pthread_mutex_destroy(&m->lock);
    properties_free(&m->properties);
    free(m->why);
    free(m->refused);
    free(m->fatal);
    free(m);
}
