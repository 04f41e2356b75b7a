/* A mirror's login at its source. The settings come from a client, so they must not lead to the broker's own
 * files: each file comes with the settings, and is written beside the metadata log for the libraries to read.
 */
#include "mirror/mirror_int.h"
#include "libs/pattern.h"
#include "auth/jaas.h"
#include "base/text.h"
#include "client/security.h"
#include "mirror/plan.h"

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

#define NAMED_PREFIX "moldau.mirror.source."
#define SETTINGS_MAX 100
#define SETTING_NAME_BYTES_MAX 100
#define FILES_BYTES_MAX (1 << 20)

typedef const struct kp_alter_mirror_request request;

/* ---- checking ---- */
static int refuse(struct strbuf *why, const char *text)
{
    strbuf_add_cstr(why, text);
    return ERR_INVALID_CONFIG;
}

static int check_path(request *q, struct slice name, struct slice value, struct strbuf *why)
{
    char placeholder[32];
    for (int32_t i = 0; i < q->files_n; i++) {
        snprintf(placeholder, sizeof placeholder, MIRROR_FILE_FORMAT, i);
        if (slice_eq_cstr(value, placeholder)) return 0;
    }
    strbuf_add_slice(why, name);
    return refuse(why, " names a file that does not come with the request; brokers read none of their own.");
}

static int check_jaas(request *q, struct slice text, bool *has_keytab, struct strbuf *why)
{
    struct jaas j = {0};
    int rc = jaas_read(text, &j, why);
    for (int i = 0; rc == 0 && i < j.options_n; i++) {
        const char *name = j.options[i].name;
        *has_keytab |= strcmp(name, "keyTab") == 0;
        if (strcmp(name, "awsProfileName") == 0 || strcmp(name, "ticketCache") == 0) {
            strbuf_add_cstr(why, name);
            rc = refuse(why, " refers to files that brokers cannot read.");
        } else if (mirror_names_file(slice_cstr(name)))
            rc = check_path(q, slice_cstr(name), slice_cstr(j.options[i].value), why);
    }
    jaas_fini(&j);
    return rc ? ERR_INVALID_CONFIG : 0;
}

static struct slice setting_of(request *q, const char *name)
{
    for (int32_t i = q->settings_n - 1; i >= 0; i--)
        if (slice_eq_cstr(q->settings[i].name, name)) return q->settings[i].value;
    return (struct slice){0};
}

static bool begins_with(struct slice s, const char *prefix)
{
    return s.n >= strlen(prefix) && strncasecmp((const char *)s.p, prefix, strlen(prefix)) == 0;
}

static int check_login(request *q, struct strbuf *why)
{
    size_t bytes = 0;
    bool has_keytab = false;
    int rc = 0;
    for (int32_t i = 0; i < q->files_n; i++) bytes += q->files[i].contents.n;
    if (q->settings_n > SETTINGS_MAX || q->files_n > MIRROR_FILES_MAX || bytes > FILES_BYTES_MAX)
        return refuse(why, "A login has at most 100 settings, and 8 files of 1 MiB together.");
    for (int32_t i = 0; rc == 0 && i < q->settings_n; i++) {
        struct slice name = q->settings[i].name, value = q->settings[i].value;
        if (!name.n || name.n > SETTING_NAME_BYTES_MAX || !text_is_utf8(name, NULL) ||
            memchr(name.p, 0, name.n) || (value.n && memchr(value.p, 0, value.n)))
            rc = refuse(why, "A setting of the login is malformed.");
        else if (slice_eq_cstr(name, "sasl.jaas.config")) rc = check_jaas(q, value, &has_keytab, why);
        else if (mirror_names_file(name)) rc = check_path(q, name, value, why);
        else if (slice_eq_cstr(name, "sasl.oauthbearer.token.endpoint.url") && !begins_with(value, "http"))
            rc = refuse(why, "sasl.oauthbearer.token.endpoint.url must start with http:// or https://, since "
                             "brokers could not renew a token from a file.");
    }
    struct slice mechanism = setting_of(q, "sasl.mechanism");
    bool kerberos = begins_with(setting_of(q, "security.protocol"), "SASL") &&
                    (!mechanism.p || begins_with(mechanism, "GSSAPI"));
    if (rc == 0 && kerberos && !has_keytab)
        rc = refuse(why, "A Kerberos login needs a keyTab in sasl.jaas.config.");
    return rc;
}

