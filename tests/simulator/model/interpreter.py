"""Runs each operation with its implementation in the model."""

from __future__ import annotations

import sys

from sealcluster.core.ops import JobResult
from simulator.model import (  # noqa: F401 - they fill MODELS
    address_ops,
    authority_ops,
    content_ops,
    data_marker_ops,
    etcd_ops,
    file_ops,
    firewall_ops,
    foreign,
    host_script_ops,
    image_content,
    kubeadm,
    kubeadm_settings,
    safeguard_ops,
    sickness,
)
from simulator.model.execution import MODELS, Execution, Failed
from simulator.model.files import DiskFull
from simulator.model.losses import judged

LOG_LINES = 20


async def carry_out(run: Execution) -> JobResult:
    """Run an operation. Failures are returned as results. Only cancellation (power loss) leaves no result."""
    started = run.now
    try:
        await judged(run, _dispatch(run))
        rc = 0
    except Failed as error:
        run.log.append(str(error))
        rc = error.rc
    except DiskFull as error:
        run.log.append(str(error))
        rc = 1
    return JobResult(rc, "\n".join(run.log[-LOG_LINES:]), run.output, run.now - started)


async def _dispatch(run: Execution) -> None:
    declared = MODELS[type(run.job.op)]
    model = getattr(sys.modules[declared.__module__], declared.__name__)  # tests replace a model in its module
    await (model(run, run.job.op) if declared.__code__.co_argcount == 2 else model(run))
