#!/usr/bin/env bash
# clean.sh: removes the kubelet and everything else of Kubernetes, with or without a prior `kubeadm reset`. Idempotent.
. ./common.sh

take_over
end_take_over
installed kubelet || exit 0

stop_service kubelet kubelet.service
if [ -S /run/containerd/containerd.sock ] && [ -x /usr/bin/crictl ]; then
  /usr/bin/crictl -t 60s rmp -a -f || log "some pods remain; clean-cri.sh removes them"
fi
unmount_below /var/lib/kubelet/
rm -rf /var/lib/kubelet /etc/kubernetes /var/lib/etcd /var/log/pods /var/log/containers /var/log/kubernetes
restore_swap
uninstall kubelet
reload_network_manager
log "removed Kubernetes"
