#include "app/save.h"
#include "os/os.h"
#include "os/whole.h"

#include <stdlib.h>

static int failed(const struct save *s, const char *what, struct strbuf *why)
{
    strbuf_printf(why, "cannot %s %s: %s", what, s->path, os_why());
    return ERR_IO;
}

static int save_open_file(struct save *s, struct strbuf *why)
{
    s->fd = os_open(NULL, s->path, OS_READ | OS_WRITE | OS_CREATE | OS_APPEND);
    return s->fd < 0 ? failed(s, "open", why) : 0;
}

int save_open(struct save *s, const char *path, struct strbuf *why)
{
    s->path = xstrdup(path);
    return save_open_file(s, why);
}

int save_append(struct save *s, const struct strbuf *b, struct strbuf *why)
{
    if (!b->n) return 0;
    if (os_file_was_rotated(s->fd, s->path)) {
        if (s->fd >= 0) os_close(NULL, s->fd);
        if (save_open_file(s, why)) return ERR_IO;
    }
    return os_append_lines(s->fd, strbuf_slice(b)) ? failed(s, "write to", why) : 0;
}

void save_close(struct save *s)
{
    if (s->fd >= 0) os_close(NULL, s->fd);
    free(s->path);
    *s = (struct save){.fd = -1};
}
