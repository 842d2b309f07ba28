"""kubectl seal: commands that read a management cluster."""

import asyncio
import json

import pytest
import yaml
from typer.testing import CliRunner

from sealcluster.cli.environment import selected_namespace
from sealcluster.cli.main import app
from sealcluster.cli.options import ManagementOptions
from sealcluster.core.errors import TerminalError
from sealcluster.rules.preflight.checks import Check
from sealcluster.status.preflight_report import dumps
from simulator.model.images import CNI, ROOTFS

pytestmark = pytest.mark.scenarios

STATUS = {
    "observedGeneration": 1,
    "phase": "Provisioning",
    "version": "v1.34.4",
    "conditions": [
        {
            "type": "Ready",
            "status": "False",
            "reason": "Provisioning",
            "message": "joining workers 0/1",
            "lastTransitionTime": "2026-01-31T12:00:00Z",
        },
        {"type": "Stalled", "status": "False", "reason": "AsExpected", "message": "", "lastTransitionTime": "2026-01-31T12:00:00Z"},
    ],
    "snapshots": [{"name": "default-m1/4812", "time": "2026-01-31T12:00:00Z", "size": 2 << 20, "version": "v1.34.4"}],
    "backups": [
        {
            "name": "s3://b/default/c1/5-4812-v1.34.4.age",
            "time": "2026-01-31T12:00:00Z",
            "size": 3 << 20,
            "revision": 4812,
            "version": "v1.34.4",
        }
    ],
    "hosts": [{"name": "default-m1", "state": "Ready", "nodeReady": True}],
    "plan": {"digest": "sha256:0", "total": 2, "steps": [{"host": "default-m1", "phase": "claim", "what": "claim: the machine is free"}]},
    "lastFailure": {
        "host": "default-m1",
        "phase": "join-workers",
        "step": "join",
        "exitCode": 1,
        "reason": "KubeadmJoinFailed",
        "message": "running kubeadm-join on default-m1: exit code 1",
        "output": "line one\nline two",
        "time": "2026-01-31T12:00:00Z",
    },
}


@pytest.fixture
def plane(cli):
    """A SealCluster `default` in namespace `clusters` with a status and a kubeconfig."""
    document = yaml.safe_load(cli("gen", ROOTFS, CNI, "--masters", "10.0.0.11").out)
    document["metadata"]["namespace"] = "clusters"
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "default-kubeconfig"}, "data": {"value": "a3ViZWNvbmZpZwo="}}

    async def create():
        server = cli.environment.kube
        path = f"{server.server}/apis/sealcluster.io/v1alpha1/namespaces/clusters/sealclusters"
        created = await server.request("POST", path, doing="creating", body=document)
        assert created.status == 201, created.body
        changed = await server.request(
            "PATCH", f"{path}/default/status", doing="writing status", content_type="application/merge-patch+json", body={"status": STATUS}
        )
        assert changed.status == 200, changed.body
        await server.request("POST", f"{server.server}/api/v1/namespaces/clusters/secrets", doing="creating", body=secret)

    cli.environment.loop.run_until_complete(create())
    cli.environment.kube.requests.clear()
    return cli


def test_status_shows_the_object(plane, golden):
    done = plane("status", "default", "-n", "clusters")
    assert done.code == 0
    golden("status-plane.txt", done.out)
    body = json.loads(plane("status", "-n", "clusters", "-o", "json").out)
    assert body["kind"] == "SealCluster"
    assert body["status"]["phase"] == "Provisioning"
    assert plane("status", "-n", "clusters", "--exit-code").code == 4
    assert {method for method, _ in plane.environment.kube.requests} == {"GET"}
    assert not plane.state.exists()


@pytest.mark.sampled
def test_plan_shows_the_plan_of_the_operator(plane):
    assert plane("plan", "-n", "clusters", "--exit-code").code == 4
    assert plane("plan", "-n", "clusters", "--exit-code", "-o", "json").code == 4
    assert plane("plan", "-n", "clusters").code == 0
    assert plane("plan", "-n", "clusters").out.splitlines() == [
        "plan for default: 2 steps",
        "  default-m1  claim  claim: the machine is free",
        "  … and 1 more",
    ]


