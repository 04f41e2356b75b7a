/* moldau mirror: creates, describes and ends mirrors (docs/MIRRORING.md). The brokers do the copying. */
#include "mirroring/mirror_int.h"
#include "base/backoff.h"
#include "base/text.h"
#include "cli/commands.h"
#include "options/usage.h"
#include "os/blocking.h"
#include "output/report.h"
#include "output/table.h"

#include <stdio.h>
#include <stdlib.h>

#define TIMEOUT_S 60
#define POLL_MS 50
#define QUIET_MS 250    /* a promotion wants the source's ends unchanged for so long */
#define FIRST_ROUNDS 10 /* a new mirror's groups may have no coordinator in the first ones */
#define SETTLE_MS 10000
#define LAST_ROUND_MS 2000 /* a failover waits no longer for a source that has just answered */

typedef const struct kp_describe_mirrors_response_description description;

struct tool {
    struct admin a;
    const struct cli_option *options;
    const char *name;
    int64_t deadline_ms;
};

static _Noreturn void die(const struct tool *t)
{
    cli_die("%s", strbuf_cstr(&t->a.why));
}

static void print_lines(const char *prefix, struct slice lines)
{
    for (struct slice line; (line = text_take_until(&lines, '\n')).n;)
        printf("%s%.*s\n", prefix, MIRROR_TEXT(line));
}

/* ---- requests ---- */
static int16_t alter_code(const void *resp)
{
    return ((const struct kp_alter_mirror_response *)resp)->error_code;
}

static void alter(struct tool *t, enum mirror_action action, struct kp_alter_mirror_request *q)
{
    struct kp_alter_mirror_request plain;
    struct kp_alter_mirror_response r;
    if (!q) kp_alter_mirror_request_init(q = &plain);
    q->action = (int8_t)action;
    q->name = slice_cstr(t->name);
    do {
        int rc = admin_decide(&t->a, KP_API_ALTER_MIRROR, q, &r, alter_code);
        if (rc == ERR_UNSUPPORTED_VERSION) cli_die("The broker runs Apache Kafka, which has no mirrors.");
        if (rc) die(t);
        if (r.error_code)
            cli_die("Mirror %s: %.*s", t->name,
                    MIRROR_TEXT(r.error_message.p ? r.error_message
                                                  : slice_cstr(kafka_error_text(r.error_code))));
    } while (r.topics_left > 0);
}

static description *describe_one(struct tool *t)
{
    struct kp_describe_mirrors_response r;
    if (mirrors_describe(&t->a, t->name, false, &r)) die(t);
    if (r.mirrors_n != 1) cli_die("There is no mirror %s.", t->name);
    return r.mirrors;
}

/* Has the coordinator compare the mirror with its source. Returns NULL if none does so in time. Earlier
 * responses are freed. */
static description *synchronize(struct tool *t)
{
    for (;; os_sleep_ms(POLL_MS)) {
        struct kp_describe_mirrors_response r;
        caller_forget(&t->a.c);
        int rc = mirrors_describe(&t->a, t->name, true, &r);
        if (rc == 0 && r.mirrors_n == 1 && r.mirrors->behind.p) return r.mirrors;
        if (rc == ERR_CLUSTER_AUTHORIZATION_FAILED || rc == ERR_UNSUPPORTED_VERSION) die(t);
        if (os_now_mono_ms() >= t->deadline_ms) return NULL;
    }
}

/* Producers do not retry the error of a read-only topic, so every broker should have heard of the end. */
static void await_writable(struct tool *t)
{
    const struct kp_mirror_status_request q = {.name = slice_cstr(t->name), .lagging = -1};
    int64_t until_ms = os_now_mono_ms() + SETTLE_MS;
    struct kp_metadata_response nodes;
    if (caller_metadata(&t->a.c, NULL, 0, &nodes, &t->a.why)) return;
    for (int32_t i = 0; i < nodes.brokers_n; i++) {
        struct kp_mirror_status_response r;
        int rc;
        while ((rc = caller_call(&t->a.c, nodes.brokers[i].node_id, KP_API_MIRROR_STATUS, -1, &q, &r,
                                 &t->a.why)) == 0 &&
               r.read_only && os_now_mono_ms() < until_ms)
            os_sleep_ms(5);
        if (rc || r.read_only)
            printf("Note: Broker %d has not confirmed the change yet.\n", nodes.brokers[i].node_id);
    }
}

