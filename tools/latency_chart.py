#!/usr/bin/env python3
"""Draws the p99 of both brokers against the rate, on logarithmic axes:

    ./bench --json curve.json curve && tools/latency_chart.py < curve.json > docs/latency.svg"""
import json
import math
import statistics
import sys

LEFT, RIGHT, TOP, BOTTOM = 60, 520, 40, 270
SYSTEMS = ("moldau", "moldau", "#0b6bcb"), ("kafka", "Apache Kafka", "#c2410c")


def text(x: float, y: float, words: str, anchor: str = "middle", color: str = "#333") -> None:
    print(f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}" fill="{color}">{words}</text>')


def main() -> None:
    (rows,) = json.load(sys.stdin).values()
    rates = [int(rate) for rate in rows]
    p99 = {key: [statistics.median(r[key] for r in rounds) for rounds in rows.values()] for key, _, _ in SYSTEMS}
    powers = [math.log10(ms) for line in p99.values() for ms in line]
    low, high = math.floor(min(powers)), math.floor(max(powers)) + 1

    def x(rate: int) -> float:
        return LEFT + (RIGHT - LEFT) * math.log(rate / rates[0], rates[-1] / rates[0])

    def y(ms: float) -> float:
        return BOTTOM - (BOTTOM - TOP) * (math.log10(ms) - low) / (high - low)

    print('<svg xmlns="http://www.w3.org/2000/svg" width="640" height="320" font-family="sans-serif" font-size="13">')
    print('<rect width="640" height="320" fill="white"/>')
    text(LEFT, 22, "99th percentile from producer to consumer, ms", "start")
    text((LEFT + RIGHT) / 2, BOTTOM + 40, "Records a second")
    for ms in (10 ** power for power in range(low, high + 1)):
        print(f'<path d="M{LEFT} {y(ms):.0f}H{RIGHT}" stroke="#ddd"/>')
        text(LEFT - 8, y(ms) + 4, f"{ms:,}", "end")
    for rate in rates:
        text(x(rate), BOTTOM + 20, f"{rate:,}")
    for key, name, color in SYSTEMS:
        points = " ".join(f"{x(rate):.0f},{y(p99[key][i]):.0f}" for i, rate in enumerate(rates))
        print(f'<polyline points="{points}" fill="none" stroke="{color}" stroke-width="2"/>')
        text(RIGHT + 8, y(p99[key][-1]) + 4, name, "start", color)
    print("</svg>")


if __name__ == "__main__":
    main()
