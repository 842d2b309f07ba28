#!/usr/bin/env bash
# init.sh: succeeds only once for each version of Kubernetes. clean.sh resets it.
. ./common.sh

version=$(../bin/kubeadm version -o short)
if grep -q -s -x -F "$version" /etc/rough/initialized; then
  fail "init.sh has already run on this host"
fi
bash init-shim.sh
bash init-kube.sh
mkdir -p /etc/rough
echo "$version" >/etc/rough/initialized
info "init rootfs success"
