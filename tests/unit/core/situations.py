"""Situations for table tests: a healthy cluster, and changes that each alter one fact of it.

A change is a function from a view to a view, or a list of changes. `names` are host names, separated by spaces.

    cluster(unreachable("m2 m3"), NO_API)
"""

from dataclasses import replace
from functools import cache, reduce

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION, SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import ManagedBy, Remedy
from sealcluster.core.cluster_facts import ClusterFacts
from sealcluster.core.etcd.data_identity import DataLoss
from sealcluster.core.facts import JobFacts, JournalEntry, ObservedMember, Snapshot
from sealcluster.core.images.resolved import ImageInfo, RegistryTree
from sealcluster.core.journal_steps import INIT_SCRIPT, ROOTFS_PARTS_JOB, SETTINGS_JOB, UPDATE_JOB
from sealcluster.core.paths import API_SERVER_MANIFEST
from sealcluster.core.plan import Failure, Hold, Problem
from sealcluster.core.ports import PKI
from sealcluster.core.requests import with_served
from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.core.waits import Wait, for_person
from unit.core import views

NOW = 1_000_000.0
HOUR, DAY = 3600, 86400
OLDER, VERSION, NEWER = "v1.33.7", "v1.34.4", "v1.35.1"
CONTROL_PLANE, ALL_HOSTS = "m1 m2 m3", "m1 m2 m3 w1 w2"
KEYS = PKI(("ca", "key"), ("etcd", "key"), ("proxy", "key"), ("sa", "key"))


class Says:
    """Equals any text, wait or remedy that has all these parts, so that a row need not repeat a long message."""

    __hash__ = None

    def __init__(self, *parts):
        self.parts = parts

    def __eq__(self, text):
        return isinstance(text, str | Wait | Remedy) and all(part in str(text) for part in self.parts)

    def __repr__(self):
        return f"Says{self.parts}"


def cluster(*changes):
    """Return the view of the hosts m1 to m3, w1 and w2 under an outside operator, after these changes. Its images are unknown."""
    return changed(replace(_healthy(3, 2)), changes)  # a copy, because a view keeps what rules derive from it


def on(name, *changes):
    """Return that view and one of its hosts, which most rules take as their arguments."""
    view = cluster(*changes)
    return view, view.hosts[name]


def changed(view, change):
    return change(view) if callable(change) else reduce(changed, change, view)


def names_of(items):
    return " ".join(item.name for item in items)


@cache
def _healthy(control_plane, workers):
    view = views.running_view(control_plane, workers, now=NOW, observed_for=HOUR)
    own_ids = [etcd(f"m{number}", member_id=str(number)) for number in range(1, control_plane + 1)]
    return changed(view, [own_ids, state(version=VERSION)])


# --- the cluster -----------------------------------------------------------------------------------------------------
def sized(control_plane, workers):
    """Begin anew with so many hosts. Earlier changes are lost."""
    return lambda _: replace(_healthy(control_plane, workers))


def having(**fields):
    return lambda view: replace(view, **fields)


def state(**fields):
    return lambda view: replace(view, state=replace(view.state, **fields))


def record(name, **fields):
    """Change one part of the state record, such as `restore`."""
    return lambda view: state(**{name: replace(getattr(view.state, name), **fields)})(view)


def api(**fields):
    return lambda view: replace(view, cluster=replace(view.cluster, **fields))


def serving(names):
    """Only the API servers of these hosts answer."""
    return api(ready_control_plane=frozenset(names.split()))


def annotated(annotation, value):
    return lambda view: replace(view, annotations={**view.annotations, annotation: value})


def served(annotation, value):
    return lambda view: replace(view, state=with_served(view.state, annotation, value))


def spec(**fields):
    """Replace fields of the spec, which are spelt as in YAML."""

    def change(view):
        edited = SealClusterSpec.model_validate(view.spec.dump() | fields)
        return replace(view, spec=edited, hosts={name: replace(each, spec=edited.host(name)) for name, each in view.hosts.items()})

    return change


