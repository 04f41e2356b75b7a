/* OAUTHBEARER (RFC 7628): one message with a token.
 *
 *   client   n,[a=NAME],^A auth=Bearer TOKEN ^A [EXTENSION=VALUE ^A]... ^A
 *   server   nothing, or {"status":"invalid_token"}, to which the client says ^A and is refused
 *
 * A token with dots is a JSON Web Token (jwt.h), one without a signed request of Amazon MSK's clients. */
#include "auth/jwt.h"
#include "auth/sasl_int.h"

#include <stdlib.h>

static bool begins(struct slice s, const char *with)
{
    for (size_t i = 0; with[i]; i++)
        if (i >= s.n || (s.p[i] | 0x20) != (with[i] | 0x20)) return false;
    return true;
}
/* name: in whose name it wants to act; empty: in its own. */
static bool read_message(struct slice in, struct strbuf *name, struct slice *token)
{
    struct slice header = text_take_until(&in, 1), how = text_take_until(&header, ','),
                 as = text_take_until(&header, ',');
    if (!slice_eq_cstr(how, "n") || header.n || (as.n && (as.n < 3 || memcmp(as.p, "a=", 2) != 0)))
        return false;
    if (as.n && !sasl_name_read(slice_of(as.p + 2, as.n - 2), name)) return false;
    while (in.n) {
        struct slice pair = text_take_until(&in, 1);
        if (!begins(pair, "auth=bearer ")) continue;
        *token = slice_of(pair.p + 12, pair.n - 12);
        while (token->n && *token->p == ' ') token->p++, token->n--;
        return token->n > 0;
    }
    return false;
}

static enum jwt_result take_jwt(struct sasl *s, const struct sasl_world *w, struct slice token,
                                struct slice as, struct strbuf *why)
{
    const struct sasl_rules *r = s->rules;
    struct jwt_bearer b = {0};
    struct strbuf p;
    if (!r->tokens) {
        strbuf_add_cstr(why,
                        "JSON Web Tokens are not accepted: sasl.oauthbearer.jwks.endpoint.url is not set");
        return JWT_REFUSED;
    }
    enum jwt_result got = jwt_check(&r->crypto, r->tokens, w->token_keys, token, w->now_ms, &b, why);
    s->key_unknown = got == JWT_KEY_UNKNOWN;
    if (got != JWT_GOOD) return got;
    if (as.n && !slice_eq_cstr(as, b.name)) {
        strbuf_printf(why, "%.100s requested a different authorization id", b.name);
        got = JWT_REFUSED;
    } else {
        strbuf_init(&p);
        strbuf_printf(&p, "User:%s", b.name);
        s->principal = p.s;
        s->expires_ms = b.expires_ms;
        s->proof.signer = b.signer;
    }
    free(b.name);
    return got;
}
static bool take_aws(struct sasl *s, const struct sasl_world *w, struct slice token, struct strbuf *why)
{
    struct strbuf url;
    strbuf_init(&url);
    bool well = base64_read(token, &url);
    if (!well) strbuf_add_cstr(why, "the token is not valid base64");
    well = well && aws_token_step(s, w, strbuf_slice(&url), why);
    strbuf_fini(&url);
    return well;
}
SASL_STEP(bearer_step)
{
    struct strbuf name;
    struct slice token;
    enum jwt_result got = JWT_REFUSED;
    if (s->step) { /* it was told, and has said that it knows */
        strbuf_add_slice(why, strbuf_slice(&s->complaint));
        strbuf_add_cstr(out, "Authentication failed during authentication due to invalid credentials with "
                             "SASL mechanism OAUTHBEARER");
        return SASL_REFUSED;
    }
    strbuf_init(&name);
    why = &s->complaint;
    strbuf_add_cstr(why, ": ");
    if (!read_message(in, &name, &token)) strbuf_add_cstr(why, "the message has no bearer token");
    else if (memchr(token.p, '.', token.n)) got = take_jwt(s, w, token, strbuf_slice(&name), why);
    else if (take_aws(s, w, token, why)) got = JWT_GOOD;
    strbuf_fini(&name);
    if (got == JWT_GOOD) return SASL_DONE;
    strbuf_printf(out, "{\"status\":\"%s\"}",
                  got == JWT_SCOPE_MISSING ? "insufficient_scope" : "invalid_token");
    return SASL_MORE;
}
