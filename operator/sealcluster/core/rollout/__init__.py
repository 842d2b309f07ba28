"""What differs between the hosts and the spec, and what is observed while they are updated.

A joined host is *outdated* if it runs other images or files than the spec asks for. It keeps them until the phase `rollout` begins its
*update*, so every other phase must know what it still runs. That is read from the hosts' journals. `rules/rollout` decides the order.

- Which hosts are outdated, are being updated, or have other settings? `updates.py`
- How are the binaries of the next version asked about flags, and what do their answers mean? `flag_check.py`
- Are the workloads that a drain has moved as available as before? `applications.py`
- Which pod must a drain leave running, because it is the last working one of its workload? `last_replicas.py`
- Which spec does the cluster run while its update waits? `running_spec.py`
"""
