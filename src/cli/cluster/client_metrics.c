/* moldau client-metrics: kafka-client-metrics.sh of Apache Kafka 4.4. A subscription is a resource with three
 * settings. */
#include "cli/commands.h"
#include "base/text.h"
#include "output/report.h"
#include "cli/tools.h"
#include "options/usage.h"
#include "files/storage_int.h"
#include "kp/describe_configs.h"
#include "kp/incremental_alter_configs.h"
#include "kp/list_config_resources.h"

#define RESOURCE_CLIENT_METRICS 16
enum { OP_SET = 0, OP_DELETE = 1 };

/* In the order in which Kafka prints them. */
static const struct {
    const char *option, *name;
} settings[] = {{"interval", "interval.ms"}, {"match", "match"}, {"metrics", "metrics"}};

/* Kafka's parser drops the empty items of a list. */
static struct slice list_value(struct arena *a, const struct cli_option *o, const char *option)
{
    struct strbuf kept = {0};
    for (struct slice rest = usage_joined(a, o, option); rest.n;) {
        struct slice item = text_take_until(&rest, ',');
        if (item.n && kept.n) strbuf_add_char(&kept, ',');
        strbuf_add_slice(&kept, item);
    }
    struct slice value = slice_cstr(arena_printf(a, "%s", strbuf_cstr(&kept)));
    strbuf_fini(&kept);
    return value;
}

static int subscription_alter(struct admin *a, const struct cli_option *o, const char *name, bool deletes)
{
    struct kp_incremental_alter_configs_request_alter_configs_resource r = {
        .resource_type = RESOURCE_CLIENT_METRICS, .resource_name = slice_cstr(name)};
    struct kp_incremental_alter_configs_request req = {.resources = &r, .resources_n = 1};
    struct kp_incremental_alter_configs_response resp;
    r.configs = arena_zalloc(&a->c.arena, NELEMS(settings), sizeof *r.configs);
    for (size_t i = 0; i < NELEMS(settings); i++) {
        if (!deletes && !cli_given(o, settings[i].option)) continue;
        struct slice value = strcmp(settings[i].option, "interval") == 0
                                 ? slice_cstr(usage_value(o, "interval", ""))
                                 : list_value(&a->c.arena, o, settings[i].option);
        r.configs[r.configs_n].name = slice_cstr(settings[i].name);
        r.configs[r.configs_n].value = value;
        r.configs[r.configs_n++].config_operation = value.n ? OP_SET : OP_DELETE;
    }
    int rc = admin_call(a, KP_API_INCREMENTAL_ALTER_CONFIGS, -1, &req, &resp);
    for (int32_t i = 0; rc == 0 && i < resp.responses_n; i++)
        if (resp.responses[i].error_code)
            rc = admin_fail_code(a, resp.responses[i].error_code, resp.responses[i].error_message);
    if (rc == 0) printf("%s client metrics config for %s.\n", deletes ? "Deleted" : "Altered", name);
    return rc;
}

static int subscription_describe(struct admin *a, struct slice name, json_t *json)
{
    struct kp_describe_configs_request_resource r = {
        .resource_type = RESOURCE_CLIENT_METRICS, .resource_name = name, .configuration_keys_n = -1};
    struct kp_describe_configs_request req = {.resources = &r, .resources_n = 1};
    struct kp_describe_configs_response resp;
    int rc = admin_call(a, KP_API_DESCRIBE_CONFIGS, -1, &req, &resp);
    if (rc) return rc;
    if (resp.results_n != 1) return admin_fail_code(a, KERR_UNKNOWN_SERVER_ERROR, (struct slice){0});
    if (resp.results->error_code)
        return admin_fail_code(a, resp.results->error_code, resp.results->error_message);
    json_t *configs = json ? json_object() : NULL;
    if (json) report_add(json, "{s:o, s:o}", "name", report_text(name), "configs", configs);
    else printf("Client metrics configs for %.*s are:\n", SHOWN(name));
    for (size_t i = 0; i < NELEMS(settings); i++)
        for (int32_t k = 0; k < resp.results->configs_n; k++) {
            const struct kp_describe_configs_response_resource_result *e = &resp.results->configs[k];
            if (!slice_eq_cstr(e->name, settings[i].name)) continue;
            if (json) report_set(configs, e->name, report_text(e->value));
            else printf("  %s=%.*s\n", settings[i].name, SHOWN(e->value.p ? e->value : slice_cstr("null")));
        }
    return 0;
}

