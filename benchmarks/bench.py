"""Runs the cases of ./bench, each of which measures the floor, moldau and Apache Kafka one after the other, and prints
ratios. Nothing here fails because of a figure."""
import functools
import json
import os
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
os.environ["KAFKA_MEASURED"] = "1"  # see tests/peer/kafka-peer
os.environ.setdefault("MOLDAU", ROOT + "/build/moldau")  # the helpers of the tests default to the sanitizer build
os.environ["TEST_BUILD"] = "hardened"
sys.path.insert(0, ROOT + "/tests/lib")
import against
import applications
import balancing
import clients
import clusters
import commands
import coordinators
import distance
import extras
import footprint
import journal
import listeners
import mirrors
import outages
import restoring
import rounds
import scaling
import storage
import throughput
import tiers
from options import ARGS, NO_KAFKA, QUICK, ROUNDS, parser
from system import System

CASES = {name: getattr(m, name) for m in (throughput, applications, footprint, storage, journal, extras, coordinators, distance, commands)
         for name in m.CASE_NAMES}
CASES |= {name: functools.partial(getattr(m, name), System, QUICK, not NO_KAFKA)
          for m in (clients, listeners, clusters, balancing, restoring, mirrors, outages, tiers, scaling) for name in m.CASE_NAMES}
# These cases compare nothing that drifts, or repeat their measurements themselves.
ONCE = {*listeners.CASE_NAMES, "packages", "experiments", "lag", "console"}
# These measure this tree's libraries, scripts or packages, whichever program MOLDAU names.
OF_THIS_TREE = {*listeners.CASE_NAMES, "packages", "tools", "acls", "balance"}

parser.epilog = "cases: " + " ".join(CASES)
if ARGS.help:
    sys.exit(parser.print_help())
usable = [case for case in CASES if not ARGS.against or case not in OF_THIS_TREE]
for case in ARGS.cases:
    if case not in usable:
        parser.error("%s is not a case%s\ncases: %s" % (case, " for --against" if case in CASES else "", " ".join(usable)))
sys.stdout.reconfigure(line_buffering=True)  # each table as it is there
other = ARGS.against and against.build(ARGS.against)
for case in ARGS.cases or usable:
    rounds.run(functools.partial(against.compare, case, other) if other else CASES[case], 1 if case in ONCE and not other else ROUNDS)
    if ARGS.json:
        with open(ARGS.json, "w") as out:
            json.dump(rounds.printed, out)
