/* DescribeConfigs and ListConfigResources. */
#include "api/configs_int.h"
#include "api/loggers.h"
#include "api/pieces.h"
#include "api/seen.h"
#include "api/turns.h"
#include "base/text.h"
#include "base/topic_name.h"
#include "controller/controller.h"
#include "ctl/copies.h"
#include "kp/describe_configs.h"
#include "kp/list_config_resources.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- describing ----
 * A short question has a long answer, so it is made and written some resources at a time, and has an end. */
#define DESCRIBE_TURN_ENTRIES 2000
#define DESCRIBE_KEYS_FEW 8 /* so many are compared with each setting */

struct describing {
    struct turns turns;
    struct pieces pieces;
    struct req *r;
    struct kp_describe_configs_request in;
    int32_t at;         /* the resource that is next */
    int32_t entries_n;  /* looked at in this turn */
    struct arena arena; /* of one resource */
    struct seen keys;   /* of q, if there are more than few */
    const struct kp_describe_configs_request_resource *q;
    struct kp_describe_configs_response_result *o;
    int32_t configs_cap;
};

static bool describe_asks_for(const struct describing *x, const char *name)
{
    if (x->q->configuration_keys_n <= 0) return true;
    if (x->q->configuration_keys_n > DESCRIBE_KEYS_FEW) return seen_find(&x->keys, slice_cstr(name), 0) >= 0;
    for (int32_t i = 0; i < x->q->configuration_keys_n; i++)
        if (slice_eq_cstr(x->q->configuration_keys[i], name)) return true;
    return false;
}

static struct kp_describe_configs_response_resource_result *describe_room(struct describing *x)
{
    struct kp_describe_configs_response_result *o = x->o;
    if (o->configs_n == x->configs_cap) {
        x->configs_cap = x->configs_cap ? x->configs_cap * 2 : 8;
        void *more = arena_alloc(&x->arena, (size_t)x->configs_cap * sizeof *o->configs);
        if (o->configs_n) memcpy(more, o->configs, (size_t)o->configs_n * sizeof *o->configs);
        o->configs = more;
    }
    return &o->configs[o->configs_n++];
}

static void describe_entry(void *ctx, const struct conf_entry *e)
{
    struct describing *x = ctx;
    struct arena *a = &x->arena;
    x->entries_n++;
    if (!describe_asks_for(x, e->name)) return;
    struct kp_describe_configs_response_resource_result *c = describe_room(x);
    kp_describe_configs_response_resource_result_init(c);
    c->name = arena_slice_dup(a, slice_cstr(e->name));
    c->value = arena_slice_dup(a, e->value);
    c->read_only = e->read_only;
    c->config_source = (int8_t)e->source;
    c->is_sensitive = e->sensitive;
    c->config_type = (int8_t)e->type;
    c->documentation = x->in.include_documentation ? slice_cstr(e->doc) : (struct slice){0};
    if (!x->in.include_synonyms) return;
    c->synonyms = arena_zalloc(a, (size_t)e->synonyms_n, sizeof *c->synonyms);
    for (int i = 0; i < e->synonyms_n; i++)
        c->synonyms[c->synonyms_n++] = (struct kp_describe_configs_response_synonym){
            arena_slice_dup(a, slice_cstr(e->synonyms[i].name)), arena_slice_dup(a, e->synonyms[i].value),
            (int8_t)e->synonyms[i].source};
}

/* Clients create topics with the factor that they read here, so an unset one shows what it comes to. */
static void describe_broker_entry(void *ctx, const struct conf_entry *e)
{
    const struct broker *b = req_broker(((struct describing *)ctx)->r);
    if (!e->is_default || strcmp(e->name, "default.replication.factor") != 0) {
        describe_entry(ctx, e);
        return;
    }

    struct conf_entry shown = *e;
    char factor[12];
    snprintf(factor, sizeof factor, "%d", copies_default(&b->image, &b->conf));
    shown.value = shown.synonyms[0].value = slice_cstr(factor);
    describe_entry(ctx, &shown);
}

