"""No page has its reader write a secret into a file that other users can read."""

import re

import pytest

from labkit.docs import PAGES, blocks

WRITES_A_SECRET = re.compile(r"\b(?:get secrets?|create token|config view .*--raw|age -d|age-keygen)\b.*(?: >>? ?[^&\s]|\| tee )")
"""`sealcluster kubeconfig` protects the file by itself. Other tools leave it as the shell has made it."""


def is_open(command):
    return bool(WRITES_A_SECRET.search(command)) and "umask 077" not in command


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("kubectl get secret a -o yaml | base64 -d > file", True),
        ("kubectl create token a | tee file", True),
        ("(umask 077; kubectl get secret a -o yaml >file)", False),
        ("kubectl get secrets -o json | kubectl replace -f -", False),
    ],
)
def test_a_secret_in_an_open_file_is_found(command, expected):
    assert is_open(command) is expected


def test_no_shown_command_writes_a_secret_into_an_open_file():
    commands = [(block.where, line) for page in PAGES for block in blocks(page) for line in block.text.replace("\\\n", " ").splitlines()]
    assert [(where, command) for where, command in commands if is_open(command)] == []
