"""Model of kubeadm: effects of `init`, `join`, `upgrade` and `reset` on a machine and its cluster."""

from __future__ import annotations

import asyncio
import contextlib
import copy
import hashlib
import re

from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.keys.key_files import SUCCESSORS
from sealcluster.core.ops import (
    KubeadmInit,
    KubeadmJoin,
    KubeadmReset,
    KubeadmUpgrade,
    PullImages,
    UndoJoin,
)
from sealcluster.core.paths import KUBEADM_PATCHES
from sealcluster.core.rotation.authorities import certificates
from simulator.clock import true_time
from simulator.model import api_server_files, certificate_texts, configs, data_markers, etcd_tuning, kubelet
from simulator.model.content_ops import pull_images, read_parts, unpack
from simulator.model.control_plane import CONTROL_PLANE_MANIFESTS, api_server_version, version_in
from simulator.model.etcd import EtcdRefused, Member
from simulator.model.etcd_ops import CONTENT, SPACE
from simulator.model.execution import Execution, Failed, simulates
from simulator.model.kube import ModelKube, Taint
from simulator.model.machine import (
    ADMIN_CONF,
    BEFORE_REJOIN,
    ETCD_DATA,
    KUBELET,
    KUBELET_AUTHORITY,
    KUBELET_CERTIFICATE,
    KUBELET_CONF,
    KUBELET_FLAGS,
    MANIFESTS,
    PKI,
    Machine,
)
from simulator.model.programs import check_stored_settings
from simulator.model.restart_ops import ON_TRIAL, RESTARTING, check_etcd_upgrade, come_back, leave

KUBERNETES = "/etc/kubernetes"
CLUSTER_INFO = "/api/v1/namespaces/kube-public/configmaps/cluster-info"
REGISTERS_LATER = (1, 34)
"""From this version, `kubeadm join` of a worker ends before its kubelet has registered the Node."""
PROXY_REPLACEMENT = 6.0
"""Seconds for one pod of kube-proxy. kubeadm starts their rollout on the last control-plane host."""
CONTROL_PLANE_TIMEOUT = 240.0
ETCD_TIMEOUT = 120.0
_KUBEADMS_FILE = re.compile(
    rf"{KUBERNETES}/(admin|super-admin|kubelet|controller-manager|scheduler)\.conf"
    rf"|{MANIFESTS}/(etcd|kube-apiserver|kube-controller-manager|kube-scheduler)\.yaml"
    rf"|{PKI}/(etcd/.*|successors/.*|(ca|sa|front-proxy-\w+|apiserver[\w-]*)\.(crt|key|pub))"
    rf"|{KUBELET}/(pki/.*|\w+_state|config\.yaml|kubeadm-flags\.env|authority)"
)
AUTHORITIES = ("ca.crt", "ca.key", "etcd/ca.crt", "etcd/ca.key", "front-proxy-ca.crt", "front-proxy-ca.key", "sa.key", "sa.pub")


def check_tools(run: Execution) -> None:
    """Check that kubeadm and kubelet are installed and containerd runs."""
    machine = run.machine
    if not machine.files.exists("/usr/bin/kubeadm"):
        raise Failed(127, "kubeadm: command not found")
    if "kubelet" not in machine.units.table:
        raise Failed(1, "[ERROR KubeletVersion]: couldn't get kubelet version")
    if not machine.units.active("containerd"):
        raise Failed(1, "[ERROR CRI]: container runtime is not running")


def check_control_plane(run: Execution) -> None:
    """Check that there are no manifests and no etcd data, and that the ports are free."""
    machine = run.machine
    errors = [
        f"[ERROR FileAvailable--etc-kubernetes-manifests-{name}]"
        for name in sorted(machine.files.names(MANIFESTS) & CONTROL_PLANE_MANIFESTS)
    ]
    if machine.files.exists("/var/lib/etcd"):
        errors.append("[ERROR DirAvailable--var-lib-etcd]: /var/lib/etcd is not empty")
    busy = run.model.control_planes.listening(machine, run.now) & {6443, 10259, 10257, 2379, 2380}
    errors += [f"[ERROR Port-{port}]: Port {port} is in use" for port in sorted(busy)]
    if errors:
        raise Failed(1, "error execution phase preflight: " + "; ".join(errors))


