#include "output/table.h"
#include "output/lines.h"
#include "base/strbuf.h"

#include <stdio.h>
#include <stdlib.h>

struct table table_of(const char *const *titles, int n)
{
    struct table t = {.columns = n};
    for (int i = 0; i < n; i++) table_cell(&t, "%s", titles[i]);
    return t;
}

void table_cell(struct table *t, const char *fmt, ...)
{
    struct strbuf b;
    va_list ap;
    strbuf_init(&b);
    va_start(ap, fmt);
    strbuf_vprintf(&b, fmt, ap);
    va_end(ap);
    t->cells = xrealloc(t->cells, (size_t)(t->n + 1) * sizeof *t->cells);
    struct slice shown = tool_shown(slice_of(strbuf_cstr(&b), b.n));
    t->cells[t->n++] = xstrndup(shown.p, shown.n);
    strbuf_fini(&b);
}

void table_print(struct table *t)
{
    size_t *widths = xcalloc((size_t)t->columns, sizeof *widths);
    for (int i = 0; i < t->n; i++)
        widths[i % t->columns] = max_size(widths[i % t->columns], strlen(t->cells[i]));
    for (int i = 0; i < t->n; i++)
        printf("%-*s\t%s", (int)widths[i % t->columns], t->cells[i], (i + 1) % t->columns ? "" : "\n");
    free(widths);
    for (int i = 0; i < t->n; i++) free(t->cells[i]);
    free(t->cells);
}
