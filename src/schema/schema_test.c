/* Limits, messages, and the behavior that tests/schemas/schemas.test has no foreign answer for. Texts have ' for ".
 */
#include "base/test.h"
#include "schema/lookup.h"
#include "schema/msgpack.h"
#include "schema/protobuf_raw.h"
#include "schema/schema.h"

#define BYTES(s) slice_of(s, sizeof(s) - 1)
#define RECORD(fields) "{'type':'record','name':'R','fields':[" fields "]}"
#define PROTO3 "syntax = 'proto3';"
#define MODERN "{'$schema':'https://json-schema.org/draft/2020-12/schema',"
#define TOO_DEEP "nested too deeply: the limit is 256 levels"
#define TOO_COMPLEX "too complex: the limit is 5 million steps"

static struct schema *current, *previous;
static const struct schema_view *view;
static struct strbuf input, output, payload, built;

static struct slice quoted(const char *text)
{
    strbuf_reset(&input);
    for (; *text; text++) strbuf_add_char(&input, *text == '\'' ? '"' : *text);
    return strbuf_slice(&input);
}

static struct strbuf *fresh(struct strbuf *b)
{
    strbuf_reset(b);
    return b;
}

static const char *result(void)
{
    for (size_t i = 0; i < output.n; i++)
        if (output.s[i] == '"') output.s[i] = '\'';
    return strbuf_cstr(&output);
}

static const char *repeat(const char *text, int n)
{
    for (fresh(&built); n; n--) strbuf_add_cstr(&built, text);
    return strbuf_cstr(&built);
}

/* These return the result, or the reason for a refusal. */
static const char *parse_as(bool stored, enum schema_type type, const char *text)
{
    schema_free(previous);
    previous = current;
    current = NULL;
    return (stored ? schema_new_stored : schema_new)(type, quoted(text), NULL, 0, &current, fresh(&output))
               ? result()
               : "ok";
}

static const char *parse(enum schema_type type, const char *text)
{
    return parse_as(false, type, text);
}

static const char *decode(struct slice bytes)
{
    struct strbuf why = {0};
    if (schema_decode(current, view, bytes, fresh(&output), &why))
        strbuf_add_slice(&output, strbuf_slice(&why));
    strbuf_fini(&why);
    return result();
}

static const char *round_trip(const char *message, const char *json)
{
    return schema_encode(current, message, quoted(json), fresh(&payload), fresh(&output))
               ? result()
               : decode(strbuf_slice(&payload));
}

static const char *typed_trip(const char *json)
{
    return schema_encode_input(current, NULL, SCHEMA_INPUT_TYPED, quoted(json), fresh(&payload),
                               fresh(&output))
               ? result()
               : decode(strbuf_slice(&payload));
}

static const char *evolve(enum schema_type type, const char *text)
{
    parse(type, text);
    return current && schema_can_read(current, previous, fresh(&output)) ? "ok" : result();
}

TEST(avro_takes_plain_unions_and_names_the_bad_field)
{
    parse(SCHEMA_AVRO,
          RECORD(
              "{'name':'a','type':['int','long','string']},{'name':'b','type':['null','R'],'default':null}"));
    CHECK_STR(round_trip(NULL, "{'a':5000000000,'b':{'a':'x'}}"),
              "{'a':{'long':5000000000},'b':{'R':{'a':{'string':'x'},'b':null}}}");
    CHECK_STR(round_trip(NULL, "{'a':1,'b':{'a':true}}"), "/b/a: the value fits no branch of the union");
    CHECK_STR(round_trip(NULL, "{'a':1,'c':2}"), "R has no field 'c'");
    CHECK_STR(decode(BYTES("\0\2\0\0\0")), "2 bytes follow the end of the value");
    CHECK_STR(decode(BYTES("\6")), "/a: union has no member 3");
}

#define DECIMAL "'logicalType':'decimal','precision':22,'scale':2"

