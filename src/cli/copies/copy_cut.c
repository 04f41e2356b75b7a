/* A group's positions are part of the transaction that committed them. OffsetFetch does not say which one
 * that was, so a run reads the groups early, and the commits from then until after the cut in
 * __consumer_offsets. A restore applies those whose transactions it keeps (backup/settle.c). */
#include "copies/copy_int.h"
#include "base/grow.h"
#include "kp/list_transactions.h"
#include "kp/offset_commit_record.h"
#include "os/blocking.h"

#include <stdlib.h>

#define OFFSETS_TOPIC "__consumer_offsets"
/* A restore may drop the transactions of the last two seconds, so their offsets must not be among the
 * groups'. */
#define GROUPS_AHEAD_MS 2100
#define MARKERS_WAIT_MS_MIN 250 /* for those of producers that cannot be listed */
#define MARKERS_POLL_MS 10
#define OFFSETS_READ_MAX 1000000 /* in a partition; only a hanging transaction leads to more */

/* ---- markers ---- */
/* A broker that cannot tell has none. */
static int committing_attempt(struct run *r, struct i64s *out)
{
    struct slice state = slice_cstr("PrepareCommit");
    struct kp_list_transactions_request req;
    struct kp_metadata_response m;
    kp_list_transactions_request_init(&req);
    req.state_filters = &state;
    req.state_filters_n = 1;
    out->n = 0;
    int rc = cluster_metadata(r->admin, false, &m);
    for (int32_t i = 0; rc == 0 && i < m.brokers_n; i++) {
        struct kp_list_transactions_response resp;
        rc = cluster_call(r->admin, m.brokers[i].node_id, KP_API_LIST_TRANSACTIONS, -1, &req, &resp);
        if (rc == 0 && resp.error_code)
            rc = cluster_refused(r->admin, resp.error_code, (struct slice){0},
                                 "the transactions cannot be listed");
        for (int32_t k = 0; rc == 0 && k < resp.transaction_states_n; k++)
            i64s_add(out, resp.transaction_states[k].producer_id);
        r->commits_unlisted |= rc == ERR_UNSUPPORTED_VERSION;
        if (rc == ERR_UNSUPPORTED_VERSION) rc = 0;
    }
    cluster_forget(r->admin);
    i64s_sort(out);
    return rc;
}

static int committing_list(struct run *r, struct i64s *out)
{
    int64_t since_ms = 0;
    int rc;
    do rc = committing_attempt(r, out);
    while (cluster_retries(r->admin, rc, &since_ms));
    return rc;
}

/* Returns when each producer that is committing now has been seen in another state, or has been named. */
static int commits_await(struct run *r)
{
    struct i64s awaited = {0}, now = {0};
    /* A commit into a partition that is offline would hold up every run. */
    int64_t deadline_ms =
        os_now_mono_ms() + (r->incomplete ? GROUPS_AHEAD_MS : 2 * (int64_t)r->admin->timeout_ms);
    int rc = r->commits_unknown ? 0 : committing_list(r, &awaited);
    while (rc == 0 && awaited.n && os_now_mono_ms() < deadline_ms) {
        int left = 0;
        os_sleep_ms(MARKERS_POLL_MS);
        rc = committing_list(r, &now);
        for (int i = 0; i < awaited.n; i++)
            if (i64s_has(&now, awaited.v[i])) awaited.v[left++] = awaited.v[i];
        awaited.n = left;
    }
    for (int i = 0; rc == 0 && i < awaited.n; i++)
        run_warn(r,
                 "the commit of producer %lld did not finish, so its transaction may be split; see `moldau "
                 "transactions list`",
                 (long long)awaited.v[i]);
    if (client_error_passes(rc)) {
        run_warn(r, "a transaction may be split, because %s", strbuf_cstr(&r->admin->why));
        strbuf_reset(&r->admin->why);
        r->commits_unknown = true;
        rc = 0;
    }
    r->incomplete |= awaited.n > 0 || r->commits_unknown;
    i64s_fini(&awaited);
    i64s_fini(&now);
    return rc;
}

