/* Java's client configuration in librdkafka's terms.
 *
 * The table names what differs. `to` is librdkafka's name; NULL drops the property because librdkafka has
 * nothing it could mean. What the table does not list goes through under its own name, which is the same for
 * most. Numbers are rk/number.c's. */
#include "rk/conf.h"
#include "base/err.h"
#include "base/props.h"
#include "base/text.h"
#include "base/url.h"
#include "auth/jaas.h"
#include "auth/settings.h"
#include "rk/iam.h"
#include "rk/login.h"
#include "rk/number.h"
#include "rk/renew.h"
#include "rk/takeover.h"
#include "rk/trouble.h"
#include "tls/ciphers.h"
#include "tls/pem.h"
#include "tls/store.h"
#include "rk/implied_login.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#endif

#define SESSION_MS_LEAST 6000 /* group.min.session.timeout.ms of brokers */
/* Java's default max.request.size; librdkafka's is 1,000,000. */
#define JAVA_REQUEST_BYTES 1048576
#define REFRESH "topic.metadata.refresh.interval.ms"

enum form { PLAIN, ASSIGNORS, JAAS, ENDPOINT, MECHANISM, PEM, CIPHERS };
static const struct rule {
    const char *from, *to;
    enum form form;
} rules[] = {
    {"partition.assignment.strategy", "partition.assignment.strategy", ASSIGNORS},
    {"sasl.jaas.config", NULL, JAAS},
    {"sasl.mechanism", "sasl.mechanism", MECHANISM},
    {"ssl.endpoint.identification.algorithm", "ssl.endpoint.identification.algorithm", ENDPOINT},
    {"ssl.truststore.certificates", "ssl.ca.pem", PEM},
    {"ssl.keystore.certificate.chain", "ssl.certificate.pem", PEM},
    {"ssl.keystore.key", "ssl.key.pem", PEM},
    {"ssl.cipher.suites", "ssl.cipher.suites", CIPHERS},
    {"key.serializer", NULL, PLAIN},
    {"value.serializer", NULL, PLAIN},
    {"key.deserializer", NULL, PLAIN},
    {"value.deserializer", NULL, PLAIN},
    {"partitioner.class", NULL, PLAIN},
    {"partitioner.adaptive.partitioning.enable", NULL, PLAIN},
    {"partitioner.ignore.keys", NULL, PLAIN},
    {"interceptor.classes", NULL, PLAIN},
    {"metric.reporters", NULL, PLAIN},
    {"metrics.recording.level", NULL, PLAIN},
    {"auto.include.jmx.reporter", NULL, PLAIN},
    {"enable.metrics.push", NULL, PLAIN},
    {"client.dns.lookup", NULL, PLAIN},
    {"exclude.internal.topics", NULL, PLAIN},
    {"group.protocol", NULL, PLAIN},
    {"group.remote.assignor", NULL, PLAIN},
    {"metadata.recovery.strategy", NULL, PLAIN},
    {"metadata.cluster.check.enable", NULL, PLAIN},
    {"bootstrap.resolve.timeout.ms", NULL, PLAIN},
    {"partitioner.rack.aware", NULL, PLAIN},
    {"sasl.client.callback.handler.class", NULL, PLAIN},
    {"sasl.login.callback.handler.class", NULL, PLAIN},
    {"sasl.login.class", NULL, PLAIN},
    {"security.providers", NULL, PLAIN},
    {"ssl.protocol", NULL, PLAIN},
    {"ssl.provider", NULL, PLAIN},
    {"ssl.enabled.protocols", NULL, PLAIN},
    {"ssl.keymanager.algorithm", NULL, PLAIN},
    {"ssl.trustmanager.algorithm", NULL, PLAIN},
    {"ssl.secure.random.implementation", NULL, PLAIN},
    {"ssl.engine.factory.class", NULL, PLAIN},
    {"ssl.truststore.type", NULL, PLAIN},
    {"ssl.keystore.type", NULL, PLAIN},
    {"ssl.truststore.password", NULL, PLAIN},
};
/* Set by the section below, which looks at several properties at once. */
static const char *const stores[] = {"ssl.truststore.location", "ssl.keystore.location",
                                     "ssl.keystore.password"};

