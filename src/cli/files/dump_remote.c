/* Records of __remote_log_metadata, as the toString methods of Kafka's classes print them. */
#include "files/dump_log.h"
#include "kp/remote_partition_delete_metadata_record.h"
#include "tiered/event.h"

static void partition_print(struct uuid topic_id, struct slice topic, int32_t partition, struct strbuf *out)
{
    char id[UUID_TEXT_BYTES];
    uuid_format(topic_id, id);
    strbuf_printf(out, "%s:%.*s-%d", id, (int)topic.n, (const char *)topic.p, partition);
}

static void id_print(const struct tiered_id *id, struct strbuf *out)
{
    char segment[UUID_TEXT_BYTES];
    uuid_format(id->segment, segment);
    strbuf_add_cstr(out, "remoteLogSegmentId=RemoteLogSegmentId{topicIdPartition=");
    partition_print(id->topic_id, id->topic, id->partition, out);
    strbuf_printf(out, ", id=%s}", segment);
}

static void state_print(const struct tiered_event *e, struct strbuf *out)
{
    static const char *const states[] = {"COPY_SEGMENT_STARTED", "COPY_SEGMENT_FINISHED",
                                         "DELETE_SEGMENT_STARTED", "DELETE_SEGMENT_FINISHED"};
    if (e->custom.p) strbuf_printf(out, ", customMetadata=Optional[CustomMetadata{%zu bytes}]", e->custom.n);
    else strbuf_add_cstr(out, ", customMetadata=Optional.empty");
    strbuf_printf(out, ", state=%s", states[e->state]);
}

static void new_print(const struct tiered_event *e, struct strbuf *out)
{
    strbuf_add_cstr(out, "RemoteLogSegmentMetadata{");
    id_print(&e->id, out);
    strbuf_printf(
        out, ", startOffset=%lld, endOffset=%lld, brokerId=%d, maxTimestampMs=%lld, eventTimestampMs=%lld",
        (long long)e->start_offset, (long long)e->end_offset, e->broker, (long long)e->max_time_ms,
        (long long)e->time_ms);
    for (int32_t i = 0; i < e->epochs_n; i++)
        strbuf_printf(out, "%s%d=%lld", i ? ", " : ", segmentLeaderEpochs={", e->epochs[i].epoch,
                      (long long)e->epochs[i].start_offset);
    strbuf_printf(out, "}, segmentSizeInBytes=%d", e->bytes);
    state_print(e, out);
    strbuf_printf(out, ", txnIdxEmpty=%s}", e->txn_index_empty ? "true" : "false");
}

static void update_print(const struct tiered_event *e, struct strbuf *out)
{
    strbuf_add_cstr(out, "RemoteLogSegmentMetadataUpdate{");
    id_print(&e->id, out);
    state_print(e, out);
    strbuf_printf(out, ", eventTimestampMs=%lld, brokerId=%d}", (long long)e->time_ms, e->broker);
}

static bool deletion_print(struct slice value, struct arena *a, struct strbuf *out)
{
    static const char *const states[] = {"MARKED", "STARTED", "FINISHED"};
    struct kp_reader r = kp_reader_of(value);
    struct kp_remote_partition_delete_metadata_record m;
    kp_read_uvarint(&r); /* tiered_event_read has checked both versions */
    uint32_t type = kp_read_uvarint(&r);
    kp_read_uvarint(&r);
    if (type != KP_REMOTE_PARTITION_DELETE_METADATA_RECORD_KEY ||
        kp_remote_partition_delete_metadata_record_read(&r, a, 0, &m) ||
        (uint8_t)m.remote_partition_delete_state >= NELEMS(states))
        return false;
    strbuf_add_cstr(out, "RemotePartitionDeleteMetadata{topicPartition=");
    partition_print(m.topic_id_partition.id, m.topic_id_partition.name, m.topic_id_partition.partition, out);
    strbuf_printf(out, ", state=DELETE_PARTITION_%s, eventTimestampMs=%lld, brokerId=%d}",
                  states[m.remote_partition_delete_state], (long long)m.event_timestamp_ms, m.broker_id);
    return true;
}

bool dump_remote(struct slice value, struct strbuf *out)
{
    struct arena a = {0};
    struct tiered_event e;
    bool valid = tiered_event_read(value, &a, &e) == 0;
    if (valid && e.kind == TIERED_EVENT_NEW) new_print(&e, out);
    else if (valid && e.kind == TIERED_EVENT_UPDATE) update_print(&e, out);
    else if (valid) valid = deletion_print(value, &a, out);
    arena_fini(&a);
    return valid;
}
