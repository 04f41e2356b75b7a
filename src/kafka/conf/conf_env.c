#include "conf/conf_env.h"
#include "base/props.h"
#include "conf/conf_guard.h"
#include "conf/conf_int.h"

#include <ctype.h>
#include <fnmatch.h>

/* Variables for the JVM, for the start scripts, and those that Kubernetes defines for a service. */
static bool env_is_foreign(const char *variable)
{
    static const char *const patterns[] = {"KAFKA_OPTS",
                                           "KAFKA_*_OPTS",
                                           "KAFKA_JMX_*",
                                           "KAFKA*_LOG4J_*",
                                           "KAFKA_REST_*",
                                           "KAFKA_CONFLUENT_*",
                                           "KAFKA_VERSION",
                                           "KAFKA_HOME",
                                           "KAFKA_ENABLE_KRAFT",
                                           "KAFKA*_CLUSTER_ID",
                                           "KAFKA_INITIAL_CONTROLLERS",
                                           "KAFKA_SSL_*_FILENAME",
                                           "KAFKA_SSL_*_CREDENTIALS",
                                           "KAFKA_CLIENT_USERS*",
                                           "KAFKA_CLIENT_PASSWORDS*",
                                           "KAFKA_INTER_BROKER_USER*",
                                           "KAFKA_INTER_BROKER_PASSWORD*",
                                           "KAFKA_CONTROLLER_USER*",
                                           "KAFKA_CONTROLLER_PASSWORD*",
                                           "KAFKA_CERTIFICATE_PASSWORD*",
                                           "KAFKA_TLS_TYPE",
                                           "KAFKA_TLS_TRUSTSTORE_FILE",
                                           "KAFKA_TLS*_CLIENT_AUTH",
                                           "KAFKA*_PORT",
                                           "KAFKA*_PORT_*",
                                           "KAFKA*_SERVICE_HOST"};
    for (size_t i = 0; i < NELEMS(patterns); i++)
        if (fnmatch(patterns[i], variable, 0) == 0) return true;
    return false;
}

/* One underscore is a dot, two are an underscore, three are a dash. */
static void env_to_name(const char *p, struct strbuf *name)
{
    while (*p) {
        size_t run = min_size(strspn(p, "_"), 3);
        if (run) strbuf_add_char(name, "._-"[run - 1]);
        else strbuf_add_char(name, (char)tolower((unsigned char)*p));
        p += run ? run : 1;
    }
}

/* Bitnami keeps the underscore in the listener names SASL_SSL and SASL_PLAINTEXT. */
static void env_join_listener(struct strbuf *name)
{
    static const char prefix[] = "listener.name.sasl.";
    if (!name->s || strncmp(name->s, prefix, sizeof prefix - 1) != 0) return;
    char *rest = name->s + sizeof prefix - 1;
    if ((strncmp(rest, "ssl.", 4) == 0 || strncmp(rest, "plaintext.", 10) == 0) &&
        !conf_def_broker(slice_cstr(rest)))
        rest[-1] = '_';
}

void conf_env_spell(struct strbuf *out, const char *prefix, const char *name)
{
    strbuf_add_cstr(out, prefix);
    for (; *name; name++) strbuf_add_char(out, (char)(*name == '.' ? '_' : toupper((unsigned char)*name)));
}

static void env_warn(const char *variable, const char *prefix, struct slice name, struct strbuf *warnings)
{
    const struct conf_def *near = conf_def_nearest(name);
    strbuf_printf(warnings, "%s is not a broker setting and is ignored", variable);
    if (strstr(variable, "_ZOOKEEPER_")) strbuf_add_cstr(warnings, "; moldau does not use ZooKeeper");
    else if (near) {
        strbuf_add_cstr(warnings, "; did you mean ");
        conf_env_spell(warnings, prefix, near->name);
        strbuf_add_char(warnings, '?');
    }
    strbuf_add_char(warnings, '\n');
}

/* Escapes backslashes, control characters and those of `also`. */
static void escaped_add(struct strbuf *out, struct slice text, const char *also)
{
    for (const uint8_t *p = text.p; p < text.p + text.n; p++) {
        if (*p == '\\' || *p < ' ' || strchr(also, *p)) strbuf_printf(out, "\\u%04x", *p);
        else strbuf_add_char(out, (char)*p);
    }
}

static void env_add_escaped(struct strbuf *out, const char *text)
{
    escaped_add(out, slice_cstr(text), "");
}

