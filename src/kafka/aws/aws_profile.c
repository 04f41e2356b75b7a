#include "aws/aws_profile.h"
#include "base/ini.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define FILE_BYTES_MAX (1 << 20)

static void read_file(struct os *os, const char *variable, const char *name, struct strbuf *path,
                      struct strbuf *out)
{
    const char *given = aws_variable(variable), *home = getenv("HOME");
    if (!given) strbuf_printf(path, "%s/.aws/%s", home ? home : "", name);
    else if (home && strncmp(given, "~/", 2) == 0) strbuf_printf(path, "%s%s", home, given + 1);
    else strbuf_add_cstr(path, given);
    if (os_read_file(os, path->s, FILE_BYTES_MAX, out)) strbuf_reset(out);
}
void aws_profiles_read(struct os *os, struct aws_profiles *p)
{
    *p = (struct aws_profiles){0};
    read_file(os, "AWS_SHARED_CREDENTIALS_FILE", "credentials", &p->credentials_path, &p->credentials);
    read_file(os, "AWS_CONFIG_FILE", "config", &p->config_path, &p->config);
}
void aws_profiles_fini(struct aws_profiles *p)
{
    if (p->credentials.n) explicit_bzero(p->credentials.s, p->credentials.n);
    if (p->config.n) explicit_bzero(p->config.s, p->config.n);
    strbuf_fini(&p->credentials);
    strbuf_fini(&p->config);
    strbuf_fini(&p->credentials_path);
    strbuf_fini(&p->config_path);
}

static bool headers_check(const struct strbuf *file, const char *name, struct strbuf *why)
{
    struct ini i;
    ini_init(&i, strbuf_slice(file));
    for (enum ini_row row; (row = ini_next(&i)) != INI_END;) {
        if (row != INI_OPEN_HEADER) continue;
        strbuf_printf(why, "line %d of %s lacks the ] of its section", i.line, name);
        return false;
    }
    return true;
}

bool aws_profiles_check(const struct aws_profiles *p, struct strbuf *why)
{
    return headers_check(&p->credentials, p->credentials_path.s, why) &&
           headers_check(&p->config, p->config_path.s, why);
}

static int indent_of(const struct strbuf *file, struct slice name)
{
    const char *p = (const char *)name.p;
    while (p > file->s && (p[-1] == ' ' || p[-1] == '\t')) p--;
    return (int)((const char *)name.p - p);
}

/* Without a kind, the section has only the name. As botocore reads [KIND NAME], any blanks separate the two,
 * and the name may be quoted. */
static bool section_is(struct slice section, const char *kind, const char *name)
{
    if (!kind) return slice_eq_cstr(section, name);
    size_t from = strlen(kind), to = section.n;
    if (to <= from || memcmp(section.p, kind, from) != 0 || !isblank(section.p[from])) return false;
    while (from < to && isblank(section.p[from])) from++;
    while (to > from && isblank(section.p[to - 1])) to--;
    bool quoted = to - from >= 2 && section.p[from] == section.p[to - 1] &&
                  (section.p[from] == '"' || section.p[from] == '\'');
    return slice_eq_cstr(slice_of(section.p + from + quoted, to - from - (quoted ? 2 : 0)), name);
}

/* The last row counts, as with Python's reader. Rows that are indented under "NAME =" belong to that service,
 * and do not count if another service is given. */
static char *find(const struct strbuf *file, const char *kind, const char *name, const char *service,
                  const char *setting)
{
    struct ini i;
    struct slice parent = {0};
    char *found = NULL;
    ini_init(&i, strbuf_slice(file));
    for (enum ini_row row; (row = ini_next(&i)) != INI_END;) {
        bool nested = row == INI_SETTING && parent.n && indent_of(file, i.name) > indent_of(file, parent);
        if (!nested) parent = i.value.n ? (struct slice){0} : i.name;
        if (nested && service && !slice_eq_cstr(parent, service)) continue;
        if (row != INI_SETTING || !section_is(i.section, kind, name) || !ini_is(&i, setting)) continue;
        free(found);
        found = i.value.n ? xstrndup(i.value.p, i.value.n) : NULL;
    }
    return found;
}
static char *profile_find(const struct aws_profiles *p, const char *profile, const char *service,
                          const char *setting)
{
    char *found = find(&p->credentials, NULL, profile, service, setting);
    if (!found) found = find(&p->config, "profile", profile, service, setting);
    if (!found && strcmp(profile, "default") == 0) found = find(&p->config, NULL, profile, service, setting);
    return found;
}

