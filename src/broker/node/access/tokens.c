#include "access/tokens.h"
#include "auth/sasl.h"
#include "base/base64.h"
#include "base/hash.h"
#include "base/logline.h"

#include <stdlib.h>

#define ITERATIONS 4096

int tokens_check(const struct conf *c, struct strbuf *why)
{
    struct openssl o;
    return conf_str(c, CONF_DELEGATION_TOKEN_SECRET_KEY) ? openssl_load(&o, why) : 0;
}
void tokens_init(struct tokens *t, const struct conf *c, uint64_t seed, struct os *os)
{
    struct strbuf why;
    const char *secret = conf_str(c, CONF_DELEGATION_TOKEN_SECRET_KEY);
    *t = (struct tokens){.on = secret && *secret, .seed = seed};
    map_init(&t->by_id);
    map_init(&t->by_hmac);
    if (!t->on) return;
    t->secret = slice_cstr(secret);
    os_entropy(os, t->salt_key, sizeof t->salt_key);
    strbuf_init(&why);
    t->crypto = xmalloc(sizeof *t->crypto);
    t->on = openssl_load(t->crypto, &why) == 0;
    strbuf_fini(&why);
}

static uint64_t hash(const struct tokens *t, struct slice key)
{
    return hash_bytes(t->seed, key.p, key.n);
}
static bool eq_id(const void *v, const void *id)
{
    return slice_eq(((const struct token *)v)->is.token_id, *(const struct slice *)id);
}
static bool eq_hmac(const void *v, const void *hmac)
{
    return memcmp(((const struct token *)v)->hmac, hmac, TOKEN_HMAC_BYTES) == 0;
}
struct token *tokens_find(const struct tokens *t, struct slice id)
{
    return map_get(&t->by_id, hash(t, id), &id, eq_id);
}
struct token *tokens_by_hmac(const struct tokens *t, struct slice hmac)
{
    return hmac.n == TOKEN_HMAC_BYTES ? map_get(&t->by_hmac, hash(t, hmac), hmac.p, eq_hmac) : NULL;
}

static void token_free(const struct tokens *t, struct token *k)
{
    arena_fini(&k->mem);
    t->crypto->OPENSSL_cleanse(k, sizeof *k);
    free(k);
}
void tokens_fini(struct tokens *t)
{
    MAP_FOREACH(it, struct token, k, &t->by_id) token_free(t, k);
    map_fini(&t->by_id);
    map_fini(&t->by_hmac);
    free(t->crypto);
}

void tokens_hmac(const struct tokens *t, struct slice id, uint8_t out[TOKEN_HMAC_BYTES])
{
    unsigned n;
    t->crypto->HMAC(t->crypto->EVP_sha512(), t->secret.p, (int)t->secret.n, id.p, id.n, out, &n);
}
void tokens_changed(struct tokens *t, const struct image *im, struct slice id)
{
    if (!t->on) return;
    struct token *k = map_del(&t->by_id, hash(t, id), &id, eq_id);
    const struct image_fact *f = image_fact(im, IMAGE_TOKEN, id);
    if (k) {
        map_del(&t->by_hmac, hash(t, slice_of(k->hmac, TOKEN_HMAC_BYTES)), k->hmac, eq_hmac);
        token_free(t, k);
    }
    if (!f) return;
    k = xcalloc(1, sizeof *k);
    arena_init(&k->mem);
    struct kp_reader in = kp_reader_of(arena_slice_dup(&k->mem, image_fact_record(f)));
    (void)kp_read_uvarint(&in), (void)kp_read_uvarint(&in);
    int16_t version = (int16_t)kp_read_uvarint(&in);
    if (kp_delegation_token_record_read(&in, &k->mem, version, &k->is)) { /* the image has judged it */
        token_free(t, k);
        return;
    }
    tokens_hmac(t, k->is.token_id, k->hmac);
    map_put(&t->by_id, hash(t, k->is.token_id), k);
    map_put(&t->by_hmac, hash(t, slice_of(k->hmac, TOKEN_HMAC_BYTES)), k);
}

void token_credential(const struct tokens *t, struct token *k, enum sasl_mechanism m,
                      struct scram_credential *out)
{
    const struct openssl *o = t->crypto;
    bool small = m == SASL_SCRAM_SHA_256;
    struct token_login *l = &k->logins[!small];
    size_t n = small ? 32 : 64;
    if (!l->made) {
        const EVP_MD *md = small ? o->EVP_sha256() : o->EVP_sha512();
        struct strbuf password; /* as it is told to people */
        uint8_t salted[64];
        unsigned salt_n;
        strbuf_init(&password);
        base64_add(&password, k->hmac, sizeof k->hmac);
        o->HMAC(o->EVP_sha256(), t->salt_key, sizeof t->salt_key, k->is.token_id.p, k->is.token_id.n, l->salt,
                &salt_n);
        o->PKCS5_PBKDF2_HMAC(password.s, (int)password.n, l->salt, TOKEN_SALT_BYTES, ITERATIONS, md, (int)n,
                             salted);
        scram_keys(o, m, slice_of(salted, n), l->stored_key, l->server_key);
        o->OPENSSL_cleanse(password.s, password.n);
        o->OPENSSL_cleanse(salted, sizeof salted);
        strbuf_fini(&password);
        l->made = true;
    }
    *out = (struct scram_credential){
        .salt = slice_of(l->salt, TOKEN_SALT_BYTES),
        .stored_key = slice_of(l->stored_key, n),
        .server_key = slice_of(l->server_key, n),
        .iterations = ITERATIONS,
        .owner = k->is.owner,
        .expires_ms = min_i64(k->is.expiration_timestamp, k->is.max_timestamp),
    };
}
