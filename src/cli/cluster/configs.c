/* moldau configs: what kafka-configs.sh of Apache Kafka 4.4 does, with its options and its text. */
#include "cluster/configs_int.h"
#include "groups/group_state.h"
#include "output/report.h"
#include "conf/conf.h"
#include "kp/describe_cluster.h"
#include "kp/describe_configs.h"
#include "kp/incremental_alter_configs.h"
#include "kp/list_config_resources.h"
#include "kp/list_groups.h"

#include <stdio.h>
#include <stdlib.h>

enum { OP_SET = 0, OP_DELETE = 1 };

static const struct entity {
    const char *type, *one;
    int8_t resource; /* 0: it has quotas, not settings */
    int8_t source;   /* of what is set for such an entity itself */
    const char *flag, *default_flag;
} entities[] = {
    {"topics", "topic", 2, CONF_SOURCE_TOPIC, "topic", NULL},
    {"clients", "client", 0, 0, "client", "client-defaults"},
    {"users", "user", 0, 0, "user", "user-defaults"},
    {"brokers", "broker", 4, CONF_SOURCE_DYNAMIC_BROKER, "broker", "broker-defaults"},
    {"ips", "ip", 0, 0, "ip", "ip-defaults"},
    {"client-metrics", "client-metric", 16, CONF_SOURCE_CLIENT_METRICS, "client-metrics", NULL},
    {"groups", "group", 32, CONF_SOURCE_GROUP, "group", NULL},
    {"broker-loggers", "broker-logger", 8, 6, "broker-logger", NULL},
};
enum { TOPICS, CLIENTS, USERS, BROKERS, IPS, CLIENT_METRICS, GROUPS, LOGGERS };

struct configs {
    struct admin a;
    const struct cli_option *o;
    const struct entity *entity;
    const char *name;            /* NULL: all; "": the default */
    struct quota_of quota_of[2]; /* the same of users, clients and ips; the first is entity */
    int quota_of_n, names_n;
    struct change *changes;
    int changes_n;
    json_t *json;
};

static _Noreturn void die(const char *why)
{
    fprintf(stderr, "%s\n", why);
    exit(1);
}

static bool entity_is_node(const struct entity *e)
{
    return e == &entities[BROKERS] || e == &entities[LOGGERS];
}

/* The node to ask: a broker or controller answers for itself. */
static int node_of(struct configs *c, const char *name, const char *call, int32_t *node)
{
    int64_t id;
    int port;
    *node = CALLER_ANY_NODE;
    if (!entity_is_node(c->entity) || !name[0]) return 0;
    struct kp_metadata_response meta;
    struct kp_describe_cluster_response cluster;
    int rc = c->a.controllers ? admin_cluster(&c->a, false, &cluster)
                              : caller_metadata(&c->a.c, NULL, 0, &meta, &c->a.why);
    if (rc) return rc;
    if (!parse_i64(name, &id) || id < 0 || id > INT32_MAX || !caller_node_host(&c->a.c, (int32_t)id, &port))
        return admin_fail(&c->a, "org.apache.kafka.common.errors.TimeoutException",
                          "Timed out waiting for a node assignment. Call: %s", call);
    *node = (int32_t)id;
    return 0;
}

/* ---- describe ---- */
static int entry_cmp(const void *pa, const void *pb)
{
    const struct kp_describe_configs_response_resource_result *a = pa, *b = pb;
    return slice_cmp(a->name, b->name);
}

static void print_pair(struct slice name, struct slice value)
{
    if (!value.p) value = slice_cstr("null");
    printf("%.*s=%.*s", SHOWN(name), SHOWN(value));
}

static void report_config(json_t *rows, const struct kp_describe_configs_response_resource_result *e)
{
    json_t *synonyms = json_array();
    for (int32_t k = 0; k < e->synonyms_n; k++)
        report_add(synonyms, "{s:o, s:o, s:s}", "name", report_text(e->synonyms[k].name), "value",
                   report_text(e->synonyms[k].value), "source", config_source_name(e->synonyms[k].source));
    report_add(rows, "{s:o, s:o, s:s, s:b, s:o}", "name", report_text(e->name), "value",
               report_text(e->value), "source", config_source_name(e->config_source), "sensitive",
               e->is_sensitive, "synonyms", synonyms);
}

