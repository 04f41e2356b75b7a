"""Examples from the manual, for tests that run them as printed."""
import re

from broker import ROOT


def block(page, part):
    """The text of the one fenced block of a page under docs/ that contains this part."""
    with open(ROOT + "/docs/" + page) as f:
        found = [b for b in re.findall(r"(?ms)^```\w*\n(.*?)^```", f.read()) if part in b]
    assert len(found) == 1, (page, part, found)
    return found[0]
