"""Kernel of the virtual machines: Debian's cloud kernel, its modules and a small initramfs."""

import fcntl
import hashlib
import lzma
import platform
import shutil
from dataclasses import dataclass
from pathlib import Path

from sealab import paths
from sealab.command import run
from sealab.errors import LabError
from sealab.machines.rootfs import SOURCES, SUITE, mirror_options
from sealab.requirements import Report, install_missing

DRIVERS = ("virtio_pci", "virtio_blk", "virtio_net")
TOOLS = {
    "amd64": {"qemu-system-x86_64": "qemu-system-x86", "busybox": "busybox-static", "depmod": "kmod"},
    "arm64": {"qemu-system-aarch64": "qemu-system-arm", "busybox": "busybox-static", "depmod": "kmod"},
}
"""By architecture of the machine: commands, and the Debian package of each."""


@dataclass(frozen=True)
class Kernel:
    """A cached kernel."""

    image: Path
    initramfs: Path
    """Uncompressed, because it has only 3 MB."""
    modules: Path
    """Folder that becomes /lib/modules/<release>."""


def ensure_kernel(report: Report, lab: str, arch: str = "amd64", suite: str = SUITE) -> Kernel:
    """Returns the kernel of this release of Debian. The first call downloads it in about 10 seconds."""
    if platform.machine() != "x86_64":
        raise LabError(f"starting a virtual machine: the lab emulates them only on x86_64, this is {platform.machine()}")
    install_missing(TOOLS[arch], report)
    script = (SOURCES / "vm-init.sh").read_bytes()
    key = hashlib.sha256(f"{suite} {DRIVERS}{' arm64' if arch == 'arm64' else ''}\0".encode() + script).hexdigest()[:16]
    home = paths.CACHE / "vm" / key
    home.parent.mkdir(parents=True, exist_ok=True)
    with (home.parent / ".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (home / "first-root").exists():
            report(f"fetching the virtual machines' kernel of {suite} for {arch}, once")
            _fetch(home, script, lab, arch, suite)
    return Kernel(home / "vmlinuz", home / "first-root", next((home / "modules").iterdir()))


def _fetch(home: Path, script: bytes, lab: str, arch: str, suite: str) -> None:
    shutil.rmtree(home, ignore_errors=True)
    unpacked = home / "unpacked"
    home.mkdir()
    argv = ["mmdebstrap", f"--architectures={arch}", "--variant=extract", f"--include=linux-image-cloud-{arch},busybox-static"]
    run("unshare", "--mount", *argv, suite, str(unpacked), *mirror_options(), lab=lab, timeout=900)
    next((unpacked / "boot").glob("vmlinuz-*")).rename(home / "vmlinuz")
    base = unpacked / "usr" if (unpacked / "usr/lib/modules").exists() else unpacked  # Debian 13 has everything below /usr
    release = next((base / "lib/modules").iterdir()).name
    run("depmod", "--basedir", str(base), release, lab=lab)
    (base / "lib/modules").rename(home / "modules")
    _make_initramfs(home, home / "modules" / release, script, base / "bin/busybox", lab)
    shutil.rmtree(unpacked)


def _make_initramfs(home: Path, modules: Path, script: bytes, busybox: Path, lab: str) -> None:
    root = home / "first"
    for folder in ("bin", "dev", "proc", "root", "modules"):
        (root / folder).mkdir(parents=True)
    (root / "init").write_bytes(script)
    (root / "init").chmod(0o755)
    shutil.copy(busybox, root / "bin/busybox")
    order = _load_order(modules)
    for path in order:
        content = (modules / path).read_bytes()
        (root / "modules" / f"{_module_name(path)}.ko").write_bytes(lzma.decompress(content) if path.endswith(".xz") else content)
    (root / "modules/order").write_text("\n".join(map(_module_name, order)))
    archive = home / "first-root.part"
    pack = 'cd "$1" && find . | busybox cpio -o -H newc > "$2"'
    run("sh", "-ec", pack, "pack", str(root), str(archive), lab=lab)
    shutil.rmtree(root)
    archive.rename(home / "first-root")


def _module_name(path: str) -> str:
    return Path(path).name.partition(".")[0]


def _load_order(modules: Path) -> list[str]:
    """Returns the drivers' module files, each after its dependencies. A driver that is built into the kernel has none."""
    needs = {}
    for line in (modules / "modules.dep").read_text().splitlines():
        path, _, others = line.partition(":")
        needs[path] = others.split()
    order: list[str] = []

    def visit(path: str) -> None:
        for other in needs[path]:
            visit(other)
        if path not in order:
            order.append(path)

    for path in needs:
        if _module_name(path) in DRIVERS:
            visit(path)
    return order
