/* Any bytes as a key store and as a trust store; and behind the head of a JKS file, which chance would not
 * find. */
#include "tls/context.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void look(struct openssl *o, const uint8_t *p, size_t n)
{
    struct tls_context c = {.o = *o, .ctx = o->SSL_CTX_new(o->TLS_server_method())};
    struct strbuf why;
    strbuf_init(&why);
    if (store_use_key(&c, slice_of(p, n), "secret", NULL, &why)) ASSERT(why.n);
    strbuf_reset(&why);
    if (store_trust(&c, slice_of(p, n), "secret", true, &why)) ASSERT(why.n);
    strbuf_fini(&why);
    store_fini(&c);
    o->SSL_CTX_free(c.ctx);
    o->ERR_clear_error();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct openssl o;
    struct strbuf why;
    strbuf_init(&why);
    if (openssl_load(&o, &why)) abort();
    strbuf_fini(&why);
    look(&o, data, n);
    uint8_t *jks = xmalloc(n + 12);
    store_be32(jks, 0xfeedfeedu);
    store_be32(jks + 4, 2);
    store_be32(jks + 8, 1 + (uint32_t)n % 3);
    memcpy(jks + 12, data, n);
    look(&o, jks, n + 12);
    free(jks);
    return 0;
}
