"""Tiered storage: on a directory beside Apache Kafka 4.3.1 with Aiven's plug-in, and alone on SeaweedFS."""
# The helpers in tests/lib and the older benchmarks have no annotations.
# mypy: disable-error-code="import-not-found, import-untyped, no-untyped-call"
import concurrent.futures
import contextlib
import itertools
import os
import random
import socket
import socketserver
import statistics
import struct
import threading
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import rounds
import s3
import tiering
from broker import MOLDAU, free_port, sh, until
from wire import batch

CASE_NAMES = ["tiers"]
SEGMENTS = 16  # of one topic
PATIENCE_S = 900
# The load starts over after an empty response.
PATIENT = {"remote.fetch.max.wait.ms": 20000, "log.segment.delete.delay.ms": 0}


# ---- topics ----
def cpu_seconds(s: Any) -> float:
    fields = Path(f"/proc/{s.pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def alter(s: Any, topic: str, change: str) -> None:
    sh(MOLDAU, "configs", "--bootstrap-server", f"127.0.0.1:{s.port}", "--alter", "--topic", topic, "--add-config", change)


def local_logs(s: Any, topic: str) -> list[int]:
    """Returns the sizes of the local segments, in order."""
    while True:
        with contextlib.suppress(FileNotFoundError):
            return [p.stat().st_size for p in sorted(Path(s.data[0], topic + "-0").glob("*.log"))]


def fill(s: Any, topic: str, mb: int) -> None:
    s.create({topic: 1}, segment_bytes=mb * 1_000_000 // SEGMENTS, retention_bytes=-1)
    s.load("produce", topic=topic, partitions=1, conns=1, seconds=PATIENCE_S, limit=mb)
    os.sync()


def evict(s: Any, topic: str) -> None:
    alter(s, topic, "remote.storage.enable=true,local.retention.ms=1")
    until("the uploads", lambda: not any(local_logs(s, topic)), PATIENCE_S)
    os.sync()


def read(s: Any, topic: str, mb: int) -> dict[str, float]:
    figures: dict[str, float] | None = s.load("fetch", topic=topic, partitions=1, conns=1, seconds=200, limit=mb * 9 // 10)
    if not figures:
        raise SystemExit(f"{s.name}: the remote read failed; see {s.dir}/log")
    return figures


# ---- a directory ----
def upload(s: Any, store: str, topic: str) -> tuple[float, float]:
    """Returns the CPU seconds for each GB, and the MB/s."""
    closed, cpu, began = local_logs(s, topic)[:-1], cpu_seconds(s), time.perf_counter()
    alter(s, topic, "remote.storage.enable=true")
    until("the uploads", lambda: len(list(Path(store).glob(topic + "-*/0/*.rsm-manifest"))) >= len(closed), PATIENCE_S)
    return (cpu_seconds(s) - cpu) / (sum(closed) / 1e9), sum(closed) / 1e6 / (time.perf_counter() - began)


def uncache(store: str) -> None:
    """Kafka's uploads stay in the page cache, and moldau's do not. Old segments would be in neither's."""
    for path in Path(store).rglob("*.log"):
        with path.open("rb") as f:
            os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def producer_p99_ms(s: Any, seconds: int) -> float:
    return float(s.load("rate", topic="live", mb=20, seconds=seconds)["p99_ms"])


def directory(system: Any, name: str, mb: int, seconds: int) -> dict[str, float]:
    with tiering.folder() as store, tiering.folder() as cache:
        # The plug-in reads ahead only with a cache. This one has the size of moldau's.
        given = {"class": "io.aiven.kafka.tieredstorage.fetch.cache.DiskChunkCache", "path": cache, "size": 1 << 30, "prefetch.max.size": 16 << 20}
        settings = tiering.settings(store)
        if name == "kafka":
            settings = tiering.plugin_settings(store) | {"rsm.config.fetch.chunk.cache." + k: v for k, v in given.items()}
        s = system(name, **settings | PATIENT)
        s.create({"live": 8})
        for topic in "warm", "t":  # the first pass is for Java's compiler, and creates the metadata topic
            fill(s, topic, mb)
            upload_cpu, upload_rate = upload(s, store, topic)
            evict(s, topic)
            uncache(store)
            fetched = read(s, topic, mb)
        fill(s, "u", mb)
        producer_p99_ms(s, seconds)
        alone = producer_p99_ms(s, seconds)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            pool.submit(s.load, "fetch", topic="t", partitions=1, conns=1, seconds=seconds + 1)
            alter(s, "u", "remote.storage.enable=true")
            busy = producer_p99_ms(s, seconds)
        s.stop()
    return {"upload (CPU s/GB)": upload_cpu, "upload (MB/s)": upload_rate, "read (CPU s/GB)": fetched["cpu_s_gb"], "read (MB/s)": fetched["mb_s"],
            "a producer's p99 alone (ms)": alone, "during uploads and a remote read (ms)": busy, "the ratio of the two": busy / alone}


# ---- S3 ----
class Relay(socketserver.ThreadingTCPServer):
    """Passes connections on to a port. It counts GET requests, and delays each."""
    daemon_threads = True
    request_queue_size = 128  # a connection that finds the queue full is tried again after a second

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.port, self.delay_s, self.gets = port, 0.0, 0
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request: Any, _client_address: Any) -> None:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.port)) as server:
            for end in request, server:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=self.pass_back, args=(server, request), daemon=True).start()
            while data := request.recv(1 << 20):
                if data.startswith(b"GET /"):
                    self.gets += 1
                    time.sleep(self.delay_s)
                server.sendall(data)
            server.shutdown(socket.SHUT_RDWR)

    @staticmethod
    def pass_back(server: socket.socket, client: socket.socket) -> None:
        buffer = memoryview(bytearray(1 << 20))
        with contextlib.suppress(OSError):
            while n := server.recv_into(buffer):
                client.sendall(buffer[:n])
            client.shutdown(socket.SHUT_RDWR)


