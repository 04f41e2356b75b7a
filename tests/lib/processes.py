"""The fixture through which tests start every process. A Suite puts it in the place of subprocess.Popen, so no test can go around it.

After each case, and once more when the file ends, problems() reports:

1. a moldau process that crashed, whoever caused that;
2. a server that ended although the test had neither signalled it nor waited for it, or that did not exit with 0 when it was stopped;
3. any other moldau process that failed without the test looking at its exit code;
4. a line of a sanitizer, an assertion or a crash, leaks included. Programs of the sanitizer builds report these through tests/lib/reporter.c,
   however they were started. For the others, their output is searched."""
import collections
import contextlib
import ctypes
import mmap
import os
import re
import shlex
import signal
import stat
import subprocess
import threading

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SANITIZER_EXIT = 99
CRASHES = {SANITIZER_EXIT, *(-s for s in (signal.SIGSEGV, signal.SIGABRT, signal.SIGBUS, signal.SIGILL, signal.SIGFPE, signal.SIGTRAP, signal.SIGSYS))}
BUG = re.compile(r"ERROR: \w+Sanitizer|(?:WARNING|FATAL): ThreadSanitizer|Sanitizer(?:: CHECK failed| has encountered)|\d: runtime error: |moldau: bug: "
                 r"|, build id \w+, got SIG")
PROGRAM = re.compile(r"(.*/)?(moldau(-tools|-experiment)?|kafka-[\w-]+\.sh)|%s/build/(\w+/)?tests/.*" % re.escape(ROOT))
REPORTS_BYTES = 4 << 20
STOP_S = 60

Popen = subprocess.Popen
_lock = threading.RLock()
_watched, _found = [], []
_logs = collections.deque(maxlen=60)  # of the processes that have ended during this case
_reports, _reports_read, _reports_released = None, 0, 0


def bug_in(text):
    """Returns the text from the first line on that reports a bug, or None."""
    if isinstance(text, bytes):
        text = text.decode(errors="replace")
    found = text and ("Sanitizer" in text or "runtime error" in text or "bug: " in text or "got SIG" in text) and BUG.search(text)
    return text[text.rfind("\n", 0, found.start()) + 1:][:6000] if found else None


class Log:
    """The part of a file that a process writes. It stays readable when the test deletes the file."""

    def __init__(self, target, title):
        self.title, self.file = title, None
        fd = target.fileno() if hasattr(target, "fileno") else target
        if isinstance(fd, int) and fd > 2 and stat.S_ISREG(os.fstat(fd).st_mode):
            self.file = open("/proc/self/fd/%d" % fd, "rb", buffering=0)
            self.start = os.fstat(fd).st_size

    def text(self):
        if not self.file:
            return ""
        self.file.seek(self.start)
        return self.file.read().decode(errors="replace")


class Process(Popen):
    """server=True says that a wrapper, which does not show it in its arguments, runs `moldau server`."""

    def __init__(self, args, *more, server=False, **options):
        words = [os.fsdecode(a) for a in ([args] if isinstance(args, (str, bytes, os.PathLike)) else args)]
        at = next((i for i, w in enumerate(words) if PROGRAM.fullmatch(w) and (i == 0 or w.startswith(ROOT + "/build/"))), None)
        self.server = server or at is not None and words[at + 1:at + 2] == ["server"]
        self.title = shlex.join([os.path.basename(words[at or 0]), *words[(at or 0) + 1:][:1]])  # later words can be secrets
        self.signals, self.allowed = set(), set()
        self.awaited = self.polled = self.found_ended = False
        watched = _reports is not None and (server or at is not None)
        errors = options.get("stdout") if options.get("stderr") == subprocess.STDOUT else options.get("stderr")
        self.kept_log = Log(errors if watched else None, self.title)
        if _reports is not None and options.get("env") is not None:
            options["env"] = {"TEST_REPORTS": os.environ["TEST_REPORTS"], **options["env"]}
        super().__init__(args, *more, **options)
        if watched:
            with _lock:
                _collect([p for p in _watched if p.awaited and p.returncode is not None])  # which bounds the open logs
                _watched.append(self)

    def running(self):
        """Unlike poll(), this does not count as looking at the exit code."""
        return Popen.poll(self) is None

    def poll(self):
        self.polled |= not self.running()
        return self.returncode

    def wait(self, timeout=None):
        before, self.awaited = self.awaited, True
        try:
            return super().wait(timeout)
        except subprocess.TimeoutExpired:
            self.awaited = before
            raise

    def communicate(self, *args, **options):
        outputs = super().communicate(*args, **options)
        if _reports is not None:
            _found.extend("%s printed:\n%s" % (self.title, bug) for bug in map(bug_in, outputs) if bug)
        return outputs

    def send_signal(self, sig):
        if self.running():
            self.signals.add(sig)
            super().send_signal(sig)
        elif not self.accounted_for():
            self.found_ended = True  # a wait() that follows is only clean-up

    def may_exit(self, *codes):
        """Lets the process end with these codes, by itself or when it is stopped."""
        self.allowed.update(codes)

    def accounted_for(self):
        return bool(self.signals - {signal.SIGSTOP, signal.SIGCONT, signal.SIGHUP}) or self.awaited or self.polled and not self.server

    def problem(self):
        code, text = self.returncode, self.kept_log.text()
        if code in CRASHES:
            what = "crashed"
        elif bug_in(text):
            what = "reported a bug"
        elif code in self.allowed:
            return None
        elif (self.found_ended or not self.accounted_for()) and (code or self.server):
            what = "ended by itself"
        elif self.server and code and self.signals & {signal.SIGTERM, signal.SIGINT} and -code not in self.signals:
            what = "did not stop cleanly"
        else:
            return None
        return "%s (process %d) %s, with exit code %d:\n%s" % (self.title, self.pid, what, code, bug_in(text) or text[-1500:])


