"""Build recipes: the Go commands of each pinned module, and the version that the linker stamps into them."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from sealab.versions import COMPILED, KUBERNETES

_STAMP_PACKAGES = ("k8s.io/component-base/version", "k8s.io/client-go/pkg/version")
_BUILD_DATE = "2026-01-01T00:00:00Z"
"""Fixed, so that the same sources give the same bytes."""


_CONTAINERD = "github.com/containerd/containerd/v2"
_CILIUM = "github.com/cilium/cilium"
_FLANNEL = "github.com/flannel-io/flannel"

_QUICK = ("-gcflags=all=-dwarf=false -l", "-gcflags=std=")
"""Compiles without debugging information and inlining. The standard library stays as in all other builds."""


@dataclass(frozen=True)
class Borrowed:
    """A source file of another module, without the lines that contain one of some texts."""

    module: str
    file: str
    without: tuple[str, ...]


@dataclass(frozen=True)
class Recipe:
    """A Go module of `hack/lab/go` and its commands."""

    module: str
    """Folder in hack/lab/go."""
    version: str
    """Version of the pinned software. Callers select a recipe by it."""
    commands: Mapping[str, str]
    """Binary name -> import path of its main package. A name that ends in `.test` is the package's test binary (`go test -c`)."""
    stamps: Mapping[str, str] = field(default_factory=dict)
    """Values for the linker's -X flag."""
    flags: tuple[str, ...] = ()
    """Further arguments of `go build`."""
    borrowed: Mapping[str, Borrowed] = field(default_factory=dict)
    """Files of the module that the build replaces."""
    library: str = ""
    """Name of a C library, which is linked statically from Debian's package libNAME-dev."""

    @property
    def ldflags(self) -> str:
        """Linker flags."""
        stamps = [f"-X {name}={value}" for name, value in sorted(self.stamps.items())]
        return " ".join(["-s", "-w", *stamps, *(["-extldflags", "-static"] if self.library else [])])


def _stamps(version: str) -> dict[str, str]:
    """Returns what release builds of Kubernetes stamp into their commands."""
    major, minor, _ = version.removeprefix("v").split(".")
    values = {
        "gitVersion": version,
        "gitMajor": major,
        "gitMinor": minor,
        "gitCommit": "built-from-the-go-module",
        "gitTreeState": "clean",
        "buildDate": _BUILD_DATE,
    }
    return {f"{package}.{key}": value for package in _STAMP_PACKAGES for key, value in values.items()}


def _kubernetes(version: str) -> Recipe:
    """Returns the recipe for the seven commands of one Kubernetes version."""
    major, minor, _ = version.removeprefix("v").split(".")
    names = (
        "kubeadm",
        "kubelet",
        "kubectl",
        "kube-apiserver",
        "kube-controller-manager",
        "kube-scheduler",
        "kube-proxy",
    )
    return Recipe(
        module=f"kubernetes-{major}.{minor}",
        version=version,
        commands={name: f"k8s.io/kubernetes/cmd/{name}" for name in names},
        stamps=_stamps(version),
    )


def _conformance(module: str, version: str) -> Recipe:
    """Returns the recipe for the conformance tests of one Kubernetes version, and for programs of their container images."""
    commands = {
        "e2e.test": "k8s.io/kubernetes/test/e2e",
        "ginkgo": "github.com/onsi/ginkgo/v2/ginkgo",
        "agnhost": "k8s.io/kubernetes/test/images/agnhost",
        "nonewprivs": "k8s.io/kubernetes/test/images/nonewprivs",
        "sample-apiserver": "k8s.io/sample-apiserver",
    }
    return Recipe(module=module, version=version, commands=commands, stamps=_stamps(version))


_ETCD = {
    "etcd": "go.etcd.io/etcd/server/v3",
    "etcdctl": "go.etcd.io/etcd/etcdctl/v3",
    "etcdutl": "go.etcd.io/etcd/etcdutl/v3",
}

