/* The text of files, as editors and shells of any system save it. */
#ifndef MOLDAU_TEXT_H
#define MOLDAU_TEXT_H

#include "base/strbuf.h"

/* Bytes of the well-formed UTF-8 sequence at p, of which there are n > 0; 0: there is none. */
size_t utf8_len(const uint8_t *p, size_t n);
void utf8_add(struct strbuf *out, uint32_t code_point);
/* Whether all of it is UTF-8; else *line, if not NULL, is that of the first byte which is not. */
bool text_is_utf8(struct slice text, int *line);

/* Appends the file as UTF-8, without a byte-order mark. Unless `encoding` names another, it is in that of
 * its mark, or else in UTF-8. Returns ERR_FORMAT with "LINE: sentence" in why. */
int text_decode(struct slice file, const char *encoding, struct strbuf *out, struct strbuf *why) MUST_USE;
/* The same without a copy: *out lies in the file if that is UTF-8, and is appended to `converted` if not. */
int text_decode_in_place(struct slice file, const char *encoding, struct strbuf *converted, struct slice *out,
                         struct strbuf *why) MUST_USE;
/* As text_decode without a named encoding, and with "line " in front of the reason. */
int text_decode_file(struct slice file, struct strbuf *out, struct strbuf *why) MUST_USE;
/* Returns the encoding that a byte-order mark names; NULL for UTF-8, and without a mark. */
const char *text_marked_encoding(struct slice file);
/* Without the byte-order mark of UTF-8. */
struct slice text_skip_mark(struct slice file);

/* The text as a terminal may have it: ? for each control character and each byte that is not UTF-8. */
void text_add_printable(struct strbuf *out, struct slice text);
/* Appends a blank and the word, quoted for a shell where necessary. */
void text_add_shell_word(struct strbuf *out, struct slice word);

/* The length of the white space character that the text begins with, or 0. This includes the spaces of word
 * processors and East Asian keyboards. */
size_t text_space_bytes(struct slice text);

/* A whole decimal number: digits, perhaps behind a sign, and nothing else. */
bool text_i64(struct slice text, int64_t *out) MUST_USE;

/* The same for a text that may be NULL. Returns `otherwise` if it is no such number. */
int64_t text_i64_or(const char *text, int64_t otherwise);
/* Takes the whole number that *at begins with, perhaps after white space. Returns `otherwise`, and leaves
 * *at, if there is none or it is too large. */
int64_t text_take_i64(const char **at, int64_t otherwise);
static inline int64_t text_leading_i64(const char *text, int64_t otherwise)
{
    return text_take_i64(&text, otherwise);
}

/* The next name of a list with commas between, without blanks around it; empty ones are passed over. false:
 * there is none. */
bool text_take_name(struct slice *list, struct slice *out);

/* Removes the text up to the next c, and c itself, from *in. Returns that text: all of *in if there is no c.
 */
struct slice text_take_until(struct slice *in, char c);

/* The '=' of a "name=value" argument. NULL if it has another form; why then quotes only the name, since the
 * rest may be a password. */
const char *text_setting_split(const char *text, struct strbuf *why);
/* Adds argv[i] for an error message, with "..." for whatever follows the name of a secret, in this argument
 * or the one before. */
void text_add_argument(struct strbuf *out, char *const *argv, int i);

/* Where a byte of a text stands, both from 1 on; the column counts characters. */
struct text_place {
    int line, column;
};
struct text_place text_place(struct slice text, size_t at);

#endif
