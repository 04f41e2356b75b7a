/* Descriptions and changes that are moldau commands. The console runs the command that it shows, so the two
 * cannot differ. A request chooses an action from the table and supplies values, never options. */
#include "console/editing.h"
#include "base/props.h"
#include "base/text.h"
#include "console/secret.h"
#include "os/blocking.h"
#include "os/child.h"
#include "base/json_text.h"

#include <stdlib.h>

#define OUTPUT_BYTES_MAX (32 << 20)
#define LOOK_MS 15000
#define CHANGE_MS 90000
#define ARGUMENTS_MAX 200
#define EARLIEST_LOCAL (-4)         /* the lowest time of get-offsets that the page needs */
#define PARTITION_ERROR "\terror: " /* delete-records prints it and, like Kafka's, exits with 0 */

enum scope { OF_CLUSTER, OF_TOPIC, OF_GROUP };
struct action {
    const char *name;
    enum role role; /* ROLE_SEE: it changes nothing and prints JSON */
    enum scope scope;
    const char *tool; /* NULL: the one for the group's type */
    const char *words;
    void (*more)(struct command_line *c, const char *name); /* name: the topic's or group's; may be NULL */
};

/* ---- arguments ---- */
static void number_add_if_given(struct command_line *c, const char *option, int64_t min)
{
    if (ask_text(c->ask, option + 2, NULL)) command_line_number(c, option, min);
}

static void input_take(struct command_line *c, const char *option, struct strbuf *text)
{
    c->input = arena_strndup(&c->ask->arena, text->s, text->n);
    command_line_option(c, option, "/dev/stdin");
    strbuf_fini(text);
}

/* Kafka's JSON files: an entry for each element of "partitions", with its partition and one more member. */
static void partitions_add(struct command_line *c, const char *option, const char *topic, const char *member)
{
    json_t *given = json_object_get(c->ask->body, "partitions"), *entries = json_array();
    struct strbuf text = {0};
    if (!json_array_size(given)) ask_fail(c->ask, 400, "no partition is chosen");
    for (size_t i = 0; i < json_array_size(given); i++) {
        json_t *x = json_array_get(given, i), *entry = json_pack("{s:s, s:O?}", "topic", topic, "partition",
                                                                 json_object_get(x, "partition"));
        if (member) json_object_set(entry, member, json_object_get(x, member));
        json_array_append_new(entries, entry);
    }
    char *list = json_dumps(entries, JSON_COMPACT);
    strbuf_printf(&text, "{\"version\":1,\"partitions\":%s}", list);
    input_take(c, option, &text);
    json_decref(entries);
    free(list);
}

/* ---- topics ---- */
static void with_topic(struct command_line *c, const char *topic)
{
    command_line_option(c, "--topic", topic);
}

static void with_new_topic(struct command_line *c, const char *topic)
{
    struct props p;
    with_topic(c, topic);
    number_add_if_given(c, "--partitions", 1);
    number_add_if_given(c, "--replication-factor", 1);
    props_init(&p, slice_cstr(ask_text(c->ask, "settings", "")));
    for (int rc; !c->ask->status && (rc = props_next(&p)) != 0;) {
        if (rc < 0 || c->n > ARGUMENTS_MAX)
            ask_fail(c->ask, 400, "line %d of the settings cannot be used", p.line);
        setting_check(c->ask, conf_def_topic(slice_cstr(strbuf_cstr(&p.name))), strbuf_cstr(&p.value));
        command_line_option(c, "--config",
                            arena_printf(&c->ask->arena, "%s=%s", strbuf_cstr(&p.name),
                                         setting_value(c->ask, strbuf_cstr(&p.name), strbuf_cstr(&p.value))));
    }
    props_fini(&p);
}

static void internal_refuse(struct command_line *c, const char *topic)
{
    if (writing_is_barred(topic))
        ask_fail(c->ask, 403, "the console does not delete, empty or repartition this internal topic");
}

