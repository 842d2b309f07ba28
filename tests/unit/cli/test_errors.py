"""Errors: invalid requests are refused before anything changes, and every error has a message and an exit code."""

import json
import os
import stat

import pytest
import yaml

from sealcluster.cli.state import cluster_lock
from sealcluster.core.state import StateRecord
from simulator.model.images import CNI, ROOTFS


@pytest.fixture
def manifest(cli):
    return yaml.safe_load(cli("gen", ROOTFS, CNI, "--masters", "10.0.0.11").out)


@pytest.fixture
def apply(cli):
    def apply(*documents, **more):
        file = cli.folder / "cluster.yaml"
        file.write_text(yaml.safe_dump_all(documents))
        return cli("apply", "-f", str(file), "--password-file", str(cli.password), **more)

    return apply


def test_every_invalid_field_is_reported(apply, manifest, cli):
    manifest["spec"]["hosts"][0]["address"] = "10.0.0"
    manifest["spec"]["endpont"] = {}
    done = apply(manifest)
    assert done.code == 2
    lines = done.err.splitlines()
    assert any(line.startswith("sealcluster: spec.hosts[0].address: must be an IPv4 address") for line in lines)
    assert any(line.startswith("sealcluster: spec.endpont: is not a field") for line in lines)
    assert "Traceback" not in done.err
    assert not cli.state.exists()


def test_rules_between_fields_are_checked_too(apply, manifest):
    manifest["spec"]["hosts"].append({"name": "w1", "address": "10.0.0.11", "roles": ["worker"]})
    done = apply(manifest)
    assert (done.code, done.err) == (
        2,
        "sealcluster: spec.hosts[1].address: 10.0.0.11 of host w1 is also the address of host default-m1: give each host its own\n",
    )


def test_immutable_fields_of_a_running_cluster_cannot_be_changed(cli, apply, manifest):
    cli.machines("a")
    assert apply(manifest).code == 0
    before = (cli.state / "default/cluster.yaml").read_text()
    calls = dict(cli.environment.model.ledger.calls)
    manifest["spec"]["network"] = {"podSubnet": "10.128.0.0/16"}
    done = apply(manifest)
    assert done.code == 2
    assert done.err.startswith("sealcluster: spec.network.podSubnet: cannot be changed from 10.72.0.0/13 to 10.128.0.0/16")
    assert (cli.state / "default/cluster.yaml").read_text() == before
    assert dict(cli.environment.model.ledger.calls) == calls


def test_every_field_can_be_changed_before_the_cluster_exists(cli, apply, manifest):
    machines = cli.machines("a")
    machines["a"].hardware.routes = ("10.72.5.0/24",)
    blocked = apply(manifest)
    assert blocked.code == 3
    assert "choose another spec.network.podSubnet" in blocked.err
    assert machines["a"].owner is None
    manifest["spec"]["network"] = {"podSubnet": "10.128.0.0/16"}
    assert apply(manifest).code == 0


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("", "it contains no SealClusters, expected one"),
        ("a: [", "line 1: invalid YAML"),
        ("kind: Pod", "document 1 is a Pod\n  remedy: leave in the file only a SealCluster, Secrets and ConfigMaps"),
        ("- a", "document 1 has no kind"),
        ("kind: Cluster", "convert it first: sealcluster convert -f"),
        ("kind: Secret\nmetadata: {name: x}\ndata: {password: s3cret!}", "Secret x in"),
    ],
)
def test_a_file_with_other_content_is_refused(cli, text, says):
    file = cli.folder / "x.yaml"
    file.write_text(text)
    done = cli("apply", "-f", str(file))
    assert done.code == 2
    assert says in done.err
    assert "s3cret" not in done.err


def test_a_missing_file_is_reported(cli):
    done = cli("apply", "-f", str(cli.folder / "none.yaml"))
    assert (done.code, done.err) == (2, f"sealcluster: reading {cli.folder}/none.yaml: No such file or directory\n")


def test_a_wrong_password_stops_the_command_with_a_remedy(cli):
    cli.machines("a")
    cli.password.write_text("wrong")
    done = cli.run()
    assert done.code == 3
    assert "as root: permission denied (password offered)\n  remedy: check the login name" in done.err
    cli.password.write_text("secret")
    assert cli.run().code == 0


def test_missing_credentials_are_reported_with_the_options_for_them(cli):
    cli.machines("a")
    done = cli("run", ROOTFS, CNI, "--masters", "10.0.0.11")
    assert done.code == 3
    assert "there is neither a key nor a password\n  remedy: pass --key FILE, --password-file FILE or --ask-password" in done.err


def test_a_paused_cluster_ends_the_command(cli, apply, manifest):
    cli.machines("a")
    manifest["spec"]["paused"] = True
    done = apply(manifest)
    assert done.code == 3
    assert "stopped: the cluster is paused" in done.err


def test_only_one_command_at_a_time_changes_a_cluster(cli):
    cli.machines("a")
    with cluster_lock.hold(cli.state / "default", "apply"):
        done = cli.run()
        assert done.code == 1
        assert f"`sealcluster apply` (process {os.getpid()}, since " in done.err
        assert "is already changing it" in done.err
    assert cli.run().code == 0
    with cluster_lock.hold(cli.state / "default", "apply"):
        assert "`sealcluster apply` (process" in cli("status").out