static const struct kp_describe_configs_request *describe_request(struct configs *c, struct slice name)
{
    struct kp_describe_configs_request *req = arena_alloc(&c->a.c.arena, sizeof *req);
    struct kp_describe_configs_request_resource *r = arena_alloc(&c->a.c.arena, sizeof *r);
    *r = (struct kp_describe_configs_request_resource){
        .resource_type = c->entity->resource, .resource_name = name, .configuration_keys_n = -1};
    *req = (struct kp_describe_configs_request){.resources = r, .resources_n = 1, .include_synonyms = true};
    return req;
}

static int describe_one(struct configs *c, const char *name)
{
    const struct kp_describe_configs_request *req = describe_request(c, slice_cstr(name));
    struct kp_describe_configs_response resp;
    bool all = cli_given(c->o, "all"), is_default = c->entity == &entities[BROKERS] && !name[0];
    int32_t node;
    json_t *rows = c->json ? json_array() : NULL;
    if (rows)
        report_add(c->json, "{s:s, s:o, s:o}", "type", c->entity->type, "name",
                   report_text(slice_cstr(is_default ? NULL : name)), "configs", rows);
    else if (is_default) printf("Default configs for %s in the cluster are:\n", c->entity->type);
    else printf("%s configs for %s %s are:\n", all ? "All" : "Dynamic", c->entity->one, name);
    int rc = node_of(c, name, "describeConfigs", &node);
    if (rc == 0) rc = caller_call(&c->a.c, node, KP_API_DESCRIBE_CONFIGS, -1, req, &resp, &c->a.why);
    if (rc) return rc;
    if (resp.results_n != 1)
        return admin_fail(&c->a, "java.lang.IllegalStateException",
                          "the broker did not describe the requested resource");
    if (resp.results[0].error_code)
        return admin_fail_code(&c->a, resp.results[0].error_code, resp.results[0].error_message);
    if (resp.results[0].configs_n > 0)
        qsort(resp.results[0].configs, (size_t)resp.results[0].configs_n, sizeof *resp.results[0].configs,
              entry_cmp);
    for (int32_t i = 0; i < resp.results[0].configs_n; i++) {
        const struct kp_describe_configs_response_resource_result *e = &resp.results[0].configs[i];
        if (!all && e->config_source != (is_default ? CONF_SOURCE_DYNAMIC_DEFAULT : c->entity->source))
            continue;
        if (rows) {
            report_config(rows, e);
            continue;
        }
        printf("  ");
        print_pair(e->name, e->value);
        printf(" sensitive=%s synonyms={", e->is_sensitive ? "true" : "false");
        for (int32_t k = 0; k < e->synonyms_n; k++) {
            printf("%s%s:", k ? ", " : "", config_source_name(e->synonyms[k].source));
            print_pair(e->synonyms[k].name, e->synonyms[k].value);
        }
        printf("}\n");
    }
    return 0;
}

/* Names of the resources that have settings of their own. */
static int list_resources(struct configs *c, struct slice *names, int32_t *n, int32_t max)
{
    struct kp_list_config_resources_request req;
    struct kp_list_config_resources_response resp;
    int8_t type = c->entity->resource;
    kp_list_config_resources_request_init(&req);
    req.resource_types = &type;
    req.resource_types_n = 1;
    int rc = admin_call(&c->a, KP_API_LIST_CONFIG_RESOURCES, -1, &req, &resp);
    if (rc == 0 && resp.error_code) rc = admin_fail_code(&c->a, resp.error_code, (struct slice){0});
    for (int32_t i = 0; rc == 0 && i < resp.config_resources_n && *n < max; i++)
        names[(*n)++] = resp.config_resources[i].resource_name;
    return rc;
}

#define NAMES_MAX (1 << 20)

