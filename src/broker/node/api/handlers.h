/* Every API this broker answers: key, handler, first and last version. What is not here is not advertised. */
#ifndef MOLDAU_HANDLERS_H
#define MOLDAU_HANDLERS_H

#include "api/api.h"
#include "api/rights.h"

#define KP_PRODUCE_FIRST 3

/* What anybody may do without an authorizer: bits of Kafka's AclOperation, for the resources that tell it. */
#define OPERATIONS_TOPIC 3576 /* READ WRITE CREATE DELETE ALTER DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS */
#define OPERATIONS_GROUP 3400 /* READ DELETE DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS */
#define OPERATIONS_CLUSTER                                                                                   \
    8096 /* CREATE ALTER DESCRIBE CLUSTER_ACTION DESCRIBE_CONFIGS ALTER_CONFIGS IDEMPOTENT_WRITE */

#define API_HANDLERS(X)                                                                                      \
    X(PRODUCE, api_produce, 0, 13)                                                                           \
    X(FETCH, api_fetch, 4, 18)                                                                               \
    X(LIST_OFFSETS, api_list_offsets, 1, 11)                                                                 \
    X(METADATA, api_metadata, 0, 13)                                                                         \
    X(API_VERSIONS, api_api_versions, 0, 5)                                                                  \
    X(CREATE_TOPICS, api_create_topics, 2, 7)                                                                \
    X(DELETE_TOPICS, api_delete_topics, 1, 6)                                                                \
    X(DELETE_RECORDS, api_delete_records, 0, 2)                                                              \
    X(INIT_PRODUCER_ID, api_init_producer_id, 0, 5)                                                          \
    X(OFFSET_FOR_LEADER_EPOCH, api_offset_for_leader_epoch, 2, 4)                                            \
    X(ADD_PARTITIONS_TO_TXN, api_add_partitions_to_txn, 0, 5)                                                \
    X(ADD_OFFSETS_TO_TXN, api_add_offsets_to_txn, 0, 4)                                                      \
    X(END_TXN, api_end_txn, 0, 5)                                                                            \
    X(TXN_OFFSET_COMMIT, api_txn_offset_commit, 0, 6)                                                        \
    X(WRITE_TXN_MARKERS, api_write_txn_markers, 1, 2)                                                        \
    X(DESCRIBE_CONFIGS, api_describe_configs, 1, 4)                                                          \
    X(ALTER_CONFIGS, api_alter_configs, 0, 2)                                                                \
    X(ALTER_REPLICA_LOG_DIRS, api_alter_replica_log_dirs, 1, 2)                                              \
    X(DESCRIBE_LOG_DIRS, api_describe_log_dirs, 1, 5)                                                        \
    X(CREATE_PARTITIONS, api_create_partitions, 0, 3)                                                        \
    X(INCREMENTAL_ALTER_CONFIGS, api_incremental_alter_configs, 0, 1)                                        \
    X(DESCRIBE_ACLS, api_describe_acls, 1, 3)                                                                \
    X(CREATE_ACLS, api_create_acls, 1, 3)                                                                    \
    X(DELETE_ACLS, api_delete_acls, 1, 3)                                                                    \
    X(DESCRIBE_CLIENT_QUOTAS, api_describe_client_quotas, 0, 1)                                              \
    X(ALTER_CLIENT_QUOTAS, api_alter_client_quotas, 0, 1)                                                    \
    X(DESCRIBE_USER_SCRAM_CREDENTIALS, api_describe_user_scram_credentials, 0, 0)                            \
    X(ALTER_USER_SCRAM_CREDENTIALS, api_alter_user_scram_credentials, 0, 0)                                  \
    X(CREATE_DELEGATION_TOKEN, api_create_delegation_token, 1, 3)                                            \
    X(RENEW_DELEGATION_TOKEN, api_renew_delegation_token, 1, 2)                                              \
    X(EXPIRE_DELEGATION_TOKEN, api_expire_delegation_token, 1, 2)                                            \
    X(DESCRIBE_DELEGATION_TOKEN, api_describe_delegation_token, 1, 3)                                        \
    X(SASL_HANDSHAKE, api_sasl_handshake, 0, 1)                                                              \
    X(SASL_AUTHENTICATE, api_sasl_authenticate, 0, 2)                                                        \
    X(LIST_PARTITION_REASSIGNMENTS, api_list_partition_reassignments, 0, 0)                                  \
    X(DESCRIBE_QUORUM, api_describe_quorum, 0, 2)                                                            \
    X(ELECT_LEADERS, api_elect_leaders, 0, 2)                                                                \
    X(LIST_TRANSACTIONS, api_list_transactions, 0, 2)                                                        \
    X(DESCRIBE_TRANSACTIONS, api_describe_transactions, 0, 0)                                                \
    X(UNREGISTER_BROKER, api_unregister_broker, 0, 0)                                                        \
    X(UNREGISTER_CONTROLLER, api_unregister_controller, 0, 0)                                                \
    X(UPDATE_FEATURES, api_update_features, 0, 2)                                                            \
    X(DESCRIBE_CLUSTER, api_describe_cluster, 0, 2)                                                          \
    X(DESCRIBE_PRODUCERS, api_describe_producers, 0, 0)                                                      \
    X(LIST_CONFIG_RESOURCES, api_list_config_resources, 0, 1)                                                \
    X(GET_TELEMETRY_SUBSCRIPTIONS, api_get_telemetry_subscriptions, 0, 0)                                    \
    X(PUSH_TELEMETRY, api_push_telemetry, 0, 0)                                                              \
    X(OFFSET_COMMIT, api_offset_commit, 2, 10)                                                               \
    X(OFFSET_FETCH, api_offset_fetch, 1, 10)                                                                 \
    X(FIND_COORDINATOR, api_find_coordinator, 0, 6)                                                          \
    X(JOIN_GROUP, api_join_group, 0, 9)                                                                      \
    X(HEARTBEAT, api_heartbeat, 0, 4)                                                                        \
    X(LEAVE_GROUP, api_leave_group, 0, 5)                                                                    \
    X(SYNC_GROUP, api_sync_group, 0, 5)                                                                      \
    X(DESCRIBE_GROUPS, api_describe_groups, 0, 6)                                                            \
    X(LIST_GROUPS, api_list_groups, 0, 5)                                                                    \
    X(DELETE_GROUPS, api_delete_groups, 0, 3)                                                                \
    X(CONSUMER_GROUP_HEARTBEAT, api_consumer_group_heartbeat, 0, 1)                                          \
    X(CONSUMER_GROUP_DESCRIBE, api_consumer_group_describe, 0, 1)                                            \
    X(STREAMS_GROUP_HEARTBEAT, api_streams_group_heartbeat, 0, 1)                                            \
    X(STREAMS_GROUP_DESCRIBE, api_streams_group_describe, 0, 1)                                              \
    X(STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE, api_streams_group_topology_description_update, 0, 0)        \
    X(OFFSET_DELETE, api_offset_delete, 0, 0)                                                                \
    X(DESCRIBE_TOPIC_PARTITIONS, api_describe_topic_partitions, 0, 0)                                        \
    X(ALTER_PARTITION_REASSIGNMENTS, api_alter_partition_reassignments, 0, 1)                                \
    X(ALTER_PARTITION, api_alter_partition, 2, 3)                                                            \
    X(SHARE_GROUP_HEARTBEAT, api_share_group_heartbeat, 1, 1)                                                \
    X(SHARE_GROUP_DESCRIBE, api_share_group_describe, 1, 1)                                                  \
    X(SHARE_FETCH, api_share_fetch, 1, 2)                                                                    \
    X(SHARE_ACKNOWLEDGE, api_share_acknowledge, 1, 2)                                                        \
    X(DESCRIBE_SHARE_GROUP_OFFSETS, api_describe_share_group_offsets, 0, 1)                                  \
    X(ALTER_SHARE_GROUP_OFFSETS, api_alter_share_group_offsets, 0, 0)                                        \
    X(DELETE_SHARE_GROUP_OFFSETS, api_delete_share_group_offsets, 0, 0)                                      \
    X(INITIALIZE_SHARE_GROUP_STATE, api_share_state, 0, 0)                                                   \
    X(READ_SHARE_GROUP_STATE, api_share_state, 0, 0)                                                         \
    X(WRITE_SHARE_GROUP_STATE, api_share_state, 0, 1)                                                        \
    X(DELETE_SHARE_GROUP_STATE, api_share_state, 0, 0)                                                       \
    X(READ_SHARE_GROUP_STATE_SUMMARY, api_share_state, 0, 1)                                                 \
    X(BROKER_REGISTRATION, api_broker_registration, 0, 4)                                                    \
    X(BROKER_HEARTBEAT, api_broker_heartbeat, 0, 2)                                                          \
    X(ALLOCATE_PRODUCER_IDS, api_allocate_producer_ids, 0, 0)                                                \
    X(CONTROLLER_REGISTRATION, api_controller_registration, 0, 0)                                            \
    X(ASSIGN_REPLICAS_TO_DIRS, api_assign_replicas_to_dirs, 0, 0)                                            \
    X(ENVELOPE, api_envelope, 0, 0)                                                                          \
    X(VOTE, api_vote, 0, 2)                                                                                  \
    X(BEGIN_QUORUM_EPOCH, api_begin_quorum_epoch, 0, 1)                                                      \
    X(END_QUORUM_EPOCH, api_end_quorum_epoch, 0, 1)                                                          \
    X(FETCH_SNAPSHOT, api_fetch_snapshot, 0, 1)                                                              \
    X(ADD_RAFT_VOTER, api_add_raft_voter, 0, 1)                                                              \
    X(REMOVE_RAFT_VOTER, api_remove_raft_voter, 0, 0)                                                        \
    X(UPDATE_RAFT_VOTER, api_update_raft_voter, 0, 0)                                                        \
    X(ALTER_IMPORTS, api_alter_imports, 0, 0)                                                                \
    X(IMPORT_RECORDS, api_import_records, 0, 0)                                                              \
    X(ALTER_MIRROR, api_alter_mirror, 0, 0)                                                                  \
    X(DESCRIBE_MIRRORS, api_describe_mirrors, 0, 0)                                                          \
    X(MIRROR_STATUS, api_mirror_status, 0, 0)                                                                \
    X(EXCHANGE_TIER_EVENTS, api_exchange_tier_events, 0, 0)

#define X(KEY, fn, min, max) void fn(struct req *r);
API_HANDLERS(X)
#undef X
/* Fetch at a controller listener. */
void api_fetch_metadata(struct req *r);
/* Answers a request with one of moldau's own keys that the controller does not know. */
void api_own_refused(struct req *r);
void api_alter_mirror_refuse(struct req *r, int err, struct slice why);
/* Produce v0-2: UNSUPPORTED_VERSION in the old encoding. */
void produce_refuse_old(struct req *r);

/* False: the connection has to log in first, and is closing. */
bool login_allows(struct req *r);
struct kp_user_scram_credential_record;
int scram_record_read(struct arena *a, struct slice record,
                      struct kp_user_scram_credential_record *c) MUST_USE;
/* Builds the records of a change that the active controller makes on its own behalf. The response lives in a.
 */
struct kp_alter_user_scram_credentials_request;
struct kp_alter_user_scram_credentials_response;
void scram_alter_own(struct broker *zero, struct arena *a,
                     const struct kp_alter_user_scram_credentials_request *in,
                     struct kp_alter_user_scram_credentials_response *out, struct ctl_records *rs);

#endif
