"""The image of the operator, which SealCluster assembles from its own package."""
