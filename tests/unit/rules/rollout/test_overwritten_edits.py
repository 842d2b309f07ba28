"""Which edits by hand to CoreDNS and kube-proxy an update overwrites, and what is said of them."""

from sealcluster.core.cluster_facts import HandEdits
from sealcluster.rules.rollout.overwritten_edits import hand_edits, overwrite_warnings
from tables import table
from unit.rules.installed import OUTDATED, UNCONFIGURED, at, kubernetes, view_of


def in_pod(fields):
    return {"f:template": {"f:spec": fields}}


LIMIT = in_pod({"f:containers": {'k:{"name":"coredns"}': {".": {}, "f:name": {}, "f:resources": {"f:limits": {"f:memory": {}}}}}})
RESTARTED = {"f:template": {"f:metadata": {"f:annotations": {".": {}, "f:kubectl.kubernetes.io/restartedAt": {}}}}}


def managed(manager, section, fields):
    return {"metadata": {"managedFields": [{"manager": manager, "fieldsV1": {section: fields}}]}}


@table(
    "manager, fields, memory, lost",
    {
        "a higher limit": ("kubectl-edit", LIMIT, "600Mi", ("containers.resources.limits.memory",)),
        "it was set back": ("kubectl-edit", LIMIT, "170Mi", ()),
        "kubeadm has patched it": ("kubeadm", LIMIT, "600Mi", ()),
        "a repair has created it": ("kubectl-create", in_pod({"f:tolerations": {}}), "170Mi", ()),
        "other tolerations": ("helm", in_pod({"f:tolerations": {}}), "170Mi", ("tolerations",)),
        "more replicas": ("kubectl", {"f:replicas": {}}, "170Mi", ()),
        "a restart": ("kubectl-rollout", RESTARTED, "170Mi", ()),
    },
)
def test_edits_of_coredns(manager, fields, memory, lost):
    spec = {"template": {"spec": {"containers": [{"name": "coredns", "resources": {"limits": {"memory": memory}}}]}}}
    assert hand_edits(view_of(), managed(manager, "f:spec", fields) | {"spec": spec}, {}, None).dns == lost


STRICT = {"ipvs": {"strictARP": True}}


@table(
    "manager, situation, lost",
    {
        "the spec lacks it": ("kubectl-edit", {}, ("ipvs.strictARP",)),
        "the spec has it now": ("kubectl-edit", {"spec": {"kubeadm": {"kubeProxy": STRICT}}}, ()),
        "the spec drops it": ("kubectl-edit", {"state": {"accepted": {"kubeadm": {"kubeProxy": STRICT}}}}, ()),
        "nobody has edited it": ("kubeadm", {}, ()),
    },
)
def test_edits_of_kube_proxy(manager, situation, lost):
    view = view_of({"spec": {"network": {"proxyMode": "iptables"}}}, situation)
    stored = {"kind": "KubeProxyConfiguration", "mode": "", "bindAddress": "0.0.0.0", "configSyncPeriod": "0s", **STRICT}
    stored["clientConnection"] = {"burst": 0, "qps": 0}  # kubeadm also stores what nobody has set
    assert hand_edits(view, {}, managed(manager, "f:data", {"f:config.conf": {}}), stored).proxy == lost


PATCH, FIELD = "the kubeadm patch corednsdeployment.yaml", "set it in spec.kubeadm.kubeProxy"


@table(
    "situation, ways",
    {
        "other settings": ({"m1": UNCONFIGURED}, [PATCH, FIELD]),
        "an upgrade keeps the ConfigMap": ({"m1": OUTDATED | at("v1.34.3")}, [PATCH]),
        "a patch may keep it": (
            {"m1": UNCONFIGURED, "spec": {"kubeadm": {"join": {"patches": {"directory": "/etc/patches"}}}}},
            ["(tolerations), unless the kubeadm patch", FIELD],
        ),
        "only a worker changes": ({"w1": UNCONFIGURED}, []),
        "kubeadm takes no patch yet": ({"m1": UNCONFIGURED, "images": (kubernetes("v1.30.9"),)}, ["edit it again afterwards", FIELD]),
        "the spec skips both": ({"m1": UNCONFIGURED, "spec": {"kubeadm": {"init": {"skipPhases": ["addon"]}}}}, []),
    },
)
def test_the_warnings_name_the_way_to_keep_an_edit(situation, ways):
    found = overwrite_warnings(view_of({"cluster": {"hand_edits": HandEdits(("tolerations",), ("ipvs.strictARP",))}}, situation))
    assert all(way in text for way, text in zip(ways, found, strict=True))
