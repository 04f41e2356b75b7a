/* Shows a restore's plan. It names every topic, group and producer that will not be as the source had it. */
#include "copies/restore.h"
#include "base/text.h"
#include "os/blocking.h"
#include "output/table.h"

#include <stdio.h>

static PRINTF_LIKE(3, 0) void sentence_add(struct restore *r, const char *label, const char *fmt, va_list ap)
{
    struct strbuf text = {0};
    strbuf_vprintf(&text, fmt, ap);
    strbuf_add_cstr(&r->warnings, label);
    text_add_printable(&r->warnings, strbuf_slice(&text));
    strbuf_add_cstr(&r->warnings, text.n && text.s[text.n - 1] == '.' ? "\n" : ".\n");
    strbuf_fini(&text);
}

void restore_warn(struct restore *r, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    sentence_add(r, "Warning: ", fmt, ap);
    va_end(ap);
}

void restore_note(struct restore *r, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    sentence_add(r, "Note: ", fmt, ap);
    va_end(ap);
}

void restore_warn_of(struct restore *r, const char *before, const struct state_difference *d,
                     const char *after)
{
    struct strbuf text = {0};
    state_difference_print(d, &text);
    restore_warn(r, "%s%s%s", before, text.s, after);
    strbuf_fini(&text);
}

void restore_warnings_print(struct restore *r)
{
    fputs(strbuf_cstr(&r->warnings), stdout);
    strbuf_reset(&r->warnings);
    fflush(stdout);
}

/* ---- topics ---- */
static void topic_row(struct table *table, const struct restore_topic *x)
{
    int64_t offsets = 0, bytes = 0;
    for (const struct backup_part *p = x->from->parts; p < x->from->parts + x->from->parts_n; p++) {
        offsets += p->end - p->start;
        bytes += p->bytes;
    }
    table_cell(table, "%.*s", SLICE_ARGS(x->name));
    table_cell(table, "%d", x->from->parts_n);
    table_cell(table, "%d", x->replicas);
    table_cell(table, "%lld", (long long)offsets);
    table_cell(table, "%s", text_of_bytes(bytes).text);
    const char *state = x->finished ? "restored already" : x->existing_partitions ? "continue" : "create";
    if (slice_eq(x->name, x->from->stored->name)) table_cell(table, "%s", state);
    else table_cell(table, "%s, from %.*s", state, SLICE_ARGS(x->from->stored->name));
}

static void retention_warn(struct restore *r, const struct restore_topic *x)
{
    const struct kp_backup_point_topic *t = &x->result;
    int64_t retention_ms = state_setting_number(t->settings, t->settings_n, "retention.ms", -1),
            retention_bytes = state_setting_number(t->settings, t->settings_n, "retention.bytes", -1),
            oldest_ms = INT64_MAX, bytes = 0;
    for (const struct backup_part *p = x->from->parts; p < x->from->parts + x->from->parts_n; p++) {
        if (p->oldest_ms >= 0) oldest_ms = min_i64(oldest_ms, p->oldest_ms);
        bytes = max_i64(bytes, p->bytes);
    }
    if ((x->finished && !x->settings_n) || !state_has_policy(t->settings, t->settings_n, "delete")) return;
    if (retention_ms >= 0 && os_now_wall_ms() - oldest_ms > retention_ms)
        restore_warn(r,
                     "%.*s has records from %s, which retention will delete within minutes. To keep them, "
                     "add --set retention.ms=-1",
                     SLICE_ARGS(x->name), text_of_time(oldest_ms).text);
    if (retention_bytes >= 0 && bytes > retention_bytes)
        restore_warn(r,
                     "%.*s has %s in a partition, of which retention may delete the oldest. To keep them, "
                     "add --set retention.bytes=-1",
                     SLICE_ARGS(x->name), text_of_bytes(bytes).text);
}

static void part_warn(struct restore *r, const struct restore_topic *x, const struct backup_part *p)
{
    const char *name = arena_printf(&r->arena, "%.*s-%d", SLICE_ARGS(x->name), p->index),
               *split = r->plan.transactional ? ", and may lack its part of a transaction" : "";
    if (p->read_ms < 0) restore_warn(r, "the backup could never read all of %s%s", name, split);
    else if (p->read_ms)
        restore_warn(r, "%s could not be read after %s%s", name, text_of_time(p->read_ms).text, split);
    if (p->ends_early)
        restore_warn(
            r, "%s was deleted, created again or copied anew after point %lld. It is as that point has it%s",
            name, (long long)r->plan.step, split);
    if (r->plan.held_back && !p->ends_early && p->undone_from < p->end)
        restore_warn(r, "%s lacks the transactions from offset %lld on", name, (long long)p->undone_from);
    if (p->has_holes)
        restore_warn(r,
                     "%s may lack records of that moment, which the source removed before they were copied%s",
                     name, x->from->compacted ? ". Its keys may have older values or none" : "");
    if (p->hides_older)
        restore_warn(r, "%s ends at a later timestamp at offset %lld, although earlier ones follow", name,
                     (long long)p->end);
}

static void topic_warn(struct restore *r, const struct restore_topic *x)
{
    bool transactional = false;
    retention_warn(r, x);
    for (const struct backup_part *p = x->from->parts; p < x->from->parts + x->from->parts_n; p++) {
        part_warn(r, x, p);
        transactional |= p->transactional;
    }
    if (x->from->mirrored && transactional)
        restore_warn(r,
                     "%.*s was the copy of a running mirror. If that lagged, its transactions may be split, "
                     "and groups past their output",
                     SLICE_ARGS(x->name));
    if (r->produces && !x->has_all_records && !x->last_setting.name.p &&
        slice_eq_cstr(state_setting(x->result.settings, x->result.settings_n, "message.timestamp.type"),
                      "LogAppendTime"))
        restore_warn(r,
                     "the records of %.*s get the time of the restore. To keep theirs, add --set "
                     "message.timestamp.type=CreateTime",
                     SLICE_ARGS(x->name));
}

