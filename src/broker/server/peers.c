#include "server/peers.h"

#include <stdlib.h>

struct peer {
    const struct conf *c;
    const char *listener;
    enum conf_security security;
    const char *mechanism;
};

/* Java's names of a client's settings, from where a broker has them. */
static const char *setting(const void *arg, const char *name)
{
    static const struct {
        const char *name;
        enum conf_id id;
    } ssl[] = {
        {"ssl.keystore.location", CONF_SSL_KEYSTORE_LOCATION},
        {"ssl.keystore.password", CONF_SSL_KEYSTORE_PASSWORD},
        {"ssl.key.password", CONF_SSL_KEY_PASSWORD},
        {"ssl.keystore.certificate.chain", CONF_SSL_KEYSTORE_CERTIFICATE_CHAIN},
        {"ssl.keystore.key", CONF_SSL_KEYSTORE_KEY},
        {"ssl.truststore.location", CONF_SSL_TRUSTSTORE_LOCATION},
        {"ssl.truststore.password", CONF_SSL_TRUSTSTORE_PASSWORD},
        {"ssl.truststore.certificates", CONF_SSL_TRUSTSTORE_CERTIFICATES},
        {"ssl.enabled.protocols", CONF_SSL_ENABLED_PROTOCOLS},
        {"ssl.cipher.suites", CONF_SSL_CIPHER_SUITES},
        {"ssl.endpoint.identification.algorithm", CONF_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM},
    };
    const struct peer *p = arg;
    if (strcmp(name, "security.protocol") == 0) return conf_security_name(p->security);
    if (strcmp(name, "sasl.mechanism") == 0) return p->mechanism;
    if (strcmp(name, "sasl.jaas.config") == 0)
        return conf_listener_str(p->c, p->listener, p->mechanism, CONF_SASL_JAAS_CONFIG);
    for (size_t i = 0; i < NELEMS(ssl); i++)
        if (strcmp(name, ssl[i].name) == 0) return conf_listener_str(p->c, p->listener, NULL, ssl[i].id);
    return NULL;
}

static int open_one(struct os *os, const struct peer *p, const char *whom, struct client_security **out,
                    struct strbuf *why)
{
    struct strbuf fault;
    strbuf_init(&fault);
    int rc = client_security_new(os, setting, p, out, &fault);
    if (rc)
        strbuf_printf(why, "cannot connect to other %s through listener %s: %s", whom, p->listener,
                      strbuf_cstr(&fault));
    strbuf_fini(&fault);
    return rc;
}

int peers_security(struct os *os, const struct conf *c, struct client_security **brokers,
                   struct client_security **controllers, struct strbuf *why)
{
    size_t n;
    const struct slice *names = conf_list(c, CONF_CONTROLLER_LISTENER_NAMES, &n);
    struct peer p = {.c = c, .mechanism = conf_str(c, CONF_SASL_MECHANISM_INTER_BROKER_PROTOCOL)};
    int rc = 0;
    *brokers = *controllers = NULL;
    if (c->solo) return 0;
    if (c->inter_broker_listener && conf_security_of(c, c->inter_broker_listener, false, &p.security) == 0) {
        p.listener = c->inter_broker_listener;
        rc = open_one(os, &p, "brokers", brokers, why);
    }
    if (rc || !n) return rc;
    char *name = xstrndup(names[0].p, names[0].n);
    p.listener = name;
    p.mechanism = conf_str(c, CONF_SASL_MECHANISM_CONTROLLER_PROTOCOL);
    if (conf_security_of(c, name, true, &p.security) == 0)
        rc = open_one(os, &p, "controllers", controllers, why);
    free(name);
    return rc;
}
