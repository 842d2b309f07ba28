"""`validate` finds what could never work, and accepts what does."""

import json

import pytest
import yaml

from sealcluster.api import SealClusterSpec
from sealcluster.core.state import StateRecord
from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.render.kubeadm import components
from sealcluster.render.kubeadm.component_schema import KUBE_PROXY, KUBELET
from sealcluster.render.kubeadm.value_types import type_errors

SPEC = {
    "images": [{"name": "k", "ref": "kubernetes:v1.34.3"}],
    "hosts": [{"name": "m1", "address": "192.0.2.11", "roles": ["control-plane"]}],
}


@pytest.fixture
def validate(cli):
    def validate(**spec):
        manifest = {"apiVersion": "sealcluster.io/v1alpha1", "kind": "SealCluster", "metadata": {"name": "demo"}, "spec": SPEC | spec}
        return cli("validate", "-f", "-", stdin=json.dumps(manifest))

    return validate


@pytest.mark.parametrize(
    ("image", "field"),
    [
        *(({"ref": f"kubernetes{tag}"}, "ref") for tag in ("", ":latest", ":1.34.4", ":v1.34", ":v1.22.17", ":v11.34.3")),
        ({"ref": "flannel:0.28.11"}, "ref"),
        ({"ref": "kubernetes:v1.34.3", "recipe": 999}, "ref"),
        ({"ref": "kubernetes:v1.34.3", "intermediateRefs": ["kubernetes:v1.33"]}, "intermediateRefs[0]"),
    ],
    ids=str,
)
def test_a_built_in_version_that_cannot_be_built_is_refused(validate, image, field):
    done = validate(images=[{"name": "k", **image}])
    assert (done.code, done.err.startswith(f"sealcluster: spec.images[0].{field}: ")) == (2, True), done.err


@pytest.mark.parametrize("ref", ["docker.io/library/kubernetes:latest", "labring/kubernetes:1.34", "kubernetes:v1.99.0"])
def test_other_images_may_have_any_tag_and_later_releases_may_come(validate, ref):
    assert validate(images=[{"name": "k", "ref": ref}]).code == 0


@pytest.mark.parametrize(
    ("kubeadm", "says"),
    [
        ("kubelet: {maxPods: '200'}", "kubelet.maxPods: must be a whole number, without quotes"),
        ("kubelet: {maxPods: 1.5}", "kubelet.maxPods: must be a whole number"),
        ("kubelet: {maxPods: true}", "kubelet.maxPods: must be a whole number"),
        ("kubelet: {failSwapOn: 'false'}", "kubelet.failSwapOn: must be true or false, without quotes"),
        ("kubelet: {systemReserved: {cpu: 1}}", "kubelet.systemReserved.cpu: must be a string: put it in quotes"),
        ("kubelet: {shutdownGracePeriod: 30}", "kubelet.shutdownGracePeriod: must be a duration"),
        ("kubelet: {imageMaximumGCAge: 7d}", "kubelet.imageMaximumGCAge: must be a duration"),
        ("kubelet: {allowedUnsafeSysctls: net.*}", "kubelet.allowedUnsafeSysctls: must be a list"),
        ("kubelet: {featureGates: [A]}", "kubelet.featureGates: must be a map"),
        ("kubeProxy: {ipvs: {strictARP: 'true'}}", "kubeProxy.ipvs.strictARP: must be true or false"),
        ("cluster: {etcd: {local: {imageTag: 3.5}}}", "cluster.etcd.local.imageTag: must be a string"),
        ("cluster: {apiServer: {extraVolumes: [{readOnly: 'true'}]}}", "cluster.apiServer.extraVolumes[0].readOnly: must be true"),
        ("cluster: {scheduler: {extraEnvs: [{name: A, value: 1}]}}", "cluster.scheduler.extraEnvs[0].value: must be a string"),
        ("init: {timeouts: {etcdAPICall: 2}}", "init.timeouts.etcdAPICall: must be a duration"),
        ("join: {nodeRegistration: {taints: [dedicated]}}", "join.nodeRegistration.taints[0]: must be a map"),
        ("kubelet: {serverCertificateKeyAlgorithm: RSA-2048}", "kubelet.serverCertificateKeyAlgorithm: requires Kubernetes v1.38"),
        ("kubelet: {defaultPodSysctls: {}}", "kubelet.defaultPodSysctls: requires Kubernetes v1.37"),
    ],
)
def test_a_value_that_kubeadm_cannot_read_is_refused(validate, kubeadm, says):
    done = validate(kubeadm=yaml.safe_load(kubeadm))
    assert (done.code, f"sealcluster: spec.kubeadm.{says}" in done.err) == (2, True), done.err


