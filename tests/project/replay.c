/* replay TARGET FILE...: passes an empty input, each file, and some seeded random inputs to a fuzz target. It
 * needs neither libFuzzer nor a build of its own.
 * The Makefile renames each target's entry point after its source, and lists those names in TARGETS. */
#include "base/prng.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define RANDOM_INPUTS 300
#define RANDOM_BYTES_MAX 600

typedef int target_fn(const uint8_t *data, size_t n);

#ifndef TARGETS
#define TARGETS
#endif
#define TARGET(name) target_fn name;
TARGETS
#undef TARGET

#define TARGET(name) {#name, name},
static const struct target {
    const char *name;
    target_fn *run;
} targets[] = {TARGETS{NULL, NULL}};

/* The buffer has the file's exact size, so that ASan notices a read behind it. */
static void replay_file(const struct target *t, const char *path)
{
    fprintf(stderr, "%s\n", path);
    struct stat st;
    FILE *f = fopen(path, "rb");
    if (!f || fstat(fileno(f), &st) != 0) abort();
    size_t n = (size_t)st.st_size;
    uint8_t *data = malloc(n);
    if (!data || fread(data, 1, n, f) != n) abort();
    fclose(f);

    t->run(data, n);
    free(data);
}

/* Most targets read their input as a list of choices, so small numbers lead further than large ones. */
static void replay_random(const struct target *t)
{
    struct prng r;
    prng_init(&r, 1);
    for (int i = 0; i < RANDOM_INPUTS; i++) {
        fprintf(stderr, "random input %d\n", i);
        size_t n = 1 + (size_t)prng_below(&r, RANDOM_BYTES_MAX);
        uint8_t *data = xmalloc(n);
        for (size_t k = 0; k < n; k++) data[k] = (uint8_t)prng_below(&r, 2u << prng_below(&r, 8));
        t->run(data, n);
        free(data);
    }
}

int main(int argc, char **argv)
{
    const struct target *t = targets;
    while (t->name && (argc < 2 || strcmp(t->name, argv[1]) != 0)) t++;
    if (!t->name) {
        fputs("usage: replay TARGET FILE...\n", stderr);
        return 2;
    }

    t->run((const uint8_t *)"", 0);
    for (int i = 2; i < argc; i++) replay_file(t, argv[i]);
    replay_random(t);
    return 0;
}
