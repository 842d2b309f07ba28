"""The built-in Kubernetes image waits for disks, and spares other files on them. Its scripts run in namespaces of their own."""

import subprocess

import pytest

from labkit.recipes import copy_recipe

pytestmark = pytest.mark.privileged

HOST = """
mount -t tmpfs none /run
mkdir /run/upper /run/work /run/tools
mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work none /etc
for place in /var/lib /mnt; do mount -t tmpfs none $place; done
ln -s /bin/true /run/tools/systemctl
PATH=/run/tools:$PATH
mkdir -p /etc/kubernetes/manifests /etc/kubernetes-mounts /etc/containerd /etc/registry /var/lib/sealcluster/image
disk() { mkdir -p "$1" && mount -t tmpfs none "$1"; }
start() { if bash wait-for-mounts.sh "$1" /var/lib/registry; then echo starts; else echo waits; fi; }
etcd_has() { printf '    - %s\\n' "$@" >/etc/kubernetes/manifests/etcd.yaml; }
"""


@pytest.fixture
def run(tmp_path):
    scripts = copy_recipe("kubernetes", tmp_path / "image") / "scripts"

    def words_of(text):
        command = ["unshare", "--mount", "--pid", "--fork", "--mount-proc", "bash", "-ec", HOST + text]
        return subprocess.check_output(command, cwd=scripts, text=True).split()

    return words_of


@pytest.mark.parametrize(
    ("unit", "point", "setup"),
    [
        ("kubelet", "/var/lib/etcd", "etcd_has --data-dir=/var/lib/etcd"),
        ("kubelet", "/mnt/fast", "etcd_has --data-dir=/var/lib/etcd --wal-dir=/mnt/fast/wal"),
        ("kubelet", "/mnt/a disk", "ln -s '/mnt/a disk/kubelet' /var/lib/kubelet"),
        ("containerd", "/mnt/big", """echo 'root = "/mnt/big/containerd"' >/etc/containerd/config.toml"""),
        ("registry", "/var/lib/sealos", "ln -s /var/lib/sealos/data/demo/rootfs/registry /var/lib/registry"),
    ],
)
def test_a_unit_waits_until_its_disk_is_back_or_ignored(run, unit, point, setup):
    assert run(f"""
        disk '{point}'; start {unit}; {setup}
        umount '{point}'; start {unit}; start {unit}
        disk '{point}'; start {unit}
        umount '{point}'; printf '{point}' >/etc/kubernetes/ignored-mounts; start {unit}
    """) == ["starts", "waits", "waits", "starts", "starts"]


def test_a_unit_waits_for_the_disk_behind_a_bind_mount(run):
    bind = "mkdir -p /mnt/data/k /var/lib/kubelet; mount --bind /mnt/data/k /var/lib/kubelet; start kubelet"
    assert run(f"disk /mnt/data; {bind}; umount /var/lib/kubelet /mnt/data; {bind}") == ["starts", "waits"]


def test_other_mounts_and_a_record_that_cannot_be_written_hold_no_unit_up(run):
    assert run("""
        mkdir /var/lib/kubelet; mount --bind /var/lib/kubelet /var/lib/kubelet; disk /var/lib/kube; start kubelet
        umount /var/lib/kubelet /var/lib/kube; mount -o remount,bind,ro /etc; start kubelet
    """) == ["starts", "starts"]


@pytest.mark.parametrize("data", ["/mnt/disk", "/mnt/disk/containerd"])
def test_cleaning_deletes_only_the_files_of_containerd(run, data):
    assert run(f"""
        disk /mnt/disk; disk /mnt/disk/other; mkdir -p {data}/io.containerd.metadata.v1.bolt
        touch /mnt/disk/shop.sql /mnt/disk/other/file {data}/io.containerd.metadata.v1.bolt/meta.db /var/lib/sealcluster/image/cri.files
        bash clean-cri.sh {data}; find /mnt -type f | sort
    """) == ["/mnt/disk/other/file", "/mnt/disk/shop.sql"]


@pytest.mark.parametrize(("served", "left"), [("/mnt", ["shop.sql"]), ("/var/lib/registry", ["docker", "shop.sql"])])
def test_cleaning_deletes_only_what_the_registry_has_served(run, served, left):
    found = run(f"""
        mkdir -p /mnt/docker/registry/v2; touch /mnt/shop.sql /var/lib/sealcluster/image/registry.files
        echo '    rootdirectory: {served}' >/etc/registry/registry_config.yml
        bash clean-registry.sh /mnt /etc/registry; ls /mnt
    """)
    assert found == left
