"""The jobs of a `Reconciler`, which looks after one SealCluster object in the operator.

Each module may use those before it:

- `resource` holds the object as it was last seen, and the means to write its status, its events and its finalizer.
- `supervisor` starts, feeds and stops the engine, which does all the work on hosts.
- `last_applied` finds the nulls that kubectl has dropped from selectors.
- `validation` keeps an invalid spec away from the engine.
- `deletion` decides whether a deleted object's hosts are cleaned or left running, and then removes the finalizer.
- `standby` steps back while another operator manages the same cluster.
"""
