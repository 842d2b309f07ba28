"""Which data a host lacks, when it gets markers, and how a person gives data up."""

from dataclasses import replace

from sealcluster.api import ACKNOWLEDGE_DATA_ANNOTATION, RESTORE_ANNOTATION
from sealcluster.core.facts import DataFacts, MountFacts
from sealcluster.core.repair.symptoms import Part, Symptom
from sealcluster.phases.guard_data import GuardData
from sealcluster.rules.hosts import missing_data as rules
from tables import table
from unit.core import situations as s
from unit.core.situations import Says, entry, facts, on

ETCD, OURS = "/var/lib/etcd", "/var/lib/sealcluster"
MARKED = DataFacts("token", frozenset({"etcd", "kubelet", "containerd", "images"}))
MOUNT_ON_RECORD = [entry("m1", mounts={ETCD: "/"}), facts("m1", mounts=MountFacts((ETCD,)))]
MOUNTED = facts("m1", mounts=MountFacts((ETCD,), {ETCD: "/"}))
NO_OWNER = facts("m1", owner=None)


def data(name="m1", **fields):
    return facts(name, data=replace(MARKED, **fields))


def acknowledged(value):
    return s.annotated(ACKNOWLEDGE_DATA_ANNOTATION, value)


NO_ETCD = [data(missing={ETCD: "etcd"}), s.host("m1", symptoms=(Symptom(Part.MOUNT, "", "", ""),))]
NO_JOURNAL = [data(missing={OURS: "sealcluster"}), NO_OWNER]
NO_KUBELET = [data(present=MARKED.present - {"kubelet"}), facts("m1", node_address="")]
NO_VOLUMES = data("w1", missing={"/srv": "volumes"})
VALUE, OTHER = rules.acknowledgement(on("m1", NO_ETCD)[1]), rules.acknowledgement(on("w1", NO_VOLUMES)[1])
WAITS = facts("m1", unit_errors={"kubelet": "Error: kubelet waits for the disk at /var/lib/etcd. Mount it"})
SCRIPT = s.spec(hostScripts=[{"name": "disk", "script": "true"}])
DOWN = [NO_ETCD, s.node("m1", ready=False), facts("m1", units={"kubelet": "activating", "containerd": "active"})]


@table(
    "changes, missing",
    {
        "all markers are there": (data(), ()),
        "a marker is missing": (NO_ETCD, (ETCD,)),
        "another machine answers": ([NO_ETCD, s.other_machine("m1")], ()),
        "the record on an adopted host is not ours": ([NO_ETCD, entry("m1", foreign=True)], ()),
        "a person ignores it": (data(ignored=(ETCD, OURS)), ()),
        "a lost journal cannot be ignored": ([data(ignored=(OURS,)), NO_OWNER], (OURS,)),
        "a mount of 0.3.0 is missing": (MOUNT_ON_RECORD, (ETCD,)),
        "that mount is there": ([MOUNT_ON_RECORD, MOUNTED], ()),
        "markers have taken its place": ([MOUNT_ON_RECORD, data()], ()),
    },
)
def test_what_a_host_lacks(changes, missing):
    assert on("m1", changes)[1].missing_data == missing


@table(
    "changes, is_marked",
    {
        "it works with them": ([], True),
        "the markers are up to date": (data(), False),
        "a mount of 0.3.0 is still on record": ([data(), MOUNT_ON_RECORD], True),
        "it is adopted": (entry("m1", foreign=True), False),
        "it does not answer": (s.unreachable("m1"), False),
        "its etcd has started empty": (s.started_empty("m1"), False),
        "its etcd has no quorum": (s.no_quorum("m1"), False),
        "its etcd is stopped": (s.etcd_stopped("m1"), False),
        "other data are missing": (data(is_outdated=True, missing={"/srv": "volumes"}), False),
        "a person may be copying them": (s.in_maintenance("m1"), False),
        "a script has asked for a reboot": (facts("m1", reboot_requested=True), False),
        "its Node is not Ready": (s.node("m1", ready=False), False),
        "its Node tells of the last boot": (s.node("m1", boot_id="earlier"), False),
        "it fails a test": (s.host("m1", symptoms=(Symptom(Part.POD, "", "", ""),)), False),
        "it has no owner file": (NO_OWNER, False),
        "it has not joined": (facts("m1", journal={}), False),
    },
)
def test_only_data_that_serve_the_cluster_get_markers(changes, is_marked):
    assert rules.needs_markers(*on("m1", data(is_outdated=True), changes)) is is_marked


@table(
    "changes, mounts",
    {
        "it serves with a new disk": ([], {ETCD: "/"}),
        "it fails a test as well": (s.host("m1", symptoms=(Symptom(Part.POD, "", "", ""),)), {ETCD: "/"}),
        "that is on record": (entry("m1", mounts={ETCD: "/"}), None),
        "it is converted": (entry("m1", foreign=False), None),
        "it does not answer": (s.unreachable("m1"), None),
        "another machine answers": (facts("m1", machine_id="another"), None),
        "its Node is not Ready": (s.node("m1", ready=False), None),
        "it lacks a mount": (MOUNT_ON_RECORD, None),
        "a person ignores the mount": ([MOUNT_ON_RECORD, facts("m1", mounts=MountFacts((ETCD,), {ETCD: "/"}, (ETCD,)))], {}),
    },
)
def test_the_mounts_of_an_adopted_host_are_recorded(changes, mounts):
    assert rules.mounts_to_record(s.cluster(entry("m1", foreign=True), MOUNTED, changes)).get("m1") == mounts


