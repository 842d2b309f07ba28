"""What kubeadm and the kubelets are told, and which Kubernetes version and taints each Node gets.

The configuration comes from the images, the spec and SealCluster's own defaults. These rules collect its *inputs*, from which `render/kubeadm`
writes the documents. kubeadm accepts many settings with which a cluster cannot work, so they are also compared with the rest of the spec.
A *patch* changes what kubeadm writes on one host.

- Which values go into the kubeadm configuration and into certificates? `kubeadm_inputs.py`
- Which settings in `spec.kubeadm` contradict the hosts or the pod network? `kubeadm_conflicts.py`
- What does a valid spec say in vain, so that it gets a warning? `spec_doubts.py`
- Which settings does the kubelet of one host get? `kubelet_settings.py`
- How do its flags change, and which edits of `init` and `join` are refused? `kubelet_flags.py`
- Which edits of `spec.kubeadm` does a running cluster refuse, with those of `init` and `join`? `refused_settings.py`
- Do new settings of a kubelet leave less room for pods, so that they need a drain? `kubelet_capacity.py`
- Which version does a host run, and to which one does kubeadm upgrade it next? `kubernetes_versions.py`
- Which taints must a Node have? `taints.py`
- How does CoreDNS get its quicker readiness probe? `dns_patch.py`

The phases that create, join and update hosts use these rules, and `node-settings` sets the taints. `StateRecord.made_from` has the settings
that the cluster runs with, and `StateRecord.version` its version.
"""
