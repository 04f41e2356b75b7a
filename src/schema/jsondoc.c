#include "schema/jsondoc.h"
#include "base/json_text.h"
#include "base/text.h"

#include <math.h>
#include <stdlib.h>

void jsondoc_fini(struct jsondoc *d)
{
    for (const struct jsondoc_root *root = d->roots; root; root = root->next) json_decref(root->value);
    json_decref(d->minus_zero);
    lookup_fini(&d->spellings);
}

void jsondoc_key_add(struct strbuf *key, struct slice text)
{
    while (text.n && memchr(text.p, 0, text.n)) {
        strbuf_add_slice(key, text_take_until(&text, 0));
        strbuf_add_cstr(key, JSONDOC_KEY_NUL);
    }
    strbuf_add_slice(key, text);
}

struct slice jsondoc_key_text(const char *key, struct strbuf *scratch)
{
    if (!strchr(key, JSONDOC_KEY_NUL[0])) return slice_cstr(key);
    strbuf_reset(scratch);
    for (const char *nul; (nul = strstr(key, JSONDOC_KEY_NUL)); key = nul + 2) {
        strbuf_add(scratch, key, (size_t)(nul - key));
        strbuf_add_char(scratch, 0);
    }
    strbuf_add_cstr(scratch, key);
    return strbuf_slice(scratch);
}

json_t *jsondoc_key_string(const char *key)
{
    struct strbuf scratch = {0};
    struct slice text = jsondoc_key_text(key, &scratch);
    json_t *string = json_stringn((const char *)text.p, text.n);
    strbuf_fini(&scratch);
    return string;
}

json_t *jsondoc_member(const json_t *object, struct slice text)
{
    struct strbuf key = {0};
    jsondoc_key_add(&key, text);
    json_t *member = json_object_get(object, strbuf_cstr(&key));
    strbuf_fini(&key);
    return member;
}

const char *jsondoc_spelling(const struct jsondoc *d, const json_t *v)
{
    return d && json_is_real(v) ? lookup_get(&d->spellings, v, slice_cstr("")) : NULL;
}

void jsondoc_add_string(struct strbuf *out, struct slice text)
{
    static const char special[] = "\"\\\b\f\n\r\t", escaped[] = "\"\\bfnrt";
    size_t done = 0;
    strbuf_add_char(out, '"');
    for (size_t i = 0; i < text.n;) {
        uint8_t c = text.p[i];
        size_t n = c >= 0x80 ? utf8_len(text.p + i, text.n - i)
                             : json_text_plain_bytes(slice_of(text.p + i, text.n - i));
        i += n;
        if (n) continue;
        const char *at = c ? strchr(special, c) : NULL;
        strbuf_add(out, text.p + done, i - done);
        if (at) strbuf_add(out, (char[]){'\\', escaped[at - special]}, 2);
        else if (c < ' ')
            strbuf_add(out, (char[]){'\\', 'u', '0', '0', "01"[c >> 4], "0123456789ABCDEF"[c & 15]}, 6);
        else utf8_add(out, 0xfffd);
        done = ++i;
    }
    if (done < text.n) strbuf_add(out, text.p + done, text.n - done);
    strbuf_add_char(out, '"');
}

void jsondoc_add_key(struct strbuf *out, const char *key)
{
    struct strbuf scratch = {0};
    jsondoc_separate(out);
    jsondoc_add_string(out, jsondoc_key_text(key, &scratch));
    strbuf_fini(&scratch);
    strbuf_add_char(out, ':');
}

void jsondoc_add_real(struct strbuf *out, uint64_t bits, bool single)
{
    double d;
    float f;
    memcpy(&d, &bits, sizeof d);
    memcpy(&f, &(uint32_t){(uint32_t)bits}, sizeof f);
    if (single) d = f;
    if (!isfinite(d)) strbuf_add_char(out, '"');
    strbuf_add_real(out, d, single);
    if (!isfinite(d)) strbuf_add_char(out, '"');
}

