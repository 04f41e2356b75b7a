/* The input is a byte for the format, then a schema, a second schema, a JSON record and a binary record,
 * separated by form feeds. The second schema serves as a reference and as the other side of a comparison. */
#include "base/base64.h"
#include "schema/jsondoc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static struct slice part_take(struct slice *rest)
{
    const uint8_t *end = memchr(rest->p, '\f', rest->n);
    struct slice part = slice_of(rest->p, end ? (size_t)(end - rest->p) : rest->n);
    size_t used = part.n + (end != NULL);
    *rest = slice_of(rest->p + used, rest->n - used);
    return part;
}

static struct schema *schema_try(enum schema_type type, bool stored, struct slice text,
                                 const struct schema_source *ref)
{
    struct schema *s = NULL;
    struct strbuf why = {0};
    int rc = (stored ? schema_new_stored : schema_new)(type, text, ref, ref != NULL, &s, &why);
    ASSERT(!rc == !why.n);
    strbuf_fini(&why);
    return s;
}

/* A registry must be able to load the text that it stores for a new schema. */
static void forms_check(const struct schema *s, bool stored, const struct schema_source *ref)
{
    for (enum schema_form form = SCHEMA_CANONICAL; form <= SCHEMA_SERIALIZED; form++) {
        struct strbuf text = {0};
        schema_print(s, form, &text);
        struct schema *again = schema_try(schema_type_of(s), true, strbuf_slice(&text), ref);
        ASSERT(again || stored || !text.n || form != SCHEMA_CANONICAL);
        schema_free(again);
        schema_print_identity(s, form, &text);
        strbuf_fini(&text);
    }
}

static void decode_check(const struct schema *s, struct slice payload)
{
    struct strbuf json = {0}, why = {0};
    const struct schema_view view = {0};
    json_error_t error;
    if (schema_decode(s, payload.n % 2 ? &view : NULL, payload, &json, &why)) ASSERT(why.n && !json.n);
    else {
        json_t *v =
            json_loadb(json.s, json.n, JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, &error);
        ASSERT(v || json_error_code(&error) == json_error_null_byte_in_key ||
               json_error_code(&error) == json_error_numeric_overflow);
        json_decref(v);
    }
    strbuf_fini(&json);
    strbuf_fini(&why);
}

static void schema_exercise(const struct schema *s, const struct schema *other, struct slice json,
                            struct slice bytes)
{
    struct strbuf payload = {0}, why = {0};
    for (enum schema_input input = SCHEMA_INPUT_STANDARD; input <= SCHEMA_INPUT_CELLS; input++) {
        if (schema_encode_input(s, NULL, input, json, &payload, &why)) ASSERT(why.n && !payload.n);
        else decode_check(s, strbuf_slice(&payload));
        strbuf_reset(&payload);
        strbuf_reset(&why);
    }
    (void)schema_field_takes(s, NULL, "a");
    decode_check(s, bytes);
    bool compatible = schema_can_read(s, other ? other : s, &why);
    ASSERT(compatible == !why.n);
    strbuf_fini(&payload);
    strbuf_fini(&why);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    if (!n) return 0;
    bool descriptor = (*data & 3) == 3, stored = *data & 4;
    enum schema_type type = descriptor ? SCHEMA_PROTOBUF : (enum schema_type)(*data & 3);
    struct strbuf encoded = {0};
    struct slice rest = slice_of(data + 1, n - 1);
    if (descriptor) base64_add(&encoded, rest.p, rest.n);
    struct slice text = descriptor ? strbuf_slice(&encoded) : part_take(&rest);
    const struct schema_source second = {"other", part_take(&rest)}, *ref = *data & 8 ? &second : NULL;
    struct slice json = part_take(&rest);
    struct schema *s = schema_try(type, stored, text, ref);
    if (s) {
        struct schema *other = schema_try(type, stored, second.text, NULL);
        forms_check(s, stored, ref);
        schema_exercise(s, other, json, rest);
        schema_free(other);
    }
    schema_free(s);
    strbuf_fini(&encoded);
    return 0;
}
