/* moldau archive: writes a topic's committed records to a store as JSON lines, each exactly once.
 *
 * The store itself holds the position. Before a round writes its files, it creates the next TOPIC/_state/N,
 * which names the range of offsets that it takes from each partition. A file's name and records follow from
 * that range alone. So after a crash, the last round is simply done again, and files that exist are left as
 * they are. Only one process can create a state, which keeps a second one out. */
#include "copies/pull.h"
#include "base/map.h"
#include "base/topic_name.h"
#include "cli/commands.h"
#include "connections/store_tool.h"
#include "os/blocking.h"
#include "records/record_view.h"
#include "registry/remote.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define INTERVAL_MS 60000
#define RETRY_MS 2000
#define ROUND_BYTES ((size_t)32 << 20)
#define ROUND_FILES_MAX 10000
#define STATE_BYTES_MAX ((size_t)64 << 20)
#define HOUR_MS 3600000
#define TIME_MS_MAX 253402300799999 /* the end of the year 9999 */

struct archive_file {
    int32_t partition;
    int64_t hour;
    struct strbuf lines;
};

struct archive {
    struct admin admin;
    struct store *store;
    struct record_view view;
    const char *topic;
    bool once;
    /* ---- one attempt; after a failure, everything is read again from the store ---- */
    struct arena arena;
    struct pull pull;
    int64_t *from;  /* for each partition, where the current round began */
    int64_t state;  /* the number of the last state; 0: there is none */
    bool repeating; /* the round's limits come from a state, so it must not end early */
    struct map files;
    size_t bytes;
    int64_t records;
    struct strbuf line;
};

/* ---- states ---- */
static const char *state_key(struct archive *x, int64_t n)
{
    return arena_printf(&x->arena, "%s/_state/%012lld", x->topic, (long long)n);
}

/* Stores the ranges from `from` to each partition's offset. */
static int state_write(struct archive *x)
{
    char id[UUID_TEXT_BYTES];
    json_t *ranges = json_array();
    uuid_format(x->pull.parts->topic_id, id);
    for (size_t i = 0; i < x->pull.parts_n; i++)
        json_array_append_new(
            ranges, json_pack("[I, I]", (json_int_t)x->from[i], (json_int_t)x->pull.parts[i].offset));
    json_t *state = json_pack("{s:i, s:s, s:o}", "version", 1, "topic_id", id, "ranges", ranges);
    char *text = json_dumps(state, JSON_COMPACT);
    int rc = store_put_new(x->store, state_key(x, ++x->state), slice_cstr(text), &x->admin.why);
    if (rc == ERR_EXISTS) strbuf_add_cstr(&x->admin.why, ", so another process is archiving this topic");
    free(text);
    json_decref(state);
    return rc;
}

static int state_refuse(struct archive *x, const char *problem)
{
    strbuf_printf(&x->admin.why, "%s/_state in %s %s", x->topic, store_url(x->store), problem);
    return ERR_INVALID_CONFIG;
}

static int state_take(struct archive *x, json_t *state)
{
    const char *id_text;
    struct uuid id;
    json_t *ranges;
    int version;
    if (json_unpack(state, "{s:i, s:s, s:o}", "version", &version, "topic_id", &id_text, "ranges", &ranges) ||
        uuid_parse(slice_cstr(id_text), &id) || !json_is_array(ranges))
        return state_refuse(x, "is damaged");
    if (version != 1) return state_refuse(x, "was written by a newer moldau");
    if (!uuid_eq(id, x->pull.parts->topic_id) || json_array_size(ranges) > x->pull.parts_n)
        return state_refuse(
            x, "belongs to another topic of this name; archive the new one under another prefix");
    for (size_t i = 0; i < json_array_size(ranges); i++) {
        json_int_t from, to;
        if (json_unpack(json_array_get(ranges, i), "[I, I]", &from, &to) || from < 0 || to < from)
            return state_refuse(x, "is damaged");
        x->from[i] = x->pull.parts[i].offset = from;
        x->pull.parts[i].limit = to;
    }
    return 0;
}