/* The other images paste a value into a properties file, so their users write that format's escapes. Here a
 * backslash stands for itself, as in a password, unless that makes no sense: at the end of a line, in PEM
 * text, or outside the quotes of a JAAS login. */
static bool env_has_escapes(const char *name, const char *value)
{
    if (!strchr(value, '\\')) return false;
    if (strstr(value, "\\\n") || strstr(value, "\\\r\n") || strstr(value, "-----BEGIN ")) return true;
    if (!strstr(name, "sasl.jaas.config")) return false;
    char quote = 0;
    for (const char *p = value; p[0] && p[1]; p++) {
        if (*p == '\\' && !quote && (p[1] == ' ' || p[1] == '"')) return true;
        if (*p == '\\') p++;
        else if (*p == quote) quote = 0;
        else if (!quote && (*p == '"' || *p == '\'')) quote = *p;
    }
    return false;
}

/* Returns false, and adds nothing, unless the text is the value of a single property. */
static bool env_add_property_value(struct strbuf *out, const char *text)
{
    struct strbuf line = {0}, value = {0};
    struct props p;
    strbuf_printf(&line, "name=%s", text);
    props_init(&p, strbuf_slice(&line));
    bool single = props_next(&p) == 1;
    env_add_escaped(&value, strbuf_cstr(&p.value));
    single = single && props_next(&p) == 0;
    if (single) strbuf_add_slice(out, strbuf_slice(&value));
    props_fini(&p);
    strbuf_fini(&line);
    strbuf_fini(&value);
    return single;
}

static void env_add(const char *entry, const char *prefix, struct strbuf *out, struct strbuf *warnings,
                    struct strbuf *errors)
{
    const char *eq = strchr(entry, '=');
    if (!eq) return;
    struct strbuf variable = {0}, name = {0}, why = {0};
    strbuf_add(&variable, entry, (size_t)(eq - entry));
    env_to_name(variable.s + strlen(prefix), &name);
    if (strcmp(prefix, "KAFKA_CFG_") == 0) env_join_listener(&name);
    /* conf_finish needs zookeeper.connect to recognize a broker that expects others. */
    if (conf_name_is_known(strbuf_slice(&name)) || slice_eq_cstr(strbuf_slice(&name), "zookeeper.connect")) {
        env_add_escaped(out, strbuf_cstr(&name));
        strbuf_add_char(out, '=');
        if (!env_has_escapes(strbuf_cstr(&name), eq + 1) || !env_add_property_value(out, eq + 1)) {
            env_add_escaped(out, eq + 1);
            if (strstr(eq, "\\\\"))
                strbuf_printf(warnings, "%s keeps both backslashes of \\\\; Apache Kafka's image keeps one\n",
                              variable.s);
        }
        strbuf_add_char(out, '\n');
    } else if (!env_is_foreign(variable.s)) {
        if (eq[1] && conf_guard_is_missed(strbuf_slice(&name), prefix, &why))
            strbuf_printf(errors, "%s %s\n", variable.s, why.s);
        else env_warn(variable.s, prefix, strbuf_slice(&name), warnings);
    }
    strbuf_fini(&variable);
    strbuf_fini(&name);
    strbuf_fini(&why);
}

int conf_print_file(struct slice file, struct strbuf *out, struct strbuf *why)
{
    struct props p;
    int rc;
    props_init(&p, file);
    while ((rc = props_next(&p)) > 0) {
        escaped_add(out, strbuf_slice(&p.name), " =:#!");
        strbuf_add_char(out, '=');
        size_t blanks = strspn(strbuf_cstr(&p.value), " ");
        escaped_add(out, slice_of(strbuf_cstr(&p.value), blanks), " ");
        escaped_add(out, slice_of(strbuf_cstr(&p.value) + blanks, p.value.n - blanks), "");
        strbuf_add_char(out, '\n');
    }
    if (rc) strbuf_printf(why, "%d: %s", p.line, p.problem);
    props_fini(&p);
    return rc;
}

void conf_print_env(char *const *env, struct strbuf *out, struct strbuf *warnings, struct strbuf *errors)
{
    for (char *const *e = env; *e; e++)
        if (strncmp(*e, "KAFKA_", 6) == 0 && strncmp(*e, "KAFKA_CFG_", 10) != 0)
            env_add(*e, "KAFKA_", out, warnings, errors);
    for (char *const *e = env; *e; e++)
        if (strncmp(*e, "KAFKA_CFG_", 10) == 0) env_add(*e, "KAFKA_CFG_", out, warnings, errors);
}
