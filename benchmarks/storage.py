"""Compaction, recovery, many partitions, lookups by time and uncached reads."""
# The helpers in tests/lib have no annotations.
# mypy: disable-error-code="import-not-found, import-untyped, no-untyped-call"
import glob
import json
import os
import struct
import subprocess
import threading
import time

from broker import ROOT
from options import SCALE, scaled
from system import FILL, LOAD, PARTITIONS, Rows, System, cpu_seconds, peak_mb, resident_mb, systems, table
from warm import touch_memory
from wire import batch, text

CASE_NAMES = ["compaction", "recovery", "many", "times", "cold"]
LOOKUP = ROOT + "/build/bench/lookup"


def logs_of(s: System, topic: str, partition: int = 0) -> list[str]:
    return sorted(f for d in s.data for f in glob.glob("%s/%s-%d/*.log" % (d, topic, partition)))


def set_topic(s: System, topic: str, name: str, value: str) -> None:
    """IncrementalAlterConfigs v0."""
    with s.wire() as w:
        r = w.ask(44, 0, struct.pack(">ib", 1, 2) + text(topic) + struct.pack(">i", 1) + text(name) + b"\0" + text(value) + b"\0")
        r.take("ii")
        if r.take("h"):
            raise SystemExit("%s: cannot set %s" % (s.name, name))


def cleaned_up_to(s: System, topic: str) -> int:
    for d in s.data:
        try:
            for line in open(d + "/cleaner-offset-checkpoint"):
                if line.startswith(topic + " 0 "):
                    return int(line.split()[2])
        except OSError:
            pass
    return 0


def compaction() -> None:
    rate, memory, seconds = {}, {}, {}
    for name in systems(floor=False):
        s = System(name, log_cleaner_backoff_ms=500, log_flush_offset_checkpoint_interval_ms=1000)
        s.create({"c": 1}, segment_bytes=max(1 << 20, scaled(100 << 20)), cleanup_policy="delete", retention_bytes=-1,
                 min_cleanable_dirty_ratio=0.01)
        s.program(FILL, topic="c", mb=scaled(2000), keys=scaled(1000000), value=200, batch=65536)
        last = int(os.path.basename(logs_of(s, "c")[-1])[:20])
        size = sum(map(os.path.getsize, logs_of(s, "c")[:-1]))
        time.sleep(2)
        open("/proc/%d/clear_refs" % s.pid, "w").write("5")  # the peak begins anew
        cpu, at = cpu_seconds(s.pid), time.perf_counter()
        set_topic(s, "c", "cleanup.policy", "compact")
        while cleaned_up_to(s, "c") < last:
            time.sleep(0.02)
        cpu = cpu_seconds(s.pid) - cpu
        seconds[name], rate[name], memory[name] = time.perf_counter() - at, size / 1e6 / max(cpu, 0.01), peak_mb(s.pid)
        s.stop()
    table("compaction of %d MB with %d keys" % (scaled(2000), scaled(1000000)), "", [
        ("MB a CPU second", rate), ("peak resident memory (MB)", memory), ("seconds, looks included", seconds)])


