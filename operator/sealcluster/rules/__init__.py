"""Pure questions to a `ClusterView` that several phases ask. A file with the name of a phase holds what others need to know of it."""
