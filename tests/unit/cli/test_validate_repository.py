"""`validate` on the files of a Git repository, and on the change from their former revision."""

import json
from pathlib import Path

import pytest
import yaml

from sealcluster.core.images.builtin import newest_release

SOPS = {"sops": {"mac": "ENC[AES256_GCM,data:eA==]", "version": "3.10.2"}}
PATCH = {"kind": "SealCluster", "metadata": {"name": "a"}, "spec": {"hosts": [{"name": "m1", "labels": {"zone": "b"}}]}}
TEMPLATE = "kind: SealCluster\nmetadata:\n  name: {{ .Values.name }}\n"
OTHER_KINDS = (
    {"apiVersion": "external-secrets.io/v1", "kind": "ExternalSecret", "metadata": {"name": "login"}},
    {"apiVersion": "postgresql.cnpg.io/v1", "kind": "Cluster", "metadata": {"name": "database"}},
    {"kind": "Secret", "metadata": {"name": "login"}, "data": {"password": "ENC[AES256_GCM,data:eA==]"}, **SOPS},
    {"kind": "Secret", "metadata": {"name": "keystore"}, "data": {"binary": "/w=="}},
)


def cluster(name="a", net=1, version="v1.34.3", **spec):
    hosts = [{"name": f"m{n}", "address": f"10.0.{net}.{n}", "roles": ["control-plane"]} for n in (1, 2, 3)]
    hosts += [{"name": f"w{n}", "address": f"10.0.{net}.1{n}", "roles": ["worker"]} for n in (1, 2)]
    usual = {
        "images": [{"name": "kubernetes", "ref": f"kubernetes:{version}"}],
        "hosts": hosts,
        "ssh": {"credentialsSecretRef": {"name": "login"}},
    }
    return {"apiVersion": "sealcluster.io/v1alpha1", "kind": "SealCluster", "metadata": {"name": name}, "spec": usual | spec}


HOSTS = cluster()["spec"]["hosts"]


def write(name, *documents):
    path = Path(name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(documents[0] if isinstance(documents[0], str) else yaml.safe_dump_all(documents))


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path, monkeypatch):
    (tmp_path / "work").mkdir()
    monkeypatch.chdir(tmp_path / "work")


@pytest.fixture
def compare(cli):
    def compare(before, after, *options):
        write("old.yaml", *before)
        write("new.yaml", *after)
        return cli("validate", "-f", "new.yaml", "--previous", "old.yaml", *options)

    return compare


def test_a_directory_is_searched_and_what_is_no_manifest_is_skipped(cli):
    write("git/a.yaml", cluster(), *OTHER_KINDS)
    write("git/sites/north/b.yml", cluster("b", 2) | SOPS)
    write("git/kustomization.yaml", {"resources": ["a.yaml"]})
    write("git/values.yaml", {"replicas": 2}, ["a list"])
    write("git/mkdocs.yml", "emoji: !!python/name:material.emoji\n")
    write("git/chart/templates/service.yaml", "name: {{ .Values.name }}\n")
    write("git/chart/templates/crd.yaml", "kind: CustomResourceDefinition\n{{ .Values.a }}\n  names: {kind: SealCluster}\n")
    write("git/.cache/a.yaml", cluster())
    done = cli("validate", "-f", "git", "-f", "git/../git/a.yaml")
    assert (done.code, done.out, done.err) == (0, "a is valid: 5 hosts\nb is valid: 5 hosts\n", "")


def test_the_output_of_kustomize_is_read_and_apply_stays_strict(cli):
    text = yaml.safe_dump_all([*OTHER_KINDS, cluster(), cluster("b", 2)])
    assert cli("validate", "-f", "-", stdin=text).code == 0
    assert "document 1 is a ExternalSecret" in cli("apply", "-f", "-", stdin=text).err


def test_every_error_is_reported_with_its_file_and_field(cli):
    write("a.yaml", cluster(paused="soon", typo=1))
    write("b.yaml", cluster("b", 2, "v1.34", kubeadm={"kubelet": {"maxPods": "1"}}, registry={"port": 6443}), cluster("c", 3))
    write("broken/c.yaml", "kind: SealCluster\n\tspec:")
    done = cli("validate", "-f", "a.yaml", "-f", "b.yaml", "-f", "broken", "-o", "json")
    assert done.code == 2
    assert {(error["file"], error["field"]) for error in json.loads(done.out)["errors"]} == {
        ("a.yaml", "spec.paused"),
        ("a.yaml", "spec.typo"),
        ("b.yaml", "spec.images[0].ref"),
        ("b.yaml", "spec.kubeadm.kubelet.maxPods"),
        ("b.yaml", "spec.registry.port"),
        ("broken/c.yaml", ""),
    }
    assert "sealcluster: a.yaml: a: spec.paused: must be true or false" in done.err
    assert [each["name"] for each in json.loads(done.out)["clusters"] if each["valid"]] == ["c"]


