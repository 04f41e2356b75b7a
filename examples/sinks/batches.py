"""What the sinks share: reading batches from `moldau listen --workers json`, and replying for each record.

A sink is a function that stores a batch durably. Calling it again with the same records must change nothing. A record is acknowledged
only after that function has returned, so a crash repeats records and never loses one."""
import base64
import hashlib
import http.client
import json
import math
import os
import select
import sys
import urllib.parse
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass
from decimal import Decimal
from typing import Any

LINGER_S = 0.01
BATCH_BYTES = 4 << 20
DEPTH_MAX = 64
TIMEOUT_S = 20


class Rejected(Exception):
    """A record of the batch can never be stored. Any other exception is an outage: the batch waits, and uses no attempt."""


class Rounded(float):
    """A number that has more digits than a float keeps."""
    text: str

    def is_printed_float(self) -> bool:
        """Returns true if the extra digits are those of the float itself, as in 0.10000000000000001."""
        exact = Decimal(self.text)
        return exact == Decimal(f"{self:.{max(17, len(exact.as_tuple().digits))}g}")


@dataclass
class Record:
    id: int  # of this delivery, for the reply
    topic: str
    partition: int
    offset: int
    timestamp_ms: int
    key: str | None
    text: str | None  # the value as it was sent; None for a tombstone
    value: dict[str, Any] | None

    @property
    def place(self) -> str:
        return f"{self.topic}:{self.partition}:{self.offset}"

    @property
    def fingerprint(self) -> str:
        """Tells apart the records that have one place, as they do when a topic is created again or its log is truncated."""
        return hashlib.sha256(json.dumps([self.timestamp_ms, self.key, self.text]).encode()).hexdigest()[:16]


def settings() -> tuple[str, str]:
    """Returns the server's URL and the name of the table, collection, index or database."""
    if len(sys.argv) != 2 or not os.environ.get("SINK_URL"):
        print(f"usage: SINK_URL=URL moldau listen --workers json ... -- python3 {sys.argv[0]} NAME", file=sys.stderr)
        sys.exit(2)
    return os.environ["SINK_URL"], sys.argv[1]


def check(value: object, depth: int = 0) -> None:
    """Raises ValueError for what Python's parser accepts and databases do not."""
    if depth > DEPTH_MAX:
        raise ValueError(f"more than {DEPTH_MAX} levels of nesting")
    if isinstance(value, float) and not math.isfinite(value):
        raise ValueError("a number is not finite")
    if isinstance(value, str):
        value.encode()  # fails for half of a surrogate pair
    elif isinstance(value, (dict, list)):
        for item in [*value, *value.values()] if isinstance(value, dict) else value:
            check(item, depth + 1)


def number(text: str) -> float:
    value = float(text)
    if len(text) < 16 or not value or not math.isfinite(value) or text == repr(value):
        return value
    if Decimal(text) == Decimal(repr(value)):
        return value
    rounded = Rounded(value)
    rounded.text = text
    return rounded


def parse(sent: dict[str, Any]) -> Record:
    if "value_base64" in sent:
        raise ValueError("it is not UTF-8")
    text, value = sent["value"], None
    if text is not None:
        value = json.loads(text, parse_float=number)
        if not isinstance(value, dict):
            raise ValueError("it is another JSON value")
        check(value)
    key = sent.get("key", sent.get("key_base64"))
    return Record(sent["id"], sent["topic"], sent["partition"], sent["offset"], sent["timestamp"], key, text, value)


def read_batches() -> Iterator[list[bytes]]:
    """Yields the lines that have arrived as soon as the listener pauses, which it does after --in-flight records at the latest."""
    pending = bytearray()
    chunk = None
    while chunk != b"":
        chunk = os.read(0, 1 << 20)
        pending += chunk
        if chunk and len(pending) < BATCH_BYTES and select.select([0], [], [], LINGER_S)[0]:
            continue
        if end := pending.rfind(b"\n") + 1:
            yield bytes(pending[:end]).splitlines()
            del pending[:end]


def reply(word: str, ids: list[int], reason: str = "") -> None:
    # A server's message can quote the record, and a line break in it would forge a reply.
    reason = " ".join("".join(c if c.isprintable() else " " for c in reason[:300]).split())
    sys.stdout.buffer.write("".join(f"{word} {i} {reason}\n" for i in ids).encode())
    sys.stdout.buffer.flush()


def deliver(store: Callable[[list[Record]], None], batch: list[Record]) -> None:
    """Halves a rejected batch until the records at fault are alone, so that only they become dead letters."""
    ids = [r.id for r in batch]
    try:
        store(batch)
    except Rejected as e:
        if len(batch) == 1:
            reply("dead", ids, str(e))
        else:
            deliver(store, batch[:len(batch) // 2])
            deliver(store, batch[len(batch) // 2:])
    except Exception as e:
        reply("wait", ids, f"{type(e).__name__}: {e}")
    else:
        reply("ok", ids)


def run(store: Callable[[list[Record]], None]) -> None:
    for lines in read_batches():
        batch = []
        for sent in map(json.loads, lines):
            try:
                batch.append(parse(sent))
            except (ValueError, RecursionError) as e:
                reply("dead", [sent["id"]], f"the value is not a JSON object: {e}")
        if batch:
            deliver(store, batch)


def post(url: str, path: str, content_type: str, body: str, method: str = "POST") -> tuple[int, str]:
    """Returns the response's status and text. Unlike urllib, it follows no redirect, which would drop the body and report success."""
    u = urllib.parse.urlsplit(url)
    headers = {"Content-Type": content_type}
    if u.username is not None:
        login = urllib.parse.unquote_to_bytes(f"{u.username}:{u.password or ''}")
        headers["Authorization"] = "Basic " + base64.b64encode(login).decode()
    connect = {"http": http.client.HTTPConnection, "https": http.client.HTTPSConnection}[u.scheme]
    with closing(connect(u.netloc.rpartition("@")[2], timeout=TIMEOUT_S)) as connection:
        connection.request(method, u.path.rstrip("/") + path, body.encode(), headers)
        response = connection.getresponse()
        return response.status, response.read().decode(errors="replace")
