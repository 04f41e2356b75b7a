/* moldau delete-records: what kafka-delete-records.sh of Apache Kafka 4.4 does: moves the log start offsets
 * of partitions to those of a JSON file. A partition that does not exist is told at once; Kafka's tool asks
 * for it for a minute first. */
#include "cli/tools.h"
#include "options/java_json.h"
#include "kp/delete_records.h"
#include "os/blocking.h"

#include <stdio.h>
#include <stdlib.h>

struct target {
    struct slice topic;
    int32_t part, leader; /* leader -1: error_code says why */
    int64_t offset;
    int64_t low_watermark;
    int16_t error_code;
    int rc;       /* of the last request */
    char *failed; /* heap; the exception and its sentence */
};
struct targets {
    struct target *v;
    int32_t n;
};

/* ---- the file ---- */
static int target_cmp(const void *pa, const void *pb)
{
    const struct target *a = pa, *b = pb;
    int c = slice_cmp(a->topic, b->topic);
    return c ? c : (a->part > b->part) - (a->part < b->part);
}

/* Into the order of a HashMap<TopicPartition, …>. */
static void sort_targets(struct targets *t)
{
    struct topic_part *of = xcalloc((size_t)t->n + 1, sizeof *of);
    struct target *out = xcalloc((size_t)t->n + 1, sizeof *out);
    for (int32_t i = 0; i < t->n; i++) of[i] = (struct topic_part){t->v[i].topic, t->v[i].part};
    int32_t *order = java_partition_order(of, t->n);
    for (int32_t i = 0; i < t->n; i++) out[i] = t->v[order[i]];
    free(t->v);
    free(of);
    free(order);
    t->v = out;
}

static void refuse_duplicates(const struct targets *t)
{
    struct targets sorted = {xcalloc((size_t)t->n + 1, sizeof *t->v), t->n},
                   twice = {xcalloc((size_t)t->n + 1, sizeof *t->v), 0};
    struct strbuf b;
    strbuf_init(&b);
    strbuf_add_cstr(&b, "Offset json file contains duplicate topic partitions: ");
    if (t->n) memcpy(sorted.v, t->v, (size_t)t->n * sizeof *t->v);
    qsort(sorted.v, (size_t)t->n, sizeof *sorted.v, target_cmp);
    for (int32_t i = 1; i < t->n; i++) {
        bool told = twice.n && target_cmp(&twice.v[twice.n - 1], &sorted.v[i]) == 0;
        if (target_cmp(&sorted.v[i - 1], &sorted.v[i]) == 0 && !told) twice.v[twice.n++] = sorted.v[i];
    }
    sort_targets(&twice);
    for (int32_t i = 0; i < twice.n; i++)
        strbuf_printf(&b, "%s%.*s-%d", i ? "," : "", (int)twice.v[i].topic.n,
                      (const char *)twice.v[i].topic.p, twice.v[i].part);
    if (twice.n) java_die(JAVA_COMMAND_EXCEPTION, strbuf_cstr(&b));
    strbuf_fini(&b);
    free(sorted.v);
    free(twice.v);
}

/* The slices of the targets lie in *root. */
static void parse(const char *path, json_t **root, struct targets *out)
{
    bool blank;
    *root = java_json_read(path, &blank, java_die);
    if (!*root && !blank) java_die(JAVA_OPERATION_EXCEPTION, "The input string is not a valid JSON");
    java_json_versioned(*root, java_die);
    const json_t *partitions = json_object_get(*root, "partitions");
    if (!partitions) java_die(JAVA_OPERATION_EXCEPTION, "Missing partitions field");
    size_t n = json_array_size(java_json_array(partitions, java_die));
    out->v = xcalloc(n + 1, sizeof *out->v);
    for (size_t i = 0; i < n; i++) {
        const json_t *p = json_array_get(partitions, i);
        struct slice topic = java_json_string(java_json_field(p, "topic", java_die), java_die);
        int32_t part = java_json_int(java_json_field(p, "partition", java_die), java_die);
        const json_t *offset = java_json_field(p, "offset", java_die);
        if (!json_is_integer(offset)) java_json_expected("`Long` value", offset, java_die);
        out->v[out->n++] = (struct target){.topic = topic,
                                           .part = part,
                                           .leader = -1,
                                           .offset = json_integer_value(offset),
                                           .low_watermark = -1};
    }
    refuse_duplicates(out);
    sort_targets(out);
}

