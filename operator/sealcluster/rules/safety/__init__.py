"""The two checks that keep any phase from doing harm: is this the time for its action, and may the action destroy something?

Phases plan without knowing each other, so one could begin an update in the middle of a restore. And a mistake in one of them must not be
enough to wipe a host. Both questions are therefore answered here, for all phases, and the answer is no by default.

An *activity* is what the cluster or a host is busy with, such as a restore or a maintenance. A *permit* lists the activities during which a
type of action may run. An *authorisation* allows one loss on one machine, and the executor runs no destructive job without it.

- May this action run during a restore, a rotation or a maintenance, or with records that may be old? `gate.py`
- May it run beside the jobs on its host? `other_jobs.py`
- May a host be cleaned, an etcd member removed, etcd's data replaced, or a backup deleted? `authorisations.py`

Nothing is stored: activities are derived from the records of the other topics.
"""
