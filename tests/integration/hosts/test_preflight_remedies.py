"""Each test spoils a host, does what preflight says with the real programs, and lets preflight look again.

Commands and paths come from the report. Where it has only words, the test quotes those that it follows.
"""

import ast
import re
import shutil
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from sealab.gobuild import binary
from sealab.requirements import install_missing
from sealcluster.core.ports import FactsQuery
from sealcluster.host.scripts import assemble
from sealcluster.rules.preflight import checks
from sshkit.private_host import MACHINE_ID, private_host
from sshkit.sandbox import wait_for
from unit.core import views

NOT_RUN_HERE = {
    "needs other hardware": "arch cpu memory systemd",
    "changes the kernel, which the host shares": "cgroup cgroup-controllers clock clock-signer kernel kernel-modules namespaces swap "
    "container-sysctls",
    "installs packages, as in test_install_packages.py": "backup-tools kubeadm-tools tools",
    "removes a package, and needs a running systemd": "runtime",
    "edits the spec or an image": "address address-unique control-plane-address control-plane-odd declarations kubelet-settings "
    "custom-ca endpoint-domain endpoint-vip kubeadm-ignores load-balancer-image name shared-resolver variables",
    "needs IPVS or a compiled BPF program, and is a row of test_former_network.py": "leftover-bpf leftover-ipvs",
    "needs a cluster, and is simulated": "installation-unique journal owner reach",
}
"""The checks without a test in this file, by what their remedy does."""

MODULES = """
folder=/lib/modules/$(uname -r)
mkdir -p $folder
mount -t tmpfs tmpfs $folder
for name in br_netfilter bridge nf_conntrack overlay veth vxlan xt_comment xt_conntrack; do touch $folder/$name.ko; done
depmod
echo 'softdep br_netfilter pre: bridge' >$folder/modules.softdep
mount --bind /dev/null /proc/filesystems
mount -t tmpfs tmpfs /proc/sys/net
"""
"""Gives the host modules that are not loaded. They are empty files, which is enough for a dry run."""
HOSTNAMED = """
mkdir /run/dbus
echo '<busconfig><listen>unix:path=/run/dbus/system_bus_socket</listen><policy context="default">
<allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>' >/etc/bus.conf
dbus-daemon --config-file=/etc/bus.conf --fork
/lib/systemd/systemd-hostnamed >/dev/null 2>&1 &
"""
DUAL_STACK = {"podSubnetIPv6": "fd00:1::/56", "serviceSubnetIPv6": "fd00:2::/112"}
FORMER_SUBNET = {"podSubnet": "10.244.0.0/16"}
OTHER_SOFTWARE = """
for name in docker0 virbr0 lxcbr0 lxc0 cni-podman0 tailscale0; do ip link add $name type bridge; done
ip address add 172.17.0.1/16 dev docker0
"""
FORMER_LINKS = """
ip link add cni0 up type bridge
ip address add 10.244.0.1/24 dev cni0
ip link add flannel.1 up type vxlan id 1 dstport 8472
ip route add 10.244.1.0/24 via 10.244.1.0 dev flannel.1 onlink
ip link add cilium_host type veth peer name cilium_net
ip link show tunl0 >/dev/null 2>&1 || ip link add tunl0 type bridge
ip address add 10.244.9.0/32 dev tunl0
"""
OTHER_RULES = """
$iptables -N DOCKER-USER; $iptables -A FORWARD -j DOCKER-USER
$iptables -N MY-KUBE-API; $iptables -A INPUT -p tcp --dport 6443 -j MY-KUBE-API
$iptables -t nat -N CNI-HOSTPORT-DNAT
"""
"""The last chain is Podman's."""
FORMER_RULES = """
$iptables -t nat -N KUBE-SERVICES; $iptables -t nat -A OUTPUT -j KUBE-SERVICES
$iptables -t nat -A KUBE-SERVICES -d 10.96.0.1 -j DNAT --to-destination 10.0.1.9
for chain in FLANNEL-FWD cali-FORWARD CILIUM_FORWARD KUBE-ROUTER-FORWARD; do $iptables -N $chain; $iptables -A FORWARD -j $chain; done
$iptables -A FORWARD -m comment --comment cali:S93hcgKJrXEqnTfs -j ACCEPT
$ip6tables -N KUBE-FIREWALL
"""
FORMER_REST = """nft add table ip kube-proxy; nft add table ip6 kube-proxy
ip rule add pref 9 fwmark 0x200/0xf00 lookup 2004
mkdir -p /run/flannel /sys/fs/bpf/cilium/socketlb /sys/fs/bpf/tc/globals
cd /sys/fs/bpf/tc/globals; touch other cilium_lxc cilium_ipcache /run/flannel/subnet.env
"""


