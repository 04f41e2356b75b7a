"""MkDocs hooks that build the site from pages that are written for GitHub."""
import re
from pathlib import Path
from typing import Any


def on_config(config: dict[str, Any]) -> None:
    """Takes the navigation from the README's tables, so that there is only one list of pages."""
    manual = Path(config["docs_dir"], "README.md").read_text("utf-8").split("\n## Manual\n")[1]
    config["nav"] = ["README.md"]
    for section in manual.split("\n### ")[1:]:
        config["nav"].append({section.splitlines()[0]: re.findall(r"(?m)^\| \[.*?\]\((.*?)\)", section)})


def on_page_content(html: str, **_: object) -> str:
    """Unescapes the bars in a table's code, as GitHub does."""
    return re.sub(r"<td.*?</td>", lambda cell: cell[0].replace("\\|", "|"), html)
