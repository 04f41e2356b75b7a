/* A reset has three steps: the partitions (--topic, --all-topics, --from-file), their new offsets (one of the
 * scenarios), and the commit. Rows come in the order of the reference's hash map, so that scripts see no
 * difference. */
#include "groups/group_reset.h"
#include "base/date.h"
#include "base/grow.h"
#include "base/hash.h"
#include "base/text.h"
#include "base/csv.h"
#include "connections/rk_tool.h"
#include "kp/offset_commit.h"
#include "os/blocking.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#define FILE_BYTES_MAX (64 << 20)
#define OFFSET_COMMIT_BY_NAME 9 /* later versions take topic ids */
#define ROW_SHOWN_BYTES_MAX 200
#define UNKNOWN_TOPIC "org.apache.kafka.common.errors.UnknownTopicOrPartitionException"

int datetime_parse(const char *s, int64_t *ms)
{
    struct date d;
    struct slice text = slice_cstr(s);
    while (text.n && text.p[text.n - 1] == ' ') text.n--;
    if (!date_parse(text, &d) || (d.parts & DATE_LOCAL) != DATE_LOCAL || d.irregular || d.compact ||
        memchr(text.p, ' ', text.n))
        return ERR_FORMAT;
    *ms = date_epoch_ms(&d);
    return 0;
}

int duration_parse(const char *s, int64_t *ms)
{
    bool minus = *s == '-', in_time = false;
    int64_t total = 0;
    if (*s == '-' || *s == '+') s++;
    if (toupper((unsigned char)*s++) != 'P' || !*s) return ERR_FORMAT;
    while (*s) {
        if (toupper((unsigned char)*s) == 'T' && !in_time) {
            in_time = true;
            s++;
            if (!*s) return ERR_FORMAT;
            continue;
        }
        char *end;
        double v = strtod(s, &end);
        if (end == s) return ERR_FORMAT;
        int64_t unit;
        switch (toupper((unsigned char)*end)) {
        case 'D':
            unit = in_time ? 0 : 86400000;
            break;
        case 'H':
            unit = in_time ? 3600000 : 0;
            break;
        case 'M':
            unit = in_time ? 60000 : 0;
            break;
        case 'S':
            unit = in_time ? 1000 : 0;
            break;
        default:
            unit = 0;
        }
        if (!unit) return ERR_FORMAT;
        total += (int64_t)(v * (double)unit);
        s = end + 1;
    }
    *ms = minus ? -total : total;
    return 0;
}

/* ---- partitions ---- */

static int partitions_count(struct admin *a, struct slice topic, int32_t *n)
{
    for (int32_t i = 0; a->batch && i < a->batch->topics.n; i++) {
        if (!slice_eq(a->batch->topics.v[i].tp.topic, topic)) continue;
        *n = a->batch->topics.v[i].tp.part;
        return 0;
    }

    struct kp_metadata_response m;
    strbuf_reset(&a->why);
    int rc = caller_metadata(&a->c, &topic, 1, &m, &a->why);
    if (rc) {
        admin_note_failure(a, rc);
        return rc;
    }
    int16_t code = m.topics_n == 1 ? m.topics[0].error_code : (int16_t)KERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (code) return admin_fail_code(a, code, slice_cstr(group_error_text(code)));
    *n = m.topics[0].partitions_n;
    if (a->batch) (void)group_offset_add(a, &a->batch->topics, (struct topic_part){topic, *n});
    return 0;
}

/* Asks once for all topics that the groups have offsets in. partitions_count asks again for any that fail. */
static void partition_counts_prefetch(struct admin *a)
{
    struct group_offsets *expected = &a->batch->expected;
    if (expected->n) qsort(expected->v, (size_t)expected->n, sizeof *expected->v, topic_part_cmp);
    struct slice *names = arena_zalloc(&a->c.arena, (size_t)expected->n + 1, sizeof *names);
    struct kp_metadata_response m;
    int32_t n = 0;
    for (int32_t i = 0; i < expected->n; i++)
        if (!n || !slice_eq(names[n - 1], expected->v[i].tp.topic)) names[n++] = expected->v[i].tp.topic;
    if (!n || caller_metadata(&a->c, names, n, &m, &a->why)) return;
    for (const struct kp_metadata_response_topic *t = m.topics; t < m.topics + m.topics_n; t++)
        if (!t->error_code)
            (void)group_offset_add(a, &a->batch->topics, (struct topic_part){t->name, t->partitions_n});
}

static int add_whole_topic(struct admin *a, struct slice topic, struct group_offsets *out)
{
    int32_t n = 0;
    int rc = partitions_count(a, topic, &n);
    for (int32_t p = 0; p < n; p++) (void)group_offset_add(a, out, (struct topic_part){topic, p});
    return rc;
}

