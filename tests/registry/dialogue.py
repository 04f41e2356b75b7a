"""Requests that moldau's registry must answer as Confluent's does. Each is a line and, optionally, a body."""
from registry import record

V1, V2, BREAKING = record("Order", "n:int"), record("Order", "n:int", 'note:string="é"'), record("Order", "n:string")
PROTO = {"schemaType": "PROTOBUF", "schema": 'syntax = "proto3"; package shop; message Money { int64 cents = 1; }'}
JSON = {"schemaType": "JSON", "schema": '{"type": "object", "properties": {"b": {"type": "string"}, "a": {"type": "integer"}}}'}
METADATA = {"properties": {"owner": "sales", "major": "1"}, "tags": {"Order.n": ["PII", "KEY"]}}


def register(subject, body, query=""):
    return f"POST /subjects/{subject}/versions{query}", body


def get(*paths):
    return [("GET " + p,) for p in paths]


def delete(*paths):
    return [("DELETE " + p,) for p in paths]


def refers(name, subject, version=1):
    return [{"name": name, "subject": subject, "version": version}]


def basics():
    yield from get("/", "/subjects", "/schemas/types", "/config", "/mode", "/contexts", "/nothing", "/schemas/ids/1", "/subjects/orders/versions")
    yield "POST /subjects/orders", V1
    yield "POST /compatibility/subjects/orders/versions/latest", V1
    for body in V1, V1, V2, V1, BREAKING, PROTO, {"schema": "{"}, {"schema": '"int"', "schemaType": "XML"}, dict(BREAKING, id=9):
        yield register("orders", body)
    for subject, body in ("copy", V2), ("shop%2Fmoney.proto", PROTO), ("json", JSON), ("a%20b+%C3%BC", V1), ("__GLOBAL", V1), ("none", {}):
        yield register(subject, body)
    yield register("sorted", JSON, "?normalize=true")
    yield "POST /subjects/sorted", JSON
    yield "POST /subjects/sorted?normalize=true", JSON
    for body in V1, BREAKING, {"schema": "{"}:
        yield "POST /subjects/orders", body
        for end in "", "/1", "/latest?verbose=true", "/9", "/x":
            yield "POST /compatibility/subjects/orders/versions" + end, body
    yield from get(*("/subjects/orders/versions" + e for e in ("/", "/1", "/latest", "/-1", "/0", "/3", "/x", "/2/schema", "?offset=1")))
    yield from get(*("/schemas/ids/" + e for e in ("2?subject=copy", "3?fetchMaxId=true", "3/schema", "2/subjects", "2/versions", "3?subject=x", "99")))
    yield from get("/subjects?subjectPrefix=s", "/subjects?offset=1&limit=2", "/schemas?subjectPrefix=o&latestOnly=true", "/schemas/guids/x")
    yield "PUT /subjects", {}


def levels():
    """Each candidate conflicts with the history in another way."""
    history = record("L", "a:int"), record("L", "a:int=0", "b:int=0")
    candidates = (record("L", "a:int", "b:int"), record("L", "b:int=0"), record("L", "a:long=0"), record("L", "a:int=0", "c:int"),
                  record("L", "a:string"), record("L", "a:int=0", "c:int=0"))
    for body in history:
        yield register("levels", body)
    for level in "NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "full_transitive":
        yield "PUT /config/levels", {"compatibility": level}
        for body in candidates:
            yield "POST /compatibility/subjects/levels/versions", body
    for body in candidates:
        yield register("levels", body)


def settings():
    yield from get("/config/orders", "/config/orders?defaultToGlobal=true", "/mode/orders", "/mode/orders?defaultToGlobal=true")
    yield from delete("/config/orders", "/mode/orders")
    for body in {"compatibility": "SOME"}, {"compatibility": "NONE"}, {"normalize": True}, {"normalize": None}:
        yield "PUT /config/orders", body
        yield "GET /config/orders",
    yield "PUT /config", {"compatibility": "FULL"}
    yield from delete("/config/orders", "/config")
    yield "PUT /config/nickname", {"alias": "orders"}
    yield from get("/config", "/config/nickname", "/subjects/nickname/versions/latest")
    for mode in "SOME", "IMPORT", "READONLY":
        yield "PUT /mode", {"mode": mode}
    yield from (register("orders", V1), register("other", V1), ("PUT /config", {"compatibility": "NONE"}), ("DELETE /subjects/copy",))
    yield "PUT /mode", {"mode": "READWRITE"}
    yield "PUT /mode/imported", {"mode": "IMPORT"}
    for body in V1, dict(BREAKING, id=1), dict(BREAKING, id=100, version=5), dict(BREAKING, id=100, version=5), dict(V1, id=1, version=2), dict(V2, id=2):
        yield register("imported", body)
    yield "DELETE /mode/imported",
    yield register("after", record("After"))


