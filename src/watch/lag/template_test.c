/* Expected texts are what Go 1.26's text/template gives with Burrow's functions, apart from the cases in
 * ours_are_more_lenient. */
#include "lag/template.h"

#include "base/test.h"

static struct lag_name *name_of(const char *s)
{
    struct lag_name *n = xcalloc(1, sizeof *n + strlen(s) + 1);
    n->n = (uint32_t)strlen(s);
    memcpy(n->s, s, n->n);
    return n;
}

/* The text, or the sentence behind "!". */
static char *said_at(const char *source, enum lag_place place, const char *group)
{
    struct strbuf out = {0}, why = {0};
    struct lag_name *a = name_of("audit"), *o = name_of("orders"), *host = name_of("/10.0.0.1"),
                    *id = name_of("reader");
    struct lag_commit start = {
        .offset = 5, .order = 1, .time_ms = 1700000000123, .observed_s = 1700000000, .lag = 95};
    struct lag_commit end = {
        .offset = 9, .order = 4, .time_ms = 1700000060000, .observed_s = 1700000060, .lag = LAG_UNKNOWN};
    struct judge_partition p[] = {
        {.topic = a,
         .partition = 0,
         .status = JUDGE_STOP,
         .complete = 1,
         .commits_n = 4,
         .start = start,
         .end = end,
         .current_lag = 91},
        {.topic = o,
         .partition = 0,
         .status = JUDGE_OK,
         .complete = 1,
         .commits_n = 4,
         .start = start,
         .end = end},
        {.topic = o,
         .owner = host,
         .client = id,
         .partition = 1,
         .status = JUDGE_WARN,
         .complete = 0.6f,
         .commits_n = 3,
         .start = start,
         .end = end,
         .current_lag = 1000},
        {.topic = o,
         .partition = 2,
         .status = JUDGE_STOP,
         .complete = 1,
         .commits_n = 4,
         .start = start,
         .end = end,
         .current_lag = 7},
    };
    struct judge_group g = {.status = JUDGE_ERR,
                            .complete = 0.75f,
                            .total_lag = 1098,
                            .partitions = p,
                            .partitions_n = 4,
                            .max_lag = 2};
    const char *extras[] = {"tier", "1", "api_key", "a \"b\""};
    struct lag_notice n = {.cluster = "local",
                           .group = slice_cstr(group),
                           .id = "cb07",
                           .start_ms = 1704207845067,
                           .extras = extras,
                           .extras_n = 4,
                           .result = &g};
    struct lag_template *t = lag_template_new(slice_cstr(source), &why);
    if (!t || lag_template_run(t, &n, place, &out, &why) != 0) {
        strbuf_reset(&out);
        strbuf_printf(&out, "!%s", strbuf_cstr(&why));
    }
    lag_template_free(t);
    free(a);
    free(o);
    free(host);
    free(id);
    strbuf_fini(&why);
    return out.s ? out.s : xstrdup("");
}

