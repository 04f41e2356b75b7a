/* JSON Web Tokens (RFC 7519) as a login: what one must be, and whose it is. Decisions are those of Apache
 * Kafka's validators, of signed tokens and of unsecured ones. */
#ifndef MOLDAU_JWT_H
#define MOLDAU_JWT_H

#include "auth/jwks.h"

/* What a listener asks of a token. */
struct jwt_rules {
    /* Tokens without a signature are taken, and no others: for development. */
    bool unsecured;
    char *subject_claim, *scope_claim;
    char *issuer;                              /* NULL: any */
    char **audiences, **scopes;                /* one of these audiences; all of these scopes, if unsecured */
    int audiences_n, scopes_n;                 /* no audiences: the token must not have any either */
    bool any_audience;                         /* `aud` is not looked at */
    int64_t skew_ms;                           /* of the clocks */
    const char *wrong_issuer, *wrong_audience; /* the reasons to give; NULL names the broker's settings */
};
void jwt_rules_fini(struct jwt_rules *r);

struct jwt_bearer {
    char *name; /* on the heap */
    int64_t expires_ms;
    uint64_t signer; /* the key's fingerprint; 0: the token is unsecured */
};
enum jwt_result { JWT_GOOD, JWT_REFUSED, JWT_SCOPE_MISSING, JWT_KEY_UNKNOWN };
/* keys: NULL if there are none yet. Fills out if the token is good; else why says what is wrong, without the
 * token. KEY_UNKNOWN: it may be good if its key has come since the keys were read. */
enum jwt_result jwt_check(const struct openssl *o, const struct jwt_rules *r, const struct jwks *keys,
                          struct slice token, int64_t now_ms, struct jwt_bearer *out,
                          struct strbuf *why) MUST_USE;

#endif
