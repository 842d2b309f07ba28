"""What the real helm makes of the chart: golden files, refused values, and that it fits the operator that it runs."""

import json
import re
import shutil
import sys
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import aiohttp
import promql_parser
import pytest
import yaml

from labkit.chart import (
    CHART,
    GOLDEN,
    IMAGE,
    KUBERNETES,
    NAMESPACE,
    ROOT,
    SELF_MANAGED,
    Manifest,
    cases,
    golden,
    helm,
    render,
    template,
    values_of,
)
from sealcluster.api.conditions import Reason
from sealcluster.controller.metrics import Metrics
from sealcluster.controller.phase_durations import Outcome
from sealcluster.controller.probes import serve_probes
from sealcluster.controller.settings import PREFIX, Settings

sys.path.insert(0, str(ROOT / "hack"))
import gen_chart

from labkit.operator_process import settings_from

KINDS = {
    ("v1", "ConfigMap"),
    ("v1", "PersistentVolumeClaim"),
    ("v1", "Service"),
    ("v1", "ServiceAccount"),
    ("apps/v1", "Deployment"),
    ("networking.k8s.io/v1", "NetworkPolicy"),
    ("policy/v1", "PodDisruptionBudget"),
    ("rbac.authorization.k8s.io/v1", "ClusterRole"),
    ("rbac.authorization.k8s.io/v1", "ClusterRoleBinding"),
    ("rbac.authorization.k8s.io/v1", "Role"),
    ("rbac.authorization.k8s.io/v1", "RoleBinding"),
    ("apiextensions.k8s.io/v1", "CustomResourceDefinition"),
    ("monitoring.coreos.com/v1", "PodMonitor"),
    ("monitoring.coreos.com/v1", "PrometheusRule"),
    ("monitoring.coreos.com/v1", "ServiceMonitor"),
}
RIGHTS = [
    ("sealcluster.io", "sealclusters", {"get", "list", "watch", "patch"}),
    ("sealcluster.io", "sealclusters/status", {"patch"}),
    ("", "secrets", {"get", "create", "patch", "delete"}),
    ("", "configmaps", {"get"}),
    ("events.k8s.io", "events", {"create", "patch"}),
]
"""All that the operator may do in the management cluster. One more line is one more thing that a stolen token can do."""


def only(manifests: list[Manifest], kind: str, name: str = "") -> Manifest:
    found = [m for m in manifests if m["kind"] == kind and name in ("", m["metadata"]["name"])]
    assert len(found) == 1, [m["metadata"]["name"] for m in found]
    return found[0]


def container(manifests: list[Manifest]) -> dict[str, Any]:
    (found,) = only(manifests, "Deployment")["spec"]["template"]["spec"]["containers"]
    return dict(found)


@pytest.mark.parametrize("case", cases())
def test_helm_finds_nothing_to_complain_about(case: str) -> None:
    assert "0 chart(s) failed" in helm("lint", "--strict", str(CHART), *values_of(case)).stdout


@pytest.mark.parametrize("case", cases())
def test_the_rendered_chart_equals_its_golden_file(case: str) -> None:
    assert golden(case) == (GOLDEN / f"{case}.yaml").read_text()


@pytest.mark.parametrize("case", cases())
def test_every_manifest_is_of_a_known_kind_and_says_whose_it_is(case: str) -> None:
    manifests = render(*values_of(case))
    assert {(m["apiVersion"], m["kind"]) for m in manifests} <= KINDS
    names = [(m["kind"], m["metadata"].get("namespace"), m["metadata"]["name"]) for m in manifests]
    assert len(set(names)) == len(names)
    for manifest in manifests:
        labels = manifest["metadata"]["labels"]
        assert labels["app.kubernetes.io/instance"] == "sealcluster"
        assert labels["app.kubernetes.io/managed-by"] == "Helm"
        cluster_wide = manifest["kind"].startswith("Cluster") or manifest["kind"] == "CustomResourceDefinition"
        assert ("namespace" in manifest["metadata"]) != cluster_wide