def missing_authorities(machine: Machine) -> list[str]:
    """Missing CA files that a control plane needs."""
    return [name for name in AUTHORITIES if machine.files.read(f"{PKI}/{name}") is None]


def write_manifests(run: Execution, kube: ModelKube) -> None:
    """Write the static pods of the control plane. etcd's manifest follows when its member is added."""
    for name in sorted(CONTROL_PLANE_MANIFESTS - {"etcd.yaml"}):
        write_manifest(run.machine, kube, name, kube.version)


def write_manifest(machine: Machine, kube: ModelKube, name: str, version: str) -> None:
    """Write a static pod from the configuration that the cluster stores."""
    flags = api_server_files.flags(machine, kube.api_server_files) if name == "kube-apiserver.yaml" else b""
    if name == "kube-controller-manager.yaml":
        flags = "    - --cluster-cidr={podSubnet}\n    - --service-cluster-ip-range={serviceSubnet}\n".format_map(kube.networks).encode()
    manifest = manifest_of(kube, name, version) + flags
    if name == "etcd.yaml":  # an upgrade keeps the quota that etcd runs with
        quota = {flag: value for flag, value in etcd_tuning.of(machine).items() if flag == etcd_tuning.QUOTA}
        manifest = etcd_tuning.with_flags(manifest, stored_etcd_flags(kube) | quota)
    machine.files.write(f"{MANIFESTS}/{name}", manifest, 0o600)


def manifest_of(kube: ModelKube, name: str, version: str) -> bytes:
    return f"# cluster {kube.etcd.id}\n    image: registry.k8s.io/{name.removesuffix('.yaml')}:{version}\n".encode()


def _etcd_manifest(kube: ModelKube, machine: Machine, image: str) -> bytes:
    tag = image.rpartition(":")[2] or _etcd_tag(machine.files.text("/usr/bin/kubeadm").split(), kube.version)
    manifest = manifest_of(kube, "etcd.yaml", tag)
    return etcd_tuning.with_flags(manifest, stored_etcd_flags(kube))


def stored_etcd_flags(kube: ModelKube) -> dict[str, str]:
    return etcd_tuning.configured((kube.settings or kube.first_settings).encode())


def _etcd_tag(kubeadm: list[str], version: str) -> str:
    """Most images of the model give etcd the version of Kubernetes. The others name it in their kubeadm."""
    return kubeadm[3] if len(kubeadm) > 3 else version


def copy_manifests(machine: Machine) -> None:
    """Keep a copy, to restore missing static pods from."""
    found = {name: machine.files.read(f"{MANIFESTS}/{name}") for name in CONTROL_PLANE_MANIFESTS}
    machine.manifest_copies = {name: content for name, content in found.items() if content is not None}


def write_kubeconfig(run: Execution, path: str, kube: ModelKube) -> None:
    """Write a kubeconfig, unless one exists."""
    if run.machine.files.read(path) is None:
        run.machine.files.write(path, f"server: https://{kube.domain}:{kube.port}\n".encode(), 0o600)


def write_kubelet_conf(machine: Machine, domain: str, port: int) -> None:
    """Write kubelet's kubeconfig without its certificate, which kubelet renews from now on."""
    machine.files.write(KUBELET_CONF, f"server: https://{domain}:{port}\n".encode(), 0o600)


