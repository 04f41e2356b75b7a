/* What each API asks for: the rights in Kafka's access control lists, and the actions of IAM policies on
 * Amazon MSK. Handlers ask with api_authorize, in checked builds only for what stands here. */
#ifndef MOLDAU_RIGHTS_H
#define MOLDAU_RIGHTS_H

#include "auth/acl.h"
#include "broker/broker.h"

/* API, operation, type of the resource. */
#define API_RIGHTS(X)                                                                                        \
    X(PRODUCE, WRITE, TOPIC)                                                                                 \
    X(PRODUCE, WRITE, TRANSACTIONAL_ID)                                                                      \
    X(FETCH, READ, TOPIC)                                                                                    \
    X(FETCH, CLUSTER_ACTION, CLUSTER) /* followers */                                                        \
    X(LIST_OFFSETS, DESCRIBE, TOPIC)                                                                         \
    X(LIST_OFFSETS, CLUSTER_ACTION, CLUSTER) /* followers */                                                 \
    X(METADATA, DESCRIBE, TOPIC)                                                                             \
    X(METADATA, CREATE, TOPIC)   /* to have it made by mention */                                            \
    X(METADATA, CREATE, CLUSTER) /* the same for any topic */                                                \
    X(METADATA, DESCRIBE, CLUSTER)                                                                           \
    X(CREATE_TOPICS, CREATE, CLUSTER)                                                                        \
    X(CREATE_TOPICS, CREATE, TOPIC)                                                                          \
    X(CREATE_TOPICS, DESCRIBE_CONFIGS, TOPIC) /* to be told its settings */                                  \
    X(DELETE_TOPICS, DELETE, CLUSTER)                                                                        \
    X(DELETE_TOPICS, DELETE, TOPIC)                                                                          \
    X(DELETE_TOPICS, DESCRIBE, TOPIC)                                                                        \
    X(DELETE_RECORDS, DELETE, TOPIC)                                                                         \
    X(INIT_PRODUCER_ID, WRITE, TRANSACTIONAL_ID)                                                             \
    X(INIT_PRODUCER_ID, IDEMPOTENT_WRITE, CLUSTER)                                                           \
    X(INIT_PRODUCER_ID, WRITE, TOPIC) /* any will do (KIP-679) */                                            \
    X(ADD_PARTITIONS_TO_TXN, WRITE, TRANSACTIONAL_ID)                                                        \
    X(ADD_PARTITIONS_TO_TXN, WRITE, TOPIC)                                                                   \
    X(ADD_PARTITIONS_TO_TXN, CLUSTER_ACTION, CLUSTER) /* in the form that brokers use */                     \
    X(ADD_OFFSETS_TO_TXN, WRITE, TRANSACTIONAL_ID)                                                           \
    X(ADD_OFFSETS_TO_TXN, READ, GROUP)                                                                       \
    X(END_TXN, WRITE, TRANSACTIONAL_ID)                                                                      \
    X(TXN_OFFSET_COMMIT, WRITE, TRANSACTIONAL_ID)                                                            \
    X(TXN_OFFSET_COMMIT, READ, GROUP)                                                                        \
    X(TXN_OFFSET_COMMIT, READ, TOPIC)                                                                        \
    X(OFFSET_FOR_LEADER_EPOCH, DESCRIBE, TOPIC)                                                              \
    X(OFFSET_FOR_LEADER_EPOCH, CLUSTER_ACTION, CLUSTER)                                                      \
    X(WRITE_TXN_MARKERS, ALTER, CLUSTER)                                                                     \
    X(WRITE_TXN_MARKERS, CLUSTER_ACTION, CLUSTER)                                                            \
    X(DESCRIBE_CONFIGS, DESCRIBE_CONFIGS, TOPIC)                                                             \
    X(DESCRIBE_CONFIGS, DESCRIBE_CONFIGS, GROUP)                                                             \
    X(DESCRIBE_CONFIGS, DESCRIBE_CONFIGS, CLUSTER)                                                           \
    X(ALTER_CONFIGS, ALTER_CONFIGS, TOPIC)                                                                   \
    X(ALTER_CONFIGS, ALTER_CONFIGS, GROUP)                                                                   \
    X(ALTER_CONFIGS, ALTER_CONFIGS, CLUSTER)                                                                 \
    X(INCREMENTAL_ALTER_CONFIGS, ALTER_CONFIGS, TOPIC)                                                       \
    X(INCREMENTAL_ALTER_CONFIGS, ALTER_CONFIGS, GROUP)                                                       \
    X(INCREMENTAL_ALTER_CONFIGS, ALTER_CONFIGS, CLUSTER)                                                     \
    X(LIST_CONFIG_RESOURCES, DESCRIBE_CONFIGS, CLUSTER)                                                      \
    X(ALTER_REPLICA_LOG_DIRS, ALTER, CLUSTER)                                                                \
    X(DESCRIBE_LOG_DIRS, DESCRIBE, CLUSTER)                                                                  \
    X(CREATE_PARTITIONS, ALTER, TOPIC)                                                                       \
    X(DESCRIBE_ACLS, DESCRIBE, CLUSTER)                                                                      \
    X(CREATE_ACLS, ALTER, CLUSTER)                                                                           \
    X(DELETE_ACLS, ALTER, CLUSTER)                                                                           \
    X(DESCRIBE_CLIENT_QUOTAS, DESCRIBE_CONFIGS, CLUSTER)                                                     \
    X(ALTER_CLIENT_QUOTAS, ALTER_CONFIGS, CLUSTER)                                                           \
    X(DESCRIBE_USER_SCRAM_CREDENTIALS, DESCRIBE, CLUSTER)                                                    \
    X(ALTER_USER_SCRAM_CREDENTIALS, ALTER, CLUSTER)                                                          \
    X(CREATE_DELEGATION_TOKEN, CREATE_TOKENS, USER) /* for somebody else */                                  \
    X(EXPIRE_DELEGATION_TOKEN, ALTER, CLUSTER)      /* for those of others */                                \
    X(DESCRIBE_DELEGATION_TOKEN, DESCRIBE, DELEGATION_TOKEN)                                                 \
    X(DESCRIBE_DELEGATION_TOKEN, DESCRIBE_TOKENS, USER) /* either will do, for those of others */            \
    X(LIST_PARTITION_REASSIGNMENTS, DESCRIBE, CLUSTER)                                                       \
    X(DESCRIBE_QUORUM, DESCRIBE, CLUSTER)                                                                    \
    X(ELECT_LEADERS, ALTER, CLUSTER)                                                                         \
    X(LIST_TRANSACTIONS, DESCRIBE, TRANSACTIONAL_ID)                                                         \
    X(DESCRIBE_TRANSACTIONS, DESCRIBE, TRANSACTIONAL_ID)                                                     \
    X(DESCRIBE_TRANSACTIONS, DESCRIBE, TOPIC)                                                                \
    X(UNREGISTER_BROKER, ALTER, CLUSTER)                                                                     \
    X(UNREGISTER_CONTROLLER, ALTER, CLUSTER)                                                                 \
    X(UPDATE_FEATURES, ALTER, CLUSTER)                                                                       \
    X(DESCRIBE_CLUSTER, DESCRIBE, CLUSTER) /* to be told what one may do */                                  \
    X(DESCRIBE_CLUSTER, ALTER, CLUSTER)    /* at a controller listener */                                    \
    X(DESCRIBE_PRODUCERS, READ, TOPIC)                                                                       \
    X(OFFSET_COMMIT, READ, GROUP)                                                                            \
    X(OFFSET_COMMIT, READ, TOPIC)                                                                            \
    X(OFFSET_FETCH, DESCRIBE, GROUP)                                                                         \
    X(OFFSET_FETCH, DESCRIBE, TOPIC)                                                                         \
    X(OFFSET_DELETE, DELETE, GROUP)                                                                          \
    X(OFFSET_DELETE, READ, TOPIC)                                                                            \
    X(FIND_COORDINATOR, DESCRIBE, GROUP)                                                                     \
    X(FIND_COORDINATOR, DESCRIBE, TRANSACTIONAL_ID)                                                          \
    X(FIND_COORDINATOR, CLUSTER_ACTION, CLUSTER) /* of share groups' state */                                \
    X(JOIN_GROUP, READ, GROUP)                                                                               \
    X(HEARTBEAT, READ, GROUP)                                                                                \
    X(LEAVE_GROUP, READ, GROUP)                                                                              \
    X(SYNC_GROUP, READ, GROUP)                                                                               \
    X(DESCRIBE_GROUPS, DESCRIBE, GROUP)                                                                      \
    X(LIST_GROUPS, DESCRIBE, CLUSTER) /* all of them; else those one may describe */                         \
    X(LIST_GROUPS, DESCRIBE, GROUP)                                                                          \
    X(STREAMS_GROUP_HEARTBEAT, READ, GROUP)                                                                  \
    X(STREAMS_GROUP_HEARTBEAT, DESCRIBE, TOPIC)                                                              \
    X(STREAMS_GROUP_HEARTBEAT, CREATE, TOPIC)   /* for missing internal topics */                            \
    X(STREAMS_GROUP_HEARTBEAT, CREATE, CLUSTER) /* the same for any topic */                                 \
    X(STREAMS_GROUP_DESCRIBE, DESCRIBE, GROUP)                                                               \
    X(STREAMS_GROUP_DESCRIBE, DESCRIBE, TOPIC)                                                               \
    X(STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE, READ, GROUP)                                                \
    X(CONSUMER_GROUP_HEARTBEAT, READ, GROUP)                                                                 \
    X(CONSUMER_GROUP_HEARTBEAT, DESCRIBE, TOPIC)                                                             \
    X(CONSUMER_GROUP_DESCRIBE, DESCRIBE, GROUP)                                                              \
    X(CONSUMER_GROUP_DESCRIBE, DESCRIBE, TOPIC)                                                              \
    X(DELETE_GROUPS, DELETE, GROUP)                                                                          \
    X(DESCRIBE_TOPIC_PARTITIONS, DESCRIBE, TOPIC)                                                            \
    X(ALTER_PARTITION_REASSIGNMENTS, ALTER, CLUSTER)                                                         \
    X(ALTER_PARTITION, CLUSTER_ACTION, CLUSTER)                                                              \
    X(SHARE_GROUP_HEARTBEAT, READ, GROUP)                                                                    \
    X(SHARE_GROUP_HEARTBEAT, DESCRIBE, TOPIC)                                                                \
    X(SHARE_GROUP_DESCRIBE, DESCRIBE, GROUP)                                                                 \
    X(SHARE_GROUP_DESCRIBE, DESCRIBE, TOPIC)                                                                 \
    X(SHARE_FETCH, READ, GROUP)                                                                              \
    X(SHARE_FETCH, READ, TOPIC)                                                                              \
    X(SHARE_ACKNOWLEDGE, READ, GROUP)                                                                        \
    X(SHARE_ACKNOWLEDGE, READ, TOPIC)                                                                        \
    X(DESCRIBE_SHARE_GROUP_OFFSETS, DESCRIBE, GROUP)                                                         \
    X(DESCRIBE_SHARE_GROUP_OFFSETS, DESCRIBE, TOPIC)                                                         \
    X(ALTER_SHARE_GROUP_OFFSETS, READ, GROUP)                                                                \
    X(ALTER_SHARE_GROUP_OFFSETS, READ, TOPIC)                                                                \
    X(DELETE_SHARE_GROUP_OFFSETS, DELETE, GROUP)                                                             \
    X(DELETE_SHARE_GROUP_OFFSETS, READ, TOPIC)                                                               \
    X(INITIALIZE_SHARE_GROUP_STATE, CLUSTER_ACTION, CLUSTER)                                                 \
    X(READ_SHARE_GROUP_STATE, CLUSTER_ACTION, CLUSTER)                                                       \
    X(WRITE_SHARE_GROUP_STATE, CLUSTER_ACTION, CLUSTER)                                                      \
    X(DELETE_SHARE_GROUP_STATE, CLUSTER_ACTION, CLUSTER)                                                     \
    X(READ_SHARE_GROUP_STATE_SUMMARY, CLUSTER_ACTION, CLUSTER)                                               \
    X(BROKER_REGISTRATION, CLUSTER_ACTION, CLUSTER)                                                          \
    X(BROKER_HEARTBEAT, CLUSTER_ACTION, CLUSTER)                                                             \
    X(ALLOCATE_PRODUCER_IDS, CLUSTER_ACTION, CLUSTER)                                                        \
    X(CONTROLLER_REGISTRATION, CLUSTER_ACTION, CLUSTER)                                                      \
    X(ASSIGN_REPLICAS_TO_DIRS, CLUSTER_ACTION, CLUSTER)                                                      \
    X(ENVELOPE, CLUSTER_ACTION, CLUSTER)                                                                     \
    X(VOTE, CLUSTER_ACTION, CLUSTER)                                                                         \
    X(BEGIN_QUORUM_EPOCH, CLUSTER_ACTION, CLUSTER)                                                           \
    X(END_QUORUM_EPOCH, CLUSTER_ACTION, CLUSTER)                                                             \
    X(FETCH_SNAPSHOT, CLUSTER_ACTION, CLUSTER)                                                               \
    X(ADD_RAFT_VOTER, ALTER, CLUSTER)                                                                        \
    X(REMOVE_RAFT_VOTER, ALTER, CLUSTER)                                                                     \
    X(UPDATE_RAFT_VOTER, CLUSTER_ACTION, CLUSTER)                                                            \
    X(ALTER_IMPORTS, ALTER, CLUSTER)                                                                         \
    X(ALTER_IMPORTS, CLUSTER_ACTION, CLUSTER) /* brokers, for their mirrors */                               \
    X(IMPORT_RECORDS, ALTER, CLUSTER)                                                                        \
    X(ALTER_MIRROR, ALTER, CLUSTER)                                                                          \
    X(ALTER_MIRROR, CLUSTER_ACTION, CLUSTER) /* brokers, for the ACLs that they copy */                      \
    X(DESCRIBE_MIRRORS, DESCRIBE, CLUSTER)                                                                   \
    X(DESCRIBE_MIRRORS, ALTER, CLUSTER)  /* to have it compared with its source first */                     \
    X(DESCRIBE_MIRRORS, DESCRIBE, TOPIC) /* to see its name */                                               \
    X(MIRROR_STATUS, DESCRIBE, CLUSTER)                                                                      \
    X(MIRROR_STATUS, ALTER, CLUSTER)          /* to see the groups' offsets */                               \
    X(MIRROR_STATUS, CLUSTER_ACTION, CLUSTER) /* to commit offsets */                                        \
    X(EXCHANGE_TIER_EVENTS, CLUSTER_ACTION, CLUSTER)

