"""Builds Go commands (Kubernetes, etcd, CoreDNS, crictl and others) from pinned modules, and caches them."""

from sealab.gobuild.builder import GIVEN, binaries, binary, build_key, module_folder, origin, recipe_of

__all__ = ["GIVEN", "binaries", "binary", "build_key", "module_folder", "origin", "recipe_of"]
