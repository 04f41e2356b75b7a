/* GetTelemetrySubscriptions and PushTelemetry (KIP-714). As in Kafka, neither requires an ACL.
 *
 * A client's subscription is computed from the metadata image for each request, and its id is a checksum of
 * its contents. It therefore needs no state, and is valid on every broker. A push is decoded on the
 * connection's shard and stored on shard 0. */
#include "api/handlers.h"
#include "base/grow.h"
#include "base/hash.h"
#include "base/props.h"
#include "base/text.h"
#include "metrics/otlp.h"
#include "libs/pattern.h"
#include "metrics/telemetry.h"
#include "kp/compress.h"
#include "kp/get_telemetry_subscriptions.h"
#include "kp/push_telemetry.h"

#include <stdlib.h>

#define RESOURCE_CLIENT_METRICS 16
#define INTERVAL_MS_DEFAULT 300000
#define UNCOMPRESSED_BYTES_MAX (4 << 20)

struct subscription {
    int32_t id, interval_ms;
    struct slice *prefixes; /* on the heap; their text is the image's */
    int prefixes_n, prefixes_cap;
};

static struct slice subscription_selected(struct req *r, struct uuid instance, struct slice selector)
{
    const struct conn *c = r->conn;
    if (slice_eq_cstr(selector, "client_id")) return r->client_id;
    if (slice_eq_cstr(selector, "client_software_name")) return slice_cstr(c->software_name);
    if (slice_eq_cstr(selector, "client_software_version")) return slice_cstr(c->software_version);
    if (slice_eq_cstr(selector, "client_source_port")) {
        const char *colon = strrchr(c->peer, ':');
        return slice_cstr(colon ? colon + 1 : "");
    }
    char *text = arena_alloc(&r->arena, CONN_HOST_BYTES);
    if (slice_eq_cstr(selector, "client_source_address")) return conn_host(c, text);
    uuid_format(instance, text);
    return slice_cstr(text);
}

/* match: "selector=pattern,..."; all must fit. A pattern that does not compile, or is too complex, fits
 * nothing. */
static bool subscription_matches(struct req *r, struct uuid instance, struct slice match)
{
    bool fits = true;
    for (struct slice item; fits && match.n && text_take_name(&match, &item);) {
        const uint8_t *eq = memchr(item.p, '=', item.n);
        struct pattern *p;
        if (!eq) return false;
        size_t n = (size_t)(eq - item.p);
        if (pattern_new(java_trim(slice_of(eq + 1, item.n - n - 1)), &p)) return false;
        fits = pattern_match(p, subscription_selected(r, instance, java_trim(slice_of(item.p, n)))) ==
               PATTERN_YES;
        pattern_free(p);
    }
    return fits;
}

