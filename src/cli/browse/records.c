/* moldau records: what the console does with records, on the command line. */
#include "base/text.h"
#include "base/props.h"
#include "browse/records_backup.h"
#include "cli/commands.h"
#include "cli/tools.h"
#include "connections/rk_tool.h"
#include "connections/serde.h"
#include "connections/store_tool.h"
#include "groups/group_state.h"
#include "os/blocking.h"
#include "os/whole.h"
#include "records/follow.h"
#include "records/send_back.h"
#include "records/sheet.h"
#include "records/shortlist.h"
#include "records/upload.h"
#include "registry/remote.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#define OUT_BYTES 65536
#define LAST_MAX 1000000 /* they are held in memory */

struct tool {
    const struct cli_option *o;
    struct arena arena;
    struct admin admin;
    struct scan scan;
    struct filter *filter;
    struct record_view view;
    struct send_back back;
    struct upload upload;
    struct strbuf line;
    struct strbuf out; /* whole records that are not written yet */
    int out_errno;     /* not 0: a write has failed */
    int64_t looked_at, found, found_max;
    int64_t last; /* -1: not given */
    bool incomplete, to_terminal, only_counts, follows;
};

static void modes_check(const struct cli_option *o)
{
    if (!cli_given(o, "from")) usage_required(o, "bootstrap-server");
    usage_required(o, "topic");
    if ((cli_given(o, "upload") || cli_given(o, "send-back")) && cli_each(o, "topic")->n > 1)
        usage_error("--upload and --send-back take one --topic");
    if (cli_given(o, "send-back") && !java_trim(slice_cstr(usage_value(o, "search", "*"))).n)
        usage_error("--search is empty; to send back every record, omit it");
}

static void options_read(struct tool *t)
{
    static const char *const formats[VIEW_PARTS] = {"key-format", "value-format", "header-format"};
    const struct cli_option *o = t->o, *topics = cli_each(o, "topic"), *chosen = cli_each(o, "record");
    struct scan *s = &t->scan;
    s->topics = arena_zalloc(&t->arena, (size_t)topics->n, sizeof *s->topics);
    for (int i = 0; i < topics->n; i++) s->topics[s->topics_n++].name = topics->values[i];
    s->partition = (int32_t)usage_number(o, "partition", -1, 0, INT32_MAX);
    s->from = cli_given(o, "time") ? SCAN_TIME : SCAN_OFFSET;
    s->position = usage_number(o, "offset", 0, 0, INT64_MAX);
    s->uncommitted = cli_given(o, "uncommitted");
    t->found_max = usage_number(o, "max-records", INT64_MAX, 1, INT64_MAX);
    if (s->from == SCAN_TIME && !filter_time(cli_value(o, "time"), &s->position))
        usage_error("--time takes a time such as 2026-05-01T12:00Z");
    if (cli_given(o, "since")) {
        s->from = SCAN_TIME;
        s->position = max_i64(os_now_wall_ms() - usage_duration_ms(o, "since", 0), 0);
    }
    t->follows = cli_given(o, "follow");
    t->last = usage_number(o, "last", -1, !t->follows, LAST_MAX);
    if (t->last >= 0) s->from = t->last ? SCAN_NEWEST : SCAN_END;
    for (int i = 0; i < VIEW_PARTS; i++)
        if (!record_view_format_parse(usage_value(o, formats[i], "auto"), &t->view.parts[i].wanted))
            usage_error("--%s takes one of " VIEW_FORMAT_NAMES, formats[i]);
    if (!upload_format_parse(usage_value(o, "upload-format", cli_given(o, "values") ? "lines" : "auto"),
                             &t->upload.format))
        usage_error("--upload-format takes one of " UPLOAD_FORMAT_NAMES);
    if (cli_given(o, "separator") && !sheet_separator_parse(cli_value(o, "separator"), &t->upload.separator))
        usage_error("--separator takes one of , ; | tab");
    t->only_counts = cli_given(o, "count");
    t->filter = filter_new(usage_value(o, "search", ""), &t->line);
    if (!t->filter) usage_error("--search: %s", strbuf_cstr(&t->line));
    t->back = (struct send_back){.scan = s,
                                 .filter = t->filter,
                                 .view = &t->view,
                                 .to = cli_value(o, "to"),
                                 .execute = cli_given(o, "execute"),
                                 .is_selection = cli_given(o, "search") || cli_given(o, "offset") ||
                                                 cli_given(o, "time") || cli_given(o, "since")};
    if (chosen->n) t->back.chosen = arena_zalloc(&t->arena, (size_t)chosen->n, sizeof *t->back.chosen);
    for (int i = 0; i < chosen->n; i++)
        if (!send_back_choice_parse(chosen->values[i], &t->back.chosen[t->back.chosen_n++]))
            usage_error("--record takes PARTITION:OFFSET");
}

