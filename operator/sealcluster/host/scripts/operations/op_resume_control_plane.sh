# Undoes a restore of etcd that has replaced no data: deletes what was prepared, and starts the control plane as it was.
# Uses: restore
# Inputs: none
doing='starting the control plane again'

manifest=$(manifest_of etcd) && data=$(flag "$manifest" data-dir) && [ -n "$data" ] && rm -rf "$R$data/rebuilding"
[ ! -d "$aside" ] || start_pods || fail "$doing: writing the static pods failed: $(disk_usage "$R/etc")"