def bare_read(dirs: list[str]) -> float:
    """Seconds to read every log and check its batches' CRCs, on all cores."""
    at = time.perf_counter()
    files, cores = [f for d in dirs for f in glob.glob(d + "/*/*.log")], len(os.sched_getaffinity(0))
    subprocess.run(["xargs", "-0", "-P%d" % cores, "-n%d" % (len(files) // cores + 1), ROOT + "/build/bench/floor", "scan"],
                   input="\0".join(files), text=True, check=True)
    return time.perf_counter() - at


def recovery() -> None:
    partitions = scaled(1000)
    topics, got, cpu = {"r": range(partitions)}, {}, {}
    for name in systems(floor=False):
        s = System(name)
        s.create({"r": partitions})
        filled = s.program(FILL, topic="r", partitions=partitions, mb=scaled(10000), batch=262144, value=1000)
        s.end(9)
        if name == "moldau":
            got["floor"] = bare_read(s.data)
        s.launch()
        got[name], records = s.answers_all(topics)
        cpu[name] = cpu_seconds(s.pid)
        if records != filled["records"]:
            print("%s: %d records of %d are there" % (name, records, filled["records"]))
        s.stop()
    table("recovery after kill -9: %d MB in %d partitions" % (scaled(10000), partitions), "", [
        ("seconds until all partitions answer", got), ("CPU seconds", cpu)])


def many() -> None:
    n = scaled(10000, 100)
    topics = {"many-%d" % i: range(min(1000, n - i)) for i in range(0, n, 1000)}
    rows: Rows = {k: {} for k in ("creating them (s)", "one record to each, acks=1 (s)", "stop (ms)", "start after a clean stop (ms)",
                            "resident, idle (MB)", "open files", "start after kill -9 (ms)")}
    for name in systems(floor=False):
        s = System(name, dirs=3)
        def note(key: str, value: float, name: str = name) -> None:
            rows[key][name] = value
        at = time.perf_counter()
        s.create({t: len(indexes) for t, indexes in topics.items()})
        note("creating them (s)", time.perf_counter() - at)
        at = time.perf_counter()
        with s.wire() as w:
            bad = [v for v in w.produce(topics, batch([b"x" * 100], int(time.time() * 1000)), acks=1).values() if v[0]]
        note("one record to each, acks=1 (s)", time.perf_counter() - at)
        if bad:
            print("%s: %d partitions refused a record" % (name, len(bad)))
        note("stop (ms)", s.end(15) * 1000)
        s.launch()
        note("start after a clean stop (ms)", s.answers_all(topics)[0] * 1000)
        time.sleep(5)
        note("resident, idle (MB)", resident_mb(s.pid))
        note("open files", len(os.listdir("/proc/%d/fd" % s.pid)))
        s.end(9)
        s.launch()
        note("start after kill -9 (ms)", s.answers_all(topics)[0] * 1000)
        s.stop()
    table("%d partitions in 3 log directories" % n, "", list(rows.items()))


def times() -> None:
    rows: Rows = {k: {} for k in ("seconds", "cpu_s", "p50_ms", "p99_ms")}
    records = scaled(1000000, 10000)
    for name in systems(floor=False):
        s = System(name)
        s.create({"t": 1}, segment_bytes=max(1 << 20, scaled(200 << 20)), retention_bytes=-1)
        filled = s.program(FILL, topic="t", mb=scaled(1000), value=100)
        keys = dict(topic="t", first_ms=filled["first_ms"], last_ms=filled["last_ms"], pid=s.pid)
        if name == "kafka":
            s.program(LOOKUP, records=records // 2, **keys)
        got = s.program(LOOKUP, records=records, **keys)
        for k, row in rows.items():
            row[name] = got[k]
        s.stop()
    table("%d records read by look-ups of random times in %d MB" % (records, scaled(1000)), "", list(rows.items()))


def evict(files: list[str]) -> None:
    for f in files:
        with open(f, "rb") as g:
            os.fsync(g.fileno())
            os.posix_fadvise(g.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def disk_read_rate(files: list[str]) -> float:
    """MB/s at which the disk delivers these files to as many direct readers as there are partitions."""
    evict(files)
    at = time.perf_counter()
    subprocess.run(["xargs", "-P%d" % PARTITIONS, "-I{}", "dd", "if={}", "of=/dev/null", "bs=4M", "iflag=direct", "status=none"],
                   input="\n".join(files), text=True, check=True)
    return sum(map(os.path.getsize, files)) / 1e6 / (time.perf_counter() - at)


def disk_read_mb(pid: int) -> float:
    return next(int(x.split()[1]) for x in open("/proc/%d/io" % pid) if x.startswith("read_bytes")) / 1e6


def cold() -> None:
    """A producer at full rate to one topic, alone and beside consumers of another whose oldest segments are not in the page cache.
    The floor reads those segments with no producer beside it. With a small scale, consumers come round to cached records again, which the last
    row shows."""
    rows: Rows = {k: {} for k in ("p99 of the producer alone (ms)", "p99 beside cold fetches (ms)", "times as long", "cold MB/s", "producer MB/s alone",
                            "producer MB/s beside", "MB/s read from the disk")}
    seconds = max(2, int(5 * min(SCALE, 1)))
    for name in systems(floor=False):
        s = System(name, log_retention_check_interval_ms=5000, log_segment_delete_delay_ms=1000)
        for topic in ("old", "new"):
            s.create({topic: PARTITIONS}, segment_bytes=max(8 << 20, scaled(64 << 20)), retention_bytes=1 << 30)
        while sum(os.path.getsize(f) for p in range(PARTITIONS) for f in logs_of(s, "old", p)) < scaled(4 << 30):
            s.load("produce", topic="old", batch=16384, seconds=1, conns=4)
        oldest = [f for p in range(PARTITIONS) for f in logs_of(s, "old", p)[:-1]]
        s.load("produce", topic="new", batch=16384, seconds=seconds)
        alone = s.load("produce", topic="new", batch=16384, seconds=seconds)
        evict(oldest)
        touch_memory()
        from_disk = disk_read_mb(s.pid)
        reader = subprocess.Popen([LOAD, "127.0.0.1:%d" % s.port, "fetch", "topic=old", "batch=16384", "partitions=%d" % PARTITIONS,
                                   "conns=%d" % PARTITIONS, "seconds=%d" % (seconds + 1)], stdout=subprocess.PIPE, text=True)
        stop = threading.Event()
        def keep_cold(stop: threading.Event = stop, oldest: list[str] = oldest) -> None:
            while not stop.wait(0.5):
                evict(oldest)
        evicter = threading.Thread(target=keep_cold)
        evicter.start()
        beside = s.load("produce", topic="new", batch=16384, seconds=seconds)
        read = json.loads(reader.communicate()[0] or "{}")
        from_disk = (disk_read_mb(s.pid) - from_disk) / (seconds + 1)
        stop.set()
        evicter.join()
        if name == "moldau":  # afterwards, so that both brokers begin with the same page cache
            rows["cold MB/s"]["floor"] = rows["MB/s read from the disk"]["floor"] = disk_read_rate(oldest)
        if alone and beside:
            for k, v in zip(rows, (alone["p99_ms"], beside["p99_ms"], beside["p99_ms"] / alone["p99_ms"], read.get("mb_s"),
                                   alone["mb_s"], beside["mb_s"], from_disk), strict=True):
                rows[k][name] = v
        s.stop()
    table("fetch of cold data while producing at full rate", "", list(rows.items()))
