"""A network that works is not called broken during an upgrade over two minor versions."""

import pytest

from labkit.built_in import mirror_of
from labkit.network import is_ready_without_alarm
from sealab.machines import MachineSpec
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES, NEWER, OLDER, PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(3600)]

VERSIONS = (OLDER[-1], PREVIOUS, KUBERNETES) if OLDER else (PREVIOUS, KUBERNETES, NEWER[0])


def apply_without_alarm(here, document):
    here.apply(document)
    here.told("Ready", lambda: is_ready_without_alarm(here), 1500)


def test_an_upgrade_over_two_minor_versions_raises_no_alarm(managed):
    with mirror_of(*reversed(VERSIONS)) as mirror:
        here = managed(MachineSpec("m1", disk_gib=12), 2, images=[], SEALCLUSTER_MIRROR=mirror.url)
        document = here.site.document(["m1"], ["m2", "m3"], images=[])
        for version in (VERSIONS[0], VERSIONS[-1]):
            document["spec"]["images"] = [{"name": "kubernetes", "ref": f"kubernetes:{version}"}, {"name": "flannel", "ref": FLANNEL}]
            apply_without_alarm(here, document)
            assert here.get()["status"]["version"] == version
            assert here.condition("NetworkHealthy")["message"] == "pod traffic, Services and DNS work on 3 hosts"

    def hosts_with_dns():
        return {pod["spec"].get("nodeName") for pod in here.cluster().pods("k8s-app=kube-dns", "kube-system")} - {None}

    here.told("CoreDNS to run on two hosts", lambda: len(hosts_with_dns()) == 2, 180)
