#include "schema/typed.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define SHOWN_BYTES_MAX 60
#define INT64_DIGITS 19
#define DAY_SECONDS 86400

bool typed_refuse(struct encoding *e, json_t *v, const char *problem)
{
    if (e->trail->trials) return false;
    struct strbuf text = {0};
    jsondoc_print(e->doc, v, 0, &text);
    trail_fail(e->trail, "%.*s%s %s", SHOWN_BYTES_MAX, text.s, text.n > SHOWN_BYTES_MAX ? "..." : "",
               problem);
    strbuf_fini(&text);
    return false;
}

/* ---- numbers ---- */
static bool number_parse(const struct encoding *e, const json_t *v, struct typed_number *out)
{
    *out = (struct typed_number){.text = jsondoc_slice(v)};
    if (v == e->doc->minus_zero) out->text = slice_cstr("-0");
    else if (json_is_integer(v)) {
        snprintf(out->digits, sizeof out->digits, "%lld", json_integer_value(v));
        out->text = slice_cstr(out->digits);
    } else if (json_is_real(v)) out->text = slice_cstr(jsondoc_spelling(e->doc, v));
    return trail_spend_bytes(e->trail, out->text.n) && decimal_parse(out->text, &out->value);
}

bool typed_number(struct encoding *e, json_t *v, int scale, struct typed_number *out)
{
    if (!number_parse(e, v, out))
        return typed_refuse(e, v,
                            scale ? "is not a plain number such as 1234.5, with a decimal point and no unit"
                                  : "is not a plain whole number such as 1234");
    if (scale < 3 && (json_is_string(v) || e->input == SCHEMA_INPUT_CELLS) &&
        decimal_may_be_thousands(out->text))
        return typed_refuse(e, v, "has a separator of thousands, or too many digits after the point");
    return true;
}

bool typed_whole(struct encoding *e, json_t *v, struct typed_number *out)
{
    if (!typed_number(e, v, 0, out)) return false;
    return decimal_is_whole(&out->value) || typed_refuse(e, v, "is not a whole number");
}

bool typed_integer(struct encoding *e, json_t *v, int bits, int64_t *out)
{
    struct typed_number n;
    struct strbuf bytes = {0};
    *out = json_integer_value(v);
    if (json_is_integer(v) && (bits == 64 || *out == (int32_t)*out)) return true;
    if (!typed_whole(e, v, &n)) return false;
    bool fits = decimal_store(&n.value, INT64_DIGITS, 0, &bytes) && bytes.n <= (size_t)bits / 8;
    uint64_t integer = n.value.negative ? UINT64_MAX : 0;
    for (size_t i = 0; i < bytes.n; i++) integer = integer << 8 | (uint8_t)bytes.s[i];
    *out = (int64_t)integer;
    strbuf_fini(&bytes);
    return fits || typed_refuse(e, v, bits == 32 ? "does not fit 32 bits" : "does not fit 64 bits");
}

static double real_of_number(const struct typed_number *n, bool single)
{
    double real = decimal_real(&n->value, (const char *)n->text.p);
    return single ? (float)real : real;
}

/* Whether the real gives the number again when it is printed with as many significant digits. */
static bool real_keeps(double real, const struct decimal *number)
{
    char text[DBL_MAX_10_EXP + 16];
    struct decimal printed;
    if (!number->digits.n) return true;
    size_t digits_n = number->digits.n - (memchr(number->digits.p, '.', number->digits.n) != NULL);
    snprintf(text, sizeof text, "%.*e", (int)min_size(digits_n - 1, DBL_MAX_10_EXP), real);
    return decimal_parse(slice_cstr(text), &printed) && decimal_cmp(&printed, number) == 0;
}

bool typed_is_rounded(const struct encoding *e, const json_t *v, bool single)
{
    struct typed_number n;
    return number_parse(e, v, &n) && !real_keeps(real_of_number(&n, single), &n.value);
}

bool typed_real(struct encoding *e, json_t *v, bool single, double *out)
{
    struct typed_number n;
    if (json_is_string(v) && jsondoc_real(v, out)) return true;
    if (!typed_number(e, v, DECIMAL_DIGITS_MAX, &n)) return false;
    *out = real_of_number(&n, single);
    if (!isfinite(*out) || (*out == 0 && n.value.digits.n))
        return typed_refuse(e, v, single ? "is out of a float's range" : "is out of a double's range");
    return strpbrk((const char *)n.text.p, ".eE") || real_keeps(*out, &n.value) ||
           typed_refuse(e, v, "has more digits than its type keeps; add .0 to have it rounded");
}

/* ---- times ---- */
bool typed_time(struct encoding *e, json_t *v, int parts, int64_t *seconds, int32_t *nanos)
{
    static const char *const problems[] = {
        [DATE_DAY] = "is not a date such as 2030-01-31",
        [DATE_TIME] = "is not a time of day such as 13:30:00",
        [DATE_LOCAL] = "is not a time without a zone, such as 2030-01-31T13:30:00",
        [DATE_INSTANT] = "is not a time with a zone, such as 2030-01-31T13:30:00Z"};
    struct date d;
    if (!date_parse(jsondoc_slice(v), &d) || d.parts != parts || d.compact || d.irregular || d.odd_fraction)
        return typed_refuse(e, v, problems[parts]);
    *seconds = d.seconds;
    *nanos = d.nanos;
    return true;
}

void typed_fraction_print(int32_t nanos, struct strbuf *out)
{
    int digits = 9;
    for (; nanos && nanos % 1000 == 0; nanos /= 1000) digits -= 3;
    if (nanos) strbuf_printf(out, ".%0*d", digits, nanos);
}

bool typed_time_print(int parts, int64_t seconds, int32_t nanos, struct strbuf *out)
{
    struct tm tm;
    if (parts & DATE_DAY ? seconds < TYPED_SECONDS_MIN || seconds > TYPED_SECONDS_MAX
                         : seconds < 0 || seconds >= DAY_SECONDS)
        return false;

    gmtime_r(&(time_t){seconds}, &tm);
    strbuf_add_char(out, '"');
    if (parts & DATE_DAY)
        strbuf_printf(out, "%04d-%02d-%02d%s", tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday,
                      parts & DATE_TIME ? "T" : "");
    if (parts & DATE_TIME) strbuf_printf(out, "%02d:%02d:%02d", tm.tm_hour, tm.tm_min, tm.tm_sec);
    typed_fraction_print(nanos, out);
    strbuf_add_cstr(out, parts & DATE_ZONE ? "Z\"" : "\"");
    return true;
}
