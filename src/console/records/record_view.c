#include "records/record_view.h"
#include "base/text.h"
#include "base/json_text.h"
#include "registry/remote.h"
#include "schema/msgpack.h"
#include "schema/protobuf_raw.h"
#include "kp/record_json.h"

#include <strings.h>

static const char *const format_names[] = {"auto",    "json",  "avro", "protobuf", "msgpack",
                                           "integer", "float", "text", "hex"};

bool record_view_format_parse(const char *name, enum record_view_format *out)
{
    for (size_t i = 0; i < NELEMS(format_names); i++) {
        if (strcasecmp(name, format_names[i]) != 0) continue;
        *out = (enum record_view_format)i;
        return true;
    }
    return false;
}

/* ---- decoders ---- */
#define BLOCK_BYTES 64
/* Written so that compilers vectorize it. */
static bool block_is_plain(const uint8_t *p)
{
    uint8_t odd = 0;
    for (size_t i = 0; i < BLOCK_BYTES; i++) odd |= (uint8_t)(p[i] | (p[i] - ' '));
    return odd < 0x80;
}

/* UTF-8 without control characters, other than those that logs have. */
static bool is_text(struct slice s)
{
    for (size_t at = 0; at < s.n;) {
        size_t end = min_size(at + BLOCK_BYTES, s.n);
        if (end >= BLOCK_BYTES && block_is_plain(s.p + end - BLOCK_BYTES)) at = end;
        while (at < end) {
            uint8_t c = s.p[at];
            size_t n = c < 0x80 ? 1 : utf8_len(s.p + at, s.n - at);
            if (!n || (c < ' ' && c != '\n' && c != '\r' && c != '\t' && c != 0x1b)) return false;
            at += n;
        }
    }
    return true;
}

static bool number_add(struct strbuf *out, struct slice s, bool real)
{
    struct kp_reader r = kp_reader_of(s);
    if (real && s.n == 4) {
        uint32_t bits = load_be32(s.p);
        float f;
        memcpy(&f, &bits, sizeof f);
        strbuf_add_real(out, f, true);
    } else if (real && s.n == 8) strbuf_add_real(out, kp_read_f64(&r), false);
    else if (s.n == 8) strbuf_printf(out, "%lld", (long long)kp_read_i64(&r));
    else if (s.n == 4) strbuf_printf(out, "%d", kp_read_i32(&r));
    else if (!real && (s.n == 2 || s.n == 1))
        strbuf_printf(out, "%d", s.n == 2 ? kp_read_i16(&r) : kp_read_i8(&r));
    else return false;
    return true;
}

static void hex_add(struct strbuf *out, struct slice s)
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < s.n; i++) strbuf_add(out, (char[]){digits[s.p[i] >> 4], digits[s.p[i] & 15]}, 2);
}

static bool part_decode_as(struct record_view_part *p, enum record_view_format format)
{
    struct slice value;
    bool ok = false;
    strbuf_reset(&p->decoded);
    p->format = format;
    p->text = p->bytes;
    if (format == VIEW_TEXT) return true;
    if (format == VIEW_JSON) return json_text_valid(p->bytes, &value);
    if (p->size > VIEW_DECODE_BYTES_MAX) return false;
    if (format == VIEW_MSGPACK) ok = msgpack_to_json(p->bytes, &p->decoded);
    else if (format == VIEW_PROTOBUF) ok = protobuf_raw_to_json(p->bytes, &p->decoded);
    else if (format == VIEW_INTEGER || format == VIEW_FLOAT)
        ok = number_add(&p->decoded, p->bytes, format == VIEW_FLOAT);
    else if (format == VIEW_HEX) hex_add(&p->decoded, p->bytes);
    p->text = strbuf_slice(&p->decoded);
    return ok || format == VIEW_HEX;
}

static bool mask_hides_cb(const void *mask, const char *name)
{
    return mask_found_in(mask, slice_cstr(name));
}

