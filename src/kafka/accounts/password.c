#include "accounts/password.h"
#include "base/base64.h"
#include "base/text.h"
#include "os/os.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdlib.h>

#define PREFIX "pbkdf2_sha256$"
#define ITERATIONS 600000 /* OWASP's Password Storage Cheat Sheet */
#define ITERATIONS_MAX 10000000
#define KEY_BYTES 32

static void token_of(const uint8_t bytes[KEY_BYTES], char out[TOKEN_BYTES])
{
    struct strbuf b = {0};
    base64_add(&b, bytes, KEY_BYTES);
    for (size_t i = 0; i < TOKEN_BYTES - 1; i++)
        out[i] = (char)(b.s[i] == '+' ? '-' : b.s[i] == '/' ? '_' : b.s[i]);
    out[TOKEN_BYTES - 1] = 0;
    strbuf_fini(&b);
}

void token_new(char out[TOKEN_BYTES])
{
    uint8_t bytes[KEY_BYTES];
    os_entropy(NULL, bytes, sizeof bytes);
    token_of(bytes, out);
}

void token_digest(const char *text, char out[TOKEN_BYTES])
{
    uint8_t bytes[KEY_BYTES];
    int ok = EVP_Digest(text, strlen(text), bytes, NULL, EVP_sha256(), NULL);
    ASSERT(ok == 1);
    token_of(bytes, out);
}

bool token_equal(const char token[TOKEN_BYTES], struct slice other)
{
    return other.n == TOKEN_BYTES - 1 && CRYPTO_memcmp(token, other.p, other.n) == 0;
}

struct recipe {
    long iterations;
    struct slice salt;
};

static bool recipe_read(const char *hash, struct recipe *out)
{
    if (strncmp(hash, PREFIX, strlen(PREFIX)) != 0) return false;
    const char *salt = hash + strlen(PREFIX);
    int64_t iterations = text_take_i64(&salt, 0);
    const char *key = *salt == '$' ? strchr(++salt, '$') : NULL;
    if (!key || strlen(key + 1) != TOKEN_BYTES || iterations < 1 || iterations > ITERATIONS_MAX) return false;
    *out = (struct recipe){iterations, slice_of(salt, (size_t)(key - salt))};
    return true;
}

static void recipe_apply(struct recipe r, const char *password, struct strbuf *out)
{
    uint8_t key[KEY_BYTES];
    int ok = PKCS5_PBKDF2_HMAC(password, -1, r.salt.p, (int)r.salt.n, (int)r.iterations, EVP_sha256(),
                               sizeof key, key);
    strbuf_printf(out, PREFIX "%ld$%.*s$", r.iterations, (int)r.salt.n, (const char *)r.salt.p);
    if (ok == 1) base64_add(out, key, sizeof key);
}

void password_hash(const char *password, struct strbuf *out)
{
    char salt[TOKEN_BYTES];
    token_new(salt);
    recipe_apply((struct recipe){ITERATIONS, slice_of(salt, 22)}, password, out);
}

bool password_is_hash(const char *text)
{
    struct recipe r;
    return recipe_read(text, &r);
}

bool password_matches(const char *hash, const char *password)
{
    struct recipe r = {ITERATIONS, slice_cstr("there is no such user")};
    struct strbuf made = {0};
    bool known = hash && recipe_read(hash, &r);
    recipe_apply(r, password, &made);
    bool same = known && made.n == strlen(hash) && CRYPTO_memcmp(made.s, hash, made.n) == 0;
    strbuf_fini(&made);
    return same;
}