/* A controller can list only the controllers. */
static int controller_names(struct configs *c, struct slice *names, int32_t *n)
{
    struct kp_describe_cluster_response cluster;
    if (c->entity != &entities[BROKERS])
        return admin_fail(&c->a, "org.apache.kafka.common.errors.UnsupportedEndpointTypeException",
                          "A controller cannot list %s: name one, or use --bootstrap-server.",
                          c->entity->type);
    int rc = admin_cluster(&c->a, false, &cluster);
    for (int32_t i = 0; rc == 0 && i < cluster.brokers_n && *n < NAMES_MAX - 1; i++)
        names[(*n)++] = slice_cstr(arena_printf(&c->a.c.arena, "%d", cluster.brokers[i].broker_id));
    names[(*n)++] = slice_cstr("");
    return rc;
}

static int find_names(struct configs *c, struct slice **out, int32_t *n)
{
    struct kp_metadata_response meta;
    struct arena *a = &c->a.c.arena;
    struct slice *names = *out =
        arena_alloc(a, NAMES_MAX * sizeof *names); /* address space; pages come when they are written */
    int rc;
    *n = 0;
    if (c->a.controllers) return controller_names(c, names, n);
    if (c->entity == &entities[TOPICS]) {
        rc = caller_metadata(&c->a.c, NULL, -1, &meta, &c->a.why);
        for (int32_t i = 0; rc == 0 && i < meta.topics_n && *n < NAMES_MAX; i++)
            names[(*n)++] = meta.topics[i].name;
        if (rc == 0) java_map_sort(names, *n, 16);
        return rc;
    }
    if (entity_is_node(c->entity)) {
        rc = caller_metadata(&c->a.c, NULL, 0, &meta, &c->a.why);
        for (int32_t i = 0; rc == 0 && i < meta.brokers_n && *n < NAMES_MAX; i++)
            names[(*n)++] = slice_cstr(arena_printf(a, "%d", meta.brokers[i].node_id));
        if (rc == 0 && c->entity == &entities[BROKERS]) names[(*n)++] = slice_cstr("");
        return rc;
    }
    rc = list_resources(c, names, n, NAMES_MAX);
    if (rc || c->entity != &entities[GROUPS]) return rc;
    struct kp_metadata_response nodes;
    rc = caller_metadata(&c->a.c, NULL, 0, &nodes, &c->a.why);
    for (int32_t i = 0; rc == 0 && i < nodes.brokers_n; i++) {
        struct kp_list_groups_request req;
        struct kp_list_groups_response resp;
        kp_list_groups_request_init(&req);
        rc = group_call(&c->a, nodes.brokers[i].node_id, KP_API_LIST_GROUPS, -1, &req, &resp);
        for (int32_t k = 0; rc == 0 && k < resp.groups_n && *n < NAMES_MAX; k++)
            names[(*n)++] = resp.groups[k].group_id;
    }
    qsort(names, (size_t)*n, sizeof *names, slice_qsort_cmp);
    int32_t kept = 0;
    for (int32_t i = 0; i < *n; i++)
        if (!kept || !slice_eq(names[kept - 1], names[i])) names[kept++] = names[i];
    *n = kept;
    return rc;
}

static int describe(struct configs *c)
{
    struct slice *names;
    int32_t n;
    bool all = cli_given(c->o, "all");
    if (c->name && (all || c->a.controllers || (c->entity == &entities[BROKERS] && !c->name[0])))
        return describe_one(c, c->name);
    int rc = find_names(c, &names, &n);
    if (rc) return rc;
    if (c->name) {
        bool found = false;
        for (int32_t i = 0; i < n; i++) found |= slice_eq_cstr(names[i], c->name);
        if (found) return describe_one(c, c->name);
        if (!c->json)
            printf("The %s '%s' doesn't exist and doesn't have dynamic config.\n", c->entity->one, c->name);
        return 0;
    }

    for (int32_t i = 0; !entity_is_node(c->entity) && i < n; i++)
        caller_prefetch(&c->a.c, CALLER_ANY_NODE, KP_API_DESCRIBE_CONFIGS, -1, describe_request(c, names[i]));
    caller_prefetch_wait(&c->a.c);
    for (int32_t i = 0; rc == 0 && i < n; i++)
        rc = describe_one(c, arena_strndup(&c->a.c.arena, names[i].p, names[i].n));
    caller_prefetch_end(&c->a.c);
    return rc;
}

