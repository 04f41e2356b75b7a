"""What would limit a machine with many cores, measured with more shards than this one has cores."""
# The helpers in tests/lib have no annotations.
# mypy: disable-error-code="import-not-found, import-untyped, no-untyped-call"
import re
import statistics
import urllib.request
from collections.abc import Callable
from typing import Any

import rounds
from broker import free_port

CASE_NAMES = ["shards"]
CONNECTIONS = 32
PARTITIONS = 321  # each connection comes round to all of them, and the shards have nearly equal shares


def counters(port: int) -> list[list[float]]:
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics?partitions=false") as page:
        text = page.read().decode()
    return [[float(x) for x in re.findall(rf"\nmoldau_shard_{name}_total\S+ (\S+)", text)]
            for name in ("local_messages", "remote_messages", "busy_seconds")]


def measure(port: int, work: Callable[[], float]) -> dict[str, float]:
    """work returns the number of its requests."""
    before = counters(port)
    requests = work()
    local, remote, busy = ([b - a for a, b in zip(old, new, strict=True)] for old, new in zip(before, counters(port), strict=True))
    return {"messages that cross shards (%)": 100 * sum(remote) / (sum(local) + sum(remote)),
            "their number for each": sum(remote) / requests,
            "busy time of all shards for each (us)": 1e6 * sum(busy) / requests,
            "shard 0's, beyond the mean of the others (us)": 1e6 * (busy[0] - statistics.mean(busy[1:])) / requests}


def with_shards(system: Any, n: int, seconds: int) -> None:
    port = free_port()
    s = system("moldau", moldau_shards=n, moldau_metrics_listener=f"127.0.0.1:{port}")
    s.create({"t": PARTITIONS})

    def produce() -> float:  # slowly enough that a busy shard rarely waits for a core
        return float(seconds * s.load("rate", topic="t", partitions=PARTITIONS, conns=CONNECTIONS, batch=1024, mb=5, seconds=seconds)["requests_s"])

    def connect() -> float:
        return len([s.metadata() for _ in range(1000 * seconds)])
    produce()
    for title, work in ("produce requests of 1 KB", produce), ("new connections with one request", connect):
        rounds.table(f"{n} shards: {title}", [(label, {"moldau": x}) for label, x in measure(port, work).items()])
    s.stop()


def shards(system: Any, quick: bool, _kafka: bool) -> None:
    for n in 2, 32:
        with_shards(system, n, 2 if quick else 4)