struct rk_conf {
    rd_kafka_conf_t *conf, *defaults;
    struct jaas jaas;
    const char *login, *servers; /* sasl.jaas.config, bootstrap.servers */
    bool bearer;                 /* the mechanism is OAUTHBEARER */
    enum rk_login kind;
    void (*unknown)(void *arg, const char *name);
    void *arg;
};

static int set(struct rk_conf *c, const char *name, const char *value, struct strbuf *why)
{
    char error[512];
    switch (rd_kafka_conf_set(c->conf, name, value, error, sizeof error)) {
    case RD_KAFKA_CONF_OK:
        return 0;
    case RD_KAFKA_CONF_UNKNOWN:
        c->unknown(c->arg, name);
        return 0;
    default:
        strbuf_printf(why, "Invalid value %s for configuration %s: %s", value, name, error);
        return ERR_INVALID_CONFIG;
    }
}

static int set_jaas(struct rk_conf *c, struct strbuf *why)
{
    const char *user = jaas_option(&c->jaas, "username"), *password = jaas_option(&c->jaas, "password");
    if (java_says(jaas_option(&c->jaas, "tokenauth"), "true")) {
        strbuf_add_cstr(why, "librdkafka, which this program uses, cannot log in with a delegation token");
        return ERR_INVALID_CONFIG;
    }
    int rc = user ? set(c, "sasl.username", user, why) : 0;
    return rc == 0 && password ? set(c, "sasl.password", password, why) : rc;
}

static int set_assignors(struct rk_conf *c, const char *classes, struct strbuf *why)
{
    struct strbuf b;
    strbuf_init(&b);
    bool sticky = strstr(classes, "CooperativeSticky") || strstr(classes, "cooperative-sticky");
    if (sticky)
        strbuf_add_cstr(&b, "cooperative-sticky"); /* librdkafka does not mix it with the eager ones */
    else {
        if (strstr(classes, "Range") || strstr(classes, "range")) strbuf_add_cstr(&b, "range,");
        if (strstr(classes, "RoundRobin") || strstr(classes, "roundrobin") ||
            strstr(classes, ".StickyAssignor"))
            strbuf_add_cstr(&b, "roundrobin,");
        if (b.n) b.s[--b.n] = 0;
    }
    int rc = b.n ? set(c, "partition.assignment.strategy", b.s, why) : 0;
    strbuf_fini(&b);
    return rc;
}

static bool has_tls(const struct properties *p)
{
    const char *protocol = properties_get(p, "security.protocol");
    return protocol && strcasestr(protocol, "SSL");
}

static bool verifies_servers(const struct properties *p)
{
    const char *verify = properties_get(p, CLIENT_SECURITY_VERIFY);
    return has_tls(p) && !(verify && strcasecmp(verify, "false") == 0);
}

/* False if TLS is off, or if the store cannot be read again for each connection, as with a pipe. */
static bool keystore_is_renewable(const struct properties *p, const char *path)
{
    struct os_stat st;
    return has_tls(p) && os_stat(NULL, path, &st) == 0 && st.size > 0;
}

/* librdkafka reads no JKS and only some PKCS12. Older versions also drop the intermediate certificates, so
 * renew.c gives each connection the whole chain. */
static int set_keystore(struct rk_conf *c, const struct tls_conf *store, struct strbuf *why)
{
    struct strbuf key = {0}, chain = {0};
    int rc = store_key_pem(NULL, store, &key, &chain, why);
    if (rc == 0) rc = set(c, "ssl.certificate.pem", strbuf_cstr(&chain), why);
    /* An error of set() would quote the key. */
    if (rc == 0 &&
        rd_kafka_conf_set(c->conf, "ssl.key.pem", strbuf_cstr(&key), NULL, 0) != RD_KAFKA_CONF_OK) {
        strbuf_printf(why, "%s: librdkafka refuses the key", store->keystore);
        rc = ERR_INVALID_CONFIG;
    }
    if (key.n) explicit_bzero(key.s, key.n);
    strbuf_fini(&key);
    strbuf_fini(&chain);
    return rc;
}

