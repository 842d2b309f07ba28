"""Preflight asks for what the images declare and what the kubelet needs, and says how to get it."""

import re
from dataclasses import replace
from importlib import resources
from pathlib import Path

import pytest
import yaml

from sealcluster.core.facts import Disk, Owner
from sealcluster.core.images import needs
from sealcluster.core.images.needs import Installation, Needs
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.host import linux
from sealcluster.images.builtin.recipe import load_recipe
from sealcluster.phases.preflight import ASK, INSTALL, Preflight
from sealcluster.pki.authority import BACKDATE
from sealcluster.rules.preflight.checks import MAX_BEHIND_SIGNER, preflight
from sealcluster.rules.preflight.disk import threshold_mib
from sealcluster.rules.preflight.packages import installations
from unit.core.views import host, running_view, spec, view

ROCKY = {"distribution": ("rocky", "rhel"), "kernel": "6.12.0-55.el10.x86_64"}
DEBIAN = {"distribution": ("debian",), "kernel": "6.1.0-28-amd64"}
NETFILTER = {needs.MODULES: "br_netfilter"}
NO_NETFILTER = {"modules_missing": frozenset({"br_netfilter", "vxlan"})}
NO_TAR = {"tools_missing": frozenset({"tar"})}


def cluster(labels=None, settings=None, files=None, **worker):
    """A fit control-plane host, and a new worker with these facts."""
    wanted = spec(1, 1, **settings or {})
    image = ImageInfo("x", "kubernetes", "sha256:1", "amd64", "rootfs", "v1.34.3", labels=labels or {}, small_files=files or {})
    return view(wanted, {"m1": host(wanted.hosts[0]), "w1": host(wanted.hosts[1], **worker)}, images={"amd64": (image,)})


def failed(*args, **worker):
    return {check.id: check for check in preflight(cluster(*args, **worker)) if check.host == "w1" and not check.ok}


@pytest.mark.parametrize(
    ("system", "remedy"),
    [
        (ROCKY, "dnf install kernel-modules-extra-6.12.0-55.el10.x86_64 "),
        ({"distribution": ("ubuntu", "debian"), "kernel": "6.8.0-1-raspi"}, "apt-get install linux-modules-extra-6.8.0-1-raspi "),
        (DEBIAN, "apt-get install linux-image-amd64"),
        ({"distribution": ("opensuse-leap", "suse")}, "zypper install kernel-default"),
    ],
)
def test_a_declared_module_refuses_the_host_and_the_remedy_names_its_package(system, remedy):
    found = failed(NETFILTER, **NO_NETFILTER, **system)["kernel-modules"]
    assert (found.blocks, found.value) == (True, "br_netfilter")
    assert remedy in found.remedy


def with_agent(**entry):
    return {"images": [{"name": "x", "ref": "kubernetes:v1.34.3"}, {"name": "policies", "ref": "kube-network-policies:v1.1.3", **entry}]}


@pytest.mark.parametrize("module", sorted(needs.POLICY_AGENT_MODULES))
@pytest.mark.parametrize("check", ["kernel-modules", "kernel-modules-forbidden"])
def test_a_kernel_that_cannot_run_the_policy_agent_is_refused_before_its_image_is_loaded(check, module):
    lack = {"modules_missing": frozenset({module})} if check == "kernel-modules" else {"modules_forbidden": {module: ("modprobe.d",)}}
    found = failed({}, with_agent(), **lack, **ROCKY)[check]
    assert (found.blocks, found.value) == (True, module)
    assert "cannot run kube-network-policies" in found.message
    assert "set mode: Remove for policies" in found.remedy


def test_the_agent_is_not_blamed_for_the_modules_of_others():
    found = failed(NETFILTER, with_agent(), **NO_NETFILTER)["kernel-modules"]
    assert "policies" not in found.message + found.remedy


def test_an_image_that_is_to_be_removed_needs_no_module():
    before = cluster({}, with_agent(mode="Remove"), modules_missing=frozenset({"nft_queue"}))
    agent = ImageInfo("kube-network-policies:v1.1.3", "policies", "sha256:2", "amd64", "application", labels={needs.MODULES: "nft_queue"})
    found = preflight(replace(before, images={"amd64": (*before.images["amd64"], agent)}))
    assert [check.blocks for check in found if check.id == "kernel-modules" and check.host == "w1"] == [False]


def test_the_policy_agent_declares_only_what_its_hosts_are_asked_for():
    labels = yaml.safe_load(load_recipe(ref="kube-network-policies").paths["image.yaml"].read_text())["labels"]
    assert set(labels[needs.MODULES].split()) <= needs.POLICY_AGENT_MODULES


def test_what_no_image_declares_is_a_warning():
    found = failed(**NO_NETFILTER, read_only=frozenset({"/usr/bin"}), default_routes=())
    assert {name: check.blocks for name, check in found.items()} == {"kernel-modules": False, "writable": False, "service-route": False}