int run_markers_await(struct run *r)
{
    int64_t wait_ms = r->commits_unlisted || r->commits_unknown ? GROUPS_AHEAD_MS : MARKERS_WAIT_MS_MIN;
    os_sleep_ms(min_i64(max_i64(r->point.time_ms + wait_ms - os_now_wall_ms(), 0), wait_ms));
    if (r->commits_unlisted)
        run_warn(r, "the cluster cannot list transactions, so one whose commit took over 2 s may be split");
    return commits_await(r);
}

/* ---- the offsets topic ---- */
void run_offsets_find(struct run *r, const struct kp_metadata_response *m)
{
    const struct kp_metadata_response_topic *t = NULL;
    for (int32_t i = 0; i < m->topics_n; i++)
        if (slice_eq_cstr(m->topics[i].name, OFFSETS_TOPIC)) t = &m->topics[i];
    r->offsets.parts_n = t ? (size_t)t->partitions_n : 0;
    r->offsets.parts = arena_zalloc(&r->arena, r->offsets.parts_n, sizeof *r->offsets.parts);
    for (int32_t i = 0; t && i < t->partitions_n; i++)
        r->offsets.parts[i] = (struct cursor){.topic = slice_cstr(OFFSETS_TOPIC),
                                              .topic_id = t->topic_id,
                                              .index = i,
                                              .arg = arena_zalloc(&r->arena, 1, sizeof(struct run_offsets))};
}

/* After a failure, the run does without the topic. */
static void offsets_result(struct run *r, int rc)
{
    if (rc == ERR_LEADER_NOT_AVAILABLE) {
        run_warn(r, "some groups may be missing, because %s", strbuf_cstr(&r->admin->why));
        r->incomplete = true;
    }
    if (rc) {
        pull_close(&r->offsets);
        r->offsets.parts_n = 0;
    }
    strbuf_reset(&r->admin->why);
}

static void offsets_list(struct run *r, bool stable)
{
    r->offsets.set.conf.read_committed = stable;
    offsets_result(r, pull_list(&r->offsets, READER_LATEST));
}

/* A coordinator that is unreachable, or cannot load its groups, must not keep the records out of the backup.
 */
static int groups_result(struct run *r, int rc)
{
    if (!client_error_passes(rc)) return rc;
    if (!r->groups_error) run_warn(r, "some groups may be missing, because %s", strbuf_cstr(&r->admin->why));
    strbuf_reset(&r->admin->why);
    r->groups_error = rc == ERR_IO || rc == ERR_EOF ? KERR_COORDINATOR_NOT_AVAILABLE : err_kafka(rc);
    r->incomplete = true;
    return 0;
}

int run_groups_read(struct run *r)
{
    struct cursor *parts = r->offsets.parts;
    pull_open(&r->offsets);
    offsets_list(r, true);
    for (size_t i = 0; i < r->offsets.parts_n; i++) cursor_move(&parts[i], parts[i].listed);
    offsets_list(r, false);
    for (size_t i = 0; i < r->offsets.parts_n; i++)
        ((struct run_offsets *)parts[i].arg)->known = parts[i].listed;
    int rc = groups_result(r, state_read_groups(r->admin, &r->point, &r->arena));
    if (rc == 0) rc = run_groups_keep(r);
    if (rc == 0) rc = commits_await(r);
    if (rc == 0 && r->copy->pauses) os_sleep_ms(GROUPS_AHEAD_MS);
    return rc;
}

/* Kafka Streams gives its repartition topics an endless retention, and deletes what it has consumed. The
 * commits that led to the starts which are seen here must end before the cut. */
