/* A broker inside a program: starts one, sends it a record with librdkafka, and reads the record back.
 * The broker's clock is set to the year 2030, which shows in the record's timestamp. */
#include <librdkafka/rdkafka.h>
#include <moldau/broker.h>
#include <stdio.h>
#include <stdlib.h>

#define TIMEOUT_MS 60000

static void fail(const char *why)
{
    fprintf(stderr, "roundtrip: %s\n", why);
    exit(1);
}

static rd_kafka_t *connect_to(const struct moldau_broker *broker, rd_kafka_type_t type)
{
    char error[256];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    if (rd_kafka_conf_set(conf, "bootstrap.servers", moldau_broker_address(broker), error, sizeof error))
        fail(error);
    rd_kafka_t *client = rd_kafka_new(type, conf, error, sizeof error);
    if (!client) fail(error);
    return client;
}

int main(void)
{
    char error[256];
    struct moldau_broker *broker =
        moldau_broker_start("log.message.timestamp.type=LogAppendTime", error, sizeof error);
    if (!broker) fail(error);
    moldau_broker_set_clock(broker, 1893456000000);

    rd_kafka_t *producer = connect_to(broker, RD_KAFKA_PRODUCER);
    if (rd_kafka_producev(producer, RD_KAFKA_V_TOPIC("orders"), RD_KAFKA_V_VALUE("tea", 3), RD_KAFKA_V_END) ||
        rd_kafka_flush(producer, TIMEOUT_MS))
        fail("cannot send the record");
    rd_kafka_destroy(producer);

    rd_kafka_t *consumer = connect_to(broker, RD_KAFKA_CONSUMER);
    rd_kafka_topic_t *topic = rd_kafka_topic_new(consumer, "orders", NULL);
    rd_kafka_consume_start(topic, 0, 0);
    rd_kafka_message_t *m = rd_kafka_consume(topic, 0, TIMEOUT_MS);
    if (!m || m->err) fail("cannot read the record");
    printf("%.*s at %lld\n", (int)m->len, (const char *)m->payload,
           (long long)rd_kafka_message_timestamp(m, NULL));
    rd_kafka_message_destroy(m);
    rd_kafka_consume_stop(topic, 0);
    rd_kafka_topic_destroy(topic);
    rd_kafka_destroy(consumer);

    return moldau_broker_stop(broker) ? 1 : 0;
}