@pytest.fixture
def firewall_host(needs_privileged, tmp_path):
    """A host with the commands for all kinds of firewall rules."""
    install_missing({"iptables-legacy": "iptables", "nft": "nftables"}, print)
    with private_host(tmp_path) as made:
        yield made


@pytest.fixture
def host(needs_privileged, tmp_path):
    with private_host(tmp_path) as made:
        yield made


def failed(host, *, m1=None, recorded_id=None, is_privileged=False, **settings):
    """Return the failed checks by ID. The host is the worker w1, beside a control-plane host with the facts `m1`.

    A private host always has a user namespace. `is_privileged` hides that from preflight.
    """
    spec = views.spec(1, 1, **settings)
    worker = views.host(spec.hosts[1], joined=recorded_id is not None)
    worker = replace(worker, facts=host.facts(FactsQuery(preflight=True, ports=(10250,))))
    if is_privileged:
        worker = replace(worker, facts=replace(worker.facts, container=replace(worker.facts.container, has_user_namespace=False)))
    if recorded_id is not None:
        worker = replace(worker, entry=replace(worker.entry, machine_id=recorded_id))
    view = views.view(spec, {"w1": worker, "m1": views.host(spec.hosts[0], **m1 or {})})
    return {check.id: check for check in checks.preflight(view) if not check.ok and check.host == "w1"}


def part(pattern, text):
    """Return what the pattern's group matches in a message or remedy."""
    found = re.search(pattern, text)
    assert found, text
    return found[1]


def test_every_check_has_a_test_of_its_remedy_or_a_reason():
    nodes = [node for file in Path(checks.__file__).parent.glob("*.py") for node in ast.walk(ast.parse(file.read_text()))]
    calls = [
        node for node in nodes if isinstance(node, ast.Call) and getattr(node.func, "id", "") in ("Check", "_check_unique", "_finding")
    ]
    names = {call.args[1].value for call in calls if isinstance(call.args[1], ast.Constant)}
    tested = re.findall(r'assert "([-\w]+)" not in failed\(', Path(__file__).read_text())
    assert "machine-id" in names
    untested = names - {*tested, *" ".join(NOT_RUN_HERE.values()).split()}
    assert untested == set(), 'follow each remedy in a test with `assert "ID" not in failed(...)`, or give the reason in NOT_RUN_HERE'


@pytest.mark.parametrize(
    "copy",
    ["true", "dbus-uuidgen --ensure", "ln -s /etc/machine-id /var/lib/dbus", "cp /etc/machine-id /run"],
    ids=["no-copy", "debian", "ubuntu", "first-boot"],
)
def test_a_clone_gets_another_machine_id_and_keeps_it(host, copy):
    host.run(f"mkdir /var/lib/dbus; chmod 444 /etc/machine-id; {copy}")
    original = {"machine_id": MACHINE_ID}
    host.run(part("run as root: (.*), then reboot", failed(host, m1=original)["machine-id"].remedy))
    new = host.run("cat /etc/machine-id")
    assert host.run("systemd-machine-id-setup --print") == new, "systemd would replace it at boot"
    assert host.run("dbus-uuidgen --ensure; dbus-uuidgen --get") == new
    assert "machine-id" not in failed(host, m1=original)


