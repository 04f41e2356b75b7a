/* moldau leader-election: what kafka-leader-election.sh of Apache Kafka 4.4 does: gives leaderships back to
 * the first replicas, or elects leaders that may lack records where there is none. */
#include "options/java_json.h"
#include "cli/tools.h"
#include "kp/elect_leaders.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p

static const char *const types[] = {"PREFERRED", "UNCLEAN"};

struct parts {
    struct topic_part *v;
    int32_t n;
};

static __attribute__((noreturn)) void die_in_file(const char *exception, const char *why)
{
    if (strncmp(exception, "org.apache.kafka", 16) == 0) java_die(exception, why);
    fflush(stdout);
    fprintf(stderr, "%s: %s\njava.lang.RuntimeException: %s: %s\n\n", exception, why, exception, why);
    exit(1);
}

/* ---- what shall be elected ---- */
static void add(struct parts *p, struct slice topic, int32_t part)
{
    p->v = xrealloc(p->v, ((size_t)p->n + 1) * sizeof *p->v);
    p->v[p->n++] = (struct topic_part){topic, part};
}

static void refuse_duplicates(const struct parts *p)
{
    struct parts sorted = {xcalloc((size_t)p->n + 1, sizeof *p->v), p->n}, twice = {0};
    struct strbuf b;
    if (p->n) memcpy(sorted.v, p->v, (size_t)p->n * sizeof *p->v);
    qsort(sorted.v, (size_t)p->n, sizeof *p->v, topic_part_cmp);
    for (int32_t i = 1; i < p->n; i++)
        if (!topic_part_cmp(&sorted.v[i - 1], &sorted.v[i]) &&
            (!twice.n || topic_part_cmp(&twice.v[twice.n - 1], &sorted.v[i])))
            add(&twice, sorted.v[i].topic, sorted.v[i].part);
    java_partition_sort(twice.v, twice.n);
    strbuf_init(&b);
    strbuf_add_cstr(&b, "Replica election data contains duplicate partitions: [");
    for (int32_t i = 0; i < twice.n; i++)
        strbuf_printf(&b, "%s%.*s-%d", i ? ", " : "", TEXT(twice.v[i].topic), twice.v[i].part);
    strbuf_add_char(&b, ']');
    if (twice.n) java_die(JAVA_OPERATION_EXCEPTION, strbuf_cstr(&b));
    strbuf_fini(&b);
    free(sorted.v);
}

/* The names lie in what is returned. */
static json_t *read_file(const char *path, struct parts *out)
{
    bool blank;
    json_t *root = java_json_read(path, &blank, die_in_file);
    if (!root && !blank) java_die(JAVA_OPERATION_EXCEPTION, "Replica election data is empty");
    const json_t *list = java_json_maybe(root, "partitions", die_in_file);
    if (!list) java_die(JAVA_OPERATION_EXCEPTION, "Replica election data is missing \"partitions\" field");
    size_t n = json_array_size(java_json_array(list, die_in_file));
    for (size_t i = 0; i < n; i++) {
        const json_t *p = json_array_get(list, i);
        struct slice topic = java_json_string(java_json_field(p, "topic", die_in_file), die_in_file);
        add(out, topic, java_json_int(java_json_field(p, "partition", die_in_file), die_in_file));
    }
    refuse_duplicates(out);
    return root;
}

/* ---- the election ---- */
static int16_t elected_code(const void *resp)
{
    const struct kp_elect_leaders_response *r = resp;
    /* Where another controller has taken over meanwhile every partition says so. */
    if (!r->error_code && r->replica_election_results_n &&
        r->replica_election_results[0].partition_result_n &&
        r->replica_election_results[0].partition_result[0].error_code == KERR_NOT_CONTROLLER)
        return KERR_NOT_CONTROLLER;
    return r->error_code;
}

