/* Expat salts its hash tables with arc4random_buf, which glibc has only since 2.36. The linker's --wrap leads
 * that call here, so that the portable programs run on Amazon Linux 2023 and RHEL 9. */
#include "os/os.h"

void portable_random(void *p, size_t n) __asm__("__wrap_arc4random_buf");
void portable_random(void *p, size_t n)
{
    os_entropy(NULL, p, n);
}
