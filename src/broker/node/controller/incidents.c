/* Invariants:
 * 1. Records that a node replays while it starts are not logged: they would carry today's time.
 * 2. Every other change is either logged or counted in a summary. Each kind has its own allowance, so that a
 *    flood of one kind cannot hide another. */
#include "controller/incidents.h"
#include "controller/controller.h"
#include "kp/partition_change_record.h"
#include "raft/raft.h"

#include <stdlib.h>

#define LINES_AT_ONCE 100 /* of each kind; afterwards one a second */
#define SUMMARY_MS 2000
#define RESTARTS_MS 1800000
#define RESTARTS_MIN 3

enum kind {
    LEADER_CHANGED,
    LEADER_LOST,
    LEADER_UNCLEAN,
    ISR_SHRANK,
    ISR_GREW,
    MOVE_STARTED,
    MOVE_ENDED,
    TOPIC_CREATED,
    TOPIC_GREW,
    TOPIC_DELETED,
    BROKER_CHANGED,
    KINDS_N
};
static const char *const summaries[KINDS_N] = {
    [LEADER_CHANGED] = "leader changes",           [LEADER_LOST] = "partitions left without a leader",
    [LEADER_UNCLEAN] = "unclean elections",        [ISR_SHRANK] = "removals from in-sync replicas",
    [ISR_GREW] = "additions to in-sync replicas",  [MOVE_STARTED] = "reassignments started",
    [MOVE_ENDED] = "reassignments ended",          [TOPIC_CREATED] = "topics created",
    [TOPIC_GREW] = "topics given more partitions", [TOPIC_DELETED] = "topics deleted",
    [BROKER_CHANGED] = "changes of brokers",
};

struct known_broker {
    int32_t id;
    int64_t epoch;
    struct uuid incarnation;
    bool fenced, shutting_down;
};
struct incidents {
    struct broker *zero;
    bool current; /* the replay is over */
    struct allowance {
        int64_t next_ms, skipped;
    } kinds[KINDS_N];
    struct timer summary;
    struct uuid growing;  /* a topic's partitions come one record at a time */
    int32_t growing_from; /* -1: no topic is growing */
    struct known_broker *brokers;
    int brokers_n;
    uint32_t brokers_version;
    struct restart {
        int32_t id;
        int64_t until_ms;
    } restarts[128]; /* a ring */
    size_t restarts_n;
};

static void summaries_log(struct timer *t, struct shard *s)
{
    struct incidents *x = CONTAINER_OF(t, struct incidents, summary);
    (void)s;
    for (int k = 0; k < KINDS_N; k++) {
        if (x->kinds[k].skipped)
            logline(LOG_INFO, "cluster", "%s: %lld more", summaries[k], (long long)x->kinds[k].skipped);
        x->kinds[k].skipped = 0;
    }
}

static bool line_allowed(struct incidents *x, enum kind k)
{
    struct allowance *a = &x->kinds[k];
    struct shard *s = x->zero->shard;
    int64_t now_ms = os_mono_ms(s->os);
    if (logline_level() > LOG_INFO) return false;
    a->next_ms = max_i64(a->next_ms, now_ms - (int64_t)(LINES_AT_ONCE - 1) * 1000);
    if (a->next_ms <= now_ms || logline_level() == LOG_DEBUG) {
        a->next_ms = min_i64(a->next_ms, now_ms) + 1000;
        return true;
    }
    a->skipped++;
    if (!timer_armed(&x->summary)) timer_set_ms(s, &x->summary, SUMMARY_MS);
    return false;
}

/* A node that is alone has replayed its log before the loops run, and a controller before it takes office. */
static bool is_current(const struct incidents *x)
{
    return x && (x->current || conf_alone(&x->zero->conf) || (x->zero->ctl && controller_decides(x->zero)));
}

/* ---- brokers ---- */
static void broker_log(struct incidents *x, int32_t id, const char *what)
{
    if (line_allowed(x, BROKER_CHANGED)) logline(LOG_INFO, "cluster", "broker %d %s", id, what);
}

int32_t incidents_restarts(const struct incidents *x, int32_t broker_id)
{
    int32_t n = 0;
    for (size_t i = 0; x && i < NELEMS(x->restarts); i++)
        n += x->restarts[i].id == broker_id && x->restarts[i].until_ms > os_mono_ms(x->zero->shard->os);
    return n < RESTARTS_MIN ? 0 : n;
}

