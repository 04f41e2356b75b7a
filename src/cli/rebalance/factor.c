/* moldau topics --alter --replication-factor. */
#include "rebalance/rebalance_int.h"
#include "output/java_order.h"

#include <stdlib.h>

struct factor {
    struct job job;
    const struct slice *topics;
    int32_t topics_n, wanted;
};

static int factor_prepare(struct job *j)
{
    const struct factor *f = CONTAINER_OF(j, struct factor, job);
    for (int32_t i = 0; i < j->survey.cluster.partitions_n; i++) {
        struct balance_partition *p = &j->survey.cluster.partitions[i];
        int32_t min_isr = j->survey.partitions[i].min_isr;
        if (!bsearch(&p->topic, f->topics, (size_t)f->topics_n, sizeof *f->topics, slice_qsort_cmp)) continue;
        if (f->wanted < p->replicas_n && min_isr == MIN_ISR_UNKNOWN)
            return job_fail(j, "cannot check min.insync.replicas of topic %.*s, which needs DESCRIBE_CONFIGS",
                            TEXT(p->topic));
        if (f->wanted < p->replicas_n && f->wanted < min_isr)
            return job_fail(j,
                            "topic %.*s has min.insync.replicas=%d, so it needs at least that many replicas; "
                            "lower that setting first",
                            TEXT(p->topic), min_isr);
        p->wanted_n = f->wanted;
    }
    return 0;
}

int rebalance_factor(struct admin *a, const struct cli_option *options, const struct slice *topics,
                     int32_t topics_n, int32_t factor)
{
    struct factor f = {.topics = topics, .topics_n = topics_n, .wanted = factor};
    job_init(&f.job, a, "topics", options);
    f.job.execute = !cli_given(options, "dry-run");
    f.job.how_to_execute = "Leave out --dry-run";
    f.job.goals.fewer_racks = true;
    f.job.prepare = factor_prepare;
    int rc = factor < 1 ? job_fail(&f.job, "the replication factor must be at least 1") : job_plan(&f.job);
    if (rc == 0) rc = job_run(&f.job);
    for (int32_t i = 0; rc == 0 && f.job.execute && i < topics_n; i++)
        job_say(&f.job, "Topic %.*s has a replication factor of %d.", TEXT(topics[i]), factor);
    return job_end(&f.job, rc);
}
