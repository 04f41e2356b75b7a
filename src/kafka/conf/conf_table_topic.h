/* The columns are told in conf_table.h. */
#ifndef MOLDAU_CONF_TABLE_TOPIC_H
#define MOLDAU_CONF_TABLE_TOPIC_H

/* clang-format off */
/* Settings of one topic. */
#define CONF_TABLE_TOPIC(X) \
    X(TOPIC_CLEANUP_POLICY, "cleanup.policy", LIST, "delete", LIST("compact, delete"), TOPIC, EFFECT, "How old segments are cleaned up: delete drops them when retention expires, compact keeps the newest record of each key; both may be given, and an empty list keeps everything.") \
    X(TOPIC_COMPRESSION_TYPE, "compression.type", STRING, "producer", ONE_OF("uncompressed, zstd, lz4, snappy, gzip, producer"), TOPIC, EFFECT, "Codec in which batches are stored, regardless of the producer's choice: gzip, snappy, lz4, zstd or uncompressed; producer leaves them as they were sent.") \
    X(TOPIC_COMPRESSION_GZIP_LEVEL, "compression.gzip.level", INT, "-1", GZIP_LEVEL, TOPIC, EFFECT, "Compression level when the broker compresses with gzip; -1 is the library's default.") \
    X(TOPIC_COMPRESSION_LZ4_LEVEL, "compression.lz4.level", INT, "9", RANGE(1, 17), TOPIC, EFFECT, "Compression level when the broker compresses with lz4.") \
    X(TOPIC_COMPRESSION_ZSTD_LEVEL, "compression.zstd.level", INT, "3", RANGE(-131072, 22), TOPIC, EFFECT, "Compression level when the broker compresses with zstd.") \
    X(TOPIC_DELETE_RETENTION_MS, "delete.retention.ms", LONG, "86400000", MIN(0), TOPIC, EFFECT, "How long compaction retains delete markers (tombstones) and transaction markers, so that a slow consumer still sees them.") \
    X(TOPIC_ERRORS_DEADLETTERQUEUE_GROUP_ENABLE, "errors.deadletterqueue.group.enable", BOOLEAN, "false", ANY, TOPIC, EFFECT, "Whether share groups may write their dead letters to this topic.") \
    X(TOPIC_FILE_DELETE_DELAY_MS, "file.delete.delay.ms", LONG, "60000", MIN(0), TOPIC, EFFECT, "Delay before the files of a deleted segment are removed from disk.") \
    X(TOPIC_FLUSH_MESSAGES, "flush.messages", LONG, "9223372036854775807", MIN(1), TOPIC, EFFECT, "Number of messages after which a partition's log is flushed to disk (fsync).") \
    X(TOPIC_FLUSH_MS, "flush.ms", LONG, "9223372036854775807", MIN(0), TOPIC, EFFECT, "Maximum time until a message is flushed to disk (fsync).") \
    X(TOPIC_FOLLOWER_REPLICATION_THROTTLED_REPLICAS, "follower.replication.throttled.replicas", LIST, "", THROTTLED, TOPIC, EFFECT, "Replicas whose replication is throttled on the follower side, as partition:broker pairs, or * for all.") \
    X(TOPIC_INDEX_INTERVAL_BYTES, "index.interval.bytes", INT, "4096", MIN(0), TOPIC, EFFECT, "Bytes of messages between entries of the offset index; a smaller value makes lookups faster and the index larger.") \
    X(TOPIC_INTERNAL_SEGMENT_BYTES, "internal.segment.bytes", INT, NULL, ANY, TOPIC, EFFECT | HIDDEN, "Segment size without the lower limit, for tests.") \
    X(TOPIC_LEADER_REPLICATION_THROTTLED_REPLICAS, "leader.replication.throttled.replicas", LIST, "", THROTTLED, TOPIC, EFFECT, "Replicas whose replication is throttled on the leader side, as partition:broker pairs, or * for all.") \
    X(TOPIC_LOCAL_RETENTION_BYTES, "local.retention.bytes", LONG, "-2", MIN(-2), TOPIC, EFFECT, "With tiered storage, size to which a partition is retained on local disks before its segments are deleted there; -2 follows retention.bytes.") \
    X(TOPIC_LOCAL_RETENTION_MS, "local.retention.ms", LONG, "-2", MIN(-2), TOPIC, EFFECT, "With tiered storage, how long segments are retained on local disks before they are deleted there; -2 follows retention.ms.") \
    X(TOPIC_MAX_COMPACTION_LAG_MS, "max.compaction.lag.ms", LONG, "9223372036854775807", MIN(1), TOPIC, EFFECT, "Maximum time a message may stay uncompacted; older ones are compacted regardless of min.cleanable.dirty.ratio.") \
    X(TOPIC_MAX_DECOMPRESSED_MESSAGE_BYTES, "max.decompressed.message.bytes", INT, "2147483639", RANGE(1, 2147483639), TOPIC, EFFECT, "Maximum size, after decompression, of one record in a compressed batch from a producer; larger ones are rejected.") \
    X(TOPIC_MAX_MESSAGE_BYTES, "max.message.bytes", INT, "1048588", MIN(0), TOPIC, EFFECT, "Maximum record batch that a producer may send, in bytes as it is on the wire, after compression; larger ones are rejected.") \
    X(TOPIC_MESSAGE_TIMESTAMP_AFTER_MAX_MS, "message.timestamp.after.max.ms", LONG, "3600000", MIN(0), TOPIC, EFFECT, "How far in the future, by the broker's clock, the timestamp of a message may be before it is rejected.") \
    X(TOPIC_MESSAGE_TIMESTAMP_BEFORE_MAX_MS, "message.timestamp.before.max.ms", LONG, "9223372036854775807", MIN(0), TOPIC, EFFECT, "How far in the past, by the broker's clock, the timestamp of a message may be before it is rejected.") \
    X(TOPIC_MESSAGE_TIMESTAMP_TYPE, "message.timestamp.type", STRING, "CreateTime", ONE_OF("CreateTime, LogAppendTime"), TOPIC, EFFECT, "Source of message timestamps: the producer's clock (CreateTime) or the broker's clock at append time (LogAppendTime).") \
    X(TOPIC_MIN_CLEANABLE_DIRTY_RATIO, "min.cleanable.dirty.ratio", DOUBLE, "0.5", RANGE(0, 1), TOPIC, EFFECT, "Fraction of a log that must be dirty (not compacted yet) before the log cleaner compacts it; a lower ratio wastes less disk and cleans more often.") \
    X(TOPIC_MIN_COMPACTION_LAG_MS, "min.compaction.lag.ms", LONG, "0", MIN(0), TOPIC, EFFECT, "Minimum time a message stays uncompacted.") \
    X(TOPIC_MIN_INSYNC_REPLICAS, "min.insync.replicas", INT, "1", MIN(1), TOPIC, EFFECT, "How many replicas must be in sync (ISR), the leader among them, for a write with acks=all to be accepted.") \
    X(TOPIC_PREALLOCATE, "preallocate", BOOLEAN, "false", ANY, TOPIC, NONE(PREALLOCATION), "Preallocates the file of a new segment on disk, at its full size.") \
    X(TOPIC_REMOTE_COPY_LAG_BYTES, "remote.copy.lag.bytes", LONG, "-1", MIN(-1), TOPIC, EFFECT, "With tiered storage, bytes of newer data after which a segment is copied; -1 follows the local retention.") \
    X(TOPIC_REMOTE_COPY_LAG_MS, "remote.copy.lag.ms", LONG, "0", MIN(-1), TOPIC, EFFECT, "With tiered storage, age at which a segment is copied; -1 follows the local retention.") \
    X(TOPIC_REMOTE_LOG_COPY_DISABLE, "remote.log.copy.disable", BOOLEAN, "false", ANY, TOPIC, EFFECT, "Stops copying segments to remote (tiered) storage; existing remote data stays readable.") \
    X(TOPIC_REMOTE_LOG_DELETE_ON_DISABLE, "remote.log.delete.on.disable", BOOLEAN, "false", ANY, TOPIC, EFFECT, "When remote (tiered) storage is disabled for the topic, deletes its remote data.") \
    X(TOPIC_REMOTE_LOG_MSK_DISABLE_POLICY, "remote.log.msk.disable.policy", STRING, NULL, ONE_OF("Delete"), TOPIC, EFFECT | HIDDEN, "With moldau.remote.topic.rules=msk, Delete allows disabling remote (tiered) storage for the topic, and deletes its remote data.") \
    X(TOPIC_REMOTE_STORAGE_ENABLE, "remote.storage.enable", BOOLEAN, "false", ANY, TOPIC, EFFECT, "Enables remote (tiered) storage: closed segments are copied there.") \
    X(TOPIC_RETENTION_BYTES, "retention.bytes", LONG, "-1", ANY, TOPIC, EFFECT, "Maximum size retained per partition before the oldest segments are deleted; -1 for no limit.") \
    X(TOPIC_RETENTION_MS, "retention.ms", LONG, "604800000", MIN(-1), TOPIC, EFFECT, "How long messages are retained: older segments are deleted; -1 keeps them forever.") \
    X(TOPIC_SEGMENT_BYTES, "segment.bytes", INT, "1073741824", MIN(1048576), TOPIC, EFFECT, "Size of a segment file at which a partition's log rolls to a new one; retention and compaction operate on whole, closed segments.") \
    X(TOPIC_SEGMENT_INDEX_BYTES, "segment.index.bytes", INT, "10485760", MIN(4), TOPIC, EFFECT, "Maximum size of the index files that map offsets and timestamps to positions in a segment.") \
    X(TOPIC_SEGMENT_JITTER_MS, "segment.jitter.ms", LONG, "0", MIN(0), TOPIC, EFFECT, "Maximum random jitter subtracted from segment.ms, so that not all partitions roll at once.") \
    X(TOPIC_SEGMENT_MS, "segment.ms", LONG, "604800000", MIN(1), TOPIC, EFFECT, "Age at which a partition's log rolls to a new segment even if the old one is not full, so that retention can delete or compact it.") \
    X(TOPIC_UNCLEAN_LEADER_ELECTION_ENABLE, "unclean.leader.election.enable", BOOLEAN, "false", ANY, TOPIC, EFFECT, "Whether an out-of-sync replica may be elected leader when no replica is in sync (ISR), which can lose acknowledged data.")

