"""Requests and answers of any version as dictionaries, made from the schemas (proto/api). Standard library only."""
import struct

import schema_requests
from schema_requests import FORMS, uvarint, within
from wire import Reader, Wire

SCHEMAS = schema_requests.schemas()
OWN_SCHEMAS = schema_requests.schemas("moldau")


class Codec:
    """A message of one version as dictionaries by field name; of the tagged fields those that are there."""

    def __init__(self, key, kind, version):
        self.message = next(m for m in (SCHEMAS.get(key) or OWN_SCHEMAS[key]).messages if m.kind == kind)
        self.version, self.flexible = version, within(version, self.message.flexible)

    def fields(self, s):
        return [f for f in s.fields if within(self.version, f.versions)]

    def form(self, f):
        return "" if self.flexible and not f.rigid else ">h" if f.type == "string" and not f.array else ">i"

    def read_one(self, r, f):
        if f.struct is not None:
            return None if f.pointer and r.take("b") < 0 else self.read(r, f.struct)
        if f.type in FORMS:
            return r.take(FORMS[f.type][1:])
        if f.type == "uuid":
            return r.take("16s")
        form = self.form(f) if not f.array else "" if self.flexible else ">h"
        n = r.take(form[1:]) if form else r.uvarint() - 1
        return None if n < 0 else r.take("%ds" % n)

    def read_field(self, r, f):
        if not f.array:
            return self.read_one(r, f)
        form = self.form(f)
        n = r.take(form[1:]) if form else r.uvarint() - 1
        return None if n < 0 else [self.read_one(r, f) for _ in range(n)]

    def read(self, r, s=None):
        fields = self.fields(s or self.message.root)
        out = {f.name: self.read_field(r, f) for f in fields if f.tag is None}
        for _ in range(r.uvarint() if self.flexible else 0):
            tag, n = r.uvarint(), r.uvarint()
            out.update({f.name: self.read_field(Reader(r.data[r.at:r.at + n]), f) for f in fields if f.tag == tag})
            r.at += n
        return out

    def size(self, form, n):
        return struct.pack(form, n) if form else uvarint(n + 1)

    def write_one(self, f, v):
        if f.struct is not None and f.pointer:
            return b"\xff" if v is None else b"\1" + self.write(v, f.struct)
        if f.struct is not None:
            return self.write(v, f.struct)
        if f.type in FORMS:
            return struct.pack(FORMS[f.type], v)
        if f.type == "uuid":
            return v
        form = self.form(f) if not f.array else "" if self.flexible else ">h"
        return self.size(form, -1 if v is None else len(v)) + (v or b"")

    def write_field(self, f, v):
        if not f.array:
            return self.write_one(f, v)
        return self.size(self.form(f), -1 if v is None else len(v)) + b"".join(self.write_one(f, x) for x in v or ())

    def write(self, m, s=None):
        fields = self.fields(s or self.message.root)
        out = b"".join(self.write_field(f, m[f.name]) for f in fields if f.tag is None)
        if not self.flexible:
            return out
        tagged = [(f.tag, self.write_field(f, m[f.name])) for f in fields if f.tag is not None and f.name in m]
        return out + uvarint(len(tagged)) + b"".join(uvarint(t) + uvarint(len(b)) + b for t, b in sorted(tagged))

    def filled(self, m, s=None):
        """What m does not name has its default."""
        out = {}
        for f in self.fields(s or self.message.root):
            if f.name in m:
                v = m[f.name]
                out[f.name] = v if f.struct is None or v is None else [self.filled(x, f.struct) for x in v] if f.array else self.filled(v, f.struct)
            elif f.tag is None:
                number = {"true": 1, "false": 0, None: 0, "null": 0, '""': 0}
                plain = number[f.default] if f.default in number else int(float(f.default))
                null = f.default == "null" or f.array and f.nullable
                out[f.name] = None if null else [] if f.array else b"\0" * 16 if f.type == "uuid" else plain if f.type in FORMS else b""
        return out


class Asker(Wire):
    """One connection that asks anything: names of fields as in proto/api."""

    def body(self, key, version, /, **fields):
        request = Codec(key, "request", version)
        return (b"\0" if request.flexible else b"") + request.write(request.filled(fields))

    def call(self, key, version, /, **fields):
        response = Codec(key, "response", version)
        r = self.ask(key, version, self.body(key, version, **fields))
        if response.flexible and key != 18:
            r.tags()
        return response.read(r)
