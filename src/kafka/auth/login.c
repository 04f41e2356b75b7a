#include "auth/login.h"
#include "base/text.h"
#include "auth/aws_login.h"
#include "auth/kerberos_client.h"
#include "auth/sasl_int.h"

#include <stdlib.h>

#define ITERATIONS_MIN 4096
#define ITERATIONS_MAX 10000000 /* a server may not keep us busy for ever */

struct login_run {
    const struct openssl *o;
    struct login_conf conf;
    char *host;
    int step;
    bool over;
    struct strbuf first, nonce;
    uint8_t signature[64]; /* that the server has to know */
    size_t digest_n;
};

void login_conf_fini(struct login_conf *c)
{
    char *texts[] = {c->user, c->password, c->token, c->region, c->extensions};
    for (size_t i = 0; i < NELEMS(texts); i++) {
        if (texts[i]) explicit_bzero(texts[i], strlen(texts[i]));
        free(texts[i]);
    }
    kerberos_login_free(c->kerberos);
    *c = (struct login_conf){0};
}

struct login_run *login_run_new(struct login_conf *conf, const char *host)
{
    struct login_run *l = xcalloc(1, sizeof *l);
    *l = (struct login_run){.o = &l->conf.crypto, .conf = *conf, .host = xstrdup(host)};
    *conf = (struct login_conf){0};
    strbuf_init(&l->first);
    strbuf_init(&l->nonce);
    return l;
}
void login_run_free(struct login_run *l)
{
    if (!l) return;
    strbuf_fini(&l->first);
    strbuf_fini(&l->nonce);
    login_conf_fini(&l->conf);
    free(l->host);
    free(l);
}
enum sasl_mechanism login_run_mechanism(const struct login_run *l)
{
    return l->conf.mechanism;
}
bool login_run_over(const struct login_run *l)
{
    return l->over;
}

/* ---- SCRAM ---- */
static void add_name(struct strbuf *b, const char *s)
{
    for (; *s; s++) {
        if (*s == ',') strbuf_add_cstr(b, "=2C");
        else if (*s == '=') strbuf_add_cstr(b, "=3D");
        else strbuf_add_char(b, *s);
    }
}
/* The value of x= in a message of such parts, null if there is none. */
static struct slice part(struct slice in, char name)
{
    for (size_t i = 0; i + 1 < in.n; i++) {
        size_t n = 0;
        while (i + n < in.n && in.p[i + n] != ',') n++;
        if (in.p[i] == name && in.p[i + 1] == '=') return slice_of(in.p + i + 2, n - 2);
        i += n;
    }
    return (struct slice){0};
}
static int scram_proof(struct login_run *l, struct slice in, struct strbuf *out, struct strbuf *why)
{
    const struct openssl *o = l->o;
    const struct login_conf *c = &l->conf;
    const EVP_MD *md = c->mechanism == SASL_SCRAM_SHA_256 ? o->EVP_sha256() : o->EVP_sha512();
    struct slice nonce = part(in, 'r'), salt64 = part(in, 's'), times = part(in, 'i');
    struct strbuf salt, said;
    uint8_t salted[64], stored[64], server[64], client[64], proof[64];
    unsigned n = c->mechanism == SASL_SCRAM_SHA_256 ? 32 : 64;
    int64_t iterations;
    if (!text_i64(times, &iterations)) iterations = 0;
    strbuf_init(&salt);
    bool well = nonce.n > l->nonce.n && memcmp(nonce.p, l->nonce.s, l->nonce.n) == 0 &&
                iterations >= ITERATIONS_MIN && iterations <= ITERATIONS_MAX && salt64.n &&
                base64_read(salt64, &salt);
    if (!well) {
        strbuf_fini(&salt);
        strbuf_add_cstr(why,
                        "the server's SCRAM challenge is malformed, or asks for fewer than 4096 iterations");
        return ERR_FORMAT;
    }
    o->PKCS5_PBKDF2_HMAC(c->password, (int)strlen(c->password), (const uint8_t *)salt.s, (int)salt.n,
                         (int)iterations, md, (int)n, salted);
    strbuf_fini(&salt);
    l->digest_n = scram_keys(o, c->mechanism, slice_of(salted, n), stored, server);
    strbuf_init(&said);
    size_t from = out->n;
    strbuf_printf(out, "c=biws,r=%.*s", (int)nonce.n, (const char *)nonce.p);
    strbuf_add_slice(&said, strbuf_slice(&l->first));
    strbuf_add_char(&said, ',');
    strbuf_add_slice(&said, in);
    strbuf_add_char(&said, ',');
    strbuf_add(&said, out->s + from, out->n - from);
    o->HMAC(md, salted, (int)n, (const uint8_t *)"Client Key", 10, client, &n);
    o->HMAC(md, stored, (int)n, (const uint8_t *)said.s, said.n, proof, &n);
    o->HMAC(md, server, (int)n, (const uint8_t *)said.s, said.n, l->signature, &n);
    for (unsigned i = 0; i < n; i++) proof[i] ^= client[i];
    strbuf_add_cstr(out, ",p=");
    base64_add(out, proof, n);
    strbuf_fini(&said);
    o->OPENSSL_cleanse(salted, sizeof salted);
    o->OPENSSL_cleanse(client, sizeof client);
    return 0;
}
static int scram(struct login_run *l, const struct sasl_world *w, struct slice in, struct strbuf *out,
                 struct strbuf *why)
{
    struct strbuf signature;
    if (l->step == 0) {
        strbuf_add_cstr(&l->first, "n=");
        add_name(&l->first, l->conf.user);
        base64_add(&l->nonce, w->nonce, sizeof w->nonce);
        strbuf_printf(&l->first, ",r=%s%s", l->nonce.s, l->conf.by_token ? ",tokenauth=true" : "");
        strbuf_printf(out, "n,,%s", l->first.s);
        return 0;
    }
    if (l->step == 1) return scram_proof(l, in, out, why);
    strbuf_init(&signature);
    struct slice v = part(in, 'v');
    bool well = v.n && base64_read(v, &signature) &&
                secret_eq(l->o, strbuf_slice(&signature), slice_of(l->signature, l->digest_n));
    strbuf_fini(&signature);
    l->over = well;
    if (!well) strbuf_add_cstr(why, "the server failed to prove that it knows the password");
    return well ? 0 : ERR_FORMAT;
}

