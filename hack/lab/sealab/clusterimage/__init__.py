"""Cluster images in the sealos format, built from the lab's sources, Go commands and Debian packages.

build("kubernetes", "v1.34.3") -> ClusterImage, with an OCI layout and an oci-archive file
"""

from sealab.clusterimage.builder import ClusterImage, build, known

__all__ = ["ClusterImage", "build", "known"]