@pytest.mark.sampled
def test_status_and_plan_show_what_the_operators_newer_recipe_mends(plane):
    server = plane.environment.kube
    path = f"{server.server}/apis/sealcluster.io/v1alpha1/namespaces/clusters/sealclusters/default/status"
    newer = [{"image": "kubernetes", "recipe": 9, "mends": ["a fault"]}]
    change = {"status": {"newerRecipes": newer, "plan": None}}
    plane.environment.loop.run_until_complete(
        server.request("PATCH", path, doing="writing status", content_type="application/merge-patch+json", body=change)
    )
    for command in ("status", "plan"):
        assert "recipe 9 of the image kubernetes fixes:\n  - a fault\n" in plane(command, "-n", "clusters").out
    done = plane("plan", "-n", "clusters", "--exit-code", "-o", "json")
    assert (done.code, json.loads(done.out)["newerRecipes"]) == (0, newer)


def test_plan_shows_the_operators_warnings_and_why_it_is_stalled(plane):
    server = plane.environment.kube
    path = f"{server.server}/apis/sealcluster.io/v1alpha1/namespaces/clusters/sealclusters/default/status"
    stalled = {"type": "Stalled", "status": "True", "reason": "UpgradeNotSupported", "message": "a flag"}
    status = {"conditions": [{**stalled, "lastTransitionTime": "2026-01-31T12:00:00Z"}], "warnings": ["an API"], "plan": None}
    plane.environment.loop.run_until_complete(
        server.request("PATCH", path, doing="writing status", content_type="application/merge-patch+json", body={"status": status})
    )
    assert plane("plan", "-n", "clusters").out == "plan for default: no step can run\nstalled: a flag\nwarning: an API\n"
    found = json.loads(plane("plan", "-n", "clusters", "-o", "json").out)
    assert (found["stalled"], found["warnings"]) == ("a flag", ["an API"])


@pytest.mark.sampled
def test_kubeconfig_comes_from_the_secret(plane):
    assert plane("kubeconfig", "default", "-n", "clusters").out == "kubeconfig\n"


@pytest.mark.sampled
def test_snapshots_are_read_and_requested_and_restored_by_annotations(plane):
    listed = plane("snapshots", "default", "-n", "clusters").out
    assert "default-m1/4812  2026-01-31T12:00:00Z  2.0 MiB  v1.34.4" in listed
    assert "s3://b/default/c1/5-4812-v1.34.4.age  2026-01-31T12:00:00Z  3.0 MiB  v1.34.4     4812" in listed
    assert "asked the operator to take snapshots of clusters/default" in plane("snapshots", "--take", "-n", "clusters").err
    asked = plane("restore", "-n", "clusters", "--snapshot", "default-m1/4812", "--yes")
    assert "asked the operator to restore clusters/default from default-m1/4812" in asked.err
    annotations = json.loads(plane("status", "default", "-n", "clusters", "-o", "json").out)["metadata"]["annotations"]
    assert annotations["sealcluster.io/restore"].startswith("default-m1/4812@")
    assert annotations["sealcluster.io/snapshot"]
    assert "there is no snapshot" in plane("restore", "-n", "clusters", "--snapshot", "default-m1/4811", "--yes").err


@pytest.mark.parametrize(
    ("words", "annotation"),
    [
        (["restore", "--snapshot", "default-m1/4812", "--yes"], "sealcluster.io/restore"),
        (["rotate-encryption-key"], "sealcluster.io/rotate-encryption-key"),
    ],
)
def test_a_request_that_the_operator_has_not_finished_is_not_made_anew(plane, words, annotation):
    def requested():
        assert plane(*words, "-n", "clusters").code == 0
        plane.environment.loop.run_until_complete(asyncio.sleep(60))
        return json.loads(plane("status", "default", "-n", "clusters", "-o", "json").out)["metadata"]["annotations"][annotation]

    first = requested()
    assert requested() != first  # the operator has nothing left to do for the first one
    server = plane.environment.kube
    path = f"{server.server}/apis/sealcluster.io/v1alpha1/namespaces/clusters/sealclusters/default/status"
    change = {"status": {"requests": [{"annotation": annotation, "value": first, "state": "Running"}]}}
    plane.environment.loop.run_until_complete(
        server.request("PATCH", path, doing="writing status", content_type="application/merge-patch+json", body=change)
    )
    assert requested() == requested() == first


