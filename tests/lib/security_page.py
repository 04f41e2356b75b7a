"""docs/SECURITY.md and its two companions as a reader uses them: certificates, server.properties, the clients' lines. Ports are free ones, and
what the page has in /etc, /var and `build/` lies in a folder of its own."""
import os
import re
from pathlib import Path

from broker import MOLDAU, ROOT, SCRIPTS, Broker, equal, free_port, sh

PERMISSIONS = ROOT + "/docs/PERMISSIONS.md"
PAGES = ROOT + "/docs/SECURITY.md", ROOT + "/docs/CLIENT-SECURITY.md", PERMISSIONS
PORTS = "9092", "9094", "9096", "9098"
KEYS = {"AWS_ACCESS_KEY_ID": "AKIDEXAMPLE", "AWS_SECRET_ACCESS_KEY": "wJalrXUtnFEMIK7MDENGbPxRfiCYEXAMPLEKEY", "AWS_REGION": "ap-northeast-1",
        "AWS_DEFAULT_REGION": "ap-northeast-1"}


def text():
    return "".join(Path(page).read_text(encoding="utf-8") for page in PAGES)


def section(title):
    """What stands under a heading, up to the next one."""
    found = re.findall(r"(?ms)^#+ %s(?!\w)[^\n]*\n(.*?)(?=^#+ [A-Za-z]|\Z)" % re.escape(title), re.sub(r"(?m)^# (?=[A-Z_]+:)", "#_", text()))
    equal(len(found), 1, "sections called " + title)
    return found[0].replace("#_", "# ")


def pasted(title):
    """The indented blocks of a section, each as text."""
    return [re.sub(r"(?m)^    ", "", b).strip("\n") + "\n" for b in re.findall(r"(?m)(?:^    .*\n|^\n(?=    ))+", section(title)) if b.strip()]


def fenced(title, language):
    found = re.findall(r"(?ms)^```%s\n(.*?)^```" % language, section(title))
    equal(len(found), 1, "blocks of %s under %s" % (language, title))
    return found[0]


def ways(title):
    """{"TLS": (port, lines)} of a block of properties."""
    return {name: (port, lines) for name, port, lines in
            re.findall(r"(?ms)^# (\w+): localhost:(\d+)\n(.*?)(?=^# |\Z)", fenced(title, "properties"))}


class PageBroker(Broker):
    """The broker of the page in the folder d, where its clients find their files."""

    def __init__(self, d, *more, binary=None):
        self.dir = d
        self.moved = {p: str(free_port()) for p in PORTS}
        certificates, server = pasted("Configuring the broker")
        self.shell(certificates)
        self.shell(pasted("Preparing the files")[0])
        self.write("keys", pasted("AWS IAM")[0])
        self.write("alice.json", [b for b in pasted("IAM policies") if "Statement" in b][0])
        self.write("server.properties", self.here(server) + "\n".join(more))
        super().__init__(binary=binary, data=d + "/data", port=int(self.moved["9092"]))
        self.shell(pasted("Passwords")[0])

    def start(self):
        """As people do it: with the file, and no setting besides."""
        self.settings = {}
        binary, self.binary = self.binary, self.write("start", '#!/bin/sh\nexec "%s" server "%s/server.properties"\n' % (self.binary, self.dir))
        os.chmod(self.binary, 0o755)
        super().start()
        self.binary = binary

    def here(self, lines):
        lines = re.sub("|".join(PORTS), lambda m: self.moved[m[0]], lines)
        return re.sub("/etc/moldau|/var/lib/moldau|/var/log/moldau", lambda m: self.dir + ("/data" if "lib" in m[0] else ""), lines)

    def write(self, name, content):
        path = os.path.join(self.dir, name)
        with open(path, "w") as f:
            f.write(content)
        return path

    def shell(self, lines, **env):
        """Lines of the page, typed in the folder of its files."""
        path = "%s:%s:%s" % (SCRIPTS, os.path.dirname(MOLDAU), os.environ["PATH"])
        return sh("bash", "-ec", "cd '%s'\n%s" % (self.dir, self.here(lines)), env=dict(env, PATH=path))

    def admin(self, *args):
        return sh(MOLDAU, args[0], "--bootstrap-server", "127.0.0.1:" + self.moved["9092"], *args[1:])
