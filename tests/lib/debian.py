"""A clean Debian system for the tests of packages, and containers that run on it.

The root is made once and never changed: each container gets an overlay. It has systemd and Python, but no compiler. Its only
source of packages is a local directory, so containers need no network."""
import contextlib
import ctypes
import os
import subprocess
import tempfile

import install
from broker import sh, until

INSTALLED = ["systemd", "python3-venv"]
# Not installed, so that a package which forgets a dependency fails its test.
AVAILABLE = ["adduser", "busybox", "ca-certificates", "libcurl4", "libgssapi-krb5-2", "libjansson4", "libmicrohttpd12", "librdkafka1",
             "librdkafka-dev", "libsnappy1v5", "libsqlite3-dev", "libyaml-0-2"]
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000


def root():
    """The root directory, of the same Debian release as this machine."""
    release = sh("sh", "-c", ". /etc/os-release; echo $VERSION_CODENAME").strip()

    def make(d):
        # In a mount namespace, so that an interrupted run leaves nothing mounted in the cache.
        sh("unshare", "-m", "debootstrap", "--variant=minbase", release, d + "/root", timeout=1100)
        with open(d + "/root/etc/dpkg/dpkg.cfg.d/unsafe-io", "w") as f:
            f.write("force-unsafe-io\n")
        sh("cp", "/etc/hosts", d + "/root/etc/hosts")
        sh("chroot", d + "/root", "sh", "-ec", """
            apt-get -qq -o Acquire::Languages=none update
            apt-get -qq install --no-install-recommends %s
            apt-get clean
            apt-get -qq install --no-install-recommends --download-only %s
            mkdir /srv/packages
            mv /var/cache/apt/archives/*.deb /srv/packages
            mv /etc/apt/sources.list /etc/apt/sources.list.online
            echo 'deb [trusted=yes] file:/srv/packages ./' > /etc/apt/sources.list
            echo '127.0.0.1 localhost' > /etc/hosts
            """ % (" ".join(INSTALLED), " ".join(AVAILABLE)), timeout=1100, env={"DEBIAN_FRONTEND": "noninteractive", "TMPDIR": "/tmp"})
        sh("sh", "-ec", 'cd "$0"/root/srv/packages; dpkg-scanpackages . > Packages', d)
        sh("chroot", d + "/root", "sh", "-ec", "apt-get -qq update; apt-get clean", env={"TMPDIR": "/tmp"})
    return install.once("debian-root", repr((release, INSTALLED, AVAILABLE)), make) + "/root"


def isolate(network=True):
    """Gives this process and its future children their own mounts and their own network, with only a loopback device."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS | (CLONE_NEWNET if network else 0)):
        raise OSError(ctypes.get_errno(), "this test needs namespaces, and so has to run as root")
    sh("mount", "--make-rprivate", "/")
    if network:
        sh("ip", "link", "set", "lo", "up")


@contextlib.contextmanager
def engine(network=True):
    """Within it, the command podman has a store and a network of its own. Yields a scratch directory."""
    isolate(network)
    with tempfile.TemporaryDirectory(prefix="moldau-pod-") as d:
        # Podman and its network plug-ins keep locks and addresses in fixed places, and tests run side by side.
        for place in d, "/dev/shm", "/var/lib/cni", "/var/lib/containers", "/run/containers", "/run/netns", "/run/runc":
            os.makedirs(place, exist_ok=True)
            sh("mount", "-t", "tmpfs", "tmpfs", place)
        with open(d + "/containers.conf", "w") as f:
            f.write('[containers]\ndefault_ulimits=["nofile=1024:1024","nproc=4096:4096"]\nlog_driver="k8s-file"\n'
                    '[engine]\nruntime="runc"\ncgroup_manager="cgroupfs"\nevents_logger="file"\ntmp_dir="%s/tmp"\n'
                    '[network]\nnetwork_backend="cni"\nnetwork_config_dir="%s/networks"\n' % (d, d))
        with open(d + "/storage.conf", "w") as f:
            f.write('[storage]\ndriver="overlay"\ngraphroot="%s/store"\nrunroot="%s/run"\n' % (d, d))
        os.environ.update(CONTAINERS_CONF=d + "/containers.conf", CONTAINERS_STORAGE_CONF=d + "/storage.conf")
        try:
            yield d
        finally:
            podman("rm", "--all", "--force", "--time=0", check=False)
            sh("umount", "--lazy", d)


def podman(*args, timeout=600, **more):
    return sh("podman", *args, timeout=timeout, **more)


class Container:
    """A running container, from the arguments of `podman run`. Calling it runs a shell command inside."""

    def __init__(self, *args):
        self.id = podman("run", "--detach", "--pull=never", *args).strip()

    def __call__(self, command, **more):
        return podman("exec", self.id, "bash", "-eo", "pipefail", "-c", command, **more)

    def log(self):
        return subprocess.run(["podman", "logs", self.id], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=True).stdout

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        if exc[0] and exc[0] is not SystemExit:
            print("    | " + self.log()[-3000:].replace("\n", "\n    | "))
        podman("rm", "--force", "--time=0", self.id)


def clean_system(*options, command=("sleep", "infinity")):
    return Container("--network=none", *options, "--rootfs", root() + ":O", *command)


def booted_system(*options):
    # systemd needs these capabilities to give a service its private mounts and users.
    system = clean_system(*options, "-e", "DEBIAN_FRONTEND=noninteractive", "--systemd=always", "--cap-add=SYS_ADMIN,SYS_PTRACE",
                          command=["/lib/systemd/systemd"])
    until("systemd", lambda: system("systemctl is-system-running --wait", check=False).stdout.strip() in ("running", "degraded"))
    return system
