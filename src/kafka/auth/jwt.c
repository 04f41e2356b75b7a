/* HEADER.CLAIMS.SIGNATURE, each base64 as URLs have it; the signature is over the text before it.
 *
 *   1. Nothing of the claims is believed before the signature is checked.
 *   2. The algorithm's kind of key is the key's own: a token cannot choose how a key is used. */
#include "auth/jwt.h"
#include "auth/sasl_int.h"

#include <openssl/rsa.h>
#include <stdlib.h>
#include <strings.h>

#define TRIES_MAX 8 /* keys, for a token that names none */
#define SCOPES_MAX 256
#define SECONDS_MAX 253402300799.0 /* the year 9999 */

void jwt_rules_fini(struct jwt_rules *r)
{
    for (int i = 0; i < r->audiences_n; i++) free(r->audiences[i]);
    for (int i = 0; i < r->scopes_n; i++) free(r->scopes[i]);
    free(r->audiences);
    free(r->scopes);
    free(r->subject_claim);
    free(r->scope_claim);
    free(r->issuer);
    *r = (struct jwt_rules){0};
}

/* ---- signatures ---- */
static const struct algorithm {
    char name[6];
    int digest, coordinate_bytes; /* 0: RSA */
    bool pss;
} algorithms[] = {
    {"RS256", 256, 0, false},  {"RS384", 384, 0, false},  {"RS512", 512, 0, false},
    {"PS256", 256, 0, true},   {"PS384", 384, 0, true},   {"PS512", 512, 0, true},
    {"ES256", 256, 32, false}, {"ES384", 384, 48, false}, {"ES512", 512, 66, false},
};
static const struct algorithm *algorithm_find(const char *name)
{
    for (size_t i = 0; i < NELEMS(algorithms); i++)
        if (strcmp(algorithms[i].name, name) == 0) return &algorithms[i];
    return NULL;
}

/* One number of an ECDSA signature in DER: no zero bytes in front but one where it would look negative. */
static size_t der_number(uint8_t *to, const uint8_t *p, size_t n)
{
    while (n > 1 && *p == 0) p++, n--;
    size_t pad = *p >> 7;
    to[0] = 2;
    to[1] = (uint8_t)(n + pad);
    to[2] = 0;
    memcpy(to + 2 + pad, p, n);
    return 2 + pad + n;
}
/* Both numbers side by side, as tokens have them, to what OpenSSL reads. */
static struct slice der_signature(struct slice raw, uint8_t out[3 + 2 * 69])
{
    uint8_t body[2 * 69];
    size_t n = der_number(body, raw.p, raw.n / 2), head = 2;
    n += der_number(body + n, raw.p + raw.n / 2, raw.n / 2);
    out[0] = 0x30;
    out[1] = (uint8_t)n;
    if (n > 127) out[1] = 0x81, out[2] = (uint8_t)n, head = 3;
    memcpy(out + head, body, n);
    return slice_of(out, head + n);
}
static bool signed_by(const struct openssl *o, const struct algorithm *a, const struct jwk *k,
                      struct slice text, struct slice signature)
{
    uint8_t der[3 + 2 * 69];
    const EVP_MD *md = a->digest == 256   ? o->EVP_sha256()
                       : a->digest == 384 ? o->EVP_sha384()
                                          : o->EVP_sha512();
    EVP_PKEY_CTX *how;
    if (a->coordinate_bytes) {
        if (signature.n != 2 * (size_t)a->coordinate_bytes) return false;
        signature = der_signature(signature, der);
    }
    EVP_MD_CTX *c = o->EVP_MD_CTX_new();
    bool well = c && o->EVP_DigestVerifyInit(c, &how, md, NULL, k->key) == 1;
    if (well && a->pss)
        well = o->EVP_PKEY_CTX_set_rsa_padding(how, RSA_PKCS1_PSS_PADDING) == 1 &&
               o->EVP_PKEY_CTX_set_rsa_pss_saltlen(how, RSA_PSS_SALTLEN_DIGEST) == 1;
    well = well && o->EVP_DigestVerify(c, signature.p, signature.n, text.p, text.n) == 1;
    o->EVP_MD_CTX_free(c);
    o->ERR_clear_error();
    return well;
}

/* ---- parts ---- */
struct parts {
    struct slice header, claims, text, signature; /* text: what is signed; the others are decoded */
    struct strbuf bytes[3];
};
static bool split(struct slice token, struct parts *p)
{
    struct slice part[3];
    for (int i = 0; i < 3; i++) {
        const uint8_t *dot = token.n ? memchr(token.p, '.', token.n) : NULL;
        if ((dot != NULL) != (i < 2)) return false;
        size_t n = dot ? (size_t)(dot - token.p) : token.n;
        part[i] = slice_of(token.p, n);
        if (!base64_read(part[i], &p->bytes[i])) return false;
        token = slice_of(token.p + n + (dot != NULL), token.n - n - (dot != NULL));
    }
    p->text = slice_of(part[0].p, part[0].n + 1 + part[1].n);
    p->header = strbuf_slice(&p->bytes[0]);
    p->claims = strbuf_slice(&p->bytes[1]);
    p->signature = strbuf_slice(&p->bytes[2]);
    return true;
}