int group_topic_arg(struct admin *a, const char *text, struct group_offsets *out)
{
    const char *colon = strchr(text, ':');
    if (!colon) return add_whole_topic(a, slice_cstr(text), out);
    struct slice topic = slice_of(text, (size_t)(colon - text));
    if (!topic.n || !colon[1])
        tool_usage_error("Invalid topic arg '%s', expected topic name and partitions", text);
    for (const char *p = colon + 1; *p;) {
        const char *end = p;
        int64_t part = text_take_i64(&end, -1);
        if ((*end && *end != ',') || part < 0 || part > INT32_MAX)
            tool_usage_error("Invalid partition '%.*s' specified in topic arg '%s''", (int)strcspn(p, ","), p,
                             text);
        (void)group_offset_add(a, out, (struct topic_part){topic, (int32_t)part});
        p = end + (*end == ',');
    }
    return 0;
}

/* Partitions without an answer do not exist, as far as a reset goes. Any other error ends it: an offset that
 * is not known would be committed as -1, which removes the commit. */
static int check_answers(struct admin *a, const struct group_offsets *o)
{
    struct strbuf list;
    strbuf_init(&list);
    for (int32_t i = 0; i < o->n; i++)
        if (o->v[i].error == KERR_UNKNOWN_TOPIC_OR_PARTITION)
            strbuf_printf(&list, "%s%.*s-%d", list.n ? "," : "", (int)o->v[i].tp.topic.n,
                          (const char *)o->v[i].tp.topic.p, o->v[i].tp.part);
    int rc = list.n ? admin_fail(a, UNKNOWN_TOPIC, "The partitions \"%s\" do not exist", list.s) : 0;
    strbuf_fini(&list);
    for (int32_t i = 0; i < o->n && rc == 0; i++)
        if (o->v[i].error) rc = admin_fail_code(a, o->v[i].error, (struct slice){0});
    return rc;
}

/* As in Kafka, --all-topics means only the partitions with a commit. `committed` is sorted. */
static void left_out_warn(struct admin *a, const struct group_offsets *committed)
{
    for (int32_t from = 0, to = 0; from < committed->n; from = to) {
        struct slice topic = committed->v[from].tp.topic;
        int32_t n = 0;
        while (to < committed->n && slice_eq(committed->v[to].tp.topic, topic)) to++;
        if (partitions_count(a, topic, &n) == 0 && n > to - from)
            fprintf(
                stderr,
                "WARNING: --all-topics leaves out %d of the %d partitions of %.*s, which have no committed "
                "offset. To reset them too, use --topic.\n",
                n - (to - from), n, SHOWN(topic));
    }
}

static int scope(struct admin *a, const struct cli_option *o, const struct group_offsets *committed,
                 struct group_offsets *out)
{
    const struct cli_option *topics = cli_each(o, "topic");
    int rc = 0;
    if (cli_given(o, "all-topics")) {
        for (int32_t i = 0; i < committed->n; i++) (void)group_offset_add(a, out, committed->v[i].tp);
        left_out_warn(a, committed);
        return 0;
    }
    if (!topics->n) tool_usage_error("One of the reset scopes should be defined: --all-topics, --topic.");
    for (int i = 0; i < topics->n && rc == 0; i++) rc = group_topic_arg(a, topics->values[i], out);
    struct topic_part twice;
    if (rc == 0 && group_offsets_merge(out, &twice))
        rc = admin_fail(a, "java.lang.IllegalStateException", "Duplicate key %.*s-%d: --topic names it twice",
                        (int)twice.topic.n, (const char *)twice.topic.p, twice.part);
    return rc;
}

static uint32_t bucket(struct topic_part tp, uint32_t buckets)
{
    uint32_t h = 31 * (31 + (uint32_t)tp.part) + (uint32_t)java_string_hash(tp.topic);
    return (h ^ h >> 16) & (buckets - 1);
}

void group_plan_order(struct group_offsets *plan)
{
    uint32_t buckets = java_map_buckets(plan->n, 16);
    struct group_offset *out = xcalloc((size_t)plan->n + 1, sizeof *out);
    size_t *at = xcalloc((size_t)buckets + 1, sizeof *at);
    for (int32_t i = 0; i < plan->n; i++) at[bucket(plan->v[i].tp, buckets) + 1]++;
    for (uint32_t i = 0; i < buckets; i++) at[i + 1] += at[i];
    for (int32_t i = 0; i < plan->n; i++) out[at[bucket(plan->v[i].tp, buckets)]++] = plan->v[i];
    if (plan->n) memcpy(plan->v, out, (size_t)plan->n * sizeof *out);
    free(out);
    free(at);
}

/* ---- new offsets: group_offset.committed becomes the offset to set ---- */

