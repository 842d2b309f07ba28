"""Compares how kubelet and containerd run on a foreign host with how they would run with the files of the built-in image.

The host's files may have passwords. Values that can be secret leave this module only as a mask.
"""

from __future__ import annotations

import functools
import re
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from sealcluster.core.flags import parse_flags
from sealcluster.core.inspection import HIDDEN, Change, Runtime, shown
from sealcluster.host.services import Service, service, variables_in
from sealcluster.images.builtin.recipe import load_recipe
from sealcluster.readers import yaml_reader
from sealcluster.render.gotemplate.template import render

KUBELET_FLAGS = "/var/lib/kubelet/kubeadm-flags.env"
CONTAINERD = "/etc/containerd/config.toml"
DROP_INS = "/etc/containerd/conf.d/"
MIRRORS = "/etc/containerd/certs.d"
_INSTALLED = {
    "etc/kubelet.service": "/etc/systemd/system/kubelet.service",
    "etc/10-kubeadm.conf": "/etc/systemd/system/kubelet.service.d/10-kubeadm.conf",
    "etc/containerd.service": "/etc/systemd/system/containerd.service",
    "etc/config.toml.tmpl": CONTAINERD,
}
"""Where the image's init script puts its files."""
_NOT_CARRIED = frozenset({"config", "kubeconfig", "bootstrap-kubeconfig", "image-service-endpoint"})
"""Flags of the kubelet that must have the image's value: kubeadm and SealCluster write the files that they name."""
_PLAIN_FLAG = re.compile(r"--[-\w]+=[-+\w.,:/=<%@*]*", re.ASCII)
"""A flag that neither systemd nor a shell reads as anything else."""
_CRI = ("cri", "io.containerd.grpc.v1.cri", "io.containerd.cri.v1.runtime", "io.containerd.cri.v1.images")
"""Sections of the CRI plugin in the three versions of containerd's configuration."""
_SECRET = re.compile(r"auth|header|pass|token|secret|credential|key|env", re.IGNORECASE)


@dataclass(frozen=True)
class Forecast:
    """What the conversion would change on one host."""

    files: Mapping[str, str]
    """The host's units and settings, by path."""
    removed: Sequence[str] = ()
    """Paths that the conversion removes."""
    kubelet: Sequence[str] = ()
    """The command line of the kubelet that runs; empty if none does."""
    defaults: str = ""
    """The output of `containerd config default`."""
    sealos_registry: str = ""

    @cached_property
    def carried_flags(self) -> tuple[str, ...]:
        """The flags of the kubelet that only the former unit has, and that kubeadm's file of flags can hold."""
        now, then = parse_flags(self._kubelet_now.command[1:]), parse_flags(service(self._files_then, "kubelet").command[1:])
        lost = (name for name in now if name not in _NOT_CARRIED and not _keeps(now[name], then.get(name, ())))
        flags = (f"--{name}={value}" for name in lost for value in now[name])
        return tuple(flag for flag in flags if _PLAIN_FLAG.fullmatch(flag))

    def changes(self) -> Iterator[Change]:
        """Yield all differences but those of `runtime` and of `carried_flags`."""
        flags = " ".join((variables_in(self.files.get(KUBELET_FLAGS, "")).get("KUBELET_KUBEADM_ARGS", ""), *self.carried_flags))
        files = {**self._files_then, KUBELET_FLAGS: f'KUBELET_KUBEADM_ARGS="{flags}"'}
        yield from _service_changes("kubelet", self._kubelet_now, service(files, "kubelet"))
        yield from _service_changes("containerd", service(self.files, "containerd"), service(files, "containerd"))
        try:
            yield from self._containerd_changes()
        except (tomllib.TOMLDecodeError, RecursionError):
            yield Change("containerd/config.toml", obstacle="it is no valid TOML")

    def runtime(self) -> Runtime:
        """Return where containerd has its data. For unreadable settings, `changes` has an entry."""
        try:
            values = _settings(self.files)
        except (tomllib.TOMLDecodeError, RecursionError):
            return Runtime()
        root = str(values.get("root") or Runtime().root)
        snapshotter = str(values.get("containerd.snapshotter") or values.get("snapshotter") or Runtime().snapshotter)
        is_plain = re.fullmatch(r"/[-./\w]{1,200} [-\w]{1,30}", f"{root} {snapshotter}", re.ASCII)
        return Runtime(root, snapshotter) if is_plain else Runtime()

    @cached_property
    def _kubelet_now(self) -> Service:
        started = service(self.files, "kubelet")
        return Service(tuple(self.kubelet) or started.command, started.environment)

    @cached_property
    def _files_then(self) -> dict[str, str]:
        return {path: text for path, text in self.files.items() if path not in self.removed} | _image_files()

    def _containerd_changes(self) -> Iterator[Change]:
        now, defaults, runtime = _settings(self.files), _leaves(self.defaults), self.runtime()
        then = _settings(self._files_then) | {"root": runtime.root, "containerd.snapshotter": runtime.snapshotter}
        then |= {"snapshotter": runtime.snapshotter}
        for name, value in now.items():
            usual = then.get(name, defaults.get(name))
            if name.startswith("registry.mirrors.") and name in then:
                yield Change(f"containerd/conf.d/{name}", obstacle="containerd refuses it beside config_path")
            elif value != usual and (value or usual) and not self._is_replaced(name, value):
                hidden = _SECRET.search(name)
                yield Change(f"containerd/{name}", HIDDEN if hidden else shown(value), HIDDEN if hidden and usual else shown(usual))

    def _is_replaced(self, name: str, value: Any) -> bool:
        """Return True if something else does afterwards what this setting of containerd does now."""
        values = [str(each) for each in value] if isinstance(value, list) else [str(value)]
        if name == "imports":
            return all(path.startswith(DROP_INS) for path in values)
        if mirror := re.fullmatch(r"registry\.mirrors\.(.+)\.endpoint", name):
            hosts = self.files.get(f"{MIRRORS}/{mirror[1]}/hosts.toml", "")
            return all(url.rstrip("/") in hosts for url in values)
        if name == "registry.config_path":
            return values[0].partition(":")[0] in ("", MIRRORS)
        if name == "containerd.runtimes.runc.options.BinaryName":
            return values == ["/usr/bin/runc"]
        of_sealos = (f"registry.configs.{self.sealos_registry}.", "containerd.runtimes.crun.", "max_container_log_line_size")
        return bool(self.sealos_registry) and (name.startswith(of_sealos) or value == "crun")