static const char *string_member(const json_t *o, const char *name)
{
    const json_t *v = json_object_get(o, name);
    return json_is_string(v) ? json_string_value(v) : NULL;
}
/* Of those that fit, the one that the token names, or else each. */
static enum jwt_result check_signature(const struct openssl *o, const json_t *header, const struct jwks *keys,
                                       const struct parts *p, uint64_t *signer, struct strbuf *why)
{
    const char *name = string_member(header, "alg"), *id = string_member(header, "kid");
    const struct algorithm *a = name ? algorithm_find(name) : NULL;
    int fit = 0;
    if (!a || json_object_get(header, "crit")) {
        strbuf_printf(why, "tokens signed with %.20s are not accepted",
                      !a ? (name ? name : "nothing") : "critical rules");
        return JWT_REFUSED;
    }
    for (int i = 0; keys && i < keys->n && fit < TRIES_MAX; i++) {
        const struct jwk *k = &keys->v[i];
        if (k->coordinate_bytes != a->coordinate_bytes || (id && (!k->id || strcmp(k->id, id) != 0)) ||
            (k->algorithm && strcmp(k->algorithm, a->name) != 0))
            continue;
        fit++;
        *signer = k->fingerprint;
        if (signed_by(o, a, k, p->text, p->signature)) return JWT_GOOD;
    }
    if (fit) strbuf_add_cstr(why, "the signature does not match the key");
    else if (id) strbuf_printf(why, "no key for %s named %.100s is known", a->name, id);
    else strbuf_printf(why, "no key for %s is known", a->name);
    return fit || !id ? JWT_REFUSED : JWT_KEY_UNKNOWN;
}

/* ---- claims ---- */
/* Without blanks around it, as Java trims; empty: it is blank or no text. */
static struct slice text_of(const json_t *v)
{
    struct slice s =
        json_is_string(v) ? slice_of(json_string_value(v), json_string_length(v)) : (struct slice){0};
    while (s.n && *s.p <= ' ') s.p++, s.n--;
    while (s.n && s.p[s.n - 1] <= ' ') s.n--;
    return s;
}
/* A claim that is a text or an array of them, one by one. */
struct several {
    const json_t *v;
    size_t n, i;
};
static struct several several(const json_t *v)
{
    return (struct several){v, json_is_array(v) ? json_array_size(v) : json_is_string(v) ? 1 : 0, 0};
}
static const json_t *several_next(struct several *s)
{
    if (s->i == s->n) return NULL;
    const json_t *v = json_is_array(s->v) ? json_array_get(s->v, s->i) : s->v;
    s->i++;
    return v;
}

/* A time in seconds; -1: there is none; -2: it is no time. */
static double seconds(const json_t *claims, const char *name)
{
    const json_t *v = json_object_get(claims, name);
    if (!v) return -1;
    double s = json_is_number(v) ? json_number_value(v) : -2;
    return s >= 0 && s <= SECONDS_MAX ? s : -2;
}
static const char *wrong_times(const struct jwt_rules *r, const json_t *claims, int64_t now_ms,
                               int64_t *expires_ms)
{
    double exp = seconds(claims, "exp"), iat = seconds(claims, "iat"), nbf = seconds(claims, "nbf");
    if (exp == -2 || iat == -2 || nbf == -2) return "exp, iat or nbf is not a time";
    if (exp == -1) return "it has no exp";
    if (iat == -1 && !r->unsecured) return "it has no iat";
    int64_t exp_ms = (int64_t)(exp * 1000), iat_ms = (int64_t)(iat * 1000), nbf_ms = (int64_t)(nbf * 1000);
    if (now_ms - r->skew_ms >= exp_ms) return "it has expired";
    if (r->unsecured) {
        if (iat >= 0 && iat_ms > now_ms + r->skew_ms)
            return "its issue time is in the future: check the clocks";
        if (exp_ms <= iat_ms) return "it expires before it is issued";
    } else {
        if (nbf >= 0 && now_ms + r->skew_ms < nbf_ms) return "it is not valid yet: check the clocks";
        if (exp_ms < iat_ms || exp_ms < nbf_ms) return "it expires before it becomes valid";
    }
    *expires_ms = exp_ms;
    return NULL;
}