static int64_t bounded(int64_t want, int64_t earliest, int64_t latest, struct topic_part tp)
{
    int64_t use = want > latest ? latest : want < earliest ? earliest : want;
    if (use != want)
        rk_say("WARN",
               "New offset (%lld) is %s offset for topic partition %.*s-%d. Value will be set to %lld. "
               "(org.apache.kafka.tools.GroupOffsetsResetter)",
               (long long)want, want > latest ? "higher than latest" : "lower than earliest", (int)tp.topic.n,
               (const char *)tp.topic.p, tp.part, (long long)use);
    return use;
}

int group_plan_ask(struct admin *a, struct group_offsets *plan, int64_t time)
{
    int rc = offsets_of_partitions(a, plan, time);
    return rc ? rc : check_answers(a, plan);
}

int group_plan_bound(struct admin *a, struct group_offsets *plan)
{
    int64_t *earliest = xcalloc((size_t)plan->n + 1, sizeof *earliest);
    int rc = group_plan_ask(a, plan, TIME_EARLIEST);
    for (int32_t i = 0; i < plan->n; i++) earliest[i] = plan->v[i].answer;
    if (rc == 0) rc = group_plan_ask(a, plan, TIME_LATEST);
    for (int32_t i = 0; i < plan->n && rc == 0; i++)
        plan->v[i].committed = bounded(plan->v[i].committed, earliest[i], plan->v[i].answer, plan->v[i].tp);
    free(earliest);
    return rc;
}

static int set_answers(struct admin *a, struct group_offsets *plan, int64_t time)
{
    int rc = group_plan_ask(a, plan, time);
    for (int32_t i = 0; i < plan->n && rc == 0; i++) plan->v[i].committed = plan->v[i].answer;
    return rc;
}

static int to_time(struct admin *a, struct group_offsets *plan, int64_t ms)
{
    int64_t *latest = xcalloc((size_t)plan->n + 1, sizeof *latest);
    int rc = group_plan_ask(a, plan, TIME_LATEST);
    for (int32_t i = 0; i < plan->n; i++) latest[i] = plan->v[i].answer;
    if (rc == 0) rc = group_plan_ask(a, plan, max_i64(ms, 0));
    for (int32_t i = 0; i < plan->n && rc == 0; i++) {
        struct group_offset *g = &plan->v[i];
        if (g->answer < 0)
            fprintf(report_remarks(),
                    "\nWarn: Partition %d from topic %.*s is empty. Falling back to latest known offset.\n",
                    g->tp.part, (int)g->tp.topic.n, (const char *)g->tp.topic.p);
        g->committed = g->answer < 0 ? latest[i] : g->answer;
    }
    free(latest);
    return rc;
}

static int shift(struct admin *a, struct group_offsets *plan, const struct group_offsets *committed,
                 int64_t by)
{
    for (int32_t i = 0; i < plan->n; i++) {
        const struct group_offset *c = group_offset_find(committed, plan->v[i].tp);
        if (!c)
            tool_usage_error(
                "Cannot shift offset for partition %.*s-%d since there is no current committed offset",
                (int)plan->v[i].tp.topic.n, (const char *)plan->v[i].tp.topic.p, plan->v[i].tp.part);
        plan->v[i].committed = c->committed + by;
    }
    return group_plan_bound(a, plan);
}

static int to_current(struct admin *a, struct group_offsets *plan, const struct group_offsets *committed)
{
    int rc = set_answers(a, plan, TIME_LATEST);
    for (int32_t i = 0; i < plan->n && rc == 0; i++) {
        const struct group_offset *c = group_offset_find(committed, plan->v[i].tp);
        if (c) plan->v[i].committed = c->committed;
    }
    return rc;
}

/* A row's numbers behind the topic. */
static bool row_numbers(const struct slice *field, int64_t *part, int64_t *offset)
{
    return text_i64(field[0], part) && text_i64(field[1], offset) && *offset >= 0 && *part >= 0 &&
           *part <= INT32_MAX;
}

static int refuse_row(struct admin *a, const char *path, const struct csv *c, bool groups)
{
    struct strbuf row;
    strbuf_init(&row);
    text_add_printable(&row, slice_of(c->row.p, min_size(c->row.n, ROW_SHOWN_BYTES_MAX)));
    int rc = admin_fail(a, "java.lang.IllegalArgumentException",
                        "%s:%d: %stopic,partition,offset was expected, not '%s'", path, c->line,
                        groups ? "group," : "", strbuf_cstr(&row));
    strbuf_fini(&row);
    return rc;
}

/* ---- the file of --from-file ---- */
struct row {
    struct slice group;
    struct group_offset to;
    int at;
};
struct rows {
    struct row *v;
    int n, cap;
    bool grouped; /* else all are the one group's */
};

