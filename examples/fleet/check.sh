#!/bin/sh
# Usage: ./check.sh REVISION [OPTION of sealcluster validate]...
# Validates what Argo CD would apply, and compares it with that revision. It needs git, kubectl and sealcluster, but no login.
set -eu

revision=${1:?usage: ./check.sh REVISION, such as origin/main}
shift
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# build TREE OUTPUT ON_FAILURE writes one file for each overlay. It uses no pipe, which would hide a build that fails.
build() {
  mkdir "$2"
  for overlay in "$1"/clusters/*/; do
    name=$(basename "$overlay")
    kubectl kustomize "$overlay" >"$2/$name.yaml" || "$3" "$name"
  done
}

# extract REVISION TREE
extract() {
  git archive --output "$work/tree.tar" "$1"
  mkdir -p "$2"
  tar -xf "$work/tree.tar" -C "$2"
}

# If a former overlay does not build, Argo CD has kept the last one that did. If the history lacks that, the empty file fails the check.
build_earlier() {
  for commit in $(git rev-list --first-parent "$revision" -- .); do
    extract "$commit" "$work/$commit"
    if [ ! -d "$work/$commit/clusters/$1" ]; then # it has never built, so its cluster is new
      rm "$work/previous/$1.yaml"
      return
    fi
    if kubectl kustomize "$work/$commit/clusters/$1" >"$work/previous/$1.yaml"; then
      echo "warning: $1 is not compared with $revision, where it does not build, but with $commit" >&2
      return
    fi
  done
}

extract "$revision" "$work/tree"
build "$work/tree" "$work/previous" build_earlier
build . "$work/proposed" false
kubectl kustomize clusters >/dev/null # Argo CD applies nothing while this fails

cd "$work"
sealcluster validate -f proposed --previous previous "$@"
