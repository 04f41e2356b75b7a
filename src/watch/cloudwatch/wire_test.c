/* Requests as SDKs send them, and answers as they read them. */
#include "cloudwatch/wire.h"
#include "base/test.h"

#include <stdlib.h>

TEST_MAIN

/* What it says, as JSON; "" and why: it is refused. */
static char *read_call(const char *target, const char *body, struct wire_call *c)
{
    struct strbuf why = {0};
    bool well = wire_read(c, "/", target, slice_cstr(body), &why);
    ASSERT(well == !why.n);
    strbuf_fini(&why);
    return well ? json_dumps(c->in, JSON_COMPACT | JSON_SORT_KEYS) : xstrdup("");
}
static bool reads(const char *target, const char *body, const char *operation, const char *json)
{
    struct wire_call c;
    char *text = read_call(target, body, &c);
    bool same = strcmp(text, json) == 0 && strcmp(c.operation, operation) == 0;
    free(text);
    wire_call_fini(&c);
    return same;
}

TEST(requests_of_both_kinds_say_the_same)
{
    CHECK(reads("GraniteServiceVersion20100801.DeleteAlarms", "{\"AlarmNames\":[\"a b\",\"c\"]}",
                "DeleteAlarms", "{\"AlarmNames\":[\"a b\",\"c\"]}"));
    CHECK(reads(NULL, "Action=DeleteAlarms&AlarmNames.member.2=c&AlarmNames.member.1=a+b&OKActions=",
                "DeleteAlarms", "{\"Action\":\"DeleteAlarms\",\"AlarmNames\":[\"a b\",\"c\"]}"));
    CHECK(reads(NULL, "Action=X&D.member.1.Name=%C3%A9&D.member.1.Value=%26", "X",
                "{\"Action\":\"X\",\"D\":[{\"Name\":\"\xc3\xa9\",\"Value\":\"&\"}]}"));
    CHECK(reads("T.DescribeAlarms", "", "DescribeAlarms", "{}"));
}
TEST(what_is_no_request_is_refused)
{
    static const char *const forms[] = {"",
                                        "a=b",
                                        "Action=X&a=%4",
                                        "Action=X&a=%00",
                                        "Action=X&a=%ff",
                                        "Action=X&a=1&a=2",
                                        "Action=X&a=1&a.b=2",
                                        "Action=X&a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a=1"};
    for (size_t i = 0; i < NELEMS(forms); i++) CHECK(reads(NULL, forms[i], "", ""));
    CHECK(reads("T.X", "[]", "X", ""));
    CHECK(reads("T.X", "{", "X", ""));
    CHECK(reads("T.<a>", "{}", "", "{}"));
}
TEST(values_have_their_type_or_are_texts)
{
    struct wire_call c;
    double x = 5;
    free(read_call(NULL, "Action=X&n=1e3&b=true&t=1970-01-02T00:00:00Z&no=x", &c));
    CHECK(wire_number(c.in, "n", &x) && x == 1000);
    CHECK(wire_number(c.in, "gone", &x) && x == 1000);
    CHECK(!wire_number(c.in, "no", &x));
    CHECK(wire_flag(c.in, "b", false) && wire_flag(c.in, "gone", true) && !wire_flag(c.in, "no", true));
    CHECK(wire_time_s(c.in, "t") == 86400 && wire_time_s(c.in, "no") == -1 &&
          wire_time_s(c.in, "gone") == -1);
    wire_call_fini(&c);
    free(read_call("T.X", "{\"n\":7,\"b\":false,\"t\":86400.5}", &c));
    CHECK(wire_number(c.in, "n", &x) && x == 7);
    CHECK(!wire_flag(c.in, "b", true) && wire_time_s(c.in, "t") == 86400);
    wire_call_fini(&c);
}
TEST(an_answer_is_json_or_xml)
{
    struct wire_call c = {.operation = "X"};
    struct strbuf out = {0};
    json_t *body = json_pack("{s:[f], s:[{s:s}], s:b, s:i}", "Timestamps", 86400.25, "All", "Name", "<a>",
                             "On", 1, "Period", 60);
    wire_write(&c, body, &out);
    CHECK(strcmp(out.s,
                 "{\"Timestamps\":[86400.25],\"All\":[{\"Name\":\"<a>\"}],\"On\":true,\"Period\":60}") == 0);
    strbuf_reset(&out);
    c.kind = WIRE_FORM;
    wire_write(&c, body, &out);
    CHECK(strstr(out.s,
                 "<XResult><Timestamps><member>1970-01-02T00:00:00.250Z</member></Timestamps><All><member>"
                 "<Name>&lt;a&gt;</Name></member></All><On>true</On><Period>60</Period></XResult>"));
    json_decref(body);
    strbuf_fini(&out);
}
TEST(an_error_has_the_full_name_of_its_shape)
{
    const struct wire_call c = {.operation = "X"};
    struct strbuf out = {0};
    wire_write_error(&c, "InvalidParameterValue", false, "no", &out);
    CHECK(strstr(out.s, "\"__type\":\"com.amazonaws.cloudwatch#InvalidParameterValueException\""));
    strbuf_fini(&out);
}
