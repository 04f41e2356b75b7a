#include "metrics/traffic.h"

#include <stdlib.h>

/* Topic IDs are random. */
static uint64_t id_hash(struct uuid id)
{
    return load_be64(id.b + 8);
}

static bool has_id(const void *value, const void *key)
{
    return uuid_eq(((const struct topic_traffic *)value)->id, *(const struct uuid *)key);
}

int64_t *traffic_find(struct traffic *t, const struct image *image, struct uuid topic_id)
{
    t->last = map_get(&t->topics, id_hash(topic_id), &topic_id, has_id);
    if (t->last) return t->last->counts;
    if (!image_topic_by_id(image, topic_id)) return t->deleted.counts;
    t->last = xcalloc(1, sizeof *t->last);
    t->last->id = topic_id;
    map_put(&t->topics, id_hash(topic_id), t->last);
    return t->last->counts;
}

void traffic_add(struct traffic *t, const struct image *image, struct uuid topic_id, int32_t index,
                 struct partition_traffic more)
{
    int64_t *counts = traffic_of(t, image, topic_id);
    struct topic_traffic *x = t->last;
    counts[TRAFFIC_RECORDS_IN] += more.records_in;
    counts[TRAFFIC_BYTES_IN] += more.bytes_in;
    counts[TRAFFIC_BYTES_OUT] += more.bytes_out;
    if (!x || index < 0) return;
    if (index >= x->partitions_n) {
        const struct image_topic *topic = image_topic_by_id(image, topic_id);
        if (!topic || index >= topic->parts_n) return;
        x->partitions = xrealloc(x->partitions, (size_t)topic->parts_n * sizeof *x->partitions);
        while (x->partitions_n < topic->parts_n)
            x->partitions[x->partitions_n++] = (struct partition_traffic){0};
    }
    x->partitions[index].records_in += more.records_in;
    x->partitions[index].bytes_in += more.bytes_in;
    x->partitions[index].bytes_out += more.bytes_out;
}

static void topic_free(struct topic_traffic *x)
{
    if (x) free(x->partitions);
    free(x);
}

void traffic_topic_removed(struct traffic *t, struct uuid topic_id)
{
    struct topic_traffic *x = map_del(&t->topics, id_hash(topic_id), &topic_id, has_id);
    for (int i = 0; x && i < TRAFFIC_KINDS_N; i++) t->deleted.counts[i] += x->counts[i];
    t->last = NULL;
    topic_free(x);
}

void traffic_fini(struct traffic *t)
{
    MAP_FOREACH(it, struct topic_traffic, x, &t->topics) topic_free(x);
    map_fini(&t->topics);
}
