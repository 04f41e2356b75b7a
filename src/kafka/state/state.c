#include "state/state.h"
#include "base/text.h"
#include "base/topic_name.h"
#include "tiered/event.h"
#include "auth/acl.h"

#include <stdlib.h>

enum { SOURCE_TOPIC = 1, SOURCE_GROUP = 8 }; /* of a setting, in DescribeConfigs */

static bool starts_with(struct slice name, const char *prefix)
{
    return name.n >= strlen(prefix) && memcmp(name.p, prefix, strlen(prefix)) == 0;
}

bool state_topic_is_copied(struct slice name, bool is_internal, bool named)
{
    /* With a copy of the remote segments' metadata, another cluster would delete their objects. */
    if (is_internal || topic_name_is_internal(name) || slice_eq_cstr(name, TIERED_TOPIC)) return false;
    return named || !starts_with(name, "__amazon_msk_canary");
}

bool state_topic_is_mirrored(struct slice name, bool is_internal, bool named)
{
    return state_topic_is_copied(name, is_internal, named) && (named || !starts_with(name, "__"));
}

bool state_topic_is_transient(struct slice name)
{
    static const char suffix[] = "-repartition";
    size_t n = strlen(suffix);
    return name.n >= n && memcmp(name.p + name.n - n, suffix, n) == 0;
}

enum state_setting_kind state_setting_kind(struct slice name)
{
    static const struct {
        const char *prefix;
        enum state_setting_kind kind;
    } kinds[] = {
        {"cleanup.policy", STATE_SETTING_SHAPING},
        {"retention.ms", STATE_SETTING_SHAPING},
        {"retention.bytes", STATE_SETTING_SHAPING},
        {"delete.retention.ms", STATE_SETTING_SHAPING},
        {"min.compaction.lag.ms", STATE_SETTING_SHAPING},
        {"max.compaction.lag.ms", STATE_SETTING_SHAPING},
        {"max.message.bytes", STATE_SETTING_SHAPING},
        {"message.timestamp.type", STATE_SETTING_SHAPING},
        {"message.timestamp.before.max.ms", STATE_SETTING_SHAPING},
        {"message.timestamp.after.max.ms", STATE_SETTING_SHAPING},
        {STATE_MINIMUM, STATE_SETTING_MINIMUM},
        {"unclean.leader.election.enable", STATE_SETTING_STORAGE},
        {"remote.", STATE_SETTING_STORAGE},
        {"local.retention.", STATE_SETTING_STORAGE},
        {"leader.replication.throttled.", STATE_SETTING_LOCAL},
        {"follower.replication.throttled.", STATE_SETTING_LOCAL},
    };
    for (size_t i = 0; i < NELEMS(kinds); i++)
        if (starts_with(name, kinds[i].prefix)) return kinds[i].kind;
    return STATE_SETTING_PLAIN;
}

bool state_setting_keeps_records(struct slice name)
{
    static const char *const names[] = {"cleanup.policy", "retention.ms", "retention.bytes",
                                        "delete.retention.ms", "min.compaction.lag.ms"};
    for (size_t i = 0; i < NELEMS(names); i++)
        if (slice_eq_cstr(name, names[i])) return true;
    return false;
}

#define AUTHORIZER_SETTING "authorizer.class.name"
#define OPEN_SETTING "allow.everyone.if.no.acl.found"

struct kp_describe_configs_request *state_access_request(int32_t node, struct arena *a)
{
    struct kp_describe_configs_request *q = arena_zalloc(a, 1, sizeof *q);
    struct slice *keys = arena_zalloc(a, 2, sizeof *keys);
    keys[0] = slice_cstr(AUTHORIZER_SETTING);
    keys[1] = slice_cstr(OPEN_SETTING);
    q->resources = arena_zalloc(a, 1, sizeof *q->resources);
    q->resources[q->resources_n++] = (struct kp_describe_configs_request_resource){
        STATE_RESOURCE_BROKER, slice_cstr(arena_printf(a, "%d", node)), keys, 2};
    return q;
}

enum state_access state_access_of(const struct kp_describe_configs_response *r)
{
    if (!r->results_n || r->results->error_code || !r->results->configs_n) return STATE_ACCESS_UNKNOWN;

    enum state_access access = STATE_ACCESS_CLOSED;
    for (int32_t i = 0; i < r->results->configs_n; i++) {
        const struct kp_describe_configs_response_resource_result *c = &r->results->configs[i];
        if (slice_eq_cstr(c->name, AUTHORIZER_SETTING) && !c->is_sensitive && !c->value.n)
            return STATE_ACCESS_NO_AUTHORIZER;
        if (!slice_eq_cstr(c->name, OPEN_SETTING)) continue;
        if (c->is_sensitive) access = STATE_ACCESS_UNKNOWN;
        else if (c->value.n == strlen("true") &&
                 strncasecmp((const char *)c->value.p, "true", c->value.n) == 0)
            access = STATE_ACCESS_OPEN;
    }
    return access;
}

