/* A store in a bucket of S3 or a compatible server.
 *
 * An object is one PUT. Its Content-MD5 is among the signed headers, so the server verifies the body without
 * a second digest. A file is streamed with a CRC-32C instead, which costs a twentieth of the time, unless the
 * server refuses that header. Either way it is read twice, since the header precedes the body. Chunked bodies
 * and checksum trailers are avoided, because many compatible servers reject them. The signing is ours, since
 * some versions of libcurl get queries wrong. */
#include "aws/aws_error.h"
#include "aws/aws_profile.h"
#include "aws/aws_sign.h"
#include "base/base64.h"
#include "base/hash.h"
#include "base/logline.h"
#include "base/percent.h"
#include "base/text.h"
#include "base/url.h"
#include "http/http.h"
#include "os/blocking.h"
#include "store/backend.h"
#include "store/s3_xml.h"

#include <stdlib.h>
#include <strings.h>

#define CONNECT_MS 10000
#define REQUEST_MS 60000
#define STALL_MS 30000 /* a download or a streamed upload that makes no progress for so long fails */
#define POLL_MS 50
#define BYTES_PER_MS_MIN 100 /* a transfer that is slower than this times out */
#define XML_BYTES_MAX ((size_t)8 << 20)
#define MD5_MS 3600000 /* until a server that has refused a CRC is offered one again */
#define HEADERS_MAX 12

struct s3_store {
    struct store store;
    struct store_conf conf;
    struct arena arena;
    const char *scheme, *host,
        *base;        /* base is the path up to the bucket's keys, without a slash at its end */
    const char *root; /* the URL's prefix: empty, or ending with a slash */
    const char *region, *ca_file;
    struct aws_key key;
    struct openssl openssl;
    struct http_client *client;
    bool key_refused, has_md5, is_dual_stack;
    int64_t md5_until_ms;
    enum { CONDITIONS_UNTESTED, CONDITIONS_HONOURED, CONDITIONS_IGNORED } conditions; /* If-None-Match */
};

struct s3_request {
    struct s3_store *s3;
    struct arena arena;
    const char *method, *key, *query;    /* key NULL: the bucket. The query is sorted and encoded */
    struct aws_header headers[HEADERS_MAX]; /* all are signed; names are in lower case */
    int headers_n;
    struct http_request http;
    struct aws_error error;
    /* ---- a streamed body ---- */
    struct store_stream *stream;
    struct slice piece; /* the part that is not sent yet */
    size_t sent_bytes;
    bool with_md5;
    int stream_rc;
    struct strbuf stream_why;
};

/* ---- signing ---- */
static void header_add(struct s3_request *r, const char *name, const char *value)
{
    if (!value) return;
    ASSERT(r->headers_n < HEADERS_MAX);
    r->headers[r->headers_n++] = (struct aws_header){slice_cstr(name), value};
}

static int header_order(const void *a, const void *b)
{
    return slice_cmp(((const struct aws_header *)a)->name, ((const struct aws_header *)b)->name);
}

static const char *path_encode(struct s3_request *r)
{
    struct strbuf path = {0};
    strbuf_printf(&path, "%s%s", r->s3->base, r->key || !*r->s3->base ? "/" : "");
    for (struct slice rest = slice_cstr(r->key ? arena_printf(&r->arena, "%s%s", r->s3->root, r->key) : "");
         rest.n;) {
        percent_add(&path, text_take_until(&rest, '/'));
        if (rest.n) strbuf_add_char(&path, '/');
    }
    const char *kept = arena_strndup(&r->arena, path.s, path.n);
    strbuf_fini(&path);
    return kept;
}

