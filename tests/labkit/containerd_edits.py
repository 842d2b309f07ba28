"""What other tools do to containerd's files, and checks that a lab cluster copes with it."""

import re
from collections.abc import Callable

CONFIG = "/etc/containerd/config.toml"
GPU_FILE = "/etc/containerd/conf.d/99-nvidia.toml"
CERTS = "/etc/containerd/certs.d"
SPEGEL = "[host.'http://127.0.0.1:30020']\ncapabilities = ['pull', 'resolve']\ndial_timeout = '200ms'"
"""The default hosts.toml of Spegel. It has no newline at its end."""


def nvidia_drop_in(config: str) -> str:
    """Returns a file such as NVIDIA's toolkit writes: a copy of the CRI sections of this configuration, with one more runtime."""
    top, *tables = re.split(r"(?m)^(?= *\[)", config)
    (version,) = re.findall(r"(?m)^version = (\d+)", top)
    copied = "".join(table for table in tables if re.match(r" *\[plugins\..io\.containerd\.(grpc\.v1\.cri|cri\.v1\.)", table))
    plugin = "grpc.v1.cri" if version == "2" else "cri.v1.runtime"
    runtime = f'plugins."io.containerd.{plugin}".containerd.runtimes.nvidia'
    options = 'BinaryName = "/usr/bin/nvidia-container-runtime"\nSystemdCgroup = true'
    return f'version = {version}\n{copied}[{runtime}]\nruntime_type = "io.containerd.runc.v2"\n[{runtime}.options]\n{options}\n'


def _output(machine, command: str) -> str:
    return machine.exec(command).stdout.decode()


def add_gpu_runtime(machine) -> None:
    """Does what NVIDIA's toolkit does. That also saves the main file again, without its comments."""
    machine.exec(f"cat >{GPU_FILE}", input=nvidia_drop_in(_output(machine, f"cat {CONFIG}")).encode())
    machine.exec(f"sed -i '/^#/d' {CONFIG} && systemctl restart containerd")


def assert_gpu_runtime_has_stayed(machine, pause_image: str) -> None:
    """The running containerd has the runtime, and its drop-in has this pause image."""
    assert "nvidia-container-runtime" in _output(machine, "crictl info")
    assert f'"{pause_image}"' in _output(machine, f"cat {GPU_FILE}")
    assert "try-containerd" in _output(machine, "cat /var/lib/sealcluster/journal")


def assert_repaired_after_spegel(machine, image: str, reconcile: Callable[[], object]) -> None:
    """After Spegel's edit, the host pulls this image from the cluster's registry again, and keeps Spegel's mirror."""
    machine.exec(f'cd {CERTS} && set -- * && mkdir _backup && mv "$@" _backup && mkdir _default')
    machine.exec(f"cat >{CERTS}/_default/hosts.toml", input=SPEGEL.encode())
    reconcile()
    repaired = _output(machine, f"cat {CERTS}/_default/hosts.toml")
    assert SPEGEL in repaired and "sealos.hub" in repaired
    machine.exec(f"crictl pull {image} && crictl pull $(grep -o 'sealos.hub:[^\"]*' {CONFIG})")
    machine.exec(f"rm -r {CERTS}/_backup")


def assert_repaired_after_empty_config(machine, reconcile: Callable[[], object]) -> None:
    """A containerd that has started with an empty file runs with the image's settings again."""
    with_systemd = '"SystemdCgroup": true'
    # containerd would try to pull its default pause image from the internet.
    ours, default = (
        re.search(r"[\w.:/]+/pause:[\d.]+", _output(machine, f"containerd config {which}"))[0] for which in ("dump", "default")
    )
    machine.exec(f"ctr -n k8s.io images tag --force {ours} {default}")
    machine.exec(f": >{CONFIG} && sleep 1 && systemctl restart containerd")
    info = "for i in $(seq 30); do crictl info && exit; sleep 1; done; exit 1"
    assert with_systemd not in _output(machine, info)
    reconcile()
    assert with_systemd in _output(machine, info)
