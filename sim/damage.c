/* Damage on a disk: a flipped bit, a missing file. Where it may strike and what must become of it is told in
 * work.c. */
#include "disk_int.h"
#include "kp/batch_head.h"
#include "log/inventory.h"
#include "log/txn_index.h"

#include <stdio.h>
#include <stdlib.h>

#define PRODUCER_ID_LAST_BYTE 9 /* in an entry of a transaction index */

struct found {
    struct inode *dir, *file;
    char path[200];
};
struct search {
    const char *folder; /* the last part of the path of the directories to look into, NULL: any */
    const char *suffix;
    struct found v[512];
    int n;
};

static void look(struct search *s, struct inode *dir, const char *path)
{
    const char *slash = strrchr(path, '/');
    bool here = !s->folder || strcmp(slash ? slash + 1 : path, s->folder) == 0;
    for (int i = 0; i < dir->names.n; i++) {
        const struct name *x = &dir->names.v[i];
        size_t n = strlen(x->name), k = strlen(s->suffix);
        char below[200];
        snprintf(below, sizeof below, "%s/%s", path, x->name);
        bool wanted = k ? !x->inode->is_dir && here && n >= k && strcmp(x->name + n - k, s->suffix) == 0
                        : strcmp(x->name, s->folder) == 0;
        if (x->inode->is_dir) look(s, x->inode, below);
        if (wanted && s->n < (int)NELEMS(s->v)) {
            s->v[s->n] = (struct found){.dir = dir, .file = x->inode};
            memcpy(s->v[s->n++].path, below, sizeof below);
        }
    }
}

/* The start of the batch that holds pos, -1 if pos lies in none; *behind: how many whole ones follow. */
static int64_t batch_of(const struct inode *f, int64_t pos, int *behind)
{
    int64_t mine = -1;
    *behind = 0;
    for (int64_t at = 0; at < f->size;) {
        struct batch_head h;
        if (batch_head_parse(slice_of(f->data + at, (size_t)(f->size - at)), &h)) break;
        if (mine >= 0) (*behind)++;
        if (pos >= at && pos < at + h.bytes) mine = at;
        at += h.bytes;
    }
    return mine;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct found *)a)->path, ((const struct found *)b)->path);
}

static void choose(struct disk *d, struct search *s, struct damage *out)
{
    look(s, d->root, "");
    if (s->n) qsort(s->v, (size_t)s->n, sizeof s->v[0], by_path);
    *out = (struct damage){0};
}

bool disk_flip(struct disk *d, const char *folder, const char *suffix, enum flip_where where,
               struct damage *out)
{
    struct search s = {.folder = folder, .suffix = suffix};
    choose(d, &s, out);
    int n = where == FLIP_SEALED ? s.n - 1 : s.n; /* the last by name is the active one */
    if (n <= 0) return false;
    struct found *x = &s.v[world_below((uint64_t)n)];
    struct inode *f = x->file;
    if (f->size == 0) return false;
    int64_t pos = (int64_t)world_below((uint64_t)f->size);
    int bit = where == FLIP_TEXT ? 7 : (int)world_below(8), behind;
    if (where == FLIP_SEALED || where == FLIP_LOG || where == FLIP_OLD) {
        /* Base offset and epoch lie outside a batch's checksum: only a look at its neighbours tells. */
        int64_t at = batch_of(f, pos, &behind);
        if (at < 0 || pos - at < BATCH_AT_LENGTH || (pos - at >= BATCH_AT_EPOCH && pos - at < BATCH_AT_MAGIC))
            return false;
        if (where == FLIP_OLD && behind < 12) return false; /* it could be a torn end */
    }
    out->file = f;
    out->pos = pos;
    out->bit = bit;
    memcpy(out->path, x->path, sizeof x->path);
    disk_flip_back(out);
    return true;
}

void disk_flip_back(const struct damage *x)
{
    struct inode *f = x->file;
    uint8_t mask = (uint8_t)(1 << x->bit);
    if (x->pos < f->size) f->data[x->pos] ^= mask;
    if (x->pos < f->kept_size) f->kept[x->pos] ^= mask;
}

bool disk_lose_file(struct disk *d, const char *folder, const char *suffix, bool first_too,
                    struct damage *out)
{
    struct search s = {.folder = folder, .suffix = suffix};
    choose(d, &s, out);
    int from = first_too ? 0 : 1;
    if (s.n <= from) return false;
    struct found *x = &s.v[(uint64_t)from + world_below((uint64_t)(s.n - from))];
    memcpy(out->path, x->path, sizeof x->path);
    const char *name = strrchr(x->path, '/') + 1;
    disk_forget_name(x->dir, name);
    return true;
}

/* Batch headers are a small part of a segment, but all that its checksums leave out. Nothing shows that the
 * base offset of a log's last batch is too high, so that one is spared. */
