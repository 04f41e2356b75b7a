/* Within reach are, to write, the log directories, the audit log's folder, and tiered storage's cache and
 * directory; to read, the system's libraries and settings, and the folder of each file that the broker's
 * settings name: a new file there, such as a certificate that is renewed, is found. The file of AWS keys is
 * looked through like the settings, for its policies. */
#include "server/sandbox.h"
#include "base/text.h"
#include "auth/aws_login.h"
#include "aws/aws_profile.h"
#include "base/ini.h"
#include "base/err.h"
#include "base/logline.h"
#include "base/percent.h"
#include "base/url.h"
#include "conf/conf_tiers.h"
#include "os/confine.h"
#include "os/os.h"
#include "server/settings.h"
#include "server/tiers.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <strings.h>

#define FILE_BYTES_MAX (4 << 20)
#define INCLUDES_MAX 200 /* ends a cycle */

struct reach {
    struct os_reach *v;
    int n, includes_n;
};
static struct os_reach *add(struct reach *r, struct slice path, bool write)
{
    for (int i = 0; i < r->n; i++)
        if (r->v[i].write == write && slice_eq_cstr(path, r->v[i].path)) return &r->v[i];
    r->v = xrealloc(r->v, (size_t)(r->n + 1) * sizeof *r->v);
    r->v[r->n] = (struct os_reach){.path = xstrndup(path.p, path.n), .write = write};
    return &r->v[r->n++];
}
static void add_folder_of(struct reach *r, const char *file, bool write)
{
    const char *slash = strrchr(file, '/');
    if (!slash) add(r, slice_cstr("."), write);
    else if (slash > file) add(r, slice_of(file, (size_t)(slash - file)), write);
    else add(r, slice_cstr(file), write); /* not all there is for a file in / */
}

/* The kernel checks where a link leads. That file may be replaced too, so its folder is needed. */
static void add_readable(struct reach *r, const char *path)
{
    struct os_stat st;
    char *real = os_real_path(path);
    if (real && strcmp(real, OS_NULL_DEVICE) != 0 && os_stat(NULL, real, &st) == 0) {
        if (st.is_dir) add(r, slice_cstr(real), false);
        else add_folder_of(r, real, false);
    }
    free(real);
}

struct listing {
    struct reach *reach;
    const char *dir;
    void (*visit)(struct reach *r, const char *path);
};
static int add_each_cb(void *arg, const char *name, bool is_dir)
{
    const struct listing *l = arg;
    struct strbuf path = {0};
    (void)is_dir;
    strbuf_printf(&path, "%s/%s", l->dir, name);
    l->visit(l->reach, path.s);
    strbuf_fini(&path);
    return 0;
}
static void add_each(struct reach *r, const char *dir, void (*visit)(struct reach *r, const char *path))
{
    (void)!os_list_dir(NULL, dir, add_each_cb, &(struct listing){r, dir, visit});
}

/* false: there is no such file. */
static bool add_file(struct reach *r, const char *name)
{
    struct os_stat st;
    char *path = percent_file_path(name);
    bool there = *name && os_stat(NULL, path ? path : name, &st) == 0 && !st.is_dir;
    if (there) add_folder_of(r, path ? path : name, false);
    if (there) add_readable(r, path ? path : name);
    free(path);
    return there;
}
static void add_words(struct reach *r, char *text, const char *between)
{
    char *save;
    for (char *s = strtok_r(text, between, &save); s; s = strtok_r(NULL, between, &save)) add_file(r, s);
}
/* The file that a text names, or those that it has in quotes or as words: a name alone or in quotes may hold
 * blanks and commas. */
