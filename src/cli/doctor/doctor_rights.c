/* Keeps track of the checks that are incomplete, and of the rights that the login lacks for them. A missing
 * right is a note and no problem, since a login may be restricted on purpose. */
#include "doctor/doctor_int.h"
#include "auth/acl.h"
#include "connections/hidden_topics.h"
#include "tiered/ledger.h"

#define X(id, name, subject, problems) {name, subject, problems},
static const struct {
    const char *name, *subject;
    uint32_t problems;
} checks[] = {DOCTOR_CHECKS(X)};
#undef X

const char *doctor_check_name(enum exam_check check)
{
    return checks[check].name;
}

const char *doctor_right_name(enum exam_right right)
{
    static const char *const names[EXAM_RIGHTS_N] = {
        [DESCRIBE_CLUSTER] = "Describe on the cluster",
        [DESCRIBE_TOPICS] = "Describe on all topics",
        [DESCRIBE_GROUPS] = "Describe on all groups",
        [DESCRIBE_CLUSTER_CONFIGS] = "DescribeConfigs on the cluster",
        [DESCRIBE_TOPIC_CONFIGS] = "DescribeConfigs on all topics",
        [DESCRIBE_GROUP_CONFIGS] = "DescribeConfigs on all groups",
        [READ_TIERED_TOPIC] = ("Read on " TIERED_TOPIC),
    };
    return names[right];
}

int findings_described(struct findings *f, enum exam_check check, int rc)
{
    bool absent = rc == ERR_UNSUPPORTED_VERSION || rc == ERR_SECURITY_DISABLED ||
                  rc == ERR_UNKNOWN_TOPIC_OR_PARTITION || rc == ERR_GROUP_ID_NOT_FOUND;
    if (rc == ERR_CLUSTER_AUTHORIZATION_FAILED) f->lacks[check][DESCRIBE_CLUSTER] = true;
    else if (rc == ERR_TOPIC_AUTHORIZATION_FAILED) f->lacks[check][DESCRIBE_TOPICS] = true;
    else if (rc == ERR_GROUP_AUTHORIZATION_FAILED) f->lacks[check][DESCRIBE_GROUPS] = true;
    else if (rc && !absent) {
        f->failed[check] = true;
        f->errors[check] = rc;
    }
    return rc;
}

int findings_described_configs(struct findings *f, enum exam_check check, int rc)
{
    if (rc == ERR_CLUSTER_AUTHORIZATION_FAILED) f->lacks[check][DESCRIBE_CLUSTER_CONFIGS] = true;
    else if (rc == ERR_TOPIC_AUTHORIZATION_FAILED) f->lacks[check][DESCRIBE_TOPIC_CONFIGS] = true;
    else if (rc == ERR_GROUP_AUTHORIZATION_FAILED) f->lacks[check][DESCRIBE_GROUP_CONFIGS] = true;
    else findings_described(f, check, rc);
    return rc;
}

static bool check_is_refused(const struct findings *f, enum exam_check check)
{
    for (enum exam_right right = 0; right < EXAM_RIGHTS_N; right++)
        if (f->lacks[check][right]) return true;
    return false;
}

bool findings_incomplete(const struct findings *f, enum exam_check check)
{
    return f->failed[check] || check_is_refused(f, check);
}

bool findings_may_miss(const struct findings *f, enum problem problem)
{
    for (enum exam_check check = 0; check < EXAM_CHECKS_N; check++)
        if ((checks[check].problems & (1u << problem)) && findings_incomplete(f, check)) return true;
    return false;
}

int findings_refused_count(const struct findings *f)
{
    int n = 0;
    for (enum exam_check check = 0; check < EXAM_CHECKS_N; check++) n += check_is_refused(f, check);
    return n;
}

/* Marks the checks that a missing right cuts short without an error of their own. */
static void refusals_infer(const struct exam *x, bool topics_hidden, struct findings *f)
{
    bool moldau = f->has_own_apis;
    if (topics_hidden) {
        f->lacks[EXAM_PARTITIONS][DESCRIBE_TOPICS] = true;
        f->lacks[EXAM_TOPIC_SETTINGS][DESCRIBE_TOPICS] = true;
        f->lacks[EXAM_BACKUPS][DESCRIBE_TOPICS] = true;
        f->lacks[EXAM_RESTORES][DESCRIBE_TOPICS] = moldau;
    }
    if (f->lacks[EXAM_DISKS][DESCRIBE_CLUSTER]) {
        f->lacks[EXAM_BROKER_WARNINGS][DESCRIBE_CLUSTER] = moldau;
        f->lacks[EXAM_REASSIGNMENTS][DESCRIBE_CLUSTER] = true;
        /* ListGroups omits groups as Metadata omits topics. */
        f->lacks[EXAM_GROUPS][DESCRIBE_CLUSTER] = doctor_has_api(x, KP_API_SHARE_GROUP_DESCRIBE);
        f->lacks[EXAM_BACKUPS][DESCRIBE_CLUSTER] = true;
    } else if (!moldau && !f->failed[EXAM_DISKS] && f->lacks[EXAM_QUORUM][DESCRIBE_CLUSTER]) {
        /* The login has that right, so a managed service keeps its controllers to itself. */
        f->lacks[EXAM_QUORUM][DESCRIBE_CLUSTER] = false;
        f->failed[EXAM_QUORUM] = true;
    }
}

static void right_note(struct findings *f, enum exam_right right)
{
    struct strbuf subjects = {0};
    for (enum exam_check check = 0; check < EXAM_CHECKS_N; check++)
        if (f->lacks[check][right])
            strbuf_printf(&subjects, "%s%s", subjects.n ? ", " : "", checks[check].subject);
    if (subjects.n)
        strbuf_printf(
            &f->notes,
            "This login lacks %s, which is needed to check %s: grant that right, or use another login.\n",
            doctor_right_name(right), subjects.s);
    strbuf_fini(&subjects);
}

/* Returns true if another problem already says why the check has failed. */
static bool failure_is_explained(const struct findings *f, enum exam_check check)
{
    if (check == EXAM_QUORUM) return f->counts[PROBLEM_NO_CONTROLLER] > 0;
    if (f->errors[check] == ERR_COORDINATOR_NOT_AVAILABLE && f->counts[PROBLEM_OFFLINE]) return true;
    return (check == EXAM_GROUPS || check == EXAM_BACKUPS) && f->counts[PROBLEM_UNREACHABLE] > 0;
}

static void failures_report(struct findings *f)
{
    for (enum exam_check check = 0; check < EXAM_CHECKS_N; check++) {
        if (!f->errors[check] || failure_is_explained(f, check)) continue;
        strbuf_printf(&f->text,
                      "The check of %s failed (%s), so problems may go unnoticed: try again, and read the "
                      "brokers' logs.\n",
                      checks[check].subject, err_name(f->errors[check]));
        f->counts[PROBLEM_UNEXAMINED]++;
    }
}

void doctor_rights(struct admin *a, const struct exam *x, struct findings *out)
{
    bool hidden;
    findings_described(out, EXAM_HIDDEN_TOPICS, hidden_topics_probe(a, &hidden));
    refusals_infer(x, hidden, out);
    for (enum exam_right right = 0; right < EXAM_RIGHTS_N; right++) right_note(out, right);
    failures_report(out);
}
