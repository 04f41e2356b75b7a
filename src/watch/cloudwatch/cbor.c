/* An item begins with a byte: its kind in three bits, and in five a number, or how many bytes of it follow.
 */
#include "cloudwatch/cbor.h"

#include <math.h>

#define DEPTH_MAX 32
#define ENDLESS 31 /* in place of the number: until the byte END */
#define END 0xff

enum kind { WHOLE, BELOW_ZERO, BYTES, TEXT, LIST, MAP, TAG, OTHER };
enum { FALSE = 20, TRUE, NOTHING, UNDEFINED, HALF = 25, SINGLE, DOUBLE };

/* ---- reading: an error uses up all that is left ---- */
struct cbor_in {
    struct slice left;
    bool bad;
    int depth;
};
static json_t *cbor_fail(struct cbor_in *in)
{
    in->bad = true;
    in->left.n = 0;
    return NULL;
}
static struct slice cbor_take(struct cbor_in *in, uint64_t n)
{
    struct slice out = slice_of(in->left.p, (size_t)n);
    if (n > in->left.n) {
        cbor_fail(in);
        return slice_of("", 0);
    }
    in->left = slice_of(in->left.p + n, in->left.n - (size_t)n);
    return out;
}
static uint64_t cbor_number(struct cbor_in *in, int info)
{
    uint64_t x = 0;
    if (info < 24) return (uint64_t)info;
    if (info > 27) cbor_fail(in);
    struct slice s = cbor_take(in, info > 27 ? 0 : 1u << (info - 24));
    for (size_t i = 0; i < s.n; i++) x = x << 8 | s.p[i];
    return x;
}
static bool cbor_ends(struct cbor_in *in)
{
    if (in->bad || !in->left.n) return cbor_fail(in), true;
    if (*in->left.p != END) return false;
    cbor_take(in, 1);
    return true;
}
static json_t *cbor_text(struct cbor_in *in, int info)
{
    struct strbuf b = {0};
    if (info != ENDLESS) strbuf_add_slice(&b, cbor_take(in, cbor_number(in, info)));
    else
        while (!cbor_ends(in)) { /* pieces */
            struct slice first = cbor_take(in, 1);
            if (*first.p >> 5 != TEXT) cbor_fail(in);
            else strbuf_add_slice(&b, cbor_take(in, cbor_number(in, *first.p & 31)));
        }
    json_t *out = in->bad ? NULL : json_stringn(strbuf_cstr(&b), b.n);
    strbuf_fini(&b);
    return out ? out : cbor_fail(in);
}
static json_t *cbor_other(struct cbor_in *in, int info)
{
    uint64_t x = cbor_number(in, info);
    uint32_t bits = (uint32_t)x;
    double value = 0;
    float single;
    if (info == FALSE || info == TRUE) return json_boolean(info == TRUE);
    if (info == NOTHING || info == UNDEFINED) return json_null();
    if (info == HALF) {
        int exponent = bits >> 10 & 31, part = bits & 1023;
        value = exponent == 31 ? NAN : exponent ? ldexp(part + 1024, exponent - 25) : ldexp(part, -24);
        if (bits >> 15) value = -value;
    } else if (info == SINGLE) {
        memcpy(&single, &bits, sizeof single);
        value = (double)single;
    } else if (info == DOUBLE) memcpy(&value, &x, sizeof value);
    else return cbor_fail(in);
    return isfinite(value) ? json_real(value) : cbor_fail(in);
}
static json_t *cbor_value(struct cbor_in *in);
static json_t *cbor_many(struct cbor_in *in, bool map, int info)
{
    /* Each takes a byte at least, so that a number too large ends with the input. */
    uint64_t n = info == ENDLESS ? UINT64_MAX : cbor_number(in, info);
    json_t *out = map ? json_object() : json_array();
    for (uint64_t i = 0; i < n && !in->bad && !(info == ENDLESS && cbor_ends(in)); i++) {
        json_t *name = map ? cbor_value(in) : NULL, *value = cbor_value(in);
        if (!map) json_array_append_new(out, value);
        else if (!json_is_string(name)) cbor_fail(in);
        else if (value && !json_is_null(value)) json_object_set(out, json_string_value(name), value);
        if (map) json_decref(value);
        json_decref(name);
    }
    return out;
}
static json_t *cbor_value(struct cbor_in *in)
{
    struct slice first = cbor_take(in, 1);
    while (first.n && *first.p >> 5 == TAG) {
        cbor_number(in, *first.p & 31);
        first = cbor_take(in, 1);
    }
    if (!first.n || in->depth == DEPTH_MAX) return cbor_fail(in);
    enum kind kind = (enum kind)(*first.p >> 5);
    int info = *first.p & 31;
    json_t *out = NULL;
    in->depth++;
    if (kind == WHOLE || kind == BELOW_ZERO) {
        uint64_t x = cbor_number(in, info);
        out = x > INT64_MAX ? cbor_fail(in) : json_integer(kind == WHOLE ? (int64_t)x : -1 - (int64_t)x);
    } else if (kind == TEXT) out = cbor_text(in, info);
    else if (kind == LIST || kind == MAP) out = cbor_many(in, kind == MAP, info);
    else if (kind == OTHER) out = cbor_other(in, info);
    else cbor_fail(in);
    in->depth--;
    return out;
}
json_t *cbor_read(struct slice bytes)
{
    struct cbor_in in = {.left = bytes};
    json_t *out = cbor_value(&in);
    if (!in.bad && !in.left.n) return out;
    json_decref(out);
    return NULL;
}

