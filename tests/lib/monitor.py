"""`moldau lag` and `moldau scale` under test."""
import json
import math
import os
import re
import signal
import subprocess
import tempfile
import urllib.error
import urllib.request

import settling
from broker import MOLDAU, equal, free_port, output_in, sh, until


class Monitor:
    """Of one cluster, `local`; without a bootstrap address, of what the arguments and the environment say."""

    def __init__(self, bootstrap, *args, env=None, binary=MOLDAU, port=None):
        self.port, self.bootstrap = port or free_port(), bootstrap or ""
        self.log = tempfile.TemporaryFile("w+")
        where = ["--bootstrap-server", bootstrap, "--cluster", "local", "--listen", "127.0.0.1:%d" % self.port] if bootstrap else []
        self.process = subprocess.Popen([binary, "lag"] + where + list(args), stdin=subprocess.DEVNULL, stdout=self.log,
                                        stderr=self.log, env={**os.environ, "BURROW_CLUSTER_LOCAL_OFFSET_REFRESH": "1", **(env or {})})

    def request(self, path, method="GET", body=None, headers=None):
        """Status, headers, bytes."""
        q = urllib.request.Request("http://127.0.0.1:%d%s" % (self.port, path), method=method, data=body, headers=headers or {})
        try:
            with urllib.request.urlopen(q, timeout=30) as r:
                return r.status, r.headers, r.read()
        except urllib.error.HTTPError as e:
            return e.code, e.headers, e.read()

    def ask(self, path, method="GET", **more):
        try:
            code, _, body = self.request(path, method, **more)
            return code, body.decode()
        except OSError:
            assert self.process.poll() is None, self.text()
            return 0, ""

    def age_s(self):
        """Returns the time since the last round ended."""
        return max(map(float, re.findall(r"(?m)^moldau_lag_age_seconds\S* (\S+)", self.ask("/metrics")[1])), default=math.inf)

    def group(self, name, cluster="local"):
        """The group's partitions by (topic, number): (status, committed, lag, client)."""
        code, body = self.ask("/v3/kafka/%s/consumer/%s/lag" % (cluster, name))
        if code != 200:
            return {}
        return {(p["topic"], p["partition"]): (p["status"], p["end"] and p["end"]["offset"], p["current_lag"], p["client_id"])
                for p in json.loads(body)["status"]["partitions"]}

    def text(self):
        return output_in(self.log)

    def __enter__(self):
        until("the monitor", lambda: self.ask("/burrow/admin")[1] == "GOOD")
        settling.monitors.add(self)
        return self

    def __exit__(self, *exc):
        self.process.terminate()
        code = self.process.wait(60)
        if exc[0]:
            print("    | " + self.text()[-3000:].replace("\n", "\n    | "))
        else:
            equal(code, 0, "exit code: " + self.text()[-3000:])


class Storing(Monitor):
    """With a history of its own, which alarms need."""

    def __init__(self, bootstrap, *args, **more):
        self.folder = tempfile.TemporaryDirectory()
        super().__init__(bootstrap, *args, "--history", self.folder.name + "/lag.db", **more)

    def __exit__(self, *exc):
        with self.folder:
            super().__exit__(*exc)


class Configured(Monitor):
    """With a configuration file: the cluster `local`, a listener, and what is given."""

    def __init__(self, bootstrap, text, args=(), **more):
        port = free_port()
        self.file = tempfile.NamedTemporaryFile("w", suffix=".toml")
        self.file.write('[cluster.local]\nclass-name = "kafka"\nservers = ["%s"]\noffset-refresh = 1\ntopic-refresh = 1\n'
                        '[consumer.local]\nclass-name = "kafka"\ncluster = "local"\nservers = ["%s"]\n'
                        '[httpserver.default]\naddress = "127.0.0.1:%d"\n%s\n' % (bootstrap, bootstrap, port, text))
        self.file.flush()
        super().__init__(None, "--config", self.file.name, *args, port=port, **more)
        self.bootstrap = bootstrap


class Scale:
    def __init__(self, *args, binary=MOLDAU, **how):
        self.log = tempfile.TemporaryFile("w+")
        self.process = subprocess.Popen([binary, "scale"] + list(args), stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log, **how)

    def text(self):
        return output_in(self.log)

    def until(self, words):
        def look():
            assert self.process.poll() is None, self.text()
            return words in self.text()
        until(words, look)

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.process.send_signal(signal.SIGTERM)
        code = self.process.wait(60)
        if exc[0]:
            print("    | " + self.text()[-3000:].replace("\n", "\n    | "))
        else:
            equal(code, 0, self.text()[-3000:])


def produce(bootstrap, topic, n, partition=0):
    sh("kcat", "-b", bootstrap, "-P", "-t", topic, "-p", str(partition), stdin="".join("%d\n" % i for i in range(n)))


def consume(bootstrap, topic, group, n):
    sh(MOLDAU, "console-consumer", "--bootstrap-server", bootstrap, "--topic", topic, "--group", group, "--from-beginning",
       "--max-messages", str(n))
