/* A backup commits the offsets that it has copied for a group of its own, with its time and location as their
 * metadata (copies/copy.c). Anyone who may commit for that group chooses this text, so no finding advises to
 * send records to that location. */
#include "doctor/doctor_int.h"
#include "groups/group_state.h"
#include "base/text.h"
#include "kp/import.h"
#include "os/blocking.h"

#include <stdlib.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p
#define GROUP_DIGITS 8
#define MARK "moldau backup "
#define PURGED_SUFFIX                                                                                        \
    "-repartition"                  /* Kafka Streams deletes such a topic's records once it has read them    \
                                     */
#define OVERDUE_MS (26 * 3600000LL) /* so that a daily backup may take two hours */
enum { RESOURCE_TOPIC = 2 };

static bool is_backup_group(struct slice id)
{
    size_t n = strlen(BACKUP_GROUP_PREFIX);
    if (id.n != n + GROUP_DIGITS || memcmp(id.p, BACKUP_GROUP_PREFIX, n) != 0) return false;
    for (; n < id.n; n++)
        if (!id.p[n] || !strchr("0123456789abcdef", id.p[n])) return false;
    return true;
}

/* Returns the time, or -1 if the metadata is not a backup's. */
static int64_t mark_parse(struct slice metadata, struct slice *location)
{
    size_t n = strlen(MARK);
    int64_t time_ms;
    if (metadata.n < n || memcmp(metadata.p, MARK, n) != 0) return -1;
    *location = slice_of(metadata.p + n, metadata.n - n);
    return text_i64(text_take_until(location, ' '), &time_ms) && time_ms >= 0 && location->n ? time_ms : -1;
}

/* Backticks would make a command of it. */
static const char *location_shown(struct admin *a, struct slice location)
{
    struct strbuf text = {0};
    text_add_printable(&text, location);
    char *shown = arena_strndup(&a->c.arena, text.s, text.n);
    for (char *at = shown; (at = strchr(at, '`')) != NULL;) *at = '?';
    strbuf_fini(&text);
    return shown;
}

/* Leaves in `copied` the partitions of the newest point. Earlier ones may have had other topics. */
static bool point_find(struct admin *a, struct exam_backup *b, struct group_offsets *copied,
                       struct findings *f)
{
    struct slice location = {0}, other;
    int32_t node, kept = 0;
    if (findings_described(f, EXAM_BACKUPS, caller_group_coordinator(&a->c, b->group, &node, &a->why)) ||
        findings_described(f, EXAM_BACKUPS, group_committed(a, b->group, node, copied)))
        return false;
    b->time_ms = -1;
    for (int32_t i = 0; i < copied->n; i++) {
        int64_t time_ms = mark_parse(copied->v[i].metadata, &other);
        if (time_ms > b->time_ms) b->time_ms = time_ms, location = other;
    }
    if (b->time_ms < 0) return false;
    for (int32_t i = 0; i < copied->n; i++)
        if (mark_parse(copied->v[i].metadata, &other) == b->time_ms) copied->v[kept++] = copied->v[i];
    copied->n = kept;
    b->location = location_shown(a, location);
    return true;
}

/* ---- retention ---- */
struct retention {
    int64_t ms, bytes; /* -1: unlimited or unknown */
};

static struct retention retention_of(const struct kp_describe_configs_response_result *r)
{
    struct retention limits = {-1, -1};
    for (const struct kp_describe_configs_response_resource_result *c = r->configs;
         r->configs_n && c < r->configs + r->configs_n; c++) {
        int64_t n;
        if (slice_eq_cstr(c->name, "cleanup.policy") &&
            (!c->value.n || !memmem(c->value.p, c->value.n, "delete", 6)))
            return (struct retention){-1, -1};
        if (!text_i64(c->value, &n)) continue;
        if (slice_eq_cstr(c->name, "retention.ms")) limits.ms = n;
        if (slice_eq_cstr(c->name, "retention.bytes")) limits.bytes = n;
    }
    return limits;
}

/* A topic with offsets that the backup has not copied. */
struct exposure {
    struct slice topic;
    bool lost;       /* offsets were deleted before they were copied */
    bool near_start; /* a partition has deleted records, and at most a quarter of the others are copied */
};

static bool is_purged(struct slice topic)
{
    size_t n = strlen(PURGED_SUFFIX);
    return topic.n > n && memcmp(topic.p + topic.n - n, PURGED_SUFFIX, n) == 0;
}

