# Leads connections to etcd's peers from their former addresses to the new ones. Without any, it removes its rules.
# Inputs: own_address in/redirects
doing="redirecting etcd's connections to the new addresses of its members"
command -v iptables >/dev/null 2>&1 || fail "$doing: iptables is missing; install it" 69

nat() {
	iptables -w -t nat "$@"
}

for hook in OUTPUT POSTROUTING; do
	chain=SEALCLUSTER-$hook
	nat -F "$chain" 2>/dev/null || nat -N "$chain" || fail "$doing: making the chain $chain failed"
	if [ -s in/redirects ]; then
		nat -C "$hook" -j "$chain" 2>/dev/null || nat -I "$hook" -j "$chain" || fail "$doing: changing the chain $hook failed"
	else
		! nat -C "$hook" -j "$chain" 2>/dev/null || nat -D "$hook" -j "$chain"
		nat -X "$chain" || fail "$doing: removing the chain $chain failed"
	fi
done
# A member accepts its peer only from an address in that one's certificate. The kernel has chosen the source for the former address.
while read -r former new; do
	nat -A SEALCLUSTER-OUTPUT -p tcp -d "$former" --dport 2380 -j DNAT --to-destination "$new" &&
		nat -A SEALCLUSTER-POSTROUTING -p tcp -d "$new" --dport 2380 -j SNAT --to-source "$own_address" || fail "$doing: iptables failed"
done <in/redirects
