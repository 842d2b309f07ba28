"""Model of the kubelet's settings: how kubeadm writes them, with which of them it does not start, and the return to the former ones."""

from __future__ import annotations

import json
from functools import lru_cache
from typing import Any

import yaml

from sealcluster.core.kubeadm.flags import parse_flags
from sealcluster.core.ops import KUBELET_REFUSED, KubeletFlags, KubeletPatches
from sealcluster.core.paths import KUBEADM_PATCHES
from simulator.model import configs
from simulator.model.execution import Execution, Failed
from simulator.model.kube import ModelKube
from simulator.model.machine import KUBELET, Machine

CONFIG = f"{KUBELET}/config.yaml"
DEFAULTS_PATCH = f"{KUBEADM_PATCHES}/1-defaults/kubeletconfiguration+merge.json"
OWN_PATCH = f"{KUBEADM_PATCHES}/3-host/kubeletconfiguration+merge.json"
FORMER = "/var/lib/sealcluster/kubelet-former"
UNKNOWN_GATE = "NoSuchGate"
"""No kubelet starts with this feature gate."""
UNKNOWN_FLAG = "no-such-flag"
"""Nor with this flag."""
REGISTRATION = "/var/lib/sealcluster/registration"

_KEPT = {CONFIG: f"{FORMER}/config.yaml", DEFAULTS_PATCH: f"{FORMER}/defaults", OWN_PATCH: f"{FORMER}/own"}
_STATES, _STORED = f"{FORMER}/states", f"{FORMER}/stored"
_FORMER_FLAGS, _FORMER_REGISTRATION = f"{FORMER}/flags", f"{FORMER}/registration"
_MANAGERS = {"cpu_manager_state": ("cpuManagerPolicy", "none"), "memory_manager_state": ("memoryManagerPolicy", "None")}
_POLICY_FLAGS = {"cpu-manager-policy": "cpuManagerPolicy", "memory-manager-policy": "memoryManagerPolicy"}


def settings(machine: Machine) -> dict[str, Any]:
    """Return the kubelet's configuration on the disk."""
    return next(iter(configs.load_all(machine.files.text(CONFIG))), None) or {}


def proven_config(machine: Machine) -> str:
    """Return the configuration with which the kubelet has last started well."""
    return machine.files.text(_KEPT[CONFIG]) or machine.files.text(CONFIG)


def proven_flags(machine: Machine) -> tuple[str, str]:
    """Return the flags with which the kubelet has last started well, and the note of those that are from the spec."""
    if machine.files.exists(_FORMER_FLAGS):
        return machine.files.text(_FORMER_FLAGS), machine.files.text(_FORMER_REGISTRATION)
    return machine.kubelet_flags, machine.files.text(REGISTRATION)


def put_first_flags(machine: Machine, config: bytes, registration: str) -> None:
    """Give the kubelet the flags in kubeadm's configuration. The model keeps the address elsewhere."""
    documents = configs.documents(config)
    flags = configs.kubelet_flags(documents.get("InitConfiguration") or documents["JoinConfiguration"])
    machine.kubelet_flags = " ".join(f"--{name}={value}" for name, value in flags.items() if name != "node-ip")
    machine.files.write(REGISTRATION, registration.encode())


def change_flags(machine: Machine, change: KubeletFlags) -> None:
    """Replace the flags that the change names, and keep the former ones."""
    machine.files.write(_FORMER_REGISTRATION, machine.files.text(REGISTRATION).encode())
    machine.files.write(_FORMER_FLAGS, machine.kubelet_flags.encode())
    kept = (word for word in machine.kubelet_flags.split() if word[2:].partition("=")[0].replace("_", "-") not in change.names)
    machine.kubelet_flags = " ".join((*kept, *change.added))
    machine.files.write(REGISTRATION, change.registration.encode())


def put_patches(machine: Machine, patches: KubeletPatches) -> None:
    """Replace the host's patches of the kubelet's settings."""
    for path, text in ((DEFAULTS_PATCH, patches.defaults), (OWN_PATCH, patches.own)):
        machine.files.remove(path)
        if text:
            machine.files.write(path, text.encode())


def write_config(machine: Machine, kube: ModelKube, *, patched: bool = True) -> None:
    """Write the configuration that the cluster stores, with the host's patches if kubeadm was told of them."""
    patches = [machine.files.text(path) for path in (DEFAULTS_PATCH, OWN_PATCH)] if patched else []
    present = machine.files.entries.get(CONFIG)
    machine.files.write(CONFIG, _rendered(kube.settings or kube.first_settings, *patches), present.mode if present else 0o644)


@lru_cache(maxsize=64)
def _rendered(stored: str, *patches: str) -> bytes:
    document = configs.documents(stored.encode()).get("KubeletConfiguration", {})
    for patch in filter(None, patches):
        document = _merged(document, json.loads(patch))
    return yaml.dump(document, Dumper=yaml.CSafeDumper).encode()


