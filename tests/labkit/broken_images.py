"""The lab's Kubernetes image with a container image that cannot start, under the same tag."""

from pathlib import Path

from sealab.clusterimage.builder import ClusterImage, build
from sealab.oci import Blobs, Entry, Layer, Settings, image, layer, tree, write_layout, write_registry
from sealab.oci.images import Descriptor, link_or_copy
from sealab.versions import KUBERNETES


def with_broken(program: str, folder: Path) -> ClusterImage:
    """Returns the image `broken-<program>`, in which the container image of this program has a text file in its place."""
    base, blobs = build("kubernetes", KUBERNETES), Blobs(folder / "blobs")
    stored = Blobs(base.layout / "blobs" / "sha256")
    manifest = stored.read_json(base.digest)
    config = stored.read_json(manifest["config"]["digest"])
    layers = []
    for item, diff_id in zip(manifest["layers"], config["rootfs"]["diff_ids"], strict=True):
        link_or_copy(stored.path(item["digest"]), blobs.path(item["digest"]))
        layers.append(Layer(Descriptor(item["mediaType"], item["digest"], item["size"]), diff_id))

    text = Entry(f"usr/local/bin/{program}", content=b"no program\n", mode=0o755)
    broken = image(blobs, [layer(blobs, [text], "none")], Settings(env={"PATH": "/usr/local/bin"}))
    write_registry(blobs, [(program, KUBERNETES, broken)], folder / "registry")
    layers.append(layer(blobs, tree(folder / "registry", "registry", keep_modes=False), "none"))

    env = dict(item.split("=", 1) for item in config["config"]["Env"])
    settings = Settings(cmd=config["config"].get("Cmd", ()), env=env, labels=config["config"]["Labels"])
    ref, built = f"broken-{program}:{KUBERNETES}", image(blobs, layers, settings)
    write_layout(blobs, {ref: built}, folder / "layout")
    return ClusterImage(ref, built.digest, folder / "layout", folder / "no-archive")