static int state_read(struct archive *x)
{
    struct store_listing l = {0};
    struct strbuf text = {0};
    int rc = store_list(x->store, arena_printf(&x->arena, "%s/_state/", x->topic), &l, &x->admin.why);
    for (size_t i = 0; rc == 0 && i < l.n; i++) {
        int64_t n = strtoll(strrchr(l.v[i].key, '/') + 1, NULL, 10);
        if (n < INT64_MAX / 2 && strcmp(state_key(x, n), l.v[i].key) == 0) x->state = max_i64(x->state, n);
    }
    if (rc == 0 && x->state)
        rc = store_get(x->store, state_key(x, x->state), STATE_BYTES_MAX, &text, &x->admin.why);
    if (rc == 0 && x->state) {
        json_t *state = json_loadb(strbuf_cstr(&text), text.n, 0, NULL);
        rc = state_take(x, state);
        json_decref(state);
    }
    store_listing_fini(&l);
    strbuf_fini(&text);
    return rc;
}

/* A second process may still be at an earlier state, and must find its successor taken. So the last ones
 * stay. */
#define STATES_KEPT 100

static int state_forget_old(struct archive *x)
{
    return x->state > STATES_KEPT
               ? store_delete(x->store, state_key(x, x->state - STATES_KEPT), &x->admin.why)
               : 0;
}

/* ---- records ---- */
static bool file_eq(const void *value, const void *key)
{
    const struct archive_file *f = value, *k = key;
    return f->partition == k->partition && f->hour == k->hour;
}

static int record_add(struct archive *x, int32_t partition, const struct record *r)
{
    struct archive_file key = {.partition = partition,
                               .hour = min_i64(max_i64(r->time_ms, 0), TIME_MS_MAX) / HOUR_MS};
    uint64_t hash = hash_u64((uint64_t)key.hour << 32 ^ (uint64_t)partition);
    record_view_set(&x->view, x->topic, partition, r, NULL);
    for (int i = VIEW_KEY; i <= VIEW_VALUE; i++) {
        const struct record_view_part *p = record_view_part(&x->view, (enum record_view_which)i);
        if (!p->registry_failed) continue;
        strbuf_printf(&x->admin.why, "offset %lld of %s-%d cannot be decoded: %s", (long long)r->offset,
                      x->topic, partition, strbuf_cstr(&p->problem));
        return ERR_IO;
    }
    struct archive_file *f = map_get(&x->files, hash, &key, file_eq);
    if (!f) map_put(&x->files, hash, f = memcpy(xmalloc(sizeof key), &key, sizeof key));
    strbuf_reset(&x->line);
    record_view_print(&x->view, SIZE_MAX, &x->line);
    strbuf_add_char(&x->line, '\n');
    strbuf_add_slice(&f->lines, strbuf_slice(&x->line));
    x->bytes += x->line.n;
    x->records++;
    return 0;
}

static bool round_is_full(const struct archive *x)
{
    return !x->repeating && (x->bytes >= ROUND_BYTES || x->files.n >= ROUND_FILES_MAX);
}

static int fetched_take(void *arg, struct pull_part *part, struct reader_partition *fetched)
{
    struct archive *x = arg;
    int rc = fetched->error ? pull_skip_removed(&x->pull, part, fetched) : 0;
    if (rc == 0 && fetched->offset > part->offset)
        say_as("archive", "the cluster deleted offsets %lld to %lld of %s-%d, which may not be archived",
               (long long)part->offset, (long long)fetched->offset - 1, x->topic, part->index);
    for (struct reader_batch b;
         rc == 0 && fetched->offset < part->limit && !round_is_full(x) && reader_next_batch(fetched, &b);) {
        for (struct record r; rc == 0 && reader_next_record(&b, &r) && r.offset < part->limit;)
            rc = record_add(x, part->index, &r);
        if (b.err)
            rc = cluster_refused(&x->admin, KERR_CORRUPT_MESSAGE, (struct slice){0},
                                 "the batch at offset %lld of %s-%d cannot be unpacked",
                                 (long long)b.head.base_offset, x->topic, part->index);
    }
    fetched->offset = min_i64(fetched->offset, part->limit);
    return rc;
}