/* ---- alter ---- */
static int16_t alter_code(const void *resp)
{
    const struct kp_incremental_alter_configs_response *r = resp;
    return r->responses_n ? r->responses[0].error_code : 0;
}

/* A small number was probably meant as days or hours. */
static void retention_warn(const struct change *x)
{
    int64_t ms;
    if (!x->value || (strcmp(x->name, "retention.ms") != 0 && strcmp(x->name, "log.retention.ms") != 0))
        return;
    if (parse_i64(x->value, &ms) && ms >= 0 && ms < 1000)
        fprintf(stderr,
                "WARNING: %s counts milliseconds, so all records older than %lld ms will be deleted.\n",
                x->name, (long long)ms);
}

static int alter(struct configs *c)
{
    struct arena *a = &c->a.c.arena;
    struct kp_incremental_alter_configs_request req;
    struct kp_incremental_alter_configs_request_alter_configs_resource r;
    struct kp_incremental_alter_configs_response resp;
    int32_t node;
    kp_incremental_alter_configs_request_init(&req);
    kp_incremental_alter_configs_request_alter_configs_resource_init(&r);
    r.resource_type = c->entity->resource;
    r.resource_name = slice_cstr(c->name);
    r.configs = arena_zalloc(a, (size_t)c->changes_n, sizeof *r.configs);
    r.configs_n = c->changes_n;
    for (int i = 0; i < c->changes_n; i++) {
        retention_warn(&c->changes[i]);
        r.configs[i].name = slice_cstr(c->changes[i].name);
        r.configs[i].config_operation = c->changes[i].value ? OP_SET : OP_DELETE;
        r.configs[i].value = slice_cstr(c->changes[i].value ? c->changes[i].value : "");
    }
    req.resources = &r;
    req.resources_n = 1;
    /* Only the active controller writes settings. Log levels belong to each node. */
    bool decided = c->a.controllers && c->entity != &entities[LOGGERS];
    int rc = decided ? admin_decide(&c->a, KP_API_INCREMENTAL_ALTER_CONFIGS, &req, &resp, alter_code)
                     : node_of(c, c->name, "incrementalAlterConfigs", &node);
    if (rc == 0 && !decided)
        rc = caller_call(&c->a.c, node, KP_API_INCREMENTAL_ALTER_CONFIGS, -1, &req, &resp, &c->a.why);
    for (int32_t i = 0; rc == 0 && i < resp.responses_n; i++)
        if (resp.responses[i].error_code)
            rc = admin_fail_code(&c->a, resp.responses[i].error_code, resp.responses[i].error_message);
    return rc;
}

/* Users, clients and addresses. */
static bool is_credential(const char *name)
{
    return strcmp(name, "SCRAM-SHA-256") == 0 || strcmp(name, "SCRAM-SHA-512") == 0;
}
static int describe_quotas(struct configs *c)
{
    json_t *users = c->json ? json_array() : NULL;
    int rc = configs_quotas_describe(&c->a, c->quota_of, c->quota_of_n, c->json);
    bool credentials = c->quota_of_n == 1 && c->entity == &entities[USERS] && !(c->name && !*c->name);
    if (rc == 0 && credentials) rc = configs_users_describe(&c->a, c->name, users);
    if (rc == 0 && users) report_print("{s:O, s:O}", "quotas", c->json, "credentials", users);
    json_decref(users);
    return rc;
}
static int alter_quotas(struct configs *c)
{
    if (c->changes_n && is_credential(c->changes[0].name))
        return configs_users_alter(&c->a, c->name, c->changes, c->changes_n);
    return configs_quotas_alter(&c->a, c->quota_of, c->quota_of_n, c->changes, c->changes_n);
}

static char *trimmed(const char *p, size_t n)
{
    while (n && (uint8_t)*p <= ' ') p++, n--;
    while (n && (uint8_t)p[n - 1] <= ' ') n--;
    return xstrndup(p, n);
}

/* The command line as a person may show it to others: without what is set. */
static void print_args(int argc, char **argv)
{
    for (int i = 0; i < argc; i++) {
        bool set = i > 0 && strcmp(argv[i - 1], "--add-config") == 0,
             joined = strncmp(argv[i], "--add-config=", 13) == 0;
        fprintf(stderr, "%s%s", i ? " " : "", set ? "…" : joined ? "--add-config=…" : argv[i]);
    }
}

