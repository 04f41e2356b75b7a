"""A cluster with everything switched on: a dynamic quorum, mutual TLS between the nodes, every login for clients, ACLs, default quotas,
racks and two log directories on each node."""
import contextlib
import json
import os
import subprocess
import tempfile
from pathlib import Path

from broker import MOLDAU, equal, free_port, sh, until
from cluster import Cluster, Node
from identities import Authority, Provider, replace
from realm import REALM, Realm, module

LOGINS = "SCRAM", "PLAIN", "TLS", "OAUTHBEARER", "GSSAPI", "IAM"
SECURITY = "org.apache.kafka.common.security."
PROTOCOLS = {"NODES": "SSL", "CONTROLLER": "SSL", "TLS": "SSL", "LOGIN": "SASL_SSL", "IAM": "SASL_SSL"}
RELIABLE = "enable.idempotence=true\nretries=1000000\nmax.in.flight.requests.per.connection=1\n"
QUOTAS = "consumer_byte_rate=200000,producer_byte_rate=200000,request_percentage=100,controller_mutation_rate=100"


class Site:
    """The files and services that clusters and their clients share. User op has every login; user load comes in two generations."""

    def __init__(self):
        self.scratch = tempfile.TemporaryDirectory(prefix="moldau-site-")
        self.dir = self.scratch.name
        self.realm, self.provider, self.authority = Realm("op"), Provider(self.dir, op="secret"), Authority(self.dir, "first")
        self.trust = self.write("trust.pem", self.authority.pem)
        self.issue(self.authority)
        self.write("policy.json", json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "kafka-cluster:*", "Resource": "*"}]}))
        self.admit("op", "load1")
        for name in [n for n in os.environ if n.startswith("AWS_")]:
            del os.environ[name]
        os.environ.update(AWS_SHARED_CREDENTIALS_FILE=self.dir + "/aws", AWS_CONFIG_FILE="/dev/null", AWS_REGION="eu-west-1",
                          AWS_EC2_METADATA_DISABLED="true", KRB5CCNAME=self.dir + "/tickets")
        self.admin = self.client("TLS", "node")

    def write(self, name, text):
        return replace(f"{self.dir}/{name}", text)

    def issue(self, authority):
        for name in "node", "op", "load1":
            authority.issue(name, f"{self.dir}/{name}.pem")

    def admit(self, *users):
        """The brokers' lists of PLAIN users and AWS keys. Clients use the key of the last one as profile load."""
        self.write("plain", "users=" + " ".join(f'user_{u}="{u}-secret"' for u in users))

        def key(profile, user):
            return f"[{profile}]\naws_access_key_id = AKIA{user.upper()}\naws_secret_access_key = {user}-secret\n"
        self.write("iam", "".join(key(u, u) + f"arn = arn:aws:iam::123456789012:user/{u[:4]}\npolicy = policy.json\n" for u in users))
        if not os.path.exists(self.dir + "/aws") or len(users) == 2:
            self.write("aws", key("op", "op") + key("load", users[-1]))

    def properties(self, login, user):
        password = f'required username="{user}" password="{user}-secret";'
        lines = {"security.protocol": "SSL" if login == "TLS" else "SASL_SSL", "ssl.truststore.type": "PEM", "ssl.truststore.location": self.trust}
        lines.update({
            "TLS": {"ssl.keystore.type": "PEM", "ssl.keystore.location": f"{self.dir}/{user}.pem"},
            "SCRAM": {"sasl.mechanism": "SCRAM-SHA-256", "sasl.jaas.config": f"{SECURITY}scram.ScramLoginModule {password}"},
            "PLAIN": {"sasl.mechanism": "PLAIN", "sasl.jaas.config": f"{SECURITY}plain.PlainLoginModule {password}"},
            "OAUTHBEARER": {"sasl.mechanism": "OAUTHBEARER", "sasl.jaas.config": f"{SECURITY}oauthbearer.OAuthBearerLoginModule required;",
                            "sasl.login.callback.handler.class": f"{SECURITY}oauthbearer.OAuthBearerLoginCallbackHandler",
                            "sasl.oauthbearer.token.endpoint.url": self.provider.url, "sasl.oauthbearer.client.credentials.client.id": user,
                            "sasl.oauthbearer.client.credentials.client.secret": "secret"},
            "GSSAPI": {"sasl.mechanism": "GSSAPI", "sasl.kerberos.service.name": "kafka", "sasl.jaas.config": module(Realm.keytab(user), f"{user}@{REALM}")},
            "IAM": {"sasl.mechanism": "AWS_MSK_IAM", "sasl.client.callback.handler.class": "software.amazon.msk.auth.iam.IAMClientCallbackHandler",
                    "sasl.jaas.config": f'software.amazon.msk.auth.iam.IAMLoginModule required awsProfileName="{user[:4]}";'}}[login])
        return [f"{k}={v}\n" for k, v in lines.items()]

    def client(self, login, user):
        return self.write(f"{login}-{user[:4]}.properties", "".join(self.properties(login, user)) + RELIABLE * user.startswith("load"))

    def settings(self):
        login = "listener.name.login."
        return {
            "listener.security.protocol.map": ",".join(f"{k}:{v}" for k, v in PROTOCOLS.items()), "inter.broker.listener.name": "NODES",
            "ssl.keystore.type": "PEM", "ssl.keystore.location": self.dir + "/node.pem", "ssl.truststore.type": "PEM", "ssl.truststore.location": self.trust,
            **{f"listener.name.{name}.ssl.client.auth": "required" for name in ("nodes", "controller", "tls")},
            "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
            "config.providers": "file", "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
            login + "sasl.enabled.mechanisms": "SCRAM-SHA-256,PLAIN,OAUTHBEARER,GSSAPI",
            login + "plain.sasl.jaas.config": f"{SECURITY}plain.PlainLoginModule required ${{file:{self.dir}/plain:users}};",
            login + "oauthbearer.sasl.oauthbearer.jwks.endpoint.url": self.provider.keys, login + "oauthbearer.sasl.oauthbearer.expected.audience": "kafka",
            login + "oauthbearer.sasl.oauthbearer.expected.issuer": "https://id",
            login + "gssapi.sasl.jaas.config": module(Realm.keytab("kafka/localhost"), "kafka/localhost@" + REALM),
            "listener.name.iam.sasl.enabled.mechanisms": "AWS_MSK_IAM,OAUTHBEARER", "moldau.iam.credentials.file": self.dir + "/iam",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:node",
            "delegation.token.secret.key": "secret", "auto.create.topics.enable": "false",
            "default.replication.factor": 3, "min.insync.replicas": 2, "offsets.topic.num.partitions": 6, "transaction.state.log.num.partitions": 6,
            "share.coordinator.state.topic.num.partitions": 6, "group.initial.rebalance.delay.ms": 0, "broker.heartbeat.interval.ms": 200,
            "controller.quorum.election.timeout.ms": 1000}

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.realm.end()
        self.provider.shutdown()
        self.scratch.cleanup()


