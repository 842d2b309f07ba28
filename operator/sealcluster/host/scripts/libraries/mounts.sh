# Describes the mounts at or above the host's data directories.
# Uses: data_markers

# add_directory <kind> <directory>
add_directory() {
	[ "$1" = volumes ] || directories=$directories$newline$R$2
}

# are_real_paths <lines>: is each of them in its plain form, and without a link on its way?
are_real_paths() {
	paths_left=$1$newline
	while [ -n "$paths_left" ]; do
		way=${paths_left%%"$newline"*} paths_left=${paths_left#*"$newline"}
		case $way in *//* | */.* | */ | [!/]*) return 1 ;; esac
		while [ -n "$way" ]; do
			[ ! -L "$way" ] || return 1
			way=${way%/*}
		done
	done
}

# describe_mounts <directory of the registry's content>
describe_mounts() {
	directories=$R$1$newline$S/snapshots
	each_data_directory add_directory ''
	# Without the targets of links, a disk would seem to be no longer needed. So the observation fails then.
	# shellcheck disable=SC2086 # the directories are lines
	are_real_paths "$directories" ||
		directories=$(set -f && IFS=$newline && printf '%s\n' "$directories" && exec readlink -m $directories) || exit 1
	section data-directories
	directories=$directories prefix=$R awk -v mark="$N" '
		BEGIN {
			prefix = ENVIRON["prefix"]
			count = split(ENVIRON["directories"], directories, "\n")
			for (i = 1; i <= count; i++) print substr(directories[i], length(prefix) + 1)
			printf "\n=%s mounts\n", mark
		}
		# An automount point stays when its disk is missing.
		!/ - autofs / && index($5, prefix "/") == 1 {
			point = $5 == "/" ? "" : $5
			gsub(/\\040/, " ", point)
			for (i = 1; i <= count; i++) if (index(directories[i] "/", point "/") == 1) { print $1, $2, $3, $4, substr($5, length(prefix) + 1); next }
		}' /proc/self/mountinfo || exit 1
	section ignored-mounts
	[ ! -r "$R/etc/kubernetes/ignored-mounts" ] || while read -r line || [ -n "$line" ]; do
		printf '%s\n' "$line"
	done <"$R/etc/kubernetes/ignored-mounts"
}