static void restart_count(struct incidents *x, int32_t id)
{
    x->restarts[x->restarts_n++ % NELEMS(x->restarts)] =
        (struct restart){id, os_mono_ms(x->zero->shard->os) + RESTARTS_MS};
    if (incidents_restarts(x, id) == RESTARTS_MIN)
        broker_log(x, id, "keeps restarting; if that is not intended, search its log for \"crash\"");
}

static void broker_compare(struct incidents *x, const struct image_broker *now)
{
    struct known_broker was = {.epoch = -1};
    for (int i = 0; i < x->brokers_n; i++)
        if (x->brokers[i].id == now->id) was = x->brokers[i];
    if (was.epoch != now->epoch) {
        broker_log(x, now->id, was.epoch < 0 ? "registered" : "registered again");
        if (was.epoch >= 0 && !uuid_eq(was.incarnation, now->incarnation)) restart_count(x, now->id);
        was = (struct known_broker){.fenced = true};
    }
    if (now->shutting_down && !was.shutting_down) broker_log(x, now->id, "began a controlled shutdown");
    if (now->fenced == was.fenced) return;
    broker_log(x, now->id,
               !now->fenced         ? "is unfenced"
               : now->shutting_down ? "is fenced after its controlled shutdown"
                                    : "is fenced");
}

static void brokers_remember(struct incidents *x)
{
    const struct image *im = &x->zero->image;
    free(x->brokers);
    x->brokers = xcalloc((size_t)im->brokers_n, sizeof *x->brokers);
    x->brokers_n = im->brokers_n;
    x->brokers_version = im->brokers_version;
    for (int i = 0; i < im->brokers_n; i++) {
        const struct image_broker *b = &im->brokers[i];
        x->brokers[i] = (struct known_broker){b->id, b->epoch, b->incarnation, b->fenced, b->shutting_down};
    }
}

/* ---- topics ---- */
static void growth_log(struct incidents *x)
{
    int32_t from = x->growing_from;
    const struct image_topic *t = from < 0 ? NULL : image_topic_by_id(&x->zero->image, x->growing);
    x->growing_from = -1;
    if (!t || !line_allowed(x, from ? TOPIC_GREW : TOPIC_CREATED)) return;
    if (from) logline(LOG_INFO, t->name, "topic grew from %d to %d partitions", from, t->parts_n);
    else
        logline(LOG_INFO, t->name, "topic created with %d partition%s and replication factor %d", t->parts_n,
                t->parts_n == 1 ? "" : "s", t->parts[0].replicas_n);
}

/* Logs what earlier records have left behind, so that the lines keep the order of the records. */
static void pending_log(struct incidents *x)
{
    const struct image *im = &x->zero->image;
    growth_log(x);
    if (x->brokers_version == im->brokers_version) return;
    for (int i = 0; i < im->brokers_n; i++) broker_compare(x, &im->brokers[i]);
    for (int i = 0; i < x->brokers_n; i++)
        if (!image_broker(im, x->brokers[i].id)) broker_log(x, x->brokers[i].id, "was unregistered");
    brokers_remember(x);
}

void incidents_topic_grew(struct incidents *x, const struct image_topic *t, int32_t old_n)
{
    if (!is_current(x) || (x->growing_from >= 0 && uuid_eq(x->growing, t->id))) return;
    pending_log(x);
    x->growing = t->id;
    x->growing_from = old_n;
}

void incidents_topic_removed(struct incidents *x, const struct image_topic *t)
{
    if (!is_current(x)) return;
    pending_log(x);
    if (line_allowed(x, TOPIC_DELETED)) logline(LOG_INFO, t->name, "topic deleted");
}

/* ---- partitions ---- */
struct id_list {
    const int32_t *v;
    int32_t n;
};

/* A record leaves out the lists that stay as they are. */
static struct id_list list_after(const int32_t *old, int32_t old_n, const int32_t *v, int32_t n)
{
    return n < 0 ? (struct id_list){old, old_n} : (struct id_list){v, n};
}

static bool list_within(struct id_list some, struct id_list all)
{
    for (int32_t i = 0; i < some.n; i++) {
        int32_t k = 0;
        while (k < all.n && all.v[k] != some.v[i]) k++;
        if (k == all.n) return false;
    }
    return true;
}

static void list_print(struct strbuf *b, const char *before, struct id_list l)
{
    strbuf_add_cstr(b, before);
    for (int32_t i = 0; i < l.n; i++) strbuf_printf(b, "%s%d", i ? "," : "", l.v[i]);
    if (!l.n) strbuf_add_cstr(b, "none");
}

