"""Runs each fault twice, with and without the operator. `faults` and `bystanders` list what `scenario` draws, and `judge` compares the two."""
