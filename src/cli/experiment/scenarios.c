#include "experiment/scenarios.h"

/* The assembler puts each file between two labels; it is looked for from where make runs. */
#define BYTES(label, file)                                                                                   \
    __asm__(".pushsection .rodata\n"                                                                         \
            "scenario_" #label ": .incbin \"src/cli/experiment/" file "\"\n"                                     \
            "scenario_" #label "_end: .byte 0\n"                                                             \
            ".global scenario_" #label ", scenario_" #label "_end\n"                                         \
            ".popsection\n");                                                                                \
    extern const uint8_t scenario_##label[], scenario_##label##_end[];
#define X(label, name) BYTES(label, "scenarios/" name ".toml")
SCENARIOS(X)
#undef X
BYTES(page, "page/report.html")
BYTES(acks, "page/acks.html")
BYTES(style, "page/style.css")

static const struct {
    const char *name;
    const uint8_t *from, *to;
} files[] = {
#define X(label, name) {name, scenario_##label, scenario_##label##_end},
    SCENARIOS(X)
#undef X
};

bool scenario_file(int i, struct scenario_file *out)
{
    if (i < 0 || i >= (int)NELEMS(files)) return false;
    *out =
        (struct scenario_file){files[i].name, slice_of(files[i].from, (size_t)(files[i].to - files[i].from))};
    return true;
}

/* A page, with what belongs into its places: between the tags of the style, and of the runs. */
static void fill(struct strbuf *out, struct slice page, struct slice runs)
{
    const uint8_t *style = memmem(page.p, page.n, "</style>", 8),
                  *place = memmem(page.p, page.n, ">RUNS<", 6);
    strbuf_add_slice(out, slice_of(page.p, (size_t)(style - page.p)));
    strbuf_add_slice(out, slice_of(scenario_style, (size_t)(scenario_style_end - scenario_style)));
    strbuf_add_slice(out, slice_of(style, (size_t)(place + 1 - style)));
    /* No text of a scenario ends the element that it stands in. JSON has this character in texts only. */
    for (size_t i = 0; i < runs.n; i++)
        if (runs.p[i] == '<') strbuf_add_cstr(out, "\\u003c");
        else strbuf_add_char(out, (char)runs.p[i]);
    strbuf_add_slice(out, slice_of(place + 5, (size_t)(page.p + page.n - place - 5)));
}
void scenario_report(struct strbuf *out, struct slice runs)
{
    fill(out, slice_of(scenario_page, (size_t)(scenario_page_end - scenario_page)), runs);
}
void scenario_acks_report(struct strbuf *out, struct slice cases)
{
    fill(out, slice_of(scenario_acks, (size_t)(scenario_acks_end - scenario_acks)), cases);
}