def test_a_joined_host_gets_its_former_machine_id_back(host):
    host.run(f"mkdir /var/lib/sealcluster; echo {views.CLUSTER_ID} w1 >/var/lib/sealcluster/owner; systemd-id128 new >/etc/machine-id")
    host.run(part("reboot: (.*)", failed(host, recorded_id=MACHINE_ID)["same-machine"].remedy))
    host.run("systemd-machine-id-setup")
    assert "same-machine" not in failed(host, recorded_id=MACHINE_ID)


def test_a_clone_gets_another_hostname_and_keeps_it(host):
    host.run(f"echo m1 >/etc/hostname; hostname m1; {HOSTNAMED}")
    wait_for(lambda: "hostname1" in host.run("busctl list"), "systemd-hostnamed", 60)
    host.run(part(": (.*)", failed(host)["hostname"].remedy).replace("NAME", "w1"))
    assert host.run("cat /etc/hostname") == "w1\n"
    assert "hostname" not in failed(host)


@pytest.mark.parametrize(
    ("module", "rules"),
    [
        ("overlay", "install overlay /bin/false\nblacklist overlay"),
        ("nf_conntrack", "install\tnf-conntrack  /usr/bin/true"),
        ("br_netfilter", "install bridge /bin/true"),
        ("vxlan", "install vxlan /bin/false\nblacklist vxlan"),
        ("veth", "blacklist veth"),
    ],
)
def test_a_forbidden_module_is_allowed_and_the_other_rules_stay(host, module, rules):
    host.run(f"{MODULES}\necho 'install cramfs /bin/false\n{rules}' | tee /etc/modprobe.d/cis.conf >/etc/modprobe.d/site.conf")
    before = failed(host)
    assert "kernel-modules" not in before, "a package would be installed in vain"
    check = before["kernel-modules-forbidden"]
    assert check.value == module
    for file, line in re.findall(r"comment out the line (\S+):(\d+)", check.remedy):
        host.run(f"sed -i '{line}s/^/#/' {file}")
    assert "kernel-modules-forbidden" not in failed(host)
    assert f"/{module}.ko" in host.run(f"modprobe -n -v {module}")
    assert "/bin/false" in host.run("modprobe -n -v cramfs")


def test_rules_with_which_a_module_still_loads_are_not_named(host):
    rules = "blacklist overlay\n# install veth /bin/false\ninstall nf_conntrack /sbin/modprobe --ignore-install nf_conntrack || true"
    host.run(f"{MODULES}\necho '{rules}' >/etc/modprobe.d/site.conf")
    assert "kernel-modules-forbidden" not in failed(host)


def test_settings_of_the_kernel_that_forbid_modules_are_named(host):
    host.run(f"{MODULES}\necho ro module_blacklist=sctp,overlay quiet >/tmp/cmdline; mount --bind /tmp/cmdline /proc/cmdline")
    check = failed(host)["kernel-modules-forbidden"]
    assert (check.value, check.remedy) == ("overlay", "boot without the kernel parameter module_blacklist")
    host.run("mount -t tmpfs tmpfs /proc/sys/kernel; echo 1 >/proc/sys/kernel/modules_disabled")
    assert "sysctl kernel.modules_disabled" in failed(host)["kernel-modules-forbidden"].remedy


def with_noexec(host):
    host.run("echo 'tmpfs /var/lib tmpfs nodev,noexec 0 0' >/etc/fstab; mount /var/lib")
    return failed(host)["noexec"]


def test_a_remount_without_noexec_lets_binaries_run(host):
    assert "remove noexec from that mount in /etc/fstab and remount it" in with_noexec(host).remedy
    host.run("sed -i s/,noexec// /etc/fstab; mount -o remount /var/lib; cp /bin/true /var/lib; /var/lib/true")
    assert "noexec" not in failed(host)


