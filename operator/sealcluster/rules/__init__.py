"""The decisions of SealCluster, as pure functions of a `ClusterView`: the spec, the stored records and what was last observed.

A phase turns these decisions into actions, and the status explains them to people. Both ask the same function, so they cannot disagree. No
rule does any IO, so each can be tested with a table of situations. A decision that only one phase needs stays in that phase's file.

Why does an action not start? `admission.py` has the one list of checks, which ask the topics.

Each folder is one topic, and its `__init__.py` names the file that decides each question. A topic imports only those that follow it in this
list. The contract in pyproject.toml has the few exceptions.

- `safety`: whether an action may run beside other work, and whether it may destroy something.
- `rotation`: what the replacement of all keys of a cluster waits for.
- `versions`: which release a cluster gets, and which one it runs.
- `self_managed`: a cluster whose operator runs inside it.
- `rollout`: updates of joined hosts, with their order, approval and progress.
- `add_ons`: applications, charts and the pod network, which are installed into the cluster.
- `adoption`: clusters that another tool has made.
- `etcd`: its health, snapshots, backups and restores, and the rebuild of a lost control plane.
- `records`: what is stored of a cluster, and whether that is out of date.
- `joins`: `kubeadm init`, and when a host may join, or join again.
- `repair`: hosts that answer but are sick, or were changed by hand.
- `power`: dead hosts, their BMCs, and fencing.
- `disruption`: whether a host may be drained, restarted or rebooted now.
- `preflight`: whether a host is fit to join.
- `removal`: hosts that leave or are lost, and the data on them.
- `registry`: how container images reach the hosts, and when they are deleted.
- `network`: load balancers, the VIP, node addresses, firewalls and /etc/hosts.
- `keys`: certificates, CAs and the key that encrypts Secrets.
- `kubeadm`: the configuration of kubeadm and of the kubelets, and the taints of Nodes.
- `hosts`: the files, scripts, reboots and data directories of one machine, and whether it is ours.

All topics share the files beside this one:

- What are the phases and the journal steps called that several topics look for? `names.py`
- How are the common waits worded? `waits.py`
- Which command does a remedy tell a person to run? `commands.py`
- Which request in an annotation is still open, and how is one refused? `requests.py`
- Which work stops while a Secret, a ConfigMap or an image is missing? `missing_inputs.py`
"""
