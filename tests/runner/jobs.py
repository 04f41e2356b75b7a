"""A running test or build, and the decision whether the machine has room for another."""
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time

from catalog import PROGRAMS
from processes import ROOT
from results import FOLDER, replace, reported_cases

CORES = len(os.sched_getaffinity(0))
LAST = re.compile(r"(?m)^\d+ passed, \d+ failed(, \d+ skipped)?$")
MEMORY, MEMORY_BYTES = "/dev/shm", 8 << 30
# The kernel shares the processors among sessions before it looks at priorities, unless that is turned off.
LOWEST = ["sh", "-c", '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec nice -n 19 "$@"', "sh"]


class Gate:
    """Admits a test for each core, and more while the cores are idle, since many tests wait most of the time."""
    TESTS_PER_CORE_MAX = 4
    IDLE = 0.2
    SAMPLE_S = 1.5  # the test that began last is at work by then

    def __init__(self):
        self.fixed = int(os.environ.get("TEST_JOBS", 0))
        self.places = self.fixed or CORES  # until the next sample, so that a short test passes its place on at once
        self.last = 0, 0, 0  # moment, idle ticks, all ticks
        self.idle_share()

    def idle_share(self):
        with open("/proc/stat") as f:
            ticks = [int(x) for x in f.readline().split()[1:9]]
        now = time.monotonic(), ticks[1] + ticks[3] + ticks[4], sum(ticks)  # nice, idle, waiting for disks
        last, self.last = self.last, now
        return (now[1] - last[1]) / max(1, now[2] - last[2])

    def admits(self, running):
        if not self.fixed and time.monotonic() - self.last[0] >= self.SAMPLE_S:
            self.places = max(CORES, min(running + 1, CORES * self.TESTS_PER_CORE_MAX)) if self.idle_share() > self.IDLE else CORES
        return running < self.places


class Job:
    def __init__(self, command, log, timeout_s, env=None):
        self.log, self.timeout_s, self.began = log, timeout_s, time.monotonic()
        self.failure, self.seconds, self.cpu_seconds = "", 0, 0
        with open(log, "w") as out:
            # The shell turns a program that cannot be run into an ordinary failure.
            self.process = subprocess.Popen(["sh", "-c", 'exec "$@"', "sh", *command], stdin=subprocess.DEVNULL, stdout=out, stderr=out,
                                            cwd=ROOT, env=env, start_new_session=True)

    def signal_all(self, number):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, number)

    def ended(self):
        self.seconds = time.monotonic() - self.began
        if self.seconds > self.timeout_s:
            self.failure = "it has not ended after %d s" % self.timeout_s
            self.signal_all(signal.SIGKILL)
        pid, status, usage = os.wait4(self.process.pid, os.WNOHANG)
        if pid:
            self.process.returncode, self.cpu_seconds = os.waitstatus_to_exitcode(status), usage.ru_utime + usage.ru_stime
            self.failure = self.failure or ("exit code %d" % self.process.returncode if status else "")
            self.clean_up()
        return bool(pid)

    def clean_up(self):
        self.signal_all(signal.SIGKILL)

    def output(self):
        return self.log.read_text(errors="replace")


class Build(Job):
    def __init__(self, variant, targets, folder):
        self.variant = variant
        super().__init__(["make", "-s", "-j%d" % CORES, "V=" + variant, *sorted(targets)], folder / ("make-%s.log" % variant), 7200)

    def errors(self):
        return "\n".join(x for x in self.output().splitlines() if not re.match(r"  [A-Z]+ ", x))


def in_memory(test):
    if "disk" in test.needs or "TMPDIR" in os.environ or not os.access(MEMORY, os.W_OK):
        return False
    fs = os.statvfs(MEMORY)
    return not fs.f_flag & os.ST_NOEXEC and fs.f_bavail * fs.f_frsize >= MEMORY_BYTES


def refusing_programs(group):
    """Returns a folder with stand-ins for the group's programs. Without them, a missing declaration would show only on a new machine."""
    folder = FOLDER / "undeclared" / group
    folder.mkdir(parents=True, exist_ok=True)
    for path in (folder / name for name in PROGRAMS[group].split()):
        if not path.exists():
            path.write_text("#!/bin/sh\necho '%s needs \"# install: %s\" in the test, and is not for quick cases' >&2\nexit 127\n" % (path.name, group))
            path.chmod(0o755)
    return str(folder)


def failure(name, message):
    return {"name": name, "state": "failed", "message": message}


class Run(Job):
    """The folder gets the output, the cases and their logs. `only` names the cases to run, and `words` are parts of their names.
    `done` has the results of cases that need not run again."""

    def __init__(self, test, tier, folder, only=(), words=(), done=(), **variables):
        self.test, self.only, self.folder, self.done = test, only, folder, list(done)
        path = [refusing_programs(group) for group in PROGRAMS if group not in test.installs] + [os.environ["PATH"]]
        env = dict(os.environ, TEST_TIER="ci" if test.sampled else tier, TEST_CASES=json.dumps(only), TEST_RESULTS=str(folder / "cases.jsonl"), TEST_LOGS=str(folder),
                   TEST_BUILD=test.build, TEST_SAMPLE=test.words, TEST_DONE=json.dumps([c["name"] for c in done]),
                   PATH=":".join(path), **variables)
        if test.build != "asan":
            env.pop("MOLDAU", None)  # The result is reported under the build's name.
        self.temporary = in_memory(test) and tempfile.mkdtemp(prefix="t", dir=MEMORY)
        if self.temporary:
            os.chmod(self.temporary, 0o1777)
            env["TMPDIR"] = self.temporary
        super().__init__(LOWEST * ("background" in test.needs) + [test.program, *words], folder / "output.log", test.timeout_s(tier), env)

    def clean_up(self):
        super().clean_up()
        if self.temporary:
            shutil.rmtree(self.temporary, ignore_errors=True)

    def result(self):
        output = self.output()
        tail = "\n".join(output.splitlines()[-60:])
        if self.test.unit:
            cases = [failure(name, tail) if word == "FAIL" else {"name": name, "state": "passed"}
                     for word, name in re.findall(r"(?m)^(ok|FAIL) (\w+)$", output)]
        else:
            cases = self.done + reported_cases(self.folder)
        explained = self.process.returncode == 1 and any(c["state"] == "failed" for c in cases)
        problem = (not explained and self.failure or not cases and "it reported no case" or
                   not LAST.search(output) and "it ended before its last line")
        cases += [failure("(file)", problem + "\n" + tail)] if problem else []
        replace(self.folder / "cases.jsonl", "".join(json.dumps(c) + "\n" for c in cases))
        return {"cases": cases, "seconds": round(self.seconds + sum(c["seconds"] for c in self.done), 1), "cpu_seconds": round(self.cpu_seconds, 1)}


def print_unpassed(cases):
    for case in cases:
        if case["state"] != "passed":
            print("    %s: %s" % (case["state"], case["name"]), *case["message"].splitlines()[:70], sep="\n        ")


def interrupt(jobs):
    """Each job has 20 seconds to end what it started."""
    for job in jobs:
        job.signal_all(signal.SIGINT) if isinstance(job, Build) else job.process.send_signal(signal.SIGINT)
    for job in jobs:
        with contextlib.suppress(subprocess.TimeoutExpired):
            job.process.wait(20)
        job.clean_up()
