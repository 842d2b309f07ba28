"""`edit` opens the manifest, shows the plan and asks. What was typed is never lost."""

import stat

import pytest

from sealcluster.cli.state.records import Records

pytestmark = pytest.mark.scenarios
ADD_WORKER = r"sed -i 's/^  hosts:$/  hosts:\n  - {name: w9, address: 10.0.0.12, roles: [worker]}/'"


@pytest.fixture
def edit(cli):
    """Runs `edit` on a running cluster. Each time that the editor is started, it runs the next command on the file."""
    cli.machines("a", "b", "c")
    assert cli.run().code == 0

    def edit(*commands, answers="", options=()):
        (cli.folder / "commands").write_text("".join(f'{command} "$1"\n' for command in commands))
        editor = cli.folder / "my editor"
        editor.write_text(f'cd {cli.folder}; next=$(head -n 1 commands); sed -i 1d commands; eval "$next"\n')
        return cli("edit", *options, stdin=answers, env={"VISUAL": f"sh '{editor}'"})

    return edit


def hosts(cli):
    return sorted(host.name for host in Records(cli.state, "default").require_applied().spec.hosts)


def drafts(cli):
    return list((cli.state / "default").glob("edit-*"))


def test_an_error_is_corrected_in_the_same_text_and_the_plan_is_applied(cli, edit):
    done = edit(ADD_WORKER.replace("worker]", "wroker]"), "sed -i s/wroker/worker/", answers="\ny\n")
    assert done.code == 0, done.err
    assert "sealcluster: spec.hosts[0].roles" in done.err
    assert "plan for default: " in done.out
    assert (hosts(cli), drafts(cli)) == (["default-m1", "w9"], [])
    done = edit("sed -i '/- name: w9/,/labels:/d'", answers="y\n")
    assert "w9 (10.0.0.12) will be drained" in done.err
    assert (done.code, hosts(cli)) == (0, ["default-m1"])


@pytest.mark.parametrize("answers", ["n\n", "\n", ""], ids=["no", "return", "end of input"])
def test_without_a_yes_nothing_changes_and_the_next_edit_has_the_text(cli, edit, answers):
    started = dict(cli.environment.model.ledger.starts)
    done = edit(ADD_WORKER, answers=answers)
    (draft,) = drafts(cli)
    assert (done.code, hosts(cli), dict(cli.environment.model.ledger.starts)) == (2, ["default-m1"], started)
    assert f"your text is kept in {draft}" in done.err
    assert stat.S_IMODE(draft.stat().st_mode) == 0o600
    assert (edit("true", answers="y\n").code, hosts(cli)) == (0, ["default-m1", "w9"])


@pytest.mark.sampled
def test_every_kind_of_error_keeps_the_text(cli, edit):
    for command, says in (
        ("echo 'a: [' >>", "invalid YAML"),
        ("sed -i 's/^  name: default$/  name: other/'", "metadata.name: cannot be changed"),
        ("sed -i 's,10.72.0.0/13,10.128.0.0/16,'", "spec.network.podSubnet: cannot be changed"),
        ("fail() { echo '# typed' >>\"$1\"; return 3; }; fail", "ended with exit code 3"),
    ):
        done = edit(command, answers="n\n")
        assert (done.code, says in done.err, len(drafts(cli))) == (2, True, 1), done.err
        assert (edit(": >").code, drafts(cli)) == (0, [])


def test_an_unchanged_text_and_a_missing_editor_leave_nothing(cli, edit):
    assert "nothing was changed" in edit("true").err
    done = cli("edit", env={"VISUAL": str(cli.folder / "none")})
    assert (done.code, "set VISUAL or EDITOR" in done.err, drafts(cli)) == (2, True, [])


def test_an_old_text_does_not_undo_a_later_change(cli, edit):
    edit(ADD_WORKER, answers="n\n")
    assert cli("run", "--nodes", "10.0.0.13").code == 0
    done = edit("true", answers="y\n")
    assert "edit-1.yaml has edits from before the cluster's last change" in done.err
    assert (hosts(cli), len(drafts(cli))) == (["default-m1", "default-w1"], 1)


def test_a_change_while_the_editor_is_open_is_not_overwritten(cli, edit):
    done = edit(f"sed -i 's/generation: 1/generation: 2/' {cli.state}/default/cluster.yaml; {ADD_WORKER}", answers="y\n")
    assert (done.code, "another command has just changed it" in done.err) == (1, True)
    assert (hosts(cli), "w9" in drafts(cli)[0].read_text()) == (["default-m1"], True)


def test_with_yes_a_valid_text_is_applied_and_an_invalid_one_is_kept_without_a_question(cli, edit):
    refused = edit(ADD_WORKER.replace("worker]", "wroker]"), options=["--yes"])
    assert (refused.code, len(drafts(cli)), "Edit again?" in refused.err) == (2, 1, False), refused.err
    done = edit("sed -i s/wroker/worker/", options=["-y"])
    assert (done.code, hosts(cli), "plan for default: " in done.out, "Apply?" in done.err) == (0, ["default-m1", "w9"], True, False)
