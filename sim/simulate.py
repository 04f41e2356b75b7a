"""Runs the simulator.

  ./simulate SEED [SECONDS]            one run, with its log
  ./simulate --seeds N [--from S]      N seeds, each run twice: the two traces must be the same
  ./simulate --minutes M               new seeds until M minutes are over
  ./simulate --mutants [NAME...]       plants each bug of sim/mutants.py and shows that it is found
  ./simulate --seconds S               broker time under faults in each run (300); two weeks are 1209600
  ./simulate --cluster ...             the same with whole clusters: several brokers and controllers
  ./simulate --heal ...                clusters that heal themselves, and in the end lose a broker and get it back
  ./simulate --mirror ...              two clusters, of which one mirrors the other and finally takes over
  ./simulate --share ...               a share group is the only load, on one broker or a cluster
  ./simulate --backup ...              then backs up the run's transactions, and invented ones, into a faulty store, and restores them
  ./simulate --tiers ...               clusters with tiered topics and a store that fails; also with --heal, --share or a scenario
  ./simulate --aging ...               the same with one topic, whose tiny segments are uploaded and expire all the time
  ./simulate --scenario=NAME ...       clusters in histories in which others lost records: last-standing, two-leaders, restless,
                                       rolling, double-crash, deposed-alone, sleepers

A failing seed is printed with the line that runs it again."""
import collections
import concurrent.futures
import os
import random
import re
import signal
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
BUILD = ROOT + "/build/verify"
SIM = BUILD + "/sim/sim"
CORES = os.cpu_count() or 1
RUN_LIMIT = 1800  # seconds of CPU time, against a simulator that hangs


def make(*targets):
    r = subprocess.run(["make", "-s", "-j%d" % CORES, "-C", ROOT, "V=verify", *targets], stdout=subprocess.DEVNULL)
    if r.returncode:
        sys.exit("make %s failed" % " ".join(targets))


def run(program, seed, seconds, *more):
    p = subprocess.run(["prlimit", "--cpu=%d" % RUN_LIMIT, program, str(seed), str(seconds), *more], capture_output=True, text=True)
    if p.returncode == -signal.SIGKILL:
        return "FAIL %d: did not end" % seed
    out = p.stdout.strip().rsplit("\n", 1)[-1]
    if p.returncode not in (0, 1) or not out:
        return "FAIL %d: ended by %d: %s" % (seed, p.returncode, p.stderr.strip()[-300:])
    return out


def twice(seed, seconds, *more):
    with concurrent.futures.ThreadPoolExecutor(2 if seconds > 86400 else 1) as pool:  # a long seed would end last, on one core
        a, b = pool.map(lambda _: run(SIM, seed, seconds, *more), range(2))
    return a if a == b else "FAIL %d: two runs differ: %s / %s" % (seed, a, b)


def campaign(seeds, seconds, until=None, options=()):
    """(passed, failed); seeds may be endless when until is given. options: of the simulator."""
    passed = failed = 0
    totals = collections.Counter()
    with concurrent.futures.ThreadPoolExecutor(CORES) as pool:
        pending = set()
        seeds = iter(seeds)
        more = True
        while more or pending:
            while more and len(pending) < 2 * CORES:
                seed = next(seeds, None)
                if seed is None or (until and time.time() > until):
                    more = False
                else:
                    pending.add(pool.submit(twice, seed, seconds, *options))
            done, pending = concurrent.futures.wait(pending, return_when=concurrent.futures.FIRST_COMPLETED) if pending else (set(), set())
            for f in done:
                out = f.result()
                if out.startswith("ok"):
                    passed += 1
                    totals.update({what: int(n) for n, what in re.findall(r"(\d+) (deliveries|faults of \w+)", out)})
                else:
                    failed += 1
                    again = " ".join([out.split()[1].rstrip(":"), str(seconds), *options])
                    print("%s\n    again: ./simulate %s" % (out, again), flush=True)
    if totals:
        print(", ".join("%d %s" % (n, what) for what, n in totals.items()), flush=True)
    return passed, failed


def planted(name, path, old, new):
    """The simulator with this bug; None if its text is not there exactly once."""
    text = open(ROOT + "/" + path).read()
    if text.count(old) != 1:
        return None
    base = BUILD + "/mutants/" + name
    os.makedirs(os.path.dirname(base), exist_ok=True)
    source = "#line 1 \"%s\"\n" % path + text.replace(old, new)
    if not os.path.exists(base + ".c") or open(base + ".c").read() != source:
        with open(base + ".c", "w") as f:
            f.write(source)
    make("build/verify/mutants/" + name)
    return base


def mutants(names, seconds):
    sys.path.insert(0, ROOT + "/sim")
    from mutants import AGING_MUTANTS, CLUSTER_MUTANTS, MIRROR_MUTANTS, MUTANTS, SHARE_MUTANTS, TIER_MUTANTS
    passed = failed = 0
    kinds = (CLUSTER_MUTANTS, "--cluster"), (SHARE_MUTANTS, "--share"), (MIRROR_MUTANTS, "--mirror"), (TIER_MUTANTS, "--tiers"), (AGING_MUTANTS, "--aging")
    for name, path, old, new, limit, *more in MUTANTS + [(*m, option) for planted_there, option in kinds for m in planted_there]:
        if names and name not in names:
            continue
        program = planted(name, path, old, new)
        found = None
        if program:
            with concurrent.futures.ThreadPoolExecutor(CORES) as pool:
                for first in range(1, limit + 1, 8):
                    outs = list(pool.map(lambda s: run(program, s, seconds, *more), range(first, min(first + 8, limit + 1))))
                    found = next((o for o in outs if not o.startswith("ok")), None)
                    if found:
                        break
        if found and "ended by -11" in found:  # a planted bug breaks promises; a crash is another one of ours
            failed += 1
            print("FAIL %s: %s" % (name, found), flush=True)
        elif found and not (plain := run(SIM, first + outs.index(found), seconds, *more)).startswith("ok"):
            failed += 1
            print("FAIL %s: its seed also fails without it: %s" % (name, plain), flush=True)
        elif found:
            passed += 1
            print("ok %s: %s" % (name, found), flush=True)
        else:
            failed += 1
            print("FAIL %s: %s" % (name, "not found within %d seeds" % limit if program else "its text is not in %s once" % path), flush=True)
    return passed, failed


def main(args):
    seconds = 300
    more = [a for a in args if a.startswith(("--cluster", "--scenario=", "--share", "--heal", "--mirror", "--backup", "--tiers", "--aging"))]
    args = [a for a in args if a not in more]
    if "--seconds" in args:
        i = args.index("--seconds")
        seconds = int(args[i + 1])
        del args[i:i + 2]
    if not args or args[0] in ("--help", "-h"):
        print(__doc__)
        return 0 if args else 2
    make("sim")
    if args[0] == "--mutants":
        passed, failed = mutants(args[1:], seconds)
    elif args[0] == "--seeds":
        first = int(args[args.index("--from") + 1]) if "--from" in args else 1
        passed, failed = campaign(range(first, first + int(args[1])), seconds, None, more)
    elif args[0] == "--minutes":
        start = random.SystemRandom().randrange(1 << 32)
        print("seeds from %d on" % start, flush=True)
        passed, failed = campaign(range(start, 1 << 62), seconds, time.time() + 60 * float(args[1]), more)
    else:
        return subprocess.call([SIM, args[0], args[1] if len(args) > 1 else str(seconds), *more, "-v"])
    print("%d passed, %d failed" % (passed, failed))
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
