#include "tls/context.h"
#include "base/hash.h"
#include "tls/ciphers.h"

#include <stdlib.h>

#define FILE_BYTES_MAX (4 << 20)

static int read_store(struct os *os, const char *path, struct strbuf *out, struct strbuf *why)
{
    int rc = os_read_file(os, path, FILE_BYTES_MAX, out);
    if (rc) strbuf_printf(why, "%s cannot be read: %s", path, os_why());
    return rc;
}
/* What is wrong with a store, which is a file or a text of the settings. */
static void tell(const char *path, struct strbuf *what, struct strbuf *why)
{
    if (what->n) strbuf_printf(why, "%s%s%s", path ? path : "", path ? ": " : "", strbuf_cstr(what));
    strbuf_fini(what);
}
static int own_key(struct tls_context *c, struct os *os, const struct tls_conf *f, struct strbuf *why)
{
    struct strbuf b, what;
    int rc = 0;
    strbuf_init(&b);
    strbuf_init(&what);
    bool text = f->chain && f->key && *f->key;
    if (text) strbuf_printf(&b, "%s\n%s\n", f->key, f->chain);
    else if (f->keystore) rc = read_store(os, f->keystore, &b, why);
    if (rc == 0 && (b.n || f->keystore))
        rc = store_use_key(c, strbuf_slice(&b), f->keystore_password, f->key_password, &what);
    tell(text ? NULL : f->keystore, &what, why);
    if (b.n) c->o.OPENSSL_cleanse(b.s, b.n);
    strbuf_fini(&b);
    return rc;
}
static int key_copy(struct tls_context *c, const struct tls_context *from, struct strbuf *why)
{
    c->digest = from->key_digest;
    c->expiry_ms = from->expiry_ms;
    c->issuers_n = from->issuers_n;
    memcpy(c->issuers, from->issuers, sizeof c->issuers);
    if (keys_copy(c, from)) return 0;
    strbuf_add_cstr(why, "the previous key cannot be reused");
    return ERR_INVALID_CONFIG;
}
static int trusted(struct tls_context *c, struct os *os, const struct tls_conf *f, bool server,
                   struct strbuf *why)
{
    struct strbuf b, what;
    const char *text = f->trusted && *f->trusted ? f->trusted : NULL;
    int rc = 0;
    strbuf_init(&b);
    strbuf_init(&what);
    if (text) strbuf_add_cstr(&b, text);
    else if (f->truststore) rc = read_store(os, f->truststore, &b, why);
    if (rc == 0 && (text || f->truststore)) {
        bool verifies = server ? f->client_auth != TLS_CLIENT_NONE : !f->any_server;
        rc = store_trust(c, strbuf_slice(&b), f->truststore_password, verifies, &what);
        tell(text ? NULL : f->truststore, &what, why);
    } else if (rc == 0 && !server) c->o.SSL_CTX_set_default_verify_paths(c->ctx);
    strbuf_fini(&b);
    return rc;
}
/* TLSv1.2,TLSv1.3: the library wants the least and the most. */
static int protocols(struct tls_context *c, const char *list, struct strbuf *why)
{
    bool any = !list || !*list, two = any || strstr(list, "TLSv1.2"), three = any || strstr(list, "TLSv1.3");
    if (!two && !three) {
        strbuf_printf(why, "ssl.enabled.protocols: %s has neither TLSv1.2 nor TLSv1.3", list);
        return ERR_INVALID_CONFIG;
    }
    c->o.SSL_CTX_ctrl(c->ctx, SSL_CTRL_SET_MIN_PROTO_VERSION, two ? TLS1_2_VERSION : TLS1_3_VERSION, NULL);
    c->o.SSL_CTX_ctrl(c->ctx, SSL_CTRL_SET_MAX_PROTO_VERSION, three ? TLS1_3_VERSION : TLS1_2_VERSION, NULL);
    return 0;
}
/* Of TLS 1.2 those whose keys are new for each connection, and which notice changes by themselves. */
#define OWN_CHOICE "ECDHE+AESGCM:ECDHE+CHACHA20"
static int ciphers(struct tls_context *c, const char *list, bool server, struct strbuf *why)
{
    struct strbuf three, two;
    if (server) ASSERT(c->o.SSL_CTX_set_cipher_list(c->ctx, OWN_CHOICE));
    if (!list || !*list) return 0;
    if (server) c->o.SSL_CTX_ctrl(c->ctx, SSL_CTRL_SET_DH_AUTO, 1, NULL); /* the list may name DHE suites */
    strbuf_init(&three);
    strbuf_init(&two);
    ciphers_sort(&c->o, list, &three, &two);
    bool well = (!three.n || c->o.SSL_CTX_set_ciphersuites(c->ctx, three.s)) &&
                (!two.n || c->o.SSL_CTX_set_cipher_list(c->ctx, two.s));
    /* A list without suites of TLS 1.2 turns that version off, unless it is the only one. */
    if (server && three.n && !two.n)
        c->o.SSL_CTX_ctrl(c->ctx, SSL_CTRL_SET_MIN_PROTO_VERSION,
                          c->o.SSL_CTX_ctrl(c->ctx, SSL_CTRL_GET_MAX_PROTO_VERSION, 0, NULL), NULL);
    if (!well) strbuf_printf(why, "ssl.cipher.suites: %s names a cipher that OpenSSL does not know", list);
    strbuf_fini(&three);
    strbuf_fini(&two);
    return well ? 0 : ERR_INVALID_CONFIG;
}