static int row_cmp(const void *pa, const void *pb)
{
    const struct row *a = pa, *b = pb;
    int by_group = slice_cmp(a->group, b->group);
    return by_group ? by_group : a->at - b->at;
}

/* topic,partition,offset or, with a group before them, group,topic,partition,offset: what an export of
 * several groups looks like. The first row tells which. */
static int read_rows(struct admin *a, const char *path, struct slice file, bool several, struct rows *out)
{
    struct csv c;
    struct slice field[4];
    int first = several ? 1 : -1;
    csv_init(&c, file);
    for (int n; (n = csv_row(&c, &a->c.arena, field, 4)) != 0;) {
        int64_t part, offset;
        if (first < 0) first = n == 4;
        if (n != first + 3 || !row_numbers(field + first + 1, &part, &offset))
            return refuse_row(a, path, &c, first);
        out->v = grown(out->v, out->n, &out->cap, sizeof *out->v);
        out->v[out->n] = (struct row){.at = out->n, .group = first ? field[0] : (struct slice){0}};
        out->v[out->n].to.tp = (struct topic_part){field[first], (int32_t)part};
        out->v[out->n++].to.committed = offset;
    }
    out->grouped = first > 0;
    if (out->n) qsort(out->v, (size_t)out->n, sizeof *out->v, row_cmp);
    return 0;
}

static int read_file(struct admin *a, const char *path, bool several, struct rows *out)
{
    struct strbuf file = {0}, text = {0}, why = {0};
    int rc = os_read_file(NULL, path, FILE_BYTES_MAX, &file);
    if (rc) rc = admin_fail(a, "java.nio.file.NoSuchFileException", "%s", path);
    else if (text_decode(strbuf_slice(&file), NULL, &text, &why))
        rc = admin_fail(a, "java.nio.charset.MalformedInputException", "%s:%s", path, strbuf_cstr(&why));
    else rc = read_rows(a, path, arena_slice_dup(&a->c.arena, strbuf_slice(&text)), several, out);
    strbuf_fini(&why);
    strbuf_fini(&file);
    strbuf_fini(&text);
    return rc;
}

/* The first row that is not before the group's. */
static int first_row(const struct rows *rows, struct slice group)
{
    int from = 0, to = rows->n;
    while (from < to) {
        int middle = from + (to - from) / 2;
        if (slice_cmp(rows->v[middle].group, group) < 0) from = middle + 1;
        else to = middle;
    }
    return from;
}

static int from_file(struct admin *a, const struct rows *rows, struct slice group, struct group_offsets *plan)
{
    struct topic_part twice;
    struct slice named = rows->grouped ? group : (struct slice){0};
    for (int i = first_row(rows, named); i < rows->n && slice_eq(rows->v[i].group, named); i++)
        group_offset_add(a, plan, rows->v[i].to.tp)->committed = rows->v[i].to.committed;
    if (!plan->n)
        fprintf(report_remarks(), "\nError: No reset plan for group %.*s found.\n", (int)group.n,
                (const char *)group.p);
    (void)group_offsets_merge(plan, &twice); /* the last row of a partition counts */
    return group_plan_bound(a, plan);
}

int group_plan_read(struct admin *a, const char *path, struct slice group, struct group_offsets *plan)
{
    struct rows rows = {0};
    struct topic_part twice;
    int rc = read_file(a, path, false, &rows);
    for (int i = 0; rc == 0 && i < rows.n; i++)
        if (!rows.grouped || slice_eq(rows.v[i].group, group))
            *group_offset_add(a, plan, rows.v[i].to.tp) = rows.v[i].to;
    free(rows.v);
    (void)group_offsets_merge(plan, &twice);
    if (plan->n) qsort(plan->v, (size_t)plan->n, sizeof *plan->v, topic_part_cmp);
    return rc;
}

static const char *const scenarios[] = {"to-datetime", "by-duration", "to-latest", "to-current",
                                        "to-earliest", "to-offset",   "shift-by",  "from-file"};

static int64_t number(const struct cli_option *o, const char *name)
{
    int64_t n;
    if (!parse_i64(cli_value(o, name), &n))
        tool_usage_error("Cannot parse argument '%s' of option %s", cli_value(o, name), name);
    return n;
}

bool group_reset_reports(const struct cli_option *o)
{
    return cli_given(o, "reset-offsets") && !cli_given(o, "export");
}

void group_reset_idle(const struct cli_option *o)
{
    static const char *const topics[] = {"topic", "input-topic", "delete-internal-topic"};
    for (size_t i = 0; i < NELEMS(scenarios); i++) cli_ignore(o, scenarios[i], "without any group");
    for (size_t i = 0; i < NELEMS(topics); i++) cli_ignore(o, topics[i], "without any group");
}

