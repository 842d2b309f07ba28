# offer: lets other hosts of the cluster download parts from the store, in a systemd unit that ends when nobody asks any more. The unit sees
# nothing of the host but its programs and the parts, and has no capabilities. Variables: address port piece_size tree.
offers=$S/offers
offers_unit=sealcluster-offers

# Does anything accept connections there?
connects() {
	# shellcheck disable=SC2016 # bash expands them, not this shell
	timeout 5 bash -c ': >"/dev/tcp/$0/$1"' "$address" "$port" 2>/dev/null
}

offer() {
	systemctl is-active "$offers_unit.service" >/dev/null && return 0
	connects && return 1
	rm -rf "$offers" && mkdir -m 700 "$offers" "$offers/sent" && cp in/token in/offer_parts "$offers" &&
		printf '%s\n' "$piece_size" >"$offers/piece_size" && (cd "$offers" && seq -f slot.%g 12 | xargs touch) || return 1
	blobs=${tree:+$R$tree/docker/registry/v2/blobs/sha256}
	if [ -n "$blobs" ]; then
		mkdir -p "$blobs" && blobs=$(readlink -f "$blobs") && ln -s "$blobs" "$offers/blobs" || return 1
	fi
	systemd-run -q --unit="$offers_unit" --collect -p RuntimeMaxSec=7200 -p TasksMax=100 -p MemoryMax=256M -p Nice=10 \
		-p NoNewPrivileges=yes -p CapabilityBoundingSet= -p PrivateDevices=yes -p MountAPIVFS=yes -p TemporaryFileSystem=/:ro \
		-p BindReadOnlyPaths="/usr -/bin -/lib -/lib64 $S/store${blobs:+ $blobs}" -p BindPaths="$offers" \
		/bin/bash "$offers/offer_parts" "$address:$port" || return 1
	until connects; do
		systemctl is-active "$offers_unit.service" >/dev/null || return 1
		sleep 0.1
	done
}
