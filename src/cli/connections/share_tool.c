#include "connections/share_tool.h"
#include "base/text.h"
#include "connections/admin.h"
#include "options/values.h"
#include "kp/describe_configs.h"
#include "kp/incremental_alter_configs.h"
#include "os/blocking.h"

#include <strings.h>

#define CLOSE_MS 15000
#define RETRY_MS 100
#define LIMIT_ASK_MS 5000
#define GROUP_RESOURCE 32
#define GROUP_SOURCE 8
#define DELIVERY_LIMIT 5

static int32_t property_number(const struct properties *p, const char *name, int32_t otherwise, int32_t min)
{
    const char *text = properties_get(p, name);
    int64_t n = otherwise;
    if (text && (!parse_i64(text, &n) || n < min || n > INT32_MAX))
        cli_die("%s must be a whole number from %d to %d, not '%s'", name, min, INT32_MAX, text);
    return (int32_t)n;
}

static void share_tool_settled_cb(void *arg, struct share_record *const *v, size_t n, int16_t code)
{
    (void)arg;
    if (code)
        rk_say(
            "WARN",
            "%s-%d: %zu record%s from offset %lld may be redelivered, since the acknowledgement failed: %s",
            v[0]->topic, v[0]->partition, n, n == 1 ? "" : "s", (long long)v[0]->data.offset,
            kafka_error_text(code));
}

void share_tool_init(struct share_tool *t, const struct properties *p, const char *const *topics,
                     int topics_n)
{
    const char *mode = properties_get(p, "share.acquire.mode"),
               *isolation = properties_get(p, "isolation.level");
    bool record_limit = mode && strcasecmp(mode, "record_limit") == 0;
    struct strbuf why = {0};
    if (mode && !record_limit && strcasecmp(mode, "batch_optimized") != 0)
        cli_die("share.acquire.mode must be batch_optimized or record_limit, not '%s'", mode);
    if (isolation)
        cli_die("isolation.level does not apply to a share group; set the group's share.isolation.level with "
                "moldau configs");
    *t = (struct share_tool){.records_max = property_number(p, "max.poll.records", 500, 1)};
    const char *mechanism = properties_get(p, "sasl.mechanism");
    t->by_iam = mechanism && strcmp(mechanism, "AWS_MSK_IAM") == 0;
    if (tool_security_new(p, &t->security, &why)) cli_die("%s", strbuf_cstr(&why));
    t->conf = (struct share_consumer_conf){
        .client = {.bootstrap = properties_get(p, "bootstrap.servers"),
                   .client_id = properties_get(p, "client.id"),
                   .timeout_ms = property_number(p, "request.timeout.ms", 30000, 1),
                   .security = t->security},
        .group = properties_get(p, "group.id"),
        .rack = properties_get(p, "client.rack"),
        .topics = topics,
        .topics_n = topics_n,
        .record_limit = record_limit,
        .creates_topics = properties_flag(p, "allow.auto.create.topics", true),
        .checks_crcs = properties_flag(p, "check.crcs", true),
        .wait_ms = property_number(p, "fetch.max.wait.ms", 500, 0),
        .bytes_min = property_number(p, "fetch.min.bytes", 1, 0),
        .bytes_max = property_number(p, "fetch.max.bytes", 50 << 20, 0),
        .settled_cb = share_tool_settled_cb,
        .warn_cb = rk_warn,
        .arg = t,
    };
    if (t->conf.rack && !*t->conf.rack) t->conf.rack = NULL;
    strbuf_fini(&why);
}

/* ---- the group's settings ---- */
static int setting_error(int16_t code, struct slice message, struct strbuf *why)
{
    if (code) strbuf_add_slice(why, message.n ? message : slice_cstr(kafka_error_text(code)));
    return err_of_kafka(code);
}

