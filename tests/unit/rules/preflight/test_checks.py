"""Preflight checks: what fails, which hosts it excludes, and which failures become problems."""

from dataclasses import replace

import pytest

from sealcluster.core.facts import Disk, Owner
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.journal_steps import ROOTFS_PARTS_JOB
from sealcluster.phases.preflight import Preflight
from sealcluster.rules.preflight.checks import CLUSTER, excluded, preflight
from sealcluster.rules.preflight.network import closed_ports
from unit.core.views import CLUSTER_ID, facts, host, journal, running_view, spec, view

SPEC = spec(1, 1)


def cluster(**worker_facts):
    """A fresh control-plane host m1, and a fresh worker w1 with these facts."""
    control_plane, worker = SPEC.hosts
    observed = replace(host(worker), facts=facts("w1", "10.0.1.1", **worker_facts))
    return view(SPEC, {"m1": host(control_plane), "w1": observed})


def reasons(checks, host_name="w1"):
    return {c.reason for c in checks if c.blocks and c.host == host_name}


def test_good_hosts_pass():
    assert [c for c in preflight(cluster()) if c.blocks] == []


def test_a_busy_port_names_its_holder():
    curl = "curl (process 7, outgoing connection)"
    busy = [c for c in preflight(cluster(listening=frozenset({22}), holders={10250: curl})) if c.id == "ports" and c.blocks]
    assert [(c.host, c.message, c.value) for c in busy] == [("w1", f"ports are in use: 10250 by {curl}", "10250")]


@pytest.mark.parametrize(
    ("worker", "reason"),
    [
        ({"owner": Owner("other", "x")}, "HostOfAnotherCluster"),
        ({"skew": 61.0}, "ClockSkew"),
        ({"skew": -61.0}, "ClockSkew"),
        ({"arch": "riscv64"}, "ArchMismatch"),
        ({"systemd": 0}, "PreflightFailed"),
        ({"tools_missing": frozenset({"tar"})}, "PreflightFailed"),
        ({"memory_mib": 100}, "PreflightFailed"),
        ({"disks": {"/var/lib": Disk(9000, 100)}}, "DiskFull"),
        ({"leftovers": ("/etc/kubernetes/admin.conf",)}, "LeftoversFound"),
        ({"listening": frozenset({10250})}, "PreflightFailed"),
        ({"addresses": frozenset({"192.168.0.1"})}, "PreflightFailed"),
        ({"routes": ("10.72.0.0/16",)}, "PreflightFailed"),
        ({"routes": ("10.96.1.0/24",)}, "PreflightFailed"),
        ({"nameservers": ("10.75.2.136",)}, "PreflightFailed"),
        ({"nameservers": ("10.0.0.2", "10.96.0.10")}, "PreflightFailed"),
        ({"pod_nameservers": ()}, "PreflightFailed"),
        ({"pod_nameservers": ("127.0.0.1",)}, "PreflightFailed"),
        ({"pod_nameservers": ("10.0.0.2", "::1")}, "PreflightFailed"),
    ],
)
def test_an_unfit_host_blocks_only_itself(worker, reason):
    checks = preflight(cluster(**worker))
    assert reasons(checks) == {reason}
    assert not excluded(checks, ["m1"])
    failed = next(c for c in checks if c.blocks)
    assert failed.remedy


def test_nobody_is_told_to_clean_a_host_of_another_cluster():
    running = {"leftovers": ("/etc/kubernetes/admin.conf",), "listening": frozenset({10250}), "routes": ("10.72.0.0/24",)}
    assert reasons(preflight(cluster(owner=Owner("other", "x"), **running))) == {"HostOfAnotherCluster"}


@pytest.mark.parametrize(("same", "reason"), [({"hostname": "m1"}, "DuplicateHostname"), ({"machine_id": "id-m1"}, "DuplicateMachineID")])
def test_a_duplicate_identity_blocks_all_hosts(same, reason):
    checks = preflight(cluster(**same))
    failed = [c for c in checks if c.blocks]
    assert [(c.reason, c.scope) for c in failed] == [(reason, CLUSTER)]
    assert "m1, w1" in failed[0].message
    assert excluded(checks, ["m1"])
    assert excluded(checks, ["w1"])


@pytest.mark.parametrize(("worker", "hosts"), [({}, set()), ({"arch": "riscv64"}, {"w1"}), ({"hostname": "m1"}, {"m1", "w1"})])
def test_excluded_hosts_are_those_with_blockers(worker, hosts):
    checks = preflight(cluster(**worker))
    assert excluded(checks, ["m1", "w1"]) == hosts


