/* An object that expires during an audit looks like a loss. That does no harm, because its records lie below
 * the offsets that the writer asks about. */
#include "backup/audit.h"
#include "base/hash.h"

struct audited {
    int64_t stream;
    int64_t next, end; /* the offsets that remain to be checked */
    const char *loss;  /* the cause of the one with the highest offsets; NULL: there is none */
    int64_t loss_end;
};

static bool audited_eq(const void *value, const void *key)
{
    return ((const struct audited *)value)->stream == *(const int64_t *)key;
}

static struct audited *audited_find(const struct backup_audit *a, int64_t stream)
{
    return map_get(&a->streams, hash_u64((uint64_t)stream), &stream, audited_eq);
}

static void audited_skip_to(struct audited *x, int64_t offset)
{
    if (offset <= x->next) return;
    x->loss = "no index has some of its records";
    x->loss_end = x->next = offset;
}

int backup_audit_begin(struct backup_audit *a, struct store *s, const struct kp_backup_point *point,
                       struct strbuf *why)
{
    backup_audit_fini(a);
    a->store = s;
    for (int32_t i = 0; i < point->topics_n; i++)
        for (int32_t k = 0; k < point->topics[i].partitions_n; k++) {
            const struct kp_backup_point_partition *p = &point->topics[i].partitions[k];
            struct audited *x = arena_alloc(&a->arena, sizeof *x);
            *x = (struct audited){.stream = p->stream, .next = p->start_offset, .end = p->copied_offset};
            map_put(&a->streams, hash_u64((uint64_t)x->stream), x);
        }
    int rc = backup_catalog_read(s, &a->catalog, why);
    if (rc == 0) rc = backup_packs_list(s, &a->packs, why);
    a->running = rc == 0;
    return rc;
}

static int pack_audit(void *arg, const struct backup_pack *pack, struct strbuf *why)
{
    struct backup_audit *a = arg;
    struct backup_presence presence;
    int rc = backup_pack_presence(a->store, &a->packs, pack, &a->arena, &presence, why);
    for (int32_t i = 0; rc == 0 && i < pack->chunks_n; i++) {
        const struct kp_backup_index_chunk *c = &pack->chunks[i];
        struct audited *x = audited_find(a, c->stream);
        if (!x || x->next >= x->end || c->to_offset <= x->next) continue;
        audited_skip_to(x, c->from_offset);
        x->next = c->to_offset;
        if (i < presence.chunks_n) continue;
        x->loss = presence.loss;
        x->loss_end = c->to_offset;
    }
    return rc;
}

int backup_audit_continue(struct backup_audit *a, int indexes_max, struct strbuf *why)
{
    int rc = 0;
    ASSERT(a->running);
    for (int n = 0; rc == 0 && n < indexes_max && a->indexes_done < a->catalog.indexes.n; n++) {
        const struct backup_catalog one = {.indexes = {.v = &a->catalog.indexes.v[a->indexes_done], .n = 1}};
        rc = backup_packs_visit(a->store, &one, 0, INT64_MAX, pack_audit, a, why);
        a->indexes_done += rc == 0;
    }
    if (a->indexes_done < a->catalog.indexes.n) return rc;
    MAP_FOREACH(it, struct audited, x, &a->streams) audited_skip_to(x, x->end);
    a->running = false;
    return 0;
}

const char *backup_audit_loss(const struct backup_audit *a, int64_t stream, int64_t offset)
{
    const struct audited *x = audited_find(a, stream);
    return x && x->loss_end > offset ? x->loss : NULL;
}

void backup_audit_fini(struct backup_audit *a)
{
    backup_catalog_fini(&a->catalog);
    store_listing_fini(&a->packs);
    map_fini(&a->streams);
    arena_fini(&a->arena);
    *a = (struct backup_audit){0};
}
