#include "cluster/top_int.h"
#include "base/grow.h"
#include "connections/admin.h"
#include "kp/describe_log_dirs.h"
#include "kp/list_offsets.h"
#include "os/blocking.h"

#include <stdlib.h>

#define LATEST_OFFSET (-1)

struct sampler {
    struct admin *admin;
    struct top_sample *sample;
    struct kp_metadata_response meta;
    int32_t denied_n, uncounted_n; /* brokers */
};

static void reading_add(struct top_broker *b, struct top_reading r)
{
    b->readings = grown_z(b->readings, b->readings_n, &b->readings_cap, sizeof r);
    b->readings[b->readings_n++] = r;
}

static void readings_sort(struct top_broker *b)
{
    if (b->readings_n) qsort(b->readings, b->readings_n, sizeof *b->readings, top_reading_cmp);
}

static void counters_take(struct arena *to, struct top_broker *b,
                          const struct kp_describe_log_dirs_response *r)
{
    b->incarnation = r->incarnation_id;
    for (int32_t i = 0; i < r->topic_traffic_n; i++) {
        const struct kp_describe_log_dirs_response_topic_traffic *t = &r->topic_traffic[i];
        struct slice name = arena_slice_dup(to, t->name);
        for (int32_t k = 0; k < t->partitions_n; k++) {
            const struct kp_describe_log_dirs_response_partition_traffic *p = &t->partitions[k];
            reading_add(b, (struct top_reading){.name = name,
                                                .partition = p->partition_index,
                                                .serial = (int64_t)load_be64(t->topic_id.b),
                                                .values = {p->records_in, p->bytes_in, p->bytes_out, -1}});
        }
    }
    for (int32_t i = 0; i < r->client_traffic_n; i++) {
        const struct kp_describe_log_dirs_response_client_traffic *c = &r->client_traffic[i];
        reading_add(b,
                    (struct top_reading){.is_client = true,
                                         .name = arena_slice_dup(to, c->user),
                                         .client_id = arena_slice_dup(to, c->client_id),
                                         .serial = c->serial,
                                         .values = {c->records_in, c->bytes_in, c->bytes_out, c->requests}});
    }
    readings_sort(b);
}

static int offsets_take(struct sampler *s, struct top_broker *b)
{
    struct admin *a = s->admin;
    struct kp_list_offsets_request q;
    struct kp_list_offsets_response r;
    kp_list_offsets_request_init(&q);
    q.replica_id = -1;
    q.topics = arena_zalloc(&a->c.arena, (size_t)s->meta.topics_n, sizeof *q.topics);
    for (int32_t i = 0; i < s->meta.topics_n; i++) {
        const struct kp_metadata_response_topic *t = &s->meta.topics[i];
        struct kp_list_offsets_request_topic to = {.name = t->name};
        for (int32_t k = 0; k < t->partitions_n; k++) {
            if (t->partitions[k].leader_id != b->id) continue;
            if (!to.partitions)
                to.partitions = arena_zalloc(&a->c.arena, (size_t)t->partitions_n, sizeof *to.partitions);
            to.partitions[to.partitions_n++] = (struct kp_list_offsets_request_partition){
                t->partitions[k].partition_index, -1, LATEST_OFFSET};
        }
        if (to.partitions_n) q.topics[q.topics_n++] = to;
    }
    if (!q.topics_n) return 0;
    int rc = caller_call(&a->c, b->id, KP_API_LIST_OFFSETS, -1, &q, &r, &a->why);
    for (int32_t i = 0; rc == 0 && i < r.topics_n; i++) {
        struct slice name = arena_slice_dup(&s->sample->arena, r.topics[i].name);
        for (int32_t k = 0; k < r.topics[i].partitions_n; k++) {
            const struct kp_list_offsets_response_partition *p = &r.topics[i].partitions[k];
            reading_add(b, (struct top_reading){.name = name,
                                                .partition = p->partition_index,
                                                .values = {p->error_code ? -1 : p->offset, -1, -1, -1}});
        }
    }
    readings_sort(b);
    return rc;
}

