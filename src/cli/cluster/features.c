/* moldau features: what kafka-features.sh of Apache Kafka 4.4 does: tells the levels of a cluster's features
 * and changes them. */
#include "files/storage_int.h"
#include "base/props.h"
#include "output/report.h"
#include "cli/tools.h"
#include "kp/describe_cluster.h"
#include "kp/update_features.h"

#include <stdio.h>
#include <stdlib.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p
#define MV "metadata.version"

/* ---- describe ---- */
struct row {
    struct slice name;
    int16_t min, max, level;
};
static int by_name(const void *a, const void *b)
{
    return slice_cmp(((const struct row *)a)->name, ((const struct row *)b)->name);
}
/* metadata.version by its name, everything else by its number. */
static const char *level_text(struct slice feature, int16_t level, char buf[16])
{
    const char *name = slice_eq_cstr(feature, MV) ? storage_release_name(level) : NULL;
    if (name) return name;
    snprintf(buf, 16, "%d", level);
    return buf;
}
static int describe(struct admin *a, const struct arg_command *c)
{
    const struct kp_api_versions_response *r;
    const char *node = args_value(c, "node-id");
    int64_t id = CALLER_ANY_NODE;
    struct kp_metadata_response meta;
    struct kp_describe_cluster_response cluster;
    if (node && !parse_i64(node, &id)) cli_die("--node-id is %s, which is not a number", node);
    if (node && (id < 0 || id > INT32_MAX)) cli_die("Invalid node id %s: must be non-negative.", node);
    strbuf_reset(&a->why);
    int rc =
        a->controllers ? admin_cluster(a, false, &cluster) : caller_metadata(&a->c, NULL, 0, &meta, &a->why);
    if (rc == 0) rc = caller_api_versions(&a->c, (int32_t)id, &r, &a->why);
    if (rc) cli_die("The features cannot be described: %s", strbuf_cstr(&a->why));
    struct row *v = xcalloc((size_t)r->supported_features_n + 1, sizeof *v);
    int32_t n = 0;
    for (int32_t i = 0; i < r->supported_features_n; i++) {
        v[n++] = (struct row){r->supported_features[i].name, r->supported_features[i].min_version,
                              r->supported_features[i].max_version, 0};
        for (int32_t k = 0; k < r->finalized_features_n; k++)
            if (slice_eq(r->finalized_features[k].name, v[n - 1].name))
                v[n - 1].level = r->finalized_features[k].max_version_level;
    }
    qsort(v, (size_t)n, sizeof *v, by_name);
    json_t *json = report_begin(args_value(c, "output"), true);
    for (int32_t i = 0; i < n; i++) {
        char min[16], max[16], level[16];
        if (json) {
            report_add(json, "{s:o, s:i, s:i, s:i, s:s, s:o}", "name", report_text(v[i].name), "min_level",
                       v[i].min, "max_level", v[i].max, "level", v[i].level, "level_name",
                       level_text(v[i].name, v[i].level, level), "epoch",
                       report_number(r->finalized_features_epoch));
            continue;
        }
        printf("Feature: %-42.*sSupportedMinVersion: %-17sSupportedMaxVersion: %-17sFinalizedVersionLevel: "
               "%-17s",
               TEXT(v[i].name), level_text(v[i].name, v[i].min, min), level_text(v[i].name, v[i].max, max),
               level_text(v[i].name, v[i].level, level));
        if (r->finalized_features_epoch >= 0) printf("Epoch: %lld\n", (long long)r->finalized_features_epoch);
        else printf("Epoch: -\n");
    }
    report_end(json, "features", 0);
    free(v);
    return 0;
}