static void with_deleted_topic(struct command_line *c, const char *topic)
{
    internal_refuse(c, topic);
    command_line_topic_pattern(c, topic);
}

static void with_partition_count(struct command_line *c, const char *topic)
{
    internal_refuse(c, topic);
    command_line_topic_pattern(c, topic);
    command_line_number(c, "--partitions", 1);
}

static void with_setting(struct command_line *c, const char *topic)
{
    const char *name = ask_required(c->ask, "name"), *value = ask_text(c->ask, "value", NULL);
    bool keeps = value && (strcmp(value, "compact") == 0 || strcmp(value, "-1") == 0);
    if (!keeps && (strstr(name, "cleanup.policy") || strncmp(name, "retention.", 10) == 0))
        internal_refuse(c, topic);
    setting_check(c->ask, conf_def_topic(slice_cstr(name)), value);
    with_topic(c, topic);
    with_setting_value(c, name, value);
}

/* topic: "" for all. */
static void with_time(struct command_line *c, const char *topic)
{
    if (*topic) command_line_topic_pattern(c, topic);
    command_line_number(c, "--time", EARLIEST_LOCAL);
}

static void with_topic_list(struct command_line *c, const char *topic)
{
    command_line_option(c, "--topic-list", topic);
}

static void with_cuts(struct command_line *c, const char *topic)
{
    internal_refuse(c, topic);
    partitions_add(c, "--offset-json-file", topic, "offset");
}

static void with_election(struct command_line *c, const char *topic)
{
    command_line_option(c, "--election-type", ask_required(c->ask, "type"));
    partitions_add(c, "--path-to-json-file", topic, NULL);
}

static void with_replicas(struct command_line *c, const char *topic)
{
    partitions_add(c, "--reassignment-json-file", topic, "replicas");
}

/* ---- groups ---- */
static bool is_type(struct ask *a, const char *type)
{
    return strcmp(ask_text(a, "type", ""), type) == 0;
}

static void with_group(struct command_line *c, const char *group)
{
    command_line_option(c, "--group", group);
}

static void with_offsets(struct command_line *c, const char *group)
{
    json_t *given = json_object_get(c->ask->body, "offsets");
    struct strbuf csv = {0};
    with_group(c, group);
    if (!json_array_size(given)) ask_fail(c->ask, 400, "no partition is chosen");
    for (size_t i = 0; i < json_array_size(given); i++) {
        const char *topic = NULL;
        json_int_t partition = 0, offset = 0;
        if (json_unpack(json_array_get(given, i), "{s:s, s:I, s:I}", "topic", &topic, "partition", &partition,
                        "offset", &offset))
            ask_fail(c->ask, 400, "each offset must be a whole number");
        strbuf_printf(&csv, "%s,%lld,%lld\n", ask_topic(c->ask, topic, ROLE_SEE), partition, offset);
    }
    input_take(c, "--from-file", &csv);
}

static void with_goal(struct command_line *c, const char *group)
{
    const char *goal = ask_required(c->ask, "goal");
    const json_t *topics = json_object_get(c->ask->body, "topics");
    bool streams = is_type(c->ask, "streams");
    with_group(c, group);
    for (size_t i = 0; i < json_array_size(topics); i++)
        command_line_option(c, streams ? "--input-topic" : "--topic",
                            ask_topic(c->ask, json_string_value(json_array_get(topics, i)), ROLE_SEE));
    if (!json_array_size(topics)) command_line_words(c, streams ? "--all-input-topics" : "--all-topics");
    if (strcmp(goal, "earliest") == 0) command_line_words(c, "--to-earliest");
    else if (strcmp(goal, "latest") == 0) command_line_words(c, "--to-latest");
    else if (strcmp(goal, "time") == 0) command_line_option(c, "--to-datetime", ask_required(c->ask, "time"));
    else if (strcmp(goal, "shift") == 0) command_line_number(c, "--shift-by", -INT64_MAX);
    else command_line_words(c, "--to-current");
}

