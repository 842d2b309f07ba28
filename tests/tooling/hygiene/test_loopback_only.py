"""The guard against connections to other computers covers the files that ask for it, and no others."""

import os
import subprocess
import sys

from labkit.manifests import ROOT

# The stand-in takes the place of the real call, so nothing leaves this computer even if the guard is broken.
CONFTEST = """
import socket

socket.socket.connect = lambda self, address: None

def connect(address):
    with socket.socket() as connection:
        connection.connect((address, 22))
"""
GUARDED = """
import pytest
from conftest import connect
from loopback_only import loopback_only

def test_guarded():
    connect("127.0.0.1")
    with pytest.raises(pytest.fail.Exception, match="a test connects to 10.66.0.12"):
        connect("10.66.0.12")
"""
WITH_MACHINES = """
from conftest import connect

def test_with_machines():
    connect("10.66.0.12")
"""


def test_a_later_file_of_the_same_process_may_reach_the_machines_of_a_lab(tmp_path):
    files = {"pytest.ini": "", "conftest.py": CONFTEST, "test_1.py": GUARDED, "test_2.py": WITH_MACHINES}
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    environment = os.environ | {"PYTHONPATH": str(ROOT / "tests"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    ran = subprocess.run([sys.executable, "-m", "pytest", "-q"], cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert ran.returncode == 0, ran.stdout
    assert "2 passed" in ran.stdout
