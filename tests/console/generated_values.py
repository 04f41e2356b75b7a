"""Makes schemas and records with fastavro, Google's protobuf and jsonschema, and decodes records with them, for values.test.

`make SEED COUNT` prints cases: a schema, its records, and for each field the rank of each record's value in the library's order.
`read` takes such cases with other records, and prints what the libraries decode."""
import base64
import datetime
import decimal
import io
import json
import math
import random
import sys
import uuid

import fastavro
import jsonschema
from google.protobuf import descriptor_pb2, descriptor_pool, duration_pb2, message_factory, timestamp_pb2, wrappers_pb2

RECORDS = 6
TEXTS = ["", "tea", "Tea", "007", "7", "10", "9", "1e3", "true", "null", 'say "hi"', "C:\\new\\", "a\nb", "Zürich", "\u20ac5", "\U0001f600", "/@5 x", "(a) or b",
         "2026-05-01", "[]", " blank ", "\x01"]
SYMBOLS = ["ZERO", "B", "A"]


def integer(r, bits, signed=True):
    low, high = (-2 ** (bits - 1), 2 ** (bits - 1) - 1) if signed else (0, 2 ** bits - 1)
    return r.choice([low, high, high - 1, 0, r.randint(low, high), r.randint(max(low, -20), 20)])


def real(r):
    return r.choice([0.0, 0.1, -2.5, 1e-30, 1e30, math.inf, -math.inf, r.uniform(-1, 1), r.uniform(-1e9, 1e9)])


def moment(r, digits, zone):
    year = r.choice([1, 1969, 1970, 2026, 9998, r.randint(1, 9998)])
    micros = r.choice([0, r.randrange(10 ** digits) * 10 ** (6 - digits)])
    return datetime.datetime(year, r.randint(1, 12), r.randint(2, 28), r.randrange(24), r.randrange(60), r.randrange(60), micros, zone)


def price(r):
    return decimal.Decimal(r.choice([0, 1, -1, r.randint(-10 ** 17, 10 ** 17)])).scaleb(-2)


def logical(base, name, **more):
    return {"type": base, "logicalType": name, **more}


# Each type has a maker of values, and says whether those have an order.
AVRO = [
    ("boolean", lambda r: r.random() < 0.5, False), ("int", lambda r: integer(r, 32), True), ("long", lambda r: integer(r, 64), True), ("float", real, True),
    ("double", real, True), ("string", lambda r: r.choice(TEXTS), True), ("bytes", lambda r: r.randbytes(r.randrange(4)), True),
    ({"type": "fixed", "size": 2}, lambda r: r.randbytes(2), True), ({"type": "enum", "symbols": SYMBOLS}, lambda r: r.choice(SYMBOLS), False),
    (logical("bytes", "decimal", precision=18, scale=2), price, True), (logical("fixed", "decimal", size=9, precision=18, scale=2), price, True),
    (logical("string", "uuid"), lambda r: uuid.UUID(int=r.getrandbits(128)), True), (logical("fixed", "uuid", size=16), lambda r: r.randbytes(8) + b"\x80" + r.randbytes(7), True),
    (logical("int", "date"), lambda r: moment(r, 0, None).date(), True), (logical("int", "time-millis"), lambda r: moment(r, 3, None).time(), True),
    (logical("long", "time-micros"), lambda r: moment(r, 6, None).time(), True),
    *[(logical("long", f"{kind}timestamp-{unit}"), lambda r, digits=digits, zone=zone: moment(r, digits, zone), True)
      for kind, zone in (("", datetime.UTC), ("local-", None)) for unit, digits in (("millis", 3), ("micros", 6))],
    (logical("long", "timestamp-nanos"), lambda r: integer(r, 64), True), ({"type": "array", "items": "long"}, lambda r: [r.randrange(3) for _ in range(r.randrange(3))], False),
]
PROTOBUF = [
    *[(f"{kind}{bits}", lambda r, bits=bits, kind=kind: integer(r, bits, kind not in ("uint", "fixed")), True)
      for kind in ("int", "uint", "sint", "fixed", "sfixed") for bits in (32, 64)],
    ("float", real, True), ("double", real, True), ("bool", lambda r: r.random() < 0.5, False), ("string", lambda r: r.choice(TEXTS), True),
    ("bytes", lambda r: r.randbytes(r.randrange(4)), False), ("E", lambda r: r.randrange(3), False),
    ("google.protobuf.Timestamp", lambda r: {"seconds": int(moment(r, 0, datetime.UTC).timestamp()), "nanos": r.choice([0, 500000000, r.randrange(10 ** 9)])}, True),
    ("google.protobuf.Duration", lambda r: {"seconds": (sign := r.choice([1, -1])) * r.choice([0, 9, 10, 10 ** 9]), "nanos": sign * r.choice([0, 1, 5 * 10 ** 8])}, True),
    ("google.protobuf.Int64Value", lambda r: {"value": integer(r, 64)}, True),
]
JSON = [
    ("integer", lambda r: r.choice([integer(r, 64), integer(r, 100)]), True), ("number", lambda r: r.choice([0, 0.1, 1e30, r.uniform(-9, 9)]), True),
    ("boolean", lambda r: r.random() < 0.5, False), ("string", lambda r: r.choice(TEXTS), False), ("array", lambda r: [r.choice(TEXTS[:9]) for _ in range(r.randrange(2))], False),
]


