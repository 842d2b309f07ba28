"""Machines that are containers: systemd as PID 1 under runc, as close to a separate computer as a container gets."""

import gzip
import ipaddress
import json
import os
import resource
import subprocess
import uuid
from contextlib import suppress
from pathlib import Path
from typing import Any

from sealab.command import MARK, run
from sealab.errors import LabError
from sealab.machines import network
from sealab.machines.disk import is_mounted, make_disk, mount_disk, unmount_disk
from sealab.machines.identity import write_identity
from sealab.machines.layout import Layout
from sealab.machines.state import MachineRecord
from sealab.machines.systems import SYSTEMS

BOOT_TIMEOUT = 120.0
"""Seconds. A boot takes about one second on an idle computer."""

_PREPARE = """
# The kernel shows the host's DMI or none, and sysfs takes no new folder. So a copy of /sys/class gets the real classes and our DMI.
mkdir /run/class
mount -n -t tmpfs -o mode=755,size=64k tmpfs /run/class
cd /sys/class
mkdir -p /run/class/dmi/id
for class in *; do
    [ "$class" != dmi ] || continue
    mkdir "/run/class/$class"
    mount -n --bind "/sys/class/$class" "/run/class/$class"
done
echo "$1" > /run/class/dmi/id/product_uuid
chmod 400 /run/class/dmi/id/product_uuid
mount -n --move /run/class /sys/class
rmdir /run/class
# The kubelet and containerd need shared mount propagation. systemd leaves this to the container manager.
mount --make-rshared /
# A reboot must change the boot id, but the kernel shows the host's.
cat > /run/boot_id
mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
"""
"""Runs in a machine's mount namespace before its first process starts. The argument is the UUID of its hardware."""

_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

# Numbers of <linux/capability.h>, in order.
_CAPABILITY_NAMES = (
    "CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP LINUX_IMMUTABLE NET_BIND_SERVICE"
    " NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO SYS_CHROOT SYS_PTRACE SYS_PACCT SYS_ADMIN"
    " SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE"
    " MAC_ADMIN SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF CHECKPOINT_RESTORE"
)

_BUILT_IN_MODULES = {
    "br_netfilter": "/proc/sys/net/bridge",
    "overlay": "/sys/module/overlay",
    "vxlan": "/sys/module/vxlan",
    "nf_conntrack": "/sys/module/nf_conntrack",
    "ip_set": "/sys/module/ip_set",
    "bridge": "/sys/module/bridge",
    "loop": "/sys/module/loop",
    "fuse": "/sys/module/fuse",
    "tun": "/dev/net/tun",
    "ip_tables": "/proc/net/ip_tables_names",
    "ip6_tables": "/proc/net/ip6_tables_names",
    "ip_vs": "/proc/net/ip_vs",
}
"""Modules that Kubernetes' install scripts load, and the file that exists if the running kernel has each built in."""

_BUILT_IN_OPTIONS = {
    "veth": "CONFIG_VETH",
    "xt_comment": "CONFIG_NETFILTER_XT_MATCH_COMMENT",
    "xt_conntrack": "CONFIG_NETFILTER_XT_MATCH_CONNTRACK",
    "nf_conntrack_netlink": "CONFIG_NETFILTER_NETLINK_GLUE_CT",
    "nfnetlink_queue": "CONFIG_NETFILTER_NETLINK_QUEUE",
    "nft_ct": "CONFIG_NFT_CT",
    "nft_queue": "CONFIG_NFT_QUEUE",
}
"""Modules that preflight asks for and that no file shows, with their options in the kernel's configuration."""


def create(layout: Layout, record: MachineRecord, subnet: ipaddress.IPv4Network) -> None:
    """Creates a machine's disk and writes its identity on it."""
    make_disk(layout, record.name, record.disk_bytes)
    mount_disk(layout, record.name, Path(record.lower))
    write_identity(layout, record, network.bridge_address(subnet))
    _write_module_list(layout, record.name)


