/* The columns stand in this order, each only if asked for, with the key separator between them:
 *     CreateTime:ms  Partition:n  Offset:n  Delivery:n  Epoch:n  h1:v1,h2:v2  key  value
 * Delivery counts and leader epochs never reach a console consumer's formatter, the reference's neither. */
#include "console_clients/record_format.h"
#include "base/err.h"
#include "schema/octets.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

static const char *text(const struct properties *p, const char *name, const char *otherwise)
{
    const char *v = properties_get(p, name);
    return v ? v : otherwise;
}

static int type_of(const struct properties *p, const char *name, bool registry, enum record_type *out,
                   struct strbuf *why)
{
    static const struct {
        const char *class;
        enum record_type type;
    } known[] = {{"String", TYPE_TEXT},     {"ByteArray", TYPE_TEXT},  {"Bytes", TYPE_TEXT},
                 {"ByteBuffer", TYPE_TEXT}, {"Short", TYPE_SHORT},     {"Integer", TYPE_INTEGER},
                 {"Long", TYPE_LONG},       {"Float", TYPE_FLOAT},     {"Double", TYPE_DOUBLE},
                 {"UUID", TYPE_UUID},       {"Boolean", TYPE_BOOLEAN}, {"Void", TYPE_VOID}};
    const char *v = properties_get(p, name);
    *out = registry ? TYPE_SCHEMA_OR_TEXT : TYPE_TEXT;
    if (!v || !*v) return 0;
    if (serde_class(v, "Deserializer", NULL)) {
        *out = TYPE_SCHEMA;
        if (!registry)
            strbuf_add_cstr(why,
                            "Decoding with a schema needs --registry or the property schema.registry.url");
        return registry ? 0 : ERR_INVALID_CONFIG;
    }
    const char *dot = strrchr(v, '.'), *last = dot ? dot + 1 : v, *end = strstr(last, "Deserializer");
    for (size_t i = 0; i < NELEMS(known); i++) {
        size_t n = strlen(known[i].class);
        if (strncmp(last, known[i].class, n) != 0 || (end ? last + n != end : last[n] != 0)) continue;
        *out = known[i].type;
        return 0;
    }
    strbuf_printf(why, "Unable to instantiate a deserializer from %s", v);
    return ERR_INVALID_CONFIG;
}

int record_format_init(struct record_format *f, const struct properties *p, struct remote *registry,
                       struct strbuf *why)
{
    *f = (struct record_format){
        .timestamp = properties_flag(p, "print.timestamp", false),
        .key = properties_flag(p, "print.key", false),
        .offset = properties_flag(p, "print.offset", false),
        .delivery = properties_flag(p, "print.delivery", false),
        .epoch = properties_flag(p, "print.epoch", false),
        .partition = properties_flag(p, "print.partition", false),
        .headers = properties_flag(p, "print.headers", false),
        .value = properties_flag(p, "print.value", true),
        .separator = text(p, "key.separator", "\t"),
        .line_separator = text(p, "line.separator", "\n"),
        .headers_separator = text(p, "headers.separator", ","),
        .null_text = text(p, "null.literal", "null"),
        .registry = registry,
    };
    if (registry && properties_flag(p, "print.schema.ids", false))
        f->id_separator = text(p, "schema.id.separator", "\t");
    int rc = type_of(p, "key.deserializer", registry != NULL, &f->key_type, why);
    if (rc == 0) rc = type_of(p, "value.deserializer", registry != NULL, &f->value_type, why);
    if (rc == 0) rc = type_of(p, "headers.deserializer", false, &f->headers_type, why);
    return rc;
}

static int wrong_size(struct strbuf *why, const char *class, int bytes)
{
    strbuf_printf(why, "Size of data received by %sDeserializer is not %d", class, bytes);
    return ERR_FORMAT;
}

