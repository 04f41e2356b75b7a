/* Tells AddressSanitizer which bytes of a heap block are in use. Without this, it sees only the ends of the
 * blocks that arenas, pools and growing buffers take from malloc. Other builds compile these calls to nothing.
 *
 * ASan tracks groups of 8 aligned bytes, of which only a prefix can be usable. So the end of a usable range is
 * exact, and its start is rounded down. A poisoned block may be passed to free or realloc. Never poison the
 * stack, because the poison would outlive the function. */
#ifndef MOLDAU_POISON_H
#define MOLDAU_POISON_H

#include <stddef.h>

#if defined(__SANITIZE_ADDRESS__)
#define POISONING 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define POISONING 1
#endif
#endif

#ifdef POISONING
#include <sanitizer/asan_interface.h>
#else
#define POISONING 0
#endif

/* Makes ASan report any access to the n bytes at offset `at` of a block, which may be NULL if n is 0. */
static inline void poison(void *block, size_t at, size_t n)
{
#if POISONING
    if (n) __asan_poison_memory_region((char *)block + at, n);
#else
    (void)block, (void)at, (void)n;
#endif
}

/* Makes such bytes usable again. */
static inline void unpoison(void *block, size_t at, size_t n)
{
#if POISONING
    if (n) __asan_unpoison_memory_region((char *)block + at, n);
#else
    (void)block, (void)at, (void)n;
#endif
}

#endif
