/* Stores a few packs at once, each on a thread of its own, while the next one is being fetched. */
#ifndef MOLDAU_COPIES_UPLOADS_H
#define MOLDAU_COPIES_UPLOADS_H

#include "backup/writer.h"

#define UPLOADS_MAX 3

struct uploads {
    struct backup_uploader uploader;
    struct upload_slot {
        struct store *store;
        struct os_thread *thread; /* NULL: the slot is free. Otherwise the rest belongs to that thread */
        struct backup_key key;
        struct strbuf pack, why;
        int rc;
    } slots[UPLOADS_MAX];
    int next;
};

/* Call uploads_close in any case. */
int uploads_open(struct uploads *u, const struct store_conf *conf, struct strbuf *why) MUST_USE;
/* No pack may be under way. */
void uploads_close(struct uploads *u);

#endif