static int subscription_prefix_cmp(const void *a, const void *b)
{
    return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

/* Sorts the prefixes, drops repeats, and computes the id. */
static void subscription_finish(struct subscription *s, struct uuid instance)
{
    int kept = 0;
    if (s->prefixes_n)
        qsort(s->prefixes, (size_t)s->prefixes_n, sizeof *s->prefixes, subscription_prefix_cmp);
    for (int i = 0; i < s->prefixes_n; i++) {
        bool all = slice_eq_cstr(s->prefixes[i], "*");
        if (all) kept = 0;
        if (!kept || !slice_eq(s->prefixes[kept - 1], s->prefixes[i])) s->prefixes[kept++] = s->prefixes[i];
        if (all) break;
    }
    s->prefixes_n = kept;
    uint32_t crc = crc32c((uint32_t)s->interval_ms, &instance, sizeof instance);
    for (int i = 0; i < kept; i++) crc = crc32c(crc32c(crc, ",", 1), s->prefixes[i].p, s->prefixes[i].n);
    s->id = (int32_t)crc;
}

/* The metrics of all matching subscriptions, at the shortest of their intervals. */
static struct subscription subscription_of(struct req *r, struct uuid instance)
{
    struct subscription s = {.interval_ms = INT32_MAX};
    MAP_FOREACH(it, struct image_configs, c, &req_broker(r)->image.configs)
    {
        if (c->type != RESOURCE_CLIENT_METRICS || !c->n ||
            !subscription_matches(r, instance, image_config(c, slice_cstr("match"))))
            continue;
        struct slice list = image_config(c, slice_cstr("metrics")),
                     interval = image_config(c, slice_cstr("interval.ms"));
        int64_t ms;
        if (!interval.n || !text_i64(java_trim(interval), &ms) || ms < 1) ms = INTERVAL_MS_DEFAULT;
        s.interval_ms = (int32_t)min_i64(s.interval_ms, ms);
        for (struct slice prefix; list.n && text_take_name(&list, &prefix);) {
            s.prefixes = grown(s.prefixes, s.prefixes_n, &s.prefixes_cap, sizeof *s.prefixes);
            s.prefixes[s.prefixes_n++] = prefix;
        }
    }
    if (s.interval_ms == INT32_MAX) s.interval_ms = INTERVAL_MS_DEFAULT;
    subscription_finish(&s, instance);
    return s;
}

void api_get_telemetry_subscriptions(struct req *r)
{
    struct broker *b = req_broker(r);
    struct kp_get_telemetry_subscriptions_request in;
    int8_t codecs[] = {KP_CODEC_ZSTD, KP_CODEC_LZ4, KP_CODEC_GZIP, KP_CODEC_SNAPPY};
    if (!API_READ(r, get_telemetry_subscriptions, &in)) return;
    if (uuid_is_zero(in.client_instance_id)) in.client_instance_id = prng_uuid(&b->prng);
    struct subscription s = subscription_of(r, in.client_instance_id);
    struct kp_get_telemetry_subscriptions_response out = {
        .client_instance_id = in.client_instance_id,
        .subscription_id = s.id,
        .accepted_compression_types = codecs,
        .accepted_compression_types_n = NELEMS(codecs),
        .push_interval_ms = s.interval_ms,
        .telemetry_max_bytes = (int32_t)conf_i64(&b->conf, CONF_TELEMETRY_MAX_BYTES),
        .delta_temporality = false, /* Prometheus' counters are cumulative */
        .requested_metrics = s.prefixes,
        .requested_metrics_n = s.prefixes_n,
    };
    API_REPLY(r, get_telemetry_subscriptions, &out);
    free(s.prefixes);
}

struct push_job {
    struct os_msg msg;
    struct req *r;
    int home;
    struct telemetry_push push;
    struct strbuf text;
    int16_t error;
};

static void push_reply(struct os_msg *m, void *owner)
{
    struct push_job *job = CONTAINER_OF(m, struct push_job, msg);
    struct kp_push_telemetry_response out = {.error_code = job->error};
    (void)owner;
    strbuf_fini(&job->text);
    API_REPLY(job->r, push_telemetry, &out);
}

static void push_store(struct os_msg *m, void *owner)
{
    struct push_job *job = CONTAINER_OF(m, struct push_job, msg);
    struct shard *zero = owner;
    job->error = telemetry_store(zero->broker, &job->push);
    m->run = push_reply;
    shard_send(zero, job->home, m);
}

static int16_t push_decode(struct req *r, const struct kp_push_telemetry_request *in,
                           const struct subscription *s, struct strbuf *text)
{
    if (uuid_is_zero(in->client_instance_id)) return KERR_INVALID_REQUEST;
    if (in->subscription_id != s->id) return KERR_UNKNOWN_SUBSCRIPTION_ID;
    if (in->compression_type < 0 || in->compression_type >= KP_CODECS_N)
        return KERR_UNSUPPORTED_COMPRESSION_TYPE;
    if ((int64_t)in->metrics.n > conf_i64(&req_broker(r)->conf, CONF_TELEMETRY_MAX_BYTES))
        return KERR_TELEMETRY_TOO_LARGE;
    struct otlp_source from = {in->client_instance_id, r->client_id, s->prefixes, s->prefixes_n};
    struct kp_writer plain;
    bool compressed = in->compression_type != KP_CODEC_NONE && in->metrics.n;
    kp_writer_init(&plain, 0);
    int rc =
        compressed ? kp_decompress(in->compression_type, in->metrics, UNCOMPRESSED_BYTES_MAX, &plain) : 0;
    if (rc == 0) rc = otlp_to_text(compressed ? kp_writer_slice(&plain) : in->metrics, &from, text);
    kp_writer_fini(&plain);
    if (rc == ERR_MESSAGE_TOO_LARGE) return KERR_TELEMETRY_TOO_LARGE;
    return rc ? KERR_INVALID_RECORD : 0;
}

void api_push_telemetry(struct req *r)
{
    struct kp_push_telemetry_request in;
    if (!API_READ(r, push_telemetry, &in)) return;
    struct subscription s = subscription_of(r, in.client_instance_id);
    struct push_job *job = arena_alloc(&r->arena, sizeof *job);
    *job = (struct push_job){.msg.run = push_store, .r = r, .home = r->net->shard->id};
    job->error = push_decode(r, &in, &s, &job->text);
    job->push = (struct telemetry_push){
        .instance_id = in.client_instance_id,
        .principal = arena_printf(&r->arena, "%s", req_principal(r)),
        .subscription_id = s.id,
        .interval_ms = s.interval_ms,
        .terminating = in.terminating,
        .text = strbuf_slice(&job->text),
    };
    free(s.prefixes);
    if (job->error) push_reply(&job->msg, NULL);
    else shard_send(r->net->shard, 0, &job->msg);
}