class Production(Cluster):
    """Has the topic t with three partitions and some records. No group or transaction has been used."""

    def __init__(self, site, binary=MOLDAU):
        super().__init__(brokers=0, binary=binary)
        self.site, self.granted = site, []
        self.nodes = self.brokers = self.controllers = [Node(self, i, "broker,controller", free_port(), free_port()) for i in (1, 2, 3)]
        voters = ",".join(f"{n.id}@localhost:{n.controller_port}:{'ABCD'[n.id] * 21}A" for n in self.nodes)
        with contextlib.ExitStack() as stack:
            stack.push(self)
            for n in self.nodes:
                n.ports = {"NODES": n.port, "CONTROLLER": n.controller_port, "TLS": free_port(), "LOGIN": free_port(), "IAM": free_port()}
                n.settings = {**site.settings(), "broker.rack": f"rack{n.id}", "log.dirs": f"{n.data}/a,{n.data}/b",
                              "listeners": ",".join(f"{k}://127.0.0.1:{v}" for k, v in n.ports.items()),
                              "advertised.listeners": ",".join(f"{k}://localhost:{v}" for k, v in n.ports.items())}
                n.configure(",".join(f"localhost:{x.controller_port}" for x in self.nodes), quorum="--initial-controllers=" + voters)
                n.start()
            for n in self.nodes:
                until(f"node {n.id}", n.ready)
            self.admin("topics --create --topic t --partitions 3")
            self.admin("console-producer --topic t", stdin="hello\n" * 3)
            self.add_scram("op")
            self.admin("configs --alter --user-defaults --add-config " + QUOTAS)
            stack.pop_all()

    def address(self, login):
        """All nodes, the last one first: that is the one which tests stop."""
        return ",".join(f"localhost:{n.ports.get(login, n.ports['LOGIN'])}" for n in reversed(self.nodes))

    def admin(self, line, **more):
        command, *rest = line.split()
        return sh(MOLDAU, command, "--bootstrap-server", self.address("NODES"), "--command-config", self.site.admin, *rest, **more)

    def add_scram(self, user):
        self.admin(f"configs --alter --user {user} --add-config SCRAM-SHA-256=[password={user}-secret]")

    def allow(self, user, rights, action="--add"):
        """rights: "Read,Write topic t; Describe cluster". A name is a prefix."""
        for right in filter(None, rights.split("; ")):
            operations, kind, *name = right.split()
            self.admin(f"acls {action} --force --allow-principal User:{user} --{kind} " + "".join(f"{n} --resource-pattern-type prefixed " for n in name) +
                       " ".join("--operation " + o for o in operations.split(",")))

    def on_every_node(self, what, line, check):
        """Waits until each running node's own answer passes the check."""
        for n in self.nodes:
            if n.process.poll() is None:
                until(what, lambda n=n: check(sh(MOLDAU, *line.split(), "--bootstrap-server", f"localhost:{n.port}", "--command-config", self.site.admin)))

    def whole(self):
        until("all replicas to be in sync", lambda: not self.admin("topics --describe --under-replicated-partitions"))


