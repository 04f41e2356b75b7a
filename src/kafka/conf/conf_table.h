/* Every setting of Apache Kafka 4.4 and moldau's own, one line each:
 *   X(id, name, type, default as text or NULL, rule, scope, flags, what it does)
 * The id becomes CONF_<id>. Flags: EFFECT where moldau acts on the setting, NONE(reason) where it does
 * not, HIDDEN where Kafka leaves it out of descriptions unless it is set, DYNAMIC_ONLY where a file cannot
 * set it. A new setting is one more line; everything else (parsing, validation, descriptions, the reference
 * page) follows. */
#ifndef MOLDAU_CONF_TABLE_H
#define MOLDAU_CONF_TABLE_H

#include "conf/conf_table_group.h"
#include "conf/conf_table_log.h"
#include "conf/conf_table_security.h"
#include "conf/conf_table_server.h"
#include "conf/conf_table_topic.h"

/* X(id, class, text): why a setting has no effect. One that may protect something is UNSUPPORTED. */
#define CONF_REASONS(X)                                                                                      \
    X(NONE, WORKS, NULL)                                                                                     \
    X(THREADS, UNNEEDED, "moldau runs one event loop on each core (moldau.shards) instead of thread pools")  \
    X(BUFFERS, UNNEEDED,                                                                                     \
      "moldau sizes its buffers and queues itself, and writes what each turn of its loop has gathered")      \
    X(POLLING, UNNEEDED, "moldau does this work when it is due, or with its regular checkpoints")            \
    X(IDLE, UNNEEDED, "moldau writes nothing to an idle metadata log")                                       \
    X(WARMUP, UNNEEDED, "the sticky assignor uses no warm-up tasks")                                         \
    X(WAITING, UNNEEDED, "moldau keeps trying until it succeeds or its caller gives up")                     \
    X(PREALLOCATION, UNNEEDED, "Linux file systems allocate appended files well without it")                 \
    X(OPENSSL, UNNEEDED, "moldau uses OpenSSL, with the versions in ssl.enabled.protocols")                  \
    X(ANY_KEY_STORE, UNNEEDED, "moldau accepts any valid key store at run time")                             \
    X(KINIT, UNNEEDED, "moldau gets its tickets through the Kerberos library")                               \
    X(EARLY_START, UNNEEDED, "controller listeners open first, and the others once the ACLs are loaded")     \
    X(MOVE_RATE, UNNEEDED, "moldau paces these moves without sampling windows")                              \
    X(METRICS, UNNEEDED, "moldau serves its metrics on moldau.metrics.listener")                             \
    X(TIER_PLUGINS, UNNEEDED, "tiered storage and its metadata are built into moldau")                       \
    X(TIER_CACHE, UNNEEDED, "moldau has one cache for remote segments, of moldau.remote.cache.bytes")        \
    X(TIER_PACE, UNNEEDED, "moldau paces tiered storage by the rates and the backoff alone")                 \
    X(TOPOLOGY, UNNEEDED, "moldau stores no descriptions of topologies")                                     \
    X(ALWAYS, UNNEEDED, "moldau always applies this safeguard")                                              \
    X(JAVA, UNSUPPORTED, "moldau loads no Java classes")                                                     \
    X(COMPRESSION, UNNEEDED, "moldau does not compress the records of its coordinators")                     \
    X(TWO_PHASE, UNNEEDED, "moldau has no two-phase commit")                                                 \
    X(NO_EXIT, UNNEEDED, "moldau does not exit when this time has passed")                                   \
    X(UNSTABLE, UNNEEDED, "moldau offers only stable versions")

/* What a broker is configured with. */
#define CONF_TABLE_BROKER(X)                                                                                 \
    CONF_TABLE_SERVER(X)                                                                                     \
    CONF_TABLE_LOG(X)                                                                                        \
    CONF_TABLE_GROUP(X)                                                                                      \
    CONF_TABLE_SECURITY(X)                                                                                   \
    CONF_TABLE_MOLDAU(X)

/* Y(topic or group setting, rank, the broker's setting it falls back to, factor from the broker's unit).
 * They are tried by rank. Rank 0 is the name that descriptions start from. */
