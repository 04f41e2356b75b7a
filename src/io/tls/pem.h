/* PEM texts as people paste them (RFC 7468): indented, on one line, with any line ends, with text around
 * them. OpenSSL reads none of these. */
#ifndef MOLDAU_PEM_H
#define MOLDAU_PEM_H

#include "base/strbuf.h"

/* Adds each block with its lines in order; returns how many of them are certificates. */
int pem_tidy(struct slice text, struct strbuf *out);

#endif
