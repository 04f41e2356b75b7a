#include "replica/log_ends.h"
#include "base/grow.h"
#include "host/unopened.h"
#include "ctl/ids.h"
#include "kp/broker_heartbeat.h"

#include <stdlib.h>

#define EPOCHS_MAX 16

typedef struct kp_broker_heartbeat_request_log_end log_end;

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

/* Returns NULL if the controller needs no report. Otherwise the log counts as unusable so far. */
static log_end *end_add(struct log_ends *e, const struct broker *b, struct uuid topic_id, int32_t index,
                        const struct part *p)
{
    const struct image_topic *t = image_topic_by_id(&b->image, topic_id);
    if (!t || index >= t->parts_n || !wanted(b, &t->parts[index])) return NULL;
    int32_t epoch = t->parts[index].leader_epoch;
    if (p && p->leader_epoch != epoch) return NULL; /* it may still append, copy or truncate */
    e->v = grown(e->v, e->n, &e->cap, sizeof *e->v);
    e->v[e->n] = (log_end){
        .topic_id = topic_id, .partition = index, .leader_epoch = epoch, .last_epoch = -1, .end_offset = -1};
    return &e->v[e->n++];
}

/* No follower copies a batch whose leader epoch never existed, and that epoch would win every election. */
static int64_t credible_end(const struct part *p)
{
    int n;
    const struct log_epoch *epochs = log_epochs(p->log, &n);
    int64_t end = log_end_offset(p->log);
    while (n && epochs[n - 1].epoch > p->leader_epoch) end = min_i64(end, epochs[--n].start_offset);
    return end;
}

static void epochs_describe(log_end *end, const struct log *l)
{
    int n;
    const struct log_epoch *v = log_epochs(l, &n);
    while (n && v[n - 1].start_offset >= end->end_offset) n--;
    end->epochs_n = (int32_t)min_i64(n, EPOCHS_MAX);
    end->epochs = xcalloc((size_t)end->epochs_n + 1, sizeof *end->epochs);
    for (int32_t i = 0; i < end->epochs_n; i++) {
        const struct log_epoch *from = &v[n - end->epochs_n + i];
        end->epochs[i] = (struct kp_broker_heartbeat_request_epoch){from->epoch, from->start_offset};
    }
}

static void end_describe(log_end *end, const struct part *p)
{
    const struct log *l = p->log;
    end->damaged = log_faulted(l) ? log_lacks_file(l) : p->damaged_below > 0;
    if (log_faulted(l)) return;
    end->end_offset = credible_end(p);
    end->last_epoch = log_epoch_of(l, max_i64(end->end_offset - 1, log_start_offset(l)));
    if (end->last_epoch > p->leader_epoch) end->last_epoch = -1;
    epochs_describe(end, l);
    end->lacks_synced =
        part_lacks_synced(p) || p->health == REPLICA_BLANK || end->end_offset < log_end_offset(l);
}

static void visit(struct os_msg *m, void *owner)
{
    struct log_ends *e = CONTAINER_OF(m, struct log_ends, msg);
    struct shard *s = owner;
    struct broker *b = s->broker;
    MAP_FOREACH(it, struct part, p, &b->parts.map)
    {
        log_end *end = p->leader < 0 ? end_add(e, b, p->topic_id, p->index, p) : NULL;
        if (end) end_describe(end, p);
    }
    LIST_FOREACH(l, &b->unopened)
    {
        const struct unopened *u = LIST_ENTRY(l, struct unopened, link);
        if (u->no_room) continue; /* it will open later */
        log_end *end = end_add(e, b, u->topic_id, u->index, NULL);
        if (end) end->damaged = unopened_is_damaged(u);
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
    for (int i = 0; i < e->n; i++) free(e->v[i].epochs);
    free(e->v);
}