class Load(contextlib.ExitStack):
    """A verifiable producer and consumer for each login, on a topic of their own."""

    def __init__(self, c, logins):
        super().__init__()
        self.c, self.logins, self.processes = c, logins, {}
        for user in "load1", "load2":
            c.allow(user, "Read,Write topic load; Read group load")
        c.add_scram("load1")
        for login in logins:
            c.admin(f"topics --create --topic load-{login} --partitions 3")
        for login in logins:
            for side, more in ("producer", "--throughput 100"), ("consumer", f"--group-id load-{login} --verbose"):
                out, errors = (self.enter_context(open(f"{c.dir}/{login}.{side}{end}", "w")) for end in ("", ".log"))
                p = self.processes[login, side] = self.enter_context(subprocess.Popen(
                    [MOLDAU, "verifiable-" + side, "--bootstrap-server", c.address(login), "--command-config", c.site.client(login, "load1"),
                     "--topic", "load-" + login, *more.split()], stdout=out, stderr=errors))
                self.callback(p.kill)

    def events(self, login, side, name):
        assert self.processes[login, side].poll() in (None, 143), Path(f"{self.c.dir}/{login}.{side}.log").read_text()[-2000:]
        return [json.loads(x) for x in Path(f"{self.c.dir}/{login}.{side}").read_text().split("\n")[:-1] if f'"{name}"' in x]

    def flows(self):
        """Waits until each consumer has read, from each partition, a record that was written after this call."""
        written = {login: len(self.events(login, "producer", "producer_send_success")) for login in self.logins}
        for login, n in written.items():
            until(f"new records over {login}", lambda login=login, n=n: len(
                {e["partition"] for e in self.events(login, "consumer", "record_data") if int(e["value"]) > n}) == 3)

    def verify(self):
        """Ends the producers. Each acknowledged record has to be read, and no value may be stored twice."""
        for login in self.logins:
            self.processes[login, "producer"].terminate()
        for login in self.logins:
            self.processes[login, "producer"].wait()
            equal(self.events(login, "producer", "producer_send_error"), [], login)

            def places(side, name, login=login):
                return {(e["partition"], e["offset"]): e["value"] for e in self.events(login, side, name)}
            acknowledged = places("producer", "producer_send_success")
            until(f"all records over {login}", lambda acknowledged=acknowledged, places=places: set(acknowledged.values()) <= set(
                places("consumer", "record_data").values()))
            read = places("consumer", "record_data")
            equal(len(set(read.values())), len(read), f"distinct values over {login}")
