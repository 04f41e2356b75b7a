"""Steady loads, as applications send them."""
# The helpers in tests/lib and the older benchmarks have no annotations.
# mypy: disable-error-code="import-not-found, import-untyped, no-untyped-call"
import os
import re
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import clusters
import rounds
from broker import MOLDAU, sh, until
from cluster import PEER, Cluster
from commands import order, spent
from disk import disk_mb_s
from failover import UNSET_TIMEOUTS
from messages import Asker
from messaging import Load, java_clients
from options import NO_KAFKA, QUICK, SECONDS
from system import PARTITIONS, Rows, System, peak_mb, systems
from warm import KAFKA_WARM_SECONDS, touch_memory, warm_up
from wire import batch
from writing import create, in_sync

CASE_NAMES = ["keyed", "rolling", "secured", "curve", "sparse", "steady", "synced", "gzip"]
STEADY_SECONDS = 8 if QUICK else 30
KEYED_RATE = 5000
PROMPT_RETENTION: dict[str, Any] = {"log_retention_check_interval_ms": 2000, "log_initial_task_delay_ms": 0, "log_segment_delete_delay_ms": 1000}
KEYED = "Java's clients with their defaults: keyed records of 200 bytes, 500 partitions"


def note(rows: Rows, name: str, figures: dict[str, float]) -> None:
    for label, figure in figures.items():
        rows.setdefault(label, {})[name] = figure


def keyed_figures(name: str, load: Load, cpu_seconds: Callable[[], float], rate: int) -> dict[str, float]:
    def run(seconds: int) -> tuple[float, float]:
        before = cpu_seconds()
        p99_ms = load(rate, seconds)
        return (cpu_seconds() - before) * 1e6 / (rate * seconds), p99_ms
    warm_up(lambda: 1 / run(1 if QUICK else 5)[0], KAFKA_WARM_SECONDS if name == "kafka" else 0)  # the clients need it, too
    os.sync()
    return dict(zip(("broker CPU for a record (us)", "p99 from end to end (ms)"), run(STEADY_SECONDS), strict=True))


def check_retention(s: System, partitions: int) -> None:
    with s.wire() as w:
        assert all(found[2] > 0 for found in w.offsets({"t": range(partitions)}, -2).values()) or QUICK, s.name + " has deleted no segment of a partition"


def keyed(remark: str = "", **topic_settings: int) -> None:
    """A batch holds a record or two."""
    rows: Rows = {}
    for name in systems(floor=False):
        s = System(name, **PROMPT_RETENTION) if topic_settings else System(name)
        s.create({"t": 500}, **topic_settings)
        with java_clients(s.port, 200) as load:
            note(rows, name, {**keyed_figures(name, load, s.cpu_seconds, KEYED_RATE), "peak resident memory (MB)": peak_mb(s.pid)})
        if topic_settings:
            check_retention(s, 500)
        s.stop()
    rounds.table(f"{KEYED}, {KEYED_RATE:,} a second; only moldau syncs{remark}", rows.items())


def rolling() -> None:
    keyed("; each partition rolls and deletes a segment about every 30 s", segment_ms=40000, segment_jitter_ms=20000, retention_ms=5000)