static int add_field(const struct record_format *f, enum record_type type, struct slice s, struct strbuf *out,
                     struct strbuf *why)
{
    if (!s.p) {
        strbuf_add_cstr(out, f->null_text);
        return 0;
    }
    switch (type) {
    case TYPE_SCHEMA:
    case TYPE_SCHEMA_OR_TEXT:
    case TYPE_TEXT:
        strbuf_add(out, s.p, s.n);
        return 0;
    case TYPE_SHORT:
        if (s.n != 2) return wrong_size(why, "Short", 2);
        strbuf_printf(out, "%d", (int16_t)load_be16(s.p));
        return 0;
    case TYPE_INTEGER:
        if (s.n != 4) return wrong_size(why, "Integer", 4);
        strbuf_printf(out, "%d", (int32_t)load_be32(s.p));
        return 0;
    case TYPE_LONG:
        if (s.n != 8) return wrong_size(why, "Long", 8);
        strbuf_printf(out, "%" PRId64, (int64_t)load_be64(s.p));
        return 0;
    case TYPE_FLOAT: {
        if (s.n != 4) return wrong_size(why, "Float", 4);
        uint32_t bits = load_be32(s.p);
        float v;
        memcpy(&v, &bits, 4);
        strbuf_add_real(out, (double)v, true);
        return 0;
    }
    case TYPE_DOUBLE: {
        if (s.n != 8) return wrong_size(why, "Double", 8);
        uint64_t bits = load_be64(s.p);
        double v;
        memcpy(&v, &bits, 8);
        strbuf_add_real(out, v, false);
        return 0;
    }
    case TYPE_BOOLEAN:
        if (s.n != 1) return wrong_size(why, "Boolean", 1);
        strbuf_add_cstr(out, s.p[0] ? "true" : "false");
        return 0;
    case TYPE_UUID:
        strbuf_add(out, s.p, s.n);
        return 0; /* Java sends it as text */
    case TYPE_VOID:
        strbuf_add_cstr(why, "Data should be null for a VoidDeserializer.");
        return ERR_FORMAT;
    }
    return 0;
}

static int add_key_or_value(const struct record_format *f, const struct moldau_record *m, bool key,
                            struct strbuf *out, struct strbuf *why)
{
    enum record_type type = key ? f->key_type : f->value_type;
    bool schema = type == TYPE_SCHEMA || type == TYPE_SCHEMA_OR_TEXT;
    size_t start = out->n;
    int32_t id = -1;
    int rc = schema ? serde_decode(f->registry, m, key, type == TYPE_SCHEMA, NULL, &id, out, why) : 0;
    if (rc == 0 && out->n == start)
        rc = add_field(f, type, key ? slice_of(m->key, m->key_n) : slice_of(m->value, m->value_n), out, why);
    if (rc || !schema || !f->id_separator) return rc;
    if (id < 0) strbuf_printf(out, "%s%s", f->id_separator, f->null_text);
    else strbuf_printf(out, "%s%d", f->id_separator, id);
    return 0;
}

static int add_headers(const struct record_format *f, const struct moldau_record *m, struct strbuf *out,
                       struct strbuf *why)
{
    if (!m->headers_n) {
        strbuf_add_cstr(out, "NO_HEADERS");
        return 0;
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < m->headers_n; i++) {
        if (i) strbuf_add_cstr(out, f->headers_separator);
        strbuf_printf(out, "%s:", m->headers[i].name);
        rc = add_field(f, f->headers_type, slice_of(m->headers[i].value, m->headers[i].value_n), out, why);
    }
    return rc;
}

int record_format_add(const struct record_format *f, const struct moldau_record *m, struct strbuf *out,
                      struct strbuf *why)
{
    const char *sep = "";
    size_t start = out->n;
    int rc = 0;
    if (f->timestamp) {
        int64_t ms = m->timestamp_ms;
        if (m->timestamp_type == MOLDAU_TIMESTAMP_NONE) strbuf_add_cstr(out, "NO_TIMESTAMP");
        else
            strbuf_printf(out, "%s:%" PRId64,
                          m->timestamp_type == MOLDAU_TIMESTAMP_CREATE ? "CreateTime" : "LogAppendTime", ms);
        sep = f->separator;
    }
    if (f->partition) strbuf_printf(out, "%sPartition:%" PRId32, sep, m->partition), sep = f->separator;
    if (f->offset) strbuf_printf(out, "%sOffset:%" PRId64, sep, m->offset), sep = f->separator;
    if (f->delivery && m->attempt) strbuf_printf(out, "%sDelivery:%d", sep, m->attempt), sep = f->separator;
    else if (f->delivery) strbuf_printf(out, "%sDelivery:NOT_PRESENT", sep), sep = f->separator;
    if (f->epoch) strbuf_printf(out, "%sEpoch:NOT_PRESENT", sep), sep = f->separator;
    if (f->headers) {
        strbuf_add_cstr(out, sep);
        rc = add_headers(f, m, out, why);
        sep = f->separator;
    }
    if (rc == 0 && f->key) {
        strbuf_add_cstr(out, sep);
        rc = add_key_or_value(f, m, true, out, why);
        sep = f->separator;
    }
    if (rc == 0 && f->value) {
        strbuf_add_cstr(out, sep);
        rc = add_key_or_value(f, m, false, out, why);
    }
    strbuf_add_cstr(out, f->line_separator);
    if (rc && f->registry) octets_truncate(out, start);
    return rc;
}
