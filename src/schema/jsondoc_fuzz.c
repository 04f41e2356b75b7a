/* Compares jsondoc_read with Jansson's parser. The first byte chooses the options, and the rest is the text.
 */
#include "base/text.h"
#include "schema/jsondoc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

/* json_equal takes 0.0 for -0.0, and ignores the order of keys. */
static void trees_compare(json_t *ours, json_t *theirs)
{
    struct strbuf a = {0}, b = {0};
    jsondoc_print(NULL, ours, 0, &a);
    jsondoc_print(NULL, theirs, 0, &b);
    ASSERT(json_equal(ours, theirs));
    ASSERT(slice_eq(strbuf_slice(&a), strbuf_slice(&b)));
    strbuf_fini(&a);
    strbuf_fini(&b);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    if (!n) return 0;
    struct slice text = slice_of(data + 1, n - 1), plain = text_skip_mark(text);
    struct jsondoc doc = {.unique_keys = *data & 1, .huge_numbers = *data & 2};
    bool comments = *data & 4;
    struct strbuf why = {0};
    struct trail t;
    json_error_t error;
    trail_init(&t, &why);
    json_t *ours = jsondoc_read(&doc, text, comments, &t);
    json_t *theirs =
        json_loadb((const char *)plain.p, plain.n,
                   JSON_DECODE_ANY | JSON_ALLOW_NUL | (doc.unique_keys ? JSON_REJECT_DUPLICATES : 0), &error);
    ASSERT(!ours == (why.n > 0));

    if (ours && theirs) trees_compare(ours, theirs);
    else if (theirs) ASSERT(t.exhausted || memchr(text.p, 0, text.n));
    else if (ours)
        ASSERT(json_error_code(&error) == json_error_numeric_overflow ||
               json_error_code(&error) == json_error_null_byte_in_key ||
               (comments && memchr(text.p, '/', text.n)));
    if (!comments && doc.huge_numbers && !doc.unique_keys && !t.exhausted)
        ASSERT(jsondoc_is_valid(plain) == (ours != NULL));
    json_decref(theirs);
    jsondoc_fini(&doc);
    strbuf_fini(&why);
    return 0;
}
