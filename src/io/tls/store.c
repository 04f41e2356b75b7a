/* Gives the entries of key and trust stores to a context, or to another library. */
#include "tls/store.h"
#include "base/date.h"
#include "base/hash.h"
#include "tls/context.h"
#include "tls/entries.h"

#include <stdlib.h>
#include <time.h>

#define STORE_BYTES_MAX (4 << 20)
/* A server whose authorities' names are longer in all sends none to its clients, which then offer any
 * certificate. Java refuses a handshake message above 32 KiB. */
#define AUTHORITY_NAMES_BYTES_MAX (31 << 10)

/* Returns 0 if the date cannot be read. */
static int64_t cert_expiry_ms(const struct openssl *o, const X509 *x)
{
    struct tm tm;
    if (!o->ASN1_TIME_to_tm(o->X509_get0_notAfter(x), &tm)) return 0;
    int64_t hours = date_days(tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday) * 24 + tm.tm_hour;
    return max_i64((hours * 60 + tm.tm_min) * 60 + tm.tm_sec, 1) * 1000;
}

static bool cert_is_issuer(const struct tls_context *c, X509 *x)
{
    unsigned long name = c->o.X509_subject_name_hash(x);
    for (int i = 0; i < c->issuers_n; i++)
        if (c->issuers[i] == name) return true;
    return false;
}

static void chain_note(struct tls_context *c, X509 *const *chain, int n)
{
    for (int i = 0; i < n && c->issuers_n < (int)NELEMS(c->issuers); i++) {
        int64_t ms = cert_expiry_ms(&c->o, chain[i]);
        if (ms && (!c->expiry_ms || ms < c->expiry_ms)) c->expiry_ms = ms;
        c->issuers[c->issuers_n++] = c->o.X509_issuer_name_hash(chain[i]);
    }
}

int store_use_key(struct tls_context *c, struct slice bytes, const char *store_password,
                  const char *key_password, struct strbuf *why)
{
    const struct openssl *o = &c->o;
    struct entries e;
    X509 *chain[ENTRIES_CHAIN_MAX];
    int rc = entries_read(&e, o, bytes, store_password, key_password, why);
    if (rc) return rc;

    int n = entries_chain(&e, 0, chain, why);
    o->ERR_clear_error();
    if (n && !keys_add(c, e.keys[0], chain, n)) {
        const char *reason = o->ERR_reason_error_string(o->ERR_get_error());
        strbuf_printf(why, "OpenSSL refuses its certificate: %s", reason ? reason : "no reason given");
    }
    chain_note(c, chain, n);

    struct strbuf unusable = {0};
    for (int i = 1; !why->n && i < e.keys_n; i++)
        if ((n = entries_chain(&e, i, chain, &unusable)) > 0) keys_add(c, e.keys[i], chain, n);
    strbuf_fini(&unusable);
    c->digest = hash_bytes(c->digest, bytes.p, bytes.n);
    entries_fini(&e);
    return why->n ? ERR_INVALID_CONFIG : 0;
}
/* The size of the subjects in a CertificateRequest, where each follows a length of two bytes. */
static int64_t subjects_bytes(const struct openssl *o, const struct entries *e)
{
    int64_t bytes = 0;
    for (int i = 0; i < e->certs_n; i++)
        bytes += 2 + o->i2d_X509_NAME(o->X509_get_subject_name(e->certs[i].x509), NULL);
    return bytes;
}
/* OpenSSL would trust every certificate of the store, and so admit peers that Java refuses. */
static int anchors_check(const struct entries *e, const char *setting, struct strbuf *why)
{
    if (entries_all_anchors(e)) return 0;
    strbuf_printf(why,
                  "it has certificates that Apache Kafka ignores, such as the issuers of a key; set %s to a "
                  "file with only the certificates to trust, as PEM or from keytool -importcert",
                  setting);
    return ERR_INVALID_CONFIG;
}
int store_trust(struct tls_context *c, struct slice bytes, const char *password, bool verifies,
                struct strbuf *why)
{
    const struct openssl *o = &c->o;
    struct entries e;
    int rc = entries_read(&e, o, bytes, password, NULL, why);
    if (rc) return rc;
    X509_STORE *store = o->SSL_CTX_get_cert_store(c->ctx);
    /* As in Java, each entry is trusted by itself, even if it is no root or shares its subject with others.
     */
    o->X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
    o->SSL_CTX_set_cert_verify_callback(c->ctx, anchors_verify_cb, c);
    c->anchors = xcalloc((size_t)e.certs_n, sizeof(X509 *));
    bool named = subjects_bytes(o, &e) <= AUTHORITY_NAMES_BYTES_MAX;
    for (int i = 0; i < e.certs_n; i++) {
        o->X509_STORE_add_cert(store, e.certs[i].x509);
        if (e.certs[i].anchor && o->X509_up_ref(e.certs[i].x509))
            c->anchors[c->anchors_n++] = e.certs[i].x509;
        if (named) o->SSL_CTX_add_client_CA(c->ctx, e.certs[i].x509);
        if (cert_is_issuer(c, e.certs[i].x509))
            c->issuer_expiry_ms = max_i64(c->issuer_expiry_ms, cert_expiry_ms(o, e.certs[i].x509));
    }
    c->digest = hash_bytes(c->digest, bytes.p, bytes.n);
    if (verifies) rc = anchors_check(&e, "ssl.truststore.location", why);
    entries_fini(&e);
    return rc;
}

