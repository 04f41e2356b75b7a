/* A listener with workers that writes a line for each record, and does as its arguments say:
 * log BOOTSTRAP TOPIC GROUP FILE [name=value]... */
#include "moldau/listen.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static int fd;
static enum moldau_result outage_result = MOLDAU_RETRY;
static long work_us, fail_every;
static const char *dead_value = "", *forward_to, *outage_file;

/* Runs a script as `moldau listen` would. Only keys and headers without quotes get through. */
static enum moldau_result script_run(void *arg, const struct moldau_record *r, struct moldau_call *call)
{
    const struct moldau_header *trace = moldau_header(r, "trace");
    char line[1000];
    (void)arg, (void)call;
    FILE *value = tmpfile();
    if (!value) return MOLDAU_WAIT;
    if (r->value_n) fwrite(r->value, 1, r->value_n, value);
    fflush(value);
    snprintf(line, sizeof line,
             "MOLDAU_TOPIC=%s MOLDAU_KEY='%.*s' MOLDAU_TIMESTAMP=%lld MOLDAU_ATTEMPT=%d "
             "MOLDAU_HEADER_trace='%.*s' "
             "exec sh -c \"$SCRIPT\" \"$FOLDER\" </dev/fd/%d",
             r->topic, (int)r->key_n, r->key ? (const char *)r->key : "", (long long)r->timestamp_ms,
             r->attempt, trace ? (int)trace->value_n : 0, trace ? (const char *)trace->value : "",
             fileno(value));
    int status = system(line); // NOLINT(cert-env33-c)
    fclose(value);
    int code = WIFEXITED(status) ? WEXITSTATUS(status) : 1;
    return code == 0 ? MOLDAU_OK : code == 65 ? MOLDAU_DEAD : code == 75 ? MOLDAU_WAIT : MOLDAU_RETRY;
}

/* Like `moldau listen`, it exits with 1 after a failure. */
static void script_event(void *arg, const struct moldau_event_info *e)
{
    (void)arg;
    if (e->event == MOLDAU_LOST) fputs("partitions lost\n", stderr);
    if (e->event == MOLDAU_FAILED) kill(getpid(), SIGTERM);
}

static enum moldau_result handle(void *arg, const struct moldau_record *r, struct moldau_call *call)
{
    char line[400];
    (void)arg;
    if (work_us) {
        struct timespec t = {work_us / 1000000, work_us % 1000000 * 1000};
        nanosleep(&t, NULL);
    }
    if (r->value_n == strlen(dead_value) && r->value && memcmp(r->value, dead_value, r->value_n) == 0) {
        moldau_call_why(call, "this one is dead");
        return MOLDAU_DEAD;
    }
    if (outage_file && access(outage_file, F_OK) == 0) return outage_result;
    if (forward_to) {
        const struct moldau_record copy = {.topic = forward_to, .value = r->value, .value_n = r->value_n};
        if (moldau_template_send(moldau_call_template(call), &copy, NULL, NULL, line, sizeof line))
            return MOLDAU_RETRY;
        return MOLDAU_OK;
    }
    if (fail_every && r->attempt == 1 && r->offset % fail_every == 0) return MOLDAU_RETRY;
    int n = snprintf(line, sizeof line, "%.*s %.*s %d\n", (int)r->key_n, r->key ? (const char *)r->key : "",
                     (int)r->value_n, r->value ? (const char *)r->value : "", r->attempt);
    return write(fd, line, (size_t)n) == n ? MOLDAU_OK : MOLDAU_RETRY;
}

static void on_event(void *arg, const struct moldau_event_info *e)
{
    (void)arg;
    if (e->event == MOLDAU_ASSIGNED || e->event == MOLDAU_REVOKED_AFTER_COMMIT || e->event == MOLDAU_LOST) {
        printf("%s %zu\n",
               e->event == MOLDAU_ASSIGNED ? "assigned"
               : e->event == MOLDAU_LOST   ? "lost"
                                           : "revoked",
               e->offsets_n);
        fflush(stdout);
    }
    if (e->event == MOLDAU_GIVEN_UP)
        printf("given up %.*s: %s\n", (int)e->record->value_n, (const char *)e->record->value, e->why);
    fflush(stdout);
}

