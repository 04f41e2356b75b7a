/* moldau doctor --metrics-file: the problems as metrics, for those that no node can see by itself. */
#include "doctor/doctor_int.h"
#include "options/cli.h"
#include "os/os.h"
#include "os/whole.h"

static void refusals_add(struct strbuf *out, const char *cluster, const struct findings *f)
{
    strbuf_add_cstr(out, "# HELP moldau_doctor_unexamined Checks for which the login lacks a right.\n"
                         "# TYPE moldau_doctor_unexamined gauge\n");
    for (enum exam_check check = 0; check < EXAM_CHECKS_N; check++)
        for (enum exam_right right = 0; right < EXAM_RIGHTS_N; right++)
            if (f->lacks[check][right])
                strbuf_printf(out,
                              "moldau_doctor_unexamined{cluster_id=\"%s\",check=\"%s\",needs=\"%s\"} 1\n",
                              cluster, doctor_check_name(check), doctor_right_name(right));
}

void doctor_metrics(const struct exam *x, const struct findings *f, const char *path)
{
#define X(id, name, alert) {name, alert},
    static const struct {
        const char *name, *alert;
    } problems[] = {DOCTOR_PROBLEMS(X)};
#undef X
    struct strbuf out = {0}, cluster = {0};
    strbuf_add_label(&cluster, x->cluster->cluster_id);
    strbuf_add_cstr(&out, "# HELP moldau_doctor_problems Problems that the last run has found.\n"
                          "# TYPE moldau_doctor_problems gauge\n");
    for (enum problem i = 0; i < PROBLEMS_N; i++) {
        int n = f->counts[i] + (i == PROBLEM_UNEXAMINED ? findings_refused_count(f) : 0);
        if (!n && findings_may_miss(f, i)) continue;
        strbuf_printf(&out, "moldau_doctor_problems{cluster_id=\"%s\",problem=\"%s\",alert=\"%s\"} %d\n",
                      strbuf_cstr(&cluster), problems[i].name, problems[i].alert, n);
    }
    refusals_add(&out, strbuf_cstr(&cluster), f);
    strbuf_printf(&out,
                  "# HELP moldau_doctor_timestamp_seconds The time of the last complete run.\n"
                  "# TYPE moldau_doctor_timestamp_seconds gauge\n"
                  "moldau_doctor_timestamp_seconds{cluster_id=\"%s\"} %lld\n",
                  strbuf_cstr(&cluster), (long long)(x->asked_ms / 1000));
    if (os_write_output(path, strbuf_slice(&out))) cli_die("cannot write %s: %s", path, os_why());
    strbuf_fini(&cluster);
    strbuf_fini(&out);
}