static int check_source(struct slice list, struct strbuf *why)
{
    struct slice server, host;
    int32_t port;
    int n = 0;
    for (; text_take_name(&list, &server); n++)
        if (conf_host_port_parse(server, &host, &port) || !host.n || port < 1 || port > 65535) n = INT32_MIN;
    return n > 0 ? 0 : refuse(why, "The source must be a list of HOST:PORT.");
}

int mirror_check(const struct kp_alter_mirror_request *q, struct strbuf *why)
{
    struct pattern *topics = NULL;
    if (q->topics.p && pattern_new(q->topics, &topics))
        return refuse(why, "The topics are not a regular expression that this broker can use.");
    if (topics) pattern_free(topics);
    for (int32_t i = 0; i < q->acls_n; i++)
        if (!q->acls[i].remove && !plan_acl_is_sound(&q->acls[i])) return refuse(why, "An ACL is malformed.");
    int rc = q->source.p && !mirror_source_is_named(q->source) ? check_source(q->source, why) : 0;
    return rc ? rc : check_login(q, why);
}

/* ---- named sources ---- */
/* Returns the client setting that x defines for the source, or null. Only the static layer counts, because
 * clients can change the others. */
static struct slice named_setting(const struct conf_extra *x, struct slice source)
{
    struct slice name = slice_cstr(x->name);
    bool defines = x->text[CONF_LAYER_STATIC].p && mirror_take_prefix(&name, NAMED_PREFIX) &&
                   slice_eq(text_take_until(&name, '.'), source);
    return defines ? name : (struct slice){0};
}

struct slice login_named_address(const struct conf *c, struct slice source)
{
    for (size_t i = 0; i < c->extras_n; i++)
        if (slice_eq_cstr(named_setting(&c->extras[i], source), "bootstrap.servers"))
            return c->extras[i].text[CONF_LAYER_STATIC];
    return (struct slice){0};
}

void login_named(const struct conf *c, struct slice source, struct arena *a,
                 struct kp_alter_mirror_request *out)
{
    *out = (struct kp_alter_mirror_request){.settings = arena_zalloc(a, c->extras_n, sizeof *out->settings)};
    for (size_t i = 0; i < c->extras_n; i++) {
        struct slice name = named_setting(&c->extras[i], source);
        if (name.n)
            out->settings[out->settings_n++] = (struct kp_alter_mirror_request_setting){
                arena_slice_dup(a, name), arena_slice_dup(a, c->extras[i].text[CONF_LAYER_STATIC])};
    }
}

/* ---- loading ---- */
struct loaded {
    request *q;
    struct strbuf *values; /* with the paths filled in */
};

static const char *loaded_get(const void *arg, const char *name)
{
    const struct loaded *x = arg;
    for (int32_t i = x->q->settings_n - 1; i >= 0; i--)
        if (slice_eq_cstr(x->q->settings[i].name, name)) return strbuf_cstr(&x->values[i]);
    return NULL;
}

static void fill_in_paths(struct slice value, const char *prefix, int files_n, struct strbuf *out)
{
    char placeholder[32];
    for (size_t at = 0; at < value.n;) {
        int i = 0, n = 0;
        for (; value.p[at] == '$' && i < files_n && !n; i++) {
            n = snprintf(placeholder, sizeof placeholder, MIRROR_FILE_FORMAT, i);
            if (!begins_with(slice_of(value.p + at, value.n - at), placeholder)) n = 0;
        }
        if (n) strbuf_printf(out, "%s%d", prefix, i - 1);
        else strbuf_add_char(out, (char)value.p[at]);
        at += n ? (size_t)n : 1;
    }
}

