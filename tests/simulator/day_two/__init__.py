"""Overlapping operations on a running cluster. `table` lists them, `drawing` mixes them, and `runner` runs a `scenario`."""

from simulator.model.images import NEWER, ROOTFS

DAY = 86400.0
STEP = 5.0
"""Virtual seconds between two checks of the model. The operator polls at this pace too: most passes only wait."""
PATIENCE = 2400.0
"""Virtual seconds within which the cluster must be Ready after the last thing that its administrator has done."""
SILENCE = 60.0
"""Virtual seconds without an operator or a command after which the administrator runs one."""
OLD_VERSION, NEW_VERSION = (ref.rpartition(":")[2] for ref in (ROOTFS, NEWER))
FOREIGN_NAMES = ["10.103.97.2", "127.0.0.1", "apiserver.cluster.local"]
