"""The ClusterRoleBindings that `kubeadm upgrade` creates, and that a snapshot from before it lacks."""

from __future__ import annotations

from typing import Any

_RBAC = "rbac.authorization.k8s.io"
_ADMINS = "kubeadm:cluster-admins"


def kubeadm_bindings(*, admins: bool) -> list[dict[str, Any]]:
    """The binding that lets API servers call kubelets, and with `admins` the one that gives admin.conf its rights."""
    found = [_binding("kubeadm:apiserver-kubelet-client", "system:kubelet-api-admin", "User", "kube-apiserver-kubelet-client")]
    return [*found, _binding(_ADMINS, "cluster-admin", "Group", _ADMINS)] if admins else found


def _binding(name: str, role: str, kind: str, subject: str) -> dict[str, Any]:
    return {
        "apiVersion": f"{_RBAC}/v1",
        "kind": "ClusterRoleBinding",
        "metadata": {"name": name},
        "roleRef": {"apiGroup": _RBAC, "kind": "ClusterRole", "name": role},
        "subjects": [{"apiGroup": _RBAC, "kind": kind, "name": subject}],
    }
