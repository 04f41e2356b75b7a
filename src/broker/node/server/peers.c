#include "server/peers.h"
#include "aws/aws.h"
#include "base/logline.h"
#include "controller/stored.h"
#include "auth/oauth.h"
#include "conf/conf_listener.h"
#include "server/listener_settings.h"
#include "server/secure.h"

#include <stdio.h>
#include <stdlib.h>

struct peer {
    const struct conf *c;
    char listener[256];
    enum conf_security security;
    const char *mechanism;
    bool tokenless; /* every login fails */
};

/* A client's settings have the names of the broker's, which may have them for this listener and mechanism. */
static const char *setting(const void *arg, const char *name)
{
    const struct peer *p = arg;
    const struct conf_def *d = conf_def_broker(slice_cstr(name));
    if (strcmp(name, "security.protocol") == 0) return conf_security_name(p->security);
    if (strcmp(name, "sasl.mechanism") == 0) return p->mechanism;
    if (!d) return NULL;
    if (p->tokenless && d->id == CONF_SASL_OAUTHBEARER_TOKEN_ENDPOINT_URL) return "file:/dev/null";
    return listener_setting(p->c, p->listener,
                            conf_prefix_of(d->id) == CONF_PREFIX_MECHANISM ? p->mechanism : NULL, d->id);
}

/* Returns false if this node makes no such connections. */
static bool peer_init(struct peer *p, const struct conf *c, bool controller)
{
    size_t n;
    const struct slice *names = conf_list(c, CONF_CONTROLLER_LISTENER_NAMES, &n);
    struct slice name = !controller ? slice_cstr(c->inter_broker_listener) : n ? names[0] : (struct slice){0};
    if (c->solo || !name.p) return false;
    p->c = c;
    p->tokenless = false;
    p->mechanism = conf_str(c, controller ? CONF_SASL_MECHANISM_CONTROLLER_PROTOCOL
                                          : CONF_SASL_MECHANISM_INTER_BROKER_PROTOCOL);
    snprintf(p->listener, sizeof p->listener, "%.*s", (int)name.n, (const char *)name.p);
    return conf_security_of(c, p->listener, controller, &p->security) == 0;
}

static int record_skip(void *arg, struct slice value, int64_t offset, int control)
{
    (void)arg, (void)value, (void)offset, (void)control;
    return 0;
}

bool node_has_run(struct os *os, const struct conf *c)
{
    size_t n;
    const char *meta = conf_str(c, CONF_METADATA_LOG_DIR);
    struct strbuf dir = {0};
    strbuf_add_slice(&dir, meta ? slice_cstr(meta) : conf_log_dirs(c, &n)[0]);
    strbuf_add_cstr(&dir, "/__cluster_metadata-0");
    bool has_run = stored_scan(os, dir.s, NULL, record_skip) != STORED_NOTHING;
    strbuf_fini(&dir);
    return has_run;
}

static int open_one(struct os *os, const struct conf *c, bool controller, enum peers_refusal refusal,
                    struct client_security **out, struct strbuf *why)
{
    struct peer p;
    struct strbuf fault = {0};
    const char *others = controller ? "controllers" : "brokers";
    if (!peer_init(&p, c, controller)) return 0;
    int rc = client_security_load(os, setting, &p, out, &fault);
    /* Apache Kafka starts without a token of its own, and a cluster's only broker needs none. */
    if (rc && !controller && refusal != PEERS_FAILS && strstr(strbuf_cstr(&fault), OAUTH_NO_SOURCE)) {
        logline(LOG_ERROR, "server", "cannot log in to other brokers through listener %s: %s", p.listener,
                strbuf_cstr(&fault));
        strbuf_reset(&fault);
        p.tokenless = true;
        rc = client_security_load(os, setting, &p, out, &fault);
    } else if (rc == 0 && refusal != PEERS_UNASKED && (rc = client_security_probe(*out, os, &fault)) != 0 &&
               (rc == AWS_PASSING || (refusal == PEERS_FAILS_FIRST_START && node_has_run(os, c)))) {
        logline(LOG_ERROR, "server", "cannot log in to other %s through listener %s for now: %s", others,
                p.listener, strbuf_cstr(&fault));
        rc = 0;
    }
    if (rc)
        strbuf_printf(why, "cannot connect to other %s through listener %s: %s", others, p.listener,
                      strbuf_cstr(&fault));
    strbuf_fini(&fault);
    return rc;
}

int peers_security(struct os *os, const struct conf *c, enum peers_refusal refusal,
                   struct client_security **brokers, struct client_security **controllers, struct strbuf *why)
{
    *brokers = *controllers = NULL;
    int rc = open_one(os, c, false, refusal, brokers, why);
    if (rc == 0) rc = open_one(os, c, true, refusal, controllers, why);
    if (rc == 0) return 0;
    client_security_free(*brokers);
    client_security_free(*controllers);
    *brokers = *controllers = NULL;
    return rc;
}

void peers_check_scram(struct os *os, const struct conf *c, struct strbuf *problems, struct strbuf *warnings)
{
    struct peer p;
    if (!c->is_controller || max_size(c->voters_n, c->bootstrap_n) <= 1 || !peer_init(&p, c, true) ||
        (p.security != CONF_SASL_PLAINTEXT && p.security != CONF_SASL_SSL) ||
        strncmp(p.mechanism, "SCRAM", 5) != 0)
        return;
    if (node_has_run(os, c))
        strbuf_printf(warnings,
                      "sasl.mechanism.controller.protocol=%s: after all controllers have stopped, this login "
                      "works only if their newest snapshots have the current password. Use PLAIN or "
                      "certificates between controllers\n",
                      p.mechanism);
    else
        strbuf_printf(problems,
                      "sasl.mechanism.controller.protocol=%s cannot form a quorum: SCRAM users are in the "
                      "metadata, which needs a quorum first. Use PLAIN or certificates between controllers\n",
                      p.mechanism);
}

static void mechanism_check(const struct conf *c, bool controller, struct strbuf *problems)
{
    struct peer p;
    if (!peer_init(&p, c, controller) || p.security == CONF_PLAINTEXT || p.security == CONF_SSL ||
        listener_enables(c, p.listener, p.mechanism))
        return;
    const char *enabled = conf_listener_str(c, p.listener, NULL, CONF_SASL_ENABLED_MECHANISMS);
    bool keep = enabled && *enabled && strcmp(enabled, conf_def(CONF_SASL_ENABLED_MECHANISMS)->def) != 0;
    strbuf_printf(problems, "listener %s does not accept %s, so the nodes cannot log in to each other: set ",
                  p.listener, p.mechanism);
    listener_setting_name(problems, p.listener, NULL, CONF_SASL_ENABLED_MECHANISMS);
    strbuf_printf(problems, "=%s%s%s\n", p.mechanism, keep ? "," : "", keep ? enabled : "");
}

void peers_check_mechanisms(const struct conf *c, struct strbuf *problems)
{
    if (c->is_broker) mechanism_check(c, false, problems);
    if (c->is_controller) mechanism_check(c, true, problems);
}

void peers_update(const struct conf *c, struct client_security *brokers, struct client_security *controllers)
{
    struct peer p;
    if (peer_init(&p, c, false)) client_security_update(brokers, setting, &p);
    if (peer_init(&p, c, true)) client_security_update(controllers, setting, &p);
}
