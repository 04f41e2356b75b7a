#include "base/csv.h"
#include "base/err.h"
#include "base/text.h"

void csv_init(struct csv *c, struct slice file)
{
    *c = (struct csv){.text = text_skip_mark(file), .next_line = 1, .separator = ','};
}

static int peek(const struct csv *c)
{
    return c->text.n ? c->text.p[0] : -1;
}
static bool at_line_end(const struct csv *c)
{
    return peek(c) < 0 || peek(c) == '\n' || peek(c) == '\r';
}
static void skip(struct csv *c)
{
    c->next_line += peek(c) == '\n' || (peek(c) == '\r' && c->text.n > 1 && c->text.p[1] != '\n');
    c->text = slice_of(c->text.p + 1, c->text.n - 1);
}
static void skip_blanks(struct csv *c)
{
    while (peek(c) == ' ' || (peek(c) == '\t' && c->separator != '\t')) skip(c);
}

/* Skips to the next `stop` or the end of the line, and returns the number of bytes. */
static size_t run_skip(struct csv *c, int stop)
{
    struct slice text = c->text;
    size_t n = 0;
    while (n < text.n && text.p[n] != stop && text.p[n] != '\n' && text.p[n] != '\r') n++;
    c->text = slice_of(text.p + n, text.n - n);
    return n;
}

static int quoted(struct csv *c, struct arena *a, struct slice *out)
{
    const uint8_t *from = c->text.p + 1;
    size_t n = 0;
    for (skip(c); peek(c) >= 0; skip(c), n++) {
        n += run_skip(c, '"');
        if (peek(c) < 0) break;
        if (peek(c) != '"') continue;
        skip(c);
        if (peek(c) == '"') continue;
        uint8_t *text = arena_alloc(a, n + 1);
        if (from + n + 1 == c->text.p) memcpy(text, from, n); /* no quote is doubled */
        else
            for (size_t i = 0; i < n; from += 1 + (*from == '"')) text[i++] = *from;
        *out = slice_of(text, n);
        return 0;
    }
    return ERR_FORMAT;
}

static int field(struct csv *c, struct arena *a, struct slice *out)
{
    if (peek(c) == '"') {
        if (quoted(c, a, out)) return ERR_FORMAT;
        skip_blanks(c);
        return at_line_end(c) || peek(c) == c->separator ? 0 : ERR_FORMAT;
    }
    const uint8_t *from = c->text.p;
    size_t n = run_skip(c, c->separator);
    while (n && (from[n - 1] == ' ' || from[n - 1] == '\t')) n--;
    *out = slice_of(from, n);
    return 0;
}

int csv_row(struct csv *c, struct arena *a, struct slice *fields, int max)
{
    int n = 0, rc = 0;
    const uint8_t *from = c->text.p;
    skip_blanks(c);
    while (peek(c) >= 0 && at_line_end(c)) {
        skip(c);
        from = c->text.p;
        skip_blanks(c);
    }
    c->line = c->next_line;
    c->row = slice_of(c->text.p, 0);
    while (rc == 0 && (n || peek(c) >= 0)) {
        struct slice f;
        skip_blanks(c);
        bool in_quotes = peek(c) == '"';
        rc = field(c, a, &f);
        if (n < max && rc == 0) {
            fields[n] = f;
            if (c->quoted) c->quoted[n] = in_quotes;
            if (c->padded) c->padded[n] = in_quotes ? f : slice_of(from, (size_t)(c->text.p - from));
        }
        n++;
        if (peek(c) != c->separator) break;
        skip(c);
        from = c->text.p;
    }
    while (rc && !at_line_end(c)) skip(c);
    c->row.n = (size_t)(c->text.p - c->row.p);
    return rc ? rc : n;
}
