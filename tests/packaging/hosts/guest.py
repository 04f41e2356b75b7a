#!/usr/bin/python3
"""The first process of the machines of long-hosts.test. Each line of input names a check and the file system to run it on."""
import contextlib
import ctypes
import fcntl
import functools
import itertools
import os
import random
import shutil
import struct
import sys
import time
import traceback
from pathlib import Path

sys.path.insert(0, "/job/tests/lib")
from broker import Broker, equal, sh, until
from wire import Wire, batch

PROGRAM = "/job/bin/moldau"
VALUES = "".join("%099d\n" % i for i in range(3000))
HAS_LANDLOCK = not os.uname().release.startswith("5.10.")
# The NFS server's grace period, in which it grants no locks, is as short as possible.
MOUNTS = {
    "ext4": "cmp -s -n 4096 /dev/vda /dev/zero && mkfs.ext4 -q -O has_journal /dev/vda; busybox mount -t ext4 /dev/vda $0; test -d /proc/fs/jbd2/vda-8",
    "xfs": "cmp -s -n 4096 /dev/vdb /dev/zero && mkfs.xfs -q /dev/vdb; busybox mount -t xfs /dev/vdb $0",
    "vfat": "busybox mkdosfs /dev/vdc; busybox mount -t vfat /dev/vdc $0",
    "9p": "busybox mount -t 9p -o trans=virtio,msize=262144 shared $0",
    "nfs": """busybox mkdir -p /mnt/ext4/export /var/lib/nfs/v4recovery; : > /var/lib/nfs/etab
              busybox mount -t nfsd nfsd /proc/fs/nfsd
              exportfs -i -o rw,fsid=0,no_root_squash,no_subtree_check 127.0.0.1:/mnt/ext4/export
              rpc.mountd -N 3; rpc.nfsd -N 3 --grace-time 10 --lease-time 90
              mount.nfs 127.0.0.1:/ $0 -n -o vers=4.1""",
}


@functools.cache
def mounted(kind):
    if kind == "nfs":
        mounted("ext4")
    os.makedirs("/mnt/" + kind, exist_ok=True)
    sh("sh", "-ec", MOUNTS[kind], "/mnt/" + kind)
    return "/mnt/" + kind


def broker(data, **settings):
    return Broker(PROGRAM, data, moldau_shards=2, offsets_topic_num_partitions=2, group_initial_rebalance_delay_ms=0, **settings)


def tool(b, line, **more):
    name, *rest = line.split()
    return sh(PROGRAM, name, "--bootstrap-server", b.bootstrap, *rest, **more)


def write(b):
    tool(b, "console-producer --topic t --request-required-acks all --request-timeout-ms 60000", stdin=VALUES)


def read(b):
    """A Metadata request behind the last fetch can outlive the consumer, and must not bring back a deleted topic."""
    return tool(b, "console-consumer --topic t --from-beginning --command-property allow.auto.create.topics=false --max-messages %d" % VALUES.count("\n"))


def now_ms():
    return int(time.time() * 1000)


def a_broker_keeps_and_deletes_records(d):
    with broker(d + "/data", log_segment_delete_delay_ms=0) as b:
        equal("sandbox: this process writes" in b.log_text(), HAS_LANDLOCK)
        write(b)
        for end in b.kill, lambda: equal(b.stop(), 0):
            end()
            b.start()
            Path("/proc/sys/vm/drop_caches").write_text("3")
            equal(read(b), VALUES)
        tool(b, "topics --delete --topic t")
        until("the directory's removal", lambda: not list(Path(b.data).glob("t-0*")))
        assert " ERROR " not in b.log_text()


def a_directory_has_one_owner(d):
    """Apache Kafka takes a record lock, and earlier releases begin with flock."""
    def refused():
        p = sh(*b.process.args, check=False)
        assert p.returncode == 1 and "in use by another broker" in p.stderr, p

    with broker(d + "/locked") as b:
        refused()
        for lock in fcntl.lockf, fcntl.flock:
            with open(b.data + "/.lock", "r+") as f, contextlib.suppress(BlockingIOError):
                lock(f, fcntl.LOCK_EX | fcntl.LOCK_NB)
                raise AssertionError(f"{lock} was granted")
        equal(b.stop(), 0)
        for lock in fcntl.lockf, fcntl.flock:
            with open(b.data + "/.lock", "r+") as f:
                lock(f, fcntl.LOCK_EX)
                refused()


def backups_and_archives_are_written(d):
    with broker(None) as source, broker(None) as target:
        write(source)
        tool(source, f"backup --to {d}/backup")
        sh(PROGRAM, "backup", "--to", d + "/backup", "--verify")
        tool(target, f"restore --from {d}/backup --execute")
        equal(read(target), VALUES)
        tool(source, f"archive --topic t --to {d}/archive --once")
        equal(sum(f.read_text().count("\n") for f in Path(d, "archive").rglob("*.jsonl")), VALUES.count("\n"))


