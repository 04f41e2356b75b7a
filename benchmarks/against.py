"""./bench --against COMMIT: this tree's cases and load generators, with its own build and that of another commit in turn."""
# The helpers in tests/lib have no annotations.
# mypy: disable-error-code="import-not-found, import-untyped"
import itertools
import json
import os
import subprocess
import sys
import tempfile
from typing import Any

import rounds
from broker import MOLDAU, ROOT
from options import QUICK, SCALE

orders = itertools.cycle([("other", "moldau"), ("moldau", "other")])  # the second run inherits the first one's dirty pages


def build(commit: str) -> str:
    """Returns the path of that commit's program."""
    found = subprocess.run(["git", "-C", ROOT, "rev-parse", "--verify", "--quiet", commit + "^{commit}"], stdout=subprocess.PIPE, text=True)
    if found.returncode:
        raise SystemExit(f"{commit} is not a commit of this repository")
    name = found.stdout.strip()
    tree = f"{ROOT}/build/against/{name}"
    os.makedirs(tree, exist_ok=True)
    subprocess.run(["tar", "-xC", tree], input=subprocess.check_output(["git", "-C", ROOT, "archive", name]), check=True)
    subprocess.run(["make", "-s", f"-j{os.cpu_count()}", "-C", tree], stdout=subprocess.DEVNULL, check=True)
    return tree + "/build/moldau"


def measure(case: str, program: str) -> Any:
    with tempfile.NamedTemporaryFile("r") as figures:
        command = [sys.executable, ROOT + "/benchmarks/bench.py", case, "--no-kafka", "--rounds=1", f"--scale={SCALE}", "--json", figures.name]
        subprocess.run(command + ["--quick"] * QUICK, env={**os.environ, "MOLDAU": program}, stdout=subprocess.DEVNULL, check=True)
        return json.load(figures)


def compare(case: str, other: str) -> None:
    """Runs one round."""
    got = {name: measure(case, other if name == "other" else MOLDAU) for name in next(orders)}
    for title, rows in got["moldau"].items():
        rounds.table(title, [(label, {name: tables.get(title, {}).get(label, [{}])[0].get("moldau") for name, tables in got.items()})
                             for label in rows])
