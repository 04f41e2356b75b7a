#include "spring/sources.h"
#include "base/err.h"
#include "base/text.h"
#include "spring/profile.h"
#include "spring/spring_random.h"
#include "spring/spring_value.h"
#include "spring/yaml.h"

#include <ctype.h>
#include <stdlib.h>

#define EXPANSIONS_MAX 2000 /* placeholders looked up, in all */
#define EXPANDED_MAX 65536  /* bytes of a value */
#define NESTED_MAX 8        /* placeholders in placeholders */
#define PROFILES_MAX 64

/* ---- what is wrong ---- */
static void add_place(const struct setting *t, struct strbuf *out)
{
    if (t->line) strbuf_printf(out, "%s:%d: %.*s", t->file, t->line, NAME_MAX_BYTES, t->name);
    else strbuf_printf(out, "the environment: %.*s", NAME_MAX_BYTES, t->name);
}

int sources_refuse(struct sources *s, const struct setting *t, const char *fmt, ...)
{
    va_list ap;
    add_place(t, s->why);
    va_start(ap, fmt);
    strbuf_vprintf(s->why, fmt, ap);
    va_end(ap);
    return ERR_INVALID_CONFIG;
}

void sources_warn(struct sources *s, const struct setting *t, const char *text)
{
    struct strbuf b;
    strbuf_init(&b);
    add_place(t, &b);
    strbuf_add_cstr(&b, text);
    if (s->from->warn) s->from->warn(s->from->arg, b.s);
    strbuf_fini(&b);
}

/* ---- placeholders ---- */
static const char *env_value(const struct sources *s, const char *name, size_t n)
{
    for (char *const *e = s->from->env; e && *e; e++)
        if (strncmp(*e, name, n) == 0 && (*e)[n] == '=') return *e + n + 1;
    return NULL;
}

static const char *lookup(const struct sources *s, const char *name, size_t n)
{
    char upper[NAME_MAX_BYTES] = {};
    const char *v = env_value(s, name, n);
    for (size_t i = 0; i < n && n < sizeof upper; i++)
        upper[i] = (char)(isalnum((unsigned char)name[i]) ? toupper((unsigned char)name[i]) : '_');
    if (!v && n < sizeof upper) v = env_value(s, upper, n);
    size_t joined = 0; /* Spring's own spelling drops the dashes */
    for (size_t i = 0; i < n && n < sizeof upper; i++)
        if (name[i] != '-') upper[joined++] = upper[i];
    if (!v && joined) v = env_value(s, upper, joined);
    for (int i = s->list.n - 1; !v && i >= 0; i--)
        if (spring_same(s->list.v[i].name, strlen(s->list.v[i].name), name, n)) v = s->list.v[i].value;
    return v;
}

/* The brace that ends what begins before p; NULL: none does. */
static const char *brace_end(const char *p)
{
    for (int open = 1; *p; p++) {
        if (p[0] == '$' && p[1] == '{') open++;
        if (*p == '}' && --open == 0) return p;
    }
    return NULL;
}

static int expand(struct sources *s, const struct setting *t, const char *text, size_t n, int depth,
                  struct strbuf *out);

static int expand_one(struct sources *s, const struct setting *t, const char *name, const char *end,
                      int depth, struct strbuf *out)
{
    const char *colon = memchr(name, ':', (size_t)(end - name)), *name_end = colon ? colon : end;
    if (depth > NESTED_MAX) return sources_refuse(s, t, ": placeholders are nested too deeply");
    const char *v = lookup(s, name, (size_t)(name_end - name));
    if (v) return expand(s, t, v, strlen(v), depth + 1, out);
    int rc = spring_random_add(slice_of(name, (size_t)(name_end - name)), out);
    if (rc == 0) return 0;
    if (colon) return expand(s, t, colon + 1, (size_t)(end - colon - 1), depth + 1, out);
    if (rc == ERR_FORMAT)
        return sources_refuse(s, t, ": a random number needs a range such as (10) or [1024,65536]");
    return sources_refuse(
        s, t,
        ": ${%.*s} has no value: neither the environment nor the file defines it, and it has no default",
        (int)min_size((size_t)(name_end - name), NAME_MAX_BYTES), name);
}