# --- values ------------------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("words", "field"),
    [
        ("--set=operator.logLevel=TRACE", "operator/logLevel"),
        ("--set=operator.logFormat=xml", "operator/logFormat"),
        ("--set=operator.replicas=-1", "operator/replicas"),
        ("--set=operator.listenPort=80", "operator/listenPort"),
        ("--set=operator.exitSeconds=0", "operator/exitSeconds"),
        ('--set-json=operator.insecureRegistries=["http://r/"]', "operator/insecureRegistries/0"),
        ("--set=operator.loglevel=INFO", "loglevel"),
        ("--set=image.pullPolicy=Sometimes", "image/pullPolicy"),
        ("--set=image.digest=sha256:12", "image/digest"),
        ("--set=image.repository=Registry.Example/Upper", "image/repository"),
        ('--set-json=watch.namespaces=["Team A"]', "watch/namespaces/0"),
        ('--set-json=watch.namespaces=["a","a"]', "watch/namespaces"),
        ("--set-string=crds.keep=perhaps", "crds/keep"),
        ("--set=contentStore.limit=much", "contentStore/limit"),
        ("--set=contentStore.persistence.size=0", "contentStore/persistence/size"),
        ('--set-json=contentStore.persistence.accessModes=["ReadOnlyMany"]', "contentStore/persistence/accessModes/0"),
        ("--set=extraCA.pem=bundle.pem", "extraCA/pem"),
        ("--set=proxy.url=socks5://proxy:1080", "proxy/url"),
        ("--set=imagePullSecrets[0].secret=x", "imagePullSecrets/0"),
        ("--set=metrics.serviceMonitor.interval=often", "metrics/serviceMonitor/interval"),
        ("--set=argocd.labels[0]=env=prod", "argocd/labels/0"),
        ("--set=argocd.labels[0]=argocd.argoproj.io/secret-type", "argocd/labels/0"),
        ("--set=ui.port=443", "ui/port"),
        ("--set=unknown=1", "unknown"),
    ],
)
def test_a_bad_value_is_refused_by_name(words: str, field: str) -> None:
    refused = template("--set", IMAGE, words, check=False)
    assert refused.returncode != 0
    assert field in refused.stderr, refused.stderr


def test_the_documented_values_for_openshift_leave_the_ids_to_it_and_keep_the_restrictions() -> None:
    section = (CHART.parents[1] / "docs/operator.md").read_text().partition("### OpenShift")[2].partition("\n#")[0]
    manifests = render("--set", IMAGE, *(f"--set={value}" for value in re.findall(r"--set (\S+=\w+)", section)))
    pod = only(manifests, "Deployment")["spec"]["template"]["spec"]
    assert pod["securityContext"] == {
        "runAsNonRoot": True,
        "fsGroupChangePolicy": "OnRootMismatch",
        "seccompProfile": {"type": "RuntimeDefault"},
    }
    assert container(manifests)["securityContext"] == {
        "allowPrivilegeEscalation": False,
        "readOnlyRootFilesystem": True,
        "capabilities": {"drop": ["ALL"]},
    }
    assert {kind for volume in pod["volumes"] for kind in volume} == {"name", "emptyDir"}
    assert not pod.get("hostNetwork")


def test_an_image_must_be_named() -> None:
    refused = template(check=False)
    assert refused.returncode != 0
    assert "image.repository: say where the operator's image is" in refused.stderr


def test_a_service_monitor_without_a_service_is_refused() -> None:
    refused = template("--set", f"{IMAGE},metrics.serviceMonitor.enabled=true,metrics.service.enabled=false", check=False)
    assert refused.returncode != 0
    assert "metrics.service.enabled" in refused.stderr


def test_the_schema_knows_exactly_the_values() -> None:
    schema = json.loads((CHART / "values.schema.json").read_text())
    values = yaml.safe_load((CHART / "values.yaml").read_text())
    assert set(_paths(values, schema, schema)) == {()}, "paths that only one of them has"


def _paths(value: Any, schema: dict[str, Any], root: dict[str, Any], path: str = "") -> Iterator[tuple[str, ...]]:
    """Paths that only the values or only the schema have; at least one empty tuple."""
    yield ()
    if "$ref" in schema:
        schema = root["$defs"][schema["$ref"].removeprefix("#/$defs/")]
    known = schema.get("properties")
    if not isinstance(value, dict) or known is None or path == "resources":
        return
    for key in (set(known) ^ set(value)) - {"global"}:
        yield (f"{path}.{key}",)
    assert schema["additionalProperties"] is False, path
    for key in set(known) & set(value):
        yield from _paths(value[key], known[key], root, f"{path}.{key}".lstrip("."))


