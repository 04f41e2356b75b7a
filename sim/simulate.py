"""Runs the simulator.

  ./simulate SEED [SECONDS]            one run, with its log
  ./simulate --seeds N [--from S]      N seeds; the first and every 20th run twice, and the two traces must be the same
  ./simulate --twice ...               runs every seed twice
  ./simulate --asan ...                under ASan and UBSan; not with --mutants
  ./simulate --minutes M               new seeds until M minutes are over
  ./simulate --mutants [NAME...]       plants each bug of sim/mutants.py and shows that it is found
  ./simulate --seconds S               broker time under faults in each run (300); two weeks are 1209600
  ./simulate --cluster ...             the same with whole clusters: several brokers and controllers
  ./simulate --defaults ...            three nodes with default settings, which lose power together, and then one of which stays away
  ./simulate --heal ...                clusters that heal themselves, and in the end lose a broker and get it back
  ./simulate --lasting ...             clusters that must make progress while one node's fault lasts
  ./simulate --damaged ...             clusters in which one node at a time has files damaged, is away for long, or is put back from an old copy
  ./simulate --congested ...           clusters that must make progress while a backlog fills a link, or writes fill the request queues
  ./simulate --recover ...             clusters whose quorum is recovered in the end, from one controller's outdated copy
  ./simulate --mirror ...              two clusters, of which one mirrors the other and finally takes over
  ./simulate --share ...               a share group is the only load, on one broker or a cluster
  ./simulate --backup ...              then backs up the run's transactions, and invented ones, into a faulty store, and restores them
  ./simulate --tiers ...               clusters with tiered topics and a store that fails; also with --heal, --share or a scenario
  ./simulate --aging ...               the same with one topic, whose tiny segments are uploaded and expire all the time
  ./simulate --scenario=NAME ...       clusters in histories in which others lost records: last-standing, two-leaders, restless,
                                       rolling, double-crash, deposed-alone, sleepers; or in which moldau once failed: overtaken-sync,
                                       full-follower, deleted-unsynced (with --share), torn-tails, synced-orphans, compacted-gap, stale-producers,
                                       lost-markers, late-election, early-stop, stop-all, slow-lookups, queued-uploads (with --tiers),
                                       full-controller (with --lasting), late-requests, forgotten-start and rival-uploads (with --aging)

A failing seed is printed with the line that runs it again."""
import collections
import concurrent.futures
import itertools
import os
import random
import re
import signal
import subprocess
import sys
import time

import mutants

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
BUILD = ROOT + "/build/verify"
SIM = BUILD + "/sim/sim"
ASAN_SIM = ROOT + "/build/asan/sim/sim"
CORES = os.cpu_count() or 1
RUN_LIMIT = 1800  # seconds of CPU time, against a simulator that hangs
HUNG = "FAIL %d: did not end"
TWICE_EVERY = 20
FAILURES_MAX = 20  # after which a campaign ends
NO_ASSERTIONS = '#include "base/base.h"\n#undef ASSERT\n#define ASSERT(c) ((void)(c))\n'


def make(*targets, variant="verify"):
    r = subprocess.run(["make", "-s", "-j%d" % CORES, "-C", ROOT, "V=" + variant, *targets], stdout=subprocess.DEVNULL)
    if r.returncode:
        sys.exit("make %s failed" % " ".join(targets))


def run(program, seed, seconds, *more, cpu_s=RUN_LIMIT):
    """Returns a line that begins with "ok SEED" or "FAIL SEED", followed by the report if the simulator crashed."""
    p = subprocess.run(["prlimit", "--cpu=%d" % cpu_s, "--core=0", program, str(seed), str(seconds), *more], capture_output=True, text=True)
    if p.returncode == -signal.SIGKILL:
        return HUNG % seed
    out = p.stdout.strip().rsplit("\n", 1)[-1]
    if not out or p.returncode != (0 if out.startswith("ok") else 1):
        return "FAIL %d: ended by %d: %s" % (seed, p.returncode, p.stderr.strip()[:6000])
    return out


def in_order(function, items):
    """Yields function(item) for each item, working on all cores, and only a little ahead of the caller."""
    with concurrent.futures.ThreadPoolExecutor(CORES) as pool:
        pending = collections.deque()
        for item in items:
            pending.append(pool.submit(function, item))
            if len(pending) == 4 * CORES:
                yield pending.popleft().result()
        while pending:
            yield pending.popleft().result()


