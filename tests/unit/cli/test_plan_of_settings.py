"""What `plan` says of edits to the kubelet's flags, and of edits by hand that an upgrade overwrites."""

import yaml

from sealcluster.core.objects import ObjectId
from simulator.model.objects import PERSON, StoredObject
from unit.cli.conftest import CNI


def test_the_plan_shows_flags_refuses_taints_and_names_an_edited_coredns(cli):
    host = cli.machines("a")["a"]
    manifest = cli("gen", "kubernetes:v1.34.3", CNI, "--masters", "10.0.0.11").out
    login = ("-f", "-", "--password-file", str(cli.password))
    assert cli("apply", *login, stdin=manifest).code == 0

    def plan_with(**kubeadm):
        cluster = yaml.safe_load(manifest)
        cluster["spec"]["kubeadm"] = kubeadm
        return cli("plan", *login, stdin=yaml.safe_dump(cluster))

    assert "other settings than the spec's: --v" in plan_with(init={"nodeRegistration": {"kubeletExtraArgs": {"v": "2"}}}).out
    refused = plan_with(join={"nodeRegistration": {"taints": [{"key": "gpu", "effect": "NoSchedule"}]}})
    assert (refused.code, "set spec.hosts[].taints instead" in refused.err) == (2, True)

    for memory, is_named in (("600Mi", True), ("170Mi", False)):
        container = {"name": "coredns", "resources": {"limits": {"memory": memory}}}
        spec = {"replicas": 3, "template": {"spec": {"containers": [container]}}}
        edited = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "coredns", "namespace": "kube-system"}, "spec": spec}
        cli.environment.model.kube_of(host.owner.cluster_id).objects[ObjectId.of(edited)] = StoredObject("uid-dns", {PERSON: edited})
        planned = cli("plan", *login, stdin=manifest.replace("v1.34.3", "v1.34.4")).out
        assert ("v1.34.4" in planned, "kube-system/coredns (containers.resources.limits.memory)" in planned) == (True, is_named)
