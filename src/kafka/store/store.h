/* Objects under keys, in a directory or in a bucket of S3 or a compatible server.
 *
 * An object appears whole or not at all, and is durable when store_put returns. Keys are paths with slashes;
 * no part may be empty or, unless store_conf allows it, begin with a dot. Every call blocks, and retries
 * failures that may pass, with a backoff. A handle belongs to one thread at a time, so open one for each
 * thread.
 *
 * Functions return 0, or ERR_* with a sentence in why that names the object and the cause, but no secret.
 * From S3, ERR_IO is a failure that may pass, and ERR_INVALID_CONFIG one that does not. */
#ifndef MOLDAU_STORE_STORE_H
#define MOLDAU_STORE_STORE_H

#include "base/arena.h"
#include "base/strbuf.h"
#include "os/os.h"

#include <stdatomic.h>

enum store_addressing {
    STORE_BUCKET_ANYWHERE, /* as the profile says, or else in the path if there is an endpoint */
    STORE_BUCKET_IN_PATH,
    STORE_BUCKET_IN_HOST,
};

/* The texts are borrowed for as long as the store is open. NULL means the default. */
struct store_conf {
    const char *url; /* a path, file:///PATH, or s3://BUCKET/PREFIX */
    bool dots;       /* every part of a key but the last may begin with a dot, as a topic's name may */
    /* Not NULL: the store is another handle of this one, which store_memory_open has returned. */
    struct store *memory;
    /* ---- directories only ---- */
    /* The name of a hidden file in the root. While it is absent, the disk counts as unmounted: a missing
     * object is then a failure of the store, and no directory is created. In such a store, a key may have
     * only one writer at a time. */
    const char *marker;
    /* ---- S3 only ---- */
    enum store_addressing addressing;
    const char
        *endpoint;      /* the default is AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, the profile's, or Amazon's */
    const char *region; /* the default comes from the environment or the profile */
    const char *key_id; /* with `secret`; the default is the AWS credential chain */
    const char *secret;
    const char *encryption; /* asks the server to encrypt: AES256, aws:kms or aws:kms:dsse */
    const char *kms_key;
    const char *storage_class;
};

struct store;
/* Sends no request to the store, and creates nothing. os may be NULL outside the simulator. */
int store_open(struct os *os, const struct store_conf *conf, struct store **out, struct strbuf *why) MUST_USE;
/* NULL is allowed. */
void store_close(struct store *s);
const char *store_url(const struct store *s);
/* Once any thread sets the flag, calls fail with ERR_IO: they make no further attempt, and abandon a transfer
 * within a fraction of a second. The flag must outlive the handle. */
void store_cancel_by(struct store *s, const atomic_bool *cancelled);
/* From now on each call makes a single attempt, which a server must answer within ms. */
void store_hurry(struct store *s, int64_t ms);

/* Replaces the object, if there is one. */
int store_put(struct store *s, const char *key, struct slice bytes, struct strbuf *why) MUST_USE;
/* The same with the first bytes of a file, which is read through the store's os. Memory does not grow with
 * it. */
int store_put_file(struct store *s, const char *key, int fd, int64_t bytes, struct strbuf *why) MUST_USE;
/* The same with the first bytes of a file, of which `transform` changes each chunk. It is called with rising
 * indexes, perhaps in several passes, and must return the same bytes each time. They stay valid until its
 * next call. */
struct store_chunks {
    size_t chunk_bytes;
    int (*transform)(struct store_chunks *c, size_t index, struct slice in, struct slice *out);
};
int store_put_chunks(struct store *s, const char *key, int fd, int64_t bytes, struct store_chunks *chunks,
                     struct strbuf *why) MUST_USE;
/* Returns ERR_EXISTS if the key has an object with other contents. Of two writers, only one succeeds. */
int store_put_new(struct store *s, const char *key, struct slice bytes, struct strbuf *why) MUST_USE;
/* Replaces the contents of out with the object. Returns ERR_NOENT if there is none, and ERR_MESSAGE_TOO_LARGE
 * if it has more than bytes_max. */
int store_get(struct store *s, const char *key, size_t bytes_max, struct strbuf *out,
              struct strbuf *why) MUST_USE;
/* The same for a range, which must not be empty. Returns ERR_EOF if the object ends before the range does. */
int store_get_range(struct store *s, const char *key, int64_t from, size_t bytes, struct strbuf *out,
                    struct strbuf *why) MUST_USE;
/* A missing object is no error. */
int store_delete(struct store *s, const char *key, struct strbuf *why) MUST_USE;

struct store_entry {
    const char *key;
    int64_t bytes;
};
/* Zero it before the first use. */
struct store_listing {
    struct store_entry *v; /* sorted by key */
    size_t n, cap;
    struct arena arena;
};
/* Replaces the contents of out with all objects below a prefix, which is empty or ends with a slash. */
int store_list(struct store *s, const char *prefix, struct store_listing *out, struct strbuf *why) MUST_USE;
/* Returns NULL if the listing has no such key. */
const struct store_entry *store_listing_find(const struct store_listing *l, const char *key);
void store_listing_fini(struct store_listing *l);
/* Removes what interrupted puts have left below a prefix. A put that is still running there fails. */
void store_sweep(struct store *s, const char *prefix);

#endif
