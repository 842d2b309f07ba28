"""The one table of all operations, faults and missing inputs. A new feature adds a row, and then meets every other row."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from sealcluster.api.remedies import ManagedBy
from simulator.day_two.administrator import Administrator
from simulator.day_two.operations import (
    access,
    applications,
    disks,
    drift,
    exposure,
    faults,
    hosts,
    inputs,
    planned_work,
    power,
    records,
    requests,
    reverts,
    updates,
    waiting,
)
from simulator.day_two.scenario import Cluster, Origin

_WITH_IMAGES = (Origin.PLAIN, Origin.FLANNEL, Origin.BUILT_IN)
_WITH_FLANNEL = (Origin.FLANNEL, Origin.BUILT_IN)
_OPERATORS = (ManagedBy.OUTSIDE_OPERATOR, ManagedBy.OWN_OPERATOR)


@dataclass(frozen=True)
class Operation:
    """Something that happens to a running cluster, and what it needs."""

    begin: Callable[[Administrator], Awaitable[None]]
    origins: tuple[Origin, ...] = tuple(Origin)
    managers: tuple[ManagedBy, ...] = tuple(ManagedBy)
    hosts: int = 1
    """The least number of hosts."""
    after: tuple[str, ...] = ()
    """The operations that set it up."""
    once: bool = False
    is_last: bool = False
    weight: float = 1.0
    """How often it is added to a pair. Cheap operations that hold others back deserve more, and long ones less."""

    def misfit(self, cluster: Cluster) -> str:
        """Return what it needs that this cluster lacks; empty if it fits."""
        if cluster.origin not in self.origins:
            return f"needs the origin {' or '.join(self.origins)}"
        if cluster.manager not in self.managers:
            return f"needs the manager {' or '.join(self.managers)}"
        return f"needs {self.hosts} hosts" if cluster.control_planes + cluster.workers < self.hosts else ""


OPERATIONS: dict[str, Operation] = {
    # updates
    "upgrade": Operation(updates.upgrade),
    "rollback": Operation(updates.roll_back, weight=0.5),
    "setting": Operation(updates.change_setting),
    "proxy-setting": Operation(updates.change_proxy_setting, _WITH_IMAGES),
    "approval": Operation(updates.require_approval),
    "hold": Operation(updates.hold_workers, hosts=2, weight=4),
    "ended-hold": Operation(updates.end_hold, hosts=2, after=("hold",)),
    "task": Operation(updates.run_task, _WITH_IMAGES),
    "host-script": Operation(updates.change_host_scripts, _WITH_IMAGES),
    "dropped-gate": Operation(updates.upgrade_with_dropped_gate, _WITH_IMAGES, weight=0.3),
    "tuned-etcd": Operation(updates.tune_etcd, _WITH_IMAGES, weight=0.5),
    "mistuned-etcd": Operation(updates.mistune_etcd, _WITH_IMAGES, weight=0.5),
    "logins": Operation(updates.change_logins, weight=0.5),
    "refused-logins": Operation(updates.break_logins, weight=0.5),
    "removed-logins": Operation(updates.remove_logins, after=("logins",), weight=0.3),
    "new-recipe": Operation(updates.new_recipe, (Origin.BUILT_IN,)),
    "registry-tls": Operation(updates.pull_over_tls, (Origin.BUILT_IN,), once=True, weight=4),
    "plain-registry": Operation(updates.pull_without_tls, (Origin.BUILT_IN,), after=("registry-tls",), weight=0.3),
    "convert": Operation(updates.convert, (Origin.ADOPTED,), once=True, weight=15),
    # requests
    "snapshots": Operation(requests.take_snapshots),
    "restore": Operation(requests.restore, weight=2),
    "rotate-authorities": Operation(requests.rotate_authorities),
    "custom-ca": Operation(requests.change_to_custom_ca, origins=(Origin.PLAIN, Origin.FLANNEL, Origin.BUILT_IN), weight=0.5),
    "rotate-all-keys": Operation(requests.rotate_all_keys, weight=0.5),
    "rotate-key": Operation(requests.rotate_key),
    "delete": Operation(requests.delete, once=True, is_last=True, weight=2),
    # hosts
    "add-host": Operation(hosts.add_host),
    "remove-host": Operation(hosts.remove_host, hosts=2),
    "worker-role": Operation(hosts.toggle_worker_role, weight=0.5),
    "removal-approval": Operation(hosts.guard_removals, once=True),
    "small-edits": Operation(hosts.remove_in_small_edits, hosts=3, once=True, weight=0.3),
    "short-list": Operation(hosts.shorten_hosts, hosts=2, weight=0.5),
    "maintenance": Operation(hosts.maintenance, hosts=2, weight=3),
    "move": Operation(hosts.move_host),
    "move-all": Operation(hosts.move_all, weight=0.5),
    "second-address": Operation(hosts.move_gently, weight=0.5),
    "jump-host": Operation(hosts.use_jump_host, once=True, weight=0.3),
    "reinstall": Operation(access.reinstall, hosts=2, once=True, weight=2),
    "lost-control-plane": Operation(access.lose_control_plane, _WITH_IMAGES, hosts=2, once=True, weight=0.3),
    "locked-out": Operation(access.lock_out, once=True, weight=0.5),
    # planned work
    "cordons": Operation(planned_work.cordon_by_hand, once=True, weight=0),
    "swap-hosts": Operation(planned_work.swap_hosts, hosts=2, once=True, weight=2),
    "rename-hosts": Operation(planned_work.rename_hosts, hosts=2, once=True),
    "change-roles": Operation(planned_work.change_roles, hosts=2, once=True),
    "rebooting-script": Operation(planned_work.reboot_in_script, _WITH_IMAGES),
    "reboot-by-hand": Operation(planned_work.reboot_by_hand, hosts=2, weight=0.5),
    # power
    "bmcs": Operation(power.name_bmcs, once=True, weight=0.3),
    "power-off": Operation(power.switch_off, hosts=2, after=("bmcs",)),
    "power-on": Operation(power.switch_on, after=("bmcs",), weight=0.5),
    "power-cycle": Operation(power.cycle, after=("bmcs",)),
    "freeze": Operation(power.freeze, after=("bmcs",)),
    "failover": Operation(power.fail_over, hosts=2, after=("bmcs",)),
    "dead-power-supply": Operation(power.break_power_supply, hosts=2, after=("bmcs",), weight=0.5),
    # add-ons and workloads
    "add-on": Operation(applications.install_add_on, _WITH_IMAGES),
    "add-on-value": Operation(applications.change_add_on, _WITH_IMAGES, after=("add-on",), weight=0.5),
    "removed-add-on": Operation(applications.remove_add_on, _WITH_IMAGES, after=("add-on",), weight=0.5),
    "deleted-workload": Operation(applications.delete_workload, _WITH_IMAGES, after=("add-on",), weight=0.5),
    "entry": Operation(applications.edit_entry, _WITH_IMAGES),
    "packed-images": Operation(applications.change_packed_images, _WITH_IMAGES),
    "image-user": Operation(applications.use_image, _WITH_IMAGES, after=("packed-images",), weight=0.5),
    "no-image-users": Operation(applications.stop_using_images, _WITH_IMAGES, after=("image-user",), weight=0.1),
    "newer-snapshots": Operation(applications.replace_snapshots, weight=0.3),
    "storage": Operation(applications.install_storage, _WITH_IMAGES, hosts=3, once=True),
    "applications": Operation(applications.install_applications, _WITH_IMAGES, hosts=2, once=True),
    "incompatible-application": Operation(applications.fail_on_new_version, _WITH_IMAGES, after=("applications",), once=True),
    "harmful-script": Operation(applications.fail_after_script, _WITH_IMAGES, after=("applications",), once=True),
    "local-volume": Operation(applications.claim_volume, _WITH_IMAGES),
    "pdb": Operation(applications.block_drains, weight=3),
    # the manager and its records
    "renewal": Operation(records.weeks_pass),
    "new-pod": Operation(records.replace_pod),
    "replayed-annotations": Operation(records.replay_annotations, managers=_OPERATORS),
    "old-records": Operation(records.old_records, weight=2),
    # steps back in time
    "reverted-vm": Operation(reverts.revert_vm, once=True, weight=0.3),
    "restore-by-hand": Operation(reverts.restore_by_hand, once=True, weight=0.3),
    # faults
    "drift": Operation(drift.run_playbook, weight=2),
    "waiting-update": Operation(waiting.break_while_update_waits, _WITH_IMAGES, once=True, weight=0),
    "power-loss": Operation(faults.lose_power, weight=2),
    "power-return": Operation(faults.power_returns, after=("power-loss",), weight=0.5),
    "lost-host": Operation(faults.lose_host, hosts=2),
    "lost-workloads": Operation(faults.lose_workloads, _WITH_IMAGES, hosts=2, weight=0.5),
    "sick-host": Operation(faults.sicken_host),
    "incurable-host": Operation(faults.sicken_for_good, weight=0.5),
    "broken-join": Operation(faults.join_broken_host, _WITH_IMAGES),
    "broken-update": Operation(faults.break_in_update, _WITH_IMAGES, hosts=2, weight=0.5),
    "broken-reboot": Operation(faults.break_in_reboot, _WITH_IMAGES, weight=0.5),
    "missing-proof": Operation(exposure.withhold_proof, _WITH_IMAGES, hosts=2, once=True, weight=1.5),
    "cut-off-at-gate": Operation(faults.cut_off_at_gate, _WITH_IMAGES, hosts=3, after=("storage",), weight=0.5),
    "hung-registry": Operation(faults.hang_registry, weight=0.5),
    "common-fault": Operation(faults.sicken_all, hosts=2, once=True, weight=0.5),
    "unread-edit": Operation(faults.edit_unread, weight=0.5),
    "missing-disk": Operation(disks.lose_disk, weight=0.5),
    "wrong-disk": Operation(disks.mount_wrong_disk, _WITH_IMAGES, weight=0.3),
    "replaced-disk": Operation(disks.replace_disk, _WITH_IMAGES, weight=0.3),
    "full-log-disk": Operation(disks.fill_log_disk, weight=0.5),
    "moved-disk": Operation(disks.move_disk, _WITH_IMAGES, weight=0.3),
    "deleted-nodes": Operation(faults.delete_nodes, hosts=2, weight=0.5),
    "cut-link": Operation(faults.cut_link),
    "jump-host-down": Operation(faults.stop_jump_host, after=("jump-host",), weight=0.5),
    "full-etcd": Operation(faults.fill_etcd),
    "damaged-member": Operation(faults.damage_member, _WITH_IMAGES, hosts=3, once=True),
    "unmounted-etcd": Operation(faults.unmount_etcd, once=True),
    "closed-tunnel": Operation(faults.close_tunnel, _WITH_FLANNEL, hosts=2),
    "faulty-drop-in": Operation(faults.break_drop_in, _WITH_IMAGES, weight=0.3),
    "no-forwarding": Operation(faults.stop_forwarding, _WITH_FLANNEL, hosts=2),
    "closed-kubelet": Operation(faults.close_kubelet_port, once=True, weight=0.5),
    "stale-proxy": Operation(faults.deafen_proxy, once=True, weight=0.5),
    "mistyped-corefile": Operation(faults.mistype_corefile, once=True, weight=0.5),
    "deleted-network": Operation(faults.delete_network, _WITH_FLANNEL),
    # missing inputs
    "sources": Operation(inputs.switch_sources, weight=2),
    "emptied-store": Operation(inputs.empty_store),
    "damaged-copy": Operation(inputs.damage_copy, _WITH_IMAGES),
    "broken-entry": Operation(inputs.break_entry, _WITH_IMAGES),
    "missing-text": Operation(inputs.lose_text, _WITH_IMAGES, once=True, weight=2),
    "independence": Operation(inputs.check_independence, _WITH_IMAGES, once=True, weight=0),
}