/* Settings of one consumer, share or streams group. */
#define CONF_TABLE_PERGROUP(X) \
    X(PERGROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS, "consumer.assignment.interval.ms", INT, "1000", MIN(0), GROUP, EFFECT, "Minimum time between assignments of this consumer group. Unless it is set, moldau does not wait.") \
    X(PERGROUP_CONSUMER_ASSIGNOR_OFFLOAD_ENABLE, "consumer.assignor.offload.enable", BOOLEAN, "true", ANY, GROUP, NONE(THREADS) | HIDDEN, "Whether a background thread computes the assignments of this consumer group.") \
    X(PERGROUP_CONSUMER_HEARTBEAT_INTERVAL_MS, "consumer.heartbeat.interval.ms", INT, "5000", MIN(1), GROUP, EFFECT, "How often members of this consumer group send a heartbeat.") \
    X(PERGROUP_CONSUMER_SESSION_TIMEOUT_MS, "consumer.session.timeout.ms", INT, "45000", MIN(1), GROUP, EFFECT, "A member of this consumer group is removed after this long without a heartbeat.") \
    X(PERGROUP_ERRORS_DEADLETTERQUEUE_COPY_RECORD_ENABLE, "errors.deadletterqueue.copy.record.enable", BOOLEAN, "false", ANY, GROUP, EFFECT, "Whether this share group's dead letters contain the original key and value, or only headers that name the record.") \
    X(PERGROUP_ERRORS_DEADLETTERQUEUE_TOPIC_NAME, "errors.deadletterqueue.topic.name", STRING, "", ANY, GROUP, EFFECT, "Topic for records that this share group rejects or gives up; empty for none.") \
    X(PERGROUP_SHARE_ASSIGNMENT_INTERVAL_MS, "share.assignment.interval.ms", INT, "1000", MIN(0), GROUP, EFFECT, "Minimum time between assignments of this share group. Unless it is set, moldau does not wait.") \
    X(PERGROUP_SHARE_AUTO_OFFSET_RESET, "share.auto.offset.reset", STRING, "latest", OFFSET_RESET, GROUP, EFFECT, "Where this share group begins: earliest, latest, or by_duration: and an ISO 8601 duration.") \
    X(PERGROUP_SHARE_DELIVERY_COUNT_LIMIT, "share.delivery.count.limit", INT, "5", MIN(2), GROUP, EFFECT, "Maximum number of delivery attempts for a record in this share group.") \
    X(PERGROUP_SHARE_ASSIGNOR_OFFLOAD_ENABLE, "share.assignor.offload.enable", BOOLEAN, "true", ANY, GROUP, NONE(THREADS) | HIDDEN, "Whether a background thread computes the assignments of this share group.") \
    X(PERGROUP_SHARE_HEARTBEAT_INTERVAL_MS, "share.heartbeat.interval.ms", INT, "5000", MIN(1), GROUP, EFFECT, "How often members of this share group send a heartbeat.") \
    X(PERGROUP_SHARE_ISOLATION_LEVEL, "share.isolation.level", STRING, "read_uncommitted", ONE_OF("read_committed, read_uncommitted"), GROUP, EFFECT, "Whether this share group sees open and aborted transactions.") \
    X(PERGROUP_SHARE_PARTITION_MAX_RECORD_LOCKS, "share.partition.max.record.locks", INT, "2000", MIN(100), GROUP, EFFECT, "Records of one partition this share group may have in flight.") \
    X(PERGROUP_SHARE_RECORD_LOCK_DURATION_MS, "share.record.lock.duration.ms", INT, "30000", MIN(1000), GROUP, EFFECT, "How long this share group holds a record for the consumer it was given to.") \
    X(PERGROUP_SHARE_RENEW_ACKNOWLEDGE_ENABLE, "share.renew.acknowledge.enable", BOOLEAN, "true", ANY, GROUP, EFFECT, "Consumers of this share group may renew the lock of a record.") \
    X(PERGROUP_SHARE_SESSION_TIMEOUT_MS, "share.session.timeout.ms", INT, "45000", MIN(1), GROUP, EFFECT, "A member of this share group is removed after this long without a heartbeat.") \
    X(PERGROUP_STREAMS_ASSIGNMENT_INTERVAL_MS, "streams.assignment.interval.ms", INT, "1000", MIN(0), GROUP, EFFECT, "Minimum time between assignments of this streams group.") \
    X(PERGROUP_STREAMS_ASSIGNOR_OFFLOAD_ENABLE, "streams.assignor.offload.enable", BOOLEAN, "true", ANY, GROUP, NONE(THREADS) | HIDDEN, "Whether a background thread computes the assignments of this streams group.") \
    X(PERGROUP_STREAMS_HEARTBEAT_INTERVAL_MS, "streams.heartbeat.interval.ms", INT, "5000", MIN(1), GROUP, EFFECT, "How often members of this streams group send a heartbeat.") \
    X(PERGROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS, "streams.initial.rebalance.delay.ms", INT, "3000", MIN(0), GROUP, EFFECT, "How long the first assignment of this streams group waits for more members.") \
    X(PERGROUP_STREAMS_NUM_STANDBY_REPLICAS, "streams.num.standby.replicas", INT, "0", MIN(0), GROUP, EFFECT, "Number of standby replicas of each stateful task of this streams group.") \
    X(PERGROUP_STREAMS_ACCEPTABLE_RECOVERY_LAG, "streams.acceptable.recovery.lag", LONG, "10000", MIN(0), GROUP, EFFECT | HIDDEN, "Maximum changelog lag at which a member of this streams group counts as caught up with a task.") \
    X(PERGROUP_STREAMS_NUM_WARMUP_REPLICAS, "streams.num.warmup.replicas", INT, "2", MIN(0), GROUP, NONE(WARMUP) | HIDDEN, "Maximum number of warm-up tasks of this streams group.") \
    X(PERGROUP_STREAMS_RACK_AWARE_ASSIGNMENT_TAGS, "streams.rack.aware.assignment.tags", LIST, "", LIST(NULL), GROUP, EFFECT, "Client tags that members of this streams group should set. Members without them get a warning; the assignor ignores tags.") \
    X(PERGROUP_STREAMS_TASK_OFFSET_INTERVAL_MS, "streams.task.offset.interval.ms", INT, "60000", MIN(1), GROUP, EFFECT | HIDDEN, "How often members of this streams group report their changelog offsets.") \
    X(PERGROUP_STREAMS_ASSIGNOR_NAME, "streams.assignor.name", STRING, NULL, ANY, GROUP, EFFECT, "Task assignor of this streams group, one of group.streams.assignors.") \
    X(PERGROUP_STREAMS_SESSION_TIMEOUT_MS, "streams.session.timeout.ms", INT, "45000", MIN(1), GROUP, EFFECT, "A member of this streams group is removed after this long without a heartbeat.")

/* Settings of one client metrics subscription. */
#define CONF_TABLE_CLIENT_METRICS(X) \
    X(CLIENT_METRICS_INTERVAL_MS, "interval.ms", INT, "300000", RANGE(100, 3600000), CLIENT_METRICS, EFFECT, "How often the matching clients push their metrics.") \
    X(CLIENT_METRICS_MATCH, "match", LIST, "", MATCH, CLIENT_METRICS, EFFECT, "The clients to collect metrics from, as selector=regular expression; empty for all.") \
    X(CLIENT_METRICS_METRICS, "metrics", LIST, "", LIST(NULL), CLIENT_METRICS, EFFECT, "Prefixes of the metrics asked for; * for all, empty for none.")
/* clang-format on */

#endif
