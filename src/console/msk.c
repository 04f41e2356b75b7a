/* The clusters of MSK's control plane, as moldau up --msk serves it (docs/MSK.md). */
#include "console/amazon.h"

#include <ctype.h>
#include <stdlib.h>

#define PAGES_MAX 20
#define ZONES_MAX 3

static json_t *control_call(struct ask *a, const char *method, const char *path, const json_t *body)
{
    return amazon_call(a, &(struct amazon_request){"MSK's control plane", a->cluster->setup->msk, "kafka",
                                                   path, NULL, body, method});
}

static void clusters_read(struct ask *a)
{
    json_t *all = json_array();
    const char *path = "/api/v2/clusters";
    for (int pages = 0; path && pages < PAGES_MAX; pages++) {
        json_t *page = control_call(a, "GET", path, NULL);
        const char *token = json_string_value(json_object_get(page, "nextToken"));
        json_array_extend(all, json_object_get(page, "clusterInfoList"));
        path = token ? arena_printf(&a->arena, "/api/v2/clusters?nextToken=%s", upstream_segment(a, token))
                     : NULL;
        json_decref(page);
    }
    if (path) ask_fail(a, 500, "there are too many clusters; use the command line");
    ask_put(a, "{s:o}", "clusters", all);
}

/* moldau up --msk keeps the trust store beside the keys. */
static json_t *trust_store(struct ask *a)
{
    const char *keys = a->cluster->setup->aws_credentials, *slash = keys ? strrchr(keys, '/') : NULL;
    char *path = realpath(
        arena_printf(&a->arena, "%.*struststore.jks", slash ? (int)(slash + 1 - keys) : 0, slash ? keys : ""),
        NULL);
    json_t *found = json_of_text(slice_cstr(keys ? path : NULL));
    free(path);
    return found;
}

static void bootstrap_read(struct ask *a)
{
    const char *path = arena_printf(&a->arena, "/v1/clusters/%s/bootstrap-brokers",
                                    upstream_segment(a, ask_required(a, "arn")));
    json_t *strings = control_call(a, "GET", path, NULL);
    ask_put(a, "{s:o?, s:o}", "strings", strings, "trust_store", trust_store(a));
}

/* The CLI's members begin with a capital letter, and those on the wire do not. */
static json_t *wire_form(struct ask *a, json_t *input)
{
    if (!json_is_object(input)) return json_incref(input);
    json_t *out = json_object(), *value;
    const char *name;
    json_object_foreach(input, name, value)
    {
        json_object_set_new(out, arena_printf(&a->arena, "%c%s", tolower((uint8_t)*name), name + 1),
                            wire_form(a, value));
    }
    return out;
}

static void cluster_create(struct ask *a)
{
    const char *name = ask_required(a, "name");
    int64_t zones = ask_number(a, "zones", ZONES_MAX, 1, ZONES_MAX),
            brokers = ask_number(a, "brokers", zones, 1, 1000);
    bool iam = ask_flag(a, "iam"), scram = ask_flag(a, "scram"), plain = ask_flag(a, "plaintext"),
         anybody = plain || ask_flag(a, "tls");
    json_t *subnets = json_array();
    if (!iam && !scram && !anybody) ask_fail(a, 400, "choose at least one way to log in");
    if (brokers % zones) ask_fail(a, 400, "the number of brokers must be a multiple of the number of zones");
    for (int i = 0; i < zones; i++) json_array_append_new(subnets, json_sprintf("subnet-%c", 'a' + i));
    const char *transit = !plain ? "TLS" : iam || scram || ask_flag(a, "tls") ? "TLS_PLAINTEXT" : "PLAINTEXT";
    json_t *input = json_pack("{s:s, s:s, s:I, s:{s:o, s:s}, s:{s:{s:{s:b}, s:{s:b}}, s:{s:b}}, s:{s:{s:s}}}",
                              "ClusterName", name, "KafkaVersion", "3.7.x", "NumberOfBrokerNodes",
                              (json_int_t)brokers, "BrokerNodeGroupInfo", "ClientSubnets", subnets,
                              "InstanceType", "kafka.t3.small", "ClientAuthentication", "Sasl", "Iam",
                              "Enabled", iam, "Scram", "Enabled", scram, "Unauthenticated", "Enabled",
                              anybody, "EncryptionInfo", "EncryptionInTransit", "ClientBroker", transit);
    if (audit_change(a, amazon_command(a, a->cluster->setup->msk, "kafka create-cluster", input))) {
        json_t *wire = wire_form(a, input);
        json_decref(control_call(a, "POST", "/v1/clusters", wire));
        json_decref(wire);
        audit_changed(a, name);
    }
    json_decref(input);
}