int run_starts_read(struct run *r)
{
    bool purged = false;
    int rc = pull_list(&r->pull, READER_EARLIEST);
    for (const struct cursor *part = r->pull.parts; part < r->pull.parts + r->pull.parts_n; part++) {
        struct run_part *x = part->arg;
        bool endless = state_setting_number(x->topic->settings, x->topic->settings_n, "retention.ms", -1) < 0;
        x->start = endless && !part->closed ? part->listed : INT64_MAX;
        purged |= endless && part->listed > 0;
    }
    return rc == 0 && purged && !r->incomplete ? commits_await(r) : rc;
}

void run_offsets_cut(struct run *r)
{
    offsets_list(r, false);
    for (size_t i = 0; i < r->offsets.parts_n; i++)
        ((struct run_offsets *)r->offsets.parts[i].arg)->cut = r->offsets.parts[i].listed;
}

/* ---- commits ---- */
struct open_commit {
    struct kp_backup_point_commit commit; /* with a group for each position */
    int groups_cap;
};
struct commits {
    struct run *run;
    struct map open;
    struct kp_backup_point_commit *ended;
    int ended_n, ended_cap;
};

static bool commit_eq(const void *value, const void *key)
{
    const struct kp_backup_point_commit *x = value, *y = key;
    return x->producer_id == y->producer_id && x->partition == y->partition;
}

static int position_add(struct run *r, struct open_commit *c, const struct record *record)
{
    struct kp_reader key = kp_reader_of(arena_slice_dup(&r->arena, record->key)),
                     value = kp_reader_of(arena_slice_dup(&r->arena, record->value));
    struct kp_offset_commit_key k;
    struct kp_offset_commit_value v;
    if (kp_read_i16(&key) > KP_OFFSET_COMMIT_KEY_TYPE || !record->value.p) return 0;
    int16_t version = (int16_t)min_i64(kp_read_i16(&value), KP_OFFSET_COMMIT_VALUE_VERSION_MAX);
    if (version < 0 || kp_offset_commit_key_read(&key, &r->arena, 0, &k) ||
        kp_offset_commit_value_read(&value, &r->arena, version, &v))
        return ERR_FORMAT;
    if (!state_topic(&r->point, k.topic) || v.offset < 0) return 0;
    struct kp_backup_point_position *p = arena_alloc(&r->arena, sizeof *p);
    *p = (struct kp_backup_point_position){k.topic, k.partition, v.offset, v.metadata};
    c->commit.groups = grown(c->commit.groups, c->commit.groups_n, &c->groups_cap, sizeof *c->commit.groups);
    c->commit.groups[c->commit.groups_n++] =
        (struct kp_backup_point_group){.name = k.group, .positions = p, .positions_n = 1};
    return 0;
}

static int commit_end(struct commits *x, struct kp_backup_point_commit c, const struct run_offsets *at,
                      const struct reader_batch *marker)
{
    const struct batch_head *h = &marker->head;
    struct kp_backup_point joined = {0};
    int32_t coordinator_epoch;
    int type;
    int rc = batch_control(marker->bytes.p, h, &type, &coordinator_epoch);
    if (rc || type != CONTROL_COMMIT || h->base_offset < at->known || !c.groups_n) return rc;
    state_groups_overlay(&joined, c.groups, c.groups_n, &x->run->arena);
    c.groups = joined.groups;
    c.groups_n = joined.groups_n;
    c.ends_epoch = h->producer_epoch > c.producer_epoch;
    c.marker_ms = min_i64(max_i64(h->max_time_ms, 0), INT64_MAX / 8);
    c.beyond_cut = h->base_offset >= at->cut;
    x->run->busy |= c.beyond_cut;
    x->ended = grown(x->ended, x->ended_n, &x->ended_cap, sizeof c);
    x->ended[x->ended_n++] = c;
    return 0;
}

