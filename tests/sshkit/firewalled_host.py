"""A private host with the real ufw or firewalld, and neighbours in network namespaces of their own that send it real packets."""

import io
import shlex
import tarfile

from sealab import debian
from sealcluster.core.ops import OpenFirewall
from sealcluster.host.operations import recipe
from sealcluster.host.scripts import assemble
from sshkit.private_host import PrivateHost

_NETFILTER = ("iptables", "libip4tc2", "libip6tc2", "libnetfilter-conntrack3", "libnfnetlink0", "libnftnl11", "libxtables12", "netbase")
_DBUS = ("dbus-daemon", "dbus-system-bus-common", "libdbus-1-3", "python3-dbus", "python3-gi", "gir1.2-glib-2.0", "libgirepository-1.0-1")
_FIREWALLD = ("firewalld", "python3-firewall", "python3-nftables", "libnftables1", "libjansson4", "libglib2.0-0")
_SCHEMAS = ("python3-jsonschema", "python3-attr", "python3-pyrsistent")
PACKAGES = ("ufw", *_NETFILTER, *_DBUS, *_FIREWALLD, *_SCHEMAS)
"""What a Debian 12 with its Python lacks. They are unpacked on the private host only."""

_INSTALL = """
for command in iptables ip6tables; do
    for ending in '' -restore -save; do ln -sf xtables-nft-multi /usr/sbin/$command$ending; done
done
cat >/usr/bin/systemctl <<'END'
#!/bin/sh
case $* in
'is-active firewalld.service') [ -e /run/firewalld.pid ] && echo active ;;
daemon-reload) find /etc/systemd/system >/run/known-units ;;
*) exit 1 ;;
esac
END
chmod +x /usr/bin/systemctl
mkdir -p /etc/systemd/system
systemctl daemon-reload
mkdir -p /var/lib/sealcluster /var/log /run/dbus /tmp/proc
# The host's /proc is read-only. These settings belong to its own network namespace.
mount -t proc proc /tmp/proc
for setting in ipv4/ip_forward=1 ipv6/conf/all/forwarding=1 ipv4/conf/all/rp_filter=0 ipv4/conf/default/rp_filter=0 ipv6/conf/default/accept_dad=0; do
    echo ${setting#*=} >/tmp/proc/sys/net/${setting%=*}
done
umount /tmp/proc
"""
START = {
    "ufw": """
cp /usr/share/ufw/*.rules /usr/share/ufw/ufw.conf /etc/ufw
sed -i 's/^IPT_SYSCTL=/#&/' /etc/default/ufw
sed -i 's/^LOGLEVEL=.*/LOGLEVEL=off/' /etc/ufw/ufw.conf
ufw --force enable
""",
    "firewalld": """
sed -i '/<user>/d; /<syslog/d' /usr/share/dbus-1/system.conf
dbus-daemon --system --fork --nopidfile
firewalld --nofork --nopid --log-target console >/var/log/firewalld 2>&1 &
echo $! >/run/firewalld.pid
until firewall-cmd -q --state; do kill -0 $! || { cat /var/log/firewalld >&2; exit 1; }; done
""",
}

_PEER = """
import contextlib, socket, sys
from concurrent.futures import ThreadPoolExecutor

def connects(source, target, port):
    with contextlib.suppress(OSError), socket.create_connection((target, int(port)), 0.8, (source, 0)):
        return True
    return False

if sys.argv[1] == "listen":
    def serve(server):
        while True:
            server.accept()[0].close()
    servers = [socket.create_server(("", port), family=socket.AF_INET6, dualstack_ipv6=True, backlog=1000) for port in (22, 6443, 10250)]
    open(sys.argv[2], "w").close()
    list(ThreadPoolExecutor(3).map(serve, servers))
elif sys.argv[1] == "try":
    print(*ThreadPoolExecutor(20).map(lambda way: connects(*way.split(",")), sys.argv[2:]))
else:
    # A first packet that is dropped is sent again after a second, which this counts.
    import os, time
    made = lost = 0
    while not os.path.exists("/tmp/stop"):
        for way in sys.argv[2:]:
            source, target, port = way.split(",")
            with socket.socket() as client:
                client.bind((source, 0))
                client.settimeout(10)
                failed = client.connect_ex((target, int(port)))
                retransmitted = int.from_bytes(client.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 104)[100:], sys.byteorder)
            made, lost = made + 1, lost + bool(failed or retransmitted)
        time.sleep(0.02)
    print(made, lost)
"""


