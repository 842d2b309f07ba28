apiVersion: v2
name: database
description: A PostgreSQL cluster of CloudNativePG, with each instance on a host of its own.
version: 1.0.0