@pytest.mark.parametrize(
    "kubeadm",
    [
        "kubelet: {maxPods: 200.0, failSwapOn: n, memoryThrottlingFactor: 1, podPidsLimit: null, syncFrequency: 1m0.5s}",
        "kubelet: {logging: {flushFrequency: 5000000000}, reservedMemory: [{numaNode: 0, limits: {memory: 1024}}]}",
        "kubeProxy: {conntrack: {udpTimeout: '0'}, clientConnection: {qps: 2.5}}",
        "cluster: {apiServer: {extraArgs: {v: 2, profiling: false}}}",
    ],
)
def test_what_kubeadm_reads_is_accepted_without_a_word(validate, kubeadm):
    done = validate(kubeadm=yaml.safe_load(kubeadm))
    assert (done.code, done.err) == (0, "")


def test_unknown_fields_get_a_warning(validate):
    done = validate(kubeadm={"kubelet": {"maxpods": 1}, "init": {"nodeRegistration": {"taints": [{"efect": "NoSchedule"}]}}})
    assert done.code == 0
    assert "warning: spec.kubeadm.kubelet.maxpods: is no known field, so it may have no effect; did you mean maxPods?" in done.err
    assert "warning: spec.kubeadm.init.nodeRegistration.taints[0].efect: " in done.err


def test_every_field_that_we_write_or_date_has_a_type():
    assert {*components.KUBELET_DEFAULTS, *(name for names in components._KUBELET_SINCE.values() for name in names)} <= KUBELET.keys()
    assert {name for names in components._KUBE_PROXY_SINCE.values() for name in names} <= KUBE_PROXY.keys()


def test_a_running_cluster_keeps_a_document_that_kubeadm_never_needed():
    spec = SealClusterSpec.model_validate({**SPEC, "kubeadm": {"join": {"dryRun": "false"}}})
    assert type_errors(spec, StateRecord("c", accepted=spec.dump(), init=InitRecord(etcd_cluster_id="e"))) == []
    assert len(type_errors(spec, StateRecord("c", accepted=spec.dump()))) == 1


def test_run_refuses_a_quoted_number_before_it_stores_anything(cli):
    file = cli.folder / "kubelet.yaml"
    file.write_text('kind: KubeletConfiguration\nmaxPods: "200"\n')
    done = cli.run("--config-file", str(file))
    assert (done.code, "spec.kubeadm.kubelet.maxPods" in done.err, cli.environment.opened) == (2, True, 0)
    assert not (cli.state / "default/cluster.yaml").exists()


@pytest.mark.parametrize(
    ("kubelet", "says"),
    [
        ({"maxPods": "5"}, "maxPods: must be a whole number, without quotes"),
        ({"clusterDNS": ["10.0.0.1"]}, "clusterDNS: must be the same on all hosts"),
        ({"authorization": {"mode": "AlwaysAllow"}}, "authorization: must be the same on all hosts"),
        ({"address": "127.0.0.1"}, "address: must be the same on all hosts"),
        ({"port": 10300}, "port: must be the same on all hosts"),
        ({"registerWithTaints": []}, "registerWithTaints: is spec.hosts[0].taints"),
        ({"kind": "KubeProxyConfiguration"}, "kind: must be KubeletConfiguration"),
        ({"defaultPodSysctls": {}}, "defaultPodSysctls: requires Kubernetes v1.37"),
    ],
    ids=str,
)
def test_wrong_kubelet_settings_of_a_host_are_refused(validate, kubelet, says):
    host = {**SPEC["hosts"][0], "kubelet": kubelet}
    done = validate(hosts=[host], images=[{"name": "k", "ref": "kubernetes:v1.34.3"}])
    assert (done.code, f"spec.hosts[0].kubelet.{says}" in done.err) == (2, True), done.err


def test_a_misspelt_kubelet_setting_of_a_host_is_named(validate):
    done = validate(hosts=[{**SPEC["hosts"][0], "kubelet": {"maxpods": 5}}])
    assert (done.code, "spec.hosts[0].kubelet.maxpods: is no known field" in done.err) == (0, True), done.err


@pytest.mark.parametrize(("ref", "is_refused"), [("kubernetes:v1.34.3", True), ("labring/kubernetes:v1.34.3", False)])
def test_an_unmounted_path_in_an_admission_file_is_refused_unless_the_image_may_mount_it(cli, ref, is_refused):
    spec = SPEC | {"images": [{"name": "k", "ref": ref}], "apiServer": {"admissionFrom": {"configMapKeyRef": {"name": "api", "key": "a"}}}}
    text = "kind: AdmissionConfiguration\nplugins: [{name: PodSecurity, path: /srv/levels.yaml}]\n"
    documents = (
        {"apiVersion": "sealcluster.io/v1alpha1", "kind": "SealCluster", "metadata": {"name": "demo"}, "spec": spec},
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "api"}, "data": {"a": text}},
    )
    done = cli("validate", "-f", "-", stdin=yaml.safe_dump_all(documents))
    assert (done.code != 0, "/srv/levels.yaml" in done.err) == (is_refused, is_refused), done.err
