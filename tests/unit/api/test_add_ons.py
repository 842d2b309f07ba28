"""Validation of add-ons, their values, and `spec.registries`."""

import pytest
import yaml

from labkit.chart import GOLDEN
from sealcluster.api import validate
from sealcluster.api.built_in import NAMES, add_on_name, default_values, own_version
from sealcluster.api.demands import DEMANDS, demands_of
from sealcluster.api.validation.values_schema import schema_errors
from unit.core.views import spec

ROOT = {"name": "kubernetes", "ref": "kubernetes:v1.34.3"}
TRAEFIK, METALLB, LOCAL_PATH, FLANNEL = "traefik:v3.7.13", "metallb:v0.16.2", "local-path:v0.0.37", "flannel:v0.28.11"
CHART = "chart:https://charts.example/web:1.2.3"
OPERATOR = f"sealcluster:v{own_version()}"
FROM_SECRET = [{"secretKeyRef": {"name": "values", "key": "values.yaml"}}]


def errors(*entries, **more):
    images = [ROOT, *({"name": f"entry-{number}", **entry} for number, entry in enumerate(entries))]
    return [str(error) for error in validate(spec(1, 1, images=images, **more))]


def ranges(*texts):
    return {"ref": METALLB, "values": {"addresses": list(texts)}}


@pytest.mark.parametrize(
    ("entry", "field", "message"),
    [
        ({"ref": TRAEFIK, "values": {"replica": 3}}, "values.replica", "is not a value of traefik: did you mean replicas?"),
        ({"ref": LOCAL_PATH, "values": {"zzz": 3}}, "values.zzz", "choose from path, defaultClass"),
        ({"ref": TRAEFIK, "values": {"replicas": "3"}}, "values.replicas", "a whole number"),
        ({"ref": TRAEFIK, "values": {"replicas": True}}, "values.replicas", "a whole number"),
        ({"ref": TRAEFIK, "values": {"replicas": -1}}, "values.replicas", "at least 0"),
        ({"ref": TRAEFIK, "values": {"hostPorts": "maybe"}}, "values.hostPorts", "true or false"),
        ({"ref": TRAEFIK, "values": {"address": "10.0.2.300"}}, "values.address", "must be an address"),
        *(
            ({"ref": TRAEFIK, "values": {"defaultCertificate": text}}, "values.defaultCertificate", "the name of a Secret")
            for text in ("traefik/tls", "TLS", "tls\n", "a" * 254)
        ),
        *(
            ({"ref": TRAEFIK, "values": {"publishedAddress": text}}, "values.publishedAddress", "one IP address, or a DNS name")
            for text in ("10.0.2.300", "10.0.2.1,10.0.2.2", " 10.0.2.1", "fe80::1%eth0", "https://a.example", "a.example:443", "A.example")
        ),
        ({"ref": LOCAL_PATH, "values": {"path": "volumes"}}, "values.path", "a directory below /"),
        ({"ref": LOCAL_PATH, "values": {"path": "//"}}, "values.path", "a directory below /"),
        ({"ref": METALLB}, "values.addresses", "needs a range"),
        ({"ref": METALLB, "values": {"addresses": "10.0.2.0/28"}}, "values.addresses", "must be a list"),
        (ranges(10), "values.addresses[0]", "must be text"),
        (ranges(None), "values.addresses[0]", "must be a range"),
        ({**ranges(), "valuesFrom": FROM_SECRET}, "values.addresses", "needs a range"),
        (ranges("10.0.2.0/28", "10.0.0.1-10.0.0.9"), "values.addresses[1]", "contains the address of host m1 (10.0.0.1)"),
        (ranges("10.0.1.0/24"), "values.addresses[0]", "contains the address of host w1"),
        (ranges("10.96.0.0/28"), "values.addresses[0]", "spec.network.serviceSubnet"),
        *((ranges(text), "values.addresses[0]", "must be a range") for text in ("10.0.2.9-10.0.2.1", "10.0.2.1-9", "10.0.2.1-fd00::1", "")),
        ({"ref": OPERATOR, "values": {"operator": {"replica": 2}}}, "values.operator.replica", "did you mean replicas?"),
        ({"ref": OPERATOR, "values": {"operator": {"replicas": True}}}, "values.operator.replicas", "a whole number"),
        ({"ref": OPERATOR, "values": {"operator": {"replicas": -1}}}, "values.operator.replicas", "at least 0"),
        ({"ref": OPERATOR, "values": {"operator": {"logLevel": "debug"}}}, "values.operator.logLevel", "one of DEBUG, INFO"),
        ({"ref": OPERATOR, "values": {"operator": {"mirror": "site.tar"}}}, "values.operator.mirror", "must be a list"),
        ({"ref": OPERATOR, "values": {"watch": {"namespaces": ["a", "B"]}}}, "values.watch.namespaces[1]", "must match"),
        ({"ref": OPERATOR, "values": {"podLabels": {"tier": 1}}}, "values.podLabels.tier", "must be text"),
        ({"ref": OPERATOR, "args": ["true"]}, "args", "has no commands"),
        ({"ref": FLANNEL, "mode": "Remove"}, "mode", "all pods would lose their network"),
        ({"ref": CHART, "podNetwork": True, "mode": "Remove"}, "mode", "all pods would lose their network"),
        ({"ref": TRAEFIK, "chart": {"namespace": "web"}}, "chart", "is only for a ref of the form chart:"),
        ({"ref": CHART, "args": ["true"]}, "args", "has no commands"),
        ({"ref": CHART, "values": {"tls": {"key": "-----BEGIN PRIVATE KEY-----"}}}, "values", "private key"),
    ],
)
def test_a_bad_entry_gets_one_error(entry, field, message):
    (error,) = errors(entry, network={"serviceSubnet": "10.96.0.0/16"})
    assert error.startswith(f"spec.images[1].{field}")
    assert message in error


