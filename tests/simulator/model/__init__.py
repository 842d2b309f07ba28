"""Models of machines, networks, clusters and registries, one per module. `model.Model` combines them."""
