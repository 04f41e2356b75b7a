"""The commands that handle records, each beside the program that people would use instead: kcat, or Python with fastavro."""
# The helpers in tests/lib have no annotations.
# mypy: disable-error-code="import-not-found, import-untyped, no-untyped-call"
import http.server
import json
import os
import statistics
import subprocess
import threading
import time
from pathlib import Path

import install
import netns
import rounds
from broker import MOLDAU, ROOT
from cluster import Cluster
from options import QUICK
from system import Rows, System
from web_console import Service
from writing import create

CASE_NAMES = ["commands", "untuned", "refetching"]
SCHEMA = json.dumps({"type": "record", "name": "Order", "fields": [
    {"name": name, "type": kind} for name, kind in [("id", "long"), ("customer", "string"), ("total", "double"), ("paid", "boolean"), ("note", "string")]]})
FASTAVRO = """import fastavro, json, sys
schema = fastavro.parse_schema(json.loads(sys.argv[1]))
for line in sys.stdin:
    fastavro.schemaless_writer(sys.stdout.buffer, schema, json.loads(line))"""
SLOW_WORKER = """import json, sys, time
for line in sys.stdin:
    time.sleep(0.002)
    print("ok", json.loads(line)["id"], flush=True)"""


def order(i: int) -> str:
    return json.dumps({"id": i, "customer": f"customer-{i * 7919 % 100003}", "total": i % 9973 / 4, "paid": i % 3 > 0,
                       "note": f"leave parcel {i * 31 % 1009} with the neighbour on floor {i % 9}, please"})


def spent(command: list[str], stdin: Path | None = None) -> tuple[float, float]:
    """Returns the elapsed seconds and the CPU seconds."""
    began, cpu = time.perf_counter(), sum(os.times()[2:4])
    with open(stdin or os.devnull) as source:
        subprocess.run(command, stdin=source, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=True)
    return time.perf_counter() - began, sum(os.times()[2:4]) - cpu


def commands() -> None:
    n = 200000 if QUICK else 1000000
    s = System("moldau")
    s.create({"wide": 500, "wide-peer": 500, "lines": 8, "lines-peer": 8, "avro": 8})
    lines, keyed, records = (Path(s.dir, name) for name in ("lines", "keyed", "records.jsonl"))
    values = [order(i) for i in range(n)]
    lines.write_text("".join(value + "\n" for value in values))
    keyed.write_text("".join(f"k{i}\t{value}\n" for i, value in enumerate(values)))
    records.write_text("".join(f'{{"key": "k{i}", "value": {value}}}\n' for i, value in enumerate(values)))

    address = f"127.0.0.1:{s.port}"
    kcat, tool = ["kcat", "-b", address, "-t"], [MOLDAU, "records", "--bootstrap-server", address, "--topic"]
    rows: Rows = {
        "a keyed upload to 500 partitions, beside kcat (s)": {
            "moldau": spent([*tool, "wide", "--upload", str(records)])[0], "peer": spent([*kcat, "wide-peer", "-P", "-K", "\t"], keyed)[0]},
        "console-producer, beside kcat (CPU s)": {
            "moldau": spent([MOLDAU, "console-producer", "--bootstrap-server", address, "--topic", "lines"], lines)[1],
            "peer": spent([*kcat, "lines-peer", "-P"], lines)[1]},
        "a download, beside kcat -J (CPU s)": {"moldau": spent([*tool, "lines"])[1], "peer": spent([*kcat, "lines", "-C", "-e", "-J"])[1]}}

    with Service("registry", "--bootstrap-server", address) as registry:
        assert registry.http("POST", "/subjects/avro-value/versions", json.dumps({"schema": SCHEMA})).status == 200
        rows["an Avro upload, beside fastavro's encoding alone (CPU s)"] = {
            "moldau": spent([*tool, "avro", "--registry", registry.url, "--upload", str(lines), "--upload-format", "json"])[1],
            "peer": spent([install.python("fastavro", ["fastavro==1.16.0"]), "-c", FASTAVRO, SCHEMA], lines)[1]}
    s.stop()
    rounds.table(f"{n:,} JSON records of 150 bytes", rows.items())


