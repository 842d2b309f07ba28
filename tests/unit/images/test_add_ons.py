"""The built-in add-ons: their images, and the objects that a cluster gets from them."""

import json

import pytest
import yaml

from sealcluster.api.built_in import ADD_ONS, default_values
from sealcluster.core.add_ons import ADD_ON, SUPPORTED_KUBERNETES
from sealcluster.core.builtin import inputs_of, newest_release
from sealcluster.core.errors import TerminalError
from sealcluster.core.objects import ObjectId
from sealcluster.images.assembly.scan import Findings
from sealcluster.images.errors import DigestMismatch, UnsupportedImage
from sealcluster.render.manifests import objects_in, stages
from sealcluster.rules.add_ons.checks import check_application
from sealcluster.rules.add_ons.inputs import wanted_add_on
from unit.core.views import spec, view
from unit.images.test_built_in import KUBERNETES, build, rebuild
from unit.images.upstream import ADD_ON_CONTAINERS, CILIUM_CHART, DOCUMENTS, METALLB_MANIFEST

RANGE = {"addresses": ["10.0.2.240-10.0.2.250"]}
METALLB = {"name": "metallb", "ref": "metallb:v0.16.2", "values": RANGE}
CHANGED = {
    "cilium": {"replaceKubeProxy": True, "chartValues": {"hubble": {"enabled": False}}},
    "kube-network-policies": {"failOpen": False},
    "local-path": {"path": '/srv/my "volumes"', "defaultClass": False},
    "metallb": {"addresses": ["10.0.2.0/28", "fd00::10-fd00::20"]},
    "metrics-server": {"replicas": 2, "verifyKubelets": False},
    "traefik": {"address": "10.0.2.241", "defaultClass": False, "hostPorts": True, "replicas": 3},
}


@pytest.fixture(autouse=True)
def _published(upstream, monkeypatch):
    upstream.add_add_ons(monkeypatch)


@pytest.fixture
def objects(mirrored):
    """Returns the objects of an add-on by kind and name, in a cluster that also has the entries `beside`."""

    async def render(name, values=None, beside=()):
        info = await build(mirrored, newest_release(name))
        entries = [{"name": "kubernetes", "ref": KUBERNETES}, *beside, {"name": info.name, "ref": info.ref, "values": values}]
        add_on = wanted_add_on(view(spec(images=entries), images={"amd64": (info,)}, registry_password="secret"), info.name)
        texts = {path: text for path, text in info.small_files.items() if path.startswith("manifests/")}
        texts |= {file.path: file.content.decode() for file in add_on.files}
        return {(each["kind"], each["metadata"]["name"]): each for each in objects_in(texts)}

    return render


def container(workload):
    (found,) = workload["spec"]["template"]["spec"]["containers"]
    return found


def test_the_samples_cover_every_add_on_and_every_value():
    assert set(ADD_ON_CONTAINERS) == set(map(newest_release, ADD_ONS))
    assert {name: set(values) for name, values in CHANGED.items()} == {name: set(default_values(name)) for name in ADD_ONS}


@pytest.mark.parametrize("ref", ADD_ON_CONTAINERS)
async def test_an_add_on_has_no_commands_and_is_built_again_from_its_record(upstream, mirrored, ref):
    info = await build(mirrored, ref)
    assert (info.type, info.commands, info.labels[ADD_ON]) == ("application", (), "true")
    assert info.labels[SUPPORTED_KUBERNETES].startswith(">=1.")
    assert [item.source for item in inputs_of(info) if item.source not in DOCUMENTS and item.name != "Helm chart"] == ADD_ON_CONTAINERS[ref]
    upstream.add_container(ADD_ON_CONTAINERS[ref][0], {"rebuilt": "on a newer base"})
    assert await rebuild(mirrored, info) == info


async def test_an_unknown_version_names_the_known_ones(upstream, mirrored):
    with pytest.raises(UnsupportedImage, match="this version is not built in") as raised:
        await build(mirrored, "metrics-server:v0.8.9")
    assert "metrics-server:v0.8.1 or metrics-server:v0.7.2" in raised.value.remedy
    assert not upstream.requests


async def test_a_changed_document_is_refused_before_the_large_downloads(upstream, mirrored):
    upstream.files[METALLB_MANIFEST] += b"\n"
    with pytest.raises(DigestMismatch, match=f"{METALLB_MANIFEST}: it differs from the file that the recipe names"):
        await build(mirrored, METALLB["ref"])
    assert not upstream.requests["blob"]


@pytest.mark.parametrize("name", sorted(CHANGED.keys() - {"cilium"}))
@pytest.mark.parametrize("is_changed", [False, True], ids=["defaults", "changed"])
async def test_the_objects_are_complete_and_use_the_packed_images(objects, name, is_changed):
    found = await objects(name, CHANGED[name] if is_changed else None)
    text, findings = "\n---\n".join(map(json.dumps, found.values())), Findings()
    findings.scan(text, name)
    assert "<no value>" not in text
    assert sorted({*findings.containers, *findings.others}) == ADD_ON_CONTAINERS[newest_release(name)]
    for (kind, _), each in found.items():
        marks = [*each["metadata"].get("labels", {}).values(), *each["metadata"].get("annotations", {}).values()]
        assert all(isinstance(mark, str) for mark in marks)
        if kind in ("Deployment", "DaemonSet"):
            template = each["spec"]["template"]
            assert each["spec"]["selector"]["matchLabels"] == template["metadata"]["labels"]
            assert "serviceAccountName" not in template["spec"] or ("ServiceAccount", template["spec"]["serviceAccountName"]) in found
        assert all((subject["kind"], subject["name"]) in found for subject in each.get("subjects", ()))


