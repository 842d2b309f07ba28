"""The README's cluster loses its only control-plane host. Under each manager, the command that the status prints brings it back."""

import re
import shlex
import time
from contextlib import contextmanager

import pytest
import yaml

from labkit import own_wheel
from labkit.add_ons import STANDARD, pretend_queue
from labkit.cluster import Cluster
from labkit.first_run import resolve_and_write
from labkit.manifests import ROOT
from labkit.product import wait_for
from labkit.self_managed import OWN, SelfManaged
from sealab.machines import MachineSpec
from sealab.machines.systems import SUDO_USER
from sealab.mirror import FLANNEL, serve
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(2400)]

MACHINES = (MachineSpec("m1", disk_gib=12), MachineSpec("m2", disk_gib=12))
NAME, WORKER = "default", "default-w1"


class Readme:
    """The README's cluster with a pod that has a PVC, and the installed command."""

    def __init__(self, site, folder, fault, mirror, *more, interval=""):
        self.site, self._fault = site, fault
        self.first, worker = site.lab.machines["m1"], site.lab.machines["m2"]
        self.user = SelfManaged(site, own_wheel.install(folder / "user"), {"default-m1": self.first})
        self.command, self.cluster = self.user.command, Cluster(site.kubeconfig(NAME))
        pretend_queue([self.first, worker])
        lab = ["--user", SUDO_USER, "--config-file", str(ROOT / "hack/lab/kubeadm.yaml"), "--mirror", mirror.url]
        options = ["--masters", self.first.address, "--nodes", worker.address, "--with", "standard", *lab, *more]
        began = time.monotonic()
        if interval:  # `run` has no option for it
            document = yaml.safe_load(self.command("gen", *options).stdout)
            document["spec"].setdefault("etcd", {})["snapshots"] = {"interval": interval}
            (folder / "cluster.yaml").write_text(yaml.safe_dump(document))
            self.command("apply", "-f", str(folder / "cluster.yaml"), "--mirror", mirror.url, "--key", str(site.key), timeout=900)
        else:
            self.command("run", *options, "--key", str(site.key), timeout=900)
        self.creation = time.monotonic() - began
        self._lines = resolve_and_write(self.cluster, WORKER, "created", seconds=180)
        self._container = self._pod()

    def _pod(self):
        status = self.cluster.get("pod", WORKER)["status"]["containerStatuses"][0]
        return status["containerID"], status["restartCount"]

    @contextmanager
    def without_control_plane(self, step, limit):
        """Reinstalls the host. Afterwards checks the time, the objects and the pod."""
        self.first.exec("systemctl stop sealcluster-snapshot.timer sealcluster-snapshot.service")  # no backup gets the next object
        self.cluster.kubectl("create", "configmap", f"after-{step}")
        self._fault.reinstall(self.site.lab, self.first)
        pretend_queue([self.first])
        began = time.monotonic()
        yield
        seconds = time.monotonic() - began
        print(f"{step}: Ready again after {seconds:.0f} s; the creation took {self.creation:.0f} s")  # noqa: T201 - a measurement
        limit(seconds, 3 * self.creation, f"the rebuild under the {step}")
        names = {item["metadata"]["name"] for item in self.cluster.get("configmaps")["items"]}
        assert (f"before-{step}" in names, f"after-{step}" in names) == (True, False)
        assert self.cluster.ready_nodes() == {"default-m1", WORKER}
        self._lines.append(step)
        assert resolve_and_write(self.cluster, WORKER, step, seconds=120) == self._lines
        assert self._pod() == self._container

    def follow_status(self):
        """Runs the command that `sealcluster status` prints, and returns its output."""
        printed = re.search(r"sealcluster (retry \S+ --acknowledge-lost [^\s;]+)", " ".join(self.command("status").stdout.split()))
        assert printed is not None
        return self.command(*shlex.split(printed[1]), timeout=600).stderr


@contextmanager
def mirror_for(site, *more):
    mirror = serve(site.lab.name, site.lab.bridge_address, [f"kubernetes:{KUBERNETES}", FLANNEL, *STANDARD.values(), *more])
    try:
        yield mirror
    finally:
        mirror.stop()


