"""Every SealCluster in examples/ becomes Ready under the operator. Its hosts get DNS names, and its Secrets are made up.

The model cannot run real images or real host scripts, so stand-ins have their references.
"""

import base64
import json
import re

import pytest
import yaml

from labkit.docs import EXAMPLES, ROOT
from sealcluster.api import SealClusterSpec
from sealcluster.api.built_in import add_on_name, default_values
from sealcluster.core.images.builtin import is_built_in
from sealcluster.ssh.known_hosts import name_of
from sim.planes import CRD
from simulator import add_ons, clock
from simulator.management_plane import NAMESPACE, Plane
from simulator.model import catalog
from simulator.model.machine import Login, Machine

LOGIN = {"username": "somebody", "password": "secret"}
PULL = json.dumps({"auths": {"registry.example": {"auth": base64.b64encode(b"somebody:for-the-registry").decode()}}})
POD_NETWORKS = ("flannel", "calico", "cilium")


def specs_in(path):
    return [document["spec"] for document in yaml.safe_load_all(path.read_text()) if (document or {}).get("kind") == "SealCluster"]


def complete(spec, path):
    """Lays an overlay over its base as Kustomize does, which merges hosts by name."""
    if "images" in spec:
        return spec
    (base,) = specs_in(path.parents[2] / "base/sealcluster.yaml")
    hosts = {host["name"]: host for host in base["hosts"]}
    hosts |= {host["name"]: {**hosts.get(host["name"], {}), **host} for host in spec["hosts"]}
    merged = {field: {**base.get(field, {}), **value} if isinstance(value, dict) else value for field, value in spec.items()}
    return {**base, **merged, "hosts": list(hosts.values())}


SPECS = [pytest.param(complete(spec, path), id=str(path.relative_to(ROOT / "examples"))) for path in EXAMPLES for spec in specs_in(path)]


def add_machines(plane, spec):
    """Returns the spec with DNS names in place of the addresses, and what ssh-keyscan prints for these names."""
    network, document, scanned = plane.model.network, spec.model_dump(mode="json", by_alias=True, exclude_unset=True), []
    for host, entry in zip(spec.hosts, document["hosts"], strict=True):
        ssh = spec.ssh_settings(host)
        machine = Machine(host.name, host.node_ip or host.address, ssh.port, login=Login(ssh.user))
        plane.model.add(machine, host.address)
        entry["address"] = f"{host.name}.example.com"
        network.names[entry["address"]] = host.address
        scanned.append((entry["address"], ssh.port, machine.host_key))
    if (bastion := spec.ssh.bastion) is not None:
        network.bastion = bastion.address
        scanned.append((bastion.address, bastion.port, network.bastion_key))
    if spec.endpoint.load_balancer == "External":
        network.external[spec.endpoint.vip] = tuple(host.node_ip or host.address for host in spec.control_plane())
    lines = (f"# {name}:{port} SSH-2.0-OpenSSH_9.2\n{name_of(name, port)} {key}\n" for name, port, key in scanned)
    return SealClusterSpec.model_validate(document), "".join(lines)


def add_secrets(plane, spec, known_hosts):
    """Gives each Secret all that any reference may need, and each ConfigMap scripts that do nothing."""
    for kind, name in spec.referenced_objects():
        keys = [key for *place, key in spec.referenced_texts() if place == [kind, name]]
        if kind == "ConfigMap":
            plane._apply(("configmaps", NAMESPACE, name), {"metadata": {"name": name}, "data": dict.fromkeys(keys, "true\n")})
            continue
        reference = spec.ssh.host_keys.known_hosts_secret_ref
        listed = {reference.key: known_hosts} if reference and reference.name == name else {}
        plane.secret(name, {**LOGIN, ".dockerconfigjson": PULL, **dict.fromkeys(keys, "setting: made up\n"), **listed})


def push_images(plane, spec):
    first, *others = spec.images
    if not is_built_in(first.ref):
        plane.images.add(catalog.rootfs(first.ref, version=next(iter(re.findall(r"v1\.\d+\.\d+", first.ref)), "v1.37.3")))
    for image in others:
        settings = add_ons.manifest("v1", "ConfigMap", "kube-system", image.name)
        if image.name in POD_NETWORKS:
            plane.images.add(catalog.application(image.ref, "cni", labels={"sealcluster.io/network": "true"}))
        elif image.name == "patch":
            plane.images.add(catalog.patch(image.ref, image.name, files={"opt/patched": b"yes"}))
        elif image.ref.startswith("chart:"):
            add_ons.push_chart(plane, image.ref, [settings])
        elif name := add_on_name(image.ref):
            files = {"manifests/all.yaml": yaml.safe_dump(settings), "values.yaml": yaml.safe_dump(dict(default_values(name)))}
            plane.images.add(catalog.add_on(image.ref, name, files))
        else:
            plane.images.add(catalog.application(image.ref, image.name))


@pytest.mark.regression
@pytest.mark.parametrize("document", SPECS)
def test_an_example_becomes_ready(document):
    async def main():
        plane = Plane(1, CRD)
        try:
            spec, known_hosts = add_machines(plane, SealClusterSpec.model_validate(document))
            add_secrets(plane, spec, known_hosts)
            push_images(plane, spec)
            plane.submit(spec)
            plane.start()
            await plane.until(plane.ready, 1200)
            assert plane.problems() == []
        finally:
            await plane.end()

    clock.run(main(), limit=50_000)


@pytest.mark.cheap
def test_no_example_is_left_out():
    assert len(SPECS) == sum(len(re.findall(r"(?m)^kind: SealCluster$", path.read_text())) for path in EXAMPLES) > 0
