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
	section platform
	printf '%s\n' "$stamp"
	section arch
	uname -m
	section cpus
	nproc 2>/dev/null || grep -c '^processor' "$R/proc/cpuinfo"
	if [ -d "$R/run/systemd/system" ]; then
		section systemd
		systemctl --version 2>/dev/null
	fi
	if [ ! -e "$R/proc/net/ip_vs" ] && modprobe -n -q ip_vs 2>/dev/null; then section ipvs; fi
}
