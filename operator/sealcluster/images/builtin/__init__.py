"""Built-in images: their recipes, and the builder that follows them."""
