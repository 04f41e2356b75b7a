/* Quotas of users, clients and addresses, as kafka-configs.sh describes and alters them. */
#include "cluster/configs_int.h"
#include "base/hash.h"
#include "conf/conf.h"
#include "kp/alter_client_quotas.h"
#include "kp/describe_client_quotas.h"

#include <stdio.h>
#include <stdlib.h>

typedef struct kp_describe_client_quotas_response_entry_data described;
enum { MATCH_EXACT = 0, MATCH_DEFAULT = 1, MATCH_ANY = 2 };

bool configs_is_quota(const char *name)
{
    static const char *const names[] = {"producer_byte_rate", "consumer_byte_rate", "request_percentage",
                                        "controller_mutation_rate"};
    for (size_t i = 0; i < NELEMS(names); i++)
        if (strcmp(name, names[i]) == 0) return true;
    return false;
}

static int ask(struct admin *a, const struct quota_of *of, int n,
               struct kp_describe_client_quotas_response *out)
{
    struct kp_describe_client_quotas_request req;
    kp_describe_client_quotas_request_init(&req);
    req.components = arena_zalloc(&a->c.arena, (size_t)n, sizeof *req.components);
    req.components_n = n;
    req.strict = true;
    for (int i = 0; i < n; i++) {
        const char *name = of[i].name;
        req.components[i] = (struct kp_describe_client_quotas_request_component_data){
            .entity_type = slice_cstr(of[i].type),
            .match_type = !name   ? MATCH_ANY
                          : *name ? MATCH_EXACT
                                  : MATCH_DEFAULT,
            .match = name && *name ? slice_cstr(name) : (struct slice){0}};
    }
    int rc = admin_call(a, KP_API_DESCRIBE_CLIENT_QUOTAS, -1, &req, out);
    if (rc == 0 && out->error_code) rc = admin_fail_code(a, out->error_code, out->error_message);
    return rc;
}

/* ---- describe ---- */
/* Java's hash of the map that is the entity. */
static uint32_t entity_hash(const described *e)
{
    uint32_t h = 31;
    for (int32_t i = 0; i < e->entity_n; i++)
        h += (uint32_t)java_string_hash(e->entity[i].entity_type) ^
             (e->entity[i].entity_name.p ? (uint32_t)java_string_hash(e->entity[i].entity_name) : 0);
    return h;
}
static void add_entity(struct strbuf *b, const described *e)
{
    static const char *const types[][2] = {
        {"user", "user-principal"}, {"client-id", "client-id"}, {"ip", "ip"}};
    bool more = false;
    for (size_t t = 0; t < NELEMS(types); t++)
        for (int32_t i = 0; i < e->entity_n; i++) {
            struct slice name = e->entity[i].entity_name;
            if (!slice_eq_cstr(e->entity[i].entity_type, types[t][0])) continue;
            if (more) strbuf_add_cstr(b, ", ");
            if (name.p) strbuf_printf(b, "%s '%.*s'", types[t][1], SHOWN(name));
            else strbuf_printf(b, "the default %s", types[t][1]);
            more = true;
        }
}
static void print_one(struct arena *a, const described *e)
{
    struct strbuf b;
    strbuf_init(&b);
    strbuf_add_cstr(&b, "Quota configs for ");
    add_entity(&b, e);
    strbuf_add_cstr(&b, " are ");
    struct slice *keys = arena_zalloc(a, (size_t)e->values_n, sizeof *keys);
    for (int32_t i = 0; i < e->values_n; i++) keys[i] = e->values[i].key;
    java_map_sort(keys, e->values_n, (uint32_t)e->values_n);
    for (int32_t i = 0; i < e->values_n; i++) {
        int32_t k = 0;
        while (!slice_eq(e->values[k].key, keys[i])) k++;
        char value[40];
        conf_double_format(e->values[k].value, value);
        strbuf_printf(&b, "%s%.*s=%s", i ? ", " : "", (int)keys[i].n, (const char *)keys[i].p, value);
    }
    puts(strbuf_cstr(&b));
    strbuf_fini(&b);
}
static void report_quota(json_t *rows, const described *e)
{
    json_t *entity = json_object(), *values = json_object();
    for (int32_t i = 0; i < e->entity_n; i++)
        report_set(entity, e->entity[i].entity_type, report_text(e->entity[i].entity_name));
    for (int32_t i = 0; i < e->values_n; i++)
        report_set(values, e->values[i].key, json_real(e->values[i].value));
    report_add(rows, "{s:o, s:o}", "entity", entity, "values", values);
}
int configs_quotas_describe(struct admin *a, const struct quota_of *of, int n, json_t *json)
{
    struct kp_describe_client_quotas_response resp;
    int rc = ask(a, of, n, &resp);
    if (rc || resp.entries_n <= 0) return rc;
    uint32_t *hashes = arena_zalloc(&a->c.arena, (size_t)resp.entries_n, sizeof *hashes);
    int32_t *order = arena_zalloc(&a->c.arena, (size_t)resp.entries_n, sizeof *order);
    for (int32_t i = 0; i < resp.entries_n; i++) hashes[i] = entity_hash(&resp.entries[i]);
    java_hash_order(hashes, resp.entries_n, java_map_buckets(resp.entries_n, (uint32_t)resp.entries_n),
                    order);
    for (int32_t i = 0; i < resp.entries_n; i++)
        if (json) report_quota(json, &resp.entries[order[i]]);
        else print_one(&a->c.arena, &resp.entries[order[i]]);
    return 0;
}