/* ---- --create and --alter ---- */
static void definition_read(struct tool *t, const char *source, struct kp_alter_mirror_request *q)
{
    const struct cli_option *o = t->options;
    kp_alter_mirror_request_init(q);
    q->source = slice_cstr(cli_value(o, "source"));
    q->topics = slice_cstr(cli_value(o, "topic"));
    q->throttle = usage_rate(o, "throttle", -1, true);
    q->refresh_ms = (int32_t)usage_number(o, "refresh-ms", -1, 100, 3600000);
    q->replication_factor = (int16_t)usage_number(o, "replication-factor", -1, 1, INT16_MAX);
    if (cli_given(o, "failback")) q->failback = 1;
    if (cli_given(o, "no-acls")) q->copy_acls = 0;
    if (cli_given(o, "source-config"))
        mirror_login_read(&t->a.c.arena, cli_value(o, "source-config"), source, q);
}

/* The leaders open the new partitions a moment after the coordinator has created them. Until then, a
 * description would call them a problem. */
static void await_leaders(struct tool *t, description *d)
{
    int64_t until_ms = os_now_mono_ms() + SETTLE_MS;
    for (int tries = 1;; tries++) {
        int64_t pause_ms = backoff_after_ms(tries, 5, SETTLE_MS / 10);
        struct mirror_survey s;
        bool waits = mirror_survey(&t->a, d, false, &s) == 0 && s.unreported;
        mirror_survey_fini(&s);
        if (!waits || os_now_mono_ms() + pause_ms > until_ms) return;
        os_sleep_ms(pause_ms);
    }
}

static int create(struct tool *t)
{
    struct kp_alter_mirror_request q;
    definition_read(t, cli_value(t->options, "source"), &q);
    alter(t, MIRROR_CREATE, &q);
    description *d = synchronize(t);
    if (d && !d->reached && !d->copies_n) {
        struct slice problems = d->problems;
        struct slice first = text_take_until(&problems, '\n');
        alter(t, MIRROR_DELETE, NULL);
        cli_die("Mirror %s was not created. %.*s", t->name, MIRROR_TEXT(first));
    }
    for (int i = 0; i < FIRST_ROUNDS && d && d->problems.n; i++) {
        os_sleep_ms(POLL_MS);
        d = synchronize(t);
    }
    if (!d)
        cli_die("Mirror %s was created, but no broker has reached its source yet. See --describe.", t->name);
    if (!d->problems.n) await_leaders(t, d);
    printf("Created mirror %s from %.*s. Topics: %d.\n", t->name, MIRROR_TEXT(d->source), d->copies_n);
    if (cli_given(t->options, "failback"))
        puts("They get the source's settings. Records that the source never received are set aside in -stray "
             "directories, and `moldau doctor` names their offsets.");
    print_lines("Problem: ", d->problems);
    print_lines("Note: ", d->notes);
    return 0;
}

static int change(struct tool *t)
{
    struct kp_alter_mirror_request q;
    description *d = describe_one(t);
    bool active = d->state == MIRROR_ACTIVE;
    definition_read(
        t, usage_value(t->options, "source", arena_printf(&t->a.c.arena, "%.*s", MIRROR_TEXT(d->source))),
        &q);
    alter(t, MIRROR_ALTER, &q);
    printf("Changed mirror %s.\n", t->name);
    if (active && (d = synchronize(t)) != NULL) print_lines("Problem: ", d->problems);
    return 0;
}

/* ---- --describe ---- */
static const char *number_text(struct arena *a, int64_t n)
{
    return n < 0 ? "-" : arena_printf(a, "%lld", (long long)n);
}

static const char *seconds_text(struct arena *a, int64_t ms)
{
    return ms < 0 ? "-" : arena_printf(a, "%.1f", (double)ms / 1000);
}