/* ---- writing ---- */
static void cbor_head(struct strbuf *b, enum kind kind, uint64_t x)
{
    int size = x < 24 ? -1 : x <= UINT8_MAX ? 0 : x <= UINT16_MAX ? 1 : x <= UINT32_MAX ? 2 : 3;
    strbuf_add_char(b, (char)((int)kind << 5 | (size < 0 ? (int)x : 24 + size)));
    for (int i = size < 0 ? 0 : 1 << size; i-- > 0;) strbuf_add_char(b, (char)(x >> (8 * i)));
}
static void cbor_add_text(struct strbuf *b, const char *s, size_t n)
{
    cbor_head(b, TEXT, n);
    strbuf_add(b, s, n);
}
static void cbor_add_real(struct strbuf *b, double value)
{
    uint64_t x;
    memcpy(&x, &value, sizeof x);
    strbuf_add_char(b, (char)(OTHER << 5 | DOUBLE));
    for (int i = 8; i-- > 0;) strbuf_add_char(b, (char)(x >> (8 * i)));
}
static void cbor_add(struct strbuf *b, json_t *v, bool time, bool (*is_time)(const char *name))
{
    const char *name;
    json_t *one;
    size_t i;
    json_int_t x = json_integer_value(v);
    if (time && json_is_number(v)) cbor_head(b, TAG, 1);
    if (json_is_integer(v)) cbor_head(b, x < 0 ? BELOW_ZERO : WHOLE, (uint64_t)(x < 0 ? -1 - x : x));
    if (json_is_real(v)) cbor_add_real(b, json_real_value(v));
    if (json_is_string(v)) cbor_add_text(b, json_string_value(v), json_string_length(v));
    if (json_is_boolean(v)) cbor_head(b, OTHER, json_is_true(v) ? TRUE : FALSE);
    if (json_is_null(v)) cbor_head(b, OTHER, NOTHING);
    if (json_is_array(v)) cbor_head(b, LIST, json_array_size(v));
    json_array_foreach(v, i, one)
    {
        cbor_add(b, one, time, is_time);
    }
    if (json_is_object(v)) cbor_head(b, MAP, json_object_size(v));
    json_object_foreach(v, name, one)
    {
        cbor_add_text(b, name, strlen(name));
        cbor_add(b, one, is_time(name), is_time);
    }
}
void cbor_write(json_t *v, bool (*is_time)(const char *name), struct strbuf *out)
{
    cbor_add(out, v, false, is_time);
}