class Sink(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.wfile.write(b"HTTP/1.1 204 No Content\r\n\r\n")


def distant_rows() -> Rows:
    """A round trip takes 60 ms. Without network namespaces, there are no rows."""
    if netns.possible() or netns.no_delays():
        return {}
    with netns.Net(delays=True) as net, Cluster(brokers=1, net=net, group_initial_rebalance_delay_ms=0) as c:
        create(c, "t", partitions=1, replicas=1)
        lines, server = Path(c.dir, "lines"), ["--bootstrap-server", c.bootstrap, "--topic", "t"]
        lines.write_text("".join(order(i) + "\n" for i in range(100000)))
        net.delay(1, 30, 0)
        peer = spent(["kcat", "-b", c.bootstrap, "-t", "t", "-P", "-X", "enable.idempotence=true"], lines)[0]
        rows: Rows = {f"{name}, 15 MB to a partition 60 ms away, beside an idempotent kcat (s)": {"moldau": spent(command, lines)[0], "peer": peer}
                      for name, command in (("console-producer", [MOLDAU, "console-producer", *server]),
                                            ("an upload", [MOLDAU, "records", *server, "--upload", str(lines), "--values"]))}
        listener = [MOLDAU, "listen", *server, "--from-beginning", "--max-records", "1500", "--workers", "json"]
        rows["listen --share, 1,500 records of 2 ms from 60 ms away, beside listen (s)"] = {
            name: spent([*listener, "--group", name, *options, "--", "python3", "-c", SLOW_WORKER])[0] for name, options in (("moldau", ["--share"]), ("peer", []))}
        return rows


def untuned() -> None:
    """Other shapes of input: schemas, large records, partitions that are many or mostly empty, and a distant broker."""
    n = 200000
    s = System("moldau", group_initial_rebalance_delay_ms=0)
    s.create({"avro": 8, "json": 8, "large": 4, "sparse": 8})
    address, lines, large = f"127.0.0.1:{s.port}", Path(s.dir, "lines"), Path(s.dir, "large")
    server = ["--bootstrap-server", address, "--topic"]
    lines.write_text("".join(order(i) + "\n" for i in range(n)))
    large.write_text(f'{{"orders": [{", ".join(map(order, range(4500)))}]}}\n' * 100)
    rows: Rows = {}

    with Service("registry", "--bootstrap-server", address) as registry:
        for topic, schema in ("avro", {"schema": SCHEMA}), ("json", {"schemaType": "JSON", "schema": '{"type": "object"}'}):
            assert registry.http("POST", f"/subjects/{topic}-value/versions", json.dumps(schema)).status == 200
            tool = [MOLDAU, "records", "--registry", registry.url, *server, topic]
            spent([*tool, "--upload", str(lines), "--upload-format", "json"])
            rows[f"a search of {n:,} records with a schema, {topic} (CPU s)"] = {"moldau": spent([*tool, "--search", "value.total < 0"])[1]}

    spent([MOLDAU, "records", *server, "large", "--upload", str(large), "--values"])
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Sink) as sink:
        threading.Thread(target=sink.serve_forever).start()
        try:
            rows["listen --post, 100 JSON records of 650 KB (CPU s)"] = {"moldau": spent(
                [MOLDAU, "listen", *server, "large", "--group", "g", "--from-beginning", "--max-records", "100", "--post", f"http://127.0.0.1:{sink.server_port}/"])[1]}
        finally:
            sink.shutdown()

    s.create({"wide": 3000})
    lines.write_text("".join(f"k{i}\t{order(i)}\n" for i in range(100000)))
    spent(["kcat", "-b", address, "-t", "wide", "-P", "-K", "\t"], lines)
    spent([MOLDAU, "configs", *server[:2], "--alter", "--group", "shared", "--add-config", "share.auto.offset.reset=earliest"])
    before = s.cpu_seconds()
    spent([MOLDAU, "console-share-consumer", *server, "wide", "--group", "shared", "--max-messages", "100000"])
    rows["console-share-consumer, 100,000 records in 3,000 partitions (the broker's CPU s)"] = {"moldau": s.cpu_seconds() - before}

    lines.write_text("x\n")
    spent(["kcat", "-b", address, "-t", "sparse", "-P", "-p", "5"], lines)
    readers = {"moldau": [MOLDAU, "console-consumer", *server, "sparse", "--from-beginning", "--max-messages", "1"],
               "peer": ["kcat", "-b", address, "-t", "sparse", "-C", "-c", "1"]}
    rows["console-consumer, one record in eight partitions, beside kcat (mean s)"] = {
        name: statistics.mean(spent(command)[0] for _ in range(10)) for name, command in readers.items()}
    s.stop()
    rounds.table("commands on other inputs", (rows | distant_rows()).items())


def read_mb(s: System) -> float:
    """From files, which includes what sendfile sends."""
    return int(Path(f"/proc/{s.pid}/io").read_text().split()[1]) / 1e6


def refetching() -> None:
    """How often a listener makes the broker send the same records."""
    s = System("moldau", group_initial_rebalance_delay_ms=0)
    s.create({"backlog": 1})
    lines, address = Path(s.dir, "lines"), f"127.0.0.1:{s.port}"
    lines.write_text("".join(order(i) + "\n" for i in range(330000)))
    spent(["kcat", "-b", address, "-t", "backlog", "-P", "-X", "linger.ms=200"], lines)

    rows: Rows = {}
    for label, n, options in [("--share, 0.5 MB through a worker that only answers", 3000, ["--share", "--", ROOT + "/build/bench/listeners/worker"]),
                              ("1 MB through a worker that takes 2 ms", 6500, ["--in-flight", "1", "--", "python3", "-c", SLOW_WORKER])]:
        before = read_mb(s)
        spent([MOLDAU, "listen", "--bootstrap-server", address, "--topic", "backlog", "--group", f"g{n}", "--from-beginning", "--max-records", str(n),
               "--workers", "json", *options])
        rows[label] = {"moldau": read_mb(s) - before}
    s.stop()
    rounds.table("moldau listen on a backlog of 50 MB in batches of 1 MB: MB that the broker reads", rows.items())