int group_plan_fill(struct admin *a, const struct cli_option *o, const struct group_offsets *committed,
                    struct group_offsets *plan)
{
    int64_t ms;
    for (size_t i = 0; !plan->n && i < NELEMS(scenarios); i++)
        cli_ignore(o, scenarios[i], "on a group that has no offsets");
    if (!plan->n) return 0;
    group_plan_order(plan); /* warnings come in this order, too */
    if (cli_given(o, "to-earliest")) return set_answers(a, plan, TIME_EARLIEST);
    if (cli_given(o, "to-latest")) return set_answers(a, plan, TIME_LATEST);
    if (cli_given(o, "to-current")) return to_current(a, plan, committed);
    if (cli_given(o, "shift-by")) return shift(a, plan, committed, number(o, "shift-by"));
    if (cli_given(o, "to-offset")) {
        for (int32_t i = 0; i < plan->n; i++) plan->v[i].committed = number(o, "to-offset");
        return group_plan_bound(a, plan);
    }
    if (cli_given(o, "to-datetime")) {
        if (datetime_parse(cli_value(o, "to-datetime"), &ms))
            return admin_fail(a, "java.text.ParseException",
                              "Error parsing timestamp. It does not match any expected format: %s",
                              cli_value(o, "to-datetime"));
        return to_time(a, plan, ms);
    }
    if (duration_parse(cli_value(o, "by-duration"), &ms))
        return admin_fail(a, "java.time.format.DateTimeParseException",
                          "Text cannot be parsed to a Duration");
    return to_time(a, plan, (a->batch ? a->batch->began_ms : os_now_wall_ms()) - ms);
}

int group_plan_confine(struct admin *a, const struct cli_option *topics, const struct group_offsets *plan)
{
    struct group_offsets named = {0};
    for (int i = 0; i < topics->n; i++) {
        int rc = group_topic_arg(a, topics->values[i], &named);
        if (rc) return rc;
    }
    if (named.n) qsort(named.v, (size_t)named.n, sizeof *named.v, topic_part_cmp);

    for (int32_t i = 0; topics->n && i < plan->n; i++)
        if (!group_offset_find(&named, plan->v[i].tp))
            return admin_fail(a, "java.lang.IllegalArgumentException",
                              "The file has %.*s-%d, which --%s does not name", SHOWN(plan->v[i].tp.topic),
                              plan->v[i].tp.part, topics->name);
    return 0;
}

static int plan_group(struct admin *a, const struct cli_option *o, const struct rows *rows,
                      struct slice group, const struct group_offsets *committed, struct group_offsets *plan)
{
    if (cli_given(o, "from-file")) {
        int rc = from_file(a, rows, group, plan);
        return rc ? rc : group_plan_confine(a, cli_each(o, "topic"), plan);
    }
    int rc = scope(a, o, committed, plan);
    return rc ? rc : group_plan_fill(a, o, committed, plan);
}

int group_plan_import(struct admin *a, const char *path, bool several, struct slice group,
                      struct group_offsets *plan)
{
    struct rows rows = {0};
    int rc = read_file(a, path, several, &rows);
    if (rc == 0) rc = from_file(a, &rows, group, plan);
    free(rows.v);
    return rc;
}

/* ---- commit and rows ---- */

static void unset_print(const struct group_offsets *old, const struct group_offsets *plan)
{
    struct strbuf names = {0};
    for (int32_t i = 0; old->n && i < plan->n; i++) {
        const struct topic_part *tp = &plan->v[i].tp;
        const struct group_offset *was = group_offset_find(old, *tp);
        if (!was || was->committed < 0)
            strbuf_printf(&names, " %.*s:%d", (int)tp->topic.n, (const char *)tp->topic.p, tp->part);
    }
    fflush(stdout);
    if (names.n)
        fprintf(stderr, "These partitions had no position; --delete-offsets removes the new ones:%s\n",
                names.s);
    strbuf_fini(&names);
}

void group_undo_print(const struct cli_option *o, const char *tool, struct slice group,
                      const struct group_offsets *old, const struct group_offsets *plan)
{
    struct strbuf line = {0};
    for (int32_t i = 0; i < plan->n; i++) {
        const struct group_offset *was = group_offset_find(old, plan->v[i].tp);
        if (!was || was->committed < 0 || was->committed == plan->v[i].committed) continue;
        text_add_shell_word(&line, was->tp.topic);
        strbuf_printf(&line, ",%d,%lld", was->tp.part, (long long)was->committed);
    }
    unset_print(old, plan);
    if (!line.n) return;
    strbuf_printf(&line, " | moldau %s", tool);
    for (; o->name; o++) {
        bool is_login = strcmp(o->name, "command-config") == 0 || strcmp(o->name, "config-file") == 0;
        if (!o->n || (!is_login && strcmp(o->name, "bootstrap-server") != 0)) continue;
        strbuf_printf(&line, " --%s", is_login ? "command-config" : o->name);
        text_add_shell_word(&line, slice_cstr(o->values[o->n - 1]));
    }
    strbuf_add_cstr(&line, " --group");
    text_add_shell_word(&line, group);
    fflush(stdout);
    fprintf(
        stderr,
        "To put the old positions back: printf '%%s\\n'%s --reset-offsets --from-file /dev/stdin --execute\n",
        line.s);
    strbuf_fini(&line);
}