def write_kubelet_config(machine: Machine, kube: ModelKube, op: KubeadmInit | KubeadmJoin) -> None:
    """Write the kubelet's first configuration, with the permissions that SealCluster gives it. Fails if the kubelet refuses it."""
    machine.files.write(kubelet.CONFIG, b"", 0o600 if op.hardened else 0o644)
    kubelet.put_patches(machine, op.kubelet)
    kubelet.put_first_flags(machine, op.config, op.registration)
    kubelet.write_config(machine, kube, patched=f"directory: {KUBEADM_PATCHES}".encode() in op.config)
    if reason := kubelet.refusal(machine):
        raise Failed(1, f"kubelet keeps crashing (exit code 1): {reason}")


def _bootstrap_tls(kube: ModelKube, node: configs.NodeConfig, machine: Machine) -> None:
    """Give the kubelet its flags and its client certificate. kubeadm waits for that, even if the Node is registered later."""
    validity = {"begins": true_time(), "expires": true_time() + kube.signing_duration}
    certificate = certificate_texts.write("CERTIFICATE", node=node.name, issuer=certificate_texts.identity(kube.ca), link="", **validity)
    machine.files.write(KUBELET_CERTIFICATE, certificate.encode(), 0o600)
    machine.files.write(KUBELET_AUTHORITY, kube.ca.encode())
    machine.files.write(KUBELET_FLAGS, f"--node-ip={','.join(_node_ips(node))}".encode())


def _node_ips(node: configs.NodeConfig) -> list[str]:
    return [node.address, *filter(None, [node.ipv6])]


def _add_node(kube: ModelKube, node: configs.NodeConfig, machine: Machine, taints: tuple[Taint, ...], *, control_plane: bool) -> None:
    """Register the Node. Its kubelet then asks for a serving certificate, if the cluster's configuration says so."""
    added = kube.add_node(node.name, machine.name, control_plane=control_plane, taints=taints, arch=machine.hardware.arch)
    former, added.addresses = added.addresses, frozenset({node.name, *_node_ips(node)})
    if kube.serving_bootstrap:
        kube.request_serving_certificate(node.name, former or added.addresses)  # kubelet reads them from its Node


@simulates(KubeadmInit, seconds=(6.0, 25.0))
async def init(run: Execution, op: KubeadmInit) -> None:
    """``kubeadm init``."""
    machine = run.machine
    config = configs.read_init(op.config, machine.hostname, machine.address)
    for file in op.files:
        machine.files.write(file.path, file.content, file.mode)
    machine.files.write(f"{op.directory}/etc/kubeadm-init.yaml", op.config, 0o600)
    run.model.ledger.init_starts[run.owner] += 1
    await run.spend(0.1)
    _check_init(run, op)
    missing = missing_authorities(machine)
    if missing:
        run.model.violate(f"{machine.name}: kubeadm init without our own authorities: {', '.join(missing)}")
        raise Failed(1, f"error execution phase certs: missing {', '.join(missing)}")
    _check_second_init(run, rebuilt=bool(op.snapshot))
    kube = run.model.new_kube(run.owner, machine.files.text(f"{PKI}/ca.crt"), config.domain, config.port, config.version)
    kube.signing_duration, kube.first_settings = config.signing_duration, op.config.decode()
    kube.networks = config.networks
    if op.snapshot:
        _start_from_snapshot(run, kube, op.snapshot)
    api_server_files.store(machine, kube, op.config)
    write_kubeconfig(run, ADMIN_CONF, kube)
    write_kubelet_conf(machine, kube.domain, kube.port)
    machine.units.start("kubelet", run.now)
    await run.spend(0.2)
    write_manifests(run, kube)
    _found_etcd(run, op, kube, config.node.name, config.node.address)
    await run.until(
        CONTROL_PLANE_TIMEOUT,
        "waiting for the control plane",
        lambda: run.model.control_planes.api_at(machine, kube.domain, kube.port, kube, run.now),
    )
    await run.spend(0.4)
    if not run.model.control_planes.api_at(machine, kube.domain, kube.port, kube, run.now):
        raise Failed(1, "error execution phase upload-config: the API server does not answer")
    taints = config.node.effective_taints(control_plane=True)
    kube.serving_bootstrap = config.serving_bootstrap
    _bootstrap_tls(kube, config.node, machine)
    _add_node(kube, config.node, machine, taints, control_plane=True)
    kube.configured = True
    _start_kube_proxy(run, kube)
    await run.spend(0.3)
    copy_manifests(machine)
    write_kubelet_config(machine, kube, op)
    data_markers.mark(machine, run.now)
    successes = run.model.ledger.init_successes
    if op.snapshot:
        machine.store.pop(op.snapshot)
        successes[run.owner] = 0  # the first control plane is gone
    successes[run.owner] += 1
    if successes[run.owner] > 1:
        run.model.violate(f"kubeadm init succeeded {successes[run.owner]} times for cluster {run.owner}")


