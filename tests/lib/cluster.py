"""Several nodes of one cluster on this machine. Standard library only."""
import os
import shutil
import signal
import subprocess
import sys
import tempfile

import settling
from broker import MOLDAU, ROOT, failed, free_port, sh, until
from processes import Process, finish

PEER = ROOT + "/tests/peer/kafka-peer"
CLUSTER_ID = "AAAAAAAAAAAAAAAAAAAAAg"


class Node:
    def __init__(self, cluster, node_id, roles, port, controller_port, **settings):
        self.cluster, self.id, self.roles, self.port, self.controller_port = cluster, node_id, roles, port, controller_port
        self.data = "%s/%d" % (cluster.dir, node_id)
        self.log_path = self.data + ".log"
        self.login_port = cluster.logins and "broker" in roles and free_port()
        self.settings, self.process, self.java = settings, None, False  # java: Apache Kafka itself, on the same files
        self.env, self.host, self.inside = {}, "127.0.0.1", []  # inside: the command that runs one elsewhere, like ip netns exec

    def configure(self, voters, cluster_id=CLUSTER_ID, release=None, quorum=None):
        """quorum: how `storage format` is told who votes; voters is then the address at which they are found."""
        listeners = []
        if "broker" in self.roles:
            listeners.append("PLAINTEXT://%s:%d" % (self.host, self.port))
        if self.login_port:
            listeners.append("LOGIN://%s:%d" % (self.host, self.login_port))
        if "controller" in self.roles:
            listeners.append("CONTROLLER://%s:%d" % (self.host, self.controller_port))
        lines = {"process.roles": self.roles, "node.id": self.id, "listeners": ",".join(listeners), "controller.listener.names": "CONTROLLER",
                 "controller.quorum.bootstrap.servers" if quorum else "controller.quorum.voters": voters, "log.dirs": self.data, **{k.replace("_", "."): v for k, v in self.settings.items() if v is not None}}
        self.file = self.data + ".properties"
        with open(self.file, "w") as f:
            f.writelines("%s=%s\n" % i for i in lines.items())
        sh(self.cluster.binary, "storage", "format", "-t", cluster_id, "-c", self.file, *(["--release-version", release] if release else []), *([quorum] if quorum else []))

    def start(self):
        self.said = os.path.getsize(self.log_path) if os.path.exists(self.log_path) else 0
        with open(self.log_path, "a") as log:
            run = [PEER, "start", self.file] if self.java else [self.cluster.binary, "server", self.file]
            self.process = Process(self.inside + run, server=not self.java, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=dict(os.environ, HEAP="-Xmx400m", LOG_LEVEL="INFO", **self.env))

    def log(self, since_start=True):
        with open(self.log_path, errors="replace") as f:
            f.seek(self.said if since_start else 0)
            return f.read()

    def ready(self):
        assert self.process.poll() is None, "node %d ended:\n%s" % (self.id, self.log())
        return ("Kafka Server started" if self.java else " is ready") in self.log()

    def restart(self, java=None):
        self.java = self.java if java is None else java
        self.start()
        until("node %d" % self.id, self.ready)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(120)


class Cluster:
    """brokers of their own and controllers of their own; without the latter every node is both. java: ids of nodes that are
    Apache Kafka's. net: a netns.Net that each node has a host of its own in. release: whose features it begins with.
    voters: how many of the brokers are controllers too, if not all. logins: whether they have a second listener, LOGIN."""
    logins = False

    def __init__(self, brokers=3, controllers=0, binary=MOLDAU, racks=(), java=(), net=None, release=None, cluster_id=CLUSTER_ID, voters=None,
                 logins=False, **settings):
        self.dir, self.binary, self.logins = tempfile.mkdtemp(prefix="moldau-cluster-"), binary, logins
        replicas = min(brokers, 3)
        settings = {"default_replication_factor": 1, "min_insync_replicas": 1,  # Apache Kafka's defaults; None leaves a setting out
                    "offsets_topic_replication_factor": replicas, "transaction_state_log_replication_factor": replicas,
                    "transaction_state_log_min_isr": min(replicas, 2), "offsets_topic_num_partitions": 5, "transaction_state_log_num_partitions": 5,
                    "group_initial_rebalance_delay_ms": 0, "broker_session_timeout_ms": 3000, "broker_heartbeat_interval_ms": 500, **settings}
        both = 0 if controllers else voters or brokers
        self.brokers = [Node(self, i + 1, "broker,controller" if i < both else "broker", free_port(), free_port(),
                             **({"broker_rack": racks[i]} if racks else {}), **settings) for i in range(brokers)]
        self.controllers = [Node(self, 100 + i, "controller", 0, free_port(), **settings) for i in range(controllers)] or self.brokers[:both]
        self.nodes = self.brokers + (self.controllers if controllers else [])
        for n in self.nodes if net else ():
            n.host, n.inside = net.join(n.id)
        voters = ",".join("%d@%s:%d" % (n.id, n.host, n.controller_port) for n in self.controllers)
        if java:
            sh(PEER, "install", timeout=900)
        for n in self.nodes:
            n.java = n.id in java
            n.configure(voters, cluster_id, release)
        for n in self.nodes:
            n.start()
        for n in self.nodes:
            until("node %d" % n.id, n.ready)

    @property
    def bootstrap(self):
        return ",".join("%s:%d" % (n.host, n.port) for n in self.brokers)

    def node(self, node_id):
        return next(n for n in self.nodes if n.id == node_id)

    def settle(self, *topics):
        settling.settle(self.nodes, topics)

    def active(self):
        """The node whose log last said that it decides."""
        said = [(line[:24], n) for n in self.controllers if n.process.poll() is None for line in n.log().split("\n") if " is the active controller" in line]
        return max(said, key=lambda s: s[0])[1] if said else None

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        started = [n for n in self.nodes if n.process]
        for controllers in False, True:  # a broker's shutdown needs them
            finish(*[n.process for n in started if n.process.server and ("controller" in n.roles) == controllers], abruptly=failed(exc))
        finish(*[n.process for n in started], abruptly=True)
        if failed(exc):
            for n in self.nodes:
                sys.stdout.write("    %d| " % n.id + n.log(False)[-2500:].replace("\n", "\n    %d| " % n.id) + "\n")
        shutil.rmtree(self.dir, ignore_errors=True)