static int expand(struct sources *s, const struct setting *t, const char *text, size_t n, int depth,
                  struct strbuf *out)
{
    int rc = 0;
    if (n > EXPANDED_MAX) return sources_refuse(s, t, " is too long");
    for (const char *p = text, *end = text + n; p < end && rc == 0;) {
        bool opens = end - p > 2 && p[0] == '$' && p[1] == '{';
        if (opens && ++s->expansions > EXPANSIONS_MAX) return sources_refuse(s, t, ": too many placeholders");
        const char *close = opens ? brace_end(p + 2) : NULL;
        if (close && close < end) {
            rc = expand_one(s, t, p + 2, close, depth, out);
            p = close + 1;
        } else strbuf_add_char(out, *p++);
        if (out->n > EXPANDED_MAX) return sources_refuse(s, t, " is too long");
    }
    return rc;
}

int sources_expand(struct sources *s, const struct setting *t, const char *text, struct strbuf *out)
{
    return expand(s, t, text, strlen(text), 0, out);
}

/* ---- profiles ---- */
static bool is(const char *name, const char *what)
{
    return spring_same(name, strlen(name), what, strlen(what));
}

/* Leaves out empty if a placeholder has no value. That is no error: the application may have other sources.
 */
static void expand_or_warn(struct sources *s, const struct setting *t, const char *text, bool warns,
                           struct strbuf *out)
{
    struct strbuf *why = s->why, problem = {0};
    s->why = &problem;
    if (expand(s, t, text, strlen(text), 0, out)) {
        strbuf_reset(out);
        strbuf_add_cstr(&problem, "; the setting is ignored");
        if (warns && s->from->warn) s->from->warn(s->from->arg, problem.s);
    }
    s->why = why;
    strbuf_fini(&problem);
}

/* Whether name is "list[n]", with n above 0. */
static bool continues_list(const char *name, const char *list)
{
    const char *bracket = strrchr(name, '[');
    return bracket && spring_same(name, (size_t)(bracket - name), list, strlen(list)) && bracket[1] != '0';
}

/* A .properties file may write a list as name[0], name[1] and so on. Each such list becomes one setting. */
static void lists_join(struct setting_list *l)
{
    for (struct setting *t = l->v; l->n && t < l->v + l->n; t++) {
        size_t n = strlen(t->name);
        if (n < 3 || strcmp(t->name + n - 3, "[0]") != 0 ||
            (strncasecmp(t->name, "spring.profiles", 15) != 0 &&
             strncasecmp(t->name, "spring.config.activate.", 23) != 0))
            continue;
        struct strbuf all = {0};
        t->name[n - 3] = 0;
        strbuf_add_cstr(&all, t->value);
        for (const struct setting *x = l->v; x < l->v + l->n && all.n <= EXPANDED_MAX; x++)
            if (x->document == t->document && continues_list(x->name, t->name))
                strbuf_printf(&all, ",%s", x->value);
        free(t->value);
        t->value = xstrdup(strbuf_cstr(&all));
        strbuf_fini(&all);
    }
}

/* A setting's last value so far, with its placeholders replaced, or the environment's; "" if there is none.
 */
static const char *config_value(struct sources *s, const char *name)
{
    struct setting t = {.name = arena_printf(&s->arena, "%s", name)};
    struct strbuf text = {0};
    const char *value = lookup(s, name, strlen(name));
    for (int i = 0; i < s->list.n; i++)
        if (s->list.v[i].value == value) t = s->list.v[i];
    if (value) expand_or_warn(s, &t, value, true, &text);
    const char *copy = arena_printf(&s->arena, "%s", strbuf_cstr(&text));
    strbuf_fini(&text);
    return copy;
}

/* Adds the profiles of a setting, each followed by the members of its group. */
static int profiles_add(struct sources *s, const char *setting, struct strbuf *all, int *n)
{
    int rc = 0;
    for (struct slice rest = slice_cstr(config_value(s, setting)), name;
         rc == 0 && text_take_name(&rest, &name);) {
        bool known_already = false;
        for (struct slice have = strbuf_slice(all), one; text_take_name(&have, &one);)
            known_already |= slice_eq(one, name);
        if (known_already) continue;
        if (++*n > PROFILES_MAX) {
            strbuf_printf(s->why, "%s: more than %d profiles are active", s->from->file, PROFILES_MAX);
            return ERR_INVALID_CONFIG;
        }
        strbuf_printf(all, "%s%.*s", all->n ? "," : "", (int)name.n, (const char *)name.p);
        const char *group =
            arena_printf(&s->arena, "spring.profiles.group.%.*s", (int)name.n, (const char *)name.p);
        rc = profiles_add(s, group, all, n);
    }
    return rc;
}

