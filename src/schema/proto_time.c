/* Timestamps as in RFC 3339, and durations such as "-1.5s". */
#include "schema/proto.h"
#include "base/text.h"
#include "schema/typed.h"

#include <ctype.h>
#include <stdlib.h>

#define DURATION_SECONDS_MAX 315576000000
#define NANOS_MAX 999999999

bool proto_time_is_valid(enum proto_known kind, int64_t seconds, int32_t nanos)
{
    if (nanos > NANOS_MAX || nanos < -NANOS_MAX) return false;
    if (kind == PK_TIMESTAMP)
        return seconds >= TYPED_SECONDS_MIN && seconds <= TYPED_SECONDS_MAX && nanos >= 0;
    return seconds >= -DURATION_SECONDS_MAX && seconds <= DURATION_SECONDS_MAX &&
           (!seconds || !nanos || (seconds < 0) == (nanos < 0));
}

bool proto_time_print(enum proto_known kind, int64_t seconds, int32_t nanos, struct strbuf *out)
{
    if (!proto_time_is_valid(kind, seconds, nanos)) return false;
    if (kind == PK_TIMESTAMP) return typed_time_print(DATE_INSTANT, seconds, nanos, out);
    strbuf_printf(out, "\"%s%lld", seconds < 0 || nanos < 0 ? "-" : "", llabs(seconds));
    typed_fraction_print(abs(nanos), out);
    strbuf_add_cstr(out, "s\"");
    return true;
}

static const char *fraction_parse(const char *p, int32_t *nanos)
{
    *nanos = 0;
    if (*p != '.' || !isdigit((uint8_t)p[1])) return p;
    p++;
    for (int32_t unit = 100000000; unit && isdigit((uint8_t)*p); unit /= 10) *nanos += (*p++ - '0') * unit;
    return p;
}

static bool timestamp_parse(const char *p, int64_t *seconds, int32_t *nanos)
{
    struct date d;
    if (!date_parse(slice_cstr(p), &d)) return false;
    *seconds = d.seconds;
    *nanos = d.nanos;
    return d.parts == DATE_INSTANT && d.has_seconds && !d.compact && !d.irregular && !d.odd_fraction &&
           strchr(p, 'T');
}

static bool duration_parse(const char *p, int64_t *seconds, int32_t *nanos)
{
    const char *end = p;
    *seconds = text_take_i64(&end, 0);
    bool ok = isdigit((uint8_t)p[*p == '-']) && strcmp(fraction_parse(end, nanos), "s") == 0;
    if (ok && *p == '-') *nanos = -*nanos;
    return ok;
}

bool proto_time_parse(enum proto_known kind, const char *text, int64_t *seconds, int32_t *nanos)
{
    return (kind == PK_TIMESTAMP ? timestamp_parse : duration_parse)(text, seconds, nanos) &&
           proto_time_is_valid(kind, *seconds, *nanos);
}