/* A probe names partitions that do not exist, which a broker notices only after it has checked the rights. */
static const struct kp_offset_commit_request *plan_request(struct admin *a, const struct group_state *g,
                                                           const struct group_offsets *plan, bool probe)
{
    struct kp_offset_commit_request req;
    kp_offset_commit_request_init(&req);
    req.group_id = g->id;
    req.generation_id_or_member_epoch = -1;
    req.member_id = KP_EMPTY;
    req.retention_time_ms = -1;
    req.topics = arena_zalloc(&a->c.arena, (size_t)plan->n + 1, sizeof *req.topics);
    struct kp_offset_commit_request_partition *next =
        arena_zalloc(&a->c.arena, (size_t)plan->n + 1, sizeof *next);
    struct group_offset *v = arena_zalloc(&a->c.arena, (size_t)plan->n + 1, sizeof *v);
    memcpy(v, plan->v, (size_t)plan->n * sizeof *v);
    qsort(v, (size_t)plan->n, sizeof *v, topic_part_cmp); /* one entry a topic */
    for (int32_t i = 0; i < plan->n; i++) {
        if (!i || !slice_eq(v[i].tp.topic, v[i - 1].tp.topic)) {
            req.topics[req.topics_n].name = v[i].tp.topic;
            req.topics[req.topics_n++].partitions = next;
        }
        req.topics[req.topics_n - 1].partitions_n++;
        *next++ = (struct kp_offset_commit_request_partition){.partition_index =
                                                                  probe ? INT32_MAX - i : v[i].tp.part,
                                                              .committed_offset = v[i].committed,
                                                              .committed_leader_epoch = -1,
                                                              .committed_metadata = KP_EMPTY};
    }
    return memcpy(arena_alloc(&a->c.arena, sizeof req), &req, sizeof req);
}

static int plan_send(struct admin *a, const struct group_state *g, const struct group_offsets *plan)
{
    struct kp_offset_commit_response resp;
    int rc = group_call(a, g->coordinator, KP_API_OFFSET_COMMIT, OFFSET_COMMIT_BY_NAME,
                        plan_request(a, g, plan, false), &resp);
    for (int32_t i = 0; rc == 0 && i < resp.topics_n; i++)
        for (int32_t k = 0; rc == 0 && k < resp.topics[i].partitions_n; k++)
            if (resp.topics[i].partitions[k].error_code)
                rc = admin_fail_code(a, resp.topics[i].partitions[k].error_code,
                                     slice_cstr(group_error_text(resp.topics[i].partitions[k].error_code)));
    return rc;
}

int group_plan_commit(struct admin *a, const struct cli_option *o, const struct group_state *g,
                      const struct group_offsets *plan)
{
    struct group_offsets old = {0};
    int rc = group_committed(a, g->id, g->coordinator, &old);
    if (rc == 0 || rc == ERR_GROUP_ID_NOT_FOUND) rc = plan_send(a, g, plan);
    group_undo_print(o, "consumer-groups", g->id, &old,
                     plan); /* a failure may concern only some partitions */
    return rc;
}

struct commit {
    const struct group_state *group;
    const struct group_offsets *plan;
    struct group_offsets old;
    struct client_call *call;
};

static void commit_prefetch(struct admin *a, struct commit *c, bool probe)
{
    c->call = caller_prefetch(&a->c, c->group->coordinator, KP_API_OFFSET_COMMIT, OFFSET_COMMIT_BY_NAME,
                              plan_request(a, c->group, c->plan, probe));
}

static bool probe_passed(const struct kp_offset_commit_response *r)
{
    for (int32_t i = 0; r && i < r->topics_n; i++)
        for (int32_t k = 0; k < r->topics[i].partitions_n; k++)
            if (r->topics[i].partitions[k].error_code != KERR_UNKNOWN_TOPIC_OR_PARTITION) return false;
    return r != NULL;
}

/* A reset stops at the first group that fails. So this sends only the commits before the first one that would
 * be refused, and returns their number. */
