"""Each kind of consumer that moldau runs, started with default options, and what can be done to its topics and its group."""
import contextlib
import glob
import http.server
import os
import re
import shutil
import signal
import subprocess
import tempfile
import threading
import time
import urllib.request
from pathlib import Path

from broker import BUILD, MOLDAU, equal, failed, free_port, until
from messages import Asker
from processes import finish
from wire import batch

LIBRARY = BUILD + "/tests/listen/library/log"
LISTENERS = "command", "json", "post", "share"
ASKING = *LISTENERS, "library"  # the others begin a new group at the beginning
KINDS = *ASKING, "consume", "pool", "web", "file"
NAME = re.compile(r"\b(?:rec|bad|odd)\d+\b")  # a handler gives up on bad records, and fails once on odd ones
UNCHECKED_BYTES = 33 << 10  # the broker checks a smaller range whenever it sends it, and refuses it if it is damaged
WAIT = 'while [ -e "$0/stalled" ]; do sleep .05; done; '
DOWN = 'if read -r code 2>/dev/null <"$0/down"; then echo %s >>"$0/refused"; %s; fi; '  # an outage of the handlers' destination
COMMAND = WAIT + DOWN % ('"$MOLDAU_KEY $MOLDAU_ATTEMPT"', 'exit "$code"') + \
    'v=$(head -c 1000); case $v$MOLDAU_ATTEMPT in bad*) exit 65;; odd*1) exit 1;; esac; echo "$v" >>"$0/out"'
WORKER = r"""while read -r v; do k=${v#*'"key":"'} a=${v##*:}; """ + WAIT + \
    DOWN % (r'"${k%%\"*} ${a%?}"', '[ "$code" = 75 ] && echo wait || echo retry; continue') + """case $v in *'"bad'*) echo dead;; *'"odd'*'"attempt":1}') exit 1;;
         *) v=${v#*'"value":'}; echo "${v%%,*}" >>"$0/out"; echo ok;; esac; done"""


def names(first, n):
    return ["rec%d" % i for i in range(first, first + n)]


def call(b, key, version, /, **fields):
    with Asker(b.port) as a:
        return a.call(key, version, **fields)


def create(b, topic, partitions=1, **settings):
    with Asker(b.port) as a:
        equal(a.create({topic: partitions}, **settings), {topic: 0})


def recreate(b, topic, partitions=1):
    with Asker(b.port) as a:
        equal(a.delete([topic]), {topic: 0})
    until("the deletion", lambda: call(b, 3, 9, topics=[{"name": topic.encode()}], allow_auto_topic_creation=0)["topics"][0]["error_code"])
    create(b, topic, partitions)


def send(b, topic, values, partition=0, kind=None, padding=0):
    """Sends each value as a batch with itself as the key, and returns the offsets. The web consumer's values are seconds of work."""
    def attempt(a, v):
        code, offset = a.produce({topic: [partition]}, batch([b"0" if kind == "web" else v], int(time.time() * 1000), key=v, padding=padding))[topic, partition]
        assert code in (0, 3, 6), code
        return not code and [offset]
    with Asker(b.port) as a:
        return [until("a leader", lambda v=v: attempt(a, v.encode()))[0] for v in values]


def delete_below(b, topic, offset, partition=0):
    r = call(b, 21, 1, topics=[{"name": topic.encode(), "partitions": [{"partition_index": partition, "offset": offset}]}], timeout_ms=60000)
    equal(r["topics"][0]["partitions"][0]["error_code"], 0)


def corrupt(b, topic, value, partition=0):
    """Flips the bit that turns the value's first digit into another, and waits until the broker serves that.
    The log must have UNCHECKED_BYTES from that batch on."""
    path, = glob.glob("%s/%s-%d/*.log" % (b.data, topic, partition))
    with open(path, "r+b") as f:
        data, start = f.read(), 0
        at = max(data.rfind(value.encode() + headers) for headers in (b"\0", b"\2\6pad")) + 3
        assert at > 2, value
        os.pwrite(f.fileno(), bytes([value.encode()[3] ^ 8]), at)
    while (end := start + 12 + int.from_bytes(data[start + 8:start + 12], "big")) <= at:
        start = end
    wanted = {"partition": partition, "fetch_offset": int.from_bytes(data[start:start + 8], "big"), "partition_max_bytes": 1 << 20}
    with Asker(b.port) as a:
        until("the damage to be served", lambda: data[start:end] != a.call(
            1, 12, max_bytes=1 << 20, topics=[{"topic": topic.encode(), "partitions": [wanted]}])["responses"][0]["partitions"][0]["records"][:end - start])


