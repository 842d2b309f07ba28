"""All hosts of a cluster get a new system, one after another. Each returns by the command that the status prints."""

import re
import shlex

import pytest

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]

MEMBERS, WORKERS = ["m1", "m2", "m3"], ["m4", "m5"]


def printed_command(here, name):
    def look():
        messages = "\n".join(each["message"] for each in here.get()["status"]["conditions"])
        return re.search(rf"join again: kubectl (annotate \S+ \S+ \S+={name}=\S+ -n \S+ --overwrite --field-manager=\w+)", messages)

    return shlex.split(here.told(f"the command for {name}", look, 400)[1])


def has_seen_credentials(machine):
    return bool(re.search(rb"Accepted |Failed password", machine.exec("journalctl -q -u ssh").stdout))


def write(here, name):
    """Write an annotation, and return its name once that is acknowledged. The kubeconfig may still point to the host that has just gone."""
    here.told(
        f"the write of {name}",
        lambda: here.cluster().kubectl(
            "annotate", "--overwrite", "--request-timeout=10s", "namespace", "default", f"{name}=yes", check=False
        ),
        180,
    )
    return name


def test_all_hosts_are_reinstalled_in_turn_and_no_acknowledged_write_is_lost(managed, fault):
    here = managed(5)
    lab = here.site.lab
    here.secret("known", known_hosts="".join(f"{each.address} {key}\n" for each in lab.machines.values() for key in each.host_keys))
    document = here.site.document(MEMBERS, WORKERS, rollout={"removalApproval": "Always"})
    document["spec"]["ssh"]["hostKeys"] = {"policy": "Strict", "knownHostsSecretRef": {"name": "known", "key": "known-hosts"}}
    here.apply(document)
    generation = here.ready(seconds=900)["metadata"]["generation"]
    written = []
    for name in (*MEMBERS, *WORKERS):
        machine = lab.machines[name]
        written.append(write(here, f"before-{name}"))
        fault.reinstall(lab, machine)
        command = printed_command(here, name)
        assert not has_seen_credentials(machine)
        here.kubectl(*command)
        written.append(write(here, f"without-{name}"))
        here.ready(seconds=900)
        assert has_seen_credentials(machine)
        assert here.cluster().get("node", name)["status"]["nodeInfo"]["machineID"] == machine.machine_id
    cluster = here.cluster()
    assert cluster.ready_nodes() == {*MEMBERS, *WORKERS}
    assert sorted(member["name"] for member in cluster.etcd_members(here.site, "m1")) == MEMBERS
    assert cluster.get("namespace", "default")["metadata"]["annotations"].keys() >= set(written)
    assert here.get()["metadata"]["generation"] == generation