def _found_etcd(run: Execution, op: KubeadmInit, kube: ModelKube, name: str, address: str) -> None:
    machine, etcd = run.machine, kube.etcd
    member = etcd.found(name, f"https://{address}:2380", machine.name)
    machine.files.write(ETCD_DATA, f"{etcd.id}/{member.id}".encode())
    machine.files.write(f"{MANIFESTS}/etcd.yaml", _etcd_manifest(kube, machine, op.etcd_image), 0o600)
    if op.snapshot:
        etcd.inherit(run.model.snapshots[op.snapshot][SPACE])
        etcd.admit_writes()
        if member.size >= etcd.quota(member):
            raise Failed(1, "starting etcd from the snapshot: its objects fill the quota; raise quota-backend-bytes")


def _start_from_snapshot(run: Execution, kube: ModelKube, snapshot: str) -> None:
    machine, version = run.machine, kube.version
    if snapshot not in machine.store:
        raise Failed(66, "starting etcd from the snapshot: the snapshot is not on this host")
    for name in CONTENT:
        setattr(kube, name, copy.deepcopy(run.model.snapshots[snapshot][name]))
    kube.version = version  # kubeadm writes its static pods and its configuration whatever the snapshot has
    # During a rotation, workers may have the new CA already.
    for successor in certificates((machine.files.text(f"{SUCCESSORS['ca']}.crt"), ""))[:1]:
        run.model.control_planes.by_ca[successor] = kube


def _check_init(run: Execution, op: KubeadmInit) -> None:
    data_markers.unmark(run.machine)
    if op.snapshot in run.machine.store:  # the script replaces etcd's data before kubeadm looks
        run.machine.files.remove(ETCD_DATA)
    check_tools(run)
    check_control_plane(run)


def _start_kube_proxy(run: Execution, kube: ModelKube) -> None:
    kube.proxies[run.machine.name] = run.now + run.model.timing.sample("kube-proxy", run.machine.name) * run.machine.slow


def _check_second_init(run: Execution, *, rebuilt: bool) -> None:
    before = run.model.kube_of(run.owner)
    if rebuilt and before is not None and any(map(before.etcd.alive, before.etcd.members.values())):
        run.model.violate(f"{run.machine.name}: etcd starts from a snapshot while a member of the old cluster runs")
    if before is not None and len(before.nodes) > 1 and not rebuilt:
        run.model.violate(f"{run.machine.name}: kubeadm init although {len(before.nodes)} nodes have joined")


@simulates(KubeadmJoin, seconds=(4.0, 30.0))
async def join(run: Execution, op: KubeadmJoin) -> None:
    """``kubeadm join`` of a worker or a control-plane host."""
    machine = run.machine
    config = configs.read_join(op.config, op.discovery, machine.hostname, machine.address)
    for file in op.files:
        machine.files.write(file.path, file.content, file.mode)
        if op.role == "worker":
            machine.managed[file.path] = hashlib.sha256(file.content).hexdigest()
    await run.spend(0.1)
    check_tools(run)
    data_markers.unmark(machine)
    _check_join(run, control_plane=config.control_plane)
    kube = await _discover(run, config)
    if config.control_plane:
        api_server_files.fetch(machine, kube)
        await _join_control_plane(run, config, kube, op)
        copy_manifests(machine)
        api_server_files.remove_unused(machine)
    else:
        machine.files.write(f"{PKI}/ca.crt", kube.ca.encode())
        await register(run, config, kube)
    write_kubelet_config(machine, kube, op)
    data_markers.mark(machine, run.now)


