#include "replica/sizes.h"
#include "host/hosted.h"
#include "membership/cordons.h"
#include "base/grow.h"
#include "kp/broker_heartbeat.h"

#include <stdlib.h>

static void sizes_visit(struct os_msg *m, void *owner)
{
    struct sizes *x = CONTAINER_OF(m, struct sizes, msg);
    struct shard *s = owner;
    MAP_FOREACH(it, struct part, p, &s->broker->parts.map)
    {
        if (log_faulted(p->log)) continue;
        x->v = grown(x->v, x->n, &x->cap, sizeof *x->v);
        x->v[x->n++] = (struct kp_broker_heartbeat_request_size){p->topic_id, p->index, log_bytes(p->log)};
    }
    if (s->id) {
        shard_send(s, s->id - 1, m);
        return;
    }
    x->busy = false;
    x->done(x);
}

void sizes_collect(struct sizes *s, struct broker *zero)
{
    const struct node *node = zero->node;
    if (s->busy) return;
    sizes_fini(s);
    *s = (struct sizes){.msg.run = sizes_visit, .busy = true, .done = s->done};
    s->disks = xcalloc((size_t)node->dirs_n + 1, sizeof *s->disks);
    for (const struct log_dir *d = node->dirs; d < node->dirs + node->dirs_n; d++) {
        if (!d->online) continue;
        struct kp_broker_heartbeat_request_disk *disk = &s->disks[s->disks_n++];
        disk->id = d->id;
        if (os_disk_usage(zero->shard->os, d->path, &disk->total_bytes, &disk->usable_bytes))
            disk->total_bytes = disk->usable_bytes = -1;
    }
    shard_send(zero->shard, zero->shard->n - 1, &s->msg);
}

void sizes_fini(struct sizes *s)
{
    free(s->disks);
    free(s->v);
}

struct dir_move {
    struct os_msg msg;
    struct uuid topic_id;
    int32_t index;
    int dir;
};

static void dir_move_start(struct os_msg *m, void *owner)
{
    struct dir_move *x = CONTAINER_OF(m, struct dir_move, msg);
    struct broker *b = ((struct shard *)owner)->broker;
    struct part *p;
    if (b->serving && hosted_part(b, x->topic_id, x->index, -1, false, &p) == 0)
        mover_request(&b->mover, p, x->dir, b->node->dirs[x->dir].path);
    free(x);
}

void sizes_move(struct broker *zero, const struct kp_broker_heartbeat_response_dir_move *v, int32_t n)
{
    for (int32_t i = 0; i < n; i++)
        for (int d = 0; d < zero->node->dirs_n; d++) {
            const struct log_dir *dir = &zero->node->dirs[d];
            if (!dir->online || !uuid_eq(dir->id, v[i].dir) || cordons_have(zero, d) || v[i].partition < 0)
                continue;
            struct dir_move *x = xcalloc(1, sizeof *x);
            *x = (struct dir_move){
                .msg.run = dir_move_start, .topic_id = v[i].topic_id, .index = v[i].partition, .dir = d};
            shard_send(zero->shard, broker_part_shard(zero, x->topic_id, x->index), &x->msg);
        }
}
