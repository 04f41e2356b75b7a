/* The lines in which moldau up --ephemeral tells a fixture how to connect (docs/FIXTURES.md). */
#ifndef MOLDAU_UP_CLIENTS_H
#define MOLDAU_UP_CLIENTS_H

#include "base/strbuf.h"

/* The key is no secret: the same cluster has a listener without a login. It is the same in every cluster,
 * because AWS's SDKs keep a key for the whole process. */
#define UP_CLIENTS_KEY_ID "AKIAMOLDAUEPHEMERAL0"
#define UP_CLIENTS_SECRET "moldau-ephemeral"

/* A member is NULL if the cluster lacks that part. */
struct up_clients {
    const char *servers;   /* for the application */
    const char *plaintext; /* without a login */
    const char *control, *registry;
    const char *msk_dir, *region;
    uint16_t msk_port;
};

/* Appends the lines, and the empty line that ends them. */
void up_clients_describe(const struct up_clients *c, struct strbuf *out);

#endif