static int subscriptions_show(struct admin *a, const char *only, bool describes, json_t *json)
{
    int8_t type = RESOURCE_CLIENT_METRICS;
    struct kp_list_config_resources_request req = {.resource_types = &type, .resource_types_n = 1};
    struct kp_list_config_resources_response resp;
    int shown = 0, rc = admin_call(a, KP_API_LIST_CONFIG_RESOURCES, -1, &req, &resp);
    if (rc == 0 && resp.error_code) rc = admin_fail_code(a, resp.error_code, (struct slice){0});
    for (int32_t i = 0; rc == 0 && i < resp.config_resources_n; i++) {
        struct slice name = resp.config_resources[i].resource_name;
        if (only && !slice_eq_cstr(name, only)) continue;
        shown++;
        if (describes) rc = subscription_describe(a, name, json);
        else if (json) report_add(json, "{s:o}", "name", report_text(name));
        else printf("%.*s\n", SHOWN(name));
    }
    if (rc || shown || json) return rc;
    if (only) printf("The client metric resource %s doesn't exist and doesn't have dynamic config.\n", only);
    else if (!describes) printf("\n");
    return 0;
}

static void client_metrics_check(const struct cli_option *o)
{
    if (cli_given(o, "alter")) {
        (void)USAGE_EXACTLY_ONE(o, "name", "generate-name");
        if (*usage_value(o, "interval", "")) (void)usage_number(o, "interval", 0, 0, INT32_MAX);
    }
    if (cli_given(o, "delete")) (void)usage_required(o, "name");
}

int client_metrics_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "REQUIRED: comma-separated broker addresses, as host:port"),
        USAGE_VALUE("command-config", "client properties file"),
        USAGE_ACTION("list", "list the subscriptions"),
        USAGE_ACTION("describe", "show their settings"),
        USAGE_ACTION("alter", "create or change a subscription; an empty value resets a setting"),
        USAGE_ACTION("delete", "delete a subscription"),
        USAGE_VALUE("name", "the subscription", .repeat = CLI_ONCE, .excludes = "list"),
        USAGE_FLAG("generate-name", "use a random UUID as its name", .needs = "alter"),
        USAGE_VALUE("metrics", "comma-separated prefixes of metric names, or * for all", .needs = "alter",
                    .repeat = CLI_EACH),
        USAGE_VALUE("interval", "milliseconds between pushes", .needs = "alter", .repeat = CLI_ONCE),
        USAGE_VALUE(
            "match",
            "comma-separated selector=pattern pairs; the selectors are client_id, client_instance_id, "
            "client_software_name, client_software_version, client_source_address and client_source_port",
            .needs = "alter", .repeat = CLI_EACH),
        REPORT_OPTION,
        {0},
    };
    struct admin a;
    char generated[UUID_TEXT_BYTES];
    usage_parse(argc, argv, "moldau client-metrics: choose the metrics that clients push", o, NULL, NULL);
    client_metrics_check(o);
    const char *bootstrap = usage_required(o, "bootstrap-server");
    bool shows = cli_given(o, "list") || cli_given(o, "describe");
    json_t *json = report_begin(cli_value(o, "output"), shows);
    uuid_format(storage_random_uuid(), generated);
    int rc = admin_open(&a, o, bootstrap, NULL);
    if (rc == 0 && shows) rc = subscriptions_show(&a, cli_value(o, "name"), cli_given(o, "describe"), json);
    else if (rc == 0)
        rc = subscription_alter(&a, o, usage_value(o, "name", generated), cli_given(o, "delete"));
    if (rc)
        fprintf(json ? stderr : stdout, "Error while executing client metrics command : %s\n",
                strbuf_cstr(&a.why));
    report_end(json, "subscriptions", rc);
    admin_close(&a);
    return rc ? 1 : 0;
}
