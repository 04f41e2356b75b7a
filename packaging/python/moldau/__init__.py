"""A real Kafka broker for tests, without Docker or a JVM."""

import os
import selectors
import subprocess
import tempfile
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterable, Mapping

__all__ = ["COMMAND", "Kafka", "MoldauError"]

COMMAND = os.path.join(os.path.dirname(os.path.abspath(__file__)), "bin", "moldau")
# These commands take the address after their subcommand.
_SUBCOMMAND_FIRST = "acl", "app", "cluster", "experiment", "lag"
# Runs its arguments until a line arrives or its input closes, as it does when this process is killed.
_WHILE_INPUT_IS_OPEN = '"$@" </dev/null & exec >&-; read -r _; kill $! 2>/dev/null; wait'
_NEEDS_CONTROL = "faults need Kafka(control=True), or a fixture kafka_control that returns True"


class MoldauError(RuntimeError):
    """A broker could not start, or a command failed."""


def _options(option: str, settings: Mapping[str, object] | None) -> list[str]:
    return [f"{option}={name}={str(v).lower() if isinstance(v, bool) else v}" for name, v in (settings or {}).items()]


def _section(description: Mapping[str, str], prefix: str) -> dict[str, str]:
    return {name[len(prefix) :]: value for name, value in description.items() if name.startswith(prefix)}