TEST(avro_decimals_are_numbers_in_a_view)
{
    static const char *const same[] = {"{'a':40.58,'f':-1.28}", "{'a':-0.01,'f':0.00}",
                                       "{'a':1.28,'f':-1.29}",
                                       "{'a':99999999999999999999.99,'f':-99999999999999999999.99}"};
    parse(SCHEMA_AVRO, RECORD("{'name':'a','type':{'type':'bytes'," DECIMAL "}},"
                              "{'name':'f','type':{'type':'fixed','name':'F','size':10," DECIMAL "}}"));
    round_trip(NULL, same[0]);
    CHECK(slice_eq(strbuf_slice(&payload), BYTES("\4\x0f\xda\xff\xff\xff\xff\xff\xff\xff\xff\xff\x80")));
    CHECK(strstr(result(), "{'a':'\\u000FÚ',"));
    view = &(const struct schema_view){0};
    for (size_t i = 0; i < NELEMS(same); i++) CHECK_STR(round_trip(NULL, same[i]), same[i]);
    CHECK_STR(round_trip(NULL, "{'a':7,'f':1.500e2}"), "{'a':7.00,'f':150.00}");
    CHECK_STR(round_trip(NULL, "{'a':0.001,'f':0}"),
              "/a: expected a decimal of at most 22 digits, 2 of them after the point");
    CHECK(strstr(round_trip(NULL, "{'a':1e20,'f':0}"), "at most 22 digits"));
    parse(SCHEMA_AVRO, "{'type':'bytes','logicalType':'decimal','precision':10,'scale':2}");
    CHECK(strstr(round_trip(NULL, "'40.58'"), "write the number without quotes"));
    CHECK(strstr(round_trip(NULL, "'9.99'"), "write the number without quotes"));
    CHECK(strstr(round_trip(NULL, "'1'"), "without quotes, or if you mean those bytes, 0.49"));
    parse(SCHEMA_AVRO, "[{'type':'bytes'," DECIMAL "},'int']");
    CHECK_STR(round_trip(NULL, "1"), "{'int':1}");
    CHECK_STR(round_trip(NULL, "1.5"), "{'bytes':1.50}");
    view = NULL;
}

TEST(avro_decimals_whose_bytes_spell_a_number_are_printed_as_numbers)
{
    parse(SCHEMA_AVRO, RECORD("{'name':'a','type':{'type':'bytes'," DECIMAL "},'default':'1'}"));
    CHECK_STR(round_trip(NULL, "{'a':0.49}"), "{'a':0.49}");
    CHECK(slice_eq(strbuf_slice(&payload), BYTES("\0021")));
    CHECK_STR(round_trip(NULL, "{}"), "{'a':0.49}");
    CHECK_STR(round_trip(NULL, "{'a':0.65}"), "{'a':'A'}");
    CHECK_STR(round_trip(NULL, "{'a':'A'}"), "{'a':'A'}");
}

TEST(numbers_are_checked_by_their_digits)
{
    parse(SCHEMA_JSON, "{'type':'integer','maximum':18446744073709551615}");
    CHECK(strstr(round_trip(NULL, "9007199254740993.5"), "is not a whole number"));
    CHECK(strstr(round_trip(NULL, "18446744073709551616"), "does not satisfy"));
    CHECK_STR(round_trip(NULL, "18446744073709551615"), "18446744073709551615");
    CHECK_STR(round_trip(NULL, "1.000"), "1.000");
    parse(SCHEMA_JSON, "{'exclusiveMaximum':18446744073709551616}");
    CHECK_STR(round_trip(NULL, "18446744073709551615"), "18446744073709551615");
    parse(SCHEMA_PROTOBUF, PROTO3 "message M { int64 a = 1; }");
    CHECK(strstr(round_trip(NULL, "{'a':4503599627370497.5}"), "expected a value of type int64"));
    CHECK_STR(round_trip(NULL, "{'a':'1.000'}"), "{'a':'1'}");
}

TEST(a_protobuf_timestamp_has_a_year_of_four_digits)
{
    parse(SCHEMA_PROTOBUF,
          PROTO3 "import 'google/protobuf/timestamp.proto'; message M { google.protobuf.Timestamp t = 1; }");
    CHECK_STR(round_trip(NULL, "{'t':'0030-01-31T01:02:03Z'}"), "{'t':'0030-01-31T01:02:03Z'}");
    CHECK(strncmp(round_trip(NULL, "{'t':'30-1-31T1:2:3Z'}"), "/t: ", 4) == 0);
}