/* Each of these describes one side of a change after "; ", and returns its kind, or KINDS_N if that side is
 * unchanged. */
static enum kind move_describe(const struct image_part *p, const struct kp_partition_change_record *r,
                               struct strbuf *b)
{
    const struct id_list old = {p->replicas, p->replicas_n},
                         replicas = list_after(p->replicas, p->replicas_n, r->replicas, r->replicas_n),
                         adding =
                             list_after(p->adding, p->adding_n, r->adding_replicas, r->adding_replicas_n),
                         removing = list_after(p->removing, p->removing_n, r->removing_replicas,
                                               r->removing_replicas_n);
    if (r->replicas_n < 0 && r->adding_replicas_n < 0 && r->removing_replicas_n < 0) return KINDS_N;
    if (adding.n || removing.n) {
        list_print(b, "; reassignment started: adding ", adding);
        list_print(b, ", removing ", removing);
        return MOVE_STARTED;
    }
    bool cancelled = !list_within((struct id_list){p->adding, p->adding_n}, replicas) ||
                     (p->removing_n && list_within(old, replicas));
    list_print(b, cancelled ? "; reassignment cancelled: replicas " : "; reassignment finished: replicas ",
               replicas);
    return MOVE_ENDED;
}

static enum kind leader_describe(const struct image_part *p, const struct kp_partition_change_record *r,
                                 struct strbuf *b)
{
    bool unclean = r->leader >= 0 && r->leader_recovery_state == 1;
    if (r->leader == -2 || r->leader == p->leader) return KINDS_N;
    list_print(b, "; leader ", (struct id_list){&p->leader, p->leader >= 0});
    list_print(b, " -> ", (struct id_list){&r->leader, r->leader >= 0});
    strbuf_printf(b, " in epoch %lld%s", (long long)p->leader_epoch + 1,
                  unclean ? " by an unclean election, which may lose records" : "");
    return unclean ? LEADER_UNCLEAN : r->leader < 0 ? LEADER_LOST : LEADER_CHANGED;
}

static enum kind isr_describe(const struct image_part *p, const struct kp_partition_change_record *r,
                              struct strbuf *b)
{
    const struct id_list old = {p->isr, p->isr_n}, isr = list_after(p->isr, p->isr_n, r->isr, r->isr_n);
    bool shrank = !list_within(old, isr);
    if (!shrank && old.n == isr.n) return KINDS_N;
    list_print(b, "; in-sync replicas ", old);
    list_print(b, " -> ", isr);
    return shrank ? ISR_SHRANK : ISR_GREW;
}

void incidents_partition_changing(struct incidents *x, const struct image_part *p,
                                  const struct kp_partition_change_record *r)
{
    struct strbuf line = {0}, subject = {0};
    if (!is_current(x)) return;
    pending_log(x);
    enum kind move = move_describe(p, r, &line), leader = leader_describe(p, r, &line),
              isr = isr_describe(p, r, &line);
    enum kind k = move != KINDS_N ? move : leader != KINDS_N ? leader : isr;
    if (leader == LEADER_LOST || leader == LEADER_UNCLEAN) k = leader;
    if (k != KINDS_N && line_allowed(x, k)) {
        strbuf_printf(&subject, "%s-%d", image_topic_by_id(&x->zero->image, r->topic_id)->name,
                      r->partition_id);
        logline(LOG_INFO, subject.s, "%s", line.s + 2);
    }
    strbuf_fini(&subject);
    strbuf_fini(&line);
}

void incidents_applied(struct incidents *x)
{
    struct raft_status st;
    if (!x) return;
    if (is_current(x)) {
        x->current = true;
        pending_log(x);
        return;
    }
    (void)controller_status(x->zero, &st);
    x->current = st.high_watermark >= 0 && x->zero->image.offset + 1 >= st.high_watermark;
    brokers_remember(x);
}

struct incidents *incidents_new(struct broker *zero)
{
    struct incidents *x = xmalloc(sizeof *x);
    *x = (struct incidents){.zero = zero, .summary.fire = summaries_log, .growing_from = -1};
    for (int k = 0; k < KINDS_N; k++) x->kinds[k].next_ms = INT64_MIN;
    brokers_remember(x);
    return x;
}

void incidents_free(struct incidents *x)
{
    if (!x) return;
    timer_cancel(x->zero->shard, &x->summary);
    summaries_log(&x->summary, x->zero->shard);
    free(x->brokers);
    free(x);
}
