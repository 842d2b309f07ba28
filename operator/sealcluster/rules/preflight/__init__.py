"""The checks that a host must pass before anything on it is changed. `checks` runs them all."""
