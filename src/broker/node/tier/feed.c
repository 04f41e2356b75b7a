/* The catalogs' source and sink: one lane for each partition of __remote_log_metadata.
 *
 *   tier_poke -> the lane syncs: exchanges until it has read to the end -> steps of the due partitions
 *                    ^                                                          |
 *                    +---- the events that they emit go with the next exchange -+
 *
 * Invariants
 * 1. A lane has at most one exchange under way, and its catalogs change only when one is answered.
 * 2. Emitted events are sent once, with the position at which they were decided. If another broker has
 *    appended meanwhile they are dropped, and the next steps decide again. */
#include "membership/create.h"
#include "tier/channel.h"
#include "tier/tier_int.h"

#include <stdio.h>
#include <stdlib.h>

#define OUTBOX_BYTES (256 << 10)
#define UNCOMMITTED_MS 2 /* between looks at a log whose end is not committed yet */
#define PATIENCE_MS 5000 /* with such a log, or with a lane that fails, before that is reported */
#define RETRY_MS_MIN 50
#define RETRY_MS_MAX 1000
#define BODY_BYTES_MAX ((size_t)16 << 20)
#define TELL_EVERY_NS (60 * 1000000000ll)
#define WHY_BYTES 200

struct lane {
    struct tier_feed *feed;
    int32_t index;
    struct tier_position at;
    struct list due; /* struct tier_part, by due_sync */
    uint64_t syncs;  /* that have begun */
    bool wanted;     /* another one is */
    bool syncing;
    bool was_read;       /* to its end */
    int64_t target;      /* of the sync under way; -1 until its first answer */
    int64_t progress_ns; /* when it began, or last read something */
    int64_t failing_ns;  /* since when syncs fail; 0: the last one did not */
    char why[WHY_BYTES];
    struct batch_builder outbox;
    int64_t decided_offset; /* at.offset when the first event of the outbox was emitted */
    struct timer timer;
    /* The exchange. */
    enum { LANE_IDLE, LANE_ASKING, LANE_ANSWERED } state;
    struct kp_writer batch;
    struct tier_channel channel;
};

struct tier_feed {
    struct tiers *tiers;
    struct uuid topic_id;
    struct lane *lanes;
    int32_t lanes_n;
    struct list poked; /* struct tier_part, not in a lane yet */
    bool all_wanted;
    struct timer soon;
    int64_t news;
    bool lane_began; /* a lane has left offset 0 since the last pause */
    int64_t tell_ns; /* failures are not logged before */
    bool paused;
    bool resetting; /* the catalogs are void, and the lanes are coming to rest */
    struct auto_create create;
    struct slice name;
    bool creating;
    int64_t create_ns, absent_ns; /* the next attempt to create the topic; since when it is missing, or 0 */
};

static struct shard *shard_of(const struct tier_feed *f)
{
    return f->tiers->b->shard;
}

static struct lane *lane_of(const struct tier_part *tp)
{
    const struct tier_feed *f = tp->tiers->feed;
    return f->lanes_n
               ? &f->lanes[tiered_event_partition(tp->catalog.topic_id, tp->catalog.partition, f->lanes_n)]
               : NULL;
}

/* ---- reading ---- */
static int apply_record(struct lane *lane, const struct record *r, struct arena *a)
{
    struct tiers *t = lane->feed->tiers;
    struct tiered_event e;
    arena_reset(a);
    if (tiered_event_read(r->value, a, &e)) return ERR_FORMAT;
    if (e.kind == TIERED_EVENT_OTHER) return 0;
    tier_loss_apply(t, &e);
    if (broker_part_shard(t->b, e.id.topic_id, e.id.partition) != t->b->shard->id) return 0;
    tier_catalog_apply(&tier_part_of(t, e.id.topic_id, e.id.partition)->catalog, &e);
    return 0;
}

