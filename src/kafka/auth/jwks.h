/* The keys that sign tokens: a JSON Web Key Set (RFC 7517), as providers of OAuth publish it. */
#ifndef MOLDAU_JWKS_H
#define MOLDAU_JWKS_H

#include "libs/jansson.h"
#include "tls/openssl.h"

#include <stdatomic.h>

#define JWKS_BYTES_MAX (1 << 20)

struct jwk {
    char *id, *algorithm; /* NULL: it does not say */
    EVP_PKEY *key;
    uint64_t fingerprint; /* never 0 */
    int coordinate_bytes; /* of an elliptic curve: 32, 48, 66; 0: RSA */
};
/* Never changed once it is read, and shared by all shards. */
struct jwks {
    atomic_int refs;
    atomic_bool asked; /* a token named a key that is not here, and somebody was told */
    struct openssl crypto;
    struct jwk *v;
    int n;
};

/* Held once for the caller. Keys that are not for signatures, and kinds that no algorithm of jwt.h uses, are
 * passed over; so are broken ones (RFC 7517, section 5), and why names them. ERR_INVALID_CONFIG, and why: it
 * is no set of keys, or none of them can be used. */
int jwks_read(const struct openssl *o, struct slice text, struct jwks **out, struct strbuf *why) MUST_USE;
struct jwks *jwks_hold(struct jwks *k);
/* NULL is nothing. */
void jwks_put(struct jwks *k);

#endif