def start(layout: Layout, record: MachineRecord, subnet: ipaddress.IPv4Network) -> None:
    """Starts a machine. Returns when its systemd runs, before its sshd does."""
    name = record.name
    if not is_mounted(layout, name):
        mount_disk(layout, name, Path(record.lower))
    bundle = layout.machine_run(name)
    bundle.mkdir(parents=True, exist_ok=True)
    (bundle / "config.json").write_text(json.dumps(_runtime_spec(layout, name, record.hostname)))
    environment = {**os.environ, MARK: layout.lab}
    with (bundle / "console.log").open("ab") as console:
        argv = [*_runc(layout), "--log", str(bundle / "runc.log"), "create", "--bundle", str(bundle), name]
        created = subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=console, stderr=console, env=environment, timeout=60, check=False)
    if created.returncode:
        tail = (bundle / "console.log").read_text(errors="replace").strip().splitlines()[-1:]
        raise LabError(f"starting machine {name}: runc create failed: {' '.join(tail)}")
    pid = first_process(layout, record)
    network.connect(layout, record.index, pid, record.address, subnet, forwards=not SYSTEMS[record.system].is_server)
    inside = ("nsenter", "--mount", "--target", str(pid), "sh", "-ec", _PREPARE, "sh", layout.product_uuid(name))
    run(*inside, input=f"{uuid.uuid4()}\n".encode(), lab=layout.lab)
    run(*_runc(layout), "start", name, lab=layout.lab)


def stop(layout: Layout, record: MachineRecord) -> None:
    """Kills a machine, as a power cut does. Keeps its disk, unmounted. Does nothing if the machine is off."""
    resume(layout, record)
    # With cgroup v1, a runc that was interrupted inside the machine may have left a process frozen, which cannot die.
    for state in Path("/sys/fs/cgroup/freezer", layout.cgroup, record.name).glob("system.slice/*.scope/freezer.state"):
        with suppress(OSError):  # its container has just ended
            state.write_text("THAWED")
    if (layout.runc / record.name).exists():
        run(*_runc(layout), "delete", "--force", record.name, lab=layout.lab)
    network.disconnect(layout, record.index)
    unmount_disk(layout, record.name)


def pause(layout: Layout, record: MachineRecord) -> None:
    """Freezes every process of a machine."""
    run(*_runc(layout), "pause", record.name, lab=layout.lab)


def resume(layout: Layout, record: MachineRecord) -> None:
    """Thaws a machine. Does nothing if it is not frozen."""
    if status(layout, record) == "paused":
        run(*_runc(layout), "resume", record.name, lab=layout.lab)


def status(layout: Layout, record: MachineRecord) -> str:
    """Returns `running`, `paused`, `created`, `stopped` (the machine shut itself down), or `off`."""
    if not (layout.runc / record.name / "state.json").exists():
        return "off"
    state = run(*_runc(layout), "state", record.name, lab=layout.lab, check=False)
    return "off" if state.returncode else str(json.loads(state.stdout)["status"])


def first_process(layout: Layout, record: MachineRecord) -> int:
    """Returns the host's process id of the machine's PID 1."""
    state = layout.runc / record.name / "state.json"
    if not state.exists():
        raise LabError(f"finding the processes of machine {record.name}: it is off")
    return int(json.loads(state.read_text())["init_process_pid"])


def sshd_listens(layout: Layout, record: MachineRecord) -> bool:
    """Returns True if something listens on the machine's SSH port. It asks the kernel, and sends no packet."""
    try:
        tables = [Path(f"/proc/{first_process(layout, record)}/net/{name}") for name in ("tcp", "tcp6")]
        sockets = [line.split() for table in tables if table.exists() for line in table.read_text().splitlines()[1:]]
    except OSError:  # the machine has just shut down
        return False
    return any(local.endswith(f":{record.port:04X}") and state == "0A" for _, local, _, state, *_ in sockets)


def execute(layout: Layout, record: MachineRecord, command: str, *, input: bytes, timeout: float) -> subprocess.CompletedProcess[bytes]:
    """Runs a shell command as root in a machine, in its cgroup, independent of its sshd and network."""
    environment = {**os.environ, MARK: layout.lab}
    argv = [*_runc(layout), "exec", "--cwd", "/root", record.name, "/bin/sh", "-c", command]
    try:
        return subprocess.run(argv, input=input, capture_output=True, env=environment, timeout=timeout, check=False)
    except subprocess.TimeoutExpired as error:
        raise LabError(f"running {command[:80]!r} in {record.name}: not finished after {timeout:g} s") from error


def _runc(layout: Layout) -> tuple[str, ...]:
    return ("runc", "--root", str(layout.runc))