/* The last change of a name counts. */
static void add_change(struct configs *c, char *name, char *value)
{
    for (int i = 0; i < c->changes_n; i++)
        if (strcmp(c->changes[i].name, name) == 0) {
            if (c->changes[i].value && !value) cli_die("%s cannot be both added and deleted", name);
            if (c->changes[i].value && strcmp(c->changes[i].value, value) != 0)
                fprintf(stderr, "WARNING: %s is set more than once; only its last value is used.\n", name);
            free(c->changes[i].value);
            free(name);
            c->changes[i].value = value;
            return;
        }
    c->changes = xrealloc(c->changes, (size_t)(c->changes_n + 1) * sizeof *c->changes);
    c->changes[c->changes_n++] = (struct change){name, value};
}

/* SCRAM-SHA-256=[password=…]: a password may have brackets and commas, so the last bracket is the one before
 * the end, or before the next name. NULL: the text at p is none. */
static const char *credential_end(const char *p)
{
    size_t eq = strcspn(p, "=");
    char *name = trimmed(p, eq);
    bool yes = is_credential(name) && p[eq] && p[eq + 1] == '[';
    free(name);
    for (const char *end = p + eq; yes && (end = strchr(end + 1, ']')) != NULL;) {
        const char *next = end + 1 + strspn(end + 1, " \t");
        if (!*next) return end;
        if (*next != ',') continue;
        name = trimmed(next + 1, strcspn(next + 1, "="));
        const char *value = strchr(next, '=');
        bool another = strncasecmp(name, "SCRAM", 5) == 0 || configs_is_quota(name) ||
                       (value && value[1] == '[' && !strchr(name, ']')); /* a misspelled one */
        free(name);
        if (another) return end;
    }
    return NULL;
}

/* "k=v,k=[a,b]": brackets hold commas together and are dropped. */
static void parse_added(struct configs *c, const char *text)
{
    for (const char *p = text, *end; *p;) {
        size_t n = 0, eq = 0, eqs = 0, kept = 0;
        bool inside = false;
        if ((end = credential_end(p)) != NULL) {
            eq = strcspn(p, "=");
            add_change(c, trimmed(p, eq), xstrndup(p + eq + 2, (size_t)(end - p) - eq - 2));
            p = end + 1 + strspn(end + 1, " \t");
            p += *p == ',';
            continue;
        }
        for (; p[n] && (inside || p[n] != ','); n++) {
            if (p[n] == '[') inside = true;
            else if (p[n] == ']') inside = false;
            else if (p[n] == '=' && !inside && eqs++ == 0) eq = n;
        }
        if (eqs != 1)
            die("requirement failed: Invalid entity config: all configs to be added must be in the format "
                "\"key=val\" or  "
                "\"key=[val1,val2]\" to group values which contain commas.");
        char *value = trimmed(p + eq + 1, n - eq - 1);
        for (char *q = value; *q; q++)
            if (*q != '[' && *q != ']') value[kept++] = *q;
        value[kept] = 0;
        add_change(c, trimmed(p, eq), value);
        p += n + (p[n] == ',');
    }
}

static void parse_deleted(struct configs *c, const char *text)
{
    for (const char *p = text; *p;) {
        size_t n = strcspn(p, ",");
        char *name = trimmed(p, n);
        if (*name) add_change(c, name, NULL);
        else free(name);
        p += n + (p[n] == ',');
    }
}

static void parse_changes(struct configs *c)
{
    const char *add = cli_value(c->o, "add-config"), *file = cli_value(c->o, "add-config-file");
    if (file) {
        struct properties p = {0};
        struct strbuf why;
        strbuf_init(&why);
        if (properties_raw_file(&p, file, &why)) die(strbuf_cstr(&why));
        properties_trim(&p); /* the broker resolves the placeholders */
        for (int i = 0; i < p.n; i++) add_change(c, xstrdup(p.names[i]), xstrdup(p.values[i]));
        properties_free(&p);
        strbuf_fini(&why);
    }
    if (add) parse_added(c, add);
    const struct cli_option *deleted = cli_each(c->o, "delete-config");
    for (int i = 0; i < deleted->n; i++) parse_deleted(c, deleted->values[i]);
    if (!c->changes_n && !file)
        die("At least one setting must be named with --add-config or --delete-config");
    if (!c->changes_n) fprintf(stderr, "WARNING: %s has no settings.\n", file);
}

