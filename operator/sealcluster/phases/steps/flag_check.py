"""Ask the programs of the next Kubernetes version whether they accept the cluster's flags and feature gates."""

from __future__ import annotations

from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.flag_check import Answer, Question, arguments, read_answers, short_error
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import AskPrograms, Job, PrepareUpdate
from sealcluster.core.state import FlagCheck
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.rules.distribute_rootfs import next_rootfs, preparation_job
from sealcluster.rules.rollout.flag_check import CHECK_JOB, check_digest, questions


async def check_flags(context: Context, view: ClusterView, host: HostView) -> None:
    """Bring the programs to the host, ask them, and record their answers. The host's update then finds its files and images in place."""
    executor, preparation = context.executor, next_rootfs(view, host)
    job = preparation_job(preparation)
    if not host.running(job.step, job.digest):
        missing = await executor.missing(host.name, preparation.parts)
        await executor.send(host.name, sorted(missing), context.progress)
    await executor.run(host.name, job, reason=Reason.DISTRIBUTION_FAILED)

    asked = questions(view)
    refused: dict[str, str] = {}
    unanswered: dict[str, str] = {}
    open_questions = list(asked)
    # Most programs name only one of the settings that they refuse. So they are asked again without it, and people learn of all at once.
    while open_questions:
        answers = await _ask(context, host, preparation, open_questions)
        failed = [(question, answer) for question, answer in zip(open_questions, answers, strict=True) if not answer.accepts]
        open_questions = []
        for question, answer in failed:
            named = answer.refusals(question)
            refused |= {setting.key: words for setting, words in named.items()}
            if not named:
                unanswered[question[0].program] = short_error(answer)
            elif rest := tuple(setting for setting in question if setting not in named):
                open_questions.append(rest)
    found = FlagCheck(check_digest(view, asked), refused, unanswered)
    await executor.update_state(lambda state: replace(state, flag_check=found))


async def _ask(context: Context, host: HostView, prepared: PrepareUpdate, asked: list[Question]) -> list[Answer]:
    commands = tuple((question[0].program, *arguments(question, prepared.version)) for question in asked)
    identity = digest(*prepared.parts, *(digest(*command) for command in commands))
    job = Job(CHECK_JOB, identity, AskPrograms(prepared.directory, prepared.version, commands), timeout=180)
    ended = await context.executor.run(host.name, job, reason=Reason.HOST_CHANGE_FAILED)
    return read_answers(ended.output, len(asked))
