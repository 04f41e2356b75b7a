/* The XML of AWS's responses, as Expat reads it. The elements that matter have only text. */
#ifndef MOLDAU_AWS_XML_H
#define MOLDAU_AWS_XML_H

#include "base/strbuf.h"

struct aws_xml_element {
    const char *name;
    int depth;         /* 0 for the document's */
    struct slice text; /* zero-terminated; only that behind its last child, if it has any */
};
typedef void aws_xml_cb(void *arg, const struct aws_xml_element *e);
/* Calls back at the end of each element. Returns false if the document is not well-formed, or declares a
 * type, which could define entities. */
bool aws_xml_walk(struct slice xml, aws_xml_cb *cb, void *arg) MUST_USE;
/* Replaces out with the text of the first such element, even if the document breaks off behind it. Returns
 * false if there is none. */
bool aws_xml_text(struct slice xml, const char *name, struct strbuf *out);

#endif
