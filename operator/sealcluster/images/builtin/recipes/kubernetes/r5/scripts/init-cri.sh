#!/usr/bin/env bash
# init-cri.sh REGISTRY_DOMAIN REGISTRY_PORT: installs and starts containerd. Idempotent.
. ./common.sh
. ./stage-containerd.sh

domain=${1:-sealos.hub}
port=${2:-5000}
next=$STATE/containerd.next
profile=cri-containerd.apparmor.d
profiles=/sys/kernel/security/apparmor/profiles
# In /run, because a reboot unloads the profile too.
stale_profile=/run/sealcluster-stale-apparmor-profile
# What containerd reads at its start besides its configuration: the proxy's settings, and the CAs that the host trusts.
start_files=(/etc/environment /etc/profile.d/zz-kubernetes-no-proxy.sh /usr/bin/kubernetes-proxy-env
  /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/ca-bundle.pem)

# Prints what the cluster reaches without a proxy. kubeadm copies the list into the API server's pod once, so it has to
# cover hosts that join later: therefore whole networks, and no addresses of hosts.
direct_destinations() {
  local networks
  networks=$(ip -4 route show scope link | awk '$1 ~ /\// && $3 !~ /^(cni|flannel|cali|cilium)/ { printf ",%s", $1 }')
  printf '%s' "localhost,127.0.0.1,$domain,${apiServerHost:-apiserver.cluster.local},.svc,.${dnsDomain:-cluster.local}"
  printf '%s' ",${podSubnet:-},${serviceSubnet:-},${defaultVIP:-},10.0.0.0/8,172.16.0.0/12,192.168.0.0/16$networks"
  printf '%s' "${podSubnetIPv6:+,$podSubnetIPv6}${serviceSubnetIPv6:+,$serviceSubnetIPv6}"
}

# can_overlay FOLDER: succeeds if overlayfs works on FOLDER's file system. It fails on top of another overlay.
can_overlay() {
  local probe result=1
  probe=$(mktemp -d "$1/.probe-XXXXXX")
  mkdir "$probe/lower" "$probe/upper" "$probe/work" "$probe/merged"
  if mount -t overlay -o "lowerdir=$probe/lower,upperdir=$probe/upper,workdir=$probe/work" probe "$probe/merged"; then
    umount "$probe/merged"
    result=0
  fi
  rm -rf "$probe"
  return $result
}

# Prints the image's configuration with the values that depend on the host.
configuration() {
  local root snapshotter=overlayfs restrict=false
  root=$(sed -n 's/^root = "\(.*\)"$/\1/p' "$ROOTFS/etc/config.toml")
  make_folder "${root:=/var/lib/containerd}"
  if grep -q 'snapshotter = "auto"' "$ROOTFS/etc/config.toml" && ! can_overlay "$root"; then
    log "overlayfs does not work on $root: using plain copies (snapshotter native)"
    snapshotter=native
  fi
  # A container may have no permission to lower an OOM score.
  if shared_kernel; then restrict=true; fi
  sed -e "s/snapshotter = \"auto\"/snapshotter = \"$snapshotter\"/" \
    -e "s/restrict_oom_score_adj = \"auto\"/restrict_oom_score_adj = $restrict/" "$ROOTFS/etc/config.toml"
}

# Gives the drop-ins of others the pause image. They stay theirs: with their owner and mode, and after the host is released.
update_drop_ins() {
  local file real
  for file in "${drop_in%/*}"/*.toml; do
    [ -f "$file" ] || continue
    if with_pause_image "$STATE/config.new" "$file" | cmp -s - "$file"; then continue; fi
    real=$(readlink -f "$file")
    cp -a "$real" "$real.sealcluster"
    with_pause_image "$STATE/config.new" "$real" | dd of="$real.sealcluster" conv=fsync status=none
    mv -f "$real.sealcluster" "$real"
    log "updated the pause image in $file"
  done
}

put_configuration() {
  if [ -f "$next/conf.d/${drop_in##*/}" ]; then
    put cri "$next/conf.d/${drop_in##*/}" "$drop_in" 0600
  else
    rm -f "$drop_in"
  fi
  update_drop_ins
  if edited "$STATE/config.new"; then
    log "$config was edited and stays; the image's version is $STATE/config.new"
    cmp -s "$next/config.toml" "$config" || put cri "$next/config.toml" "$config" 0600
  else
    put cri "$STATE/config.new" "$config" 0600
    mv "$STATE/config.new" "$STATE/config.written"
  fi
}

