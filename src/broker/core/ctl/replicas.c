#include "ctl/replicas.h"
#include "kp/alter_partition.h"

/* ---- AlterPartition ---- */
typedef const struct kp_alter_partition_request_partition_data proposal;

/* Version 2 names brokers without their epochs. */
static struct kp_alter_partition_request_broker_state isr_at(proposal *q, int32_t i)
{
    if (q->new_isr_with_epochs_n > 0) return q->new_isr_with_epochs[i];
    return (struct kp_alter_partition_request_broker_state){q->new_isr[i], -1};
}

static int check_epochs(const struct image_part *p, int32_t broker, proposal *q)
{
    /* A leader that knows more than this controller has heard it from a newer one. */
    if (q->leader_epoch > p->leader_epoch || q->partition_epoch > p->partition_epoch)
        return ERR_NOT_CONTROLLER;
    if (q->leader_epoch < p->leader_epoch) return ERR_FENCED_LEADER_EPOCH;
    if (broker != p->leader) return ERR_INVALID_REQUEST;
    return q->partition_epoch < p->partition_epoch ? ERR_INVALID_UPDATE_VERSION : 0;
}

/* The proposed ids, each one of the replicas, once, and the leader among them. */
static int read_isr(const struct elect *e, const struct image_part *p, proposal *q, struct ids *isr)
{
    int32_t n = q->new_isr_with_epochs_n > 0 ? q->new_isr_with_epochs_n : q->new_isr_n;
    if (n <= 0 || n > p->replicas_n) return ERR_INVALID_REQUEST;
    int32_t *v = arena_alloc(e->arena, (size_t)n * sizeof *v);
    for (int32_t i = 0; i < n; i++) {
        v[i] = isr_at(q, i).broker_id;
        if (ids_have(ids_of(v, i), v[i]) || !ids_have(ids_of(p->replicas, p->replicas_n), v[i]))
            return ERR_INVALID_REQUEST;
    }
    *isr = ids_of(v, n);
    return ids_have(*isr, p->leader) ? 0 : ERR_INVALID_REQUEST;
}

/* An ISR of brokers that are fenced, stop, cannot write or were started anew since the leader saw them would
 * acknowledge what nobody else has (KIP-841, KIP-903). */
static bool eligible(const struct image *im, const struct image_part *p,
                     struct kp_alter_partition_request_broker_state s)
{
    const struct image_broker *b = image_broker(im, s.broker_id);
    return elect_active(im, s.broker_id) && !uuid_eq(image_dir(p, s.broker_id), DIR_LOST) &&
           (s.broker_epoch == -1 || s.broker_epoch == b->epoch);
}

int ctl_alter_partition(const struct elect *e, const struct image_topic *t, int32_t broker, proposal *q,
                        struct ctl_records *rs, struct elect_state *out)
{
    if (q->partition_index < 0 || q->partition_index >= t->parts_n) return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    const struct image_part *p = &t->parts[q->partition_index];
    struct elect_wish w = {ELECT_WISH, .how = elect_unclean(e->im, e->now, t) ? ELECT_UNCLEAN : ELECT_ONLINE};
    int rc = check_epochs(p, broker, q);
    if (rc == 0) rc = read_isr(e, p, q, &w.isr);
    if (rc) return rc;
    /* Who leads after an unclean election is alone until it says that it has settled (KIP-704). */
    w.recovering = q->leader_recovery_state;
    if (w.recovering < 0 || w.recovering > 1 || (w.recovering && (w.isr.n > 1 || !p->recovering)))
        return ERR_INVALID_REQUEST;
    for (int32_t i = 0; i < w.isr.n; i++)
        if (!eligible(e->im, p, isr_at(q, i))) return ERR_INELIGIBLE_REPLICA;
    (void)elect_put(e, t, q->partition_index, &w, rs, out);
    return out->leader == broker ? 0 : ERR_NEW_LEADER_ELECTED;
}

