"""What `--with standard` adds to the creation of one control-plane host and two workers."""

import time
from functools import partial

import pytest

from labkit.add_ons import STANDARD, pretend_queue
from labkit.built_in import mirror_of
from labkit.cluster import Cluster
from labkit.machines import numbered
from labkit.manifests import ROOT
from labkit.product import wait_for
from sealab.machines.systems import DEBIAN
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(3600)]


def test_standard_adds_at_most_20_seconds(site, tmp_path, limit):
    seconds = {}
    with mirror_of(KUBERNETES, add_ons=STANDARD) as mirror:
        common = ["--mirror", mirror.url, "--state", str(tmp_path / "state")]
        for name, add_ons in (("bare", []), ("standard", ["--with", "standard"])):
            here = site(*numbered(3, system=DEBIAN), images=[])
            pretend_queue(here.lab.machines.values())
            here.cli("image", "bundle", f"kubernetes:{KUBERNETES}", *add_ons, "--file", str(tmp_path / "fills-the-store.tar"), *common)
            first, *others = (machine.address for machine in here.lab.machines.values())
            hosts = ["--masters", first, "--nodes", ",".join(others), "--config-file", str(ROOT / "hack/lab/kubeadm.yaml")]
            began = time.monotonic()
            here.cli("run", f"kubernetes:{KUBERNETES}", *add_ons, *hosts, "--name", name, "--key", str(here.key), *common)
            seconds[name] = time.monotonic() - began
            top = partial(Cluster(here.kubeconfig(name)).kubectl, "top", "nodes", check=False)
            if add_ons:
                wait_for("the second scrape of metrics-server", top, 45, every=1)
            else:
                assert not top()
            here.lab.down()
    print(seconds)  # noqa: T201 - a figure for people who run it with -s
    limit(seconds["standard"] - seconds["bare"], 20, "standard")
