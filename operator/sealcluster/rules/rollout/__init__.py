"""Rules for updating joined hosts: whether an update may begin, which host is next, and how far it has come."""
