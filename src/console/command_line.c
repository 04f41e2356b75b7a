#include "console/command_line.h"
#include "base/text.h"
#include "base/url.h"

static void word_add(struct command_line *c, struct slice word)
{
    if (c->n + 1 >= c->cap) {
        c->cap = 2 * c->cap + 16;
        char **argv = arena_zalloc(&c->ask->arena, c->cap, sizeof *argv);
        for (size_t i = 0; i < c->n; i++) argv[i] = c->argv[i];
        c->argv = argv;
    }
    c->argv[c->n++] = arena_strndup(&c->ask->arena, word.p, word.n);
}

void command_line_words(struct command_line *c, const char *words)
{
    for (size_t n; (n = strcspn(words, " ")); words += n + (words[n] == ' ')) word_add(c, slice_of(words, n));
}

void command_line_option(struct command_line *c, const char *option, const char *value)
{
    if (!value) return;
    if (*value == '-')
        value = arena_printf(&c->ask->arena, "%s=%s", option, value); /* never an option itself */
    else word_add(c, slice_cstr(option));
    word_add(c, slice_cstr(value));
}

void command_line_number(struct command_line *c, const char *option, int64_t min)
{
    ask_required(c->ask, option + 2);
    long long n = ask_number(c->ask, option + 2, 0, min, INT64_MAX);
    command_line_option(c, option, arena_printf(&c->ask->arena, "%lld", n));
}

void command_line_topic_pattern(struct command_line *c, const char *topic)
{
    struct strbuf pattern = {0};
    for (; *topic; topic++) strbuf_printf(&pattern, "%s%c", *topic == '.' ? "\\" : "", *topic);
    command_line_option(c, "--topic", strbuf_cstr(&pattern));
    strbuf_fini(&pattern);
}

void command_line_drained(struct command_line *c)
{
    command_line_number(c, "--broker", 0);
    if (ask_flag(c->ask, "allow-fewer-racks")) command_line_words(c, "--allow-fewer-racks");
}

void command_line_factor(struct command_line *c, enum role role)
{
    command_line_topic_pattern(c, ask_topic(c->ask, ask_required(c->ask, "topic"), role));
    command_line_number(c, "--replication-factor", 1);
}

void command_line_init(struct command_line *c, struct ask *a, const char *tool)
{
    *c = (struct command_line){.ask = a};
    word_add(c, slice_cstr(a->console->program));
    word_add(c, slice_cstr(tool));
    command_line_option(c, "--bootstrap-server", a->cluster->setup->bootstrap);
    command_line_option(c, "--command-config", a->cluster->setup->command_config);
}

void command_line_registry(struct command_line *c)
{
    const char *url = c->ask->cluster->setup->registry, *at = url ? strrchr(url, '@') : NULL;
    if (at)
        url = arena_printf(&c->ask->arena, "http%s://%s", url_has_scheme(url, "https") ? "s" : "", at + 1);
    command_line_option(c, "--registry", url);
}

const char *command_line_show(const struct command_line *c)
{
    struct strbuf b = {0};
    size_t n;
    if (c->input) strbuf_add_cstr(&b, "printf '%s\\n'");
    if (c->secret) strbuf_printf(&b, " \"%s${SECRET//\\\\/\\\\\\\\}\"", c->secret_prefix);
    for (const char *p = c->secret ? NULL : c->input; p && *p; p += n + (p[n] == '\n')) {
        n = strcspn(p, "\n");
        text_add_shell_word(&b, slice_of(p, n));
    }
    strbuf_add_cstr(&b, c->input ? " | moldau" : "moldau");
    for (size_t i = 1; i < c->n; i++) text_add_shell_word(&b, slice_cstr(c->argv[i]));
    const char *text = arena_strndup(&c->ask->arena, b.s, b.n);
    if (!c->ask->status) ask_put(c->ask, "{s:o}", "command", json_of_text(slice_cstr(text)));
    strbuf_fini(&b);
    return text;
}