static void print_partitions(struct arena *a, const struct mirror_survey *s)
{
    struct table rows =
        TABLE("TOPIC", "PARTITION", "SOURCE-END-OFFSET", "LOG-END-OFFSET", "LAG", "LAG-SECONDS");
    for (const struct mirror_topic *t = s->topics; t < s->topics + s->mirror->copies_n; t++)
        for (int32_t i = 0; i < t->copy->num_partitions; i++) {
            const struct kp_mirror_status_response_progress *at = t->partitions[i];
            table_cell(&rows, "%.*s", MIRROR_TEXT(t->copy->name));
            table_cell(&rows, "%d", i);
            table_cell(&rows, "%s", number_text(a, at ? at->source_end_offset : -1));
            table_cell(&rows, "%s", number_text(a, at ? at->high_watermark : -1));
            table_cell(&rows, "%s", number_text(a, mirror_lag_of(s, at).records));
            table_cell(&rows, "%s", seconds_text(a, mirror_lag_of(s, at).ms));
        }
    table_print(&rows);
}

static void print_topics(struct arena *a, const struct mirror_survey *s)
{
    struct table rows = TABLE("TOPIC", "PARTITIONS", "LAG", "LAG-SECONDS");
    for (const struct mirror_topic *t = s->topics; t < s->topics + s->mirror->copies_n; t++) {
        table_cell(&rows, "%.*s", MIRROR_TEXT(t->copy->name));
        table_cell(&rows, "%d", t->copy->num_partitions);
        table_cell(&rows, "%s", number_text(a, t->lag.records));
        table_cell(&rows, "%s", seconds_text(a, t->lag.ms));
    }
    table_print(&rows);
}

static void print_mirror(struct tool *t, const struct mirror_survey *s)
{
    description *d = s->mirror;
    struct arena *a = &t->a.c.arena;
    printf("Mirror %.*s from %.*s is %s.", MIRROR_TEXT(d->name), MIRROR_TEXT(d->source),
           mirror_state_name(d->state));
    if (s->lag.records >= 0)
        printf(" Lag: %lld records, %s seconds.", (long long)s->lag.records, seconds_text(a, s->lag.ms));
    else if (d->state == MIRROR_ACTIVE) printf(" Its lag is not known.");
    if (d->throttle > 0) printf(" Throttle: %lld bytes a second.", (long long)d->throttle);
    printf("\n");
    if (d->copies_n && cli_given(t->options, "verbose")) print_partitions(a, s);
    else if (d->copies_n) print_topics(a, s);
    print_lines("Problem: ", strbuf_slice(&s->problems));
    print_lines("Note: ", strbuf_slice(&s->notes));
}

static void report_mirror(json_t *rows, const struct mirror_survey *s)
{
    description *d = s->mirror;
    json_t *topics = json_array();
    for (const struct mirror_topic *t = s->topics; t < s->topics + d->copies_n; t++) {
        json_t *partitions = json_array();
        for (int32_t i = 0; i < t->copy->num_partitions; i++) {
            const struct kp_mirror_status_response_progress *at = t->partitions[i];
            report_add(partitions, "{s:i, s:o, s:o, s:o, s:o}", "partition", i, "source_end_offset",
                       report_number(at ? at->source_end_offset : -1), "log_end_offset",
                       report_number(at ? at->high_watermark : -1), "lag",
                       report_number(mirror_lag_of(s, at).records), "lag_ms",
                       report_number(mirror_lag_of(s, at).ms));
        }
        report_add(topics, "{s:o, s:o, s:o, s:o}", "name", report_text(t->copy->name), "lag",
                   report_number(t->lag.records), "lag_ms", report_number(t->lag.ms), "partitions",
                   partitions);
    }
    report_add(rows, "{s:o, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "name", report_text(d->name),
               "state", mirror_state_name(d->state), "source", report_text(d->source), "topic_pattern",
               report_text(d->topics), "throttle", report_number(d->throttle > 0 ? d->throttle : -1), "lag",
               report_number(s->lag.records), "lag_ms", report_number(s->lag.ms), "topics", topics,
               "problems", report_lines(strbuf_cstr(&s->problems)), "notes",
               report_lines(strbuf_cstr(&s->notes)));
}

static int by_name(const void *a, const void *b)
{
    return slice_cmp(((description *)a)->name, ((description *)b)->name);
}