/* ---- options ---- */
struct choice {
    const struct entity *types[16];
    const char *names[16]; /* the i-th belongs to the i-th type */
    int types_n, names_n;
};
static void choose(struct choice *x, const struct entity *type)
{
    if (x->types_n < (int)NELEMS(x->types)) x->types[x->types_n++] = type;
}
static void choose_name(struct choice *x, const char *name)
{
    if (x->names_n < (int)NELEMS(x->names)) x->names[x->names_n++] = name;
}
/* An empty name, as from an unset variable, must not stand for the default of all entities. */
static const char *name_checked(const struct configs *c, const char *name)
{
    if (!*name && cli_given(c->o, "alter"))
        die("An entity name cannot be empty. To specify the default, use --entity-default");
    return name;
}

/* --entity-type, and --entity-name and --entity-default in the order in which they stand. */
static void choose_by_type(const struct configs *c, int argc, char **argv, struct choice *x)
{
    const struct cli_option *types = cli_each(c->o, "entity-type"), *names = cli_each(c->o, "entity-name");
    int at = 0;
    for (int i = 0; i < types->n; i++) {
        size_t k = 0;
        while (k < NELEMS(entities) && strcmp(entities[k].type, types->values[i]) != 0) k++;
        if (k == NELEMS(entities)) {
            fprintf(stderr,
                    "Invalid entity type %s, the entity type must be one of broker-loggers, topics, clients, "
                    "users, brokers, ips, client-metrics, groups with a "
                    "--bootstrap-server or --bootstrap-controller argument\n",
                    types->values[i]);
            exit(1);
        }
        choose(x, &entities[k]);
    }
    for (int i = 0; i < argc; i++) {
        const char *word = argv[i] + (strncmp(argv[i], "--", 2) == 0); /* one dash is enough */
        if (strcmp(word, "-entity-default") == 0 || strcmp(word, "-entity-default=true") == 0)
            choose_name(x, "");
        else if (strncmp(word, "-entity-name", 12) == 0 && at < names->n)
            choose_name(x, name_checked(c, names->values[at++]));
    }
}
static void find_entity(struct configs *c, int argc, char **argv)
{
    struct choice x = {0};
    choose_by_type(c, argc, argv, &x);
    bool by_type = x.types_n || x.names_n, flags = false;
    for (size_t i = 0; i < 2 * NELEMS(entities); i++) { /* the defaults come behind the names */
        const struct entity *e = &entities[i % NELEMS(entities)];
        const char *flag = i < NELEMS(entities) ? e->flag : e->default_flag;
        if (!flag || !cli_given(c->o, flag)) continue;
        choose(&x, e);
        choose_name(&x, i < NELEMS(entities) ? name_checked(c, cli_value(c->o, flag)) : "");
        flags = true;
    }
    for (int i = 0; i < x.types_n; i++)
        for (int k = 0; k < i; k++)
            if (x.types[i] == x.types[k]) {
                fprintf(stderr, "Duplicate entity type(s) specified: %s\n", x.types[i]->type);
                exit(1);
            }
    if (!x.types_n) die("At least one entity type must be specified");
    const struct entity *users = &entities[USERS], *clients = &entities[CLIENTS];
    for (int i = 0; i < x.types_n && x.types_n > 1; i++)
        if (x.types_n > 2 || (x.types[i] != users && x.types[i] != clients))
            die("Only 'users' and 'clients' entity types may be specified together");
    if (flags && by_type)
        die("--entity-{type,name,default} should not be used in conjunction with specific entity flags");
    for (int i = x.types_n; i < x.names_n; i++)
        if (strcmp(x.names[i], x.names[0]) != 0)
            die("Only one entity name can be specified for each entity type");
    c->entity = x.types[0];
    c->name = x.names_n ? x.names[0] : NULL;
    c->names_n = x.names_n;
    for (int i = 0; i < x.types_n && !c->entity->resource; i++)
        c->quota_of[c->quota_of_n++] = (struct quota_of){x.types[i] == users     ? "user"
                                                         : x.types[i] == clients ? "client-id"
                                                                                 : "ip",
                                                         i < x.names_n ? x.names[i] : NULL};
}