def failed(key, count=1, step="", **problem):
    """The action with this key has failed so often."""
    phase, name, *_ = key.split("/")
    failure = Failure(count, Problem(Reason.ETCD_UNHEALTHY, "it has failed", name, phase, **{"terminal": False, **problem}), 0.0, step=step)
    return lambda view: replace(view, failures={**view.failures, key: failure})


def under_way(action):
    return lambda view: replace(view, running={**view.running, action.queue: action})


NO_API = having(cluster=ClusterFacts())
DELETING = having(deleting=True)
COMMAND_LINE = having(managed_by=ManagedBy.COMMAND_LINE)
INSIDE = having(managed_by=ManagedBy.OWN_OPERATOR)
RECORDS_IN_DOUBT = having(hold=Hold(for_person("the records to be confirmed")))
WITH_KEYS = having(pki=KEYS)
NOT_CREATED = state(init=InitRecord())
ADOPTED = state(adopted=True)
REBUILDING = state(rebuild="digest")
RESTORING = record("restore", request="m1/100", running=True)
PAUSED = spec(paused=True)


# --- hosts -----------------------------------------------------------------------------------------------------------
def each_host(names, change):
    """Replace each of these hosts by `change(view, host)`. The state record follows, as it is the source of a host's records."""

    def apply(view):
        hosts = {name: change(view, view.hosts[name]) for name in names.split()}
        records = view.state
        for name, new in hosts.items():
            records = records.with_host(new.entry) if new.entry else records.without_host(name)
            if new.treatment != view.hosts[name].treatment:
                records = replace(records, treatments={**records.treatments, name: new.treatment})
        return replace(view, hosts={**view.hosts, **hosts}, state=records)

    return apply


def host(names, **fields):
    return each_host(names, lambda _, old: replace(old, **fields))


def entry(names, **fields):
    return each_host(names, lambda _, old: replace(old, entry=replace(old.entry, **fields)))


def treatment(names, **fields):
    return each_host(names, lambda _, old: replace(old, treatment=replace(old.treatment, **fields)))


def facts(names, **fields):
    return _facts(names, lambda *_: fields)


def more_facts(names, **mappings):
    """Add items to mappings of the facts, such as `units`."""
    return _facts(names, lambda _, old: {key: {**getattr(old.facts, key), **items} for key, items in mappings.items()})


def _facts(names, fields_of):
    return each_host(names, lambda view, old: replace(old, facts=replace(old.facts, **fields_of(view, old))))


def ran(names, step, digest="d", outcome="done", ago=0, rc=None):
    """Make this step the latest one in the journal. `digest` may be a function of the view and the host."""

    def journal(view, old):
        latest = JournalEntry(step, digest(view, old) if callable(digest) else digest, 1, outcome, rc, NOW - ago)
        return {"journal": {key: each for key, each in old.facts.journal.items() if key != step} | {step: latest}}

    return _facts(names, journal)


def job(names, step, outcome="running"):
    return more_facts(names, jobs={step: JobFacts(step, "d", 1, outcome)})


def host_spec(names, **fields):
    """Replace fields of these entries in spec.hosts, which are spelt as in YAML."""
    return lambda view: spec(hosts=[each.dump() | (fields if each.name in names.split() else {}) for each in view.spec.hosts])(view)


def in_maintenance(names):
    return host_spec(names, maintenance=True)


def removed(names):
    """These hosts are no longer in the spec."""
    return lambda view: spec(hosts=[each.dump() for each in view.spec.hosts if each.name not in names.split()])(view)


def unreachable(names, seconds=60.0):
    error = Problem(Reason.HOST_UNREACHABLE, "no answer", terminal=False)
    return host(names, facts=None, error=error, unreachable_for=seconds)


def given_up(names):
    """A person has acknowledged the loss of these hosts."""
    return annotated(ACKNOWLEDGE_LOST_ANNOTATION, ",".join(f"{name}=id-{name}" for name in names.split()))


