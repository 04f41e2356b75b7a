/* Preloaded by resolver.py: a getaddrinfo that resolves every name in .test to 127.0.0.1, without a network.
 * For both.test, 127.0.0.2 comes first. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **out)
{
    __typeof__(&getaddrinfo) real = dlsym(RTLD_NEXT, "getaddrinfo");
    const char *domain = name ? strrchr(name, '.') : NULL;
    if (!domain || strcmp(domain, ".test") != 0 || (hints && hints->ai_flags & AI_NUMERICHOST))
        return real(name, service, hints, out);

    fprintf(stderr, "resolver: looking up %s\n", name);
    sleep((unsigned)atoi(getenv("RESOLVER_SECONDS")));
    if (strcmp(name, "both.test") == 0) {
        if (real("127.0.0.2", service, hints, out)) return EAI_FAIL;
        while (*out) out = &(*out)->ai_next;
    }
    return real("127.0.0.1", service, hints, out);
}
