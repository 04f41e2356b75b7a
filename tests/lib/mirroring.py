"""A mirror named old, as `moldau mirror` shows it. Standard library only."""
import json
import os
import re

from broker import MOLDAU, ROOT, sh, until


class Mirror:
    def __init__(self, bootstrap, *options, name="old"):
        self.options = ["--bootstrap-server", bootstrap, "--name", name, *options]

    def __call__(self, *more, **how):
        return sh(MOLDAU, "mirror", *self.options, *more, **how)

    def create(self, source, *more):
        return self("--create", "--source", source, "--refresh-ms", "200", *more)

    def state(self):
        p = self("--describe", "--output", "json", check=False)
        return json.loads(p.stdout)["mirrors"][0] if p.returncode == 0 else {"topics": [], "problems": [], "notes": [], "lag": None}

    def ends(self, topic):
        return [p["log_end_offset"] for t in self.state()["topics"] if t["name"] == topic for p in t["partitions"]]

    def reaches(self, topic, *ends):
        until("%s to end at %s" % (topic, ends), lambda: self.ends(topic) == list(ends))

    def says(self, kind, words):
        """Waits for one of the problems or notes."""
        until(words, lambda: any(words in line for line in self.state()[kind]))

    def fails(self, *more):
        p = self(*more, check=False)
        assert p.returncode == 1, (p.returncode, p.stdout, p.stderr)
        return p.stdout + p.stderr


def page_steps(title):
    """The indented blocks of a section of docs/MIRRORING.md."""
    with open(ROOT + "/docs/MIRRORING.md") as f:
        section = f.read().split("\n## %s\n" % title)[1].split("\n## ")[0]
    return re.findall(r"(?m)(?:^    .*\n)+", section)


def perform(step, old, new, folder, prelude=""):
    return sh("bash", "-e", stdin="cd %s\n%s\n%s" % (folder, prelude, step), env={"OLD": old, "NEW": new, "PATH": os.path.dirname(os.path.abspath(MOLDAU)) + ":" + os.environ["PATH"]})
