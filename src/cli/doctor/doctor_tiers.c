/* moldau doctor's findings on tiered storage: what blocks it, and how the store differs from the metadata
 * topic. */
#include "doctor/doctor_int.h"
#include "base/grow.h"
#include "base/text.h"
#include "client/reader.h"
#include "copies/shared.h"
#include "tiered/ledger.h"
#include "tiered/objects.h"

#include <stdlib.h>

#define NAMED_MAX 8 /* partitions or objects in one finding */
#define EMPTY_FETCHES_MAX 20

/* Backticks would make a command of it. */
static void text_add_plain(struct strbuf *out, struct slice text)
{
    size_t at = out->n;
    text_add_printable(out, text);
    for (; at < out->n; at++)
        if (out->s[at] == '`') out->s[at] = '?';
}

static void list_add(struct strbuf *out, size_t i, size_t n, const char *item)
{
    if (i >= NAMED_MAX) return;
    strbuf_add_cstr(out, i ? ", " : "");
    text_add_plain(out, slice_cstr(item));
    if (i + 1 == NAMED_MAX && n > NAMED_MAX) strbuf_printf(out, " and %zu more", n - NAMED_MAX);
}

/* ---- what blocks a partition ---- */
struct blocked {
    const struct kp_describe_log_dirs_response_tiered_partition *partition;
    const struct kp_describe_log_dirs_response_tier_block *block;
};

static int cause_order(const struct blocked *x, const struct blocked *y)
{
    int order = slice_cmp(x->block->work, y->block->work);
    if (!order) order = slice_cmp(x->block->code, y->block->code);
    return order ? order : x->block->is_fault - y->block->is_fault;
}

static int blocked_order(const void *a, const void *b)
{
    const struct blocked *x = a, *y = b;
    int order = cause_order(x, y);
    if (!order) order = slice_cmp(x->partition->name, y->partition->name);
    return order ? order
                 : (x->partition->partition_index > y->partition->partition_index) -
                       (x->partition->partition_index < y->partition->partition_index);
}

/* These come and go within moments while all is well. */
static bool is_routine(const struct kp_describe_log_dirs_response_tier_block *b)
{
    static const char *const codes[] = {"queued",         "not_synced", "not_uploaded",
                                        "not_replicated", "copy_lag",   "follower_joining"};
    for (size_t i = 0; i < NELEMS(codes); i++)
        if (slice_eq_cstr(b->code, codes[i])) return !b->is_fault;
    return false;
}

static void disks_add(const struct exam_broker *b, struct strbuf *out)
{
    for (int32_t i = 0; i < b->dirs->results_n; i++) {
        const struct kp_describe_log_dirs_response_result *dir = &b->dirs->results[i];
        if (dir->usable_bytes < 0) continue;
        strbuf_printf(out, " The disk of %.*s has %s free, ", SLICE_ARGS(dir->log_dir),
                      text_of_bytes(dir->usable_bytes).text);
        strbuf_add_cstr(out, dir->full_in_ms < 0 ? "and is not known to be filling up"
                                                 : "and will be full in about ");
        if (dir->full_in_ms >= 0) doctor_duration_add(out, dir->full_in_ms);
        strbuf_add_char(out, '.');
    }
}

/* v has the partitions of one broker with the same cause. */
static void cause_report(struct arena *a, const struct exam_broker *b, const struct blocked *v, size_t n,
                         struct findings *f)
{
    bool copy = slice_eq_cstr(v->block->work, "copy"), local = slice_eq_cstr(v->block->work, "local_delete");
    struct strbuf *out = v->block->is_fault ? &f->text : &f->notes;
    int64_t waiting = 0;
    bool is_known = true;
    f->counts[PROBLEM_TIER_BLOCKED] += v->block->is_fault;
    strbuf_printf(out, "Broker %d %s %s segments of ", b->id, v->block->is_fault ? "cannot" : "does not",
                  copy    ? "upload"
                  : local ? "delete local"
                          : "delete remote");
    for (size_t i = 0; i < n; i++) {
        const struct kp_describe_log_dirs_response_tiered_partition *p = v[i].partition;
        list_add(out, i, n, arena_printf(a, "%.*s-%d", SLICE_ARGS(p->name), p->partition_index));
        int64_t bytes = copy ? p->copy_lag_bytes : p->delete_lag_bytes;
        is_known &= bytes >= 0;
        if (is_known) waiting = min_i64(waiting + min_i64(bytes, INT64_MAX / 4), INT64_MAX / 4);
    }
    if (!local && is_known) strbuf_printf(out, " (%s waiting)", text_of_bytes(waiting).text);
    strbuf_add_cstr(out, ": ");
    text_add_plain(out, v->block->why);
    if (out->s[out->n - 1] != '?') strbuf_add_char(out, '.');
    if (copy || local) disks_add(b, out);
    strbuf_add_char(out, '\n');
}