static int describe(struct tool *t)
{
    struct kp_describe_mirrors_response r;
    json_t *rows = report_begin(cli_value(t->options, "output"), true);
    if (mirrors_describe(&t->a, t->name, false, &r)) die(t);
    if (t->name && !r.mirrors_n) cli_die("There is no mirror %s.", t->name);
    if (!rows && !r.mirrors_n) printf("There are no mirrors.\n");
    if (r.mirrors_n) qsort(r.mirrors, (size_t)r.mirrors_n, sizeof *r.mirrors, by_name);
    for (int32_t i = 0; i < r.mirrors_n; i++) {
        struct mirror_survey s;
        if (mirror_survey(&t->a, &r.mirrors[i], false, &s)) die(t);
        if (rows) report_mirror(rows, &s);
        else print_mirror(t, &s);
        mirror_survey_fini(&s);
    }
    report_end(rows, "mirrors", 0);
    return 0;
}

/* ---- --promote ---- */
/* A failure stops a promotion, since an ended mirror forgets the positions. */
static void shares_copy(struct tool *t, const struct mirror_survey *s, bool promotes)
{
    const char *config = cli_value(t->options, "source-config");
    bool asks =
        config || (promotes && !s->mirror->knows_shares && strstr(strbuf_cstr(&s->notes), MIRROR_SHARE_NOTE));
    int rc = mirror_shares_copy(&t->a, s, asks, config);
    if (rc == 0) return;
    if (config || promotes)
        cli_die("Mirror %s is not promoted, and goes on copying. %s%s", t->name, strbuf_cstr(&t->a.why),
                asks && !config ? " (see --source-config)" : "");
    else if (rc == ERR_NON_EMPTY_GROUP) printf("Warning: %s\n", strbuf_cstr(&t->a.why));
    else printf("Warning: The positions of the share groups are not copied: %s\n", strbuf_cstr(&t->a.why));
}

static int promote(struct tool *t)
{
    description *d = describe_one(t);
    struct strbuf told = {0};
    int64_t ends = 0, quiet_since_ms = -1, told_ms = os_now_mono_ms();
    if (d->state == MIRROR_PAUSED)
        cli_die("Mirror %s is paused. Resume it first, or use --failover.", t->name);
    if (d->state == MIRROR_FAILED_OVER) cli_die("Mirror %s has failed over already.", t->name);
    struct slice problems = d->problems, reason = text_take_until(&problems, '\n');
    if (d->checked_ms_ago < 0 && reason.n) /* no comparison can run */
        cli_die("Mirror %s is not promoted. %.*s", t->name, MIRROR_TEXT(reason));
    while (d->state == MIRROR_ACTIVE) {
        int64_t asked_ms = os_now_mono_ms();
        if (!(d = synchronize(t)))
            cli_die("Mirror %s is not promoted: no broker compares it with its source.", t->name);
        bool unchanged = quiet_since_ms >= 0 && d->source_ends == ends;
        if (!d->behind.n && unchanged && asked_ms - quiet_since_ms >= QUIET_MS) break;
        bool moved = quiet_since_ms >= 0 && !unchanged;
        if (d->behind.n || moved) {
            strbuf_reset(&told);
            strbuf_add_slice(&told,
                             d->behind.n ? d->behind : slice_cstr("The source is still being written to."));
        }
        if (!unchanged) quiet_since_ms = d->behind.n ? -1 : os_now_mono_ms();
        ends = d->source_ends;
        if ((d->behind.n || moved) && os_now_mono_ms() >= t->deadline_ms)
            cli_die("Mirror %s is not promoted, and goes on copying. %s", t->name, told.s);
        if (told.n && os_now_mono_ms() - told_ms >= 5000) {
            fprintf(stderr, "Waiting: %s\n", told.s);
            told_ms = os_now_mono_ms();
        }
        os_sleep_ms(d->behind.n ? POLL_MS : QUIET_MS);
    }
    int32_t topics = d->copies_n;
    bool repeated = d->state == MIRROR_PROMOTED;
    struct mirror_survey s;
    if (mirror_survey(&t->a, d, false, &s)) die(t);
    if (d->state == MIRROR_ACTIVE) shares_copy(t, &s, true);
    else cli_ignore(t->options, "source-config", "on a mirror that has stopped copying");
    os_block_stop_signals(); /* a second run could not repeat all of the report */
    alter(t, MIRROR_PROMOTE, NULL);
    await_writable(t);
    printf("Promoted mirror %s. Topics that are now writable: %d.\n", t->name, topics);
    if (repeated) puts("It had been promoted already, and has copied nothing since.");
    print_lines("Note: ", strbuf_slice(&s.notes));
    mirror_survey_fini(&s);
    strbuf_fini(&told);
    return 0;
}

