"""Reads text and YAML from people and from untrusted sources, within limits. It imports no other package of SealCluster."""
