/* From how a partition is and what is wished of it to how it will be.
 *
 *   wish -> a move of replicas ends when its targets are in sync (elect_end_move)
 *        -> who left the ISR stays eligible while it is below min.insync.replicas (elect_eligible)
 *        -> a leader is found (elect_choose) -> what differs is the record (elect_put)
 *
 * 1. The leader is in the ISR, and the ISR within the replicas.
 * 2. Without an unclean election only a replica leads that has everything acknowledged: one of the ISR, or of
 *    the eligible ones if the ISR is empty. Without eligible replicas the last member stays in the ISR.
 * 3. Every change of the leader is a new leader epoch; so is the loss of a replica, which makes the others
 *    forget it.
 * 4. No replica is eligible while the leader can commit, which is while the ISR has min.insync.replicas.
 *
 * A replica that crashed is not eligible, since it may have lost its page cache. If none is left, Apache
 * Kafka elects the last leader, and replicas that kept more truncate their logs. Here the crashed replicas
 * are listed in last_elr, and once all of them have reported their log ends, the longest log leads
 * (recovery_leader). The other running replicas must report too. If all of last_elr have lost synced records,
 * so must the stopped ones: with min.insync.replicas=1, one disk would otherwise erase every copy.
 *
 * A log is ruined if damage keeps it from being opened. Waiting for it is futile, even if it is eligible or
 * has led last. But it is passed over only if another of last_elr is whole: an outdated one must not replace
 * it.
 *
 * Source: KIP-631, KIP-966, and what Apache Kafka 4.4 does. */
#include "ctl/elect.h"
#include "base/text.h"
#include "ctl/brokers.h"
#include "ctl/feature.h"
#include "ctl/placement.h"
#include "kp/broker_heartbeat.h"
#include "kp/metadata_records.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- brokers and settings ---- */
bool elect_active(const struct image *im, int32_t broker)
{
    const struct image_broker *b = image_broker(im, broker);
    return b && !b->fenced && !b->shutting_down;
}

bool elect_leads_any(const struct image *im, int32_t broker)
{
    MAP_FOREACH(it, struct image_topic, t, &im->by_id)
    for (int32_t i = 0; i < t->parts_n; i++)
        if (t->parts[i].leader == broker) return true;
    return false;
}

/* A topic's dynamic setting as this node sees it. */
static struct slice setting(const struct image *im, int32_t node, const struct image_topic *t,
                            const char *name)
{
    char self[16];
    snprintf(self, sizeof self, "%d", node);
    struct slice v = image_config(image_configs(im, 2, slice_cstr(t->name)), slice_cstr(name));
    if (!v.p) v = image_config(image_configs(im, 4, slice_cstr(self)), slice_cstr(name));
    if (!v.p) v = image_config(image_configs(im, 4, KP_EMPTY), slice_cstr(name));
    while (v.n && v.p[0] <= ' ') v.p++, v.n--; /* as Java's trim */
    while (v.n && v.p[v.n - 1] <= ' ') v.n--;
    return v;
}

/* A broker may have a value of its own. The lowest among the replicas counts, because under that leader,
 * records are committed that a replica outside the ISR lacks. The value in a broker's file is not known here.
 */
int32_t elect_min_isr(const struct image *im, const struct image_topic *t, const struct image_part *p,
                      int32_t replicas_n)
{
    int64_t least = replicas_n;
    for (int i = 0; i < p->replicas_n && least > 1; i++) {
        struct slice v = setting(im, p->replicas[i], t, "min.insync.replicas");
        least = min_i64(least, v.n ? max_i64(text_leading_i64((const char *)v.p, 0), 1) : 1);
    }
    return (int32_t)least;
}

bool elect_unclean(const struct image *im, const struct ctl_now *now, const struct image_topic *t)
{
    struct slice v = setting(im, now->node_id, t, "unclean.leader.election.enable");
    if (!v.p) return conf_bool(now->conf, CONF_UNCLEAN_LEADER_ELECTION_ENABLE);
    static const char yes[] = "true";
    for (size_t i = 0; i < v.n; i++)
        if (i >= sizeof yes - 1 || (v.p[i] | 0x20) != yes[i]) return false;
    return v.n == sizeof yes - 1;
}