def the_command_line_rebuilds_past_a_damaged_copy(readme, limit):
    readme.cluster.kubectl("create", "configmap", "before-cli")
    readme.command("snapshots", "--take")
    own_copy = max((readme.site.folder / "state" / NAME / "backups").glob("*.age"))
    own_copy.write_bytes(own_copy.read_bytes()[:-100] + bytes(100))
    with readme.without_control_plane("cli", limit):
        said = readme.follow_status()
    assert own_copy.name in said


def an_operator_rebuilds(readme, here, limit):
    readme.cluster.kubectl("create", "configmap", "before-operator")
    readme.command("snapshots", "--take")
    readme.command("pivot", "--kubeconfig", str(here.plane.kubeconfig), "-n", "default")
    here.operator.start()
    here.ready(NAME, seconds=300)

    def printed():
        message = here.condition("Stalled", NAME).get("message", "")
        return re.search(r"kubectl (annotate \S+ \S+ \S+@backup-\S+ -n \S+ --overwrite --field-manager=\w+)", message)

    with readme.without_control_plane("operator", limit):
        here.kubectl(*shlex.split(here.told("the command", printed, 180, NAME)[1]))
        here.ready(NAME, seconds=400)


def test_the_command_line_and_then_an_operator_rebuild_the_control_plane(managed, fault, tmp_path, limit):
    here = managed(*MACHINES, images=[])
    here.operator.kill()
    with mirror_for(here.site) as mirror:
        here.operator.settings["SEALCLUSTER_MIRROR"] = mirror.url
        readme = Readme(here.site, tmp_path, fault, mirror)
        the_command_line_rebuilds_past_a_damaged_copy(readme, limit)
        an_operator_rebuilds(readme, here, limit)


def test_an_object_comes_back_that_was_written_after_the_last_command(site, fault, tmp_path, limit):
    here, interval = site(*MACHINES, images=[]), 120
    with mirror_for(here) as mirror:
        readme = Readme(here, tmp_path, fault, mirror, interval=f"{interval}s")
        readme.cluster.kubectl("create", "configmap", "before-timers")
        written, worker = int(readme.first.exec("date +%s").stdout), here.lab.machines["m2"]

        def has_later_copy():
            names = worker.exec("ls /var/lib/sealcluster/backups", check=False).stdout.decode().split()
            return any(int(name.split("-")[2]) > written for name in names)

        wait_for("a later backup on the worker", has_later_copy, 2 * interval, every=5)
        with readme.without_control_plane("timers", limit):
            readme.follow_status()
        written = int(readme.first.exec("date +%s").stdout)
        wait_for("a backup of the new control plane", has_later_copy, 2 * interval, every=5)


def test_a_self_managed_cluster_is_rebuilt_and_manages_itself_again(site, fault, tmp_path, limit):
    here = site(*MACHINES, images=[])
    with mirror_for(here, "sealcluster") as mirror:
        readme = Readme(here, tmp_path, fault, mirror, "--self-managed")
        worker = here.lab.machines["m2"]

        def copies():
            return set(worker.exec("ls /var/lib/sealcluster/backups", check=False).stdout.split())

        # The workstation learns nothing of this edit, nor of the backup that follows it.
        earlier = copies()
        readme.cluster.kubectl("create", "configmap", "before-own-operator")
        readme.user.patch(*OWN, {"op": "add", "path": "/spec/hosts/1/labels", "value": {"edited": "inside"}})
        readme.user.wait(*OWN, seconds=120)
        readme.cluster.kubectl("annotate", "sealcluster", OWN[0], "-n", OWN[1], "sealcluster.io/snapshot=now")
        wait_for("a new backup on the worker", lambda: any(name.endswith(b".age") for name in copies() - earlier), 180, every=2)
        with readme.without_control_plane("own-operator", limit):
            assert "default is ready and manages itself" in readme.follow_status()
        assert readme.user.condition(*OWN, "Ready")
        assert readme.user.seal(*OWN)["spec"]["hosts"][1]["labels"] == {"edited": "inside"}
