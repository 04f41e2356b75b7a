"""Batches as another cluster has them, and the requests that import and read them. Standard library only."""
import glob
import struct

from broker import until
from messages import Asker
from wire import crc32c, varint

ALTER_IMPORTS, IMPORT_RECORDS = 10000, 10001
BEGIN, RAISE, STOP, FINISH = range(4)
TRANSACTIONAL, CONTROL, APPEND_TIME = 16, 32, 8


def stored(offset, values, epoch=0, producer=(-1, -1), sequence=-1, attributes=0, time_ms=1000, key=None, last_delta=None):
    """A batch as it lies in a log. A value of None is a tombstone."""
    records = b""
    for i, value in enumerate(values):
        r = b"\0" + varint(0) + varint(i) + b"".join(varint(-1) if x is None else varint(len(x)) + x for x in (key, value)) + varint(0)
        records += varint(len(r)) + r
    delta = len(values) - 1 if last_delta is None else last_delta
    body = struct.pack(">hiqqqhii", attributes, delta, time_ms, time_ms, *producer, sequence, len(values)) + records
    return struct.pack(">qiibI", offset, len(body) + 9, epoch, 2, crc32c(body)) + body


def marker(offset, producer, commit, epoch=0, coordinator_epoch=0):
    return stored(offset, [struct.pack(">hi", 0, coordinator_epoch)], epoch, producer, attributes=TRANSACTIONAL | CONTROL, key=struct.pack(">hh", 0, commit))


def heads(data):
    """(base offset, last offset, leader epoch, attributes, producer id) of each batch."""
    at, out = 0, []
    while at + 61 <= len(data):
        base, n, epoch, _, _, attributes, delta, _, _, producer = struct.unpack_from(">qiibIhiqqq", data, at)
        out.append((base, base + delta, epoch, attributes, producer))
        at += 12 + n
    return out


def on_disk(directory, topic, index=0):
    return b"".join(open(f, "rb").read() for f in sorted(glob.glob("%s/%s-%d/*.log" % (directory, topic, index))))


class Importer(Asker):
    owner = b"a test"

    def change(self, **fields):
        r = self.call(ALTER_IMPORTS, 0, owner=self.owner, topics=[fields])
        return r["topics"][0] if r["topics"] else r

    def begin(self, name, partitions=1, epoch=0, **fields):
        """Returns the id of a topic that takes batches up to this leader epoch."""
        r = self.change(action=BEGIN, name=name.encode(), num_partitions=partitions, **fields)
        assert r["error_code"] == 0, r
        assert self.change(action=RAISE, topic_id=r["topic_id"], leader_epoch=epoch)["error_code"] == 0
        return r["topic_id"]

    def finish(self, topic_id):
        r = self.change(action=FINISH, topic_id=topic_id)
        assert r["error_code"] == 0, r
        return r["leader_epoch"]

    def append(self, topic_id, records, index=0, **fields):
        return self.call(IMPORT_RECORDS, 0, owner=self.owner, timeout_ms=60000, partitions=[dict(topic_id=topic_id, index=index, records=records, **fields)])["partitions"][0]

    def appended(self, topic_id, records, **fields):
        """The same until the broker has the metadata that it needs."""
        r = until("the append", lambda: (r := self.append(topic_id, records, **fields))["error_code"] not in (6, 19, 75, 100) and r)
        assert r["error_code"] == 0, r
        return r

    def write(self, topic, records, index=0):
        topics = [dict(name=topic.encode(), partition_data=[dict(index=index, records=records)])]
        return self.call(0, 9, acks=-1, timeout_ms=60000, topic_data=topics)["responses"][0]["partition_responses"][0]

    def read(self, topic, offset=0, index=0, committed=False, last_epoch=-1):
        wanted = dict(partition=index, fetch_offset=offset, partition_max_bytes=1 << 26, last_fetched_epoch=last_epoch)
        return self.call(1, 12, isolation_level=committed, topics=[dict(topic=topic.encode(), partitions=[wanted])])["responses"][0]["partitions"][0]

    def leader(self, topic, index=0):
        """(node, leader epoch)"""
        t = self.call(3, 12, topics=[dict(name=topic.encode())], allow_auto_topic_creation=False)["topics"][0]
        return next(((p["leader_id"], p["leader_epoch"]) for p in t["partitions"] if p["partition_index"] == index), (-1, -1))