bool elect_keeps_elr(const struct image *im)
{
    return image_feature(im, "eligible.leader.replicas.version") > 0 && image_metadata_version(im) >= MV_ELR;
}

void elect_init(struct elect *e, const struct image *im, struct ctl_now *now, struct arena *a)
{
    *e = (struct elect){
        .im = im, .now = now, .arena = a, .back = -1, .gone = -1, .crashed = -1, .lost_of = -1};
    e->elr = elect_keeps_elr(im);
}

/* ---- who may lead ---- */
bool elect_dir_online(const struct image_broker *b, struct uuid dir)
{
    if (uuid_eq(dir, DIR_LOST)) return false;
    if (uuid_eq(dir, DIR_MIGRATING) || uuid_eq(dir, DIR_UNASSIGNED) || b->dirs_n == 0)
        return true; /* not told yet: a broker without any directory would have ended */
    for (int i = 0; i < b->dirs_n; i++)
        if (uuid_eq(b->dirs[i], dir)) return true;
    return false;
}

/* Whether this decision takes a broker out of the ISR of p. */
static bool leaves(const struct elect *e, const struct image_part *p, int32_t broker)
{
    if (broker == e->gone || broker == e->crashed) return true;
    if (broker != e->lost_of) return false;
    struct uuid dir = image_dir(p, broker);
    for (int32_t i = 0; i < e->lost_n; i++)
        if (uuid_eq(e->lost[i], dir)) return true;
    return false;
}

/* Returns the replica that has crashed, or -1. An eligible replica whose directory has been removed counts as
 * crashed, since it would not begin anew while it is eligible. */
static int32_t crashed_in(const struct elect *e, const struct image_part *p)
{
    const struct image_broker *b = e->all_dirs;
    if (!b || !ids_have(ids_of(p->elr, p->elr_n), b->id)) return e->crashed;
    struct uuid dir = image_dir(p, b->id);
    /* A lost directory may only have been full, and without a leader its replica may be needed. */
    bool removed = uuid_eq(dir, DIR_LOST) ? p->leader >= 0 : !elect_dir_online(b, dir);
    return removed ? b->id : e->crashed;
}

/* ---- how the partition will be ---- */
struct plan {
    const struct elect *e;
    const struct image_topic *t;
    const struct image_part *p;
    const struct elect_wish *w;
    struct ids isr, replicas, removing, adding, elr, last_elr;
    int32_t leader;
    bool unclean, recovering;
};

static bool alive(const struct plan *x, int32_t broker)
{
    const struct elect *e = x->e;
    const struct image_broker *b = image_broker(e->im, broker);
    if (!b || leaves(e, x->p, broker) || (broker != e->back && !elect_active(e->im, broker))) return false;
    return elect_dir_online(b, broker == x->w->dir_of ? x->w->dir : image_dir(x->p, broker));
}

/* A move is over when everybody who was to come is in sync: then the others go. If more go than come, all
 * that stay have to be in sync, or the partition would be left with fewer copies than it had. */
static void elect_end_move(struct plan *x)
{
    struct arena *a = x->e->arena;
    if (x->removing.n <= 0 && x->adding.n <= 0) return;
    struct ids isr = ids_minus(a, x->isr, x->removing), replicas = ids_minus(a, x->replicas, x->removing);
    if (!isr.n || !replicas.n || !ids_cover(isr, x->adding)) return;
    if (x->adding.n < x->removing.n && !ids_cover(isr, replicas)) return;
    x->isr = isr;
    x->replicas = replicas;
    x->removing.n = x->adding.n = 0;
}

