#include "auth/jaas_file.h"
#include "base/text.h"
#include "base/grow.h"
#include "base/percent.h"
#include "os/os.h"

#include <stdlib.h>
#include <strings.h>

#define FILE_BYTES_MAX (4 << 20)
#define BLANKS " \t\r\n"

/* Returns the value of the last -DNAME=VALUE, or null. Kafka's scripts split the options at blanks. */
static struct slice java_property(const char *options, struct slice name)
{
    struct slice value = {0};
    for (const char *p = options; p && *(p += strspn(p, BLANKS)); p += strcspn(p, BLANKS)) {
        size_t n = strcspn(p, BLANKS);
        if (n >= name.n + 3 && memcmp(p, "-D", 2) == 0 && slice_eq(slice_of(p + 2, name.n), name) &&
            p[name.n + 2] == '=')
            value = slice_of(p + name.n + 3, n - name.n - 3);
    }
    return value;
}

/* ---- tokens ---- */
enum { TOKEN_END = -1, TOKEN_TEXT = -2, TOKEN_BAD = -3 };

struct parser {
    const char *at, *java_options;
    int token; /* one of the above, or a character of punctuation */
    struct strbuf text;
};

static bool comment_begins(const char *p)
{
    return p[0] == '/' && (p[1] == '/' || p[1] == '*');
}

static const char *blanks_skip(const char *p)
{
    while (comment_begins(p += strspn(p, BLANKS))) {
        const char *close = p[1] == '*' ? strstr(p + 2, "*/") : NULL;
        p = close ? close + 2 : p + strcspn(p, p[1] == '/' ? "\r\n" : "");
    }
    return p;
}

static int token_read(struct parser *x)
{
    strbuf_reset(&x->text);
    char first = *(x->at = blanks_skip(x->at));
    if (!first) return TOKEN_END;
    if (strchr("{};=", first)) return *x->at++;
    if (first != '"' && first != '\'') {
        while (!strchr(BLANKS "{};=\"", *x->at) && !comment_begins(x->at))
            strbuf_add_char(&x->text, *x->at++);
        return TOKEN_TEXT;
    }
    for (x->at++; *x->at != first;) {
        if (!*x->at || *x->at == '\n') return TOKEN_BAD;
        char c = *x->at++;
        if (c != '\\') {
            strbuf_add_char(&x->text, c);
            continue;
        }
        size_t taken = jaas_unescape(slice_of(x->at, strnlen(x->at, 3)), &x->text);
        if (!taken) return TOKEN_BAD;
        x->at += taken;
    }
    x->at++;
    return TOKEN_TEXT;
}

static bool token_skip(struct parser *x, int token)
{
    if (x->token != token) return false;
    x->token = token_read(x);
    return true;
}

static char *token_take(struct parser *x)
{
    char *text = xstrdup(strbuf_cstr(&x->text));
    x->token = token_read(x);
    return text;
}

/* ---- parsing; these return what is wrong, or NULL ---- */
static const char *value_expand(const char *p, const char *java_options, struct strbuf *out)
{
    for (const char *open, *close; (open = strstr(p, "${")) && (close = strchr(open, '}')); p = close + 1) {
        struct slice name = slice_of(open + 2, (size_t)(close - open - 2));
        struct slice value = slice_eq_cstr(name, "/") ? name : java_property(java_options, name);
        if (!value.p && slice_eq_cstr(name, "user.home")) value = slice_cstr(getenv("HOME"));
        if (!value.p) return "a value refers to a property that KAFKA_OPTS does not define";
        strbuf_add(out, p, (size_t)(open - p));
        strbuf_add_slice(out, value);
    }
    strbuf_add_cstr(out, p);
    return NULL;
}

static const char *module_parse(struct parser *x, struct jaas *j)
{
    static const char *const flags[] = {"required", "requisite", "sufficient", "optional"};
    bool has_flag = false;
    j->module = token_take(x);
    for (size_t i = 0; i < NELEMS(flags); i++) has_flag |= strcasecmp(strbuf_cstr(&x->text), flags[i]) == 0;
    if (!has_flag || !token_skip(x, TOKEN_TEXT)) return "the module name must be followed by `required`";
    for (int cap = 0; x->token == TOKEN_TEXT; x->token = token_read(x)) {
        struct strbuf value = {0};
        char *name = token_take(x);
        const char *wrong = token_skip(x, '=') && x->token == TOKEN_TEXT
                                ? value_expand(strbuf_cstr(&x->text), x->java_options, &value)
                                : "options must be written as name=\"value\"";
        j->options = grown(j->options, j->options_n, &cap, sizeof *j->options);
        j->options[j->options_n++] = (struct jaas_option){name, value.s ? value.s : xstrdup("")};
        if (wrong) return wrong;
    }
    return token_skip(x, ';') ? NULL : "a module must end with a semicolon";
}

static const char *section_parse(struct parser *x, struct jaas_file *f)
{
    if (x->token != TOKEN_TEXT) return "a section must begin with its name";
    char *name = token_take(x);
    const char *wrong = jaas_file_has(f, name) ? "two sections have the same name"
                        : token_skip(x, '{')   ? NULL
                                               : "a section's name must be followed by {";
    while (!wrong && x->token == TOKEN_TEXT) {
        f->entries = grown(f->entries, f->entries_n, &f->entries_cap, sizeof *f->entries);
        f->entries[f->entries_n] = (struct jaas_entry){.section = xstrdup(name)};
        wrong = module_parse(x, &f->entries[f->entries_n++].login);
    }
    free(name);
    return wrong || (token_skip(x, '}') && token_skip(x, ';')) ? wrong : "a section must end with };";
}

