"""The container image's scripts, run without a container: their paths are moved below a directory."""
import os
import re
import subprocess
from pathlib import Path

from broker import MOLDAU, ROOT, sh

PATH = os.path.dirname(MOLDAU) + ":" + os.environ["PATH"]


def install(root: str, commit: str = "") -> str:
    """Returns the directory of the scripts, which are this checkout's or that commit's."""
    scripts = Path(root, "etc/confluent/docker")
    scripts.mkdir(parents=True, exist_ok=True)
    Path(root, "etc/kafka").mkdir(exist_ok=True)
    for name in "run", "configure", "configureDefaults", "ensure", "launch", "bitnami", "storage":
        path = "packaging/container/" + name
        script = sh("git", "-C", ROOT, "show", f"{commit}:{path}") if commit else Path(ROOT, path).read_text()
        (scripts / name).write_text(re.sub(r"/etc/|/mnt/|/var/lib/|\{,/opt}|(?<=,)/bitnami/", lambda m: root + m[0], script))
        (scripts / name).chmod(0o755)
    if not (scripts / "kafka-storage").exists():
        (scripts / "kafka-storage").write_text('#!/bin/sh\nexec moldau storage "$@"\n')
        (scripts / "kafka-storage").chmod(0o755)
    return str(scripts)


def environment(root: str, variables: dict[str, str]) -> dict[str, str]:
    return {**variables, "PATH": f"{root}/etc/confluent/docker:{PATH}"}


def configure(root: str, variables: dict[str, str]) -> subprocess.CompletedProcess[str]:
    """Writes the file that `settings` names."""
    done: subprocess.CompletedProcess[str] = sh(install(root) + "/configure", env=environment(root, variables), check=False)
    return done


def settings(root: str) -> str:
    return root + "/etc/kafka/kafka.properties"