def stored(b, topic):
    """The bytes of all partitions."""
    with Asker(b.port) as a:
        n = a.topics().get(topic, (0, 0))[1]
        return b"".join(x[2] for x in a.fetch({topic: list(range(n))}, bytes_each=8 << 20).values()) if n else b""


class Endpoint(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        value, folder = self.rfile.read(int(self.headers["Content-Length"])).decode(), self.server.folder
        while os.path.exists(folder + "/stalled"):
            time.sleep(0.05)
        status = 400 if value[:3] == "bad" else 500 if value[:3] == "odd" and self.headers["X-Moldau-Attempt"] == "1" else 204
        with contextlib.suppress(OSError), open(folder + "/down") as f, open(folder + "/refused", "a") as refused:
            status = int(f.read())
            print(value[:20], self.headers["X-Moldau-Attempt"], file=refused)
        with contextlib.suppress(OSError), open(folder + "/out", "a", buffering=1) as f:
            f.write((value + "\n") * (status == 204))
            self.send_response(status)
            self.end_headers()

    def log_message(self, *args):
        pass


class Group:
    """Its consumers share one file of handled records and one log."""

    def __init__(self, b, kind="command", topics="t", name=None):
        self.b, self.kind, self.topics, self.name = b, kind, topics, name or "connect-" + kind
        self.dir, self.members, self.endpoint = tempfile.mkdtemp(prefix="moldau-group-"), [], None
        self.options = ()  # of every consumer
        if kind == "post":
            self.endpoint = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Endpoint)
            self.endpoint.folder = self.dir
            threading.Thread(target=self.endpoint.serve_forever, daemon=True).start()

    def command(self, options):
        common = ["--bootstrap-server", self.b.bootstrap, "--topic", self.topics, "--group", self.name, *options]
        if self.kind == "file":
            worker, sink = (tempfile.mktemp(dir=self.dir) for _ in range(2))
            with open(worker, "w") as f:
                print("bootstrap.servers=" + self.b.bootstrap, "value.converter=StringConverter", *options, sep="\n", file=f)
            with open(sink, "w") as f:
                topics = ("topics.regex=" if self.topics[0] == "^" else "topics=") + self.topics
                print("name=" + self.name[len("connect-"):], "connector.class=FileStreamSink", topics, "file=%s/out" % self.dir, sep="\n", file=f)
            return [MOLDAU, "connect-standalone", worker, sink]
        if self.kind == "library":
            return [LIBRARY, self.b.bootstrap, self.topics, self.name, self.dir + "/out", "defaults=", *options]
        if self.kind == "post":
            return [MOLDAU, "listen", *common, "--post", "http://127.0.0.1:%d/" % self.endpoint.server_port]
        if self.kind == "scaler":
            return [MOLDAU, "scale", "--bootstrap-server", self.b.bootstrap, "--group", self.name,
                    "--max", "1", "--polling-interval", "1", "--cooldown-period", "1", "--",
                    MOLDAU, "listen", *common, "--from-beginning", "--", "sh", "-c", COMMAND, self.dir]
        if self.kind == "web":
            self.port = free_port()
            return [MOLDAU, "app", "consumer", *common, "--host", "127.0.0.1", "--port", str(self.port)]
        return [MOLDAU, *{"command": ["listen", *common, "--", "sh", "-c", COMMAND, self.dir],
                          "share": ["listen", *common, "--share", "--", "sh", "-c", COMMAND, self.dir],
                          "json": ["listen", *common, "--workers", "json", "--", "sh", "-c", WORKER, self.dir],
                          "console": ["console-consumer", *common, "--from-beginning"],
                          "consume": ["app", "consume", *common], "pool": ["app", "consume", *common, "--workers", "2"]}[self.kind]]

    def join(self, *options):
        log_start = len(self.log())
        with open(self.dir + "/out", "a") as out, open(self.dir + "/log", "a") as log:
            self.members.append(subprocess.Popen(self.command((*self.options, *options)), stdin=subprocess.DEVNULL, stdout=out, stderr=log))
        self.members[-1].log_start = log_start
        return self.members[-1]

    def start(self, *options):
        """Starts the first consumer, and waits until it has started up."""
        self.join(*options)
        until("the start", lambda: self.check_running() or re.search("from now on|has its starting offsets|INFO assigned", self.log()) or self.commits())
        return self

    def answer(self, start):
        """The option that starts a group without offsets at the "beginning" or the "end", for the kinds that ask."""
        return [] if self.kind not in ASKING else ["from-%s=" % start if self.kind == "library" else "--from-" + start]

    def check_running(self):
        assert all(p.running() for p in self.members), "a consumer has ended"

    def stop(self, at=0):
        p = self.members.pop(at)
        finish(p)
        assert p.returncode in (0, 143, -signal.SIGTERM), p.returncode

    def kill(self, at=0):
        finish(self.members.pop(at), abruptly=True)
        self.expire()

    def freeze(self, at=0):
        self.members[at].send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.members[at].pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def described(self):
        return call(self.b, 15, 4, groups=[self.name.encode()])["groups"][0]

    def expire(self):
        """Does what the session timeout would do after 45 seconds."""
        for m in call(self.b, 77, 1, group_ids=[self.name.encode()])["groups"][0]["members"]:
            call(self.b, 76, 1, group_id=self.name.encode(), member_id=m["member_id"], member_epoch=-1)
        call(self.b, 13, 3, group_id=self.name.encode(), members=[{"member_id": m["member_id"]} for m in self.described()["members"]])

    def delete(self):
        """Does what the expiry of its offsets would do after a week, and returns the error code."""
        return call(self.b, 42, 1, groups_names=[self.name.encode()])["results"][0]["error_code"]

    def stall(self, stalled=True):
        with open(self.dir + "/stalled", "w"):
            if not stalled:
                os.unlink(self.dir + "/stalled")

    def break_destination(self, code):
        """Handlers exit or answer with this code, until it is None."""
        if code is None:
            Path(self.dir, "down").unlink(missing_ok=True)
        else:
            Path(self.dir, "next").write_text("%d\n" % code)
            Path(self.dir, "next").rename(self.dir + "/down")

    def commits(self):
        """{(topic, partition): (offset, metadata)}"""
        r = call(self.b, 9, 5, group_id=self.name.encode(), topics=None)
        return {(t["name"].decode(), p["partition_index"]): (p["committed_offset"], p["metadata"]) for t in r["topics"] for p in t["partitions"]}

    def commit(self, topic, offset, metadata=b"", partition=0):
        """Commits as a tool does, and returns the error code."""
        parts = [{"partition_index": partition, "committed_offset": offset, "committed_metadata": metadata}]
        r = call(self.b, 8, 7, group_id=self.name.encode(), topics=[{"name": topic.encode(), "partitions": parts}])
        return r["topics"][0]["partitions"][0]["error_code"]

    def read(self, name):
        with open(self.dir + "/" + name, "a+", errors="replace") as f:
            f.seek(0)
            return f.read()

    def log(self):
        return self.read("log")

    def handled(self):
        return [found[-1] for line in self.read("out").split("\n") if (found := NAME.findall(line)) and "START TIME" not in line]

    def await_handled(self, values):
        until("%d records, the last being %s" % (len(values), values[-1]), lambda: self.check_running() or set(values) <= set(self.handled()))

    def await_log(self, text):
        until(repr(text), lambda: text in self.log())

    def skipped(self):
        """The places that the log calls skipped."""
        log = self.b.log_text() if self.kind == "share" else self.log()
        ranges = re.findall(r"([\w.]+)-(\d+): skipped \d+ records?, offsets (\d+) to (\d+)", log)
        ranges += re.findall(r"([\w.]+)-(\d+): the batch at offset ((\d+)) cannot be read", self.log())
        return {(t, int(p), o) for t, p, first, last in ranges for o in range(int(first), int(last) + 1)}

    def metrics(self):
        """{reason: (events, records)} of the last consumer, without the zeros."""
        url = "http://127.0.0.1:%d/metrics" % self.port if self.kind == "web" else re.findall(r"metrics at (\S+)", self.log())[-1]
        text = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=60).read().decode()
        events, records = (dict(re.findall(r'(?m)^moldau_consumer_%s_total\{reason="(\w+)"\} (\d+)$' % n, text)) for n in ("skips", "skipped_records"))
        return {r: (int(events[r]), int(records[r])) for r in events if events[r] != "0"}

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.stall(False)
        self.break_destination(None)
        finish(*self.members, abruptly=failed(exc))
        if failed(exc):
            print("    %s| " % self.kind + self.log()[-5000:].replace("\n", "\n    %s| " % self.kind))
        if self.endpoint:
            self.endpoint.shutdown()
            self.endpoint.server_close()
        shutil.rmtree(self.dir, ignore_errors=True)
