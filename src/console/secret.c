#include "console/secret.h"

#include <strings.h>

#define PIECE_ENDS " \t\r\n\"'&;,@"

static const char *const words[] = {"pass",
                                    "pwd",
                                    "secret",
                                    "token",
                                    "credential",
                                    "jaas",
                                    "private",
                                    "auth",
                                    "sig=",
                                    "signature",
                                    "apikey",
                                    "accesskey",
                                    "accountkey",
                                    "license",
                                    "webhook",
                                    "headers",
                                    "user.info",
                                    "keyfile",
                                    "keytab",
                                    "connection.string",
                                    "connectionstring",
                                    "bearer"};

static bool has_word(const char *text)
{
    for (size_t i = 0; i < NELEMS(words); i++)
        if (strcasestr(text, words[i])) return true;
    return false;
}

static bool ends_with(const char *name, const char *end)
{
    return strlen(name) > strlen(end) && strcasecmp(name + strlen(name) - strlen(end), end) == 0;
}

bool secret_is_likely(const char *name, const char *value)
{
    /* key.converter is about records, and api.key or aws.access.key.id is not. */
    const char *at = strchr(value, '@');
    if (has_word(name) || ends_with(name, "key") || ends_with(name, "key.id")) return true;
    if (at && strcspn(value, ":/") < (size_t)(at - value)) return true; /* user:password@host */
    return strpbrk(value, "=: ") && (has_word(value) || strcasestr(value, "key="));
}

static void text_replace(struct strbuf *text, struct slice secret)
{
    struct strbuf out = {0};
    struct slice rest = strbuf_slice(text);
    for (const uint8_t *p; secret.n && rest.n && (p = memmem(rest.p, rest.n, secret.p, secret.n));) {
        size_t before = (size_t)(p - rest.p);
        strbuf_add(&out, rest.p, before);
        strbuf_add_cstr(&out, SECRET_HIDDEN);
        rest = slice_of(p + secret.n, rest.n - before - secret.n);
    }
    strbuf_add_slice(&out, rest);
    strbuf_fini(text);
    *text = out;
}

void secret_scrub(struct strbuf *text, const char *value)
{
    text_replace(text, slice_cstr(value));
    for (const char *p = value; (p = strpbrk(p, "=:/ "));) {
        const char *piece = p + 1 + strspn(p + 1, "\"' ");
        size_t n = strcspn(piece, PIECE_ENDS);
        /* After a colon or slash stand also hosts and paths, which a message needs. */
        if (n > 2 && (*p == '=' || *p == ' ' || piece[n] == '@' || piece > p + 1))
            text_replace(text, slice_of(piece, n));
        p++;
    }
}
