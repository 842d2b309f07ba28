"""Rules for adopting a cluster that another tool has made, and for converting it to a built-in image."""