static void elect_eligible(struct plan *x, int32_t min_isr)
{
    const struct elect *e = x->e;
    const struct image_part *p = x->p;
    if (!e->elr || x->isr.n >= min_isr) {
        x->elr.n = 0;
        return;
    }
    int32_t *v = arena_alloc(e->arena, (size_t)(x->elr.n + p->isr_n + 1) * sizeof *v);
    struct ids elr = {v, 0};
    for (int32_t i = 0; i < x->elr.n + p->isr_n; i++) {
        int32_t id = i < x->elr.n ? x->elr.v[i] : p->isr[i - x->elr.n];
        if (id == crashed_in(e, p) || ids_have(x->isr, id) || ids_have(elr, id) || !ids_have(x->replicas, id))
            continue;
        v[elr.n++] = id;
    }
    x->elr = elr;
}

static bool may_lead(const struct plan *x, int32_t id)
{
    return ids_have(x->isr.n ? x->isr : x->elr, id) && alive(x, id);
}

typedef const struct kp_broker_heartbeat_request_log_end log_end;

/* False for Apache Kafka's brokers. */
bool elect_reports_ends(const struct image *im, int32_t id)
{
    const struct image_broker *b = image_broker(im, id);
    for (int i = 0; b && i < b->features_n; i++)
        if (slice_eq_cstr(b->features[i].name, CTL_LOG_ENDS_FEATURE)) return true;
    return false;
}

static log_end *end_of(const struct plan *x, int32_t id)
{
    if (id == crashed_in(x->e, x->p)) return NULL; /* the report is from before the crash */
    return sessions_log_end(x->e->now->sessions, id, x->t, (int32_t)(x->p - x->t->parts));
}

static bool is_whole(log_end *end)
{
    return end && end->end_offset >= 0 && !end->lacks_synced && !end->damaged;
}

/* Returns the epoch of the last record below an offset, or -1 if the report does not reach back so far. */
static int32_t epoch_below(log_end *end, int64_t offset)
{
    for (int32_t i = end->epochs_n; i-- > 0;)
        if (end->epochs[i].start_offset < offset) return end->epochs[i].epoch;
    return -1;
}

/* A leader commits records of earlier epochs without writing one of its own. So a log that ends in a later
 * epoch may yet be on an abandoned branch. It is if it diverges from a replica that took part in every
 * commit, since that replica would otherwise have been truncated. */
static bool is_abandoned(const struct plan *x, int32_t id)
{
    log_end *own = end_of(x, id);
    if (!own || ids_have(x->last_elr, id) || ids_have(x->elr, id)) return false;
    for (int32_t i = 0; i < x->last_elr.n; i++) {
        log_end *end = end_of(x, x->last_elr.v[i]);
        if (!is_whole(end) || end->last_epoch >= own->last_epoch) continue;
        int32_t theirs = epoch_below(end, end->end_offset), ours = epoch_below(own, end->end_offset);
        if (theirs >= 0 && ours >= 0 && ours != theirs) return true;
    }
    return false;
}

static bool longer(log_end *a, log_end *b)
{
    if (!a || !b) return false;
    if (a->last_epoch >= 0 && b->last_epoch >= 0 && a->last_epoch != b->last_epoch)
        return a->last_epoch > b->last_epoch;
    return a->end_offset > b->end_offset;
}

static bool better(log_end *a, log_end *b)
{
    return longer(a, b) || (a && b && b->damaged && !a->damaged && !longer(b, a));
}

/* The live replica with the longest log, and a whole one among equals; `best` unless another is known to be
 * better. */
static int32_t longest(const struct plan *x, int32_t best)
{
    for (int32_t i = 0; i < x->replicas.n; i++) {
        int32_t id = x->replicas.v[i];
        if (alive(x, id) && !is_abandoned(x, id) &&
            (better(end_of(x, id), end_of(x, best)) || (is_abandoned(x, best) && end_of(x, id))))
            best = id;
    }
    return best;
}

/* A log that cannot be opened lacks everything. */
static bool all_lack_synced(const struct plan *x, struct ids replicas)
{
    for (int32_t i = 0; i < replicas.n; i++) {
        log_end *end = end_of(x, replicas.v[i]);
        if (!end || (!end->lacks_synced && end->end_offset >= 0)) return false;
    }
    return true;
}

