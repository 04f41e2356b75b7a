#include "watchers/client_profile.h"
#include "cli/tools.h"

#define PEM_BYTES_MAX (1 << 20)

static int pem_set(struct properties *to, const char *name, const char *path, struct strbuf *why)
{
    struct strbuf text;
    strbuf_init(&text);
    int rc = os_read_file(NULL, path, PEM_BYTES_MAX, &text);
    if (rc) strbuf_printf(why, "%s cannot be read: %s", path, os_why());
    else properties_set(to, name, strbuf_cstr(&text));
    strbuf_fini(&text);
    return rc;
}
static int tls_set(struct properties *to, const struct lag_tls *t, struct strbuf *why)
{
    int rc = 0;
    if (*t->cafile) properties_set(to, "ssl.truststore.location", t->cafile);
    if (t->noverify) properties_set(to, CLIENT_SECURITY_VERIFY, "false");
    if (t->certificate) rc = pem_set(to, "ssl.keystore.certificate.chain", t->certfile, why);
    return rc || !t->certificate ? rc : pem_set(to, "ssl.keystore.key", t->keyfile, why);
}
static int iam_set(struct properties *to, const struct lag_iam *iam, struct strbuf *why)
{
    struct strbuf jaas;
    if (*iam->role_arn) {
        strbuf_printf(why, "[iam.%s] role-arn is not supported; use a profile with the role's credentials",
                      iam->name);
        return ERR_INVALID_CONFIG;
    }
    strbuf_init(&jaas);
    strbuf_add_cstr(&jaas, "software.amazon.msk.auth.iam.IAMLoginModule required");
    if (*iam->profile) {
        strbuf_add_cstr(&jaas, " awsProfileName=");
        strbuf_add_json(&jaas, slice_cstr(iam->profile));
    }
    strbuf_add_char(&jaas, ';');
    properties_set(to, CLIENT_SECURITY_REGION, iam->region);
    properties_set(to, "sasl.mechanism", "AWS_MSK_IAM");
    properties_set(to, "sasl.jaas.config", strbuf_cstr(&jaas));
    strbuf_fini(&jaas);
    return 0;
}

int client_profile_security(const struct lag_client_profile *p, struct client_security **out,
                            struct strbuf *why)
{
    struct properties s = {0};
    int rc = 0;
    bool login = p->sasl || p->iam;
    *out = NULL;
    if (*p->command_config) rc = properties_file(&s, p->command_config, why);
    else if (p->tls || login)
        properties_set(&s, "security.protocol", !p->tls ? "SASL_PLAINTEXT" : login ? "SASL_SSL" : "SSL");
    if (rc == 0 && p->tls) rc = tls_set(&s, p->tls, why);
    if (rc == 0 && p->sasl) {
        properties_set(&s, "sasl.mechanism", p->sasl->mechanism);
        properties_set(&s, "sasl.username", p->sasl->username);
        properties_set(&s, "sasl.password", p->sasl->password);
    }
    if (rc == 0 && p->iam) rc = iam_set(&s, p->iam, why);
    if (rc == 0) rc = client_security_new(NULL, tool_setting, &s, out, why);
    properties_free(&s);
    return rc;
}