def references():
    yield register("bill", record("Bill", "o:Order"))
    for version in 9, -1, 2:
        yield register("bill", record("Bill", "o:Order", references=refers("Order", "orders", version)))
    yield register("book", record("Book", "b:Bill", references=refers("Bill", "bill")))
    yield register("price", dict(PROTO, schema='syntax = "proto3"; import "m.proto"; message Price { shop.Money m = 1; }',
                                 references=refers("m.proto", "shop/money.proto")))
    yield from get("/subjects/orders/versions/1/referencedby", "/subjects/orders/versions/2/referencedby")
    yield from delete("/subjects/orders", "/subjects/orders/versions/2", "/subjects/book", "/subjects/bill")
    yield register("shelf", record("Shelf", "b:Bill", references=refers("Bill", "bill")))


def deletions():
    bodies = [record("Gone", f"f{i}:int=0") for i in range(3)]
    yield from (register("gone", body) for body in bodies)
    yield "PUT /config/gone", {"compatibility": "NONE"}
    yield from delete(*("/subjects/gone" + e for e in ("?permanent=true", "/versions/1?permanent=true", "/versions/1", "/versions/1", "/versions/9",
                                                      "/versions/latest", "/versions/3?permanent=true")))
    yield from get(*("/subjects/gone/versions" + e for e in ("", "?deleted=true", "?deletedOnly=true", "/1", "/1?deleted=true", "/3?deleted=true")))
    yield "POST /subjects/gone", bodies[0]
    yield "POST /subjects/gone?deleted=true", bodies[0]
    yield register("gone", bodies[0])
    yield from delete("/subjects/gone", "/subjects/gone", "/subjects/never")
    yield from get("/subjects?deletedOnly=true", "/subjects/gone/versions/latest", "/subjects/gone/versions?deleted=true", "/config/gone")
    yield "DELETE /subjects/gone?permanent=true",
    yield "GET /config/gone",
    yield register("gone", record("Back"))


def contracts():
    for body in dict(V1, metadata=METADATA), V1, V2, {"metadata": {"properties": {"major": "1"}}}:
        yield register("owned", body)
    yield "POST /subjects/owned", V2
    yield "PUT /config/owned", {"compatibility": "FULL", "compatibilityGroup": "major", "defaultMetadata": {"properties": {"a": "1", "major": "0"}},
                                "overrideMetadata": {"properties": {"z": "1"}}}
    yield register("owned", BREAKING)
    yield register("owned", dict(BREAKING, metadata={"properties": {"major": "2", "z": "0"}}))
    yield from get("/subjects/owned/metadata?key=major&value=1&key=owner&value=sales", "/subjects/owned/metadata?key=major&value=3")
    for body in dict(V1, version=2), dict(V1, version=1), V1, V2, dict(V2, version=-1), dict(V1, version=-1):
        yield register("numbered", body)


def contexts():
    yield register(":.test:orders", BREAKING)
    yield "POST /contexts/.test/subjects/inner/versions", record("Inner", "o:Order", references=refers("Order", "orders"))
    yield "PUT /config/:.test:", {"compatibility": "NONE"}
    yield register(":.test:orders", V1)
    yield from get("/contexts/.test/subjects", "/contexts/.test/schemas/ids/1", "/schemas/ids/2?subject=inner", "/schemas/ids/1?subject=:.test:",
                   "/subjects/inner/versions/1", "/subjects/:.:orders/versions", "/subjects?subjectPrefix=:*:or",
                   "/contexts/.test/config", "/schemas/ids/1?subject=:.none:")
    yield register(":.brief:x", V1)
    yield from delete("/contexts/.brief", "/subjects/:.brief:x", "/subjects/:.brief:x?permanent=true", "/contexts/.brief")


DIALOGUE = [request for part in (basics, levels, settings, references, deletions, contracts, contexts) for request in part()]
# Shows the state that DIALOGUE leaves, and continues from it.
SURVEY = [*get("/schemas?subjectPrefix=:*:&deleted=true", "/subjects", "/contexts", "/config", "/config/owned", "/config/levels", "/config/orders",
               "/mode", "/mode/imported"), register("orders", V2), register("json", JSON), register("again", PROTO), register("next", record("Next"))]
