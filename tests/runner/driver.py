"""Installs and builds what the selected tests declare, and runs them. The last line counts their cases: "N passed, N failed[, N skipped]".

Without arguments it runs the tiers quick and ci. NAME is a part of a test's name, "unit" for every unit program, or FOLDER/ for a folder
of tests/ and the unit programs of that place of src/. A named test runs all its cases, unless a tier is given.
The long- tests are selected only by --release, or by a NAME that begins with "long".

End-to-end tests run the sanitizer build. Without names or --build, the tier ci repeats cases of each on the hardened build, and the
release tier also on the packaged programs.

A test declares what it needs in comments right below its first line:

  # tier: ci              quick, ci or release: the tier of its cases, unless they name another
  # make: V=tested all    built before it runs. V=tested is the build under test, and BUILD/ in a target is its folder. V=asan says that
                          the file needs the sanitizers. The quick tier builds only those two, and only the release tier V=tsan and V=fuzz
  # sample: WORD...       the cases with one of these words in their names, or "all", are repeated on the hardened build. The default is
                          its quick cases, or else its first. "none" is for a file whose every case starts a JVM
  # packaged: WORD...     the same for the packaged programs. The default is "all" if the file is in listen/ or security/, or mentions
                          logins, TLS, encodings or listeners, and otherwise "sample". A file of the release tier has no sample
  # explore: WORD...      the cases with one of these words in their names, or "all", generate their input from SEED
  # install: reference    groups of Debian packages from tools/setup.sh
  # needs: background     it only computes and has no deadlines, so it runs at the lowest priority
  # needs: disk           its temporary files must be on a real file system. Those of other tests are in memory if there is room,
                          because a broker that stops syncs its whole file system, and so would wait for every other test's data
  # needs: early start    it takes minutes; this matters only until a run has recorded the real times
  # needs: extras         a part needs software that no script can install, so it may be skipped even with --strict
  # needs: order          its cases build on each other, so --failed repeats them all
  # needs: pieces         its cases are independent and take long together, so --resume keeps those that have passed

As many tests run at once as there are cores, and more while the cores are idle. TEST_JOBS=1 runs one after the other."""
import argparse
import os
import re
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
import catalog
import explore
import jobs
import repeat
from suites import BUILDS, last_line
from processes import ROOT
from results import Results, last_selection, reported_cases

BUILD_ORDER = {"asan": 0, "release": 1, "verify": 2}  # by the work that waits for each
# These make a test run other programs or less of its work, or rewrite what it expects.
NARROWING = {"MOLDAU", "MOLDAU_ARCHIVE", "SERVER", "PEER", "MONITOR", "WATCHERS", "RECORD", "WRITE", "HISTORIES", "HISTORY_KINDS", "HISTORY_FAULTS",
             "METHODS", "LISTED", "CHOSEN", "COMMANDS", "APIS", "ROUNDS", "FUZZ_S"}