static bool all_ruined(const struct plan *x, struct ids replicas)
{
    for (int32_t i = 0; i < replicas.n; i++) {
        log_end *end = end_of(x, replicas.v[i]);
        if (!end || !end->damaged || end->end_offset >= 0) return false;
    }
    return true;
}

static bool any_whole(const struct plan *x, struct ids replicas)
{
    for (int32_t i = 0; i < replicas.n; i++)
        if (is_whole(end_of(x, replicas.v[i]))) return true;
    return false;
}

/* The leader after all eligible replicas have crashed, or -1 while one of them may have more. */
static int32_t recovery_leader(const struct plan *x)
{
    const struct ids last = x->last_elr;
    if (!x->e->elr || x->p->leader >= 0 || x->isr.n || !all_ruined(x, x->elr) || !last.n) return -1;
    int32_t led = last.v[0];
    bool led_ruined = all_ruined(x, ids_of(&led, 1));
    if (!ids_have(x->replicas, led) || !(led_ruined || alive(x, led))) return -1;
    if ((led_ruined || x->elr.n) && !any_whole(x, last)) return -1;
    if (x->replicas.n == 1 || !elect_reports_ends(x->e->im, led)) return led;
    int32_t best = longest(x, led);
    bool awaits_all = all_lack_synced(x, last);
    for (int32_t i = 0; i < x->replicas.n && x->w->how != ELECT_UNCLEAN; i++) {
        int32_t id = x->replicas.v[i];
        log_end *end = end_of(x, id);
        bool awaited = elect_reports_ends(x->e->im, id) && (awaits_all || ids_have(last, id) || alive(x, id));
        if (awaited && (!end || (longer(end, end_of(x, best)) && !is_abandoned(x, id)))) return -1;
    }
    return alive(x, best) ? best : -1;
}

/* A leader that may lack acknowledged records, or -1. */
static int32_t unclean_leader(const struct plan *x)
{
    int32_t id = recovery_leader(x);
    for (int32_t i = 0; id < 0 && x->w->how == ELECT_UNCLEAN && i < x->replicas.n; i++)
        if (alive(x, x->replicas.v[i])) id = longest(x, x->replicas.v[i]);
    return id;
}

static int32_t clean_leader(const struct plan *x)
{
    const struct ids all = x->replicas;
    if (x->w->how == ELECT_PREFERRED && all.n && may_lead(x, all.v[0])) return all.v[0];
    if (may_lead(x, x->p->leader)) return x->p->leader;
    for (int32_t i = 0; i < all.n; i++)
        if (may_lead(x, all.v[i])) return all.v[i];
    return -1;
}

static void elect_choose(struct plan *x)
{
    x->leader = clean_leader(x);
    if (x->leader < 0) {
        x->leader = unclean_leader(x);
        x->unclean = x->leader >= 0;
    }
    if (x->leader < 0 || ids_have(x->isr, x->leader)) return;
    x->isr = ids_one(x->e->arena, x->leader);
    x->elr = x->unclean ? ids_of(NULL, 0) : ids_minus(x->e->arena, x->elr, x->isr);
}

static void note_crash(struct plan *x)
{
    const struct image_part *p = x->p;
    int32_t id = crashed_in(x->e, p);
    bool had_all = ids_have(ids_of(p->isr, p->isr_n), id) || ids_have(ids_of(p->elr, p->elr_n), id);
    if (had_all && elect_reports_ends(x->e->im, id))
        x->last_elr = ids_plus(x->e->arena, x->last_elr, ids_of(&id, 1));
}

/* last_elr lists the replicas that would be eligible had they not crashed. While there is no leader, the
 * last leader comes first. */
