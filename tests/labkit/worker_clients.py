"""What an update or a fault costs the users of a cluster, as seen from its workers."""

import base64
import subprocess
import threading
import time

import yaml

from labkit.traffic import ServiceClient
from sealab.gobuild import binary

_WRITER = """
cd /tmp/writer
ask() { curl -s -f -m 3 --cacert /etc/kubernetes/pki/ca.crt --cert client --key client -H 'Content-Type: application/merge-patch+json' "$@"; }
url=$(sed -n 's/^ *server: //p' /etc/kubernetes/kubelet.conf)/api/v1/namespaces/default/configmaps/$(hostname)
count=0
while [ -e client ]; do
  count=$((count + 1)) began=$EPOCHREALTIME tries=1
  until ask -X PATCH -d "{\\"data\\":{\\"count\\":\\"$count\\"}}" -o /dev/null "$url" || [ ! -e client ]; do tries=$((tries + 1)); sleep 0.2; done
  ended=$EPOCHREALTIME
  read=$(ask "$url" | grep -o '"count": *"[0-9]*"' | tr -dc 0-9)
  [ ! -e client ] || echo "$began $ended $tries $count ${read:-$count}" >>log
  sleep 0.5
done
"""


class Writer:
    """Writes a counter through a worker's load balancer and reads it back. Like client-go, it repeats a request until it succeeds."""

    def __init__(self, cluster, machine):
        self.cluster, self.machine = cluster, machine

    def __enter__(self):
        user = yaml.safe_load(self.cluster.kubeconfig.read_text())["users"][0]["user"]
        client = b"".join(base64.b64decode(user[f"client-{part}-data"]) for part in ("certificate", "key"))
        name = self.machine.exec("hostname").stdout.decode().strip()
        self.cluster.kubectl("delete", "configmap", name, "--ignore-not-found")
        self.cluster.kubectl("create", "configmap", name)
        self.machine.exec("rm -rf /tmp/writer && mkdir /tmp/writer && cat >/tmp/writer/client", input=client)
        self.machine.exec("cat >/tmp/writer/run", input=_WRITER.encode())
        self.machine.exec("setsid bash /tmp/writer/run >/dev/null 2>&1 </dev/null &")
        return self

    def __exit__(self, *_):
        rows = [line.split() for line in self.machine.exec("cd /tmp/writer && rm client && cat log").stdout.decode().splitlines()]
        self.waits = [(float(row[0]), float(row[1]) - float(row[0])) for row in rows]
        """When each write began, and how long it took."""
        self.most_tries = max(int(row[2]) for row in rows)
        self.lost = [row[3] for row in rows if row[3] != row[4]]

    def longest(self, since=0.0, until=float("inf")):
        return max(seconds for began, seconds in self.waits if since <= began < until)


class NodeWatch:
    """Notes each Node that is not Ready and not cordoned. It watches on every API server, so that one can be away."""

    def __init__(self, cluster, addresses):
        self.cluster, self.addresses = cluster, addresses
        self.unready = {}
        self._stop = threading.Event()

    def __enter__(self):
        self._running = {}
        self._threads = [threading.Thread(target=self._watch, args=(address,), daemon=True) for address in self.addresses]
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._stop.set()
        for process in list(self._running.values()):
            process.kill()
        for thread in self._threads:
            thread.join(10)

    def _watch(self, address):
        line = '{.metadata.name} {.status.conditions[?(@.type=="Ready")].status} {.spec.unschedulable}{"\\n"}'
        command = [binary("kubectl"), "--kubeconfig", self.cluster.kubeconfig, "--server", f"https://{address}:6443"]
        while not self._stop.is_set():
            with subprocess.Popen(
                [*command, "get", "nodes", "-w", "-o", f"jsonpath={line}"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
            ) as process:
                self._running[address] = process
                for name, ready, *cordoned in map(str.split, process.stdout):
                    if ready != "True" and not cordoned:
                        self.unready.setdefault(name, time.strftime("%T"))
            self._stop.wait(2)


def application_client(cluster, machine):
    """Returns a client of the application hello, which gets a disruption budget."""
    cluster.kubectl("rollout", "status", "deployment/hello", "--timeout=120s", timeout=130)
    if not cluster.kubectl("get", "poddisruptionbudget", "hello", "--ignore-not-found"):
        cluster.kubectl("create", "poddisruptionbudget", "hello", "--selector=app=hello", "--min-available=1")
    service = cluster.get("service", "hello")["spec"]
    return ServiceClient(machine, f"http://{service['clusterIP']}:{service['ports'][0]['port']}/")
