"""A member of a share group that sends raw requests."""
import time
from typing import Any

from broker import equal, until
from messages import Asker
from wire import batch

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
HEARTBEAT, DESCRIBE, FETCH, ACKNOWLEDGE, OFFSETS, ALTER, DELETE = 76, 77, 78, 79, 90, 91, 92
Ack = tuple[int, ...]  # first offset, last offset, types


def topic_id(a: Asker, name: str) -> bytes:
    def known() -> Any:
        t = a.call(3, 12, topics=[{"name": name.encode()}], allow_auto_topic_creation=0)["topics"][0]
        return not t["error_code"] and t["topic_id"]
    return bytes(until("topic " + name, known))


def configure(a: Asker, group: str, **settings: object) -> None:
    """Returns when this broker knows the group's settings."""
    wanted = {k.replace("_", ".").encode(): str(v).encode() for k, v in settings.items()}
    what = {"resource_type": 32, "resource_name": group.encode()}
    r = a.call(44, 1, resources=[dict(what, configs=[{"name": k, "value": v} for k, v in wanted.items()])])["responses"][0]
    equal(r["error_code"], 0, str(r["error_message"]))
    until("the settings", lambda: wanted.items() <= {c["name"]: c["value"] for c in a.call(32, 4, resources=[what])["results"][0]["configs"]}.items())


def write(a: Asker, topic: str, *sizes: int, key: bytes | None = None, age_s: int = 0) -> None:
    """One batch of each size to partition 0."""
    for n in sizes:
        records = batch([b"v%d" % i for i in range(n)], int((time.time() - age_s) * 1000), key)
        until("a leader", lambda records=records: a.produce({topic: [0]}, records)[topic, 0][0] == 0)


def coordinator(a: Asker, group: str) -> int:
    return int(until("a coordinator", lambda: max(a.call(10, 3, key=group.encode())["port"], 0)))


def progress(a: Asker, group: str) -> list[tuple[int, int]]:
    """Start offset and lag of each partition."""
    topics = a.call(OFFSETS, 1, groups=[{"group_id": group.encode()}])["groups"][0]["topics"]
    return [(p["start_offset"], p["lag"]) for t in topics for p in t["partitions"]]


class Member(Asker):
    """It fetches partition 0 of one topic from the broker at this port."""

    def __init__(self, port: int, group: str, topic: str, name: str = "m") -> None:
        super().__init__(port)
        self.group, self.topic, self.epoch, self.session = group, topic, 0, 0
        self.names = {"group_id": group.encode(), "member_id": name.encode()}
        self.id = topic_id(self, topic)

    def beat(self, **fields: Any) -> Any:
        with Asker(coordinator(self, self.group)) as a:
            r = a.call(HEARTBEAT, 1, **{**self.names, "member_epoch": self.epoch, "subscribed_topic_names": [self.topic.encode()], **fields})
        if not r["error_code"]:
            self.epoch = max(r["member_epoch"], 0)
        return r

    def join(self) -> Member:
        until("partitions", lambda: (self.beat()["assignment"] or {}).get("topic_partitions"))
        return self

    def request(self, key: int, acks: tuple[Ack, ...], **fields: Any) -> Any:
        batches = [{"first_offset": a[0], "last_offset": a[1], "acknowledge_types": a[2:]} for a in acks]
        fields = {**self.names, "share_session_epoch": self.session,
                  "topics": [{"topic_id": self.id, "partitions": [{"acknowledgement_batches": batches}]}], **fields}
        r = self.call(key, 2, **fields)
        if not r["error_code"]:
            self.session = fields["share_session_epoch"] + 1
        return r

    def fetch(self, *acks: Ack, **fields: Any) -> Any:
        return self.request(FETCH, acks, **{"max_wait_ms": 100, "min_bytes": 1, "max_records": 500, "batch_size": 500, **fields})

    def poll(self, **fields: Any) -> list[tuple[int, ...]]:
        """First offset, last offset and delivery count of each range that one fetch acquires."""
        return [tuple(a.values()) for t in self.fetch(**fields)["responses"] for p in t["partitions"] for a in p["acquired_records"]]

    def take(self, **fields: Any) -> list[tuple[int, ...]]:
        return list(until("records", lambda: self.poll(**fields)))

    def acknowledge(self, *acks: Ack, **fields: Any) -> int:
        r = self.request(ACKNOWLEDGE, acks, **fields)
        return int(r["error_code"] or r["responses"][0]["partitions"][0]["error_code"])

    def leave(self) -> None:
        r = self.request(ACKNOWLEDGE, (), share_session_epoch=-1)
        equal((r["error_code"], r["responses"]), (0, []))
        equal(self.beat(member_epoch=-1)["error_code"], 0)
        port = self.sock.getpeername()[1]
        self.sock.close()  # Kafka keeps the partition's state until then
        super().__init__(port)
        self.metadata([])
