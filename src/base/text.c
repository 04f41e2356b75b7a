#include "base/text.h"
#include "base/err.h"

#include <ctype.h>
#include <errno.h>
#include <iconv.h>
#include <strings.h>

size_t utf8_len(const uint8_t *p, size_t n)
{
    if (p[0] < 0x80) return 1;
    size_t want = p[0] >= 0xf0 && p[0] <= 0xf4 ? 4 : p[0] >= 0xe0 ? 3 : p[0] >= 0xc2 ? 2 : 0;
    if (p[0] > 0xf4 || want == 0 || want > n) return 0;
    for (size_t i = 1; i < want; i++)
        if ((p[i] & 0xc0) != 0x80) return 0;
    if (p[0] == 0xe0 && p[1] < 0xa0) return 0;
    if (p[0] == 0xed && p[1] > 0x9f) return 0;
    if (p[0] == 0xf0 && p[1] < 0x90) return 0;
    if (p[0] == 0xf4 && p[1] > 0x8f) return 0;
    return want;
}

void utf8_add(struct strbuf *out, uint32_t c)
{
    if (c < 0x80) {
        strbuf_add_char(out, (char)c);
        return;
    }
    int more = c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;
    strbuf_add_char(out, (char)((0xf00 >> (more + 1)) | (c >> (6 * more))));
    while (more--) strbuf_add_char(out, (char)(0x80 | ((c >> (6 * more)) & 0x3f)));
}

static bool word_is_ascii(const uint8_t *p)
{
    uint64_t word;
    memcpy(&word, p, sizeof word);
    return !(word & UINT64_MAX / 0xff * 0x80);
}

bool text_is_utf8(struct slice text, int *line)
{
    size_t at = 0;
    for (size_t n = 1; n && at < text.n; at += n)
        n = text.n - at >= 8 && word_is_ascii(text.p + at) ? 8 : utf8_len(text.p + at, text.n - at);
    if (at == text.n) return true;
    if (line) *line = 1;
    for (size_t i = 0; line && i < at; i++) *line += text.p[i] == '\n';
    return false;
}

struct slice text_skip_mark(struct slice file)
{
    bool marked = file.n >= 3 && memcmp(file.p, "\xef\xbb\xbf", 3) == 0;
    return marked ? slice_of(file.p + 3, file.n - 3) : file;
}

const char *text_marked_encoding(struct slice file)
{
    static const struct {
        const char *mark, *encoding;
        size_t n;
    } marks[] = {{"\xff\xfe\0\0", "UTF-32", 4},
                 {"\0\0\xfe\xff", "UTF-32", 4},
                 {"\xff\xfe", "UTF-16", 2},
                 {"\xfe\xff", "UTF-16", 2}};
    for (size_t i = 0; i < NELEMS(marks); i++)
        if (file.n >= marks[i].n && memcmp(file.p, marks[i].mark, marks[i].n) == 0) return marks[i].encoding;
    return NULL;
}

/* Returns false if the encoding is unknown. *left gets the number of bytes from the first wrong one on. */
static bool convert(struct slice file, const char *from, struct strbuf *out, size_t *left)
{
    iconv_t converter = iconv_open("UTF-8", from);
    if ((intptr_t)converter == -1) return false;

    char piece[16384], *in = (char *)(uintptr_t)file.p;
    size_t start = out->n;
    *left = file.n;
    for (bool more = *left; more;) {
        char *to = piece;
        size_t room = sizeof piece;
        more = iconv(converter, &in, left, &to, &room) == (size_t)-1 && errno == E2BIG;
        /* Some decoders hold a character back, in case an accent follows. */
        if (!more && !*left) more = iconv(converter, NULL, NULL, &to, &room) == (size_t)-1 && errno == E2BIG;
        struct slice text = slice_of(piece, sizeof piece - room);
        strbuf_add_slice(out, out->n == start ? text_skip_mark(text) : text);
    }
    iconv_close(converter);
    return true;
}