static bool is_interrupted(void *arg, int64_t written)
{
    (void)arg;
    (void)written;
    return rk_signal != 0;
}

static int upload(struct tool *t, const char *path, struct strbuf *why)
{
    struct upload *u = &t->upload;
    struct strbuf file = {0};
    struct outbox to = {0};
    u->rules = (struct record_line_rules){.registry = t->view.registry,
                                          .keep_partitions = cli_given(t->o, "keep-partitions"),
                                          .keep_timestamps = cli_given(t->o, "keep-timestamps"),
                                          .key.wanted = t->view.parts[VIEW_KEY].wanted,
                                          .key.message = cli_value(t->o, "key-message"),
                                          .value.wanted = t->view.parts[VIEW_VALUE].wanted,
                                          .value.message = cli_value(t->o, "value-message")};
    u->file = path;
    u->encoding = cli_value(t->o, "encoding");
    u->interrupted = is_interrupted;
    int rc = os_read_file(NULL, strcmp(path, "-") == 0 ? "/dev/stdin" : path, UPLOAD_BYTES_MAX, &file);
    if (rc)
        strbuf_printf(why, "%s cannot be read: %s", path,
                      rc == ERR_FORMAT ? "it is larger than 1 GB; split it" : os_why());
    if (rc == 0) rc = outbox_open(&to, &t->admin.c, cli_value(t->o, "topic"), why);
    rk_defer_signals();
    if (rc == 0) rc = upload_decode(u, strbuf_slice(&file), why);
    if (rc == 0) rc = upload_check(u, &to, why);
    fprintf(stderr, "%s%s", strbuf_cstr(&u->notes), strbuf_cstr(&u->warnings));
    if (rc == 0) rc = upload_write(u, &to, why);
    printf("Records written: %lld\n", (long long)to.written);
    outbox_close(&to);
    upload_fini(u);
    strbuf_fini(&file);
    return rc;
}

static int letters_send(struct tool *t, struct strbuf *why)
{
    struct strbuf progress = {0};
    int rc = send_back_begin(&t->back, why);
    if (rc == 0) send_back_describe_progress(&t->back, &progress);
    if (progress.n) fprintf(stderr, "%s\n", progress.s);
    strbuf_fini(&progress);
    if (rc == ERR_GROUP_AUTHORIZATION_FAILED)
        strbuf_add_cstr(why, "; allow the login to read that group, or send all letters with --offset 0");

    rc = rc ? rc : 1;
    while (rc > 0 && !rk_signal) rc = send_back_round(&t->back, why);
    if (rc > 0) strbuf_add_cstr(why, "interrupted");
    for (const struct send_back_target *x = t->back.targets; x && rc == 0; x = x->next) {
        if (x->problem) printf("%lld skipped: %s\n", (long long)x->count, x->problem);
        else printf("%lld to %s\n", (long long)x->count, x->topic);
        if (!x->problem && !t->back.execute) group_readers_print(&t->admin, x->topic);
        if (x->problem && x->first.partition >= 0)
            fprintf(stderr, "The first of those is --record %lld:%lld.\n", (long long)x->first.partition,
                    (long long)x->first.offset);
        t->incomplete |= x->problem != NULL;
    }
    t->incomplete |= filter_undecided(t->filter) > 0 || (t->back.scan->withheld && !t->back.chosen);
    if (t->back.execute) printf("Records written: %lld\n", (long long)t->back.written);
    else printf("Nothing was written; add --execute to send them.\n");
    send_back_fini(&t->back);
    return rc;
}