static int profiles_find(struct sources *s)
{
    struct strbuf all = {0};
    int n = 0, rc = profiles_add(s, "spring.profiles.include", &all, &n);
    if (rc == 0) rc = profiles_add(s, "spring.profiles.active", &all, &n);
    if (rc == 0 && !n) rc = profiles_add(s, "spring.profiles.default", &all, &n);
    s->profiles = arena_printf(&s->arena, "%s", n ? all.s : "default");
    strbuf_fini(&all);
    return rc;
}

/* ---- the files ----
 *
 * They are read twice: first without anything that depends on a profile, to find the active profiles. Later
 * settings win, so a document is followed by its imports, and a file by the files of its profiles. */
struct source_file {
    const char *path;
    const char *hint; /* the extension that a location gives in brackets, or NULL */
};

static int file_add(struct sources *s, struct source_file from, struct slice text);

static bool file_is_yaml(const char *file)
{
    const char *ending = strrchr(file, '.');
    return ending && (strcasecmp(ending, ".yml") == 0 || strcasecmp(ending, ".yaml") == 0);
}

/* ERR_NOENT, without a sentence, if there is no such file. */
static int file_load(struct sources *s, struct source_file from)
{
    const char *file = from.path;
    struct strbuf text = {0};
    for (int i = 0; i < s->files_n; i++)
        if (strcmp(s->files[i], file) == 0) return 0;
    int rc = s->from->read ? s->from->read(s->from->arg, file, &text) : ERR_NOENT;
    if (rc == 0) rc = file_add(s, from, strbuf_slice(&text)) ? ERR_INVALID_CONFIG : 0;
    else if (rc != ERR_NOENT) strbuf_printf(s->why, "cannot read %s: %s", file, err_text(rc));
    strbuf_fini(&text);
    return rc;
}

/* application-prod.yml for application.yml, and .env-prod for .env[.properties]. */
static int profile_load(struct sources *s, struct source_file of, struct slice profile)
{
    static const char *const endings[] = {".yaml", ".yml", ".properties"};
    const char *end = of.hint ? of.path + strlen(of.path) : strrchr(of.path, '.');
    if (!end || strchr(end, '/')) return 0;
    for (size_t i = 0; i < (of.hint ? 1 : NELEMS(endings)); i++) {
        const char *path = arena_printf(&s->arena, "%.*s-%.*s%s", (int)(end - of.path), of.path,
                                        (int)profile.n, (const char *)profile.p, of.hint ? "" : endings[i]);
        int rc = file_load(s, (struct source_file){path, of.hint});
        if (rc && rc != ERR_NOENT) return rc;
    }
    return 0;
}

static int profile_files_load(struct sources *s, const struct source_file *v, int n)
{
    int rc = 0;
    if (!s->profiles || !s->application) return 0;
    for (struct slice rest = slice_cstr(s->profiles), name; rc == 0 && text_take_name(&rest, &name);)
        for (int i = 0; rc == 0 && i < n; i++) rc = profile_load(s, v[i], name);
    return rc;
}

static bool prefix_take(const char **text, const char *prefix)
{
    bool has = strncmp(*text, prefix, strlen(prefix)) == 0;
    if (has) *text += strlen(prefix);
    return has;
}

#define OPTIONAL "optional:"
#define OPTIONAL_HINT "; to do without it, write " OPTIONAL " before it"

/* Only the second reading decides, since a profile's document may define what a location needs. */
static bool import_is_required(const struct sources *s, const char *location)
{
    const char *action = lookup(s, "spring.config.on-not-found", strlen("spring.config.on-not-found"));
    return s->profiles && !prefix_take(&location, OPTIONAL) && !(action && strcasecmp(action, "ignore") == 0);
}

/* Removes an extension in brackets from the end of path, and returns it if its format is known. */
static const char *hint_take(char *path, bool *is_known)
{
    char *bracket = strrchr(path, '['), *last = path + strlen(path) - 1;
    *is_known = true;
    if (!bracket || *last != ']') return NULL;
    *bracket = *last = 0;
    *is_known = file_is_yaml(bracket + 1) || strcasecmp(bracket + 1, ".properties") == 0;
    return *is_known ? bracket + 1 : NULL;
}

