"""The barrier behind `settle()` of a Broker and a Cluster. It changes nothing, and asks over the brokers' plain listeners."""
import contextlib
import os
import time
import weakref
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, TypeVar

from broker import until
from messages import Asker

API_VERSIONS, METADATA, LIST_OFFSETS, DESCRIBE_QUORUM, DESCRIBE_MIRRORS = 18, 3, 2, 55, 10003
CONSUMER, DEBUGGER = -1, -2  # the replica ids that get the high watermark and the log end
MIRROR_ACTIVE = 0
REQUEST_S = 5
Result = TypeVar("Result")
monitors: weakref.WeakSet[Any] = weakref.WeakSet()  # each has `bootstrap`, `process` and `age_s()`


def runs(process: Any) -> bool:
    """Returns false for a process that has ended, or that a test has frozen."""
    with contextlib.suppress(OSError):
        return bool(process) and process.running() and Path(f"/proc/{process.pid}/stat").read_text().rpartition(") ")[2][0] not in "TtZ"
    return False


def is_plain(node: Any) -> bool:
    """A test can add lines to a node's file that move or secure its first listener."""
    if not hasattr(node, "file"):
        return True
    lines = dict(line.partition("=")[::2] for line in Path(node.file).read_text().splitlines())
    name = "PLAINTEXT" if node.port else "CONTROLLER"
    return f"{name}://{node.host}:{node.port or node.controller_port}" in lines["listeners"] and \
        name + ":S" not in lines.get("listener.security.protocol.map", "").replace("_" + name, "")


def call(node: Any, key: int, version: int, /, **fields: object) -> dict[str, Any]:
    with Asker(node.port or node.controller_port, node.host, REQUEST_S) as a:
        response: dict[str, Any] = a.call(key, version, **fields)
    return response


def wait(what: str, check: Callable[[], Result]) -> Result:
    """A node can stop or restart meanwhile."""
    def attempt() -> Result | None:
        with contextlib.suppress(OSError):
            return check()
        return None
    result: Result = until(what, attempt)
    return result


def applied_offset(node: Any) -> int:
    """Each shard has its own copy of the metadata, and connections go to the shards in turn."""
    shards = int(node.settings.get("moldau.shards") or node.settings.get("moldau_shards") or len(os.sched_getaffinity(0)))
    return min(int(call(node, API_VERSIONS, 3, client_software_name=b"test", client_software_version=b"1").get("finalized_features_epoch", -1))
               for _ in range(shards))


