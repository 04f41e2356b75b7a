#include "server/order.h"
#include "base/percent.h"
#include "base/text.h"
#include "conf/conf.h"

#include <stdio.h>
#include <stdlib.h>

void order_print(struct order *o, const char *fmt, ...)
{
    size_t n = strlen(o->text);
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(o->text + n, sizeof o->text - n, fmt, ap);
    va_end(ap);
}

void order_fail(struct order *o, int status, const char *fmt, ...)
{
    if (!order_ok(o)) return;
    va_list ap;
    va_start(ap, fmt);
    o->status = status;
    vsnprintf(o->text, sizeof o->text, fmt, ap);
    va_end(ap);
    order_print(o, "\n");
}

static bool parameter_find(const struct order *o, const char *name, struct slice *value)
{
    for (struct slice rest = slice_cstr(o->query); rest.n;) {
        *value = text_take_until(&rest, '&');
        if (slice_eq_cstr(text_take_until(value, '='), name)) return true;
    }
    return false;
}

bool order_has(const struct order *o, const char *name)
{
    struct slice value;
    return parameter_find(o, name, &value);
}

const char *order_text(struct order *o, struct arena *a, const char *name, const char *fallback)
{
    struct slice value;
    if (!parameter_find(o, name, &value)) {
        if (!fallback) order_fail(o, 400, "the parameter %s is required", name);
        return fallback ? fallback : "";
    }
    char *text = arena_strndup(a, value.n ? (const char *)value.p : "", value.n);
    for (char *plus = text; (plus = strchr(plus, '+')) != NULL;) *plus = ' ';
    char *decoded = percent_decoded(text, value.n, '/');
    text = arena_strndup(a, decoded, strlen(decoded));
    free(decoded);
    return text;
}

int64_t order_number(struct order *o, const char *name, const char *fallback, int64_t min, int64_t max)
{
    struct arena a;
    int64_t n = min;
    arena_init(&a);
    if (conf_int_parse(slice_cstr(order_text(o, &a, name, fallback)), min, max, &n))
        order_fail(o, 400, "%s must be a number from %lld to %lld", name, (long long)min, (long long)max);
    arena_fini(&a);
    return n;
}
