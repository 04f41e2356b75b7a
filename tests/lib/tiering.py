"""Tiered storage under test: settings that make it act at once, and ways to fill a topic and to see the store."""
import base64
import glob
import os
import re
import tempfile
from pathlib import Path

import install
from backups import create, tool
from broker import JAVAC, MOLDAU, ROOT, sh, until

TOPIC = "__remote_log_metadata"
QUICK = {"remote.log.storage.system.enable": "true", "remote.log.manager.task.interval.ms": 100, "log.retention.check.interval.ms": 100,
         "log.segment.delete.delay.ms": 0, "remote.log.manager.task.retry.backoff.max.ms": 500,
         "rlmm.config.remote.log.metadata.topic.num.partitions": 3}
SEGMENT = "internal.segment.bytes=20000"


def folder():
    return tempfile.TemporaryDirectory(prefix="moldau-tiers-")


def settings(store, **more):
    """store is a directory or a URL."""
    return {**QUICK, "moldau.remote.storage.url": store if "://" in store else "file://" + store, **more}


def tiered(cluster, topic, partitions=1, *more):
    """Creates a topic whose records leave the local disk as soon as they are uploaded."""
    create(cluster, topic, partitions, "remote.storage.enable=true", "local.retention.ms=1", SEGMENT, *more)
    until("the leaders", lambda: len(sh(MOLDAU, "get-offsets", "--bootstrap-server", cluster.bootstrap, "--topic", re.escape(topic),
                                        check=False).stdout.split()) == partitions)


def fill(cluster, topic, n, first=0, partition=0, options=()):
    """Writes n records of about 500 bytes in small batches, and returns their values."""
    values = ["%d-%s" % (i, "x" * 500) for i in range(first, first + n)]
    sh("kcat", "-b", cluster.bootstrap, "-P", "-t", topic, "-p", str(partition), "-X", "batch.num.messages=5", "-X", "enable.idempotence=true",
       *options, stdin="\n".join(values) + "\n")
    return values


def offset(cluster, topic, time, partition=0):
    said = tool("get-offsets", cluster, "--topic-partitions", "%s:%d" % (topic, partition), "--time", time).strip()
    return int(said.rsplit(":", 1)[1]) if said else -1


def until_remote(cluster, topic, partition=0):
    """Waits until no record of the partition is on its leader's disk."""
    until(topic + " to be remote", lambda: offset(cluster, topic, "earliest-local", partition) == offset(cluster, topic, "latest", partition))


def is_held(cluster, partition: str, by: str) -> bool:
    """Whether doctor says that a partition keeps its local segments, because the events of another one are lost."""
    said = " ".join(sh(MOLDAU, "doctor", "--bootstrap-server", cluster.bootstrap, check=False).stdout.split())
    return bool(re.search("cannot delete local segments of [^:]*%s[^:]*: local segments stay until the events of %s " % (partition, by), said))


def store_id(store: str) -> str:
    with open(store + "/.moldau-tiers") as f:
        return f.read().strip()


def objects(store, suffix=""):
    """The keys in a directory store, sorted."""
    return sorted(os.path.relpath(p, store) for p in glob.glob(store + "/**/*" + suffix, recursive=True) if os.path.isfile(p))


def peer():
    """Installs Apache Kafka 4.3.1 in libs, and Aiven's plug-in in plugin. The plug-in does not load in 4.4.0."""
    here = ROOT + "/tests/peer"

    def fetch(d):
        sh("mvn", "-q", "-B", "-f", here + "/pom.xml", "-Dkafka=4.3.1", "dependency:copy-dependencies", "-DoutputDirectory=" + d + "/libs", timeout=900)
        sh("mvn", "-q", "-B", "-f", here + "/tiered/pom.xml", "dependency:copy-dependencies", "-DoutputDirectory=" + d + "/plugin", timeout=900)
        sh(*JAVAC, "-d", d + "/classes", "-cp", d + "/libs/*:" + d + "/plugin/*", here + "/tiered/FileSystemStorage.java")
        sh("jar", "cf", d + "/plugin/directory.jar", "-C", d + "/classes", ".")
    return install.once("tiered-peer", "".join(Path(here, x).read_text() for x in ("pom.xml", "tiered/pom.xml", "tiered/FileSystemStorage.java")), fetch)


def plugin_settings(store):
    """For one broker of peer(), whose libs must be in KAFKA_LIBS. moldau accepts them too."""
    return {"remote.log.storage.system.enable": "true", "remote.log.metadata.manager.listener.name": "PLAINTEXT",
            "remote.log.storage.manager.class.name": "io.aiven.kafka.tieredstorage.RemoteStorageManager",
            "remote.log.storage.manager.class.path": peer() + "/plugin/*",
            "rlmm.config.remote.log.metadata.topic.replication.factor": 1, "rlmm.config.remote.log.metadata.topic.min.isr": 1,
            "rsm.config.storage.backend.class": "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage",
            "rsm.config.storage.root": store, "rsm.config.chunk.size": 4194304,
            "remote.log.manager.task.interval.ms": 200, "log.retention.check.interval.ms": 200, "log.initial.task.delay.ms": 200}


def topic_id(partition_dir):
    return base64.urlsafe_b64decode(Path(partition_dir, "partition.metadata").read_text().split()[-1] + "==")
