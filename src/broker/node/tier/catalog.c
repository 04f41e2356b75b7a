#include "tier/catalog.h"

#include <stdlib.h>

#define SEGMENT_BYTES_MIN 66 /* in a checkpoint */
#define EPOCH_BYTES 12
#define NOTICE_PREFIX "LostEvts"

struct tier_extra {
    struct slice custom; /* slice_own */
    int32_t epochs_n;
    struct tiered_epoch epochs[];
};

/* ---- a segment ---- */
struct uuid tier_notice_id(struct uuid random)
{
    memcpy(random.b, NOTICE_PREFIX, sizeof NOTICE_PREFIX - 1);
    return random;
}

bool tier_is_notice(struct uuid segment)
{
    return memcmp(segment.b, NOTICE_PREFIX, sizeof NOTICE_PREFIX - 1) == 0;
}

int32_t tier_segment_epochs_n(const struct tier_segment *s)
{
    return s->extra ? s->extra->epochs_n : 1;
}

struct tiered_epoch tier_segment_epoch(const struct tier_segment *s, int32_t i)
{
    if (!s->extra) return (struct tiered_epoch){s->epoch, s->start_offset};
    const struct tiered_epoch *e = &s->extra->epochs[i];
    int64_t start = min_i64(max_i64(e->start_offset, s->start_offset), s->end_offset + 1);
    return (struct tiered_epoch){e->epoch, i ? start : s->start_offset};
}

int32_t tier_segment_epoch_at(const struct tier_segment *s, int64_t offset)
{
    int32_t i = tier_segment_epochs_n(s) - 1;
    while (i > 0 && tier_segment_epoch(s, i).start_offset > offset) i--;
    return tier_segment_epoch(s, i).epoch;
}

struct slice tier_segment_custom(const struct tier_segment *s)
{
    return s->extra ? s->extra->custom : (struct slice){0};
}

static void extra_make(struct tier_segment *s, const struct tiered_epoch *epochs, int32_t n)
{
    s->extra = xcalloc(1, sizeof *s->extra + (size_t)n * sizeof *epochs);
    s->extra->epochs_n = n;
    memcpy(s->extra->epochs, epochs, (size_t)n * sizeof *epochs);
}

static void extra_free(struct tier_segment *s)
{
    if (s->extra) slice_drop(&s->extra->custom);
    free(s->extra);
}

static void custom_set(struct tier_segment *s, struct slice custom)
{
    if (!custom.n) return;
    if (!s->extra) extra_make(s, &(struct tiered_epoch){s->epoch, s->start_offset}, 1);
    slice_drop(&s->extra->custom);
    s->extra->custom = slice_own(custom);
}

/* ---- the array ---- */
void tier_catalog_init(struct tier_catalog *c, struct uuid topic_id, int32_t partition)
{
    *c = (struct tier_catalog){.topic_id = topic_id, .partition = partition, .epoch_max = -1};
}

void tier_catalog_clear(struct tier_catalog *c)
{
    uint64_t version = c->version;
    for (size_t i = 0; i < c->n; i++) extra_free(&c->v[i]);
    free(c->memory);
    free(c->topic);
    tier_catalog_init(c, c->topic_id, c->partition);
    c->version = version + 1;
}

size_t tier_catalog_rank(const struct tier_catalog *c, int64_t offset)
{
    size_t low = 0, high = c->n;
    if (high && c->v[high - 1].start_offset <= offset) return high;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (c->v[middle].start_offset <= offset) low = middle + 1;
        else high = middle;
    }
    return low;
}

struct tier_segment *tier_catalog_find(const struct tier_catalog *c, struct uuid id)
{
    for (size_t i = 0; 2 * i < c->n; i++) {
        if (uuid_eq(c->v[c->n - 1 - i].id, id)) return &c->v[c->n - 1 - i];
        if (uuid_eq(c->v[i].id, id)) return &c->v[i];
    }
    return NULL;
}

struct tiered_id tier_catalog_id(const struct tier_catalog *c, struct uuid segment)
{
    return (struct tiered_id){slice_cstr(c->topic), c->topic_id, c->partition, segment};
}

static void count(struct tier_catalog *c, const struct tier_segment *s, int sign)
{
    c->totals[s->state].segments += sign;
    c->totals[s->state].bytes += (int64_t)sign * s->bytes;
}

