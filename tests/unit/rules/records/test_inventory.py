"""What the record holds of a host. Its clean scripts get the same variables as its init scripts, without secrets."""

from dataclasses import replace

from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.state.etcd import RestoreRecord
from sealcluster.core.state.hosts import InventoryEntry
from sealcluster.rules.records.inventory import clean_env, current_entry, new_entry
from tables import table
from unit.core.views import spec, view
from unit.rules.installed import BLANK, IN_MAINTENANCE, OUTDATED, THREE_SERVERS, ask, kubernetes, view_of

IMAGE_ENV = {"criData": "/var/lib/containerd", "registryData": "/var/lib/registry", "registryPassword": "passw0rd"}


def env_of_worker(**more):
    image = ImageInfo("registry.example/x:v1", "kubernetes", "sha256:1", "amd64", "rootfs", version="v1.34.4", env=IMAGE_ENV)
    cluster = view(spec(1, 1, **more), images={"amd64": (image,)}, registry_password="3c5a0f")
    return clean_env(cluster, cluster.hosts["w1"])


def test_the_default_is_the_env_of_the_image():
    assert env_of_worker() == {
        "criData": "/var/lib/containerd",
        "registryData": "/var/lib/registry",
        "registryDomain": "sealos.hub",
        "registryPort": "5000",
    }


def test_env_of_the_spec_overrides_the_image():
    assert env_of_worker(env={"criData": "/data/containerd"})["criData"] == "/data/containerd"


def test_env_of_the_host_overrides_the_spec():
    worker = {"name": "w1", "address": "10.0.1.1", "roles": ["worker"], "env": {"criData": "/disk/1"}}
    hosts = [{"name": "m1", "address": "10.0.0.1", "roles": ["control-plane"]}, worker]
    assert env_of_worker(env={"criData": "/data/containerd"}, hosts=hosts)["criData"] == "/disk/1"


def test_variables_that_the_image_does_not_have_are_left_out():
    assert env_of_worker(env={"TOKEN": "swordfish"}) == env_of_worker()


WITH_SCRIPTS = {"images": (kubernetes(scripts={"clean": "clean.sh", "clean-registry": "registry.sh"}),)}
OF_SPEC = {"clean": ("clean.sh",), "clean_env": {"registryDomain": "sealos.hub", "registryPort": "5000"}}
WITH_REGISTRY = OF_SPEC | {"clean": ("registry.sh", "clean.sh")}
ENTRY = InventoryEntry("m2", "10.0.0.2", 22, ("control-plane",), "id-m2", "", node_ip="10.0.0.2")
SHARED_LOGIN = {"spec": {"ssh": {"user": "all", "credentialsSecretRef": {"name": "all"}}}}
OWN_LOGIN = {"spec": {"port": 2222, "ssh": {"user": "own", "credentialsSecretRef": {"name": "own"}}}}
REDUNDANT = {"state": {"redundant": True}, "m1": {"entry": {"registry": True}}}


@table(
    "host, situation, changes",
    {
        "it follows the spec": ({}, {}, OF_SPEC),
        "another machine answers": ({"machine_id": "other"}, {}, OF_SPEC),
        "the cluster's login": ({}, SHARED_LOGIN, OF_SPEC | {"user": "all", "credentials_secret": "all"}),
        "its own login": (OWN_LOGIN, SHARED_LOGIN, OF_SPEC | {"port": 2222, "user": "own", "credentials_secret": "own"}),
        "it still runs other images": (OUTDATED, SHARED_LOGIN, {"user": "all", "credentials_secret": "all"}),
        "it is in maintenance": (IN_MAINTENANCE, THREE_SERVERS, {}),
        "etcd is being restored": ({}, {"state": {"restore": RestoreRecord(running=True)}}, {}),
        "it gets the registry": ({}, {"m1": None}, WITH_REGISTRY | {"registry": True}),
        "it has had the registry": ({"ran": {"registry": "d"}}, {}, WITH_REGISTRY | {"registry": True}),
        "it has only a copy": ({"ran": {"registry": "d"}}, REDUNDANT, WITH_REGISTRY),
    },
)
def test_the_entry_of_a_host(host, situation, changes):
    assert ask(current_entry, "m2", WITH_SCRIPTS, {"m2": host}, situation) == replace(ENTRY, **changes)


HOST_SCRIPT = {"spec": {"hostScripts": [{"name": "disks", "script": "true"}]}}


@table(
    "host, situation, preparing",
    {
        "it has no host script": (BLANK, {}, False),
        "it has one": (BLANK, HOST_SCRIPT, True),
        "it has joined, and the records were lost": ({"entry": None}, HOST_SCRIPT, False),
    },
)
def test_a_new_entry(host, situation, preparing):
    assert ask(new_entry, "m2", WITH_SCRIPTS, {"m2": host}, situation) == replace(ENTRY, **OF_SPEC, preparing=preparing)


NOT_JOINED = {"ran": {"kubeadm-join": None, "kubeadm-init": None}, "manifests": frozenset(), "kubelet_server": "https://10.0.0.11:6443"}


@table(
    "name, host, preparing",
    {
        "a control-plane host has only its certificates": ("m1", {}, True),
        "its journal is lost": ("m1", {"ran": {"claim": None}}, False),
        "it has an etcd member": ("m1", {"manifests": frozenset({"etcd.yaml"})}, False),
        "it has an API server": ("m1", {"manifests": frozenset({"kube-apiserver.yaml"})}, False),
        "it has joined": ("m1", {"ran": {"kubeadm-join": "digest"}}, False),
        "a worker has a kubelet.conf": ("w1", {}, False),
    },
)
def test_the_mark_of_a_preparation_counts_until_kubeadm_has_begun(name, host, preparing):
    view = view_of({name: NOT_JOINED | {"entry": {"preparing": True}}}, {name: host})
    assert view.hosts[name].preparing is preparing
