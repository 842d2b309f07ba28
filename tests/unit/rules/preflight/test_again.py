"""What a host has passed once is asked again before its update, its reboot, its join, and an application that needs more of it."""

from dataclasses import replace

from sealcluster.api.remedies import ManagedBy
from sealcluster.core.facts import Disk, EtcdDatabase, EtcdFacts, ServiceAdditions
from sealcluster.core.images.builtin import RECIPE
from sealcluster.core.images.needs import MODULES, POLICY_AGENT_MODULES, Needs
from sealcluster.core.journal_steps import UPGRADE_JOB
from sealcluster.core.repair.symptoms import Part, Symptom
from sealcluster.rules.add_ons.host_needs import check_joined_hosts
from sealcluster.rules.preflight.again import wait_before_boot, wait_before_join, wait_before_upgrade
from sealcluster.rules.preflight.checks import checks_of
from sealcluster.rules.repair.repair_evidence import doubts
from sealcluster.rules.rollout.obstacles import obstacles_to_updates
from tables import table
from unit.rules.installed import BLANK, INSTALLED, OUTDATED, STARTED, UNCONFIGURED, application, ask, kubernetes, refusal_of, view_of

IMAGE = kubernetes(labels={MODULES: "overlay", RECIPE: "6"})
BUILT_IN = {"images": (IMAGE,)}
REBOOTS = {"reboot_required": True}
SCRIPT = {"spec": {"hostScripts": [{"name": "fix", "script": "true"}]}}
TASK = {"spec": {"rollout": {"task": {"configMapKeyRef": {"name": "os", "key": "k"}}}}, "config_texts": {("ConfigMap", "os", "k"): "true"}}
NOEXEC = {"noexec": ("/var/lib/sealos",)}
NO_MODULE = {"modules_missing": frozenset({"overlay"})}
HARDENED = {"modules_forbidden": {"overlay": ("/etc/modprobe.d/cis.conf:3",)}}
LOCKED = {"modules_forbidden": {"overlay": ("kernel.modules_disabled",)}}
FULL_LOGS = {"symptoms": (Symptom(Part.DIRECTORY, "", "/var/log/pods is full", ""),), "directory_failure": "/var/log/pods: full"}
LOG_DISK_IN_MEMORY = {"disks": {"/var/lib": Disk(40_000, 30_000), "/var/log": Disk(47, 30)}}
OLD_FLAG = {"additions": ServiceAdditions("/etc/default/kubelet", {"container-runtime": ""})}


@table(
    "host, situation, named",
    {
        "nothing has changed": (OUTDATED, {}, ""),
        "a tool was removed": (OUTDATED | {"tools_missing": frozenset({"tar"})}, {}, "tar"),
        "a directory is read-only": (OUTDATED | {"read_only": frozenset({"/etc/kubernetes"})}, {}, "/etc/kubernetes"),
        "a disk was mounted with noexec": (OUTDATED | NOEXEC, {}, "noexec"),
        "that also stops new settings": (UNCONFIGURED | NOEXEC, {}, "noexec"),
        "a script may cure it": (OUTDATED | NOEXEC, SCRIPT, ""),
        "so may the task": (NOEXEC, TASK, ""),
        "but it would run after the upgrade": (OUTDATED | NOEXEC, TASK, "noexec"),
        "or after the settings": (UNCONFIGURED | NOEXEC, TASK, "noexec"),
        "the host is not converted": (OUTDATED | NOEXEC | {"entry": {"foreign": True}}, {}, ""),
        "the kubelet would get a flag that it lacks": (OUTDATED | OLD_FLAG, {}, "--container-runtime"),
        "a drop-in starts a missing binary": (REBOOTS | {"additions": ServiceAdditions(broken_drop_ins=("/a.conf",))}, {}, "/a.conf"),
        "swap is on and the image leaves it": (OUTDATED | {"swap_mib": 9, "spec": {"env": {"disableSwap": "false"}}}, {}, "swap"),
        "swap is on and the image turns it off": (OUTDATED | {"swap_mib": 9}, {}, ""),
        "a cgroup controller is gone": (OUTDATED | {"cgroup_controllers": frozenset({"cpu", "cpuset", "pids"})}, {}, "memory"),
        "a module is gone": (OUTDATED | NO_MODULE, {}, "overlay"),
        "the reboot may bring it back": (REBOOTS | NO_MODULE, {}, ""),
        "hardening forbids it from the next boot on": (REBOOTS | HARDENED, {}, "overlay"),
        "the reboot may end the lock on modules": (REBOOTS | LOCKED, {}, ""),
        "the log disk is full": (REBOOTS | FULL_LOGS, {}, "/var/log/pods"),
        "new settings may name another one": (UNCONFIGURED | FULL_LOGS, {}, ""),
        "the log disk has always been small": (OUTDATED | LOG_DISK_IN_MEMORY, {}, ""),
        "only a join needs more memory": (OUTDATED | {"memory_mib": 500}, {}, ""),
    },
)
def test_what_stops_an_update_or_a_reboot(host, situation, named):
    view = view_of(BUILT_IN, {"spec": {"rollout": {"reboot": "IfRequired"}}}, {"w1": host}, situation)
    refusals = [problem.message for problem in obstacles_to_updates(view, [view.hosts["w1"]], "rollout")]
    assert [named in message for message in refusals] == ([True] if named else [])


