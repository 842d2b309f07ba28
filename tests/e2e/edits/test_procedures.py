"""The routine procedures of the manual, typed from their pages into one cluster of two machines."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from labkit.cluster import Cluster
from labkit.docs import section_blocks
from labkit.manifests import overlaid
from labkit.product import wait_for
from sealab.gobuild import binary

pytestmark = [pytest.mark.lab, pytest.mark.timeout(2400)]

DNS_PORT = 1053
APPLY = "sealcluster apply -f demo.yaml"


class Workstation:
    """A home directory with the lab's SSH key, and a shell in which the lab's addresses replace those of the manual."""

    def __init__(self, site, name):
        self.site, self.home = site, site.folder / name
        self.control_plane, self.worker = site.lab.machines["m1"], site.lab.machines["m2"]
        self.cluster = Cluster(self.home / ".sealcluster/demo/kubeconfig")
        (self.home / ".ssh").mkdir(parents=True)
        shutil.copy(site.key, self.home / ".ssh/id_ed25519")

    def type(self, text, *, check=True):
        addresses = {"10.0.0.11": self.control_plane.address, "10.0.0.53": f"{self.worker.address}:{DNS_PORT}"}
        script = re.sub(r"\b10\.0\.0\.\d+", lambda found: addresses[found[0]], text)
        env = {
            "HOME": str(self.home),
            "PATH": f"{Path(sys.executable).parent}:{binary('kubectl').parent}:{os.environ['PATH']}",
            "KUBECONFIG": str(self.cluster.kubeconfig),
            "SEALCLUSTER_MIRROR": "http://127.0.0.1:1",
        }
        shell = ["bash", "-euo", "pipefail", "-c", script]
        done = subprocess.run(shell, cwd=self.home, env=env, input="", capture_output=True, text=True, timeout=1200, check=False)
        assert not check or done.returncode == 0, f"{script}\n{done.stdout[-3000:]}\n{done.stderr[-4000:]}"
        return done

    def manifest(self):
        return yaml.safe_load((self.home / "demo.yaml").read_text())

    def write(self, manifest):
        (self.home / "demo.yaml").write_text(yaml.safe_dump(manifest))

    def pod_reaches(self, name):
        return "hello from" in self.cluster.kubectl("exec", "deployment/hello", "--", "/hello", "get", f"http://{name}./", check=False)


@pytest.fixture(scope="module")
def admin(module_site):
    site = module_site(2)
    first = Workstation(site, "first")
    first.write(site.document(["m1"], ["m2"], name="demo"))
    first.type(f"{APPLY} --insecure-registry {site.registry.address}")
    return first


def test_pods_resolve_the_names_of_a_forwarded_zone(admin):
    service = admin.cluster.get("service", "hello")["spec"]["clusterIP"]
    zone = f"corp.example:{DNS_PORT} {{\n hosts {{\n  {service} wiki.corp.example\n }}\n}}\n"
    admin.worker.exec("cat >/opt/company-dns && chmod +x /opt/company-dns", input=binary("coredns").read_bytes())
    admin.worker.exec("cat >/opt/Corefile && systemd-run /opt/company-dns -conf /opt/Corefile", input=zone.encode())
    assert not admin.pod_reaches("wiki.corp.example")
    (commands,) = section_blocks("pod-network.md", "Forward a DNS zone")
    admin.type(commands)
    wait_for("a name of the zone", lambda: admin.pod_reaches("wiki.corp.example"), 120, every=2)
    admin.type("sealcluster retry demo")
    assert "corp.example" in admin.cluster.get("-n", "kube-system", "configmap", "coredns")["data"]["Corefile"]


def test_another_machine_scrapes_the_control_plane(admin):
    (settings,) = section_blocks("metrics.md", "Scrape the control plane", "yaml")
    permit, scrape = section_blocks("metrics.md", "Scrape the control plane")
    admin.type(permit)
    assert admin.type(scrape, check=False).returncode != 0
    admin.write(overlaid(admin.manifest(), yaml.safe_load(settings)))
    admin.type(APPLY)
    wait_for("kube-proxy's restart", lambda: admin.type(scrape, check=False).returncode == 0, 120, every=3)
    prefixes = {line.partition("_")[0] for line in admin.type(scrape).stdout.splitlines()}
    assert prefixes >= {"scheduler", "etcd", "kubeproxy"}


def test_the_cluster_is_shut_down_and_returns_with_its_pods(admin, fault):
    prepare, stop_workers, stop_control_plane = section_blocks("shutdown.md", "Shut it down")
    (resume,) = section_blocks("shutdown.md", "Start it")
    admin.type(prepare)
    admin.type(stop_workers)
    wait_for("the worker to be off", lambda: admin.worker.status != "running", 300, every=2)
    admin.type(stop_control_plane)
    wait_for("the control plane to be off", lambda: admin.control_plane.status != "running", 300, every=2)
    for machine in (admin.control_plane, admin.worker):
        fault.power_on(admin.site.lab, machine)
    wait_for("the pods to run again", lambda: admin.pod_reaches("hello.default.svc.cluster.local"), 600, every=3)
    admin.type(resume)


def test_two_administrators_take_turns(admin):
    begin, work = section_blocks("administrators.md", "Take turns")
    colleague, manifest = Workstation(admin.site, "second"), admin.manifest()
    for present, former in ((colleague, admin), (admin, colleague)):
        manifest["spec"]["hosts"][1]["labels"] = {"changed-by": present.home.name}
        present.write(manifest)
        present.type(begin)
        present.type(work)
        refused = former.type(f"{APPLY} --timeout 5m", check=False)
        assert (refused.returncode, "another manager" in refused.stderr) == (3, True), refused.stderr
        assert present.cluster.get("node", "m2")["metadata"]["labels"]["changed-by"] == present.home.name


def test_a_new_ssh_key_works_and_the_old_one_does_not(admin):
    for commands in section_blocks("ssh.md", "Change the SSH key"):
        admin.type(commands)
    for machine in (admin.control_plane, admin.worker):
        assert (
            b"Permission denied"
            in subprocess.run(
                ["ssh", "-o", "BatchMode=yes", *machine.ssh_options, machine.address, "true"], capture_output=True, timeout=60, check=False
            ).stderr
        )
    admin.type(APPLY)