int main(int argc, char **argv)
{
    struct moldau_container_options o;
    struct moldau_property props[20] = {{"auto.offset.reset", "earliest"}};
    struct moldau_partition given[8];
    const char *topic;
    char why[500];
    sigset_t set;
    int sig;
    if (argc < 5) return 2;
    topic = argv[2];
    moldau_container_options_init(&o);
    o.bootstrap_servers = argv[1];
    o.topics = &topic;
    o.topics_n = 1;
    o.group = argv[3];
    o.properties = props;
    o.properties_n = 1;
    o.on_record = handle;
    o.on_event = on_event;
    o.workers = 8;
    for (int i = 5; i < argc; i++) {
        char *v = strchr(argv[i], '=');
        *v++ = 0;
        if (strcmp(argv[i], "workers") == 0) o.workers = atoi(v);
        else if (strcmp(argv[i], "defaults") == 0) o.properties_n = 0;
        else if (strcmp(argv[i], "from-beginning") == 0) o.from_beginning = true;
        else if (strcmp(argv[i], "from-end") == 0) o.from_end = true;
        else if (strcmp(argv[i], "partitions") == 0) {
            o.topics_n = 0;
            o.partitions = given;
            for (; (int)o.partitions_n < atoi(v) && o.partitions_n < 8; o.partitions_n++)
                given[o.partitions_n] =
                    (struct moldau_partition){.topic = topic, .partition = (int32_t)o.partitions_n};
        } else if (strcmp(argv[i], "folder") == 0) setenv("FOLDER", v, 1);
        else if (strcmp(argv[i], "script") == 0) {
            setenv("SCRIPT", v, 1);
            o.on_record = script_run;
            o.on_event = script_event;
        } else if (strcmp(argv[i], "transactional") == 0) o.transactional_id = v;
        else if (strcmp(argv[i], "concurrency") == 0) o.concurrency = atoi(v);
        else if (strcmp(argv[i], "work-us") == 0) work_us = atol(v);
        else if (strcmp(argv[i], "fail-every") == 0) fail_every = atol(v);
        else if (strcmp(argv[i], "dead") == 0) dead_value = v;
        else if (strcmp(argv[i], "outage") == 0) outage_file = v;
        else if (strcmp(argv[i], "bootstrap") == 0) o.bootstrap_servers = v;
        else if (strcmp(argv[i], "waits") == 0) outage_result = MOLDAU_WAIT;
        else if (strcmp(argv[i], "forward") == 0) forward_to = v;
        else if (strcmp(argv[i], "dlt") == 0) o.given_up = MOLDAU_DEAD_LETTER;
        else if (strcmp(argv[i], "attempts") == 0) o.attempts = atoi(v);
        else if (strcmp(argv[i], "retry-topics") == 0) o.retry_topics = atoi(v);
        else if (strcmp(argv[i], "backoff-ms") == 0) o.backoff_ms = atol(v);
        else if (strcmp(argv[i], "once-file") == 0) o.once_file = v;
        else if (strcmp(argv[i], "once-by") == 0) o.once_by = v;
        else if (strcmp(argv[i], "order") == 0)
            o.order = strcmp(v, "key") == 0         ? MOLDAU_ORDER_KEY
                      : strcmp(v, "partition") == 0 ? MOLDAU_ORDER_PARTITION
                                                    : MOLDAU_ORDER_UNORDERED;
        else if (o.properties_n < 20) props[o.properties_n++] = (struct moldau_property){argv[i], v};
    }
    fd = open(argv[4], O_WRONLY | O_CREAT | O_APPEND, 0644);
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigprocmask(SIG_BLOCK, &set, NULL);
    struct moldau_container *c = moldau_container_start(&o, why, sizeof why);
    if (!c) {
        fprintf(stderr, "%s\n", why);
        return 1;
    }
    sigwait(&set, &sig);
    int64_t records, skips = moldau_container_skips(c, &records);
    if (skips > 0) printf("%lld skips of %lld records\n", (long long)skips, (long long)records);
    if (getenv("PRINT_METRICS")) {
        moldau_container_stop(c);
        moldau_container_join(c, -1);
        char *metrics = moldau_container_metrics(c);
        fputs(metrics, stdout);
        free(metrics);
    }
    bool failed = o.on_record == script_run && moldau_container_failure(c);
    moldau_container_free(c);
    printf("Bye\n");
    return failed;
}