RECIPES: tuple[Recipe, ...] = (
    *(_kubernetes(version) for version in COMPILED),
    Recipe(module="etcd", version="v3.6.14", commands=_ETCD),
    Recipe(module="etcd-3.5", version="v3.5.21", commands=_ETCD),
    Recipe(module="etcd-3.5-late", version="v3.5.33", commands=_ETCD),
    Recipe(module="etcd-3.7", version="v3.7.0", commands=_ETCD),
    Recipe(
        module="containerd",
        version="v2.3.7",
        commands={name: f"{_CONTAINERD}/cmd/{name}" for name in ("containerd", "containerd-shim-runc-v2", "ctr")},
        stamps={f"{_CONTAINERD}/version.Version": "v2.3.7"},
        flags=(*_QUICK, "-tags=no_devmapper,no_tracing,no_zfs,nri_no_wasm"),
    ),
    Recipe(
        module="node",
        version="v1",
        commands={
            **{name: f"sealcluster.io/hack/lab/node/{name}" for name in ("coredns", "flanneld", "registry")},
            "crictl": "sigs.k8s.io/cri-tools/cmd/crictl",
            "install-conf": f"{_FLANNEL}/cmd/install_conf",
        },
        stamps={
            f"{_FLANNEL}/pkg/version.Version": "v0.28.11",
            "sigs.k8s.io/cri-tools/pkg/version.Version": "1.37.0",
        },
        flags=_QUICK,
        borrowed={"flanneld/main.go": Borrowed(_FLANNEL, "main.go", ("backend/tencentvpc", "backend/udp"))},
    ),
    *(
        Recipe(
            module=module,
            version=version,
            commands={"runc": "github.com/opencontainers/runc"},
            flags=(*_QUICK, "-tags=netgo,osusergo,seccomp,urfave_cli_no_docs"),
            library="seccomp",
        )
        for module, version in (("node", "v1.5.3"), ("runc", "v1.5.4"))
    ),
    Recipe(
        module="cni",
        version="v1.9.1",
        commands={
            "lab-cni": "sealcluster.io/hack/lab/cni/agent",
            "flannel": "sealcluster.io/hack/lab/cni/flannel",
            "bridge": "github.com/containernetworking/plugins/plugins/main/bridge",
            "loopback": "github.com/containernetworking/plugins/plugins/main/loopback",
            "host-local": "github.com/containernetworking/plugins/plugins/ipam/host-local",
            "portmap": "github.com/containernetworking/plugins/plugins/meta/portmap",
        },
    ),
    Recipe(
        module="tools",
        version="v1",
        commands={
            "hello": "sealcluster.io/hack/lab/tools/hello",
            "render": "sealcluster.io/hack/lab/tools/render",
            "crishim": "sealcluster.io/hack/lab/tools/crishim",
            "lvscare": "sealcluster.io/hack/lab/tools/lvscare",
        },
    ),
    Recipe(
        module="addons",
        version="v1",
        commands={
            "metrics-server": "sigs.k8s.io/metrics-server/cmd/metrics-server",
            "local-path-provisioner": "github.com/rancher/local-path-provisioner",
            "netpol": "sigs.k8s.io/kube-network-policies/cmd",
        },
        flags=_QUICK,
    ),
    Recipe(
        module="metallb",
        version="v0.16.2",
        commands={name: f"go.universe.tf/metallb/{name}" for name in ("controller", "speaker")},
        flags=_QUICK,
    ),
    Recipe(
        module="cilium",
        version="v1.20.5",
        commands={
            "cilium-agent": f"{_CILIUM}/daemon",
            "cilium-operator-generic": f"{_CILIUM}/operator",
            "cilium-cni": f"{_CILIUM}/plugins/cilium-cni",
            "cilium-dbg": f"{_CILIUM}/cilium-dbg",
            "cilium-health-responder": f"{_CILIUM}/cilium-health/responder",
            "cilium-mount": f"{_CILIUM}/tools/mount",
            "cilium-sysctlfix": f"{_CILIUM}/tools/sysctlfix",
        },
        stamps={f"{_CILIUM}/pkg/version.ciliumVersion": "1.20.5"},
        flags=_QUICK,
    ),
    Recipe(
        module="cloudnative-pg",
        version="v1.30.2",
        commands={"cnpg-manager": "github.com/cloudnative-pg/cloudnative-pg/cmd/manager"},
        flags=_QUICK,
    ),
    Recipe(module="versitygw", version="v1.8.0", commands={"versitygw": "github.com/versity/versitygw/cmd/versitygw"}),
    _conformance("conformance", KUBERNETES),
    _conformance("conformance-1.37", "v1.37.3"),
    Recipe(module="helm", version="v3.22.0", commands={"helm": "helm.sh/helm/v3/cmd/helm"}),
    Recipe(module="helm-4", version="v4.3.2", commands={"helm": "helm.sh/helm/v4/cmd/helm"}),
    Recipe(module="oras", version="v1.3.4", commands={"oras": "oras.land/oras/cmd/oras"}),
    Recipe(
        module="argocd",
        version="v3.2.11",
        commands={"argocd": "github.com/argoproj/argo-cd/v3/cmd"},
        stamps={"github.com/argoproj/argo-cd/v3/common.version": "3.2.11"},
    ),
)
"""The first recipe that has a command is the default for it."""