def _check_join(run: Execution, *, control_plane: bool) -> None:
    machine = run.machine
    errors = []
    if not control_plane and machine.files.exists(KUBELET_CONF):  # a control-plane host has it beforehand
        errors.append("[ERROR FileAvailable--etc-kubernetes-kubelet.conf]: /etc/kubernetes/kubelet.conf already exists")
    if not control_plane and machine.files.exists(f"{PKI}/ca.crt"):
        errors.append("[ERROR FileAvailable--etc-kubernetes-pki-ca.crt]: /etc/kubernetes/pki/ca.crt already exists")
    if machine.units.active("kubelet") and 10250 in machine.hardware.busy_ports:
        errors.append("[ERROR Port-10250]: Port 10250 is in use")
    if errors:
        raise Failed(1, "error execution phase preflight: " + "; ".join(errors))
    if control_plane:
        check_control_plane(run)
        missing = missing_authorities(machine)
        if missing:
            raise Failed(1, f"failure loading certificate: couldn't load the certificate file {PKI}/{missing[0]}")
        if not machine.files.exists(KUBELET_CONF):
            raise Failed(1, "joining: writing kubelet's certificate failed")


async def _discover(run: Execution, config: configs.JoinConfig) -> ModelKube:
    def found() -> ModelKube | None:
        for kube in run.model.control_planes.by_ca.values():
            if run.model.control_planes.api_at(run.machine, config.domain, config.port, kube, run.now):
                return kube
        return None

    await run.until(config.timeout, "couldn't validate the identity of the API Server", lambda: found() is not None)
    kube = found()
    assert kube is not None
    if kube.ca != config.ca:
        raise Failed(1, "couldn't validate the identity of the API Server: x509: certificate signed by unknown authority")

    def authenticated() -> bool:
        if config.discovery_token:
            return kube.token_valid(config.discovery_token, run.now)
        return api_server_files.admits_anonymous(kube, CLUSTER_INFO)

    # kubeadm goes on if it is forbidden to read the ConfigMap, but repeats an unauthorized request until its time is up.
    await run.until(config.timeout, "Abort reading the cluster-info ConfigMap: Unauthorized", authenticated)
    if not kube.configured:
        raise Failed(1, 'failed to get config map: configmaps "kubeadm-config" not found')
    if not kube.token_valid(config.token, run.now):
        raise Failed(1, "failed to get config map: Unauthorized")
    return kube


async def register(run: Execution, config: configs.JoinConfig, kube: ModelKube) -> None:
    """Start kubelet with its bootstrap configuration and register the Node."""
    machine = run.machine
    run.model.control_planes.sync_nodes(kube, run.now)
    same = kube.nodes.get(config.node.name)
    if same is not None and same.ready:
        raise Failed(1, f'a Node with name "{config.node.name}" and status "Ready" already exists in the cluster')
    if config.control_plane:
        write_kubelet_conf(machine, kube.domain, kube.port)
    else:  # kubeadm copies the address from the kubeconfig with which it found the cluster
        write_kubelet_conf(machine, config.domain, config.port)
    machine.units.start("kubelet", run.now)
    run.model.pods.kubelet_started(machine, run.now)
    await run.spend(0.4)
    await run.until(
        CONTROL_PLANE_TIMEOUT,
        "kubelet TLS bootstrap",
        lambda: run.model.control_planes.api_at(machine, kube.domain, kube.port, kube, run.now),
    )
    _bootstrap_tls(kube, config.node, machine)
    taints = config.node.effective_taints(control_plane=config.control_plane)
    if config.control_plane or version_numbers(kube.version) < REGISTERS_LATER:
        _add_node(kube, config.node, machine, taints, control_plane=False)
    else:
        run.model.spawn(_register_later(run, config.node, kube, taints), f"register-{machine.name}")
    _start_kube_proxy(run, kube)
    await run.spend(0.2)


