#include "tls/ciphers.h"

#include <stdio.h>

void ciphers_sort(const struct openssl *o, const char *list, struct strbuf *three, struct strbuf *two)
{
    char name[128];
    for (const char *p = list; *p;) {
        p += strspn(p, ", \t");
        size_t n = strcspn(p, ", \t");
        if (!n) break;
        snprintf(name, sizeof name, "%.*s", (int)n, p);
        /* Only those of TLS 1.3 say no key exchange. */
        bool of_three = strncmp(name, "TLS_AES", 7) == 0 || strncmp(name, "TLS_CHACHA", 10) == 0;
        const char *ours = of_three ? name : o->OPENSSL_cipher_name(name);
        struct strbuf *to = of_three ? three : two;
        strbuf_printf(to, "%s%s", to->n ? ":" : "", ours && *ours != '(' ? ours : name);
        p += n;
    }
}
