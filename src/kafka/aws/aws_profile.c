#include "aws/aws_profile.h"
#include "base/ini.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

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

/* The last row counts, as with Python's reader. Rows that are indented under "NAME =" belong to that service,
 * and do not count if another service is given. */
static char *find(const struct strbuf *file, const char *section, const char *service, const char *setting)
{
    struct ini i;
    struct slice parent = {0};
    char *found = NULL;
    ini_init(&i, strbuf_slice(file));
    for (enum ini_row row; (row = ini_next(&i)) != INI_END;) {
        bool nested = row == INI_SETTING && parent.n && indent_of(file, i.name) > indent_of(file, parent);
        if (!nested) parent = i.value.n ? (struct slice){0} : i.name;
        if (nested && service && !slice_eq_cstr(parent, service)) continue;
        if (row != INI_SETTING || !slice_eq_cstr(i.section, section) || !ini_is(&i, setting)) continue;
        free(found);
        found = i.value.n ? xstrndup(i.value.p, i.value.n) : NULL;
    }
    return found;
}
static char *find_of(const struct strbuf *file, const char *kind, const char *name, const char *service,
                     const char *setting)
{
    char section[512];
    snprintf(section, sizeof section, "%s %s", kind, name);
    return find(file, section, service, setting);
}
static char *profile_find(const struct aws_profiles *p, const char *profile, const char *service,
                          const char *setting)
{
    char *found = find(&p->credentials, profile, service, setting);
    if (!found) found = find_of(&p->config, "profile", profile, service, setting);
    if (!found && strcmp(profile, "default") == 0) found = find(&p->config, profile, service, setting);
    return found;
}

static bool has_section(const struct strbuf *file, const char *section)
{
    struct ini i;
    ini_init(&i, strbuf_slice(file));
    while (ini_next(&i) != INI_END)
        if (slice_eq_cstr(i.section, section)) return true;
    return false;
}

bool aws_profile_exists(const struct aws_profiles *p, const char *profile)
{
    char section[512];
    snprintf(section, sizeof section, "profile %s", profile);
    return has_section(&p->credentials, profile) || has_section(&p->config, section);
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
    return find_of(&p->config, "sso-session", session, NULL, setting);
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
    char *found = section ? find_of(&p->config, "services", section, service, "endpoint_url") : NULL;
    free(section);
    return found ? found : profile_find(p, profile, service, "endpoint_url");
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