static int failed_at_all(struct admin *a, int rc, int16_t code)
{
    const char *why = NULL;
    if (rc == ERR_REQUEST_TIMED_OUT || code == KERR_REQUEST_TIMED_OUT)
        why = "Timeout waiting for election results";
    if (code == KERR_CLUSTER_AUTHORIZATION_FAILED) why = "Not authorized to perform leader election";
    if (!why) return admin_uncaught(a);
    printf("%s\n", why);
    java_die(JAVA_COMMAND_EXCEPTION, why);
}

static void print_parts(const char *what, struct parts *p)
{
    java_partition_sort(p->v, p->n);
    if (p->n) printf("%s", what);
    for (int32_t i = 0; i < p->n; i++) printf("%s%.*s-%d", i ? ", " : " ", TEXT(p->v[i].topic), p->v[i].part);
    if (p->n) printf("\n");
    free(p->v);
}

static int print_results(const struct kp_elect_leaders_response *r, int8_t type)
{
    struct parts done = {0}, needless = {0};
    struct strbuf failed;
    int32_t failed_n = 0;
    char text[128];
    strbuf_init(&failed);
    for (int32_t i = 0; i < r->replica_election_results_n; i++) {
        struct slice topic = r->replica_election_results[i].topic;
        for (int32_t k = 0; k < r->replica_election_results[i].partition_result_n; k++) {
            const struct kp_elect_leaders_response_partition_result *p =
                &r->replica_election_results[i].partition_result[k];
            if (!p->error_code) add(&done, topic, p->partition_id);
            else if (p->error_code == KERR_ELECTION_NOT_NEEDED) add(&needless, topic, p->partition_id);
            if (!p->error_code || p->error_code == KERR_ELECTION_NOT_NEEDED) continue;
            struct slice why =
                p->error_message.n ? p->error_message : slice_cstr(kafka_error_text(p->error_code));
            exception_of(p->error_code, text);
            strbuf_printf(&failed, "Error completing leader election (%s) for partition: %.*s-%d: %s: %.*s\n",
                          types[type], TEXT(topic), p->partition_id, text, TEXT(why));
            failed_n++;
        }
    }
    snprintf(text, sizeof text, "Successfully completed leader election (%s) for partitions", types[type]);
    print_parts(text, &done);
    print_parts("Valid replica already elected for partitions", &needless);
    printf("%s", strbuf_cstr(&failed));
    strbuf_fini(&failed);
    if (!failed_n) return 0;
    snprintf(text, sizeof text, "%d replica(s) could not be elected", failed_n);
    java_die(JAVA_COMMAND_EXCEPTION, text);
}

/* all: instead of those. */
static int elect(struct admin *a, int8_t type, bool all, const struct parts *p)
{
    struct kp_elect_leaders_request q;
    struct kp_elect_leaders_response r;
    kp_elect_leaders_request_init(&q);
    q.election_type = type;
    q.timeout_ms = a->timeout_ms;
    q.topic_partitions_n = all ? -1 : 0;
    q.topic_partitions = arena_zalloc(&a->c.arena, (size_t)p->n, sizeof *q.topic_partitions);
    for (int32_t i = 0; i < p->n; i++) {
        int32_t t = 0;
        while (t < q.topic_partitions_n && !slice_eq(q.topic_partitions[t].topic, p->v[i].topic)) t++;
        struct kp_elect_leaders_request_topic_partitions *to = &q.topic_partitions[t];
        if (t == q.topic_partitions_n) {
            q.topic_partitions_n++;
            to->topic = p->v[i].topic;
            to->partitions = arena_zalloc(&a->c.arena, (size_t)(p->n - i), sizeof *to->partitions);
        }
        to->partitions[to->partitions_n++] = p->v[i].part;
    }
    int rc = admin_decide(a, KP_API_ELECT_LEADERS, &q, &r, elected_code);
    if (rc == 0 && r.error_code) rc = admin_fail_code(a, r.error_code, (struct slice){0});
    return rc ? failed_at_all(a, rc, (int16_t)(rc <= -1000 ? -1000 - rc : 0)) : print_results(&r, type);
}

