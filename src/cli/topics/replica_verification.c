/* moldau replica-verification: kafka-replica-verification.sh of Apache Kafka 4.4. Each round fetches the same
 * offsets from all replicas, compares the batches that all of them have committed, and advances past those.
 */
#include "groups/group_reset.h"
#include "cli/commands.h"
#include "client/reader.h"
#include "output/id_set.h"
#include "output/java_date.h"
#include "connections/rk_tool.h"
#include "options/usage.h"
#include "os/blocking.h"

#include <stdlib.h>

struct verified_replica {
    int32_t broker;
    int16_t error; /* the last one reported */
    int64_t high_watermark;
    struct reader_partition *fetched; /* this round's batches */
    struct reader_batch batch;        /* the one that is being compared */
};
struct verified_part {
    struct topic_part tp; /* first, for topic_part_cmp */
    int64_t offset;
    struct verified_replica *replicas;
    int32_t replicas_n;
};
struct verification {
    struct admin a;
    struct verified_part *parts; /* sorted */
    int32_t parts_n, fetch_bytes;
    struct id_set brokers;
    bool differs, diverged;
};

static void verification_stamp(void)
{
    java_date_print("yyyy-MM-dd HH:mm:ss,SSS: ", os_now_wall_ms());
}

static void verification_add(struct verification *v, const struct kp_metadata_response_topic *t)
{
    struct slice name = arena_slice_dup(&v->a.c.arena, t->name);
    v->parts = xrealloc(v->parts, (size_t)(v->parts_n + t->partitions_n + 1) * sizeof *v->parts);
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const struct kp_metadata_response_partition *m = &t->partitions[i];
        struct verified_part p = {.tp = {name, m->partition_index}, .replicas_n = m->replica_nodes_n};
        p.replicas = arena_zalloc(&v->a.c.arena, (size_t)p.replicas_n, sizeof *p.replicas);
        for (int32_t k = 0; k < p.replicas_n; k++) {
            p.replicas[k].broker = m->replica_nodes[k];
            id_set_add(&v->brokers, m->replica_nodes[k]);
        }
        if (p.replicas_n) v->parts[v->parts_n++] = p;
    }
}

static int verification_start(struct verification *v, const struct name_filter *topics, int64_t time)
{
    struct kp_metadata_response meta;
    struct group_offsets starts = {0};
    int rc = caller_metadata(&v->a.c, NULL, -1, &meta, &v->a.why);
    if (rc) return rc;
    for (int32_t i = 0; i < meta.topics_n; i++)
        if (meta.topics[i].name.n && name_filter_match(topics, meta.topics[i].name))
            verification_add(v, &meta.topics[i]);
    if (!v->parts_n)
        cli_die("No topics found. --topics-include, if specified, is either filtering out all topics or "
                "there is no topic.");
    qsort(v->parts, (size_t)v->parts_n, sizeof *v->parts, topic_part_cmp);
    for (int32_t i = 0; i < v->parts_n; i++) (void)group_offset_add(&v->a, &starts, v->parts[i].tp);
    /* A partition without a record since that time starts at its end. */
    for (int pass = 0; rc == 0 && pass < 2; pass++) {
        rc = group_plan_ask(&v->a, &starts, pass ? time : TIME_LATEST);
        for (int32_t i = 0; i < starts.n; i++)
            if (starts.v[i].answer >= 0) v->parts[i].offset = starts.v[i].answer;
    }
    return rc;
}

static struct verified_replica *verified_on(const struct verified_part *p, int32_t broker)
{
    for (int32_t i = 0; i < p->replicas_n; i++)
        if (p->replicas[i].broker == broker) return &p->replicas[i];
    return NULL;
}

static void verification_fetch(struct verification *v, struct reader *reader)
{
    int32_t broker = reader->conf.node;
    reader->partitions_n = 0;
    for (struct verified_part *p = v->parts; p < v->parts + v->parts_n; p++)
        if (verified_on(p, broker)) reader_add(reader, p->tp.topic, p->tp.part, p->offset)->arg = p;
    reader_fetch(reader, NULL);
    if (reader_wait(reader) || reader->error)
        rk_say("WARN", "Broker %d cannot be read: %s", broker,
               reader->rc ? reader->why : kafka_error_text(reader->error));
    for (struct reader_partition *d = reader->partitions; d < reader->partitions + reader->partitions_n;
         d++) {
        struct verified_replica *r = verified_on(d->arg, broker);
        r->fetched = d;
        if (!d->received) continue;
        if (d->error && d->error != r->error)
            rk_say("WARN", "Replica %d of %.*s-%d cannot be read at offset %lld: %s", broker, SHOWN(d->topic),
                   d->index, (long long)d->offset, kafka_error_text(d->error));
        r->error = d->error;
        if (!r->error) r->high_watermark = d->high_watermark;
    }
}