static void add_named(struct reach *r, struct slice text)
{
    char *copy = xstrndup(text.p, text.n), *words = xstrndup(text.p, text.n);
    if (!add_file(r, copy)) {
        add_words(r, words, " \t\r\n,;=\"");
        add_words(r, copy, "\"");
        memcpy(copy, text.p, strnlen((const char *)text.p, text.n));
        add_words(r, copy, "'");
    }
    explicit_bzero(copy, text.n);
    explicit_bzero(words, text.n);
    free(copy);
    free(words);
}
static void add_provided(void *reach, const char *path, bool is_dir)
{
    if (is_dir) add(reach, slice_cstr(path), false);
    else add_folder_of(reach, path, false);
    add_readable(reach, path);
}
static void add_settings(struct reach *r, const struct conf *c)
{
    for (int l = 0; l < CONF_LAYERS; l++) {
        for (int i = 0; i < CONF_BROKER_COUNT; i++)
            if (c->settings[i].text[l].p) add_named(r, c->settings[i].text[l]);
        for (size_t i = 0; i < c->extras_n; i++)
            if (c->extras[i].text[l].p) add_named(r, c->extras[i].text[l]);
    }
    settings_provider_paths(c, r, add_provided);
}
static void add_policies(struct reach *r, const char *keys)
{
    struct strbuf file = {0}, text = {0}, unused = {0};
    struct ini i;
    if (keys && (os_read_file(NULL, keys, FILE_BYTES_MAX, &file) ||
                 text_decode_file(strbuf_slice(&file), &text, &unused)))
        text.n = 0; /* who opens it tells why not */
    strbuf_fini(&file);
    strbuf_fini(&unused);
    ini_init(&i, strbuf_slice(&text));
    for (enum ini_row row; (row = ini_next(&i)) != INI_END;) {
        if (row != INI_SETTING || !ini_is(&i, "policy") || !i.value.n) continue;
        char *name = xstrndup(i.value.p, i.value.n), *path = aws_policy_path(keys, name);
        add_file(r, path);
        free(name);
        free(path);
    }
    if (text.n) explicit_bzero(text.s, text.n);
    strbuf_fini(&text);
}
/* Cuts quotes, blanks and a comment off the value of a line. */
static const char *profile_value(char *text)
{
    text += strspn(text, " \t=\"'");
    size_t n = strcspn(text, "\"'#");
    while (n && strchr(" \t", text[n - 1])) n--;
    text[n] = 0;
    return text;
}
/* A file or folder with settings of Kerberos or OpenSSL, and the files and keytabs that these refer to. */
static void add_profile(struct reach *r, const char *path)
{
    struct strbuf text = {0};
    struct os_stat st;
    if (os_stat(NULL, path, &st) || r->includes_n++ >= INCLUDES_MAX) return;
    add_readable(r, path);
    if (st.is_dir) add_each(r, path, add_profile);
    else if (st.size) (void)!os_read_file(NULL, path, FILE_BYTES_MAX, &text); /* a pipe is left unread */

    for (char *rest = text.n ? text.s : NULL, *line; (line = strsep(&rest, "\r\n")) != NULL;) {
        line += strspn(line, " \t.");
        const char *key = strsep(&line, " \t="), *value = line ? profile_value(line) : "";
        bool includes = strcmp(key, "include") == 0 || strcmp(key, "includedir") == 0;
        if (includes && strchr(value, '$')) /* OpenSSL would skip an unreadable file in silence */
            logline(LOG_WARN, "sandbox", "%s includes %s, which may be unreadable; write out its path", path,
                    value);
        else if (includes) add_profile(r, value);
        else if (fnmatch("default_*keytab_name", key, 0) == 0 && strchr(value, '/'))
            add_file(r, strchr(value, '/'));
    }
    strbuf_fini(&text);
}
/* The paths in a variable, between colons. A keytab's "FILE:" names no file, and so adds nothing. */
static void add_variable(struct reach *r, const char *name, const char *otherwise,
                         void (*visit)(struct reach *r, const char *path))
{
    const char *value = getenv(name);
    char *copy = xstrdup(value ? value : otherwise), *save;
    for (char *s = strtok_r(copy, ":", &save); s; s = strtok_r(NULL, ":", &save)) visit(r, s);
    free(copy);
}
/* Where the libraries for TLS and Kerberos find their own settings, if not in /etc. */
static void add_environment(struct reach *r)
{
    static const char *const names[] = {"KRB5_CONFIG", "KRB5_KTNAME", "KRB5_CLIENT_KTNAME", "OPENSSL_CONF",
                                        "SSL_CERT_FILE"};
    for (size_t i = 0; i < NELEMS(names); i++) {
        const char *v = getenv(names[i]);
        if (v) add_named(r, slice_cstr(v));
    }
    add_variable(r, "KRB5_CONFIG", "/etc/krb5.conf", add_profile);
    add_variable(r, "KRB5_KTNAME", "/etc/krb5.keytab", add_readable);
    add_variable(r, "KRB5_CLIENT_KTNAME", "", add_readable);
    add_variable(r, "OPENSSL_CONF", "/etc/ssl/openssl.cnf:/etc/pki/tls/openssl.cnf", add_profile);
    add_variable(r, "OPENSSL_CONF_INCLUDE", "", add_profile);
    add_variable(r, "OPENSSL_MODULES", "", add_readable);
    add_variable(r, "SSL_CERT_DIR", "", add_readable);
}
static void add_system(struct reach *r)
{
    static const char *const parts[] = {
        "/usr",           "/lib",
        "/lib64",         "/etc",
        "/proc",          "/sys/devices/system/cpu",
        "/dev/urandom",   "/run/systemd/resolve", /* where /etc/resolv.conf leads */
        "/run/resolvconf"};
    for (size_t i = 0; i < NELEMS(parts); i++) add(r, slice_cstr(parts[i]), false);
    static const char *const maybe_links[] = {"/etc/resolv.conf",       "/etc/hosts",
                                              "/etc/host.conf",         "/etc/nsswitch.conf",
                                              "/etc/gai.conf",          "/etc/ssl/cert.pem",
                                              "/etc/ssl/ca-bundle.pem", "/etc/pki/tls/certs/ca-bundle.crt",
                                              "/etc/ssl/certs",         "/etc/ssl/certs/ca-certificates.crt"};
    for (size_t i = 0; i < NELEMS(maybe_links); i++) add_readable(r, maybe_links[i]);
    add(r, slice_cstr("/var/lib/sss/pubconf"), false); /* SSSD tells Kerberos its servers here */
    add(r, slice_cstr(OS_NULL_DEVICE), true);
#ifdef MOLDAU_VERIFY
    add(r, slice_cstr("/proc/self/exe"), false); /* a sanitizer reads the symbols for its backtraces */
#endif
    add_variable(r, "LD_LIBRARY_PATH", "", add_readable);
}
/* The sandbox lets nobody make a link, so this one is the operator's. */
static void add_linked_partition(void *r, const char *path)
{
    if (fnmatch("*-*[0-9]", strrchr(path, '/'), 0) == 0) add(r, slice_cstr(path), true);
}
static void add_directories(struct reach *r, const struct conf *c)
{
    size_t n;
    const struct slice *dirs = conf_log_dirs(c, &n);
    const char *meta = conf_str(c, CONF_METADATA_LOG_DIR), *audit = conf_str(c, CONF_MOLDAU_AUDIT_LOG);
    int first = r->n;
    for (size_t i = 0; i < n; i++) add(r, dirs[i], true);
    if (meta) add(r, slice_cstr(meta), true);
    for (int i = first; i < r->n; i++) (void)!os_mkdir_p(NULL, r->v[i].path); /* who opens it tells why not */
    for (int i = first, end = r->n; i < end; i++) os_each_link(r->v[i].path, add_linked_partition, r);
    if (audit && *audit && strncmp(audit, "/dev/std", 8) != 0) add_folder_of(r, audit, true);
    if (audit && os_is_link(audit)) add(r, slice_cstr(audit), true);
}
/* For a link whose target may lie in a folder that must stay closed, such as the home folder. */
static void add_alone(struct reach *r, const char *path)
{
    add(r, slice_cstr(path), false);
}
static void aws_file_cb(void *r, const char *path)
{
    if (path && strcmp(path, "/dev/null") != 0) add_file(r, path);
}
/* Allows the files that the AWS credential chain and TLS read. Any profile may be the source of another, and
 * name a token's file. */
