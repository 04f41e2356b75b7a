#include "base/buf.h"
#include "base/poison.h"

#include <stdlib.h>

/* The pool does not need these fields of an idle buffer, so they are poisoned with its data. */
#define IDLE_HEAD_BYTES offsetof(struct buf, pool)

struct buf *buf_new(size_t cap)
{
    struct buf *b = xmalloc(sizeof *b + cap);
    b->refs = 1;
    b->cap = cap;
    b->pool = NULL;
    return b;
}

struct buf *buf_pool_new(struct buf_pool *p, size_t cap)
{
    int i = 0;
    while (i < BUF_POOL_CLASSES && BUF_POOL_MIN << i < cap) i++;
    if (i == BUF_POOL_CLASSES) return buf_new(cap);
    struct buf_class *c = &p->classes[i];
    struct buf *b = c->free;
    if (b) {
        c->free = b->next;
        if (--c->n < c->least) c->least = c->n;
        unpoison(b, 0, IDLE_HEAD_BYTES);
        unpoison(b->data, 0, cap);
        b->refs = 1;
        return b;
    }
    b = buf_new(BUF_POOL_MIN << i);
    b->pool = p;
    b->class = i;
    p->all_n++;
    poison(b->data, cap, b->cap - cap);
    return b;
}

static void drop(struct buf *b)
{
    b->pool->all_n--;
    free(b);
}

void buf_put(struct buf *b)
{
    if (!b) return;
    ASSERT(b->refs > 0);
    if (--b->refs) return;
    if (!b->pool) {
        free(b);
        return;
    }
    if (b->pool->closed) {
        drop(b);
        return;
    }
#if defined(MOLDAU_VERIFY) && !POISONING
    /* A late reader must notice. Buffers fill from the start, so the rest still has the last poison. */
    for (size_t at = 0; at < b->cap && load_be64(b->data + at) != UINT64_C(0xdbdbdbdbdbdbdbdb); at += 1024)
        memset(b->data + at, 0xdb, 1024);
#endif
    struct buf_class *c = &b->pool->classes[b->class];
    b->next = c->free;
    c->free = b;
    c->n++;
    poison(b->data, 0, b->cap);
    poison(b, 0, IDLE_HEAD_BYTES);
}

bool buf_pool_trim(struct buf_pool *p)
{
    for (int i = 0; i < BUF_POOL_CLASSES; i++) {
        struct buf_class *c = &p->classes[i];
        for (; c->least > 0; c->least--) {
            struct buf *b = c->free;
            c->free = b->next;
            c->n--;
            drop(b);
        }
        c->least = c->n;
    }
    return p->all_n > 0;
}

void buf_pool_fini(struct buf_pool *p)
{
    p->closed = true;
    buf_pool_trim(p); /* what was in use since the last one stays for the second */
    buf_pool_trim(p);
}
