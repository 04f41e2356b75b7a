#include "rk/number.h"
#include "base/err.h"
#include "base/test.h"
#include "rk/conf.h"

TEST_MAIN

static void count(void *arg, const char *text)
{
    (void)text;
    ++*(int *)arg;
}

TEST(a_number_has_one_meaning_or_is_refused)
{
    static const struct {
        const char *name, *text;
        int64_t v; /* INT64_MIN: it is none */
        bool plain;
    } cases[] = {
        {"session.timeout.ms", "44000", 44000, true},
        {"session.timeout.ms", "044000", 44000, true},
        {"session.timeout.ms", "44_000", 44000, false},
        {"session.timeout.ms", "44s", 44000, false},
        {"session.timeout.ms", "44S", 44000, false},
        {"max.poll.interval.ms", "5m", 300000, false},
        {"statistics.interval.ms", "1s", 1000, false}, /* librdkafka's own */
        {"fetch.min.bytes", "1_000", 1000, false},
        {"fetch.min.bytes", "5s", INT64_MIN, false},
        {"session.timeout.ms", "44.000", INT64_MIN, false},
        {"session.timeout.ms", "44,000", INT64_MIN, false},
        {"session.timeout.ms", "44 s", INT64_MIN, false},
        {"session.timeout.ms", "_44", INT64_MIN, false},
        {"session.timeout.ms", "4__4", INT64_MIN, false},
        {"session.timeout.ms", "44_", INT64_MIN, false},
        {"session.timeout.ms", "", INT64_MIN, false},
        {"session.timeout.ms", "9223372036854775807s", INT64_MIN, false},
        {"heartbeat.interval.ms", "0", INT64_MIN, false}, /* below Java's least */
    };
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct strbuf why = {0};
        int64_t v = INT64_MIN;
        bool plain = true;
        int rc = rk_number_read(cases[i].name, cases[i].text, &v, &plain, &why);
        CHECK_INT(v, cases[i].v);
        CHECK_INT(rc, v == INT64_MIN ? ERR_INVALID_CONFIG : 0);
        if (rc == 0) CHECK_INT(plain, cases[i].plain);
        strbuf_fini(&why);
    }
}

TEST(words_and_fractions_of_librdkafka_stay)
{
    struct properties p = {0};
    struct strbuf why = {0};
    int told = 0;
    properties_set(&p, "delivery.timeout.ms", "30000"); /* of topics, as acks */
    properties_set(&p, "linger.ms", "0.5");
    properties_set(&p, "acks", "all");
    properties_set(&p, "group.id", "1_0");
    properties_set(&p, "retry.backoff.ms", "1s");
    CHECK_INT(rk_numbers_plain(&p, count, &told, &why), 0);
    CHECK_INT(told, 1);
    CHECK_STR(properties_get(&p, "linger.ms"), "0.5");
    CHECK_STR(properties_get(&p, "acks"), "all");
    CHECK_STR(properties_get(&p, "group.id"), "1_0");
    CHECK_STR(properties_get(&p, "retry.backoff.ms"), "1000");
    rd_kafka_conf_t *conf;
    CHECK_INT(rk_conf_new(&p, true, count, &told, &conf, &why), 0);
    CHECK_STR(strbuf_cstr(&why), "");
    rd_kafka_conf_destroy(conf);
    properties_free(&p);
    strbuf_fini(&why);
}

/* A client with one setting; a sentence if it cannot be made. */
static void make_client(const char *name, const char *value, bool producer, bool transactional,
                        struct strbuf *why)
{
    struct properties p = {0};
    rd_kafka_conf_t *conf;
    char error[512];
    int unknown = 0;
    properties_set(&p, "group.id", "g");
    if (transactional) properties_set(&p, "transactional.id", "t");
    properties_set(&p, "log_level", "0");
    properties_set(&p, name, value);
    int rc = rk_conf_new(&p, producer, count, &unknown, &conf, why);
    properties_free(&p);
    if (unknown) strbuf_printf(why, "%s is not known", name);
    if (rc) return;
    rd_kafka_t *rk =
        rd_kafka_new(producer ? RD_KAFKA_PRODUCER : RD_KAFKA_CONSUMER, conf, error, sizeof error);
    if (rk) rd_kafka_destroy(rk);
    else {
        strbuf_printf(why, "%s=%s: %s", name, value, error);
        rd_kafka_conf_destroy(conf);
    }
}

TEST(librdkafka_takes_all_that_java_takes)
{
    static const struct {
        const char *name, *least;
    } settings[] = {{"auto.commit.interval.ms", "0"},
                    {"batch.size", "0"},
                    {"buffer.memory", "0"},
                    {"connections.max.idle.ms", "-1"},
                    {"delivery.timeout.ms", "10000"},
                    {"fetch.max.bytes", "0"},
                    {"fetch.max.wait.ms", "0"},
                    {"fetch.min.bytes", "0"},
                    {"heartbeat.interval.ms", "1"},
                    {"linger.ms", "0"},
                    {"max.block.ms", "0"},
                    {"max.partition.fetch.bytes", "0"},
                    {"max.poll.interval.ms", "1"},
                    {"max.poll.records", "1"},
                    {"max.request.size", "0"},
                    {"metadata.max.age.ms", "0"},
                    {"receive.buffer.bytes", "-1"},
                    {"reconnect.backoff.max.ms", "0"},
                    {"reconnect.backoff.ms", "0"},
                    {"request.timeout.ms", "0"},
                    {"retries", "1"},
                    {"retry.backoff.max.ms", "0"},
                    {"retry.backoff.ms", "0"},
                    {"send.buffer.bytes", "-1"},
                    {"session.timeout.ms", "1"},
                    {"socket.connection.setup.timeout.max.ms", "0"},
                    {"socket.connection.setup.timeout.ms", "0"},
                    {"transaction.timeout.ms", "1"}};
    struct strbuf why = {0};
    for (size_t i = 0; i < NELEMS(settings); i++)
        for (int kind = 0; kind < 3; kind++) {
            make_client(settings[i].name, settings[i].least, kind > 0, kind > 1, &why);
            if (strcmp(settings[i].name, "linger.ms") !=
                0) /* the whole of delivery.timeout.ms, in Java too */
                make_client(settings[i].name, "2147483647", kind > 0, kind > 1, &why);
        }
    CHECK_STR(strbuf_cstr(&why), "");
    strbuf_fini(&why);
}