static void request_sign(struct s3_request *r)
{
    struct s3_store *s = r->s3;
    struct strbuf login = {0};
    char date[AWS_DATE_BYTES];
    aws_date(os_now_wall_ms(), date);
    header_add(r, "host", s->host);
    header_add(r, "x-amz-content-sha256", "UNSIGNED-PAYLOAD");
    header_add(r, "x-amz-date", date);
    header_add(r, "x-amz-security-token", s->key.token);
    qsort(r->headers, (size_t)r->headers_n, sizeof r->headers[0], header_order);
    const char *path = path_encode(r), *query = r->query ? r->query : "";
    for (int i = 0; i < r->headers_n; i++)
        http_header_add(&r->http, (const char *)r->headers[i].name.p, slice_cstr(r->headers[i].value));
    const struct aws_message m = {r->method,       slice_cstr(path),     slice_cstr(query),
                                  r->headers,      (size_t)r->headers_n, "UNSIGNED-PAYLOAD",
                                  slice_cstr(date)};
    bool is_signed =
        aws_authorization_add(&s->openssl, &m, s->key.id, s->key.secret, s->region, "s3", &login);
    ASSERT(is_signed); /* the query is built here */
    http_header_add(&r->http, "Authorization", strbuf_slice(&login));
    r->http.url =
        arena_printf(&r->arena, "%s://%s%s%s%s", s->scheme, s->host, path, *query ? "?" : "", query);
    strbuf_fini(&login);
}

/* ---- requests ---- */
/* A key that expires comes from the shared cache each time, which decides when to renew it. */
static int key_renew(struct s3_store *s, struct strbuf *why)
{
    const struct aws_wish wish = {.once = true, .timeout_ms = s->store.hurry_ms};
    struct aws_key next;
    bool lasts = s->key.id && !s->key.expires_ms;
    if (s->conf.key_id || (lasts && !s->key_refused)) return 0;
    int rc = aws_credentials_find(s->store.os, &wish, &next, why);
    if (rc && !lasts) return rc;
    if (rc == 0) {
        aws_credentials_fini(&s->key);
        s->key = next;
    }
    s->key_refused = false;
    strbuf_reset(why);
    return 0;
}

static int response_error(struct s3_request *r, struct strbuf *why)
{
    struct s3_store *s = r->s3;
    const struct http_request *q = &r->http;
    strbuf_add_cstr(why, s->host);
    r->error = aws_error_of(q, why);
    if (q->result != HTTP_ANSWERED) return q->result == HTTP_TOO_LARGE ? ERR_MESSAGE_TOO_LARGE : r->error.rc;
    if (r->error.key_expired || (r->error.rc != AWS_PASSING && (q->status == 400 || q->status == 403))) {
        s->key_refused = true; /* it may have been replaced meanwhile */
        aws_credentials_refused(&s->key, r->error.key_expired);
    }
    if (*q->header_value && strcmp(q->header_value, s->region) != 0) {
        strbuf_add_cstr(why, " (the bucket is in the region ");
        text_add_printable(why, slice_cstr(q->header_value));
        strbuf_printf(why, ", not in %s)", s->region);
    } else if (q->status == 301) strbuf_printf(why, " (is the bucket in the region %s?)", s->region);
    if (r->error.rc == AWS_PASSING) return STORE_RETRY;
    /* A gateway answers 404 while it has no route, so only S3's own code proves an absence. */
    if (q->status == 404 && strncmp(r->error.code, "NoSuch", strlen("NoSuch")) != 0) return STORE_RETRY;
    if (strcmp(r->error.code, "NoSuchKey") == 0 && r->key && strcmp(q->method, "PUT") != 0) return ERR_NOENT;
    return q->status == 412 ? ERR_EXISTS : q->status == 416 ? ERR_EOF : ERR_INVALID_CONFIG;
}

static bool response_is_success(const struct http_request *q)
{
    return q->result == HTTP_ANSWERED && q->status / 100 == 2 &&
           (strcmp(q->method, "GET") == 0 || !strstr(strbuf_cstr(&q->response), "</Error>"));
}