/* A record that is no event cannot have changed a catalog on any broker, so it is passed over. */
static void apply_batch(struct lane *lane, const uint8_t *batch, const struct batch_head *h)
{
    struct kp_writer scratch;
    struct record_iter it;
    struct record r;
    struct slice body;
    struct arena a;
    int64_t strange = 0;
    kp_writer_init(&scratch, 0);
    arena_init(&a);
    if (batch_body(batch, h, BODY_BYTES_MAX, &scratch, &body) == 0) {
        record_iter_init(&it, h, body);
        while (record_next(&it, &r)) strange += apply_record(lane, &r, &a) != 0;
    } else strange = h->count;
    if (strange && shard_of(lane->feed)->id == 0)
        logline(LOG_WARN, TIERED_TOPIC,
                "partition %d has %lld records from offset %lld on that are no events; skipped", lane->index,
                (long long)strange, (long long)h->base_offset);
    lane->feed->news += h->count;
    arena_fini(&a);
    kp_writer_fini(&scratch);
}

static int apply_batches(struct lane *lane, struct slice in)
{
    ASSERT(lane->state == LANE_ANSWERED); /* 1 */
    ASSERT(!lane->feed->paused);
    for (struct batch_head h; in.n; in = slice_of(in.p + h.bytes, in.n - (size_t)h.bytes)) {
        if (batch_head_parse(in, &h) || !batch_crc_ok(in.p, h.bytes) || h.last_offset < lane->at.offset)
            return ERR_CORRUPT_MESSAGE;
        /* A filler stands for lost events (part_skip_lost). */
        if (h.base_offset < lane->at.offset) return ERR_OFFSET_OUT_OF_RANGE;
        if (!h.count && h.producer_id < 0) tier_loss_suspect(lane->feed->tiers);
        if (!(h.attributes & BATCH_CONTROL)) apply_batch(lane, in.p, &h);
        lane->feed->lane_began |= lane->at.offset == 0;
        lane->at = (struct tier_position){h.last_offset + 1, h.leader_epoch};
        lane->progress_ns = tier_now_ns(lane->feed->tiers);
    }
    return 0;
}

/* ---- exchanges ---- */
static void lane_answered(struct tier_channel *c)
{
    struct lane *lane = CONTAINER_OF(c, struct lane, channel);
    ASSERT(lane->state == LANE_ASKING); /* 1 */
    lane->state = LANE_ANSWERED;
    timer_set_ms(shard_of(lane->feed), &lane->timer, 0);
}

static void lane_ask(struct lane *lane)
{
    struct tier_feed *f = lane->feed;
    ASSERT(lane->state == LANE_IDLE);                                       /* 1 */
    ASSERT(!lane->outbox.count || lane->decided_offset == lane->at.offset); /* 2 */
    kp_writer_reset(&lane->batch);
    int rc = lane->outbox.count ? batch_finish(&lane->outbox, &lane->batch) : 0;
    ASSERT(rc == 0); /* it is not compressed */
    batch_builder_reset(&lane->outbox);
    lane->channel.request =
        (struct kp_exchange_tier_events_request){.topic_id = f->topic_id,
                                                 .index = lane->index,
                                                 .offset = lane->at.offset,
                                                 .last_epoch = lane->at.last_epoch,
                                                 .records.s = kp_writer_slice(&lane->batch)};
    lane->channel.done = lane_answered;
    lane->state = LANE_ASKING;
    tier_channel_send(f->tiers->b, &lane->channel);
}

/* ---- syncs ---- */
static void lane_add_due(struct lane *lane, struct tier_part *tp)
{
    list_remove(&tp->in_due);
    list_push_back(&lane->due, &tp->in_due);
    tp->due_sync = lane->syncs + 1;
}

static void lane_synced(struct lane *lane)
{
    /* An empty exchange may succeed while every append fails. */
    if (lane->batch.n) lane->failing_ns = 0;
    while (!list_empty(&lane->due) && batch_builder_bytes(&lane->outbox) < OUTBOX_BYTES) {
        struct tier_part *tp = LIST_ENTRY(lane->due.next, struct tier_part, in_due);
        if (tp->due_sync > lane->syncs) break;
        list_remove(&tp->in_due);
        tier_step(tp, true);
    }
    if (!lane->outbox.count) lane->failing_ns = 0;
}

/* Steps that need no current catalog: retention must go on, and readers must get their answer. */
static void step_stale(struct list *due)
{
    struct list left, *l; /* a step may poke any other partition, which takes that out of its list */
    list_init(&left);
    list_splice(&left, due);
    while ((l = list_pop_front(&left)) != NULL) {
        struct tier_part *tp = LIST_ENTRY(l, struct tier_part, in_due);
        list_push_back(due, l);
        if (tp->stepped_stale) continue;
        tp->stepped_stale = true;
        tier_step(tp, false);
    }
}

