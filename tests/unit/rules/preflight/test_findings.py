"""Everything that preflight finds when one fact changes, on both sides of each limit."""

from sealcluster.core.digest import digest
from sealcluster.core.facts import Disk, Owner
from sealcluster.core.images.needs import COMMANDS
from sealcluster.rules.preflight.checks import checks_of, clock_failures, excluded, preflight
from tables import table
from unit.core import views
from unit.rules.installed import (
    BLANK,
    CLAIMED,
    INSTALLED,
    KUBERNETES,
    NEW_CLUSTER,
    REMOVED,
    THREE_SERVERS,
    UNREACHABLE,
    application,
    ask,
    combined,
    container_images,
    kubernetes,
    view_of,
)


def findings(*situations):
    """The failed checks as `HOST ID`, with a question mark for a warning."""
    failed = (check for check in preflight(view_of(*situations)) if not check.ok)
    return [f"{check.host} {check.id}{'' if check.blocks else '?'}".strip() for check in failed]


def free(mib, path="/var/lib"):
    return {"disks": {path: Disk(10000, mib)}}


def lacking(*commands):
    return {"tools_missing": frozenset(commands)}


@table(
    "situation, expected",
    {
        "the smallest hosts": ({"m1": {"cpus": 2, "memory_mib": 1700}, "w1": {"cpus": 1, "memory_mib": 900}}, []),
        "too few CPUs": ({"m1": {"cpus": 1}}, ["m1 cpu"]),
        "too little memory": ({"w1": {"memory_mib": 899}}, ["w1 memory"]),
        "the oldest system": ({"w1": {"systemd": 236, "kernel": "3.10.0"}}, []),
        "an older one": ({"w1": {"systemd": 235, "kernel": "3.9.9"}}, ["w1 systemd", "w1 kernel"]),
        "just enough disk": ({"m1": free(3348), "w1": free(3048)}, []),
        "one MiB less": ({"m1": free(3347), "w1": free(3047)}, ["m1 disk", "w1 disk"]),
        "containerd's has no room for the first images": ({"w1": free(1100, "/var/lib/containerd")}, ["w1 disk-containerd"]),
        "etcd's is full": ({"m1": free(100, "/var/lib/etcd")}, ["m1 disk-etcd"]),
        "a worker has no etcd": ({"w1": free(100, "/var/lib/etcd")}, []),
        "that of the root file system is full": ({"w1": free(100, "/var/lib/sealos")}, ["w1 disk-sealos"]),
        "that of the images' parts is full": ({"w1": free(50, "/var/lib/sealcluster")}, ["w1 disk-sealcluster"]),
        "the kubelet's own disk is full": ({"w1": free(999, "/var/lib/kubelet")}, ["w1 disk-kubelet"]),
        "just enough inodes": ({"w1": {"inodes": (1000, 50)}}, []),
        "one inode less": ({"w1": {"inodes": (1000, 49)}}, ["w1 inodes"]),
        "the spec needs fewer": (
            {"w1": {"inodes": (1000, 49)}, "spec": {"kubeadm": {"kubelet": {"evictionHard": {"nodefs.inodesFree": "40"}}}}},
            [],
        ),
        "no limit of inodes": (
            {"w1": {"inodes": (0, 0)}, "spec": {"kubeadm": {"kubelet": {"evictionHard": {"nodefs.inodesFree": "40"}}}}},
            [],
        ),
        "a clock is 30 s off": ({"w1": {"skew": 30}}, []),
        "both of two are further off": ({"m1": {"skew": 31}, "w1": {"skew": 31}}, ["m1 clock", "w1 clock"]),
        "three are 30 s off": ({name: BLANK | {"skew": 30} for name in ("m1", "w1", "w2")}, []),
        "three are 270 s behind": ({name: BLANK | {"skew": -270} for name in ("m1", "w1", "w2")}, ["clock-signer?"]),
        "three are further behind": ({name: BLANK | {"skew": -271} for name in ("m1", "w1", "w2")}, ["clock-signer"]),
        "a host does not answer": ({"w1": UNREACHABLE}, []),
        "a worker needs no port of the control plane": ({"w1": {"listening": {2379, 2381, 5000, 10257}}}, []),
        "its haproxy needs that of the API": ({"w1": {"listening": {6443}}}, ["w1 ports"]),
        "lvscare does not": ({"w1": {"listening": {6443}, "ipvs": True}, "spec": {"endpoint": {"loadBalancer": "lvscare"}}}, []),
        "the port of etcd's health": ({"m1": {"listening": {2381}}}, ["m1 ports"]),
        "the port of the kubelet's health": ({"w1": {"listening": {10248}}}, ["w1 ports"]),
        "the port of kube-proxy's health": ({"w1": {"listening": {10256}}}, ["w1 ports"]),
        "it gets the registry": (
            {"w1": {"listening": {5000}, "spec": {"roles": ["worker", "registry"]}}, "m1": {"listening": {5000}}},
            ["w1 ports"],
        ),
        "the image has no use for the port for TLS": ({"m1": {"listening": {5003}}}, []),
        "it has": (
            {
                "m1": {"listening": {5003}},
                "w1": {"listening": {5003}},
                "images": (kubernetes(labels={"sealcluster.io/registry-tls": "true"}),),
            },
            ["m1 ports"],
        ),
        "noexec where only some pods mind": ({"w1": {"noexec_data": ("/var/lib/kubelet",)}}, ["w1 noexec-data?"]),
        "leftovers are named once": ({"w1": {"leftovers": ("/var/lib/etcd/a",), "occupied": ("/var/lib/etcd/a",)}}, ["w1 leftovers"]),
        "a command that only an application brings": (
            {"w1": lacking("losetup"), "images": (KUBERNETES, application(opaque=("bin/losetup",)))},
            ["w1 kubeadm-tools"],
        ),
    },
)
def test_the_hosts_of_a_new_cluster(situation, expected):
    assert findings(NEW_CLUSTER, situation) == expected


