"""Operations that change files or run scripts."""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
from collections.abc import Mapping

from sealcluster.core.facts import Owner
from sealcluster.core.journal_steps import INIT_SCRIPT
from sealcluster.core.keys.key_files import ENCRYPTION_FILE
from sealcluster.core.ops import (
    Claim,
    CleanHost,
    EtcdMember,
    File,
    GenerateCSRs,
    HoldAddress,
    InstallCertificates,
    KeepManifests,
    PutFiles,
    Reboot,
    RestartPods,
    RestoreManifests,
    RunCommands,
    RunScript,
    StartUnits,
    WriteBalancer,
    WriteHosts,
    WriteRegistries,
    WriteRegistryAccess,
)
from sealcluster.core.paths import ADDRESS_FILES, ADDRESS_UNIT, PULL_UNIT, REGISTRY_KEY, REGISTRY_LOGIN, REGISTRY_WRITERS
from simulator.model import certificate_texts, configs, etc_hosts, foreign, kubeadm
from simulator.model.containerd import complaint as containerd_complaint
from simulator.model.content_ops import read_parts, unpack
from simulator.model.etcd import EtcdRefused
from simulator.model.etcd_ops import require_equal_voters
from simulator.model.execution import Execution, Failed, simulates
from simulator.model.machine import MANIFESTS, PKI
from simulator.model.registry import merged_users
from simulator.model.registry_access import HOSTS_SCRIPT, point_containerd, read_push_address, serve
from simulator.model.restart_ops import RESTARTING, leave
from simulator.model.shell import bash
from simulator.model.shutdowns import has_pods_that_could_leave
from simulator.model.units import Unit

NEW_KEYS = "/var/lib/sealcluster/new-keys"


@simulates(Claim, seconds=(0.05, 0.3))
async def claim(run: Execution, op: Claim) -> None:
    """Record the machine's owner. The owner file is written first, because the journal needs its directory."""
    await run.spend(1.0)
    if op.hostname is not None:
        run.machine.hostname = op.hostname
    if run.owner != op.cluster_id and not op.adopted:
        other_kubelet = ["port 10250"] if 10250 in run.machine.hardware.busy_ports else []
        run.machine.uses_at_claim = (*run.machine.leftovers(), *other_kubelet, *filter(None, [run.owner]))
    run.machine.owner = Owner(op.cluster_id, op.name)
    run.machine.adopted |= op.adopted
    if op.adopted and (kube := run.model.control_planes.of(run.machine)) is not None:
        kubeadm.copy_manifests(run.machine)
        kube.owner = op.cluster_id


@simulates(WriteHosts, seconds=(0.02, 0.2))
async def write_hosts(run: Execution, op: WriteHosts) -> None:
    """Replace SealCluster's block in /etc/hosts."""
    await run.spend(1.0)
    run.machine.hosts_copy = op.entries
    run.machine.files.write(etc_hosts.PATH, etc_hosts.with_block(run.machine.hosts_text, op.entries).encode())


@simulates(HoldAddress, seconds=(0.1, 3.0))
async def hold_address(run: Execution, op: HoldAddress) -> None:
    """Install the service that holds the control plane's address, or remove it."""
    machine = run.machine
    if op.unused and run.model.network.at(op.address) is not None:
        raise Failed(1, f"giving the control plane the address {op.address}: another machine has it")
    if op.address:
        await put_files(run, PutFiles(tuple(File(path, op.address.encode()) for path in ADDRESS_FILES)))
        machine.units.install(ADDRESS_UNIT)
        machine.units.start(ADDRESS_UNIT, run.now)
    else:
        machine.units.remove(ADDRESS_UNIT)
        await put_files(run, PutFiles(remove=ADDRESS_FILES))


