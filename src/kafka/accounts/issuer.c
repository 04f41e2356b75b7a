#include "accounts/issuer.h"
#include "auth/jwks.h"
#include "base/base64.h"
#include "base/text.h"
#include "base/url.h"
#include "http/http.h"

static const char *member(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text ? text : "";
}

bool issuer_url_is_safe(const char *url)
{
    const struct url u = url_split(slice_cstr(url));
    bool local =
        (slice_eq_cstr(u.host, "localhost") || slice_eq_cstr(u.host, "127.0.0.1")) && url_port(&u) >= 0;
    return url_has_scheme(url, "https") || (url_has_scheme(url, "http") && local && !strchr(url, '@'));
}

void issuer_add_error(struct strbuf *out, const char *error, const char *description)
{
    if (error) text_add_printable(out, slice_of(error, strnlen(error, 100)));
    if (!description || !*description) return;
    strbuf_add_cstr(out, ": ");
    text_add_printable(out, slice_of(description, strnlen(description, 500)));
}

static json_t *response_read(struct http_request *q, struct strbuf *why)
{
    json_t *response = json_loadb(strbuf_cstr(&q->response), q->response.n, 0, NULL);
    if (response && q->status == 200) return response;
    strbuf_printf(why, "%.200s responded with status %d (", q->url, q->status);
    issuer_add_error(why, response ? member(response, "error") : "not JSON",
                     member(response, "error_description"));
    strbuf_add_char(why, ')');
    json_decref(response);
    return NULL;
}

json_t *issuer_request(const char *url, const char *ca_file, const char *form, const char *login,
                       struct strbuf *why)
{
    struct http_request q = {
        .url = url, .timeout_ms = 10000, .response_bytes_max = JWKS_BYTES_MAX, .tls.ca_file = ca_file};
    struct strbuf bearer = {0};
    json_t *response = NULL;
    if (form) {
        q.body = slice_cstr(form);
        q.user = login;
    } else if (login) {
        strbuf_printf(&bearer, "Bearer %s", login);
        http_header_add(&q, "Authorization", strbuf_slice(&bearer));
    }
    if (!issuer_url_is_safe(url))
        strbuf_printf(why, "the provider's address \"%.200s\" does not use HTTPS", url);
    else if (http_fetch(&q) != HTTP_ANSWERED)
        strbuf_printf(why, "%.200s cannot be reached: %s", url, q.cause);
    else response = response_read(&q, why);
    http_request_fini(&q);
    strbuf_fini(&bearer);
    return response;
}

json_t *issuer_discover(const char *issuer, const char *ca_file, struct strbuf *why)
{
    struct strbuf url = {0};
    size_t n = strlen(issuer);
    strbuf_printf(&url, "%.*s/.well-known/openid-configuration", (int)(n - (n && issuer[n - 1] == '/')),
                  issuer);
    json_t *provider = issuer_request(url.s, ca_file, NULL, NULL, why);
    strbuf_fini(&url);
    if (!provider || strcmp(member(provider, "issuer"), issuer) == 0) return provider;
    strbuf_printf(why, "the provider calls itself \"%.200s\", which is not the configured issuer",
                  member(provider, "issuer"));
    json_decref(provider);
    return NULL;
}

json_t *issuer_claims(const char *token)
{
    struct strbuf payload = {0};
    const char *dot = strchr(token, '.');
    bool decoded = dot && base64_read(slice_of(dot + 1, strcspn(dot + 1, ".")), &payload);
    json_t *claims = decoded ? json_loadb(strbuf_cstr(&payload), payload.n, 0, NULL) : NULL;
    strbuf_fini(&payload);
    return claims;
}

/* Some providers let people enter any address. Cognito's UserInfo has the flag as text. */
bool issuer_vouches(const json_t *claims, const char *name_claim)
{
    return strcmp(name_claim, "email") != 0 || json_is_true(json_object_get(claims, "email_verified")) ||
           strcmp(member(claims, "email_verified"), "true") == 0;
}
