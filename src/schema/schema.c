#include "schema/schema_int.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

static const struct {
    const char *name;
    schema_parse_cb *parse;
    schema_print_cb *print;
    schema_compare_cb *compare;
    schema_decode_cb *decode;
    schema_encode_cb *encode;
    schema_field_takes_cb *field_takes;
} formats[] = {
    [SCHEMA_AVRO] = {"AVRO", avro_parse, avro_print, avro_compare, avro_decode, avro_encode,
                     avro_field_takes},
    [SCHEMA_PROTOBUF] = {"PROTOBUF", proto_load, proto_print, proto_compare, proto_decode, proto_encode,
                         proto_field_takes},
    [SCHEMA_JSON] = {"JSON", jsonschema_parse, jsonschema_print, jsonschema_compare, jsonschema_decode,
                     jsonschema_encode, jsonschema_field_takes},
};

const char *schema_type_name(enum schema_type type)
{
    return formats[type].name;
}

bool schema_type_parse(const char *name, enum schema_type *out)
{
    for (size_t i = 0; i < NELEMS(formats); i++) {
        if (strcasecmp(name, formats[i].name) != 0) continue;
        *out = (enum schema_type)i;
        return true;
    }
    return false;
}

bool schema_listed(const char *list, const char *word)
{
    for (size_t n; *list; list += n + (list[n] == ' ')) {
        n = strcspn(list, " ");
        if (strncmp(list, word, n) == 0 && !word[n]) return true;
    }
    return false;
}

bool schema_is_identifier(struct slice text, bool dots)
{
    bool first = true;
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        if (!isalpha(c) && c != '_' && (first || !(isdigit(c) || (dots && c == '.')))) return false;
        first = c == '.';
    }
    return !first;
}

static int schema_read(struct schema blank, struct slice text, const struct schema_source *refs,
                       size_t refs_n, struct schema **out, struct strbuf *why)
{
    struct schema *s = xmalloc(sizeof *s);
    struct trail t;
    size_t bytes = text.n;
    *s = blank;
    s->doc.huge_numbers = true;
    trail_init(&t, why);
    for (size_t i = 0; i < refs_n; i++) bytes += refs[i].text.n;
    if (!text.n) trail_fail(&t, "the schema is empty");
    else if (bytes > SCHEMA_TEXT_BYTES_MAX) trail_fail(&t, "the schema and its references exceed 8 MiB");
    else if (formats[s->type].parse(s, text, refs, refs_n, &t) && !t.failed) {
        *out = s;
        return 0;
    }
    schema_free(s);
    return ERR_FORMAT;
}

int schema_new(enum schema_type type, struct slice text, const struct schema_source *refs, size_t refs_n,
               struct schema **out, struct strbuf *why)
{
    return schema_read((struct schema){.type = type}, text, refs, refs_n, out, why);
}

int schema_new_stored(enum schema_type type, struct slice text, const struct schema_source *refs,
                      size_t refs_n, struct schema **out, struct strbuf *why)
{
    return schema_read((struct schema){.type = type, .stored = true}, text, refs, refs_n, out, why);
}

void schema_keep_field_names(struct schema *s)
{
    s->keep_field_names = true;
}

void schema_free(struct schema *s)
{
    if (!s) return;
    if (s->type == SCHEMA_JSON && s->json) jsonschema_fini(s->json);
    jsondoc_fini(&s->doc);
    lookup_fini(&s->names);
    free(s);
}

enum schema_type schema_type_of(const struct schema *s)
{
    return s->type;
}

const char *schema_name(const struct schema *s)
{
    return s->name;
}

void schema_print(const struct schema *s, enum schema_form form, struct strbuf *out)
{
    formats[s->type].print(s, form, false, out);
}

void schema_print_identity(const struct schema *s, enum schema_form form, struct strbuf *out)
{
    formats[s->type].print(s, form, true, out);
}

bool schema_can_read(const struct schema *reader, const struct schema *writer, struct strbuf *reasons)
{
    struct strbuf limit = {0};
    struct compat c = {.reader = reader,
                       .writer = writer,
                       .reasons = reasons,
                       .trail = {.why = &limit, .follows_references = true}};
    if (reader->type == writer->type) formats[reader->type].compare(&c);
    else
        compat_fault(&c, "", "SCHEMA_TYPE_CHANGED", "%s cannot read %s", formats[reader->type].name,
                     formats[writer->type].name);
    if (c.trail.failed)
        strbuf_printf(reasons, "{errorType:'LIMIT_EXCEEDED', description:'%s'}\n", strbuf_cstr(&limit));
    strbuf_fini(&limit);
    lookup_fini(&c.memo);
    return !c.faults && !c.trail.failed;
}

unsigned schema_field_takes(const struct schema *s, const char *message, const char *name)
{
    return formats[s->type].field_takes(s, message, name);
}

enum schema_spelling decoding_spelling(const struct decoding *d)
{
    if (d->view && d->view->varies) *d->view->varies = true;
    return d->view ? d->view->spelling : SCHEMA_AS_STORED;
}

void decoding_tag(struct decoding *d, size_t start, enum schema_tag tag, const int64_t *stored)
{
    if (d->out->s[start] != '"' || decoding_spelling(d) != SCHEMA_AS_TYPED) return;
    char text[32];
    size_t content_n = d->out->n - start - 1;
    int n = stored ? snprintf(text, sizeof text, SCHEMA_TAG "%c%lld ", tag, (long long)*stored)
                   : snprintf(text, sizeof text, SCHEMA_TAG "%c ", tag);
    strbuf_add_cstr(d->out, text);
    memmove(d->out->s + start + 1 + n, d->out->s + start + 1, content_n);
    memcpy(d->out->s + start + 1, text, (size_t)n);
}

void decoding_add_real(struct decoding *d, uint64_t bits, bool single)
{
    size_t start = d->out->n;
    jsondoc_add_real(d->out, bits, single);
    decoding_tag(d, start, SCHEMA_TAG_NOT_FINITE, NULL);
}

static int schema_finish(struct trail *t, bool ok, struct strbuf *out, size_t start)
{
    if (ok && !t->failed && trail_spend(t, 0)) return 0;
    octets_truncate(out, start);
    return ERR_FORMAT;
}

int schema_decode(const struct schema *s, const struct schema_view *view, struct slice payload,
                  struct strbuf *json, struct strbuf *why)
{
    struct trail t;
    struct decoding d = {s, payload, &t, json, view};
    size_t start = json->n;
    trail_init(&t, why);
    trail_limit_output(&t, json, payload.n);
    return schema_finish(&t, formats[s->type].decode(&d), json, start);
}

int schema_encode(const struct schema *s, const char *message, struct slice json, struct strbuf *payload,
                  struct strbuf *why)
{
    return schema_encode_input(s, message, SCHEMA_INPUT_STANDARD, json, payload, why);
}

int schema_encode_input(const struct schema *s, const char *message, enum schema_input input,
                        struct slice json, struct strbuf *payload, struct strbuf *why)
{
    struct trail t;
    bool typed = input != SCHEMA_INPUT_STANDARD; /* then a huge number is checked where its field is known */
    struct jsondoc doc = {.huge_numbers = typed, .unique_keys = typed};
    struct encoding e = {s, &doc, message, &t, payload, input, false};
    size_t start = payload->n;
    trail_init(&t, why);
    trail_limit_output(&t, payload, json.n);
    json_t *value = jsondoc_read(&doc, json, false, &t);
    bool ok = value && formats[s->type].encode(&e, value);
    jsondoc_fini(&doc);
    return schema_finish(&t, ok, payload, start);
}