@simulates(RunScript, seconds=(0.5, 8.0))
async def run_script(run: Execution, op: RunScript) -> None:
    """Run ``bash <text>``, as sealos does."""
    _judge_environment(run, op.env)
    if op.joined:
        run.machine.units.stop("kubelet", run.now)
    await run.spend(0.6)
    try:
        with foreign.conversion(run) if op.foreign else contextlib.nullcontext():
            await bash(run, op.cwd, f"bash {op.text}", op.env)
        if run.machine.init_fails and run.job.step == INIT_SCRIPT:
            raise Failed(1, "init.sh fails")
    finally:  # what an image's script changes is not drift
        now = {path: run.machine.files.sha256(path) for path in run.machine.managed}
        run.machine.managed = {path: digest for path, digest in now.items() if digest is not None}
        if op.joined:
            if run.model.pods.kubelets.get(run.machine.name) != run.machine.files.text("/usr/bin/kubelet"):
                leave(run, etcd=True)
                run.machine.files.remove(RESTARTING)
            run.machine.units.start("kubelet", run.now)
    await run.spend(0.4)


@simulates(WriteBalancer, seconds=(0.05, 0.4))
@simulates(PutFiles, seconds=(0.05, 0.4))
async def put_files(run: Execution, op: PutFiles | WriteBalancer) -> None:
    """Write managed files and record their digests. Delete removed ones."""
    await run.spend(1.0)
    for file in op.files:
        former = run.machine.files.read(file.path)
        if file.path == ENCRYPTION_FILE and former and former != file.content:
            run.machine.files.write(f"{file.path}.replaced-{hashlib.sha256(former).hexdigest()[:12]}", former, 0o600)
        run.machine.files.write(file.path, file.content, file.mode)
        run.machine.managed[file.path] = hashlib.sha256(file.content).hexdigest()
    for path in op.remove:
        run.machine.files.remove(path)
        run.machine.managed.pop(path, None)


@simulates(WriteRegistries, seconds=(0.05, 0.4))
async def write_registries(run: Execution, op: WriteRegistries) -> None:
    """Like `put_files`, but it writes nothing if one of the files is somebody else's and has another content."""
    for file in op.files:
        if file.path not in run.machine.managed and run.machine.files.read(file.path) not in (None, file.content):
            raise Failed(1, f"{file.path} is not SealCluster's: put what it says into spec.registries, and delete it")
    await put_files(run, op)


@simulates(WriteRegistryAccess, seconds=(0.05, 1.0))
async def write_registry_access(run: Execution, op: WriteRegistryAccess) -> None:
    """Write the registry's keys and logins, and put them to use."""
    machine, network = run.machine, run.model.network
    for target in op.must_reach:
        address, _, port = target.partition(":")
        server = network.target(machine, address)
        if server is None or network.closes(machine, server, int(port)):
            raise Failed(1, f"this host cannot connect to {target}, and pulls without TLS until it can")
    await put_files(run, PutFiles(op.files, op.remove))
    if op.config:
        read_push_address(machine)
    if op.config and machine.files.exists(REGISTRY_WRITERS):
        machine.registry.htpasswd = merged_users(machine.files.text(REGISTRY_WRITERS), machine.registry.htpasswd)
    if PULL_UNIT in machine.units.table and not machine.files.exists(REGISTRY_KEY):
        machine.units.table[PULL_UNIT] = Unit()
    if machine.files.exists(f"{op.root}/{HOSTS_SCRIPT}"):
        serve(run)
        if "containerd" in machine.units.table:
            point_containerd(machine, op.server, {})


def _judge_environment(run: Execution, env: Mapping[str, str]) -> None:
    """Record a violation if a script gets a login that pushes, on a worker that pulls over TLS, with an image that can."""
    files = run.machine.files
    if "node" not in env.get("SEALOS_SYS_RUN_MODE", "") or not files.exists(REGISTRY_LOGIN):
        return
    registries = [machine.registry for machine in run.model.machines.values() if machine.registry.htpasswd]
    pushes = any(registry.admits(env["registryUsername"], env.get("registryPassword", "")) for registry in registries)
    if pushes and any(path.endswith(f"/rootfs/{HOSTS_SCRIPT}") for path in files.entries):
        run.model.violate(f"a script on the worker {run.machine.name} gets a login that can push")


@simulates(RunCommands, seconds=(1.0, 15.0))
async def run_commands(run: Execution, op: RunCommands) -> None:
    """Unpack an application image and run its commands. Stops at the first one that fails."""
    _judge_environment(run, op.env)
    if op.fresh:
        run.machine.files.remove(op.workdir)
    for content in read_parts(run, op.parts):
        for path, data, mode in unpack(content):
            run.machine.files.write(f"{op.workdir}/{path}", data, mode)
    for file in op.files:
        run.machine.files.write(f"{op.workdir}/{file.path}", file.content, file.mode)
    for command in op.commands:
        await run.spend(0.9 / len(op.commands))
        await bash(run, op.workdir, command, op.env)
    for digest in op.parts:
        run.machine.drop_part(digest)