/* Returns how long to wait before the next attempt. rc is 0 if the lane could only be read. */
static int64_t lane_failed(struct lane *lane, int rc)
{
    int64_t now = tier_now_ns(lane->feed->tiers);
    if (!lane->failing_ns) lane->failing_ns = now;
    int64_t failing_ms = (now - lane->failing_ns) / 1000000;
    snprintf(lane->why, sizeof lane->why, "partition %d of " TIERED_TOPIC " cannot be used: %s", lane->index,
             rc ? err_text(rc) : "it can only be read while Apache Kafka leads it");
    if (failing_ms >= PATIENCE_MS && !list_empty(&lane->due)) {
        if (now >= lane->feed->tell_ns) {
            logline(LOG_WARN, "tiers", "%s; retrying", lane->why);
            lane->feed->tell_ns = now + TELL_EVERY_NS;
        }
        step_stale(&lane->due);
    }
    return min_i64(max_i64(failing_ms / 2, RETRY_MS_MIN), RETRY_MS_MAX);
}

static void feed_reset(struct tier_feed *f, const char *why)
{
    if (!f->resetting && f->lanes_n)
        logline(LOG_WARN, TIERED_TOPIC, "%s; reading it from its beginning", why);
    f->resetting = true;
    timer_set_ms(shard_of(f), &f->soon, 0);
}

/* Returns how long to wait before the next exchange. */
static int64_t lane_take_answer(struct lane *lane)
{
    const struct tier_channel *c = &lane->channel;
    ASSERT(!lane->outbox.count); /* 2: nothing is left to be sent again */
    int rc = c->rc ? c->rc : apply_batches(lane, c->response.records.s);
    int64_t idle_ms = (tier_now_ns(lane->feed->tiers) - lane->progress_ns) / 1000000;
    bool progressed = c->response.records.s.n > 0;
    if (rc == ERR_OFFSET_OUT_OF_RANGE && (!c->fetched || !c->rc))
        feed_reset(lane->feed, "it no longer has what this broker has read");
    if (rc == 0 && lane->target < 0) lane->target = c->response.end_offset;
    if (rc == 0) lane->target = min_i64(lane->target, c->response.end_offset);
    if (rc == 0 && lane->at.offset < lane->target && idle_ms >= PATIENCE_MS) rc = ERR_NOT_ENOUGH_REPLICAS;
    if (rc == 0 && lane->at.offset < lane->target)
        return progressed ? 0 : max_i64(UNCOMMITTED_MS, idle_ms / 4);
    lane->syncing = false;
    lane->was_read |= rc == 0;
    lane->wanted |= !lane->was_read; /* local retention waits for it */
    if (rc == 0 && c->fetched) step_stale(&lane->due);
    if (rc || c->fetched) return lane_failed(lane, rc);
    lane_synced(lane);
    return 0;
}

static void lane_work(struct timer *t, struct shard *s)
{
    struct lane *lane = CONTAINER_OF(t, struct lane, timer);
    struct tier_feed *f = lane->feed;
    if (f->paused || lane->state == LANE_ASKING) return;
    if (lane->state == LANE_ANSWERED) {
        int64_t wait_ms = f->resetting ? 0 : lane_take_answer(lane);
        tier_channel_clear(&lane->channel);
        lane->state = LANE_IDLE;
        if (wait_ms) {
            timer_set_ms(s, t, wait_ms);
            return;
        }
    }
    if (f->resetting) return;
    if (!lane->syncing) {
        if (!lane->wanted && list_empty(&lane->due) && !lane->outbox.count) return;
        lane->wanted = false;
        lane->syncing = true;
        lane->syncs++;
        lane->target = -1;
        lane->progress_ns = os_mono_ns(s->os);
    }
    lane_ask(lane);
}

static void lane_wake(struct lane *lane)
{
    if (lane->state != LANE_ASKING && !timer_armed(&lane->timer))
        timer_set_ms(shard_of(lane->feed), &lane->timer, 0);
}

