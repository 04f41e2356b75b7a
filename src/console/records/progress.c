#include "records/progress.h"
#include "base/text.h"
#include "kp/offset_commit.h"
#include "kp/offset_fetch.h"

#define GROUP "moldau-send-back"
#define SKIPPED_MAX (INT64_MAX / 2 / SCAN_LANES_MAX)
/* The last versions that name one group, and topics by their names. */
#define FETCH_VERSION 7
#define COMMIT_VERSION 9

static int16_t response_code_cb(const struct client_call *call)
{
    const struct kp_offset_fetch_response *fetched = call->resp;
    const struct kp_offset_commit_response *committed = call->resp;
    bool fetches = call->key == KP_API_OFFSET_FETCH;
    int16_t code = (int16_t)(fetches ? fetched->error_code : 0);
    for (int32_t i = 0; fetches && fetched->topics_n && !code && i < fetched->topics->partitions_n; i++)
        code = fetched->topics->partitions[i].error_code;
    for (int32_t i = 0; !fetches && committed->topics_n && !code && i < committed->topics->partitions_n; i++)
        code = committed->topics->partitions[i].error_code;
    return code;
}

static int group_call(const struct progress *p, struct caller *c, int16_t key, const void *req, void *resp,
                      struct strbuf *why)
{
    struct client_call *call = caller_prepare(c, CALLER_ANY_NODE, key, req, resp);
    call->to = CLIENT_GROUP;
    call->name = slice_cstr(p->group);
    call->version_max = key == KP_API_OFFSET_FETCH ? FETCH_VERSION : COMMIT_VERSION;
    call->code = response_code_cb;
    caller_wait(c);

    int rc = caller_result(call);
    int16_t code = (int16_t)(rc ? 0 : response_code_cb(call));
    if (!rc && !code) return 0;
    strbuf_printf(why, "the group %s, which remembers what has been sent back, cannot be %s: %s", p->group,
                  key == KP_API_OFFSET_FETCH ? "read" : "updated",
                  rc ? strbuf_cstr(&call->why) : kafka_error_text(code));
    return rc ? rc : err_of_kafka(code);
}

int progress_load(struct progress *p, struct scan *s, const char *to, struct strbuf *why)
{
    int32_t n = s->topics->lanes_n, *indexes = arena_zalloc(&s->arena, (size_t)n, sizeof *indexes);
    p->group = to ? arena_printf(&s->arena, GROUP ".%s", to) : GROUP;
    p->partitions = arena_zalloc(&s->arena, (size_t)n, sizeof *p->partitions);
    for (int32_t i = 0; i < n; i++) {
        indexes[i] = i;
        p->partitions[i].offset = -1;
    }

    struct kp_offset_fetch_request_topic topic = {
        .name = slice_cstr(s->topics->name), .partition_indexes = indexes, .partition_indexes_n = n};
    const struct kp_offset_fetch_request req = {
        .group_id = slice_cstr(p->group), .topics = &topic, .topics_n = 1};
    struct kp_offset_fetch_response resp = {0};
    int rc = group_call(p, s->caller, KP_API_OFFSET_FETCH, &req, &resp, why);
    for (int32_t i = 0; rc == 0 && resp.topics_n && i < resp.topics->partitions_n; i++) {
        const struct kp_offset_fetch_response_partition *given = &resp.topics->partitions[i];
        int64_t skipped;
        if (given->partition_index < 0 || given->partition_index >= n) continue;
        if (!text_i64(given->metadata, &skipped) || skipped < 0 || skipped > SKIPPED_MAX) skipped = 0;
        p->partitions[given->partition_index] = (struct progress_partition){given->committed_offset, skipped};
    }
    return rc;
}

int progress_store(struct progress *p, struct scan *s, struct strbuf *why)
{
    struct arena a = {0};
    struct kp_offset_commit_request_topic topic = {
        .name = slice_cstr(s->topics->name),
        .partitions = arena_zalloc(&a, s->lanes_n, sizeof *topic.partitions)};
    for (size_t i = 0; i < s->lanes_n; i++) {
        const struct scan_lane *l = &s->lanes[i];
        if (!progress_covers(s, l)) continue;
        const char *skipped = arena_printf(&a, "%lld", (long long)p->partitions[i].skipped);
        topic.partitions[topic.partitions_n++] =
            (struct kp_offset_commit_request_partition){l->partition, l->first, -1, slice_cstr(skipped)};
    }

    const struct kp_offset_commit_request req = {.group_id = slice_cstr(p->group),
                                                 .generation_id_or_member_epoch = -1,
                                                 .member_id = slice_cstr(""),
                                                 .retention_time_ms = -1,
                                                 .topics = &topic,
                                                 .topics_n = 1};
    struct kp_offset_commit_response resp = {0};
    int rc = topic.partitions_n ? group_call(p, s->caller, KP_API_OFFSET_COMMIT, &req, &resp, why) : 0;
    arena_fini(&a);
    return rc;
}
