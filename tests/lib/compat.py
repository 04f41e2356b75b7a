"""Writes docs/COMPATIBILITY.md, from its section on APIs on, from what a running broker advertises and what the client matrix saw."""
import glob
import os
import re

from broker import ROOT, Broker, free_port
from older_kafka import LACKING, VERSIONS
from wire import Wire


def advertised(port):
    """{key: (min, max)} from ApiVersions v0."""
    with Wire(port) as w:
        r = w.ask(18, 0, b"")
    r.take("h")
    return {k: (lo, hi) for k, lo, hi in (r.take("hhh") for _ in r.each())}


def kafka():
    """{key: (name, versions, broker?)} from the schemas."""
    out = {}
    for path in glob.glob(ROOT + "/proto/api/*.kp"):
        text = open(path).read()
        m = re.search(r"^api (\d+) (\w+) on (.*)$", text, re.M)
        v = re.search(r"^request (\S+)(.*)$", text, re.M)
        if m and v:
            lo, _, hi = v[1].partition("-")
            unstable = re.search(r"unstable (\d+)", v[2])
            hi = int(hi or lo)
            if unstable:
                hi = int(unstable[1]) - 1
            adv = re.search(r"advertise (\d+)", m[3])
            out[int(m[1])] = (m[2], (int(adv[1]) if adv else int(lo), hi), "broker" in m[3].split())
    return out


# Features beyond the common ones, each with a pattern for the steps that test it.
FEATURES = {"transactions": "transactions|GroupTransactSession", "`group.protocol=consumer`": "group.protocol=consumer",
            "cooperative rebalancing": "cooperative", "static members": "static", "offsets by time": "offsets by time", "settings": "configs",
            "adding partitions": "add partitions", "deleting records": "delete records", "changing a group's offsets": "alter and delete group offsets"}


def client_row(name, steps):
    names = [step.partition(" ")[2].split(":")[0] for step in steps]
    codecs = [codec for codec in ("gzip", "snappy", "lz4", "zstd") if any(n.endswith("produce " + codec) for n in names)]
    features = [feature for feature, pattern in FEATURES.items() if any(re.search(pattern, n) for n in names)]
    return "| %s | %s | %s |" % (name, ", ".join(codecs), ", ".join(features))


def client_rows(matrix):
    """A scenario named "A and B (language)" runs two clients, and begins each step with a word for the client."""
    for name, steps in matrix.items():
        pair = re.fullmatch(r"(.*) and (.*?)( \(.*\))?", name)
        if not pair:
            yield client_row(name, steps)
            continue
        first = steps[0].split()[1]
        yield client_row(pair[1] + (pair[3] or ""), [s for s in steps if s.split()[1] == first])
        yield client_row(pair[2] + (pair[3] or ""), [s for s in steps if s.split()[1] != first])


def older_kafka_lines():
    working = ("`backup`, `archive`, `records`, and the source of a `mirror`", "`restore` into it, which produces the records again",
               "`console`, `registry`, `lag`, `scale`, `listen`, `doctor`, `top`, and all commands not named below")
    rows = [(commands, (), "") for commands in working] + [(", ".join("`%s`" % name for name in names), *more) for names, *more in LACKING]
    return ["## The tools with older Kafka", "",
            "`./test long-older-kafka` runs every command against one broker of each of these releases, with ZooKeeper. The one of 3.6 has a tiered topic.",
            "The others have records in the formats before 0.11, which are converted at their offsets; those from before 0.10 have no timestamp.",
            "With one broker, `balance` and `drain` move nothing. A command marked \"no\" names the request that the cluster lacks, and exits with 1.", "",
            "| Commands | %s | Needs |" % " | ".join(VERSIONS), "|---" * (len(VERSIONS) + 2) + "|",
            *("| %s | %s | %s |" % (commands, " | ".join("no" if v in lacking else "yes" for v in VERSIONS), needs) for commands, lacking, needs in rows), ""]


def write(port, matrix):
    have, want = advertised(port), kafka()
    with Broker(moldau_metrics_clients_enable="true", moldau_metrics_listener="127.0.0.1:%d" % free_port()) as b:
        optional = advertised(b.port)
    out = ["## APIs", "",
           "The table compares moldau's API versions with Apache Kafka's. The broker offers the APIs marked \"if enabled\" only with",
           "`moldau.metrics.clients.enable=true` ([TOOLS](TOOLS.md#client-metrics)).", "",
           "| Key | API | moldau | Apache Kafka 4.4.0 |", "|---|---|---|---|"]
    for key in sorted(want):
        name, (lo, hi), on_broker = want[key]
        if not on_broker or hi < lo:
            continue
        mine = "%d-%d" % have[key] if key in have else "%d-%d, if enabled" % optional[key] if key in optional else "not supported"
        out.append("| %d | %s | %s | %d-%d |" % (key, name, mine, lo, hi))
    out += ["", "## Clients", "", "The test suite uses each of these clients to create and delete a topic, produce, consume in a group and commit offsets.", "",
            "| Client | Compression | Also tested |", "|---|---|---|", *client_rows(matrix), "", *older_kafka_lines()]
    path = ROOT + "/docs/COMPATIBILITY.md"
    before = open(path).read()
    text = before[:before.index("## APIs")] + "\n".join(out)
    if before != text:
        open(path, "w").write(text)
