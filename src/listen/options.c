#include "listen/options.h"
#include "listen/subscription.h"
#include "rk/conf.h"
#include "rk/trouble.h"

static void unknown(void *arg, const char *name)
{
    struct strbuf *why = arg;
    if (!why->n) strbuf_printf(why, "librdkafka has no property %s", name);
}

static void quiet(const rd_kafka_t *rk, int level, const char *facility, const char *text)
{
    (void)rk, (void)level, (void)facility, (void)text;
}

/* Frees the properties. */
static rd_kafka_conf_t *conf_of(struct properties *p, bool producer, struct strbuf *why)
{
    struct strbuf odd = {0};
    rd_kafka_conf_t *conf = NULL;
    if (rk_conf_new(p, producer, unknown, &odd, &conf, why)) conf = NULL;
    else if (odd.n) {
        strbuf_add(why, odd.s, odd.n);
        rd_kafka_conf_destroy(conf);
        conf = NULL;
    }
    strbuf_fini(&odd);
    properties_free(p);
    if (conf) rd_kafka_conf_set_log_cb(conf, quiet);
    return conf;
}

struct properties options_consumer_properties(const struct moldau_container_options *o, int index,
                                              int retry_level)
{
    struct properties p = {0};
    struct strbuf name = {0};
    properties_set(&p, "bootstrap.servers", o->bootstrap_servers);
    strbuf_add_cstr(&name, o->client_id ? o->client_id : "moldau-listen");
    if (o->concurrency > 1 || retry_level >= 0) strbuf_printf(&name, "-%d", index);
    properties_set(&p, "client.id", strbuf_cstr(&name));
    for (size_t i = 0; i < o->properties_n; i++)
        properties_set(&p, o->properties[i].name, o->properties[i].value);
    if (o->from_beginning) properties_set(&p, "auto.offset.reset", "earliest");
    if (o->concurrency > 1 && properties_get(&p, "group.instance.id")) { /* or they would fence each other */
        strbuf_reset(&name);
        strbuf_printf(&name, "%s-%d", properties_get(&p, "group.instance.id"), index);
        properties_set(&p, "group.instance.id", strbuf_cstr(&name));
    }
    strbuf_reset(&name);
    strbuf_add_cstr(&name, o->group);
    if (retry_level >= 0) {
        strbuf_printf(&name, "%s-%d", o->retry_suffix, retry_level);
        properties_set(&p, "auto.offset.reset", "earliest");
    }
    properties_set(&p, "group.id", strbuf_cstr(&name));
    subscription_hide_internal(&p, o->topics, o->topics_n);
    properties_set(&p, "enable.auto.commit", "false");
    properties_set(&p, "enable.auto.offset.store", "false");
    if (o->transactional_id) properties_set(&p, "isolation.level", "read_committed");
    strbuf_fini(&name);
    return p;
}

rd_kafka_conf_t *options_consumer_conf(const struct moldau_container_options *o, int index, int retry_level,
                                       bool *reset_latest, struct strbuf *why)
{
    struct properties p = options_consumer_properties(o, index, retry_level);
    const char *reset = properties_get(&p, "auto.offset.reset");
    if (reset_latest) *reset_latest = reset && rk_reset_is_latest(reset);
    /* For given partitions: deleted records must not make the consumer skip those that are left. */
    if (!reset) properties_set(&p, "auto.offset.reset", "earliest");
    return conf_of(&p, false, why);
}

rd_kafka_conf_t *options_tracked_conf(const struct moldau_container_options *o, int index,
                                      struct skips *skips, struct tracker **tracker, struct strbuf *why)
{
    struct properties p = options_consumer_properties(o, index, -1);
    *tracker = tracker_new(&p, skips, NULL);
    if (o->from_end) tracker_allow_end(*tracker);
    return conf_of(&p, false, why);
}

rd_kafka_conf_t *options_producer_conf(const struct moldau_container_options *o, struct strbuf *why)
{
    struct properties p = {0};
    properties_set(&p, "bootstrap.servers", o->bootstrap_servers);
    properties_set(&p, "client.id", "moldau-listen-dlt");
    properties_set(&p, "enable.idempotence", "true");
    properties_set(&p, "linger.ms", "0");
    properties_set(&p, "message.max.bytes", "1000000000"); /* the topic says what is too large */
    for (size_t i = 0; i < o->producer_properties_n; i++)
        properties_set(&p, o->producer_properties[i].name, o->producer_properties[i].value);
    return conf_of(&p, true, why);
}
