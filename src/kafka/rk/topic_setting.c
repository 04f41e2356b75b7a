#include "rk/topic_setting.h"
#include "base/text.h"

/* The result lies in the event. */
static const char *setting_find(rd_kafka_event_t *event, const char *name)
{
    const rd_kafka_DescribeConfigs_result_t *result =
        event && !rd_kafka_event_error(event) ? rd_kafka_event_DescribeConfigs_result(event) : NULL;
    size_t n = 0;
    const rd_kafka_ConfigResource_t **topics =
        result ? rd_kafka_DescribeConfigs_result_resources(result, &n) : NULL;
    if (!n || rd_kafka_ConfigResource_error(*topics)) return NULL;

    const rd_kafka_ConfigEntry_t **settings = rd_kafka_ConfigResource_configs(*topics, &n);
    for (size_t i = 0; i < n; i++)
        if (strcmp(rd_kafka_ConfigEntry_name(settings[i]), name) == 0)
            return rd_kafka_ConfigEntry_value(settings[i]);
    return NULL;
}

bool rk_topic_batch_bytes_max(rd_kafka_t *rk, const char *topic, int wait_ms, int64_t *out)
{
    rd_kafka_ConfigResource_t *resource = rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic);
    if (!resource) return false;
    rd_kafka_queue_t *results = rd_kafka_queue_new(rk);
    rd_kafka_DescribeConfigs(rk, &resource, 1, NULL, results);
    rd_kafka_event_t *event = rd_kafka_queue_poll(results, wait_ms);
    int64_t segment_bytes;
    bool found = text_i64(slice_cstr(setting_find(event, "max.message.bytes")), out);
    if (found && text_i64(slice_cstr(setting_find(event, "segment.bytes")), &segment_bytes))
        *out = min_i64(*out, segment_bytes);
    rd_kafka_event_destroy(event);
    rd_kafka_queue_destroy(results);
    rd_kafka_ConfigResource_destroy(resource);
    return found;
}