static void output_write(struct tool *t)
{
    if (!t->out_errno && os_write_whole(STDOUT_FILENO, strbuf_slice(&t->out), NULL)) t->out_errno = errno;
    strbuf_reset(&t->out);
}

static bool wants_records(const struct tool *t)
{
    return t->found < t->found_max && !t->out_errno && !rk_signal;
}

static void match_print(struct tool *t)
{
    record_view_print(&t->view, SIZE_MAX, &t->out);
    strbuf_add_char(&t->out, '\n');
    if (t->to_terminal || t->out.n >= OUT_BYTES) output_write(t);
}

/* Call it for a record that did not match. */
static void undecoded_note(struct tool *t)
{
    for (const struct record_view_part *p = t->view.parts; p < t->view.parts + VIEW_PARTS; p++) {
        if (!p->ready || !p->registry_failed || t->incomplete) continue;
        fprintf(stderr, "The search is incomplete: %s\n", strbuf_cstr(&p->problem));
        t->incomplete = true;
    }
}

/* Returns whether more records are wanted. */
static bool record_print(void *arg, const char *topic, int32_t partition, const struct record *r)
{
    struct tool *t = arg;
    record_view_set(&t->view, topic, partition, r, NULL);
    t->looked_at++;
    if (filter_passes(t->filter, &t->view)) {
        if (!t->only_counts) match_print(t);
        t->found++;
    } else undecoded_note(t);
    return wants_records(t);
}

static void print_visit(void *arg, struct scan_lane *lane, const struct record *r)
{
    struct tool *t = arg;
    if (!wants_records(t)) scan_leave(&t->scan, lane, r->offset);
    else record_print(t, lane->topic->name, lane->partition, r);
}

static int output_end(struct tool *t, struct strbuf *why)
{
    if (t->only_counts && !rk_signal) strbuf_printf(&t->out, "%lld\n", (long long)t->found);
    output_write(t);
    if (t->out_errno) strbuf_printf(why, "the standard output cannot be written: %s", strerror(t->out_errno));
    else if (rk_signal && !t->follows)
        strbuf_printf(why, "interrupted after %lld records", (long long)t->found);
    else return 0;
    return ERR_IO;
}

static void undecided_print(const struct tool *t)
{
    if (filter_undecided(t->filter))
        fprintf(stderr, "Records that could not be fully searched: %lld\n",
                (long long)filter_undecided(t->filter));
}

static int backup_search(struct tool *t, struct strbuf *why)
{
    const struct store_conf conf = store_tool_conf(t->o, "from", false);
    rk_defer_signals();
    int rc = records_backup_read(&conf, usage_number(t->o, "point", 0, 1, INT64_MAX), &t->scan, record_print,
                                 t, why);
    output_write(t);
    if (rc == 0) rc = output_end(t, why);
    if (rc == 0)
        fprintf(stderr, "Looked at %lld records and found %lld.\n", (long long)t->looked_at,
                (long long)t->found);
    undecided_print(t);
    return rc;
}

struct newest {
    struct tool *tool;
    struct shortlist list;
};

static void newest_visit(void *arg, struct scan_lane *lane, const struct record *r)
{
    struct newest *n = arg;
    if (shortlist_offer(&n->list, lane, r) == SHORTLIST_NO_MATCH) undecoded_note(n->tool);
}