static int setting_get(struct caller *c, int32_t node, const char *group, const char *name,
                       struct kp_describe_configs_response_resource_result *out, struct strbuf *why)
{
    struct slice key = slice_cstr(name);
    struct kp_describe_configs_request_resource what = {GROUP_RESOURCE, slice_cstr(group), &key, 1};
    const struct kp_describe_configs_request req = {.resources = &what, .resources_n = 1};
    struct kp_describe_configs_response resp;
    int rc = caller_call(c, node, KP_API_DESCRIBE_CONFIGS, -1, &req, &resp, why);
    if (rc) return rc;
    if (resp.results_n == 1 && resp.results->error_code)
        return setting_error(resp.results->error_code, resp.results->error_message, why);
    if (resp.results_n != 1 || resp.results->configs_n != 1)
        return setting_error(KERR_UNSUPPORTED_VERSION, slice_cstr("the broker has no such setting"), why);
    *out = *resp.results->configs;
    return 0;
}

static int setting_alter(struct caller *c, const char *group, const char *name, const char *value,
                         struct strbuf *why)
{
    struct kp_incremental_alter_configs_request_alterable_config set = {.name = slice_cstr(name),
                                                                        .value = slice_cstr(value)};
    struct kp_incremental_alter_configs_request_alter_configs_resource what = {GROUP_RESOURCE,
                                                                               slice_cstr(group), &set, 1};
    const struct kp_incremental_alter_configs_request req = {.resources = &what, .resources_n = 1};
    struct kp_incremental_alter_configs_response resp;
    int rc = caller_call(c, CALLER_ANY_NODE, KP_API_INCREMENTAL_ALTER_CONFIGS, -1, &req, &resp, why);
    return rc || resp.responses_n != 1
               ? rc
               : setting_error(resp.responses->error_code, resp.responses->error_message, why);
}

int share_tool_own_setting(const struct share_tool *t, const char *name, struct strbuf *out,
                           struct strbuf *why)
{
    struct caller c;
    struct kp_describe_configs_response_resource_result got = {0};
    int rc = caller_open(&c, &t->conf.client, why);
    if (rc == 0) rc = setting_get(&c, CALLER_ANY_NODE, t->conf.group, name, &got, why);
    strbuf_reset(out);
    if (rc == 0 && got.config_source == GROUP_SOURCE) strbuf_add_slice(out, got.value);
    caller_close(&c);
    return rc;
}

int share_tool_try_set(const struct share_tool *t, const char *name, const char *value, struct strbuf *why)
{
    struct caller c;
    struct kp_metadata_response m = {0};
    struct kp_describe_configs_response_resource_result got = {0};
    int rc = caller_open(&c, &t->conf.client, why);
    if (rc == 0) rc = caller_metadata(&c, NULL, 0, &m, why);
    if (rc == 0 && !m.brokers_n) rc = ERR_BUSY;
    for (int32_t i = 0; rc == 0 && i < m.brokers_n; i++) {
        rc = setting_get(&c, m.brokers[i].node_id, t->conf.group, name, &got, why);
        if (rc || slice_eq_cstr(got.value, value)) continue;
        rc = setting_alter(&c, t->conf.group, name, value, why);
        if (rc == 0) rc = ERR_BUSY;
    }
    caller_close(&c);
    return rc;
}

void share_tool_set_start(struct share_tool *t, const char *where)
{
    struct strbuf why = {0};
    bool warned = false;
    int64_t until_ms = 0;
    for (int rc; !rk_signal && (rc = share_tool_try_set(t, SHARE_START_SETTING, where, &why)) != 0;
         strbuf_reset(&why)) {
        bool refused = rc > ERR_IO && !kafka_error_retriable(err_kafka(rc));
        if (rc == ERR_GROUP_AUTHORIZATION_FAILED && t->by_iam)
            strbuf_printf(
                &why,
                " (IAM has no action for a group's settings, so no policy can grant this). With "
                "another login, run `moldau configs --alter --group %s --add-config " SHARE_START_SETTING
                "=%s`; then start this command without --from-beginning or an offset reset",
                t->conf.group, where);
        else if (rc == ERR_GROUP_AUTHORIZATION_FAILED)
            strbuf_add_cstr(&why, " (it needs the DescribeConfigs and AlterConfigs permissions)");
        if (refused || share_hang_ups_persist(&until_ms, rc, os_now_mono_ms(), t->conf.client.timeout_ms))
            cli_die("Cannot set " SHARE_START_SETTING "=%s for group %s: %s", where, t->conf.group,
                    strbuf_cstr(&why));
        if (why.n && !warned) rk_say("WARN", "%s; retrying", why.s);
        warned |= why.n > 0;
        os_sleep_ms(RETRY_MS);
    }
    strbuf_fini(&why);
}

