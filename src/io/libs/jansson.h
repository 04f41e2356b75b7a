/* Jansson, as the broker reads documents with it. */
#ifndef MOLDAU_LIBS_JANSSON_H
#define MOLDAU_LIBS_JANSSON_H

#include "base/err.h"
#include "base/strbuf.h"

#include <jansson.h>

/* One whole document, and no name twice in an object; NULL, and why with the line. */
static inline json_t *jansson_read(struct slice text, struct strbuf *why)
{
    json_error_t e;
    json_t *root = json_loadb(text.n ? (const char *)text.p : "", text.n, JSON_REJECT_DUPLICATES, &e);
    if (!root) strbuf_printf(why, "line %d: %s", e.line, e.text);
    return root;
}

#endif
