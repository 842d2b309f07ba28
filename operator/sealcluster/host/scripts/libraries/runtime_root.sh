# Finds containerd's data, and who else uses them.

# Prints nothing if containerd cannot read its configuration.
runtime_root() {
	timeout 5 containerd config dump | sed -n "s/^root = [\"']\(\/..*\)[\"']\$/\1/p"
}

# runtime_namespaces <root> <seconds>. A containerd that does not answer shows only those that have ever run a container.
runtime_namespaces() {
	timeout "$2" ctr namespaces list -q 2>/dev/null
	ls "$R$1/io.containerd.runtime.v2.task" 2>/dev/null
}

# is_foreign_root <root>: was it in use before the host joined?
is_foreign_root() {
	grep -q -s -x -F -e "${1#/}" "$S/foreign"
}