/* ---- upgrade, downgrade, disable ---- */
enum { UPGRADE = 1, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE }; /* of the request */
struct change {
    const char *verb, *done;
    int8_t type;
    struct kp_update_features_request_feature_update_key v[64];
    int32_t n;
};
static void add(struct change *x, struct slice name, int16_t level)
{
    for (int32_t i = 0; i < x->n; i++)
        if (slice_eq(x->v[i].feature, name))
            cli_die("Feature %.*s was specified more than once.", TEXT(name));
    if (x->n == (int32_t)NELEMS(x->v)) cli_die("Too many features were specified.");
    x->v[x->n++] =
        (struct kp_update_features_request_feature_update_key){.feature = name,
                                                               .max_version_level = level,
                                                               .allow_downgrade = x->type != UPGRADE,
                                                               .upgrade_type = x->type};
}
static void add_text(struct change *x, const char *text)
{
    const char *eq = strchr(text, '=');
    int64_t level;
    if (!eq) cli_die("Can't parse feature=level string %s: equals sign not found.", text);
    if (!storage_parse_level(eq + 1, &level))
        cli_die("Can't parse feature=level string %s: unable to parse %s as a short.", text, eq + 1);
    add(x, java_trim(slice_of(text, (size_t)(eq - text))), (int16_t)level);
}
static void add_release(struct change *x, const char *release)
{
    size_t n;
    const struct feature *f = features_known(&n);
    int16_t mv = storage_release(release, MV_LATEST)->level;
    add(x, slice_cstr(MV), mv);
    for (size_t i = 0; i < n; i++)
        if (x->type != UPGRADE || feature_default(&f[i], mv))
            add(x, slice_cstr(f[i].name), feature_default(&f[i], mv));
}
static int by_feature(const void *a, const void *b)
{
    const struct kp_update_features_request_feature_update_key *x = a, *y = b;
    return slice_cmp(x->feature, y->feature);
}
static int16_t error_of(const struct kp_update_features_response *r, struct slice feature, struct slice *why)
{
    *why = r->error_message;
    for (int32_t i = 0; !r->error_code && i < r->results_n; i++)
        if (slice_eq(r->results[i].feature, feature)) {
            *why = r->results[i].error_message;
            return r->results[i].error_code;
        }
    return r->error_code;
}
static int16_t updated_code(const void *resp)
{
    return ((const struct kp_update_features_response *)resp)->error_code;
}
static int send(struct admin *a, struct change *x, bool dry)
{
    struct kp_update_features_request q;
    struct kp_update_features_response r;
    int32_t failed = 0;
    bool disables = strcmp(x->verb, "disable") == 0;
    if (!x->n) cli_die("You must specify at least one feature to %s", x->verb);
    qsort(x->v, (size_t)x->n, sizeof *x->v, by_feature);
    kp_update_features_request_init(&q);
    q.timeout_ms = a->timeout_ms;
    q.feature_updates = x->v;
    q.feature_updates_n = x->n;
    q.validate_only = dry;
    if (admin_decide(a, KP_API_UPDATE_FEATURES, &q, &r, updated_code))
        cli_die("The features cannot be changed: %s", strbuf_cstr(&a->why));
    for (int32_t i = 0; i < x->n; i++) {
        struct slice why;
        int16_t code = error_of(&r, x->v[i].feature, &why);
        printf("%s", code ? (dry ? "Can not " : "Could not ") : "");
        if (code) printf("%s ", x->verb);
        printf("%.*s", TEXT(x->v[i].feature));
        if (!code) printf(dry ? " can be %s" : " was %s", x->done);
        if (!disables) printf(" to %d", x->v[i].max_version_level);
        if (code) printf(". %.*s\n", TEXT(why.n ? why : slice_cstr(kafka_error_text(code))));
        else printf(".\n");
        failed += code != 0;
    }
    fflush(stdout);
    if (failed) fprintf(stderr, "%d out of %d operation(s) failed.\n", failed, x->n);
    return failed ? 1 : 0;
}
static int change_levels(struct admin *a, const struct arg_command *c, struct change *x)
{
    const struct cli_option *features = cli_each(c->args, "feature");
    const char *release = args_value(c, "release-version"), *metadata = args_value(c, "metadata");
    if (release && (features->n || metadata))
        cli_die("Can not specify `release-version` with other feature flags.");
    if (metadata) {
        printf(" `metadata` flag is deprecated and may be removed in a future release.\n");
        add(x, slice_cstr(MV), storage_release(metadata, MV_LATEST)->level);
    }
    if (release) add_release(x, release);
    for (int i = 0; i < features->n; i++) add_text(x, features->values[i]);
    return send(a, x, args_given(c, "dry-run"));
}
static int upgrade(struct admin *a, const struct arg_command *c)
{
    struct change x = {.verb = "upgrade", .done = "upgraded", .type = UPGRADE};
    return change_levels(a, c, &x);
}
static int downgrade(struct admin *a, const struct arg_command *c)
{
    struct change x = {.verb = "downgrade",
                       .done = "downgraded",
                       .type = args_given(c, "unsafe") ? UNSAFE_DOWNGRADE : SAFE_DOWNGRADE};
    return change_levels(a, c, &x);
}
static int disable(struct admin *a, const struct arg_command *c)
{
    const struct cli_option *features = cli_each(c->args, "feature");
    struct change x = {.verb = "disable",
                       .done = "disabled",
                       .type = args_given(c, "unsafe") ? UNSAFE_DOWNGRADE : SAFE_DOWNGRADE};
    for (int i = 0; i < features->n; i++) add(&x, slice_cstr(features->values[i]), 0);
    return send(a, &x, args_given(c, "dry-run"));
}

