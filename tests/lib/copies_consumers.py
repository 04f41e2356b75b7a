"""Groups of real consumers that follow an application from cluster to cluster, and a ledger of what they owe it."""
import collections
import contextlib
import hashlib
import http.server
import json
import os
import re
import subprocess
import sys
import tempfile
import threading
import urllib.parse
from pathlib import Path

from broker import MOLDAU, ROOT, equal, failed, free_port, until
from consumers import LIBRARY
from copies_site import DEAD_LETTERS
from messages import Asker
from processes import finish

TOPICS = "orders", "pay"
LISTENERS, SINKS = ["command", "command", "json", "json", "share", "service"], ["file", "save"]
VARIANTS = {"command": ["command", "post", "container"], "json": ["json", "pool"]}  # the last of each is the C library
ASKED = "Choose its start"
# These only make the consumers notice changes sooner.
BRISK = {"heartbeat.interval.ms": 100, "metadata.max.age.ms": 200, "fetch.max.wait.ms": 20, "reconnect.backoff.max.ms": 200}
# A handler gives up on a bad record, fails on a stuck one until that is cured, and reports an outage while it is down. It notes what it got as a line.
COMMAND = r"""v=$(cat); name=${v#*'": "'}; name=${name%%'"'*}
while [ -e "$0/stalled" ]; do sleep .05; done
[ -e "$0/down" ] && exit 75
case $name in stuck*) [ -e "$0/cured-$name" ] || exit 1;; esac
echo "$name $(printf %s "$v" | md5sum | cut -c-32) $MOLDAU_TOPIC $MOLDAU_KEY $MOLDAU_TIMESTAMP $MOLDAU_HEADER_trace" >>"$0/out"
case $name in bad*) exit 65;; esac"""
WORKER = """import hashlib, json, os, sys, time
for line in sys.stdin:
    if not line.endswith("\\n"):
        break
    r, folder = json.loads(line), sys.argv[1]
    name = json.loads(r["value"])["name"]
    while os.path.exists(folder + "/stalled"):
        time.sleep(0.05)
    if os.path.exists(folder + "/down"):
        os.write(1, b"wait\\n")
        continue
    stuck = name.startswith("stuck") and not os.path.exists(folder + "/cured-" + name)
    with open(folder + "/out", "a") as out:
        digest = hashlib.md5(r["value"].encode()).hexdigest()
        out.write("" if stuck else "%s %s %s %s %d %s\\n" % (name, digest, r["topic"], r["key"], r["timestamp"], dict(r["headers"]).get("trace", "")))
    os.write(1, b"retry\\n" if stuck else b"dead\\n" if name.startswith("bad") else b"ok\\n")
"""


def name_of(value):
    return json.loads(value)["name"]


def digest(value):
    return hashlib.md5(value).hexdigest()