static int64_t transfer_ms(size_t bytes)
{
    return (int64_t)(min_size(bytes, (size_t)64 << 20) / BYTES_PER_MS_MIN);
}

/* Returns an error if it has abandoned the request. */
static int request_wait(struct s3_request *r, struct strbuf *why)
{
    struct s3_store *s = r->s3;
    size_t moved = 0;
    for (int64_t moved_ms = os_now_mono_ms();;) {
        http_poll(s->client, POLL_MS);
        if (!r->http.transfer) return 0;
        int rc = store_cancel_check(&s->store, why);
        if (r->http.body.p || moved != r->sent_bytes + r->http.response.n) moved_ms = os_now_mono_ms();
        moved = r->sent_bytes + r->http.response.n;
        /* A gateway may buffer a whole upload, and pass it on only after its last byte. */
        int64_t stall_ms =
            STALL_MS +
            (r->stream && (int64_t)r->sent_bytes == r->http.upload_bytes ? transfer_ms(r->sent_bytes) : 0);
        if (rc == 0 && os_now_mono_ms() - moved_ms > stall_ms) {
            strbuf_printf(why, "%s has not responded for %lld s", s->host, (long long)stall_ms / 1000);
            rc = STORE_RETRY;
        }
        if (rc) {
            http_cancel(&r->http);
            return rc;
        }
    }
}

/* bytes is the most that the transfer carries. */
static int request_run(struct s3_request *r, size_t bytes, struct strbuf *why)
{
    struct s3_store *s = r->s3;
    struct http_request *q = &r->http;
    int rc = key_renew(s, why);
    if (rc == 0 && !s->client) rc = http_client_new(NULL, &s->client, why);
    if (rc) return rc == ERR_NOENT ? ERR_INVALID_CONFIG : rc;
    request_sign(r);
    q->method = r->method;
    q->path_as_is = true;
    q->connect_ms = CONNECT_MS;
    q->timeout_ms = REQUEST_MS + transfer_ms(bytes);
    if (r->stream) q->timeout_ms = 0;
    if (s->store.hurry_ms) q->timeout_ms = s->store.hurry_ms;
    q->response_bytes_max = max_size(bytes, XML_BYTES_MAX);
    q->tls.ca_file = s->ca_file;
    q->wanted_header = "x-amz-bucket-region";
    http_send(s->client, q);
    if ((rc = request_wait(r, why)) != 0) return rc;
    if (r->stream_rc) {
        strbuf_add_slice(why, strbuf_slice(&r->stream_why));
        return r->stream_rc;
    }
    return response_is_success(q) ? 0 : response_error(r, why);
}

static struct s3_request request_of(struct store *s, const char *method, const char *key)
{
    return (struct s3_request){.s3 = CONTAINER_OF(s, struct s3_store, store), .method = method, .key = key};
}

static int request_end(struct s3_request *r, int rc)
{
    http_request_fini(&r->http);
    arena_fini(&r->arena);
    strbuf_fini(&r->stream_why);
    return rc;
}

/* ---- writing ---- */
static void put_headers_add(struct s3_request *r, const char *digest_name, const uint8_t *digest, size_t n)
{
    struct strbuf text = {0};
    base64_add(&text, digest, n);
    header_add(r, digest_name, arena_strndup(&r->arena, text.s, text.n));
    header_add(r, "content-type", "application/octet-stream");
    header_add(r, "x-amz-server-side-encryption", r->s3->conf.encryption);
    header_add(r, "x-amz-server-side-encryption-aws-kms-key-id", r->s3->conf.kms_key);
    header_add(r, "x-amz-storage-class", r->s3->conf.storage_class);
    strbuf_fini(&text);
}

static int md5_missing(struct strbuf *why)
{
    strbuf_add_cstr(why, "OpenSSL does not offer MD5, which S3 uses as a checksum");
    return ERR_INVALID_CONFIG;
}