/* Trust and key stores. Of the first librdkafka reads PEM alone, so Java's are put into that. */
static int set_stores(struct rk_conf *c, const struct properties *p, struct strbuf *why)
{
    const char *trust = properties_get(p, "ssl.truststore.location");
    const char *keys = properties_get(p, "ssl.keystore.location"),
               *keys_type = properties_get(p, "ssl.keystore.type");
    const char *password = properties_get(p, "ssl.keystore.password");
    int rc = 0;
    if (trust && verifies_servers(p)) {
        struct strbuf pem;
        strbuf_init(&pem);
        rc = tls_trusted_pem(NULL, trust, properties_get(p, "ssl.truststore.password"), &pem, why);
        if (rc == 0) rc = set(c, "ssl.ca.pem", strbuf_cstr(&pem), why);
        strbuf_fini(&pem);
    }
    if (rc == 0 && keys && keystore_is_renewable(p, keys)) {
        const struct tls_conf store = {.keystore = keys,
                                       .keystore_password = password,
                                       .key_password = properties_get(p, "ssl.key.password")};
        rc = set_keystore(c, &store, why);
    } else if (rc == 0 && keys && keys_type && strcasecmp(keys_type, "PEM") == 0) {
        rc = set(c, "ssl.certificate.location", keys, why);
        if (rc == 0) rc = set(c, "ssl.key.location", keys, why);
    } else if (rc == 0 && keys) {
        rc = set(c, "ssl.keystore.location", keys, why);
        if (rc == 0 && password) rc = set(c, "ssl.keystore.password", password, why);
    }
    return rc;
}

/* Java's range where librdkafka's is narrower: the nearest that it takes. */
static int set_number(struct rk_conf *c, const char *name, const char *value, struct strbuf *why)
{
    const struct rk_number *n = rk_number_find(name);
    char text[24];
    int64_t v;
    int rc = rk_number_read(name, value, &v, NULL, why);
    size_t any = 0;
    if (rc || (n && !n->to)) return rc;
    /* Older ones lack some. */
    if (n && rd_kafka_conf_get(c->defaults, n->to, NULL, &any) == RD_KAFKA_CONF_UNKNOWN) return 0;
    if (n) v = min_i64(max_i64(v / n->divisor, n->min), n->max);
    snprintf(text, sizeof text, "%lld", (long long)v);
    return set(c, n ? n->to : name, text, why);
}

/* librdkafka chooses among those of TLS 1.2 only. */
static int set_ciphers(struct rk_conf *c, const char *list, struct strbuf *why)
{
    struct openssl o;
    struct strbuf three, two;
    int rc = openssl_load(&o, why);
    if (rc) return rc;
    strbuf_init(&three);
    strbuf_init(&two);
    ciphers_sort(&o, list, &three, &two);
    if (two.n) rc = set(c, "ssl.cipher.suites", two.s, why);
    strbuf_fini(&three);
    strbuf_fini(&two);
    return rc;
}

/* Kafka's clients ignore a scheme, but librdkafka drops a server whose scheme is not its security protocol.
 * It also reads a port with atoi, and keeps 16 bits of it. A server without a port has 9092. */
static int servers_translate(const char *list, struct strbuf *out, struct strbuf *why)
{
    for (const char *next = list; *(list = next + strspn(next, ", "));) {
        next = list + strcspn(list, ", ");
        const struct url u = url_split(slice_of(list, (size_t)(next - list)));
        strbuf_printf(out, "%s%.*s", out->n ? "," : "", (int)u.server.n, (const char *)u.server.p);

        bool is_bare_ipv6 = u.host.p == u.server.p && memchr(u.host.p, ':', u.host.n);
        if (!u.login.p && (u.scheme.p || !u.rest.n) && (!u.port.p || is_bare_ipv6 || url_port(&u) > 0))
            continue;
        strbuf_printf(why, "Invalid url in bootstrap.servers: %.*s", (int)(next - list), list);
        return ERR_INVALID_CONFIG;
    }
    return 0;
}

static int set_servers(struct rk_conf *c, const char *name, const char *list, struct strbuf *why)
{
    struct strbuf servers = {0};
    int rc = servers_translate(list, &servers, why);
    if (rc == 0) rc = set(c, name, strbuf_cstr(&servers), why);
    strbuf_fini(&servers);
    return rc;
}