class FirewalledHost:
    """The host, on which the product's own scripts run."""

    def __init__(self, host: PrivateHost, firewall: str) -> None:
        self.run, self.file, self.facts = host.run, host.file, host.facts
        packed = io.BytesIO()
        with tarfile.open(fileobj=packed, mode="w") as archive:
            for folder in sorted(debian.unpacked(PACKAGES).iterdir()):
                archive.add(folder, folder.name)
        self.file("/tmp/packages.tar").write_bytes(packed.getvalue())
        self.file("/tmp/peer.py").write_text(_PEER)
        self.run(f"tar -x -f /tmp/packages.tar -C / --keep-directory-symlink --no-same-owner\n{_INSTALL}")
        self.run(f"exec >/dev/null\n{START[firewall]}")
        self._namespaces = {"host": "1"}
        self._listen("host")

    def add_neighbour(self, name: str, device: str) -> None:
        """Connect a new namespace to this device of the host. Its own end is eth0."""
        self._namespaces[name] = self.run(f"""
            unshare --net sleep 3000 >/dev/null 2>&1 &
            while [ "$(readlink /proc/$!/ns/net)" = "$(readlink /proc/self/ns/net)" ]; do sleep 0.02; done
            ip link add {device} up type veth peer name eth0 netns $!
            nsenter --net --target $! sh -ec 'ip link set lo up; ip link set eth0 up'
            echo $!""").strip()
        self._listen(name)

    def inside(self, name: str, script: str) -> str:
        """Run commands in the network of a neighbour, or of the `host`."""
        return self.run(f"nsenter --net --target {self._namespaces[name]} sh -ec {shlex.quote(script)}")

    def connects(self, name: str, ways: list[tuple[str, str, int]]) -> list[bool]:
        """Return for each source address, target and port whether this neighbour gets a connection."""
        return [word == "True" for word in self.inside(name, f"python3 /tmp/peer.py try {_words(ways)}").split()]

    def begin_traffic(self, name: str, ways: list[tuple[str, str, int]]) -> None:
        """Let a neighbour make one new connection after another."""
        self.inside(name, f"python3 /tmp/peer.py repeat {_words(ways)} >/tmp/traffic 2>&1 &")

    def end_traffic(self) -> tuple[int, int]:
        """Return the number of connections, and of those that have lost a packet."""
        made, lost = self.run("touch /tmp/stop; until [ -s /tmp/traffic ]; do sleep 0.05; done; cat /tmp/traffic").split()
        return int(made), int(lost)

    def open(self, op: OpenFirewall) -> None:
        """Run the operation's script."""
        inputs = op.inputs()
        self.run("rm -rf /tmp/job; mkdir -p /tmp/job/in")
        self.file("/tmp/job/in/addresses").write_text("".join(f"{address}\n" for address in op.addresses))
        self.script(assemble({**inputs.values, "R": "", "d": "/tmp/job"}, "base", "journal", "op", *recipe(op).scripts))

    def script(self, text: str) -> None:
        """Run a script as a job is run. Fails if it has added or removed a unit without telling systemd, which goes on with those that it knows."""
        self.file("/tmp/job/run").write_text(text)
        self.run("cd /tmp/job; sh -u run >&2")
        assert self.run("find /etc/systemd/system") == self.run("cat /run/known-units")

    def _listen(self, name: str) -> None:
        self.inside(name, f"python3 /tmp/peer.py listen /tmp/{name} >/dev/null 2>&1 & until [ -e /tmp/{name} ]; do sleep 0.02; done")


def _words(ways: list[tuple[str, str, int]]) -> str:
    return " ".join(",".join(map(str, way)) for way in ways)
