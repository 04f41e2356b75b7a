#include "server/listener_settings.h"
#include "auth/jaas_file.h"
#include "auth/sasl.h"
#include "conf/conf_guard.h"
#include "conf/conf_listener.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

static void lower_add(struct strbuf *out, const char *text)
{
    for (; *text; text++) strbuf_add_char(out, (char)tolower((unsigned char)*text));
}

void listener_setting_name(struct strbuf *out, const char *listener, const char *mechanism, enum conf_id id)
{
    strbuf_add_cstr(out, "listener.name.");
    lower_add(out, listener);
    if (mechanism) {
        strbuf_add_char(out, '.');
        lower_add(out, mechanism);
    }
    strbuf_printf(out, ".%s", conf_def(id)->name);
}

const char *listener_client_auth(const struct conf *c, const char *listener)
{
    struct strbuf name = {0};
    enum conf_security security;
    listener_setting_name(&name, listener, NULL, CONF_SSL_CLIENT_AUTH);
    bool exempt = conf_security_of(c, listener, false, &security) == 0 && security == CONF_SASL_SSL &&
                  !conf_extra(c, name.s);
    strbuf_fini(&name);
    return exempt ? "none" : conf_listener_str(c, listener, NULL, CONF_SSL_CLIENT_AUTH);
}

static bool listener_has_own(const struct conf *c, const char *listener, enum conf_id id)
{
    struct strbuf name = {0};
    listener_setting_name(&name, listener, NULL, id);
    const char *text = conf_extra(c, name.s);
    strbuf_fini(&name);
    return text && *text;
}

const char *listener_setting(const struct conf *c, const char *listener, const char *mechanism,
                             enum conf_id id)
{
    static const enum conf_id rivals[][2] = {
        {CONF_SSL_TRUSTSTORE_LOCATION, CONF_SSL_TRUSTSTORE_CERTIFICATES},
        {CONF_SSL_KEYSTORE_LOCATION, CONF_SSL_KEYSTORE_KEY},
        {CONF_SSL_KEYSTORE_LOCATION, CONF_SSL_KEYSTORE_CERTIFICATE_CHAIN},
    };
    for (size_t i = 0; i < NELEMS(rivals); i++)
        for (int k = 0; k < 2; k++)
            if (rivals[i][k] == id && listener_has_own(c, listener, rivals[i][!k]) &&
                !listener_has_own(c, listener, id))
                return NULL;
    return conf_listener_str(c, listener, mechanism, id);
}

bool listener_enables(const struct conf *c, const char *listener, const char *mechanism)
{
    const char *p = conf_listener_str(c, listener, NULL, CONF_SASL_ENABLED_MECHANISMS);
    for (; p && *(p += strspn(p, ", ")); p += strcspn(p, ", "))
        if (sasl_mechanism_find(slice_of(p, strcspn(p, ", "))) == sasl_mechanism_find(slice_cstr(mechanism)))
            return true;
    return false;
}

static bool token_setting_given(const struct conf *c, const char *listener, enum conf_id id)
{
    const char *text = conf_listener_str(c, listener, "OAUTHBEARER", id);
    return text && *text;
}

bool listener_skips_tokens(const struct conf *c, const char *listener)
{
    return listener_enables(c, listener, "OAUTHBEARER") &&
           strchr(conf_listener_str(c, listener, NULL, CONF_SASL_ENABLED_MECHANISMS), ',') &&
           !conf_has(c, CONF_MOLDAU_IAM_CREDENTIALS_FILE) &&
           !token_setting_given(c, listener, CONF_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL) &&
           !token_setting_given(c, listener, CONF_SASL_SERVER_CALLBACK_HANDLER_CLASS) &&
           strcmp(conf_str(c, CONF_SASL_MECHANISM_INTER_BROKER_PROTOCOL), "OAUTHBEARER") != 0 &&
           strcmp(conf_str(c, CONF_SASL_MECHANISM_CONTROLLER_PROTOCOL), "OAUTHBEARER") != 0;
}

void listener_advise_tokens(struct strbuf *out, const char *listener)
{
    strbuf_printf(out,
                  "listener %s: OAUTHBEARER has no credentials to check: set moldau.iam.credentials.file or "
                  "sasl.oauthbearer.jwks.endpoint.url. To let anyone log in with an unsigned token, as "
                  "Apache Kafka does, set ",
                  listener);
    listener_setting_name(out, listener, "OAUTHBEARER", CONF_SASL_SERVER_CALLBACK_HANDLER_CLASS);
    strbuf_add_cstr(out, "=org.apache.kafka.common.security.oauthbearer.internals.unsecured."
                         "OAuthBearerUnsecuredValidatorCallbackHandler");
}