@simulates(GenerateCSRs, seconds=(0.5, 3.0))
async def generate_csrs(run: Execution, op: GenerateCSRs) -> None:
    """Write the certificate authorities, create keys and return certificate requests."""
    machine = run.machine
    config = configs.read_init(op.config, machine.hostname, machine.address)
    if not machine.files.exists(f"{op.root}/bin/kubeadm") and not machine.files.exists("/usr/bin/kubeadm"):
        raise Failed(127, f"{op.root}/bin/kubeadm: No such file or directory")
    for file in op.authorities:
        machine.files.write(file.path, file.content, file.mode)
    run.model.ledger.ca_certificates.setdefault(run.owner, set()).add(machine.files.text(f"{PKI}/ca.crt"))
    await run.spend(0.5)
    drop_new_keys(run, but=op.key_set)
    lines = []
    for name in (*certificate_texts.LEAVES, *certificate_texts.MORE_LEAVES):
        path = f"{NEW_KEYS}/{op.key_set}/{name}" if op.key_set else _key_path(name)
        if machine.files.read(path) is None:
            server = f"server: https://{config.domain}:{config.port}\n" if name.endswith(".conf") else ""
            curve = {"curve": "P-256"} if op.ecdsa and name != "apiserver" else {}
            key = certificate_texts.write("PRIVATE KEY", machine=machine.machine_id, name=name, made=run.now, **curve)
            machine.files.write(path, (server + key).encode(), 0o600)
        request = certificate_texts.write("CERTIFICATE REQUEST", key=_key_id(machine.files.text(path)), node=config.node.name)
        lines.append(f"== {name}\n{request}")
    run.output = "".join(lines)
    await run.spend(0.5)


def drop_new_keys(run: Execution, but: str = "") -> None:
    """Remove the sets of new leaf keys, except for one."""
    for path in list(run.machine.files.entries):
        if path.startswith(f"{NEW_KEYS}/") and not path.startswith(f"{NEW_KEYS}/{but}/"):
            run.machine.files.remove(path)


def _key_id(text: str) -> str:
    return "".join(certificate_texts.key_ids(text))


def _install_new_key(run: Execution, key_set: str, name: str) -> None:
    new = run.machine.files.read(f"{NEW_KEYS}/{key_set}/{name}")
    if new is None:
        raise Failed(66, "installing certificates: their new keys are not on the host")
    run.machine.files.write(_key_path(name), new, 0o600)


def _judge_certificate(run: Execution, name: str, pem: str) -> None:
    """It is a violation if a certificate does not fit its key, or if the CA of a rotation certifies a key that another one has."""
    content = certificate_texts.read(pem)
    if content["key"] != _key_id(run.machine.files.text(_key_path(name))):
        run.model.violate(f"{run.machine.name}: the certificate {name} does not fit its key")
    first_issuer = run.model.ledger.first_issuers.setdefault(content["key"], content["issuer"])
    if content["link"] and first_issuer != content["issuer"]:
        run.model.violate(f"{run.machine.name}: a new CA has certified the old key of {name}")


def _key_path(name: str) -> str:
    return f"{kubeadm.KUBERNETES}/{name}.key" if name.endswith(".conf") else f"{PKI}/{name}.key"


def certificate_path(name: str) -> str:
    """Path of the certificate with this name."""
    return f"{kubeadm.KUBERNETES}/{name}" if name.endswith(".conf") else f"{PKI}/{name}.crt"


@simulates(InstallCertificates, seconds=(0.1, 0.5))
async def install_certificates(run: Execution, op: InstallCertificates) -> None:
    """Write certificates next to their keys, and complete kubeconfigs."""
    await run.spend(0.5)
    for name, pem in op.certificates.items():
        if op.key_set:
            _install_new_key(run, op.key_set, name)
        _judge_certificate(run, name, pem)
        chosen = run.machine.files.text(_key_path(name)).partition("\n")[0]
        server = f"server: {op.server}" if op.server else chosen
        text = f"{server}\n{pem}" if name.endswith(".conf") else pem
        run.machine.files.write(certificate_path(name), text.encode(), 0o600)
    await run.spend(0.5)