/* Moves the segments to the front of their memory, and sizes that for `cap` of them. */
static void resize(struct tier_catalog *c, size_t cap)
{
    unpoison(c->memory, 0, c->n * sizeof *c->v);
    if (c->n) memmove(c->memory, c->v, c->n * sizeof *c->v);
    c->v = c->memory = xrealloc(c->memory, cap * sizeof *c->v);
    c->cap = cap;
    poison(c->v, c->n * sizeof *c->v, (cap - c->n) * sizeof *c->v);
}

static struct tier_segment *insert(struct tier_catalog *c, size_t at)
{
    if (!c->cap || c->v + c->n == c->memory + c->cap) resize(c, c->n + c->n / 4 + 2);
    unpoison(c->v, c->n * sizeof *c->v, sizeof *c->v);
    memmove(c->v + at + 1, c->v + at, (c->n++ - at) * sizeof *c->v);
    return &c->v[at];
}

static void forget(struct tier_catalog *c, struct tier_segment *s)
{
    size_t at = (size_t)(s - c->v);
    extra_free(s);
    c->n--;
    if (at < c->n / 2) {
        memmove(++c->v, s - at, at * sizeof *s);
        poison(c->v - 1, 0, sizeof *s);
    } else {
        memmove(s, s + 1, (c->n - at) * sizeof *s);
        poison(c->v + c->n, 0, sizeof *s);
    }
    if (c->cap > 2 * c->n + 8) resize(c, c->n + c->n / 4 + 2);
}

/* ---- events ---- */
static void add(struct tier_catalog *c, const struct tiered_event *e)
{
    size_t at = tier_catalog_rank(c, e->start_offset);
    for (size_t i = at; i > 0 && c->v[i - 1].start_offset == e->start_offset; i--)
        if (uuid_eq(c->v[i - 1].id, e->id.segment)) return;
    if (!c->topic) c->topic = xstrndup(e->id.topic.p, e->id.topic.n);
    struct tier_segment *s = insert(c, at);
    *s = (struct tier_segment){.id = e->id.segment,
                               .start_offset = e->start_offset,
                               .end_offset = e->end_offset,
                               .max_time_ms = e->max_time_ms,
                               .copied_ms = e->time_ms,
                               .bytes = e->bytes,
                               .epoch = e->epochs[0].epoch,
                               .state = (uint8_t)e->state,
                               .txn_index_empty = e->txn_index_empty};
    if (e->epochs_n > 1) extra_make(s, e->epochs, e->epochs_n);
    s->epoch = tier_segment_epoch_at(s, s->end_offset);
    custom_set(s, e->custom);
    count(c, s, 1);
    c->span_max = max_i64(c->span_max, s->end_offset - s->start_offset + 1);
    c->epoch_max = (int32_t)max_i64(c->epoch_max, s->epoch);
    c->version++;
}

static bool may_become(enum tiered_state from, enum tiered_state to)
{
    return to == from + 1 || (from == TIERED_COPY_STARTED && to == TIERED_DELETE_STARTED);
}

void tier_catalog_apply(struct tier_catalog *c, const struct tiered_event *e)
{
    if (e->kind == TIERED_EVENT_NEW && e->state == TIERED_COPY_STARTED) add(c, e);
    struct tier_segment *s = e->kind == TIERED_EVENT_UPDATE ? tier_catalog_find(c, e->id.segment) : NULL;
    if (!s || !may_become(s->state, e->state)) return;
    c->version++;
    count(c, s, -1);
    if (e->state == TIERED_DELETE_FINISHED) {
        forget(c, s);
        return;
    }
    if (s->state == TIERED_COPY_STARTED) s->copied_ms = e->time_ms;
    if (s->state == TIERED_COPY_FINISHED) c->deleted_below = max_i64(c->deleted_below, s->end_offset + 1);
    s->state = (uint8_t)e->state;
    custom_set(s, e->custom);
    count(c, s, 1);
}

/* ---- checkpoints ---- */
static void head_write(const struct tier_catalog *c, struct kp_writer *w)
{
    kp_write_uuid(w, c->topic_id);
    kp_write_i32(w, c->partition);
    kp_write_i16(w, (int16_t)strlen(c->topic));
    kp_write_raw(w, slice_cstr(c->topic));
    kp_write_i32(w, c->epoch_max);
    kp_write_i64(w, c->deleted_below);
    kp_write_i32(w, (int32_t)c->n);
}