static void broker_judge(struct arena *a, const struct exam_broker *b, struct findings *out)
{
    struct blocked *v = NULL;
    size_t n = 0, cap = 0;
    for (int32_t i = 0; i < b->dirs->tiered_partitions_n; i++) {
        const struct kp_describe_log_dirs_response_tiered_partition *p = &b->dirs->tiered_partitions[i];
        for (int32_t k = 0; k < p->blocks_n; k++) {
            if (is_routine(&p->blocks[k])) continue;
            v = grown_z(v, n, &cap, sizeof *v);
            v[n++] = (struct blocked){p, &p->blocks[k]};
        }
    }
    if (n) qsort(v, n, sizeof *v, blocked_order);
    for (size_t i = 0, k = 0; i < n; i = k) {
        while (k < n && cause_order(&v[i], &v[k]) == 0) k++;
        cause_report(a, b, v + i, k - i, out);
    }
    free(v);
}

/* ---- the retention of the metadata topic ---- */
static struct slice setting_of(const struct kp_describe_configs_response_result *r, const char *name)
{
    for (int32_t i = 0; i < r->configs_n; i++)
        if (slice_eq_cstr(r->configs[i].name, name)) return r->configs[i].value;
    return KP_EMPTY;
}

static int64_t limit_of(const struct kp_describe_configs_response_result *r, const char *name)
{
    int64_t limit;
    return text_i64(setting_of(r, name), &limit) && limit >= 0 ? limit : INT64_MAX;
}

static void retention_judge(const struct exam *x, const struct kp_describe_configs_response_result *events,
                            struct findings *f)
{
    for (int32_t i = 0; i < x->topic_settings_n; i++) {
        const struct kp_describe_configs_response_result *t = &x->topic_settings[i];
        if (!slice_eq_cstr(setting_of(t, "remote.storage.enable"), "true")) continue;
        if (limit_of(events, "retention.bytes") == INT64_MAX &&
            limit_of(events, "retention.ms") >= limit_of(t, "retention.ms"))
            continue;
        strbuf_add_cstr(&f->text, TIERED_TOPIC " may delete its records sooner than the tiered topic ");
        text_add_plain(&f->text, t->resource_name);
        strbuf_printf(&f->text,
                      ", whose remote segments would then be lost: run `moldau configs --bootstrap-server %s "
                      "--alter --topic " TIERED_TOPIC " --add-config retention.ms=-1,retention.bytes=-1`.\n",
                      x->bootstrap);
        f->counts[PROBLEM_TIER_RETENTION]++;
        return;
    }
}

void doctor_tiers(struct admin *a, const struct exam *x, struct findings *out)
{
    for (int32_t i = 0; i < x->topic_settings_n; i++)
        if (slice_eq_cstr(x->topic_settings[i].resource_name, TIERED_TOPIC))
            retention_judge(x, &x->topic_settings[i], out);
    for (int32_t i = 0; i < x->brokers_n; i++)
        if (x->brokers[i].dirs) broker_judge(&a->c.arena, &x->brokers[i], out);
}

/* ---- the store against the metadata ----
 * Uploads and deletions go on meanwhile. An object is therefore missing only if its segment was complete both
 * before and after the listing, and orphaned only if it is listed both before and after the metadata is read.
 */
struct audit {
    struct admin *admin;
    struct store *store;
    struct tiered_ledger ledger;
    int64_t *offsets; /* up to which each partition of the metadata topic is read */
    int32_t partitions_n;
    struct store_listing listing;
    struct object {
        struct uuid segment;
        const struct store_entry *entry;
    } * objects; /* those of the listing that belong to segments, sorted by them */
    size_t objects_n;
};