static int64_t position_draw(const struct inode *f, const char *suffix)
{
    int behind;
    int64_t pos = (int64_t)world_below((uint64_t)f->size);
    /* Only the checksum of a transaction index shows that a producer ID has changed. */
    if (strcmp(suffix, ".txnindex") == 0 && world_below(2))
        return min_i64(pos - pos % TXN_INDEX_ENTRY_BYTES + PRODUCER_ID_LAST_BYTE, f->size - 1);

    int64_t at = strcmp(suffix, ".log") == 0 ? batch_of(f, pos, &behind) : -1;
    if (at >= 0 && world_below(2)) pos = at + (int64_t)world_below(BATCH_AT_MAGIC);
    return at >= 0 && !behind && pos - at < BATCH_AT_LENGTH ? at + BATCH_AT_CRC : pos;
}

bool disk_harm(struct disk *d, const struct disk *older, const char *folder, const char *suffix,
               bool last_too, enum harm how, struct damage *out)
{
    struct search s = {.folder = folder, .suffix = suffix};
    choose(d, &s, out);
    if (s.n <= !last_too) return false;
    const struct found *x = &s.v[world_below((uint64_t)(s.n - !last_too))];
    const char *name = strrchr(x->path, '/') + 1;
    struct inode *f = out->file = x->file;
    memcpy(out->path, x->path, sizeof x->path);
    if (how == HARM_REMOVE) {
        disk_forget_name(x->dir, name);
        return true;
    }
    if (how == HARM_AGE) {
        const struct inode *old = disk_file((struct disk *)(uintptr_t)older, "", x->path);
        if (old) disk_put(d, x->dir, name, old);
        return old;
    }

    if (!f->size) return false;
    out->pos = position_draw(f, suffix);
    out->bit = (int)world_below(world_below(2) ? 8 : 3); /* a low bit turns a digit into another */
    if (how == HARM_FLIP) disk_flip_back(out);
    if (how != HARM_SHORTEN) return true;
    memset(f->data + out->pos, 0, (size_t)(f->size - out->pos));
    f->size = out->pos;
    f->kept_size = min_i64(f->kept_size, f->size);
    return true;
}

void disk_remove_inventory(struct disk *d, const char *folder)
{
    for (int i = 0; i < 2; i++) {
        struct inode *dir = disk_file(d, i ? "/d2" : "/d1", folder);
        for (int k = dir ? dir->names.n - 1 : -1; k >= 0; k--) {
            if (!strstr(dir->names.v[k].name, LOG_INVENTORY_PREFIX)) continue;
            disk_forget_name(dir, dir->names.v[k].name);
            break;
        }
    }
}

bool disk_harm_end(struct disk *d, const char *folder, struct damage *out)
{
    struct search s = {.folder = folder, .suffix = ".log"};
    int behind;
    choose(d, &s, out);
    const struct found *x = s.n ? &s.v[s.n - 1] : NULL;
    int64_t at = x ? batch_of(x->file, x->file->size - 1, &behind) : -1;
    if (at < 0) return false;
    static const int places[] = {BATCH_AT_EPOCH + 1, BATCH_AT_EPOCH + 3, BATCH_AT_EPOCH + 3, BATCH_AT_CRC};
    *out = (struct damage){.file = x->file, .pos = at + places[world_below(NELEMS(places))]};
    out->bit = (int)world_below(3);
    memcpy(out->path, x->path, sizeof x->path);
    /* An epoch that never existed must lose even without an inventory. */
    if (out->pos == at + BATCH_AT_EPOCH + 1 && world_below(2)) disk_remove_inventory(d, folder);
    disk_flip_back(out);
    return true;
}

bool disk_harm_last_abort(struct disk *d, const char *folder, struct damage *out)
{
    struct search s = {.folder = folder, .suffix = ".txnindex"};
    choose(d, &s, out);
    if (!s.n || s.v[s.n - 1].file->size < TXN_INDEX_ENTRY_BYTES) return false;
    const struct found *x = &s.v[s.n - 1];
    out->file = x->file;
    out->pos = x->file->size - TXN_INDEX_ENTRY_BYTES + PRODUCER_ID_LAST_BYTE;
    out->bit = (int)world_below(8);
    memcpy(out->path, x->path, sizeof x->path);
    disk_flip_back(out);
    return true;
}

bool disk_harm_sealed_time(struct disk *d, const char *folder, struct damage *out)
{
    enum { ENTRY_BYTES = 12, MINUTES_BYTE = 5 };
    struct search s = {.folder = folder, .suffix = ".timeindex"};
    choose(d, &s, out);
    for (int i = s.n - 2; i >= 0; i--) {
        struct inode *f = s.v[i].file;
        if (f->size < 2 * ENTRY_BYTES || !f->data[MINUTES_BYTE])
            continue; /* the last has checks of its own */
        *out = (struct damage){.file = f, .pos = MINUTES_BYTE, .bit = __builtin_ctz(f->data[MINUTES_BYTE])};
        memcpy(out->path, s.v[i].path, sizeof out->path);
        disk_flip_back(out);
        return true;
    }
    return false;
}
