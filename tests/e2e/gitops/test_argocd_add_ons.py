"""The real Argo CD in the management plane syncs a SealCluster with add-ons, and calls it Healthy only when they run."""

import pytest

from labkit.add_ons import STANDARD, pretend_queue, states
from labkit.built_in import mirror_of
from labkit.gitops import History
from labkit.gitops_checks import healths, is_ready, never_early
from labkit.gitops_platform import APPLICATIONS, PACK, Platform
from labkit.product import wait_for
from sealab.argocd import QUICKEST
from sealab.argocd.git import Repository
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]

LONG = 1200


def test_a_sealcluster_with_add_ons_becomes_healthy_and_follows_their_values(managed, argocd, tmp_path):
    with mirror_of(KUBERNETES, add_ons=STANDARD) as mirror:
        here = managed(1, secret=False, images=[], SEALCLUSTER_MIRROR=mirror.url)
        pretend_queue(here.site.lab.machines.values())
        running = argocd(here.plane, QUICKEST)
        here.plane.kubectl("-n", "argocd", "patch", "configmap", "argocd-cm", "--patch-file", str(PACK / "argocd-cm.yaml"))
        running.start()
        platform = Platform(here, running, Repository.create(tmp_path / "repository"))
        wanted = platform.sealcluster(["m1"])
        entries = {ref.partition(":")[0]: {"ref": ref} for ref in (f"kubernetes:{KUBERNETES}", FLANNEL, *STANDARD.values())}

        def commit(message):
            wanted["spec"]["images"] = [{"name": name, **entry} for name, entry in entries.items()]
            return platform.commit(message, "clusters/demo", sealcluster=wanted)

        def annotations_of_the_class():
            return platform.cluster("demo").get("storageclass", "local-path")["metadata"]["annotations"]

        clusters = f"/apis/sealcluster.io/v1alpha1/namespaces/{platform.namespace}/sealclusters"
        with History(platform.plane, APPLICATIONS) as applications, History(platform.plane, clusters) as sealclusters:
            first = commit("a cluster with add-ons")
            platform.apply(platform.application("demo"))
            platform.until("Ready", lambda: platform.seal("demo") and is_ready(platform.seal("demo")), LONG)
            platform.until("Healthy", lambda: platform.synced("demo", first, "Healthy"))
            assert states(platform.seal("demo")["status"]) == dict.fromkeys(STANDARD, "Ready")
            wait_for("the second scrape of metrics-server", lambda: platform.cluster("demo").kubectl("top", "nodes", check=False), 45)
            assert annotations_of_the_class()["storageclass.kubernetes.io/is-default-class"] == "true"

            entries["local-path"]["values"] = {"defaultClass": False}
            second = commit("no default storage class")
            platform.until("other values: applied", lambda: platform.seal("demo")["metadata"]["generation"] == 2)
            platform.until("other values: Ready", lambda: is_ready(platform.seal("demo")), LONG)
            platform.until("other values: Healthy", lambda: platform.synced("demo", second, "Healthy"))
            assert annotations_of_the_class().get("storageclass.kubernetes.io/is-default-class") != "true"
            platform.looked_again("cluster-demo")
            assert platform.synced("demo", second, "Healthy"), "nobody but Git writes the spec"
            scenario, demo = applications.of("cluster-demo"), sealclusters.of("demo")
    never_early(scenario, demo, {first: 1, second: 2})
    assert healths(scenario, first)[-2:] == ["Progressing", "Healthy"]
    assert not {"Degraded", "Unknown"} & {*healths(scenario, first), *healths(scenario, second)}
    for version in (version.obj for version in demo if is_ready(version.obj)):
        assert states(version["status"]) == dict.fromkeys(STANDARD, "Ready")
