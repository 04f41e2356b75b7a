"""Backup and restore beside a copy of the same files, and how they grow with the job."""
# The helpers in tests/lib and the older benchmarks have no annotations.
# mypy: disable-error-code="import-not-found, import-untyped, no-untyped-call"
import glob
import os
import subprocess
import time
from typing import Any

import rounds
from broker import MOLDAU
from wire import batch

CASE_NAMES = ["backup"]
Rows = dict[str, dict[str, float | None]]
BATCH_BYTES = 500_000


def measured(*command: str) -> tuple[float, float]:
    """Returns the seconds and the peak resident megabytes. GNU time starts it, since a child of Python inherits Python's peak."""
    os.sync()
    began = time.perf_counter()
    p = subprocess.run(["time", "-f", "%M", *command], capture_output=True, text=True, check=False)
    if p.returncode:
        raise SystemExit(p.stderr)
    return time.perf_counter() - began, int(p.stderr.split()[-1]) / 1024


def fill(s: Any, partitions: int, batches: int, batch_bytes: int) -> None:
    """Writes this many batches to each partition."""
    records = batch([os.urandom(batch_bytes)], int(time.time() * 1000))
    with s.wire() as w:
        for _ in range(batches):
            if any(error for error, _ in w.produce({"t": range(partitions)}, records).values()):
                raise SystemExit("the broker refused a batch")


def back_up(source: Any) -> tuple[float, float]:
    return measured(MOLDAU, "backup", "--bootstrap-server", f"127.0.0.1:{source.port}", "--to", source.dir + "/backup")


def restore(system: Any, source: Any) -> tuple[float, float]:
    target = system("moldau")
    figures = measured(MOLDAU, "restore", "--bootstrap-server", f"127.0.0.1:{target.port}", "--from", source.dir + "/backup", "--execute")
    target.stop()
    return figures


def rates(system: Any, total: int) -> None:
    s = system("moldau")
    s.create({"t": 8})
    fill(s, 8, total // 8 // BATCH_BYTES, BATCH_BYTES)
    floor, _ = measured("sh", "-c", 'mkdir "$0" && cp -r --reflink=never "$@" "$0" && sync', s.dir + "/copy", *glob.glob(s.data[0] + "/t-*"))
    rows: Rows = {}
    for name, (seconds, resident) in ("backup", back_up(s)), ("restore", restore(system, s)):
        rows[name + " (MB/s)"] = {"floor": total / 1e6 / floor, "moldau": total / 1e6 / seconds}
        rows[name + ", resident (MB)"] = {"moldau": resident}
    s.stop()
    rounds.table(f"Backup and restore of {total / 1e9:g} GB in 8 partitions; the floor is cp and sync", rows.items())


def growth(system: Any, scale: int) -> None:
    rows: Rows = {}
    for partitions, points in (scale, 1), (10 * scale, 1), (10, scale // 10), (10, scale):
        s = system("moldau")
        s.create({"t": partitions})
        for _ in range(points):
            fill(s, partitions, 1, 10_000)
            last = back_up(s)
        for name, (seconds, resident) in ("the last backup", last), ("restore", restore(system, s)):
            rows[f"{partitions:,} partitions, {points} points: {name} (s)"] = {"moldau": seconds}
            rows[f"{partitions:,} partitions, {points} points: {name} (MB)"] = {"moldau": resident}
        s.stop()
    rounds.table("Ten times the partitions, and ten times the history; 10 kB for each partition and point", rows.items())


def backup(system: Any, quick: bool, _kafka: bool) -> None:
    rates(system, 40_000_000 if quick else 2_000_000_000)
    growth(system, 20 if quick else 200)
