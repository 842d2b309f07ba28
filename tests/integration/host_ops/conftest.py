"""A machine to run one op after another on; commands that need a real machine are stand-ins."""

import contextlib
import subprocess

import pytest

from sshkit.machine import machine
from sshkit.ops import KUBEADM
from sshkit.sandbox import small_disk


@pytest.fixture
async def m1(tmp_path):
    with machine(tmp_path) as made:
        made.port_, made.attempt = made.port(), 0
        yield made
        await made.close()


@pytest.fixture
def kubeadm(m1):
    m1.box.tool("kubeadm", KUBEADM.replace("@ROOT@", str(m1.box.root)))
    m1.box.tool(
        "crictl",
        '#!/bin/sh\necho "$@" >>@ROOT@/pulled\ncase $* in *broken*) echo "not found" >&2; exit 1 ;; esac\n'.replace(
            "@ROOT@", str(m1.box.root)
        ),
    )
    return m1.file("/asked")


@pytest.fixture
def cleanable(m1, kubeadm):
    """Commands that would reach this machine's own kernel do nothing."""
    for name in ("iptables-save", "ip6tables-save", "nft", "ipvsadm"):
        m1.box.tool(name, "#!/bin/sh\n")
    m1.box.tool(
        "ip",
        f'#!/bin/sh\ncase "$*" in *"link show"*) cat {m1.box.root}/links 2>/dev/null ;; *) echo "$@" >>{m1.box.root}/ipcalls ;; esac\n',
    )
    return m1


@pytest.fixture
def little(needs_privileged, m1):
    """/var/lib/sealcluster on a file system of 3 MiB."""
    with small_disk(m1.box.state, "3m") as folder:
        m1.own()
        yield folder


@pytest.fixture
def mount(needs_privileged):
    """Mounts at folders of a test; what is mounted still at its end goes."""
    with contextlib.ExitStack() as stack:

        def at(folder, *options):
            folder.mkdir(parents=True, exist_ok=True)
            subprocess.run(["mount", *options, folder], check=True)
            stack.callback(subprocess.run, ["umount", "-l", folder], stderr=subprocess.DEVNULL, check=False)
            return folder

        yield at


@pytest.fixture
def kubelet_that_restarts(m1):
    """A kubelet that listens as soon as it is restarted. The file /calls lists what systemctl was asked to do with it."""
    others = (m1.box.bin / "systemctl").read_text().partition("\n")[2]
    own = f'*NRestarts*) echo 0; exit ;; stop*kubelet* | restart*kubelet*) echo "$*" >>{m1.box.root}/calls; exit ;; *kubelet*) exit ;;'
    m1.box.tool("systemctl", f"#!/bin/sh\ncase $* in {own} esac\n{others}")
    m1.file("/proc/net").unlink()
    m1.file("/proc/net").mkdir()
    m1.file("/proc/net/tcp").write_text("0: 0100007F:2808 00000000:0000 0A\n")
