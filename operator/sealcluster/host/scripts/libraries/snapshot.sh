# Functions for the snapshots of etcd on this host. A copy of the tool that restores them stays beside them, as `etcdutl`, so that it is there while
# etcd is down.
snapshots=$S/snapshots

# snapshot_with <revision>: path of that snapshot; empty if there is none.
snapshot_with() {
	for proof in "$snapshots"/*.proof; do
		read -r _ found _ 2>/dev/null <"$proof" && [ "$found" = "$1" ] && printf '%s\n' "${proof%proof}db" && break
	done
}
