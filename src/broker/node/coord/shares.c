#include "coord/shares.h"
#include "grp/grp.h"

#include <stdlib.h>

struct share_coord {
    struct coord c;
    struct share_coordinator core;
    int64_t needed, swept_at; /* the result of the last sweep, and where the log ended then */
};

static struct share_coordinator *share_coordinator_of(struct coord *c)
{
    return &CONTAINER_OF(c, struct share_coord, c)->core;
}

static bool partition_exists(void *arg, struct uuid topic, int32_t partition)
{
    const struct image_topic *t = image_topic_by_id(&((struct broker *)arg)->image, topic);
    return t && partition < t->parts_n;
}

static void step_begin(struct coord *c, struct share_coordinator_step *s)
{
    share_coordinator_step_init(s);
    s->now_ms = os_wall_ms(c->b->shard->os);
    s->exists = partition_exists;
    s->arg = c->b;
    if (!c->part) return;
    s->log_end = log_flushed_offset(c->part->log);
    /* Compaction would keep only the last update, so a compacted topic gets nothing but snapshots. */
    if (!log_config(c->part->log)->clean_compact)
        s->updates_max =
            (int32_t)conf_i64(&c->b->conf, CONF_SHARE_COORDINATOR_SNAPSHOT_UPDATE_RECORDS_PER_SNAPSHOT);
}

static void step_end(struct coord *c, struct share_coordinator_step *s)
{
    struct list *l;
    for (size_t i = 0; i < s->records_n; i++)
        coord_append(c, &(struct coord_batch){s->records[i].token, -1, -1}, s->now_ms, &s->records[i].pair,
                     1);
    while ((l = list_pop_front(&s->answered)) != NULL)
        coord_call_answer(&LIST_ENTRY(l, struct share_call, op.link)->c, c->b->shard, NULL);
    share_coordinator_step_fini(s);
    coord_flush(c);
}

/* ---- the kind ---- */
static struct coord *shares_open(struct broker *b)
{
    struct share_coord *x = xcalloc(1, sizeof *x);
    share_coordinator_init(&x->core, b->hash_seed);
    return &x->c;
}

static void shares_close(struct coord *c)
{
    struct share_coordinator_step unheard;
    share_coordinator_step_init(&unheard);
    share_coordinator_unload(share_coordinator_of(c), &unheard);
    share_coordinator_step_fini(&unheard);
    free(CONTAINER_OF(c, struct share_coord, c));
}

static int shares_load(struct coord *c, struct slice key, struct slice value, int64_t producer_id)
{
    (void)producer_id;
    return share_coordinator_load(share_coordinator_of(c), (struct batch_pair){key, value}, c->load_at);
}

static void sweep_later(struct coord *c)
{
    coord_deadline(c, os_mono_ms(c->b->shard->os) +
                          conf_i64(&c->b->conf, CONF_SHARE_COORDINATOR_STATE_TOPIC_PRUNE_INTERVAL_MS));
}

static void shares_loaded(struct coord *c)
{
    share_coordinator_of(c)->refusal = KERR_NONE;
    sweep_later(c);
}

static void shares_unload(struct coord *c)
{
    struct share_coordinator_step s;
    step_begin(c, &s);
    share_coordinator_unload(share_coordinator_of(c), &s);
    step_end(c, &s);
}

static void shares_appended(struct coord *c, uint64_t token, int err)
{
    struct share_coordinator_step s;
    step_begin(c, &s);
    share_coordinator_appended(share_coordinator_of(c), &s, token, grp_append_error(err));
    step_end(c, &s);
}

static void shares_tick(struct coord *c)
{
    struct share_coord *x = CONTAINER_OF(c, struct share_coord, c);
    struct part *p = c->part;
    struct share_coordinator_step s;
    sweep_later(c);
    /* Older snapshots go only when the ones that replace them are committed and on the disk. */
    if (!part_durable_to(p, x->swept_at) || p->high_watermark < x->swept_at) return;
    if (x->needed > log_start_offset(p->log) && part_delete_records(p, x->needed)) return;
    step_begin(c, &s);
    x->swept_at = s.log_end;
    x->needed = share_coordinator_sweep(
        &x->core, &s, conf_i64(&c->b->conf, CONF_SHARE_COORDINATOR_COLD_PARTITION_SNAPSHOT_INTERVAL_MS));
    step_end(c, &s);
}

const struct coord_kind shares_kind = {
    .topic = SHARES_TOPIC,
    .open = shares_open,
    .close = shares_close,
    .load = shares_load,
    .loaded = shares_loaded,
    .unload = shares_unload,
    .appended = shares_appended,
    .tick = shares_tick,
};

/* ---- calls ---- */
int32_t shares_partition(const struct broker *b, const struct share_key *key)
{
    char id[UUID_TEXT_BYTES];
    struct strbuf name;
    uuid_format(key->topic, id);
    strbuf_init(&name);
    strbuf_add_slice(&name, key->group);
    strbuf_printf(&name, ":%s:%d", id, key->partition);
    int32_t partition = coord_partition(b, SHARES_TOPIC, strbuf_slice(&name));
    strbuf_fini(&name);
    return partition;
}

static void share_call_step(struct coord_call *call, struct coord *at)
{
    struct share_coordinator_step s;
    step_begin(at, &s);
    share_coordinator_ask(share_coordinator_of(at), &s, &CONTAINER_OF(call, struct share_call, c)->op);
    step_end(at, &s);
}

void share_call_send(struct broker *b, struct share_call *call, int32_t partition)
{
    call->c.kind = &shares_kind;
    call->c.step = share_call_step;
    call->op.arena = &call->c.arena;
    coord_call_send(b, &call->c, partition);
}
