# Pulls images again whose tags name other digests by now. kubelet would keep using those that the host has.
# Uses: images
# Inputs: registry tags
command -v crictl >/dev/null 2>&1 || fail "refreshing images: crictl is missing" 69
crictl images -q >/dev/null || fail "refreshing images: the container runtime does not answer" 69
for image in $(tagged_images | cut -d ' ' -f 1); do
	case " $tags " in
	*" ${image#*/} "*) ;;
	*) continue ;;
	esac
	pull_again "$image" && continue
	# Another registry may have an image of the same name, which is none of ours.
	[ "${image%%/*}" != "$registry" ] || fail "refreshing images: pulling $image failed"
done
