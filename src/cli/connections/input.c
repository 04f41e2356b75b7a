#include "connections/input.h"
#include "connections/rk_tool.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#define CHUNK_BYTES 65536
#define SERVE_MS 200

static bool input_fill(struct input *in)
{
    if (!in->chunk) in->chunk = xmalloc(CHUNK_BYTES);
    while (!in->rest.n && !in->ended && !rk_signal) {
        int ready = poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, SERVE_MS);
        rd_kafka_poll(in->producer, 0);
        if (ready <= 0) continue;

        ssize_t n = read(STDIN_FILENO, in->chunk, CHUNK_BYTES);
        in->failed = n < 0 && errno != EINTR && errno != EAGAIN;
        in->ended = n == 0 || in->failed;
        if (in->failed) rk_say("ERROR", "Cannot read standard input: %s", strerror(errno));
        in->newline = NULL;
        if (n > 0) in->rest = slice_of(in->chunk, (size_t)n);
    }
    return in->rest.n > 0;
}

static struct slice without_cr(struct slice line)
{
    return slice_of(line.p, line.n - (line.n && line.p[line.n - 1] == '\r'));
}

static const uint8_t *find(const uint8_t *p, const uint8_t *end, char c)
{
    const uint8_t *found = memchr(p, c, (size_t)(end - p));
    return found ? found : end;
}

bool input_next(struct input *in, struct slice *line)
{
    strbuf_reset(&in->line);
    while (input_fill(in)) {
        const uint8_t *first = in->rest.p + (in->after_cr && in->rest.p[0] == '\n');
        const uint8_t *end = in->rest.p + in->rest.n;
        if (!in->newline || in->newline < first) in->newline = find(first, end, '\n');
        const uint8_t *at = in->cr_ends_line ? find(first, in->newline, '\r') : in->newline;

        struct slice piece = slice_of(first, (size_t)(at - first));
        in->after_cr = at < end && *at == '\r';
        in->rest = at < end ? slice_of(at + 1, (size_t)(end - at - 1)) : (struct slice){0};
        if (at == end || in->line.n) strbuf_add_slice(&in->line, piece);
        if (at == end) continue;
        *line = without_cr(in->line.n ? strbuf_slice(&in->line) : piece);
        return true;
    }
    if (!in->line.n) return false;

    /* Ctrl-C also ends the program that feeds a pipe, so a signal counts even at the end of the input. */
    if (rk_signal || in->failed) {
        rk_say("WARN", "The input was interrupted; an unfinished line of %zu bytes was not sent", in->line.n);
        return false;
    }
    *line = without_cr(strbuf_slice(&in->line));
    return true;
}

void input_fini(struct input *in)
{
    free(in->chunk);
    strbuf_fini(&in->line);
}
