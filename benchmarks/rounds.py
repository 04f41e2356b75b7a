"""Runs a case in rounds, and prints each figure as the median of the rounds with their range. Within a round the systems
take turns, so the ratios are taken round by round: they hold even if the machine's speed drifts."""
import statistics
from collections.abc import Callable, Iterable, Mapping

Figures = Mapping[str, float | None]  # by system
SYSTEMS = ("floor", "moldau", "kafka", "peer", "other")  # peer: the program that a row names; other: the commit of --against
tables: dict[str, dict[str, list[Figures]]] = {}  # title, label, round
printed: dict[str, dict[str, list[Figures]]] = {}


def table(title: str, rows: Iterable[tuple[str, Figures]]) -> None:
    """Adds one round's figures."""
    for label, figures in rows:
        tables.setdefault(title, {}).setdefault(label, []).append(dict(figures))


def number(x: float) -> str:
    return f"{x:,.0f}" if abs(x) >= 100 else f"{x:.3g}"


def cell(values: list[float]) -> str:
    if not values:
        return "-"
    spread = f" ({number(min(values))} to {number(max(values))})" if len(values) > 1 else ""
    return number(statistics.median(values)) + spread


def figures_of(rounds: list[Figures], system: str) -> list[float]:
    return [x for r in rounds if (x := r.get(system)) is not None]


def ratios_to(rounds: list[Figures], system: str) -> list[float]:
    return [ours / theirs for r in rounds if (ours := r.get("moldau")) is not None and (theirs := r.get(system))]


def print_tables() -> None:
    for title, rows in tables.items():
        systems = [s for s in SYSTEMS if any(figures_of(rounds, s) for rounds in rows.values())]
        others = [s for s in systems if s != "moldau"]
        lines = [["", *systems, *("moldau / " + s for s in others)]]
        for label, rounds in rows.items():
            lines.append([label, *(cell(figures_of(rounds, s)) for s in systems), *(cell(ratios_to(rounds, s)) for s in others)])
        widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
        print("\n" + title)
        for line in lines:
            print("   ".join(text.ljust(width) for text, width in zip(line, widths, strict=True)).rstrip(), flush=True)
    printed.update(tables)
    tables.clear()


def run(case: Callable[[], object], rounds: int) -> None:
    try:
        for _ in range(rounds):
            case()
    finally:
        print_tables()  # an interrupted case shows the rounds that it finished