class Endpoint(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        value = self.rfile.read(size := int(self.headers["Content-Length"]))
        env = {"MOLDAU_" + name: urllib.parse.unquote(self.headers.get("X-Moldau-" + name.replace("_", "-"), "")) for name in ("TOPIC", "KEY", "TIMESTAMP", "HEADER_trace")}
        if len(value) == size:  # unless the listener was killed
            code = subprocess.run(["sh", "-c", COMMAND, self.server.folder], input=value, env={**os.environ, **env}, check=False).returncode
            with contextlib.suppress(OSError):
                self.send_response_only({0: 204, 65: 422, 75: 401}.get(code, 500))
                self.end_headers()


class Ledger:
    """Every record that was written, in any cluster."""

    def __init__(self):
        self.versions = collections.defaultdict(set)  # {value: {Record}}, since a restore can give one a new time
        self.aborted = set()
        self.excused = set()  # values that were deleted, perhaps before a consumer came to them

    def learn(self, site):
        for record in site.written.values():
            self.versions[record.value].add(record)
        self.aborted |= site.aborted

    def check(self, view):
        """No warning excuses a record that nobody has committed, or a change of their order."""
        for name, topic in view.topics.items():
            for log in topic.logs:
                records = [r for r in log.visible().values() if r.value]
                equal([r for r in records if r not in self.versions[r.value] or r.value in self.aborted], [], "changed or aborted records in " + name)
                serials = [int(re.sub(r"\D", "", name_of(r.value))) for r in records]
                equal(serials, sorted(set(serials)), "the order of " + name)


class Consumers:
    """One group. `database` is for the kind "postgresql": a running server, and a Python that has its client."""

    def __init__(self, kind, ledger, database=None):
        self.kind, self.ledger, self.database, self.group = kind, ledger, database, "connect-" + kind
        self.folder = tempfile.TemporaryDirectory(prefix="moldau-consumers-")
        self.dir, self.members, self.site = Path(self.folder.name), [], None
        self.has_handler = kind not in ("postgresql", *SINKS)
        # A stuck record would use up a share group's deliveries, and block a container's partition.
        self.retries = self.has_handler and kind not in ("share", "container")
        self.endpoint = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Endpoint) if kind == "post" else None
        if self.endpoint:
            self.endpoint.folder = self.dir
            threading.Thread(target=self.endpoint.serve_forever, args=(0.05,), daemon=True).start()
        self.may_repeat = self.may_cut = False
        self.letters_from = 0  # the lines before this one were handled in another cluster
        (self.dir / "out").touch()
        if kind == "postgresql":
            database[0].sql("DROP TABLE IF EXISTS orders, kafka_offsets; CREATE TABLE orders (n serial, time timestamptz, key text, value jsonb);"
                            'CREATE TABLE kafka_offsets (sink text, topic text, partition int, "offset" bigint, written timestamptz DEFAULT now(),'
                            'PRIMARY KEY (sink, topic, partition, "offset"))', "postgres")

    def command(self, login, from_beginning):
        servers = login or ["--bootstrap-server", self.site.bootstrap]
        brisk = [word for item in BRISK.items() for word in ("--command-property", "%s=%d" % item)]
        if self.kind == "file":
            lines = ["bootstrap.servers=" + self.site.bootstrap, "value.converter=StringConverter", *("consumer.%s=%d" % item for item in BRISK.items())]
            (self.dir / "worker").write_text("\n".join(lines))
            (self.dir / "sink").write_text("name=file\nconnector.class=FileStreamSink\ntopics=%s\nfile=%s/out" % (",".join(TOPICS), self.dir))
            return [MOLDAU, "connect-standalone", self.dir / "worker", self.dir / "sink"]
        if self.kind == "save":
            return [MOLDAU, "app", "consume", *servers, "--topic", ",".join(TOPICS), "--group", self.group, "--save", self.dir / "saved", *brisk]

        pattern, script = "^(%s).*" % "|".join(TOPICS), COMMAND if self.retries else COMMAND.replace("stuck*", "never")
        if self.kind in ("container", "pool"):
            return [LIBRARY, self.site.bootstrap, pattern, self.group, os.devnull, "defaults=", "workers=%d" % (2 * (self.kind == "pool")), "script=" + script,
                    "folder=%s" % self.dir, *("%s=%d" % item for item in BRISK.items()), *["from-beginning="] * from_beginning]
        # Nobody would see a service ask where to start, and a share group keeps the answer in its settings.
        listen = [MOLDAU, "listen", *servers, "--group", self.group, *["--from-beginning"] * (from_beginning or self.kind in ("share", "service"))]
        if self.kind == "share":
            return [*listen, "--topic", ",".join(TOPICS), "--share", "--", "sh", "-c", script, self.dir]
        listen += [*brisk, "--topic"]
        if self.kind == "postgresql":
            return ["env", "SINK_URL=" + self.database[0].url("postgres"), *listen, ",".join(TOPICS), "--workers", "json", "--in-flight", "500",
                    "--", self.database[1], ROOT + "/examples/sinks/postgresql.py", "orders"]
        listen.append(pattern)
        if self.kind == "post":
            return [*listen, "--post", "http://127.0.0.1:%d/" % self.endpoint.server_port]
        if self.kind == "json":
            return [*listen, "--workers", "json", "--concurrency", "2", "--", sys.executable, "-Sc", WORKER, self.dir]
        if self.kind == "command":
            return [*listen, "--", "sh", "-c", COMMAND, self.dir]
        (self.dir / "handler").write_text(COMMAND.replace("$0", str(self.dir)))
        (self.dir / "services.toml").write_text('[scale.app]\ngroup = "%s"\nmin = 1\nmax = 1\ncommand = %s\n' % (
            self.group, json.dumps([*listen, "--", "sh", str(self.dir / "handler")])))
        (self.dir / "keys").write_text("[test]\naws_access_key_id = AKIATEST\naws_secret_access_key = unused\narn = arn:aws:iam::123456789012:user/test\n")
        return [MOLDAU, "lag", *servers, "--services", self.dir / "services.toml", "--history", self.dir / "lag.db", "--credentials", self.dir / "keys",
                "--listen", "127.0.0.1:%d" % free_port()]

    def evict(self, site):
        """Does what the session timeout would do to the members that were killed."""
        group = self.group.encode()
        site.call(10, 3, key=group)
        for node in site.running:
            with Asker(node.port) as a:
                for m in a.call(77, 1, group_ids=[group])["groups"][0]["members"]:
                    a.call(76, 1, group_id=group, member_id=m["member_id"], member_epoch=-1)
                members = a.call(15, 4, groups=[group])["groups"][0]["members"]
                a.call(13, 3, group_id=group, members=[{"member_id": m["member_id"]} for m in members])

    def delete(self):
        """Does what the expiry of its offsets would do after a week. Returns true if the group is gone."""
        for node in self.site.running:
            with Asker(node.port) as a:
                if a.call(42, 1, groups_names=[self.group.encode()])["results"][0]["error_code"] in (0, 69):
                    return True
        return False

    def join(self, site, login=None):
        if site is not self.site:
            self.site, self.letters_from = site, len(self.handled())
        if len(self.members) < (1 if self.kind == "service" else 2):
            self.members.append(self.spawn(login))

    def spawn(self, login, from_beginning=False):
        with open(self.dir / "log", "a") as log:
            p = subprocess.Popen(self.command(login, from_beginning), stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=log)
            p.login, p.logs_from, p.may_ask = login, log.tell(), not from_beginning
        p.may_exit(1)
        return p

    def stall(self, stalled):
        (self.dir / "stalled").touch() if stalled else (self.dir / "stalled").unlink(missing_ok=True)
        if not stalled:
            (self.dir / "down").unlink(missing_ok=True)

    def lose_destination(self):
        """It lasts as long as a stall. A share group's restarts would use up its deliveries."""
        if self.has_handler and self.kind != "share":
            (self.dir / "down").touch()

    def stop(self, abruptly=False):
        """A service's consumers would outlive kill -9, and a share group's records would stay locked for 30 s."""
        abruptly &= self.kind not in ("service", "share")
        self.may_repeat |= abruptly
        self.may_cut |= abruptly
        self.stall(False)
        self.check_running()
        finish(*self.members, abruptly=abruptly)
        self.members = []

    def check_running(self):
        """If a consumer has asked where its group starts, an operator chooses the beginning."""
        for i, p in enumerate(self.members):
            if not p.running():
                assert p.may_ask and p.wait() == 1 and ASKED.encode() in (self.dir / "log").read_bytes()[p.logs_from:], "a consumer has ended"
                self.members[i] = self.spawn(p.login, from_beginning=True)

    def cure(self, view):
        """A restart spares the wait for the next attempt."""
        for topic in view.topics.values():
            for r in (r for log in topic.logs for r in log.records.values() if r.value and b'"stuck' in r.value):
                (self.dir / ("cured-" + name_of(r.value))).touch()
        if self.retries:
            self.stop()
            self.evict(self.site)
            self.join(self.site)

    # ---- what they have done ----
    def handled(self):
        """[(name, digest of the value, ...)], in the order of their handling."""
        if self.kind == "postgresql":
            rows = json.loads(self.database[0].sql("SELECT coalesce(json_agg(value ORDER BY n), '[]') FROM orders", "postgres"))
            return [(row["name"], digest(json.dumps(row, sort_keys=True).encode())) for row in rows]
        lines = [line for path in [self.dir / "out", *self.dir.glob("saved/*")] for line in path.read_bytes().split(b"\n")[:-1]]
        if self.kind not in SINKS:
            return [tuple(line.decode().split(" ")) for line in lines]
        whole = [line for line in lines if not (self.may_cut and not line.endswith(b'"}'))]
        return [(name_of(line), digest(line)) for line in whole]

    def check(self, handled):
        known = {name_of(value): value for value in self.ledger.versions if value}
        for name, value_digest, *rest in handled:
            value = known[name]
            equal(value_digest, digest(value), "the value of " + name)
            assert value not in self.ledger.aborted or self.kind == "save", name + " was aborted"  # which reads as Java does
            forms = [[r.key.decode(), str(r.time_ms), dict(r.headers).get(b"trace", b"").decode()] for r in self.ledger.versions[value]]
            assert not rest or rest[0] in TOPICS and rest[1:] in forms, (name, rest, forms)
        if not self.may_repeat:
            equal([name for name, n in collections.Counter(x[0] for x in handled).items() if n > 1], [], "repeated without a cause")

    def owed(self, view, handled):
        """The records that have not been handled after the earlier ones of their key."""
        out = []
        for log in (log for name in TOPICS if name in view.topics for log in view.topics[name].logs):
            rests = collections.defaultdict(lambda: iter([x[0] for x in handled]))
            for r in log.visible().values():
                name = name_of(r.value)
                waits = self.retries and name.startswith("stuck") and not (self.dir / ("cured-" + name)).exists()
                if not waits and r.value not in self.ledger.excused and name not in rests[name if self.kind == "share" else r.key]:
                    out.append(name)
        return out

    def unsent_letters(self, handled):
        given_up = {x[0] for x in handled[self.letters_from:] if x[0].startswith("bad") and self.has_handler}
        letters = [r.value for r in self.site.read(DEAD_LETTERS, 0).records.values()] if given_up else []
        equal([v[:30] for v in letters if v not in self.ledger.versions or not re.search(b'"bad|"stuck', v)], [], "dead letters without a fault of their own")
        visible = {r.value for t in self.site.view.topics.values() for log in t.logs for r in log.visible().values()}
        return [name_of(v) for v in visible - set(letters) - self.ledger.excused - {None} if name_of(v) in given_up]

    def settle(self):
        def missing():
            self.check_running()
            handled = self.handled()
            owed = self.owed(self.site.view, handled)
            if any(name.startswith("stuck") for name in owed):  # it may have used up its attempts, which takes minutes
                owed = set(owed) - {name_of(r.value) for r in self.site.read(DEAD_LETTERS, 0).records.values()}
            return sorted(owed) or self.unsent_letters(handled)
        self.stall(False)
        self.ledger.learn(self.site)
        with contextlib.suppress(AssertionError):
            until("the consumers", lambda: not missing())
        equal(missing(), [], "records that the %s consumers have skipped, reordered or dropped" % self.kind)
        self.check(self.handled())

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.stall(False)
        finish(*self.members, abruptly=failed(exc) and self.kind != "service")
        if failed(exc) and (self.dir / "log").exists():
            print("    %s| " % self.kind + (self.dir / "log").read_text(errors="replace")[-5000:].replace("\n", "\n    %s| " % self.kind))
        if self.endpoint:
            self.endpoint.shutdown()
            self.endpoint.server_close()
        self.folder.cleanup()