int text_decode_in_place(struct slice file, const char *encoding, struct strbuf *converted, struct slice *out,
                         struct strbuf *why)
{
    bool is_marked = text_marked_encoding(file) || text_skip_mark(file).n < file.n;
    const char *from = encoding && !is_marked ? encoding : text_marked_encoding(file);
    if (encoding && is_marked && strncasecmp(encoding, "UTF", 3) != 0) {
        strbuf_printf(why, "1: the file has a byte-order mark, so it is not %s; name no encoding", encoding);
        return ERR_FORMAT;
    }
    size_t start = converted->n, left = 0;
    if (from && !convert(file, from, converted, &left)) {
        strbuf_printf(why, "1: this system cannot read the encoding %s; save the file as UTF-8", from);
        return ERR_FORMAT;
    }

    /* UTF-16 without a mark is often valid UTF-8, with a zero byte beside each letter. */
    struct slice text = *out = from || !file.n
                                   ? slice_of(strbuf_cstr(converted) + start, converted->n - start)
                                   : text_skip_mark(file);
    const uint8_t *zero = from ? NULL : memchr(text.p, 0, text.n);
    int line = 0; /* iconv lets sequences beyond U+10FFFF pass */
    if (!zero && !left && text_is_utf8(text, &line)) return 0;
    strbuf_printf(why, "%d: ", line ? line : text_place(text, zero ? (size_t)(zero - text.p) : text.n).line);
    if (zero) strbuf_add_cstr(why, "the file has a zero byte, as in UTF-16; save it as UTF-8");
    else strbuf_printf(why, "the file is not %s; save it as UTF-8", from ? from : "UTF-8");
    return ERR_FORMAT;
}

int text_decode(struct slice file, const char *encoding, struct strbuf *out, struct strbuf *why)
{
    struct slice text = {0};
    size_t start = out->n;
    int rc = text_decode_in_place(file, encoding, out, &text, why);
    if (out->n == start) strbuf_add_slice(out, text);
    return rc;
}

int text_decode_file(struct slice file, struct strbuf *out, struct strbuf *why)
{
    struct strbuf problem = {0};
    int rc = text_decode(file, NULL, out, &problem);
    if (rc) strbuf_printf(why, "line %s", strbuf_cstr(&problem));
    strbuf_fini(&problem);
    return rc;
}

void text_add_printable(struct strbuf *out, struct slice text)
{
    for (size_t i = 0, n; i < text.n; i += max_size(n, 1)) {
        const uint8_t *c = text.p + i;
        n = utf8_len(c, text.n - i);
        bool control = *c < ' ' || *c == 0x7f || (*c == 0xc2 && n == 2 && c[1] < 0xa0);
        if (n && !control) strbuf_add(out, c, n);
        else strbuf_add_char(out, '?');
    }
}

size_t text_space_bytes(struct slice text)
{
    static const char *const spaces[] = {" ",      "\t",     "\r",     "\n",     "\u00a0", "\u2002",
                                         "\u2003", "\u2009", "\u200b", "\u202f", "\u3000"};
    for (size_t i = 0; i < NELEMS(spaces); i++) {
        size_t n = strlen(spaces[i]);
        if (text.n >= n && memcmp(text.p, spaces[i], n) == 0) return n;
    }
    return 0;
}

