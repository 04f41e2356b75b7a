#include "client/security.h"
#include "auth/aws.h"
#include "auth/jaas.h"

#include <stdlib.h>
#include <strings.h>

struct settings {
    struct os *os;
    client_setting_cb *get;
    const void *arg;
    struct strbuf *why;
};
static const char *get(const struct settings *s, const char *name)
{
    return s->get(s->arg, name);
}
static int refuse(const struct settings *s, const char *text)
{
    strbuf_add_cstr(s->why, text);
    return ERR_INVALID_CONFIG;
}

static int tls(struct client_security *c, const struct settings *s)
{
    const char *check = get(s, "ssl.endpoint.identification.algorithm"),
               *verify = get(s, CLIENT_SECURITY_VERIFY);
    const struct tls_conf t = {
        .keystore = get(s, "ssl.keystore.location"),
        .keystore_password = get(s, "ssl.keystore.password"),
        .key_password = get(s, "ssl.key.password"),
        .chain = get(s, "ssl.keystore.certificate.chain"),
        .key = get(s, "ssl.keystore.key"),
        .truststore = get(s, "ssl.truststore.location"),
        .truststore_password = get(s, "ssl.truststore.password"),
        .trusted = get(s, "ssl.truststore.certificates"),
        .protocols = get(s, "ssl.enabled.protocols"),
        .ciphers = get(s, "ssl.cipher.suites"),
        .any_host = check && !*check,
        .any_server = verify && strcmp(verify, "false") == 0,
    };
    return tls_context_new(s->os, &t, false, &c->tls, s->why);
}

/* What is missing is told at once. */
static int aws_credentials(struct client_security *c, const struct settings *s, const struct jaas *j,
                           const char *text)
{
    struct aws_key k;
    struct aws_wish w;
    if (!aws_wish_read(j, &w, s->why)) return ERR_INVALID_CONFIG;
    int rc = aws_credentials_find(s->os, &w, &k, s->why);
    if (rc) return rc;
    aws_credentials_fini(&k);
    c->jaas = xstrdup(text ? text : "");
    const char *region = get(s, CLIENT_SECURITY_REGION);
    if (region) c->login.region = c->texts[3] = xstrdup(region);
    return 0;
}
static int sasl(struct client_security *c, const struct settings *s)
{
    const char *name = get(s, "sasl.mechanism"), *text = get(s, "sasl.jaas.config");
    struct jaas j = {0};
    if (!name) name = "GSSAPI";
    int m = sasl_mechanism_find(slice_cstr(name));
    if (m < 0 || m == SASL_OAUTHBEARER || m == SASL_GSSAPI) {
        strbuf_printf(
            s->why,
            "sasl.mechanism=%s is not supported; use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or AWS_MSK_IAM",
            name);
        return ERR_INVALID_CONFIG;
    }
    c->sasl = true;
    c->login.mechanism = (enum sasl_mechanism)m;
    int rc = openssl_load(&c->crypto, s->why);
    if (rc == 0 && text) rc = jaas_read(slice_cstr(text), &j, s->why);
    if (rc == 0 && m == SASL_AWS_MSK_IAM) rc = aws_credentials(c, s, &j, text);
    else if (rc == 0) {
        const char *user = jaas_option(&j, "username"), *password = jaas_option(&j, "password");
        const char *by_token = jaas_option(&j, "tokenauth");
        c->login.by_token = by_token && strcasecmp(by_token, "true") == 0;
        if (!user) user = get(s, "sasl.username");
        if (!password) password = get(s, "sasl.password");
        if (user && password) {
            c->login.user = c->texts[0] = xstrdup(user);
            c->login.password = c->texts[1] = xstrdup(password);
        } else
            rc = refuse(
                s,
                "sasl.jaas.config has no username and password: … required username=\"…\" password=\"…\";");
    }
    jaas_fini(&j);
    return rc;
}

int client_security_new(struct os *os, client_setting_cb *cb, const void *arg, struct client_security **out,
                        struct strbuf *why)
{
    const struct settings s = {os, cb, arg, why};
    const char *protocol = get(&s, "security.protocol");
    bool ssl = protocol && strcasestr(protocol, "SSL"),
         has_sasl = protocol && strncasecmp(protocol, "SASL_", 5) == 0;
    *out = NULL;
    if (!protocol || strcasecmp(protocol, "PLAINTEXT") == 0) return 0;
    if (strcasecmp(protocol, "SSL") != 0 && strcasecmp(protocol, "SASL_SSL") != 0 &&
        strcasecmp(protocol, "SASL_PLAINTEXT") != 0) {
        strbuf_printf(why, "security.protocol=%s: it must be one of PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL",
                      protocol);
        return ERR_INVALID_CONFIG;
    }
    struct client_security *c = xcalloc(1, sizeof *c);
    int rc = ssl ? tls(c, &s) : 0;
    if (rc == 0 && has_sasl) rc = sasl(c, &s);
    if (rc) client_security_free(c);
    else *out = c;
    return rc;
}
void client_security_free(struct client_security *c)
{
    if (!c) return;
    tls_context_put(c->tls);
    for (size_t i = 0; i < NELEMS(c->texts); i++) {
        if (c->texts[i]) explicit_bzero(c->texts[i], strlen(c->texts[i]));
        free(c->texts[i]);
    }
    if (c->jaas) explicit_bzero(c->jaas, strlen(c->jaas)); /* it may have a key */
    free(c->jaas);
    free(c);
}