@pytest.mark.parametrize(
    ("observed", "says"),
    [
        ({}, ""),
        ({"answers": frozenset({("10.0.0.100", 6443)})}, "used by a machine already"),
        ({"refused": frozenset({("10.0.0.100", 6443)})}, "used by a machine already"),
        ({"addresses": frozenset({"10.0.0.1", "10.0.0.100"})}, "used by a machine already"),
        ({"vip_owner": "02:00:00:00:00:01"}, "used by a machine already"),
        ({"is_in_vip_network": False, "routes": ("10.0.0.0/16",)}, "in no network of the host"),
    ],
)
def test_the_control_planes_address_is_unused_and_in_the_hosts_network(observed, says):
    wanted = spec(1, 1, endpoint={"address": "10.0.0.100"})
    control_plane = replace(host(wanted.hosts[0]), facts=facts("m1", "10.0.0.1", **{"is_in_vip_network": True, **observed}))
    failed = [c for c in preflight(view(wanted, {"m1": control_plane, "w1": host(wanted.hosts[1])})) if c.blocks]
    assert [c.id for c in failed] == (["control-plane-address"] if says else [])
    assert all(says in c.message for c in failed)


def test_our_own_installation_is_no_leftover():
    joined = host(SPEC.hosts[1], joined=True)
    journal = {**joined.facts.journal, "check": next(iter(joined.facts.journal.values()))}
    installed = {"journal": journal, "leftovers": ("/etc/kubernetes/kubelet.conf",), "listening": frozenset({10250})}
    joined = replace(joined, facts=replace(joined.facts, **installed))
    assert reasons(preflight(view(SPEC, {"m1": host(SPEC.hosts[0]), "w1": joined}))) == set()


def busy_ports(port, **more):
    """Failed port checks by host, with two fresh control-plane hosts and a process that uses this port on m1."""
    cluster_spec = spec(2, **more)
    hosts = {str(entry.name): host(entry) for entry in cluster_spec.hosts}
    hosts["m1"] = host(cluster_spec.hosts[0], listening=frozenset({port}))
    return {check.host: check.value for check in preflight(view(cluster_spec, hosts)) if check.id == "ports" and not check.ok}


def test_the_port_of_the_api_server_must_be_free():
    assert busy_ports(6443) == {"m1": "6443"}
    assert busy_ports(7443, endpoint={"port": 7443}) == {"m1": "7443"}
    assert busy_ports(6443, endpoint={"port": 7443}) == {}


def test_the_port_of_the_registry_must_be_free_on_the_registry_host():
    """Without a host with the role `registry`, the first control-plane host runs it."""
    assert busy_ports(5000) == {"m1": "5000"}
    assert busy_ports(5001, registry={"port": 5001}) == {"m1": "5001"}
    hosts = [
        {"name": n, "address": a, "roles": r}
        for n, a, r in (("m1", "10.0.0.1", ["control-plane"]), ("m2", "10.0.0.2", ["control-plane", "registry"]))
    ]
    assert busy_ports(5000, hosts=hosts) == {}


@pytest.mark.parametrize(("load_balancer", "refused"), [("lvscare", {"w1"}), ("Auto", set()), ("haproxy", set())])
def test_only_an_explicit_lvscare_requires_ipvs_on_workers(load_balancer, refused):
    cluster_spec = spec(1, 2, endpoint={"loadBalancer": load_balancer})
    hosts = {str(entry.name): host(entry, ipvs=entry.name == "w2") for entry in cluster_spec.hosts}
    assert {check.host for check in preflight(view(cluster_spec, hosts)) if check.blocks} == refused


def test_kube_proxy_in_ipvs_mode_needs_a_kernel_with_ipvs_on_every_host():
    asked = spec(2, 1, network={"proxyMode": "ipvs"})
    hosts = {str(row.name): host(row, ipvs=row.name == "m1") for row in asked.hosts}
    found = [check for check in preflight(view(asked, hosts)) if check.blocks]
    assert {check.host for check in found} == {"m2", "w1"}
    assert all("spec.network.proxyMode" in check.message for check in found)


def newcomer(role, **seen):
    """A finished cluster of one host, and a second one that wants to join."""
    wanted = spec(2) if role == "control-plane" else spec(1, 1)
    here = running_view(1)
    return replace(here, spec=wanted, hosts={**here.hosts, str(wanted.hosts[1].name): host(wanted.hosts[1], **seen)})