def test_retry_acknowledges_the_data_of_a_host(plane):
    assert plane("retry", "default", "-n", "clusters", "--acknowledge-data", "w1").code == 0
    body = json.loads(plane("status", "-n", "clusters", "-o", "json").out)
    assert body["metadata"]["annotations"]["sealcluster.io/acknowledge-data"] == "w1"


def test_retry_annotates_the_object(plane):
    done = plane("retry", "default", "-n", "clusters", "--context", "mine")
    assert done.code == 0
    assert set(plane.environment.planes) == {(None, "mine")}
    body = json.loads(plane("status", "-n", "clusters", "-o", "json").out)
    assert body["metadata"]["annotations"]["sealcluster.io/retry"].startswith("2027-01-15T08:00:0")


@pytest.mark.parametrize(
    "words", [["retry"], ["restore", "--snapshot", "default-m1/4812", "--yes"], ["rotate-encryption-key"], ["rotate-authorities"]]
)
@pytest.mark.sampled
def test_commands_acknowledge_a_lost_host_and_refuse_what_has_no_effect(plane, words):
    server = plane.environment.kube
    path = f"{server.server}/apis/sealcluster.io/v1alpha1/namespaces/clusters/sealclusters/default/status"
    gone = {"name": "w1", "state": "Failed", "reason": "LostHostNeedsAcknowledgement", "machineID": "abc"}
    change = {"status": {"hosts": [*STATUS["hosts"], gone]}}
    plane.environment.loop.run_until_complete(
        server.request("PATCH", path, doing="writing status", content_type="application/merge-patch+json", body=change)
    )
    stays = [] if "restore" in words else [("default-m1=x", "default-m1 is still in spec.hosts")]
    for value, says in (("w1=xyz", "use w1=abc"), *stays):
        refused = plane(*words, "default", "-n", "clusters", "--acknowledge-lost", value)
        assert (refused.code, says in refused.err) == (2, True)
    assert plane(*words, "default", "-n", "clusters", "--acknowledge-lost", "w1=abc").code == 0
    body = json.loads(plane("status", "-n", "clusters", "-o", "json").out)
    assert body["metadata"]["annotations"]["sealcluster.io/acknowledge-lost"] == "w1=abc"


def test_kubectl_seal_uses_the_management_cluster_without_local_records(plane, tmp_path):
    kubeconfig = tmp_path / ".kube/config"
    kubeconfig.parent.mkdir()
    kubeconfig.write_text("current-context: a\ncontexts: [{name: a, context: {namespace: clusters}}]\n")
    assert "Provisioning" in plane("status", "default", program="kubectl-seal", env={"KUBECONFIG": str(kubeconfig)}).out
    assert plane("status", "default").code == 2


@pytest.mark.parametrize(("words", "says"), [(["other"], "SealCluster clusters/other: it does not exist"), ([], "there are none")])
def test_a_missing_object_is_reported(plane, words, says):
    done = plane("status", *words, "-n", "clusters" if words else "empty")
    assert done.code == 2
    assert says in done.err


def test_an_unreachable_management_cluster_is_reported(plane):
    plane.environment.kube.down = True
    done = plane("status", "-n", "clusters")
    assert done.code == 1
    assert "no answer" in done.err


@pytest.mark.sampled
def test_the_default_namespace_comes_from_the_context(tmp_path):
    file = tmp_path / "config"
    file.write_text("current-context: a\ncontexts:\n- {name: a, context: {namespace: x}}\n- {name: b, context: {}}\n")
    assert selected_namespace(ManagementOptions(kubeconfig=file)) == "x"
    assert selected_namespace(ManagementOptions(kubeconfig=file, context="b")) == "default"
    assert selected_namespace(ManagementOptions(kubeconfig=tmp_path / "none")) == "default"
    for broken in (b"a: [", b"\xff"):
        file.write_bytes(broken)
        with pytest.raises(TerminalError, match=r"reading the kubeconfig .*: line 1(: invalid YAML| is not UTF-8 text)"):
            selected_namespace(ManagementOptions(kubeconfig=file))


