/* An application's load: librdkafka produces JSON records of about 170 bytes at a fixed rate, and consumer
 * groups read them as they come.
 *
 *   records HOST:PORT key=value...
 *   topic=t records=1000000 rate=100000 (a second) keys=0 (distinct ones; 0: records have none) zstd=1
 * acks=-1 groups=1 (each has one consumer) turn=0 (makes their names new) pid=N (broker, for its CPU)
 *
 * Prints one JSON object. Latency runs from a record's planned time to its arrival at a consumer. */
#include "bench.h"

#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdatomic.h>

#define STAMP_AT 9 /* in a record: the length of {"sent": and a blank */
#define SAMPLES 100000

static struct {
    const char *topic, *address;
    long records, rate, keys, zstd, acks, groups, turn, pid;
} o = {"t", NULL, 1000000, 100000, 0, 1, -1, 1, 0, 0};

struct consumer {
    pthread_t thread;
    long group;
    struct i64s latencies;
};
static atomic_long consumers_ready;

static void set(rd_kafka_conf_t *conf, const char *name, const char *value)
{
    char why[256];
    if (rd_kafka_conf_set(conf, name, value, why, sizeof why)) give_up(why);
}

static rd_kafka_t *client_open(rd_kafka_type_t type, rd_kafka_conf_t *conf)
{
    char why[256];
    set(conf, "bootstrap.servers", o.address);
    rd_kafka_t *rk = rd_kafka_new(type, conf, why, sizeof why);
    if (!rk) give_up(why);
    return rk;
}

/* Starts at the offsets that the partitions have now, so that no record of this run is missed. */
static void consumer_assigned(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *parts,
                              void *arg)
{
    (void)arg;
    if (err != RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS) give_up("a consumer lost its partitions");
    for (int i = 0; i < parts->cnt; i++) parts->elems[i].offset = RD_KAFKA_OFFSET_END;
    if (rd_kafka_offsets_for_times(rk, parts, 60000) || rd_kafka_assign(rk, parts))
        give_up("a consumer found no offsets");
    consumers_ready++;
}

static void *consumer_run(void *arg)
{
    struct consumer *c = arg;
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    char group[64];
    snprintf(group, sizeof group, "records-%ld-%ld", o.turn, c->group);
    set(conf, "group.id", group);
    rd_kafka_conf_set_rebalance_cb(conf, consumer_assigned);
    rd_kafka_t *rk = client_open(RD_KAFKA_CONSUMER, conf);
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(topics, o.topic, RD_KAFKA_PARTITION_UA);
    if (rd_kafka_poll_set_consumer(rk) || rd_kafka_subscribe(rk, topics)) give_up("cannot subscribe");
    int64_t every = max_i64(1, o.records * o.groups / SAMPLES);
    for (long n = 0; n < o.records; n++) {
        rd_kafka_message_t *m = rd_kafka_consumer_poll(rk, 120000);
        if (!m && !(m = rd_kafka_consumer_poll(rk, 120000))) give_up("a consumer got no more records");
        if (m->err) give_up(rd_kafka_message_errstr(m));
        if (n % every == 0) i64s_add(&c->latencies, now_ns() - strtoll((char *)m->payload + STAMP_AT, NULL, 10));
        rd_kafka_message_destroy(m);
    }
    rd_kafka_topic_partition_list_destroy(topics);
    return NULL;
}

static rd_kafka_t *producer_open(void)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    set(conf, "linger.ms", "5");
    set(conf, "acks", o.acks == 1 ? "1" : "all");
    set(conf, "compression.type", o.zstd ? "zstd" : "none");
    return client_open(RD_KAFKA_PRODUCER, conf);
}

static void produce_one(rd_kafka_t *rk, rd_kafka_topic_t *topic, int64_t planned_ns, uint32_t x)
{
    static const char *const cities[] = {"Praha", "Brno", "Lisboa", "Osaka", "Nairobi", "Quito", "Perth"};
    char key[32], value[256];
    int key_n = snprintf(key, sizeof key, "customer-%ld", o.keys ? x % o.keys : 0);
    int n = snprintf(value, sizeof value,
                     "{\"sent\": %lld, \"order\": \"%08x\", \"customer\": \"customer-%u\", \"city\": \"%s\", "
                     "\"items\": %u, \"total\": %u.%02u, \"currency\": \"EUR\", \"status\": \"accepted\"}",
                     (long long)planned_ns, x, x % 100000, cities[x % NELEMS(cities)], x % 9 + 1, x % 997, x % 100);
    while (rd_kafka_produce(topic, RD_KAFKA_PARTITION_UA, RD_KAFKA_MSG_F_COPY, value, (size_t)n,
                            o.keys ? key : NULL, o.keys ? (size_t)key_n : 0, NULL)) {
        if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL) give_up("cannot produce");
        rd_kafka_poll(rk, 1);
    }
}

static void produce_all(rd_kafka_t *rk, rd_kafka_topic_t *topic)
{
    int64_t start = now_ns();
    uint32_t x = 1;
    for (long n = 0; n < o.records; n++) {
        int64_t planned = start + n * 1000000000 / o.rate;
        while (now_ns() < planned) usleep(1000);
        x = x * 1664525 + 1013904223;
        produce_one(rk, topic, planned, x >> 4);
    }
    if (rd_kafka_flush(rk, 120000)) give_up("not all records were delivered");
}

int main(int argc, char **argv)
{
    const struct option options[] = {{"records", &o.records}, {"rate", &o.rate},     {"keys", &o.keys},
                                     {"zstd", &o.zstd},       {"acks", &o.acks},     {"groups", &o.groups},
                                     {"turn", &o.turn},       {"pid", &o.pid}};
    if (argc < 2) return 2;
    o.address = argv[1];
    take_options(argv + 2, argc - 2, &o.topic, options, NELEMS(options));
    struct consumer *all = xcalloc((size_t)o.groups, sizeof *all);
    for (long i = 0; i < o.groups; i++) {
        all[i].group = i;
        if (pthread_create(&all[i].thread, NULL, consumer_run, &all[i])) give_up("cannot start a thread");
    }
    rd_kafka_t *rk = producer_open();
    rd_kafka_topic_t *topic = rd_kafka_topic_new(rk, o.topic, NULL);
    while (consumers_ready < o.groups) usleep(10000);
    sleep(1); /* the consumers' first fetches are waiting by then */
    double cpu = cpu_of(o.pid);
    int64_t start = now_ns();
    produce_all(rk, topic);
    struct i64s latencies = {0};
    for (long i = 0; i < o.groups; i++) {
        pthread_join(all[i].thread, NULL);
        for (int k = 0; k < all[i].latencies.n; k++) i64s_add(&latencies, all[i].latencies.v[k]);
    }
    i64s_sort(&latencies);
    printf("{\"cpu_s\": %.3f, \"records_s\": %.0f, \"p50_ms\": %.3f, \"p99_ms\": %.3f}\n", cpu_of(o.pid) - cpu,
           (double)o.records * 1e9 / (double)(now_ns() - start), quantile_ms(&latencies, 0.5),
           quantile_ms(&latencies, 0.99));
    fflush(stdout);
    _exit(0); /* closing a hundred consumers would take longer than the run */
}