TEST(avro_bytes_at_the_top_have_no_length)
{
    parse(SCHEMA_AVRO, "'bytes'");
    CHECK_STR(round_trip(NULL, "'ab'"), "'ab'");
    CHECK_STR(payload.s, "ab");
}

TEST(normalizing_keeps_an_empty_namespace_and_large_numbers)
{
    const char *text = "{'type':'record','name':'R','namespace':'n','fields':[{'name':'a','type':{'type':'"
                       "fixed','name':'F','namespace':'','size':1}}],'x':123456789012345678901234567890}";
    parse(SCHEMA_AVRO, text);
    schema_print(current, SCHEMA_NORMALIZED, fresh(&output));
    CHECK_STR(result(), text);
}

TEST(stored_schemas_may_have_flaws)
{
    static const char *const flawed[] = {RECORD("{'name':'a-b','type':'int','default':null}"),
                                         PROTO3 "message M { int32 a = 1; string b = 1; }",
                                         "{'$ref':'elsewhere.json'}"};
    for (enum schema_type type = SCHEMA_AVRO; type <= SCHEMA_JSON; type++) {
        CHECK(strcmp(parse(type, flawed[type]), "ok") != 0);
        CHECK_STR(parse_as(true, type, flawed[type]), "ok");
    }
    CHECK_STR(decode(BYTES("[ 1.10,\n18446744073709551616 ]")), "[1.10,18446744073709551616]");
    CHECK(strstr(round_trip(NULL, "1"), "the schema is invalid"));
}

TEST(protobuf_errors_have_a_position)
{
    CHECK_STR(parse(SCHEMA_PROTOBUF, PROTO3 "\r\nmessage M { int32 a = 1 }"),
              "line 2, column 25: expected ';'");
    CHECK_STR(parse(SCHEMA_PROTOBUF, "package a; package b;"), "line 1, column 12: expected a declaration");
}

TEST(message_indexes_select_nested_messages)
{
    parse(SCHEMA_PROTOBUF,
          PROTO3 "package p; message A {} message B { enum E { Z = 0; } message C { int32 a_b = 1; } }");
    CHECK_STR(round_trip("B.C", "{'a_b':1}"), "{'aB':1}");
    CHECK(slice_eq(strbuf_slice(&payload), BYTES("\4\2\0\10\1")));
    schema_keep_field_names(current);
    CHECK_STR(round_trip("p.B.C", "{'aB':1}"), "{'a_b':1}");
    CHECK_STR(round_trip("C", "{}"), "the schema has no message C");
    CHECK_STR(decode(BYTES("\2\4")), "the message indexes name no message of the schema");
}

TEST(an_any_of_unknown_type_keeps_its_bytes)
{
    parse(SCHEMA_PROTOBUF, PROTO3 "message M { google.protobuf.Any a = 1; }");
    CHECK_STR(round_trip(NULL, "{'a':{'@type':'x/Y','value':'CAE='}}"),
              "{'a':{'@type':'x/Y','value':'CAE='}}");
}

TEST(reasons_name_the_rule_and_the_place)
{
    parse(SCHEMA_AVRO, RECORD("{'name':'a','type':'long'}"));
    CHECK_STR(evolve(SCHEMA_AVRO, RECORD("{'name':'a','type':'int'}")),
              "{errorType:'TYPE_MISMATCH', description:'At #/a, int cannot read long'}\n");
    CHECK(strstr(evolve(SCHEMA_JSON, "{}"), "JSON cannot read AVRO"));
}

TEST(unevaluated_properties_close_an_object)
{
    parse(SCHEMA_JSON, MODERN "'type':'object'}");
    CHECK(strstr(evolve(SCHEMA_JSON, MODERN "'unevaluatedProperties':false}"),
                 "UNEVALUATED_PROPERTIES_REMOVED"));
    CHECK_STR(evolve(SCHEMA_JSON, MODERN "'unevaluatedProperties':false,'properties':{'a':{'type':'null'}}}"),
              "ok");
}

