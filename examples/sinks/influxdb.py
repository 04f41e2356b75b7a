"""Writes each record as a point of the InfluxDB measurement named after its topic. See docs/SINKS.md.

InfluxDB identifies a point by its measurement, tags and time. The offset as a tag would make a series of every record, so its last six
digits become the nanoseconds below the record's millisecond."""
import json
import re
import urllib.parse

from batches import Record, Rejected, post, run, settings

# A proxy, a wrong scheme and a full database give status 400 too.
BAD_POINT = re.compile(r"pars(e|ing)|partial write|conflict|retention")

URL, DATABASE = settings()


def field(name: str, value: object) -> str:
    """The line protocol cannot escape every character, so a name with one of the others is refused."""
    if not name.isprintable() or re.search(r'["\\]', name):
        raise Rejected(f"InfluxDB cannot store the field name {name!r}")
    name = re.sub(r"[ ,=]", r"\\\g<0>", name)
    if isinstance(value, bool):
        return f"{name}={value}"
    if isinstance(value, (int, float)):
        if isinstance(value, int) and abs(value) > 2**53:
            raise Rejected(f"a float would round the integer in {name}; send it as a string")
        return f"{name}={float(value)}"  # a field has one type, and JSON does not tell 1 from 1.0
    text = value.replace("\n", "\\n") if isinstance(value, str) else json.dumps(value)
    return name + '="' + re.sub(r'["\\]', r"\\\g<0>", text) + '"'


def point(r: Record) -> str:
    values = {"key": r.key, **{"value." + name: value for name, value in (r.value or {}).items()}}
    fields = [f"offset={r.offset}i"] + [field(name, value) for name, value in values.items() if value is not None]
    return f"{r.topic},partition={r.partition} {','.join(fields)} {r.timestamp_ms * 10**6 + r.offset % 10**6}\n"


def store(batch: list[Record]) -> None:
    status, text = post(URL, "/write?" + urllib.parse.urlencode({"db": DATABASE}), "text/plain; charset=utf-8", "".join(map(point, batch)))
    if status != 204:
        blames_point = status in (400, 422) and BAD_POINT.search(text) and "limit exceeded" not in text
        raise (Rejected if status == 413 or blames_point else OSError)(f"status {status}: {text}")


run(store)
