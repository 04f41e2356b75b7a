/* Reads key and trust stores: PEM text, PKCS12 (DER), or Java's old JKS. */
#include "tls/entries.h"
#include "base/grow.h"
#include "os/library.h"
#include "tls/pem.h"

#include <stdlib.h>

#define JKS_MAGIC 0xfeedfeedu
#define OID_LOCAL_KEY_ID "1.2.840.113549.1.9.21"
#define OID_JAVA_TRUSTED "2.16.840.1.113894.746875.1.1"

void entries_fini(struct entries *e)
{
    for (int i = 0; i < e->keys_n; i++) e->o->EVP_PKEY_free(e->keys[i]);
    free(e->keys);
    for (int i = 0; i < e->certs_n; i++) e->o->X509_free(e->certs[i].x509);
    free(e->certs);
    e->o->ERR_clear_error(); /* or the thread's next handshake would take a failed attempt for its own */
}

static void entries_add(struct entries *e, struct entries_cert cert)
{
    if (!cert.x509) return;
    e->certs = grown(e->certs, e->certs_n, &e->certs_cap, sizeof *e->certs);
    e->certs[e->certs_n++] = cert;
}

static void entries_add_key(struct entries *e, EVP_PKEY *key)
{
    if (!key) return;
    e->keys = grown(e->keys, e->keys_n, &e->keys_cap, sizeof(EVP_PKEY *));
    e->keys[e->keys_n++] = key;
}

/* ---- PEM ---- */
#define PEM_TRUSTED "BEGIN TRUSTED CERTIFICATE"

/* false: one of the certificates is damaged. */
static bool pem_read(struct entries *e, struct slice text, const char *password)
{
    const struct openssl *o = e->o;
    void *secret = (void *)(uintptr_t)(password ? password : "");
    struct strbuf tidy = {0};
    int n = pem_tidy(text, &tidy), read = 0;
    struct slice in = slice_of(strbuf_cstr(&tidy), tidy.n);
    BIO *b = o->BIO_new_mem_buf(in.p, (int)in.n);
    entries_add_key(e, o->PEM_read_bio_PrivateKey(b, NULL, NULL, secret));
    o->BIO_free(b);
    b = o->BIO_new_mem_buf(in.p, (int)in.n);
    for (X509 *x; (x = o->PEM_read_bio_X509(b, NULL, NULL, secret)) != NULL; read++)
        entries_add(e, (struct entries_cert){x, .anchor = true, .of_key = true});
    o->BIO_free(b);
    if (tidy.n) o->OPENSSL_cleanse(tidy.s, tidy.n);
    strbuf_fini(&tidy);
    return read == n;
}

/* ---- PKCS12 (RFC 7292) ----
 * A file is a list of safes, plain or encrypted, and a safe is a list of bags with a key or certificate each.
 * PKCS12_parse would drop the bags' attributes, insist on a MAC, and use one password for everything. */
struct pkcs12 {
    struct entries *entries;
    const char *password, *key_password;
    /* Older tools encrypt with RC2. Its provider gets a library context of its own, which TLS never uses. */
    OSSL_LIB_CTX *library;
    OSSL_PROVIDER *standard, *legacy;
};

static void *pkcs12_decrypt(struct pkcs12 *p, const X509_ALGOR *cipher, const ASN1_OCTET_STRING *in,
                            const char *password, const ASN1_ITEM *type)
{
    const struct entries *e = p->entries;
    if (!cipher || !in) return NULL;
    if (!p->library && e->calls.OBJ_obj2nid(cipher->algorithm) != NID_pbes2) {
        p->library = e->calls.OSSL_LIB_CTX_new();
        if (!p->library) return NULL;
        p->standard = e->calls.OSSL_PROVIDER_load(p->library, "default");
        p->legacy = e->calls.OSSL_PROVIDER_load(p->library, "legacy");
    }

    uint8_t *plain = NULL;
    int n = 0;
    if (!e->calls.PKCS12_pbe_crypt_ex(cipher, password, password ? -1 : 0, e->o->ASN1_STRING_get0_data(in),
                                      e->o->ASN1_STRING_length(in), &plain, &n, 0, p->library, NULL))
        return NULL;
    const uint8_t *at = plain;
    void *value = e->calls.ASN1_item_d2i(NULL, &at, n, type);
    e->calls.CRYPTO_clear_free(plain, (size_t)n, __FILE__, __LINE__);
    return value;
}

