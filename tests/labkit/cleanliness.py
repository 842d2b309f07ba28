"""Snapshots of a machine's state, and their comparison. Shares no code with SealCluster.

A snapshot covers files outside of caches and logs (type, mode, owner, content or target), systemd units, network links, addresses,
routes, policy rules, packet filter rules and sets, mounts, listening ports, processes, network namespaces and sysctls.
"""

import ast
import fnmatch
from dataclasses import dataclass
from typing import Any

LOOK = r"""
import hashlib, os, re, subprocess

SKIP = ("/proc", "/sys", "/dev", "/tmp", "/var/tmp", "/var/cache", "/run/systemd", "/run/udev", "/run/log", "/run/user", "/run/dbus")
LOGS = "/var/log"
VOLATILE = re.compile(
    r"^(kernel\.(random|ns_last_pid|pty|sched_domain)|fs\.(dentry-state|inode|file-nr|aio-nr|quota)|.*nf_conntrack_count"
    r"|net\.(ipv4|ipv6)\.(conf|neigh)\.(?!all|default)|net\.ipv[46]\.route\.|kernel\.(perf|hung_task_detect|tainted|osrelease|version))"
)


def run(*words):
    try:
        done = subprocess.run(words, capture_output=True, text=True, errors="replace")
    except FileNotFoundError:
        return []
    return [line.rstrip() for line in done.stdout.splitlines() if line.strip()]


def files():
    found = {}
    for top, folders, names in os.walk("/", followlinks=False):
        folders[:] = [f for f in folders if os.path.join(top, f) not in SKIP]
        for name in [*folders, *names]:
            path = os.path.join(top, name)
            try:
                info = os.lstat(path)
            except OSError:
                continue
            mode = oct(info.st_mode)
            if path.startswith(LOGS + "/") or path.startswith("/run/"):
                found[path] = "present"
            elif os.path.islink(path):
                found[path] = "-> " + os.readlink(path)
            elif os.path.isfile(path):
                with open(path, "rb") as stream:
                    found[path] = f"{mode} {info.st_uid}:{info.st_gid} " + hashlib.sha256(stream.read()).hexdigest()[:16]
            else:
                found[path] = f"{mode} {info.st_uid}:{info.st_gid}"
    return found


def rules(tool):
    return [re.sub(r"\[\d+:\d+\]", "", line).strip() for line in run(tool) if not line.startswith("#")]


def ports():
    found = set()
    for kind, state in (("tcp", "0A"), ("tcp6", "0A"), ("udp", "07"), ("udp6", "07")):
        for line in open(f"/proc/net/{kind}").readlines()[1:]:
            fields = line.split()
            if fields[3] == state:
                found.add(f"{kind} {int(fields[1].rpartition(':')[2], 16)}")
    return sorted(found)


def processes():
    found = set()
    for pid in os.listdir("/proc"):
        if pid.isdigit():
            try:
                if os.readlink(f"/proc/{pid}/exe"):
                    found.add(open(f"/proc/{pid}/comm").read().strip())
            except OSError:
                continue
    return sorted(found - {"python3", "sh", "bash", "runc", "nsenter", "(sd-pam)"})


def units():
    found = {}
    for line in run("systemctl", "list-unit-files", "--no-legend", "--plain"):
        fields = line.split()
        found["file " + fields[0]] = fields[1]
    for line in run("systemctl", "list-units", "--all", "--no-legend", "--plain"):
        fields = line.split()
        if not re.match(r"(session-|user|run-|init\.scope|.*\.(device|mount|timer|automount|slice)$|.*@\d|ssh@|systemd-)", fields[0]):
            found["unit " + fields[0]] = " ".join(fields[1:4])
    return found


def settings():
    found = {}
    for line in run("sysctl", "-a"):
        key, _, value = line.partition(" = ")
        if not VOLATILE.match(key):
            found[key] = value
    return found


def routes(*family):
    # A route from a router's advertisement shows the rest of its lifetime.
    return sorted(re.sub(r" expires -?[0-9]+sec", "", line) for line in run("ip", *family, "route", "show", "table", "all"))


def mounts():
    found = set()
    for line in open("/proc/self/mountinfo"):
        fields = line.split()
        at = fields.index("-")
        found.add(f"{fields[4]} {fields[at + 1]}")
    return sorted(found)


print({
    "files": files(), "units": units(), "settings": settings(),
    "links": [l.split(": ")[1].split("@")[0] for l in run("ip", "-o", "link")],
    "addresses": sorted(" ".join(l.split()[1:4]) for l in run("ip", "-o", "addr") if " fe80" not in l),
    "routes": routes(),
    "routes6": sorted(l for l in routes("-6") if "fe80" not in l and "ff00" not in l),
    "policy": run("ip", "rule"),
    "iptables": rules("iptables-save"), "ip6tables": rules("ip6tables-save"), "nft": run("nft", "list", "tables"),
    "ipsets": run("ipset", "list", "-n"), "ipvs": run("ipvsadm", "-Ln") if os.path.exists("/proc/net/ip_vs") else [],
    "mounts": mounts(), "ports": ports(), "processes": processes(), "netns": sorted(os.listdir("/run/netns")) if os.path.isdir("/run/netns") else [],
})
"""

