"""The shell environment that the demo leaves for its user."""

import os
import subprocess
import urllib.request

import pytest
from demo import workspace


@pytest.fixture(autouse=True)
def _behind_a_proxy(monkeypatch):
    monkeypatch.setattr(os, "environ", {"http_proxy": "http://proxy.example", workspace.MIRROR: "http://192.0.2.1"})


def loaded(variable):
    return subprocess.check_output(["/bin/sh", "-ec", f'{workspace.shell_environment()}printf %s "${variable}"'], text=True)


def test_the_checkout_may_have_spaces_in_its_path(monkeypatch):
    monkeypatch.setattr(workspace, "KUBECONFIG", "/my work/kubeconfig")
    assert loaded("KUBECONFIG") == "/my work/kubeconfig"


@pytest.mark.parametrize(("variable", "value"), [("no_proxy", "own.example"), ("NO_PROXY", "own.example"), ("no_proxy", "*")])
def test_the_lab_is_reached_without_the_proxy_and_the_users_exceptions_stay(variable, value):
    os.environ[variable] = value
    workspace.bypass_proxy("192.0.2.1")
    for host in ("192.0.2.1:5000", "127.0.0.1", "own.example"):
        assert urllib.request.proxy_bypass(host)
    assert loaded("NO_PROXY") == os.environ["no_proxy"]
