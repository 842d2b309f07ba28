"""Whether the cluster can spare a host now: may it be drained, restarted, rebooted or powered off?

Updates, maintenance, removals, repairs and rotations all stop hosts, and know nothing of each other. Together they could take etcd's quorum,
the last API server or too many workers. So each type of action declares what it *stops*, and `rules/admission.py` passes every action through these
rules. A *drain* cordons a Node and evicts its pods. The *budget* is the number of hosts that may be out of service at once.

- May a host be rebooted now, or its etcd member, API server or controllers be stopped? `disruption.py`
- How many hosts may be drained at once, and which ones count against `spec.rollout.maxUnavailable`? `drains.py`
- Which hosts may be out of service together, by their rack or zone? `topology.py`
- Does the next drain wait for the objects in `spec.rollout.gates` to be healthy? `health_gates.py`
- Could the pods that it evicts return? `refused_pods.py`
- When may a drained host take pods again? `trial.py`

These rules serve all phases, and `maintenance` does nothing but drain. A drain is recorded in the host's `InventoryEntry` and on its
Node. Whether a host needs a reboot at all is decided in `rules/hosts/operating_system.py`.
"""
