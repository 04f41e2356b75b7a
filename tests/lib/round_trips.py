"""Counts a command's serial round trips to brokers, whatever the speed of the machine."""
import contextlib
import select
import socket
import struct
import subprocess
import tempfile
from pathlib import Path

from broker import output_in
from liar import frame_of


def address(port: int) -> bytes:
    return b"127.0.0.1" + struct.pack(">i", port)


def framed(body: bytes) -> bytes:
    return struct.pack(">i", len(body)) + body


class Relay(contextlib.ExitStack):
    """Holds a command's requests back until it sleeps, and then serves them all. That is one round trip."""

    def __init__(self, *ports: int) -> None:
        super().__init__()
        self.listeners = {self.enter_context(socket.create_server(("127.0.0.1", 0))): port for port in ports}
        self.bootstrap = "127.0.0.1:%d" % next(iter(self.listeners)).getsockname()[1]
        self.brokers: dict[socket.socket, socket.socket] = {}
        self.trips: list[set[int]] = []  # the API keys in each round trip of the last command

    def requests(self, pid: int) -> list[tuple[socket.socket, bytes]]:
        held: list[tuple[socket.socket, bytes]] = []
        while True:
            sleeps = Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] in "SZ"
            ready = select.select([*self.listeners, *self.brokers], [], [], 0.005)[0]
            if sleeps and not ready:
                return held
            for sock in ready:
                if sock in self.listeners:
                    client = self.enter_context(sock.accept()[0])
                    client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    self.brokers[client] = self.enter_context(socket.create_connection(("127.0.0.1", self.listeners[sock]), 120))
                elif sock.recv(1, socket.MSG_PEEK):
                    held.append((sock, frame_of(sock)))
                else:
                    self.brokers.pop(sock).close()

    def response(self, client: socket.socket, request: bytes) -> bytes:
        self.brokers[client].sendall(framed(request))
        body = frame_of(self.brokers[client])
        for listener, port in self.listeners.items():
            body = body.replace(address(port), address(listener.getsockname()[1]))
        return framed(body)

    def run(self, *command: str, code: int = 0) -> str:
        """Returns the standard output of a command that ends with this code, and then its errors if that is a failure."""
        self.trips = []
        with tempfile.TemporaryFile() as out, tempfile.TemporaryFile() as err, \
                subprocess.Popen([*command, "--bootstrap-server", self.bootstrap], stdout=out, stderr=err) as process:
            while process.poll() is None:
                held = self.requests(process.pid)
                for client, response in [(client, self.response(client, request)) for client, request in held]:
                    with contextlib.suppress(ConnectionError):
                        client.sendall(response)
                if held:
                    self.trips.append({struct.unpack_from(">h", request)[0] for _, request in held})
            assert process.returncode == code, output_in(out) + output_in(err)
            return str(output_in(out) + (output_in(err) if code else ""))
