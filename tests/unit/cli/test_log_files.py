"""The log of the command line."""

import logging
import os
import subprocess
import sys

import pytest
import stamina

from sealcluster.cli import log_files


@pytest.fixture
def fresh_logging():
    yield
    for handler in list(log_files._handlers):
        logging.getLogger().removeHandler(handler)
        handler.close()
    log_files._handlers.clear()


def test_logs_go_to_the_file_without_secrets(tmp_path, fresh_logging, capsys):
    file = tmp_path / "deep" / "log"
    log_files.configure(file, 0)
    assert log_files.written_file() is None
    log = logging.getLogger("sealcluster.engine")
    log.debug("too much")
    log.warning("token abcdef.0123456789abcdef", extra={"host": "m1"})
    text = file.read_text()
    assert "WARNING host=m1 token ***" in text
    assert "too much" not in text
    assert log_files.written_file() == file
    assert capsys.readouterr().err == ""


def test_a_retry_is_logged_with_its_cause(tmp_path, fresh_logging):
    log_files.configure(tmp_path / "log", 0)
    with stamina.set_testing(False):
        for attempt in stamina.retry_context(on=OSError, attempts=2, wait_initial=0, wait_jitter=0):
            with attempt:
                if attempt.num == 1:
                    raise OSError("no answer")
    assert "WARNING trying again after OSError('no answer')" in (tmp_path / "log").read_text()


def test_a_large_log_file_is_rotated(tmp_path, fresh_logging, monkeypatch):
    file = tmp_path / "log"
    monkeypatch.setattr(log_files, "MAX_BYTES", 10)
    file.write_text("x" * 11)
    log_files.configure(file, 0)
    logging.getLogger("sealcluster.engine").info("fresh")
    assert (tmp_path / "log.1").read_text() == "x" * 11
    assert "fresh" in file.read_text()


def test_an_unwritable_log_is_reported_once(tmp_path, fresh_logging, capsys):
    (tmp_path / "file").touch()
    log_files.configure(tmp_path / "file" / "log", 0)
    for _ in range(3):
        logging.getLogger("sealcluster.engine").info("lost")
    assert capsys.readouterr().err.count("cannot write the log") == 1


def test_a_command_without_a_log_prints_its_error_once(tmp_path):
    """In a process of its own: pytest hears what is logged."""
    (tmp_path / "file").write_text("kind: Cluster\nspec: 3\n")
    script = f"import sys; sys.argv = ['sealcluster', 'convert', '-f', {str(tmp_path / 'file')!r}]; from sealcluster.cli.start import main; main()"
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=False, env=environment, timeout=60)
    assert (done.returncode, done.stderr) == (2, "sealcluster: spec: must be a map\n")
