#include "console/amazon.h"
#include "aws/aws_sign.h"
#include "base/ini.h"
#include "base/url.h"
#include "os/blocking.h"

#define KEYS_BYTES_MAX (1 << 20)

const char *amazon_region(const struct ask *a)
{
    return a->cluster->setup->aws_region ? a->cluster->setup->aws_region : "us-east-1";
}

const char *amazon_command(struct ask *a, const char *endpoint, const char *words, const json_t *input)
{
    return arena_printf(&a->arena, "aws %s --endpoint-url%s --region%s --cli-input-json%s", words,
                        upstream_word(a, upstream_base(a, endpoint)), upstream_word(a, amazon_region(a)),
                        upstream_word(a, upstream_json(a, input)));
}

/* The file is read each time, as the services read it. A monitor without one accepts any key. */
static void key_read(struct ask *a, const char **id, const char **secret)
{
    const char *path = a->cluster->setup->aws_credentials;
    struct strbuf text = {0};
    struct ini ini;
    *id = *secret = path ? NULL : "console";
    if (!path) return;
    if (os_read_file(NULL, path, KEYS_BYTES_MAX, &text))
        ask_fail(a, 500, "%s cannot be read: %s", path, os_why());
    ini_init(&ini, strbuf_slice(&text));
    for (enum ini_row row; !(*id && *secret) && (row = ini_next(&ini)) != INI_END;) {
        if (row == INI_SECTION) *id = *secret = NULL;
        else if (row != INI_SETTING) continue;
        else if (ini_is(&ini, "aws_access_key_id")) *id = arena_strndup(&a->arena, ini.value.p, ini.value.n);
        else if (ini_is(&ini, "aws_secret_access_key"))
            *secret = arena_strndup(&a->arena, ini.value.p, ini.value.n);
    }
    if (!*id || !*secret) ask_fail(a, 500, "%s has no access key", path);
    if (text.s) explicit_bzero(text.s, text.n);
    strbuf_fini(&text);
}

/* libcurl can sign, but its versions differ in how they encode a path that holds an ARN. */
static void request_sign(struct ask *a, const struct amazon_request *r, struct http_request *q)
{
    const struct slice server = url_split(slice_cstr(upstream_base(a, r->endpoint))).server;
    const char *id, *secret, *host = arena_strndup(&a->arena, server.p, server.n),
                             *query = r->path + strcspn(r->path, "?");
    char date[AWS_DATE_BYTES], digest[65];
    struct strbuf login = {0};
    struct openssl crypto;
    key_read(a, &id, &secret);
    if (a->status || !ask_ok(a, openssl_load(&crypto, &a->why))) return;
    aws_date(os_now_wall_ms(), date);
    aws_digest(&crypto, r->body ? q->body : KP_EMPTY, digest);

    const struct aws_header headers[] = {{slice_cstr("host"), host}, {slice_cstr("x-amz-date"), date}};
    const struct aws_message m = {r->method,
                                  slice_of(r->path, (size_t)(query - r->path)),
                                  slice_cstr(query + (*query == '?')),
                                  headers,
                                  NELEMS(headers),
                                  digest,
                                  slice_cstr(date)};
    if (!aws_authorization_add(&crypto, &m, id, secret, amazon_region(a), r->service, &login))
        ask_fail(a, 500, "the request's query cannot be signed");
    http_header_add(q, "Host", slice_cstr(host));
    http_header_add(q, "X-Amz-Date", slice_cstr(date));
    http_header_add(q, "Authorization", strbuf_slice(&login));
    strbuf_fini(&login);
}

json_t *amazon_call(struct ask *a, const struct amazon_request *r)
{
    struct http_request q = {.method = r->method,
                             .body = slice_cstr(r->body ? upstream_json(a, r->body) : NULL)};
    if (r->target) http_header_add(&q, "X-Amz-Target", slice_cstr(r->target));
    http_header_add(&q, "Content-Type",
                    slice_cstr(r->target ? "application/x-amz-json-1.0" : "application/json"));
    request_sign(a, r, &q);
    return upstream_call(a, r->who, r->endpoint, r->path, &q);
}
