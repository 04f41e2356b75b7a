/* Reads a restore's result back. A broker may lag behind the controller, so a difference counts only if it
 * lasts. */
#include "copies/pull.h"
#include "copies/restore.h"

#include <stdio.h>

struct confirming {
    struct kp_backup_point found;
    bool settings_hidden;
    int64_t unseen;
    struct strbuf missing; /* the first such thing */
};

static bool is_hidden(const struct confirming *x, const struct state_difference *d)
{
    switch (d->subject) {
    case STATE_TOPIC:
    case STATE_TOPIC_SETTING:
        return x->settings_hidden;
    case STATE_GROUP_SETTING:
        return state_omits(&x->found, STATE_GROUP_SETTINGS) || !state_group(&x->found, d->name);
    case STATE_POSITION:
        return state_omits(&x->found, STATE_POSITIONS);
    case STATE_ACL:
        return state_omits(&x->found, STATE_ACLS);
    case STATE_QUOTA:
        return state_omits(&x->found, STATE_QUOTAS);
    }
    return false;
}

static void difference_note(void *arg, const struct state_difference *d)
{
    struct confirming *x = arg;
    bool is_setting = d->subject == STATE_TOPIC_SETTING;
    if (!d->source.any || (is_setting && !d->copy.any && d->source.setting->inherited)) return;
    /* Consumers may have moved on, and a cluster may spell a value differently. */
    bool is_exact =
        is_setting && d->copy.any &&
        (d->copy.setting->inherited || slice_eq_cstr(d->copy.setting->name, "message.timestamp.type"));
    if (d->copy.any && !is_exact) return;
    if (is_hidden(x, d)) x->unseen++;
    else if (!x->missing.n) state_difference_print(d, &x->missing);
}

static int state_attempt(struct restore *r, int64_t *unseen)
{
    struct arena a = {0};
    struct kp_backup_point written = r->changes;
    struct confirming x = {.found = {.topics = arena_zalloc(&a, (size_t)r->topics_n, sizeof *written.topics),
                                     .topics_n = r->topics_n}};
    written.topics = arena_zalloc(&a, (size_t)r->topics_n, sizeof *written.topics);
    for (int32_t i = 0; i < r->topics_n; i++) {
        written.topics[written.topics_n++] = r->topics[i].result;
        x.found.topics[i].name = r->topics[i].name;
    }
    int rc = state_read_settings(r->admin, &x.found, &a);
    x.settings_hidden = rc == ERR_TOPIC_AUTHORIZATION_FAILED;
    if (x.settings_hidden) rc = 0;
    if (rc == 0 && written.groups_n) rc = state_read_groups(r->admin, &x.found, &a);
    if (rc == 0 && (written.acls_n || written.quotas_n)) rc = state_read_access(r->admin, &x.found, &a);
    if (rc == 0) state_compare(&written, &x.found, difference_note, &x);
    if (x.missing.n)
        rc = cluster_refused(r->admin, KERR_REQUEST_TIMED_OUT, strbuf_slice(&x.missing),
                             "the cluster differs from the plan");
    *unseen = x.unseen + x.settings_hidden;
    strbuf_fini(&x.missing);
    arena_fini(&a);
    return rc;
}

/* The ends of an earlier run's topics are not known exactly: compaction may have removed the last offsets. */
static bool has_shrunk(const struct restore_topic *t, const struct cursor *part)
{
    const struct backup_part *from = &t->from->parts[part->index];
    return from->bytes &&
           part->listed < (t->from->compacted ? min_i64(from->start + 1, from->end) : from->end);
}

static int ends_check(struct restore *r, struct pull *pull)
{
    int rc = pull_list(pull, READER_LATEST);
    for (const struct cursor *part = pull->parts; rc == 0 && part < pull->parts + pull->parts_n; part++) {
        const struct restore_topic *t = part->arg;
        if (part->closed || (!t->finished && part->listed < t->ranges[part->index].end))
            rc = cluster_refused(r->admin, KERR_OFFSET_NOT_AVAILABLE,
                                 slice_cstr("it lacks records that were written"),
                                 "%.*s-%d differs from the plan", SLICE_ARGS(t->name), part->index);
        else if (t->finished && has_shrunk(t, part))
            rc = cluster_refused(r->admin, KERR_TOPIC_ALREADY_EXISTS,
                                 slice_cstr("to get the missing records, use --rename"),
                                 "%.*s-%d was restored already, but now ends at offset %lld instead of %lld",
                                 SLICE_ARGS(t->name), part->index, (long long)part->listed,
                                 (long long)t->ranges[part->index].end);
    }
    return rc;
}

