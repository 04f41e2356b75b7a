/* Gathers the state of a mirror: its coordinator knows the last comparison with the source, and each broker
 * the partitions that it leads. */
#include "mirroring/mirror_int.h"
#include "base/text.h"

#include <stdlib.h>

static int describe_at(struct admin *a, int32_t node, const struct kp_describe_mirrors_request *q,
                       struct kp_describe_mirrors_response *out)
{
    strbuf_reset(&a->why);
    int rc = caller_call(&a->c, node, KP_API_DESCRIBE_MIRRORS, -1, q, out, &a->why);
    if (rc == 0 && (rc = err_of_kafka(out->error_code)) != 0) strbuf_add_cstr(&a->why, err_text(rc));
    if (rc == ERR_UNSUPPORTED_VERSION) {
        strbuf_reset(&a->why);
        strbuf_add_cstr(&a->why, "A broker runs Apache Kafka, which has no mirrors.");
    }
    return rc;
}

int mirrors_describe(struct admin *a, const char *name, bool sync, struct kp_describe_mirrors_response *out)
{
    struct kp_describe_mirrors_request q = {.name = slice_cstr(name)};
    struct kp_describe_mirrors_response there;
    struct kp_metadata_response nodes;
    int rc = describe_at(a, CALLER_ANY_NODE, &q, out);
    if (rc || (!out->mirrors_n && !sync)) return rc;
    q.sync = sync;
    rc = caller_metadata(&a->c, NULL, 0, &nodes, &a->why);
    if (rc == 0)
        rc = out->coordinator_id < 0 ? ERR_COORDINATOR_NOT_AVAILABLE
                                     : describe_at(a, out->coordinator_id, &q, &there);
    if (rc == 0) *out = there;
    if (!sync) return 0; /* what the first broker said will do */
    return rc && rc != ERR_CLUSTER_AUTHORIZATION_FAILED && rc != ERR_UNSUPPORTED_VERSION
               ? ERR_COORDINATOR_NOT_AVAILABLE
               : rc;
}

static bool is_silent(const struct kp_mirror_status_response_progress *at)
{
    return at->silent_ms > MIRROR_SILENT_MS && !at->throttled;
}

struct mirror_lag mirror_lag_of(const struct mirror_survey *s,
                                const struct kp_mirror_status_response_progress *at)
{
    if (!at) return (struct mirror_lag){-1, -1};
    bool current =
        at->source_end_offset >= 0 && !at->problem.p && !is_silent(at) && s->mirror->state == MIRROR_ACTIVE;
    return (struct mirror_lag){current ? max_i64(at->source_end_offset - at->high_watermark, 0) : -1,
                               at->lag_ms};
}

static void lag_add(struct mirror_lag *sum, struct mirror_lag x)
{
    sum->records = sum->records < 0 || x.records < 0 ? -1 : sum->records + x.records;
    sum->ms = sum->ms < 0 || x.ms < 0 ? -1 : max_i64(sum->ms, x.ms);
}

static int by_place(const void *a, const void *b)
{
    const struct kp_mirror_status_response_progress *x = a, *y = b;
    int d = memcmp(x->topic_id.b, y->topic_id.b, sizeof x->topic_id.b);
    return d ? d : (x->index > y->index) - (x->index < y->index);
}

/* The report of the newest leader. */
static const struct kp_mirror_status_response_progress *progress_of(const struct mirror_survey *s,
                                                                    struct uuid id, int32_t index)
{
    const struct kp_mirror_status_response_progress key = {.topic_id = id, .index = index}, *best = NULL;
    for (int i = 0; i < s->reports_n; i++) {
        const struct kp_mirror_status_response *r = &s->reports[i];
        const struct kp_mirror_status_response_progress *at =
            r->partitions_n ? bsearch(&key, r->partitions, (size_t)r->partitions_n, sizeof key, by_place)
                            : NULL;
        if (at && (!best || best->leader_epoch < at->leader_epoch)) best = at;
    }
    return best;
}

