/* Any bytes as pushed metrics: every line of the result is UTF-8 and belongs to a client. */
#include "metrics/otlp.h"
#include "base/text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    const struct slice prefixes[] = {slice_cstr("org."), slice_cstr("*")};
    struct otlp_source from = {
        .client_id = slice_of(data, min_size(n, 8)), .prefixes = prefixes, .prefixes_n = 2};
    struct strbuf text = {0};
    (void)!otlp_to_text(slice_of(data, n), &from, &text);
    ASSERT(text_is_utf8(strbuf_slice(&text), NULL));
    ASSERT(strlen(strbuf_cstr(&text)) == text.n);
    for (const char *p = strbuf_cstr(&text); *p; p = strchr(p, '\n') + 1)
        ASSERT(strncmp(p, "moldau_client_", 14) == 0);
    strbuf_fini(&text);
    return 0;
}