/* Names that such an entity does not have, among those that are set, or taken back. */
static void check_names(const struct configs *c, bool set)
{
    bool ip = c->entity == &entities[IPS], user = c->quota_of_n == 1 && c->entity == &entities[USERS];
    const char *what = ip ? "connection quota" : user ? "quota and SCRAM credential" : "quota";
    int wrong = 0;
    for (int i = 0; i < c->changes_n; i++) {
        const char *name = c->changes[i].name;
        bool known = ip ? strcmp(name, "connection_creation_rate") == 0
                        : configs_is_quota(name) || (user && is_credential(name));
        if (known || (!ip && (c->changes[i].value != NULL) != set)) continue;
        if (!wrong++)
            fprintf(
                stderr,
                "Only %s configs can be %s for '%s' using --bootstrap-server. Unexpected config names: %s",
                what, set ? "added" : "deleted",
                ip     ? "ips"
                : user ? "users"
                       : "clients",
                name);
        else fprintf(stderr, ",%s", name);
    }
    if (!wrong) return;
    fprintf(stderr, "\n");
    exit(1);
}
static void check_quotas(const struct configs *c)
{
    int credentials = 0;
    check_names(c, true);
    check_names(c, false);
    for (int i = 0; i < c->changes_n; i++) credentials += is_credential(c->changes[i].name);
    if (credentials && !*c->name)
        die("The use of --entity-default or --user-defaults is not allowed with User SCRAM Credentials using "
            "--bootstrap-server.");
    if (credentials && credentials < c->changes_n)
        die("Cannot alter both quota and SCRAM credential configs simultaneously for 'users' using "
            "--bootstrap-server.");
}

static void check_options(struct configs *c, int argc, char **argv)
{
    const struct cli_option *o = c->o;
    if (!cli_given(o, "bootstrap-server") && !cli_given(o, "zookeeper") &&
        !cli_given(o, "bootstrap-controller"))
        die("Either --bootstrap-server or --bootstrap-controller must be specified.");
    find_entity(c, argc, argv);
    int64_t id;
    bool is_broker = c->entity == &entities[BROKERS] || c->entity == &entities[LOGGERS];
    if (is_broker && c->name && c->name[0] && !parse_i64(c->name, &id)) {
        fprintf(stderr, "The entity name for %s must be a valid integer broker id, but it is: %s\n",
                c->entity->type, c->name);
        exit(1);
    }
    if (cli_given(o, "describe")) {
        if (c->entity == &entities[LOGGERS] && !c->name)
            die("An entity name must be specified with --describe of broker-loggers");
        if (c->name && !c->name[0] && c->entity != &entities[BROKERS] && c->entity->resource) {
            fprintf(stderr, "--entity-default must not be specified with --describe of %s\n",
                    c->entity->type);
            exit(1);
        }
        return;
    }
    bool has_default = c->entity == &entities[BROKERS] || !c->entity->resource;
    if (has_default && !c->name)
        die("An entity-name or default entity must be specified with --alter of users, clients, brokers or "
            "ips");
    if (!has_default && (!c->name || !c->name[0])) {
        fprintf(stderr, "An entity name must be specified with --alter of %s\n", c->entity->type);
        exit(1);
    }
    if (!cli_given(o, "add-config") && !cli_given(o, "add-config-file") && !cli_given(o, "delete-config"))
        die("At least one of --add-config, --add-config-file, or --delete-config must be specified with "
            "--alter");
    if (c->quota_of_n && c->quota_of_n != c->names_n)
        die("An entity name must be specified for every entity type");
    parse_changes(c);
    if (c->quota_of_n) check_quotas(c);
}