/* ---- options ---- */
#define FEATURE USAGE_VALUE("feature", "feature=level; may be given several times", .repeat = CLI_EACH)
#define RELEASE USAGE_VALUE("release-version", "all features at the levels of this release, such as 4.3-IV0")
#define METADATA USAGE_VALUE("metadata", "deprecated: the metadata.version by its name")
#define DRY USAGE_FLAG("dry-run", "validate the change without applying it")
#define UNSAFE USAGE_FLAG("unsafe", "downgrade even if metadata may be lost")

int features_main(int argc, char **argv)
{
    struct cli_option globals[] = {
        USAGE_VALUE("bootstrap-server", "comma-separated broker addresses, as host:port"),
        USAGE_VALUE("bootstrap-controller", "comma-separated controller addresses, as host:port"),
        USAGE_VALUE("command-config", "properties file for the client"),
        {0}};
    struct cli_option describe_args[] = {USAGE_VALUE("node-id", "the node to query"), REPORT_OPTION, {0}};
    struct cli_option upgrade_args[] = {METADATA, RELEASE, FEATURE, DRY, {0}};
    struct cli_option downgrade_args[] = {METADATA, RELEASE, FEATURE, UNSAFE, DRY, {0}};
    struct cli_option disable_args[] = {
        USAGE_VALUE("feature", "the feature; may be given several times", .repeat = CLI_EACH),
        UNSAFE,
        DRY,
        {0}};
    struct cli_option mapping_args[] = {USAGE_VALUE("release-version", "the release (default: the latest)"),
                                        {0}};
    struct cli_option dependencies_args[] = {USAGE_VALUE("feature",
                                                         "feature=level; may be given several times",
                                                         .required = true, .repeat = CLI_EACH),
                                             {0}};
    globals[0].exclusive = globals[1].exclusive = true;
    const struct arg_command commands[] = {
        {"describe", "usage: kafka-features describe [-h] [--node-id NODE_ID]",
         "show the levels of all features", describe_args},
        {"upgrade",
         "usage: kafka-features upgrade [-h] [--metadata METADATA]\n                      [--release-version "
         "RELEASE_VERSION]\n                      [--feature FEATURE] [--dry-run]",
         "raise the levels of features", upgrade_args},
        {"downgrade",
         "usage: kafka-features downgrade [-h] [--metadata METADATA]\n                      "
         "[--release-version RELEASE_VERSION]\n                      [--feature FEATURE] [--unsafe] "
         "[--dry-run]",
         "lower the levels of features", downgrade_args},
        {"disable",
         "usage: kafka-features disable [-h] [--feature FEATURE] [--unsafe]\n                      "
         "[--dry-run]",
         "disable features by setting their level to 0", disable_args},
        {"version-mapping",
         "usage: kafka-features version-mapping [-h]\n                      [--release-version "
         "RELEASE_VERSION]",
         "show the feature levels of a release", mapping_args},
        {"feature-dependencies", "usage: kafka-features feature-dependencies [-h] --feature FEATURE",
         "show the dependencies of a feature level", dependencies_args},
        {NULL, NULL, NULL, NULL}};
    static int (*const run[])(struct admin *, const struct arg_command *) = {describe, upgrade, downgrade,
                                                                             disable};
    const struct arg_command tool = {NULL,
                                     "usage: kafka-features [-h] [--command-config COMMAND_CONFIG]\n         "
                                     "             [--bootstrap-server BOOTSTRAP_SERVER |\n                  "
                                     "    --bootstrap-controller BOOTSTRAP_CONTROLLER]\n                     "
                                     " {describe,upgrade,downgrade,disable,version-mapping,feature-"
                                     "dependencies}\n                      ...",
                                     "Shows and changes a cluster's feature levels.", globals};
    struct admin a;
    int n = args_globals(NULL, &tool, commands, argc, argv), rc;
    const struct arg_command *c = args_command(NULL, tool.usage, commands, argc - n, argv + n);
    args_parse(NULL, c, argc - n - 1, argv + n + 1);
    size_t at = (size_t)(c - commands);
    for (const struct cli_option *x = globals; at >= NELEMS(run) && x->name; x++)
        cli_ignore(globals, x->name, "on this command, which needs no cluster");
    if (at >= NELEMS(run))
        rc = at == NELEMS(run) ? storage_version_mapping(args_value(c, "release-version"))
                               : storage_dependencies(c, true);
    else {
        if (!args_given(&tool, "bootstrap-server") && !args_given(&tool, "bootstrap-controller")) {
            fprintf(
                stderr,
                "Command line error: You must specify either --bootstrap-controller or --bootstrap-server.. "
                "Type --help for help.\n");
            exit(1);
        }
        if (admin_open_args(&a, &tool)) cli_die("%s", strbuf_cstr(&a.why));
        rc = run[at](&a, c);
        admin_close(&a);
    }
    return rc;
}
