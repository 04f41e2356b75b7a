#include "up/up_int.h"
#include "cli/commands.h"
#include "os/blocking.h"
#include "os/child.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define LOG_TAIL_BYTES 4096 /* in which the last line is looked for */

extern char **environ;

void up_fail(const char *what)
{
    fprintf(stderr, "moldau up: %s: %s\n", what, os_why());
    exit(1);
}

void up_put(const char *dir, const char *name, const void *p, size_t n)
{
    char path[4200];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    if (os_write_file_atomic(NULL, path, p, n)) up_fail(path);
}

void up_put_text(const char *dir, const char *name, const char *fmt, ...)
{
    struct strbuf b;
    va_list ap;
    strbuf_init(&b);
    va_start(ap, fmt);
    strbuf_vprintf(&b, fmt, ap);
    va_end(ap);
    up_put(dir, name, b.s, b.n);
    explicit_bzero(b.s, b.n);
    strbuf_fini(&b);
}

void up_put_tools(const char *dir, const char *self)
{
    static const char *const tools[] = {KAFKA_SCRIPTS};
    char path[4200];
    snprintf(path, sizeof path, "%s/bin", dir);
    if (os_mkdir_p(NULL, path)) up_fail(path);
    for (size_t i = 0; i < NELEMS(tools); i++) {
        char name[64];
        snprintf(name, sizeof name, "bin/kafka-%s.sh", tools[i]);
        up_put_text(dir, name,
                    "#!/bin/sh\nexport MOLDAU_WAIT_FOR_BROKER=\"${MOLDAU_WAIT_FOR_BROKER-true}\"\nexec '%s' "
                    "%s \"$@\"\n",
                    self, tools[i]);
        snprintf(path, sizeof path, "%s/%s", dir, name);
        if (chmod(path, 0700)) up_fail(path);
    }
}

void up_random_text(char *out, size_t n, const char *letters)
{
    uint8_t bytes[64];
    size_t many = strlen(letters);
    ASSERT(n <= sizeof bytes);
    os_entropy(NULL, bytes, n);
    for (size_t i = 0; i < n; i++) out[i] = letters[bytes[i] % many];
    out[n] = 0;
}

void up_cluster_id(char out[UUID_TEXT_BYTES])
{
    struct uuid id;
    os_entropy(NULL, id.b, sizeof id.b);
    id.b[0] &= 0x7f; /* no dash in front, which would be an option */
    uuid_format(id, out);
}

int up_run_tool(char *argv[])
{
    struct os_child c;
    if (os_child_start(&c, argv, environ, true)) up_fail(argv[0]);
    os_child_close_input(&c);
    char nobodys[4096];
    for (ssize_t n; (n = os_child_read(&c, nobodys, sizeof nobodys)) > 0 || n == ERR_BUSY;)
        if (n == ERR_BUSY) os_event_wait(c.out_fd, -1);
    return os_child_ended(&c);
}

void up_open_folder(const char *dir, char out[4096])
{
    if (os_mkdir_p(NULL, dir) || !realpath(dir, out)) up_fail(dir);
    if (strpbrk(out, "'\n")) tool_usage_error("--dir must not have a quote in its name.");
    if (strchr(out, ','))
        tool_usage_error("--dir must not have a comma in its name, which would split log.dirs.");
}

void up_last_words(const char *path, char out[1024])
{
    char tail[LOG_TAIL_BYTES + 1];
    struct os_stat st;
    int fd = os_open(NULL, path, OS_READ);
    int64_t from = fd >= 0 && os_fstat(NULL, fd, &st) == 0 ? max_i64(st.size - LOG_TAIL_BYTES, 0) : 0;
    ssize_t n = fd >= 0 ? os_pread(NULL, fd, tail, LOG_TAIL_BYTES, from) : 0;
    if (fd >= 0) os_close(NULL, fd);
    while (n > 0 && (tail[n - 1] == '\n' || tail[n - 1] == '\r')) n--;
    tail[max_i64(n, 0)] = 0;
    const char *line = strrchr(tail, '\n');
    snprintf(out, 1024, "%.1000s", line ? line + 1 : tail);
}
