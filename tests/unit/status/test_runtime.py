"""The status counts only the hosts that are seen to run the containerd and the runc of the image."""

from dataclasses import replace
from types import SimpleNamespace

from sealcluster.core.image_content import ContentFacts, DriftedFile
from sealcluster.status.runtime import runtime_status
from simulator.model.catalog import rootfs, with_runtimes
from tables import table

PLAIN = rootfs("kubernetes:v1.34.4")
LISTED = with_runtimes(PLAIN, {"runc": "1.5.4"}).info


def view_with(*, image=LISTED, patched="etc", answers=True, joined=True, pulled=True, outdated=(), **content):
    patch = replace(LISTED, type="patch", parts=(replace(LISTED.parts[0], name=patched),))
    return SimpleNamespace(
        rootfs=image,
        any_images=[patch],
        desired=[SimpleNamespace(name="w1", facts=SimpleNamespace(content=ContentFacts(**content)) if answers else None)],
        joined=lambda _: joined,
        desired_images=lambda _: [image] if pulled else [],
        updates=SimpleNamespace(other_images=outdated),
    )


@table(
    "situation, hosts",
    {
        "it runs the image": ({}, 1),
        "it does not answer": ({"answers": False}, 0),
        "it has not joined": ({"joined": False}, 0),
        "the image of its architecture is missing": ({"pulled": False}, 0),
        "it awaits its update": ({"outdated": ["w1"]}, 0),
        "its own runc comes first": ({"foreign_binaries": ("/usr/sbin/runc",)}, 0),
        "only its helm is its own": ({"foreign_binaries": ("/usr/local/bin/helm",)}, 1),
        "containerd was replaced by hand": ({"files": (DriftedFile("/usr/bin/containerd", "cri", missing=False),)}, 0),
        "the image lists no versions": ({"image": PLAIN.info}, None),
        "a patch image replaces binaries": ({"patched": "cri"}, None),
    },
)
def test_a_host_counts_only_if_it_runs_both_versions(situation, hosts):
    found = runtime_status(view_with(**situation))
    assert (found and found.hosts) == hosts