static int partition_read(struct audit *t, struct reader *r, struct reader_partition *p)
{
    int empty = 0;
    for (int64_t end = INT64_MAX; p->offset < end && empty++ < EMPTY_FETCHES_MAX;) {
        reader_fetch(r, NULL);
        if (reader_wait(r) == 0 && p->error == KERR_OFFSET_OUT_OF_RANGE) {
            reader_seek(r, READER_EARLIEST, NULL);
            if (reader_wait(r) == 0 && !p->error) continue;
        }
        if (r->rc || r->error || p->error) break;
        if (p->received) end = min_i64(end, p->high_watermark);
        for (struct reader_batch b; reader_next_batch(p, &b); empty = 0)
            tiered_ledger_add_batches(&t->ledger, b.bytes);
        if (p->offset >= end) return 0;
    }
    strbuf_printf(&t->admin->why, "cannot read " TIERED_TOPIC "-%d: %s", p->index,
                  r->rc                  ? r->why
                  : r->error || p->error ? kafka_error_text(r->error ? r->error : p->error)
                                         : "its fetches return nothing");
    return p->error ? err_of_kafka(p->error) : ERR_IO;
}

static int ledger_read(struct audit *t)
{
    int rc = 0;
    for (int32_t i = 0; i < t->partitions_n && rc == 0; i++) {
        struct reader r;
        reader_init(&r, t->admin->c.client,
                    (struct reader_conf){.node = READER_LEADER, .partition_bytes_max = 4 << 20});
        struct reader_partition *p = reader_add(&r, slice_cstr(TIERED_TOPIC), i, t->offsets[i]);
        rc = partition_read(t, &r, p);
        t->offsets[i] = p->offset;
        reader_fini(&r);
    }
    return rc;
}

static int object_order(const void *a, const void *b)
{
    return memcmp(&((const struct object *)a)->segment, &((const struct object *)b)->segment,
                  sizeof(struct uuid));
}

static int objects_list(struct audit *t)
{
    int rc = store_list(t->store, "", &t->listing, &t->admin->why);
    t->objects = arena_zalloc(&t->listing.arena, t->listing.n + 1, sizeof *t->objects);
    for (size_t i = 0; i < t->listing.n; i++) {
        struct tiered_id id;
        int64_t start_offset;
        const char *suffix;
        if (tiered_key_parse(t->listing.v[i].key, &id, &start_offset, &suffix))
            t->objects[t->objects_n++] = (struct object){id.segment, &t->listing.v[i]};
    }
    qsort(t->objects, t->objects_n, sizeof *t->objects, object_order);
    return rc;
}

static bool is_whole(const struct audit *t, struct uuid segment)
{
    const struct object key = {.segment = segment},
                        *o = bsearch(&key, t->objects, t->objects_n, sizeof key, object_order);
    while (o && o > t->objects && object_order(o - 1, &key) == 0) o--;
    return o && o + 2 < t->objects + t->objects_n && object_order(o + 2, &key) == 0; /* it has three */
}

static int segment_order(const void *a, const void *b)
{
    const struct tiered_event *x = *(const struct tiered_event *const *)a,
                              *y = *(const struct tiered_event *const *)b;
    int order = slice_cmp(x->id.topic, y->id.topic);
    if (!order) order = x->id.partition - y->id.partition;
    return order ? order : (x->start_offset > y->start_offset) - (x->start_offset < y->start_offset);
}

static void missing_report(struct audit *t, const struct uuid *suspects, size_t suspects_n,
                           struct findings *f)
{
    struct arena *a = &t->listing.arena;
    const struct tiered_event **v = arena_zalloc(a, suspects_n + 1, sizeof(struct tiered_event *));
    size_t n = 0;
    for (size_t i = 0; i < suspects_n; i++)
        if ((v[n] = tiered_ledger_find(&t->ledger, suspects[i])) != NULL &&
            v[n]->state == TIERED_COPY_FINISHED)
            n++;
    if (!n) return;
    qsort(v, n, sizeof(struct tiered_event *), segment_order);
    strbuf_printf(&f->text, "%s lacks objects of %s: ", store_url(t->store),
                  text_of_count((int64_t)n, "remote segment").text);
    for (size_t i = 0; i < n && i < NAMED_MAX; i++)
        list_add(&f->text, i, n,
                 arena_printf(a, "%.*s-%d offsets %lld to %lld", SLICE_ARGS(v[i]->id.topic),
                              v[i]->id.partition, (long long)v[i]->start_offset,
                              (long long)v[i]->end_offset));
    strbuf_add_cstr(&f->text,
                    t->objects_n
                        ? ". Put them back, or move the log's start past them with moldau delete-records.\n"
                        : ". It has no segments at all: check that it is this cluster's store.\n");
    f->counts[PROBLEM_TIER_OBJECTS]++;
}

