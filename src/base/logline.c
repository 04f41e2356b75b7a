#include "base/logline.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <time.h>

#define TOLD_AT_ONCE 20
#define SECOND_NS 1000000000

static struct {
    _Atomic enum log_level least;
    void (*sink)(const char *p, size_t n);
    int64_t (*wall_ms)(void);
} setup = {.least = LOG_NONE};

void logline_setup(enum log_level least, void (*sink)(const char *p, size_t n), int64_t (*wall_ms)(void))
{
    logline_set_level(least);
    setup.sink = sink;
    setup.wall_ms = wall_ms;
}

void logline_set_level(enum log_level least)
{
    atomic_store_explicit(&setup.least, least, memory_order_relaxed);
}
enum log_level logline_level_of(struct slice name)
{
    static const struct {
        const char *name;
        enum log_level level;
    } levels[] = {{"DEBUG", LOG_DEBUG}, {"INFO", LOG_INFO},   {"WARN", LOG_WARN},
                  {"ERROR", LOG_ERROR}, {"FATAL", LOG_ERROR}, {"TRACE", LOG_DEBUG}};
    for (size_t i = 0; i < NELEMS(levels); i++)
        if (slice_eq_cstr(name, levels[i].name)) return levels[i].level;
    return LOG_NONE;
}
enum log_level logline_level(void)
{
    return atomic_load_explicit(&setup.least, memory_order_relaxed);
}

void logline(enum log_level level, const char *subject, const char *fmt, ...)
{
    static const char *const names[] = {"DEBUG", "INFO", "WARN", "ERROR"};
    if (level < atomic_load_explicit(&setup.least, memory_order_relaxed) || !setup.sink) return;
    char line[1024];
    int64_t ms = setup.wall_ms();
    time_t sec = (time_t)(ms / 1000);
    struct tm tm;
    gmtime_r(&sec, &tm);
    size_t n = strftime(line, sizeof line, "%Y-%m-%dT%H:%M:%S", &tm);
    n += (size_t)snprintf(line + n, sizeof line - n, ".%03dZ %-5s %s: ", (int)(ms % 1000), names[level],
                          subject);
    n = min_size(n, sizeof line - 2);
    va_list ap;
    va_start(ap, fmt);
    int k = vsnprintf(line + n, sizeof line - 1 - n, fmt, ap);
    va_end(ap);
    if (k > 0) n = min_size(n + (size_t)k, sizeof line - 2);
    for (size_t i = 0; i < n; i++) /* outside bytes must not forge lines */
        if ((unsigned char)line[i] < 0x20) line[i] = '?';
    line[n++] = '\n';
    setup.sink(line, n);
}

bool log_may(struct log_pace *p, int64_t now_ns, char more[LOG_PACE_BYTES])
{
    p->next_ns = max_i64(p->next_ns, now_ns - (int64_t)TOLD_AT_ONCE * SECOND_NS);
    if (p->next_ns > now_ns) {
        p->untold++;
        return false;
    }
    p->next_ns += SECOND_NS;
    more[0] = 0;
    if (p->untold)
        snprintf(more, LOG_PACE_BYTES, " (%lld similar messages suppressed)", (long long)p->untold);
    p->untold = 0;
    return true;
}
