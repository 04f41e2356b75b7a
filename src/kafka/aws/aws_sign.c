#include "aws/aws_sign.h"
#include "base/date.h"
#include "base/percent.h"
#include "base/text.h"

#include <stdlib.h>
#include <time.h>

#define PARAMETERS_MAX 64

bool aws_url_decode(struct slice in, struct strbuf *out)
{
    for (size_t i = 0; i < in.n; i++) {
        if (in.p[i] != '%') {
            strbuf_add_char(out, (char)in.p[i]);
            continue;
        }
        if (in.n - i < 3 || hex_digit(in.p[i + 1]) < 0 || hex_digit(in.p[i + 2]) < 0) return false;
        strbuf_add_char(out, (char)(hex_digit(in.p[i + 1]) * 16 + hex_digit(in.p[i + 2])));
        i += 2;
    }
    return true;
}

static void hex_of(const uint8_t digest[32], char out[65])
{
    for (int i = 0; i < 32; i++) {
        out[2 * i] = "0123456789abcdef"[digest[i] >> 4];
        out[2 * i + 1] = "0123456789abcdef"[digest[i] & 15];
    }
    out[64] = 0;
}
static void hmac(const struct openssl *o, struct slice key, struct slice text, uint8_t out[32])
{
    unsigned n;
    o->HMAC(o->EVP_sha256(), key.p, (int)key.n, text.p, text.n, out, &n);
}
void aws_digest(const struct openssl *o, struct slice s, char out[65])
{
    uint8_t digest[32];
    unsigned n;
    o->EVP_Digest(s.p, s.n, digest, &n, o->EVP_sha256(), NULL);
    hex_of(digest, out);
}

bool aws_scope_read(struct slice credential, struct slice date, const char *service, struct aws_scope *s)
{
    struct slice in = credential;
    s->id = text_take_until(&in, '/');
    s->all = in;
    s->date = text_take_until(&in, '/');
    s->region = text_take_until(&in, '/');
    s->service = text_take_until(&in, '/');
    s->end = in;
    return s->id.n && s->region.n && slice_eq_cstr(s->service, service) &&
           slice_eq_cstr(s->end, "aws4_request") && date.n == 16 && s->date.n == 8 &&
           memcmp(date.p, s->date.p, 8) == 0;
}

/* ---- the canonical request ---- */
static void add_path(struct strbuf *b, struct slice path)
{
    while (path.n) {
        struct slice part = text_take_until(&path, '/');
        percent_add(b, part);
        if (path.p > part.p + part.n) strbuf_add_char(b, '/');
    }
}

static int text_cmp(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}
/* name=value, encoded anew, in order. A blank sorts before what can stand in a name, as '=' does not. */
static bool add_query(struct strbuf *b, struct slice query)
{
    char *all[PARAMETERS_MAX];
    size_t n = 0;
    bool well = true;
    while (query.n && well) {
        struct slice value = text_take_until(&query, '&'), name = text_take_until(&value, '=');
        struct strbuf plain[2] = {0}, one = {0};
        well = n < PARAMETERS_MAX && aws_url_decode(name, &plain[0]) && aws_url_decode(value, &plain[1]);
        if (well) {
            percent_add(&one, strbuf_slice(&plain[0]));
            strbuf_add_char(&one, ' ');
            percent_add(&one, strbuf_slice(&plain[1]));
            all[n++] = one.s;
        }
        strbuf_fini(&plain[0]);
        strbuf_fini(&plain[1]);
    }
    qsort(all, n, sizeof *all, text_cmp);
    for (size_t i = 0; i < n; i++) {
        *strchr(all[i], ' ') = '=';
        strbuf_printf(b, "%s%s", i ? "&" : "", all[i]);
        free(all[i]);
    }
    return well;
}

/* Blanks around the value go, and several within it become one. */
static void add_header(struct strbuf *b, const struct aws_header *h)
{
    strbuf_printf(b, "%.*s:", (int)h->name.n, (const char *)h->name.p);
    for (const char *word = h->value + strspn(h->value, " \t"); *word;) {
        size_t n = strcspn(word, " \t");
        strbuf_add(b, word, n);
        word += n + strspn(word + n, " \t");
        if (*word) strbuf_add_char(b, ' ');
    }
    strbuf_add_char(b, '\n');
}

