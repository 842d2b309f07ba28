"""One cluster with unusual ports and logins: its API servers listen on 7443, and its first host is reached as an ordinary user."""

import pytest

from sealab.machines import MachineSpec

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]


@pytest.fixture(scope="module")
def here(module_managed):
    made = module_managed(MachineSpec("m1", port=2222, user="deploy", auth="password", sudo="password"), 2)
    made.secret("ops", username="deploy", password=made.site.lab.machines["m1"].password)
    document = made.site.document(["m1", "m2"], ["m3"], endpoint={"port": 7443})
    row = document["spec"]["hosts"][0]
    assert (row["port"], row["ssh"]["user"]) == (2222, "deploy")
    row["ssh"]["credentialsSecretRef"] = {"name": "ops"}
    made.apply(document)
    made.ready(seconds=600)
    return made


def test_api_servers_balancers_and_kubeconfigs_agree_on_port_7443(here):
    cluster = here.cluster()
    assert ":7443" in cluster.kubeconfig.read_text()
    assert cluster.ready_nodes() == {"m1", "m2", "m3"}
    listening = here.site.lab.machines["m3"].exec("ss -Hltn").stdout.decode()
    assert "127.0.0.1:7443" in listening, "the worker's balancer is not there"
    assert ":6443 " not in here.site.lab.machines["m1"].exec("ss -Hltn").stdout.decode()
    kubelet = here.site.lab.machines["m3"].exec("cat /etc/kubernetes/kubelet.conf").stdout.decode()
    assert "https://apiserver.cluster.local:7443" in kubelet


def test_the_password_of_a_sudo_user_on_port_2222_is_shown_nowhere(here):
    machine = here.site.lab.machines["m1"]
    shown = "\n".join([here.operator.log.read_text(), str(here.get()), machine.exec("journalctl --no-pager -o cat").stdout.decode()])
    assert machine.password not in shown
