"""The tests, what they declare, and which of them a command line selects."""
import dataclasses
import glob
import itertools
import os
import re
from pathlib import Path

from suites import BUILDS, TIERS
from processes import ROOT

NEEDS = {"background", "disk", "early start", "extras", "order", "pieces"}
# The groups of tools/setup.sh that a test can declare, each with programs that a test cannot run unless it does.
PROGRAMS = {"reference": "java javac mvn keytool", "go": "go", "node": "node npm", "browser": "chromium", "kerberos": "krb5kdc kdb5_util kinit",
            "containers": "podman debootstrap docker-compose", "networks": "nft", "shells": "zsh fish groff", "system": "systemd-analyze strace",
            "clang": "clang-22", "checks": "clang-tidy-22 shellcheck"}
RELEASE_VARIANTS = {"tsan", "fuzz"}  # only cases of the release tier may use them
# The packaged programs are the hardened objects, linked with other libraries and in another way. These subjects depend on that.
LINKED_FOLDERS = "listen/", "security/"
LINKED_SUBJECTS = re.compile(r"(?<![a-z])(ssl|tls|sasl|scram|kerberos|oauth|iam|s3|signed|credentials|logins?|utf-?(16|32)|latin-?1|iso-?8859|cp125|windows-125|encodings?(?!=)|"
                             r"identities|production)(?![a-z])|--msk|connect-standalone|[\"']listen[\"']|moldau listen", re.I)


class Refusal(Exception):
    """The run cannot begin."""


@dataclasses.dataclass
class Test:
    name: str
    folder: str
    program: str
    tier: str = ""  # the first one that has any of its cases
    builds: dict[str, set[str]] = dataclasses.field(default_factory=dict)  # the targets for each variant
    installs: set[str] = dataclasses.field(default_factory=set)
    needs: set[str] = dataclasses.field(default_factory=set)
    partly_quick: bool = False
    generators: list[str] = dataclasses.field(default_factory=list)  # words in the names of the cases that take a seed, or "all"
    build: str = "asan"  # the one under test
    sample: str = "quick"  # the cases that a whole tier repeats on the hardened build
    packaged: str = "sample"  # those that the release tier repeats on the packaged programs
    sampled: bool = False  # this run has only the sample
    words: str = ""  # this run has only the cases with one of them in their names

    def on(self, build, sampled=False, words=""):
        """Returns the test with this build in the place of V=tested."""
        builds, chosen = dict(self.builds), BUILDS[build]
        if targets := [target.replace("BUILD/", chosen.folder + "/") for target in builds.pop("tested", ())]:
            builds[chosen.variant] = {*builds.get(chosen.variant, ()), *targets, *chosen.targets}
        return dataclasses.replace(self, name=self.name + (" on " + build) * (build != "asan"), builds=builds, build=build, sampled=sampled,
                                   words=self.sample if sampled else words)

    @property
    def unit(self):
        return self.name.startswith("unit ")

    @property
    def long(self):
        return self.name.startswith("long-")

    def timeout_s(self, tier):
        return 600 if self.unit else 4 * 3600 if tier == "release" else 4800 if "background" in self.needs else 1800


def declared(path):
    test = Test(os.path.basename(path), path.split("/")[-2] + "/", path)
    with open(path) as f:
        text = f.read()
    if test.folder in LINKED_FOLDERS or LINKED_SUBJECTS.search(text):
        test.packaged = "all"
    for line in itertools.takewhile(lambda x: re.match(r"#!|# [a-z]+: ", x), text.split("\n")):
        kind, _, value = line.partition(": ")
        words = value.split()
        if kind == "# make":
            test.builds.setdefault(words.pop(0)[2:] if value.startswith("V=") else "release", set()).update(words)
        elif kind == "# install" and set(words) <= set(PROGRAMS):
            test.installs.update(words)
        elif kind == "# needs" and set(value.split(", ")) <= NEEDS:
            test.needs.update(value.split(", "))
        elif kind == "# sample":
            test.sample = value
        elif kind == "# packaged":
            test.packaged = value
        elif kind == "# explore":
            test.generators += words
        elif kind == "# tier" and value in TIERS:
            test.tier = value
        elif not kind.startswith("#!"):
            raise Refusal("%s has an unknown declaration: %s" % (test.name, line))
    if not test.tier or test.long and test.tier != "release":
        raise Refusal("%s must declare its tier, which for a long- test is release" % test.name)
    others = re.findall(r'suite\.(?:assign\(")?(quick|ci)\b', text)
    test.partly_quick = test.tier != "quick" and "quick" in others
    test.tier = min([test.tier, *others], key=TIERS.index)
    return test


def unit_test(path):
    program, seeded = "build/asan/unit/" + path, "test_seed(" in Path(ROOT, "src", path + ".c").read_text()
    return Test("unit " + path, "", ROOT + "/" + program, "quick", {"asan": {program}}, set(), {"disk"}, generators=["all"] * seeded)


def all_tests():
    units = sorted(f[:-2] for f in glob.glob("**/*_test.c", root_dir=ROOT + "/src", recursive=True))
    return [*map(unit_test, units), *map(declared, sorted(glob.glob(ROOT + "/tests/*/*.test"), key=os.path.basename))]


def repeats(tests, tier):
    """Returns the runs of a whole tier on the programs that users get."""
    tests = [t for t in tests if "tested" in t.builds]
    sampled = [t for t in tests if t.tier != "release" and t.sample != "none" and tier != "quick"]
    runs = [t.on("hardened", sampled=True) for t in sampled]
    if tier == "release":
        runs += [t.on("packaged", sampled=True) for t in sampled if t.packaged == "sample"]
        runs += [t.on("packaged", words=t.packaged * (t.packaged != "all")) for t in tests if t.packaged != "sample"]
    return runs


def part_of(tests: list[Test], part: int, parts: int) -> list[Test]:
    """Deals the tests out like cards, the longest kinds first, so that the parts take about the same time."""
    return sorted(tests, key=lambda t: (not t.long, "pieces" not in t.needs, "early start" not in t.needs, t.build, t.name))[part - 1::parts]


def select(tier, names, build):
    """Without a tier, names select from all tiers, but long- tests only if the name begins with "long"."""
    def named(test, name):
        return (name in test.name or name == test.folder) and (not test.long or tier == "release" or name.startswith("long"))
    every = all_tests()
    for before, test in zip(every, every[1:], strict=False):
        if before.name == test.name:
            raise Refusal("several tests are called " + test.name)
    tests = [t for t in every if TIERS.index(t.tier) <= TIERS.index(tier or "release") and (build in (None, "asan") or "tested" in t.builds)]
    for name in names:
        if not any(named(t, name) for t in tests):
            near = [t.name for t in every if name in t.name]
            raise Refusal("%s selects no test; %s" % (name, "try ./test " + near[0] if near else "./test --list prints their names"))
    for test in tests if tier == "ci" else ():
        test.builds = {variant: targets for variant, targets in test.builds.items() if variant not in RELEASE_VARIANTS}
    for test in tests if tier == "quick" else ():
        test.builds = {variant: targets for variant, targets in test.builds.items() if variant in ("asan", "tested")}
        test.installs = set() if test.partly_quick else test.installs - {"reference"}
    tests = [t for t in tests if not names or any(named(t, n) for n in names)]
    return [t.on(build or "asan") for t in tests] + ([] if names or build else repeats(tests, tier))
