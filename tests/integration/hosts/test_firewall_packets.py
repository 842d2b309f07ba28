"""With the real ufw and firewalld and real packets: pods are admitted on the cluster's interfaces, and on no other."""

from dataclasses import replace

import pytest

from sealcluster.core.ops import OpenFirewall
from sealcluster.core.ports import FactsQuery
from sealcluster.host.scripts import assemble
from sealcluster.rules.network.firewall import DEVICES
from sshkit.firewalled_host import FirewalledHost
from sshkit.private_host import ADDRESS, private_host

both_firewalls = pytest.mark.parametrize("firewall", ["ufw", "firewalld"])

PODS, PODS6 = "100.64.0.0/10", "fd00:10::/56"
NODE, NODE6, OTHER_NODE = ADDRESS, "fd00:1::1", "10.0.1.2"
POD, POD6, FAR_POD, FAR_POD6 = "100.64.0.2", "fd00:10::2", "100.64.1.2", "fd00:10:0:1::2"
ON_VPN, PEER, SPOOFED, SPOOFED6 = "100.100.0.1", "100.100.0.2", "100.64.9.9", "fd00:10:0:9::9"
SSH, API, KUBELET = 22, 6443, 10250
TUNNELLED = OpenFirewall((NODE, OTHER_NODE, NODE6), PODS, API, PODS6, DEVICES["flannel"])
ROUTED = replace(TUNNELLED, link_addresses=(NODE, NODE6))
ANY_PLUGIN = replace(ROUTED, devices=tuple(name for names in DEVICES.values() for name in names))

USERS_RULES = {
    "ufw": f"ufw allow {SSH}/tcp; ufw deny {KUBELET}/tcp",
    "firewalld": "firewall-cmd -q --query-service=ssh",
}
RULES_OF_0_5_0 = {
    "ufw": f"""
        for source in {NODE} {OTHER_NODE} {PODS}; do ufw prepend allow from $source comment sealcluster; done
        ufw route prepend allow from {PODS} comment sealcluster
        ufw route prepend allow to {PODS} comment sealcluster
        ufw allow {API}/tcp comment sealcluster""",
    "firewalld": f"""
        cd /etc/firewalld; mkdir -p ipsets policies zones
        echo '<ipset type="hash:ip"><entry>{NODE}</entry><entry>{OTHER_NODE}</entry></ipset>' >ipsets/sealcluster.xml
        policy() {{
            echo '<policy target="CONTINUE" priority="-100"><ingress-zone name="ANY"/>' "<egress-zone name='$1'/>$2"
            echo '<rule family="ipv4"><source ipset="sealcluster"/><accept/></rule>'
            echo '<rule family="ipv4"><source address="{PODS}"/><accept/></rule></policy>'
        }}
        policy HOST '<port port="{API}" protocol="tcp"/>' >policies/sealcluster.xml
        policy ANY '' >policies/sealcluster-route.xml
        echo '<zone target="ACCEPT"><source address="{PODS}"/><forward/></zone>' >zones/sealcluster-pods.xml
        firewall-cmd -q --reload; echo loaded >/var/lib/sealcluster/firewalld""",
}
RELOAD = {"ufw": "ufw reload", "firewalld": "firewall-cmd -q --reload"}
RULES = "iptables-save; ip6tables-save; cat /etc/ufw/user*.rules || true; find /etc; "
RULES += "python3 -c 'import nftables; print(nftables.Nftables().cmd(\"list ruleset\")[1])'"


@pytest.fixture
def host(needs_privileged, needs_binaries, tmp_path, firewall):
    with private_host(tmp_path) as made:
        ready = FirewalledHost(made, firewall)
        ready.run(USERS_RULES[firewall])
        yield ready


def connect(host, name, device, own, theirs):
    """Adds a neighbour that routes everything to the host. Both ends get these addresses, and the host routes to the neighbour's."""
    host.add_neighbour(name, device)
    gateways = {"-4": "169.254.1.1", "-6": "fe80::1"}
    host.run("".join(f"ip address replace {address} dev {device} {'nodad' * (':' in address)}\n" for address in ("fe80::1/64", *own)))
    host.run(f"ip address add {gateways['-4']}/32 dev {device} scope link")
    host.run("".join(f"ip route replace {address} dev {device} {table}\n" for address, table in theirs.items()))
    added = "".join(f"ip address add {address} dev eth0 {'nodad' * (':' in address)}\n" for address in ("fe80::2/64", *theirs))
    host.inside(name, added + "".join(f"ip {family} route add default via {to} dev eth0 onlink\n" for family, to in gateways.items()))