static EVP_PKEY *pkcs12_unlock(struct pkcs12 *p, const PKCS12_SAFEBAG *bag)
{
    const struct entries *e = p->entries;
    const ASN1_ITEM *type = e->calls.PKCS8_PRIV_KEY_INFO_it();
    const X509_ALGOR *cipher;
    const ASN1_OCTET_STRING *locked;
    e->calls.X509_SIG_get0(e->calls.PKCS12_SAFEBAG_get0_pkcs8(bag), &cipher, &locked);
    void *info = pkcs12_decrypt(p, cipher, locked, p->password, type);
    if (!info && p->key_password) info = pkcs12_decrypt(p, cipher, locked, p->key_password, type);
    EVP_PKEY *key = info ? e->calls.EVP_PKCS82PKEY(info) : NULL;
    e->calls.ASN1_item_free(info, type);
    return key;
}

static bool bag_has(const struct entries *e, const PKCS12_SAFEBAG *bag, const char *oid)
{
    const void *attributes = e->calls.PKCS12_SAFEBAG_get0_attrs(bag);
    for (int i = 0; i < e->o->OPENSSL_sk_num(attributes); i++) {
        char text[64] = "";
        e->o->OBJ_obj2txt(text, sizeof text,
                          e->calls.X509_ATTRIBUTE_get0_object(e->o->OPENSSL_sk_value(attributes, i)), 1);
        if (strcmp(text, oid) == 0) return true;
    }
    return false;
}

/* OpenSSL's decoder has limited how deeply the bags are nested. */
static bool pkcs12_read_bags(struct pkcs12 *p, const void *bags)
{
    struct entries *e = p->entries;
    bool well = bags != NULL;
    for (int i = 0; well && i < e->o->OPENSSL_sk_num(bags); i++) {
        const PKCS12_SAFEBAG *bag = e->o->OPENSSL_sk_value(bags, i);
        int kind = e->calls.PKCS12_SAFEBAG_get_nid(bag);
        if (kind == NID_safeContentsBag) well = pkcs12_read_bags(p, e->calls.PKCS12_SAFEBAG_get0_safes(bag));
        else if (kind == NID_keyBag)
            entries_add_key(e, e->calls.EVP_PKCS82PKEY(e->calls.PKCS12_SAFEBAG_get0_p8inf(bag)));
        else if (kind == NID_pkcs8ShroudedKeyBag) entries_add_key(e, pkcs12_unlock(p, bag));
        else if (kind == NID_certBag && e->calls.PKCS12_SAFEBAG_get_bag_nid(bag) == NID_x509Certificate) {
            X509 *x = e->calls.PKCS12_SAFEBAG_get1_cert(bag);
            bool trusted = bag_has(e, bag, OID_JAVA_TRUSTED);
            entries_add(e, (struct entries_cert){x, .anchor = trusted || bag_has(e, bag, OID_LOCAL_KEY_ID),
                                                 .of_key = !trusted});
            well = x != NULL;
        }
    }
    return well;
}

static bool pkcs12_read_safe(struct pkcs12 *p, PKCS7 *safe)
{
    const struct entries *e = p->entries;
    const ASN1_ITEM *type = e->calls.PKCS12_SAFEBAGS_it();
    int kind = e->calls.OBJ_obj2nid(safe->type);
    if (kind != NID_pkcs7_data && kind != NID_pkcs7_encrypted) return true;
    if (!safe->d.ptr) return false;
    const PKCS7_ENC_CONTENT *locked = kind == NID_pkcs7_encrypted ? safe->d.encrypted->enc_data : NULL;
    void *bags = locked ? pkcs12_decrypt(p, locked->algorithm, locked->enc_data, p->password, type)
                        : e->calls.PKCS12_unpack_p7data(safe);
    bool well = pkcs12_read_bags(p, bags);
    e->calls.ASN1_item_free(bags, type);
    return well;
}

