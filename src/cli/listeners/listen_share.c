/* moldau listen --share: feeds the runtime from a share group. It acquires only the records that its handlers
 * will begin within a moment, so the rest stay available to other members. Retries keep the lock: releasing a
 * record would use up its deliveries, without a backoff. */
#include "listeners/listen_int.h"
#include "connections/share_tool.h"
#include "cli/tools.h"
#include "os/blocking.h"
#include "os/nested.h"

#include <stdlib.h>

#define JOB_LOOK_MS 5
#define EARLY_MS_MAX 2000 /* after which a record that was acquired ahead is left to other members */
#define DRAIN_MS 5000
#define DRAIN_LOOK_MS 50

struct listen_share {
    struct share_tool tool;
    struct properties props;
    struct list fed;
};
struct fed_record {
    struct list link;
    struct share_record *record;
    struct task *task;
    struct arena headers;
    int64_t begin_by_ms; /* INT64_MAX unless it was acquired ahead */
};

void listen_share_check(const struct cli_option *o, const struct runtime_options *r)
{
    if (cli_given(o, "order") && r->listen.order != LISTEN_UNORDERED)
        tool_usage_error(
            "--order %s cannot be used with --share: a share group does not keep records in order",
            cli_value(o, "order"));
    for (int i = 0; i < r->topics_n; i++)
        if (r->topics[i][0] == '^')
            tool_usage_error("a regular expression cannot be used with --share: name each topic");
}

struct listen_share *listen_share_new(const struct cli_option *o, const struct properties *given,
                                      const struct runtime_options *r)
{
    const char *reset =
        cli_given(o, "from-beginning") ? "earliest" : properties_get(given, "auto.offset.reset");
    if (reset && strcmp(reset, "earliest") != 0 && strcmp(reset, "latest") != 0)
        tool_usage_error("auto.offset.reset=%s cannot be used with --share: choose earliest or latest",
                         reset);
    const char *isolation = properties_get(given, "isolation.level");
    if (isolation && strcmp(isolation, "read_committed") != 0 && strcmp(isolation, "read_uncommitted") != 0)
        tool_usage_error("isolation.level must be read_committed or read_uncommitted, not '%s'", isolation);
    struct listen_share *s = xcalloc(1, sizeof *s);
    list_init(&s->fed);
    properties_inherit_file(&s->props, given);
    for (int i = 0; i < given->n; i++) /* the isolation level is a setting of the group */
        if (strcmp(given->names[i], "isolation.level") != 0)
            properties_set(&s->props, given->names[i], given->values[i]);
    properties_set(&s->props, "group.id", r->group);
    share_tool_init(&s->tool, &s->props, r->topics, r->topics_n);
    if (!s->tool.conf.client.client_id) s->tool.conf.client.client_id = "moldau-listen";
    s->tool.conf.record_limit |= !properties_get(given, "share.acquire.mode");
    s->tool.conf.creates_topics = properties_flag(given, "allow.auto.create.topics", false);
    listen_share_start(&s->tool, &s->props, r, reset, cli_given(o, "from-end"), isolation);
    share_tool_start(&s->tool);
    return s;
}

void listen_share_returned(void *listener, struct task *t)
{
    const struct listener *l = listener;
    struct fed_record *f = t->origin;
    if (f->record->deliveries > 1) runtime_forget_pace(t->runtime);
    share_consumer_settle(l->share->tool.consumer, f->record,
                          t->fate == TASK_HANDLED    ? VERDICT_ACCEPT
                          : t->fate == TASK_GIVEN_UP ? VERDICT_REJECT
                                                     : VERDICT_RELEASE);
    list_remove(&f->link);
    arena_fini(&f->headers);
    free(f);
}

