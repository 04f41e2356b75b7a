#include "store/s3_xml.h"
#include "aws/aws_xml.h"
#include "base/text.h"
#include "store/backend.h"

struct page {
    const char *root;
    struct store_listing *out;
    struct strbuf key, token;
    int64_t bytes; /* of the object that is being read; -1: not known */
    bool is_listing, has_bad_object, is_truncated;
};

static void object_add(struct page *p)
{
    size_t n = strlen(p->root);
    if (p->bytes < 0 || !p->key.n || strncmp(p->key.s, p->root, n) != 0) p->has_bad_object = true;
    /* Consoles make an empty object for each folder. */
    else if (p->key.n > n && p->key.s[p->key.n - 1] != '/')
        store_listing_add(p->out, slice_of(p->key.s + n, p->key.n - n), p->bytes);
}

static bool element_is(const struct aws_xml_element *e, int depth, const char *name)
{
    return e->depth == depth && strcmp(e->name, name) == 0;
}

static void page_cb(void *arg, const struct aws_xml_element *e)
{
    struct page *p = arg;
    if (element_is(e, 2, "Key")) strbuf_add_slice(&p->key, e->text);
    else if (element_is(e, 2, "Size")) p->bytes = text_i64_or((const char *)e->text.p, -1);
    else if (element_is(e, 1, "Contents")) object_add(p);
    else if (element_is(e, 1, "IsTruncated")) p->is_truncated = slice_eq_cstr(e->text, "true");
    else if (element_is(e, 1, "NextContinuationToken")) strbuf_add_slice(&p->token, e->text);
    else if (element_is(e, 0, "ListBucketResult")) p->is_listing = true;

    if (e->depth > 1) return;
    strbuf_reset(&p->key);
    p->bytes = -1;
}

int s3_xml_page(struct slice xml, const char *root, struct store_listing *out, struct strbuf *cursor)
{
    struct page p = {.root = root, .out = out, .bytes = -1};
    bool sound = aws_xml_walk(xml, page_cb, &p) && p.is_listing && !p.has_bad_object;
    if (p.is_truncated) /* the same token again would never end */
        sound &= p.token.n && !slice_eq(strbuf_slice(&p.token), strbuf_slice(cursor));
    if (sound) strbuf_reset(cursor);
    if (sound && p.is_truncated) strbuf_add_slice(cursor, strbuf_slice(&p.token));
    strbuf_fini(&p.key);
    strbuf_fini(&p.token);
    return sound ? 0 : ERR_FORMAT;
}
