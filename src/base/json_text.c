/* The functions named *_end return the end of what begins at p, or NULL if it is malformed. */
#include "base/json_text.h"
#include "base/percent.h"
#include "base/text.h"

#include <endian.h>

#define SHORT_STRING_WORDS 6
#define ONES (UINT64_MAX / 0xff) /* 1 in each byte */

static const uint8_t *space_end(const uint8_t *p, const uint8_t *end)
{
    while (p < end && (*p == ' ' || *p == '\n' || *p == '\r' || *p == '\t')) p++;
    return p;
}

static inline uint64_t word_load(const uint8_t *p)
{
    uint64_t word;
    memcpy(&word, p, sizeof word);
    return le64toh(word);
}

/* The lowest bit of the result is in the first byte that is below the limit; 0 if there is none. */
static inline uint64_t bytes_below(uint64_t word, uint8_t limit)
{
    return (word - ONES * limit) & ~word & ONES * 0x80;
}

/* Most strings end within a few words, sooner than a call of memchr pays off. */
static inline const uint8_t *quote_find(const uint8_t *p, const uint8_t *end)
{
    for (int i = 0; i < SHORT_STRING_WORDS && end - p >= 8; i++, p += 8) {
        uint64_t quotes = bytes_below(word_load(p) ^ ONES * '"', 1);
        if (quotes) return p + __builtin_ctzll(quotes) / 8;
    }
    return memchr(p, '"', (size_t)(end - p));
}

static inline const uint8_t *string_end(const uint8_t *p, const uint8_t *end)
{
    if (p == end || *p != '"') return NULL;
    while ((p = quote_find(p + 1, end))) {
        const uint8_t *escapes = p;
        while (escapes[-1] == '\\') escapes--;
        if ((p - escapes) % 2 == 0) return p + 1;
    }
    return NULL;
}

static const uint8_t *digits_end(const uint8_t *p, const uint8_t *end)
{
    const uint8_t *first = p;
    while (p < end && *p >= '0' && *p <= '9') p++;
    return p > first ? p : NULL;
}

static const uint8_t *number_end(const uint8_t *p, const uint8_t *end)
{
    p = digits_end(p + (*p == '-'), end);
    if (p && p < end && *p == '.') p = digits_end(p + 1, end);
    if (!p || p == end || (*p | 0x20) != 'e') return p;
    p++;
    return digits_end(p + (p < end && (*p == '+' || *p == '-')), end);
}

static const uint8_t *scalar_end(const uint8_t *p, const uint8_t *end)
{
    /* Python writes the last three. */
    static const char *const words[] = {"true", "false", "null", "NaN", "Infinity", "-Infinity"};
    const uint8_t *after = number_end(p, end);
    for (size_t i = 0; !after && i < NELEMS(words); i++) {
        if (*p != (uint8_t)*words[i]) continue;
        size_t n = strlen(words[i]);
        if ((size_t)(end - p) >= n && memcmp(p, words[i], n) == 0) after = p + n;
    }
    return after;
}

static const uint8_t *name_end(const uint8_t *p, const uint8_t *end)
{
    p = string_end(p, end);
    if (p) p = space_end(p, end);
    return p && p < end && *p == ':' ? space_end(p + 1, end) : NULL;
}

static const uint8_t *collection_end(const uint8_t *p, const uint8_t *end, int depth);

static inline const uint8_t *value_end(const uint8_t *p, const uint8_t *end, int depth)
{
    if (!p || p == end || depth > JSON_TEXT_DEPTH_MAX) return NULL;
    if (*p == '"') return string_end(p, end);
    return *p == '{' || *p == '[' ? collection_end(p, end, depth) : scalar_end(p, end);
}

static const uint8_t *collection_end(const uint8_t *p, const uint8_t *end, int depth)
{
    uint8_t close = *p == '{' ? '}' : ']';
    p = space_end(p + 1, end);
    if (p < end && *p == close) return p + 1;
    while ((p = value_end(close == '}' ? name_end(p, end) : p, end, depth + 1))) {
        p = space_end(p, end);
        if (p == end || *p != ',') return p < end && *p == close ? p + 1 : NULL;
        p = space_end(p + 1, end);
    }
    return NULL;
}

bool json_text_take(struct slice *rest, struct slice *value)
{
    if (!rest->p) return false;
    const uint8_t *end = rest->p + rest->n, *first = space_end(rest->p, end), *p = value_end(first, end, 0);
    if (!p) return false;
    *value = slice_of(first, (size_t)(p - first));
    p = space_end(p, end);
    *rest = slice_of(p, (size_t)(end - p));
    return true;
}

bool json_text_valid(struct slice text, struct slice *value)
{
    return json_text_take(&text, value) && !text.n;
}

