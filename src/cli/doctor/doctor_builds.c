/* Finds an upgrade that is not complete. */
#include "doctor/doctor_int.h"
#include "base/text.h"
#include "base/version.h"

/* Empty if the broker has not answered, or may not be asked. */
static struct slice build_of(const struct exam_broker *b)
{
    if (!b->dirs) return slice_cstr("");
    return b->dirs->build.n ? b->dirs->build : slice_cstr("an unknown version");
}

/* Returns the index of the next broker with this build, or the number of brokers. */
static int32_t next_with(const struct exam *x, struct slice build, int32_t from)
{
    while (from < x->brokers_n && !slice_eq(build_of(&x->brokers[from]), build)) from++;
    return from;
}

static bool is_other_release(const char *build)
{
    static const char name[] = "moldau ";
    size_t with_number = strlen(name) + strlen(version_number) + 1;
    return strncmp(build, name, strlen(name)) == 0 && strncmp(build, version_text, with_number) != 0;
}

void doctor_builds(const struct exam *x, struct findings *out)
{
    struct strbuf list = {0};
    int builds = 0;
    for (int32_t i = 0; i < x->brokers_n; i++) {
        struct slice build = build_of(&x->brokers[i]);
        if (!build.n || next_with(x, build, 0) < i) continue;
        if (builds++) strbuf_add_cstr(&list, "; ");
        text_add_printable(&list, build);
        strbuf_add_cstr(&list, next_with(x, build, i + 1) < x->brokers_n ? " on brokers" : " on broker");
        for (int32_t k = i; k < x->brokers_n; k = next_with(x, build, k + 1))
            strbuf_printf(&list, "%s %d", k > i ? "," : "", x->brokers[k].id);
    }
    if (builds > 1) strbuf_printf(&out->notes, "The brokers run different versions: %s.\n", list.s);
    else if (builds && is_other_release(list.s))
        strbuf_printf(&out->notes, "This tool is version %s, but the cluster runs %s.\n", version_number,
                      list.s);
    strbuf_fini(&list);
}