static int apply(struct rk_conf *c, const char *name, const char *value, struct strbuf *why)
{
    for (size_t i = 0; i < NELEMS(stores); i++)
        if (strcmp(stores[i], name) == 0) return 0;
    /* librdkafka refuses some of these even if they are unused. */
    if ((!c->bearer || c->kind != RK_LOGIN_NATIVE) && strncmp(name, "sasl.oauthbearer.", 17) == 0) return 0;
    if (strncmp(name, "config.providers", 16) == 0 || strncmp(name, "sasl.login.", 11) == 0 ||
        strncmp(name, "sasl.kerberos.ticket.", 21) == 0)
        return 0;
    /* A librdkafka that was built without OIDC refuses even this default. */
    if (strcmp(name, "sasl.oauthbearer.method") == 0 && strcasecmp(value, "default") == 0) return 0;
    if (strcmp(name, "auto.offset.reset") == 0 && strcmp(value, "none") == 0) value = "error";
    bool servers = strcmp(name, "bootstrap.servers") == 0 || strcmp(name, "metadata.broker.list") == 0;
    if (servers) return set_servers(c, name, value, why);
    if (rk_number_is(c->defaults, name, value)) return set_number(c, name, value, why);
    for (size_t i = 0; i < NELEMS(rules); i++) {
        const struct rule *r = &rules[i];
        if (strcmp(r->from, name) != 0) continue;
        switch (r->form) {
        case PLAIN:
            return r->to ? set(c, r->to, value, why) : 0;
        case PEM: {
            struct strbuf tidy = {0};
            (void)pem_tidy(slice_cstr(value), &tidy);
            int rc = set(c, r->to, tidy.n ? tidy.s : value, why);
            strbuf_fini(&tidy);
            return rc;
        }
        case ASSIGNORS:
            return set_assignors(c, value, why);
        case JAAS:
            return set_jaas(c, why);
        case MECHANISM:
            return c->kind == RK_LOGIN_IAM ? 0 : set(c, r->to, value, why);
        case ENDPOINT:
            return set(c, r->to, *value ? value : "none", why);
        case CIPHERS:
            return set_ciphers(c, value, why);
        }
    }
    return set(c, name, value, why);
}

static int64_t get(const rd_kafka_conf_t *conf, const char *name)
{
    char text[64];
    size_t n = sizeof text;
    int64_t v;
    bool there = rd_kafka_conf_get(conf, name, text, &n) == RD_KAFKA_CONF_OK;
    return there && text_i64(slice_cstr(text), &v) ? v : -1;
}

static int put(struct rk_conf *c, const char *name, int64_t v, struct strbuf *why)
{
    char text[24];
    snprintf(text, sizeof text, "%lld", (long long)v);
    return set(c, name, text, why);
}

/* Java's defaults, where librdkafka's would let a damaged record through, send a key to another partition, or
 * fail small records because their batch exceeds a topic's limit. */
static int set_defaults(struct rk_conf *c, const struct properties *p, bool producer, struct strbuf *why)
{
    if (!producer) return set(c, "check.crcs", "true", why);
    bool ignores_keys = properties_flag(p, "partitioner.ignore.keys", false);
    int rc = put(c, "message.max.bytes", JAVA_REQUEST_BYTES, why);
    if (rc == 0) rc = set(c, "batch.size", "16384", why);
    return rc ? rc : set(c, "partitioner", ignores_keys ? "random" : "murmur2_random", why);
}

/* In Java, metadata.max.age.ms is how often a client looks for new topics and partitions. In librdkafka it is
 * when the client forgets them. */
static int set_refresh(struct rk_conf *c, const struct properties *p, struct strbuf *why)
{
    int64_t age_ms = rk_number_get(p, "metadata.max.age.ms", -1);
    if (age_ms < 0 || properties_get(p, REFRESH)) return 0;
    age_ms = min_i64(max_i64(age_ms, 100), 3600000);
    int rc = put(c, REFRESH, age_ms, why);
    return rc ? rc : put(c, "metadata.max.age.ms", max_i64(3 * age_ms, 9000), why);
}