bool state_access_exposes(enum state_access source, enum state_access copy, bool is_listed)
{
    if (source == STATE_ACCESS_CLOSED) return copy == STATE_ACCESS_OPEN || copy == STATE_ACCESS_NO_AUTHORIZER;
    return source == STATE_ACCESS_UNKNOWN && copy == STATE_ACCESS_OPEN && !is_listed;
}

struct slice state_setting(const struct kp_backup_point_setting *v, int32_t n, const char *name)
{
    for (int32_t i = 0; i < n; i++)
        if (slice_eq_cstr(v[i].name, name)) return v[i].value;
    return (struct slice){0};
}

int64_t state_setting_number(const struct kp_backup_point_setting *v, int32_t n, const char *name,
                             int64_t otherwise)
{
    int64_t number;
    return text_i64(state_setting(v, n, name), &number) ? number : otherwise;
}

bool state_copy_is_stricter(const struct state_difference *d)
{
    if (d->subject != STATE_TOPIC_SETTING || !d->source.any || !d->copy.any) return false;
    return state_setting_number(d->copy.setting, 1, STATE_MINIMUM, 0) >
           state_setting_number(d->source.setting, 1, STATE_MINIMUM, INT64_MAX);
}

bool state_has_policy(const struct kp_backup_point_setting *v, int32_t n, const char *policy)
{
    struct slice value = state_setting(v, n, "cleanup.policy");
    return value.p ? memmem(value.p, value.n, policy, strlen(policy)) != NULL : strcmp(policy, "delete") == 0;
}

static struct slice kept(struct arena *a, struct slice s)
{
    return s.n ? arena_slice_dup(a, s) : KP_EMPTY;
}

static bool is_own(const struct kp_describe_configs_response_resource_result *c)
{
    return c->config_source == SOURCE_TOPIC || c->config_source == SOURCE_GROUP;
}

/* A default is not the same everywhere: brokers call even the value of log.retention.hours one. */
static bool is_described(const struct kp_describe_configs_response_resource_result *c)
{
    enum state_setting_kind kind = state_setting_kind(c->name);
    return c->value.p && (is_own(c) || kind == STATE_SETTING_SHAPING || kind == STATE_SETTING_MINIMUM);
}

int32_t state_settings_of(const struct kp_describe_configs_response_result *from, struct arena *a,
                          struct kp_backup_point_setting **out, bool *hidden)
{
    int32_t n = 0;
    for (int32_t i = 0; i < from->configs_n; i++) n += is_described(&from->configs[i]);
    struct kp_backup_point_setting *next = *out = arena_zalloc(a, (size_t)n, sizeof *next);
    for (int32_t i = 0; i < from->configs_n; i++) {
        const struct kp_describe_configs_response_resource_result *c = &from->configs[i];
        *hidden |= is_own(c) && !c->value.p;
        if (is_described(c))
            *next++ = (struct kp_backup_point_setting){kept(a, c->name), kept(a, c->value), !is_own(c)};
    }
    return n;
}

void state_acls_of(const struct kp_describe_acls_response *from, struct arena *a, struct kp_backup_point *out)
{
    size_t n = 0;
    for (int32_t i = 0; i < from->resources_n; i++) n += (size_t)from->resources[i].acls_n;
    out->acls = arena_zalloc(a, n, sizeof *out->acls);
    out->acls_n = 0;
    for (int32_t i = 0; i < from->resources_n; i++) {
        const struct kp_describe_acls_response_resource *x = &from->resources[i];
        struct slice name = kept(a, x->resource_name);
        for (int32_t k = 0; k < x->acls_n; k++)
            out->acls[out->acls_n++] =
                (struct kp_backup_point_acl){x->resource_type,          name,
                                             x->pattern_type,           kept(a, x->acls[k].principal),
                                             kept(a, x->acls[k].host),  x->acls[k].operation,
                                             x->acls[k].permission_type};
    }
}

