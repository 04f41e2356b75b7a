/* AlterConfigs and IncrementalAlterConfigs. */
#include "api/configs_int.h"
#include "base/props.h"
#include "auth/jaas.h"
#include "conf/conf_guard.h"
#include "controller/controller.h"
#include "membership/cordons.h"
#include "ctl/copies.h"
#include "ctl/elect.h"
#include "ctl/feature.h"
#include "ctl/imports.h"
#include "base/topic_name.h"
#include "api/loggers.h"
#include "base/text.h"
#include "api/seen.h"
#include "kp/alter_configs.h"
#include "kp/incremental_alter_configs.h"
#include "conf/conf_serverless.h"
#include "conf/conf_tiers.h"
#include "tiered/event.h"
#include "api/protected.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum { OP_SET = 0, OP_DELETE = 1, OP_APPEND = 2, OP_SUBTRACT = 3 };
#define CHANGES_MAX 10000 /* of one request, as in Kafka */
#define TOO_MANY_CHANGES "Unable to perform excessively large batch operation."
#define UNKNOWN_NAMES_BYTES_MAX (64 << 10)
#define CORDONED_LOG_DIRS "cordoned.log.dirs"

struct change {
    struct slice name, value;
    int8_t op;
};
struct alter_resource {
    int8_t type;
    struct slice name;
    struct change *changes;
    int32_t n;
    bool twice;     /* named by another entry, too */
    bool replace;   /* AlterConfigs: what is not named goes back to its default */
    bool forwarded; /* the controller answers for it, and this broker for others */
    int16_t error;
    struct slice message;
};
struct altering {
    struct ctl_op op;
    struct req *r;
    struct alter_resource *v;
    int32_t n;
    bool validate_only, incremental;
};

static int refuse(struct strbuf *why, int err, const char *fmt, struct slice s)
{
    const char *gap = strstr(fmt, "%s"); /* filled here, because s may hold zero bytes */
    ASSERT(gap);
    strbuf_add(why, fmt, (size_t)(gap - fmt));
    strbuf_add_slice(why, s);
    strbuf_add_cstr(why, gap + 2);
    return err;
}

/* The value that a change leaves: null takes the override back. */
static int resolve(struct altering *al, struct alter_resource *x, const struct change *c,
                   const struct image_configs *now, struct slice *value, struct strbuf *why)
{
    const struct conf_def *d = x->type == RESOURCE_TOPIC   ? conf_def_topic(c->name)
                               : x->type == RESOURCE_GROUP ? conf_def_group(c->name)
                                                           : conf_def_broker(c->name);
    if (c->op == OP_DELETE) {
        *value = (struct slice){0};
        return 0;
    }
    if (c->op < OP_SET || c->op > OP_SUBTRACT)
        return ERR_UNKNOWN_SERVER_ERROR; /* Kafka has no error of its own for it */
    if (!c->value.p) return refuse(why, ERR_INVALID_REQUEST, "Null value not supported for : %s", c->name);
    *value = c->value;
    if (c->op == OP_SET) return 0;
    if (!d) return refuse(why, ERR_INVALID_CONFIG, "Can't append or subtract: no such setting: %s", c->name);
    struct slice old = image_config(now, c->name);
    if (!old.p) old = slice_cstr(d->def ? d->def : "");
    struct strbuf out;
    strbuf_init(&out);
    int rc = c->op == OP_APPEND ? conf_list_append(d, old, c->value, &out, why)
                                : conf_list_subtract(d, old, c->value, &out, why);
    if (rc == 0 && out.n > INT16_MAX)
        rc = refuse(why, ERR_INVALID_CONFIG, "The value of %s would exceed 32767 bytes.", c->name);
    if (rc == 0) *value = keep(&al->r->arena, &out);
    strbuf_fini(&out);
    return rc;
}

/* Refuses a change with which the metadata topic would forget segments that a topic still needs. */
static int tier_events_check(struct broker *zero, struct arena *a, const struct conf_topic *was,
                             const struct conf_topic *now, struct strbuf *why)
{
    bool smaller = limit_is_lower(now->retention_bytes, was->retention_bytes) ||
                   (now->cleanup_compact && !was->cleanup_compact);
    if (!smaller && !limit_is_lower(now->retention_ms, was->retention_ms)) return 0;
    MAP_FOREACH(it, struct image_configs, c, &zero->image.configs)
    {
        struct conf_topic t;
        size_t n;
        if (c->type != RESOURCE_TOPIC ||
            !conf_text_is_true(image_config(c, slice_cstr("remote.storage.enable"))))
            continue;
        const struct conf_override *o = overrides_of(a, c, &n);
        conf_topic_init(&t, &zero->conf, o, n);
        if (smaller || limit_is_lower(now->retention_ms, t.retention_ms))
            return refuse(
                why, ERR_INVALID_CONFIG,
                TIERED_TOPIC
                " must keep its records as long as the tiered topic %s, whose remote segments they describe.",
                c->resource);
    }
    return 0;
}