def logs_in(directory):
    return {"spec": {"kubeadm": {"kubelet": {"podLogsDir": directory}}}}


@table(
    "host, situation, is_held",
    {
        "its new static pods would get no directory": (FULL_LOGS, {}, True),
        "the settings name that directory": (FULL_LOGS, logs_in("/var/log/pods/"), True),
        "they name another one": (FULL_LOGS, logs_in("/srv/pods"), False),
        "they return to the default": (FULL_LOGS | {"directory_failure": "/srv/pods: full"}, {}, False),
        "the disk for data is full": (FULL_LOGS | {"directory_failure": "/var/lib/kubelet/pods: full"}, logs_in("/srv/pods"), True),
        "there is room": ({}, {}, False),
    },
)
def test_new_settings_replace_no_control_plane_that_could_not_start_again(host, situation, is_held):
    view = view_of(BUILT_IN, {"m1": UNCONFIGURED | host}, situation)
    assert any(obstacles_to_updates(view, [view.hosts["m1"]], "rollout")) is is_held


@table(
    "host, is_held",
    {
        "it is fit": ({}, False),
        "its scripts have not cured it": (OLD_FLAG, True),
        "its upgrade has begun": (OLD_FLAG | {"ran": {UPGRADE_JOB: STARTED}}, False),
    },
)
def test_a_drained_host_is_not_upgraded_into_a_fault(host, is_held):
    assert (ask(wait_before_upgrade, "w1", BUILT_IN, {"w1": host}) is not None) is is_held


@table(
    "host, is_doubted",
    {
        "only the update that waits lacks a flag": (OUTDATED | OLD_FLAG, False),
        "the version that runs lacks it": (OLD_FLAG, True),
        "no version starts from that disk": (OUTDATED | NOEXEC, True),
    },
)
def test_a_repair_asks_what_the_running_images_need_for_a_boot(host, is_doubted):
    view = view_of(BUILT_IN, {"w1": host})
    found = doubts(view, view.hosts["w1"], (), rebuilds=False)
    assert any("--container-runtime" in doubt or "noexec" in doubt for doubt in found) is is_doubted


@table("host, waits", {"it is fit": ({}, False), "its script has forbidden a module": (HARDENED, True)})
def test_a_drained_host_does_not_reboot_into_a_fault(host, waits):
    assert (ask(wait_before_boot, "w1", BUILT_IN, {"w1": host}) is not None) is waits


def database(mib):
    return {"m1": {"etcd": EtcdFacts("e7cd", "1", True, database=EtcdDatabase(mib << 20))}}


def own_disk(path, free):
    return {"disks": {"/var/lib": Disk(40_000, 30_000), path: Disk(4000, free)}}


WITHOUT_JOURNAL = {"ran": {"kubeadm-join": None}}
MEMBER = WITHOUT_JOURNAL | {"manifests": frozenset({"etcd.yaml"})}


