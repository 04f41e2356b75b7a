/* moldau topics: what kafka-topics.sh of Apache Kafka 4.4 does, with its options and its text. */
#include "base/props.h"
#include "base/text.h"
#include "output/report.h"
#include "rebalance/rebalance.h"
#include "cli/tools.h"
#include "conf/conf.h"
#include "kp/create_partitions.h"
#include "kp/create_topics.h"
#include "kp/delete_topics.h"
#include "kp/describe_configs.h"
#include "kp/describe_topic_partitions.h"
#include "kp/list_partition_reassignments.h"
#include "base/topic_name.h"

#include <stdio.h>
#include <stdlib.h>

#define LOGGER "org.apache.kafka.tools.TopicCommand"
#define ILLEGAL_ARGUMENT "java.lang.IllegalArgumentException"
#define RESOURCE_TOPIC 2

struct int_list {
    const int32_t *v;
    int32_t n; /* -1: not known */
};
struct part_desc {
    int32_t index, leader; /* leader -1: none */
    struct int_list replicas, isr, elr, last_elr, adding, removing;
    bool reassigning;
};
struct topic_desc {
    struct slice name;
    struct uuid id;
    struct part_desc *parts;
    int32_t parts_n, parts_cap;
};
struct topics {
    struct admin a;
    const struct cli_option *o;
    struct kp_metadata_response meta;
    struct slice *names; /* those that match, ascending */
    int32_t names_n;
    json_t *json;
};

static int arg_i64(struct topics *t, const char *name, int64_t *out)
{
    const char *s = cli_value(t->o, name);
    if (parse_i64(s, out) && *out >= INT32_MIN && *out <= INT32_MAX) return 0;
    return admin_fail(&t->a, "joptsimple.OptionArgumentConversionException",
                      "Cannot parse argument '%s' of option %s", s, name);
}