def test_generated_parts_are_up_to_date() -> None:
    assert gen_chart.TEMPLATE.read_text() == gen_chart.template(), "run python hack/gen_chart.py"
    assert gen_chart.README.read_text() == gen_chart.readme(), "run python hack/gen_chart.py"


def test_the_versions_are_the_packages() -> None:
    version = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert (chart["version"], chart["appVersion"]) == (version, version)


# --- the kind ----------------------------------------------------------------------------------------------------
def crd(*words: str) -> Manifest:
    return only(render("--set", IMAGE, *words), "CustomResourceDefinition")


def test_the_crd_is_the_generated_one() -> None:
    shipped = crd()
    metadata = shipped.pop("metadata")
    wanted = yaml.safe_load(gen_chart.CRD.read_text())
    assert metadata.pop("labels")
    assert metadata == {"name": wanted.pop("metadata")["name"], "annotations": {"helm.sh/resource-policy": "keep"}}
    assert shipped == wanted


def test_the_crd_goes_with_the_release_only_if_that_is_wanted() -> None:
    assert "annotations" not in crd("--set", "crds.keep=false")["metadata"]
    assert "CustomResourceDefinition" not in {m["kind"] for m in render("--set", f"{IMAGE},crds.enabled=false")}


# --- rights ------------------------------------------------------------------------------------------------------
def rights(role: Manifest) -> list[tuple[str, str, set[str]]]:
    assert all(set(rule) == {"apiGroups", "resources", "verbs"} for rule in role["rules"])
    return [(group, resource, set(r["verbs"])) for r in role["rules"] for group in r["apiGroups"] for resource in r["resources"]]


def test_the_operators_rights_in_the_whole_cluster() -> None:
    manifests = render("--set", IMAGE)
    assert rights(only(manifests, "ClusterRole", "sealcluster")) == RIGHTS
    binding = only(manifests, "ClusterRoleBinding")
    assert binding["roleRef"]["name"] == "sealcluster"
    assert binding["subjects"] == [{"kind": "ServiceAccount", "name": "sealcluster", "namespace": NAMESPACE}]


def test_the_operators_rights_in_some_namespaces() -> None:
    manifests = render("--set", IMAGE, "--set", "watch.namespaces={team-a,team-b},rbac.aggregate=false")
    manifests = [m for m in manifests if m["metadata"]["name"] != "sealcluster-lease"]  # see the test of the Lease
    roles = [m for m in manifests if m["kind"] == "Role"]
    bindings = [m for m in manifests if m["kind"] == "RoleBinding"]
    assert [(m["metadata"]["namespace"], rights(m)) for m in roles] == [("team-a", RIGHTS), ("team-b", RIGHTS)]
    assert [m["metadata"]["namespace"] for m in bindings] == ["team-a", "team-b"]
    assert all(m["subjects"][0]["namespace"] == NAMESPACE for m in bindings)
    assert not [m for m in manifests if m["kind"] in ("ClusterRole", "ClusterRoleBinding")]
    assert {"name": "SEALCLUSTER_NAMESPACES", "value": "team-a,team-b"} in container(manifests)["env"]


def test_argo_cds_secrets_are_the_operators_only_if_that_is_wanted() -> None:
    manifests = render("--set", f"{IMAGE},argocd.namespace=argocd")
    role, binding = only(manifests, "Role", "sealcluster-argocd"), only(manifests, "RoleBinding", "sealcluster-argocd")
    assert rights(role) == [("", "secrets", {"get", "list", "create", "patch", "delete"})]
    assert role["metadata"]["namespace"] == binding["metadata"]["namespace"] == "argocd"
    assert rights(only(manifests, "ClusterRole", "sealcluster")) == RIGHTS
    assert only(render("--set", IMAGE), "Role")["metadata"]["name"] == "sealcluster-lease"


@pytest.mark.parametrize(("replicas", "setting"), [(1, "SEALCLUSTER_HEARTBEAT"), (2, "SEALCLUSTER_LEASE")])
def test_the_operator_may_write_its_one_lease(replicas: int, setting: str) -> None:
    manifests = render("--set", f"{IMAGE},operator.replicas={replicas}")
    role, binding = only(manifests, "Role"), only(manifests, "RoleBinding")
    leases = {
        "apiGroups": ["coordination.k8s.io"],
        "resources": ["leases"],
        "resourceNames": ["sealcluster"],
        "verbs": ["get", "create", "update"],
    }
    assert role["rules"] == [leases]
    assert role["metadata"]["namespace"] == binding["metadata"]["namespace"] == NAMESPACE
    assert {"name": setting, "value": f"{NAMESPACE}/sealcluster"} in container(manifests)["env"]