/* From now on, only a check before each exclusive put keeps it from replacing an object. */
static void conditions_give_up(struct s3_store *s, const char *verb)
{
    s->conditions = CONDITIONS_IGNORED;
    logline(LOG_WARN, "store", "%s %s If-None-Match, so two processes that write to %s at once can damage it",
            s->host, verb, s->store.url);
}

static int bytes_put(struct store *s, const char *key, struct slice bytes, bool conditional,
                     struct strbuf *why)
{
    struct s3_request r = request_of(s, "PUT", key);
    const struct openssl *o = &r.s3->openssl;
    uint8_t digest[16];
    r.http.body = bytes.n ? bytes : slice_cstr("");
    if (r.s3->has_md5 && o->EVP_Digest(r.http.body.p, bytes.n, digest, NULL, o->EVP_md5(), NULL) == 1)
        put_headers_add(&r, "content-md5", digest, sizeof digest);
    else {
        store_be32(digest, crc32c(0, r.http.body.p, bytes.n));
        put_headers_add(&r, "x-amz-checksum-crc32c", digest, 4);
    }
    header_add(&r, "if-none-match", conditional ? "*" : NULL);
    int rc = request_run(&r, bytes.n, why);
    if (rc && conditional && r.http.status == 501) {
        conditions_give_up(r.s3, "refuses");
        rc = STORE_RETRY;
    }
    return request_end(&r, rc);
}

static int absence_check(struct store *s, const char *key, struct strbuf *why)
{
    struct s3_request r = request_of(s, "GET", key);
    r.http.range_bytes = 1;
    int rc = request_end(&r, request_run(&r, 1, why));
    if (rc == ERR_NOENT) strbuf_reset(why);
    return rc == ERR_NOENT ? 0 : rc == 0 || rc == ERR_EOF ? ERR_EXISTS : rc;
}

/* Repeats a conditional put that has succeeded, which the server must refuse. After any other failure, the
 * next put makes the test. */
static void conditions_test(struct s3_store *s, const char *key, struct slice bytes)
{
    struct strbuf why = {0};
    int rc = bytes_put(&s->store, key, bytes, true, &why);
    if (rc == ERR_EXISTS) s->conditions = CONDITIONS_HONOURED;
    if (rc == 0) conditions_give_up(s, "ignores");
    strbuf_fini(&why);
}

static int s3_put(struct store *store, const char *key, struct slice bytes, bool exclusive,
                  struct strbuf *why)
{
    struct s3_store *s = CONTAINER_OF(store, struct s3_store, store);
    int rc = exclusive && s->conditions != CONDITIONS_HONOURED ? absence_check(store, key, why) : 0;
    if (rc == 0) rc = bytes_put(store, key, bytes, exclusive && s->conditions != CONDITIONS_IGNORED, why);
    if (rc == 0 && exclusive && s->conditions == CONDITIONS_UNTESTED) conditions_test(s, key, bytes);
    return rc;
}

/* The first pass over the stream, for its length and its checksum. */
static int stream_measure(struct s3_request *r, struct strbuf *why)
{
    const struct openssl *o = &r->s3->openssl;
    EVP_MD_CTX *md5 = r->with_md5 ? o->EVP_MD_CTX_new() : NULL;
    uint8_t digest[16];
    uint32_t crc = 0;
    struct slice piece;
    int rc =
        r->with_md5 && (!md5 || o->EVP_DigestInit_ex(md5, o->EVP_md5(), NULL) != 1) ? md5_missing(why) : 0;
    r->stream->at = 0;
    while (rc == 0 && (rc = store_stream_next(r->stream, &piece, why)) == 0 && piece.n) {
        if (md5) o->EVP_DigestUpdate(md5, piece.p, piece.n);
        else crc = crc32c(crc, piece.p, piece.n);
        r->http.upload_bytes += (int64_t)piece.n;
    }
    r->stream->at = 0;
    store_be32(digest, crc);
    if (rc == 0 && md5) o->EVP_DigestFinal_ex(md5, digest, NULL);
    if (rc == 0) put_headers_add(r, md5 ? "content-md5" : "x-amz-checksum-crc32c", digest, md5 ? 16 : 4);
    o->EVP_MD_CTX_free(md5);
    return rc;
}

