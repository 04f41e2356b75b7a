/* Private to moldau doctor: doctor.c asks the cluster, doctor_judge.c says what is wrong with what it
 * answered. */
#ifndef MOLDAU_DOCTOR_INT_H
#define MOLDAU_DOCTOR_INT_H

#include "base/strbuf.h"
#include "kp/api_versions.h"
#include "kp/describe_cluster.h"
#include "kp/describe_configs.h"
#include "kp/describe_log_dirs.h"
#include "kp/describe_quorum.h"
#include "kp/list_partition_reassignments.h"
#include "kp/metadata.h"

/* A broker that is not fenced. */
struct exam_broker {
    int32_t id;
    const char *silent;                                         /* why it does not answer; NULL: it does */
    const struct kp_describe_log_dirs_response *dirs;           /* NULL: not told */
    const struct kp_api_versions_response *versions;            /* the same */
    const struct kp_describe_configs_response_result *settings; /* the same */
};
struct exam {
    const char *bootstrap; /* for commands to type: the address, and --command-config if it was given */
    const struct kp_describe_cluster_response *cluster;
    bool lists_fenced;                                            /* cluster has every registered broker */
    const struct kp_metadata_response *meta;                      /* of all topics */
    const int32_t *min_isr;                                       /* of each of them; 0: not known */
    const struct kp_list_partition_reassignments_response *moves; /* NULL: not known */
    const struct kp_describe_quorum_response *quorum;             /* NULL: nobody leads it */
    bool has_quorum;               /* false: a cluster that is too old to tell, or does not tell us */
    int64_t asked_ms, answered_ms; /* when the quorum told, by this machine's clock */
    const struct exam_broker *brokers;
    int32_t brokers_n;
    const struct kp_describe_configs_response_result *topic_settings; /* those that are examined */
    int32_t topic_settings_n;
};
/* Each kind of problem, with its label in --metrics-file and the rule of moldau-alerts.yml that reports it.
 */
#define DOCTOR_PROBLEMS(X)                                                                                   \
    X(NO_CONTROLLER, "no_controller", "MoldauNoActiveController")                                            \
    X(NO_VOTE, "no_vote", "MoldauControllerWithoutVote")                                                     \
    X(VOTER_BEHIND, "voter_behind", "MoldauVoterBehind")                                                     \
    X(CLOCK, "clock", "MoldauClockSkew")                                                                     \
    X(OFFLINE, "offline", "MoldauPartitionsOffline")                                                         \
    X(BELOW_MINIMUM, "below_minimum", "MoldauPartitionsBelowMinimum")                                        \
    X(OUT_OF_SYNC, "out_of_sync", "MoldauPartitionsUnderReplicated")                                         \
    X(FENCED, "fenced", "MoldauBrokerFenced")                                                                \
    X(CONNECTIONS, "connections", "MoldauConnectionsRefused")                                                \
    X(DISK_OFFLINE, "disk_offline", "MoldauStorageFailed")                                                   \
    X(DISK_FULL, "disk_full", "MoldauDiskNearlyFull")                                                        \
    X(REPLICA_FAILED, "replica_failed", "MoldauStorageFailed")                                               \
    X(REPLICA_DAMAGED, "replica_damaged", "MoldauReplicaDamaged")                                            \
    X(RECORDS_MISSING, "records_missing", "MoldauDoctorFindsProblem")                                        \
    X(AUDIT, "audit", "MoldauDoctorFindsProblem")                                                            \
    X(RELOAD, "reload", "MoldauReloadFailing")                                                               \
    X(TIER_BLOCKED, "tier_blocked", "MoldauTieredStorageFailing")                                            \
    X(MIRROR, "mirror", "MoldauMirrorFailing")                                                               \
    X(UNREACHABLE, "unreachable", "MoldauDoctorFindsProblem")                                                \
    X(FEW_REPLICAS, "few_replicas", "MoldauDoctorFindsProblem")                                              \
    X(VERSIONS, "versions", "MoldauDoctorFindsProblem")                                                      \
    X(UNEVEN, "uneven", "MoldauDoctorFindsProblem")                                                          \
    X(SETTING, "setting", "MoldauDoctorFindsProblem")                                                        \
    X(GROUP, "group", "MoldauDoctorFindsProblem")                                                            \
    X(BACKUP, "backup", "MoldauDoctorFindsProblem")                                                          \
    X(TIER_RETENTION, "tier_retention", "MoldauDoctorFindsProblem")                                          \
    X(TIER_OBJECTS, "tier_objects", "MoldauDoctorFindsProblem")                                              \
    X(UNEXAMINED, "unexamined", "MoldauDoctorFindsProblem")
