"""What is an error of a pod of the network, and what is only its start."""

import pytest

from sealcluster.kube.network import pod_error

CRASHED = {"terminated": {"exitCode": 1, "reason": "Error"}}


@pytest.mark.parametrize(
    ("container", "expected"),
    [
        ({"state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": CRASHED}, ("keeps crashing (exit code 1)", "agent")),
        ({"state": CRASHED}, ("keeps crashing (exit code 1)", "agent")),
        ({"state": {"waiting": {"reason": "ErrImagePull", "message": "no\nimage"}}}, ("cannot start (ErrImagePull): no?image", "")),
        ({"state": {"waiting": {"reason": "PodInitializing"}}, "lastState": CRASHED}, ("", "")),
        ({"state": {"terminated": {"exitCode": 255, "reason": "Unknown"}}}, ("", "")),
        ({"state": {"terminated": {"exitCode": 143, "reason": "Error"}}}, ("", "")),
        ({"state": {"running": {}}}, ("", "")),
        ({"ready": True, "state": {"running": {}}, "lastState": CRASHED}, ("", "")),
    ],
)
def test_the_error_of_a_pod(container, expected):
    pod = {"metadata": {}, "status": {"containerStatuses": [{"name": "agent", **container}]}}
    assert pod_error(pod) == expected
    assert pod_error({**pod, "metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}}) == ("", "")
