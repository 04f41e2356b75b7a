#include "experiment/scenario.h"
#include "base/form.h"
#include "base/topic_name.h"

#include <strings.h>

#define CONSUMERS_MAX 16
#define RECORDS_MAX 100000
#define PARTITIONS_MAX 1000

static const char *const resets[] = {"earliest", "latest", "none", NULL};
static const char *const styles[] = {"tutorial", "moldau", "share", NULL};

const char *scenario_reset_name(enum consumer_reset r)
{
    return resets[r];
}
const char *scenario_style_name(enum worker_style s)
{
    return styles[s];
}

/* Reads one value, or a list of at most n_max, of a kind that has four bytes. Returns their number. */
static int several_read(struct form *x, const struct toml *t, struct form_field f, int n_max, void *out)
{
    int n = 0;
    const struct toml *e = t->type == TOML_ARRAY ? t->u.in.first : t;
    for (; e && n < n_max; e = t->type == TOML_ARRAY ? e->next : NULL) {
        struct toml named = *e;
        named.key = t->key;
        form_read_value(x, &named, &f, (int32_t *)out + n++);
    }
    if (e || !n) form_refuse(x, t, "%s must have from 1 to %d values", t->key, n_max);
    return n;
}
static bool says(const struct toml *t, const char *word)
{
    return t->type == TOML_TEXT && strcasecmp((const char *)t->u.text.p, word) == 0;
}

static void read_work(struct form *x, const struct toml *t, void *element)
{
    struct scenario_phase *p = element;
    int32_t seconds[2] = {0};
    int n = several_read(x, t, (struct form_field){.kind = FORM_INT32, .most = 86400}, 2, seconds);
    p->work_low = seconds[0];
    p->work_high = seconds[n > 1];
    if (p->work_high < p->work_low) form_refuse(x, t, "work must be a number of seconds, or [min, max]");
}
static void read_run(struct form *x, const struct toml *t, void *element)
{
    struct scenario_phase *p = element;
    p->scaled = says(t, "auto");
    if (p->scaled) return;
    if (t->type == TOML_TEXT)
        form_refuse(x, t, "run must be a number of consumers, \"auto\", or a list of numbers");
    p->run_n = several_read(x, t, (struct form_field){.kind = FORM_INT32, .most = CONSUMERS_MAX},
                            SCENARIO_STEPS_MAX, p->run);
}
static void read_until(struct form *x, const struct toml *t, void *element)
{
    struct scenario_phase *p = element;
    p->until_done = says(t, "done");
    if (!p->until_done)
        form_read_value(x, t, &(struct form_field){.kind = FORM_DURATION, .least = 1}, &p->most_ms);
}
static const struct form_field phase_fields[] = {
    {"send", FORM_INT32, FORM_AT(scenario_phase, send), .most = RECORDS_MAX},
    {"send-after", FORM_DURATION, FORM_AT(scenario_phase, send_after_ms), .least = 1},
    {"gathered", FORM_INT32, FORM_AT(scenario_phase, gathered), .least = 1, .most = RECORDS_MAX},
    {"work", FORM_OTHER, .read = read_work},
    {"run", FORM_OTHER, .read = read_run},
    {"each", FORM_DURATION, FORM_AT(scenario_phase, each_ms), .least = 1},
    {"run-min", FORM_INT32, FORM_AT(scenario_phase, run_min), .most = CONSUMERS_MAX},
    {"stop-after", FORM_INT32, FORM_AT(scenario_phase, stop_after), .least = 1, .most = RECORDS_MAX},
    {"daily", FORM_DURATION, FORM_AT(scenario_phase, daily_ms), .least = 1},
    {"until", FORM_OTHER, .read = read_until},
    {"most", FORM_DURATION, FORM_AT(scenario_phase, most_ms), .least = 1},
    {0},
};