#define SAYS(source, expected) SAYS_AT(BODY, "shop", source, expected)
#define SAYS_AT(place, group, source, expected)                                                              \
    do {                                                                                                     \
        char *got = said_at(source, LAG_PLACE_##place, group);                                               \
        bool same = strcmp(got, expected) == 0;                                                              \
        if (!same) printf("  %s\n", source);                                                                 \
        if (!same) CHECK_STR(got, expected);                                                                 \
        free(got);                                                                                           \
    } while (0)

TEST(fields_print_as_in_go)
{
    SAYS("plain", "plain");
    SAYS("{{print}}", "");
    SAYS("{{.Cluster}}/{{.Group}} {{.ID}}", "local/shop cb07");
    SAYS("{{.Result.Status}} {{.Result.Status.String}} {{printf \"%d\" .Result.Status}}", "ERR ERR 3");
    SAYS("{{.Result.Complete}} {{.Result.TotalLag}} {{.Result.TotalPartitions}}", "0.75 1098 4");
    SAYS("{{.Result.Maxlag.Topic}}:{{.Result.Maxlag.Partition}} {{maxlag .Result.Maxlag}}", "orders:1 1000");
    SAYS("{{len .Result.Partitions}}", "3");
    SAYS("{{.Extras.tier}} {{index .Extras \"api_key\"}} {{index .Extras \"none\"}}|", "1 a \"b\" |");
    SAYS("{{.Extras.none}}", "<no value>");
    SAYS("{{.Extras}}", "map[api_key:a \"b\" tier:1]");
}

TEST(blocks_walk_as_in_go)
{
    SAYS("{{range .Result.Partitions}}{{.Topic}}:{{.Partition}} {{end}}", "audit:0 orders:1 orders:2 ");
    SAYS("{{range $i, $p := .Result.Partitions}}{{if $i}},{{end}}{{$p.Status}}{{end}}", "STOP,WARN,STOP");
    SAYS("{{range $k, $v := .Extras}}{{$k}}={{$v}};{{end}}", "api_key=a \"b\";tier=1;");
    SAYS("{{if eq .Result.Status 2}}WARN{{else if eq .Result.Status 3}}ERR{{else}}?{{end}}", "ERR");
    SAYS("{{if and .Group (gt (len .Result.Partitions) 2)}}many{{end}}", "many");
    SAYS("{{if or (lt 2 1) (ne .Group \"shop\") (not .ID)}}a{{else}}b{{end}}", "b");
    SAYS("{{with .Extras.tier}}tier {{.}}{{else}}none{{end}}", "tier 1");
    SAYS("{{with .Extras.none}}{{.}}{{else}}none of {{.Group}}{{end}}", "none of shop");
    SAYS("{{$n := 0}}{{range .Result.Partitions}}{{$n = add $n 1}}{{end}}{{$n}}", "3");
    SAYS("{{range .Result.Partitions}}{{$.Group}}{{end}}", "shopshopshop");
    SAYS("a {{- /* nothing */ -}} b {{- .Group -}} \n c", "abshopc");
}

TEST(functions_count_and_format_as_in_go)
{
    SAYS("{{add 1 2}} {{minus 1 2}} {{multiply 3 4}} {{divide 7 2}}", "3 -1 12 3");
    SAYS("{{.Group | printf \"%s-%s\" \"x\"}} {{\"a\" | len}}", "x-shop 1");
    SAYS("{{printf \"%5d|%-5s|%05.1f|%x|%q|%v|%%\" 42 \"ab\" 2.25 255 \"a\\\"b\" true}}",
         "   42|ab   |002.2|ff|\"a\\\"b\"|true|%");
    SAYS("{{$c := partitioncounts .Result.Partitions}}{{$c.stop}} {{$c.warn}} {{$c.stall}}", "2 1 0");
    SAYS("{{range $s, $t := topicsbystatus .Result.Partitions}}{{$s}}:{{range $t}} {{.}}{{end}};{{end}}",
         "STOP: audit orders;WARN: orders;");
    SAYS("{{.Start.Format \"2006-01-02T15:04:05Z07:00\"}}", "2024-01-02T15:04:05Z");
    SAYS("{{.Start.Format \"Jan 02, 2006 15:04:05 UTC\"}}", "Jan 02, 2024 15:04:05 UTC");
    SAYS("{{.Start.Format \"Mon 2 January 06 3:04:05.000 PM -0700 MST\"}}",
         "Tue 2 January 24 3:04:05.067 PM +0000 UTC");
    SAYS("{{formattimestamp 1700000000567 \"02.01.2006\"}}", "14.11.2023");
    SAYS("{{formattimestamp 1700000000567 \"2006.01.02 15.04.05,000\"}}", "2023.11.14 22.13.20,567");
    SAYS("{{.Start}}", "2024-01-02 15:04:05.067 +0000 UTC");
    SAYS("{{range .Result.Partitions}}{{formattimestamp .End.Timestamp \"15:04:05\"}} {{end}}",
         "22:14:20 22:14:20 22:14:20 ");
    SAYS("{{.Extras | jsonencoder}}", "{\"api_key\":\"a \\\"b\\\"\",\"tier\":\"1\"}");
    SAYS("{{(index .Result.Partitions 1).Owner}} {{(index .Result.Partitions 0).Start | jsonencoder}}",
         "/10.0.0.1 {\"offset\":5,\"timestamp\":1700000000123,\"observedAt\":1700000000000,\"lag\":95}");
    SAYS("{{with index .Result.Partitions 1}}{{jsonencoder .}}{{end}}",
         "{\"topic\":\"orders\",\"partition\":1,\"owner\":\"/"
         "10.0.0.1\",\"client_id\":\"reader\",\"status\":\"WARN\",\"start\":{\"offset\":5,"
         "\"timestamp\":1700000000123,\"observedAt\":1700000000000,\"lag\":95},\"end\":{\"offset\":9,"
         "\"timestamp\":1700000060000,"
         "\"observedAt\":1700000060000,\"lag\":null},\"current_lag\":1000,\"complete\":0.6}");
}

TEST(names_stay_names_wherever_they_land)
{
    const char *quoted = "say \"hi\"\\", *steering = "../admin/x?y=1",
               *lines = "x\nContent-Type: text/html\n\n<h1>";
    /* A string of JSON, whether the template escapes by itself or not. */
    SAYS_AT(BODY, quoted, "{\"text\": \"{{.Group}} in {{.Cluster}}\"}",
            "{\"text\": \"say \\\"hi\\\"\\\\ in local\"}");
    SAYS_AT(BODY, quoted, "{\"text\": {{jsonencoder .Group}}}", "{\"text\": \"say \\\"hi\\\"\\\\\"}");
    SAYS_AT(BODY, quoted, "{\"text\": {{printf \"%q\" .Group}}}", "{\"text\": \"say \\\"hi\\\"\\\\\"}");
    SAYS_AT(BODY, quoted,
            "{\"t\": \"{{range .Result.Partitions}}{{printf \"%s of %s\\\\n\" .Topic $.Group}}{{end}}\"}",
            "{\"t\": \"audit of say \\\"hi\\\"\\\\\\norders of say \\\"hi\\\"\\\\\\norders of say "
            "\\\"hi\\\"\\\\\\n\"}");
    SAYS_AT(BODY, quoted, "[\"{{$g := print .Group}}{{$g}}\", \"{{.Extras.api_key}}\"]",
            "[\"say \\\"hi\\\"\\\\\", \"a \\\"b\\\"\"]");
    SAYS_AT(BODY, quoted, "{{.Group}} is \"late\"", "say \"hi\"\\ is \"late\"");
    /* Clients' names are one part of a URL; settings may have several. */
    SAYS_AT(URL, steering, "http://h/hook/{{.Group}}?t={{.Extras.tier}}",
            "http://h/hook/..%2Fadmin%2Fx%3Fy%3D1?t=1");
    SAYS_AT(URL, "billing eu", "{{\"http://h/a\"}}/{{.Group}}", "http://h/a/billing%20eu");
    SAYS_AT(URL, "..", "http://h/{{printf \"%s\" .Group}}/x", "http://h/%2E%2E/x");
    SAYS_AT(FORM, "a&b \"c\"", "text={{.Group}}&payload={\"t\":\"{{.Group}}\"}",
            "text=a%26b%20%22c%22&payload={\"t\":\"a%26b%20%5C%22c%5C%22\"}");
    /* A mail has the lines that its template has. */
    SAYS_AT(MAIL, lines, "Subject: {{.Group}}\n\n{{println .Group}}.",
            "Subject: x Content-Type: text/html  <h1>\n\nx Content-Type: text/html  <h1>\n.");
    SAYS_AT(MAIL, "Content-Type: text/html", "Subject: a\n{{.Group}} {{printf \"%s\\n\" .Group}}",
            "Subject: a\n Content-Type: text/html  Content-Type: text/html\n");
}

TEST(ours_are_more_lenient)
{
    SAYS("{{.Id}}", "cb07"); /* Burrow's own example has it, and fails */
    SAYS("{{add .Result.TotalLag 2}}", "1100");
    SAYS("{{divide 1 0}} {{index .Result.Partitions 9}}", "<no value> <no value>");
    SAYS("{{add .Result.Maxlag.CurrentLag 1}}",
         "1001"); /* also with nothing behind, when there is no Maxlag */
    SAYS("{{.Result.Maxlag.Start.None.More}}", "!1: None: there is no such field");
}

TEST(broken_templates_are_refused_with_their_line)
{
    SAYS("a\n{{.Groop}}", "!2: Groop: there is no such field");
    SAYS("{{if .Group}}a", "!1: {{end}} is missing");
    SAYS("a{{end}}", "!1: unmatched {{end}} or {{else}}");
    SAYS("\n\n{{nothing 1}}", "!3: nothing: there is no such function");
    SAYS("{{.Group", "!1: }} is missing");
    SAYS("{{\"abc}}", "!1: unterminated string");
    SAYS("{{$x}}", "!1: x: there is no such variable");
    SAYS("{{eq .Group 1}}", "!1: eq: a number and a string cannot be compared");
    SAYS("{{range $i := .Extras}}{{end}}{{$i}}", "!1: i: there is no such variable");
}

TEST(a_template_cannot_do_or_say_without_end)
{
    struct strbuf s = {0};
    for (int i = 0; i < 40; i++) strbuf_add_cstr(&s, "{{range $.Result.Partitions}}");
    strbuf_add_cstr(&s, "x");
    for (int i = 0; i < 40; i++) strbuf_add_cstr(&s, "{{end}}");
    SAYS(s.s, "!1: the template exceeds the execution or output limit");
    strbuf_reset(&s);
    for (int i = 0; i < 5000; i++) strbuf_add_cstr(&s, "{{(");
    SAYS(s.s, "!1: a value is expected here");
    strbuf_reset(&s);
    strbuf_add_cstr(&s, "{{");
    for (int i = 0; i < 5000; i++) strbuf_add_cstr(&s, "(");
    SAYS(s.s, "!1: the expression is nested too deeply");
    strbuf_fini(&s);
}

TEST_MAIN
