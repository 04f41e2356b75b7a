/* Key and trust stores, for callers that need more than a context. */
#ifndef MOLDAU_TLS_STORE_H
#define MOLDAU_TLS_STORE_H

#include "tls/tls.h"

/* The unencrypted key and the chain in conf's key store, as PEM, for libraries that read nothing else.
 * Blocks. */
int store_key_pem(struct os *os, const struct tls_conf *conf, struct strbuf *key, struct strbuf *chain,
                  struct strbuf *why) MUST_USE;

#endif