static void elect_remember(struct plan *x, int32_t min_isr)
{
    const struct elect *e = x->e;
    const struct image_part *p = x->p;
    struct ids was = x->last_elr;
    x->last_elr.n = 0;
    if (!e->elr || (x->leader >= 0 && x->isr.n >= min_isr) || (x->unclean && x->w->how == ELECT_UNCLEAN))
        return;
    if (x->leader < 0 && p->leader >= 0) x->last_elr = ids_one(e->arena, p->leader);
    else if (x->leader < 0 && was.n) x->last_elr = ids_one(e->arena, was.v[0]);
    for (int32_t i = 0; i < was.n; i++) {
        int32_t id = was.v[i];
        if (ids_have(x->last_elr, id) || ids_have(x->isr, id) || ids_have(x->elr, id)) continue;
        if (ids_have(x->replicas, id) && elect_reports_ends(x->e->im, id))
            x->last_elr = ids_plus(e->arena, x->last_elr, ids_of(&id, 1));
    }
}

/* ---- the record ---- */
static struct uuid dir_after(const struct plan *x, int32_t broker)
{
    const struct image_part *p = x->p;
    if (broker == x->w->dir_of) return x->w->dir;
    if (ids_have(ids_of(p->replicas, p->replicas_n), broker)) return image_dir(p, broker);
    return placement_dir(x->e->im, x->e->now, broker);
}

/* Whether the log directories change; where the metadata.version knows none, they do not. */
static bool put_dirs(const struct plan *x, struct kp_partition_change_record *r)
{
    const struct image_part *p = x->p;
    bool changed = false;
    if (image_metadata_version(x->e->im) < MV_DIRECTORIES || !x->replicas.n) return false;
    struct uuid *v = arena_zalloc(x->e->arena, (size_t)x->replicas.n, sizeof *v);
    for (int32_t i = 0; i < x->replicas.n; i++) {
        v[i] = dir_after(x, x->replicas.v[i]);
        changed |= i >= p->replicas_n || !uuid_eq(v[i], p->dirs ? p->dirs[i] : DIR_MIGRATING);
    }
    changed |= x->replicas.n != p->replicas_n;
    if (!changed) return false;
    r->directories = v;
    r->directories_n = x->replicas.n;
    return true;
}

/* The list for the record, if it differs from what it was. */
static bool put_ids(struct arena *a, struct ids now, const int32_t *was, int32_t was_n, int32_t **v,
                    int32_t *n)
{
    if (ids_same(now, ids_of(was, was_n))) return false;
    *v = arena_alloc(a, (size_t)(now.n + 1) * sizeof **v);
    if (now.n) memcpy(*v, now.v, (size_t)now.n * sizeof **v);
    *n = now.n;
    return true;
}

/* Whether the partition needs a new leader epoch. */
static bool begins_epoch(const struct plan *x)
{
    const struct image_part *p = x->p;
    if (x->leader != p->leader || !ids_cover(x->replicas, ids_of(p->replicas, p->replicas_n))) return true;
    return image_metadata_version(x->e->im) < MV_ISR_SHRINKS && !ids_cover(x->isr, ids_of(p->isr, p->isr_n));
}

static bool plan_record(const struct plan *x, struct kp_partition_change_record *r)
{
    const struct image_part *p = x->p;
    struct arena *a = x->e->arena;
    bool changed = begins_epoch(x);
    if (changed) r->leader = x->leader;
    changed |= put_ids(a, x->isr, p->isr, p->isr_n, &r->isr, &r->isr_n);
    changed |= put_ids(a, x->replicas, p->replicas, p->replicas_n, &r->replicas, &r->replicas_n);
    changed |=
        put_ids(a, x->removing, p->removing, p->removing_n, &r->removing_replicas, &r->removing_replicas_n);
    changed |= put_ids(a, x->adding, p->adding, p->adding_n, &r->adding_replicas, &r->adding_replicas_n);
    if (image_metadata_version(x->e->im) >= MV_ELR) {
        changed |= put_ids(a, x->elr, p->elr, p->elr_n, &r->eligible_leader_replicas,
                           &r->eligible_leader_replicas_n);
        changed |=
            put_ids(a, x->last_elr, p->last_elr, p->last_elr_n, &r->last_known_elr, &r->last_known_elr_n);
    }
    if (x->recovering != p->recovering) {
        r->leader_recovery_state = x->recovering;
        changed = true;
    }
    return put_dirs(x, r) || changed;
}

static struct ids wished(struct ids w, const int32_t *v, int32_t n)
{
    return w.v ? w : ids_of(v, n);
}

