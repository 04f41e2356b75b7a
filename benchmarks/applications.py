"""Steady loads, as applications send them."""
# The helpers in tests/lib and the older benchmarks have no annotations.
# mypy: disable-error-code="import-not-found, import-untyped, no-untyped-call"
import os
import time
from collections.abc import Callable

import rounds
from messages import Asker
from messaging import Load, java_clients
from options import QUICK
from system import Rows, System, peak_mb, systems
from warm import warm_up
from wire import batch

CASE_NAMES = ["keyed", "sparse"]
STEADY_SECONDS = 8 if QUICK else 30
KEYED_RATE = 5000
KEYED = "Java's clients with their defaults: keyed records of 200 bytes, 500 partitions"


def note(rows: Rows, name: str, figures: dict[str, float]) -> None:
    for label, figure in figures.items():
        rows.setdefault(label, {})[name] = figure


def keyed_figures(load: Load, cpu_seconds: Callable[[], float], rate: int) -> dict[str, float]:
    def run(seconds: int) -> tuple[float, float]:
        before = cpu_seconds()
        p99_ms = load(rate, seconds)
        return (cpu_seconds() - before) * 1e6 / (rate * seconds), p99_ms
    warm_up(lambda: 1 / run(1 if QUICK else 5)[0])  # the clients need it, too
    os.sync()
    return dict(zip(("broker CPU for a record (us)", "p99 from end to end (ms)"), run(STEADY_SECONDS), strict=True))


def keyed() -> None:
    """A batch holds a record or two."""
    rows: Rows = {}
    for name in systems(floor=False):
        s = System(name)
        s.create({"t": 500})
        with java_clients(s.port, 200) as load:
            note(rows, name, {**keyed_figures(load, s.cpu_seconds, KEYED_RATE), "peak resident memory (MB)": peak_mb(s.pid)})
        s.stop()
    rounds.table(f"{KEYED}, {KEYED_RATE:,} a second", rows.items())


def session_cpu_us(s: System, topics: dict[str, int], seconds: float) -> float:
    """Writes a record to each of the ten partitions of `busy`, fetches them in a session that has all these topics, and so on. Returns
    the broker's CPU time for one such round. A real consumer would fetch less often if it had more partitions."""
    def wanted(topic: str, n: int) -> dict[str, object]:
        offset = end if topic == "busy" else 0
        return {"topic": topic.encode(), "partitions": [{"partition": i, "fetch_offset": offset, "partition_max_bytes": 1 << 20} for i in range(n)]}
    busy, record = {"busy": range(10)}, batch([bytes(200)], int(time.time() * 1000))
    with Asker(s.port) as a:
        end = a.offsets(busy)["busy", 0][2]
        limits = {"replica_id": -1, "max_wait_ms": 500, "min_bytes": 1, "max_bytes": 50 << 20}
        session = a.call(1, 12, session_epoch=0, topics=[wanted(*t) for t in topics.items()], **limits)["session_id"]
        before, stop, epoch = s.cpu_seconds(), time.monotonic() + seconds, 0
        while time.monotonic() < stop:
            epoch += 1
            a.produce(busy, record, acks=1)
            got = a.call(1, 12, session_id=session, session_epoch=epoch, topics=[wanted("busy", 10)], **limits)
            assert sum(bool(p["records"]) for t in got["responses"] for p in t["partitions"]) == 10, got
            end += 1
        return (s.cpu_seconds() - before) * 1e6 / epoch


def sparse_figures(s: System) -> dict[str, float]:
    topics = {"busy": 10, **{f"idle-{i}": 999 for i in range(10)}}
    s.create(topics)
    os.sync()
    if s.name == "kafka":
        warm_up(lambda: 1 / (session_cpu_us(s, {"busy": 10}, 2) + session_cpu_us(s, topics, 1)))
    alone, among = (session_cpu_us(s, t, 2 if QUICK else 5) for t in ({"busy": 10}, topics))
    return {"alone (us)": alone, "among 10,000 (us)": among, "times as much": among / alone}


def sparse() -> None:
    rows: Rows = {}
    for name in systems(floor=False):
        s = System(name)
        note(rows, name, sparse_figures(s))
        s.stop()
    rounds.table("10 busy partitions in one fetch session: broker CPU to write and fetch a record of each", rows.items())
