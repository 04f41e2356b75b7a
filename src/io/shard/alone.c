#include "shard/alone.h"

#define POOL_THREADS 4 /* who waits for a slow server leaves others free */

void alone_init(struct alone *a)
{
    a->pool = os_linux_pool_new(POOL_THREADS);
    a->peers[0] = &a->shard;
    shard_init(&a->shard, 0, 1, a->peers, os_linux_new(a->pool));
}

void alone_fini(struct alone *a)
{
    os_linux_pool_free(a->pool);
    os_turn(a->shard.os, 0, &a->shard); /* what the pool brought home */
    shard_fini(&a->shard);
    os_linux_free(a->shard.os);
}