bool listen_share_step(struct listener *l)
{
    struct listen_share *s = l->share;
    /* A redelivered record may have ended its last member, and would cost those beside it their deliveries.
     */
    LIST_FOREACH(it, &s->fed)
    {
        if (LIST_ENTRY(it, struct fed_record, link)->record->deliveries > 1) runtime_forget_pace(l->runtime);
    }
    share_consumer_limit(s->tool.consumer, runtime_records_left(l->runtime));
    share_tool_turn(&s->tool, runtime_room(l->runtime, share_consumer_round_trip_ms(s->tool.consumer)), 0);
    int64_t now_ms = os_now_mono_ms();
    LIST_FOREACH(it, &s->fed)
    {
        const struct fed_record *f = LIST_ENTRY(it, struct fed_record, link);
        bool is_overdue = now_ms > f->begin_by_ms && !f->task->attempt;
        if (share_record_lost(f->record) || is_overdue) runtime_withdraw(f->task);
    }
    for (struct share_record *r; (r = share_consumer_next(s->tool.consumer)) != NULL;) {
        struct fed_record *f = xmalloc(sizeof *f);
        *f = (struct fed_record){.record = r, .task = xcalloc(1, sizeof *f->task)};
        bool is_early = r->deliveries == 1 && s->tool.conf.record_limit && runtime_has_pace(l->runtime);
        f->begin_by_ms = is_early ? now_ms + EARLY_MS_MAX : INT64_MAX;
        arena_init(&f->headers);
        list_push_back(&s->fed, &f->link);
        f->task->view = share_tool_view(r, &f->headers);
        f->task->origin = f;
        runtime_feed(l->runtime, f->task);
    }
    l->joined = share_consumer_is_member(s->tool.consumer);
    return share_consumer_failure(s->tool.consumer, NULL) == 0;
}

int listen_share_fd(const struct listen_share *s, int64_t *wait_ms)
{
    const struct shard *shard = &s->tool.alone.shard;
    int64_t left_ns = heap_first_key(&shard->timers) - os_exact_ns(shard->os);
    *wait_ms = min_i64(*wait_ms, left_ns <= 0 ? 0 : left_ns / 1000000 + 1);
    if (os_linux_busy(shard->os)) *wait_ms = min_i64(*wait_ms, JOB_LOOK_MS);
    return os_linux_fd(shard->os);
}

/* Takes in what the last fetches bring. Unfinished records are then held for the length of a fetch: members
 * that are stopped together would otherwise pass them around and use up their deliveries. */
static void listen_share_drain(struct listener *l)
{
    struct listen_share *s = l->share;
    for (int64_t start_ms = os_now_mono_ms(), ms = 0; ms < DRAIN_MS; ms = os_now_mono_ms() - start_ms) {
        listen_share_step(l);
        if (!share_consumer_fetching(s->tool.consumer) && (list_empty(&s->fed) || ms > s->tool.conf.wait_ms))
            return;
        share_tool_turn(&s->tool, 0, DRAIN_LOOK_MS);
    }
}

bool listen_share_close(struct listener *l)
{
    struct listen_share *s = l->share;
    int limit = 0;
    listen_share_drain(l);
    LIST_FOREACH(it, &s->fed)
    {
        const struct fed_record *f = LIST_ENTRY(it, struct fed_record, link);
        if (f->record->deliveries == 1) continue;
        if (!limit) limit = share_tool_delivery_limit(&s->tool);
        /* The broker would drop it on release. */
        if (f->record->deliveries >= limit)
            runtime_abandon(f->task, "the listener stopped during the record's last delivery");
    }
    runtime_flush(l->runtime);
    bool kept = true;
    LIST_FOREACH(it, &s->fed)
    {
        const struct fed_record *f = LIST_ENTRY(it, struct fed_record, link);
        if (!limit || f->record->deliveries < limit || f->task->fate == TASK_GIVEN_UP) continue;
        rk_say("ERROR",
               "%s-%d: offset %lld is lost to the group: this was its last delivery, and its dead letter was "
               "not acknowledged; read it from the topic",
               f->record->topic, f->record->partition, (long long)f->record->data.offset);
        kept = false;
    }
    LIST_FOREACH(it, &s->fed) runtime_withdraw(LIST_ENTRY(it, struct fed_record, link)->task);
    l->share = NULL;
    return listen_share_free(s) && kept;
}

bool listen_share_free(struct listen_share *s)
{
    bool ok = share_tool_fini(&s->tool) != 1;
    properties_free(&s->props);
    free(s);
    return ok;
}
