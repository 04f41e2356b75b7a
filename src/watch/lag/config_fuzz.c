/* Any text as a configuration; one that is accepted answers any path and method. The text is parted by zero
 * bytes: file, method, path, body. */
#include "lag/answer.h"

static bool read_any(void *arg, const char *path, struct strbuf *out, struct strbuf *why)
{
    strbuf_add_cstr(*path == '/' ? why : out, arg);
    return *path != '/';
}

static struct slice part(const uint8_t **at, const uint8_t *end)
{
    const uint8_t *from = *at, *zero = from < end ? memchr(from, 0, (size_t)(end - from)) : NULL;
    *at = zero ? zero + 1 : end;
    return slice_of(from, (size_t)((zero ? zero : end) - from));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    const uint8_t *at = data, *end = data + n;
    struct lag_config config;
    struct strbuf notes = {0}, why = {0};
    char arg[] = "{{.Group}}";
    struct lag_config_from from = {.path = "f", .text = part(&at, end), .read = read_any, .arg = arg};
    struct slice method = slice_own(part(&at, end)), path = slice_own(part(&at, end)), body = part(&at, end);
    int rc = lag_config_read(&config, &from, &notes, &why);
    ASSERT(!rc == !why.n);
    if (!rc) {
        struct lag_store store;
        struct lag_api api;
        struct lag_answer a;
        lag_store_init(&store, &(struct lag_store_config){.intervals = 2});
        for (int i = 0; i < config.clusters_n; i++) lag_store_add_cluster(&store, config.clusters[i].name);
        lag_api_init(&api, &store, &config, "h");
        lag_answer(&api, (const char *)method.p, (const char *)path.p, body, 0, &a);
        ASSERT(a.status >= 200 && a.status < 600);
        lag_answer_fini(&a);
        lag_api_fini(&api);
        lag_store_fini(&store);
    }
    slice_drop(&method);
    slice_drop(&path);
    lag_config_fini(&config);
    strbuf_fini(&notes);
    strbuf_fini(&why);
    return 0;
}