@simulates(EtcdMember, seconds=(0.2, 2.0))
async def etcd_member(run: Execution, op: EtcdMember) -> None:
    """``etcdctl member remove``, ``promote``, ``update`` or ``add`` through the member on this machine."""
    planes = run.model.control_planes
    kube = planes.of(run.machine)
    if kube is None or not planes.etcd_healthy(run.machine, kube, run.now):
        raise Failed(1, "etcdctl: context deadline exceeded")
    with run.model.changing_members(kube, run.machine.name):
        await run.spend(1.0)
        member = kube.etcd.members.get(op.member_id)
        try:
            if op.action == "remove" and member is not None:
                if op.compared:
                    require_equal_voters(run, op.member_id)
                kube.etcd.remove(op.member_id)
                differ = len(kube.etcd.voters()) > 1 and any(voter.diverged and kube.etcd.alive(voter) for voter in kube.etcd.voters())
                if differ and not member.learner and run.model.is_to_stay(member.name):
                    run.model.violate(f"{member.name} loses its etcd member while the others differ")
                if not kube.etcd.quorum():
                    run.model.violate(f"{run.machine.name}: removing etcd member {op.member_id} cost the quorum")
            elif op.action == "update" and member is not None:
                kube.etcd.update(member, op.url)
            elif op.action == "add":
                other = run.model.network.at(op.member_id.removeprefix("https://").rpartition(":")[0])
                other = other or next(m for m in run.model.machines.values() if m.peer_url == op.member_id)  # it has just lost the address
                kube.etcd.add("", op.member_id, other.name, learner=True)
            elif op.action == "promote" and member is None:
                kube.etcd.promote(op.member_id)
            elif op.action == "promote" and member is not None:
                await run.until(60.0, "etcdctl: promoting a learner", lambda: kubeadm.try_promote(kube, member))
        except EtcdRefused as error:
            raise Failed(1, f"etcdctl: {error}") from error


def _end_cluster(run: Execution) -> None:
    """Releasing the only machine of a cluster ends that cluster, so `kubeadm init` may succeed again elsewhere."""
    kube = run.model.control_planes.of(run.machine)
    alone = kube is not None and all(node.machine == run.machine.name for node in kube.nodes.values())
    if alone and run.model.ledger.init_successes[run.owner] > 0 and run.owner not in run.model.deleting:
        run.model.ledger.init_successes[run.owner] -= 1


@simulates(Reboot, seconds=(0.05, 0.3))
async def reboot(run: Execution, op: Reboot) -> None:
    """Reboot two seconds later, unless the machine has booted since it was observed."""
    await run.spend(1.0)
    if run.machine.installing:
        raise Failed(1, "rebooting: a process blocks it, such as a package manager (systemd-inhibit --list)")
    if run.machine.boot_id == op.boot_id:
        kube = run.model.control_planes.of(run.machine)
        had_quorum = kube is not None and kube.etcd.quorum() and not all(map(kube.etcd.alive, kube.etcd.voters()))
        leave(run, etcd=True)
        if kube is not None and had_quorum and not kube.etcd.quorum() and len(kube.etcd.voters()) > 1:
            run.model.violate(f"{run.machine.name}: its reboot costs etcd its quorum")
        run.model.spawn(_reboot_later(run, op.boot_id), f"reboot-{run.machine.name}")


async def _reboot_later(run: Execution, boot_id: str) -> None:
    await asyncio.sleep(2.0)
    if run.machine.boot_id != boot_id or not run.machine.powered or run.machine.installing:
        return
    is_repair = run.job.step == "repair-reboot" and bool(run.machine.units.cures)
    if not is_repair and has_pods_that_could_leave(run):
        run.model.violate(f"{run.machine.name}: rebooted under its pods")
    if said := containerd_complaint(run.machine):
        run.model.violate(f"{run.machine.name}: rebooted in spite of {said}")
    run.model.reboot(run.machine)