@table(
    "changes, actions, calls_person",
    {
        "all is well": (data(), "", False),
        "data are missing": (NO_ETCD, "", True),
        "the disk may only be late": ([NO_ETCD, s.host("m1", symptoms=())], "", False),
        "the host has left the spec": ([NO_ETCD, s.removed("m1")], "", False),
        "it is in maintenance": ([NO_ETCD, s.in_maintenance("m1")], "", False),
        "a restore asks for it even so": ([NO_ETCD, s.in_maintenance("m1"), s.annotated(RESTORE_ANNOTATION, "m2/1")], "", True),
        "the loss is acknowledged": ([NO_ETCD, acknowledged(f"w1, {VALUE}")], "give-up", False),
        "that was in an earlier boot": ([NO_ETCD, acknowledged(VALUE), facts("m1", boot_id="later")], "", True),
        "that was for earlier markers": ([NO_ETCD, acknowledged(VALUE), data(token="later", missing={ETCD: "etcd"})], "", True),
        "more is missing by now": ([NO_ETCD, acknowledged(VALUE), data(missing={ETCD: "etcd", "/srv": "volumes"})], "", True),
        "only a removal is acknowledged": ([NO_ETCD, acknowledged("m1")], "", True),
        "the kubelet's files were given up": (NO_KUBELET, "", True),
        "it has them without a marker": ([NO_KUBELET, facts("m1", node_address="10.0.0.11")], "", False),
        "its Node is deleted since": ([NO_KUBELET, s.host("m1", node_missing=1)], "", False),
        "it has begun to join again": ([NO_KUBELET, entry("m1", leaving=True)], "", False),
        "recipe 5 waits for a former mount": ([data(), WAITS], "end-wait", False),
        "no marker shows that etcd's data are there": ([data(present=MARKED.present - {"etcd"}), WAITS], "", False),
        "a script is due while the units wait": ([DOWN, SCRIPT], "host-script", True),
        "its Node is still Ready": ([DOWN, SCRIPT, s.node("m1", ready=True)], "", True),
        "its units run": ([DOWN, SCRIPT, s.more_facts("m1", units={"kubelet": "active"})], "", True),
        "the script is not approved": ([DOWN, SCRIPT, s.spec(rollout={"approval": "Manual"})], "", True),
        "no window is open": ([DOWN, SCRIPT, s.spec(rollout={"windows": [{"schedule": "0 3 * * *", "duration": "1h"}]})], "", True),
    },
)
def test_the_next_step(changes, actions, calls_person):
    plan = GuardData().plan(s.cluster(changes))
    assert (s.names_of(action.type for action in plan.actions), bool(plan.problems)) == (actions, calls_person)


@table(
    "changes, way",
    {
        "an operator": (NO_ETCD, Says("the data of its etcd member", f"acknowledge-data={VALUE}")),
        "the command line": ([NO_ETCD, s.COMMAND_LINE], Says(f"--acknowledge-data {VALUE}")),
        "a mount of 0.3.0": (MOUNT_ON_RECORD, Says(f"what was in {ETCD}")),
        "other acknowledgements stay": ([NO_ETCD, NO_VOLUMES, acknowledged(f"w2,{OTHER}")], Says(f"=w2,{OTHER},{VALUE}")),
        "a spent one goes": ([NO_ETCD, acknowledged(OTHER)], Says(f"={VALUE}")),
        "the journal is lost": (NO_JOURNAL, Says("reinstall the host")),
        "with it the only member": ([s.sized(1, 1), NO_JOURNAL], Says("copy /var/lib/etcd", "reinstall the host", "needs a backup")),
        "and its data": ([s.sized(1, 1), data(missing={OURS: "sealcluster", "/srv": "etcd"}), NO_OWNER], Says("is lost, reinstall")),
        "which were on the same disk": ([s.sized(1, 1), data(missing={"/var/lib": "sealcluster"}), NO_OWNER], Says("is lost, reinstall")),
    },
)
def test_the_way_without_the_data_names_what_it_gives_up(changes, way):
    assert rules.way_without_data(*on("m1", changes)) == way


@table(
    "ref, path, directories",
    {
        "the built-in class": ("local-path:v0.0.37", "/srv/my volumes/", ("/srv/my volumes",)),
        "another image": ("example.com/db:v1", "/srv/volumes", ()),
        "a space at the end": ("local-path:v0.0.37", "/srv/volumes /", ()),
    },
)
def test_the_spec_names_the_directory_of_volumes(ref, path, directories):
    view = s.cluster(s.spec(images=[{"name": "storage", "ref": ref, "values": {"path": path}}]))
    assert rules.volume_directories(view.spec) == directories