#define X(id, name, alert) PROBLEM_##id,
enum problem { DOCTOR_PROBLEMS(X) PROBLEMS_N };
#undef X

#define PROBLEM_BIT(id) (1u << PROBLEM_##id)
#define PARTITION_PROBLEMS                                                                                   \
    (PROBLEM_BIT(OFFLINE) | PROBLEM_BIT(BELOW_MINIMUM) | PROBLEM_BIT(OUT_OF_SYNC) |                          \
     PROBLEM_BIT(FEW_REPLICAS) | PROBLEM_BIT(UNEVEN))
#define TOPIC_SETTING_PROBLEMS                                                                               \
    (PROBLEM_BIT(BELOW_MINIMUM) | PROBLEM_BIT(FEW_REPLICAS) | PROBLEM_BIT(SETTING) |                         \
     PROBLEM_BIT(TIER_RETENTION))
_Static_assert(PROBLEMS_N <= 32, "each problem needs a bit");

/* Each check that a cluster can refuse: its name in JSON and metrics, its subject in a sentence, and the
 * problems that may go unnoticed without it. */
#define DOCTOR_CHECKS(X)                                                                                     \
    X(QUORUM, "quorum", "the quorum",                                                                        \
      PROBLEM_BIT(NO_CONTROLLER) | PROBLEM_BIT(NO_VOTE) | PROBLEM_BIT(VOTER_BEHIND) | PROBLEM_BIT(CLOCK))    \
    X(PARTITIONS, "partitions", "partitions", PARTITION_PROBLEMS)                                            \
    X(HIDDEN_TOPICS, "hidden_topics", "whether ACLs hide topics",                                            \
      PARTITION_PROBLEMS | TOPIC_SETTING_PROBLEMS)                                                           \
    X(REASSIGNMENTS, "reassignments", "reassignments and their throttles", 0)                                \
    X(DISKS, "disks", "disks",                                                                               \
      PROBLEM_BIT(DISK_OFFLINE) | PROBLEM_BIT(DISK_FULL) | PROBLEM_BIT(CONNECTIONS) |                        \
          PROBLEM_BIT(REPLICA_FAILED) | PROBLEM_BIT(REPLICA_DAMAGED) | PROBLEM_BIT(RECORDS_MISSING) |        \
          PROBLEM_BIT(AUDIT) | PROBLEM_BIT(RELOAD) | PROBLEM_BIT(TIER_BLOCKED))                              \
    X(BROKER_WARNINGS, "broker_warnings",                                                                    \
      "the brokers' warnings (readiness, connections, certificates, restarts, builds, tiered storage)", 0)   \
    X(BROKER_SETTINGS, "broker_settings", "broker settings", PROBLEM_BIT(SETTING))                           \
    X(TOPIC_SETTINGS, "topic_settings", "topic settings such as min.insync.replicas",                        \
      TOPIC_SETTING_PROBLEMS)                                                                                \
    X(GROUPS, "groups", "share and streams groups", PROBLEM_BIT(GROUP))                                      \
    X(BACKUPS, "backups", "backups", PROBLEM_BIT(BACKUP))                                                    \
    X(MIRRORS, "mirrors", "mirrors", PROBLEM_BIT(MIRROR))                                                    \
    X(RESTORES, "restores", "restores", 0)                                                                   \
    X(TIER_OBJECTS, "tier_objects", "the store of tiered storage", PROBLEM_BIT(TIER_OBJECTS))
#define X(id, name, subject, problems) EXAM_##id,
enum exam_check { DOCTOR_CHECKS(X) EXAM_CHECKS_N };
#undef X
enum exam_right {
    DESCRIBE_CLUSTER,
    DESCRIBE_TOPICS,
    DESCRIBE_GROUPS,
    DESCRIBE_CLUSTER_CONFIGS,
    DESCRIBE_TOPIC_CONFIGS,
    DESCRIBE_GROUP_CONFIGS,
    READ_TIERED_TOPIC,
    EXAM_RIGHTS_N
};

