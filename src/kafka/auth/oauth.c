#include "auth/oauth.h"
#include "base/backoff.h"
#include "auth/aws_login.h"
#include "aws/aws_ask.h"
#include "libs/jansson.h"
#include "base/base64.h"
#include "base/percent.h"
#include "base/url.h"
#include "os/blocking.h"
#include "tls/tls.h"

#include <ctype.h>

#define TOKEN_BYTES_MAX (1 << 20)
#define LIFE_SECONDS_MAX 1e11
#define ENDPOINT "sasl.oauthbearer.token.endpoint.url"
#define RETRIEVER "sasl.oauthbearer.jwt.retriever.class"
#define UNSECURED "unsecuredLogin"

static bool class_is(const char *name, const char *simple)
{
    const char *dot = name ? strrchr(name, '.') : NULL;
    return dot && strcmp(dot + 1, simple) == 0;
}

static const char *option_or_setting(const struct setting_source *s, const struct jaas *j, const char *option,
                                     const char *setting)
{
    const char *v = settings_text(s, setting);
    return v ? v : jaas_option(j, option);
}
static const char *client_id(const struct setting_source *s, const struct jaas *j)
{
    return option_or_setting(s, j, "clientId", "sasl.oauthbearer.client.credentials.client.id");
}
static const char *client_secret(const struct setting_source *s, const struct jaas *j)
{
    return option_or_setting(s, j, "clientSecret", "sasl.oauthbearer.client.credentials.client.secret");
}
static bool has_assertion(const struct setting_source *s)
{
    return settings_text(s, "sasl.oauthbearer.assertion.file") ||
           settings_text(s, "sasl.oauthbearer.assertion.private.key.file");
}

static int refuse(struct strbuf *why, const char *text)
{
    strbuf_add_cstr(why, text);
    return ERR_INVALID_CONFIG;
}

int oauth_source_find(const struct setting_source *s, const struct jaas *j, enum oauth_source *out,
                      struct strbuf *why)
{
    const char *handler = settings_text(s, "sasl.login.callback.handler.class"),
               *url = settings_text(s, ENDPOINT), *retriever = settings_text(s, RETRIEVER);
    bool by_assertion = class_is(retriever, "JwtBearerJwtRetriever");
    if (class_is(handler, "IAMOAuthBearerLoginCallbackHandler")) *out = OAUTH_AWS;
    else if (handler && !class_is(handler, "OAuthBearerLoginCallbackHandler") &&
             !class_is(handler, "OAuthBearerUnsecuredLoginCallbackHandler")) {
        strbuf_printf(why,
                      "sasl.login.callback.handler.class: moldau cannot load %s; set " ENDPOINT " instead",
                      handler);
        return ERR_INVALID_CONFIG;
    } else if (retriever && !by_assertion && !class_is(retriever, "DefaultJwtRetriever") &&
               !class_is(retriever, "ClientCredentialsJwtRetriever") &&
               !class_is(retriever, "FileJwtRetriever")) {
        strbuf_printf(why, RETRIEVER ": moldau cannot load %s", retriever);
        return ERR_INVALID_CONFIG;
    } else if (!url && jaas_option(j, UNSECURED "StringClaim_sub")) *out = OAUTH_UNSECURED;
    else if (!url)
        return refuse(why, OAUTH_NO_SOURCE ": set " ENDPOINT ", or for AWS "
                                           "sasl.login.callback.handler.class="
                                           "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler");
    else if (strncmp(url, "file:", 5) == 0) *out = OAUTH_FILE;
    else if (!url_is_web(url)) return refuse(why, ENDPOINT " must start with file:, http:// or https://");
    else if (!has_assertion(s) && by_assertion)
        return refuse(why, "JwtBearerJwtRetriever needs sasl.oauthbearer.assertion.file or "
                           "sasl.oauthbearer.assertion.private.key.file");
    else if (!has_assertion(s) && (!client_id(s, j) || !client_secret(s, j)))
        return refuse(why, "the token endpoint needs sasl.oauthbearer.client.credentials.client.id and "
                           "sasl.oauthbearer.client.credentials.client.secret");
    else *out = OAUTH_SERVER;
    return 0;
}

static void wipe(struct strbuf *b)
{
    if (b->n) explicit_bzero(b->s, b->n);
    strbuf_fini(b);
    *b = (struct strbuf){0};
}
void oauth_token_fini(struct oauth_token *t)
{
    wipe(&t->text);
    t->expires_ms = 0;
}

static double seconds_in(const json_t *object, const char *name)
{
    const json_t *v = json_object_get(object, name);
    double seconds = json_is_number(v) ? json_number_value(v) : 0;
    return seconds > 0 && seconds < LIFE_SECONDS_MAX ? seconds : 0;
}