@pytest.mark.parametrize("kubeadm", [{"kubelet": {"resolvConf": "/etc/pods.conf"}}, {"init": {"skipPhases": ["addon/coredns"]}}])
def test_the_resolver_of_a_host_does_not_matter_if_coredns_does_not_get_it(kubeadm):
    here = cluster(pod_nameservers=("127.0.0.1",))
    assert reasons(preflight(replace(here, spec=spec(1, 1, kubeadm=kubeadm)))) == set()


def test_a_hosts_own_resolv_conf_counts_for_that_host_alone():
    here = cluster(pod_nameservers=("127.0.0.1",))
    w1 = here.hosts["w1"]
    hosts = {name: replace(other, facts=replace(other.facts, pod_nameservers=("127.0.0.1",))) for name, other in here.hosts.items()}
    hosts["w1"] = replace(hosts["w1"], spec=w1.spec.model_copy(update={"kubelet": {"resolvConf": "/etc/pods.conf"}}))
    assert [check.host for check in preflight(replace(here, hosts=hosts)) if check.blocks] == ["m1"]


def test_a_resolver_on_loopback_only_warns_in_a_running_cluster():
    (found,) = [check for check in preflight(newcomer("worker", pod_nameservers=("127.0.0.1",))) if check.id == "pod-resolver"]
    assert (found.ok, found.blocks) == (False, False)


def test_a_resolver_inside_the_pod_network_of_a_running_cluster_only_warns():
    """The subnet cannot change any more, and the hosts that joined before may have the same resolver."""
    (found,) = [
        check for check in preflight(newcomer("worker", nameservers=("10.75.2.136",))) if check.id == "podsubnet-resolver" and not check.ok
    ]
    assert (found.value, found.blocks) == ("10.75.2.136", False)


@pytest.mark.parametrize("role", ["control-plane", "worker"])
def test_a_host_that_cannot_connect_to_the_serving_hosts_is_refused(role):
    closed = frozenset({("10.0.0.1", 6443), ("10.103.97.2", 6443)})
    here = newcomer(role, unanswered=closed, owner=Owner(CLUSTER_ID, "x"), journal=journal("claim", ROOTFS_PARTS_JOB))
    (found,) = [check for check in preflight(here) if check.blocks]
    assert (found.id, found.value) == ("reach", "10.0.0.1:6443")
    silent = replace(here, cluster=replace(here.cluster, ready_control_plane=frozenset()))
    assert not closed_ports(silent, silent.hosts[found.host]), "nothing listens there"


@pytest.mark.parametrize(("script", "blocks"), [((), False), (("init",), True)])
def test_a_host_that_the_api_servers_cannot_reach_may_not_join_unless_its_image_can_stop_the_firewall(script, blocks):
    here = newcomer(
        "worker", unanswered=frozenset({("10.0.0.9", 1)}), owner=Owner(CLUSTER_ID, "x"), journal=journal("claim", ROOTFS_PARTS_JOB, *script)
    )
    kubelet, master = ("10.0.1.1", 10250), here.hosts["m1"]
    for refused in (frozenset(), frozenset({kubelet})):
        probed = replace(master, facts=replace(master.facts, unanswered=frozenset({kubelet}), refused=refused))
        (found,) = [check for check in preflight(replace(here, hosts={**here.hosts, "m1": probed})) if check.id == "reach"]
        assert (found.ok, found.value) == ((True, "") if refused else (False, "10.0.1.1:10250"))
        assert found.blocks == (blocks and not refused)
        assert found.ok or found.message == "m1 cannot connect to w1 at 10.0.1.1:10250 (kubelet)"


@pytest.mark.parametrize(("addresses", "refused"), [({"10.0.0.1", "10.96.0.1"}, True), ({"10.0.0.1", "10.96.0.10"}, False)])
def test_a_new_host_needs_ipvs_if_kube_proxy_uses_it_already(addresses, refused):
    """kube-proxy then gives the addresses of all Services to each host. A DNS cache on the hosts has only that of the DNS Service."""
    here = newcomer("worker", ipvs=False)
    master = here.hosts["m1"]
    here = replace(
        here, hosts={**here.hosts, "m1": replace(master, facts=replace(master.facts, ipvs=True, addresses=frozenset(addresses)))}
    )
    found = [check for check in preflight(here) if check.blocks]
    assert [(check.id, check.host) for check in found] == ([("ipvs-kube-proxy", "w1")] if refused else [])