static int batch_take(struct commits *x, const struct cursor *part, struct reader_batch *b)
{
    const struct kp_backup_point_commit key = {.producer_id = b->head.producer_id,
                                               .producer_epoch = b->head.producer_epoch,
                                               .partition = part->index};
    uint64_t hash = hash_u64((uint64_t)key.producer_id);
    struct open_commit *c = map_get(&x->open, hash, &key, commit_eq);
    int rc = 0;
    if (b->head.attributes & BATCH_CONTROL) {
        if (!c) return 0;
        rc = commit_end(x, c->commit, part->arg, b);
        free(c->commit.groups);
        free(map_del(&x->open, hash, &key, commit_eq));
        return rc;
    }
    if (!c) {
        c = xcalloc(1, sizeof *c);
        c->commit = key;
        map_put(&x->open, hash, c);
    }
    c->commit.records_ms = b->head.max_time_ms;
    for (struct record record; rc == 0 && reader_next_record(b, &record);)
        rc = position_add(x->run, c, &record);
    return rc ? rc : b->err;
}

static int offsets_event_cb(struct pull *pull, struct cursor *part, const struct cursor_event *e)
{
    int rc = e->kind == CURSOR_DELETED ? ERR_OFFSET_OUT_OF_RANGE : pull_event(pull, part, e);
    int64_t from = part->offset;
    for (struct reader_batch b; rc == 0 && from < part->limit && cursor_next_batch(part, &b);
         from = part->offset) {
        if (backup_batch_has_holes(&b.head, from)) rc = ERR_OFFSET_OUT_OF_RANGE;
        else if (b.head.attributes & BATCH_TRANSACTIONAL) rc = batch_take(pull->arg, part, &b);
    }
    return rc;
}

static void commits_fetch(struct run *r)
{
    struct commits x = {.run = r};
    int rc = 0;
    for (struct cursor *part = r->offsets.parts; part < r->offsets.parts + r->offsets.parts_n; part++) {
        if (part->listed - part->offset > OFFSETS_READ_MAX) rc = ERR_MESSAGE_TOO_LARGE;
        if (part->listed > ((struct run_offsets *)part->arg)->known)
            pull_range(part, part->offset, part->listed);
    }
    r->offsets.event = offsets_event_cb;
    r->offsets.arg = &x;
    if (rc == 0) rc = cursors_finish(&r->offsets.set);
    r->offsets.event = NULL;
    r->offsets.arg = NULL;
    offsets_result(r, rc);
    r->point.commits = arena_zalloc(&r->arena, (size_t)x.ended_n, sizeof *x.ended);
    for (int i = 0; rc == 0 && i < x.ended_n; i++) r->point.commits[r->point.commits_n++] = x.ended[i];
    MAP_FOREACH(it, struct open_commit, c, &x.open)
    {
        free(c->commit.groups);
        free(c);
    }
    map_fini(&x.open);
    free(x.ended);
}

static void moved_note(void *later, const struct state_difference *d)
{
    if (d->subject == STATE_POSITION && d->copy.any) state_group(later, d->name)->unsettled = true;
}

int run_commits_read(struct run *r)
{
    offsets_list(r, false);
    if (r->offsets.parts_n) commits_fetch(r);
    if (r->offsets.parts_n) return 0;
    struct kp_backup_point later = {.topics = r->point.topics, .topics_n = r->point.topics_n};
    int rc = groups_result(r, state_read_groups(r->admin, &later, &r->arena)), n = 0;
    state_compare(&r->point, &later, moved_note, &later);
    for (int32_t i = 0; i < later.groups_n; i++)
        if (later.groups[i].unsettled && !later.groups[i].share)
            later.groups[n++] =
                (struct kp_backup_point_group){.name = later.groups[i].name, .unsettled = true};
    state_groups_overlay(&r->point, later.groups, n, &r->arena);
    if (n)
        run_warn(r, "%s could not be read, so the positions of %s are older than the transactions",
                 OFFSETS_TOPIC, text_of_count(n, "group").text);
    return rc;
}
