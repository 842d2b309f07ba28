"""Operations that bring a machine to another node address."""

from __future__ import annotations

from sealcluster.core.ops import MoveHost, RedirectPeers, RestartHostPods
from simulator.model import certificate_texts
from simulator.model.execution import Execution, simulates
from simulator.model.machine import KUBELET_FLAGS, PKI
from simulator.model.restart_ops import RESTARTING, leave


@simulates(MoveHost, seconds=(2.0, 15.0))
async def move_host(run: Execution, op: MoveHost) -> None:
    """It is a violation if the machine lacks the address or a certificate for it, or if its stop costs a working cluster the quorum."""
    machine, planes = run.machine, run.model.control_planes
    kube = planes.of(machine)
    if op.api_name and op.addresses[0] not in certificate_texts.read(machine.files.text(f"{PKI}/etcd/peer.crt"))["sans"]:
        run.model.violate(f"{machine.name}: etcd has no certificate for {op.addresses[0]}")
    served = kube is not None and len(kube.etcd.voters()) > 2 and planes.etcd_healthy(machine, kube, run.now)
    leave(run, etcd=True)
    if served and kube is not None and not kube.etcd.quorum():
        run.model.violate(f"{machine.name}: its move cost etcd the quorum")
    await run.spend(0.8)
    machine.files.write(KUBELET_FLAGS, f"--node-ip={','.join(op.addresses)}".encode())
    if op.api_name and machine.hosts_copy is not None:
        machine.hosts_copy = tuple((op.addresses[0] if name == op.api_name else address, name) for address, name in machine.hosts_copy)
        machine.restore_hosts()
    machine.units.start("kubelet", run.now)
    machine.files.remove(RESTARTING)
    await run.spend(0.2)


@simulates(RedirectPeers, seconds=(0.1, 1.0))
async def redirect_peers(run: Execution, op: RedirectPeers) -> None:
    """The rules last until the next boot."""
    await run.spend(1.0)
    run.machine.redirects = run.machine.boots, dict(op.redirects)


@simulates(RestartHostPods, seconds=(1.0, 12.0))
async def restart_host_pods(run: Execution) -> None:
    """It is a violation if the pods would start with the former address of their Node."""
    machine = run.machine
    kube = run.model.control_planes.of(machine)
    node = kube.nodes.get(machine.name) if kube is not None else None
    if kube is not None and node is not None and not kube.former_etcd and not node.addresses.issuperset(machine.node_ips):
        run.model.violate(f"{machine.name}: its pods restart before its Node has the new address")
    await run.spend(1.0)
    run.model.control_planes.pod_network.restart_agent(machine)