def avro_schema(r, types):
    fields = []
    for i, kind in enumerate(types):
        named = {**kind, "name": f"T{i}"} if isinstance(kind, dict) and kind["type"] in ("fixed", "enum") else kind
        fields.append({"name": f"f{i}", "type": ["null", named] if r.random() < 0.3 else named})
    return json.dumps({"type": "record", "name": "R", "fields": fields})


def proto_class(types):
    pool = descriptor_pool.DescriptorPool()
    file = descriptor_pb2.FileDescriptorProto(name="r.proto", syntax="proto3")
    for known in timestamp_pb2, duration_pb2, wrappers_pb2:
        pool.AddSerializedFile(known.DESCRIPTOR.serialized_pb)
        file.dependency.append(known.DESCRIPTOR.name)
    file.enum_type.add(name="E", value=[{"name": name, "number": i} for i, name in enumerate(SYMBOLS)])
    message = file.message_type.add(name="R")
    for i, kind in enumerate(types):
        how = {"type_name": "." + kind} if kind == "E" or "." in kind else {"type": "TYPE_" + kind.upper()}
        message.field.add(name=f"f{i}", number=i + 1, label="LABEL_OPTIONAL", **how)
    pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("R"))


def schema_of(r, kind, types):
    if kind == "AVRO":
        return avro_schema(r, types)
    if kind == "JSON":
        return json.dumps({"type": "object", "properties": {f"f{i}": {"type": t} for i, t in enumerate(types)}})
    imports = "".join(f'import "google/protobuf/{name}.proto";' for name in ("timestamp", "duration", "wrappers"))
    fields = " ".join(f"{t} f{i} = {i + 1};" for i, t in enumerate(types))
    return f'syntax = "proto3"; {imports} message R {{ {fields} }} enum E {{ ZERO = 0; B = 1; A = 2; }}'


def encode(case, record):
    if case["kind"] == "PROTOBUF":
        return b"\0" + proto_class(case["types"])(**record).SerializeToString()
    if case["kind"] == "JSON":
        jsonschema.validate(record, json.loads(case["schema"]))
        return json.dumps(record).encode()
    data = io.BytesIO()
    fastavro.schemaless_writer(data, fastavro.parse_schema(json.loads(case["schema"])), record)
    return data.getvalue()


def comparable(value):
    """Protobuf's well-known messages become the tuple of their fields."""
    return tuple(getattr(value, f.name) for f in value.DESCRIPTOR.fields) if hasattr(value, "DESCRIPTOR") else value


def decode(case, text):
    data = base64.b64decode(text)
    if case["kind"] == "PROTOBUF":
        message = proto_class(case["types"]).FromString(data[1:])
        return [comparable(getattr(message, f"f{i}")) for i in range(len(case["types"]))]
    record = json.loads(data) if case["kind"] == "JSON" else fastavro.schemaless_reader(io.BytesIO(data), fastavro.parse_schema(json.loads(case["schema"])))
    return list(record.values())


def ranks(values, ordered):
    distinct = [v for i, v in enumerate(values) if v not in values[:i]]
    return [(sorted(distinct) if ordered else distinct).index(v) for v in values]


def make(seed, count):
    r = random.Random(seed)
    for kind, table in {"AVRO": AVRO, "PROTOBUF": PROTOBUF, "JSON": JSON}.items():
        for _ in range(count):
            chosen = r.sample(table, len(table))
            case = {"kind": kind, "types": [t for t, _, _ in chosen], "ordered": [ordered for _, _, ordered in chosen]}
            case["schema"] = schema_of(r, kind, case["types"])
            case["records"] = [base64.b64encode(encode(case, {f"f{i}": maker(r) for i, (_, maker, _) in enumerate(chosen)})).decode() for _ in range(RECORDS)]
            columns = zip(*[decode(case, text) for text in case["records"]], strict=True)
            yield dict(case, ranks=[ranks(column, ordered) for column, ordered in zip(columns, case["ordered"], strict=True)])


if __name__ == "__main__":
    if sys.argv[1] == "make":
        print(json.dumps(list(make(int(sys.argv[2]), int(sys.argv[3])))))
    else:
        print(json.dumps([[repr(decode(case, text)) for text in case["records"]] for case in json.load(sys.stdin)]))