def test_other_file_systems_let_binaries_run_also_from_the_volumes_of_pods(host):
    def mount_others(check):
        assert "mount another file system there" in check.remedy
        for folder in check.value.split():
            host.run(f"mkdir {folder}; mount -t tmpfs tmpfs {folder}")

    mount_others(with_noexec(host))
    warning = failed(host)["noexec-data"]
    assert not warning.blocks
    mount_others(warning)
    assert "noexec-data" not in failed(host)
    host.run("for name in sealos sealcluster kubelet containerd; do cp /bin/true /var/lib/$name; /var/lib/$name/true; done")


def test_a_read_only_directory_is_mounted_writable(host):
    host.run("mkdir -p /opt/cni/bin; mount -t tmpfs -o ro tmpfs /opt/cni/bin")
    check = failed(host)["writable"]
    assert "mount it writable" in check.remedy
    host.run(f"mount -o remount,rw {check.value}")
    assert "writable" not in failed(host)


def test_freeing_the_space_that_is_named_is_enough(host):
    host.run("mkdir /var/lib/kubelet; mount -t tmpfs -o size=20m tmpfs /var/lib/kubelet; fallocate -l 20M /var/lib/kubelet/filler")
    check = failed(host)["disk-kubelet"]
    folder = part("disk space below ([^,]*)", str(check.remedy))
    host.run(f"truncate -s -{part('([0-9]+) needed', check.message)}M {folder}/filler")
    assert "disk-kubelet" not in failed(host)


def test_a_link_to_a_full_disk_is_followed(host):
    host.run("mkdir /data; mount -t tmpfs -o size=20m tmpfs /data; mkdir /data/sealos; ln -s /data/sealos /var/lib/sealos")
    check = failed(host)["disk-sealos"]
    host.run(f"mount -o remount,size={part('([0-9]+) needed', check.message)}m /data")
    assert "disk-sealos" not in failed(host)


@pytest.mark.parametrize(
    "file, line",
    [
        ("/etc/default/kubelet", "KUBELET_EXTRA_ARGS={}"),
        ("/etc/sysconfig/kubelet", 'KUBELET_EXTRA_ARGS="{}"'),
        ("/etc/systemd/system/kubelet.service.d/0-crio.conf", 'Environment="KUBELET_EXTRA_ARGS={}"'),
    ],
)
def test_the_flags_of_a_former_kubelet_are_removed_and_the_others_stay(host, file, line):
    flags = "--container-runtime=remote --manifest-url-header=token:canary --container-runtime-endpoint unix:///run/crio/crio.sock --v=2"
    host.run(f"mkdir -p $(dirname {file}); printf '%s\\n' '{line.format(flags)}' '#{line.format('--log-dir=/')}' >{file}")
    assert "canary" not in repr(host.facts(FactsQuery(preflight=True)))
    check = failed(host)["leftover-flags"]
    assert check.value == "--container-runtime --container-runtime-endpoint"
    for flag in check.value.split():
        host.run(f"sed -i 's|{flag}[= ][^ ]*||' {part('from (/[^ ,]*)', check.remedy)}")
    assert "leftover-flags" not in failed(host)


def test_the_flags_in_a_drop_in_do_not_count_if_the_kubelets_file_replaces_them(host):
    host.run("mkdir -p /etc/default /etc/systemd/system/kubelet.service.d; echo KUBELET_EXTRA_ARGS= >/etc/default/kubelet")
    host.run("echo Environment=KUBELET_EXTRA_ARGS=--network-plugin=cni >/etc/systemd/system/kubelet.service.d/0-old.conf")
    assert "leftover-flags" not in failed(host)


