"""One broker of Apache Kafka before 4.0, with ZooKeeper and an authorizer."""
import tempfile
from pathlib import Path

import install
from broker import JAVAC, ROOT, free_port, sh
from databases import Process

VERSIONS = "2.8.1", "3.6.0", "3.9.1"
# Commands that need what a release lacks: (commands, the releases, what they need). docs/COMPATIBILITY.md is made from this.
LACKING = [
    (("transactions list", "transactions describe"), VERSIONS[:1], "Kafka 3.0"),
    (("metadata-quorum",), VERSIONS, "KRaft"),
    (("client-metrics",), VERSIONS, "KRaft and Kafka 3.7"),
    (("share-groups", "console-share-consumer", "share-consumer-perf-test", "verifiable-share-consumer"), VERSIONS, "Share groups"),
    (("streams-groups",), VERSIONS, "Streams groups"),
]
SETTINGS = {"broker.id": 1, "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1, "transaction.state.log.replication.factor": 1,
            "transaction.state.log.min.isr": 1, "transaction.state.log.num.partitions": 1, "group.initial.rebalance.delay.ms": 0,
            "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "super.users": "User:ANONYMOUS", "log.retention.hours": 8760,
            "log.cleaner.dedupe.buffer.size": 2 << 20, "zookeeper.session.timeout.ms": 120000}
TIERS = {"remote.log.storage.system.enable": "true", "remote.log.storage.manager.class.name": "SlowStorage",
         "remote.log.metadata.manager.listener.name": "PLAINTEXT", "remote.log.manager.task.interval.ms": 500, "log.retention.check.interval.ms": 500,
         "rlmm.config.remote.log.metadata.topic.replication.factor": 1, "rlmm.config.remote.log.metadata.topic.num.partitions": 1}


class OlderKafka(Process):
    def __init__(self, version, tiered=False, **more):
        libs = install.older_kafka(version, *["-Ptiered"] * tiered)
        self.fetch_wait_ms = 1000 if tiered else 10  # a shorter wait cancels a remote read
        self.folder = tempfile.TemporaryDirectory(prefix="moldau-older-")
        d, self.port, zookeeper = self.folder.name, free_port(), free_port()
        self.bootstrap, self.sasl, self.data = "127.0.0.1:%d" % self.port, "127.0.0.1:%d" % free_port(), d + "/data"
        settings = {**SETTINGS, "listeners": f"PLAINTEXT://{self.bootstrap},SASL_PLAINTEXT://{self.sasl}", "log.dirs": self.data,
                    "zookeeper.connect": "127.0.0.1:%d" % zookeeper, **({**TIERS, "rsm.config.dir": d + "/tiers"} if tiered else {}), **more}
        Path(d, "server.properties").write_text("".join("%s=%s\n" % s for s in settings.items()))
        sh(*JAVAC, "--release", "17", "-d", d, "-cp", libs + "/*", *(f"{ROOT}/tests/peer/older/{name}.java" for name in ["WithZooKeeper"] + ["SlowStorage"] * tiered))
        super().__init__([*install.old_java(libs + "/*", d), "-Dzookeeper.forceSync=no", "WithZooKeeper", str(zookeeper), d + "/zookeeper",
                          d + "/server.properties"], d + "/log")
        self.until("Apache Kafka", lambda: "id=1] started" in self.text(), 300)

    def __exit__(self, *exc):
        super().__exit__(*exc)
        self.folder.cleanup()
