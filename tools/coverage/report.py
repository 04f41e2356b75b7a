"""make coverage [TESTS="NAME..."]: runs the tests in a copy of the tree that is built for gcov, and reports what they executed.

Prints a figure for each place of src/, and writes the functions and lines that never ran to build/coverage/*.txt."""

import collections
import fcntl
import itertools
import json
import os
import shutil
import subprocess
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
OUT = ROOT / "build/coverage"
TREE = OUT / "tree"
LOCK = TREE / "build/coverage.lock"
DUMPERS_WAIT_S = 120


@dataclass
class Source:
    """Whether each line and each function has run."""

    lines: dict[int, bool] = field(default_factory=dict)
    functions: dict[tuple[int, str], bool] = field(default_factory=dict)


def tree_update() -> None:
    """Tests name programs by their paths under build/, so they need a tree of their own. Its objects are kept."""
    listed = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=ROOT, text=True)
    (TREE / "build").mkdir(parents=True, exist_ok=True)
    for old in TREE.iterdir():
        if old.name != "build":
            shutil.rmtree(old) if old.is_dir() else old.unlink()
    for name in listed.split("\0"):
        if name and os.path.lexists(ROOT / name):
            (TREE / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(ROOT / name, TREE / name, follow_symlinks=False)
    for variant in "asan", "verify":
        if not (TREE / "build" / variant).is_symlink():
            (TREE / "build" / variant).symlink_to(".")
    for counts in (TREE / "build/o").rglob("*.gcda"):
        counts.unlink()
    LOCK.touch()


def dumpers_wait() -> None:
    end = time.monotonic() + DUMPERS_WAIT_S
    with LOCK.open() as lock:
        while time.monotonic() < end:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                return
            except BlockingIOError:
                time.sleep(0.1)
    print("coverage: a program of the tests still runs, and is not counted", file=sys.stderr)


def is_product(path: str) -> bool:
    return path.startswith("src/") and "_test" not in path and not path.endswith(("_fuzz.c", "/test.h"))


def sources_read() -> dict[str, Source]:
    """Code in a header counts as run if it ran in any file."""
    sources: dict[str, Source] = collections.defaultdict(Source)
    notes = [n for n in (TREE / "build/o").rglob("*.gcno") if (TREE / n.relative_to(TREE / "build/o")).with_suffix(".c").exists()]
    for at in range(0, len(notes), 50):
        gcov = subprocess.run(["gcov", "--json-format", "--stdout", *notes[at : at + 50]], cwd=TREE, capture_output=True, text=True, check=False)
        if gcov.returncode:
            sys.exit(gcov.stderr)
        for file in (f for line in gcov.stdout.splitlines() for f in json.loads(line)["files"] if is_product(f["file"])):
            source = sources[file["file"]]
            for line in file["lines"]:
                source.lines[line["line_number"]] = source.lines.get(line["line_number"], False) or line["count"] > 0
            for function in file["functions"]:
                key = function["start_line"], function["name"]
                source.functions[key] = source.functions.get(key, False) or function["execution_count"] > 0
    return dict(sorted(sources.items()))


def gaps(source: Source) -> list[str]:
    """Runs of lines that never ran, such as "10-14"."""
    runs = [list(run) for ran, run in itertools.groupby(sorted(source.lines), source.lines.get) if not ran]
    return [f"{run[0]}-{run[-1]}" if len(run) > 1 else str(run[0]) for run in runs]


def row(name: str, sources: list[Source]) -> str:
    lines = [ran for s in sources for ran in s.lines.values()]
    functions = [ran for s in sources for ran in s.functions.values()]
    return f"| {name} | {len(lines):,} | {100 * sum(lines) / max(len(lines), 1):.1f} % | {functions.count(False):,} of {len(functions):,} |"


def report(sources: dict[str, Source]) -> None:
    (OUT / "lines.txt").write_text("".join(f"{path}:{gap}\n" for path, s in sources.items() for gap in gaps(s)))
    (OUT / "functions.txt").write_text(
        "".join(f"{path}:{line}: {name}\n" for path, s in sources.items() for (line, name), ran in sorted(s.functions.items()) if not ran)
    )
    places = collections.defaultdict(list)
    for path, source in sources.items():
        places[path.split("/")[1] if path.count("/") > 1 else "main"].append(source)
    print("| Place | Lines | Executed | Functions that never ran |\n|---|---|---|---|")
    for place, members in places.items():
        print(row(place, members))
    print(row("all", list(sources.values())))
    print("\nbuild/coverage/functions.txt and lines.txt list what never ran.")


def main() -> None:
    tree_update()
    env = {k: v for k, v in os.environ.items() if k not in ("MAKEFLAGS", "MFLAGS", "MAKELEVEL", "MOLDAU")}
    code = subprocess.run(["./test", "--build", "asan", *sys.argv[1:]], cwd=TREE, env={**env, "MOLDAU_COVERAGE": "1"}, check=False).returncode
    dumpers_wait()
    if not any((TREE / "build/o").rglob("*.gcda")):
        sys.exit("coverage: no program has run")
    report(sources_read())
    if code:
        sys.exit("coverage: some tests failed, so the figures may be too low")


if __name__ == "__main__":
    main()