static void files_drop(struct archive *x)
{
    MAP_FOREACH(it, struct archive_file, f, &x->files)
    {
        strbuf_fini(&f->lines);
        free(f);
    }
    map_fini(&x->files);
    map_init(&x->files);
    x->bytes = 0;
    x->records = 0;
}

static int files_write(struct archive *x)
{
    MAP_FOREACH(it, struct archive_file, f, &x->files)
    {
        struct tm tm;
        char hour[64], key[512];
        time_t seconds = (time_t)(f->hour * (HOUR_MS / 1000));
        strftime(hour, sizeof hour, "date=%Y-%m-%d/hour=%H", gmtime_r(&seconds, &tm));
        int n = snprintf(key, sizeof key, "%s/%s/", x->topic, hour);
        if (x->repeating) store_sweep(x->store, key);
        snprintf(key + n, sizeof key - (size_t)n, "%d-%020lld.jsonl", f->partition,
                 (long long)x->from[f->partition]);
        int rc = store_put_new(x->store, key, strbuf_slice(&f->lines), &x->admin.why);
        /* If it differs, compaction or retention has since removed some of its records. */
        if (rc && !(rc == ERR_EXISTS && x->repeating)) return rc;
        strbuf_reset(&x->admin.why);
    }
    return 0;
}

/* ---- rounds ---- */
/* Archives each partition towards its limit. */
static int round_run(struct archive *x)
{
    struct pull *p = &x->pull;
    int rc = 0;
    for (size_t i = 0; i < p->parts_n; i++) pull_enqueue(p, &p->parts[i]);
    if (pull_is_done(p)) return 0;
    while (rc == 0 && !pull_is_done(p) && !round_is_full(x)) rc = pull_round(p, fetched_take, x);
    if (rc == 0 && p->parts->gone)
        rc = cluster_refused(&x->admin, KERR_UNKNOWN_TOPIC_ID, slice_cstr("it was deleted"), "topic %s",
                             x->topic);
    if (rc == 0 && !x->repeating) rc = state_write(x);
    if (rc == 0 && !x->repeating) rc = state_forget_old(x);
    if (rc == 0) rc = files_write(x);
    if (rc == 0 && x->records)
        printf("Archived %s in %s.\n", text_of_count(x->records, "record").text,
               text_of_count((int64_t)x->files.n, "file").text);
    fflush(stdout);
    files_drop(x);
    for (size_t i = 0; i < p->parts_n; i++) x->from[i] = p->parts[i].offset;
    return rc;
}

static int partitions_find(struct archive *x)
{
    const struct kp_metadata_response_topic *t;
    struct kp_metadata_response m;
    struct slice name = slice_cstr(x->topic);
    int rc = caller_metadata(&x->admin.c, &name, 1, &m, &x->admin.why);
    if (rc == 0) rc = caller_topic_in(&m, name, &t, &x->admin.why);
    if (rc) return rc;
    size_t n = (size_t)t->partitions_n;
    x->pull = (struct pull){.admin = &x->admin,
                            .read_committed = true,
                            .parts = arena_zalloc(&x->arena, n, sizeof *x->pull.parts),
                            .parts_n = n};
    x->from = arena_zalloc(&x->arena, n, sizeof *x->from);
    for (size_t i = 0; i < n; i++)
        x->pull.parts[i] = (struct pull_part){.topic = name, .topic_id = t->topic_id, .index = (int32_t)i};
    rc = pull_open(&x->pull);
    if (rc == 0) rc = pull_list(&x->pull, x->pull.parts, n, READER_EARLIEST);
    for (size_t i = 0; i < n; i++)
        x->from[i] = x->pull.parts[i].offset = x->pull.parts[i].limit = max_i64(x->pull.parts[i].listed, 0);
    return rc;
}

static int truncation_check(struct archive *x, const struct pull_part *part)
{
    if (part->gone || part->limit >= part->offset) return 0;
    strbuf_printf(&x->admin.why,
                  "the cluster has lost offsets %lld to %lld of %s-%d, so new records there would be "
                  "skipped; archive the topic under another prefix",
                  (long long)part->limit, (long long)part->offset - 1, x->topic, part->index);
    return ERR_EXISTS;
}

