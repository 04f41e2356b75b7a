/* Logins by SASL, seen from the server: what it accepts, and one client's conversation with it. No I/O and no
 * clock of its own.
 *
 * PLAIN (RFC 4616); SCRAM-SHA-256 and -512 (RFC 5802, 7677); AWS_MSK_IAM, a request to AWS signed by
 * Signature Version 4; OAUTHBEARER (RFC 7628) with such a request as its token, as Amazon MSK has it, or with
 * a JSON Web Token. */
#ifndef MOLDAU_SASL_H
#define MOLDAU_SASL_H

#include "auth/mechanism.h"
#include "aws/aws.h"
#include "base/map.h"
#include "tls/openssl.h"

#include <stdatomic.h>

struct jwks;
struct jwt_rules;
struct kerberos;
struct plain_user {
    char *name, *password;
};

/* What one listener accepts. Never changed once it is made, and shared by all shards; new rules take the
 * place of the old ones, which go when the last who holds them has let go. */
struct sasl_rules {
    atomic_int refs;
    struct openssl crypto;
    bool enabled[SASL_MECHANISMS_N];
    int64_t session_ms_max[SASL_MECHANISMS_N]; /* 0: no limit */
    size_t frame_max;                          /* until the client has logged in */
    struct plain_user *users;
    int users_n;
    struct aws_key *keys;
    int keys_n;
    struct jwt_rules *tokens;  /* what a JSON Web Token must be; NULL: they are not taken */
    struct kerberos *kerberos; /* whose tickets are taken; NULL: none */
    uint8_t decoy[32];         /* makes the salts of users that do not exist */
};
void sasl_rules_fini(struct sasl_rules *r);
struct sasl_rules *sasl_rules_hold(struct sasl_rules *r);
/* NULL is nothing. */
void sasl_rules_put(struct sasl_rules *r);
/* Whether a PLAIN user can log in. */
bool sasl_has_user(const struct sasl_rules *r, const char *name);

/* What a conversation asks of the world around it. */
struct sasl_world {
    /* token: user is a delegation token's id. False: there is no such user; out may then have the salt and
     * the iterations of another one, whose likes strangers are shown. */
    bool (*credential)(void *arg, enum sasl_mechanism m, struct slice user, bool token,
                       struct scram_credential *out);
    void *arg;
    const struct jwks *token_keys; /* NULL: there are none (yet) */
    const struct sasl_rules *access_keys; /* has the node's AWS keys; NULL: use the listener's rules */
    const char *cluster_arn;              /* may be NULL */
    int64_t now_ms;                /* wall clock */
    uint8_t nonce[18];
};

enum sasl_result { SASL_MORE, SASL_DONE, SASL_REFUSED };
struct sasl;
/* Holds the rules. */
struct sasl *sasl_new(struct sasl_rules *rules, enum sasl_mechanism m);
void sasl_free(struct sasl *s);
/* A step may take its time: not on a loop. */
bool sasl_blocks(const struct sasl *s);
/* One message of the client; what to answer goes to out. REFUSED: out holds the sentence for the client, and
 * why, which may be longer, what the log shall say; neither has a secret in it. */
enum sasl_result sasl_step(struct sasl *s, const struct sasl_world *w, struct slice in, struct strbuf *out,
                           struct strbuf *why) MUST_USE;
/* After SASL_DONE: "User:alice", "IAM:arn:aws:…"; and when the credential ends, 0: never. */
const char *sasl_principal(const struct sasl *s);
int64_t sasl_expires_ms(const struct sasl *s);
enum sasl_mechanism sasl_mechanism(const struct sasl *s);
/* Replaces *out, which is zeroed or holds an earlier proof. */
void sasl_proof_take(struct sasl *s, struct sasl_proof *out);
/* Advice for the client of a login that succeeded; "": there is none. */
const char *sasl_hint(const struct sasl *s);
/* By a delegation token. */
bool sasl_by_token(const struct sasl *s);
/* Why a token was refused, or "". Its client learns that in a challenge, and need not answer. */
const char *sasl_complaint(const struct sasl *s);
/* The last step's token names a key that is not among token_keys: it may have come since they were read. */
bool sasl_key_unknown(const struct sasl *s);
/* Undoes that step, so that its message can be tried again with other keys. */
void sasl_step_undo(struct sasl *s);

/* The keys that are kept of a salted password (RFC 5802, 3); each as long as the mechanism's digest. */
size_t scram_keys(const struct openssl *o, enum sasl_mechanism m, struct slice salted, uint8_t stored[64],
                  uint8_t server[64]);

#endif
