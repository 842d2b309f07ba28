"""Keeps a remedy only if its request would be accepted now. The rules that judge real requests decide. Pure."""

from dataclasses import replace

from sealcluster.api import RESTORE_ANNOTATION, ROTATE_ENCRYPTION_KEY_ANNOTATION
from sealcluster.api.remedies import ManagedBy, Remedy, joined
from sealcluster.api.validation.spec import validate
from sealcluster.core.safety.activities import running_restore
from sealcluster.core.view import ClusterView
from sealcluster.rules.etcd.restore_checks import obstacle
from sealcluster.rules.keys.encryption import reason_to_keep_key


def acceptable(view: ClusterView, remedy: str | Remedy) -> str | Remedy:
    """Return the remedy, or what else helps and why its request would be refused."""
    if not isinstance(remedy, Remedy) or remedy.otherwise is None:
        return remedy
    spec = view.spec.model_copy(update={"hosts": tuple(host for host in view.spec.hosts if host.name not in remedy.removed)})
    if spec.hosts != view.spec.hosts and (errors := validate(spec)):
        return joined(remedy.otherwise, f"a spec without {', '.join(remedy.removed)} would be refused ({errors[0]})")
    hosts = {name: replace(host, spec=None) if name in remedy.removed else host for name, host in view.hosts.items()}
    # Remedies send the users of a self-managed cluster to the command line, whose rules do not differ otherwise.
    then = replace(view, spec=spec, hosts=hosts, annotations={**view.annotations, **remedy.annotations}, managed_by=ManagedBy.COMMAND_LINE)
    restore = remedy.annotations.get(RESTORE_ANNOTATION)
    is_new = restore != running_restore(view.state)  # one that has begun is not judged again
    if restore and is_new and (found := obstacle(then, restore)):
        return joined(remedy.otherwise, f"a restore would be refused now ({found.why})")
    return remedy.otherwise if ROTATE_ENCRYPTION_KEY_ANNOTATION in remedy.annotations and reason_to_keep_key(then) else remedy
