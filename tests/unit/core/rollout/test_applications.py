"""Which pods count for the built-in gate, and what the status may quote of their errors."""

from sealcluster.core.rollout.applications import (
    STEADY,
    available_before,
    seconds_in_doubt,
    seconds_to_prove,
    without_credentials,
    workload_of,
)
from tables import table

NOON = 1_800_014_400.0


def pod(kind="ReplicaSet", name="shop-5d4f", policy="Always", ready="True", ended=None):
    owners = [{"apiVersion": "apps/v1", "kind": kind, "name": name, "controller": True}] if kind else []
    return {
        "metadata": {"namespace": "web", "labels": {"pod-template-hash": "5d4f"}, "ownerReferences": owners},
        "spec": {"restartPolicy": policy},
        "status": {
            "conditions": [{"type": "Ready", "status": ready, "lastTransitionTime": "2027-01-15T12:00:00Z"}],
            "containerStatuses": [{"lastState": {"terminated": ended} if ended else {}}],
        },
    }


@table(
    "found, workload",
    {
        "of a Deployment": (pod(), "Deployment web/shop"),
        "of a ReplicaSet alone": (pod(name="shop"), "ReplicaSet web/shop"),
        "of a custom controller": (pod("Cluster", "db-5d4f"), "Cluster web/db-5d4f"),
        "of a Job": (pod("Job", policy="OnFailure"), "None"),
        "of a workflow": (pod("Workflow", policy="Never"), "None"),
        "a bare one": (pod(""), "None"),
    },
)
def test_the_workload_of_a_pod(found, workload):
    assert str(workload_of(found)) == workload


@table(
    "found, ready_for, counts, seconds",
    {
        "it has just started": (pod(), 1, 1, STEADY),
        "it is not Ready": (pod(ready="False"), 100, 0, STEADY),
        "it is between two crashes": (pod(ended={"exitCode": 1}), 59, 0, 60),
        "it has crashed long ago": (pod(ended={"exitCode": 1}), 60, 1, 60),
        "it was asked to stop": (pod(ended={"exitCode": 143}), 1, 1, STEADY),
        "its host has booted": (pod(ended={"exitCode": 255, "reason": "Unknown"}), 1, 1, STEADY),
    },
)
def test_a_pod_that_has_crashed_must_prove_more(found, ready_for, counts, seconds):
    assert (available_before([found], NOON + ready_for, 60), seconds_to_prove(found, 60)) == (counts, seconds)


@table(
    "pods, ready_for, settle, seconds",
    {
        "it has just started": ([pod()], 1, 60, STEADY - 1),
        "the gate asks for less": ([pod()], 1, 3, 2),
        "it has run for long enough": ([pod()], STEADY + 1, 60, 0),
        "it is not Ready": ([pod(ready="False")], 1, 60, 0),
        "it is between two crashes": ([pod(ended={"exitCode": 1})], 1, 60, 0),
        "the clock of its host is ahead": ([pod()], -100, 60, 0),
    },
)
def test_a_drain_waits_to_see_whether_a_new_workload_works(pods, ready_for, settle, seconds):
    assert seconds_in_doubt(pods, NOON + ready_for, settle) == seconds


@table(
    "error, shown",
    {
        "a URL": ("dial postgres://shop:hunter2@db/x failed", "dial postgres://***@db/x failed"),
        "an address of MySQL": ("open shop:hunter2@tcp(db)/x", "open ***@tcp(db)/x"),
        "a variable": ("DB_PASSWORD=hunter2 is wrong", "DB_PASSWORD=*** is wrong"),
        "JSON": ('{"apiKey": "hunter 2", "port": 1}', '{"apiKey": ***, "port": 1}'),
        "a web token": ("refused eyJhbGc.eyJzdWI.c2ln", "refused ***"),
        "a bearer token": ("sent Bearer hunter2", "sent Bearer ***"),
        "the end of a line that was cut": ("a " * 147 + "hunter2hu", "a " * 146 + "a"),
        "nothing secret": ("listen tcp :8080: bind: permission denied", "listen tcp :8080: bind: permission denied"),
    },
)
def test_credentials_in_an_error_are_masked(error, shown):
    assert without_credentials(error) == shown