/* ---- the cluster ---- */
static void fail_target(struct admin *a, struct target *t)
{
    struct strbuf b;
    strbuf_init(&b);
    strbuf_printf(&b, "%s: %s", a->exception, strbuf_cstr(&a->why));
    free(t->failed);
    t->failed = xstrdup(strbuf_cstr(&b));
    strbuf_fini(&b);
}

static int find_leaders(struct admin *a, struct targets *t)
{
    struct kp_metadata_response meta;
    struct slice *names = xcalloc((size_t)t->n + 1, sizeof *names);
    int32_t names_n = 0;
    for (int32_t i = 0; i < t->n; i++) {
        bool known = false;
        for (int32_t k = 0; k < names_n; k++) known |= slice_eq(names[k], t->v[i].topic);
        if (!known) names[names_n++] = t->v[i].topic;
    }
    strbuf_reset(&a->why);
    int rc = caller_metadata(&a->c, names, names_n, &meta, &a->why);
    free(names);
    if (rc) {
        admin_note_failure(a, rc);
        return rc;
    }
    for (int32_t i = 0; i < t->n; i++) {
        struct target *x = &t->v[i];
        x->leader = -1;
        if (x->low_watermark >= 0) continue; /* done; a second -1 would delete newer records */
        free(x->failed);
        x->failed = NULL;
        x->rc = 0;
        x->error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
        for (int32_t k = 0; k < meta.topics_n; k++) {
            if (!slice_eq(meta.topics[k].name, x->topic)) continue;
            if (meta.topics[k].error_code) x->error_code = meta.topics[k].error_code;
            for (int32_t j = 0; j < meta.topics[k].partitions_n; j++) {
                if (meta.topics[k].partitions[j].partition_index != x->part) continue;
                x->leader = meta.topics[k].partitions[j].leader_id;
                x->error_code = x->leader < 0 ? KERR_LEADER_NOT_AVAILABLE : 0;
            }
        }
    }
    return 0;
}

/* One request to a leader with all that it leads. */
static void ask_leader(struct admin *a, struct targets *t, int32_t leader)
{
    struct kp_delete_records_request req;
    struct kp_delete_records_response resp;
    kp_delete_records_request_init(&req);
    req.timeout_ms = a->timeout_ms;
    req.topics = xcalloc((size_t)t->n + 1, sizeof *req.topics);
    struct kp_delete_records_request_partition *parts = xcalloc((size_t)t->n + 1, sizeof *parts);
    for (int32_t i = 0; i < t->n; i++) {
        if (t->v[i].leader != leader) continue;
        parts[req.topics_n] = (struct kp_delete_records_request_partition){.partition_index = t->v[i].part,
                                                                           .offset = t->v[i].offset};
        req.topics[req.topics_n] = (struct kp_delete_records_request_topic){
            .name = t->v[i].topic, .partitions = &parts[req.topics_n], .partitions_n = 1};
        req.topics_n++;
    }
    strbuf_reset(&a->why);
    int rc = caller_call(&a->c, leader, KP_API_DELETE_RECORDS, -1, &req, &resp, &a->why);
    if (rc) admin_note_failure(a, rc);
    for (int32_t i = 0; i < t->n; i++) {
        struct target *x = &t->v[i];
        if (x->leader != leader) continue;
        x->rc = rc;
        if (rc) fail_target(a, x);
        else x->error_code = KERR_UNKNOWN_SERVER_ERROR; /* unless the answer tells of it */
        for (int32_t k = 0; rc == 0 && k < resp.topics_n; k++)
            for (int32_t j = 0; j < resp.topics[k].partitions_n; j++) {
                if (!slice_eq(resp.topics[k].name, x->topic) ||
                    resp.topics[k].partitions[j].partition_index != x->part)
                    continue;
                x->error_code = resp.topics[k].partitions[j].error_code;
                if (!x->error_code) x->low_watermark = resp.topics[k].partitions[j].low_watermark;
            }
    }
    free(req.topics);
    free(parts);
}