async def _register_later(run: Execution, node: configs.NodeConfig, kube: ModelKube, taints: tuple[Taint, ...]) -> None:
    """Kubelet registers its Node, and repeats that until the API answers."""
    machine, planes = run.machine, run.model.control_planes
    await asyncio.sleep(run.model.timing.sample("registration", machine.name))
    while planes.of(machine) is kube:
        if planes.kubelet_reports(machine, kube, run.model.now()):
            _add_node(kube, node, machine, taints, control_plane=False)
            return
        await asyncio.sleep(5.0)


async def _join_control_plane(run: Execution, config: configs.JoinConfig, kube: ModelKube, op: KubeadmJoin) -> None:
    """Join the control plane. The new etcd member starts as a learner and is then promoted. Members join one at a time."""
    with contextlib.ExitStack() as turn:
        turn.enter_context(run.model.changing_members(kube, run.machine.name))
        write_kubeconfig(run, ADMIN_CONF, kube)
        write_manifests(run, kube)
        await register(run, config, kube)
        member = await _add_member(run, config, kube)
        await _start_member(run, kube, member, op)
        if version_numbers(kube.version) >= (1, 33):
            turn.close()
        await run.until(
            CONTROL_PLANE_TIMEOUT, "waiting for the new API server", lambda: run.model.control_planes.api_up(run.machine, kube, run.now)
        )
        kube.nodes[config.node.name].control_plane = True
        await run.spend(0.2)


async def _add_member(run: Execution, config: configs.JoinConfig, kube: ModelKube) -> Member:
    url = f"https://{config.node.address}:2380"
    deadline = run.now + ETCD_TIMEOUT
    while True:
        try:
            return kube.etcd.add(config.node.name, url, run.machine.name, learner=True)
        except EtcdRefused as error:
            if run.now >= deadline:
                raise Failed(1, f"error execution phase etcd-join: {error}") from error
        await run.spend(0.1)


async def _start_member(run: Execution, kube: ModelKube, member: Member, op: KubeadmJoin) -> None:
    if member.started and run.model.control_planes.member_of(run.machine) != member.id:
        await run.spend(2.0)
        raise Failed(1, "error execution phase etcd-join: the member has lost its data: tocommit is out of range [lastIndex(0)]")
    run.machine.files.write(ETCD_DATA, f"{kube.etcd.id}/{member.id}".encode())
    run.machine.files.write(f"{MANIFESTS}/etcd.yaml", _etcd_manifest(kube, run.machine, op.etcd_image), 0o600)
    if op.etcd_quota and f"directory: {KUBEADM_PATCHES}".encode() in op.config:
        etcd_tuning.put(run.machine, {**etcd_tuning.of(run.machine), etcd_tuning.QUOTA: str(op.etcd_quota)})
    await run.until(
        ETCD_TIMEOUT, "waiting for the new etcd member", lambda: run.model.control_planes.etcd_runs(run.machine, member, run.now)
    )
    member.started = True
    await run.spend(1.0, "learner-sync")
    kube.etcd.catch_up(member)
    await run.until(ETCD_TIMEOUT, "promoting the etcd learner", lambda: try_promote(kube, member))


def try_promote(kube: ModelKube, member: Member) -> bool:
    """Promote a learner. Returns False while etcd refuses."""
    if not member.learner:
        return True
    try:
        kube.etcd.promote(member.id)
    except EtcdRefused:
        return False
    return True


async def _pull_lost_images(run: Execution, op: KubeadmUpgrade) -> None:
    """Pull what is missing, as kubeadm does. We may rely on that only for images that the host has lost since our own pull."""
    lacking = {f"{name}:{op.version}" for name in ("kube-apiserver", "etcd")} - run.machine.images
    if never_pulled := lacking - run.machine.image_digests.keys():
        raise Failed(1, f"[ERROR ImagePull]: failed to pull {max(never_pulled)}")
    if lacking:
        await pull_images(run, PullImages(op.root, op.version, op.role))