def test_drop_ins_that_start_a_missing_program_are_removed_and_the_others_stay(host):
    harmless = {
        "containerd.service.d/proxy.conf": "Environment=HTTP_PROXY=http://127.0.0.1:9",
        "containerd.service.d/debug.conf": "ExecStart=\nExecStart=/usr/bin/containerd --log-level debug",
        "containerd.service.d/nice.conf": "ExecStart=\nExecStart=/usr/bin/nice /usr/bin/containerd",
        "kubelet.service.d/10-kubeadm.conf": "ExecStart=\nExecStart=/usr/local/bin/kubelet",  # the image replaces this file
    }
    broken = {f"{unit}.service.d/override.conf": f"ExecStart=\nExecStart=/opt/gone/{unit} --v=2" for unit in ("containerd", "kubelet")}
    for name, text in (harmless | broken).items():
        host.run(f"echo '[Service]\n{text}' >/tmp/text; install -D /tmp/text /etc/systemd/system/{name}")
    follow(host, failed(host)["leftover-drop-ins"])
    assert "leftover-drop-ins" not in failed(host)
    assert host.run("cd /etc/systemd/system; ls */*").split() == sorted(harmless)


def test_deleting_files_frees_the_inodes(host):
    host.run("mkdir /var/lib/kubelet; mount -t tmpfs -o nr_inodes=100 tmpfs /var/lib/kubelet; cd /var/lib/kubelet; touch $(seq 97)")
    check = failed(host)["inodes"]
    assert "delete files on that file system" in str(check.remedy)
    host.run(f"cd /var/lib/kubelet; rm $(seq {int(check.limit) - int(check.value)})")
    assert "inodes" not in failed(host)


def test_other_data_are_moved_out(host):
    host.run("mkdir -p /var/lib/etcd/default /var/lib/etcd/other")
    host.run(f"mv {part('move the data out of ([^,]*)', failed(host)['data-etcd'].remedy)}/* /tmp")
    assert "data-etcd" not in failed(host)


def test_the_leftovers_of_a_control_plane_go_in_one_round(host):
    shutil.copy(binary("kubeadm"), host.file("/usr/bin/kubeadm"))
    files = "/etc/kubernetes/{admin,super-admin,controller-manager,kubelet,scheduler}.conf /etc/kubernetes/manifests/kube-apiserver.yaml"
    files += " /var/lib/kubelet/config.yaml /etc/cni/net.d/10-flannel.conflist /etc/systemd/system/kubelet.service"
    host.run(f"bash -ec 'for file in {files}; do install -D /dev/null $file; done'")
    check = failed(host)["leftovers"]
    host.run(f"echo y | {part('(kubeadm [^,]*),.* remove what is named', check.remedy)}")
    host.run(f"rm -f {part('left (.*)', check.message).replace(',', '')}")
    assert "leftovers" not in failed(host)


def follow(host, check):
    """Run the command at the end of a remedy."""
    host.run(part("as root: (.*)", str(check.remedy)))


def test_the_bridge_of_a_former_cluster_is_deleted_and_the_links_of_others_stay(host):
    host.run(OTHER_SOFTWARE)
    links = host.run("ip -br link")
    assert not [name for name in failed(host) if name.startswith("leftover")]
    host.run(FORMER_LINKS)
    assert "cni0" in failed(host)["leftover-links"].message
    found = failed(host, network=FORMER_SUBNET)
    assert "podsubnet-routes" not in found, "another subnet would not help"
    follow(host, found["leftover-links"])
    assert "leftover-links" not in failed(host, network=FORMER_SUBNET)
    assert "podsubnet-routes" not in failed(host, network=FORMER_SUBNET)
    assert host.run("ip -br link | grep -v tunl0") == links


def test_the_routes_to_former_pods_are_deleted_and_the_others_stay(host):
    host.run("ip route add 10.245.0.0/16 via 10.0.1.9")
    routes = host.run("ip route")
    host.run("ip route add 10.244.1.0/24 via 10.0.1.2; ip route add blackhole 10.244.7.0/26 proto bird")
    assert "podsubnet-routes" not in failed(host), "outside of the pod network they do no harm"
    follow(host, failed(host, network=FORMER_SUBNET)["podsubnet-routes"])
    assert "podsubnet-routes" not in failed(host, network=FORMER_SUBNET)
    assert host.run("ip route") == routes


