/* FileStreamSink: append the records that have arrived, sync the file, commit their offsets. */
#include "connect/connect_int.h"
#include "connect/decimals.h"
#include "base/text.h"
#include "cli/tools.h"
#include "schema/jsondoc.h"
#include "listen/outage.h"
#include "os/whole.h"
#include "rk/close.h"
#include "rk/commit.h"
#include "rk/lost.h"
#include "rk/trouble.h"
#include "base/topic_name.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define COMMIT_MS 5000 /* as Connect's offset.flush.timeout.ms */
#define BATCH_BYTES (1 << 20)

struct sink {
    struct connector *c;
    FILE *out;
    bool is_regular;
    bool broken; /* a write has failed, so nothing more is written or committed */
    struct strbuf lines;
    rd_kafka_topic_partition_list_t *positions; /* behind those lines, and not committed yet */
    struct outages outages;
    rd_kafka_topic_partition_list_t *topics; /* the subscription, sorted */
    int64_t match_ms;                        /* when topics.regex is matched again */
};

/* Waits for a reader, or returns NULL with errno. If the sink opened a pipe for reading too, its writes would
 * succeed without one. */
static FILE *pipe_open(const struct connector *c)
{
    int fd;
    for (bool logged = false; (fd = os_open_pipe(c->file)) < 0; logged = true) {
        if (errno != ENXIO || *c->stopping) return NULL;
        if (!logged) rk_say("INFO", "[%s] Waiting for a reader of %s", c->name, c->file);
        os_sleep_ms(CONNECT_POLL_MS);
    }
    FILE *out = fdopen(fd, "w");
    if (!out) os_close(NULL, fd);
    return out;
}

static bool file_is_regular(FILE *f)
{
    struct stat st;
    return fstat(fileno(f), &st) == 0 && S_ISREG(st.st_mode);
}

static bool sink_open(struct sink *s)
{
    struct stat st;
    bool is_pipe = stat(s->c->file, &st) == 0 && S_ISFIFO(st.st_mode);
    FILE *out = is_pipe ? pipe_open(s->c) : fopen(s->c->file, "a+e");
    if (!out && is_pipe && *s->c->stopping) return false;
    if (!out) {
        connector_fail(s->c, "Cannot open %s: %s", s->c->file, os_why());
        return false;
    }
    if (s->out != stdout) fclose(s->out);
    s->out = out;
    s->is_regular = file_is_regular(out);
    return true;
}

/* After a rotation, lines would go to a file that is deleted, or soon will be. */
static bool sink_follow_name(struct sink *s)
{
    if (!s->c->file || !s->is_regular || !os_file_was_rotated(fileno(s->out), s->c->file)) return true;
    rk_say("INFO", "[%s] %s was moved or deleted; opening it again", s->c->name, s->c->file);
    return sink_open(s);
}

/* Takes the list. */
static void sink_subscribe(struct sink *s, rd_kafka_topic_partition_list_t *topics)
{
    bool same = s->topics && s->topics->cnt == topics->cnt;
    rd_kafka_topic_partition_list_sort(topics, NULL, NULL);
    for (int i = 0; same && i < topics->cnt; i++)
        same = strcmp(topics->elems[i].topic, s->topics->elems[i].topic) == 0;
    if (s->topics) rd_kafka_topic_partition_list_destroy(s->topics);
    s->topics = topics;
    if (!same) tracker_subscribe(s->c->tracker, topics);
}

static void sink_subscribe_names(struct sink *s)
{
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
    for (struct slice list = slice_cstr(properties_get(&s->c->settings, "topics")), name;
         text_take_name(&list, &name);) {
        char *text = xstrndup(name.p, name.n);
        if (!rd_kafka_topic_partition_list_find(topics, text, RD_KAFKA_PARTITION_UA))
            rd_kafka_topic_partition_list_add(topics, text, RD_KAFKA_PARTITION_UA);
        free(text);
    }
    if (!topics->cnt) connector_fail(s->c, "The setting topics names no topic");
    sink_subscribe(s, topics);
}

