#include "records/mask.h"
#include "records/json_text.h"

#include <ctype.h>

#define ESCAPE_LEVELS_MAX 8

/* Protobuf's card_number is cardNumber in JSON. */
static bool names_alike(struct slice name, const char *field)
{
    for (size_t i = 0; i < name.n; i++) {
        if (name.p[i] == '_' || name.p[i] == '-') continue;
        field += strspn(field, "_-");
        if (!*field || tolower(name.p[i]) != tolower((uint8_t)*field)) return false;
        field++;
    }
    return !field[strspn(field, "_-")];
}

bool mask_names(const struct mask *m, struct slice name)
{
    for (size_t i = 0; i < m->fields_n; i++)
        if (names_alike(name, m->fields[i])) return true;
    return false;
}

static bool name_quoted_in(const struct mask *m, struct slice text)
{
    for (size_t at = 0; at < text.n; at++) {
        if (text.p[at] != '"') continue;
        size_t end = at + 1;
        while (end < text.n && text.p[end] != '"' && text.p[end] != '\\') end++;
        if (mask_names(m, slice_of(text.p + at + 1, end - at - 1))) return true;
    }
    return false;
}

/* Letters outside ASCII may be escaped, and again for each string that the JSON was put into. */
bool mask_quoted_in(const struct mask *m, struct slice text)
{
    struct strbuf held = {0};
    bool found = name_quoted_in(m, text);
    for (int i = 0; !found && i < ESCAPE_LEVELS_MAX && text.n && memmem(text.p, text.n, "\\u", 2); i++) {
        struct strbuf plainer = {0};
        json_text_unescape(&plainer, text);
        strbuf_fini(&held);
        held = plainer;
        text = strbuf_slice(&held);
        found = name_quoted_in(m, text);
    }
    strbuf_fini(&held);
    return found;
}

void mask_json(const struct mask *m, struct slice json, struct strbuf *out)
{
    struct strbuf scratch = {0};
    struct slice string, hidden;
    while (json.n) {
        const uint8_t *quote = memchr(json.p, '"', json.n);
        size_t n = quote ? (size_t)(quote - json.p) : json.n;
        strbuf_add(out, json.p, n);
        json = slice_of(json.p + n, json.n - n);
        if (!json_text_take(&json, &string)) break;
        struct slice content = json_text_content(string, &scratch);
        strbuf_add_slice(out, mask_quoted_in(m, content) ? slice_cstr("\"" MASK_TEXT "\"") : string);
        if (!json_text_is(json, ':') || !mask_names(m, content)) continue;
        strbuf_add_cstr(out, ":\"" MASK_TEXT "\"");
        json = slice_of(json.p + 1, json.n - 1);
        if (!json_text_take(&json, &hidden)) break;
    }
    strbuf_fini(&scratch);
}