/* Takes the token, and its expiry if it is a JSON Web Token. The broker checks the signature. */
static int token_take(struct slice text, struct oauth_token *out, struct strbuf *why)
{
    while (text.n && isspace(text.p[text.n - 1])) text.n--;
    while (text.n && isspace(text.p[0])) text.p++, text.n--;
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] <= ' ' || text.p[i] > '~') text.n = 0;
    if (!text.n) return refuse(why, "the token is empty, or has characters that no token has");
    strbuf_add_slice(&out->text, text);
    const char *from = strchr(out->text.s, '.'), *to = from ? strchr(from + 1, '.') : NULL;
    struct strbuf payload = {0}, ignored = {0};
    if (to && base64_read(slice_of(from + 1, (size_t)(to - from - 1)), &payload)) {
        json_t *claims = jansson_read(strbuf_slice(&payload), &ignored);
        if (claims) out->expires_ms = (int64_t)(seconds_in(claims, "exp") * 1000);
        json_decref(claims);
    }
    strbuf_fini(&payload);
    strbuf_fini(&ignored);
    return 0;
}

static int token_from_file(struct os *os, const char *url, struct oauth_token *out, struct strbuf *why)
{
    struct strbuf text = {0};
    char *path = percent_file_path(url);
    int rc = path ? os_read_file(os, path, TOKEN_BYTES_MAX, &text) : ERR_NOENT;
    if (rc) strbuf_printf(why, "cannot read the token in %s: %s", url, path ? os_why() : "it names no file");
    else rc = token_take(strbuf_slice(&text), out, why);
    wipe(&text);
    free(path);
    return rc;
}

/* ---- a token endpoint (RFC 6749, 4.4; RFC 7523) ---- */
static void form_add(struct strbuf *form, const char *name, const char *value)
{
    if (!value) return;
    strbuf_printf(form, "%s%s=", form->n ? "&" : "", name);
    percent_add(form, slice_cstr(value));
}

static void basic_header(const struct setting_source *s, const struct jaas *j, struct strbuf *header)
{
    const char *encode = settings_text(s, "sasl.oauthbearer.header.urlencode");
    const char *parts[] = {client_id(s, j), client_secret(s, j)};
    struct strbuf pair = {0};
    for (size_t i = 0; i < NELEMS(parts); i++) {
        if (i) strbuf_add_char(&pair, ':');
        if (encode && strcmp(encode, "true") == 0) percent_add(&pair, slice_cstr(parts[i]));
        else strbuf_add_cstr(&pair, parts[i]);
    }
    strbuf_add_cstr(header, "Authorization: Basic ");
    base64_add(header, pair.s, pair.n);
    wipe(&pair);
}

static int request_build(struct os *os, const struct setting_source *s, const struct jaas *j, int64_t now_ms,
                         struct strbuf *form, struct strbuf *header, struct strbuf *why)
{
    struct strbuf assertion = {0};
    int rc = has_assertion(s) ? oauth_assertion(os, s, now_ms, &assertion, why) : 0;
    if (class_is(settings_text(s, RETRIEVER), "JwtBearerJwtRetriever")) {
        form_add(form, "grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer");
        form_add(form, "assertion", assertion.s);
    } else {
        form_add(form, "grant_type", "client_credentials");
        if (has_assertion(s)) {
            form_add(form, "client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer");
            form_add(form, "client_assertion", assertion.s);
            form_add(form, "client_id", client_id(s, j));
        } else basic_header(s, j, header);
    }
    form_add(form, "scope", option_or_setting(s, j, "scope", "sasl.oauthbearer.scope"));
    wipe(&assertion);
    return rc;
}

static const char *text_in(const json_t *object, const char *name)
{
    const json_t *v = object ? json_object_get(object, name) : NULL;
    return json_is_string(v) ? json_string_value(v) : NULL;
}

/* rc: the result of the request, whose body may name the cause of a refusal. */
static int response_read(struct slice body, int rc, int64_t now_ms, struct oauth_token *out,
                         struct strbuf *why)
{
    struct strbuf ignored = {0}; /* it could quote the token */
    json_t *root = jansson_read(body, &ignored);
    const char *token = text_in(root, "access_token"), *error = text_in(root, "error"),
               *description = text_in(root, "error_description");
    if (!token) token = text_in(root, "id_token");
    if (rc && error)
        strbuf_printf(why, " (%.60s%s%.200s)", error, description ? ": " : "",
                      description ? description : "");
    if (rc == 0 && !token) rc = refuse(why, "the token endpoint's response has no access_token");
    if (rc == 0) rc = token_take(slice_cstr(token), out, why);
    if (rc == 0 && !out->expires_ms)
        out->expires_ms = now_ms + (int64_t)(seconds_in(root, "expires_in") * 1000);
    json_decref(root);
    strbuf_fini(&ignored);
    return rc;
}

