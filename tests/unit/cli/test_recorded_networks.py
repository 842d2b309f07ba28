"""A manifest without networks means those of the cluster, on every path. The cluster is one of 0.5.0, which had other defaults."""

import base64
import json
import shutil
from dataclasses import replace

import pytest
import yaml

from sealcluster.api.network import SEALOS_SUBNETS
from sealcluster.cli.state.records import Records
from sealcluster.core.paths import RECORDS_COPY
from sealcluster.core.state import StateRecord
from sealcluster.engine.records.state_store import with_recorded_subnets
from sealcluster.kube.client import KubeClient
from sealcluster.kube.resources import SEALCLUSTERS, SECRETS
from simulator import specs

from .test_lost_records import lose_records, record, recover
from .test_pivot import is_ready, operate
from .test_releases import GOLDEN, catch_up, running_cluster, steps_since

RELEASE = GOLDEN / "1c82659a"
STORED = StateRecord.loads((RELEASE / "cluster/hosts/state.json").read_text())
NEW = {"podSubnet": "10.72.0.0/13", "serviceSubnet": "10.96.0.0/16"}
_NOT_INITIALISED = replace(STORED.init, etcd_cluster_id="")

RECORDS = {
    "no host was touched": (StateRecord.loads((RELEASE / "failed/state-directory/default/state.json").read_text()), NEW),
    "the creation is unfinished": (replace(STORED, init=_NOT_INITIALISED, made_from={}), SEALOS_SUBNETS),
    "the cluster runs": (STORED, SEALOS_SUBNETS),
    "an early release has recorded nothing": (replace(STORED, made_from={}, accepted={}), SEALOS_SUBNETS),
    "a rebuild has no hosts yet": (
        replace(STORED, init=_NOT_INITIALISED, rebuild="backup", inventory={}, made_from={"spec.network.podSubnet": "10.244.0.0/16"}),
        SEALOS_SUBNETS | {"podSubnet": "10.244.0.0/16"},
    ),
}


@pytest.mark.parametrize(("state", "networks"), RECORDS.values(), ids=RECORDS)
def test_the_records_decide_from_the_first_host_on(state, networks):
    assert with_recorded_subnets(specs.spec(), state).network.given_subnets == networks


def manifest(cli, **network):
    """Returns the applied manifest with only these fields in spec.network."""
    document = yaml.safe_load((cli.state / "default/cluster.yaml").read_text())
    return yaml.safe_dump({**document, "spec": {**document["spec"], "network": network}})


def shown(cli):
    return json.loads(cli("status", "-o", "json").out)["status"]["network"]


def test_a_new_cluster_gets_the_defaults_and_shows_them(cli):
    cli.machines("a")
    assert cli.run().code == 0
    assert shown(cli) == cli.environment.model.kube_of(record(cli).cluster_id).networks == NEW


def test_the_command_line_sees_no_edit_and_names_the_recorded_network(cli):
    started = running_cluster(cli, RELEASE)
    bare = manifest(cli)
    assert cli("plan", "-f", "-", "--exit-code", stdin=bare).code == 0
    for text in (bare, manifest(cli, **SEALOS_SUBNETS)):
        assert "nothing to do" in cli("apply", "-f", "-", stdin=text).err
    assert (Records(cli.state, "default").last_applied().metadata.generation, shown(cli)) == (1, SEALOS_SUBNETS)

    assert "cannot be changed from 100.64.0.0/10 to 10.72.0.0/13" in cli("apply", "-f", "-", stdin=manifest(cli, **NEW)).err
    inside = cli("apply", "-f", "-", stdin=bare.replace("10.0.0.12", "100.64.0.12"))
    assert (inside.code, "lies inside spec.network.podSubnet" in inside.err) == (2, True), inside.err

    assert cli("delete", "--retain", "--yes").code == 0
    again = cli("apply", "-f", "-", "--password-file", str(cli.password), stdin=bare)
    assert (again.code, record(cli).accepted) == (0, STORED.accepted), again.err
    assert steps_since(cli, started) == {"safeguards"}, "only the timers are new, which restarts nothing"


def test_the_operator_takes_up_retained_records_with_a_new_object_without_networks(cli):
    started = running_cluster(cli, RELEASE)
    client = KubeClient(cli.environment.kube)
    for entry in json.loads((RELEASE / "cluster/objects.json").read_text()):
        body = {key: value for key, value in entry["object"].items() if key != "status"}
        body["metadata"] = {key: body["metadata"][key] for key in ("name", "labels") if key in body["metadata"]}
        if body["metadata"]["name"] == "default-state":
            (text,) = map(base64.b64decode, body["data"].values())
            catch_up(cli, StateRecord.loads(text.decode()))
        if entry["plural"] == "sealclusters":
            del body["spec"]["network"]
        cli.environment.run(client.create(SEALCLUSTERS if "spec" in body else SECRETS, body, "clusters"))
    assert operate(cli, is_ready)["network"] == SEALOS_SUBNETS
    assert steps_since(cli, started) == {"safeguards"}, "the hosts are from before the pivot, so their copy of the records is removed"


def test_records_that_are_rebuilt_from_the_hosts_have_the_networks_of_these(cli, tmp_path):
    running_cluster(cli, RELEASE)
    file = tmp_path / "bare.yaml"
    file.write_text(manifest(cli))
    lose_records(cli)
    machine = cli.environment.model.machines["a"]
    machine.files.remove(RECORDS_COPY)
    done = recover(cli, "-f", str(file))
    assert (done.code, shown(cli), record(cli).made_from) == (0, SEALOS_SUBNETS, STORED.made_from), done.err

    shutil.rmtree(cli.state)
    machine.files.remove(RECORDS_COPY)
    path = "/etc/kubernetes/manifests/kube-controller-manager.yaml"
    machine.files.force(path, machine.files.read(path).replace(b"--cluster-cidr", b"--other"))
    assert "set spec.network.podSubnet in the manifest" in recover(cli, "-f", str(file)).err


@pytest.mark.parametrize(("before", "after"), [({}, SEALOS_SUBNETS), (SEALOS_SUBNETS, {})], ids=["written out", "left out"])
def test_validate_cannot_know_an_absent_network(cli, tmp_path, before, after):
    document = next(yaml.safe_load_all((RELEASE / "manifests/minimal.yaml").read_text()))
    document["spec"]["hosts"][0]["address"] = "10.72.0.1"
    document["spec"]["kubeadm"] = {"cluster": {"controllerManager": {"extraArgs": {"cluster-cidr": "100.64.0.0/10"}}}}
    for name, network in (("before", before), ("after", after)):
        (tmp_path / name).write_text(yaml.safe_dump({**document, "spec": {**document["spec"], "network": network}}))
    done = cli("validate", "-f", str(tmp_path / "after"), "--previous", str(tmp_path / "before"))
    assert (done.code, "Subnet" in done.err) == (0, False), done.err
