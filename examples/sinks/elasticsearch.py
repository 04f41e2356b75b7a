"""Indexes each record in Elasticsearch or OpenSearch, with its topic, partition and offset as the _id. See docs/SINKS.md."""
import json
import re
import urllib.parse
from datetime import datetime, timedelta
from typing import Any

from batches import Record, Rejected, Rounded, post, run, settings

BAD_DOCUMENT = {"document_parsing_exception", "mapper_parsing_exception", "strict_dynamic_mapping_exception", "illegal_argument_exception"}
# These are illegal arguments too, but no document is to blame.
BAD_INDEX = re.compile(r"no write index is defined|pipeline with id \[.*\] does not exist|Validation Failed")
# Otherwise a field's first value would decide too much: a whole number makes searches and sums drop later fractions, and a date refuses
# later text. Dynamic templates yield to what an index template defines.
NEW_INDEX = {"mappings": {"date_detection": False, "dynamic_templates": [
    {"record_time": {"path_match": "@timestamp", "mapping": {"type": "date"}}},
    *({kind: {"match_mapping_type": kind, "mapping": {"type": "double", "coerce": False}}} for kind in ("long", "double"))]}}

URL, INDEX = settings()


def iso_time(ms: int) -> str:
    """A number would not be mapped as a date."""
    try:
        return (datetime(1970, 1, 1) + timedelta(milliseconds=ms)).isoformat(timespec="milliseconds") + "Z"
    except OverflowError as e:
        raise Rejected("the timestamp is out of range") from e


def document(r: Record) -> dict[str, object]:
    return {"@timestamp": iso_time(r.timestamp_ms), "key": r.key, "value": r.value}


def exact_json(value: object) -> str:
    if isinstance(value, dict):
        return "{" + ",".join(f"{json.dumps(name)}:{exact_json(item)}" for name, item in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(exact_json, value)) + "]"
    return value.text if isinstance(value, Rounded) else json.dumps(value)


def request(path: str, lines: list[object]) -> Any:
    status, text = post(URL, path, "application/json", "".join(exact_json(line) + "\n" for line in lines))
    if status != 200:
        raise (Rejected if status == 413 else OSError)(f"status {status}: {text}")
    return json.loads(text)


def create(named: list[tuple[str, Record]]) -> list[Record]:
    """Returns the records whose _id is taken."""
    lines: list[object] = []
    for name, r in named:
        lines += [{"create": {"_index": INDEX, "_id": name}}, document(r)]
    # The request succeeds even if its items fail.
    items = [item["create"] for item in request("/_bulk", lines)["items"]]
    if errors := [item["error"] for item in items if "error" in item and item["status"] != 409]:
        kind, reason = errors[0]["type"], errors[0].get("reason") or ""
        raise (Rejected if kind in BAD_DOCUMENT and not BAD_INDEX.match(reason) else OSError)(f"{kind}: {reason}")
    return [r for (_, r), item in zip(named, items, strict=True) if item["status"] == 409]


def ensure_index() -> None:
    """It runs for each batch, since the server would create a deleted index again with its own defaults."""
    path = "/" + urllib.parse.quote(INDEX, safe="")
    if post(URL, path, "application/json", "", "HEAD")[0] != 404:
        return  # a login that may only write cannot ask
    status, text = post(URL, path, "application/json", json.dumps(NEW_INDEX), "PUT")
    if status != 200 and "resource_already_exists_exception" not in text:
        raise OSError(f"cannot create the index: status {status}: {text}")


def store(batch: list[Record]) -> None:
    ensure_index()
    if taken := create([(r.place, r) for r in batch]):
        stored = request("/_mget", [{"docs": [{"_index": INDEX, "_id": r.place} for r in taken]}])["docs"]
        if errors := [d["error"] for d in stored if "error" in d]:
            raise OSError(errors[0])
        if others := [r for r, d in zip(taken, stored, strict=True) if any(d.get("_source", {}).get(k) != v for k, v in document(r).items())]:
            create([(f"{r.place}:{r.fingerprint}", r) for r in others])


run(store)
