"""A small cluster on which a command line runs, and which then returns to the same state."""
import dataclasses
import json
import re
import shutil
import subprocess
import time
from pathlib import Path
from string import Template

import streams
from backups import now_ms, write
from broker import MOLDAU, MOLDAU_RELEASE, equal, free_port, sh, until
from cluster import Cluster
from messages import Asker
from web_console import Transaction, commit, coordinator

INPUT = "k:one\nk:two\n"
ENDLESS = -1  # the exit code of a line that had to be stopped
LOGIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="ann" password="p" user_ann="p";'
PART = {"topic": "orders", "partition": 0}
FILES = {
    "settings": "retention.ms = 7000000 \ncleanup.policy=compact,delete\n",
    "offsets.csv": "orders,0,1\norders,1,9\n", "grouped.csv": "g,orders,0,1\nother,orders,0,0\n", "negative.csv": "orders,0,-1\n",
    "cut.json": json.dumps({"version": 1, "partitions": [dict(PART, offset=2)]}),
    "beyond.json": json.dumps({"version": 1, "partitions": [dict(PART, offset=99)]}),
    "plan.json": json.dumps({"version": 1, "partitions": [dict(PART, replicas=[1])]}),
    "topics.json": json.dumps({"version": 1, "topics": [{"topic": "orders"}]}),
    "login": f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={LOGIN}\n",
    "node": "process.roles=controller\nnode.id=1\nlisteners=C://127.0.0.1:1\ncontroller.listener.names=C\n"
            "controller.quorum.bootstrap.servers=127.0.0.1:1\nlog.dirs=$DIR/formatted\n",
}
SETUP = """topics --create --topic orders --replica-assignment $REPLICAS,$REPLICAS
topics --create --topic orders-tmp --replica-assignment $REPLICAS
topics --create --topic open --replica-assignment $REPLICAS
topics --create --topic g-s-changelog
topics --create --topic pay.eu --config cleanup.policy=compact
acls --add --allow-principal User:ann --deny-principal User:eve --topic orders --group * --group g --cluster --transactional-id tx
acls --add --allow-principal User:bob --producer --topic orders
acls --add --allow-principal User:bob --topic pay --resource-pattern-type prefixed
configs --alter --user ann --add-config consumer_byte_rate=100000000
client-metrics --alter --name watched --interval 5000 --metrics org.
share-groups --reset-offsets --group workers --topic orders --to-earliest --execute"""


@dataclasses.dataclass
class Outcome:
    code: int
    stdout: str
    changes: list  # the facts that have gone, with "-", and the new ones, with "+"
    stderr: str = ""


