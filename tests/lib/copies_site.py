"""A cluster that applications use through the protocol alone. Each action is also applied to its view (copies_model.py)."""
import base64
import contextlib
import ctypes
import gzip
import itertools
import os
import shutil
import struct
from pathlib import Path

import settling
import tiering
from backups import folder, now_ms
from broker import Broker, equal, free_port, until
from cluster import Cluster
from copies_model import GROUPS, KAFKA_DEFAULTS, SHARE_GROUP, USERS, Log, Record, Topic, View
from importing import CONTROL, TRANSACTIONAL
from messages import Asker
from wire import Reader, crc32c, varint

REPLICATED = {"transaction_state_log_replication_factor": 2, "share_coordinator_state_topic_replication_factor": 2}
# The brokers' settings, and what they mean for a topic.
KINDS = {
    "plain": ({}, {}),
    "tiered": ({"log_retention_hours": 8760, "message_max_bytes": 2000000}, {"retention.ms": "31536000000", "max.message.bytes": "2000000"}),
    "strict": ({"log_retention_hours": 24, "log_retention_bytes": 1 << 30, "log_cleanup_policy": "compact", "log_cleaner_min_compaction_lag_ms": 3600000},
               {"retention.ms": "86400000", "retention.bytes": str(1 << 30), "cleanup.policy": "compact", "min.compaction.lag.ms": "3600000"}),
    "pair": ({"log_message_timestamp_type": "LogAppendTime", "log_cleaner_delete_retention_ms": 7200000},
             {"message.timestamp.type": "LogAppendTime", "delete.retention.ms": "7200000"}),
    "open": ({"allow_everyone_if_no_acl_found": "true"}, {}),
    "twins": ({"offsets_topic_replication_factor": 2, **REPLICATED}, {}),
    "kafka": ({"offsets_topic_num_partitions": 4, **REPLICATED}, {}),  # as in Apache's sample, the groups have no second replica
}
COMMON = {"authorizer_class_name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super_users": "User:ANONYMOUS", "moldau_shards": 1,
          "offsets_topic_num_partitions": 2, "offsets_topic_replication_factor": 1, "transaction_state_log_num_partitions": 1,
          "transaction_state_log_replication_factor": 1, "transaction_state_log_min_isr": 1, "log_cleaner_backoff_ms": 50,
          "log_retention_check_interval_ms": 100, "log_initial_task_delay_ms": 0, "auto_create_topics_enable": "false",
          "group_initial_rebalance_delay_ms": 0, "share_coordinator_state_topic_num_partitions": 1, "share_coordinator_state_topic_replication_factor": 1,
          "share_coordinator_state_topic_min_isr": 1}
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required "
LOGINS = {"sasl_enabled_mechanisms": "PLAIN", "listener_security_protocol_map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGIN:SASL_PLAINTEXT",
          "listener_name_login_plain_sasl_jaas_config": PLAIN + 'user_guest="x" user_clerk="x" user_intern="x";'}
DEAD_LETTERS = "orders-dlt"  # which no view has
PASSING = {3, 5, 6, 7, 9, 14, 15, 16, 19, 41, 51, 74, 75, 78, 88, 100}
TOPIC, GROUP = 2, 32
ANY, LITERAL, PREFIXED = 1, 3, 4
GZIP, ZSTD, LOG_APPEND_TIME = 1, 4, 8
serials = itertools.count()
zstd = ctypes.CDLL("libzstd.so.1")


