"""Inserts each record into a MongoDB collection, with its topic, partition and offset as the _id. See docs/SINKS.md."""
from typing import Any

import bson  # type: ignore[import-not-found, unused-ignore]
import pymongo  # type: ignore[import-not-found, unused-ignore]
from batches import TIMEOUT_S, Record, Rejected, Rounded, run, settings

DUPLICATE_KEY = 11000
BAD_DOCUMENT = {
    2,  # BadValue
    121,  # DocumentValidationFailure
    DUPLICATE_KEY,  # in a unique index other than _id
    171,  # two arrays under a compound index
    16755,  # no position under a 2dsphere index
    16766,  # an array under a hashed index
    17261, 17262,  # no known language under a text index
}

URL, NAME = settings()
client = pymongo.MongoClient(URL, w="majority", journal=True, timeoutMS=TIMEOUT_S * 1000, readPreference="primary", datetime_conversion="DATETIME_MS")
collection = client.get_default_database()[NAME]


def document(r: Record, name: str) -> dict[str, object]:
    return {"_id": name, "time": bson.DatetimeMS(r.timestamp_ms), "key": r.key, "value": r.value}


def exact(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: exact(item) for name, item in value.items()}
    if isinstance(value, list):
        return [exact(item) for item in value]
    if isinstance(value, Rounded) and not value.is_printed_float():
        return bson.Decimal128(bson.decimal128.create_decimal128_context().create_decimal(value.text))
    return value


def is_same(stored: object, sent: dict[str, object]) -> bool:
    """The driver reads an object with $ref and $id as another type, and earlier handlers stored every fraction as a float."""
    return any(stored == bson.decode(bson.encode(form), collection.codec_options) for form in (exact(sent), sent))


def is_taken(error: dict[str, Any], sent: dict[str, object]) -> bool:
    """Whether the duplicate is the _id. Servers before 4.2, and some that imitate MongoDB, do not name the index."""
    if error["code"] != DUPLICATE_KEY:
        return False
    return bool(error["keyPattern"] == {"_id": 1} if "keyPattern" in error else collection.find_one({"_id": sent["_id"]}, ["_id"]))


def insert(documents: list[dict[str, object]]) -> list[int]:
    """Returns the indexes of those whose _id is taken."""
    try:
        collection.insert_many(map(exact, documents), ordered=False)
    except (bson.errors.InvalidDocument, OverflowError) as e:
        raise Rejected(e) from e
    except pymongo.errors.BulkWriteError as e:
        errors = [x for x in e.details["writeErrors"] if not is_taken(x, documents[x["index"]])]
        if e.details["writeConcernErrors"] or any(x["code"] not in BAD_DOCUMENT for x in errors):
            raise
        if errors:
            raise Rejected(errors[0]["errmsg"]) from e
        return [x["index"] for x in e.details["writeErrors"]]
    return []


def store(batch: list[Record]) -> None:
    if taken := [batch[i] for i in insert([document(r, r.place) for r in batch])]:
        stored = {d["_id"]: d for d in collection.find({"_id": {"$in": [r.place for r in taken]}}, ["time", "key", "value"])}
        if others := [r for r in taken if not is_same(stored.get(r.place), document(r, r.place))]:
            insert([document(r, f"{r.place}:{r.fingerprint}") for r in others])


run(store)
