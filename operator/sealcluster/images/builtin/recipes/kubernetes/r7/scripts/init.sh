#!/usr/bin/env bash
# init.sh: prepares the host for kubeadm. Idempotent.
. ./common.sh

# Prints the sysctls for this host.
sysctls() {
  local name minimum file
  cat "$ROOTFS/etc/sysctl-network.conf"
  if shared_kernel; then return; fi
  cat "$ROOTFS/etc/sysctl-kubelet.conf"
  grep '^[a-z]' "$ROOTFS/etc/sysctl-minimums.conf" | while read -r name _ minimum; do
    file=/proc/sys/${name//.//}
    if [ -e "$file" ] && [ "$(<"$file")" -le "$minimum" ]; then echo "$name = $minimum"; fi
  done
}

apply_sysctls() {
  local name value file
  grep '^[a-z]' "$1" | while read -r name _ value; do
    file=/proc/sys/${name//.//}
    [ ! -e "$file" ] || [ "$(<"$file")" = "$value" ] || echo "$value" >"$file"
  done
}

disables_swap() {
  case ${disableSwap:-auto} in
  auto) ! shared_kernel ;;
  *) [ "$disableSwap" = true ] ;;
  esac
}

# link_binaries FILE...: links the binaries of these names in /usr/bin into the folder that comes first on SealCluster's PATH.
# So they win over those of the host in /usr/local and /usr/sbin, and all other commands are found as before.
link_binaries() {
  local file link
  make_folder "$STATE/bin"
  for file; do
    link=$STATE/bin/${file##*/}
    list kubelet "$link"
    [ -L "$link" ] || ln -s "/usr/bin/${file##*/}" "$link"
  done
}

take_over
put kubelet "$ROOTFS/etc/crictl.yaml" /etc/crictl.yaml 0644
put_programs kubelet "$ROOTFS/bin" /usr/bin
link_binaries "$ROOTFS"/bin/* "$ROOTFS"/cri/bin/*
# Charts and the commands of application images run on control-plane hosts.
if [[ ,${SEALOS_SYS_RUN_MODE:-master}, == *,master,* ]]; then
  put kubelet "$ROOTFS/helm/helm" /usr/bin/helm 0755
  link_binaries helm
fi

if [ -d /etc/NetworkManager ]; then
  put kubelet "$ROOTFS/etc/network-manager.conf" /etc/NetworkManager/conf.d/90-kubernetes.conf 0644
  reload_network_manager
fi
# systemd-networkd reads the file at its next start, before it would delete anything. A restart now could cut the host off.
if systemctl is-active --quiet systemd-networkd.service; then
  put kubelet "$ROOTFS/etc/networkd.conf" /etc/systemd/networkd.conf.d/90-kubernetes.conf 0644
fi

put kubelet "$ROOTFS/etc/modules.conf" /etc/modules-load.d/kubernetes.conf 0644
sysctls | put_text kubelet /etc/sysctl.d/99-kubernetes.conf 0644
if disables_swap; then keep_swap_off; else restore_swap; fi
put kubelet "$ROOTFS/scripts/prepare-kernel.sh" /usr/bin/kubernetes-prepare-kernel 0755
/usr/bin/kubernetes-prepare-kernel
apply_sysctls /etc/sysctl.d/99-kubernetes.conf

put kubelet "$ROOTFS/etc/kubelet.service" "$UNITS/kubelet.service" 0644
put kubelet "$ROOTFS/etc/10-kubeadm.conf" "$UNITS/kubelet.service.d/10-kubeadm.conf" 0644
systemctl enable --quiet --no-reload kubelet.service
systemctl daemon-reload
end_take_over

# containerd has the registry's password. After a restart it needs a moment to read the state of its pods.
wait_for 60 "containerd's CRI" /usr/bin/crictl version
/usr/bin/crictl pull "${registryDomain:?}:${registryPort:?}/${sandboxImage:?}"
log "the host is ready for kubeadm"