/* Stored names that are no setting have no effect, but must be visible to be deleted. They may be secrets. */
static void describe_unknown(struct describing *x, struct slice resource)
{
    const struct image_configs *c = image_configs(&req_broker(x->r)->image, RESOURCE_BROKER, resource);
    enum conf_source source = resource.n ? CONF_SOURCE_DYNAMIC_BROKER : CONF_SOURCE_DYNAMIC_DEFAULT;
    int32_t described_n = x->o->configs_n;
    for (int i = 0; c && i < c->n; i++) {
        bool described = false;
        for (int32_t k = 0; k < described_n; k++) described |= slice_eq(x->o->configs[k].name, c->v[i].name);
        if (described) continue;
        const char *name = arena_strndup(&x->arena, (const char *)c->v[i].name.p, c->v[i].name.n);
        if (strlen(name) < c->v[i].name.n) continue;
        describe_entry(x, &(struct conf_entry){.name = name,
                                               .source = source,
                                               .sensitive = true,
                                               .read_only = true,
                                               .synonyms = {{.name = name, .source = source}},
                                               .synonyms_n = 1});
    }
}

static void describe_one(struct describing *x, struct strbuf *why)
{
    struct broker *b = req_broker(x->r);
    struct slice name = x->q->resource_name;
    struct arena *a = &x->arena;
    size_t n;
    char self[16];
    snprintf(self, sizeof self, "%d", b->node->id);
    switch (x->q->resource_type) {
    case RESOURCE_TOPIC: {
        if (topic_name_check(name, why)) {
            x->o->error_code = KERR_INVALID_TOPIC_EXCEPTION;
            break;
        }
        if (!image_topic(&b->image, name)) {
            x->o->error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
            return;
        }
        struct conf_override *o = overrides_of(a, image_configs(&b->image, RESOURCE_TOPIC, name), &n);
        conf_describe_topic(&b->conf, o, n, x, describe_entry);
        return;
    }
    case RESOURCE_BROKER: {
        if (name.n == 0) conf_describe_cluster(&b->conf, x, describe_entry);
        else if (slice_eq_cstr(name, self)) conf_describe_broker(&b->conf, x, describe_broker_entry);
        else {
            x->o->error_code = KERR_INVALID_REQUEST;
            strbuf_printf(why, "Unexpected broker id, expected %s or empty string, but received %.*s", self,
                          (int)name.n, (const char *)name.p);
            break;
        }
        describe_unknown(x, name);
        return;
    }
    case RESOURCE_BROKER_LOGGER:
        if (slice_eq_cstr(name, self)) {
            loggers_describe(x, describe_entry);
            return;
        }
        x->o->error_code = KERR_INVALID_REQUEST;
        strbuf_printf(why, "Unexpected broker id, expected %s, but received %.*s", self, (int)name.n,
                      (const char *)name.p);
        break;
    case RESOURCE_GROUP: {
        struct conf_override *o = overrides_of(a, image_configs(&b->image, RESOURCE_GROUP, name), &n);
        if (name.n == 0) {
            x->o->error_code = KERR_INVALID_REQUEST;
            strbuf_add_cstr(why, "a group's configuration needs a group id");
            break;
        }
        conf_describe_group(&b->conf, o, n, x, describe_entry);
        return;
    }
    case RESOURCE_CLIENT_METRICS: {
        struct conf_override *o =
            overrides_of(a, image_configs(&b->image, RESOURCE_CLIENT_METRICS, name), &n);
        if (name.n == 0) {
            x->o->error_code = KERR_INVALID_REQUEST;
            strbuf_add_cstr(why, "a subscription to client metrics needs a name");
            break;
        }
        conf_describe_client_metrics(o, n, x, describe_entry);
        return;
    }
    default:
        x->o->error_code = KERR_INVALID_REQUEST;
        strbuf_printf(why, "Unsupported resource type: %d", x->q->resource_type);
    }
    x->o->error_message = why->n ? keep(a, why) : slice_cstr(kafka_error_text(x->o->error_code));
}

