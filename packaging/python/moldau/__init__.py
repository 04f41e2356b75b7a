"""A real Kafka broker for tests, without Docker or a JVM."""

from __future__ import annotations

import os
import selectors
import subprocess
import tempfile
from collections.abc import Mapping

__all__ = ["COMMAND", "Kafka", "MoldauError"]

COMMAND = os.path.join(os.path.dirname(os.path.abspath(__file__)), "bin", "moldau")


class MoldauError(RuntimeError):
    """A broker could not start, or a command failed."""


def _options(option: str, settings: Mapping[str, object] | None) -> list[str]:
    return [f"{option}={name}={str(v).lower() if isinstance(v, bool) else v}" for name, v in (settings or {}).items()]


class Kafka:
    """An empty broker or cluster that runs until stop(), the end of a with block, or the exit of this process.

    bootstrap_servers is "host:port", with commas between several. timeout limits the start and each command, in seconds.
    """

    def __init__(self, brokers: int = 1, settings: Mapping[str, object] | None = None, timeout: float = 60) -> None:
        self._timeout = timeout
        self._final_log = ""
        self._log = tempfile.TemporaryFile()  # noqa: SIM115 (closed by stop)
        self._process = subprocess.Popen(
            [COMMAND, "server", "--ephemeral", f"--brokers={brokers}", *_options("--override", settings)],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=self._log,
            start_new_session=True,  # Ctrl-C must not take the broker away from a debugger or from clean-up code
        )
        self.bootstrap_servers = ""
        assert self._process.stdout
        try:
            with self._process.stdout as out, selectors.DefaultSelector() as selector:
                selector.register(out, selectors.EVENT_READ)
                if not selector.select(timeout):
                    raise MoldauError(f"moldau did not start within {timeout} seconds\n{self.log}".strip())
                self.bootstrap_servers = out.readline().decode().strip()
        finally:
            if not self.bootstrap_servers:
                self.stop()
        if not self.bootstrap_servers:
            raise MoldauError(self.log.strip() or f"moldau exited with status {self._process.returncode}")

    @property
    def log(self) -> str:
        """Everything that the brokers have logged."""
        if self._log.closed:
            return self._final_log
        fd = self._log.fileno()
        return os.pread(fd, os.fstat(fd).st_size, 0).decode(errors="replace")

    def run(self, command: str, *args: str, input: str = "") -> str:
        """Runs one of Kafka's tools against this cluster, such as run("topics", "--list"), and returns its output."""
        if self._process.poll() is not None:
            raise MoldauError(f"the broker has stopped\n{self.log}".strip())
        done = subprocess.run(
            [COMMAND, command, "--bootstrap-server", self.bootstrap_servers, *args],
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

    def stop(self) -> None:
        """Stops the brokers and removes their data. A second call does nothing."""
        self._process.terminate()
        self._process.wait()
        self._final_log = self.log
        self._log.close()

    def __enter__(self) -> Kafka:
        return self

    def __exit__(self, *exception: object) -> None:
        self.stop()
