#include "api/packing.h"
#include "kp/batch.h"
#include "part/validate.h"

#include <stdlib.h>

#define APART_BYTES 32768 /* gzip takes half a millisecond for them */
#define GUESSED_RATIO 4   /* of a batch that comes compressed */

/* The batches that wait for one partition. The first is on the pool. */
struct line {
    struct list link, waiting;
    struct broker *b;
    struct uuid topic_id;
    int32_t index;
    struct os_job job;
    struct recompression how;
    struct part_append copy;
    struct batch_head head;
    int rc;
};

/* Prepares the job in l, and returns whether it is needed. */
static bool prepare(struct line *l, const struct packing *k)
{
    const struct part *p = parts_find(&l->b->parts, k->topic_id, k->index);
    l->copy = (struct part_append){.records = k->append->records};
    if (!p || batch_head_parse(l->copy.records, &l->head) || !recompress_plan(&p->cfg, &l->head, &l->how) ||
        l->head.bytes * (batch_codec(&l->head) ? GUESSED_RATIO : 1) < APART_BYTES)
        return false;
    int rc = validate_batch(p, &l->copy, &l->head, os_wall_ms(l->b->shard->os));
    free(l->copy.bad_records);
    return rc == 0;
}

static void pack_run(struct os_job *j)
{
    struct line *l = CONTAINER_OF(j, struct line, job);
    l->rc = recompress_batch(&l->how, &l->copy, &l->head);
}

static struct packing *first_of(const struct line *l)
{
    return LIST_ENTRY(l->waiting.next, struct packing, link);
}

static void pack_done(struct os_job *j, void *owner)
{
    struct line *l = CONTAINER_OF(j, struct line, job);
    struct part_append *a = first_of(l)->append;
    if (l->rc == ERR_MESSAGE_TOO_LARGE || l->rc == ERR_RECORD_LIST_TOO_LARGE) a->too_large = l->rc;
    if (l->rc) free(l->copy.owned);
    else a->records = slice_of(a->owned = l->copy.owned, l->copy.records.n);

    do {
        struct packing *k = first_of(l);
        list_remove(&k->link);
        k->go_on(k, owner);
    } while (!list_empty(&l->waiting) && !prepare(l, first_of(l)));

    if (!list_empty(&l->waiting)) {
        os_submit(l->b->shard->os, j);
        return;
    }
    list_remove(&l->link);
    free(l);
}

void packing_pass(struct broker *b, struct packing *k)
{
    LIST_FOREACH(it, &b->packings)
    {
        struct line *l = LIST_ENTRY(it, struct line, link);
        if (l->index != k->index || !uuid_eq(l->topic_id, k->topic_id)) continue;
        list_push_back(&l->waiting, &k->link);
        return;
    }

    struct line first = {
        .b = b, .topic_id = k->topic_id, .index = k->index, .job = {.run = pack_run, .done = pack_done}};
    if (!prepare(&first, k)) {
        k->go_on(k, b->shard);
        return;
    }
    struct line *l = xmalloc(sizeof *l);
    *l = first;
    list_init(&l->waiting);
    list_push_back(&l->waiting, &k->link);
    list_push_back(&b->packings, &l->link);
    os_submit(b->shard->os, &l->job);
}
