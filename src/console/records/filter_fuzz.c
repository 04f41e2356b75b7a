/* The first line is a search, and the rest is a record's key and value. Whatever they are, the record prints
 * as JSON, and the printed line reads back as the same bytes. */
#include "base/json_text.h"
#include "records/record_line.h"
#include "records/filter.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void record_try(struct filter *s, struct slice bytes, const struct mask *mask)
{
    const struct record r = {.key = bytes, .value = bytes};
    struct record_view v = {.parts[VIEW_KEY].wanted = (enum record_view_format)(bytes.n % (VIEW_HEX + 1))};
    struct strbuf line = {0}, why = {0};
    struct record_line_rules rules = {.topic = "t"};
    struct producer_record back;
    struct arena a;
    struct slice json;
    arena_init(&a);
    record_view_set(&v, "t", 0, &r, mask);
    if (s) filter_passes(s, &v);
    record_view_print(&v, SIZE_MAX, &line);
    ASSERT(json_text_valid(strbuf_slice(&line), &json));
    int rc = record_line_read(&rules, RECORD_LINE_RECORD, json, &a, &back, &why);
    ASSERT(mask ? rc != 0 : rc == 0 && slice_eq(back.key, bytes) && slice_eq(back.value, bytes));
    if (json_text_valid(bytes, &json))
        ASSERT(record_line_read(&rules, RECORD_LINE_RECORD, json, &a, &back, &why) == 0 || why.n);
    arena_fini(&a);
    record_view_fini(&v);
    strbuf_fini(&line);
    strbuf_fini(&why);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    const uint8_t *end = n ? memchr(data, '\n', n) : NULL;
    size_t first = end ? (size_t)(end - data) + 1 : 0;
    char *text = first ? xstrndup(data, first - 1) : xstrdup("value.a[0].b > 1 or 'x'");
    struct strbuf why = {0};
    struct filter *s = filter_new(text, &why);
    ASSERT(s || why.n);
    record_try(s, slice_of(data + first, n - first), NULL);
    struct mask mask = {.fields = (const char *[]){"a"}, .fields_n = 1, .nameless = true};
    mask_init(&mask);
    record_try(s, slice_of(data + first, n - first), &mask);
    mask_fini(&mask);
    filter_free(s);
    strbuf_fini(&why);
    free(text);
    return 0;
}
