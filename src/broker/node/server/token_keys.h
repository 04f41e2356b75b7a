/* JSON Web Tokens at a listener: what its settings ask of them, and the keys that sign them, from
 * sasl.oauthbearer.jwks.endpoint.url. */
#ifndef MOLDAU_TOKEN_KEYS_H
#define MOLDAU_TOKEN_KEYS_H

#include "auth/sasl.h"
#include "conf/conf.h"
#include "net/net.h"

/* Fills r->tokens if the listener takes such tokens. No I/O but the loading of the JSON library. */
int token_rules(const struct conf *c, const char *listener, struct sasl_rules *r,
                struct strbuf *why) MUST_USE;

/* The keys are read at the start, when refresh.ms have passed, soon after a token has named one that is not
 * there, and after a failure with growing pauses, on the pool; those of a file when it has changed. Old keys
 * hold until new ones are read. */
struct token_keys;
/* Blocks: reads them first. *out stays NULL if the rules need none. A file that cannot be read is an error; a
 * server that does not answer is asked again, and until then nobody logs in with a token. */
int token_keys_open(struct os *os, const struct conf *c, const struct net_listener *l,
                    const struct sasl_rules *r, struct token_keys **out, struct strbuf *why) MUST_USE;
/* Fails where token_keys_open would, but asks no server. Blocks. */
int token_keys_check(struct os *os, const struct conf *c, const struct net_listener *l,
                     const struct sasl_rules *r, struct strbuf *why) MUST_USE;
/* Held for the caller; NULL if there are none. k may be NULL here and below. */
struct jwks *token_keys_now(const struct token_keys *k);
/* On shard 0: from now on they are kept fresh on every shard. */
void token_keys_start(struct token_keys *k, struct shard *s);
/* On shard 0: somebody needs a key that is not there. */
void token_keys_ask(struct token_keys *k);
/* After the loop and the pool have ended. */
void token_keys_free(struct token_keys *k);

#endif
