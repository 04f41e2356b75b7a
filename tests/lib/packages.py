"""What the tests of packages share."""
import glob
import os

import install
from broker import ROOT, sh

PYTEST = ["pytest==9.2.0", "kafka-python==3.0.13", "iniconfig==2.3.1", "packaging==26.4", "pluggy==1.7.0", "pygments==3.0.0"]
# A shell script that prints MAIN_JOB_OUTPUT, given a broker at $kafka.
MAIN_JOB = """
moldau topics --bootstrap-server "$kafka" --create --topic orders
echo tea | moldau console-producer --bootstrap-server "$kafka" --topic orders --request-timeout-ms 60000
moldau console-consumer --bootstrap-server "$kafka" --topic orders --from-beginning --max-messages 1
"""
MAIN_JOB_OUTPUT = "Created topic orders.\ntea\n"
EPHEMERAL = "read -r kafka < <(exec moldau server --ephemeral)\n"
# Before a command, this lets it run arm64 programs. The emulator is registered only in a user namespace, which takes Linux 6.7.
# The hardened programs sign each return address, and Arm's own cipher for that is slow to emulate.
EMULATED = ["unshare", "--map-root-user", "--mount", "sh", "-ec", """
    mount -t binfmt_misc binfmt_misc /proc/sys/fs/binfmt_misc
    cat /usr/lib/binfmt.d/qemu-aarch64.conf > /proc/sys/fs/binfmt_misc/register
    export QEMU_CPU=max,pauth-impdef=on
    exec "$@" """, "sh"]


def built(target, pattern):
    """The path of a package. Under ./test it is up to date already."""
    sh("flock", ROOT + "/packaging", "make", "-s", "-C", ROOT, target, timeout=1100)
    return max(glob.glob(ROOT + "/build/dist/" + pattern), key=os.path.getmtime)


def pytest_wheels():
    return install.once("pytest-wheels", repr(PYTEST), lambda d: sh(install.python(), "-m", "pip", "download", "-q", "-d", d, *PYTEST, timeout=600))


def write(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w") as f:
        f.write(text)