/* ---- --failover ---- */
static void print_missing(const struct mirror_survey *s)
{
    int64_t silent_ms = 0;
    bool all_heard = true;
    for (const struct mirror_topic *t = s->topics; t < s->topics + s->mirror->copies_n; t++)
        for (int32_t i = 0; i < t->copy->num_partitions; i++) {
            const struct kp_mirror_status_response_progress *at = t->partitions[i];
            if (at && at->gone) continue;
            if (!at || at->source_end_offset < 0)
                printf("%.*s-%d: it is not known how much is missing.\n", MIRROR_TEXT(t->copy->name), i);
            else if (at->source_end_offset > at->end_offset)
                printf("%.*s-%d: at least offsets %lld to %lld are missing.\n", MIRROR_TEXT(t->copy->name), i,
                       (long long)at->end_offset, (long long)at->source_end_offset - 1);
            all_heard &= at && at->silent_ms >= 0;
            if (at) silent_ms = max_i64(silent_ms, at->silent_ms);
        }
    printf("Whatever the source has accepted since its last answers may be missing.");
    if (all_heard) printf(" The oldest came %.1f seconds ago.", (double)silent_ms / 1000);
    printf("\n");
}

/* From transaction version 2 on, a marker has a higher epoch than its records. Before, only times tell. */
static bool committed_elsewhere(const struct mirror_survey *s,
                                const struct kp_mirror_status_response_transaction *open)
{
    for (int i = 0; i < s->reports_n; i++)
        for (int32_t k = 0; k < s->reports[i].transactions_n; k++) {
            const struct kp_mirror_status_response_transaction *x = &s->reports[i].transactions[k];
            if (x->first_offset < 0 && x->producer_id == open->producer_id &&
                (x->producer_epoch > open->producer_epoch ||
                 (x->producer_epoch == open->producer_epoch && x->time_ms > open->time_ms)))
                return true;
        }
    return false;
}

static void print_aborted(const struct mirror_survey *s)
{
    for (int i = 0; i < s->reports_n; i++)
        for (int32_t k = 0; k < s->reports[i].transactions_n; k++) {
            const struct kp_mirror_status_response_transaction *x = &s->reports[i].transactions[k];
            for (int32_t n = 0; x->first_offset >= 0 && n < s->mirror->copies_n; n++) {
                if (!uuid_eq(s->mirror->copies[n].topic_id, x->topic_id)) continue;
                printf("%.*s-%d: aborted the transaction of producer %lld from offset %lld. %s\n",
                       MIRROR_TEXT(s->mirror->copies[n].name), x->index, (long long)x->producer_id,
                       (long long)x->first_offset,
                       committed_elsewhere(s, x)
                           ? "It is split: another partition has a later commit of this producer."
                           : "No later commit of this producer was seen.");
            }
        }
}

static bool loses_records(const struct mirror_survey *s)
{
    for (const struct mirror_topic *t = s->topics; t < s->topics + s->mirror->copies_n; t++)
        for (int32_t i = 0; i < t->copy->num_partitions; i++) {
            const struct kp_mirror_status_response_progress *at = t->partitions[i];
            if (!at || (!at->gone && (at->problem.p || at->source_end_offset != at->stable_offset)))
                return true;
        }
    return false;
}

static int by_group(const void *a, const void *b)
{
    const struct kp_mirror_status_response_position *x = a, *y = b;
    return slice_cmp(x->group_id, y->group_id);
}

/* Kafka does not reveal which records a group's application has written. */
static void print_groups(const struct mirror_survey *s)
{
    for (int i = 0; i < s->reports_n; i++) {
        struct kp_mirror_status_response_position *v = s->reports[i].positions;
        int32_t n = s->reports[i].positions_n;
        if (n) qsort(v, (size_t)n, sizeof *v, by_group);
        for (int32_t k = 0; k < n; k++)
            if (!k || by_group(&v[k - 1], &v[k]))
                printf("Group %.*s may be past input whose results are missing or aborted. If it writes to "
                       "these topics, reset its offsets.\n",
                       MIRROR_TEXT(v[k].group_id));
    }
}

