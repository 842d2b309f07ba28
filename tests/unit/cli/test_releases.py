"""What a release offered or stored keeps working. The files in tests/golden/releases were written by that release."""

import base64
import json
import re
import shutil

import pytest
from public_interface import interface, key_paths

from labkit.manifests import ROOT
from sealcluster import api
from sealcluster.api.built_in import ADD_ONS, OPERATOR
from sealcluster.cli.input.manifests import read_manifests
from sealcluster.cli.state.records import Records
from sealcluster.core.paths import PROTECTION_MARK
from sealcluster.core.records.generation import Generation
from sealcluster.core.records.records_copy import RecordsCopy
from sealcluster.core.state import StateRecord
from sealcluster.kube.client import KubeClient
from sealcluster.kube.resources import SEALCLUSTERS, SECRETS
from simulator.release_records import folder_digest, reach_revision, recorded_images, restore_machine

from .test_pivot import is_ready, operate

GOLDEN = ROOT / "tests/golden/releases"
DIGESTS = {
    "0.1": "f14df5826c304187b2d2ffe820d157475f21f90be9b82bdd6d6c23eeae5ce34d",
    "c2999e60": "005b891039ba55d315a980fc6a2ef94266f56ac68ff2d8ca1fc6c92cdc24aa95",
    "0dbad1e2": "28481a55a7ef4b6b08532c179cfd6210653a6b7db472046c941b2161cac0d53c",
    "d2ce2c08": "0dd593c6d134325d1b8919cfbf08d5584322aa2cf20bb54f63f4c7d49d166613",
    "576c959d": "e87786fee7aed45de47ba3e48bc1daa4563062cc01e00df06cf7940f02cdc068",
    "cc3347f3": "656821912659a40b69a57516f6e0304a2b16ea2813210114c8b6293d5ba71a31",
    "99cd3660": "590a3f80bc9c1e4d42d480c2e32ab51dce4f58c052400f705ca731488c6aa1a4",
    "2e895b59": "a8ff44c60d23c784c4f6b9d755695d61b28ed228b88c7c5e184e1d61f5835931",
    "4d136e63": "272561ba5bc61f1fa3642e27b55f5489d643cca8f4d6f61c5469fcc4a1fb33e6",
    "1c82659a": "2464454b6f0e61c6d55dc03ebc4ac3b31f73ff474d3e9e7edaa6e4bc1cd0f963",
}
"""Never change one. If a release's file makes a test fail, users of that release have the same file."""
RELEASES = sorted(path.parent for path in GOLDEN.glob("*/cluster"))
NOTES = (ROOT / "CHANGELOG.md").read_text()
REMOVED = set(re.findall(r"`([^`]+)`", NOTES.split("\n## ")[1]))
"""The names that the changelog has for the next release."""

each_release = pytest.mark.parametrize("release", RELEASES, ids=lambda path: path.name)


def copy_state_directory(cli, source):
    """Git keeps no modes, so they are set as the release had them."""
    shutil.rmtree(cli.state, ignore_errors=True)
    shutil.copytree(source, cli.state)
    for path in cli.state.rglob("*"):
        path.chmod(0o700 if path.is_dir() else 0o600)


def running_cluster(cli, release):
    """Creates the release's cluster again, with its identity, and gives hosts and state directory the release's files."""
    hosts, directory = release / "cluster/hosts", release / "cluster/state-directory"
    machines = cli.machines("a", "b")
    cli.environment.images.images = recorded_images(hosts, cli.environment.images.images)
    copy_state_directory(cli, directory)
    record = StateRecord.loads((hosts / "state.json").read_text())
    (cli.state / "default/state.json").write_text(StateRecord(record.cluster_id, pki_created=True).dumps())
    created = cli("retry")
    assert created.code == 0, created.err
    cli.environment.run(reach_revision(record))
    for name, machine in machines.items():
        restore_machine(machine, hosts / "machines" / name)
        if not record.protects_hosts:  # this release has just written it
            machine.files.remove(PROTECTION_MARK)
    # The simulator's notation of a kubeconfig is no stored format, and differs between releases.
    kubeconfig = (cli.state / "default/kubeconfig").read_text()
    copy_state_directory(cli, directory)
    (cli.state / "default/kubeconfig").write_text(kubeconfig)
    return set(cli.environment.model.ledger.starts)


