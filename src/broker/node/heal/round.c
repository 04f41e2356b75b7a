#include "heal/round.h"
#include "base/grow.h"
#include "ctl/placement.h"
#include "ctl/replicas.h"

#include <stdlib.h>

#define DISK_BYTES_MAX (1ll << 54) /* larger sizes are not believed, so that sums cannot overflow */
#define PARTITION_BYTES_MAX (1ll << 44)
#define RECORDS_MAX 1000           /* in one step */
#define BRIEF_COPY_BYTES (1 << 20) /* a producer's retries outlast such a copy */

static int broker_cmp(const void *key, const void *element)
{
    return ids_cmp(key, &((const struct balance_broker *)element)->id);
}

int32_t round_broker(const struct round *r, int32_t id)
{
    const struct balance_broker *v = r->cluster.brokers;
    const struct balance_broker *b = bsearch(&id, v, (size_t)r->cluster.brokers_n, sizeof *v, broker_cmp);
    return b ? (int32_t)(b - v) : -1;
}

static int topic_cmp(const void *a, const void *b)
{
    return memcmp(&((const struct round_topic *)a)->id, &((const struct round_topic *)b)->id,
                  sizeof(struct uuid));
}

static int32_t dir_index(const struct round *r, int32_t broker, struct uuid dir)
{
    for (int32_t i = 0; i < r->cluster.brokers[broker].dirs_n; i++)
        if (uuid_eq(r->brokers[broker].dirs[i], dir)) return i;
    return -1;
}

static bool is_moving(const struct image_part *p)
{
    return p->adding_n > 0 || p->removing_n > 0;
}

/* ---- the copy ---- */
static void broker_copy(struct round *r, int32_t at, const struct image *im, int32_t id)
{
    const struct image_broker *in = image_broker(im, id);
    struct balance_broker *b = &r->cluster.brokers[at];
    *b = (struct balance_broker){.id = id, .state = BALANCE_CORDONED};
    if (!in) return;
    b->rack = arena_slice_dup(&r->arena, in->rack);
    if (placement_has_dir(in)) b->state = elect_active(im, id) ? BALANCE_OPEN : BALANCE_DOWN;
    b->dirs_n = in->dirs_n;
    b->dirs = arena_zalloc(&r->arena, (size_t)in->dirs_n, sizeof *b->dirs);
    r->brokers[at].dirs = arena_zalloc(&r->arena, (size_t)in->dirs_n, sizeof(struct uuid));
    for (int i = 0; i < in->dirs_n; i++) {
        r->brokers[at].dirs[i] = in->dirs[i];
        b->dirs[i] = (struct balance_dir){BALANCE_OPEN, -1, -1, 0};
        for (int k = 0; k < in->cordoned_n; k++)
            if (uuid_eq(in->dirs[i], in->cordoned[k])) b->dirs[i].state = BALANCE_CORDONED;
    }
}

/* Returns the number of partitions. */
static size_t brokers_copy(struct round *r, const struct image *im)
{
    int cap = im->brokers_n + 1, n = 0;
    int32_t *ids = xcalloc((size_t)cap, sizeof *ids);
    size_t parts_n = 0;
    for (; n < im->brokers_n; n++) ids[n] = im->brokers[n].id;
    qsort(ids, (size_t)n, sizeof *ids, ids_cmp);
    MAP_FOREACH(it, struct image_topic, t, &im->by_id)
    for (const struct image_part *p = t->parts; p < t->parts + t->parts_n; p++, parts_n++)
        for (int32_t k = 0; k < p->replicas_n; k++) {
            if (bsearch(&p->replicas[k], ids, (size_t)n, sizeof *ids, ids_cmp)) continue;
            ids = grown(ids, n, &cap, sizeof *ids);
            ids[n++] = p->replicas[k];
            qsort(ids, (size_t)n, sizeof *ids, ids_cmp);
        }
    r->cluster.brokers_n = n;
    r->cluster.brokers = arena_zalloc(&r->arena, (size_t)n + 1, sizeof *r->cluster.brokers);
    r->brokers = arena_zalloc(&r->arena, (size_t)n, sizeof *r->brokers);
    for (int i = 0; i < n; i++) broker_copy(r, i, im, ids[i]);
    free(ids);
    return parts_n;
}

