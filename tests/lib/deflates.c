/* Preloaded into a broker: reports each gzip compression on standard error. Only the sanitizer builds link
 * zlib as a shared library, so it has no effect on the others. */
#include <dlfcn.h>
#include <stdio.h>
#include <zlib.h>

__attribute__((visibility("default"))) int deflateEnd(z_streamp stream)
{
    int (*real)(z_streamp) = (int (*)(z_streamp))(unsigned long)dlsym(RTLD_NEXT, "deflateEnd");
    fputs("deflates: one more\n", stderr);
    return real(stream);
}