/* Returns an error if a leader was not reached. A leader's refusal is only printed, as in Kafka. */
static int delete_all(struct admin *a, struct targets *t)
{
    int rc = t->n ? find_leaders(a, t) : 0;
    for (int32_t i = 0; i < t->n; i++) {
        bool asked = t->v[i].leader < 0;
        for (int32_t k = 0; k < i; k++) asked |= t->v[k].leader == t->v[i].leader;
        if (rc && t->v[i].low_watermark < 0) fail_target(a, &t->v[i]);
        else if (!rc && !asked) ask_leader(a, t, t->v[i].leader);
    }

    bool leaderless = false;
    for (const struct target *x = t->v; rc == 0 && x < t->v + t->n; x++) {
        rc = x->error_code == KERR_NOT_LEADER_OR_FOLLOWER ? ERR_NOT_LEADER_OR_FOLLOWER : x->rc;
        leaderless |= x->error_code == KERR_LEADER_NOT_AVAILABLE;
    }
    return rc == 0 && leaderless ? ERR_LEADER_NOT_AVAILABLE : rc;
}

/* Kafka's own sentence, which a Java client adds to a code that came without one. */
static struct slice sentence(int16_t code)
{
    static const struct {
        int16_t code;
        const char *text;
    } known[] = {
        {KERR_OFFSET_OUT_OF_RANGE,
         "The requested offset is not within the range of offsets maintained by the server."},
        {KERR_UNKNOWN_TOPIC_OR_PARTITION, "This server does not host this topic-partition."},
        {KERR_LEADER_NOT_AVAILABLE,
         "There is no leader for this topic-partition as we are in the middle of a leadership election."},
        {KERR_NOT_LEADER_OR_FOLLOWER, "For requests intended only for the leader, this error indicates that "
                                      "the broker is not the current leader. For requests "
                                      "intended for any replica, this error indicates that the broker is not "
                                      "a replica of the topic partition."},
        {KERR_POLICY_VIOLATION, "Request parameters do not satisfy the configured policy."},
        {KERR_TOPIC_AUTHORIZATION_FAILED, "Topic authorization failed."},
        {KERR_REQUEST_TIMED_OUT, "The request timed out."},
    };
    for (size_t i = 0; i < NELEMS(known); i++)
        if (known[i].code == code) return slice_cstr(known[i].text);
    return (struct slice){0};
}

/* Returns whether any partition has failed. */
static bool print(struct admin *a, struct targets *t)
{
    bool failed = false;
    for (int32_t i = 0; i < t->n; i++) {
        struct target *x = &t->v[i];
        if (x->error_code && !x->failed) {
            (void)admin_fail_code(a, x->error_code, sentence(x->error_code));
            fail_target(a, x);
        }
        printf("partition: %.*s-%d\t", (int)x->topic.n, (const char *)x->topic.p, x->part);
        if (x->failed) printf("error: %s\n", x->failed);
        else printf("low_watermark: %lld\n", (long long)x->low_watermark);
        failed |= x->failed != NULL;
        free(x->failed);
    }
    return failed;
}

int delete_records_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "host:port of a broker"),
        USAGE_VALUE(
            "offset-json-file",
            "{\"partitions\": [{\"topic\": \"foo\", \"partition\": 1, \"offset\": 1}], \"version\": 1}"),
        USAGE_VALUE("command-config", "a properties file for the client"),
        {0},
    };
    struct admin a;
    struct targets targets = {0};
    json_t *root;
    cli_parse_leniently(argc, argv,
                        "moldau delete-records: delete the records of partitions before an offset", o);
    const char *bootstrap = cli_value(o, "bootstrap-server"), *file = cli_value(o, "offset-json-file");
    if (!bootstrap) tool_usage_error("Missing required argument \"[bootstrap-server]\"");
    if (!file) tool_usage_error("Missing required argument \"[offset-json-file]\"");
    parse(file, &root, &targets);
    printf("Executing records delete operation\n");
    int rc = admin_open(&a, o, bootstrap, NULL);
    int64_t start_ms = os_now_mono_ms();
    if (rc == 0) do
            rc = delete_all(&a, &targets);
        while (admin_wait_for_leader(&a, rc, start_ms));
    else
        for (int32_t i = 0; i < targets.n; i++) fail_target(&a, &targets.v[i]);
    printf("Records delete operation completed:\n");
    bool failed = print(&a, &targets);
    admin_close(&a);
    json_decref(root);
    free(targets.v);
    return rc || failed;
}
