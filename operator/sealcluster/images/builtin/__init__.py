"""Built-in images: the recipes for Kubernetes and Flannel, and the builder that follows them."""
