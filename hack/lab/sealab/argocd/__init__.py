"""The real Argo CD beside a management plane, without containers.

argocd = ArgoCD.install(plane)
plane.kubectl("patch", "configmap", "argocd-cm", …)
argocd.start(["10.66.0.11:6443"])
argocd.stop()
"""

from sealab.argocd.manifests import NAMESPACE
from sealab.argocd.processes import QUICKEST, VERSION, ArgoCD

__all__ = ["NAMESPACE", "QUICKEST", "VERSION", "ArgoCD"]
