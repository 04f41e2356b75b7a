"""The build backend (PEP 517) of the Python package. It needs only the standard library."""

import base64
import hashlib
import io
import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path

import elf

ROOT = Path(__file__).resolve().parent.parent
PACKAGE = ROOT / "packaging/python"
PORTABLE = ROOT / "build/portable"
VERSION = (ROOT / "VERSION").read_text("utf-8").strip()
NAME = f"moldau-{VERSION}"
SOURCES = ["LICENSE", "Makefile", "VERSION", "pyproject.toml", "include", "packaging", "proto", "sim", "src", "tools"]
METADATA = f"""Metadata-Version: 2.1
Name: moldau
Version: {VERSION}
Summary: A Kafka broker and its tools, with pytest fixtures
License: Apache-2.0
Classifier: Framework :: Pytest
Classifier: Operating System :: POSIX :: Linux
Requires-Python: >=3.15
Description-Content-Type: text/markdown

{(PACKAGE / "README.md").read_text("utf-8")}""".encode()
ENTRY_POINTS = b"""[console_scripts]
moldau = moldau.__main__:main

[pytest11]
moldau = moldau.pytest_plugin
"""


def record_line(name: str, data: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()
    return f"{name},sha256={digest},{len(data)}\n"


def write_wheel(directory: str) -> str:
    """Packs what `make portable` has built, and returns the name of the file."""
    tag = "py3-none-" + elf.platform_tag([str(p) for p in PORTABLE.glob("libexec/*")])
    info = f"{NAME}.dist-info"
    programs = {f"moldau/{p.relative_to(PORTABLE)}": p.read_bytes() for p in sorted(PORTABLE.glob("*/*"))}
    files = {
        **programs,
        **{f"moldau/{p.name}": p.read_bytes() for p in sorted(PACKAGE.glob("moldau/*.py"))},
        "moldau/py.typed": b"",
        **{f"{info}/{name}": (PORTABLE / name).read_bytes() for name in ("LICENSE", "NOTICE", "LIBRARIES")},
        f"{info}/METADATA": METADATA,
        f"{info}/entry_points.txt": ENTRY_POINTS,
        f"{info}/WHEEL": f"Wheel-Version: 1.0\nGenerator: moldau\nRoot-Is-Purelib: false\nTag: {tag}\n".encode(),
    }
    files[f"{info}/RECORD"] = ("".join(record_line(*f) for f in files.items()) + f"{info}/RECORD,,\n").encode()
    path = Path(directory, f"{NAME}-{tag}.whl")
    with zipfile.ZipFile(path, "w") as wheel:
        for name, data in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = (0o100755 if name in programs else 0o100644) << 16
            wheel.writestr(entry, data, zipfile.ZIP_DEFLATED, 9)
    return path.name


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    if subprocess.call(["bash", str(ROOT / "packaging/build-portable.sh")]):
        sys.exit(1)
    return write_wheel(wheel_directory)


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    path = Path(sdist_directory, f"{NAME}.tar.gz")
    with tarfile.open(path, "w:gz") as tar:
        for source in SOURCES:
            tar.add(ROOT / source, f"{NAME}/{source}", filter=lambda e: None if e.name.endswith(("/__pycache__", "/commit.sh")) else e)
        commit = subprocess.check_output(["sh", "tools/commit.sh"], cwd=ROOT)
        for name, data in ("PKG-INFO", METADATA), ("tools/commit.sh", b"echo " + commit):
            entry = tarfile.TarInfo(f"{NAME}/{name}")
            entry.size = len(data)
            tar.addfile(entry, io.BytesIO(data))
    return path.name


if __name__ == "__main__":
    print(f"  PACK  {sys.argv[1]}/{write_wheel(sys.argv[1])}")
