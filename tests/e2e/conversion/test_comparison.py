"""A conversion stops for what the host would lose, goes on after the remedies, and leaves a host whose drift is repaired."""

import pytest
import yaml

from labkit import foreign
from sealab.machines import MachineSpec
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

IMAGE = f"kubernetes:{KUBERNETES}"
CONFIG = "/etc/containerd/config.toml"
SETTINGS = "/etc/sysctl.d/99-kubernetes.conf"


@pytest.mark.parametrize("make", [foreign.by_kubeadm, foreign.by_sealos], ids=["kubeadm", "sealos"])
def test_kernel_settings_and_the_running_containerd_are_compared(site, make):
    here = site(MachineSpec("m1", disk_gib=12), images=[IMAGE])
    machine = here.lab.machines["m1"]
    cluster = make(here, ["m1"], [], KUBERNETES)
    seen = foreign.look(here)
    assert "stops the conversion" not in seen.stderr
    document = yaml.safe_load(seen.stdout)
    here.apply(document)

    # containerd reads its file only at its start, so from here on only the running program knows its folder of plugins.
    cni = r"""printf '[plugins."io.containerd.grpc.v1.cri".cni]\nbin_dir = "/opt/plugins"\n'"""
    machine.exec(f"ln -s cni/bin /opt/plugins && cp {CONFIG} /root/config && {cni} >>{CONFIG} && systemctl restart containerd")
    machine.exec(f"cp /root/config {CONFIG} && echo 'net.ipv4.ip_nonlocal_bind = 1' >{SETTINGS}")
    document["spec"]["images"] = [{"name": "kubernetes", "ref": here.registry.ref(IMAGE)}]
    refused = here.apply(document, check=False)
    said = " ".join((refused.stdout + refused.stderr).split())
    assert refused.returncode != 0
    assert "containerd/cni.bin_dir from /opt/plugins" in said
    assert "sysctl/net.ipv4.ip_nonlocal_bind from 1 to nothing" in said

    machine.exec(f"mv {SETTINGS} /etc/sysctl.d/80-local.conf && systemctl restart containerd")
    here.apply(document, timeout=900)
    status = here.cli("status", "ha", "--state", str(here.folder / "state"), "-o", "json").stdout
    assert "DriftFound" not in status
    assert (
        machine.exec("test -s /var/lib/sealcluster/image/kubelet.files && containerd --version").stdout.split()[2].startswith((b"v2", b"2"))
    )

    machine.exec("rm -r /opt/cni/bin && sysctl -w net.ipv4.ip_forward=0")
    here.cli("retry", "ha", *here.flags())
    assert machine.exec("test -x /opt/cni/bin/bridge && cat /proc/sys/net/ipv4/ip_forward").stdout == b"1\n"
    image = cluster.pods("app=hello", "default")[0]["spec"]["containers"][0]["image"]
    cluster.kubectl("run", "afterwards", f"--image={image}")
    cluster.kubectl("wait", "--for=condition=Ready", "--timeout=180s", "pod/afterwards", timeout=200)
