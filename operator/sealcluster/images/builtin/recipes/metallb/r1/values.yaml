# Ranges and networks of unused addresses in the hosts' own network.
addresses: []
