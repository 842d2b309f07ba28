"""Limits on the data of an untrusted image that we read, store and write."""

from dataclasses import dataclass

MIB = 1 << 20
GIB = 1 << 30


@dataclass(frozen=True, slots=True)
class Limits:
    """Sizes in bytes. The defaults are about ten times what the largest known cluster images need."""

    manifest: int = 4 * MIB
    """Size of a manifest, an index or an image configuration."""
    layers: int = 256
    """Number of layers of one image."""
    download: int = 16 * GIB
    """Total compressed size of an image's layers."""
    file: int = 2 * GIB
    """Size of a file that a build downloads."""
    unpacked: int = 32 * GIB
    """Total uncompressed size of an image's layers. Also limits the total size of its parts."""
    ratio: int = 200
    """Highest compression ratio of a layer. Checked only above `ratio_free`."""
    ratio_free: int = 64 * MIB
    """Uncompressed size up to which any ratio is accepted, because small text compresses well."""
    entries: int = 100_000
    """Number of tar entries in all layers together."""
    path: int = 1_024
    """Length of a path or link target."""
    name: int = 255
    """Length of one path component."""
    depth: int = 48
    """Number of path components."""
    template: int = 256 << 10
    """Size of one `*.tmpl` file."""
    text: int = 4 * MIB
    """Total size of an image's templates. The same limit applies to its small files and to its registry links."""
    config_file: int = 128 << 10
    """Size of `config.yml` at the image's root."""
    small_file: int = 64 << 10
    """Largest static file whose text is kept for Config objects in the directories of configuration files."""
    other_file: int = MIB
    """Largest other file whose text is kept for them."""
    other_text: int = 8 * MIB
    """Total size of these."""