static int aws(struct login_run *l, const struct sasl_world *w, struct strbuf *out, struct strbuf *why)
{
    const struct login_conf *c = &l->conf;
    const struct aws_key k = {.id = c->user, .secret = c->password, .token = c->token};
    struct aws_request q;
    if (!c->region) {
        strbuf_printf(why, "%s does not contain an AWS region: set AWS_REGION", l->host);
        return ERR_INVALID_CONFIG;
    }
    if (c->mechanism == SASL_OAUTHBEARER) {
        aws_token_make(l->o, &k, c->region, w->now_ms, out);
        return 0;
    }
    aws_request_init(&q);
    aws_request_make(l->o, &q, &k, c->region, l->host, w->now_ms);
    aws_write_json(&q, out);
    aws_request_fini(&q);
    return 0;
}

/* RFC 7628. A server that refuses the token sends an error, and the reason once that is acknowledged. */
static int bearer(struct login_run *l, const struct sasl_world *w, struct slice in, struct strbuf *out,
                  struct strbuf *why)
{
    int rc = 0;
    if (l->step == 0) {
        strbuf_add_cstr(out, "n,,\1auth=Bearer ");
        if (l->conf.user) rc = aws(l, w, out, why);
        else strbuf_add_cstr(out, l->conf.token);
        strbuf_printf(out, "\1%s\1", l->conf.extensions ? l->conf.extensions : "");
    } else if (l->step > 1) {
        strbuf_add_cstr(why, "the server refused the token");
        rc = ERR_FORMAT;
    } else if (in.n) strbuf_add_char(out, 1);
    else l->over = true;
    return rc;
}

int login_run_step(struct login_run *l, const struct sasl_world *w, struct slice in, struct strbuf *out,
                   struct strbuf *why)
{
    const struct login_conf *c = &l->conf;
    int rc = 0;
    if (c->mechanism == SASL_SCRAM_SHA_256 || c->mechanism == SASL_SCRAM_SHA_512)
        rc = scram(l, w, in, out, why);
    else if (c->mechanism == SASL_OAUTHBEARER) rc = bearer(l, w, in, out, why);
    else if (c->mechanism == SASL_GSSAPI) rc = kerberos_login_step(c->kerberos, in, out, &l->over, why);
    else if (l->step) l->over = true;
    else if (c->mechanism == SASL_PLAIN) {
        strbuf_add_char(out, 0);
        strbuf_add_cstr(out, c->user);
        strbuf_add_char(out, 0);
        strbuf_add_cstr(out, c->password);
    } else rc = aws(l, w, out, why);
    l->step++;
    return rc;
}
