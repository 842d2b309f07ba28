# Offers this host's parts to others and downloads the missing ones from them. A host that can offer nothing may still download.
# Uses: store offers
# Inputs: address port tree piece_size sources reserve in/token in/parts in/offer_parts in/exchange_parts
verify_store || fail "verifying the part store: the disk may be full"
offer || printf 'this host offers no parts at %s:%s\n' "$address" "$port"
# shellcheck disable=SC2086 # the addresses are words
bash in/exchange_parts "$S/store" "$port" "$piece_size" "$reserve" $sources ||
	fail "downloading parts from other hosts: $(disk_usage "$S/store")"
