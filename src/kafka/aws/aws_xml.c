#include "aws/aws_xml.h"

#include <expat.h>
#include <limits.h>

struct walk {
    XML_Parser parser;
    aws_xml_cb *cb;
    void *arg;
    int depth;
    struct strbuf text;
};

static void element_begin_cb(void *arg, const char *name, const char **attributes)
{
    struct walk *w = arg;
    (void)name, (void)attributes;
    w->depth++;
    strbuf_reset(&w->text);
}

static void element_end_cb(void *arg, const char *name)
{
    struct walk *w = arg;
    w->cb(w->arg, &(struct aws_xml_element){name, --w->depth, strbuf_slice(&w->text)});
    strbuf_reset(&w->text);
}

static void text_cb(void *arg, const char *text, int n)
{
    strbuf_add(&((struct walk *)arg)->text, text, (size_t)n);
}

static void doctype_cb(void *arg, const char *name, const char *system_id, const char *public_id,
                       int has_subset)
{
    (void)name, (void)system_id, (void)public_id, (void)has_subset;
    XML_StopParser(((struct walk *)arg)->parser, XML_FALSE);
}

bool aws_xml_walk(struct slice xml, aws_xml_cb *cb, void *arg)
{
    struct walk w = {.parser = XML_ParserCreate(NULL), .cb = cb, .arg = arg};
    if (!w.parser) return false;
    XML_SetUserData(w.parser, &w);
    XML_SetElementHandler(w.parser, element_begin_cb, element_end_cb);
    XML_SetCharacterDataHandler(w.parser, text_cb);
    XML_SetStartDoctypeDeclHandler(w.parser, doctype_cb);

    bool well = xml.n && xml.n <= INT_MAX &&
                XML_Parse(w.parser, (const char *)xml.p, (int)xml.n, XML_TRUE) == XML_STATUS_OK;
    XML_ParserFree(w.parser);
    strbuf_fini(&w.text);
    return well;
}

struct search {
    const char *name;
    struct strbuf *out;
    bool found;
};

static void search_cb(void *arg, const struct aws_xml_element *e)
{
    struct search *s = arg;
    if (s->found || strcmp(e->name, s->name) != 0) return;
    s->found = true;
    strbuf_add_slice(s->out, e->text);
}

bool aws_xml_text(struct slice xml, const char *name, struct strbuf *out)
{
    struct search s = {.name = name, .out = out};
    strbuf_reset(out);
    (void)!aws_xml_walk(xml, search_cb, &s);
    return s.found;
}
