/* A set of keys and a token from anywhere, a line between them; and each alone. Nobody gets in. */
#include "auth/jwt.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void try(const struct openssl *o, const struct jwt_rules *r, const struct jwks *keys,
                struct slice token)
{
    struct jwt_bearer b = {0};
    struct strbuf why;
    strbuf_init(&why);
    enum jwt_result got = jwt_check(o, r, keys, token, 1797605000000, &b, &why);
    ASSERT(got != JWT_GOOD || r->unsecured || keys);
    free(b.name);
    strbuf_fini(&why);
}
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static struct openssl crypto;
    struct strbuf why;
    struct jwks *keys = NULL;
    char sub[] = "sub", scope[] = "scope", a[] = "a";
    char *some[] = {a};
    struct jwt_rules r = {.subject_claim = sub, .scope_claim = scope, .scopes = some, .skew_ms = 30000};
    strbuf_init(&why);
    if (!crypto.HMAC && openssl_load(&crypto, &why)) abort();
    const uint8_t *line = n ? memchr(data, '\n', n) : NULL;
    size_t first = line ? (size_t)(line - data) : n;
    struct slice token = line ? slice_of(line + 1, n - first - 1) : slice_of(data, n);
    if (jwks_read(&crypto, slice_of(data, first), &keys, &why)) keys = NULL;
    try(&crypto, &r, keys, token);
    r.unsecured = true;
    try(&crypto, &r, NULL, token);
    r.scopes_n = 1;
    try(&crypto, &r, NULL, token);
    jwks_put(keys);
    strbuf_fini(&why);
    return 0;
}