int share_tool_delivery_limit(struct share_tool *t)
{
    struct client_conf conf = t->conf.client;
    struct caller c;
    struct strbuf why = {0};
    struct kp_describe_configs_response_resource_result got = {0};
    int64_t n;
    conf.timeout_ms = LIMIT_ASK_MS;
    if (caller_open(&c, &conf, &why) ||
        setting_get(&c, CALLER_ANY_NODE, t->conf.group, "share.delivery.count.limit", &got, &why) ||
        !text_i64(got.value, &n) || n < 1 || n > INT16_MAX)
        n = DELIVERY_LIMIT;
    caller_close(&c);
    strbuf_fini(&why);
    return (int)n;
}

/* ---- the consumer ---- */
void share_tool_start(struct share_tool *t)
{
    struct strbuf why = {0};
    alone_init(&t->alone);
    if (share_consumer_new(&t->alone.shard, &t->conf, &t->consumer, &why)) cli_die("%s", strbuf_cstr(&why));
}

bool share_tool_turn(struct share_tool *t, int64_t wanted, int64_t wait_ms)
{
    share_consumer_want(t->consumer, rk_signal ? 0 : (int32_t)min_i64(max_i64(wanted, 0), t->records_max));
    shard_turn(&t->alone.shard, os_exact_ns(t->alone.shard.os) + wait_ms * 1000000);
    return !rk_signal && !share_consumer_failure(t->consumer, NULL);
}

int share_tool_fini(struct share_tool *t)
{
    const char *why;
    char exception[128];
    share_consumer_close(t->consumer);
    for (int64_t end_ms = os_now_mono_ms() + CLOSE_MS;
         !share_consumer_closed(t->consumer) && os_now_mono_ms() < end_ms;)
        share_tool_turn(t, 0, RETRY_MS);
    int rc = share_consumer_failure(t->consumer, &why);
    if (rc) {
        exception_of(err_kafka(rc == ERR_EOF ? ERR_REQUEST_TIMED_OUT : rc), exception);
        rk_say("ERROR", "%s: %s", exception, why);
    }
    share_consumer_free(t->consumer);
    alone_fini(&t->alone);
    if (t->security) client_security_free(t->security);
    return rc ? 1 : rk_signal ? 128 + rk_signal : 0;
}

struct moldau_record share_tool_view(const struct share_record *r, struct arena *a)
{
    const struct record *d = &r->data;
    struct moldau_header *headers =
        d->headers_n ? arena_zalloc(a, (size_t)d->headers_n, sizeof *headers) : NULL;
    size_t n = 0;
    for (struct slice rest = d->headers, name, value; headers && record_header_next(&rest, &name, &value);)
        headers[n++] = (struct moldau_header){arena_strndup(a, name.p, name.n), value.p, value.n};
    return (struct moldau_record){.topic = r->topic,
                                  .partition = r->partition,
                                  .offset = d->offset,
                                  .key = d->key.p,
                                  .key_n = d->key.n,
                                  .value = d->value.p,
                                  .value_n = d->value.n,
                                  .timestamp_ms = d->time_ms,
                                  .timestamp_type =
                                      r->append_time ? MOLDAU_TIMESTAMP_LOG_APPEND : MOLDAU_TIMESTAMP_CREATE,
                                  .headers = headers,
                                  .headers_n = n,
                                  .attempt = r->deliveries};
}