def fresh_value(kind=b"v", padding=0, blanks=0):
    """Its name is unique, and no part of its padding repeats, except for the blanks."""
    return b'{"name": "%s%d", "padding": "%s"}' % (kind, next(serials), os.urandom(padding // 2).hex().encode() + b" " * blanks)


def with_zstd(function, data, *more):
    out = ctypes.create_string_buffer(2 << 20)
    n = function(out, ctypes.c_size_t(len(out)), data, ctypes.c_size_t(len(data)), *more)
    assert n > 0, n
    return out[:n]


def batch_of(records, codec=0, producer=(-1, -1), sequence=-1, attributes=0):
    def blob(x):
        return varint(-1) if x is None else varint(len(x)) + x

    body, first_ms = b"", records[0].time_ms
    for i, r in enumerate(records):
        fields = [varint(r.time_ms - first_ms), varint(i), blob(r.key), blob(r.value), varint(len(r.headers)), *(blob(x) for h in r.headers for x in h)]
        body += blob(b"\0" + b"".join(fields))
    body = gzip.compress(body, 1) if codec == GZIP else with_zstd(zstd.ZSTD_compress, body, 1) if codec == ZSTD else body
    body = struct.pack(">hiqqqhii", attributes | codec, len(records) - 1, first_ms, max(r.time_ms for r in records), *producer, sequence, len(records)) + body
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc32c(body)) + body


def errors(x):
    if isinstance(x, list):
        return set().union(*map(errors, x))
    return set().union(*({v} if k.endswith("error_code") else errors(v) for k, v in x.items())) - {0} if isinstance(x, dict) else set()


def records_in(body, count, base, time_of):
    def number():
        n = r.uvarint()
        return n >> 1 ^ -(n & 1)

    def blob():
        return None if (n := number()) < 0 else r.take("%ds" % n)

    r = Reader(body)
    for _ in range(count):
        _, _, delta_ms, at, key, value = number(), r.take("b"), number(), number(), blob(), blob()
        yield base + at, Record(key, value, time_of(delta_ms), tuple((blob(), blob()) for _ in range(number())))


def batches(data):
    """Yields the attributes, producer, last offset and {offset: Record} of each batch."""
    while len(data) >= 61:
        base, length, _, _, crc, attributes, delta, first_ms, max_ms, producer, _, _, count = struct.unpack_from(">qiibIhiqqqhii", data)
        batch, data = data[:12 + length], data[12 + length:]
        equal(crc32c(batch[21:]), crc, "the checksum at offset %d" % base)
        body = {0: bytes, GZIP: gzip.decompress, ZSTD: lambda x: with_zstd(zstd.ZSTD_decompress, x)}[attributes & 7](batch[61:])
        time_of = (lambda _, at=max_ms: at) if attributes & LOG_APPEND_TIME else first_ms.__add__
        yield attributes, producer, base + delta, dict(records_in(body, count, base, time_of))


class Site(contextlib.ExitStack):
    def __init__(self, kind="plain"):
        super().__init__()
        self.kind, self.view, self.producer = kind, View(open=kind == "open"), None
        self.written, self.aborted = {}, set()  # {value: Record} and values, for those who check what consumers get
        self.dir = self.enter_context(folder())
        self.store = self.enter_context(folder())
        settings = {**COMMON, **KINDS[kind][0], **LOGINS, **(tiering.settings(self.store) if kind == "tiered" else {})}
        if kind in ("pair", "twins", "kafka"):
            layout = {"java": (1, 2), "voters": 1, "broker_session_timeout_ms": 18000} if kind == "kafka" else {"controllers": 1}
            cluster_id = "A" + base64.urlsafe_b64encode(os.urandom(16)).decode()[1:22]
            self.nodes = self.enter_context(Cluster(brokers=2, cluster_id=cluster_id, logins=True, inter_broker_listener_name="PLAINTEXT", **layout, **settings)).brokers
        else:
            port, login = free_port(), free_port()
            Path(self.dir, "guest").write_text('security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=%s username="guest" password="x";' % PLAIN)
            self.as_guest = ["--bootstrap-server", "127.0.0.1:%d" % login, "--command-config", self.dir + "/guest"]
            self.nodes = [self.enter_context(Broker(port=port, listeners="PLAINTEXT://127.0.0.1:%d,LOGIN://127.0.0.1:%d" % (port, login), **settings))]
            self.nodes[0].login_port = login
        self.bootstrap = ",".join("127.0.0.1:%d" % n.port for n in self.nodes)
        self.is_single, self.replicas = len(self.nodes) == 1, 2 if kind in ("twins", "kafka") else 1

    def is_replicated(self):
        return all(len(p["replica_nodes"]) == 2 for t in self.call(3, 12)["topics"] for p in t["partitions"])

    @property
    def running(self):
        return [n for n in self.nodes if n.process.running()]

    def call(self, key, version, nodes=None, /, **fields):
        """Asks the brokers in turn, until the one in charge answers."""
        def attempt():
            for node in nodes or self.running:
                with Asker(node.port) as a:
                    response = a.call(key, version, **fields)
                if not errors(response):
                    return response
                assert errors(response) & PASSING, (key, fields, response)
        return until("request %d, %r" % (key, fields), attempt)

    def spread(self):
        settling.changed(self)

    def start(self, node):
        node.start() if self.is_single else node.restart()

    def crash(self):
        self.nodes[0].kill()
        self.revive()

    def revive(self):
        """Starts the nodes that are down, and waits until all replicas are in sync."""
        for node in [n for n in self.nodes if n not in self.running]:
            self.start(node)
        self.producer = None
        self.spread()
        until("the replicas", lambda: all(len(p["isr_nodes"]) == len(p["replica_nodes"]) for n in self.nodes
                                          for t in self.call(3, 12, [n])["topics"] for p in t["partitions"]))

    @contextlib.contextmanager
    def put_back(self):
        """What happens inside is lost without a new leader epoch, since a copy of the directory is put back."""
        node, view = self.nodes[0], self.view.copy()
        equal(node.stop(), 0)
        shutil.copytree(node.data, self.dir + "/snapshot")
        self.revive()
        yield
        equal(node.stop(), 0)
        shutil.rmtree(node.data)
        shutil.move(self.dir + "/snapshot", node.data)
        self.view = view
        self.revive()

    @contextlib.contextmanager
    def truncated(self):
        """What is written inside is lost in an unclean election."""
        view = self.view.copy()
        self.revive()
        self.nodes[1].stop()
        yield
        self.nodes[0].stop()
        self.start(self.nodes[1])

        def elected():
            with Asker(self.nodes[1].port) as a:
                a.call(43, 2, election_type=1, timeout_ms=60000)
                return all(p["leader_id"] == 2 for t in a.call(3, 12)["topics"] for p in t["partitions"])
        until("the election", elected)
        self.view = view
        self.revive()

    # ---- administration ----
    def create(self, name, partitions=1, settings=()):
        settings = dict(settings)
        configs = [{"name": k.encode(), "value": v.encode()} for k, v in settings.items()]
        r = self.call(19, 7, topics=[{"name": name.encode(), "num_partitions": partitions, "replication_factor": self.replicas, "configs": configs}])
        effective = {k: settings.get(k, v) for k, v in {**KAFKA_DEFAULTS, **KINDS[self.kind][1]}.items()}
        if name != DEAD_LETTERS:
            self.view.topics[name] = Topic(r["topics"][0]["topic_id"], [Log() for _ in range(partitions)], effective)
        self.spread()

    def delete(self, name):
        self.call(20, 5, topic_names=[name.encode()], timeout_ms=60000)
        self.producer = None
        self.spread()
        if name in self.view.topics:
            self.view.rename(name, None)
            until("the positions to go", lambda: all(t != name for _, t, _ in self.commits()))

    def grow(self, name):
        logs = self.view.topics[name].logs
        logs.append(Log())
        self.call(37, 3, topics=[{"name": name.encode(), "count": len(logs)}], timeout_ms=60000)
        self.spread()

    def configure(self, name, setting, value, kind=TOPIC):
        self.call(44, 1, resources=[{"resource_type": kind, "resource_name": name.encode(), "configs": [{"name": setting.encode(), "value": value.encode()}]}])
        if kind == GROUP:
            self.view.isolation = value
        elif setting in KAFKA_DEFAULTS:
            self.view.topics[name].settings[setting] = value
        self.spread()

    def toggle(self, user, resource, permission):
        acl, reading = (user, resource, permission), {"operation": 3, "permission_type": permission}
        kind, name = 3 if ":" in resource else TOPIC, resource.removeprefix("group:")
        name, pattern = (name[:-1], PREFIXED) if name[1:].endswith("*") else (name, LITERAL)
        if acl in self.view.acls:
            self.call(31, 3, filters=[{"resource_type_filter": kind, "resource_name_filter": name.encode(), "pattern_type_filter": pattern,
                                       "principal_filter": user.encode(), "host_filter": b"*", **reading}])
        else:
            self.call(30, 3, creations=[{"resource_type": kind, "resource_name": name.encode(), "resource_pattern_type": pattern,
                                         "principal": user.encode(), "host": b"*", **reading}])
        self.view.acls ^= {acl}
        self.spread()

    def limit(self, user, rate):
        self.call(49, 1, entries=[{"entity": [{"entity_type": b"user", "entity_name": user.encode()}], "ops": [{"key": b"producer_byte_rate", "value": rate}]}])
        self.view.quotas[user] = rate
        self.spread()

    def trim(self, name, index, offset):
        self.call(21, 2, timeout_ms=60000, topics=[{"name": name.encode(), "partitions": [{"partition_index": index, "offset": offset}]}])
        self.view.topics[name].logs[index].start = offset

    # ---- applications ----
    def append(self, name, index, records, transactional_id=None, **how):
        """Returns them as View.commit takes them."""
        log = self.view.topics[name].logs[index]
        r = self.call(0, 12 if self.producer and self.producer["modern"] else 9, acks=-1, timeout_ms=60000, transactional_id=transactional_id,
                      topic_data=[{"name": name.encode(), "partition_data": [{"index": index, "records": batch_of(records, **how)}]}])
        r = r["responses"][0]["partition_responses"][0]
        equal(r["base_offset"], log.end, "the next offset of %s-%d" % (name, index))
        log.end += len(records)
        if r["log_append_time_ms"] >= 0:
            records = [x._replace(time_ms=r["log_append_time_ms"]) for x in records]
        self.written.update({x.value: x for x in records})
        return {(name, index, r["base_offset"] + i): x for i, x in enumerate(records)}

    def write(self, name, index=0, key=b"k", count=1, tombstone=False, time_ms=None, codec=0, **value):
        records = [Record(key, None if tombstone else fresh_value(**value), time_ms or now_ms(), ((b"trace", b"t%d" % next(serials)), (b"flag", None))[:i % 3])
                   for i in range(1, count + 1)]
        self.view.commit(self.append(name, index, records, codec=codec), {})

    def purge(self, name, key):
        """Deletes a key, and waits until compaction has removed its tombstone too."""
        self.write(name, key=key, tombstone=True)
        until("compaction", lambda: self.write(name, key=b"filler") or all(r.key != key for r in self.read(name, 0).records.values()))

    def commit(self, group, name, index, offset, metadata=b""):
        self.call(10, 3, key=group.encode())
        if group == SHARE_GROUP:
            self.call(91, 0, group_id=group.encode(), topics=[{"topic_name": name.encode(), "partitions": [{"partition_index": index, "start_offset": offset}]}])
        else:
            position = {"partition_index": index, "committed_offset": offset, "committed_metadata": metadata}
            self.call(8, 8, group_id=group.encode(), topics=[{"name": name.encode(), "partitions": [position]}])
        self.view.positions[group, name, index] = offset
        self.view.metadata = {key: text for key, text in {**self.view.metadata, (group, name, index): metadata}.items() if text}

    def transact(self, partitions, modern, commits=True, meanwhile=None):
        """Writes to each partition, and moves a group to the first one's last record. Returns the arguments of View.commit."""
        if not self.producer or self.producer["modern"] != modern:
            self.call(10, 3, key=b"app", key_type=1), self.call(10, 3, key=b"counter")
            r = self.call(22, 4, transactional_id=b"app", transaction_timeout_ms=900000)
            self.producer = {"modern": modern, "id": (r["producer_id"], r["producer_epoch"]), "sequences": {}}
        p, records = self.producer, {}
        ids = {"transactional_id": b"app", "producer_id": p["id"][0], "producer_epoch": p["id"][1]}
        source, at = partitions[0]
        positions = {("counter", source, at): self.view.topics[source].logs[at].end}
        for name, index in partitions:
            if not modern:
                self.call(24, 3, **{"v3_and_below_" + k: v for k, v in dict(ids, topics=[{"name": name.encode(), "partitions": [index]}]).items()})
            sequence = p["sequences"][name, index] = p["sequences"].get((name, index), -1) + 1
            record = Record(b"txn%d" % next(serials), fresh_value(), now_ms(), ())
            records.update(self.append(name, index, [record], b"app", producer=p["id"], sequence=sequence, attributes=TRANSACTIONAL))
        if not modern:
            self.call(25, 3, group_id=b"counter", **ids)
        self.call(28, 5 if modern else 3, group_id=b"counter", **ids,
                  topics=[{"name": source.encode(), "partitions": [{"partition_index": at, "committed_offset": positions["counter", source, at]}]}])
        if meanwhile:
            meanwhile()
        r = self.call(26, 5 if modern else 3, committed=commits, **ids)
        if modern:
            p.update(id=(r["producer_id"], r["producer_epoch"]), sequences={})
        until("the markers", lambda: self.call(65, 0, transactional_ids=[b"app"])["transaction_states"][0]["transaction_state"].startswith(b"Complete"))
        for name, index in partitions:
            self.view.topics[name].logs[index].end += 1
        if commits:
            self.view.commit(records, positions)
        else:
            self.aborted.update(r.value for r in records.values())
        return records, positions

    # ---- looking ----
    def offset(self, name, index, time_ms, stable=False):
        r = self.call(2, 8, replica_id=-1, isolation_level=stable, topics=[{"name": name.encode(), "partitions": [{"partition_index": index, "timestamp": time_ms}]}])
        return r["topics"][0]["partitions"][0]["offset"]

    def read(self, name, index):
        """As a read_committed consumer does."""
        until("open transactions to end", lambda: self.offset(name, index, -1, True) == self.offset(name, index, -1))
        log = Log(self.offset(name, index, -2), self.offset(name, index, -1))
        at = log.start
        while at < log.end:
            wanted = [{"topic": name.encode(), "partitions": [{"partition": index, "fetch_offset": at, "partition_max_bytes": 1 << 24}]}]
            r = until("records", lambda w=wanted: (p := self.call(1, 12, isolation_level=1, topics=w)["responses"][0]["partitions"][0])["records"] and p)
            aborted = {(a["producer_id"], a["first_offset"]) for a in r["aborted_transactions"] or ()}
            for attributes, producer, last, records in batches(r["records"]):
                begun = {a for a in aborted if a[0] == producer and a[1] <= last and attributes & TRANSACTIONAL}
                if attributes & CONTROL:
                    aborted -= begun
                elif not begun:
                    log.records.update(records)
                at = last + 1
        return log

    def commits(self):
        """{(group, topic, partition): (offset, metadata)}"""
        self.call(10, 3, key=b"any")
        out = {(g, t["name"].decode(), p["partition_index"]): (p["committed_offset"], p["metadata"]) for g in GROUPS
               for t in self.call(9, 7, group_id=g.encode(), require_stable=True)["topics"] for p in t["partitions"]}
        shares = self.call(90, 0, groups=[{"group_id": SHARE_GROUP.encode()}])["groups"][0]["topics"]
        return out | {(SHARE_GROUP, t["topic_name"].decode(), p["partition_index"]): (p["start_offset"], b"")
                      for t in shares for p in t["partitions"] if p["start_offset"] >= 0}

    def readers(self, topics):
        """Logs in as each user, and tries to read."""
        out, node = set(), self.running[0]
        for user in USERS:
            with Asker(node.login_port) as a:
                a.call(17, 1, mechanism=b"PLAIN")
                equal(a.call(36, 1, auth_bytes=b"\0%s\0x" % user[len("User:"):].encode())["error_code"], 0, "the login")
                fetched = a.call(1, 12, topics=[{"topic": name.encode(), "partitions": [{"partition": 0}]} for name in topics])["responses"]
                out |= {(user, t["topic"].decode()) for t in fetched if t["partitions"][0]["error_code"] != 29}
                out |= {(user, "group:" + g) for g in GROUPS if a.call(12, 3, group_id=g.encode(), member_id=b"probe")["error_code"] != 30}
        return out

    def settings(self, name, keys, kind=TOPIC):
        r = self.call(32, 4, resources=[{"resource_type": kind, "resource_name": name, "configuration_keys": [k.encode() for k in keys]}])
        return {c["name"].decode(): c["value"].decode() for c in r["results"][0]["configs"]}

    def listed(self):
        return {t["name"].decode(): t for t in self.call(3, 12)["topics"] if not t["name"].startswith(b"__")}

    def look(self):
        """Returns the view that the cluster really offers."""
        self.spread()
        acls = self.call(29, 3, resource_type_filter=ANY, resource_name_filter=None, pattern_type_filter=ANY,
                         principal_filter=None, host_filter=None, operation=1, permission_type=1)
        topics = {name: Topic(t["topic_id"], [self.read(name, i) for i in range(len(t["partitions"]))], self.settings(t["name"], KAFKA_DEFAULTS))
                  for name, t in self.listed().items() if name != DEAD_LETTERS}
        commits = {key: commit for key, commit in self.commits().items() if key[1] != DEAD_LETTERS}
        return View(topics, {key: offset for key, (offset, _) in commits.items()}, {key: text for key, (_, text) in commits.items() if text},
                    self.settings(b"workers", ["share.isolation.level"], GROUP)["share.isolation.level"],
                    {(a["principal"].decode(), "group:" * (r["resource_type"] == 3) + r["resource_name"].decode() + "*" * (r["pattern_type"] == PREFIXED),
                      a["permission_type"]) for r in acls["resources"] for a in r["acls"]},
                    self.kind == "open", self.readers(topics),
                    {e["entity"][0]["entity_name"].decode(): e["values"][0]["value"] for e in self.call(48, 1)["entries"] or ()})
