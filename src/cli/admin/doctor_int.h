/* Private to moldau doctor: doctor.c asks the cluster, doctor_judge.c says what is wrong with what it
 * answered. */
#ifndef MOLDAU_DOCTOR_INT_H
#define MOLDAU_DOCTOR_INT_H

#include "base/strbuf.h"
#include "kp/api_versions.h"
#include "kp/describe_cluster.h"
#include "kp/describe_log_dirs.h"
#include "kp/describe_quorum.h"
#include "kp/list_partition_reassignments.h"
#include "kp/metadata.h"

/* A broker that is not fenced. */
struct exam_broker {
    int32_t id;
    const char *silent;                               /* why it does not answer; NULL: it does */
    const struct kp_describe_log_dirs_response *dirs; /* NULL: not told */
    const struct kp_api_versions_response *versions;  /* the same */
};
struct exam {
    const char *bootstrap; /* for commands to type */
    const struct kp_describe_cluster_response *cluster;
    const struct kp_metadata_response *meta;                      /* of all topics */
    const int32_t *min_isr;                                       /* of each of them; 0: not known */
    const struct kp_list_partition_reassignments_response *moves; /* NULL: not known */
    const struct kp_describe_quorum_response *quorum;             /* NULL: nobody leads it */
    bool has_quorum;               /* false: a cluster that is too old to tell, or does not tell us */
    int64_t asked_ms, answered_ms; /* when the quorum told, by this machine's clock */
    const struct exam_broker *brokers;
    int32_t brokers_n;
};
/* A sentence a line. */
struct findings {
    struct strbuf text;
    int n;
};
void doctor_judge(const struct exam *x, struct findings *out);
/* doctor_groups.c: examines share groups and streams groups, where each question follows from the last
 * answer. */
struct admin;
void doctor_groups(struct admin *a, const struct exam *x, struct findings *out);

#endif
