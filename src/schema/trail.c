#include "schema/trail.h"
#include "base/text.h"

#include <stdio.h>

#define OUT_BYTES_MIN ((size_t)4 << 20)
#define OUT_BYTES_MAX ((size_t)128 << 20)
#define OUT_GROWTH_MAX 256
#define PATH_SHOWN_MAX 24

void trail_init(struct trail *t, struct strbuf *why)
{
    memset(t, 0, offsetof(struct trail, path));
    t->why = why;
}

void trail_limit_output(struct trail *t, const struct strbuf *out, size_t record_bytes)
{
    t->out = out;
    t->out_bytes_max = out->n + min_size(OUT_BYTES_MAX, OUT_BYTES_MIN + record_bytes * OUT_GROWTH_MAX);
}

bool trail_abort(struct trail *t, const char *reason)
{
    if (t->why && !t->failed) strbuf_add_cstr(t->why, reason);
    t->failed = t->exhausted = true;
    return false;
}

bool trail_spend(struct trail *t, size_t steps)
{
    t->steps += steps;
    if (t->steps > TRAIL_STEPS_MAX) return trail_abort(t, "too complex: the limit is 5 million steps");
    if (t->out && t->out->n > t->out_bytes_max)
        return trail_abort(t, "the record expands beyond the size limit");
    return !t->exhausted;
}

bool trail_spend_bytes(struct trail *t, size_t bytes)
{
    return trail_spend(t, 1 + bytes / TRAIL_BYTES_PER_STEP);
}

bool trail_enter(struct trail *t, const char *name)
{
    if (t->depth == TRAIL_LINKED_DEPTH_MAX)
        return trail_abort(t, "too long a chain of references: the limit is 4,096 levels");
    if (t->depth == SCHEMA_DEPTH_MAX && !t->follows_references)
        return trail_abort(t, "nested too deeply: the limit is 256 levels");
    if (!trail_spend(t, 1)) return false;
    if (t->depth < SCHEMA_DEPTH_MAX) t->path[t->depth].name = name;
    t->depth++;
    return true;
}

bool trail_enter_index(struct trail *t, size_t index)
{
    if (!trail_enter(t, NULL)) return false;
    if (t->depth <= SCHEMA_DEPTH_MAX) t->path[t->depth - 1].index = index;
    return true;
}

void trail_add_path(const struct trail *t, struct strbuf *out)
{
    for (int i = 0, shown = 0; i < t->depth && i < SCHEMA_DEPTH_MAX; i++) {
        const char *name = t->path[i].name;
        if (name && !*name) continue;
        strbuf_add_char(out, '/');
        if (shown++ == PATH_SHOWN_MAX) {
            strbuf_add_cstr(out, "...");
            break;
        }
        if (name) text_add_printable(out, slice_of(name, strnlen(name, 100)));
        else strbuf_printf(out, "%zu", t->path[i].index);
    }
}

bool trail_fail(struct trail *t, const char *fmt, ...)
{
    if (t->trials || t->failed) return false;
    t->failed = true;
    if (!t->why) return false;
    char text[400];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    size_t start = t->why->n;
    trail_add_path(t, t->why);
    if (t->why->n > start) strbuf_add_cstr(t->why, ": ");
    text_add_printable(t->why, slice_cstr(text));
    return false;
}
