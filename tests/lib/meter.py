"""A broker that counts its work in steps, as meter.h describes. A test that uses it declares `# make: V=tsan server`."""
import contextlib
import mmap
import re
import tempfile
from pathlib import Path

import relinked
from broker import ROOT, Broker, sh
from wire import Wire


class Meter:
    def __init__(self, counts, wire):
        self.counts, self.wire = counts, wire

    def take(self):
        """Returns the steps of the longest stretch, and those of all stretches, since the last call."""
        self.wire.metadata([])  # The loop has to poll for this request, which ends its current stretch.
        longest, total = self.counts
        self.counts[0] = self.counts[1] = 0
        return longest, total


@contextlib.contextmanager
def metered(bug=None, **settings):
    """Yields a broker of one shard, and its Meter. relinked.server() explains `bug`."""
    with tempfile.TemporaryDirectory(prefix="moldau-meter-") as d:
        sh("cc", "-O2", "-U_FORTIFY_SOURCE", "-c", "-x", "c", ROOT + "/tests/lib/meter.h", "-o", d + "/meter.o")
        wrapped = ["-Wl,--wrap=" + name for name in re.findall(r"__wrap_(\w+)", sh("nm", d + "/meter.o"))]
        binary = relinked.server(d, [d + "/meter.o", *wrapped], bug)
        Path(d, "counts").write_bytes(bytes(16))
        with open(d + "/counts", "r+b") as f:
            counts = memoryview(mmap.mmap(f.fileno(), 0)).cast("Q")
        with Broker(binary, env={"METER_FILE": d + "/counts"}, **dict(settings, moldau_shards=1)) as b, Wire(b.port) as w:
            yield b, Meter(counts, w)