/* Where no replica is said to be eligible, the last one in sync is all that tells who has the records. If it
 * is a replica no more, there is nobody who has them all. */
static void keep_last(struct plan *x)
{
    x->isr = ids_of(x->p->isr, x->p->isr_n);
    if (!ids_cover(x->replicas, x->isr)) x->isr = ids_of(x->replicas.v, x->replicas.n > 0);
}

static struct plan plan_of(const struct elect *e, const struct image_topic *t, const struct image_part *p,
                           const struct elect_wish *w)
{
    struct plan x = {.e = e, .t = t, .p = p, .w = w};
    int32_t min_isr = e->elr ? elect_min_isr(e->im, t, p, p->replicas_n) : 0;
    x.isr = wished(w->isr, p->isr, p->isr_n);
    x.replicas = wished(w->replicas, p->replicas, p->replicas_n);
    x.removing = wished(w->removing, p->removing, p->removing_n);
    x.adding = wished(w->adding, p->adding, p->adding_n);
    x.elr = ids_of(p->elr, p->leader >= 0 && p->isr_n >= min_isr ? 0 : p->elr_n); /* 4, in an old log */
    x.last_elr = ids_of(p->last_elr, p->last_elr_n);
    /* A broker that has been removed from the replicas comes back empty. */
    if (!ids_cover(ids_of(p->replicas, p->replicas_n), x.last_elr)) x.last_elr.n = 0;
    note_crash(&x);
    elect_end_move(&x);
    elect_eligible(&x, min_isr);
    elect_choose(&x);
    if (x.leader >= 0 && x.isr.n >= min_isr) x.elr.n = 0;
    if (!x.isr.n && !e->elr) keep_last(&x);
    elect_remember(&x, min_isr);
    x.recovering = x.unclean || (w->recovering >= 0 ? w->recovering == 1 : p->recovering);
    return x;
}

#ifdef MOLDAU_VERIFY
static void plan_check(const struct plan *x, const struct kp_partition_change_record *r)
{
    const struct image_part *p = x->p;
    struct ids isr = ids_of(p->isr, p->isr_n), replicas = ids_of(p->replicas, p->replicas_n);
    if (!ids_cover(replicas, isr)) return;                /* a foreign log can say anything */
    ASSERT(x->leader < 0 || ids_have(x->isr, x->leader)); /* 1 */
    ASSERT(ids_cover(x->replicas, x->isr));
    if (x->leader >= 0 && !x->unclean) /* 2 */
        ASSERT(ids_have(isr, x->leader) || ids_have(x->w->isr, x->leader) ||
               ids_have(ids_of(p->elr, p->elr_n), x->leader));
    if (x->leader != p->leader || !ids_cover(x->replicas, replicas)) ASSERT(r->leader == x->leader); /* 3 */
    ASSERT(x->leader < 0 || !x->elr.n || x->isr.n < elect_min_isr(x->e->im, x->t, p, INT32_MAX));    /* 4 */
}
#endif

bool elect_put(const struct elect *e, const struct image_topic *t, int32_t index, const struct elect_wish *w,
               struct ctl_records *rs, struct elect_state *out)
{
    const struct image_part *p = &t->parts[index];
    const struct plan x = plan_of(e, t, p, w);
    struct kp_partition_change_record r;
    kp_partition_change_record_init(&r);
    r.partition_id = index;
    r.topic_id = t->id;
    bool changed = plan_record(&x, &r);
#ifdef MOLDAU_VERIFY
    plan_check(&x, &r);
#endif
    if (changed)
        ctl_put(rs, &kp_partition_change_record_message, ctl_partition_version(image_metadata_version(e->im)),
                &r);
    if (out)
        *out = (struct elect_state){.leader = x.leader,
                                    .leader_epoch = p->leader_epoch + (r.leader != -2),
                                    .partition_epoch = p->partition_epoch + changed,
                                    .isr = x.isr,
                                    .replicas = x.replicas,
                                    .removing = x.removing,
                                    .adding = x.adding,
                                    .recovering = x.recovering};
    return changed;
}