void store_fini(struct tls_context *c)
{
    keys_fini(c);
    for (int i = 0; i < c->anchors_n; i++) c->o.X509_free(c->anchors[i]);
    free(c->anchors);
}

/* ---- as PEM ---- */
/* Without key, it writes all certificates; with it, the key's chain. */
static int pem_write(const struct entries *e, struct strbuf *key, struct strbuf *certs, struct strbuf *why)
{
    const struct openssl *o = e->o;
    X509 *chain[ENTRIES_CHAIN_MAX];
    int n = key ? entries_chain(e, 0, chain, why) : e->certs_n;
    if (n == 0) return ERR_INVALID_CONFIG;

    char *p;
    BIO *b = o->BIO_new(o->BIO_s_mem());
    for (int i = 0; i < n; i++) o->PEM_write_bio_X509(b, key ? chain[i] : e->certs[i].x509);
    long certs_bytes = o->BIO_ctrl(b, BIO_CTRL_INFO, 0, &p);
    strbuf_add(certs, p, (size_t)certs_bytes);
    if (key) {
        e->calls.PEM_write_bio_PrivateKey(b, e->keys[0], NULL, NULL, 0, NULL, NULL);
        long bytes = o->BIO_ctrl(b, BIO_CTRL_INFO, 0, &p);
        strbuf_add(key, p + certs_bytes, (size_t)(bytes - certs_bytes));
    }
    o->BIO_free(b);
    return 0;
}

static int store_convert(struct os *os, const char *path, const char *password, const char *key_password,
                         struct strbuf *key, struct strbuf *certs, struct strbuf *why)
{
    struct openssl o;
    struct strbuf bytes = {0}, what = {0};
    struct entries e;
    int rc = openssl_load(&o, why);
    if (rc == 0 && (rc = os_read_file(os, path, STORE_BYTES_MAX, &bytes)) != 0)
        strbuf_printf(why, "%s cannot be read: %s", path, os_why());
    if (rc == 0) rc = entries_read(&e, &o, strbuf_slice(&bytes), password, key_password, &what);
    if (rc == 0) {
        if (!key) rc = anchors_check(&e, "the trust store", &what);
        if (rc == 0) rc = pem_write(&e, key, certs, &what);
        entries_fini(&e);
    }
    if (what.n) strbuf_printf(why, "%s: %s", path, what.s);
    if (bytes.n) o.OPENSSL_cleanse(bytes.s, bytes.n);
    strbuf_fini(&bytes);
    strbuf_fini(&what);
    return rc;
}

int tls_trusted_pem(struct os *os, const char *path, const char *password, struct strbuf *out,
                    struct strbuf *why)
{
    return store_convert(os, path, password, NULL, NULL, out, why);
}

int store_key_pem(struct os *os, const struct tls_conf *conf, struct strbuf *key, struct strbuf *chain,
                  struct strbuf *why)
{
    return store_convert(os, conf->keystore, conf->keystore_password, conf->key_password, key, chain, why);
}
