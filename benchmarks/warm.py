"""Warms Apache Kafka up before it is measured."""
from collections.abc import Callable

GAIN = 1.03
ROUNDS_MAX = 20


def warm_up(throughput: Callable[[], float]) -> None:
    """Repeats a short load until two rounds in a row are no faster than the best before them."""
    best, flat = 0.0, 0
    for _ in range(ROUNDS_MAX):
        now = throughput()
        flat = 0 if now > best * GAIN else flat + 1
        best = max(best, now)
        if flat == 2:
            return
    print(f"Apache Kafka was still getting faster after {ROUNDS_MAX} rounds of warm-up")
