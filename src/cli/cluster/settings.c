/* moldau settings: the reference page of every broker, topic and group setting, as Markdown. */
#include "options/cli.h"
#include "output/report.h"
#include "cli/tools.h"
#include "conf/conf.h"
#include "conf/conf_env.h"
#include "os/os.h"

#include <stdio.h>
#include <unistd.h>

#define FILE_BYTES_MAX (16 << 20)

static void lines_complain(const char *level, struct strbuf *lines)
{
    for (const char *p = strbuf_cstr(lines); *p; p += strcspn(p, "\n") + 1)
        fprintf(stderr, "moldau: %s%.*s\n", level, (int)strcspn(p, "\n"), p);
    strbuf_fini(lines);
}

/* Returns the exit code. Without one of its guards, the file must not be used, so out stays empty. */
static int settings_from_env(struct strbuf *out)
{
    struct strbuf warnings = {0}, errors = {0};
    conf_print_env(environ, out, &warnings, &errors);
    int code = errors.n > 0;
    if (code) strbuf_reset(out);
    lines_complain("warning: ", &warnings);
    lines_complain("", &errors);
    return code;
}

static int settings_from_file(const char *path, struct strbuf *out)
{
    struct strbuf file = {0}, why = {0};
    int rc = os_read_file(NULL, path, FILE_BYTES_MAX, &file);
    if (rc)
        fprintf(stderr, "moldau: cannot read %s: %s\n", path,
                rc == ERR_FORMAT ? "it is too large" : os_why());
    else if ((rc = conf_print_file(strbuf_slice(&file), out, &why)) != 0)
        fprintf(stderr, "moldau: %s:%s\n", path, strbuf_cstr(&why));
    if (rc) strbuf_reset(out);
    strbuf_fini(&file);
    strbuf_fini(&why);
    return rc != 0;
}

static void settings_report(json_t *rows)
{
    static const char *const classes[] = {
        [CONF_WORKS] = "works", [CONF_UNNEEDED] = "not_needed", [CONF_UNSUPPORTED] = "cannot_be_honoured"};
    for (int i = 0; i < CONF_COUNT; i++) {
        const struct conf_def *d = conf_def((enum conf_id)i);
        const char *of = i < CONF_BROKER_COUNT   ? "broker"
                         : i < CONF_TOPIC_END    ? "topic"
                         : i < CONF_PERGROUP_END ? "group"
                                                 : "client-metrics";
        if (d->flags & CONF_HIDDEN) continue;
        report_add(rows, "{s:s, s:s, s:s?, s:b, s:s, s:s?, s:s}", "name", d->name, "of", of, "default",
                   d->def, "has_effect", (d->flags & CONF_EFFECT) != 0, "class", classes[conf_def_support(d)],
                   "reason", conf_def_reason(d), "description", d->doc);
    }
    report_end(rows, "settings", 0);
}

int settings_main(int argc, char **argv)
{
    struct cli_option options[] = {
        USAGE_FLAG("from-env", "instead, print the KAFKA_ environment variables as a properties file"),
        USAGE_VALUE("from-file", "instead, print this properties file with one NAME=VALUE on each line",
                    .excludes = "from-env"),
        REPORT_OPTION,
        {0}};
    struct strbuf b;
    cli_parse(argc, argv, "moldau settings: prints the reference of all settings as Markdown", options, NULL,
              NULL);
    strbuf_init(&b);
    int code = 0;
    json_t *rows = report_begin(cli_value(options, "output"),
                                !cli_given(options, "from-env") && !cli_given(options, "from-file"));
    if (rows) settings_report(rows);
    else if (cli_given(options, "from-env")) code = settings_from_env(&b);
    else if (cli_given(options, "from-file")) code = settings_from_file(cli_value(options, "from-file"), &b);
    else conf_print_reference(&b);
    fwrite(strbuf_cstr(&b), 1, b.n, stdout);
    strbuf_fini(&b);
    return code;
}