static size_t stream_read_cb(struct http_request *q, void *to, size_t n)
{
    struct s3_request *r = CONTAINER_OF(q, struct s3_request, http);
    if (r->piece.n == 0) r->stream_rc = store_stream_next(r->stream, &r->piece, &r->stream_why);
    if (r->stream_rc || r->piece.n == 0) return 0;
    n = min_size(n, r->piece.n);
    memcpy(to, r->piece.p, n);
    r->piece = slice_of(r->piece.p + n, r->piece.n - n);
    r->sent_bytes += n;
    return n;
}

/* Servers have no common code for a header that they do not know. */
static bool checksum_may_be_refused(const struct s3_request *r)
{
    static const char *const others[] = {"Token", "KMS", "Authorization", "Entity", "StorageClass"};
    for (size_t i = 0; i < NELEMS(others); i++)
        if (strstr(r->error.code, others[i])) return false;
    return r->http.status == 400 || r->http.status == 501;
}

static int s3_put_stream(struct store *s, const char *key, struct store_stream *in, struct strbuf *why)
{
    struct s3_request r = request_of(s, "PUT", key);
    r.stream = in;
    r.http.read = stream_read_cb;
    r.with_md5 = os_now_mono_ms() < r.s3->md5_until_ms;
    int rc = stream_measure(&r, why);
    if (rc == 0) rc = request_run(&r, 0, why);
    if (rc == ERR_INVALID_CONFIG && checksum_may_be_refused(&r) && r.s3->has_md5) {
        /* If MD5 is refused too, the checksum was not the reason. */
        r.s3->md5_until_ms = r.with_md5 ? 0 : os_now_mono_ms() + MD5_MS;
        if (!r.with_md5) rc = STORE_RETRY;
    }
    return request_end(&r, rc);
}

/* ---- reading, deleting and listing ---- */
static int s3_get(struct store *s, const struct store_get *g, struct strbuf *out, struct strbuf *why)
{
    struct s3_request r = request_of(s, "GET", g->key);
    if (g->from >= 0) {
        r.http.range_from = g->from;
        r.http.range_bytes = (int64_t)g->bytes;
    }
    r.http.response = *out; /* its memory is used again */
    int rc = request_run(&r, g->bytes, why);
    *out = r.http.response;
    r.http.response = (struct strbuf){0};
    if (rc == 0 && g->from < 0 && out->n > g->bytes) rc = ERR_MESSAGE_TOO_LARGE;
    if (rc == 0 && g->from >= 0 && r.http.status != 206 && (g->from > 0 || out->n > g->bytes)) {
        strbuf_printf(why, "%s ignores ranges", r.s3->host);
        rc = ERR_INVALID_CONFIG;
    }
    return request_end(&r, rc);
}

static int s3_remove(struct store *s, const char *key, struct strbuf *why)
{
    struct s3_request r = request_of(s, "DELETE", key);
    int rc = request_run(&r, 0, why);
    return request_end(&r, rc == ERR_NOENT ? 0 : rc);
}

static int s3_list(struct store *s, const char *prefix, struct strbuf *cursor, struct store_listing *out,
                   struct strbuf *why)
{
    struct s3_request r = request_of(s, "GET", NULL);
    struct strbuf query = {0};
    strbuf_add_cstr(&query, cursor->n ? "continuation-token=" : "");
    percent_add(&query, strbuf_slice(cursor));
    strbuf_printf(&query, "%slist-type=2&prefix=", cursor->n ? "&" : "");
    percent_add(&query, slice_cstr(arena_printf(&r.arena, "%s%s", r.s3->root, prefix)));
    r.query = query.s;
    int rc = request_run(&r, 0, why);
    if (rc == 0 && s3_xml_page(strbuf_slice(&r.http.response), r.s3->root, out, cursor)) {
        strbuf_printf(why, "%s did not return a list of objects", r.s3->host);
        rc = STORE_RETRY;
    }
    strbuf_fini(&query);
    return request_end(&r, rc);
}