bool jsondoc_real(const json_t *v, double *out)
{
    struct slice text = jsondoc_slice(v);
    *out = slice_eq_cstr(text, "NaN")         ? NAN
           : slice_eq_cstr(text, "Infinity")  ? INFINITY
           : slice_eq_cstr(text, "-Infinity") ? -INFINITY
                                              : json_number_value(v);
    return json_is_number(v) || !isfinite(*out);
}

/* BigDecimal keeps all digits, and uses an exponent if the scale is negative or the number is below 1e-6. */
static void decimal_print(const char *p, struct strbuf *out)
{
    struct strbuf digits = {0};
    bool negative = *p == '-', fraction = false;
    int64_t scale = 0;
    for (p += negative; *p && *p != 'e' && *p != 'E'; p++) {
        scale += fraction;
        if (*p == '.') fraction = true;
        else if (digits.n || *p != '0') strbuf_add_char(&digits, *p);
    }
    if (*p)
        scale -= max_i64(INT32_MIN,
                         min_i64(INT32_MAX, text_leading_i64(p + 1, p[1] == '-' ? INT64_MIN : INT64_MAX)));
    if (!digits.n) strbuf_add_char(&digits, '0');
    else if (negative) strbuf_add_char(out, '-');
    int64_t whole = (int64_t)digits.n - scale;
    const char *s = strbuf_cstr(&digits);
    if (scale < 0 || whole < -5)
        strbuf_printf(out, "%c%s%sE%+lld", *s, digits.n > 1 ? "." : "", s + 1, (long long)whole - 1);
    else if (whole <= 0) strbuf_printf(out, "0.%.*s%s", (int)-whole, "00000", s);
    else strbuf_printf(out, "%.*s%s%s", (int)whole, s, scale ? "." : "", s + whole);
    strbuf_fini(&digits);
}

static void real_print(const char *spelling, double value, int flags, struct strbuf *out)
{
    if (flags & JSONDOC_VALUES) strbuf_printf(out, "%.19g", value + 0.0);
    else if (!spelling || (flags & JSONDOC_DOUBLES && strpbrk(spelling, ".eE")))
        strbuf_add_real(out, value, false);
    else if (flags & JSONDOC_DECIMALS) decimal_print(spelling, out);
    else strbuf_add_cstr(out, spelling);
}

static int key_cmp(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

const char **jsondoc_keys(json_t *object, bool sorted)
{
    const char **keys = xcalloc(json_object_size(object) + 1, sizeof *keys);
    size_t n = 0;
    for (void *it = json_object_iter(object); it; it = json_object_iter_next(object, it))
        keys[n++] = json_object_iter_key(it);
    if (sorted) qsort(keys, n, sizeof *keys, key_cmp);
    return keys;
}

void jsondoc_print(const struct jsondoc *d, json_t *v, int flags, struct strbuf *out)
{
    if (json_is_object(v)) {
        const char **keys = jsondoc_keys(v, flags & JSONDOC_SORTED);
        strbuf_add_char(out, '{');
        for (const char **key = keys; *key; key++) {
            jsondoc_add_key(out, *key);
            jsondoc_print(d, json_object_iter_value(json_object_key_to_iter(*key)), flags, out);
        }
        strbuf_add_char(out, '}');
        free(keys);
    } else if (json_is_array(v)) {
        strbuf_add_char(out, '[');
        for (size_t i = 0; i < json_array_size(v); i++) {
            jsondoc_separate(out);
            jsondoc_print(d, json_array_get(v, i), flags, out);
        }
        strbuf_add_char(out, ']');
    } else if (json_is_string(v)) jsondoc_add_string(out, jsondoc_slice(v));
    else if (json_is_integer(v)) strbuf_add_i64(out, json_integer_value(v));
    else if (json_is_real(v)) real_print(jsondoc_spelling(d, v), json_real_value(v), flags, out);
    else strbuf_add_cstr(out, json_is_true(v) ? "true" : json_is_false(v) ? "false" : "null");
}