def wire(host, *, pod="cni0", far="flannel.1"):
    """Gives the host a pod, a pod of another host that arrives on `far`, the other host, and a VPN whose peer also sends as a pod.

    As with Tailscale, the VPN's routes are in a table of their own. Those of the spoofed sources let the test see an answer.
    """
    host.run("ip link delete eth0; ip rule add priority 5270 table 52; ip -6 rule add priority 5270 table 52")
    far_pod = {FAR_POD: "", FAR_POD6: ""}
    on_lan = {OTHER_NODE: "", **(far_pod if far == "eth0" else {"100.64.8.8": "table 52"})}
    connect(host, "lan", "eth0", (f"{NODE}/24", f"{NODE6}/64"), on_lan)
    if far == "eth0":
        host.run(f"ip route replace {FAR_POD} via {OTHER_NODE}; ip route replace {FAR_POD6} via fe80::2 dev eth0")
    else:
        connect(host, "far", far, (), far_pod)
    connect(host, "pod", pod, (), {POD: "", POD6: ""})
    connect(host, "vpn", "tailscale0", (f"{ON_VPN}/32",), dict.fromkeys((PEER, SPOOFED, SPOOFED6), "table 52"))


def assert_only_pods_are_admitted(host, op, far, *, dual_stack=True):
    def admitted(name, ways):
        ways = [way for way in ways if dual_stack or ":" not in way[0]]
        return [way for way, connects in zip(ways, host.connects(name, ways), strict=True) if connects], ways

    got, tried = admitted("pod", [(POD, NODE, KUBELET), (POD, FAR_POD, SSH), (POD6, NODE6, KUBELET), (POD6, FAR_POD6, SSH)])
    assert got == tried
    got, tried = admitted(far, [(FAR_POD, NODE, KUBELET), (FAR_POD, POD, SSH), (FAR_POD6, NODE6, KUBELET), (FAR_POD6, POD6, SSH)])
    assert got == tried
    opened_to_all = [(PEER, ON_VPN, SSH), (PEER, ON_VPN, API)]
    closed = [(PEER, ON_VPN, KUBELET), (PEER, POD, SSH), (SPOOFED, NODE, KUBELET), (SPOOFED6, NODE6, KUBELET), (SPOOFED6, POD6, SSH)]
    assert admitted("vpn", [*opened_to_all, *closed])[0] == opened_to_all
    of_host = (OTHER_NODE, NODE, KUBELET)
    spoofed_on_lan = [("100.64.8.8", NODE, KUBELET), ("100.64.8.8", POD, SSH)] if far != "lan" and not op.link_addresses else []
    assert admitted("lan", [of_host, *spoofed_on_lan])[0] == [of_host]


def is_intact(host):
    return host.facts(FactsQuery()).firewall_intact


@both_firewalls
@pytest.mark.parametrize(
    ("op", "pod", "far"),
    [
        pytest.param(replace(TUNNELLED, devices=DEVICES["cilium"]), "lxc0123456789ab", "cilium_host", id="Cilium"),
        pytest.param(ROUTED, "cni0", "eth0", id="plain routes"),
        pytest.param(ANY_PLUGIN, "cali0123456789a", "vxlan.calico", id="Calico that the spec lacks", marks=pytest.mark.thorough),
    ],
)
def test_rules_that_come_before_the_plugin_admit_only_its_pods_and_cleaning_removes_them(host, firewall, op, pod, far):
    host.run(f"ip address add {NODE6}/64 dev eth0 nodad")
    host.open(op)
    wire(host, pod=pod, far=far)
    host.run(RELOAD[firewall])
    assert is_intact(host)
    assert_only_pods_are_admitted(host, op, "lan" if far == "eth0" else "far")

    host.script(assemble({"R": ""}, "base", "firewall") + "remove_firewall_rules")
    assert [line for line in host.run(RULES).splitlines() if "sealcluster" in line.lower() or "100.64" in line] == []
    assert host.connects("pod", [(POD, NODE, KUBELET), (POD, NODE, SSH)]) == [False, True]


@both_firewalls
@pytest.mark.parametrize(
    ("op", "device", "far"), [(TUNNELLED, "flannel.1", "far"), (ROUTED, "eth0", "lan")], ids=["Flannel", "plain routes"]
)
def test_the_wide_rules_of_0_5_0_go_and_pods_lose_no_packet(host, firewall, op, device, far):
    wire(host, far=device)
    host.run(RULES_OF_0_5_0[firewall])
    assert host.connects("vpn", [(PEER, ON_VPN, KUBELET), (SPOOFED, POD, SSH)]) == [True, True]

    host.begin_traffic(far, [(FAR_POD, NODE, KUBELET), (FAR_POD, POD, SSH)])
    host.open(replace(op, addresses=(NODE, OTHER_NODE), pod_subnet_ipv6=""))
    made, lost = host.end_traffic()
    assert (made > 10, lost) == (True, 0)
    assert_only_pods_are_admitted(host, op, far, dual_stack=False)