class Kafka:
    """A broker or cluster that runs until stop(), the end of a with block, or the exit of this process.

    bootstrap_servers is "host:port", with commas between several. timeout limits the start and each command, in seconds.
    control=True enables fault(), advance_clock() and the methods that take a broker down.
    registry=True starts a schema registry. msk=True starts a stand-in for Amazon MSK, whose bootstrap_servers need IAM.
    apply names files or directories of topics and schemas, which exist when the constructor returns.

    client_config holds the settings for confluent-kafka, and environment the variables for AWS's SDKs and moldau's commands.
    """

    def __init__(
        self,
        brokers: int = 1,
        settings: Mapping[str, object] | None = None,
        timeout: float = 60,
        control: bool = False,
        *,
        registry: bool = False,
        msk: bool = False,
        apply: str | os.PathLike[str] | Iterable[str | os.PathLike[str]] = (),
    ) -> None:
        self._timeout = timeout
        self._owner = os.getpid()
        self._final_log = ""
        self._registry: subprocess.Popen[bytes] | None = None
        self.registry_url = ""
        self._log = tempfile.TemporaryFile()  # noqa: SIM115 (closed by stop)
        paths = [apply] if isinstance(apply, (str, os.PathLike)) else apply
        options = [f"--brokers={brokers}", *_options("--override", settings), *(f"--apply={os.fspath(p)}" for p in paths)]
        options += [flag for flag, wanted in {"--control": control, "--registry": registry, "--msk": msk}.items() if wanted]
        self._process = self._spawn([COMMAND, "up", "--ephemeral", *options], subprocess.DEVNULL)
        lines = ""
        try:
            lines = self._first_lines(self._process, b"\n\n")
        finally:
            if not lines:
                self.stop()
        if not lines:
            raise MoldauError(self.log.strip() or f"moldau exited with status {self._process.returncode}")

        description = dict(line.split("=", 1) for line in lines.split("\n"))
        self.bootstrap_servers = description["servers"]
        self.registry_url = description.get("registry", "")
        self.client_config = _section(description, "librdkafka.")
        self.environment = _section(description, "env.")
        self._plaintext = description["plaintext"]
        self._controls = description["control"].split(",") if control else []

    def _spawn(self, command: list[str], stdin: int) -> subprocess.Popen[bytes]:
        # In a session of its own: Ctrl-C must not take the broker away from a debugger or from clean-up code.
        return subprocess.Popen(command, stdin=stdin, stdout=subprocess.PIPE, stderr=self._log, start_new_session=True)

    def _first_lines(self, process: subprocess.Popen[bytes], end: bytes) -> str:
        """What a process prints when it is ready, up to this end; empty if it exits instead."""
        assert process.stdout
        with process.stdout as out, selectors.DefaultSelector() as selector:
            selector.register(out, selectors.EVENT_READ)
            if not selector.select(self._timeout):
                raise MoldauError(f"moldau did not start within {self._timeout} seconds\n{self.log}".strip())
            text = b""
            while not text.endswith(end) and (line := out.readline()):
                text += line
            return os.fsdecode(text).strip()

    def _check_running(self) -> None:
        # A forked child cannot wait for the broker, so poll() would take it for ended.
        if os.getpid() == self._owner:
            running = self._process.poll() is None
        else:
            running = not self._log.closed and os.path.exists(f"/proc/{self._process.pid}")
        if not running:
            raise MoldauError(f"the broker has stopped\n{self.log}".strip())

    @property
    def log(self) -> str:
        """Everything that the brokers have logged."""
        if self._log.closed:
            return self._final_log
        fd = self._log.fileno()
        return os.pread(fd, os.fstat(fd).st_size, 0).decode(errors="replace")

    def run(self, command: str, *args: str, input: str = "") -> str:
        """Runs one of Kafka's tools against this cluster, such as run("topics", "--list"), and returns its output."""
        self._check_running()
        at = 1 if command in _SUBCOMMAND_FIRST and args and not args[0].startswith("-") else 0
        done = subprocess.run(
            [COMMAND, command, *args[:at], "--bootstrap-server", self._plaintext, *args[at:]],
            input=input,
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            timeout=self._timeout,
            check=False,
        )
        if done.returncode:
            raise MoldauError((done.stdout + done.stderr).strip())
        return done.stdout

    def create_topic(
        self,
        name: str | None = None,
        partitions: int | None = None,
        replication_factor: int | None = None,
        config: Mapping[str, object] | None = None,
    ) -> str:
        """Creates a topic and returns its name, which is a new one if none is given."""
        if name is None:
            name = "topic-" + os.urandom(6).hex()
        counts = {"--partitions": partitions, "--replication-factor": replication_factor}
        options = [f"{option}={n}" for option, n in counts.items() if n is not None]
        self.run("topics", "--create", f"--topic={name}", *options, *_options("--config", config))
        return name

    def start_registry(self) -> str:
        """Starts a schema registry, unless it runs already, and returns its URL. It stops with the brokers."""
        self._check_running()
        if not self.registry_url:
            self._stop_registry()
            command = [COMMAND, "registry", "--bootstrap-server", self._plaintext, "--listen", "127.0.0.1:0"]
            self._registry = self._spawn(["/bin/sh", "-c", _WHILE_INPUT_IS_OPEN, "sh", *command], subprocess.PIPE)
            self.registry_url = self._first_lines(self._registry, b"\n").rpartition(" ")[2]
        if not self.registry_url:
            raise MoldauError(f"the registry did not start\n{self.log}".strip())
        self.environment["MOLDAU_REGISTRY"] = self.registry_url
        if os.environ.get("MOLDAU_BOOTSTRAP_SERVER") == self.bootstrap_servers:  # as the fixtures set it
            os.environ["MOLDAU_REGISTRY"] = self.registry_url
        return self.registry_url

    def _stop_registry(self) -> None:
        if self._registry and os.getpid() == self._owner:
            assert self._registry.stdin
            with self._registry.stdin as line:
                if self._registry.poll() is None:
                    line.write(b"\n")
            self._registry.wait()
        self._registry = None

    def fault(self, request: str, broker: int = 1, **parameters: object) -> str:
        """Requests a fault, such as fault("refuse", api="Produce", error="NOT_ENOUGH_REPLICAS"), and returns the response."""
        if not 1 <= broker <= len(self._controls):
            raise MoldauError(f"there is no broker {broker}" if self._controls else _NEEDS_CONTROL)
        self._check_running()
        url = f"{self._controls[broker - 1]}/{request}?{urllib.parse.urlencode(parameters)}"
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(url, None if request == "pending" else b"", self._timeout) as response:
                return str(response.read().decode())
        except urllib.error.HTTPError as refusal:
            with refusal:
                raise MoldauError(refusal.read().decode().strip()) from None

    def stop_broker(self, broker: int = 1) -> None:
        """Shuts a broker down cleanly. It keeps its port and data."""
        self.fault("stop", broker)

    def kill_broker(self, broker: int = 1) -> None:
        """Ends a broker at once, like a crash. It keeps its port and data."""
        self.fault("kill", broker)

    def pause_broker(self, broker: int = 1) -> None:
        """Freezes a broker. Its connections stay open."""
        self.fault("pause", broker)

    def start_broker(self, broker: int = 1) -> None:
        """Starts or resumes a broker, and waits until it is in sync."""
        self.fault("start", broker)

    def advance_clock(self, *, ms: int) -> None:
        """Lets time pass at once on all brokers."""
        self.fault("advance-clock", ms=ms)

    def stop(self) -> None:
        """Stops the brokers and removes their data. A second call does nothing."""
        self._stop_registry()
        self._process.terminate()
        self._process.wait()
        self._final_log = self.log
        self._log.close()

    def __enter__(self) -> Kafka:
        return self

    def __exit__(self, *exception: object) -> None:
        self.stop()