/* ---- the cluster ---- */
static void with_broker(struct command_line *c, const char *name)
{
    (void)name;
    command_line_number(c, "--broker", 0);
}

static void with_drained(struct command_line *c, const char *name)
{
    (void)name;
    command_line_drained(c);
}

/* The plan shows all brokers, so it needs a role for the whole cluster. */
static void with_factor(struct command_line *c, const char *name)
{
    (void)name;
    command_line_factor(c, ROLE_SEE);
}

static void with_broker_id(struct command_line *c, const char *name)
{
    (void)name;
    command_line_number(c, "--broker-id", 0);
}

static void with_transaction(struct command_line *c, const char *name)
{
    (void)name;
    command_line_option(c, "--transactional-id", ask_required(c->ask, "id"));
}

static void with_producer(struct command_line *c, const char *name)
{
    (void)name;
    command_line_option(c, "--transactionalId", ask_required(c->ask, "id"));
}

static void with_transaction_start(struct command_line *c, const char *topic)
{
    with_topic(c, topic);
    command_line_number(c, "--partition", 0);
    command_line_number(c, "--start-offset", 0);
}

static const struct action actions[] = {
    {"doctor", ROLE_SEE, OF_CLUSTER, "doctor", "", NULL},
    {"quorum", ROLE_SEE, OF_CLUSTER, "metadata-quorum", "describe --status", NULL},
    {"log-dirs", ROLE_SEE, OF_CLUSTER, "log-dirs", "--describe", NULL},
    {"broker-settings", ROLE_SEE, OF_CLUSTER, "configs", "--describe --all", with_broker},
    {"changed-settings", ROLE_SEE, OF_CLUSTER, "configs", "--describe --entity-type brokers", NULL},
    {"moves", ROLE_SEE, OF_CLUSTER, "reassign-partitions", "--list", NULL},
    {"mirrors", ROLE_SEE, OF_CLUSTER, "mirror", "--describe", NULL},
    {"acls", ROLE_SEE, OF_CLUSTER, "acls", "--list", NULL},
    {"users", ROLE_SEE, OF_CLUSTER, "configs", "--describe --entity-type users", NULL},
    {"clients", ROLE_SEE, OF_CLUSTER, "configs", "--describe --entity-type clients", NULL},
    {"user-clients", ROLE_SEE, OF_CLUSTER, "configs", "--describe --entity-type users --entity-type clients",
     NULL},
    {"ips", ROLE_SEE, OF_CLUSTER, "configs", "--describe --entity-type ips", NULL},
    {"transactions", ROLE_SEE, OF_CLUSTER, "transactions", "list", NULL},
    {"transaction", ROLE_SEE, OF_CLUSTER, "transactions", "describe", with_transaction},
    {"hanging", ROLE_SEE, OF_CLUSTER, "transactions", "find-hanging", with_broker_id},
    {"plan-balance", ROLE_SEE, OF_CLUSTER, "balance", "", NULL},
    {"plan-drain", ROLE_SEE, OF_CLUSTER, "drain", "", with_drained},
    {"plan-change-replicas", ROLE_SEE, OF_CLUSTER, "topics", "--alter --dry-run", with_factor},
    {"all-offsets", ROLE_SEE, OF_CLUSTER, "get-offsets", "--exclude-internal-topics", with_time},
    {"offsets", ROLE_SEE, OF_TOPIC, "get-offsets", "", with_time},
    {"partition-sizes", ROLE_SEE, OF_TOPIC, "log-dirs", "--describe", with_topic_list},
    {"partitions", ROLE_SEE, OF_TOPIC, "topics", "--describe", command_line_topic_pattern},
    {"topic-settings", ROLE_SEE, OF_TOPIC, "configs", "--describe --all", with_topic},
    {"members", ROLE_SEE, OF_GROUP, NULL, "--describe", with_group},
    {"plan-offsets", ROLE_WORK, OF_GROUP, NULL, "--reset-offsets --dry-run --export", with_goal},
    {"check-offsets", ROLE_WORK, OF_GROUP, NULL, "--reset-offsets --dry-run --export", with_offsets},
    {"set-offsets", ROLE_WORK, OF_GROUP, NULL, "--reset-offsets --execute", with_offsets},
    {"delete-group", ROLE_ADMINISTER, OF_GROUP, NULL, "--delete", with_group},
    {"create-topic", ROLE_ADMINISTER, OF_TOPIC, "topics", "--create", with_new_topic},
    {"delete-topic", ROLE_ADMINISTER, OF_TOPIC, "topics", "--delete", with_deleted_topic},
    {"add-partitions", ROLE_ADMINISTER, OF_TOPIC, "topics", "--alter", with_partition_count},
    {"change-setting", ROLE_ADMINISTER, OF_TOPIC, "configs", "--alter", with_setting},
    {"delete-records", ROLE_ADMINISTER, OF_TOPIC, "delete-records", "", with_cuts},
    {"elect", ROLE_ADMINISTER, OF_TOPIC, "leader-election", "", with_election},
    {"move", ROLE_ADMINISTER, OF_TOPIC, "reassign-partitions", "--execute --additional", with_replicas},
    {"abort-transaction", ROLE_ADMINISTER, OF_TOPIC, "transactions", "abort", with_transaction_start},
    {"elect-all", ROLE_ADMINISTER, OF_CLUSTER, "leader-election",
     "--election-type preferred --all-topic-partitions", NULL},
    {"undo-drain", ROLE_ADMINISTER, OF_CLUSTER, "drain", "--undo", with_broker},
    {"change-broker-setting", ROLE_ADMINISTER, OF_CLUSTER, "configs", "--alter", with_broker_setting},
    {"add-acl", ROLE_ADMINISTER, OF_CLUSTER, "acls", "--add", with_new_acl},
    {"remove-acl", ROLE_ADMINISTER, OF_CLUSTER, "acls", "--remove --force", with_acl},
    {"set-password", ROLE_ADMINISTER, OF_CLUSTER, "configs", "--alter", with_password},
    {"delete-user", ROLE_ADMINISTER, OF_CLUSTER, "configs", "--alter", without_password},
    {"change-quota", ROLE_ADMINISTER, OF_CLUSTER, "configs", "--alter", with_quota},
    {"end-transaction", ROLE_ADMINISTER, OF_CLUSTER, "transactions", "forceTerminateTransaction",
     with_producer},
};

