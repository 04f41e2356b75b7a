"""Counts the bytes that a write causes between nodes."""
import contextlib
import socket
import threading
from pathlib import Path

from broker import MOLDAU, equal, sh, until
from messages import Asker
from wire import batch

RECORD = batch([bytes(200)], 1000)
IDLE = 300


def in_background(function, *args):
    threading.Thread(target=function, args=args, daemon=True).start()


@contextlib.contextmanager
def counted(node):
    """Puts a proxy before the node for all who follow its metadata. Yields a list with the sizes of what passes it."""
    sizes = []

    def carry(source, target):
        with contextlib.suppress(OSError), source:
            while data := source.recv(1 << 20):
                sizes.append(len(data))
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)

    def accept():
        with contextlib.suppress(OSError):
            while True:
                near, far = listener.accept()[0], socket.create_connection(("127.0.0.1", node.port))
                in_background(carry, near, far)
                in_background(carry, far, near)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        equal(node.stop(), 143 if node.java else 0)
        with Path(node.file).open("a") as f:
            f.write(f"advertised.listeners=PLAINTEXT://127.0.0.1:{listener.getsockname()[1]}\n")
        node.restart()
        in_background(accept)
        yield sizes
        listener.shutdown(socket.SHUT_RDWR)


def create(c, topic, partitions):
    """Node 1 leads, and every write needs node 2. Returns when each partition has taken one."""
    sh(MOLDAU, "topics", "--bootstrap-server", c.bootstrap, "--create", "--topic", topic, "--replica-assignment", ",".join(["1:2"] * partitions),
       "--config", "min.insync.replicas=2", "--config", "retention.ms=-1")
    with Asker(c.node(1).port) as a:
        until("a write to each partition", lambda: not any(error for error, _ in a.produce({topic: range(partitions)}, RECORD).values()))


def typical_bytes(sizes, write):
    costs = []
    for _ in range(21):
        sizes.clear()
        write()
        costs.append(sum(sizes))
    return sorted(costs)[10]


def check_idle_partitions_add_no_bytes(c):
    with counted(c.node(1)) as sizes, Asker(c.node(1).port) as a:
        create(c, "t", IDLE)
        cost = typical_bytes(sizes, lambda: equal(a.produce({"t": [0]}, RECORD)["t", 0][0], 0))
        assert len(RECORD) < cost < 1500, cost
