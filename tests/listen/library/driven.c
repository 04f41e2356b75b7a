/* A container that a test drives. Usage: driven BOOTSTRAP TOPIC MODES. It takes orders on standard input,
 * and prints each delivery and some events. In a transaction, it copies the records to TOPIC-out. */
#include "moldau/listen.h"

#include <dlfcn.h>
#include <librdkafka/rdkafka.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct driven {
    const char *modes;
    char out[300];
    bool failed;
};

static atomic_bool drops_pause, drops_resume, drops_seek;

/* Stands in front of librdkafka's, to lose a pause as that one does in a race. */
__typeof__(rd_kafka_pause_partitions) driven_pause __asm__("rd_kafka_pause_partitions");
rd_kafka_resp_err_t driven_pause(rd_kafka_t *rk, rd_kafka_topic_partition_list_t *partitions)
{
    __typeof__(rd_kafka_pause_partitions) *real = dlsym(RTLD_NEXT, "rd_kafka_pause_partitions");
    if (!atomic_exchange(&drops_pause, false)) return real(rk, partitions);
    puts("dropped");
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

/* The same for a resume. */
__typeof__(rd_kafka_resume_partitions) driven_resume __asm__("rd_kafka_resume_partitions");
rd_kafka_resp_err_t driven_resume(rd_kafka_t *rk, rd_kafka_topic_partition_list_t *partitions)
{
    __typeof__(rd_kafka_resume_partitions) *real = dlsym(RTLD_NEXT, "rd_kafka_resume_partitions");
    return atomic_exchange(&drops_resume, false) ? RD_KAFKA_RESP_ERR_NO_ERROR : real(rk, partitions);
}

/* The same for a seek. */
__typeof__(rd_kafka_seek_partitions) driven_seek __asm__("rd_kafka_seek_partitions");
rd_kafka_error_t *driven_seek(rd_kafka_t *rk, rd_kafka_topic_partition_list_t *partitions, int timeout_ms)
{
    __typeof__(rd_kafka_seek_partitions) *real = dlsym(RTLD_NEXT, "rd_kafka_seek_partitions");
    if (!atomic_exchange(&drops_seek, false)) return real(rk, partitions, timeout_ms);
    partitions->elems[0].err = RD_KAFKA_RESP_ERR__OUTDATED;
    return NULL;
}

static bool has(const struct driven *d, const char *mode)
{
    return strstr(d->modes, mode) != NULL;
}

static __attribute__((noinline)) void stack_use(void)
{
    volatile char buffer[2 << 20];
    for (size_t i = sizeof buffer; i > 0; i -= 1024) buffer[i - 1] = 0;
}

static enum moldau_result on_record(void *arg, const struct moldau_record *r, struct moldau_call *call)
{
    const struct driven *d = arg;
    struct moldau_record copy = *r;
    char why[300];
    printf("%s %d %lld%s\n", r->topic, r->partition, (long long)r->offset, r->value ? "" : " null");
    if (has(d, "slow")) usleep(100);
    if (has(d, "deep")) stack_use();
    if (has(d, "dead") || (has(d, "second") && r->offset == 1)) return MOLDAU_DEAD;
    if (has(d, "fail")) return MOLDAU_RETRY;
    copy.topic = d->out;
    copy.partition = MOLDAU_PARTITION_ANY;
    if (!has(d, "transactions")) return MOLDAU_OK;
    return moldau_template_send(moldau_call_template(call), &copy, NULL, NULL, why, sizeof why) ? MOLDAU_RETRY
                                                                                                : MOLDAU_OK;
}

/* It stumbles once, at offset 5. */
static enum moldau_result on_batch(void *arg, const struct moldau_record *r, size_t n,
                                   struct moldau_call *call)
{
    struct driven *d = arg;
    enum moldau_result result = MOLDAU_OK;
    for (size_t i = 0; i < n && result == MOLDAU_OK; i++) {
        if (r[i].offset == 5 && !d->failed) {
            d->failed = true;
            if (has(d, "nack")) moldau_call_nack(call, i, 10);
            else moldau_call_failed_at(call, i);
            return has(d, "nack") ? MOLDAU_OK : MOLDAU_RETRY;
        }
        result = on_record(d, &r[i], call);
    }
    return result;
}

static bool is_third(void *arg, const struct moldau_record *r)
{
    (void)arg;
    return r->offset == 2;
}

static void on_event(void *arg, const struct moldau_event_info *e)
{
    (void)arg;
    if (e->event == MOLDAU_ASSIGNED) printf("assigned %zu\n", e->offsets_n);
    if (e->event == MOLDAU_IDLE) puts("idle");
}

static void order(struct moldau_container *c, const char *topic, const char *line)
{
    int32_t partition = (int32_t)strtol(line + strcspn(line, " "), NULL, 10);
    if (strstr(line, "lost-pause")) drops_pause = drops_seek = true;
    if (strstr(line, "lost-resume")) drops_resume = true;
    if (strstr(line, "pause")) moldau_container_pause_partition(c, topic, partition);
    if (strstr(line, "resume")) moldau_container_resume_partition(c, topic, partition);
    if (strstr(line, "beginning")) moldau_container_seek(c, topic, partition, MOLDAU_START_BEGINNING, 0);
    if (strstr(line, "committed")) moldau_container_seek(c, topic, partition, MOLDAU_START_COMMITTED, 0);
    fputs(line, stdout);
}

int main(int argc, char **argv)
{
    struct moldau_property properties[] = {
        {"auto.offset.reset", "earliest"}, {"heartbeat.interval.ms", "100"}, {"fetch.wait.max.ms", "20"}};
    if (argc != 4) return 2;
    struct driven d = {.modes = argv[3]};
    struct moldau_container_options o;
    const char *topic = argv[2];
    char text[300];
    setvbuf(stdout, NULL, _IOLBF, 0);
    snprintf(d.out, sizeof d.out, "%s-out", topic);
    moldau_container_options_init(&o);
    o.bootstrap_servers = argv[1];
    o.topics = &topic;
    o.topics_n = 1;
    o.group = topic;
    o.properties = properties;
    o.properties_n = sizeof properties / sizeof *properties;
    o.backoff_ms = 0;
    o.no_advice = true;
    o.idle_event_ms = 200;
    o.on_event = on_event;
    o.arg = &d;
    if (has(&d, "latest")) properties[0].value = "latest";
    if (has(&d, "static")) properties[2] = (struct moldau_property){"group.instance.id", "host"};
    if (has(&d, "static")) o.concurrency = 2;
    if (has(&d, "workers")) o.workers = 2;
    if (has(&d, "manual")) o.ack_mode = MOLDAU_ACK_MANUAL;
    if (has(&d, "immediate")) o.ack_mode = MOLDAU_ACK_MANUAL_IMMEDIATE;
    if (has(&d, "filter")) o.filter = is_third;
    if (has(&d, "batch")) o.on_batch = on_batch;
    else o.on_record = on_record;
    if (has(&d, "transactions")) o.transactional_id = topic;
    if (has(&d, "topics")) o.retry_topics = 1;
    if (!has(&d, "letters")) o.given_up = MOLDAU_SKIP;
    struct moldau_container *c = moldau_container_start(&o, text, sizeof text);
    if (!c) {
        puts(text);
        return 1;
    }
    while (fgets(text, sizeof text, stdin)) order(c, topic, text);
    bool failed = moldau_container_failure(c) != NULL;
    moldau_container_free(c);
    return failed;
}