/* ---- opening ---- */
static void s3_close(struct store *store)
{
    struct s3_store *s = CONTAINER_OF(store, struct s3_store, store);
    http_client_free(s->client);
    aws_credentials_fini(&s->key);
    arena_fini(&s->arena);
    free(s);
}

/* Returns the first text that is not empty, or NULL. It frees `found`. */
static const char *setting_take(struct s3_store *s, const char *given, char *found)
{
    const char *kept = given && *given ? given : found ? arena_printf(&s->arena, "%s", found) : NULL;
    free(found);
    return kept;
}

/* An IP address has no names below it. */
static bool endpoint_is_numeric(const char *endpoint)
{
    const struct slice server = url_split(slice_cstr(endpoint)).server;
    return server.n && (server.p[0] == '[' || strspn((const char *)server.p, "0123456789.:") >= server.n);
}

static enum store_addressing addressing_of(const char *style, const char *endpoint)
{
    if (style && strcmp(style, "path") == 0) return STORE_BUCKET_IN_PATH;
    bool in_host = style && strcmp(style, "virtual") == 0 && !(endpoint && endpoint_is_numeric(endpoint));
    return in_host ? STORE_BUCKET_IN_HOST : STORE_BUCKET_ANYWHERE;
}

/* Looks where the AWS CLI looks, in its order. */
static int settings_find(struct s3_store *s, struct strbuf *why)
{
    const char *profile = aws_profile_default(), *region = s->conf.region;
    struct aws_profiles files;
    if (!region || !*region) region = aws_variable("AWS_REGION");
    if (!region) region = aws_variable("AWS_DEFAULT_REGION");
    aws_profiles_read(s->store.os, &files);
    s->region = setting_take(s, region, aws_profile_get(&files, profile, "region"));
    s->conf.endpoint = setting_take(s, s->conf.endpoint, aws_profile_endpoint(&files, profile, "s3"));
    s->ca_file = setting_take(s, NULL, aws_profile_ca_bundle(&files, profile));
    if (s->conf.addressing == STORE_BUCKET_ANYWHERE)
        s->conf.addressing = addressing_of(
            setting_take(s, NULL, aws_profile_get(&files, profile, "addressing_style")), s->conf.endpoint);
    s->is_dual_stack = aws_profile_wants_dual_stack(&files, profile);
    bool allowed = s->conf.endpoint || aws_profile_allows_default_endpoint(&files, profile, "s3", why);
    aws_profiles_fini(&files);
    if (s->conf.key_id)
        s->key = (struct aws_key){.id = xstrdup(s->conf.key_id),
                                  .secret = xstrdup(s->conf.secret ? s->conf.secret : "")};
    return allowed ? 0 : ERR_INVALID_CONFIG;
}

/* OpenSSL refuses MD5 in FIPS mode. */
static bool md5_is_offered(const struct openssl *o)
{
    uint8_t digest[16];
    bool offered = o->EVP_Digest("", 0, digest, NULL, o->EVP_md5(), NULL) == 1;
    o->ERR_clear_error();
    return offered;
}