@simulates(StartUnits, seconds=(0.2, 2.0))
async def start_units(run: Execution, op: StartUnits) -> None:
    """``systemctl start``."""
    await run.spend(1.0)
    for unit in op.units:
        if not run.machine.units.start(unit, run.now, enable=False):
            raise Failed(5, f"Failed to start {unit}.service: Unit {unit}.service not found.")


@simulates(RestartPods, seconds=(0.2, 2.0))
async def restart_pods(run: Execution, op: RestartPods) -> None:
    """Restart containers of static pods, and wait until they answer."""
    model, machine = run.model, run.machine
    for other in model.machines.values():
        same = other is not machine and other.owner is not None and other.owner.cluster_id == run.owner
        if same and any(job.kind == run.kind for job in other.jobs.running()):
            model.violate(f"{machine.name}: controllers are restarted while those of {other.name} are")
    await run.spend(0.5)
    for name in op.containers:
        model.pods.restart(machine, f"{name}.yaml", run.now)
    await run.until(
        360, "restarting the control plane", lambda: all(model.pods.answers(machine, f"{n}.yaml", run.now) for n in op.containers)
    )
    await run.spend(0.5)


@simulates(KeepManifests, seconds=(0.05, 0.3))
async def keep_manifests(run: Execution, op: KeepManifests) -> None:
    """Copy manifests that have not changed since they were observed."""
    await run.spend(1.0)
    for name, digest in op.manifests:
        content = run.machine.files.read(f"{MANIFESTS}/{name}")
        if content is not None and hashlib.sha256(content).hexdigest() == digest:
            run.machine.healthy_manifests[name] = content


@simulates(RestoreManifests, seconds=(0.05, 0.3))
async def restore_manifests(run: Execution, op: RestoreManifests) -> None:
    """Restore missing or damaged static pod manifests from their copy."""
    await run.spend(1.0)
    for name in op.names:
        if name not in run.machine.manifest_copies:
            raise Failed(66, f"restoring static pods: this host has no copies of {name}")
        if not run.machine.files.exists(f"{MANIFESTS}/{name}") or name in run.machine.damaged_manifests():
            content = run.machine.healthy_manifests.get(name, run.machine.manifest_copies[name])
            run.machine.files.write(f"{MANIFESTS}/{name}", content, 0o600)


def _remove_services(run: Execution) -> None:
    """Remove what the image's clean scripts would have, which are lost. The real job always does this, and would hide a skipped script."""
    run.model.pods.kill(run.machine)
    run.machine.images.clear()
    for unit in ("kubelet", PULL_UNIT, "registry", "containerd"):
        run.machine.units.remove(unit)


@simulates(CleanHost, seconds=(3.0, 15.0))
async def clean_host(run: Execution, op: CleanHost) -> None:
    """Remove everything from the machine. The owner file goes last."""
    machine = run.machine
    run.model.removals.judge_reset(machine)
    await run.spend(0.2)
    if op.only_prepared and machine.files.exists(f"{op.root}/scripts"):
        run.model.violate(f"{machine.name}: its installation has begun, but its data directories are not cleaned")
    if not op.only_prepared:
        _end_cluster(run)
        await kubeadm.remove_etcd_member(run)
    await run.spend(0.2)
    if not op.only_prepared:
        kubeadm.delete_cluster_data(run)
    for text in op.scripts:
        name = text.split()[0].removeprefix("./")
        if machine.files.exists(f"{op.root}/scripts/{name}"):
            await bash(run, f"{op.root}/scripts", f"bash {text}", op.env)
    if not op.only_prepared and not machine.files.exists(f"{op.root}/scripts"):
        _remove_services(run)
    await run.spend(0.4)
    machine.files.remove(op.root)
    machine.files.remove(op.root.rpartition("/")[0])
    machine.hosts_copy = None
    machine.units.remove(ADDRESS_UNIT)
    machine.files.write(etc_hosts.PATH, etc_hosts.with_block(machine.hosts_text, ()).encode())
    for path in list(machine.managed):
        machine.files.remove(path)
    machine.managed.clear()
    machine.registry.trees.clear()
    machine.registry.tree = None
    machine.files.remove("/etc/cni/net.d")
    await run.spend(0.2)
    run.output = "\n".join(machine.differences)
    machine.release()
