/* Gets the token with which a client logs in by OAUTHBEARER, from the settings of Java's clients. */
#ifndef MOLDAU_OAUTH_H
#define MOLDAU_OAUTH_H

#include "auth/jaas.h"
#include "auth/settings.h"
#include "os/os.h"
#include "tls/openssl.h"

enum oauth_source {
    OAUTH_AWS,       /* a request signed with AWS credentials, as Amazon MSK takes it */
    OAUTH_FILE,      /* sasl.oauthbearer.token.endpoint.url is a file: URL */
    OAUTH_SERVER,    /* it is an identity provider's token endpoint */
    OAUTH_UNSECURED, /* an unsigned token, made from the options of sasl.jaas.config */
};
#define OAUTH_NO_SOURCE "OAUTHBEARER has no source of tokens"
/* Finds the source that the settings name, without I/O. Returns ERR_INVALID_CONFIG with why if they are
 * incomplete, or name a Java class that moldau does not know. */
int oauth_source_find(const struct setting_source *s, const struct jaas *j, enum oauth_source *out,
                      struct strbuf *why) MUST_USE;

struct oauth_token {
    struct strbuf text;
    int64_t expires_ms; /* wall clock */
};
/* Gets a token from any source but OAUTH_AWS. Blocks. The reason for a failure holds no secret. */
int oauth_token_get(struct os *os, const struct setting_source *s, const struct jaas *j,
                    enum oauth_source source, int64_t now_ms, struct oauth_token *out,
                    struct strbuf *why) MUST_USE;
/* Wipes the token. */
void oauth_token_fini(struct oauth_token *t);

/* Appends the assertion (RFC 7523) that sasl.oauthbearer.assertion.* describe: the contents of a file, or a
 * JSON Web Token signed with a private key. Blocks. */
int oauth_assertion(struct os *os, const struct setting_source *s, int64_t now_ms, struct strbuf *out,
                    struct strbuf *why) MUST_USE;

#endif
