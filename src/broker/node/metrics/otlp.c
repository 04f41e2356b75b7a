/* The protocol buffer fields that are read, by number; all others are skipped:
 *
 *   MetricsData  1: ResourceMetrics  2: ScopeMetrics  2: Metric
 *   Metric       1: name, 5: Gauge, 7: Sum
 *   Gauge, Sum   1: NumberDataPoint
 *   the point    4: double, 6: integer, 7: KeyValue
 *   KeyValue     1: key, 2: AnyValue
 *   AnyValue     1: string, 2: boolean, 3: integer */
#include "metrics/otlp.h"
#include "base/text.h"
#include "kp/kp.h"

#include <math.h>
#include <stdio.h>

#define LABELS_MAX 32
#define NAME_BYTES_MAX 256
enum { WIRE_VARINT = 0, WIRE_64 = 1, WIRE_BYTES = 2, WIRE_32 = 5 };
#define TAG(number, wire) ((number) << 3 | (wire))

struct otlp {
    const struct otlp_source *from;
    struct strbuf *out;
    int err;                                 /* sticky */
    char labels[LABELS_MAX][NAME_BYTES_MAX]; /* the names on the current line */
    int labels_n;
};
struct otlp_field {
    uint32_t tag;
    uint64_t number;
    struct slice bytes;
};

/* Takes the next field off a message. False at its end or after any error. */
static bool otlp_next(struct otlp *o, struct slice *message, struct otlp_field *f)
{
    if (o->err || !message->n) return false;
    struct kp_reader r = kp_reader_of(*message);
    *f = (struct otlp_field){.tag = kp_read_uvarint(&r)};
    uint32_t wire = f->tag & 7;
    if (wire == WIRE_VARINT) f->number = kp_read_uvarlong_slow(&r, 64);
    else if (wire == WIRE_64) f->number = __builtin_bswap64(kp_read_u64(&r));
    else if (wire == WIRE_BYTES) f->bytes = kp_read_raw(&r, kp_read_uvarint(&r));
    else if (wire == WIRE_32) (void)kp_read_u32(&r);
    else o->err = ERR_FORMAT;
    if (r.err) o->err = ERR_FORMAT;
    *message = slice_of(r.p, kp_left(&r));
    return !o->err;
}

static bool otlp_each(struct otlp *o, struct slice *message, uint32_t number, struct slice *out)
{
    for (struct otlp_field f; otlp_next(o, message, &f);) {
        if (f.tag != TAG(number, WIRE_BYTES)) continue;
        *out = f.bytes;
        return true;
    }
    return false;
}

/* The last occurrence counts; empty if there is none. */
static struct slice otlp_get(struct otlp *o, struct slice message, uint32_t number)
{
    struct slice last = slice_cstr("");
    while (otlp_each(o, &message, number, &last)) continue;
    return last;
}

/* False if the name is too long or does not start with a letter. */
static bool otlp_name(struct slice name, char out[NAME_BYTES_MAX])
{
    if (!name.n || name.n >= NAME_BYTES_MAX) return false;
    for (size_t i = 0; i < name.n; i++) {
        uint8_t c = name.p[i];
        bool valid = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (i && c >= '0' && c <= '9');
        out[i] = (char)(valid ? c : '_');
    }
    out[name.n] = 0;
    return out[0] != '_';
}

/* A repeated label is dropped, since Prometheus would reject the whole page. */
static void otlp_label(struct otlp *o, struct slice key, struct slice value)
{
    if (!value.n || o->labels_n == LABELS_MAX || !otlp_name(key, o->labels[o->labels_n])) return;
    for (int i = 0; i < o->labels_n; i++)
        if (strcmp(o->labels[i], o->labels[o->labels_n]) == 0) return;
    struct strbuf printable = {0};
    text_add_printable(&printable, value);
    strbuf_printf(o->out, "%s=\"", o->labels[o->labels_n++]);
    strbuf_add_label(o->out, strbuf_slice(&printable));
    strbuf_add_cstr(o->out, "\",");
    strbuf_fini(&printable);
}

static void otlp_attribute(struct otlp *o, struct slice pair)
{
    struct slice any = otlp_get(o, pair, 2);
    struct otlp_field f;
    char digits[24];
    if (!otlp_next(o, &any, &f)) return;
    if (f.tag == TAG(2, WIRE_VARINT)) f.bytes = slice_cstr(f.number ? "true" : "false");
    else if (f.tag == TAG(3, WIRE_VARINT))
        f.bytes = slice_of(digits, (size_t)snprintf(digits, sizeof digits, "%lld", (long long)f.number));
    else if (f.tag != TAG(1, WIRE_BYTES)) return;
    otlp_label(o, otlp_get(o, pair, 1), f.bytes);
}

static void otlp_point(struct otlp *o, const char *name, struct slice point)
{
    char id[UUID_TEXT_BYTES];
    double value = NAN;
    uuid_format(o->from->instance_id, id);
    strbuf_printf(o->out, "moldau_client_%s{",
                  name); /* the prefix keeps clients from forging the broker's metrics */
    o->labels_n = 0;
    otlp_label(o, slice_cstr("client_instance_id"), slice_cstr(id));
    otlp_label(o, slice_cstr("client_id"), o->from->client_id);
    for (struct otlp_field f; otlp_next(o, &point, &f);) {
        if (f.tag == TAG(4, WIRE_64)) memcpy(&value, &f.number, sizeof value);
        else if (f.tag == TAG(6, WIRE_64)) value = (double)(int64_t)f.number;
        else if (f.tag == TAG(7, WIRE_BYTES)) otlp_attribute(o, f.bytes);
    }
    if (isnan(value)) strbuf_add_cstr(o->out, "} NaN\n");
    else if (isinf(value)) strbuf_printf(o->out, "} %cInf\n", value > 0 ? '+' : '-');
    else strbuf_printf(o->out, "} %.17g\n", value);
    if (o->out->n > OTLP_TEXT_BYTES_MAX) o->err = ERR_MESSAGE_TOO_LARGE;
}

static bool otlp_is_requested(const struct otlp_source *from, struct slice name)
{
    for (int i = 0; i < from->prefixes_n; i++) {
        struct slice prefix = from->prefixes[i];
        if (slice_eq_cstr(prefix, "*") || slice_eq(prefix, slice_of(name.p, min_size(name.n, prefix.n))))
            return true;
    }
    return false;
}

static void otlp_metric(struct otlp *o, struct slice metric)
{
    char name[NAME_BYTES_MAX];
    struct slice given = otlp_get(o, metric, 1), points = otlp_get(o, metric, 5), point;
    if (!otlp_name(given, name) || !otlp_is_requested(o->from, given)) return;
    if (!points.n) points = otlp_get(o, metric, 7);
    while (otlp_each(o, &points, 1, &point)) otlp_point(o, name, point);
}

int otlp_to_text(struct slice message, const struct otlp_source *from, struct strbuf *out)
{
    struct otlp o = {.from = from, .out = out};
    struct slice resource, scope, metric;
    while (otlp_each(&o, &message, 1, &resource))
        while (otlp_each(&o, &resource, 2, &scope))
            while (otlp_each(&o, &scope, 2, &metric)) otlp_metric(&o, metric);
    return o.err;
}