/* Whether who sent r may do this. A refusal is told to the log of access. */
bool api_authorize(struct req *r, enum acl_operation operation, enum acl_resource type, struct slice name);
static inline bool api_authorize_cluster(struct req *r, enum acl_operation operation)
{
    return api_authorize(r, operation, ACL_CLUSTER, slice_cstr(ACL_CLUSTER_NAME));
}
/* The same where a refusal is nothing that somebody should hear of: another right may do as well, or the
 * answer is only shorter. */
bool api_may(struct req *r, enum acl_operation operation, enum acl_resource type, struct slice name);
/* Whether the sender has CLUSTER_ACTION, as nodes do. It grants nothing and is not audited. */
bool api_is_node(struct req *r);
/* Whether, by this node's settings, the sender has no right that an ACL does not grant. */
bool api_needs_acl(struct req *r);
/* With any resource of the type. */
bool api_may_any(struct req *r, enum acl_operation operation, enum acl_resource type);
/* Whether who logs in under this name may be here at all: IAM has an action for that. A refusal is told. */
bool api_may_connect(struct req *r, const char *principal, const struct sasl_proof *proof);
/* The same for a connection that has logged in. It is not audited. */
bool api_may_stay(const struct conn *c);
/* The context of the request's client, also if another node has forwarded it. */
struct req_context api_context(const struct req *r);
/* Everything that may be done with a resource, as a bit for each operation (KIP-430). */
int32_t api_operations(struct req *r, enum acl_resource type, struct slice name);
/* The same of the cluster; nothing for who may not describe it. */
int32_t api_cluster_operations(struct req *r);

#endif
