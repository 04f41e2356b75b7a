"""The case `balance`: the planner's speed and economy, and what a move costs a producer."""
# The helpers in tests/lib and the older benchmarks have no annotations.
# mypy: disable-error-code="import-not-found, import-untyped, no-untyped-call"
import json
import subprocess
import time
from typing import Any

from broker import MOLDAU, ROOT, sh
from cluster import Cluster
from clusters import LOAD
from kafka import java_says
from rounds import table
from writing import in_sync

CASE_NAMES = ["balance"]


def copies(c: Any, kafka: bool) -> dict[str, float]:
    """The replicas that `balance` and `reassign-partitions --generate` would copy when broker 4 joins, relative to its share."""
    b = ["--bootstrap-server", c.bootstrap]
    sh(MOLDAU, "topics", *b, "--create", "--topic", "pairs", "--replica-assignment", ",".join(["1:2", "2:3", "3:1"] * 16))
    in_sync(c, "pairs", 2)
    moves = json.loads(sh(MOLDAU, "balance", *b, "--output", "json"))["moves"]
    with open(c.dir + "/topics.json", "w") as f:
        json.dump({"version": 1, "topics": [{"topic": "pairs"}]}, f)
    args = [*b, "--generate", "--topics-to-move-json-file", f.name, "--broker-list", "1,2,3,4"]
    said = java_says("reassign-partitions", *args) if kafka else sh(MOLDAU, "reassign-partitions", *args)
    before, after = ({p["partition"]: set(p["replicas"]) for p in json.loads(x)["partitions"]} for x in said.splitlines() if x.startswith("{"))
    sh(MOLDAU, "topics", *b, "--delete", "--topic", "pairs")
    return {"moldau": sum(len(set(m["to"]) - set(m["from"])) for m in moves) / 24, "kafka": sum(len(after[p] - before[p]) for p in before) / 24}


def balance(system: object, quick: bool, kafka: bool) -> None:
    """Wanted: a plan for 100,000 replicas within a second, at most 1.1 times the bytes that have to move, and a p99 that at most doubles."""
    plan = json.loads(sh(ROOT + "/build/bench/plan", "100", "10", "100000"))
    table("100,000 replicas in 3 racks, after 10 brokers have joined 90", [
        ("ms for the plan", {"moldau": plan["ms"]}), ("bytes copied / lower bound", {"moldau": plan["of_bound"]}),
        ("afterwards, the farthest broker from the mean, %", {"moldau": plan["farthest"] * 100})])
    moved_mb = 500 if quick else 2000
    with Cluster(brokers=4, controllers=1, broker_session_timeout_ms=9000) as c:
        b = ["--bootstrap-server", c.bootstrap]

        def load(mode: str, topic: str, **keys: float) -> Any:
            return json.loads(sh(LOAD, f"127.0.0.1:{c.brokers[0].port}", mode, f"topic={topic}", *(f"{k}={v}" for k, v in keys.items()), timeout=900))
        compared = copies(c, kafka)
        sh(MOLDAU, "topics", *b, "--create", "--topic", "t", "--replica-assignment", ",".join(["1:2:3"] * 8))
        in_sync(c, "t")
        load("produce", "t", acks=-1, batch=262144, seconds=600, limit=moved_mb * 4 // 3)
        sh("sync")
        planned = json.loads(sh(MOLDAU, "balance", *b, "--output", "json"))
        bound = sum(x["before"]["bytes"] for x in planned["brokers"]) / 4
        # The producer's partitions stay where they are, so only the moves of t are taken from the plan.
        with open(c.dir + "/plan.json", "w") as f:
            json.dump({"version": 1, "partitions": [{"topic": "t", "partition": m["partition"], "replicas": m["to"]} for m in planned["moves"]
                                                    if m["topic"] == "t"]}, f)
        sh(MOLDAU, "topics", *b, "--create", "--topic", "live", "--replica-assignment", ",".join(["1:2:4"] * 8))
        in_sync(c, "live")
        seconds = moved_mb // 50 - 2
        load("rate", "live", acks=-1, batch=16384, mb=10, seconds=3)  # followers connect
        alone = load("rate", "live", acks=-1, batch=16384, mb=10, seconds=seconds)
        began = time.time()
        sh(MOLDAU, "reassign-partitions", *b, "--execute", "--reassignment-json-file", f.name, "--throttle", "50000000")
        beside = load("rate", "live", acks=-1, batch=16384, mb=10, seconds=seconds)
        while "No partition" not in subprocess.check_output([MOLDAU, "reassign-partitions", *b, "--list"], text=True):
            time.sleep(0.1)
        rate = planned["bytes"] / 1e6 / (time.time() - began)
    table(f"a fourth broker joins three, and {moved_mb} MB move at 50 MB/s", [
        ("bytes copied / lower bound", {"moldau": planned["bytes"] / bound}), ("48 x 2 equal replicas: the same (kafka: --generate)", compared),
        ("MB/s of the move", {"moldau": rate}), ("a producer of 10 MB/s: p99 before, ms", {"moldau": alone["p99_ms"]}),
        ("the same during the move", {"moldau": beside["p99_ms"]})])
