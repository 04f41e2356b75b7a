"""Earlier releases, built from their commits."""
import os
import shutil

import install
from broker import ROOT, sh

COMMITS = {"0.5.0": "ec2693ecd34a99840641f2012094ecb1d9c408de", "0.6.0": "8a4fb5cbff48493fa08679b47881a6527ad7958f"}
LAST = "0.6.0"
# Optimizing takes longer than the tests, and a newer compiler's warnings cannot be mended in a release.
FLAGS = "CFLAGS_release=-O0", "WARN=-w"


def program(version=LAST):
    """Returns the path of its `moldau`."""
    commit = COMMITS[version]

    def build(d):
        found = sh("git", "-C", ROOT, "cat-file", "-e", commit + "^{commit}", check=False)
        assert found.returncode == 0, "release %s is built from commit %s, which this tree lacks: " \
            "use a full clone, or run `git fetch --unshallow`" % (version, commit[:7])
        sh("bash", "-eo", "pipefail", "-c", 'git -C "$0" archive --prefix=tree/ "$1" | tar -xC "$2"', ROOT, commit, d)
        sh("make", "-s", "-j%d" % os.cpu_count(), "-C", d + "/tree", "V=release", *FLAGS, env={"MAKEFLAGS": "", "MOLDAU_COVERAGE": ""}, timeout=1800)
        for name in "moldau", "moldau-tools":
            shutil.move(d + "/tree/build/" + name, d)
        shutil.rmtree(d + "/tree")
    return install.once("release-" + version, commit + repr(FLAGS), build) + "/moldau"