/* Pairs that librdkafka refuses and Java takes. What the user said stays, what he did not say gives way. */
static int settle(struct rk_conf *c, const struct properties *p, bool producer, struct strbuf *why)
{
    int rc = 0;
    int64_t backoff = get(c->conf, "reconnect.backoff.ms"),
            backoff_max = get(c->conf, "reconnect.backoff.max.ms");
    if (backoff > backoff_max)
        rc = properties_get(p, "reconnect.backoff.max.ms") ? put(c, "reconnect.backoff.ms", backoff_max, why)
                                                           : put(c, "reconnect.backoff.max.ms", backoff, why);
    if (producer) {
        int64_t transaction = get(c->conf, "transaction.timeout.ms");
        if (rc == 0 && properties_get(p, "transactional.id") &&
            get(c->conf, "message.timeout.ms") > transaction)
            rc = put(c, "message.timeout.ms", transaction, why);
        return rc;
    }
    int64_t fetch = get(c->conf, "fetch.max.bytes"), session = get(c->conf, "session.timeout.ms"),
            poll = get(c->conf, "max.poll.interval.ms");
    if (rc == 0 && get(c->conf, "message.max.bytes") > fetch) rc = put(c, "message.max.bytes", fetch, why);
    if (poll >= session) return rc;
    if (!properties_get(p, "session.timeout.ms")) session = max_i64(poll, SESSION_MS_LEAST);
    if (rc == 0) rc = put(c, "session.timeout.ms", session, why);
    return rc ? rc : put(c, "max.poll.interval.ms", max_i64(poll, session), why);
}

rd_kafka_t *rk_client_new(rd_kafka_type_t type, rd_kafka_conf_t *conf, char *error, size_t error_n)
{
    /* If rd_kafka_new fails, it may have freed the interceptors of the configuration, which then cannot be
     * destroyed. So it gets a copy, which is abandoned in that case. */
    rd_kafka_conf_t *given =
        type == RD_KAFKA_PRODUCER || rk_renew_applies(conf) ? rd_kafka_conf_dup(conf) : conf;
    if (type == RD_KAFKA_PRODUCER) rk_takeover_watch(given);
    else rk_throttles_watch(given);
#ifdef __SANITIZE_ADDRESS__
    /* librdkafka 2.0 leaks an empty key and certificate when it reads a key store. */
    size_t path_n = 0;
    bool leaks = rd_kafka_conf_get(conf, "ssl.keystore.location", NULL, &path_n) == RD_KAFKA_CONF_OK;
    if (leaks) __lsan_disable();
#endif
    rd_kafka_t *rk = rd_kafka_new(type, given, error, error_n);
    if (rk && given != conf) rd_kafka_conf_destroy(conf);
#ifdef __SANITIZE_ADDRESS__
    if (leaks) __lsan_enable();
    if (!rk && given != conf) __lsan_ignore_object(given);
#endif
    /* An error where no token is used. */
    if (rk) rd_kafka_error_destroy(rd_kafka_sasl_background_callbacks_enable(rk));
    return rk;
}

int rk_error_code(int err, const char *reason)
{
    bool broken = strstr(reason, rd_kafka_err2str(RD_KAFKA_RESP_ERR__TRANSPORT)) ||
                  strstr(reason, rd_kafka_err2str(RD_KAFKA_RESP_ERR__TIMED_OUT));
    bool handshake = err == RD_KAFKA_RESP_ERR__AUTHENTICATION && strstr(reason, "handshake failed");
    bool renewal = err == RD_KAFKA_RESP_ERR__AUTHENTICATION && strstr(reason, RK_TOKEN_DELAYED);
    return (handshake && broken) || renewal ? RD_KAFKA_RESP_ERR__TRANSPORT : err;
}

int64_t rk_queue_bytes(rd_kafka_t *rk)
{
    return get(rd_kafka_conf(rk), "queue.buffering.max.kbytes") * 1024;
}

bool rk_conf_drops(const char *name)
{
    const struct rk_number *n = rk_number_find(name);
    if (n) return !n->to;
    for (size_t i = 0; i < NELEMS(rules); i++)
        if (strcmp(rules[i].from, name) == 0) return !rules[i].to && rules[i].form == PLAIN;
    return false;
}