/* ---- running ---- */
struct patience {
    const struct ask *ask;
    int64_t until_ms;
};

/* A change runs to its end even if the browser has left. */
static bool patience_over(void *arg)
{
    const struct patience *p = arg;
    return os_now_mono_ms() > p->until_ms || (!p->ask->changes && ask_abandoned(p->ask));
}

/* The tools word their errors as Java's do. The page shows the sentence, without class names, log
 * prefixes, tables and hints for the command line. */
static const char *complaint_of(struct ask *a, const struct os_child_run *r)
{
    static const char *const preambles[] = {
        "Exception: ",    "command : ",       "Error: ",        "Error occurred: ",
        "moldau drain: ", "moldau balance: ", "moldau topics: "};
    static const char *const endings[] = {"\n (", "\nUse --help", "\nGROUP ", "\nTOPIC "};
    const char *text = strstr(strbuf_cstr(&r->out), "Error");
    if (!text) text = strbuf_cstr(r->err.n ? &r->err : &r->out);
    for (size_t i = 0; i < NELEMS(preambles); i++)
        for (const char *p; (p = strstr(text, preambles[i]));) text = p + strlen(preambles[i]);
    size_t n = strnlen(text, 2000);
    for (size_t i = 0; i < NELEMS(endings); i++)
        if (strstr(text, endings[i])) n = min_size(n, (size_t)(strstr(text, endings[i]) - text));
    struct slice s = java_trim(slice_of(text, n));
    return s.n ? arena_strndup(&a->arena, s.p, s.n)
               : arena_printf(&a->arena, "the command ended with code %d", r->code);
}

