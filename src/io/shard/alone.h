/* A program with one loop: a shard of its own, with what it needs of the real world. */
#ifndef MOLDAU_ALONE_H
#define MOLDAU_ALONE_H

#include "shard/shard.h"

struct alone {
    struct os_pool *pool;
    struct shard shard;
    struct shard *peers[1];
};
/* Where it stands is where it stays. */
void alone_init(struct alone *a);
/* Jobs that are still on the pool come to their end first. */
void alone_fini(struct alone *a);

#endif
