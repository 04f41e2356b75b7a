/* Restored records keep their timestamps, so the time that a point has spent in the backup would count
 * against their retention. If that would delete any at once, the point's age is added to the source's
 * retention. The sum never starts from the cluster's value, so a repeated restore cannot add it twice. */
#include "copies/restore.h"
#include "os/blocking.h"

#define SOON_MS_MAX 3600000

/* Returns -1 if the settings delete nothing by time. */
static int64_t retention_ms_of(const struct kp_backup_point_topic *t)
{
    if (!state_has_policy(t->settings, t->settings_n, "delete")) return -1;
    return state_setting_number(t->settings, t->settings_n, "retention.ms", -1);
}

/* A record with less time left than this expires "at once". */
static int64_t soon_ms(int64_t retention_ms)
{
    return min_i64(retention_ms / 10, SOON_MS_MAX);
}

static int64_t point_age_ms(const struct restore *r)
{
    return max_i64(os_now_wall_ms() - r->plan.time_ms, 0);
}

static bool expires_at_once(const struct restore_topic *t, int64_t retention_ms)
{
    return retention_ms >= 0 && t->first_ms < os_now_wall_ms() - retention_ms + soon_ms(retention_ms);
}

static int first_batch_note(void *arg, struct backup_part *part, struct slice batches, struct strbuf *why)
{
    struct restore_topic *t = part->topic->arg;
    struct batch_head h;
    (void)arg, (void)why;
    if (batch_head_parse(batches, &h) == 0 && h.max_time_ms >= 0)
        t->first_ms = min_i64(t->first_ms, h.max_time_ms);
    part->next = part->end;
    return 0;
}

/* The indexes know only the newest timestamp of a chunk, which may become several segments. */
static bool needs_first_batch(const struct restore *r, const struct restore_topic *t)
{
    int64_t retention_ms = retention_ms_of(t->from->stored);
    return !t->finished && retention_ms >= 0 && point_age_ms(r) > soon_ms(retention_ms) &&
           !expires_at_once(t, retention_ms) && !restore_pair_value(r->set, slice_cstr("retention.ms"));
}

void restore_retention_measure(struct restore *r)
{
    struct restore_topic *end = r->topics + r->topics_n;
    bool reads = false;
    for (struct restore_topic *t = r->topics; t < end; t++) {
        t->first_ms = INT64_MAX;
        for (const struct backup_part *p = t->from->parts; p < t->from->parts + t->from->parts_n; p++)
            if (p->oldest_ms >= 0) t->first_ms = min_i64(t->first_ms, p->oldest_ms);
        reads |= needs_first_batch(r, t);
    }
    if (!reads) return;

    for (struct restore_topic *t = r->topics; t < end; t++)
        for (struct backup_part *p = t->from->parts; p < t->from->parts + t->from->parts_n; p++)
            p->next = needs_first_batch(r, t) ? p->start : p->end;
    struct strbuf why = {0};
    int rc = backup_plan_replay(&r->plan, &(struct backup_visitor){first_batch_note, NULL, NULL}, &why);
    strbuf_fini(&why);
    r->plan.damaged = false; /* the restore reports the damage if it needs that pack */

    for (struct restore_topic *t = r->topics; t < end; t++)
        for (struct backup_part *p = t->from->parts; p < t->from->parts + t->from->parts_n; p++) {
            if (rc && p->next < p->end) t->first_ms = 0; /* in doubt, the records are kept longer */
            p->next = p->start;
        }
}

int64_t restore_retention_needed(const struct restore *r, const struct restore_topic *t)
{
    const struct kp_backup_point_topic *source = t->from->stored;
    int64_t now_ms = retention_ms_of(&t->result), age_ms = point_age_ms(r);
    if (r->tiers || t->finished || restore_pair_value(r->set, slice_cstr("retention.ms")) ||
        !expires_at_once(t, now_ms))
        return -1;

    /* Points of early releases may lack the setting. A new topic's result is then an assumption. */
    int64_t had_ms = state_setting_number(source->settings, source->settings_n, "retention.ms",
                                          t->existing_partitions ? -1 : now_ms);
    return had_ms >= 0 && had_ms <= INT64_MAX - age_ms && had_ms + age_ms > now_ms ? had_ms + age_ms : -1;
}
