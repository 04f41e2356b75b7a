#include "options/cli.h"
#include "base/text.h"
#include "options/cli_int.h"
#include "os/os.h"
#include "base/version.h"

#include <stdio.h>
#include <stdlib.h>

/* The record of an option that was given. It outlives the table, which is usually on a command's stack. */
struct cli_use {
    struct cli_use *next;
    const char *name, **values;
    int given_n, read_n; /* counts of values */
};
static struct cli_use *uses; /* a process has one command line, which its first thread reads */

const struct cli_option *cli_find(const struct cli_option *o, struct slice name)
{
    for (; o->name && name.n; o++)
        if (slice_eq_cstr(name, o->name)) return o;
    return NULL;
}

void cli_add(struct cli_option *o, const char *value)
{
    if (!o->use) {
        o->use = xmalloc(sizeof *o->use);
        *o->use = (struct cli_use){.next = uses, .name = o->name};
        uses = o->use;
    }
    o->values = o->use->values = xrealloc(o->values, (size_t)(o->n + 1) * sizeof *o->values);
    o->values[o->n++] = value;
    o->use->given_n += o->takes_value;
}

void cli_keep_last(struct cli_option *o, int n)
{
    o->values[0] = o->values[o->n - 1];
    o->n = n;
    if (o->takes_value) o->use->given_n = n;
}

bool cli_given(const struct cli_option *options, const char *name)
{
    const struct cli_option *o = cli_find(options, slice_cstr(name));
    return o && o->n > 0;
}

const char *cli_value(const struct cli_option *options, const char *name)
{
    const struct cli_option *o = cli_find(options, slice_cstr(name));
    if (!o || !o->n) return NULL;
    if (!o->use->read_n) o->use->read_n = 1;
    return o->values[o->n - 1];
}

const struct cli_option *cli_each(const struct cli_option *options, const char *name)
{
    const struct cli_option *o = cli_find(options, slice_cstr(name));
    ASSERT(o);
    VERIFY(o->repeat == CLI_EACH || !o->takes_value);
    if (o->n) o->use->read_n = o->n;
    return o;
}

const char *cli_action(const struct cli_option *o)
{
    while (o->name && !(o->action && o->n)) o++;
    ASSERT(o->name);
    return o->name;
}

void cli_ignore(const struct cli_option *options, const char *name, const char *when)
{
    const struct cli_option *o = cli_find(options, slice_cstr(name));
    if (!o || !o->n) return;
    fprintf(stderr, "WARNING: --%s has no effect %s.\n", name, when);
    o->use->read_n = o->n;
}

void cli_check_used(void)
{
    for (struct cli_use *u = uses; u; u = u->next) {
        bool value_was_read = u->read_n >= u->given_n;
        if (!value_was_read) fprintf(stderr, "WARNING: A value of --%s was not used.\n", u->name);
        VERIFY(value_was_read);
        u->read_n = u->given_n;
    }
}

bool cli_take_value(struct cli_option *o, int argc, char **argv, int *i, bool positional)
{
    const char *equals = strchr(argv[*i], '=');
    bool last = *i + 1 == argc;
    if (!o->takes_value) cli_add(o, NULL);
    else if (equals) cli_add(o, equals + 1);
    else if (o->if_bare && (last || argv[*i + 1][0] == '-')) cli_add(o, o->if_bare);
    else if (last || strcmp(argv[*i + 1], "--dry-run") == 0) return false; /* after an unset variable */
    else cli_add(o, argv[++*i]);

    /* Kafka's tools ignore any word after a flag. Only this one means what then happens. */
    if (!o->takes_value && !positional && !last && strcmp(argv[*i + 1], "true") == 0) ++*i;
    return true;
}

static void print_help(const char *usage, const struct cli_option *o)
{
    printf("%s\n\n", usage);
    for (; o->name; o++) {
        char left[80];
        snprintf(left, sizeof left, "--%s%s", o->name, o->takes_value ? " VALUE" : "");
        printf("  %-34s %s\n", left, o->help ? o->help : "");
    }
    printf("  %-34s %s\n  %-34s %s\n", "--help", "show this help", "--version", "show the version");
}

const char *cli_quotable(char *const *argv, int i)
{
    /* The shell splits an unquoted SCRAM-SHA-256=[password=...] at its blanks. */
    for (int k = 0; k < i; k++)
        if (strstr(argv[k], "SCRAM-") && strchr(argv[k], '[') && argv[k][strlen(argv[k]) - 1] != ']')
            return "...";
    struct strbuf b = {0};
    text_add_argument(&b, argv, i);
    return strbuf_cstr(&b);
}

void cli_die(const char *fmt, ...)
{
    va_list ap;
    fflush(stdout);
    va_start(ap, fmt);
    vfprintf(stderr, fmt, ap);
    va_end(ap);
    fprintf(stderr, "\n");
    exit(1);
}

void cli_parse(int argc, char **argv, const char *usage, struct cli_option *options, char ***rest,
               int *rest_n)
{
    if (rest) {
        *rest = xcalloc((size_t)argc + 1, sizeof(char *));
        *rest_n = 0;
    }
    for (int i = 0; i < argc; i++) {
        char *a = argv[i];
        if (strcmp(a, "--help") == 0 || strcmp(a, "-h") == 0) {
            print_help(usage, options);
            exit(0);
        }
        if (strcmp(a, "--version") == 0) {
            printf("%s\n", version_number);
            exit(0);
        }
        if (a[0] != '-' || a[1] == 0) {
            if (!rest) cli_die("unexpected argument %s; see --help", cli_quotable(argv, i));
            (*rest)[(*rest_n)++] = a;
            continue;
        }
        char *name = a + (a[1] == '-' ? 2 : 1), *eq = strchr(name, '=');
        size_t n = eq ? (size_t)(eq - name) : strlen(name);
        const struct cli_option *o = cli_find(options, slice_of(name, n));
        if (!o) cli_die("%s is not a recognized option; see --help", cli_quotable(argv, i));
        if (eq && !o->takes_value && strcmp(eq, "=true") != 0)
            cli_die("Option %s takes no argument", cli_quotable(argv, i));
        if (!cli_take_value(&options[o - options], argc, argv, &i, rest != NULL))
            cli_die("Option %s requires an argument", a);
    }
    cli_rules_apply(options, 1);
}

void cli_parse_leniently(int argc, char **argv, const char *usage, struct cli_option *options)
{
    char **rest;
    int rest_n;
    cli_parse(argc, argv, usage, options, &rest, &rest_n);

    for (int i = 0, k = 0; k < rest_n; i++) {
        if (argv[i] != rest[k]) continue;
        struct strbuf word = {0};
        text_add_argument(&word, argv, i);
        fprintf(stderr, "WARNING: Ignoring the argument %s, which belongs to no option.\n",
                strbuf_cstr(&word));
        strbuf_fini(&word);
        k++;
    }
    free(rest);
}

const char *cli_bootstrap(const struct cli_option *options)
{
    const char *b = cli_value(options, "bootstrap-server"), *z = cli_value(options, "zookeeper");
    if (!b) b = cli_value(options, "broker-list");
    if (!b && z) {
        fprintf(stderr,
                "WARNING: ZooKeeper is no longer supported; using %s as the bootstrap address. Use "
                "--bootstrap-server.\n",
                z);
        b = z;
    }
    if (!b) cli_die("Missing required argument \"[bootstrap-server]\"");
    return b;
}