def cold_fetches_find_no_damage(d):
    with broker(d + "/cold") as b, Wire(b.port) as w:
        w.create({"t": 1})
        records, choose = batch([bytes(1000)] * 5, now_ms()), random.Random(1)
        for _ in range(12000):
            equal(w.produce({"t": [0]}, records, acks=1)["t", 0][0], 0)
        os.sync()
        for i in range(3000):
            if i % 25 == 0:
                for name in *Path(b.data).glob("t-0/*.log"), *Path(b.data).glob("t-0/*index"):
                    with name.open() as f:
                        os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            offset = choose.randrange(60000)
            error, _, data = w.fetch({"t": [0]}, offset)["t", 0]
            equal((error, data[:8]), (0, struct.pack(">q", offset - offset % 5)), f"fetch {i}")
        assert "damage" not in b.log_text()
    shutil.rmtree(b.data)


def names_that_differ_in_case_do_not_share_a_log(d):
    def append(topic, index=0):
        with Wire(b.port) as w:
            return w.produce({topic: [index]}, batch([b"tea"], now_ms()))[topic, index]

    with broker(d + "/cases") as b:
        tool(b, "topics --create --topic orders")
        equal(append("orders"), (0, 0))
        tool(b, "topics --create --topic Orders")
        for offset in 1, 2:
            assert append("Orders")[0] and "ignores case" in b.log_text()
            equal(append("orders"), (0, offset))
            equal(b.stop(), 0)
            b.start()
        tool(b, "topics --delete --topic Orders")
        b.stop()
        b.start()
        equal(append("orders"), (0, 3))

        with Wire(b.port) as w:
            w.create({"both": 16, "BOTH": 16})
        assert all(append("both", i)[0] or append("BOTH", i)[0] for i in range(16))


@contextlib.contextmanager
def full_disk():
    filler = mounted("ext4") + "/filler"
    os.sync()
    with open(filler, "wb", buffering=0) as f:
        for step in 1 << 26, 1 << 20, 4096:
            with contextlib.suppress(OSError):
                while True:
                    os.posix_fallocate(f.fileno(), os.path.getsize(filler), step)
    try:
        yield
    finally:
        os.unlink(filler)


def a_tool_that_cannot_write_fails_and_commits_nothing(d):
    with broker(mounted("xfs") + "/tools" + d.replace("/", "-")) as b:
        write(b)
        Path(d, "bundle").write_text("old")
        consumer = f"console-consumer --topic t --group g --from-beginning --max-messages {VALUES.count(chr(10))}"
        with full_disk():
            assert "cannot write" in tool(b, f"doctor --bundle {d}/bundle", check=False).stderr
            equal(sh("sh", "-c", f"{PROGRAM} {consumer} --bootstrap-server {b.bootstrap} > {d}/lines", check=False).returncode, 1)
        equal(Path(d, "bundle").read_text(), "old")
        equal(tool(b, consumer + " --timeout-ms 60000"), VALUES)


def a_full_disk_loses_no_acknowledged_record(d):
    def append(n):
        for _ in range(n):
            value = b"%0999d" % next(numbers)
            if w.produce({"t": [0]}, batch([value], now_ms()))["t", 0][0] == 0:
                acknowledged.append(value)

    acknowledged, numbers = [], itertools.count()
    with broker(d + "/full") as b:
        with Wire(b.port) as w:
            w.create({"t": 1})
            until("the journal", lambda: append(20) or list(Path(b.data).glob("journal-*")))
            append(200)
            with full_disk():
                for _ in range(2):
                    append(30)
                    os.sync()
            append(10)
        b.stop()
        Path("/proc/sys/vm/drop_caches").write_text("3")
        b.start()
        stored = set(tool(b, "console-consumer --topic t --partition 0 --offset 0 --timeout-ms 20000", check=False).stdout.encode().split())
        equal([int(value) for value in acknowledged if value not in stored], [], b.log_text())
        assert "damage" not in b.log_text(), b.log_text()


def an_old_write_error_does_not_stop_the_start(d):
    """Linux keeps the error of a write-back for the next program that syncs the file."""
    ctypes.CDLL(None).syncfs(fd := os.open(d, os.O_RDONLY))  # takes the error that an earlier check has left for the whole file system
    os.close(fd)
    with broker(d + "/stale") as b:
        write(b)
        b.stop()
        paths = [Path(b.data, f"notes-{i}") for i in range(3)]
        for path in paths:
            path.touch()
        with full_disk():
            for path in paths:
                with contextlib.suppress(OSError):
                    path.write_bytes(b"x" * 100000)
            os.sync()
        Path(b.data, ".moldau-sync-well").rename(b.data + "/.moldau-sync-failed")
        b.start()
        assert "its files were read again from the disk" in b.log_text(), b.log_text()
        equal(read(b), VALUES)


def before_the_power_fails(d):
    write(broker(d + "/power"))


def after_the_power_failed(d):
    with broker(d + "/power") as b:
        equal(read(b), VALUES)


while True:
    check, kind = input("check? ").split()
    try:
        globals()[check](mounted(kind))
        print("passed on Linux", os.uname().release)
    except Exception:
        traceback.print_exc()