TEST(decimal_multiples_are_multiples)
{
    parse(SCHEMA_JSON, "{'multipleOf':0.01}");
    CHECK_STR(round_trip(NULL, "19.99"), "19.99");
    CHECK_STR(round_trip(NULL, "19.995"), "the value does not satisfy 'multipleOf': 0.01");
}

TEST(a_hyphen_after_a_class_of_characters_is_no_range)
{
    CHECK_STR(parse(SCHEMA_JSON, "{'pattern':'^[\\\\w-.]+@\\\\d-[\\\\\\\\d-f]$'}"), "ok");
    CHECK_STR(round_trip(NULL, "'a-b.c@1-e'"), "'a-b.c@1-e'");
    CHECK(strstr(round_trip(NULL, "'a,b@1-e'"), "does not satisfy"));
}

static const char *printed(enum schema_form form)
{
    schema_print(current, form, fresh(&output));
    return result();
}

#define FIXED "{'type':'fixed','name':'F','size':1}"

TEST(avro_types_may_be_repeated_or_used_before_their_definition)
{
    CHECK_STR(parse(SCHEMA_AVRO, "[{'type':'map','values':" FIXED "}," FIXED "]"), "ok");
    CHECK_STR(printed(SCHEMA_CANONICAL), "[{'type':'map','values':" FIXED "},'F']");
    CHECK_STR(parse(SCHEMA_AVRO, "[{'type':'map','values':'F'}," FIXED "]"), "ok");
    CHECK_STR(printed(SCHEMA_CANONICAL), "[{'type':'map','values':" FIXED "},'F']");
    CHECK_STR(parse(SCHEMA_AVRO,
                    RECORD("{'name':'a','type':'n.F'},{'name':'b','type':{'type':'record','name':'n.S',"
                           "'fields':[{'name':'c','type':" FIXED "}]}}")),
              "ok");
    CHECK_STR(round_trip(NULL, "{'a':'x','b':{'c':'y'}}"), "{'a':'x','b':{'c':'y'}}");
    CHECK(strstr(
        parse(SCHEMA_AVRO, "[{'type':'map','values':" FIXED "},{'type':'fixed','name':'F','size':1,'p':1}]"),
        "twice"));
    CHECK(strstr(parse(SCHEMA_AVRO, RECORD("{'name':'a','type':" RECORD("") "}")), "twice"));
    CHECK_STR(
        parse(
            SCHEMA_AVRO,
            "['In'," RECORD(
                "{'name':'a','type':{'type':'record','name':'In','fields':[{'name':'b','type':'R'}]}}") "]"),
        "ok");
    strbuf_add_char(fresh(&built), '[');
    for (int i = 0; i < 500; i++)
        strbuf_printf(&built, "{'type':'record','name':'T%d','fields':[{'name':'a','type':'T%d'}]},", i,
                      i + 1);
    strbuf_add_cstr(&built, "{'type':'fixed','name':'T500','size':1}]");
    CHECK(strstr(parse(SCHEMA_AVRO, built.s), "define the types before they are used"));
}

TEST(protobuf_strings_have_octal_and_hexadecimal_escapes)
{
    CHECK_STR(parse(SCHEMA_PROTOBUF, PROTO3 "option java_package = '\\1011\\x422\\608';"), "ok");
    CHECK(strstr(printed(SCHEMA_NORMALIZED), "java_package = 'A1B208';"));
}

