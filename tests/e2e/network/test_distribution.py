"""Many machines get the root file system in little more time than one, because they download it from one another."""

import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from labkit.cleanliness import assert_clean, picture
from labkit.cluster import Cluster
from labkit.product import wait_for
from labkit.registry_logins import PULL_PORT, PUSH_PORT
from labkit.tinyimage import add_tiny
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

SIZE = 96 << 20
RATE = "16mbit"
"""So slow that the links decide, not the processors that all machines share."""
REGISTRY_PORTS = (PUSH_PORT, PULL_PORT)
"""Hosts of a built-in image pull over TLS at the second one."""


def distribute(here, image, masters, workers=()):
    """Seconds from the first claim until every machine has all parts of the image, and the bytes that each has sent meanwhile."""
    machines = [here.lab.machines[name] for name in (*masters, *workers)]
    before = {machine.name: sent(machine) for machine in machines}
    document = here.document(masters, workers, f"of-{len(machines)}", images=())
    document["spec"]["images"] = [{"name": "tiny", "ref": image}]
    file = here.folder / f"{len(machines)}.yaml"
    file.write_text(yaml.safe_dump(document))
    command = [str(Path(sys.executable).parent / "sealcluster"), "apply", "-f", str(file), *here.flags()]
    with (here.folder / f"{len(machines)}.log").open("wb") as log:
        process = subprocess.Popen(command, env=here.environment(), stdout=log, stderr=subprocess.STDOUT)
        here.commands.append(process)
        wait_for("all parts on all machines", lambda: all(times(machine, "rootfs-parts") for machine in machines), 400)
        process.kill()
        process.wait()
    seconds = max(times(machine, "rootfs-parts")[0] for machine in machines) - min(times(machine, "claim")[0] for machine in machines)
    return seconds, {machine.name: sent(machine) - before[machine.name] for machine in machines}


def sent(machine):
    return int(machine.exec("cat /sys/class/net/eth0/statistics/tx_bytes").stdout)


def times(machine, step):
    """When attempts of this step began, in seconds."""
    lines = (
        machine.exec("cat /var/lib/sealcluster/journal 2>/dev/null || test ! -e /var/lib/sealcluster/journal").stdout.decode().splitlines()
    )
    return [int(words[1]) for words in map(str.split, lines) if words[2:4] == ["started", step]]


@pytest.mark.alone
def test_eight_machines_take_little_longer_than_one(site, fault):
    here = site(9, images=())
    for machine in here.lab.machines.values():
        fault.throttle(here.lab, machine, RATE)
    image = add_tiny(here.registry, "tiny:v1", ballast=SIZE)
    alone, _ = distribute(here, image, ["m9"])
    observed = [here.lab.machines[name] for name in ("m1", "m5")]
    before = {machine.name: picture(machine) for machine in observed}
    together, uploads = distribute(here, image, ["m1"], [f"m{n}" for n in range(2, 9)])
    shares = {name: round(uploaded / SIZE, 2) for name, uploaded in uploads.items()}
    result = f"one machine: {alone} s, eight: {together} s; sent by each, in images: {shares}"
    print(result)  # noqa: T201 - pytest shows it
    assert together <= 1.6 * alone, result
    assert max(shares.values()) <= 2, result

    for machine in observed:
        machine.exec("systemctl is-active sealcluster-offers.service")
    here.cli("delete", "of-8", "--reset", "--yes", *here.flags())
    assert_clean(before, {machine.name: picture(machine) for machine in observed})


def sent_by_the_registry(machine):
    counters = (machine.exec(f"iptables -t raw -L OUTPUT {rule} -n -v -x").stdout for rule, _ in enumerate(REGISTRY_PORTS, 1))
    return sum(int(line.split()[1]) for line in counters)


@pytest.mark.parametrize(
    ("rootfs", "running"), [(f"rough:{KUBERNETES}", False), (f"kubernetes:{KUBERNETES}", True)], ids=["new", "running"]
)
def test_five_new_workers_get_files_and_container_images_from_one_another(site, rootfs, running):
    images, workers = (rootfs, "lab-cni:v1"), [f"m{n}" for n in range(2, 7)]
    here = site(6, images=images)
    first = here.lab.machines["m1"]
    for port in REGISTRY_PORTS:
        first.exec(f"iptables -t raw -A OUTPUT -o eth0 -p tcp --sport {port}")
    if running:
        here.apply(here.document(["m1"], images=images))
    here.apply(here.document(["m1"], workers, images=images))
    assert Cluster(here.kubeconfig()).ready_nodes() == {"m1", *workers}
    served = sent_by_the_registry(first)
    print(f"the registry sent {served / 1e6:.1f} MB to five workers")  # noqa: T201 - pytest shows it
    assert 0 < served < 60e6, "manifests, pause and CoreDNS, but not five times kube-proxy"
    for name in workers:
        assert b"gc.root=sealcluster" not in here.lab.machines[name].exec("ctr -n k8s.io content ls").stdout
        assert not here.lab.machines[name].exec("ls /var/lib/sealcluster/store").stdout
