"""Times `sealcluster image build` against downloading and hashing the same files with curl and sha256sum.

    python hack/bench/bench_build.py --mirror http://127.0.0.1:5081 kubernetes:v1.34.3

`sealab mirror` starts a mirror with files of realistic sizes. The two sides take turns, so that other load hits both alike. Prints the medians.
"""

import argparse
import json
import os
import shlex
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from dataclasses import dataclass
from pathlib import Path

from sealcluster.images.builtin.recipe import load_recipe
from sealcluster.images.manifest import MANIFEST_TYPES
from sealcluster.images.reference import RegistryReference, parse_reference

PROGRAM = str(Path(sys.executable).with_name("sealcluster"))
MAX_RATIO, MAX_MIB, MAX_SECOND_BUILD = 1.5, 200, 1.0


@dataclass(frozen=True)
class Cost:
    seconds: float
    cpu_seconds: float
    mib: float


def measure(command: list[str]) -> Cost:
    began = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as process:
        assert process.stderr is not None
        errors = process.stderr.read()
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode:
        sys.exit(f"{shlex.join(command)[:200]} failed:\n{errors.decode()}")
    return Cost(time.monotonic() - began, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def addresses(ref: str, mirror: str, state: Path) -> list[str]:
    """Returns the URLs of all files and blobs that the build downloads."""
    shown = subprocess.check_output([PROGRAM, "image", "inspect", ref, "--mirror", mirror, "--state", state, "-o", "json"])
    found = [
        f"{mirror}/{address}" for download in load_recipe(ref=ref).downloads(ref, "amd64") for address in (download.url, download.checksum)
    ]
    blobs = {}
    for item in json.loads(shown)["images"][0]["builtFrom"]:
        image = parse_reference(item["source"]) if ":" in item["source"] else None
        if isinstance(image, RegistryReference):
            repository = f"{mirror}/v2/{image.registry}/{image.repository}"
            request = urllib.request.Request(f"{repository}/manifests/{item['digest']}", headers={"Accept": ", ".join(MANIFEST_TYPES)})
            with urllib.request.urlopen(request) as response:
                manifest = json.load(response)
            blobs |= {blob["digest"]: f"{repository}/blobs/{blob['digest']}" for blob in (manifest["config"], *manifest["layers"])}
    return [*found, *blobs.values()]


def one_round(ref: str, mirror: str, urls: list[str]) -> dict[str, Cost]:
    with tempfile.TemporaryDirectory() as folder:
        files = [word for number, url in enumerate(urls) for word in ("--output", f"{folder}/{number}", url)]
        costs = {
            "curl and sha256sum": measure(["sh", "-c", f"curl --fail --silent --location {shlex.join(files)} && sha256sum {folder}/*"])
        }
    with tempfile.TemporaryDirectory() as folder:
        costs["first use (into the store)"] = measure([PROGRAM, "image", "inspect", ref, "--mirror", mirror, "--state", folder])
    with tempfile.TemporaryDirectory() as folder:
        build = [PROGRAM, "image", "build", ref, "--mirror", mirror, "--state", f"{folder}/state", "--file", f"{folder}/image.tar"]
        costs["build (with the archive)"] = measure(build)
        costs["second build"] = measure(build)
    return costs


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("ref", help="a built-in name")
    parser.add_argument("--mirror", required=True, help="URL of a mirror on this computer")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as state:
        urls = addresses(options.ref, options.mirror, Path(state))
    rounds = [one_round(options.ref, options.mirror, urls) for _ in range(options.rounds)]
    medians = {
        name: Cost(*(statistics.median(getattr(costs[name], key) for costs in rounds) for key in ("seconds", "cpu_seconds", "mib")))
        for name in rounds[0]
    }
    for name, cost in medians.items():
        print(f"{name:28} {cost.seconds:6.2f} s  {cost.cpu_seconds:6.2f} s of processor  {cost.mib:4.0f} MiB")
    baseline, _, build, second = medians.values()
    print(f"build: {build.seconds / baseline.seconds:.2f} times the baseline; load average {os.getloadavg()[0]:.1f}")
    return int(build.seconds > MAX_RATIO * baseline.seconds or build.mib > MAX_MIB or second.seconds > MAX_SECOND_BUILD)


if __name__ == "__main__":
    sys.exit(main())