/* Kafka's words for these refusals do not say what to do. */
static const char *advice_for(const char *tool, const char *complaint)
{
    if (strstr(complaint, "is inactive, but the current state is") || strstr(complaint, "is not empty"))
        return "The group is running; stop its consumers first. ";
    return strcmp(tool, "delete-records") == 0 && strstr(complaint, "policy")
               ? "Records can be deleted only if the topic's cleanup.policy includes \"delete\". "
               : "";
}

static void command_run(struct ask *a, const struct command_line *c, bool json)
{
    struct patience patience = {a, os_now_mono_ms() + (a->changes ? CHANGE_MS : LOOK_MS)};
    struct os_child_run r = {.argv = c->argv,
                             .input = slice_cstr(c->input),
                             .bytes_max = OUTPUT_BYTES_MAX,
                             .give_up = patience_over,
                             .arg = &patience};
    struct slice value;
    int rc = os_child_run(&r);
    if (c->secret) {
        secret_scrub(&r.out, c->secret);
        secret_scrub(&r.err, c->secret);
    }
    if (rc == ERR_REQUEST_TIMED_OUT)
        ask_fail(a, 504, "the cluster did not respond in time%s",
                 a->changes ? "; the change may still happen" : "");
    else if (rc == ERR_MESSAGE_TOO_LARGE)
        ask_fail(a, 500, "the result is larger than 32 MB; use the command line");
    else if (rc) ask_fail(a, 500, "the command cannot be started: %s", os_why());
    else if (json && json_text_valid(strbuf_slice(&r.out), &value)) strbuf_add_slice(&a->data, value);
    else if (strstr(strbuf_cstr(&r.err), "No ACL matched"))
        ask_fail(a, 422, "no such ACL was found, so nothing was removed");
    else if (json || r.code || strstr(strbuf_cstr(&r.out), PARTITION_ERROR)) {
        const char *complaint = complaint_of(a, &r);
        ask_fail(a, 422, "%s%s", advice_for(c->argv[1], complaint), complaint);
    } else ask_put(a, "{s:o}", "output", json_of_text(strbuf_slice(&r.out)));
    strbuf_fini(&r.out);
    strbuf_fini(&r.err);
}

static void action_run(struct ask *a, const struct action *x)
{
    struct command_line c;
    const char *group_tool = is_type(a, "share")     ? "share-groups"
                             : is_type(a, "streams") ? "streams-groups"
                                                     : "consumer-groups";
    command_line_init(&c, a, x->tool ? x->tool : group_tool);
    const char *name = x->scope == OF_TOPIC   ? ask_topic(a, ask_required(a, "topic"), x->role)
                       : x->scope == OF_GROUP ? ask_required(a, "group")
                                              : "";
    if (!ask_needs(a, x->role, name)) return;
    command_line_words(&c, x->words);
    if (x->more) x->more(&c, name);
    const char *text = command_line_show(&c);
    if (a->status || ask_flag(a, "preview")) return;
    if (x->role == ROLE_SEE) command_line_words(&c, "--output json");
    a->changes = x->role > ROLE_SEE && !strstr(x->words, "--dry-run");
    if (a->changes && !audit_begin(a, x->name, text)) return;
    command_run(a, &c, x->role == ROLE_SEE);
    if (a->changes) audit_end(a, x->name, a->status ? "" : name);
}

void actions_run(struct ask *a)
{
    const char *name = ask_text(a, "action", "");
    size_t i = 0;
    while (i < NELEMS(actions) && strcmp(actions[i].name, name) != 0) i++;
    if (i < NELEMS(actions)) action_run(a, &actions[i]);
    else ask_fail(a, 400, "there is no such action");
}
