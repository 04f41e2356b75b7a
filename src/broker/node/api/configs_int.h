/* Declarations that describe_configs.c and configs.c share. */
#ifndef MOLDAU_API_CONFIGS_INT_H
#define MOLDAU_API_CONFIGS_INT_H

#include "api/handlers.h"

enum {
    RESOURCE_TOPIC = 2,
    RESOURCE_BROKER = 4,
    RESOURCE_BROKER_LOGGER = 8,
    RESOURCE_CLIENT_METRICS = 16,
    RESOURCE_GROUP = 32
};

static inline struct slice keep(struct arena *a, struct strbuf *b)
{
    struct slice s = slice_of(arena_strndup(a, strbuf_cstr(b), b->n), b->n);
    strbuf_reset(b);
    return s;
}

static inline struct conf_override *overrides_of(struct arena *a, const struct image_configs *c, size_t *n)
{
    *n = c ? (size_t)c->n : 0;
    struct conf_override *o = arena_zalloc(a, *n, sizeof *o);
    for (size_t i = 0; i < *n; i++) o[i] = (struct conf_override){c->v[i].name, c->v[i].value};
    return o;
}

/* 0, or the error of who may do nothing with the settings of this resource. */
static inline int16_t configs_denied(struct req *r, enum acl_operation operation, int8_t type,
                                     struct slice name)
{
    switch (type) {
    case RESOURCE_TOPIC:
        return api_authorize(r, operation, ACL_TOPIC, name) ? 0 : KERR_TOPIC_AUTHORIZATION_FAILED;
    case RESOURCE_GROUP:
        return api_authorize(r, operation, ACL_GROUP, name) ? 0 : KERR_GROUP_AUTHORIZATION_FAILED;
    case RESOURCE_BROKER:
    case RESOURCE_BROKER_LOGGER:
    case RESOURCE_CLIENT_METRICS:
        return api_authorize_cluster(r, operation) ? 0 : KERR_CLUSTER_AUTHORIZATION_FAILED;
    default: /* there is nothing to see or to change */
        return 0;
    }
}

#endif
