"""What programs need from the system.

elf.py glibc PROGRAM...                      prints N, where 2.N is the oldest glibc that runs them
elf.py imports LIBCRYPTO LIBSSL ARCHIVE...   lists the functions of optional libraries that the archives call
"""

import os
import platform
import re
import subprocess
import sys


def output(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True, env={**os.environ, "LC_ALL": "C"}).stdout


def glibc_minor(programs: list[str]) -> int:
    return max(int(n) for n in re.findall(r"GLIBC_2\.(\d+)", output("readelf", "--version-info", *programs)))


def platform_tag(programs: list[str]) -> str:
    """The platform of a wheel (PEP 600). It is not manylinux if the build machine lacked a static library."""
    needed = re.findall(r"\(NEEDED\).*\[(.*)\]", output("readelf", "--dynamic", *programs))
    if all(name.startswith(("libc.so", "libm.so", "ld-linux")) for name in needed):
        return f"manylinux_2_{glibc_minor(programs)}_{platform.machine()}"
    return f"linux_{platform.machine()}"


def print_imports(openssl: list[str], archives: list[str]) -> None:
    symbols = output("nm", *archives)
    called = set(re.findall(r" U (\w+)", symbols)) - set(re.findall(r" [TDRB] (\w+)", symbols))
    in_openssl = set(re.findall(r" T (\w+)", output("nm", "--dynamic", *openssl)))
    for name in sorted(called):
        if name in in_openssl:
            print(f"import 0, {name}")
        elif name.startswith("sasl_"):
            print(f"import 1, {name}")


if __name__ == "__main__":
    if sys.argv[1] == "glibc":
        print(glibc_minor(sys.argv[2:]))
    else:
        print_imports(sys.argv[2:4], sys.argv[4:])