def finish(*processes, abruptly=False):
    """Stops processes that the test is done with. They shut down in order, so that a crash or a leak on that path shows."""
    for p in processes:
        p.send_signal(signal.SIGKILL if abruptly or _reports is None else signal.SIGTERM)
        with contextlib.suppress(OSError), open("/proc/%d/stat" % p.pid) as f:
            if f.read().rpartition(") ")[2][0] == "T":  # otherwise the signal could disturb the leak checker, which stops threads
                p.send_signal(signal.SIGCONT)
    for p in processes:
        try:
            p.wait(STOP_S)
        except subprocess.TimeoutExpired:
            _found.append("%s (process %d) ignored SIGTERM:\n%s" % (p.title, p.pid, p.kept_log.text()[-1500:]))
            p.kill()
            p.wait()


def watch():
    global _reports
    if _reports is None:
        fd = ctypes.CDLL(None).memfd_create(b"reports", 0)  # conda-forge's Python lacks os.memfd_create
        os.set_inheritable(fd, False)
        os.ftruncate(fd, REPORTS_BYTES)
        _reports = mmap.mmap(fd, REPORTS_BYTES)
        os.environ["TEST_REPORTS"] = "/proc/%d/fd/%d" % (os.getpid(), fd)
        subprocess.Popen = Process


def _collect(ended):
    for p in ended:
        _watched.remove(p)
        _found.extend(filter(None, [p.problem()]))
        if p.kept_log.file:
            _logs.append((p.pid, p.kept_log))
        p.kept_log = Log(None, p.title)


def problems():
    """Returns the problems since the last call. A case that plants a bug calls this itself, and checks the result."""
    global _reports_read
    with _lock:
        _collect([p for p in _watched if not p.running()])
        written = int.from_bytes(_reports[:8], "little")
        text = _reports[8 + _reports_read:8 + written].decode(errors="replace")
        if bug_in(text):
            _found.append("a sanitizer reported:\n" + bug_in(text))
        elif written > max(_reports_read, REPORTS_BYTES - 8):
            _found.append("the sanitizers have reported more than can be kept")
        _reports_read = written
        found = _found[:]
        del _found[:len(found)]
        return found


def release_logs(folder=None):
    """Forgets the logs of the processes that have ended. With a folder, it first saves them there, with those of the running ones."""
    global _reports_released
    with _lock:
        if folder and _reports_released < _reports_read:
            os.makedirs(folder, exist_ok=True)
            with open(folder + "/sanitizers.log", "wb") as f:
                f.write(_reports[8 + _reports_released:8 + _reports_read])
        _reports_released = _reports_read
        for pid, log in [*_logs, *((p.pid, p.kept_log) for p in _watched if p.kept_log.file)] if folder else ():
            os.makedirs(folder, exist_ok=True)
            with open("%s/%s-%d.log" % (folder, re.sub(r"\W+", "-", log.title)[:60], pid), "w") as f:
                f.write(log.text())
        _logs.clear()


def kill_survivors():
    """Their files may be gone already, so they cannot be expected to stop cleanly."""
    finish(*[p for p in _watched if p.running()], abruptly=True)
