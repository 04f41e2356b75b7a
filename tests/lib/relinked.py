"""Links the objects of `make V=tsan server` anew, with another runtime or with a planted bug."""
from pathlib import Path

from broker import ROOT, equal, sh
from suites import TIER

BUILD = ROOT + "/build/tsan"


def server(folder, runtime, bug=None):
    """Returns the path of the new server. `runtime` lists arguments of the linker. `bug` is (source, text, replacement): the
    changed copy of the source stands in front of the archive, which then does not supply its own."""
    assert TIER == "release", "only the release tier builds V=tsan"
    planted = []
    if bug:
        source, old, new = bug
        text = Path(ROOT, source).read_text()
        equal(text.count(old), 1, "the places for the bug in " + source)
        Path(folder, "planted.c").write_text(text.replace(old, new))
        planted = [folder + "/planted.o"]
        includes = ["-I%s/src/%s" % (ROOT, place) for place in ("", "io", "kafka", "broker/core", "broker/node")] + ["-I%s/gen" % BUILD]
        sh("cc", "-std=c2x", "-Og", "-g1", "-fsanitize=thread", "-D_GNU_SOURCE", "-DMOLDAU_VERIFY", *includes,
           "-c", folder + "/planted.c", "-o", *planted)
    sh("cc", "-pthread", "-o", folder + "/moldau", *runtime, *planted, BUILD + "/o/src/main.o", BUILD + "/libmoldau.a",
       "-lzstd", "-llz4", "-lz", "-lsnappy", "-ljansson", "-lpcre2-8", "-lexpat")
    return folder + "/moldau"
