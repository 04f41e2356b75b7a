/* Protobuf without a schema, as JSON whose keys are field numbers: {"1":150,"2":["a","b"]}. */
#ifndef MOLDAU_SCHEMA_PROTOBUF_RAW_H
#define MOLDAU_SCHEMA_PROTOBUF_RAW_H

#include "base/strbuf.h"

/* Appends the JSON if the bytes are a message with at least one field. Otherwise returns false and appends
 * nothing. */
bool protobuf_raw_to_json(struct slice bytes, struct strbuf *json);

#endif
