#!/usr/bin/env bash
# check-containerd.sh PROGRAM IMAGE_CONFIG HOST_FOLDER NEXT_FOLDER: fails if containerd would lack a setting that the
# cluster needs, and names the file at fault. NEXT_FOLDER has the files that are about to be written to HOST_FOLDER.
# Changes nothing. The ways to merge files differ between versions of containerd, so PROGRAM itself is asked.
. ./common.sh
shopt -s nullglob

program=$1 image_config=$2 host=$3 next=$4
own_drop_in=00-sealcluster.toml
trial=$(mktemp -d "$next.XXXXXX")
trap 'rm -rf "$trial"' EXIT

# Reads the output of `config dump`, and prints lines of NAME=VALUE. The sections have other names in containerd 2.
essentials() {
  tr -d "\"' " | awk -F= '
    /^\[/ { section = $0 }
    $1 == "disabled_plugins" && $2 ~ /[[.,]cri[].,]/ { disabled = 1 }
    section !~ /^\[plugins\.io\.containerd\.(grpc\.v1\.cri|cri\.v1\.)/ { next }
    $1 == "sandbox_image" || ($1 == "sandbox" && section ~ /pinned_images/) { pause = $2 }
    $1 == "config_path" && section ~ /\.registry\]$/ { registries = $2; sub(/:.*/, "", registries) }
    /^\[.*\.registry\.(mirrors\.|configs\..*\.tls\])/ { mirrors = 1 }
    $1 == "default_runtime_name" { chosen = $2 }
    section ~ /\.runtimes\./ {
      runtime = section
      sub(/.*\.runtimes\./, "", runtime)
      sub(/(\.options)?\]$/, "", runtime)
      if ($1 == "runtime_type") type[runtime] = $2
      if ($1 == "SystemdCgroup") systemd[runtime] = $2
    }
    END {
      # Only the shim of runc has this option.
      if (type[chosen] != "io.containerd.runc.v2") chosen = "runc"
      print "CRI=" (disabled || pause == "" ? "off" : "on")
      print "SystemdCgroup of the default runtime=" (systemd[chosen] == "true" ? "true" : "false")
      print "the pause image=" pause
      print "config_path of the registries=" registries
      print "registry.mirrors or TLS settings beside config_path=" (mirrors && registries != "" ? "set" : "none")
    }'
}

# settings MAIN DROP_IN...: prints the essentials that result from these files, or else containerd's complaint.
settings() {
  local main=$1 file
  shift
  rm -rf "${trial:?}/etc"
  mkdir -p "$trial/etc/conf.d"
  sed "s#$host/conf\.d/#$trial/etc/conf.d/#g" "$main" >"$trial/etc/config.toml"
  # An import may be relative to the main file.
  for file in "$host"/*; do
    [ -e "$trial/etc/${file##*/}" ] || ln -s "$file" "$trial/etc/"
  done
  for file; do ln -s "$file" "$trial/etc/conf.d/"; done
  if "$program" --config "$trial/etc/config.toml" config dump >"$trial/dump" 2>"$trial/errors"; then
    essentials <"$trial/dump"
  else
    echo "unreadable=$(tail -n 1 "$trial/errors" | sed "s#$trial/etc#$host#g")"
  fi
}

# faults MAIN DROP_IN...: prints in one line how the result of these files differs from what the cluster needs.
faults() {
  local name value separator=
  settings "$@" | while IFS='=' read -r name value; do
    if [ "$name" = unreadable ]; then
      printf '%s' "containerd would not start ($value)"
    elif [ "$value" != "${needed[$name]}" ]; then
      printf '%s' "$separator$name would be '$value' instead of '${needed[$name]}'"
      separator=', '
    fi
  done
}

refuse() { die "$1: with this file, $2. containerd stays as it is. $3"; }

declare -A needed
while IFS='=' read -r name value; do needed[$name]=$value; done < <(settings "$image_config")
needed[CRI]=on
needed["registry.mirrors or TLS settings beside config_path"]=none

ours=("$next"/conf.d/*.toml)
theirs=()
for file in "$host"/conf.d/*.toml; do
  [ "${file##*/}" = "$own_drop_in" ] || theirs+=("$file")
done

if [ -n "${needed[unreadable]:-}" ]; then
  refuse "the image's etc/config.toml" "containerd would not start (${needed[unreadable]})" "Correct spec.configs"
fi
all=$(faults "$next/config.toml" "${ours[@]}" "${theirs[@]}")
[ -n "$all" ] || exit 0

found=$(faults "$image_config")
[ -z "$found" ] || refuse "the image's etc/config.toml" "$found" "Correct spec.configs, or use $host/conf.d"

# The file at fault is the one from which on the result stays wrong: a later file may repair what an earlier one broke.
for ((count = ${#theirs[@]} - 1; count >= 0; count--)); do
  found=$(faults "$next/config.toml" "${ours[@]}" "${theirs[@]:0:count}")
  [ -z "$found" ] || { all=$found && continue; }
  remedy="Correct or remove the file"
  if [[ $("$program" --version) == *\ v1.* || $("$program" --version) == *\ 1.* ]]; then
    remedy+=". In containerd 1 it replaces the whole section of the CRI plugin, so repeat that of $image_config in it"
  fi
  refuse "${theirs[count]}" "$all" "$remedy"
done
refuse "$host/config.toml" "$all" "Correct the file or what it imports, or remove it to get the image's version"
