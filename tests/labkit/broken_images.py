"""The lab's Kubernetes image with a container image that cannot start, under the same tag."""

from pathlib import Path

from sealab.clusterimage import kubernetes
from sealab.clusterimage.builder import ClusterImage, build
from sealab.oci import Blobs, Entry, Layer, Settings, image, layer, tree, write_layout, write_registry
from sealab.oci.images import Descriptor, link_or_copy
from sealab.versions import KUBERNETES


def with_broken(program: str, folder: Path) -> ClusterImage:
    """Returns the image `broken-<program>`, in which the container image of this program has a text file in its place."""
    base, blobs = build("kubernetes", KUBERNETES), Blobs(folder / "blobs")
    stored = Blobs(base.layout / "blobs" / "sha256")
    manifest = stored.read_json(base.digest)
    layers = []
    for item, diff_id in zip(manifest["layers"], stored.read_json(manifest["config"]["digest"])["rootfs"]["diff_ids"], strict=True):
        link_or_copy(stored.path(item["digest"]), blobs.path(item["digest"]))
        layers.append(Layer(Descriptor(item["mediaType"], item["digest"], item["size"]), diff_id))

    text = Entry(f"usr/local/bin/{program}", content=b"no program\n", mode=0o755)
    broken = image(blobs, [layer(blobs, [text], "none")], Settings(env={"PATH": "/usr/local/bin"}))
    write_registry(blobs, [(program, KUBERNETES, broken)], folder / "registry")
    layers.append(layer(blobs, tree(folder / "registry", "registry", keep_modes=False), "none"))

    ref, built = f"broken-{program}:{KUBERNETES}", image(blobs, layers, kubernetes.settings(KUBERNETES))
    write_layout(blobs, {ref: built}, folder / "layout")
    return ClusterImage(ref, built.digest, folder / "layout", folder / "no-archive")