/* Returns their number, or -1 if the offsets are unknown. Sets *partial if those of some partition are. */
static int32_t exposures_find(struct admin *a, struct group_offsets *copied, struct exposure *out,
                              bool *partial, struct findings *f)
{
    int64_t *starts = arena_zalloc(&a->c.arena, (size_t)copied->n, sizeof *starts);
    int32_t n = 0;
    if (findings_described(f, EXAM_BACKUPS, offsets_of_partitions(a, copied, TIME_EARLIEST))) return -1;
    for (int32_t i = 0; i < copied->n; i++) starts[i] = copied->v[i].error ? -1 : copied->v[i].answer;
    if (findings_described(f, EXAM_BACKUPS, offsets_of_partitions(a, copied, TIME_LATEST))) return -1;
    for (int32_t i = 0; i < copied->n; i++) {
        const struct group_offset *p = &copied->v[i];
        bool unknown = starts[i] < 0 || p->error;
        if (unknown && p->error != KERR_UNKNOWN_TOPIC_OR_PARTITION)
            *partial = findings_described(f, EXAM_BACKUPS,
                                          p->error ? err_of_kafka(p->error) : ERR_NOT_LEADER_OR_FOLLOWER);
        if (unknown || p->answer <= p->committed || is_purged(p->tp.topic)) continue;
        if (!n || !slice_eq(out[n - 1].topic, p->tp.topic)) out[n++].topic = p->tp.topic;
        out[n - 1].lost |= starts[i] > p->committed;
        out[n - 1].near_start |= starts[i] > 0 && p->committed - starts[i] <= (p->answer - starts[i]) / 4;
    }
    return n;
}

static int exposure_order(const void *a, const void *b)
{
    return slice_cmp(((const struct exposure *)a)->topic, ((const struct exposure *)b)->topic);
}

static void topic_note(struct backup_topics *t, struct slice name)
{
    if (!t->n++) t->first = name;
}

static void retention_examine(struct admin *a, struct exam_backup *b, struct group_offsets *copied,
                              struct findings *f)
{
    struct slice keys[] = {slice_cstr("cleanup.policy"), slice_cstr("retention.ms"),
                           slice_cstr("retention.bytes")};
    struct exposure *v = arena_zalloc(&a->c.arena, (size_t)copied->n, sizeof *v);
    int32_t n = exposures_find(a, copied, v, &b->retention_unknown, f);
    if (n < 0) {
        b->retention_unknown = true;
        return;
    }
    struct kp_describe_configs_request q = {
        .resources = arena_zalloc(&a->c.arena, (size_t)n, sizeof *q.resources), .resources_n = n};
    struct kp_describe_configs_response r;
    qsort(v, (size_t)n, sizeof *v, exposure_order);
    for (int32_t i = 0; i < n; i++) {
        if (v[i].lost) topic_note(&b->overtaken, v[i].topic);
        q.resources[i] =
            (struct kp_describe_configs_request_resource){RESOURCE_TOPIC, v[i].topic, keys, NELEMS(keys)};
    }
    if (!n) return;
    if (findings_described_configs(f, EXAM_BACKUPS, admin_call(a, KP_API_DESCRIBE_CONFIGS, -1, &q, &r))) {
        b->retention_unknown = true;
        return;
    }
    for (int32_t i = 0; i < r.results_n; i++) {
        const struct exposure key = {.topic = r.results[i].resource_name},
                              *e = bsearch(&key, v, (size_t)n, sizeof key, exposure_order);
        struct retention limits = retention_of(&r.results[i]);
        if (!e || e->lost) continue;
        if (findings_described_configs(f, EXAM_BACKUPS, err_of_kafka(r.results[i].error_code)))
            b->retention_unknown = true;
        if ((limits.ms >= 0 && b->age_ms >= limits.ms / 4 * 3) || (limits.bytes >= 0 && e->near_start))
            topic_note(&b->endangered, e->topic);
    }
}

/* ---- findings ---- */
static void topics_add(struct strbuf *out, const struct backup_topics *t)
{
    strbuf_add_cstr(out, "topic ");
    text_add_printable(out, t->first);
    if (t->n > 1) strbuf_printf(out, " and %d more", t->n - 1);
}

static void advice_add(struct strbuf *out, const struct exam *x, const struct exam_backup *b,
                       const char *advice)
{
    strbuf_printf(
        out,
        ": %s; if it is no longer wanted, run `moldau consumer-groups --bootstrap-server %s --delete "
        "--group %.*s`.\n",
        advice, x->bootstrap, TEXT(b->group));
}

/* The same location may also be a directory of another machine, so a loss is still named. */
static void replaced_note(const struct exam *x, const struct exam_backup *b, struct findings *out)
{
    struct strbuf *to = &out->notes;
    strbuf_printf(to, "The backup in %s seems to have been begun anew: an earlier one, which ran ",
                  b->location);
    doctor_duration_add(to, b->age_ms);
    strbuf_add_cstr(to, " ago, has the same location");
    if (b->overtaken.n) {
        strbuf_add_cstr(to, ", and records of ");
        topics_add(to, &b->overtaken);
        strbuf_add_cstr(to, " were deleted before that one copied them");
    }
    advice_add(to, x, b, "if the earlier one is on another machine, run it now, and give each its own path");
}

