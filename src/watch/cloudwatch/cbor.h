/* CBOR (RFC 8949), as far as JSON has words for it: no bytes, no numbers beyond 63 bits and none that are not
 * finite, only texts as names. */
#ifndef MOLDAU_CLOUDWATCH_CBOR_H
#define MOLDAU_CLOUDWATCH_CBOR_H

#include "base/strbuf.h"

#include <jansson.h>

/* The one value that the bytes are; NULL: they are something else. Tags are passed over, members that are
 * null left out. */
json_t *cbor_read(struct slice in);
/* Numbers below a name for which is_time says so become times (tag 1). */
void cbor_write(json_t *v, bool (*is_time)(const char *name), struct strbuf *out);

#endif
