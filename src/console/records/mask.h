/* Hides the values of named fields in JSON. */
#ifndef MOLDAU_MASK_H
#define MOLDAU_MASK_H

#include "base/strbuf.h"

#define MASK_TEXT "***"

struct mask {
    const char **fields; /* matched at any depth, ignoring case, _ and - */
    size_t fields_n;
    bool key; /* the whole key is hidden, too */
};

bool mask_names(const struct mask *m, struct slice name);
/* json must be valid. A string that holds JSON with such a field is hidden whole. */
void mask_json(const struct mask *m, struct slice json, struct strbuf *out);
/* Whether a text that is not JSON quotes such a field, as the message of an exception may. */
bool mask_quoted_in(const struct mask *m, struct slice text);

#endif