size_t json_text_fault(struct slice text)
{
    const uint8_t *end = text.p + text.n, *p = space_end(text.p, end), *after;
    for (int depth = 1; depth <= JSON_TEXT_DEPTH_MAX && p < end && (*p == '{' || *p == '['); depth++) {
        bool object = *p == '{';
        for (;;) {
            p = space_end(p + 1, end);
            if (object && !name_end(p, end)) return (size_t)(p - text.p);
            if (object) p = name_end(p, end);
            if (!(after = value_end(p, end, depth))) break;
            p = space_end(after, end);
            if (p == end || *p != ',') return (size_t)(p - text.p);
        }
    }
    return (size_t)(p - text.p);
}

void json_text_compact(struct strbuf *out, struct slice json)
{
    const uint8_t *end = json.p + json.n, *after;
    for (const uint8_t *p = json.p; (p = space_end(p, end)) < end; p = after) {
        if (!(after = string_end(p, end))) after = p + 1;
        strbuf_add(out, p, (size_t)(after - p));
    }
}

static bool take_after_sign(struct slice *rest, struct slice *value)
{
    *rest = slice_of(rest->p + 1, rest->n - 1);
    return json_text_take(rest, value);
}

bool json_text_next(struct slice *rest, struct slice *name, struct slice *value)
{
    *name = slice_of(NULL, 0);
    if (!json_text_is(*rest, ',') && !json_text_is(*rest, '{') && !json_text_is(*rest, '[')) return false;
    if (!take_after_sign(rest, value)) return false;
    if (!json_text_is(*rest, ':')) return true;
    *name = *value;
    return take_after_sign(rest, value);
}

/* The UTF-16 unit that is escaped at `at`; -1 if there is none. */
static int32_t unit_at(struct slice text, size_t at)
{
    int32_t unit = 0;
    if (at + 6 > text.n || text.p[at] != '\\' || text.p[at + 1] != 'u') return -1;
    for (size_t i = at + 2; i < at + 6; i++) {
        if (hex_digit(text.p[i]) < 0) return -1;
        unit = unit * 16 + hex_digit(text.p[i]);
    }
    return unit;
}

/* Returns the length of the escape that text begins with. Clears *valid if it is invalid. */
static size_t escape_add(struct strbuf *out, struct slice text, bool *valid)
{
    static const char letters[] = "\"\\/bfnrt", meanings[] = "\"\\/\b\f\n\r\t";
    int32_t unit = unit_at(text, 0), low = unit_at(text, 6);
    if (unit < 0) {
        const char *letter = text.n > 1 && text.p[1] ? strchr(letters, text.p[1]) : NULL;
        strbuf_add(out, letter ? &meanings[letter - letters] : "\\", 1);
        *valid &= letter != NULL;
        return letter ? 2 : 1;
    }
    bool surrogate = unit >= 0xD800 && unit < 0xE000;
    bool pair = surrogate && unit < 0xDC00 && low >= 0xDC00 && low < 0xE000;
    *valid &= pair || !surrogate;
    if (surrogate) unit = pair ? 0x10000 + (unit - 0xD800) * 0x400 + (low - 0xDC00) : 0xFFFD;
    utf8_add(out, (uint32_t)unit);
    return pair ? 12 : 6;
}

bool json_text_unescape(struct strbuf *out, struct slice text)
{
    bool valid = true;
    while (text.n) {
        const uint8_t *escape = memchr(text.p, '\\', text.n);
        size_t n = escape ? (size_t)(escape - text.p) : text.n;
        strbuf_add(out, text.p, n);
        if (escape) n += escape_add(out, slice_of(escape, text.n - n), &valid);
        text = slice_of(text.p + n, text.n - n);
    }
    return valid;
}

size_t json_text_plain_bytes(struct slice text)
{
    size_t n = 0;
    for (; text.n - n >= 8; n += 8) {
        uint64_t word = word_load(text.p + n);
        uint64_t special = (word & ONES * 0x80) | bytes_below(word, ' ') | bytes_below(word ^ ONES * '"', 1) |
                           bytes_below(word ^ ONES * '\\', 1);
        if (special) return n + (size_t)__builtin_ctzll(special) / 8;
    }
    while (n < text.n && text.p[n] >= ' ' && text.p[n] < 0x80 && text.p[n] != '"' && text.p[n] != '\\') n++;
    return n;
}

struct slice json_text_content(struct slice value, struct strbuf *scratch)
{
    if (value.n < 2 || value.p[0] != '"') return value;
    value = slice_of(value.p + 1, value.n - 2);
    if (!memchr(value.p, '\\', value.n)) return value;
    strbuf_reset(scratch);
    json_text_unescape(scratch, value);
    return strbuf_slice(scratch);
}
