"""The image's scripts and guests run as sealos runs them."""

import pytest

from sealcluster.core.ops import OWN_FAILURE, File, PutFiles, RunCommands, RunScript
from sealcluster.core.ports import FactsQuery
from sshkit.ops import ROOT, do, done, part, tree


async def test_scripts_run_as_sealos_runs_them(m1):
    scripts = m1.file(f"{ROOT}/scripts")
    scripts.mkdir(parents=True)
    (scripts / "one.sh").write_text('echo "one $1 $2 in $(basename "$PWD")"')
    (scripts / "two.sh").write_text('echo "two $value"; exit 5')
    env = {"registryDomain": "sealos.hub", "registryPort": "5000", "value": 'it\'s $HOME `x` "q"\nline', "bad-name": "x"}
    result = await do(m1, RunScript(f"{ROOT}/scripts", "one.sh $registryDomain $registryPort && bash two.sh", env))
    assert result.rc == 5
    assert result.log == 'one sealos.hub 5000 in scripts\ntwo it\'s $HOME `x` "q"\nline'


@pytest.mark.parametrize("code", [0, 3])
async def test_what_an_image_s_script_changes_is_not_drift(m1, code):
    files = ("/w/etc/changed", "/w/etc/same one", "/w/etc/removed")
    await done(m1, PutFiles(tuple(File(path, b"x") for path in files)))
    m1.file("/w/check.sh").write_text(f"echo more >>etc/changed; rm etc/removed; exit {code}")
    assert (await do(m1, RunScript("/w", "check.sh"))).rc == code
    found = (await m1.port_.facts(FactsQuery())).files
    assert set(found) == {"/w/etc/changed", "/w/etc/same one"}
    assert all(file.recorded == file.actual for file in found.values())


@pytest.mark.parametrize("name", ["d", "S", "R", "N", "step", "attempt", "number", "workdir", "parts", "IFS"])
async def test_an_environment_may_use_any_name(m1, name):
    m1.file("/w").mkdir()
    await done(m1, RunCommands("/w", ("echo 1 >one", "echo 2 >two"), {name: "/surprise x"}))
    assert tree(m1.file("/w")) == {"one": b"1\n", "two": b"2\n"}


async def test_a_guest_runs_its_commands_in_order(m1):
    parts = (part(m1, {"bin/tool": b"#!/bin/sh\necho tool $1 $KUBECONFIG $who"}),)
    op = RunCommands("/apps/hello", ("bin/tool a >log", "cat values >>log"), {"who": "me"}, parts, (File("values", b"rendered\n"),))
    await done(m1, op)
    assert m1.file("/apps/hello/log").read_text() == f"tool a {m1.box.root}/etc/kubernetes/admin.conf me\nrendered\n"
    assert (await m1.port_.facts(FactsQuery())).parts == frozenset()


async def test_the_first_command_that_fails_fails_the_guest(m1):
    result = await do(m1, RunCommands("/w", ("echo 1 >one", "exit 9", "echo 3 >three")))
    assert result.rc == 9
    assert "command 2 failed" in result.log
    assert tree(m1.file("/w")) == {"one": b"1\n"}


async def test_our_failures_around_a_command_are_told_from_those_of_the_command(m1):
    assert (await do(m1, RunCommands("/w", ("true",), {}, ("0" * 64,)))).output.strip() == OWN_FAILURE
    for op in (RunCommands("/w", ("exit 66",)), RunScript("/w", "missing.sh")):
        result = await do(m1, op)
        assert (result.rc != 0, result.output) == (True, "")
