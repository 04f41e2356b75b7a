#include "auth/providers.h"
#include "base/props.h"
#include "base/text.h"
#include "libs/pattern.h"

#include <ctype.h>

#define FILE_BYTES_MAX (4 << 20)

enum provider { PROVIDER_ENV, PROVIDER_FILE, PROVIDER_DIRECTORY, PROVIDER_UNKNOWN };

struct placeholder {
    const char *text;      /* the setting's whole value; only set while resolving */
    const char *from, *to; /* its place in the text */
    char *name, *path, *key;
    enum provider provider;
};

/* Calls match with each item of a list with commas, until it returns true. */
static bool list_any(const char *list, bool (*match)(struct slice item, const char *with), const char *with)
{
    for (const char *p = list; p && *p;) {
        size_t n = strcspn(p, ",");
        if (match(java_trim(slice_of(p, n)), with)) return true;
        p += n + (p[n] == ',');
    }
    return false;
}

static bool name_matches(struct slice item, const char *name)
{
    return item.n && slice_eq_cstr(item, name);
}

static const char *provider_setting(const struct setting_source *s, const char *provider, const char *what)
{
    struct strbuf name = {0};
    strbuf_printf(&name, "config.providers.%s.%s", provider, what);
    const char *value = settings_text(s, name.s);
    strbuf_fini(&name);
    return value;
}

static enum provider provider_of(const char *class)
{
    static const char *const classes[] = {
        [PROVIDER_ENV] = "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
        [PROVIDER_FILE] = "org.apache.kafka.common.config.provider.FileConfigProvider",
        [PROVIDER_DIRECTORY] = "org.apache.kafka.common.config.provider.DirectoryConfigProvider"};
    enum provider p = 0;
    while (p < PROVIDER_UNKNOWN && !(class && slice_eq_cstr(java_trim(slice_cstr(class)), classes[p]))) p++;
    return p;
}

static void placeholder_fini(struct placeholder *x)
{
    free(x->name);
    free(x->path);
    free(x->key);
}

/* Finds the next ${name:key} or ${name:path:key} of a configured provider. */
static bool placeholder_next(const struct setting_source *s, const char *text, struct placeholder *out)
{
    const char *providers = settings_text(s, "config.providers");
    for (const char *from = text, *end; providers && (from = strstr(from, "${")) != NULL; from += 2) {
        const char *name = from + 2, *first = name + strcspn(name, ":}$");
        if (*first != ':') continue;
        char *provider = xstrndup(name, (size_t)(first - name));
        if (!list_any(providers, name_matches, provider) || !(end = strchr(first, '}'))) {
            free(provider);
            continue;
        }
        const char *second = memchr(first + 1, ':', (size_t)(end - first - 1)),
                   *key = (second ? second : first) + 1;
        *out = (struct placeholder){.from = from,
                                    .to = end + 1,
                                    .name = provider,
                                    .path = xstrndup(first + 1, second ? (size_t)(second - first - 1) : 0),
                                    .key = xstrndup(key, (size_t)(end - key)),
                                    .provider = provider_of(provider_setting(s, provider, "class"))};
        return true;
    }
    return false;
}

static int refuse(struct strbuf *why, const char *text)
{
    strbuf_add_cstr(why, text);
    return ERR_INVALID_CONFIG;
}

static int env_read(const struct setting_source *s, const struct placeholder *x, struct strbuf *out,
                    struct strbuf *why)
{
    const char *pattern = provider_setting(s, x->name, "param.allowlist.pattern"), *value = getenv(x->key);
    if (*x->path) return refuse(why, "the environment has no paths");
    if (pattern) {
        struct pattern *allowlist = pattern_of_setting(pattern, PATTERN_JAVA, 0, why);
        if (!allowlist) return refuse(why, " (in allowlist.pattern)");
        enum pattern_result found = pattern_match(allowlist, slice_cstr(x->key));
        pattern_free(allowlist);
        if (found == PATTERN_TOO_COMPLEX) return refuse(why, "allowlist.pattern is too complex to match");
        if (found == PATTERN_NO) return refuse(why, "the variable does not match allowlist.pattern");
    }
    if (!value) return refuse(why, "the variable is not set");
    strbuf_add_cstr(out, value);
    return 0;
}

/* Links and ".." are resolved first, so that neither leads out of an allowed directory. */
static bool path_is_below(struct slice allowed, const char *path)
{
    char *name = xstrndup(allowed.p, allowed.n), *root = *name == '/' ? os_real_path(name) : NULL;
    size_t n = root ? strlen(root) : 0;
    bool below = root && strncmp(path, root, n) == 0 && (n == 1 || !path[n] || path[n] == '/');
    free(name);
    free(root);
    return below;
}

static int path_read(struct os *os, const struct setting_source *s, const struct placeholder *x,
                     const char *path, struct strbuf *out, struct strbuf *why)
{
    const char *allowed = provider_setting(s, x->name, "param.allowed.paths");
    char *real = allowed && *allowed ? os_real_path(path) : NULL;
    int rc = 0;
    if (real && !list_any(allowed, path_is_below, real))
        rc = refuse(why, "the file is outside allowed.paths");
    else if (allowed && *allowed && !real) rc = refuse(why, "the file cannot be found");
    else if (os_read_file(os, real ? real : path, FILE_BYTES_MAX, out)) {
        strbuf_printf(why, "cannot read %s: %s", path, os_why());
        rc = ERR_INVALID_CONFIG;
    }
    free(real);
    return rc;
}

static bool setting_uses_key(const struct placeholder *x, const char *key)
{
    struct strbuf end = {0};
    strbuf_printf(&end, ":%s:%s}", x->path, key);
    bool uses = strstr(x->text, end.s) != NULL;
    strbuf_fini(&end);
    return uses;
}

