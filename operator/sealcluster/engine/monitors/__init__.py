"""Monitors read from the cluster's API what is too costly for every observation.

To add one, keep a `Polled` value, decide what its `UNKNOWN` means, and put the result into the facts in `cluster.ClusterProbes.facts`.
"""
