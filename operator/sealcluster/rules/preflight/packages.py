"""Which packages would let a host pass preflight. Pure."""

from collections.abc import Iterable

from sealcluster.core.facts import HostFacts
from sealcluster.core.images.needs import Installation, Needs
from sealcluster.core.view import ClusterView
from sealcluster.rules.preflight.commands import module_package, package_manager, packages_of
from sealcluster.rules.preflight.report_line import CLUSTER, Check
from sealcluster.rules.preflight.system import NOT_ASKED

_COMMAND_CHECKS = ("tools", "kubeadm-tools", "backup-tools")
"""The IDs of the checks whose value lists missing commands."""
_MODULE_CHECK = "kernel-modules"
"""The ID of the check whose value lists missing kernel modules."""


def installations(view: ClusterView, checks: Iterable[Check]) -> dict[str, Installation]:
    """Return by host what to install, whether or not the spec allows it.

    A host that is refused for anything else too has no entry: it may be the wrong machine, and must stay as it is.
    """
    failed_by_host: dict[str, dict[str, Check]] = {}
    for check in checks:
        if not check.blocks:
            continue
        if check.scope == CLUSTER:
            return {}
        failed_by_host.setdefault(check.host, {})[check.id] = check
    found = {}
    for name, failed in failed_by_host.items():
        facts = view.hosts[name].facts
        if facts is None or not view.hosts[name].is_blank:
            continue
        installation = _installation_for(facts, failed)
        if installation is not None:
            found[name] = installation
    return found


def being_prepared(view: ClusterView, checks: Iterable[Check]) -> frozenset[str]:
    """Return the hosts that fail preflight now, but need no person: they get packages, or another observation."""
    failed = [check for check in checks if check.blocks]
    installing = installations(view, failed) if view.spec.install_packages else {}
    return frozenset(installing) | {check.host for check in failed if check.id == NOT_ASKED}


def _installation_for(facts: HostFacts, failed: dict[str, Check]) -> Installation | None:
    """Return the installation after which all these failed checks, given by ID, would pass. None if there is none."""
    manager = package_manager(facts)
    other_failures = failed.keys() - {*_COMMAND_CHECKS, _MODULE_CHECK}
    if manager is None or other_failures:
        return None
    commands = _missing_names(failed, *_COMMAND_CHECKS)
    modules = _missing_names(failed, _MODULE_CHECK)
    packages = packages_of(commands, manager)
    if modules:
        package = module_package(facts)
        if package is None:
            return None
        packages.append(package)
    return Installation(manager, tuple(packages), Needs(commands, modules), facts.owner.cluster_id if facts.owner else "")


def _missing_names(failed: dict[str, Check], *check_ids: str) -> frozenset[str]:
    """Return the commands or modules that these checks report as missing."""
    values = [failed[check_id].value for check_id in check_ids if check_id in failed]
    return frozenset(" ".join(values).split())