/* As in Java, the MAC must match only if there are both a MAC and a password. Tools encode an empty password
 * in two ways, which OpenSSL calls "" and NULL; the MAC tells which. */
static bool pkcs12_check_mac(struct pkcs12 *p, PKCS12 *file, const char *password)
{
    const struct entries *e = p->entries;
    p->password = password ? password : "";
    if (!e->calls.PKCS12_mac_present(file) || e->calls.PKCS12_verify_mac(file, p->password, -1)) return true;
    if (*p->password) return false;
    p->password = NULL;
    return !password || e->calls.PKCS12_verify_mac(file, NULL, 0);
}

/* Returns the fault, or NULL. */
static const char *pkcs12_read(struct entries *e, struct slice in, const char *password,
                               const char *key_password)
{
    const struct openssl *o = e->o;
    struct pkcs12 p = {.entries = e, .key_password = key_password};
    BIO *b = o->BIO_new_mem_buf(in.p, (int)in.n);
    PKCS12 *file = o->d2i_PKCS12_bio(b, NULL);
    void *safes =
        file && pkcs12_check_mac(&p, file, password) ? e->calls.PKCS12_unpack_authsafes(file) : NULL;
    bool well = safes != NULL;
    for (int i = 0; well && i < o->OPENSSL_sk_num(safes); i++)
        well = pkcs12_read_safe(&p, o->OPENSSL_sk_value(safes, i));
    const char *fault =
        p.library && !p.legacy
            ? "the password is wrong, or its cipher needs OpenSSL's legacy provider, which is not installed"
            : "the password is wrong, or the file is damaged";

    o->ERR_clear_error();
    if (p.legacy) e->calls.OSSL_PROVIDER_unload(p.legacy);
    if (p.standard) e->calls.OSSL_PROVIDER_unload(p.standard);
    if (p.library) e->calls.OSSL_LIB_CTX_free(p.library);
    e->calls.ASN1_item_free(safes, e->calls.PKCS12_AUTHSAFES_it());
    o->PKCS12_free(file);
    o->BIO_free(b);
    return well ? NULL : fault;
}

/* ---- JKS ----
 *   magic, version (2), count; each entry: tag (1 key, 2 certificate), alias, date
 *     key: length, EncryptedPrivateKeyInfo; count of certificates; each: type, length, DER
 *     certificate: type, length, DER
 *   then a SHA-1 over the password, "Mighty Aphrodite" and all before it */
