#include "auth/jwks.h"
#include "base/hash.h"
#include "auth/sasl_int.h"
#include "base/text.h"

#include <openssl/core_names.h>
#include <stdlib.h>

#define RSA_BITS_MIN 2048
#define RSA_BITS_MAX 16384 /* what OpenSSL checks signatures with */

static const struct curve {
    const char *name;
    int coordinate_bytes;
} curves[] = {{"P-256", 32}, {"P-384", 48}, {"P-521", 66}};

static const char *member(const json_t *object, const char *name)
{
    const json_t *v = json_object_get(object, name);
    return json_is_string(v) ? json_string_value(v) : NULL;
}
static bool bytes_of(const json_t *object, const char *name, struct strbuf *out)
{
    const char *text = member(object, name);
    strbuf_reset(out);
    return text && base64_read(slice_cstr(text), out) && out->n > 0;
}

static EVP_PKEY *make_key(const struct openssl *o, const char *type, OSSL_PARAM *parts)
{
    EVP_PKEY *key = NULL;
    EVP_PKEY_CTX *c = o->EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    if (!c || o->EVP_PKEY_fromdata_init(c) != 1 ||
        o->EVP_PKEY_fromdata(c, &key, EVP_PKEY_PUBLIC_KEY, parts) != 1)
        key = NULL;
    o->EVP_PKEY_CTX_free(c);
    o->ERR_clear_error();
    return key;
}
/* OpenSSL wants numbers as the machine has them, the text has their first byte first. */
static OSSL_PARAM number(const char *name, struct strbuf *b)
{
    for (size_t i = 0; i < b->n / 2; i++) {
        char c = b->s[i];
        b->s[i] = b->s[b->n - 1 - i];
        b->s[b->n - 1 - i] = c;
    }
    return (OSSL_PARAM){name, OSSL_PARAM_UNSIGNED_INTEGER, b->s, b->n, OSSL_PARAM_UNMODIFIED};
}
_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "number() turns them round");

static EVP_PKEY *rsa_key(const struct openssl *o, const json_t *k)
{
    struct strbuf n, e;
    EVP_PKEY *key = NULL;
    strbuf_init(&n);
    strbuf_init(&e);
    if (bytes_of(k, "n", &n) && bytes_of(k, "e", &e) && n.n <= RSA_BITS_MAX / 8 && e.n <= 8) {
        OSSL_PARAM parts[] = {number(OSSL_PKEY_PARAM_RSA_N, &n), number(OSSL_PKEY_PARAM_RSA_E, &e), {0}};
        key = make_key(o, "RSA", parts);
    }
    if (key && o->EVP_PKEY_get_bits(key) < RSA_BITS_MIN) {
        o->EVP_PKEY_free(key);
        key = NULL;
    }
    strbuf_fini(&n);
    strbuf_fini(&e);
    return key;
}
static EVP_PKEY *curve_key(const struct openssl *o, const json_t *k, const struct curve *c)
{
    struct strbuf x, y;
    char group[8];
    uint8_t point[1 + 2 * 66] = {4}; /* both coordinates as they are */
    size_t n = (size_t)c->coordinate_bytes;
    EVP_PKEY *key = NULL;
    strbuf_init(&x);
    strbuf_init(&y);
    if (bytes_of(k, "x", &x) && bytes_of(k, "y", &y) && x.n == n && y.n == n) {
        snprintf(group, sizeof group, "%s", c->name);
        memcpy(point + 1, x.s, n);
        memcpy(point + 1 + n, y.s, n);
        OSSL_PARAM parts[] = {
            {OSSL_PKEY_PARAM_GROUP_NAME, OSSL_PARAM_UTF8_STRING, group, strlen(group), OSSL_PARAM_UNMODIFIED},
            {OSSL_PKEY_PARAM_PUB_KEY, OSSL_PARAM_OCTET_STRING, point, 1 + 2 * n, OSSL_PARAM_UNMODIFIED},
            {0}};
        key = make_key(o, "EC", parts);
    }
    strbuf_fini(&x);
    strbuf_fini(&y);
    return key;
}

static int read_key(struct jwks *set, const json_t *k, struct strbuf *why)
{
    const char *type = member(k, "kty"), *use = member(k, "use"), *id = member(k, "kid"),
               *curve = member(k, "crv"), *algorithm = member(k, "alg");
    struct jwk *to = &set->v[set->n];
    *to = (struct jwk){0};
    if (!type) {
        strbuf_add_cstr(why, "a key has no kty");
        return ERR_INVALID_CONFIG;
    }
    if (use && strcmp(use, "sig") != 0) return 0;
    if (strcmp(type, "RSA") == 0) to->key = rsa_key(&set->crypto, k);
    else if (strcmp(type, "EC") == 0 && curve) {
        const struct curve *c = NULL;
        for (size_t i = 0; i < NELEMS(curves) && !c; i++)
            if (strcmp(curves[i].name, curve) == 0) c = &curves[i];
        if (!c) return 0;
        to->coordinate_bytes = c->coordinate_bytes;
        to->key = curve_key(&set->crypto, k, c);
    } else return 0;
    if (!to->key) {
        strbuf_printf(why, "the key %.100s is incomplete, or is an RSA key shorter than %d bits",
                      id ? id : "without a kid", RSA_BITS_MIN);
        return ERR_INVALID_CONFIG;
    }
    const char *number = member(k, to->coordinate_bytes ? "x" : "n");
    ASSERT(number);
    to->fingerprint = hash_bytes(0, number, strlen(number)) | 1;
    to->id = id ? xstrdup(id) : NULL;
    to->algorithm = algorithm ? xstrdup(algorithm) : NULL;
    set->n++;
    return 0;
}
int jwks_read(const struct openssl *o, struct slice text, struct jwks **out, struct strbuf *why)
{
    json_t *root = jansson_read(text_skip_mark(text), why);
    if (!root) return ERR_INVALID_CONFIG;
    const json_t *keys = json_is_object(root) ? json_object_get(root, "keys") : NULL;
    struct jwks *set = xcalloc(1, sizeof *set);
    int rc = json_is_array(keys) ? 0 : ERR_INVALID_CONFIG;
    size_t n = rc == 0 ? json_array_size(keys) : 0;
    if (rc) strbuf_add_cstr(why, "it is not a key set: expected an object with a keys array");
    set->refs = 1;
    set->crypto = *o;
    set->v = xcalloc(n + 1, sizeof *set->v);
    for (size_t i = 0; i < n; i++) {
        struct strbuf what;
        strbuf_init(&what);
        if (read_key(set, json_array_get(keys, i), &what))
            strbuf_printf(why, "%s%s", why->n ? "; " : "", what.s);
        strbuf_fini(&what);
    }
    if (rc == 0 && why->n && set->n == 0) rc = ERR_INVALID_CONFIG;
    json_decref(root);
    if (rc == 0) *out = set;
    else jwks_put(set);
    return rc;
}

struct jwks *jwks_hold(struct jwks *k)
{
    if (k) atomic_fetch_add_explicit(&k->refs, 1, memory_order_relaxed);
    return k;
}
void jwks_put(struct jwks *k)
{
    if (!k || atomic_fetch_sub_explicit(&k->refs, 1, memory_order_acq_rel) > 1) return;
    for (int i = 0; i < k->n; i++) {
        free(k->v[i].id);
        free(k->v[i].algorithm);
        k->crypto.EVP_PKEY_free(k->v[i].key);
    }
    free(k->v);
    free(k);
}