/* A pattern that is handed to librdkafka cannot have look-around, and matches internal topics too. */
static void sink_subscribe_matches(struct sink *s)
{
    const struct connector *c = s->c;
    const struct rd_kafka_metadata *m;
    if (os_now_mono_ms() < s->match_ms) return;
    rd_kafka_resp_err_t err = rd_kafka_metadata(c->rk, 1, NULL, &m, CONNECT_TOPICS_MS);
    s->match_ms = os_now_mono_ms() + CONNECT_TOPICS_MS;
    if (err) return; /* the error callback reports the cause */
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
    for (int i = 0; i < m->topic_cnt; i++) {
        struct slice name = slice_cstr(m->topics[i].topic);
        enum pattern_result found =
            topic_name_is_internal(name) ? PATTERN_NO : pattern_match(c->pattern, name);
        if (found == PATTERN_TOO_COMPLEX) {
            connector_fail(s->c, "topics.regex is too complex to match against %s", m->topics[i].topic);
            break;
        }
        if (found == PATTERN_YES)
            rd_kafka_topic_partition_list_add(topics, m->topics[i].topic, RD_KAFKA_PARTITION_UA);
    }
    rd_kafka_metadata_destroy(m);
    sink_subscribe(s, topics);
}

/* Adds the value to s->lines, or returns what is wrong with it. */
static const char *sink_convert(struct sink *s, const rd_kafka_message_t *m)
{
    bool is_null = !m->payload || (!m->len && s->c->converter == CONVERT_JSON);
    if (is_null || s->c->converter == CONVERT_STRING) {
        strbuf_add_slice(&s->lines, is_null ? slice_cstr("null") : slice_of(m->payload, m->len));
        return NULL;
    }
    struct jsondoc doc = {0};
    struct trail trail;
    trail_init(&trail, NULL);
    json_t *root = jsondoc_read(&doc, slice_of(m->payload, m->len), false, &trail), *value = root;
    if (root && s->c->converter == CONVERT_JSON_SCHEMA)
        value = json_object_get(root, "schema") ? json_object_get(root, "payload") : NULL;
    const char *wrong = NULL;
    if (!root && (trail.exhausted || m->len > JSONDOC_BYTES_MAX))
        wrong = "is too large or too deeply nested to convert; set value.converter=StringConverter";
    else if (!root) wrong = "is not JSON; for plain text, set value.converter=StringConverter";
    else if (!value)
        wrong = "lacks \"schema\" or \"payload\"; for plain JSON, set value.converter.schemas.enable=false";
    else if (value != root && !decimals_restore(&doc, json_object_get(root, "schema"), &value))
        wrong = "has an invalid decimal, or too large a schema; set value.converter=StringConverter";
    else if (json_is_string(value))
        strbuf_add(&s->lines, json_string_value(value), json_string_length(value));
    else jsondoc_print(&doc, value, 0, &s->lines);
    jsondoc_fini(&doc);
    return wrong;
}

static void sink_advance(struct sink *s, const char *topic, int32_t partition, int64_t offset)
{
    if (rd_kafka_topic_partition_list_set_offset(s->positions, topic, partition, offset))
        rd_kafka_topic_partition_list_add(s->positions, topic, partition)->offset = offset;
}

static void sink_positioned_cb(void *arg, const struct tracker_position *at)
{
    if (at->uncommitted) sink_advance(arg, at->topic, at->partition, at->offset);
}

static void sink_log_cb(void *arg, const char *level, const char *text)
{
    const struct sink *s = arg;
    rk_say(level, "[%s] %s", s->c->name, text);
}

static void sink_warn(struct sink *s, const char *what, const char *why)
{
    if (outage_note(&s->outages, why, 0, os_now_mono_ms()))
        rk_say("WARN", "[%s] %s%s", s->c->name, what, why);
}

static void sink_add(struct sink *s, const rd_kafka_message_t *m)
{
    struct connector *c = s->c;
    if (m->err == RD_KAFKA_RESP_ERR__PARTITION_EOF) /* behind markers, aborted and deleted records */
        sink_advance(s, rd_kafka_topic_name(m->rkt), m->partition, m->offset);
    else if (rk_ends_consumer(m->err)) connector_fail(c, "%s", rd_kafka_message_errstr(m));
    else if (m->err) sink_warn(s, "", rd_kafka_message_errstr(m));
    if (m->err) return;
    const char *wrong = sink_convert(s, m), *topic = rd_kafka_topic_name(m->rkt);
    long long offset = m->offset;
    if (!wrong) strbuf_add_char(&s->lines, '\n');
    else if (c->skips_errors)
        rk_say("WARN", "[%s] Skipping offset %lld of %s-%d, which %s", c->name, offset, topic, m->partition,
               wrong);
    else connector_fail(c, "The record at offset %lld of %s-%d %s", offset, topic, m->partition, wrong);
    if (!c->failed) sink_advance(s, topic, m->partition, m->offset + 1);
}

/* Only a second signal may leave the reader with a part of a line. */
static bool sink_gives_up_cb(void *arg, bool within_line)
{
    const struct sink *s = arg;
    return within_line ? rk_signalled_twice() : *s->c->stopping;
}