static void add_aws(struct reach *r)
{
    static const char *const names[] = {"AWS_CA_BUNDLE", "AWS_WEB_IDENTITY_TOKEN_FILE",
                                        "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"};
    struct strbuf path = {0};
    struct aws_profiles files;
    for (size_t i = 0; i < NELEMS(names); i++) aws_file_cb(r, getenv(names[i]));
    strbuf_printf(&path, "%s/.aws", getenv("HOME") ? getenv("HOME") : "");
    add(r, strbuf_slice(&path), false);
    add_each(r, path.s, add_alone);
    aws_profiles_read(NULL, &files);
    if (aws_variable("AWS_SHARED_CREDENTIALS_FILE")) aws_file_cb(r, files.credentials_path.s);
    if (aws_variable("AWS_CONFIG_FILE")) aws_file_cb(r, files.config_path.s);
    aws_profiles_each(&files, "web_identity_token_file", aws_file_cb, r);
    aws_profiles_each(&files, "ca_bundle", aws_file_cb, r);
    aws_profiles_fini(&files);
    strbuf_fini(&path);
}
static void add_tiers(struct reach *r, const struct conf *c)
{
    struct arena a = {0};
    struct conf_store store;
    const char *cache = conf_str(c, CONF_MOLDAU_REMOTE_CACHE_DIR);
    conf_store_init(&store, c, &a);
    char *root = url_directory(store.url);
    if (root) add(r, slice_cstr(root), true)->held = true;
    if (cache && os_mkdir_p(NULL, cache) == 0)
        add(r, slice_cstr(cache), true); /* tiers_open reports a failure */
    free(root);
    arena_fini(&a);
}

