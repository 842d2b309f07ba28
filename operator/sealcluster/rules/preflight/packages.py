"""Which packages would let a host pass preflight. Pure."""

from __future__ import annotations

from collections.abc import Iterable

from sealcluster.core.facts import HostFacts
from sealcluster.core.needs import Installation, Needs
from sealcluster.core.view import ClusterView
from sealcluster.rules.preflight.commands import module_package, package_manager, packages_of
from sealcluster.rules.preflight.report_line import CLUSTER, Check
from sealcluster.rules.preflight.system import NOT_ASKED

_OF_COMMANDS = ("tools", "kubeadm-tools")
_OF_MODULES = "kernel-modules"


def installations(view: ClusterView, checks: Iterable[Check]) -> dict[str, Installation]:
    """Return by host what to install, whether or not the spec allows it.

    A host that is refused for anything else too has no entry: it may be the wrong machine, and must stay as it is.
    """
    failed: dict[str, dict[str, Check]] = {}
    for check in (check for check in checks if check.blocks):
        if check.scope == CLUSTER:
            return {}
        failed.setdefault(check.host, {})[check.id] = check
    found = {}
    for name, by_id in failed.items():
        facts = view.hosts[name].facts
        if facts is not None and facts.owner is None and (installation := _mending(facts, by_id)):
            found[name] = installation
    return found


def being_prepared(view: ClusterView, checks: Iterable[Check]) -> frozenset[str]:
    """Return the hosts that fail preflight now, and that nobody has to mend: they get packages, or another observation."""
    failed = [check for check in checks if check.blocks]
    installing = installations(view, failed) if view.spec.install_packages else {}
    return frozenset(installing) | {check.host for check in failed if check.id == NOT_ASKED}


def _mending(facts: HostFacts, failed: dict[str, Check]) -> Installation | None:
    manager = package_manager(facts)
    if not manager or failed.keys() - {*_OF_COMMANDS, _OF_MODULES}:
        return None
    commands = frozenset(command for name in _OF_COMMANDS if name in failed for command in failed[name].value.split())
    modules = frozenset(failed[_OF_MODULES].value.split() if _OF_MODULES in failed else ())
    for_modules = [module_package(facts)] if modules else []
    if not all(for_modules):
        return None
    return Installation(manager, (*packages_of(commands, manager), *for_modules), Needs(commands, modules))
