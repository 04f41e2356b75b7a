#include "schema/proto_wire.h"
#include "base/grow.h"
#include "schema/octets.h"

#include <stdlib.h>

static bool item_take(struct slice *in, struct proto_item *item, struct trail *t);

bool proto_take_number(struct slice *in, enum proto_wire wire, uint64_t *out)
{
    return wire == PW_VARINT ? octets_varint(in, out) : octets_fixed(in, wire == PW_FIXED32 ? 4 : 8, out);
}

static bool group_take(struct slice *in, struct proto_item *group, struct trail *t)
{
    struct proto_item item;
    do {
        group->value = (uint64_t)(in->p - group->at);
        if (!item_take(in, &item, t)) return false;
    } while (item.wire != PW_GROUP_END);
    return item.number == group->number;
}

static bool item_take(struct slice *in, struct proto_item *item, struct trail *t)
{
    uint64_t tag;
    struct slice bytes;
    if (!trail_spend(t, 1) || !octets_varint(in, &tag) || tag < 8 || tag > UINT32_MAX ||
        (tag & 7) > PW_FIXED32)
        return false;
    *item = (struct proto_item){(int32_t)(tag >> 3), (enum proto_wire)(tag & 7), in->p, 0};
    if (item->wire == PW_GROUP_END) return true;
    if (item->wire == PW_GROUP) return trail_enter(t, "") && trail_leave(t, group_take(in, item, t));
    if (item->wire != PW_BYTES) return proto_take_number(in, item->wire, &item->value);
    if (!octets_varint(in, &item->value) || !octets_take(in, item->value, &bytes)) return false;
    item->at = bytes.p;
    return true;
}

static int item_cmp(const void *left, const void *right)
{
    const struct proto_item *a = left, *b = right;
    return a->number != b->number ? a->number - b->number : (a->at > b->at) - (a->at < b->at);
}

bool proto_split(struct slice bytes, struct proto_items *out, struct trail *t)
{
    bool sorted = true;
    *out = (struct proto_items){.v = xmalloc(16 * sizeof *out->v), .cap = 16};
    while (bytes.n) {
        struct proto_item item;
        if (!item_take(&bytes, &item, t) || item.wire == PW_GROUP_END)
            return trail_fail(t, "the message is truncated or malformed");
        sorted &= !out->n || out->v[out->n - 1].number <= item.number;
        out->v = grown_z(out->v, out->n, &out->cap, sizeof item);
        out->v[out->n++] = item;
    }
    if (!sorted) qsort(out->v, out->n, sizeof *out->v, item_cmp);
    return true;
}

static size_t items_below(const struct proto_items *all, int32_t number)
{
    size_t low = 0;
    for (size_t high = all->n; low < high;) {
        size_t middle = (low + high) / 2;
        if (all->v[middle].number < number) low = middle + 1;
        else high = middle;
    }
    return low;
}

struct proto_items proto_items_of(const struct proto_items *all, int32_t number)
{
    size_t first = items_below(all, number);
    return (struct proto_items){.v = all->v + first, .n = items_below(all, number + 1) - first};
}

void proto_add_tag(struct strbuf *out, int32_t number, enum proto_wire wire)
{
    octets_add_varint(out, (uint64_t)number << 3 | wire);
}

void proto_add_int(struct strbuf *out, int32_t number, int64_t value)
{
    proto_add_tag(out, number, PW_VARINT);
    octets_add_varint(out, (uint64_t)value);
}

void proto_add_bytes(struct strbuf *out, int32_t number, struct slice bytes)
{
    proto_add_tag(out, number, PW_BYTES);
    octets_add_varint(out, bytes.n);
    strbuf_add_slice(out, bytes);
}

size_t proto_open(struct strbuf *out, int32_t number)
{
    proto_add_tag(out, number, PW_BYTES);
    return out->n;
}

void proto_close(struct strbuf *out, size_t start)
{
    char length[10];
    size_t end = out->n;
    octets_add_varint(out, end - start);
    size_t n = out->n - end;
    memcpy(length, out->s + end, n);
    memmove(out->s + start + n, out->s + start, end - start);
    memcpy(out->s + start, length, n);
}
