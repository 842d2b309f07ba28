"""From bare machines to a cluster with one command, by the installed wheel and by the operator, with no image to find first."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import sealcluster
from labkit.add_ons import pretend_queue
from labkit.built_in import assert_pods_connected, mirror_of
from labkit.cluster import Cluster
from labkit.manifests import ROOT
from labkit.product import LAB_KUBEADM, has_timer, journal, wait_for_copies
from labkit.recipes import recipe_files
from sealab.machines.systems import SUDO_USER
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES, NEWER
from sealcluster.core.images.builtin import POLICY_AGENT
from sealcluster.images.builtin.recipe import revisions

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]  # newer versions may have to be built first

NEXT, NEWEST = NEWER[0], NEWER[-1]
BOTH = ["m1", "m2"]
CGROUP_V1 = {**LAB_KUBEADM, "kubelet": {**LAB_KUBEADM["kubelet"], "failCgroupV1": False}}
TIMER_SET, FENCED = ("done", "safeguards"), ("done", "fence")


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    """The command `sealcluster` of a new virtual environment with only the wheel and its dependencies."""
    folder = tmp_path_factory.mktemp("wheel")
    source = folder / "source"
    shutil.copytree(ROOT / "operator", source / "operator", ignore=shutil.ignore_patterns("__pycache__", "*.egg-info"))
    for file in ROOT.iterdir():
        if file.is_file():
            shutil.copy(file, source)
    pip = [sys.executable, "-m", "pip", "--quiet"]
    subprocess.run([*pip, "wheel", "--no-deps", "--no-build-isolation", "--wheel-dir", folder, source], check=True)
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", folder / "venv"], check=True)
    (wheel,) = folder.glob("*.whl")
    subprocess.run([*pip, "--python", folder / "venv/bin/python", "install", "--no-compile", wheel], check=True)
    shutil.rmtree(source)
    return folder / "venv/bin/sealcluster"


class User:
    """Somebody with the installed command, an empty state directory, and two machines."""

    def __init__(self, program, site):
        self.program, self.site = program, site
        self.cluster = Cluster(site.kubeconfig("default"))

    def call(self, *words):
        environment = {name: value for name, value in self.site.environment().items() if name != "PYTHONPATH"}
        command = [self.program, *map(str, words)]
        done = subprocess.run(command, env=environment, cwd=self.site.folder, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout + done.stderr

    def create(self, version, mirror):
        pretend_queue(self.site.lab.machines.values())
        first, second = (self.site.lab.machines[name].address for name in BOTH)
        hosts = ["--user", SUDO_USER, "--masters", first, "--nodes", second, "--config-file", ROOT / "hack/lab/kubeadm.yaml"]
        assert "is ready" in self.call("run", f"kubernetes:{version}", *hosts, "--mirror", mirror, *self.site.flags())
        assert len(self.cluster.ready_nodes()) == 2
        assert kubelets(self.cluster) == {version}
        self.call("run", self.site.registry.ref("hello:v1"), *self.site.flags())
        assert_pods_connected(self.cluster, sorted(self.cluster.ready_nodes()))


def kubelets(cluster):
    return {node["status"]["nodeInfo"]["kubeletVersion"] for node in cluster.get("nodes")["items"]}


def test_one_command_creates_a_cluster_and_another_upgrades_it(installed, site):
    with mirror_of(NEXT, KUBERNETES, add_ons=[POLICY_AGENT]) as mirror:
        user = User(installed, site(2, images=["hello:v1"]))
        user.create(KUBERNETES, mirror.url)
        user.call("run", f"kubernetes:{NEXT}", *user.site.flags())
    assert kubelets(user.cluster) == {NEXT}
    assert len(user.cluster.ready_nodes()) == 2
    (server,) = user.cluster.pods("component=kube-apiserver", "kube-system")
    assert server["spec"]["containers"][0]["image"] == f"registry.k8s.io/kube-apiserver:{NEXT}"
    assert_pods_connected(user.cluster, sorted(user.cluster.ready_nodes()))


def test_one_command_creates_a_cluster_of_the_newest_version(installed, site):
    with mirror_of(NEWEST, add_ons=[POLICY_AGENT]) as mirror:
        User(installed, site(2, images=["hello:v1"])).create(NEWEST, mirror.url)


def test_an_archive_is_enough_where_no_mirror_is(installed, site, tmp_path):
    user = User(installed, site(2, images=["hello:v1"]))
    archive, elsewhere = tmp_path / "site.tar", tmp_path / "computer-with-internet"
    with mirror_of(KUBERNETES, add_ons=[POLICY_AGENT]) as mirror:
        user.call("image", "bundle", f"kubernetes:{KUBERNETES}", "--file", archive, "--mirror", mirror.url, "--state", elsewhere)
    shutil.rmtree(elsewhere)
    user.create(KUBERNETES, archive)


def with_a_newer_recipe(folder):
    """Copies the package, and adds a recipe whose init script leaves a mark. Returns the folder for PYTHONPATH."""
    package = Path(shutil.copytree(Path(sealcluster.__file__).parent, folder / "sealcluster"))
    newer = package / f"images/builtin/recipes/kubernetes/r{revisions()[-1] + 1}/scripts/init.sh"
    newer.parent.mkdir(parents=True)
    newer.write_text(recipe_files("kubernetes")["scripts/init.sh"].read_text() + "touch /etc/newer-recipe\n")
    ask = "from sealcluster.images.builtin.recipe import load_recipe; print(load_recipe().paths['scripts/init.sh'])"
    shown = subprocess.run([sys.executable, "-c", ask], env={"PYTHONPATH": str(folder)}, capture_output=True, text=True, check=True)
    assert shown.stdout.strip() == str(newer)
    return folder


def condition_of(machine):
    """The processes of its services, its containers, and the times of the files that an image installs."""
    files = "find /usr/bin /opt/cni /etc/containerd /etc/systemd/system /etc/kubernetes -type f -printf '%p %C@\\n' | sort"
    asked = f"systemctl show -p MainPID containerd kubelet registry; crictl ps --quiet | sort; {files}"
    return machine.exec(asked).stdout.decode().splitlines()


@pytest.mark.parametrize("version", [KUBERNETES, NEWEST])
def test_the_operator_creates_a_cluster_and_a_newer_one_adds_only_a_host(managed, tmp_path, version):
    with mirror_of(version) as mirror:
        here = managed(3, images=["hello:v1"], SEALCLUSTER_MIRROR=mirror.url)
        machines = here.site.lab.machines

        def apply(*workers):
            document = here.site.document(["m1"], workers, images=["hello:v1"], kubeadm=CGROUP_V1)
            built_in = [{"name": "kubernetes", "ref": f"kubernetes:{version}"}, {"name": "flannel", "ref": FLANNEL}]
            document["spec"]["images"][:0] = built_in
            here.apply(document)
            here.ready(seconds=1200)

        def jobs_of(name):
            return journal(machines[name], safeguards=True)

        apply("m2")
        cluster = here.cluster()
        assert kubelets(cluster) == {version}
        assert_pods_connected(cluster, BOTH)

        wait_for_copies(machines, ["m1"])
        here.told("the timers, which follow Ready", lambda: all(has_timer(machines[name]) for name in BOTH), 120)
        here.operator.kill()
        jobs = {name: jobs_of(name) for name in BOTH}
        conditions = {name: condition_of(machines[name]) for name in BOTH}
        shutil.rmtree(here.operator.settings["SEALCLUSTER_STORE"])
        machines["m1"].exec("rm -r /var/lib/sealcluster/store/*")  # otherwise the operator would take the image from this cache
        here.operator.settings["PYTHONPATH"] = str(with_a_newer_recipe(tmp_path / "newer"))
        asked = len(mirror.requests())
        here.operator.start()
        apply("m2", "m3")
        assert any("/kubelet " in line for line in mirror.requests()[asked:]), "the image was built again"
        here.told("the timer of m1 to get the new spec", lambda: {FENCED, TIMER_SET} <= set(jobs_of("m1")[len(jobs["m1"]) :]), 120)

    content = "cd /var/lib/sealos/data/ha/rootfs && sha256sum built-from.json scripts/*"
    assert machines["m3"].exec(content).stdout == machines["m2"].exec(content).stdout
    assert machines["m3"].exec("test -e /etc/newer-recipe", check=False).returncode == 1
    # The backups of m1 must carry the new spec, and a new operator writes its fencing number before its first job on a host.
    for name, later_steps in {"m1": {"fence", "safeguards"}, "m2": set()}.items():
        now, known = jobs_of(name), len(jobs[name])
        assert now[:known] == jobs[name]
        assert {step for _, step in now[known:]} == later_steps
        assert condition_of(machines[name]) == conditions[name]
    assert_pods_connected(cluster, ["m2", "m3"])
