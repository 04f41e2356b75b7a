"""Three nodes under a verifiable load, of which node 1 has one file damaged at a time."""
import contextlib
import functools
import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import install
from broker import MOLDAU, ROOT, equal, sh, until
from cluster import CLUSTER_ID, Cluster
from importing import on_disk
from writing import Writer, describe, in_sync, nothing_lost, read

HARMS = "removed", "shortened", "flipped", "aged"

# For each kind of file: its pattern, which of the matches is damaged, and the byte whose lowest bit is flipped.
FILES = {
    "first segment": ("orders-0/*.log", 0, 70),
    "middle segment": ("orders-0/*.log", 1, 15),
    "last segment": ("orders-0/*.log", -1, 70),
    "compacted segment": ("state-0/*.log", 0, 7),
    "index": ("orders-0/*.index", 1, 7),
    "time index": ("orders-0/*.timeindex", 1, 2),
    "transaction index": ("orders-0/*.txnindex", 0, 9),
    "producer snapshot": ("orders-0/*.snapshot", -1, 12),
    "leader epochs": ("orders-0/leader-epoch-checkpoint", 0, -2),
    "topic id": ("orders-0/partition.metadata", 0, -3),
    "purge point": ("emptied-0/purge-point-checkpoint", 0, 7),
    "inventory": ("orders-0/*.inventory_*", 0, 0),
    "recovery points": ("recovery-point-offset-checkpoint", 0, -3),
    "start offsets": ("log-start-offset-checkpoint", 0, -2),
    "high watermarks": ("replication-offset-checkpoint", 0, -3),
    "cleaner offsets": ("cleaner-offset-checkpoint", 0, -2),
    "transaction checksums": ("txn-index-checkpoint", 0, -2),
    "topic ids": ("topic-id-checkpoint", 0, -2),
    "clean stop": (".kafka_cleanshutdown", 0, -2),
    "journal": ("journal-*", 0, 100),
    "sync mark": (".moldau-sync-well", 0, 0),
    "store mark": (".moldau-store", 0, 0),
    "lock": (".lock", 0, 0),
    "commit mark": ("metadata-commit-mark", 0, 7),
    "metadata segment": ("__cluster_metadata-0/0*.log", 0, 200),
    "metadata snapshot": ("__cluster_metadata-0/*.checkpoint", -1, 100),
    "metadata epochs": ("__cluster_metadata-0/leader-epoch-checkpoint", 0, -2),
    "quorum state": ("__cluster_metadata-0/quorum-state", 0, 0),
    "spare quorum state": ("__cluster_metadata-0/quorum-state.spare", 0, 0),
    "identity": ("meta.properties", 0, 8),
}

# The damage to these has to disappear, like that to segments. The others are rewritten, or do no harm.
MENDED = "time index", "transaction index", "leader epochs"

AT_STOP = "clean stop", "metadata epochs"  # only a clean stop writes them

SETTINGS: dict[str, Any] = {
    "replica_lag_time_max_ms": 4000, "min_insync_replicas": 2, "moldau_scrub_bytes_per_second": 50 << 20, "log_roll_ms": 1000,
    "log_index_interval_bytes": 200, "log_cleaner_backoff_ms": 500, "log_cleaner_min_cleanable_ratio": 0,
    "log_flush_offset_checkpoint_interval_ms": 1000, "metadata_log_max_record_bytes_between_snapshots": 4000,
    "transaction_state_log_num_partitions": 1}


