/* Assertions (RFC 7523), with which a client proves its identity to a token endpoint without a shared secret.
 */
#include "auth/aws_login.h"
#include "libs/jansson.h"
#include "auth/oauth.h"
#include "base/props.h"
#include "tls/pem.h"

#include <stdio.h>
#include <strings.h>

#define PREFIX "sasl.oauthbearer.assertion."
#define FILE_BYTES_MAX (1 << 20)
#define SIGNATURE_BYTES_MAX 2048
#define P256_BYTES 32

static int file_read(struct os *os, const char *path, struct strbuf *out, struct strbuf *why)
{
    int rc = os_read_file(os, path, FILE_BYTES_MAX, out);
    if (rc) strbuf_printf(why, "cannot read %s: %s", path, os_why());
    return rc;
}

static void text_set(json_t *object, const char *name, const char *value)
{
    if (value) json_object_set_new(object, name, json_string(value));
}

/* The template's members replace those of the settings; the times and the id replace the template's. */
static int parts_build(struct os *os, const struct setting_source *s, const char *algorithm, int64_t now_ms,
                       json_t *header, json_t *payload, struct strbuf *why)
{
    const char *path = settings_text(s, PREFIX "template.file"),
               *unique = settings_text(s, PREFIX "claim.jti.include");
    struct strbuf text = {0};
    json_t *template = NULL;
    int rc = path ? file_read(os, path, &text, why) : 0;
    if (rc == 0 && path && !(template = jansson_read(strbuf_slice(&text), why))) {
        strbuf_printf(why, " in %s", path);
        rc = ERR_INVALID_CONFIG;
    }
    text_set(payload, "aud", settings_text(s, PREFIX "claim.aud"));
    text_set(payload, "iss", settings_text(s, PREFIX "claim.iss"));
    text_set(payload, "sub", settings_text(s, PREFIX "claim.sub"));
    if (template) {
        json_object_update(header, json_object_get(template, "header"));
        json_object_update(payload, json_object_get(template, "payload"));
    }
    text_set(header, "alg", algorithm);
    text_set(header, "typ", "JWT");
    int64_t now = now_ms / 1000;
    json_object_set_new(payload, "iat", json_integer(now));
    json_object_set_new(payload, "exp",
                        json_integer(now + (int64_t)settings_number(s, PREFIX "claim.exp.seconds", 300)));
    json_object_set_new(payload, "nbf",
                        json_integer(now - (int64_t)settings_number(s, PREFIX "claim.nbf.seconds", 60)));
    if (unique && strcasecmp(unique, "true") == 0) {
        uint64_t random[2];
        char id[33];
        os_entropy(os, random, sizeof random);
        snprintf(id, sizeof id, "%016llx%016llx", (unsigned long long)random[0],
                 (unsigned long long)random[1]);
        text_set(payload, "jti", id);
    }
    json_decref(template);
    strbuf_fini(&text);
    return rc;
}

static void part_add(const json_t *part, struct strbuf *out)
{
    size_t n = json_dumpb(part, NULL, 0, JSON_COMPACT);
    char *text = xmalloc(n + 1);
    aws_token_add(out, slice_of(text, json_dumpb(part, text, n, JSON_COMPACT)));
    free(text);
}

/* OpenSSL returns a sequence of two integers in DER; a JSON Web Signature has both at a fixed width. */
static bool ecdsa_unwrap(uint8_t *signature, size_t *n)
{
    uint8_t plain[2 * P256_BYTES] = {0};
    size_t at = 2;
    for (size_t half = 1; half <= 2; half++) {
        if (at + 2 > *n || at + 2 + signature[at + 1] > *n) return false;
        size_t bytes = signature[at + 1];
        at += 2;
        if (bytes == P256_BYTES + 1 && signature[at] == 0) at++, bytes--;
        if (bytes > P256_BYTES) return false;
        memcpy(plain + half * P256_BYTES - bytes, signature + at, bytes);
        at += bytes;
    }
    memcpy(signature, plain, *n = sizeof plain);
    return true;
}

static EVP_PKEY *key_parse(const struct openssl *o, struct slice text, const char *passphrase)
{
    struct strbuf tidy = {0};
    (void)pem_tidy(text, &tidy);
    BIO *b = o->BIO_new_mem_buf(strbuf_cstr(&tidy), (int)tidy.n);
    EVP_PKEY *key =
        o->PEM_read_bio_PrivateKey(b, NULL, NULL, (void *)(uintptr_t)(passphrase ? passphrase : ""));
    o->BIO_free(b);
    if (tidy.n) explicit_bzero(tidy.s, tidy.n);
    strbuf_fini(&tidy);
    return key;
}

/* Appends the signature of what out holds from position from on. */
static int sign(struct os *os, const struct setting_source *s, bool elliptic, struct strbuf *out, size_t from,
                struct strbuf *why)
{
    const char *path = settings_text(s, PREFIX "private.key.file");
    struct openssl o;
    struct strbuf text = {0};
    uint8_t signature[SIGNATURE_BYTES_MAX];
    size_t n = sizeof signature;
    int rc = openssl_load(&o, why);
    if (rc == 0) rc = file_read(os, path, &text, why);
    if (rc == 0) {
        EVP_PKEY *key = key_parse(&o, strbuf_slice(&text), settings_text(s, PREFIX "private.key.passphrase"));
        EVP_MD_CTX *context = o.EVP_MD_CTX_new();
        bool done =
            key && (o.EVP_PKEY_get_bits(key) == 8 * P256_BYTES) == elliptic &&
            o.EVP_DigestSignInit(context, NULL, o.EVP_sha256(), NULL, key) == 1 &&
            o.EVP_DigestSign(context, signature, &n, (const uint8_t *)out->s + from, out->n - from) == 1 &&
            (!elliptic || ecdsa_unwrap(signature, &n));
        if (!key) strbuf_printf(why, "%s holds no private key in PEM, or its passphrase is wrong", path);
        else if (!done) strbuf_printf(why, "the key in %s does not fit " PREFIX "algorithm", path);
        rc = done ? 0 : ERR_INVALID_CONFIG;
        o.EVP_MD_CTX_free(context);
        o.EVP_PKEY_free(key);
        o.ERR_clear_error();
    }
    if (rc == 0) {
        strbuf_add_char(out, '.');
        aws_token_add(out, slice_of(signature, n));
    }
    if (text.n) explicit_bzero(text.s, text.n);
    strbuf_fini(&text);
    return rc;
}

int oauth_assertion(struct os *os, const struct setting_source *s, int64_t now_ms, struct strbuf *out,
                    struct strbuf *why)
{
    const char *path = settings_text(s, PREFIX "file"), *algorithm = settings_text(s, PREFIX "algorithm");
    bool elliptic = algorithm && strcasecmp(algorithm, "ES256") == 0;
    size_t from = out->n;
    int rc;
    if (path) {
        struct strbuf text = {0};
        if ((rc = file_read(os, path, &text, why)) == 0)
            strbuf_add_slice(out, java_trim(strbuf_slice(&text)));
        strbuf_fini(&text);
        return rc;
    }
    json_t *header = json_object(), *payload = json_object();
    rc = parts_build(os, s, elliptic ? "ES256" : "RS256", now_ms, header, payload, why);
    if (rc == 0) {
        part_add(header, out);
        strbuf_add_char(out, '.');
        part_add(payload, out);
        rc = sign(os, s, elliptic, out, from, why);
    }
    json_decref(header);
    json_decref(payload);
    return rc;
}
