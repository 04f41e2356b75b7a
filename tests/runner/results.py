"""The saved results of a run. Each selection of tests has a folder of its own, so a short run does not disturb an interrupted long one."""
import collections
import fcntl
import hashlib
import json
import re
import shutil
import subprocess
import tempfile
from pathlib import Path
from xml.etree import ElementTree

from catalog import Refusal
from processes import ROOT

FOLDER = Path(ROOT, "build/test-results")
LOGS = Path(ROOT, "build/test-logs")
NOT_XML = re.compile("[^\t\n\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")


def load(path, default):
    try:
        return json.loads(path.read_text())
    except (OSError, ValueError):
        return default


def replace(path, text):
    temporary = path.with_name(path.name + ".tmp")
    temporary.write_text(text)
    temporary.replace(path)


def last_selection():
    selection = load(FOLDER / "last.json", None)
    if not selection:
        raise Refusal("no earlier run is saved")
    return [*selection, None][:4]


def file_name(name):
    return re.sub(r"[ /]", "-", name)


def reported_cases(folder):
    """Returns the cases in the folder of one attempt at a test. A line without its end is from a test that was killed."""
    path = folder / "cases.jsonl"
    return [json.loads(line) for line in path.read_text().split("\n")[:-1]] if path.exists() else []


def sources_digest():
    script = "git rev-parse HEAD; git diff HEAD; git ls-files -z --others --exclude-standard --exclude='/*.log' --exclude='/*.txt' --exclude='/*.out' | xargs -0r cksum"
    return hashlib.sha256(subprocess.run(["sh", "-c", script], cwd=ROOT, capture_output=True).stdout).hexdigest()