/* ---- options ---- */
static int8_t type_of(const struct cli_option *o)
{
    const char *text = cli_value(o, "election-type");
    struct strbuf why;
    for (int8_t i = 0; text && i < (int8_t)NELEMS(types); i++)
        if (strcasecmp(text, types[i]) == 0) return i;
    strbuf_init(&why);
    strbuf_printf(&why, "Cannot parse argument '%s' of option election-type", text);
    java_die("joptsimple.OptionArgumentConversionException", strbuf_cstr(&why));
}

static void check_options(const struct cli_option *o)
{
    bool to = cli_given(o, "bootstrap-server"), type = cli_given(o, "election-type");
    int ways =
        cli_given(o, "topic") + cli_given(o, "all-topic-partitions") + cli_given(o, "path-to-json-file");
    if (!to || !type)
        java_die(JAVA_COMMAND_EXCEPTION, to ? "Missing required option(s): election-type"
                                         : type
                                             ? "Missing required option(s): bootstrap-server"
                                             : "Missing required option(s): bootstrap-server, election-type");
    if (ways != 1)
        java_die(JAVA_COMMAND_EXCEPTION, "One and only one of the following options is required: topic, "
                                         "all-topic-partitions, path-to-json-file");
    if (cli_given(o, "topic") && !cli_given(o, "partition"))
        java_die(JAVA_COMMAND_EXCEPTION, "Missing required option(s): partition");
    if (!cli_given(o, "topic") && cli_given(o, "partition"))
        java_die(JAVA_COMMAND_EXCEPTION, "Option partition is only allowed if topic is used");
}

static int32_t partition_of(const struct cli_option *o)
{
    const char *text = cli_value(o, "partition");
    int64_t v;
    struct strbuf why;
    if (parse_i64(text, &v) && v >= INT32_MIN && v <= INT32_MAX) return (int32_t)v;
    strbuf_init(&why);
    strbuf_printf(&why, "Cannot parse argument '%s' of option partition", text);
    java_die("joptsimple.OptionArgumentConversionException", strbuf_cstr(&why));
}

int leader_election_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "comma-separated broker addresses, as host:port"),
        USAGE_VALUE(
            "election-type",
            "preferred: elect the first replica; unclean: elect any replica, even if records are lost",
            .repeat = CLI_ONCE),
        USAGE_VALUE("topic", "the topic of the partition", .repeat = CLI_ONCE),
        USAGE_VALUE("partition", "the partition number", .repeat = CLI_ONCE),
        USAGE_VALUE("path-to-json-file", "{\"partitions\": [{\"topic\": \"foo\", \"partition\": 1}]}"),
        USAGE_FLAG("all-topic-partitions", "all partitions that need an election"),
        USAGE_VALUE("command-config", "a properties file for the client"),
        USAGE_VALUE("admin.config", "deprecated: use --command-config", .yields_to = "command-config"),
        {0},
    };
    struct admin a;
    struct parts parts = {0};
    json_t *root = NULL;
    cli_parse(argc, argv, "moldau leader-election: elect new partition leaders", o, NULL, NULL);
    check_options(o);
    int8_t type = type_of(o);
    if (cli_given(o, "topic")) add(&parts, slice_cstr(cli_value(o, "topic")), partition_of(o));
    if (cli_given(o, "path-to-json-file")) root = read_file(cli_value(o, "path-to-json-file"), &parts);
    if (cli_given(o, "admin.config"))
        printf("Option --admin.config has been deprecated and will be removed in a future version. Use "
               "--command-config instead.\n");
    int rc = admin_open(&a, o, cli_value(o, "bootstrap-server"), "admin.config");
    rc = rc ? failed_at_all(&a, rc, 0) : elect(&a, type, cli_given(o, "all-topic-partitions"), &parts);
    admin_close(&a);
    json_decref(root);
    free(parts.v);
    return rc;
}
