/* Private to the room: what a context holds. */
#ifndef MOLDAU_TLS_CONTEXT_H
#define MOLDAU_TLS_CONTEXT_H

#include "tls/openssl.h"
#include "tls/tls.h"

#include <stdatomic.h>

#define TLS_READ_BYTES 65536 /* from a socket at once: some records */

struct tls_key {
    EVP_PKEY *key;
    X509 *cert;
    STACK_OF(X509) * issuers;
};

struct tls_context {
    struct openssl o;
    SSL_CTX *ctx;
    BIO_METHOD *bio;
    bool any_host;
    atomic_int refs;
    uint64_t digest;                     /* of the stores and settings */
    uint64_t key_digest;                 /* of the key store alone */
    int64_t expiry_ms, issuer_expiry_ms; /* 0: unknown */
    unsigned long issuers[8];            /* hashes of the issuers' names in the own chain */
    int issuers_n;
    struct tls_key *keys; /* in the key store's order */
    int keys_n;
    X509 **anchors; /* the trusted certificates that Java would trust too */
    int anchors_n;
};

/* How OpenSSL reaches a connection's socket (tls.c). */
BIO_METHOD *tls_bio_method(const struct openssl *o);

/* A private key and certificates, the key's own first, from bytes of any kind of store. What is found is
 * added to the context: as its own (key) or as trusted. */
int store_use_key(struct tls_context *c, struct slice bytes, const char *store_password,
                  const char *key_password, struct strbuf *why) MUST_USE;
/* If the context verifies its peers, a store with certificates that Java ignores is refused. */
int store_trust(struct tls_context *c, struct slice bytes, const char *password, bool verifies,
                struct strbuf *why) MUST_USE;
/* Releases the keys and anchors. */
void store_fini(struct tls_context *c);

/* ---- keys.c ---- */
/* The context gets references of its own. The chain begins with the key's certificate. Returns false if this
 * is the first key and OpenSSL refuses it. */
bool keys_add(struct tls_context *c, EVP_PKEY *key, X509 *const *chain, int n);
bool keys_copy(struct tls_context *c, const struct tls_context *from);
void keys_fini(struct tls_context *c);
/* Gives a handshake its key, as SSL_CTX_set_cert_cb wants it. The context must have one. */
int keys_choose_cb(SSL *ssl, void *context);

/* ---- anchors.c ---- */
/* Verifies a peer, as SSL_CTX_set_cert_verify_callback wants it. */
int anchors_verify_cb(X509_STORE_CTX *check, void *context);

#endif