def file_harm(path: Path, harm: str, byte: int, older: Path) -> None:
    data = bytearray(path.read_bytes())
    if harm == "removed":
        path.unlink()
    elif harm == "shortened":
        os.truncate(path, len(data) // 2)
    elif harm == "flipped" and len(data) > abs(byte):
        data[byte] ^= 1
        path.write_bytes(data)
    elif harm == "aged":  # a file that did not exist then was empty in between
        path.write_bytes(older.read_bytes() if older.exists() else b"")


class Site:
    def __init__(self, c: Cluster) -> None:
        self.c, self.one, self.outcomes = c, c.node(1), Path(c.dir, "outcomes")
        self.data = Path(self.one.data)
        self.tool("topics --create --topic orders --replica-assignment 1:2:3")
        for topic in "state", "emptied":
            self.tool(f"topics --create --topic {topic} --replica-assignment 1:2:3 --config cleanup.policy=compact --config delete.retention.ms=1")
        in_sync(c, "emptied")
        with self.outcomes.open("w") as out:
            self.orders = subprocess.Popen([install.python(), ROOT + "/tests/cluster/transactions.py", c.bootstrap, "orders", "1", "1"],
                                           stdin=subprocess.PIPE, stdout=out, text=True)
        self.state = Writer(c, "state")

    def tool(self, line: str, **more: Any) -> Any:
        return sh(MOLDAU, *line.split(), "--bootstrap-server", self.c.bootstrap, **more)

    def values(self, *ends: str) -> set[int]:
        lines = [json.loads(line) for line in self.outcomes.read_text().split("\n")[:-1]]
        return {value for line in lines if line["end"] in ends for _, value in line["values"]}

    def await_file(self, kind: str) -> None:
        def exists() -> bool:
            if kind == "purge point":
                sh("kcat", "-P", "-b", self.c.bootstrap, "-t", "emptied", "-K:", "-Z", stdin=os.urandom(8).hex() + ":\n")
            sealed = len(list(self.data.glob("orders-0/*.log"))) > 3 and len(list(self.data.glob("state-0/*.log"))) > 1
            return sealed and (kind in AT_STOP or any(self.data.glob(FILES[kind][0])))
        until("a file for " + kind, exists)

    def await_more(self) -> None:
        n = len(self.values("committed"))
        until("more transactions", lambda: len(self.values("committed")) > n + 20)

    def copy(self, to: Path, pattern: str) -> None:
        for path in self.data.glob(pattern):
            with contextlib.suppress(FileNotFoundError):
                (to / path.relative_to(self.data)).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(path, to / path.relative_to(self.data))

    def start(self, kind: str) -> None:
        """Only a node that has lost its identity needs a command."""
        if kind == "identity" and sh(MOLDAU, "server", "--check", self.one.file, check=False).returncode:
            (self.data / "meta.properties").unlink(missing_ok=True)
        if not (self.data / "meta.properties").exists():
            sh(MOLDAU, "storage", "format", "-t", CLUSTER_ID, "-c", self.one.file)
        self.one.restart()

    def await_equal(self, topic: str) -> None:
        """The load goes on, so node 1 has to get all that node 2 has now."""
        wanted = until("a log", lambda: logged(self.c.node(2).data, topic))
        wanted = wanted[:len(wanted) * 9 // 10]  # its end may yet be truncated
        until("equal replicas of " + topic, lambda: (logged(self.one.data, topic) or b"").startswith(wanted) and not any(self.data.glob("*-stray")))
        in_sync(self.c, topic)

    def check_as_leader(self) -> None:
        until("node 1 to lead", lambda: self.tool("leader-election --election-type preferred --all-topic-partitions", check=False) and
              describe(self.c, "orders")[0][0] == 1)
        committed = self.values("committed")
        count = str(len(self.values("committed", "unknown")))  # under load, a reader may never see the end
        got = until("the committed records", lambda: (got := set(read(self.c, "orders", "-c", count))) >= committed and got)
        equal(got & self.values("aborted"), set(), "aborted records that count as committed")

    def damage(self, kind: str, harm: str, crash: bool) -> None:
        pattern, which, byte = FILES[kind]
        older = Path(self.c.dir, "older")
        self.await_file(kind)
        self.copy(older, pattern)
        self.await_more()
        if kind == "journal" or (crash and kind not in AT_STOP):
            self.one.kill()
        else:
            equal(self.one.stop(), 0)

        path = sorted(self.data.glob(pattern))[which]
        whole = path.read_bytes()
        file_harm(path, harm, byte, older / path.relative_to(self.data))
        damaged = path.read_bytes() if path.exists() else None
        self.start(kind)

        self.await_more()
        for topic in "orders", "state":
            self.await_equal(topic)
        if kind in MENDED and damaged not in (whole, None):
            until(f"the end of the damage to {path}", lambda: content(path) != damaged)
        self.check_as_leader()

    def are_equal(self, topic: str) -> bool:
        logs = {logged(n.data, topic) for n in self.c.nodes}
        return len(logs) == 1 and None not in logs

    def finish(self) -> None:
        self.orders.communicate("\n", timeout=180)
        equal(self.orders.returncode, 0)
        nothing_lost(self.c, "state", self.state.end())
        self.check_as_leader()
        for topic in "orders", "state":
            until("equal replicas", functools.partial(self.are_equal, topic))
        for node in self.c.nodes[1:]:
            assert "damage" not in node.log(), "a false alarm on node %d:\n%s" % (node.id, node.log())


def content(path: Path) -> bytes | None:
    with contextlib.suppress(FileNotFoundError):
        return path.read_bytes()
    return None


def logged(directory: str, topic: str) -> bytes | None:
    """Returns None if compaction has just replaced a segment."""
    with contextlib.suppress(FileNotFoundError):
        return bytes(on_disk(directory, topic))
    return None


@contextlib.contextmanager
def loaded_cluster(**settings: Any) -> Iterator[Site]:
    with Cluster(3, **SETTINGS, **settings) as c:
        site = Site(c)
        try:
            yield site
            site.finish()
        finally:
            site.orders.kill()
            site.state.p.kill()
