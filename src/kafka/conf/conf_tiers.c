#include "conf/conf_tiers.h"
#include "base/err.h"
#include "base/url.h"
#include "conf/conf_int.h"

#include <strings.h>

#define CHUNK_BYTES_DEFAULT (1 << 20) /* a read decompresses whole chunks */
#define CHUNK_BYTES_MIN 1024          /* when compressing, since the manifest lists every chunk */
#define MSK_SEGMENT_BYTES_MIN (48 << 20)
#define MSK_SEGMENT_MS_MIN 600000
#define MSK_RETENTION_MS_MIN 259200000
#define PLUGIN_PACKAGE "io.aiven.kafka.tieredstorage."
#define OF_STORE CONF_REMOTE_LOG_STORAGE_MANAGER_IMPL_PREFIX
#define OF_TOPIC CONF_REMOTE_LOG_METADATA_MANAGER_IMPL_PREFIX

enum plugin_id {
    BUCKET,
    ROOT,
    KEY_PREFIX,
    ENDPOINT,
    REGION,
    STORAGE_CLASS,
    KEY_ID,
    SECRET,
    PATH_STYLE,
    COMPRESSION,
    ENCRYPTION,
    CHUNK_SIZE,
    PARTITIONS,
    REPLICATION_FACTOR,
    MIN_ISR,
    RETENTION_MS,
    PLUGIN_IDS_N
};
enum plugin_type { TEXT, FLAG, NUMBER };

/* The plug-ins' settings that moldau reads. */
static const struct plugin_setting {
    const char *name;
    enum conf_id prefix;
    enum plugin_type type;
    int64_t min, max;
} settings[PLUGIN_IDS_N] = {
    [BUCKET] = {"storage.s3.bucket.name", OF_STORE, TEXT, 0, 0},
    [ROOT] = {"storage.root", OF_STORE, TEXT, 0, 0},
    [KEY_PREFIX] = {"key.prefix", OF_STORE, TEXT, 0, 0},
    [ENDPOINT] = {"storage.s3.endpoint.url", OF_STORE, TEXT, 0, 0},
    [REGION] = {"storage.s3.region", OF_STORE, TEXT, 0, 0},
    [STORAGE_CLASS] = {"storage.s3.storage.class", OF_STORE, TEXT, 0, 0},
    [KEY_ID] = {"storage.aws.access.key.id", OF_STORE, TEXT, 0, 0},
    [SECRET] = {"storage.aws.secret.access.key", OF_STORE, TEXT, 0, 0},
    [PATH_STYLE] = {"storage.s3.path.style.access.enabled", OF_STORE, FLAG, 0, 0},
    [COMPRESSION] = {"compression.enabled", OF_STORE, FLAG, 0, 0},
    [ENCRYPTION] = {"encryption.enabled", OF_STORE, FLAG, 0, 0},
    [CHUNK_SIZE] = {"chunk.size", OF_STORE, NUMBER, 1, INT32_MAX / 2},
    [PARTITIONS] = {"remote.log.metadata.topic.num.partitions", OF_TOPIC, NUMBER, 1, INT32_MAX},
    [REPLICATION_FACTOR] = {"remote.log.metadata.topic.replication.factor", OF_TOPIC, NUMBER, 1, INT16_MAX},
    [MIN_ISR] = {"remote.log.metadata.topic.min.isr", OF_TOPIC, NUMBER, 1, INT16_MAX},
    [RETENTION_MS] = {"remote.log.metadata.topic.retention.ms", OF_TOPIC, NUMBER, -1, INT64_MAX},
};

/* The other settings of the store's plug-in. The first row whose name begins the setting's decides. */
static const struct {
    const char *name;
    const char *harmless; /* a value that asks for what moldau does, or NULL */
    enum conf_support support;
    const char *reason;
} others[] = {
    {"storage.backend.class", PLUGIN_PACKAGE "storage.s3.S3Storage", CONF_WORKS, NULL},
    {"storage.backend.class", PLUGIN_PACKAGE "storage.filesystem.FileSystemStorage", CONF_UNSUPPORTED,
     "moldau loads no Java classes, and stores segments only in S3 or in a directory"},
    {"fetch.", NULL, CONF_UNNEEDED, "moldau has one cache, of moldau.remote.cache.bytes"},
    {"metric", NULL, CONF_UNNEEDED, "moldau serves its metrics on moldau.metrics.listener"},
    {"storage.s3.multipart.", NULL, CONF_UNNEEDED, "moldau streams each object in one request"},
    {"storage.s3.api.call.", NULL, CONF_UNNEEDED, "moldau retries a request that makes no progress"},
    {"storage.aws.checksum.", NULL, CONF_UNNEEDED, "moldau sends a checksum with every object"},
    {"storage.overwrite.", NULL, CONF_UNNEEDED, "moldau never uses a key for two segments"},
    {"compression.heuristic.", "false", CONF_UNNEEDED, "moldau compresses either all segments or none"},
    {"key.prefix.mask", "false", CONF_UNSUPPORTED, "moldau logs whole keys"},
    {"custom.metadata.", "", CONF_UNNEEDED, "moldau reads custom metadata, but writes none"},
    {"upload.rate.limit.", "", CONF_UNNEEDED, "use remote.log.manager.copy.max.bytes.per.second instead"},
    {"storage.aws.certificate.check.", "true", CONF_UNNEEDED,
     "moldau always checks the server's certificate; AWS_CA_BUNDLE may name its issuer"},
    {"storage.aws.credentials.", "software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider",
     CONF_UNSUPPORTED, "moldau uses the key in its settings, or AWS's default credential chain"},
    {"", NULL, CONF_UNSUPPORTED, "moldau does not know this setting of the plug-in"},
};