/* Names that only the other kind of client has; librdkafka would log a line for each. */
static bool foreign(const char *name, bool producer)
{
    static const char *const of_consumer[] = {"auto.offset.reset", "enable.auto.commit", "isolation.level",
                                              "fetch.min.bytes",   "check.crcs",         "group.id"};
    static const char *const of_producer[] = {
        "acks",    "linger.ms",     "batch.size",      "compression.type", "enable.idempotence",
        "retries", "buffer.memory", "transactional.id"};
    if (producer) {
        for (size_t i = 0; i < NELEMS(of_consumer); i++)
            if (strcmp(of_consumer[i], name) == 0) return true;
    } else {
        for (size_t i = 0; i < NELEMS(of_producer); i++)
            if (strcmp(of_producer[i], name) == 0) return true;
    }
    return false;
}

static int set_login(struct rk_conf *c, const struct properties *p, struct strbuf *why)
{
    /* Tokens are asked for on a queue of their own, which rk_client_new has served. */
    rd_kafka_conf_enable_sasl_queue(c->conf, c->bearer || c->kind == RK_LOGIN_IAM);
    if (c->kind == RK_LOGIN_NATIVE) return 0;
    if (c->kind == RK_LOGIN_IAM) return rk_iam_set(c->conf, c->login, c->servers, why);
    int rc = rk_login_check(p, c->kind, why);
    if (rc || c->kind != RK_LOGIN_KERBEROS) return rc;
    const char *service = jaas_option(&c->jaas, "serviceName");
    if (service) rc = set(c, "sasl.kerberos.service.name", service, why);
    return rc ? rc : set(c, "sasl.kerberos.min.time.before.relogin", "0", why); /* never run kinit */
}

static int conf_new(const struct properties *p, bool producer, void (*unknown)(void *arg, const char *name),
                    void *arg, rd_kafka_conf_t **out, struct strbuf *why)
{
    struct rk_conf c = {
        .conf = rd_kafka_conf_new(), .defaults = rk_number_defaults(), .unknown = unknown, .arg = arg};
    const char *login = c.login = properties_get(p, "sasl.jaas.config");
    c.servers = properties_get(p, "bootstrap.servers");
    const char *mechanism = properties_get(p, "sasl.mechanism");
    if (!mechanism) mechanism = properties_get(p, "sasl.mechanisms");
    c.bearer = mechanism && strcasecmp(mechanism, "OAUTHBEARER") == 0;
    c.kind = rk_login_of(p);
    int rc = set_stores(&c, p, why);
    if (rc == 0) rc = set_defaults(&c, p, producer, why);
    if (rc == 0 && login && *login) rc = jaas_read(slice_cstr(login), &c.jaas, why);
    for (int i = 0; i < p->n && rc == 0; i++)
        if (!foreign(p->names[i], producer)) rc = apply(&c, p->names[i], p->values[i], why);
    if (rc == 0) rc = set_refresh(&c, p, why);
    if (rc == 0) rc = settle(&c, p, producer, why);
    if (rc == 0) rc = set_login(&c, p, why);
    if (rc == 0) rk_renew_set(c.conf, p);
    jaas_fini(&c.jaas);
    rd_kafka_conf_destroy(c.defaults);
    if (rc) {
        rd_kafka_conf_destroy(c.conf);
        return rc;
    }
    *out = c.conf;
    return 0;
}

int rk_conf_new(const struct properties *p, bool producer, void (*unknown)(void *arg, const char *name),
                void *arg, rd_kafka_conf_t **out, struct strbuf *why)
{
    struct properties resolved = {0};
    for (int i = 0; i < p->n; i++) properties_set(&resolved, p->names[i], p->values[i]);
    properties_inherit_file(&resolved, p);
    int rc = properties_resolve(&resolved, p, why);
    if (rc == 0) rc = implied_login_add(&resolved, why);
    if (rc == 0) rc = conf_new(&resolved, producer, unknown, arg, out, why);
    properties_free(&resolved);
    return rc;
}
