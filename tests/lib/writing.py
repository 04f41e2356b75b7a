"""What tests of clusters do: topics, a writer that goes on all the time, and what must be true of what it wrote."""
import collections
import glob
import json
import subprocess

import install
import settling
from broker import MOLDAU, ROOT, equal, sh, until


def create(c, topic, partitions=6, replicas=3, **configs):
    more = [x for k, v in configs.items() for x in ("--config", "%s=%s" % (k.replace("_", "."), v))]
    sh(MOLDAU, "topics", "--bootstrap-server", c.bootstrap, "--create", "--topic", topic, "--partitions", str(partitions),
       "--replication-factor", str(replicas), *more)
    settling.changed(c, topic)


def describe(c, topic):
    """[(leader, replicas, isr)] by partition. It waits for a new topic, whose creation is confirmed before every broker knows it."""
    def known():
        p = sh(MOLDAU, "topics", "--bootstrap-server", c.bootstrap, "--describe", "--topic", topic, check=False)
        return "does not exist as expected" not in p.stdout + p.stderr and p
    p = until("topic %s to be known" % topic, known)
    equal(p.returncode, 0, p.stdout[-2000:] + p.stderr[-2000:])
    out = p.stdout
    rows = [dict(f.split(": ", 1) for f in line.strip().split("\t") if ": " in f) for line in out.split("\n") if "Leader: " in line]
    ids = lambda s: sorted(int(i) for i in s.split(",") if i)
    return [(int(r["Leader"]) if r["Leader"] != "none" else -1, ids(r["Replicas"]), ids(r["Isr"])) for r in rows]


def in_sync(c, topic, n=3):
    return until("%d in-sync replicas of %s" % (n, topic), lambda: all(len(isr) == n and leader > 0 for leader, _, isr in describe(c, topic)))


class Writer:
    def __init__(self, c, topic, *more):
        self.p = subprocess.Popen([install.python(), ROOT + "/tests/cluster/writer.py", c.bootstrap, topic, *more],
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def more(self, lines=3):
        """Waits until it has written on."""
        for _ in range(lines):
            assert self.p.stdout.readline(), "the writer has ended"

    def end(self):
        out, _ = self.p.communicate("\n", timeout=180)
        return json.loads(out.strip().rsplit("\n", 1)[-1])


def read(c, topic, *more):
    out = sh("kcat", "-b", c.bootstrap, "-C", "-t", topic, "-e", "-q", "-f", "%s\\n", "-X", "isolation.level=read_committed", *more)
    return [int(v) for v in out.split()]


def nothing_lost(c, topic, told):
    assert told["acked"], "nothing was acknowledged: %s" % told["refused"]
    got = read(c, topic)
    equal(len(set(told["acked"]) - set(got)), 0, "acknowledged records that are lost")
    sent = collections.Counter(set(got)) + collections.Counter(told["renumbered"])  # see Log in writer.py
    equal(sorted(collections.Counter(got) - sent), [], "records that are repeated")


def replicas_equal(c, topic):
    """The files of all replicas, byte for byte."""
    in_sync(c, topic)

    def same():
        for p, (_, replicas, _) in enumerate(describe(c, topic)):
            logs = [b"".join(open(f, "rb").read() for f in sorted(glob.glob("%s/%s-%d/*.log" % (c.node(i).data, topic, p)))) for i in replicas]
            if len(set(logs)) != 1:
                return False
        return True
    until("equal replicas", same)
