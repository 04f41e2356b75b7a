/* The interface of each kind of store: store_dir.c, store_s3.c and store_memory.c. Each function makes one
 * attempt, and returns STORE_RETRY for a failure that may pass. store.c checks keys and retries. */
#ifndef MOLDAU_STORE_BACKEND_H
#define MOLDAU_STORE_BACKEND_H

#include "store/store.h"

#define STORE_RETRY ERR_NETWORK_EXCEPTION

struct store_get {
    const char *key;
    int64_t from; /* -1 asks for the whole object, of at most `bytes` */
    size_t bytes;
};
struct store_backend {
    int (*put)(struct store *s, const char *key, struct slice bytes, bool exclusive, struct strbuf *why);
    int (*get)(struct store *s, const struct store_get *g, struct strbuf *out, struct strbuf *why);
    int (*remove)(struct store *s, const char *key, struct strbuf *why);
    /* Adds one page, in any order. *cursor is empty for the first page, and is left empty after the last. */
    int (*list)(struct store *s, const char *prefix, struct strbuf *cursor, struct store_listing *out,
                struct strbuf *why);
    void (*sweep)(struct store *s, const char *prefix); /* may be NULL */
    void (*pause)(int64_t ms);
    void (*close)(struct store *s);
};
/* The first member of each backend's own struct. */
struct store {
    const struct store_backend *backend;
    struct os *os;
    const char *url;
};

void store_listing_add(struct store_listing *l, struct slice key, int64_t bytes);
struct store *store_dir_open(struct os *os, const char *path);
int store_s3_open(struct os *os, const struct store_conf *conf, struct store **out,
                  struct strbuf *why) MUST_USE;

#endif
