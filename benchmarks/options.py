"""The command line of ./bench."""
import argparse

parser = argparse.ArgumentParser(prog="./bench", add_help=False, allow_abbrev=False)
parser.add_argument("cases", nargs="*", metavar="CASE")
parser.add_argument("-h", "--help", action="store_true", help="print this text")
parser.add_argument("--quick", action="store_true", help="one round of shorter runs")
parser.add_argument("--no-kafka", action="store_true", help="leave out Apache Kafka")
parser.add_argument("--scale", type=float, metavar="N", help="0.1 takes a tenth of the storage cases' bytes and partitions (--quick: 0.02)")
parser.add_argument("--rounds", type=int, metavar="N", help="figures are the medians of so many rounds (3)")
parser.add_argument("--against", metavar="COMMIT", help="compare with a build of that commit instead of Apache Kafka")
parser.add_argument("--json", metavar="FILE", help="also write the figures of every round to this file")
ARGS = parser.parse_intermixed_args()
QUICK: bool = ARGS.quick
NO_KAFKA: bool = ARGS.no_kafka
SCALE: float = ARGS.scale if ARGS.scale is not None else 0.02 if QUICK else 1
ROUNDS: int = ARGS.rounds if ARGS.rounds is not None else 1 if QUICK else 3
SECONDS = 2 if QUICK else 5


def scaled(n: int, least: int = 1) -> int:
    return max(least, int(n * SCALE))