static void partition_copy(struct round *r, struct slice topic, int32_t index, const struct image_part *in,
                           int32_t min_isr)
{
    struct round_partition *own = &r->partitions[r->cluster.partitions_n];
    struct balance_partition *p = &r->cluster.partitions[r->cluster.partitions_n++];
    *p = (struct balance_partition){.topic = topic,
                                    .index = index,
                                    .replicas =
                                        arena_zalloc(&r->arena, (size_t)in->replicas_n, sizeof *p->replicas),
                                    .pinned = in->leader < 0 || is_moving(in)};
    r->moving_n += is_moving(in);
    own->below_minimum = in->replicas_n < min_isr;
    if (in->adding_n > 0)
        own->copied_bytes = arena_zalloc(&r->arena, (size_t)in->replicas_n, sizeof *own->copied_bytes);
    for (int32_t k = 0; k < in->replicas_n; k++) {
        int32_t id = in->replicas[k], broker = round_broker(r, id);
        if (k && ids_have(ids_of(in->removing, in->removing_n), id)) continue;
        if (own->copied_bytes && !ids_have(ids_of(in->adding, in->adding_n), id))
            own->copied_bytes[p->replicas_n] = -1;
        p->replicas[p->replicas_n++] = (struct balance_replica){
            broker, dir_index(r, broker, image_dir(in, id)), ids_have(ids_of(in->isr, in->isr_n), id)};
    }
    p->wanted_n = p->replicas_n;
}

void round_init(struct round *r, const struct image *im)
{
    *r = (struct round){0};
    arena_init(&r->arena);
    size_t parts_n = brokers_copy(r, im);
    r->partitions = arena_zalloc(&r->arena, parts_n, sizeof *r->partitions);
    r->cluster.partitions = arena_zalloc(&r->arena, parts_n, sizeof *r->cluster.partitions);
    r->topics = arena_zalloc(&r->arena, im->by_id.n + 1, sizeof *r->topics);
    MAP_FOREACH(it, struct image_topic, t, &im->by_id) r->topics[r->topics_n++].id = t->id;
    qsort(r->topics, (size_t)r->topics_n, sizeof *r->topics, topic_cmp);
    for (struct round_topic *x = r->topics; x < r->topics + r->topics_n; x++) {
        const struct image_topic *t = image_topic_by_id(im, x->id);
        struct slice name = arena_slice_dup(&r->arena, slice_cstr(t->name));
        x->first = r->cluster.partitions_n;
        for (; x->parts_n < t->parts_n && t->parts[x->parts_n].replicas_n > 0; x->parts_n++)
            partition_copy(r, name, x->parts_n, &t->parts[x->parts_n],
                           elect_min_isr(im, t, &t->parts[x->parts_n], INT32_MAX));
    }
}

void round_fini(struct round *r)
{
    arena_fini(&r->arena);
}

/* A replica that is already leaving counts as gone, or the plan would shed its bytes a second time. */
static void broker_free(struct balance_broker *b, int64_t bytes)
{
    struct balance_dir *fullest = b->dirs;
    if (!b->dirs_n) return;
    for (struct balance_dir *d = b->dirs; d < b->dirs + b->dirs_n; d++)
        if (balance_percent(d) > balance_percent(fullest)) fullest = d;
    if (balance_percent(fullest) >= 0)
        fullest->usable_bytes = min_i64(fullest->usable_bytes + bytes, fullest->total_bytes);
}