int login_load(struct os *os, const struct kp_alter_mirror_request *login, bool named, const char *prefix,
               int *files_n, struct client_security **out, struct strbuf *why)
{
    struct loaded x = {login, xcalloc((size_t)login->settings_n, sizeof *x.values)};
    struct strbuf path = {0};
    int rc = named ? 0 : check_login(login, why);
    for (*files_n = 0; rc == 0 && *files_n < login->files_n; ++*files_n) {
        struct slice contents = login->files[*files_n].contents;
        strbuf_reset(&path);
        strbuf_printf(&path, "%s%d", prefix, *files_n);
        if ((rc = os_write_file_over(os, path.s, contents.p, contents.n)) != 0)
            strbuf_printf(why, "cannot write %s: %s", path.s, os_why());
    }
    for (int32_t i = 0; i < login->settings_n; i++)
        fill_in_paths(login->settings[i].value, prefix, login->files_n, &x.values[i]);
    if (rc == 0) rc = client_security_new(os, loaded_get, &x, out, why);
    for (int32_t i = 0; i < login->settings_n; i++) {
        if (x.values[i].n) explicit_bzero(x.values[i].s, x.values[i].n);
        strbuf_fini(&x.values[i]);
    }
    free(x.values);
    strbuf_fini(&path);
    return rc;
}

static const char *named_get(const void *login, const char *name)
{
    return (const char *)setting_of(login, name).p;
}

void mirror_sources_check(struct os *os, const struct conf *c, struct strbuf *problems)
{
    for (size_t i = 0; i < c->extras_n; i++) {
        struct slice name = slice_cstr(c->extras[i].name);
        if (!mirror_take_prefix(&name, NAMED_PREFIX)) continue;
        struct slice source = text_take_until(&name, '.');
        if (!slice_eq_cstr(name, "bootstrap.servers")) continue;
        struct arena a = {0};
        struct strbuf why = {0};
        struct kp_alter_mirror_request login;
        struct client_security *security = NULL;
        login_named(c, source, &a, &login);
        if (check_source(login_named_address(c, source), &why) ||
            client_security_load(os, named_get, &login, &security, &why))
            strbuf_printf(problems, NAMED_PREFIX "%.*s cannot be used: %s\n", TEXT(source),
                          strbuf_cstr(&why));
        client_security_free(security);
        strbuf_fini(&why);
        arena_fini(&a);
    }
}

/* ---- the broker's own AWS credentials ---- */
static bool server_is_listed(struct slice list, struct slice server)
{
    for (struct slice entry; text_take_name(&list, &entry);) {
        bool wild = mirror_take_prefix(&entry, "*");
        size_t at = 0;
        while (wild && server.n - at > entry.n &&
               (isalnum(server.p[at]) || server.p[at] == '-' || server.p[at] == '.'))
            at++;
        if (server.n - at == entry.n &&
            strncasecmp((const char *)server.p + at, (const char *)entry.p, entry.n) == 0)
            return true;
    }
    return false;
}

int login_check_aws(const struct conf *c, const struct kp_alter_mirror_request *login, struct slice source,
                    struct strbuf *why)
{
    const char *allowed = conf_str(c, CONF_MOLDAU_MIRROR_AWS_SOURCES);
    if (!client_settings_use_own_aws(named_get, login)) return 0;
    for (struct slice all = source, server; text_take_name(&source, &server);) {
        if (server_is_listed(slice_cstr(allowed), server)) continue;
        strbuf_printf(
            why,
            "the login has no access key, and moldau.mirror.aws.sources does not allow the broker's own at "
            "%.*s; "
            "to allow it, add moldau.mirror.aws.sources=%.*s to each broker's file, or use a named source",
            TEXT(server), TEXT(all));
        return ERR_INVALID_CONFIG;
    }
    return 0;
}

/* ---- removing ---- */
void login_remove_files(struct os *os, const char *prefix, int files_n)
{
    struct strbuf path = {0};
    for (int i = 0; i < files_n; i++) {
        strbuf_reset(&path);
        strbuf_printf(&path, "%s%d", prefix, i);
        int rc = os_unlink(os, path.s);
        if (rc && rc != ERR_NOENT) logline(LOG_WARN, path.s, "cannot remove a mirror's secret: %s", os_why());
    }
    strbuf_fini(&path);
}
