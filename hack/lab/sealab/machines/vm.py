"""Machines that are virtual machines: qemu without hardware acceleration, for features that the host's kernel lacks."""

import contextlib
import ipaddress
import json
import os
import signal
import subprocess
import time
from pathlib import Path

from sealab.command import run
from sealab.errors import LabError
from sealab.machines import network, vm_clock
from sealab.machines.disk import make_disk, unmount_disk
from sealab.machines.identity import read_host_keys, write_identity
from sealab.machines.layout import Layout
from sealab.machines.ssh import ssh_command, ssh_environment
from sealab.machines.state import MachineRecord
from sealab.machines.systems import SYSTEMS
from sealab.machines.vm_kernel import ensure_kernel

BOOT_TIMEOUT = 600.0
"""Seconds. An emulated boot takes about 20 seconds on an idle computer, and minutes with cloud-init."""

_HARDWARE = {
    "amd64": (("qemu-system-x86_64",), "max,la57=off,erms=off", "ttyS0"),
    "arm64": (("qemu-system-aarch64", "-machine", "virt"), "cortex-a72", "ttyAMA0"),
}
"""By architecture: qemu's program, processor, and name of the console.

Some features are slow to emulate: five levels of page tables, copies byte by byte, and the pointer authentication of newer arm64 processors.
"""

_FAST_EMULATION = "tsc=reliable norandmaps mitigations=off"
"""Boot options that spare the emulator work.

Without the first, each look at the clock is a request to an emulated device. Without the second, qemu 7 translates a program and its
libraries again at each start, because their addresses change, and a start takes more than twice as long.
"""

_SECURITY = {"": "", "apparmor": " security=apparmor", "selinux": " security=selinux enforcing=1"}
"""Boot options, by security module."""

_UNMASKED = ("systemd-sysctl.service", "systemd-modules-load.service", "systemd-udevd.service", "systemd-udev-trigger.service")
"""Units that the image masks for machines that share the host's kernel. A virtual machine needs them."""


def create(layout: Layout, record: MachineRecord, subnet: ipaddress.IPv4Network) -> None:
    """Creates the disk with a copy of the root file system, the kernel's modules and the machine's identity."""
    lab, root = layout.lab, layout.rootfs(record.name)
    kernel = ensure_kernel(_silent, lab, record.arch, SYSTEMS[record.system].suite)
    make_disk(layout, record.name, record.disk_bytes, journal=True)
    root.mkdir()
    run("mount", "-t", "ext4", "-o", "loop,barrier=0,noinit_itable", str(layout.image(record.name)), str(root), lab=lab)
    run("cp", "-a", f"{record.lower}/.", str(root), lab=lab)
    (root / "lib/modules").mkdir(exist_ok=True)
    run("cp", "-a", str(kernel.modules), str(root / "lib/modules"), lab=lab)
    if SYSTEMS[record.system].has_boot_services:
        _write_seed(root, record, subnet)
        vm_clock.keep_date(root)
    else:
        for unit in _UNMASKED:
            (root / "etc/systemd/system" / unit).unlink()
        (root / "etc/modules-load.d/machine.conf").write_text("br_netfilter\noverlay\n")
    write_identity(layout, record, network.bridge_address(subnet))
    run("ssh-keygen", "-A", "-f", str(root), lab=lab)
    record.host_keys[:] = read_host_keys(root)
    if SYSTEMS[record.system].security == "selinux":
        run("chroot", str(root), "setfiles", "-F", "-m", "/etc/selinux/default/contexts/files/file_contexts", "/", lab=lab, timeout=600)
    unmount_disk(layout, record.name)


def _write_seed(root: Path, record: MachineRecord, subnet: ipaddress.IPv4Network) -> None:
    """Writes the files from which cloud-init takes the machine's name and address."""
    seed = root / "var/lib/cloud/seed/nocloud"
    seed.mkdir(parents=True)
    route = {"to": "0.0.0.0/0", "via": network.bridge_address(subnet)}
    link = {"addresses": [f"{record.address}/{subnet.prefixlen}"], "routes": [route]}
    (seed / "network-config").write_text(json.dumps({"version": 2, "ethernets": {"eth0": link}}))
    (seed / "meta-data").write_text(json.dumps({"instance-id": record.machine_id, "local-hostname": record.hostname}))
    (seed / "user-data").write_text("#cloud-config\n{}\n")


