/* Any bytes as MessagePack and as Protobuf without a schema: the result is JSON, or nothing. */
#include "schema/msgpack.h"
#include "schema/protobuf_raw.h"

#include <jansson.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    for (int i = 0; i < 2; i++) {
        struct strbuf json = {0};
        json_error_t error;
        bool ok = (i ? msgpack_to_json : protobuf_raw_to_json)(slice_of(data, n), &json);
        json_t *v = json_loadb(strbuf_cstr(&json), json.n,
                               JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, &error);
        ASSERT(ok ? v || json_error_code(&error) == json_error_null_byte_in_key : !json.n);
        json_decref(v);
        strbuf_fini(&json);
    }
    return 0;
}
