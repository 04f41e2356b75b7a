/* The columns are told in conf_table.h. */
#ifndef MOLDAU_CONF_TABLE_GROUP_H
#define MOLDAU_CONF_TABLE_GROUP_H

/* clang-format off */
/* Settings of groups, committed offsets, share groups, transactions. */
#define CONF_TABLE_GROUP(X) \
    X(GROUP_COORDINATOR_REBALANCE_PROTOCOLS, "group.coordinator.rebalance.protocols", LIST, "classic,consumer,streams", LIST_SOME("consumer, classic, share, streams"), READ_ONLY, EFFECT, "Group protocols this broker serves.") \
    X(GROUP_COORDINATOR_THREADS, "group.coordinator.threads", INT, "4", MIN(1), READ_ONLY, NONE(THREADS), "Number of threads in the group coordinator.") \
    X(GROUP_COORDINATOR_BACKGROUND_THREADS, "group.coordinator.background.threads", INT, "2", MIN(1), READ_ONLY, NONE(THREADS), "Number of threads in the group coordinator for slow work.") \
    X(GROUP_COORDINATOR_APPEND_LINGER_MS, "group.coordinator.append.linger.ms", INT, "-1", MIN(-1), READ_ONLY, NONE(BUFFERS), "How long the group coordinator batches records; -1 is automatic, 0 writes immediately.") \
    X(GROUP_COORDINATOR_CACHED_BUFFER_MAX_BYTES, "group.coordinator.cached.buffer.max.bytes", INT, "1048588", MIN(524288), CLUSTER, NONE(BUFFERS), "Maximum write buffer the group coordinator keeps for reuse.") \
    X(GROUP_INITIAL_REBALANCE_DELAY_MS, "group.initial.rebalance.delay.ms", INT, "3000", ANY, READ_ONLY, EFFECT, "How long the first rebalance of an empty classic group waits for more members.") \
    X(GROUP_MIN_SESSION_TIMEOUT_MS, "group.min.session.timeout.ms", INT, "6000", ANY, READ_ONLY, EFFECT, "Minimum session timeout a classic member may request.") \
    X(GROUP_MAX_SESSION_TIMEOUT_MS, "group.max.session.timeout.ms", INT, "1800000", ANY, READ_ONLY, EFFECT, "Maximum session timeout a classic member may request.") \
    X(GROUP_MAX_SIZE, "group.max.size", INT, "2147483647", MIN(1), READ_ONLY, EFFECT, "Maximum number of members of a classic group.") \
    X(GROUP_CONSUMER_SESSION_TIMEOUT_MS, "group.consumer.session.timeout.ms", INT, "45000", MIN(1), READ_ONLY, EFFECT, "A member of a consumer group is removed after this long without a heartbeat.") \
    X(GROUP_CONSUMER_MIN_SESSION_TIMEOUT_MS, "group.consumer.min.session.timeout.ms", INT, "45000", MIN(1), READ_ONLY, EFFECT, "Minimum session timeout allowed for a consumer group.") \
    X(GROUP_CONSUMER_MAX_SESSION_TIMEOUT_MS, "group.consumer.max.session.timeout.ms", INT, "60000", MIN(1), READ_ONLY, EFFECT, "Maximum session timeout allowed for a consumer group.") \
    X(GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS, "group.consumer.heartbeat.interval.ms", INT, "5000", MIN(1), READ_ONLY, EFFECT, "How often members of consumer groups send a heartbeat.") \
    X(GROUP_CONSUMER_MIN_HEARTBEAT_INTERVAL_MS, "group.consumer.min.heartbeat.interval.ms", INT, "5000", MIN(1), READ_ONLY, EFFECT, "Minimum heartbeat interval allowed for a consumer group.") \
    X(GROUP_CONSUMER_MAX_HEARTBEAT_INTERVAL_MS, "group.consumer.max.heartbeat.interval.ms", INT, "15000", MIN(1), READ_ONLY, EFFECT, "Maximum heartbeat interval allowed for a consumer group.") \
    X(GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS, "group.consumer.assignment.interval.ms", INT, "1000", MIN(0), CLUSTER, EFFECT, "Minimum time between assignments of a consumer group. Unless it is set, moldau does not wait.") \
    X(GROUP_CONSUMER_MIN_ASSIGNMENT_INTERVAL_MS, "group.consumer.min.assignment.interval.ms", INT, "0", MIN(0), READ_ONLY, EFFECT, "Minimum assignment interval allowed for a consumer group.") \
    X(GROUP_CONSUMER_MAX_ASSIGNMENT_INTERVAL_MS, "group.consumer.max.assignment.interval.ms", INT, "15000", MIN(0), READ_ONLY, EFFECT, "Maximum assignment interval allowed for a consumer group.") \
    X(GROUP_CONSUMER_ASSIGNOR_OFFLOAD_ENABLE, "group.consumer.assignor.offload.enable", BOOLEAN, "true", ANY, CLUSTER, NONE(THREADS) | HIDDEN, "Whether a background thread computes the assignments of consumer groups.") \
    X(GROUP_CONSUMER_MAX_SIZE, "group.consumer.max.size", INT, "2147483647", MIN(1), READ_ONLY, EFFECT, "Maximum number of members of a consumer group.") \
    X(GROUP_CONSUMER_ASSIGNORS, "group.consumer.assignors", LIST, "uniform,range", LIST_SOME(NULL), READ_ONLY, EFFECT, "Assignors of consumer groups; the first is the default.") \
    X(GROUP_CONSUMER_MIGRATION_POLICY, "group.consumer.migration.policy", STRING, "bidirectional", ONE_OF_NOCASE("DISABLED, DOWNGRADE, UPGRADE, BIDIRECTIONAL"), READ_ONLY, EFFECT, "Whether groups may move between the classic and the consumer protocol.") \
    X(GROUP_CONSUMER_REGEX_REFRESH_INTERVAL_MS, "group.consumer.regex.refresh.interval.ms", INT, "600000", MIN(10000), READ_ONLY, EFFECT | HIDDEN, "How often the regular expressions of consumer groups are matched again.") \
    X(GROUP_SHARE_SESSION_TIMEOUT_MS, "group.share.session.timeout.ms", INT, "45000", MIN(1), READ_ONLY, EFFECT, "A member of a share group is removed after this long without a heartbeat.") \
    X(GROUP_SHARE_MIN_SESSION_TIMEOUT_MS, "group.share.min.session.timeout.ms", INT, "45000", MIN(1), READ_ONLY, EFFECT, "Minimum session timeout allowed for a share group.") \
    X(GROUP_SHARE_MAX_SESSION_TIMEOUT_MS, "group.share.max.session.timeout.ms", INT, "60000", MIN(1), READ_ONLY, EFFECT, "Maximum session timeout allowed for a share group.") \
    X(GROUP_SHARE_HEARTBEAT_INTERVAL_MS, "group.share.heartbeat.interval.ms", INT, "5000", MIN(1), READ_ONLY, EFFECT, "How often members of share groups send a heartbeat.") \
    X(GROUP_SHARE_MIN_HEARTBEAT_INTERVAL_MS, "group.share.min.heartbeat.interval.ms", INT, "5000", MIN(1), READ_ONLY, EFFECT, "Minimum heartbeat interval allowed for a share group.") \
    X(GROUP_SHARE_MAX_HEARTBEAT_INTERVAL_MS, "group.share.max.heartbeat.interval.ms", INT, "15000", MIN(1), READ_ONLY, EFFECT, "Maximum heartbeat interval allowed for a share group.") \
    X(GROUP_SHARE_ASSIGNMENT_INTERVAL_MS, "group.share.assignment.interval.ms", INT, "1000", MIN(0), CLUSTER, EFFECT, "Minimum time between assignments of a share group. Unless it is set, moldau does not wait.") \
    X(GROUP_SHARE_MIN_ASSIGNMENT_INTERVAL_MS, "group.share.min.assignment.interval.ms", INT, "0", MIN(0), READ_ONLY, EFFECT, "Minimum assignment interval allowed for a share group.") \
    X(GROUP_SHARE_MAX_ASSIGNMENT_INTERVAL_MS, "group.share.max.assignment.interval.ms", INT, "15000", MIN(0), READ_ONLY, EFFECT, "Maximum assignment interval allowed for a share group.") \
    X(GROUP_SHARE_ASSIGNOR_OFFLOAD_ENABLE, "group.share.assignor.offload.enable", BOOLEAN, "true", ANY, CLUSTER, NONE(THREADS) | HIDDEN, "Whether a background thread computes the assignments of share groups.") \
    X(GROUP_SHARE_MAX_SIZE, "group.share.max.size", INT, "200", RANGE(1, 1000), READ_ONLY, EFFECT, "Maximum number of members of a share group.") \
    X(GROUP_SHARE_MAX_SHARE_SESSIONS, "group.share.max.share.sessions", INT, "2000", MIN(1), READ_ONLY, EFFECT, "Share sessions that the broker caches.") \
    X(GROUP_SHARE_ASSIGNORS, "group.share.assignors", LIST, "simple", LIST_SOME(NULL), READ_ONLY, EFFECT, "Assignors of share groups; the first is the default.") \
    X(GROUP_SHARE_DELIVERY_COUNT_LIMIT, "group.share.delivery.count.limit", INT, "5", RANGE(2, 10), READ_ONLY, EFFECT, "Maximum number of delivery attempts for a record in a share group.") \
    X(GROUP_SHARE_MIN_DELIVERY_COUNT_LIMIT, "group.share.min.delivery.count.limit", INT, "2", RANGE(2, 5), READ_ONLY, EFFECT, "Minimum delivery count limit allowed for a share group.") \
    X(GROUP_SHARE_MAX_DELIVERY_COUNT_LIMIT, "group.share.max.delivery.count.limit", INT, "10", RANGE(5, 25), READ_ONLY, EFFECT, "Maximum delivery count limit allowed for a share group.") \
    X(GROUP_SHARE_RECORD_LOCK_DURATION_MS, "group.share.record.lock.duration.ms", INT, "30000", RANGE(1000, 3600000), READ_ONLY, EFFECT, "How long a share group holds a record for the consumer it was given to.") \
    X(GROUP_SHARE_MIN_RECORD_LOCK_DURATION_MS, "group.share.min.record.lock.duration.ms", INT, "15000", RANGE(1000, 30000), READ_ONLY, EFFECT, "Minimum lock duration allowed for a share group.") \
    X(GROUP_SHARE_MAX_RECORD_LOCK_DURATION_MS, "group.share.max.record.lock.duration.ms", INT, "60000", RANGE(30000, 3600000), READ_ONLY, EFFECT, "Maximum lock duration allowed for a share group.") \
    X(GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS, "group.share.partition.max.record.locks", INT, "2000", RANGE(100, 10000), READ_ONLY, EFFECT, "Records of one partition a share group may have in flight.") \
    X(GROUP_SHARE_MIN_PARTITION_MAX_RECORD_LOCKS, "group.share.min.partition.max.record.locks", INT, "100", RANGE(100, 2000), READ_ONLY, EFFECT, "Minimum limit of records in flight allowed for a share group.") \
    X(GROUP_SHARE_MAX_PARTITION_MAX_RECORD_LOCKS, "group.share.max.partition.max.record.locks", INT, "4000", RANGE(2000, 10000), READ_ONLY, EFFECT, "Maximum limit of records in flight allowed for a share group.") \
    X(GROUP_SHARE_INITIALIZE_RETRY_INTERVAL_MS, "group.share.initialize.retry.interval.ms", INT, "30000", MIN(1), READ_ONLY, EFFECT | HIDDEN, "Delay before retrying a failed initialization of share state.") \
    X(GROUP_SHARE_PERSISTER_CLASS_NAME, "group.share.persister.class.name", STRING, "org.apache.kafka.server.share.persister.DefaultStatePersister", ANY, READ_ONLY, NONE(JAVA) | HIDDEN, "Java class that stores the state of share groups.") \
    X(GROUP_SHARE_DLQ_MANAGER_CLASS_NAME, "group.share.dlq.manager.class.name", STRING, "org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager", ANY, READ_ONLY, NONE(JAVA) | HIDDEN, "Java class that writes the dead letters of share groups.") \
    X(ERRORS_DEADLETTERQUEUE_AUTO_CREATE_TOPICS_ENABLE, "errors.deadletterqueue.auto.create.topics.enable", BOOLEAN, "false", ANY, CLUSTER, EFFECT, "Whether a share group's dead-letter topic is created if it does not exist.") \
    X(ERRORS_DEADLETTERQUEUE_TOPIC_NAME_PREFIX, "errors.deadletterqueue.topic.name.prefix", STRING, "dlq.", ANY, CLUSTER, EFFECT, "Required prefix of share groups' dead-letter topics; empty allows any name.") \
    X(GROUP_STREAMS_SESSION_TIMEOUT_MS, "group.streams.session.timeout.ms", INT, "45000", MIN(1), READ_ONLY, EFFECT, "A member of a streams group is removed after this long without a heartbeat.") \
    X(GROUP_STREAMS_MIN_SESSION_TIMEOUT_MS, "group.streams.min.session.timeout.ms", INT, "45000", MIN(1), READ_ONLY, EFFECT, "Minimum session timeout allowed for a streams group.") \
    X(GROUP_STREAMS_MAX_SESSION_TIMEOUT_MS, "group.streams.max.session.timeout.ms", INT, "60000", MIN(1), READ_ONLY, EFFECT, "Maximum session timeout allowed for a streams group.") \
    X(GROUP_STREAMS_HEARTBEAT_INTERVAL_MS, "group.streams.heartbeat.interval.ms", INT, "5000", MIN(1), READ_ONLY, EFFECT, "How often members of streams groups send a heartbeat.") \
    X(GROUP_STREAMS_MIN_HEARTBEAT_INTERVAL_MS, "group.streams.min.heartbeat.interval.ms", INT, "5000", MIN(1), READ_ONLY, EFFECT, "Minimum heartbeat interval allowed for a streams group.") \
    X(GROUP_STREAMS_MAX_HEARTBEAT_INTERVAL_MS, "group.streams.max.heartbeat.interval.ms", INT, "15000", MIN(1), READ_ONLY, EFFECT, "Maximum heartbeat interval allowed for a streams group.") \
    X(GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS, "group.streams.assignment.interval.ms", INT, "1000", MIN(0), CLUSTER, EFFECT, "Minimum time between assignments of a streams group.") \
    X(GROUP_STREAMS_MIN_ASSIGNMENT_INTERVAL_MS, "group.streams.min.assignment.interval.ms", INT, "0", MIN(0), READ_ONLY, EFFECT, "Minimum assignment interval allowed for a streams group.") \
    X(GROUP_STREAMS_MAX_ASSIGNMENT_INTERVAL_MS, "group.streams.max.assignment.interval.ms", INT, "15000", MIN(0), READ_ONLY, EFFECT, "Maximum assignment interval allowed for a streams group.") \
    X(GROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS, "group.streams.initial.rebalance.delay.ms", INT, "3000", MIN(0), READ_ONLY, EFFECT, "How long the first assignment of an empty streams group waits for more members.") \
    X(GROUP_STREAMS_ASSIGNOR_OFFLOAD_ENABLE, "group.streams.assignor.offload.enable", BOOLEAN, "true", ANY, CLUSTER, NONE(THREADS) | HIDDEN, "Whether a background thread computes the assignments of streams groups.") \
    X(GROUP_STREAMS_MAX_SIZE, "group.streams.max.size", INT, "2147483647", MIN(1), READ_ONLY, EFFECT, "Maximum number of members of a streams group.") \
    X(GROUP_STREAMS_NUM_STANDBY_REPLICAS, "group.streams.num.standby.replicas", INT, "0", MIN(0), READ_ONLY, EFFECT, "Number of standby replicas of each stateful task of a streams group.") \
    X(GROUP_STREAMS_MAX_STANDBY_REPLICAS, "group.streams.max.standby.replicas", INT, "2", MIN(0), READ_ONLY, EFFECT, "Maximum number of standby replicas allowed for a streams group.") \
    X(GROUP_STREAMS_ACCEPTABLE_RECOVERY_LAG, "group.streams.acceptable.recovery.lag", LONG, "10000", MIN(0), READ_ONLY, EFFECT | HIDDEN, "Maximum changelog lag at which a member of a streams group counts as caught up with a task.") \
    X(GROUP_STREAMS_NUM_WARMUP_REPLICAS, "group.streams.num.warmup.replicas", INT, "2", MIN(0), READ_ONLY, NONE(WARMUP) | HIDDEN, "Maximum number of warm-up tasks of a streams group.") \
    X(GROUP_STREAMS_RACK_AWARE_ASSIGNMENT_TAGS, "group.streams.rack.aware.assignment.tags", LIST, "", LIST(NULL), READ_ONLY, EFFECT, "Client tags that members of a streams group should set. Members without them get a warning; the assignor ignores tags.") \
    X(GROUP_STREAMS_TASK_OFFSET_INTERVAL_MS, "group.streams.task.offset.interval.ms", INT, "60000", MIN(1), READ_ONLY, EFFECT | HIDDEN, "How often members of a streams group report their changelog offsets.") \
    X(GROUP_STREAMS_MIN_TASK_OFFSET_INTERVAL_MS, "group.streams.min.task.offset.interval.ms", INT, "15000", MIN(1), READ_ONLY, EFFECT | HIDDEN, "Minimum task offset interval allowed for a streams group.") \
    X(GROUP_STREAMS_MAX_WARMUP_REPLICAS, "group.streams.max.warmup.replicas", INT, "20", MIN(0), READ_ONLY, NONE(WARMUP) | HIDDEN, "Maximum limit of warm-up tasks allowed for a streams group.") \
    X(GROUP_STREAMS_ASSIGNORS, "group.streams.assignors", LIST, "sticky", LIST_SOME(NULL), READ_ONLY, EFFECT, "Task assignors of streams groups; the first is the default.") \
    X(GROUP_STREAMS_TOPOLOGY_DESCRIPTION_PLUGIN_CLASS, "group.streams.topology.description.plugin.class", CLASS, NULL, ANY, READ_ONLY, NONE(TOPOLOGY), "Java class that stores the topology descriptions of streams groups.") \
    X(OFFSET_METADATA_MAX_BYTES, "offset.metadata.max.bytes", INT, "4096", ANY, READ_ONLY, EFFECT, "Maximum size of the metadata stored with a committed offset.") \
    X(OFFSETS_COMMIT_TIMEOUT_MS, "offsets.commit.timeout.ms", INT, "5000", MIN(1), READ_ONLY, NONE(WAITING), "Timeout for replicating an offset commit.") \
    X(OFFSETS_LOAD_BUFFER_SIZE, "offsets.load.buffer.size", INT, "5242880", MIN(1), READ_ONLY, NONE(BUFFERS), "Bytes read at once when committed offsets are loaded.") \
    X(OFFSETS_RETENTION_MINUTES, "offsets.retention.minutes", INT, "10080", MIN(1), READ_ONLY, EFFECT, "How long the offsets of an empty group, or of a topic it no longer reads, are kept.") \
    X(OFFSETS_RETENTION_CHECK_INTERVAL_MS, "offsets.retention.check.interval.ms", LONG, "600000", MIN(1), READ_ONLY, EFFECT, "How often the coordinator looks for offsets to expire.") \
    X(OFFSETS_TOPIC_COMPRESSION_CODEC, "offsets.topic.compression.codec", INT, "0", ANY, READ_ONLY, NONE(COMPRESSION), "Compression of the offsets topic: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.") \
    X(OFFSETS_TOPIC_NUM_PARTITIONS, "offsets.topic.num.partitions", INT, "50", MIN(1), READ_ONLY, EFFECT, "Number of partitions with which the offsets topic is created.") \
    X(OFFSETS_TOPIC_REPLICATION_FACTOR, "offsets.topic.replication.factor", SHORT, "3", MIN(1), READ_ONLY, EFFECT, "Number of replicas with which the offsets topic is created.") \
    X(OFFSETS_TOPIC_SEGMENT_BYTES, "offsets.topic.segment.bytes", INT, "104857600", MIN(1), READ_ONLY, EFFECT, "Segment size of the offsets topic.") \
    X(SHARE_COORDINATOR_THREADS, "share.coordinator.threads", INT, "1", MIN(1), READ_ONLY, NONE(THREADS), "Number of threads in the share coordinator.") \
    X(SHARE_COORDINATOR_APPEND_LINGER_MS, "share.coordinator.append.linger.ms", INT, "-1", MIN(-1), READ_ONLY, NONE(BUFFERS), "How long the share coordinator batches records; -1 is automatic, 0 writes immediately.") \
    X(SHARE_COORDINATOR_CACHED_BUFFER_MAX_BYTES, "share.coordinator.cached.buffer.max.bytes", INT, "1048588", MIN(524288), CLUSTER, NONE(BUFFERS), "Maximum write buffer the share coordinator keeps for reuse.") \
    X(SHARE_COORDINATOR_LOAD_BUFFER_SIZE, "share.coordinator.load.buffer.size", INT, "5242880", MIN(1), READ_ONLY, NONE(BUFFERS), "Bytes read at once when share state is loaded.") \
    X(SHARE_COORDINATOR_SNAPSHOT_UPDATE_RECORDS_PER_SNAPSHOT, "share.coordinator.snapshot.update.records.per.snapshot", INT, "500", RANGE(0, 500), READ_ONLY, EFFECT, "Updates of a share partition between snapshots.") \
    X(SHARE_COORDINATOR_COLD_PARTITION_SNAPSHOT_INTERVAL_MS, "share.coordinator.cold.partition.snapshot.interval.ms", INT, "300000", MIN(1), READ_ONLY, EFFECT | HIDDEN, "How often share partitions without traffic are written as a snapshot.") \
    X(SHARE_COORDINATOR_STATE_TOPIC_COMPRESSION_CODEC, "share.coordinator.state.topic.compression.codec", INT, "0", ANY, READ_ONLY, NONE(COMPRESSION), "Compression of the share state topic: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.") \
    X(SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR, "share.coordinator.state.topic.min.isr", SHORT, "2", MIN(1), READ_ONLY, EFFECT, "min.insync.replicas of the share state topic.") \
    X(SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS, "share.coordinator.state.topic.num.partitions", INT, "50", MIN(1), READ_ONLY, EFFECT, "Number of partitions with which the share state topic is created.") \
    X(SHARE_COORDINATOR_STATE_TOPIC_PRUNE_INTERVAL_MS, "share.coordinator.state.topic.prune.interval.ms", INT, "300000", MIN(1), READ_ONLY, EFFECT | HIDDEN, "How often the share state topic is trimmed.") \
    X(SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR, "share.coordinator.state.topic.replication.factor", SHORT, "3", MIN(1), READ_ONLY, EFFECT, "Number of replicas with which the share state topic is created.") \
    X(SHARE_COORDINATOR_STATE_TOPIC_SEGMENT_BYTES, "share.coordinator.state.topic.segment.bytes", INT, "104857600", MIN(1), READ_ONLY, EFFECT, "Segment size of the share state topic.") \
    X(SHARE_COORDINATOR_WRITE_TIMEOUT_MS, "share.coordinator.write.timeout.ms", INT, "5000", MIN(1), READ_ONLY, EFFECT, "Timeout for replicating a write by the share coordinator.") \
    X(TRANSACTION_MAX_TIMEOUT_MS, "transaction.max.timeout.ms", INT, "900000", MIN(1), READ_ONLY, EFFECT, "Maximum transaction timeout a producer may request.") \
    X(TRANSACTIONAL_ID_EXPIRATION_MS, "transactional.id.expiration.ms", INT, "604800000", MIN(1), READ_ONLY, EFFECT, "Idle time after which a transactional id is forgotten.") \
    X(TRANSACTION_ABORT_TIMED_OUT_TRANSACTION_CLEANUP_INTERVAL_MS, "transaction.abort.timed.out.transaction.cleanup.interval.ms", INT, "10000", MIN(1), READ_ONLY, NONE(POLLING), "How often the coordinator looks for transactions to abort.") \
    X(TRANSACTION_REMOVE_EXPIRED_TRANSACTION_CLEANUP_INTERVAL_MS, "transaction.remove.expired.transaction.cleanup.interval.ms", INT, "3600000", MIN(1), READ_ONLY, EFFECT, "How often the coordinator looks for transactional ids to forget.") \
    X(TRANSACTION_PARTITION_VERIFICATION_ENABLE, "transaction.partition.verification.enable", BOOLEAN, "true", ANY, CLUSTER, EFFECT, "Whether a partition checks with the coordinator before accepting a transaction's first record.") \
    X(TRANSACTION_TWO_PHASE_COMMIT_ENABLE, "transaction.two.phase.commit.enable", BOOLEAN, "false", ANY, READ_ONLY, NONE(TWO_PHASE), "Whether producers may keep prepared transactions open indefinitely.") \
    X(TRANSACTION_STATE_LOG_LOAD_BUFFER_SIZE, "transaction.state.log.load.buffer.size", INT, "5242880", MIN(1), READ_ONLY, NONE(BUFFERS), "Bytes read at once when transactions are loaded.") \
    X(TRANSACTION_STATE_LOG_MIN_ISR, "transaction.state.log.min.isr", INT, "2", MIN(1), READ_ONLY, EFFECT, "min.insync.replicas of the transaction topic.") \
    X(TRANSACTION_STATE_LOG_NUM_PARTITIONS, "transaction.state.log.num.partitions", INT, "50", MIN(1), READ_ONLY, EFFECT, "Number of partitions with which the transaction topic is created.") \
    X(TRANSACTION_STATE_LOG_REPLICATION_FACTOR, "transaction.state.log.replication.factor", SHORT, "3", MIN(1), READ_ONLY, EFFECT, "Number of replicas with which the transaction topic is created.") \
    X(TRANSACTION_STATE_LOG_SEGMENT_BYTES, "transaction.state.log.segment.bytes", INT, "104857600", MIN(1), READ_ONLY, EFFECT, "Segment size of the transaction topic.") \
    X(ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MS, "add.partitions.to.txn.retry.backoff.ms", INT, "20", MIN(1), READ_ONLY, NONE(POLLING), "Initial delay before a broker retries a request to the transaction coordinator.") \
    X(ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MAX_MS, "add.partitions.to.txn.retry.backoff.max.ms", INT, "100", MIN(0), READ_ONLY, NONE(POLLING), "Maximum time a broker retries the transaction coordinator before returning an error to the producer.")
/* clang-format on */

#endif
