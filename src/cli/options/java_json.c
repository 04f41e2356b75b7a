#include "options/java_json.h"
#include "base/strbuf.h"
#include "base/text.h"
#include "os/os.h"

#include <stdio.h>
#include <stdlib.h>

#define MAPPING "com.fasterxml.jackson.databind.JsonMappingException"
#define FILE_BYTES_MAX ((size_t)64 << 20)

void java_json_expected(const char *what, const json_t *got, java_json_die die)
{
    char *text = got ? json_dumps(got, JSON_ENCODE_ANY | JSON_COMPACT) : NULL;
    struct strbuf b;
    strbuf_init(&b);
    strbuf_printf(&b, "Expected %s, received %s", what, text ? text : "");
    die(MAPPING, strbuf_cstr(&b));
}

void java_die(const char *exception, const char *why)
{
    fflush(stdout);
    fprintf(stderr, "%s\n%s: %s\n\n", why, exception, why);
    exit(1);
}

json_t *java_json_read(const char *path, bool *blank, java_json_die die)
{
    struct strbuf file, text;
    strbuf_init(&file);
    strbuf_init(&text);
    if (os_read_file(NULL, path, FILE_BYTES_MAX, &file)) {
        strbuf_printf(&text, "Unable to read file %s", path);
        die("java.io.IOException", strbuf_cstr(&text));
    }
    struct strbuf why = {0};
    strbuf_printf(&why, "%s:", path);
    if (text_decode(strbuf_slice(&file), NULL, &text, &why))
        die("java.nio.charset.MalformedInputException", strbuf_cstr(&why));
    strbuf_fini(&why);
    json_error_t e;
    *blank = text.n && strspn(strbuf_cstr(&text), " \t\r\n") == text.n;
    json_t *root =
        json_loadb(strbuf_cstr(&text), text.n, JSON_DECODE_ANY | JSON_DISABLE_EOF_CHECK | JSON_ALLOW_NUL, &e);
    /* As Java's lines about the place of an exception; the tool's own sentence has none. */
    if (!root && !*blank) fprintf(stderr, "\tat %s:%d:%d: %s\n", path, e.line, e.column, e.text);
    strbuf_fini(&text);
    strbuf_fini(&file);
    return root;
}

const json_t *java_json_maybe(const json_t *object, const char *name, java_json_die die)
{
    if (!json_is_object(object)) java_json_expected("JSON object", object, die);
    return json_object_get(object, name);
}

const json_t *java_json_field(const json_t *object, const char *name, java_json_die die)
{
    const json_t *v = java_json_maybe(object, name, die);
    char why[160];
    if (v) return v;
    snprintf(why, sizeof why, "No such field exists: `%s`", name);
    die(MAPPING, why);
}

int32_t java_json_int(const json_t *v, java_json_die die)
{
    if (!json_is_integer(v) || json_integer_value(v) < INT32_MIN || json_integer_value(v) > INT32_MAX)
        java_json_expected("`Integer` value", v, die);
    return (int32_t)json_integer_value(v);
}

struct slice java_json_string(const json_t *v, java_json_die die)
{
    if (!json_is_string(v)) java_json_expected("`String` value", v, die);
    return slice_of(json_string_value(v), json_string_length(v));
}

const json_t *java_json_array(const json_t *v, java_json_die die)
{
    if (!json_is_array(v)) java_json_expected("JSON array", v, die);
    return v;
}

void java_json_versioned(const json_t *root, java_json_die die)
{
    const json_t *version = java_json_maybe(root, "version", die);
    int32_t v = version ? java_json_int(version, die) : 1;
    char why[64];
    if (v == 1) return;
    snprintf(why, sizeof why, "Not supported version field value %d", v);
    die(JAVA_OPERATION_EXCEPTION, why);
}