@pytest.mark.parametrize(("labels", "path"), [({needs.PATHS: "/usr/bin"}, "/usr/bin"), ({}, "/var/lib/sealcluster")])
def test_a_read_only_path_refuses_the_host(labels, path):
    found = failed(labels, read_only=frozenset({path}))["writable"]
    assert found.blocks and path in found.message


@pytest.mark.parametrize(
    ("version", "labels", "enabled", "missing"),
    [
        (2, {}, "cpuset cpu io pids", "memory"),
        (2, {needs.CONTROLLERS: "hugetlb"}, "cpuset cpu memory pids", "hugetlb"),
        (1, {}, "cpuset cpu cpuacct memory pids freezer", "devices"),
    ],
)
def test_a_missing_cgroup_controller_names_the_boot_option(version, labels, enabled, missing):
    found = failed(labels, cgroup=version, cgroup_controllers=frozenset(enabled.split()))["cgroup-controllers"]
    assert (found.blocks, found.value) == (True, missing)
    assert f"cgroup_enable={missing}" in found.remedy


def test_a_kernel_that_cannot_run_pods_is_refused():
    found = failed(kernel="3.2.0-4", namespaces_missing=("net",))
    assert found["kernel"].blocks and found["namespaces"].blocks
    assert failed(kernel="3.10.0-1160.el7") == {}


@pytest.mark.parametrize(
    ("observed", "settings", "refused"),
    [
        ({"default_routes": ()}, {}, {"service-route"}),
        ({"default_routes": ("128.0.0.0/1",)}, {}, {"service-route"}),
        ({"default_routes": ("0.0.0.0/1",)}, {}, set()),
        ({"default_routes": (), "routes": ("10.96.0.0/16",)}, {}, set()),
        ({"default_routes": ("0.0.0.0/0",), "routes": ("10.96.0.0/16",)}, {}, {"servicesubnet-routes"}),
        ({"default_routes": (), "ipvs": True}, {"network": {"proxyMode": "ipvs"}}, set()),
    ],
)
def test_the_services_need_a_route_and_the_one_of_the_remedy_is_accepted(observed, settings, refused):
    assert {name for name, check in failed({needs.SERVICE_ROUTE: "true"}, settings, **observed).items() if check.blocks} == refused


def test_default_routes_are_found_in_all_tables_unless_they_only_refuse():
    heading, default = "Iface Destination Gateway Flags RefCnt Use Metric Mask", "{} 00000000 0100000A 0003 0 0 0 00000000"
    assert linux.default_routes([], []) is None
    assert linux.default_routes([heading, default.format("eth0")], []) == ("0.0.0.0/0",)
    assert linux.default_routes([heading], ["default via 10.0.0.1 dev eth0 table 7"]) == ("0.0.0.0/0",)
    assert linux.default_routes([heading, default.format("*")], ["unreachable default table 7"]) == ()


def evicting_at(threshold):
    return {"evictionHard": {"nodefs.available": threshold, "imagefs.available": threshold}}


def test_free_disk_is_compared_with_the_kubelets_own_threshold():
    nearly_full = {"disks": {"/var/lib": Disk(100_000, 6_000)}}
    assert failed(**nearly_full)["disk"].limit == "12048 MiB"
    assert failed({}, {"kubeadm": {"kubelet": evicting_at("1Gi")}}, **nearly_full) == {}
    image = {"etc/kubeadm.yml": "kind: KubeletConfiguration\nevictionHard: {imagefs.available: 15%}"}
    assert failed({}, {}, image, **nearly_full)["disk"].limit == "17048 MiB"


def test_thresholds_apply_to_the_disks_that_the_kubelet_measures():
    own = {"/var/lib/kubelet": Disk(10_000, 9_000), "/var/lib/containerd": Disk(50_000, 4_000)}
    found = failed(disks={"/var/lib": Disk(100_000, 6_000), **own})
    assert {name: check.limit for name, check in found.items()} == {"disk-containerd": "5200 MiB"}


@pytest.mark.parametrize(("text", "mib"), [("2.5%", 25), ("100%", 0), ("0%", 0), ("1.5Gi", 1536), ("1G", 953), ("2097152", 2), ("much", 0)])
def test_forms_of_a_threshold(text, mib):
    assert threshold_mib(text, 1000) == mib


@pytest.mark.parametrize(("skew", "blocks"), [(-8 * 3600.0, [True]), (-100.0, [False]), (8 * 3600.0, [False]), (-20.0, [])])
def test_clocks_that_agree_are_compared_with_the_one_that_signs(skew, blocks):
    wanted = spec(1, 2)
    checks = preflight(view(wanted, {str(row.name): host(row, skew=skew) for row in wanted.hosts}))
    assert [check.blocks for check in checks if not check.ok] == blocks
    assert BACKDATE.total_seconds() > MAX_BEHIND_SIGNER