/* Nearly any text parses as properties, including an error message that a script has saved. This asks for
 * NAME=VALUE on the first line that is not a comment, or for comments alone. */
static bool looks_like_properties(struct slice text)
{
    text = java_trim(text_skip_mark(text));
    if (!text.n) return false;
    while (text.n) {
        struct slice line = java_trim(text_take_until(&text, '\n'));
        if (!line.n || *line.p == '#' || *line.p == '!') continue;
        size_t n = 0;
        while (n < line.n && (isalnum(line.p[n]) || line.p[n] >= 0x80 || strchr("._-@/+", line.p[n]))) n++;
        line = java_trim(slice_of(line.p + n, line.n - n));
        return n && line.n && *line.p == '=';
    }
    return true;
}

static int file_read(struct os *os, const struct setting_source *s, const struct placeholder *x,
                     struct strbuf *out, struct strbuf *why)
{
    struct strbuf text = {0};
    struct props lines;
    size_t start = out->n;
    bool found = false, has_used_key = false;
    int rc = path_read(os, s, x, x->path, &text, why);
    props_init(&lines, strbuf_slice(&text));
    for (int more; rc == 0 && (more = props_next(&lines)) != 0;) {
        if (more < 0) rc = refuse(why, lines.problem);
        else if (!has_used_key) has_used_key = setting_uses_key(x, strbuf_cstr(&lines.name));
        if (more < 0 || !slice_eq_cstr(strbuf_slice(&lines.name), x->key)) continue;
        out->n = start; /* the last one counts */
        strbuf_add_cstr(out, strbuf_cstr(&lines.value));
        found = true;
    }
    props_fini(&lines);
    if (rc == 0 && !found && strlen(strbuf_cstr(&text)) != text.n) rc = refuse(why, "the file is not text");
    if (rc == 0 && !found && !has_used_key && !looks_like_properties(strbuf_slice(&text)))
        rc = refuse(why, "the file is empty or does not hold NAME=VALUE lines; to remove every key, leave "
                         "only a comment in it");
    if (text.n) explicit_bzero(text.s, text.n);
    strbuf_fini(&text);
    if (rc || found) return rc;
    strbuf_add_cstr(why, "the file has no such key");
    return ERR_NOENT;
}

static int directory_read(struct os *os, const struct setting_source *s, const struct placeholder *x,
                          struct strbuf *out, struct strbuf *why)
{
    struct strbuf path = {0}, text = {0};
    if (!*x->path || strchr(x->key, '/')) return refuse(why, "it must name a directory and a file in it");
    strbuf_printf(&path, "%s/%s", x->path, x->key);
    struct os_stat st;
    int rc = path_read(os, s, x, path.s, &text, why);
    if (rc && os_stat(os, path.s, &st) == ERR_NOENT && os_stat(os, x->path, &st) == 0) rc = ERR_NOENT;
    if (rc == 0 && strlen(strbuf_cstr(&text)) != text.n) rc = refuse(why, "the file is not text");
    if (rc == 0) strbuf_add_cstr(out, strbuf_cstr(&text));
    if (text.n) explicit_bzero(text.s, text.n);
    strbuf_fini(&text);
    strbuf_fini(&path);
    return rc;
}

static int placeholder_read(struct os *os, const struct setting_source *s, const struct placeholder *x,
                            struct strbuf *out, struct strbuf *why)
{
    strbuf_printf(why, "cannot resolve %.*s: ", (int)(x->to - x->from), x->from);
    if (x->provider == PROVIDER_ENV) return env_read(s, x, out, why);
    if (x->provider == PROVIDER_FILE) return file_read(os, s, x, out, why);
    if (x->provider == PROVIDER_DIRECTORY) return directory_read(os, s, x, out, why);
    strbuf_printf(why,
                  "config.providers.%s.class must be Apache Kafka's EnvVarConfigProvider, "
                  "FileConfigProvider or DirectoryConfigProvider",
                  x->name);
    return ERR_INVALID_CONFIG;
}

int providers_resolve_each(struct os *os, const struct setting_source *s, const char *text,
                           struct strbuf *out, struct strbuf *why, void *arg,
                           void (*review)(void *arg, struct provided *p))
{
    const char *rest = text;
    int rc = 0;
    for (struct placeholder x; rc == 0 && placeholder_next(s, rest, &x); placeholder_fini(&x)) {
        struct provided p = {.text = text, .placeholder = slice_of(x.from, (size_t)(x.to - x.from))};
        strbuf_add(out, rest, (size_t)(x.from - rest));
        rest = x.to;
        x.text = text;
        p.rc = placeholder_read(os, s, &x, &p.value, &p.why);
        if (review) review(arg, &p);
        if (p.rc) rc = refuse(why, strbuf_cstr(&p.why));
        else strbuf_add_slice(out, strbuf_slice(&p.value));
        if (p.value.n) explicit_bzero(p.value.s, p.value.n);
        strbuf_fini(&p.value);
        strbuf_fini(&p.why);
    }
    if (rc == 0) strbuf_add_cstr(out, rest);
    return rc;
}

int providers_resolve(struct os *os, const struct setting_source *s, const char *text, struct strbuf *out,
                      struct strbuf *why)
{
    return providers_resolve_each(os, s, text, out, why, NULL, NULL);
}

void providers_paths(const struct setting_source *s, const char *text, void *arg,
                     void (*found)(void *arg, const char *path, bool is_dir))
{
    for (struct placeholder x; placeholder_next(s, text, &x); placeholder_fini(&x)) {
        text = x.to;
        if (x.provider == PROVIDER_FILE || x.provider == PROVIDER_DIRECTORY)
            found(arg, x.path, x.provider == PROVIDER_DIRECTORY);
    }
}
