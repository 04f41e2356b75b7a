/* Avro's logical types as people type and read them. Decimals are in avro_encode.c, since all input may have
 * them. */
#include "schema/avro.h"
#include "base/uuid_hex.h"
#include "schema/typed.h"

#include <ctype.h>

#define DAY_SECONDS 86400
#define SECOND_NANOS 1000000000
#define UUID_BYTES 16
/* Spreadsheets count days from 1900. These are their years 2000 to 2049, and Avro's 2070 to 2119. */
#define SERIAL_DATE_MIN 36526
#define SERIAL_DATE_MAX 54788

static const struct time_type {
    const char *name;
    enum avro_kind kind;
    int parts;
    int64_t per_second; /* 0: it counts days */
} time_types[] = {
    {"date", AVRO_INT, DATE_DAY, 0},
    {"time-millis", AVRO_INT, DATE_TIME, 1000},
    {"time-micros", AVRO_LONG, DATE_TIME, 1000000},
    {"timestamp-millis", AVRO_LONG, DATE_INSTANT, 1000},
    {"timestamp-micros", AVRO_LONG, DATE_INSTANT, 1000000},
    {"timestamp-nanos", AVRO_LONG, DATE_INSTANT, SECOND_NANOS},
    {"local-timestamp-millis", AVRO_LONG, DATE_LOCAL, 1000},
    {"local-timestamp-micros", AVRO_LONG, DATE_LOCAL, 1000000},
    {"local-timestamp-nanos", AVRO_LONG, DATE_LOCAL, SECOND_NANOS},
};

static bool is_logical(const struct avro_type *type, const char *names)
{
    const char *name = jsondoc_text(type->json, "logicalType");
    return name && schema_listed(names, name);
}

static const struct time_type *time_type_of(const struct avro_type *type)
{
    const char *name = jsondoc_text(type->json, "logicalType");
    for (size_t i = 0; name && i < NELEMS(time_types); i++)
        if (time_types[i].kind == type->kind && strcmp(name, time_types[i].name) == 0) return &time_types[i];
    return NULL;
}

bool avro_is_time(const struct avro_type *type)
{
    return time_type_of(type) != NULL;
}

static bool time_read(struct encoding *e, const struct time_type *t, json_t *v, int64_t *out)
{
    int64_t seconds;
    int32_t nanos;
    if (!typed_time(e, v, t->parts, &seconds, &nanos)) return false;
    if (!t->per_second) {
        *out = seconds / DAY_SECONDS;
        return true;
    }
    int64_t unit_nanos = SECOND_NANOS / t->per_second;
    if (nanos % unit_nanos) return typed_refuse(e, v, "has more digits after the point than its type keeps");
    int64_t borrowed = seconds < 0; /* the start of the earliest second is out of range */
    return (!__builtin_mul_overflow(seconds + borrowed, t->per_second, out) &&
            !__builtin_add_overflow(*out, nanos / unit_nanos - borrowed * t->per_second, out)) ||
           typed_refuse(e, v, "is out of its type's range");
}

bool avro_show_time(struct decoding *d, const struct avro_type *type, int64_t n)
{
    const struct time_type *t = d->view ? time_type_of(type) : NULL;
    if (!t || decoding_spelling(d) == SCHEMA_AS_STORED) return false;
    size_t start = d->out->n;
    int64_t seconds = t->per_second ? n / t->per_second : n * DAY_SECONDS;
    int64_t nanos = t->per_second ? n % t->per_second * (SECOND_NANOS / t->per_second) : 0;
    if (!typed_time_print(t->parts, seconds - (nanos < 0),
                          (int32_t)(nanos < 0 ? nanos + SECOND_NANOS : nanos), d->out))
        return false;
    decoding_tag(d, start, SCHEMA_TAG_TIME, &n);
    return true;
}

bool avro_show_uuid(struct decoding *d, const struct avro_type *type, struct slice bytes)
{
    char text[UUID_HEX_BYTES];
    if (type->fixed_bytes != UUID_BYTES || !is_logical(type, "uuid") ||
        decoding_spelling(d) == SCHEMA_AS_STORED)
        return false;
    strbuf_printf(d->out, "\"%s\"", uuid_format_hex(bytes.p, text));
    return true;
}

bool avro_typed_integer(struct encoding *e, const struct avro_type *type, json_t *v, int64_t *out)
{
    const struct time_type *t = time_type_of(type);
    if (t && !json_is_integer(v)) return time_read(e, t, v, out);
    if (!typed_integer(e, v, type->kind == AVRO_INT ? 32 : 64, out)) return false;
    if (t && t->parts & DATE_DAY && e->input == SCHEMA_INPUT_CELLS && *out >= SERIAL_DATE_MIN &&
        *out <= SERIAL_DATE_MAX)
        return typed_refuse(e, v, "may be a spreadsheet's serial number; write the date as in 2030-01-31");
    /* Eight digits are a date without its hyphens, not a day in 27,000 years or more. */
    if (t && t->parts == DATE_DAY && *out >= 10000000 && *out <= 99999999)
        return typed_refuse(e, v, "would count days since 1970; write a date such as 2030-01-31");
    if (t && t->parts == DATE_TIME && (*out < 0 || *out > DAY_SECONDS * t->per_second))
        return typed_refuse(e, v, "is not within a day");
    return true;
}

static bool uuid_parse_hex(struct slice text, uint8_t out[UUID_BYTES])
{
    size_t digits_n = 0;
    if (text.n != 32 && text.n != 36) return false;
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        bool hyphen = text.n == 36 && (i == 8 || i == 13 || i == 18 || i == 23);
        if (hyphen ? c != '-' : !isxdigit(c)) return false;
        if (hyphen) continue;
        uint8_t *byte = &out[digits_n++ / 2];
        *byte = (uint8_t)(*byte << 4 | (isdigit(c) ? c - '0' : tolower(c) - 'a' + 10));
    }
    return true;
}

/* The console shows these types as bytes, which must be accepted again when another field is edited. A
 * duration has a zero byte, a big-decimal a small length or scale, and a UUID its variant bit. */
static bool is_binary(struct slice text, bool uuid)
{
    for (size_t i = 0; i < text.n; i++)
        if ((text.p[i] < ' ' && (!i || !strchr("\t\r\n", text.p[i]))) || !text.p[i] ||
            (uuid && text.p[i] == 0xc2))
            return true;
    return false;
}

bool avro_typed_text(struct encoding *e, const struct avro_type *type, json_t *v, bool *written)
{
    struct slice text = jsondoc_slice(v);
    uint8_t uuid[UUID_BYTES] = {0};
    bool string = type->kind == AVRO_STRING;
    *written = false;
    if (is_logical(type, "uuid") && (string || type->fixed_bytes == UUID_BYTES)) {
        bool valid = uuid_parse_hex(text, uuid);
        *written = valid && !string;
        if (*written) strbuf_add(e->out, uuid, sizeof uuid);
        return valid || (!string && is_binary(text, true)) || typed_refuse(e, v, "is not a UUID");
    }
    /* A decimal gets here if its precision is missing or invalid. */
    return string || !is_logical(type, "decimal big-decimal duration") ||
           (trail_spend_bytes(e->trail, text.n) && is_binary(text, false)) ||
           typed_refuse(e, v, "is not in bytes, the only form that this logical type takes");
}