def test_an_unexpected_error_is_reported_as_a_bug_with_the_log_file(cli, monkeypatch):
    monkeypatch.setattr(cli.environment, "run", lambda work: (work.close(), 1 / 0))
    done = cli.run()
    log = cli.state / ".log"
    assert (done.code, done.err) == (
        70,
        f"sealcluster: internal error: ZeroDivisionError: division by zero\n  remedy: report this bug with the traceback in {log}\n",
    )
    assert "Traceback" in log.read_text()
    assert stat.S_IMODE(log.stat().st_mode) == 0o600


def test_the_log_does_not_appear_in_the_progress(cli):
    cli.machines("a")
    log = cli.folder / "elsewhere.log"
    done = cli.run("--log-file", str(log))
    assert "WARNING" not in done.err
    assert "INFO" not in done.err
    assert "phase=claim" in log.read_text()


def test_verbose_shows_the_log(cli):
    cli.machines("a")
    assert "phase=claim" in cli.run("-v").err


def test_no_secret_is_printed_logged_or_world_readable(cli):
    cli.machines("a")
    cli.password.write_text("c4nary-pa55word\n")
    cli.environment.model.machine("a").login.password = "c4nary-pa55word"
    done = [cli.run("-vv"), cli("status"), cli("status", "-o", "yaml"), cli("plan", "-o", "json"), cli("gen", ROOTFS)]
    assert all("c4nary" not in d.out + d.err for d in done)
    holders = [p for p in cli.state.rglob("*") if p.is_file() and b"c4nary" in p.read_bytes()]
    assert holders == [cli.state / "default/secrets/cli.json"]
    open_to_others = [p for p in cli.state.rglob("*") if stat.S_IMODE(p.stat().st_mode) & 0o077]
    assert open_to_others == []


@pytest.mark.parametrize("name", ["../x", ".hidden", "a/b"])
def test_a_name_cannot_leave_the_directory(cli, name):
    done = cli("status", name)
    assert done.code == 2
    assert "is not a valid name" in done.err


def test_wrong_usage_is_explained(cli):
    done = cli("run")
    assert done.code == 2
    assert "--masters" in done.err


def test_immutable_fields_stay_immutable_after_delete_retain(cli, apply, manifest):
    cli.machines("a")
    assert apply(manifest).code == 0
    assert cli("delete", "--retain", "--yes").code == 0
    manifest["spec"]["network"] = {"podSubnet": "10.128.0.0/16"}
    done = apply(manifest)
    assert done.code == 2
    assert done.err.startswith("sealcluster: spec.network.podSubnet: cannot be changed from 10.72.0.0/13 to 10.128.0.0/16")
    manifest["spec"].pop("network")
    assert apply(manifest).code == 0


def test_a_state_record_without_made_from_is_completed(cli, apply, manifest):
    cli.machines("a")
    assert apply(manifest).code == 0
    path = cli.state / "default/state.json"
    record = json.loads(path.read_text())
    made = record.pop("made_from")
    path.write_text(json.dumps(record))
    manifest["spec"]["kubeadm"] = {"init": {"nodeRegistration": {"ignorePreflightErrors": ["Mem"]}}}
    done = apply(manifest)
    assert (done.code, "spec.kubeadm.init: cannot be changed" in done.err) == (2, True)
    assert StateRecord.loads(path.read_text()).made_from == made


def test_a_change_during_kubeadm_init_is_reported_as_immutable(cli, apply, manifest):
    cli.machines("a")
    model, seconds = cli.environment.model, 40.0
    while not any(step == "kubeadm-init" for _, step, _, _ in model.ledger.starts):
        cli.environment.interrupt_after = seconds
        assert apply(manifest).code == 130
    asked = yaml.safe_load(yaml.safe_dump(manifest))
    asked["spec"]["kubeadm"] = {"init": {"nodeRegistration": {"ignorePreflightErrors": ["Mem"]}}}
    done = apply(asked)
    assert (done.code, "spec.kubeadm.init: cannot be changed" in done.err) == (3, True)
    assert apply(asked).code == 2
    assert apply(manifest).code == 0


def test_every_output_uses_the_word_remedy(cli):
    machines = cli.machines("a", "b")
    machines["a"].hardware.cpus = 1
    file = cli.folder / "cluster.yaml"
    file.write_text(cli("gen", ROOTFS, CNI, "--masters", "10.0.0.11").out)
    manifest = ("-f", str(file), "--password-file", str(cli.password))
    remedy = "give the machine more CPUs"
    checks = json.loads(cli("preflight", *manifest, "-o", "json").out)["checks"]
    assert [check["remedy"] for check in checks if check["blocks"]] == [remedy]
    problems = json.loads(cli("plan", *manifest, "-o", "json").out)["problems"]
    assert [problem["remedy"] for problem in problems] == [remedy]
    outputs = [cli(*words) for words in (("preflight", *manifest), ("plan", *manifest), ("apply", *manifest), ("status",), ("logs",))]
    assert [done for done in outputs if f"  remedy: {remedy}" not in done.out + done.err] == []
    assert [done for done in outputs if "hint" in done.out + done.err] == []


def test_an_invalid_option_is_refused_before_anything_is_stored(cli):
    for option, value in (("--timeout", "soon"), ("--acknowledge-lost", "m1")):
        assert cli.run(option, value).code == 2
    assert not (cli.state / "default").exists()
