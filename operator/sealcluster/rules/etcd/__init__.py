"""Rules for etcd: its health, versions and membership lock, and its snapshots, backups and restore."""
