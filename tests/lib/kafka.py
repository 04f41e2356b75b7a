"""Apache Kafka, the reference, as a broker under the same tests."""
import atexit
import os
import shutil
import signal
import subprocess
import tempfile
import threading

from broker import ROOT, port_pair, sh, until

PEER = ROOT + "/tests/peer/kafka-peer"


class Kafka:
    """One broker and controller; a transaction's and a group's topics need no other."""

    def __init__(self, port=None, **settings):
        self.folder = tempfile.mkdtemp(prefix="moldau-peer-")
        sh(PEER, "install", timeout=900)
        self.port = port or port_pair()  # the controller listens behind it
        self.bootstrap = "127.0.0.1:%d" % self.port
        self.settings = dict({"offsets.topic.replication.factor": 1, "transaction.state.log.replication.factor": 1,
                              "transaction.state.log.min.isr": 1, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1,
                              "group.initial.rebalance.delay.ms": 0}, **{k.replace("_", "."): v for k, v in settings.items()})
        self.log = open(self.folder + "/log", "w")
        self.start()

    def start(self, formatted=False):
        anew = ["single", str(self.port), self.folder + "/k"] + ["%s=%s" % s for s in self.settings.items()]
        self.process = subprocess.Popen([PEER, *(["start", self.folder + "/k/server.properties"] if formatted else anew)],
                                        stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log, start_new_session=True)
        until("Apache Kafka", lambda: self.process.poll() is not None or
              sh("kcat", "-b", self.bootstrap, "-L", "-m", "2", check=False).returncode == 0, 120)
        assert self.process.poll() is None, open(self.folder + "/log").read()[-3000:]

    def end(self):
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.end()
        self.log.close()
        shutil.rmtree(self.folder, ignore_errors=True)


class Tools:
    """Apache Kafka's tools, all in one Java process: what they say and their exit codes, as sh() gives them."""
    MAIN = {"cluster": "ClusterTool", "metadata-quorum": "MetadataQuorumCommand", "leader-election": "LeaderElectionCommand",
            "reassign-partitions": "reassign.ReassignPartitionsCommand", "broker-api-versions": "BrokerApiVersionsCommand",
            "producer-perf-test": "ProducerPerformance", "consumer-perf-test": "ConsumerPerformance", "e2e-latency": "EndToEndLatency",
            "client-metrics": "ClientMetricsCommand", "streams-application-reset": "StreamsResetter",
            "metadata-shell": "org.apache.kafka.shell.MetadataShell", "topics": "TopicCommand", "configs": "ConfigCommand",
            "storage": "kafka.tools.StorageTool", "dump-log": "DumpLogSegments", "acls": "AclCommand", "features": "FeatureCommand",
            "consumer-groups": "consumer.group.ConsumerGroupCommand", "groups": "GroupsCommand", "transactions": "TransactionsCommand",
            "streams-groups": "streams.StreamsGroupCommand", "share-groups": "consumer.group.ShareGroupCommand",
            "share-consumer-perf-test": "ShareConsumerPerformance", "delegation-tokens": "DelegationTokenCommand",
            "console-producer": "ConsoleProducer", "console-consumer": "consumer.ConsoleConsumer", "console-share-consumer": "consumer.ConsoleShareConsumer",
            "verifiable-producer": "VerifiableProducer", "verifiable-consumer": "VerifiableConsumer", "verifiable-share-consumer": "VerifiableShareConsumer",
            "replica-verification": "ReplicaVerificationTool",
            "get-offsets": "GetOffsetShell", "log-dirs": "LogDirsCommand", "delete-records": "DeleteRecordsCommand"}

    def __init__(self, cwd=None, stdin=None):
        sh(PEER, "install", timeout=900)
        self.cwd, self.stdin = cwd, stdin
        self.process = subprocess.Popen([PEER, "tools"],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, cwd=cwd,
                                        env=dict(os.environ, LOG_LEVEL="OFF", LC_ALL="C.UTF-8", **({"TOOLS_INPUT": stdin} if stdin else {})))

    def __call__(self, name, *args, text=True):
        main = self.MAIN[name]
        self.process.stdin.write("\t".join((main if main.startswith(("org.", "kafka.")) else "org.apache.kafka.tools." + main,) + args).encode() + b"\n")
        self.process.stdin.flush()
        code, out, err = map(int, self.process.stdout.readline().split())
        out, err = self.process.stdout.read(out), self.process.stdout.read(err)
        if code == -1:  # the tool has ended the process
            code = self.process.wait()
            self.__init__(self.cwd, self.stdin)
        if text:
            out, err = out.decode(), err.decode()
        return subprocess.CompletedProcess(args, code, out, err)

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.process.kill()
        self.process.wait()


_running, _turn = {}, threading.Lock()


def java_tool(name, *args, cwd=None, text=True):
    """Runs a tool in a Java process that the whole test shares, since starting one costs seconds. Threads take turns."""
    with _turn:
        if cwd not in _running:
            _running[cwd] = Tools(cwd)
            atexit.register(_running[cwd].__exit__)
        return _running[cwd](name, *args, text=text)


def java_says(name, *args):
    """The output of a tool in that process, which must succeed."""
    p = java_tool(name, *args)
    assert p.returncode == 0, "%s %s gave %d\n%s%s" % (name, args, p.returncode, p.stdout[-2000:], p.stderr[-2000:])
    return p.stdout
