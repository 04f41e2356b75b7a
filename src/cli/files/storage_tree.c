#include "files/storage_tree.h"
#include "auth/acl.h"
#include "base/text.h"
#include "files/storage_int.h"
#include "kp/access_control_entry_record.h"
#include "kp/batch.h"
#include "kp/client_quota_record.h"
#include "kp/delegation_token_record.h"
#include "kp/import.h"
#include "kp/register_controller_record.h"
#include "kp/user_scram_credential_record.h"
#include "os/os.h"
#include "base/version.h"

#include <stdlib.h>
#include <time.h>

#define FILE_BYTES_MAX ((size_t)INT32_MAX)

struct tree {
    struct image image;
    struct batch_head last;
    struct arena arena; /* for the texts that the functions below return */
    json_t *top;        /* /image */
    char why[IMAGE_WHY_BYTES];
};
#define FORMAT(t, ...) arena_printf(&(t)->arena, __VA_ARGS__)

static const char *tree_take(struct tree *t, struct strbuf *b)
{
    const char *text = arena_strndup(&t->arena, strbuf_cstr(b), b->n);
    strbuf_fini(b);
    return text;
}

static const char *tree_text(struct tree *t, struct slice s)
{
    struct strbuf b = {0};
    text_add_printable(&b, s);
    return tree_take(t, &b);
}

static const char *tree_hex(struct tree *t, struct slice s)
{
    struct strbuf b = {0};
    for (size_t i = 0; i < s.n; i++) strbuf_printf(&b, "%02x", s.p[i]);
    return tree_take(t, &b);
}

static const char *tree_ids(struct tree *t, const int32_t *v, int32_t n)
{
    struct strbuf b = {0};
    for (int32_t i = 0; i < n; i++) strbuf_printf(&b, "%s%d", i ? ", " : "", v[i]);
    return tree_take(t, &b);
}

/* v NULL: n zero ids. */
static const char *tree_uuids(struct tree *t, const struct uuid *v, int32_t n)
{
    struct strbuf b = {0};
    char text[UUID_TEXT_BYTES];
    for (int32_t i = 0; i < n; i++) {
        uuid_format(v ? v[i] : DIR_MIGRATING, text);
        strbuf_printf(&b, "%s%s", i ? ", " : "", text);
    }
    return tree_take(t, &b);
}

static const char *tree_bool(bool yes)
{
    return yes ? "true" : "false";
}

static const char *tree_known(const char *name)
{
    return name ? name : "UNKNOWN";
}

/* Creates it if necessary. */
static json_t *tree_dir(json_t *parent, const char *name)
{
    if (!json_object_get(parent, name)) json_object_set_new(parent, name, json_object());
    return json_object_get(parent, name);
}

static void tree_file(json_t *dir, const char *name, const char *fmt, ...) PRINTF_LIKE(3, 4);
static void tree_file(json_t *dir, const char *name, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    json_object_set_new(dir, name, json_vsprintf(fmt, ap));
    va_end(ap);
}

static void tree_topic(struct tree *t, const struct image_topic *topic)
{
    const char *id = tree_uuids(t, &topic->id, 1), *name = tree_text(t, slice_cstr(topic->name));
    json_t *topics = tree_dir(t->top, "topics"), *dir = tree_dir(tree_dir(topics, "byId"), id);
    json_object_set(tree_dir(topics, "byName"), name, dir);
    tree_file(dir, "id", "%s", id);
    tree_file(dir, "name", "%s", name);
    for (int32_t i = 0; i < topic->parts_n; i++) {
        const struct image_part *p = &topic->parts[i];
        tree_file(dir, FORMAT(t, "%d", i),
                  "PartitionRegistration(replicas=[%s], directories=[%s], isr=[%s], removingReplicas=[%s], "
                  "addingReplicas=[%s], elr=[%s], lastKnownElr=[%s], leader=%d, leaderRecoveryState=%s, "
                  "leaderEpoch=%d, partitionEpoch=%d)",
                  tree_ids(t, p->replicas, p->replicas_n), tree_uuids(t, p->dirs, p->replicas_n),
                  tree_ids(t, p->isr, p->isr_n), tree_ids(t, p->removing, p->removing_n),
                  tree_ids(t, p->adding, p->adding_n), tree_ids(t, p->elr, p->elr_n),
                  tree_ids(t, p->last_elr, p->last_elr_n), p->leader,
                  p->recovering ? "RECOVERING" : "RECOVERED", p->leader_epoch, p->partition_epoch);
    }
}