bool text_i64(struct slice s, int64_t *out)
{
    bool negative = s.n && s.p[0] == '-';
    int64_t v = 0; /* below zero, where there is room for one number more */
    if (negative || (s.n && s.p[0] == '+')) s = slice_of(s.p + 1, s.n - 1);
    for (size_t i = 0; i < s.n; i++) {
        int digit = s.p[i] - '0';
        if (digit < 0 || digit > 9 || __builtin_mul_overflow(v, (int64_t)10, &v) ||
            __builtin_sub_overflow(v, (int64_t)digit, &v))
            return false;
    }
    if (!s.n || (!negative && v == INT64_MIN)) return false;
    *out = negative ? v : -v;
    return true;
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

int64_t text_i64_or(const char *text, int64_t otherwise)
{
    int64_t n;
    return text_i64(slice_cstr(text), &n) ? n : otherwise;
}

int64_t text_take_i64(const char **at, int64_t otherwise)
{
    const char *start = *at;
    int64_t n;
    while (is_blank((uint8_t)*start)) start++;
    const char *end = start + (*start == '-' || *start == '+');
    while (*end >= '0' && *end <= '9') end++;
    if (!text_i64(slice_of(start, (size_t)(end - start)), &n)) return otherwise;
    *at = end;
    return n;
}

bool text_take_name(struct slice *list, struct slice *out)
{
    while (list->n) {
        const uint8_t *p = list->p, *comma = memchr(p, ',', list->n), *end = comma ? comma : p + list->n;
        size_t taken = (size_t)(end - p) + (comma != NULL);
        *list = slice_of(p + taken, list->n - taken);
        while (p < end && is_blank(*p)) p++;
        while (end > p && is_blank(end[-1])) end--;
        if (p == end) continue;
        *out = slice_of(p, (size_t)(end - p));
        return true;
    }
    return false;
}

struct text_place text_place(struct slice text, size_t at)
{
    struct text_place x = {1, 1};
    for (size_t i = 0; i < text.n && i < at; i++)
        if (text.p[i] == '\n' || (text.p[i] == '\r' && i + 1 < text.n && text.p[i + 1] != '\n'))
            x = (struct text_place){x.line + 1, 1};
        else x.column += (text.p[i] & 0xc0) != 0x80;
    return x;
}

const char *text_setting_split(const char *text, struct strbuf *why)
{
    size_t start = strspn(text, " \t"), end = start + strcspn(text + start, "=: \t");
    const char *eq = text + end + strspn(text + end, " \t");
    if (end > start && *eq == '=') return eq;
    strbuf_printf(why, "%.*s: write it as name=value", (int)end, text);
    return NULL;
}

static bool text_names_secret(const char *text)
{
    static const char *const words[] = {"password", "secret",    "jaas",         "token",  "hmac",
                                        "scram",    "user.info", "keystore.key", "key.pem"};
    for (size_t i = 0; i < NELEMS(words); i++)
        if (strcasestr(text, words[i])) return true;
    return false;
}

void text_add_argument(struct strbuf *out, char *const *argv, int i)
{
    const char *word = argv[i];
    size_t n = strcspn(word, "=: \t");
    if (word[0] != '-' && i > 0 && text_names_secret(argv[i - 1])) n = 0;
    else if (!text_names_secret(word)) n = strlen(word);
    strbuf_printf(out, "%.*s%s", (int)n, word, word[n] ? "..." : "");
}

void text_add_shell_word(struct strbuf *out, struct slice word)
{
    bool plain = word.n, control = false;
    for (size_t i = 0; i < word.n; i++) {
        plain &= isalnum(word.p[i]) || strchr("-_.,:/@+", word.p[i]) || (i && word.p[i] == '=');
        control |= iscntrl(word.p[i]) != 0; /* pasted as it is, it could end the line */
    }
    strbuf_add_cstr(out, plain ? " " : control ? " $'" : " '");
    for (size_t i = 0; i < word.n; i++) {
        uint8_t c = word.p[i];
        if (control && (iscntrl(c) || c == '\'' || c == '\\')) strbuf_printf(out, "\\%03o", c);
        else if (c == '\'') strbuf_add_cstr(out, "'\\''");
        else strbuf_add_char(out, (char)c);
    }
    if (!plain) strbuf_add_char(out, '\'');
}

struct slice text_take_until(struct slice *in, char c)
{
    const uint8_t *end = in->n ? memchr(in->p, c, in->n) : NULL;
    size_t n = end ? (size_t)(end - in->p) : in->n, skip = end ? n + 1 : n;
    struct slice s = slice_of(in->p, n);
    in->p += skip;
    in->n -= skip;
    return s;
}
