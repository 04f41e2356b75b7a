/* The wire format does not say what bytes mean. They are shown as text if they are printable, else as a
 * message if they parse as one, else as base64. Fixed numbers are shown as floats if that looks plausible. */
#include "schema/protobuf_raw.h"
#include "base/text.h"
#include "schema/jsondoc.h"
#include "schema/octets.h"
#include "schema/proto_wire.h"

#include <stdlib.h>

#define EXPONENT_PLAUSIBLE_MAX 50 /* binary */

static bool message_print(struct slice bytes, struct strbuf *out, struct trail *t);

static bool is_text(struct slice s)
{
    for (size_t i = 0; i < s.n; i++)
        if (s.p[i] < ' ' && s.p[i] != '\n' && s.p[i] != '\r' && s.p[i] != '\t') return false;
    return text_is_utf8(s, NULL);
}

static void number_print(const struct proto_item *item, struct strbuf *out)
{
    bool single = item->wire == PW_FIXED32;
    int exponent = single ? (int)(item->value >> 23 & 0xff) - 127 : (int)(item->value >> 52 & 0x7ff) - 1023;
    if (item->wire != PW_VARINT && abs(exponent) <= EXPONENT_PLAUSIBLE_MAX)
        jsondoc_add_real(out, item->value, single);
    else strbuf_printf(out, "%lld", (long long)item->value);
}

static void bytes_print(struct slice bytes, struct strbuf *out, struct trail *t)
{
    if (!trail_spend_bytes(t, bytes.n)) return;
    bool text = is_text(bytes);
    /* A newline is also the tag of a string in field 1. */
    if ((!text || (bytes.n && *bytes.p < ' ')) && message_print(bytes, out, t)) return;
    if (text) jsondoc_add_string(out, bytes);
    else if (!t->exhausted) strbuf_add_base64(out, bytes);
}

static void field_print(struct proto_items items, struct strbuf *out, struct trail *t)
{
    jsondoc_separate(out);
    strbuf_printf(out, "\"%d\":%s", items.v->number, items.n > 1 ? "[" : "");
    for (size_t i = 0; i < items.n; i++) {
        const struct proto_item *item = &items.v[i];
        if (i) strbuf_add_char(out, ',');
        if (item->wire == PW_BYTES || item->wire == PW_GROUP) bytes_print(proto_item_bytes(item), out, t);
        else number_print(item, out);
    }
    if (items.n > 1) strbuf_add_char(out, ']');
}

static bool message_print(struct slice bytes, struct strbuf *out, struct trail *t)
{
    struct proto_items all;
    if (!trail_enter(t, "")) return false;
    bool ok = proto_split(bytes, &all, t);
    if (ok) {
        strbuf_add_char(out, '{');
        for (size_t i = 0; i < all.n;) {
            struct proto_items items = proto_items_of(&all, all.v[i].number);
            field_print(items, out, t);
            i += items.n;
        }
        strbuf_add_char(out, '}');
    }
    free(all.v);
    return trail_leave(t, ok);
}

bool protobuf_raw_to_json(struct slice bytes, struct strbuf *json)
{
    struct trail t;
    size_t start = json->n;
    trail_init(&t, NULL);
    trail_limit_output(&t, json, bytes.n);
    bool ok = bytes.n && message_print(bytes, json, &t) && !t.exhausted;
    if (!ok) octets_truncate(json, start);
    return ok;
}