/* For structs that begin with their name. */
static int tree_name_cmp(const void *a, const void *b)
{
    return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

/* The part that brokers and controllers share. Sorts both lists. */
static const char *tree_node(struct tree *t, struct image_broker *node)
{
    static const char *const protocols[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
    struct strbuf b = {0};
    if (node->endpoints_n)
        qsort(node->endpoints, (size_t)node->endpoints_n, sizeof *node->endpoints, tree_name_cmp);
    if (node->features_n)
        qsort(node->features, (size_t)node->features_n, sizeof *node->features, tree_name_cmp);
    strbuf_add_cstr(&b, "listeners=[");
    for (int i = 0; i < node->endpoints_n; i++) {
        const struct image_endpoint *e = &node->endpoints[i];
        strbuf_printf(&b, "%sEndpoint(listenerName='%s', securityProtocol=%s, host='%s', port=%d)",
                      i ? ", " : "", tree_text(t, e->listener),
                      (size_t)e->security < NELEMS(protocols) ? protocols[e->security] : "null",
                      tree_text(t, e->host), e->port);
    }
    strbuf_add_cstr(&b, "], supportedFeatures={");
    for (int i = 0; i < node->features_n; i++) {
        const struct image_range *f = &node->features[i];
        strbuf_printf(&b, "%s%s: %d", i ? ", " : "", tree_text(t, f->name), f->min);
        if (f->max != f->min) strbuf_printf(&b, "-%d", f->max);
    }
    strbuf_add_char(&b, '}');
    return tree_take(t, &b);
}

static void tree_broker(struct tree *t, struct image_broker *b)
{
    tree_file(tree_dir(tree_dir(t->top, "cluster"), "brokers"), FORMAT(t, "%d", b->id),
              "BrokerRegistration(id=%d, epoch=%lld, incarnationId=%s, %s, rack=Optional%s, fenced=%s, "
              "inControlledShutdown=%s, isMigratingZkBroker=%s, directories=[%s], cordonedDirectories=%s)",
              b->id, (long long)b->epoch, tree_uuids(t, &b->incarnation, 1), tree_node(t, b),
              b->rack.p ? FORMAT(t, "[%s]", tree_text(t, b->rack)) : ".empty", tree_bool(b->fenced),
              tree_bool(b->shutting_down), tree_bool(b->migrating), tree_uuids(t, b->dirs, b->dirs_n),
              b->cordoned_n > 0 ? FORMAT(t, "[%s]", tree_uuids(t, b->cordoned, b->cordoned_n)) : "null");
}

/* The image has decoded each of the following records once, so reading them cannot fail. */
static void tree_controller(struct tree *t, struct kp_reader *in, int16_t version)
{
    struct kp_register_controller_record r;
    if (kp_register_controller_record_read(in, &t->arena, version, &r)) return;
    struct image_broker node = {.endpoints_n = r.end_points_n, .features_n = r.features_n};
    node.endpoints = arena_zalloc(&t->arena, (size_t)r.end_points_n, sizeof *node.endpoints);
    node.features = arena_zalloc(&t->arena, (size_t)r.features_n, sizeof *node.features);
    for (int32_t i = 0; i < r.end_points_n; i++)
        node.endpoints[i] = (struct image_endpoint){r.end_points[i].name, r.end_points[i].host,
                                                    r.end_points[i].port, r.end_points[i].security_protocol};
    for (int32_t i = 0; i < r.features_n; i++)
        node.features[i] = (struct image_range){r.features[i].name, r.features[i].min_supported_version,
                                                r.features[i].max_supported_version};
    tree_file(tree_dir(tree_dir(t->top, "cluster"), "controllers"), FORMAT(t, "%d", r.controller_id),
              "ControllerRegistration(id=%d, incarnationId=%s, zkMigrationReady=%s, %s)", r.controller_id,
              tree_uuids(t, &r.incarnation_id, 1), tree_bool(r.zk_migration_ready), tree_node(t, &node));
}

static void tree_quota(struct tree *t, struct kp_reader *in, int16_t version)
{
    struct kp_client_quota_record r;
    struct strbuf name = {0}, value = {0};
    if (kp_client_quota_record_read(in, &t->arena, version, &r)) return;
    if (r.entity_n) qsort(r.entity, (size_t)r.entity_n, sizeof *r.entity, tree_name_cmp);
    for (int32_t i = 0; i < r.entity_n; i++) {
        struct slice type = r.entity[i].entity_type;
        strbuf_printf(&name, "%s%s(", i ? "_" : "",
                      slice_eq_cstr(type, "client-id") ? "clientId" : tree_text(t, type));
        for (const char *p = tree_text(t, r.entity[i].entity_name); *p; p++)
            strbuf_printf(&name, "%s%c", strchr("\\()", *p) ? "\\" : "", *p);
        strbuf_add_char(&name, ')');
    }
    strbuf_add_real(&value, r.value, false);
    tree_file(tree_dir(tree_dir(t->top, "clientQuotas"), tree_take(t, &name)), tree_text(t, r.key), "%s",
              tree_take(t, &value));
}

static void tree_acl(struct tree *t, struct kp_reader *in, int16_t version)
{
    struct kp_access_control_entry_record r;
    if (kp_access_control_entry_record_read(in, &t->arena, version, &r)) return;
    tree_file(tree_dir(tree_dir(t->top, "acls"), "byId"), tree_uuids(t, &r.id, 1),
              "StandardAcl[resourceType=%s, resourceName=%s, patternType=%s, principal=%s, host=%s, "
              "operation=%s, permissionType=%s]",
              tree_known(acl_resource_name(r.resource_type)), tree_text(t, r.resource_name),
              tree_known(acl_pattern_name(r.pattern_type)), tree_text(t, r.principal), tree_text(t, r.host),
              tree_known(acl_operation_name(r.operation)),
              tree_known(acl_permission_name(r.permission_type)));
}

static void tree_scram(struct tree *t, struct kp_reader *in, int16_t version)
{
    struct kp_user_scram_credential_record r;
    if (kp_user_scram_credential_record_read(in, &t->arena, version, &r)) return;
    tree_file(tree_dir(tree_dir(t->top, "scram"), r.mechanism == 1 ? "SCRAM-SHA-256" : "SCRAM-SHA-512"),
              tree_text(t, r.name), "ScramCredentialData(salt=%s, storedKey=%s, serverKey=%s, iterations=%d)",
              tree_hex(t, r.salt), tree_hex(t, r.stored_key), tree_hex(t, r.server_key), r.iterations);
}

static void tree_token(struct tree *t, struct kp_reader *in, int16_t version)
{
    struct kp_delegation_token_record r;
    struct strbuf renewers = {0};
    if (kp_delegation_token_record_read(in, &t->arena, version, &r)) return;
    for (int32_t i = 0; i < r.renewers_n; i++)
        strbuf_printf(&renewers, "%s%s", i ? " " : "", tree_text(t, r.renewers[i]));
    tree_file(tree_dir(t->top, "delegationToken"), tree_text(t, r.token_id),
              "DelegationTokenData(tokenId=%s, owner=%s, tokenRequester=%s, renewers=%s, "
              "issueTimestamp=%lld, maxTimestamp=%lld, expiryTimestamp=%lld)",
              tree_text(t, r.token_id), tree_text(t, r.owner), tree_text(t, r.requester),
              tree_take(t, &renewers), (long long)r.issue_timestamp, (long long)r.max_timestamp,
              (long long)r.expiration_timestamp);
}

static void tree_fact(struct tree *t, const struct image_fact *f)
{
    static void (*const add[IMAGE_KINDS_N])(struct tree *, struct kp_reader *,
                                            int16_t) = {[IMAGE_CONTROLLER] = tree_controller,
                                                        [IMAGE_QUOTA] = tree_quota,
                                                        [IMAGE_ACL] = tree_acl,
                                                        [IMAGE_SCRAM] = tree_scram,
                                                        [IMAGE_TOKEN] = tree_token};
    struct kp_reader in = kp_reader_of(image_fact_record(f));
    (void)kp_read_uvarint(&in); /* the frame version */
    (void)kp_read_uvarint(&in); /* the type */
    int16_t version = (int16_t)kp_read_uvarint(&in);
    add[f->kind](t, &in, version);
}

static void tree_configs(struct tree *t, const struct image_configs *c)
{
    static const char *const types[] = {
        [2] = "TOPIC", [4] = "BROKER", [16] = "CLIENT_METRICS", [32] = "GROUP"};
    const char *type = tree_known((size_t)c->type < NELEMS(types) ? types[c->type] : NULL);
    const char *name = c->resource.n ? FORMAT(t, "%s:%s", type, tree_text(t, c->resource)) : type;
    for (int i = 0; i < c->n; i++)
        tree_file(tree_dir(tree_dir(t->top, "configs"), name), tree_text(t, c->v[i].name), "%s",
                  mirror_is_secret(c->type, c->resource, c->v[i].name) ? MIRROR_HIDDEN
                                                                       : tree_text(t, c->v[i].value));
}

static void tree_fill(struct tree *t)
{
    struct image *im = &t->image;
    json_t *features = tree_dir(t->top, "features");
    tree_file(features, "metadataVersion", "Optional.empty");
    for (int i = 0; i < im->features_n; i++) {
        const struct image_feature *f = &im->features[i];
        if (strcmp(f->name, "metadata.version") == 0)
            tree_file(features, "metadataVersion", "Optional[%s]",
                      tree_known(storage_release_name(f->level)));
        else if (f->level)
            tree_file(features, FORMAT(t, "finalized_%s", tree_text(t, slice_cstr(f->name))), "%d", f->level);
    }
    for (int i = 0; i < im->brokers_n; i++) tree_broker(t, &im->brokers[i]);
    MAP_FOREACH(it, struct image_topic, topic, &im->by_id) tree_topic(t, topic);
    MAP_FOREACH(it, struct image_configs, configs, &im->configs) tree_configs(t, configs);
    MAP_FOREACH(it, struct image_fact, fact, &im->facts) tree_fact(t, fact);
    tree_file(tree_dir(t->top, "producerIds"), "nextProducerId", "%lld",
              (long long)(im->next_producer_id ? im->next_producer_id : -1));
    time_t seconds = (time_t)(t->last.max_time_ms / 1000);
    struct tm tm;
    char date[64] = "";
    if (gmtime_r(&seconds, &tm)) strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%S", &tm);
    tree_file(t->top, "provenance", "offset %lld, epoch %d, time %s.%03dZ[UTC]",
              (long long)t->last.last_offset, t->last.leader_epoch, date, (int)(t->last.max_time_ms % 1000));
}

static int tree_replay_cb(void *arg, struct slice value, int64_t offset, int control)
{
    struct tree *t = arg;
    return control < 0 ? image_apply(&t->image, value, offset, t->why) : 0;
}

static void tree_replay(struct tree *t, const char *path, struct slice file)
{
    for (size_t at = 0; !at || at < file.n; at += (size_t)t->last.bytes) {
        struct batch_head h;
        int rc = batch_head_parse(slice_of(file.p + at, file.n - at), &h);
        if (rc == ERR_EOF && at) {
            fprintf(stderr, "WARNING: %s ends in an incomplete batch, which is ignored.\n", path);
            return;
        }
        if (rc || !batch_crc_ok(file.p + at, h.bytes))
            cli_die("%s has no valid batch at position %zu.", path, at);
        if (!at && h.base_offset)
            cli_die("%s is not the log's first segment; use a .checkpoint file instead.", path);
        if (ctl_each(slice_of(file.p + at, (size_t)h.bytes), tree_replay_cb, t))
            cli_die("%s has no valid metadata at position %zu. %s", path, at, t->why);
        t->last = h;
    }
}

json_t *storage_tree_read(const char *path)
{
    struct tree t = {0};
    struct strbuf file = {0};
    int rc = os_read_file(NULL, path, FILE_BYTES_MAX, &file);
    if (rc) cli_die("cannot read %s: %s", path, rc == ERR_FORMAT ? "it is too large" : os_why());
    image_init(&t.image);
    arena_init(&t.arena);
    tree_replay(&t, path, strbuf_slice(&file));
    t.top =
        json_pack("{s:{s:{}}, s:{}, s:{s:{}, s:{}}, s:{}, s:{}, s:{s:{}, s:{}}, s:{s:{}, s:{}}}", "acls",
                  "byId", "clientQuotas", "cluster", "brokers", "controllers", "configs", "delegationToken",
                  "scram", "SCRAM-SHA-256", "SCRAM-SHA-512", "topics", "byId", "byName");
    tree_fill(&t);
    arena_fini(&t.arena);
    image_fini(&t.image);
    strbuf_fini(&file);
    return json_pack("{s:o, s:{s:s}}", "image", t.top, "local", "version", version_number);
}
