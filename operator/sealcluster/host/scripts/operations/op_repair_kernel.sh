# Loads kernel modules and writes kernel settings. No file changes, so other people's settings stay as they are.
# Uses: image_content
# Inputs: modules settings whole_kernel
if [ -n "$whole_kernel" ] && { shares_kernel || systemd-detect-virt --container --quiet; }; then
	fail "changing the kernel: the host is a container, and shares it with another machine"
fi
for module in $modules; do
	said=$(modprobe "$module" 2>&1) && [ -d "$R/sys/module/$module" ] || fail "loading the kernel module $module: ${said:-modprobe did not load it}"
done
for setting in $settings; do
	file=$R/proc/sys/$(printf '%s' "${setting%=*}" | tr . /)
	printf '%s\n' "${setting#*=}" >"$file" && [ "$(cat "$file")" = "${setting#*=}" ] || fail "setting $setting: the kernel refuses it"
done