/* ---- many partitions ---- */
/* The ISR without those that leave it; false: it stays as it is. */
static bool isr_after(const struct elect *e, const struct image_part *p, struct ids *isr)
{
    int32_t *v = NULL, n = 0;
    for (int32_t i = 0; i < p->isr_n; i++) {
        if (leaves(e, p, p->isr[i])) {
            if (v) continue;
            v = arena_alloc(e->arena, (size_t)p->isr_n * sizeof *v);
            memcpy(v, p->isr, (size_t)(n = i) * sizeof *v);
        } else if (v) v[n++] = p->isr[i];
    }
    *isr = ids_of(v, n);
    return v != NULL;
}

void elect_all(const struct elect *e, struct ctl_records *rs)
{
    MAP_FOREACH(it, struct image_topic, t, &e->im->by_id)
    for (int32_t i = 0; i < t->parts_n; i++) {
        const struct image_part *p = &t->parts[i];
        struct elect_wish w = {ELECT_WISH};
        bool fewer = isr_after(e, p, &w.isr);
        bool retry = p->leader < 0 && (e->back >= 0 || (e->reported && !p->isr_n));
        if (!fewer && !retry && !ids_have(ids_of(p->elr, p->elr_n), crashed_in(e, p))) continue;
        w.how = elect_unclean(e->im, e->now, t) ? ELECT_UNCLEAN : ELECT_ONLINE;
        (void)elect_put(e, t, i, &w, rs, NULL);
    }
}

/* A broker that is there, while the log directory in which its replica lay is not, or which has given that
 * replica up; -1: none. */
static int32_t without_dir(const struct elect *e, const struct image_part *p)
{
    int32_t found = -1, given_up = -1;
    for (int32_t i = 0; i < p->replicas_n; i++) {
        const struct image_broker *b = image_broker(e->im, p->replicas[i]);
        if (!b || !elect_active(e->im, b->id)) continue;
        if (elect_dir_online(b, image_dir(p, b->id))) return -1; /* has more than nothing */
        if (found < 0 && !uuid_eq(image_dir(p, b->id), DIR_LOST)) found = b->id;
        if (given_up < 0) given_up = b->id;
    }
    return found >= 0 ? found : given_up;
}

int elect_leader(const struct elect *e, const struct image_topic *t, int32_t index, enum elect_how how,
                 struct ctl_records *rs)
{
    const struct image_part *p = &t->parts[index];
    struct elect_wish w = {ELECT_WISH, .how = how};
    if (how == ELECT_ANEW) {
        w.how = ELECT_UNCLEAN;
        w.dir_of = without_dir(e, p);
        w.dir = DIR_UNASSIGNED;
    }
    struct elect_state after;
    int before = rs->n;
    if (how == ELECT_PREFERRED ? p->replicas_n && p->leader == p->replicas[0] : p->leader >= 0)
        return ERR_ELECTION_NOT_NEEDED;
    (void)elect_put(e, t, index, &w, rs, &after);
    if (after.leader != p->leader) return 0;
    ctl_records_cut(rs, before);
    return how == ELECT_PREFERRED ? ERR_PREFERRED_LEADER_NOT_AVAILABLE : ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE;
}

bool elect_upkeep(const struct elect *e, enum elect_how how, int max, struct ctl_records *rs)
{
    int before = rs->n;
    MAP_FOREACH(it, struct image_topic, t, &e->im->by_id)
    for (int32_t i = 0; i < t->parts_n; i++) {
        const struct image_part *p = &t->parts[i];
        if (how == ELECT_PREFERRED) {
            struct ids isr = {p->isr, p->isr_n};
            if (!p->replicas_n || p->leader == p->replicas[0] || !ids_have(isr, p->replicas[0])) continue;
        } else if (p->leader >= 0 || !elect_unclean(e->im, e->now, t)) continue;
        if (rs->n - before >= max) return true;
        if (elect_leader(e, t, i, how, rs)) continue; /* not now: its time comes again */
    }
    return false;
}