/* A broker that loses the only replica skips the lost offsets, so the end alone does not show it. `listed` is
 * the log's start. */
static int losses_check(struct restore *r, struct pull *pull)
{
    bool some_finished = false;
    for (int32_t i = 0; i < r->topics_n; i++) some_finished |= r->topics[i].finished;
    if (!some_finished) return 0;

    int64_t *starts = arena_zalloc(&r->arena, pull->parts_n, sizeof *starts);
    for (size_t i = 0; i < pull->parts_n; i++) starts[i] = pull->parts[i].listed;
    int rc = 0;
    pull_list_since(pull, 0);
    for (size_t i = 0; i < pull->parts_n; i++) {
        struct cursor *part = &pull->parts[i];
        const struct restore_topic *t = part->arg;
        const struct backup_part *from = &t->from->parts[part->index];
        bool retained = starts[i] < t->ranges[part->index].end;
        if (rc == 0 && t->finished && from->bytes && from->newest_ms >= 0 && retained &&
            part->listed == INT64_MAX)
            rc = cluster_refused(
                r->admin, KERR_TOPIC_ALREADY_EXISTS, slice_cstr("to get the missing records, use --rename"),
                "%.*s-%d was restored already, but now has no records", SLICE_ARGS(t->name), part->index);
        part->listed = starts[i];
    }
    return rc;
}

static int records_attempt(struct restore *r, struct pull *pull)
{
    struct kp_metadata_response m;
    int rc = cluster_metadata(r->admin, true, &m);
    for (int32_t i = 0; rc == 0 && i < m.topics_n; i++) {
        struct restore_topic *t = restore_topic_named(r, m.topics[i].name);
        if (t) t->id = m.topics[i].topic_id;
    }
    pull_close(pull);
    pull->parts_n = 0;
    for (struct restore_topic *t = r->topics; t < r->topics + r->topics_n; t++)
        for (int32_t i = 0; i < t->from->parts_n; i++)
            pull->parts[pull->parts_n++] =
                (struct cursor){.topic = t->name, .topic_id = t->id, .index = i, .arg = t};
    pull_open(pull);
    if (rc == 0) rc = ends_check(r, pull);
    if (rc == 0) rc = pull_list(pull, READER_EARLIEST);
    return rc ? rc : losses_check(r, pull);
}

int restore_confirm(struct restore *r)
{
    struct pull pull = {.admin = r->admin};
    int64_t since_ms = 0, unseen = 0, parts = 0, groups = 0;
    int rc;
    for (int32_t i = 0; i < r->topics_n; i++) parts += r->topics[i].from->parts_n;
    pull.parts = arena_zalloc(&r->arena, (size_t)parts, sizeof *pull.parts);
    do {
        rc = records_attempt(r, &pull);
        if (rc == 0) rc = state_attempt(r, &unseen);
    } while (cluster_retries(r->admin, rc, &since_ms));
    pull_close(&pull);
    for (const struct cursor *part = pull.parts; rc == 0 && part < pull.parts + pull.parts_n; part++) {
        const struct restore_range *range = &((const struct restore_topic *)part->arg)->ranges[part->index];
        if (min_i64(part->listed, range->end) > range->start)
            restore_warn(r,
                         "the cluster has deleted the records of %.*s-%d below offset %lld. To get them "
                         "back, use --rename",
                         SLICE_ARGS(part->topic), part->index, (long long)part->listed);
    }
    restore_warnings_print(r);
    if (rc) return rc;
    for (int32_t i = 0; i < r->changes.groups_n; i++)
        groups += r->changes.groups[i].positions_n || r->changes.groups[i].settings_n;
    printf("Read back the offsets of %s", text_of_count(parts, "partition").text);
    if (unseen) puts(". The login may not describe all of the rest.");
    else
        printf(", their settings, %s, %s and %s.\n", text_of_count(groups, "group").text,
               text_of_count(r->changes.acls_n, "ACL").text,
               text_of_count(r->changes.quotas_n, "quota").text);
    return 0;
}
