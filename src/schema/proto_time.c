/* Timestamps as in RFC 3339, and durations such as "-1.5s". */
#include "schema/proto.h"
#include "base/date.h"
#include "base/text.h"

#include <ctype.h>
#include <stdlib.h>
#include <time.h>

#define TIMESTAMP_SECONDS_MIN (-62135596800) /* the year 1 */
#define TIMESTAMP_SECONDS_MAX 253402300799   /* the year 9999 */
#define DURATION_SECONDS_MAX 315576000000
#define NANOS_MAX 999999999

bool proto_time_is_valid(enum proto_known kind, int64_t seconds, int32_t nanos)
{
    if (nanos > NANOS_MAX || nanos < -NANOS_MAX) return false;
    if (kind == PK_TIMESTAMP)
        return seconds >= TIMESTAMP_SECONDS_MIN && seconds <= TIMESTAMP_SECONDS_MAX && nanos >= 0;
    return seconds >= -DURATION_SECONDS_MAX && seconds <= DURATION_SECONDS_MAX &&
           (!seconds || !nanos || (seconds < 0) == (nanos < 0));
}

bool proto_time_print(enum proto_known kind, int64_t seconds, int32_t nanos, struct strbuf *out)
{
    if (!proto_time_is_valid(kind, seconds, nanos)) return false;
    if (kind == PK_TIMESTAMP) {
        struct tm tm;
        gmtime_r(&(time_t){seconds}, &tm);
        strbuf_printf(out, "\"%04d-%02d-%02dT%02d:%02d:%02d", tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday,
                      tm.tm_hour, tm.tm_min, tm.tm_sec);
    } else strbuf_printf(out, "\"%s%lld", seconds < 0 || nanos < 0 ? "-" : "", llabs(seconds));
    int digits = 9;
    for (; nanos && nanos % 1000 == 0; nanos /= 1000) digits -= 3;
    if (nanos) strbuf_printf(out, ".%0*d", digits, abs(nanos));
    strbuf_add_cstr(out, kind == PK_TIMESTAMP ? "Z\"" : "s\"");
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
    return d.parts == DATE_INSTANT && d.has_seconds && !d.compact && !d.odd_fraction && strchr(p, 'T');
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