@pytest.mark.parametrize("backend", ["nft", "legacy"])
@pytest.mark.parametrize("default", ["nft", "legacy"])
def test_the_chains_of_a_former_cluster_go_and_other_rules_stay(firewall_host, default, backend):
    host = firewall_host
    host.run(f"for name in /etc/alternatives/ip*tables*; do ln -sf /usr/sbin/xtables-{default}-multi $name; done")
    host.run(f"iptables=iptables-{backend}\n{OTHER_RULES}")
    rules = f"iptables-{backend} -S; iptables-{backend} -t nat -S; ip6tables-{backend} -S"
    before = host.run(rules)
    assert "leftover-iptables" not in failed(host)
    host.run(f"iptables=iptables-{backend} ip6tables=ip6tables-{backend}\n{FORMER_RULES}")
    follow(host, failed(host)["leftover-iptables"])
    assert "leftover-iptables" not in failed(host)
    assert host.run(rules) == before


def test_the_tables_routing_rules_and_files_of_a_former_network_go(firewall_host):
    host = firewall_host
    host.run(f"nft add table inet filter; ip rule add pref 5270 lookup 52; {FORMER_REST}")
    found = failed(host)
    assert not found["leftover-ip-rules"].blocks
    for name in ("leftover-nftables", "leftover-ip-rules", "leftover-state"):
        follow(host, found[name])
    assert "leftover-nftables" not in failed(host)
    assert "leftover-ip-rules" not in failed(host)
    assert "leftover-state" not in failed(host)
    assert host.run("nft list tables; ls /sys/fs/bpf/tc/globals") == "table inet filter\nother\n"
    assert "lookup 52" in host.run("ip rule")


def test_our_cleaning_leaves_nothing_in_the_kernel_that_preflight_names(firewall_host):
    host = firewall_host
    host.run(f"{FORMER_LINKS}\n{FORMER_REST}\nmkdir /run/cilium; rm -r /run/flannel")
    for backend in ("nft", "legacy"):
        host.run(f"iptables=iptables-{backend} ip6tables=ip6tables-{backend}\n{FORMER_RULES}")
    assert len([name for name in failed(host) if name.startswith("leftover-")]) == 5
    host.run("set +e\n" + assemble({"R": "", "subnets": "10.244.0.0/16", "vip_routes": ""}, "network") + "clean_network; true")
    assert [name for name in failed(host, network=FORMER_SUBNET) if name.startswith(("leftover", "podsubnet"))] == []


@pytest.mark.parametrize("has_podman", [False, True])
def test_our_cleaning_takes_the_host_ports_of_pods_away_and_leaves_those_of_podman(firewall_host, has_podman):
    host = firewall_host
    host.run("iptables -t nat -N CNI-HOSTPORT-DNAT; iptables -t nat -A PREROUTING -j CNI-HOSTPORT-DNAT")
    for network in ("cbr0", "podman") if has_podman else ("cbr0",):
        comment = f'dnat name: "{network}" id: "1"'
        host.run(
            f"iptables -t nat -N CNI-DN-{network}; iptables -t nat -A CNI-HOSTPORT-DNAT -m comment --comment '{comment}' -j CNI-DN-{network}"
        )
    if has_podman:
        host.run("ip link add cni-podman0 type bridge")
    host.run("set +e\n" + assemble({"R": "", "subnets": "10.244.0.0/16", "vip_routes": ""}, "network") + "clean_network; true")
    assert re.findall(r"-j (CNI-\S+)", host.run("iptables-save")) == (["CNI-HOSTPORT-DNAT", "CNI-DN-podman"] if has_podman else [])


