#include "controller/stored.h"
#include "controller/controller_int.h"
#include "kp/batch.h"
#include "kp/config_record.h"

#include <stdio.h>

#define RESOURCE_BROKER 4

struct scan {
    void *arg;
    ctl_record_cb *cb;
    int64_t from; /* the snapshot has the records below */
};

struct snapshot_search {
    struct snapshot_file best;
    int64_t below;
};

static int newest(void *arg, const char *name, bool is_dir)
{
    struct snapshot_search *x = arg;
    struct snapshot_file f = {0};
    if (!is_dir && snapshot_name_parse(name, &f.end_offset, &f.epoch) && f.end_offset >= x->best.end_offset &&
        f.end_offset < x->below)
        x->best = f;
    return 0;
}

static int scan_batch(void *arg, const uint8_t *batch, const struct batch_head *h)
{
    const struct scan *x = arg;
    return h->last_offset < x->from ? 0 : ctl_each(slice_of(batch, (size_t)h->bytes), x->cb, x->arg);
}

/* snapshot_read calls back only if the whole file is valid. */
static int snapshot_scan(struct os *os, const char *dir, const struct snapshot_file *f, const struct scan *x)
{
    char name[SNAPSHOT_NAME_BYTES], path[4200], why[IMAGE_WHY_BYTES];
    struct strbuf b = {0};
    int64_t last_ms;
    snapshot_name(f->end_offset, f->epoch, name);
    snprintf(path, sizeof path, "%s/%s", dir, name);
    int rc = os_read_file(os, path, SNAPSHOT_BYTES_MAX, &b);
    if (rc == 0) rc = snapshot_read(strbuf_slice(&b), &last_ms, x->cb, x->arg, why);
    strbuf_fini(&b);
    return rc;
}

/* Scans the newest valid snapshot, and sets x->from. It skips a file that it cannot read too, but returns
 * that error. */
static int snapshot_choose(struct os *os, const char *dir, struct scan *x, struct stored_snapshot *out)
{
    int failure = 0;
    out->skipped_offset = 0;
    for (int64_t below = INT64_MAX;; below = out->end_offset) {
        struct snapshot_search s = {.best.end_offset = -1, .below = below};
        int rc = os_list_dir(os, dir, newest, &s);
        out->end_offset = x->from = max_i64(s.best.end_offset, 0);
        out->epoch = s.best.epoch;
        if (s.best.end_offset < 0) return rc ? rc : failure;
        if ((rc = snapshot_scan(os, dir, &s.best, x)) == 0) return failure;
        if (rc != ERR_FORMAT) failure = rc;
        out->skipped_offset = max_i64(out->skipped_offset, out->end_offset);
    }
}

static int no_record(void *arg, struct slice value, int64_t offset, int control)
{
    (void)arg, (void)value, (void)offset, (void)control;
    return 0;
}

int stored_newest_snapshot(struct os *os, const char *dir, struct stored_snapshot *out)
{
    return snapshot_choose(os, dir, &(struct scan){.cb = no_record}, out);
}

enum stored_extent stored_scan(struct os *os, const char *dir, void *arg, ctl_record_cb *cb)
{
    struct scan x = {arg, cb, 0};
    struct stored_snapshot snapshot;
    int64_t start = 0, end = 0;
    struct log_peek_bad bad;
    (void)!snapshot_choose(os, dir, &x, &snapshot);
    (void)!log_peek(os, dir, x.from, scan_batch, &x, &start, &end, &bad);
    if (start > x.from || max_i64(end, 0) < snapshot.skipped_offset) return STORED_PARTLY;
    return x.from > 0 || end > 0 ? STORED_ALL : STORED_NOTHING;
}

struct settings_scan {
    char node_id[16];
    void *arg;
    void (*take)(void *arg, bool of_node, struct slice name, struct slice value);
};

static int settings_record(void *arg, struct slice value, int64_t offset, int control)
{
    const struct settings_scan *x = arg;
    struct kp_reader in = kp_reader_of(value);
    struct kp_config_record r;
    struct arena a;
    (void)offset;
    (void)kp_read_uvarint(&in);
    if (control >= 0 || kp_read_uvarint(&in) != KP_CONFIG_RECORD_KEY) return 0;
    int16_t version = (int16_t)kp_read_uvarint(&in);
    arena_init(&a);
    if (version == 0 && kp_config_record_read(&in, &a, version, &r) == 0 &&
        r.resource_type == RESOURCE_BROKER && r.name.n &&
        (!r.resource_name.n || slice_eq_cstr(r.resource_name, x->node_id)))
        x->take(x->arg, r.resource_name.n > 0, r.name, r.value);
    arena_fini(&a);
    return 0;
}

void stored_broker_settings(struct os *os, struct slice log_dir, int32_t node_id, void *arg,
                            void (*take)(void *arg, bool of_node, struct slice name, struct slice value))
{
    struct settings_scan x = {.arg = arg, .take = take};
    struct strbuf dir = {0};
    snprintf(x.node_id, sizeof x.node_id, "%d", node_id);
    strbuf_printf(&dir, "%.*s/__cluster_metadata-0", (int)log_dir.n, (const char *)log_dir.p);
    (void)stored_scan(os, dir.s, &x, settings_record);
    strbuf_fini(&dir);
}