static void cluster_delete(struct ask *a)
{
    const char *arn = ask_required(a, "arn");
    json_t *input = json_pack("{s:s}", "ClusterArn", arn);
    if (audit_change(a, amazon_command(a, a->cluster->setup->msk, "kafka delete-cluster", input))) {
        json_decref(control_call(a, "DELETE",
                                 arena_printf(&a->arena, "/v1/clusters/%s", upstream_segment(a, arn)), NULL));
        audit_changed(a, arn);
    }
    json_decref(input);
}

/* ---- browsing them ---- */
static const char *login_path(struct ask *a, struct arena *arena)
{
    return arena_printf(arena, "%s/%s.properties", a->console->setup->msk_logins, ask_required(a, "name"));
}

void msk_login_read(struct ask *a)
{
    struct properties p = {0};
    if (!a->console->setup->msk_logins) ask_fail(a, 404, "this console was started without --msk-logins");
    else if (strpbrk(ask_required(a, "name"), "/.")) ask_fail(a, 400, "that is not a cluster's name");
    else if (ask_needs(a, ROLE_SEE, "") &&
             ask_ok(a, properties_file(&p, login_path(a, &a->arena), &a->why))) {
        const char *servers = properties_get(&p, "bootstrap.servers");
        if (servers) ask_put(a, "{s:o}", "servers", json_of_text(slice_cstr(servers)));
        else ask_fail(a, 500, "the cluster's file has no bootstrap.servers");
    }
    properties_free(&p);
}

static bool is_opened(const struct console *c, const struct cluster *x)
{
    return x >= c->clusters + c->setup->clusters_n;
}

/* After a deletion or a listing, hides the opened clusters that are gone. Requests may still use them. */
void msk_clusters_forget(struct ask *a)
{
    struct console *c = a->console;
    const json_t *listed = json_object_get(a->result, "clusters");
    for (struct cluster *x = c->clusters; x < c->clusters + c->clusters_n; x++) {
        if (!is_opened(c, x) || strcmp(x->setup->msk, a->cluster->setup->msk) != 0) continue;
        bool exists = !listed;
        for (size_t i = 0; i < json_array_size(listed); i++) {
            const char *name, *state;
            exists |= json_unpack(json_array_get(listed, i), "{s:s, s:s}", "clusterName", &name, "state",
                                  &state) == 0 &&
                      strcmp(name, x->msk_name) == 0 && strcmp(state, "DELETING") != 0;
        }
        if (strcmp(ask_text(a, "action", ""), "delete-cluster") == 0 && !ask_flag(a, "preview"))
            exists = !strstr(ask_text(a, "arn", ""), arena_printf(&a->arena, ":cluster/%s/", x->msk_name));
        x->is_deleted |= !exists;
    }
}

/* A cluster that was deleted and created again replaces its predecessor, but not a cluster of the setup. */
void msk_open(struct ask *a)
{
    struct console *c = a->console;
    const char *servers = json_string_value(json_object_get(a->result, "servers")),
               *name = ask_required(a, "name");
    const struct cluster *known;
    for (struct cluster *x = c->clusters; x < c->clusters + c->clusters_n; x++)
        x->is_deleted |=
            is_opened(c, x) && strcmp(x->msk_name, name) == 0 && strcmp(x->setup->bootstrap, servers) != 0;
    for (int n = 2; (known = cluster_find(c, name)) && strcmp(known->setup->bootstrap, servers) != 0; n++)
        name = arena_printf(&a->arena, "%s.%d", ask_required(a, "name"), n);
    ask_put(a, "{s:s}", "name", known ? known->setup->name : name);
    if (known) return;
    if (c->clusters_n == c->setup->clusters_n + OPENED_MAX || c->stopping) {
        ask_fail(a, 409, "the console can open %d clusters; restart it to open others", OPENED_MAX);
        return;
    }
    struct setup_cluster *setup = arena_zalloc(&c->opened, 1, sizeof *setup);
    struct cluster *opened = &c->clusters[c->clusters_n];
    *setup = *a->cluster->setup;
    setup->name = arena_printf(&c->opened, "%s", name);
    setup->bootstrap = arena_printf(&c->opened, "%s", servers);
    setup->command_config = login_path(a, &c->opened);
    setup->registry = setup->connect = setup->services = NULL;
    *opened = (struct cluster){
        .console = c, .setup = setup, .msk_name = arena_printf(&c->opened, "%s", ask_required(a, "name"))};
    if (ask_ok(a, cluster_init(opened, &a->why))) c->clusters_n++;
    else cluster_fini(opened);
}

void msk_clusters_run(struct ask *a)
{
    static const struct ask_action actions[] = {{"clusters", ROLE_SEE, clusters_read},
                                                {"bootstrap", ROLE_SEE, bootstrap_read},
                                                {"delete-cluster", ROLE_ADMINISTER, cluster_delete},
                                                {"create-cluster", ROLE_ADMINISTER, cluster_create},
                                                {0}};
    if (a->cluster->setup->msk) ask_dispatch(a, actions, "");
    else ask_fail(a, 404, "no MSK control plane is configured for this cluster");
}
