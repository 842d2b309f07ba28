# Unpacks the tar archives on its input into a temporary directory, prints `rendered`, and runs the file `.command` there.
# The directory is in memory, because values may be secret. Nothing stays on the host.
# Uses: base owner proxy
# Inputs: R cluster
check_owner
work=$(mktemp -d "$R/run/sealcluster-render.XXXXXX") || exit 73
trap 'rm -rf "$work"' EXIT
# A lost connection sends a signal, after which dash would not run the trap above.
trap 'exit 73' HUP PIPE TERM
mkdir "$work/image" && cd "$work/image" || exit 73
tar -x -i -o -m -f - || exit 73
bypass_proxy "$R"
printf 'rendered\n'
HOME=$work KUBECONFIG=$R/etc/kubernetes/admin.conf timeout 280 bash .command </dev/null 2>"$work/errors"
rc=$?
# They follow the output, apart from the errors of this script.
printf '\n=errors\n'
tail -c 4000 "$work/errors"
exit "$rc"
