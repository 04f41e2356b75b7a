/* Values as the place needs them where they land: in a string of JSON, a URL, a form or a mail. */
#include "lag/template_int.h"

#include <strings.h>

enum tv_whose tv_whose(const struct tv *v)
{
    if (v->type == TV_TEXT) return v->whose;
    return v->type < TV_LIST ? TV_TEMPLATES : TV_CLIENTS;
}

/* A body is JSON if it begins so; in a form that may be the value of a field. */
void tv_place_follow(struct tv_place *p, struct slice text)
{
    if (p->kind != LAG_PLACE_BODY && p->kind != LAG_PLACE_FORM) return;
    for (size_t i = 0; i < text.n; i++) {
        char c = (char)text.p[i];
        if (!p->begun) {
            if (c == ' ' || c == '\t' || c == '\r' || c == '\n') continue;
            p->json = c == '{' || c == '[';
            p->begun = true;
        } else if (p->kind == LAG_PLACE_FORM && !p->in_string && (c == '=' || c == '&')) {
            p->begun = p->json = false;
        } else if (p->behind_backslash) p->behind_backslash = false;
        else if (c == '\\') p->behind_backslash = p->in_string;
        else if (c == '"' && p->json) p->in_string = !p->in_string;
    }
}
unsigned tv_place_escape(const struct tv_place *p)
{
    if (p->kind == LAG_PLACE_MAIL) return TV_MAIL;
    bool url = p->kind == LAG_PLACE_URL || p->kind == LAG_PLACE_FORM;
    return (p->in_string ? TV_JSON : 0u) | (url ? TV_URL : 0u);
}

/* Settings may have been written for the place already. */
static bool fits_json(struct slice s)
{
    for (size_t i = 0; i < s.n; i++) {
        if (s.p[i] == '"' || s.p[i] < ' ') return false;
        if (s.p[i] == '\\' && (++i == s.n || !strchr("\"\\/bfnrtu", s.p[i]))) return false;
    }
    return true;
}
static void add_json_inside(struct strbuf *b, struct slice s)
{
    struct strbuf quoted = {0};
    strbuf_add_json(&quoted, s);
    strbuf_add(b, quoted.s + 1, quoted.n - 2);
    strbuf_fini(&quoted);
}
/* RFC 3986: a client's text has none of the characters that part a URL, a setting may. `.` and `..` would
 * lead elsewhere as they are. */
static void add_url(struct strbuf *b, struct slice s, enum tv_whose whose)
{
    static const char parts[] = ":/?#[]@!$&'()*+,;=%";
    bool dots = whose == TV_CLIENTS && (slice_eq_cstr(s, ".") || slice_eq_cstr(s, ".."));
    for (size_t i = 0; i < s.n; i++) {
        uint8_t c = s.p[i];
        bool plain = (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') ||
                     (c && strchr("-_.~", c) && !dots) || (c && whose != TV_CLIENTS && strchr(parts, c));
        if (plain) strbuf_add_char(b, (char)c);
        else strbuf_printf(b, "%%%02X", c);
    }
}
/* No name makes a line of its own, or a header of its line. */
static void add_mail(struct strbuf *b, struct slice s)
{
    static const char *const headers[] = {"Subject:", "Content-Type:", "MIME-version:"};
    bool line = !b->n || b->s[b->n - 1] == '\n';
    for (size_t i = 0; line && i < NELEMS(headers); i++)
        if (s.n >= strlen(headers[i]) && strncasecmp((const char *)s.p, headers[i], strlen(headers[i])) == 0)
            strbuf_add_char(b, ' ');
    for (size_t i = 0; i < s.n; i++) strbuf_add_char(b, s.p[i] < ' ' || s.p[i] == 0x7F ? ' ' : (char)s.p[i]);
}

void tv_print_escaped(unsigned how, struct strbuf *b, const struct tv *v, bool inside)
{
    enum tv_whose whose = tv_whose(v);
    struct strbuf plain = {0}, json = {0};
    if (inside) tv_print_inside(&plain, v);
    else tv_print(&plain, v);
    struct slice s = strbuf_slice(&plain);
    if (how & TV_JSON && (whose == TV_CLIENTS || (whose == TV_OWNERS && !fits_json(s)))) {
        add_json_inside(&json, s);
        s = strbuf_slice(&json);
    }
    if (how & TV_URL) add_url(b, s, whose);
    else if (how & TV_MAIL && whose == TV_CLIENTS) add_mail(b, s);
    else strbuf_add_slice(b, s);
    strbuf_fini(&plain);
    strbuf_fini(&json);
}
