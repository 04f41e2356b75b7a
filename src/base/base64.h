/* base64 (RFC 4648). */
#ifndef MOLDAU_BASE64_H
#define MOLDAU_BASE64_H

#include "base/strbuf.h"

/* Standard or URL-safe, with padding or without. False: it is none. */
bool base64_read(struct slice in, struct strbuf *out);
/* Standard, padded. */
void base64_add(struct strbuf *b, const void *p, size_t n);

#endif