static int own_topic_check(struct broker *zero, struct arena *a, struct slice name,
                           const struct conf_override *o, size_t n, struct strbuf *why)
{
    struct conf_topic was, now;
    size_t before_n;
    const struct conf_override *before =
        overrides_of(a, image_configs(&zero->image, RESOURCE_TOPIC, name), &before_n);
    conf_topic_init(&was, &zero->conf, before, before_n);
    conf_topic_init(&now, &zero->conf, o, n);
    if (topic_name_is_internal(name))
        return now.remote_storage_enable && !was.remote_storage_enable
                   ? refuse(why, ERR_INVALID_CONFIG,
                            "%s cannot be tiered: its coordinator reads only the local log.", name)
                   : 0;
    if (now.remote_storage_enable)
        return refuse(why, ERR_INVALID_CONFIG,
                      "%s describes the remote segments, and cannot be tiered itself.", name);
    return tier_events_check(zero, a, &was, &now, why);
}

/* A controller need not have the store's settings, so the metadata topic counts as a sign of a store. */
static int topic_check(struct broker *zero, struct arena *a, struct slice name, const struct conf_override *o,
                       size_t n, struct strbuf *why)
{
    size_t before_n;
    int rc = conf_topic_check(&zero->conf, o, n, why);
    if (rc == 0 && (topic_name_is_internal(name) || slice_eq_cstr(name, TIERED_TOPIC)))
        rc = own_topic_check(zero, a, name, o, n, why);
    if (rc || !(conf_has_store(&zero->conf) || image_topic(&zero->image, slice_cstr(TIERED_TOPIC))))
        return rc;
    const struct conf_override *before =
        overrides_of(a, image_configs(&zero->image, RESOURCE_TOPIC, name), &before_n);
    return conf_topic_check_switch(&zero->conf, before, before_n, o, n, why);
}

static enum conf_layer layer_of(struct slice broker)
{
    return broker.n ? CONF_LAYER_DYNAMIC_BROKER : CONF_LAYER_DYNAMIC_DEFAULT;
}

static int check_all(struct broker *zero, struct altering *al, struct alter_resource *x,
                     struct conf_override *o, size_t n, struct strbuf *why)
{
    int rc = 0;
    switch (x->type) {
    case RESOURCE_TOPIC:
        return topic_check(zero, &al->r->arena, x->name, o, n, why);
    case RESOURCE_GROUP:
        return conf_group_check(&zero->conf, o, n, why);
    case RESOURCE_CLIENT_METRICS:
        for (size_t i = 0; i < n && rc == 0; i++)
            rc = conf_client_metrics_validate(o[i].name, o[i].value, why);
        return rc;
    default:
        for (size_t i = 0; i < n && rc == 0; i++)
            rc = conf_set_check(o[i].name, o[i].value, layer_of(x->name), why);
        return rc;
    }
}

/* Whether a name is the id of a broker that the cluster knows; one that is alone knows itself before it has
 * registered.
 */
static bool names_broker(const struct broker *zero, struct slice name)
{
    char id[16];
    for (int i = 0; i < zero->image.brokers_n; i++) {
        snprintf(id, sizeof id, "%d", zero->image.brokers[i].id);
        if (slice_eq_cstr(name, id)) return true;
    }
    snprintf(id, sizeof id, "%d", zero->node->id);
    return zero->conf.is_broker && slice_eq_cstr(name, id);
}

static bool names_controller(const struct broker *zero, struct slice name)
{
    uint8_t key[4];
    int64_t id;
    if (!text_i64(name, &id) || id < 0 || id > INT32_MAX) return false;
    store_be32(key, (uint32_t)id);
    return image_fact(&zero->image, IMAGE_CONTROLLER, slice_of(key, sizeof key)) != NULL;
}

/* Whether the setting is the connection limit of the whole node, or of its only listener for clients. */
static bool limits_all_clients(const struct conf *c, struct slice name)
{
    const struct conf_def *d = conf_def_of_resource(RESOURCE_BROKER, name);
    int listeners_n = 0;
    for (size_t i = 0; i < c->listeners_n; i++) listeners_n += !c->listeners[i].controller;
    return d && d->id == CONF_MAX_CONNECTIONS && (slice_eq_cstr(name, d->name) || listeners_n == 1);
}

/* Refuses a change that would have no effect, or would admit no connection through which to undo it. */
static int network_check(const struct broker *zero, const struct conf_override *set,
                         const struct settings_change *c, struct strbuf *why)
{
    if (set->value.p &&
        (slice_eq_cstr(set->name, "listeners") || slice_eq_cstr(set->name, "listener.security.protocol.map")))
        return refuse(why, ERR_INVALID_REQUEST,
                      "%s cannot be changed at run time. Change the file, and restart the node.", set->name);
    int64_t n;
    if (zero->conf.solo && limits_all_clients(&zero->conf, set->name) &&
        text_i64(java_trim(set->value), &n) && n == 0)
        return refuse(why, ERR_INVALID_REQUEST, "%s=0 would admit no connection through which to undo it.",
                      set->name);
    if (!slice_eq_cstr(set->name, "max.connections.per.ip") &&
        !slice_eq_cstr(set->name, "max.connections.per.ip.overrides"))
        return 0;
    struct conf *after = xmalloc(sizeof *after);
    size_t at = why->n;
    settings_with(zero, c->resource, c->after, c->after_n, after);
    conf_check_per_ip(after, why);
    conf_fini(after);
    free(after);
    return why->n > at ? ERR_INVALID_REQUEST : 0;
}

