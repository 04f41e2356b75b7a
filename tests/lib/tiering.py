"""Tiered storage under test: settings that make it act at once, and ways to fill a topic and to see the store."""
import glob
import os
import tempfile

from backups import create, tool
from broker import sh, until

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


def objects(store, suffix=""):
    """The keys in a directory store, sorted."""
    return sorted(os.path.relpath(p, store) for p in glob.glob(store + "/**/*" + suffix, recursive=True) if os.path.isfile(p))
