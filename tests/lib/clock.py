"""A monotonic clock that a test stops and advances, so that it can check a deadline on a machine of any speed."""
import contextlib
import mmap
import tempfile
import threading
import time
from pathlib import Path

from broker import ROOT, sh


class Clock:
    """A program that is started with `env` reads this clock. A change wakes its event loops, but not a thread that just sleeps."""

    def __init__(self):
        self.folder = tempfile.TemporaryDirectory(prefix="moldau-clock-")
        library, file = self.folder.name + "/clock.so", self.folder.name + "/control"
        sh("cc", "-O1", "-shared", "-fPIC", "-x", "c", ROOT + "/tests/lib/clock.h", "-o", library)
        Path(file).write_bytes(bytes(8))
        with open(file, "r+b") as f:
            self.control = memoryview(mmap.mmap(f.fileno(), 0)).cast("q")
        self.env = {"LD_PRELOAD": library, "CLOCK_FILE": file}

    def now(self):
        ns = self.control[0]
        return (-ns if ns < 0 else time.monotonic_ns() + ns) / 1e9

    def stop(self):
        self.control[0] = -int((self.now() + 0.1) * 1e9)  # The program may read the clock meanwhile, and must not see it go back.

    def stop_at(self, ms):
        self.control[0] = -ms * 10 ** 6

    def resume(self):
        self.control[0] = max(0, int(self.now() * 1e9) - time.monotonic_ns())

    def advance(self, seconds):
        self.control[0] += int(seconds * 1e9) * (-1 if self.control[0] < 0 else 1)

    @contextlib.contextmanager
    def racing(self):
        """Runs a hundred times as fast, for a program that can only wait for its deadline."""
        def race():
            while not done.wait(0.05):
                self.advance(5)
        done, thread = threading.Event(), threading.Thread(target=race)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.folder.cleanup()