int tls_context_new(struct os *os, const struct tls_conf *f, bool server, struct tls_context **out,
                    struct strbuf *why)
{
    struct tls_context *c = xcalloc(1, sizeof *c);
    const struct openssl *o = &c->o;
    c->refs = 1;
    c->any_host = f->any_host || f->any_server;
    int rc = openssl_load(&c->o, why);
    if (rc) {
        free(c);
        return rc;
    }
    c->ctx = o->SSL_CTX_new(server ? o->TLS_server_method() : o->TLS_client_method());
    ASSERT(c->ctx);
    c->bio = tls_bio_method(o);
    o->SSL_CTX_ctrl(c->ctx, SSL_CTRL_SET_READ_AHEAD, 1, NULL);
    o->SSL_CTX_set_default_read_buffer_len(c->ctx, TLS_READ_BYTES);
    o->SSL_CTX_ctrl(c->ctx, SSL_CTRL_MODE, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_AUTO_RETRY, NULL);
    o->SSL_CTX_set_options(c->ctx,
                           SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_NO_COMPRESSION);
    o->SSL_CTX_set_session_id_context(c->ctx, (const uint8_t *)"moldau", 6);
    rc = protocols(c, f->protocols, why);
    if (rc == 0) rc = ciphers(c, f->ciphers, server, why);
    if (rc == 0) rc = f->key_from ? key_copy(c, f->key_from, why) : own_key(c, os, f, why);
    c->key_digest = c->digest;
    c->digest += f->client_auth;
    if (f->protocols) c->digest = hash_bytes(c->digest, f->protocols, strlen(f->protocols));
    if (f->ciphers) c->digest = hash_bytes(c->digest, f->ciphers, strlen(f->ciphers));
    if (rc == 0) rc = trusted(c, os, f, server, why);
    int verify = !server                                  ? f->any_server ? SSL_VERIFY_NONE : SSL_VERIFY_PEER
                 : f->client_auth == TLS_CLIENT_NONE      ? SSL_VERIFY_NONE
                 : f->client_auth == TLS_CLIENT_REQUESTED ? SSL_VERIFY_PEER
                                                          : SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    o->SSL_CTX_set_verify(c->ctx, verify, NULL);
    if (rc == 0 && server && !f->keystore && !(f->key && *f->key) && !f->key_from) {
        strbuf_add_cstr(why, "a TLS listener needs a certificate: ssl.keystore.location, or "
                             "ssl.keystore.certificate.chain and "
                             "ssl.keystore.key");
        rc = ERR_INVALID_CONFIG;
    }
    if (rc) tls_context_put(c);
    else *out = c;
    return rc;
}
int64_t tls_context_expiry_ms(const struct tls_context *c, bool issuer)
{
    int64_t ms = issuer ? c->issuer_expiry_ms : c->expiry_ms;
    return ms ? ms : -1;
}
bool tls_context_same(const struct tls_context *a, const struct tls_context *b)
{
    return a->digest == b->digest;
}
struct tls_context *tls_context_get(struct tls_context *c)
{
    c->refs++;
    return c;
}
void tls_context_put(struct tls_context *c)
{
    if (!c || --c->refs) return;
    store_fini(c);
    c->o.SSL_CTX_free(c->ctx);
    c->o.BIO_meth_free(c->bio);
    free(c);
}