int sandbox_enter(const struct conf *c, struct strbuf *why)
{
    const char *when = conf_str(c, CONF_MOLDAU_SANDBOX);
    struct reach r = {0};
    if (strcmp(when, "never") == 0) {
        logline(LOG_INFO, "sandbox", "none: moldau.sandbox=never");
        return 0;
    }
    add_system(&r);
    add_environment(&r);
    add_settings(&r, c);
    add_policies(&r, conf_str(c, CONF_MOLDAU_IAM_CREDENTIALS_FILE));
    add_directories(&r, c);
    bool tiers = c->is_broker && conf_has_store(c);
    if (tiers) add_tiers(&r, c);
    add_aws(&r); /* for logins at other nodes, for S3, and for mirrors, which may be defined at any time */
    const char *lost = strcmp(when, "auto") == 0 ? os_confine_try(r.v, r.n) : NULL;
    if (lost) logline(LOG_WARN, "sandbox", "none: Landlock does not work on the file system of %s", lost);
    else if (os_confine(r.v, r.n))
        logline(LOG_INFO, "sandbox",
                "this process writes to its log directories%s only, reads only system and configured files, "
                "and cannot run programs",
                tiers ? " and tiered storage" : "");
    else if (strcmp(when, "auto") == 0)
        logline(LOG_WARN, "sandbox", "none: Landlock is not available (%s)", os_why());
    else strbuf_printf(why, "moldau.sandbox=always, but Landlock is not available: %s", os_why());
    for (int i = 0; i < r.n; i++) free((char *)(uintptr_t)r.v[i].path);
    free(r.v);
    return why->n ? ERR_INVALID_CONFIG : 0;
}
