"""Runs Messaging.java: Java's producer and consumer at a fixed rate."""
# The helpers in tests/lib have no annotations.
# mypy: disable-error-code="import-not-found, import-untyped"
import contextlib
import os
import subprocess
from collections.abc import Callable, Iterator

from broker import ROOT
from cluster import PEER

Load = Callable[[int, int], float]  # takes records a second and seconds; returns the p99 from end to end in ms


@contextlib.contextmanager
def java_clients(port: int, value_bytes: int, *properties: str) -> Iterator[Load]:
    command = [PEER, "class", "-Xmx1g", ROOT + "/benchmarks/Messaging.java", f"127.0.0.1:{port}", "t", str(value_bytes), *properties]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env={**os.environ, "LOG_LEVEL": "ERROR"}) as java:
        def load(rate: int, seconds: int) -> float:
            assert java.stdin and java.stdout
            print(rate, seconds, file=java.stdin, flush=True)
            return float(next(line for line in java.stdout if line.startswith("p99 ")).split()[1])
        yield load