/* A source that still answers is compared once more. Returns NULL if that fails. */
static description *last_round(struct tool *t)
{
    struct kp_describe_mirrors_response first, r;
    const struct kp_describe_mirrors_request q = {.name = slice_cstr(t->name), .sync = true};
    if (mirrors_describe(&t->a, t->name, false, &first) || first.coordinator_id < 0) return NULL;
    struct client_call *call = caller_prepare(&t->a.c, first.coordinator_id, KP_API_DESCRIBE_MIRRORS, &q, &r);
    call->timeout_ms = LAST_ROUND_MS;
    caller_wait(&t->a.c);
    return caller_result(call) == 0 && r.mirrors_n == 1 ? r.mirrors : NULL;
}

static bool fails_back(const struct mirror_survey *s)
{
    for (const struct mirror_topic *t = s->topics; t < s->topics + s->mirror->copies_n; t++)
        if (t->copy->num_partitions && t->partitions[0] && t->partitions[0]->shared_end >= 0) return true;
    return false;
}

static int fail_over(struct tool *t)
{
    description *d = describe_one(t);
    struct mirror_survey s;
    if (d->state == MIRROR_PROMOTED) cli_die("Mirror %s has been promoted already.", t->name);
    description *last = d->state == MIRROR_ACTIVE && d->reached ? last_round(t) : NULL;
    if (last) d = last;
    /* Some changes of ACLs take two comparisons. */
    if (last && last->problems.n && (last = last_round(t)) != NULL) d = last;
    if (d->state == MIRROR_ACTIVE) alter(t, MIRROR_PAUSE, NULL); /* so that the report stays true */
    bool was_paused = d->state == MIRROR_PAUSED;
    if (mirror_survey(&t->a, d, true, &s)) die(t);
    struct mirror_survey first = s; /* which keeps the problems and the notes */
    /* An ended mirror has forgotten the share groups, so a second run would be too late for them. */
    if (d->shares_n || fails_back(&s)) {
        shares_copy(t, &first, false);
        d = describe_one(t); /* the responses have been freed */
        if (mirror_survey(&t->a, d, true, &s)) die(t);
        mirror_survey_fini(&s);
    }
    os_block_stop_signals();
    alter(t, MIRROR_FAIL_OVER, NULL);
    await_writable(t);
    printf("Mirror %s has failed over. Topics that are now writable: %d.\n", t->name, d->copies_n);
    if (d->copies_n) print_missing(&s);
    if (was_paused)
        puts("The mirror was paused. Whatever changed at the source since then is missing: records, topics, "
             "settings, offsets and ACLs.");
    print_aborted(&s);
    if (loses_records(&s)) print_groups(&s);
    print_lines("Problem: ", strbuf_slice(&first.problems));
    print_lines("Note: ", strbuf_slice(&first.notes));
    mirror_survey_fini(&first);
    return 0;
}

/* ---- the other actions ---- */
static int verify(struct tool *t)
{
    struct mirror_survey s;
    description *d = describe_one(t);
    if (d->state > MIRROR_PAUSED)
        cli_die("Mirror %s has ended, so its topics may differ from the source's.", t->name);
    if (mirror_survey(&t->a, d, false, &s)) die(t);
    print_lines("Problem: ", strbuf_slice(&s.problems));
    int code = mirror_verify(&t->a, &s, cli_value(t->options, "source-config"));
    mirror_survey_fini(&s);
    return code;
}

static int pause_mirror(struct tool *t)
{
    alter(t, MIRROR_PAUSE, NULL);
    printf("Paused mirror %s.\n", t->name);
    return 0;
}

static int resume(struct tool *t)
{
    alter(t, MIRROR_RESUME, NULL);
    printf("Resumed mirror %s.\n", t->name);
    return 0;
}