# containerd loads its AppArmor profile only if none of that name is loaded, so that of an earlier version would stay.
note_stale_profile() {
  if grep -qs "^$profile " "$profiles" && ! cmp -s "$ROOTFS/cri/bin/containerd" /usr/bin/containerd; then
    touch "$stale_profile"
  fi
}

# Unloading the profile would leave running containers unconfined. ctr has the same profile as containerd, and replaces
# the loaded one in place when it defines a container and sees an empty list of profiles. The container never runs.
reload_profile() {
  local ctr=(/usr/bin/ctr --namespace sealcluster)
  [ -e "$stale_profile" ] || return 0
  if [ -n "$("${ctr[@]}" containers list --quiet)" ]; then "${ctr[@]}" containers delete apparmor; fi
  # shellcheck disable=SC2016 # the inner shell expands them
  unshare --mount sh -c 'mount --bind /dev/null "$0" && exec "$@"' "$profiles" \
    "${ctr[@]}" containers create --rootfs --apparmor-default-profile "$profile" "$next" apparmor true ||
    die "the AppArmor profile $profile of the earlier containerd cannot be replaced; reboot the host"
  "${ctr[@]}" containers delete apparmor
  "${ctr[@]}" namespaces remove sealcluster >/dev/null || log "containerd keeps the empty namespace sealcluster"
  rm -f "$stale_profile"
  log "reloaded the AppArmor profile $profile"
}

# Prints a digest of what containerd reads only at its start. `config dump` also covers files that are imported from elsewhere.
start_settings() {
  local file
  {
    /usr/bin/containerd config dump 2>/dev/null
    systemctl cat containerd.service
    for file in "${start_files[@]}"; do [ ! -f "$file" ] || printf '%s\n' "$(<"$file")"; done
  } | sha256sum
}

# runs_with DIGEST: succeeds if containerd works, is the installed program, and has started with these settings.
runs_with() {
  local file started=/run/containerd-proxy/env # the service writes it at each start
  [ -f "$STATE/cri.started" ] && [ "$(<"$STATE/cri.started")" = "$1" ] || return 1
  # Somebody else may have restarted it with an edit that is undone by now.
  for file in "${start_files[@]}" "$config" "${drop_in%/*}"{,/*} "$UNITS"/containerd.service{,.d,.d/*}; do
    [ ! "$file" -nt "$started" ] || return 1
  done
  [ "/proc/$(systemctl show -p MainPID --value containerd.service)/exe" -ef /usr/bin/containerd ] || return 1
  timeout 10 "$ROOTFS/bin/crictl" --config "$ROOTFS/etc/crictl.yaml" pods --quiet >/dev/null 2>&1
}

start_containerd() {
  local settings
  settings=$(start_settings) || die "reading containerd's settings failed: try 'containerd config dump'"
  if runs_with "$settings"; then
    log "containerd is unchanged"
    return
  fi
  rm -f "$STATE/cri.started"
  systemctl restart containerd.service ||
    die "containerd does not start: $(journalctl -u containerd.service -n 8 --no-pager -o cat)"
  printf '%s\n' "$settings" >"$STATE/cri.started"
}

check_variables
take_over
# From here on there is something to clean, even if the check below fails.
touch "$STATE/cri.files"
trap 'rm -rf "$next"' EXIT
(umask 077 && : >"$STATE/config.new")
configuration >"$STATE/config.new"
stage_configuration "$STATE/config.new" "$next"
note_stale_profile
put_programs cri "$ROOTFS/cri/bin" /usr/bin
put_programs cri "$ROOTFS/cni/bin" /opt/cni/bin
bash registry-hosts.sh "$domain:$port"
make_folder "${drop_in%/*}"
put_configuration

sed "s#@CLUSTER@#$(direct_destinations)#" "$ROOTFS/etc/no-proxy.sh" |
  put_text cri /etc/profile.d/zz-kubernetes-no-proxy.sh 0644
put cri "$ROOTFS/scripts/proxy-env.sh" /usr/bin/kubernetes-proxy-env 0755
put cri "$ROOTFS/scripts/wait-for-mounts.sh" /usr/bin/kubernetes-wait-for-mounts 0755
list_mount_records cri containerd kubelet

# containerd creates these.
for folder in /opt/containerd{,/bin,/lib}; do make_folder "$folder"; done
put cri "$ROOTFS/etc/containerd.service" "$UNITS/containerd.service" 0644
systemctl enable --quiet --no-reload containerd.service
systemctl daemon-reload
start_containerd
reload_profile
log "containerd runs"
