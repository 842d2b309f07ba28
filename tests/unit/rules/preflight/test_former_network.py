"""What preflight makes of the traces that the facts script finds in a host's kernel."""

from sealcluster.core.facts import Owner
from sealcluster.host.network_traces import parse_traces
from sealcluster.rules.preflight.checks import checks_of
from sealcluster.status.preflight_report import MAX_FIELD
from tables import table
from unit.core.views import CLUSTER_ID
from unit.rules.installed import BLANK, ask

API = "TCP  0A600001:01BB rr"
SITE = "TCP  C0000264:0050 wlc"
NODE_PORT = "UDP  0A000101:7530 rr"


def failed(printed, **facts):
    """The failed checks of a new worker whose script has printed these sections."""
    traces = parse_traces(lambda title: printed.get(title.removeprefix("trace-"), []))
    network = {"spec": {"network": {"podSubnet": "10.244.0.0/16"}}}
    return [check for check in ask(checks_of, "w1", network, {"w1": BLANK | {"traces": traces} | facts}) if not check.ok]


def address(link, text):
    return f"7: {link}    inet {text} scope global {link}"


@table(
    "printed, commands",
    {
        "nothing": ({}, []),
        "a bridge without an address": ({"links": ["cni0"]}, ["ip link delete cni0"]),
        "a pair of links": ({"links": ["cilium_net", "cilium_host"]}, ["ip link delete cilium_host"]),
        "the module for IP-in-IP is loaded": ({"links": ["tunl0"]}, []),
        "other software uses it": ({"links": ["tunl0"], "addresses": [address("tunl0", "192.0.2.100/32")]}, []),
        "Calico has used it": (
            {"links": ["tunl0"], "addresses": [address("tunl0", "10.244.3.0/32")]},
            ["ip address flush dev tunl0; ip link set tunl0 down"],
        ),
        "a load balancer of the site": ({"servers": [SITE]}, []),
        "only a Service": ({"servers": [API]}, ["ipvsadm --clear"]),
        "a Service beside that load balancer": ({"servers": [API, SITE]}, ["ipvsadm -D --tcp-service '10.96.0.1:443'"]),
        "the workers' load balancer": ({"servers": ["TCP  0A676102:192B rr"]}, ["ipvsadm --clear"]),
        "a NodePort of kube-proxy": ({"servers": [NODE_PORT], "links": ["kube-ipvs0"]}, ["ip link delete kube-ipvs0", "ipvsadm --clear"]),
        "a server with IPv6 elsewhere": ({"servers": ["TCP  [fd00:0000:0000:0000:0000:0000:0000:0001]:0050 rr"]}, []),
        "a BPF program": ({"filters": ["eth0 ingress 1", "eth0 ingress 1"]}, ["tc filter delete dev eth0 ingress pref 1"]),
        "words that a shell would run": ({"links": ["cilium_$(id)"], "paths": ["/", "/sys/fs/bpf/../../.."], "chains": ["sh KUBE-"]}, []),
    },
)
def test_each_trace_is_named_with_its_command(printed, commands):
    found = failed(printed)
    assert [check.remedy.partition("as root: ")[2] for check in found] == commands
    assert all(check.blocks for check in found)


def test_the_network_of_our_own_host_is_no_leftover():
    assert failed({"links": ["cni0"], "chains": ["iptables KUBE-"]}, owner=Owner(CLUSTER_ID, "w1")) == []


def test_the_stored_report_cuts_no_command_off():
    prefixes = ("KUBE-", "cali-", "FLANNEL-", "CILIUM_", "LVSCARE", "SEALCLUSTER-")
    commands = ("iptables", "ip6tables", "iptables-legacy", "ip6tables-legacy")
    found = failed({"links": [f"cali{n:011x}" for n in range(99)], "chains": [f"{c} {p}" for c in commands for p in prefixes]})
    assert [len(check.remedy) <= MAX_FIELD for check in found] == [True, True]
    assert found[0].message.endswith(" and 89 more")


@table(
    "line, route, may_be_left",
    {
        "to the pods of another node": ("eth0 0001F40A 0201000A 0003 0 0 0 00FFFFFF 0 0 0", "10.244.1.0/24", True),
        "a blackhole of Calico": ("* 0001F40A 00000000 0001 0 0 0 00FFFFFF 0 0 0", "10.244.1.0/24", True),
        "a network of the host": ("eth1 0001F40A 00000000 0001 0 0 0 00FFFFFF 0 0 0", "10.244.1.0/24", False),
        "a larger network of the site": ("eth0 0000F00A 0201000A 0003 0 0 0 0000F0FF 0 0 0", "10.240.0.0/12", False),
    },
)
def test_deleting_a_route_is_offered_only_if_a_cluster_may_have_left_it(line, route, may_be_left):
    (check,) = failed({"routes": [line]}, routes=(route,))
    assert ("ip route flush" in str(check.remedy)) == may_be_left
