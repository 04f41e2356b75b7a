"""The commands that handle records, each beside the program that people would use instead: kcat, or Python with fastavro."""
# The helpers in tests/lib have no annotations.
# mypy: disable-error-code="import-not-found, import-untyped, no-untyped-call"
import json
import os
import subprocess
import time
from pathlib import Path

import install
import rounds
from broker import MOLDAU, ROOT
from options import QUICK
from system import Rows, System
from web_console import Service

CASE_NAMES = ["commands", "refetching"]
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
            "peer": spent([install.python("fastavro", ["fastavro==1.12.1"]), "-c", FASTAVRO, SCHEMA], lines)[1]}
    s.stop()
    rounds.table(f"{n:,} JSON records of 150 bytes", rows.items())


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