@pytest.mark.parametrize(("values", "flag"), [(None, "--fail-open=true"), ({"failOpen": False}, "--fail-open=false")])
async def test_policies_fail_open_by_default(objects, values, flag):
    found = await objects("kube-network-policies", values)
    assert flag in container(found["DaemonSet", "kube-network-policies"])["command"]


@pytest.mark.parametrize(("values", "replicas", "insecure"), [(None, 1, "false"), (CHANGED["metrics-server"], 2, "true")])
async def test_metrics_server_verifies_kubelets_by_default(objects, values, replicas, insecure):
    server = (await objects("metrics-server", values))["Deployment", "metrics-server"]
    assert server["spec"]["replicas"] == replicas
    assert f"--kubelet-insecure-tls={insecure}" in container(server)["args"]


@pytest.mark.parametrize(
    ("values", "path", "is_default"), [(None, "/opt/local-path-provisioner", "true"), (CHANGED["local-path"], '/srv/my "volumes"', "false")]
)
async def test_local_path_takes_a_directory(objects, values, path, is_default):
    found = await objects("local-path", values)
    assert json.loads(found["ConfigMap", "local-path-config"]["data"]["config.json"])["nodePathMap"][0]["paths"] == [path]
    assert list(found["StorageClass", "local-path"]["metadata"]["annotations"].values()) == [is_default]


async def test_metallb_changes_upstreams_workloads_and_gets_its_pool_last(objects):
    found = await objects("metallb", CHANGED["metallb"])
    speaker = container(found["DaemonSet", "speaker"])
    assert "--ignore-exclude-lb" in speaker["args"]
    assert (speaker["readinessProbe"]["httpGet"], speaker["readinessProbe"]["periodSeconds"]) == ({"port": 9120}, 2)
    assert found["IPAddressPool", "default"]["spec"] == CHANGED["metallb"]
    assert [ObjectId.of(each).kind for each in stages(found.values()).custom] == ["IPAddressPool", "L2Advertisement"]


@pytest.mark.parametrize(
    ("values", "beside"), [(None, []), (None, [{**METALLB, "mode": "Remove"}]), ({"hostPorts": True, "address": "10.0.2.241"}, [METALLB])]
)
async def test_traefik_listens_on_every_host_without_metallb_or_on_request(objects, values, beside):
    found = await objects("traefik", values, beside)
    assert [port["hostPort"] for port in container(found["DaemonSet", "traefik"])["ports"]] == [80, 443]
    assert found["Service", "traefik"]["spec"]["type"] == "ClusterIP"
    assert "annotations" not in found["Service", "traefik"]["metadata"]
    assert ("Deployment", "traefik") not in found


async def test_traefik_gets_an_address_of_metallb(objects):
    found = await objects("traefik", {"address": "10.0.2.241", "replicas": 3}, [METALLB])
    service, deployment = found["Service", "traefik"], found["Deployment", "traefik"]
    assert (service["spec"]["type"], service["metadata"]["annotations"]) == ("LoadBalancer", {"metallb.io/loadBalancerIPs": "10.0.2.241"})
    assert deployment["spec"]["replicas"] == 3
    assert not any("hostPort" in port for port in container(deployment)["ports"])
    assert [each["kind"] for each in stages(found.values()).custom] == ["GatewayClass", "Gateway"]


def with_cilium(info, values=None, **settings):
    entries = [{"name": "kubernetes", "ref": KUBERNETES}, {"name": info.name, "ref": info.ref, "values": values}]
    return view(spec(images=entries, **settings), images={"amd64": (info,)}, registry_password="secret")


async def test_cilium_is_upstreams_chart_with_the_packed_images(mirrored):
    info = await build(mirrored, "cilium:v1.20.5")
    add_on = wanted_add_on(with_cilium(info, CHANGED["cilium"]), info.name)
    (chart,) = add_on.charts
    ours, users = (yaml.safe_load(next(file.content for file in add_on.files if file.path == path)) for path in chart.values)
    assert (chart.release, chart.namespace, chart.path) == ("cilium", "kube-system", "charts/cilium.tgz")
    assert [ours["image"]["override"], ours["operator"]["image"]["override"]] == ADD_ON_CONTAINERS[info.ref]
    assert (ours["kubeProxyReplacement"], "ipv6" in ours) == (True, False)
    assert users == {"hubble": {"enabled": False}}


async def test_a_chart_that_was_published_again_is_refused(upstream, mirrored):
    info = await build(mirrored, "cilium:v1.20.5")
    upstream.add_oci_chart(CILIUM_CHART, "1.20.5", b"another chart")
    with pytest.raises(DigestMismatch, match="it differs from the chart that this cluster was built with"):
        await rebuild(mirrored, info)


async def test_without_kube_proxy_cilium_has_to_replace_it(mirrored):
    info, without = await build(mirrored, "cilium:v1.20.5"), {"init": {"skipPhases": ["addon/kube-proxy"]}}
    check_application(with_cilium(info, {"replaceKubeProxy": True}, kubeadm=without), info)
    with pytest.raises(TerminalError, match="no Service would answer"):
        check_application(with_cilium(info, kubeadm=without), info)
