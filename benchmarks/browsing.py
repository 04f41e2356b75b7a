"""The console with 10,000 topics, 2,000 groups and a million records."""
import json
import statistics
import subprocess
import time
from collections.abc import Callable
from importlib import import_module
from typing import Any

Figures = list[tuple[str, float]]
# Milliseconds from the start of the navigation, or from a key press, until the table has changed.
STOPWATCH = """window.changed = () => new Promise((done) => new MutationObserver(() => document.querySelector('tbody tr') && done(performance.now()))
    .observe(document, {childList: true, subtree: true})); window.complete = changed();"""
TYPING = """(async () => { const box = document.querySelector('[type=search]'), began = performance.now();
    box.value = '%d'; box.dispatchEvent(new Event('input')); return await changed() - began; })()"""


def median_ms(work: Callable[[], object], times: int) -> float:
    spent = []
    for _ in range(times):
        began = time.perf_counter()
        work()
        spent.append(1000 * (time.perf_counter() - began))
    return statistics.median(spent)


def populate(broker: Any, program: str, topics: int, records: int) -> None:
    with import_module("messages").Asker(broker.port) as a:
        for first in range(0, topics, 100):
            a.create({f"team-{i % 40}.events-{i}": 1 for i in range(first, first + 100)})
        a.create({"orders": 8})
    for i in range(topics // 5):
        import_module("web_console").commit(broker.port, f"service-{i}", f"team-{i % 40}.events-{i}", 0)
    items = [{"sku": f"A-{i:05}", "name": "green tea, loose, in a tin of 250 g", "count": i} for i in range(13)]
    line = json.dumps({"id": "%08d", "items": items, "customer": {"city": "Praha"}}) + "\n"
    for first in range(0, records, 10000):
        subprocess.run([program, "records", "--bootstrap-server", f"127.0.0.1:{broker.port}", "--topic", "orders", "--upload", "-", "--values"],
                       input="".join(line % i for i in range(first, first + 10000)), text=True, check=True, capture_output=True)


def in_browser(url: str) -> Figures:
    figures = []
    with import_module("browser").Browser() as browser, browser.page() as page:
        page.call("Network.disable")
        page.call("Page.addScriptToEvaluateOnNewDocument", source=STOPWATCH)
        for name in "topics", "groups":
            loads = []
            for i in range(9):
                page.open(f"{url}/?{name}{i}#/local/{name}")
                loads.append(page.eval("complete"))
            figures += [(f"{name}: page complete, no cache (ms)", statistics.median(loads)),
                        (f"{name}: key press to result (ms)", statistics.median(page.eval(TYPING % i) for i in range(1, 10)))]
    return figures


def measure(broker: Any, program: str, topics: int, records: int) -> Figures:
    populate(broker, program, topics, records)
    with import_module("web_console").Console("--bootstrap-server", f"127.0.0.1:{broker.port}", program=program) as c:
        import_module("broker").until("the groups", lambda: c("groups")["total"] == topics // 5)
        figures = [("topics: a search on the server (ms)", median_ms(lambda: c("topics", search="events 7"), 21))]
        figures += in_browser(c.url)
        for label, search, start in ("text", "00004711", "newest"), ("text", "00004711", "oldest"), ("last field", "value.customer.city = Brno", "newest"):
            def find(search: str = search, start: str = start, wanted: int = label == "text") -> None:
                assert len(c.read("orders", search=search, from_=start)) == wanted
            figures.append((f"all records: {label}, {start} first (s)", median_ms(find, 3) / 1000))
        with open(f"/proc/{c.process.pid}/status") as f:
            return figures + [("peak resident memory (MB)", int(line.split()[1]) / 1024) for line in f if line.startswith("VmHWM")]