/* ---- the topic ---- */
static void lanes_make(struct tier_feed *f, struct tier_positions from)
{
    f->topic_id = from.topic_id;
    f->lanes_n = from.n;
    f->lanes = xcalloc((size_t)from.n, sizeof *f->lanes);
    for (int32_t i = 0; i < from.n; i++) {
        struct lane *lane = &f->lanes[i];
        *lane = (struct lane){.feed = f, .index = i, .at.last_epoch = -1, .timer.fire = lane_work};
        if (from.v) lane->at = from.v[i];
        list_init(&lane->due);
        batch_builder_init(&lane->outbox);
        kp_writer_init(&lane->batch, 0);
    }
    free(from.v);
    f->all_wanted = true;
}

static void lanes_free(struct tier_feed *f)
{
    for (struct lane *lane = f->lanes; lane && lane < f->lanes + f->lanes_n; lane++) {
        timer_cancel(shard_of(f), &lane->timer);
        list_splice(&f->poked, &lane->due);
        batch_builder_fini(&lane->outbox);
        kp_writer_fini(&lane->batch);
        tier_channel_clear(&lane->channel);
    }
    free(f->lanes);
    f->lanes = NULL;
    f->lanes_n = 0;
}

static bool reset_finish(struct tier_feed *f)
{
    for (int32_t i = 0; i < f->lanes_n; i++)
        if (f->lanes[i].state == LANE_ASKING) return false;
    lanes_free(f);
    tier_loss_reset(f->tiers);
    MAP_FOREACH(it, struct tier_part, tp, &f->tiers->parts)
    {
        f->news += (int64_t)tp->catalog.n;
        tier_catalog_clear(&tp->catalog);
        tp->known = false;
        tier_poke(tp);
    }
    f->resetting = false;
    return true;
}

static void topic_created(struct auto_create *c, struct shard *home)
{
    struct tier_feed *f = CONTAINER_OF(c, struct tier_feed, create);
    f->creating = false;
    f->create_ns = os_mono_ns(home->os) + (int64_t)PATIENCE_MS * 1000000;
}

/* The first tiered partition brings the topic into being. */
static void topic_await(struct tier_feed *f)
{
    int64_t now = tier_now_ns(f->tiers);
    if (list_empty(&f->poked)) return;
    if (!f->absent_ns) f->absent_ns = now;
    bool overdue = now - f->absent_ns >= (int64_t)PATIENCE_MS * 1000000;
    if (overdue) step_stale(&f->poked);
    timer_set_ms(shard_of(f), &f->soon, overdue ? RETRY_MS_MAX : RETRY_MS_MIN);
    if (f->creating || now < f->create_ns) return;
    f->creating = true;
    f->create = (struct auto_create){.names = &f->name, .names_n = 1, .done = topic_created};
    auto_create_topics(f->tiers->b, &f->create);
}

static void feed_work(struct timer *timer, struct shard *s)
{
    struct tier_feed *f = CONTAINER_OF(timer, struct tier_feed, soon);
    const struct image_topic *t = image_topic(&s->broker->image, f->name);
    /* A start notices that a lane has lost its events only if the checkpoint has it past offset 0. */
    if (f->lane_began) tier_checkpoint_consider(f->tiers);
    if (f->paused) return;
    if (t && f->lanes_n && (!uuid_eq(t->id, f->topic_id) || t->parts_n != f->lanes_n))
        feed_reset(f, "it was created again, or has other partitions");
    if (f->resetting && !reset_finish(f)) {
        timer_set_ms(s, timer, RETRY_MS_MIN);
        return;
    }
    if (!t || !t->parts_n) {
        topic_await(f);
        return;
    }
    f->absent_ns = 0;
    if (!f->lanes_n) lanes_make(f, (struct tier_positions){.topic_id = t->id, .n = t->parts_n});
    LIST_FOREACH(l, &f->poked)
    {
        struct tier_part *tp = LIST_ENTRY(l, struct tier_part, in_due);
        lane_add_due(lane_of(tp), tp);
        lane_wake(lane_of(tp));
    }
    for (int32_t i = 0; f->all_wanted && i < f->lanes_n; i++) {
        f->lanes[i].wanted = true;
        lane_wake(&f->lanes[i]);
    }
    f->all_wanted = false;
}

static void feed_wake(struct tier_feed *f)
{
    if (!timer_armed(&f->soon)) timer_set_ms(shard_of(f), &f->soon, 0);
}

