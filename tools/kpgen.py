#!/usr/bin/env python3
"""Makes the C codecs from the schemas: kpgen.py PROTO_DIR OUT_DIR. proto/README.md describes the language.

Each schema file X.kp becomes X.h and X.c; kp_api.h and kp_api.c hold the tables over all of them. A file whose text
did not change is left alone, so that make compiles only what a schema change touched.
"""
import os
import sys

from kpgen_codec import Codec, Out
from kpgen_errors import error_response
from kpgen_schema import LISTENERS, LOGS, Schema, SchemaError, snake

WARNING = '/* Made by tools/kpgen.py from {}; change that, not this. */'


def emit_schema(schema, files):
    h, c = Out(), Out()
    source = f'proto/{os.path.basename(os.path.dirname(schema.path))}/{schema.base}.kp'
    guard = f'KP_{schema.base.upper()}_H'
    h(WARNING.format(source))
    h(f'#ifndef {guard}')
    h(f'#define {guard}')
    h()
    h('#include "kp/kp.h"')
    c(WARNING.format(source))
    c(f'#include "kp/{schema.base}.h"')
    for m in schema.messages:
        codec = Codec(schema, m)
        codec.header(h)
        codec.source(c)
    if 'refusable' in schema.options:
        error_response(schema, h, c)
    h()
    h('#endif')
    files[schema.base + '.h'] = h.text()
    files[schema.base + '.c'] = c.text()


API_H = '''\
/* Made by tools/kpgen.py from proto/; change that, not this. The tables over all APIs and stored records. */
#ifndef KP_API_H
#define KP_API_H

#include "kp/kp.h"

enum kp_api_key {
%(keys)s
};

/* Listeners that answer an API. */
#define KP_ON_BROKER 1u
#define KP_ON_CONTROLLER 2u

struct kp_api {
    int16_t key;
    int16_t version_min, version_max; /* valid requests, unstable versions included */
    int16_t version_max_stable;
    int16_t advertise_min; /* what ApiVersions announces: version_min, except where old clients need to see more */
    int16_t flexible_since; /* INT16_MAX: never */
    uint8_t on;             /* KP_ON_*; 0: no listener, only inside a broker */
    bool cluster_action;    /* between brokers only: needs ClusterAction on the cluster */
    bool forwardable;       /* a broker forwards it to the active controller */
    const char *name;
    const struct kp_message *request, *response;
};
extern const struct kp_api kp_apis[]; /* ascending keys */
#define KP_APIS_N %(apis_n)d
#define KP_API_KEY_MAX %(key_max)d
/* moldau's own APIs (proto/moldau) have keys from here on. They are not among kp_apis. */
#define KP_API_OWN_FIRST %(own_first)d

/* NULL if there is none of this key. */
const struct kp_api *kp_api_find(int16_t key);
bool kp_api_supports(const struct kp_api *api, int16_t version);
/* 2 in flexible versions, else 1. */
int16_t kp_request_header_version(const struct kp_api *api, int16_t version);
/* 1 in flexible versions, else 0; always 0 for ApiVersions. */
int16_t kp_response_header_version(const struct kp_api *api, int16_t version);
/* The message as JSON; in is what the request's or response's read filled. The key must exist. */
void kp_request_print(struct strbuf *b, int16_t key, int16_t version, const void *in);
void kp_response_print(struct strbuf *b, int16_t key, int16_t version, const void *in);

/* The logs that store records of our schemas. */
enum kp_log {
%(logs)s
};
struct kp_record {
    int16_t type;
    const char *name;
    const struct kp_message *key; /* NULL in KP_LOG_METADATA and KP_LOG_REMOTE */
    const struct kp_message *value;
};
/* NULL if the log has no records of this type. */
const struct kp_record *kp_record_find(enum kp_log log, int16_t type);

/* Every message there is, NULL at the end. */
extern const struct kp_message *const kp_messages[];

#endif
'''

API_C = '''\
/* Made by tools/kpgen.py from proto/; change that, not this. */
#include "kp/kp_api.h"

%(includes)s

const struct kp_api kp_apis[] = {
%(apis)s
};
_Static_assert(NELEMS(kp_apis) == KP_APIS_N, "one row an API");

static const struct kp_api own_apis[] = {
%(own_apis)s
};

static const uint8_t api_rows[KP_API_KEY_MAX + 1] = {
%(rows)s
};

const struct kp_api *kp_api_find(int16_t key)
{
    for (size_t i = 0; key >= KP_API_OWN_FIRST && i < NELEMS(own_apis); i++)
        if (own_apis[i].key == key) return &own_apis[i];
    if (key < 0 || key > KP_API_KEY_MAX || api_rows[key] == 0) return NULL;
    return &kp_apis[api_rows[key] - 1];
}

bool kp_api_supports(const struct kp_api *api, int16_t version)
{
    return version >= api->version_min && version <= api->version_max;
}

int16_t kp_request_header_version(const struct kp_api *api, int16_t version)
{
    return version >= api->flexible_since ? 2 : 1;
}

int16_t kp_response_header_version(const struct kp_api *api, int16_t version)
{
    return version >= api->flexible_since && api->key != KP_API_API_VERSIONS ? 1 : 0;
}

void kp_request_print(struct strbuf *b, int16_t key, int16_t version, const void *in)
{
    const struct kp_api *api = kp_api_find(key);
    ASSERT(api);
    kp_print(b, version, api->request->shape, in);
}

void kp_response_print(struct strbuf *b, int16_t key, int16_t version, const void *in)
{
    const struct kp_api *api = kp_api_find(key);
    ASSERT(api);
    kp_print(b, version, api->response->shape, in);
}

%(records)s
static const struct {
    const struct kp_record *rows;
    size_t n;
} logs[] = {
%(log_rows)s
};

const struct kp_record *kp_record_find(enum kp_log log, int16_t type)
{
    for (size_t i = 0; i < logs[log].n; i++)
        if (logs[log].rows[i].type == type) return &logs[log].rows[i];
    return NULL;
}

const struct kp_message *const kp_messages[] = {
%(messages)s
    NULL,
};
'''


