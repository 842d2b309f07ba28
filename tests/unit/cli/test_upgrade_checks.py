"""What `plan` and `apply` say about removed APIs and refused feature gates."""

import pytest
import yaml

from sealcluster.cli import errors
from sealcluster.core.cluster_facts import DeprecatedApi
from simulator.model.images import CNI, NEWER, ROOTFS
from simulator.model.programs import DROPPED_GATES

pytestmark = pytest.mark.scenarios


def test_plan_lists_removed_apis_and_refused_gates(cli, tmp_path):
    cli.machines("a")
    document = yaml.safe_load(cli("gen", ROOTFS, CNI, "--masters", "10.0.0.11").out)
    document["spec"]["kubeadm"] = {"kubelet": {"featureGates": {DROPPED_GATES[0]: True}}}
    file, model = tmp_path / "cluster.yaml", cli.environment.model
    file.write_text(yaml.safe_dump(document))
    assert cli("apply", "-f", str(file), "--password-file", str(cli.password)).code == 0
    (kube,) = model.control_planes.by_ca.values()
    kube.deprecated_requests["default-m1", DeprecatedApi(35, "batch/v1beta1", "cronjobs")] = float("inf")
    removed = "warning: Kubernetes v1.35 removes cronjobs of batch/v1beta1"
    refused = f"kubelet does not know the feature gate {DROPPED_GATES[0]} (spec.kubeadm.kubelet.featureGates)"

    file.write_text(yaml.safe_dump(document).replace(ROOTFS, NEWER))
    planned = cli("plan", "-f", str(file))
    assert planned.code == errors.BLOCKED, "the loss of that API needs an approval"
    assert removed in planned.out
    assert "check flags and feature gates against v1.35.2" in planned.out
    assert "ask-programs" not in model.machine("a").journal

    applied = cli("apply", "-f", str(file))
    assert applied.code == errors.BLOCKED
    assert removed in applied.err
    assert refused in applied.err
    planned = cli("plan")
    assert planned.code == errors.BLOCKED
    assert removed in planned.out
    assert refused in planned.out


def test_run_plan_and_status_name_the_end_of_life_and_succeed(cli):
    cli.machines("a")
    warning = "warning: Kubernetes v1.34 reached its end of life on 2026-10-27"  # the model's clock is fixed
    done = cli.run()
    assert (done.code, done.err.count(warning)) == (0, 1)
    for command in ("plan", "status"):
        done = cli(command, "--exit-code")
        assert (done.code, done.out.count(warning)) == (0, 1)
    assert yaml.safe_load(cli("status", "-o", "json").out)["status"]["endOfLife"] == "2026-10-27"