int configs_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "the cluster: host:port,host:port"),
        USAGE_VALUE("bootstrap-controller", "comma-separated controller addresses, as host:port",
                    .excludes = "bootstrap-server",
                    .refusal = "Only one of --bootstrap-server or --bootstrap-controller can be specified"),
        USAGE_VALUE("zookeeper", "used as the bootstrap address",
                    .yields_to = "bootstrap-server bootstrap-controller"),
        USAGE_VALUE("command-config", "client properties file"),
        USAGE_ACTION("describe", "show the settings"),
        USAGE_ACTION("alter", "change settings"),
        USAGE_FLAG("all", "include inherited and default settings", .applies_to = "describe"),
        USAGE_VALUE("entity-type",
                    "topics, brokers, groups, users, clients, ips, client-metrics or broker-loggers",
                    .repeat = CLI_EACH),
        USAGE_VALUE("entity-name", "the entity's name or id", .repeat = CLI_EACH),
        USAGE_FLAG("entity-default", "the default for all brokers, users, clients or ips"),
        USAGE_VALUE("topic", "a topic", .repeat = CLI_ONCE),
        USAGE_VALUE("broker", "a broker's id", .repeat = CLI_ONCE),
        USAGE_FLAG("broker-defaults", "the default for all brokers"),
        USAGE_VALUE("broker-logger", "a broker's id, for its loggers", .repeat = CLI_ONCE),
        USAGE_VALUE("group", "a group", .repeat = CLI_ONCE),
        USAGE_VALUE("client-metrics", "a client metrics subscription", .repeat = CLI_ONCE),
        USAGE_VALUE("client", "a client id, for its quotas", .repeat = CLI_ONCE),
        USAGE_FLAG("client-defaults", "the default for all clients"),
        USAGE_VALUE("user", "a user, for quotas and SCRAM credentials", .repeat = CLI_ONCE),
        USAGE_FLAG("user-defaults", "the default for all users"),
        USAGE_VALUE("ip", "an address, for its connections", .repeat = CLI_ONCE),
        USAGE_FLAG("ip-defaults", "the default for all addresses"),
        USAGE_VALUE("add-config", "k=v,k=[a,b]", .repeat = CLI_ONCE, .applies_to = "alter"),
        USAGE_VALUE("add-config-file", "a properties file of settings to add", .repeat = CLI_ONCE,
                    .applies_to = "alter", .excludes = "add-config+alter",
                    .refusal = "Only one of --add-config or --add-config-file must be specified"),
        USAGE_VALUE("delete-config", "k,k: the settings to remove", .repeat = CLI_EACH,
                    .applies_to = "alter"),
        USAGE_FLAG("force", "accepted but ignored"),
        REPORT_OPTION,
        {0},
    };
    struct configs c = {.o = o};
    cli_parse(argc, argv, "moldau configs: describe and change settings", o, NULL, NULL);
    check_options(&c, argc, argv);
    c.json = report_begin(cli_value(o, "output"), cli_given(o, "describe"));
    const char *bootstrap = cli_value(o, "bootstrap-controller");
    int rc = admin_open(&c.a, o, bootstrap ? bootstrap : cli_bootstrap(o), NULL);
    bool told = cli_given(o, "describe"), quotas = c.quota_of_n > 0;
    if (rc == 0 && told) rc = quotas ? describe_quotas(&c) : describe(&c);
    else if (rc == 0) rc = quotas ? alter_quotas(&c) : alter(&c);
    if (rc == 0 && !told && c.name[0])
        printf("Completed updating config for %s %s.\n", c.entity->one, c.name);
    else if (rc == 0 && !told)
        printf("Completed updating default config for %s in the cluster.\n", c.entity->type);
    if (rc) {
        fflush(stdout);
        fprintf(stderr, "Error while executing config command with args '");
        print_args(argc, argv);
        fprintf(stderr, "'\njava.util.concurrent.ExecutionException: %s: %s\n",
                c.a.exception[0] ? c.a.exception : "org.apache.kafka.common.errors.TimeoutException",
                strbuf_cstr(&c.a.why));
    }
    for (int i = 0; i < c.changes_n; i++) {
        free(c.changes[i].name);
        free(c.changes[i].value);
    }
    free(c.changes);
    if (quotas) json_decref(c.json);
    else report_end(c.json, "entities", rc);
    admin_close(&c.a);
    return rc ? 1 : 0;
}