@pytest.mark.parametrize(
    ("version", "kubelet", "image_file", "refused"),
    [
        ("v1.35.0", {}, "", {"w1"}),
        ("v1.34.4", {}, "", set()),
        ("v1.35.0", {"failCgroupV1": False}, "", set()),
        ("v1.35.0", {}, "kind: KubeletConfiguration\nfailCgroupV1: false", set()),
        ("v1.35.0", {"failCgroupV1": True}, "kind: KubeletConfiguration\nfailCgroupV1: false", {"w1"}),
    ],
)
def test_cgroup_v1_is_refused_where_kubelet_refuses_it(version, kubelet, image_file, refused):
    wanted = spec(1, 1, kubeadm={"kubelet": kubelet})
    image = ImageInfo("x", "kubernetes", "sha256:1", "amd64", "rootfs", version=version, small_files={"etc/kubeadm.yml": image_file})
    hosts = {str(row.name): host(row, cgroup=1 if row.name == "w1" else 2) for row in wanted.hosts}
    found = [check for check in preflight(view(wanted, hosts, images={"amd64": (image,)})) if check.blocks]
    assert {check.host for check in found} == refused
    assert all((check.id, check.value, check.limit) == ("cgroup", "v1", "v2") and "failCgroupV1" in str(check.remedy) for check in found)


def test_cgroup_v1_only_warns_while_the_version_is_unknown():
    (found,) = [check for check in preflight(cluster(cgroup=1)) if check.id == "cgroup" and not check.ok]
    assert not found.blocks


def test_an_even_number_of_control_plane_hosts_is_a_warning():
    checks = preflight(view(spec(2)))
    warning = next(c for c in checks if c.id == "control-plane-odd")
    assert not warning.ok
    assert not warning.blocks


def test_a_worker_whose_name_is_too_long_for_our_certificates_is_a_warning():
    checks = preflight(view(SPEC, {"m1": host(SPEC.hosts[0]), "w1": host(SPEC.hosts[1].model_copy(update={"name": "w" * 53}))}))
    (found,) = [c for c in checks if c.id == "name"]
    assert (found.host, found.value, found.blocks) == ("w" * 53, "53", False)


def test_clocks_of_three_hosts_are_compared_to_the_median():
    cluster_spec = spec(3)
    hosts = {str(h.name): host(h) for h in cluster_spec.hosts}
    hosts["m1"] = replace(hosts["m1"], facts=replace(hosts["m1"].facts, skew=3600.0))
    hosts["m2"] = replace(hosts["m2"], facts=replace(hosts["m2"].facts, skew=3601.0))
    checks = preflight(view(cluster_spec, hosts))
    assert {c.host for c in checks if c.reason == "ClockSkew" and c.blocks} == {"m3"}


def cluster_with_new_worker(*, last=True, **more):
    """A finished cluster, and a new worker w9 with these facts at the end or at the beginning of the spec."""
    running = running_view(1, 1)
    entry = running.hosts["w1"].spec.model_copy(update={"name": "w9", "address": "10.0.1.9"})
    worker = HostView("w9", entry, None, facts("w9", "10.0.1.9", **more))
    return replace(running, hosts={**running.hosts, "w9": worker} if last else {"w9": worker, **running.hosts})


@pytest.mark.parametrize("last", [True, False])
def test_a_new_host_with_the_hostname_of_a_member_is_refused(last):
    (problem,) = Preflight().plan(cluster_with_new_worker(last=last, hostname="m1")).problems
    assert (problem.reason, problem.cluster) == ("DuplicateHostname", True)
    assert "w9" in problem.message


def test_a_duplicate_hostname_of_members_is_ignored_if_no_host_is_new():
    running = running_view(1, 1)
    hosts = {n: replace(h, facts=replace(h.facts, hostname="same")) for n, h in running.hosts.items()}
    assert Preflight().plan(replace(running, hosts=hosts)).problems == ()


def test_leftovers_and_ports_are_checked_only_before_the_claim():
    found = {"leftovers": ("/etc/kubernetes/admin.conf",), "listening": frozenset({10250})}
    assert Preflight().plan(cluster_with_new_worker(**found)).problems
    claimed = cluster_with_new_worker(owner=Owner(CLUSTER_ID, "w9"), **found)
    assert Preflight().plan(claimed).problems == ()


def test_forwarded_hosts_that_report_the_same_node_address_are_asked_for_their_own():
    both = cluster()
    seen = {name: replace(h.facts, ssh_address="10.0.2.15", addresses=frozenset({"10.0.2.15"})) for name, h in both.hosts.items()}
    hosts = {name: HostView(name, h.spec.model_copy(update={"forwarded": True}), None, seen[name]) for name, h in both.hosts.items()}
    (failed,) = [check for check in preflight(replace(both, hosts=hosts)) if check.blocks]
    assert (failed.scope, failed.message) == (CLUSTER, "the node address 10.0.2.15 is shared by m1, w1")
