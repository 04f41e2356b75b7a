/* moldau broker-api-versions: what kafka-broker-api-versions.sh of Apache Kafka 4.4 prints: for every broker
 * the versions it offers of each API and the newest one that this client can use too. */
#include "cluster/nodes.h"
#include "output/report.h"
#include "base/hash.h"

#include <stdio.h>
#include <stdlib.h>

#define JAVA_FALSE_HASH 1237 /* of isFenced */

static const struct kp_api_versions_response_version *find(const struct kp_api_versions_response *r,
                                                           int16_t key)
{
    for (int32_t i = 0; i < r->api_keys_n; i++)
        if (r->api_keys[i].api_key == key) return &r->api_keys[i];
    return NULL;
}

static void print_api(const char *comma, const struct kp_api *api, int16_t key,
                      const struct kp_api_versions_response_version *v)
{
    printf("%s\n\t", comma);
    if (api) printf("%s(%d): ", api->name, key);
    else printf("UNKNOWN(%d): ", key);
    if (!v) {
        printf("UNSUPPORTED");
        return;
    }
    if (v->min_version == v->max_version) printf("%d", v->min_version);
    else printf("%d to %d", v->min_version, v->max_version);
    if (!api) return;
    int16_t usable = v->max_version < api->version_max_stable ? v->max_version : api->version_max_stable;
    if (usable < v->min_version || usable < api->version_min)
        printf(" [unusable: node too %s]", v->min_version > api->version_max_stable ? "new" : "old");
    else printf(" [usable: %d]", usable);
}

void nodes_print_versions(struct admin *a, const struct kp_metadata_response_broker *b)
{
    const struct kp_api_versions_response *r;
    const char *comma = "";
    printf("%.*s:%d (id: %d rack: ", (int)b->host.n, (const char *)b->host.p, b->port, b->node_id);
    if (b->rack.p) printf("%.*s", (int)b->rack.n, (const char *)b->rack.p);
    else printf("null");
    printf(" isFenced: false) -> ");
    strbuf_reset(&a->why);
    if (caller_api_versions(&a->c, b->node_id, &r, &a->why)) {
        printf("ERROR: %s\n", strbuf_cstr(&a->why));
        return;
    }
    printf("(");
    for (int16_t key = 0; key <= KP_API_KEY_MAX; key++) {
        const struct kp_api *api = kp_api_find(key);
        const struct kp_api_versions_response_version *v = find(r, key);
        if (api && !v && !(api->on & KP_ON_BROKER)) continue;
        if (!api && !v) continue;
        print_api(comma, api, key, v);
        comma = ",";
    }
    for (int32_t i = 0; i < r->api_keys_n; i++) {
        if (r->api_keys[i].api_key <= KP_API_KEY_MAX) continue;
        print_api(comma, NULL, r->api_keys[i].api_key, &r->api_keys[i]);
        comma = ",";
    }
    printf("\n)\n");
}

static void report_versions(json_t *rows, struct admin *a, const struct kp_metadata_response_broker *b)
{
    const struct kp_api_versions_response *r;
    json_t *apis = json_array();
    int rc = caller_api_versions(&a->c, b->node_id, &r, &a->why);
    for (int32_t i = 0; rc == 0 && i < r->api_keys_n; i++) {
        const struct kp_api_versions_response_version *v = &r->api_keys[i];
        const struct kp_api *api = kp_api_find(v->api_key);
        report_add(apis, "{s:i, s:s?, s:i, s:i}", "key", v->api_key, "name", api ? api->name : NULL,
                   "min_version", v->min_version, "max_version", v->max_version);
    }
    report_add(rows, "{s:i, s:o, s:i, s:o, s:o, s:o}", "id", b->node_id, "host", report_text(b->host), "port",
               b->port, "rack", report_text(b->rack), "error",
               report_text(slice_cstr(rc ? strbuf_cstr(&a->why) : NULL)), "apis", apis);
}

/* Into the order of a HashMap<Node, …>. */
static void sort_brokers(struct kp_metadata_response *m)
{
    struct kp_metadata_response_broker *v = xcalloc((size_t)m->brokers_n + 1, sizeof *v);
    uint32_t *hashes = xcalloc((size_t)m->brokers_n + 1, sizeof *hashes);
    int32_t *order = xcalloc((size_t)m->brokers_n + 1, sizeof *order);
    for (int32_t i = 0; i < m->brokers_n; i++) {
        v[i] = m->brokers[i];
        uint32_t h = 31 + (uint32_t)java_string_hash(v[i].host);
        h = 31 * (31 * h + (uint32_t)v[i].node_id) + (uint32_t)v[i].port;
        hashes[i] =
            31 * (31 * h + (v[i].rack.p ? (uint32_t)java_string_hash(v[i].rack) : 0)) + JAVA_FALSE_HASH;
    }
    java_hash_order(hashes, m->brokers_n, java_map_buckets(m->brokers_n, 16), order);
    for (int32_t i = 0; i < m->brokers_n; i++) m->brokers[i] = v[order[i]];
    free(v);
    free(hashes);
    free(order);
}

int broker_api_versions_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "the cluster: host:port,host:port"),
        USAGE_VALUE("command-config", "client properties file"),
        REPORT_OPTION,
        {0},
    };
    struct admin a;
    struct kp_metadata_response meta;
    cli_parse(argc, argv, "moldau broker-api-versions: show the API versions that the brokers support", o,
              NULL, NULL);
    const char *bootstrap = cli_bootstrap(o);
    json_t *json = report_begin(cli_value(o, "output"), true);
    int rc = admin_open(&a, o, bootstrap, NULL);
    if (rc == 0) rc = caller_metadata(&a.c, NULL, 0, &meta, &a.why);
    if (rc) fprintf(stderr, "Request METADATA failed on brokers [%s]: %s\n", bootstrap, strbuf_cstr(&a.why));
    if (rc == 0) sort_brokers(&meta);
    for (int32_t i = 0; rc == 0 && i < meta.brokers_n; i++) {
        strbuf_reset(&a.why);
        if (json) report_versions(json, &a, &meta.brokers[i]);
        else nodes_print_versions(&a, &meta.brokers[i]);
    }
    report_end(json, "brokers", rc);
    admin_close(&a);
    return rc ? 1 : 0;
}
