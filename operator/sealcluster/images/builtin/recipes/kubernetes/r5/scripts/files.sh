#!/usr/bin/env bash
# Installs files so that it can be undone. Each part (cri, kubelet, registry) lists its files in $STATE/PART.files before
# it writes them. A file that the host had before is kept below $STATE/originals.
STATE=/var/lib/sealcluster/image

# installed PART: succeeds if these scripts have begun to install the part.
installed() { [ -e "$STATE/$1.files" ]; }

# earlier_image: succeeds if an image with sealos' scripts has set up this host.
earlier_image() { [ -e /usr/bin/kubelet-pre-start.sh ]; }

# take_over: lists the files of such an image as our own, so that they are removed in the end and not restored.
take_over() {
  mkdir -p "$STATE"
  earlier_image || return 0
  list cri /usr/bin/{containerd,containerd-shim-runc-v2,ctr,runc} "$UNITS/containerd.service" \
    /etc/containerd/config.toml /etc/containerd/certs.d/{_default,"${registryDomain:?}:${registryPort:?}"}/hosts.toml \
    /etc/ld.so.conf.d/containerd.conf /opt/containerd/lib/*
  list kubelet /usr/bin/{kubeadm,kubelet,kubectl,crictl} /etc/crictl.yaml "$UNITS/kubelet.service" \
    "$UNITS/kubelet.service.d/10-kubeadm.conf" /etc/modules-load.d/kubernetes.conf /etc/sysctl.d/99-kubernetes.conf
  # Packages install conntrack in /usr/sbin. Where that is the same folder, the file may be theirs.
  [ /usr/bin/conntrack -ef /usr/sbin/conntrack ] || list kubelet /usr/bin/conntrack
  if [ -e "$UNITS/registry.service" ]; then
    list registry /usr/bin/registry "$UNITS/registry.service" \
      "${registryConfig:-/etc/registry}"/{registry_config.yml,registry_htpasswd}
  fi
  printf '%s\n' /etc/containerd{,/certs.d{,/_default,"/$registryDomain:$registryPort"}} /opt/containerd{,/lib} \
    "$UNITS/kubelet.service.d" "${registryConfig:-/etc/registry}" >>"$STATE/folders"
}

end_take_over() { rm -f /usr/bin/kubelet-pre-start.sh; }

# listed PART FILE: succeeds if the file is on the part's list. It runs for every file, so it starts no process.
listed() {
  local line
  installed "$1" || return 1
  while IFS= read -r line || [ -n "$line" ]; do
    [ "$line" != "$2" ] || return 0
  done <"$STATE/$1.files"
  return 1
}

# list PART FILE...
list() {
  local part=$1 file
  shift
  for file; do
    listed "$part" "$file" || printf '%s\n' "$file" >>"$STATE/$part.files"
  done
}

make_folder() {
  [ ! -d "$1" ] || return 0
  [ -d "${1%/*}/" ] || make_folder "$(dirname "$1")"
  printf '%s\n' "$1" >>"$STATE/folders"
  mkdir "$1"
}

# put PART SOURCE TARGET MODE: replaces TARGET by rename, so that a running program keeps its file. A TARGET
# that is right already stays.
put() {
  local part=$1 source=$2 target=$3 mode=$4 original=$STATE/originals$3
  make_folder "${target%/*}"
  if ! listed "$part" "$target" || updated "$target"; then
    if [ -e "$target" ] || [ -L "$target" ]; then
      mkdir -p "${original%/*}"
      cp -a "$target" "$original"
      log "replacing the host's own $target until the host is released"
    fi
    list "$part" "$target"
  fi
  [ ! -e "$original.stamp" ] || rm -f "$original.stamp"
  if ! is_copy "$source" "$target" "$mode"; then
    install -m "$mode" "$source" "$target.sealcluster"
    mv -f "$target.sealcluster" "$target"
  fi
  relabel "$target"
  if [ "$mode" = 0755 ] && [ -e "$original" ]; then stamp "$target" >"$original.stamp"; fi
}

# is_copy SOURCE TARGET MODE: succeeds if TARGET is a file of ours with this content and mode, and no symbolic link.
is_copy() {
  [ -f "$2" ] && [ -O "$2" ] && [ -G "$2" ] && cmp -s "$1" "$2" && [ "$(stat -c %04a "$2")" = "$3" ]
}

stamp() { stat -c '%s %Y' "$1"; }

# updated FILE: succeeds if the package of a program that we replaced has installed it again. That one is the original now.
updated() {
  [ -s "$STATE/originals$1.stamp" ] && [ -e "$1" ] && [ "$(stamp "$1")" != "$(<"$STATE/originals$1.stamp")" ]
}

# put_text PART TARGET MODE: the same for standard input.
put_text() {
  (umask 077 && exec cat >"$STATE/text")
  put "$1" "$STATE/text" "$2" "$3"
  rm -f "$STATE/text"
}

# put_programs PART FOLDER TARGET_FOLDER
put_programs() {
  local program
  for program in "$2"/*; do
    put "$1" "$program" "$3/${program##*/}" 0755
  done
}

# relabel FILE: gives the file the SELinux context that the host's policy has for its path.
relabel() {
  if [ -e /sys/fs/selinux/enforce ] && command -v restorecon >/dev/null; then restorecon "$1"; fi
}

# uninstall PART: removes its files, restores the host's own, and removes our folders unless others have files there.
uninstall() {
  local file folder
  installed "$1" || return 0
  while read -r file; do
    if updated "$file"; then continue; fi
    rm -f "$file" "$file.sealcluster"
    if [ -e "$STATE/originals$file" ] || [ -L "$STATE/originals$file" ]; then
      cp -a "$STATE/originals$file" "$file"
      relabel "$file"
    fi
  done <"$STATE/$1.files"
  rm -f "$STATE/$1.files"
  touch "$STATE/folders"
  sort -ru "$STATE/folders" | while read -r folder; do
    [ ! -d "$folder" ] || [ -n "$(ls -A "$folder")" ] || rmdir "$folder" || log "$folder stays"
  done
  systemctl daemon-reload
}

# stop_service PART UNIT: stops and disables the service, if it is ours.
stop_service() {
  if listed "$1" "$UNITS/$2" && [ -f "$UNITS/$2" ]; then systemctl disable --now --quiet "$2"; fi
}
