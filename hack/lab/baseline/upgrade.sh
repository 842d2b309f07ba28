#!/usr/bin/env bash
# Baseline for benchmarks: upgrades a cluster that baseline.sh created, in the way that kubeadm's documentation describes, without SealCluster.
# Arguments: see common.sh.
set -euo pipefail
. "$(dirname "$0")/common.sh"

install_program() { on "$1" "install -m 755 $rootfs/bin/$2 /usr/bin/$2.new && mv /usr/bin/$2.new /usr/bin/$2"; }

# upgrade HOST COMMAND...: upgrades what kubeadm manages, then kubelet on the drained node.
upgrade() {
  local node
  node=$(on "$1" hostname)
  install_program "$1" kubeadm
  on "$1" kubeadm upgrade "${@:2}" --ignore-preflight-errors SystemVerification
  until_true 120 kubectl get --raw /readyz
  kubectl drain "$node" --ignore-daemonsets --delete-emptydir-data
  install_program "$1" kubectl
  install_program "$1" kubelet
  on "$1" systemctl restart kubelet
  until_true 120 kubectl wait "node/$node" --for="jsonpath={.status.nodeInfo.kubeletVersion}=$version" --timeout=30s
  until_true 120 kubectl wait "node/$node" --for=condition=Ready --timeout=30s
  until_true 120 kubectl uncordon "$node" # the static pods restart with the new kubelet
}

upgrade_first() { upgrade "$1" apply "$version" --yes; }

upgrade_next() { upgrade "$1" node; }

every "${hosts[@]}" -- push
stage push
every "$first" -- upgrade_first
for host in "${masters[@]:1}"; do every "$host" -- upgrade_next; done
stage masters
for host in "${workers[@]}"; do every "$host" -- upgrade_next; done
stage workers
until_true 120 kubectl rollout status deployment/hello --timeout=5s
stage hello
write_result ""