static int address_of_endpoint(struct s3_store *s, const char *endpoint, const char *bucket,
                               struct strbuf *why)
{
    const struct url u = url_split(slice_cstr(endpoint));
    const char *host = (const char *)u.server.p, *path = (const char *)u.rest.p;
    size_t path_n = u.rest.n;
    s->scheme = url_has_scheme(endpoint, "https") ? "https" : "http";
    if (!url_is_web(endpoint) || !u.server.n || strpbrk(endpoint, "@?# ")) {
        strbuf_add_cstr(why, "the S3 endpoint must have the form https://HOST[:PORT]");
        return ERR_INVALID_CONFIG;
    }
    while (path_n && path[path_n - 1] == '/') path_n--;
    bool in_host = s->conf.addressing == STORE_BUCKET_IN_HOST;
    s->host = arena_printf(&s->arena, "%s%s%.*s", in_host ? bucket : "", in_host ? "." : "",
                           (int)(path - host), host);
    s->base =
        arena_printf(&s->arena, "%.*s%s%s", (int)path_n, path, in_host ? "" : "/", in_host ? "" : bucket);
    if (!s->region) s->region = "us-east-1";
    return 0;
}

static int region_of_instance(struct s3_store *s, struct strbuf *why)
{
    struct strbuf cause = {0};
    char *found = NULL;
    int rc = aws_instance_region(&found, &cause);
    s->region = setting_take(s, NULL, found);
    if (rc) strbuf_printf(why, "%s: the region is not known; set AWS_REGION", s->store.url);
    if (cause.n) strbuf_printf(why, " (%s)", cause.s);
    strbuf_fini(&cause);
    return rc == AWS_PASSING ? ERR_IO : rc ? ERR_INVALID_CONFIG : 0;
}

static int address_at_amazon(struct s3_store *s, const char *bucket, struct strbuf *why)
{
    int rc = s->region ? 0 : region_of_instance(s, why);
    if (rc) return rc;
    /* Amazon's certificate covers no name with more dots. */
    bool in_path = strchr(bucket, '.') || s->conf.addressing == STORE_BUCKET_IN_PATH;
    s->scheme = "https";
    s->host = arena_printf(&s->arena, "%s%ss3.%s%s.%s", in_path ? "" : bucket, in_path ? "" : ".",
                           s->is_dual_stack ? "dualstack." : "", s->region, aws_region_domain(s->region));
    s->base = in_path ? arena_printf(&s->arena, "/%s", bucket) : "";
    return 0;
}

static int address_find(struct s3_store *s, struct strbuf *why)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    const char *name = s->conf.url + strlen("s3://"), *prefix = strchrnul(name, '/');
    const char *bucket = arena_strndup(&s->arena, name, (size_t)(prefix - name));
    prefix += strspn(prefix, "/");
    s->root =
        arena_printf(&s->arena, "%s%s", prefix, *prefix && prefix[strlen(prefix) - 1] != '/' ? "/" : "");
    if (!*bucket || bucket[strspn(bucket, plain)] || (s->region && s->region[strspn(s->region, plain)])) {
        strbuf_printf(why, "%s: the name of the bucket or of the region is not valid", s->conf.url);
        return ERR_INVALID_CONFIG;
    }
    const char *endpoint = s->conf.endpoint;
    return endpoint ? address_of_endpoint(s, endpoint, bucket, why) : address_at_amazon(s, bucket, why);
}

int store_s3_open(struct os *os, const struct store_conf *conf, struct store **out, struct strbuf *why)
{
    static const struct store_backend backend = {s3_put,  s3_put_stream, s3_get,      s3_remove,
                                                 s3_list, NULL,          os_sleep_ms, s3_close};
    struct s3_store *s = xcalloc(1, sizeof *s);
    s->store = (struct store){.backend = &backend, .os = os, .url = conf->url};
    s->conf = *conf;
    int rc = settings_find(s, why);
    if (rc == 0) rc = address_find(s, why);
    if (rc == 0) rc = openssl_load(&s->openssl, why);
    if (rc == 0) s->has_md5 = md5_is_offered(&s->openssl);
    if (rc == 0) rc = http_load(why);
    if (rc) s3_close(&s->store);
    else *out = &s->store;
    return rc;
}
