"""The three managers of a cluster, behind one interface (`base.Manager`). A command gets its cluster's from `choice`."""
