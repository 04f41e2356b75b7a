"""./test --repeat: new and changed cases, again and again, with pauses between their lines and beside a busy core."""
import ast
import collections
import os
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

import catalog
import explore
import jobs
from processes import ROOT
from results import file_name
from suites import last_line

LOGS = Path(ROOT, "build/test-logs/repeat")
JITTER = "0.2"
Selection = list[tuple[catalog.Test, list[str]]]  # with words of the cases' names; none stands for all cases


def git(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["git", *words], cwd=ROOT, capture_output=True, text=True)


def defined(statement: ast.stmt) -> set[str]:
    if isinstance(statement, (ast.FunctionDef, ast.ClassDef)):
        return {statement.name}
    if isinstance(statement, ast.Assign):
        return {n.id for target in statement.targets for n in ast.walk(target) if isinstance(n, ast.Name)}
    return set()


def used(statement: ast.stmt) -> set[str]:
    return {n.id for n in ast.walk(statement) if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Load)}


def changed_cases(old: str, new: str) -> list[str] | None:
    """Returns the cases that differ, or that use a definition of their file that does. None means that the change can concern any case."""
    before = {ast.dump(s) for s in ast.parse(old).body}
    body = [s for s in ast.parse(new).body if not isinstance(s, (ast.Import, ast.ImportFrom)) and
            not (isinstance(s, ast.Expr) and isinstance(s.value, ast.Constant))]
    changed = [s for s in body if ast.dump(s) not in before]
    for statement in changed:  # the list grows
        changed += [s for s in body if s not in changed and used(s) & defined(statement)]

    if not all(map(defined, changed)):
        return None
    helpers = {name for s in body for name in used(s)}
    return [s.name for s in changed if isinstance(s, ast.FunctionDef) and s.decorator_list and s.name not in helpers]


def changed_since(commit: str, build: str) -> Selection:
    diff = git("diff", "--name-only", commit, "--")
    if diff.returncode:
        raise catalog.Refusal(diff.stderr.strip())
    files = {*diff.stdout.split("\n"), *git("ls-files", "--others", "--exclude-standard").stdout.split("\n")}
    selection: Selection = []
    for test in catalog.select("release", [], build):
        path = "src/%s.c" % test.name.split()[1] if test.unit else os.path.relpath(test.program, ROOT)
        if path in files:
            cases = None if test.unit else changed_cases(git("show", f"{commit}:{path}").stdout, Path(ROOT, path).read_text())
            if cases != []:
                selection.append((test, cases or []))
    return selection


def named(names: list[str], build: str) -> Selection:
    """A test's whole name selects no other, since the words are those of its cases."""
    selection: Selection = []
    for name, *words in (n.split(":") for n in names):
        tests = catalog.select(None, [name], build)
        selection += [(test, words) for test in [t for t in tests if t.name.split()[0] == name] or tests]
    return selection


def run_once(test: catalog.Test, words: list[str], folder: Path) -> list[dict[str, str]]:
    folder.mkdir(parents=True)
    job = jobs.Run(test, "release", folder, words=[] if "order" in test.needs else words, TEST_JITTER=os.environ.get("TEST_JITTER", JITTER))
    try:
        while not job.ended():
            time.sleep(0.05)
    finally:
        jobs.interrupt([job])
    cases: list[dict[str, str]] = job.result()["cases"]
    return cases


def repeat(test: catalog.Test, words: list[str], times: int, counts: collections.Counter[str]) -> None:
    logs, failures = LOGS / file_name(test.name), 0
    for run in range(1, times + 1):
        folder = logs / "-".join([*words[:1], str(run)])
        shutil.rmtree(folder, ignore_errors=True)
        cases = run_once(test, words, folder)
        counts.update(c["state"] for c in cases)
        if any(c["state"] == "failed" for c in cases):
            failures += 1
            print("FAIL %s in run %d, kept in %s" % (test.name, run, folder.relative_to(ROOT)))
            jobs.print_unpassed(cases)
        else:
            shutil.rmtree(folder)
    print("%s %s: %d of %d runs failed" % ("FAIL" if failures else "ok  ", " ".join([test.name, *words]), failures, times))


def main(selection: Selection, times: int) -> int:
    """Returns the exit code. The last line counts each run of each case."""
    counts: collections.Counter[str] = collections.Counter()
    with tempfile.TemporaryDirectory() as scratch:
        busy = []
        try:
            explore.build_for([test for test, _ in selection], Path(scratch))
            # It also ends if the runner is killed.
            busy.append(jobs.Job(["sh", "-c", "while kill -0 %d; do :; done" % os.getpid()], Path(scratch, "busy.log"), 0))
            for test, words in selection:
                repeat(test, words, times, counts)
        except KeyboardInterrupt:
            print("FAIL the repetition was interrupted")
            counts["failed"] += 1
        finally:
            for job in busy:
                job.clean_up()
    print(last_line(**counts))
    return 1 if counts["failed"] else 0