struct cursor {
    const uint8_t *p, *end;
    bool bad;
};
static struct slice take(struct cursor *c, size_t n)
{
    if (c->bad || !c->p || (size_t)(c->end - c->p) < n) {
        c->bad = true;
        return (struct slice){0};
    }
    c->p += n;
    return slice_of(c->p - n, n);
}
static uint32_t take_u32(struct cursor *c)
{
    struct slice s = take(c, 4);
    return s.p ? load_be32(s.p) : 0;
}
static void skip_text(struct cursor *c)
{
    struct slice s = take(c, 2);
    if (s.p) take(c, load_be16(s.p));
}
static X509 *take_cert(const struct openssl *o, struct cursor *c)
{
    skip_text(c);
    struct slice der = take(c, take_u32(c));
    const uint8_t *p = der.p;
    X509 *cert = c->bad ? NULL : o->d2i_X509(NULL, &p, (long)der.n);
    c->bad = !cert;
    return cert;
}
/* The content of a DER element. */
static struct slice take_der(struct cursor *c, uint8_t tag)
{
    struct slice head = take(c, 2);
    if (!head.p || head.p[0] != tag) c->bad = true;
    size_t n = c->bad ? 0 : head.p[1];
    if (n > 0x84) c->bad = true;
    if (n >= 0x80 && !c->bad) {
        struct slice length = take(c, n - 0x80);
        n = 0;
        for (size_t i = 0; i < length.n; i++) n = n << 8 | length.p[i];
    }
    return take(c, n);
}
/* Java's own cipher: the key stream is SHA-1 of the password and what came before, from a salt on. */
static EVP_PKEY *jks_decrypt(const struct openssl *o, struct slice in, struct slice secret)
{
    /* SEQUENCE { SEQUENCE { OID, NULL }, OCTET STRING } */
    struct cursor c = {.p = in.p, .end = in.p + in.n};
    struct slice all = take_der(&c, 0x30);
    if (c.bad) return NULL;
    c = (struct cursor){.p = all.p, .end = all.p + all.n};
    take_der(&c, 0x30);
    struct slice body = take_der(&c, 0x04);
    if (c.bad || body.n < 41) return NULL;
    size_t secret_n = secret.n, n = body.n - 40;
    uint8_t *mix = xmalloc(secret_n + max_size(n, 20)), *plain = xmalloc(n), digest[20];
    unsigned digest_n;
    memcpy(mix, secret.p, secret_n);
    memcpy(digest, body.p, 20);
    for (size_t i = 0; i < n; i++) {
        if (i % 20 == 0) {
            memcpy(mix + secret_n, digest, 20);
            o->EVP_Digest(mix, secret_n + 20, digest, &digest_n, o->EVP_sha1(), NULL);
        }
        plain[i] = body.p[20 + i] ^ digest[i % 20];
    }
    memcpy(mix + secret_n, plain, n);
    o->EVP_Digest(mix, secret_n + n, digest, &digest_n, o->EVP_sha1(), NULL);
    const uint8_t *p = plain;
    EVP_PKEY *key =
        memcmp(digest, body.p + body.n - 20, 20) == 0 ? o->d2i_AutoPrivateKey(NULL, &p, (long)n) : NULL;
    o->OPENSSL_cleanse(mix, secret_n + n);
    o->OPENSSL_cleanse(plain, n);
    free(mix);
    free(plain);
    return key;
}

/* The cipher takes the password in UTF-16. Ours is in UTF-8, but Java reads the bytes of a properties file as
 * Latin-1, so a store that works there can have that reading as its password. */
static EVP_PKEY *jks_unlock(const struct entries *e, struct slice in, const char *password)
{
    EVP_PKEY *key = NULL;
    for (int latin = 0; latin < 2 && !key; latin++) {
        int n = 0; /* includes a terminator of two bytes */
        uint8_t *secret = (latin ? e->calls.OPENSSL_asc2uni
                                 : e->calls.OPENSSL_utf82uni)(password ? password : "", -1, NULL, &n);
        if (secret) key = jks_decrypt(e->o, in, slice_of(secret, (size_t)n - 2));
        e->calls.CRYPTO_clear_free(secret, (size_t)n, __FILE__, __LINE__);
    }
    return key;
}

static bool jks_read(struct entries *e, struct slice in, const char *password)
{
    struct cursor c = {.p = in.p + 8, .end = in.p + in.n};
    uint32_t count = take_u32(&c);
    for (uint32_t i = 0; i < count && !c.bad; i++) {
        uint32_t tag = take_u32(&c);
        skip_text(&c);
        take(&c, 8);
        if (tag == 1) {
            struct slice locked = take(&c, take_u32(&c));
            EVP_PKEY *key = c.bad ? NULL : jks_unlock(e, locked, password);
            entries_add_key(e, key);
            uint32_t certs = take_u32(&c);
            for (uint32_t k = 0; k < certs && !c.bad; k++)
                entries_add(e, (struct entries_cert){take_cert(e->o, &c), .anchor = k == 0,
                                                     .of_key = key != NULL, .key = key});
        } else if (tag == 2) entries_add(e, (struct entries_cert){take_cert(e->o, &c), .anchor = true});
        else c.bad = true;
    }
    return !c.bad;
}