/* As Kafka's client, it repeats a request that the server has put off. */
static int server_ask(const struct aws_ask *q, const struct setting_source *s, struct strbuf *body,
                      struct strbuf *why)
{
    int64_t pause_ms = max_i64((int64_t)settings_number(s, "sasl.login.retry.backoff.ms", 100), 1),
            end_ms = os_now_mono_ms() + (int64_t)settings_number(s, "sasl.login.retry.backoff.max.ms", 10000);
    struct strbuf cause = {0};
    int rc;
    for (; (rc = aws_ask(q, body, &cause)) == ERR_BUSY && os_now_mono_ms() + pause_ms < end_ms;
         pause_ms = backoff_next_ms(pause_ms, 1, INT32_MAX)) {
        os_sleep_ms(pause_ms);
        strbuf_reset(body);
        strbuf_reset(&cause);
    }
    strbuf_add_slice(why, strbuf_slice(&cause));
    strbuf_fini(&cause);
    return rc ? ERR_IO : 0;
}

static int token_from_server(struct os *os, const struct setting_source *s, const struct jaas *j,
                             int64_t now_ms, struct oauth_token *out, struct strbuf *why)
{
    struct strbuf form = {0}, header = {0}, trust = {0}, body = {0};
    const char *store = jaas_option(j, "ssl.truststore.location");
    int rc = store ? tls_trusted_pem(os, store, jaas_option(j, "ssl.truststore.password"), &trust, why) : 0;
    if (rc == 0) rc = request_build(os, s, j, now_ms, &form, &header, why);
    if (rc == 0) {
        const struct aws_ask q = {.method = "POST",
                                  .url = settings_text(s, ENDPOINT),
                                  .header = {"Accept: application/json", header.s},
                                  .form = form.s,
                                  .trust = strbuf_slice(&trust),
                                  .connect_ms = (long)settings_number(s, "sasl.login.connect.timeout.ms", 0),
                                  .read_ms = (long)settings_number(s, "sasl.login.read.timeout.ms", 0)};
        rc = server_ask(&q, s, &body, why);
        rc = response_read(strbuf_slice(&body), rc, now_ms, out, why);
    }
    wipe(&form);
    wipe(&header);
    wipe(&body);
    strbuf_fini(&trust);
    return rc;
}

/* ---- unsecured tokens ---- */
/* The first character of a list separates its items. */
static void list_add(struct strbuf *claims, const char *list)
{
    const char separator[] = {list[0], 0};
    strbuf_add_char(claims, '[');
    for (const char *p = list; *p && p[1];) {
        size_t n = strcspn(++p, separator);
        if (p > list + 1) strbuf_add_char(claims, ',');
        strbuf_add_json(claims, slice_of(p, n));
        p += n;
    }
    strbuf_add_char(claims, ']');
}

static const char *option_get(const void *jaas, const char *name)
{
    return jaas_option(jaas, name);
}

static void token_unsecured(const struct jaas *j, int64_t now_ms, struct oauth_token *out)
{
    static const char *const kinds[] = {UNSECURED "StringClaim_", UNSECURED "NumberClaim_",
                                        UNSECURED "ListClaim_"};
    const struct setting_source options = {option_get, j};
    struct strbuf claims = {0};
    int64_t now = now_ms / 1000,
            end = now + (int64_t)settings_number(&options, UNSECURED "LifetimeSeconds", 3600);
    strbuf_printf(&claims, "{\"iat\":%lld,\"exp\":%lld", (long long)now, (long long)end);
    for (int i = 0; i < j->options_n; i++)
        for (size_t k = 0; k < NELEMS(kinds); k++) {
            const struct jaas_option *o = &j->options[i];
            if (strncmp(o->name, kinds[k], strlen(kinds[k])) != 0) continue;
            strbuf_add_char(&claims, ',');
            strbuf_add_json(&claims, slice_cstr(o->name + strlen(kinds[k])));
            strbuf_add_char(&claims, ':');
            if (k == 0) strbuf_add_json(&claims, slice_cstr(o->value));
            else if (k == 1) strbuf_printf(&claims, "%.17g", strtod(o->value, NULL));
            else list_add(&claims, o->value);
        }
    strbuf_add_char(&claims, '}');
    aws_token_add(&out->text, slice_cstr("{\"alg\":\"none\"}"));
    strbuf_add_char(&out->text, '.');
    aws_token_add(&out->text, strbuf_slice(&claims));
    strbuf_add_char(&out->text, '.');
    out->expires_ms = end * 1000;
    strbuf_fini(&claims);
}

int oauth_token_get(struct os *os, const struct setting_source *s, const struct jaas *j,
                    enum oauth_source source, int64_t now_ms, struct oauth_token *out, struct strbuf *why)
{
    struct oauth_token t = {0};
    ASSERT(source != OAUTH_AWS);
    int rc = 0;
    if (source == OAUTH_UNSECURED) token_unsecured(j, now_ms, &t);
    else if (source == OAUTH_FILE) rc = token_from_file(os, settings_text(s, ENDPOINT), &t, why);
    else rc = token_from_server(os, s, j, now_ms, &t, why);
    if (rc) oauth_token_fini(&t);
    else *out = t;
    return rc;
}
