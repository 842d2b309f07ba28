# Describes what rarely changes on a host. `host/known_platform.py` keeps the answer.
# Uses: base

# describe_platform <stamp of the answer that the caller has>: prints the answer only if that one may be outdated. A boot or another processor
# outdates it at once. Packages, such as that of a kernel module, count within ten minutes.
describe_platform() {
	[ ! -e "$R/proc/net/ip_vs" ] || section ipvs
	stamp='' online=''
	[ ! -r "$R/proc/sys/kernel/random/boot_id" ] || read -r stamp <"$R/proc/sys/kernel/random/boot_id"
	[ ! -r "$R/sys/devices/system/cpu/online" ] || read -r online <"$R/sys/devices/system/cpu/online"
	read -r uptime _ </proc/uptime
	stamp=$stamp/$online/$((${uptime%.*} / 600))
	[ "$stamp" != "$1" ] || return 0
	# A host that is short of memory may fail to start a command. Without a stamp, the next observation asks again.
	section arch
	uname -m || stamp=''
	section cpus
	nproc 2>/dev/null || grep -c '^processor' "$R/proc/cpuinfo" || stamp=''
	if [ -d "$R/run/systemd/system" ]; then
		section systemd
		systemctl --version 2>/dev/null || stamp=''
	fi
	if [ ! -e "$R/proc/net/ip_vs" ]; then
		modprobe -n -q ip_vs 2>/dev/null
		case $? in
		0) section ipvs ;;
		1 | 127) ;; # the host lacks the module, or modprobe
		*) stamp='' ;;
		esac
	fi
	section platform
	printf '%s\n' "$stamp"
}