OLD_KUBEADM = {"images": (kubernetes("v1.30.9"),)}
RESOLVED = {"has_resolved": True}
OWN_FILE = {"etc/kubeadm.yml": "kind: KubeletConfiguration\nresolvConf: /etc/pods.conf"}
SELECTED = {"dns": "other"}
SCRIPT = {"spec": {"hostScripts": [{"name": "dns", "hostSelector": SELECTED, "script": "systemctl disable --now systemd-resolved"}]}}


@table(
    "situations, expected",
    {
        "only the first host has it": ([NEW_CLUSTER, {"m1": RESOLVED}], ["w1 shared-resolver"]),
        "only the worker has it": ([NEW_CLUSTER, {"w1": RESOLVED}], ["w1 shared-resolver?"]),
        "both have it": ([NEW_CLUSTER, {"m1": RESOLVED, "w1": RESOLVED}], []),
        "the first host does not answer": ([NEW_CLUSTER, {"m1": UNREACHABLE, "w1": RESOLVED}], []),
        "kubeadm looks on each host": ([NEW_CLUSTER, {"m1": RESOLVED, "images": (kubernetes("v1.31.0"),)}], []),
        "the spec names a file": ([NEW_CLUSTER, {"m1": RESOLVED, "spec": {"kubeadm": {"kubelet": {"resolvConf": "/etc/pods.conf"}}}}], []),
        "the image names a file": ([NEW_CLUSTER, {"m1": RESOLVED, "images": (kubernetes("v1.30.9", small_files=OWN_FILE),)}], []),
        "a script may change the first host": (
            [NEW_CLUSTER, {"m1": RESOLVED | {"spec": {"labels": SELECTED}}}, SCRIPT],
            ["w1 shared-resolver?"],
        ),
        "the first host is not the one that the spec lists first": (
            [NEW_CLUSTER, {"m1": UNREACHABLE, "m2": CLAIMED | RESOLVED, "m3": BLANK | RESOLVED}],
            ["w1 shared-resolver?"],
        ),
        "the worker is claimed": ([NEW_CLUSTER, {"m1": RESOLVED, "w1": CLAIMED}], ["w1 shared-resolver"]),
        "the cluster runs": ([{"m1": RESOLVED, "w1": BLANK}], ["w1 shared-resolver?"]),
        "the worker has joined": ([{"m1": RESOLVED}], []),
    },
)
def test_an_old_kubeadm_needs_systemd_resolved_on_all_hosts_or_on_none(situations, expected):
    assert findings(OLD_KUBEADM, *situations) == expected