def arguments():
    parser = argparse.ArgumentParser(prog="./test", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME")
    tiers = parser.add_mutually_exclusive_group()
    for tier, text in ("quick", "one build, no JVM, and a case of each feature"), ("ci", "as in CI"), ("release", "everything; takes hours"):
        tiers.add_argument("--" + tier, dest="tier", action="store_const", const=tier, help=text)
    tiers.add_argument("--explore", type=float, metavar="MINUTES", help="replay the seeds that have failed, then give fresh ones to each generator")
    tiers.add_argument("--repeat", type=int, metavar="TIMES", help="run the changed cases, or those of NAME or NAME:WORD, with pauses and beside a busy core")
    parser.add_argument("--since", metavar="COMMIT", help="for --repeat without names: what the changes are compared with (default: HEAD)")
    parser.add_argument("--build", choices=BUILDS, help="run the end-to-end tests on this build only")
    parser.add_argument("--part", metavar="K/N", help="run the K-th of N parts of a tier, so that N machines can share it")
    parser.add_argument("--resume", action="store_true", help="run the tests that the last run, or the last one with this selection, did not finish")
    parser.add_argument("--failed", action="store_true", help="repeat the cases that failed in that run")
    parser.add_argument("--strict", action="store_true", help="fail if a case is skipped or a failing seed is kept; with --resume, accept only results of the current sources")
    parser.add_argument("--list", action="store_true", help="print the names of the selected tests, or of all")
    args = parser.parse_intermixed_args()
    if args.explore is not None and (args.resume or args.failed or args.strict or args.build or not args.explore >= 0):
        parser.error("--explore takes a number of minutes, and goes only with names and --list")
    if args.repeat is not None and (args.resume or args.failed or args.strict or args.repeat < 1):
        parser.error("--repeat takes a positive number, and goes only with names, --since, --build and --list")
    if args.part is not None:
        found = re.fullmatch(r"([1-9]\d*)/([1-9]\d*)", args.part)
        if not found or int(found[1]) > int(found[2]) or not args.tier or args.names or args.build:
            parser.error("--part takes K/N with K from 1 to N, and goes with a tier, but not with names or --build")
        args.part = [int(found[1]), int(found[2])]
    if args.since and (args.repeat is None or args.names):
        parser.error("--since goes only with --repeat, and without names")
    return args


def install(tests):
    groups = sorted({group for t in tests for group in t.installs})
    if subprocess.call(["bash", "-c", '. tools/setup.sh && moldau_setup "$@"', "setup", *groups], cwd=ROOT):
        raise catalog.Refusal("the packages that the tests need are not installed")


def repeated_cases(test, results):
    """Returns the failed cases if they can run by themselves. A name in parentheses stands for the whole file."""
    failed = results.failures(test.name)
    return [] if test.unit or "order" in test.needs or any(name.startswith("(") for name in failed) else failed


def report(test, result, results, only=()):
    results.add(test, result, only)
    counts = results.counts([test.name])
    print("%s %s: %s (%.1f s, %.1f s of CPU)" % ("FAIL" if counts["failed"] else "ok  ", test.name, last_line(**counts),
                                                result["seconds"], result["cpu_seconds"]))
    jobs.print_unpassed(result["cases"])


class Schedule:
    """Builds one variant after the other. A test can begin as soon as its own variants are built."""

    def __init__(self, tests, tier, results):
        self.tier, self.results, self.gate = tier, results, jobs.Gate()
        self.waiting = sorted(tests, key=self.rank)
        self.unbuilt = sorted({v for t in tests for v in t.builds}, key=lambda v: (BUILD_ORDER.get(v, len(BUILD_ORDER)), v))
        self.targets = {v: {target for t in tests for target in t.builds.get(v, ())} for v in self.unbuilt}
        self.build, self.running = None, []

    def rank(self, test):
        """A failure should show early: first come the tests that have failed here, then those that have never passed here. Within each of
        these, the cheap ones start first, and then the longest."""
        cheap, seconds = test.tier == "quick" and not test.partly_quick, self.results.seconds
        return (not self.results.has_ever_failed(test.name), test.name in seconds, not cheap,
                -seconds.get(test.name, 300 * ("early start" in test.needs or test.long)))

    def advance_builds(self):
        if self.build and self.build.ended():
            build, self.build = self.build, None
            self.unbuilt.remove(build.variant)
            if build.failure:
                print("FAIL make V=%s\n%s" % (build.variant, build.errors()))
                for test in [t for t in self.waiting if build.variant in t.builds]:
                    self.waiting.remove(test)
                    self.results.add(test, {"cases": [jobs.failure("(build)", build.errors()[-2000:])], "seconds": 0, "cpu_seconds": 0}, ())
            else:
                print("built V=%s (%.1f s, %.1f s of CPU)" % (build.variant, build.seconds, build.cpu_seconds))
        if self.unbuilt and not self.build:
            print("building V=" + self.unbuilt[0])
            self.build = jobs.Build(self.unbuilt[0], self.targets[self.unbuilt[0]], self.results.folder)

    def in_background(self, test):
        return "background" in test.needs and not self.gate.fixed

    def may_begin(self, test):
        if any(v in self.unbuilt for v in test.builds):
            return False
        if any(r.test.program == test.program for r in self.running):  # on another build, but with the same folders
            return False
        if self.in_background(test):
            return sum(self.in_background(r.test) for r in self.running) < jobs.CORES
        return self.gate.admits(sum(not self.in_background(r.test) for r in self.running))

    def run(self):
        try:
            while self.waiting or self.running or self.build:
                self.advance_builds()
                for job in [r for r in self.running if r.ended()]:
                    self.running.remove(job)
                    report(job.test, job.result(), self.results, job.only)
                    if self.results.failures(job.test.name):  # on a CI machine, the files are gone after the run
                        print("    the end of its output:", *job.output().splitlines()[-100:], sep="\n      | ")
                    self.results.conclude(job.test, job.folder)
                for test in self.waiting[:]:
                    if self.may_begin(test):
                        self.waiting.remove(test)
                        self.running.append(jobs.Run(test, self.tier, self.results.attempt(test), repeated_cases(test, self.results),
                                                     done=self.results.piece(test.name)))
                time.sleep(0.1)
        finally:
            for job in self.running:
                if "pieces" in job.test.needs and not job.test.sampled and not job.only:
                    self.results.keep_piece(job.test.name, job.done + reported_cases(job.folder))
            jobs.interrupt(self.running + [self.build] * bool(self.build))


def summary(tests, results, seconds, strict):
    """Prints the state of the whole selection, including earlier parts of the run. Returns the exit code."""
    names = [t.name for t in tests]
    failed = [(name, case) for name in names for case in results.failed_cases(name)]
    for i, (name, case) in enumerate(failed[:40]):  # the end of the output may be all that a CI service keeps
        print("FAIL %s: %s" % (name, case["name"]), *[line[:300] for line in case["message"].splitlines()[-10:] if i < 4], sep="\n        ")
    for name in names:
        for case, folder in results.repetitions(name):
            print("passed only on repetition: %s: %s; the failure is in %s" % (name, case, os.path.relpath(folder, ROOT)))
    if older := sum(results.tests[n]["sources"] != results.sources for n in names if n in results.tests):
        print("%d tests have results from before the last change to the sources" % older)
    if unfinished := sum(n not in results.tests for n in names):
        print("FAIL %d tests have not run; ./test --resume goes on" % unfinished)
    counts = results.counts(names)
    counts["failed"] += bool(unfinished)  # so that the last line never passes for that of a whole run
    if strict and (skipping := [t.name for t in tests if "extras" not in t.needs and results.counts([t.name])["skipped"]]):
        print("FAIL cases were skipped in", *skipping)
        counts["failed"] += 1
    if kept := explore.kept_seeds():
        print("%s%d failing seeds are kept; ./test --explore 0 replays them" % ("FAIL " * strict, len(kept)))
        counts["failed"] += strict
    print("%.0f s; junit.xml and the output of each test are in %s" % (seconds, os.path.relpath(results.folder, ROOT)))
    print(last_line(**counts))
    return 1 if counts["failed"] or not counts["passed"] else 0


def repeat_cases(args):
    build, since = args.build or "asan", args.since or "HEAD"
    selection = repeat.named(args.names, build) if args.names else repeat.changed_since(since, build)
    if not selection:
        raise catalog.Refusal("no case has changed since %s; name tests, or an earlier commit with --since" % since)
    if args.list:
        print("\n".join(" ".join([test.name, *words]) for test, words in selection))
        return 0
    install([test for test, _ in selection])
    return repeat.main(selection, args.repeat)


def main():
    began, args = time.monotonic(), arguments()
    sys.stdout.reconfigure(line_buffering=True, errors="replace")
    for s in signal.SIGINT, signal.SIGTERM:  # a shell's background jobs ignore SIGINT, and so would all programs here
        signal.signal(s, signal.default_int_handler)
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
        signal.signal(signal.SIGHUP, signal.default_int_handler)
    if args.repeat:
        return repeat_cases(args)
    tier, names, build, part, continued = args.tier, args.names, args.build, args.part, args.resume or args.failed
    if not tier and not names:
        tier, names, build, part = last_selection() if continued and not build else ("release" if args.list else "ci", [], build, None)
    exploring = args.explore is not None
    tests = explore.generators(names) if exploring else catalog.select(tier, names, build or ("asan" if args.list and not args.tier else None))
    if part:
        tests = catalog.part_of(tests, *part)
    if args.list:
        print("\n".join(t.name for t in tests))
        return 0
    if exploring:
        install(tests)
        return explore.main(tests, args.explore)
    if "SEED" in os.environ and not names:
        raise catalog.Refusal("a tier uses fixed seeds; unset SEED, or name the tests that are to use it")
    if tier == "release" and not names and (variables := os.environ.keys() & NARROWING):
        raise catalog.Refusal("the release tier tests this tree in full; unset " + " and ".join(sorted(variables)))
    results = Results(tier, names, build, part, continued, [t.name for t in tests])
    if args.strict:
        results.forget_unproven({t.name for t in tests if "extras" in t.needs})
    due = [t for t in tests if not continued or args.resume and t.name not in results.tests or args.failed and results.failures(t.name)]
    if not due and any(result["sources"] != results.sources for result in results.tests.values()):
        raise catalog.Refusal("that run leaves nothing to do, but the sources have changed since; start a new one")
    try:
        install(due)
        Schedule(due, tier or "release", results).run()
    except KeyboardInterrupt:
        print("interrupted")
    return summary(tests, results, time.monotonic() - began, args.strict)


try:
    sys.exit(main())
except catalog.Refusal as refusal:
    print("%s\n%s" % (refusal, last_line(failed=1)))
    sys.exit(1)