/* ---- for the rest of the room ---- */
struct tier_feed *tier_feed_new(struct tiers *t, struct tier_positions take)
{
    struct tier_feed *f = xcalloc(1, sizeof *f);
    f->tiers = t;
    f->name = slice_cstr(TIERED_TOPIC);
    f->soon.fire = feed_work;
    list_init(&f->poked);
    if (take.n) lanes_make(f, take);
    return f;
}

void tier_feed_free(struct tier_feed *f)
{
    lanes_free(f);
    free(f);
}

void tier_poke(struct tier_part *tp)
{
    struct tier_feed *f = tp->tiers->feed;
    tp->stepped_stale = false;
    list_remove(&tp->in_due);
    list_push_back(&f->poked, &tp->in_due);
    feed_wake(f);
}

void tier_feed_sync_all(struct tier_feed *f)
{
    f->all_wanted = true;
    feed_wake(f);
}

void tier_emit(struct tier_part *tp, const struct tiered_event *e)
{
    struct lane *lane = lane_of(tp);
    struct strbuf value = {0};
    /* 2: only a lane that has just read to its end decides. */
    ASSERT(lane); /* without the topic, every step is stale */
    ASSERT(lane->state == LANE_ANSWERED);
    ASSERT(!lane->syncing);
    ASSERT(lane->at.offset >= lane->target);
    if (!lane->outbox.count) lane->decided_offset = lane->at.offset;
    tiered_event_write(e, &value);
    batch_add(&lane->outbox, e->time_ms, (struct slice){0}, strbuf_slice(&value), NULL, 0);
    strbuf_fini(&value);
    lane_add_due(lane, tp);
}

void tier_emit_state(struct tier_part *tp, struct uuid segment, enum tiered_state state)
{
    struct broker *b = tp->tiers->b;
    const struct tier_segment *s = tier_catalog_find(&tp->catalog, segment);
    tier_emit(tp, &(struct tiered_event){.kind = TIERED_EVENT_UPDATE,
                                         .id = tier_catalog_id(&tp->catalog, segment),
                                         .broker = b->node->id,
                                         .time_ms = os_wall_ms(b->shard->os),
                                         .state = state,
                                         .custom = tier_segment_custom(s)});
}

bool tier_feed_leads(const struct tier_part *tp)
{
    const struct broker *b = tp->tiers->b;
    return broker_leader(b, tp->tiers->feed->topic_id, lane_of(tp)->index) == b->node->id;
}

static const char *why_since(const struct tiers *t, int64_t since_ns, const char *why)
{
    return since_ns && tier_now_ns(t) - since_ns >= (int64_t)PATIENCE_MS * 1000000 ? why : NULL;
}

const char *tier_feed_why(const struct tier_part *tp)
{
    const struct lane *lane = lane_of(tp);
    const char *why = why_since(tp->tiers, tp->tiers->feed->absent_ns,
                                TIERED_TOPIC " does not exist, and cannot be created");
    return why || !lane ? why : why_since(tp->tiers, lane->failing_ns, lane->why);
}

bool tier_feed_has_read_all(const struct tier_feed *f, bool *failing)
{
    bool all = f->lanes_n && !f->resetting;
    if (failing) *failing = false;
    for (int32_t i = 0; i < f->lanes_n; i++) {
        if (f->lanes[i].was_read) continue;
        all = false;
        if (failing) *failing |= why_since(f->tiers, f->lanes[i].failing_ns, "") != NULL;
    }
    return all;
}

bool tier_feed_has_news(const struct tier_feed *f, size_t events_max)
{
    return !f->resetting && f->lanes_n && (f->lane_began || (size_t)f->news > events_max);
}

struct tier_positions tier_feed_pause(struct tier_feed *f)
{
    struct tier_positions at = {f->topic_id, xcalloc((size_t)f->lanes_n, sizeof *at.v), f->lanes_n};
    for (int32_t i = 0; i < f->lanes_n; i++) at.v[i] = f->lanes[i].at;
    f->paused = true;
    f->news = 0;
    f->lane_began = false;
    return at;
}

void tier_feed_resume(struct tier_feed *f)
{
    f->paused = false;
    for (int32_t i = 0; i < f->lanes_n; i++) lane_wake(&f->lanes[i]);
    feed_wake(f);
}
