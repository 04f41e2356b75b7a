/* A record's value is three unsigned varints, the frame's version 1, the type and the type's version 0, and
 * then a message of proto/remote. */
#include "tiered/event.h"
#include "base/hash.h"
#include "base/topic_name.h"
#include "kp/remote_log_segment_metadata_record.h"
#include "kp/remote_log_segment_metadata_snapshot_record.h"
#include "kp/remote_log_segment_metadata_update_record.h"
#include "kp/remote_partition_delete_metadata_record.h"
#include "tiered/tiered_int.h"

#define FRAME_VERSION 1

bool tiered_id_is_valid(const struct tiered_id *id)
{
    struct strbuf why = {0};
    bool valid = topic_name_check(id->topic, &why) == 0 && id->partition >= 0;
    strbuf_fini(&why);
    return valid;
}

bool tiered_event_is_valid(const struct tiered_event *e)
{
    if (!tiered_id_is_valid(&e->id) || (unsigned)e->state > TIERED_DELETE_FINISHED) return false;
    if (e->kind != TIERED_EVENT_NEW) return true;
    for (int32_t i = 1; i < e->epochs_n; i++)
        if (e->epochs[i].epoch <= e->epochs[i - 1].epoch ||
            e->epochs[i].start_offset < e->epochs[i - 1].start_offset)
            return false;
    return e->start_offset >= 0 && e->start_offset <= e->end_offset && e->end_offset < INT64_MAX &&
           e->bytes >= 0 && e->epochs_n > 0;
}

static int new_read(struct kp_reader *r, struct arena *a, struct tiered_event *out)
{
    struct kp_remote_log_segment_metadata_record m;
    if (kp_remote_log_segment_metadata_record_read(r, a, 0, &m)) return ERR_FORMAT;
    const struct kp_remote_log_segment_metadata_record_id_entry *id = &m.remote_log_segment_id;
    struct tiered_epoch *epochs = arena_zalloc(a, (size_t)m.segment_leader_epochs_n, sizeof *epochs);
    for (int32_t i = 0; i < m.segment_leader_epochs_n; i++)
        epochs[i] =
            (struct tiered_epoch){m.segment_leader_epochs[i].leader_epoch, m.segment_leader_epochs[i].offset};
    *out = (struct tiered_event){.kind = TIERED_EVENT_NEW,
                                 .id = {id->topic_id_partition.name, id->topic_id_partition.id,
                                        id->topic_id_partition.partition, id->id},
                                 .broker = m.broker_id,
                                 .time_ms = m.event_timestamp_ms,
                                 .state = (enum tiered_state)m.remote_log_segment_state,
                                 .custom = m.custom_metadata,
                                 .start_offset = m.start_offset,
                                 .end_offset = m.end_offset,
                                 .max_time_ms = m.max_timestamp_ms,
                                 .bytes = m.segment_size_in_bytes,
                                 .epochs = epochs,
                                 .epochs_n = m.segment_leader_epochs_n,
                                 .txn_index_empty = m.txn_index_empty};
    return 0;
}

static int update_read(struct kp_reader *r, struct arena *a, struct tiered_event *out)
{
    struct kp_remote_log_segment_metadata_update_record m;
    if (kp_remote_log_segment_metadata_update_record_read(r, a, 0, &m)) return ERR_FORMAT;
    const struct kp_remote_log_segment_metadata_update_record_id_entry *id = &m.remote_log_segment_id;
    *out = (struct tiered_event){.kind = TIERED_EVENT_UPDATE,
                                 .id = {id->topic_id_partition.name, id->topic_id_partition.id,
                                        id->topic_id_partition.partition, id->id},
                                 .broker = m.broker_id,
                                 .time_ms = m.event_timestamp_ms,
                                 .state = (enum tiered_state)m.remote_log_segment_state,
                                 .custom = m.custom_metadata};
    return 0;
}

