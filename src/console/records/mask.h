/* Hides the values of named fields. A name is found as a word, whatever syntax or other words surround it,
 * and ignoring case and whatever separates its words. Whatever cannot be decided is hidden. A mask serves one
 * thread at a time. */
#ifndef MOLDAU_MASK_H
#define MOLDAU_MASK_H

#include "base/strbuf.h"

#define MASK_TEXT "***"

struct mask {
    const char **fields;
    size_t fields_n;
    bool key;      /* the whole key is hidden, too */
    bool nameless; /* so is a value without named fields, and a binary key or header */
    bool all;      /* so are the whole value and all headers, since the names could not be compiled */
    struct pattern *words;
    /* A dead letter from a topic with one of these prefixes gets the other mask, which shares `words`. */
    const char **origins;
    size_t origins_n;
    const struct mask *of_origin;
};

/* Call it once the other members are set. */
void mask_init(struct mask *m);
/* NULL is allowed. */
void mask_fini(const struct mask *m);

/* Whether a member's or header's name, or any other text, mentions a field. */
bool mask_found_in(const struct mask *m, struct slice text);
/* Whether the name of a member or header must be hidden itself, because it may hold a field's value. */
bool mask_hides_name(const struct mask *m, struct slice name);
/* Whether the whole value of the header with this name is hidden. */
bool mask_hides_header(const struct mask *m, struct slice name);
/* json must be valid. A string that mentions a field is hidden whole. */
void mask_json(const struct mask *m, struct slice json, struct strbuf *out);

#endif