def test_peoples_rights_are_about_sealclusters_and_the_operators_lease_only() -> None:
    manifests = render("--set", IMAGE)
    lease = {"apiGroups": ["coordination.k8s.io"], "resources": ["leases"], "resourceNames": ["sealcluster"], "verbs": ["get"]}
    assert only(manifests, "ClusterRole", "sealcluster-view")["rules"].pop() == lease
    for name, verbs in (
        ("sealcluster-view", {"get", "list", "watch"}),
        ("sealcluster-edit", {"create", "update", "patch", "delete", "deletecollection"}),
    ):
        assert rights(only(manifests, "ClusterRole", name)) == [("sealcluster.io", "sealclusters", verbs)]


@pytest.mark.parametrize("case", cases())
def test_the_usual_roles_of_a_namespace_can_only_read_sealclusters(case: str) -> None:
    """Whoever writes one directs an operator that can read Secrets, and reach machines that they cannot."""
    aggregated = [m for m in render(*values_of(case)) if any("/aggregate-to-" in label for label in m["metadata"].get("labels", {}))]
    assert {verb for role in aggregated for rule in role["rules"] for verb in rule["verbs"]} <= {"get", "list", "watch"}


# --- the pod -----------------------------------------------------------------------------------------------------
@pytest.mark.parametrize("case", cases())
def test_the_pod_keeps_the_restricted_standard_and_its_root_read_only(case: str) -> None:
    deployment = only(render(*values_of(case)), "Deployment")
    pod = deployment["spec"]["template"]["spec"]
    (operator,) = pod["containers"]
    assert pod["securityContext"]["runAsNonRoot"] is True
    assert pod["securityContext"]["runAsUser"] > 0
    assert pod["securityContext"]["seccompProfile"] == {"type": "RuntimeDefault"}
    assert operator["securityContext"] == {
        "allowPrivilegeEscalation": False,
        "readOnlyRootFilesystem": True,
        "capabilities": {"drop": ["ALL"]},
    }
    assert not {"hostNetwork", "hostPID", "hostIPC"} & set(pod)
    assert {kind for volume in pod["volumes"] for kind in volume} <= {"name", "emptyDir", "persistentVolumeClaim", "configMap", "secret"}
    assert {mount["name"] for mount in operator["volumeMounts"]} == {volume["name"] for volume in pod["volumes"]}


def test_only_replicas_with_a_lease_run_side_by_side() -> None:
    alone, both = (render("--set", f"{IMAGE},operator.replicas={number}") for number in (1, 2))
    assert only(alone, "Deployment")["spec"]["strategy"]["type"] == "Recreate"
    assert "SEALCLUSTER_LEASE" not in {variable["name"] for variable in container(alone)["env"]}
    assert only(both, "Deployment")["spec"]["strategy"]["type"] == "RollingUpdate"
    assert only(both, "PodDisruptionBudget")["spec"]["maxUnavailable"] == 1
    assert {manifest["kind"] for manifest in both} - {manifest["kind"] for manifest in alone} == {"PodDisruptionBudget"}


def test_replicas_need_a_store_that_all_can_mount() -> None:
    words = f"{IMAGE},operator.replicas=2,contentStore.persistence.enabled=true"
    refused = template("--set", words, check=False)
    assert refused.returncode != 0
    assert "contentStore.persistence.accessModes" in refused.stderr
    assert render("--set", words, "--set", "contentStore.persistence.accessModes={ReadWriteMany}")


def environment(case: str) -> dict[str, str]:
    listed = container(render(*values_of(case)))["env"]
    names = [variable["name"] for variable in listed]
    assert len(set(names)) == len(names)
    return {variable["name"]: variable.get("value", "http://given.example:1") for variable in listed}


@pytest.mark.parametrize("case", cases())
def test_the_operator_takes_the_settings_that_it_gets(case: str) -> None:
    settings = settings_from(environment(case))
    pod = only(render(*values_of(case)), "Deployment")["spec"]["template"]["spec"]
    mounted = [mount["mountPath"] for mount in pod["containers"][0]["volumeMounts"]]
    for path in (settings.store, settings.archives, *([settings.extra_ca] if settings.extra_ca else [])):
        assert any(path.is_relative_to(place) for place in mounted), path
    assert settings.listen_port == pod["containers"][0]["ports"][0]["containerPort"]
    assert settings.exit_seconds < pod["terminationGracePeriodSeconds"]


