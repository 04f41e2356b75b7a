"""What applications see of a cluster, and how two such views differ. It knows nothing of how copies are made."""
import collections
import copy
import dataclasses
import re
from fnmatch import fnmatchcase

KAFKA_DEFAULTS = {"cleanup.policy": "delete", "retention.ms": "604800000", "retention.bytes": "-1", "delete.retention.ms": "86400000",
                  "min.compaction.lag.ms": "0", "max.message.bytes": "1048588", "message.timestamp.type": "CreateTime"}
NOBODY = "User:nobody"
USERS = ["User:clerk", "User:intern"]
GROUPS = ["billing", "counter", "early", "audit"]
SHARE_GROUP = "queue"
DENY, ALLOW = 2, 3
Record = collections.namedtuple("Record", "key value time_ms headers")


def empty(kind):
    return dataclasses.field(default_factory=kind)


def latest(records):
    return {key: r for key, r in {r.key: r for r in records}.items() if r.value is not None}


def covers(pattern, resource):
    """A resource is a topic's name, or "group:" and a group's."""
    return (":" in pattern) == (":" in resource) and fnmatchcase(resource, pattern)


@dataclasses.dataclass
class Log:
    start: int = 0
    end: int = 0
    records: dict = empty(dict)  # the committed ones, also below the start: {offset: Record}

    def visible(self):
        return {offset: r for offset, r in sorted(self.records.items()) if offset >= self.start}

    def table(self):
        return latest(self.visible().values())

    def ahead_of(self, position):
        return [r for offset, r in self.visible().items() if offset >= position]


@dataclasses.dataclass
class Topic:
    id: bytes
    logs: list
    settings: dict  # the effective ones

    @property
    def compacted(self):
        return "compact" in self.settings["cleanup.policy"]


@dataclasses.dataclass
class View:
    topics: dict = empty(dict)
    positions: dict = empty(dict)  # {(group, topic, partition): offset}
    metadata: dict = empty(dict)  # of the positions that have any
    isolation: str = "read_uncommitted"  # of the share group "workers"
    acls: set = empty(set)  # {(user, resource or "prefix*" or "*", permission)}, for reading
    open: bool = False  # allow.everyone.if.no.acl.found
    readers: set = None  # {(user, resource)}, as the brokers answer; None in a model
    quotas: dict = empty(dict)

    def copy(self):
        return copy.deepcopy(self)

    def resources(self):
        return self.topics.keys() | {"group:" + g for g in GROUPS}

    def is_unlisted(self, resource):
        return not any(covers(pattern, resource) for _, pattern, _ in self.acls)

    def rights(self, resources, is_open):
        """Who may read them, by Kafka's rules."""
        return {(user, r) for user in USERS for r in resources
                if {p for u, pattern, p in self.acls if u == user and covers(pattern, r)} == {ALLOW} or is_open and self.is_unlisted(r)}

    def rename(self, old, new):
        """A new name of None removes the topic."""
        topic = self.topics.pop(old)
        self.topics.update({new: topic} if new else {})
        self.acls |= {(user, new, DENY) for user, pattern, permission in self.acls if new and permission == DENY and covers(pattern, old)}
        if new and self.is_unlisted(new) and not self.is_unlisted(old):
            self.acls.add((NOBODY, new, DENY))  # as an operator closes it on an open cluster
        self.positions, self.metadata = ({(g, new if t == old else t, i): x for (g, t, i), x in held.items() if new or t != old}
                                         for held in (self.positions, self.metadata))

    def commit(self, records, positions):
        """Applies a committed transaction."""
        for (topic, index, offset), record in records.items():
            self.topics[topic].logs[index].records[offset] = record
        self.positions.update(positions)


def same_records(wanted, got, compacted, renumbered):
    if not compacted:
        return wanted.ahead_of(0) == got.ahead_of(0) if renumbered else wanted.visible() == got.visible()
    return wanted.table() == got.table() and (renumbered or got.visible().items() <= wanted.records.items())


def same_position(wanted, got, key, renumbered):
    """Whether the group will read the same records."""
    _, name, index = key
    if key not in wanted.positions or key not in got.positions:
        return False
    if not renumbered and wanted.positions[key] == got.positions[key]:
        return True
    ours, theirs = (v.topics[name].logs[index].ahead_of(v.positions[key]) for v in (wanted, got))
    if wanted.topics[name].compacted:
        ours, theirs = latest(ours), latest(theirs)
    return ours == theirs