/* Repeats the last round if it may be unfinished, and then archives what the topic has now. */
static int catch_up(struct archive *x)
{
    struct pull *p = &x->pull;
    bool worked = false;
    x->state = 0;
    int rc = partitions_find(x);
    if (rc == 0) rc = state_read(x);
    for (size_t i = 0; rc == 0 && i < p->parts_n; i++) worked |= p->parts[i].offset < p->parts[i].limit;
    x->repeating = true;
    if (rc == 0) rc = round_run(x);
    x->repeating = false;
    if (rc == 0) rc = pull_list(p, p->parts, p->parts_n, READER_LATEST);
    for (size_t i = 0; rc == 0 && i < p->parts_n; i++) {
        p->parts[i].limit = p->parts[i].listed;
        pull_enqueue(p, &p->parts[i]);
        rc = truncation_check(x, &p->parts[i]);
    }
    for (; rc == 0 && !pull_is_done(p); worked = true) rc = round_run(x);
    if (rc == 0 && worked) rc = state_write(x); /* its ranges are empty, so there is nothing to repeat */
    if (rc == 0 && worked) rc = state_forget_old(x);
    cluster_forget(&x->admin);
    arena_fini(&x->arena);
    return rc;
}

static int archive_run(struct archive *x, int64_t interval_ms)
{
    if (!x->once) exit_on_signals();
    for (bool first = true;; first = false) {
        int64_t began_ms = os_now_mono_ms();
        strbuf_reset(&x->admin.why);
        int rc = catch_up(x);
        if (x->once || rc == ERR_EXISTS ||
            (first &&
             (rc == ERR_INVALID_CONFIG || rc == ERR_INVALID_REQUEST || rc == ERR_UNKNOWN_TOPIC_OR_PARTITION)))
            return rc;
        if (rc) say_as("archive", "%s; trying again", strbuf_cstr(&x->admin.why));
        os_trim_heap();
        os_sleep_ms(rc ? RETRY_MS : max_i64(began_ms + interval_ms - os_now_mono_ms(), 0));
    }
}

int archive_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "REQUIRED: the cluster: host:port,host:port"),
        USAGE_VALUE("command-config", "a file of client properties"),
        USAGE_VALUE("topic", "REQUIRED: the topic"),
        USAGE_VALUE("to", "REQUIRED: a directory, or s3://BUCKET/PREFIX"),
        USAGE_VALUE("registry", "the URL of a schema registry, to decode keys and values"),
        USAGE_VALUE("interval", "how often new records are written (default: 60s)"),
        USAGE_FLAG("once", "exit when the records that the topic has now are written"),
        STORE_WRITE_OPTIONS,
        {0},
    };
    usage_parse(argc, argv,
                "usage: moldau archive --bootstrap-server HOST:PORT --topic TOPIC --to "
                "DIR|s3://BUCKET/PREFIX [OPTION]...\n"
                "Writes a topic's records as files of JSON lines, by hour, each record exactly once.",
                o, NULL, NULL);
    struct archive x = {.topic = usage_required(o, "topic"),
                        .once = USAGE_AT_MOST_ONE(o, "once", "interval") && cli_given(o, "once")};
    struct strbuf *why = &x.admin.why;
    const struct store_conf conf = store_tool_conf(o, "to", true);
    int64_t interval_ms = option_duration_ms(o, "interval", INTERVAL_MS);
    if (option_named(o, "topic")->n > 1) usage_error("--topic takes one topic; run an archive for each");
    if (topic_name_check(slice_cstr(x.topic), why)) usage_error("--topic: %s", strbuf_cstr(why));
    int rc = admin_open(&x.admin, o, usage_required(o, "bootstrap-server"), NULL);
    if (rc == 0) rc = store_open(NULL, &conf, &x.store, why);
    if (rc == 0 && cli_given(o, "registry"))
        rc = remote_new(NULL, cli_value(o, "registry"), properties_setting, &x.admin.props, &x.view.registry,
                        why);
    if (rc == 0) rc = archive_run(&x, interval_ms);
    if (rc) say_as("archive", "%s", strbuf_cstr(why));
    remote_free(x.view.registry);
    record_view_fini(&x.view);
    strbuf_fini(&x.line);
    store_close(x.store);
    admin_close(&x.admin);
    cli_options_free(o);
    return rc != 0;
}
