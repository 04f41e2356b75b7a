"""The case `mirror`: a mirror beside MirrorMaker 2 (the column kafka), both between two moldau brokers."""
# The helpers in tests/lib and the older benchmarks have no annotations.
# mypy: disable-error-code="import-not-found, import-untyped, no-untyped-call"
import concurrent.futures
import contextlib
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from typing import Any

from broker import ROOT, sh, until
from importing import Importer
from mirroring import Mirror
from rounds import table
from wire import batch

CASE_NAMES = ["mirror"]
INTERNAL = "checkpoints.topic", "heartbeats.topic", "offset-syncs.topic", "offset.storage", "status.storage", "config.storage"


def address(s: Any) -> str:
    return f"127.0.0.1:{s.port}"


def cpu_seconds(pids: list[int]) -> float:
    ticks = 0
    for pid in pids:
        with open(f"/proc/{pid}/stat") as f:
            ticks += sum(map(int, f.read().rsplit(")", 1)[1].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def peak_mb(pids: list[int]) -> float:
    kb = 0
    for pid in pids:
        with open(f"/proc/{pid}/status") as f:
            kb += next(int(x.split()[1]) for x in f if x.startswith("VmHWM"))
    return kb / 1024


@contextlib.contextmanager
def pair(system: Any) -> Iterator[tuple[Any, Any]]:
    source, target = (system("moldau", log_retention_bytes=-1, log_retention_ms=-1) for _ in range(2))
    try:
        yield source, target
    finally:
        target.stop()
        source.stop()


@contextlib.contextmanager
def copying(name: str, source: Any, target: Any) -> Iterator[list[int]]:
    """Yields the processes that do the work, of which the first one fetches."""
    if name == "moldau":
        Mirror(address(target))("--create", "--source", address(source))
        yield [target.pid]
        return
    for pom in "packaging/release/libs", "examples/sinks/mirror":
        sh("mvn", "-q", "-B", "-f", shutil.copy(f"{ROOT}/{pom}/pom.xml", target.dir), timeout=900)
    with open(target.dir + "/mirror.properties", "w") as f:
        f.write(f"clusters=a,b\na.bootstrap.servers={address(source)}\nb.bootstrap.servers={address(target)}\na->b.enabled=true\na->b.topics=t,probe\n"
                "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy\nreplication.factor=1\ntasks.max=2\n"
                "b.producer.batch.size=262144\n" + "".join(f"{x}.replication.factor=1\n" for x in INTERNAL))
    command = ["java", "-Xmx1g", "-XX:+UseG1GC", "-cp", f"{target.dir}/*:{target.dir}/jars/*", "org.apache.kafka.connect.mirror.MirrorMaker", f.name, "--clusters", "b"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=target.log, stderr=target.log) as maker:
        try:
            yield [maker.pid, target.pid]
        finally:
            maker.kill()


def catch_up(source: Any, target: Any, topics: dict[str, range]) -> None:
    with source.wire() as there, target.wire() as here:
        ends = {k: v[2] for k, v in there.offsets(topics).items()}
        end = time.monotonic() + 300
        while {k: v[2] for k, v in here.offsets(topics).items()} != ends:
            if time.monotonic() > end:
                raise SystemExit("the copy does not catch up")
            time.sleep(0.005)


def backlog(source: Any, target: Any, pids: list[int], mb: int) -> tuple[float, float]:
    """Returns MB/s, and seconds of CPU for a GB."""
    os.kill(pids[0], signal.SIGSTOP)
    try:
        source.load("produce", topic="t", seconds=600, limit=mb)
        os.sync()
    finally:
        began, used = time.monotonic(), cpu_seconds(pids)
        os.kill(pids[0], signal.SIGCONT)
    catch_up(source, target, {"t": range(8)})
    return mb / (time.monotonic() - began), (cpu_seconds(pids) - used) * 1000 / mb


def lag_ms(source: Any, target: Any, seconds: int) -> float:
    """The p99 from sending a record to the source until a consumer of the copy has it, beside 20 MB/s of others."""
    samples: list[float] = []
    with concurrent.futures.ThreadPoolExecutor(1) as pool, Importer(source.port) as there, Importer(target.port) as here:
        load = pool.submit(source.load, "rate", topic="t", mb=20, seconds=seconds)
        while not load.done():
            began = time.monotonic()
            wanted = [{"topic": b"probe", "partitions": [{"fetch_offset": len(samples), "partition_max_bytes": 1000}]}]
            there.produce({"probe": [0]}, batch([b"x"], 0), acks=1)
            got = here.call(1, 11, max_wait_ms=60000, min_bytes=1, max_bytes=1000, topics=wanted)
            if not got["responses"][0]["partitions"][0]["records"]:
                raise SystemExit("a record was not copied")
            samples.append(1000 * (time.monotonic() - began))
            time.sleep(0.01)
    return sorted(samples)[len(samples) * 99 // 100]


def promotion(system: Any, partitions: int) -> list[float]:
    with pair(system) as (source, target):
        source.create({"t": partitions})
        with source.wire() as w:
            w.produce({"t": range(partitions)}, batch([b"x" * 1000], 0), acks=1)
        os.sync()
        began, old = time.monotonic(), Mirror(address(target))
        old("--create", "--source", address(source))
        until("the copy", lambda: old.state()["lag"] == 0)
        copied = time.monotonic()
        old("--promote")
        return [copied - began, time.monotonic() - copied, peak_mb([target.pid])]


def mirror(system: Any, quick: bool, kafka: bool) -> None:
    """Wanted: 3 times MirrorMaker's MB/s at a tenth of its CPU, a lag below 50 ms, and 1,000 partitions promoted in 2 s. CPU and memory
    include the target broker's. The first backlog warms the JVM up."""
    mb = 500 if quick else 2000
    got: dict[str, list[float]] = {}
    for name in ["moldau", "kafka"] if kafka else ["moldau"]:
        with pair(system) as (source, target):
            source.create({"t": 8, "probe": 1})
            with copying(name, source, target) as pids:
                catch_up(source, target, {"t": range(8), "probe": range(1)})
                backlog(source, target, pids, mb // 10)
                memory = peak_mb(pids)
                backlog(source, target, pids, mb // 2)
                tenth = backlog(source, target, pids, mb // 10)[0]
                got[name] = [*backlog(source, target, pids, mb), peak_mb(pids), tenth, memory, lag_ms(source, target, 3 if quick else 10)]
    labels = f"{mb} MB, MB/s", "CPU seconds for a GB", "peak memory, MB", "a tenth of it, MB/s", "a tenth of it, peak memory, MB", "lag at 20 MB/s, p99, ms"
    table("mirroring a backlog", [(label, {name: v[i] for name, v in got.items()}) for i, label in enumerate(labels)])
    for partitions in 100, 1000:
        figures = zip(("seconds until they are copied", "seconds for the promotion", "peak memory, MB"), promotion(system, partitions), strict=True)
        table("mirroring many partitions", [(f"{partitions}: {label}", {"moldau": x}) for label, x in figures])