/* A contradiction that exists already does not keep other settings from changing. */
static int topic_defaults_check(const struct broker *zero, const struct settings_change *c,
                                struct strbuf *why)
{
    struct conf *conf = xmalloc(sizeof *conf);
    struct strbuf before = {0}, after = {0};
    settings_with(zero, c->resource, c->after, c->after_n, conf);
    int rc = conf_topic_defaults_check(conf, &after);
    conf_fini(conf);

    if (rc) {
        settings_with(zero, c->resource, c->before, c->before_n, conf);
        if (conf_topic_defaults_check(conf, &before) && slice_eq(strbuf_slice(&before), strbuf_slice(&after)))
            rc = 0;
        conf_fini(conf);
    }
    if (rc) strbuf_add_slice(why, strbuf_slice(&after));
    strbuf_fini(&before);
    strbuf_fini(&after);
    free(conf);
    return rc ? ERR_INVALID_REQUEST : 0;
}

/* A running node would keep its users, but the next start would have none. */
static int login_check(const struct conf_override *set, struct strbuf *why)
{
    const struct conf_def *d = conf_def_of_resource(RESOURCE_BROKER, set->name);
    if (!d || d->id != CONF_SASL_JAAS_CONFIG || !set->value.n || memmem(set->value.p, set->value.n, "${", 2))
        return 0;
    struct jaas j = {0};
    int rc = jaas_read(set->value, &j, why);
    jaas_fini(&j);
    return rc ? ERR_INVALID_REQUEST : 0;
}

/* Apache Kafka may have stored names and values that are not valid here. They are ignored, and must not keep
 * the resource's other settings from changing. */
static bool is_in_effect(const struct alter_resource *x, const struct conf_override *o)
{
    struct strbuf ignored = {0};
    int rc = x->type == RESOURCE_TOPIC    ? conf_topic_validate(o->name, o->value, &ignored)
             : x->type == RESOURCE_BROKER ? conf_set_check(o->name, o->value, layer_of(x->name), &ignored)
                                          : 0;
    strbuf_fini(&ignored);
    return rc == 0;
}

/* The controller judges by this value which replicas are complete, and cannot see the brokers' files. */
static bool must_stay(const struct broker *zero, const struct alter_resource *x, struct slice name)
{
    return x->type == RESOURCE_BROKER && !x->name.n && slice_eq_cstr(name, "min.insync.replicas") &&
           elect_keeps_elr(&zero->image) && zero->image.brokers_n > 1;
}

