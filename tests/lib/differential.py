"""Runs the programs of tests/broker/differential, which send the same requests to moldau and Apache Kafka and compare the responses."""
import contextlib
import os
import subprocess
import tempfile
from pathlib import Path

import install
from broker import JAVAC, ROOT, sh
from kafka import PEER

SOURCES = sorted(Path(ROOT, "tests/broker/differential").glob("*.java"))


@contextlib.contextmanager
def starting_peer(port, settings):
    """The programs wait for it themselves. KEEP=1 shows its log."""
    log = None if os.environ.get("KEEP") else subprocess.DEVNULL
    install.java_libs()
    with tempfile.TemporaryDirectory(prefix="moldau-peer-") as folder, subprocess.Popen(
            [PEER, "single", str(port), folder, *("%s=%s" % s for s in settings.items())], stdin=subprocess.DEVNULL, stdout=log, stderr=log) as peer:
        try:
            yield
        finally:
            peer.kill()


def compare(program, our_port, their_port, *chosen):
    chosen = os.environ["CHOSEN"].split(",") if "CHOSEN" in os.environ else chosen
    libs = install.java_libs()
    classes = install.once("differential", "".join(s.read_text() for s in SOURCES),
                           lambda d: sh(*JAVAC, "-d", d, "-cp", libs + "/*", *map(str, SOURCES), timeout=300))
    p = sh(*install.java_command(libs, classes), program, str(our_port), str(their_port), *chosen, timeout=800, check=False)
    print(p.stdout)
    assert p.returncode == 0, p.stdout[max(0, p.stdout.find("FAIL")):][:4000] + p.stderr[-2000:]
