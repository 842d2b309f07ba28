"""Four workers in two racks are updated in two batches, with a wait at the gate before each."""

import pytest

from labkit.traffic import ServiceClient
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(1800)]  # the images may have to be built first

IMAGES = (f"kubernetes:{KUBERNETES}", "lab-cni:v1", "hello:v1")
RACKS = {"m2": "a", "m3": "b", "m4": "a", "m5": "b"}
GATE = {"apiVersion": "v1", "kind": "ConfigMap", "name": "health", "field": "data.state", "values": ["good"], "settle": "5s"}
HELD = "spec.rollout.gates[0]: ConfigMap default/health has data.state bad"
SCRIPT = {"name": "tune", "hostSelector": {"pool": "shop"}, "script": "touch /etc/tuned"}
ONE_IN_EACH_RACK = (
    '{"spec": {"template": {"spec": {"topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "rack", '
    '"whenUnsatisfiable": "ScheduleAnyway", "labelSelector": {"matchLabels": {"app": "hello"}}, "matchLabelKeys": ["pod-template-hash"]}]}}}}'
)


def document(here, **spec):
    found = here.site.document(["m1"], list(RACKS), images=IMAGES, **spec)
    for host in found["spec"]["hosts"][1:]:
        host["labels"] = {"rack": RACKS[host["name"]], "pool": "shop"}
    return found


def report_health(cluster, state):
    cluster.kubectl("patch", "configmap", "health", "-p", f'{{"data": {{"state": "{state}"}}}}')


def cordoned(cluster):
    names = {node["metadata"]["name"] for node in cluster.get("nodes")["items"] if node["spec"].get("unschedulable")}
    assert len({RACKS[name] for name in names}) <= 1, f"{sorted(names)} are cordoned together"
    return names


def tuned(here):
    return {name for name in RACKS if here.site.lab.machines[name].exec("test -e /etc/tuned", check=False).returncode == 0}


def test_two_racks_wait_for_the_gate_twice_and_the_application_keeps_answering(managed):
    here = managed(5, images=IMAGES)
    here.apply(document(here))
    here.ready(seconds=500)
    cluster = here.cluster()
    cluster.kubectl("patch", "deployment", "hello", "--type=merge", "-p", ONE_IN_EACH_RACK)
    cluster.kubectl("rollout", "status", "deployment/hello", "--timeout=120s", timeout=130)
    cluster.kubectl("create", "configmap", "health", "--from-literal=state=bad")
    url = f"http://{cluster.get('service', 'hello')['spec']['clusterIP']}/"
    rollout = {"topologyKey": "rack", "maxUnavailable": 4, "gates": [GATE]}

    with ServiceClient(here.site.lab.machines["m1"], url) as client:
        here.apply(document(here, hostScripts=[SCRIPT], rollout=rollout))
        finished = set()
        for batch in ({"m2", "m4"}, {"m3", "m5"}):
            here.told("the wait at the gate", lambda: not cordoned(cluster) and HELD in here.condition("Ready")["message"], 300)
            assert tuned(here) == finished
            report_health(cluster, "good")
            here.told("the drains of one rack", lambda batch=batch: cordoned(cluster) == batch, 120)
            report_health(cluster, "bad")
            finished |= batch
        here.ready(seconds=300)

    assert tuned(here) == set(RACKS)
    assert (client.lost, int(client.asked) > 0) == ([], True)
