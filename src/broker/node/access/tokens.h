/* Delegation tokens (KIP-48) as a shard knows them: what the metadata says of each, and what follows from the
 * secret that signs them. Without delegation.token.secret.key there are none. */
#ifndef MOLDAU_TOKENS_H
#define MOLDAU_TOKENS_H

#include "auth/mechanism.h"
#include "base/arena.h"
#include "conf/conf.h"
#include "ctl/image.h"
#include "kp/delegation_token_record.h"
#include "shard/shard.h"

#define TOKEN_HMAC_BYTES 64
#define TOKEN_SALT_BYTES 32
struct token {
    struct arena mem;
    struct kp_delegation_token_record is; /* principals as "User:alice" */
    uint8_t hmac[TOKEN_HMAC_BYTES];       /* who knows it may log in */
    /* What SCRAM keeps of it, with SHA-256 and SHA-512; made at the first login, which takes some
     * milliseconds. */
    struct token_login {
        bool made;
        uint8_t salt[TOKEN_SALT_BYTES], stored_key[64], server_key[64];
    } logins[2];
};
struct tokens {
    bool on;
    struct slice secret; /* conf's */
    struct openssl *crypto;
    uint8_t salt_key[32];
    uint64_t seed;
    struct map by_id, by_hmac;
    struct timer sweep;
};
/* ERR_NOENT and why: they are on, and OpenSSL is not there. */
int tokens_check(const struct conf *c, struct strbuf *why) MUST_USE;
/* After that check. */
void tokens_init(struct tokens *t, const struct conf *c, uint64_t seed, struct os *os);
void tokens_fini(struct tokens *t);
/* The image's token with this id came, changed or went. */
void tokens_changed(struct tokens *t, const struct image *im, struct slice id);
/* Borrowed until the next change; NULL: there is none. */
struct token *tokens_find(const struct tokens *t, struct slice id);
struct token *tokens_by_hmac(const struct tokens *t, struct slice hmac);
static inline bool token_expired(const struct token *k, int64_t now_ms)
{
    return k->is.max_timestamp < now_ms || k->is.expiration_timestamp < now_ms;
}
void tokens_hmac(const struct tokens *t, struct slice id, uint8_t out[TOKEN_HMAC_BYTES]);
/* The credential of its login; borrowed like the token. */
void token_credential(const struct tokens *t, struct token *k, enum sasl_mechanism m,
                      struct scram_credential *out);

#endif
