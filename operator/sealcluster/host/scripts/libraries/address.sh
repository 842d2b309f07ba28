# Functions for the control plane's address. Variable: address.
# The address is configured with this peer, a reserved link-local address that no machine has. So the kernel uses the control plane's address
# as the sender when it asks the network for the peer, and the neighbours learn from this request which machine has the address now.
address_peer=169.254.255.254

# address_device: the device in whose network the address is; empty: none. Only the most specific network counts.
address_device() {
	ip -4 route show match "$address" proto kernel scope link | awk '
		{ split($1, net, "/"); for (i = 2; i < NF; i++) if ($i == "dev" && net[2] + 0 > best) { best = net[2] + 0; device = $(i + 1) } }
		END { print device }'
}
