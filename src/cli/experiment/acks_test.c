#include "experiment/acks.h"
#include "base/err.h"
#include "base/test.h"

static int times(const char *text, const char *part)
{
    int n = 0;
    for (; (text = strstr(text, part)) != NULL; text++) n++;
    return n;
}

TEST(each_way_to_be_told_is_there_once)
{
    for (int f = 0; f < ACKS_FAULTS_N; f++)
        for (int i = 0, n = acks_cases_n((enum acks_fault)f); i < n; i++)
            for (int k = 0; k < i; k++) {
                struct acks_case a = acks_case((enum acks_fault)f, i), b = acks_case((enum acks_fault)f, k);
                CHECK(a.acks != b.acks || a.min_insync != b.min_insync || a.unclean != b.unclean);
            }
}

TEST(cases_with_one_reason_share_its_sentence)
{
    static struct acks_outcome o = {.fault = ACKS_BEHIND};
    struct strbuf out;
    strbuf_init(&out);
    for (int i = 0; i < ACKS_CASES; i++)
        o.cases[i] = (struct acks_count){.sent = 2,
                                         .acknowledged = 1,
                                         .lost = i < 12,
                                         .refused = 1,
                                         .errors = {{KERR_NOT_ENOUGH_REPLICAS, 1}}};
    acks_tell(&out, &o, 1, false);
    CHECK_INT(times(strbuf_cstr(&out), " 1 NOT_ENOUGH_REPLICAS\n"), ACKS_CASES);
    CHECK_INT(times(strbuf_cstr(&out), "    acks=0 gets no response"), 1);
    CHECK_INT(times(strbuf_cstr(&out), "    The leader acknowledged these records before its followers"), 1);
    CHECK_INT(times(strbuf_cstr(&out), "\n    "), 4);
    strbuf_fini(&out);
}

TEST(what_failed_is_told_without_results)
{
    static struct acks_outcome o[2] = {{.fault = ACKS_ALONE, .failed = true, .failure = "no \"room\""},
                                       {.fault = ACKS_POWER}};
    struct strbuf out;
    strbuf_init(&out);
    acks_tell(&out, o, 2, true);
    CHECK_INT(times(strbuf_cstr(&out), "\n"), 4);
    CHECK(strstr(strbuf_cstr(&out), "\"failure\":\"no \\\"room\\\"\"}\n{\"fault\":\"power\""));
    strbuf_reset(&out);
    acks_tell(&out, o, 2, false);
    CHECK(strstr(strbuf_cstr(&out), "  the experiment failed: no \"room\"\n"));
    strbuf_fini(&out);
}

TEST_MAIN