def _runtime_spec(layout: Layout, machine: str, hostname: str) -> dict[str, Any]:
    """Returns the OCI runtime specification (config.json) of a machine."""
    capabilities = _bounding_set()
    _, open_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    return {
        "ociVersion": "1.0.2",
        "hostname": hostname,
        "process": {
            "terminal": False,
            "user": {"uid": 0, "gid": 0},
            # From 256 on, systemd wants this word on its command line if the host has cgroup v1.
            "args": ["/sbin/init", "SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1"],
            "cwd": "/",
            "env": [f"PATH={_PATH}", "container=docker", "TERM=linux", "HOME=/root"],
            "capabilities": dict.fromkeys(("bounding", "effective", "permitted"), capabilities),
            "rlimits": [{"type": "RLIMIT_NOFILE", "soft": min(1024, open_files), "hard": open_files}],
        },
        "root": {"path": str(layout.rootfs(machine)), "readonly": False},
        "mounts": _mounts(),
        "linux": {
            "namespaces": [{"type": kind} for kind in ("pid", "network", "ipc", "uts", "mount", "cgroup")],
            "cgroupsPath": f"/{layout.cgroup}/{machine}",
            "resources": {"devices": [{"allow": True, "access": "rwm"}]},
            # The kubelet reads the kernel log and exits without /dev/kmsg.
            "devices": [_device("kmsg", 1, 11), _device("fuse", 10, 229), _device("net/tun", 10, 200)],
            "maskedPaths": [],
            "readonlyPaths": [],
            "rootfsPropagation": "rslave",
        },
    }


def _bounding_set() -> list[str]:
    """Returns all capabilities of this process except SYS_TIME, because machines share the host's clock."""
    status = Path("/proc/self/status").read_text()
    mask = int(status.split("CapBnd:")[1].split()[0], 16)
    return [f"CAP_{name}" for bit, name in enumerate(_CAPABILITY_NAMES.split()) if mask >> bit & 1 and name != "SYS_TIME"]


def _device(name: str, major: int, minor: int) -> dict[str, Any]:
    return {"path": f"/dev/{name}", "type": "c", "major": major, "minor": minor, "fileMode": 0o666, "uid": 0, "gid": 0}


def _mounts() -> list[dict[str, Any]]:
    mounts = [
        _mount("/proc", "proc", "nosuid", "noexec", "nodev"),
        _mount("/dev", "tmpfs", "nosuid", "strictatime", "mode=755", "size=65536k"),
        _mount("/dev/pts", "devpts", "nosuid", "noexec", "newinstance", "ptmxmode=0666", "mode=0620", "gid=5"),
        _mount("/dev/shm", "tmpfs", "nosuid", "nodev", "mode=1777"),
        _mount("/dev/mqueue", "mqueue", "nosuid", "noexec", "nodev"),
        _mount("/sys", "sysfs", "nosuid", "noexec", "nodev"),
        _mount("/sys/fs/cgroup", "cgroup", "nosuid", "noexec", "nodev", "relatime"),
        _mount("/run", "tmpfs", "nosuid", "nodev", "mode=755"),
        _mount("/run/lock", "tmpfs", "nosuid", "nodev", "noexec", "mode=1777", "size=5242880"),
    ]
    if folder := _host_modules():
        mounts.append({"destination": str(folder), "type": "bind", "source": str(folder), "options": ["rbind", "ro"]})
    return mounts


def _mount(destination: str, kind: str, *options: str) -> dict[str, Any]:
    return {"destination": destination, "type": kind, "source": kind, "options": list(options)}


def _host_modules() -> Path | None:
    """Returns the host's folder of loadable modules, or None if its kernel has everything built in."""
    folder = Path("/lib/modules") / os.uname().release
    return folder if folder.is_dir() else None


def _configured_modules() -> list[str]:
    """Returns those of `_BUILT_IN_OPTIONS` that the kernel has built in; all if it does not tell, because no pod network works without them."""
    config = Path("/proc/config.gz")
    if not config.exists():
        return list(_BUILT_IN_OPTIONS)
    lines = gzip.decompress(config.read_bytes()).decode().splitlines()
    return [name for name, option in _BUILT_IN_OPTIONS.items() if f"{option}=y" in lines]


def has_module(name: str) -> bool:
    """Returns True if preflight finds one of `_BUILT_IN_OPTIONS` on the machines that share this kernel."""
    if _host_modules():
        return subprocess.run(["modprobe", "-n", "-q", name], check=False).returncode == 0
    return name in _configured_modules()


def _write_module_list(layout: Layout, machine: str) -> None:
    """Writes the list of built-in modules for modprobe(8), unless the host's folder is mounted there.

    A kernel with everything built in has no /lib/modules. Without the list, every `modprobe br_netfilter` of an install
    script would fail although the feature exists. Distributions ship the same list with such a kernel.
    """
    root = layout.rootfs(machine)
    folder = root / "lib/modules" / os.uname().release
    folder.mkdir(parents=True, exist_ok=True)
    if _host_modules():
        return
    present = [name for name, sign in _BUILT_IN_MODULES.items() if Path(sign).exists()] + _configured_modules()
    (folder / "modules.builtin").write_text("".join(f"kernel/{name}.ko\n" for name in present))
    (folder / "modules.order").touch()
    run("depmod", "--basedir", str(root), os.uname().release, lab=layout.lab)