/* One line for a topic, about the first of its partitions that has something to say. */
static void judge_topic(struct mirror_survey *s, struct mirror_topic *t)
{
    bool told = t->copy->stopped.p != NULL, gone = false; /* the coordinator tells of both */
    int64_t missed = 0;
    for (int32_t i = 0; i < t->copy->num_partitions; i++) {
        const struct kp_mirror_status_response_progress *at = t->partitions[i];
        lag_add(&t->lag, mirror_lag_of(s, at));
        s->unreported |= !at;
        gone |= at && at->gone;
        missed += at ? at->missed : 0;
        if (told || gone || s->mirror->state != MIRROR_ACTIVE || (at && !at->problem.p && !is_silent(at)))
            continue;
        strbuf_printf(&s->problems, "%.*s-%d is not being copied: ", MIRROR_TEXT(t->copy->name), i);
        if (!at) strbuf_add_cstr(&s->problems, "no leader here reports on it");
        else if (at->problem.p) text_add_printable(&s->problems, at->problem);
        else
            strbuf_printf(&s->problems, "no response of the source for %lld s",
                          (long long)at->silent_ms / 1000);
        strbuf_add_cstr(&s->problems, ".\n");
        told = true;
    }
    if (missed)
        strbuf_printf(&s->notes, "Topic %.*s: the source deleted %lld offsets before they were copied.\n",
                      MIRROR_TEXT(t->copy->name), (long long)missed);
    if (!gone) lag_add(&s->lag, t->lag);
}

static int ask_brokers(struct admin *a, bool with_transactions, struct mirror_survey *s)
{
    struct kp_metadata_response nodes;
    const struct kp_mirror_status_request q = {.name = s->mirror->name,
                                               .with_partitions = true,
                                               .with_transactions = with_transactions,
                                               .with_positions = with_transactions,
                                               .lagging = -1};
    strbuf_reset(&a->why);
    int rc = caller_metadata(&a->c, NULL, 0, &nodes, &a->why);
    if (rc) return rc;
    s->reports = arena_zalloc(&a->c.arena, (size_t)nodes.brokers_n, sizeof *s->reports);
    for (int32_t i = 0; i < nodes.brokers_n; i++) {
        struct kp_mirror_status_response *r = &s->reports[s->reports_n];
        strbuf_reset(&a->why);
        if (caller_call(&a->c, nodes.brokers[i].node_id, KP_API_MIRROR_STATUS, -1, &q, r, &a->why) ||
            r->error_code) {
            strbuf_printf(&s->problems, "Broker %d does not report its progress: %s\n",
                          nodes.brokers[i].node_id, a->why.n ? a->why.s : kafka_error_text(r->error_code));
            continue;
        }
        if (r->partitions_n) qsort(r->partitions, (size_t)r->partitions_n, sizeof *r->partitions, by_place);
        s->reports_n++;
    }
    return 0;
}

int mirror_survey(struct admin *a, const struct kp_describe_mirrors_response_description *mirror,
                  bool with_transactions, struct mirror_survey *out)
{
    *out = (struct mirror_survey){.mirror = mirror};
    strbuf_add_slice(&out->problems, mirror->problems);
    strbuf_add_slice(&out->notes, mirror->notes);
    int rc = mirror->copies_n ? ask_brokers(a, with_transactions, out) : 0;
    if (rc) return rc;
    out->topics = arena_zalloc(&a->c.arena, (size_t)mirror->copies_n, sizeof *out->topics);
    for (int32_t i = 0; i < mirror->copies_n; i++) {
        struct mirror_topic *t = &out->topics[i];
        t->copy = &mirror->copies[i];
        if (t->copy->num_partitions < 0 || t->copy->num_partitions > 1000000) {
            strbuf_add_cstr(&a->why, "The broker's description of the mirror is malformed.");
            return ERR_FORMAT;
        }
        t->partitions = arena_zalloc(&a->c.arena, (size_t)t->copy->num_partitions, sizeof(void *));
        for (int32_t k = 0; k < t->copy->num_partitions; k++)
            t->partitions[k] = progress_of(out, t->copy->topic_id, k);
        judge_topic(out, t);
    }
    /* Topics may be missing that no leader here knows of. */
    if (mirror->state != MIRROR_ACTIVE || mirror->checked_ms_ago < 0 || !mirror->reached ||
        mirror->incomplete)
        out->lag.records = -1;
    if (mirror->incomplete || (out->lag.records < 0 && !out->lag.ms)) out->lag.ms = -1;
    return 0;
}

void mirror_survey_fini(struct mirror_survey *s)
{
    strbuf_fini(&s->problems);
    strbuf_fini(&s->notes);
}
