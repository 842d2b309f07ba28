"""`sealcluster validate`."""

from __future__ import annotations

import typer

from sealcluster.cli.input.manifests import read_manifests
from sealcluster.cli.options import RequiredManifestFile
from sealcluster.render.kubeadm.convert import read_documents
from sealcluster.render.kubeadm.inputs import NEWEST_MINOR, KubeadmDocuments


def validate(file: RequiredManifestFile) -> None:
    """Check a manifest, without a connection to any host or registry, and without the state directory.

    Exits with code 2 if it is invalid. To check hosts and images too, use `preflight -f` or `plan -f`.
    """
    cluster = read_manifests(file).cluster
    read_documents(KubeadmDocuments.of(cluster.spec.kubeadm.dump()), "spec.kubeadm", NEWEST_MINOR)
    hosts = len(cluster.spec.hosts)
    typer.echo(f"{cluster.name} is valid: {hosts} host{'s' if hosts != 1 else ''}")