class Results:
    """self.tests maps the name of each finished test to {"cases": [...], "seconds": ..., "cpu_seconds": ..., "sources": ...}."""

    def __init__(self, tier, names, build, part, continued, selected):
        self.selected = selected
        digest = hashlib.sha256(repr([sorted(names), build]).encode()).hexdigest()[:8]
        self.folder = FOLDER / ("%s-%s" % (tier or "named", digest) if names or build else "%s-%d-of-%d" % (tier, *part) if part else tier)
        if continued and not self.folder.is_dir():
            raise Refusal("no earlier run of these tests is saved")
        FOLDER.mkdir(parents=True, exist_ok=True)
        self.lock = open(self.folder.with_suffix(".lock"), "w")
        try:
            fcntl.flock(self.lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Refusal("these tests are already running") from None
        if not continued:
            shutil.rmtree(self.folder, ignore_errors=True)
            self.folder.mkdir()
        replace(FOLDER / "last.json", json.dumps([tier, names, build, part]))
        self.tests, self.sources = load(self.folder / "results.json", {}), sources_digest()
        self.pieces = load(self.folder / "pieces.json", {})  # of interrupted tests: {"cases": [...], "sources": ...}
        self.durations = FOLDER / ("seconds-%s.json" % (tier or "release"))
        self.seconds = load(self.durations, {})

    def attempt(self, test):
        """Returns a new folder for the output and the logs of a test. It stays unless the test passes, so no later run erases a failure."""
        parent = LOGS / file_name(test.name)
        parent.mkdir(parents=True, exist_ok=True)
        return Path(tempfile.mkdtemp(prefix=self.sources[:12] + "-", dir=parent))

    def conclude(self, test, attempt):
        shutil.copy(attempt / "output.log", self.folder / (file_name(test.name) + ".log"))
        if not self.failures(test.name):
            shutil.rmtree(attempt)

    def keep_piece(self, name, cases):
        """Saves the cases that an interrupted test has passed. A failure outside the cases, named in parentheses, may be that of any."""
        sound = not any(c["name"].startswith("(") for c in cases)
        self.pieces[name] = {"cases": [c for c in cases if sound and c["state"] == "passed"], "sources": self.sources}
        replace(self.folder / "pieces.json", json.dumps(self.pieces))

    def piece(self, name):
        """Returns the saved cases of an interrupted test, if the sources are still the same."""
        piece = self.pieces.get(name)
        return piece["cases"] if piece and piece["sources"] == self.sources else []

    def has_ever_failed(self, name):
        return any(c["state"] == "failed" for attempt in (LOGS / file_name(name)).glob("*") if attempt.is_dir() for c in reported_cases(attempt))

    def repetitions(self, name):
        """Returns (case, folder) for each failure of these same sources, in any run, of a case that has now passed."""
        passed = {c["name"] for c in self.tests.get(name, {"cases": []})["cases"] if c["state"] == "passed"}
        whole = passed and not self.failures(name)
        return [(c["name"], attempt) for attempt in sorted((LOGS / file_name(name)).glob(self.sources[:12] + "-*")) for c in reported_cases(attempt)
                if c["state"] == "failed" and (whole if c["name"].startswith("(") else c["name"] in passed)]

    def failed_cases(self, name):
        return [c for c in self.tests.get(name, {"cases": []})["cases"] if c["state"] == "failed"]

    def failures(self, name):
        return [c["name"] for c in self.failed_cases(name)]

    def counts(self, names):
        return collections.Counter(c["state"] for n in names if n in self.tests for c in self.tests[n]["cases"])

    def forget_unproven(self, may_skip):
        """Drops the results that other sources gave, and those with a skipped case unless the test may skip."""
        self.tests = {name: r for name, r in self.tests.items()
                      if r["sources"] == self.sources and (name in may_skip or not self.counts([name])["skipped"])}

    def add(self, test, result, repeated):
        """repeated names the cases that ran, if only some did. The others keep their results."""
        result["sources"] = self.sources
        if repeated:
            earlier, reported = self.tests[test.name], {c["name"] for c in result["cases"]}
            result = dict(earlier, cases=[c for c in earlier["cases"] if c["name"] not in reported] + result["cases"])
            if earlier["sources"] != self.sources:
                result["sources"] = "mixed"
        self.tests[test.name] = result
        if self.pieces.pop(test.name, None):
            replace(self.folder / "pieces.json", json.dumps(self.pieces))
        if not self.failures(test.name):
            self.seconds[test.name] = result["seconds"]
        replace(self.folder / "results.json", json.dumps(self.tests))
        replace(self.durations, json.dumps(self.seconds))
        replace(self.folder / "junit.xml", self.junit())

    def junit(self):
        def totals(names):
            counts = self.counts(names)
            return {"tests": str(sum(counts.values())), "failures": str(counts["failed"]), "errors": "0", "skipped": str(counts["skipped"])}
        root = ElementTree.Element("testsuites", totals(self.tests))
        for name, result in sorted(self.tests.items()):
            suite = ElementTree.SubElement(root, "testsuite", totals([name]), name=name, time=str(result["seconds"]))
            if repeated := ["passed only on repetition: " + case for case, _ in self.repetitions(name)]:
                ElementTree.SubElement(suite, "system-err").text = "\n".join(repeated)
            for case in result["cases"]:
                element = ElementTree.SubElement(suite, "testcase", classname=name, name=case["name"], time=str(case.get("seconds", 0)))
                if case["state"] != "passed":
                    ElementTree.SubElement(element, "failure" if case["state"] == "failed" else "skipped").text = case["message"]
        if unfinished := [name for name in self.selected if name not in self.tests]:
            suite = ElementTree.SubElement(root, "testsuite", name="(run)", tests="1", failures="0", errors="1")
            ElementTree.SubElement(ElementTree.SubElement(suite, "testcase", name="(unfinished)"), "error").text = "\n".join(unfinished)
            root.attrib.update(tests=str(int(root.get("tests")) + 1), errors="1")
        return NOT_XML.sub("?", ElementTree.tostring(root, encoding="unicode")) + "\n"