TEST(normalized_protobuf_keeps_its_meaning)
{
    parse(SCHEMA_PROTOBUF,
          PROTO3 "message S { int32 min = 1; int32 max = 2; } message F { S s = 1; repeated S r = 2; "
                 "repeated F f = 3; }"
                 "extend google.protobuf.FieldOptions { F f = 50000; } enum E { UNSET = 0; BAD = -1; }"
                 "message M { string a = 1 [(f).s.min = 1, (f).s.max = 3, (f).r = {min: 1}, (f).r = {max: "
                 "2}, (f).f = {s {min: 4} s {max: 5}}]; }");
    CHECK(strstr(printed(SCHEMA_NORMALIZED), "s: {\n      max: 3,\n      min: 1\n    }"));
    CHECK(strstr(output.s, "r: [") && !strstr(output.s, "s: ["));
    CHECK(strstr(output.s, "UNSET = 0;\n  BAD = -1;"));
    parse(SCHEMA_PROTOBUF,
          "enum E { B = 2; A = 1; } message M { optional double d = 1 [default = 0.0001]; }");
    CHECK(strstr(printed(SCHEMA_NORMALIZED), "B = 2;\n  A = 1;") && strstr(output.s, "default = 0.0001"));
}

TEST(a_well_known_type_has_its_json_as_the_schema_itself)
{
    parse(SCHEMA_PROTOBUF,
          PROTO3 "package google.protobuf; message StringValue { string value = 1; }"
                 "message Timestamp { int64 seconds = 1; int32 nanos = 2; } message Any { int32 a = 1; }");
    CHECK_STR(round_trip(NULL, "'abc'"), "'abc'");
    CHECK_STR(round_trip(NULL, "{'value':'abc'}"), "'abc'");
    CHECK_STR(round_trip("Timestamp", "{'seconds':1}"), "'1970-01-01T00:00:01Z'");
    CHECK_STR(round_trip("Any", "{'a':1}"), "{'a':1}");
    parse(SCHEMA_PROTOBUF, PROTO3 "message M { google.protobuf.Api a = 1; }");
    CHECK(strstr(round_trip(NULL, "{'a':{'edition':'2023','methods':[{'edition':'2024'}]}}"),
                 "'edition':'2023'"));
}

TEST(json_has_huge_numbers_and_nul_in_keys)
{
    static const char keys[] = "{'a':1,'a\\u0000':2,'\\u00010':3}";
    parse(SCHEMA_AVRO, "{'type':'map','values':'int'}");
    CHECK_STR(round_trip(NULL, keys), keys);
    parse(SCHEMA_PROTOBUF, PROTO3 "message M { map<string, int32> m = 1; }");
    CHECK_STR(round_trip(NULL, "{'m':{'a\\u0000':1}}"), "{'m':{'a\\u0000':1}}");
    parse(SCHEMA_JSON, "{'required':['a\\u0000'],'patternProperties':{'\\u0000$':{'const':2}}}");
    CHECK_STR(round_trip(NULL, keys), keys);
    CHECK(strstr(round_trip(NULL, "{'a':1}"), "is missing"));
    CHECK(strstr(round_trip(NULL, "{'a\\u0000':1}"), "const"));
    CHECK_STR(parse(SCHEMA_JSON, "{'maximum':1.79769313486232E+308}"), "ok");
    CHECK_STR(printed(SCHEMA_CANONICAL), "{'maximum':1.79769313486232E+308}");
    parse(SCHEMA_AVRO, "'double'");
    CHECK(strstr(round_trip(NULL, "1e999"), "overflow"));
}

TEST(json_schema_knows_its_metaschema_and_old_habits)
{
    parse(SCHEMA_JSON, "{'$ref':'http://json-schema.org/draft-07/schema#'}");
    CHECK_STR(round_trip(NULL, "{'minLength':1,'not':true}"), "{'minLength':1,'not':true}");
    CHECK(strstr(round_trip(NULL, "{'minLength':-1}"), "minimum"));
    CHECK(strstr(round_trip(NULL, "{'definitions':{'a':{'type':1}}}"), "anyOf"));
    CHECK_STR(
        parse(SCHEMA_JSON, "{'$ref':'http://json-schema.org/draft-04/schema#/definitions/positiveInteger'}"),
        "ok");
    parse(SCHEMA_JSON,
          "{'$id':'http://a/base/','definitions':{'s':{'$id':'http://a/f.json','type':'string'},"
          "'n':{'$id':'f.json','type':'number'}},'allOf':[{'$id':'http://a/','$ref':'f.json'}]}");
    CHECK_STR(round_trip(NULL, "1"), "1");
    parse(SCHEMA_JSON, "{'$schema':'http://json-schema.org/schema#','minimum':0,'exclusiveMinimum':true}");
    CHECK(current && strstr(round_trip(NULL, "0"), "exclusiveMinimum"));
}