static bool text_is(struct slice text, const char *word)
{
    text = java_trim(text);
    return text.n == strlen(word) && (text.n == 0 || strncasecmp((const char *)text.p, word, text.n) == 0);
}

bool conf_text_is_true(struct slice text)
{
    return text.p && text_is(text, "true");
}

/* Returns the rest of the name, or NULL if it lacks the prefix. */
static const char *name_after(const struct conf *c, enum conf_id prefix_id, const char *name)
{
    const char *prefix = conf_str(c, prefix_id);
    return strncmp(name, prefix, strlen(prefix)) == 0 ? name + strlen(prefix) : NULL;
}

/* Returns an empty slice if it is not set. */
static struct slice plugin_text(const struct conf *c, enum plugin_id id)
{
    for (size_t i = 0; i < c->extras_n; i++) {
        const char *rest = name_after(c, settings[id].prefix, c->extras[i].name);
        struct slice text = c->extras[i].text[CONF_LAYER_STATIC];
        if (rest && text.p && strcmp(rest, settings[id].name) == 0) return java_trim(text);
    }
    return (struct slice){0};
}

static int64_t plugin_number(const struct conf *c, enum plugin_id id, int64_t otherwise)
{
    int64_t n;
    return conf_int_parse(plugin_text(c, id), settings[id].min, settings[id].max, &n) ? otherwise : n;
}

static const char *plugin_str(const struct conf *c, enum plugin_id id, struct arena *a)
{
    struct slice text = plugin_text(c, id);
    return text.n ? arena_strndup(a, text.p, text.n) : NULL;
}

static const char *own_str(const struct conf *c, enum conf_id id, const char *otherwise, struct arena *a)
{
    const char *text = conf_str(c, id);
    return text && *text ? arena_printf(a, "%s", text) : otherwise;
}

bool conf_has_store(const struct conf *c)
{
    return conf_bool(c, CONF_REMOTE_LOG_STORAGE_SYSTEM_ENABLE) &&
           (conf_has(c, CONF_MOLDAU_REMOTE_STORAGE_URL) || plugin_text(c, BUCKET).n ||
            plugin_text(c, ROOT).n);
}

const char *conf_store_lack(const struct conf *c)
{
    if (!c->is_broker || !conf_bool(c, CONF_REMOTE_LOG_STORAGE_SYSTEM_ENABLE) || conf_has_store(c))
        return NULL;
    return "remote.log.storage.system.enable is true, but moldau.remote.storage.url is not set; "
           "name a store, or remove the first line";
}

void conf_store_init(struct conf_store *out, const struct conf *c, struct arena *a)
{
    const char *bucket = plugin_str(c, BUCKET, a), *prefix = plugin_str(c, KEY_PREFIX, a);
    bool own_key = conf_has(c, CONF_MOLDAU_REMOTE_STORAGE_ACCESS_KEY_ID);
    *out = (struct conf_store){
        .url = own_str(c, CONF_MOLDAU_REMOTE_STORAGE_URL,
                       bucket ? arena_printf(a, "s3://%s", bucket) : plugin_str(c, ROOT, a), a),
        .key_prefix = prefix ? prefix : "",
        .endpoint = own_str(c, CONF_MOLDAU_REMOTE_STORAGE_ENDPOINT, plugin_str(c, ENDPOINT, a), a),
        .region = own_str(c, CONF_MOLDAU_REMOTE_STORAGE_REGION, plugin_str(c, REGION, a), a),
        .key_id = own_key ? own_str(c, CONF_MOLDAU_REMOTE_STORAGE_ACCESS_KEY_ID, NULL, a)
                          : plugin_str(c, KEY_ID, a),
        .secret = own_key ? own_str(c, CONF_MOLDAU_REMOTE_STORAGE_SECRET_ACCESS_KEY, NULL, a)
                          : plugin_str(c, SECRET, a),
        .storage_class = own_str(c, CONF_MOLDAU_REMOTE_STORAGE_CLASS, plugin_str(c, STORAGE_CLASS, a), a),
        .sse = own_str(c, CONF_MOLDAU_REMOTE_STORAGE_SSE, NULL, a),
        .sse_kms_key = own_str(c, CONF_MOLDAU_REMOTE_STORAGE_SSE_KMS_KEY, NULL, a),
        .path_style = plugin_text(c, PATH_STYLE).n ? conf_text_is_true(plugin_text(c, PATH_STYLE)) : -1,
        .chunk_bytes = (int32_t)plugin_number(c, CHUNK_SIZE, CHUNK_BYTES_DEFAULT),
        .compress = conf_source(c, CONF_MOLDAU_REMOTE_COMPRESSION_ENABLE) == CONF_SOURCE_DEFAULT
                        ? conf_text_is_true(plugin_text(c, COMPRESSION))
                        : conf_bool(c, CONF_MOLDAU_REMOTE_COMPRESSION_ENABLE)};
}