@pytest.mark.parametrize(
    ("documents", "says"),
    [
        ([cluster("b", 2) | {"kind": "Sealcluster"}], "is a Sealcluster\n  remedy: write kind: SealCluster"),
        ([cluster("b", 2) | {"kind": None}], "document 1 has no kind"),
        ([cluster("b", 2), HOSTS], "document 2 has no kind"),
        (
            [cluster("b", 2), {"kind": "Secret", "metadata": {"name": "login"}, "stringdata": {}}, OTHER_KINDS[0]],
            "stringdata is not a field",
        ),
        ([cluster()], "git/a.yaml already has a SealCluster named a"),
        ([cluster("b")], "git/b.yaml: b: spec.hosts[4].address: 10.0.1.12 is also used by a in git/a.yaml"),
        ([cluster("b", 2, endpoint={"address": "10.0.1.1"})], "spec.endpoint.address: 10.0.1.1 is also used by a"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_mistake_beside_a_valid_cluster_is_not_skipped(cli, documents, says):
    write("git/a.yaml", cluster())
    write("git/b.yaml", *documents)
    done = cli("validate", "-f", "git")
    assert done.code == 2
    assert says in done.err


def test_two_clusters_cannot_have_one_name_for_their_apis(cli):
    write("git/a.yaml", cluster(endpoint={"host": "api.example"}))
    write("git/b.yaml", cluster("b", 2, endpoint={"host": "api.example", "port": 7443}))
    assert cli("validate", "-f", "git").code == 0
    write("git/b.yaml", cluster("b", 2, endpoint={"host": "api.example"}))
    assert "spec.endpoint.host: api.example is also used by a" in cli("validate", "-f", "git").err


def test_a_manifest_in_another_encoding_is_not_skipped(cli):
    write("git/a.yaml", cluster())
    Path("git/b.yaml").write_text("# für später\n" + yaml.safe_dump(cluster("b", 2)), encoding="latin-1")
    assert "reading git/b.yaml: line 1 is not UTF-8" in cli("validate", "-f", "git").err


def test_sites_may_share_addresses_behind_bastions_and_forwarded_ports(cli):
    forwarded = [[HOSTS[0] | {"address": "192.0.2.1", "forwarded": True, "port": port, "nodeIP": "10.9.0.1"}] for port in (2201, 2202)]
    behind = cluster("b", ssh={"bastion": {"address": "north.example"}})
    write("all.yaml", cluster(), behind, cluster("c", hosts=forwarded[0]), cluster("d", hosts=forwarded[1]))
    done = cli("validate", "-f", "all.yaml")
    assert (done.code, done.err) == (0, "")


def test_no_cluster_is_an_error(cli):
    write("git/other.yaml", *OTHER_KINDS)
    done = cli("validate", "-f", "git")
    assert (done.code, done.err) == (2, "sealcluster: reading git: it contains no SealClusters, expected one\n")


@pytest.mark.parametrize(
    ("files", "command"),
    [
        ({"prod/kustomization.yaml": {"patches": [{"path": "m1.yaml"}]}, "prod/m1.yaml": PATCH}, "kubectl kustomize git/prod"),
        ({"prod/Kustomization": {"patchesStrategicMerge": ["p/all.yaml"]}, "prod/p/all.yaml": cluster()}, "kubectl kustomize git/prod"),
        ({"prod/kustomization.yml": {"patches": [{"target": {"kind": "SealCluster"}, "patch": "[]"}]}}, "kubectl kustomize git/prod"),
        ({"prod/kustomization.yaml": {"patches": [{"patch": yaml.safe_dump(cluster())}]}}, "kubectl kustomize git/prod"),
        ({"chart/Chart.yaml": {}, "chart/templates/a.yaml": 'kind: SealCluster\nspec: "{{ . }}"'}, "helm template git/chart"),
        ({"template.yaml": TEMPLATE}, "helm template CHART"),
        ({"b.yaml": cluster("b", hosts="ENC[AES256_GCM,data:eA==]") | SOPS}, "sops decrypt git/b.yaml"),
    ],
)
def test_what_only_another_tool_can_render_gets_a_warning_and_fails_a_comparison(cli, files, command):
    write("git/base/a.yaml", cluster())
    for name, document in files.items():
        write(f"git/{name}", document)
    done = cli("validate", "-f", "git")
    assert (done.code, done.out) == (0, "a is valid: 5 hosts\n")
    assert f"remedy: {command} | sealcluster validate -f -" in done.err
    compared = cli("validate", "-f", "git", "--previous", "git/base")
    assert compared.code == 2
    assert f"save the output of `{command}` for each revision" in compared.err


@pytest.mark.parametrize("path", ["git", "git/base/a.yaml", "git/prod/m1.yaml"])
def test_an_incomplete_base_or_a_patch_gets_no_errors_about_its_fields(cli, path):
    write("git/base/a.yaml", cluster(hosts=None))
    write("git/base/kustomization.yaml", {"resources": ["a.yaml"]})
    write("git/prod/m1.yaml", PATCH)
    write("git/prod/kustomization.yaml", {"resources": ["../base"], "patches": [{"path": "m1.yaml"}]})
    done = cli("validate", "-f", path)
    assert done.code == 2
    assert "kubectl kustomize OVERLAY" in done.err
    assert "spec." not in done.err


def test_a_cluster_without_hosts_is_an_error_if_no_overlay_adds_them(cli):
    write("git/a.yaml", cluster(hosts=None), cluster("b", 2))
    write("git/kustomization.yaml", {"resources": ["a.yaml"]})
    assert "git/a.yaml: a: spec.hosts: is required" in cli("validate", "-f", "git").err


@pytest.mark.parametrize(("rollout", "warns"), [({}, False), ({"removalApproval": "Never"}, True), ({"approval": "Manual"}, False)])
def test_a_manifest_without_a_guard_against_large_removals_gets_a_warning(cli, rollout, warns):
    done = cli("validate", "-f", "-", stdin=yaml.safe_dump(cluster(rollout=rollout)))
    assert (done.code, done.out, "spec.rollout.removalApproval" in done.err) == (0, "a is valid: 5 hosts\n", warns)


# --- --previous ---
def test_a_large_removal_fails_unless_it_is_allowed(compare):
    done = compare([cluster()], [cluster(hosts=HOSTS[:1])])
    assert done.code == 2
    leaving = [f"a: host {host['name']} ({host['address']}) leaves" for host in HOSTS[1:]]
    assert done.out.splitlines() == [*leaving, "a: spec.hosts: resets 4 hosts (m2, m3, w1 and 1 more) after an approval"]
    assert "spec.hosts: 4 of 5 hosts would be drained and wiped" in done.err
    assert compare([cluster()], [cluster(hosts=HOSTS[:1])], "--allow-removals").code == 0


@pytest.mark.parametrize(
    ("entry", "says"), [({"name": "w9"}, "and joins again as w9"), ({"roles": ["control-plane"]}, "and joins again in another role")]
)
def test_one_host_that_leaves_by_its_name_or_role_is_listed_and_passes(compare, entry, says):
    done = compare([cluster()], [cluster(hosts=[*HOSTS[:4], HOSTS[4] | entry])])
    effects = f"a: spec.hosts: resets w2\na: spec.hosts: adds {entry.get('name', 'w2')}\n"
    assert (done.code, done.out) == (0, f"a is valid: 5 hosts\na: host w2 (10.0.1.12) leaves, {says}\n{effects}")


def test_another_order_and_a_new_cluster_are_no_change(compare):
    done = compare([cluster()], [cluster("b", 2), cluster(hosts=HOSTS[::-1])], "-o", "json")
    assert (done.code, json.loads(done.out)["changes"], done.err) == (0, [], "")


@pytest.mark.parametrize(("policy", "code"), [("Retain", 0), ("Reset", 2)])
def test_a_cluster_that_vanishes_fails_if_its_hosts_are_wiped(compare, policy, code):
    before = [cluster(), cluster("b", 2, deletionPolicy=policy)]
    done = compare(before, [cluster()])
    assert done.code == code
    assert f"b: vanishes with deletionPolicy {policy}" in done.out
    assert compare(before, [cluster()], "--allow-removals").code == 0


def test_no_option_allows_names_that_shift_to_other_machines(compare):
    done = compare([cluster()], [cluster(hosts=[*HOSTS[:3], {**HOSTS[4], "name": "w1"}])], "--allow-removals")
    assert (done.code, "w1 gets the address 10.0.1.12 of w2" in done.err) == (2, True)


def test_another_namespace_is_another_cluster_and_an_invalid_one_has_not_vanished(compare):
    before, after = (cluster() | {"metadata": {"name": "a", "namespace": namespace}} for namespace in ("test", "prod"))
    assert "test/a: vanishes" in compare([before], [after]).out
    assert "vanishes" not in compare([cluster()], [cluster(typo=1)]).out


def test_an_immutable_field_fails_whatever_is_allowed(compare):
    before, after = ([cluster(network={"podSubnet": subnet})] for subnet in ("10.244.0.0/16", "172.20.0.0/16"))
    done = compare(before, after, "--allow-removals", "--allow-rollback", "-o", "json")
    [change] = json.loads(done.out)["changes"]
    assert (done.code, change["type"], change["field"], change["refused"]) == (2, "ImmutableField", "spec.network.podSubnet", True)


@pytest.mark.parametrize(("version", "codes"), [("v1.37.1", (0, 0)), ("v1.34.1", (2, 0)), ("v1.31.1", (2, 0)), ("v1.30.9", (2, 2))])
def test_a_step_back_needs_consent_and_fails_if_no_rollback_reaches_that_far(compare, version, codes):
    done, allowed = (compare([cluster()], [cluster(version=version)], *options) for options in ((), ("--allow-rollback",)))
    assert (done.code, allowed.code) == codes
    assert f"a: image kubernetes changes from kubernetes:v1.34.3 to kubernetes:{version}" in done.out


@pytest.mark.parametrize(("runc", "is_listed"), [(None, True), ("1.5.9", True), ("v1.5.10", False), ("1.5.11", False)])
def test_a_removed_or_lowered_minimum_version_is_listed(compare, runc, is_listed):
    def asking_for(version):
        minimums = {"minimumVersions": {"runc": version}} if version else {}
        return [cluster(images=[{"name": "kubernetes", "ref": "kubernetes:v1.34.3", **minimums}])]

    done = compare(asking_for("1.5.10"), asking_for(runc))
    assert (done.code, "a: image kubernetes no longer asks for runc 1.5.10" in done.out) == (0, is_listed)


def test_an_invalid_former_revision_is_corrected_with_consent(compare):
    assert compare([cluster(typo=1)], [cluster()]).code == 2
    done = compare([cluster(typo=1)], [cluster()], "--allow-unknown")
    assert done.code == 0
    assert "warning: not compared, because --previous is invalid: spec.typo" in done.err


@pytest.mark.parametrize(
    "options", [("--previous", "missing.yaml"), ("--previous", "-"), ("--allow-removals",), ("--allow-unknown",)], ids=" ".join
)
def test_a_comparison_that_cannot_take_place_is_refused(cli, options):
    done = cli("validate", "-f", "-", *options, stdin=yaml.safe_dump(cluster()))
    assert (done.code, done.out) == (2, "")
    assert "--previous" in done.err


@pytest.mark.parametrize(("old", "new"), [({"namespace": "prod"}, {}), ({}, {"namespace": "prod"})], ids=["dropped", "added"])
def test_a_namespace_that_only_one_revision_names_hides_no_removal(compare, old, new):
    before = cluster() | {"metadata": {"name": "a", **old}}
    done = compare([before], [cluster(hosts=HOSTS[:1]) | {"metadata": {"name": "a", **new}}])
    assert done.code == 2
    assert "4 of 5 hosts would be drained and wiped" in done.err


def test_a_second_pod_network_is_refused_and_one_that_may_be_the_first_is_listed(compare):
    def having(*names):
        refs = {"kubernetes": "kubernetes:v1.34.3", "flannel": "flannel:v0.28.11", "cilium": newest_release("cilium")}
        return [cluster(images=[{"name": name, "ref": refs[name]} for name in ("kubernetes", *names)])]

    swapped = compare(having("flannel"), having("cilium"), "--allow-unknown")
    assert (swapped.code, "would be a second pod network" in swapped.err) == (2, True)
    assert compare(having("flannel"), having()).code == 0
    added = compare(having(), having("cilium"))
    assert (added.code, "refused if the cluster has had another one" in added.out) == (0, True)


@pytest.mark.parametrize("key", ["secret:hunter2", "secret=hunter2", "--secret:hunter2"])
@pytest.mark.parametrize("place", ["extraArgs", ""])
def test_no_error_repeats_a_value_that_is_glued_to_its_key(cli, key, place):
    write("a.yaml", cluster(kubeadm={"cluster": {"apiServer": {place: {key: None}} if place else {key: None}}}))
    done = cli("validate", "-f", "a.yaml")
    assert (done.code, "secret" in done.err, "hunter2" in done.err + done.out) == (2, True, False)


def test_gen_writes_a_valid_manifest_for_the_service_network_of_kubeadm(cli):
    manifest = cli("gen", "kubernetes:v1.34.3", "--masters", "10.0.0.11", "--service-subnet", "10.96.0.0/12").out
    assert yaml.safe_load(manifest)["spec"]["endpoint"] == {"vip": "10.203.97.2"}
    assert cli("validate", "-f", "-", stdin=manifest).code == 0
