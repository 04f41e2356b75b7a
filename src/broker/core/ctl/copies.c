#include "ctl/copies.h"

#include <stdio.h>

#define REPLICAS 3
#define MINIMUM 2
#define MINIMUM_NAME "min.insync.replicas"
#define RESOURCE_BROKER 4

static bool is_unset(const struct conf *conf, enum conf_id id)
{
    return conf_source(conf, id) == CONF_SOURCE_DEFAULT;
}

int32_t copies_default(const struct image *im, const struct conf *conf)
{
    if (is_unset(conf, CONF_DEFAULT_REPLICATION_FACTOR))
        return (int32_t)min_i64(max_i64(im->brokers_n, 1), REPLICAS);
    return (int32_t)conf_i64(conf, CONF_DEFAULT_REPLICATION_FACTOR);
}

bool copies_await(const struct image *im, const struct conf *conf, int32_t voter)
{
    if (!is_unset(conf, CONF_DEFAULT_REPLICATION_FACTOR) || im->brokers_n >= REPLICAS) return false;
    if (image_broker(im, voter)) return false;

    /* A voter that has not told its roles yet is taken to have this controller's. */
    const struct image_fact *f = image_controller(im, voter);
    return f ? image_controller_range(f, slice_cstr(COPIES_BROKER_FEATURE)).max > 0 : conf->is_broker;
}

int16_t copies_in_file(const struct conf *conf)
{
    struct slice text = conf->settings[CONF_MIN_INSYNC_REPLICAS].text[CONF_LAYER_STATIC];
    int64_t n;
    return (int16_t)(text.p && conf_int_parse(text, 1, INT32_MAX, &n) == 0 ? min_i64(n, INT16_MAX) : 0);
}

void copies_found(const struct conf *conf, int32_t voters_n, bool elr, struct ctl_records *rs)
{
    bool by_default = is_unset(conf, CONF_MIN_INSYNC_REPLICAS) && voters_n >= REPLICAS;
    char n[24];
    if (!elr && !by_default) return;
    snprintf(n, sizeof n, "%lld",
             (long long)(by_default ? MINIMUM : conf_i64(conf, CONF_MIN_INSYNC_REPLICAS)));
    ctl_set_config(RESOURCE_BROKER, KP_EMPTY, slice_cstr(MINIMUM_NAME), slice_cstr(n), rs);
}

static bool was_told(const struct image *im, int32_t node_id, int32_t minimum)
{
    const struct image_broker *b = image_broker(im, node_id);
    const struct image_fact *f = image_controller(im, node_id);
    struct slice name = slice_cstr(COPIES_MINIMUM_FEATURE);
    return (b && image_broker_range(b, name).max == minimum) ||
           (f && image_controller_range(f, name).max == minimum);
}

void copies_raise(const struct image *im, int32_t node_id, int32_t minimum, struct ctl_records *rs)
{
    struct slice name = slice_cstr(MINIMUM_NAME),
                 text = image_config(image_configs(im, RESOURCE_BROKER, KP_EMPTY), name);
    int64_t stored;
    char n[24];
    if (!text.p || conf_int_parse(text, 1, INT32_MAX, &stored)) return; /* each file counts by itself */
    if (minimum <= stored || was_told(im, node_id, minimum)) return;
    snprintf(n, sizeof n, "%d", minimum);
    /* Eligible replicas stay so: a partition below the old minimum commits nothing under the new one either.
     */
    ctl_set_config(RESOURCE_BROKER, KP_EMPTY, name, slice_cstr(n), rs);
}
