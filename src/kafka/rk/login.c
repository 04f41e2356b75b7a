#include "rk/login.h"
#include "auth/kerberos_client.h"
#include "auth/oauth.h"
#include "base/err.h"
#include "os/blocking.h"

#include <strings.h>

#define UNKNOWN_LIFE_MS 300000 /* of a token that does not say when it expires */
#define EXTENSION "extension_"

static int jaas_of(const struct properties *p, struct jaas *out, struct strbuf *why)
{
    const char *text = properties_get(p, "sasl.jaas.config");
    *out = (struct jaas){0};
    return text && *text ? jaas_read(slice_cstr(text), out, why) : 0;
}

enum rk_login rk_login_of(const struct properties *p)
{
    const char *protocol = properties_get(p, "security.protocol"),
               *jaas = properties_get(p, "sasl.jaas.config"),
               *mechanism = properties_get(p, "sasl.mechanism"),
               *handler = properties_get(p, "sasl.login.callback.handler.class");
    if (mechanism && strcmp(mechanism, "AWS_MSK_IAM") == 0) return RK_LOGIN_IAM;
    if (!mechanism) mechanism = properties_get(p, "sasl.mechanisms");
    if (!protocol || strncasecmp(protocol, "SASL_", 5) != 0) return RK_LOGIN_NATIVE;
    if (!mechanism || strcasecmp(mechanism, "GSSAPI") == 0)
        return jaas && strstr(jaas, "Krb5LoginModule") && !properties_get(p, "sasl.kerberos.keytab")
                   ? RK_LOGIN_KERBEROS
                   : RK_LOGIN_NATIVE;
    if (strcasecmp(mechanism, "OAUTHBEARER") != 0 || properties_get(p, "sasl.oauthbearer.method") ||
        properties_flag(p, "enable.sasl.oauthbearer.unsecure.jwt", false))
        return RK_LOGIN_NATIVE;
    return handler && strstr(handler, ".IAMOAuthBearerLoginCallbackHandler") ? RK_LOGIN_IAM : RK_LOGIN_TOKEN;
}

/* ---- tokens ---- */
static int token_get(const struct properties *p, const struct jaas *j, struct oauth_token *out,
                     struct strbuf *why)
{
    const struct setting_source settings = {properties_setting, p};
    enum oauth_source source;
    int64_t now_ms = os_now_wall_ms();
    int rc = oauth_source_find(&settings, j, &source, why);
    if (rc == 0 && source == OAUTH_AWS) { /* the file was changed to that while the client ran */
        strbuf_add_cstr(why, "a change to AWS credentials needs a restart");
        rc = ERR_INVALID_CONFIG;
    }
    if (rc == 0) rc = oauth_token_get(NULL, &settings, j, source, now_ms, out, why);
    if (rc == 0 && (!out->expires_ms || out->expires_ms == now_ms))
        out->expires_ms = now_ms + UNKNOWN_LIFE_MS;
    return rc;
}

static void token_give(rd_kafka_t *rk, const struct jaas *j, const struct oauth_token *t, struct strbuf *why)
{
    const char **extensions = xcalloc(2 * (size_t)j->options_n + 1, sizeof *extensions);
    size_t n = 0;
    char error[256];
    for (int i = 0; i < j->options_n; i++) {
        if (strncmp(j->options[i].name, EXTENSION, strlen(EXTENSION)) != 0) continue;
        extensions[n++] = j->options[i].name + strlen(EXTENSION);
        extensions[n++] = j->options[i].value;
    }
    if (rd_kafka_oauthbearer_set_token(rk, t->text.s, t->expires_ms, "moldau", extensions, n, error,
                                       sizeof error))
        strbuf_add_cstr(why, error);
    free((void *)extensions);
}

void rk_token_delay(rd_kafka_t *rk, const char *why)
{
    struct strbuf text = {0};
    strbuf_printf(&text, RK_TOKEN_DELAYED "%s", why);
    rd_kafka_oauthbearer_set_token_failure(rk, text.s);
    strbuf_fini(&text);
}

void rk_login_token(rd_kafka_t *rk, const struct properties *p)
{
    struct jaas j;
    struct oauth_token t = {0};
    struct strbuf why = {0};
    if (jaas_of(p, &j, &why) == 0 && token_get(p, &j, &t, &why) == 0) token_give(rk, &j, &t, &why);
    if (why.n) rk_token_delay(rk, why.s);
    oauth_token_fini(&t);
    jaas_fini(&j);
    strbuf_fini(&why);
}

/* ---- tickets ---- */
/* Each thread has its own, so that renewing them cannot disturb the login of another. */
static _Thread_local struct {
    struct kerberos_client *client;
    int64_t due_ms;
} tickets;

static int tickets_get(const struct jaas *j, struct kerberos_client **out, int64_t *life_ms,
                       struct strbuf *why)
{
    int rc = kerberos_client_new(j, out, why);
    if (rc) return rc;
    rc = kerberos_client_renew(*out, life_ms, why);
    if (rc) kerberos_client_free(*out);
    return rc;
}

/* After a failure the old tickets stay; once they have expired, librdkafka reports the failed login. */
void rk_login_tickets(const struct properties *p)
{
    struct jaas j;
    struct strbuf ignored = {0};
    struct kerberos_client *fresh;
    int64_t now_ms = os_now_wall_ms(), life_ms;
    if (now_ms < tickets.due_ms) return;
    if (jaas_of(p, &j, &ignored) == 0 && tickets_get(&j, &fresh, &life_ms, &ignored) == 0) {
        kerberos_client_lend(fresh);
        kerberos_client_free(tickets.client);
        tickets.client = fresh;
        tickets.due_ms = now_ms + life_ms / 2;
    }
    jaas_fini(&j);
    strbuf_fini(&ignored);
}

void rk_login_thread_end(void)
{
    kerberos_client_free(tickets.client);
    tickets.client = NULL;
}

int rk_login_check(const struct properties *p, enum rk_login kind, struct strbuf *why)
{
    struct jaas j;
    struct oauth_token t = {0};
    struct kerberos_client *k;
    int64_t life_ms;
    int rc = jaas_of(p, &j, why);
    if (rc == 0 && kind == RK_LOGIN_TOKEN) rc = token_get(p, &j, &t, why);
    if (rc == 0 && kind == RK_LOGIN_KERBEROS && (rc = tickets_get(&j, &k, &life_ms, why)) == 0)
        kerberos_client_free(k);
    oauth_token_fini(&t);
    jaas_fini(&j);
    return rc ? ERR_INVALID_CONFIG : 0;
}
