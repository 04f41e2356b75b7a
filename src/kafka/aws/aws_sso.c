/* The token of single sign-on. `aws sso login` keeps it in a file that all of AWS's tools share. Whichever of
 * them finds it about to expire renews it with the CreateToken call of SSO OIDC, and writes it back. */
#include "aws/aws_ask.h"
#include "base/logline.h"
#include "libs/jansson.h"
#include "os/blocking.h"
#include "tls/openssl.h"

#include <stdlib.h>
#include <time.h>

#define RENEW_EARLY_MS 900000
#define LIFE_S_MAX ((int64_t)366 * 86400)

struct token_file {
    struct strbuf path;
    json_t *root;
};

static void secret_fini(struct strbuf *b)
{
    if (b->n) explicit_bzero(b->s, b->n);
    strbuf_fini(b);
}

static const char *member_text(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

/* The parser's own message could quote a token. */
static json_t *document_parse(const struct strbuf *text)
{
    return json_loadb(strbuf_cstr(text), text->n, 0, NULL);
}

static int file_read(struct os *os, const char *name, struct token_file *f, struct strbuf *why)
{
    struct openssl o;
    struct strbuf text = {0};
    uint8_t digest[EVP_MAX_MD_SIZE];
    unsigned n = 0;
    const char *home = getenv("HOME");
    if (openssl_load(&o, why)) return ERR_INVALID_CONFIG;
    o.EVP_Digest(name, strlen(name), digest, &n, o.EVP_sha1(), NULL);
    strbuf_printf(&f->path, "%s/.aws/sso/cache/", home ? home : "");
    for (unsigned i = 0; i < n; i++) strbuf_printf(&f->path, "%02x", digest[i]);
    strbuf_add_cstr(&f->path, ".json");
    int rc = aws_token_read(os, f->path.s, &text, why);
    if (rc == 0) f->root = document_parse(&text);
    secret_fini(&text);
    if (rc || member_text(f->root, "accessToken")) return rc;
    strbuf_printf(why, "%s has no accessToken", f->path.s);
    return ERR_INVALID_CONFIG;
}

static void file_write(struct os *os, const struct token_file *f)
{
    struct strbuf temporary = {0};
    size_t n = json_dumpb(f->root, NULL, 0, 0);
    char *text = xmalloc(n);
    json_dumpb(f->root, text, n, 0);
    strbuf_printf(&temporary, "%s.tmp", f->path.s);
    os_make_private(temporary.s);
    if (os_write_file_atomic(os, f->path.s, text, n))
        logline(LOG_WARN, "aws", "cannot save the renewed token in %s: %s", f->path.s, os_why());
    explicit_bzero(text, n);
    free(text);
    strbuf_fini(&temporary);
}

/* Returns false if the login cannot be renewed, as one without an sso-session cannot. */
static bool renewal_build(const struct token_file *f, struct strbuf *out)
{
    static const char *const names[] = {"clientId", "clientSecret", "refreshToken"};
    strbuf_add_cstr(out, "{\"grantType\":\"refresh_token\"");
    for (size_t i = 0; i < NELEMS(names); i++) {
        const char *value = member_text(f->root, names[i]);
        if (!value) return false;
        strbuf_printf(out, ",\"%s\":", names[i]);
        strbuf_add_json(out, slice_cstr(value));
    }
    strbuf_add_char(out, '}');
    return true;
}

static int renewal_take(struct token_file *f, const struct strbuf *body, struct strbuf *why)
{
    json_t *response = document_parse(body);
    const char *access = member_text(response, "accessToken"),
               *refresh = member_text(response, "refreshToken");
    int64_t life_s = json_integer_value(json_object_get(response, "expiresIn"));
    int rc = access && life_s > 0 ? 0 : AWS_PASSING;
    if (rc == 0) {
        time_t end = (time_t)(os_now_wall_ms() / 1000 + min_i64(life_s, LIFE_S_MAX));
        struct tm tm;
        char date[32];
        strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&end, &tm));
        json_object_set_new(f->root, "expiresAt", json_string(date));
        json_object_set_new(f->root, "accessToken", json_string(access));
        if (refresh) json_object_set_new(f->root, "refreshToken", json_string(refresh));
    } else strbuf_add_cstr(why, "single sign-on returned no token");
    json_decref(response);
    return rc;
}

static int token_renew_if_due(const struct aws_search *s, const char *region, struct token_file *f)
{
    struct strbuf url = {0}, request = {0}, body = {0}, cause = {0};
    struct aws_search renewal = *s;
    int64_t expires_ms = aws_expiration(member_text(f->root, "expiresAt"));
    int rc = 0;
    renewal.why = &cause;
    if (expires_ms - RENEW_EARLY_MS < os_now_wall_ms() && renewal_build(f, &request)) {
        rc = aws_service_url(&renewal, "sso_oidc", "oidc", region, &url);
        strbuf_add_cstr(&url, "/token");
        const struct aws_ask q = {
            .method = "POST", .url = url.s, .header = {"Content-Type: application/json"}, .form = request.s};
        if (rc == 0) rc = aws_ask_service(&renewal, &q, &body);
        if (rc == 0) rc = renewal_take(f, &body, &cause);
        if (rc == 0) file_write(s->os, f);
    }
    if (expires_ms > os_now_wall_ms()) rc = 0; /* the old token still works */
    if (rc) strbuf_add_slice(s->why, strbuf_slice(&cause));
    secret_fini(&request);
    secret_fini(&body);
    strbuf_fini(&url);
    strbuf_fini(&cause);
    return rc;
}

int aws_sso_token(const struct aws_search *s, const char *name, const char *region, struct strbuf *out)
{
    struct token_file f = {0};
    int rc = file_read(s->os, name, &f, s->why);
    if (rc == 0) rc = token_renew_if_due(s, region, &f);
    if (rc == 0) strbuf_add_cstr(out, member_text(f.root, "accessToken"));
    if (rc == ERR_INVALID_CONFIG) strbuf_add_cstr(s->why, "; `aws sso login` writes the token");
    json_decref(f.root);
    strbuf_fini(&f.path);
    return rc;
}