/* Compares the next batch, and returns whether the partition advanced. */
static bool verification_compare(struct verification *v, struct verified_part *p)
{
    struct batch_head first = {0};
    for (struct verified_replica *r = p->replicas; r < p->replicas + p->replicas_n; r++)
        if (!r->fetched || !reader_next_batch(r->fetched, &r->batch) ||
            r->batch.head.last_offset >= r->high_watermark)
            return false;
    for (const struct verified_replica *r = p->replicas; r < p->replicas + p->replicas_n; r++) {
        struct batch_head h = r->batch.head;
        /* The stored checksum would not reveal damaged records. */
        h.crc = crc32c(0, r->batch.bytes.p + BATCH_AT_ATTRIBUTES, (size_t)h.bytes - BATCH_AT_ATTRIBUTES);
        if (r == p->replicas) first = h;
        if (h.last_offset == first.last_offset && h.crc == first.crc) continue;
        v->differs = true;
        verification_stamp();
        printf("partition %.*s-%d", SHOWN(p->tp.topic), p->tp.part);
        if (h.last_offset != first.last_offset) {
            printf(": replica %d's offset %lld doesn't match replica %d's offset %lld\n", p->replicas->broker,
                   (long long)first.last_offset, r->broker, (long long)h.last_offset);
            v->diverged = true;
            return false;
        }
        printf(" has unmatched checksum at offset %lld; replica %d's checksum %u; replica %d's checksum %u\n",
               (long long)h.last_offset, p->replicas->broker, first.crc, r->broker, h.crc);
    }
    p->offset = first.last_offset + 1;
    return true;
}

static void verification_report(const struct verification *v)
{
    const struct verified_part *worst = v->parts;
    int64_t lag = -1;
    for (const struct verified_part *p = v->parts; p < v->parts + v->parts_n; p++)
        for (int32_t i = 0; i < p->replicas_n; i++) {
            int64_t behind = max_i64(p->replicas[i].high_watermark, p->offset) - p->offset;
            if (behind > lag) worst = p;
            lag = max_i64(lag, behind);
        }
    verification_stamp();
    printf("max lag is %lld for partition %.*s-%d at offset %lld among %d partitions\n", (long long)lag,
           SHOWN(worst->tp.topic), worst->tp.part, (long long)worst->offset, v->parts_n);
}

static void verification_run(struct verification *v, int64_t wait_ms, int64_t report_ms)
{
    struct reader *readers = xcalloc((size_t)v->brokers.n, sizeof *readers);
    for (int32_t i = 0; i < v->brokers.n; i++)
        reader_init(&readers[i], v->a.c.client,
                    (struct reader_conf){
                        .node = v->brokers.v[i], .any_replica = true, .partition_bytes_max = v->fetch_bytes});
    rk_catch_signals();
    verification_stamp();
    printf("verification process is started\n");
    for (int64_t reported_ms = os_now_mono_ms(); !rk_signal && !v->diverged && !ferror(stdout);) {
        bool advanced = false;
        for (int32_t i = 0; i < v->brokers.n; i++) verification_fetch(v, &readers[i]);
        for (int32_t i = 0; i < v->parts_n; i++)
            while (verification_compare(v, &v->parts[i])) advanced = true;
        if (os_now_mono_ms() - reported_ms >= report_ms) {
            verification_report(v);
            reported_ms = os_now_mono_ms();
        }
        if (!advanced && !v->diverged) os_sleep_ms(wait_ms);
    }
    for (int32_t i = 0; i < v->brokers.n; i++) reader_fini(&readers[i]);
    free(readers);
}

int replica_verification_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("broker-list", "REQUIRED: comma-separated broker addresses, as host:port"),
        USAGE_VALUE("bootstrap-server", "another name for --broker-list"),
        USAGE_VALUE("command-config", "client properties file"),
        USAGE_VALUE("topics-include", "a regular expression of topics to verify (default: all)"),
        USAGE_VALUE("topic-white-list", "the older name of --topics-include", .yields_to = "topics-include"),
        USAGE_VALUE("time",
                    "where to start: a timestamp, -1 for the end (the default), or -2 for the beginning"),
        USAGE_VALUE("fetch-size", "maximum bytes per partition and request (default: 1048576)"),
        USAGE_VALUE("max-wait-ms", "how long to wait for new records (default: 1000)"),
        USAGE_VALUE("report-interval-ms", "how often to print the largest lag (default: 30000)"),
        {0},
    };
    struct name_filter *topics;
    struct strbuf why = {0};
    setvbuf(stdout, NULL, _IOLBF, 0);
    usage_parse(argc, argv, "moldau replica-verification: check that replicas hold the same records", o, NULL,
                NULL);
    const char *bootstrap = cli_value(o, USAGE_EXACTLY_ONE(o, "broker-list", "bootstrap-server"));
    struct verification v = {.fetch_bytes = (int32_t)usage_number(o, "fetch-size", 1 << 20, 1, INT32_MAX)};
    int64_t time = usage_number(o, "time", TIME_LATEST, TIME_EARLIEST, INT64_MAX);
    int64_t wait_ms = usage_number(o, "max-wait-ms", 1000, 0, INT32_MAX);
    int64_t report_ms = usage_number(o, "report-interval-ms", 30000, 0, INT64_MAX);
    if (name_filter_new(&topics, usage_value(o, "topics-include", usage_value(o, "topic-white-list", ".*")),
                        &why))
        usage_error("%s", why.s);
    if (admin_open(&v.a, o, bootstrap, NULL) || verification_start(&v, topics, time))
        cli_die("%s", strbuf_cstr(&v.a.why));
    cli_check_used();
    verification_run(&v, wait_ms, report_ms);
    name_filter_free(topics);
    free(v.parts);
    free(v.brokers.v);
    admin_close(&v.a);
    return v.differs || !rk_signal ? 1 : 128 + rk_signal;
}
