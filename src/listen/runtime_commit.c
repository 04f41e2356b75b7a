/* Commits the offsets that the core of a runtime has finished. */
#include "listen/runtime_int.h"
#include "os/blocking.h"
#include "rk/commit.h"

#define COMMIT_LOOK_MS 20

struct commit {
    struct runtime *r;
    rd_kafka_topic_partition_list_t *list;
    bool leaving; /* those that leave only */
};

static void add_commit(void *arg, int32_t place)
{
    struct commit *c = arg;
    struct place *p = &c->r->places[place];
    int64_t offset = listen_commit_offset(&c->r->core, place);
    if (offset < 0 || (c->leaving && !p->leaving)) return;
    rd_kafka_topic_partition_t *to = rd_kafka_topic_partition_list_add(c->list, p->topic, p->partition);
    struct strbuf text;
    strbuf_init(&text);
    to->offset = offset;
    p->progressed = false;
    listen_commit_metadata(&c->r->core, place, STAMP_REST_BYTES_MAX, &text);
    if (text.n) {
        to->metadata_size = text.n;
        to->metadata = malloc(text.n); /* librdkafka frees it */
        if (to->metadata) memcpy(to->metadata, text.s, text.n);
        else to->metadata_size = 0;
    }
    strbuf_fini(&text);
}

/* Handlers end meanwhile. Without a coordinator librdkafka may keep it for ever, and nothing else would be
 * seen: a stop, either. An answer that comes too late belongs to nobody. */
static rd_kafka_resp_err_t commit_wait(struct runtime *r, const rd_kafka_topic_partition_list_t *list)
{
    rd_kafka_event_t *ev;
    int64_t end = os_now_mono_ms() + (r->stopping ? COMMIT_STOP_MS : COMMIT_WAIT_MS);
    rd_kafka_resp_err_t err = rd_kafka_commit_queue(r->consumer, list, r->commits, NULL, NULL);
    if (err) return err;
    while (!(ev = rd_kafka_queue_poll(r->commits, COMMIT_LOOK_MS))) {
        r->o.wait(r->o.arg, 0);
        if (os_now_mono_ms() < end) continue;
        rd_kafka_queue_destroy(r->commits);
        r->commits = rd_kafka_queue_new(r->consumer);
        r->unanswered = true;
        return RD_KAFKA_RESP_ERR__TIMED_OUT;
    }
    r->unanswered = false;
    err = rk_commit_result(ev);
    rd_kafka_event_destroy(ev);
    return err;
}

void runtime_commit(struct runtime *r, bool leaving)
{
    struct commit c = {r, rd_kafka_topic_partition_list_new(8), leaving};
    if (r->consumer) listen_each_partition(&r->core, add_commit, &c);
    if (!leaving) { /* else the others' commit stays due */
        r->commit_due_ms = -1;
        r->since_commit = 0;
    }
    if (c.list->cnt) tracker_stamp(r->o.tracker, c.list);
    rd_kafka_resp_err_t err = c.list->cnt ? commit_wait(r, c.list) : 0;
    if (err) {
        if (runtime_is_news(r, rd_kafka_err2name(err)))
            runtime_say(r, "WARN", "commit failed: %s", rd_kafka_err2str(err));
        tracker_commit_failed(r->o.tracker, err);
        runtime_tell(r, RUNTIME_COMMIT_FAILED, c.list, rd_kafka_err2str(err));
        if (!leaving) r->commit_due_ms = os_now_mono_ms() + min_i64(r->o.commit_ms, END_COMMIT_MS_MAX);
    }
    if (!err && c.list->cnt) runtime_tell(r, RUNTIME_COMMITTED, c.list, NULL);
    for (int i = 0; !err && i < c.list->cnt; i++) {
        int32_t place = runtime_place_of(r, c.list->elems[i].topic, c.list->elems[i].partition);
        if (!r->places[place].progressed) listen_committed(&r->core, place, c.list->elems[i].offset);
    }
    rd_kafka_topic_partition_list_destroy(c.list);
}