def start(layout: Layout, record: MachineRecord, subnet: ipaddress.IPv4Network) -> None:
    """Starts the virtual machine. Returns at once."""
    system = SYSTEMS[record.system]
    kernel = ensure_kernel(_silent, layout.lab, record.arch, system.suite)
    tap, home = layout.link(record.index), layout.machine_run(record.name)
    home.mkdir(parents=True, exist_ok=True)
    run("ip", "tuntap", "add", "dev", tap, "mode", "tap", lab=layout.lab)
    run("ip", "link", "set", tap, "master", layout.bridge, "up", lab=layout.lab)
    accelerator = os.environ.get("SEALAB_ACCEL", "tcg,thread=multi")
    options = f"lab.address={record.address}/{subnet.prefixlen} lab.gateway={network.bridge_address(subnet)}"
    if system.has_boot_services:  # cloud-init sets the address
        options = vm_clock.BOOT_OPTIONS if accelerator.startswith("tcg") else ""
    hardware = network.hardware_address(layout, record.index)
    program, processor, console = _HARDWARE[record.arch]
    argv = [*program, "-name", f"{layout.lab}-{record.name}", "-nodefaults", "-display", "none", "-daemonize"]
    argv += ["-accel", accelerator, "-cpu", processor, "-smp", "2", "-m", str(record.memory_mib)]
    argv += ["-uuid", layout.product_uuid(record.name)]
    argv += ["-kernel", str(kernel.image), "-initrd", str(kernel.initramfs)]
    argv += ["-append", f"console={console} quiet rw net.ifnames=0 {_FAST_EMULATION} {options}{_SECURITY[system.security]}"]
    argv += ["-drive", f"file={layout.image(record.name)},if=virtio,format=raw,cache=unsafe,discard=unmap"]
    argv += ["-netdev", f"tap,id=net,ifname={tap},script=no,downscript=no"]
    argv += ["-device", f"virtio-net-pci,netdev=net,mac={hardware},romfile="]
    argv += ["-serial", f"file:{home / 'console.log'}", "-pidfile", str(_pidfile(layout, record))]
    run(*argv, lab=layout.lab)


def stop(layout: Layout, record: MachineRecord) -> None:
    """Kills a machine, as a power cut does. Does nothing if it is off."""
    if status(layout, record) != "off":
        pid = first_process(layout, record)
        os.kill(pid, signal.SIGKILL)
        _wait_until(pid, "Z", "does not die", record)
    _pidfile(layout, record).unlink(missing_ok=True)
    network.disconnect(layout, record.index)
    unmount_disk(layout, record.name)


def pause(layout: Layout, record: MachineRecord) -> None:
    """Suspends the emulation. Returns when it has stopped."""
    pid = first_process(layout, record)
    os.kill(pid, signal.SIGSTOP)
    _wait_until(pid, "T", "does not stop", record)


def resume(layout: Layout, record: MachineRecord) -> None:
    """Resumes a paused machine. Does nothing if it is not paused."""
    if status(layout, record) == "paused":
        os.kill(first_process(layout, record), signal.SIGCONT)


def status(layout: Layout, record: MachineRecord) -> str:
    """Returns `running`, `paused` or `off`."""
    try:
        pid = int(_pidfile(layout, record).read_text())
        command = Path(f"/proc/{pid}/cmdline").read_bytes()
    except (FileNotFoundError, ProcessLookupError):
        return "off"
    if str(layout.image(record.name)).encode() not in command:
        return "off"
    return "paused" if _state(pid) == "T" else "running"


def first_process(layout: Layout, record: MachineRecord) -> int:
    """Returns the process id of qemu."""
    if status(layout, record) == "off":
        raise LabError(f"finding the process of machine {record.name}: it is off")
    return int(_pidfile(layout, record).read_text())


def execute(layout: Layout, record: MachineRecord, command: str, *, input: bytes, timeout: float) -> subprocess.CompletedProcess[bytes]:
    """Runs a shell command as root over ssh, the only access to a virtual machine."""
    become = "" if record.user == "root" else "sudo -n " if record.sudo == "nopasswd" else "sudo -k -S -p '' "
    if become.endswith("'' "):
        input = f"{record.password}\n".encode() + input
    quoted = "'" + command.replace("'", "'\\''") + "'"
    argv = ssh_command(layout, record, f"{become}sh -c {quoted}")
    environment = {**os.environ, **ssh_environment(layout, record)}
    try:
        return subprocess.run(argv, input=input, capture_output=True, env=environment, timeout=timeout, check=False)
    except subprocess.TimeoutExpired as error:
        raise LabError(f"running {command[:80]!r} in {record.name}: not finished after {timeout:g} s") from error


def _pidfile(layout: Layout, record: MachineRecord) -> Path:
    return layout.machine_run(record.name) / "qemu.pid"


def _state(pid: int) -> str:
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
    return ""


def _wait_until(pid: int, states: str, failure: str, record: MachineRecord, timeout: float = 10) -> None:
    """Waits until qemu is in one of these states, or has ended."""
    deadline = time.monotonic() + timeout
    while _state(pid) not in ("", *states):
        if time.monotonic() > deadline:
            raise LabError(f"changing machine {record.name}: qemu (process {pid}) {failure}")
        time.sleep(0.02)


def _silent(_: str) -> None:
    pass