void state_quotas_of(const struct kp_describe_client_quotas_response *from, struct arena *a,
                     struct kp_backup_point *out)
{
    out->quotas = arena_zalloc(a, (size_t)max_i64(from->entries_n, 0), sizeof *out->quotas);
    for (out->quotas_n = 0; out->quotas_n < from->entries_n; out->quotas_n++) {
        const struct kp_describe_client_quotas_response_entry_data *e = &from->entries[out->quotas_n];
        struct kp_backup_point_quota *q = &out->quotas[out->quotas_n];
        *q = (struct kp_backup_point_quota){
            arena_zalloc(a, (size_t)e->entity_n, sizeof *q->entity), e->entity_n,
            arena_zalloc(a, (size_t)e->values_n, sizeof *q->values), e->values_n};
        for (int32_t k = 0; k < e->entity_n; k++) {
            q->entity[k].type = kept(a, e->entity[k].entity_type);
            if (e->entity[k].entity_name.p) q->entity[k].name = kept(a, e->entity[k].entity_name);
        }
        for (int32_t k = 0; k < e->values_n; k++)
            q->values[k] =
                (struct kp_backup_point_quota_value){kept(a, e->values[k].key), e->values[k].value};
    }
}

struct kp_backup_point_topic *state_topic(const struct kp_backup_point *s, struct slice name)
{
    const struct kp_backup_point_topic key = {.name = name};
    return s->topics_n ? bsearch(&key, s->topics, (size_t)s->topics_n, sizeof key, state_topic_order) : NULL;
}

struct kp_backup_point_group *state_group(const struct kp_backup_point *s, struct slice name)
{
    const struct kp_backup_point_group key = {.name = name};
    return s->groups_n ? bsearch(&key, s->groups, (size_t)s->groups_n, sizeof key, state_group_order) : NULL;
}

/* ---- overlaying groups ---- */
/* A group, or one of its positions. */
struct layer {
    const struct kp_backup_point_group *group;
    const struct kp_backup_point_position *position;
    size_t height;
};

static int layer_order(const void *a, const void *b)
{
    const struct layer *x = a, *y = b;
    int order = state_group_order(x->group, y->group);
    if (!order)
        order = x->position && y->position ? state_position_order(x->position, y->position)
                                           : !y->position - !x->position;
    return order ? order : (x->height > y->height) - (x->height < y->height);
}

/* Returns the new count. With NULL, it only counts. */
static size_t layers_add(struct layer *to, size_t at, const struct kp_backup_point_group *v, int n)
{
    for (int i = 0; i < n; i++)
        for (int32_t k = -1; k < v[i].positions_n; k++, at++)
            if (to) to[at] = (struct layer){&v[i], k < 0 ? NULL : &v[i].positions[k], at};
    return at;
}

void state_groups_overlay(struct kp_backup_point *s, const struct kp_backup_point_group *v, int n,
                          struct arena *a)
{
    size_t layers_n = layers_add(NULL, layers_add(NULL, 0, s->groups, s->groups_n), v, n);
    struct layer *layers = xcalloc(layers_n + 1, sizeof *layers);
    layers_add(layers, layers_add(layers, 0, s->groups, s->groups_n), v, n);
    qsort(layers, layers_n, sizeof *layers, layer_order);
    struct kp_backup_point_position *next = arena_zalloc(a, layers_n, sizeof *next);
    struct kp_backup_point_group *g = NULL;
    s->groups = arena_zalloc(a, (size_t)s->groups_n + (size_t)n, sizeof *s->groups);
    s->groups_n = 0;
    for (const struct layer *x = layers; x < layers + layers_n; x++) {
        if (!g || state_group_order(g, x->group)) {
            g = &s->groups[s->groups_n++];
            *g = (struct kp_backup_point_group){
                .name = x->group->name, .share = x->group->share, .positions = next};
        }
        g->unsettled |= x->group->unsettled;
        if (x->position) {
            if (!g->positions_n || state_position_order(next - 1, x->position)) next++;
            next[-1] = *x->position;
            g->positions_n = (int32_t)(next - g->positions);
        } else if (x->group->settings_n) {
            g->settings = x->group->settings;
            g->settings_n = x->group->settings_n;
        }
    }
    free(layers);
}

const struct slice *state_acl_first_topic(const struct kp_backup_point_acl *acl, const struct slice *names,
                                          int32_t n)
{
    if (acl->resource_type != ACL_TOPIC || !n) return NULL;
    if (acl->pattern_type == ACL_LITERAL && slice_eq_cstr(acl->resource_name, "*")) return names;
    int32_t low = 0, high = n - 1;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (slice_cmp(names[middle], acl->resource_name) < 0) low = middle + 1;
        else high = middle;
    }
    struct slice name = names[low];
    if (acl->pattern_type == ACL_PREFIXED) name.n = min_size(name.n, acl->resource_name.n);
    return slice_eq(name, acl->resource_name) ? &names[low] : NULL;
}

static int name_order(const void *a, const void *b)
{
    return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

void state_names_sort(struct slice *names, int32_t n)
{
    if (n > 1) qsort(names, (size_t)n, sizeof *names, name_order);
}
