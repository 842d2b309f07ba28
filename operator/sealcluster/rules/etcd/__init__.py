"""Keeping etcd and its data alive, and getting the data back after a disaster.

etcd holds every object of the cluster, and works only while most of its members do, which is its *quorum*. A *snapshot* is a copy of its
database on a control-plane host. A *backup* is a snapshot with the cluster's records and keys, which is kept on workers, in the state
directory or in an S3 store. A *restore* rolls the existing control plane back to a snapshot. A *rebuild* makes a new control plane from a
backup, after all its hosts were lost. Both give up writes, so only a person can ask for them.

- Is etcd healthy, and how full is it? `health.py`, and `quota.py` for the quota in the spec
- May an unreachable host still be changing the members? `lock.py`
- Which version of etcd must all members run before an upgrade? `versions.py`
- Are the data of a member damaged? `damage.py`
- Does etcd answer from the cluster's data, or from empty or older ones? `data_identity.py`, and `data_loss.py` for what people are told
- When is a snapshot taken, and which snapshots must stay? `snapshots.py`
- Which hosts get a timer, and a copy of the records? `safeguards.py`
- How do these timers renew the backups on workers? `copies_by_hosts.py`
- Which snapshot becomes the next backup, and when is one deleted from the S3 store? `backups.py`
- Which workers keep copies of the backups, and when is a copy deleted? `backup_places.py`
- Which of these copies can be used? `backup_copies.py`, and `newest_backup.py` for the S3 store
- Are they old? `backup_age.py`. What does a host have that none of them has? `unsaved.py`
- When is a restore needed or refused, and which snapshot is suggested? `restore_checks.py`
- How far has a restore come? `restore.py`
- What must be written again after it? `after_restore.py`
- Is the whole control plane lost, and has a person confirmed its rebuild? `rebuild.py`

The phases are `etcd-snapshots`, `backups`, `etcd-space`, `replace-member`, `etcd-restore` and `rebuild`. Their records include
`StateRecord.data`, `StateRecord.changing`, `StateRecord.restore` and `StateRecord.rebuild`. Whether a member may be added or removed without
losing the quorum is decided in `core/etcd/quorum.py`.
"""
