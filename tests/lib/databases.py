"""Real database servers on 127.0.0.1, from packages that are only unpacked, so that none becomes a system service."""
import contextlib
import glob
import json
import os
import shutil
import signal
import subprocess
import tempfile
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

import install
from broker import free_port, sh, until

START_S = 300
http = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def conda_create(d, *packages):
    assert shutil.which("micromamba"), "this test needs micromamba, to install %s from conda-forge" % ", ".join(packages)
    sh("micromamba", "create", "-q", "-y", "--always-copy", "-p", d + "/env", "--override-channels", "-c", "conda-forge", *packages, timeout=1100)
    return d + "/env"


def conda(name, *packages):
    return install.once(name, repr(packages), lambda d: conda_create(d, *packages)) + "/env"


def maven(name, artifact):
    def fetch(d):
        sh("mvn", "-q", "-B", "dependency:copy", "-Dartifact=" + artifact, "-DoutputDirectory=" + d, timeout=900)
    return glob.glob(install.once(name, artifact, fetch) + "/*")[0]


class Process:
    """A command in a process group of its own, whose output is kept."""

    def __init__(self, command, log, **more):
        self.log = log
        with open(log, "w") as out:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=out, start_new_session=True, **more)

    def text(self):
        return Path(self.log).read_text(errors="replace")

    def until(self, what, check, *seconds):
        def checked():
            assert self.process.poll() is None, "exit code %d while waiting for %s" % (self.process.returncode, what)
            return check()
        return until(what, checked, *seconds)

    def kill(self, how=signal.SIGKILL):
        if self.process.poll() is None:
            os.killpg(self.process.pid, how)
        return self.process.wait(60)

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.kill()
        if exc[0] and exc[0] is not SystemExit:
            print("    | " + self.text()[-3000:].replace("\n", "\n    | "))


class Server:
    """A subclass has prepare(), which sets command, and ping() and rows(). Under root it runs as nobody, as most of them insist."""
    crash_signal = signal.SIGKILL

    def __init__(self):
        self.dir = tempfile.mkdtemp(prefix="moldau-database-")
        self.port = free_port()
        self.env = {"PATH": "/usr/bin:/bin", "HOME": self.dir, "LANG": "C.UTF-8"}
        self.user = {"user": 65534, "group": 65534, "extra_groups": []} if os.geteuid() == 0 else {}
        self.running = None

    def hand_over(self):
        if self.user:
            sh("chown", "-R", "65534:65534", self.dir)

    def start(self):
        def ready():
            with contextlib.suppress(OSError, AssertionError):
                return self.ping()
        self.running = Process(self.command, self.dir + "/output", env=self.env, cwd=self.dir, **self.user)
        self.running.until("the server", ready, START_S)

    def crash(self):
        self.running.kill(self.crash_signal)

    def ask(self, path, method="GET", **parsers):
        with http.open(urllib.request.Request("http://127.0.0.1:%d%s" % (self.port, path), method=method), timeout=60) as response:
            return json.loads(response.read() or "{}", **parsers)

    def __enter__(self):
        try:
            self.prepare()
            self.hand_over()
            self.start()
        except BaseException as e:
            self.__exit__(type(e))
            raise
        return self

    def __exit__(self, *exc):
        if self.running:
            self.crash()
            self.running.__exit__(*exc)
        shutil.rmtree(self.dir, ignore_errors=True)


class PostgreSQL(Server):
    usual_port = 5432
    crash_signal = signal.SIGQUIT  # ends its backends too, which have process groups of their own, and leads to crash recovery

    def prepare(self):
        # Not in the cache, which the user nobody may be unable to reach: this build cannot be moved after it is installed.
        self.home = conda_create(self.dir, "postgresql=18.6")
        self.hand_over()
        subprocess.run([self.home + "/bin/initdb", "-D", "data", "-U", "shop", "-E", "UTF8", "-A", "trust", "--no-sync"], cwd=self.dir,
                       env=self.env, check=True, stdout=subprocess.DEVNULL, **self.user)
        self.command = [self.home + "/bin/postgres", "-D", "data", "-h", "127.0.0.1", "-p", str(self.port), "-k", ""]

    def url(self, database):
        return "postgresql://shop@127.0.0.1:%d/%s" % (self.port, database)

    def sql(self, text, database="shop"):
        return sh(self.home + "/bin/psql", "-XAt", self.url(database), "-c", text)

    def ping(self):
        return self.sql("SELECT 1", "postgres")

    def rows(self):
        return [tuple(row) for row in json.loads(self.sql("SELECT coalesce(json_agg(json_build_array(key, value)), '[]') FROM orders"))]


class MongoDB(Server):
    usual_port = 27017

    def __init__(self, python):
        super().__init__()
        self.python = python  # with pymongo
        self.user = {}

    def prepare(self):
        os.mkdir(self.dir + "/data")
        program = conda("mongodb", "mongodb=8.0.23") + "/bin/mongod"
        self.command = [program, "--dbpath", "data", "--bind_ip", "127.0.0.1", "--port", str(self.port), "--nounixsocket",
                        "--wiredTigerCacheSizeGB", "0.25", "--setParameter", "diagnosticDataCollectionEnabled=false"]

    def evaluate(self, expression):
        return json.loads(sh(self.python, "-c", "import json, pymongo\n"
                             "db = pymongo.MongoClient('127.0.0.1', %d, serverSelectionTimeoutMS=2000).shop\n"
                             "print(json.dumps(%s))" % (self.port, expression)))

    def ping(self):
        return self.evaluate("db.command('ping')")

    def rows(self):
        return [tuple(row) for row in self.evaluate("[[d['key'], d['value']] for d in db.orders.find()]")]


