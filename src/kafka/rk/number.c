#include "rk/number.h"
#include "base/err.h"
#include "base/text.h"

#include <ctype.h>
#include <stdio.h>

#define DAY_MS 86400000
#define HOUR_MS 3600000

#define SAME(name, least, min, max) {name, name, least, min, max, 1}
#define OTHER(name, to, least, min, max, divisor) {name, to, least, min, max, divisor}
#define JAVA_ONLY(name, least) {name, NULL, least, least, INT32_MAX, 1}
static const struct rk_number numbers[] = {
    SAME("auto.commit.interval.ms", 0, 0, DAY_MS),
    SAME("batch.size", 0, 1, INT32_MAX),
    OTHER("buffer.memory", "queue.buffering.max.kbytes", 0, 1, INT32_MAX, 1024),
    SAME("connections.max.idle.ms", INT64_MIN, 0, INT32_MAX), /* below 0: never, which is 0 in librdkafka */
    JAVA_ONLY("default.api.timeout.ms", 0),
    SAME("delivery.timeout.ms", 0, 0, INT32_MAX),
    SAME("fetch.max.bytes", 0, 1000, INT32_MAX - 512),
    OTHER("fetch.max.wait.ms", "fetch.wait.max.ms", 0, 0, 300000, 1),
    SAME("fetch.min.bytes", 0, 1, 100000000),
    SAME("heartbeat.interval.ms", 1, 1, HOUR_MS),
    SAME("linger.ms", 0, 0, 900000),
    JAVA_ONLY("max.block.ms", 0),
    SAME("max.in.flight.requests.per.connection", 1, 1, 1000000),
    SAME("max.partition.fetch.bytes", 0, 1, 1000000000),
    SAME("max.poll.interval.ms", 1, 1, DAY_MS),
    JAVA_ONLY("max.poll.records", 1),
    OTHER("max.request.size", "message.max.bytes", 0, 1000, 1000000000, 1),
    SAME("metadata.max.age.ms", 0, 1, DAY_MS),
    JAVA_ONLY("metadata.max.idle.ms", 5000),
    JAVA_ONLY("metadata.recovery.rebootstrap.trigger.ms", 0),
    JAVA_ONLY("metrics.num.samples", 1),
    JAVA_ONLY("metrics.sample.window.ms", 0),
    JAVA_ONLY("partitioner.availability.timeout.ms", 0),
    OTHER("receive.buffer.bytes", "socket.receive.buffer.bytes", -1, 0, 100000000, 1),
    SAME("reconnect.backoff.max.ms", 0, 0, HOUR_MS),
    SAME("reconnect.backoff.ms", 0, 0, HOUR_MS),
    SAME("request.timeout.ms", 0, 1, 900000),
    SAME("retries", 0, 0, INT32_MAX),
    SAME("retry.backoff.max.ms", 0, 1, 300000),
    SAME("retry.backoff.ms", 0, 1, 300000),
    SAME("sasl.kerberos.min.time.before.relogin", 0, 0, DAY_MS),
    OTHER("send.buffer.bytes", "socket.send.buffer.bytes", -1, 0, 100000000, 1),
    SAME("session.timeout.ms", 1, 1, HOUR_MS),
    OTHER("socket.connection.setup.timeout.max.ms", "socket.connection.setup.timeout.ms", 0, 1000, INT32_MAX,
          1),
    SAME("socket.connection.setup.timeout.ms", 0, 1000, INT32_MAX),
    SAME("transaction.timeout.ms", 1, 1000, INT32_MAX),
};

const struct rk_number *rk_number_find(const char *name)
{
    for (size_t i = 0; i < NELEMS(numbers); i++)
        if (strcmp(numbers[i].name, name) == 0) return &numbers[i];
    return NULL;
}

/* Digits with single underscores between, as YAML, TOML and Java's source have them; how long that is. */
static size_t read_digits(const char *text, int64_t *out)
{
    size_t i = 0;
    *out = 0;
    for (; isdigit((unsigned char)text[i]) || (text[i] == '_' && i && text[i - 1] != '_'); i++)
        if (text[i] != '_' && (__builtin_mul_overflow(*out, (int64_t)10, out) ||
                               __builtin_add_overflow(*out, (int64_t)(text[i] - '0'), out)))
            return 0;
    return i && text[i - 1] != '_' ? i : 0;
}

