/* Hexadecimal digits, and %2F as URLs write bytes (RFC 3986, 2.1). */
#ifndef MOLDAU_PERCENT_H
#define MOLDAU_PERCENT_H

#include "base/strbuf.h"

/* What the digit is worth, in either case; -1: it is none. */
static inline int hex_digit(uint8_t c)
{
    if (c >= '0' && c <= '9') return c - '0';
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}
/* Encodes every byte but letters, digits and -._~ */
void percent_add(struct strbuf *out, struct slice s);
/* On the heap. What follows a % that is no code stays as it is, and no zero comes of it. slash: what a coded
 * slash becomes, for who splits paths only after this; '/' otherwise. */
char *percent_decoded(const char *p, size_t n, char slash);

/* As much of a URL as others may see: hooks have their tokens in the path. Scheme, host and port; for a login
 * in front of the host, the path and what a template would fill in there is URL_HIDDEN. */
#define URL_HIDDEN "[hidden]"
void url_add_shown(struct strbuf *out, const char *url);
/* The path in a file: URL, on the heap; NULL: it is none. */
char *percent_file_path(const char *url);

#endif
