# Compares the manifests of static pods with the copies that the host keeps.

# copy_of <file name>: the copy from when the pod last ran well, else the one of what kubeadm wrote.
copy_of() {
	if [ -e "$S/manifests/healthy/$1" ]; then printf '%s\n' "$S/manifests/healthy/$1"; else printf '%s\n' "$S/manifests/$1"; fi
}

# manifest_is_damaged <file name>: is it empty, cut off, or has it null bytes? File systems leave such files after a crash, and people do not.
manifest_is_damaged() {
	manifest=$R/etc/kubernetes/manifests/$1
	[ -f "$manifest" ] || return 1
	[ -s "$manifest" ] && [ "$(tr -d -c '\000' <"$manifest" | wc -c)" -eq 0 ] || return 0
	case $(LC_ALL=C cmp "$manifest" "$(copy_of "$1")" 2>&1) in
	*"EOF on "*/etc/kubernetes/manifests/*) return 0 ;;
	esac
	return 1
}
