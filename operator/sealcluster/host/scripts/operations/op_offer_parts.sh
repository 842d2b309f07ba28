# Lets other hosts of the cluster download the parts in this host's store.
# Uses: store offers
# Inputs: address port tree piece_size in/token in/offer_parts
verify_store || fail "verifying the part store: the disk may be full"
offer || fail "offering parts at $address:$port: the port is taken, or $offers_unit.service has ended"
