"""The disk alone: the rate at which it makes batches durable, without a broker, a client or a network."""
import contextlib
import os
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

BATCH_BYTES = 16384
JOURNAL_BYTES = 32 << 20
TOTAL_BYTES = 256 << 20


def write_each(files: list[int], share: bytes, rounds: int) -> None:
    """Every file is synced by itself, and all at once."""
    def write(fd: int) -> None:
        for _ in range(rounds):
            os.write(fd, share)
            os.fdatasync(fd)
    with ThreadPoolExecutor(len(files)) as pool:
        list(pool.map(write, files))


def write_behind(files: list[int], share: bytes, rounds: int, journal: int) -> None:
    """A round overwrites a part of the journal and syncs that. The files are synced at the end."""
    frame = share * len(files)
    for i in range(rounds):
        for fd in files:
            os.write(fd, share)
        os.pwrite(journal, frame, i % max(JOURNAL_BYTES // len(frame), 1) * len(frame))
        os.fdatasync(journal)
    for fd in files:
        os.fdatasync(fd)


def disk_mb_s(batches: int, partitions: int) -> float:
    """The better of both ways, if so many batches are in flight, and each sync takes them all."""
    partitions = min(partitions, batches)
    share = os.urandom(batches * BATCH_BYTES // partitions)
    rounds = TOTAL_BYTES // (len(share) * partitions)
    seconds = []
    for journaled in False, True:
        with contextlib.ExitStack() as stack:
            journal, *files = (stack.enter_context(tempfile.TemporaryFile(prefix="moldau-bench-")).fileno() for _ in range(partitions + 1))
            for _ in range(JOURNAL_BYTES >> 18):
                os.write(journal, bytes(1 << 18))
            for fd in files:
                os.posix_fallocate(fd, 0, rounds * len(share))
            os.sync()
            began = time.perf_counter()
            if journaled:
                write_behind(files, share, rounds, journal)
            else:
                write_each(files, share, rounds)
            seconds.append(time.perf_counter() - began)
    return rounds * len(share) * partitions / min(seconds) / 1e6