static int alter_one(struct broker *zero, struct altering *al, struct alter_resource *x,
                     struct ctl_records *rs, struct strbuf *why)
{
    char self[16];
    snprintf(self, sizeof self, "%d", zero->node->id);
    if (x->type != RESOURCE_TOPIC && conf_serverless_check_other(&zero->conf, why))
        return ERR_POLICY_VIOLATION;
    switch (x->type) {
    case RESOURCE_TOPIC:
        if (x->name.n == 0)
            return refuse(why, ERR_INVALID_REQUEST, "A topic's configuration needs a topic name%s", x->name);
        if (topic_name_check(x->name, why)) return ERR_INVALID_TOPIC_EXCEPTION;
        if (!image_topic(&zero->image, x->name))
            return refuse(why, ERR_UNKNOWN_TOPIC_OR_PARTITION, "The topic '%s' does not exist.", x->name);
        break;
    case RESOURCE_BROKER:
        if (x->name.n && !names_broker(zero, x->name) && !names_controller(zero, x->name))
            return refuse(why, ERR_INVALID_REQUEST, "There is no broker %s in this cluster", x->name);
        for (int32_t i = 0; image_metadata_version(&zero->image) < MV_CORDON && i < x->n; i++)
            if (slice_eq_cstr(x->changes[i].name, CORDONED_LOG_DIRS) && x->changes[i].op != OP_DELETE)
                return refuse(why, ERR_INVALID_CONFIG, "%s needs metadata.version 4.3-IV0 or later",
                              x->changes[i].name);
        /* Only here Kafka wants to know the names. */
        for (int32_t i = 0; x->replace && x->name.n == 0 && i < x->n; i++)
            if (!conf_def_broker(x->changes[i].name))
                return refuse(why, ERR_INVALID_CONFIG, "There is no cluster-wide setting %s",
                              x->changes[i].name);
        break;
    case RESOURCE_BROKER_LOGGER:
        if (!slice_eq_cstr(x->name, self))
            return refuse(why, ERR_INVALID_REQUEST, "There is no broker %s in this cluster", x->name);
        if (x->replace)
            return refuse(why, ERR_INVALID_REQUEST, "Loggers cannot be replaced as a whole%s",
                          (struct slice){0});
        for (int pass = al->validate_only; pass < 2; pass++) /* all are right before one changes */
            for (int32_t i = 0; i < x->n; i++) {
                const struct change *c = &x->changes[i];
                bool set = c->op == OP_SET;
                if (!set && c->op != OP_DELETE)
                    return refuse(why, ERR_INVALID_REQUEST, "A log level can only be set, not appended to%s",
                                  (struct slice){0});
                int rc = loggers_alter(c->name, set ? c->value : (struct slice){0},
                                       pass == 1 && !al->validate_only, al->op.who, why);
                if (rc) return rc;
            }
        return 0;
    case RESOURCE_GROUP:
    case RESOURCE_CLIENT_METRICS:
        if (x->name.n == 0) return refuse(why, ERR_INVALID_REQUEST, "the resource needs a name%s", x->name);
        break;
    default:
        strbuf_printf(why, "Unsupported resource type: %d", x->type);
        return ERR_INVALID_REQUEST;
    }
    const struct image_configs *now = image_configs(&zero->image, x->type, x->name);
    size_t old_n, n = 0;
    struct conf_override *old = overrides_of(&al->r->arena, now, &old_n);
    struct conf_override *after = arena_zalloc(&al->r->arena, old_n + (size_t)x->n, sizeof *after);
    struct conf_override *set = arena_zalloc(&al->r->arena, (size_t)x->n, sizeof *set);
    struct seen seen;
    seen_init(&seen, &al->r->arena, (size_t)x->n, prng_next(&zero->prng));
    for (int32_t i = 0; i < x->n; i++) {
        if (seen_note(&seen, x->changes[i].name, 0, i) >= 0)
            return refuse(why, ERR_INVALID_REQUEST, "Error due to duplicate config keys%s", KP_EMPTY);
        set[i].name = x->changes[i].name;
        int rc = resolve(al, x, &x->changes[i], now, &set[i].value, why);
        if (rc) return rc;
        if (set[i].value.p) after[n++] = set[i];
        else if (must_stay(zero, x, set[i].name) && image_config(now, set[i].name).p)
            return refuse(why, ERR_INVALID_CONFIG, "Cluster-level %s cannot be removed while ELR is enabled.",
                          set[i].name);
    }
    for (size_t i = 0; i < old_n && !x->replace; i++)
        if (seen_find(&seen, old[i].name, 0) < 0 && is_in_effect(x, &old[i])) after[n++] = old[i];
    for (size_t i = 0; i < old_n && x->replace; i++)
        if (seen_find(&seen, old[i].name, 0) < 0 && must_stay(zero, x, old[i].name)) after[n++] = old[i];
    int rc = check_all(zero, al, x, after, n, why);
    const struct settings_change change = {x->name, old, after, old_n, n};
    if (rc == 0 && x->type == RESOURCE_TOPIC)
        rc = conf_serverless_check_change(&zero->conf, old, old_n, after, n, why);
    if (rc == 0 && x->type == RESOURCE_TOPIC) rc = protected_topic_check(zero, &change, why);
    if (rc == 0 && x->type == RESOURCE_BROKER) rc = protected_broker_check(zero, &change, why);
    for (int32_t i = 0; rc == 0 && x->type == RESOURCE_BROKER && i < x->n; i++)
        if ((rc = network_check(zero, &set[i], &change, why)) == 0) rc = login_check(&set[i], why);
    if (rc == 0 && x->type == RESOURCE_BROKER) rc = topic_defaults_check(zero, &change, why);
    if (rc || al->validate_only) return rc;
    for (int32_t i = 0; i < x->n; i++) {
        struct slice had = image_config(now, set[i].name);
        /* Nothing changes; but a broker that is told a file's name again reads the file again. */
        bool same = set[i].value.p ? had.p && slice_eq(set[i].value, had) : !had.p;
        if (same && (x->type != RESOURCE_BROKER || !set[i].value.p)) continue;
        ctl_alter_config(&zero->image, x->type, x->name, set[i].name, set[i].value, rs);
    }
    for (size_t i = 0; x->replace && i < old_n; i++)
        if (seen_find(&seen, old[i].name, 0) < 0 && !must_stay(zero, x, old[i].name))
            ctl_alter_config(&zero->image, x->type, x->name, old[i].name, (struct slice){0}, rs);
    return 0;
}

static int guard_check(const struct conf *node, struct change c, struct strbuf *why)
{
    if (conf_value_support(conf_def_of_resource(RESOURCE_BROKER, c.name), c.name, c.value, why) ==
        CONF_UNSUPPORTED)
        return ERR_INVALID_CONFIG;
    strbuf_reset(why);
    return conf_guard_check(node, c.name, c.value, why);
}

