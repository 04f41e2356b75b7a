#include "conf/conf_guard.h"
#include "base/err.h"
#include "conf/conf_env.h"
#include "conf/conf_int.h"
#include "base/spelling.h"
#include "conf/conf_listener.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <strings.h>

#define EDITS_MAX 2
#define LISTENER_PREFIX "listener.name."

static bool matches_any(const char *name, const char *const *patterns)
{
    for (; *patterns; patterns++)
        if (fnmatch(*patterns, name, 0) == 0) return true;
    return false;
}

static bool is_guard(const char *setting)
{
    /* clang-format off */
    static const char *const patterns[] = {
        "sasl.*", "delegation.token.*", "connections.max.reauth.ms", "principal.*",
        "authorizer.*", "*.policy.class.name", "client.quota.callback.class", "delete.topic.enable",
        "ssl.*", "security.*", "listeners", "*listener.name*", "listener.security.protocol.map",
        "*retention*", "*cleanup.policy", "*min.compaction.lag.ms",
        "*replication.factor", "*.min.isr", "min.insync.replicas", "unclean.leader.election.enable",
        "moldau.*", NULL};
    /* clang-format on */
    return matches_any(setting, patterns);
}

/* ---- names ---- */
static bool is_near(const char *name, const char *setting)
{
    return spelling_distance(slice_cstr(name), slice_cstr(setting), EDITS_MAX + 1) <= EDITS_MAX;
}

/* Returns the guard within EDITS_MAX edits, or NULL. A topic's setting stands for the broker's. */
static const char *guard_nearest(const char *name)
{
    const struct conf_def *nearest = NULL;
    size_t limit = EDITS_MAX + 1;
    const struct slice given = slice_cstr(name);
    for (const struct conf_def *d = conf_def(0), *end = d + CONF_TOPIC_END; d < end; d++) {
        if (d->name_n > given.n + EDITS_MAX || given.n > d->name_n + EDITS_MAX) continue;
        size_t edits = spelling_distance(given, slice_of(d->name, d->name_n), limit);
        if (edits == limit || !is_guard(d->name)) continue;
        limit = edits;
        nearest = d->id < CONF_BROKER_COUNT ? d : conf_def_synonym(d, 0, NULL);
    }
    return nearest ? nearest->name : NULL;
}

/* Returns the guard that a name in lower case resembles, "" if it could be any of several, or NULL. */
static const char *guard_meant(const char *name)
{
    /* Names that are further off than a slip of the hand, but can mean nothing else. */
    static const struct {
        const char *pattern, *guard;
    } families[] = {{"*ssl.client.auth*", "ssl.client.auth"},
                    {"*client.auth", "ssl.client.auth"},
                    {"*clientauth*", "ssl.client.auth"},
                    {"tls.*client*", "ssl.client.auth"},
                    {"tls.*auth*", "ssl.client.auth"},
                    {"*sasl.server.callback*", "sasl.server.callback.handler.class"},
                    {"authori*.class*", "authorizer.class.name"},
                    {"authorizer*", "authorizer.class.name"},
                    {"*authorizer.class*", "authorizer.class.name"},
                    {"super.user*", "super.users"},
                    {"allow.everyone*", "allow.everyone.if.no.acl.found"},
                    {"principal.builder*", "principal.builder.class"},
                    {"create.topic.policy*", "create.topic.policy.class.name"},
                    {"alter.config.policy*", "alter.config.policy.class.name"},
                    {"*transaction.*min.insync*", "transaction.state.log.min.isr"},
                    {"*min.insync*", "min.insync.replicas"},
                    {"min.isr", "min.insync.replicas"},
                    {"offsets.retention.check*", "offsets.retention.check.interval.ms"},
                    {"*offsets.retention*", "offsets.retention.minutes"},
                    {"log.retention.check*", "log.retention.check.interval.ms"},
                    {"log.local.retention*", "log.local.retention.ms"},
                    {"log.delete.retention*", "log.cleaner.delete.retention.ms"},
                    {"log.retention*", "log.retention.ms"},
                    {"*.log.retention*", "log.retention.ms"},
                    {"retention.*", "log.retention.ms"},
                    {"moldau.*", ""}};
    /* Other programs have settings of the same names, and the authorizer's logger guards nothing. */
    static const char *const foreign[] = {"confluent.*", "kafka.rest.*",           "cruise.control.*",
                                          "zookeeper.*", "authorizer.zookeeper.*", "authorizer.log*",
                                          NULL};
    if (matches_any(name, foreign)) return NULL;
    const char *guard = guard_nearest(name);
    if (guard) return guard;
    if (is_near(name, "super.users")) return "super.users";
    if (is_near(name, "allow.everyone.if.no.acl.found")) return "allow.everyone.if.no.acl.found";
    for (size_t i = 0; i < NELEMS(families); i++)
        if (fnmatch(families[i].pattern, name, 0) == 0) return families[i].guard;
    return NULL;
}