/* A sentence a line. Text in backticks is a complete command that removes the finding. */
struct findings {
    struct strbuf text;
    int counts[PROBLEMS_N];
    struct strbuf notes; /* risks that may be intended; they do not change the exit code */
    bool lacks[EXAM_CHECKS_N][EXAM_RIGHTS_N]; /* the rights for which a check was refused */
    bool failed[EXAM_CHECKS_N];               /* a check is incomplete for another reason */
    int errors[EXAM_CHECKS_N];                /* that reason, if it is a failed request; otherwise 0 */
    bool has_own_apis;                        /* the cluster serves moldau's own APIs */
};
int findings_count(const struct findings *f);
void doctor_judge(const struct exam *x, struct findings *out);
/* Returns true if any broker offers the API. */
bool doctor_has_api(const struct exam *x, int16_t key);
/* Reports the replicas and other files that brokers cannot use. */
void doctor_replicas(const struct exam *x, struct findings *out);
/* Reports nodes without an authorizer beside nodes that have one. */
void doctor_authorizers(const struct exam *x, struct findings *out);
void doctor_settings(const struct exam *x, struct findings *out);
/* The lowest default.replication.factor of the brokers; 0: not known. */
int32_t doctor_default_replicas(const struct exam *x);
/* False also if the broker's settings are not known. */
bool doctor_is_moldau(const struct exam_broker *b);
/* Notes it if the brokers run different builds, or another release than this program. */
void doctor_builds(const struct exam *x, struct findings *out);
/* doctor_groups.c: examines share groups and streams groups, where each question follows from the last
 * answer. */
struct admin;
void doctor_groups(struct admin *a, const struct exam *x, struct findings *out);
/* Returns an error if listing the groups would only time out. */
int doctor_groups_reachable(const struct exam *x) MUST_USE;
void doctor_mirrors(struct admin *a, const struct exam *x, struct findings *out);
/* Returns the number of topics that unfinished restores have locked. */
int32_t doctor_restores(struct admin *a, const struct exam *x, struct findings *out);
void doctor_tiers(struct admin *a, const struct exam *x, struct findings *out);
/* Compares the objects in the store of tiered storage with the metadata topic. */
struct store;
void doctor_store(struct admin *a, const struct exam *x, struct store *store, struct findings *out);
/* Records the result of a check's request that needs Describe, and returns rc. */
int findings_described(struct findings *f, enum exam_check check, int rc);
/* The same for DescribeConfigs. */
int findings_described_configs(struct findings *f, enum exam_check check, int rc);
bool findings_incomplete(const struct findings *f, enum exam_check check);
/* Returns true if the cluster may have more such problems than were counted. */
bool findings_may_miss(const struct findings *f, enum problem problem);
int findings_refused_count(const struct findings *f);
const char *doctor_check_name(enum exam_check check);
const char *doctor_right_name(enum exam_right right);
/* Finds out what the cluster has left out silently, and adds a note for each missing right and a problem for
 * each failed check. Call it after all checks. */
void doctor_rights(struct admin *a, const struct exam *x, struct findings *out);
/* Writes the file of --metrics-file, or exits. */
void doctor_metrics(const struct exam *x, const struct findings *f, const char *path);
/* Writes the file of --bundle, or exits. The exam is not valid afterwards. */
void doctor_bundle(struct admin *a, const struct exam *x, const struct findings *f, const char *path);
/* Adds "3 minutes", "5 hours" or "2 days". */
void doctor_duration_add(struct strbuf *b, int64_t ms);

/* The newest point of a backup. */
struct exam_backup {
    struct slice group;
    const char *location, *state; /* state is NULL if it is unknown */
    bool retention_unknown;
    int64_t time_ms, age_ms;
    /* Topics that have deleted records which it lacks, and those that soon will. */
    struct backup_topics {
        struct slice first;
        int32_t n;
    } overtaken, endangered;
};
/* Returns the number of backups, newest first, or -1 if the groups cannot be listed. */
int32_t doctor_backups(struct admin *a, const struct exam *x, struct findings *out,
                       struct exam_backup **backups);

#endif
