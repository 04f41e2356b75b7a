#!/usr/bin/env python3
"""Draws docs/experiments.svg: what became of 1,000 records in topics of 1, 5, 10 and 100 partitions.

  build/moldau experiment run Topic_from_java Topic_P5 Topic_P10 Topic_P100 --json | tools/experiment_chart.py > docs/experiments.svg"""
import json
import sys

WIDTH, LEFT, BAR, GAP = 720, 210, 18, 10
KINDS = (("once", "#2b7a4b"), ("repeated", "#d07a1f"), ("never", "#b3261e"))


def main():
    runs = [r for r in map(json.loads, sys.stdin) if r["reset"] == "earliest" and r["scale_to"] == 8]
    out, y = [], 58
    for r in runs:
        p = r["phases"][0]
        parts = "%d partition%s, %s" % (r["partitions"], "s" * (r["partitions"] > 1), r["consumers"])
        out.append('<text x="%d" y="%d" text-anchor="end">%s</text>' % (LEFT - 10, y + 14, parts))
        x = LEFT
        for kind, color in KINDS:
            w = p[kind] * 400 / p["sent"]
            if w:
                out.append('<rect x="%.1f" y="%d" width="%.1f" height="%d" fill="%s"><title>%d %s</title></rect>' % (x, y, w, BAR, color, p[kind], kind))
            x += w
        minutes = (p["end_ms"] - p["begin_ms"]) / 60000
        out.append('<text x="%d" y="%d">%s</text>' % (LEFT + 410, y + 14, "done in %.0f min" % minutes if p["once"] == p["sent"] else "never done"))
        y += BAR + (GAP if r["consumers"] == "moldau" else 3)
    keys = "".join('<rect x="%d" y="30" width="12" height="12" fill="%s"/><text x="%d" y="41">%s</text>' % (LEFT + 110 * i, c, LEFT + 16 + 110 * i, k)
                   for i, (k, c) in enumerate(KINDS))
    print('<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="system-ui,sans-serif" font-size="13" fill="#55606e">'
          '<rect width="100%%" height="100%%" fill="#fff"/><text x="%d" y="18" font-weight="600" fill="#1c2430">'
          "1,000 records of 0 to 10 seconds of work, up to 8 consumers</text>%s%s</svg>" % (WIDTH, y + 4, LEFT, keys, "".join(out)))


main()