struct conf_tiers_topic conf_tiers_topic(const struct conf *c, int brokers_n)
{
    int64_t replicas = plugin_number(c, REPLICATION_FACTOR, min_i64(3, max_i64(brokers_n, 1)));
    return (struct conf_tiers_topic){.partitions_n = (int32_t)plugin_number(c, PARTITIONS, 50),
                                     .min_isr = (int32_t)plugin_number(c, MIN_ISR, min_i64(2, replicas)),
                                     .replication_factor = (int16_t)replicas,
                                     .retention_ms = plugin_number(c, RETENTION_MS, -1)};
}

/* ---- checks ---- */
static void plugin_check(const struct conf *c, enum plugin_id id, struct strbuf *errors)
{
    const struct plugin_setting *s = &settings[id];
    const char *prefix = conf_str(c, s->prefix);
    struct slice text = plugin_text(c, id);
    int64_t n;
    if (text.n && s->type == FLAG && !text_is(text, "true") && !text_is(text, "false"))
        strbuf_printf(errors, "%s%s must be true or false\n", prefix, s->name);
    if (text.n && s->type == NUMBER && conf_int_parse(text, s->min, s->max, &n))
        strbuf_printf(errors, "%s%s must be a number from %lld to %lld\n", prefix, s->name, (long long)s->min,
                      (long long)s->max);
}

/* DescribeConfigs shows these settings. */
static void login_check(const struct conf *c, enum conf_id id, struct strbuf *errors)
{
    const struct url u = url_split(slice_cstr(conf_str(c, id)));
    if (u.scheme.p && u.login.p)
        strbuf_printf(errors, "%s must not contain a login; use moldau.remote.storage.access.key.id\n",
                      conf_def(id)->name);
}

void conf_tiers_check(const struct conf *c, struct strbuf *errors)
{
    struct arena a = {0};
    struct conf_store s;
    const char *prefix = conf_str(c, OF_STORE);
    login_check(c, CONF_MOLDAU_REMOTE_STORAGE_URL, errors);
    login_check(c, CONF_MOLDAU_REMOTE_STORAGE_ENDPOINT, errors);
    if (!conf_has_store(c)) return;
    for (enum plugin_id id = 0; id < PLUGIN_IDS_N; id++) plugin_check(c, id, errors);
    conf_store_init(&s, c, &a);
    if (conf_text_is_true(plugin_text(c, ENCRYPTION)))
        strbuf_printf(errors,
                      "%sencryption.enabled cannot be honoured: moldau neither reads nor writes encrypted "
                      "segments; with moldau.remote.storage.sse, S3 encrypts them\n",
                      prefix);
    if (!s.key_id != !s.secret)
        strbuf_add_cstr(
            errors, "the access key id and the secret access key of tiered storage must be set together\n");
    if (s.compress && s.chunk_bytes < CHUNK_BYTES_MIN)
        strbuf_printf(errors, "%schunk.size must be at least %d if segments are compressed\n", prefix,
                      CHUNK_BYTES_MIN);
    if (conf_has(c, CONF_MOLDAU_REMOTE_STORAGE_URL) && (plugin_text(c, BUCKET).n || plugin_text(c, ROOT).n))
        strbuf_printf(errors, "both moldau.remote.storage.url and %s%s name a store; set only one\n", prefix,
                      settings[plugin_text(c, BUCKET).n ? BUCKET : ROOT].name);
    arena_fini(&a);
}