/* ---- moves ---- */
/* The new replicas that no election could need: not in sync, not eligible, and not in last_elr. */
static struct ids dispensable(struct arena *a, const struct image_part *p)
{
    struct ids v = ids_minus(a, ids_of(p->adding, p->adding_n), ids_of(p->isr, p->isr_n));
    v = ids_minus(a, v, ids_of(p->elr, p->elr_n));
    return ids_minus(a, v, ids_of(p->last_elr, p->last_elr_n));
}

int ctl_move_replicas(const struct elect *e, const struct image_topic *t, int32_t index, const int32_t *ids,
                      int32_t n, bool resize, struct ctl_records *rs, struct strbuf *why)
{
    const struct image_part *p = &t->parts[index];
    int rc = ctl_check_replicas(e->im, ids, n, why);
    if (rc) return rc;
    struct arena *a = e->arena;
    struct ids to = ids_of(ids, n), all = ids_of(p->replicas, p->replicas_n);
    /* The move under way counts as done: its targets are the number that the topic is to have. */
    int32_t now_n = ids_minus(a, all, ids_of(p->removing, p->removing_n)).n;
    if (!resize && n != now_n) {
        strbuf_printf(why, "The replication factor is changed from %d to %d", now_n, n);
        return ERR_INVALID_REPLICATION_FACTOR;
    }
    struct ids before = ids_minus(a, all, ids_of(p->adding, p->adding_n));
    struct elect_wish w = {ELECT_WISH};
    w.adding = ids_sorted(a, ids_minus(a, to, before));
    /* Dispensable replicas go at once; as removing ones, a cancellation would keep them. */
    w.removing = ids_sorted(a, ids_minus(a, ids_minus(a, all, to), dispensable(a, p)));
    w.replicas = ids_plus(a, to, w.removing);
    (void)elect_put(e, t, index, &w, rs, NULL);
    return 0;
}

int ctl_cancel_move(const struct elect *e, const struct image_topic *t, int32_t index, struct ctl_records *rs,
                    struct strbuf *why)
{
    static const int32_t none;
    const struct image_part *p = &t->parts[index];
    const struct ids adding = {p->adding, p->adding_n};
    bool unclean = elect_unclean(e->im, e->now, t);
    if (!p->adding_n && !p->removing_n) {
        strbuf_add_cstr(why, "No partition reassignment is in progress.");
        return ERR_NO_REASSIGNMENT_IN_PROGRESS;
    }
    struct elect_wish w = {ELECT_WISH, .how = unclean ? ELECT_UNCLEAN : ELECT_ONLINE};
    w.adding = w.removing = ids_of(&none, 0);
    w.replicas = ids_minus(e->arena, ids_of(p->replicas, p->replicas_n), adding);
    w.isr = ids_minus(e->arena, ids_of(p->isr, p->isr_n), adding);
    bool loses =
        !w.isr.n && dispensable(e->arena, p).n < adding.n; /* perhaps only new ones have all records */
    if (!w.replicas.n || (loses && !unclean)) {
        strbuf_printf(why,
                      "Unable to revert partition assignment for %s:%d because it would require an unclean "
                      "leader election.",
                      t->name, index);
        return ERR_INVALID_REPLICA_ASSIGNMENT;
    }
    (void)elect_put(e, t, index, &w, rs, NULL);
    return 0;
}

/* ---- log directories ---- */
int ctl_replica_dir(const struct elect *e, const struct image_topic *t, int32_t index, int32_t broker,
                    struct uuid dir, struct ctl_records *rs)
{
    if (index < 0 || index >= t->parts_n) return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    const struct image_part *p = &t->parts[index];
    struct elect_wish w = {ELECT_WISH, .how = elect_unclean(e->im, e->now, t) ? ELECT_UNCLEAN : ELECT_ONLINE};
    const struct image_broker *b = image_broker(e->im, broker);
    if (!b || !ids_have(ids_of(p->replicas, p->replicas_n), broker)) return ERR_NOT_LEADER_OR_FOLLOWER;
    if (!elect_dir_online(b, dir)) w.isr = ids_minus(e->arena, ids_of(p->isr, p->isr_n), ids_of(&broker, 1));
    w.dir_of = broker;
    w.dir = dir;
    (void)elect_put(e, t, index, &w, rs, NULL);
    return 0;
}