class Barrier:
    def __init__(self, nodes: Sequence[Any]) -> None:
        self.nodes = nodes

    def brokers(self) -> list[Any]:
        return [n for n in self.nodes if n.port and runs(n.process)]

    def newest(self) -> Any:
        if not (brokers := self.brokers()):
            raise ConnectionError("no broker runs")
        return max(brokers, key=applied_offset) if brokers[1:] else brokers[0]

    def committed_offset(self) -> int:
        """A login that may not describe the quorum still learns the offset of each change that a broker has confirmed."""
        node = self.newest()
        quorum = call(node, DESCRIBE_QUORUM, 0, topics=[{"topic_name": b"__cluster_metadata", "partitions": [{}]}])
        return max([applied_offset(node)] + [p["high_watermark"] - 1 for t in quorum["topics"] for p in t["partitions"] if not p["error_code"]])

    def metadata(self, controllers: bool = False) -> None:
        """A broker that is cut off counts until the cluster has fenced it."""
        def applied() -> bool:
            listed = {b["node_id"] for b in call(self.newest(), METADATA, 9, topics=[])["brokers"]}
            due = [n for n in self.nodes if runs(n.process) and (n.id in listed if n.port else controllers and not n.java and is_plain(n))]
            return all(applied_offset(n) >= offset for n in due)
        if len(self.nodes) > 1:  # a single node confirms a change when all its shards have it
            offset, = wait("the metadata's offset", lambda: [self.committed_offset()])
            wait(f"every node to apply the metadata up to offset {offset}", applied)

    def led(self, topics: Sequence[str]) -> Iterator[tuple[Any, bytes, dict[str, Any]]]:
        """Yields the partitions whose leader runs, with it and their topic."""
        named = [{"name": t.encode()} for t in topics] or None
        running = self.brokers()
        for t in call(self.newest(), METADATA, 9, topics=named, allow_auto_topic_creation=0)["topics"]:
            yield from ((n, t["name"], p) for p in t["partitions"] for n in running if len(self.nodes) == 1 or n.id == p["leader_id"])

    def offsets(self, topics: Sequence[str], replica_id: int) -> dict[tuple[bytes, int], dict[str, Any]]:
        wanted: dict[Any, dict[bytes, list[dict[str, int]]]] = {}
        for node, name, p in self.led(topics):
            wanted.setdefault(node, {}).setdefault(name, []).append({"partition_index": p["partition_index"], "timestamp": -1})
        responses = [call(node, LIST_OFFSETS, 1, replica_id=replica_id, topics=[{"name": t, "partitions": p} for t, p in of.items()])
                     for node, of in wanted.items()]
        return {(t["name"], p["partition_index"]): p for r in responses for t in r["topics"] for p in t["partitions"]}

    def records(self, topics: Sequence[str]) -> None:
        """The log ends are those at the call, so that a steady load cannot keep it waiting."""
        def ends() -> list[dict[tuple[bytes, int], dict[str, Any]]]:
            found = self.offsets(topics, DEBUGGER)
            return [] if any(p["error_code"] for p in found.values()) else [found]
        due, = wait("the leaders' log ends", ends)
        wait("the high watermarks", lambda: all(not p["error_code"] and p["offset"] >= due[key]["offset"]
                                                for key, p in self.offsets(topics, CONSUMER).items() if key in due))

    def mirrors(self) -> None:
        def compared() -> bool:
            listed = call(self.newest(), DESCRIBE_MIRRORS, 0)
            coordinator = [n for n in self.brokers() if len(self.nodes) == 1 or n.id == listed["coordinator_id"]]
            return all(coordinator and not call(coordinator[0], DESCRIBE_MIRRORS, 0, name=m["name"], sync=1)["error_code"]
                       for m in listed["mirrors"] if m["state"] == MIRROR_ACTIVE)
        if not any(n.java for n in self.nodes):
            wait("a round of each mirror", compared)

    def monitors(self) -> None:
        """The first round to end may have begun earlier. The age is rounded to seconds."""
        addresses = {f"{n.host}:{n.port}" for n in self.nodes}
        for m in [m for m in monitors if runs(m.process) and addresses & set(m.bootstrap.split(","))] * 2:
            began = time.monotonic()
            until("a round of the monitor", lambda m=m, began=began: time.monotonic() - began > m.age_s() + 1)


def settle(nodes: Sequence[Any], topics: Sequence[str] = ()) -> None:
    """Returns when every running node has applied the metadata, the high watermarks have reached the log ends, and each mirror and monitor
    has finished a round that began after the call. With topics, it waits only for the brokers' metadata and for those topics."""
    assert all(is_plain(n) for n in nodes if n.port), "settle() needs plain listeners"
    barrier = Barrier(nodes)
    barrier.metadata(controllers=not topics)
    barrier.records(topics)
    if not topics:
        barrier.mirrors()
        barrier.metadata(controllers=True)  # a mirror's round creates topics and ACLs
        barrier.monitors()


def changed(cluster: Any, *topics: str) -> None:
    """For fixtures that have changed the metadata, or created topics. Only a cluster with plain listeners is waited for."""
    nodes = getattr(cluster, "nodes", ())
    if all(is_plain(n) for n in nodes if n.port):
        Barrier(nodes).metadata()
        if topics and len(nodes) > 1:
            Barrier(nodes).records(topics)
