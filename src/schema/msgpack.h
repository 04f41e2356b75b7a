/* MessagePack as JSON. */
#ifndef MOLDAU_SCHEMA_MSGPACK_H
#define MOLDAU_SCHEMA_MSGPACK_H

#include "base/strbuf.h"

/* Appends the JSON if all the bytes are exactly one value. Otherwise returns false and appends nothing. */
bool msgpack_to_json(struct slice bytes, struct strbuf *json);

#endif