static bool part_decode_remotely(struct record_view *v, struct record_view_part *p,
                                 const struct remote_part *part, enum schema_type *type)
{
    const struct schema_view view = {.hides = v->mask ? mask_hides_cb : NULL,
                                     .arg = v->mask,
                                     .hidden = "\"" MASK_TEXT "\"",
                                     .message = &p->message,
                                     .spelling = p->spelling,
                                     .varies = &p->varies};
    int rc = remote_decode(v->registry, part, &view, type, &p->schema_id, &p->decoded, &p->problem);
    p->registry_failed = rc == ERR_IO;
    if (rc && rc != ERR_IO && v->mask) { /* the reason may quote the record */
        strbuf_reset(&p->problem);
        strbuf_add_cstr(&p->problem, rc == ERR_NOENT ? "the registry does not have its schema"
                                                     : "it does not fit its schema");
    }
    return rc == 0;
}

static bool part_decode_by_schema(struct record_view *v, struct record_view_part *p)
{
    enum schema_type type;
    struct remote_part part = {.topic = v->topic, .key = p == &v->parts[VIEW_KEY], .data = p->bytes};
    struct slice rest = v->record->headers, name, value;
    while (p != &v->parts[VIEW_HEADER] && v->record->headers_n && record_header_next(&rest, &name, &value))
        remote_note_header(&part, name, value);
    const struct slice id_header = part.id_header;
    bool framed = p->size >= 5 && p->bytes.p[0] == 0 && (int32_t)load_be32(p->bytes.p + 1) > 0;
    if (!framed && !id_header.p) return false;
    strbuf_reset(&p->decoded);
    if (!v->registry)
        strbuf_add_cstr(&p->problem, "it seems to name a schema, but no schema registry is configured");
    else if (p->size > VIEW_DECODE_BYTES_MAX) strbuf_add_cstr(&p->problem, "it is larger than 8 MB");
    else if (p == &v->parts[VIEW_KEY] && p->wanted == VIEW_AUTO && !id_header.p &&
             remote_key_is_long(v->registry, v->topic, p->bytes))
        strbuf_add_cstr(&p->problem, "the schema that it seems to name is not one of keys");
    else if (part_decode_remotely(v, p, &part, &type)) {
        p->format = type == SCHEMA_AVRO ? VIEW_AVRO : type == SCHEMA_PROTOBUF ? VIEW_PROTOBUF : VIEW_JSON;
        p->is_typed = type != SCHEMA_JSON;
        p->text = strbuf_slice(&p->decoded);
        return true;
    }
    p->schema_id = -1;
    strbuf_reset(&p->message);
    return false;
}

/* Decodes a coordinator's record as the "data" member of Kafka's JSON, and adds its type to the key. */
static bool part_decode_coordinator(const struct record_view *v, struct record_view_part *p)
{
    static const struct {
        const char *topic;
        enum kp_log log;
    } logs[] = {{"__consumer_offsets", KP_LOG_GROUP},
                {"__transaction_state", KP_LOG_TXN},
                {"__share_group_state", KP_LOG_SHARE}};
    size_t i = 0;
    while (i < NELEMS(logs) && strcmp(v->topic, logs[i].topic) != 0) i++;
    if (i == NELEMS(logs) || p->size > VIEW_DECODE_BYTES_MAX) return false;
    struct strbuf key = {0}, value = {0}, why = {0};
    bool is_key = p == &v->parts[VIEW_KEY],
         ok = kp_json_coordinator(logs[i].log, v->record->key, is_key ? slice_of(NULL, 0) : p->bytes, false,
                                  &key, &value, &why) == 0;
    const char *data = ok ? strchr(strbuf_cstr(is_key ? &key : &value) + 1, '{') : NULL;
    if (data) {
        strbuf_reset(&p->decoded);
        strbuf_add(&p->decoded, data, strlen(data) - 2);
        if (is_key)
            strbuf_printf(&p->decoded, ",\"type\":\"%s\"",
                          kp_record_find(logs[i].log, (int16_t)load_be16(p->bytes.p))->key->shape->name);
        strbuf_add_char(&p->decoded, '}');
        p->format = VIEW_JSON;
        p->text = strbuf_slice(&p->decoded);
    }
    strbuf_fini(&key);
    strbuf_fini(&value);
    strbuf_fini(&why);
    return data != NULL;
}