void round_report(struct round *r, const struct kp_broker_heartbeat_request *q)
{
    int32_t broker = round_broker(r, q->broker_id);
    if (broker < 0) return;
    r->brokers[broker].reported = true;
    for (const struct kp_broker_heartbeat_request_disk *d = q->disks; d < q->disks + q->disks_n; d++) {
        int32_t dir = dir_index(r, broker, d->id);
        if (dir < 0 || d->total_bytes >= DISK_BYTES_MAX || d->usable_bytes < 0 ||
            d->usable_bytes > d->total_bytes)
            continue;
        r->cluster.brokers[broker].dirs[dir].total_bytes = d->total_bytes;
        r->cluster.brokers[broker].dirs[dir].usable_bytes = d->usable_bytes;
    }
    if (q->disks_n) balance_divide_disks(&r->cluster.brokers[broker]);
    for (int32_t i = 0; i < q->sizes_n; i++) {
        const struct kp_broker_heartbeat_request_size *s = &q->sizes[i];
        const struct round_topic key = {.id = s->topic_id};
        const struct round_topic *t = bsearch(&key, r->topics, (size_t)r->topics_n, sizeof key, topic_cmp);
        if (!t || s->partition < 0 || s->partition >= t->parts_n) continue;
        struct balance_partition *p = &r->cluster.partitions[t->first + s->partition];
        int64_t bytes = min_i64(max_i64(s->bytes, 0), PARTITION_BYTES_MAX);
        p->bytes = max_i64(p->bytes, bytes);
        const struct balance_replica *own = balance_find(p->replicas, p->replicas_n, broker);
        int64_t *copied = r->partitions[t->first + s->partition].copied_bytes;
        if (!own) broker_free(&r->cluster.brokers[broker], bytes);
        else if (copied && copied[own - p->replicas] >= 0) copied[own - p->replicas] = bytes;
    }
}

/* A replica that is arriving counts in full, or the plan would give away its space a second time. If its
 * directory is not known yet, the open one with most space stands for it. */
static void replica_reserve(struct round *r, const struct balance_replica *to, int64_t bytes)
{
    const struct balance_broker *b = &r->cluster.brokers[to->broker];
    struct balance_dir *d = to->dir < 0 ? NULL : &b->dirs[to->dir];
    for (int32_t i = 0; to->dir < 0 && i < b->dirs_n; i++)
        if (b->dirs[i].state == BALANCE_OPEN && (!d || b->dirs[i].usable_bytes > d->usable_bytes))
            d = &b->dirs[i];
    if (d && d->usable_bytes >= 0) d->usable_bytes = max_i64(d->usable_bytes - bytes, 0);
}

static void arrivals_reserve(struct round *r)
{
    for (int32_t i = 0; i < r->cluster.partitions_n; i++) {
        const struct balance_partition *p = &r->cluster.partitions[i];
        const int64_t *copied = r->partitions[i].copied_bytes;
        for (int32_t k = 0; copied && k < p->replicas_n; k++)
            if (copied[k] >= 0) replica_reserve(r, &p->replicas[k], p->bytes - copied[k]);
    }
}

/* Returns true if a replica is on a leaving broker, or on one with a full disk. */
static bool partition_is_endangered(const struct round *r, const struct balance_partition *p)
{
    for (int32_t k = 0; k < p->replicas_n; k++) {
        const struct balance_broker *b = &r->cluster.brokers[p->replicas[k].broker];
        if (b->state == BALANCE_LEAVING) return true;
        for (int32_t i = 0; r->goals.relieve && i < b->dirs_n; i++)
            if (balance_percent(&b->dirs[i]) >= BALANCE_FULL_PERCENT) return true;
    }
    return false;
}

/* An even cluster is no reason to stop a partition's writes. */
static void partitions_pin(struct round *r)
{
    for (int32_t i = 0; i < r->cluster.partitions_n; i++) {
        struct balance_partition *p = &r->cluster.partitions[i];
        p->pinned |=
            r->partitions[i].below_minimum && p->bytes > BRIEF_COPY_BYTES && !partition_is_endangered(r, p);
    }
}

int32_t round_interruptions(const struct round *r)
{
    int32_t n = 0;
    for (const struct balance_move *m = r->plan.moves; m < r->plan.moves + r->plan.moves_n; m++) {
        const struct balance_partition *p = &r->cluster.partitions[m->partition];
        bool grows = false;
        for (int32_t k = 0; k < m->replicas_n; k++)
            grows |= !balance_find(p->replicas, p->replicas_n, m->replicas[k].broker);
        n += grows && r->partitions[m->partition].below_minimum;
    }
    return n;
}

