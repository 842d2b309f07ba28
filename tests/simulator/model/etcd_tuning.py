"""The flags of etcd that may change in a running cluster, in the manifests of machines."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import lru_cache

import yaml

from sealcluster.api.kubeadm import ETCD_TUNING
from simulator.model.machine import MANIFESTS, Machine

MANIFEST = f"{MANIFESTS}/etcd.yaml"
QUOTA = "quota-backend-bytes"
_FLAG = re.compile(r"^    - --([a-z-]+)=(.*)\n", re.MULTILINE)


def configured(config: bytes) -> dict[str, str]:
    """Return the flags in kubeadm's configuration."""
    if not any(name.encode() in config for name in ETCD_TUNING):
        return {}
    cluster = next(each for each in yaml.load_all(config, yaml.CSafeLoader) if each and each["kind"] == "ClusterConfiguration")
    flags = cluster.get("etcd", {}).get("local", {}).get("extraArgs", {})
    pairs = flags.items() if isinstance(flags, dict) else ((flag["name"], flag["value"]) for flag in flags)
    return {name: str(value) for name, value in pairs if name in ETCD_TUNING}


def in_manifest(manifest: bytes) -> dict[str, str]:
    """Return the flags in a manifest."""
    return dict(_flags(manifest))


@lru_cache(64)
def _flags(manifest: bytes) -> tuple[tuple[str, str], ...]:
    return tuple(_FLAG.findall(manifest.decode()))


def of(machine: Machine) -> dict[str, str]:
    """Return the flags that the machine's etcd is given."""
    return in_manifest(machine.files.read(MANIFEST) or b"")


def with_flags(manifest: bytes, flags: Mapping[str, str]) -> bytes:
    """Return the manifest with exactly these flags."""
    lines = "".join(f"    - --{name}={value}\n" for name, value in sorted(flags.items()))
    return _FLAG.sub("", manifest.decode()).replace("    image:", f"{lines}    image:", 1).encode()


def put(machine: Machine, flags: Mapping[str, str]) -> None:
    """Write these flags into the machine's manifest."""
    machine.files.write(MANIFEST, with_flags(machine.files.read(MANIFEST) or b"", flags), 0o600)


def keep_copy(machine: Machine) -> None:
    """Copy the manifest, so that it does not look edited."""
    machine.manifest_copies["etcd.yaml"] = machine.files.read(MANIFEST) or b""
    machine.healthy_manifests.pop("etcd.yaml", None)


def refusal(flags: Mapping[str, str]) -> str:
    """Return why etcd does not start with these flags; empty if it does."""
    heartbeat, election = int(flags.get("heartbeat-interval", 100)), int(flags.get("election-timeout", 1000))
    if 5 * heartbeat > election:
        return f"--election-timeout[{election}ms] should be at least as 5 times as --heartbeat-interval[{heartbeat}ms]"
    return ""