/* If the path has a wildcard, this checks only the directory before it. */
static bool path_is_absent(struct sources *s, const char *path)
{
    struct strbuf text = {0};
    size_t n = strcspn(path, "*");
    if (path[n])
        while (n && path[n - 1] != '/') n--;
    bool absent = n && (!s->from->read ||
                        s->from->read(s->from->arg, arena_strndup(&s->arena, path, n), &text) == ERR_NOENT);
    strbuf_fini(&text);
    return absent;
}

#define NOT_READ                                                                                             \
    " is not read; only single YAML or properties files are. Put its settings into one, and import that"

/* Sets *out if the location names a file. The directory of --config stands in for the class path. */
static int import_load(struct sources *s, const struct setting *t, const char *location,
                       struct source_file *out)
{
    bool required = import_is_required(s, location), is_known;
    prefix_take(&location, OPTIONAL);
    bool is_tree = prefix_take(&location, "configtree:");
    const char *beside = is_tree || prefix_take(&location, "file:") ? ""
                         : prefix_take(&location, "classpath:")     ? s->from->file
                         : *location == '/'                         ? ""
                                                                    : t->file;
    const char *slash = strrchr(beside, '/');
    size_t scheme = strcspn(location, ":/");
    if (location[scheme] == ':')
        return s->profiles ? sources_refuse(s, t, ": %.*s" NOT_READ, (int)scheme + 1, location) : 0;
    if (*beside) location += strspn(location, "/");
    if (!*location) return required ? sources_refuse(s, t, ": a location names no file") : 0;

    char *path = arena_printf(&s->arena, "%.*s%s", slash ? (int)(slash + 1 - beside) : 0, beside, location);
    const char *hint = hint_take(path, &is_known);
    if (is_tree || !is_known || !*path || path[strlen(path) - 1] == '/' || strchr(path, '*')) {
        if (!s->profiles || (!required && path_is_absent(s, path))) return 0;
        return sources_refuse(s, t, ": %s" NOT_READ, location);
    }
    *out = (struct source_file){path, hint};
    int rc = file_load(s, *out);
    if (rc == ERR_NOENT && required) return sources_refuse(s, t, ": %s does not exist" OPTIONAL_HINT, path);
    return rc == ERR_NOENT ? 0 : rc;
}

/* Semicolons join locations into a group, whose profiles' files come after all its other files. */
static int group_load(struct sources *s, const struct setting *t, const char *group)
{
    struct source_file v[FILES_MAX] = {0};
    int n = 0, rc = 0;
    while (rc == 0 && *(group += strspn(group, "; "))) {
        size_t length = strcspn(group, ";");
        if (n == FILES_MAX) return sources_refuse(s, t, " has more than %d locations", FILES_MAX);
        rc = import_load(s, t, arena_strndup(&s->arena, group, length), &v[n]);
        n += v[n].path != NULL;
        group += length;
    }
    return rc ? rc : profile_files_load(s, v, n);
}

/* A placeholder may stand for several locations. One without a value must not hide the list's others. */
static int imports_load(struct sources *s, const struct setting *t)
{
    struct strbuf list = {0}, expanded = {0};
    int rc = 0;
    expand_or_warn(s, t, t->value, false, &list);
    for (struct slice rest = list.n ? strbuf_slice(&list) : slice_cstr(t->value), one;
         rc == 0 && text_take_name(&rest, &one);) {
        const char *location = arena_strndup(&s->arena, one.p, one.n);
        strbuf_reset(&expanded);
        if (import_is_required(s, location)) rc = sources_expand(s, t, location, &expanded);
        else expand_or_warn(s, t, location, s->profiles != NULL, &expanded);
        if (rc == 0 && expanded.n) rc = group_load(s, t, arena_strndup(&s->arena, expanded.s, expanded.n));
    }
    strbuf_fini(&expanded);
    strbuf_fini(&list);
    return rc;
}