/* shares_location: a backup of other topics has since run with the same location. */
static void backup_judge(const struct exam *x, struct exam_backup *b, bool shares_location,
                         struct findings *out)
{
    const char *sooner = shares_location ? "unless it was begun anew with other topics, run that backup now "
                                           "and more often, or raise the retention"
                                         : "run that backup now and more often, or raise the retention";
    struct strbuf *to = b->overtaken.n ? &out->text : &out->notes;
    b->state = b->overtaken.n           ? "overtaken"
               : b->endangered.n        ? "endangered"
               : b->age_ms > OVERDUE_MS ? "overdue"
               : b->retention_unknown   ? NULL
                                        : "ok";
    if (b->overtaken.n || b->endangered.n) {
        strbuf_add_cstr(to, b->overtaken.n ? "Records of " : "Retention will soon delete records of ");
        topics_add(to, b->overtaken.n ? &b->overtaken : &b->endangered);
        strbuf_printf(to,
                      b->overtaken.n ? " were deleted before the backup in %s copied them"
                                     : " that the backup in %s has not copied",
                      b->location);
        advice_add(to, x, b, sooner);
        out->counts[PROBLEM_BACKUP] += b->overtaken.n > 0;
    } else if (b->age_ms > OVERDUE_MS) {
        strbuf_printf(to, "The backup in %s has not run for ", b->location);
        doctor_duration_add(to, b->age_ms);
        advice_add(to, x, b, "check the job that runs it");
    }
}

static int backup_order(const void *a, const void *b)
{
    const struct exam_backup *x = a, *y = b;
    return x->time_ms != y->time_ms ? (x->time_ms < y->time_ms) - (x->time_ms > y->time_ms)
                                    : slice_cmp(x->group, y->group);
}

/* ---- backups that were begun anew ---- */
/* A backup that is begun anew has another id, and leaves its old group behind. */
struct candidate {
    struct exam_backup backup;
    struct group_offsets copied;
    bool shares_location; /* with a newer one */
    bool replaced;        /* that one also has all of its topics */
};

static int candidate_time_order(const void *a, const void *b)
{
    return backup_order(&((const struct candidate *)a)->backup, &((const struct candidate *)b)->backup);
}

static int candidate_location_order(const void *a, const void *b)
{
    const struct candidate *x = a, *y = b;
    int order = strcmp(x->backup.location, y->backup.location);
    return order ? order : candidate_time_order(a, b);
}

static int offset_topic_order(const void *a, const void *b)
{
    return slice_cmp(((const struct group_offset *)a)->tp.topic, ((const struct group_offset *)b)->tp.topic);
}

static void successors_find(struct candidate *v, int32_t n)
{
    struct candidate *newest = NULL;
    qsort(v, (size_t)n, sizeof *v, candidate_location_order);
    for (struct candidate *c = v; c < v + n; c++) {
        if (!newest || strcmp(newest->backup.location, c->backup.location) != 0) {
            newest = c;
            qsort(c->copied.v, (size_t)c->copied.n, sizeof *c->copied.v, offset_topic_order);
            continue;
        }
        c->shares_location = c->replaced = true;
        for (int32_t i = 0; i < c->copied.n && c->replaced; i++)
            c->replaced = bsearch(&c->copied.v[i], newest->copied.v, (size_t)newest->copied.n,
                                  sizeof *c->copied.v, offset_topic_order) != NULL;
    }
}

int32_t doctor_backups(struct admin *a, const struct exam *x, struct findings *out,
                       struct exam_backup **backups)
{
    struct group_listed *groups;
    int32_t groups_n, n = 0, current_n = 0;
    if (findings_described(out, EXAM_BACKUPS, doctor_groups_reachable(x)) ||
        findings_described(out, EXAM_BACKUPS, group_list(a, NULL, 0, NULL, 0, &groups, &groups_n)))
        return -1;
    struct candidate *v = arena_zalloc(&a->c.arena, (size_t)groups_n, sizeof *v);
    for (int32_t i = 0; i < groups_n; i++) {
        struct exam_backup *b = &v[n].backup;
        b->group = groups[i].id;
        if (!is_backup_group(groups[i].id) || !point_find(a, b, &v[n].copied, out)) continue;
        b->age_ms = max_i64(os_now_wall_ms() - b->time_ms, 0);
        retention_examine(a, b, &v[n++].copied, out);
    }
    successors_find(v, n);
    qsort(v, (size_t)n, sizeof *v, candidate_time_order);
    *backups = arena_zalloc(&a->c.arena, (size_t)n, sizeof **backups);
    for (struct candidate *c = v; c < v + n; c++)
        if (c->replaced) replaced_note(x, &c->backup, out);
        else {
            backup_judge(x, &c->backup, c->shares_location, out);
            (*backups)[current_n++] = c->backup;
        }
    return current_n;
}
