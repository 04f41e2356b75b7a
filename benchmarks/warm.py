"""Warms up Apache Kafka, and the machine, before a measurement."""
import mmap
import os
import time
from collections.abc import Callable

from options import QUICK

KAFKA_WARM_SECONDS = 8 if QUICK else 90  # its CPU time per record pauses after about 50 s, and then falls again
GAIN = 1.03
ROUNDS_MIN, ROUNDS_MAX = 7, 20  # a pause of the machine must not end it after three


def touch_memory(mb: int = 2000) -> None:
    """A virtual machine may hand its free pages back to the host, and their first use then costs more than all else that a write does.
    Without this, the system that happens to run right after another one's files were removed has an advantage."""
    half_of_free = os.sysconf("SC_AVPHYS_PAGES") // 2 * mmap.PAGESIZE
    mmap.mmap(-1, min(mb << 20, half_of_free), flags=mmap.MAP_PRIVATE | mmap.MAP_POPULATE).close()


def warm_up(throughput: Callable[[], float], seconds_min: float = 0) -> None:
    """Repeats a short load for so long, and then until two rounds in a row are no faster than the best before them."""
    end = time.monotonic() + seconds_min
    while time.monotonic() < end:
        throughput()
    best, flat = 0.0, 0
    for done in range(1, ROUNDS_MAX + 1):
        now = throughput()
        flat = 0 if now > best * GAIN else flat + 1
        best = max(best, now)
        if flat >= 2 and done >= ROUNDS_MIN:
            return
    print(f"The broker was still getting faster after {ROUNDS_MAX} rounds of warm-up")