int tiered_event_read(struct slice value, struct arena *a, struct tiered_event *out)
{
    struct kp_reader r = kp_reader_of(value);
    struct tiered_event e;
    uint32_t frame = kp_read_uvarint(&r), type = kp_read_uvarint(&r), version = kp_read_uvarint(&r);
    if (r.err || frame != FRAME_VERSION || version != 0) return ERR_FORMAT;
    if (type == KP_REMOTE_PARTITION_DELETE_METADATA_RECORD_KEY ||
        type == KP_REMOTE_LOG_SEGMENT_METADATA_SNAPSHOT_RECORD_KEY) {
        *out = (struct tiered_event){.kind = TIERED_EVENT_OTHER};
        return 0;
    }
    int rc = type == KP_REMOTE_LOG_SEGMENT_METADATA_RECORD_KEY          ? new_read(&r, a, &e)
             : type == KP_REMOTE_LOG_SEGMENT_METADATA_UPDATE_RECORD_KEY ? update_read(&r, a, &e)
                                                                        : ERR_FORMAT;
    if (rc || kp_left(&r) || !tiered_event_is_valid(&e)) return ERR_FORMAT;
    *out = e;
    return 0;
}

static void new_write(const struct tiered_event *e, struct kp_writer *w)
{
    struct arena a = {0};
    struct kp_remote_log_segment_metadata_record m = {
        .remote_log_segment_id = {{e->id.topic, e->id.topic_id, e->id.partition}, e->id.segment},
        .start_offset = e->start_offset,
        .end_offset = e->end_offset,
        .broker_id = e->broker,
        .max_timestamp_ms = e->max_time_ms,
        .event_timestamp_ms = e->time_ms,
        .segment_leader_epochs_n = e->epochs_n,
        .segment_size_in_bytes = e->bytes,
        .custom_metadata = e->custom,
        .remote_log_segment_state = (int8_t)e->state,
        .txn_index_empty = e->txn_index_empty};
    m.segment_leader_epochs = arena_zalloc(&a, (size_t)e->epochs_n, sizeof *m.segment_leader_epochs);
    for (int32_t i = 0; i < e->epochs_n; i++) {
        m.segment_leader_epochs[i].leader_epoch = e->epochs[i].epoch;
        m.segment_leader_epochs[i].offset = e->epochs[i].start_offset;
    }
    kp_remote_log_segment_metadata_record_write(w, 0, &m);
    arena_fini(&a);
}

static void update_write(const struct tiered_event *e, struct kp_writer *w)
{
    struct kp_remote_log_segment_metadata_update_record m = {
        .remote_log_segment_id = {{e->id.topic, e->id.topic_id, e->id.partition}, e->id.segment},
        .broker_id = e->broker,
        .event_timestamp_ms = e->time_ms,
        .custom_metadata = e->custom,
        .remote_log_segment_state = (int8_t)e->state};
    kp_remote_log_segment_metadata_update_record_write(w, 0, &m);
}

void tiered_event_write(const struct tiered_event *e, struct strbuf *out)
{
    struct kp_writer w = {0};
    bool is_new = e->kind == TIERED_EVENT_NEW;
    ASSERT(e->kind != TIERED_EVENT_OTHER);
    kp_write_uvarint(&w, FRAME_VERSION);
    kp_write_uvarint(&w, is_new ? (uint32_t)KP_REMOTE_LOG_SEGMENT_METADATA_RECORD_KEY
                                : (uint32_t)KP_REMOTE_LOG_SEGMENT_METADATA_UPDATE_RECORD_KEY);
    kp_write_uvarint(&w, 0);
    if (is_new) new_write(e, &w);
    else update_write(e, &w);
    strbuf_add_slice(out, kp_writer_slice(&w));
    kp_writer_fini(&w);
}

/* Java's Long.hashCode. */
static uint32_t half_hash(const uint8_t *half)
{
    return load_be32(half) ^ load_be32(half + 4);
}

/* As Kafka's RemoteLogMetadataTopicPartitioner. */
int32_t tiered_event_partition(struct uuid topic_id, int32_t partition, int32_t partitions_n)
{
    uint8_t key[4];
    ASSERT(partitions_n > 0);
    store_be32(key,
               ((31 + half_hash(topic_id.b + 8)) * 31 + half_hash(topic_id.b)) * 31 + (uint32_t)partition);
    return (int32_t)(murmur2(key, sizeof key) & INT32_MAX) % partitions_n;
}