static bool among(char *const *v, int n, struct slice s)
{
    for (int i = 0; i < n; i++)
        if (slice_eq_cstr(s, v[i])) return true;
    return false;
}
static const char *wrong_audience(const struct jwt_rules *r, const json_t *claims)
{
    const json_t *v = json_object_get(claims, "aud"), *one;
    struct several s = several(v);
    bool named = false;
    if (!v) return r->audiences_n ? "it has no aud" : NULL;
    while ((one = several_next(&s)) != NULL) {
        if (!json_is_string(one)) return "aud is not a string";
        named |=
            among(r->audiences, r->audiences_n, slice_of(json_string_value(one), json_string_length(one)));
    }
    if (named) return NULL;
    return r->wrong_audience ? r->wrong_audience : "its aud is not in sasl.oauthbearer.expected.audience";
}
/* Signed: each says something, and none twice. Unsecured: all that are asked for are there. */
static bool scope_there(const struct jwt_rules *r, const json_t *claims, struct slice wanted, int *times)
{
    struct several s = several(json_object_get(claims, r->scope_claim));
    const json_t *one;
    while ((one = several_next(&s)) != NULL) *times += slice_eq(text_of(one), wanted);
    return *times > 0;
}
static const char *wrong_scopes(const struct jwt_rules *r, const json_t *claims)
{
    struct several s = several(json_object_get(claims, r->scope_claim));
    const json_t *one;
    if (s.n > SCOPES_MAX) return "it has too many scopes";
    while ((one = several_next(&s)) != NULL) {
        int times = 0;
        struct slice scope = text_of(one);
        if (!scope.n) return "a scope is empty or not a string";
        if (scope_there(r, claims, scope, &times) && times > 1) return "a scope appears twice";
    }
    return NULL;
}
static const char *missing_scope(const struct jwt_rules *r, const json_t *claims)
{
    for (int i = 0; i < r->scopes_n; i++) {
        int times = 0;
        if (!scope_there(r, claims, slice_cstr(r->scopes[i]), &times)) return r->scopes[i];
    }
    return NULL;
}

static enum jwt_result check_claims(const struct jwt_rules *r, uint64_t signer, const json_t *claims,
                                    int64_t now_ms, struct jwt_bearer *out, struct strbuf *why)
{
    int64_t expires_ms = 0;
    struct slice name = text_of(json_object_get(claims, r->subject_claim));
    const char *issuer = string_member(claims, "iss"), *wrong = wrong_times(r, claims, now_ms, &expires_ms),
               *missing = r->unsecured ? missing_scope(r, claims) : NULL;
    if (!wrong && !r->unsecured) {
        if (r->issuer && (!issuer || strcmp(issuer, r->issuer) != 0))
            wrong = r->wrong_issuer ? r->wrong_issuer : "its iss is not sasl.oauthbearer.expected.issuer";
        if (!wrong && !r->any_audience) wrong = wrong_audience(r, claims);
        if (!wrong) wrong = wrong_scopes(r, claims);
    }
    if (wrong)
        strbuf_printf(why, "the token of %.*s: %s", (int)min_size(name.n, 100), (const char *)name.p, wrong);
    else if (!name.n) strbuf_printf(why, "the token has no subject claim: %.100s", r->subject_claim);
    else if (missing) strbuf_printf(why, "the token lacks the scope %.100s", missing);
    else {
        *out = (struct jwt_bearer){xstrndup(name.p, name.n), expires_ms, signer};
        return JWT_GOOD;
    }
    return missing && !wrong && name.n ? JWT_SCOPE_MISSING : JWT_REFUSED;
}

static enum jwt_result check_parts(const struct openssl *o, const struct jwt_rules *r,
                                   const struct jwks *keys, const struct parts *p, int64_t now_ms,
                                   struct jwt_bearer *out, struct strbuf *why)
{
    struct strbuf what;
    strbuf_init(&what);
    uint64_t signer = 0;
    json_t *header = jansson_read(p->header, &what), *claims = NULL;
    enum jwt_result got = json_is_object(header) ? JWT_GOOD : JWT_REFUSED;
    const char *algorithm = got == JWT_GOOD ? string_member(header, "alg") : NULL;
    if (got != JWT_GOOD) strbuf_add_cstr(why, "the token has no header");
    else if (!r->unsecured) got = check_signature(o, header, keys, p, &signer, why);
    else if (!algorithm || strcmp(algorithm, "none") != 0 || p->signature.n) {
        strbuf_add_cstr(why, "only unsigned tokens are accepted here");
        got = JWT_REFUSED;
    }
    if (got == JWT_GOOD) claims = jansson_read(p->claims, &what);
    if (got == JWT_GOOD && !json_is_object(claims)) {
        strbuf_add_cstr(why, "the token has no claims");
        got = JWT_REFUSED;
    }
    if (got == JWT_GOOD) got = check_claims(r, signer, claims, now_ms, out, why);
    json_decref(header);
    json_decref(claims);
    strbuf_fini(&what);
    return got;
}
enum jwt_result jwt_check(const struct openssl *o, const struct jwt_rules *r, const struct jwks *keys,
                          struct slice token, int64_t now_ms, struct jwt_bearer *out, struct strbuf *why)
{
    struct parts p;
    enum jwt_result got = JWT_REFUSED;
    for (int i = 0; i < 3; i++) strbuf_init(&p.bytes[i]);
    if (split(token, &p)) got = check_parts(o, r, keys, &p, now_ms, out, why);
    else strbuf_add_cstr(why, "it is not a JSON Web Token");
    for (int i = 0; i < 3; i++) strbuf_fini(&p.bytes[i]);
    return got;
}
