"""Starts of `moldau server --ephemeral`."""
import concurrent.futures
import socket
import struct
import subprocess
import time

from broker import MOLDAU, equal

COMMAND = MOLDAU, "server", "--ephemeral"


def brokers_at(address):
    """The number of brokers in the answer to a single Metadata request. Unlike a client, this does not retry."""
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), timeout=120) as s, s.makefile("rb") as answer:
        s.sendall(struct.pack(">ihhihi", 14, 3, 1, 0, -1, 0))
        size, _, brokers = struct.unpack(">iii", answer.read(12))
        answer.read(size - 8)
        return brokers


def start_many(count, brokers, at_once=8, program=MOLDAU):
    """Starts, checks and stops so many clusters. Returns the seconds that each took to print its address."""
    def start(_):
        began = time.monotonic()
        with subprocess.Popen([program, *COMMAND[1:], "--brokers", str(brokers)], stdout=subprocess.PIPE, text=True) as p:
            try:
                addresses = p.stdout.readline().strip().split(",")
                seconds = time.monotonic() - began
                equal([brokers_at(a) for a in addresses], [brokers] * brokers)
            finally:
                p.terminate()
        equal(p.returncode, 0)
        return seconds
    with concurrent.futures.ThreadPoolExecutor(at_once) as pool:
        return list(pool.map(start, range(count)))
