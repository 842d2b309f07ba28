"""A cluster of 0.2.0 stays as it is until it is asked, and then changes over to TLS while its worker pulls."""

import os
import re
import subprocess
import sys
from types import SimpleNamespace

import pytest
import yaml

from labkit.built_in import mirror_of
from labkit.machines import numbered
from labkit.product import journal
from labkit.registry_logins import PUSH_PORT, basic, can_write, logins_on, pulling, search
from labkit.releases import unpack
from sealab.machines.systems import DEBIAN
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1500)]

RELEASE = "99cd3660"
WARNING = "with a login that can push"
OWN_RESTART = re.compile(r"containerd\.sock|code = Unavailable|not initialized yet")
"""What crictl says while the update of its own, drained host restarts containerd."""


@pytest.fixture(scope="module")
def made(module_site):
    here = module_site(*numbered(2, system=DEBIAN), images=["lab-cni:v1"])  # 0.2.0 cannot set up a host with GNU awk
    unpack(RELEASE, here.folder / "release")
    document = here.document(["m1"], ["m2"], images=["lab-cni:v1"], registries=[{"name": "registry.k8s.io"}])
    document["spec"]["images"].insert(0, {"name": "kubernetes", "ref": f"kubernetes:{KUBERNETES}"})
    file = here.folder / "cluster.yaml"
    file.write_text(yaml.safe_dump(document))
    with mirror_of(KUBERNETES) as mirror, pytest.MonkeyPatch.context() as patch:
        patch.setenv("SEALCLUSTER_MIRROR", mirror.url)
        command = [sys.executable, "-m", "sealcluster", "apply", "-f", file, "--mirror", mirror.url, *here.flags()]
        subprocess.run(command, env={**os.environ, "PYTHONPATH": str(here.folder / "release/operator")}, timeout=600, check=True)
        first, worker = here.lab.machines.values()
        (login,) = (login for login in logins_on(worker) if can_write(first, login, (PUSH_PORT,)))
        yield SimpleNamespace(here=here, document=document, first=first, worker=worker, login=login)


def test_it_gets_a_warning_and_nothing_else(made):
    before = journal(made.worker)
    done = made.here.apply(made.document, timeout=120)
    assert WARNING in " ".join((done.stdout + done.stderr).split())
    assert {step for _, step in journal(made.worker)[len(before) :]} <= {"fence", "mark-data"}
    assert ("started", "registry-access") not in journal(made.first)


def test_it_changes_over_without_a_failed_pull(made):
    made.document["spec"]["images"][0]["recipe"] = 5
    with pulling(made.worker, "sealos.hub:5000/lab-cni:v1") as results:
        made.here.apply(made.document, timeout=600)
    failed = [line for line in results if "up to date" not in line]
    print(f"{len(results)} pulls, of which these failed: {failed}")  # noqa: T201 - pytest shows it
    assert len(results) > len(failed)
    assert [line for line in failed if not OWN_RESTART.search(line)] == []


def test_the_worker_keeps_no_login_that_writes(made):
    assert search(made.worker, f"{made.login.partition(':')[2]}|{re.escape(basic(made.login))}") == b""
    assert not [login for login in logins_on(made.worker) if can_write(made.first, login)]
    assert can_write(made.first, made.login), "the login still pushes, through a tunnel"
    made.worker.exec(f"crictl pull registry.k8s.io/kube-proxy:{KUBERNETES}")
