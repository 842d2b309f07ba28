"""Gives chosen processes DNS names, without a change of this machine's /etc/hosts."""

import shutil
from collections.abc import Mapping
from pathlib import Path

from sealab.machines import Lab

# A new mount namespace has copies of the machines' mounts, which would keep their disks in use across a reboot.
_SCRIPT = """
for point in $(findmnt -rno TARGET | grep -F "$1/" | sort -r); do umount --no-mtab --lazy "$point"; done
mount --no-mtab --bind "$2" /etc/hosts
shift 2
exec "$@"
"""


def launcher_with(names: Mapping[str, str], lab: Lab, folder: Path) -> list[str]:
    """Returns a command that runs another one for which these names have these addresses."""
    hosts = folder / "hosts"
    hosts.write_text(Path("/etc/hosts").read_text() + "".join(f"\n{address} {name}\n" for name, address in names.items()))
    unshare = shutil.which("unshare")
    assert unshare is not None, "the lab needs it too"
    return [unshare, "--mount", "--propagation", "private", "sh", "-ec", _SCRIPT, "sh", str(lab.layout.data), str(hosts)]