TEST(patterns_of_java_and_javascript_are_understood)
{
    static const char *const rows[][3] = {{"^\\\\p{Alnum}+$", "'a1'", "'é'"},
                                          {"^[\\\\P{Digit}1]\\\\p{Print}$", "'1 '", "'2 '"},
                                          {"^[\\\\p{L}-_]+$", "'é-_'", "'1'"},
                                          {"^\\\\p{IsLatin}\\\\p{Letter}$", "'éж'", "'жж'"},
                                          {"^\\\\p{InCyrillic}[\\\\P{InCyrillic}]$", "'ж😀'", "'жж'"},
                                          {"^[^\\\\uD800-\\\\uDFFF]$", "'😀'", "'ab'"},
                                          {"^\\\\uD83D\\\\uDE00$", "'😀'", "'a'"},
                                          {"^[^\\u0000]+$", "'a'", "'a\\u0000'"},
                                          {"^[^]$", "'\\n'", "''"},
                                          {"^[^]a]$", "'b'", "']'"},
                                          {"(?<=xa{1,3})b", "'xaab'", "'xaaaab'"},
                                          {"(?<!-x?)b", "'xb'", "'-xb'"},
                                          {"^(.|\\\\n){0,2000}$", "'a\\nb'", NULL},
                                          {"^.{1,100000}$", "'a'", "''"}};
    for (size_t i = 0; i < NELEMS(rows); i++) {
        strbuf_printf(fresh(&built), "{'pattern':'%s'}", rows[i][0]);
        CHECK_STR(parse(SCHEMA_JSON, built.s), "ok");
        if (current) CHECK_STR(round_trip(NULL, rows[i][1]), rows[i][1]);
        if (current && rows[i][2]) CHECK(strstr(round_trip(NULL, rows[i][2]), "does not satisfy"));
    }
    CHECK(strstr(parse(SCHEMA_JSON, "{'pattern':'\\\\p{Nonsense}'}"), "invalid pattern"));
}

TEST(a_text_that_a_pattern_cannot_check_is_refused)
{
    parse(SCHEMA_JSON, "{'pattern':'^(.|\\\\n){0,2000}$'}");
    repeat("a", 2003);
    built.s[0] = built.s[built.n - 1] = '"';
    CHECK(strstr(round_trip(NULL, built.s), "cannot be checked against more than 2000 characters"));
    parse(SCHEMA_JSON, "{'properties':{'a':{'not':{'pattern':'(?<=a+)b'}}}}");
    CHECK_STR(round_trip(NULL, "{'b':'x'}"), "{'b':'x'}");
    CHECK_STR(round_trip(NULL, "{'a':'x'}"), "/a: the pattern '(?<=a+)b' cannot be checked");
}

TEST(depth_is_bounded)
{
    CHECK(strstr(parse(SCHEMA_PROTOBUF, repeat("message M {", 10000)), "the limit is 32 levels"));
    parse(SCHEMA_AVRO, RECORD("{'name':'next','type':['null','R']}"));
    CHECK_STR(decode(slice_cstr(repeat("\2", 300000))), TOO_DEEP);
    parse(SCHEMA_JSON, "{'not':{'$ref':'#'}}");
    CHECK_STR(round_trip(NULL, "1"), TOO_DEEP);
    CHECK(!msgpack_to_json(slice_cstr(repeat("\x91", 300000)), fresh(&output)));
    CHECK(!protobuf_raw_to_json(slice_cstr(repeat("\x0b", 300000)), &output));
    CHECK_INT(output.n, 0);
}