static void add_names(struct strbuf *b, const struct aws_message *m)
{
    for (size_t i = 0; i < m->headers_n; i++) {
        if (i) strbuf_add_char(b, ';');
        strbuf_add_slice(b, m->headers[i].name);
    }
}

/* Every service but S3 encodes the encoded path once more. */
static bool add_canonical(struct strbuf *b, const struct aws_message *m, const struct aws_scope *s)
{
    strbuf_printf(b, "%s\n", m->method);
    if (slice_eq_cstr(s->service, "s3")) strbuf_add_slice(b, m->path);
    else add_path(b, m->path);
    strbuf_add_char(b, '\n');
    bool well = add_query(b, m->query);
    strbuf_add_char(b, '\n');
    for (size_t i = 0; i < m->headers_n; i++) add_header(b, &m->headers[i]);
    strbuf_add_char(b, '\n');
    add_names(b, m);
    strbuf_printf(b, "\n%s", m->payload);
    return well;
}

/* ---- signatures ---- */
static void seal(const struct openssl *o, const struct aws_scope *sc, struct slice date,
                 struct slice canonical, const char *secret, char out[65])
{
    struct strbuf text, key;
    uint8_t k[32];
    char of_request[65];
    strbuf_init(&text);
    strbuf_init(&key);
    aws_digest(o, canonical, of_request);
    strbuf_printf(&text, AWS_ALGORITHM_NAME "\n%.*s\n%.*s\n%s", (int)date.n, (const char *)date.p,
                  (int)sc->all.n, (const char *)sc->all.p, of_request);
    strbuf_printf(&key, "AWS4%s", secret);
    hmac(o, strbuf_slice(&key), sc->date, k);
    hmac(o, slice_of(k, 32), sc->region, k);
    hmac(o, slice_of(k, 32), sc->service, k);
    hmac(o, slice_of(k, 32), sc->end, k);
    hmac(o, slice_of(k, 32), strbuf_slice(&text), k);
    hex_of(k, out);
    o->OPENSSL_cleanse(key.s, key.n);
    o->OPENSSL_cleanse(k, sizeof k);
    strbuf_fini(&text);
    strbuf_fini(&key);
}

bool aws_signature(const struct openssl *o, const struct aws_message *m, const struct aws_scope *s,
                   const char *secret, char out[65])
{
    struct strbuf canonical = {0};
    bool well = add_canonical(&canonical, m, s);
    if (well) seal(o, s, m->date, strbuf_slice(&canonical), secret, out);
    strbuf_fini(&canonical);
    return well;
}

bool aws_authorization_add(const struct openssl *o, const struct aws_message *m, const char *key_id,
                           const char *secret, const char *region, const char *service, struct strbuf *out)
{
    struct strbuf all = {0};
    char signature[65];
    const struct slice day = slice_of(m->date.p, min_size(m->date.n, 8));
    strbuf_printf(&all, "%.*s/%s/%s/aws4_request", (int)day.n, (const char *)day.p, region, service);
    const struct aws_scope scope = {slice_cstr(key_id), strbuf_slice(&all),  day,
                                    slice_cstr(region), slice_cstr(service), slice_cstr("aws4_request")};
    bool well = aws_signature(o, m, &scope, secret, signature);
    if (well) {
        strbuf_printf(out, AWS_ALGORITHM_NAME " Credential=%s/%s, SignedHeaders=", key_id, strbuf_cstr(&all));
        add_names(out, m);
        strbuf_printf(out, ", Signature=%s", signature);
    }
    strbuf_fini(&all);
    return well;
}

void aws_date(int64_t ms, char out[AWS_DATE_BYTES])
{
    struct tm tm;
    time_t seconds = (time_t)(ms / 1000);
    if (!strftime(out, AWS_DATE_BYTES, "%Y%m%dT%H%M%SZ", gmtime_r(&seconds, &tm))) *out = 0;
}

int64_t aws_time(struct slice s)
{
    struct date d;
    bool valid = s.n == 16 && s.p[8] == 'T' && s.p[15] == 'Z' && date_parse(s, &d) && d.compact;
    return valid && d.seconds >= 0 ? date_epoch_ms(&d) : -1;
}
