"""Runs and reads the script that looks at a host of a foreign cluster. Its output is foreign data."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterator, Mapping
from typing import Any

from sealcluster.core.facts import HostFacts
from sealcluster.core.key_files import OWN_FILES
from sealcluster.core.look import ForeignNode, Look, Runtime
from sealcluster.host.output import sections, text
from sealcluster.host.scripts import Layout, program
from sealcluster.pki.inspection import read_certificate

_NAME = r"[a-z0-9][-a-z0-9.]{0,252}"
_NODE = re.compile(
    rf"({_NAME})\|([0-9a-f.: ]{{0,200}})\|(\w{{0,64}})\|([-+.\w]{{0,64}})\|([-+.:/~\w]{{0,100}})\|(True|False|Unknown|)", re.ASCII
)
_USUAL = {
    "state": "/run/containerd",
    "grpc.address": "/run/containerd/containerd.sock",
    "cni.bin_dir": "/opt/cni/bin",
    "cni.bin_dirs": ["/opt/cni/bin"],
    "cni.conf_dir": "/etc/cni/net.d",
    "containerd.default_runtime_name": "runc",
    "containerd.runtimes.runc.options.BinaryName": "/usr/bin/runc",
    "registry.config_path": "/etc/containerd/certs.d",
}
"""Values that containerd has with a built-in image."""
_CRI = ("cri", "io.containerd.grpc.v1.cri", "io.containerd.cri.v1.runtime", "io.containerd.cri.v1.images")
"""Sections of the CRI plugin in the three versions of containerd's configuration."""


def look_script(layout: Layout, mark: str) -> str:
    """The whole script."""
    return program("look", {"R": layout.prefix, "N": mark, "KEYS": OWN_FILES})


def parse_look(output: bytes, mark: str, facts: HostFacts) -> Look:
    """Raises ValueError if the output is incomplete, or has a Node that makes no sense."""
    found = {title: text(content) for title, content in sections(output, mark)}
    if "end" not in found:
        raise ValueError("the output is incomplete")

    def titled(word: str) -> dict[str, str]:
        return {title.partition(" ")[2]: content for title, content in found.items() if title.startswith(f"{word} ")}

    def lines(title: str, pattern: str) -> tuple[str, ...]:
        return tuple(line for line in found.get(title, "").splitlines() if re.fullmatch(pattern, line, re.ASCII))

    certificates = {name: read_certificate(pem, name) for name, pem in facts.certificates.items() if name != "kubelet.conf"}
    api = certificates.get("apiserver")
    registry = "".join(lines("registry", f"{_NAME}:[0-9]{{1,5}}")[:1])
    return Look(
        facts,
        authority=found.get("authority", "")[:64],
        others=lines("others", r"[-./\w]{1,100}")[:20],
        obstacles=lines("obstacles", r"[-./\w]{1,100}")[:20],
        runtime=_runtime(found.get("containerd", ""), titled("drop-in"), registry),
        registry=registry,
        serves_registry="serves" in found,
        vip="".join(lines("vip", r"[0-9]{1,3}(\.[0-9]{1,3}){3}")[:1]),
        api_names=frozenset((*(name.lower() for name in api.dns_names), *api.addresses) if api else ()),
        lives=tuple((c.not_before.timestamp(), c.not_after.timestamp()) for c in certificates.values()),
        keys={line[:-65]: line[-64:] for line in lines("keys", r"[-./\w]{1,100} [0-9a-f]{64}")},
        rsa_service_accounts="elliptic" not in found,
        manifests=titled("manifest"),
        rendered=titled("rendered"),
        nodes=tuple(map(_node, found.get("nodes", "").splitlines())),
        documents=titled("document"),
        applications=lines("applications", f"{_NAME}/{_NAME}"),
        error=found.get("error", "")[:300],
    )


def _node(line: str) -> ForeignNode:
    match = _NODE.fullmatch(line)
    if match is None:
        raise ValueError(f"this is no Node: {line[:100]!r}")
    name, addresses, machine_id, version, runtime, ready = match.groups()
    return ForeignNode(name, next((a for a in addresses.split() if "." in a), ""), machine_id, version, runtime, ready == "True")


def _runtime(main: str, drop_ins: Mapping[str, str], registry: str) -> Runtime:
    """The texts may have passwords, so only the names of settings leave this function."""
    try:
        values, others = _values(main), [_values(text) for text in drop_ins.values()]
    except (tomllib.TOMLDecodeError, RecursionError):
        return Runtime(settings=("text that is no TOML",))
    kept = {name for each in others for name in _unusual(each)}
    # sealos sets these two itself.
    replaced = {f"registry.configs.{registry}", "containerd.runtimes.crun"} if registry else set()
    if registry and values.get(("containerd", "default_runtime_name")) == "crun":
        replaced.add("containerd.default_runtime_name")
    root = str(values.get(("root",)) or Runtime().root)
    snapshotter = str(values.get(("containerd", "snapshotter")) or values.get(("snapshotter",)) or Runtime().snapshotter)
    if not re.fullmatch(r"/[-./\w]{1,200} [-\w]{1,30}", f"{root} {snapshotter}", re.ASCII):
        return Runtime(settings=("root or snapshotter",))
    return Runtime(root, snapshotter, tuple(sorted(set(_unusual(values)) - kept - replaced))[:20])


def _values(text: str) -> dict[tuple[str, ...], Any]:
    """By path. Those of the CRI plugin are without their section."""

    def leaves(table: Mapping[str, Any], *path: str) -> Iterator[tuple[tuple[str, ...], Any]]:
        for name, value in table.items():
            yield from leaves(value, *path, name) if isinstance(value, dict) else (((*path, name), value),)

    return {path[2:] if path[0] == "plugins" and path[1:2] and path[1] in _CRI else path: v for path, v in leaves(tomllib.loads(text))}


def _unusual(values: Mapping[tuple[str, ...], Any]) -> Iterator[str]:
    for path, value in values.items():
        name = ".".join(path)
        other_runtime = path[:2] == ("containerd", "runtimes") and path[2:3] != ("runc",)
        if other_runtime or path[:2] in (("registry", "mirrors"), ("registry", "configs"), ("registry", "auths")):
            yield re.sub(r"[^-.:*\w]", "?", ".".join(path[:3]), flags=re.ASCII)[:100]
        elif (
            name == "imports"
            and not all(str(file).startswith("/etc/containerd/conf") for file in (value if isinstance(value, list) else ()))
        ) or (name in _USUAL and value and value != _USUAL[name] and not str(value).startswith(f"{_USUAL[name]}:")):
            yield name
