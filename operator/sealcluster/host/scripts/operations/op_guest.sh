# Unpacks an application image and runs its commands in order, up to the first that fails.
# Uses: blame store fingerprint
# Inputs: workdir parts fresh in/files in/commands in/env
[ -z "$fresh" ] || rm -rf "${R:-}${workdir:?}" || fail "emptying $workdir failed"
mkdir -p "$R$workdir" || fail "preparing $workdir: mkdir failed"
[ -z "$fresh" ] || chmod 700 "$R$workdir" || fail "preparing $workdir: chmod failed"
unpack_parts "$R$workdir"
put_all "$R$workdir/" || fail "writing files below $workdir: the disk may be full"
number=0
while [ -e "$d/in/commands/$number" ]; do
	printf '+ %s\n' "$(head -n 1 "$d/in/commands/$number" | cut -c 1-200)"
	before_script
	in_env "$d/in/commands/$number" "$R$workdir"
	rc=$?
	after_script
	[ "$rc" = 0 ] || fail "command $((number + 1)) failed" "$rc"
	number=$((number + 1))
done
delete_parts