/* The same for the end of a name that begins like a listener's prefix. */
static const char *prefixed_guard_meant(const char *name)
{
    const char *guard = NULL, *dot = strchr(name, '.');
    if (!dot || spelling_distance(slice_of(name, (size_t)(dot - name)), slice_cstr("listener"),
                                  EDITS_MAX + 1) > EDITS_MAX)
        return NULL;
    /* No setting has more words than this, and trying every dot of a long name would hold up the loop. */
    enum { WORDS_MAX = 12 };
    int words_n = 0;
    for (const char *c = dot; *c; c++) words_n += *c == '.';
    for (; dot && !guard; dot = strchr(dot + 1, '.'))
        if (words_n-- <= WORDS_MAX) guard = guard_meant(dot + 1);
    return guard;
}

static void spelling_add(struct strbuf *out, const char *env_prefix, const char *name)
{
    if (env_prefix) conf_env_spell(out, env_prefix, name);
    else strbuf_add_cstr(out, name);
}

/* The same number in a smaller unit would delete records, so no single name is offered as the correction. */
static void units_add(struct strbuf *out, const char *env_prefix, const char *guard)
{
    static const char *const units[] = {"ms", "minutes", "hours", "bytes"};
    struct strbuf name = {0};
    int found_n = 0;
    for (size_t i = 0; i < NELEMS(units); i++) {
        strbuf_reset(&name);
        strbuf_printf(&name, "%.*s.%s", (int)(strrchr(guard, '.') - guard), guard, units[i]);
        if (!conf_def_broker(strbuf_slice(&name))) continue;
        strbuf_add_cstr(out, found_n++ ? " or " : "convert its value to the unit of ");
        spelling_add(out, env_prefix, name.s);
    }
    strbuf_add_cstr(out, found_n ? " and write that" : "correct it");
    strbuf_fini(&name);
}

static void advice_add(struct strbuf *out, const char *env_prefix, const char *guard, bool prefixed)
{
    const struct conf_def *d = prefixed ? conf_def_broker(slice_cstr(guard)) : NULL;
    if (strstr(guard, "retention")) units_add(out, env_prefix, guard);
    else if (!*guard) strbuf_add_cstr(out, "correct it");
    else {
        struct strbuf name = {0};
        prefixed = d && conf_prefix_of(d->id) != CONF_PREFIX_NONE;
        if (prefixed) strbuf_add_cstr(&name, LISTENER_PREFIX "NAME.");
        if (prefixed && (d->id == CONF_SASL_JAAS_CONFIG || d->id == CONF_SASL_SERVER_CALLBACK_HANDLER_CLASS))
            strbuf_add_cstr(&name, "MECHANISM.");
        strbuf_add_cstr(&name, guard);
        strbuf_add_cstr(out, "write ");
        spelling_add(out, env_prefix, name.s);
        if (prefixed && env_prefix)
            strbuf_add_cstr(out, " (within a name, __ is an underscore and ___ a dash)");
        strbuf_fini(&name);
    }
}

bool conf_guard_is_missed(struct slice name, const char *env_prefix, struct strbuf *why)
{
    enum { NAME_MAX_BYTES = 256 }; /* bounds the work for a client's name */
    if (conf_name_is_known(name) || name.n > NAME_MAX_BYTES) return false;
    char *plain = xstrndup(name.p, name.n);
    for (char *p = plain; *p; p++) *p = *p == '_' || *p == '-' ? '.' : (char)tolower((unsigned char)*p);

    const char *prefixed = prefixed_guard_meant(plain);
    if (prefixed && guard_nearest(plain)) prefixed = NULL;
    const char *guard = prefixed ? prefixed : guard_meant(plain);
    const struct conf_def *nearest = guard && !*guard ? conf_def_nearest(slice_cstr(plain)) : NULL;
    free(plain);
    if (!guard) return false;
    strbuf_add_cstr(why, "is not a broker setting, but looks like a safeguard; ");
    advice_add(why, env_prefix, nearest ? nearest->name : guard, prefixed != NULL);
    strbuf_add_cstr(why, ", or remove it");
    return true;
}

/* ---- prefixes ---- */

