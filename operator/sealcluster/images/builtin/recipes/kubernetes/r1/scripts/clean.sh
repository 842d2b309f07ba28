#!/usr/bin/env bash
# clean.sh: undoes init.sh, with or without a prior `kubeadm reset`. Idempotent.
# SealCluster itself removes the data of kubelet and etcd: their folders may be links, or hold data of others.
. ./common.sh

take_over
end_take_over
installed kubelet || exit 0

stop_service kubelet kubelet.service
if [ -S /run/containerd/containerd.sock ] && [ -x /usr/bin/crictl ]; then
  /usr/bin/crictl -t 60s rmp -a -f || log "some pods remain; clean-cri.sh removes them"
fi
unmount_below /var/lib/kubelet/
restore_swap
uninstall kubelet
reload_network_manager
log "removed Kubernetes"
