#include "output/lines.h"
#include "base/arena.h"
#include "base/text.h"

#include <stdio.h>
#include <unistd.h>

void tool_vline(const char *fmt, va_list ap)
{
    struct strbuf text = {0}, shown = {0};
    strbuf_vprintf(&text, fmt, ap);
    text_add_printable(&shown, strbuf_slice(&text));
    strbuf_add_char(&shown, '\n');
    fwrite(shown.s, 1, shown.n, stdout);
    strbuf_fini(&text);
    strbuf_fini(&shown);
}
struct slice tool_shown(struct slice name)
{
    static struct arena escaped; /* lives as long as the process: there are few such names */
    struct strbuf shown = {0};
    if (!isatty(STDOUT_FILENO)) return name;
    text_add_printable(&shown, name);
    if (shown.n != name.n || (name.n && memcmp(shown.s, name.p, name.n) != 0))
        name = arena_slice_dup(&escaped, strbuf_slice(&shown));
    strbuf_fini(&shown);
    return name;
}
void tool_line(const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    tool_vline(fmt, ap);
    va_end(ap);
}