@simulates(KubeadmUpgrade, seconds=(10.0, 60.0))
async def upgrade(run: Execution, op: KubeadmUpgrade) -> None:
    """``kubeadm upgrade apply`` or ``node``."""
    machine, planes = run.machine, run.model.control_planes
    files = {path: data.decode() for part in read_parts(run, op.parts) for path, data, _ in unpack(part)}
    kubeadm = (files.get("bin/kubeadm", "") if op.parts else machine.files.text(f"{op.root}/bin/kubeadm")).split()
    if kubeadm[1:2] != [op.version]:
        raise Failed(1, f"the kubeadm to use is {kubeadm[1:2]}, not {op.version}")
    kube = planes.of(machine)
    await come_back(run, 90.0)
    if kube is None or not planes.api_at(machine, kube.domain, kube.port, kube, run.now):
        raise Failed(1, "error execution phase preflight: the API server does not answer")
    kubelet.before_upgrade(machine, settings_follow=op.settings_follow)
    before = version_in(machine.manifest_copies.get("kube-apiserver.yaml", b"").decode())
    if before not in ("", op.version):
        machine.previous_manifests[before] = dict(machine.manifest_copies)
    if op.parts:
        await pull_images(run, PullImages(op.root, op.version, op.role))
    elif op.role == "control-plane":
        await _pull_lost_images(run, op)
    if op.first:
        check_stored_settings(run, kube.settings or kube.first_settings, op.version)
        _check_versions(run, kube, op.version)
    elif kube.version != op.version:
        raise Failed(1, f"the cluster's configuration is of {kube.version}")
    if op.role == "control-plane":
        tags = {**dict.fromkeys(CONTROL_PLANE_MANIFESTS, op.version), "etcd.yaml": _etcd_tag(kubeadm, op.version)}
        running = re.findall(r"/etcd:(3\.\S+)", machine.files.text(f"{MANIFESTS}/etcd.yaml"))
        tags["etcd.yaml"] = max([tags["etcd.yaml"], *running], key=version_numbers)  # a newer etcd stays
        check_etcd_upgrade(run, tags["etcd.yaml"])
        api_server_files.fetch(machine, kube)
        leave(run, etcd=True)
        for name, tag in sorted(tags.items()):
            write_manifest(machine, kube, name, tag)
            await run.spend(0.1)
        await come_back(run)
        if op.first:
            kube.version, kube.dns_nodes = op.version, []
            kube.admins_bound |= version_numbers(op.version) >= (1, 29)
        machine.healthy_manifests = {}
        copy_manifests(machine)
        if all(api_server_version(run.model.machine(n.machine)) == op.version for n in kube.nodes.values() if n.control_plane):
            kube.proxy_set.apply(replaces_pods=True)
            kube.proxies_replaced_at = [run.now + PROXY_REPLACEMENT * (place + 1) for place in range(len(kube.nodes))]
    kubelet.write_config(machine, kube)
    await run.spend(0.3)
    for part in op.parts:
        machine.drop_part(part)


def _check_versions(run: Execution, kube: ModelKube, version: str) -> None:
    before, after = (tuple(map(int, v.removeprefix("v").split("."))) for v in (kube.version, version))
    if after < before or after[1] > before[1] + 1:
        run.model.violate(f"{run.machine.name}: kubeadm upgrade from {kube.version} to {version}")
        raise Failed(1, f"[upgrade/version] FATAL: cannot upgrade from {kube.version} to {version}")
    oldest = min((version_numbers(node.version)[1] for node in kube.nodes.values() if node.version), default=after[1])
    if after[1] - oldest > (3 if after[1] >= 29 else 1):
        run.model.violate(f"{run.machine.name}: kubeadm upgrade to {version} with kubelets of v1.{oldest}")
        raise Failed(1, "[upgrade/version] FATAL: there are kubelets in this cluster that are too old")


