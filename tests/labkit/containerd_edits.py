"""What other tools do to containerd's files, and checks that a lab cluster copes with it."""

import re

GPU_FILE = "/etc/containerd/conf.d/99-nvidia.toml"


def nvidia_drop_in(config: str) -> str:
    """Returns a file such as NVIDIA's toolkit writes: a copy of the CRI sections of this configuration, with one more runtime."""
    top, *tables = re.split(r"(?m)^(?= *\[)", config)
    (version,) = re.findall(r"(?m)^version = (\d+)", top)
    copied = "".join(table for table in tables if re.match(r" *\[plugins\..io\.containerd\.(grpc\.v1\.cri|cri\.v1\.)", table))
    plugin = "grpc.v1.cri" if version == "2" else "cri.v1.runtime"
    runtime = f'plugins."io.containerd.{plugin}".containerd.runtimes.nvidia'
    options = 'BinaryName = "/usr/bin/nvidia-container-runtime"\nSystemdCgroup = true'
    return f'version = {version}\n{copied}[{runtime}]\nruntime_type = "io.containerd.runc.v2"\n[{runtime}.options]\n{options}\n'