@table(
    "name, host, situation, failed",
    {
        "nothing has changed": ("m2", INSTALLED, {}, []),
        "it has less memory": ("w1", INSTALLED | {"memory_mib": 500}, {}, ["memory"]),
        "a module is gone": ("w1", INSTALLED | NO_MODULE, {}, ["kernel-modules"]),
        "the database fits": ("m2", INSTALLED | own_disk("/var/lib/etcd", 3128), database(3000), []),
        "it does not": ("m2", INSTALLED | own_disk("/var/lib/etcd", 3127), database(3000), ["disk-etcd-database"]),
        "it would cause evictions": ("m2", INSTALLED | {"disks": {"/var/lib": Disk(40_000, 7000)}}, database(3000), ["disk-etcd-database"]),
        "a worker gets no database": ("w1", INSTALLED | {"disks": {"/var/lib": Disk(40_000, 7000)}}, database(3000), []),
        "its member runs without a journal": ("m2", MEMBER, {}, ["journal"]),
        "its member is dead": ("m2", MEMBER | {"etcd": None}, {}, []),
        "its join has failed": ("m2", MEMBER | {"ran": {"kubeadm-join": {"state": "failed"}}}, {}, []),
        "its kubelet serves without a journal": ("w1", WITHOUT_JOURNAL | {"node_address": "10.0.1.1"}, {}, ["journal"]),
        "the Node is that of its former system": ("w1", WITHOUT_JOURNAL, {}, []),
    },
)
def test_what_stops_a_join(name, host, situation, failed):
    situations = (BUILT_IN, {name: host}, situation)
    assert [check.id for check in ask(checks_of, name, *situations) if check.blocks] == failed
    assert (ask(wait_before_join, name, *situations) is not None) is bool(failed)


@table(
    "name, free, fits",
    {
        "a worker": ("w1", 50, True),
        "a worker with too little": ("w1", 49, False),
        "the audit log fits": ("m2", 350, True),
        "it would fill the disk": ("m2", 349, False),
    },
)
def test_what_a_new_host_needs_on_a_log_disk(name, free, fits):
    assert [check.ok for check in ask(checks_of, name, {name: BLANK | own_disk("/var/log", free)}) if check.id == "disk-log"] == [fits]


AGENT = application("policies")
WITH_AGENT = {"images": (IMAGE, AGENT), "entries": {"policies": {"ref": "kube-network-policies:v1.0.0"}}}
ASKED = {"asked": Needs(modules=POLICY_AGENT_MODULES)}
NO_QUEUE = {"modules_missing": frozenset({"nft_queue"})}


@table(
    "host, outcome",
    {
        "it has the modules": (ASKED, "goes ahead"),
        "it was not asked yet": ({}, "waits"),
        "it lacks one": (ASKED | NO_QUEUE, "is refused"),
        "it lacks one that another image needs": (ASKED | NO_MODULE, "goes ahead"),
        "it is in maintenance": (ASKED | NO_QUEUE | {"spec": {"maintenance": True}}, "goes ahead"),
        "it has not joined, so preflight leaves it out": (ASKED | NO_QUEUE | INSTALLED, "goes ahead"),
    },
)
def test_the_agent_for_network_policies_is_added_only_where_joined_hosts_can_run_it(host, outcome):
    view = view_of(WITH_AGENT, {"m1": ASKED, "w1": host})
    if refusal := refusal_of(check_joined_hosts, view, AGENT):
        assert (outcome, "w1: kernel modules not found: nft_queue" in refusal) == ("is refused", True)
    else:
        assert outcome == ("goes ahead" if check_joined_hosts(view, AGENT) is None else "waits")


def test_the_wait_has_the_remedy_for_the_manager_of_the_cluster():
    keeps_swap = {"images": (replace(IMAGE, env={"disableSwap": "false"}),), "w1": INSTALLED | {"swap_mib": 512}}
    waits = {manager: ask(wait_before_join, "w1", keeps_swap, {"managed_by": manager}) for manager in ManagedBy}
    assert [manager for manager, wait in waits.items() if "--config-file" in wait.text] == [ManagedBy.COMMAND_LINE]