/* Prints the newest matches of all partitions together, the oldest of them first. */
static void newest_print(struct tool *t)
{
    struct newest n = {t,
                       {.scan = &t->scan,
                        .filter = t->filter,
                        .view = &t->view,
                        .limit = (size_t)t->last,
                        .part_bytes_max = SIZE_MAX}};
    while (!rk_signal && scan_round(&t->scan, newest_visit, &n)) continue;
    shortlist_end(&n.list);
    for (size_t i = n.list.n; i-- && wants_records(t); t->found++) {
        strbuf_add_slice(&t->out, strbuf_slice(&n.list.v[i].json));
        strbuf_add_char(&t->out, '\n');
        if (t->out.n >= OUT_BYTES) output_write(t);
    }
    shortlist_fini(&n.list);
}

static void follow_warn(void *arg, const char *text)
{
    output_write(arg);
    fprintf(stderr, "%s\n", text);
}

static int records_follow(struct tool *t, struct strbuf *why)
{
    for (size_t i = 0; i < t->scan.lanes_n; i++) {
        if (!t->scan.lanes[i].problem) continue;
        strbuf_add_cstr(why, "cannot follow, because records would be missing");
        return ERR_IO;
    }
    struct following f = {.scan = &t->scan, .visit = record_print, .warn = follow_warn, .arg = t};
    int rc = 0;
    following_init(&f);
    t->scan.withheld = 0; /* they are printed once their transaction commits */
    while (rc == 0 && wants_records(t)) {
        rc = following_round(&f, why);
        output_write(t);
    }
    t->incomplete |= f.missed;
    following_fini(&f);
    return rc ? rc : output_end(t, why);
}

static int records_print(struct tool *t, struct strbuf *why)
{
    int64_t total = scan_remaining(&t->scan);
    if (t->last > 0) newest_print(t);
    else
        while (wants_records(t) && scan_round(&t->scan, print_visit, t)) output_write(t);
    if (output_end(t, why)) return ERR_IO;
    if (t->follows) return records_follow(t, why);
    if (t->last < 0)
        fprintf(stderr, "Looked at %lld of %lld records and found %lld.\n",
                (long long)(total - scan_remaining(&t->scan)), (long long)total, (long long)t->found);
    return 0;
}

static int scan_run(struct tool *t, struct strbuf *why)
{
    struct scan *s = &t->scan;
    s->caller = &t->admin.c;
    int rc = scan_open(s, why);
    rk_defer_signals();
    if (rc == 0) rc = cli_given(t->o, "send-back") ? letters_send(t, why) : records_print(t, why);
    for (size_t i = 0; i < s->lanes_n; i++) {
        const struct scan_lane *l = &s->lanes[i];
        if (l->problem)
            fprintf(stderr, "%s-%d could not be read: %s\n", l->topic->name, l->partition, l->problem);
        t->incomplete |= l->problem != NULL;
    }
    if (s->withheld)
        fprintf(stderr, "Records behind an open transaction (see --uncommitted): %lld\n",
                (long long)s->withheld);
    undecided_print(t);
    scan_close(s);
    return rc;
}

