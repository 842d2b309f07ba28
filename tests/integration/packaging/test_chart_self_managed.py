"""What the real helm makes of the chart for an operator that manages the cluster in which it runs."""

import pytest
import yaml

from labkit.chart import IMAGE, NAMESPACE, SELF_MANAGED, template


def deployment(replicas):
    documents = yaml.safe_load_all(template("--set", IMAGE, "--set", f"{SELF_MANAGED},operator.replicas={replicas}").stdout)
    return next(each for each in documents if each and each["kind"] == "Deployment")["spec"]


@pytest.mark.parametrize("replicas", [1, 2])
def test_it_needs_only_the_api_server_of_its_own_host(replicas):
    pod = deployment(replicas)["template"]["spec"]
    (container,) = pod["containers"]
    env = {each["name"]: each.get("value") or each.get("valueFrom") for each in container["env"]}
    assert (pod["hostNetwork"], pod["dnsPolicy"], pod["priorityClassName"]) == (True, "Default", "system-cluster-critical")
    assert pod["nodeSelector"] == {"kubernetes.io/os": "linux", "node-role.kubernetes.io/control-plane": ""}
    assert (env["KUBERNETES_SERVICE_HOST"], env["KUBERNETES_SERVICE_PORT"]) == ({"fieldRef": {"fieldPath": "status.hostIP"}}, "7443")
    assert env["SEALCLUSTER_OWN_CLUSTER"] == f"{NAMESPACE}/one"
    assert str(container["ports"][0]["containerPort"]) == env["SEALCLUSTER_LISTEN_PORT"] == "10280"


@pytest.mark.parametrize(("replicas", "kind"), [(1, "alone"), (2, "replicated")])
def test_only_a_lone_replica_stays_on_a_drained_host(replicas, kind):
    pod = deployment(replicas)["template"]
    assert pod["metadata"]["annotations"]["sealcluster.io/self-managed"] == kind
    assert ("node.kubernetes.io/unschedulable" in [each["key"] for each in pod["spec"]["tolerations"]]) == (kind == "alone")


def test_an_update_needs_no_third_host():
    assert deployment(2)["strategy"]["rollingUpdate"] == {"maxSurge": 0, "maxUnavailable": 1}


@pytest.mark.parametrize(
    ("values", "said"),
    [("selfManaged.enabled=true", "selfManaged.cluster"), (f"{SELF_MANAGED},watch.namespaces={{a}}", "watch.namespaces")],
)
def test_it_must_see_its_own_sealcluster(values, said):
    assert said in template("--set", IMAGE, "--set", values, check=False).stderr
