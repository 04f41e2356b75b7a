/* A shard's catalogs in a file, with the positions in __remote_log_metadata that they stand for
 * (docs/FORMATS.md). Losing the file costs only time.
 *
 *   tier_checkpoint_consider -> the feed pauses -> some segments in each turn -> it resumes -> pool: write */
#include "tier/tier_int.h"
#include "base/text.h"

#include <stdio.h>
#include <stdlib.h>

#define SEGMENTS_PER_TURN 8192
#define SEGMENT_BYTES 66 /* of most */
#define REPLAY_SHARE 8   /* a start reads at most one event for so many segments, plus those of a round */
#define FILE_BYTES_MAX ((size_t)1 << 34)

/* Only the first name tells a broker without a store that it must not start. */
static const char *const names[] = {"remote-segments-", "remote-offsets-"};

struct tier_checkpoint {
    struct tiers *tiers;
    struct tier_part **parts; /* that have or had segments */
    size_t parts_n, part, segment;
    struct kp_writer bytes;
    struct os_msg more;
    struct tier_job job;
    char path[2][4200]; /* to write, and to remove */
};

static const char *directory(const struct node *node)
{
    int i = 0;
    while (i + 1 < node->dirs_n && !node->dirs[i].online) i++;
    return node->dirs[i].path;
}

/* ---- loading ---- */
static void take_catalog(void *arg, struct tier_catalog *c)
{
    struct tier_catalog *to = &tier_part_of(arg, c->topic_id, c->partition)->catalog;
    tier_catalog_clear(to);
    *to = *c;
}

struct leftovers {
    struct os *os;
    const char *dir;
    int from;
};
static int remove_leftover(void *arg, const char *name, bool is_dir)
{
    const struct leftovers *x = arg;
    char path[4400];
    for (size_t i = 0; i < NELEMS(names) && !is_dir; i++) {
        size_t n = strlen(names[i]);
        if (strncmp(name, names[i], n) != 0 || text_leading_i64(name + n, 0) < x->from) continue;
        snprintf(path, sizeof path, "%s/%s", x->dir, name);
        (void)!os_unlink(x->os, path);
    }
    return 0;
}

/* Those of shards that no longer exist, or in a directory that stood in for the first. */
static void remove_leftovers(const struct broker *b)
{
    for (const struct log_dir *d = b->node->dirs; d < b->node->dirs + b->node->dirs_n; d++) {
        struct leftovers x = {b->shard->os, d->path, d->path == directory(b->node) ? b->shard->n : 0};
        if (d->online) (void)!os_list_dir(x.os, x.dir, remove_leftover, &x);
    }
}

struct tier_positions tier_checkpoint_load(struct tiers *t)
{
    struct shard *s = t->b->shard;
    struct tier_positions at = {0};
    struct strbuf file = {0};
    char path[4200];
    int rc = ERR_NOENT;
    if (s->id == 0) remove_leftovers(t->b);
    for (size_t i = 0; i < NELEMS(names) && rc == ERR_NOENT; i++) {
        snprintf(path, sizeof path, "%s/%s%d", directory(t->b->node), names[i], s->id);
        rc = os_read_file(s->os, path, FILE_BYTES_MAX, &file);
    }
    if (rc == 0) rc = tier_checkpoint_parse(strbuf_slice(&file), s->n, &at, take_catalog, t);
    strbuf_fini(&file);
    if (rc == 0 || rc == ERR_NOENT) return at;
    logline(rc == ERR_UNSUPPORTED_VERSION ? LOG_INFO : LOG_WARN, path, "%s; reading all of " TIERED_TOPIC,
            rc == ERR_UNSUPPORTED_VERSION ? "it is of another release or number of shards"
            : rc == ERR_FORMAT            ? "it is damaged"
                                          : os_why());
    MAP_FOREACH(it, struct tier_part, tp, &t->parts) tier_catalog_clear(&tp->catalog);
    return at;
}

/* ---- writing ---- */
void tier_checkpoint_free(struct tier_checkpoint *c)
{
    if (!c) return;
    c->tiers->checkpoint = NULL;
    tier_job_fini(&c->job);
    kp_writer_fini(&c->bytes);
    free(c->parts);
    free(c);
}

static int write_run(struct tier_job *j)
{
    struct tier_checkpoint *c = CONTAINER_OF(j, struct tier_checkpoint, job);
    struct slice all = kp_writer_slice(&c->bytes);
    kp_writer_patch_i32(&c->bytes, 0, (int32_t)crc32c(0, all.p + 4, all.n - 4));
    int rc = os_write_file_atomic(j->os, c->path[0], all.p, all.n);
    if (rc == 0 && (rc = os_unlink(j->os, c->path[1])) == ERR_NOENT) rc = 0;
    if (rc) strbuf_add_cstr(&j->why, os_why());
    return rc;
}

static void write_done(struct tier_job *j)
{
    struct tier_checkpoint *c = CONTAINER_OF(j, struct tier_checkpoint, job);
    if (j->rc) logline(LOG_WARN, c->path[0], "%s; the next start will read more", strbuf_cstr(&j->why));
    tier_checkpoint_free(c);
}

static void encode_some(struct os_msg *m, void *owner)
{
    struct tier_checkpoint *c = CONTAINER_OF(m, struct tier_checkpoint, more);
    struct shard *s = owner;
    for (size_t left = SEGMENTS_PER_TURN; left && c->part < c->parts_n;) {
        const struct tier_catalog *catalog = &c->parts[c->part]->catalog;
        size_t n = min_size(left, catalog->n - c->segment);
        tier_catalog_write(catalog, c->segment, c->segment + n, &c->bytes);
        left -= n;
        if ((c->segment += n) < catalog->n) continue;
        c->part++;
        c->segment = 0;
    }
    if (c->part < c->parts_n) {
        os_cut_turn(s->os);
        os_post(s->os, s->os, m);
        return;
    }
    tier_feed_resume(c->tiers->feed);
    c->job = (struct tier_job){.kind = TIER_WORK_LOCAL, .run = write_run, .done = write_done};
    tier_job_submit(&c->tiers->workers, &c->job);
}

void tier_checkpoint_consider(struct tiers *t)
{
    struct shard *s = t->b->shard;
    size_t segments = 0;
    if (t->checkpoint || tier_loss_is_open(t)) return;
    MAP_FOREACH(it, struct tier_part, tp, &t->parts) segments += tp->catalog.n;
    if (!tier_feed_has_news(t->feed, segments / REPLAY_SHARE)) return;
    struct tier_checkpoint *c = t->checkpoint = xcalloc(1, sizeof *c);
    c->tiers = t;
    c->parts = xcalloc(t->parts.n, sizeof(struct tier_part *));
    MAP_FOREACH(it, struct tier_part, tp, &t->parts)
    if (tp->catalog.n || tp->catalog.deleted_below) c->parts[c->parts_n++] = tp;
    for (size_t i = 0; i < NELEMS(names); i++)
        snprintf(c->path[i], sizeof c->path[i], "%s/%s%d", directory(t->b->node), names[segments ? i : !i],
                 s->id);
    struct tier_positions at = tier_feed_pause(t->feed);
    kp_writer_init(&c->bytes, segments * SEGMENT_BYTES + c->parts_n * 64 + 1024);
    tier_checkpoint_begin(&c->bytes, s->n, &at);
    free(at.v);
    c->more.run = encode_some;
    encode_some(&c->more, s);
}
