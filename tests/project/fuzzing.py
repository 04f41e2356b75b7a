"""Runs or replays the libFuzzer targets, one case each. An input that fails is kept in failing-seeds/inputs/TARGET, and every later run begins with
it. Once its bug is fixed, it belongs in tests/seeds/TARGET. With SEED, a fuzzer goes on from the corpus that earlier such runs have left."""
import functools
import glob
import os
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
import install
from broker import ROOT, Suite, sh
from suites import chosen_seed

CRASHES = ROOT + "/failing-seeds/inputs"
KEPT = install.CACHE + "/fuzz-corpus"
KEPT_INPUTS_MAX = 5000  # a larger corpus is reduced to the inputs that add coverage
suite = Suite()


def libfuzzer(program, *args):
    """Returns the last line of the log."""
    name = os.path.basename(program)
    with open(f"{suite.logs}/{name}.log", "w+", errors="replace") as log:
        code = subprocess.call([program, "-max_len=4096", "-timeout=10", "-rss_limit_mb=1024", f"-artifact_prefix={CRASHES}/{name}/", *args],
                               stdout=log, stderr=log, cwd=ROOT)
        log.seek(0)
        lines = log.read().splitlines()
    findings = [line for line in lines if any(word in line for word in ("ERROR:", "runtime error", "assertion", "SUMMARY", "Test unit"))]
    assert code == 0, "\n".join([f"exit code {code}; see {log.name}", *findings[-6:]])
    return lines[-1]


def seed_folders(name, generated):
    return list(filter(os.path.isdir, (f"{CRASHES}/{name}", f"{generated}/{name}", f"{ROOT}/tests/seeds/{name}")))


def replay(target, generated):
    name = os.path.basename(target)
    inputs = [path for folder in seed_folders(name, generated) for path in sorted(glob.glob(folder + "/*"))]
    sh(ROOT + "/build/asan/tests/project/replay", name, *inputs)
    print(len(inputs), "inputs", flush=True)


def fuzz(target, generated):
    program, name, keep = ROOT + "/build/fuzz/fuzz/" + target, os.path.basename(target), "SEED" in os.environ
    seconds = int(os.environ.get("FUZZ_S", 5 if keep else 30))  # An exploration comes back for more.
    corpus = f"{KEPT}/{name}" if keep else f"{generated}/{name}.new"
    os.makedirs(corpus, exist_ok=True)
    os.makedirs(f"{CRASHES}/{name}", exist_ok=True)
    print(libfuzzer(program, f"-seed={chosen_seed(1)}", f"-max_total_time={seconds}", corpus, *seed_folders(name, generated)), flush=True)
    if keep and len(os.listdir(corpus)) > KEPT_INPUTS_MAX:
        os.makedirs(corpus + ".reduced", exist_ok=True)
        libfuzzer(program, "-merge=1", corpus + ".reduced", corpus)
        shutil.rmtree(corpus)
        os.rename(corpus + ".reduced", corpus)


def main(run):
    """Adds a case that calls run(target, folder of generated seeds) for each target."""
    os.makedirs(suite.logs, exist_ok=True)
    with tempfile.TemporaryDirectory() as generated:
        sh(ROOT + "/build/asan/tests/broker/codec/seeds", generated)
        for source in sorted(glob.glob(ROOT + "/src/**/*_fuzz.c", recursive=True)):
            target = os.path.relpath(source, ROOT + "/src").removesuffix(".c")
            suite.add(os.path.basename(target), functools.partial(run, target, generated))
        suite.main()
