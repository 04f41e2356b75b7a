/* Java's .properties text: names and values with =, : or blanks between, # and ! before comments, a backslash
 * that continues a line or begins \t, \n, \r, \f or \uXXXX. The text is UTF-8 unless a byte-order mark
 * names another encoding. Comments may hold any bytes. */
#ifndef MOLDAU_PROPS_H
#define MOLDAU_PROPS_H

#include "base/strbuf.h"

struct props {
    struct strbuf text, name, value; /* of the setting: valid until the next one */
    int line, document; /* where it stands, from 1 on; "#---" or "!---" begins another document */
    bool follows_dashes; /* a comment before it begins like that, whether or not it is a separator */
    const char *problem; /* after ERR_FORMAT */
    size_t at;          /* private, with lines: what was read of the text */
    int lines;
    bool is_undecoded; /* private: the first props_next fails */
};
void props_init(struct props *p, struct slice file);
void props_fini(struct props *p);
/* The next setting: 1; 0 at the end. After ERR_FORMAT, the next call goes on behind that line. */
int props_next(struct props *p) MUST_USE;

/* Java's String.trim: the value without blanks and control characters around it. */
struct slice java_trim(struct slice s);
/* Whether a value, which may be NULL, is this word, apart from its case and what java_trim removes. */
bool java_says(const char *value, const char *word);

#endif
