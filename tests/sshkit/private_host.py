"""A host on which commands run as they are written, with this machine's real programs.

It has its own root directory, mounts, network, hostname and processes. Its root user is that of a user namespace, and so cannot
load modules, set the clock or turn swap off.
"""

import contextlib
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from sealab.requirements import install_missing
from sealcluster.core.facts import HostFacts
from sealcluster.core.paths import PATH
from sealcluster.core.ports import FactsQuery
from sealcluster.host.facts import facts_script, parse_facts
from sealcluster.host.scripts import Layout
from sealcluster.ssh.shell import text_of
from sshkit.sshd import children
from sshkit.tool_sets import links_in

ADDRESS = "10.0.1.1"
MACHINE_ID = "0123456789abcdef0123456789abcdef"

_NAMESPACES = ("--user", "--mount", "--net", "--uts", "--ipc", "--pid")
_PLAIN_USR = ("unshare", "--mount", "sh", "-ec", 'mount --bind /usr /usr; exec "$@"', "sh")
"""Hides the mounts below /usr, such as a set of tools or a container's init. With them, a user namespace may not make an overlay of it."""
_BOOT = f"""
mount -t tmpfs -o size=8g,mode=755 tmpfs "$1"
cd "$1"
mkdir -p usr etc/modprobe.d var/lib run/systemd/system proc dev tmp .changes .work
mount -t overlay -o lowerdir=/usr,upperdir=.changes,workdir=.work,userxattr overlay usr
{links_in("usr/bin")}
ln -s usr/bin usr/sbin usr/lib usr/lib64 .
ln -s ../run var/run
cp -dR /etc/alternatives etc
for device in null zero urandom; do
    touch dev/$device
    mount --bind /dev/$device dev/$device
done
mount -t proc -o ro proc proc
echo root:x:0:0::/:/bin/sh >etc/passwd
echo {MACHINE_ID} >etc/machine-id
echo nameserver 192.0.2.53 >etc/resolv.conf
ip link set lo up
ip link add eth0 up type veth peer name switch
ip link set switch up
ip address add {ADDRESS}/24 dev eth0
ip route add default via 10.0.1.254
exec chroot . sh -c 'echo booted; read -r end'
"""


@dataclass(frozen=True)
class PrivateHost:
    """The namespaces and the root directory of this process."""

    pid: int

    def run(self, script: str) -> str:
        """Run shell commands as root, and return their output. The first one that fails, fails the test."""
        return self._shell(f"set -e\n{script}").decode()

    def facts(self, query: FactsQuery) -> HostFacts:
        """Gather facts with the real script."""
        now = time.time()
        return parse_facts(self._shell(text_of(facts_script(Layout(), query, "mark"))), "mark", query, now, now)

    def file(self, path: str) -> Path:
        """Return where the test finds a file of the host."""
        return Path(f"/proc/{self.pid}/root{path}")

    def _shell(self, script: str) -> bytes:
        command = ["nsenter", f"--target={self.pid}", *_NAMESPACES, "--preserve-credentials", "--root", "--wd", "sh"]
        done = subprocess.run(command, input=script.encode(), env={"PATH": PATH}, capture_output=True, timeout=120, check=False)
        assert done.returncode == 0, done.stderr.decode()
        return done.stdout


@contextlib.contextmanager
def private_host(folder: Path) -> Iterator[PrivateHost]:
    """Start a host. Its processes and files end with its first process, which waits for the end of its input."""
    install_missing({"ip": "iproute2", "depmod": "kmod"}, print)
    command = [*_PLAIN_USR, "unshare", *_NAMESPACES, "--map-root-user", "--fork", "--kill-child", "sh", "-ec", _BOOT, "boot", str(folder)]
    with subprocess.Popen(command, env={"PATH": PATH}, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None and process.stdout.readline() == b"booted\n"
        (first,) = children(process.pid)
        host = PrivateHost(first)
        assert host.run("cat /etc/machine-id").strip() == MACHINE_ID, "commands would change this machine's own files"
        yield host
