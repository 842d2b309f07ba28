"""A mirror of the sources of SealCluster's built-in images, with upstream's layout and the lab's own programs.

mirror = serve("mylab", "10.66.0.1", ["kubernetes:v1.34.3", FLANNEL])   ->   `sealcluster run --mirror {mirror.url}`
"""

from sealab.mirror.content import FLANNEL, content_key, is_prepared, prepare
from sealab.mirror.process import PORT, Mirror, serve

__all__ = ["FLANNEL", "PORT", "Mirror", "content_key", "is_prepared", "prepare", "serve"]
