"""Text of users, hosts and clusters is shown as text: it neither controls the terminal nor counts as markup."""

import base64
import io
import json
import logging
import re
import unicodedata
from contextlib import redirect_stderr, redirect_stdout

import pytest
import yaml

from sealcluster.api import HostStatus, SealClusterStatus
from sealcluster.cli import log_files
from sealcluster.cli.context import Context, emit
from sealcluster.cli.main import app
from sealcluster.cli.options import CommonOptions, Format
from sealcluster.cli.output.live_progress import LiveDisplay, make_progress
from sealcluster.cli.output.watch import make_screen
from sealcluster.controller.logs import ConsoleFormatter, JsonFormatter

from .test_managed_cluster import STATUS, plane  # noqa: F401 - a fixture

CANARY = "<\x1b]0;t\x07\x1b[2J\x9b\x08\r\x7f\u202e\u2066\u200f[red]x[/none]:a:>"
SHOWN = r"<\x1b]0;t\x07\x1b[2J\x9b\x08\x0d\x7f\u202e\u2066\u200f[red]x[/none]:a:>"
OURS = re.compile(r"\x1b\[(?:[0-9;]*m|\?25[hl]|2K|1A)|\r(?=\x1b)")
"""Colours, and what a live display needs to redraw itself."""


def controls(text):
    return {each for each in text if unicodedata.category(each) in ("Cc", "Cf", "Cs", "Zl", "Zp") and each not in "\n\t"}


class Stream(io.StringIO):
    def __init__(self, is_terminal):
        super().__init__(newline="")
        self.is_terminal = is_terminal

    def isatty(self):
        return self.is_terminal

    def assert_shows_the_canary(self):
        text = OURS.sub("", self.getvalue()) if self.is_terminal else self.getvalue()
        assert (controls(text), SHOWN in text) == (set(), True), ascii(text)