def test_an_unprivileged_container_passes_with_the_settings_that_are_named(host):
    assert not [name for name in failed(host) if name.startswith("container")]
    host.run("echo lxc >/run/systemd/container")
    found = failed(host)
    assert "/dev/kmsg" in found["container-kubelet"].message
    remedies = (str(found[name].remedy) for name in ("container-kubelet", "container-conntrack"))
    settings = {part(r"spec\.kubeadm\.(\w+)", remedy): yaml.safe_load(part("set (.*) in spec", remedy)) for remedy in remedies}
    assert "container-kubelet" not in failed(host, kubeadm=settings)
    assert "container-conntrack" not in failed(host, kubeadm=settings)


def test_a_container_gets_its_sysctls_and_the_right_to_nest(host):
    host.run("echo lxc >/run/systemd/container")
    assert "lxc.mount.auto: proc:rw" in failed(host)["container-network"].remedy
    limit = "/proc/sys/user/max_pid_namespaces"  # that of the host's own user namespace
    host.run(f"mount -o remount,rw /proc; echo 0 >{limit}")
    assert "container-network" not in failed(host)
    assert "allow nesting" in failed(host)["container-nesting"].remedy
    host.run(f"echo 100 >{limit}")
    assert "container-nesting" not in failed(host)


def test_a_privileged_container_gets_a_kernel_log_at_each_boot(host):
    host.run("echo lxc >/run/systemd/container; mkdir /etc/tmpfiles.d; touch /dev/console")
    follow(host, failed(host, is_privileged=True)["container-kmsg"])
    assert "container-kmsg" not in failed(host, is_privileged=True)
    host.run("rm /dev/kmsg; systemd-tmpfiles --create --boot --prefix=/dev/kmsg")
    assert "container-kmsg" not in failed(host, is_privileged=True)


def test_the_process_that_is_named_frees_the_port(host):
    host.run("systemd-socket-activate --listen 10250 true >/dev/null 2>&1 &")
    wait_for(lambda: host.run("ss -Hlt"), "the listener", 60)
    host.run(f"kill {part('process ([0-9]+)', failed(host)['ports'].message)}")
    wait_for(lambda: not host.run("ss -Hlt"), "the listener's end", 60)
    assert "ports" not in failed(host)


def test_the_route_for_the_services_leads_there_and_is_no_overlap(host):
    host.run("ip route del default")
    host.run(part(r"\((ip .*)\)", failed(host)["service-route"].remedy).replace("INTERFACE", "eth0"))
    assert "dev eth0" in host.run("ip route get 10.96.0.1")
    assert "service-route" not in failed(host)
    assert "servicesubnet-routes" not in failed(host)


def test_an_address_and_a_route_are_enough_for_dual_stack(host):
    assert {"address-ipv6", "route-ipv6"} <= failed(host, network=DUAL_STACK).keys()
    host.run("ip address add fd00::21/64 dev eth0 nodad; ip -6 route add default via fd00::1")
    assert "address-ipv6" not in failed(host, network=DUAL_STACK)
    assert "route-ipv6" not in failed(host, network=DUAL_STACK)


def test_a_name_server_on_loopback_is_replaced(host):
    host.run("echo nameserver 127.0.0.1 >>/etc/resolv.conf")
    host.run(f"sed -i /{part('resolv.conf names ([^,]*)', failed(host)['pod-resolver'].message)}/d /etc/resolv.conf")
    assert "pod-resolver" not in failed(host)


def test_the_hosts_file_is_put_before_dns(host):
    host.run("echo 'hosts: dns [!UNAVAIL=return] files' >/etc/nsswitch.conf; echo 10.0.0.1 sealos.hub >/etc/hosts")
    file = part("put `files` before `dns` in the line `hosts:` of (.*)", failed(host)["hosts-file"].remedy)
    host.run(f"sed -i 's/ files//; s/dns/files dns/' {file}")
    assert host.run("getent ahostsv4 sealos.hub").startswith("10.0.0.1")
    assert "hosts-file" not in failed(host)
