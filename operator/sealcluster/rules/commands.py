"""The commands that remedies name, written for the cluster's manager. Pure."""

from sealcluster.api import (
    ACKNOWLEDGE_DATA_ANNOTATION,
    ACKNOWLEDGE_LOST_ANNOTATION,
    POWER_ANNOTATION,
    REPAIR_ANNOTATION,
    RESTORE_ANNOTATION,
    RETIRE_AUTHORITIES_ANNOTATION,
    ROTATE_ALL_KEYS_ANNOTATION,
    ROTATE_AUTHORITIES_ANNOTATION,
    ROTATE_ENCRYPTION_KEY_ANNOTATION,
    SNAPSHOT_ANNOTATION,
    TAKE_OVER_ANNOTATION,
)
from sealcluster.core.power import PowerRequest
from sealcluster.core.requests import unused_value
from sealcluster.core.view import ClusterView

_COMMANDS = {
    ACKNOWLEDGE_DATA_ANNOTATION: "retry {name} --acknowledge-data {value}",
    ACKNOWLEDGE_LOST_ANNOTATION: "retry {name} --acknowledge-lost {value}",
    RETIRE_AUTHORITIES_ANNOTATION: "rotate-authorities {name} --retire",
    ROTATE_ALL_KEYS_ANNOTATION: "rotate-authorities {name} --all-keys",
    ROTATE_AUTHORITIES_ANNOTATION: "rotate-authorities {name}",
    ROTATE_ENCRYPTION_KEY_ANNOTATION: "rotate-encryption-key {name}",
    SNAPSHOT_ANNOTATION: "snapshots {name} --take",
    TAKE_OVER_ANNOTATION: "take-over {name}",
}
"""The command that stands for an annotation where no operator reads one."""
_OPTIONS = "--overwrite --field-manager=sealcluster"
"""The options of `kubectl annotate`. Each apply of Flux removes the fields of all managers whose name begins with kubectl."""


def request_command(view: ClusterView, annotation: str, value: str) -> str:
    """Return how a person makes the request for which this annotation stands."""
    if annotation == RESTORE_ANNOTATION:
        return restore_command(view, value)
    if view.by_operator:
        return _annotate(view, annotation, value)
    if annotation not in _COMMANDS:
        return f'add the annotation {annotation}: "{value}" to the SealCluster, and apply it again'
    return "sealcluster " + _COMMANDS[annotation].format(name=view.name, value=value)


def restore_command(view: ClusterView, request: str, lost: str = "") -> str:
    """Return how a person restores etcd. `lost` acknowledges lost hosts, as HOST=MACHINE-ID with commas."""
    if view.by_operator and not view.inside:
        if lost:
            return f"{loss_command(view, lost)} {RESTORE_ANNOTATION}={request}"
        return _annotate(view, RESTORE_ANNOTATION, request)
    command = f"sealcluster restore {view.name} --snapshot {request.partition('@')[0].strip()}"
    if lost:
        command += f" --acknowledge-lost {lost}"
    return f"sealcluster take-back {view.name}, then {command}" if view.inside else command


def snapshots_command(view: ClusterView) -> str:
    """Return the command that takes a snapshot and stores it as a backup."""
    if view.by_operator and not view.inside:
        return f"kubectl seal snapshots {view.name} -n {view.namespace} --take"
    return f"sealcluster snapshots {view.name} --take"


def backup_command(view: ClusterView) -> str:
    """Return the command that writes a backup to a file."""
    if view.by_operator and not view.inside:
        return f"kubectl seal backup FILE -c {view.name} -n {view.namespace}"
    return f"sealcluster backup FILE -c {view.name}"


def power_command(view: ClusterView, request: PowerRequest) -> str:
    """Return how a person has hosts switched, or says that they are off."""
    if view.by_operator and not view.inside:
        return _annotate(view, POWER_ANNOTATION, unused_value(view.state, POWER_ANNOTATION, str(request)))
    return f"sealcluster power {request.verb} {' '.join(request.hosts)} -c {view.name}"


def repair_command(view: ClusterView, host: str) -> str:
    """Return how a person allows the repairs that interrupt a sick host."""
    if view.by_operator and not view.inside:
        return _annotate(view, REPAIR_ANNOTATION, unused_value(view.state, REPAIR_ANNOTATION, host))
    return f"sealcluster repair {host} -c {view.name}"


def loss_command(view: ClusterView, lost: str) -> str:
    """Return how a person acknowledges lost hosts. `lost` is HOST=MACHINE-ID with commas."""
    if not view.by_operator:
        return request_command(view, ACKNOWLEDGE_LOST_ANNOTATION, lost)
    return f"kubectl annotate sealcluster {view.name} {ACKNOWLEDGE_LOST_ANNOTATION}={lost} -n {view.namespace} {_OPTIONS}"


def removal_commands(view: ClusterView, host: str, lost: str) -> str:
    """Return how a person takes a host out of the spec and acknowledges that it is lost."""
    if not view.by_operator:
        file = f"{view.name}.yaml"
        edit = f"sealcluster status {view.name} -o yaml > {file}, delete {host} in that file"
        return f"{edit}, then sealcluster apply -f {file} --acknowledge-lost {lost}"
    if view.written_by:
        edit = f"delete {host} in Git or wherever {view.written_by} reads the spec"
        return f"{edit}, and run before or after that: {loss_command(view, lost)}"
    index = next(index for index, listed in enumerate(view.spec.hosts) if listed.name == host)
    path = f"/spec/hosts/{index}"
    patch = f'[{{"op":"test","path":"{path}/name","value":"{host}"}},{{"op":"remove","path":"{path}"}}]'
    return f"kubectl patch sealcluster {view.name} -n {view.namespace} --type=json -p '{patch}' && {loss_command(view, lost)}"


def annotate_command(name: str, namespace: str, annotation: str, value: str) -> str:
    """Return how a person sets an annotation of this SealCluster."""
    return f"kubectl annotate sealcluster {name} -n {namespace} {_OPTIONS} {annotation}={value}"


def _annotate(view: ClusterView, annotation: str, value: str) -> str:
    return annotate_command(view.name, view.namespace, annotation, value)
