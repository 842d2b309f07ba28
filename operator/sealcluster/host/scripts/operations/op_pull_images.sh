# Pulls the container images of the host's role, after loading the layers that came from other hosts.
# Uses: images store
# Inputs: root version role images layers optional
kubeadm=$R$root/bin/kubeadm
[ -x "$kubeadm" ] || kubeadm=kubeadm

# protect <digest> <text>: keeps containerd's garbage collector from a blob that no image names yet. An empty text ends that.
protect() {
	ctr -n k8s.io content label "sha256:$1" "containerd.io/gc.root=$2" >/dev/null
}

# Puts the layers that came from other hosts into containerd's content store. containerd verifies them, and a pull downloads only what is not there.
load_layers() {
	present=$(ctr -n k8s.io content ls -q) || return 1
	for layer in $layers; do
		[ -f "$S/store/$layer" ] || continue
		case $present in
		*"sha256:$layer"*) ;;
		*) ctr -n k8s.io content ingest --expected-digest "sha256:$layer" "sealcluster-$attempt-$layer" <"$S/store/$layer" || continue ;;
		esac
		protect "$layer" sealcluster && loaded="$loaded $layer"
	done
}

# From here on, a layer stays as long as an image needs it.
release_layers() {
	for layer in $loaded; do
		protect "$layer" ''
	done
	parts=$layers
	delete_parts
}

loaded=''
trap release_layers EXIT
[ -z "$layers" ] || load_layers || printf 'ctr cannot reach containerd: all layers come from the registry\n'
note_tagged_images
pull_images "$kubeadm"
# Without their layers, these would only load the registry: not every host runs each of them.
[ -n "$loaded" ] || exit 0
for image in $optional; do
	pull "$image" || printf '%s is pulled when a pod needs it\n' "$image"
done
