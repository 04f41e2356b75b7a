#include "store/s3_xml.h"
#include "base/text.h"
#include "store/backend.h"

#include <stdio.h>
#include <stdlib.h>

static bool tag_skip(struct slice *xml, const char *open, const char *name, struct slice *before)
{
    char tag[64];
    size_t n = (size_t)snprintf(tag, sizeof tag, "%s%s>", open, name);
    const uint8_t *at = xml->n ? memmem(xml->p, xml->n, tag, n) : NULL;
    if (!at) return false;
    *before = slice_of(xml->p, (size_t)(at - xml->p));
    *xml = slice_of(at + n, xml->n - before->n - n);
    return true;
}

/* Moves xml past the next such element, whose contents go to *inner. */
static bool element_take(struct slice *xml, const char *name, struct slice *inner)
{
    return tag_skip(xml, "<", name, inner) && tag_skip(xml, "</", name, inner);
}

static void entity_add(struct slice name, struct strbuf *out)
{
    static const char *const names[][2] = {
        {"amp", "&"}, {"lt", "<"}, {"gt", ">"}, {"quot", "\""}, {"apos", "'"}};
    char digits[12] = "";
    for (size_t i = 0; i < NELEMS(names); i++)
        if (slice_eq_cstr(name, names[i][0])) strbuf_add_cstr(out, names[i][1]);
    if (name.n < 2 || name.n >= sizeof digits || name.p[0] != '#') return;
    memcpy(digits, name.p + 1, name.n - 1);
    unsigned long c = *digits == 'x' ? strtoul(digits + 1, NULL, 16) : strtoul(digits, NULL, 10);
    if (c > 0 && c <= 0x10ffff) utf8_add(out, (uint32_t)c);
}

bool s3_xml_text(struct slice xml, const char *name, struct strbuf *out)
{
    struct slice text;
    strbuf_reset(out);
    if (!element_take(&xml, name, &text)) return false;
    while (text.n) {
        strbuf_add_slice(out, text_take_until(&text, '&'));
        entity_add(text_take_until(&text, ';'), out);
    }
    return true;
}

static bool object_add(struct slice xml, const char *root, struct store_listing *out, struct strbuf *text)
{
    int64_t bytes;
    size_t n = strlen(root);
    if (!s3_xml_text(xml, "Size", text) || !text_i64(strbuf_slice(text), &bytes) || bytes < 0) return false;
    if (!s3_xml_text(xml, "Key", text) || strncmp(strbuf_cstr(text), root, n) != 0) return false;
    /* Consoles make an empty object for each folder. */
    if (text->n > n && text->s[text->n - 1] != '/')
        store_listing_add(out, slice_of(text->s + n, text->n - n), bytes);
    return true;
}

int s3_xml_page(struct slice xml, const char *root, struct store_listing *out, struct strbuf *cursor)
{
    struct strbuf text = {0};
    struct slice rest = xml, inner;
    bool sound = tag_skip(&rest, "</", "ListBucketResult", &inner);
    for (rest = xml; sound && element_take(&rest, "Contents", &inner);)
        sound = object_add(inner, root, out, &text);
    bool more = s3_xml_text(xml, "IsTruncated", &text) && strcmp(strbuf_cstr(&text), "true") == 0;
    if (more) /* the same token again would never end */
        sound &= s3_xml_text(xml, "NextContinuationToken", &text) && text.n &&
                 !slice_eq(strbuf_slice(&text), strbuf_slice(cursor));
    if (sound) strbuf_reset(cursor);
    if (sound && more) strbuf_add_slice(cursor, strbuf_slice(&text));
    strbuf_fini(&text);
    return sound ? 0 : ERR_FORMAT;
}
