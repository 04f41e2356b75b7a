/* The two XML documents that the store reads: a page of ListObjectsV2, and an error. Neither has attributes
 * or repeated nesting in the elements that matter, so they are found by their tags. */
#ifndef MOLDAU_STORE_S3_XML_H
#define MOLDAU_STORE_S3_XML_H

#include "store/store.h"

/* Replaces out with the text of the first such element. Returns false if there is none. */
bool s3_xml_text(struct slice xml, const char *name, struct strbuf *out);
/* Adds the objects to out, without the prefix `root`. Sets cursor for the next page, or empties it after the
 * last. Returns ERR_FORMAT, and leaves the cursor alone, if this is not a whole page. */
int s3_xml_page(struct slice xml, const char *root, struct store_listing *out,
                struct strbuf *cursor) MUST_USE;

#endif