def _merged(document: Any, patch: Any) -> Any:
    """Apply a merge patch as in RFC 7386."""
    if not isinstance(patch, dict):
        return patch
    base = document if isinstance(document, dict) else {}
    merged = base | {name: _merged(base.get(name), value) for name, value in patch.items()}
    return {name: value for name, value in merged.items() if value is not None}


def refusal(machine: Machine) -> str:
    """Return why the kubelet does not start with the files on the disk. If it does, write the files of its managers."""
    flags = parse_flags(machine.kubelet_flags.split())
    if UNKNOWN_FLAG in flags:
        return f"failed to parse kubelet flag: unknown flag: --{UNKNOWN_FLAG}"
    config = settings(machine) | {field: flags[flag][-1] for flag, field in _POLICY_FLAGS.items() if flag in flags}
    if UNKNOWN_GATE in config.get("featureGates", {}):
        return f"unrecognized feature gate: {UNKNOWN_GATE}"
    if config.get("shutdownGracePeriodByPodPriority") and config.get("shutdownGracePeriod"):
        return "Cannot specify both shutdownGracePeriodByPodPriority and shutdownGracePeriod at the same time"
    reserves_cpu = any("cpu" in config.get(name, {}) for name in ("kubeReserved", "systemReserved")) or config.get("reservedSystemCPUs")
    if config.get("cpuManagerPolicy") == "static" and not reserves_cpu:
        return "the static policy requires systemreserved.cpu + kubereserved.cpu to be greater than zero"
    for file, (field, default) in _MANAGERS.items():
        policy = config.get(field, default)
        if machine.files.text(f"{KUBELET}/{file}") not in ("", policy):
            return f'configured policy "{policy}" differs from state checkpoint policy, please delete {file}'
        machine.files.write(f"{KUBELET}/{file}", policy.encode())
    return ""


def before_upgrade(machine: Machine, *, settings_follow: bool) -> None:
    """Keep the present settings if the upgrade may write new ones, or else forget older ones."""
    if settings_follow:
        _keep(machine)
    else:
        machine.files.remove(FORMER)


def _keep(machine: Machine) -> None:
    """Keep the present settings, unless an earlier job has done so."""
    if machine.files.exists(FORMER):
        return
    for path, copy in _KEPT.items():
        machine.files.write(copy, machine.files.read(path) or b"")


def undo_interrupted_change(machine: Machine) -> None:
    """Put the former settings back if a job has replaced them and not ended."""
    is_changed = machine.files.exists(_FORMER_FLAGS) or machine.files.read(CONFIG) != machine.files.read(_KEPT[CONFIG])
    if machine.files.exists(_STATES) and is_changed:
        _put_former(machine)


def begin_change(machine: Machine, states: tuple[str, ...]) -> None:
    """Undo a change that was interrupted, and keep what the return to the present settings needs."""
    undo_interrupted_change(machine)
    _keep(machine)
    machine.files.write(_STATES, " ".join(states).encode())


def cancel_change(machine: Machine) -> None:
    """Put the former patches back, and forget the former settings unless an earlier job has replaced them."""
    _put_former_patches(machine)
    if not machine.files.exists(_STORED) and machine.files.read(CONFIG) == machine.files.read(_KEPT[CONFIG]):
        machine.files.remove(FORMER)


def keep_stored(machine: Machine, kube: ModelKube) -> None:
    """Keep the settings that the cluster stores."""
    if not machine.files.exists(_STORED):
        machine.files.write(_STORED, (kube.settings or kube.first_settings).encode())


async def end_change(run: Execution, kube: ModelKube) -> None:
    """Restart the kubelet with the new settings, or else with the former ones."""
    machine = run.machine
    machine.units.stop("kubelet", run.now)
    _delete_states(machine)
    await run.spend(0.3)
    reason = refusal(machine)
    if reason:
        _put_former(machine)
        if second_reason := refusal(machine):
            raise Failed(1, f"kubelet does not start: {reason}; nor does it with its former settings: {second_reason}")
        if machine.files.exists(_STORED):
            former = configs.documents(machine.files.text(_STORED).encode()).get("KubeletConfiguration")
            documents = configs.documents(kube.settings.encode()) | {"KubeletConfiguration": former}
            kube.settings = yaml.safe_dump_all(documents.values())
    machine.units.start("kubelet", run.now)
    machine.files.remove(FORMER)
    if reason:
        raise Failed(KUBELET_REFUSED, f"kubelet does not start: {reason}")


def _delete_states(machine: Machine) -> None:
    for file in machine.files.text(_STATES).split():
        machine.files.remove(f"{KUBELET}/{file}")


def _put_former_patches(machine: Machine) -> None:
    put_patches(machine, KubeletPatches(machine.files.text(_KEPT[DEFAULTS_PATCH]), machine.files.text(_KEPT[OWN_PATCH])))


def _put_former(machine: Machine) -> None:
    _delete_states(machine)
    _put_former_patches(machine)
    machine.kubelet_flags, registration = proven_flags(machine)
    machine.files.write(REGISTRATION, registration.encode())
    machine.files.remove(_FORMER_FLAGS)
    machine.files.write(CONFIG, machine.files.read(_KEPT[CONFIG]) or b"", machine.files.entries[CONFIG].mode)
