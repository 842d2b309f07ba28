#!/usr/bin/env bash
# Functions that combine the image's configuration of containerd with what others have added on the host.
config=/etc/containerd/config.toml
drop_in=/etc/containerd/conf.d/00-sealcluster.toml

# edited IMAGE_CONFIG: succeeds if somebody has changed the configuration since we wrote it, as installers of GPU runtimes
# do. An empty file is what a crash leaves.
edited() {
  [ -s "$config" ] && [ -f "$STATE/config.written" ] && ! earlier_image &&
    ! cmp -s "$config" "$STATE/config.written" && ! cmp -s "$config" "$1"
}

# with_pause_image IMAGE_CONFIG FILE: prints FILE with the image's pause image in place of another one from the same registry.
# Installers copy it into their files with the rest of its section. A later drop-in of ours could not correct that in
# containerd 1, where it would replace the whole section.
with_pause_image() {
  local pause registry
  pause=$(sed -n -E '/^ *sandbox_image = "/ { s/^[^"]*"([^"]*)".*/\1/p; q; }' "$1")
  registry=${pause%%/*}
  LC_ALL=C sed -E "s#^([[:space:]]*sandbox(_image)?[[:space:]]*=[[:space:]]*[\"'])${registry//./\\.}/[^\"']*#\1$pause#" "$2"
}

# stage_configuration IMAGE_CONFIG NEXT_FOLDER: writes the files that containerd is to get into the folder, and checks them.
stage_configuration() {
  local image_config=$1 next=$2 file
  rm -rf "$next"
  (umask 077 && mkdir -p "$next/conf.d")
  for file in "${drop_in%/*}"/*.toml; do
    if [ -f "$file" ] && [ "$file" != "$drop_in" ]; then
      with_pause_image "$image_config" "$file" >"$next/conf.d/${file##*/}"
    fi
  done
  if ! edited "$image_config"; then
    cp "$image_config" "$next/config.toml"
  elif [[ $("$ROOTFS/cri/bin/containerd" --version) =~ ^containerd\ [^\ ]+\ v?1\. ]]; then
    # In containerd 1, a drop-in would replace the whole section of the CRI plugin, and with it the additions.
    with_pause_image "$image_config" "$config" >"$next/config.toml"
  else
    cp "$config" "$next/config.toml"
    grep -v '^imports = ' "$image_config" >"$next/conf.d/${drop_in##*/}"
    grep -q '^ *imports *=' "$config" || sed -i '1i imports = ["/etc/containerd/conf.d/*.toml"]' "$next/config.toml"
  fi
  bash check-containerd.sh "$ROOTFS/cri/bin/containerd" "$image_config" "${config%/*}" "$next"
}