@functools.cache
def _image_files() -> dict[str, str]:
    """Return the units and settings of the newest built-in image, by their path on a host."""
    paths = load_recipe().paths
    env = {**yaml_reader.load(paths["image.yaml"].read_text())[0]["env"], "sandboxImage": "pause"}
    return {target: render(paths[source].read_text(), env, name=source) for source, target in _INSTALLED.items()}


def _keeps(now: Sequence[str], then: Sequence[str]) -> bool:
    """Return True if a flag keeps its effect. Of several values, some flags take the last and some take all."""
    return now[-1:] == then[-1:] and set(now) <= set(then)


def _service_changes(unit: str, now: Service, then: Service) -> Iterator[Change]:
    if not now.command:
        return
    program = then.command[0] if then.command else ""
    if program != f"/usr/bin/{unit}":
        yield Change(f"{unit}/ExecStart", obstacle=f"a drop-in starts {shown(program)} instead of the image's program")
    has, would = parse_flags(now.command[1:]), parse_flags(then.command[1:])
    for name in sorted(has.keys() | would.keys()):
        if not _keeps(has.get(name, ()), would.get(name, ())) and has.get(name) != (CONTAINERD,):
            yield Change(f"{unit}/--{name}", shown(has.get(name)), shown(would.get(name)))
    for name, value in sorted(now.environment.items()):
        if then.environment.get(name) != value and not name.startswith("KUBELET_"):
            yield Change(f"{unit}/env.{name}", HIDDEN, HIDDEN if name in then.environment else "")


def _settings(files: Mapping[str, str]) -> dict[str, Any]:
    """Return containerd's settings from its main file and its drop-ins. Raises TOMLDecodeError."""
    texts = [files.get(CONTAINERD, ""), *(files[path] for path in sorted(files) if path.startswith(DROP_INS))]
    return {name: value for text in texts for name, value in _leaves(text).items()}


def _leaves(text: str) -> dict[str, Any]:
    """Return the values of a configuration by their dotted path. Those of the CRI plugin are without their section."""

    def below(table: Mapping[str, Any], *path: str) -> Iterator[tuple[str, Any]]:
        for name, value in table.items():
            if isinstance(value, dict):
                yield from below(value, *(() if path == ("plugins",) and name in _CRI else (*path, name)))
            else:
                yield ".".join((*path, name)), value

    return dict(below(tomllib.loads(text)))