static bool part_detect(struct record_view_part *p)
{
    if (is_text(p->bytes)) return part_decode_as(p, VIEW_TEXT);
    uint8_t first = p->bytes.p[0];
    bool collection = (first >= 0x80 && first <= 0x9f) || (first >= 0xdc && first <= 0xdf);
    if (collection && part_decode_as(p, VIEW_MSGPACK)) return true;
    if (p->size != 4 && p->size != 8) return part_decode_as(p, VIEW_PROTOBUF);
    /* Doubles from about 1e-9 to 1e14 begin like this; few integers do. */
    bool real = p->size == 8 && (first & 0x7f) >= 0x3e && (first & 0x7f) <= 0x42;
    p->may_have_schema = p->problem.n > 0;
    if (!p->registry_failed) strbuf_reset(&p->problem);
    return part_decode_as(p, real ? VIEW_FLOAT : VIEW_INTEGER);
}

static void part_decode(struct record_view *v, struct record_view_part *p, struct slice bytes,
                        enum record_view_format wanted)
{
    p->bytes = p->text = bytes;
    p->size = bytes.n;
    p->format = VIEW_TEXT;
    p->schema_id = -1;
    p->registry_failed = p->may_have_schema = p->varies = p->is_typed = false;
    strbuf_reset(&p->message);
    strbuf_reset(&p->problem);
    bool by_schema = wanted <= VIEW_PROTOBUF && (wanted != VIEW_AUTO || p != &v->parts[VIEW_HEADER]);
    if (bytes.p && by_schema && wanted == VIEW_AUTO && *v->topic == '_' && part_decode_coordinator(v, p))
        return;
    if (!bytes.p || (by_schema && part_decode_by_schema(v, p))) return;
    if (wanted != VIEW_AUTO && part_decode_as(p, wanted)) return;
    if (!part_detect(p)) {
        p->format = VIEW_HEX;
        p->text = KP_EMPTY;
    }
    if (wanted != VIEW_AUTO && wanted != p->format && !p->problem.n)
        strbuf_printf(&p->problem, "it cannot be read as %s", format_names[wanted]);
}

/* An object, or a list of objects. MessagePack's libraries often identify fields by position or number
 * instead. */
static bool has_named_fields(struct slice json, bool msgpack)
{
    struct slice name, value;
    if (json_text_is(json, '[')) {
        while (json_text_next(&json, &name, &value))
            if (!json_text_is(value, '{') || !has_named_fields(value, msgpack)) return false;
        return true;
    }
    while (msgpack && json_text_next(&json, &name, &value))
        if (name.n > 2 && name.p[1] >= '0' && name.p[1] <= '9') return false;
    return true;
}

/* Returns false if it leaves the part alone. With m->nameless, a value is shown only if its fields have
 * names, while keys and headers may also be text, numbers or lists. */
static bool part_mask(struct record_view_part *p, const struct mask *m, bool is_value, bool whole)
{
    static const char hidden[] = "\"" MASK_TEXT "\"";
    struct slice json;
    bool fields = json_text_valid(p->text, &json) && (json_text_is(json, '{') || json_text_is(json, '['));
    bool nameless = p->format == VIEW_HEX || (p->format == VIEW_PROTOBUF && p->schema_id < 0) ||
                    (is_value && !(fields && has_named_fields(json, p->format == VIEW_MSGPACK)));
    /* The decoder has hidden a field that it knows by another name. */
    bool by_schema = p->schema_id >= 0 && memmem(p->text.p, p->text.n, hidden, strlen(hidden));
    whole |= p->problem.n || (p->may_have_schema && m->nameless); /* its schema may name a hidden field */
    whole |= nameless && (m->nameless || by_schema || mask_found_in(m, p->bytes));

    if (fields && !whole && !nameless) {
        strbuf_reset(&p->masked);
        mask_json(m, json, &p->masked);
        if (!m->nameless && !by_schema && slice_eq(strbuf_slice(&p->masked), json)) return false;
        p->text = strbuf_slice(&p->masked);
    } else if (whole || mask_found_in(m, p->text)) {
        p->format = VIEW_TEXT;
        p->text = slice_cstr(MASK_TEXT);
    } else if (!m->nameless) return false;
    p->bytes = slice_of(NULL, 0);
    return true;
}