def other_machine(names):
    return facts(names, machine_id="other")


def not_joined(names):
    return [facts(names, journal={}, etcd=None), no_node(names)]


def unclaimed(names):
    return [not_joined(names), facts(names, owner=None), host(names, entry=None)]


def outage(name, recorded):
    def change(view):
        hosts = {**view.hosts, name: view.hosts[name].with_outage(recorded)}
        return replace(view, hosts=hosts, state=view.state.with_outage(name, recorded))

    return change


def node(names, **fields):
    return lambda view: api(nodes=view.cluster.nodes | {name: replace(view.cluster.nodes[name], **fields) for name in names.split()})(view)


def no_node(names):
    return lambda view: api(nodes={name: each for name, each in view.cluster.nodes.items() if name not in names.split()})(view)


# --- etcd ------------------------------------------------------------------------------------------------------------
def etcd(names, **fields):
    return _facts(names, lambda _, old: {"etcd": replace(old.facts.etcd, **fields)})


def member_list(voters, learners=""):
    return tuple(ObservedMember(name[1:], name, name in learners) for name in f"{voters} {learners}".split())


def no_quorum(names):
    return etcd(names, healthy=False, members=())


def etcd_stopped(names):
    return facts(names, etcd=None)


def damaged(names):
    return facts(names, etcd=None, pod_crashes={"etcd": "invalid database"})


def started_empty(names):
    return host(names, lost_data=DataLoss.OTHER_DATA)


def snapshot(revision, ago=60, version=VERSION, number=1):
    return Snapshot(number, NOW - ago, revision, 1, version)


def snapshots(names, *newest_first):
    return facts(names, snapshots=newest_first)


def backup_store(**fields):
    recipient = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
    store = {"endpoint": "https://s3.example", "bucket": "backups", "credentialsSecretRef": {"name": "s3"}, "recipients": [recipient]}
    return spec(etcd={"backup": store | fields})


# --- images and updates ----------------------------------------------------------------------------------------------
def image(version=VERSION, name="kubernetes", kind="rootfs", tags=(), **fields):
    """Return a cluster image. `tags` are its container images, as ``repository:tag``."""
    paths = ("docker/registry/v2/repositories/{}/_manifests/tags/{}/current/link".format(*tag.split(":")) for tag in tags)
    tree = RegistryTree(links=tuple((path, "sha256:0") for path in paths))
    return ImageInfo(f"registry.example/{name}:{version}", name, f"sha256:{name}{version}", "amd64", kind, version, registry=tree, **fields)


def wanted(*images):
    return having(images={"amd64": images})


def own_operator(settings=None, **fields):
    """The spec asks for an operator inside the cluster, with these settings and these fields in its entry."""
    values = {"selfManaged": {"enabled": True}, "operator": settings or {}}
    operator = {"name": "sealcluster", "ref": "sealcluster:v0.3.0", "values": values}
    return spec(images=[{"name": "kubernetes", "ref": image().ref}, operator | fields])


def installed(names):
    """These hosts run the images that are wanted."""
    parts = ran(names, ROOTFS_PARTS_JOB, lambda view, each: view.updates.revision(each).parts, ago=DAY)
    return [parts, ran(names, INIT_SCRIPT, lambda view, each: view.updates.revision(each).init, ago=DAY)]


def outdated(names):
    """These hosts run other images than are wanted."""
    return ran(names, INIT_SCRIPT, "former", ago=DAY)


def updating(names):
    return [outdated(names), entry(names, drained="boot"), ran(names, UPDATE_JOB, lambda view, each: view.updates.update_digest(each))]


def unconfigured(names):
    """These hosts have other settings than the spec."""
    return ran(names, SETTINGS_JOB, "former")


def runs_version(names, version):
    return more_facts(names, pod_images={API_SERVER_MANIFEST: f"kube-apiserver:{version}"})


APPLICATION = image("v1", "shop", "application")
INSTALLED = [wanted(image()), installed(ALL_HOSTS)]
NO_IMAGES = having(images={})