@pytest.mark.parametrize(
    "entry",
    [
        ranges("10.0.2.240 - 10.0.2.250", "10.0.3.7/32", "fd00::10-fd00::20"),
        {"ref": METALLB, "valuesFrom": FROM_SECRET},
        {"ref": METALLB, "mode": "Remove"},
        {"ref": TRAEFIK, "values": {"replicas": None, "address": ""}, "mode": "InstallOnce"},
        {"ref": TRAEFIK, "values": {"address": "10.0.2.241,fd00::11"}},
        {"ref": TRAEFIK, "values": {"defaultCertificate": "star.example-tls", "redirectToHTTPS": True}},
        *({"ref": TRAEFIK, "values": {"publishedAddress": text}} for text in ("192.0.2.7", "fd00::11", "lb-1.example")),
        {"ref": CHART, "values": {"any": {"thing": [1]}}, "chart": {"namespace": "web", "excludeImages": ["*"]}},
        {"ref": "registry.example/traefik:v1", "values": {"replica": 3}},
    ],
)
def test_a_valid_entry_has_no_errors(entry):
    assert errors(entry) == []


def test_a_range_may_not_contain_the_control_planes_address():
    (error,) = errors(ranges("10.0.2.0/28"), endpoint={"address": "10.0.2.5"})
    assert "contains spec.endpoint.address (10.0.2.5)" in error


def test_a_cluster_has_an_add_on_once():
    (error,) = errors({"ref": "metrics-server:v0.8.1"}, {"ref": "metrics-server:v0.7.2"})
    assert error.startswith("spec.images[2].ref")


def test_the_root_file_system_has_no_mode():
    (error,) = validate(spec(images=[{**ROOT, "mode": "InstallOnce"}]))
    assert "is only for applications" in str(error)


@pytest.mark.parametrize(
    ("registries", "field", "message"),
    [
        ([{"name": "quay.io"}, {"name": "quay.io"}], "[1].name", "is listed twice"),
        ([{"name": "sealos.hub:5000"}], "[0].name", "the cluster's own registry"),
        ([{"name": "index.docker.io"}], "[0].name", "write docker.io"),
        ([{"name": "quay.io", "mirrors": [{"url": "https://m.example"}, {"url": "https://m.example/"}]}], "[0].mirrors", "a URL twice"),
    ],
)
def test_a_bad_registry_gets_one_error(registries, field, message):
    (error,) = errors(registries=registries)
    assert error.startswith(f"spec.registries{field}")
    assert message in error


@pytest.mark.parametrize(
    "registry",
    [
        {"name": "https://quay.io"},
        {"name": "quay.io/acme"},
        {"name": ".."},
        {"name": "quay.io", "mirrors": [{"url": "mirror.example"}]},
        {"name": "quay.io", "mirrors": [{"url": "https://user:secret@mirror.example"}]},
        {"name": "quay.io", "mirrors": [{"url": 'https://mirror.example/"]'}]},
        {"name": "quay.io", "caFrom": {}},
    ],
)
def test_what_would_break_containerds_files_is_refused_by_the_model(registry):
    with pytest.raises(ValueError, match="registries"):
        spec(registries=[registry])


def test_the_operator_takes_all_values_that_helm_takes():
    samples = [default_values("sealcluster"), *(yaml.safe_load(file.read_text()) for file in GOLDEN.glob("*.values.yaml"))]
    assert len(samples) > 2
    assert [error for values in samples for error in errors({"ref": OPERATOR, "values": values})] == []


def test_traefik_may_keep_its_address_when_the_entry_of_metallb_is_deleted():
    traefik = {"ref": TRAEFIK, "values": {"address": "10.0.2.1"}}
    assert errors(ranges("10.0.2.0/28"), traefik) == errors(traefik) == []


def test_all_demands_belong_to_add_ons_whose_defaults_fit_their_schemas():
    add_ons = set(filter(add_on_name, NAMES))
    assert set(DEMANDS) <= add_ons
    for name in add_ons:
        assert list(schema_errors(default_values(name), demands_of(name).schema(), "values", owner=name)) == []