def curve() -> None:
    """tools/latency_chart.py draws these figures."""
    rows: Rows = {}
    for name in systems(floor=False):
        s = System(name)
        s.create({"t": 500})
        with java_clients(s.port, 200) as load:
            for rate in KEYED_RATE, 50000:  # a warm-up
                load(rate, KAFKA_WARM_SECONDS // 2 if name == "kafka" else STEADY_SECONDS * 2 // 3)
            os.sync()
            note(rows, name, {str(rate): load(rate, SECONDS) for rate in (1000, 2000, 5000, 10000, 20000, 50000)})
        s.stop()
    rounds.table(f"{KEYED}: p99 from end to end (ms) by records a second", rows.items())


def secure(c: Any, directory: str) -> list[str]:
    """Restarts the brokers with TLS and SCRAM, for clients and for each other. Returns a client's properties."""
    sh(MOLDAU, "configs", "--bootstrap-server", c.bootstrap, "--alter", "--user", "bench", "--add-config", "SCRAM-SHA-512=[password=bench]")
    pem = directory + "/both.pem"
    sh("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=bench",
       "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", pem, "-out", pem)
    sh("openssl", "x509", "-in", pem, "-out", directory + "/trusted.pem")
    trust = ["ssl.truststore.type=PEM", f"ssl.truststore.location={directory}/trusted.pem"]
    login = 'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="bench" password="bench";'
    for b in c.brokers:
        b.stop()
        with open(b.file, "a") as f:
            print(f"listeners=PLAINTEXT://127.0.0.1:{b.port},SASL_SSL://127.0.0.1:{b.controller_port}", "inter.broker.listener.name=SASL_SSL",
                  "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
                  "sasl.enabled.mechanisms=SCRAM-SHA-512", "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
                  "listener.name.sasl_ssl.scram-sha-512." + login, "ssl.keystore.type=PEM", "ssl.keystore.location=" + pem, *trust, sep="\n", file=f)
        b.start()
    until("the brokers", lambda: all(b.ready() for b in c.brokers))
    return ["security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512", login, *trust]


def secured() -> None:
    """The same on three brokers, at a rate that Apache Kafka's four JVMs can sustain on a small machine."""
    rows: Rows = {}
    rate = KEYED_RATE // 5
    for name, java in [("auto", ()), *clusters.systems(not NO_KAFKA)]:
        sync = "auto" if name == "auto" else None
        with tempfile.TemporaryDirectory() as d, Cluster(brokers=3, controllers=1, java=java, moldau_ack_sync=sync, **UNSET_TIMEOUTS) as c:
            properties = secure(c, d)
            create(c, "t", partitions=500)
            in_sync(c, "t")
            with java_clients(c.brokers[0].controller_port, 200, *properties) as load:
                note(rows, name, keyed_figures(name, load, lambda: float(clusters.cpu_seconds(c)), rate))
    rounds.table(f"{KEYED}, {rate:,} a second; three replicas, TLS and SCRAM", rows.items())
    rounds.table("the same with moldau.ack.sync=auto", ((label, {**row, "moldau": row["auto"]}) for label, row in rows.items()))


def perf_test(s: System, records: int, rate: int) -> dict[str, float]:
    """Kafka's own kafka-producer-perf-test, while a consumer reads. Its first half is a warm-up of the client."""
    server = ["--bootstrap-server", f"127.0.0.1:{s.port}", "--topic", "t", "--num-records", str(records)]
    with subprocess.Popen([MOLDAU, "consumer-perf-test", *server, "--group", "g", "--timeout", "60000"], stdout=subprocess.PIPE, text=True) as consumer:
        before = s.cpu_seconds()
        last = sh(PEER, "producer-perf-test", *server, "--record-size", "1000", "--throughput", str(rate), "--warmup-records", str(records // 2),
                  timeout=900).splitlines()[-1]
        read = int(consumer.communicate()[0].splitlines()[-1].split(", ")[4])
    found = re.search(r"([\d.]+) records/sec.* (\d+) ms 99th", last)
    assert found and read >= records, (last, read)
    return {"broker CPU (s a GB)": (s.cpu_seconds() - before) / (records / 1e6), "MB/s reached": float(found[1]) / 1000, "p99 of the producer (ms)": float(found[2])}


def steady() -> None:
    """Segments roll, retention deletes them, and a consumer reads. The first of two runs warms up Apache Kafka."""
    rows: Rows = {}
    rate = 30000
    for name in systems(floor=False):
        s = System(name, group_initial_rebalance_delay_ms=0, **PROMPT_RETENTION)
        s.create({"t": PARTITIONS}, segment_bytes=16 << 20, retention_bytes=48 << 20)
        if name == "kafka":
            perf_test(s, rate * KAFKA_WARM_SECONDS, rate)
        os.sync()
        touch_memory(500)
        note(rows, name, perf_test(s, rate * STEADY_SECONDS, rate))
        check_retention(s, PARTITIONS)
        s.stop()
    rounds.table(f"kafka-producer-perf-test: {rate:,} records of 1,000 bytes a second, acks=all, with retention and a consumer; only moldau syncs", rows.items())


def synced() -> None:
    """Few producers wait for moldau's disk, and many share its syncs. Apache Kafka does not sync. The floor is the disk alone."""
    rows: Rows = {}
    producers, depth = (1, 4, 16, 64, 256), 5
    for conns in producers:
        touch_memory()
        note(rows, "floor", {f"{conns} producers (MB/s)": disk_mb_s(conns * depth, PARTITIONS)})
    for name in systems(floor=False):
        s = System(name, log_retention_check_interval_ms=2000, log_initial_task_delay_ms=0, log_segment_delete_delay_ms=0)
        s.create({"t": PARTITIONS}, segment_bytes=128 << 20, retention_bytes=128 << 20)
        if name == "kafka":
            s.warm("produce", KAFKA_WARM_SECONDS, topic="t", acks=-1, batch=4096, conns=16)
        for conns in producers:
            os.sync()
            touch_memory()
            got = s.load("produce", topic="t", acks=-1, batch=16384, conns=conns, depth=depth, seconds=SECONDS, limit=2000)
            note(rows, name, {f"{conns} producers (MB/s)": got["mb_s"], f"{conns} producers (CPU seconds a GB)": got["cpu_s_gb"]})
        s.stop()
    rounds.table("acks=all, 16 KB batches; only moldau syncs", rows.items())


def gzip_seconds(s: System) -> float:
    """The broker's CPU seconds for a GB of lines."""
    lines = Path(s.dir, "lines")
    lines.write_text("".join(order(i) + "\n" for i in range(100000 if QUICK else 500000)))

    def run() -> float:
        before = s.cpu_seconds()
        spent(["kcat", "-b", f"127.0.0.1:{s.port}", "-t", "t", "-P", "-z", "gzip", "-X", "linger.ms=50"], lines)
        return (s.cpu_seconds() - before) * 1e9 / lines.stat().st_size
    warm_up(lambda: 1 / run(), KAFKA_WARM_SECONDS if s.name == "kafka" else 0)
    return statistics.median(run() for _ in range(3))


def gzip() -> None:
    """A broker decompresses each batch to validate its records."""
    rows: Rows = {}
    for name in systems(floor=False):
        s = System(name)
        s.create({"t": PARTITIONS})
        note(rows, name, {"broker CPU (seconds a GB of lines)": gzip_seconds(s)})
        s.stop()
    rounds.table("kcat writes JSON lines with gzip", rows.items())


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