/* ---- any format ---- */
int entries_read(struct entries *e, const struct openssl *o, struct slice bytes, const char *password,
                 const char *key_password, struct strbuf *why)
{
#define X(call) #call,
    static const char *const names[] = {ENTRIES_CALLS(X)};
#undef X
    *e = (struct entries){.o = o};
    int rc = os_library("libcrypto.so.3", "OpenSSL 3 (libssl3)", names, NELEMS(names), &e->calls, why);
    if (rc) return rc;

    const char *secret = key_password ? key_password : password, *fault;
    if (bytes.n > 12 && load_be32(bytes.p) == JKS_MAGIC)
        fault = jks_read(e, bytes, secret) ? NULL : "it is damaged";
    else if (bytes.n && bytes.p[0] == 0x30) fault = pkcs12_read(e, bytes, password, key_password);
    else if (pem_read(e, bytes, secret)) fault = NULL;
    else if (memmem(bytes.p, bytes.n, PEM_TRUSTED, strlen(PEM_TRUSTED)))
        fault = "it has a TRUSTED CERTIFICATE block; use a file with plain certificates";
    else fault = "one of its certificates is damaged";
    if (!fault && e->certs_n) return 0;
    strbuf_add_cstr(why, fault ? fault : "it contains no certificate (supported formats: PEM, PKCS12, JKS)");
    entries_fini(e);
    return ERR_INVALID_CONFIG;
}

static bool cert_is_of(const struct entries_cert *cert, const EVP_PKEY *key)
{
    return cert->of_key && (!cert->key || cert->key == key);
}

/* The key's own certificates may name an authority twice, as with cross-signing. Other entries only fill
 * gaps. */
static bool chain_needs(const struct entries *e, const EVP_PKEY *key, X509 *const *chain, int n,
                        const struct entries_cert *cert)
{
    if (n == 0) return e->calls.X509_check_private_key(cert->x509, key) == 1;
    const X509_NAME *subject = e->o->X509_get_subject_name(cert->x509);
    bool issuer = false;
    for (int i = 0; i < n; i++) {
        if (e->o->X509_cmp(chain[i], cert->x509) == 0) return false;
        if (!cert_is_of(cert, key) &&
            e->calls.X509_NAME_cmp(e->o->X509_get_subject_name(chain[i]), subject) == 0)
            return false;
        issuer |= e->calls.X509_NAME_cmp(e->calls.X509_get_issuer_name(chain[i]), subject) == 0;
    }
    return issuer;
}

static X509 *chain_next(const struct entries *e, const EVP_PKEY *key, X509 *const *chain, int n)
{
    X509 *other = NULL;
    for (int i = 0; i < e->certs_n; i++) {
        if (!chain_needs(e, key, chain, n, &e->certs[i])) continue;
        if (cert_is_of(&e->certs[i], key)) return e->certs[i].x509;
        if (!other) other = e->certs[i].x509;
    }
    return other;
}

int entries_chain(const struct entries *e, int key_index, X509 *chain[ENTRIES_CHAIN_MAX], struct strbuf *why)
{
    const EVP_PKEY *key = key_index < e->keys_n ? e->keys[key_index] : NULL;
    int n = 0;
    while (key && n < ENTRIES_CHAIN_MAX && (chain[n] = chain_next(e, key, chain, n)) != NULL) n++;
    if (n == 0)
        strbuf_add_cstr(why, key ? "the private key does not match any of the certificates"
                                 : "it contains no private key, or the key's password is wrong");
    return n;
}

bool entries_all_anchors(const struct entries *e)
{
    for (int i = 0; i < e->certs_n; i++) {
        bool anchor = e->certs[i].anchor;
        for (int k = 0; k < e->certs_n && !anchor; k++)
            anchor = e->certs[k].anchor && e->o->X509_cmp(e->certs[i].x509, e->certs[k].x509) == 0;
        if (!anchor) return false;
    }
    return true;
}