class Elasticsearch(Server):
    """Elastic's own build with the fewest modules, which it publishes for the tests of plugins."""
    usual_port = 9200
    SETTINGS = ["discovery.type=single-node", "network.host=127.0.0.1", "cluster.routing.allocation.disk.threshold_enabled=false"]
    VERSION = "8.15.5"
    OWN_SETTINGS = ["xpack.security.enabled=false", "telemetry.metrics.enabled=false", "telemetry.tracing.enabled=false"]
    JAVA = "-Xms512m -Xmx512m -XX:TieredStopAtLevel=1"

    def prepare(self):
        archive = maven("elasticsearch-" + self.VERSION, "org.elasticsearch.distribution.integ-test-zip:elasticsearch:%s:zip" % self.VERSION)
        shutil.unpack_archive(archive, self.dir)
        program = "%s/elasticsearch-%s/bin/elasticsearch" % (self.dir, self.VERSION)
        sh("chmod", "-R", "+x", os.path.dirname(program))
        self.env.update(ES_JAVA_HOME=self.java_home(), ES_JAVA_OPTS=self.JAVA, ES_TMPDIR=self.dir)
        self.command = [program, *self.options(*self.OWN_SETTINGS)]

    def java_home(self):
        return install.old_java_home()  # these releases need a security manager

    def options(self, *more):
        return ["-E" + s for s in [*self.SETTINGS, "http.port=%d" % self.port, "transport.port=%d" % free_port(), *more]]

    def ping(self):
        return self.ask("/_cluster/health?wait_for_status=yellow&timeout=5s")

    def rows(self):
        with contextlib.suppress(urllib.error.HTTPError):  # the index does not exist yet, or is recovering
            self.ask("/orders/_refresh", "POST")
            return [(hit["_source"]["key"], hit["_source"]["value"]) for hit in self.ask("/orders/_search?size=10000")["hits"]["hits"]]
        return []


class Elasticsearch7(Elasticsearch):
    """Telegraf asks for the version with GET /, which the small build of version 8 lacks."""
    VERSION = "7.17.25"
    OWN_SETTINGS = []


class OpenSearch(Elasticsearch):
    def prepare(self):
        installed = conda("opensearch", "opensearch=2.19.1", "openjdk=21") + "/libexec/opensearch"
        home = shutil.copytree(installed, self.dir + "/opensearch", ignore=shutil.ignore_patterns("ingest-geoip"))
        for folder in "logs", "plugins":
            os.makedirs(home + "/" + folder, exist_ok=True)
        self.env.update(OPENSEARCH_JAVA_HOME=self.java_home(), OPENSEARCH_JAVA_OPTS=self.JAVA, OPENSEARCH_TMPDIR=self.dir)
        self.command = [home + "/bin/opensearch", *self.options()]


class InfluxDB(Server):
    usual_port = 8086
    PACKAGE = "influxdb=1.6.7~rc0-1*"  # each architecture has a rebuild number of its own

    def __init__(self, login=False):
        super().__init__()
        self.login = login
        self.user = {}

    def prepare(self):
        def fetch(d):
            sh("sh", "-ec", 'cd "$0"; apt-get -qq download "$1" || { apt-get -qq update; apt-get -qq download "$1"; }\n'
               "dpkg-deb --fsys-tarfile influxdb_*.deb | tar -x ./usr/bin/influxd; rm influxdb_*.deb", d, self.PACKAGE, timeout=900)
        Path(self.dir, "influxdb.conf").write_text(
            'reporting-enabled = false\nreporting-disabled = true\nbind-address = "127.0.0.1:%d"\n[meta]\ndir = "meta"\n'
            '[data]\ndir = "data"\nwal-dir = "wal"\nquery-log-enabled = false\n[monitor]\nstore-enabled = false\n'
            '[http]\nbind-address = "127.0.0.1:%d"\nlog-enabled = false\nauth-enabled = %s\n' % (free_port(), self.port, json.dumps(self.login)))
        self.command = [install.once("influxdb", self.PACKAGE, fetch) + "/usr/bin/influxd", "-config", "influxdb.conf"]

    def ping(self):
        return self.ask("/ping") == {}

    def query(self, text, **more):
        result = self.ask("/query?" + urllib.parse.urlencode({"db": "shop", "q": text, **more}), "POST")["results"][0]
        assert "error" not in result, result
        return [dict(zip(s["columns"], row, strict=False)) for s in result.get("series", []) for row in s["values"]]

    def rows(self):
        return [(p.get("key"), {name[6:]: v for name, v in p.items() if name.startswith("value.") and v is not None} or None)
                for p in self.query("SELECT * FROM /.*/")]
