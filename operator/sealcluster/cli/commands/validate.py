"""`sealcluster validate`."""

from __future__ import annotations

from collections.abc import Iterator

import typer

from sealcluster.api import InvalidSealCluster, SealClusterSpec
from sealcluster.api.field_errors import FieldError
from sealcluster.cli.input.manifests import check_api_server_files, read_manifests
from sealcluster.cli.input.pod_network import is_built_in_root
from sealcluster.cli.options import RequiredManifestFile
from sealcluster.core.builtin import is_built_in
from sealcluster.core.errors import TerminalError
from sealcluster.images.builtin.recipe import load_recipe
from sealcluster.render.kubeadm.components import check_host_kubelet, check_kube_proxy, check_kubelet
from sealcluster.render.kubeadm.convert import read_documents
from sealcluster.render.kubeadm.inputs import NEWEST_MINOR, KubeadmDocuments, kubernetes_minor
from sealcluster.render.kubeadm.value_types import type_errors


def validate(file: RequiredManifestFile) -> None:
    """Check a manifest, without a connection to any host or registry, and without the state directory.

    Exits with code 2 if it is invalid. To check hosts and images too, use `preflight -f` or `plan -f`.
    """
    manifests = read_manifests(file)
    cluster = manifests.cluster
    if any(is_built_in_root(image.ref) for image in cluster.spec.images):  # another image may mount more into the API server
        check_api_server_files(manifests, may_be_in_use=False)
    problems = [*_version_errors(cluster.spec), *type_errors(cluster.spec)]
    if problems:
        raise InvalidSealCluster(problems)
    _check_documents(cluster.spec)
    hosts = len(cluster.spec.hosts)
    typer.echo(f"{cluster.name} is valid: {hosts} host{'s' if hosts != 1 else ''}")


def _version_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Yields an error for each name of a built-in image that its recipe cannot build."""
    for index, image in enumerate(spec.images):
        refs = {"ref": image.ref, **{f"intermediateRefs[{number}]": ref for number, ref in enumerate(image.intermediate_refs)}}
        for field, ref in refs.items():
            try:
                if is_built_in(ref):
                    load_recipe(image.recipe or 0, ref).release(ref)
                if is_built_in_root(ref):
                    kubernetes_minor(ref.partition(":")[2])
            except TerminalError as error:
                yield FieldError(f"spec.images[{index}].{field}", "; ".join(filter(None, (error.message, error.remedy))))


def _check_documents(spec: SealClusterSpec) -> None:
    """Raises TerminalError for a field that the cluster's Kubernetes lacks. Only a built-in name tells the version without a download."""
    documents = KubeadmDocuments.of(spec.kubeadm.dump())
    minors = [kubernetes_minor(image.ref.partition(":")[2]) for image in spec.images if is_built_in_root(image.ref)]
    read_documents(documents, "spec.kubeadm", min(minors, default=NEWEST_MINOR))
    for minor in minors:
        check_kubelet(documents.kubelet, minor, "spec.kubeadm.kubelet", strict=True)
        check_kube_proxy(documents.kube_proxy, minor, "spec.kubeadm.kubeProxy", strict=True)
        for index, host in enumerate(spec.hosts):
            if host.kubelet and host.kubelet_text:
                check_host_kubelet(host.kubelet, minor, f"spec.hosts[{index}].kubelet")
