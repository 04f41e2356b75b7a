"""Warms Apache Kafka up before it is measured."""
from collections.abc import Callable

GAIN = 1.03
ROUNDS_MIN, ROUNDS_MAX = 7, 20  # a pause of the machine must not end it after three


def warm_up(throughput: Callable[[], float]) -> None:
    """Repeats a short load until two rounds in a row are no faster than the best before them."""
    best, flat = 0.0, 0
    for done in range(1, ROUNDS_MAX + 1):
        now = throughput()
        flat = 0 if now > best * GAIN else flat + 1
        best = max(best, now)
        if flat >= 2 and done >= ROUNDS_MIN:
            return
    print(f"Apache Kafka was still getting faster after {ROUNDS_MAX} rounds of warm-up")
