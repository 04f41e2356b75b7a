/* TOML 1.1 for settings: strings, numbers, booleans, arrays, tables in each way of writing them. Dates and
 * arrays of tables ([[x]]) are refused: no setting is one. Keys are kept in lower case, as Burrow's reader
 * does, so that two that differ in case alone are one key given twice. */
#ifndef MOLDAU_LAG_TOML_H
#define MOLDAU_LAG_TOML_H

#include "base/arena.h"
#include "base/strbuf.h"

enum toml_type { TOML_TEXT, TOML_WHOLE, TOML_REAL, TOML_FLAG, TOML_ARRAY, TOML_TABLE };

/* What has made a table: the header of a table within it, a dotted key, its own header, or braces. */
enum toml_origin { TOML_IMPLIED, TOML_DOTTED, TOML_HEADER, TOML_INLINE };

struct toml {
    enum toml_type type;
    int line;
    const char *key;   /* NULL in an array */
    struct toml *next; /* in its table or array */
    union {
        struct slice text; /* zero-terminated; no zero byte within */
        int64_t whole;
        double real;
        bool flag;
        struct {
            struct toml *first, **end; /* of an array or table, in the order of the file */
            enum toml_origin origin;   /* of a table */
        } in;
    } u;
};

/* The whole text's table, in the arena. NULL, with "LINE: sentence" in why: it is not TOML. */
struct toml *toml_parse(struct arena *a, struct slice file, struct strbuf *why);
/* NULL: the table (which may be NULL) has no such key. */
const struct toml *toml_get(const struct toml *table, const char *key);

#endif