void tier_catalog_write(const struct tier_catalog *c, size_t from, size_t to, struct kp_writer *w)
{
    if (from == 0) head_write(c, w);
    for (const struct tier_segment *s = c->v + from; s < c->v + to; s++) {
        struct slice custom = tier_segment_custom(s);
        kp_write_uuid(w, s->id);
        kp_write_i64(w, s->start_offset);
        kp_write_i64(w, s->end_offset);
        kp_write_i64(w, s->max_time_ms);
        kp_write_i64(w, s->copied_ms);
        kp_write_i32(w, s->bytes);
        kp_write_i8(w, (int8_t)s->state);
        kp_write_i8(w, (int8_t)s->txn_index_empty);
        kp_write_i32(w, tier_segment_epochs_n(s));
        for (int32_t i = 0; i < tier_segment_epochs_n(s); i++) {
            kp_write_i32(w, tier_segment_epoch(s, i).epoch);
            if (i) kp_write_i64(w, tier_segment_epoch(s, i).start_offset);
        }
        kp_write_i32(w, (int32_t)custom.n);
        if (custom.n) kp_write_raw(w, custom);
    }
}

static int segment_read(struct tier_catalog *c, struct kp_reader *r)
{
    struct tiered_event e = {.id = tier_catalog_id(c, kp_read_uuid(r))};
    e.start_offset = kp_read_i64(r);
    e.end_offset = kp_read_i64(r);
    e.max_time_ms = kp_read_i64(r);
    e.time_ms = kp_read_i64(r);
    e.bytes = kp_read_i32(r);
    uint8_t state = (uint8_t)kp_read_i8(r);
    e.txn_index_empty = kp_read_i8(r);
    e.epochs_n = kp_read_i32(r);
    int64_t least = c->n ? c->v[c->n - 1].start_offset : 0;
    if (r->err || e.start_offset < least || e.end_offset < e.start_offset || e.end_offset == INT64_MAX ||
        e.bytes < 0 || state >= TIERED_DELETE_FINISHED || e.epochs_n < 1 ||
        (size_t)e.epochs_n - 1 > kp_left(r) / EPOCH_BYTES)
        return ERR_FORMAT;
    struct tiered_epoch one, *epochs = e.epochs_n == 1 ? &one : xcalloc((size_t)e.epochs_n, sizeof one);
    for (int32_t i = 0; i < e.epochs_n; i++) {
        epochs[i].epoch = kp_read_i32(r);
        epochs[i].start_offset = i ? kp_read_i64(r) : e.start_offset;
    }
    e.state = state;
    e.epochs = epochs;
    e.custom = kp_read_raw(r, (uint32_t)kp_read_i32(r));
    if (!r->err) add(c, &e);
    if (epochs != &one) free(epochs);
    return r->err ? ERR_FORMAT : 0;
}

/* Version 0 lacks the field. Its writers took all that precedes the first finished segment for deleted. */
static void deleted_below_infer(struct tier_catalog *c)
{
    for (size_t i = 0; i < c->n; i++) {
        const struct tier_segment *s = &c->v[i];
        if (s->state == TIERED_DELETE_STARTED)
            c->deleted_below = max_i64(c->deleted_below, s->end_offset + 1);
        if (s->state != TIERED_COPY_FINISHED) continue;
        c->deleted_below = s->start_offset;
        return;
    }
}

int tier_catalog_read(struct tier_catalog *c, struct kp_reader *r, int version)
{
    struct uuid topic_id = kp_read_uuid(r);
    tier_catalog_init(c, topic_id, kp_read_i32(r));
    struct slice topic = kp_read_raw(r, (uint16_t)kp_read_i16(r));
    c->epoch_max = kp_read_i32(r);
    if (version >= 1) c->deleted_below = kp_read_i64(r);
    int32_t n = kp_read_i32(r);
    if (r->err || c->partition < 0 || !topic.n || c->deleted_below < 0 || n < 0 ||
        (size_t)n > kp_left(r) / SEGMENT_BYTES_MIN)
        return ERR_FORMAT;
    c->topic = xstrndup(topic.p, topic.n);
    resize(c, (size_t)n + 1);
    int rc = 0;
    while (rc == 0 && n-- > 0) rc = segment_read(c, r);
    if (version == 0) deleted_below_infer(c);
    return rc;
}
