"""Pure functions that answer questions about a `ClusterView`, for the phases and the layers above them.

A file with the name of a phase holds what others need to know of that phase. The rules of rollouts, etcd, preflight and adoption have a package each.
"""