static int sink_append(struct sink *s)
{
    int fd = fileno(s->out);
    struct slice lines = strbuf_slice(&s->lines);
    flockfile(s->out); /* other sinks may share standard output */
    int rc = !s->is_regular ? os_write_lines(fd, lines, sink_gives_up_cb, s)
             : s->c->file   ? os_append_lines(fd, lines)
                            : os_write_whole(fd, lines, NULL);
    funlockfile(s->out);
    return rc;
}

static bool sink_write(struct sink *s)
{
    const char *name = s->c->file ? s->c->file : "standard output";
    if (!s->broken && s->lines.n) s->broken = !sink_follow_name(s);
    int rc = !s->broken && s->lines.n ? sink_append(s) : 0;
    if (rc == ERR_BUSY)
        rk_say("WARN", "[%s] Stopping without a commit, because %s is blocked", s->c->name, name);
    else if (rc) connector_fail(s->c, "Cannot write %s: %s", name, os_why());
    s->broken |= rc != 0;
    strbuf_reset(&s->lines);
    return !s->broken;
}

/* Positions that are refused stay for the next commit. */
static void sink_commit(struct sink *s)
{
    struct connector *c = s->c;
    if (!sink_write(s) || !s->positions->cnt || rk_assignment_lost(c->rk)) return;
    rd_kafka_topic_partition_list_t *sent = rd_kafka_topic_partition_list_copy(s->positions);
    tracker_stamp(c->tracker, sent);
    rd_kafka_resp_err_t err = rk_commit(c->rk, sent, COMMIT_MS);
    rd_kafka_topic_partition_list_destroy(sent);
    if (err) {
        tracker_commit_failed(c->tracker, err);
        sink_warn(s, "Cannot commit offsets: ", rd_kafka_err2str(err));
    }
    while (!err && s->positions->cnt)
        rd_kafka_topic_partition_list_del_by_idx(s->positions, s->positions->cnt - 1);
}

void file_sink_rebalance_cb(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *parts,
                            void *connector)
{
    struct connector *c = connector;
    if (!rk_rebalance_begin(rk, err, parts, file_sink_rebalance_cb, c)) return;
    if (err == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS) {
        tracker_assign(c->tracker, parts);
        return;
    }
    sink_commit(c->sink);
    for (int i = 0; i < parts->cnt; i++)
        rd_kafka_topic_partition_list_del(c->sink->positions, parts->elems[i].topic,
                                          parts->elems[i].partition);
    tracker_unassign(c->tracker, parts);
}

static void sink_client_replace(struct connector *c)
{
    rd_kafka_t *fresh = tracker_client_replace(c->tracker, c->conf, file_sink_rebalance_cb);
    if (!fresh) return;
    rk_client_free(c->rk);
    c->rk = fresh;
}

void file_sink_run(void *arg)
{
    struct connector *c = arg;
    struct sink s = {.c = c, .out = stdout, .is_regular = file_is_regular(stdout)};
    if (c->file && !sink_open(&s)) return;
    c->sink = &s;
    s.positions = rd_kafka_topic_partition_list_new(8);
    rd_kafka_poll_set_consumer(c->rk);
    tracker_attach(c->tracker, c->rk,
                   &(struct tracker_hooks){.log = sink_log_cb, .positioned = sink_positioned_cb, .arg = &s});
    if (!c->pattern) sink_subscribe_names(&s);
    while (!*c->stopping) {
        if (c->pattern) sink_subscribe_matches(&s);
        tracker_poll(c->tracker);
        rd_kafka_message_t *m = rd_kafka_consumer_poll(c->rk, CONNECT_POLL_MS);
        while (m) {
            if (tracker_admit(c->tracker, m)) sink_add(&s, m);
            rd_kafka_message_destroy(m);
            m = *c->stopping || s.lines.n >= BATCH_BYTES ? NULL : rd_kafka_consumer_poll(c->rk, 0);
        }
        tracker_polled(c->tracker);
        sink_commit(&s);
        if (tracker_client_is_stuck(c->tracker)) sink_client_replace(c);
        if (tracker_failure(c->tracker)) connector_fail(c, "%s", tracker_failure(c->tracker));
    }
    if (!rk_consumer_close(c->rk, RK_CLOSE_MS)) sink_warn(&s, "Cannot leave the group: ", "timed out");
    c->sink = NULL;
    rd_kafka_topic_partition_list_destroy(s.positions);
    if (s.topics) rd_kafka_topic_partition_list_destroy(s.topics);
    if (c->file) fclose(s.out);
    strbuf_fini(&s.lines);
}