Picture = dict[str, Any]


@dataclass(frozen=True)
class Intended:
    """An expected difference: a shell pattern for lines of `differences`, and the reason."""

    pattern: str
    why: str


INTENDED = (
    Intended("settings [!n]*", "lab machines share one kernel: only net.* belongs to a machine, and the lab restores the rest"),
    Intended("settings net.netfilter.nf_conntrack_*", "limits of the connection table that all machines of the lab share"),
    Intended("files /run/motd.dynamic: *", "written by pam_motd at the first login over SSH"),
    Intended("files /run/xtables.lock: *", "lock file that every call of iptables leaves until the next boot"),
    Intended(
        "units unit network-online.target: *",
        "systemd reached this target because a unit required it; it has no effect and lasts until the next boot",
    ),
    Intended("files /etc/*-: *", "copy of the accounts before the last call of useradd or userdel"),
    Intended("files /etc/.pwd.lock: nothing became *", "lock file of useradd and userdel"),
    Intended("ip*tables [*][a-z]*: new", "an empty table, which any call of iptables creates"),
    Intended("ip*tables :* ACCEPT: new", "built-in chain of an empty table with its default policy"),
    Intended("ip*tables COMMIT: new", "end of an empty table in iptables-save's output"),
    Intended("nft table ip* [fmn]*: new", "the same empty tables filter, mangle and nat, as nft shows them"),
    Intended("files /run/sudo*", "sudo's records of a user's logins, until the next boot"),
    Intended("files /var/lib/sudo/*", "sudo's note that it has shown its lecture"),
    Intended("files /run/NetworkManager/*", "NetworkManager's notes on interfaces and name servers, until the next boot"),
    Intended("files /run/ufw.lock: *", "lock file that every call of ufw leaves until the next boot"),
    Intended("units unit *-wait-online.service: nothing became masked *", "systemd has looked at it for network-online.target"),
    Intended("processes systemd-hostnam: gone", "NetworkManager starts it at boot, and it ends when it is idle"),
    Intended("processes nm-dispatcher: *", "NetworkManager starts it when an interface changes, and it ends when it is idle"),
    Intended("units unit NetworkManager-dispatcher.service: *", "the unit of that process"),
    Intended("mounts /run/user/* tmpfs: *", "logind keeps it for ten seconds after a user's last login"),
    Intended("files /var/log/sudo.log: nothing became *", "sudo's log begins with the first command"),
    Intended("files /var/log/user.log: nothing became *", "rsyslog makes each file for its first message"),
    Intended("files /var/backups/*: nothing became *", "a timer copies the list of packages at midnight"),
)
"""Expected differences of any clean machine."""

REBOOTED = (
    Intended("units unit machine-ssh-keys.service: loaded active exited became loaded inactive dead", "it runs at the first boot only"),
    Intended("settings net.ipv4.tcp_fastopen_key: *", "the kernel draws it at each boot, once systemd-resolved listens"),
)
"""Further differences of a machine that has booted between the two pictures."""
LOADED_MODULES = Intended("settings net.*: nothing became *", "a kernel module brings its settings, and stays loaded until the next boot")
"""Expected on a machine with a kernel of its own."""


def picture(machine: Any) -> Picture:
    """Takes a snapshot of a machine."""
    done = machine.exec("python3 - <<'LOOK'\n" + LOOK + "\nLOOK", timeout=300)
    seen: Picture = ast.literal_eval(done.stdout.decode())
    return seen


def differences(before: Picture, after: Picture) -> list[str]:
    """Returns one line per difference: aspect, item, old and new value."""
    lines = []
    for aspect in before:
        old, new = before[aspect], after[aspect]
        if isinstance(old, dict):
            changed = (key for key in sorted({*old, *new}) if old.get(key) != new.get(key))
            lines += [f"{aspect} {key}: {old.get(key, 'nothing')} became {new.get(key, 'nothing')}" for key in changed]
        else:
            lines += [f"{aspect} {item}: gone" for item in sorted({*old} - {*new})]
            lines += [f"{aspect} {item}: new" for item in sorted({*new} - {*old})]
    return lines


def dirt(before: Picture, after: Picture, *more: Intended) -> list[str]:
    """Returns unexpected differences."""
    intended = (*INTENDED, *more)
    return [line for line in differences(before, after) if not any(fnmatch.fnmatchcase(line, i.pattern) for i in intended)]


def assert_clean(before: dict[str, Picture], after: dict[str, Picture], *more: Intended) -> None:
    """Raises AssertionError with all unexpected differences of all machines."""
    found = [f"{name}: {line}" for name in before for line in dirt(before[name], after[name], *more)]
    if found:
        raise AssertionError(f"{len(found)} unexpected differences:\n" + "\n".join(found))
