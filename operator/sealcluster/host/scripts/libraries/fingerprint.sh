# Lists what installers change on a host, to tell later what has changed since the claim. Paths have no leading slash. Directories for data are
# listed without their content: it may be large, or on a file system whose server is down.
places='etc usr/bin usr/sbin usr/local/bin usr/local/sbin'

# Prints the files in these places, sorted.
files() (
	cd "${R:-/}" || exit 1
	# shellcheck disable=SC2086 # the places are words
	find $places -xdev -type f 2>/dev/null | sort
)

# Prints the state of these places, sorted: lines of path, tab, and type, mode, owner, size and target, or the digest of a configuration file.
# Times are left out: undoing a change restores the content, not the time.
fingerprint() (
	cd "${R:-/}" || exit 1
	{
		for dir in '' opt/ usr/local/ usr/libexec/ var/lib/; do
			# shellcheck disable=SC2012 # unlike find, ls does not touch the entries
			ls -A "./$dir" | sed "s|^|$dir|"
		done
		# shellcheck disable=SC2086 # the places are words
		find $places -xdev \( -type d -printf '%p\td %m %U:%G\n' -o -printf '%p\t%y %m %U:%G %s %l\n' \)
		find etc -xdev -type f -size -1024k -exec sha256sum {} + | sed -n 's/^\([0-9a-f]*\)  \(.*\)/\2\t\1/p'
	} 2>/dev/null | sort
)

# These two run before and after each script of an image. $S/created keeps the files that appeared between them. Other people may have made
# some of these, so this alone does not prove whose they are. Hosts that an earlier release claimed have no fingerprint.
before_script() {
	[ ! -s "$S/picture" ] || files >in/before || rm -f in/before
}
after_script() {
	[ ! -e in/before ] || files | comm -13 in/before - >>"$S/created"
}

# Prints the paths that packages own. With a merged /usr, packages still list /bin.
packaged() {
	cat "$R"/var/lib/dpkg/info/*.list 2>/dev/null | sed 's#^/\(s\{0,1\}bin\)/#/usr/\1/#'
	! command -v rpm >/dev/null 2>&1 || timeout 60 rpm -qal 2>/dev/null
}

# Removes files that the images' scripts copied out of the images and left behind. All of this must hold: the path was free at the claim, the
# file appeared while such a script ran, no package owns it, and its content is that of a file of the image.
remove_copies() {
	[ -s "$S/picture" ] && [ -s "$S/created" ] || return 0
	cut -f 1 "$S/picture" | sort -u >in/claimed && sort -u "$S/created" | comm -23 - in/claimed >in/created || return 0
	packaged | awk 'FILENAME == ARGV[1] { left["/" $0]; next } { delete left[$0] } END { for (path in left) print path }' in/created - | sort |
		while read -r path; do
			[ -s "$R$path" ] && [ -f "$R$path" ] && ! [ -L "$R$path" ] || continue
			copied=$(find "$R${root%/*}" -path "$R$root/registry" -prune -o -type f -size "$(stat -c %s "$R$path")c" \
				-exec cmp -s {} "$R$path" \; -print -quit 2>/dev/null)
			[ -n "$copied" ] || continue
			case $path in
			/etc/systemd/system/*.service) systemctl disable --now "${path##*/}" >/dev/null 2>&1 ;;
			esac
			rm -f "$R$path"
		done
}

# Prints what differs from the fingerprint, such as `/etc/fstab (changed)`. What appeared during an image's script comes first. Left out are our own
# directories, what packages and the system itself maintain, and the content of new and removed directories. Changed configuration files of
# packages are listed: images' scripts edit some, such as /etc/selinux/config.
differences() {
	[ -s "$S/picture" ] && fingerprint >in/now || return 0
	touch "$S/created"
	comm -3 "$S/picture" in/now | grep -v -E -e '/etc/alternatives/' -e '^	?var/lib/seal(cluster|os)$' \
		-e '^	?etc/(alternatives|ssl/certs|pki/ca-trust/extracted|rc[0-6S]\.d|lvm)/' \
		-e '^	?etc/(ld\.so\.cache|mtab|adjtime|\.pwd\.lock|\.updated|udev/hwdb\.bin|[a-z]*-)(	|$)' \
		-e '^	?etc/systemd/system/(.*/)?snap[-.]' >in/differences
	packaged | awk -F '\t' '
		function parent(path) { sub("/[^/]*$", "", path); return path }
		FILENAME == ARGV[1] { script["/" $0]; next }
		FILENAME == ARGV[2] { if ($1 == "") after["/" $2]; else before["/" $1]; next }
		/^\/etc\// && $0 in before && $0 in after { next }
		{ delete before[$0]; delete after[$0] }
		END {
			for (path in after)
				if (path in before) print 2, path " (changed)"
				else if (path in script) print 1, path " (added while a script of an image ran)"
				else if (!(parent(path) in after) || parent(path) in before) print 2, path " (new)"
			for (path in before)
				if (!(path in after) && (!(parent(path) in before) || parent(path) in after)) print 2, path " (removed)"
		}' "$S/created" in/differences - | sort | cut -d ' ' -f 2-
}