void round_plan(struct round *r)
{
    /* A broker that has not reported, such as Apache Kafka's, chooses its directories itself. */
    for (int32_t b = 0; b < r->cluster.brokers_n; b++)
        if (!r->brokers[b].reported) r->cluster.brokers[b].dirs_n = 0;
    for (struct balance_partition *p = r->cluster.partitions;
         p < r->cluster.partitions + r->cluster.partitions_n; p++)
        for (int32_t k = 0; k < p->replicas_n; k++)
            if (!r->brokers[p->replicas[k].broker].reported) p->replicas[k].dir = -1;
    arrivals_reserve(r);
    partitions_pin(r);
    balance_plan(&r->cluster, &r->goals, &r->arena, &r->plan);
    r->steps = arena_zalloc(&r->arena, (size_t)r->plan.moves_n, sizeof *r->steps);
}

/* ---- carrying out the plan ---- */
/* The topic of a move as it is now, or NULL. One that was created again is another topic. */
static const struct image_topic *move_topic(const struct round *r, const struct image *im,
                                            const struct balance_move *m)
{
    const struct image_topic *t = image_topic(im, r->cluster.partitions[m->partition].topic);
    if (!t) return NULL;
    const struct round_topic key = {.id = t->id};
    const struct round_topic *was = bsearch(&key, r->topics, (size_t)r->topics_n, sizeof key, topic_cmp);
    return was && was->first <= m->partition && m->partition < was->first + was->parts_n ? t : NULL;
}

static bool part_is_on(const struct round *r, const struct image_part *p, const struct balance_replica *v,
                       int32_t n)
{
    for (int32_t i = 0; i < n; i++)
        if (!ids_have(ids_of(p->replicas, p->replicas_n), r->cluster.brokers[v[i].broker].id)) return false;
    return p->replicas_n == n;
}

/* Returns whether the plan moves this replica into a directory in which it is not yet. */
static bool needs_dir(const struct round *r, const struct balance_move *m, const struct balance_replica *to,
                      const struct image_part *p)
{
    const struct balance_partition *before = &r->cluster.partitions[m->partition];
    const struct balance_replica *was = balance_find(before->replicas, before->replicas_n, to->broker);
    return to->dir >= 0 && (!was || was->dir != to->dir) &&
           !uuid_eq(image_dir(p, r->cluster.brokers[to->broker].id), r->brokers[to->broker].dirs[to->dir]);
}

struct step {
    struct round *round;
    struct elect elect;
    struct ctl_records *records;
    int32_t *busy; /* for each broker, the copies to or from it */
};

static int32_t step_occupy(struct step *s, int32_t id, int32_t n)
{
    int32_t broker = round_broker(s->round, id);
    return broker < 0 ? 0 : (s->busy[broker] += n);
}

/* Adds n to the load of the brokers that take part in a move, and returns the highest. */
static int32_t move_occupy(struct step *s, const struct balance_move *m, const struct image_part *p,
                           int32_t n)
{
    int64_t most = 0;
    for (const struct balance_replica *to = m->replicas; to < m->replicas + m->replicas_n; to++) {
        int32_t id = s->round->cluster.brokers[to->broker].id;
        bool added = !ids_have(ids_of(p->replicas, p->replicas_n), id);
        if (added) most = max_i64(most, step_occupy(s, p->leader, n));
        if (added || needs_dir(s->round, m, to, p)) most = max_i64(most, step_occupy(s, id, n));
    }
    return (int32_t)most;
}

/* Counts all reassignments, whoever started them, and cancels those that wait for a leaving broker. */
static void step_reassignments(struct step *s)
{
    struct strbuf why;
    strbuf_init(&why);
    MAP_FOREACH(it, struct image_topic, t, &s->elect.im->by_id)
    for (int32_t i = 0; i < t->parts_n; i++) {
        const struct image_part *p = &t->parts[i];
        bool hopeless = false;
        for (int32_t k = 0; k < p->adding_n; k++) {
            int32_t broker = round_broker(s->round, p->adding[k]);
            hopeless |= broker >= 0 && s->round->cluster.brokers[broker].state == BALANCE_LEAVING;
            (void)step_occupy(s, p->adding[k], 1);
            (void)step_occupy(s, p->leader, 1);
        }
        /* With a leader, the cancellation cannot turn into an unclean election. */
        if (hopeless && p->leader >= 0 && !ids_have(ids_of(p->adding, p->adding_n), p->leader) &&
            s->records->n < RECORDS_MAX)
            (void)!ctl_cancel_move(&s->elect, t, i, s->records, &why);
    }
    strbuf_fini(&why);
}