int records_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "REQUIRED, unless --from is given: the cluster: host:port,host:port"),
        USAGE_VALUE("command-config", "a file of client properties"),
        USAGE_VALUE("registry",
                    "the URL of a schema registry (default: " REMOTE_URL_SETTING " in --command-config)"),
        USAGE_VALUE("topic", "REQUIRED: a topic; may be given several times", .repeat = CLI_EACH),
        USAGE_VALUE("partition", "only this partition", .repeat = CLI_ONCE),
        USAGE_VALUE("offset", "start at this offset instead of the oldest record", .excludes = "time"),
        USAGE_VALUE("time", "start at this time, such as 2026-05-01T12:00Z"),
        USAGE_VALUE("since", "start this long ago, such as 30s, 5m or 2h", .excludes = "offset time upload"),
        USAGE_VALUE("last", "only the newest N matches of all partitions together",
                    .excludes = "offset time since count upload send-back from"),
        USAGE_FLAG("follow", "then print new records as they arrive; with --last 0, only those",
                   .excludes = "count upload send-back from"),
        USAGE_VALUE("search", "text, or an expression such as 'value.total > 100 and key = ann'",
                    .repeat = CLI_ONCE),
        USAGE_VALUE("max-records", "stop after printing this many"),
        USAGE_FLAG("count", "print only the number of matches", .excludes = "upload send-back"),
        USAGE_FLAG("uncommitted", "include open and aborted transactions", .yields_to = "upload"),
        USAGE_VALUE("value-format",
                    "one of " VIEW_FORMAT_NAMES "; with --upload, text ignores the topic's schema"),
        USAGE_VALUE("key-format", "the same for keys"),
        USAGE_VALUE("header-format", "the same for headers", .yields_to = "upload"),
        USAGE_VALUE("upload", "write the records in this file of JSON or CSV; - is standard input",
                    .excludes = "send-back max-records offset time search partition"),
        USAGE_FLAG("values", "with --upload: each line is a value", .needs = "upload",
                   .excludes = "upload-format"),
        USAGE_FLAG("keep-partitions", "with --upload: use the partitions in the file", .needs = "upload"),
        USAGE_FLAG("keep-timestamps", "with --upload: use the timestamps in the file", .needs = "upload"),
        USAGE_FLAG("send-back", "count the new dead letters by the topic that they came from",
                   .excludes = "max-records"),
        USAGE_VALUE("record", "with --send-back: only PARTITION:OFFSET; may be given several times",
                    .repeat = CLI_EACH, .needs = "send-back"),
        USAGE_VALUE("to", "with --send-back: this topic, whatever their headers say", .repeat = CLI_ONCE,
                    .needs = "send-back"),
        USAGE_FLAG("execute", "with --send-back: write them", .needs = "send-back"),
        USAGE_VALUE("upload-format", "with --upload: one of " UPLOAD_FORMAT_NAMES, .needs = "upload"),
        USAGE_VALUE("encoding", "with --upload: the file's encoding, such as WINDOWS-1252",
                    .needs = "upload"),
        USAGE_VALUE("separator", "with --upload: what divides the cells of CSV: , ; | or tab",
                    .needs = "upload"),
        USAGE_VALUE("value-message", "with --upload: the Protobuf message of the values (default: the first)",
                    .needs = "upload"),
        USAGE_VALUE("key-message", "the same for keys", .needs = "upload"),
        USAGE_VALUE("from", "search this backup instead of a cluster: a directory, or s3://BUCKET/PREFIX",
                    .excludes = "bootstrap-server upload send-back"),
        USAGE_VALUE("point", "with --from: this point instead of the newest", .needs = "from"),
        STORE_READ_OPTIONS(.needs = "from"),
        {0},
    };
    struct tool t = {.o = o, .to_terminal = isatty(STDOUT_FILENO)};
    struct strbuf *why = &t.admin.why;
    usage_parse(argc, argv,
                "usage: moldau records --bootstrap-server HOST:PORT --topic TOPIC [OPTION]...\n"
                "Searches records and prints them as JSON lines, uploads them, or sends dead letters back.",
                o, NULL, NULL);
    modes_check(o);
    options_read(&t);
    const char *config = cli_value(o, "command-config");
    int rc = !cli_given(o, "from") ? admin_open(&t.admin, o, cli_value(o, "bootstrap-server"), NULL)
             : config              ? properties_file(&t.admin.props, config, why) /* for the registry */
                                   : 0;
    if (rc == 0) t.view.registry = serde_registry_of_client(o, &t.admin.props);
    if (rc == 0 && cli_given(o, "from")) rc = backup_search(&t, why);
    else if (rc == 0)
        rc = cli_given(o, "upload") ? upload(&t, cli_value(o, "upload"), why) : scan_run(&t, why);
    if (rc) fprintf(stderr, "moldau records: %s\n", strbuf_cstr(why));
    remote_free(t.view.registry);
    record_view_fini(&t.view);
    filter_free(t.filter);
    strbuf_fini(&t.line);
    strbuf_fini(&t.out);
    arena_fini(&t.arena);
    admin_close(&t.admin);
    return rk_signal ? 128 + rk_signal : rc || t.incomplete;
}