def campaign(seeds, seconds, options=(), twice_every=TWICE_EVERY, program=SIM):
    """Prints each failure, and returns (passed, failed). With twice_every=0, not even the first seed runs twice."""
    def attempt(numbered):
        i, seed = numbered
        a = run(program, seed, seconds, *options)
        b = run(program, seed, seconds, *options) if a.startswith("ok") and twice_every and i % twice_every == 0 else a
        return seed, a if a == b else "FAIL %d: two runs differ: %s / %s" % (seed, a, b)

    passed = failed = 0
    totals = collections.Counter()
    for seed, out in in_order(attempt, enumerate(seeds)):
        if out.startswith("ok"):
            passed += 1
            totals.update({what: int(n) for n, what in re.findall(r"(\d+) (deliveries|faults of \w+)", out)})
        else:
            failed += 1
            again = " ".join([str(seed), str(seconds), *options, *(["--asan"] if program == ASAN_SIM else [])])
            print("seed %s\n    again: ./simulate %s" % (out.removeprefix("FAIL "), again), flush=True)
            if failed == FAILURES_MAX:
                break
    if totals:
        print(", ".join("%d %s" % (n, what) for what, n in totals.items()), flush=True)
    return passed, failed


def fresh_seeds(minutes):
    """Yields seeds from a random one on, which it prints, until the time is over."""
    start, until = random.SystemRandom().randrange(1 << 32), time.monotonic() + 60 * minutes
    print("seeds from %d on" % start, flush=True)
    yield from itertools.takewhile(lambda seed: seed == start or time.monotonic() < until, itertools.count(start))


def planted(name, path, old, new):
    """The simulator with this bug; None if its text is not there exactly once."""
    text = open(ROOT + "/" + path).read()
    if text.count(old) != 1:
        return None
    base = BUILD + "/mutants/" + name
    os.makedirs(os.path.dirname(base), exist_ok=True)
    source = (NO_ASSERTIONS if name in mutants.UNASSERTED else "") + "#line 1 \"%s\"\n" % path + text.replace(old, new)
    if not os.path.exists(base + ".c") or open(base + ".c").read() != source:
        with open(base + ".c", "w") as f:
            f.write(source)
    make("build/verify/mutants/" + name)
    return base


def hunt(name, seconds):
    """Searches for a seed that fails with this planted bug, and only with it. Returns whether there is one, and a report."""
    path, old, new, limit, *more = mutants.BY_NAME[name]
    program = planted(name, path, old, new)
    if not program:
        return False, "its text is not in %s once" % path
    for seed in range(1, limit + 1):
        found = run(program, seed, seconds, *more, cpu_s=mutants.HANG_CPU_S.get(name, RUN_LIMIT))
        if found.startswith("ok"):
            continue
        if "ended by -11" in found:  # a planted bug breaks promises; a crash is another one of ours
            return False, found
        if found == HUNG % seed and name not in mutants.HANG_CPU_S:
            return False, "it hangs the broker before any check finds it: " + found
        plain = run(SIM, seed, seconds, *more, cpu_s=mutants.HANG_CPU_S.get(name, RUN_LIMIT))
        if not plain.startswith("ok"):
            return False, "its seed also fails without it: " + plain
        return True, "found by seed " + found.removeprefix("FAIL ")
    return False, "not found within %d seeds" % limit


def hunt_all(names, seconds):
    for name in set(names) - set(mutants.BY_NAME):
        sys.exit("sim/mutants.py has no bug named " + name)
    passed = 0
    for name, (found, report) in zip(names, in_order(lambda name: hunt(name, seconds), names)):
        passed += found
        print("%s %s: %s" % ("ok" if found else "FAIL", name, report), flush=True)
    return passed, len(names) - passed


def main(args):
    seconds = 300
    more = [a for a in args if a.startswith(("--cluster", "--scenario=", "--share", "--heal", "--recover", "--lasting", "--congested",
                                             "--damaged", "--defaults", "--mirror", "--backup", "--tiers", "--aging"))]
    variant, program = ("asan", ASAN_SIM) if "--asan" in args and "--mutants" not in args else ("verify", SIM)
    twice_every = 1 if "--twice" in args else TWICE_EVERY
    args = [a for a in args if a not in (*more, "--asan", "--twice")]
    if "--seconds" in args:
        i = args.index("--seconds")
        seconds = int(args[i + 1])
        del args[i:i + 2]
    if not args or args[0] in ("--help", "-h"):
        print(__doc__)
        return 0 if args else 2
    make("sim", variant=variant)
    if args[0] == "--mutants":
        passed, failed = hunt_all(args[1:] or list(mutants.BY_NAME), seconds)
    elif args[0] == "--seeds":
        first = int(args[args.index("--from") + 1]) if "--from" in args else 1
        passed, failed = campaign(range(first, first + int(args[1])), seconds, more, twice_every, program)
    elif args[0] == "--minutes":
        passed, failed = campaign(fresh_seeds(float(args[1])), seconds, more, twice_every, program)
    else:
        return subprocess.call([program, args[0], args[1] if len(args) > 1 else str(seconds), *more, "-v"])
    print("%d passed, %d failed" % (passed, failed))
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