def test_every_setting_can_be_set() -> None:
    known = {PREFIX + name.upper() for name in Settings.model_fields}
    given = {name for case in cases() for name in environment(case) if name.startswith(PREFIX)}
    self_managed = container(render("--set", IMAGE, "--set", SELF_MANAGED))
    given |= {variable["name"] for variable in self_managed["env"]}
    assert known - given == {"SEALCLUSTER_KUBECONFIG"}, "a pod uses its ServiceAccount; all else is for the chart"


async def test_the_operator_answers_where_it_is_asked() -> None:
    operator = container(render("--set", IMAGE))
    async with (
        serve_probes("127.0.0.1", 0, alive=str, ready=str, metrics=bytes) as port,
        aiohttp.ClientSession() as session,
    ):
        for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
            target = operator[probe]["httpGet"]
            assert target["port"] == operator["ports"][0]["name"]
            async with session.get(f"http://127.0.0.1:{port}{target['path']}") as response:
                assert response.status == 200
        async with session.get(f"http://127.0.0.1:{port}/nowhere") as response:
            assert response.status == 404


# --- the live page ----------------------------------------------------------------------------------------------
def test_the_live_page_is_there_only_if_it_is_wanted_and_adds_no_right() -> None:
    without, manifests = render("--set", IMAGE), render("--set", f"{IMAGE},ui.enabled=true,ui.tlsSecret=page-tls")
    assert "SEALCLUSTER_UI_TLS" not in {variable["name"] for variable in container(without)["env"]}
    service = only(manifests, "Service", "sealcluster-ui")
    port = next(port for port in container(manifests)["ports"] if port["name"] == service["spec"]["ports"][0]["targetPort"])
    assert settings_from({"SEALCLUSTER_UI_PORT": str(port["containerPort"])}).ui_port == settings_from({}).ui_port
    assert [rule["ports"][0]["port"] for rule in only(manifests, "NetworkPolicy")["spec"]["ingress"]] == ["http", "ui"]
    assert [m for m in manifests if "Role" in m["kind"]] == [m for m in without if "Role" in m["kind"]]


def test_the_live_page_needs_a_certificate() -> None:
    refused = template("--set", f"{IMAGE},ui.enabled=true", check=False)
    assert (refused.returncode != 0, "ui.tlsSecret" in refused.stderr) == (True, True)


# --- what is watched ---------------------------------------------------------------------------------------------
def exported() -> set[str]:
    """Names of the metrics that the operator gives."""
    return set(re.findall(r"^# TYPE (\S+) ", Metrics(list, lambda: {"commands": 1, "connections": 1}).text().decode(), re.MULTILINE))


def alerts(*words: str) -> list[dict[str, Any]]:
    everything = f"{IMAGE},metrics.prometheusRule.enabled=true"
    (group,) = only(render("--set", everything, *words), "PrometheusRule")["spec"]["groups"]
    return list(group["rules"])


def queries() -> list[str]:
    board = json.loads((CHART / "files" / "dashboard.json").read_text())
    shown = [target["expr"] for panel in board["panels"] for target in panel["targets"]]
    return [rule["expr"] for rule in alerts()] + shown


def test_every_query_reads_what_the_operator_gives(subtests: pytest.Subtests) -> None:
    for query in queries():
        with subtests.test(query):
            check_query(query)


def check_query(query: str) -> None:
    promql_parser.parse(query)
    bare = re.sub(r'"[^"]*"', "", query)
    asked = set(re.findall(r"\b(?:sealcluster|process)_\w+", bare))
    assert asked
    assert {re.sub("(?<=_duration_seconds)_(bucket|sum|count)$", "", name) for name in asked} <= exported()
    for reasons in re.findall(r'reason=~"([^"]*)"', query):
        assert set(reasons.split("|")) <= {reason.value for reason in Reason}
    for outcomes in re.findall(r'outcome=~"([^"]*)"', query):
        assert set(outcomes.split("|")) <= set(Outcome)
    for state in re.findall(r'state="([^"]*)"', query):
        assert f'"{state}"' in (ROOT / "operator/sealcluster/controller/metrics.py").read_text()