/* A format that is asked for could show the same bytes without the names that a mask goes by. */
static void part_show(struct record_view *v, struct record_view_part *p, struct slice bytes, bool whole)
{
    if (v->mask) {
        part_decode(v, p, bytes, VIEW_AUTO);
        bool masked = bytes.p && part_mask(p, v->mask, p == &v->parts[VIEW_VALUE], whole);
        v->masked |= masked;
        if (masked || p->wanted == VIEW_AUTO) return;
    }
    part_decode(v, p, bytes, p->wanted);
}

/* ---- a record ---- */
void record_view_fini(struct record_view *v)
{
    for (int i = 0; i < VIEW_PARTS; i++) {
        strbuf_fini(&v->parts[i].problem);
        strbuf_fini(&v->parts[i].message);
        strbuf_fini(&v->parts[i].decoded);
        strbuf_fini(&v->parts[i].masked);
    }
}

static const struct mask *mask_for(const struct mask *m, const struct record *r)
{
    struct slice rest = r->headers, name, value;
    while (m && m->origins_n && r->headers_n && record_header_next(&rest, &name, &value))
        for (size_t i = 0; remote_header_names_origin(name) && i < m->origins_n; i++) {
            size_t n = strlen(m->origins[i]);
            if (value.p && value.n >= n && strncasecmp((const char *)value.p, m->origins[i], n) == 0)
                return m->of_origin;
        }
    return m;
}

void record_view_set(struct record_view *v, const char *topic, int32_t partition, const struct record *r,
                     const struct mask *mask)
{
    v->topic = topic;
    v->partition = partition;
    v->record = r;
    v->mask = mask_for(mask, r);
    v->masked = v->mask && v->mask->nameless;
    v->parts[VIEW_KEY].ready = v->parts[VIEW_VALUE].ready = false;
}

struct slice record_view_header_bytes(const struct record *r, const char *name)
{
    struct slice rest = r->headers, found, value;
    while (r->headers_n && record_header_next(&rest, &found, &value))
        if (slice_eq_cstr(found, name)) return value;
    return slice_of(NULL, 0);
}

const struct record_view_part *record_view_part(struct record_view *v, enum record_view_which which,
                                                enum schema_spelling spelling)
{
    struct record_view_part *p = &v->parts[which];
    bool key = which == VIEW_KEY;
    if (p->ready && (p->spelling == spelling || !p->varies)) return p;
    p->spelling = spelling;
    part_show(v, p, key ? v->record->key : v->record->value, v->mask && (key ? v->mask->key : v->mask->all));
    p->ready = true;
    return p;
}

const struct record_view_part *record_view_header(struct record_view *v, struct slice name,
                                                  struct slice value)
{
    struct record_view_part *p = &v->parts[VIEW_HEADER];
    p->spelling = v->spelling;
    part_show(v, p, value, v->mask && mask_hides_header(v->mask, name));
    return p;
}

struct slice record_view_header_name(struct record_view *v, struct slice name)
{
    bool hidden = v->mask && mask_hides_name(v->mask, name);
    v->masked |= hidden;
    return hidden ? slice_cstr(MASK_TEXT) : name;
}

/* ---- printing ---- */
static struct slice cut(struct slice text, size_t bytes_max)
{
    if (text.n <= bytes_max) return text;
    for (int i = 0; i < 3 && bytes_max && (text.p[bytes_max] & 0xc0) == 0x80; i++) bytes_max--;
    return slice_of(text.p, bytes_max);
}