/* What a unit is worth in milliseconds; 0: it is none. */
static int64_t unit_ms(const char *unit)
{
    static const struct {
        const char *name;
        int64_t ms;
    } units[] = {{"", 1}, {"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", HOUR_MS}, {"d", DAY_MS}};
    for (size_t i = 0; i < NELEMS(units); i++)
        if (strcasecmp(unit, units[i].name) == 0) return units[i].ms;
    return 0;
}

static bool ends_with_ms(const char *name)
{
    size_t n = strlen(name);
    return n > 3 && strcmp(name + n - 3, ".ms") == 0;
}

int rk_number_read(const char *name, const char *text, int64_t *out, bool *plain, struct strbuf *why)
{
    const struct rk_number *known = rk_number_find(name);
    int64_t v, unit = 1;
    bool digits = text_i64(slice_cstr(text), &v), fine = digits;
    size_t n = digits ? 0 : read_digits(text, &v);
    if (n) {
        unit = ends_with_ms(name) ? unit_ms(text + n) : !text[n];
        fine = unit && !__builtin_mul_overflow(v, unit, &v);
    }
    if (plain) *plain = digits;
    if (fine && (!known || v >= known->least)) {
        *out = v;
        return 0;
    }
    strbuf_printf(why, "Invalid value %s for configuration %s: ", text, name);
    if (fine) strbuf_printf(why, "Value must be at least %lld", (long long)known->least);
    else strbuf_add_cstr(why, "Not a number of type INT");
    return ERR_INVALID_CONFIG;
}

int64_t rk_number_get(const struct properties *p, const char *name, int64_t otherwise)
{
    const struct rk_number *n = rk_number_find(name);
    const char *text = properties_get(p, name);
    struct strbuf why = {0};
    int64_t v = otherwise;
    if (text && rk_number_read(name, text, &v, NULL, &why)) v = otherwise; /* rk_conf_new refuses it */
    strbuf_fini(&why);
    return n ? min_i64(v, n->max) : v;
}

/* Of librdkafka's numbers this one alone may have a fraction, as Java's may not. */
static bool is_fraction(const char *name, const char *text)
{
    size_t whole = strspn(text, "0123456789");
    return (strcmp(name, "linger.ms") == 0 || strcmp(name, "queue.buffering.max.ms") == 0) &&
           text[whole] == '.' && text[whole + 1 + strspn(text + whole + 1, "0123456789")] == 0;
}

rd_kafka_conf_t *rk_number_defaults(void)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    rd_kafka_conf_set_default_topic_conf(conf, rd_kafka_topic_conf_new());
    return conf;
}

bool rk_number_is(const rd_kafka_conf_t *defaults, const char *name, const char *text)
{
    char otherwise[64];
    size_t n = sizeof otherwise;
    int64_t v;
    if (strcmp(name, "acks") == 0 || strcmp(name, "request.required.acks") == 0) return false; /* or "all" */
    if (is_fraction(name, text)) return false;
    return rk_number_find(name) || (rd_kafka_conf_get(defaults, name, otherwise, &n) == RD_KAFKA_CONF_OK &&
                                    text_i64(slice_cstr(otherwise), &v));
}

int rk_number_plain(struct properties *p, const char *name, void (*warn)(void *arg, const char *text),
                    void *arg, struct strbuf *why)
{
    char digits[24];
    const char *text = properties_get(p, name);
    struct strbuf b;
    bool plain;
    int64_t v;
    int rc = text ? rk_number_read(name, text, &v, &plain, why) : 0;
    if (rc || !text) return rc;
    snprintf(digits, sizeof digits, "%lld", (long long)v);
    if (!plain) {
        strbuf_init(&b);
        strbuf_printf(&b, "%s=%s is treated as %s; Java's clients refuse it", name, text, digits);
        warn(arg, b.s);
        strbuf_fini(&b);
    }
    properties_set(p, name, digits);
    return 0;
}

int rk_numbers_plain(struct properties *p, void (*warn)(void *arg, const char *text), void *arg,
                     struct strbuf *why)
{
    rd_kafka_conf_t *defaults = rk_number_defaults();
    int rc = 0;
    for (int i = 0; i < p->n && rc == 0; i++)
        if (rk_number_is(defaults, p->names[i], p->values[i]))
            rc = rk_number_plain(p, p->names[i], warn, arg, why);
    rd_kafka_conf_destroy(defaults);
    return rc;
}

int64_t rk_number_of(const rd_kafka_conf_t *conf, const char *name)
{
    char text[32];
    size_t n = sizeof text;
    return rd_kafka_conf_get(conf, name, text, &n) == RD_KAFKA_CONF_OK ? text_leading_i64(text, 0) : 0;
}
