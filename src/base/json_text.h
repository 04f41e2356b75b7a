/* JSON (RFC 8259), read in place. A search passes over gigabytes, and a record must be shown with its numbers
 * as they were written, so no tree is built. */
#ifndef MOLDAU_JSON_TEXT_H
#define MOLDAU_JSON_TEXT_H

#include "base/strbuf.h"

#define JSON_TEXT_DEPTH_MAX 200

/* Takes the value that rest begins with, and the white space around it. False: there is no valid one. */
bool json_text_take(struct slice *rest, struct slice *value);
/* Whether the whole text is one value. */
bool json_text_valid(struct slice text, struct slice *value);
/* Where the value that a text begins with stops being valid. */
size_t json_text_fault(struct slice text);
/* Adds a valid value without its white space. */
void json_text_compact(struct strbuf *out, struct slice json);

/* Walks an object or array; rest starts as its text. name has its quotes, and is null in an array. */
bool json_text_next(struct slice *rest, struct slice *name, struct slice *value);

/* Replaces JSON's escapes in any text. Returns false if one is invalid: it stays as it is, or becomes U+FFFD
 * if it is half a surrogate pair. */
bool json_text_unescape(struct strbuf *out, struct slice text);
/* The number of leading bytes that are ASCII and need no escape in a string. */
size_t json_text_plain_bytes(struct slice text);
/* The content of a string, or any other value as it is. It may lie in scratch. */
struct slice json_text_content(struct slice value, struct strbuf *scratch);

static inline bool json_text_is(struct slice value, char first)
{
    return value.n && value.p[0] == (uint8_t)first;
}

#endif
