/* JSON documents as Jansson's trees, printed as Jackson prints them. A tree has no integers beyond 64 bits
 * and rounds decimals, so the spelling of those numbers is kept beside it. A key cannot hold a NUL, which the
 * tree therefore has as the two bytes of JSONDOC_KEY_NUL. */
#ifndef MOLDAU_SCHEMA_JSONDOC_H
#define MOLDAU_SCHEMA_JSONDOC_H

#include "schema/lookup.h"
#include "schema/trail.h"

#include <jansson.h>

#define JSONDOC_BYTES_MAX ((size_t)16 << 20)
#define JSONDOC_KEY_NUL "\xc0\x80" /* as in Java's modified UTF-8; no valid text has it */

struct jsondoc_root {
    struct jsondoc_root *next;
    json_t *value;
};
/* Owns any number of trees. A zeroed one is empty. */
struct jsondoc {
    struct jsondoc_root *roots;
    struct lookup spellings;
    json_t *minus_zero; /* the one integer that stands for each -0, whose sign matters only as a real */
    bool huge_numbers; /* numbers beyond the range of a double are read as the largest one, not refused */
    bool unique_keys;  /* a repeated key is refused; otherwise the last one counts */
};

void jsondoc_fini(struct jsondoc *d);
/* Returns NULL after reporting a failure. */
json_t *jsondoc_read(struct jsondoc *d, struct slice text, bool comments, struct trail *t);
/* Whether the text is JSON (RFC 8259) of at most 2,048 levels. It builds no tree. */
bool jsondoc_is_valid(struct slice text);
/* A number as it was written. NULL for other values, and for integers that fit 64 signed bits. */
const char *jsondoc_spelling(const struct jsondoc *d, const json_t *v);

enum {
    JSONDOC_SORTED = 1,   /* keys in order */
    JSONDOC_DOUBLES = 2,  /* fractions as Java's Double prints them */
    JSONDOC_DECIMALS = 4, /* fractions as Java's BigDecimal prints them */
    JSONDOC_VALUES = 8,   /* equal numbers print alike; d may be NULL */
};
void jsondoc_print(const struct jsondoc *d, json_t *v, int flags, struct strbuf *out);
void jsondoc_add_string(struct strbuf *out, struct slice text);
/* NaN and the infinities are written as strings, which jsondoc_real reads. */
void jsondoc_add_real(struct strbuf *out, uint64_t bits, bool single);
bool jsondoc_real(const json_t *v, double *out);
/* An object's keys, ended by NULL. The caller frees the array. */
const char **jsondoc_keys(json_t *object, bool sorted);

/* Null unless v is a string. */
static inline struct slice jsondoc_slice(const json_t *v)
{
    return slice_of(json_string_value(v), json_string_length(v));
}
/* NULL unless the member is a string. */
static inline const char *jsondoc_text(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}
/* Adds a comma unless an object or array has just begun. */
static inline void jsondoc_separate(struct strbuf *out)
{
    if (out->s[out->n - 1] != '{' && out->s[out->n - 1] != '[') strbuf_add_char(out, ',');
}
void jsondoc_add_key(struct strbuf *out, const char *key);
/* The text that a key of the tree stands for. It may lie in scratch. */
struct slice jsondoc_key_text(const char *key, struct strbuf *scratch);
/* The same as a new JSON string. */
json_t *jsondoc_key_string(const char *key);
/* The reverse: adds a text as a key has it. */
void jsondoc_key_add(struct strbuf *key, struct slice text);
/* The member whose key stands for this text, or NULL. */
json_t *jsondoc_member(const json_t *object, struct slice text);

#endif