def test_every_alert_has_a_runbook_and_every_runbook_an_alert() -> None:
    headings = re.findall(r"^## (\w+)$", (ROOT / "docs" / "runbooks.md").read_text(), re.MULTILINE)
    rules = alerts("--set", "metrics.prometheusRule.runbookUrl=https://docs.example/r")
    assert sorted(headings) == sorted(rule["alert"] for rule in rules)
    for rule in rules:
        assert rule["annotations"]["runbook_url"] == f"https://docs.example/r#{rule['alert'].lower()}"
        assert rule["annotations"]["summary"]
        assert rule["labels"]["severity"] in ("warning", "critical")


def test_runbooks_may_be_published_at_an_address_without_a_scheme() -> None:
    rule = alerts("--set", "metrics.prometheusRule.runbookUrl=wiki.example/r")[0]
    assert rule["annotations"]["runbook_url"] == f"wiki.example/r#{rule['alert'].lower()}"


def test_an_alert_links_nowhere_unless_the_runbooks_are_published() -> None:
    assert not [rule["alert"] for rule in alerts() if "runbook_url" in rule["annotations"]]


@pytest.mark.parametrize("values", sorted(ROOT.glob("tests/golden/releases/*/values.yaml")), ids=lambda path: path.parent.name)
def test_the_values_of_an_earlier_release_are_accepted(values: Path, tmp_path: Path) -> None:
    assert len(alerts("--values", str(values))) == len(alerts())
    # `helm upgrade --reuse-values` does not use the new chart's defaults.
    chart = shutil.copytree(CHART, tmp_path / "chart")
    shutil.copy(values, chart / "values.yaml")
    assert "kind: Deployment" in helm("template", "sealcluster", str(chart), "--kube-version", KUBERNETES, "--set", IMAGE).stdout


def test_a_name_that_is_no_alert_leaves_nothing_out() -> None:
    assert alerts("--set", "metrics.prometheusRule.disabled={FormerPhaseNames}") == alerts()


def test_an_alert_can_be_left_out() -> None:
    left = alerts("--set", "metrics.prometheusRule.disabled={SealClusterNotReady}")
    assert {rule["alert"] for rule in alerts()} - {rule["alert"] for rule in left} == {"SealClusterNotReady"}


def test_the_dashboard_arrives_as_it_is() -> None:
    found = only(render("--set", f"{IMAGE},metrics.dashboard.enabled=true"), "ConfigMap")
    assert json.loads(found["data"]["sealcluster.json"]) == json.loads((CHART / "files" / "dashboard.json").read_text())
    assert found["metadata"]["labels"]["grafana_dashboard"] == "1"


def test_monitors_keep_the_labels_of_the_objects() -> None:
    manifests = render("--set", f"{IMAGE},metrics.serviceMonitor.enabled=true,metrics.podMonitor.enabled=true")
    endpoints = [
        *only(manifests, "ServiceMonitor")["spec"]["endpoints"],
        *only(manifests, "PodMonitor")["spec"]["podMetricsEndpoints"],
    ]
    assert [(e["port"], e["path"], e["honorLabels"]) for e in endpoints] == [("http", "/metrics", True)] * 2
    service = only(manifests, "Service")
    assert service["spec"]["ports"][0]["name"] == "http"
    selector = only(manifests, "ServiceMonitor")["spec"]["selector"]["matchLabels"]
    assert selector.items() <= service["metadata"]["labels"].items()
    pod = only(manifests, "Deployment")["spec"]["template"]["metadata"]["labels"]
    assert service["spec"]["selector"].items() <= pod.items()


@pytest.mark.parametrize(
    ("given", "seconds"),
    [
        ([], [30]),
        ([{"key": "dedicated", "operator": "Exists"}], [None, 30]),
        ([{"operator": "Exists", "effect": "NoSchedule"}], [None, 30]),
        ([{"operator": "Exists"}], [None]),
        ([{"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 600}], [600]),
    ],
)
def test_the_pod_leaves_a_dead_node_soon_unless_the_user_says_when(given: list[dict[str, object]], seconds: list[int | None]) -> None:
    (deployment,) = (
        each for each in render("--set", IMAGE, "--set-json", f"tolerations={json.dumps(given)}") if each["kind"] == "Deployment"
    )
    assert [each.get("tolerationSeconds") for each in deployment["spec"]["template"]["spec"]["tolerations"]] == seconds