static void listener_take_logins(struct conf *c, const char *listener, const struct jaas_file *f,
                                 struct strbuf *warnings, struct strbuf *errors)
{
    struct strbuf own = {0};
    enum conf_security security;
    if (conf_security_of(c, listener, false, &security) || security == CONF_PLAINTEXT || security == CONF_SSL)
        return;
    lower_add(&own, listener);
    strbuf_add_cstr(&own, ".KafkaServer");
    const char *section = jaas_file_has(f, own.s) ? own.s : "KafkaServer";
    for (int m = 0; m < SASL_MECHANISMS_N; m++) {
        const char *mechanism = sasl_mechanism_name((enum sasl_mechanism)m);
        struct strbuf name = {0}, login = {0};
        listener_setting_name(&name, listener, mechanism, CONF_SASL_JAAS_CONFIG);
        bool applies = !conf_extra(c, name.s) && jaas_file_login(f, section, mechanism, &login);
        if (applies && !conf_listener_str(c, listener, mechanism, CONF_SASL_JAAS_CONFIG)) {
            if (conf_set(c, strbuf_slice(&name), strbuf_slice(&login), CONF_LAYER_STATIC, warnings))
                strbuf_add_char(warnings, '\n');
        } else if (applies && listener_enables(c, listener, mechanism) &&
                   !strstr(strbuf_cstr(errors), name.s))
            strbuf_printf(
                errors,
                "sasl.jaas.config without a mechanism's prefix overrides %s of the JAAS file, although "
                "Apache Kafka would ignore it; remove it, or write it as %s\n",
                section, name.s);
        if (login.n) explicit_bzero(login.s, login.n);
        strbuf_fini(&login);
        strbuf_fini(&name);
    }
    strbuf_fini(&own);
}

int listeners_take_jaas_file(struct conf *c, struct strbuf *warnings, struct strbuf *errors)
{
    size_t errors_before = errors->n;
    struct jaas_file f;
    size_t n;
    const struct slice *controllers = conf_list(c, CONF_CONTROLLER_LISTENER_NAMES, &n);
    /* A broker logs in at this listener without having it. */
    char *controller = n ? xstrndup(controllers[0].p, controllers[0].n) : NULL;
    if (jaas_file_load(&f, warnings)) strbuf_add_char(warnings, '\n');
    for (size_t i = 0; i < c->listeners_n; i++)
        listener_take_logins(c, c->listeners[i].name, &f, warnings, errors);
    if (controller) listener_take_logins(c, controller, &f, warnings, errors);
    jaas_file_fini(&f);
    free(controller);
    return errors->n > errors_before ? ERR_INVALID_CONFIG : 0;
}

void listener_setting_warn(const struct conf *c, const char *name, bool running, struct strbuf *warnings)
{
    const struct conf_def *d = conf_def_prefixed(slice_cstr(name));
    if (!d) return;
    if (conf_prefix_is_ignored(c, slice_cstr(name), warnings)) strbuf_add_char(warnings, '\n');
    else if (running && (d->id == CONF_SSL_PRINCIPAL_MAPPING_RULES || strstr(d->name, ".jwks.endpoint.")))
        strbuf_printf(warnings, "%s takes effect at the next start\n", name);
}

void listeners_warn(const struct conf *c, struct strbuf *warnings)
{
    for (size_t i = 0; i < c->listeners_n; i++) {
        const char *name = c->listeners[i].name,
                   *written = conf_listener_str(c, name, NULL, CONF_SSL_CLIENT_AUTH);
        enum conf_security security = c->listeners[i].security;
        if ((security == CONF_SASL_PLAINTEXT || security == CONF_SASL_SSL) &&
            listener_skips_tokens(c, name)) {
            listener_advise_tokens(warnings, name);
            strbuf_add_char(warnings, '\n');
        }
        if (strcmp(written, listener_client_auth(c, name)) == 0) continue;
        strbuf_printf(warnings,
                      "ssl.client.auth=%s does not apply to the SASL_SSL listener %s, whose clients need no "
                      "certificate; to apply it, add ",
                      written, name);
        listener_setting_name(warnings, name, NULL, CONF_SSL_CLIENT_AUTH);
        strbuf_printf(warnings, "=%s\n", written);
    }
    for (size_t i = 0; i < c->extras_n; i++)
        if (conf_extra(c, c->extras[i].name)) listener_setting_warn(c, c->extras[i].name, false, warnings);
}