static void sizes_take(struct top_broker *b, const struct kp_describe_log_dirs_response_result *dir)
{
    for (int32_t i = 0; b->readings_n && i < dir->topics_n; i++)
        for (int32_t k = 0; k < dir->topics[i].partitions_n; k++) {
            const struct kp_describe_log_dirs_response_partition *p = &dir->topics[i].partitions[k];
            const struct top_reading key = {.name = dir->topics[i].name, .partition = p->partition_index};
            struct top_reading *r = bsearch(&key, b->readings, b->readings_n, sizeof key, top_reading_cmp);
            if (r && !p->is_future_key) r->values[TOP_BYTES_IN] = p->partition_size;
        }
}

static int broker_take(struct sampler *s, struct top_broker *b)
{
    struct admin *a = s->admin;
    struct kp_describe_log_dirs_request q;
    struct kp_describe_log_dirs_response r;
    kp_describe_log_dirs_request_init(&q);
    q.topics_n = -1;
    q.with_traffic = true;
    int rc = caller_call(&a->c, b->id, KP_API_DESCRIBE_LOG_DIRS, -1, &q, &r, &a->why);
    b->at_ms = os_now_mono_ms();
    if (rc == ERR_UNSUPPORTED_VERSION) kp_describe_log_dirs_response_init(&r);
    else if (rc) return rc;
    if (!uuid_is_zero(r.incarnation_id)) {
        counters_take(&s->sample->arena, b, &r);
        return 0;
    }
    strbuf_reset(&a->why);
    if ((rc = offsets_take(s, b)) != 0) return rc;
    if (r.error_code == KERR_CLUSTER_AUTHORIZATION_FAILED) s->denied_n++;
    else s->uncounted_n++;
    for (int32_t i = 0; i < r.results_n; i++) sizes_take(b, &r.results[i]);
    return 0;
}

int top_sample_take(struct admin *a, struct top_sample *out)
{
    struct sampler s = {.admin = a, .sample = out};
    arena_init(&out->arena);
    caller_hand_over(&a->c);
    strbuf_reset(&a->why);
    int rc = caller_metadata(&a->c, NULL, -1, &s.meta, &a->why);
    if (rc) return rc;
    out->brokers = arena_zalloc(&out->arena, (size_t)s.meta.brokers_n, sizeof *out->brokers);
    out->silent = arena_zalloc(&out->arena, (size_t)s.meta.brokers_n, sizeof *out->silent);
    for (int32_t i = 0; i < s.meta.brokers_n; i++) {
        struct top_broker b = {.id = s.meta.brokers[i].node_id};
        strbuf_reset(&a->why);
        if ((rc = broker_take(&s, &b)) == 0) out->brokers[out->brokers_n++] = b;
        else {
            strbuf_printf(&out->notes, "Broker %d does not respond, so its traffic is missing: %s.\n", b.id,
                          strbuf_cstr(&a->why));
            out->silent[out->silent_n++] = b.id;
            free(b.readings);
        }
    }
    if (s.denied_n)
        strbuf_add_cstr(&out->notes,
                        "Without Describe on the cluster, only the records written to the topics "
                        "that you may describe are shown.\n");
    if (s.uncounted_n)
        strbuf_printf(&out->notes,
                      "%d of %d brokers do not report traffic. Their rates come from offsets and sizes, "
                      "which reveal no reads, clients or users.\n",
                      s.uncounted_n, s.meta.brokers_n);
    return out->brokers_n ? 0 : rc;
}

void top_sample_clear(struct top_sample *s)
{
    for (int32_t i = 0; i < s->brokers_n; i++) free(s->brokers[i].readings);
    arena_fini(&s->arena);
    strbuf_fini(&s->notes);
    *s = (struct top_sample){0};
}
