#include "ctl/recovery.h"
#include "ctl/elect.h"
#include "kp/import.h"
#include "kp/metadata_records.h"

#define PRODUCER_ID_LEAP ((int64_t)1 << 32)

bool recovery_may_lose(const struct image_part *p, struct ids lost)
{
    if (!p->isr_n && !p->elr_n) {
        for (int32_t i = 0; i < p->last_elr_n; i++)
            if (ids_have(lost, p->last_elr[i])) return true;
        return false;
    }
    return ids_cover(lost, ids_of(p->isr, p->isr_n)) && ids_cover(lost, ids_of(p->elr, p->elr_n));
}

bool recovery_compares_logs(const struct image *im, const struct image_part *p, struct ids lost)
{
    bool all_report = true;
    for (int32_t i = 0; i < p->replicas_n; i++)
        all_report &= ids_have(lost, p->replicas[i]) || elect_reports_ends(im, p->replicas[i]);
    return elect_keeps_elr(im) && (all_report || p->isr_n + p->elr_n == 0);
}

static void partition_put(const struct image *im, const struct image_topic *t, int32_t index, struct ids lost,
                          struct ctl_records *rs)
{
    const struct image_part *p = &t->parts[index];
    struct arena a = {0};
    bool by_length = recovery_compares_logs(im, p, lost);
    struct ids all = by_length ? ids_of(p->replicas, p->replicas_n)
                               : ids_plus(&a, ids_of(p->isr, p->isr_n), ids_of(p->elr, p->elr_n)),
               awaited = ids_minus(&a, all, lost);
    if (!awaited.n) awaited = all;
    int32_t *ids = arena_zalloc(&a, (size_t)awaited.n, sizeof *ids);
    for (int32_t i = 0; i < awaited.n; i++) ids[i] = awaited.v[i];
    const struct kp_partition_record r = {
        .partition_id = index,
        .topic_id = t->id,
        .replicas = p->replicas,
        .replicas_n = p->replicas_n,
        .isr = ids,
        .isr_n = by_length ? 0 : awaited.n,
        .removing_replicas = p->removing,
        .removing_replicas_n = p->removing_n,
        .adding_replicas = p->adding,
        .adding_replicas_n = p->adding_n,
        .leader = -1,
        .leader_epoch = p->leader_epoch + RECOVERY_EPOCH_LEAP,
        .partition_epoch = p->partition_epoch + RECOVERY_EPOCH_LEAP,
        .directories = p->dirs ? p->dirs : arena_zalloc(&a, (size_t)p->replicas_n, sizeof *p->dirs),
        .directories_n = p->replicas_n,
        .eligible_leader_replicas_n = -1,
        .last_known_elr = ids,
        .last_known_elr_n = by_length ? awaited.n : -1,
    };
    ctl_put(rs, &kp_partition_record_message, ctl_partition_version(image_metadata_version(im)), &r);
    arena_fini(&a);
}

int ctl_recover(const struct image *im, struct ids lost, struct ctl_records *rs)
{
    if (im->next_producer_id > INT64_MAX - 2 * PRODUCER_ID_LEAP) return ERR_FORMAT;
    if (im->in_transaction) {
        struct kp_abort_transaction_record r;
        kp_abort_transaction_record_init(&r);
        ctl_put(rs, &kp_abort_transaction_record_message, 0, &r);
    }
    /* Above a floor, ctl_producer_ids begins at random, so two recoveries from one copy differ. */
    int64_t floor = import_producer_floor(im->next_producer_id + PRODUCER_ID_LEAP);
    ctl_put(rs, &kp_producer_ids_record_message, 0, &(struct kp_producer_ids_record){-1, -1, floor});
    for (int i = 0; i < im->brokers_n; i++) {
        struct kp_broker_registration_change_record r;
        kp_broker_registration_change_record_init(&r);
        r.broker_id = im->brokers[i].id;
        r.broker_epoch = im->brokers[i].epoch;
        r.fenced = 1;
        ctl_put(rs, &kp_broker_registration_change_record_message, 0, &r);
    }
    MAP_FOREACH(it, struct image_topic, t, &im->by_id)
    {
        for (int32_t i = 0; i < t->parts_n; i++) {
            if (max_i64(t->parts[i].leader_epoch, t->parts[i].partition_epoch) >
                INT32_MAX - 2 * RECOVERY_EPOCH_LEAP)
                return ERR_FORMAT;
            partition_put(im, t, i, lost, rs);
        }
    }
    return 0;
}