OWN_FIRST = 10000


def emit_api(schemas, files):
    apis = sorted((s for s in schemas if s.kind == 'api'), key=lambda s: s.key)
    rows = []
    for s in apis:
        q = s.messages[0]
        stable = q.unstable - 1 if q.unstable is not None else q.versions[1]
        rows.append(
            f'    {{.key = {s.key}, .name = "{s.name}", .version_min = {q.versions[0]}, .version_max = {q.versions[1]},\n'
            f'     .version_max_stable = {stable}, .advertise_min = {(s.advertise or q.versions)[0]},\n'
            f'     .flexible_since = {q.flexible[0] if q.flexible else "INT16_MAX"}, '
            f'.on = {" | ".join(LISTENERS[w] for w in s.on) or 0},\n'
            f'     .cluster_action = {str("cluster-action" in s.options).lower()}, '
            f'.forwardable = {str("forwardable" in s.options).lower()},\n'
            f'     .request = &kp_{s.messages[0].c}_message, .response = &kp_{s.messages[1].c}_message}},')
    kafka = [s for s in apis if s.key < OWN_FIRST]
    records, log_rows = [], []
    for log in LOGS:
        of_log = sorted((s for s in schemas if s.log == log), key=lambda s: s.key)
        if not of_log:
            continue
        records.append(f'static const struct kp_record {log}_records[] = {{')
        for s in of_log:
            by_kind = {m.kind: f'&kp_{m.c}_message' for m in s.messages}
            records.append(f'    {{{s.key}, "{s.name}", {by_kind.get("key", "NULL")}, {by_kind["value"]}}},')
        records.append('};')
        log_rows.append(f'    [KP_LOG_{log.upper()}] = {{{log}_records, NELEMS({log}_records)}},')
        files[f'{log}_records.h'] = (
            f'{WARNING.format("proto/" + log)}\n#ifndef KP_{log.upper()}_RECORDS_H\n#define KP_{log.upper()}_RECORDS_H\n\n'
            + ''.join(f'#include "kp/{s.base}.h"\n' for s in of_log) + '\n#endif\n')
    files['kp_api.h'] = API_H % {
        'keys': '\n'.join(f'    KP_API_{snake(s.name).upper()} = {s.key},' for s in apis),
        'apis_n': len(kafka),
        'key_max': kafka[-1].key if kafka else 0,
        'own_first': OWN_FIRST,
        'logs': '\n'.join(f'    KP_LOG_{log.upper()},' for log in LOGS),
    }
    files['kp_api.c'] = API_C % {
        'includes': '\n'.join(f'#include "kp/{s.base}.h"' for s in schemas),
        'apis': '\n'.join(rows[:len(kafka)]),
        'own_apis': '\n'.join(rows[len(kafka):]),
        'rows': '\n'.join(f'    [{s.key}] = {i + 1},' for i, s in enumerate(kafka)),
        'records': '\n'.join(records),
        'log_rows': '\n'.join(log_rows),
        'messages': '\n'.join(f'    &kp_{m.c}_message,' for s in sorted(schemas, key=lambda s: s in apis[len(kafka):])
                              for m in s.messages),
    }


def main():
    proto, out = sys.argv[1:3]
    paths = sorted(os.path.join(d, f) for d, _, fs in os.walk(proto) for f in fs if f.endswith('.kp'))
    try:
        schemas = [Schema(p) for p in paths]
        files = {}
        for s in schemas:
            if s.base + '.h' in files:
                raise SchemaError(f'{s.path}: another schema file has this name')
            emit_schema(s, files)
        emit_api(schemas, files)
    except SchemaError as e:
        sys.exit(f'kpgen: {e}')
    os.makedirs(out, exist_ok=True)
    for name in os.listdir(out):
        if name.endswith(('.c', '.h')) and name not in files:
            os.remove(os.path.join(out, name))
    for name, text in files.items():
        path = os.path.join(out, name)
        try:
            with open(path) as f:
                if f.read() == text:
                    continue
        except FileNotFoundError:
            pass
        with open(path, 'w') as f:
            f.write(text)


if __name__ == '__main__':
    main()