static int commits_overlap(struct admin *a, const struct cli_option *o, struct commit *v, int n)
{
    int ready = 0;
    for (int i = 0; i < n; i++) {
        commit_prefetch(a, &v[i], true);
        group_committed_prefetch(a, v[i].group->id, v[i].group->coordinator);
    }
    caller_prefetch_wait(&a->c);
    for (; ready < n && probe_passed(caller_response(v[ready].call)); ready++) {
        int rc = group_committed(a, v[ready].group->id, v[ready].group->coordinator, &v[ready].old);
        if (rc && rc != ERR_GROUP_ID_NOT_FOUND) break;
    }

    for (int i = 0; i < ready; i++) {
        /* Beforehand, since a signal may end the command at any time. */
        group_undo_print(o, "consumer-groups", v[i].group->id, &v[i].old, v[i].plan);
        commit_prefetch(a, &v[i], false);
    }
    caller_prefetch_wait(&a->c);
    return ready;
}

static int plans_commit(struct admin *a, const struct cli_option *o, const struct group_state *groups,
                        const struct group_offsets *plans, int groups_n)
{
    struct commit *v = arena_zalloc(&a->c.arena, (size_t)groups_n, sizeof *v);
    int n = 0, rc = 0;
    for (int i = 0; i < groups_n; i++)
        if (plans[i].n) v[n++] = (struct commit){.group = &groups[i], .plan = &plans[i]};

    int overlapped = n > 1 ? commits_overlap(a, o, v, n) : 0;
    for (int i = 0; i < overlapped && rc == 0; i++) rc = plan_send(a, v[i].group, v[i].plan);
    for (int i = overlapped; i < n && rc == 0; i++) rc = group_plan_commit(a, o, v[i].group, v[i].plan);
    caller_prefetch_end(&a->c);
    return rc;
}

void group_plans_print(const struct slice *groups, const struct group_offsets *plans, int n)
{
    int group_w = 15, topic_w = 15;
    for (int i = 0; i < n; i++) {
        if ((int)groups[i].n > group_w) group_w = (int)groups[i].n;
        for (int32_t k = 0; k < plans[i].n; k++)
            if ((int)plans[i].v[k].tp.topic.n > topic_w) topic_w = (int)plans[i].v[k].tp.topic.n;
    }
    printf("\n%-*s %-*s %-10s %s", group_w, "GROUP", topic_w, "TOPIC", "PARTITION", "NEW-OFFSET");
    for (int i = 0; i < n; i++)
        for (int32_t k = 0; k < plans[i].n; k++) {
            const struct group_offset *g = &plans[i].v[k];
            printf("\n%-*.*s %-*.*s %-10d %lld", group_w, SHOWN(groups[i]), topic_w, SHOWN(g->tp.topic),
                   g->tp.part, (long long)g->committed);
        }
    printf("\n");
}

void group_plans_report(json_t *json, const struct cli_option *o, const struct slice *groups,
                        const struct group_offsets *plans, int n)
{
    for (int i = 0; i < n; i++) {
        json_t *offsets = json_array();
        for (const struct group_offset *x = plans[i].v; x && x < plans[i].v + plans[i].n; x++)
            report_add(offsets, "{s:o, s:i, s:o}", "topic", report_text(x->tp.topic), "partition", x->tp.part,
                       "new_offset", report_number(x->committed));
        report_add(json, "{s:o, s:b, s:o}", "group", report_text(groups[i]), "executed",
                   cli_given(o, "execute") && plans[i].n, "offsets", offsets);
    }
}

bool group_plans_changed_any(const json_t *json)
{
    for (size_t i = 0; i < json_array_size(json); i++)
        if (json_is_true(json_object_get(json_array_get(json, i), "executed"))) return true;
    return false;
}

/* The reference's CSV writer quotes what needs it and, without looking, whatever is longer than 24
 * characters. */
static void print_field(struct slice s)
{
    bool quote = s.n > 24;
    for (size_t i = 0; i < s.n; i++)
        quote = quote || s.p[i] == ',' || s.p[i] == '"' || s.p[i] < ' ' ||
                (s.p[i] == ' ' && (i == 0 || i + 1 == s.n));
    if (quote) putchar('"');
    for (size_t i = 0; i < s.n; i++) {
        if (s.p[i] == '"') putchar('"');
        putchar(s.p[i]);
    }
    if (quote) putchar('"');
    putchar(',');
}

void group_plans_export(const struct slice *groups, const struct group_offsets *plans, int n, bool grouped)
{
    for (int i = 0; i < n; i++)
        for (int32_t k = 0; k < plans[i].n; k++) {
            const struct group_offset *g = &plans[i].v[k];
            if (grouped) print_field(groups[i]);
            print_field(g->tp.topic);
            printf("%d,%lld\n", g->tp.part, (long long)g->committed);
        }
    printf("\n");
}