@pytest.fixture(params=[True, False], ids=["terminal", "pipe"])
def stream(request, monkeypatch):
    for name in ("NO_COLOR", "FORCE_COLOR", "TTY_COMPATIBLE", "TTY_INTERACTIVE"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("TERM", "xterm-256color")
    monkeypatch.setenv("COLUMNS", "400")
    return Stream(request.param)


def run(cli, stream, *words):
    """Runs a command with both of its outputs on the stream."""
    with pytest.MonkeyPatch.context() as patch, redirect_stdout(stream), redirect_stderr(stream), pytest.raises(SystemExit):
        patch.setenv("SEALCLUSTER_STATE", str(cli.state))
        patch.setenv("HOME", str(cli.folder))
        patch.chdir(cli.folder)
        app(list(words), obj=cli.environment, prog_name="sealcluster")


def change(cli, path, body):
    server = cli.environment.kube
    request = server.request("PATCH", server.server + path, doing="changing", content_type="application/merge-patch+json", body=body)
    assert cli.environment.run(request).status == 200


@pytest.fixture
def tainted(plane):  # noqa: F811 - the fixture
    """A SealCluster with the canary in the free texts of its status."""
    status = {
        "conditions": [{**condition, "message": CANARY} for condition in STATUS["conditions"]],
        "hosts": [{**STATUS["hosts"][0], "message": CANARY}],
        "plan": {**STATUS["plan"], "steps": [{**STATUS["plan"]["steps"][0], "what": CANARY}]},
        "backups": [{**STATUS["backups"][0], "name": CANARY}],
        "lastFailure": {**STATUS["lastFailure"], "message": CANARY, "output": CANARY},
    }
    change(plane, "/apis/sealcluster.io/v1alpha1/namespaces/clusters/sealclusters/default/status", {"status": status})
    return plane


@pytest.mark.parametrize("words", ["status", "status --watch", "plan", "snapshots"])
def test_what_a_cluster_reports_is_text(tainted, stream, words):
    tainted.environment.interrupt_after = 3 if "--watch" in words else None
    run(tainted, stream, *words.split(), "-n", "clusters")
    stream.assert_shows_the_canary()


@pytest.mark.parametrize(
    "words",
    [
        ("validate", "-f", "folder"),
        ("validate", "-f", CANARY),
        ("apply", f"{CANARY}.yaml"),
        ("run", f"--{CANARY}"),
        (f"--{CANARY}",),
        ("apply", "-v", "-f", CANARY),
    ],
    ids=["file in a folder", "file", "usage", "option", "option before the command", "log"],
)
def test_a_mistake_is_quoted_as_text(cli, stream, words):
    file = cli.folder / f"folder/{CANARY}.yaml"
    file.parent.mkdir(parents=True)
    file.write_text("apiVersion: sealcluster.io/v1alpha1\nkind: SealCluster\n[")
    run(cli, stream, *words)
    stream.assert_shows_the_canary()


def test_what_a_host_prints_is_text(cli, stream):
    cli.machines("a")
    assert cli.run().code == 0
    run(cli, stream, "exec", "--", CANARY)
    stream.assert_shows_the_canary()


def test_a_kubeconfig_is_text_on_a_terminal_and_intact_elsewhere(plane, stream):  # noqa: F811 - the fixture
    change(plane, "/api/v1/namespaces/clusters/secrets/default-kubeconfig", {"data": {"value": base64.b64encode(CANARY.encode()).decode()}})
    run(plane, stream, "kubeconfig", "default", "-n", "clusters")
    assert stream.getvalue().endswith(SHOWN if stream.is_terminal else CANARY)


def test_progress_is_text_and_keeps_its_colours(stream):
    with redirect_stderr(stream), make_progress("one", verbose=False) as progress:
        progress.print(CANARY, "green")
    stream.assert_shows_the_canary()
    assert ("\x1b[32m" in stream.getvalue()) is stream.is_terminal


def test_a_changing_text_is_text_and_keeps_its_colours(stream):
    with redirect_stdout(stream), make_screen() as draw:
        draw([f"  ✓  Ready {CANARY}"])
    stream.assert_shows_the_canary()
    assert ("\x1b[32m✓" in stream.getvalue()) is stream.is_terminal


@pytest.mark.parametrize("stream", [True], indirect=True)
def test_every_cell_of_the_live_display_is_text(stream, monkeypatch):
    status = SealClusterStatus(hosts=(HostStatus(name="a", state="Ready", message=CANARY).model_copy(update={"name": CANARY}),))
    monkeypatch.setattr(LiveDisplay, "_newest", lambda _self: (CANARY, status))
    with redirect_stderr(stream), make_progress(CANARY, verbose=False):
        pass
    stream.assert_shows_the_canary()
    assert stream.getvalue().count(SHOWN) % 4 == 0


@pytest.mark.parametrize("stream", [True], indirect=True)
def test_the_spinner_is_text(stream):
    with redirect_stderr(stream), Context(None, CommonOptions(), "sealcluster").spinner(CANARY):
        pass
    stream.assert_shows_the_canary()


@pytest.mark.parametrize("formatter", [log_files.LineFormatter, ConsoleFormatter])
def test_a_line_of_a_log_is_text(formatter):
    assert formatter().format(logging.makeLogRecord({"msg": CANARY, "levelname": "INFO"})).endswith(SHOWN)


def test_the_operators_log_in_json_is_faithful():
    line = JsonFormatter().format(logging.makeLogRecord({"msg": CANARY, "levelname": "INFO"}))
    assert (controls(line), json.loads(line)["message"]) == (set(), CANARY)


@pytest.mark.parametrize(("output", "load"), [(Format.JSON, json.loads), (Format.YAML, yaml.safe_load)])
def test_json_and_yaml_are_faithful_without_a_raw_control_character(stream, output, load):
    texts = [CANARY, "a\u202eb", "one\n\u202etwo\n", "\\\u202e", "\x85", "\u2028", "\udc9b", "a\r\nb", "grün " * 40 + "\u061c"]
    document = {text: text for text in texts}
    with redirect_stdout(stream):
        emit(document, output)
    assert (controls(stream.getvalue()), load(stream.getvalue()), "grün" in stream.getvalue()) == (set(), document, True)