static void describe_next(struct describing *x, struct strbuf *why)
{
    struct kp_describe_configs_response_result o;
    kp_describe_configs_response_result_init(&o);
    x->q = &x->in.resources[x->at++];
    x->o = &o;
    x->configs_cap = 0;
    x->entries_n += 1 + x->q->configuration_keys_n / 16;
    o.resource_type = x->q->resource_type;
    o.resource_name = x->q->resource_name;
    arena_init(&x->arena);
    if (x->q->configuration_keys_n > DESCRIBE_KEYS_FEW) {
        seen_init(&x->keys, &x->arena, (size_t)x->q->configuration_keys_n,
                  prng_next(&req_broker(x->r)->prng));
        for (int32_t i = 0; i < x->q->configuration_keys_n; i++)
            seen_note(&x->keys, x->q->configuration_keys[i], 0, i);
    }
    o.error_code = configs_denied(x->r, ACL_DESCRIBE_CONFIGS, o.resource_type, o.resource_name);
    if (o.error_code) o.error_message = slice_cstr(kafka_error_text(o.error_code));
    else if (pieces_full(&x->pieces)) {
        o.error_code = KERR_POLICY_VIOLATION;
        o.error_message = slice_cstr("The response would be too large: ask for fewer resources at a time.");
    } else describe_one(x, why);
    struct kp_describe_configs_response one;
    kp_describe_configs_response_init(&one);
    one.results = &o;
    one.results_n = 1;
    pieces_add(&x->pieces, &one);
    arena_fini(&x->arena);
}

static bool describe_step(struct turns *t)
{
    struct describing *x = CONTAINER_OF(t, struct describing, turns);
    struct strbuf why;
    strbuf_init(&why);
    x->entries_n = 0;
    while (x->at < x->in.resources_n && x->entries_n < DESCRIBE_TURN_ENTRIES) describe_next(x, &why);
    strbuf_fini(&why);
    if (x->at < x->in.resources_n) return true;
    pieces_end(&x->pieces);
    return false;
}

void api_describe_configs(struct req *r)
{
    struct describing *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    if (!API_READ(r, describe_configs, &x->in)) return;
    struct kp_describe_configs_response empty;
    kp_describe_configs_response_init(&empty);
    pieces_begin(&x->pieces, r, &kp_describe_configs_response_message, &empty, x->in.resources_n);
    turns_begin(&x->turns, r, describe_step);
}

/* ---- listing ---- */
void api_list_config_resources(struct req *r)
{
    struct broker *b = req_broker(r);
    struct kp_list_config_resources_request in;
    struct kp_list_config_resources_response out;
    static const int8_t all[] = {RESOURCE_TOPIC, RESOURCE_BROKER, RESOURCE_BROKER_LOGGER,
                                 RESOURCE_CLIENT_METRICS, RESOURCE_GROUP};
    if (!API_READ(r, list_config_resources, &in)) return;
    kp_list_config_resources_response_init(&out);
    if (!api_authorize_cluster(r, ACL_DESCRIBE_CONFIGS)) {
        out.error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
        API_REPLY(r, list_config_resources, &out);
        return;
    }
    size_t cap = b->image.by_id.n + b->image.configs.n + (size_t)b->image.brokers_n * 2;
    out.config_resources = arena_zalloc(&r->arena, cap, sizeof *out.config_resources);
    for (size_t k = 0; k < NELEMS(all); k++) {
        bool asked = r->version == 0 ? all[k] == RESOURCE_CLIENT_METRICS : in.resource_types_n <= 0;
        for (int32_t i = 0; r->version > 0 && i < in.resource_types_n; i++)
            asked |= in.resource_types[i] == all[k];
        if (!asked) continue;
        if (all[k] == RESOURCE_TOPIC) {
            int n;
            struct image_topic **t = image_sorted(&b->image, &n);
            for (int i = 0; i < n; i++)
                out.config_resources[out.config_resources_n++] =
                    (struct kp_list_config_resources_response_config_resource){slice_cstr(t[i]->name),
                                                                               all[k]};
        } else if (all[k] == RESOURCE_BROKER || all[k] == RESOURCE_BROKER_LOGGER) {
            for (int i = 0; i < b->image.brokers_n; i++)
                out.config_resources[out.config_resources_n++] =
                    (struct kp_list_config_resources_response_config_resource){
                        slice_cstr(arena_printf(&r->arena, "%d", b->image.brokers[i].id)), all[k]};
        } else MAP_FOREACH(it, struct image_configs, c, &b->image.configs)
        if (c->type == all[k])
            out.config_resources[out.config_resources_n++] =
                (struct kp_list_config_resources_response_config_resource){c->resource, all[k]};
    }
    for (int32_t i = 0; i < in.resource_types_n && r->version > 0; i++) {
        bool known = false;
        for (size_t k = 0; k < NELEMS(all); k++) known |= all[k] == in.resource_types[i];
        if (!known) {
            out.error_code = KERR_UNSUPPORTED_VERSION;
            out.config_resources_n = 0;
        }
    }
    API_REPLY(r, list_config_resources, &out);
}