static int delete_mirror(struct tool *t)
{
    struct kp_describe_mirrors_response r;
    struct mirror_survey s = {0};
    bool described = mirrors_describe(&t->a, t->name, false, &r) == 0 && r.mirrors_n == 1;
    bool copies = !described || (r.mirrors->state <= MIRROR_PAUSED && r.mirrors->copies_n);
    bool surveyed = described && copies && mirror_survey(&t->a, r.mirrors, true, &s) == 0;
    if (described && !copies) strbuf_add_slice(&s.problems, r.mirrors->problems);
    strbuf_reset(&t->a.why);
    alter(t, MIRROR_DELETE, NULL);
    await_writable(t);
    printf("Deleted mirror %s. Its topics stay, and are writable.\n", t->name);
    if (surveyed) print_missing(&s);
    else if (copies) puts("It is not known whether records are missing.");
    if (surveyed) print_aborted(&s);
    print_lines("Problem: ", strbuf_slice(&s.problems));
    mirror_survey_fini(&s);
    return 0;
}

static const struct {
    const char *name;
    int (*run)(struct tool *t);
} actions[] = {{"create", create},   {"alter", change},         {"describe", describe},
               {"promote", promote}, {"failover", fail_over},   {"pause", pause_mirror},
               {"resume", resume},   {"delete", delete_mirror}, {"verify", verify}};

int mirror_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "the cluster that holds the copies, as host:port"),
        USAGE_VALUE("command-config", "a properties file for the client"),
        USAGE_VALUE("name", "the mirror's name; optional with --describe", .repeat = CLI_ONCE),
        USAGE_ACTION("create", "start to copy the topics, settings, ACLs and group offsets of --source"),
        USAGE_ACTION("alter", "change the options that --create takes"),
        USAGE_ACTION("describe", "show the lag and the problems"),
        USAGE_ACTION("promote", "wait until everything is copied, then make the topics writable"),
        USAGE_ACTION("failover", "make the topics writable at once, and report what may be missing"),
        USAGE_ACTION("pause", "stop copying for now"),
        USAGE_ACTION("resume", "go on after --pause"),
        USAGE_ACTION("delete", "forget the mirror and its secrets; its topics stay and become writable"),
        USAGE_ACTION("verify", "read both clusters, and compare records, settings, groups and ACLs"),
        USAGE_VALUE("source", "the cluster to copy, as host:port, or its name in the brokers' files",
                    .needs = "create alter"),
        USAGE_VALUE("source-config", "a properties file with the login at the source",
                    .needs = "create alter promote verify"),
        USAGE_VALUE("topic",
                    "a regular expression for the topics to copy (default: all that do not start with __)",
                    .repeat = CLI_ONCE, .not_empty = true, .needs = "create alter"),
        USAGE_VALUE("throttle", "bytes a second for the whole mirror, such as 50MB; 0 means no limit",
                    .needs = "create alter"),
        USAGE_VALUE("replication-factor",
                    "of new copies (default: like the source's, as far as there are brokers)",
                    .needs = "create alter"),
        USAGE_VALUE("refresh-ms", "how often topics, settings, ACLs and offsets are compared (default: 5000)",
                    .needs = "create alter"),
        USAGE_FLAG("no-acls", "do not copy ACLs", .needs = "create alter"),
        USAGE_FLAG("failback",
                   "follow topics that the source once copied from here, setting aside records that it lacks",
                   .needs = "create alter"),
        USAGE_VALUE("timeout", "seconds to wait for the source (default: 60)",
                    .needs = "create alter promote"),
        USAGE_FLAG("verbose", "describe each partition", .needs = "describe"),
        REPORT_OPTION,
        {0},
    };
    usage_parse(argc, argv, "moldau mirror: copy another Kafka cluster, with the same offsets", o, NULL,
                NULL);
    size_t action = 0;
    while (strcmp(actions[action].name, cli_action(o)) != 0) action++;
    bool describes = actions[action].run == describe;
    (void)report_wanted(cli_value(o, "output"), describes);
    if (actions[action].run == create) (void)usage_required(o, "source");
    struct tool t = {.options = o,
                     .name = describes ? cli_value(o, "name") : usage_required(o, "name"),
                     .deadline_ms =
                         os_now_mono_ms() + usage_number(o, "timeout", TIMEOUT_S, 0, 1000000) * 1000};
    if (admin_open(&t.a, o, usage_required(o, "bootstrap-server"), NULL)) die(&t);
    int code = actions[action].run(&t);
    admin_close(&t.a);
    return code;
}