int jaas_file_parse(struct slice text, const char *java_options, struct jaas_file *out, struct strbuf *why)
{
    char *copy = xstrndup(text.p, text.n);
    struct parser x = {.at = copy, .java_options = java_options};
    const char *wrong = strlen(copy) < text.n ? "it is not a text file" : NULL;
    *out = (struct jaas_file){0};
    x.token = token_read(&x);
    while (!wrong && x.token != TOKEN_END) wrong = section_parse(&x, out);
    if (wrong) {
        int line = 1;
        for (const char *p = copy; p < x.at; p++) line += *p == '\n';
        strbuf_printf(why, "line %d: %s", line, wrong);
        jaas_file_fini(out);
    }
    explicit_bzero(copy, strlen(copy));
    free(copy);
    strbuf_fini(&x.text);
    return wrong ? ERR_INVALID_CONFIG : 0;
}

int jaas_file_load(struct jaas_file *out, struct strbuf *why)
{
    const char *options = getenv("KAFKA_OPTS");
    struct slice named = java_property(options, slice_cstr("java.security.auth.login.config"));
    struct strbuf file = {0}, text = {0}, wrong = {0};
    *out = (struct jaas_file){0};
    if (!named.n) return 0;
    size_t skipped = named.p[0] == '='; /* tells Java to read no other file */
    char *name = xstrndup(named.p + skipped, named.n - skipped), *path = percent_file_path(name);
    int rc = os_read_file(NULL, path ? path : name, FILE_BYTES_MAX, &file);
    if (rc) strbuf_add_cstr(&wrong, os_why());
    else rc = text_decode_file(strbuf_slice(&file), &text, &wrong);
    if (rc == 0) rc = jaas_file_parse(strbuf_slice(&text), options, out, &wrong);
    if (rc)
        strbuf_printf(why, "the JAAS file %s of KAFKA_OPTS cannot be used: %s", name, strbuf_cstr(&wrong));
    if (text.n) explicit_bzero(text.s, text.n);
    if (file.n) explicit_bzero(file.s, file.n);
    strbuf_fini(&file);
    strbuf_fini(&text);
    strbuf_fini(&wrong);
    free(path);
    free(name);
    return rc ? ERR_INVALID_CONFIG : 0;
}

void jaas_file_fini(struct jaas_file *f)
{
    for (int i = 0; i < f->entries_n; i++) {
        free(f->entries[i].section);
        jaas_fini(&f->entries[i].login);
    }
    free(f->entries);
    *f = (struct jaas_file){0};
}

/* ---- logins ---- */
bool jaas_file_has(const struct jaas_file *f, const char *section)
{
    for (int i = 0; i < f->entries_n; i++)
        if (strcmp(f->entries[i].section, section) == 0) return true;
    return false;
}

static void quoted_print(struct strbuf *out, char before, const char *text)
{
    strbuf_printf(out, "%c\"", before);
    for (; *text; text++) {
        if (*text == '"' || *text == '\\') strbuf_add_char(out, '\\');
        strbuf_add_char(out, *text);
    }
    strbuf_add_char(out, '"');
}

void jaas_option_print(struct strbuf *out, const char *name, const char *value)
{
    quoted_print(out, ' ', name);
    quoted_print(out, '=', value);
}

#define PLAIN_MODULE "org.apache.kafka.common.security.plain.PlainLoginModule"
#define SCRAM_MODULE "org.apache.kafka.common.security.scram.ScramLoginModule"

static const struct {
    const char *mechanism, *module;
    const char *lender; /* Java also logs in with the username and password of this module */
} modules[] = {
    {"PLAIN", PLAIN_MODULE, SCRAM_MODULE},
    {"SCRAM-SHA-256", SCRAM_MODULE, PLAIN_MODULE},
    {"SCRAM-SHA-512", SCRAM_MODULE, PLAIN_MODULE},
    {"GSSAPI", "com.sun.security.auth.module.Krb5LoginModule", NULL},
    {"OAUTHBEARER", "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule", NULL},
    {"AWS_MSK_IAM", "software.amazon.msk.auth.iam.IAMLoginModule", NULL},
};

/* `all` borrows the texts. The first module that has an option decides, and within it the last value. */
static bool options_gather(const struct jaas_file *f, const char *section, const char *module,
                           bool with_users, struct jaas *all)
{
    bool found = false;
    for (int i = 0; module && i < f->entries_n; i++) {
        const struct jaas *j = &f->entries[i].login;
        if (strcmp(f->entries[i].section, section) != 0 || strcmp(j->module, module) != 0) continue;
        found = true;
        all->options = xrealloc(all->options,
                                ((size_t)all->options_n + (size_t)j->options_n + 1) * sizeof *all->options);
        for (int k = j->options_n - 1; k >= 0; k--)
            if ((with_users || strncmp(j->options[k].name, "user_", 5) != 0) &&
                !jaas_option(all, j->options[k].name))
                all->options[all->options_n++] = j->options[k];
    }
    return found;
}

bool jaas_file_login(const struct jaas_file *f, const char *section, const char *mechanism,
                     struct strbuf *out)
{
    struct jaas all = {0};
    size_t m = 0;
    while (m < NELEMS(modules) && strcmp(modules[m].mechanism, mechanism) != 0) m++;
    if (m == NELEMS(modules)) return false;
    bool found = options_gather(f, section, modules[m].module, true, &all);
    if (!jaas_option(&all, "username")) found |= options_gather(f, section, modules[m].lender, false, &all);
    if (found) {
        strbuf_printf(out, "%s required", modules[m].module);
        for (int i = 0; i < all.options_n; i++)
            jaas_option_print(out, all.options[i].name, all.options[i].value);
        strbuf_add_char(out, ';');
    }
    free(all.options);
    return found;
}