def catch_up(cli, record):
    """Gives the hosts what a later record has seen of them. Their files are from before the pivot, so they would count as reverted."""
    cli.environment.run(reach_revision(record))
    if record.data.shown_generation:
        cli.environment.model.machines["a"].generation = Generation.parse(record.generation)


def steps_since(cli, started):
    return {key[1] for key in cli.environment.model.ledger.starts if key not in started} - {"fence"}


def journal_of(release):
    return set((release / "cluster/hosts/machines/a/journal").read_text().split())


def test_no_file_of_a_release_was_edited():
    assert {path.name: folder_digest(path) for path in GOLDEN.iterdir() if path.is_dir()} == DIGESTS


def test_what_the_last_release_offered_exists_or_is_listed_as_removed():
    gone = set((ROOT / "tests/golden/interface.txt").read_text().splitlines()) - set(interface())
    assert sorted(line for line in gone if line.partition(" ")[2] not in REMOVED) == []
    doubled = {"field .status.nodes.masters", "field .status.lastFailure.hint"}
    assert [line for line in gone - doubled if line.startswith(("command", "option", "field", "metric", "alert"))] == []


def test_the_changelog_names_what_has_changed_for_an_unchanged_manifest():
    assert "is updated without a drain" in NOTES
    assert [name for name in (*ADD_ONS, OPERATOR) if f"`{name}`" not in NOTES] == [], "their short names no longer mean Docker Hub"


def test_a_mistyped_name_of_the_api_is_an_error():
    assert not hasattr(api, "SealClutser")


@pytest.mark.parametrize("path", sorted(GOLDEN.glob("*/manifests/*.yaml")), ids=lambda path: f"{path.parts[-3]}/{path.name}")
def test_the_manifests_of_a_release_are_accepted(path):
    assert read_manifests(path).cluster.spec.control_plane()


@pytest.mark.parametrize("roles", [["master", "control-plane"], ["master", "worker", "node"], ["node", "worker"], ["Master"]])
def test_two_spellings_are_not_two_roles(roles):
    with pytest.raises(ValueError, match="roles"):
        api.Host(name="a", address="10.0.0.1", roles=roles)


@each_release
def test_the_stored_failure_of_a_release_keeps_its_remedy(cli, release):
    copy_state_directory(cli, release / "failed/state-directory")
    failure = json.loads((cli.state / "default/evidence.json").read_text())["entries"][0]
    assert json.loads(cli("logs", "-o", "json").out)["failures"][0]["remedy"] == failure.get("remedy", failure.get("hint")) != ""


def test_a_stored_status_with_the_names_of_the_first_release_is_read_whole(cli):
    stored = json.loads((GOLDEN / "c2999e60/failed/output/status.json").read_text())["status"]
    copy_state_directory(cli, GOLDEN / "c2999e60/failed/state-directory")
    Records(cli.state, "default").store_status(api.SealClusterStatus())
    (cli.state / "default/status.json").write_text(json.dumps(stored))
    status = Records(cli.state, "default").status()
    assert (status.nodes.control_plane, status.last_failure.remedy) == ("0/1", stored["lastFailure"]["hint"])


def test_json_output_has_every_key_of_the_last_release_that_is_not_listed_as_removed(cli):
    release = GOLDEN / list(DIGESTS)[-1]
    cli.machines("a", "b")
    cli.environment.images.failing = 1_000_000
    copy_state_directory(cli, release / "failed/state-directory")
    for path in (release / "failed/output").iterdir():
        today = json.loads(cli(path.stem, "-o", "json").out)
        gone = key_paths(json.loads(path.read_text())) - key_paths(today)
        assert {f".{key}" for key in gone} - REMOVED == set(), path.stem