/* Spring Boot detects a platform by its variables. */
static bool platform_is_active(const struct sources *s, const char *name)
{
    static const char *const marks[][2] = {{"cloud-foundry", "VCAP_APPLICATION"},
                                           {"cloud-foundry", "VCAP_SERVICES"},
                                           {"heroku", "DYNO"},
                                           {"sap", "HC_LANDSCAPE"},
                                           {"nomad", "NOMAD_ALLOC_ID"},
                                           {"kubernetes", "KUBERNETES_SERVICE_HOST"},
                                           {"azure-app-service", "WEBSITE_SITE_NAME"}};
    const char *active = lookup(s, "spring.main.cloud-platform", strlen("spring.main.cloud-platform"));
    for (size_t i = 0; !active && i < NELEMS(marks); i++)
        if (env_value(s, marks[i][1], strlen(marks[i][1]))) active = marks[i][0];
    const char *aws = env_value(s, "AWS_EXECUTION_ENV", strlen("AWS_EXECUTION_ENV"));
    if (!active && aws && strncmp(aws, "AWS_ECS", 7) == 0) active = "aws-ecs";
    return is(name, active ? active : "none");
}

static int document_add(struct sources *s, const struct setting *v, int n)
{
    bool on = true;
    int rc = 0;
    for (const struct setting *t = v; t < v + n; t++) {
        if (is(t->name, "spring.config.activate.on-cloud-platform") && !platform_is_active(s, t->value))
            return 0;
        if (!is(t->name, "spring.config.activate.on-profile") && !is(t->name, "spring.profiles")) continue;
        if (!s->profiles) return 0;
        if (profile_match(s->profiles, t->value, &on))
            return sources_refuse(s, t, ": '%.200s' is not a valid profile expression", t->value);
    }
    for (const struct setting *t = v; on && t < v + n; t++) {
        setting_add(&s->list, slice_cstr(t->name), slice_cstr(t->value), t->line, t->document);
        s->list.v[s->list.n - 1].file = t->file;
        s->list.v[s->list.n - 1].written = t->written ? xstrdup(t->written) : NULL;
    }
    for (const struct setting *t = v; on && rc == 0 && t < v + n; t++)
        if (is(t->name, "spring.config.import") || strncmp(t->name, "spring.config.import[", 21) == 0)
            rc = imports_load(s, t);
    return rc;
}

static int file_add(struct sources *s, struct source_file from, struct slice text)
{
    const char *file = from.path;
    bool is_yaml = file_is_yaml(from.hint ? from.hint : file);
    struct setting_list l = {0};
    if (s->files_n == FILES_MAX) {
        strbuf_printf(s->why, "%s: the configuration has more than %d files", file, FILES_MAX);
        return ERR_INVALID_CONFIG;
    }
    s->files[s->files_n++] = file;
    s->application |= is_yaml;
    int rc = is_yaml ? yaml_settings(&l, file, text, s->why) : setting_properties(&l, file, text, s->why);
    lists_join(&l);
    for (struct setting *t = l.v; l.n && t < l.v + l.n; t++) {
        t->file = file;
        s->application |= strncasecmp(t->name, "spring.", 7) == 0 || strncasecmp(t->name, "server.", 7) == 0;
    }
    for (int i = 0, end = 0; rc == 0 && i < l.n; i = end) {
        while (end < l.n && l.v[end].document == l.v[i].document) end++;
        rc = document_add(s, l.v + i, end - i);
    }
    setting_list_free(&l);
    return rc;
}

int sources_load(struct sources *s)
{
    static const char *const unread[] = {"SPRING_APPLICATION_JSON", "SPRING_CONFIG_IMPORT",
                                         "SPRING_CONFIG_LOCATION",  "SPRING_CONFIG_ADDITIONAL_LOCATION",
                                         "SPRING_CONFIG_NAME",      "SPRING_CONFIG_ADDITIONALLOCATION"};
    const struct source_file file = {s->from->file, NULL};
    for (size_t i = 0; i < NELEMS(unread); i++) {
        const char *value = env_value(s, unread[i], strlen(unread[i]));
        if (value && *value)
            return sources_refuse(
                s, &(struct setting){.name = arena_printf(&s->arena, "%s", unread[i])},
                " is not read; unset it, and use --config and spring.config.import in that file");
    }
    if (!file.path) return 0;
    int rc = file_add(s, file, s->from->text);
    if (rc == 0) rc = profiles_find(s);
    setting_list_free(&s->list);
    s->files_n = 0;
    if (rc == 0) rc = file_add(s, file, s->from->text);
    if (rc == 0) rc = profile_files_load(s, &file, 1);
    return rc;
}