@both_firewalls
def test_the_interfaces_of_an_unknown_plugin_are_found_by_its_routes_and_those_of_others_are_not(host, firewall):
    op = replace(TUNNELLED, addresses=(NODE, OTHER_NODE), pod_subnet_ipv6="")
    host.open(op)
    wire(host, pod="eni0123456789a", far="eth0")
    host.run("ip link add wan0 up type veth peer name provider; ip link set provider up; ip address add 100.80.0.1/16 dev wan0")
    host.run("ip link add antrea-gw0 up type veth peer name ovs; ip link set ovs up; ip address add 100.64.7.1/24 dev antrea-gw0")
    assert not is_intact(host)
    host.open(op)
    assert is_intact(host)
    found = {line for line in host.run("cat /var/lib/sealcluster/firewall-interfaces").splitlines() if line.startswith(("device", "link"))}
    assert found == {"device antrea-gw0", "device eni+", "link eth0"}
    assert_only_pods_are_admitted(host, op, "lan", dual_stack=False)


@pytest.mark.parametrize("firewall", ["ufw"])
def test_clients_are_forwarded_to_pods_unless_the_user_denies_them(host):
    wire(host)
    connect(host, "clients", "eth1", (), {"192.0.2.1": "", "192.0.2.2": ""})
    host.run("ufw route deny from 192.0.2.2")
    host.open(replace(TUNNELLED, addresses=(NODE,), pod_subnet_ipv6=""))
    assert host.connects("clients", [(client, pod, SSH) for client in ("192.0.2.1", "192.0.2.2") for pod in (POD, FAR_POD)]) == [
        True,
        True,
        False,
        False,
    ]


@pytest.mark.parametrize("firewall", ["firewalld"])
def test_the_table_beside_firewalld_returns_at_a_boot_and_goes_when_the_plugin_tunnels(host):
    nft = "python3 -c 'import nftables, sys; sys.exit(nftables.Nftables().cmd(\"{} table inet sealcluster-pods\")[0] != 0)'"
    host.open(ROUTED)
    host.run(nft.format("delete"))
    assert not is_intact(host)
    host.run("$(sed -n 's/^ExecStart=//p' /etc/systemd/system/firewalld.service.wants/sealcluster-firewall.service)")
    assert is_intact(host)
    host.open(TUNNELLED)
    assert (
        host.run(f"{nft.format('list')} || echo gone; firewall-cmd --policy=sealcluster --list-rich-rules | grep -c address || true")
        == "gone\n0\n"
    )


@pytest.mark.parametrize("firewall", ["firewalld"])
@pytest.mark.parametrize("binding", ["trusted --add-interface=cni0", "internal --add-interface=cni0", f"internal --add-source={PODS}"])
def test_pods_work_with_the_users_own_zone_for_them(host, binding):
    wire(host)
    host.run(f"firewall-cmd -q --permanent --zone={binding}")
    host.open(replace(TUNNELLED, addresses=(NODE, OTHER_NODE), pod_subnet_ipv6=""))
    assert host.connects("pod", [(POD, NODE, KUBELET), (POD, FAR_POD, SSH)]) == [True, True]
    assert host.connects("vpn", [(PEER, ON_VPN, KUBELET), (SPOOFED, POD, SSH)]) == [False, False]


@pytest.mark.parametrize("firewall", ["firewalld"])
def test_settings_that_are_not_permanent_outlast_our_rules_and_their_removal(host):
    ban = f'rule family="ipv4" source address="{PEER}" drop'
    host.run(f"firewall-cmd -q --add-port=2222/tcp; firewall-cmd -q --remove-service=ssh; firewall-cmd -q --add-rich-rule='{ban}'")
    before = host.run("firewall-cmd --zone=public --list-all")
    host.open(TUNNELLED)
    assert host.run("firewall-cmd --zone=public --list-all") == before
    host.script(assemble({"R": "", "d": "/tmp/job"}, "base", "journal", "op", "firewall") + "\nremove_firewall_rules")
    assert host.run("firewall-cmd --zone=public --list-all; firewall-cmd --get-ipsets").strip() == before.strip()