/* ---- alter ---- */
static bool is_set(const struct kp_describe_client_quotas_response *now, const char *key)
{
    for (int32_t i = 0; i < now->entries_n; i++)
        for (int32_t k = 0; k < now->entries[i].values_n; k++)
            if (slice_eq_cstr(now->entries[i].values[k].key, key)) return true;
    return false;
}
/* What is taken back has to be there. */
static void check_deletions(const struct kp_describe_client_quotas_response *now, const struct change *v,
                            int n)
{
    bool wrong = false;
    for (int i = 0; i < n; i++) {
        if (v[i].value || is_set(now, v[i].name)) continue;
        fprintf(stderr, "%s%s", wrong ? "," : "Invalid config(s): ", v[i].name);
        wrong = true;
    }
    if (!wrong) return;
    fprintf(stderr, "\n");
    exit(1);
}
int configs_quotas_alter(struct admin *a, const struct quota_of *of, int of_n, const struct change *v, int n)
{
    struct kp_alter_client_quotas_request req;
    struct kp_alter_client_quotas_request_entry_data entry;
    struct kp_alter_client_quotas_response resp;
    struct kp_describe_client_quotas_response now;
    int rc = ask(a, of, of_n, &now);
    if (rc) return rc;
    check_deletions(&now, v, n);
    kp_alter_client_quotas_request_init(&req);
    kp_alter_client_quotas_request_entry_data_init(&entry);
    req.entries = &entry;
    req.entries_n = 1;
    entry.entity = arena_zalloc(&a->c.arena, (size_t)of_n, sizeof *entry.entity);
    entry.ops = arena_zalloc(&a->c.arena, (size_t)n, sizeof *entry.ops);
    entry.entity_n = of_n;
    entry.ops_n = n;
    for (int i = 0; i < of_n; i++)
        entry.entity[i] = (struct kp_alter_client_quotas_request_entity_data){
            slice_cstr(of[i].type), *of[i].name ? slice_cstr(of[i].name) : (struct slice){0}};
    for (int i = 0; i < n; i++) {
        char *end = NULL;
        double value = v[i].value ? strtod(v[i].value, &end) : 0;
        if (v[i].value && (end == v[i].value || *end)) {
            fprintf(stderr, "Cannot parse quota configuration value for %s: %s\n", v[i].name, v[i].value);
            exit(1);
        }
        entry.ops[i] =
            (struct kp_alter_client_quotas_request_op_data){slice_cstr(v[i].name), value, v[i].value == NULL};
    }
    rc = admin_call(a, KP_API_ALTER_CLIENT_QUOTAS, -1, &req, &resp);
    for (int32_t i = 0; rc == 0 && i < resp.entries_n; i++)
        if (resp.entries[i].error_code)
            rc = admin_fail_code(a, resp.entries[i].error_code, resp.entries[i].error_message);
    return rc;
}