static int reset_plan(struct admin *a, const struct cli_option *o, const struct rows *rows,
                      struct slice group, struct group_state *g, struct group_offsets *plan, int *code)
{
    struct group_offsets committed;
    int rc = group_describe(a, group, g);
    if (rc == ERR_GROUP_ID_NOT_FOUND) g->state = slice_cstr("Dead"); /* a commit makes it */
    else if (rc) return rc;
    if (!slice_eq_cstr(g->state, "Empty") && !slice_eq_cstr(g->state, "Dead")) {
        fprintf(report_remarks(),
                "\nError: Assignments can only be reset if the group '%.*s' is inactive, but the current "
                "state is %.*s.\n",
                (int)group.n, (const char *)group.p, (int)g->state.n, (const char *)g->state.p);
        *code = 1;
        return 0;
    }
    rc = group_committed(a, group, g->coordinator, &committed);
    if (rc == ERR_GROUP_ID_NOT_FOUND) rc = 0;
    if (rc == 0) rc = plan_group(a, o, rows, group, &committed, plan);
    if (rc) return rc;
    if (!plan->n && cli_given(o, "from-file") && cli_given(o, "group")) *code = 1;
    group_plan_order(plan);
    return 0;
}

int group_selection(struct admin *a, const struct cli_option *o, struct slice **ids, int *n)
{
    const struct cli_option *given = cli_each(o, "group");
    if (cli_given(o, "all-groups")) return group_list_ids(a, ids, n);

    *ids = arena_zalloc(&a->c.arena, (size_t)given->n + 1, sizeof **ids);
    *n = 0;
    for (int i = 0; i < given->n; i++) {
        int first = 0;
        while (strcmp(given->values[first], given->values[i]) != 0) first++;
        if (first == i) (*ids)[(*n)++] = slice_cstr(given->values[i]);
    }
    return 0;
}

int group_reset(struct admin *a, const struct cli_option *o, json_t *json, int *code)
{
    const struct cli_option *g = cli_each(o, "group");
    int given = 0, rc = 0;
    for (size_t i = 0; i < NELEMS(scenarios); i++) given += cli_given(o, scenarios[i]);
    if (!given)
        tool_usage_error("Option '[reset-offsets]' requires one of the following scenarios: [[to-datetime], "
                         "[by-duration], [to-latest], [to-current], [to-earliest], "
                         "[to-offset], [shift-by], [from-file]]");
    if (given > 1) tool_usage_error("Only one of the reset scenarios may be given");
    if (cli_given(o, "shift-by")) (void)number(o, "shift-by");
    if (cli_given(o, "to-offset")) (void)number(o, "to-offset");
    if (cli_given(o, "execute") && cli_given(o, "dry-run"))
        tool_usage_error("Option [reset-offsets] only accepts one of [execute] and [dry-run]");
    if (!cli_given(o, "execute") && !cli_given(o, "dry-run"))
        fprintf(stderr, "WARN: No action will be performed as the --execute option is missing. In version "
                        "5.0, this command will require either --dry-run or --execute to be "
                        "specified. You should add the --dry-run option explicitly if you are scripting this "
                        "command and want to keep the current default behavior without "
                        "prompting.\n");
    int n;
    struct slice *groups;
    if ((rc = group_selection(a, o, &groups, &n)) != 0) return rc;
    java_map_sort(groups, n, 16);
    struct group_offsets *plans = arena_zalloc(&a->c.arena, (size_t)n + 1, sizeof *plans);
    struct rows rows = {0};
    if (cli_given(o, "from-file")) rc = read_file(a, cli_value(o, "from-file"), n > 1, &rows);
    if (!n) group_reset_idle(o);

    /* Nothing is committed unless --dry-run would have shown the whole plan. */
    struct group_state *states = arena_zalloc(&a->c.arena, (size_t)n + 1, sizeof *states);
    if (rc == 0) group_batch_begin(a, groups, n, true);
    if (a->batch && !cli_given(o, "all-topics")) a->batch->expected = (struct group_offsets){0};
    if (a->batch) partition_counts_prefetch(a);
    for (int i = 0; a->batch && i < rows.n; i++)
        (void)group_offset_add(a, &a->batch->expected, rows.v[i].to.tp);
    for (int i = 0; i < n && rc == 0; i++)
        rc = reset_plan(a, o, &rows, groups[i], &states[i], &plans[i], code);
    group_batch_end(a);
    free(rows.v);
    if (rc == 0 && cli_given(o, "execute")) rc = plans_commit(a, o, states, plans, n);
    if (rc) return rc;
    if (json) group_plans_report(json, o, groups, plans, n);
    else if (cli_given(o, "export")) group_plans_export(groups, plans, n, g->n != 1);
    else group_plans_print(groups, plans, n);
    return 0;
}