def test_a_wrong_clock_of_ours_excludes_no_host_of_a_running_cluster():
    running = running_view(3)
    hosts = {name: replace(h, facts=replace(h.facts, skew=-3600.0)) for name, h in running.hosts.items()}
    assert [(c.id, c.blocks) for c in preflight(replace(running, hosts=hosts)) if not c.ok] == [("clock-signer", False)]


def test_a_host_is_held_back_until_it_was_asked_for_what_an_image_declares():
    labels = {needs.COMMANDS: "iscsiadm"}
    plan = Preflight().plan(cluster(labels, asked=Needs(commands=frozenset({"iscsiadm"}))))
    assert ([(a.type, a.host) for a in plan.actions], plan.problems, plan.done) == ([(ASK, "m1")], (), 1)


@pytest.mark.parametrize("word", ["-y", "openssh-server-", "a*", "$(id)", "a;b", "/bin/sh", "ü"])
def test_a_malformed_declaration_is_named_and_never_reaches_a_host(word):
    here = cluster({needs.COMMANDS: f"ip {word}"})
    assert needs.needs_of(here.any_images).commands == {"ip"}
    (found,) = [check for check in preflight(here) if check.host == "w1" and not check.ok]
    assert word in found.message and needs.COMMANDS in found.message


def test_only_what_preflight_names_is_installed():
    here = cluster(NETFILTER, tools_missing=frozenset({"tar", "conntrack", "losetup"}), **NO_NETFILTER, **ROCKY)
    provides = Needs(frozenset({"tar", "losetup"}), frozenset({"br_netfilter"}))
    packages = ("tar", "util-linux", "kernel-modules-extra-6.12.0-55.el10.x86_64")
    assert installations(here, preflight(here)) == {"w1": Installation("dnf", packages, provides)}


@pytest.mark.parametrize("allowed", [None, False, True])
def test_packages_are_installed_only_on_request(allowed):
    plan = Preflight().plan(cluster({}, {"installPackages": allowed}, **NO_TAR, **DEBIAN))
    assert [(a.type, a.host, a.subject) for a in plan.actions] == ([(INSTALL, "w1", "tar")] if allowed else [])
    assert [("apt-get install tar " in p.remedy) for p in plan.problems] == ([] if allowed else [True])


@pytest.mark.parametrize(
    "unfit",
    [{"memory_mib": 100}, {"owner": Owner("other", "x")}, {"hostname": "m1"}, {"distribution": ("arch",)}, NO_NETFILTER],
    ids=["memory", "foreign", "twin", "unknown system", "no package"],
)
def test_nothing_is_installed_on_a_host_that_would_fail_all_the_same(unfit):
    plan = Preflight().plan(cluster(NETFILTER, {"installPackages": True}, **{**NO_TAR, **DEBIAN, **unfit}))
    assert plan.actions == ()
    assert any("commands are missing: tar" in problem.message for problem in plan.problems)


def test_the_built_in_images_declare_only_what_every_new_host_is_asked_for():
    """Otherwise each host would be observed twice."""
    labels = [yaml.safe_load(load_recipe(ref=name).paths["image.yaml"].read_text())["labels"] for name in ("kubernetes", "flannel")]
    images = tuple(ImageInfo("x", "x", "sha256:1", "amd64", "rootfs", labels=found) for found in labels)
    declared = needs.needs_of(images)
    assert "br_netfilter" in declared.modules and "/usr/bin" in declared.paths
    assert not declared - needs.USUAL
    assert [word for image in images for word in needs.malformed(image)] == []


def test_the_manual_names_the_replacement_of_every_check_that_is_switched_off():
    scripts = "".join(file.read_text() for file in Path(str(resources.files("sealcluster.host"))).rglob("*.sh"))
    lists = re.findall(r"(?:ignored|--ignore-preflight-errors)=(\S+)", scripts)
    ignored = {name for text in lists for name in re.findall(r"(?:^|,)([A-Z][A-Za-z]+)", text)}
    manual = (Path(__file__).parents[4] / "docs/design/hosts.md").read_text().partition("that are skipped")[2]
    assert "SystemVerification" in ignored
    assert {name for name in ignored if f"`{name}`" not in manual} == set()


def test_a_forbidden_module_keeps_a_host_out_only_if_an_image_needs_it_and_gets_no_package():
    hardened = {"modules_forbidden": {"br_netfilter": ("/etc/modprobe.d/cis.conf:3",)}, **ROCKY}
    assert not failed(**hardened)["kernel-modules-forbidden"].blocks
    assert failed(NETFILTER, **hardened)["kernel-modules-forbidden"].blocks
    needing = cluster(NETFILTER, **hardened)
    assert installations(needing, preflight(needing)) == {}
