"""Checks that each command in a remedy would be accepted now. It reads the text as a person does, so no remedy can evade it."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace

from pydantic import ValidationError

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION, RESTORE_ANNOTATION, ROTATE_ENCRYPTION_KEY_ANNOTATION, SealClusterSpec
from sealcluster.api.remedies import ManagedBy
from sealcluster.api.validation.spec import validate
from sealcluster.core.requests import REQUESTS, is_served
from sealcluster.core.safety.activities import running_restore
from sealcluster.core.view import ClusterView
from sealcluster.phases.etcd_restore import EtcdRestore
from sealcluster.phases.replace_encryption_key import ReplaceEncryptionKey
from sealcluster.rules.removal.host_removal import ineffective_acknowledgements
from sealcluster.rules.requests import REFUSE
from sealcluster.status.report import Report

_JUDGES = {RESTORE_ANNOTATION: EtcdRestore(), ROTATE_ENCRYPTION_KEY_ANNOTATION: ReplaceEncryptionKey()}
"""The phases that refuse requests, by annotation."""
_ANNOTATION = re.compile(r"(sealcluster\.io/[\w-]+)=([^\s;]+)")
_FLAGS = {
    RESTORE_ANNOTATION: re.compile(r"--snapshot ([^\s;]+)"),
    ACKNOWLEDGE_LOST_ANNOTATION: re.compile(r"--acknowledge-lost (\w[^\s;]*=[^\s;]+)"),
}


def refused_remedies(report: Report) -> Iterator[str]:
    """Yield a violation for each remedy of the report whose request would be refused or ignored. It plans only for those that have one."""
    for problem in report.problems:
        asked = dict(_ANNOTATION.findall(problem.written_remedy))
        for annotation, flag in _FLAGS.items():
            if found := flag.search(problem.written_remedy):  # the command makes each restore a new one
                asked[annotation] = found[1] + ("@now" if annotation == RESTORE_ANNOTATION else "")
        if asked and (why := _refusal(report.view, asked)):
            yield f"the remedy {problem.written_remedy!r} would not be accepted: {why}"


def _refusal(view: ClusterView, asked: dict[str, str]) -> str:
    lost = {each.partition("=")[0] for each in asked.get(ACKNOWLEDGE_LOST_ANNOTATION, "").split(",") if "/" not in each}
    for name, _, value in (each.partition("=") for each in asked.get(ACKNOWLEDGE_LOST_ANNOTATION, "").split(",")):
        node = view.cluster.nodes.get(name)
        is_new = f"{name}={value}" not in view.annotations.get(ACKNOWLEDGE_LOST_ANNOTATION, "")
        if "/" in value and is_new and node is not None and not node.stale:
            return f"the kubelet of the former {name} still reports"
    spec = view.spec
    if not view.deleting and any(host.name in lost for host in spec.hosts):
        try:
            spec = SealClusterSpec.model_validate(spec.dump() | {"hosts": [host.dump() for host in spec.hosts if host.name not in lost]})
        except ValidationError as error:
            return error.errors()[0]["msg"]
        if errors := validate(spec):
            return str(errors[0])
    hosts = {name: replace(host, spec=None) if name in lost else host for name, host in view.hosts.items()}
    manager = ManagedBy.COMMAND_LINE if view.inside else view.managed_by  # the remedy begins with a take-back
    then = replace(view, spec=spec, hosts=hosts, annotations={**view.annotations, **asked}, managed_by=manager)
    for annotation, value in asked.items():
        is_spent = is_served(view.state, annotation, value) and value != running_restore(view.state)
        if annotation in REQUESTS and is_spent:
            return f"{value} was served before"
        actions = _JUDGES[annotation].plan(then).actions if annotation in _JUDGES else ()
        if refusal := next((action for action in actions if action.type is REFUSE), None):
            return refusal.why
    return next((why for name, why in ineffective_acknowledgements(then).items() if name in lost), "")