@table("state, is_offered", {"a creation": ({}, True), "a rebuild": ({"rebuild": "snapshot"}, False)})
def test_a_newer_version_is_a_remedy_for_mixed_resolvers_only_if_it_can_be_chosen(state, is_offered):
    checks = preflight(view_of(OLD_KUBEADM, NEW_CLUSTER, {"m1": RESOLVED, "state": state}))
    (check,) = (check for check in checks if check.id == "shared-resolver")
    assert ("v1.31 or later" in str(check.remedy)) is is_offered


def test_the_first_host_waits_with_a_host_that_its_resolver_would_not_suit():
    checks = preflight(view_of(OLD_KUBEADM, NEW_CLUSTER, {"m1": RESOLVED}))
    assert excluded(checks, ["m1", "w1"]) == {"m1", "w1"}


PREPARING = CLAIMED | {"entry": {"preparing": True}}
DUAL_STACK = {"spec": {"network": {"podSubnetIPv6": "fd00:64::/56", "serviceSubnetIPv6": "fd00:96::/112"}}}
IPV6 = {"addresses": frozenset({"10.0.1.1", "fd00::1"}), "ipv6_beside": {"10.0.1.1": "fd00::1"}}


@table(
    "host, situation, check",
    {
        "disk space": (free(0), {}, "disk"),
        "ports": ({"listening": {10250}}, {}, "ports"),
        "routes": ({"routes": ("10.72.1.0/24",)}, {}, "podsubnet-routes"),
        "data directories": ({"occupied": ("/var/lib/etcd/member",)}, {}, "data-etcd"),
        "the resolver of pods": ({"pod_nameservers": ("0.0.0.0",)}, {}, "pod-resolver?"),
        "the route for IPv6": (IPV6, DUAL_STACK, "route-ipv6"),
        "what an image declares": ({}, {"images": (kubernetes(labels={COMMANDS: "iscsiadm"}),)}, "not-asked"),
    },
)
def test_what_is_checked_before_the_claim_and_after_host_scripts_but_not_later(host, situation, check):
    found = [findings({"w1": stage | host}, situation) for stage in (BLANK, PREPARING, CLAIMED)]
    assert found == [[f"w1 {check}"], [f"w1 {check}"], []]


def test_the_commands_of_kubeadm_are_checked_until_the_host_has_joined():
    found = [findings({"w1": stage | lacking("losetup")}) for stage in (BLANK, PREPARING, CLAIMED, {})]
    assert found == [["w1 kubeadm-tools"]] * 3 + [[]]


@table(
    "host, situation, check",
    {
        "an IPv6 address": ({}, DUAL_STACK, "address-ipv6"),
        "its kubelet's settings": ({"spec": {"kubelet": {"maxPods": 9}}}, {"images": (kubernetes("v1.29.9"),)}, "kubelet-settings"),
        "an image of haproxy": ({}, {"images": (kubernetes(registry=container_images("pause:3")),)}, "load-balancer-image"),
        "the way to the API": ({"unanswered": {("10.0.0.1", 6443)}}, {}, "reach"),
    },
)
def test_what_is_checked_until_the_join(host, situation, check):
    assert [findings({"w1": stage | host}, situation) for stage in (INSTALLED, {})] == [[f"w1 {check}"], []]