@simulates(KubeadmReset, seconds=(1.0, 8.0))
async def reset(run: Execution) -> None:
    """``kubeadm reset -f``."""
    await run.spend(0.4)
    await remove_etcd_member(run)
    await run.spend(0.3)
    delete_cluster_data(run)
    await run.spend(0.3)


@simulates(UndoJoin, seconds=(1.0, 15.0))
async def undo_join(run: Execution, op: UndoJoin) -> None:
    """Stop the pods, and move kubeadm's files and etcd's data aside."""
    machine, files = run.machine, run.machine.files
    await run.spend(0.5)
    if not machine.units.active("containerd"):
        raise Failed(69, "undoing the join: stopping the pods failed; containerd must run")
    has_etcd = files.exists(f"{MANIFESTS}/etcd.yaml") or "etcd.yaml" in machine.manifest_copies
    found = {path: files.entries[path] for top in (KUBERNETES, KUBELET, "/var/lib/etcd") for path in files.below(top)}
    moved = [path for path in found if _KUBEADMS_FILE.fullmatch(path) or (has_etcd and path.startswith("/var/lib/etcd/"))]
    found |= {path: entry for path, entry in files.entries.items() if path.endswith(data_markers.MARKER)}
    moved = [path for path in moved if not path.endswith(data_markers.MARKER)]
    for path in () if op.discard else moved:
        files.write(f"{BEFORE_REJOIN}/{run.now}{path}", found[path].content, 0o600)
    delete_cluster_data(run)
    for path in sorted(found.keys() - moved):
        files.force(path, found[path].content, found[path].mode)
    machine.aside, machine.bridge = {}, ((0, 0), "")
    await run.spend(0.5)


async def remove_etcd_member(run: Execution) -> None:
    """Remove this machine's etcd member. If the cluster does not answer, log a warning and continue, as kubeadm does."""
    machine, planes = run.machine, run.model.control_planes
    kube = planes.of(machine)
    member_id = planes.member_of(machine)
    if kube is None or member_id is None or member_id not in kube.etcd.members or not machine.files.exists(f"{MANIFESTS}/etcd.yaml"):
        return
    if len(kube.etcd.members) == 1 or not machine.files.exists(ADMIN_CONF):
        return
    if not planes.api_at(machine, kube.domain, kube.port, kube, run.now):
        run.log.append("[reset] WARNING: failed to remove the etcd member: the API server does not answer")
        return
    try:
        kube.etcd.remove(member_id)
        run.log.append("[reset] removed the etcd member")
    except EtcdRefused as error:
        run.log.append(f"[reset] WARNING: failed to remove the etcd member: {error}")


def delete_cluster_data(run: Execution) -> None:
    """Remove containers, manifests, keys, kubeconfigs and etcd's data. It is a violation if this costs the quorum."""
    machine, planes = run.machine, run.model.control_planes
    kube = planes.of(machine)
    planes.pod_network.restart_agent(machine)
    had_quorum = kube is not None and kube.etcd.quorum()
    run.model.pods.kill(machine)
    machine.units.cure("join", run.now)
    machine.units.stop("kubelet", run.now)
    data_markers.unmark(machine)
    machine.files.remove(KUBERNETES)
    machine.files.remove("/var/lib/etcd")
    for directory in (KUBELET, KUBEADM_PATCHES, kubelet.FORMER, kubelet.REGISTRATION, RESTARTING, ON_TRIAL):
        machine.files.remove(directory)
    machine.manifest_copies, machine.healthy_manifests, machine.previous_manifests = {}, {}, {}
    if kube is not None and had_quorum and not kube.etcd.quorum() and not run.model.may_lose_quorum(kube):
        run.model.violate(f"{machine.name}: {run.kind} cost the etcd cluster its quorum")
