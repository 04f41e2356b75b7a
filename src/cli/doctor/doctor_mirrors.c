/* moldau doctor's findings on mirrors. */
#include "doctor/doctor_int.h"
#include "mirroring/mirror_int.h"
#include "base/text.h"

#define LAG_MS 60000

static void judge_mirror(const struct exam *x, const struct mirror_survey *s, struct findings *out)
{
    struct slice name = s->mirror->name, lines = strbuf_slice(&s->problems);
    for (struct slice line; (line = text_take_until(&lines, '\n')).n; out->counts[PROBLEM_MIRROR]++)
        strbuf_printf(&out->text, "Mirror %.*s: %.*s\n", MIRROR_TEXT(name), MIRROR_TEXT(line));
    if (s->mirror->state == MIRROR_PAUSED)
        strbuf_printf(
            &out->notes,
            "Mirror %.*s is paused; `moldau mirror --bootstrap-server %s --resume --name %.*s` resumes it.\n",
            MIRROR_TEXT(name), x->bootstrap, MIRROR_TEXT(name));
    else if (s->lag.records > 0 && s->lag.ms > LAG_MS)
        strbuf_printf(&out->notes, "Mirror %.*s is %lld records and %lld seconds behind its source.\n",
                      MIRROR_TEXT(name), (long long)s->lag.records, (long long)s->lag.ms / 1000);
}

void doctor_mirrors(struct admin *a, const struct exam *x, struct findings *out)
{
    struct kp_describe_mirrors_response r;
    int rc = findings_described(out, EXAM_MIRRORS, mirrors_describe(a, NULL, false, &r));
    out->has_own_apis = rc == 0 || rc == ERR_CLUSTER_AUTHORIZATION_FAILED;
    if (rc) return;
    for (int32_t i = 0; i < r.mirrors_n; i++) {
        struct mirror_survey s;
        if (mirror_survey(a, &r.mirrors[i], false, &s) == 0) judge_mirror(x, &s, out);
        else {
            strbuf_printf(&out->text, "Mirror %.*s cannot be examined: %s\n", MIRROR_TEXT(r.mirrors[i].name),
                          strbuf_cstr(&a->why));
            out->counts[PROBLEM_UNEXAMINED]++;
            out->failed[EXAM_MIRRORS] = true;
        }
        mirror_survey_fini(&s);
    }
}