CLONE = BLANK | {"owner": Owner(views.CLUSTER_ID, "w1")}
RELEASED = {"w1": None, "state": {"released": ("w1",)}}


@table(
    "situation, expected",
    {
        "a clone of a host": ({"w2": CLONE}, ["w2 installation-unique"]),
        "the host was renamed": ({"w2": CLONE | {"machine_id": "id-w1"}, "w1": REMOVED}, []),
        "a clone is to replace its original": ({"w2": CLONE, "w1": REMOVED}, ["w2 installation-unique"]),
        "its removal has begun": ({"w2": CLONE, "w1": {"entry": {"leaving": True}}}, []),
        "a clone of a released host": (RELEASED | {"w2": CLONE | {"addresses": frozenset({"10.0.1.1"})}}, ["w2 installation-unique"]),
        "the released host itself": (RELEASED | {"w2": CLONE}, []),
        "a namesake in another cluster": ({"w2": BLANK | {"owner": Owner("other", "w1")}}, ["w2 owner"]),
        "another machine ID": ({"w1": {"machine_id": "other"}}, ["w1 same-machine"]),
    },
)
def test_the_identity_of_a_host(situation, expected):
    assert findings(situation) == expected


@table(
    "host, remedy",
    {
        "it has our installation": ({}, "write the former ID back"),
        "it is blank, and gets the offer for a reinstalled host elsewhere": ({"owner": None}, "correct it in spec.hosts"),
        "it has another host's installation": ({"owner": Owner("other", "w9")}, "acknowledge its loss"),
    },
)
def test_the_remedy_for_another_machine_id(host, remedy):
    [failed] = [check for check in ask(checks_of, "w1", {"w1": host | {"machine_id": "other"}}) if check.id == "same-machine"]
    assert not failed.ok
    assert remedy in str(failed.remedy)


def by_name(name, reported):
    return BLANK | {"spec": {"address": f"{name}.example"}, "ssh_address": reported, "addresses": frozenset({reported or "fd00::1"})}


@table(
    "situation, expected",
    {
        "a later host reports it": ({"w2": by_name("b", "10.0.1.1")}, ["w1 address-unique"]),
        "an earlier host reports it": ({"w1": by_name("a", "10.0.1.2"), "w2": {}}, ["w1 address-unique"]),
        "both report none": ({"w1": by_name("a", ""), "w2": by_name("b", "")}, ["w1 address", "w2 address"]),
    },
)
def test_two_hosts_with_one_node_address(situation, expected):
    assert findings(situation) == expected


SCRIPT = {"spec": {"hostScripts": [{"name": "a", "script": "true", "hostSelector": {"prepare": "yes"}}]}}
SELECTED = BLANK | {"spec": {"labels": {"prepare": "yes"}}}
HAS_RUN = combined(PREPARING, {"owner": Owner(views.CLUSTER_ID, "w1"), "ran": {"host-script:a": digest("true")}})
LATE = {"skew": 99}
CONTAINERD = {"units": {"containerd": "active"}}