void record_view_print_text(const struct record_view_part *p, size_t bytes_max, struct strbuf *out)
{
    if (!p->text.p) strbuf_add_cstr(out, "null");
    else if (p->format == VIEW_HEX) {
        strbuf_add_char(out, '"');
        hex_add(out, slice_of(p->bytes.p, min_size(p->bytes.n, min_size(bytes_max, VIEW_DECODE_BYTES_MAX))));
        strbuf_add_char(out, '"');
    } else strbuf_add_json(out, cut(p->text, bytes_max));
}

/* The names of a part's members, each with its comma and colon. */
struct part_names {
    const char *text, *format, *size, *schema_id, *message, *problem, *base64;
};
#define PART_NAMES(part)                                                                                     \
    {                                                                                                        \
        ",\"" part "\":", ",\"" part "_format\":\"", "\",\"" part "_size\":", ",\"" part "_schema_id\":",    \
            ",\"" part "_message\":", ",\"" part "_problem\":", ",\"" part "_base64\":"                      \
    }
static const struct part_names key_names = PART_NAMES("key"), value_names = PART_NAMES("value");

static void number_print(const char *name, int64_t value, struct strbuf *out)
{
    strbuf_add_cstr(out, name);
    strbuf_add_i64(out, value);
}

/* Returns whether it was cut. */
static bool part_print(const struct record_view_part *p, const struct part_names *names, size_t bytes_max,
                       struct strbuf *out)
{
    struct slice json;
    bool whole = max_size(p->text.n, p->bytes.n) <= bytes_max;
    strbuf_add_cstr(out, names->text);
    record_view_print_text(p, bytes_max, out);
    if (!p->text.p) return false;
    bool is_json = p->format == VIEW_TEXT && p->wanted != VIEW_TEXT && json_text_valid(p->text, &json) &&
                   (json_text_is(json, '{') || json_text_is(json, '['));
    strbuf_add_cstr(out, names->format);
    strbuf_add_cstr(out, format_names[is_json ? VIEW_JSON : p->format]);
    number_print(names->size, (int64_t)p->size, out);
    if (p->schema_id >= 0) number_print(names->schema_id, p->schema_id, out);
    if (p->message.n) {
        strbuf_add_cstr(out, names->message);
        strbuf_add_json(out, strbuf_slice(&p->message));
    }
    if (p->problem.n) {
        strbuf_add_cstr(out, names->problem);
        strbuf_add_json(out, strbuf_slice(&p->problem));
    }
    if (whole && p->bytes.p && (p->text.p != p->bytes.p || !is_text(p->bytes))) {
        strbuf_add_cstr(out, names->base64);
        strbuf_add_base64(out, p->bytes);
    }
    return !whole;
}

void record_view_print(struct record_view *v, size_t bytes_max, struct strbuf *out)
{
    struct slice rest = v->record->headers, name, value;
    strbuf_add_cstr(out, "{\"topic\":");
    strbuf_add_json(out, slice_cstr(v->topic));
    number_print(",\"partition\":", v->partition, out);
    number_print(",\"offset\":", v->record->offset, out);
    number_print(",\"timestamp\":", v->record->time_ms, out);
    bool truncated = part_print(record_view_part(v, VIEW_KEY, v->spelling), &key_names, bytes_max, out);
    truncated |= part_print(record_view_part(v, VIEW_VALUE, v->spelling), &value_names, bytes_max, out);
    strbuf_add_cstr(out, ",\"headers\":[");
    int32_t n = 0;
    for (size_t from = out->n; out->n - from < bytes_max && record_header_next(&rest, &name, &value); n++) {
        strbuf_add_cstr(out, n ? ",{\"name\":" : "{\"name\":");
        strbuf_add_json(out, cut(record_view_header_name(v, name), bytes_max));
        truncated |= part_print(record_view_header(v, name, value), &value_names, bytes_max, out) ||
                     name.n > bytes_max;
        strbuf_add_char(out, '}');
    }
    strbuf_add_cstr(out, truncated || n < v->record->headers_n ? "],\"truncated\":true" : "]");
    strbuf_add_cstr(out, v->masked ? ",\"masked\":true}" : "}");
}