class World:
    """With three brokers, the leader of the topics is killed just before each line runs. patience_s is the clients' timeout."""

    def __init__(self, brokers=1, patience_s=60):
        self.cluster = Cluster(
            brokers, controllers=brokers // 3, binary=MOLDAU_RELEASE, moldau_shards=1, metadata_max_idle_interval_ms=0,
            super_users="User:ANONYMOUS;User:ann", delegation_token_secret_key="k",
            authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer", default_replication_factor=brokers,
            offsets_topic_num_partitions=1, transaction_state_log_num_partitions=1, share_coordinator_state_topic_num_partitions=1,
            share_coordinator_state_topic_replication_factor=brokers, share_coordinator_state_topic_min_isr=1, transaction_max_timeout_ms=86400000,
            group_share_heartbeat_interval_ms=100, group_share_min_heartbeat_interval_ms=100)
        self.node, self.dir = self.cluster.brokers[-1], Path(self.cluster.dir, "work")
        self.patience_s = patience_s
        self.values = {"B": f"127.0.0.1:{self.node.port}", "C": f"127.0.0.1:{self.cluster.controllers[0].controller_port}",
                       "LOGIN": f"127.0.0.1:{free_port()}", "DIR": str(self.dir)}
        self.fill(":".join(str(n.id) for n in self.cluster.brokers))
        for n in self.cluster.nodes:
            n.kill()
        for n in self.cluster.nodes:
            shutil.copytree(n.data, n.data + ".saved")
        self.restore()
        self.start = self.facts()

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.cluster.__exit__(*exc)

    def filled(self, text):
        return Template(text).safe_substitute(self.values)

    def fill(self, replicas):
        self.dir.mkdir()
        timeouts = "".join(f"{name}.ms={self.patience_s * 1000}\n" for name in ("request.timeout", "default.api.timeout", "max.block"))
        for name, text in dict(FILES, client=timeouts).items():
            (self.dir / name).write_text(self.filled(text))
        if replicas == "1":
            with open(self.node.file, "a") as f:
                f.write(self.filled("listeners=PLAINTEXT://$B,CONTROLLER://$C,SASL_PLAINTEXT://$LOGIN\nsasl.enabled.mechanisms=PLAIN\n"
                                    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT\n"
                                    f"listener.name.sasl_plaintext.plain.sasl.jaas.config={LOGIN}\n"))
            self.node.stop()
            self.node.restart()
            self.values["HMAC"] = re.search(r"\S{86}==", self.tokens("--create", "--max-life-time-period", "-1"))[0]

        for line in SETUP.replace("$REPLICAS", replicas).split("\n"):
            sh(MOLDAU_RELEASE, *line.split(), "--bootstrap-server", self.values["B"])
        time_ms = now_ms()  # the same for all, so that the record with the greatest timestamp is always the first
        for topic, partition in ("orders", 0), ("orders", 1), ("orders-tmp", 0):
            for value in "abcde":
                write(self.cluster.brokers[0], topic, value, partition=partition, time_ms=time_ms)
        commit(self.node.port, "g", "orders", 4, 2)
        commit(self.node.port, "other", "orders", 2)
        Transaction(self.node.port, "tx", "open", b"v", timeout_ms=86400000)
        with Asker(self.node.port) as first, Asker(coordinator(first, "counter")) as a:
            member = streams.Member(a, b"counter", b"m", streams.sub(b"0", [b"orders"], stores=[b"counter-s-changelog"])).settle()
            equal([member.commit(b"orders", 0, 1), member.beat(member_epoch=-1)["error_code"]], [0, 0])
        shutil.copy(self.node.data + "/orders-0/00000000000000000000.log", self.dir)

    def tokens(self, *words):
        return sh(MOLDAU_RELEASE, "delegation-tokens", "--bootstrap-server", self.values["LOGIN"], "--command-config", str(self.dir / "login"), *words)

    def restore(self):
        shutil.rmtree(self.dir / "formatted", ignore_errors=True)
        for n in self.cluster.nodes:
            n.kill()
        for n in self.cluster.nodes:
            shutil.rmtree(n.data)
            shutil.copytree(n.data + ".saved", n.data)
            n.start()
        until("the nodes", lambda: all(n.ready() for n in self.cluster.nodes))
        until("all replicas", lambda: all(p["leader_id"] > 0 and len(p["isr_nodes"]) == len(p["replica_nodes"]) for t in self.topics() for p in t["partitions"]))
        self.facts()

    def files(self):
        """A broker stores each change before it responds, and looking at its files is much cheaper than asking it."""
        return subprocess.run(["find", self.node.data, self.dir, "-printf", "%p %s %T@\n"], capture_output=True).stdout

    def topics(self):
        with Asker(self.node.port) as a:
            return a.call(3, 9)["topics"]

    def facts(self):
        def attempt():
            try:
                return {" ".join(repr(x.decode()) if isinstance(x, bytes) else str(x) for x in fact) for fact in self.read()}
            except (BlockingIOError, ConnectionError):
                return None
        return until("the cluster's state", attempt)

    def read(self):
        def loaded(response):
            if re.search(r"'error_code': (5|6|14|15|16|78)\b", str(response)):
                raise BlockingIOError
            return response

        topics = loaded([t for t in self.topics() if not t["is_internal"]])
        for node in self.cluster.brokers:
            led = {t["name"].decode(): mine for t in topics if (mine := [p["partition_index"] for p in t["partitions"] if p["leader_id"] == node.id])}
            if not led and node.process.poll() is not None:
                continue
            with Asker(node.port) as a:
                for end in -2, -1:
                    for key, (error, _, offset) in a.offsets(led, end).items():
                        loaded({"error_code": error})
                        yield "start" if end == -2 else "end", *key, offset
                for t in loaded(a.call(66, 0))["transaction_states"]:
                    yield "transaction", t["transactional_id"], t["transaction_state"]
                for g in loaded(a.call(16, 5))["groups"]:
                    api, field = ((90, 0), "start_offset") if g["group_type"] == b"share" else ((9, 8), "committed_offset")
                    yield "group", g["group_id"]
                    for t in loaded(a.call(*api, groups=[{"group_id": g["group_id"]}]))["groups"][0]["topics"]:
                        yield from (("offset", g["group_id"], t.get("name") or t["topic_name"], p["partition_index"], p[field]) for p in t["partitions"])

        with Asker(self.node.port) as a:
            named = a.call(74, 1, resource_types=[2, 16, 32])["config_resources"] + [{"resource_type": 4, "resource_name": n} for n in (b"", b"%d" % self.node.id)]
            for r in a.call(32, 2, resources=named)["results"]:
                yield from (("setting", r["resource_type"], r["resource_name"], c["name"], c["value"]) for c in r["configs"] if c["config_source"] not in (4, 5))
            anything = dict.fromkeys(("resource_name_filter", "principal_filter", "host_filter"))
            for r in a.call(29, 2, resource_type_filter=1, pattern_type_filter=1, operation=1, permission_type=1, **anything)["resources"]:
                yield from (("acl", r["resource_type"], r["resource_name"], r["pattern_type"], *x.values()) for x in r["acls"])
            for e in a.call(48, 1)["entries"]:
                yield from (("quota", sorted(tuple(x.values()) for x in e["entity"]), *v.values()) for v in e["values"])
            yield from (("password", r["user"], r["credential_infos"]) for r in a.call(50, 0)["results"])
            yield from (("feature", *f.values()) for f in a.call(18, 4, client_software_name=b"t", client_software_version=b"1")["finalized_features"])
        for file in self.dir.glob("formatted/meta.properties"):
            yield "formatted", re.findall(r"cluster.id=.*", file.read_text())

    def masked(self, text):
        """Hides what differs from run to run: addresses, ids and times."""
        for name, value in self.values.items():
            text = text.replace(value, "$" + name)
        text = text.replace(str(self.node.port), "PORT").replace(self.cluster.dir, "DIR")
        text = re.sub(r"\S{86}==|(?<![\w-])(?=[\w-]*[A-Z])[\w-]{21}[AQgw](?![\w-])|(?<=console-consumer-)\d+|(?<=producer-)[\w-]{22}", "ID", text)
        return re.sub(r"\b\d{13}\b|\d{4}-\d\d-\d\dT\d\d:\d\d|(?<=crc: )\d+", "TIME", text)

    def moldau(self, *words):
        try:
            p = subprocess.run([MOLDAU, *words], input=INPUT.encode(), capture_output=True, cwd=self.dir, timeout=self.limit_s(words[0]))
            return p.returncode, p.stdout.decode(), p.stderr.decode()
        except subprocess.TimeoutExpired as e:
            return ENDLESS, "", (e.stderr or b"").decode()

    def limit_s(self, tool):
        return 5 if tool == "replica-verification" else 30 + self.patience_s

    def play(self, words, run=None):
        """Runs a line with moldau, or with run(*words), which returns the exit code and both outputs."""
        failover = len(self.cluster.brokers) > 1
        if failover:
            sh(MOLDAU_RELEASE, "leader-election", "--bootstrap-server", self.values["B"], "--election-type", "preferred", "--all-topic-partitions")
            self.facts()
            self.cluster.brokers[0].kill()
        files = self.files()
        code, stdout, stderr = (run or self.moldau)(*map(self.filled, words))

        now = self.start if files == self.files() and not failover else self.facts()
        changes = ["- " + fact for fact in self.start - now] + ["+ " + fact for fact in now - self.start]
        if words[0] == "delegation-tokens":
            changes += [f"token {t['owner']} {t['renewers']}" for t in json.loads(self.tokens("--describe", "--output", "json"))["tokens"]
                        if t["expiry_time_ms"] > time.time() * 1000]
        if failover or files != self.files():
            self.restore()
        return Outcome(code, self.masked(stdout), sorted(map(self.masked, changes)), self.masked(stderr))
