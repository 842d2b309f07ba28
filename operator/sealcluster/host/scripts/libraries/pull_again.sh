# Proves that container images can be had again.

# list_images: sets `images` to one name of each image, a tag if it has one. Fails if containerd cannot list them.
list_images() {
	images=''
	timeout 20 ctr -n k8s.io images ls >in/listing 2>in/error || return
	images=$(awk 'NR > 1 && $1 !~ /^sha256:/ && (!($3 in name) || $1 !~ /@/) { name[$3] = $1 } END { for (id in name) print name[id] }' in/listing)
}

# pull_again <what the job does>: pulls each of $images.
pull_again() {
	for image in $images; do
		timeout 60 crictl pull "$image" >/dev/null 2>in/error || fail "$1: the image $image cannot be pulled again: $(tail -n 1 in/error)" 65
	done
}