static void read_phases(struct form *x, const struct toml *all, void *element)
{
    struct scenario *s = element;
    size_t n = form_count_sections(x, all);
    if (n > SCENARIO_PHASES_MAX) form_refuse(x, all, "there are more than %d phases", SCENARIO_PHASES_MAX);
    s->phases = arena_zalloc(x->arena, n, sizeof *s->phases);
    for (const struct toml *t = n ? all->u.in.first : NULL; t && x->rc == 0; t = t->next) {
        struct scenario_phase *p = &s->phases[s->phases_n++];
        *p = (struct scenario_phase){.name = t->key,
                                     .work_high = 10,
                                     .run_n = 1,
                                     .each_ms = 180000,
                                     .run_min = 1,
                                     .until_done = true,
                                     .most_ms = 86400000};
        form_read_table(x, t, phase_fields, p);
    }
}
static void read_topic(struct form *x, const struct toml *t, void *element)
{
    struct scenario *s = element;
    struct strbuf wrong = {0};
    form_read_value(x, t, &(struct form_field){.kind = FORM_TEXT}, &s->topic);
    if (topic_name_check(slice_cstr(s->topic), &wrong)) form_refuse(x, t, "%s", strbuf_cstr(&wrong));
    strbuf_fini(&wrong);
}
static void read_resets(struct form *x, const struct toml *t, void *element)
{
    struct scenario *s = element;
    s->resets_n = several_read(x, t, (struct form_field){.kind = FORM_CHOICE, .choices = resets},
                               NELEMS(s->resets), s->resets);
}
static void read_styles(struct form *x, const struct toml *t, void *element)
{
    struct scenario *s = element;
    s->styles_n = several_read(x, t, (struct form_field){.kind = FORM_CHOICE, .choices = styles},
                               NELEMS(s->styles), s->styles);
}
static void read_scale_to(struct form *x, const struct toml *t, void *element)
{
    struct scenario *s = element;
    s->scale_to_n =
        several_read(x, t, (struct form_field){.kind = FORM_INT32, .least = 1, .most = CONSUMERS_MAX},
                     NELEMS(s->scale_to), s->scale_to);
}
static const struct form_field top_fields[] = {
    {"title", FORM_TEXT, FORM_AT(scenario, title)},
    {"question", FORM_TEXT, FORM_AT(scenario, question)},
    {"topic", FORM_OTHER, .read = read_topic},
    {"partitions", FORM_INT32, FORM_AT(scenario, partitions), .least = 1, .most = PARTITIONS_MAX},
    {"keys", FORM_FLAG, FORM_AT(scenario, keys)},
    {"reset", FORM_OTHER, .read = read_resets},
    {"scale-to", FORM_OTHER, .read = read_scale_to},
    {"consumers", FORM_OTHER, .read = read_styles},
    {"phase", FORM_OTHER, .read = read_phases},
    {0},
};

int scenario_read(struct scenario *p, const char *path, struct slice text, struct strbuf *why)
{
    *p = (struct scenario){.title = path,
                           .question = "",
                           .topic = "Topic",
                           .partitions = 1,
                           .keys = true,
                           .resets_n = 1,
                           .styles_n = 1,
                           .scale_to = {8},
                           .scale_to_n = 1};
    struct form x = {.arena = &p->arena, .path = path, .why = why};
    const struct toml *root = form_parse(&x, text);
    if (root) form_read_table(&x, root, top_fields, p);
    for (int i = 0; i < p->styles_n; i++)
        if (x.rc == 0 && p->styles[i] == WORKER_SHARE && (p->resets_n > 1 || p->resets[0] != RESET_EARLIEST))
            form_refuse(&x, toml_get(root, "reset"), "consumers = \"share\" requires reset = \"earliest\"");
    if (x.rc || p->phases_n) return x.rc;
    strbuf_printf(why, "%s: there is no phase; write one, such as [phase.first] send = 1000 run = 1", path);
    return ERR_INVALID_CONFIG;
}
void scenario_fini(struct scenario *p)
{
    arena_fini(&p->arena);
}