@contextlib.contextmanager
def environment(**variables: str) -> Iterator[None]:
    before = dict(os.environ)
    os.environ.update(variables)
    try:
        yield
    finally:
        os.environ.clear()
        os.environ.update(before)


def restart(s: Any, topic: str) -> None:
    """Empties the cache."""
    s.end(15)
    s.launch()
    s.answers_all({topic: [0]})


def first_record(s: Any, relay: Relay, offset: int) -> tuple[int, float]:
    """Returns the requests that began before the record arrived, and the milliseconds."""
    restart(s, "t")
    time.sleep(0.5)
    with s.wire() as w:
        gets, began = relay.gets, time.perf_counter()
        while not w.fetch({"t": [0]}, offset)["t", 0][2]:
            pass
        return relay.gets - gets, (time.perf_counter() - began) * 1000


def bucket(system: Any, mb: int) -> None:
    with s3.SeaweedFS() as weed, Relay(weed.port) as relay, environment(**s3.environment(f"http://127.0.0.1:{relay.server_address[1]}")):
        sh("curl", "-sf", "-X", "PUT", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{s3.KEY}:{s3.SECRET}", weed.url + "/bucket")
        s = system("moldau", **tiering.settings("s3://bucket/p") | PATIENT)
        fill(s, "t", mb)
        cpu = cpu_seconds(s)
        evict(s, "t")
        rows = {"upload and local deletion (CPU s/GB)": (cpu_seconds(s) - cpu) / (mb / 1000)}
        read(s, "t", mb)  # for SeaweedFS's caches
        restart(s, "t")
        near = read(s, "t", mb)
        restart(s, "t")
        relay.delay_s = 0.05
        far = read(s, "t", mb)
        records = s.answers_all({"t": [0]})[1]
        firsts = [first_record(s, relay, random.randrange(records)) for _ in range(5)]
        s.stop()
        relay.shutdown()
    rows |= {"read (CPU s/GB)": near["cpu_s_gb"], "read (MB/s)": near["mb_s"], "with 50 ms added to each request (MB/s)": far["mb_s"],
             "the ratio of the two": far["mb_s"] / near["mb_s"], "first record at a random offset (most requests)": max(n for n, _ in firsts),
             "its time, with those 50 ms (ms)": statistics.median(ms for _, ms in firsts)}
    rounds.table(f"Tiered storage on SeaweedFS, {mb / 1000:g} GB", [(label, {"moldau": x}) for label, x in rows.items()])


# ---- many segments ----
def events(topic_id: bytes, partition: int, offset: int, now_ms: int) -> list[bytes]:
    """Returns the two records of a segment that has one offset."""
    segment = b"\2t" + topic_id + struct.pack(">ib", partition, 0) + random.randbytes(16) + b"\0"
    return [b"\1\0\0" + segment + struct.pack(">qqiqqbiqbibbb", offset, offset, 1, now_ms, now_ms, 2, 0, offset, 0, 1000, 0, 0, 0),
            b"\1\1\0" + segment + struct.pack(">iqbbb", 1, now_ms, 0, 1, 0)]


def many(system: Any, segments: int) -> None:
    partitions, port, now_ms = 100, free_port(), int(time.time() * 1000)

    def metric(name: str) -> float:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/metrics") as page:
            return next(float(x.split()[1]) for x in page.read().decode().splitlines() if x.split()[0].endswith(name))

    def loaded() -> bool:
        time.sleep(0.02)
        with contextlib.suppress(OSError, StopIteration):  # the series is absent until the number is known
            return metric("remotelogmetadatacount") == segments
        return False

    with tiering.folder() as store:
        s = system("moldau", **tiering.settings(store, **{"rlmm.config.remote.log.metadata.topic.num.partitions": 1,
                                                          "moldau.metrics.listener": f"127.0.0.1:{port}"}))
        s.create({"t": partitions}, remote_storage_enable="true")
        with s.wire() as w:
            w.produce({"t": range(partitions)}, batch([b""] * (segments // partitions + 1), now_ms))
        s.answers_all({tiering.TOPIC: [0]})
        restart(s, tiering.TOPIC)
        without = metric("process_resident_memory_bytes")
        topic_id = tiering.topic_id(s.data[0] + "/t-0")
        values = (e for p in range(partitions) for offset in range(segments // partitions) for e in events(topic_id, p, offset, now_ms))
        with s.wire() as w:
            while some := list(itertools.islice(values, 5000)):
                w.produce({tiering.TOPIC: [0]}, batch(some, now_ms))
        until("the checkpoint", lambda: loaded() and list(Path(s.data[0]).glob("remote-segments-*")), PATIENCE_S)
        time.sleep(2)
        s.end(15)
        s.launch()
        until("the segments", loaded, PATIENCE_S)
        rows = {"first response (s)": s.first_answer, "all segments known (s)": time.perf_counter() - s.started,
                "memory for each (bytes)": (metric("process_resident_memory_bytes") - without) / segments}
        s.stop()
    rounds.table(f"A start with {segments:,} remote segments", [(label, {"moldau": x}) for label, x in rows.items()])


def tiers(system: Any, quick: bool, kafka: bool) -> None:
    mb = 100 if quick else 2000
    figures = {"moldau": directory(system, "moldau", mb, 2 if quick else 5)}
    if kafka:
        with environment(KAFKA_LIBS=tiering.peer() + "/libs"):
            figures["kafka"] = directory(system, "kafka", mb, 2 if quick else 5)
    rounds.table(f"Tiered storage on a directory, {mb / 1000:g} GB in one partition; Apache Kafka is 4.3.1 with Aiven's plug-in",
                 [(label, {name: f[label] for name, f in figures.items()}) for label in figures["moldau"]])
    bucket(system, mb // 2)
    many(system, 20_000 if quick else 1_000_000)