static bool is_of_endpoint(const struct image_broker *x, struct slice name)
{
    static const char prefix[] = "listener.name.";
    const size_t at = sizeof prefix - 1;
    for (int i = 0; i < x->endpoints_n; i++) {
        struct slice l = x->endpoints[i].listener;
        if (name.n > at + l.n && name.p[at + l.n] == '.' &&
            strncasecmp((const char *)name.p + at, (const char *)l.p, l.n) == 0)
            return true;
    }
    return false;
}

/* Returns the settings whose listeners the prefix of a name must be among, or NULL if it needs no such check.
 * Another broker registers only the listeners that it advertises, so those of this node count as well. The
 * broker that has forwarded a request may know more of them than the controller. */
static const struct conf *prefix_judge_of(struct req *r, int64_t id, struct slice name)
{
    const struct broker *b = req_broker(r);
    if (id == b->node->id) return &b->conf;
    for (int i = 0; i < b->image.brokers_n && !r->origin; i++)
        if (b->image.brokers[i].id == id && !is_of_endpoint(&b->image.brokers[i], name)) return &b->conf;
    return NULL;
}

/* Refuses a number that the setting's type admits, but with which the broker could not do its work. Only new
 * values are checked, so a stored one blocks nothing. */
static int range_check(const struct conf *node, struct change c, struct strbuf *why)
{
    const struct conf_def *d = conf_def_of_resource(RESOURCE_BROKER, c.name);
    int64_t n, least = 1, most = INT64_MAX;
    if (!d || !text_i64(java_trim(c.value), &n)) return 0;
    switch (d->id) {
    case CONF_LOG_CLEANER_THREADS:
    case CONF_MAX_CONNECTION_CREATION_RATE:
        break;
    case CONF_LOG_CLEANER_DEDUPE_BUFFER_SIZE:
        least = 1 << 20;
        break;
#define INTERVAL(g)                                                                                          \
    case CONF_GROUP_##g##_ASSIGNMENT_INTERVAL_MS:                                                            \
        least = conf_i64(node, CONF_GROUP_##g##_MIN_ASSIGNMENT_INTERVAL_MS);                                 \
        most = conf_i64(node, CONF_GROUP_##g##_MAX_ASSIGNMENT_INTERVAL_MS);                                  \
        break
        INTERVAL(CONSUMER);
        INTERVAL(SHARE);
        INTERVAL(STREAMS);
#undef INTERVAL
    default:
        return 0;
    }
    if (n >= least && n <= most) return 0;
    strbuf_printf(why, "%s must be at %s %lld.", d->name, n < least ? "least" : "most",
                  (long long)(n < least ? least : most));
    return ERR_INVALID_REQUEST;
}

/* An Apache Kafka controller stores a broker's settings unchecked, and protects no topic. Only the broker
 * itself knows the names of its log directories. */
static int change_check_here(struct req *r, struct slice resource, struct change c, struct strbuf *why)
{
    const struct broker *b = req_broker(r);
    int64_t id;
    if (!text_i64(resource, &id)) id = -1;
    if (guard_check(prefix_judge_of(r, id, c.name), c, why)) return ERR_INVALID_REQUEST;
    /* The broker that forwards a request has checked it by its own bounds, which a controller may lack. */
    if (!r->origin && c.value.p && range_check(&b->conf, c, why)) return ERR_INVALID_REQUEST;
    if (!conf_alone(&b->conf) && c.op == OP_SET && c.value.p) {
        const struct conf_override set = {c.name, c.value};
        int rc = conf_set_check(c.name, c.value, layer_of(resource), why);
        if (rc || (rc = login_check(&set, why)) != 0) return rc;
    }
    if (slice_eq_cstr(c.name, "moldau.protected.topics") && c.value.n && !b->conf.is_controller &&
        imports_controllers_are_outdated(&b->image))
        return refuse(why, ERR_INVALID_REQUEST, "%s protects nothing while the controllers run Apache Kafka.",
                      c.name);

    if (id != b->node->id || !b->conf.is_broker) return 0;
    return slice_eq_cstr(c.name, CORDONED_LOG_DIRS) ? cordons_check(b, c.value, why) : 0;
}

/* The unknown names of brokers' settings in a request. Each is compared with every setting's name. */
struct unknown_names {
    size_t n, bytes;
};

static bool unknown_names_exceed(const struct unknown_names *u)
{
    return u->n > CHANGES_MAX || u->bytes > UNKNOWN_NAMES_BYTES_MAX;
}

static int resource_check_here(struct req *r, const struct alter_resource *x, struct unknown_names *unknown,
                               struct strbuf *why)
{
    int rc = 0;
    for (const struct change *c = x->changes; rc == 0 && c < x->changes + x->n; c++) {
        if (x->type != RESOURCE_BROKER || (c->op != OP_SET && c->op != OP_APPEND)) continue;
        if (!unknown_names_exceed(unknown) && !conf_name_is_known(c->name)) {
            unknown->n++;
            unknown->bytes += c->name.n;
        }
        if (unknown_names_exceed(unknown)) {
            strbuf_add_cstr(why, TOO_MANY_CHANGES);
            return ERR_POLICY_VIOLATION;
        }
        rc = change_check_here(r, x->name, *c, why);
    }
    return rc;
}

static struct alter_resource *resources_of_incremental(const struct kp_incremental_alter_configs_request *in,
                                                       struct arena *a)
{
    struct alter_resource *v = arena_zalloc(a, (size_t)in->resources_n, sizeof *v);
    for (int32_t i = 0; i < in->resources_n; i++) {
        const struct kp_incremental_alter_configs_request_alter_configs_resource *x = &in->resources[i];
        v[i] = (struct alter_resource){.type = x->resource_type, .name = x->resource_name, .n = x->configs_n};
        v[i].changes = arena_zalloc(a, (size_t)x->configs_n, sizeof *v[i].changes);
        for (int32_t k = 0; k < x->configs_n; k++)
            v[i].changes[k] =
                (struct change){x->configs[k].name, x->configs[k].value, x->configs[k].config_operation};
    }
    return v;
}

static struct alter_resource *resources_of_legacy(const struct kp_alter_configs_request *in, struct arena *a)
{
    struct alter_resource *v = arena_zalloc(a, (size_t)in->resources_n, sizeof *v);
    for (int32_t i = 0; i < in->resources_n; i++) {
        v[i] = (struct alter_resource){.type = in->resources[i].resource_type,
                                       .name = in->resources[i].resource_name,
                                       .n = in->resources[i].configs_n,
                                       .replace = true};
        v[i].changes = arena_zalloc(a, (size_t)v[i].n, sizeof *v[i].changes);
        for (int32_t k = 0; k < v[i].n; k++)
            v[i].changes[k] =
                (struct change){in->resources[i].configs[k].name, in->resources[i].configs[k].value, OP_SET};
    }
    return v;
}

/* Decodes a request that is about to be forwarded. Returns false unless it alters settings. */
static bool alter_peek(struct req *r, struct altering *al)
{
    struct kp_incremental_alter_configs_request in;
    struct kp_alter_configs_request legacy;
    struct arena *a = &r->arena;
    if (r->key == KP_API_INCREMENTAL_ALTER_CONFIGS &&
        kp_incremental_alter_configs_request_read(api_reader(r), a, r->version, &in) == 0) {
        *al = (struct altering){.r = r,
                                .v = resources_of_incremental(&in, a),
                                .n = in.resources_n,
                                .validate_only = in.validate_only,
                                .incremental = true};
        return true;
    }
    if (r->key != KP_API_ALTER_CONFIGS ||
        kp_alter_configs_request_read(api_reader(r), a, r->version, &legacy))
        return false;
    *al = (struct altering){.r = r,
                            .v = resources_of_legacy(&legacy, a),
                            .n = legacy.resources_n,
                            .validate_only = legacy.validate_only};
    return true;
}

/* Returns whether this node answers for the resource without asking the controller. */
static bool alter_stays_here(struct altering *al, struct alter_resource *x, struct unknown_names *unknown)
{
    struct strbuf why = {0};
    int rc = resource_check_here(al->r, x, unknown, &why);
    if (rc) {
        x->error = err_kafka(rc);
        x->message = keep(&al->r->arena, &why);
    }
    strbuf_fini(&why);
    return rc || x->type == RESOURCE_BROKER_LOGGER;
}

/* A denial replaces any other error. */
static void alter_authorize(struct altering *al, struct alter_resource *x)
{
    int16_t denied = x->twice ? 0 : configs_denied(al->r, ACL_ALTER_CONFIGS, x->type, x->name);
    if (!denied) return;
    x->error = denied;
    /* Kafka refuses a broker's settings without a message. */
    x->message = slice_cstr(x->type == RESOURCE_BROKER ? NULL : kafka_error_text(denied));
}

static void alter_mark_twice(struct altering *al)
{
    struct seen seen;
    seen_init(&seen, &al->r->arena, (size_t)al->n, prng_next(&req_broker(al->r)->prng));
    for (int32_t i = 0; i < al->n; i++) {
        int32_t first = seen_note(&seen, al->v[i].name, al->v[i].type, i);
        if (first >= 0) al->v[i].twice = al->v[first].twice = true;
    }
}

static void alter(struct altering *al)
{
    struct broker *b = req_broker(al->r);
    bool local = al->n > 0;
    struct unknown_names unknown = {0};
    alter_mark_twice(al);
    for (struct alter_resource *x = al->v; x < al->v + al->n; x++) {
        local &= alter_stays_here(al, x, &unknown);
        alter_authorize(al, x);
    }
    if (local) {
        al->op.who = api_who(al->r);
        al->op.build(&al->op, b, NULL, NULL);
        al->op.done(&al->op, b->shard);
    } else api_submit(al->r, &al->op);
}

static bool alter_too_many(struct altering *al)
{
    int64_t n = 0;
    for (int32_t i = 0; i < al->n; i++)
        n += al->v[i].twice || al->v[i].error || al->v[i].forwarded ? 0 : al->v[i].n;
    for (int32_t i = 0; n > CHANGES_MAX && i < al->n; i++) {
        if (al->v[i].error) continue;
        al->v[i].error = KERR_POLICY_VIOLATION;
        al->v[i].message = slice_cstr(TOO_MANY_CHANGES);
    }
    return n > CHANGES_MAX;
}

static bool alter_has_broker(const struct altering *al)
{
    for (int32_t i = 0; i < al->n; i++)
        if (al->v[i].type == RESOURCE_BROKER) return true;
    return false;
}

/* Each change is compared with the settings from before the request. */
static int alter_apart(struct broker *zero, struct altering *al, struct alter_resource *x, bool has_broker,
                       struct ctl_records *rs, struct strbuf *why)
{
    if (has_broker && x->type == RESOURCE_TOPIC && protect_has(&zero->conf, x->name))
        return refuse(why, ERR_POLICY_VIOLATION,
                      "Topic %s is protected; change it in a request without brokers.", x->name);
    return alter_one(zero, al, x, rs, why);
}

static void alter_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    (void)now;
    struct altering *al = CONTAINER_OF(op, struct altering, op);
    if (alter_too_many(al)) return;
    struct strbuf why;
    strbuf_init(&why);
    bool has_broker = alter_has_broker(al);
    for (int32_t i = 0; i < al->n; i++) {
        struct alter_resource *x = &al->v[i];
        if (x->error || x->forwarded) continue;
        int rc = x->twice ? ERR_INVALID_REQUEST : 0;
        if (rc) strbuf_add_cstr(&why, "Each resource must appear at most once.");
        else rc = alter_apart(zero, al, x, has_broker, rs, &why);
        if (rc) {
            x->error = err_kafka(rc);
            x->message = why.n                            ? keep(&al->r->arena, &why)
                         : rc == ERR_UNKNOWN_SERVER_ERROR ? (struct slice){0}
                                                          : slice_cstr(err_text(rc));
        }
        strbuf_reset(&why);
    }
    strbuf_fini(&why);
}

static void alter_response_write(const struct altering *al)
{
    struct req *r = al->r;
    req_begin(r);
    if (al->incremental) {
        struct kp_incremental_alter_configs_response out;
        kp_incremental_alter_configs_response_init(&out);
        out.responses = arena_zalloc(&r->arena, (size_t)al->n, sizeof *out.responses);
        out.responses_n = al->n;
        for (int32_t i = 0; i < al->n; i++)
            out.responses[i] = (struct kp_incremental_alter_configs_response_alter_configs_resource){
                al->v[i].error, al->v[i].message, al->v[i].type, al->v[i].name};
        kp_incremental_alter_configs_response_write(&r->out, r->version, &out);
        return;
    }
    struct kp_alter_configs_response out;
    kp_alter_configs_response_init(&out);
    out.responses = arena_zalloc(&r->arena, (size_t)al->n, sizeof *out.responses);
    out.responses_n = al->n;
    for (int32_t i = 0; i < al->n; i++)
        out.responses[i] = (struct kp_alter_configs_response_resource){al->v[i].error, al->v[i].message,
                                                                       al->v[i].type, al->v[i].name};
    kp_alter_configs_response_write(&r->out, r->version, &out);
}

static void alter_done(struct ctl_op *op, struct shard *home)
{
    (void)home;
    struct altering *al = CONTAINER_OF(op, struct altering, op);
    if (api_passed_back(al->r, op)) return;
    for (int32_t i = 0; op->err && i < al->n; i++) {
        if (al->v[i].error) continue;
        al->v[i].error = err_kafka(op->err);
        al->v[i].message = ctl_op_why(op);
    }
    alter_response_write(al);
    req_reply(al->r);
}

/* ---- a request of which only a part is forwarded ---- */

/* Runs after the controller has responded. If none does, the whole request fails, and must change nothing. */
static void part_do_here(struct altering *al)
{
    for (struct alter_resource *x = al->v; x < al->v + al->n; x++)
        if (!x->forwarded) alter_authorize(al, x);
    al->op.who = api_who(al->r);
    alter_build(&al->op, req_broker(al->r), NULL, NULL);
}

/* The two APIs have messages of the same shape. */
#define PART_FUNCTIONS(api)                                                                                  \
    static void part_write_##api(const struct altering *al, struct kp_writer *w)                             \
    {                                                                                                        \
        struct kp_##api##_request q;                                                                         \
        int rc = kp_##api##_request_read(api_reader(al->r), &al->r->arena, al->r->version, &q);              \
        ASSERT(rc == 0); /* alter_peek has read it */                                                        \
        q.resources_n = 0;                                                                                   \
        for (int32_t i = 0; i < al->n; i++)                                                                  \
            if (al->v[i].forwarded) q.resources[q.resources_n++] = q.resources[i];                           \
        kp_##api##_request_write(w, al->r->version, &q);                                                     \
    }                                                                                                        \
    static int part_merge_##api(void *arg, struct kp_reader *in)                                             \
    {                                                                                                        \
        struct altering *al = arg;                                                                           \
        struct kp_##api##_response got;                                                                      \
        int rc = kp_##api##_response_read(in, &al->r->arena, al->r->version, &got);                          \
        if (rc == 0) part_do_here(al);                                                                       \
        for (int32_t i = 0, k = 0; rc == 0 && i < al->n; i++) {                                              \
            if (!al->v[i].forwarded) continue;                                                               \
            if (k >= got.responses_n) return ERR_FORMAT;                                                     \
            al->v[i] = (struct alter_resource){.type = got.responses[k].resource_type,                       \
                                               .name = got.responses[k].resource_name,                       \
                                               .error = got.responses[k].error_code,                         \
                                               .message = got.responses[k].error_message};                   \
            k++;                                                                                             \
        }                                                                                                    \
        if (rc == 0) alter_response_write(al);                                                               \
        return rc;                                                                                           \
    }
PART_FUNCTIONS(alter_configs)
PART_FUNCTIONS(incremental_alter_configs)

bool api_configs_split(struct req *r)
{
    struct altering peeked;
    if (!alter_peek(r, &peeked)) return false;
    struct unknown_names unknown = {0};
    int32_t forwarded_n = 0;
    for (struct alter_resource *x = peeked.v; x < peeked.v + peeked.n; x++)
        forwarded_n += x->forwarded = !alter_stays_here(&peeked, x, &unknown);
    if (forwarded_n == peeked.n) return false;

    struct altering *al = arena_alloc(&r->arena, sizeof *al);
    *al = peeked;
    alter_mark_twice(al);
    for (struct alter_resource *x = al->v; x < al->v + al->n; x++) {
        forwarded_n -= x->forwarded && x->twice; /* the controller might see only one of them */
        x->forwarded &= !x->twice;
    }
    if (!forwarded_n) {
        part_do_here(al);
        alter_done(&al->op, r->net->shard);
        return true;
    }

    struct kp_writer body;
    kp_writer_init(&body, r->body.n);
    if (al->incremental) part_write_incremental_alter_configs(al, &body);
    else part_write_alter_configs(al, &body);
    api_forward_part(r, kp_writer_slice(&body),
                     al->incremental ? part_merge_incremental_alter_configs : part_merge_alter_configs, al);
    explicit_bzero(body.p, body.n);
    kp_writer_fini(&body);
    return true;
}

bool protected_refuse_settings(struct req *r)
{
    struct broker *b = req_broker(r);
    struct altering al;
    if (!protect_file_has_any(&b->conf) || !alter_peek(r, &al)) return false;
    al.validate_only = true;
    alter_mark_twice(&al);
    struct strbuf why = {0};
    bool any = false, has_broker = alter_has_broker(&al);
    for (struct alter_resource *x = al.v; x < al.v + al.n; x++) {
        bool is_protected = x->type == RESOURCE_TOPIC && protect_file_has(&b->conf, x->name);
        int rc = !x->twice && (is_protected || x->type == RESOURCE_BROKER)
                     ? alter_apart(b, &al, x, has_broker, NULL, &why)
                     : 0;
        /* After any error, it is unknown what the change would do to a protected topic. */
        bool refused = is_protected ? rc != 0 : rc == ERR_POLICY_VIOLATION;
        x->error = refused ? err_kafka(rc) : KERR_POLICY_VIOLATION;
        x->message = refused ? keep(&r->arena, &why) : slice_cstr(PROTECTED_BYSTANDER);
        strbuf_reset(&why);
        any |= refused;
    }
    strbuf_fini(&why);
    if (!any) return false;

    for (struct alter_resource *x = al.v; x < al.v + al.n; x++) {
        int16_t denied = configs_denied(r, ACL_ALTER_CONFIGS, x->type, x->name);
        if (denied) x->error = denied, x->message = slice_cstr(kafka_error_text(denied));
    }
    alter_done(&al.op, b->shard);
    return true;
}

static void alter_begin(struct req *r, struct alter_resource *v, int32_t n, bool validate_only,
                        bool incremental)
{
    struct altering *al = arena_zalloc(&r->arena, 1, sizeof *al);
    *al =
        (struct altering){.r = r, .v = v, .n = n, .validate_only = validate_only, .incremental = incremental};
    al->op.build = alter_build;
    al->op.done = alter_done;
    alter(al);
}

void api_incremental_alter_configs(struct req *r)
{
    struct kp_incremental_alter_configs_request in;
    if (!API_READ(r, incremental_alter_configs, &in)) return;
    alter_begin(r, resources_of_incremental(&in, &r->arena), in.resources_n, in.validate_only, true);
}

void api_alter_configs(struct req *r)
{
    struct kp_alter_configs_request in;
    if (!API_READ(r, alter_configs, &in)) return;
    alter_begin(r, resources_of_legacy(&in, &r->arena), in.resources_n, in.validate_only, false);
}
