/* The tools by name: COMMAND, its entry, what it does. The program that people type knows their names and has
 * the executable beside it run them; that one has the entries. */
#ifndef MOLDAU_COMMANDS_H
#define MOLDAU_COMMANDS_H

#define TOOLS_PROGRAM "moldau-tools"
/* Simulated time needs another world around the broker, so this is a program of its own. */
#define EXPERIMENT_PROGRAM "moldau-experiment"

#define TOOL_COMMANDS(X)                                                                                     \
    X("storage", storage_main, "format and inspect log directories")                                         \
    X("up", up_main, "start a local cluster, optionally emulating Amazon MSK")                               \
    X("console", console_main, "serve a web console for any Kafka cluster")                                  \
    X("records", records_main, "search, download and upload records, and send dead letters back")            \
    X("topics", topics_main, "create, delete, describe, or change topics")                                   \
    X("console-consumer", console_consumer_main, "print the records of topics")                              \
    X("console-producer", console_producer_main, "write the lines of standard input to a topic")             \
    X("connect-standalone", connect_standalone_main, "copy lines from files to topics and back")             \
    X("listen", listen_main, "run a program for each record of a group's topics")                            \
    X("app", app_main, "run a sample producer or consumer")                                                  \
    X("consumer-groups", consumer_groups_main, "list, describe, reset and delete groups")                    \
    X("registry", registry_main, "serve a schema registry")                                                  \
    X("lag", lag_main, "monitor consumer lag")                                                               \
    X("scale", scale_main, "start and stop consumers as lag changes")                                        \
    X("advise", advise_main, "estimate how many partitions and consumers a topic needs")                     \
    X("experiment", experiment_main, "simulate consumers, lag and scaling")                                  \
    X("groups", groups_main, "list the groups of all types")                                                 \
    X("transactions", transactions_main, "inspect transactions, and find and abort hanging ones")            \
    X("features", features_main, "show and change a cluster's feature levels")                               \
    X("doctor", doctor_main, "diagnose a cluster and suggest fixes")                                         \
    X("cluster", cluster_main, "show a cluster's id and nodes, or unregister a broker")                      \
    X("metadata-quorum", metadata_quorum_main, "show the controller quorum and change its voters")           \
    X("leader-election", leader_election_main, "run a preferred or unclean leader election")                 \
    X("reassign-partitions", reassign_partitions_main, "move partitions to other brokers and directories")   \
    X("get-offsets", get_offsets_main, "show the offsets of partitions")                                     \
    X("log-dirs", log_dirs_main, "show the contents of the brokers' log directories")                        \
    X("delete-records", delete_records_main, "delete the records of partitions before an offset")            \
    X("dump-log", dump_log_main, "print the files of a log")                                                 \
    X("configs", configs_main, "describe and change settings")                                               \
    X("acls", acls_main, "list and change access control lists")                                             \
    X("acl", acl_main, "explain why access is allowed or denied")                                            \
    X("delegation-tokens", delegation_tokens_main, "create, renew, expire and list delegation tokens")       \
    X("settings", settings_main, "print the reference of all settings")                                      \
    X("broker-api-versions", broker_api_versions_main, "show the API versions that the brokers support")     \
    X("client-metrics", client_metrics_main, "choose the metrics that clients push")                         \
    X("share-groups", share_groups_main, "list, describe, reset and delete share groups")                    \
    X("console-share-consumer", console_share_main, "print records as a member of a share group")            \
    X("streams-groups", streams_groups_main, "list, describe, reset and delete streams groups")              \
    X("streams-application-reset", streams_reset_main, "make a Kafka Streams application start over")        \
    X("replica-verification", replica_verification_main, "check that replicas hold the same records")        \
    X("metadata-shell", metadata_shell_main, "browse a metadata snapshot")                                   \
    X("producer-perf-test", producer_perf_main, "measure a producer's throughput and latency")               \
    X("consumer-perf-test", consumer_perf_main, "measure a consumer's throughput")                           \
    X("e2e-latency", e2e_latency_main, "measure the time from producer to consumer")                         \
    X("verifiable-producer", verifiable_producer_main, "send numbers and print each result as JSON")         \
    X("verifiable-consumer", verifiable_consumer_main, "print a group member's events as JSON")              \
    X("share-consumer-perf-test", share_perf_main, "measure a share group's throughput")                     \
    X("verifiable-share-consumer", verifiable_share_main, "print a share consumer's events as JSON")         \
    X("completion", completion_main, "print a completion script for bash, zsh or fish")                      \
    X("man", man_main, "print a manual page")

#define X(name, entry, what) int entry(int argc, char **argv);
TOOL_COMMANDS(X)
#undef X

/* The commands that are also called kafka-COMMAND.sh. */
#define KAFKA_SCRIPTS                                                                                        \
    "topics", "console-producer", "console-consumer", "consumer-groups", "configs", "get-offsets",           \
        "log-dirs", "delete-records", "acls", "dump-log", "storage", "broker-api-versions", "groups",        \
        "transactions", "features", "delegation-tokens", "cluster", "metadata-quorum", "leader-election",    \
        "reassign-partitions", "producer-perf-test", "consumer-perf-test", "e2e-latency",                    \
        "verifiable-producer", "verifiable-consumer", "client-metrics", "streams-application-reset",         \
        "replica-verification", "metadata-shell", "streams-groups", "share-groups",                          \
        "console-share-consumer", "share-consumer-perf-test", "verifiable-share-consumer"

#endif