@table(
    "situation, expected",
    {
        "a script may add a disk": ({"w1": free(0)}, ["w1 disk?"]),
        "it has not": ({"w1": free(0) | HAS_RUN}, ["w1 disk"]),
        "its reboot is still to come": ({"w1": free(0) | HAS_RUN | {"reboot_requested": True}}, ["w1 disk?"]),
        "it may install what an image needs": ({"w1": lacking("ip"), "images": (kubernetes(labels={COMMANDS: "ip"}),)}, ["w1 tools?"]),
        "its own job needs tar": ({"w1": lacking("tar")}, ["w1 tools"]),
        "a port shows that the machine is in use": ({"w1": {"listening": {10250}}}, ["w1 ports"]),
        "so does a containerd": ({"w1": CONTAINERD}, ["w1 runtime"]),
        "that is ours": ({"w1": CONTAINERD | HAS_RUN}, []),
        "without scripts, the image checks that": ({"w2": BLANK | CONTAINERD}, []),
        "it may set the clock of its own host": ({"m1": LATE, "w1": LATE}, ["m1 clock", "w1 clock?"]),
        "it may set all wrong clocks, which are most": ({"w1": LATE, "w2": SELECTED | LATE}, ["clock-signer?", "m1 clock?"]),
        "one of those has no script": ({"w1": LATE, "w2": BLANK | LATE}, ["clock-signer?", "m1 clock"]),
        "clocks differ only from each other": ({"m1": {"skew": -30}, "w1": {"skew": 30}, "w2": SELECTED | {"skew": 30}}, ["m1 clock"]),
        "a joined host gets no such leave": ({"w2": {"spec": SELECTED["spec"], "noexec": ("/usr/bin",)}}, ["w2 noexec"]),
    },
)
def test_what_a_host_script_may_fix_is_a_warning_until_it_has_run(situation, expected):
    assert findings(SCRIPT, {"w1": SELECTED}, situation) == expected


def test_only_clocks_that_block_hold_a_claimed_host():
    view = view_of(SCRIPT, {"m1": LATE, "w1": SELECTED | LATE, "w2": UNREACHABLE})
    assert [check.message for check in clock_failures(view)] == ["clock is 99 s ahead of the machine that runs SealCluster"]


NO_API = {"unanswered": {("10.0.0.1", 6443)}}
NO_KUBELET = {"unanswered": {("10.0.1.1", 10250)}}
TO_BE_OPENED = {"firewalls": ("ufw",), "ran": {"firewall": "former"}}


@table(
    "situation, expected",
    {
        "that API server is down": ({"w1": NO_API, "cluster": {"ready_control_plane": frozenset()}}, []),
        "its firewall is about to open": ({"w1": NO_API, "m1": TO_BE_OPENED}, []),
        "the first test of the ports is not over": ({"w1": NO_API | CLAIMED}, []),
        "no init script opens another host": ({"w1": NO_API | {"ran": {"init": None}}}, ["w1 reach"]),
        "the kubelet's port is filtered": ({"m1": NO_KUBELET}, ["w1 reach"]),
        "the spec does without it": ({"m1": NO_KUBELET, "spec": {"healthChecks": {"kubelets": False}}}, []),
        "only nothing listens there": ({"m1": NO_KUBELET | {"refused": NO_KUBELET["unanswered"]}}, []),
        "the worker's firewall is about to open": ({"m1": NO_KUBELET, "w1": TO_BE_OPENED}, []),
        "SSH to the server is down": ({"m1": UNREACHABLE, "cluster": {"ready_control_plane": {"m1"}}}, []),
    },
)
def test_the_ports_are_checked_again_before_a_join(situation, expected):
    assert findings({"w1": INSTALLED | {"answers": {("10.0.0.1", 5000)}}}, situation) == expected


ELSEWHERE = {"is_in_vip_network": False}


@table(
    "situation, expected",
    {
        "a new control-plane host in another network": ({"m2": BLANK | ELSEWHERE}, ["m2 control-plane-address"]),
        "a worker there": ({"w1": BLANK | ELSEWHERE}, []),
        "a claimed host": ({"m2": CLAIMED | ELSEWHERE}, []),
        "its network was not observed": ({"m2": BLANK}, []),
        "there is no VIP": ({"m2": BLANK | ELSEWHERE, "spec": {"endpoint": {"address": None}}}, []),
    },
)
def test_who_must_be_in_the_network_of_the_vip(situation, expected):
    assert findings(THREE_SERVERS, {"spec": {"endpoint": {"address": "10.0.0.100"}}}, situation) == expected
