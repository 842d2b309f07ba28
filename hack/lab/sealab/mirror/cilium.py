"""Cilium's chart and container images, under upstream's addresses. The agent's image lacks Envoy, which no registry of packages has."""

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

from sealab.containers import Packer, _packet_filters
from sealab.debian import installed, with_libraries
from sealab.errors import LabError
from sealab.gobuild import binaries, binary, origin
from sealab.gobuild.toolchain import go, go_env
from sealab.mirror import charts
from sealab.mirror.images import _publish as publish
from sealab.oci import Entry, Image, Settings, tree

VERSION = "1.20.5"
_SETTINGS = Settings(env={"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"})
_PACKAGES = ("bash", "bpftool", "clang-19", "coreutils", "grep", "iproute2", "ipset", "iptables", "kmod", "mount", "sed", "util-linux")
_TOOLS = (
    *(f"bin/{name}" for name in ("bash", "cat", "cp", "grep", "ip", "ls", "mkdir", "mount", "mv", "rm")),
    *(f"usr/bin/{name}" for name in ("basename", "env", "nsenter")),
    "usr/sbin/bpftool",
    "usr/lib/llvm-19/bin/clang",
)
_PROGRAMS = ("cilium-agent", "cilium-dbg", "cilium-health-responder", "cilium-mount", "cilium-sysctlfix")
_SCRIPTS = ("images/cilium/init-container.sh", "plugins/cilium-cni/install-plugin.sh", "plugins/cilium-cni/cni-uninstall.sh")


def inputs() -> list[str]:
    """Returns texts that change whenever the mirror's content for Cilium does."""
    return [origin("cilium-agent"), Path(__file__).read_text(), Path(charts.__file__).read_text()]


def write(folder: Path) -> None:
    """Writes Cilium's part of the mirror."""
    binaries([*_PROGRAMS, "cilium-cni", "cilium-operator-generic"])  # one `go build`
    sources = _sources()
    operator = Entry("usr/bin/cilium-operator-generic", source=binary("cilium-operator-generic"), mode=0o755)
    publish(folder, "quay.io/cilium/cilium", f"v{VERSION}", lambda packer: _agent(packer, sources), ())
    publish(folder, "quay.io/cilium/operator-generic", f"v{VERSION}", lambda packer: packer.pack(_SETTINGS, [operator]), ())
    charts.publish(folder, "quay.io/cilium/charts/cilium", VERSION, sources / "install/kubernetes/cilium")


def _sources() -> Path:
    command = [str(go()), "mod", "download", "-json", f"github.com/cilium/cilium@v{VERSION}"]
    done = subprocess.run(command, cwd="/", env=go_env(), capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise LabError(f"finding the sources of Cilium: go mod download exited {done.returncode}: {done.stdout} {done.stderr}")
    return Path(json.loads(done.stdout)["Dir"])


def _agent(packer: Packer, sources: Path) -> Image:
    own = [Entry(f"usr/bin/{name}", source=binary(name), mode=0o755) for name in _PROGRAMS]
    own += [Entry("opt/cni/bin/cilium-cni", source=binary("cilium-cni"), mode=0o755)]
    own += [Entry(Path(script).name, source=sources / script, mode=0o755) for script in _SCRIPTS]
    own += [entry for entry in tree(sources / "bpf", "var/lib/cilium/bpf", keep_modes=False) if "/tests" not in entry.path]
    return packer.pack(_SETTINGS, _system(), own)


def _system() -> Iterator[Entry]:
    """Yields a shell, the tools that the chart's scripts call, and the compiler with which the agent builds its BPF programs."""
    root, headers = installed(_PACKAGES), "usr/lib/llvm-19/lib/clang"
    yield from with_libraries(root, _TOOLS)
    yield from tree(root / headers, headers)
    yield from _packet_filters("")
    yield Entry("usr/bin/sh", link="bash")
    yield Entry("usr/bin/clang", link="../lib/llvm-19/bin/clang")
    yield Entry("var/run", link="../run")
    yield Entry("tmp", mode=0o1777)