@each_release
def test_a_state_directory_opens_and_its_cluster_is_left_alone(cli, release):
    started = running_cluster(cli, release)
    assert cli("status", "--exit-code").code == 0
    assert cli("plan", "--exit-code").code == 0
    assert cli("exec", "-r", "master", "--", "true").out == cli("exec", "-r", "control-plane", "--", "true").out != ""
    assert "default-w1" in cli("exec", "-r", "node", "--", "true").out
    assert "nothing to do" in cli.run(nodes="10.0.0.12").err
    assert steps_since(cli, started) == {"safeguards"}, "only the timers are new, which restarts nothing"


def test_another_spelling_of_the_roles_changes_nothing(cli):
    started = running_cluster(cli, GOLDEN / "c2999e60")
    former = (cli.state / "default/cluster.yaml").read_text()
    current = former.replace("- master\n", "- control-plane\n").replace("- node\n", "- worker\n")
    assert former != current
    for text in (current, former):
        assert "nothing to do" in cli("apply", "-f", "-", stdin=text).err
    assert Records(cli.state, "default").last_applied().metadata.generation == 1
    assert steps_since(cli, started) == {"safeguards"}, "only the timers are new, which restarts nothing"


@each_release
def test_the_operator_takes_up_the_objects_of_a_release(cli, release):
    started = running_cluster(cli, release)
    client = KubeClient(cli.environment.kube)
    for entry in json.loads((release / "cluster/objects.json").read_text()):
        resource = {"secrets": SECRETS, "sealclusters": SEALCLUSTERS}[entry["plural"]]
        body = entry["object"]
        metadata = {key: body["metadata"][key] for key in ("name", "labels", "finalizers") if key in body["metadata"]}
        if metadata["name"] == "default-state":
            (text,) = map(base64.b64decode, body["data"].values())
            catch_up(cli, StateRecord.loads(text.decode()))
        cli.environment.run(client.create(resource, {**body, "metadata": metadata}, "clusters"))
        if "status" in body:
            # An API server drops what today's CRD lacks when it reads the object, as it does for this patch.
            patch = client.patch(resource, metadata["name"], {"status": body["status"]}, "clusters", subresource="status", dry_run=True)
            status = {"metadata": {"name": metadata["name"]}, "status": cli.environment.run(patch)["status"]}
            cli.environment.run(client.apply(resource, status, "clusters", subresource="status"))
            # Only a status of today's operator can be Ready for the next generation.
            cli.environment.run(client.patch(resource, metadata["name"], {"spec": {"deletionPolicy": "Reset"}}, "clusters"))
    status = operate(cli, lambda status: is_ready(status) and status["observedGeneration"] == 2, afterwards=60)  # the timers follow Ready
    assert status["nodes"]["controlPlane"] == "1/1"
    assert "masters" not in status["nodes"]
    assert steps_since(cli, started) == {"safeguards"}, "the timers get their new manager"


@pytest.mark.parametrize("backup", sorted(GOLDEN.glob("*/cluster/backup.age")), ids=lambda path: path.parts[-3])
def test_a_backup_of_a_release_brings_the_records_back(cli, backup):
    started = running_cluster(cli, backup.parents[1])
    signer = cli.folder / "signer.txt"
    signer.write_text(cli("snapshots", "--signing-key").out)
    shutil.rmtree(cli.state)
    command = ("recover", str(backup), "--identity", str(backup.with_suffix(".key")), "--yes")
    done = cli(*command, "--signed-by", str(signer))
    if backup.parts[-3] == "0dbad1e2":  # it signed no backups
        assert (done.code, "pass --unverified" in done.err) == (2, True), done.err
        done = cli(*command, "--unverified")
    assert done.code == 0, done.err
    assert "nothing to do" in cli("retry", "--password-file", str(cli.password)).err
    copies = {"safeguards"}
    if "keep-images" not in journal_of(backup.parents[1]):
        copies.add("keep-images")
    assert steps_since(cli, started) == copies, "the hosts get a copy of the recovered records, and with the retry one of the images"


def test_a_released_copy_of_the_records_opens_whole_and_needs_no_new_one():
    text = (ROOT / "tests/golden/formats/576c959d/records.json").read_text()
    copy = RecordsCopy.loads(text)
    assert {host.name for host in api.SealCluster.model_validate(copy.cluster).spec.hosts} == copy.state.inventory.keys()
    assert copy.dumps() == text