static bool has_section(const struct strbuf *file, const char *kind, const char *name)
{
    struct ini i;
    ini_init(&i, strbuf_slice(file));
    while (ini_next(&i) != INI_END)
        if (section_is(i.section, kind, name)) return true;
    return false;
}

bool aws_profile_exists(const struct aws_profiles *p, const char *profile)
{
    return has_section(&p->credentials, NULL, profile) || has_section(&p->config, "profile", profile);
}

bool aws_profile_has_shared_key(const struct aws_profiles *p, const char *profile)
{
    char *id = find(&p->credentials, NULL, profile, NULL, "aws_access_key_id");
    bool found = id != NULL;
    free(id);
    return found;
}

char *aws_profile_get(const struct aws_profiles *p, const char *profile, const char *setting)
{
    return profile_find(p, profile, NULL, setting);
}
void aws_profiles_each(const struct aws_profiles *p, const char *setting, aws_value_cb *cb, void *arg)
{
    const struct strbuf *files[] = {&p->credentials, &p->config};
    for (size_t k = 0; k < NELEMS(files); k++) {
        struct ini i;
        ini_init(&i, strbuf_slice(files[k]));
        for (enum ini_row row; (row = ini_next(&i)) != INI_END;) {
            if (row != INI_SETTING || !i.value.n || !ini_is(&i, setting)) continue;
            char *value = xstrndup(i.value.p, i.value.n);
            cb(arg, value);
            free(value);
        }
    }
}
char *aws_session_get(const struct aws_profiles *p, const char *session, const char *setting)
{
    return find(&p->config, "sso-session", session, NULL, setting);
}
const char *aws_variable(const char *name)
{
    const char *value = getenv(name);
    return value && *value ? value : NULL;
}
char *aws_profile_endpoint(const struct aws_profiles *p, const char *profile, const char *service)
{
    char name[64];
    snprintf(name, sizeof name, "AWS_ENDPOINT_URL_%s", service);
    for (char *c = name; *c; c++) *c = (char)toupper(*c);
    const char *given = aws_variable(aws_variable(name) ? name : "AWS_ENDPOINT_URL");
    if (given) return xstrdup(given);
    char *section = aws_profile_get(p, profile, "services");
    char *found = section ? find(&p->config, "services", section, service, "endpoint_url") : NULL;
    free(section);
    return found ? found : profile_find(p, profile, service, "endpoint_url");
}
static bool switch_is_on(const struct aws_profiles *p, const char *profile, const char *variable,
                         const char *name)
{
    const char *given = aws_variable(variable);
    char *value = given ? xstrdup(given) : aws_profile_get(p, profile, name);
    bool on = value && strcasecmp(value, "true") == 0;
    free(value);
    return on;
}
bool aws_profile_wants_dual_stack(const struct aws_profiles *p, const char *profile)
{
    return switch_is_on(p, profile, "AWS_USE_DUALSTACK_ENDPOINT", "use_dualstack_endpoint");
}
bool aws_profile_allows_default_endpoint(const struct aws_profiles *p, const char *profile,
                                         const char *service, struct strbuf *why)
{
    if (!switch_is_on(p, profile, "AWS_USE_FIPS_ENDPOINT", "use_fips_endpoint")) return true;
    strbuf_printf(why, "%s is not supported; put the FIPS endpoint into AWS_ENDPOINT_URL_",
                  aws_variable("AWS_USE_FIPS_ENDPOINT") ? "AWS_USE_FIPS_ENDPOINT" : "use_fips_endpoint");
    for (const char *c = service; *c; c++) strbuf_add_char(why, (char)toupper(*c));
    return false;
}
char *aws_profile_ca_bundle(const struct aws_profiles *p, const char *profile)
{
    const char *given = aws_variable("AWS_CA_BUNDLE");
    return given ? xstrdup(given) : aws_profile_get(p, profile, "ca_bundle");
}
const char *aws_profile_default(void)
{
    const char *name = aws_variable("AWS_PROFILE");
    if (!name) name = aws_variable("AWS_DEFAULT_PROFILE");
    return name ? name : "default";
}