/* ---- the moment ---- */
struct changes {
    struct restore *restore;
    struct slice group; /* the last one that was named */
};

/* The source is the later point, and the copy is the earlier one. */
static void change_warn(void *arg, const struct state_difference *d)
{
    struct changes *x = arg;
    struct restore *r = x->restore;
    bool wanted = d->subject == STATE_ACL     ? r->with_acls
                  : d->subject == STATE_QUOTA ? r->with_quotas
                                              : r->with_groups && r->is_whole;
    if (d->subject == STATE_TOPIC || d->subject == STATE_TOPIC_SETTING)
        wanted = backup_plan_topic(&r->plan, d->name)->wanted;
    if (d->subject == STATE_POSITION) {
        if (!r->with_groups || (x->group.p && slice_eq(x->group, d->name)) ||
            !backup_plan_part(&r->plan, d->source.any ? d->source.position : d->copy.position))
            return;
        x->group = d->name;
        restore_warn(r, "group %.*s moved after point %lld, so it may read records again%s",
                     SLICE_ARGS(d->name), (long long)r->plan.step,
                     r->plan.transactional ? ", and repeat transactions that are restored" : "");
    } else if (wanted && d->subject != STATE_TOPIC)
        restore_warn_of(r, "compared with the next point, ", d, "");
    else if (wanted && d->source.any)
        restore_warn(r, "%.*s was %s after point %lld, perhaps after that moment", SLICE_ARGS(d->name),
                     d->copy.any ? "resized" : "created", (long long)r->plan.step);
}

static void moment_warn(struct restore *r)
{
    struct backup_plan *p = &r->plan;
    for (int32_t i = 0; i < p->point.warnings_n; i++)
        restore_warn(r, "at point %lld, %.*s", (long long)p->step, SLICE_ARGS(p->point.warnings[i]));
    if (p->held_back)
        restore_warn(
            r,
            "a partition was deleted or copied anew after point %lld, so all later transactions are aborted",
            (long long)p->step);
    for (int i = 0; i < p->doubtful.n; i++)
        restore_warn(r,
                     "only timestamps tell which records belong to the last transaction of producer %lld. It "
                     "may be split%s",
                     (long long)p->doubtful.v[i],
                     p->estimated ? ", or a group may be past its input" : " if the clocks differed");
    for (int32_t i = 0; r->with_groups && i < p->point.groups_n; i++)
        if (p->point.groups[i].unsettled)
            restore_warn(r,
                         "the positions of group %.*s may not agree with the restored transactions. If it "
                         "processes exactly once, it may repeat some",
                         SLICE_ARGS(p->point.groups[i].name));
    if (p->transactional && !p->point.follows_commits && r->changes.groups_n)
        restore_warn(r, "an earlier release made this point, so an exactly-once application may repeat its "
                        "last transactions");
    if (p->point.time_ms > p->time_ms)
        restore_warn(r, "no point is that old, so the topics, settings and ACLs are later ones, and the "
                        "groups may be further than they were then");
    else if (p->by_time) state_compare(&p->later, &p->point, change_warn, &(struct changes){.restore = r});
}

static void rest_print(const struct restore *r)
{
    const struct backup_plan *p = &r->plan;
    int64_t groups = 0;
    for (int32_t i = 0; i < r->changes.groups_n; i++) groups += r->changes.groups[i].positions_n > 0;
    printf("\nAlso: the positions of %s, %s and %s.\n", text_of_count(groups, "group").text,
           text_of_count(r->changes.acls_n, "ACL").text, text_of_count(r->changes.quotas_n, "quota").text);
    for (int32_t i = 0; r->is_whole && i < p->point.omissions_n; i++) {
        struct strbuf line = {0};
        text_add_printable(&line, p->point.omissions[i]);
        printf("%s%s%s", i ? "; " : "Not in the backup: ", strbuf_cstr(&line),
               i + 1 == p->point.omissions_n ? ".\n" : "");
        strbuf_fini(&line);
    }
    if (p->aborted)
        printf("Transactions that were not complete in all their partitions are aborted: %s.\n",
               text_of_count(p->aborted, "marker").text);
}

void restore_plan_print(struct restore *r)
{
    const struct backup_plan *p = &r->plan;
    struct table table = TABLE("TOPIC", "PARTITIONS", "REPLICAS", "OFFSETS", "SIZE", "ACTION");
    if (r->tiers) fputs("The records in tiered storage. ", stdout);
    else if (p->by_time)
        printf("The records up to %s, and the rest from point %lld of %s.\n", text_of_time(p->time_ms).text,
               (long long)p->step, text_of_time(p->point.time_ms).text);
    else printf("Point %lld of %s.\n", (long long)p->step, text_of_time(p->time_ms).text);
    puts(r->produces ? "The committed records are produced again, so offsets change. The groups' positions "
                       "are translated.\n"
                     : "Offsets stay the same.\n");
    for (int32_t i = 0; i < r->topics_n; i++) topic_row(&table, &r->topics[i]);
    table_print(&table);
    if (r->tiers)
        printf(
            "\nNot in tiered storage: the newest records, partitions without an uploaded segment, settings, "
            "groups and ACLs.\n%s",
            restore_tiers_warnings(r->tiers));
    else {
        rest_print(r);
        moment_warn(r);
    }
    for (int32_t i = 0; i < r->topics_n; i++) topic_warn(r, &r->topics[i]);
    restore_warnings_print(r);
}