@pytest.mark.sampled
def test_watch_ends_when_the_object_is_deleted(plane):
    async def change(phase):
        server = plane.environment.kube
        path = f"{server.server}/apis/sealcluster.io/v1alpha1/namespaces/clusters/sealclusters/default"
        if phase is None:
            server.down = False
            await server.request("DELETE", path, doing="deleting")
        elif phase == "down":
            server.down = True
        else:
            merge = "application/merge-patch+json"
            await server.request("PATCH", f"{path}/status", doing="writing", content_type=merge, body={"status": {"phase": phase}})

    async def scenario():
        for phase in ("Updating", "down", None):
            await asyncio.sleep(40)
            await change(phase)

    async def soon():
        return plane.environment.loop.create_task(scenario())

    task = plane.environment.loop.run_until_complete(soon())
    done = plane("status", "default", "-n", "clusters", "-w", "--exit-code")
    plane.environment.loop.run_until_complete(task)
    assert done.code == 4
    heads = [line.split()[1] for line in done.out.splitlines() if line.startswith("default  ")]
    assert heads[0] == "Provisioning"
    assert set(heads[1:]) == {"Updating"}
    told = ("no answer from https://fake.invalid", "showing the last known status", "the SealCluster was deleted")
    places = [done.out.find(words) for words in told]
    assert -1 not in places
    assert places == sorted(places)
    # while it is silent and once it is gone it is shown as before; a look that falls between the server's return and the deletion shows it once more
    assert heads.count("Updating") in (3, 4)


@pytest.mark.parametrize("environment", [{}, {"KUBECONFIG": "/nowhere/a:/nowhere/b"}])
@pytest.mark.sampled
def test_a_missing_kubeconfig_is_reported_with_all_paths(tmp_path, environment):
    result = CliRunner().invoke(app, ["status", "-n", "clusters"], env={"KUBECONFIG": "", "HOME": str(tmp_path), **environment})
    looked = "/nowhere/a or /nowhere/b" if environment else str(tmp_path / ".kube/config")
    assert result.exit_code == 2
    assert f"there is no kubeconfig {looked}\n  remedy: pass --kubeconfig FILE" in result.stderr


@pytest.mark.sampled
def test_preflight_shows_the_operators_report_without_connecting_to_a_host(plane):
    missing = plane("preflight", "default", "-n", "clusters")
    assert (missing.code, "wait until the operator has checked the hosts" in missing.err) == (3, True)
    checks = [
        Check("default-m1", "cpu", ok=False, message="1 CPUs, 2 needed", value="1", limit="2"),
        Check("default-m1", "arch", ok=True, message=""),
    ]
    body = {"metadata": {"name": "default-preflight"}, "stringData": {"preflight.json": dumps(checks, 1_800_000_000.0)}}
    server = plane.environment.kube
    path = f"{server.server}/api/v1/namespaces/clusters/secrets"
    plane.environment.loop.run_until_complete(server.request("POST", path, doing="creating", body=body))
    page = plane.folder / "report.html"
    done = plane("preflight", "default", "-n", "clusters", "--html", str(page))
    assert (done.code, "FAILED: default-m1: 1 CPUs, 2 needed" in done.out) == (3, True)
    assert "Checked on 2027-01-15 at 08:00 UTC" in page.read_text()
    assert not (plane.state / "default").exists()


def test_remedies_for_an_operator_name_its_settings_and_no_flag(plane):
    remedy = "name a mirror in the operator's setting SEALCLUSTER_MIRROR, or correct spec.ssh.user"
    server = plane.environment.kube
    path = f"{server.server}/apis/sealcluster.io/v1alpha1/namespaces/clusters/sealclusters/default/status"
    body = {"status": {"lastFailure": {**STATUS["lastFailure"], "remedy": remedy}}}
    plane.environment.run(server.request("PATCH", path, doing="writing status", content_type="application/merge-patch+json", body=body))
    for command in ("status", "logs"):
        assert f"  remedy: {remedy}\n" in plane(command, "-n", "clusters").out
