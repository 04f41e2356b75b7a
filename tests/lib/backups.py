"""The commands backup and restore under test, and what a cluster holds afterwards."""
import os
import re
import shlex
import tempfile
import time

import manual
import settling
from broker import MOLDAU, Broker, equal, sh, until
from messages import Asker
from wire import batch

PROGRAM = MOLDAU
CHANGING = {"--create", "--alter", "--delete", "--add", "--remove"}


def folder():
    return tempfile.TemporaryDirectory(prefix="moldau-backup-")


def now_ms():
    return int(time.time() * 1000)


def run(command, cluster, *args, code=0, env=None, program=PROGRAM):
    """Returns all that it printed."""
    p = sh(program, command, *(["--bootstrap-server", cluster.bootstrap] if cluster else []), *args, check=False, env=env)
    said = p.stdout + p.stderr
    assert p.returncode == code and not re.search("Sanitizer|runtime error", said), "%s %s gave %d\n%s" % (command, args, p.returncode, said[-3000:])
    return said


def tool(command, cluster, *args):
    said = run(command, cluster, *args, program=MOLDAU)
    if CHANGING.intersection(args):
        settling.changed(cluster)
    return said


def backup(cluster, to, *args, **more):
    return run("backup", cluster, "--to", to, *args, **more)


def restore(cluster, source, *args, **more):
    return run("restore", cluster, "--from", source, "--execute", *args, **more)


def has(text, *words):
    assert all(w in text for w in words), "%r are not all in:\n%s" % (words, text[-3000:])


def write(broker, topic, *values, partition=0, time_ms=None, key=None):
    """One batch to a single broker."""
    records = batch([v if isinstance(v, bytes) else v.encode() for v in values], time_ms or now_ms(), key)
    with Asker(broker.port) as a:
        until("a leader", lambda: a.produce({topic: [partition]}, records)[topic, partition][0] == 0)


def create(cluster, topic, partitions=1, *settings):
    tool("topics", cluster, "--create", "--topic", topic, "--partitions", str(partitions), *(x for s in settings for x in ("--config", s)))
    settling.changed(cluster, topic)


def topics(cluster):
    return tool("topics", cluster, "--list", "--exclude-internal").split()


def committed(cluster, topic, form="%p:%o=%s"):
    """As librdkafka reads them, in the order of partitions and offsets."""
    lines = sh("kcat", "-b", cluster.bootstrap, "-C", "-t", topic, "-e", "-q", "-Z", "-f", "%p " + form + "\n", "-X", "isolation.level=read_committed",
               "-X", "fetch.wait.max.ms=%d" % getattr(cluster, "fetch_wait_ms", 10)).splitlines()
    return [x.split(" ", 1)[1] for x in sorted(lines, key=lambda x: int(x.split()[0]))]


def positions(cluster, group):
    """{(topic, partition): offset}"""
    rows = [x.split() for x in tool("consumer-groups", cluster, "--describe", "--group", group).splitlines()]
    return {(x[1], int(x[2])): int(x[3]) for x in rows if x[:1] == [group] and x[3] != "-"}


def recover_as_the_manual_says(source, login, env=None):
    """Runs the main examples of docs/BACKUP.md. source is reached without a login, and the examples use `login`."""
    def paste(part):
        text = manual.block("BACKUP.md", part).replace("--bootstrap-server localhost:9092", shlex.join(login)).replace("localhost:9192", new.bootstrap)
        return sh("sh", "-ec", 'cd "$0"; PATH="$1:$PATH"\n' + text, d, os.path.dirname(PROGRAM), env=env)

    noon = 1777636800000
    with Broker() as new, folder() as d:
        create(source, "orders", 1, "retention.ms=-1")
        for i, total in enumerate([10, 20, -1, 30]):
            write(source, "orders", '{"total": %d}' % total, time_ms=noon - 1500 + 1000 * i)
        tool("consumer-groups", source, "--group", "billing", "--topic", "orders", "--reset-offsets", "--to-offset", "1", "--execute")
        has(paste("--list"), "Point 1 of", "The backup is sound")
        has(paste("backups/shop-2"), "add --execute", "Restored ")
        equal(committed(new, "orders", "%o %T %s"), committed(source, "orders", "%o %T %s"))
        equal(sh("kcat", "-b", new.bootstrap, "-G", "billing", "-c", "1", "-q", "-f", "%o", "orders"), "1")
        has(paste("orders-before"), '"offset":2')
        equal(committed(new, "orders-before"), committed(source, "orders")[:2])
        has(paste("moldau archive"), "Archived 4 records")
