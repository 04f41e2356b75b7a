#include "replica/log_ends.h"
#include "base/grow.h"
#include "host/unopened.h"
#include "ctl/ids.h"
#include "kp/broker_heartbeat.h"

#include <stdlib.h>

static bool wanted(const struct broker *b, const struct image_part *p)
{
    return p->leader < 0 && p->replicas_n > 1 && ids_have(ids_of(p->replicas, p->replicas_n), b->node->id);
}

static bool any_wanted(const struct broker *b)
{
    MAP_FOREACH(it, struct image_topic, t, &b->image.by_id)
    for (int32_t i = 0; i < t->parts_n; i++)
        if (wanted(b, &t->parts[i])) return true;
    return false;
}

/* p is NULL if the partition could not be opened. */
static void add(struct log_ends *e, const struct broker *b, struct uuid topic_id, int32_t index,
                const struct part *p)
{
    const struct image_topic *t = image_topic_by_id(&b->image, topic_id);
    if (!t || index >= t->parts_n || !wanted(b, &t->parts[index])) return;
    int32_t leader_epoch = t->parts[index].leader_epoch;
    if (p && p->leader_epoch != leader_epoch) return; /* it may still append, copy or truncate */
    const struct log *l = p && !log_faulted(p->log) ? p->log : NULL;
    e->v = grown(e->v, e->n, &e->cap, sizeof *e->v);
    e->v[e->n++] = (struct kp_broker_heartbeat_request_log_end){
        .topic_id = topic_id,
        .partition = index,
        .leader_epoch = leader_epoch,
        .last_epoch = l ? log_epoch_of(l, max_i64(log_end_offset(l) - 1, log_start_offset(l))) : -1,
        .end_offset = l ? log_end_offset(l) : -1,
        .lacks_synced = l && (part_lacks_synced(p) || p->is_blank)};
}

static void visit(struct os_msg *m, void *owner)
{
    struct log_ends *e = CONTAINER_OF(m, struct log_ends, msg);
    struct shard *s = owner;
    struct broker *b = s->broker;
    MAP_FOREACH(it, struct part, p, &b->parts.map)
    if (p->leader < 0) add(e, b, p->topic_id, p->index, p);
    LIST_FOREACH(l, &b->unopened)
    {
        const struct unopened *u = LIST_ENTRY(l, struct unopened, link);
        if (!u->no_room) add(e, b, u->topic_id, u->index, NULL); /* the others will open later */
    }
    if (s->id) shard_send(s, s->id - 1, m);
    else e->done(e);
}

void log_ends_collect(struct log_ends *e, struct broker *zero)
{
    log_ends_fini(e);
    *e = (struct log_ends){.msg.run = visit, .done = e->done};
    if (any_wanted(zero)) shard_send(zero->shard, zero->shard->n - 1, &e->msg);
    else e->done(e);
}

void log_ends_fini(struct log_ends *e)
{
    free(e->v);
}