def skipped(wanted, got, key):
    """The copy's records that the group had ahead of it, and has behind it there."""
    _, name, index = key
    if key not in wanted.positions or key not in got.positions:
        return set()
    ours, theirs = (set(v.topics[name].logs[index].ahead_of(v.positions[key])) for v in (wanted, got))
    return {r for r in ours & set(got.topics[name].logs[index].ahead_of(0)) - theirs if r.value is not None}


def position_differences(wanted, got, key, renumbered):
    group = key[0]
    if not same_position(wanted, got, key, renumbered):
        yield ("position" if key in got.positions else "no position", group), (key, wanted.positions.get(key), got.positions.get(key))
        if missed := skipped(wanted, got, key):
            yield ("skipped", group), (key, missed)
    elif wanted.metadata.get(key) != got.metadata.get(key):
        yield ("metadata", group), (key, wanted.metadata.get(key), got.metadata.get(key))


def right_differences(wanted, got):
    """An operator who gives the copy a stricter default takes the rights away that only the default gave."""
    shared = wanted.resources() & got.resources()
    readers = {right for right in got.readers if right[1] in shared}
    for right in readers - wanted.rights(shared, wanted.open):
        yield ("opened" if got.is_unlisted(right[1]) and not wanted.open else "gained", right), sorted(got.acls ^ wanted.acls)
    for right in wanted.rights(shared, wanted.open and got.open) - readers:
        yield ("denied", right), sorted(got.acls ^ wanted.acls)


def differences(wanted, got, renumbered=False):
    """Returns {(kind, name): details}."""
    out = {("topic", name): name in got.topics for name in wanted.topics.keys() ^ got.topics.keys()}
    out.update({("missing records", name): "the topic" for name in wanted.topics.keys() - got.topics.keys() if any(log.ahead_of(0) for log in wanted.topics[name].logs)})
    for name in wanted.topics.keys() & got.topics.keys():
        ours, theirs = wanted.topics[name], got.topics[name]
        if len(ours.logs) != len(theirs.logs):
            out["topic", name] = len(ours.logs), len(theirs.logs)
        for i, (a, b) in enumerate(zip(ours.logs, theirs.logs, strict=False)):
            if not same_records(a, b, ours.compacted, renumbered):
                lacks = not ours.compacted and not set(a.ahead_of(0)) <= set(b.ahead_of(0)) or not a.table().items() <= b.table().items()
                out["missing records" if lacks else "records", "%s-%d" % (name, i)] = a, b
                out.update({("skipped", key[0]): (key, missed) for key in wanted.positions if key[1:] == (name, i) and (missed := skipped(wanted, got, key))})
                continue
            for key in wanted.positions.keys() | got.positions.keys():
                if key[1:] == (name, i):
                    out.update(position_differences(wanted, got, key, renumbered))
        out.update({(setting, name): (value, theirs.settings[setting]) for setting, value in ours.settings.items() if theirs.settings[setting] != value})
    out.update(right_differences(wanted, got))
    if wanted.isolation != got.isolation:
        out["share.isolation.level", "workers"] = wanted.isolation, got.isolation
    if wanted.quotas != got.quotas:
        out["quota", "[Qq]uotas?"] = wanted.quotas, got.quotas
    return out


def names_an_acl(line, kind, right):
    """Whether a note names an ACL that explains this change of a right."""
    found = re.search(r'the ACL "(\w+) (\S+) \w+ on (\w+) (\w+) (\S+) from \*" (is missing|exists only here)', line)
    if not found:
        return False
    permission, user, pattern, resource, name, where = found.groups()
    applies = covers("group:" * (resource == "GROUP") + name + "*" * (pattern == "PREFIXED"), right[1])
    if kind == "gained":  # which no right that stays here excuses, since that is how a revoked one shows
        return applies and where == "is missing"
    return applies and (where == "exists only here" or (permission, user) == ("ALLOW", right[0]))


EXCUSES = {"topic": "deleted|created|resized|no longer|only here", "records": "lack|deleted|ends at",
           "position": "[Gg]roup.*(again|repeat|keeps|stays|offsets|goes back|instead of)|position of group",
           "no position": "[Gg]roup.*(no positions|left out|not copied)"}


def is_named(kind, name, line):
    if kind in ("gained", "denied"):
        return names_an_acl(line, kind, name)
    return kind not in ("missing records", "skipped", "opened", "metadata") and re.search(r"\b%s\b" % name, line) and re.search(EXCUSES.get(kind, "(?i)" + kind), line)


def unnamed(found, said):
    """The differences that no warning or note names. None excuses a missing or a skipped record."""
    notes = [line for line in said.splitlines() if re.match(r"\s*(Warning|Note|Not copied)", line)]
    return {(kind, name): details for (kind, name), details in found.items() if not any(is_named(kind, name, line) for line in notes)}