/* Whether the node has this listener, or connects to it on other nodes. */
static bool listener_is_used(const struct conf *c, const char *listener)
{
    size_t n;
    const struct slice *controllers = conf_list(c, CONF_CONTROLLER_LISTENER_NAMES, &n);
    for (size_t i = 0; i < n; i++)
        if (controllers[i].n == strlen(listener) &&
            strncasecmp((const char *)controllers[i].p, listener, controllers[i].n) == 0)
            return true;
    for (size_t i = 0; i < c->listeners_n; i++)
        if (strcasecmp(c->listeners[i].name, listener) == 0) return true;
    return c->inter_broker_listener && strcasecmp(c->inter_broker_listener, listener) == 0;
}

/* Nodes of different roles often share a file, so a listener in the map may be another node's. */
static bool listener_is_known(const struct conf *c, const char *listener)
{
    enum conf_security security;
    return listener_is_used(c, listener) || conf_security_of(c, listener, false, &security) == 0;
}

enum prefix_verdict { PREFIX_APPLIES, PREFIX_OF_OTHER_NODE, PREFIX_WRONG };

/* middle: the text between LISTENER_PREFIX and the setting, in lower case. */
static enum prefix_verdict prefix_judge(const struct conf *c, const struct conf_def *d, char *middle,
                                        const char **fault)
{
    static const char *const mechanisms[] = {
        "plain", "scram-sha-256", "scram-sha-512", "aws_msk_iam", "oauthbearer", "gssapi", NULL};
    /* A listener's own name may contain a dot. */
    char *mechanism = !c || listener_is_known(c, middle) ? NULL : strchr(middle, '.');
    if (mechanism) *mechanism++ = 0;
    enum conf_prefix longest = conf_prefix_of(d->id);
    if (longest == CONF_PREFIX_NONE) *fault = "this setting applies to the whole node, and takes no prefix";
    else if (c && !listener_is_known(c, middle))
        *fault = "listener.security.protocol.map has no listener of that name";
    else if (mechanism && longest == CONF_PREFIX_LISTENER)
        *fault = "this setting takes no mechanism in its prefix";
    else if (mechanism && !matches_any(mechanism, mechanisms)) *fault = "no mechanism has that name";
    if (*fault) return PREFIX_WRONG;
    if (!c || listener_is_used(c, middle)) return PREFIX_APPLIES;
    *fault = "no listener of this node has that name";
    return PREFIX_OF_OTHER_NODE;
}

static enum prefix_verdict prefix_check(const struct conf *c, struct slice name, struct strbuf *why)
{
    const struct conf_def *d = conf_def_prefixed(name);
    if (!d || !(d->flags & CONF_EFFECT)) return PREFIX_APPLIES;
    const char *fault = NULL;
    char *lower = xstrndup(name.p, name.n);
    for (char *p = lower; *p; p++) *p = (char)tolower((unsigned char)*p);

    enum prefix_verdict verdict = PREFIX_WRONG;
    if (!slice_eq_cstr(name, lower))
        strbuf_printf(why, "%.*s has no effect, as in Apache Kafka; write it as %s", (int)name.n,
                      (const char *)name.p, lower);
    else {
        lower[name.n - d->name_n - 1] = 0;
        verdict = prefix_judge(c, d, lower + strlen(LISTENER_PREFIX), &fault);
    }
    if (fault) strbuf_printf(why, "%.*s has no effect: %s", (int)name.n, (const char *)name.p, fault);
    if (fault && verdict == PREFIX_WRONG) strbuf_add_cstr(why, "; correct or remove it");
    free(lower);
    return verdict;
}

bool conf_prefix_is_ignored(const struct conf *c, struct slice name, struct strbuf *why)
{
    return prefix_check(c, name, why) != PREFIX_APPLIES;
}

int conf_guard_check(const struct conf *c, struct slice name, struct slice value, struct strbuf *why)
{
    struct strbuf text = {0};
    const struct conf_def *prefixed = conf_def_prefixed(name);
    if (!java_trim(value).n) return 0; /* it asks for nothing */
    bool refused = prefixed ? is_guard(prefixed->name) && prefix_check(c, name, &text) == PREFIX_WRONG
                            : conf_guard_is_missed(name, NULL, &text);
    if (refused && prefixed) strbuf_add_slice(why, strbuf_slice(&text));
    else if (refused) strbuf_printf(why, "%.*s %s", (int)name.n, (const char *)name.p, text.s);
    strbuf_fini(&text);
    return refused ? ERR_INVALID_CONFIG : 0;
}
