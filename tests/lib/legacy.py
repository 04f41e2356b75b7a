"""The message formats before Kafka 0.11, and a proxy that makes one broker serve them.

    with OldBroker() as b:          # a Broker whose `bootstrap` leads through the proxy
        expected = b.fill("t")      # creates t, with every kind of old message between current batches
"""
import gzip
import socket
import struct
import time
import zlib

from backups import create, write
from broker import Broker
from liar import Liar
from messages import Codec
from wire import Reader, batch

GZIP, SNAPPY, LZ4, APPEND_TIME = 1, 2, 3, 8
FETCH = 1


def message(magic, offset, value, key=None, time_ms=0, attributes=0):
    body = bytes([magic, attributes]) + (struct.pack(">q", time_ms) if magic else b"")
    for x in (key, value):
        body += struct.pack(">i", -1) if x is None else struct.pack(">i", len(x)) + x
    return struct.pack(">qiI", offset, len(body) + 4, zlib.crc32(body)) + body


def compress(magic, codec, data):
    """Snappy and LZ4 get one literal block, of 128 bytes to 16 KiB."""
    n = len(data)
    if codec == SNAPPY:
        return bytes([n & 0x7F | 0x80, n >> 7, 61 << 2]) + struct.pack("<H", n - 1) + data
    if codec == LZ4:  # with magic 0, the header has Kafka's wrong checksum
        return b"\x04\x22\x4d\x18\x60\x40" + (b"\x82" if magic else b"\x1a") + struct.pack("<I", n | 1 << 31) + data + bytes(4)
    return gzip.compress(data, 1, mtime=0)


def wrapper(magic, codec, records, append_time_ms=None):
    """records: [(offset, time_ms, key, value)]"""
    base = records[0][0] if magic else 0
    inner = b"".join(message(magic, offset - base, value, key, time_ms) for offset, time_ms, key, value in records)
    return message(magic, records[-1][0], compress(magic, codec, inner), None, append_time_ms or records[-1][1], codec | (APPEND_TIME if append_time_ms else 0))


def sample(time_ms):
    """Returns a log as [(last offset, bytes)], and its records as [(offset, time_ms, key, value)]."""
    log, records = [], []

    def add(entry, *held):
        log.append((held[-1][0], entry))
        records.extend(held)

    add(message(0, 0, b"plain0"), (0, -1, None, b"plain0"))
    add(message(1, 1, None, b"gone", time_ms), (1, time_ms, b"gone", None))
    add(batch([b"current"], time_ms, base_offset=2, leader_epoch=0), (2, time_ms, None, b"current"))
    for magic in (0, 1):
        for codec in (GZIP, SNAPPY, LZ4):
            held = [(records[-1][0] + i, time_ms + i if magic else -1, b"k%d" % i, b"magic%d-codec%d-%d" % (magic, codec, i)) for i in (1, 2, 4)]
            add(wrapper(magic, codec, held), *held)
    at = records[-1][0] + 1
    add(wrapper(1, GZIP, [(at, 5, None, b"appended")], time_ms + 9), (at, time_ms + 9, None, b"appended"))
    add(batch([b"last"], time_ms + 9, base_offset=at + 1, leader_epoch=0), (at + 1, time_ms + 9, None, b"last"))
    return log, records


class Proxy(Liar):
    """Serves `log` in place of the start of every partition, four entries and a partial one at a time."""

    def __init__(self, port):
        self.log = []
        super().__init__(port, {})

    def altered(self, asked, answer):
        key, version = struct.unpack_from(">hh", asked)
        if key == FETCH:
            answer = self.fetched(version, asked, answer)
        for host in (b"127.0.0.1", b"localhost"):
            answer = answer.replace(host + struct.pack(">i", self.controller_port), host + struct.pack(">i", self.port))
        return struct.pack(">i", len(answer)) + answer

    def fetched(self, version, asked, answer):
        request, response, r = Codec(FETCH, "request", version), Codec(FETCH, "response", version), Reader(asked)
        r.take("hhi"), r.text()
        if request.flexible:
            r.tags()
        head = 5 if response.flexible else 4
        q, a = request.read(r), response.read(Reader(answer[head:]))
        for wanted, got in zip([p for t in q["topics"] for p in t["partitions"]], [p for t in a["responses"] for p in t["partitions"]], strict=False):
            rest = [entry for last, entry in self.log if last >= wanted["fetch_offset"]]
            if rest and got["records"]:
                got["records"] = b"".join(rest[:4]) + b"".join(rest[4:5])[:20]
        return answer[:head] + response.write(a)

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        super().close()


class OldBroker:
    """Use it for one topic. `broker` is the broker behind the proxy."""

    def __enter__(self):
        self.broker = Broker().__enter__()
        self.proxy = Proxy(self.broker.port)
        self.port, self.bootstrap = self.proxy.port, "127.0.0.1:%d" % self.proxy.port
        return self

    def __exit__(self, *exc):
        self.proxy.close()
        return self.broker.__exit__(*exc)

    def fill(self, topic):
        """Returns the records as [(offset, time_ms, key, value)]."""
        self.proxy.log, records = sample(int(time.time() * 1000))
        create(self.broker, topic)
        write(self.broker, topic, *["placeholder"] * (records[-1][0] + 1))
        return records
