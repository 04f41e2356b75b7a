"""Indexes each record in Elasticsearch or OpenSearch, with its topic, partition and offset as the _id. See docs/SINKS.md."""
from __future__ import annotations

import json
import re
import sys
import urllib.parse
from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import Any

from batches import Record, Rejected, Rounded, post, run, settings

BAD_DOCUMENT = {"document_parsing_exception", "mapper_parsing_exception", "strict_dynamic_mapping_exception", "illegal_argument_exception"}
# These are illegal arguments too, but no document is to blame.
BAD_INDEX = re.compile(r"no write index is defined|pipeline with id \[.*\] does not exist|Validation Failed")
FIELDS_MAX = 1000  # an index maps no more by default
WHOLE_TYPES = {"byte", "short", "integer", "long", "unsigned_long"}

URL, INDEX = settings()
checked_fields: set[str] = set()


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
    return [r for (_, r), item in zip(named, items) if item["status"] == 409]


def fields_with_fractions(name: str, value: object) -> Iterator[str]:
    if isinstance(value, dict):
        for part, item in value.items():
            yield from fields_with_fractions(f"{name}.{part}", item)
    elif isinstance(value, list):
        for item in value:
            yield from fields_with_fractions(name, item)
    elif isinstance(value, float) and not value.is_integer():
        yield name


def is_mapped_as_integer(name: str) -> bool:
    path = "/{}/_mapping/field/{}".format(*(urllib.parse.quote(part, safe="") for part in (INDEX, name)))
    status, text = post(URL, path, "application/json", "", "GET")
    if status != 200:
        raise OSError(f"status {status}")
    return any(leaf.get("type") in WHOLE_TYPES for index in json.loads(text).values()
               for leaf in index["mappings"].get(name, {}).get("mapping", {}).values())


def warn_of_dropped_fractions(batch: list[Record]) -> None:
    """The server indexes 4.5 as 4 without an error if the field's first value was a whole number."""
    new = sorted({name for r in batch for name in fields_with_fractions("value", r.value)} - checked_fields)
    for name in new[:FIELDS_MAX - len(checked_fields)]:
        checked_fields.add(name)
        try:
            if is_mapped_as_integer(name):
                print(f"Searches and sums drop the fractions of {name!r}, because {INDEX} maps it as an integer. "
                      "Reindex into an index that maps it as a double.", file=sys.stderr)
        except Exception as e:  # the batch is stored, and must not be tried again
            print(f"Cannot check whether searches keep the fractions of {name!r}: {e}", file=sys.stderr)
            return


def store(batch: list[Record]) -> None:
    if taken := create([(r.place, r) for r in batch]):
        stored = request("/_mget", [{"docs": [{"_index": INDEX, "_id": r.place} for r in taken]}])["docs"]
        if errors := [d["error"] for d in stored if "error" in d]:
            raise OSError(errors[0])
        if others := [r for r, d in zip(taken, stored) if any(d.get("_source", {}).get(k) != v for k, v in document(r).items())]:
            create([(f"{r.place}:{r.fingerprint}", r) for r in others])
    warn_of_dropped_fractions(batch)


run(store)