static int orphans_report(struct audit *t, struct findings *f)
{
    struct store_listing again = {0};
    size_t suspects_n = 0, n = 0;
    int64_t bytes = 0;
    for (size_t i = 0; i < t->objects_n; i++)
        if (!tiered_ledger_find(&t->ledger, t->objects[i].segment)) t->objects[suspects_n++] = t->objects[i];
    int rc = suspects_n ? store_list(t->store, "", &again, &t->admin->why) : 0;
    for (size_t i = 0; i < suspects_n && rc == 0; i++)
        if (store_listing_find(&again, t->objects[i].entry->key)) t->objects[n++] = t->objects[i];
    store_listing_fini(&again);
    if (!n) return rc;
    for (size_t i = 0; i < n; i++) bytes += min_i64(t->objects[i].entry->bytes, INT32_MAX);
    strbuf_printf(&f->text, "%s has %s (%s) that this cluster does not know and will never delete: ",
                  store_url(t->store), text_of_count((int64_t)n, "orphaned object").text,
                  text_of_bytes(bytes).text);
    for (size_t i = 0; i < n; i++) list_add(&f->text, i, n, t->objects[i].entry->key);
    strbuf_add_cstr(&f->text, ". Remove them, unless another cluster uses that store, or " TIERED_TOPIC
                              " has lost records: then they may be the only copy.\n");
    f->counts[PROBLEM_TIER_OBJECTS]++;
    return 0;
}

static int audit_run(struct audit *t, struct findings *f)
{
    int rc = ledger_read(t);
    if (rc == 0) rc = objects_list(t);
    if (rc) return rc;
    struct uuid *suspects = arena_zalloc(&t->listing.arena, t->ledger.segments.n + 1, sizeof *suspects);
    size_t n = 0;
    MAP_FOREACH(it, const struct tiered_event, s, &t->ledger.segments)
    {
        if (s->state == TIERED_COPY_FINISHED && !is_whole(t, s->id.segment)) suspects[n++] = s->id.segment;
    }
    if ((rc = ledger_read(t)) != 0) return rc;
    missing_report(t, suspects, n, f);
    if (!t->ledger.unreadable) return orphans_report(t, f);
    strbuf_add_cstr(&t->admin->why, TIERED_TOPIC
                    " has records that are not valid, so orphans cannot be told from other objects");
    return ERR_FORMAT;
}

/* Returns the reason why the metadata topic is not listed. */
static int ledger_absence(struct admin *a)
{
    const struct slice name = slice_cstr(TIERED_TOPIC);
    struct kp_metadata_response m;
    bool refused = caller_metadata(&a->c, &name, 1, &m, &a->why) == 0 && m.topics_n == 1 &&
                   m.topics[0].error_code == KERR_TOPIC_AUTHORIZATION_FAILED;
    strbuf_reset(&a->why);
    strbuf_add_cstr(&a->why, "the cluster has no topic " TIERED_TOPIC ", or does not show it");
    return refused ? ERR_TOPIC_AUTHORIZATION_FAILED : ERR_UNKNOWN_TOPIC_OR_PARTITION;
}

void doctor_store(struct admin *a, const struct exam *x, struct store *store, struct findings *out)
{
    struct audit t = {.admin = a, .store = store};
    for (int32_t i = 0; i < x->meta->topics_n; i++)
        if (slice_eq_cstr(x->meta->topics[i].name, TIERED_TOPIC))
            t.partitions_n = x->meta->topics[i].partitions_n;
    t.offsets = arena_zalloc(&a->c.arena, (size_t)t.partitions_n, sizeof *t.offsets);
    strbuf_reset(&a->why);
    /* The topic is also absent for a principal that may not describe it. All objects would then seem
     * orphaned. */
    int rc = t.partitions_n ? audit_run(&t, out) : ledger_absence(a);
    if (rc) {
        if (rc == ERR_TOPIC_AUTHORIZATION_FAILED) out->lacks[EXAM_TIER_OBJECTS][READ_TIERED_TOPIC] = true;
        else out->failed[EXAM_TIER_OBJECTS] = true;
        strbuf_add_cstr(&out->text, "The store of tiered storage cannot be examined: ");
        text_add_plain(&out->text, strbuf_slice(&a->why));
        strbuf_add_cstr(&out->text, ".\n");
        out->counts[PROBLEM_UNEXAMINED]++;
    }
    store_listing_fini(&t.listing);
    tiered_ledger_fini(&t.ledger);
}
