# Pulls images that the host has already, to prove that a registry has them.
# Uses: pull_again
# Inputs: images all_images
[ -z "$all_images" ] || list_images || fail "preparing the drain: containerd does not list its images: $(tail -n 1 in/error)" 65
pull_again "preparing the drain"
