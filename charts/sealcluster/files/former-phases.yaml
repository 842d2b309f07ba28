# Former names of phases, and their successors.
authorities: certificate-authorities
guests: application-images
hosts-entries: hosts-file
join-masters: join-control-plane
join-nodes: join-workers
leave: remove-hosts
units: drift-repair