enum conf_support conf_plugin_support(const struct conf *c, const char *name, struct slice value,
                                      const char **reason)
{
    const char *rest = name_after(c, OF_STORE, name);
    for (enum plugin_id id = 0; id < PLUGIN_IDS_N; id++) {
        const char *own = name_after(c, settings[id].prefix, name);
        if (own && strcmp(own, settings[id].name) == 0) return CONF_WORKS;
    }
    *reason = "moldau's brokers read and write the metadata topic without Kafka's clients";
    if (!rest) return name_after(c, OF_TOPIC, name) ? CONF_UNNEEDED : CONF_WORKS;
    for (size_t i = 0; i < NELEMS(others); i++) {
        if (strncmp(rest, others[i].name, strlen(others[i].name)) != 0) continue;
        if (others[i].harmless && text_is(value, others[i].harmless)) break;
        *reason = others[i].reason;
        if (others[i].support != CONF_WORKS) return others[i].support;
    }
    return CONF_WORKS;
}

/* ---- topics ---- */
static bool follows_msk(const struct conf *c)
{
    return strcmp(conf_str(c, CONF_MOLDAU_REMOTE_TOPIC_RULES), "msk") == 0;
}

static int msk_refuse(const char *rule, struct strbuf *err)
{
    strbuf_printf(err, "On Amazon MSK, %s (moldau.remote.topic.rules=msk).", rule);
    return ERR_INVALID_CONFIG;
}

static int64_t topic_i64(const struct conf *c, enum conf_id id, const struct conf_override *overrides,
                         size_t n)
{
    struct conf_value v;
    conf_value_effective(c, conf_def(id), overrides, n, &v);
    int64_t i = v.i;
    conf_value_fini(&v);
    return i;
}

int conf_msk_check(const struct conf *c, const struct conf_override *overrides, size_t n, struct strbuf *err)
{
    const char *policy = conf_def(CONF_TOPIC_REMOTE_LOG_MSK_DISABLE_POLICY)->name;
    struct conf_topic t;
    for (size_t i = 0; i < n && !follows_msk(c); i++) {
        if (!slice_eq_cstr(overrides[i].name, policy)) continue;
        strbuf_printf(err, "Unknown topic config name: %s", policy);
        return ERR_INVALID_CONFIG;
    }
    if (!follows_msk(c)) return 0;
    conf_topic_init(&t, c, overrides, n);
    if (!t.remote_storage_enable) return 0;
    if (topic_i64(c, CONF_TOPIC_SEGMENT_BYTES, overrides, n) < MSK_SEGMENT_BYTES_MIN)
        return msk_refuse("segment.bytes of a tiered topic must be at least 50331648 (48 MiB)", err);
    if (t.segment_ms < MSK_SEGMENT_MS_MIN)
        return msk_refuse("segment.ms of a tiered topic must be at least 600000 (10 minutes)", err);
    if (t.retention_ms >= 0 && t.retention_ms < MSK_RETENTION_MS_MIN)
        return msk_refuse("retention.ms of a tiered topic must be at least 259200000 (3 days)", err);
    if (t.retention_ms >= 0 && topic_i64(c, CONF_TOPIC_LOCAL_RETENTION_MS, overrides, n) >= t.retention_ms)
        return msk_refuse("local.retention.ms must be less than retention.ms", err);
    if (t.retention_bytes >= 0 &&
        topic_i64(c, CONF_TOPIC_LOCAL_RETENTION_BYTES, overrides, n) >= t.retention_bytes)
        return msk_refuse("local.retention.bytes must be less than retention.bytes", err);
    return 0;
}

int conf_topic_check_switch(const struct conf *c, const struct conf_override *before, size_t before_n,
                            const struct conf_override *after, size_t after_n, struct strbuf *err)
{
    struct conf_topic was, t;
    conf_topic_init(&was, c, before, before_n);
    conf_topic_init(&t, c, after, after_n);
    /* The policy stays, as the record that the topic was once tiered. */
    if (follows_msk(c) && !was.remote_storage_enable && was.remote_msk_disable_policy &&
        (t.remote_storage_enable || !t.remote_msk_disable_policy))
        return msk_refuse(
            "tiered storage cannot be enabled again for a topic, and its remote.log.msk.disable.policy stays",
            err);
    if (!was.remote_storage_enable || t.remote_storage_enable) return 0;
    if (follows_msk(c) && !t.remote_msk_disable_policy)
        return msk_refuse("tiered storage is disabled with "
                          "remote.log.msk.disable.policy=Delete,remote.storage.enable=false",
                          err);
    if (t.remote_log_delete_on_disable) return 0;
    strbuf_add_cstr(
        err, "It is invalid to disable remote storage without deleting remote data. If you want to keep the "
             "remote data and turn to read only, please set "
             "`remote.storage.enable=true,remote.log.copy.disable=true`. If you want to disable remote "
             "storage and delete all remote data, please set "
             "`remote.storage.enable=false,remote.log.delete.on.disable=true`.");
    return ERR_INVALID_CONFIG;
}