static enum round_step move_start(struct step *s, const struct balance_move *m, const struct image_topic *t)
{
    const struct round *r = s->round;
    const struct balance_partition *before = &r->cluster.partitions[m->partition];
    const struct image_part *p = &t->parts[before->index];
    int32_t *ids = arena_zalloc(s->elect.arena, (size_t)m->replicas_n, sizeof *ids);
    struct strbuf why;
    if (p->leader < 0 || is_moving(p) || !part_is_on(r, p, before->replicas, before->replicas_n))
        return ROUND_ENDED;
    if (move_occupy(s, m, p, 0) >= BALANCE_MOVES_PER_BROKER) return ROUND_WAITING;
    (void)move_occupy(s, m, p, 1);
    for (int32_t k = 0; k < m->replicas_n; k++) ids[k] = r->cluster.brokers[m->replicas[k].broker].id;
    if (part_is_on(r, p, m->replicas, m->replicas_n) && ids[0] == p->replicas[0]) return ROUND_RUNNING;
    strbuf_init(&why);
    int rc = ctl_move_replicas(&s->elect, t, before->index, ids, m->replicas_n, false, s->records, &why);
    strbuf_fini(&why);
    return rc ? ROUND_ENDED : ROUND_RUNNING;
}

static enum round_step move_review(struct step *s, const struct balance_move *m, const struct image_topic *t)
{
    int32_t index = s->round->cluster.partitions[m->partition].index;
    const struct image_part *p = &t->parts[index];
    if (is_moving(p)) return ROUND_RUNNING;
    if (!part_is_on(s->round, p, m->replicas, m->replicas_n)) return ROUND_ENDED;
    if (move_occupy(s, m, p, 1)) return ROUND_RUNNING; /* a directory is still to change */
    (void)!elect_leader(&s->elect, t, index, ELECT_PREFERRED, s->records);
    return ROUND_ENDED;
}

void round_step(struct round *r, const struct image *im, struct ctl_now *now, struct ctl_records *rs)
{
    struct arena a;
    arena_init(&a);
    struct step s = {
        .round = r, .records = rs, .busy = arena_zalloc(&a, (size_t)r->cluster.brokers_n, sizeof *s.busy)};
    elect_init(&s.elect, im, now, &a);
    step_reassignments(&s);
    /* Moves start in the order of the plan, so the running ones are counted before most waiting ones. */
    for (int32_t i = 0; i < r->plan.moves_n && rs->n < RECORDS_MAX; i++) {
        const struct balance_move *m = &r->plan.moves[i];
        if (r->steps[i] == ROUND_ENDED) continue;
        const struct image_topic *t = move_topic(r, im, m);
        r->steps[i] = !t                             ? ROUND_ENDED
                      : r->steps[i] == ROUND_WAITING ? move_start(&s, m, t)
                                                     : move_review(&s, m, t);
        r->ended_n += r->steps[i] == ROUND_ENDED;
    }
    arena_fini(&a);
}

void round_dir_moves(const struct round *r, const struct image *im, int32_t id, struct arena *a,
                     struct kp_broker_heartbeat_response *out)
{
    int32_t broker = round_broker(r, id);
    out->dir_moves = arena_zalloc(a, BALANCE_MOVES_PER_BROKER, sizeof *out->dir_moves);
    out->dir_moves_n = 0;
    for (int32_t i = 0; i < r->plan.moves_n && out->dir_moves_n < BALANCE_MOVES_PER_BROKER; i++) {
        const struct balance_move *m = &r->plan.moves[i];
        const struct balance_replica *to =
            r->steps[i] == ROUND_RUNNING ? balance_find(m->replicas, m->replicas_n, broker) : NULL;
        const struct image_topic *t = to ? move_topic(r, im, m) : NULL;
        int32_t index = r->cluster.partitions[m->partition].index;
        if (t && needs_dir(r, m, to, &t->parts[index]))
            out->dir_moves[out->dir_moves_n++] = (struct kp_broker_heartbeat_response_dir_move){
                t->id, index, r->brokers[broker].dirs[to->dir]};
    }
}
