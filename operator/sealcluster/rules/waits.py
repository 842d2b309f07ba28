"""The waits that several phases share."""

from sealcluster.core.host_view import HostView
from sealcluster.core.hosts.service import Service, service_of
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import (
    OWN_HOST,
    Kind,
    Wait,
    WaitCause,
    for_connection,
    for_health,
    for_person,
    for_step,
    for_time,
    with_known_end,
)
from sealcluster.rules.names import ETCD_RESTORE, JOIN_CONTROL_PLANE, PULL_CONTAINER_IMAGES, PULL_IMAGES, REPLACE_AUTHORITIES

__all__ = ["OWN_HOST", "for_connection", "for_health", "for_person", "for_step", "for_time", "with_known_end"]

CLUSTER_IMAGES = for_step("the cluster images", PULL_IMAGES)
AUTHORITIES = for_step("the CAs", "certificate-authorities")
COMPLETE_CONTROL_PLANE = for_time("the control plane to be complete")
ETCD = for_health("etcd to answer")
PORT_TEST = Wait("the test of the ports between the hosts", Kind.TIME, cause=WaitCause.PORT_TEST)
RESTORE = for_step("the restore of etcd to end", ETCD_RESTORE)
ITS_API_SERVER = for_health("its API server", OWN_HOST)
ITS_API_SERVER_TO_ANSWER = for_health("its API server to answer", OWN_HOST)
ITS_BOOTSTRAP = Wait("its bootstrap", Kind.STEP, OWN_HOST, "bootstrap", cause=WaitCause.HOST_SETUP)
ITS_CERTIFICATES = Wait("its certificates", Kind.STEP, OWN_HOST, "certificates", cause=WaitCause.HOST_SETUP)
ITS_CONTAINER_IMAGES = for_step("its container images", PULL_CONTAINER_IMAGES, OWN_HOST)
ITS_FIREWALL = for_step("its firewall to open", "firewall", OWN_HOST)
ITS_HOSTS_FILE = for_step("its entries in /etc/hosts", "hosts-file", OWN_HOST)
ITS_ROOTFS = for_step("the root file system", "distribute-rootfs", OWN_HOST)


def answer(name: str) -> Wait:
    """Return the wait for a host that cannot be observed."""
    return for_connection(f"{name} to answer", name)


def api_server(name: str) -> Wait:
    """Return the wait for the API server of a host."""
    return for_health(f"the API server on {name}", name)


def etcd_member(name: str) -> Wait:
    """Return the wait for the etcd member of a host."""
    return for_health(f"etcd on {name} to be healthy", name)


def node(name: str) -> Wait:
    """Return the wait for the Node of a host."""
    return for_health(f"node {name} to be Ready", name)


def service(view: ClusterView, host: HostView) -> Wait:
    """Return the wait for pods to work on a host. The status puts the diagnosis of a sick one in front."""
    name, found = host.name, service_of(view, host)
    if not view.has_ready_node(host):
        return node(name)
    if found is Service.CORDONED:
        return for_person(f"{name} to be uncordoned", name)
    if found is Service.REFUSES_PODS:
        return for_health(f"node {name} to lose the condition {next(iter(view.cluster.nodes[name].pressure), 'NetworkUnavailable')}", name)
    if found is Service.CUT_OFF:
        return for_health(f"the pod network to work on {name} ({view.network.fault})", name)
    return answer(name) if host.facts is None else for_health(f"a pod to work on {name}", name)


def etcd_change(name: str) -> Wait:
    """Return the wait for a change of etcd's members that runs on a host."""
    return for_time(f"the etcd change on {name}", name)


def data(host: str) -> Wait:
    """Return the wait for a host's missing data to be back, or to be given up."""
    return for_health(f"the missing data of {host}", host)


def maintenance(name: str) -> Wait:
    """Return the wait for the end of a host's maintenance."""
    return for_person(f"the maintenance of {name} to end", name)


def join(host: HostView) -> Wait:
    """Return the wait for the join of a host."""
    phase = JOIN_CONTROL_PLANE if host.is_control_plane else "join-workers"
    return for_step(f"{host.name} to join", phase, host.name)


def update(name: str) -> Wait:
    """Return the wait for the update of a host."""
    return for_step(f"{name} to be updated", "rollout", name)


def shutdown(name: str) -> Wait:
    """Return the wait for a host that is about to go down."""
    return with_known_end(f"the reboot or shutdown of {name} (shutdown -c cancels one that has not begun)", name)


def removal(name: str) -> Wait:
    """Return the wait for a host that leaves."""
    return for_step(f"{name} to leave", "remove-hosts", name)


def certificates(name: str) -> Wait:
    """Return the wait for the certificates of a control-plane host."""
    return for_step(f"the certificates of {name}", "certificates", name)


def new_authorities(name: str) -> Wait:
    """Return the wait for a control-plane host that still has the former certificate authorities."""
    return for_step(f"{name} to change its CAs", REPLACE_AUTHORITIES, name)


def firewall(name: str) -> Wait:
    """Return the wait for the firewall rules of a host."""
    return for_step(f"the firewall of {name} to open", "firewall", name)


def registry(name: str) -> Wait:
    """Return the wait for the registry of a host."""
    return for_step(f"the registry on {name}", "distribute-registry", name)
