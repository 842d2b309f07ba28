"""Environment of the images' clean scripts: the same values as for their init scripts, without secrets."""

from sealcluster.core.images import ImageInfo
from sealcluster.rules.inventory import clean_env
from unit.core.views import spec, view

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