#define CONF_SYNONYMS(Y)                                                                                     \
    Y(TOPIC_CLEANUP_POLICY, 0, LOG_CLEANUP_POLICY, 1)                                                        \
    Y(TOPIC_COMPRESSION_GZIP_LEVEL, 0, COMPRESSION_GZIP_LEVEL, 1)                                            \
    Y(TOPIC_COMPRESSION_LZ4_LEVEL, 0, COMPRESSION_LZ4_LEVEL, 1)                                              \
    Y(TOPIC_COMPRESSION_TYPE, 0, COMPRESSION_TYPE, 1)                                                        \
    Y(TOPIC_COMPRESSION_ZSTD_LEVEL, 0, COMPRESSION_ZSTD_LEVEL, 1)                                            \
    Y(TOPIC_DELETE_RETENTION_MS, 0, LOG_CLEANER_DELETE_RETENTION_MS, 1)                                      \
    Y(TOPIC_FILE_DELETE_DELAY_MS, 0, LOG_SEGMENT_DELETE_DELAY_MS, 1)                                         \
    Y(TOPIC_FLUSH_MESSAGES, 0, LOG_FLUSH_INTERVAL_MESSAGES, 1)                                               \
    Y(TOPIC_FLUSH_MS, 0, LOG_FLUSH_INTERVAL_MS, 1)                                                           \
    Y(TOPIC_FLUSH_MS, 1, LOG_FLUSH_SCHEDULER_INTERVAL_MS, 1)                                                 \
    Y(TOPIC_INDEX_INTERVAL_BYTES, 0, LOG_INDEX_INTERVAL_BYTES, 1)                                            \
    Y(TOPIC_LOCAL_RETENTION_BYTES, 0, LOG_LOCAL_RETENTION_BYTES, 1)                                          \
    Y(TOPIC_LOCAL_RETENTION_MS, 0, LOG_LOCAL_RETENTION_MS, 1)                                                \
    Y(TOPIC_MAX_COMPACTION_LAG_MS, 0, LOG_CLEANER_MAX_COMPACTION_LAG_MS, 1)                                  \
    Y(TOPIC_MAX_DECOMPRESSED_MESSAGE_BYTES, 0, MAX_DECOMPRESSED_MESSAGE_BYTES, 1)                            \
    Y(TOPIC_MAX_MESSAGE_BYTES, 0, MESSAGE_MAX_BYTES, 1)                                                      \
    Y(TOPIC_MESSAGE_TIMESTAMP_AFTER_MAX_MS, 0, LOG_MESSAGE_TIMESTAMP_AFTER_MAX_MS, 1)                        \
    Y(TOPIC_MESSAGE_TIMESTAMP_BEFORE_MAX_MS, 0, LOG_MESSAGE_TIMESTAMP_BEFORE_MAX_MS, 1)                      \
    Y(TOPIC_MESSAGE_TIMESTAMP_TYPE, 0, LOG_MESSAGE_TIMESTAMP_TYPE, 1)                                        \
    Y(TOPIC_MIN_CLEANABLE_DIRTY_RATIO, 0, LOG_CLEANER_MIN_CLEANABLE_RATIO, 1)                                \
    Y(TOPIC_MIN_COMPACTION_LAG_MS, 0, LOG_CLEANER_MIN_COMPACTION_LAG_MS, 1)                                  \
    Y(TOPIC_MIN_INSYNC_REPLICAS, 0, MIN_INSYNC_REPLICAS, 1)                                                  \
    Y(TOPIC_PREALLOCATE, 0, LOG_PREALLOCATE, 1)                                                              \
    Y(TOPIC_REMOTE_COPY_LAG_BYTES, 0, LOG_REMOTE_COPY_LAG_BYTES, 1)                                          \
    Y(TOPIC_REMOTE_COPY_LAG_MS, 0, LOG_REMOTE_COPY_LAG_MS, 1)                                                \
    Y(TOPIC_RETENTION_BYTES, 0, LOG_RETENTION_BYTES, 1)                                                      \
    Y(TOPIC_RETENTION_MS, 0, LOG_RETENTION_MS, 1)                                                            \
    Y(TOPIC_RETENTION_MS, 1, LOG_RETENTION_MINUTES, 60000)                                                   \
    Y(TOPIC_RETENTION_MS, 2, LOG_RETENTION_HOURS, 3600000)                                                   \
    Y(TOPIC_SEGMENT_BYTES, 0, LOG_SEGMENT_BYTES, 1)                                                          \
    Y(TOPIC_SEGMENT_INDEX_BYTES, 0, LOG_INDEX_SIZE_MAX_BYTES, 1)                                             \
    Y(TOPIC_SEGMENT_JITTER_MS, 0, LOG_ROLL_JITTER_MS, 1)                                                     \
    Y(TOPIC_SEGMENT_JITTER_MS, 1, LOG_ROLL_JITTER_HOURS, 3600000)                                            \
    Y(TOPIC_SEGMENT_MS, 0, LOG_ROLL_MS, 1)                                                                   \
    Y(TOPIC_SEGMENT_MS, 1, LOG_ROLL_HOURS, 3600000)                                                          \
    Y(TOPIC_UNCLEAN_LEADER_ELECTION_ENABLE, 0, UNCLEAN_LEADER_ELECTION_ENABLE, 1)                            \
    Y(PERGROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS, 0, GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS, 1)                 \
    Y(PERGROUP_CONSUMER_HEARTBEAT_INTERVAL_MS, 0, GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS, 1)                   \
    Y(PERGROUP_CONSUMER_ASSIGNOR_OFFLOAD_ENABLE, 0, GROUP_CONSUMER_ASSIGNOR_OFFLOAD_ENABLE, 1)               \
    Y(PERGROUP_CONSUMER_SESSION_TIMEOUT_MS, 0, GROUP_CONSUMER_SESSION_TIMEOUT_MS, 1)                         \
    Y(PERGROUP_SHARE_ASSIGNMENT_INTERVAL_MS, 0, GROUP_SHARE_ASSIGNMENT_INTERVAL_MS, 1)                       \
    Y(PERGROUP_SHARE_DELIVERY_COUNT_LIMIT, 0, GROUP_SHARE_DELIVERY_COUNT_LIMIT, 1)                           \
    Y(PERGROUP_SHARE_HEARTBEAT_INTERVAL_MS, 0, GROUP_SHARE_HEARTBEAT_INTERVAL_MS, 1)                         \
    Y(PERGROUP_SHARE_PARTITION_MAX_RECORD_LOCKS, 0, GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS, 1)               \
    Y(PERGROUP_SHARE_RECORD_LOCK_DURATION_MS, 0, GROUP_SHARE_RECORD_LOCK_DURATION_MS, 1)                     \
    Y(PERGROUP_SHARE_ASSIGNOR_OFFLOAD_ENABLE, 0, GROUP_SHARE_ASSIGNOR_OFFLOAD_ENABLE, 1)                     \
    Y(PERGROUP_SHARE_SESSION_TIMEOUT_MS, 0, GROUP_SHARE_SESSION_TIMEOUT_MS, 1)                               \
    Y(PERGROUP_STREAMS_ASSIGNMENT_INTERVAL_MS, 0, GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS, 1)                   \
    Y(PERGROUP_STREAMS_ASSIGNOR_NAME, 0, GROUP_STREAMS_ASSIGNORS, 1)                                         \
    Y(PERGROUP_STREAMS_HEARTBEAT_INTERVAL_MS, 0, GROUP_STREAMS_HEARTBEAT_INTERVAL_MS, 1)                     \
    Y(PERGROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS, 0, GROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS, 1)           \
    Y(PERGROUP_STREAMS_NUM_STANDBY_REPLICAS, 0, GROUP_STREAMS_NUM_STANDBY_REPLICAS, 1)                       \
    Y(PERGROUP_STREAMS_ASSIGNOR_OFFLOAD_ENABLE, 0, GROUP_STREAMS_ASSIGNOR_OFFLOAD_ENABLE, 1)                 \
    Y(PERGROUP_STREAMS_ACCEPTABLE_RECOVERY_LAG, 0, GROUP_STREAMS_ACCEPTABLE_RECOVERY_LAG, 1)                 \
    Y(PERGROUP_STREAMS_NUM_WARMUP_REPLICAS, 0, GROUP_STREAMS_NUM_WARMUP_REPLICAS, 1)                         \
    Y(PERGROUP_STREAMS_RACK_AWARE_ASSIGNMENT_TAGS, 0, GROUP_STREAMS_RACK_AWARE_ASSIGNMENT_TAGS, 1)           \
    Y(PERGROUP_STREAMS_TASK_OFFSET_INTERVAL_MS, 0, GROUP_STREAMS_TASK_OFFSET_INTERVAL_MS, 1)                 \
    Y(PERGROUP_STREAMS_SESSION_TIMEOUT_MS, 0, GROUP_STREAMS_SESSION_TIMEOUT_MS, 1)

#endif
