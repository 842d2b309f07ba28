"""A minimal Debian 12 becomes a node with `--install-packages`, from a package repository in the lab."""

import pytest

from labkit.built_in import mirror_of
from labkit.cluster import Cluster
from labkit.web_folder import served
from sealab import debian, paths
from sealab.machines import MachineSpec
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

IPTABLES = ("iptables", "libip4tc2", "libip6tc2", "libnetfilter-conntrack3", "libnfnetlink0", "libnftnl11", "libxtables12", "netbase")
RECOMMENDED = ("nftables", "libnftables1", "libjansson4")
"""iptables recommends nftables, which must not be installed."""


def installed(machine):
    return set(machine.exec("dpkg-query -W -f '${Package}=${Version}\\n'").stdout.decode().split())


def test_a_minimal_debian_gets_its_packages_and_keeps_its_name(site):
    here = site(MachineSpec("m1", system="debian-12-minimal"), images=["hello:v1"])
    machine = here.lab.machines["m1"]
    before = installed(machine)
    repository = debian.repository(("tar", *IPTABLES, *RECOMMENDED))
    with mirror_of(KUBERNETES) as mirror, served(repository, here.lab.bridge_address) as url:
        machine.exec(f"rm -f /etc/apt/sources.list.d/* && echo 'deb [trusted=yes] {url} ./' >/etc/apt/sources.list")
        machine.exec("""echo 'Acquire::http::Proxy "DIRECT";' >/etc/apt/apt.conf.d/zz-direct""")
        machine.exec("echo ha-m1 >/proc/sys/kernel/hostname")  # with the Node's name as hostname, kubeadm itself pins nothing
        run = ("run", f"kubernetes:{KUBERNETES}", FLANNEL, "--name", "ha", "--masters", machine.address, "--key", str(here.key))
        run += ("--mirror", mirror.url, "--config-file", str(paths.SOURCE / "kubeadm.yaml"), "--state", str(here.folder / "state"))

        refused = here.cli(*run, check=False)
        assert refused.returncode == 3 and "apt-get install iptables tar " in refused.stderr
        assert installed(machine) == before

        here.cli(*run, "--install-packages")

    Cluster(here.kubeconfig()).kubectl("wait", "--for=condition=Ready", "node/ha-m1")
    after = installed(machine)
    assert before < after, "no package has changed its version"
    assert {package.partition("=")[0] for package in after - before} <= set(IPTABLES)
    assert b"--hostname-override=ha-m1" in machine.exec("cat /proc/$(systemctl show -p MainPID --value kubelet)/cmdline").stdout