TEST(work_is_bounded)
{
    parse(SCHEMA_AVRO, "{'type':'array','items':'null'}");
    CHECK_STR(decode(BYTES("\x80\x80\x80\x80\x10\0")), "the record expands beyond the size limit");
    parse(SCHEMA_JSON, "{'not':{'pattern':'^(a+)+$'}}");
    CHECK_STR(round_trip(NULL, "'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab'"), TOO_COMPLEX);
    parse(SCHEMA_JSON, "{'pattern':'[ab]{30000}'}");
    repeat("a", 60000);
    built.s[0] = built.s[built.n - 1] = '"';
    built.s[30000] = '1';
    CHECK_STR(round_trip(NULL, built.s), TOO_COMPLEX);
}

TEST(shared_definitions_are_compared_once)
{
    strbuf_add_cstr(fresh(&built), "{'$ref':'#/d/0','d':[");
    for (int i = 1; i <= 60; i++)
        strbuf_printf(&built, "{'items':[{'$ref':'#/d/%d'},{'$ref':'#/d/%d'}]},", i, i);
    strbuf_add_cstr(&built, "{}]}");
    parse(SCHEMA_JSON, built.s);
    CHECK_STR(evolve(SCHEMA_JSON, built.s), "ok");
}

TEST(a_typed_map_cannot_spell_a_key_twice)
{
    parse(SCHEMA_PROTOBUF,
          PROTO3 "message M { map<int32, bool> n = 1; map<int32, bool> o = 2; map<string, bool> s = 3; }");
    CHECK_STR(typed_trip("{'n':{'1':true,'2':true,'01':false}}"), "/n/01: the key repeats the key '1'");
    CHECK_STR(typed_trip("{'n':{'0':true,'-0':false}}"), "/n/-0: the key repeats the key '0'");
    CHECK_STR(typed_trip("{'n':{'1':true},'o':{'01':true},'s':{'1':true,'01':true}}"),
              "{'n':{'1':true},'o':{'1':true},'s':{'1':true,'01':true}}");
}

TEST(a_typed_minus_zero_keeps_its_sign_as_a_real)
{
    static const char *const zeros = "{'d':-0,'f':-0,'i':-0,'z':0}";
    parse(SCHEMA_AVRO, RECORD("{'name':'d','type':'double'},{'name':'f','type':'float'},"
                              "{'name':'i','type':'int'},{'name':'z','type':'double'}"));
    CHECK_STR(typed_trip(zeros), "{'d':-0.0,'f':-0.0,'i':0,'z':0.0}");
    parse(SCHEMA_PROTOBUF, PROTO3 "message M { double d = 1; float f = 2; uint32 i = 3; double z = 4; }");
    CHECK_STR(typed_trip(zeros), "{'d':-0.0,'f':-0.0,'i':0,'z':0.0}");
}

TEST(pairs_of_equal_addresses_do_not_collide)
{
    struct lookup t = {0};
    uint64_t differences = 0;
    for (const char *p = "ab"; *p; p++) lookup_put(&t, p, slice_of(&p, sizeof p), p);
    for (size_t i = 0; i < t.map.cap; i++)
        if (t.map.slots[i].value) differences ^= t.map.slots[i].hash;
    lookup_fini(&t);
    CHECK(differences);
}

TEST(messagepack_beyond_json)
{
    CHECK(msgpack_to_json(BYTES("\x83\x01\xc4\x01\xff\xc0\xd4\xfe\0\xa1x\xca\x7f\x80\0\0"), fresh(&output)));
    CHECK_STR(result(), "{'1':'/w==','null':{'type':-2,'data':'AA=='},'x':'Infinity'}");
    CHECK(!msgpack_to_json(BYTES("\1\2"), &output));
    CHECK(!msgpack_to_json(BYTES("\xdd\x20\0\0\0"), &output));
}

TEST(protobuf_without_a_schema)
{
    CHECK(protobuf_raw_to_json(
        BYTES("\x12\2hi\x08\x96\x01\x12\1\xff\x1a\2\x08\1\x25\0\0\xc0\x3f\x2d\7\0\0\0"), fresh(&output)));
    CHECK_STR(result(), "{'1':150,'2':['hi','/w=='],'3':{'1':1},'4':1.5,'5':7}");
    CHECK(!protobuf_raw_to_json(BYTES("not a message"), &output));
}

TEST_MAIN
