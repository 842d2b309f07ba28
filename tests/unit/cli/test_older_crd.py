"""A newer command line with the CRD of an older operator, which drops the fields that it does not know."""

import pytest
import yaml

from sealcluster.cli.input import own_operator
from sealcluster.cli.self_managed import changes
from simulator.fake_kube import StatusError
from simulator.model.images import CNI, ROOTFS

from .own_cluster import OwnCluster, operator_image
from .test_pivot import PIVOT, objects
from .test_recover import backup, recover  # noqa: F401 - pytest finds the fixture here

pytestmark = pytest.mark.scenarios

GUARD = {"removalApproval": "Always"}


def fields(cli, name):
    """Returns the fields that the installed CRD has below this one of the spec."""
    schema = cli.environment.kube.store.kinds["sealclusters"].schema["properties"]["spec"]["properties"][name]
    return schema.get("items", schema)["properties"]


def apply(cli, rollout, *options):
    manifest = yaml.safe_load(cli("gen", ROOTFS, CNI, "--masters", "10.0.0.11", *options).out)
    manifest["spec"]["rollout"] = rollout
    return cli("apply", "-f", "-", "--password-file", str(cli.password), stdin=yaml.safe_dump(manifest))


@pytest.fixture
def own(cli, monkeypatch):
    """A self-managed cluster whose CRD lacks a field, and another that has a default. `newer` has those."""
    monkeypatch.setenv("SEALCLUSTER_MIRROR", "https://mirror.invalid")  # the model asks none
    cluster = OwnCluster(cli)
    cli.machines("a")
    cluster.newer = {name: fields(cli, "rollout").pop(name) for name in ("removalApproval", "reboot")}
    assert apply(cli, {}, "--self-managed").code == 0
    yield cluster
    cluster.end()


def test_a_pivot_writes_nothing_until_the_spec_fits_the_crd(cli):
    cli.machines("a")
    assert apply(cli, GUARD).code == 0
    del fields(cli, "rollout")["removalApproval"]
    state = (cli.state / "default/state.json").read_text()
    for done in (cli(*PIVOT, "--dry-run"), cli(*PIVOT)):
        assert (done.code, "would drop spec.rollout.removalApproval" in done.err) == (2, True)
    assert (cli.environment.kube.store.objects, (cli.state / "default/state.json").read_text()) == ({}, state)
    assert apply(cli, {}).code == 0
    assert cli(*PIVOT).code == 0


@pytest.mark.parametrize(("status", "reason", "passes"), [(403, "Forbidden", True), (404, "NotFound", True), (422, "Invalid", False)])
@pytest.mark.sampled
def test_only_the_dry_run_of_a_pivot_does_without_the_namespace_and_the_right_to_create(cli, monkeypatch, status, reason, passes):
    def refuse(*_):
        raise StatusError(status, reason, 'namespaces "clusters" not found' if status == 404 else reason)

    cli.machines("a")
    assert cli.run().code == 0
    monkeypatch.setattr(type(cli.environment.kube.store), "create", refuse)
    done = cli(*PIVOT, "--dry-run")
    assert (done.code == 0, "the CRD could not be checked" in done.err) == (passes, passes), done.err
    state = (cli.state / "default/state.json").read_text()
    assert cli(*PIVOT).code != 0
    assert (cli.state / "default/state.json").read_text() == state


def test_a_recovery_writes_nothing_if_the_crd_drops_a_field(cli, backup):  # noqa: F811 - the fixture
    del fields(cli, "ssh")["credentialsSecretRef"]
    done = recover(cli, backup, "--yes", "-n", "clusters")
    assert (done.code, "would drop spec.ssh.credentialsSecretRef" in done.err, objects(cli)) == (2, True, {})


@pytest.mark.parametrize("supplies", [False, True])
def test_a_change_is_refused_before_its_secrets_and_images_are_written(cli, own, monkeypatch, supplies):
    monkeypatch.setattr(changes, "needs_supply", lambda *_: supplies)
    monkeypatch.setattr(changes.Engine, "supply", lambda _: pytest.fail("images were put on the hosts"))
    before = own.body["spec"], own.local_spec(), own.secret("default-ssh", "password")
    cli.password.write_text("another")
    done = apply(cli, GUARD | {"approval": "Manual"}, "--self-managed")
    assert (done.code, "would drop spec.rollout.removalApproval\n" in done.err) == (2, True), done.err
    assert (own.body["spec"], own.local_spec(), own.secret("default-ssh", "password")) == before


def test_a_change_without_a_new_field_reaches_the_older_operator(cli, own):
    assert apply(cli, {"approval": "Manual"}, "--self-managed").code == 0
    assert own.body["spec"]["rollout"]["approval"] == "Manual"


@pytest.mark.parametrize("rollout", [{}, GUARD])
def test_the_operator_is_updated_also_together_with_a_new_field(cli, own, monkeypatch, rollout):
    cli.environment.images.add(operator_image("sealcluster:v99.0.0"))
    monkeypatch.setattr(own_operator, "own_version", lambda: "99.0.0")
    jobs = len(own.model.ledger.starts)
    request = own.kube.request

    def request_after_update(*arguments, **options):
        if len(own.model.ledger.starts) > jobs:  # the model's chart has no CRD, so the first job stands for its installation
            fields(cli, "rollout").update(own.newer)
        return request(*arguments, **options)

    monkeypatch.setattr(own.kube, "request", request_after_update)
    done = apply(cli, rollout, "--self-managed")
    assert done.code == 0, done.err
    assert own.body["spec"]["images"][2]["ref"] == "sealcluster:v99.0.0"
    assert own.body["spec"]["rollout"].get("removalApproval") == rollout.get("removalApproval")