/* Only plain names: the broker is asked for these and not for all. */
static int32_t plain_names(struct arena *a, const char *text, struct slice **out)
{
    int32_t n = 0;
    if (text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-,")]) return -1;
    *out = arena_zalloc(a, strlen(text) + 1, sizeof **out);
    for (const char *p = text; *p;) {
        size_t len = strcspn(p, ",");
        if (len) (*out)[n++] = slice_of(p, len);
        p += len + (p[len] == ',');
    }
    if (!n) return -1;
    qsort(*out, (size_t)n, sizeof **out, slice_qsort_cmp);
    int32_t once = 1;
    for (int32_t i = 1; i < n; i++)
        if (!slice_eq((*out)[i], (*out)[once - 1])) (*out)[once++] = (*out)[i];
    return once;
}

/* Fills in the names that match --topic. */
static int find_topics(struct topics *t, bool exclude_internal)
{
    const char *text = cli_value(t->o, "topic");
    struct name_filter *f = NULL;
    struct slice *asked = NULL;
    strbuf_reset(&t->a.why);
    int rc = text ? name_filter_new(&f, text, &t->a.why) : 0;
    if (rc) {
        snprintf(t->a.exception, sizeof t->a.exception, "java.lang.RuntimeException");
        return rc;
    }
    int32_t asked_n = text ? plain_names(&t->a.c.arena, text, &asked) : -1;
    rc = caller_metadata(&t->a.c, asked, asked_n, &t->meta, &t->a.why);
    if (rc) admin_note_failure(&t->a, rc);
    t->names = arena_zalloc(&t->a.c.arena, (size_t)(rc ? 0 : t->meta.topics_n), sizeof *t->names);
    for (int32_t i = 0; rc == 0 && i < t->meta.topics_n; i++) {
        const struct kp_metadata_response_topic *m = &t->meta.topics[i];
        if (!m->name.n || m->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION ||
            m->error_code == KERR_INVALID_TOPIC_EXCEPTION)
            continue;
        /* A broker denies a name whether or not the topic exists. */
        if (m->error_code == KERR_TOPIC_AUTHORIZATION_FAILED && cli_given(t->o, "list")) continue;
        if (!name_filter_match(f, m->name) || (exclude_internal && topic_name_is_internal(m->name))) continue;
        t->names[t->names_n++] = m->name;
    }
    if (t->names_n) qsort(t->names, (size_t)t->names_n, sizeof *t->names, slice_qsort_cmp);
    name_filter_free(f);
    return rc;
}

static int ensure_found(struct topics *t)
{
    if (t->names_n || cli_given(t->o, "if-exists")) return 0;
    return admin_fail(&t->a, ILLEGAL_ARGUMENT, "Topic '%s' does not exist as expected",
                      cli_value(t->o, "topic"));
}

/* ---- create, alter, delete, list ---- */
/* "1:2,3:4": replicas with colons, partitions with commas. Each list is returned as given. */
static int parse_assignment(struct topics *t, const char *text, struct int_list **out, int32_t *out_n)
{
    struct arena *a = &t->a.c.arena;
    *out = arena_zalloc(a, strlen(text) + 1, sizeof **out);
    *out_n = 0;
    for (const char *p = text;;) {
        int32_t *v = arena_zalloc(a, strlen(p) + 1, sizeof *v), n = 0;
        for (;;) {
            size_t len = strcspn(p, ":,");
            int64_t id;
            struct slice trimmed = java_trim(slice_of(p, len));
            char *word = arena_strndup(a, trimmed.p, trimmed.n);
            if (!parse_i64(word, &id) || id < INT32_MIN || id > INT32_MAX)
                return admin_fail(&t->a, "java.lang.NumberFormatException", "For input string: \"%s\"", word);
            v[n++] = (int32_t)id;
            p += len;
            if (*p != ':') break;
            p++;
        }
        for (int32_t i = 0; i < n; i++)
            for (int32_t k = 0; k < i; k++)
                if (v[i] == v[k])
                    return admin_fail(&t->a, "org.apache.kafka.tools.AdminCommandFailedException",
                                      "Partition replica lists may not contain duplicate entries: %d", v[i]);
        if (*out_n && (*out)[0].n != n) {
            int rc = admin_fail(&t->a, "org.apache.kafka.tools.AdminOperationException",
                                "Partition %d has different replication factor: [", *out_n);
            for (int32_t i = 0; i < n; i++) strbuf_printf(&t->a.why, "%s%d", i ? ", " : "", v[i]);
            strbuf_add_char(&t->a.why, ']');
            return rc;
        }
        (*out)[(*out_n)++] = (struct int_list){v, n};
        if (!p[strspn(p, ",")]) return 0;
        p++;
    }
}

/* Kafka 4.0 dropped the oldest versions of Fetch, as well as some topic settings and their lower values. */
static bool cluster_is_before_4(struct topics *t)
{
    const struct kp_api_versions_response *v;
    if (caller_api_versions(&t->a.c, CALLER_ANY_NODE, &v, &t->a.why)) return false;
    for (int32_t i = 0; i < v->api_keys_n; i++)
        if (v->api_keys[i].api_key == KP_API_FETCH) return v->api_keys[i].min_version == 0;
    return false;
}

static int create_configs(struct topics *t, struct kp_create_topics_request_creatable_topic *topic)
{
    const struct cli_option *o = cli_each(t->o, "config");
    topic->configs = arena_zalloc(&t->a.c.arena, (size_t)o->n, sizeof *topic->configs);
    for (int i = 0; i < o->n; i++) {
        const char *s = o->values[i], *eq = strchr(s, '=');
        if (!eq)
            return admin_fail(&t->a, ILLEGAL_ARGUMENT,
                              "requirement failed: Invalid topic config: all configs to be added must be in "
                              "the format \"key=val\".");
        const char *name = s + strspn(s, " ");
        size_t name_n = (size_t)(eq - name), at = 0;
        while (name_n && name[name_n - 1] == ' ') name_n--;
        const char *value = eq + 1 + strspn(eq + 1, " ");
        size_t value_n = strlen(value);
        while (value_n && value[value_n - 1] == ' ') value_n--;
        struct slice key = slice_of(name, name_n);
        while (at < (size_t)topic->configs_n && !slice_eq(topic->configs[at].name, key)) at++;
        if (at == (size_t)topic->configs_n) topic->configs_n++;
        else if (!slice_eq(topic->configs[at].value, slice_of(value, value_n)))
            fprintf(stderr, "WARNING: %.*s is set more than once; only its last value is used.\n",
                    SHOWN(key));
        topic->configs[at].name = key;
        topic->configs[at].value = slice_of(value, value_n);
    }
    for (int32_t i = 0; i < topic->configs_n; i++) {
        struct slice name = topic->configs[i].name;
        struct strbuf why;
        strbuf_init(&why);
        int rc = conf_def_topic(name) ? conf_topic_validate(name, topic->configs[i].value, &why)
                                      : ERR_INVALID_CONFIG;
        if (rc && cluster_is_before_4(t)) rc = 0; /* the cluster decides */
        if (rc && !conf_def_topic(name))
            strbuf_printf(&why, "Unknown topic config name: %.*s", (int)name.n, (const char *)name.p);
        if (rc)
            rc = admin_fail(&t->a,
                            conf_def_topic(name)
                                ? "org.apache.kafka.common.config.ConfigException"
                                : "org.apache.kafka.common.errors.InvalidConfigurationException",
                            "%s", strbuf_cstr(&why));
        strbuf_fini(&why);
        if (rc) return rc;
    }
    return 0;
}

/* Two replicas look as if one may fail. */
static void note_no_spare(const char *name, const struct kp_create_topics_response_creatable_topic_result *r)
{
    for (int32_t i = 0; r->replication_factor == 2 && i < r->configs_n; i++)
        if (slice_eq_cstr(r->configs[i].name, "min.insync.replicas") &&
            slice_eq_cstr(r->configs[i].value, "2") && r->configs[i].config_source != CONF_SOURCE_TOPIC)
            fprintf(stderr,
                    "Note: %s has 2 replicas and the cluster has min.insync.replicas=2, so it takes no "
                    "writes with acks=all while one of them is down.\n",
                    name);
}

static int create(struct topics *t)
{
    const char *name = cli_value(t->o, "topic"), *assignment = cli_value(t->o, "replica-assignment");
    struct kp_create_topics_request_creatable_topic topic;
    struct kp_create_topics_request req;
    struct kp_create_topics_response resp;
    int64_t n;
    int rc = 0;
    kp_create_topics_request_creatable_topic_init(&topic);
    topic.name = slice_cstr(name);
    topic.num_partitions = -1;
    topic.replication_factor = -1;
    if (cli_given(t->o, "partitions")) {
        if ((rc = arg_i64(t, "partitions", &n)) != 0) return rc;
        topic.num_partitions = (int32_t)n;
    }
    int64_t factor = -1;
    if (cli_given(t->o, "replication-factor") && (rc = arg_i64(t, "replication-factor", &factor)) != 0)
        return rc;
    if (assignment && !*assignment) cli_ignore(t->o, "replica-assignment", "when it is empty");
    else if (assignment) {
        struct int_list *v;
        int32_t v_n;
        if ((rc = parse_assignment(t, assignment, &v, &v_n)) != 0) return rc;
        topic.assignments = arena_zalloc(&t->a.c.arena, (size_t)v_n, sizeof *topic.assignments);
        topic.assignments_n = v_n;
        for (int32_t i = 0; i < v_n; i++) {
            topic.assignments[i].partition_index = i;
            topic.assignments[i].broker_ids = arena_alloc(&t->a.c.arena, (size_t)v[i].n * sizeof(int32_t));
            memcpy(topic.assignments[i].broker_ids, v[i].v, (size_t)v[i].n * sizeof(int32_t));
            topic.assignments[i].broker_ids_n = v[i].n;
        }
    }
    if ((rc = create_configs(t, &topic)) != 0) return rc;
    if (strpbrk(name, "._"))
        printf("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') "
               "could collide. "
               "To avoid issues it is best to use either, but not both.\n");
    if (cli_given(t->o, "replication-factor") && (factor < 1 || factor > INT16_MAX))
        return admin_fail(&t->a, ILLEGAL_ARGUMENT,
                          "The replication factor must be between 1 and %d inclusive", INT16_MAX);
    if (cli_given(t->o, "partitions") && topic.num_partitions < 1)
        return admin_fail(&t->a, ILLEGAL_ARGUMENT, "The partitions must be greater than 0");
    topic.replication_factor = (int16_t)factor;
    kp_create_topics_request_init(&req);
    req.topics = &topic;
    req.topics_n = 1;
    req.timeout_ms = t->a.timeout_ms;
    rc = admin_call(&t->a, KP_API_CREATE_TOPICS, -1, &req, &resp);
    if (rc) return rc;
    int16_t code = resp.topics_n == 1 ? resp.topics[0].error_code : (int16_t)KERR_UNKNOWN_SERVER_ERROR;
    if (code == KERR_TOPIC_ALREADY_EXISTS && cli_given(t->o, "if-not-exists")) return 0;
    if (code)
        return admin_fail_code(&t->a, code,
                               resp.topics_n == 1 ? resp.topics[0].error_message : (struct slice){0});
    printf("Created topic %s.\n", name);
    note_no_spare(name, resp.topics);
    return 0;
}

static int alter(struct topics *t)
{
    const char *assignment = cli_value(t->o, "replica-assignment");
    struct kp_create_partitions_request req;
    struct kp_create_partitions_response resp;
    struct arena *a = &t->a.c.arena;
    struct int_list *lists = NULL;
    int32_t lists_n = 0;
    int64_t count = 0;
    int rc = find_topics(t, cli_given(t->o, "exclude-internal"));
    if (rc || (rc = ensure_found(t)) != 0 || (rc = arg_i64(t, "partitions", &count)) != 0 || !t->names_n)
        return rc;
    if (assignment && (rc = parse_assignment(t, assignment, &lists, &lists_n)) != 0) return rc;
    kp_create_partitions_request_init(&req);
    req.timeout_ms = t->a.timeout_ms;
    req.topics = arena_zalloc(a, (size_t)t->names_n, sizeof *req.topics);
    for (int32_t i = 0; i < t->names_n; i++) {
        struct kp_create_partitions_request_topic *q = &req.topics[req.topics_n++];
        kp_create_partitions_request_topic_init(q);
        q->name = t->names[i];
        q->count = (int32_t)count;
        q->assignments_n = -1;
        int32_t have = 0;
        for (int32_t k = 0; k < t->meta.topics_n; k++)
            if (slice_eq(t->meta.topics[k].name, q->name)) have = t->meta.topics[k].partitions_n;
        if (!assignment) continue;
        /* The lists are those of all partitions; the new ones are sent. */
        q->assignments_n = lists_n > have ? lists_n - have : 0;
        q->assignments = arena_zalloc(a, (size_t)q->assignments_n, sizeof *q->assignments);
        for (int32_t k = 0; k < q->assignments_n; k++) {
            const struct int_list *l = &lists[have + k];
            q->assignments[k].broker_ids = arena_alloc(a, (size_t)l->n * sizeof(int32_t));
            memcpy(q->assignments[k].broker_ids, l->v, (size_t)l->n * sizeof(int32_t));
            q->assignments[k].broker_ids_n = l->n;
        }
    }
    rc = admin_call(&t->a, KP_API_CREATE_PARTITIONS, -1, &req, &resp);
    for (int32_t i = 0; rc == 0 && i < resp.results_n; i++)
        if (resp.results[i].error_code)
            rc = admin_fail_code(&t->a, resp.results[i].error_code, resp.results[i].error_message);
    return rc;
}

/* Apache Kafka's tool cannot do this. A failure after the topics were found only sets the exit code. */
static int alter_factor(struct topics *t, int *exit_code)
{
    int64_t factor = 0;
    int rc = find_topics(t, false);
    if (rc || (rc = ensure_found(t)) != 0 || (rc = arg_i64(t, "replication-factor", &factor)) != 0) return rc;
    for (int32_t i = 0; i < t->names_n; i++) t->names[i] = arena_slice_dup(&t->a.c.arena, t->names[i]);
    *exit_code = rebalance_factor(&t->a, t->o, t->names, t->names_n, (int32_t)factor);
    return 0;
}

static int delete (struct topics *t)
{
    struct kp_delete_topics_request req;
    struct kp_delete_topics_response resp;
    int rc = find_topics(t, cli_given(t->o, "exclude-internal"));
    if (rc || (rc = ensure_found(t)) != 0 || !t->names_n) return rc;
    kp_delete_topics_request_init(&req);
    req.timeout_ms = t->a.timeout_ms;
    req.topic_names = t->names;
    req.topic_names_n = t->names_n;
    req.topics = arena_zalloc(&t->a.c.arena, (size_t)t->names_n, sizeof *req.topics);
    req.topics_n = t->names_n;
    for (int32_t i = 0; i < t->names_n; i++) req.topics[i].name = t->names[i];
    rc = admin_call(&t->a, KP_API_DELETE_TOPICS, -1, &req, &resp);
    /* --topic is a regular expression, in which even a dot matches more than itself. */
    for (int32_t i = 0; rc == 0 && i < resp.responses_n; i++) {
        struct slice name = resp.responses[i].name;
        if (!resp.responses[i].error_code &&
            (t->names_n > 1 || !slice_eq_cstr(name, cli_value(t->o, "topic"))))
            fprintf(stderr, "Deleted topic %.*s, which matches the pattern.\n", (int)name.n,
                    (const char *)name.p);
    }
    for (int32_t i = 0; rc == 0 && i < resp.responses_n; i++)
        if (resp.responses[i].error_code)
            rc = admin_fail_code(&t->a, resp.responses[i].error_code, resp.responses[i].error_message);
    return rc;
}

static int list(struct topics *t)
{
    int rc = find_topics(t, cli_given(t->o, "exclude-internal"));
    for (int32_t i = 0; rc == 0 && i < t->names_n; i++)
        if (t->json)
            report_add(t->json, "{s:o, s:b}", "name", report_text(t->names[i]), "internal",
                       topic_name_is_internal(t->names[i]));
        else printf("%.*s\n", (int)t->names[i].n, (const char *)t->names[i].p);
    if (rc == 0 && !t->names_n && !t->json)
        printf("\n"); /* as the reference: the names, joined, are one text */
    return rc;
}

/* ---- describe ---- */
static void describe_by_metadata(struct topics *t, struct topic_desc *out, int32_t *n)
{
    for (int32_t k = 0; k < t->meta.topics_n; k++) {
        const struct kp_metadata_response_topic *m = &t->meta.topics[k];
        if (*n == t->names_n ||
            !bsearch(&m->name, t->names, (size_t)t->names_n, sizeof *t->names, slice_qsort_cmp))
            continue;
        struct topic_desc *d = &out[(*n)++];
        *d = (struct topic_desc){.name = m->name, .id = m->topic_id, .parts_n = m->partitions_n};
        d->parts = arena_zalloc(&t->a.c.arena, (size_t)m->partitions_n, sizeof *d->parts);
        for (int32_t p = 0; p < m->partitions_n; p++) {
            const struct kp_metadata_response_partition *q = &m->partitions[p];
            d->parts[p] = (struct part_desc){.index = q->partition_index, .leader = q->leader_id};
            d->parts[p].replicas = (struct int_list){q->replica_nodes, q->replica_nodes_n};
            d->parts[p].isr = (struct int_list){q->isr_nodes, q->isr_nodes_n};
        }
    }
}

static void make_room(struct arena *a, struct topic_desc *d, int32_t more)
{
    if (d->parts_n + more <= d->parts_cap) return;
    d->parts_cap = d->parts_n + (more > d->parts_n ? more : d->parts_n);
    struct part_desc *parts = arena_zalloc(a, (size_t)d->parts_cap, sizeof *parts);
    if (d->parts_n) memcpy(parts, d->parts, (size_t)d->parts_n * sizeof *parts);
    d->parts = parts;
}

/* In pages, as large topics need (KIP-966). A topic may go on in the next page. */
static int describe_by_pages(struct topics *t, int64_t limit, struct topic_desc *out, int32_t *n)
{
    struct kp_describe_topic_partitions_request req;
    struct kp_describe_topic_partitions_request_cursor cursor;
    struct kp_describe_topic_partitions_response resp;
    struct arena *a = &t->a.c.arena;
    int rc;
    kp_describe_topic_partitions_request_init(&req);
    req.topics = arena_zalloc(a, (size_t)t->names_n, sizeof *req.topics);
    req.topics_n = t->names_n;
    for (int32_t i = 0; i < t->names_n; i++) req.topics[i].name = t->names[i];
    req.response_partition_limit = (int32_t)limit;
    for (;;) {
        rc = admin_call(&t->a, KP_API_DESCRIBE_TOPIC_PARTITIONS, -1, &req, &resp);
        if (rc) return rc;
        for (int32_t i = 0; i < resp.topics_n; i++) {
            if (resp.topics[i].error_code)
                return admin_fail_code(&t->a, resp.topics[i].error_code, (struct slice){0});
            struct topic_desc *d = *n ? &out[*n - 1] : NULL;
            if (!d || !slice_eq(d->name, resp.topics[i].name)) {
                if (*n == t->names_n)
                    return admin_fail(&t->a, "java.lang.IllegalStateException",
                                      "the broker described topics that were not asked for");
                d = &out[(*n)++];
                *d = (struct topic_desc){.name = resp.topics[i].name, .id = resp.topics[i].topic_id};
            }
            make_room(a, d, resp.topics[i].partitions_n);
            for (int32_t p = 0; p < resp.topics[i].partitions_n; p++) {
                const struct kp_describe_topic_partitions_response_partition *q =
                    &resp.topics[i].partitions[p];
                struct part_desc *o = &d->parts[d->parts_n++];
                o->index = q->partition_index;
                o->leader = q->leader_id;
                o->replicas = (struct int_list){q->replica_nodes, q->replica_nodes_n};
                o->isr = (struct int_list){q->isr_nodes, q->isr_nodes_n};
                o->elr = (struct int_list){q->eligible_leader_replicas, q->eligible_leader_replicas_n};
                o->last_elr = (struct int_list){q->last_known_elr, q->last_known_elr_n};
            }
        }
        if (!resp.next_cursor) return 0;
        cursor = (struct kp_describe_topic_partitions_request_cursor){resp.next_cursor->topic_name,
                                                                      resp.next_cursor->partition_index};
        req.cursor = &cursor;
    }
}

static int desc_cmp(const void *a, const void *b)
{
    const struct topic_desc *x = a, *y = b;
    return slice_cmp(x->name, y->name);
}

/* v is sorted. */
static struct topic_desc *desc_find(struct topic_desc *v, int32_t n, struct slice name)
{
    struct topic_desc key = {.name = name};
    return n ? bsearch(&key, v, (size_t)n, sizeof *v, desc_cmp) : NULL;
}

static struct part_desc *part_find(const struct topic_desc *d, int32_t index)
{
    if (index >= 0 && index < d->parts_n && d->parts[index].index == index) return &d->parts[index];
    for (int32_t i = 0; i < d->parts_n; i++)
        if (d->parts[i].index == index) return &d->parts[i];
    return NULL;
}

#define CONTROLLER_PATIENCE_MS 5000

/* Adds the running reassignments, if the broker has that API. Only a controller can answer, so the wait is
 * short: people describe topics above all when the cluster is in trouble. */
static int add_reassignments(struct topics *t, struct topic_desc *v, int32_t n)
{
    struct kp_list_partition_reassignments_request req;
    struct kp_list_partition_reassignments_response resp;
    kp_list_partition_reassignments_request_init(&req);
    req.timeout_ms = t->a.timeout_ms;
    req.topics_n = -1;
    int64_t usual_ms = t->a.c.timeout_ms;
    t->a.c.timeout_ms = min_i64(t->a.timeout_ms, CONTROLLER_PATIENCE_MS);
    int rc = admin_call(&t->a, KP_API_LIST_PARTITION_REASSIGNMENTS, -1, &req, &resp);
    t->a.c.timeout_ms = usual_ms;
    if (rc == ERR_REQUEST_TIMED_OUT)
        fprintf(stderr, "Warning: no controller answered. Leaders and in-sync replicas may be outdated, and "
                        "reassignments are not shown.\n");
    if (rc == ERR_UNSUPPORTED_VERSION || rc == ERR_REQUEST_TIMED_OUT) return 0;
    if (rc || resp.error_code) return rc; /* not permitted: shown without */
    for (int32_t i = 0; i < resp.topics_n; i++) {
        const struct topic_desc *d = desc_find(v, n, resp.topics[i].name);
        for (int32_t p = 0; d && p < resp.topics[i].partitions_n; p++) {
            const struct kp_list_partition_reassignments_response_ongoing_partition_reassignment *r =
                &resp.topics[i].partitions[p];
            struct part_desc *q = part_find(d, r->partition_index);
            if (!q) continue;
            q->reassigning = true;
            q->adding = (struct int_list){r->adding_replicas, r->adding_replicas_n};
            q->removing = (struct int_list){r->removing_replicas, r->removing_replicas_n};
        }
    }
    return 0;
}

static void print_ints(const char *label, const struct int_list *l)
{
    printf("\t%s: %s", label, l->n < 0 ? "N/A" : "");
    for (int32_t i = 0; i < l->n; i++) printf("%s%d", i ? "," : "", l->v[i]);
}

/* A move counts as under-replicated only by the replicas that were there before it. */
static int32_t replication_factor(const struct part_desc *p)
{
    return p->replicas.n - (p->reassigning ? p->adding.n : 0);
}

static void print_part(const struct topic_desc *d, const struct part_desc *p)
{
    printf("\tTopic: %.*s\tPartition: %d\tLeader: ", (int)d->name.n, (const char *)d->name.p, p->index);
    if (p->leader < 0) printf("none");
    else printf("%d", p->leader);
    print_ints("Replicas", &p->replicas);
    print_ints("Isr", &p->isr);
    if (p->reassigning) {
        print_ints("Adding Replicas", &p->adding);
        print_ints("Removing Replicas", &p->removing);
    }
    print_ints("Elr", &p->elr);
    print_ints("LastKnownElr", &p->last_elr);
    printf("\n");
}

static void print_topic(const struct topic_desc *d, const struct kp_describe_configs_response_result *c)
{
    char id[UUID_TEXT_BYTES];
    uuid_format(d->id, id);
    printf("Topic: %.*s", (int)d->name.n, (const char *)d->name.p);
    if (!uuid_is_zero(d->id)) printf("\tTopicId: %s", id);
    printf("\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: ", d->parts_n,
           d->parts_n ? replication_factor(&d->parts[0]) : 0);
    uint32_t buckets = java_map_buckets(c->configs_n, 16);
    const char *comma = "";
    for (uint32_t b = 0; b < buckets; b++)
        for (int32_t i = 0; i < c->configs_n; i++) {
            const struct kp_describe_configs_response_resource_result *e = &c->configs[i];
            if (e->config_source == CONF_SOURCE_DEFAULT || java_map_bucket(e->name, buckets) != b) continue;
            printf("%s%.*s=%.*s", comma, (int)e->name.n, (const char *)e->name.p, (int)e->value.n,
                   (const char *)e->value.p);
            comma = ",";
        }
    printf("\n");
}

static void report_part(json_t *rows, const struct part_desc *p)
{
    report_add(rows, "{s:i, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "partition", p->index, "leader",
               report_number(p->leader), "replicas", report_ids(p->replicas.v, p->replicas.n), "isr",
               report_ids(p->isr.v, p->isr.n), "adding_replicas", report_ids(p->adding.v, p->adding.n),
               "removing_replicas", report_ids(p->removing.v, p->removing.n), "elr",
               report_ids(p->elr.v, p->elr.n), "last_known_elr", report_ids(p->last_elr.v, p->last_elr.n));
}

static void report_topic(json_t *rows, const struct topic_desc *d,
                         const struct kp_describe_configs_response_result *c, json_t *parts)
{
    json_t *configs = json_object();
    for (int32_t i = 0; i < c->configs_n; i++)
        if (c->configs[i].config_source != CONF_SOURCE_DEFAULT)
            report_set(configs, c->configs[i].name, report_text(c->configs[i].value));
    report_add(rows, "{s:o, s:b, s:o, s:i, s:i, s:o, s:O}", "name", report_text(d->name), "internal",
               topic_name_is_internal(d->name), "id", report_uuid(d->id), "partition_count", d->parts_n,
               "replication_factor", d->parts_n ? replication_factor(&d->parts[0]) : 0, "configs", configs,
               "partitions", parts);
}

static bool is_alive(const struct topics *t, int32_t node)
{
    for (int32_t i = 0; i < t->meta.brokers_n; i++)
        if (t->meta.brokers[i].node_id == node) return true;
    return false;
}

static int configs_cmp(const void *a, const void *b)
{
    const struct kp_describe_configs_response_result *x = a, *y = b;
    return slice_cmp(x->resource_name, y->resource_name);
}

/* The results come sorted by name. */
static int describe_configs(struct topics *t, const struct topic_desc *v, int32_t n,
                            struct kp_describe_configs_response *resp)
{
    struct kp_describe_configs_request req;
    kp_describe_configs_request_init(&req);
    req.resources = arena_zalloc(&t->a.c.arena, (size_t)n, sizeof *req.resources);
    req.resources_n = n;
    for (int32_t i = 0; i < n; i++) {
        req.resources[i].resource_type = RESOURCE_TOPIC;
        req.resources[i].resource_name = v[i].name;
        req.resources[i].configuration_keys_n = -1;
    }
    int rc = n ? admin_call(&t->a, KP_API_DESCRIBE_CONFIGS, -1, &req, resp) : 0;
    for (int32_t i = 0; rc == 0 && n && i < resp->results_n; i++)
        if (resp->results[i].error_code)
            rc = admin_fail_code(&t->a, resp->results[i].error_code, resp->results[i].error_message);
    if (rc == 0 && n && resp->results_n)
        qsort(resp->results, (size_t)resp->results_n, sizeof *resp->results, configs_cmp);
    return rc;
}

static int describe_find(struct topics *t)
{
    const char *text = cli_value(t->o, "topic-id");
    struct uuid id = {0};
    size_t len = text ? strlen(text) : 0;
    if (len > 24)
        return admin_fail(&t->a, ILLEGAL_ARGUMENT,
                          "Input string with prefix `%.24s` is too long to be decoded as a base64 UUID",
                          text);
    if (text && uuid_parse(slice_cstr(text), &id))
        return admin_fail(&t->a, ILLEGAL_ARGUMENT,
                          "Input string `%s` decoded as %zu bytes, which is not equal to the expected 16 "
                          "bytes of a base64-encoded UUID",
                          text, len * 3 / 4);
    int rc = find_topics(t, cli_given(t->o, "exclude-internal"));
    if (rc) return rc;
    if (uuid_is_zero(id)) return cli_given(t->o, "topic") ? ensure_found(t) : 0;
    struct slice found = {0};
    for (int32_t i = 0; i < t->meta.topics_n; i++)
        if (uuid_eq(t->meta.topics[i].topic_id, id)) found = t->meta.topics[i].name;
    t->names_n = 0;
    if (found.p) t->names[t->names_n++] = found;
    char canonical[UUID_TEXT_BYTES];
    uuid_format(id, canonical);
    if (!found.p && !cli_given(t->o, "if-exists"))
        return admin_fail(&t->a, ILLEGAL_ARGUMENT, "TopicId '%s' does not exist as expected", canonical);
    return 0;
}

static int describe(struct topics *t)
{
    bool under_replicated = cli_given(t->o, "under-replicated-partitions"),
         unavailable = cli_given(t->o, "unavailable-partitions");
    bool under_min = cli_given(t->o, "under-min-isr-partitions"),
         at_min = cli_given(t->o, "at-min-isr-partitions");
    bool overrides = cli_given(t->o, "topics-with-overrides"),
         parts_only = under_replicated || unavailable || under_min || at_min;
    int64_t limit = 2000;
    int rc = describe_find(t);
    if (rc == 0 && cli_given(t->o, "partition-size-limit-per-response"))
        rc = arg_i64(t, "partition-size-limit-per-response", &limit);
    if (rc || !t->names_n) return rc;
    struct topic_desc *v = arena_zalloc(&t->a.c.arena, (size_t)t->names_n, sizeof *v);
    int32_t n = 0;
    rc = describe_by_pages(t, limit, v, &n);
    if (rc == ERR_UNSUPPORTED_VERSION) {
        n = 0;
        describe_by_metadata(t, v, &n);
        rc = 0;
    }
    if (n) qsort(v, (size_t)n, sizeof *v, desc_cmp);
    struct kp_describe_configs_response configs = {0};
    if (rc || (rc = add_reassignments(t, v, n)) != 0 || (rc = describe_configs(t, v, n, &configs)) != 0)
        return rc;
    java_map_sort(t->names, t->names_n, (uint32_t)t->names_n);
    for (int32_t order = 0; order < t->names_n; order++) {
        static const struct kp_describe_configs_response_result none;
        const struct topic_desc *d = desc_find(v, n, t->names[order]);
        if (!d) continue; /* deleted meanwhile */
        const struct kp_describe_configs_response_result key = {.resource_name = d->name}, *c = NULL;
        if (configs.results_n)
            c = bsearch(&key, configs.results, (size_t)configs.results_n, sizeof key, configs_cmp);
        if (!c) c = &none;
        int64_t min_isr = 1;
        bool has_override = false;
        for (int32_t k = 0; k < c->configs_n; k++) {
            has_override |= c->configs[k].config_source != CONF_SOURCE_DEFAULT;
            if (slice_eq_cstr(c->configs[k].name, "min.insync.replicas"))
                min_isr = text_leading_i64(
                    arena_strndup(&t->a.c.arena, c->configs[k].value.p, c->configs[k].value.n), 0);
        }
        bool whole = !parts_only && (!overrides || has_override);
        json_t *parts = t->json ? json_array() : NULL;
        if (whole && !parts) print_topic(d, c);
        for (int32_t p = 0; !overrides && p < d->parts_n; p++) {
            const struct part_desc *q = &d->parts[p];
            if (!parts_only || (under_replicated && q->isr.n < replication_factor(q)) ||
                (unavailable && !is_alive(t, q->leader)) ||
                (under_min && (q->leader < 0 || q->isr.n < min_isr)) || (at_min && q->isr.n == min_isr)) {
                if (parts) report_part(parts, q);
                else print_part(d, q);
            }
        }
        if (parts && (whole || json_array_size(parts))) report_topic(t->json, d, c, parts);
        json_decref(parts);
    }
    return 0;
}

/* ---- options ---- */
static void required_check(const struct cli_option *o)
{
    if (!cli_given(o, "bootstrap-server") && !cli_given(o, "broker-list") && !cli_given(o, "zookeeper"))
        cli_die("--bootstrap-server must be specified");
    if (!cli_given(o, "list") && !cli_given(o, "describe") && !cli_given(o, "topic"))
        tool_usage_error("Missing required argument \"[topic]\"");
    if (cli_given(o, "alter") && !cli_given(o, "replication-factor") && !cli_given(o, "partitions"))
        tool_usage_error("Missing required argument \"[partitions]\"");
}

#define FILTERS                                                                                              \
    "under-replicated-partitions under-min-isr-partitions at-min-isr-partitions unavailable-partitions "     \
    "topics-with-overrides"

int topics_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "the cluster: host:port,host:port"),
        USAGE_VALUE("broker-list", "the older name of --bootstrap-server", .yields_to = "bootstrap-server"),
        USAGE_VALUE("zookeeper", "used as the bootstrap address",
                    .yields_to = "bootstrap-server broker-list"),
        USAGE_VALUE("command-config", "client properties file"),
        USAGE_ACTION(
            "list", "list the topics",
            .refusal =
                "Command must include exactly one action: --list, --describe, --create, --alter or --delete"),
        USAGE_ACTION("describe", "show partitions, replicas and settings"),
        USAGE_ACTION("create", "create a topic"),
        USAGE_ACTION("alter", "add partitions, or change the replication factor"),
        USAGE_ACTION("delete", "delete topics"),
        USAGE_VALUE("topic",
                    "a topic name; except with --create, also a regular expression or comma-separated list",
                    .repeat = CLI_ONCE),
        USAGE_VALUE("topic-id", "a topic's id, for --describe", .repeat = CLI_ONCE,
                    .excludes = "list create alter delete"),
        USAGE_VALUE("config", "a name=value setting for the new topic; may be given several times",
                    .repeat = CLI_EACH, .excludes = "list describe alter delete"),
        USAGE_VALUE("partitions", "the number of partitions", .excludes = "list describe delete"),
        USAGE_VALUE("replication-factor", "the number of replicas",
                    .excludes = "list describe delete partitions+alter"),
        USAGE_VALUE("replica-assignment", "brokers of each partition: 1:2,2:3",
                    .excludes = "list describe delete replication-factor partitions+create"),
        USAGE_FLAG("under-replicated-partitions", "describe only such partitions",
                   .excludes = "list create alter delete " FILTERS),
        USAGE_FLAG("unavailable-partitions", "describe only such partitions",
                   .excludes = "list create alter delete " FILTERS),
        USAGE_FLAG("under-min-isr-partitions", "describe only such partitions",
                   .excludes = "list create alter delete " FILTERS),
        USAGE_FLAG("at-min-isr-partitions", "describe only such partitions",
                   .excludes = "list create alter delete " FILTERS),
        USAGE_FLAG("topics-with-overrides", "describe only topics with overridden settings",
                   .excludes = "list create alter delete " FILTERS),
        USAGE_FLAG("if-exists", "no error if the topic is missing", .excludes = "list create"),
        USAGE_FLAG("if-not-exists", "no error if the topic exists", .excludes = "list describe alter delete"),
        USAGE_FLAG("exclude-internal", "exclude internal topics", .excludes = "create alter delete"),
        USAGE_VALUE("partition-size-limit-per-response", "maximum partitions per response (default: 2000)",
                    .applies_to = "describe"),
        REPORT_OPTION,
        USAGE_VALUE("delete-config", "ignored, as in Kafka 4; use moldau configs", .repeat = CLI_EACH),
        USAGE_FLAG("dry-run", "only print the plan for the new replication factor",
                   .needs = "alter+replication-factor"),
        REBALANCE_THROTTLE_OPTION(.needs = "alter+replication-factor"),
        {0},
    };
    struct topics t = {.o = o};
    cli_parse(argc, argv, "moldau topics: create, delete, describe, or change a topic", o, NULL, NULL);
    required_check(o);
    cli_ignore(o, "delete-config", "since Kafka 4; use moldau configs");
    bool factor = cli_given(o, "alter") && cli_given(o, "replication-factor");
    int exit_code = 0;
    if (!factor)
        t.json = report_begin(cli_value(o, "output"), cli_given(o, "list") || cli_given(o, "describe"));
    int rc = admin_open(&t.a, o, cli_bootstrap(o), NULL);
    if (rc == 0)
        rc = cli_given(o, "list")       ? list(&t)
             : cli_given(o, "describe") ? describe(&t)
             : cli_given(o, "create")   ? create(&t)
             : cli_given(o, "delete")   ? delete (&t)
             : factor                   ? alter_factor(&t, &exit_code)
                                        : alter(&t);
    if (rc) {
        if (!t.json) printf("Error while executing topic command : %s\n", strbuf_cstr(&t.a.why));
        fflush(stdout);
        admin_log_error(&t.a, LOGGER);
    }
    report_end(t.json, "topics", rc);
    admin_close(&t.a);
    return rc ? 1 : exit_code;
}
