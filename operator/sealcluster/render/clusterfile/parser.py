"""Converts a sealos Clusterfile to the spec of a SealCluster, for `sealcluster convert`.

Passwords and private keys are not copied, because a SealCluster only refers to Secrets. The result lists the Secrets to create, by
name and key, and never quotes a value.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from sealcluster.api.network import SEALOS_SUBNETS
from sealcluster.readers import user_yaml
from sealcluster.render.clusterfile.configs import convert_config
from sealcluster.render.clusterfile.differences import reduce_documents
from sealcluster.render.clusterfile.hosts import RequiredSecret, convert_hosts, convert_ssh, environment
from sealcluster.render.clusterfile.kubeadm import Surroundings, split_documents, worker_addresses
from sealcluster.render.clusterfile.vip import DEFAULT_VIP, usable_vip
from sealcluster.render.clusterfile.writer import CLUSTER_API
from sealcluster.render.kubeadm.documents import by_kind
from sealcluster.render.kubeadm.inputs import KEYS_BY_KIND, UNUSED_KINDS, FieldError, KubeadmDocuments

_NAME = re.compile(r"[a-z0-9]([-a-z0-9]*[a-z0-9])?")
_SPEC_FIELDS = {"image", "ssh", "hosts", "env", "command"}
_HOST_FIELDS = {"ips", "roles", "env", "ssh"}
_SSH_FIELDS = {"user", "passwd", "pk", "pkName", "pkData", "pkPasswd", "port"}


@dataclass(frozen=True, slots=True)
class Converted:
    """The converted Clusterfile."""

    name: str
    """metadata.name of the SealCluster."""
    spec: dict[str, Any]
    secrets: tuple[RequiredSecret, ...] = ()
    notes: tuple[str, ...] = field(default=())
    """Notes for the user: what was invented or dropped, and why."""

    def manifest(self) -> dict[str, Any]:
        """Return the SealCluster object."""
        return {
            "apiVersion": "sealcluster.io/v1alpha1",
            "kind": "SealCluster",
            "metadata": {"name": self.name},
            "spec": self.spec,
        }


def parse_clusterfile(text: str) -> Converted:
    """Parse a Clusterfile. A FieldError names the field or document that cannot be converted, and the reason."""
    try:
        return _converted(text)
    except (TypeError, AttributeError, KeyError, ValueError) as error:  # a value of the wrong type
        raise FieldError("Clusterfile", "contains a value of the wrong type: check the indentation") from error


def _converted(text: str) -> Converted:
    notes = [
        "host names are generated: rename each host after its machine, because the Node gets the same name",
        "sealos accepts any SSH host key, SealCluster does not: set spec.ssh.hostKeys (knownHostsSecretRef or TrustOnFirstUse)",
    ]
    cluster, config_documents, kubeadm = _documents(text, notes)
    name = _cluster_name(cluster, notes)
    spec = _map(cluster.get("spec"), "spec")
    images = _images(spec)
    ssh, secrets = convert_ssh(_map(spec.get("ssh"), "spec.ssh"), name)
    hosts, host_secrets = convert_hosts(spec.get("hosts"), ssh, name)
    notes += [f"{path} is dropped: a sealos Cluster has no such field" for path in _unknown_fields(spec)]
    env = environment(spec.get("env"), "spec.env")
    for variable in ("registryUsername", "registryPassword"):
        if env.pop(variable, None) is not None:
            notes.append(f"the variable {variable} is dropped: every cluster gets a login of its own for its registry")
    configs = [convert_config(config, number, images, notes) for number, config in enumerate(config_documents, 1)]
    around = Surroundings(
        "Clusterfile",
        addresses=tuple(host["address"] for host in hosts),
        images=tuple(image["ref"] for image in images),
        config_texts=tuple(config["data"] for config in configs),
        workers=worker_addresses(hosts),
    )
    vip = env.get("defaultVIP", DEFAULT_VIP)
    sections = split_documents(KubeadmDocuments.of(by_kind(kubeadm, "Clusterfile")), around)
    reduce_documents(sections, around, vip)
    for key, subnet in SEALOS_SUBNETS.items():  # what the file means, whatever a new SealCluster would get
        sections.network.setdefault(key, subnet)
    vip = usable_vip(vip, sections.network, notes)
    if vip != DEFAULT_VIP:
        sections.endpoint["vip"] = vip
    parts = {"images": images, "hosts": hosts, "ssh": ssh, "env": env, "configs": configs, "registry": _registry(env)}
    converted = {key: part for key, part in parts.items() if part} | sections.parts()
    return Converted(name, converted, (*secrets, *host_secrets), (*notes, *sections.notes))


def _unknown_fields(spec: Mapping[str, Any]) -> list[str]:
    """Return the paths of fields that are mistyped or wrongly indented. sealos ignores them."""
    maps = [("spec", spec, _SPEC_FIELDS), ("spec.ssh", spec.get("ssh"), _SSH_FIELDS)]
    for number, block in enumerate(spec["hosts"]):
        maps += [
            (f"spec.hosts[{number}]", block, _HOST_FIELDS),
            (f"spec.hosts[{number}].ssh", block.get("ssh"), _SSH_FIELDS),
        ]
    # A key without a value has a warning of its own, and may be the rest of a password.
    return [
        f"{path}.{name}" for path, found, known in maps for name, value in (found or {}).items() if name not in known and value is not None
    ]


def _documents(text: str, notes: list[str]) -> tuple[dict[str, Any], list[dict[str, Any]], list[dict[str, Any]]]:
    """Return the Cluster document, the Configs and the kubeadm documents."""
    if "{{" in text:
        raise FieldError(
            "Clusterfile",
            "is a Go template: render it before you convert it (`sealos apply` does so with --values and --set)",
        )
    try:
        parsed = user_yaml.load(text)
    except user_yaml.Unreadable as error:
        raise FieldError("Clusterfile", str(error)) from None
    clusters, configs, kubeadm = [], [], []
    for number, document in enumerate(parsed, 1):
        kind = document.get("kind") if isinstance(document, dict) else None
        if kind == "Cluster":
            clusters.append(document)
        elif kind == "Config":
            configs.append(document)
        elif kind in KEYS_BY_KIND:
            kubeadm.append(document)
        elif kind in UNUSED_KINDS:
            notes.append(f"{kind} is dropped: SealCluster does not use it")
        elif kind is None:
            raise FieldError("Clusterfile", f"document {number} has no kind (k3s flags are not supported)")
        else:
            raise FieldError(
                "Clusterfile", f"document {number} has the unknown kind {kind!r}: write one of Cluster, Config, {', '.join(KEYS_BY_KIND)}"
            )
    if len(clusters) != 1:
        raise FieldError("Clusterfile", f"has {len(clusters) or 'no'} documents of kind Cluster, expected one")
    if clusters[0].get("apiVersion", CLUSTER_API) != CLUSTER_API:
        raise FieldError("Clusterfile", f"has apiVersion {clusters[0]['apiVersion']!r}, expected {CLUSTER_API}")
    return clusters[0], configs, kubeadm


def _cluster_name(cluster: Mapping[str, Any], notes: list[str]) -> str:
    name = _map(cluster.get("metadata"), "metadata").get("name")
    if name is None:
        notes.append("metadata.name is missing, so the cluster is named default")
        return "default"
    if not isinstance(name, str) or not _NAME.fullmatch(name):
        raise FieldError("metadata.name", f"{name!r} must consist of lower-case letters, digits and dashes")
    return name


def _images(spec: Mapping[str, Any]) -> list[dict[str, Any]]:
    refs = spec.get("image")
    if not isinstance(refs, list) or not refs or not all(isinstance(ref, str) and ref for ref in refs):
        raise FieldError("spec.image", "must be a list of image references, at least one")
    images: list[dict[str, Any]] = []
    for ref in refs:
        images.append({"name": _image_name(ref, {image["name"] for image in images}), "ref": ref})
    command = spec.get("command")
    if command:
        images[0]["args"] = [str(word) for word in command] if isinstance(command, list) else [str(command)]
    return images


def _image_name(ref: str, taken: set[str]) -> str:
    """Return ``calico`` for ``registry:5000/labring/calico:v3.24.1``, with a number if that name is taken."""
    repository = ref.partition("@")[0].rsplit("/", 1)[-1].partition(":")[0].lower()
    base = re.sub(r"[^a-z0-9]+", "-", repository).strip("-")[:50] or "image"
    names = (base if number == 1 else f"{base}-{number}" for number in range(1, len(taken) + 2))
    return next(name for name in names if name not in taken)


def _registry(env: Mapping[str, str]) -> dict[str, Any]:
    registry: dict[str, Any] = {}
    if "registryDomain" in env:
        registry["domain"] = env["registryDomain"]
    port = env.get("registryPort", "")
    if port:
        if not port.isdigit():
            raise FieldError("spec.env", "registryPort is not a port number")
        registry["port"] = int(port)
    return registry


def _map(value: Any, where: str) -> dict[str, Any]:
    if value is None:
        return {}
    if not isinstance(value, dict):
        raise FieldError(where, "must be a map")
    return value
